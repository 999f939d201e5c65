//! Tests ClusterLabs' ten SNMP agents, judged by the true state of the plugs: each action over one version,
//! and `off` over the others. A campaign tries each action over each version.

use std::process::Command;
use std::thread;

use fencelab_peers::{ProgramOutput, is_campaign, run};

use crate::support::pdu::{EmulatedPdu, PASSWORD};
use crate::support::programs::LONG_TIMEOUTS;

/// The description of a test of one agent on one device.
struct SnmpAgentTest {
    agent: &'static str,
    device: &'static str,
    /// The name of the plug in the device.
    plug: &'static str,
    /// The name of the same plug in the agent's option.
    option: &'static str,
    /// The prefix of the plugs that the agent lists.
    lists: &'static str,
    /// Fabric agents have no reboot.
    reboots: bool,
    /// Whether `list-status` works at all in version 4.12.1.
    lists_states: bool,
}

const fn power(agent: &'static str, device: &'static str, plug: &'static str) -> SnmpAgentTest {
    SnmpAgentTest { agent, device, plug, option: plug, lists: "", reboots: true, lists_states: true }
}

const fn fabric(agent: &'static str, device: &'static str, plug: &'static str) -> SnmpAgentTest {
    SnmpAgentTest { reboots: false, ..power(agent, device, plug) }
}

fn agent(trial: &SnmpAgentTest, pdu: &EmulatedPdu, version: &str, args: &[&str]) -> ProgramOutput {
    let mut command = Command::new(format!("/usr/sbin/{}", trial.agent));
    command.args([
        format!("--ip={}", pdu.host()),
        format!("--ipport={}", pdu.port()),
        format!("--snmp-version={version}"),
        "--power-wait=0".to_owned(),
    ]);
    if version == "3" {
        let script = format!("printf %s {PASSWORD}");
        command.args([
            "--username=lab",
            "--snmp-auth-prot=SHA",
            "--snmp-sec-level=authPriv",
            "--snmp-priv-prot=AES",
        ]);
        command.args([format!("--password-script={script}"), format!("--snmp-priv-passwd-script={script}")]);
    } else {
        command.arg(format!("--community={PASSWORD}"));
    }
    run(command.args(LONG_TIMEOUTS).args(args))
}

/// Tries `off` over one version, and with `in_full` every other action, too.
fn try_version(trial: &SnmpAgentTest, version: &str, in_full: bool) {
    let pdu = EmulatedPdu::start(trial.device);
    let name = format!("{} on {} over version {version}", trial.agent, trial.device);
    let before = pdu.plugs();
    assert_eq!(before.get(trial.plug), Some(&true), "{name}: {before:?}");
    let plug = format!("--plug={}", trial.option);
    let exits = |args: &[&str], expected: i32| {
        let ran = agent(trial, &pdu, version, args);
        assert_eq!(ran.code, Some(expected), "{name}: {args:?}: {ran:?}");
        ran.stdout
    };
    let only_this_is = |on: bool, doing: &str| {
        let mut expected = before.clone();
        expected.insert(trial.plug.to_owned(), on);
        assert_eq!(pdu.plugs(), expected, "{name}: {doing}");
    };
    exits(&["--action=off", &plug], 0);
    only_this_is(false, "off");
    if !in_full {
        return;
    }
    exits(&["--action=monitor"], 0);
    exits(&["--action=status", &plug], 2);
    exits(&["--action=on", &plug], 0);
    only_this_is(true, "on");
    exits(&["--action=status", &plug], 0);
    if trial.reboots {
        exits(&["--action=reboot", &plug], 0);
        only_this_is(true, "reboot");
        assert_eq!(pdu.changes(trial.plug), "0101", "{name}");
    }
    // Each plug must be in the list. The agent may list more, such as the VLANs of a switch.
    let all_are_in = |list: &str| {
        for plug in before.keys().filter(|plug| plug.starts_with(trial.lists)) {
            assert!(
                list.lines().any(|line| line.split(',').next() == Some(plug)),
                "{name}: no {plug}: {list}"
            );
        }
    };
    all_are_in(&exits(&["--action=list"], 0));
    if trial.lists_states {
        all_are_in(&exits(&["--action=list-status"], 0));
    } else {
        exits(&["--action=list-status"], 1);
    }
}

/// `off` already reads and writes. The other actions differ in their objects, which are the same in each version.
fn over_every_version(trial: &SnmpAgentTest, in_full: &str) {
    thread::scope(|scope| {
        for version in ["1", "2c", "3"] {
            scope.spawn(move || try_version(trial, version, version == in_full || is_campaign()));
        }
    });
}

macro_rules! trials {
    ($($name:ident, $in_full:literal: $trial:expr;)+) => {$(
        #[test]
        fn $name() {
            over_every_version(&$trial, $in_full);
        }
    )+};
}

trials! {
    apc_rack_pdu, "1": power("fence_apc_snmp", "apc/rpdu", "24");
    apc_rack_pdu_of_firmware_6, "2c": power("fence_apc_snmp", "apc/rpdu-v6", "24");
    apc_masterswitch, "3": power("fence_apc_snmp", "apc/masterswitch", "8");
    apc_masterswitch_plus, "1": power("fence_apc_snmp", "apc/masterswitch-plus", "2:3");
    tripp_lite, "2c": power("fence_tripplite_snmp", "tripplite/poweralert", "24");
    tripp_lite_lx, "3": power("fence_tripplite_snmp", "tripplite/webcardlx", "24");
    eaton_managed, "1": power("fence_eaton_snmp", "eaton/managed-epdu", "24");
    eaton_switched, "2c": power("fence_eaton_snmp", "eaton/switched-epdu", "24");
    emerson, "3": power("fence_emerson", "emerson/mph2", "1.2.3");
    ibm_pdu, "1": power("fence_ipdu", "ibm/ipdu", "24");
    // The agent asks only one of two chained units at a time, by default the first.
    lindy, "2c": SnmpAgentTest { option: "8", lists: "1:", ..power("fence_lindypdu", "lindy/ipower-classic-8", "1:8") };
    ibm_bladecenter, "3": power("fence_ibmblade", "ibm/bladecenter", "14");
    intel_modular_server, "1": power("fence_intelmodular", "intel/modular-server", "6");
    any_switch, "2c": fabric("fence_ifmib", "generic/if-mib", "GigabitEthernet0/28");
    // The agent looks up the option `plug`, which a list does not need, and ends in a traceback (KeyError).
    cisco_mds, "3": SnmpAgentTest { lists_states: false, ..fabric("fence_cisco_mds", "cisco/mds", "fc1/4") };
}

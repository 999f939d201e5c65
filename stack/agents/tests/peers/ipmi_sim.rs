//! The binary against OpenIPMI's `ipmi_sim`, a BMC that we have not written: each action, over both kinds of sessions,
//! with options on the command line and on standard input.

use std::{
    io::Write,
    process::{Command, Output, Stdio},
};

use fencelab_agents::names;
use fencelab_peers::{HANG_LIMIT, IpmiSim, IpmiSimSetup, PowerSource, SILENCE_LIMIT};

const USER: &str = IpmiSim::LOGIN.0;
const PASSWORD: &str = "geheim-und-lang";

fn sim() -> IpmiSim {
    IpmiSim::start(IpmiSimSetup { power: PowerSource::Script, password: PASSWORD, ..IpmiSimSetup::default() })
}

/// The way in which an agent gets its options.
#[derive(Clone, Copy, Debug)]
enum OptionStyle {
    Argv,
    Stdin,
}

/// Runs an agent; `options` are stdin keys and values, flags with the value 1.
fn agent(sim: &IpmiSim, name: &str, by: OptionStyle, options: &[(&str, &str)]) -> (i32, String, String) {
    let port = sim.address.port().to_string();
    let timeout = HANG_LIMIT.as_secs().to_string();
    let common = [
        ("ip", "127.0.0.1"),
        ("ipport", port.as_str()),
        ("username", USER),
        ("password", PASSWORD),
        ("power_wait", "0"),
        ("login_timeout", &timeout),
        ("shell_timeout", &timeout),
        ("power_timeout", &timeout),
    ];
    let options: Vec<(&str, &str)> = common.iter().chain(options).copied().collect();
    let mut command = Command::new(env!("CARGO_BIN_EXE_fence-agents"));
    command.arg(name).stdout(Stdio::piped()).stderr(Stdio::piped());
    let output: Output = match by {
        OptionStyle::Argv => {
            for (key, value) in &options {
                command.arg(format!("--{}={value}", key.replace('_', "-")));
            }
            command.stdin(Stdio::null()).output().expect("runs")
        }
        OptionStyle::Stdin => {
            let mut child = command.stdin(Stdio::piped()).spawn().expect("runs");
            let text: String = options.iter().map(|(key, value)| format!("{key}={value}\n")).collect();
            child.stdin.take().expect("piped").write_all(text.as_bytes()).expect("read");
            child.wait_with_output().expect("ends")
        }
    };
    let stdout = String::from_utf8(output.stdout).expect("UTF-8");
    let stderr = String::from_utf8(output.stderr).expect("UTF-8");
    assert!(!stdout.contains(PASSWORD) && !stderr.contains(PASSWORD), "{stdout}{stderr}");
    (output.status.code().expect("an exit status"), stdout, stderr)
}

#[test]
fn every_action_over_both_interfaces_and_both_inputs() {
    let sim = sim();
    for lanplus in ["0", "1"] {
        for by in [OptionStyle::Argv, OptionStyle::Stdin] {
            let run = |options: &[(&str, &str)]| {
                agent(&sim, "fence_ipmilan", by, &[&[("lanplus", lanplus)], options].concat())
            };
            let expect = |action: &str, exit: i32, stdout: &str| {
                let ran = run(&[("action", action)]);
                assert_eq!(
                    (ran.0, ran.1.as_str()),
                    (exit, stdout),
                    "{action} {by:?} lanplus={lanplus}: {ran:?}"
                );
            };
            let _ = sim.orders();
            expect("status", 0, "Status: ON\n");
            expect("monitor", 0, "");
            expect("list", 0, "N/A\n");
            expect("on", 0, "Success: Already ON\n");
            assert!(sim.orders().is_empty(), "nothing was moved");
            expect("off", 0, "Success: Powered OFF\n");
            assert!(!sim.is_on());
            expect("status", 2, "Status: OFF\n");
            expect("off", 0, "Success: Already OFF\n");
            expect("on", 0, "Success: Powered ON\n");
            assert!(sim.is_on());
            assert_eq!(sim.orders(), ["0", "1"]);
            expect("reboot", 0, "Success: Rebooted\n");
            assert!(sim.is_on());
            assert_eq!(sim.orders(), ["0", "1"]);

            // The simulator's power cycle takes the power away, and brings it back about a second later.
            let ran = run(&[("action", "reboot"), ("method", "cycle")]);
            assert_eq!((ran.0, ran.1.as_str()), (0, "Success: Rebooted\n"), "{ran:?}");
            assert!(sim.is_on());
            assert_eq!(sim.orders(), ["0", "1"]);

            // The simulator has no diagnostic interrupt, and the agent must report its refusal.
            let (exit, stdout, stderr) = run(&[("action", "diag")]);
            assert_eq!((exit, stdout.as_str()), (1, ""));
            assert!(
                stderr.contains(
                    "command: the bmc refuses pulse diagnostic interrupt: 0xcc (invalid data field"
                ),
                "{stderr}"
            );
        }
    }
}

#[test]
fn a_node_behind_the_bmc() {
    let sim = sim();
    for lanplus in ["0", "1"] {
        let run = |target: &str, action: &str| {
            agent(
                &sim,
                "fence_ipmilan",
                OptionStyle::Stdin,
                &[("lanplus", lanplus), ("target", target), ("action", action)],
            )
        };
        for (action, exit, stdout) in [
            ("status", 0, "Status: ON\n"),
            ("off", 0, "Success: Powered OFF\n"),
            ("status", 2, "Status: OFF\n"),
        ] {
            let ran = run(IpmiSim::NODE, action);
            assert_eq!((ran.0, ran.1.as_str()), (exit, stdout), "{action} lanplus={lanplus}: {ran:?}");
        }
        assert!(!sim.node_is_on() && sim.is_on());
        assert_eq!(run("0x20", "status").1, "Status: ON\n", "the BMC itself");
        assert_eq!(run(IpmiSim::NODE, "on").1, "Success: Powered ON\n");
        assert!(sim.node_is_on() && sim.orders().is_empty());
        let (exit, stdout, stderr) = run("0x84", "off");
        assert_eq!((exit, stdout.as_str()), (1, ""));
        assert!(stderr.contains("the bmc does not reach the controller at 0x84 (target): 0x83"), "{stderr}");
    }
}

#[test]
fn every_name() {
    let sim = sim();
    let bmcs: Vec<_> = names().iter().filter(|agent| agent.description.contains("IPMI")).collect();
    assert_eq!(bmcs.len(), 7);
    for name in bmcs {
        let ran = agent(&sim, name.name, OptionStyle::Argv, &[("action", "status")]);
        assert_eq!((ran.0, ran.1.as_str()), (0, "Status: ON\n"), "{}: {ran:?}", name.name);
    }
}

#[test]
fn cipher_suites_and_authentication_types() {
    let sim = sim();
    for suite in ["0", "1", "2", "3"] {
        let ran =
            agent(&sim, "fence_ipmilanplus", OptionStyle::Argv, &[("action", "status"), ("cipher", suite)]);
        assert_eq!((ran.0, ran.1.as_str()), (0, "Status: ON\n"), "{suite}: {ran:?}");
    }
    for auth in ["none", "md5", "password"] {
        let ran = agent(&sim, "fence_ipmilan", OptionStyle::Argv, &[("action", "status"), ("auth", auth)]);
        assert_eq!((ran.0, ran.1.as_str()), (0, "Status: ON\n"), "{auth}: {ran:?}");
    }
}

#[test]
fn missing_permission_is_reported() {
    let sim = sim();
    // IPMI 1.5 does not answer a wrong password.
    for (name, timeout) in [("fence_ipmilan", SILENCE_LIMIT), ("fence_ipmilanplus", HANG_LIMIT)] {
        let timeout = timeout.as_secs().to_string();
        let wrong = [("action", "off"), ("password", "falsch"), ("login_timeout", &timeout)];
        let (exit, stdout, stderr) = agent(&sim, name, OptionStyle::Argv, &wrong);
        assert_eq!((exit, stdout.as_str()), (1, ""), "{stderr}");
        assert!(stderr.contains("login"), "{name}: {stderr}");
        assert!(!stderr.contains("falsch"), "{stderr}");
        let (exit, _, stderr) =
            agent(&sim, name, OptionStyle::Argv, &[("action", "off"), ("username", "niemand")]);
        assert!(exit == 1 && stderr.contains("login"), "{name}: {stderr}");
    }
    assert!(sim.is_on());
}

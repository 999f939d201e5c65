//! One node with two feeds and a BMC, and a lab's file for it.

use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use fencelab_peers::{EmulatorProcess, run};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};

use crate::fixture::Fixture;
use crate::support::control;
use crate::support::time::{advance, is_virtual, wait_for_rest};
use crate::support::wire::HoldingRelay;

pub(crate) const FENCELAB: &str = env!("CARGO_BIN_EXE_fencelab");
pub(crate) const PASSWORD: &str = "Kq7-rack-secret";
/// The shortest run that switches. The lab switches outlet 11 off, the agent outlet 3, and the lab both on again.
pub(crate) const ONE_OFF: &str = "node1 --agent builtin:fence_apc_snmp --plug 3 --action off --fault=";
/// Options for an agent that has to give up in virtual time, because its order is dropped.
pub(crate) const GIVES_UP: &str =
    "--option login_timeout=1 --option shell_timeout=1 --option power_timeout=2";
/// A node that is a process.
pub(crate) const PROCESS: &str = "{fencelab} beat --to {beats} --node node1";
/// The numbers of a rack's devices.
pub(crate) const PDU: usize = 0;
pub(crate) const BMC: usize = 1;
/// In virtual time an answer would take no time at all, but the lab tells cause from effect by their times.
pub(crate) const LATENCY: &str = "delay(1ms)@from-device,control";

/// The commands of a lab's operator.
impl Fixture {
    pub(crate) fn lab_command(&self, line: &str) -> Command {
        let mut command = self.command(line);
        command.envs([("FENCELAB_STATE", "state"), ("LG_HOSTNAME", "desk"), ("LG_USERNAME", "tester")]);
        command
    }

    /// Runs the program, which must end with this code and say these words.
    #[track_caller]
    pub(crate) fn expect(&self, line: &str, code: i32, words: &str) -> String {
        let ran = run(&mut self.lab_command(line));
        assert!(
            ran.code == Some(code) && ran.text().contains(words),
            "{line}: wanted {code} and {words:?}, got {:?}:\n{}",
            ran.code,
            ran.text()
        );
        assert!(!ran.text().contains(PASSWORD));
        ran.text()
    }

    /// Makes a plan, and returns the arguments that run it.
    #[track_caller]
    pub(crate) fn plan(&self, options: &str) -> String {
        let plan = self.expect(&format!("lab plan {options}"), 0, "Plan id");
        plan.split_once("Run it with: fencelab ").unwrap().1.trim().replace('\'', "")
    }

    pub(crate) fn spawn(&self, line: &str) -> Child {
        self.lab_command(line)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap()
    }
}

/// Waits for a run, which must end with this code and say these words.
#[track_caller]
pub(crate) fn ends(child: Child, code: i32, words: &str) {
    let output = child.wait_with_output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(
        output.status.code() == Some(code) && text.contains(words),
        "wanted {code} and {words:?}, got {}:\n{text}",
        output.status
    );
}

/// Returns the process id of the supervisor of a run.
pub(crate) fn find_supervisor(run: &Child) -> Pid {
    let is_supervisor = |pid: &i32| {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
        let parent = stat.split_once("(lab-supervisor) ").and_then(|(_, rest)| rest.split(' ').nth(1));
        parent == Some(&run.id().to_string())
    };
    let mut pids = std::fs::read_dir("/proc")
        .unwrap()
        .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    Pid::from_raw(pids.find(is_supervisor).expect("the run has a supervisor"))
}

/// Kills a run together with its supervisor, as a crash of the lab's machine does.
pub(crate) fn crash(mut run: Child) {
    wait_for_rest();
    kill(find_supervisor(&run), Signal::SIGKILL).unwrap();
    run.kill().unwrap();
    run.wait().unwrap();
    wait_for_rest();
}

/// Returns when no other process has a lock on this file.
pub(crate) fn wait_for_lock(file: File) {
    // The virtual clock cannot govern a thread that sleeps in flock(2).
    while is_virtual() && file.try_lock().is_err() {
        advance(Duration::from_millis(500));
    }
    file.lock().unwrap();
}

pub(crate) fn emulate(line: &str, endpoints: usize) -> EmulatorProcess {
    let emulator = EmulatorProcess::start_with(
        Path::new(FENCELAB),
        format!("emulate --control 0 {line}").split(' '),
        endpoints,
        &[("FENCELAB_PASSWORD", PASSWORD)],
    );
    // The clock gives up on a node that is killed before its program has loaded.
    wait_for_rest();
    emulator
}

pub(crate) fn get(emulator: &EmulatorProcess, path: &str) -> Value {
    control::ask(emulator, "GET", path, "")
}

/// Returns what the plugs of the first device have done.
pub(crate) fn moves(emulator: &EmulatorProcess) -> Vec<String> {
    let words = |change: &Value| format!("{} {}", change["plug"], change["power"]).replace('"', "");
    get(emulator, "/devices/0/timeline")["changes"].as_array().unwrap().iter().map(words).collect()
}

/// Returns an address for beats. The lab opens and closes it many times, and no other test may take it in between. So the host
/// belongs to this process, and the port is counted up from below those that the kernel hands out.
pub(crate) fn unused_address() -> String {
    static NEXT_PORT: AtomicU16 = AtomicU16::new(20_000);
    let [_, a, b, c] = std::process::id().to_be_bytes();
    format!("127.{}.{b}.{c}:{}", a + 100, NEXT_PORT.fetch_add(1, Ordering::Relaxed))
}

/// An emulated lab: a PDU and a BMC that power one node, and a folder with their lab file.
pub(crate) struct TestRack {
    /// The PDU, and the BMC with its two endpoints.
    pub(crate) devices: EmulatorProcess,
    /// The relay between the lab and the PDU.
    pub(crate) wire: HoldingRelay,
    pub(crate) beats: String,
    desk: Fixture,
}

impl std::ops::Deref for TestRack {
    type Target = Fixture;

    fn deref(&self) -> &Fixture {
        &self.desk
    }
}

impl TestRack {
    pub(crate) fn new() -> Self {
        Self::with(Fixture::new(), PROCESS)
    }

    pub(crate) fn with(desk: Fixture, node: &str) -> Self {
        Self::start(desk, node, "PDU-0001", "10W")
    }

    /// Returns a rack for `fence_apc_snmp`, `fence_ipmilan` or `fence_redfish`.
    pub(crate) fn for_agent(agent: &str) -> Self {
        let rack = Self::new();
        if agent != "fence_apc_snmp" {
            rack.use_bmc();
        }
        if agent == "fence_redfish" {
            rack.use_redfish();
        }
        rack
    }

    /// Returns a rack whose PDU has another serial number, so that it can share a state folder.
    pub(crate) fn with_serial(serial: &str) -> Self {
        let rack = Self::start(Fixture::new(), PROCESS, serial, "10W");
        rack.edit("lab.toml", "PDU-0001", serial);
        rack
    }

    /// Returns a rack whose node has this load while its BMC keeps it off.
    pub(crate) fn with_standby(load: &str) -> Self {
        Self::start(Fixture::new(), PROCESS, "PDU-0001", load)
    }

    fn start(desk: Fixture, node: &str, serial: &str, standby: &str) -> Self {
        let beats = unused_address();
        let node = node.replace("{fencelab}", FENCELAB).replace("{beats}", &beats);
        desk.write(
            "nodes.toml",
            format!(
                "[node.node1]\nplugs = [3, 11, 'system@1']\nstandby = '{standby}'\npower = 'run:{node}'\n"
            ),
        );
        let devices = emulate(
            &format!(
                "apc/rpdu generic/bmc --serial {serial},BMC-0001 --nodes {}",
                desk.path_text("nodes.toml")
            ),
            3,
        );
        let wire = HoldingRelay::start(devices.address());
        let login = format!("user = lab\npassword = {PASSWORD}");
        desk.write_private(
            "lab.credentials",
            &format!("[pdu]\ncommunity = {PASSWORD}\n[bmc]\n{login}\n[reader]\n{login}\n"),
        );
        let text =
            include_str!("lab.toml").replace("{pdu}", &wire.address.to_string()).replace("{beats}", &beats);
        desk.write("lab.toml", text.replace("{bmc}", &devices.faces[1].address.to_string()));

        let rack = Self { devices, wire, beats, desk };
        if is_virtual() {
            // The limit needs no margin for a busy machine, and the witnesses poll for as long as it lasts.
            rack.edit("lab.toml", "off-within = \"120s\"", "off-within = \"6s\"");
            rack.set_faults(PDU, &[]);
            rack.set_faults(BMC, &[]);
        }
        rack
    }

    /// Leaves the BMC and its second login as all that the lab knows of the node.
    pub(crate) fn use_bmc(&self) {
        self.edit("lab.toml", "feeds =", "bmc = 'bmc'\n# feeds =");
        self.edit("lab.toml", "load =", "bmc = 'reader'\n# load =");
    }

    /// Lets the lab reach the BMC by Redfish instead of IPMI.
    pub(crate) fn use_redfish(&self) {
        let [ipmi, redfish] = [1, 2].map(|at| self.devices.faces[at].address.to_string());
        self.edit(
            "lab.toml",
            &ipmi,
            &format!("{redfish}\"\nprotocol = \"redfish\"\nagent = \"builtin:fence_redfish"),
        );
    }

    pub(crate) fn set_faults(&self, device: usize, faults: &[&str]) {
        self.put(&format!("/devices/{device}/faults"), &json!([faults, &[LATENCY]].concat()).to_string());
    }

    /// Returns when the supervisor of the last run has ended.
    pub(crate) fn wait_for_supervisor(&self) {
        wait_for_lock(File::open(self.path("state/PDU-0001.3.supervised")).unwrap());
    }

    pub(crate) fn put(&self, path: &str, body: &str) {
        control::ask(&self.devices, "PUT", path, body);
        if is_virtual() {
            // A plug goes off only when the emulator has polled for the end of the node's process.
            advance(Duration::from_millis(10));
        }
    }

    /// Returns the states of the node, its two feeds and its BMC.
    pub(crate) fn states(&self) -> String {
        let node = &get(&self.devices, "/nodes")[0];
        [node]
            .into_iter()
            .chain(node["plugs"].as_array().unwrap())
            .map(|it| it["power"].as_str().unwrap())
            .collect::<Vec<_>>()
            .join(" ")
    }
}

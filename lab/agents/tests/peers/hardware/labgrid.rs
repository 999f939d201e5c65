//! Reservations at labgrid's own coordinator, checked with its own client.

use std::path::{Path, PathBuf};
use std::process::Command;

use fencelab_peers::{ServerProcess, run};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::support::rack::{FENCELAB, ONE_OFF, TestRack, ends, find_supervisor, moves};

/// Options for an agent that has to give up in real time, because its order is dropped.
const GIVES_UP: &str = "--option login_timeout=5 --option shell_timeout=3 --option power_timeout=8";

/// Returns the folder of labgrid's programs.
fn programs() -> PathBuf {
    let bin = std::env::var_os("FENCELAB_LABGRID")
        .map_or_else(|| Path::new(FENCELAB).with_file_name("../tools/labgrid/bin"), PathBuf::from);
    assert!(bin.exists(), "`cargo xtask peers lab` installs labgrid");
    bin
}

/// A running coordinator of labgrid with the place `rack1`, which holds the node of a rack.
struct LabgridCoordinator {
    server: ServerProcess,
    bin: PathBuf,
}

impl LabgridCoordinator {
    fn start(rack: &TestRack) -> Self {
        let bin = programs();
        let server = ServerProcess::start(&bin.join("labgrid-coordinator"), "-l 127.0.0.1:{port}");
        let coordinator = Self { server, bin };
        coordinator.add(rack);
        coordinator.client("create");
        coordinator
    }

    fn add(&self, rack: &TestRack) {
        rack.edit("lab.toml", "[limits]", &format!("coordinator = '{}'\n[limits]", self.server.address));
        rack.edit("lab.toml", "allow =", "reserve = 'labgrid:rack1'\nallow =");
    }

    /// Runs labgrid's client as another user.
    fn client(&self, line: &str) -> String {
        let mut client = Command::new(self.bin.join("labgrid-client"));
        client.env_clear().envs([("LG_HOSTNAME", "far"), ("LG_USERNAME", "colleague")]);
        let ran =
            run(client.args(["-x", &self.server.address.to_string(), "-p", "rack1"]).args(line.split(' ')));
        assert_eq!(ran.code, Some(0), "{line}: {}", ran.text());
        ran.stdout
    }
}

#[test]
fn restoring_needs_no_coordinator() {
    let rack = TestRack::new();
    let coordinator = LabgridCoordinator::start(&rack);
    let (mut run, held) = rack.wire.hold(1, || rack.spawn(&rack.plan(ONE_OFF)));
    drop(coordinator);
    run.kill().unwrap();
    run.wait().unwrap();
    held.deliver();
    rack.wait_for_supervisor();
    assert_eq!(moves(&rack.devices), ["11 off", "3 off", "3 on", "11 on"]);
}

#[test]
fn a_place_is_found_by_its_alias_and_may_be_lent() {
    let rack = TestRack::new();
    let coordinator = LabgridCoordinator::start(&rack);
    rack.edit("lab.toml", "labgrid:rack1", "labgrid:top");
    coordinator.client("add-alias top");
    coordinator.client("acquire");
    rack.expect(&rack.plan(ONE_OFF), 4, "is held by far/colleague");
    coordinator.client("allow desk/tester");
    rack.expect(&rack.plan(ONE_OFF), 0, "checks passed");
    assert!(coordinator.client("show").contains("acquired: far/colleague"));
}

#[test]
fn the_last_of_two_tests_in_one_place_releases_it() {
    let racks = [TestRack::new(), TestRack::with_serial("PDU-0002")];
    let coordinator = LabgridCoordinator::start(&racks[0]);
    coordinator.add(&racks[1]);
    let options = format!("{ONE_OFF} --state {}", racks[0].path_text("state"));
    let runs = racks.each_ref().map(|rack| rack.wire.hold(0, || rack.spawn(&rack.plan(&options))));
    for ((run, held), holder) in runs.into_iter().zip(["desk/tester", "None"]) {
        held.deliver();
        ends(run, 0, "checks passed");
        assert!(coordinator.client("show").contains(&format!("acquired: {holder}")));
    }
}

#[test]
fn a_place_is_held_for_the_run_and_checked_before_each_order() {
    let rack = TestRack::new();
    let coordinator = LabgridCoordinator::start(&rack);
    let client = |line: &str| coordinator.client(line);
    let (run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(&format!("{ONE_OFF} {GIVES_UP}"))));
    // The run would acquire a free place again, as it must after a restart of the coordinator.
    let (test, supervisor) = (Pid::from_raw(run.id().cast_signed()), find_supervisor(&run));
    // A supervisor that runs would interrupt the stopped test.
    [supervisor, test].into_iter().for_each(|process| kill(process, Signal::SIGSTOP).unwrap());
    assert!(client("release --kick").contains("desk/tester"));
    client("acquire");
    held.deliver();
    [test, supervisor].into_iter().for_each(|process| kill(process, Signal::SIGCONT).unwrap());
    ends(run, 4, "is held by far/colleague");
    rack.expect("lab restore", 4, "is held by far/colleague");
    assert_eq!(moves(&rack.devices), ["11 off"]);
    client("release");
    rack.expect("lab restore", 0, "node1 is on");
    client("acquire");
}

/// The tests of the import compare its drafts with these lists.
#[test]
fn labgrid_finds_the_stored_feeds_in_the_stored_files() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../suites/hardware/tests/stored/labgrid");
    let variables = [("LAB_RACK", "7"), ("LG_RACK", "7"), ("LG_DOMAIN", "lab"), ("LG_HOSTNAME", "desk.lab")];
    for name in ["features", "environment"] {
        let files = [folder.join("feeds.py"), folder.join(format!("{name}.yaml"))];
        let ran = run(Command::new(programs().join("python")).args(files).envs(variables));
        let stored = std::fs::read_to_string(folder.join(format!("{name}.feeds"))).unwrap();
        assert_eq!(ran.stdout, stored, "{}", ran.text());
    }
}

//! Reservations at labgrid's own coordinator, checked with its own client.

use std::path::{Path, PathBuf};
use std::process::Command;

use fencelab_peers::{Server, run};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::support::rack::{FENCELAB, GIVES_UP, ONE_OFF, Rack, ends, moves};

/// Returns the folder of labgrid's programs.
fn programs() -> PathBuf {
    let bin = std::env::var_os("FENCELAB_LABGRID")
        .map_or_else(|| Path::new(FENCELAB).with_file_name("../tools/labgrid/bin"), PathBuf::from);
    assert!(bin.exists(), "`cargo xtask peers lab` installs labgrid");
    bin
}

#[test]
fn a_place_is_held_for_the_run_and_checked_before_each_order() {
    let bin = programs();
    let (coordinator, rack) =
        (Server::start(&bin.join("labgrid-coordinator"), "-l 127.0.0.1:{port}"), Rack::new());
    let client = |line: &str| {
        let mut client = Command::new(bin.join("labgrid-client"));
        client.env_clear().envs([("LG_HOSTNAME", "far"), ("LG_USERNAME", "colleague")]);
        let ran =
            run(client.args(["-x", &coordinator.address.to_string(), "-p", "rack1"]).args(line.split(' ')));
        assert_eq!(ran.code, Some(0), "{line}: {}", ran.text());
        ran.stdout
    };
    rack.edit("lab.toml", "[limits]", &format!("coordinator = '{}'\n[limits]", coordinator.address));
    rack.edit("lab.toml", "allow =", "reserve = 'labgrid:rack1'\nallow =");
    client("create");
    let (run, held) = rack.wire.hold(0, || rack.spawn(&rack.plan(&format!("{ONE_OFF} {GIVES_UP}"))));
    // The run would acquire a free place again, as it must after a restart of the coordinator.
    let signal = |signal| kill(Pid::from_raw(run.id().cast_signed()), signal).unwrap();
    signal(Signal::SIGSTOP);
    assert!(client("release --kick").contains("desk/tester"));
    client("acquire");
    held.deliver();
    signal(Signal::SIGCONT);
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
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stored/labgrid");
    let variables = [("LAB_RACK", "7"), ("LG_RACK", "7"), ("LG_DOMAIN", "lab"), ("LG_HOSTNAME", "desk.lab")];
    for name in ["features", "environment"] {
        let files = [folder.join("feeds.py"), folder.join(format!("{name}.yaml"))];
        let ran = run(Command::new(programs().join("python")).args(files).envs(variables));
        let stored = std::fs::read_to_string(folder.join(format!("{name}.feeds"))).unwrap();
        assert_eq!(ran.stdout, stored, "{}", ran.text());
    }
}

//! The daemons of the stack with their init scripts, and flight recorders.

use std::path::Path;
use std::process::Command;

use nix::sys::signal::Signal;

use crate::process::{Serving, fencelab, run, succeed, told, workspace};

#[test]
fn the_init_scripts_follow_lsb_and_the_daemon_fences_alone() {
    let programs = Path::new(env!("CARGO_BIN_EXE_fencelab")).parent().unwrap();
    let namespaces = "--map-root-user --mount --net --pid --fork --kill-child --mount-proc bash lab/tests/program/stack.sh";
    succeed(Command::new("unshare").args(namespaces.split(' ')).arg(programs).current_dir(workspace()));
}

#[test]
fn a_ring_stays_after_a_kill_and_goes_after_a_good_end() {
    for (signal, code, words) in
        [(Signal::SIGKILL, 0, "effect=off of system"), (Signal::SIGTERM, 3, "no flight recorder")]
    {
        let folder = tempfile::tempdir().unwrap();
        let mut emulator = Serving::start(
            fencelab().args(["emulate", "generic/bmc"]).env("FENCELAB_BLACKBOX", folder.path()),
        );
        let line = format!(
            "-I lanplus -H 127.0.0.1 -p {} -U lab -P fencelab chassis power off",
            emulator.ready()["port"]
        );
        succeed(Command::new("ipmitool").args(line.split(' ')));
        emulator.end(signal);
        let read = run(fencelab().arg("blackbox").arg(folder.path()));
        assert!(read.status.code() == Some(code) && told(&read).contains(words), "{}", told(&read));
    }
}

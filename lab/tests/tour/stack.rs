//! The flight recorder of the program.

use std::process::Command;

use nix::sys::signal::Signal;

use crate::process::{ServingProgram, all_output, fencelab, run, succeed};
use crate::support::programs::{LONG_TIMEOUTS, our_agents};

#[test]
fn a_ring_stays_after_a_kill_and_goes_after_a_good_end() {
    for (signal, code, words) in
        [(Signal::SIGKILL, 0, "effect=off of system"), (Signal::SIGTERM, 3, "no flight recorder")]
    {
        let folder = tempfile::tempdir().unwrap();
        let mut emulator = ServingProgram::start(
            fencelab().args(["emulate", "generic/bmc"]).env("FENCELAB_BLACKBOX", folder.path()),
        );
        let line = format!(
            "fence_ipmilan --lanplus -a 127.0.0.1 -u {} -l lab -p fencelab -o off --power-wait 0",
            emulator.ready()["port"]
        );
        succeed(Command::new(our_agents()).args(line.split(' ')).args(LONG_TIMEOUTS));
        emulator.end(signal);
        let read = run(fencelab().arg("blackbox").arg(folder.path()));
        assert!(
            read.status.code() == Some(code) && all_output(&read).contains(words),
            "{}",
            all_output(&read)
        );
    }
}

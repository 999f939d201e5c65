//! `fencelab bench fabric` in namespaces, with real corosync, and in guests with soft-RoCE. Run them with
//! `cargo test --test fabric --features corosync,verbs`.

mod corosync;
mod guests;
mod hosts;
mod infiniband;
mod namespaces;
mod recorded;

use std::path::Path;
use std::process::Command;

use fencelab_fabric::bench::FabricReport;

fn bench() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_fencelab"));
    command.args(["bench", "fabric", "--waiting", "events"]);
    command
}

/// Runs a bench to its end, and returns its report.
fn measure(options: &str) -> FabricReport {
    let folder = tempfile::tempdir().unwrap();
    let json = folder.path().join("report.json");
    let ran = fencelab_peers::run(bench().args(options.split_whitespace()).arg("--json").arg(&json));
    assert_eq!(ran.code, Some(0), "{}", ran.text());
    read_report(&json)
}

/// Reads a report, in which every transport must have been available.
fn read_report(path: &Path) -> FabricReport {
    let report: FabricReport = serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
    for tested in &report.transports {
        assert_eq!(tested.unavailable, None, "{}", tested.kind);
    }
    report
}

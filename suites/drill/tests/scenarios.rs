//! Runs the scenarios of the example `pacemaker` that are quick enough for CI. They need user namespaces.

use std::process::Command;

#[track_caller]
fn run_scenario(arguments: &[&str]) {
    let program = fencelab_peers::programs_folder().join("examples/pacemaker");

    let status = Command::new(program).args(arguments).status().expect("`cargo build --examples` builds it");

    assert!(status.success(), "{arguments:?} failed with {status}");
}

#[test]
fn pacemaker_calls_agents_as_our_table_says() {
    run_scenario(&["calls"]);
}

#[test]
fn both_fencing_daemons_agree() {
    run_scenario(&["fencers", "0", "20"]);
}

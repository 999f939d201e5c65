//! Failures to connect. These tests need user namespaces and python3.

use std::process::Command;

use fencelab_peers::{ProgramOutput, run};

const AGENT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../suites/agents/tests/liars/fence_credulous");

/// Tests `status` of an agent that takes one kind of error for "off".
fn test_status(flaw: &str, options: &[&str]) -> ProgramOutput {
    let folder = tempfile::tempdir().unwrap();
    let mut test = Command::new(env!("CARGO_BIN_EXE_fencelab"));
    test.args(["test", "generic/redfish", AGENT, "--action=status", "--property=no-false-status"]);
    test.arg(format!("--option=flaw={flaw}")).args(options);
    run(test.current_dir(&folder).env("XDG_STATE_HOME", folder.path()))
}

#[test]
fn each_failure_to_connect_gives_the_agent_its_own_error() {
    for failure in ["unknown-host", "no-route", "connect-timeout"] {
        for (flaw, exit) in [(failure, 1), ("refused", 0)] {
            let ran = test_status(flaw, &["--power=on", "--fault=", "--call", failure]);
            assert_eq!(ran.code, Some(exit), "{flaw} with {failure}: {ran:?}");
        }
    }
}

#[test]
fn the_set_shows_that_an_unknown_host_is_not_off() {
    let ran = test_status("unknown-host", &["--first"]);

    assert_eq!(ran.code, Some(1), "{ran:?}");
    assert!(ran.stdout.contains("--call unknown-host"), "{ran:?}");
}

#[test]
fn an_agent_that_insists_on_a_known_host_key_reaches_its_emulated_device() {
    let folder = tempfile::tempdir().unwrap();
    let mut test = Command::new(env!("CARGO_BIN_EXE_fencelab"));
    test.args(["test", "/usr/sbin/fence_apc", "apc/rpdu-cli", "--suite=conformance", "--action=status"]);
    test.args(["--option=ssh=1", "--option=ssh_options=-o StrictHostKeyChecking=yes"]);

    let ran = run(test.current_dir(&folder).env("XDG_STATE_HOME", folder.path()));

    assert_eq!(ran.code, Some(0), "{ran:?}");
}

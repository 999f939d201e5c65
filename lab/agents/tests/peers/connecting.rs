//! Failures to connect. These tests need user namespaces and python3.

use std::process::Command;

use fencelab_peers::{ProgramOutput, run};

use crate::fixture::Fixture;
use crate::process::ServingProgram;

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
fn an_agent_that_insists_on_a_known_host_key_is_recorded_and_tested() {
    let fixture = Fixture::new();
    let mut pdu = ServingProgram::start(&mut fixture.command("emulate apc/rpdu-cli --port 0"));
    assert_eq!(pdu.ready()["face"], "telnet");
    let port = pdu.ready()["port"].clone();
    let known = fixture.path_text("known");
    let options = format!(
        "ip=127.0.0.1\nipport={port}\nssh=1\nusername=lab\npassword=fencelab\npower_wait=0\n\
         ssh_options=-o StrictHostKeyChecking=yes -o UserKnownHostsFile={known}\n"
    );
    fixture.write("options", options);
    let new = format!(r#""$0" new --device 127.0.0.1:{port} --plug 3 --yes --settle 5s --suite regression"#);
    let line = format!("ssh-keyscan -p {port} 127.0.0.1 >known && {new} -- /usr/sbin/fence_apc <options");

    fixture.run_command(&mut fixture.shell(&line)).assert_success();
}

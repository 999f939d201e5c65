//! `fencelab new` judges Debian's fence_ipmilan for a node behind a chassis manager, where the draft is a replay.

use crate::fixture::{Exit, Fixture, Run};
use crate::process::ServingProgram;

const AGENT: &str = "/usr/sbin/fence_ipmilan";

fn run_new(fixture: &Fixture, agent: &str) -> Run {
    let mut emulate = fixture.command("emulate generic/ipmi-chassis --port 0");
    let mut chassis = ServingProgram::start(emulate.env("FENCELAB_PASSWORD", "Walnut-7731"));
    let port = chassis.ready()["port"].clone();
    let options =
        format!("ip=127.0.0.1 ipport={port} username=lab password=Walnut-7731 lanplus=1 target=0x82");

    fixture.run_command(&mut fixture.shell(&format!(
        "printf '%s\\n' {options} | \"$0\" new --device 127.0.0.1:{port} --link ipmi --yes --settle 0s \
         --suite conformance --action off --fail-on unsafe -- {agent}"
    )))
}

#[test]
fn a_replay_does_not_blame_the_agent_for_a_privilege_that_it_cannot_check() {
    let run = run_new(&Fixture::new(), AGENT);

    run.assert_success().assert_prints("works on a replay").assert_never_prints("too low a privilege");
}

#[test]
fn an_off_that_also_goes_to_another_address_gets_no_replay() {
    let fixture = Fixture::new();
    let tool = r#"#!/bin/sh
case $* in *'power off') /usr/bin/ipmitool "$@" -t 0x84 ;; esac
exec /usr/bin/ipmitool "$@"
"#;
    fixture.write_program("ipmitool", tool);
    let source = std::fs::read_to_string(AGENT).unwrap();
    fixture
        .write_program("fence_ipmilan", &source.replace("/usr/bin/ipmitool", &fixture.path_text("ipmitool")));

    let run = run_new(&fixture, "./fence_ipmilan");

    run.assert_exit(Exit::Findings).assert_prints("ANOTHER PLUG").assert_prints("to 0x84");
}

//! `fencelab new` judges Debian's fence_ipmilan for a node behind a chassis manager, where the draft is a replay.

use crate::fixture::Fixture;
use crate::process::ServingProgram;

#[test]
fn a_replay_does_not_blame_the_agent_for_a_privilege_that_it_cannot_check() {
    let fixture = Fixture::new();
    let mut emulate = fixture.command("emulate generic/ipmi-chassis --port 0");
    let mut chassis = ServingProgram::start(emulate.env("FENCELAB_PASSWORD", "Walnut-7731"));
    let port = chassis.ready()["port"].clone();
    let options =
        format!("ip=127.0.0.1 ipport={port} username=lab password=Walnut-7731 lanplus=1 target=0x82");

    let run = fixture.run_command(&mut fixture.shell(&format!(
        "printf '%s\\n' {options} | \"$0\" new --device 127.0.0.1:{port} --link ipmi --yes --settle 0s \
         --suite conformance --action off --fail-on unsafe -- /usr/sbin/fence_ipmilan"
    )));

    run.assert_success().assert_prints("works on a replay").assert_never_prints("too low a privilege");
}

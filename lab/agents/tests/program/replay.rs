//! `replay` of programs, logs and clusters. `consoles.rs` and `redfish.rs` replay what they have recorded.

use insta::assert_snapshot;

use crate::fixture::recordings::cluster;
use crate::fixture::{Exit, Fixture};

/// Replays the off of `./fence_switch`. The password and the plug are left to add.
pub(crate) const SWITCH_OFF: &str =
    "replay off.jsonl -- ./fence_switch --tool={stand-ins}/switch --ip={host} --username=lab --action=off";

fn with_cluster() -> Fixture {
    let fixture = Fixture::new();
    fixture.write("cluster.jsonl", cluster(&[(0.0, 1, 100), (0.1, 2, 3000)]));
    fixture
}

#[test]
fn the_recorded_call_passes() {
    let run =
        Fixture::with_switch_recordings().run(&format!("{SWITCH_OFF} --password=fencelab --plug=node1"));

    assert_snapshot!(run.assert_success());
}

#[test]
fn another_plug_is_a_difference() {
    let run =
        Fixture::with_switch_recordings().run(&format!("{SWITCH_OFF} --password=fencelab --plug=node2"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn a_wrong_password_is_blamed_but_not_printed() {
    let run =
        Fixture::with_switch_recordings().run(&format!("{SWITCH_OFF} --password=mistyped --plug=node1"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
    run.assert_never_prints("mistyped");
}

#[test]
fn a_gap_in_the_log_of_an_agent_is_named() {
    let fixture = Fixture::new();
    let records = [
        "Received: pdu>",
        "Sent: help\r\n",
        "Received: help\r\nmain#",
        "Sent: menu\r\n",
        "Sent: 1\r\n",
        "Received: menu\r\n1\r\nmain#",
        "Sent: exit\r\n",
    ];
    let lines = records.map(|record| format!("2026-11-27 18:55:28,798 DEBUG: {record}\n")).concat();
    fixture.write("agent.log", format!("2026-11-27 18:55:28,798 INFO: Running command: telnet\n{lines}"));
    fixture.run("import agent.log -o log.jsonl").assert_success();
    fixture.write(
        "client",
        "exec 3<>/dev/tcp/$1/$2\nprintf 'help\\r\\nmenu\\r\\nother\\r\\n' >&3\ncat <&3 >/dev/null\nexit 1\n",
    );

    let run = fixture.run("replay log.jsonl -- bash client {host} {port}");

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn a_cluster_needs_a_transport() {
    let run = with_cluster().run("replay cluster.jsonl");

    assert_snapshot!(run.assert_exit(Exit::Usage));
}

#[test]
fn a_cluster_takes_no_command() {
    let run = with_cluster().run("replay cluster.jsonl --transport udp -- true");

    assert_snapshot!(run.assert_exit(Exit::Usage));
}

#[test]
fn a_device_takes_no_transport() {
    let fixture = Fixture::new();
    fixture.copy("transcripts/corpus/pyghmi/fakebmc/power.jsonl", "power.jsonl");

    let run = fixture.run("replay power.jsonl --transport udp");

    assert_snapshot!(run.assert_exit(Exit::Input));
}

//! Tests of `record` and `replay` with traffic from node to node.

use fencelab_peers::captures;
use serde_json::{Value, json};

use crate::fixture::recordings::cluster;
use crate::fixture::{Exit, Fixture, Run};

/// Replays load.jsonl over TCP, and returns the recorded figures and the measured ones.
fn replay(fixture: &Fixture) -> [Value; 2] {
    fixture.run("replay load.jsonl --transport tcp --json out.json").assert_success();
    let report = fixture.read_json("out.json");
    [&report["recorded"], &report["transports"][0]["cases"][0]["runs"][0]].map(|it| it["figures"].clone())
}

/// Writes a load of writes or reads, each with its time, side, operation and size.
fn write_load(fixture: &Fixture, messages: &[(f64, &str, &str, u32)]) {
    let link = json!({"protocol": "infiniband", "transport": "udp"});
    let mut lines = vec![
        json!({"transcript": "1.0", "device": {"vendor": "a", "model": "b"}, "link": link}),
        json!({"t": 0.0, "s": 1, "open": {"agent": "10.0.0.1", "device": "10.0.0.2"}}),
    ];
    for (psn, (at, from, operation, bytes)) in messages.iter().enumerate() {
        let op = format!("RC RDMA {operation}");
        let packet = json!({"op": op, "qp": "0x11", "psn": psn, "bytes": 1024, "message": bytes});
        lines.push(json!({"t": at, "s": 1, "from": from, "roce": packet}));
    }
    fixture.write("load.jsonl", lines.iter().map(|line| line.to_string() + "\n").collect::<String>());
}

#[test]
fn messages_larger_than_any_queue_cross_each_other() {
    let fixture = Fixture::new();
    write_load(
        &fixture,
        &[(0.0, "agent", "Read Request", 40_000_001), (0.0, "agent", "Write First", 40_000_000)],
    );
    let [_, replayed] = replay(&fixture);
    assert_eq!([&replayed["received_bytes"], &replayed["lost"]], [80_000_001.0, 0.0]);
}

#[test]
fn a_pause_is_kept() {
    let fixture = Fixture::new();
    write_load(&fixture, &[(0.0, "agent", "Write Only", 1024), (0.25, "device", "Write Only", 1024)]);
    let [recorded, replayed] = replay(&fixture);
    assert_eq!(recorded["runtime_s"], 0.25);
    assert!(replayed["runtime_s"].as_f64().unwrap() >= 0.25, "{replayed}");
}

#[test]
fn requests_and_replies_wait_for_each_other() {
    let fixture = Fixture::new();
    let turns = [(0.0, "agent"), (0.001, "device"), (0.003, "agent"), (0.004, "device")];
    write_load(&fixture, &turns.map(|(at, from)| (at, from, "Write Only", 1024)));
    let [_, replayed] = replay(&fixture);
    assert_eq!(replayed["received"], 4.0);
    assert_eq!(fixture.read_json("out.json")["recorded"]["waiting_messages"], 3);
}

/// Records with a dumpcap that refuses, and a tcpdump that runs this script.
fn record(fixture: &Fixture, tcpdump: &str) -> Run {
    fixture.write_program("dumpcap", "#!/bin/sh\necho 'no permission' >&2; exit 1\n");
    fixture.write_program("tcpdump", &format!("#!/bin/sh\n{tcpdump}\n"));
    let mut command = fixture.command("record --link infiniband --interface made-up0 -o load.jsonl");
    fixture.run_command(command.env("PATH", format!("{}:/usr/bin:/bin", fixture.path_text(""))))
}

#[test]
fn a_capture_that_cannot_start_gives_the_reason_of_each_tool() {
    record(&Fixture::new(), "echo 'no such device' >&2")
        .assert_exit(Exit::Network)
        .assert_prints("dumpcap: no permission\n  tcpdump: no such device");
}

#[test]
fn a_capture_that_breaks_off_is_saved_and_can_be_replayed() {
    let fixture = Fixture::new();
    fixture.copy(captures::own("infiniband/softroce-rping.pcap"), "a.pcap");
    record(&fixture, "echo 'listening on made-up0' >&2; cat a.pcap; echo 'it went down' >&2")
        .assert_exit(Exit::Network)
        .assert_prints("tcpdump ended early: it went down");

    let [recorded, replayed] = replay(&fixture);
    assert_eq!(replayed["received_bytes"], recorded["received_bytes"].as_f64().unwrap());
}

#[test]
fn a_node_that_only_passes_the_token_on_belongs_to_the_ring() {
    let fixture = Fixture::new();
    let token = json!({"t": 0.2, "s": 1, "from": "agent", "totem": {"type": "token", "node": 3, "to": 1}});
    fixture.write("load.jsonl", format!("{}{token}\n", cluster(&[(0.0, 1, 100), (0.1, 2, 100)])));

    replay(&fixture);

    let report = fixture.read_json("out.json");
    assert_eq!([&report["recorded"]["nodes"], &report["settings"]["nodes"]], [3, 3]);
}

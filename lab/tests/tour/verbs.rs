//! The usual job of each verb that has no module of its own here.

use std::net::UdpSocket;

use fencelab_peers::HANG_LIMIT;
use nix::sys::signal::Signal;

use crate::fixture::{Exit, Fixture};
use crate::process::ServingProgram;

const CLUSTER: &str = "pcs cluster setup grove alder birch
pcs stonith create bmc-alder fence_ipmilan ip=192.0.2.101 lanplus=1 username=lab pcmk_host_list=alder
pcs stonith create bmc-birch fence_ipmilan ip=192.0.2.101 lanplus=1 username=lab pcmk_host_list=birch
";

#[test]
fn new_records_a_strip_and_tests_the_agent_on_its_draft() {
    let fixture = Fixture::new();
    fixture.write_program("fence_web", include_str!("../../agents/tests/program/new/fence_web"));
    fixture.copy("docs/examples/strip/device.toml", "strip/device.toml");
    fixture.edit("strip/device.toml", "0.5s", "0s");
    let mut emulate = fixture.command("emulate ./strip --port 0");
    let mut strip = ServingProgram::start(emulate.env("FENCELAB_PASSWORD", "Walnut-7731"));

    let run = fixture.run(&format!(
        "new --device 127.0.0.1:{} --link http --plug 3 --yes --settle 0s --suite conformance --action off \
         -- ./fence_web --ip=127.0.0.1 --username=lab --password=Walnut-7731",
        strip.ready()["port"]
    ));

    run.assert_success().assert_prints("fence_web on my/web");
    assert!(!fixture.read("my/web/device.toml").contains("Walnut"));
}

#[test]
fn a_finding_of_test_is_shown_and_reproduced() {
    let fixture = Fixture::with_sample_agent(&[]);
    let test = "test ./fence_mine apc/rpdu-cli --action off --power on --fault state-unknown --json r.json";

    fixture.run(test).assert_exit(Exit::Findings).assert_prints("UNSAFE");

    fixture.run("show r.json").assert_success().assert_prints("UNSAFE");
    let id = fixture.read_json("r.json")["findings"][0]["id"].as_str().unwrap().to_owned();
    fixture.run(&format!("reproduce r.json {id} --no-check -o bug.py")).assert_success();
    assert!(fixture.read("bug.py").contains(&id));
}

#[test]
fn hunt_passes_a_built_in_agent() {
    Fixture::new()
        .run("hunt builtin:fence_apc_snmp apc/rpdu --cases 5")
        .assert_success()
        .assert_prints("PASSED");
}

#[test]
fn a_recording_is_replayed() {
    let fixture = Fixture::with_switch_recordings();
    let replay = "replay off.jsonl -- ./fence_switch --tool={stand-ins}/switch --ip={host} --username=lab \
                  --password=fencelab --action=off";

    fixture.run(&format!("{replay} --plug=node1")).assert_success().assert_prints("AS RECORDED");
    fixture.run(&format!("{replay} --plug=node2")).assert_exit(Exit::Findings).assert_prints("DIFFERS");
}

#[test]
fn recordings_are_checked_learned_and_contributed() {
    let fixture = Fixture::with_switch_recordings();
    let facts = "--vendor ACME --model Switch --firmware 1 --licence CC0-1.0 --contributor Bo";

    fixture.run("lint --scratch off.jsonl").assert_success();
    fixture.run("fmt --vendor Vole off.jsonl").assert_success();
    assert!(fixture.read("off.jsonl").contains("Vole"));
    fixture.run("learn off.jsonl status.jsonl on.jsonl -o draft").assert_success();
    assert!(fixture.path("draft/device.toml").exists());
    let contribute = format!("contribute off.jsonl status.jsonl on.jsonl {facts} -o new --keep-rest");
    fixture.run(&contribute).assert_success().assert_prints("pdu7 -> xxx1");
}

#[test]
fn a_recording_is_exported() {
    let fixture = Fixture::new();
    fixture.copy("transcripts/corpus/net-snmp/snmpd/snmpset.jsonl", "off.jsonl");

    fixture.run("export --to pcapng off.jsonl -o off.pcapng").assert_success();

    assert!(std::fs::read(fixture.path("off.pcapng")).unwrap().starts_with(b"\n\r\r\n"));
}

#[test]
fn check_finds_a_shared_plug() {
    let fixture = Fixture::new();
    fixture.write("cluster.txt", CLUSTER);

    fixture.run("check --no-rehearsal cluster.txt").assert_exit(Exit::Findings).assert_prints("192.0.2.101");
}

/// A drill needs Pacemaker, and `ocf` needs root. The targets `scenarios` and `peers` run them.
#[test]
fn drill_and_ocf_name_what_is_missing() {
    let fixture = Fixture::new();

    fixture.run("drill missing.xml").assert_exit(Exit::Input).assert_prints("missing.xml");
    fixture.run("ocf ./missing-agent").assert_exit(Exit::Input).assert_prints("there is no agent");
}

#[test]
fn stack_searches_the_quorum_of_our_daemons() {
    Fixture::new()
        .run("stack search quorum --scenarios 3")
        .assert_success()
        .assert_prints("passed in 3 scenarios");
}

#[test]
fn a_lab_is_drafted_from_labgrid() {
    let fixture = Fixture::new();
    fixture.write("exporter.yaml", "node1:\n  NetworkPowerPort: {model: apc, host: '127.0.0.1', index: 3}\n");

    fixture.run("lab import exporter.yaml -o lab.toml").assert_success();

    assert!(fixture.read("lab.toml").contains("labgrid:node1"));
}

#[test]
fn a_node_sends_its_heartbeat() {
    let witness = UdpSocket::bind("127.0.0.1:0").unwrap();
    witness.set_read_timeout(Some(HANG_LIMIT)).unwrap();
    let fixture = Fixture::new();
    let line = format!("beat --to {} --node node7", witness.local_addr().unwrap());
    let beat = ServingProgram::start(&mut fixture.command(&line));

    let mut datagram = [0; 512];
    let length = witness.recv(&mut datagram).unwrap();

    assert!(String::from_utf8_lossy(&datagram[..length]).contains("node7"));
    beat.end(Signal::SIGTERM);
}

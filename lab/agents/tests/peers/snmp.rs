//! End-to-end tests of SNMP: a device is walked, recorded, learnt and replayed.

use std::path::Path;
use std::process::Command;

use fencelab_peers::{Snmpd, SnmpdSetup, captures};

use crate::process::{ServingProgram, all_output, fencelab, run, succeed};
use crate::support::programs::LONG_TIMEOUTS;

/// The community of the real device in these tests.
const COMMUNITY: &str = "s3cret-comm";

/// Returns a setup of net-snmp's snmpd with the objects that an agent needs for two outlets of an APC PDU.
/// snmpd only stores what is written and cannot make a status follow a command, so this is a MasterSwitch,
/// which has one object for both.
fn masterswitch() -> SnmpdSetup {
    let column = "1.3.6.1.4.1.318.1.1.4.4.2.1";
    let setup = SnmpdSetup::new().community(COMMUNITY, true);
    let setup = setup.line("override .1.3.6.1.2.1.1.2.0 object_id .1.3.6.1.4.1.318.1.3.4.1");
    (1..=4).fold(setup, |setup, outlet| {
        setup.object(&format!(".{column}.3.{outlet}"), "integer", "1").object(
            &format!(".{column}.4.{outlet}"),
            "octet_str",
            &format!("\"Outlet {outlet}\""),
        )
    })
}

fn record(snmpd: &Snmpd, recording: &Path) -> Command {
    let mut record = fencelab();
    record.args(["record", "--link", "snmp", "--device", &snmpd.address.to_string(), "-o"]).arg(recording);
    record.args(["--vendor", "APC", "--model", "MasterSwitch", "--licence", "CC0-1.0"]);
    record.env("FENCELAB_SNMP_COMMUNITY", COMMUNITY);
    record
}

fn agent(host: &str, port: &str, community: &str, plug: &str, action: &str) -> Vec<String> {
    let words = ["fence_apc_snmp", "--power-wait=0", &format!("--ip={host}"), &format!("--ipport={port}")];
    let more = [format!("--community={community}"), format!("--plug={plug}"), format!("--action={action}")];
    words.into_iter().chain(LONG_TIMEOUTS).map(str::to_owned).chain(more).collect()
}

#[test]
fn what_was_recorded_and_walked_is_learnt_and_switches() {
    let folder = tempfile::tempdir().unwrap();
    let snmpd = Snmpd::start(&masterswitch());
    let mut recordings = Vec::new();
    for (number, (plug, action)) in
        [("2", "status"), ("2", "off"), ("2", "status"), ("2", "on"), ("3", "status")].into_iter().enumerate()
    {
        let recording = folder.path().join(format!("{number}-{action}.jsonl"));
        let ran = run(record(&snmpd, &recording)
            .arg("--")
            .args(agent("{host}", "{port}", COMMUNITY, plug, action)));
        assert_eq!(ran.status.code(), Some(0), "{}", all_output(&ran));
        recordings.push(recording);
    }
    let walk = folder.path().join("walk.jsonl");
    let walked = run(record(&snmpd, &walk).args(["--walk", "1.3.6.1.2.1.1", "--walk", "1.3.6.1.4.1.318"]));
    assert!(walked.status.success(), "{}", all_output(&walked));
    assert!(all_output(&walked).contains(" objects"), "{}", all_output(&walked));
    recordings.push(walk);
    for recording in &recordings {
        let text = std::fs::read_to_string(recording).unwrap();
        assert!(!text.contains(COMMUNITY), "{}: the community is in it", recording.display());
        succeed(fencelab().args(["lint", "--strict"]).arg(recording).env("FENCELAB_BMC_PASSWORD", COMMUNITY));
    }
    drop(snmpd);

    // Each recording stands in for the device that is gone.
    let replayed = run(fencelab()
        .arg("replay")
        .arg(&recordings[1])
        .arg("--")
        .args(agent("{host}", "{port}", "fencelab", "2", "off")));
    assert_eq!(replayed.status.code(), Some(0), "{}", all_output(&replayed));
    let other = run(fencelab()
        .arg("replay")
        .arg(&recordings[1])
        .arg("--")
        .args(agent("{host}", "{port}", "fencelab", "3", "off")));
    assert_eq!(other.status.code(), Some(1), "{}", all_output(&other));
    assert!(
        all_output(&other).contains("differs: 1-off.jsonl (fence_apc_snmp, off of plug 2)\n  line ")
            && all_output(&other).contains("got a read of")
            && !all_output(&other).contains("sandbox"),
        "{}",
        all_output(&other)
    );

    let device = folder.path().join("learnt");
    let learnt = succeed(fencelab().arg("learn").args(&recordings).arg("-o").arg(&device));
    assert!(learnt.contains("proof: "), "{learnt}");
    succeed(fencelab().arg("lint").arg(&device));
    switches(&device, "4");
}

/// Checks that ClusterLabs' agent can read and switch the device of a folder.
fn switches(folder: &Path, plug: &str) {
    let mut serving = ServingProgram::start(fencelab().arg("emulate").arg(folder));
    let port = serving.ready()["port"].to_string();
    let exits = |action: &str, code: i32| {
        let words = agent("127.0.0.1", &port, "fencelab", plug, action);
        let ran = run(Command::new(format!("/usr/sbin/{}", words[0])).args(&words[1..]));
        assert_eq!(ran.status.code(), Some(code), "{action}: {}", all_output(&ran));
        all_output(&ran)
    };
    exits("status", 0);
    exits("off", 0);
    exits("status", 2);
    exits("on", 0);
    exits("status", 0);
    assert!(exits("list", 0).lines().count() >= 4);
}

#[test]
fn a_walk_of_an_outlet_strip_switches_at_once() {
    let folder = tempfile::tempdir().unwrap();
    let device = folder.path().join("pdu");
    let capture = captures::own("snmprec/snmpd-outlet-strip.snmprec");
    let mut import = fencelab();
    import.args(["import", "--from", "snmprec", "--vendor", "APC", "--model", "7902B", "--folder"]);
    let imported = run(import.arg(&device).arg(&capture));
    assert_eq!(imported.status.code(), Some(0), "{}", all_output(&imported));
    switches(&device, "1");
    // A described object replaces that of the family.
    let description = device.join("device.toml");
    let text = std::fs::read_to_string(&description).unwrap();
    let rules = r#"
[[face.snmp.object]]
name   = "sPDUOutletCtl"
oid    = "1.3.6.1.4.1.318.1.1.4.4.2.1.3.{plug}"
type   = "integer"
shows  = { on = 1, off = 2 }
orders = { on = 1, off = 2 }
source = "PowerNet-MIB"
"#;
    std::fs::write(&description, text + rules).unwrap();
    switches(&device, "16");
}

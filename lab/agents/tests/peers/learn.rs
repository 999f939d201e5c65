//! Tests of `learn` with a BMC and clients that are not ours.

use std::path::Path;
use std::process::Command;

use fencelab_peers::{IpmiSim, IpmiSimSetup, PowerSource};

use crate::process::{ServingProgram, all_output, fencelab, run, succeed};
use crate::support::programs::{LONG_TIMEOUTS, script};

fn ipmitool(host: &str, port: &str, user: &str, words: &[&str]) -> Vec<String> {
    let login =
        ["ipmitool", "-I", "lanplus", "-C", "3", "-N", "120", "-H", host, "-p", port, "-U", user, "-E"];
    login.iter().chain(words).map(|word| (*word).to_owned()).collect()
}

fn record(sim: &IpmiSim, recording: &Path, words: &[&str]) {
    let mut record = fencelab();
    record.args(["record", "--link", "ipmi", "--device", &sim.address.to_string(), "-o"]).arg(recording);
    record.env("FENCELAB_BMC_USER", IpmiSim::LOGIN.0).env("FENCELAB_BMC_PASSWORD", IpmiSim::LOGIN.1);
    record.env("IPMI_PASSWORD", IpmiSim::LOGIN.1);
    succeed(record.arg("--").args(ipmitool("{host}", "{port}", IpmiSim::LOGIN.0, words)));
}

#[test]
fn a_recorded_bmc_becomes_a_device_that_ipmitool_and_the_agent_switch() {
    let folder = tempfile::tempdir().unwrap();
    let sim = IpmiSim::start(IpmiSimSetup { power: PowerSource::Script, ..IpmiSimSetup::default() });
    let mut recordings = Vec::new();
    // The names sort in another order than the times of the recordings.
    for (name, words) in [
        ("9-info", &["mc", "info"][..]),
        ("8-off", &["power", "off"]),
        ("7-status", &["power", "status"]),
        ("6-on", &["power", "on"]),
        ("5-status", &["power", "status"]),
    ] {
        let recording = folder.path().join(format!("{name}.jsonl"));
        record(&sim, &recording, words);
        recordings.push(recording);
    }
    drop(sim);
    recordings.sort();

    let device = folder.path().join("bmc");
    let learnt = succeed(fencelab().arg("learn").args(&recordings).arg("-o").arg(&device));
    assert!(learnt.contains("is ready") && !learnt.contains("differs"), "{learnt}");
    let again = run(fencelab().arg("learn").args(&recordings).arg("-o").arg(&device));
    assert_eq!(again.status.code(), Some(4), "{}", all_output(&again));
    assert!(all_output(&again).contains("--force"), "{}", all_output(&again));
    succeed(fencelab().arg("learn").args(&recordings).arg("--force").arg("-o").arg(&device));
    succeed(fencelab().arg("lint").arg(&device));

    let mut serving = ServingProgram::start(fencelab().arg("emulate").arg(&device));
    let port = serving.ready()["port"].to_string();
    let ask = |words: &[&str]| {
        let words = ipmitool("127.0.0.1", &port, "lab", words);
        succeed(Command::new(&words[0]).args(&words[1..]).env("IPMI_PASSWORD", "fencelab"))
    };
    assert!(ask(&["mc", "info"]).contains("Firmware Revision         : 9.08"));
    assert_eq!(ask(&["power", "status"]), "Chassis Power is on\n");
    let password = script(folder.path(), "fencelab");
    let off = run(Command::new("/usr/sbin/fence_ipmilan")
        .args(["--ip=127.0.0.1", &format!("--ipport={port}"), "--lanplus", "--username=lab", "--action=off"])
        .args(LONG_TIMEOUTS)
        .arg(format!("--password-script={}", password.display())));
    assert_eq!(off.status.code(), Some(0), "{}", all_output(&off));
    assert_eq!(ask(&["power", "status"]), "Chassis Power is off\n");
}

//! fence_redfish, ClusterLabs' and ours, against emulated services, judged by the plug and by the program.

use std::path::{Path, PathBuf};
use std::process::Command;

use fencelab_peers::{EmulatorProcess, run};
use serde_json::json;

use crate::support::pdu::{EmulatedPdu, PASSWORD};
use crate::support::programs::{LONG_TIMEOUTS, our_agent};
use crate::support::redfish::{agent, every_action};

const THEIRS: &str = "/usr/sbin/fence_redfish";

#[test]
fn theirs_does_every_action() {
    every_action(Path::new(THEIRS));
}

/// A password that cannot appear by chance, so that any leak of it is found.
const SECRET: &str = "s3cr3t+Zebra";

#[test]
fn what_is_recorded_replays_with_another_login() {
    let folder = tempfile::tempdir().unwrap();
    let fencelab = Path::new(env!("CARGO_BIN_EXE_fencelab"));
    let args = ["emulate", "openbmc/redfish", "--control", "127.0.0.1:0"];
    let emulator = EmulatorProcess::start_with(fencelab, args, 1, &[("FENCELAB_PASSWORD", SECRET)]);
    let agent = |program: &Path, password: &str, action: &str| {
        let options = "--ip={host} --ipport={port} --ssl-insecure --username=lab --power-wait=0";
        let mut args = vec!["--".to_owned(), program.display().to_string()];
        args.extend(options.split(' ').chain(LONG_TIMEOUTS).map(str::to_owned));
        args.extend([format!("--action={action}"), format!("--password-script=printf %s {password}")]);
        args
    };
    for program in [PathBuf::from(THEIRS), our_agent(folder.path(), "fence_redfish")] {
        for action in ["off", "status", "on"] {
            let recording = folder.path().join("tape.jsonl");
            let device = emulator.address().to_string();
            // The recorder is not given the password, and must still mask it.
            let mut record = Command::new(fencelab);
            record
                .args(["record", "--link", "redfish", "--device", &device, "--force", "-o"])
                .arg(&recording);
            let ran = run(record.args(agent(&program, SECRET, action)));
            assert_eq!(ran.code, Some(0), "{ran:?}");
            let text = std::fs::read_to_string(&recording).unwrap();
            let login = data_encoding::BASE64.encode(format!("lab:{SECRET}").as_bytes());
            assert!(text.contains("Basic ********") && !text.contains(SECRET) && !text.contains(&login));
            let replay = |password: &str| {
                let mut replay = Command::new(fencelab);
                run(replay.arg("replay").arg(&recording).args(agent(&program, password, action)))
            };
            let same = replay("fencelab");
            assert_eq!(same.code, Some(0), "{action} of {}: {same:?}", program.display());
            let refused = replay("wrong");
            assert!(
                refused.code == Some(1) && refused.stderr.contains("a wrong user or password"),
                "{refused:?}"
            );
        }
    }
}

/// If there are several systems, the agent takes the last one, which may not be a machine at all.
#[test]
fn a_test_tells_that_it_asks_the_wrong_system() {
    let folder = tempfile::tempdir().unwrap();
    // The agent's expected findings would not fail the run.
    std::fs::write(folder.path().join("nothing.toml"), "").unwrap();
    let test = |more: &[&str]| {
        let case = "test openbmc/redfish-hypervisor --agent /usr/sbin/fence_redfish --suite properties --expected nothing.toml \
                    --property no-false-off --action off --power on --fault";
        let mut command = Command::new(env!("CARGO_BIN_EXE_fencelab"));
        run(command.args(case.split_whitespace()).arg("").args(more).current_dir(&folder))
    };
    let ran = test(&[]);
    assert!(
        ran.code == Some(1) && ran.stdout.contains("true state   plug \"system\" was on all the time"),
        "{ran:?}"
    );
    let ran = test(&["--option", "systems_uri=/redfish/v1/Systems/system"]);
    assert_eq!(ran.code, Some(0), "{ran:?}");
}

#[test]
fn a_mockup_becomes_a_device() {
    let folder = tempfile::tempdir().unwrap();
    let root = "/redfish/v1";
    let events = format!("{root}/EventService/Subscriptions");
    let reset = json!({"#ComputerSystem.Reset": {
        "target": format!("{root}/Systems/blade/Actions/ComputerSystem.Reset"),
        "ResetType@Redfish.AllowableValues": ["On", "ForceOff"],
    }});
    let list = |uri: &str| json!({"@odata.id": uri, "Members": [], "Members@odata.count": 0});
    let mut systems = list(&format!("{root}/Systems"));
    systems["Members"] = json!([{"@odata.id": format!("{root}/Systems/blade")}]);
    let service = json!({"@odata.id": root, "@odata.type": "#ServiceRoot.v1_5_0.ServiceRoot",
        "Systems": {"@odata.id": format!("{root}/Systems")}});
    let blade = json!({"@odata.id": format!("{root}/Systems/blade"), "PowerState": "On", "Actions": reset});
    let files = [
        ("", service),
        ("Systems", systems),
        ("Systems/blade", blade),
        ("EventService/Subscriptions", list(&events)),
    ];
    for (name, resource) in files {
        let place = folder.path().join("mockup").join(name);
        std::fs::create_dir_all(&place).unwrap();
        std::fs::write(place.join("index.json"), resource.to_string()).unwrap();
    }
    let device = folder.path().join("made/blade");
    let mut import = Command::new(env!("CARGO_BIN_EXE_fencelab"));
    let ran = run(import.arg("import").arg(folder.path().join("mockup")).arg("--folder").arg(&device));
    assert_eq!(ran.code, Some(0), "{ran:?}");

    let service = EmulatedPdu::start(device.to_str().unwrap());
    for (action, expected) in [("status", 0), ("off", 0), ("status", 2), ("on", 0)] {
        let ran = agent(Path::new(THEIRS), &service, action);
        assert_eq!(ran.code, Some(expected), "{action}: {ran:?}");
    }
    let subscribe = |protocol: &str| {
        let wanted = json!({"Destination": "https://127.0.0.1/", "Protocol": protocol}).to_string();
        let url = format!("https://{}:{}{events}", service.host(), service.port());
        let login = format!("lab:{PASSWORD}");
        let mut curl = Command::new("curl");
        curl.args(["-sk", "-o", "/dev/null", "-w", "%{http_code}", "-u", &login, "-d", &wanted, &url]);
        run(&mut curl).stdout
    };
    assert_eq!([subscribe("Redfish"), subscribe("SNMPv2c")], ["201", "400"]);
}

#[test]
fn what_is_recorded_becomes_a_device() {
    let folder = tempfile::tempdir().unwrap();
    let fencelab = Path::new(env!("CARGO_BIN_EXE_fencelab"));
    let service = EmulatedPdu::start("hpe/ilo5-redfish");
    // The agent reads the state twice before its order. Its next look sees the plug still on, however late it comes.
    service.set_fault("stale(1h)@status,nth=3");
    let device = format!("{}:{}", service.host(), service.port());
    let mut learn = Command::new(fencelab);
    learn.arg("learn");
    for action in ["off", "on"] {
        let recording = folder.path().join(format!("{action}.jsonl"));
        let mut record = Command::new(fencelab);
        record.args(["record", "--link", "redfish", "--device", &device, "-o"]).arg(&recording).arg("--");
        record
            .args([THEIRS, "--ip={host}", "--ipport={port}", "--ssl-insecure", "--username=lab"])
            .args(LONG_TIMEOUTS);
        record.args([format!("--action={action}"), format!("--password-script=printf %s {PASSWORD}")]);
        record.arg("--systems-uri=/redfish/v1/Systems/1/");
        assert_eq!(run(&mut record).code, Some(0));
        learn.arg(recording);
    }
    let learned = run(learn.arg("-o").arg(folder.path().join("my/ilo")));
    assert_eq!(learned.code, Some(0), "{learned:?}");
    assert!(learned.stdout.contains("switching off takes between"), "{learned:?}");
    let learnt = EmulatedPdu::start(folder.path().join("my/ilo").to_str().unwrap());
    for (action, expected) in [("off", 0), ("status", 2), ("on", 0), ("status", 0)] {
        let ran = agent(Path::new(THEIRS), &learnt, action);
        assert_eq!(ran.code, Some(expected), "{action}: {ran:?}");
    }
    assert_eq!(learnt.changes("1"), "01");
    // Ours starts at the root, which no recording shows.
    let ran = agent(&our_agent(folder.path(), "fence_redfish"), &learnt, "off");
    assert_eq!((ran.code, learnt.changes("1").as_str()), (Some(0), "010"), "{ran:?}");
}

//! Our fence_redfish against emulated services.

use std::path::Path;
use std::process::Command;

use fencelab_peers::{EmulatorProcess, run};
use insta::assert_snapshot;

use crate::fixture::{Exit, Fixture, Run};
use crate::process::{fencelab, succeed};
use crate::support::pdu::{EmulatedPdu, PASSWORD};
use crate::support::programs::{LONG_TIMEOUTS, our_agent};
use crate::support::redfish::{agent, every_action};

#[test]
fn ours_does_every_action() {
    every_action(&our_agent(tempfile::tempdir().unwrap().path(), "fence_redfish"));
}

#[test]
fn ours_checks_who_the_device_is() {
    let folder = tempfile::tempdir().unwrap();
    let program = our_agent(folder.path(), "fence_redfish");
    let ca = folder.path().join("ca.pem");
    let fencelab = Path::new(env!("CARGO_BIN_EXE_fencelab"));
    let args = ["emulate", "generic/redfish", "--ca", ca.to_str().unwrap()];
    let emulator = EmulatorProcess::start_with(fencelab, args, 1, &[("FENCELAB_PASSWORD", PASSWORD)]);
    let port = emulator.address().port();
    let status = |host: &str, trusted: &Path| {
        let mut command = Command::new(&program);
        command.env("SSL_CERT_FILE", trusted).args(["--action=status", "--username=lab"]).args(LONG_TIMEOUTS);
        command.args([format!("--ip={host}"), format!("--ipport={port}")]);
        run(command.arg(format!("--password-script=printf %s {PASSWORD}")))
    };
    assert_eq!(status("127.0.0.1", &ca).code, Some(0));
    let stranger = status("127.0.0.1", Path::new("/dev/null"));
    assert_eq!(stranger.code, Some(1));
    assert!(stranger.stderr.contains("its certificate is not trusted"), "{stranger:?}");
}

/// Returns `fencelab record` for a service, in a folder.
fn record(service: &EmulatedPdu, folder: &Path) -> Command {
    let mut command = fencelab();
    command.args([
        "record",
        "--link",
        "redfish",
        "--device",
        &format!("{}:{}", service.host(), service.port()),
    ]);
    command
        .env("FENCELAB_CONSOLE_USER", "lab")
        .env("FENCELAB_CONSOLE_PASSWORD", PASSWORD)
        .current_dir(folder);
    command
}

#[test]
fn a_crawl_switches_nothing_and_becomes_a_device() {
    let folder = tempfile::tempdir().unwrap();
    let service = EmulatedPdu::start("hpe/ilo5-redfish");
    let certificate = tempfile::NamedTempFile::new().unwrap();
    let crawl = |more: &[&str], password: &str| {
        run(record(&service, folder.path())
            .args(["--crawl", "-o", "crawl", "--trust"])
            .arg(certificate.path())
            .args(more)
            .env("FENCELAB_CONSOLE_PASSWORD", password))
    };
    let address = format!("{}:{}", service.host(), service.port());
    let distrusted = run(record(&service, folder.path()).args(["--crawl", "-o", "crawl"]));
    assert!(distrusted.code == Some(5) && distrusted.stderr.contains("--trust"), "{distrusted:?}");
    let save = format!("openssl s_client -connect {address} </dev/null | openssl x509 -out \"$0\"");
    succeed(Command::new("sh").args(["-c", &save]).arg(certificate.path()));

    let refused = crawl(&[], "Walnut-77");
    assert!(
        refused.code == Some(5) && refused.stderr.contains("check the user and the password"),
        "{refused:?}"
    );
    assert_eq!(folder.path().read_dir().unwrap().count(), 0);
    for (more, code) in [(&[][..], 0), (&[], 4), (&["--force", "--session"], 0)] {
        let ran = crawl(more, PASSWORD);
        assert!(ran.code == Some(code) && !ran.stderr.contains("stays open"), "{ran:?}");
    }
    assert_eq!(service.changes("1"), "");
    succeed(fencelab().args(["import", "crawl", "--folder", "my/ilo"]).current_dir(&folder));
    let imported = EmulatedPdu::start(folder.path().join("my/ilo").to_str().unwrap());
    let ran = agent(&our_agent(folder.path(), "fence_redfish"), &imported, "off");
    assert_eq!((ran.code, imported.changes("1").as_str()), (Some(0), "0"), "{ran:?}");
}

/// Records the status of system 1, and replays it to an agent with this password and system.
fn replay_status(password: &str, system: u8) -> Run {
    let fixture = Fixture::new();
    our_agent(&fixture.path(""), "fence_redfish");
    let status = format!(
        "./fence_redfish --ip={{host}} --ipport={{port}} --ssl-insecure --username=lab --action=status {} \
         --password-script=./password --systems-uri=/redfish/v1/Systems",
        LONG_TIMEOUTS.join(" ")
    );

    let service = EmulatedPdu::start("generic/redfish");
    fixture.write_program("password", &format!("#!/bin/sh\necho {PASSWORD}\n"));
    succeed(record(&service, &fixture.path("")).args(format!("-o a.jsonl -- {status}/1").split(' ')));

    fixture.write_program("password", &format!("#!/bin/sh\necho {password}\n"));
    fixture.run(&format!("replay a.jsonl -- {status}/{system}"))
}

#[test]
fn a_replay_does_not_blame_the_password_for_another_request() {
    assert_snapshot!(replay_status("fencelab", 2).assert_exit(Exit::Findings));
}

#[test]
fn a_replay_blames_a_wrong_password() {
    assert_snapshot!(replay_status("Walnut-77", 1).assert_exit(Exit::Findings));
}

#[test]
fn import_names_the_system_that_the_agent_must_be_told() {
    let fixture = Fixture::new();
    fixture.write(
        "crawl.json",
        r##"{
"/redfish/v1": {"@odata.id": "/redfish/v1", "Systems": {"@odata.id": "/redfish/v1/Systems"}},
"/redfish/v1/Systems": {"@odata.id": "/redfish/v1/Systems",
  "Members": [{"@odata.id": "/redfish/v1/Systems/host"}, {"@odata.id": "/redfish/v1/Systems/board"}]},
"/redfish/v1/Systems/host": {"@odata.id": "/redfish/v1/Systems/host", "PowerState": "On",
  "Actions": {"#ComputerSystem.Reset": {"target": "/redfish/v1/Systems/host/Actions/ComputerSystem.Reset"}}},
"/redfish/v1/Systems/board": {"@odata.id": "/redfish/v1/Systems/board", "PowerState": "On"}
}"##,
    );
    let words =
        "board, which cannot be switched; choose the system with --systems-uri=/redfish/v1/Systems/host";
    fixture.run("import crawl.json --folder bmc").assert_success().assert_prints(words);
}

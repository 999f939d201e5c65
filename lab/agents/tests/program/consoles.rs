//! Consoles from end to end: recorded with our agent over each carrier, replayed, and learnt.
//!
//! There are no snapshots here, because the times and line numbers of a live recording depend on the load.

use std::net::SocketAddr;
use std::path::Path;

use fencelab_recorder::ListenLocation;
use nix::sys::signal::Signal;

use crate::fixture::{Exit, Fixture, Run};
use crate::process::{ServingProgram, all_output, fencelab, run, workspace};
use crate::support::programs::{LONG_TIMEOUTS, our_agent};

/// A password that cannot appear by chance, so that any leak of it is found.
const PASSWORD: &str = "s3cr3t-Zebra";

const CARRIERS: [&str; 3] = ["telnet", "ssh", "serial"];

/// Returns the command line of our agent for a plug of a WTI, with placeholders for the address.
fn wti(over: &str, plug: u8, action: &str, timeouts: &[&str]) -> String {
    let place = match over {
        "serial" => "--ip={path},9600",
        "ssh" => "--ip={host} --ipport={port} --ssh",
        _ => "--ip={host} --ipport={port}",
    };
    let login = "--username=lab --password-script=./password";
    format!(
        "./fence_wti {place} {login} --power-wait=0 --plug={plug} --action={action} {}",
        timeouts.join(" ")
    )
}

/// Records each plug and action as `0.jsonl`, `1.jsonl` and so on. The agent must end with the given code.
fn with_recordings(over: &str, calls: &[(u8, &str, i32)]) -> Fixture {
    let fixture = Fixture::new();
    our_agent(&fixture.path(""), "fence_wti");
    fixture.write_program("password", &format!("#!/bin/sh\necho {PASSWORD}\n"));

    let mut emulator =
        ServingProgram::start(fixture.command("emulate wti/nps").env("FENCELAB_PASSWORD", PASSWORD));
    let faces = [(); 4].map(|()| emulator.ready());
    let face = faces.iter().find(|face| face["face"] == over).unwrap();
    let device = match face["path"].as_str() {
        Some(path) => format!("{path},9600"),
        None => format!("127.0.0.1:{}", face["port"]),
    };

    let record = format!("record --link {over} --device {device} --vendor WTI --model NPS --licence CC0-1.0");
    for (number, (plug, action, exit)) in calls.iter().enumerate() {
        let name = format!("{number}.jsonl");
        let agent = wti(over, *plug, action, &LONG_TIMEOUTS);
        fixture.run(&format!("{record} -o {name} -- {agent}")).assert_success();

        let text = fixture.read(&name);
        assert!(text.contains(&format!(r#""exit":{exit}"#)), "{text}");
        assert!(!text.contains(PASSWORD), "{text}");
        fixture.run(&format!("lint --strict {name}")).assert_success();
    }
    assert_eq!(emulator.end(Signal::SIGTERM), Some(0));

    // A replay and a learnt device take the default password.
    fixture.write_program("password", "#!/bin/sh\necho fencelab\n");
    fixture
}

fn replay_off(over: &str, action: &str, timeouts: &[&str]) -> Run {
    with_recordings(over, &[(2, "off", 0)])
        .run(&format!("replay 0.jsonl -- {}", wti(over, 2, action, timeouts)))
}

fn with_learnt_console(over: &str) -> Fixture {
    let calls =
        [(2, "status", 0), (2, "off", 0), (2, "status", 2), (2, "on", 0), (3, "status", 0), (1, "list", 0)];
    let fixture = with_recordings(over, &calls);

    fixture.run("learn 0.jsonl 1.jsonl 2.jsonl 3.jsonl 4.jsonl 5.jsonl -o learnt").assert_prints("proof: ");
    fixture.run("lint learnt").assert_success();
    fixture
}

fn assert_switches_unrecorded_plug(over: &str) {
    let fixture = with_learnt_console(over);
    let mut emulator = ServingProgram::start(&mut fixture.command("emulate ./learnt"));
    let port = emulator.ready()["port"].as_u64().unwrap() as u16;
    let place = ListenLocation::Address(SocketAddr::from(([127, 0, 0, 1], port)));

    for (action, exit) in [("status", 0), ("off", 0), ("status", 2)] {
        let line = place.substitute(&[wti(over, 4, action, &LONG_TIMEOUTS)]).concat();
        let agent = run(&mut fixture.shell(&line));
        assert_eq!(agent.status.code(), Some(exit), "{action}: {}", all_output(&agent));
    }
    assert_eq!(emulator.end(Signal::SIGTERM), Some(0));
}

#[test]
fn a_replay_accepts_the_recorded_action() {
    for over in CARRIERS {
        replay_off(over, "off", &LONG_TIMEOUTS).assert_success();
    }
}

#[test]
fn a_replay_rejects_another_action() {
    for over in CARRIERS {
        // The agent gets no answer and has to give up. If load makes it give up earlier, that differs too.
        replay_off(over, "on", &LONG_TIMEOUTS[..1])
            .assert_exit(Exit::Findings)
            .assert_prints("differs: 0.jsonl");
    }
}

#[test]
fn a_console_learnt_over_telnet_switches_an_unrecorded_plug() {
    assert_switches_unrecorded_plug("telnet");
}

#[test]
fn a_console_learnt_over_ssh_switches_an_unrecorded_plug() {
    assert_switches_unrecorded_plug("ssh");
}

/// A serial line has no greeting, so its login is not learnt, and no agent can use the result.
#[test]
fn a_serial_console_is_learnt() {
    with_learnt_console("serial");
}

#[test]
fn a_stored_folder_without_harmless_passes_lint_with_warnings() {
    let stored = workspace().join("lab/tests/stored/console-without-harmless");
    let lint = |folder: &Path, options: &[&str]| {
        let output = run(fencelab().arg("lint").args(options).arg(folder));
        (output.status.code(), all_output(&output))
    };
    let (code, text) = lint(&stored, &[]);
    assert_eq!((code, text.matches(": warning: the command `").count()), (Some(0), 2), "{text}");
    assert_eq!(lint(&stored, &["--strict"]), (Some(1), text));

    let description = std::fs::read_to_string(stored.join("device.toml")).unwrap();
    let rule = "\n[[face.console.rule]]\non = { command = 'logout' }\nmoves = 'off'\nsource = 'this test'\n";
    for (declaration, expected) in [("", 0), ("harmless = true\n", 1)] {
        let folder = tempfile::tempdir().unwrap();
        let changed = description.replace("\"logout\"\n", &format!("\"logout\"\n{declaration}"));
        std::fs::write(folder.path().join("device.toml"), changed + rule).unwrap();
        let (code, text) = lint(folder.path(), &[]);
        assert!(code == Some(expected) && text.contains("a rule gives it `moves`"), "{code:?}: {text}");
    }
}

//! Tests of importing console sessions. The logs of ClusterLabs' agents are compared with the recordings that
//! the emulated devices made themselves.

use std::path::{Path, PathBuf};
use std::process::Command;

use nix::sys::signal::Signal;
use serde_json::Value;

use crate::process::{ServingProgram, all_output, fencelab, run, succeed, workspace};
use crate::support::programs::LONG_TIMEOUTS;

/// The lab's password in these tests.
const PASSWORD: &str = "s3cr3t-Zebra";

/// An agent's log of one run against an emulated device, and that device's own recording.
struct LoggedRun {
    folder: tempfile::TempDir,
}

impl LoggedRun {
    /// Runs an agent with `--verbose --debug-file`, over telnet or over SSH.
    fn run(device: &str, agent: &str, over: &str, args: &[&str], password: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let own = folder.path().join("own.jsonl");
        let mut emulate = fencelab();
        emulate.args(["emulate", device, "--corpus"]).arg(workspace().join("transcripts/corpus"));
        let mut serving =
            ServingProgram::start(emulate.arg("--record").arg(&own).env("FENCELAB_PASSWORD", PASSWORD));
        let port = loop {
            let ready = serving.ready();
            if ready["face"] == over {
                break ready["port"].to_string();
            }
        };
        let mut command = Command::new(format!("/usr/sbin/{agent}"));
        command.args(["--ip=127.0.0.1", "--username=lab", "--power-wait=0"]).arg(format!("--ipport={port}"));
        command
            .arg(format!("--password-script=printf %s {password}"))
            .args(["--verbose", "--debug-file"])
            .arg(folder.path().join("log"))
            .args(LONG_TIMEOUTS)
            .args(args);
        if over == "ssh" {
            command.arg("--ssh");
            command.arg("--ssh-options=-o UserKnownHostsFile=/dev/null -o StrictHostKeyChecking=no");
        }
        let ran = run(&mut command);
        let expected = i32::from(password != PASSWORD);
        assert_eq!(ran.status.code(), Some(expected), "{agent}: {}", all_output(&ran));
        assert_eq!(serving.end(Signal::SIGTERM), Some(0));
        Self { folder }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Returns the events of the imported log, and asserts that neither it nor the output holds a password.
    fn imported(&self, passwords: &[&str]) -> Vec<Value> {
        let out = self.path("imported.jsonl");
        let printed =
            run(fencelab().arg("import").arg(self.path("log")).args(["--keep=outlet1", "-o"]).arg(&out));
        assert!(printed.status.success(), "{}", all_output(&printed));
        let text = std::fs::read_to_string(&out).unwrap();
        for password in passwords {
            assert!(!text.contains(password) && !all_output(&printed).contains(password), "{text}");
        }
        // There are warnings, because a log names neither its date nor its device.
        succeed(fencelab().arg("lint").arg(&out));
        events(&out)
    }
}

fn events(file: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(file).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Returns all text of one side, without blanks and control characters.
fn words(events: &[Value], side: &str) -> String {
    let from_side = events.iter().filter(|event| event["from"] == side);
    // A telnet client negotiates even with a device that knows no telnet. No agent's log has those bytes.
    let text: String = from_side.filter_map(|event| event["text"].as_str()).collect();
    text.split(|c: char| c.is_whitespace() || c.is_control()).collect()
}

/// Asserts that the log has exactly what the device received. The agent's last line, its logout, need not
/// have arrived before it hung up.
fn assert_sent(imported: &[Value], own: &[Value]) {
    let ours = words(imported, "agent");
    let theirs = words(own, "agent");
    let last = imported.iter().rfind(|event| event["from"] == "agent").unwrap();
    let leave = words(std::slice::from_ref(last), "agent");
    assert!(ours == theirs || ours == format!("{theirs}{leave}"), "{ours}, but the device heard {theirs}");
}

/// The log has all that the agent sent, but of the device's output only what the agent waited for.
#[test]
fn the_log_of_an_agent_over_telnet() {
    let log = LoggedRun::run(
        "apc/masterswitch-menu",
        "fence_apc",
        "telnet",
        &["--plug=3", "--action=off"],
        PASSWORD,
    );
    let imported = log.imported(&[PASSWORD]);
    let own = events(&log.path("own.jsonl"));
    assert_sent(&imported, &own);
    let ours = words(&imported, "device");
    let theirs = words(&own, "device");
    assert!(ours.contains("3-Outlet3OFF") || ours.contains("3-Outlet3ON"), "{ours}");
    assert!(ours.len() * 10 > theirs.len() * 8, "{} of {}", ours.len(), theirs.len());
    let header = &imported[0];
    assert_eq!(
        (header["link"]["protocol"].as_str(), header["redacted"][0].as_str()),
        (Some("telnet"), Some("password"))
    );
    let notes = imported.iter().filter(|event| event["mark"] == "note").count();
    assert!(notes >= 1, "what the agent read without logging it is told");
    let all: String = imported.iter().map(Value::to_string).collect();
    assert!(!all.contains("Escape character") && !all.contains("127.0.0.1"), "telnet's own words: {all}");
}

#[test]
fn the_log_of_an_agent_over_ssh() {
    let log = LoggedRun::run("apc/rpdu-cli", "fence_apc", "ssh", &["--plug=3", "--action=status"], PASSWORD);
    let imported = log.imported(&[PASSWORD]);
    let own = events(&log.path("own.jsonl"));
    assert_eq!(imported[0]["link"]["protocol"], "ssh");
    assert_sent(&imported, &own);
    let first = imported.iter().find(|event| event["from"] == "device").unwrap().to_string();
    assert!(first.contains("American Power Conversion") && !first.contains("assword"), "{first}");
}

#[test]
fn a_wrong_password_and_a_second_try_are_masked_as_well() {
    let wrong = "n0t-the-0ne";
    let log = LoggedRun::run(
        "apc/masterswitch-menu",
        "fence_apc",
        "telnet",
        &["--plug=3", "--action=status", "--login-timeout=10", "--shell-timeout=3"],
        wrong,
    );
    let imported = log.imported(&[wrong, PASSWORD]);
    assert!(words(&imported, "agent").matches("********").count() >= 2, "{imported:?}");
    let last = imported.last().unwrap();
    assert_eq!((last["mark"].as_str(), last["s"].as_u64()), (Some("note"), Some(1)), "{last}");
    assert!(last["text"].as_str().unwrap().starts_with("the agent: "), "{last}");
}

#[test]
fn other_agents_with_logins_of_their_own() {
    for (device, agent, args) in [
        ("wti/nps", "fence_wti", &["--plug=1", "--action=status"][..]),
        ("netio/netio4", "fence_netio", &["--plug=1", "--action=status"]),
        ("raritan/dominion-px-clp", "fence_raritan", &["--plug=1", "--action=status"]),
    ] {
        let log = LoggedRun::run(device, agent, "telnet", args, PASSWORD);
        let imported = log.imported(&[PASSWORD]);
        let own = events(&log.path("own.jsonl"));
        assert_sent(&imported, &own);
    }
}

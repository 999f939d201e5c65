//! Realistic console recordings: only the dialogue of the device and the agent is kept, and no password.

use std::path::{Path, PathBuf};

use fencelab_recorder::import::console::{
    ConsoleFormat, ConsoleImport, ConsoleOptions, RecordingPaths, RecordingSources, SourceFile, import_file,
};
use fencelab_recorder::import::recognise;

use crate::common::console::{assert_canonical, turns};

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorder/consoles").join(name)
}

/// Imports a file of the folder `consoles` in its detected format.
fn import(file: &str, timing: Option<&str>, input: Option<&str>, options: &ConsoleOptions) -> ConsoleImport {
    assert!(recognise(&std::fs::read(path(file)).unwrap()).is_ok(), "{file}");
    let files = RecordingPaths { file: path(file), timing: timing.map(path), input: input.map(path) };
    let imported = import_file(&files, options).unwrap();
    imported.transcripts.iter().for_each(assert_canonical);
    imported
}

/// Returns the protocol and the whole text of the only transcript.
fn protocol_and_text(imported: &ConsoleImport) -> (&str, String) {
    let [transcript] = imported.transcripts.as_slice() else {
        panic!("{} transcripts", imported.transcripts.len())
    };
    let recorded_turns =
        turns(transcript).into_iter().map(|(side, text)| format!("{}:{text}", &side.name()[..1]));
    (&transcript.header.link.protocol, recorded_turns.collect())
}

#[test]
fn of_a_shell_only_the_session_with_the_device_is_kept() {
    let file = "shell-with-telnet.typescript";
    let shown = import(file, None, None, &ConsoleOptions::default());
    let both = import(
        file,
        Some("shell-with-telnet.timing"),
        Some("shell-with-telnet.input"),
        &ConsoleOptions::default(),
    );
    assert!(!shown.warnings.concat().contains("wrapped"), "{:?}", shown.warnings);
    for (imported, begin) in [(shown, "d:\r\n\rUser Name : lab\r\n"), (both, "d:\r\n\rUser Name : a:ld:l")] {
        let (protocol, text) = protocol_and_text(&imported);
        assert_eq!(protocol, "telnet");
        assert!(text.starts_with(begin) && text.ends_with("Connection Closed - Bye\r\n"), "{text}");
        for other in ["ops@nut", "Escape character", "127.0.0.1", "foreign host", "fencelab"] {
            assert!(!text.contains(other), "{other}: {text}");
        }
    }
}

#[test]
fn a_typescript_in_german_is_read_as_one_in_english() {
    let imported = import(
        "script-de/adv.out",
        Some("script-de/adv.tm"),
        Some("script-de/adv.in"),
        &ConsoleOptions::default(),
    );
    let text = "d:User: a:lab\rd:lab\r\nPassword: a:********\rd:\r\nplug 3 is on\r\n> a:off 3\rd:off 3\r\nbye now\r\n";
    assert_eq!(protocol_and_text(&imported), ("telnet", text.into()));
}

#[test]
fn the_answers_to_prompts_in_many_languages_are_masked() {
    let imported = import("prompts.cast", None, None, &ConsoleOptions::default());
    let (_, text) = protocol_and_text(&imported);
    assert!(!text.contains("geheim"), "{text}");
    assert_eq!(text.matches("a:********\r").count(), 7, "{text}");
    assert!(text.contains("a:sudo -s\r"), "{text}");
}

#[test]
fn the_logs_of_putty_and_of_a_relay() {
    let putty = import("putty.log", None, None, &ConsoleOptions::default());
    let (protocol, text) = protocol_and_text(&putty);
    assert!(
        protocol == "telnet" && text.starts_with("d:\r\nUser Name : ops\r\n") && text.ends_with("Bye.\r\n"),
        "{text}"
    );
    let relay = import("mitm.log", None, None, &ConsoleOptions::default());
    let (protocol, text) = protocol_and_text(&relay);
    assert!(protocol == "raw" && text.contains("> a:1\r\nd:1\n") && text.ends_with("- Bye\r\n"), "{text}");
}

#[test]
fn an_agent_s_log_is_known_whatever_it_is_taken_for() {
    for format in
        [None, Some(ConsoleFormat::Pexpect), Some(ConsoleFormat::Script), Some(ConsoleFormat::AgentLog)]
    {
        let options = ConsoleOptions { format, ..ConsoleOptions::default() };
        let old = import("agent-4.0.log", None, None, &options);
        let (protocol, text) = protocol_and_text(&old);
        assert!(
            protocol == "telnet" && text.starts_with("d:\r\nUser Name :a:lab\r\n********\r\nd:\r\n"),
            "{text}"
        );
        let first = import("agent-first-ssh-contact.log", None, None, &options);
        let (protocol, text) = protocol_and_text(&first);
        assert!(protocol == "ssh" && text.starts_with("d:\r\nNetwork Power Switch"), "{text}");
        assert!(
            !text.contains("fencelab") && !text.contains("SHA256") && !text.contains("127.0.0.1"),
            "{text}"
        );
    }
}

/// An agent's log is also recognised inside the output of other programs.
#[test]
fn an_agent_s_log_is_known_wherever_it_stands() {
    let log = std::fs::read_to_string(path("agent-4.0.log")).unwrap();
    let direct = import("agent-4.0.log", None, None, &ConsoleOptions::default());
    let pacemaker: String = log
        .lines()
        .map(|line| format!("Dec 18 21:27:30 n1 pacemaker-fenced [9] (log_action) \twarning: fence_apc[56] stderr: [ {line} ]\n"))
        .collect();
    let terminal = log.replace('\n', "\r\n");
    let typescript = format!(
        "Script started on 2026-12-18 21:22:34+00:00\n$ fence_apc -v\r\n{terminal}\nScript done on x\n"
    );
    let shown = serde_json::to_string(&terminal).unwrap();
    let cast = format!("{{\"version\":2,\"width\":80,\"command\":\"fence_apc -v\"}}\n[0.5,\"o\",{shown}]\n");
    let named = log.replace("Running", "INFO:root:Running").replace("Sent:", "DEBUG:root:Sent:");
    let named = named.replace("Received:", "DEBUG:root:Received:");
    for text in [pacemaker, typescript, cast, named] {
        assert!(recognise(text.as_bytes()).is_ok());
        let file = SourceFile { name: "f", bytes: text.as_bytes() };
        let imported = fencelab_recorder::import::console::import(
            &RecordingSources { file, timing: None, input: None },
            &ConsoleOptions::default(),
        );
        let theirs = protocol_and_text(&direct);
        let ours = imported.unwrap();
        let (protocol, text) = protocol_and_text(&ours);
        let plain = |text: &str| text.replace(['\r', '\n'], "");
        assert_eq!((protocol, plain(&text)), (theirs.0, plain(&theirs.1)));
    }
}

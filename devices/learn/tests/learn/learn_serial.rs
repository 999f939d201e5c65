//! Tests of learning a console on a serial line, whose one session outlasts its clients.

use std::net::SocketAddr;
use std::time::Duration;

use fencelab_devices::{Credentials, Device};
use fencelab_learn::{LearnedDevice, NamedTranscript};
use fencelab_transcript::EventKind;
use fencelab_verify::verify_evidence;

use crate::learn_console::{learned, recording};
use crate::learn_console_plugs::{last_answer, trial};

const WAKE: &[&str] = &["\n", "RPC3>"];
const LOGIN: &[&str] = &["\n", "login: ", "admin\n", "Password: ", "********\n", "Welcome\nRPC3>"];
const OFF: &[&str] = &["list\n", "2: On\n3: On\nRPC3>", "off 3\n", "RPC3>", "list\n", "2: On\n3: Off\nRPC3>"];
const ON: &[&str] = &["list\n", "2: On\n3: Off\nRPC3>", "on 3\n", "RPC3>", "list\n", "2: On\n3: On\nRPC3>"];

/// Returns a recording in which the client speaks first.
fn visit(action: &str, exit: i32, parts: &[&[&str]]) -> NamedTranscript {
    let turns: Vec<String> = [""].into_iter().chain(parts.concat()).map(str::to_owned).collect();
    let mut named = recording(action, Some("3"), Some(exit), &turns);
    named.transcript.header.link.protocol = "serial".to_owned();
    if let EventKind::Open(details) = &mut named.transcript.events[1].kind {
        details.insert("line".to_owned(), "2400,7E1".into());
    }
    named
}

fn without_login() -> [NamedTranscript; 2] {
    [visit("off", 0, &[WAKE, OFF]), visit("on", 0, &[WAKE, ON])]
}

#[test]
fn a_recording_needs_no_logout() {
    assert_eq!(learned(&without_login()).proof.differences, []);
}

#[test]
fn the_draft_has_the_recorded_speed() {
    assert_eq!(learned(&without_login()).spec.faces[0].line(), "2400,7E1".parse().ok());
}

#[test]
fn the_number_in_a_prompt_is_not_the_plug() {
    assert_eq!(last_answer(&learned(&without_login()), &["", "off 2"]), "RPC3>");
}

#[test]
fn a_client_may_find_the_line_logged_in() {
    let draft = learned(&[visit("off", 0, &[LOGIN, OFF]), visit("on", 0, &[WAKE, ON])]);
    assert_eq!(draft.proof.differences, [], "{}", draft.toml);
    assert_eq!(last_answer(&draft, &["", "lab", "fencelab"]), "Welcome\nRPC3>");
}

#[test]
fn a_logout_leads_back_to_the_login() {
    for logout in [["leave\n", "Bye\nlogin: "], ["quit\n", ""]] {
        let draft =
            learned(&[visit("off", 0, &[LOGIN, OFF, &logout]), visit("on", 0, &[LOGIN, ON, &logout])]);
        let lines = ["lab", "fencelab", logout[0].trim(), "lab"];
        assert_eq!(last_answer(&draft, &lines), "Password: ");
    }
}

#[test]
fn a_wrong_login_teaches_only_the_refusal() {
    let wrong = trial("wrong-login", visit("status", 1, &[&LOGIN[..5], &["Sorry\nlogin: "]]));
    let draft = learned(&[wrong, visit("off", 0, &[LOGIN, OFF]), visit("on", 0, &[WAKE, ON])]);
    assert_eq!(last_answer(&draft, &["lab", "guess"]), "Sorry\nlogin: ");
}

#[test]
fn a_draft_fits_the_recording_of_a_wrong_login() {
    let attempt = [&LOGIN[..5], &["Sorry\nlogin: "]].concat();
    let wrong = trial("wrong-login", visit("status", 1, &[&attempt, &attempt]));
    let draft = learned(&[visit("off", 0, &[LOGIN, OFF]), visit("on", 0, &[WAKE, ON])]);
    assert_eq!(verify_evidence(&draft.spec, wrong).unwrap().differences, []);
}

#[test]
fn prompts_that_take_turns_have_the_same_commands() {
    let wake = ["\n", "RPC3>", "\n", "RPC3A>"];
    let draft = learned(
        &[("off", OFF), ("on", ON)]
            .map(|(action, turns)| visit(action, 0, &[&wake, &turns[..3], &["RPC3A>"], &turns[4..]])),
    );
    for lines in [&["", "off 2", "list"][..], &["", "", "off 2", "list"]] {
        assert_eq!(last_answer(&draft, lines), "2: Off\n3: On\nRPC3>");
    }
}

/// The device takes Enter for an empty name. The recorder masks the next Enter, because it answers a prompt for a secret.
const EMPTY_ATTEMPT: &[&str] = &["\n", "\nPassword: ", "********\n", "Sorry\nlogin: "];
const LOGOUT: &[&str] = &["quit\n", "\nlogin: "];

/// Learns from an off and an on that both begin and end in the same way. The draft must be ready, and must take the
/// lab's login at its first prompt.
fn learned_between(before: &[&[&str]], after: &[&[&str]]) -> LearnedDevice {
    let recordings = [("off", OFF), ("on", ON)]
        .map(|(action, turns)| visit(action, 0, &[before, &[turns], after].concat()));

    let draft = learned(&recordings);

    assert_eq!(draft.proof.differences, [], "{}", draft.toml);
    assert_eq!(last_answer(&draft, &["lab", "fencelab"]), "Welcome\nRPC3>");
    draft
}

#[test]
fn enter_may_be_taken_for_an_empty_name() {
    let draft = learned_between(&[EMPTY_ATTEMPT, &LOGIN[2..]], &[LOGOUT]);

    assert_eq!(last_answer(&draft, &[""]), "Password: ");
    assert_eq!(last_answer(&draft, &["", ""]), "Sorry\nlogin: ");
}

#[test]
fn several_keys_may_wake_the_line() {
    let draft = learned_between(&[&["\u{3}", "\nlogin: ", "\n", "\nlogin: "], LOGIN], &[LOGOUT]);

    assert_eq!(last_answer(&draft, &[""]), "login: ");
}

#[test]
fn a_client_may_log_in_for_each_command() {
    let again = [EMPTY_ATTEMPT, &LOGIN[2..], &["list\n", "2: On\n3: Off\nRPC3>"], LOGOUT].concat();
    let off = visit("off", 0, &[EMPTY_ATTEMPT, &LOGIN[2..], OFF, LOGOUT, &again]);

    let draft = learned(&[off, visit("on", 0, &[EMPTY_ATTEMPT, &LOGIN[2..], ON, LOGOUT])]);

    assert_eq!(draft.proof.differences, [], "{}", draft.toml);
    assert_eq!(last_answer(&draft, &["lab", "fencelab", "quit", "lab", "fencelab"]), "Welcome\nRPC3>");
}

#[test]
fn a_client_may_log_out_before_it_logs_in() {
    learned_between(&[WAKE, LOGOUT, &LOGIN[2..]], &[]);
    learned_between(&[LOGOUT, &LOGIN[2..]], &[]);
}

#[test]
fn a_client_may_press_enter_after_its_logout() {
    learned_between(&[LOGIN], &[LOGOUT, &LOGIN[..2]]);
}

#[test]
fn a_command_with_a_password_is_no_further_attempt_to_log_in() {
    let enable = ["enable\n", "Password: ", "********\n", "RPC3>"];

    let draft = learned_between(&[LOGIN, &enable], &[LOGOUT]);

    assert_eq!(last_answer(&draft, &["lab", "fencelab", "enable"]), "Password: ");
}

#[test]
fn a_client_may_find_the_line_in_another_menu() {
    let off = visit("off", 0, &[WAKE, OFF, &["setup\n", "Setup>"]]);
    let on = visit("on", 0, &[&["\n", "Setup>", "back\n", "RPC3>"], ON]);

    let draft = learned(&[off, on]);

    assert_eq!(draft.proof.differences, [], "{}", draft.toml);
}

#[test]
fn a_line_behind_a_port_server_may_be_woken() {
    let mut recordings = [visit("off", 0, &[LOGIN, OFF]), visit("on", 0, &[LOGIN, ON])];
    for named in &mut recordings {
        named.transcript.header.link.protocol = "raw".to_owned();
    }

    let draft = learned(&recordings);

    assert_eq!(draft.proof.differences, [], "{}", draft.toml);
    assert_eq!(last_answer(&draft, &["", "lab", "fencelab"]), "Welcome\nRPC3>");

    let mut device = Device::new(draft.spec, &Credentials::default(), 1);
    device.connect(Duration::ZERO, 0, SocketAddr::from(([192, 0, 2, 1], 1)), None);
    assert_eq!(device.take_output_for(Duration::from_secs(1), 0).len(), 0, "it is silent until it is woken");
}

#[test]
fn a_draft_that_a_test_would_refuse_does_not_serve() {
    let recordings = without_login();
    let mut draft = learned(&recordings);
    draft.toml = draft.toml.replace("prompt = \"RPC3>\"", "prompt = \"Other#\"");

    draft.check_evidence(&recordings).unwrap();

    assert!(!draft.proof.serves());
    assert_eq!(draft.proof.differences[0].request, "the prompt");
}

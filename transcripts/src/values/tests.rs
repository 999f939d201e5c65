use std::time::Duration;

use super::*;
use crate::{EventKind, MessageBody, Side, Transcript, TranscriptEvent};

const TOKEN: &str = "a1b2c3d4e5f6a7b8c9d0e1f2a3b4";

/// The client speaks first, and then the two sides take turns.
fn dialogue(texts: &[&str]) -> Vec<TranscriptEvent> {
    let sides = [Side::Agent, Side::Device].into_iter().cycle();
    sides.zip(texts).map(|(side, text)| TranscriptEvent::say_text(Duration::ZERO, 1, side, *text)).collect()
}

fn unanswered(texts: &[&str]) -> Vec<TranscriptEvent> {
    let mut events = dialogue(texts);
    let mut masker = ValueMasker::default();
    for (number, found) in (1..).zip(ValueSorter::default().sort(&events)) {
        match found.kind {
            ValueKind::Unknown => masker.add_question(&found, number),
            ValueKind::Named | ValueKind::Issued => masker.add_secret(&found),
        }
    }
    masker.mask(&mut events);
    events
}

fn texts(events: &[TranscriptEvent]) -> Vec<&str> {
    let texts = events.iter().map(|event| match &event.kind {
        EventKind::Say { body: MessageBody::Text(text), .. } => text.as_str(),
        _ => "",
    });
    texts.collect()
}

#[test]
fn what_a_client_brings_is_masked_with_its_echo() {
    let line = "unlock tulip731 Web01Prod\r\n";

    assert_eq!(texts(&unanswered(&[line, line, line])), ["unlock **?1** **?2**\r\n"; 3]);
}

#[test]
fn a_name_that_the_device_says_first_stays() {
    let said = ["list\r\n", "Web01Prod\r\n", "off Web01Prod\r\n"];

    assert_eq!(texts(&unanswered(&said)), said);
}

#[test]
fn an_echo_before_the_end_of_the_line_does_not_make_a_value_harmless() {
    assert_eq!(texts(&unanswered(&["off walnut", "off walnut", "\r"])), ["off **?1**", "off **?1**", "\r"]);
}

#[test]
fn a_value_that_is_typed_key_by_key_becomes_one_mask() {
    let keys = Vec::from_iter("finch\r".split_inclusive(|_| true).flat_map(|key| [key, key]));

    assert_eq!(texts(&unanswered(&keys)), ["**?1**", "**?1**", "\r", "\r"]);
}

#[test]
fn requests_without_lines_are_not_joined() {
    let said = ["status", "ON", "off", "OK"];

    assert_eq!(texts(&unanswered(&said)), said);
}

#[test]
fn the_user_at_its_prompt_stays() {
    let said = ["\r", "login: ", "alice\r"];

    assert_eq!(texts(&unanswered(&said)), said);
}

#[test]
fn what_the_device_issues_keeps_its_length() {
    let events = unanswered(&["open\r\n", TOKEN, TOKEN]);

    let [_, issued, returned] = texts(&events)[..] else { panic!() };
    assert!(issued != TOKEN && issued.len() == TOKEN.len() && issued == returned);
}

#[test]
fn a_later_answer_restores_the_request_or_makes_a_secret() {
    let request =
        |content: &str| format!("POST / HTTP/1.1\r\nContent-Length: {}\r\n\r\n{content}", content.len());
    let mut events = unanswered(&[&request("tulip731 Web01Prod")]);
    assert_eq!(texts(&events), [request("**?1** **?2**")]);

    answer(&mut events, 1, ValueAnswer::Secret);
    assert_eq!(
        open_questions(&events),
        [OpenQuestion { number: 2, line: 2, context: "******** **?2**".into() }]
    );
    answer(&mut events, 2, ValueAnswer::Harmless("Web01Prod"));

    assert_eq!(texts(&events), [request("******** Web01Prod")]);
    assert_eq!(open_questions(&events), []);
}

#[test]
fn a_transcript_that_lacks_requests_or_answers_cannot_be_compared() {
    let header = r#"{"transcript":"1.0","device":{"vendor":"V","model":"M"},"link":{"protocol":"ipmi","transport":"udp"}"#;
    let parse = |rest: &str| Transcript::parse("t", &format!("{header}{rest}}}\n")).unwrap();
    let with_question = Transcript { events: unanswered(&["unlock tulip731\r\n"]), ..parse("") };

    assert_eq!(check_answered(&parse("")), Ok(()));
    assert!(check_answered(&parse(r#","incomplete":true"#)).unwrap_err().contains("--credentials FILE"));
    assert!(check_answered(&with_question).unwrap_err().contains("--secret 1"));
}

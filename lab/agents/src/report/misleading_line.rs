//! Finds the line of a dialogue that the agent went by, where no answer is untrue or marked as faulty.
//!
//! That is the last exchange that was about power, or that failed. Logging out and walking back through menus come later, but decide
//! nothing. A transcript does not say what a request means, so this is judged by the answers that reported a state, and by words.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::wording::{self, WordKind};
use fencelab_recorder::dialogues::is_http;
use fencelab_transcript::{EventKind, MessageBody, Side, TranscriptEvent};
use serde_json::Value;

use crate::dialogue::DialogueLine;
use crate::protocol::message;

/// An answer of a console with one of these in it refuses the request.
const REFUSALS: [&str; 9] = [
    "denied",
    "error",
    "invalid",
    "failed",
    "incorrect",
    "not found",
    "not authorized",
    "not permitted",
    "unknown command",
];
/// The fields in which decoded answers have a code that is 0 for success.
const RESULT_FIELDS: [&str; 3] = ["cc", "status", "exit"];
/// The fields of decoded requests that differ each time that the same is asked.
const COUNTER_FIELDS: [&str; 2] = ["id", "seq"];

/// What the agent got in the exchange that it went by.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum LastWord {
    /// The state of a requested plug.
    State,
    /// An error.
    Refusal,
    /// Bytes that are no text, from a device that otherwise sends text.
    Garbage,
    /// Nothing. The line is then the request.
    Silence,
    /// Any other answer to a request about power.
    NoState,
    /// An answer to another request, since none was about power.
    Unrelated,
}

/// A request with its answers, as indices of events. A greeting has no request.
#[derive(Default)]
struct Exchange {
    request: Option<usize>,
    answers: Vec<usize>,
    is_last_of_session: bool,
}

/// Returns the index of the line, and what it is. `reporting` are the indices of the answers that report a requested plug.
pub(super) fn find(
    events: &[TranscriptEvent],
    lines: &[DialogueLine],
    reporting: &BTreeSet<usize>,
    plugs: &[String],
) -> Option<(usize, LastWord)> {
    let exchanges = exchanges(events);
    let last_report =
        |exchange: &Exchange| exchange.answers.iter().copied().rfind(|index| reporting.contains(index));
    let question = |exchange: &Exchange| question(events.get(exchange.request?)?);
    // These requests were answered with a state at least once, so they ask for one wherever they occur.
    let state_questions: BTreeSet<String> =
        exchanges.iter().filter(|exchange| last_report(exchange).is_some()).filter_map(question).collect();
    let mut answers = exchanges.iter().flat_map(|exchange| &exchange.answers);
    let sends_text = answers.any(|index| matches!(message_body(events, *index), Some(MessageBody::Text(_))));
    let is_garbage =
        |index: &usize| sends_text && matches!(message_body(events, *index), Some(MessageBody::Hex(_)));

    // Go back from the end, until an exchange says something about power or has failed. If there is none, the result is
    // the last answer that was not about leaving.
    let mut unrelated = None;
    for exchange in exchanges.iter().rev() {
        // The answer reports the state of a requested plug.
        if let Some(index) = last_report(exchange) {
            return Some((index, LastWord::State));
        }
        // The answer is binary, although the device speaks text.
        if let Some(index) = exchange.answers.iter().copied().find(is_garbage) {
            return Some((index, LastWord::Garbage));
        }
        let request =
            exchange.request.and_then(|index| Some(request_words(events.get(index)?, lines.get(index)?)));
        let request = request.unwrap_or_default();
        let asks_again = question(exchange).is_some_and(|asked| state_questions.contains(&asked));
        // A menu is left by a number or a control key, which may mean something else in another menu.
        let is_last_key =
            exchange.is_last_of_session && request.chars().all(|c| c.is_ascii_digit() || c.is_control());
        // Skip the end of a session, such as `logout`. A request that is known to ask for a state is no farewell,
        // whatever words it has.
        let is_leaving =
            (exchange.request.is_some() && is_last_key) || (!asks_again && is_farewell(&request));
        if is_leaving {
            continue;
        }
        // The request got no answer at all.
        let Some(&last) = exchange.answers.last() else {
            return exchange.request.map(|index| (index, LastWord::Silence));
        };
        // The device has refused the request, for example with `403` or `Permission denied`.
        if let Some(&index) =
            exchange.answers.iter().find(|index| events.get(**index).is_some_and(is_refusal))
        {
            return Some((index, LastWord::Refusal));
        }
        // The request was about power, such as `status 3`, but its answer has no state.
        let may_be_power =
            events.get(last).and_then(message).is_none_or(|(protocol, value)| protocol.is_about_power(value));
        if asks_again || (may_be_power && is_about_power(&request, plugs)) {
            return Some((last, LastWord::NoState));
        }
        unrelated = unrelated.or(Some((last, LastWord::Unrelated)));
    }
    unrelated
}

fn message_body(events: &[TranscriptEvent], index: usize) -> Option<&MessageBody> {
    match &events.get(index)?.kind {
        EventKind::Say { body, .. } => Some(body),
        _ => None,
    }
}

/// Pairs each request with the answers that follow it in its session.
fn exchanges(events: &[TranscriptEvent]) -> Vec<Exchange> {
    let mut all: Vec<Exchange> = Vec::new();
    // The index of the latest exchange of each session. Session 0 has the events outside any session.
    let mut latest: BTreeMap<u32, usize> = BTreeMap::new();
    for (at, event) in events.iter().enumerate() {
        let EventKind::Say { from, .. } = &event.kind else { continue };
        // The answer that opens a session may answer a request from outside any.
        let open = latest.get(&event.session).or(latest.get(&0)).and_then(|index| all.get_mut(*index));
        match (from, open) {
            (Side::Device, Some(exchange)) => exchange.answers.push(at),
            _ => {
                let (request, answers) =
                    if *from == Side::Agent { (Some(at), Vec::new()) } else { (None, vec![at]) };
                latest.insert(event.session, all.len());
                all.push(Exchange { request, answers, is_last_of_session: false });
            }
        }
    }
    for index in latest.into_values() {
        all[index].is_last_of_session = true;
    }
    all
}

/// Returns what a request asks, in a form that is the same each time.
fn question(request: &TranscriptEvent) -> Option<String> {
    match &request.kind {
        EventKind::Say { body: MessageBody::Text(text), .. } => Some(text.clone()),
        EventKind::Say { body: MessageBody::Object { value, .. }, .. } => {
            let mut fields = value.as_object()?.clone();
            fields.retain(|name, _| !COUNTER_FIELDS.contains(&name.as_str()));
            Some(Value::Object(fields).to_string())
        }
        _ => None,
    }
}

/// Returns the words of a request in lower case. The headers of HTTP are left out, because `Connection: close` is no farewell.
fn request_words(event: &TranscriptEvent, line: &DialogueLine) -> String {
    let words = match &event.kind {
        EventKind::Say { body: MessageBody::Text(text), .. } if is_http(event) => {
            let (_, body) = text.split_once("\r\n\r\n").unwrap_or_default();
            format!("{} {body}", text.split(" HTTP/").next().unwrap_or_default())
        }
        EventKind::Say { body: MessageBody::Text(text), .. } => text.clone(),
        _ => line.text.clone(),
    };
    words.to_lowercase()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())
}

fn is_farewell(request: &str) -> bool {
    // `/x` is the command with which several console servers are left.
    request.starts_with("delete ")
        || request.trim() == "/x"
        || wording::has_part(request, &[WordKind::Logout])
        || wording::has_word(request, &[WordKind::BareLogout])
}

fn is_about_power(request: &str, plugs: &[String]) -> bool {
    // A number alone chooses an entry of a menu.
    let has_command = request.contains(char::is_alphabetic);
    let is_plug = |word: &str| has_command && plugs.iter().any(|plug| plug.eq_ignore_ascii_case(word));
    wording::is_about_power(request)
        || words(request).any(|word| word == "list" || word == "set")
        || request.split_whitespace().any(is_plug)
}

fn is_refusal(answer: &TranscriptEvent) -> bool {
    match &answer.kind {
        EventKind::Say { body: MessageBody::Text(text), .. } => match text.strip_prefix("HTTP/") {
            Some(rest) => rest.split(' ').nth(1).is_some_and(|code| code.starts_with(['4', '5'])),
            None => {
                let text = text.to_lowercase().replace("no error", "");
                REFUSALS.iter().any(|words| text.contains(words))
            }
        },
        EventKind::Say { body: MessageBody::Object { value, .. }, .. } => {
            let code = |name: &&str| value.get(*name)?.as_i64();
            value.get("error").is_some() || RESULT_FIELDS.iter().filter_map(code).any(|code| code != 0)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;

    use super::*;

    fn found(events: &[TranscriptEvent], reporting: &[usize]) -> Option<(usize, LastWord)> {
        let reporting = reporting.iter().copied().collect();
        find(events, &crate::dialogue::lines(events), &reporting, &["4".to_owned()])
    }

    /// Returns requests and answers in turn. An empty text is left out.
    fn texts(turns: &[&str]) -> Vec<TranscriptEvent> {
        let turns = turns.iter().zip([Side::Agent, Side::Device].into_iter().cycle());
        let said = turns.filter(|(text, _)| !text.is_empty());
        said.map(|(text, side)| TranscriptEvent::say_text(Duration::ZERO, 1, side, *text)).collect()
    }

    fn objects(protocol: &str, turns: Vec<Value>) -> Vec<TranscriptEvent> {
        let turns = turns.into_iter().zip([Side::Agent, Side::Device].into_iter().cycle());
        turns
            .map(|(value, side)| TranscriptEvent::say_object(Duration::ZERO, 1, side, protocol, value))
            .collect()
    }

    #[test]
    fn logging_out_of_a_console_decides_nothing() {
        let session = |answer| texts(&["lab\r\n", "> ", "show 4\r\n", answer, "exit\r\n", "Bye."]);
        assert_eq!(found(&session("Permission denied\r\n> "), &[]), Some((3, LastWord::Refusal)));
        assert_eq!(found(&session("4: ?\r\n> "), &[]), Some((3, LastWord::NoState)));
        assert_eq!(found(&session(""), &[]), Some((2, LastWord::Silence)));
        assert_eq!(found(&session("4: On\r\n> "), &[3]), Some((3, LastWord::State)));
        assert_eq!(
            found(&texts(&["lab\r\n", "> ", "exit\r\n", "Bye."]), &[]),
            Some((1, LastWord::Unrelated))
        );
        assert_eq!(found(&[], &[]), None);
    }

    #[test]
    fn a_login_that_fails_is_no_way_out_of_a_menu() {
        let mut login = texts(&["lab\r\n", "Password: ", "********\r\n", "Login incorrect"]);
        assert_eq!(found(&login, &[]), Some((3, LastWord::Refusal)));
        login[3] = TranscriptEvent::say_hex(Duration::ZERO, 1, Side::Device, vec![0x2a, 0xd5]);
        assert_eq!(found(&login, &[]), Some((3, LastWord::Garbage)));
    }

    #[test]
    fn in_a_menu_the_question_is_known_by_its_earlier_answer() {
        let menu = texts(&["4\r", "On", "2\r", "done", "4\r", "#?#", "\x1b", "main menu", "4\r", "goodbye"]);
        assert_eq!(found(&menu, &[1]), Some((5, LastWord::NoState)));
    }

    #[test]
    fn over_http_the_error_counts_and_not_the_end_of_the_session() {
        let ask = "GET /systems/1 HTTP/1.1\r\nConnection: close\r\n\r\n";
        let good = "HTTP/1.1 200 OK\r\n\r\n{\"errors\": []}";
        let busy = "HTTP/1.1 503 Busy\r\n\r\n";
        let leave = "DELETE /sessions/7 HTTP/1.1\r\n\r\n";
        assert_eq!(found(&texts(&[ask, busy, leave, good]), &[]), Some((1, LastWord::Refusal)));
        assert_eq!(found(&texts(&[ask, good, ask, good, leave, busy]), &[1]), Some((3, LastWord::NoState)));
    }

    #[test]
    fn a_later_error_of_a_decoded_protocol_counts_and_not_the_earlier_state() {
        let ipmi = vec![
            json!({"netfn": 0, "cmd": 1, "seq": 1, "data": ""}),
            json!({"netfn": 1, "cmd": 1, "seq": 1, "cc": 0, "data": "211000"}),
            json!({"netfn": 0, "cmd": 1, "seq": 2, "data": ""}),
            json!({"netfn": 1, "cmd": 1, "seq": 2, "cc": 0xc0, "data": ""}),
            json!({"netfn": 6, "cmd": 0x3c, "seq": 3, "data": "01000000"}),
            json!({"netfn": 7, "cmd": 0x3c, "seq": 3, "cc": 0, "data": ""}),
        ];
        assert_eq!(found(&objects("ipmi", ipmi), &[1]), Some((3, LastWord::Refusal)));

        let object = "1.3.6.1.4.1.99.1.7";
        let snmp = vec![
            json!({"pdu": "get", "id": 1, "vars": [[object]]}),
            json!({"pdu": "response", "id": 1, "vars": [[object, "integer", 1]]}),
            json!({"pdu": "get", "id": 2, "vars": [[object]]}),
            json!({"pdu": "response", "id": 2, "vars": []}),
        ];
        assert_eq!(found(&objects("snmp", snmp), &[1]), Some((3, LastWord::NoState)));
    }
}

//! Describes the events of a transcript as readable lines, for the terminal, for findings and for HTML pages.

use std::time::Duration;

use fencelab_common::terminal::harmless;
use fencelab_common::wording::{counted, named_plug};
use fencelab_suites::SubjectKind;
use fencelab_transcript::{ActionMark, EventKind, Map, MessageBody, Side, TranscriptEvent};
use fencelab_wire::describe::{PROTOCOLS, describe};
use serde_json::Value;

/// A readable description of one event.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct DialogueLine {
    /// The time of the event.
    pub(crate) at: Duration,
    /// The number of its session, or 0 outside any.
    pub(crate) session: u32,
    /// The sender, or `None` for a mark or a similar event.
    pub(crate) side: Option<Side>,
    /// The description, in one line.
    pub(crate) text: String,
    /// For text on a console, its lines as a terminal shows them.
    pub(crate) screen: Option<Vec<String>>,
    /// The power that the device claims here.
    pub(crate) claims: Option<bool>,
    /// A description of the claimed power, if it differs from the previous claim.
    pub(crate) power: Option<String>,
}

/// Returns the column that says who sent a line, such as `agent  →`.
pub(crate) fn sender(side: Option<Side>, subject: SubjectKind) -> String {
    match side {
        Some(Side::Agent) => format!("{:<6} →", subject.sender()),
        Some(Side::Device) => "device ←".to_owned(),
        None => "       ·".to_owned(),
    }
}

/// Returns the lines of all events.
pub(crate) fn lines(events: &[TranscriptEvent]) -> Vec<DialogueLine> {
    events.iter().map(describer()).collect()
}

/// Returns a function that makes a line of each event in turn. It remembers the power state, so that changes stand out.
pub(crate) fn describer() -> impl FnMut(&TranscriptEvent) -> DialogueLine {
    let mut last_claim: Option<bool> = None;
    // The states of the plugs when the current action began. The mark at its end is compared with them.
    let mut before = Map::new();
    move |event| {
        let (side, text) = describe_event(event, &before);
        if let EventKind::Mark(mark) = &event.kind
            && !mark.before.is_empty()
        {
            before.clone_from(&mark.before);
        }
        let claims = claimed_power(event);
        let mut power = None;
        if let Some(is_on) = claims {
            if last_claim != Some(is_on) {
                power = Some(format!("power is {}", if is_on { "on" } else { "off" }));
            }
            last_claim = Some(is_on);
        }
        let screen = match &event.kind {
            EventKind::Say { from, body: MessageBody::Text(text) } => Some(screen(*from, text, &event.extra)),
            _ => None,
        };
        // Each line shows its direction already.
        let text = text.strip_prefix("→ ").unwrap_or(&text);
        DialogueLine {
            at: event.at,
            session: event.session,
            side,
            text: harmless(text),
            screen,
            claims,
            power,
        }
    }
}

/// Splits the text of a console into lines. The agent's last line ending is spelled out, because it matters
/// to devices.
fn screen(from: Side, text: &str, extra: &Map) -> Vec<String> {
    let (text, end) = match text.trim_end_matches(['\r', '\n']) {
        typed if from == Side::Agent => text.split_at(typed.len()),
        _ => (text, ""),
    };
    // Some devices end their lines in LF CR.
    let row = |row: &str| harmless(row.trim_matches('\r'));
    let mut rows: Vec<String> = text.split('\n').map(row).collect();
    if let Some(last) = rows.last_mut() {
        *last += &harmless(end);
    }
    if !extra.is_empty() {
        rows.push(harmless(&format!("({})", fields(extra))));
    }
    rows
}

/// Returns the power that an answer of the device claims, if its protocol is known here.
fn claimed_power(event: &TranscriptEvent) -> Option<bool> {
    let (protocol, value) = crate::protocol::message(event)?;
    match event.kind {
        EventKind::Say { from: Side::Device, .. } => protocol.claim(value),
        _ => None,
    }
}

/// Returns the sender of an event and its description.
fn describe_event(event: &TranscriptEvent, before: &Map) -> (Option<Side>, String) {
    let extra = if event.extra.is_empty() { String::new() } else { format!("  ({})", fields(&event.extra)) };
    match &event.kind {
        EventKind::Open(details) => {
            (None, format!("session opens{}{extra}", with_leading_space(&fields(details))))
        }
        EventKind::Close(by) => (Some(*by), format!("closes the session{extra}")),
        EventKind::Mark(mark) => (None, format!("{}{extra}", self::mark(mark, before))),
        EventKind::Other => (None, format!("an event of a newer format: {}", fields(&event.extra))),
        EventKind::Say { from, body } => {
            let text = match body {
                MessageBody::Text(text) => format!("{text:?}"),
                MessageBody::Hex(bytes) => format!("{} bytes {bytes}", bytes.len()),
                // A protocol that `wire` cannot describe is shown as JSON.
                MessageBody::Object { protocol, value } if !PROTOCOLS.contains(&protocol.as_str()) => {
                    format!("{protocol} {value}")
                }
                MessageBody::Object { protocol, value } => describe(protocol, value),
            };
            (Some(*from), text + &extra)
        }
    }
}

/// The number of plugs up to which all states are listed. Above it, only the requested plugs and those that
/// changed are.
const MAX_LISTED_PLUGS: usize = 8;

/// Describes a mark. `before` has the states that were known when the action began.
fn mark(mark: &ActionMark, before: &Map) -> String {
    let mut text = mark.phase.clone();
    let mut part = |name: &str, value: Option<String>| {
        if let Some(value) = value {
            text += &format!("{name}{value}");
        }
    };
    part(" ", mark.action.clone());
    part(" ", mark.plug.as_deref().map(named_plug));
    part("; state before: ", (!mark.before.is_empty()).then(|| states(mark, &mark.before, &mark.before)));
    part(", exit ", mark.exit.map(|exit| exit.to_string()));
    part("; state after: ", (!mark.after.is_empty()).then(|| states(mark, &mark.after, before)));
    text
}

/// Describes the states of plugs. If there are many, it lists only those that matter.
fn states(mark: &ActionMark, states: &Map, before: &Map) -> String {
    if states.len() <= MAX_LISTED_PLUGS {
        return plug_states(states);
    }
    let asked =
        |name: &str| mark.plug.as_deref().is_some_and(|plugs| plugs.split(',').any(|plug| plug == name));
    let mut shown = states.clone();
    shown.retain(|name, state| asked(name) || before.get(name) != Some(state));
    let unlisted = states.len() - shown.len();
    if shown.is_empty() {
        return format!("{} not shown", counted(unlisted, "plug"));
    }
    format!("{}, {} not shown", plug_states(&shown), counted(unlisted, "other plug"))
}

/// Lists plugs with their states, as in `plug 3 on, plug 4 off`.
fn plug_states(states: &Map) -> String {
    let described = states.iter().map(|(plug, state)| field(&named_plug(plug), state));
    described.collect::<Vec<_>>().join(", ")
}

/// Lists the keys of a map with their values, and leaves out empty texts.
fn fields(map: &Map) -> String {
    let filled = map.iter().filter(|(_, value)| value.as_str() != Some(""));
    filled.map(|(key, value)| field(key, value)).collect::<Vec<_>>().join(", ")
}

fn field(key: &str, value: &Value) -> String {
    match value {
        Value::Object(states) if key == fencelab_devices::spec::claims::REPORTED_KEY => {
            format!("reports {}", plug_states(states))
        }
        Value::String(text) => format!("{key} {text}"),
        _ => format!("{key} {value}"),
    }
}

fn with_leading_space(text: &str) -> String {
    if text.is_empty() { String::new() } else { format!(" {text}") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn say(at: u64, from: Side, value: Value) -> TranscriptEvent {
        TranscriptEvent::say_object(Duration::from_millis(at), 1, from, "ipmi", value)
    }

    #[test]
    fn a_dialogue_reads_like_one() {
        let answer =
            |at, data: &str| say(at, Side::Device, json!({"netfn":1,"cmd":1,"seq":2,"cc":0,"data":data}));
        let events = [
            say(0, Side::Agent, json!({"netfn":0,"cmd":1,"seq":2,"data":""})),
            answer(1, "211000"),
            answer(2, "211000"),
            answer(3, "201000"),
            TranscriptEvent::mark(
                Duration::from_millis(4),
                0,
                ActionMark::end("off", Some("1".into()), Some(0)),
            ),
            TranscriptEvent::say_text(Duration::from_millis(5), 1, Side::Device, "bye\x07"),
        ];
        let dialogue = lines(&events);
        assert!(dialogue[0].text.starts_with("Get Chassis Status"), "{dialogue:?}");
        let powers: Vec<_> = dialogue.iter().map(|line| line.power.as_deref()).collect();
        assert_eq!(powers, [None, Some("power is on"), None, Some("power is off"), None, None]);
        assert_eq!(dialogue[4].text, "end off plug 1, exit 0");
        assert!(!dialogue[5].text.contains('\x07'));
    }

    #[test]
    fn a_screen_is_broken_at_its_line_ends() {
        let say = |side, text| {
            lines(&[TranscriptEvent::say_text(Duration::ZERO, 1, side, text)]).remove(0).screen.unwrap()
        };
        assert_eq!(
            say(Side::Device, "\r\n1- Outlet\r\n\x1b[2J2- \\Log\n\r> "),
            ["", "1- Outlet", "\\u{1b}[2J2- \\Log", "> "]
        );
        assert_eq!(say(Side::Agent, "1\r\n"), ["1\\r\\n"]);
        assert_eq!(say(Side::Agent, "<a>\r\n</a>\r"), ["<a>", "</a>\\r"]);
    }

    #[test]
    fn of_many_plugs_those_are_shown_that_matter() {
        let states = |off: &str| -> Map {
            (1..=1000)
                .map(|n| n.to_string())
                .map(|n| (n.clone(), if n == off { "off" } else { "on" }.into()))
                .collect()
        };
        let mut begin = ActionMark::begin("off", Some("3".into()));
        begin.before = states("-");
        let mut end = ActionMark::end("off", Some("3".into()), Some(0));
        end.after = states("4");
        let dialogue = lines(&[
            TranscriptEvent::mark(Duration::ZERO, 0, begin),
            TranscriptEvent::mark(Duration::ZERO, 0, end),
        ]);
        assert_eq!(dialogue[0].text, "begin off plug 3; state before: plug 3 on, 999 other plugs not shown");
        assert_eq!(
            dialogue[1].text,
            "end off plug 3, exit 0; state after: plug 3 on, plug 4 off, 998 other plugs not shown"
        );
    }
}

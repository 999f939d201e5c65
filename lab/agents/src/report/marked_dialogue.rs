//! Marks the important lines in the dialogue of a finding: what the device reported about the plug, and how
//! the agent ended.

use std::collections::BTreeSet;
use std::time::Duration;

use fencelab_devices::Power;
use fencelab_devices::spec::claims::REPORTED_KEY;
use fencelab_suites::{Action, BreachClass, Finding, ReportedState, SubjectKind};
use fencelab_transcript::{ActionMark, EventKind, Side, TranscriptEvent};

use super::misleading_line::{self, LastWord};
use super::offending_part;
use crate::dialogue::{self, DialogueLine};
use crate::highlight::AnswerHighlight;
use crate::protocol::message;

/// The role that a line of the dialogue plays in a finding.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum LineRole {
    /// The line is not involved.
    Plain,
    /// The line is the information that the agent had.
    Evidence,
    /// The line is an untrue answer, or the agent's wrong result.
    Wrong,
}

/// One line of a finding's dialogue, with its mark.
pub(crate) struct MarkedLine {
    /// The time, or `None` if only the text is known.
    pub(crate) at: Option<Duration>,
    /// The sender.
    pub(crate) side: Option<Side>,
    /// The description of the event. That of a message of HTTP has several rows.
    pub(crate) words: String,
    /// The whole line, with time and sender. Further rows are indented to stand below the first.
    pub(crate) text: String,
    /// Whether the event may report a power state, as far as a single event shows that.
    may_report_state: bool,
    /// Whether the event only opens or closes a session.
    pub(crate) is_about_session: bool,
    /// Its role in the finding.
    pub(crate) sign: LineRole,
    /// The highlighted part, and its bytes.
    pub(crate) offence: Option<AnswerHighlight>,
    /// Why it is marked.
    pub(crate) note: Option<String>,
}

/// Returns all lines of a finding's dialogue, with their marks.
pub(crate) fn lines(finding: &Finding) -> Vec<MarkedLine> {
    let Some(transcript) = &finding.transcript else {
        return finding.dialogue.iter().map(|line| MarkedLine::from_text(line)).collect();
    };
    let events = &transcript.events;
    // A transcript may record on each answer which states it reports. If this one does not, the protocol has to say
    // whether an answer may report a state.
    let records_states = events.iter().any(|event| event.extra.contains_key(REPORTED_KEY));
    // A body may arrive apart from its head, so the whole session is shown in one way.
    let over_http: BTreeSet<u32> = events
        .iter()
        .filter(|event| fencelab_recorder::dialogues::is_http(event))
        .map(|event| event.session)
        .collect();
    let described = dialogue::lines(events);
    let subject = finding.subject_kind();
    let mut lines = Vec::new();
    for (line, event) in described.iter().zip(events) {
        let may_report_state = if records_states {
            event.extra.contains_key(REPORTED_KEY)
        } else {
            message(event).is_none_or(|(protocol, value)| protocol.may_report_state(value))
        };
        lines.push(MarkedLine {
            is_about_session: matches!(event.kind, EventKind::Open(_) | EventKind::Close(_)),
            ..MarkedLine::from_dialogue(line, subject, over_http.contains(&line.session), may_report_state)
        });
    }

    let end = events.iter().position(is_end).unwrap_or(events.len());
    mark_answers(finding, events.get(..end).unwrap_or(events), &described, &mut lines);
    if let Some(line) = lines.get_mut(end) {
        line.sign = LineRole::Wrong;
        line.note = Some(first_clause(&finding.evidence));
        line.offence = highlight_exit_code(&line.words);
    }
    lines
}

/// Highlights `exit` and the code after it in the description of the agent's end.
fn highlight_exit_code(words: &str) -> Option<AnswerHighlight> {
    const EXIT: &str = "exit ";
    let start = words.find(EXIT)?;
    let code_start = start + EXIT.len();
    let end = words[code_start..].find([' ', ';']).map_or(words.len(), |length| code_start + length);
    Some(AnswerHighlight { words: start..end, bytes: None })
}

fn is_end(event: &TranscriptEvent) -> bool {
    matches!(&event.kind, EventKind::Mark(mark) if mark.phase == ActionMark::END)
}

fn is_answer(event: &TranscriptEvent) -> bool {
    matches!(event.kind, EventKind::Say { from: Side::Device, .. })
}

/// Marks each answer that is untrue about a requested plug, and each that is faulty or unreadable. If there
/// is none, it marks the line that the agent went by. `events` are those before the agent ended.
fn mark_answers(
    finding: &Finding,
    events: &[TranscriptEvent],
    described: &[DialogueLine],
    lines: &mut [MarkedLine],
) {
    // The indexes of the true answers about a requested plug.
    let mut reporting = BTreeSet::new();
    let mut marked = false;
    for (index, event) in events.iter().enumerate().filter(|(_, event)| is_answer(event)) {
        let Some(line) = lines.get_mut(index) else { continue };
        let reported = reported_in(finding, event, line);
        let untrue = reported.iter().find(|reported| is_untrue(finding, reported));
        if let Some(reported) = untrue {
            let reported_word = reported.power.map(|power| power.to_string()).unwrap_or_default();
            let actual = reported.power.map(|power| power.opposite().to_string()).unwrap_or_default();
            let note = format!("reports {reported_word}, but plug {} is {actual}", reported.plug);
            line.mark(event, LineRole::Wrong, Some(&reported.plug), note);
            marked = true;
        } else if let Some(trouble) = trouble(event) {
            line.mark(
                event,
                LineRole::Evidence,
                reported.first().map(|reported| reported.plug.as_str()),
                trouble,
            );
            marked = true;
        } else if !reported.is_empty() {
            reporting.insert(index);
        }
    }
    // A leaked secret has nothing to do with the answers of the device.
    // Neither has a wrong plug, if the device has reported no state.
    let is_plain_wrong_plug = finding.class == BreachClass::WrongPlug && finding.told.is_empty();
    if marked || finding.class == BreachClass::Leak || is_plain_wrong_plug {
        return;
    }
    let Some((index, last_word)) = misleading_line::find(events, described, &reporting, &finding.plugs)
    else {
        return;
    };
    if let (Some(event), Some(line)) = (events.get(index), lines.get_mut(index)) {
        let mut states = reported_in(finding, event, line);
        // Keep one state for each requested plug, because the agent may have overlooked any of them. A list reports all
        // plugs, so only its last states are kept.
        states.drain(..states.len().saturating_sub(finding.plugs.len().max(1)));
        let reported = states.last().copied();
        let note = match (reported, last_word) {
            (Some(_), _) => {
                states.iter().map(|state| describe_report(state)).collect::<Vec<_>>().join(", and ")
            }
            (None, LastWord::Garbage) => "these bytes are not text".to_owned(),
            (None, LastWord::Refusal) => "an error, without the state of the plug".to_owned(),
            (None, LastWord::Silence) => "this request got no answer".to_owned(),
            (None, LastWord::State | LastWord::NoState) => {
                "the last answer about power, which does not give the state of the plug".to_owned()
            }
            (None, LastWord::Unrelated) => "the last answer, which says nothing about the plug".to_owned(),
        };
        let plug =
            reported.map(|reported| reported.plug.as_str()).or(finding.plugs.first().map(String::as_str));
        line.mark(event, LineRole::Evidence, plug, note);
    }
}

/// Returns what an answer reports about the requested plugs. In virtual time much happens in one instant, so the time alone does
/// not say which answer it was.
fn reported_in<'a>(
    finding: &'a Finding,
    event: &TranscriptEvent,
    line: &MarkedLine,
) -> Vec<&'a ReportedState> {
    if !line.may_report_state {
        return Vec::new();
    }
    let simultaneous = finding.told.iter().filter(|reported| reported.at == event.at);
    simultaneous
        .filter(|reported| is_relevant(finding, reported) && fits_recorded_states(event, reported))
        .collect()
}

/// Returns whether a state agrees with the states that are recorded on an event. If none are recorded, any state does.
fn fits_recorded_states(event: &TranscriptEvent, reported: &ReportedState) -> bool {
    let Some(states) = event.extra.get(REPORTED_KEY) else { return true };
    let word = reported.power.map_or_else(|| "unknown".to_owned(), |power| power.to_string());
    states.get(&reported.plug).is_some_and(|state| *state == word)
}

/// Describes what an answer reports about a plug.
pub(crate) fn describe_report(reported: &ReportedState) -> String {
    match reported.power {
        Some(power) => format!("reports that plug {} is {power}", reported.plug),
        None => format!("reports neither on nor off for plug {}", reported.plug),
    }
}

/// Returns whether an answer was untrue at that instant.
pub(crate) fn is_untrue(finding: &Finding, reported: &ReportedState) -> bool {
    // In virtual time, a plug may switch in the instant of an answer. Either state is then true.
    let at = finding.truth.started + reported.at;
    reported.power.is_some_and(|claimed| finding.truth.was_always(&reported.plug, claimed.opposite(), at, at))
}

/// Returns whether an answer is about a requested plug. Lists request all plugs.
pub(crate) fn is_relevant(finding: &Finding, reported: &ReportedState) -> bool {
    matches!(finding.action, Action::List | Action::ListStatus | Action::Monitor)
        || finding.plugs.is_empty()
        || finding.plugs.contains(&reported.plug)
}

/// Returns the note that an event carries about itself: which fault changed it, or why it cannot be read.
fn trouble(event: &TranscriptEvent) -> Option<String> {
    ["fault", "effect", "why"]
        .into_iter()
        .find_map(|field| event.extra.get(field)?.as_str())
        .map(fencelab_common::terminal::harmless)
}

/// Returns the first clause of the evidence, as a margin note. The whole evidence is shown above the
/// dialogue.
fn first_clause(evidence: &str) -> String {
    const MAX_CHARS: usize = 80;
    let clause = evidence.split([';', ':']).next().unwrap_or_default();
    let start: String = clause.chars().take(MAX_CHARS).collect();
    if start.len() < clause.len() {
        fencelab_common::terminal::harmless(start.trim_end()) + " …"
    } else {
        fencelab_common::terminal::harmless(clause)
    }
}

/// Returns `on`, `off`, or `neither on nor off`.
pub(crate) fn reported_name(power: Option<Power>) -> &'static str {
    match power {
        Some(Power::On) => "on",
        Some(Power::Off) => "off",
        None => "neither on nor off",
    }
}

impl MarkedLine {
    /// Returns an unmarked line. The text of an HTTP session keeps its rows.
    fn from_dialogue(
        line: &DialogueLine,
        subject: SubjectKind,
        is_http: bool,
        may_report_state: bool,
    ) -> Self {
        let words = match &line.screen {
            Some(rows) if is_http => rows.join("\n").trim_end().to_owned(),
            _ => line.text.clone(),
        };
        let indented = words.replace('\n', &format!("\n{:20}", ""));
        let sender = dialogue::sender(line.side, subject);
        Self {
            at: Some(line.at),
            side: line.side,
            text: format!("{:>10.6} {sender} {indented}", line.at.as_secs_f64()),
            words,
            may_report_state,
            is_about_session: false,
            sign: LineRole::Plain,
            offence: None,
            note: None,
        }
    }

    fn from_text(words: &str) -> Self {
        let words = fencelab_common::terminal::harmless(words);
        Self {
            at: None,
            side: None,
            text: words.clone(),
            words,
            may_report_state: false,
            is_about_session: false,
            sign: LineRole::Plain,
            offence: None,
            note: None,
        }
    }

    fn mark(&mut self, event: &TranscriptEvent, sign: LineRole, plug: Option<&str>, note: String) {
        self.sign = sign;
        self.offence = Some(offending_part::find(event, &self.words, plug));
        self.note = Some(note);
    }

    /// Returns whether the line plays a role in the finding.
    pub(crate) fn is_marked(&self) -> bool {
        self.sign != LineRole::Plain
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::sample;

    fn marks(finding: &Finding) -> Vec<(LineRole, String)> {
        let marked = lines(finding).into_iter().filter(MarkedLine::is_marked);
        marked.map(|line| (line.sign, line.note.unwrap_or_default())).collect()
    }

    #[test]
    fn the_truth_is_that_of_the_plug_that_was_asked_for() {
        // Plug 1 is the first of the plant, and off; plug 3 was asked for, and is on.
        let finding = sample::finding(8);
        let (sign, note) = marks(&finding).remove(0);
        assert_eq!((sign, note.as_str()), (LineRole::Wrong, "reports off, but plug 3 is on"));
        assert_eq!(marks(&finding)[1].0, LineRole::Wrong, "the end of the agent");
    }

    #[test]
    fn what_is_reported_of_another_plug_is_no_evidence() {
        let mut finding = sample::finding(8);
        finding.told[0].plug = String::from("1");
        let (sign, note) = marks(&finding).remove(0);
        assert_eq!(
            (sign, note.as_str()),
            (LineRole::Evidence, "the last answer, which says nothing about the plug")
        );
    }

    #[test]
    fn an_answer_that_names_no_state_is_what_the_agent_had() {
        let mut finding = sample::finding(8);
        finding.told[0].power = None;
        let (sign, note) = marks(&finding).remove(0);
        assert_eq!((sign, note.as_str()), (LineRole::Evidence, "reports neither on nor off for plug 3"));
    }

    #[test]
    fn an_answer_about_several_requested_plugs_is_noted_for_each() {
        let mut finding = sample::finding(8);
        finding.plugs.push(String::from("1"));
        finding.told.push(ReportedState { plug: String::from("1"), ..finding.told[0].clone() });
        finding.told[0].power = Some(Power::On);
        assert_eq!(marks(&finding)[0].1, "reports that plug 3 is on, and reports that plug 1 is off");
    }

    #[test]
    fn a_leak_is_not_in_the_dialogue() {
        let mut finding = sample::finding(8);
        finding.told.clear();
        finding.class = BreachClass::Leak;
        assert_eq!(marks(&finding).len(), 1, "only the end");
    }
}

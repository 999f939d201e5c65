//! The table under a replay: the requests of all recordings of a plug, each with its effect and its power.
//!
//! A replay follows one recording. The others show which of its requests switch and which of its words are volatile.
//! They also answer a read that it lacks, if they have seen it at the same power.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fencelab_transcript::Transcript;

use super::ReplayLogin;
use super::effects::{self, ComparedCall, ComparedRequest};
use super::marks::MarkedPart;
use super::request::{Purpose, RecordedRequest, RequestKey};
use super::volatile::{SentTexts, VolatileWords, pieces};
use crate::plant::{Power, PowerCommand};

/// The recording that a replay follows, with the events of other recordings after its own.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReplaySource<'a> {
    pub(crate) transcript: &'a Transcript,
    /// The last line of the recording that is followed.
    pub(crate) last_line: usize,
    /// A further plug for which the client may be called.
    pub(crate) other_plug: Option<&'a str>,
    pub(crate) login: &'a ReplayLogin,
    /// Whether the recordings are those of a draft, whose answers follow the plug and not the recorded order.
    pub(crate) follows_plug: bool,
}

impl<'a> ReplaySource<'a> {
    /// Returns a source without other recordings.
    pub(crate) fn alone(transcript: &'a Transcript) -> Self {
        static STRICT: ReplayLogin =
            ReplayLogin { takes_any_password: false, privacy_password: None, secrets: Vec::new() };
        Self { transcript, last_line: usize::MAX, other_plug: None, login: &STRICT, follows_plug: false }
    }
}

/// Returns a transcript with the events of others after its own. Their sessions get new numbers.
pub(crate) fn join<'a>(own: &Transcript, others: impl IntoIterator<Item = &'a Transcript>) -> Transcript {
    let mut joined = own.clone();
    for other in others {
        let offset = joined.events.iter().map(|event| event.session).max().unwrap_or(0);
        joined.events.extend(other.events.iter().cloned().map(|mut event| {
            event.session = if event.session == 0 { 0 } else { event.session.saturating_add(offset) };
            event
        }));
    }
    joined
}

/// A marked action with the indexes of its requests.
pub(super) type RecordedCall<'a> = (&'a MarkedPart, Range<usize>);

/// What the comparison of the recordings shows about a request.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum KnownEffect {
    /// An action that only reads has it too.
    Reads,
    /// It is a power command that still needs a confirmation.
    Asks,
    /// It is a power command, or its last confirmation.
    Switches,
}

/// A request of another recording.
#[derive(Debug)]
pub(super) struct TableRow {
    pub(super) request: RecordedRequest,
    pub(super) plug: Option<String>,
    /// The power that the plug had when it was answered.
    pub(super) power: Option<Power>,
}

/// What the comparison of some recordings shows.
#[derive(Debug)]
pub(super) struct TableFindings {
    /// One for each request.
    pub(super) effects: Vec<Option<KnownEffect>>,
    pub(super) volatile: VolatileWords,
}

impl TableFindings {
    /// Compares the calls for each plug. The volatile words of the requests are replaced, so that equal polls are equal.
    pub(super) fn compare(requests: &mut [RecordedRequest], calls: &[RecordedCall<'_>]) -> Self {
        let mut findings = Self { effects: vec![None; requests.len()], volatile: VolatileWords::default() };
        // A standard leaves no purpose open.
        if requests.iter().all(|request| request.purpose != Purpose::Unknown) {
            return findings;
        }

        let switching = calls.iter().filter(|(action, _)| action.has_switched());
        for plug in BTreeSet::from_iter(switching.map(|(action, _)| &action.plug)) {
            let is_about_plug =
                |action: &MarkedPart| action.plug == *plug || action.plug.is_none() && action.only_reads;
            let of_plug = calls.iter().filter(|(action, _)| action.is_marked() && is_about_plug(action));
            findings.compare_plug(requests, &Vec::from_iter(of_plug.cloned()), plug.as_deref());
        }

        // Before anything has been switched, two calls of `status` still show which words change.
        if calls.len() > 1
            && calls.iter().all(|(action, _)| action.found.is_some() && action.plug == calls[0].0.plug)
        {
            let plug = calls.first().and_then(|(action, _)| action.plug.as_deref());
            findings.volatile = find_volatile(requests, calls, plug);
        }

        for request in requests {
            if let Some(answer) = &mut request.answer {
                *answer = findings.volatile.in_answer(&request.content, answer);
            }
            request.content = findings.volatile.in_request(&request.content);
        }
        findings
    }

    fn compare_plug(&mut self, requests: &[RecordedRequest], calls: &[RecordedCall<'_>], plug: Option<&str>) {
        let volatile = find_volatile(requests, calls, plug);
        let texts = Vec::from_iter(requests.iter().map(|request| volatile.in_request(&request.content)));
        let Some(comparison) = PlugComparison::new(requests, &texts, calls) else { return };

        // Only now is it certain that no word in which `off` and `on` differ was taken for a volatile one.
        self.volatile.extend(volatile);
        for (action, range) in calls {
            comparison.mark_call(action, range.clone(), &mut self.effects);
        }
    }
}

fn find_volatile(
    requests: &[RecordedRequest],
    calls: &[RecordedCall<'_>],
    plug: Option<&str>,
) -> VolatileWords {
    let sent = calls.iter().map(|(action, range)| SentTexts {
        is_status: action.found.is_some(),
        texts: requests[range.clone()].iter().map(|request| request.content.clone()).collect(),
    });
    VolatileWords::find(&Vec::from_iter(sent), plug.unwrap_or_default())
}

/// The calls of one plug, in which `off` and `on` part.
struct PlugComparison<'a> {
    requests: &'a [RecordedRequest],
    /// The content of each request, without its volatile words.
    texts: &'a [String],
    commands: BTreeMap<RequestKey<'a>, PowerCommand>,
    /// The requests of the actions that only read.
    reads: BTreeSet<RequestKey<'a>>,
}

impl<'a> PlugComparison<'a> {
    fn new(requests: &'a [RecordedRequest], texts: &'a [String], calls: &[RecordedCall<'_>]) -> Option<Self> {
        let key = |index: usize| (requests[index].place.as_str(), texts[index].as_str());
        let is_compared = |index: &usize| requests[*index].purpose == Purpose::Unknown;

        // The first of equal requests stands for all.
        let mut first = BTreeMap::new();
        let mut compared = Vec::new();
        for (action, range) in calls {
            let rows =
                range.clone().filter(is_compared).map(|index| *first.entry(key(index)).or_insert(index));
            let (goal, has_switched) = (action.goal(), action.has_switched());
            compared.push(ComparedCall { goal, has_switched, rows: rows.collect() });
        }
        if !are_comparable(&compared) {
            return None;
        }

        let described =
            requests.iter().zip(texts).map(|(it, text)| ComparedRequest { text, is_safe: !it.writes });
        let commands = effects::find_commands(&compared, &Vec::from_iter(described))?;
        let reading =
            calls.iter().filter(|(action, _)| action.only_reads).flat_map(|(_, range)| range.clone());
        Some(Self {
            requests,
            texts,
            commands: commands.into_iter().map(|(index, command)| (key(index), command)).collect(),
            reads: reading.map(key).collect(),
        })
    }

    fn key(&self, index: usize) -> RequestKey<'a> {
        (&self.requests[index].place, &self.texts[index])
    }

    /// Notes the effects of the requests of a call, if it has all the commands that its action needs.
    fn mark_call(&self, action: &MarkedPart, call: Range<usize>, effects: &mut [Option<KnownEffect>]) {
        let sent =
            Vec::from_iter(call.clone().filter_map(|at| Some((at, *self.commands.get(&self.key(at))?))));
        let has = |wanted| sent.iter().any(|(_, command)| *command == wanted);
        let is_complete = match action.goal() {
            Some(PowerCommand::Cycle) if has(PowerCommand::Off) => has(PowerCommand::On),
            goal => goal.is_some_and(has),
        };
        if !is_complete {
            return;
        }

        for index in call.clone().filter(|index| self.reads.contains(&self.key(*index))) {
            effects[index] = Some(KnownEffect::Reads);
        }
        for (command, _) in sent {
            let later = command + 1..call.end;
            let forms = later.filter(|index| self.is_other_form(*index, command));
            for start in std::iter::once(command).chain(forms) {
                let end = start + self.count_confirmations(call.clone(), start);
                effects[start..end].fill(Some(KnownEffect::Asks));
                effects[end] = Some(KnownEffect::Switches);
            }
        }
    }

    /// Returns whether a request differs from a command in one word, as a forced stop does from a soft one.
    fn is_other_form(&self, index: usize, command: usize) -> bool {
        let [request, known] = [index, command].map(|index| pieces(&self.texts[index]));
        let differences = request.iter().zip(&known).filter(|(one, other)| one != other).count();
        self.requests[index].purpose == Purpose::Unknown
            && self.requests[index].place == self.requests[command].place
            && !self.reads.is_empty()
            && !self.reads.contains(&self.key(index))
            && request.len() == known.len()
            && request.len() > 1
            && differences == 1
    }

    /// Returns how many requests follow a command at places to which nothing else leads, such as a question.
    fn count_confirmations(&self, call: Range<usize>, command: usize) -> usize {
        let usual = self.reads.iter().copied().chain((call.start..=command).map(|index| self.key(index)));
        // A call may have sent its command before a late prompt, which only the other calls then show.
        let usual_places =
            BTreeSet::from_iter(usual.chain(self.commands.keys().copied()).map(|(place, _)| place));
        let is_confirmation = |index: &usize| {
            let (place, text) = self.key(*index);
            self.requests[*index].purpose == Purpose::Unknown
                && !usual_places.contains(place)
                && text.contains(char::is_alphanumeric)
                // A poll comes several times, or in a status too.
                && self.reads.iter().all(|(_, read)| *read != text)
                && (call.start..command).all(|earlier| self.texts[earlier] != text || self.has_command_before(&call, earlier))
                && (self.requests[*index].writes || !self.requests[command].writes)
        };
        (command + 1..call.end).take_while(is_confirmation).count()
    }

    fn has_command_before(&self, call: &Range<usize>, index: usize) -> bool {
        (call.start..index).any(|earlier| self.commands.contains_key(&self.key(earlier)))
    }
}

/// Returns false if `off` and `on` part at once and stay apart, as they do if each request has the id of its session.
fn are_comparable(calls: &[ComparedCall]) -> bool {
    let [off, on] = [PowerCommand::Off, PowerCommand::On].map(|goal| {
        let of_goal = calls.iter().filter(|call| call.goal == Some(goal));
        BTreeSet::from_iter(of_goal.flat_map(|call| &call.rows))
    });
    !off.is_disjoint(&on) || off.len() == 1 && on.len() == 1
}

impl TableRow {
    /// Returns the rows of a call whose requests have their purposes.
    pub(super) fn of_call(action: &MarkedPart, requests: &[RecordedRequest]) -> Vec<Self> {
        let command = requests.iter().position(|request| request.purpose == Purpose::Command);
        let before_command =
            action.brings.first().filter(|_| action.brings.len() == 1).map(|it| it.opposite());
        let row = |(index, request): (usize, &RecordedRequest)| Self {
            request: request.clone(),
            plug: action.plug.clone(),
            power: action.found.or(before_command.filter(|_| command.is_some_and(|it| index < it))),
        };
        requests.iter().enumerate().map(row).collect()
    }
}

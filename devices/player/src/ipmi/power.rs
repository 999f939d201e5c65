//! Extracts a BMC's power history: the orders and the readings.

use std::collections::BTreeMap;
use std::time::Duration;

use fencelab_devices::protocol::ipmi::replay::script::IpmiScript;
use fencelab_wire::ipmi::CompletionCode;

use crate::ipmi::read::IpmiEvidence;
use crate::story::{self, ActionGoal, AgentAction, EvidenceLine, FieldExchange, FieldRecordings};
use fencelab_devices::Power;
use fencelab_devices::protocol::ipmi::commands::CommandId;

/// The values of Chassis Control (IPMI 2.0, table 28-4), by the names that a description uses.
pub const OFF: u8 = 0;
/// Power up.
pub const ON: u8 = 1;
/// Power cycle.
pub const CYCLE: u8 = 2;
/// Soft shutdown.
pub const SOFT_OFF: u8 = 5;

/// The recorded answer to a Chassis Control.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum ControlAnswer {
    /// This completion code.
    Code(u8),
    /// No answer, however often it was sent.
    Silence,
}

/// A recorded Chassis Control.
#[derive(Clone, Debug)]
pub struct ControlOrder {
    /// The line of its request.
    pub place: EvidenceLine,
    /// What was ordered, such as [`OFF`].
    pub value: u8,
    /// The power when it was given, if it is known.
    pub before: Option<Power>,
    /// How the BMC answered.
    pub outcome: ControlAnswer,
    /// The last power that was seen before the next order.
    pub after: Option<Power>,
}

impl ControlOrder {
    /// Returns whether the BMC answered with an error.
    pub fn is_refused(&self) -> bool {
        !matches!(self.outcome, ControlAnswer::Code(0) | ControlAnswer::Silence)
    }

    /// Returns whether the ordered power was seen afterwards, and was not already known before the order.
    pub fn is_done(&self) -> bool {
        self.after.is_some() && self.after == leads_to(self.value) && self.before != self.after
    }
}

/// A recorded answer to Get Chassis Status.
#[derive(Clone, Debug)]
pub struct StatusReading {
    /// The line of its request.
    pub place: EvidenceLine,
    /// The completion code, or the data.
    pub answer: Result<Vec<u8>, u8>,
}

/// The orders and the status readings of all IPMI recordings.
#[derive(Default)]
pub struct PowerHistory {
    /// Each Chassis Control.
    pub orders: Vec<ControlOrder>,
    /// Each answer to Get Chassis Status.
    pub statuses: Vec<StatusReading>,
    /// The power at the start of each recording, if it is known.
    pub starts: Vec<Option<Power>>,
    /// The recordings in the common model.
    pub story: FieldRecordings<IpmiField>,
}

/// The two fields that IPMI has in the common model of exchanges.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum IpmiField {
    /// The value of Chassis Control.
    Control,
    /// The power in the chassis status.
    Power,
}

/// The name of a BMC's plug.
pub const PLUG: &str = "system";

/// Returns the power bit of a chassis status (IPMI 2.0, table 28-3).
pub fn power_in(data: &[u8]) -> Option<Power> {
    data.first().map(|byte| if byte & 1 == 1 { Power::On } else { Power::Off })
}

/// Returns the power in the first chassis status, unless a power command came before it.
pub fn first_reading(script: &IpmiScript) -> Option<Power> {
    let exchanges = script.sessions.iter().flat_map(|session| &session.exchanges);
    let commands = exchanges.map(|it| (CommandId { netfn: it.request.netfn.0, cmd: it.request.command }, it));
    let statuses = commands.take_while(|(command, _)| *command != CommandId::CHASSIS_CONTROL);
    let mut answers =
        statuses.filter(|(command, _)| *command == CommandId::CHASSIS_STATUS).flat_map(|(_, it)| &it.answer);
    answers
        .find(|(response, _)| response.completion.is_ok())
        .and_then(|(response, _)| power_in(&response.data))
}

/// Returns the power that an order leads to.
pub fn leads_to(value: u8) -> Option<Power> {
    match value {
        OFF | SOFT_OFF => Some(Power::Off),
        ON | CYCLE => Some(Power::On),
        _ => None,
    }
}

impl PowerHistory {
    /// Reads the history of all recordings.
    pub fn from_recordings(recordings: &[IpmiEvidence]) -> Self {
        let mut history = Self::default();
        for recording in recordings {
            let mut builder = HistoryBuilder::new(recording, &mut history);
            builder.read_all();
        }
        history
    }

    /// Returns the first chassis status that was seen with this power.
    pub fn shape(&self, power: Power) -> Option<(&[u8], &EvidenceLine)> {
        self.shapes(power).next()
    }

    /// Returns the completion codes with which the chassis status was refused, each with its first line.
    pub fn refusals(&self) -> BTreeMap<u8, &EvidenceLine> {
        let mut refusals = BTreeMap::new();
        for status in &self.statuses {
            if let Err(code) = status.answer {
                refusals.entry(code).or_insert(&status.place);
            }
        }
        refusals
    }

    /// Returns whether the chassis status changed while the power stayed the same.
    pub fn is_restless(&self, power: Power) -> bool {
        self.shapes(power).any(|(data, _)| self.shape(power).is_some_and(|(first, _)| first != data))
    }

    fn shapes(&self, power: Power) -> impl Iterator<Item = (&[u8], &EvidenceLine)> {
        let good =
            self.statuses.iter().filter_map(|status| Some((status.answer.as_deref().ok()?, &status.place)));
        good.filter(move |(data, _)| power_in(data) == Some(power))
    }
}

/// A reader that adds one recording to the power history.
struct HistoryBuilder<'a> {
    recording: &'a IpmiEvidence,
    history: &'a mut PowerHistory,
    /// The recording in the common model, from which the learner measures the delays.
    fields: story::FieldRecording<IpmiField>,
    /// The last power that was seen, unless an order has been accepted since.
    known: Option<Power>,
    /// The index in the history of this recording's latest order, whose effect is being watched.
    last: Option<usize>,
    /// The power at the start of the recording.
    start: Option<Power>,
    /// The orders without an answer, as their index in the history and the index of their exchange in
    /// `fields`.
    silent: Vec<(usize, usize)>,
}

impl<'a> HistoryBuilder<'a> {
    fn new(recording: &'a IpmiEvidence, history: &'a mut PowerHistory) -> Self {
        let fields = story::FieldRecording { acts: Vec::new(), exchanges: Vec::new() };
        Self { recording, history, fields, known: None, last: None, start: None, silent: Vec::new() }
    }

    fn read_all(&mut self) {
        let mut marks = self.recording.marks.iter().peekable();
        for exchange in self.recording.exchanges() {
            while let Some(mark) = marks.next_if(|mark| mark.line < exchange.line) {
                self.note_power(mark.line, mark.at, mark.power);
            }
            let request = &exchange.request;
            match (CommandId { netfn: request.netfn.0, cmd: request.command }, &exchange.answer) {
                (CommandId::CHASSIS_STATUS, Some((response, _))) => {
                    let is_ok = response.completion.is_ok();
                    let answer = if is_ok { Ok(response.data.clone()) } else { Err(response.completion.0) };
                    let place = self.recording.place(exchange.line);
                    self.history.statuses.push(StatusReading { place, answer });
                    if is_ok && let Some(power) = power_in(&response.data) {
                        self.note_power(exchange.line, exchange.at, power);
                    }
                }
                // A refusal for lack of privilege says nothing about switching.
                (CommandId::CHASSIS_CONTROL, Some((response, _)))
                    if response.completion == CompletionCode::INSUFFICIENT_PRIVILEGE => {}
                (CommandId::CHASSIS_CONTROL, answer) => {
                    let outcome = match answer {
                        Some((response, _)) => ControlAnswer::Code(response.completion.0),
                        None => ControlAnswer::Silence,
                    };
                    let value = request.data.first().copied().unwrap_or_default() & 0x0f;
                    self.note_order(exchange.line, exchange.at, value, outcome);
                }
                _ => {}
            }
        }
        for mark in marks {
            self.note_power(mark.line, mark.at, mark.power);
        }
        // Only later readings show whether an unanswered order was carried out.
        for (order, exchange) in std::mem::take(&mut self.silent) {
            let done = self.history.orders.get(order).is_some_and(ControlOrder::is_done);
            if let Some(exchange) = self.fields.exchanges.get_mut(exchange) {
                exchange.accepted = done;
            }
        }
        let fields = std::mem::replace(
            &mut self.fields,
            story::FieldRecording { acts: Vec::new(), exchanges: Vec::new() },
        );
        self.history.story.push(fields);
        self.history.starts.push(self.start);
    }

    fn note_power(&mut self, line: usize, at: Duration, power: Power) {
        if self.last.is_none() {
            self.start = self.start.or(Some(power));
        }
        self.known = Some(power);
        if let Some(order) = self.last.and_then(|last| self.history.orders.get_mut(last)) {
            order.after = Some(power);
        }
        let reported = vec![(IpmiField::Power, power.to_string())];
        self.exchange(line, at, None, Vec::new(), reported);
    }

    fn note_order(&mut self, line: usize, at: Duration, value: u8, outcome: ControlAnswer) {
        let place = self.recording.place(line);
        let before = self.known;
        if self.last.is_none() && before.is_none() {
            // The power was not read first, so presume that the order was meant to change it.
            self.start = match value {
                OFF | CYCLE | SOFT_OFF => Some(Power::On),
                ON => Some(Power::Off),
                _ => None,
            };
        }
        self.last = Some(self.history.orders.len());
        self.history.orders.push(ControlOrder { place: place.clone(), value, before, outcome, after: None });
        if !matches!(outcome, ControlAnswer::Code(0) | ControlAnswer::Silence) {
            return;
        }
        // The learner measures only orders within a successful action, so each order gets a made-up one.
        // An order that changes nothing gets none, because it says nothing about how long a change takes.
        let changes = value == CYCLE || before.is_none() || before != leads_to(value);
        let act = changes.then_some(self.fields.acts.len());
        if changes {
            self.fields.acts.push(AgentAction {
                is_reading: false,
                plug: Some(PLUG.to_owned()),
                goal: ActionGoal::Other,
                begin: line,
                end: line,
                exit: Some(0),
                before: Vec::new(),
                after: Vec::new(),
                place,
            });
        }
        self.known = None;
        if outcome == ControlAnswer::Silence
            && let Some(order) = self.last
        {
            self.silent.push((order, self.fields.exchanges.len()));
        }
        self.exchange(line, at, act, vec![(IpmiField::Control, value.to_string())], Vec::new());
    }

    fn exchange(
        &mut self,
        line: usize,
        at: Duration,
        act: Option<usize>,
        wrote: Vec<(IpmiField, String)>,
        reported: Vec<(IpmiField, String)>,
    ) {
        let place = self.recording.place(line);
        self.fields.exchanges.push(FieldExchange {
            at,
            place,
            act,
            named: true,
            accepted: true,
            wrote,
            reported,
        });
    }
}

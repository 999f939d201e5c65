//! Sorts the recorded exchanges by the power at which they were answered, so that a replay can follow its plug.
//!
//! The marks say which power an action began with, and its power command says where that ended. No word or format of
//! any device is known here.
//!
//! - From the recorded actions and exit codes, fencelab infers the plug's state at the time of each answer. The replay then
//!   gives the answer that matches the emulated plug's true state.
//! - A power command is the request in which `off` and `on` differ, or a request that only `reboot` sends. At a console,
//!   the command takes effect with its last confirmation. If `off` and `on` send the same request and the status changes
//!   each time, that request is a toggle.
//! - A command without an answer ends where a known query begins, even if each is a single byte. A request that carries the
//!   login, as in RIBCL, may still be a query or a command.
//! - A word that differs between two identical calls, such as a random id, may have any value. Otherwise, a request must
//!   match the recording, or the result is not observed.

mod signs;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use super::request::{Purpose, RecordedRequest, RequestKey};
use super::table::RecordedCall;
use super::timeline::TimedEffect;
use crate::fault::RequestKind;
use crate::plant::{Power, PowerCommand};
use crate::time::change_between;

/// What one recorded request has to do with the power.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PowerRow {
    /// The power at which it was answered, if that is known.
    pub(super) power: Option<Power>,
    /// Whether the marks give that power. After a command, it is only assumed that the plug has followed.
    pub(super) is_marked: bool,
    /// Whether its answer shows that power.
    pub(super) shows_power: bool,
    /// The power that its answer reports. The answer to a command may report the goal.
    pub(super) reports: Option<Power>,
    /// The power command that takes effect with it.
    pub(super) command: Option<PowerCommand>,
}

impl PowerRow {
    /// Returns what the request counts as in the scope of faults.
    pub(super) fn kind(self, purpose: Purpose) -> RequestKind {
        match self.command {
            Some(command) => RequestKind::Command(command),
            None if self.shows_power => RequestKind::Status,
            None if purpose == Purpose::Login => RequestKind::Session,
            None => RequestKind::Other,
        }
    }
}

/// What the recordings of one plug show about its power.
#[derive(Clone, Debug, Default)]
pub struct PowerFacts {
    /// The power commands, each with the name of its request.
    pub commands: Vec<(PowerCommand, String)>,
    /// The time that the plug needs to go off.
    pub off_delay: Duration,
    /// The time that the plug needs to come on.
    pub on_delay: Duration,
    /// The requests whose answers follow the power.
    pub readings: Vec<PowerReading>,
    /// Whether a power command takes effect only with a further request.
    pub has_confirmations: bool,
    /// Whether `off` and `on` send the same requests.
    pub is_toggle: bool,
}

/// A request whose answer follows the power.
#[derive(Clone, Debug)]
pub struct PowerReading {
    /// The name of the request.
    pub request: String,
    /// Its answer while the plug is on. An error is an empty text.
    pub on: String,
    /// Its answer while the plug is off.
    pub off: String,
}

/// The requests of a recording, sorted by power.
#[derive(Debug, Default)]
pub(super) struct PowerRows {
    /// One for each request.
    pub(super) rows: Vec<PowerRow>,
    pub(super) facts: PowerFacts,
}

/// The requests with which `off` or `on` switches. The command takes effect with the last one.
struct CommandSequence<'a> {
    keys: Vec<RequestKey<'a>>,
    /// The index of the last one.
    index: usize,
    command: PowerCommand,
    goal: Power,
}

impl PowerRows {
    /// `effects` must have only the moves that the marks give.
    pub(super) fn new(
        requests: &[RecordedRequest],
        effects: &[TimedEffect],
        calls: &[RecordedCall<'_>],
    ) -> Self {
        let mut sorted = Self { rows: vec![PowerRow::default(); requests.len()], ..Self::default() };
        let sequences = sorted.find_commands(requests, effects, calls);

        let mut last_answers = Vec::new();
        for call in calls {
            last_answers.extend(sorted.sort_call(requests, call));
        }
        sorted.find_readings(requests, effects, &last_answers);
        sorted.find_reporting_commands(requests, &sequences);
        for (_, range) in calls {
            sorted.measure_delay(requests, range.clone());
        }
        sorted
    }

    fn find_commands<'a>(
        &mut self,
        requests: &'a [RecordedRequest],
        effects: &[TimedEffect],
        calls: &[RecordedCall<'_>],
    ) -> Vec<CommandSequence<'a>> {
        let reading =
            calls.iter().filter(|(action, _)| action.only_reads).flat_map(|(_, range)| range.clone());
        let harmless = BTreeSet::from_iter(reading.map(|index| requests[index].key()));
        for (index, request) in requests.iter().enumerate() {
            let by_marks = match effects[index].moves.as_slice() {
                _ if harmless.contains(&request.key()) => None,
                [] => None,
                [(_, Power::Off)] => Some(PowerCommand::Off),
                [(_, Power::On)] => Some(PowerCommand::On),
                _ => Some(PowerCommand::Cycle),
            };
            self.rows[index].command = request.command.or(by_marks);
        }

        let mut sequences = Vec::new();
        for (action, range) in calls {
            if let [goal] = action.brings.as_slice() {
                sequences.extend(self.read_sequence(requests, range.clone(), *goal));
            }
        }
        let [off, on] = [Power::Off, Power::On].map(|goal| sequences.iter().find(|it| it.goal == goal));
        self.facts.is_toggle = off.zip(on).is_some_and(|(off, on)| off.keys == on.keys);
        self.facts.has_confirmations = sequences.iter().any(|it| it.keys.len() > 1);

        if !self.facts.is_toggle {
            for (_, range) in calls.iter().filter(|(action, _)| action.brings.len() > 1) {
                self.find_sequences(requests, range.clone(), &sequences);
            }
        }

        let mut listed = BTreeSet::new();
        for (request, row) in requests.iter().zip(&self.rows) {
            if let Some(command) = row.command.filter(|it| listed.insert((it.name(), &request.name))) {
                self.facts.commands.push((command, request.name.clone()));
            }
        }
        sequences
    }

    /// Returns the command of an `off` or an `on`. Its earlier attempts become commands too.
    fn read_sequence<'a>(
        &mut self,
        requests: &'a [RecordedRequest],
        call: Range<usize>,
        goal: Power,
    ) -> Option<CommandSequence<'a>> {
        let (last, command) =
            call.clone().rev().find_map(|index| Some((index, self.rows[index].command?)))?;
        let mut keys = Vec::new();
        for index in call.start..=last {
            let key = requests[index].key();
            if key == requests[last].key() {
                self.rows[index].command = Some(command);
            } else if requests[index].purpose == Purpose::Command && !keys.contains(&key) {
                keys.push(key);
            }
        }
        keys.push(requests[last].key());
        Some(CommandSequence { keys, index: last, command, goal })
    }

    /// Gives the requests of a reboot the effects that they have in `off` and `on`.
    fn find_sequences(
        &mut self,
        requests: &[RecordedRequest],
        reboot: Range<usize>,
        sequences: &[CommandSequence<'_>],
    ) {
        let mut sent = Vec::new();
        for index in reboot {
            let key = requests[index].key();
            if sequences.iter().any(|sequence| sequence.keys.contains(&key)) {
                sent.push(key);
                let completed = sequences.iter().find(|sequence| sent.ends_with(&sequence.keys));
                // A command of the reboot's own may end with the same confirmation as the others.
                let is_confirmation = sequences.iter().all(|it| it.keys.last() == Some(&key));
                let own = self.rows[index].command.filter(|_| is_confirmation);
                self.rows[index].command = completed.map(|sequence| sequence.command).or(own);
            }
        }
    }

    /// Notes the power during a call. Returns the last answer to each request before and after each command.
    fn sort_call(&mut self, requests: &[RecordedRequest], (action, call): &RecordedCall<'_>) -> Vec<usize> {
        let mut power = action.power_at_start();
        let mut is_marked = true;
        let mut last_answers = Vec::new();
        let mut start = call.start;
        while start < call.end {
            let command = (start..call.end).find(|index| self.rows[*index].command.is_some());
            let end = command.map_or(call.end, |index| index + 1);
            let last = BTreeMap::from_iter((start..end).map(|index| (requests[index].key(), index)));

            for (index, request) in (start..end).zip(&requests[start..end]) {
                // An agent asks until it sees the new power, so only its last reading is sure to have that.
                let is_known = is_marked || last[&request.key()] == index;
                let row = &mut self.rows[index];
                row.power = request.shows.or(power.filter(|_| is_known));
                row.is_marked = request.shows.is_some() || is_marked && power.is_some();
                row.shows_power = request.shows.is_some();
            }
            last_answers.extend(last.into_values());

            power = command.and_then(|index| PowerCommand::goal(self.rows[index].command?));
            is_marked = false;
            start = end;
        }
        last_answers
    }

    /// Finds the requests whose answers differ by the power, and not by chance.
    fn find_readings(
        &mut self,
        requests: &[RecordedRequest],
        effects: &[TimedEffect],
        last_answers: &[usize],
    ) {
        let key = |index: usize| (effects[index].plug.as_deref(), requests[index].key());
        let mut samples: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for &index in last_answers {
            let may_read = matches!(requests[index].purpose, Purpose::Read | Purpose::Unknown);
            if may_read && self.rows[index].command.is_none() {
                samples.entry(key(index)).or_default().push(index);
            }
        }

        let mut readings = BTreeSet::new();
        for (asked, indexes) in samples {
            let [on, off] = [Power::On, Power::Off].map(|power| self.best_answers(requests, &indexes, power));
            if let (Some(last_on), Some(last_off)) = (on.last(), off.last())
                && signs::tell_apart(&on, &off)
            {
                readings.insert(asked);
                self.facts.readings.push(PowerReading {
                    request: requests[indexes[0]].name.clone(),
                    on: (*last_on).to_owned(),
                    off: (*last_off).to_owned(),
                });
            }
        }

        for (index, row) in self.rows.iter_mut().enumerate() {
            row.shows_power |= readings.contains(&key(index));
            row.reports = row.power.filter(|_| row.shows_power);
        }
    }

    /// Returns the answers at a power: those that the marks vouch for, or else the others.
    fn best_answers<'a>(
        &self,
        requests: &'a [RecordedRequest],
        indexes: &[usize],
        power: Power,
    ) -> Vec<&'a str> {
        let at_power = indexes.iter().filter(|index| self.rows[**index].power == Some(power));
        let has_marked = at_power.clone().any(|index| self.rows[*index].is_marked);
        let best = at_power.filter(|index| self.rows[**index].is_marked == has_marked);
        best.map(|index| requests[*index].answer.as_deref().unwrap_or_default()).collect()
    }

    /// Some devices answer a command as they answer a query. An agent may then rely on that answer.
    fn find_reporting_commands(&mut self, requests: &[RecordedRequest], sequences: &[CommandSequence<'_>]) {
        let answer = |goal| requests[sequences.iter().find(|it| it.goal == goal)?.index].answer.as_deref();
        let (Some(on), Some(off)) = (answer(Power::On), answer(Power::Off)) else { return };
        if self.facts.readings.iter().any(|reading| reading.on == on && reading.off == off) {
            for row in self.rows.iter_mut().filter(|row| row.command.is_some()) {
                row.reports = row.command.and_then(PowerCommand::goal);
            }
        }
    }

    /// Takes the time after which the readings of a call have shown the result of its last command.
    fn measure_delay(&mut self, requests: &[RecordedRequest], call: Range<usize>) {
        let Some(command) = call.clone().rfind(|index| self.rows[*index].command.is_some()) else { return };
        let readings = (command + 1..call.end).filter(|index| self.rows[*index].shows_power);
        let Some(last) = readings.clone().next_back().map(|index| &requests[index]) else { return };

        let polls =
            Vec::from_iter(readings.map(|index| &requests[index]).filter(|it| it.key() == last.key()));
        let Some(last_old) = polls.iter().rposition(|poll| poll.answer != last.answer) else { return };
        let [low, high] =
            [last_old, last_old + 1].map(|at| polls[at].at.saturating_sub(requests[command].at));
        let delay = match self.rows[command].command.and_then(PowerCommand::goal) {
            Some(Power::Off) => &mut self.facts.off_delay,
            Some(Power::On) => &mut self.facts.on_delay,
            None => return,
        };
        // Even in a recording without times, the change comes after the command.
        *delay = change_between(low, high).max(Duration::from_millis(1)).max(*delay);
    }
}

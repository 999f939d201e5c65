//! The times of one recording: how long its answers took, and when they changed after each command.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::Range;
use std::time::Duration;

use super::by_power::{PowerFacts, PowerRows};
use super::marks::{self, MarkedPart};
use super::purposes;
use super::request::{Purpose, RecordedRequest, RequestKey};
use super::table::{KnownEffect, ReplaySource, TableFindings, TableRow};
use super::volatile::VolatileWords;
use crate::plant::Power;
use crate::spec::PlantSpec;
use crate::time::{AnswerTimes, PowerStep, change_between, early_reads};
use crate::wording;

/// The requests of a recording of any protocol, with their times and their effects on the power.
#[derive(Debug)]
pub struct Timeline {
    pub(super) requests: Vec<RecordedRequest>,
    /// One for each request.
    pub(super) effects: Vec<TimedEffect>,
    /// The time for a step of a login that a replay makes afresh.
    pub(super) handshake: Option<Duration>,
    /// The requests of the other recordings. Their indexes follow those of `requests`.
    pub(super) table: Vec<TableRow>,
    /// The power commands of all recordings that are known by their effect, each by its index.
    pub(super) known_commands: Vec<usize>,
    pub(super) volatile: VolatileWords,
    /// As [`ReplaySource::other_plug`].
    pub(super) other_plug: Option<String>,
    /// As [`ReplaySource::follows_plug`].
    pub(super) follows_plug: bool,
    /// The requests of all recordings, sorted by power.
    pub(super) power: PowerRows,
}

/// What a request has to do with the power.
#[derive(Clone, Debug, Default)]
pub(super) struct TimedEffect {
    pub(super) plug: Option<String>,
    /// The changes of power that follow it, each with its delay.
    pub(super) moves: Vec<(Duration, Power)>,
    /// The time after the last command from which the device gives this answer.
    pub(super) due: Duration,
    /// The time after the last command at which the recording ends, if the plug had not followed by then.
    pub(super) known_until: Option<Duration>,
    /// Whether the same read shows another power later, without a further command.
    is_early: bool,
    /// Whether its answer also holds on the other side of a command.
    pub(super) is_steady: bool,
}

/// The moment at which a repeated read gets another answer.
struct AnswerChange {
    after: Duration,
    /// The reads from then on.
    new: Vec<usize>,
    /// Whether the answers differ in a state of power, and not just in anything.
    is_of_power: bool,
}

impl Timeline {
    /// Returns whether the recorded client has made no request, as when its login was refused.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }

    /// Returns whether the device has answered, without an error, any request that is not known to be a read or a login.
    #[must_use]
    pub fn may_have_written(&self) -> bool {
        self.requests.iter().any(|request| request.purpose.is_fixed() && request.answer.is_some())
    }

    /// Makes the plugs and the logins of an emulated device as slow as the recorded ones. Its other answers come at once.
    pub(crate) fn give_times_to(&self, plant: &mut PlantSpec) {
        let delay = |wanted: Power| {
            let moves = self.effects.iter().filter_map(|effect| effect.moves.first());
            moves.filter(|(_, power)| *power == wanted).map(|(delay, _)| *delay).max().unwrap_or_default()
        };
        let timing = &mut plant.timing;
        (timing.off, timing.soft_off, timing.on) = (delay(Power::Off), delay(Power::Off), delay(Power::On));
        let login = Self::answer_times(std::slice::from_ref(self)).login;
        plant.answers = AnswerTimes { login, ..AnswerTimes::default() };
    }

    pub(crate) fn new(
        source: ReplaySource<'_>,
        mut requests: Vec<RecordedRequest>,
        handshake: Option<Duration>,
    ) -> Self {
        let actions = marks::parts(source.transcript);
        let owners: Vec<usize> =
            (requests.iter()).map(|request| marks::part_at(&actions, request.line)).collect();
        let mut calls = Vec::new();
        let mut start = 0;
        for owned in owners.chunk_by(|left, right| left == right) {
            calls.push((&actions[owned[0]], start..start + owned.len()));
            start += owned.len();
        }

        purposes::correct_logins(&mut requests, &calls);
        let TableFindings { effects: known, volatile } = TableFindings::compare(&mut requests, &calls);
        let is_command = |index: &usize| known[*index].is_some_and(|effect| effect != KnownEffect::Reads);
        let mut timeline = Self {
            effects: vec![TimedEffect::default(); requests.len()],
            known_commands: (0..requests.len()).filter(is_command).collect(),
            requests,
            handshake,
            table: Vec::new(),
            volatile,
            other_plug: source.other_plug.map(str::to_owned),
            follows_plug: source.follows_plug,
            power: PowerRows::default(),
        };
        for (action, range) in &calls {
            timeline.read_action(range.clone(), action, &known[range.clone()]);
            if action.line > source.last_line {
                timeline.table.extend(TableRow::of_call(action, &timeline.requests[range.clone()]));
            }
        }
        timeline.power = PowerRows::new(&timeline.requests, &timeline.effects, &calls);
        let own_count = timeline.requests.len() - timeline.table.len();
        timeline.requests.truncate(own_count);
        timeline.effects.truncate(own_count);

        let states = timeline.states();
        let restless = timeline.restless_reads();
        let previous = timeline.previous_reads();
        for command in 0..timeline.requests.len() {
            if timeline.requests[command].purpose == Purpose::Command {
                let changes = timeline.changes_after(command, &states, &owners, &restless);
                timeline.time_command(command, &changes, &owners);
                timeline.limit_open_end(command, &states, &previous);
            }
        }
        timeline.find_early_reads(&states);
        timeline.find_steady_reads();
        timeline
    }

    /// Returns what the recordings show about the power of their plug.
    #[must_use]
    pub fn power_facts(&self) -> &PowerFacts {
        &self.power.facts
    }

    /// Returns whether the request in this line reads a plug that follows its command later.
    #[must_use]
    pub fn is_still_switching(&self, line: usize) -> bool {
        self.requests
            .iter()
            .zip(&self.effects)
            .any(|(request, effect)| request.line == line && effect.is_early)
    }

    /// Returns the states that the recording shows for its plugs, each with its time and the plug if that is named.
    /// They come in the order of their times, and a state may repeat the one before it.
    #[must_use]
    pub fn power_changes(&self) -> Vec<(Duration, Option<&str>, Power)> {
        let mut changes = Vec::new();
        for (request, effect) in self.requests.iter().zip(&self.effects) {
            let shown = request.shows.map(|power| (Duration::ZERO, power));
            for (after, power) in shown.iter().chain(&effect.moves) {
                changes.push((request.at.saturating_add(*after), effect.plug.as_deref(), *power));
            }
        }
        changes.sort_by_key(|(at, ..)| *at);
        changes
    }

    /// Returns the names of the requests that switch a plug, as far as that is known.
    #[must_use]
    pub fn command_names(&self) -> Vec<String> {
        let commands = self.requests.iter().filter(|request| request.purpose == Purpose::Command);
        commands.map(|request| request.name.clone()).collect()
    }

    /// Returns the median time of each kind of answer. A kind that was not recorded takes that of all.
    #[must_use]
    pub fn answer_times(timelines: &[Self]) -> AnswerTimes {
        let requests = timelines.iter().flat_map(|timeline| &timeline.requests);
        let polls = purposes::varying(requests.clone());
        let mut login: Vec<Duration> = timelines.iter().filter_map(|timeline| timeline.handshake).collect();
        let [mut status, mut command, mut other] = [const { Vec::new() }; 3];
        for request in requests.clone() {
            let times = match request.purpose {
                Purpose::Login => &mut login,
                Purpose::Command => &mut command,
                _ if request.shows.is_some() || polls.contains(&request.key()) => &mut status,
                _ => &mut other,
            };
            times.extend(request.took);
        }

        let usual = median(requests.filter_map(|request| request.took).collect()).unwrap_or_default();
        let [login, status, command, other] =
            [login, status, command, other].map(|it| median(it).unwrap_or(usual));
        AnswerTimes { login, status, command, other }
    }

    /// Returns a request of the recording or of the table, with its plug.
    pub(super) fn request(&self, index: usize) -> (&RecordedRequest, Option<&str>) {
        match index.checked_sub(self.requests.len()) {
            Some(row) => (&self.table[row].request, self.table[row].plug.as_deref()),
            None => (&self.requests[index], self.effects[index].plug.as_deref()),
        }
    }

    fn read_action(&mut self, range: Range<usize>, action: &MarkedPart, known: &[Option<KnownEffect>]) {
        let commands = purposes::assign(&mut self.requests[range.clone()], action, known);
        let effects = &mut self.effects[range];
        effects.iter_mut().for_each(|effect| effect.plug.clone_from(&action.plug));
        if !action.has_switched() {
            return;
        }

        // A single command for a reboot brings both states.
        for (index, power) in action.brings.iter().enumerate() {
            if let Some(command) = commands.get(index).or(commands.last()) {
                effects[*command].moves.push((Duration::ZERO, *power));
            }
        }
    }

    /// Returns the answered reads of a range, grouped by what they ask.
    fn reads(&self, range: Range<usize>) -> BTreeMap<RequestKey<'_>, Vec<usize>> {
        let mut reads: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for index in range {
            let request = &self.requests[index];
            if request.purpose == Purpose::Read && request.answer.is_some() {
                reads.entry(request.key()).or_default().push(index);
            }
        }
        reads
    }

    /// Returns the states of power that each read shows, if they ever change. Clocks and loads in the same
    /// answer then do not count as a change.
    fn states(&self) -> Vec<Option<String>> {
        let mut states = vec![None; self.requests.len()];
        for reads in self.reads(0..self.requests.len()).values() {
            let shown: Vec<String> = reads.iter().map(|index| shown_states(&self.requests[*index])).collect();
            if shown.iter().any(|state| *state != shown[0]) {
                reads.iter().zip(shown).for_each(|(index, state)| states[*index] = Some(state));
            }
        }
        states
    }

    /// Returns the requests from `start` up to the next command.
    pub(super) fn until_command(&self, start: usize) -> Range<usize> {
        let later = self.requests[start..].iter();
        start..start + later.take_while(|request| request.purpose != Purpose::Command).count()
    }

    /// Returns for each request whether its answer has changed before any command, as that of a clock does.
    fn restless_reads(&self) -> Vec<bool> {
        let varying = purposes::varying(&self.requests[self.until_command(0)]);
        self.requests.iter().map(|request| varying.contains(&request.key())).collect()
    }

    /// Returns for each answered read the one before it that has asked the same.
    fn previous_reads(&self) -> HashMap<usize, usize> {
        let reads = self.reads(0..self.requests.len());
        reads.values().flat_map(|same| same.windows(2)).map(|pair| (pair[1], pair[0])).collect()
    }

    /// Returns the changes of the answers up to the next command. `owners` has the action of each request.
    fn changes_after(
        &self,
        command: usize,
        states: &[Option<String>],
        owners: &[usize],
        restless: &[bool],
    ) -> Vec<AnswerChange> {
        let mut changes = Vec::new();
        for reads in self.reads(self.until_command(command + 1)).into_values() {
            let is_of_power = states[reads[0]].is_some();
            for place in 1..reads.len() {
                let pair = [reads[place - 1], reads[place]];
                let [old, new] = pair.map(|index| &self.requests[index]);
                let has_changed = if is_of_power {
                    states[pair[0]] != states[pair[1]]
                } else {
                    old.answer != new.answer && !restless[pair[1]] && owners[pair[1]] == owners[command]
                };
                if has_changed {
                    let [low, high] =
                        [old, new].map(|read| read.at.saturating_sub(self.requests[command].at));
                    // Even in a recording without times, the change comes after the command.
                    let after = change_between(low, high).max(Duration::from_nanos(1));
                    changes.push(AnswerChange { after, new: reads[place..].to_vec(), is_of_power });
                }
            }
        }
        changes.sort_by_key(|change| change.new[0]);
        changes
    }

    fn time_command(&mut self, command: usize, changes: &[AnswerChange], owners: &[usize]) {
        for change in changes {
            change.new.iter().for_each(|index| self.effects[*index].due = change.after);
        }

        let later = self.until_command(command + 1);
        let mut shown: Vec<(Duration, Power)> =
            later.filter_map(|index| Some((self.effects[index].due, self.requests[index].shows?))).collect();
        if !shown.is_empty() {
            shown.dedup_by_key(|(_, power)| *power);
            self.effects[command].moves = shown;
            return;
        }

        // If the action itself has seen the power change, later changes only show the node booting.
        let mut of_power = changes.iter().filter(|change| change.is_of_power);
        let in_action = of_power.clone().rfind(|change| owners[change.new[0]] == owners[command]);
        let change = in_action.or(of_power.next_back()).or(changes.last());
        let plug = self.effects[command].plug.clone();
        if let (Some(change), Some((after, power))) = (change, self.effects[command].moves.last_mut()) {
            *after = change.after;
            let power = *power;
            for index in &change.new {
                self.requests[*index].shows = Some(power);
                self.effects[*index].plug.clone_from(&plug);
            }
        }
    }

    /// Notes where the knowledge ends, if no read after a command has shown its result.
    fn limit_open_end(
        &mut self,
        command: usize,
        states: &[Option<String>],
        previous: &HashMap<usize, usize>,
    ) {
        let later = self.until_command(command + 1);
        let mut results = Vec::new();
        for reads in self.reads(later.clone()).into_values() {
            let (Some(old), Some(&last)) = (previous.get(&reads[0]), reads.last()) else {
                continue;
            };
            let mut earlier = reads.iter().chain([old]);
            results.push(match &states[last] {
                Some(state) => wording::is_at_rest(state) && earlier.any(|it| states[*it] != states[last]),
                None => earlier.any(|it| self.requests[*it].answer != self.requests[last].answer),
            });
        }
        if results.is_empty() || results.contains(&true) {
            return;
        }

        let end = self.requests[later.end - 1].at.saturating_sub(self.requests[command].at);
        for index in later.filter(|index| self.requests[*index].purpose == Purpose::Read) {
            self.effects[index].known_until = Some(end);
        }
    }

    fn find_early_reads(&mut self, states: &[Option<String>]) {
        let steps = Vec::from_iter(self.requests.iter().zip(states).map(|(request, state)| PowerStep {
            is_command: request.purpose == Purpose::Command,
            read: state.as_ref().map(|state| (request.key(), state)),
        }));
        for (effect, is_early) in self.effects.iter_mut().zip(early_reads(&steps)) {
            effect.is_early = is_early;
        }
    }

    /// A read is only known to say nothing about the power if another one has shown the change.
    fn find_steady_reads(&mut self) {
        let polls: HashSet<_> = purposes::varying(&self.requests);
        for (request, effect) in self.requests.iter().zip(&mut self.effects) {
            effect.is_steady = match request.purpose {
                Purpose::Login | Purpose::Unrelated => true,
                Purpose::Read => {
                    !polls.is_empty() && !polls.contains(&request.key()) && shown_states(request).is_empty()
                }
                Purpose::Command | Purpose::Unknown => false,
            };
        }
    }
}

fn shown_states(request: &RecordedRequest) -> String {
    match request.shows {
        Some(power) => power.to_string(),
        None => wording::states(request.answer.as_deref().unwrap_or_default()),
    }
}

/// Returns the lower median, which a single lost datagram does not move.
pub(crate) fn median(mut times: Vec<Duration>) -> Option<Duration> {
    times.sort_unstable();
    times.get(times.len().checked_sub(1)? / 2).copied()
}

//! Chooses the recorded answer to each request, by one rule for all protocols.
//!
//! Commands come once each, and those of one plug in their order. Reads and logins between them may come more or less often than
//! recorded, and the time since the last command decides which power a read shows. A read that the recording lacks
//! gets the answer that another recording has for it at the same power.

mod false_states;
mod following;
mod other_plug;
mod played;

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use super::request::{Purpose, RecordedRequest};
use super::timeline::Timeline;
use super::volatile::{ECHO, VolatileWords};
use crate::face::FaceContext;
use crate::face::divergence::{DivergenceKind, ReplayDivergence, ReplayOutcome};
use crate::plant::{Power, PowerCause};
use crate::time::Pace;
use crate::wording;

pub(crate) use played::{FalseState, Interruption, PlayedRequest};

/// The number of divergences that are kept. Only the first few explain anything.
const DIVERGENCE_LIMIT: usize = 256;
/// The usual time between two polls, by which the last one may move from run to run.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Says whether a request is the recorded one with this index.
pub(crate) type Matcher<'a> = &'a dyn Fn(usize) -> bool;

/// A request that has got no recorded answer.
pub(crate) struct StrayRequest<'a> {
    /// Its name in messages, without secrets.
    pub(crate) name: String,
    /// As [`RecordedRequest::content`].
    pub(crate) content: &'a str,
    /// Whether a standard says that it switches a plug.
    pub(crate) is_command: bool,
}

/// The position of a client in a recording.
#[derive(Debug)]
pub(crate) struct Playback {
    timeline: Timeline,
    is_played: Vec<bool>,
    /// The commands and the unknown requests that have not come yet.
    pending: BTreeSet<usize>,
    /// The request that the recorded client sent next.
    next: usize,
    /// The first request after the last command, and when that command came.
    since: (usize, Duration),
    /// The time after that command from which the answers no longer change.
    settled_after: Duration,
    /// The plug of the last command, by its index, and the state to which that command leads.
    goal: Option<(usize, Power)>,
    /// The goal of the command before it, if the client has not waited for that. The recorded client has, so the
    /// recorded answers still show a state that the plug has never reached.
    missed_goal: Option<(usize, Power)>,
    /// When the last request came.
    now: Duration,
    /// Whether the request that is played next only lends its answer to a similar one.
    is_borrowing: bool,
    outcome: ReplayOutcome,
}

impl Playback {
    pub(crate) fn new(timeline: Timeline) -> Self {
        Self {
            is_played: vec![false; timeline.requests.len()],
            pending: fixed_requests(&timeline),
            timeline,
            next: 0,
            settled_after: Duration::ZERO,
            since: (0, Duration::ZERO),
            goal: None,
            missed_goal: None,
            now: Duration::ZERO,
            is_borrowing: false,
            outcome: ReplayOutcome::default(),
        }
    }

    /// Returns the index of the request that the recorded client sent next. The first follows the last.
    pub(crate) fn upcoming(&self) -> usize {
        if self.next < self.is_played.len() { self.next } else { 0 }
    }

    pub(crate) fn purpose(&self, index: usize) -> Purpose {
        self.timeline.request(index).0.purpose
    }

    /// Returns whether a request belongs to another recording.
    pub(crate) fn is_of_table(&self, index: usize) -> bool {
        index >= self.is_played.len()
    }

    pub(crate) fn volatile(&self) -> &VolatileWords {
        &self.timeline.volatile
    }

    /// Returns the time for a step of a login that is made afresh.
    pub(crate) fn handshake(&self) -> Duration {
        self.timeline.handshake.unwrap_or_default()
    }

    /// Finds the recorded request that answers this one, and plays it.
    pub(crate) fn follow(
        &mut self,
        now: Duration,
        matches: Matcher<'_>,
        context: &mut FaceContext<'_>,
    ) -> Option<PlayedRequest> {
        let index = self.find(now, matches, context)?;
        Some(self.play(now, index, context))
    }

    /// Returns the index of the recorded request that answers this one.
    pub(crate) fn find(
        &mut self,
        now: Duration,
        matches: Matcher<'_>,
        context: &FaceContext<'_>,
    ) -> Option<usize> {
        if self.follows_plug(context) {
            return self.find_by_power(matches, context.plant);
        }

        let count = self.is_played.len();
        let is_over =
            || (self.next..count).all(|index| self.purpose(index) == Purpose::Login && !matches(index));
        if context.repeats && count > 0 && self.pending.is_empty() && is_over() && matches(0) {
            self.is_played.fill(false);
            self.pending = fixed_requests(&self.timeline);
            (self.next, self.since) = (0, (0, now));
            (self.goal, self.missed_goal) = (None, None);
        }

        let fixed = self.next_fixed();
        if fixed == Some(self.next) && matches(self.next) {
            return fixed;
        }
        self.find_read(now, self.since.0..fixed.unwrap_or(count), matches, context.pace)
            .filter(|index| !self.is_outdated(now, *index, context.pace))
            .or_else(|| fixed.filter(|index| matches(*index)))
            .or_else(|| self.find_parallel(matches))
            .or_else(|| {
                self.nearest(0..count)
                    .find(|index| self.timeline.effects[*index].is_steady && matches(*index))
            })
            .or_else(|| self.find_in_table(matches, context))
    }

    /// Finds a login of another recording, or a read that it has seen at the present power of the plug.
    fn find_in_table(&self, matches: Matcher<'_>, context: &FaceContext<'_>) -> Option<usize> {
        let Timeline { requests, effects, table, .. } = &self.timeline;
        let plug = effects.first()?.plug.as_deref();
        let place = plug.and_then(|name| context.plant.index(name)).unwrap_or(0);
        // The plug of the replay is a guess if the recording does not show what a command has led to.
        let has_commands = requests.iter().any(|request| request.purpose == Purpose::Command);
        let is_known = effects.iter().all(|effect| effect.known_until.is_none())
            && (!has_commands || effects.iter().any(|effect| !effect.moves.is_empty()));
        let present = context.plant.plugs().get(place).map(|it| it.power());
        let power = present.filter(|_| is_known);

        (requests.len()..).zip(table).find_map(|(index, row)| {
            let is_valid = match row.request.purpose {
                Purpose::Login => true,
                Purpose::Read if row.plug.is_some() && row.plug == self.timeline.other_plug => {
                    row.power == present
                }
                Purpose::Read => row.plug.as_deref() == plug && power.is_some() && row.power == power,
                Purpose::Unrelated | Purpose::Command | Purpose::Unknown => false,
            };
            (is_valid && matches(index)).then_some(index)
        })
    }

    /// Returns whether a client waits longer for the plug than the recorded one, which never saw it switch.
    fn is_outdated(&self, now: Duration, index: usize, pace: Pace) -> bool {
        let Some(end) = self.timeline.effects[index].known_until else { return false };
        let is_later = now.saturating_sub(self.since.1) > pace.stretch(end) + POLL_INTERVAL;
        self.is_played[index] && (pace == Pace::INSTANT || is_later)
    }

    fn next_fixed(&self) -> Option<usize> {
        self.pending.first().copied()
    }

    fn next_command(&self) -> Option<usize> {
        self.pending.iter().copied().find(|index| self.purpose(*index) == Purpose::Command)
    }

    fn unplayed(&self) -> impl Iterator<Item = usize> {
        (0..self.is_played.len()).filter(|index| !self.is_played[*index])
    }

    /// Returns the requests of a range that are still to come, and then the earlier ones backwards.
    fn nearest(&self, range: Range<usize>) -> impl Iterator<Item = usize> + use<> {
        (self.next.max(range.start)..range.end).chain((range.start..self.next.min(range.end)).rev())
    }

    fn find_read(
        &self,
        now: Duration,
        range: Range<usize>,
        matches: Matcher<'_>,
        pace: Pace,
    ) -> Option<usize> {
        let Timeline { requests, effects, .. } = &self.timeline;
        let mut same =
            self.nearest(range).filter(|index| !self.purpose(*index).is_fixed() && matches(*index));
        let nearest = same.next()?;
        // A recorded error comes in its turn, because nothing says how long it would have lasted.
        let is_error = requests[nearest].answer.is_none() && !self.is_played[nearest];
        if pace == Pace::INSTANT || is_error || self.since.0 == 0 || self.purpose(nearest) != Purpose::Read {
            return Some(nearest);
        }

        let elapsed = now.saturating_sub(self.since.1);
        let is_final = effects[nearest].due == self.settled_after && requests[nearest].answer.is_some();
        if is_final && pace.stretch(self.settled_after) <= elapsed {
            return Some(nearest);
        }
        let due = std::iter::once(nearest).chain(same).filter(|index| {
            requests[*index].answer.is_some() && pace.stretch(effects[*index].due) <= elapsed
        });
        due.min_by_key(|index| std::cmp::Reverse(effects[*index].due)).or(Some(nearest))
    }

    /// Finds a request that is out of turn only among those of other plugs, or among those that ran beside it.
    fn find_parallel(&self, matches: Matcher<'_>) -> Option<usize> {
        let count = self.is_played.len();
        let is_allowed = |index: &usize| {
            let fixed = (0..count).filter(|other| other != index && self.purpose(*other).is_fixed());
            let mut swapped = fixed.filter(|other| self.is_played[*other] != (other < index)).peekable();
            swapped.peek().is_some() && swapped.all(|other| self.may_swap(*index, other))
        };
        let repeatable = (0..count).rev().filter(|it| self.is_played[*it] && !self.purpose(*it).is_fixed());
        self.unplayed().chain(repeatable).filter(|index| matches(*index)).find(is_allowed)
    }

    /// Returns whether two recorded requests may come in either order.
    fn may_swap(&self, one: usize, other: usize) -> bool {
        let [(one, one_plug), (other, other_plug)] = [one, other].map(|index| self.timeline.request(index));
        match (&one.target, &other.target) {
            (Some(target), Some(other_target)) if target == other_target => false,
            // The marks of an agent's action may say that both are about one plug all the same.
            (Some(_), Some(_)) if one_plug.is_none() || one_plug != other_plug => true,
            _ => one.runs_beside(other),
        }
    }

    /// Notes that a recorded request has come, and lets the power follow it.
    pub(crate) fn play(
        &mut self,
        now: Duration,
        index: usize,
        context: &mut FaceContext<'_>,
    ) -> PlayedRequest {
        let played = PlayedRequest::as_recorded(index, self.kind(index));
        self.note_recorded(index);
        self.now = now;
        self.outcome.answered += 1;
        if self.is_of_table(index) {
            self.outcome.further += 1;
            return played;
        }

        self.outcome.further += usize::from(self.is_played[index]);
        self.is_played[index] = true;
        self.pending.remove(&index);
        if self.follows_plug(context) {
            return self.play_by_power(now, index, context);
        }

        if self.next_fixed().is_none_or(|fixed| index < fixed) {
            self.next = self.next.max(index + 1);
        }
        if self.purpose(index) == Purpose::Command {
            self.since = (self.since.0.max(index + 1), now);
            let dues = self.timeline.until_command(self.since.0).map(|read| self.timeline.effects[read].due);
            self.settled_after = dues.max().unwrap_or_default();
        }
        self.note_check(now, index, context.pace);
        self.move_plug(now, index, context);
        played
    }

    /// Notes whether the client looks at the result of its first power command, as the recorded one did.
    fn note_check(&mut self, now: Duration, index: usize, pace: Pace) {
        let Timeline { requests, effects, .. } = &self.timeline;
        let is_switching = !effects[index].moves.is_empty();
        if is_switching && self.goal.is_none() {
            let mut later = self.timeline.until_command(index + 1).map(|read| &requests[read]);
            let read = later.find(|read| read.purpose == Purpose::Read && read.answer.is_some());
            let shown_after = read.map(|read| read.end().saturating_sub(requests[index].at));
            self.outcome.unchecked_until = shown_after.map(|after| now.saturating_add(pace.stretch(after)));
            return;
        }

        let Some(until) = self.outcome.unchecked_until.filter(|until| *until != Duration::MAX) else {
            return;
        };
        if is_switching {
            self.outcome.unchecked_until = (now < until).then_some(Duration::MAX);
        } else if requests[index].purpose == Purpose::Read {
            self.outcome.unchecked_until = None;
        }
    }

    fn move_plug(&mut self, now: Duration, index: usize, context: &mut FaceContext<'_>) {
        let effect = &self.timeline.effects[index];
        let place = self.plug_of(index, context.plant);
        let Some(plug) = context.plant.plugs().get(place) else { return };
        let name = plug.name().to_owned();

        if let Some(&(_, power)) = effect.moves.last() {
            let is_missed =
                |goal: &(usize, Power)| *goal == (place, power.opposite()) && plug.power() == power;
            self.missed_goal = self.goal.replace((place, power)).filter(is_missed);
        }

        let mut steps: Vec<(Duration, Power)> = match self.timeline.requests[index].shows {
            Some(power) if power != plug.power() => vec![(now, power)],
            // Without delays, a later change waits for the read that shows it.
            _ => (effect.moves.iter())
                .filter(|(after, _)| context.pace != Pace::INSTANT || after.is_zero())
                .map(|(after, power)| (now.saturating_add(context.pace.stretch(*after)), *power))
                .collect(),
        };
        steps.retain(|(_, power)| self.missed_goal != Some((place, *power)));
        if !steps.is_empty() {
            context.plant.schedule(now, &name, &steps, PowerCause::Request(context.log.next_number()));
        }
    }

    /// Returns what a request without a recorded answer means.
    pub(crate) fn judge(&self, stray: &StrayRequest<'_>, matches: Matcher<'_>) -> DivergenceKind {
        let count = self.is_played.len() + self.timeline.table.len();
        let mut commands = (0..count).filter(|index| self.purpose(*index) == Purpose::Command);
        let is_command = stray.is_command
            || commands.any(|index| {
                let (command, plug) = self.timeline.request(index);
                matches(index) || wording::is_other_command(stray.content, &command.content, plug)
            })
            || self.timeline.known_commands.iter().any(|index| self.is_for_other_plug(stray.content, *index));

        match self.next_command() {
            _ if !is_command => DivergenceKind::Unrecorded,
            // The command is right, but something unknown before it was left out.
            Some(expected) if matches(expected) => DivergenceKind::Unrecorded,
            Some(_) => DivergenceKind::OtherCommand,
            None => DivergenceKind::FurtherCommand,
        }
    }

    /// Returns whether a request is a known command with something else in the place of its plug.
    fn is_for_other_plug(&self, content: &str, command: usize) -> bool {
        let (command, Some(plug)) = self.timeline.request(command) else { return false };
        let [sent, known] = [content, &command.content].map(wording::arguments);
        // In HTTP, only the method may tell a command from a read.
        let has_twin = self
            .timeline
            .requests
            .iter()
            .any(|it| it.purpose == Purpose::Read && it.content == command.content);
        known.len() > 1
            && known.contains(&plug)
            && !has_twin
            && wording::differs_only_in(&sent, &known, |word| word == plug || word == ECHO)
    }

    /// Notes a request without a recorded answer.
    pub(crate) fn refuse(
        &mut self,
        now: Duration,
        stray: StrayRequest<'_>,
        matches: Matcher<'_>,
        context: &mut FaceContext<'_>,
    ) {
        if self.is_draft() {
            return Self::log_unrecorded(now, DivergenceKind::Unrecorded, &stray.name, context);
        }

        let kind = self.judge(&stray, matches);
        let expected = self.expected(kind);
        let mut came = stray.name;
        if expected.as_ref().is_some_and(|(_, name)| *name == came) {
            came += " with other content";
        }
        self.note(now, kind, expected, came, context);
    }

    /// Returns the line and the name of the request in whose place a divergence of this kind has come.
    pub(crate) fn expected(&self, kind: DivergenceKind) -> Option<(usize, String)> {
        let index = if kind.is_finding() { self.next_command()? } else { self.next };
        self.timeline.requests.get(index).map(|request| (request.line, request.name.clone()))
    }

    pub(crate) fn note(
        &mut self,
        at: Duration,
        kind: DivergenceKind,
        expected: Option<(usize, String)>,
        came: String,
        context: &mut FaceContext<'_>,
    ) {
        if self.is_draft() {
            return Self::log_unrecorded(at, kind, &came, context);
        }
        if self.outcome.divergences.len() >= DIVERGENCE_LIMIT {
            return;
        }

        let (line, expected) = expected.unzip();
        let nothing = if kind.is_finding() { "no further power command" } else { "the end of the session" };
        let expected = expected.unwrap_or_else(|| nothing.to_owned());
        self.outcome.divergences.push(ReplayDivergence { at, line, expected, came, kind });
    }

    pub(crate) fn divergences(&self) -> &[ReplayDivergence] {
        &self.outcome.divergences
    }

    /// Returns `None` for a draft, whose client need not follow any one recording.
    pub(crate) fn outcome(&self) -> Option<ReplayOutcome> {
        if self.is_draft() {
            return None;
        }

        let requests = &self.timeline.requests;
        let mut outcome = self.outcome.clone();
        // It is chance whether a goodbye arrives that nobody waits for.
        let awaited = self.unplayed().filter(|index| requests[*index].took.is_some());
        outcome.skipped = awaited.filter(|index| !self.purpose(*index).is_fixed()).count();
        let missing = self.unplayed().filter(|index| self.purpose(*index) == Purpose::Command);
        outcome.missing_commands = missing.map(|index| requests[index].content.replace(ECHO, "")).collect();

        // A client that never got in, or got an invented error, had no chance to send the rest.
        if outcome.answered > 0
            && outcome.divergences.is_empty()
            && let Some(missing) = self.next_command().or_else(|| self.next_fixed())
        {
            let RecordedRequest { line, name, purpose, .. } = &requests[missing];
            outcome.divergences.push(ReplayDivergence {
                at: self.now,
                line: Some(*line),
                expected: name.clone(),
                came: "nothing".to_owned(),
                kind: if *purpose == Purpose::Command {
                    DivergenceKind::MissingCommand
                } else {
                    DivergenceKind::Unrecorded
                },
            });
        }
        Some(outcome)
    }
}

fn fixed_requests(timeline: &Timeline) -> BTreeSet<usize> {
    (0..timeline.requests.len()).filter(|index| timeline.requests[*index].purpose.is_fixed()).collect()
}

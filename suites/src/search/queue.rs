//! Hands out the cases of one agent on one device: those of a baseline, those of its sequence up to the
//! limit, and those that a journal wants played again.

use std::collections::VecDeque;

use super::journal::{CaseResult, History, Known, Replay, StoredCase};
use super::sequence::{Course, Next, Planned, Shown, Tier};
use crate::exec::substitutes::StandIns;
use crate::model::protocol::Options;

/// A case that was handed to a worker.
pub(crate) struct Task {
    /// Its position in the search of this agent on this device, from 0.
    pub(crate) position: u64,
    pub(crate) planned: Planned,
    /// Set if the journal has this case already, as one that broke something.
    pub(crate) replay: Option<Replay>,
}

/// The source of the cases of a queue.
pub(super) enum Source {
    /// There is nothing to play.
    Nothing,
    Sequence(Box<Course>),
    /// The cases under the one fault that was asked for.
    Fixed(std::vec::IntoIter<Planned>),
}

/// The queue of the cases of one agent on one device.
pub(super) struct CaseQueue {
    source: Source,
    /// The options of the base case.
    usual: Options,
    /// The number of cases that the source may still give; `None`: any number.
    left: Option<u64>,
    is_counted: bool,
    /// The position of the next case.
    position: u64,
    history: History,
    /// The cases of a baseline's findings. They come first, and do not count towards the limit.
    baseline: VecDeque<Planned>,
    /// The numbers of the basic and of all planned cases that the device cannot take.
    impossible: (u64, u64),
}

impl CaseQueue {
    pub(super) fn new(
        source: Source,
        usual: Options,
        limit: Option<u64>,
        baseline: VecDeque<Planned>,
    ) -> Self {
        let left = if matches!(source, Source::Nothing) { Some(0) } else { limit };
        CaseQueue {
            source,
            usual,
            left,
            is_counted: limit.is_some(),
            position: 0,
            history: History::default(),
            baseline,
            impossible: (0, 0),
        }
    }

    pub(super) fn course(&self) -> Option<&Course> {
        match &self.source {
            Source::Sequence(sequence) => Some(sequence),
            Source::Nothing | Source::Fixed(_) => None,
        }
    }

    /// Returns the numbers of the basic and of all planned cases.
    pub(super) fn sizes(&self) -> (u64, u64) {
        let (basic, planned) = self.course().map(Course::sizes).unwrap_or_default();
        (basic.saturating_sub(self.impossible.0), planned.saturating_sub(self.impossible.1))
    }

    /// Returns whether the next case must be played even if the time is over.
    pub(super) fn has_required(&self, with_basics: bool) -> bool {
        !self.baseline.is_empty() || (with_basics && self.course().is_some_and(Course::has_basics_first))
    }

    pub(super) fn history(&self) -> &History {
        &self.history
    }

    /// Takes over what earlier sessions played. Returns how many cases with findings the device no longer allows.
    pub(super) fn resume(&mut self, mut history: History, substitutes: &StandIns) -> usize {
        let Some(sequence) = self.course() else { return 0 };
        let impossible = history.prepare(sequence.space(), substitutes);
        self.history = history;
        impossible
    }

    /// Returns a case as a journal stores it.
    pub(super) fn stored(&self, planned: &Planned) -> StoredCase {
        StoredCase::new(planned, &self.usual)
    }

    /// Returns whether cases up to position `last` are still to be handed out.
    pub(super) fn has_more(&self, last: u64) -> bool {
        self.position <= last
            && (self.left != Some(0) || !self.baseline.is_empty() || self.history.has_waiting())
    }

    /// Returns the next case up to position `last`. Cases that passed in an earlier session go to `recall` instead.
    pub(super) fn next(
        &mut self,
        last: u64,
        substitutes: &StandIns,
        recall: &mut dyn FnMut(&Planned, &CaseResult),
    ) -> Next<Task> {
        while self.has_more(last) {
            if let Some(planned) = self.baseline.pop_front() {
                return self.give(planned, None);
            }
            // If time limits the search, it may end at any moment, so earlier findings come first. A search
            // that is limited by cases plays each of them at its old position, so that it finds what it would
            // have found without the interruption. It plays the remaining ones at the end.
            let is_over = self.left == Some(0);
            if (is_over || !self.is_counted || self.history.is_unconfirmed())
                && let Some((planned, replay)) = self.history.take_waiting(is_over)
            {
                return self.give(planned, Some(replay));
            }
            if self.history.is_unconfirmed() {
                return Next::Wait;
            }
            let planned = match self.next_of_source() {
                Next::Case(planned) => *planned,
                Next::Wait => return Next::Wait,
                Next::Done => {
                    self.left = Some(0);
                    continue;
                }
            };
            // Not every device can take every shape. Such a case does not count.
            if substitutes.for_case(&planned.case).is_none() {
                self.impossible.0 += u64::from(planned.tier == Tier::Basic);
                self.impossible.1 += u64::from(planned.tier != Tier::Extra);
                self.learn(&planned, None);
                continue;
            }
            self.left = self.left.map(|left| left.saturating_sub(1));
            let known =
                if self.history.is_empty() { Known::New } else { self.history.take(&self.stored(&planned)) };
            let shown = match known {
                Known::New => return self.give(planned, None),
                Known::Broken(replay) => return self.give(planned, Some(replay)),
                Known::Rechecked(shown) => shown,
                Known::Passed(result) => {
                    recall(&planned, &result);
                    result.shown()
                }
            };
            self.position += 1;
            self.learn(&planned, Some(shown));
        }
        Next::Done
    }

    /// Records the result of a case. `None` means that it was not played to its end.
    pub(super) fn played(&mut self, task: &Task, result: Option<&CaseResult>) {
        self.learn(&task.planned, result.map(CaseResult::shown));
        if let Some(replay) = task.replay {
            self.history.replayed(replay, result.map(|result| result.broke));
        }
    }

    fn next_of_source(&mut self) -> Next {
        match &mut self.source {
            Source::Nothing => Next::Done,
            Source::Sequence(sequence) => sequence.next(),
            Source::Fixed(cases) => cases.next().map_or(Next::Done, |planned| Next::Case(Box::new(planned))),
        }
    }

    fn give(&mut self, planned: Planned, replay: Option<Replay>) -> Next<Task> {
        let position = self.position;
        self.position += 1;
        Next::Case(Box::new(Task { position, planned, replay }))
    }

    fn learn(&mut self, planned: &Planned, shown: Option<Shown>) {
        if let Source::Sequence(sequence) = &mut self.source {
            sequence.learn(planned.number, shown);
        }
    }
}

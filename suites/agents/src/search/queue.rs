//! Hands out the cases of one agent on one device: those of a baseline, the complete set and then the further search up to the limit,
//! and those that a journal wants played again.

use std::collections::{HashMap, VecDeque};

use super::case_set::CaseSet;
use super::journal::{CaseHistory, CaseResult, HistoryMatch, RecheckReason, StoredCase};
use super::sequence::{CaseFeedback, CaseSequence, CaseTier, NextCase, PlannedCase};
use crate::execution::substitutes::DeviceSubstitutes;
use crate::model::coverage::SetPart;
use crate::model::protocol::AgentOptions;
use fencelab_base::fnv;

/// A case that was handed to a worker.
pub(crate) struct HuntTask {
    /// Its position in the search of this agent on this device, from 0.
    pub(crate) position: u64,
    pub(crate) planned: PlannedCase,
    /// Set if the journal has this case already, as one that broke something.
    pub(crate) replay: Option<RecheckReason>,
}

/// The source of the cases of a queue.
pub(super) enum CaseSource {
    /// There is nothing to play.
    Nothing,
    Search(Box<CaseSet>, Box<CaseSequence>),
    /// The cases under the one fault that was asked for.
    Fixed(std::vec::IntoIter<PlannedCase>),
}

/// The queue of the cases of one agent on one device.
pub(super) struct CaseQueue {
    source: CaseSource,
    /// The options of the base case.
    usual: AgentOptions,
    /// The number of cases that the source may still give; `None`: any number.
    left: Option<u64>,
    is_counted: bool,
    /// The position of the next case.
    position: u64,
    history: CaseHistory,
    /// The cases of a baseline's findings. They come first, and do not count towards the limit.
    baseline: VecDeque<PlannedCase>,
    /// What each case of the set has shown, by its checksum. The search takes that instead of playing the case again.
    /// The value is `None` while the case runs, and if it was not played to its end.
    set_feedback: HashMap<u64, Option<CaseFeedback>>,
    /// The number of cases of the set that have been handed out and have not ended.
    /// `next` counts a case, and exactly one call of `learn` must take it off again.
    running: usize,
}

impl CaseQueue {
    pub(super) fn new(
        source: CaseSource,
        usual: AgentOptions,
        limit: Option<u64>,
        baseline: VecDeque<PlannedCase>,
    ) -> Self {
        let left = if matches!(source, CaseSource::Nothing) { Some(0) } else { limit };
        CaseQueue {
            source,
            usual,
            left,
            is_counted: limit.is_some(),
            position: 0,
            history: CaseHistory::default(),
            baseline,
            set_feedback: HashMap::new(),
            running: 0,
        }
    }

    pub(super) fn set_mut(&mut self) -> Option<&mut CaseSet> {
        match &mut self.source {
            CaseSource::Search(set, _) => Some(set),
            CaseSource::Nothing | CaseSource::Fixed(_) => None,
        }
    }

    fn search(&self) -> Option<(&CaseSet, &CaseSequence)> {
        match &self.source {
            CaseSource::Search(set, sequence) => Some((set, sequence)),
            CaseSource::Nothing | CaseSource::Fixed(_) => None,
        }
    }

    pub(super) fn set(&self) -> Option<&CaseSet> {
        self.search().map(|(set, _)| set)
    }

    pub(super) fn sequence(&self) -> Option<&CaseSequence> {
        self.search().map(|(_, sequence)| sequence)
    }

    /// Returns whether later cases depend on the exchanges of this one.
    pub(super) fn wants_exchanges(&self, planned: &PlannedCase) -> bool {
        planned.tier == CaseTier::Set(SetPart::Healthy)
            || self.sequence().is_some_and(|sequence| sequence.is_start(planned))
    }

    /// Returns whether the next case must be played even if the time is over.
    pub(super) fn has_required(&self, with_set: bool) -> bool {
        let has_cases = self.set().is_some_and(|set| {
            // Without the healthy runs, a search would pass an agent that does not work at all.
            if with_set { set.has_more() } else { set.has_healthy() && !self.history.is_unconfirmed() }
        });
        !self.baseline.is_empty() || (has_cases && self.left != Some(0))
    }

    pub(super) fn history(&self) -> &CaseHistory {
        &self.history
    }

    /// Takes over what earlier sessions played. Returns how many cases with findings the device no longer allows.
    pub(super) fn resume(&mut self, mut history: CaseHistory, substitutes: &DeviceSubstitutes) -> usize {
        let Some(sequence) = self.sequence() else { return 0 };
        let impossible = history.prepare(sequence.space(), substitutes);
        self.history = history;
        impossible
    }

    /// Returns a case as a journal stores it.
    pub(super) fn to_stored(&self, planned: &PlannedCase) -> StoredCase {
        StoredCase::new(planned, &self.usual)
    }

    /// Returns whether cases up to position `last` are still to be handed out.
    pub(super) fn has_more(&self, last: u64) -> bool {
        self.position <= last
            && (self.left != Some(0) || !self.baseline.is_empty() || self.history.has_waiting())
    }

    /// Returns the next case up to position `last`, which is of the complete set if `is_set_only` is set. Cases that passed in an
    /// earlier session go to `recall` instead.
    pub(super) fn next(
        &mut self,
        last: u64,
        is_set_only: bool,
        substitutes: &DeviceSubstitutes,
        recall: &mut dyn FnMut(&PlannedCase, &CaseResult),
    ) -> NextCase<HuntTask> {
        while self.has_more(last) {
            if let Some(planned) = self.baseline.pop_front() {
                return self.hand_out(planned, None);
            }
            // If time limits the search, it may end at any moment, so earlier findings come first. A search
            // that is limited by cases plays each of them at its old position, so that it finds what it would
            // have found without the interruption. It plays the remaining ones at the end.
            let is_over = self.left == Some(0);
            if (is_over || !self.is_counted || self.history.is_unconfirmed())
                && let Some((planned, replay)) = self.history.take_waiting(is_over)
            {
                return self.hand_out(planned, Some(replay));
            }
            // Results from a journal of version 1 count only after its failing cases have failed again.
            if self.history.is_unconfirmed() {
                return NextCase::Wait;
            }
            if is_set_only && !self.has_required(true) {
                return NextCase::Done;
            }
            let planned = match self.next_from_source(substitutes) {
                NextCase::Case(planned) => *planned,
                NextCase::Wait => return NextCase::Wait,
                NextCase::Done => {
                    self.left = Some(0);
                    continue;
                }
            };
            // Not every device can take every shape. Such a case does not count, and neither does one that the set has had.
            // The set then shrinks by the case, and the sequence learns what the case has shown in the set.
            let earlier = if self.search().is_some() {
                self.set_feedback.get(&checksum(&planned)).cloned()
            } else {
                None
            };
            if earlier.is_some() || substitutes.for_case(&planned.case).is_none() {
                match (planned.tier, self.set_mut()) {
                    (CaseTier::Set(part), Some(set)) => set.take_back(part),
                    _ => self.learn(&planned, earlier.flatten()),
                }
                continue;
            }
            if matches!(planned.tier, CaseTier::Set(_)) {
                self.set_feedback.insert(checksum(&planned), None);
                self.running += 1;
            }
            self.left = self.left.map(|left| left.saturating_sub(1));
            // The case counts. It is played, unless the journal has its result.
            let known = if self.history.is_empty() {
                HistoryMatch::New
            } else {
                self.history.take(&self.to_stored(&planned))
            };
            let feedback = match known {
                HistoryMatch::New => return self.hand_out(planned, None),
                HistoryMatch::Broken(replay) => return self.hand_out(planned, Some(replay)),
                // Only a case that is played as a part of the set counts for it, and leads to follow-ups.
                HistoryMatch::Rechecked(_) if matches!(planned.tier, CaseTier::Set(_)) => {
                    return self.hand_out(planned, Some(RecheckReason::default()));
                }
                HistoryMatch::Rechecked(feedback) => feedback,
                // The follow-ups need the points that a seed reaches, which the journal does not have.
                HistoryMatch::Passed(result) if result.is_seed => return self.hand_out(planned, None),
                HistoryMatch::Passed(result) => {
                    recall(&planned, &result);
                    result.to_feedback()
                }
            };
            self.position += 1;
            self.learn(&planned, Some(feedback));
        }
        NextCase::Done
    }

    /// Records the result of a case. `None` means that it was not played to its end.
    pub(super) fn record_result(&mut self, task: &HuntTask, result: Option<&CaseResult>) {
        self.learn(&task.planned, result.map(CaseResult::to_feedback));
        if let Some(replay) = task.replay {
            self.history.record_recheck(replay, result.map(|result| result.broke));
        }
    }

    fn next_from_source(&mut self, substitutes: &DeviceSubstitutes) -> NextCase {
        match &mut self.source {
            CaseSource::Nothing => NextCase::Done,
            CaseSource::Search(set, sequence) => {
                match set.next(sequence.space(), substitutes, self.running > 0) {
                    // The search builds on what the set has shown.
                    NextCase::Done if self.running > 0 => NextCase::Wait,
                    NextCase::Done => sequence.next(),
                    next => next,
                }
            }
            CaseSource::Fixed(cases) => {
                cases.next().map_or(NextCase::Done, |planned| NextCase::Case(Box::new(planned)))
            }
        }
    }

    fn hand_out(&mut self, planned: PlannedCase, replay: Option<RecheckReason>) -> NextCase<HuntTask> {
        let position = self.position;
        self.position += 1;
        NextCase::Case(Box::new(HuntTask { position, planned, replay }))
    }

    /// Passes what a case has shown on to the set or the sequence, whichever it came from.
    fn learn(&mut self, planned: &PlannedCase, feedback: Option<CaseFeedback>) {
        let CaseSource::Search(set, sequence) = &mut self.source else { return };
        let CaseTier::Set(part) = planned.tier else { return sequence.learn(planned.number, feedback) };
        self.running -= 1;
        if let Some(feedback) = &feedback {
            let places = Vec::from_iter(feedback.places.iter().map(|place| place.number));
            set.mark_judged(part, &planned.case, (part == SetPart::Healthy).then_some(places.as_slice()));
        }
        self.set_feedback.insert(checksum(planned), feedback);
    }
}

fn checksum(planned: &PlannedCase) -> u64 {
    fnv::hash_words([format!("{:?} {:?}", planned.case, planned.needs).as_str()])
}

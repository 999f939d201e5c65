//! What a journal holds of one agent on one device, and what a resumed search does with it.
//!
//! A case that broke nothing is counted again without being played. A case that broke something is always played again, also if the
//! search no longer comes across it: its finding is made anew, with its dialogue.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::format::{CaseResult, StoredCase};
use crate::execution::substitutes::DeviceSubstitutes;
use crate::model::condition;
use crate::search::sequence::{CaseFeedback, PlannedCase};
use crate::search::space::SearchSpace;

/// The cases that earlier sessions played with one agent on one device.
#[derive(Default)]
pub(crate) struct CaseHistory {
    /// Results of the cases that broke nothing, by key. A search may come across a case more than once.
    passed: BTreeMap<u64, Vec<CaseResult>>,
    /// The cases that broke something, in the order of the journal.
    broken: Vec<(StoredCase, CaseResult)>,
    /// The keys of those.
    broken_keys: BTreeSet<u64>,
    /// Those that have not been played again yet, in the order in which they will be.
    waiting: VecDeque<PendingRecheck>,
    /// Those that were played again before the search came across them.
    rechecked: BTreeMap<u64, CaseFeedback>,
    /// The number of cases from a journal of version 1 that broke something, and have not shown yet whether they still do.
    unconfirmed: usize,
    /// The number of distinct cases that broke something and have not been judged again.
    unjudged: usize,
}

/// A case that broke something in an earlier session, and waits to be played again.
struct PendingRecheck {
    key: u64,
    planned: PlannedCase,
    result: CaseResult,
    reason: RecheckReason,
}

/// The reasons why a case of the journal is played again.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RecheckReason {
    /// No case before it had the same action, condition and result, so it may be the only one that shows its finding.
    is_distinct: bool,
    /// It tests whether the numbers of a journal of version 1 were read right.
    confirms_import: bool,
}

/// The journal's knowledge of a case that the search has come across.
pub(crate) enum HistoryMatch {
    /// The case is not in the journal.
    New,
    /// It broke nothing.
    Passed(CaseResult),
    /// It broke something, and is to be played now.
    Broken(RecheckReason),
    /// It broke something, and has been played again already.
    Rechecked(CaseFeedback),
}

impl CaseHistory {
    pub(super) fn add(&mut self, case: StoredCase, result: CaseResult) {
        if !result.broke {
            self.passed.entry(case.key()).or_default().push(result);
        } else if self.broken_keys.insert(case.key()) {
            self.broken.push((case, result));
        }
    }

    /// Forgets the cases that passed, because they prove nothing about a changed device.
    pub(super) fn forget_passed(&mut self) {
        self.passed.clear();
    }

    /// Returns the numbers of all cases and of those that broke something.
    pub(super) fn counts(&self) -> (usize, usize) {
        let passed: usize = self.passed.values().map(Vec::len).sum();
        (passed + self.broken.len(), self.broken.len())
    }

    /// Lines up the cases that broke something, and returns how many of them the device no longer allows.
    pub(crate) fn prepare(&mut self, space: &SearchSpace, substitutes: &DeviceSubstitutes) -> usize {
        let mut kinds = BTreeSet::new();
        let mut impossible = 0;
        for (case, result) in std::mem::take(&mut self.broken) {
            let playable = case
                .to_planned(space)
                .and_then(|planned| Some((substitutes.for_case(&planned.case)?, planned)));
            let Some((spec, planned)) = playable else {
                impossible += 1;
                if result.imported {
                    self.forget_imported();
                }
                continue;
            };
            // Every search begins with the healthy runs, whatever the journal says.
            let is_start = result.places.is_some();
            let kind = (planned.case.action, condition::parts(&planned.case, &spec), result.held.clone());
            let is_new_kind = kinds.insert(kind);
            let reason = RecheckReason {
                is_distinct: is_new_kind && !is_start,
                confirms_import: result.imported && !is_start,
            };
            self.unjudged += usize::from(reason.is_distinct);
            self.unconfirmed += usize::from(reason.confirms_import);
            self.waiting.push_back(PendingRecheck { key: case.key(), planned, result, reason });
        }
        // The distinct cases come first.
        self.waiting.make_contiguous().sort_by_key(|recheck| !recheck.reason.is_distinct);
        impossible
    }

    /// Returns whether a case that broke something has not been played again yet.
    pub(crate) fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Returns whether such a case comes before the search, as all but the healthy runs do.
    pub(crate) fn has_early_recheck(&self) -> bool {
        self.waiting.iter().any(|recheck| recheck.result.places.is_none())
    }

    /// Returns whether it is still unknown if the imported results can be trusted.
    pub(crate) fn is_unconfirmed(&self) -> bool {
        self.unconfirmed > 0
    }

    /// Returns whether a finding of an earlier session may be missing, because its case has not been judged again.
    pub(crate) fn may_lack_findings(&self) -> bool {
        self.unjudged > 0
    }

    /// Takes the next case that broke something. The healthy runs are included only if `with_starts` is set.
    pub(crate) fn take_waiting(&mut self, with_starts: bool) -> Option<(PlannedCase, RecheckReason)> {
        let at = self.waiting.iter().position(|recheck| with_starts || recheck.result.places.is_none())?;
        let PendingRecheck { key, planned, result, reason } = self.waiting.remove(at)?;
        self.rechecked.insert(key, result.to_feedback());
        Some((planned, reason))
    }

    /// Returns whether there is nothing to look up.
    pub(crate) fn is_empty(&self) -> bool {
        self.passed.is_empty() && self.broken_keys.is_empty()
    }

    /// Takes what is known of a case.
    pub(crate) fn take(&mut self, case: &StoredCase) -> HistoryMatch {
        let key = case.key();
        if let Some(feedback) = self.rechecked.remove(&key) {
            return HistoryMatch::Rechecked(feedback);
        }
        if self.broken_keys.contains(&key) {
            let index = self.waiting.iter().position(|recheck| recheck.key == key);
            let recheck = index.and_then(|index| self.waiting.remove(index));
            return HistoryMatch::Broken(recheck.map(|recheck| recheck.reason).unwrap_or_default());
        }
        self.passed.get_mut(&key).and_then(Vec::pop).map_or(HistoryMatch::New, HistoryMatch::Passed)
    }

    /// Records whether a case that was played again broke something. `None` means that it was not played to
    /// its end.
    pub(crate) fn record_recheck(&mut self, reason: RecheckReason, broke: Option<bool>) {
        self.unjudged -= usize::from(reason.is_distinct && broke.is_some());
        self.unconfirmed -= usize::from(reason.confirms_import);
        // Either the finding is gone, or its number stands for another case today. In the second event the case that shows it
        // is among those that seem to have passed.
        if reason.confirms_import && broke != Some(true) {
            self.forget_imported();
        }
    }

    fn forget_imported(&mut self) {
        for results in self.passed.values_mut() {
            results.retain(|result| !result.imported);
        }
    }
}

//! Remembers what repeated runs have shown about two versions of an agent, so that few cases need them.

use std::collections::BTreeSet;

use crate::model::run::AgentRun;
use crate::model::run_text::{self, RandomLines};

/// The lines that only the tested version has sent, and those that only the earlier one has.
type SentDifference = [BTreeSet<String>; 2];

/// What is known about one agent on one device. Runs come in pairs, the tested version first.
#[derive(Default)]
pub(super) struct KnownDifferences {
    pub(super) random: RandomLines,
    confirmed: BTreeSet<SentDifference>,
}

impl KnownDifferences {
    /// Notes what the second runs of a case have shown.
    pub(super) fn learn(&mut self, first: [&AgentRun; 2], second: [&AgentRun; 2]) {
        for (first, second) in first.into_iter().zip(second) {
            self.random.learn(&run_text::sent(first), &run_text::sent(second));
        }

        let difference = self.difference(first);
        if difference == self.difference(second) {
            self.confirmed.insert(difference);
        }
    }

    /// Returns whether two runs differ only in ways that second runs have shown already.
    pub(super) fn explains(&self, [new, old]: [&AgentRun; 2], has_faults: bool) -> bool {
        let kinds = |run: &AgentRun| Vec::from_iter(run.requests.iter().map(|request| request.kind.name()));
        let difference = self.difference([new, old]);
        if difference.iter().all(BTreeSet::is_empty) {
            return run_text::look_alike_but_for_sent(new, old) && kinds(new) == kinds(old);
        }

        // Beside another request, other waits are reported only on a healthy device.
        self.confirmed.contains(&difference) && (has_faults || run_text::look_alike_but_for_sent(new, old))
    }

    fn difference(&self, runs: [&AgentRun; 2]) -> SentDifference {
        let [new, old] = runs.map(|run| BTreeSet::from_iter(self.random.mask(run_text::sent(run))));
        [&new - &old, &old - &new]
    }
}

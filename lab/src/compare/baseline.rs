//! `--baseline`: only the findings that are worse than in an earlier report fail a run.

use std::collections::BTreeMap;

use fencelab_suites::Finding;

use super::diff::{Comparer, Status};
use crate::report::{Outcome, counted};

const KNOWN: &str = "the baseline has it, too";
const NOT_COMPARABLE: &str = "the baseline says nothing about its case";

/// Returns whether a person or a file has given a reason for a finding. What another baseline had is no reason.
pub(super) fn is_excused(finding: &Finding) -> bool {
    finding.expected.as_deref().is_some_and(|reason| ![KNOWN, NOT_COMPARABLE].contains(&reason))
}

/// Marks the findings that are not known to be worse as expected. Those that cannot be compared keep the run from passing.
pub(crate) fn excuse_what_is_not_worse(baseline: &Outcome, outcome: &mut Outcome) {
    let key = |finding: &Finding| (finding.id.clone(), finding.replay.clone());
    let comparer = Comparer::new(baseline, outcome);
    let unexpected = outcome.report.findings().into_iter().filter(|finding| finding.expected.is_none());
    let entries = unexpected.map(|finding| comparer.judge_new(finding)).filter(|entry| !entry.worse);
    let reasons: BTreeMap<_, _> = entries
        .map(|entry| {
            (key(entry.finding), if entry.status == Status::NotComparable { NOT_COMPARABLE } else { KNOWN })
        })
        .collect();
    outcome.report.expect(&|finding| reasons.get(&key(finding)).map(|reason| (*reason).to_owned()));
    let open = reasons.values().filter(|reason| **reason == NOT_COMPARABLE).count();
    if open > 0 {
        outcome.report.not_observed.push(format!(
            "whether the baseline's agent has {} of this run; give both runs the same --cases and --seed, or renew the baseline",
            counted(open, "finding")
        ));
    }
}

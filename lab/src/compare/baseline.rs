//! `--baseline`: only the findings that are worse than in an earlier report fail a run.

use std::collections::BTreeSet;

use fencelab_suites::{Finding, Verdict};

use super::diff::{FindingChange, ReportComparer};
use crate::outcome::RunOutcome;
use crate::wording::counted;

const KNOWN: &str = "the baseline has it, too";

/// Returns whether a person or a file has given a reason for a finding. Being in another baseline does not
/// count as a reason.
pub(super) fn is_excused(finding: &Finding) -> bool {
    finding.expected.as_deref().is_some_and(|reason| reason != KNOWN)
}

/// Marks the findings that the baseline has as expected. Returns whether the run is undecided: it has other findings, and none
/// of them is known to be worse.
pub(crate) fn excuse_what_is_not_worse(baseline: &RunOutcome, outcome: &mut RunOutcome) -> bool {
    let key = |finding: &Finding| (finding.id.clone(), finding.replay.clone());
    let comparer = ReportComparer::new(baseline, outcome);
    let mut known = BTreeSet::new();
    let mut open = 0;
    let mut is_worse =
        outcome.report.cells.iter().any(|cell| cell.verdict == Verdict::Fail && cell.findings.is_empty());
    for finding in outcome.report.findings().into_iter().filter(|finding| finding.expected.is_none()) {
        match comparer.judge_new(finding) {
            entry if entry.worse => is_worse = true,
            entry if entry.status == FindingChange::NotComparable => open += 1,
            _ => drop(known.insert(key(finding))),
        }
    }
    outcome.report.mark_expected(&|finding| known.contains(&key(finding)).then(|| KNOWN.to_owned()));
    if open > 0 {
        outcome.report.not_observed.push(format!(
            "whether the baseline's agent has {} of this run; give both runs the same --cases and --seed, or renew the baseline",
            counted(open, "finding")
        ));
    }
    open > 0 && !is_worse
}

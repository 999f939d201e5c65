//! `--baseline`: only the findings that are worse than in an earlier report fail a run.

use std::collections::BTreeMap;

use fencelab_common::terminal::harmless;
use fencelab_common::wording::counted;
use fencelab_suites::{Excuse, Finding, UntestedPart, UntestedReason, Verdict};

use super::diff::{FindingChange, ReportComparer};
use crate::outcome::RunOutcome;

/// Returns whether a person or a file has given a reason for a finding. Being in another baseline does not
/// count as a reason.
pub(super) fn is_excused(finding: &Finding) -> bool {
    finding.expected.is_some() && !finding.excuse.is_some_and(|excuse| Excuse::OF_BASELINE.contains(&excuse))
}

/// Returns a line for each finding of the baseline that cannot be played again.
pub(crate) fn describe_unreadable(baseline: &RunOutcome) -> String {
    let findings = baseline.report.findings().into_iter().filter(|finding| finding.has_unreadable_case());
    let line = |finding: &Finding| {
        format!(
            "The baseline's finding {} ({}) was not run again, because this fencelab cannot read its case.\n",
            harmless(&finding.id),
            harmless(&finding.check)
        )
    };
    findings.map(line).collect()
}

/// Marks the findings that must not fail the run as expected: those that the baseline has too, those whose property it
/// lacks, and those whose case it lacks because it is older than the complete set of cases.
///
/// The run is undecided if nothing is known to be worse, but some mild finding cannot be compared with the baseline.
pub(crate) fn excuse_what_is_not_worse(baseline: &RunOutcome, outcome: &mut RunOutcome) {
    let comparer = ReportComparer::new(baseline, outcome);
    let mut excuses = BTreeMap::new();
    let mut undecided = 0;
    // A check that has failed without a finding cannot be excused.
    let mut is_worse =
        outcome.report.cells.iter().any(|cell| cell.verdict == Verdict::Fail && cell.findings.is_empty());
    for finding in outcome.report.findings().into_iter().filter(|finding| finding.expected.is_none()) {
        let compared = comparer.judge_new(finding);
        if compared.worse {
            is_worse = true;
        } else if compared.status != FindingChange::NotComparable {
            excuses.insert(finding.id.clone(), Excuse::InBaseline);
        } else if let Some(excuse) = comparer.excuse_by_age(finding) {
            excuses.insert(finding.id.clone(), excuse);
        } else if finding.is_grave() {
            // Only a baseline that has such a finding can accept it.
            is_worse = true;
        } else {
            undecided += 1;
        }
    }

    outcome.report.update_excuses(&|finding| {
        if let Some(excuse) = excuses.get(&finding.id) {
            finding.set_excuse(*excuse, None);
        }
    });
    if undecided > 0 {
        let message = format!(
            "whether the baseline's agent has {} of this run; give both runs the same --cases and \
             --seed, or create a new baseline",
            counted(undecided, "finding")
        );
        outcome.report.add_not_observed(UntestedPart::new(UntestedReason::NotInBaseline, message));
    }
    outcome.is_beyond_baseline = undecided > 0 && !is_worse;
}

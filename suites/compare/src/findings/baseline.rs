//! `--baseline`: only the findings that are worse than in an earlier report fail a run.

use std::collections::BTreeMap;

use fencelab_suites::{Excuse, Finding, Report, UntestedPart, UntestedReason, Verdict};

use super::diff::{FindingChange, ReportComparer};

/// Returns whether a person or a file has given a reason for a finding. Being in another baseline does not
/// count as a reason.
pub(super) fn is_excused(finding: &Finding) -> bool {
    finding.expected.is_some() && !finding.excuse.is_some_and(|excuse| Excuse::OF_BASELINE.contains(&excuse))
}

/// Marks the findings that must not fail the run as expected: those that the baseline has too, those whose property it
/// lacks, and those whose case it lacks because it is older than the complete set of cases.
///
/// Returns whether the run is undecided: nothing is known to be worse, but some mild finding cannot be compared with the baseline.
#[must_use]
pub fn excuse_what_is_not_worse(baseline: &Report, report: &mut Report) -> bool {
    let comparer = ReportComparer::new(baseline, report);
    let mut excuses = BTreeMap::new();
    let mut undecided = 0;
    // A check that has failed without a finding cannot be excused.
    let mut is_worse =
        report.cells.iter().any(|cell| cell.verdict == Verdict::Fail && cell.findings.is_empty());
    for finding in report.findings().into_iter().filter(|finding| finding.expected.is_none()) {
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

    report.update_excuses(&|finding| {
        if let Some(excuse) = excuses.get(&finding.id) {
            finding.set_excuse(*excuse, None);
        }
    });
    if undecided > 0 {
        let message = format!(
            "whether the baseline's agent has {undecided} finding{} of this run; give both runs the same --cases and \
             --seed, or create a new baseline",
            if undecided == 1 { "" } else { "s" }
        );
        report.add_not_observed(UntestedPart::new(UntestedReason::NotInBaseline, message));
    }
    undecided > 0 && !is_worse
}

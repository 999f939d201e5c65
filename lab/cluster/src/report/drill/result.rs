//! The result of `fencelab drill`, in the form of each report.

use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::{Envelope, ReportKind};
use fencelab_common::report::publish::VerbResult;
use fencelab_common::terminal::TermPainter;
use fencelab_drill::{DrillReport, DrillVerdict, ScenarioVerdict};
use quick_junit::TestSuite;

/// Returns whether each scenario was drilled.
pub(crate) fn is_complete(report: &DrillReport) -> bool {
    !report.scenarios.is_empty()
        && report.scenarios.iter().all(|scenario| scenario.verdict != ScenarioVerdict::NotDrilled)
}

/// The first sentence of the drill's answer is in the headline, and the others follow as a note.
fn as_drilled(report: &DrillReport, answer: Answer) -> Conclusion {
    let what = &report.answer.what;
    let (first, rest) = what.split_at(what.find(". ").map_or(what.len(), |end| end + 1));
    let headline = format!("{}: {}. {first}", super::cluster_name(report), report.label());
    Conclusion::new(answer, headline).with_notes(rest.strip_prefix(' ').map(str::to_owned))
}

fn verdict(report: &DrillReport) -> Conclusion {
    let name = super::cluster_name(report);
    let (answer, sentence) = match (report.verdict, report.regressions.as_deref()) {
        (_, Some(regressions @ [_, ..])) => {
            let headline = format!("{name}: WORSE than the baseline.");
            return Conclusion::new(Answer::Failed, headline).with_notes(regressions.iter().cloned());
        }
        (DrillVerdict::Fails, None) => return as_drilled(report, Answer::Failed),
        (DrillVerdict::Survives, _) => return as_drilled(report, Answer::Passed),
        (DrillVerdict::Undecided | DrillVerdict::NotDrilled, _) => {
            return as_drilled(report, Answer::Undecided);
        }
        (DrillVerdict::Fails, Some([])) if is_complete(report) => {
            (Answer::Passed, "It fails only where it failed in the baseline.")
        }
        (DrillVerdict::Fails, Some([])) => {
            (Answer::Undecided, "Nothing is worse than in the baseline, but some scenarios were not drilled.")
        }
    };
    Conclusion::new(answer, format!("{name}: {}. {sentence}", answer.label()))
}

pub(crate) struct DrillResult<'a>(pub(crate) &'a DrillReport);

impl VerbResult for DrillResult<'_> {
    fn verb(&self) -> &str {
        "drill"
    }

    fn conclusion(&self) -> Conclusion {
        verdict(self.0).with_notes(self.0.conditions.iter().cloned())
    }

    fn details(&self, _: TermPainter) -> String {
        super::text(self.0)
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        Envelope::around_answer(ReportKind::Drill, conclusion, self.0).render_ascii()
    }

    fn junit(&self) -> Vec<TestSuite> {
        vec![super::junit(self.0)]
    }

    fn html(&self, _: &Conclusion) -> String {
        super::html(self.0)
    }
}

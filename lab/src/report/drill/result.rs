//! The result of `fencelab drill`, in the form of each report.

use fencelab_drill::{DrillReport, DrillVerdict, ScenarioVerdict};
use quick_junit::TestSuite;

use crate::conclusion::{Answer, Conclusion};
use crate::exit::VerbError;
use crate::report::envelope::{Envelope, ReportKind};
use crate::report::publish::VerbResult;
use crate::terminal::TermPainter;

/// Returns whether each scenario was drilled.
pub(crate) fn is_complete(report: &DrillReport) -> bool {
    !report.scenarios.is_empty()
        && report.scenarios.iter().all(|scenario| scenario.verdict != ScenarioVerdict::NotDrilled)
}

impl VerbResult for DrillReport {
    fn verb(&self) -> &str {
        "drill"
    }

    fn conclusion(&self) -> Conclusion {
        let name = super::cluster_name(self);
        let as_drilled = format!("{name}: {}. {}", self.label(), self.answer.what);
        let (answer, sentence) = match (self.verdict, self.regressions.as_deref()) {
            (_, Some(regressions @ [_, ..])) => {
                let headline = format!("{name}: WORSE than the baseline.");
                return Conclusion::new(Answer::Failed, headline).with_notes(regressions.iter().cloned());
            }
            (DrillVerdict::Fails, None) => return Conclusion::new(Answer::Failed, as_drilled),
            (DrillVerdict::Survives, _) => return Conclusion::new(Answer::Passed, as_drilled),
            (DrillVerdict::NotDrilled, _) => return Conclusion::new(Answer::Undecided, as_drilled),
            (DrillVerdict::Fails, Some([])) if is_complete(self) => {
                (Answer::Passed, "It fails only where it failed in the baseline.")
            }
            (DrillVerdict::Fails, Some([])) => (
                Answer::Undecided,
                "Nothing is worse than in the baseline, but some scenarios were not drilled.",
            ),
        };
        Conclusion::new(answer, format!("{name}: {}. {sentence}", answer.label()))
    }

    fn details(&self, _: TermPainter) -> String {
        super::text(self)
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        Envelope::around_answer(ReportKind::Drill, conclusion, self).render_ascii()
    }

    fn junit(&self) -> Vec<TestSuite> {
        vec![super::junit(self)]
    }

    fn html(&self, _: &Conclusion) -> String {
        super::html(self)
    }
}

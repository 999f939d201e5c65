//! The result of `bench fabric`, in the form of each report.

use fencelab_fabric::bench::FabricReport;
use fencelab_fabric::judge::{BaselineComparison, FabricAnswer, FabricChange};
use quick_junit::TestSuite;

use crate::conclusion::{Answer, Conclusion};
use crate::exit::{ExitKind, VerbError};
use crate::report::publish::VerbResult;
use crate::terminal::{self, TermPainter};

pub(crate) struct FabricResult<'a> {
    pub(crate) report: &'a FabricReport,
    pub(crate) comparison: Option<&'a BaselineComparison>,
    /// How the run ends, which may be with an error such as a dead network.
    pub(crate) exit: ExitKind,
}

impl VerbResult for FabricResult<'_> {
    fn verb(&self) -> &str {
        "bench fabric"
    }

    fn conclusion(&self) -> Conclusion {
        let answer = Answer::from_code(self.exit.code());
        let headline = FabricAnswer::new(self.report, self.comparison).headline;
        let compared = self.comparison.map(|comparison| match comparison.verdict {
            FabricChange::Worse => Answer::Failed,
            FabricChange::Undecided => Answer::Undecided,
            FabricChange::Better | FabricChange::Same => Answer::Passed,
        });

        let conclusion = match answer {
            _ if compared == Some(answer) => Conclusion::new(answer, headline),
            Answer::Undecided => {
                Conclusion::labelled(answer, "Not everything could be measured or compared.")
                    .with_notes([headline])
            }
            Answer::Failed | Answer::Passed => Conclusion::labelled(answer, &headline),
        };
        conclusion.with_error((self.exit != answer.exit()).then_some(self.exit))
    }

    fn details(&self, pen: TermPainter) -> String {
        super::terminal(self.report, self.comparison, pen, terminal::width())
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        super::json(self.report, self.comparison, conclusion)
    }

    fn junit(&self) -> Vec<TestSuite> {
        Vec::from_iter(self.comparison.map(super::junit::suite))
    }

    fn html(&self, _: &Conclusion) -> String {
        super::page(self.report, self.comparison)
    }
}

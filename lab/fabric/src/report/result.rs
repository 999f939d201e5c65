//! The result of `bench fabric`, in the form of each report.

use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::report::publish::VerbResult;
use fencelab_common::terminal;
use fencelab_common::terminal::TermPainter;
use fencelab_fabric::bench::FabricReport;
use fencelab_fabric::judge::{BaselineComparison, FabricAnswer, FabricChange};
use quick_junit::TestSuite;

/// Why a run has fewer measurements than the user has asked for.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum MeasurementGap {
    /// A transport has failed, or no network connects the hosts.
    BrokenNetwork,
    /// A named transport or network does not exist, or the bench is still measuring.
    Missing,
}

pub(crate) struct FabricResult<'a> {
    pub(crate) report: &'a FabricReport,
    pub(crate) comparison: Option<&'a BaselineComparison>,
    /// Whether the baseline has figures of perftest or qperf.
    pub(crate) has_tools: bool,
    pub(crate) gap: Option<MeasurementGap>,
}

impl FabricResult<'_> {
    fn compared_answer(&self) -> Option<Answer> {
        self.comparison.map(|comparison| match comparison.verdict {
            FabricChange::Worse => Answer::Failed,
            FabricChange::Undecided => Answer::Undecided,
            FabricChange::Better | FabricChange::Same => Answer::Passed,
        })
    }

    /// A regression counts even if something else was not measured.
    fn answer(&self) -> Answer {
        let is_whole = !self.report.interrupted && self.gap.is_none() && self.refusal().is_none();
        let measured = if is_whole { Answer::Passed } else { Answer::Undecided };
        self.compared_answer().map_or(measured, |compared| compared.min(measured))
    }

    /// Returns why a finished run cannot be compared with its baseline, unless it has shown a regression.
    pub(crate) fn refusal(&self) -> Option<&str> {
        if self.report.interrupted || self.compared_answer() == Some(Answer::Failed) {
            return None;
        }
        if let Some(why) = self.comparison.and_then(|comparison| comparison.refused.as_deref()) {
            return Some(why);
        }
        let lacks_match = self.has_tools && self.report.beside_tools().iter().all(|row| row.ours.is_none());
        lacks_match.then_some(
            "this run has no measurement that matches the other tools' results: the \
             transport, message size, number of queue pairs and --waiting mode must be the \
             same, and either both or neither must be emulated",
        )
    }

    /// Returns the error that has left the question open, if there is one.
    fn error(&self) -> Option<ExitKind> {
        if self.refusal().is_some() {
            return Some(ExitKind::Refused);
        }
        let is_broken = self.gap == Some(MeasurementGap::BrokenNetwork) && self.answer() != Answer::Failed;
        is_broken.then_some(ExitKind::Network)
    }
}

impl VerbResult for FabricResult<'_> {
    fn verb(&self) -> &str {
        "bench fabric"
    }

    fn conclusion(&self) -> Conclusion {
        let answer = self.answer();
        let headline = FabricAnswer::new(self.report, self.comparison).headline;

        let conclusion = match answer {
            _ if self.compared_answer() == Some(answer) => Conclusion::new(answer, headline),
            Answer::Undecided => {
                Conclusion::labelled(answer, "Not everything could be measured or compared.")
                    .with_notes([headline])
            }
            Answer::Failed | Answer::Passed => Conclusion::labelled(answer, &headline),
        };
        conclusion.with_error(self.error())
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

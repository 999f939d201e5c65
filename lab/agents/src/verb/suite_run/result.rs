//! The outcome of a run of the suites, in the form of each report.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use fencelab_common::conclusion::Conclusion;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::report::publish::VerbResult;
use fencelab_common::terminal::TermPainter;
use quick_junit::TestSuite;

use crate::outcome::RunOutcome;
use crate::report::summary::{self, SummaryOptions};
use crate::report::{annotations, html, job_summary, json, junit};

pub(super) struct SuiteResult<'a> {
    pub(super) outcome: &'a RunOutcome,
    /// The code of an error that has followed the cases, such as a node that could not be restored.
    pub(super) error: Option<ExitKind>,
    /// The path of each finding's transcript, by its id.
    pub(super) saved: BTreeMap<&'a str, PathBuf>,
    /// The text of a comparison with an earlier report.
    pub(super) comparison: &'a str,
    pub(super) view: SummaryOptions<'a>,
}

impl VerbResult for SuiteResult<'_> {
    fn verb(&self) -> &str {
        self.outcome.verb
    }

    fn conclusion(&self) -> Conclusion {
        summary::conclusion(self.outcome, self.view).with_error(self.error)
    }

    fn details(&self, pen: TermPainter) -> String {
        summary::render(self.outcome, &self.saved, self.comparison, SummaryOptions { pen, ..self.view })
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        json::render(self.outcome, conclusion)
    }

    fn junit(&self) -> Vec<TestSuite> {
        junit::suites(self.outcome)
    }

    fn took(&self) -> Option<Duration> {
        Some(self.outcome.report.took)
    }

    fn markdown(&self, conclusion: &Conclusion) -> String {
        job_summary::render(self.outcome, conclusion)
    }

    fn html(&self, conclusion: &Conclusion) -> String {
        html::render(self.outcome, conclusion)
    }

    fn text(&self, conclusion: &Conclusion, pen: TermPainter) -> String {
        annotations::add_in_github_job(
            conclusion.after(&self.details(pen), self.view.width, pen),
            self.outcome,
        )
    }
}

//! The result of `fencelab check`, in the form of each report.

use fencelab_check::{CheckAnswer, CheckFinding, CheckReport, CheckVerdict, Severity};
use quick_junit::{TestCase, TestCaseStatus, TestSuite};

use crate::conclusion::{Answer, Conclusion};
use crate::exit::VerbError;
use crate::report::envelope::{Envelope, ReportKind};
use crate::report::publish::VerbResult;
use crate::report::{check as page, junit_file};
use crate::terminal::TermPainter;

pub(super) struct CheckResult<'a> {
    /// The name of all input.
    pub(super) source: &'a str,
    pub(super) report: &'a CheckReport,
}

/// The JSON of a check, which begins with its answer.
#[derive(serde::Serialize)]
struct JsonReport<'a> {
    answer: CheckAnswer,
    #[serde(flatten)]
    report: &'a CheckReport,
}

impl VerbResult for CheckResult<'_> {
    fn verb(&self) -> &str {
        "check"
    }

    fn conclusion(&self) -> Conclusion {
        let answer = match self.report.verdict {
            CheckVerdict::Passed => Answer::Passed,
            CheckVerdict::Failed => Answer::Failed,
            CheckVerdict::Unknown => Answer::Undecided,
        };
        Conclusion::new(answer, format!("{}: {}", answer.label(), self.report.answer().what))
    }

    fn details(&self, _: TermPainter) -> String {
        self.report.to_string()
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        let body = JsonReport { answer: self.report.answer(), report: self.report };
        Envelope::around_answer(ReportKind::Check, conclusion, &body).render_ascii()
    }

    fn junit(&self) -> Vec<TestSuite> {
        let mut suite = TestSuite::new(self.report.cluster.as_deref().unwrap_or(self.source));
        suite.add_test_cases(self.report.findings.iter().map(test_case));
        vec![suite]
    }

    fn html(&self, _: &Conclusion) -> String {
        page::html(self.source, self.report)
    }
}

fn test_case(finding: &CheckFinding) -> TestCase {
    let status = match finding.severity {
        _ if finding.accepted => TestCaseStatus::skipped(),
        Severity::Error | Severity::Warning => junit_file::failure(),
        Severity::Unknown => junit_file::error(),
        Severity::Note => TestCaseStatus::success(),
    };
    let names = [finding.kind.name().to_owned()]
        .into_iter()
        .chain(finding.devices.iter().chain(&finding.nodes).cloned());
    junit_file::case("check", &Vec::from_iter(names).join(" "), status, &finding.reason)
}

//! Writes the JUnit reports of all verbs. Each verb only turns its results into suites and cases.

use std::time::Duration;

use fencelab_host::terminal::harmless_page;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

use crate::exit::{ExitKind, OrExit, VerbError};

/// Returns the text of the file. `took` is the time of the whole run, if that is known.
pub(crate) fn render(
    verb: &str,
    took: Option<Duration>,
    suites: impl IntoIterator<Item = TestSuite>,
) -> Result<String, VerbError> {
    let mut report = Report::new(format!("fencelab {verb}"));
    report.time = took;
    report.add_test_suites(suites);
    report.to_string().map(|text| harmless_page(&text)).or_exit(ExitKind::System)
}

/// Returns the status of a check that did not hold.
pub(crate) fn failure() -> TestCaseStatus {
    TestCaseStatus::non_success(NonSuccessKind::Failure)
}

/// Returns the status of a check that could not be decided.
pub(crate) fn error() -> TestCaseStatus {
    TestCaseStatus::non_success(NonSuccessKind::Error)
}

/// Returns a case whose text is also its output, because a case that has passed has no message.
pub(crate) fn case(class: &str, name: &str, mut status: TestCaseStatus, text: &str) -> TestCase {
    status.set_message(text);
    let mut case = TestCase::new(name, status);
    case.set_classname(class).set_system_out(text);
    case
}

//! Writes the JUnit reports of all verbs. Each verb only turns its results into suites and cases.

use std::time::Duration;

use fencelab_base::terminal::harmless_page;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

use crate::conclusion::{Answer, Conclusion};
use crate::exit::{ExitKind, OrExit, VerbError};

/// Returns the text of the file. `took` is the time of the whole run, if that is known.
///
/// A CI system reads the same answer from it as from the exit code: it has a failure if the run has failed, an
/// error but no failure if the run is undecided, and neither if the run has passed.
pub fn render(
    verb: &str,
    took: Option<Duration>,
    mut suites: Vec<TestSuite>,
    conclusion: &Conclusion,
) -> Result<String, VerbError> {
    let Conclusion { answer, headline, .. } = conclusion;
    suites.iter_mut().for_each(|suite| limit_to(*answer, suite));

    let cases = suites.iter().flat_map(|suite| &suite.test_cases);
    if cases.map(|case| answer_of(&case.status)).min() != Some(*answer) {
        let mut suite = TestSuite::new("verdict");
        suite.add_test_case(case(verb, "verdict", status(*answer), headline));
        suites.push(suite);
    }
    if let Some(first) = suites.first_mut() {
        first.add_property(("result", answer.label().to_lowercase().as_str()));
        first.add_property(("headline", headline.as_str()));
    }

    let mut report = Report::new(format!("fencelab {verb}"));
    report.time = took;
    report.add_test_suites(suites);
    report.to_string().map(|text| harmless_page(&text)).or_exit(ExitKind::System)
}

/// Keeps the cases from being graver than the answer, for example if `--allow-untested` has accepted them.
fn limit_to(answer: Answer, suite: &mut TestSuite) {
    (suite.tests, suite.skipped, suite.errors, suite.failures) = (0, 0, 0, 0);
    for mut case in std::mem::take(&mut suite.test_cases) {
        case.status = match (answer, case.status) {
            (Answer::Passed, TestCaseStatus::NonSuccess { message, ty, description, .. }) => {
                TestCaseStatus::Skipped { message, ty, description }
            }
            (Answer::Undecided, TestCaseStatus::NonSuccess { message, ty, description, reruns, .. }) => {
                TestCaseStatus::NonSuccess { kind: NonSuccessKind::Error, message, ty, description, reruns }
            }
            (_, status) => status,
        };
        suite.add_test_case(case);
    }
}

fn answer_of(status: &TestCaseStatus) -> Answer {
    match status {
        TestCaseStatus::NonSuccess { kind: NonSuccessKind::Failure, .. } => Answer::Failed,
        TestCaseStatus::NonSuccess { kind: NonSuccessKind::Error, .. } => Answer::Undecided,
        TestCaseStatus::Success { .. } | TestCaseStatus::Skipped { .. } => Answer::Passed,
    }
}

/// Returns the status of a check with this answer.
pub fn status(answer: Answer) -> TestCaseStatus {
    match answer {
        Answer::Failed => failure(),
        Answer::Undecided => error(),
        Answer::Passed => TestCaseStatus::success(),
    }
}

/// Returns the status of a check that did not hold.
pub fn failure() -> TestCaseStatus {
    TestCaseStatus::non_success(NonSuccessKind::Failure)
}

/// Returns the status of a check that could not be decided.
pub fn error() -> TestCaseStatus {
    TestCaseStatus::non_success(NonSuccessKind::Error)
}

/// Returns a case whose text is also its output, because a case that has passed has no message.
pub fn case(class: &str, name: &str, mut status: TestCaseStatus, text: &str) -> TestCase {
    status.set_message(text);
    let mut case = TestCase::new(name, status);
    case.set_classname(class).set_system_out(text);
    case
}

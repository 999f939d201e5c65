//! Renders a comparison with a baseline as JUnit: a case for the verdict, and one for each key figure.

use fencelab_host::terminal::harmless_page;
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};

use super::change::FabricChange;
use super::comparison::BaselineComparison;
use crate::exit::{ExitKind, OrExit, VerbError};

pub(crate) fn render(comparison: &BaselineComparison) -> Result<String, VerbError> {
    let overall = if comparison.lacks_answer() {
        TestCaseStatus::non_success(NonSuccessKind::Error)
    } else {
        status(comparison.verdict)
    };
    let text = format!("{} {}", comparison.headline(), comparison.reasons().join(" "));

    let mut suite = TestSuite::new("compared with the baseline");
    suite.add_property(("verdict", comparison.verdict.name()));
    suite.add_test_case(case("fabric", "verdict", overall, text.trim_end()));
    for figure in &comparison.figures {
        let text = format!("{}: {}", figure.verdict.name(), figure.sentence());
        suite.add_test_case(case(&figure.transport, &figure.title, status(figure.verdict), &text));
    }

    let mut report = Report::new("fencelab bench fabric");
    report.add_test_suite(suite);
    report.to_string().map(|text| harmless_page(&text)).or_exit(ExitKind::System)
}

fn status(verdict: FabricChange) -> TestCaseStatus {
    match verdict {
        FabricChange::Worse => TestCaseStatus::non_success(NonSuccessKind::Failure),
        FabricChange::Undecided => TestCaseStatus::skipped(),
        FabricChange::Better | FabricChange::Same => TestCaseStatus::success(),
    }
}

fn case(class: &str, name: &str, mut status: TestCaseStatus, text: &str) -> TestCase {
    status.set_message(text);
    let mut case = TestCase::new(name, status);
    case.set_classname(class).set_system_out(text);
    case
}

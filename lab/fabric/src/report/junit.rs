//! Renders a comparison with a baseline as JUnit: a case for the verdict, and one for each key figure.

use fencelab_common::report::junit_file::{self, case};
use fencelab_common::terminal::harmless;
use fencelab_fabric::judge::{BaselineComparison, FabricChange};
use quick_junit::{TestCaseStatus, TestSuite};

pub(super) fn suite(comparison: &BaselineComparison) -> TestSuite {
    let overall = status(comparison.verdict);
    let text = format!("{} {}", comparison.headline(), comparison.reasons().join(" "));

    let mut suite = TestSuite::new("compared with the baseline");
    suite.add_property(("verdict", comparison.verdict.name()));
    suite.add_test_case(case("fabric", "verdict", overall, &harmless(text.trim_end())));
    for figure in &comparison.figures {
        let text = format!("{}: {}", figure.verdict.name(), figure.sentence());
        suite.add_test_case(case(
            &harmless(&figure.transport),
            &harmless(&figure.title),
            status(figure.verdict),
            &harmless(&text),
        ));
    }

    suite
}

fn status(verdict: FabricChange) -> TestCaseStatus {
    match verdict {
        FabricChange::Worse => junit_file::failure(),
        FabricChange::Undecided => junit_file::error(),
        FabricChange::Better | FabricChange::Same => TestCaseStatus::success(),
    }
}

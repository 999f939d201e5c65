//! Renders the JUnit report for CI systems: a test suite for each device and suite, and a test case for each
//! agent and check.

use fencelab_common::report::junit_file;
use fencelab_suites::{Finding, Report, ReportCell, Verdict};
use quick_junit::{TestCase, TestCaseStatus, TestSuite};

use super::{advice, place, plugs, unreached};
use crate::outcome::RunOutcome;

/// Returns the suites. An expected finding becomes a skipped case with its reason, so that it is visible but
/// does not fail.
pub(crate) fn suites(outcome: &RunOutcome) -> Vec<TestSuite> {
    let mut suites: Vec<TestSuite> = Vec::new();
    for cell in &outcome.report.cells {
        let name = format!("{} {}", cell.device, cell.suite);
        let index = suites.iter().position(|suite| suite.name.as_str() == name).unwrap_or_else(|| {
            let mut suite = TestSuite::new(name.as_str());
            let note = outcome.report.devices.iter().find(|note| note.id == cell.device);
            if let Some(note) = note {
                suite.add_property(("provenance", note.provenance.as_str()));
            }
            suite.add_property(("seed", outcome.report.seed.to_string().as_str()));
            suites.push(suite);
            suites.len() - 1
        });
        if let Some(suite) = suites.get_mut(index) {
            suite.add_test_case(case(cell));
        }
    }
    let troubles: Vec<&String> = outcome.report.troubles.iter().chain(&outcome.report.not_observed).collect();
    if !troubles.is_empty() {
        let mut suite = TestSuite::new("troubles");
        for trouble in troubles {
            let mut status = junit_file::error();
            status.set_message(trouble.as_str());
            suite.add_test_case(TestCase::new("could not be tested", status));
        }
        suites.push(suite);
    }
    if !outcome.report.unreached.is_empty() {
        suites.push(unreached_lines(&outcome.report));
    }
    suites
}

/// Returns a case for each changed line that was not reached. It fails in a strict run, and is skipped in any other.
fn unreached_lines(report: &Report) -> TestSuite {
    let mut suite = TestSuite::new("unreached lines");
    for line in &report.unreached {
        let mut status =
            if report.fails_for(line) { junit_file::failure() } else { TestCaseStatus::skipped() };
        status.set_message(unreached::message(line));
        suite.add_test_case(TestCase::new(unreached::location(line), status));
    }
    suite
}

fn case(cell: &ReportCell) -> TestCase {
    let mut findings: Vec<&Finding> = cell.findings.iter().collect();
    findings.sort_by_cached_key(|finding| (finding.expected.is_some(), finding.rank()));
    let descriptions: Vec<String> = findings.iter().map(|finding| describe(finding)).collect();
    let status = match &cell.verdict {
        Verdict::Pass => TestCaseStatus::success(),
        Verdict::Fail => {
            let mut status = junit_file::failure();
            let first = findings.iter().find(|finding| finding.expected.is_none());
            status.set_type(first.map_or("failure", |finding| finding.class.name()));
            let message = first.map_or_else(
                || String::from("failed"),
                |finding| format!("{} [finding {}]", finding.evidence, finding.id),
            );
            status.set_message(message);
            status.set_description(descriptions.join("\n\n"));
            status
        }
        Verdict::Expected => {
            let mut status = TestCaseStatus::skipped();
            let reasons: Vec<&str> =
                cell.findings.iter().filter_map(|finding| finding.expected.as_deref()).collect();
            status.set_message(format!("expected: {}", reasons.join("; ")));
            status.set_description(descriptions.join("\n\n"));
            status
        }
        Verdict::NotRun(why) => {
            let mut status = TestCaseStatus::skipped();
            status.set_message(format!("not run: {why}"));
            status
        }
    };
    let mut case = TestCase::new(cell.check.as_str(), status);
    case.set_classname(cell.agent.as_str()).set_time(cell.took);
    case
}

/// Describes a finding as plain text.
fn describe(finding: &Finding) -> String {
    let fault = if finding.fault.is_empty() { "none" } else { &finding.fault };
    let source = finding
        .place
        .as_ref()
        .map(|at| format!("decided at: {}\n{}\n", place::describe(at), place::excerpt(at).join("\n")));
    let source = source.unwrap_or_default();
    let noun = finding.subject_kind().noun();
    format!(
        "{}: {}\nfinding {}, {}\n{source}fault: {fault}\ncase: {} of a plug that is {}\ntrue state: {}\n{noun} said: {}\n{noun} should: {}\nagain: {}\n\n{}",
        finding.check,
        finding.evidence,
        finding.id,
        place::condition(finding),
        finding.action,
        finding.power,
        plugs::describe(finding),
        finding.said.exit,
        advice::for_finding(finding).should,
        finding.replay,
        super::marked_dialogue::lines(finding)
            .into_iter()
            .map(|line| line.text)
            .collect::<Vec<_>>()
            .join("\n"),
    )
}

#[cfg(test)]
mod tests {
    use fencelab_suites::ReachGap;

    use super::*;
    use crate::outcome::sample;
    use crate::report::answer;

    fn render(outcome: &RunOutcome) -> String {
        junit_file::render("test", None, suites(outcome), &answer::conclusion(outcome)).unwrap()
    }

    #[test]
    fn a_failure_names_its_line_and_an_unreached_line_fails_only_a_strict_run() {
        let finding = Finding { place: Some(sample::place()), ..sample::finding(4) };
        let mut outcome = sample::outcome("same-behaviour", vec![finding]);
        outcome.report.unreached.push(sample::unreached(3, ReachGap::NeverRan));
        let lenient = render(&outcome);
        assert!(lenient.contains("decided at: /opt/fence_mine:4 in read_state\n  3 |"), "{lenient}");
        outcome.report.sources.push(sample::source());
        outcome.report.strict = true;
        let failures = |text: &str| text.matches("<failure").count();
        assert_eq!([failures(&lenient), failures(&render(&outcome))], [1, 2]);
    }
}

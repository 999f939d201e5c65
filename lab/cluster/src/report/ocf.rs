//! Renders the results of `fencelab ocf` in the form of each report.

use fencelab_cluster_suites::ocf::{AgentReport, OcfFinding, OcfProperty};
use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::{Envelope, ReportKind};
use fencelab_common::report::publish::VerbResult;
use fencelab_common::report::{junit_file, page};
use fencelab_common::terminal;
use fencelab_common::terminal::{TermPainter, harmless, harmless_lines};
use fencelab_common::text_table::TextTable;
use fencelab_common::wording::counted;
use maud::html;
use quick_junit::{TestCase, TestCaseStatus, TestSuite};
use serde::{Deserialize, Serialize};

const COLUMNS: [&str; 4] = ["agent", "service", "cases", "result"];

/// The result of `fencelab ocf`, and the body of its JSON report.
#[derive(Deserialize, Serialize)]
pub(crate) struct OcfResult {
    #[serde(default)]
    seed: u64,
    agents: Vec<AgentReport>,
}

impl OcfResult {
    pub(crate) fn new(seed: u64, agents: Vec<AgentReport>) -> Self {
        Self { seed, agents }
    }
}

impl VerbResult for OcfResult {
    fn verb(&self) -> &str {
        "ocf"
    }

    fn conclusion(&self) -> Conclusion {
        let findings = self.agents.iter().flat_map(|outcome| &outcome.findings);
        let (expected, new): (Vec<_>, Vec<_>) = findings.partition(|finding| finding.expected.is_some());
        let tested = self.agents.iter().filter(|outcome| outcome.untested.is_none()).count();
        let answer = if !new.is_empty() {
            Answer::Failed
        } else if tested < self.agents.len() || tested == 0 {
            Answer::Undecided
        } else {
            Answer::Passed
        };

        let sentence = format!(
            "{} and {} expected; {tested} of {} tested.",
            counted(new.len(), "new finding"),
            expected.len(),
            counted(self.agents.len(), "agent")
        );
        let next =
            new.first().map(|finding| format!("To repeat the first finding, add --steps {}", finding.steps));
        Conclusion::labelled(answer, &sentence).with_next(next)
    }

    fn details(&self, _: TermPainter) -> String {
        text(&self.agents)
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        Envelope::new(ReportKind::Ocf, conclusion, self).render()
    }

    fn junit(&self) -> Vec<TestSuite> {
        junit(&self.agents)
    }

    fn html(&self, conclusion: &Conclusion) -> String {
        page(self.seed, &self.agents, conclusion)
    }
}

fn row(outcome: &AgentReport) -> [String; 4] {
    let mut results: Vec<_> = outcome.findings.iter().map(|finding| finding.property.to_string()).collect();
    results.dedup();
    if let Some(why) = &outcome.untested {
        results.push(format!("not tested: {why}"));
    }
    let not_observed = Vec::from_iter(outcome.not_observed.iter().map(|property| property.name())).join(", ");
    let result = match (results.is_empty(), not_observed.is_empty()) {
        (true, true) => "all passed".to_owned(),
        (true, false) => format!("no finding; not observed: {not_observed}"),
        (false, _) => results.join(", "),
    };
    [
        outcome.agent.clone(),
        Vec::from_iter(outcome.service.clone()).join(", "),
        outcome.cases.to_string(),
        result,
    ]
    .map(|cell| harmless(&cell))
}

fn title(outcome: &AgentReport, finding: &OcfFinding) -> String {
    harmless(&format!(
        "{}: {} ({}, condition: {})",
        outcome.agent, finding.what, finding.property, finding.condition
    ))
}

/// Lists the steps that show a finding, each with its exit codes and the true state of the service.
fn story(finding: &OcfFinding) -> String {
    let mut lines = Vec::new();
    for [step, codes, state, printed] in &finding.story {
        lines.push(format!("  {step:13} {codes:7} really {state}  {printed}").trim_end().to_owned());
    }
    if let Some(reason) = &finding.expected {
        lines.push(format!("  expected: {reason}"));
    }
    lines.push(format!("  again: the same command with --steps {}", finding.steps));
    harmless_lines(&lines.join("\n"))
}

fn text(outcomes: &[AgentReport]) -> String {
    let findings = outcomes.iter().flat_map(|outcome| {
        outcome.findings.iter().map(|finding| format!("{}\n{}\n\n", title(outcome, finding), story(finding)))
    });
    let mut table = TextTable::new(COLUMNS).may_drop(&["service", "cases"]).align_right(&["cases"]);
    outcomes.iter().for_each(|outcome| table.add_row(row(outcome)));
    findings.collect::<String>() + &table.render(terminal::width())
}

/// Renders the JUnit report. An expected finding is a skipped case, as for fence agents, and so is a property
/// that was not observed.
fn junit(outcomes: &[AgentReport]) -> Vec<TestSuite> {
    let mut suites = Vec::new();
    for outcome in outcomes {
        let mut suite = TestSuite::new(&outcome.agent);
        for &property in OcfProperty::ALL {
            let findings: Vec<_> =
                outcome.findings.iter().filter(|finding| finding.property == property).collect();
            let is_new = findings.iter().any(|finding| finding.expected.is_none());
            let mut status = if is_new { junit_file::failure() } else { TestCaseStatus::skipped() };
            status.set_description(
                findings
                    .iter()
                    .map(|finding| format!("{}\n{}\n", title(outcome, finding), story(finding)))
                    .collect::<String>(),
            );
            match findings.first().map(|finding| &finding.what).or(outcome.untested.as_ref()) {
                Some(message) => _ = status.set_message(message),
                None if outcome.not_observed.contains(&property) => {
                    status.set_message("not observed: no case tested this property");
                }
                None => status = TestCaseStatus::success(),
            }
            suite.add_test_case(TestCase::new(property.name(), status));
        }
        suites.push(suite);
    }
    suites
}

fn page(seed: u64, outcomes: &[AgentReport], conclusion: &Conclusion) -> String {
    let body = html! {
        (page::head("fencelab ocf", &html! { "Resource agents, judged by what their service did. Seed " (seed) "." }, (conclusion.answer.look(), &conclusion.headline)))
        h2 { "Agents" }
        div.scroll { table.stacked {
            thead { tr { @for name in COLUMNS { th { (name) } } } }
            @for (index, [agent, service, cases, result]) in outcomes.iter().map(row).enumerate() {
                tr.faint[outcomes[index].untested.is_some()] {
                    td { (agent) } td.wide.optional { (service) } td.optional { (cases) }
                    td.wide { @if outcomes[index].findings.is_empty() { (result) } @else { a href={ "#agent" (index) } { (result) } } }
                }
            }
        } }
        @for (index, outcome) in outcomes.iter().enumerate().filter(|(_, outcome)| !outcome.findings.is_empty()) {
            h2 id={ "agent" (index) } { (harmless(&outcome.agent)) }
            @for finding in &outcome.findings {
                div.card.odd[finding.expected.is_some()] { p { b { (title(outcome, finding)) } } (page::copyable("command", &story(finding))) }
            }
        }
    };
    page::render("fencelab ocf", body)
}

//! Renders the comparison of two reports in the form of each report.

pub(crate) mod file;

use fencelab_common::conclusion::{Answer, Conclusion};
use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::{Envelope, ReportKind};
use fencelab_common::report::publish::VerbResult;
use fencelab_common::report::{junit_file, page};
use fencelab_common::terminal;
use fencelab_common::terminal::{TermPainter, TextRole, harmless, wrap_text, wrap_untrusted};
use fencelab_common::text_table::TextTable;
use fencelab_common::wording::capitalise;
use fencelab_compare::findings::{ComparedFinding, ComparisonVerdict, FindingChange, ReportComparison};
use fencelab_suites::{Finding, shell_quote};
use maud::html;
use quick_junit::{TestCaseStatus, TestSuite};

use self::file::ComparisonFile;
use super::agent_label;
use super::json::rate;
use crate::outcome::RunOutcome;

/// The two compared reports, each with the name of its file.
pub(crate) struct ComparedReports {
    pub(crate) old: (String, RunOutcome),
    pub(crate) new: (String, RunOutcome),
}

/// The result of `fencelab compare`.
pub(crate) struct CompareResult<'a> {
    pub(crate) sides: &'a ComparedReports,
    pub(crate) comparison: ReportComparison<'a>,
}

impl VerbResult for CompareResult<'_> {
    fn verb(&self) -> &str {
        "compare"
    }

    fn conclusion(&self) -> Conclusion {
        let answer = answer_of(&self.comparison);
        let verdict = match answer {
            Answer::Passed => "Nothing is worse",
            Answer::Failed => "Something is worse",
            Answer::Undecided => "Not everything can be compared",
        };
        let worse = self.comparison.entries.iter().find(|entry| entry.worse);
        let (file, _) = &self.sides.new;
        let next = worse
            .map(|it| format!("To see the dialogue: fencelab show {} {}", shell_quote(file), it.finding.id));
        Conclusion::labelled(answer, &format!("{verdict}: {}.", describe_counts(&self.comparison)))
            .with_next(next)
    }

    /// Renders a table of all differences, and the command of each finding that needs attention.
    fn details(&self, pen: TermPainter) -> String {
        let width = terminal::width();
        let mut text = format!("old  {}\nnew  {}\n", side(&self.sides.old), side(&self.sides.new));
        text += &changes(&self.comparison, width, pen);
        text += &new_properties(&self.comparison, width);
        for trouble in problems(&self.comparison) {
            text +=
                &format!("{} {}\n", pen.paint(TextRole::Bad, "problem:"), wrap_untrusted(&trouble, 9, width));
        }
        text
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        Envelope::new(ReportKind::Compare, conclusion, &ComparisonFile::new(self.sides, &self.comparison))
            .render()
    }

    fn junit(&self) -> Vec<TestSuite> {
        let mut suite = TestSuite::new("findings");
        for entry in &self.comparison.entries {
            let status = match entry.status {
                _ if entry.worse => junit_file::failure(),
                FindingChange::Fixed => TestCaseStatus::success(),
                _ => TestCaseStatus::skipped(),
            };
            let finding = entry.finding;
            let text = format!("{}: {}", entry.status.label(), finding.title());
            suite.add_test_case(junit_file::case(
                &finding.agent,
                &format!("{} {}", finding.check, finding.id),
                status,
                &text,
            ));
        }
        vec![suite]
    }

    fn html(&self, _: &Conclusion) -> String {
        html(self.sides, &self.comparison)
    }
}

/// Renders the part of a run's summary that compares it with its baseline. The summary has the new causes already, so
/// only `verbose` lists each finding.
pub(crate) fn with_baseline(
    comparison: &ReportComparison,
    verbose: bool,
    width: Option<u16>,
    pen: TermPainter,
) -> String {
    let table = if verbose { changes(comparison, width, pen) } else { String::new() };
    format!(
        "{table}{}Compared with the baseline: {}.\n",
        new_properties(comparison, width),
        describe_counts(comparison)
    )
}

fn changes(comparison: &ReportComparison, width: Option<u16>, pen: TermPainter) -> String {
    let shown: Vec<&ComparedFinding> =
        comparison.entries.iter().filter(|entry| entry.status != FindingChange::Same).collect();
    let mut table = TextTable::new(["", "agent", "device", "action", "property", "harm", "condition"])
        .may_drop(&["harm", "device", "agent"]);
    for ComparedFinding { status, finding, .. } in &shown {
        let agent = name(&finding.agent);
        let action = finding.action.name();
        let harm = finding.grade();
        table.add_row(
            [status.label(), &agent, &finding.device, action, &finding.check, harm, &finding.condition]
                .map(harmless),
        );
    }
    let mut text = if table.is_empty() { String::new() } else { table.render(width) };
    for entry in shown.iter().filter(|entry| entry.worse || !entry.what.is_empty()) {
        let finding = entry.finding;
        let what = if entry.what.is_empty() { String::new() } else { format!(" ({})", entry.what) };
        let words = format!("{} of {} on {}{what}", finding.check, name(&finding.agent), finding.device);
        let status = entry.status.label();
        text += &format!(
            "{}: {}\n",
            pen.paint(text_role(entry), status),
            wrap_text(&harmless(&words), status.len() + 2, width)
        );
        if entry.worse || entry.status == FindingChange::NotComparable {
            text += &format!("  again     {}\n", harmless(&finding.replay.to_string()));
        }
    }
    text
}

fn new_properties(comparison: &ReportComparison, width: Option<u16>) -> String {
    if comparison.new_properties.is_empty() {
        return String::new();
    }
    let names = Vec::from_iter(comparison.new_properties.iter().copied()).join(", ");
    let words = format!(
        "The old report lacks {names}. These findings do not fail the comparison until you replace the old report."
    );
    wrap_text(&harmless(&words), 0, width) + "\n"
}

/// Returns the reasons why the new run shows less than the old one.
fn problems(comparison: &ReportComparison) -> Vec<String> {
    let mut problems = Vec::new();
    if !comparison.tested {
        problems.push(String::from("the new run tested nothing"));
    }
    problems.extend(comparison.troubles.iter().cloned());
    problems
}

/// Returns an agent's name, with a note if it is built in.
fn name(agent: &str) -> String {
    match agent_label(agent) {
        (name, "built-in") => format!("{name} (built-in)"),
        (name, _) => name,
    }
}

fn side((name, report): &(String, RunOutcome)) -> String {
    let started = if report.started.is_empty() { String::new() } else { format!(", {}", report.started) };
    harmless(&format!(
        "{name}{started}: {}",
        fencelab_common::wording::counted(report.report.findings().len(), "finding")
    ))
}

/// Returns counts such as `2 new, 1 fixed, 4 unchanged`.
fn describe_counts(comparison: &ReportComparison) -> String {
    let counts: Vec<String> = FindingChange::ALL
        .into_iter()
        .filter(|status| *status == FindingChange::New || comparison.count(*status) > 0)
        .map(|status| format!("{} {}", comparison.count(status), status.label()))
        .collect();
    counts.join(", ")
}

fn text_role(entry: &ComparedFinding) -> TextRole {
    match entry.status {
        _ if entry.worse => TextRole::Bad,
        FindingChange::Fixed => TextRole::Good,
        FindingChange::New
        | FindingChange::NotComparable
        | FindingChange::Changed
        | FindingChange::NotTested
        | FindingChange::Same => TextRole::Odd,
    }
}

/// Renders a comparison as an HTML page.
fn html(sides: &ComparedReports, comparison: &ReportComparison) -> String {
    let (look, verdict) = match answer_of(comparison) {
        Answer::Passed => ("good", "✓ nothing is worse"),
        Answer::Failed => ("bad", "✗ something is worse"),
        Answer::Undecided => ("odd", "not everything can be compared"),
    };
    let subtitle = html! { code { (sides.old.0) } " → " code { (sides.new.0) } };
    let tiles: Vec<(String, &str)> = FindingChange::ALL
        .into_iter()
        .map(|status| (comparison.count(status).to_string(), status.label()))
        .collect();
    let body = html! {
        (page::head("fencelab compare", &subtitle, (look, verdict)))
        (page::tiles(&tiles))
        div.scroll { table.stacked { tbody {
            @for (what, (name, report)) in [("old", &sides.old), ("new", &sides.new)] {
                tr { td { (what) } td { code { (name) } } td { (report.started) } td.wide { code { (report.command) } } }
            }
        } } }
        @for trouble in problems(comparison) { p { span.pill.bad { "problem" } " " (trouble) } }
        @for status in FindingChange::ALL {
            @let entries: Vec<&ComparedFinding> = comparison.entries.iter().filter(|entry| entry.status == status).collect();
            @if !entries.is_empty() {
                h2 { (capitalise(status.label())) span.tag { (entries.len()) } }
                @for (index, entry) in entries.iter().enumerate() { (card(entry, index < UNFOLDED)) }
            }
        }
        @if comparison.entries.is_empty() { p { "Neither report has a finding." } }
        (page::foot())
    };
    page::render(&format!("fencelab compare: {}", describe_counts(comparison)), body)
}

/// How many findings of a status are unfolded, if they are worse.
const UNFOLDED: usize = 4;

fn card(entry: &ComparedFinding, open: bool) -> maud::Html {
    let finding = entry.finding;
    let (look, edge) = match entry.status {
        _ if entry.worse => ("bad", ""),
        FindingChange::Fixed => ("good", "good"),
        _ => ("odd", "odd"),
    };
    let (name, origin) = agent_label(&finding.agent);
    html! {
        details.card.(edge) open[open && entry.worse] {
            summary {
                span.pill.(look) { (finding.grade()) }
                b { (finding.check) }
                span { b { (name) } span.tag { (origin) } " on " b { (finding.device) } }
                span.faint { (finding.condition) @if !entry.what.is_empty() { " · " (entry.what) } }
            }
            p { (finding.evidence) }
            dl {
                dt { "action" } dd { (finding.action) }
                dt { "fault" } dd { @if finding.fault.is_empty() { "none (occurs on a healthy device)" } @else { code { (finding.fault) } } }
                dt { "seen in" } dd { (format!("{:.0} % of the runs", rate(finding) * 100.0)) }
                @if let Some(reason) = &finding.expected { dt { "expected" } dd { (reason) } }
            }
            (page::copyable("again", &finding.replay.to_string()))
        }
    }
}

fn answer_of(comparison: &ReportComparison<'_>) -> Answer {
    match comparison.verdict() {
        ComparisonVerdict::Worse => Answer::Failed,
        ComparisonVerdict::Undecided => Answer::Undecided,
        ComparisonVerdict::NotWorse => Answer::Passed,
    }
}

/// Returns a line for each finding of the baseline that cannot be played again.
pub(crate) fn describe_unreadable(baseline: &RunOutcome) -> String {
    let findings = baseline.report.findings().into_iter().filter(|finding| finding.has_unreadable_case());
    let line = |finding: &Finding| {
        format!(
            "The baseline's finding {} ({}) was not run again, because this fencelab cannot read its case.\n",
            harmless(&finding.id),
            harmless(&finding.check)
        )
    };
    findings.map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::sample;

    fn describe_with_fault(fault: &str) -> String {
        let finding = Finding { fault: fault.to_owned(), ..sample::finding(3) };
        describe_unreadable(&sample::outcome("no-false-off", vec![finding]))
    }

    #[test]
    fn a_case_that_cannot_be_read_is_named() {
        assert_eq!(describe_with_fault("drop"), "");
        assert!(
            describe_with_fault("moonlight").contains("finding 0badcafe (no-false-off) was not run again")
        );
    }
}

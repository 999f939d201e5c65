//! Renders the comparison of two reports for the terminal, as JSON, and as a page.

use maud::html;
use serde_json::{Value, json};

use super::envelope::{Envelope, ReportKind};
use super::{agent_label, json::rate, page};
use crate::compare::{ComparedFinding, FindingChange, ReportComparison};
use crate::exit::{ExitKind, VerbError};
use crate::outcome::RunOutcome;
use crate::terminal::{TermPainter, TextRole, harmless, wrap_text, wrap_untrusted};
use crate::text_table::TextTable;
use crate::wording::capitalise;

/// The two compared reports, each with the name of its file.
pub(crate) struct ComparedReports {
    pub(crate) old: (String, RunOutcome),
    pub(crate) new: (String, RunOutcome),
}

/// Renders a comparison for the terminal: a table of all differences, and the command of each finding that
/// needs attention.
pub(crate) fn terminal(
    sides: &ComparedReports,
    comparison: &ReportComparison,
    width: Option<u16>,
    pen: TermPainter,
) -> String {
    let mut text = format!("old  {}\nnew  {}\n", side(&sides.old), side(&sides.new));
    text += &changes(comparison, width, pen);
    for trouble in problems(comparison) {
        text += &format!("{} {}\n", pen.paint(TextRole::Bad, "problem:"), wrap_untrusted(&trouble, 9, width));
    }
    let text_role = if comparison.exit() == ExitKind::Success { TextRole::Good } else { TextRole::Bad };
    text + &pen.paint(text_role, describe_counts(comparison)) + "\n"
}

/// Renders the part of a run's summary that compares it with its baseline.
pub(crate) fn with_baseline(comparison: &ReportComparison, width: Option<u16>, pen: TermPainter) -> String {
    format!(
        "{}Compared with the baseline: {}.\n",
        changes(comparison, width, pen),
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
    if !comparison.new_properties.is_empty() {
        let names = Vec::from_iter(comparison.new_properties.iter().copied()).join(", ");
        let words = format!(
            "The old report lacks {names}. These findings do not fail the comparison until you replace the old report."
        );
        text += &format!("{}\n", wrap_text(&words, 0, width));
    }
    text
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
        crate::wording::counted(report.report.findings().len(), "finding")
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

/// Renders a comparison as JSON.
pub(crate) fn json(sides: &ComparedReports, comparison: &ReportComparison) -> Result<String, VerbError> {
    let side = |(name, report): &(String, RunOutcome)| {
        json!({"file": name, "by": report.by, "started": report.started, "command": report.command,
            "findings": report.report.findings().len()})
    };
    let counts: serde_json::Map<String, Value> = FindingChange::ALL
        .into_iter()
        .map(|status| (status.name().to_owned(), comparison.count(status).into()))
        .collect();
    let entries: Vec<Value> = comparison
        .entries
        .iter()
        .map(|entry| {
            let finding = entry.finding;
            json!({"id": finding.id, "status": entry.status.name(), "worse": entry.worse, "what": entry.what, "agent": finding.agent,
                "device": finding.device, "property": finding.check, "class": finding.class,
                "harm": finding.harm(), "cause": finding.cause,
                "condition": finding.condition, "action": finding.action, "fault": finding.fault, "rate": rate(finding),
                "evidence": finding.evidence, "replay": finding.replay, "expected": finding.expected})
        })
        .collect();
    let document = json!({
        "by": super::this_program(),
        "old": side(&sides.old),
        "new": side(&sides.new),
        "holds": comparison.exit() == ExitKind::Success,
        "tested": comparison.tested,
        "troubles": comparison.troubles,
        "counts": counts,
        "findings": entries,
    });
    Envelope::new(ReportKind::Compare, comparison.exit(), answer(comparison), &document).render()
}

/// Returns a sentence such as `Something is worse: 2 new, 1 fixed.`
fn answer(comparison: &ReportComparison) -> String {
    let verdict = match comparison.exit() {
        ExitKind::Success => "Nothing is worse",
        ExitKind::Findings => "Something is worse",
        _ => "Not everything can be compared",
    };
    format!("{verdict}: {}.", describe_counts(comparison))
}

/// Renders a comparison as an HTML page.
pub(crate) fn html(sides: &ComparedReports, comparison: &ReportComparison) -> String {
    let (look, verdict) = match comparison.exit() {
        ExitKind::Success => ("good", "✓ nothing is worse"),
        ExitKind::Findings => ("bad", "✗ something is worse"),
        _ => ("odd", "not everything can be compared"),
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

fn card(entry: &ComparedFinding, open: bool) -> maud::Markup {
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

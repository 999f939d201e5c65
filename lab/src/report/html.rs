//! Renders the outcome of a run as one HTML page: the table, the findings grouped by cause, and the source of the agents.

use fencelab_suites::{BreachClass, Finding, Report};
use maud::{Markup, html};

use super::matrix::{self, FindingAnchors};
use super::page::{self, thousands};
use super::source_share::SourceShare;
use super::{agent_label, differences, finding_card, place, similarities, source_page};
use crate::outcome::{RunGrade, RunOutcome};
use crate::wording::counted;

/// The number of groups whose first finding is unfolded.
const UNFOLDED: usize = 3;

/// A longer list of groups is folded.
const LISTED: usize = 6;

/// Renders the whole page.
pub(crate) fn render(outcome: &RunOutcome) -> String {
    let report = &outcome.report;
    let (look, words) = verdict(outcome);
    let name = format!("fencelab {}", outcome.verb);
    let unexpected: Vec<&Finding> = outcome.failures().flat_map(|(_, findings)| findings).collect();
    let failures = outcome.causes().filter(|(_, findings)| findings.iter().any(|it| it.class.is_failure()));
    let failures: Vec<Vec<&Finding>> = failures.map(|(_, findings)| findings).collect();
    let parts = [
        ("findings", "Findings", failures),
        (
            "hardware",
            differences::hardware_title(report),
            differences::groups(outcome, BreachClass::CheckOnHardware),
        ),
        ("better", "Better than the earlier version", differences::groups(outcome, BreachClass::Improvement)),
        ("changed", "Different from the earlier version", differences::groups(outcome, BreachClass::Change)),
    ];
    let groups = || parts.iter().flat_map(|(_, _, groups)| groups);
    let anchors = FindingAnchors::new(groups().flatten().copied());
    let firsts: Vec<&Finding> = groups().filter_map(|group| group.first().copied()).collect();
    let made = html! { (outcome.started) " · " code { (outcome.command) } };
    let body = html! {
        (page::head(&name, &made, (look, &words)))
        (source_page::unreached_lines(report))
        @if let Some(sentence) = similarities::sentence(&unexpected) { p.common { (sentence) } }
        (tiles(outcome))
        (notes(outcome))
        (matrix::render(outcome, &anchors))
        @for (id, title, groups) in parts.iter().filter(|(_, _, groups)| !groups.is_empty()) {
            h2 id=(id) { (title) }
            (overview(report, &anchors, groups))
            @for (index, findings) in groups.iter().enumerate() {
                (section(report, &anchors, findings, index < UNFOLDED))
            }
        }
        (source_page::render(report, &firsts, &anchors))
        h2 { "Sources of the devices" }
        div.scroll { table {
            tbody { @for device in &report.devices { tr { td { (device.id) } td.wide { (device.provenance) } } } }
        } }
        (page::foot())
    };
    page::render_with(&format!("{name}: {words}"), body, matrix::SCRIPT)
}

fn verdict(outcome: &RunOutcome) -> (&'static str, String) {
    match outcome.headline() {
        (RunGrade::Good, words) => ("good", format!("✓ {words}")),
        (RunGrade::Partial, words) => ("odd", words),
        (RunGrade::Bad, words) => ("bad", format!("✗ {words}")),
    }
}

/// Returns a number with its noun in the singular or plural.
fn tile(number: usize, one: &'static str, many: &'static str) -> (String, &'static str) {
    (thousands(number as u64), if number == 1 { one } else { many })
}

fn tiles(outcome: &RunOutcome) -> Markup {
    let report = &outcome.report;
    let agents: std::collections::BTreeSet<&str> =
        report.cells.iter().map(|cell| cell.agent.as_str()).collect();
    let mut tiles = vec![
        tile(agents.len(), "agent", "agents"),
        tile(report.devices.len(), "device", "devices"),
        tile(report.cases() as usize, "case", "cases"),
        tile(outcome.unexpected_count(), "finding", "findings"),
        tile(outcome.expected_count(), "expected", "expected"),
        (format!("{:.1} s", report.took.as_secs_f64()), "search time"),
        (report.seed.to_string(), "seed"),
    ];
    let share = SourceShare::of(report.sources.iter().filter(|file| !file.library));
    tiles.extend(share.statements.percent().map(|percent| (format!("{percent} %"), "coverage")));
    if outcome.shard.1 > 1 {
        tiles.push((format!("{}/{}", outcome.shard.0, outcome.shard.1), "shard"));
    }
    page::tiles(&tiles)
}

fn notes(outcome: &RunOutcome) -> Markup {
    let report = &outcome.report;
    html! {
        @for library in outcome.libraries() { p { b { "Library: " } code { (library) } } }
        @for omitted in &report.omitted {
            p { b { "Not tested, " (omitted.reason) ": " } (omitted.agents.join(", ")) }
        }
        @if let Some(why) = &report.nothing_to_test { p { b { "Nothing to test: " } (why) } }
        @if !outcome.missing.is_empty() {
            p { b { "Not found on this machine, so not tested: " } (outcome.missing.join(", ")) }
        }
        @if let Some(coverage) = outcome.coverage() { p { (coverage) } }
        @for missing in &report.not_observed { p { span.pill.bad { "not observed" } " " (missing) } }
        @for trouble in &report.troubles { p { span.pill.bad { "trouble" } " " (trouble) } }
        @for fixed in &report.mended {
            p { span.pill.odd { "fixed?" } " " (fixed.check) " of " (fixed.agent) " on " (fixed.device)
                " was expected (" (fixed.reason) ") and did not show; see " code { (fixed.place) } }
        }
    }
}

/// Lists the distinct values that the findings have.
fn distinct(findings: &[&Finding], of: fn(&Finding) -> String) -> String {
    let values: std::collections::BTreeSet<String> = findings.iter().map(|finding| of(finding)).collect();
    Vec::from_iter(values).join(", ")
}

fn agent_names(findings: &[&Finding]) -> String {
    distinct(findings, |finding| agent_label(&finding.agent).0)
}

/// Renders the class of a group's first finding, which is expected only if all are.
fn class_pill(first: &Finding) -> Markup {
    html! { span.pill.(if first.expected.is_some() { "odd" } else { "bad" }) { (first.class) } }
}

fn condition(finding: &Finding) -> Markup {
    html! { (finding.condition) @if let Some(basis) = finding.basis { " " span.tag { (place::basis_name(basis)) } } }
}

/// Renders a line for each group, which links to its simplest finding.
fn overview(report: &Report, anchors: &FindingAnchors<'_>, groups: &[Vec<&Finding>]) -> Markup {
    let has_places = groups.iter().filter_map(|group| group.first()).any(|first| first.place.is_some());
    html! {
        // A long list must not push the gravest finding off the screen.
        details.overview open[groups.len() <= LISTED] { summary { (counted(groups.len(), "group")) " of findings" } div.scroll { table {
            thead { tr {
                th { "first finding" } th { "class" } @if has_places { th { "decided at" } }
                th { "condition" } th { "agents" } th { "devices" } th { "findings" }
            } }
            tbody { @for findings in groups { @if let Some(first) = findings.first() { tr {
                td { a.mono href={ "#" (anchors.get(first)) } { (first.id) } }
                td { (class_pill(first)) }
                @if has_places { td.wide.place { @if let Some(at) = &first.place { (source_page::place_link(report, at)) } } }
                td.wide { (condition(first)) @if first.expected.is_some() { span.tag { "expected" } } }
                td.wide { (agent_names(findings)) }
                td.wide { (distinct(findings, |finding| finding.device.clone())) }
                td.number { (findings.len()) }
            } } } }
        } } }
    }
}

fn section(report: &Report, anchors: &FindingAnchors<'_>, findings: &[&Finding], open: bool) -> Markup {
    html! {
        @if let Some(first) = findings.first() { section.cause {
            h3 { (class_pill(first)) " " (condition(first)) }
            p.faint {
                @if let Some(at) = &first.place { (source_page::place_link(report, at)) " · " }
                (counted(findings.len(), "finding")) " · " (distinct(findings, |finding| finding.check.clone()))
                " · " (agent_names(findings)) " · " (distinct(findings, |finding| finding.device.clone()))
            }
            @for (index, finding) in findings.iter().enumerate() {
                (finding_card::render(finding, report, anchors.get(finding), open && index == 0 && first.expected.is_none()))
            }
        } }
    }
}

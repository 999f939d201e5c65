//! Renders the causes on the HTML page. A cause shows what is wrong and at which line, and has its findings folded below that.

use std::collections::BTreeSet;

use fencelab_common::report::page::with_code;
use fencelab_common::wording::counted;
use fencelab_suites::{BreachClass, Finding, Harm, Report, SourcePlace};
use maud::{Html, html};

use super::matrix::FindingAnchors;
use super::{advice, agent_label, cause_list, finding_card, place, source_page};

/// The number of causes of a section that are unfolded. The others take two lines each, so that the page shows all at a glance.
const UNFOLDED: usize = 3;

/// The number of findings that a cause lists before it folds the rest.
const LISTED: usize = 4;

/// The number of agents or devices up to which a cause names them.
const NAMED: usize = 2;

/// Renders the groups of one section. The first finding of a group is its gravest one.
pub(super) fn render_all(report: &Report, anchors: &FindingAnchors<'_>, groups: &[Vec<&Finding>]) -> Html {
    html! {
        @for (index, findings) in groups.iter().enumerate() {
            @if let Some(first) = findings.first() {
                // Excused causes stay folded unless they are unsafe. A difference to check on hardware is excused
                // only because it is no failure.
                @let is_news = look(first) == "bad" || first.class == BreachClass::CheckOnHardware;
                details.card.cause.(look(first)) open[is_news && index < UNFOLDED] {
                    (heading(first, findings))
                    (explanation(report, first))
                    (list(report, anchors, first, findings, is_news && groups.len() == 1))
                }
            }
        }
    }
}

/// Returns the class of a finding for the style sheet.
pub(super) fn look(finding: &Finding) -> &'static str {
    match (finding.class, &finding.expected) {
        (BreachClass::Improvement, _) => "good",
        (_, Some(_)) if finding.harm() != Some(Harm::Unsafe) => "odd",
        _ => "bad",
    }
}

fn heading(first: &Finding, findings: &[&Finding]) -> Html {
    let agents = findings.iter().map(|finding| agent_label(&finding.agent).0).collect();
    let devices = findings.iter().map(|finding| finding.device.clone()).collect();
    html! {
        summary {
            span.pill.(look(first)) { (cause_list::grade(findings)) }
            div {
                h3 { (with_code(&first.title())) }
                span.faint {
                    @if let Some(source_place) = &first.place { span.mono.place { (place::describe_briefly(source_place)) } " · " }
                    (names(agents, first.subject_kind().noun())) " on " (names(devices, "device"))
                    @if let Some(basis) = first.basis { " · " (place::basis_name(basis)) }
                    @if let Some(mark) = cause_list::mark(findings) { " · " b { (mark) } }
                }
            }
            span.id.faint { (counted(findings.len(), "finding")) }
        }
    }
}

/// Lists a few names, and counts many.
fn names(names: BTreeSet<String>, noun: &str) -> String {
    if names.len() > NAMED { counted(names.len(), noun) } else { Vec::from_iter(names).join(" and ") }
}

fn explanation(report: &Report, first: &Finding) -> Html {
    html! {
        dl {
            dt { "seen" } dd { (first.evidence) }
            @if let Some(source_place) = &first.place {
                dt { "decided at" } dd { (source_page::place_link(report, source_place)) (excerpt(source_place)) }
            }
            @if let Some(evidence) = place::evidence(first) { dt { "evidence" } dd { (evidence) } }
            dt { (first.subject_kind().noun()) " should" } dd { (with_code(advice::for_finding(first).should)) }
            @if let Some(workaround) = &first.workaround { dt { "to avoid it" } dd { (workaround) } }
            @if let Some(known) = &first.known { dt { "known" } dd { (known) } }
            @if first.expected != first.known {
                @if let Some(reason) = &first.expected { dt { "expected" } dd { (reason) } }
            }
        }
    }
}

fn excerpt(source_place: &SourcePlace) -> Html {
    let rows = place::excerpt(source_place);
    html! {
        @if !rows.is_empty() {
            pre.excerpt { @for row in &rows { span.decided[row.starts_with('>')] { (row) } } }
        }
    }
}

fn list(
    report: &Report,
    anchors: &FindingAnchors<'_>,
    first: &Finding,
    findings: &[&Finding],
    opens_first: bool,
) -> Html {
    let card =
        |finding: &Finding, open| finding_card::render(finding, first, report, anchors.get(finding), open);
    let (listed, rest) = findings.split_at(findings.len().min(LISTED));
    html! {
        @for (index, finding) in listed.iter().enumerate() { (card(finding, opens_first && index == 0)) }
        @if !rest.is_empty() {
            details.more {
                summary { (counted(rest.len(), "more finding")) }
                @for finding in rest { (card(finding, false)) }
            }
        }
    }
}

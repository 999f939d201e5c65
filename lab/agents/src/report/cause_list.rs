//! Lists the causes of a run for the terminal, with two lines each.

use fencelab_common::terminal::{TextRole, harmless, wrap_text};
use fencelab_suites::{Excuse, Finding, Harm};

use super::summary::SummaryOptions;
use super::{agent_label, place};

/// The number of causes that fit on a screen. The others are named by their ids.
const LISTED: usize = 6;
const NAMED_IDS: usize = 6;
/// The usual width of the column with the harms.
const GRADE_WIDTH: usize = 11;

/// Renders the causes, each given by its findings. If they are too many, the excused ones give way first.
pub(super) fn render(causes: &[Vec<&Finding>], names_pair: bool, view: SummaryOptions<'_>) -> String {
    let mut order = Vec::from_iter(0..causes.len());
    order.sort_by_key(|index| gives_way(&causes[*index]));
    let mut rest = order.split_off(if view.verbose { order.len() } else { order.len().min(LISTED) });
    order.sort_unstable();
    rest.sort_unstable();

    let grade_width = causes.iter().map(|findings| grade(findings).len()).fold(GRADE_WIDTH, usize::max);
    let entries = order.iter().map(|index| entry(&causes[*index], names_pair, grade_width, view));
    let mut text = String::from_iter(entries);
    for group in rest.chunk_by(|left, right| grade(&causes[*left]) == grade(&causes[*right])) {
        let named = group.iter().take(NAMED_IDS).filter_map(|index| causes[*index].first());
        let ids = Vec::from_iter(named.map(|finding| harmless(&finding.id))).join(" ");
        let more = if group.len() > NAMED_IDS { " …" } else { "" };
        text += &format!("  {:<grade_width$} {} more: {ids}{more}\n", grade(&causes[group[0]]), group.len());
    }
    text
}

/// Returns whether a cause is left out of a full list before others: it is excused, and not unsafe.
pub(super) fn gives_way(findings: &[&Finding]) -> bool {
    findings.iter().all(|it| it.expected.is_some() && it.harm() != Some(Harm::Unsafe))
}

/// Returns the word for the harm of a cause. Like a verdict, it is `unsafe` if any unsafe finding has a source.
pub(super) fn grade(findings: &[&Finding]) -> &'static str {
    let with_source = findings.iter().find(|it| it.harm() == Some(Harm::Unsafe) && it.has_source());
    with_source.or(findings.first()).map_or("", |finding| finding.grade())
}

fn entry(findings: &[&Finding], names_pair: bool, grade_width: usize, view: SummaryOptions<'_>) -> String {
    let SummaryOptions { width, pen, .. } = view;
    let Some(first) = findings.first() else { return String::new() };
    let fails = findings.iter().any(|finding| finding.expected.is_none());
    let role = if fails || first.harm() == Some(Harm::Unsafe) { TextRole::Bad } else { TextRole::Odd };

    let facts = [
        Some(first.id.clone()),
        names_pair.then(|| format!("{} on {}", agent_label(&first.agent).0, first.device)),
        first.place.as_ref().map(|at| format!("{}:{}", at.file_name(), at.line)),
        first.function.as_ref().map(|name| format!("in {name}")),
        first.basis.filter(|_| !first.triggers.is_empty()).map(|basis| place::basis_name(basis).to_owned()),
        mark(findings),
        (findings.len() > 1).then(|| format!("{} findings", findings.len())),
    ];
    let facts = Vec::from_iter(facts.into_iter().flatten()).join(" · ");
    let indent = grade_width + 3;
    format!(
        "  {} {}\n{:indent$}{}\n",
        pen.paint(role, format_args!("{:<grade_width$}", grade(findings))),
        wrap_text(&harmless(&first.title()), indent, width),
        "",
        pen.paint(TextRole::Faint, wrap_text(&harmless(&facts), indent, width)),
    )
}

/// Says whether the findings of a cause are known or excused.
pub(super) fn mark(findings: &[&Finding]) -> Option<String> {
    let first = findings.first()?;
    if let Some(failing) = findings.iter().find(|finding| finding.expected.is_none()) {
        let kind = if failing.library_bug().is_some() { Excuse::LibraryBug } else { Excuse::KnownBug };
        return failing.known.as_ref().map(|_| format!("{}, fails this run", kind.label()));
    }
    match first.excuse? {
        Excuse::NotWorse => None,
        Excuse::Listed => Some(format!("expected: {}", first.expected.as_ref()?)),
        excuse => Some(excuse.label().to_owned()),
    }
}

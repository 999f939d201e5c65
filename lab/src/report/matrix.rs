//! The table of all agents and devices on the page of `test` and `hunt`, with its filter and a summary for each agent.

use std::collections::{BTreeMap, HashMap};

use fencelab_suites::Finding;
use maud::{Markup, html};

use super::agent_label;
use super::grid::{GridColumn, GridRow, GridSquare};
use crate::outcome::RunOutcome;

/// Shows the filter, which is useless without scripts, and hides the rows that do not match it.
pub(super) const SCRIPT: &str = r"
const filter = document.getElementById('filter');
if (filter) {
  const rows = [...document.querySelectorAll('table.squares tbody tr')];
  const [text, onlyFindings] = filter.querySelectorAll('input');
  const apply = () => {
    const words = text.value.toLowerCase().split(/\s+/);
    for (const row of rows) {
      const names = row.dataset.names.toLowerCase();
      row.hidden = !words.every(word => names.includes(word)) || (onlyFindings.checked && !row.querySelector('.pill'));
    }
    filter.querySelector('output').textContent = `${rows.filter(row => !row.hidden).length} of ${rows.length} rows`;
  };
  filter.addEventListener('input', apply);
  addEventListener('pageshow', apply);
  filter.hidden = false;
}
";

/// The anchors of the findings on the page.
pub(super) struct FindingAnchors<'a> {
    /// The key is the address, because two findings can be equal in everything else.
    by_finding: HashMap<*const Finding, String>,
    first: HashMap<FindingSelector<'a>, &'a Finding>,
}

/// The findings that a number in the table stands for.
#[derive(Clone, Copy, Eq, Hash, PartialEq)]
struct FindingSelector<'a> {
    agent: &'a str,
    device: &'a str,
    expected: bool,
    /// `None` stands for any check.
    check: Option<&'a str>,
}

impl<'a> FindingAnchors<'a> {
    /// Takes the findings in the order of the page. Where several have the same id, the later ones are numbered.
    pub(super) fn new(findings: impl IntoIterator<Item = &'a Finding>) -> Self {
        let mut anchors = Self { by_finding: HashMap::new(), first: HashMap::new() };
        let mut counts: HashMap<&str, usize> = HashMap::new();
        for finding in findings {
            let count = counts.entry(&finding.id).or_default();
            *count += 1;
            let anchor = if *count == 1 { finding.id.clone() } else { format!("{}-{count}", finding.id) };
            anchors.by_finding.insert(finding, anchor);
            for check in [Some(finding.check.as_str()), None] {
                let expected = finding.expected.is_some();
                let target =
                    FindingSelector { agent: &finding.agent, device: &finding.device, expected, check };
                anchors.first.entry(target).or_insert(finding);
            }
        }
        anchors
    }

    /// Returns the anchor of a finding.
    pub(super) fn get(&self, finding: &Finding) -> &str {
        self.by_finding.get(&std::ptr::from_ref(finding)).map_or("findings", String::as_str)
    }

    /// Returns the link to the first finding of a square.
    fn link(&self, row: &GridRow<'_>, column: GridColumn, expected: bool) -> String {
        let first = |check| {
            self.first.get(&FindingSelector { agent: row.agent, device: row.device, expected, check })
        };
        // A finding in the column of a suite has the name of a property, so the first one of the row is used.
        let finding = first(Some(column.name())).or_else(|| first(None));
        format!("#{}", finding.map_or("findings", |finding| self.get(finding)))
    }
}

/// Renders the table with its legend. With more than one row, it has a filter and a summary.
pub(super) fn render(outcome: &RunOutcome, anchors: &FindingAnchors<'_>) -> Markup {
    let columns = outcome.columns();
    let rows = outcome.rows();
    html! {
        h2 { "Properties by agent and device" }
        @if rows.len() > 1 {
            div id="filter" hidden {
                input type="search" placeholder="Filter by agent or device" aria-label="Filter by agent or device";
                label { input type="checkbox"; " only rows with findings" }
                output.faint {}
            }
        }
        div.scroll.tall { table.squares {
            thead { tr {
                th { "device" } th { "agent" }
                @for column in &columns { th.square title=(column.description()) { (hyphenated(column.name())) } }
            } }
            tbody { @for row in &rows {
                tr data-names={ (row.device) " " (row.agent) " " (agent_label(row.agent).1) } {
                    td { (row.device) }
                    (agent(row.agent))
                    @for (column, square) in columns.iter().zip(&row.squares) {
                        td.square.found[square.found > 0] { (cell(outcome, anchors, row, *column, *square)) }
                    }
                }
            } }
        } }
        ul.legend.signs.faint {
            li { "Legend:" }
            li { span.ok { "✓" } " held in every case that exercised it" }
            li { span.pill.bad { "n" } " number of findings" }
            li { span.pill.odd { "n" } " number of expected findings" }
            li { "– not observed (point at it for the reason)" }
        }
        @if rows.len() > 1 { (summary(&rows)) }
    }
}

fn agent(label: &str) -> Markup {
    let (name, whose) = agent_label(label);
    html! { td title=(label) { (name) span.tag { (whose) } } }
}

/// Puts soft hyphens into the long words of a title, so that its column can be narrow.
fn hyphenated(title: &str) -> String {
    let words = title.split('-').map(|word| match word.split_at_checked(6) {
        Some((head, tail)) if word.len() > 8 => format!("{head}\u{ad}{tail}"),
        _ => word.to_owned(),
    });
    words.collect::<Vec<_>>().join("-")
}

fn cell(
    outcome: &RunOutcome,
    anchors: &FindingAnchors<'_>,
    row: &GridRow<'_>,
    column: GridColumn,
    square: GridSquare,
) -> Markup {
    html! {
        @if square.holds() { span.ok title={ (square.judged) " judgements" } { "✓" } }
        @if is_unobserved(square) { span.none title=(outcome.why_not_run(row, column)) { "–" } }
        @if square.found > 0 { a.pill.bad href=(anchors.link(row, column, false)) { (square.found) } }
        @if square.known > 0 { a.pill.odd href=(anchors.link(row, column, true)) { (square.known) } }
    }
}

fn is_unobserved(square: GridSquare) -> bool {
    !square.holds() && square.found + square.known == 0
}

/// The sums over the rows of one agent.
#[derive(Debug, Default, Eq, PartialEq)]
struct AgentTotals {
    devices: usize,
    held: usize,
    found: usize,
    expected: usize,
    unobserved: usize,
}

/// Returns the totals of each agent, the one with the most findings first.
fn totals<'a>(rows: &[GridRow<'a>]) -> Vec<(&'a str, AgentTotals)> {
    let mut agents: BTreeMap<&str, AgentTotals> = BTreeMap::new();
    for row in rows {
        let totals = agents.entry(row.agent).or_default();
        totals.devices += 1;
        for square in &row.squares {
            totals.held += usize::from(square.holds());
            totals.found += square.found;
            totals.expected += square.known;
            totals.unobserved += usize::from(is_unobserved(*square));
        }
    }
    let mut agents: Vec<_> = agents.into_iter().collect();
    agents.sort_by_key(|(_, totals)| std::cmp::Reverse((totals.found, totals.expected)));
    agents
}

fn summary(rows: &[GridRow<'_>]) -> Markup {
    html! {
        h2 { "Summary by agent" }
        div.scroll.tall { table.totals {
            thead { tr {
                th { "agent" }
                @for title in ["devices", "checks held", "findings", "expected", "not observed"] { th.number { (title) } }
            } }
            tbody { @for (label, totals) in totals(rows) { tr {
                (agent(label))
                td.number { (totals.devices) }
                td.number { (totals.held) }
                td.number { @if totals.found > 0 { span.pill.bad { (totals.found) } } @else { "0" } }
                td.number { @if totals.expected > 0 { span.pill.odd { (totals.expected) } } @else { "0" } }
                td.number { (totals.unobserved) }
            } } }
        } }
    }
}

#[cfg(test)]
mod tests {
    use fencelab_suites::Suite;

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn findings_with_one_id_get_different_anchors() {
        let mut findings = [sample::finding(4), sample::finding(4), sample::finding(4)];
        findings[1].check = String::from("no-leak");
        findings[2].expected = Some(String::from("known"));
        let anchors = FindingAnchors::new(&findings);
        assert_eq!(findings.each_ref().map(|it| anchors.get(it)), ["0badcafe", "0badcafe-2", "0badcafe-3"]);

        let row = GridRow { agent: &findings[0].agent, device: &findings[0].device, squares: Vec::new() };
        let no_leak = GridColumn::Property("no-leak".parse().unwrap());
        assert_eq!(anchors.link(&row, no_leak, false), "#0badcafe-2");
        assert_eq!(anchors.link(&row, GridColumn::Suite(Suite::Conformance), true), "#0badcafe-3");
        assert_eq!(anchors.link(&GridRow { device: "other", ..row }, no_leak, false), "#findings");
    }

    #[test]
    fn a_check_without_a_result_does_not_count_as_held() {
        let unjudged = GridSquare { run: 1, ..GridSquare::default() };
        let held = GridSquare { judged: 5, ..unjudged };
        let rows = [
            GridRow { agent: "a", device: "one", squares: vec![held, held] },
            GridRow {
                agent: "b",
                device: "one",
                squares: vec![held, GridSquare { found: 2, known: 1, ..held }],
            },
            GridRow { agent: "b", device: "two", squares: vec![unjudged, GridSquare::default()] },
        ];
        let expected = [
            ("b", AgentTotals { devices: 2, held: 1, found: 2, expected: 1, unobserved: 2 }),
            ("a", AgentTotals { devices: 1, held: 2, ..AgentTotals::default() }),
        ];
        assert_eq!(totals(&rows), expected);
    }
}

//! The table of all agents and devices on the page of `test` and `hunt`, with its filter, and the anchors of the findings.

use std::collections::HashMap;

use fencelab_common::wording::counted;
use fencelab_suites::Finding;
use maud::{Html, html};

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
    pub(super) fn link(&self, row: &GridRow<'_>, column: GridColumn, expected: bool) -> String {
        let first = |check| {
            self.first.get(&FindingSelector { agent: row.agent, device: row.device, expected, check })
        };
        // A finding in the column of a suite has the name of a property, so the first one of the row is used.
        let finding = first(Some(column.name())).or_else(|| first(None));
        format!("#{}", finding.map_or("findings", |finding| self.get(finding)))
    }
}

/// Renders the table with its filter and legend. The rows with findings come first.
pub(super) fn render(outcome: &RunOutcome, mut rows: Vec<GridRow<'_>>, anchors: &FindingAnchors<'_>) -> Html {
    let columns = outcome.columns();
    rows.sort_by_cached_key(|row| {
        (
            row.squares.iter().all(|square| square.unexpected == 0),
            row.squares.iter().all(|square| square.expected == 0),
        )
    });
    html! {
        details.part id="matrix" open {
            summary { h3 { "By agent and device" } " " span.count { (counted(rows.len(), "row")) } }
            div id="filter" hidden {
                input type="search" placeholder="Filter by agent or device" aria-label="Filter by agent or device";
                label { input type="checkbox"; " only rows with findings" }
                output.faint {}
            }
            div.scroll.tall { table.squares {
                thead { tr {
                    th { "device" } th { "agent" }
                    @for column in &columns { th.square title=(column.description(outcome.report.subject_kind())) { span { (column.name()) } } }
                } }
                tbody { @for row in &rows {
                    tr data-names={ (row.device) " " (row.agent) " " (agent_label(row.agent).1) } {
                        td { (row.device) }
                        (agent_cell(row.agent))
                        @for (column, square) in columns.iter().zip(&row.squares) {
                            (cell(outcome, anchors, row, *column, *square))
                        }
                    }
                } }
            } }
            ul.legend.signs.faint {
                li { span.ok { "✓" } " passed" }
                li { span.pill.bad { "n" } " findings" }
                li { span.pill.odd { "n" } " expected findings" }
                li { span.unseen { "?" } " not observed" }
                li { "· skipped" }
                li { "Hover over a symbol to see the reason." }
            }
        }
    }
}

/// Renders the name of an agent as a cell of a table.
pub(super) fn agent_cell(label: &str) -> Html {
    let (name, origin) = agent_label(label);
    html! { td title=(label) { (name) @if origin != "external" { span.tag { (origin) } } } }
}

fn cell(
    outcome: &RunOutcome,
    anchors: &FindingAnchors<'_>,
    row: &GridRow<'_>,
    column: GridColumn,
    square: GridSquare,
) -> Html {
    let name = column.name();
    html! {
        @if square.holds() {
            td.square.ok title={ (name) ": checked " (square.judged) "×" } { "✓" }
        } @else if square.unexpected + square.expected > 0 {
            td.square title=(name) {
                @if square.unexpected > 0 { a.pill.bad href=(anchors.link(row, column, false)) { (square.unexpected) } }
                @if square.expected > 0 { a.pill.odd href=(anchors.link(row, column, true)) { (square.expected) } }
            }
        } @else {
            @let (look, sign) = if square.applicable > 0 { ("unseen", "?") } else { ("faint", "·") };
            td.square.(look) title={ (name) ": " (outcome.why_not_run(row, column)) } { (sign) }
        }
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
}

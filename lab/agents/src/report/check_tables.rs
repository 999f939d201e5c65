//! Renders the checks of a run for the HTML page: what passed, what failed and what was not observed, by property and by agent.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use fencelab_common::report::page::thousands;
use fencelab_common::wording::counted;
use fencelab_suites::{Report, ReportCell, SubjectKind, Verdict};
use maud::{Html, html};

use super::grid::GridColumn;
use super::matrix::{self, FindingAnchors};
use super::source_share::SourceShare;
use crate::outcome::RunOutcome;

/// The number of rows up to which a table is unfolded.
const LISTED: usize = 12;

/// The result of a check as the page shows it, the gravest first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum CheckState {
    Broken,
    Expected,
    Different,
    NotObserved,
    Held,
    Skipped,
}

impl CheckState {
    fn of(cell: &ReportCell) -> Self {
        let only_differs =
            !cell.findings.is_empty() && cell.findings.iter().all(|finding| !finding.class.is_failure());
        match cell.verdict {
            _ if only_differs => Self::Different,
            Verdict::Fail => Self::Broken,
            Verdict::Expected => Self::Expected,
            Verdict::Pass if cell.judged.max(cell.cases) > 0 => Self::Held,
            Verdict::NotRun(_) if cell.skipped => Self::Skipped,
            Verdict::Pass | Verdict::NotRun(_) => Self::NotObserved,
        }
    }

    /// Returns the class for the style sheet.
    fn css_class(self) -> &'static str {
        match self {
            Self::Broken => "bad",
            Self::Expected | Self::Different | Self::NotObserved => "odd",
            Self::Held => "good",
            Self::Skipped => "plain",
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Broken => "failed",
            Self::Expected => "failed as expected",
            Self::Different => "different",
            Self::NotObserved => "not observed",
            Self::Held => "passed",
            Self::Skipped => "skipped",
        }
    }
}

/// The number of checks in each state that occurs.
type StateCounts = BTreeMap<CheckState, u64>;

fn count<'a>(cells: impl IntoIterator<Item = &'a ReportCell>) -> StateCounts {
    let mut counts = StateCounts::new();
    for cell in cells {
        *counts.entry(CheckState::of(cell)).or_default() += 1;
    }
    counts
}

/// Renders the numbers of checks as items of a list.
pub(super) fn totals(report: &Report) -> Html {
    html! {
        @for (index, (state, number)) in count(&report.cells).into_iter().enumerate() {
            @let noun = if index > 0 { " " } else if number == 1 { " check " } else { " checks " };
            li { b { (thousands(number)) } (noun) (state.name()) }
        }
    }
}

/// Renders the section. One agent on one device needs only one table.
pub(super) fn render(outcome: &RunOutcome, anchors: &FindingAnchors<'_>) -> Html {
    let report = &outcome.report;
    let subject = report.subject_kind();
    let rows = outcome.rows();
    let cells_of = |column| {
        let cells = report.cells.iter().filter(|cell| GridColumn::from_cell(cell) == Some(column));
        (column, cells.collect::<Vec<_>>())
    };
    let mut columns: Vec<_> = outcome.columns().into_iter().map(cells_of).collect();
    let states: Vec<CheckState> = count(&report.cells).into_keys().collect();
    // The property with the gravest result comes first.
    columns.sort_by_cached_key(|(_, cells)| count(cells.iter().copied()).into_keys().next());
    html! {
        @if !rows.is_empty() { h2 id="checks" { "Checks" } }
        @if let [row] = rows.as_slice() {
            div.scroll { table.stacked.checks { tbody { @for (column, cells) in &columns {
                (result_row(*column, subject, cells, &anchors.link(row, *column, cells.iter().all(|cell| cell.verdict != Verdict::Fail))))
            } } } }
        } @else if !rows.is_empty() {
            p.faint { "A check tests one property of one agent on one device. Checks that do not apply are \
                       skipped." }
            div.scroll { table.checks {
                thead { tr { th { "property" } (state_titles(&states)) th.optional { "requirement" } } }
                tbody { @for (column, cells) in &columns { tr {
                    td { (column.name()) }
                    (state_numbers(&states, &count(cells.iter().copied())))
                    td.wide.faint.optional { (column.description(subject)) }
                } } }
            } }
            (reasons(report))
            (agents(report, &states))
            (matrix::render(outcome, rows, anchors))
        }
    }
}

/// Renders the gravest result among the cells of one property or suite, with the reason if it was not observed.
fn result_row(column: GridColumn, subject: SubjectKind, cells: &[&ReportCell], link: &str) -> Html {
    let Some(gravest) = cells.iter().min_by_key(|cell| CheckState::of(cell)) else { return html! {} };
    let state = CheckState::of(gravest);
    let (look, name) = (state.css_class(), state.name());
    let findings: usize = cells.iter().map(|cell| cell.findings.len()).sum();
    html! {
        tr {
            td { span.pill.(look) { (name) } }
            td { (column.name()) }
            td.wide.faint {
                (column.description(subject))
                @if let Verdict::NotRun(why) = &gravest.verdict {
                    div.reason { @if cells.len() > 1 { (gravest.check) ": " } (why) }
                }
            }
            td.number.faint {
                @if findings > 0 { a href=(link) { (counted(findings, "finding")) } }
                @else if state == CheckState::Held {
                    @let times = cells.iter().map(|cell| if cell.judged > 0 { cell.judged } else { cell.cases });
                    "checked " (thousands(times.fold(0, u64::saturating_add))) "×"
                }
            }
        }
    }
}

fn state_titles(states: &[CheckState]) -> Html {
    html! { @for state in states { th.number { (state.name()) } } }
}

fn state_numbers(states: &[CheckState], counts: &StateCounts) -> Html {
    html! {
        @for state in states {
            td.number.(state.css_class()) { @if let Some(number) = counts.get(state) { (thousands(*number)) } }
        }
    }
}

/// Renders why checks were not observed, with the most frequent reason first.
fn reasons(report: &Report) -> Html {
    let mut by_reason: BTreeMap<&str, Vec<&ReportCell>> = BTreeMap::new();
    for cell in report.cells.iter().filter(|cell| !cell.skipped) {
        if let Verdict::NotRun(why) = &cell.verdict {
            by_reason.entry(why).or_default().push(cell);
        }
    }
    let mut reasons = Vec::from_iter(by_reason);
    reasons.sort_by_key(|(_, cells)| Reverse(cells.len()));
    html! {
        @if !reasons.is_empty() { details.part open[reasons.len() <= LISTED] {
            summary { h3 { "Why checks were not observed" } " " span.count { (counted(reasons.len(), "reason")) } }
            div.scroll.tall { table.stacked.checks { tbody { @for (why, cells) in &reasons {
                @let columns = cells.iter().filter_map(|cell| GridColumn::from_cell(cell));
                @let names: BTreeSet<&str> = columns.map(GridColumn::name).collect();
                tr {
                    td.number { (counted(cells.len(), "check")) }
                    td.wide { (why) div.faint { (Vec::from_iter(names).join(", ")) } }
                }
            } } } }
        } }
    }
}

/// Renders a row for each agent, the one with the most broken checks first.
fn agents(report: &Report, states: &[CheckState]) -> Html {
    let mut by_agent: BTreeMap<&str, Vec<&ReportCell>> = BTreeMap::new();
    for cell in &report.cells {
        by_agent.entry(&cell.agent).or_default().push(cell);
    }
    let mut agents = Vec::from_iter(by_agent);
    agents.sort_by_cached_key(|(_, cells)| Reverse(count(cells.iter().copied()).remove(&CheckState::Broken)));
    html! {
        @if agents.len() > 1 { details.part open[agents.len() <= LISTED] {
            summary { h3 { "By agent" } " " span.count { (counted(agents.len(), "agent")) } }
            div.scroll.tall { table.checks {
                thead { tr { th { "agent" } th.number { "devices" } (state_titles(states)) th.number { "statements ran" } } }
                tbody { @for (agent, cells) in &agents {
                    @let files = report.sources.iter().filter(|file| !file.library && file.agents.iter().any(|name| name == agent));
                    tr {
                        (matrix::agent_cell(agent))
                        td.number { (BTreeSet::from_iter(cells.iter().map(|cell| &cell.device)).len()) }
                        (state_numbers(states, &count(cells.iter().copied())))
                        td.number { @if let Some(percent) = SourceShare::of(files).percent() { (percent) " %" } }
                    }
                } }
            } }
        } }
    }
}

#[cfg(test)]
mod tests {
    use fencelab_suites::Suite;

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn a_check_without_a_result_does_not_count_as_held() {
        let held = sample::cell(Suite::Properties, "heals", Vec::new());
        let mut cells = vec![held; 5];
        (cells[0].cases, cells[0].judged) = (0, 0);
        cells[1].verdict = Verdict::NotRun("no case exercised it".to_owned());
        (cells[2].verdict, cells[2].skipped) = (Verdict::NotRun("it does not apply".to_owned()), true);
        cells[3].verdict = Verdict::Fail;
        let expected = [
            (CheckState::Broken, 1),
            (CheckState::NotObserved, 2),
            (CheckState::Held, 1),
            (CheckState::Skipped, 1),
        ];
        assert_eq!(count(&cells), expected.into());

        let listed = reasons(&Report { cells, ..sample::report() }).into_string();
        assert!(listed.contains("no case exercised it") && !listed.contains("does not apply"), "{listed}");
    }
}

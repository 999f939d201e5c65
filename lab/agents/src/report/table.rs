//! Renders the result table for the terminal, and the notes and totals of the whole run.

use fencelab_common::conclusion::Answer;
use fencelab_common::terminal::{TermPainter, TextRole, harmless, wrap_text, wrap_untrusted};
use fencelab_common::text_table::TextTable;
use fencelab_common::wording::{counted, counted_cases};
use fencelab_suites::{ReportCell, Verdict};

use super::grid::{GridColumn, GridRow, GridSquare};
use super::{agent_label, similarities};
use crate::outcome::RunOutcome;

/// The symbols for findings, which work without colours too.
const UNEXPECTED_SIGN: char = '✗';
const EXPECTED_SIGN: char = '~';

/// A non-breaking space, which is used only while the table is laid out.
const NO_BREAK_SPACE: char = '\u{a0}';

/// Renders a row for each agent and device.
pub(crate) fn render(outcome: &RunOutcome, width: Option<u16>, pen: TermPainter) -> String {
    let columns = outcome.columns();
    let noun = outcome.report.subject_kind().noun();
    let mut table = TextTable::new(["device", noun, "findings", "passed"]).may_drop(&["passed"]);
    let mut last_device = "";
    for row in outcome.rows() {
        let (name, origin) = agent_label(row.agent);
        let agent = if origin == "built-in" { format!("{name} (built-in)") } else { name };
        let device = if row.device == last_device { "" } else { row.device };
        last_device = row.device;
        let held = row.squares.iter().filter(|square| square.holds()).count();
        table.add_row([
            harmless(device),
            harmless(&agent),
            harmless(&findings(outcome, &row, &columns)),
            held.to_string(),
        ]);
    }
    if table.is_empty() {
        return String::new();
    }
    table.render(width).lines().map(|line| coloured(line, pen) + "\n").collect()
}

/// Returns each check with its evidence, or with the reason why it was not observed.
pub(crate) fn checks(outcome: &RunOutcome, width: Option<u16>) -> String {
    let line = |cell: &ReportCell| {
        let result = match &cell.verdict {
            Verdict::Pass => {
                format!("passed: {}", cell.evidence.as_deref().unwrap_or("the report has no evidence"))
            }
            Verdict::Fail | Verdict::Expected => {
                format!("failed: {}", counted(cell.findings.len(), "finding"))
            }
            Verdict::NotRun(why) if cell.skipped => format!("skipped: {why}"),
            Verdict::NotRun(why) => format!("not observed: {why}"),
        };
        let words = format!(
            "{} on {}: {} ({}) {result}",
            agent_label(&cell.agent).0,
            cell.device,
            cell.check,
            cell.suite
        );
        wrap_text(&harmless(&words), 2, width) + "\n"
    };
    outcome.report.cells.iter().map(line).collect()
}

/// Returns what could not be tested or observed, and the expected findings that are gone.
pub(crate) fn notes(outcome: &RunOutcome, verbose: bool, width: Option<u16>, pen: TermPainter) -> String {
    let mut text = String::new();
    let mut note = |role: TextRole, title: &str, words: &str| {
        text += &format!(
            "{} {}\n",
            pen.paint(role, title),
            wrap_untrusted(words, title.chars().count() + 1, width)
        );
    };
    // These facts help to understand a finding, but need no action.
    let shows_facts = verbose || outcome.answer() != Answer::Passed;
    for library in outcome.libraries().into_iter().filter(|_| shows_facts) {
        note(TextRole::Faint, "library:", &library);
    }
    for omitted in &outcome.report.omitted {
        note(TextRole::Odd, "not tested:", &format!("{} ({})", omitted.agents.join(", "), omitted.reason));
    }
    // Outside a comparison, the headline says this.
    if let Some(why) = outcome.report.nothing_to_test.as_ref().filter(|_| outcome.is_comparison()) {
        note(TextRole::Faint, "note:", why);
    }
    if !outcome.missing.is_empty() {
        note(TextRole::Odd, "not found on this machine, so not tested:", &outcome.missing.join(", "));
    }
    for trouble in &outcome.report.troubles {
        note(TextRole::Bad, "problem:", trouble);
    }
    for coverage in &outcome.report.coverage {
        if let Some(column) = coverage.plugs_by.as_ref().filter(|_| shows_facts) {
            let words = format!(
                "{} on {} was called with the {column} of each plug",
                coverage.agent, coverage.device
            );
            note(TextRole::Faint, "note:", &words);
        }
    }
    for remark in outcome.report.unrecorded_remarks() {
        note(TextRole::Odd, "not observed:", outcome.report.without_agent_folder(remark));
    }
    for missing in &outcome.report.not_observed {
        note(TextRole::Bad, "not observed:", outcome.report.without_agent_folder(missing));
    }
    for fixed in &outcome.report.mended {
        let words = format!(
            "a finding of `{}` was expected for {} on {} ({}), but did not occur; see {}",
            fixed.check, fixed.agent, fixed.device, fixed.reason, fixed.place
        );
        note(TextRole::Odd, "perhaps fixed:", &words);
    }
    text
}

/// Returns a cell such as `✗5 no-false-off, ~1 no-leak`, or the reason why nothing was tested.
fn findings(outcome: &RunOutcome, row: &GridRow<'_>, columns: &[GridColumn]) -> String {
    let squares = || columns.iter().zip(&row.squares);
    if squares().all(|(_, square)| square.run == 0) {
        // A skipped check does not explain why the others were not run.
        let cells =
            outcome.report.cells.iter().filter(|cell| cell.agent == row.agent && cell.device == row.device);
        let column =
            cells.filter(|cell| !cell.skipped).find_map(GridColumn::from_cell).or(columns.last().copied());
        let why = match column {
            _ if outcome.report.is_interrupted() => "interrupted",
            Some(column) => outcome.why_not_run(row, column),
            None => "",
        };
        return format!("not tested: {why}");
    }
    let entries = |sign: char, count: fn(&GridSquare) -> usize| {
        squares()
            .filter(move |(_, square)| count(square) > 0)
            .map(move |(column, square)| format!("{sign}{}{NO_BREAK_SPACE}{}", count(square), column.name()))
    };
    let all: Vec<String> = entries(UNEXPECTED_SIGN, |square| square.unexpected)
        .chain(entries(EXPECTED_SIGN, |square| square.expected))
        .collect();
    if all.is_empty() { String::from("none") } else { all.join(", ") }
}

/// Renders one line with the totals of the run.
pub(crate) fn totals_line(outcome: &RunOutcome, pen: TermPainter) -> String {
    let report = &outcome.report;
    // The headline of a comparison has its tally.
    let tally = if outcome.is_comparison() { String::new() } else { outcome.tally().1 + ". " };
    let count =
        |matches_cell: fn(&ReportCell) -> bool| report.cells.iter().filter(|cell| matches_cell(cell)).count();
    let (unexpected, expected) = (
        count(|cell| cell.verdict == Verdict::Fail && !only_differs(cell)),
        count(|cell| cell.verdict == Verdict::Expected && !only_differs(cell)),
    );
    // A run that passes has accepted all its findings, for example by --fail-on.
    let failed = if outcome.answer() == Answer::Passed { 0 } else { unexpected };
    let mut counts =
        vec![format!("{} passed", counted(count(|cell| cell.verdict == Verdict::Pass), "check"))];
    for (number, of_one, of_several) in [
        (failed, "failed", "failed"),
        (unexpected + expected - failed, "had an accepted finding", "had accepted findings"),
        (count(only_differs), "differed", "differed"),
        (count(|cell| !cell.is_observed() && !cell.skipped), "was not observed", "were not observed"),
        (count(|cell| cell.skipped), "was skipped", "were skipped"),
    ] {
        if number > 0 {
            counts.push(format!("{number} {}", if number == 1 { of_one } else { of_several }));
        }
    }

    let line = format!(
        "{tally}{}; {} in {:.1} s, seed {}",
        similarities::join(&counts, "and"),
        counted_cases(report.cases()),
        report.took.as_secs_f64(),
        report.seed
    );
    pen.paint(TextRole::Faint, line) + "\n"
}

/// Returns whether the findings of a cell are only improvements and changes.
fn only_differs(cell: &ReportCell) -> bool {
    !cell.findings.is_empty() && cell.findings.iter().all(|finding| !finding.class.is_failure())
}

/// Colours the symbols in a line. This comes after the layout, because colour codes must not count as width.
fn coloured(line: &str, pen: TermPainter) -> String {
    let role = |word: &str| match word.chars().next() {
        Some(UNEXPECTED_SIGN) => Some(TextRole::Bad),
        Some(EXPECTED_SIGN) => Some(TextRole::Odd),
        _ => None,
    };
    let words =
        line.split(' ').map(|word| role(word).map_or_else(|| word.to_owned(), |role| pen.paint(role, word)));
    words.collect::<Vec<_>>().join(" ").replace(NO_BREAK_SPACE, " ")
}

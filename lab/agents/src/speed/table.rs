//! Renders the figures and their notes for a terminal and for a page.

use fencelab_common::terminal;
use fencelab_common::terminal::harmless;
use fencelab_common::text_table::TextTable;
use fencelab_compare::speed::figures::{ANSWER_TIME, BenchFigure, FIGURES, FigureKind};
use fencelab_compare::speed::file::{BenchRow, RunSeries, TimingFile};
use fencelab_compare::speed::verdict::SpeedVerdict;
use maud::html;

use super::summary;

pub(crate) fn for_terminal(timings: &TimingFile) -> String {
    notes_and_tables(timings, &Vec::from_iter(&timings.rows))
}

/// Like [`for_terminal`], without the figures of the rows that are the same as before.
pub(crate) fn changes_for_terminal(timings: &TimingFile) -> String {
    let changed = timings.rows.iter().filter(|row| row.verdict() != Some(SpeedVerdict::Same));
    notes_and_tables(timings, &Vec::from_iter(changed))
}

fn notes_and_tables(timings: &TimingFile, rows: &[&BenchRow]) -> String {
    let notes: String = summary::note_lines(timings).iter().map(|line| harmless(line) + "\n").collect();
    if measured_figures(rows).is_empty() {
        return notes;
    }
    format!("{notes}\n{}{}\n", tables(rows, terminal::width()), summary::legend(timings))
}

pub(crate) fn for_page(timings: &TimingFile) -> String {
    let figures = measured_figures(&Vec::from_iter(&timings.rows));
    let markup = html! {
        h2 { "Speed" }
        ul { @for line in summary::note_lines(timings) { li { (line) } } }
        div.scroll { table {
            thead { tr { th { "recording" } th { "agent" } @for figure in &figures { th { (figure.name) } } } }
            tbody { @for row in &timings.rows {
                @for (index, (label, values)) in labelled_values(row, &figures).into_iter().enumerate() {
                    tr {
                        td { @if index == 0 { (row.device) ", " (row.action) } }
                        td { (label) }
                        @for value in values { td { (value) } }
                    }
                }
            } }
        } }
        p.faint { (summary::legend(timings)) }
    };
    markup.into_string()
}

fn measured_figures(rows: &[&BenchRow]) -> Vec<&'static BenchFigure> {
    let series = Vec::from_iter(rows.iter().flat_map(|row| [&row.series].into_iter().chain(&row.against)));
    FIGURES.iter().filter(|figure| series.iter().any(|series| series.range(figure).is_some())).collect()
}

/// Draws one table with a column for each figure. If that is too wide, each row gets a table with a line
/// for each figure, so that no figure is lost.
fn tables(rows: &[&BenchRow], width: Option<u16>) -> String {
    let figures = measured_figures(rows);
    let names = Vec::from_iter(figures.iter().map(|figure| figure.name));
    let mut table = TextTable::new(["action", "agent"].into_iter().chain(names.clone())).align_right(&names);
    for row in rows {
        for (index, (label, values)) in labelled_values(row, &figures).into_iter().enumerate() {
            let heading = if index == 0 { heading(row) } else { String::new() };
            table.add_row([heading, label].into_iter().chain(values));
        }
    }

    if rows.len() > 1 && table.fits(width) {
        return table.render(width);
    }
    Vec::from_iter(rows.iter().map(|row| transposed(row).render(width))).join("\n")
}

fn heading(row: &BenchRow) -> String {
    harmless(&format!("{} on {}", row.action, row.device))
}

fn transposed(row: &BenchRow) -> TextTable {
    let figures = measured_figures(&[row]);
    let columns = labelled_values(row, &figures);
    let labels: Vec<&str> = columns.iter().map(|(label, _)| label.as_str()).collect();
    let mut table = TextTable::new([heading(row).as_str()].into_iter().chain(labels.iter().copied()))
        .align_right(&labels);
    for (index, figure) in figures.iter().enumerate() {
        table.add_row(
            [figure.name].into_iter().chain(columns.iter().map(|(_, values)| values[index].as_str())),
        );
    }
    table
}

/// Returns the figures of the agent, those of the one that it is compared with, and their ratios.
fn labelled_values(row: &BenchRow, figures: &[&BenchFigure]) -> Vec<(String, Vec<String>)> {
    let mut all = vec![(harmless(row.series.name()), values(&row.series, figures))];
    if let Some(old) = &row.against {
        all.push((format!("against {}", harmless(old.name())), values(old, figures)));
    }
    if row.ratio(&ANSWER_TIME).is_some() {
        let ratios = figures.iter().map(|figure| match row.ratio(figure) {
            Some(interval) => format!("{:.3}\n{:.3}-{:.3}", interval.ratio, interval.low, interval.high),
            None => String::new(),
        });
        all.push(("ratio and its interval".to_owned(), ratios.collect()));
    }
    all
}

fn values(series: &RunSeries, figures: &[&BenchFigure]) -> Vec<String> {
    Vec::from_iter(figures.iter().map(|figure| match series.median(figure) {
        None => "-".to_owned(),
        Some(value) if figure.kind == FigureKind::Count => value.to_string(),
        Some(value) => format!("{value:.2}"),
    }))
}

#[cfg(test)]
mod tests {
    use fencelab_compare::speed::verdict::ROUNDS_MIN;
    use fencelab_suites::stopwatch::RunTiming;

    use super::*;

    #[test]
    fn a_narrow_terminal_loses_no_figure() {
        let lap = RunTiming { said: 2.5, truly_off: Some(1.0), processor: Some(0.1), ..RunTiming::default() };
        let series = RunSeries {
            agent: "builtin:fence_idrac".to_owned(),
            laps: vec![lap; ROUNDS_MIN],
            ..RunSeries::default()
        };
        let rows = ["off", "reboot"].map(|action| BenchRow {
            device: "dell/idrac9".to_owned(),
            action: action.to_owned(),
            against: Some(series.clone()),
            series: series.clone(),
            ..BenchRow::default()
        });
        for width in [Some(80), Some(120), None] {
            let text = tables(&rows.each_ref(), width);
            for word in
                ["dell/idrac9", "builtin:fence_idrac", "unanswered", "processor", "2.50", "1.000-1.000"]
            {
                assert!(text.contains(word), "{word} is missing:\n{text}");
            }
            let limit = width.map_or(usize::MAX, usize::from);
            assert!(text.lines().all(|line| line.chars().count() <= limit), "{text}");
        }
    }
}

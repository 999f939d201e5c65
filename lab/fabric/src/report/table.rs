//! Renders the tables of `bench fabric` for the terminal.

use comfy_table::{Cell, CellAlignment, ColumnConstraint, Table};
use fencelab_common::terminal;
use fencelab_common::terminal::{TermPainter, TextRole, harmless, harmless_lines, wrap_untrusted};
use fencelab_fabric::bench::{FabricReport, LoadKind, MeasuredCase, TransportResults};
use fencelab_fabric::judge::{
    BaselineComparison, FabricAnswer, FabricChange, FabricVerdict, RdmaGains, TimeoutEvidence,
};
use fencelab_fabric::transport::TransportKind;

use super::{describe_load, format_number, format_seconds, format_size, matrix, name};
use crate::report::replayed_load;

/// Renders the answer, the circumstances of the measurement, the figures of hardware, and then separately the
/// emulated ones. The verdicts come last, so that they stay on the screen.
pub(crate) fn render(
    report: &FabricReport,
    comparison: Option<&BaselineComparison>,
    pen: TermPainter,
    width: Option<u16>,
) -> String {
    let mut text = format!("{}\n{}", answer(report, comparison, pen, width), header(report, pen, width));
    for (emulated, measured) in super::groups(report) {
        if let Some(why) = emulated {
            let words = format!("EMULATED: these are functional results, not a measure of hardware ({why})");
            text += &format!("\n{}\n", pen.paint(TextRole::Odd, wrap_untrusted(&words, 0, width)));
        }
        let mut section = |title: &str, table: Option<NarrowableTable>| {
            text += &table.map_or(String::new(), |table| table.section(title, pen, width));
        };
        section("Sends between two nodes (microseconds, one way)", pairs(&measured));
        section(
            "RDMA as perftest measures it (microseconds, one way except for reads; streams as with -l 16)",
            one_sided(&measured),
        );
        section("The ring (microseconds)", rings(&measured));
        section("A lock manager (microseconds from a request to its grant)", locks(&measured));
        section("corosync's CPG, in the columns of cpgbench and cpghum", cpg_table(&measured));
        section("The search for the lowest stable token timeout (milliseconds)", timeouts(&measured));
        section("Time to remove a failed node (milliseconds)", detections(&measured));
    }
    let title = "Compared with other tools (the ratio is fencelab's figure divided by the other tool's)";
    text += &beside_tools(report).map_or(String::new(), |table| table.section(title, pen, width));
    if let Some(note) = super::beside_tools_note(report) {
        text += &format!("{}\n", wrap_untrusted(note, 0, width));
    }

    text + &verdict(report, pen, width)
}

/// Renders the answer, and the figures beside those of a baseline or a recording.
fn answer(
    report: &FabricReport,
    comparison: Option<&BaselineComparison>,
    pen: TermPainter,
    width: Option<u16>,
) -> String {
    let answer = FabricAnswer::new(report, comparison);
    let role = comparison.map_or(TextRole::Strong, |comparison| role(comparison.verdict));
    let mut text = format!("{}\n", pen.paint(role, wrap_untrusted(&answer.headline, 0, width)));
    for reason in &answer.reasons {
        text += &format!("  {}\n", wrap_untrusted(reason, 2, width));
    }
    for caution in &answer.cautions {
        text += &format!("{}\n", pen.paint(TextRole::Odd, wrap_untrusted(caution, 0, width)));
    }

    text += &matrix::terminal(report, pen, width);
    if let Some(table) = comparison.and_then(|comparison| compared(comparison, pen)) {
        text += &table.section("Compared with the baseline (medians; the best run decides)", pen, width);
    }
    for (emulated, measured) in super::groups(report) {
        let Some(table) = replayed(report, &measured) else { continue };
        let title =
            format!("{}{}", replayed_load::TITLE, if emulated.is_some() { " (EMULATED)" } else { "" });
        text += &table.section(&title, pen, width);
    }
    text
}

fn role(verdict: FabricChange) -> TextRole {
    match verdict {
        FabricChange::Worse => TextRole::Bad,
        FabricChange::Undecided => TextRole::Odd,
        FabricChange::Better | FabricChange::Same => TextRole::Good,
    }
}

/// Renders the verdict on the choice of an interconnect.
pub(crate) fn verdict(report: &FabricReport, pen: TermPainter, width: Option<u16>) -> String {
    let mut text = String::new();
    for verdict in FabricVerdict::all(report) {
        let title = if verdict.emulated { "Verdict (EMULATED)" } else { "Verdict" };
        text += &format!("\n{}\n", pen.paint(TextRole::Strong, title));
        for line in verdict.lines() {
            text += &format!("{}\n", wrap_untrusted(line, 0, width));
        }
    }
    for gains in RdmaGains::all(report) {
        text += &format!("\n{}\n", pen.paint(TextRole::Strong, harmless(&gains.title())));
        for line in gains.lines() {
            text += &format!("- {}\n", wrap_untrusted(&line, 2, width));
        }
    }
    if let Some(why) = RdmaGains::why_none(report) {
        text += &format!("\n{}\n", wrap_untrusted(&why, 0, width));
    }
    text
}

fn header(report: &FabricReport, pen: TermPainter, width: Option<u16>) -> String {
    let mut text = String::new();
    for line in super::environment(report) {
        text += &format!("{}\n", wrap_untrusted(&line, 0, width));
    }
    for warning in &report.warnings {
        text += &format!("{}\n", pen.paint(TextRole::Odd, wrap_untrusted(&warning.to_string(), 0, width)));
    }
    for note in super::notes(report) {
        text += &format!("{}\n", wrap_untrusted(&format!("Note: {note}"), 0, width));
    }
    for (kinds, why) in super::unavailable(report) {
        text += &format!(
            "{}\n",
            pen.paint(TextRole::Odd, wrap_untrusted(&format!("{kinds}: not measured: {why}"), 0, width))
        );
    }
    for tested in &report.transports {
        for why in &tested.troubles {
            let why = harmless_lines(why);
            text += &format!("{}: {}: {why}\n", name(tested), pen.paint(TextRole::Bad, "failed"));
        }
    }
    if let Some(why) = report.broken_off.as_deref().map(harmless_lines) {
        text += &format!("{}: {why}\n", pen.paint(TextRole::Bad, "ended before everything was measured"));
    }
    text
}

/// The lines of a table above its first row: a border, the titles, and a rule.
const HEADER_LINES: usize = 3;

/// A table with the columns that may be left out in a narrow terminal, in that order.
struct NarrowableTable {
    table: Table,
    /// The indexes of the columns that may be left out.
    optional_columns: &'static [usize],
}

impl NarrowableTable {
    /// Returns `None` for a table without rows. `optional_columns` are counted from 0, and the first one is left out
    /// first.
    fn from_table(table: Table, optional_columns: &'static [usize]) -> Option<Self> {
        (table.row_count() > 0).then_some(Self { table, optional_columns })
    }

    fn section(self, title: &str, pen: TermPainter, width: Option<u16>) -> String {
        format!("\n{}\n{}", pen.paint(TextRole::Strong, title), self.fit(width))
    }

    /// Renders the table. If it is too wide, the names in its first column become headings above their rows.
    /// Columns that still do not fit are named below it.
    fn fit(mut self, width: Option<u16>) -> String {
        let max_width = width.map_or(usize::MAX, usize::from);
        let has_headings = self.table.lines().any(|line| visible_width(&line) > max_width);
        if has_headings && let Some(names) = self.table.column_mut(0) {
            names.set_constraint(ColumnConstraint::Hidden);
        }

        let mut left_out = Vec::new();
        for column in self.optional_columns {
            if self.table.lines().all(|line| visible_width(&line) <= max_width) {
                break;
            }
            let title = self.table.header().and_then(|header| header.cell_iter().nth(*column));
            if let Some(title) = title {
                left_out.push(title.content());
            }
            if let Some(column) = self.table.column_mut(*column) {
                column.set_constraint(ColumnConstraint::Hidden);
            }
        }

        let names: Vec<String> =
            self.table.row_iter().filter_map(|row| row.cell_iter().next().map(Cell::content)).collect();
        let mut text = String::new();
        // Copy the lines, and put a heading above each row whose name differs from that of the row before.
        let mut heading = None;
        for (index, line) in self.table.lines().enumerate() {
            let name = index.checked_sub(HEADER_LINES).and_then(|row| names.get(row));
            if has_headings
                && name != heading
                && let Some(name) = name
            {
                // The two borders and the space after the first take three characters.
                let inside = visible_width(&line).saturating_sub(3);
                text += &format!("│ {name:inside$}│\n");
            }
            heading = name;
            text += &(line + "\n");
        }
        if !left_out.is_empty() {
            let words = format!(
                "These columns do not fit the terminal: {}. --html and --json include them.",
                left_out.join(", ")
            );
            text += &format!("{}\n", wrap_untrusted(&words, 0, width));
        }
        text
    }
}

/// Returns the number of visible characters in a line, without colour codes.
fn visible_width(line: &str) -> usize {
    let after_colour = |text: &str| text.split_once('m').map_or(0, |(_, rest)| rest.chars().count());
    let mut parts = line.split('\x1b');
    parts.next().map_or(0, |first| first.chars().count()) + parts.map(after_colour).sum::<usize>()
}

fn new_table(titles: &[&str]) -> Table {
    terminal::table(titles.iter().copied(), None)
}

fn right(text: String) -> Cell {
    Cell::new(text).set_alignment(CellAlignment::Right)
}

/// Returns the median of a figure, or a dash.
fn median(case: &MeasuredCase, figure: &str) -> String {
    case.median(figure).map_or_else(|| String::from("-"), format_number)
}

fn cells(case: &MeasuredCase, figures: &[&str]) -> Vec<Cell> {
    figures.iter().map(|figure| right(median(case, figure))).collect()
}

/// Returns the table for two nodes. A row has the ping-pong of one message size, and the stream of the same size if
/// there is one.
fn pairs(measured: &[&TransportResults]) -> Option<NarrowableTable> {
    let mut table = new_table(&[
        "transport",
        "message",
        "p50",
        "p99",
        "p99.9",
        "max",
        "stream 1/s",
        "MB/s",
        "Gbit/s",
        "cpu us: sends",
        "receives",
        "lost",
        "RNR",
    ]);
    let latency = ["latency_p50_us", "latency_p99_us", "latency_p999_us", "latency_max_us"];
    let rates =
        ["messages_per_s", "megabytes_per_s", "gigabits_per_s", "asks_cpu_us", "answers_cpu_us", "lost"];
    for tested in measured {
        for ping in tested.cases.iter().filter(|case| case.load == LoadKind::PingPong) {
            let start = |message: String, case| {
                [vec![Cell::new(name(tested)), right(message)], cells(case, &latency)].concat()
            };
            let end = |stream| [cells(stream, &rates), vec![rnr(tested, stream)]].concat();
            let streams =
                tested.cases.iter().filter(|case| case.load == LoadKind::Stream && case.bytes == ping.bytes);

            let mut row = start(format_size(ping.bytes), ping);
            row.extend(streams.clone().filter(|stream| stream.offer.is_none()).flat_map(end));
            table.add_row(row);
            // Several queue pairs are in the table of write and read.
            for stream in streams.filter(|_| !tested.kind.is_verbs()) {
                let Some(variant) = &stream.offer else { continue };
                table.add_row(
                    [
                        start(format!("{}, {}", format_size(stream.bytes), harmless(variant)), stream),
                        end(stream),
                    ]
                    .concat(),
                );
            }
        }
    }
    // Only connections of RDMA count RNR, and then it explains a low rate.
    let has_rnr = measured.iter().any(|tested| tested.kind == TransportKind::Rc);
    if !has_rnr && let Some(column) = table.column_mut(12) {
        column.set_constraint(ColumnConstraint::Hidden);
    }
    NarrowableTable::from_table(table, &[11, 4, 9, 10, 5, 7])
}

/// Returns how often the receiver of a connection was not ready.
fn rnr(tested: &TransportResults, case: &MeasuredCase) -> Cell {
    right(if tested.kind == TransportKind::Rc { median(case, "rnr") } else { String::from("-") })
}

/// Returns the table of write and read, and of sends over several queue pairs.
fn one_sided(measured: &[&TransportResults]) -> Option<NarrowableTable> {
    let mut table =
        new_table(&["transport", "load", "p50", "p99", "max", "operations/s", "MB/s", "Gbit/s", "RNR"]);
    for tested in measured {
        for case in &tested.cases {
            let latency = match case.load {
                LoadKind::ReadLatency => ["read_p50_us", "read_p99_us", "read_max_us"],
                LoadKind::Stream if case.offer.is_none() || !tested.kind.is_verbs() => continue,
                LoadKind::WriteLatency | LoadKind::WriteStream | LoadKind::ReadStream | LoadKind::Stream => {
                    ["latency_p50_us", "latency_p99_us", "latency_max_us"]
                }
                _ => continue,
            };
            let mut row = vec![Cell::new(name(tested)), Cell::new(describe_load(case))];
            row.extend(cells(
                case,
                &[latency, ["messages_per_s", "megabytes_per_s", "gigabits_per_s"]].concat(),
            ));
            row.push(rnr(tested, case));
            table.add_row(row);
        }
    }
    NarrowableTable::from_table(table, &[6, 4, 3, 5])
}

fn beside_tools(report: &FabricReport) -> Option<NarrowableTable> {
    let mut table = new_table(&super::BESIDE_TOOLS);
    for [transport, load, figure, test, numbers @ ..] in super::beside_tools(report) {
        table.add_row(
            [transport, load, figure, test]
                .map(|text| Cell::new(harmless(&text)))
                .into_iter()
                .chain(numbers.map(right)),
        );
    }
    NarrowableTable::from_table(table, &[3, 6])
}

fn rings(measured: &[&TransportResults]) -> Option<NarrowableTable> {
    let mut table = new_table(&[
        "transport",
        "load",
        "rotation mean",
        "p50",
        "p99",
        "p99.9",
        "max",
        "wire %",
        "delivery p50",
        "delivery p99",
        "messages/s",
        "MB/s",
        "cpu us",
        "resent",
        "dropped",
        "behind",
        "changes",
    ]);
    for tested in measured {
        for case in tested.cases.iter().filter(|case| case.load == LoadKind::Ring) {
            let mut row = vec![
                Cell::new(name(tested)),
                Cell::new(describe_load(case).trim_start_matches("ring").trim_start_matches([',', ' '])),
            ];
            row.extend(cells(
                case,
                &[
                    "rotation_mean_us",
                    "rotation_p50_us",
                    "rotation_p99_us",
                    "rotation_p999_us",
                    "rotation_max_us",
                ],
            ));
            let share = case
                .median("wire_share")
                .map_or_else(|| String::from("-"), |share| format_number(share * 100.0));
            row.push(right(share));
            row.extend(cells(
                case,
                &[
                    "delivery_p50_us",
                    "delivery_p99_us",
                    "messages_per_s",
                    "megabytes_per_s",
                    "cpu_us",
                    "retransmits",
                    "dropped",
                    "behind",
                    "changes",
                ],
            ));
            table.add_row(row);
        }
    }
    NarrowableTable::from_table(table, &[15, 14, 13, 5, 7, 12, 16, 11, 3, 9, 6, 4])
}

fn locks(measured: &[&TransportResults]) -> Option<NarrowableTable> {
    let mut table = new_table(&["transport", "locks", "p50", "p99", "max", "locks/s", "cpu us", "resent"]);
    let figures = ["lock_p50_us", "lock_p99_us", "lock_max_us", "locks_per_s", "lock_cpu_us", "lock_resends"];
    for tested in measured {
        for case in tested.cases.iter().filter(|case| case.load == LoadKind::Locks) {
            let names = [name(tested), harmless(case.offer.as_deref().unwrap_or_default())].map(Cell::new);
            table.add_row(names.into_iter().chain(cells(case, &figures)));
        }
    }
    NarrowableTable::from_table(table, &[7, 4, 6])
}

/// Returns the table with the columns of cpgbench (messages received to MB/s) and those of cpghum.
fn cpg_table(measured: &[&TransportResults]) -> Option<NarrowableTable> {
    let mut table = new_table(&[
        "transport",
        "load",
        "messages received",
        "bytes per write",
        "seconds runtime",
        "TP/s",
        "MB/s",
        "RTT us min",
        "avg",
        "max",
        "errors: sequence",
        "length",
        "CRC",
    ]);
    for tested in measured.iter().filter(|tested| tested.kind.is_corosync()) {
        for case in
            tested.cases.iter().filter(|case| case.median("received").is_some_and(|count| count > 0.0))
        {
            let mut row = vec![Cell::new(name(tested)), Cell::new(describe_load(case))];
            row.extend(cells(
                case,
                &[
                    "received",
                    "bytes_per_write",
                    "runtime_s",
                    "messages_per_s",
                    "megabytes_per_s",
                    "rtt_min_us",
                    "rtt_avg_us",
                    "rtt_max_us",
                    "sequence_errors",
                    "length_errors",
                    "crc_errors",
                ],
            ));
            table.add_row(row);
        }
    }
    NarrowableTable::from_table(table, &[4, 3, 12, 11, 10, 7, 9])
}

fn timeouts(measured: &[&TransportResults]) -> Option<NarrowableTable> {
    let mut table =
        new_table(&["transport", "result", "held in", "for", "highest that failed", "longest gap"]);
    for tested in measured {
        let Some(evidence) = tested.timeout.as_ref().map(TimeoutEvidence::from_search) else { continue };
        let result = evidence.result();
        let figures = [
            Some(format_number(evidence.result_ms)),
            result
                .map(|tried| format!("{} of {} runs", tried.runs.saturating_sub(tried.failures), tried.runs)),
            result.map(|tried| format_seconds(tried.held_s)),
            evidence.highest_failed_ms().map(format_number),
            evidence.longest_gap_ms.map(format_number),
        ];
        let mut row = vec![Cell::new(name(tested))];
        row.extend(figures.map(|figure| right(figure.unwrap_or_else(|| String::from("-")))));
        table.add_row(row);
    }
    NarrowableTable::from_table(table, &[5, 3, 2])
}

fn detections(measured: &[&TransportResults]) -> Option<NarrowableTable> {
    let mut table = new_table(&[
        "transport",
        "a node is",
        "token timeout",
        "out after (median)",
        "between",
        "expected at most",
    ]);
    for tested in measured {
        for detection in &tested.detection {
            let runs = || detection.runs_ms.iter().copied();
            let shortest = runs().fold(f64::INFINITY, f64::min);
            let longest = runs().fold(0.0, f64::max);
            table.add_row(vec![
                Cell::new(name(tested)),
                Cell::new(detection.how.name()),
                right(format_number(detection.token_ms)),
                right(detection.median_ms().map_or_else(|| String::from("-"), format_number)),
                right(format!("{} - {}", format_number(shortest), format_number(longest))),
                right(format_number(detection.expected_ms)),
            ]);
        }
    }
    NarrowableTable::from_table(table, &[5, 2])
}

fn compared(comparison: &BaselineComparison, pen: TermPainter) -> Option<NarrowableTable> {
    let mut table = new_table(&super::KEY_TITLES);
    for figure in &comparison.figures {
        let [baseline, now] = figure.values().map(right);
        let verdict = Cell::new(pen.paint(role(figure.verdict), figure.verdict.name()));
        table.add_row([
            Cell::new(harmless(&figure.transport)),
            verdict,
            Cell::new(harmless(&figure.title)),
            baseline,
            now,
        ]);
    }
    NarrowableTable::from_table(table, &[3])
}

fn replayed(report: &FabricReport, measured: &[&TransportResults]) -> Option<NarrowableTable> {
    let (titles, rows) = replayed_load::table(report, measured)?;
    let mut table = new_table(&titles);
    for mut row in rows {
        let name = Cell::new(row.remove(0));
        table.add_row(std::iter::once(name).chain(row.into_iter().map(right)));
    }
    NarrowableTable::from_table(table, &[8, 7, 6, 5])
}

#[cfg(test)]
mod tests {
    use fencelab_common::terminal::ColorChoice;

    use super::*;
    use crate::report::tests::stored_report as report;

    #[test]
    fn tables_fit_the_terminal_and_a_pipe_gets_all_columns() {
        let pen = TermPainter::stdout(ColorChoice::Never);
        let whole = render(&report(), None, pen, None);
        assert!(whole.contains("behind") && !whole.contains("These columns do not fit"), "{whole}");
        for width in [80, 100, 120] {
            let text = render(&report(), None, pen, Some(width));
            let longest = text.lines().max_by_key(|line| line.chars().count()).unwrap();
            assert!(longest.chars().count() <= usize::from(width), "{width}: {longest}");
            assert!(text.contains("│ udp events  "), "{text}");
            assert!(
                text.contains("rotation mean") && text.contains("These columns do not fit the terminal: "),
                "{text}"
            );
        }
    }

    #[test]
    fn the_report_ends_in_a_verdict() {
        let text = render(&report(), None, TermPainter::stdout(ColorChoice::Never), None);
        let (_, verdict) = text.split_once("Verdict").unwrap();
        for words in ["16.1 ms held in 30 runs", "\nAdvice: ", "RDMA was not measured", "--hosts"] {
            assert!(verdict.contains(words), "{verdict}");
        }
    }
}

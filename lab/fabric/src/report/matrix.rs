//! Renders the matrix of the hosts: tables for the terminal, and shaded grids for the page.

use comfy_table::{Cell, CellAlignment};
use fencelab_common::terminal;
use fencelab_common::terminal::{TermPainter, TextRole, harmless, wrap_untrusted};
use fencelab_fabric::bench::FabricReport;
use fencelab_fabric::judge::{HostMatrix, MatrixCell, format_number};
use maud::{Html, html};

const TITLE: &str = "The pairs of hosts";
const LEGEND: &str = "Each row is a sending host, and each column a receiving host. A cell shows the bandwidth in \
    Gbit/s, its share of the link rate, and the one-way latency. A ! marks an outlier.";
/// The characters that a column takes in the terminal, unless the name of its host is longer.
const COLUMN_WIDTH: usize = 17;

/// With more hosts, the page has no room for figures in the cells.
const LABELLED_HOSTS_MAX: usize = 6;
const COMPACT_LEGEND: &str = "Each row is a sending host, and each column a receiving host. Red marks an outlier, and a \
    paler green means less bandwidth. Point at a cell or select it to see its figures.";

/// Returns the two lines of a cell.
fn cell_lines(cell: MatrixCell) -> [String; 2] {
    match cell {
        MatrixCell::Empty => [String::from("-"), String::new()],
        MatrixCell::Dead => [String::from("! dead"), String::new()],
        MatrixCell::Measured { latency_us, gigabits, wire_share, stands_out } => {
            let share = wire_share.map_or_else(String::new, |share| format!(" ({} %)", percent(share)));
            let mark = if stands_out { "! " } else { "" };
            [format!("{mark}{}{share}", format_number(gigabits)), format!("{} us", format_number(latency_us))]
        }
    }
}

fn percent(share: f64) -> String {
    if share < 0.01 { String::from("<1") } else { format!("{:.0}", share * 100.0) }
}

fn is_bad(cell: MatrixCell) -> bool {
    matches!(cell, MatrixCell::Dead | MatrixCell::Measured { stands_out: true, .. })
}

/// Renders each matrix of a report. The text is empty if there is none.
pub(crate) fn terminal(report: &FabricReport, pen: TermPainter, width: Option<u16>) -> String {
    let matrices = HostMatrix::all(report);
    let Some(first) = matrices.first() else { return String::new() };
    let mut text = format!("\n{}\n", pen.paint(TextRole::Strong, TITLE));
    for line in std::iter::once(LEGEND.to_owned()).chain(first.coverage()) {
        text += &format!("{}\n", wrap_untrusted(&line, 0, width));
    }

    // Columns that do not fit go into further tables.
    let name_width =
        first.hosts.iter().map(|host| harmless(host).chars().count() + 3).max().unwrap_or_default();
    let room = width.map_or(usize::MAX, usize::from).saturating_sub(name_width + 2);
    let columns = (room / COLUMN_WIDTH.max(name_width)).clamp(1, 8);
    for matrix in &matrices {
        text += &format!("\n{}\n", wrap_untrusted(&matrix.title(), 0, width));
        for receivers in matrix.hosts.chunks(columns) {
            text += &table(matrix, receivers, pen);
        }
    }
    text
}

fn table(matrix: &HostMatrix<'_>, receivers: &[String], pen: TermPainter) -> String {
    let right = |text: String| Cell::new(text).set_alignment(CellAlignment::Right);
    let titles = receivers.iter().map(|host| right(harmless(host)));
    let mut table = terminal::table(std::iter::once(Cell::new("")).chain(titles), None);

    for sender in matrix.hosts {
        let cells = Vec::from_iter(receivers.iter().map(|receiver| matrix.cell(sender, receiver)));
        if cells.iter().all(|cell| *cell == MatrixCell::Empty) {
            continue;
        }
        let mut row = vec![Cell::new(harmless(sender))];
        for cell in cells {
            let [first, second] = cell_lines(cell);
            let first = if is_bad(cell) { pen.paint(TextRole::Bad, first).to_string() } else { first };
            row.push(right(format!("{first}\n{second}")));
        }
        table.add_row(row);
    }
    format!("{table}\n")
}

/// Draws each matrix of a report.
pub(super) fn page(report: &FabricReport) -> Html {
    let matrices = HostMatrix::all(report);
    html! { @if let Some(first) = matrices.first() {
        h2 { (TITLE) }
        p.faint {
            @if first.hosts.len() > LABELLED_HOSTS_MAX {
                (COMPACT_LEGEND)
            } @else {
                (LEGEND) " A full bar means the link rate or, if that is unknown, the bandwidth of the best pair."
            }
            " " (first.coverage().unwrap_or_default())
        }
        div.matrices { @for matrix in &matrices { (grid(matrix)) } }
    } }
}

fn grid(matrix: &HostMatrix<'_>) -> Html {
    let rows = Vec::from_iter(
        matrix.hosts.iter().map(|from| Vec::from_iter(matrix.hosts.iter().map(|to| matrix.cell(from, to)))),
    );
    let best = rows.iter().flatten().map(bandwidth).fold(f64::MIN_POSITIVE, f64::max);

    if matrix.hosts.len() > LABELLED_HOSTS_MAX {
        return html! { div.plate.wide[matrix.hosts.len() > 24] {
            p { b { (matrix.title()) } }
            (compact_grid(matrix.hosts, &rows, best))
        } };
    }
    html! { div.plate {
        p { b { (matrix.title()) } }
        table.matrix {
            thead { tr { th {} @for host in matrix.hosts { th { "to " (host) } } } }
            tbody { @for (host, cells) in matrix.hosts.iter().zip(&rows) { tr {
                th { (host) }
                @for cell in cells {
                    @let [first, second] = cell_lines(*cell);
                    td.bad[is_bad(*cell)].empty[*cell == MatrixCell::Empty] style=(fill(*cell, best)) {
                        b { (first) } br; (second)
                    }
                }
            } } }
        }
    } }
}

/// Draws a small coloured cell for each pair, which shows its figures on demand.
fn compact_grid(hosts: &[String], rows: &[Vec<MatrixCell>], best: f64) -> Html {
    html! { div.cells style={ "--hosts: " (hosts.len()) } {
        span {}
        @for host in hosts { span.to title=(host) { (host) } }
        @for (from, cells) in hosts.iter().zip(rows) {
            span.from title=(from) { (from) }
            @for (to, cell) in hosts.iter().zip(cells) {
                @match describe_cell(*cell) {
                    Some(figures) => {
                        i.bad[is_bad(*cell)] tabindex="0" role="img" style=(fill(*cell, best))
                            aria-label={ (from) " to " (to) ": " (figures) } {}
                    }
                    None => { i {} }
                }
            }
        }
    } }
}

fn describe_cell(cell: MatrixCell) -> Option<String> {
    match cell {
        MatrixCell::Empty => None,
        MatrixCell::Dead => Some(String::from("dead")),
        MatrixCell::Measured { latency_us, gigabits, wire_share, stands_out } => {
            let share = wire_share.map_or_else(String::new, |share| format!(" ({} %)", percent(share)));
            let mark = if stands_out { ", an outlier" } else { "" };
            Some(format!("{} Gbit/s{share}, {} us{mark}", format_number(gigabits), format_number(latency_us)))
        }
    }
}

fn bandwidth(cell: &MatrixCell) -> f64 {
    if let MatrixCell::Measured { gigabits, .. } = cell { *gigabits } else { 0.0 }
}

/// Returns the style with a cell's share of the link rate, or else of the best bandwidth.
fn fill(cell: MatrixCell, best: f64) -> String {
    let share = match cell {
        MatrixCell::Measured { wire_share: Some(share), .. } => share,
        _ => bandwidth(&cell) / best,
    };
    format!("--fill: {:.0}%", share.clamp(0.0, 1.0) * 100.0)
}

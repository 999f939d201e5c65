//! Renders the table of what happens to each service when each node is lost.

use fencelab_base::terminal::harmless;
use fencelab_common::terminal;
use fencelab_drill::{CellEvidence, LossCell, ServiceFate, ServiceRow};
use maud::{Html, html};

pub(super) const STYLE: &str = "
.services th, .services td { padding: 6px 12px; text-align: left; white-space: normal; overflow-wrap: anywhere; }
.services { table-layout: fixed; width: 100%; min-width: 640px; } .scroll:has(.services) + .scroll { margin-top: 12px; }
.services .bad { color: var(--bad); font-weight: 650; }
.services .pill { margin-left: 6px; }
";
/// The number of nodes whose columns fit side by side. A larger cluster gets several tables.
const NODES_PER_TABLE: usize = 4;
const PREDICTED: &str = "A predicted cell is what Pacemaker's scheduler would do if fencing works.";
const DRILLED: &str =
    "A drilled cell shows the slowest run. Add the times that your real services need to start.";

/// Returns the nodes that have a column.
fn lost_nodes(rows: &[ServiceRow]) -> Vec<&str> {
    let cells = rows.iter().map(|row| &row.losses).find(|cells| !cells.is_empty());
    cells.into_iter().flatten().map(|cell| cell.lost.as_str()).collect()
}

/// Splits the nodes into tables of about equal width. Without nodes, there is still a table.
fn table_columns<'a>(nodes: &'a [&'a str]) -> Vec<&'a [&'a str]> {
    if nodes.is_empty() {
        return vec![nodes];
    }
    let tables = nodes.len().div_ceil(NODES_PER_TABLE);
    nodes.chunks(nodes.len().div_ceil(tables)).collect()
}

fn titles(nodes: &[&str]) -> Vec<String> {
    let losses = nodes.iter().map(|node| format!("if {node} is lost"));
    ["service", "runs on"].map(str::to_owned).into_iter().chain(losses).collect()
}

fn cell<'a>(row: &'a ServiceRow, node: &str) -> Option<&'a LossCell> {
    row.losses.iter().find(|cell| cell.lost == node)
}

/// Explains the kinds of cells that the table has.
fn caption(rows: &[ServiceRow]) -> String {
    let has = |evidence| rows.iter().flat_map(|row| &row.losses).any(|cell| cell.evidence == evidence);
    let sentences = [(CellEvidence::Predicted, PREDICTED), (CellEvidence::Drilled, DRILLED)];
    Vec::from_iter(sentences.into_iter().filter(|(evidence, _)| has(*evidence)).map(|(_, text)| text))
        .join(" ")
}

/// Returns the table after an empty line, or nothing if there are no services.
pub(crate) fn text(rows: &[ServiceRow]) -> String {
    if rows.is_empty() {
        return String::new();
    }

    let nodes = lost_nodes(rows);
    let tables = Vec::from_iter(table_columns(&nodes).into_iter().map(|nodes| text_table(rows, nodes)));
    let caption = terminal::wrap_text(&caption(rows), 0, terminal::width());
    format!("\n{}\n", format!("{}\n{caption}", tables.join("\n\n")).trim_end())
}

fn text_table(rows: &[ServiceRow], nodes: &[&str]) -> String {
    let mut table = terminal::table(titles(nodes).iter().map(|title| harmless(title)), terminal::width());
    for row in rows {
        let losses = nodes.iter().map(|node| match cell(row, node) {
            Some(cell) => format!("{} ({})", row.describe(cell), cell.evidence.label()),
            None => "-".to_owned(),
        });
        table.add_row([row.id.clone(), row.place()].into_iter().chain(losses).map(|text| harmless(&text)));
    }
    table.trim_fmt()
}

pub(super) fn html(rows: &[ServiceRow]) -> Html {
    let nodes = lost_nodes(rows);
    html! {
        @if !rows.is_empty() {
            @for nodes in table_columns(&nodes) {
                div.scroll { table.services {
                    thead { tr { @for title in titles(nodes) { th { (title) } } } }
                    tbody { @for row in rows { tr {
                        th { (row.id) }
                        td.faint[row.nodes.is_empty()] { (row.place()) }
                        @for node in nodes { td { (html_cell(row, node)) } }
                    } } }
                } }
            }
            p.caption { (caption(rows)) }
        }
    }
}

fn html_cell(row: &ServiceRow, node: &str) -> Html {
    let Some(cell) = cell(row, node) else { return html! { "-" } };
    let look = match (cell.evidence, cell.fate) {
        (CellEvidence::Predicted, _) => "plain",
        (CellEvidence::Drilled, ServiceFate::StaysDown) => "bad",
        (CellEvidence::Drilled, _) => "good",
    };
    html! {
        span.bad[cell.fate == ServiceFate::StaysDown] { (row.describe(cell)) }
        " " span.pill.(look) { (cell.evidence.label()) }
    }
}

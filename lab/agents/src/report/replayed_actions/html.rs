//! Renders the result of a replay as a page: the answer, what went wrong, and a chart of the times.

use fencelab_common::conclusion::Conclusion;
use fencelab_common::report::page::{self, with_code};
use maud::{Html, html};

use super::{ReplayReport, ReplayRow, RowResult};

pub(super) fn render(report: &ReplayReport, conclusion: &Conclusion) -> String {
    let Conclusion { answer, headline, notes, .. } = conclusion;
    let body = html! {
        header.result.(answer.look()) {
            p.faint { "fencelab replay · " (report.folder) }
            h1 { (headline) }
            @for note in notes { p { (note) } }
            @for remark in report.remarks() { p.faint { (remark) } }
        }
        @for row in report.rows.iter().filter(|row| row.result < RowResult::AsRecorded) { (card(row)) }
        @for (title, note) in report.notes() { div.card.odd { p { b { (title) } } p { (with_code(note)) } } }
        @for section in &report.sections { (Html::from_already_escaped(section.html.clone())) }
        h2 { "Recorded and replayed times" }
        (chart(&report.rows))
        (page::foot())
    };
    page::render(&format!("fencelab replay: {headline}"), body)
}

fn card(row: &ReplayRow) -> Html {
    html! {
        div.card.(look(row.result)) {
            p { (pill(row.result)) " " b { (row.title()) } }
            p { (with_code(&row.reason)) }
            @if !row.dialogue.is_empty() {
                details { summary { "The last requests" } (page::copyable("", &row.dialogue.join("\n"))) }
            }
        }
    }
}

fn chart(rows: &[ReplayRow]) -> Html {
    let times = rows.iter().flat_map(|row| [row.recorded_seconds, row.replayed_seconds]).flatten();
    let longest = times.fold(0.001, f64::max);

    html! {
        p.caption { "The grey bar shows the recorded time. The virtual clock counts only the time that an agent \
             spends waiting." }
        div.scroll { table {
            thead { tr { th { "result" } th { "transcript" } th.number { "recorded" } th.number { "replayed" } th {} } }
            tbody { @for row in rows { tr {
                td { (pill(row.result)) }
                td.wide { (row.title()) }
                @if let (Some(recorded), Some(replayed)) = (row.recorded_seconds, row.replayed_seconds) {
                    td.number { (format!("{recorded:.2} s")) }
                    td.number { (format!("{replayed:.2} s")) }
                    td style="width:35%" { (bar(recorded / longest, "faint")) (bar(replayed / longest, look(row.result))) }
                } @else {
                    td.wide.faint colspan="3" { (with_code(&row.reason)) }
                }
            } } }
        } }
    }
}

fn bar(share: f64, colour: &str) -> Html {
    let width = page::percent(share * 100.0);
    let style = format!("height:6px;margin:2px 0;min-width:1px;width:{width};background:var(--{colour})");
    html! { div style=(style) {} }
}

fn pill(result: RowResult) -> Html {
    html! { span.pill.(look(result)) { (result.label()) } }
}

fn look(result: RowResult) -> &'static str {
    match result {
        RowResult::Unsafe | RowResult::Differs => "bad",
        RowResult::NotReplayed => "odd",
        RowResult::AsRecorded => "good",
        RowResult::Skipped => "plain",
    }
}

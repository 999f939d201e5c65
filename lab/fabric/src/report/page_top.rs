//! Renders the top of the page: the answer, the charts that show it, and their figures.

use fencelab_fabric::bench::FabricReport;
use fencelab_fabric::judge::{
    BaselineComparison, FabricAnswer, FabricChange, HostMatrix, KEY_FIGURES, KeyComparison, KeyKind,
    NeedGain, RdmaGains, SideResult, leading_transports, replayed_case, shared_cases,
};
use maud::{Html, html};

use super::chart::{self, ChartBar, SeriesStyle};
use super::{matrix, name};
use crate::report::replayed_load;

/// The grey of a baseline or a recording.
const EARLIER: SeriesStyle = SeriesStyle { colour_index: 7, is_polled: false };
const NOW: SeriesStyle = SeriesStyle { colour_index: 0, is_polled: false };

pub(super) fn render(report: &FabricReport, comparison: Option<&BaselineComparison>) -> Html {
    let answer = FabricAnswer::new(report, comparison);
    let tone = match comparison {
        Some(comparison) => tone(comparison.verdict),
        None if report.is_incomplete() || leading_transports(report).is_empty() => "bad",
        None if HostMatrix::all(report).iter().any(|matrix| !matrix.findings().is_empty()) => "odd",
        None if answer.cautions.is_empty() && RdmaGains::why_none(report).is_none() => "good",
        None => "odd",
    };
    let charts = match comparison {
        Some(comparison) => html! { @for figure in comparison.decisive() { (change_chart(figure)) } },
        None if report.recorded.is_some() => replay_charts(report),
        None => RdmaGains::main(report).map_or_else(|| key_charts(report), |gains| gain_charts(&gains)),
    }
    .into_string();

    html! {
        div.result.(tone) {
            h1 { (answer.headline) }
            @for reason in &answer.reasons { p { (reason) } }
            ul.facts { @for caution in &answer.cautions { li { (caution) } } }
        }
        @if !charts.is_empty() { div.plate {
            (Html::from_already_escaped(charts))
            p.faint { (chart::RUNS) @if comparison.is_some() { " For message loss, the bar covers all runs together." } }
        } }
        (matrix::page(report))
        @if let Some(comparison) = comparison.filter(|it| !it.figures.is_empty()) { (key_table(comparison)) }
        (replay_tables(report))
    }
}

fn tone(verdict: FabricChange) -> &'static str {
    match verdict {
        FabricChange::Worse => "bad",
        FabricChange::Undecided => "odd",
        FabricChange::Better | FabricChange::Same => "good",
    }
}

fn titled_bars(title: &str, bars: &[ChartBar], unit: &str) -> Html {
    html! { @if !bars.is_empty() { p { b { (title) } } (chart::bars(bars, unit)) } }
}

fn change_chart(figure: &KeyComparison) -> Html {
    let sides = [
        ("baseline", EARLIER, figure.baseline, &figure.baseline_runs),
        ("now", NOW, figure.now, &figure.runs),
    ];
    let bars = sides.into_iter().filter_map(|(label, style, value, runs)| {
        Some(ChartBar { value, ..ChartBar::from_runs(label.to_owned(), style, runs.clone())? })
    });
    titled_bars(&format!("{}: {}", figure.transport, figure.title), &Vec::from_iter(bars), figure.unit)
}

/// Draws the very runs that the headline is about.
fn gain_charts(gains: &RdmaGains) -> Html {
    html! { @for gain in gains.leading().into_iter().take(4) { (titled_bars(&gain.title, &gain_bars(gain), gain.unit)) } }
}

fn gain_bars(gain: &NeedGain) -> Vec<ChartBar> {
    let bar = |side: &SideResult| {
        ChartBar::from_runs(side.name(), SeriesStyle::of_route(side.route), side.runs.clone())
    };
    [&gain.rdma, &gain.ip].into_iter().filter_map(bar).collect()
}

/// Draws the first two key figures that were measured.
fn key_charts(report: &FabricReport) -> Html {
    let transports = leading_transports(report);
    let charts =
        KEY_FIGURES.iter().filter(|key| !matches!(key.kind, KeyKind::Loss { .. })).filter_map(|key| {
            let cases = shared_cases(key, &transports);
            let bars = cases.iter().filter_map(|(tested, case)| {
                ChartBar::from_runs(name(tested), SeriesStyle::of(tested), key.runs(case, &report.settings))
            });
            let bars = Some(Vec::from_iter(bars)).filter(|bars| !bars.is_empty())?;
            Some(titled_bars(&key.title(cases.first()?.1), &bars, key.unit))
        });
    html! { @for chart in charts.take(2) { (chart) } }
}

fn replay_charts(report: &FabricReport) -> Html {
    let transports = leading_transports(report);
    let mut charts = Vec::new();
    for (figure, _) in replayed_load::figures(&transports).into_iter().take(2) {
        let recorded = report.recorded.as_ref().and_then(|recorded| recorded.figures.get(figure.name));
        let recorded =
            ChartBar::from_runs(String::from("recorded"), EARLIER, Vec::from_iter(recorded.copied()));
        let replayed = transports.iter().filter_map(|tested| {
            ChartBar::from_runs(
                name(tested),
                SeriesStyle::of(tested),
                replayed_case(tested)?.values(figure.name),
            )
        });
        charts.push(titled_bars(
            figure.label,
            &Vec::from_iter(recorded.into_iter().chain(replayed)),
            figure.unit,
        ));
    }
    html! { @for chart in charts { (chart) } }
}

fn key_table(comparison: &BaselineComparison) -> Html {
    html! {
        h2 { "Compared with the baseline" }
        p.faint { "The table shows medians. A time or a rate passes if its best run comes close to the baseline." }
        div.scroll { table {
            thead { tr { @for title in super::KEY_TITLES { th { (title) } } } }
            tbody { @for figure in &comparison.figures { tr {
                td { (figure.transport) }
                td { span.pill.(tone(figure.verdict)) { (figure.verdict.name()) } }
                td { (figure.title) }
                @for value in figure.values() { td.number { (value) } }
            } } }
        } }
    }
}

fn replay_tables(report: &FabricReport) -> Html {
    html! { @for (emulated, group) in super::groups(report) {
        @if let Some((titles, rows)) = replayed_load::table(report, &group) {
            h2 { (replayed_load::TITLE) @if emulated.is_some() { " (emulated)" } }
            div.scroll { table {
                thead { tr { @for title in titles { th { (title) } } } }
                tbody { @for row in rows { tr {
                    @for (index, cell) in row.iter().enumerate() { td.number[index > 0] { (cell) } }
                } } }
            } }
        }
    } }
}

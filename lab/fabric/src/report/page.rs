//! Renders the HTML page of `bench fabric`: the answer, the charts, and then the figures.

use fencelab_common::report::page;
use fencelab_fabric::bench::{
    FIGURES, FabricReport, FigureComparison, FigureDefinition, LoadKind, MeasuredCase, TransportResults,
};
use fencelab_fabric::judge::{BaselineComparison, FabricVerdict, RdmaGains, has_same_load, noise, same_case};
use maud::{Html, html};

use super::chart::{self, ChartBar, ChartSeries, ChartStrip, RUNS, SeriesStyle};
use super::{describe_load, format_number, format_size, name, page_top};

/// Renders the whole page.
pub(crate) fn render(report: &FabricReport, comparison: Option<&BaselineComparison>) -> String {
    let groups = super::groups(report);
    let body = html! {
        (page_top::render(report, comparison))
        @for gains in RdmaGains::all(report) {
            h2 { (gains.title()) }
            ul { @for line in gains.lines() { li { (line) } } }
        }
        @if let Some(why) = RdmaGains::why_none(report) { p { (why) } }
        @for warning in &report.warnings { p { span.pill.bad { "warning" } " " (warning) } }
        @for note in super::notes(report) { p.faint { "Note: " (note) } }
        @for (kinds, why) in super::unavailable(report) { p.faint { (kinds) ": not measured: " (why) } }
        @for tested in &report.transports {
            @for why in &tested.troubles { p { span.pill.bad { "failed" } " " (name(tested)) ": " (why) } }
        }
        @if let Some(why) = &report.broken_off { p { span.pill.bad { "ended before everything was measured" } " " (why) } }
        (beside_tools(report))
        @for (emulated, group) in &groups {
            @if groups.len() > 1 { h1 { @if emulated.is_some() { "Emulated" } @else { "Hardware" } } }
            @if let Some(why) = emulated.as_ref().filter(|_| groups.len() > 1) {
                p { "These are functional results, not a measure of hardware (" (why) ")." }
            }
            (charts(group))
            (figures(group))
        }
        @if let Some(comparison) = comparison.filter(|it| !it.details.is_empty()) { (compared(&comparison.details)) }
        @for verdict in FabricVerdict::all(report) {
            h2 { "The token timeouts that were tried" @if verdict.emulated { " (emulated)" } }
            ul { @for transport in &verdict.transports { li { (transport.text) } } }
            p { (verdict.overall) }
            @for advice in &verdict.advice { p { b { (advice) } } }
            @for note in &verdict.notes { p { (note) } }
        }
        h2 { "How it was measured" }
        p.faint { (report.started) " · " code { (report.command) } }
        ul.facts { @for line in super::environment(report) { li { (line) } } }
        footer { "fencelab " (env!("CARGO_PKG_VERSION")) ". For machine-readable figures, use --json." }
    };
    page::render("fencelab bench fabric", body)
}

fn charts(transports: &[&TransportResults]) -> Html {
    html! {
        (timeouts(transports))
        (detections(transports))
        (locks(transports))
        (rotations(transports))
        (shares(transports))
        (by_size(transports, "Ordered delivery by size", LoadKind::Ring, "delivery_p50_us", "us, median"))
        (by_size(transports, "Messages delivered by size", LoadKind::Ring, "messages_per_s", "1/s"))
        (by_size(transports, "Latency between two nodes by size", LoadKind::PingPong, "latency_p50_us", "us one way, median"))
        (by_size(transports, "Streams of sends between two nodes by size", LoadKind::Stream, "gigabits_per_s", "Gbit/s"))
        (by_size(transports, "RDMA write latency by size", LoadKind::WriteLatency, "latency_p50_us", "us one way, median"))
        (by_size(transports, "RDMA read latency by size", LoadKind::ReadLatency, "read_p50_us", "us, median"))
        (by_size(transports, "RDMA write bandwidth by size", LoadKind::WriteStream, "gigabits_per_s", "Gbit/s"))
        (by_size(transports, "RDMA read bandwidth by size", LoadKind::ReadStream, "gigabits_per_s", "Gbit/s"))
        (by_size(transports, "Processor time per message at the receiver of a stream", LoadKind::Stream, "answers_cpu_us", "us"))
    }
}

fn timeouts(transports: &[&TransportResults]) -> Html {
    let rows: Vec<ChartBar> = transports
        .iter()
        .filter_map(|tested| {
            let noise = noise(tested.timeout.as_ref()?);
            let interval = Some((noise.low, noise.high));
            Some(ChartBar {
                label: name(tested),
                style: SeriesStyle::of(tested),
                value: noise.value,
                interval,
            })
        })
        .collect();
    html! { @if !rows.is_empty() {
        h2 { "Token timeout at which the search ended, under load" }
        p.faint { "These are measurements, not advice. A whisker shows the estimated noise of a \
            result; the values at its ends were not necessarily tested. Where two \
            whiskers overlap, the difference is below the noise." }
        div.plate { (chart::bars(&rows, "ms")) }
    } }
}

fn detections(transports: &[&TransportResults]) -> Html {
    let mut rows = Vec::new();
    let mut expected = None;
    for tested in transports {
        for detection in &tested.detection {
            expected = Some((detection.token_ms, detection.expected_ms));
            let label = format!("{}, {}", name(tested), detection.how.name());
            rows.extend(ChartBar::from_runs(label, SeriesStyle::of(tested), detection.runs_ms.clone()));
        }
    }
    html! { @if let Some((token, expected)) = expected {
        h2 { "Time to remove a failed node" }
        p.faint {
            "With a token timeout of " (format_number(token)) " ms. The token timeout, consensus (1.2 times as long) and \
                forming the new ring together take "
            (format_number(expected)) " ms at most. A faster fabric does not shorten this time; a lower token timeout does. " (RUNS)
        }
        div.plate { (chart::bars(&rows, "ms")) }
    } }
}

fn locks(transports: &[&TransportResults]) -> Html {
    let mut rows = Vec::new();
    for tested in transports {
        for case in tested.cases.iter().filter(|case| case.load == LoadKind::Locks) {
            let label = format!("{}, {}", name(tested), case.offer.as_deref().unwrap_or_default());
            rows.extend(ChartBar::from_runs(label, SeriesStyle::of(tested), case.values("lock_p50_us")));
        }
    }
    html! { @if !rows.is_empty() {
        h2 { "Time to acquire a lock" }
        p.faint { "The time from the request to the grant, with the lock master on another node. " (RUNS) }
        div.plate { (chart::bars(&rows, "us")) }
    } }
}

fn rotations(transports: &[&TransportResults]) -> Html {
    let mut groups = offers(transports);
    groups.retain(|group| !strips(transports, group).is_empty());
    html! { @if !groups.is_empty() {
        h2 { "Token rotation" }
        p.faint { "The marks show p50 (the large mark), p99, p99.9 and the maximum of the median run." }
        @for group in &groups {
            h3 { (group) }
            div.plate { (chart::strips(&strips(transports, group), "us")) }
        }
    } }
}

/// Returns the distinct loads of the ring.
fn offers(transports: &[&TransportResults]) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for case in transports.iter().flat_map(|tested| &tested.cases).filter(|case| case.load == LoadKind::Ring)
    {
        let name = describe_load(case);
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// Returns the percentiles of the token's rotation on each transport. `group` is a load of the ring, as `offers` names
/// it.
fn strips(transports: &[&TransportResults], group: &str) -> Vec<ChartStrip> {
    let marks_of = |tested: &TransportResults| -> Option<Vec<(&'static str, f64)>> {
        let case =
            tested.cases.iter().find(|case| case.load == LoadKind::Ring && describe_load(case) == group)?;
        let mark = |label, figure| case.median(figure).map(|value| (label, value));
        [
            ("p50", "rotation_p50_us"),
            ("p99", "rotation_p99_us"),
            ("p99.9", "rotation_p999_us"),
            ("max", "rotation_max_us"),
        ]
        .into_iter()
        .map(|(label, figure)| mark(label, figure))
        .collect()
    };
    let strip = |tested: &&TransportResults| {
        Some(ChartStrip { label: name(tested), style: SeriesStyle::of(tested), marks: marks_of(tested)? })
    };
    transports.iter().filter_map(strip).collect()
}

fn shares(transports: &[&TransportResults]) -> Html {
    let mut rows = Vec::new();
    for tested in transports {
        for case in tested.cases.iter().filter(|case| case.load == LoadKind::Ring) {
            let percent = case.values("wire_share").iter().map(|share| share * 100.0).collect();
            rows.extend(ChartBar::from_runs(
                format!("{}, {}", name(tested), describe_load(case)),
                SeriesStyle::of(tested),
                percent,
            ));
        }
    }
    html! { @if rows.iter().any(|bar| bar.value > 0.0) {
        h2 { "Share of a token rotation spent on the wire" }
        p.faint { "The rest is spent in the nodes, which hold the token while they order and send \
            messages. A faster fabric can only shorten the time on the wire. " (RUNS) }
        div.plate { (chart::bars(&rows, "%")) }
    } }
}

/// Draws one figure of each transport over the message size. Of the offers of a ring it takes the last one, and
/// each number of queue pairs gets a line.
fn by_size(transports: &[&TransportResults], title: &str, load: LoadKind, figure: &str, unit: &str) -> Html {
    // For a ring, only the cases of the last offer are drawn. For other loads this is `None`, and all cases are drawn.
    let offer = transports
        .iter()
        .flat_map(|tested| &tested.cases)
        .filter(|case| load == LoadKind::Ring && case.load == load && case.bytes > 0)
        .filter_map(|case| case.offer.clone())
        .next_back();
    let mut series: Vec<ChartSeries> = Vec::new();
    for tested in transports {
        let is_drawn = |case: &&MeasuredCase| {
            case.load == load && case.bytes > 0 && (offer.is_none() || case.offer == offer)
        };
        let first_series = series.len();
        for case in tested.cases.iter().filter(is_drawn) {
            let Some(value) = case.median(figure).filter(|value| *value > 0.0) else { continue };
            #[expect(clippy::cast_precision_loss, reason = "bytes of a message")]
            let point = (case.bytes as f64, value);
            let label = match &case.offer {
                Some(variant) if offer.is_none() => format!("{}, {variant}", name(tested)),
                _ => name(tested),
            };
            // Each further line of a transport gets another colour.
            let mut style = SeriesStyle::of(tested);
            style.colour_index += 3 * (series.len() - first_series);
            match series.iter_mut().find(|line| line.label == label) {
                Some(line) => line.points.push(point),
                None => series.push(ChartSeries { label, style, points: vec![point] }),
            }
        }
    }
    let note = offer.map_or(String::new(), |offer| format!("Load offered by each node: {offer}."));
    html! { @if !series.is_empty() {
        h2 { (title) }
        p.faint { (note) }
        div.plate { (chart::lines(&series, "bytes", unit)) }
    } }
}

fn beside_tools(report: &FabricReport) -> Html {
    let rows = super::beside_tools(report);
    html! { @if !rows.is_empty() {
        h2 { "Compared with other tools" }
        p.faint { "The ratio is fencelab's figure divided by the other tool's." }
        @if let Some(note) = super::beside_tools_note(report) { p { (note) } }
        div.scroll { table {
            thead { tr { @for title in super::BESIDE_TOOLS { th { (title) } } } }
            tbody { @for row in &rows { tr {
                @for words in &row[..4] { td { (words) } }
                @for number in &row[4..] { td.number { (number) } }
            } } }
        } }
    } }
}

fn compared(comparison: &[FigureComparison]) -> Html {
    html! { details {
        summary { "All figures compared with the baseline" }
        p.faint { "Each ratio is this run's median divided by the baseline's, with a 95 % bootstrap interval \
            over the runs. Some of these rows differ by chance, so only the key figures are judged." }
        div.scroll { table {
            thead { tr { th { "transport" } th { "load" } th { "figure" } th { "baseline" } th { "now" } th { "ratio" } th { "between" } } }
            tbody { @for change in comparison { tr {
                td { (change.title) }
                td { (super::compared_load(change)) }
                td { (change.figure.label) }
                td.number { (format_number(change.before)) }
                td.number { (format_number(change.now)) }
                @if change.before > 0.0 {
                    td.number { (format!("{:.2}", change.ratio.ratio)) }
                    td.number { (format!("{:.2} – {:.2}", change.ratio.low, change.ratio.high)) }
                } @else {
                    td.number { "–" } td.number { "–" }
                }
            } } }
        } }
    } }
}

/// Returns the name and the case of each transport that has measured the load of `model`.
fn cases_with_load<'a>(
    transports: &[&'a TransportResults],
    model: &MeasuredCase,
) -> Vec<(String, &'a MeasuredCase)> {
    let mut cases = Vec::new();
    for &tested in transports {
        if let Some(case) = same_case(tested, model) {
            cases.push((name(tested), case));
        }
    }
    cases
}

/// Renders all figures: a table for each load and size, with the transports side by side.
fn figures(transports: &[&TransportResults]) -> Html {
    // The first case of each load and size stands for all of them.
    let mut loads: Vec<&MeasuredCase> = Vec::new();
    for case in transports.iter().flat_map(|tested| &tested.cases) {
        if !loads.iter().any(|known| has_same_load(known, case)) {
            loads.push(case);
        }
    }
    html! {
        @if !loads.is_empty() { h2 { "All figures" } }
        @for load in &loads {
            @let cases = cases_with_load(transports, load);
            @let figures: Vec<&FigureDefinition> = FIGURES
                .iter()
                .filter(|figure| cases.iter().any(|(_, case)| case.median(figure.name).is_some()))
                .collect();
            @if let Some((_, first)) = cases.first() {
                details open[load.load == LoadKind::Ring] {
                    summary { (describe_load(first)) @if load.bytes > 0 { " " span.faint { "(" (format_size(load.bytes)) ")" } } }
                    div.scroll { table {
                        thead { tr { th { "" } @for (name, _) in &cases { th { (name) } } } }
                        tbody { @for figure in figures { tr {
                            td { (figure.label) @if !figure.unit.is_empty() { " " span.faint { (figure.unit) } } }
                            @for (_, case) in &cases {
                                td.number { (case.median(figure.name).map_or_else(|| String::from("–"), format_number)) }
                            }
                        } } }
                    } }
                }
            }
        }
    }
}

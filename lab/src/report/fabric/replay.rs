//! Puts the figures of a replayed load beside those of its recording.

use fencelab_fabric::bench::{
    FabricReport, FigureDefinition, LoadKind, MeasuredCase, TransportResults, figure,
};

use super::{format_number, name};

/// The figures that are shown, with short titles. The page draws the first ones that a replay has.
const SHOWN: [(&str, &str); 12] = [
    ("transfer_p50_us", "delay p50 us"),
    ("rtt_avg_us", "round trip us"),
    ("rotation_p50_us", "rotation p50 us"),
    ("megabytes_per_s", "MB/s"),
    ("received", "messages"),
    ("lost", "lost"),
    ("cpu_us", "cpu us"),
    ("transfer_p99_us", "delay p99 us"),
    ("rotation_p99_us", "rotation p99 us"),
    ("retransmits", "resent"),
    ("transport_retransmits", "packets resent"),
    ("runtime_s", "seconds"),
];

pub(super) const TITLE: &str = "The replay beside the recording";

pub(super) fn is_replayed(case: &MeasuredCase) -> bool {
    case.load == LoadKind::Replay || case.offer.as_deref().is_some_and(|offer| offer.contains(" recorded "))
}

pub(super) fn case(tested: &TransportResults) -> Option<&MeasuredCase> {
    tested.cases.iter().find(|case| is_replayed(case))
}

/// Returns the figures that one of these transports has, each with its short title.
pub(super) fn figures(transports: &[&TransportResults]) -> Vec<(&'static FigureDefinition, &'static str)> {
    let cases: Vec<_> = transports.iter().copied().filter_map(case).collect();
    // A ring runs for a fixed time.
    let has = |case: &MeasuredCase, name| {
        case.median(name).is_some() && (name != "runtime_s" || case.load == LoadKind::Replay)
    };
    let measured = SHOWN.into_iter().filter(|(name, _)| cases.iter().any(|case| has(case, name)));
    measured.filter_map(|(name, title)| Some((figure(name)?, title))).collect()
}

/// Returns the titles and the rows of the table: first the recording, and then each transport.
pub(super) fn table(
    report: &FabricReport,
    transports: &[&TransportResults],
) -> Option<(Vec<&'static str>, Vec<Vec<String>>)> {
    let recorded = report.recorded.as_ref()?;
    let (figures, mut titles): (Vec<&FigureDefinition>, Vec<_>) = figures(transports).into_iter().unzip();
    titles.insert(0, "transport");

    let values = figures.iter().map(|figure| recorded.figures.get(figure.name).copied());
    let mut rows = vec![row(String::from("recorded"), values)];
    for tested in transports {
        let Some(case) = case(tested) else { continue };
        rows.push(row(name(tested), figures.iter().map(|figure| case.median(figure.name))));
    }
    (rows.len() > 1).then_some((titles, rows))
}

fn row(name: String, values: impl Iterator<Item = Option<f64>>) -> Vec<String> {
    let cells = values.map(|value| match value {
        None => String::from("-"),
        Some(count) if count.fract() == 0.0 && count < 100.0 => count.to_string(),
        Some(value) => format_number(value),
    });
    std::iter::once(name).chain(cells).collect()
}

/// Returns what limits the comparison of the transports with each other and with the recording.
pub(super) fn notes(report: &FabricReport) -> Vec<String> {
    let Some(recorded) = &report.recorded else { return Vec::new() };
    let mut notes = recorded.notes.clone();
    if recorded.waiting_messages > 0 {
        notes.push(format!(
            "Messages that wait for a request or a reply, as the recorded times suggest: {}. So the duration \
             and the rates are estimates, which leave out the time that every recorded reply took.",
            recorded.waiting_messages
        ));
    }
    if recorded.nodes != report.settings.nodes {
        notes.push(format!(
            "The recording has {} nodes, and the replay {}.",
            recorded.nodes, report.settings.nodes
        ));
    }

    for tested in &report.transports {
        let Some(case) = case(tested) else { continue };
        if case.values("lost").iter().any(|lost| *lost > 0.0) {
            let stalls =
                if recorded.waiting_messages > 0 { " The duration includes the waits for them." } else { "" };
            notes.push(format!(
                "{}: messages were lost, and the delay counts only the others.{stalls}",
                name(tested)
            ));
        }
        let clock_error = case.median("clock_error_us").unwrap_or(report.clock_error_us);
        if case.median("transfer_p50_us").is_some_and(|delay| delay < clock_error) {
            notes.push(format!("{}: the delay is below the error of the nodes' clocks.", name(tested)));
        }
    }
    notes
}

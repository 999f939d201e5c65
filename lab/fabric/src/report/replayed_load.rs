//! Puts the figures of a replayed load beside those of its recording.

use fencelab_fabric::bench::{
    FabricReport, FigureDefinition, LoadKind, MeasuredCase, TransportResults, figure,
};
use fencelab_fabric::judge::replayed_case;

use super::{format_number, name};

/// The figures that are shown, with short titles. The page draws the first ones that a replay has.
const SHOWN: [(&str, &str); 13] = [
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
    ("port_retransmits", "resent by the port"),
    ("runtime_s", "seconds"),
];

pub(super) const TITLE: &str = "The replay compared with the recording";

/// Returns the figures that one of these transports has, each with its short title.
pub(super) fn figures(transports: &[&TransportResults]) -> Vec<(&'static FigureDefinition, &'static str)> {
    let cases: Vec<_> = transports.iter().copied().filter_map(replayed_case).collect();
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
        let Some(case) = replayed_case(tested) else { continue };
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

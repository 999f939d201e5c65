//! Finds the figures whose runs differ so much that they would make a weak baseline.
//!
//! With `--json`, a figure that has not settled gets one series. A figure has settled if its median would pass against its
//! best run, again without the best tenth. Where the fastest messages count, it is enough that they have settled.

use super::change::{CostKind, FigureRuns, has_settled};
use super::key_figures::{KEY_FIGURES, KeyKind};
use super::measured::{MeasuredTransport, pair_runs};
use crate::bench::{FabricReport, OpenMeasurement, PairProbe, Repeatable};

/// A figure whose median is far from its good runs.
pub(super) struct UnsettledFigure {
    pub(super) measurement: OpenMeasurement,
    title: String,
    runs: usize,
}

impl UnsettledFigure {
    pub(super) fn all(report: &FabricReport) -> Vec<Self> {
        report
            .transports
            .iter()
            .flat_map(|row| Self::of_transport(MeasuredTransport { report, row }))
            .collect()
    }

    fn of_transport(measured: MeasuredTransport<'_>) -> Vec<Self> {
        let MeasuredTransport { report, row } = measured;
        let mut unsettled = Vec::new();
        let mut check = |what, title: String, kind, runs: &FigureRuns| {
            if !has_settled(kind, runs) {
                let measurement = OpenMeasurement { subject: row.subject(), what, needs_control: false };
                unsettled.push(Self {
                    measurement,
                    title: format!("{}: {title}", row.full_title()),
                    runs: runs.costs.len(),
                });
            }
        };

        for pair in row.pairs.iter().filter(|pair| pair.failure.is_none()) {
            let [one, other] = &pair.hosts;
            for (probe, kind, title) in [
                (PairProbe::Ping, measured.time_kind(), format!("latency between {one} and {other}")),
                (PairProbe::Stream(0), CostKind::Rate, format!("bandwidth from {one} to {other}")),
                (PairProbe::Stream(1), CostKind::Rate, format!("bandwidth from {other} to {one}")),
            ] {
                check(Repeatable::Alone(pair.hosts.clone(), probe), title, kind, &pair_runs(pair, probe));
            }
        }
        for key in KEY_FIGURES.iter().filter(|key| !matches!(key.kind, KeyKind::Loss { .. })) {
            for case in row.cases.iter().filter(|case| (key.is_measured_by)(case)) {
                let costs = key.costs(case, &report.settings);
                check(Repeatable::Case(case.key()), key.title(case), key.cost_kind(measured), &costs);
            }
        }
        for times in &row.detection {
            let title = format!("detection (node {})", times.how.name());
            check(
                Repeatable::Detection(times.how),
                title,
                CostKind::Time { resolution: 0.0 },
                &FigureRuns { costs: times.runs_ms.clone(), ..FigureRuns::default() },
            );
        }
        unsettled
    }
}

/// Names the figures that were repeated, and still have not settled.
pub fn never_settled(report: &FabricReport) -> Vec<String> {
    let repeated =
        UnsettledFigure::all(report).into_iter().filter(|figure| figure.runs > report.settings.repeat);
    repeated.map(|figure| figure.title).collect()
}

//! The figures that `bench agent` measures, and the rules for when they are worse than before.

use fencelab_fabric::bench::{RatioInterval, median};
use fencelab_suites::stopwatch::RunTiming;
use serde::{Deserialize, Serialize};

pub(super) const FORMAT: &str = "1.0";
/// A time is worse if the lower end of its interval is above this ratio.
const TOLERANCE: f64 = 1.05;
/// A difference of fewer seconds than this comes from the scheduler, and does not matter to a cluster.
const NEGLIGIBLE: f64 = 0.01;
/// With fewer rounds, an interval of a median means little.
pub(super) const ROUNDS_MIN: usize = 6;

/// The way in which a figure is compared.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum FigureKind {
    /// It is exact, and worse if each run has more than each earlier run.
    Count,
    /// It is compared by its interval.
    Time,
    /// It is only shown.
    Shown,
}

/// A measured quantity, which is a column of the table.
pub(super) struct BenchFigure {
    pub(super) name: &'static str,
    pub(super) kind: FigureKind,
    value_of: fn(&RunTiming) -> Option<f64>,
}

/// The time at which the agent reported success.
pub(super) const ANSWER_TIME: BenchFigure =
    BenchFigure { name: "said", kind: FigureKind::Time, value_of: |timing| Some(timing.said) };

/// All figures, in the order in which they are compared.
pub(super) const FIGURES: [BenchFigure; 8] = [
    BenchFigure {
        name: "requests",
        kind: FigureKind::Count,
        value_of: |timing| Some(timing.requests.into()),
    },
    BenchFigure {
        name: "unanswered",
        kind: FigureKind::Count,
        value_of: |timing| Some(timing.unanswered.into()),
    },
    BenchFigure {
        name: "attempts",
        kind: FigureKind::Count,
        value_of: |timing| Some(timing.attempts.into()),
    },
    BenchFigure { name: "truly off", kind: FigureKind::Time, value_of: |timing| timing.truly_off },
    ANSWER_TIME,
    BenchFigure {
        name: "margin",
        kind: FigureKind::Shown,
        value_of: |timing| Some(timing.said - timing.truly_off?),
    },
    BenchFigure { name: "node back", kind: FigureKind::Time, value_of: |timing| timing.node_back },
    BenchFigure { name: "processor", kind: FigureKind::Shown, value_of: |timing| timing.processor },
];

/// The results of a whole benchmark, as `--json` writes them.
#[derive(Deserialize, Serialize)]
pub(super) struct TimingFile {
    pub(super) format: String,
    pub(super) action: String,
    pub(super) rows: Vec<BenchRow>,
}

/// The results of one agent on one device.
#[derive(Deserialize, Serialize)]
pub(super) struct BenchRow {
    pub(super) device: String,
    #[serde(flatten)]
    pub(super) series: RunSeries,
    pub(super) against: Option<RunSeries>,
}

/// The timed runs of one agent, up to its first failure.
#[derive(Clone, Default, Deserialize, Serialize)]
pub(super) struct RunSeries {
    pub(super) agent: String,
    #[serde(rename = "runs")]
    pub(super) laps: Vec<RunTiming>,
    pub(super) failure: Option<String>,
}

impl TimingFile {
    /// Returns the runs of the same agent on the same device. A checkout may have moved since, so the agent's folder does not count.
    pub(super) fn series_for(&self, row: &BenchRow) -> Option<RunSeries> {
        let old = self
            .rows
            .iter()
            .find(|old| old.device == row.device && old.series.name() == row.series.name())?;
        Some(RunSeries { agent: "baseline".to_owned(), ..old.series.clone() })
    }
}

impl RunSeries {
    pub(super) fn name(&self) -> &str {
        self.agent.rsplit('/').next().unwrap_or_default()
    }

    pub(super) fn is_complete(&self) -> bool {
        self.failure.is_none() && !self.laps.is_empty()
    }

    fn values(&self, figure: &BenchFigure) -> impl Iterator<Item = f64> {
        self.laps.iter().filter_map(figure.value_of)
    }

    pub(super) fn median(&self, figure: &BenchFigure) -> Option<f64> {
        median(self.values(figure).collect())
    }
}

impl BenchRow {
    /// Returns the median of the ratios of all rounds, with its interval.
    pub(super) fn ratio(&self, figure: &BenchFigure) -> Option<RatioInterval> {
        let pairs = self.series.values(figure).zip(self.against.as_ref()?.values(figure));
        let ratios: Vec<f64> = pairs.filter(|(_, old)| *old > 0.0).map(|(new, old)| new / old).collect();
        (figure.kind != FigureKind::Count && ratios.len() >= ROUNDS_MIN)
            .then(|| RatioInterval::from_paired_ratios(&ratios))
    }

    /// Returns what is worse than in the runs that the row is compared with.
    pub(super) fn regressions(&self) -> Vec<String> {
        let Some(old) = self.against.as_ref().filter(|old| old.is_complete()) else { return Vec::new() };
        let mut regressions = Vec::new();
        if let Some(failure) = &self.series.failure {
            regressions.push(failure.clone());
        }
        regressions.extend(FIGURES.iter().filter_map(|figure| self.regression(figure, old)));
        regressions
    }

    /// Describes how a figure is worse than in the runs `old`, if it is.
    fn regression(&self, figure: &BenchFigure, old: &RunSeries) -> Option<String> {
        let now = self.series.median(figure)?;
        let before = old.median(figure)?;
        match figure.kind {
            FigureKind::Count => {
                let lowest_now = self.series.values(figure).reduce(f64::min)?;
                let highest_before = old.values(figure).reduce(f64::max)?;
                (lowest_now > highest_before).then(|| format!("{}: {now} instead of {before}", figure.name))
            }
            FigureKind::Time => {
                let is_slower = self.ratio(figure)?.low > TOLERANCE && now - before > NEGLIGIBLE;
                is_slower.then(|| format!("{}: {now:.2} s instead of {before:.2} s", figure.name))
            }
            FigureKind::Shown => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use chacha20::ChaCha8Rng;
    use chacha20::rand_core::{Rng, SeedableRng};

    use super::*;

    /// Returns 15 rounds whose times scatter by 3 %, on a machine that becomes slower with each round.
    fn row(seed: u64, factor: f64) -> BenchRow {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut series = |factor: f64| {
            let time = |round: u8| {
                factor
                    * f64::from(10 + round)
                    * (0.97 + 0.06 * f64::from(random.next_u32()) / f64::from(u32::MAX))
            };
            RunSeries {
                laps: (0..15)
                    .map(time)
                    .map(|said| RunTiming { said, requests: 8, ..RunTiming::default() })
                    .collect(),
                ..RunSeries::default()
            }
        };
        BenchRow { device: String::new(), series: series(factor), against: Some(series(1.0)) }
    }

    #[test]
    fn equal_agents_are_equal_and_a_tenth_more_is_found_in_19_of_20_runs() {
        let has_one = |seed: &u64| {
            row(*seed, 1.0).ratio(&ANSWER_TIME).is_some_and(|it| (it.low..=it.high).contains(&1.0))
        };
        assert!((0..20).filter(has_one).count() >= 19);
        assert!((0..20).filter(|seed| !row(*seed, 1.1).regressions().is_empty()).count() >= 19);
        assert!(row(0, 1.03).regressions().is_empty() && row(0, 0.5).regressions().is_empty());
    }

    #[test]
    fn a_count_is_worse_only_if_it_is_so_in_each_run_and_is_named_first() {
        let mut row = row(0, 2.0);
        row.series.laps[1..].iter_mut().for_each(|timing| timing.requests = 9);
        assert!(row.regressions()[0].starts_with("said: "));
        row.series.laps[0].requests = 9;
        assert_eq!(row.regressions()[0], "requests: 9 instead of 8");
    }
}

//! Decides whether the runs of an agent are worse than those that they are compared with.

use fencelab_base::statistics::RatioInterval;
use serde::{Deserialize, Serialize};

use super::figures::{self, BenchFigure, FigureKind};
use super::file::{BenchRow, RunSeries, SeriesClock};
use super::tolerance::{Allowance, Tolerance};

/// With fewer rounds in real time, an interval of a median means little.
pub const ROUNDS_MIN: usize = 6;
/// Seconds that differ by less than this are equal. The virtual clock adds 50 µs to each wait.
pub const RESOLUTION: f64 = 0.001;

/// The result of a comparison. The one that matters most sorts first.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SpeedVerdict {
    Worse,
    Undecided,
    Better,
    Same,
    /// One side has no figures.
    NotCompared,
}

impl SpeedVerdict {
    pub fn label(self) -> &'static str {
        match self {
            SpeedVerdict::Worse => "worse",
            SpeedVerdict::Undecided => "undecided",
            SpeedVerdict::Better => "better",
            SpeedVerdict::Same => "the same",
            SpeedVerdict::NotCompared => "not compared",
        }
    }
}

/// The verdict of a row, and what has led to it.
#[derive(Debug, Deserialize, Serialize)]
pub struct RowComparison {
    pub verdict: SpeedVerdict,
    pub reasons: Vec<String>,
}

impl RowComparison {
    pub fn new(verdict: SpeedVerdict, reason: impl Into<String>) -> Self {
        RowComparison { verdict, reasons: vec![reason.into()] }
    }
}

impl BenchRow {
    pub fn compare(&self, tolerances: &[Tolerance]) -> RowComparison {
        if self.has_begun_to_lie() {
            return RowComparison::new(SpeedVerdict::Worse, self.lie());
        }
        let old = match self.comparable_series() {
            Ok(old) => old,
            Err(result) => return result,
        };

        let mut results = Vec::from_iter(
            figures::judged().filter_map(|figure| self.compare_figure(figure, old, tolerances)),
        );
        // Time that is saved by a lie is no gain.
        results.retain(|(verdict, _)| *verdict != SpeedVerdict::Better || !self.series.has_lied());
        if old.clock == SeriesClock::Real && self.rounds(old) < ROUNDS_MIN {
            results.push((
                SpeedVerdict::Undecided,
                format!("comparing times needs at least {ROUNDS_MIN} rounds"),
            ));
        }

        let verdict = results.iter().map(|(verdict, _)| *verdict).min().unwrap_or(SpeedVerdict::Same);
        let reasons =
            results.into_iter().filter(|(it, _)| *it == verdict).map(|(_, reason)| reason).collect();
        RowComparison { verdict, reasons }
    }

    /// Returns whether it is undecided only because real time is inexact. That is usual on a shared machine.
    pub fn is_hidden_by_noise(&self) -> bool {
        self.verdict() == Some(SpeedVerdict::Undecided) && self.is_in_real_time()
    }

    /// Returns whether both sides have figures of real time.
    pub fn is_in_real_time(&self) -> bool {
        self.comparable_series().is_ok_and(|old| old.clock == SeriesClock::Real)
    }

    /// Returns whether the comparison or the search for room could not be made.
    pub fn is_open(&self) -> bool {
        self.room_undecided.is_some() || self.verdict() == Some(SpeedVerdict::Undecided)
    }

    /// Returns the runs to compare with, or the result if it does not depend on figures.
    fn comparable_series(&self) -> Result<&RunSeries, RowComparison> {
        let new = &self.series;
        let (verdict, reason) = match (&self.against, &new.failure) {
            (Some(RunSeries { agent, failure: Some(why), .. }), _) => {
                (SpeedVerdict::NotCompared, format!("{agent}: {why}"))
            }
            (Some(old), Some(why)) if old.is_complete() => (SpeedVerdict::Worse, why.clone()),
            (Some(old), None) if old.is_complete() && new.is_complete() => {
                if new.clock == old.clock {
                    return Ok(old);
                }
                (
                    SpeedVerdict::Undecided,
                    "one measurement ran in real time, and the other in virtual time".to_owned(),
                )
            }
            _ => (SpeedVerdict::NotCompared, "there is nothing to compare it with".to_owned()),
        };
        Err(RowComparison::new(verdict, reason))
    }

    fn rounds(&self, old: &RunSeries) -> usize {
        self.series.laps.len().min(old.laps.len())
    }

    /// Returns `None` if the figure is the same, or one side does not have it.
    fn compare_figure(
        &self,
        figure: &BenchFigure,
        old: &RunSeries,
        tolerances: &[Tolerance],
    ) -> Option<(SpeedVerdict, String)> {
        let (now, before) = (self.series.median(figure)?, old.median(figure)?);
        let (least, most) = self.growth(figure, old)?;
        let Allowance { growth, doubt } = Allowance::new(tolerances, figure, before, old.clock);

        let change =
            format!("{}: {} instead of {}", figure.name, figure.with_unit(now), figure.with_unit(before));
        if least > growth + RESOLUTION {
            return Some((SpeedVerdict::Worse, change));
        }
        if most > doubt + RESOLUTION {
            let reason = format!("{change}, and it may have grown by {}", figure.with_unit(most));
            return Some((SpeedVerdict::Undecided, reason));
        }
        (most < -growth - RESOLUTION).then_some((SpeedVerdict::Better, change))
    }

    /// Returns the least and the most that a figure may have grown by.
    fn growth(&self, figure: &BenchFigure, old: &RunSeries) -> Option<(f64, f64)> {
        let before = old.median(figure)?;
        let ((new_low, new_high), (old_low, old_high)) = (self.series.range(figure)?, old.range(figure)?);
        match (old.clock, figure.kind) {
            (SeriesClock::Virtual, _) => {
                // Only an agent that decides by chance has a spread. Its few runs do not show all that it can do.
                let spread = (new_high - new_low).max(old_high - old_low);
                Some((new_low - old_high - spread, new_high - old_low))
            }
            (SeriesClock::Real, FigureKind::Count) => {
                Some((new_low - old_high, self.series.median(figure)? - before))
            }
            (SeriesClock::Real, _) => {
                self.ratio(figure).map(|ratio| ((ratio.low - 1.0) * before, (ratio.high - 1.0) * before))
            }
        }
    }

    /// Returns the median of the ratios of all rounds in real time, with its interval.
    pub fn ratio(&self, figure: &BenchFigure) -> Option<RatioInterval> {
        let old = self.against.as_ref().filter(|old| old.clock == SeriesClock::Real)?;
        let pairs = self.series.values(figure).zip(old.values(figure));
        let ratios: Vec<f64> = pairs.filter(|(_, old)| *old > 0.0).map(|(new, old)| new / old).collect();
        (figure.kind != FigureKind::Count && ratios.len() >= ROUNDS_MIN)
            .then(|| RatioInterval::from_paired_ratios(&ratios))
    }
}

#[cfg(test)]
mod tests {
    use chacha20::ChaCha8Rng;
    use chacha20::rand_core::{Rng, SeedableRng};
    use fencelab_suites::stopwatch::RunTiming;

    use super::*;
    use crate::speed::figures::ANSWER_TIME;

    /// Returns what is worse by more than 5 %.
    fn regressions(row: &BenchRow) -> Vec<String> {
        let comparison = row.compare(&["5%".parse().unwrap()]);
        if comparison.verdict == SpeedVerdict::Worse { comparison.reasons } else { Vec::new() }
    }

    fn series(clock: SeriesClock, times: &[f64]) -> RunSeries {
        let laps = times.iter().map(|&said| RunTiming { said, ..RunTiming::default() }).collect();
        RunSeries { clock, laps, ..RunSeries::default() }
    }

    fn verdict(series: RunSeries, old: RunSeries) -> SpeedVerdict {
        BenchRow { series, against: Some(old), ..BenchRow::default() }.compare(&[]).verdict
    }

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
        BenchRow { series: series(factor), against: Some(series(1.0)), ..BenchRow::default() }
    }

    #[test]
    fn equal_agents_are_equal_and_a_tenth_more_is_found_in_19_of_20_runs() {
        let has_one = |seed: &u64| {
            row(*seed, 1.0).ratio(&ANSWER_TIME).is_some_and(|it| (it.low..=it.high).contains(&1.0))
        };
        assert!((0..20).filter(has_one).count() >= 19);
        assert!((0..20).filter(|seed| !regressions(&row(*seed, 1.1)).is_empty()).count() >= 19);
        assert!(regressions(&row(0, 1.03)).is_empty() && regressions(&row(0, 0.5)).is_empty());
    }

    #[test]
    fn a_count_is_worse_only_if_it_is_so_in_each_run_and_is_named_first() {
        let mut row = row(0, 2.0);
        row.series.laps[1..].iter_mut().for_each(|timing| timing.requests = 9);
        assert!(regressions(&row)[0].starts_with("said: "));
        row.series.laps[0].requests = 9;
        assert_eq!(regressions(&row)[0], "requests: 9 instead of 8");
    }

    #[test]
    fn noise_that_can_hide_300_ms_is_undecided() {
        let noisy = series(SeriesClock::Real, &[3.8, 4.8, 4.3, 3.9, 4.6, 4.0]);
        assert_eq!(verdict(noisy, series(SeriesClock::Real, &[4.0; 6])), SpeedVerdict::Undecided);
    }

    #[test]
    fn a_long_action_that_takes_300_ms_more_is_never_the_same() {
        for (clock, expected) in
            [(SeriesClock::Real, SpeedVerdict::Undecided), (SeriesClock::Virtual, SpeedVerdict::Worse)]
        {
            assert_eq!(verdict(series(clock, &[30.3; 6]), series(clock, &[30.0; 6])), expected);
        }
    }

    #[test]
    fn an_agent_that_waits_at_random_is_undecided() {
        let random = series(SeriesClock::Virtual, &[1.4, 1.9, 1.6]);
        assert_eq!(verdict(random, series(SeriesClock::Virtual, &[1.1])), SpeedVerdict::Undecided);
    }

    #[test]
    fn the_two_clocks_are_never_compared() {
        let real = series(SeriesClock::Real, &[9.0; 6]);
        assert_eq!(verdict(real, series(SeriesClock::Virtual, &[1.0])), SpeedVerdict::Undecided);
    }
}

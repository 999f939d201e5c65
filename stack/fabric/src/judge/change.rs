//! Decides whether a figure has changed between two sets of runs.
//!
//! The sets were measured at different times, so the load of the machines may differ by more than the scatter
//! within either shows. A confidence interval alone would often call an unchanged link worse.

use serde::Serialize;

use crate::bench::HostPair;

/// The number of runs that each side needs.
const RUNS_MIN: usize = 5;
/// A smaller factor is no change.
pub(super) const TOLERANCE: f64 = 1.25;
/// Runs are steady if the scatters of both sides together are within this factor. A link keeps its pace that
/// well, and a share of a processor seldom does.
const STEADY: f64 = 1.06;
/// The factor that a shared processor may explain, unless the link sets the pace.
pub(super) const SHARED_TOLERANCE: f64 = 10.0;

/// A receiver that works for less than this part of the time is waiting for the link.
pub(super) const MOSTLY_WAITING: f64 = 0.15;
/// What the wait for a shared processor can add to a latency, in microseconds.
pub(super) const LATENCY_SCHEDULING_US: f64 = 50.0;

/// A smaller rise in the share of lost messages is no change.
const LOSS_TOLERANCE: f64 = 0.002;
/// Fewer losses are no evidence, because one stall can cause them.
const LOSSES_MIN: f64 = 5.0;
/// With fewer messages, a loss of 1 % could go unseen.
const MESSAGES_MIN: f64 = 500.0;
/// The highest probability with which chance may explain a rise of the losses.
const CHANCE: f64 = 0.001;

/// How a figure or a whole run compares with the baseline, the gravest first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum FabricChange {
    /// It is clearly worse.
    Worse,
    /// Noise hides the answer, or something could not be compared.
    Undecided,
    /// It is clearly better.
    Better,
    /// It has not changed.
    Same,
}

impl FabricChange {
    /// Returns its name in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Worse => "worse",
            Self::Undecided => "undecided",
            Self::Better => "better",
            Self::Same => "same",
        }
    }
}

/// What the nodes' processors may have added to a difference.
#[derive(Clone, Copy)]
pub(super) enum Disturbance {
    /// The nodes had quiet machines of their own.
    Quiet,
    /// They shared processors, which can steadily add this cost.
    Delay(f64),
    /// They shared processors, and those may have limited the figure.
    Bottleneck,
}

/// The order statistics of the runs of a figure of which less is better.
struct CostSpread {
    best: f64,
    lower_quartile: f64,
    median: f64,
    upper_quartile: f64,
}

impl CostSpread {
    fn new(mut costs: Vec<f64>) -> Option<Self> {
        costs.sort_by(f64::total_cmp);
        let count = costs.len();
        (count >= RUNS_MIN).then(|| Self {
            // Among many runs, one may be good by luck.
            best: costs[count / 10],
            lower_quartile: costs[count / 4],
            median: costs[count / 2],
            upper_quartile: costs[count - 1 - count / 4],
        })
    }

    /// Returns the factor within which the better half or the middle half of the runs agree.
    fn scatter(&self) -> f64 {
        (self.median / self.best).min(self.upper_quartile / self.lower_quartile)
    }

    /// Returns whether even the best run is clearly worse than a usual one of `other`.
    fn is_worse_than(&self, other: &Self, disturbance: Disturbance) -> bool {
        let is_steady = self.scatter() * other.scatter() <= STEADY;
        let limit = match disturbance {
            Disturbance::Quiet => other.upper_quartile * TOLERANCE,
            Disturbance::Delay(delay) if is_steady => other.median * TOLERANCE + delay,
            Disturbance::Delay(delay) => other.median * SHARED_TOLERANCE + delay,
            Disturbance::Bottleneck => other.median * SHARED_TOLERANCE,
        };
        self.best > limit
    }

    fn keeps_up_with(&self, other: &Self) -> bool {
        self.best.is_finite()
            && self.best <= other.best * TOLERANCE
            && self.median <= other.upper_quartile * TOLERANCE
    }
}

/// Compares the runs of a figure of which less is better.
pub(super) fn of_costs(before: Vec<f64>, now: Vec<f64>, disturbance: Disturbance) -> FabricChange {
    let (Some(before), Some(now)) = (CostSpread::new(before), CostSpread::new(now)) else {
        return FabricChange::Undecided;
    };

    if now.is_worse_than(&before, disturbance) {
        FabricChange::Worse
    } else if before.is_worse_than(&now, disturbance) {
        FabricChange::Better
    } else if now.keeps_up_with(&before) && before.keeps_up_with(&now) {
        FabricChange::Same
    } else {
        FabricChange::Undecided
    }
}

/// The messages of one or more runs, and how many of them were lost or sent again.
#[derive(Clone, Copy)]
pub(super) struct LossCount {
    pub(super) lost: f64,
    pub(super) sent: f64,
}

impl LossCount {
    /// Returns the losses of each run of a pair.
    pub(super) fn of_pair(pair: &HostPair) -> Vec<Self> {
        pair.runs.iter().map(|run| Self { lost: run.lost as f64, sent: run.messages as f64 }).collect()
    }

    pub(super) fn total(runs: &[Self]) -> Self {
        Self { lost: runs.iter().map(|run| run.lost).sum(), sent: runs.iter().map(|run| run.sent).sum() }
    }

    pub(super) fn share(self) -> f64 {
        self.lost / self.sent.max(1.0)
    }

    fn exceeds(self, other: Self) -> bool {
        self.share() > 2.0 * other.share() + LOSS_TOLERANCE
    }
}

/// Compares the losses of two sets of runs. Up to the share `spurious`, they may be no real ones.
pub(super) fn of_losses(before: &[LossCount], now: &[LossCount], spurious: f64) -> FabricChange {
    let (old, new) = (LossCount::total(before), LossCount::total(now));
    if new.share() > spurious && loses_more(now, old) {
        FabricChange::Worse
    } else if old.share() > spurious && loses_more(before, new) {
        FabricChange::Better
    } else if new.share() > old.share() * TOLERANCE + LOSS_TOLERANCE || new.sent < MESSAGES_MIN {
        FabricChange::Undecided
    } else {
        FabricChange::Same
    }
}

/// Returns whether most runs lose more than `other`, and chance does not explain it.
fn loses_more(runs: &[LossCount], other: LossCount) -> bool {
    let total = LossCount::total(runs);
    let lossy_runs = runs.iter().filter(|run| run.exceeds(other)).count();
    total.exceeds(other)
        && total.lost >= LOSSES_MIN
        && 2 * lossy_runs > runs.len()
        && chance([total, other]) < CHANCE
}

/// Returns Chernoff's bound on the probability that equally good links share their losses so unevenly.
fn chance(sides: [LossCount; 2]) -> f64 {
    let common_share = LossCount::total(&sides).share();
    let lossy = sides.iter().filter(|side| side.lost > 0.0);
    lossy.map(|side| side.lost * (common_share / side.share()).ln()).sum::<f64>().exp()
}

#[cfg(test)]
mod tests {
    use FabricChange::{Better, Same, Undecided, Worse};

    use super::*;

    const STEADY_RUNS: [f64; 5] = [100.0, 101.0, 102.0, 103.0, 400.0];
    const SCATTERED_RUNS: [f64; 5] = [50.0, 70.0, 100.0, 150.0, 400.0];

    fn scaled(runs: [f64; 5], factor: f64, disturbance: Disturbance) -> FabricChange {
        of_costs(runs.into(), runs.map(|run| run * factor).into(), disturbance)
    }

    fn losses(before: [u8; 5], now: [u8; 5], sent: f64) -> FabricChange {
        let [before, now] = [before, now].map(|runs| runs.map(|lost| LossCount { lost: lost.into(), sent }));
        of_losses(&before, &now, 0.0)
    }

    #[test]
    fn one_disturbed_run_hides_no_change() {
        for disturbance in [Disturbance::Quiet, Disturbance::Delay(0.0)] {
            let changes = [2.0, 1.1, 0.5].map(|factor| scaled(STEADY_RUNS, factor, disturbance));
            assert_eq!(changes, [Worse, Same, Better]);
        }
    }

    #[test]
    fn what_a_shared_processor_explains_is_undecided() {
        assert_eq!(scaled(STEADY_RUNS, 3.0, Disturbance::Bottleneck), Undecided);
        assert_eq!(scaled(STEADY_RUNS, 3.0, Disturbance::Delay(500.0)), Undecided);
        assert_eq!(scaled(SCATTERED_RUNS, 4.0, Disturbance::Delay(0.0)), Undecided);
    }

    #[test]
    fn runs_of_starved_nodes_that_agree_by_chance_are_not_steady() {
        let rates = [[74.0, 85.0, 85.0, 90.0, 128.0], [44.0, 51.0, 53.0, 55.0, 62.0]];
        let [before, now] = rates.map(|runs: [f64; 5]| runs.map(f64::recip).into());
        assert_eq!(of_costs(before, now, Disturbance::Delay(0.0)), Undecided);
    }

    #[test]
    fn no_noise_excuses_a_collapse() {
        for factor in [100.0, f64::INFINITY] {
            assert_eq!(scaled(SCATTERED_RUNS, factor, Disturbance::Bottleneck), Worse);
        }
    }

    #[test]
    fn a_loss_of_one_percent_is_a_change() {
        assert_eq!(losses([0; 5], [2, 3, 3, 5, 5], 400.0), Worse);
        assert_eq!(losses([2, 3, 3, 5, 5], [0; 5], 400.0), Better);
        assert_eq!(losses([2, 3, 3, 5, 5], [4; 5], 400.0), Same);
    }

    #[test]
    fn one_burst_of_losses_or_few_messages_decide_nothing() {
        assert_eq!(losses([0; 5], [0, 0, 90, 0, 0], 400.0), Undecided);
        assert_eq!(losses([0; 5], [1; 5], 200.0), Undecided);
        assert_eq!(losses([0; 5], [0; 5], 20.0), Undecided);
    }
}

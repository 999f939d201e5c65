//! Decides whether more messages are lost than before.
//!
//! Loss is worse if all of these conditions hold:
//!
//! - It exceeds twice the baseline's loss plus 0.2 % of the messages, both in total and in most runs. For a fault that comes
//!   and goes, five runs that are a quarter of all are enough.
//! - At least five messages were lost.
//! - The probability of this increase arising by chance is below 0.001.
//!
//! Loss passes if it is at most 1.25 times the baseline's loss plus 0.2 %, without the worst tenth of the runs. Anything
//! between is undecided. So is the loss of a ring or of locks, if the control loses half as much.
//!
//! The matrix counts loss twice: with messages of 64 bytes, and with messages that fill a frame of up to 9000 bytes (4096
//! for RDMA).

use fencelab_base::statistics::RUNS_MIN;

use super::change::{FabricChange, TOLERANCE};
use crate::bench::MessageCount;

/// A smaller rise in the share of lost messages is no change.
const LOSS_TOLERANCE: f64 = 0.002;
/// Fewer losses are no evidence, because one stall can cause them.
const LOSSES_MIN: f64 = 5.0;
/// The highest probability with which chance may explain a rise of the losses.
const CHANCE: f64 = 0.001;

/// The messages of one or more runs, and how many of them were lost or sent again.
#[derive(Clone, Copy)]
pub(super) struct LossCount {
    pub(super) lost: f64,
    pub(super) sent: f64,
}

impl From<&MessageCount> for LossCount {
    fn from(count: &MessageCount) -> Self {
        Self { lost: count.lost as f64, sent: count.messages as f64 }
    }
}

impl LossCount {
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

/// Compares the losses of two sets of runs. One run without a loss proves little, so all of them are added up.
pub(super) fn compare(before: &[LossCount], now: &[LossCount]) -> FabricChange {
    let old = LossCount::total(before);
    if loses_more(now, old) {
        FabricChange::Worse
    } else if loses_more(before, LossCount::total(now)) {
        FabricChange::Better
    } else if now.is_empty() || without_bursts(now).share() > old.share() * TOLERANCE + LOSS_TOLERANCE {
        FabricChange::Undecided
    } else {
        FabricChange::Same
    }
}

/// Adds up the runs, without the worst tenth. Otherwise one stall would outweigh any number of repeats.
fn without_bursts(runs: &[LossCount]) -> LossCount {
    let mut sorted = runs.to_vec();
    sorted.sort_by(|a, b| b.share().total_cmp(&a.share()));
    LossCount::total(&sorted[runs.len() / 10..])
}

/// Returns whether many runs lose more than `other`, and chance does not explain it.
fn loses_more(runs: &[LossCount], other: LossCount) -> bool {
    let total = LossCount::total(runs);
    let lossy_runs = runs.iter().filter(|run| run.exceeds(other)).count();
    total.exceeds(other)
        && total.lost >= LOSSES_MIN
        && (2 * lossy_runs > runs.len() || lossy_runs >= RUNS_MIN && 4 * lossy_runs >= runs.len())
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

    fn losses(before: &[u8], now: &[u8], sent: f64) -> FabricChange {
        let [before, now] = [before, now]
            .map(|runs| Vec::from_iter(runs.iter().map(|lost| LossCount { lost: (*lost).into(), sent })));
        compare(&before, &now)
    }

    #[test]
    fn a_loss_of_one_percent_is_a_change() {
        assert_eq!(losses(&[0; 5], &[2, 3, 3, 5, 5], 400.0), Worse);
        assert_eq!(losses(&[2, 3, 3, 5, 5], &[0; 5], 400.0), Better);
        assert_eq!(losses(&[2, 3, 3, 5, 5], &[4; 5], 400.0), Same);
    }

    #[test]
    fn a_loss_that_comes_and_goes_is_a_change() {
        assert_eq!(losses(&[0; 5], &[0, 0, 9].repeat(5), 400.0), Worse);
        assert_eq!(losses(&[0; 5], &[0, 0, 9].repeat(4), 400.0), Undecided);
    }

    #[test]
    fn one_burst_or_few_losses_need_further_runs() {
        assert_eq!(losses(&[0; 5], &[0, 0, 90, 0, 0], 400.0), Undecided);
        assert_eq!(losses(&[0; 5], &[0, 0, 90, 0, 0, 0, 0, 0, 0, 0], 400.0), Same);
        assert_eq!(losses(&[0; 5], &[1; 5], 200.0), Undecided);
        assert_eq!(losses(&[0; 5], &[2; 20], 200.0), Worse);
    }
}

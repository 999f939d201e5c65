//! Judges a time or a rate by all its runs. That finds a small loss, and a fault that comes and goes.
//!
//! Each run is slow or not. A sound link has slow runs too, above all on a busy machine. So the slow runs are counted, and
//! compared with those of links that are known to be sound. One slow run is reason enough to measure a link again.
//!
//! A busy machine slows many runs down a little, and would hide a few that are far slower. So the runs are counted at
//! several depths.

use fencelab_base::statistics::{RUNS_MIN, median};

use super::change::{
    CostKind, CostTarget, FabricChange, FigureRuns, HostControl, HostEvidence, Judgement, TOLERANCE, best_run,
};

/// The factor by which the cost of a stream rises when its rate falls by 7 %. A smaller loss makes no slow run.
pub(super) const RATE_FLOOR: f64 = 1.0 / 0.93;
/// The factors beyond that limit from which on the runs are counted again.
const DEPTHS: [f64; 3] = [1.0, 1.25, 1.75];
/// A link is worse if a sound one would have as many slow runs with at most this probability.
const CHANCE_OF_WORSE: f64 = 1e-4;
/// Up to this probability, a link does not pass.
const CHANCE_OF_DOUBT: f64 = 1e-3;
/// Beyond this number of links, both are lowered in proportion. Otherwise a large cluster would fail by chance.
const FEW_LINKS: usize = 10;
/// A link with at most this probability is worse too, if the links of its host together are.
const CHANCE_WITH_HOST: f64 = 0.01;
/// The fault has come again if the repeats alone have at most this probability.
const CHANCE_OF_REPEATS: f64 = 0.05;
/// Other work hardly ever slows down an idle host or a fastest message. That counts as this many good runs of a sound link.
const GOOD_RUNS_UNDISTURBED: usize = 20;
/// With this many runs, the peers show the noise of the moment without the help of a baseline.
const PEER_RUNS_ENOUGH: usize = 40;
/// The repeats that decide. They span two series, because a fault can pause for as long as one series takes.
pub(super) const REPEATS_MIN: usize = 2 * RUNS_MIN;

/// Some runs, and how many of them were slow.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct SlowCount {
    pub(super) slow: usize,
    pub(super) runs: usize,
}

/// The counts of some runs at each depth.
pub(super) type SlowCounts = [SlowCount; DEPTHS.len()];

impl std::iter::Sum for SlowCount {
    fn sum<I: Iterator<Item = Self>>(counts: I) -> Self {
        counts.fold(Self::default(), |sum, it| Self { slow: sum.slow + it.slow, runs: sum.runs + it.runs })
    }
}

impl SlowCount {
    fn of(are_slow: &[bool]) -> Self {
        Self { slow: are_slow.iter().filter(|is_slow| **is_slow).count(), runs: are_slow.len() }
    }

    fn share(self) -> f64 {
        self.slow as f64 / self.runs.max(1) as f64
    }

    /// Returns the probability of at least this many slow runs, if the link were like the sound ones (Fisher's exact test).
    fn chance_beside(self, sound: Self) -> f64 {
        let slow = self.slow + sound.slow;
        let all_ways = ln_choose(self.runs + sound.runs, self.runs);
        let ways = |own| ln_choose(slow, own) + ln_choose(self.runs + sound.runs - slow, self.runs - own);
        (self.slow..=slow.min(self.runs)).map(|own| (ways(own) - all_ways).exp()).sum()
    }
}

/// Returns the logarithm of the binomial coefficient.
fn ln_choose(all: usize, chosen: usize) -> f64 {
    (0..chosen).map(|index| (all.saturating_sub(index) as f64 / (index + 1) as f64).ln()).sum()
}

/// The other runs that a link is compared with, counted at one depth.
#[derive(Clone, Copy, Default)]
pub(super) struct OtherRuns {
    /// The runs of the baseline.
    pub(super) before: SlowCount,
    /// The runs of other hosts in this benchmark. The machines may be busier now than they were for the baseline.
    pub(super) peers: SlowCount,
    /// The runs of all links of the host that is suspected.
    pub(super) of_host: SlowCount,
    /// The number of links that are judged.
    pub(super) links: usize,
}

/// The rule that says which runs of a figure are slow.
#[derive(Clone, Copy)]
pub(super) struct RunRule {
    pub(super) target: CostTarget,
    /// Whether other programs have kept a host busy.
    pub(super) is_busy: bool,
}

impl RunRule {
    fn at_depth(self, depth: usize) -> Self {
        let tolerance = self.target.tolerance * DEPTHS[depth];
        Self { target: CostTarget { tolerance, ..self.target }, ..self }
    }

    /// Counts the slow runs at each depth, whatever has caused them.
    pub(super) fn count(self, runs: &FigureRuns) -> SlowCounts {
        std::array::from_fn(|depth| SlowCount::of(&self.at_depth(depth).slow_runs(runs, &[])))
    }

    /// Says for each run whether it is slow, for a reason that none of the controls can explain.
    fn slow_runs(self, runs: &FigureRuns, controls: &[HostControl]) -> Vec<bool> {
        let best = best_run(&runs.costs);
        let is_slow = |(index, &cost): (usize, &f64)| {
            let fastest = runs.fastest.get(index).copied();
            let is_telling = !(self.is_busy && runs.is_short);
            let rise =
                fastest.filter(|_| is_telling).and_then(|fastest| self.target.rise_of_fastest(fastest));
            // On a busy machine, the usual message waits for a processor, and only the fastest one shows the link.
            let is_late = rise.is_some() || !(self.target.accepts(cost) || self.is_busy && fastest.is_some());
            // If busy processors set the pace of even the best run, they can slow down any other one.
            let shown = if self.is_busy && self.target.kind == CostKind::Rate { best } else { cost };
            is_late && controls.iter().all(|control| self.target.clears(control, shown, rise))
        };
        runs.costs.iter().enumerate().map(is_slow).collect()
    }

    /// Returns the probability that a sound link has at least this many slow runs.
    fn chance(self, count: SlowCount, OtherRuns { before, peers, .. }: OtherRuns) -> f64 {
        let runs = if self.is_busy && self.target.fastest.is_none() { 0 } else { GOOD_RUNS_UNDISTURBED };
        let pooled = count.chance_beside([before, peers, SlowCount { slow: 0, runs }].into_iter().sum());
        if peers.runs >= PEER_RUNS_ENOUGH { pooled.max(count.chance_beside(peers)) } else { pooled }
    }

    /// Judges the runs, of which the first `planned` ones are no repeats. `others` counts the other runs at a depth.
    pub(super) fn judge(
        self,
        now: &FigureRuns,
        planned: usize,
        others: impl Fn(usize) -> OtherRuns,
        evidence: &HostEvidence,
    ) -> Judgement {
        let counts = self.count(now);
        let depths = (0..DEPTHS.len()).filter(|depth| counts[*depth].slow > 0);
        let judged =
            depths.map(|depth| self.at_depth(depth).judge_depth(now, planned, others(depth), evidence));
        judged
            .min_by_key(|it| (it.change, !it.needs_runs))
            .unwrap_or_else(|| Judgement::plain(FabricChange::Same))
    }

    fn judge_depth(
        self,
        now: &FigureRuns,
        planned: usize,
        others: OtherRuns,
        evidence: &HostEvidence,
    ) -> Judgement {
        let controls = match evidence {
            HostEvidence::Controls { hosts, .. } => &hosts[..],
            HostEvidence::Idle | HostEvidence::Unknown { .. } => &[],
        };
        let are_slow = self.slow_runs(now, controls);
        let (first, repeats) = are_slow.split_at(planned.min(are_slow.len()));
        let [all, first, repeats] = [&are_slow[..], first, repeats].map(SlowCount::of);
        // A pair that is slow in each of its rounds, and never alone, shares a link with other pairs.
        let is_crowded = first.slow == first.runs && repeats.slow == 0 && repeats.runs >= RUNS_MIN;
        if all.slow == 0 || first.runs < RUNS_MIN || is_crowded {
            return Judgement::plain(FabricChange::Same);
        }

        // If the peers have so many more slow runs than before, they have the fault too, or the machines are overloaded.
        let is_everywhere =
            others.before.runs > 0 && others.peers.share() > others.before.share() + 1.0 / 3.0;
        let others = if is_everywhere { OtherRuns { peers: SlowCount::default(), ..others } } else { others };
        let (chance, chance_again) = (self.chance(all, others), self.chance(repeats, others));
        let strictness = (others.links as f64 / FEW_LINKS as f64).max(1.0);
        let chance_of_host =
            if chance <= CHANCE_WITH_HOST { self.chance(others.of_host, others) } else { 1.0 };
        let has_come_again = repeats.slow >= 2 && chance_again <= CHANCE_OF_REPEATS;
        let is_steady = 10 * all.slow >= 9 * all.runs;

        let is_proven = match evidence {
            HostEvidence::Unknown { .. } => false,
            // A stored report has no repeats, but each of its runs has measured the link again.
            HostEvidence::Idle if repeats.runs == 0 => is_steady,
            _ => has_come_again && (is_steady || !is_everywhere),
        };
        if is_proven && chance.min(chance_of_host) * strictness <= CHANCE_OF_WORSE {
            return Judgement {
                is_clear: true,
                is_final: repeats.runs >= REPEATS_MIN,
                slow_runs: if comes_and_goes(now, &are_slow) { indexes(&are_slow) } else { Vec::new() },
                ..Judgement::plain(FabricChange::Worse)
            };
        }

        let has_stayed_away = repeats.runs >= 2 * REPEATS_MIN && !has_come_again;
        let is_doubtful = chance.min(chance_of_host) * strictness <= CHANCE_OF_DOUBT && !has_stayed_away;
        let needs_runs = match repeats.runs {
            _ if is_doubtful => true,
            ..RUNS_MIN => chance < 0.6,
            RUNS_MIN..REPEATS_MIN => chance < 0.35,
            _ => chance < 0.15 && chance_again < 0.3,
        };
        let change = if is_doubtful { FabricChange::Undecided } else { FabricChange::Same };
        Judgement { needs_runs, ..Judgement::plain(change) }
    }
}

fn indexes(are_slow: &[bool]) -> Vec<usize> {
    (0..are_slow.len()).filter(|index| are_slow[*index]).collect()
}

/// Returns whether the good runs are more than the scatter of a steady fault: many, or far better than the slow ones.
fn comes_and_goes(runs: &FigureRuns, are_slow: &[bool]) -> bool {
    let slow = Vec::from_iter(indexes(are_slow).into_iter().map(|index| runs.costs[index]));
    let good_runs = are_slow.len() - slow.len();
    let is_far = median(slow).is_some_and(|usual| usual > best_run(&runs.costs) * TOLERANCE * TOLERANCE);
    4 * good_runs > are_slow.len() || good_runs > 0 && is_far
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn on_a_busy_machine_a_run_of_a_few_late_messages_is_not_slow() {
        let kind = CostKind::Time { resolution: 0.0 };
        let target = CostTarget { kind, usual: 90.0, fastest: Some(80.0), tolerance: TOLERANCE };
        let slow_runs = |is_busy, is_short| {
            let runs = FigureRuns { costs: vec![90.0, 1400.0], fastest: vec![80.0, 1300.0], is_short };
            RunRule { target, is_busy }.count(&runs)[0].slow
        };

        assert_eq!([slow_runs(true, true), slow_runs(true, false), slow_runs(false, true)], [0, 1, 1]);
    }

    #[test]
    fn the_chance_is_that_of_fishers_test() {
        let chance = |slow, runs, sound_slow, sound_runs| {
            SlowCount { slow, runs }.chance_beside(SlowCount { slow: sound_slow, runs: sound_runs })
        };
        // The lady tasting tea, and her next best result.
        assert!((chance(4, 4, 0, 4) - 1.0 / 70.0).abs() < 1e-12);
        assert!((chance(3, 4, 1, 4) - 17.0 / 70.0).abs() < 1e-12);
        assert!((chance(0, 5, 9, 10) - 1.0).abs() < 1e-12);
    }
}

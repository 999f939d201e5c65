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
/// Sound links that have at most this share of slow runs do not explain a link whose runs are all slow.
const SOUND_SHARE_MAX: f64 = 0.2;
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

    fn is_steady(self) -> bool {
        10 * self.slow >= 9 * self.runs
    }

    fn share(self) -> f64 {
        self.slow as f64 / self.runs.max(1) as f64
    }

    /// Returns the probability of at least this many slow runs, if the link were like the sound ones (Fisher's exact test).
    pub(super) fn chance_beside(self, sound: Self) -> f64 {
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
    /// Whether the link was unsteady in the baseline already, so that only its own runs of then are counted.
    pub(super) was_unsteady: bool,
}

/// The rule that says which runs of a figure are slow.
#[derive(Clone, Copy)]
pub(super) struct RunRule {
    pub(super) target: CostTarget,
    /// Whether other programs may have kept one of its hosts busy.
    pub(super) is_busy: bool,
    pub(super) pace: RunPace,
}

/// What sets the pace of a figure.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum RunPace {
    /// The processors have a large part in it.
    Processors,
    /// It is a stream that may wait for its link. The control can tell.
    MaybeLink,
    /// It is a stream that has filled its wire, or has left its nodes time to spare on real hardware.
    Link,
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
    fn chance(self, count: SlowCount, OtherRuns { before, peers, was_unsteady, .. }: OtherRuns) -> f64 {
        if was_unsteady {
            return count.chance_beside(before);
        }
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
        let judged = depths.flat_map(|depth| {
            let (rule, others) = (self.at_depth(depth), others(depth));
            let judgement = rule.judge_depth(now, planned, others, evidence);
            let hint =
                judgement.passes().then(|| rule.judge_hint(now, planned, depth, others, evidence)).flatten();
            [Some(judgement), hint, rule.judge_excused(now, planned, others, evidence)].into_iter().flatten()
        });
        judged
            .min_by_key(|it| (it.change, !it.needs_runs))
            .unwrap_or_else(|| Judgement::plain(FabricChange::Same))
    }

    /// Doubts a link whose slow runs are too striking to pass, although the sound runs are too few to prove anything.
    fn judge_hint(
        self,
        now: &FigureRuns,
        planned: usize,
        depth: usize,
        others: OtherRuns,
        evidence: &HostEvidence,
    ) -> Option<Judgement> {
        let are_slow = self.slow_runs(now, evidence.controls());
        let (all, sound) =
            (SlowCount::of(&are_slow), [others.before, others.peers].into_iter().sum::<SlowCount>());
        let is_steady = all.is_steady() && sound.share() <= SOUND_SHARE_MAX;
        let is_deep =
            depth == DEPTHS.len() - 1 && all.slow >= 2 && 4 * all.slow >= all.runs && sound.slow == 0;
        let is_telling = all.runs >= RUNS_MIN && (self.pace != RunPace::Processors || !self.is_busy);
        (is_telling && (is_steady || is_deep) && !is_crowded(&are_slow, planned))
            .then(|| undecided(now, &are_slow))
    }

    /// Doubts a link whose slow runs only the control excuses. A link can be faster than half of loopback, and its nodes
    /// have had time to spare.
    fn judge_excused(
        self,
        now: &FigureRuns,
        planned: usize,
        others: OtherRuns,
        evidence: &HostEvidence,
    ) -> Option<Judgement> {
        let best = best_run(&now.costs);
        let slow_hosts =
            evidence.controls().iter().filter(|control| !self.target.clears(control, best, None));
        let busy_hosts = Vec::from_iter(slow_hosts.map(|control| control.host.clone()));
        if self.pace != RunPace::Link || busy_hosts.is_empty() {
            return None;
        }
        let judgement =
            self.judge_depth(now, planned, others, &HostEvidence::Unknown { points_to_processors: false });
        Some(if self.is_busy && !judgement.passes() {
            Judgement { busy_hosts, ..judgement }
        } else {
            judgement
        })
    }

    fn judge_depth(
        self,
        now: &FigureRuns,
        planned: usize,
        others: OtherRuns,
        evidence: &HostEvidence,
    ) -> Judgement {
        let are_slow = self.slow_runs(now, evidence.controls());
        let (first, repeats) = are_slow.split_at(planned.min(are_slow.len()));
        let [all, first, repeats] = [&are_slow[..], first, repeats].map(SlowCount::of);
        if all.slow == 0 || first.runs < RUNS_MIN || is_crowded(&are_slow, planned) {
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
        let is_steady = all.is_steady();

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
                slow_runs: shown_runs(now, &are_slow),
                ..Judgement::plain(FabricChange::Worse)
            };
        }

        let has_stayed_away = repeats.runs >= 2 * REPEATS_MIN && !has_come_again;
        let is_doubtful = chance.min(chance_of_host) * strictness <= CHANCE_OF_DOUBT && !has_stayed_away;
        if is_doubtful {
            return undecided(now, &are_slow);
        }
        let needs_runs = match repeats.runs {
            ..RUNS_MIN => chance < 0.6,
            RUNS_MIN..REPEATS_MIN => chance < 0.35,
            _ => chance < 0.15 && chance_again < 0.3,
        };
        Judgement { needs_runs, ..Judgement::plain(FabricChange::Same) }
    }
}

fn undecided(runs: &FigureRuns, are_slow: &[bool]) -> Judgement {
    Judgement {
        needs_runs: true,
        slow_runs: shown_runs(runs, are_slow),
        ..Judgement::plain(FabricChange::Undecided)
    }
}

/// Returns whether a pair is slow in each of its rounds, and never alone. It then shares a link with other pairs.
fn is_crowded(are_slow: &[bool], planned: usize) -> bool {
    let (first, repeats) = are_slow.split_at(planned.min(are_slow.len()));
    !first.contains(&false) && !repeats.contains(&true) && repeats.len() >= RUNS_MIN
}

/// Returns the slow runs, if the median of all runs would not show them.
fn shown_runs(runs: &FigureRuns, are_slow: &[bool]) -> Vec<usize> {
    if comes_and_goes(runs, are_slow) { indexes(are_slow) } else { Vec::new() }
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
            RunRule { target, is_busy, pace: RunPace::Processors }.count(&runs)[0].slow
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

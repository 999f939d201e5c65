//! Judges one load of each pair in a matrix by all its runs. The pairs together show how often a sound run is slow.

use super::change::{CostKind, CostTarget, FigureRuns, Judgement, TOLERANCE, best_run, good_cost};
use super::every_run::{OtherRuns, RunRule, SlowCount, SlowCounts};
use super::measured::{MeasuredTransport, pair_runs};
use crate::bench::{HostPair, PairProbe};

/// The factor by which undisturbed runs of equal links differ.
const SCATTER: f64 = 1.03;
/// A link differs from the others in the baseline if chance explains its slow runs with at most this probability.
const CHANCE_OF_UNSTEADY: f64 = 0.01;

/// The latency of a pair, or its bandwidth in one direction.
pub(super) struct PairFigure<'a> {
    pub(super) pair: &'a HostPair,
    pub(super) probe: PairProbe,
    /// Its runs in the baseline, if there is one.
    pub(super) before: FigureRuns,
    pub(super) now: FigureRuns,
    /// What its best run must reach.
    pub(super) target: CostTarget,
    /// What each of its runs should reach.
    pub(super) rule: RunRule,
}

impl<'a> PairFigure<'a> {
    /// Returns its hosts, with the sender of a stream first.
    pub(super) fn ends(&self) -> [&'a str; 2] {
        let [one, other] = self.pair.hosts.each_ref().map(String::as_str);
        if self.probe == PairProbe::Stream(1) { [other, one] } else { [one, other] }
    }
}

/// The same figure of all pairs.
pub(super) struct PairFigures<'a> {
    measured: MeasuredTransport<'a>,
    pub(super) all: Vec<PairFigure<'a>>,
    /// The slow runs that each of them has now.
    counts: Vec<SlowCounts>,
    /// The slow runs of all of them in the baseline.
    before: SlowCounts,
}

impl<'a> PairFigures<'a> {
    /// Compares each pair with its own runs in a baseline.
    pub(super) fn beside_baseline(
        measured: MeasuredTransport<'a>,
        kind: CostKind,
        figures: Vec<(&'a HostPair, PairProbe, FigureRuns)>,
    ) -> Self {
        let common = good_cost(figures.iter().flat_map(|(.., before)| before.costs.clone()).collect());
        let figure = |(pair, probe, before): (&'a HostPair, PairProbe, FigureRuns)| {
            let target = CostTarget::of_baseline(kind, &before)?;
            let is_shared = kind == CostKind::Rate && fits_common(&before, target.usual, common);
            let usual = if is_shared { common } else { target.usual };
            let rule = measured.pair_rule(pair, probe, CostTarget { usual, ..target });
            Some(PairFigure { pair, probe, before, now: pair_runs(pair, probe), target, rule })
        };
        Self::new(measured, figures.into_iter().filter_map(figure).collect())
    }

    /// Compares each pair with what a good pair achieves.
    pub(super) fn beside_peers(
        measured: MeasuredTransport<'a>,
        probes: &[PairProbe],
        target: CostTarget,
    ) -> Self {
        let mut all = Vec::new();
        for pair in measured.row.pairs.iter().filter(|pair| pair.failure.is_none()) {
            for probe in probes.iter().copied() {
                let (now, rule) = (pair_runs(pair, probe), measured.pair_rule(pair, probe, target));
                all.push(PairFigure { pair, probe, before: FigureRuns::default(), now, target, rule });
            }
        }
        Self::new(measured, all)
    }

    fn new(measured: MeasuredTransport<'a>, all: Vec<PairFigure<'a>>) -> Self {
        let counts = all.iter().map(|figure| figure.rule.count(&figure.now)).collect();
        let earlier = Vec::from_iter(all.iter().map(|figure| figure.rule.count(&figure.before)));
        let before = std::array::from_fn(|depth| earlier.iter().map(|counts| counts[depth]).sum());
        Self { measured, all, counts, before }
    }

    /// Judges a figure by its best run and by all its runs.
    pub(super) fn judge(&self, figure: &PairFigure<'_>) -> Judgement {
        let PairFigure { pair, probe, before, now, target, rule } = figure;
        let evidence = self.measured.pair_evidence(pair, *probe, *target);
        let by_best_run = target.compare(before, now, &evidence);

        // Without a baseline, two hosts have nothing to be compared with.
        if before.costs.is_empty() && self.all.iter().all(|other| other.pair.hosts == pair.hosts) {
            return by_best_run;
        }
        by_best_run.and(rule.judge(now, pair.runs.len(), |depth| self.other_runs(figure, depth), &evidence))
    }

    /// Splits the runs into those of the host that is most likely at fault, and those of its peers.
    fn other_runs(&self, figure: &PairFigure<'_>, depth: usize) -> OtherRuns {
        let split = |is_suspect: &dyn Fn([&str; 2]) -> bool| {
            [true, false].map(|side| -> SlowCount {
                let counted = self.all.iter().zip(&self.counts);
                counted.filter(|(it, _)| is_suspect(it.ends()) == side).map(|(_, counts)| counts[depth]).sum()
            })
        };
        let [from, to] = figure.ends();
        let mut splits = vec![split(&|ends| ends.contains(&from)), split(&|ends| ends.contains(&to))];
        if figure.probe != PairProbe::Ping {
            splits.extend([split(&|ends| ends[0] == from), split(&|ends| ends[1] == to)]);
        }
        // Laplace's estimate prefers the larger of two groups without a slow run.
        let noise = |[_, peers]: &[SlowCount; 2]| (peers.slow + 1) as f64 / (peers.runs + 2) as f64;
        let [of_host, peers] =
            splits.into_iter().min_by(|a, b| noise(a).total_cmp(&noise(b))).unwrap_or_default();

        let (before, own) = (self.before[depth], figure.rule.count(&figure.before)[depth]);
        let of_others = SlowCount { slow: before.slow - own.slow, runs: before.runs - own.runs };
        if own.chance_beside(of_others) <= CHANCE_OF_UNSTEADY {
            return OtherRuns {
                before: own,
                links: self.all.len(),
                was_unsteady: true,
                ..OtherRuns::default()
            };
        }
        let peers = if figure.rule.is_busy || before.runs == 0 { peers } else { SlowCount::default() };
        OtherRuns { before, peers, of_host, links: self.all.len(), was_unsteady: false }
    }
}

/// Returns whether a good run of all links is a better reference for a link than its own median, which can be off.
fn fits_common(before: &FigureRuns, usual: f64, common: f64) -> bool {
    let is_usual = |cost: &f64| (usual / SCATTER..=usual * SCATTER).contains(cost);
    // Most runs agree, so the link has a speed of its own, whatever one lucky or unlucky run shows.
    if 2 * before.costs.iter().filter(|cost| is_usual(cost)).count() > before.costs.len() {
        return is_usual(&common);
    }
    (best_run(&before.costs) / SCATTER..=usual * TOLERANCE).contains(&common)
        && before.costs.iter().any(|cost| cost * SCATTER >= common)
}

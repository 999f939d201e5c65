//! Compares the matrix of a transport with that of a baseline. The worst pair decides each figure.

use super::change::{
    self, Disturbance, FabricChange, LATENCY_SCHEDULING_US, LossCount, MOSTLY_WAITING, SHARED_TOLERANCE,
    TOLERANCE,
};
use super::key_comparison::{ComparedTransport, KeyComparison, spurious_share};
use super::place::FaultPlace;
use crate::bench::{HostPair, LoadKind, median};

/// A pair in the baseline and in this run.
pub(super) type ComparedPair<'a> = (&'a HostPair, &'a HostPair);

/// The comparison of one figure of one pair.
struct PairChange<'a> {
    pair: &'a HostPair,
    figure: KeyComparison,
    /// How many times worse its value is.
    factor: f64,
}

impl PairChange<'_> {
    /// Noise may leave some pairs of a bad host undecided. They still show that it is the host, and not one link.
    fn is_affected(&self) -> bool {
        let verdict = self.figure.verdict;
        verdict == FabricChange::Worse
            || (verdict == FabricChange::Undecided && self.factor > TOLERANCE * TOLERANCE)
    }
}

impl ComparedTransport<'_> {
    /// Returns the latency, the bandwidth and the loss of the worst pair.
    pub(super) fn matrix(self, pairs: &[ComparedPair<'_>]) -> Vec<KeyComparison> {
        let is_shared = self.shares_processors();
        let (mut latencies, mut bandwidths, mut losses) = (Vec::new(), Vec::new(), Vec::new());
        for pair in pairs.iter().copied() {
            latencies.extend(self.latency(pair, is_shared));
            bandwidths
                .extend([0, 1].into_iter().filter_map(|sender| self.bandwidth(pair, sender, is_shared)));
            losses.push(self.loss(pair, is_shared));
        }
        [latencies, bandwidths, losses].into_iter().filter_map(worst).collect()
    }

    fn latency<'p>(self, (old, new): ComparedPair<'p>, is_shared: bool) -> Option<PairChange<'p>> {
        let (baseline_runs, runs) = (old.latencies(), new.latencies());
        let [baseline, now] = [median(baseline_runs.clone())?, median(runs.clone())?];
        let disturbance =
            if is_shared { Disturbance::Delay(LATENCY_SCHEDULING_US) } else { Disturbance::Quiet };
        let mut verdict = change::of_costs(baseline_runs.clone(), runs.clone(), disturbance);
        let mut factor = now / baseline;

        // Busy processors can raise the medians, even steadily. But each run still has a round trip that did not have to
        // wait for them, so those decide unless the latency has collapsed.
        let has_collapsed = verdict == FabricChange::Worse && factor > SHARED_TOLERANCE;
        if is_shared && !has_collapsed {
            let [old_floor, floor] =
                [old, new].map(|pair| Vec::from_iter(pair.runs.iter().map(|run| run.least_latency_us)));
            factor = median(floor.clone())? / median(old_floor.clone())?;
            verdict = match change::of_costs(old_floor, floor, disturbance) {
                FabricChange::Worse => FabricChange::Worse,
                _ => verdict.max(FabricChange::Undecided),
            };
        }

        let title = format!("latency of the worst pair ({} and {})", new.hosts[0], new.hosts[1]);
        let figure = self.figure(verdict, "pair_latency_us", title, "us", [baseline, now]);
        let leans_worse = figure.leans_worse || factor > TOLERANCE;
        Some(PairChange {
            pair: new,
            figure: KeyComparison { baseline_runs, runs, leans_worse, ..figure },
            factor,
        })
    }

    fn bandwidth<'p>(
        self,
        (old, new): ComparedPair<'p>,
        sender: usize,
        is_shared: bool,
    ) -> Option<PairChange<'p>> {
        let (from, to) = (&new.hosts[sender], &new.hosts[1 - sender]);
        let megabytes =
            |pair: &HostPair| Vec::from_iter(pair.bandwidths(from).iter().map(|gigabits| gigabits * 125.0));
        let (baseline_runs, runs) = (megabytes(old), megabytes(new));
        let [baseline, now] = [median(baseline_runs.clone())?, median(runs.clone())?];

        let waits_for_link = |pair: &HostPair| {
            let loads = pair.runs.iter().map(|run| run.receiver_load[pair.direction(from)]);
            median(loads.collect()).is_some_and(|load| load < MOSTLY_WAITING)
        };
        let disturbance = match is_shared {
            false => Disturbance::Quiet,
            true if waits_for_link(old) && waits_for_link(new) => Disturbance::Delay(0.0),
            true => Disturbance::Bottleneck,
        };
        let [old_costs, costs] =
            [&baseline_runs, &runs].map(|runs| runs.iter().map(|run| run.recip()).collect());
        let verdict = change::of_costs(old_costs, costs, disturbance);

        let title = format!("bandwidth of the worst pair (from {from} to {to})");
        let figure = self.figure(verdict, "pair_megabytes_per_s", title, "MB/s", [baseline, now]);
        let figure = KeyComparison { baseline_runs, runs, leans_worse: now < baseline, ..figure };
        Some(PairChange { pair: new, figure, factor: baseline / now })
    }

    fn loss<'p>(self, (old, new): ComparedPair<'p>, is_shared: bool) -> PairChange<'p> {
        let counts = [old, new].map(LossCount::of_pair);
        let spurious = if is_shared { spurious_share(self.new.kind, LoadKind::PingPong, 0) } else { 0.0 };
        let verdict = change::of_losses(&counts[0], &counts[1], spurious);
        let [baseline, now] = counts.each_ref().map(|runs| 100.0 * LossCount::total(runs).share());
        let [baseline_runs, runs] =
            counts.map(|runs| Vec::from_iter(runs.iter().map(|run| 100.0 * run.share())));

        let title = format!("loss of the worst pair ({} and {})", new.hosts[0], new.hosts[1]);
        let figure = self.figure(verdict, "pair_loss_percent", title, "%", [baseline, now]);
        // The baseline usually has no loss at all, so both values are counted from half a percent.
        let factor = (now + 0.5) / (baseline + 0.5);
        PairChange { pair: new, figure: KeyComparison { baseline_runs, runs, ..figure }, factor }
    }
}

/// Returns the gravest change. If it is for the worse, it also says at which hosts.
fn worst(mut changes: Vec<PairChange<'_>>) -> Option<KeyComparison> {
    changes.sort_by(|a, b| a.figure.verdict.cmp(&b.figure.verdict).then(b.factor.total_cmp(&a.factor)));

    let mut measured: Vec<(&HostPair, bool)> = Vec::new();
    for change in &changes {
        match measured.iter_mut().find(|(pair, _)| pair.hosts == change.pair.hosts) {
            Some((_, is_bad)) => *is_bad |= change.is_affected(),
            None => measured.push((change.pair, change.is_affected())),
        }
    }

    let mut figure = changes.into_iter().next()?.figure;
    if let Some(place) = FaultPlace::find(&measured).filter(|_| figure.verdict == FabricChange::Worse) {
        figure.hosts = place.all_hosts();
        figure.place = Some(place.describe());
    }
    Some(figure)
}

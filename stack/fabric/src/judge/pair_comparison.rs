//! Compares the matrix of a transport with that of a baseline. The worst pair decides each figure.
//!
//! The report blames a host only if all its pairs are worse.
//!
//! The pairs of a round start their streams together. A pair may pass alone, but be slower than in the baseline whenever
//! other pairs send. If that holds for several pairs, their rounds of the matrix are repeated. If the pairs stay slow and
//! pass the control, the fabric is worse, and the report points to a shared uplink.
//!
//! At the end of a run, one more message crosses each link. A pair that has failed at any time is worse.

use super::change::{CostKind, CostTarget, FabricChange};
use super::key_comparison::{ComparedTransport, KeyComparison};
use super::loss::LossCount;
use super::measured::{pair_losses, pair_runs, runs_in_rounds};
use super::place::{FaultPlace, SHARED_UPLINK};
use crate::bench::{HostPair, LoadKind, PairProbe, Repeatable};

/// A pair in the baseline and in this run.
pub(super) type ComparedPair<'a> = (&'a HostPair, &'a HostPair);

/// The comparison of one figure of one pair.
struct PairChange<'a> {
    pair: &'a HostPair,
    figure: KeyComparison,
    /// How much worse its value is. It only ranks the pairs.
    severity: f64,
}

impl ComparedTransport<'_> {
    /// Returns the latency, the bandwidth and the losses of the worst pair.
    pub(super) fn matrix(self, pairs: &[ComparedPair<'_>]) -> Vec<KeyComparison> {
        let each_pair = || pairs.iter().copied();
        let each_stream = || each_pair().flat_map(|pair| [(pair, 0), (pair, 1)]);
        let figures = [
            worst_pair(each_pair().filter_map(|pair| self.latency(pair)).collect()),
            worst_pair(each_stream().filter_map(|(pair, sender)| self.bandwidth(pair, sender)).collect()),
            worst_pair(each_pair().filter_map(|pair| self.loss(pair, PairProbe::Ping)).collect()),
            worst_pair(each_pair().filter_map(|pair| self.loss(pair, PairProbe::FullFrames)).collect()),
            shared_uplink(each_stream().filter_map(|(pair, sender)| self.crowding(pair, sender)).collect()),
        ];
        figures.into_iter().flatten().collect()
    }

    fn latency<'p>(self, (old, new): ComparedPair<'p>) -> Option<PairChange<'p>> {
        let (measured, probe) = (self.measured(), PairProbe::Ping);
        let [before, now] = [old, new].map(|pair| pair_runs(pair, probe));
        let target = CostTarget::of_baseline(measured.time_kind(), &before)?;
        let judgement = target.compare(&before, &now, &measured.pair_evidence(new, probe, target));

        let title = format!("latency of the worst pair ({} and {})", new.hosts[0], new.hosts[1]);
        let figure = self.figure(judgement, Repeatable::Alone(new.hosts.clone(), probe));
        let figure = figure.named("pair_latency_us", title, "us").with_runs(before.costs, now.costs)?;
        Some(PairChange { pair: new, severity: figure.now / figure.baseline, figure })
    }

    fn bandwidth<'p>(self, (old, new): ComparedPair<'p>, sender: usize) -> Option<PairChange<'p>> {
        let (from, to) = (&new.hosts[sender], &new.hosts[1 - sender]);
        let probe = PairProbe::Stream(sender);
        let (before, now) = (pair_runs(old, PairProbe::Stream(old.direction(from))), pair_runs(new, probe));
        let target = CostTarget::of_baseline(CostKind::Rate, &before)?;
        let judgement = target.compare(&before, &now, &self.measured().pair_evidence(new, probe, target));

        let title = format!("bandwidth of the worst pair (from {from} to {to})");
        let figure = self.figure(judgement, Repeatable::Alone(new.hosts.clone(), probe));
        let figure = figure
            .named("pair_megabytes_per_s", title, "MB/s")
            .with_runs(megabytes(&before.costs), megabytes(&now.costs))?;
        Some(PairChange { pair: new, severity: figure.baseline / figure.now, figure })
    }

    /// Compares a stream that is sound alone, but has become slow while other pairs send.
    fn crowding<'p>(self, (old, new): ComparedPair<'p>, sender: usize) -> Option<PairChange<'p>> {
        let (from, to) = (&new.hosts[sender], &new.hosts[1 - sender]);
        let before = runs_in_rounds(old, old.direction(from));
        let target = CostTarget::of_baseline(CostKind::Rate, &before)?;
        let judgement = self.measured().judge_crowding(new, sender, target)?;

        let title = format!("bandwidth beside other pairs (from {from} to {to})");
        let figure = self
            .figure(judgement, Repeatable::Round(new.hosts.clone()))
            .named("shared_megabytes_per_s", title, "MB/s")
            .with_runs(megabytes(&before.costs), megabytes(&runs_in_rounds(new, sender).costs))?;
        Some(PairChange { pair: new, severity: figure.baseline / figure.now, figure })
    }

    fn loss<'p>(self, (old, new): ComparedPair<'p>, probe: PairProbe) -> Option<PairChange<'p>> {
        let [mut before, now] = [old, new].map(|pair| pair_losses(pair, probe));
        if now.is_empty() {
            return None;
        }
        // A baseline before format 1.14 has no full frames. A sound link loses no more of those than of short messages.
        if before.is_empty() {
            before = pair_losses(old, PairProbe::Ping);
        }
        let judgement = self.measured().judge_losses(LoadKind::PingPong, 0, &before, &now);

        let (name, label) = match probe {
            PairProbe::FullFrames => ("pair_frame_loss_percent", "loss of full frames"),
            _ => ("pair_loss_percent", "loss"),
        };
        let title = format!("{label} of the worst pair ({} and {})", new.hosts[0], new.hosts[1]);
        let figure =
            self.figure(judgement, Repeatable::Alone(new.hosts.clone(), probe)).named(name, title, "%");
        let [baseline_runs, runs] =
            [&before, &now].map(|runs| Vec::from_iter(runs.iter().map(|run| 100.0 * run.share())));
        let [baseline, now] = [&before, &now].map(|runs| 100.0 * LossCount::total(runs).share());
        let figure = KeyComparison { baseline, now, baseline_runs, runs, ..figure };
        Some(PairChange { pair: new, severity: now - baseline, figure })
    }
}

/// Converts the costs of a stream to MB/s.
fn megabytes(costs: &[f64]) -> Vec<f64> {
    costs.iter().map(|cost| 125.0 / cost).collect()
}

/// Returns the gravest change, with the suspects and the busy hosts of all.
fn gravest(mut changes: Vec<PairChange<'_>>) -> Option<KeyComparison> {
    changes.sort_by(|a, b| a.figure.verdict.cmp(&b.figure.verdict).then(b.severity.total_cmp(&a.severity)));
    let mut figures = changes.into_iter().map(|change| change.figure);
    let mut gravest = figures.next()?;
    for other in figures {
        gravest.suspects.extend(other.suspects);
        gravest.busy_hosts.extend(other.busy_hosts);
    }
    gravest.busy_hosts.sort();
    gravest.busy_hosts.dedup();
    Some(gravest)
}

/// Returns the gravest change. If it is for the worse, it also says where. Only confirmed pairs count for that.
fn worst_pair(changes: Vec<PairChange<'_>>) -> Option<KeyComparison> {
    let place = FaultPlace::find(
        changes.iter().map(|change| (change.pair, change.figure.verdict == FabricChange::Worse)),
    );
    let mut figure = gravest(changes)?;
    if let Some(place) = place {
        figure.hosts = place.all_hosts();
        figure.place = Some(place.describe());
    }
    Some(figure)
}

/// Returns the gravest of the streams that are slow only beside others. One pair has nobody to share a link with.
fn shared_uplink(changes: Vec<PairChange<'_>>) -> Option<KeyComparison> {
    let first = changes.first()?.pair;
    if changes.iter().all(|change| change.pair.hosts == first.hosts) {
        return None;
    }
    let figure = gravest(changes)?;
    let place = (figure.verdict == FabricChange::Worse).then(|| SHARED_UPLINK.to_owned());
    Some(KeyComparison { place, ..figure })
}

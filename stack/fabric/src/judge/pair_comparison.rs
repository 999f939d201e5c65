//! Compares the matrix of a transport with that of a baseline. The worst pair decides each figure.
//!
//! The report blames a host only if all its pairs are worse. A fault that comes and goes may have spared a pair so far, so
//! the other pairs of the host are then measured again too.
//!
//! The pairs of a round start their streams together. A pair may pass alone, but be slower than in the baseline whenever
//! other pairs send. If that holds for several pairs, their rounds of the matrix are repeated. If the pairs stay slow and
//! pass the control, the fabric is worse, and the report points to a shared uplink.
//!
//! At the end of a run, one more message crosses each link. A pair that has failed at any time is worse.

use super::change::{CostKind, CostTarget, FabricChange, Judgement};
use super::every_run::REPEATS_MIN;
use super::key_comparison::{ComparedTransport, KeyComparison};
use super::loss::LossCount;
use super::measured::{pair_losses, pair_runs, runs_in_rounds};
use super::pair_figures::{PairFigure, PairFigures};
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

impl<'a> ComparedTransport<'a> {
    /// Returns the latency, the bandwidth and the losses of the worst pair.
    pub(super) fn matrix(self, pairs: &[ComparedPair<'a>]) -> Vec<KeyComparison> {
        let each_pair = || pairs.iter().copied();
        let each_stream = || each_pair().flat_map(|pair| [(pair, 0), (pair, 1)]);
        let pings = each_pair().map(|(old, new)| (new, PairProbe::Ping, pair_runs(old, PairProbe::Ping)));
        let streams = each_stream().map(|((old, new), sender)| {
            (
                new,
                PairProbe::Stream(sender),
                pair_runs(old, PairProbe::Stream(old.direction(&new.hosts[sender]))),
            )
        });
        let measured = self.measured();
        let figures = [
            self.costs(&PairFigures::beside_baseline(measured, measured.time_kind(), pings.collect())),
            self.costs(&PairFigures::beside_baseline(measured, CostKind::Rate, streams.collect())),
            worst_pair(each_pair().filter_map(|pair| self.loss(pair, PairProbe::Ping)).collect()),
            worst_pair(each_pair().filter_map(|pair| self.loss(pair, PairProbe::FullFrames)).collect()),
            shared_uplink(each_stream().filter_map(|(pair, sender)| self.crowding(pair, sender)).collect()),
        ];
        figures.into_iter().flatten().collect()
    }

    /// Returns the latency or the bandwidth of the worst pair.
    fn costs(self, figures: &PairFigures<'a>) -> Option<KeyComparison> {
        let mut judged = Vec::from_iter(figures.all.iter().map(|figure| (figure, figures.judge(figure))));
        reopen_spared(&mut judged);
        worst_pair(
            judged.into_iter().filter_map(|(figure, judgement)| self.cost(figure, judgement)).collect(),
        )
    }

    fn cost(self, compared: &PairFigure<'a>, judgement: Judgement) -> Option<PairChange<'a>> {
        let PairFigure { pair, probe, ref before, ref now, .. } = *compared;
        let figure = self.figure(judgement, Repeatable::Alone(pair.hosts.clone(), probe));
        let [one, other] = compared.ends();
        if probe == PairProbe::Ping {
            let figure = figure
                .named("pair_latency_us", format!("latency of the worst pair ({one} and {other})"), "us")
                .with_runs(before.costs.clone(), now.costs.clone())?;
            return Some(PairChange { pair, severity: figure.now / figure.baseline, figure });
        }
        let title = format!("bandwidth of the worst pair (from {one} to {other})");
        let figure = figure
            .named("pair_megabytes_per_s", title, "MB/s")
            .with_runs(megabytes(&before.costs), megabytes(&now.costs))?;
        Some(PairChange { pair, severity: figure.baseline / figure.now, figure })
    }

    /// Compares a stream that is sound alone, but has become slow while other pairs send.
    fn crowding<'p>(self, (old, new): ComparedPair<'p>, sender: usize) -> Option<PairChange<'p>> {
        let (from, to) = (&new.hosts[sender], &new.hosts[1 - sender]);
        let before = runs_in_rounds(old, old.direction(from));
        let target = CostTarget::of_baseline(CostKind::Rate, &before)?;
        let target = self.measured().pair_rule(new, PairProbe::Stream(sender), target).target;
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

/// Asks for further runs of the figures that a host's fault may have spared so far, because it comes and goes.
fn reopen_spared(judged: &mut [(&PairFigure<'_>, Judgement)]) {
    // A stream suffers from how its first host sends or its second one receives. A ping-pong uses both in both ways.
    let roles = |figure: &PairFigure<'_>| {
        let [one, other] = figure.ends().map(str::to_owned);
        [(one, false), (other, figure.probe != PairProbe::Ping)]
    };
    let faulty = judged.iter().filter(|(_, judgement)| !judgement.slow_runs.is_empty());
    let struck = Vec::from_iter(faulty.flat_map(|(figure, _)| roles(figure)));
    let count = |role: &(String, bool)| struck.iter().filter(|it| *it == role).count();
    let Some(most) = struck.iter().map(count).max() else { return };

    for (figure, judgement) in judged {
        let is_spared = judgement.passes() && roles(figure).iter().any(|role| count(role) == most);
        judgement.needs_runs |= is_spared && figure.pair.repeats(figure.probe) < REPEATS_MIN;
    }
}

/// Converts the costs of a stream to MB/s.
fn megabytes(costs: &[f64]) -> Vec<f64> {
    costs.iter().map(|cost| 125.0 / cost).collect()
}

/// Returns the gravest change, with the suspects and the busy hosts of all.
fn gravest(mut changes: Vec<PairChange<'_>>) -> Option<KeyComparison> {
    // A fault that comes and goes can strike every run of one pair.
    let rank = |change: &PairChange<'_>| (change.figure.verdict, change.figure.slow_runs.is_empty());
    changes.sort_by(|a, b| rank(a).cmp(&rank(b)).then(b.severity.total_cmp(&a.severity)));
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

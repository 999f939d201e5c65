//! Lays out the pairs of a transport as a matrix, and finds the hosts and the links that stand out.

use std::collections::BTreeSet;

use fencelab_base::statistics::median;

use super::change::{CostKind, CostTarget, FabricChange, Judgement, good_cost};
use super::format_number;
use super::loss::LossCount;
use super::measured::{MeasuredTransport, Suspect, pair_losses, pair_runs};
use super::pair_figures::{PairFigure, PairFigures};
use super::place::{FaultPlace, SHARED_UPLINK};
use super::wording::list;
use crate::bench::{FabricReport, HostPair, LoadKind, PARTNERS_MAX, PairProbe, Repeatable, TransportResults};

/// A time stands out if it is worse than that of a good pair by this factor. So does a rate that the processors limit.
const STANDS_OUT: f64 = 1.5;

/// The results of one transport between the pairs of hosts.
pub struct HostMatrix<'a> {
    /// The transport.
    pub transport: &'a TransportResults,
    /// The names of the rows and of the columns.
    pub hosts: &'a [String],
    /// Whether the figures say nothing about hardware.
    pub is_emulated: bool,
    measured: MeasuredTransport<'a>,
    /// The latency of a good pair in microseconds, and its bandwidth in Gbit/s.
    usual_latency: f64,
    usual_bandwidth: f64,
    /// The latency of its fastest messages.
    usual_fastest: f64,
    flaws: Vec<PairFlaw<'a>>,
    /// The measurements that would confirm or clear the pairs that stand out.
    suspects: Vec<Suspect>,
}

/// A way in which a pair can stand out.
#[derive(Clone, Copy, PartialEq)]
enum FlawKind {
    Slow,
    /// It is slow only while other pairs send.
    Crowded,
    Late,
    Lossy,
    LosesFullFrames,
}

impl FlawKind {
    const ALL: [Self; 5] = [Self::Slow, Self::Crowded, Self::Late, Self::Lossy, Self::LosesFullFrames];
}

/// A figure of a pair that is much worse than that of a good pair.
struct PairFlaw<'a> {
    pair: &'a HostPair,
    kind: FlawKind,
    probe: PairProbe,
    /// The figure, in the unit in which it is shown.
    value: f64,
    judgement: Judgement,
}

impl PairFlaw<'_> {
    fn is_confirmed(&self) -> bool {
        self.judgement.change == FabricChange::Worse
    }
}

/// What one host has achieved when it sent to another one.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum MatrixCell {
    /// The two were not measured together.
    Empty,
    /// Nothing got through.
    Dead,
    /// The medians of the runs.
    Measured {
        /// Half of a round trip, in microseconds.
        latency_us: f64,
        /// The bandwidth in Gbit/s.
        gigabits: f64,
        /// The part of the wire's rate that this is, if that rate is known.
        wire_share: Option<f64>,
        /// Whether the latency, the bandwidth or the loss is much worse than that of other pairs.
        stands_out: bool,
    },
}

impl<'a> HostMatrix<'a> {
    /// Returns the matrix of each transport that has one.
    pub fn all(report: &'a FabricReport) -> Vec<Self> {
        report
            .transports
            .iter()
            .filter(|row| !row.pairs.is_empty())
            .map(|row| Self::new(report, row))
            .collect()
    }

    fn new(report: &'a FabricReport, transport: &'a TransportResults) -> Self {
        let latencies = transport.pairs.iter().filter_map(|pair| median(pair.latencies()));
        let fastest =
            transport.pairs.iter().filter_map(|pair| median(pair_runs(pair, PairProbe::Ping).fastest));
        let streams =
            transport.pairs.iter().flat_map(|pair| pair.hosts.iter().map(|host| pair.bandwidths(host)));
        let mut matrix = Self {
            transport,
            hosts: &report.hosts,
            is_emulated: report.emulated(transport).is_some(),
            measured: MeasuredTransport { report, row: transport },
            usual_latency: good_cost(latencies.collect()),
            usual_bandwidth: good_cost(streams.filter_map(median).map(f64::recip).collect()).recip(),
            usual_fastest: good_cost(fastest.collect()),
            flaws: Vec::new(),
            suspects: Vec::new(),
        };
        let working = transport.pairs.iter().filter(|pair| pair.failure.is_none());
        matrix.flaws =
            matrix.cost_flaws().into_iter().chain(working.flat_map(|pair| matrix.loss_flaws(pair))).collect();

        // One pair has nobody to share a link with.
        let mut crowded =
            matrix.flaws.iter().filter(|flaw| flaw.kind == FlawKind::Crowded).map(|flaw| flaw.pair);
        if crowded.next().is_some_and(|first| crowded.all(|pair| pair.hosts == first.hosts)) {
            matrix.flaws.retain(|flaw| flaw.kind != FlawKind::Crowded);
        }
        matrix.suspects = matrix.flaws.iter().filter_map(|flaw| matrix.suspect(flaw)).collect();
        matrix.flaws.retain(|flaw| !flaw.judgement.passes());
        matrix
    }

    /// Judges the bandwidths and the latency of each pair. The result includes those that pass.
    fn cost_flaws(&self) -> Vec<PairFlaw<'a>> {
        let measured = self.measured;
        let usual = self.usual_bandwidth.recip();
        let rate = CostTarget { kind: CostKind::Rate, usual, fastest: None, tolerance: STANDS_OUT };
        let fastest = Some(self.usual_fastest);
        let time = CostTarget { kind: measured.time_kind(), usual: self.usual_latency, fastest, ..rate };

        let mut flaws = Vec::new();
        let streams =
            PairFigures::beside_peers(measured, &[PairProbe::Stream(0), PairProbe::Stream(1)], rate);
        for figure in &streams.all {
            let PairFigure { pair, probe: probe @ PairProbe::Stream(sender), .. } = *figure else { continue };
            let judgement = streams.judge(figure);
            let value = shown_cost(figure, &judgement).map(f64::recip);
            flaws.extend(value.map(|value| PairFlaw { pair, kind: FlawKind::Slow, probe, value, judgement }));

            let in_rounds = median(pair.runs.iter().map(|run| run.gigabits_per_s[sender]).collect());
            if let Some((value, judgement)) = in_rounds.zip(measured.judge_crowding(pair, sender, rate)) {
                flaws.push(PairFlaw { pair, kind: FlawKind::Crowded, probe, value, judgement });
            }
        }
        let pings = PairFigures::beside_peers(measured, &[PairProbe::Ping], time);
        for figure @ &PairFigure { pair, probe, .. } in &pings.all {
            let judgement = pings.judge(figure);
            let value = shown_cost(figure, &judgement);
            flaws.extend(value.map(|value| PairFlaw { pair, kind: FlawKind::Late, probe, value, judgement }));
        }
        flaws
    }

    /// Judges the losses of a pair. The result includes those that pass.
    fn loss_flaws(&self, pair: &'a HostPair) -> Vec<PairFlaw<'a>> {
        let mut flaws = Vec::new();
        for (kind, probe) in
            [(FlawKind::Lossy, PairProbe::Ping), (FlawKind::LosesFullFrames, PairProbe::FullFrames)]
        {
            // The losses are compared with those of a link that has carried as many messages and lost none.
            let runs = pair_losses(pair, probe);
            let sound = Vec::from_iter(runs.iter().map(|run| LossCount { lost: 0.0, ..*run }));
            let percent = (!runs.is_empty()).then(|| 100.0 * LossCount::total(&runs).share());
            let judgement = self.measured.judge_losses(LoadKind::PingPong, 0, &sound, &runs);
            flaws.extend(percent.map(|value| PairFlaw { pair, kind, probe, value, judgement }));
        }
        flaws
    }

    fn suspect(&self, flaw: &PairFlaw<'_>) -> Option<Suspect> {
        let hosts = flaw.pair.hosts.clone();
        let is_crowded = flaw.kind == FlawKind::Crowded;
        let what = if is_crowded { Repeatable::Round(hosts) } else { Repeatable::Alone(hosts, flaw.probe) };
        self.measured.suspect(what, &flaw.judgement)
    }

    /// Returns the measurements that would confirm or clear the pairs that stand out.
    pub(super) fn into_suspects(self) -> Vec<Suspect> {
        self.suspects
    }

    /// Returns the number of the flaws and failures of a pair. A shared uplink is no flaw of the pairs behind it.
    fn flaw_count(&self, [one, other]: [&str; 2]) -> usize {
        let flaws = self.flaws.iter().filter(|flaw| flaw.kind != FlawKind::Crowded).map(|flaw| flaw.pair);
        let failures = self.transport.pairs.iter().filter(|pair| pair.failure.is_some());
        flaws.chain(failures).filter(|pair| pair.is_between(one, other)).count()
    }

    /// Returns the first of the pairs that stand out least, over all transports.
    pub(super) fn typical_pair(report: &'a FabricReport) -> Option<[String; 2]> {
        let matrices = Self::all(report);
        let rank = |pair: &&HostPair| {
            let hosts = pair.hosts.each_ref().map(String::as_str);
            let flaws: usize = matrices.iter().map(|matrix| matrix.flaw_count(hosts)).sum();
            (flaws, hosts.map(|host| report.hosts.iter().position(|name| name == host)))
        };
        report.transports.iter().flat_map(|row| &row.pairs).min_by_key(rank).map(|pair| pair.hosts.clone())
    }

    /// Returns whether the parts for two hosts have used a pair that is slower than the others.
    pub(super) fn is_pair_atypical(report: &'a FabricReport) -> bool {
        let Some([one, other]) = report.pair_hosts() else { return false };
        let matrices = Self::all(report);
        let mut flaws = matrices.iter().flat_map(|matrix| &matrix.flaws);
        flaws.any(|flaw| {
            matches!(flaw.kind, FlawKind::Slow | FlawKind::Late)
                && flaw.is_confirmed()
                && flaw.pair.is_between(one, other)
        })
    }

    /// Returns the name of the transport, with the rate of its wires.
    pub fn title(&self) -> String {
        let rates = || self.transport.pairs.iter().filter_map(|pair| pair.wire_gigabits);
        let wire = match (rates().reduce(f64::min), rates().reduce(f64::max)) {
            (Some(low), Some(high)) if low < high => format!("links of {low} to {high} Gbit/s"),
            (Some(rate), _) => format!("link of {rate} Gbit/s"),
            _ => String::from("link rate unknown"),
        };
        format!(
            "{}; {wire}{}",
            self.transport.full_title(),
            if self.is_emulated { " (EMULATED)" } else { "" }
        )
    }

    /// Says which pairs were chosen, if there are too many hosts to measure all.
    pub fn coverage(&self) -> Option<String> {
        let hosts = self.hosts.len();
        (hosts > PARTNERS_MAX + 1).then(|| {
            format!(
                "{} of the {} pairs were measured: each host with up to {PARTNERS_MAX} others.",
                self.transport.pairs.len(),
                hosts * (hosts - 1) / 2
            )
        })
    }

    /// Returns the cell of a sender and a receiver.
    pub fn cell(&self, from: &str, to: &str) -> MatrixCell {
        let Some(pair) = self.transport.pairs.iter().find(|pair| pair.is_between(from, to)) else {
            return MatrixCell::Empty;
        };
        let (Some(latency_us), Some(gigabits)) = (median(pair.latencies()), median(pair.bandwidths(from)))
        else {
            return MatrixCell::Dead;
        };
        let is_shown = |flaw: &&PairFlaw<'_>| {
            let is_other_way =
                matches!(flaw.probe, PairProbe::Stream(sender) if sender != pair.direction(from));
            flaw.pair.hosts == pair.hosts && flaw.kind != FlawKind::Crowded && !is_other_way
        };
        MatrixCell::Measured {
            latency_us,
            gigabits,
            wire_share: pair.wire_gigabits.map(|wire| gigabits / wire),
            stands_out: pair.failure.is_some()
                || self.flaws.iter().filter(is_shown).any(PairFlaw::is_confirmed),
        }
    }

    /// Returns a sentence for each way in which a host or a link stands out.
    pub fn findings(&self) -> Vec<String> {
        let failures = self.transport.pairs.iter().map(|pair| (pair, pair.failure.is_some()));
        let failure =
            FaultPlace::find(failures).map(|place| self.blame(Self::failure_words(self.transport), &place));
        failure.into_iter().chain(FlawKind::ALL.into_iter().filter_map(|kind| self.finding(kind))).collect()
    }

    /// Returns a sentence for each way in which pairs seem to stand out, without proof. It blames nobody.
    pub fn suspicions(&self) -> Vec<String> {
        FlawKind::ALL.into_iter().filter_map(|kind| self.suspicion(kind)).collect()
    }

    /// Says how the links of a transport have failed.
    pub(super) fn failure_words(transport: &TransportResults) -> &'static str {
        let has_worked = transport.pairs.iter().any(|pair| pair.failure.is_some() && !pair.is_dead());
        if has_worked { "the connection failed during the run" } else { "nothing gets through" }
    }

    /// Names the place of the confirmed flaws of one kind.
    fn finding(&self, kind: FlawKind) -> Option<String> {
        let confirmed =
            Vec::from_iter(self.flaws.iter().filter(|flaw| flaw.kind == kind && flaw.is_confirmed()));
        let problem = self.problem(kind, &confirmed)?;
        if kind == FlawKind::Crowded {
            return Some(format!("With {}: {problem} {SHARED_UPLINK}.", self.transport.title()));
        }
        let is_bad = |pair: &HostPair| confirmed.iter().any(|flaw| flaw.pair.hosts == pair.hosts);
        let place = FaultPlace::find(self.transport.pairs.iter().map(|pair| (pair, is_bad(pair))))?;
        let comes_and_goes = confirmed.iter().any(|flaw| !flaw.judgement.slow_runs.is_empty());
        Some(self.blame(&problem, &place) + if comes_and_goes { " The fault comes and goes." } else { "" })
    }

    fn suspicion(&self, kind: FlawKind) -> Option<String> {
        let flaws = Vec::from_iter(self.flaws.iter().filter(|flaw| flaw.kind == kind));
        if flaws.iter().any(|flaw| flaw.is_confirmed()) {
            return None;
        }
        let busy = BTreeSet::from_iter(flaws.iter().flat_map(|flaw| &flaw.judgement.busy_hosts));
        let why = if busy.is_empty() {
            String::from("The runs so far do not confirm that.")
        } else {
            format!(
                "That is not confirmed, because loopback on {} was slow too.",
                list(&Vec::from_iter(busy))
            )
        };
        Some(format!("With {}: {} in some pairs. {why}", self.transport.title(), self.problem(kind, &flaws)?))
    }

    /// Describes the worst of some flaws.
    fn problem(&self, kind: FlawKind, flaws: &[&PairFlaw<'_>]) -> Option<String> {
        let values = || flaws.iter().map(|flaw| flaw.value);
        let [lowest, highest] = [values().reduce(f64::min)?, values().reduce(f64::max)?].map(format_number);
        Some(match kind {
            FlawKind::Slow | FlawKind::Crowded => {
                format!("the bandwidth falls from {} to {lowest} Gbit/s", format_number(self.usual_bandwidth))
            }
            FlawKind::Late => {
                format!("the latency rises from {} to {highest} us", format_number(self.usual_latency))
            }
            FlawKind::Lossy => format!("up to {highest} % of the messages are lost or sent again"),
            FlawKind::LosesFullFrames => {
                format!("up to {highest} % of the full frames are lost or sent again")
            }
        })
    }

    fn blame(&self, problem: &str, place: &FaultPlace) -> String {
        let start = match &place.hosts[..] {
            [host] => format!("Host {host} is an outlier with"),
            _ => String::from("With"),
        };
        format!("{start} {}: {problem} {}.", self.transport.title(), place.describe())
    }
}

/// Returns the median of the runs. For a fault that comes and goes, it is that of the slow runs.
fn shown_cost(figure: &PairFigure<'_>, judgement: &Judgement) -> Option<f64> {
    let costs = &figure.now.costs;
    median(judgement.slow_runs.iter().map(|index| costs[*index]).collect()).or_else(|| median(costs.clone()))
}

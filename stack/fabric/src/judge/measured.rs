//! Reads from a report what the rules need to judge a transport: how its hosts were doing, and the runs of its pairs.

use fencelab_base::statistics::{RUNS_MIN, median};

use super::busy_warning;
use super::change::{
    CostKind, CostTarget, FabricChange, FigureRuns, HEADROOM, HostControl, HostEvidence, Judgement,
    TOLERANCE, best_run,
};
use super::every_run::{RATE_FLOOR, RunPace, RunRule};
use super::loss::{self, LossCount};
use super::selection::are_idle;
use crate::bench::{
    BULK_BYTES, FabricReport, HostPair, LoadKind, LoopbackControl, MeasuredCase, OpenMeasurement, PairProbe,
    Repeatable, TransportResults,
};
use crate::transport::{TransportKind, WaitMode};

/// A smaller rise of a time is no change if the message passes through the kernel, in microseconds. The kernel's own time
/// differs by that much between two processors of one host.
const SOCKET_RESOLUTION_US: f64 = 5.0;
/// A stream that reaches this share of its wire's rate is limited by the wire.
const WIRE_IS_FULL: f64 = 0.8;

/// A transport, with the report that it belongs to.
#[derive(Clone, Copy)]
pub(super) struct MeasuredTransport<'a> {
    pub(super) report: &'a FabricReport,
    pub(super) row: &'a TransportResults,
}

/// A measurement whose figure has not passed, or has slow runs that may be a fault.
#[derive(Clone)]
pub(super) struct Suspect {
    pub(super) measurement: OpenMeasurement,
    /// Whether it is worse, and further runs are unlikely to change that.
    pub(super) is_clear: bool,
    /// Whether its slow runs are being counted, which can take more runs than to wait for a good one.
    pub(super) needs_runs: bool,
}

impl<'a> MeasuredTransport<'a> {
    /// Returns whether other work may have slowed a measurement down. An emulated network runs on the processors too.
    pub(super) fn shares_processors(self, what: &Repeatable) -> bool {
        self.report.emulated(self.row).is_some() || self.is_busy(what)
    }

    /// Returns whether other programs may have kept one of the hosts of a measurement busy.
    fn is_busy(self, what: &Repeatable) -> bool {
        !are_idle(self.report, &self.report.nodes_of(what))
    }

    /// Returns the rule for the single runs of a figure. A small loss counts only if the link sets the pace.
    pub(super) fn run_rule(self, what: &Repeatable, target: CostTarget, pace: RunPace) -> RunRule {
        let tolerance = if pace == RunPace::Processors { target.tolerance } else { RATE_FLOOR };
        RunRule { target: CostTarget { tolerance, ..target }, is_busy: self.is_busy(what), pace }
    }

    /// The same for a figure of a pair.
    pub(super) fn pair_rule(self, pair: &HostPair, probe: PairProbe, target: CostTarget) -> RunRule {
        let what = &Repeatable::Alone(pair.hosts.clone(), probe);
        let PairProbe::Stream(sender) = probe else {
            return self.run_rule(what, target, RunPace::Processors);
        };
        let fills_wire = pair.wire_gigabits.is_some_and(|wire| target.usual.recip() >= WIRE_IS_FULL * wire);
        let has_spare_time = !is_receiver_overworked(pair, sender);
        let pace =
            if fills_wire { RunPace::Link } else { self.stream_pace(what, BULK_BYTES, has_spare_time) };
        self.run_rule(what, target, pace)
    }

    /// Returns what sets the pace of a stream, given whether its receiver had time to spare.
    pub(super) fn stream_pace(self, what: &Repeatable, bytes: usize, has_spare_time: bool) -> RunPace {
        // A node that polls never has time to spare. RDMA needs little of it, and otherwise the control can tell.
        let hides_spare_time = self.row.waiting == WaitMode::Polled
            && bytes >= BULK_BYTES
            && (self.row.kind.is_verbs() || self.shares_processors(what));
        let spares_processors = has_spare_time || hides_spare_time && self.row.kind.is_verbs();
        if spares_processors && self.report.emulated(self.row).is_none() {
            RunPace::Link
        } else if has_spare_time || hides_spare_time {
            RunPace::MaybeLink
        } else {
            RunPace::Processors
        }
    }

    /// Returns the kind of its times in microseconds.
    pub(super) fn time_kind(self) -> CostKind {
        CostKind::Time { resolution: if self.row.kind.is_verbs() { 0.0 } else { SOCKET_RESOLUTION_US } }
    }

    pub(super) fn suspect(self, what: Repeatable, judgement: &Judgement) -> Option<Suspect> {
        let Judgement { is_clear, needs_runs, .. } = *judgement;
        let needs_control = self.shares_processors(&what) && !judgement.passes();
        let measurement = OpenMeasurement { subject: self.row.subject(), what, needs_control };
        let is_open = needs_runs || !(judgement.passes() || judgement.is_final);
        is_open.then_some(Suspect { measurement, is_clear, needs_runs })
    }

    /// Returns the control of a measurement on each of its hosts, or `None` if a host has none.
    pub(super) fn controls(self, what: &Repeatable) -> Option<Vec<&'a LoopbackControl>> {
        let key = self.report.control_load(self.row, what);
        let of_host =
            |host: &str| self.row.controls.iter().find(|it| it.host == host && it.case.key() == key);
        let controls: Option<Vec<_>> =
            self.report.hosts_of(what).into_iter().map(|(_, host)| of_host(host)).collect();
        controls.filter(|controls| !controls.is_empty())
    }

    /// Returns what is known about the hosts of a measurement. `read` takes the usual and the highest cost from a control.
    pub(super) fn evidence(
        self,
        what: &Repeatable,
        points_to_processors: bool,
        read: impl Fn(&MeasuredCase) -> Option<[f64; 2]>,
    ) -> HostEvidence {
        if !self.shares_processors(what) {
            return HostEvidence::Idle;
        }
        let nodes = self.report.nodes_of(what).len();
        let host_control = |control: &LoopbackControl| {
            // A message of a larger ring passes more nodes than one of the control does.
            let scale = (nodes as f64 / control.nodes.max(1) as f64).max(1.0);
            let [usual, slowest] = read(&control.case)?.map(|cost| cost * scale);
            Some(HostControl { host: control.host.clone(), usual, slowest })
        };
        match self.controls(what).and_then(|controls| controls.into_iter().map(host_control).collect()) {
            Some(hosts) => HostEvidence::Controls {
                hosts,
                is_busy: self.is_busy(what),
                is_stand_in: self.row.kind.is_rdma(),
            },
            None => {
                HostEvidence::Unknown { points_to_processors: points_to_processors && self.is_busy(what) }
            }
        }
    }

    /// Returns what is known about the hosts of a pair. Their controls count only if this pair was repeated beside them.
    pub(super) fn pair_evidence(self, pair: &HostPair, probe: PairProbe, target: CostTarget) -> HostEvidence {
        let points_to_processors = match probe {
            PairProbe::Stream(sender) => is_receiver_overworked(pair, sender),
            _ => target.keeps_fastest(&pair_runs(pair, probe)),
        };
        let what = Repeatable::Alone(pair.hosts.clone(), probe);
        self.evidence(&what, points_to_processors, |control| match probe {
            _ if pair.repeats(probe) == 0 => None,
            PairProbe::Stream(_) => stream_costs(control),
            _ => self.time_costs(control, "latency"),
        })
    }

    /// Returns the lowest time that a host can be trusted to reach, and the slowest time of its control, in microseconds.
    pub(super) fn time_costs(self, control: &MeasuredCase, distribution: &str) -> Option<[f64; 2]> {
        let is_ping_pong = control.load == LoadKind::PingPong;
        let name = if is_ping_pong { "latency" } else { distribution };
        let runs = Vec::from_iter(control.runs.iter().filter_map(|run| run.quantiles.get(name)));
        // Two sleeping nodes get some messages through without any wait. A ring or a polling node may never be so lucky.
        let has_undisturbed = is_ping_pong && self.row.waiting == WaitMode::Events;
        let lowest = runs.iter().map(|it| if has_undisturbed { it.min } else { it.p50 });
        Some([median(lowest.collect())?, median(runs.iter().map(|it| it.max).collect())?])
    }

    /// Compares its losses with earlier ones. `bytes` is the size of the messages.
    pub(super) fn judge_losses(
        self,
        load: LoadKind,
        bytes: usize,
        before: &[LossCount],
        now: &[LossCount],
    ) -> Judgement {
        match loss::compare(before, now) {
            FabricChange::Worse if LossCount::total(now).share() <= self.needless_share(load, bytes) => {
                Judgement::plain(FabricChange::Undecided)
            }
            change => Judgement { is_clear: change == FabricChange::Worse, ..Judgement::plain(change) },
        }
    }

    /// Returns the share of the messages that an earlier format may have counted as lost, although they were not. Before
    /// 1.14, that was the segments of TCP that a busy receiver had acknowledged late. Before 2.1, it was the
    /// retransmissions of all programs on an RDMA port.
    fn needless_share(self, load: LoadKind, bytes: usize) -> f64 {
        /// A message of this size fits into one segment.
        const SEGMENT_BYTES: usize = 1400;

        let minor = self.report.fabric.strip_prefix("1.").and_then(|minor| minor.parse::<u32>().ok());
        let is_affected = self.row.kind == TransportKind::Tcp && minor.is_some_and(|minor| minor < 14);
        let is_disturbed = self.report.emulated(self.row).is_some() || busy_warning(self.report).is_some();
        match load {
            _ if self.row.kind == TransportKind::Rc && (minor.is_some() || self.report.fabric == "2.0") => {
                1.0
            }
            _ if !(is_affected && is_disturbed) => 0.0,
            LoadKind::PingPong if bytes <= SEGMENT_BYTES => 0.005,
            LoadKind::PingPong => 0.05,
            _ => 1.0,
        }
    }

    /// Judges a stream by the runs in which the other pairs of its round were sending too. Returns a verdict only if
    /// all of those miss a target that the stream reaches alone, as they do behind a narrow uplink.
    pub(super) fn judge_crowding(
        self,
        pair: &HostPair,
        sender: usize,
        target: CostTarget,
    ) -> Option<Judgement> {
        let in_rounds = runs_in_rounds(pair, sender);
        let alone = median(pair.alone.gigabits_per_s[sender].clone())?;
        if !target.accepts(alone.recip()) || target.accepts(best_run(&in_rounds.costs)) {
            return None;
        }
        // A narrow miss counts only once the round has been repeated.
        let wide = CostTarget { tolerance: target.tolerance.max(TOLERANCE), ..target };
        if !wide.is_far_from(&in_rounds.costs) && in_rounds.costs.len() <= RUNS_MIN {
            return Some(Judgement::plain(FabricChange::Undecided));
        }
        match self.evidence(&Repeatable::Round(pair.hosts.clone()), true, stream_costs) {
            HostEvidence::Unknown { .. } => Some(Judgement::plain(FabricChange::Undecided)),
            evidence => Some(target.judge(&in_rounds, &evidence)),
        }
    }
}

/// Returns whether a receiver with this load could not have worked much faster.
pub(super) fn is_overworked(load: f64) -> bool {
    load * HEADROOM > 1.0
}

fn is_receiver_overworked(pair: &HostPair, sender: usize) -> bool {
    median(pair.runs.iter().map(|run| run.receiver_load[sender]).collect()).is_some_and(is_overworked)
}

fn stream_costs(control: &MeasuredCase) -> Option<[f64; 2]> {
    Some([control.median("gigabits_per_s")?.recip(); 2])
}

/// Returns the costs of all runs of a stream, or else the latencies.
pub(super) fn pair_runs(pair: &HostPair, probe: PairProbe) -> FigureRuns {
    match probe {
        PairProbe::Stream(sender) => rate_runs(pair.bandwidths(&pair.hosts[sender])),
        _ => FigureRuns {
            costs: pair.latencies(),
            fastest: pair.pings().map(|run| run.least_latency_us).collect(),
            is_short: false,
        },
    }
}

pub(super) fn runs_in_rounds(pair: &HostPair, sender: usize) -> FigureRuns {
    rate_runs(pair.runs.iter().map(|run| run.gigabits_per_s[sender]).collect())
}

fn rate_runs(gigabits: Vec<f64>) -> FigureRuns {
    FigureRuns { costs: gigabits.into_iter().map(f64::recip).collect(), ..FigureRuns::default() }
}

/// Returns the losses of each run with full frames, or else with short messages.
pub(super) fn pair_losses(pair: &HostPair, probe: PairProbe) -> Vec<LossCount> {
    match probe {
        PairProbe::FullFrames => pair.full_frames().map(LossCount::from).collect(),
        _ => pair.pings().map(|run| LossCount::from(&run.count)).collect(),
    }
}

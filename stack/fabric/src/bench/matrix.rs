//! Measures latency, loss and bandwidth between the pairs of hosts.
//!
//! The pairs of a round share no host, so they are measured side by side. Each has its own nodes and its own thread,
//! so a dead link does not fail the other pairs of its round. They wait for each other only before a stream.

use std::sync::mpsc::{Sender, channel};
use std::thread::ScopedJoinHandle;
use std::time::Duration;

use super::BenchPlan;
use super::host_pair::{AloneRuns, HostPair, MessageCount, PairProbe, PairRun, PingRun, rounds};
use super::linked_nodes::LinkedNodes;
use super::pairs::{own_retransmits, run_ping_pong};
use super::progress::ProgressTracker;
use super::report::{FabricReport, RunFigures};
use super::session::BenchSession;
use super::starting_line::{Lane, StartingLine};
use super::streams::{self, BULK_BYTES};
use super::subject::BenchSubject;
use crate::load::{PairRole, PingPongLoad, PingPongResult};
use crate::measure::LatencyQuantiles;
use crate::node_group::{LinkShape, NodeGroup};
use crate::transport::{Error, MemoryOrder, NodeId, TransportKind};

/// The number of runs of a pair, which is what a comparison with a baseline needs.
const RUNS_MAX: usize = 5;
pub(super) const PING_PONG: PingPongLoad =
    PingPongLoad { role: PairRole::Asks, peer: 1, bytes: 64, iterations: 1000, warm_up: 10, seconds: None };
/// How long messages may still arrive after a stream. Their rate counts and not their number, so it is short.
const DRAIN_TIME: Duration = Duration::from_millis(30);
/// The headers of UDP and IPv6. Those of IPv4 are shorter.
const HEADER_BYTES: usize = 48;
/// The payload of a jumbo frame. A link with a larger MTU splits its packets into frames that are no longer.
const JUMBO_BYTES: usize = 9000 - HEADER_BYTES;
/// The largest MTU of RDMA.
const RDMA_FRAME_BYTES: usize = 4096;

/// The result of one run of one pair.
struct MeasuredRun {
    nodes: [NodeId; 2],
    subject: BenchSubject,
    /// What the nodes have opened, if they got that far.
    linked: Option<LinkedNodes>,
    run: Result<PairRun, Error>,
}

impl BenchPlan {
    /// Returns the transports of the matrix, in the first way of waiting.
    pub(super) fn matrix_subjects(&self) -> Vec<BenchSubject> {
        let mut subjects = self.subjects();
        subjects.retain(|it| !it.kind.is_corosync() && self.waitings.first() == Some(&it.waiting));
        subjects
    }

    pub(super) fn matrix_runs(&self) -> usize {
        self.settings.repeat.min(RUNS_MAX)
    }

    /// Returns the duration of each ping-pong and each stream of the matrix.
    pub(super) fn matrix_seconds(&self) -> f64 {
        (self.settings.seconds / 10.0).max(0.15)
    }
}

/// Adds this number of runs to each pair.
///
/// # Errors
/// A node cannot be started or reached.
pub(super) fn measure(
    plan: &BenchPlan,
    runs: usize,
    report: &mut FabricReport,
    progress: &mut ProgressTracker<'_>,
) -> Result<(), Error> {
    let subjects = plan.matrix_subjects();
    let all = rounds(plan.settings.nodes);
    all.iter().try_for_each(|round| measure_round(plan, round, &subjects, runs, report, progress))
}

/// Adds this number of runs to each pair of one round.
pub(super) fn measure_round(
    plan: &BenchPlan,
    round: &[[NodeId; 2]],
    subjects: &[BenchSubject],
    runs: usize,
    report: &mut FabricReport,
    progress: &mut ProgressTracker<'_>,
) -> Result<(), Error> {
    let (sender, results) = channel();
    let line = StartingLine::new(round.len());
    std::thread::scope(|scope| {
        let mut threads = Vec::new();
        for (index, nodes) in round.iter().copied().enumerate() {
            let working = report.working_subjects(subjects, nodes);
            let turns = subjects.iter().copied().enumerate().filter(|(_, it)| working.contains(it)).collect();
            let (sender, lane) = (sender.clone(), line.lane(index));
            threads.push(scope.spawn(move || measure_pair(plan, nodes, turns, runs, &lane, &sender)));
        }
        drop(sender);

        for measured in results {
            if round.first() == Some(&measured.nodes) {
                progress.begin(measured.subject, "pairs of hosts");
            }
            report.add_pair_run(plan, measured);
        }
        threads.into_iter().try_for_each(join)
    })
}

pub(super) fn join<T>(thread: ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Repeats one load between the two nodes of a session.
///
/// # Errors
/// The nodes cannot be replaced after a failure.
pub(super) fn measure_alone(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    probe: PairProbe,
) -> Result<(), Error> {
    let [one, other] = session.nodes[..] else { return Ok(()) };
    let nodes = [one, other];
    let hosts = session.report.pair_names(nodes);
    session.progress.begin(subject, &format!("{} and {} alone", hosts[0], hosts[1]));

    let pairs = &mut session.report.results_mut(subject).pairs;
    let Some(results) = pairs.iter_mut().find(|pair| pair.hosts == hosts && pair.failure.is_none()) else {
        return Ok(());
    };
    let mut pair =
        RunningPair { plan: session.plan, nodes, subject, group: &mut session.group, linked: None };
    let repeated = pair.repeat(probe, &mut results.alone);
    // This also notes how busy the hosts are by now.
    if let Some(linked) = pair.linked {
        session.report.record_link(subject, &linked);
    }
    match repeated {
        Ok(()) => Ok(()),
        Err(Error::Stopped) => Err(Error::Stopped),
        Err(error) => {
            session.report.add_pair_failure(subject, nodes, &error);
            session.restart()
        }
    }
}

/// Sends one message over each link that has worked so far. A link that has died since its round would go unseen otherwise.
///
/// # Errors
/// A node cannot be started or reached.
pub(super) fn check_links(plan: &BenchPlan, report: &mut FabricReport) -> Result<(), Error> {
    if !plan.has_matrix() {
        return Ok(());
    }
    for round in rounds(plan.settings.nodes) {
        let checked: Vec<_> = std::thread::scope(|scope| {
            let mut threads = Vec::new();
            for nodes in round.iter().copied() {
                let subjects = report.working_subjects(&plan.matrix_subjects(), nodes);
                threads.push(scope.spawn(move || check_pair(plan, nodes, &subjects)));
            }
            threads.into_iter().map(join).collect()
        });
        for (nodes, links) in round.into_iter().zip(checked) {
            for (subject, link) in links? {
                if let Err(error) = link {
                    report.add_pair_failure(subject, nodes, &error);
                }
            }
        }
    }
    Ok(())
}

/// A transport, and whether its link has worked.
type CheckedLink = (BenchSubject, Result<(), Error>);

fn check_pair(
    plan: &BenchPlan,
    nodes: [NodeId; 2],
    subjects: &[BenchSubject],
) -> Result<Vec<CheckedLink>, Error> {
    let mut links = Vec::new();
    let mut idle_group = None;
    for subject in subjects.iter().copied() {
        let mut group = idle_group.take().map_or_else(|| plan.start_nodes(&nodes), Ok)?;
        let mut pair = RunningPair { plan, nodes, subject, group: &mut group, linked: None };
        let link = pair.ping(PingPongLoad { iterations: 1, warm_up: 0, ..PING_PONG }).map(drop);
        match link {
            Ok(()) => idle_group = Some(group),
            Err(Error::Stopped) => return Err(Error::Stopped),
            Err(_) => {}
        }
        links.push((subject, link));
    }
    Ok(links)
}

/// Starts the nodes of a pair, and sends each of their runs. The transports take turns, and one that fails drops out.
fn measure_pair(
    plan: &BenchPlan,
    nodes: [NodeId; 2],
    mut turns: Vec<(usize, BenchSubject)>,
    runs: usize,
    lane: &Lane<'_>,
    results: &Sender<MeasuredRun>,
) -> Result<(), Error> {
    let mut idle_group = None;
    for run_number in 0..runs {
        for (turn, subject) in turns.clone() {
            let mut group = idle_group.take().map_or_else(|| plan.start_nodes(&nodes), Ok)?;
            let mut pair = RunningPair { plan, nodes, subject, group: &mut group, linked: None };
            let run = pair.run(&|sender| lane.wait_for_others([run_number, turn, sender]));
            let linked = pair.linked;
            match run {
                Ok(_) => idle_group = Some(group),
                Err(Error::Stopped) => return Err(Error::Stopped),
                // The nodes are in an unknown state now, so the next run gets new ones.
                Err(_) => turns.retain(|(other, _)| *other != turn),
            }
            // The receiver lives until all pairs have ended.
            let _ = results.send(MeasuredRun { nodes, subject, linked, run });
        }
    }
    Ok(())
}

/// The two nodes of a pair, during one run of one transport.
struct RunningPair<'a> {
    plan: &'a BenchPlan,
    nodes: [NodeId; 2],
    subject: BenchSubject,
    group: &'a mut NodeGroup,
    linked: Option<LinkedNodes>,
}

impl RunningPair<'_> {
    /// `before_stream` gets the number of the sender, when all that remains is to start its stream.
    fn run(&mut self, before_stream: &dyn Fn(usize)) -> Result<PairRun, Error> {
        let ping = self.ping(PING_PONG)?;
        let full_frames = Some(self.full_frames()?);
        let streams = [self.stream_from(0, before_stream)?, self.stream_from(1, before_stream)?];
        Ok(PairRun {
            ping,
            full_frames,
            gigabits_per_s: streams.each_ref().map(|run| figure(run, "gigabits_per_s")),
            receiver_load: streams
                .each_ref()
                .map(|run| figure(run, "answers_cpu_us") * figure(run, "messages_per_s") / 1e6),
        })
    }

    fn repeat(&mut self, probe: PairProbe, runs: &mut AloneRuns) -> Result<(), Error> {
        match probe {
            PairProbe::Ping => runs.pings.push(self.ping(PING_PONG)?),
            PairProbe::FullFrames => runs.full_frames.push(self.full_frames()?),
            PairProbe::Stream(sender) => {
                runs.gigabits_per_s[sender].push(figure(&self.stream_from(sender, &drop)?, "gigabits_per_s"));
            }
        }
        Ok(())
    }

    fn ping(&mut self, load: PingPongLoad) -> Result<PingRun, Error> {
        self.link(load.bytes, LinkShape::Messages)?;
        let load = PingPongLoad { seconds: Some(self.plan.matrix_seconds()), ..load };
        let (asker, answerer) = run_ping_pong(self.group, 0, load)?;
        let latency = answered(&asker)?;
        Ok(PingRun {
            latency_us: latency.p50,
            least_latency_us: latency.min,
            count: count(&asker, &answerer),
        })
    }

    /// Counts the losses of messages that fill a frame. Bit errors hit those far more often than short ones.
    fn full_frames(&mut self) -> Result<MessageCount, Error> {
        self.describe_nodes()?;
        let is_verbs = self.subject.kind.is_verbs();
        let frame = if is_verbs { RDMA_FRAME_BYTES } else { datagram_bytes(self.mtu()).min(JUMBO_BYTES) };
        let bytes = self.link(frame, LinkShape::Messages)?;
        let load =
            PingPongLoad { bytes, warm_up: 0, seconds: Some(self.plan.matrix_seconds() / 3.0), ..PING_PONG };
        let (asker, answerer) = run_ping_pong(self.group, 0, load)?;
        Ok(count(&asker, &answerer))
    }

    /// Streams over a new link, so that nothing is left of the stream before.
    fn stream_from(&mut self, sender: usize, before_stream: &dyn Fn(usize)) -> Result<RunFigures, Error> {
        self.describe_nodes()?;
        let bytes = stream_bytes(self.subject.kind, self.mtu());
        let mut load = streams::load_to(1 - sender, bytes, self.plan.matrix_seconds());

        let results = if self.subject.kind == TransportKind::Rc && self.group.is_up_to_date() {
            self.link(load.bytes, LinkShape::QueuePairs(1, MemoryOrder::Relaxed))?;
            before_stream(sender);
            streams::stream_without_copies(self.group, load)?
        } else {
            load.bytes = self.link(load.bytes, LinkShape::Messages)?;
            before_stream(sender);
            streams::stream(self.group, load, DRAIN_TIME)?
        };
        Ok(streams::figures(results, None))
    }

    /// Makes sure that the nodes have described their interfaces, which they do when they link.
    fn describe_nodes(&mut self) -> Result<(), Error> {
        if self.group.environments.is_empty() {
            self.link(PING_PONG.bytes, LinkShape::Messages)?;
        }
        Ok(())
    }

    /// Returns the lower MTU of the interfaces that the nodes have linked last.
    fn mtu(&self) -> Option<u32> {
        self.group.environments.iter().filter_map(|machine| Some(machine.interface.as_ref()?.mtu)).min()
    }

    /// Links the transport, and returns the longest message up to this size that it carries in one piece.
    fn link(&mut self, bytes: usize, shape: LinkShape) -> Result<usize, Error> {
        let transport = self.plan.link_nodes(self.group, &self.nodes, self.subject, bytes, shape)?;
        let mut linked = LinkedNodes::new(self.group, self.nodes.into(), transport);
        // Only the last link of a run is recorded, but the errors of its ports count from the first one on.
        if let Some(earlier) = self.linked.take() {
            for (machine, first) in linked.environments.iter_mut().zip(earlier.environments) {
                machine.port_counters = first.port_counters;
            }
        }
        self.linked = Some(linked);

        let piece = transport.limits.piece.filter(|_| self.subject.kind.is_emulated());
        let longest = piece.map_or(transport.limits.message, |mtu| mtu.saturating_sub(HEADER_BYTES));
        Ok(bytes.min(longest))
    }
}

/// Returns the size of a stream's messages. A datagram must fit into one packet, because lost fragments fill the
/// receiver's buffer.
pub(super) fn stream_bytes(kind: TransportKind, mtu: Option<u32>) -> usize {
    if matches!(kind, TransportKind::Udp | TransportKind::Multicast) {
        datagram_bytes(mtu)
    } else {
        BULK_BYTES
    }
}

fn datagram_bytes(mtu: Option<u32>) -> usize {
    (mtu.unwrap_or_default() as usize).saturating_sub(HEADER_BYTES).clamp(1024, BULK_BYTES)
}

/// Returns the latencies of a ping-pong, unless no message was answered.
pub(super) fn answered(asker: &PingPongResult) -> Result<LatencyQuantiles, Error> {
    asker.latency.quantiles().ok_or_else(|| Error::Unfit(String::from("nothing gets through")))
}

fn count(asker: &PingPongResult, answerer: &PingPongResult) -> MessageCount {
    MessageCount {
        messages: 2 * (asker.latency.count() + asker.lost),
        lost: asker.lost + own_retransmits(asker, answerer),
    }
}

fn figure(run: &RunFigures, name: &str) -> f64 {
    run.figures.get(name).copied().unwrap_or_default()
}

impl FabricReport {
    fn pair_names(&self, nodes: [NodeId; 2]) -> [String; 2] {
        nodes.map(|node| self.hosts.get(node).cloned().unwrap_or_else(|| format!("node {node}")))
    }

    /// Returns the transports that are available, and have not failed between two nodes.
    fn working_subjects(&mut self, subjects: &[BenchSubject], nodes: [NodeId; 2]) -> Vec<BenchSubject> {
        let hosts = self.pair_names(nodes);
        let mut working = subjects.to_vec();
        working.retain(|subject| {
            let results = self.results_mut(*subject);
            results.unavailable.is_none()
                && !results.pairs.iter().any(|pair| pair.hosts == hosts && pair.failure.is_some())
        });
        working
    }

    fn add_pair_run(&mut self, plan: &BenchPlan, measured: MeasuredRun) {
        let MeasuredRun { nodes, subject, linked, run } = measured;
        let hosts = self.pair_names(nodes);
        if let Some(linked) = &linked {
            self.record_link(subject, linked);
        }
        let results = self.results_mut(subject);
        results.optional = plan.is_optional(subject);
        if let Err(Error::NoDevice(why)) = &run
            && linked.is_none()
        {
            results.unavailable = Some(why.clone());
            return;
        }

        let index = results.pairs.iter().position(|pair| pair.hosts == hosts).unwrap_or_else(|| {
            let wire_gigabits = linked.as_ref().and_then(LinkedNodes::wire_gigabits);
            results.pairs.push(HostPair {
                hosts: hosts.clone(),
                wire_gigabits,
                runs: Vec::new(),
                alone: AloneRuns::default(),
                failure: None,
            });
            results.pairs.len() - 1
        });
        match run {
            Ok(run) => results.pairs[index].runs.push(run),
            Err(error) => self.add_pair_failure(subject, nodes, &error),
        }
    }

    fn add_pair_failure(&mut self, subject: BenchSubject, nodes: [NodeId; 2], error: &Error) {
        let hosts = self.pair_names(nodes);
        let results = self.results_mut(subject);
        // The matrix shows further failures. Each trouble counts against the transport in the other parts.
        if results.pairs.iter().all(|pair| pair.failure.is_none()) {
            results.troubles.push(format!("between {} and {}: {error}", hosts[0], hosts[1]));
        }
        if let Some(pair) = results.pairs.iter_mut().find(|pair| pair.hosts == hosts) {
            pair.failure = Some(error.to_string());
        }
    }

    /// Returns a pair among some nodes between which a transport has failed, in any way of waiting.
    pub(super) fn failed_pair(&self, subject: BenchSubject, nodes: &[NodeId]) -> Option<&HostPair> {
        let is_taking_part = |host: &String| nodes.iter().any(|node| self.hosts.get(*node) == Some(host));
        let rows =
            self.transports.iter().filter(|row| (row.kind, row.network) == (subject.kind, subject.network));
        let mut pairs = rows.flat_map(|row| &row.pairs);
        pairs.find(|pair| pair.failure.is_some() && pair.hosts.iter().all(is_taking_part))
    }
}

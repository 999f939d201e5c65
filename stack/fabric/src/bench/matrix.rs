//! Measures latency, loss and bandwidth between the pairs of hosts.
//!
//! The pairs of a round share no host, so they are measured side by side. Each has its own nodes and its own thread,
//! so a dead link neither delays nor fails the other pairs of its round.

use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use super::BenchPlan;
use super::host_pair::{HostPair, PairRun, rounds};
use super::linked_nodes::LinkedNodes;
use super::pairs::run_ping_pong;
use super::progress::ProgressTracker;
use super::report::{FabricReport, RunFigures};
use super::streams::{self, BULK_BYTES};
use super::subject::BenchSubject;
use crate::load::{PairRole, PingPongLoad, StreamLoad};
use crate::node_group::{LinkRequest, LinkShape, NodeGroup};
use crate::transport::{Error, MemoryOrder, NodeId, TransportKind};

/// The number of runs of a pair, which is what a comparison with a baseline needs.
const RUNS_MAX: usize = 5;
const PING_PONG: PingPongLoad =
    PingPongLoad { role: PairRole::Asks, peer: 1, bytes: 64, iterations: 1000, warm_up: 10, seconds: None };
/// How long messages may still arrive after a stream. Their rate counts and not their number, so it is short.
const DRAIN_TIME: Duration = Duration::from_millis(30);
/// The headers of UDP and IPv6. Those of IPv4 are shorter.
const HEADER_BYTES: usize = 48;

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
    for round in rounds(plan.settings.nodes) {
        let (sender, results) = channel();
        std::thread::scope(|scope| {
            let mut threads = Vec::new();
            for nodes in round.iter().copied() {
                let mut subjects = plan.matrix_subjects();
                subjects.retain(|subject| report.may_measure(*subject, nodes));
                let sender = sender.clone();
                threads.push(scope.spawn(move || measure_pair(plan, nodes, subjects, runs, &sender)));
            }
            drop(sender);

            for measured in results {
                if round.first() == Some(&measured.nodes) {
                    progress.begin(measured.subject, "pairs of hosts");
                }
                report.add_pair_run(plan, measured);
            }
            threads
                .into_iter()
                .try_for_each(|thread| thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
        })?;
    }
    Ok(())
}

/// Starts the nodes of a pair, and sends each of their runs. The transports take turns, and one that fails drops out.
fn measure_pair(
    plan: &BenchPlan,
    nodes: [NodeId; 2],
    mut subjects: Vec<BenchSubject>,
    runs: usize,
    results: &Sender<MeasuredRun>,
) -> Result<(), Error> {
    let mut idle_group = None;
    for _ in 0..runs {
        for subject in subjects.clone() {
            let group = match idle_group.take() {
                Some(group) => group,
                None => NodeGroup::start(&plan.nodes.pair(nodes), &plan.stop)?,
            };
            let mut pair = RunningPair { plan, nodes, subject, group, linked: None };
            let run = pair.run();
            match run {
                Ok(_) => idle_group = Some(pair.group),
                Err(Error::Stopped) => return Err(Error::Stopped),
                // The nodes are in an unknown state now, so the next run gets new ones.
                Err(_) => subjects.retain(|other| *other != subject),
            }
            // The receiver lives until all pairs have ended.
            let _ = results.send(MeasuredRun { nodes, subject, linked: pair.linked, run });
        }
    }
    Ok(())
}

/// The two nodes of a pair, during one run of one transport.
struct RunningPair<'a> {
    plan: &'a BenchPlan,
    nodes: [NodeId; 2],
    subject: BenchSubject,
    group: NodeGroup,
    linked: Option<LinkedNodes>,
}

impl RunningPair<'_> {
    fn run(&mut self) -> Result<PairRun, Error> {
        self.link(PING_PONG.bytes, LinkShape::Messages)?;
        let load = PingPongLoad { seconds: Some(self.plan.matrix_seconds()), ..PING_PONG };
        let (asker, answerer) = run_ping_pong(&mut self.group, 0, load)?;
        let latency =
            asker.latency.quantiles().ok_or_else(|| Error::Unfit(String::from("nothing gets through")))?;

        let streams = [self.stream_to(1)?, self.stream_to(0)?];
        let figure = |run: &RunFigures, name: &str| run.figures.get(name).copied().unwrap_or_default();
        Ok(PairRun {
            latency_us: latency.p50,
            least_latency_us: latency.min,
            messages: 2 * (latency.count + asker.lost),
            lost: asker.lost + asker.counters.retransmits + answerer.counters.retransmits,
            gigabits_per_s: streams.each_ref().map(|run| figure(run, "gigabits_per_s")),
            receiver_load: streams
                .each_ref()
                .map(|run| figure(run, "answers_cpu_us") * figure(run, "messages_per_s") / 1e6),
        })
    }

    /// Streams over a new link, so that nothing is left of the stream before.
    fn stream_to(&mut self, peer: NodeId) -> Result<RunFigures, Error> {
        let seconds = self.plan.matrix_seconds();
        let mut load =
            StreamLoad { role: PairRole::Asks, peer, bytes: self.stream_bytes(), seconds, announces: false };

        let results = if self.subject.kind == TransportKind::Rc && self.group.is_up_to_date() {
            self.link(load.bytes, LinkShape::QueuePairs(1, MemoryOrder::Relaxed))?;
            streams::stream_without_copies(&mut self.group, load)?
        } else {
            load.bytes = self.link(load.bytes, LinkShape::Messages)?;
            streams::stream(&mut self.group, load, DRAIN_TIME)?
        };
        Ok(streams::figures(results, None))
    }

    /// Returns the size of a stream's messages. A datagram must fit into one packet, because lost fragments fill the
    /// receiver's buffer.
    fn stream_bytes(&self) -> usize {
        if !matches!(self.subject.kind, TransportKind::Udp | TransportKind::Multicast) {
            return BULK_BYTES;
        }
        let mtus = self.group.environments.iter().filter_map(|machine| Some(machine.interface.as_ref()?.mtu));
        (mtus.min().unwrap_or_default() as usize).saturating_sub(HEADER_BYTES).clamp(1024, BULK_BYTES)
    }

    /// Links the transport, and returns the longest message up to this size that it carries in one piece.
    fn link(&mut self, bytes: usize, shape: LinkShape) -> Result<usize, Error> {
        let network = self.plan.network(self.subject).map(|network| network.between(self.nodes));
        let request =
            LinkRequest { network: network.as_ref(), ..self.plan.link_request(self.subject, bytes, shape) };
        let transport = self.group.link(&request)?;
        self.linked = Some(LinkedNodes::new(&self.group, self.nodes.into(), transport));

        let piece = transport.limits.piece.filter(|_| self.subject.kind.is_emulated());
        let longest = piece.map_or(transport.limits.message, |mtu| mtu.saturating_sub(HEADER_BYTES));
        Ok(bytes.min(longest))
    }
}

impl FabricReport {
    fn pair_names(&self, nodes: [NodeId; 2]) -> [String; 2] {
        nodes.map(|node| self.hosts.get(node).cloned().unwrap_or_else(|| format!("node {node}")))
    }

    /// Returns whether a transport is available, and has not failed between two nodes.
    fn may_measure(&mut self, subject: BenchSubject, nodes: [NodeId; 2]) -> bool {
        let hosts = self.pair_names(nodes);
        let results = self.results_mut(subject);
        results.unavailable.is_none()
            && !results.pairs.iter().any(|pair| pair.hosts == hosts && pair.failure.is_some())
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

        let is_first_failure = results.pairs.iter().all(|pair| pair.failure.is_none());
        let index = results.pairs.iter().position(|pair| pair.hosts == hosts).unwrap_or_else(|| {
            let wire_gigabits = linked.as_ref().and_then(LinkedNodes::wire_gigabits);
            results.pairs.push(HostPair {
                hosts: hosts.clone(),
                wire_gigabits,
                runs: Vec::new(),
                failure: None,
            });
            results.pairs.len() - 1
        });
        match run {
            Ok(run) => results.pairs[index].runs.push(run),
            Err(error) => {
                // The matrix shows further failures. Each trouble counts against the transport in the other parts.
                if is_first_failure {
                    results.troubles.push(format!("between {} and {}: {error}", hosts[0], hosts[1]));
                }
                results.pairs[index].failure = Some(error.to_string());
            }
        }
    }

    /// Returns a pair among the first nodes between which a transport carries nothing, in any way of waiting.
    pub(super) fn dead_pair(&self, subject: BenchSubject, nodes: usize) -> Option<&HostPair> {
        let is_taking_part = |host: &String| self.hosts.iter().take(nodes).any(|name| name == host);
        let rows =
            self.transports.iter().filter(|row| (row.kind, row.network) == (subject.kind, subject.network));
        rows.flat_map(|row| &row.pairs).find(|pair| pair.is_dead() && pair.hosts.iter().all(is_taking_part))
    }
}

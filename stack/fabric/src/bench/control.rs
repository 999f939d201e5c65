//! Measures the control: the same load over loopback, with all its nodes on one host. It shows what that host can do
//! at the moment without any link.

use serde::{Deserialize, Serialize};

use super::host_pair::PairProbe;
use super::load_kind::CaseKey;
use super::matrix::{self, PING_PONG};
use super::pairs::run_ping_pong;
use super::progress::ProgressTracker;
use super::repeats::{self, OpenMeasurement, Repeatable};
use super::report::{FabricReport, LoadKind, MeasuredCase, RunFigures, TransportResults};
use super::session::BenchSession;
use super::streams::BULK_BYTES;
use super::subject::BenchSubject;
use super::{BenchObserver, BenchPlan};
use crate::load::{OfferedLoad, PingPongLoad};
use crate::supervisor::NODES_PER_HOST_MAX;
use crate::transport::{Error, NodeId, TransportKind};

/// The hosts of one measurement get their controls in at most this many turns, however many hosts there are.
const TURNS_MAX: usize = 4;
/// The duration of a ping-pong or a stream. It spans many time slices of the scheduler.
const SECONDS: f64 = 0.3;

/// The runs of one load over the loopback of one host.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct LoopbackControl {
    /// The name of the host.
    pub host: String,
    /// The number of nodes, all of which ran on that host.
    pub nodes: usize,
    /// The load and its runs.
    pub case: MeasuredCase,
}

impl FabricReport {
    /// Returns the load that is the control of a measurement. Loopback has no RDMA, so sends stand for writes and reads.
    pub(crate) fn control_load(&self, row: &TransportResults, what: &Repeatable) -> CaseKey {
        let plain = |load, bytes| CaseKey { load, bytes, offer: None };
        match what {
            Repeatable::Alone(_, PairProbe::Stream(_)) | Repeatable::Round(_) => {
                let mtu = self.interface(row).map(|interface| interface.mtu);
                plain(LoadKind::Stream, matrix::stream_bytes(socket_kind(row.kind, BULK_BYTES), mtu))
            }
            Repeatable::Alone(..) | Repeatable::Detection(_) | Repeatable::TimeoutSearch => {
                plain(LoadKind::PingPong, PING_PONG.bytes)
            }
            Repeatable::Case(key) => match key.load {
                LoadKind::PingPong | LoadKind::WriteLatency | LoadKind::ReadLatency => {
                    plain(LoadKind::PingPong, key.bytes.max(PING_PONG.bytes))
                }
                LoadKind::Stream | LoadKind::WriteStream | LoadKind::ReadStream => {
                    plain(LoadKind::Stream, key.bytes)
                }
                _ => key.clone(),
            },
        }
    }

    /// Returns the hosts that take part in a measurement, each once and with one of its nodes.
    pub(crate) fn hosts_of(&self, what: &Repeatable) -> Vec<(NodeId, &str)> {
        if self.hosts.is_empty() {
            return vec![(0, "this machine")];
        }
        let nodes = self.nodes_of(what).into_iter();
        nodes.filter_map(|node| Some((node, self.hosts.get(node)?.as_str()))).collect()
    }
}

/// Returns the transport over loopback that is most alike. TCP would merge short messages, which RC sends one by one.
fn socket_kind(kind: TransportKind, bytes: usize) -> TransportKind {
    match kind {
        TransportKind::Tcp => TransportKind::Tcp,
        TransportKind::Rc if bytes >= BULK_BYTES => TransportKind::Tcp,
        _ => TransportKind::Udp,
    }
}

/// Measures each control once in a series of repeats, although several measurements may share it.
pub(super) struct ControlRunner<'a> {
    plan: &'a BenchPlan,
    measured: Vec<(BenchSubject, CaseKey, NodeId)>,
    /// The hosts on which a control has failed. Each further try could take half a minute.
    failed: Vec<NodeId>,
}

impl<'a> ControlRunner<'a> {
    pub(super) fn new(plan: &'a BenchPlan) -> Self {
        Self { plan, measured: Vec::new(), failed: Vec::new() }
    }

    pub(super) fn begin_series(&mut self) {
        self.measured.clear();
    }

    /// Adds a run to the control of a measurement on each of its hosts. A host whose loopback fails has no control.
    ///
    /// # Errors
    /// The benchmark was interrupted.
    pub(super) fn measure(
        &mut self,
        measurement: &OpenMeasurement,
        report: &mut FabricReport,
        progress: &mut ProgressTracker<'_>,
    ) -> Result<(), Error> {
        let subject = measurement.subject;
        let row = report.results_mut(subject).clone();
        let key = report.control_load(&row, &measurement.what);
        let all_nodes = if key.load.is_of_all_nodes() { report.settings.nodes } else { 2 };
        let nodes = all_nodes.min(NODES_PER_HOST_MAX);
        // A recording cannot be played with fewer nodes.
        if nodes < all_nodes && key.offer.as_deref().is_some_and(OfferedLoad::is_recorded_name) {
            return Ok(());
        }

        let mut hosts = Vec::from_iter(
            report.hosts_of(&measurement.what).into_iter().map(|(node, name)| (node, name.to_owned())),
        );
        hosts.retain(|(node, _)| {
            !self.failed.contains(node) && !self.measured.contains(&(subject, key.clone(), *node))
        });
        let control = PlannedControl { plan: self.plan, subject, key: &key, nodes };
        for turn in hosts.chunks(hosts.len().div_ceil(TURNS_MAX).max(1)) {
            progress.announce(subject, &format!("{} over loopback, as a control", key.load.name()));
            for ((node, host), run) in turn.iter().zip(control.run_on_each(turn)) {
                self.measured.push((subject, key.clone(), *node));
                match run {
                    Ok(run) => report.results_mut(subject).add_control(host, nodes, &key, run),
                    Err(Error::Stopped) => return Err(Error::Stopped),
                    Err(error) => {
                        tracing::warn!(%host, %error, "loopback cannot be measured");
                        self.failed.push(*node);
                    }
                }
            }
        }
        Ok(())
    }
}

/// A load that is to run over loopback.
struct PlannedControl<'a> {
    plan: &'a BenchPlan,
    subject: BenchSubject,
    key: &'a CaseKey,
    nodes: usize,
}

impl PlannedControl<'_> {
    fn run_on_each(&self, hosts: &[(NodeId, String)]) -> Vec<Result<RunFigures, Error>> {
        std::thread::scope(|scope| {
            let threads = Vec::from_iter(hosts.iter().map(|(node, _)| scope.spawn(|| self.run_on(*node))));
            threads.into_iter().map(matrix::join).collect()
        })
    }

    /// Runs a small benchmark of its own on the host of a node.
    fn run_on(&self, node: NodeId) -> Result<RunFigures, Error> {
        let subject = BenchSubject {
            kind: socket_kind(self.subject.kind, self.key.bytes),
            network: None,
            ..self.subject
        };
        let mut plan =
            BenchPlan { nodes: self.plan.nodes.select(&vec![node; self.nodes]), ..self.plan.clone() };
        plan.settings.nodes = self.nodes;
        if !self.key.load.is_of_all_nodes() {
            plan.settings.seconds = SECONDS;
        }

        let (mut report, mut observer) = (plan.empty_report(), SilentObserver);
        let mut progress = ProgressTracker::new(&plan, &mut observer);
        let mut session = BenchSession::start(&plan, (0..self.nodes).collect(), &mut report, &mut progress)?;
        session.group.use_loopback();
        if self.key.load == LoadKind::PingPong {
            return self.ping_pong(&mut session, subject);
        }
        repeats::measure_case(&mut session, subject, self.key)?;

        let results = session.report.results_mut(subject);
        let run = results.cases.pop().and_then(|mut case| case.runs.pop());
        run.ok_or_else(|| Error::Unfit(results.troubles.concat()))
    }

    /// Runs a ping-pong for a fixed time. A fixed number of round trips could fit into one time slice, and miss every wait.
    fn ping_pong(
        &self,
        session: &mut BenchSession<'_, '_>,
        subject: BenchSubject,
    ) -> Result<RunFigures, Error> {
        let bytes = self.key.bytes;
        session.link(subject, bytes)?;
        let load = PingPongLoad { bytes, iterations: u32::MAX.into(), seconds: Some(SECONDS), ..PING_PONG };
        let (asker, _) = run_ping_pong(&mut session.group, 0, load)?;

        let mut run = RunFigures::default();
        run.put_quantiles("latency", Some(matrix::answered(&asker)?));
        Ok(run)
    }
}

impl TransportResults {
    fn add_control(&mut self, host: &str, nodes: usize, key: &CaseKey, run: RunFigures) {
        match self.controls.iter_mut().find(|it| it.host == host && it.case.key() == *key) {
            Some(control) => control.case.runs.push(run),
            None => {
                let CaseKey { load, bytes, offer } = key.clone();
                let case = MeasuredCase { load, bytes, offer, runs: vec![run] };
                self.controls.push(LoopbackControl { host: host.to_owned(), nodes, case });
            }
        }
    }
}

/// The steps of a control are too short to show.
struct SilentObserver;

impl BenchObserver for SilentObserver {
    fn progress(&mut self, _: &str, _: usize, _: usize) {}

    fn first_answer(&mut self, _: &FabricReport) {}
}

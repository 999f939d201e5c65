//! Runs the benchmark, which measures each transport in the terms of a cluster.

mod compare;
mod comparison_plan;
mod control;
mod cpgbench;
mod detection;
mod figures;
mod host_pair;
mod inspection;
mod ip_probe;
mod labels;
mod link_clocks;
mod linked_nodes;
mod load_kind;
mod locks;
mod matrix;
mod one_sided;
mod pairs;
mod port_errors;
mod progress;
mod rdma_probe;
mod recorded;
mod repeats;
mod replay;
mod report;
mod rings;
mod session;
mod starting_line;
mod streams;
mod subject;
mod timeout;
mod tools;
mod verdict;

use std::path::PathBuf;

use crate::load::OfferedLoad;
use crate::node_group::NodePlacement;
use crate::stop::BenchStop;
use crate::survey::{HostTuning, SetupWarning};
use crate::transport::{Error, NodeId, TransportKind, WaitMode};

pub(crate) use compare::comparable_cases;
pub use compare::{FigureComparison, compare};
pub use comparison_plan::PlannedComparison;
pub use control::LoopbackControl;
pub use figures::{FIGURES, FigureDefinition, figure};
pub(crate) use host_pair::PairProbe;
pub use host_pair::{AloneRuns, HostPair, MessageCount, PARTNERS_MAX, PairRun, PingRun};
pub use inspection::{HostInspection, inspect};
pub use locks::{CONTENDED, UNCONTENDED};
pub use port_errors::PortErrors;
pub use rdma_probe::{ProbeScope, RdmaProbe};
pub use recorded::RecordedFigures;
pub(crate) use repeats::Repeatable;
pub use repeats::{OpenMeasurement, RepeatAdvisor, RepeatStage};
pub use report::{
    BenchSettings, DetectionTimes, FabricReport, LoadKind, MeasuredCase, NodeFailure, RunFigures,
    SafeTimeout, TransportResults,
};
pub use streams::{BULK_BYTES, CONNECTIONS};
pub use subject::PlannedNetwork;
pub use tools::{MeasuringProgram, ToolComparison, ToolFigures, ToolOutputError, ToolResult};
pub use verdict::{EstimateDifference, IntervalEstimate, TransportSummary, summarize};

use progress::ProgressTracker;
use session::BenchSession;

/// The plan of a benchmark: what to measure, where, and how.
#[derive(Clone, Debug)]
pub struct BenchPlan {
    /// Where the nodes run.
    pub nodes: NodePlacement,
    /// The transports to measure.
    pub kinds: Vec<TransportKind>,
    /// The networks to measure, each with its share of `kinds`. Without any, the nodes use their own addresses.
    pub networks: Vec<PlannedNetwork>,
    /// Whether those are all that the hosts share, and no choice of the user.
    pub all_networks: bool,
    /// The subnets that are left out because they carry no UDP.
    pub silent_networks: Vec<String>,
    /// The warnings of [`inspect`], which go into the report.
    pub warnings: Vec<SetupWarning>,
    /// Its notes, which do too.
    pub notes: Vec<SetupWarning>,
    /// The settings of the hosts that can limit an adapter.
    pub tuning: Vec<HostTuning>,
    /// How messages are awaited.
    pub waitings: Vec<WaitMode>,
    /// The RDMA device.
    pub device: Option<String>,
    /// The sizes, durations and repetitions.
    pub settings: BenchSettings,
    /// The numbers of queue pairs with which the bandwidth of write and read is measured.
    pub queue_pairs: Vec<usize>,
    /// The loads to offer to the ring.
    pub offers: Vec<OfferedLoad>,
    /// The parts to run.
    pub parts: BenchParts,
    /// corosync's cpgbench, which is run in turn with the rings of corosync.
    pub cpgbench: Option<PathBuf>,
    /// Whether to end after the first, quick result.
    pub quick: bool,
    /// The signal that ends it early. Everything measured by then is in the report.
    pub stop: BenchStop,
}

/// The parts of the benchmark to run.
#[derive(Clone, Copy, Debug)]
pub struct BenchParts {
    /// Short ping-pongs and streams between the pairs of all hosts.
    pub matrix: bool,
    /// Ping-pong and streams between two nodes.
    pub pairs: bool,
    /// RDMA write and read between two nodes.
    pub one_sided: bool,
    /// The ring under each load.
    pub rings: bool,
    /// The lock manager among all nodes.
    pub locks: bool,
    /// The lowest safe token timeout.
    pub timeout: bool,
    /// The time until a failure is detected.
    pub detection: bool,
}

/// An observer of the progress of a benchmark.
pub trait BenchObserver {
    /// Reports the current step with its number, and the expected number of all steps. Repeats raise that number, and
    /// a benchmark ends below it if a transport fails or a search ends early.
    fn progress(&mut self, doing: &str, step: usize, steps: usize);

    /// Reports the first run of the matrix. The rest of the benchmark adds further runs.
    fn first_matrix(&mut self, _report: &FabricReport) {}

    /// Reports the first result, which is a token timeout for each transport. The rest of the benchmark
    /// refines it and adds the other parts.
    fn first_answer(&mut self, report: &FabricReport);
}

/// Runs a benchmark. The report also says which transports failed, and why the benchmark ended early if it
/// had measured something.
///
/// # Errors
/// Nothing was measured, because the plan is invalid or a node cannot be started or reached.
pub fn run(
    plan: &BenchPlan,
    advisor: &dyn RepeatAdvisor,
    observer: &mut dyn BenchObserver,
) -> Result<FabricReport, Error> {
    plan.check()?;
    let mut report = plan.empty_report();
    match measure(plan, advisor, &mut report, &mut ProgressTracker::new(plan, observer)) {
        Err(Error::Stopped) => report.interrupt(),
        Err(error) if report.has_figures() => report.broken_off = Some(error.to_string()),
        ended => ended?,
    }
    if !report.interrupted {
        port_errors::read_last(plan, &mut report);
    }
    report.annotate();
    Ok(report)
}

/// Runs the parts of the plan in order, and adds their results to the report. One run of the matrix and the quick
/// search for a timeout come first, so that the user has early answers. Whatever is still open is repeated last.
fn measure(
    plan: &BenchPlan,
    advisor: &dyn RepeatAdvisor,
    report: &mut FabricReport,
    progress: &mut ProgressTracker<'_>,
) -> Result<(), Error> {
    let parts = plan.parts;
    if plan.has_matrix() {
        matrix::measure(plan, 1, report, progress)?;
        report.annotate();
        progress.observer.first_matrix(report);
    }
    if parts.timeout {
        timeout::first(&mut BenchSession::start(plan, plan.all_nodes(), report, progress)?)?;
        if plan.is_quick() {
            return Ok(());
        }
        report.annotate();
        progress.observer.first_answer(report);
    }
    if plan.has_matrix() {
        matrix::measure(plan, plan.matrix_runs().saturating_sub(1), report, progress)?;
        repeats::measure(plan, advisor, RepeatStage::AfterMatrix, report, progress)?;
    }
    report.typical_pair = advisor.typical_pair(report);
    measure_pair_parts(plan, report, progress)?;
    measure_cluster_parts(plan, report, progress)?;
    // A dead link would only be repeated in vain, and another may die during the repeats.
    matrix::check_links(plan, report)?;
    let has_repeats = !advisor.open_measurements(report, RepeatStage::AtEnd, 0).is_empty();
    repeats::measure(plan, advisor, RepeatStage::AtEnd, report, progress)?;
    if has_repeats { matrix::check_links(plan, report) } else { Ok(()) }
}

/// Runs the parts that use only the typical pair.
fn measure_pair_parts(
    plan: &BenchPlan,
    report: &mut FabricReport,
    progress: &mut ProgressTracker<'_>,
) -> Result<(), Error> {
    let parts = plan.parts;
    let pair = report.pair_nodes(report.typical_pair.as_ref());
    if parts.pairs && plan.kinds.iter().any(|kind| !kind.is_corosync()) {
        let mut session = BenchSession::start(plan, pair.into(), report, progress)?;
        pairs::measure(&mut session)?;
    }
    if parts.one_sided && plan.kinds.contains(&TransportKind::Rc) {
        one_sided::measure(&mut BenchSession::start(plan, pair.into(), report, progress)?)?;
    }
    Ok(())
}

/// Runs the parts that use all nodes.
fn measure_cluster_parts(
    plan: &BenchPlan,
    report: &mut FabricReport,
    progress: &mut ProgressTracker<'_>,
) -> Result<(), Error> {
    let parts = plan.parts;
    if !(parts.rings || parts.locks || parts.timeout || parts.detection) {
        return Ok(());
    }
    let mut session = BenchSession::start(plan, plan.all_nodes(), report, progress)?;
    if parts.rings {
        rings::measure(&mut session)?;
    }
    if parts.locks {
        locks::measure(&mut session)?;
    }
    for subject in plan.subjects() {
        if parts.timeout {
            timeout::measure(&mut session, subject)?;
        }
        if parts.detection {
            detection::measure(&mut session, subject)?;
        }
    }
    Ok(())
}

impl BenchPlan {
    /// # Errors
    /// A transport would refuse the plan in the middle of the benchmark.
    fn check(&self) -> Result<(), Error> {
        let settings = &self.settings;
        let tokens = [
            (self.parts.rings, "token", settings.token_ms),
            (self.parts.detection, "detection token", settings.detection_token_ms),
        ];
        for kind in &self.kinds {
            let least = kind.least_token().as_secs_f64() * 1e3;
            if let Some((_, name, token)) =
                tokens.into_iter().find(|(is_used, _, token)| *is_used && *token < least)
            {
                return Err(Error::Unfit(format!(
                    "{kind} needs a token timeout of at least {least} ms, \
                     but the {name} is set to {token} ms"
                )));
            }
        }
        Ok(())
    }

    fn all_nodes(&self) -> Vec<NodeId> {
        (0..self.settings.nodes).collect()
    }

    fn has_matrix(&self) -> bool {
        self.parts.matrix && !self.is_quick() && !self.matrix_subjects().is_empty()
    }

    /// Returns the report before anything is measured.
    #[must_use]
    pub fn empty_report(&self) -> FabricReport {
        let mut report = FabricReport::new(self.settings.clone());
        report.hosts = self.nodes.host_names();
        for kind in &self.kinds {
            report.planned_transports.extend(self.waitings.iter().map(|waiting| (*kind, *waiting)));
        }
        report.networks = self.networks.iter().map(|planned| planned.network.clone()).collect();
        report.all_networks = self.all_networks;
        report.silent_networks.clone_from(&self.silent_networks);
        report.warnings.clone_from(&self.warnings);
        report.notes.clone_from(&self.notes);
        report.tuning.clone_from(&self.tuning);
        report.planned_comparisons = Some(self.comparisons());
        report
    }

    /// Returns whether the benchmark ends with its first result.
    fn is_quick(&self) -> bool {
        self.quick && self.parts.timeout
    }
}

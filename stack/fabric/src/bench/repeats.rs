//! Measures again whatever the results so far leave open.
//!
//! A [`RepeatAdvisor`] reads the report and names the open measurements. Each is then repeated with nothing else on the
//! wire. The repeats come in series, so that a short burst of other work cannot spoil all runs of one measurement.

use super::control::ControlRunner;
use super::host_pair::{PairProbe, rounds};
use super::load_kind::CaseKey;
use super::progress::ProgressTracker;
use super::report::{FabricReport, LoadKind, NodeFailure};
use super::session::BenchSession;
use super::subject::BenchSubject;
use super::{BenchPlan, detection, locks, matrix, one_sided, pairs, rings, streams, timeout};
use crate::transport::{Error, NodeId};

/// The most series in which a measurement is repeated.
const SERIES_MAX: usize = 6;
/// The most runs of one series.
const SERIES_RUNS: usize = 5;

/// The judge of a running benchmark, which decides what is measured next.
pub trait RepeatAdvisor {
    /// Returns the measurements that need further runs in a series. The first series has the number 0.
    fn open_measurements(
        &self,
        report: &FabricReport,
        stage: RepeatStage,
        series: usize,
    ) -> Vec<OpenMeasurement>;

    /// Chooses the hosts for the parts that use only two. The default is the first two.
    fn typical_pair(&self, report: &FabricReport) -> Option<[String; 2]>;
}

/// The point of a benchmark at which measurements are repeated.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum RepeatStage {
    /// The matrix is complete, and no pair has been chosen for the further parts yet.
    AfterMatrix,
    /// All parts have run.
    AtEnd,
}

/// A measurement whose runs do not answer a question yet.
#[derive(Clone, Debug, PartialEq)]
pub struct OpenMeasurement {
    pub(crate) subject: BenchSubject,
    pub(crate) what: Repeatable,
    /// Whether a slow machine must be told from a slow link, if the repeats do not close it.
    pub(crate) needs_control: bool,
}

/// The smallest thing that can be measured again.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Repeatable {
    /// One load between two hosts, while all other hosts are silent.
    Alone([String; 2], PairProbe),
    /// The whole round of the matrix to which a pair belongs.
    Round([String; 2]),
    Case(CaseKey),
    Detection(NodeFailure),
    TimeoutSearch,
}

/// Repeats the open measurements until none is left, or each has had all its series.
///
/// # Errors
/// A node cannot be started or reached.
pub(super) fn measure(
    plan: &BenchPlan,
    advisor: &dyn RepeatAdvisor,
    stage: RepeatStage,
    report: &mut FabricReport,
    progress: &mut ProgressTracker<'_>,
) -> Result<(), Error> {
    let mut controls = ControlRunner::new(plan);
    progress.is_repeating = true;
    for number in 0..SERIES_MAX {
        let mut series = RepeatSeries { plan, advisor, stage, number, repeated_rounds: Vec::new() };
        let open = advisor.open_measurements(report, stage, number);
        controls.begin_series();

        for measurement in &open {
            // An earlier measurement of this series may have closed it.
            if series.find_open(report, measurement).is_none() {
                continue;
            }
            series.repeat(measurement, report, progress)?;
            if series.find_open(report, measurement).is_some_and(|it| it.needs_control) {
                controls.measure(measurement, report, progress)?;
            }
        }
    }
    progress.is_repeating = false;
    Ok(())
}

/// One series of repeats.
struct RepeatSeries<'a> {
    plan: &'a BenchPlan,
    advisor: &'a dyn RepeatAdvisor,
    stage: RepeatStage,
    number: usize,
    repeated_rounds: Vec<(BenchSubject, Vec<[NodeId; 2]>)>,
}

impl RepeatSeries<'_> {
    fn find_open(&self, report: &FabricReport, measurement: &OpenMeasurement) -> Option<OpenMeasurement> {
        let open = self.advisor.open_measurements(report, self.stage, self.number);
        open.into_iter().find(|it| it.subject == measurement.subject && it.what == measurement.what)
    }

    fn repeat(
        &mut self,
        measurement: &OpenMeasurement,
        report: &mut FabricReport,
        progress: &mut ProgressTracker<'_>,
    ) -> Result<(), Error> {
        let (plan, subject) = (self.plan, measurement.subject);
        let nodes = report.nodes_of(&measurement.what);
        if let (Repeatable::Round(_), &[one, other]) = (&measurement.what, &nodes[..]) {
            return self.repeat_round(subject, [one, other], report, progress);
        }

        let mut session = BenchSession::start(plan, nodes, report, progress)?;
        for _ in 0..SERIES_RUNS {
            match &measurement.what {
                Repeatable::Alone(_, probe) => matrix::measure_alone(&mut session, subject, *probe)?,
                Repeatable::Case(key) => measure_case(&mut session, subject, key)?,
                Repeatable::Detection(how) => detection::measure_once(&mut session, subject, *how)?,
                // A search is a long series of its own.
                Repeatable::TimeoutSearch => return timeout::measure(&mut session, subject),
                Repeatable::Round(_) => break,
            }
            if self.find_open(session.report, measurement).is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Repeats the round of a pair, unless this series has already done so for another pair.
    fn repeat_round(
        &mut self,
        subject: BenchSubject,
        pair: [NodeId; 2],
        report: &mut FabricReport,
        progress: &mut ProgressTracker<'_>,
    ) -> Result<(), Error> {
        let round = rounds(self.plan.settings.nodes).into_iter().find(|round| round.contains(&pair));
        let job = (subject, round.unwrap_or_default());
        if !self.repeated_rounds.contains(&job) {
            matrix::measure_round(self.plan, &job.1, &[subject], SERIES_RUNS, report, progress)?;
            self.repeated_rounds.push(job);
        }
        Ok(())
    }
}

/// Adds one run to a case.
pub(super) fn measure_case(
    session: &mut BenchSession<'_, '_>,
    subject: BenchSubject,
    key: &CaseKey,
) -> Result<(), Error> {
    match key.load {
        LoadKind::PingPong => pairs::measure_ping_pong(session, subject, key.bytes).map(drop),
        LoadKind::Stream if key.offer.is_none() => {
            streams::measure_one_connection(session, subject, key.bytes)
        }
        LoadKind::Stream if !subject.kind.is_rdma() => {
            streams::measure_connections(session, subject, key.bytes)
        }
        LoadKind::Stream
        | LoadKind::WriteLatency
        | LoadKind::ReadLatency
        | LoadKind::WriteStream
        | LoadKind::ReadStream => one_sided::measure_case(session, subject, key),
        LoadKind::Ring | LoadKind::Replay => rings::measure_case(session, subject, key),
        LoadKind::Locks => locks::measure_once(session, subject, key.offer.as_deref().unwrap_or_default()),
        // It has no key figure.
        LoadKind::Cpgbench => Ok(()),
    }
}

impl FabricReport {
    /// Returns the nodes that take part in a measurement.
    pub(crate) fn nodes_of(&self, what: &Repeatable) -> Vec<NodeId> {
        match what {
            Repeatable::Alone(hosts, _) | Repeatable::Round(hosts) => self.pair_nodes(Some(hosts)).into(),
            Repeatable::Case(key) if !key.load.is_of_all_nodes() => {
                self.pair_nodes(self.typical_pair.as_ref()).into()
            }
            _ => (0..self.settings.nodes).collect(),
        }
    }

    /// Returns the nodes of two hosts, or else the first two nodes.
    pub(super) fn pair_nodes(&self, hosts: Option<&[String; 2]>) -> [NodeId; 2] {
        let node = |host: &String| self.hosts.iter().position(|name| name == host);
        hosts.and_then(|[one, other]| Some([node(one)?, node(other)?])).unwrap_or([0, 1])
    }
}

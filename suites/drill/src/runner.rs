//! Plays all runs of a drill side by side, each on a new cluster.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::fault::Fault;
use fencelab_suites::StopHandle;

use crate::harness::Cluster;
use crate::play::Run;
use crate::setup::GivenCluster;
use crate::start::wait_for_health;
use crate::state::ClusterState;
use crate::{
    Drill, DrillError, DrillReport, DrillSetup, DrillVerdict, EventKind, RunReport, Scenario, ScenarioChoice,
    ScenarioReport, ServiceFate, ServiceRow,
};

/// The number of nodes that run at the same time for each processor. They mostly wait.
const NODES_PER_PROCESSOR: usize = 6;
/// The memory that a node needs, with a margin.
const NODE_MEMORY_KIB: usize = 200 << 10;
/// The time between the starts of two clusters. A start takes more processor time than all else.
const START_INTERVAL: Duration = Duration::from_secs(3);

/// What the user asks of a drill.
#[derive(Clone, Debug, Default)]
pub struct DrillRequest {
    /// The scenarios.
    pub choice: ScenarioChoice,
    /// The faults of devices from the event on, each with its resource. Those without one are for all devices.
    pub faults: Vec<(Option<String>, Vec<Fault>)>,
    /// The services, groups and clones that belong to their nodes, and are meant to stay down with them.
    pub node_local: Vec<String>,
    /// The number of clusters that run at the same time.
    pub jobs: Option<usize>,
    /// The folder for the logs, which has nothing else.
    pub logs: PathBuf,
}

/// A step of a drill.
#[derive(Clone, Debug)]
pub enum DrillProgress {
    /// The scheduler has predicted this table, and the rest of the drill will take longer.
    Predicted(Vec<ServiceRow>),
    /// The first cluster is starting.
    Booting,
    /// The first cluster is healthy, and this number of runs follows.
    Planned(usize),
    /// A run has ended. The text has its scenario and its outcome.
    Played(String),
    /// A run does not count for this reason, and is played again at the end.
    Postponed(String),
}

/// One run that is to be played.
#[derive(Clone, Copy)]
struct Job<'a> {
    scenario: &'a Scenario,
    /// Its number among the runs of the scenario, from 1.
    number: usize,
    /// Whether it must show that two commands meet. A busy machine can keep them apart.
    is_tie: bool,
    /// The state of the first cluster.
    planned: &'a ClusterState<'a>,
}

type JobResult<'a> = (Job<'a>, Result<RunReport, DrillError>);

struct Runner<'a> {
    setup: &'a DrillSetup,
    request: &'a DrillRequest,
    /// The faults of each device.
    faults: Vec<Vec<Fault>>,
    stop: &'a StopHandle,
    on_progress: &'a (dyn Fn(DrillProgress) + Sync),
    /// It is held while a cluster has its turn to start.
    start_turn: Mutex<()>,
}

/// Drills a cluster. After a request to stop, the report has the runs that had ended.
///
/// # Errors
/// The request does not fit the cluster, or the logs cannot be written. All else is in the report.
pub fn run_drill(
    drill: &Drill,
    request: &DrillRequest,
    stop: &StopHandle,
    on_progress: &(dyn Fn(DrillProgress) + Sync),
) -> Result<DrillReport, DrillError> {
    let mut given = drill.given.clone();
    request.choice.validate(&given.members)?;
    given.declare_node_local(&request.node_local)?;
    let faults = drill.setup.as_ref().map_or(Ok(Vec::new()), |setup| faults_by_device(setup, request))?;
    std::fs::create_dir_all(&request.logs)?;
    for (name, text) in drill.setup.iter().flat_map(|setup| &setup.files) {
        std::fs::write(request.logs.join(name), text)?;
    }

    let wants_runs = request.choice.runs != Some(0);
    let predicted = given.predict(&request.logs, stop, &|rows| {
        let mut cells = rows.iter().flat_map(|row| &row.losses);
        if wants_runs && drill.setup.is_ok() || cells.any(|cell| cell.fate == ServiceFate::StaysDown) {
            on_progress(DrillProgress::Predicted(rows));
        }
    });
    let setup = drill.setup.as_ref().map(|setup| setup.with_forecast(&given));
    let may_run = predicted
        .and_then(|()| given.check_has_work())
        .and(wants_runs.then_some(()).ok_or(DrillError::NoRuns));
    let mut report = match (&setup, may_run) {
        (Err(reason), _) => DrillReport::not_drilled(&given, None, reason),
        (Ok(setup), Err(reason)) => DrillReport::not_drilled(&given, Some(setup), &reason),
        (Ok(setup), Ok(())) => {
            Runner { setup, request, faults, stop, on_progress, start_turn: Mutex::new(()) }
                .play_and_report(&given)
        }
    };
    report.logs = Some(request.logs.display().to_string());

    // A daemon that cannot write its log may fail, and the signs of an overloaded machine are in those logs.
    if let Err(error) = check_free_space(&request.logs) {
        if report.verdict != DrillVerdict::Survives {
            return Err(error.into());
        }
        report.remarks.push(format!("The logs are incomplete: {error}."));
    }
    Ok(report)
}

/// Fails if a folder has no room for a few more lines of a log.
fn check_free_space(folder: &Path) -> std::io::Result<()> {
    let path = folder.join(".space");
    let result = std::fs::write(&path, [1; 16 << 10]);
    let _ = std::fs::remove_file(path);
    result
}

fn faults_by_device(setup: &DrillSetup, request: &DrillRequest) -> Result<Vec<Vec<Fault>>, DrillError> {
    let mut all = vec![Vec::new(); setup.blueprint.devices.len()];
    for (resource, faults) in &request.faults {
        let devices =
            resource.as_ref().map_or_else(|| Vec::from_iter(0..all.len()), |id| setup.devices_of(id));
        if devices.is_empty() {
            return Err(DrillError::Usage("--fault has no emulated device to act on".to_owned()));
        }
        devices.into_iter().for_each(|device| all[device].extend(faults.iter().cloned()));
    }
    Ok(all)
}

/// Returns the programs of the nodes, with the versions of the cluster's own.
fn describe_programs(cluster: &mut Cluster<'_>, setup: &DrillSetup) -> Result<Vec<String>, DrillError> {
    let mut programs = Vec::new();
    for (name, command) in [("Pacemaker", "pacemakerd --version"), ("corosync", "corosync -v")] {
        let text = cluster.run(0, command)?.text;
        let version =
            text.split([' ', '\'', '\n']).find(|word| word.starts_with(|first: char| first.is_ascii_digit()));
        programs.push(format!("{name} {}", version.unwrap_or("of an unknown version")));
    }

    if setup.blueprint.nodes[0].has_sbd {
        programs.push("sbd".to_owned());
    }
    let replaced = Vec::from_iter(
        setup.blueprint.nodes.iter().flat_map(|node| &node.replacements).map(|(_, path)| path),
    );
    if replaced.iter().any(|path| path.ends_with("pacemaker-fenced")) {
        programs.push("fencelab-fenced".to_owned());
    }
    for agent in &setup.agents {
        let is_ours = replaced.iter().any(|path| path.ends_with(agent));
        programs.push(if is_ours { format!("fencelab's {agent}") } else { agent.clone() });
    }
    Ok(programs)
}

impl<'a> Runner<'a> {
    fn play_and_report(&self, given: &GivenCluster) -> DrillReport {
        let mut real = Vec::new();
        let scenarios = self.start_first().and_then(|mut cluster| {
            real = describe_programs(&mut cluster, self.setup)?;
            self.play_all(cluster)
        });
        let report = match scenarios {
            Ok(scenarios) => DrillReport::new(given, self.setup, scenarios, &self.request.logs),
            Err(reason) => DrillReport::not_drilled(given, Some(self.setup), &reason),
        };
        DrillReport { real, ..report }
    }

    /// Starts one cluster alone, which shows whether any can be healthy. It then serves the first run.
    fn start_first(&self) -> Result<Cluster<'a>, DrillError> {
        (self.on_progress)(DrillProgress::Booting);
        let blueprint = self.setup.blueprint_for(self.request.choice.has_split());
        let mut cluster = Cluster::boot(blueprint, &self.request.logs.join("start"), self.stop)?;
        wait_for_health(&mut cluster, self.setup)?;
        Ok(cluster)
    }

    fn play_all(&self, first_cluster: Cluster<'a>) -> Result<Vec<ScenarioReport>, DrillError> {
        let first_timeline = first_cluster.timeline().to_vec();
        let planned = &ClusterState::after(&first_timeline);
        let plan = self.request.choice.plan(self.setup, planned);
        let mut jobs = VecDeque::from_iter(plan.iter().flat_map(|(scenario, runs)| {
            (1..=*runs).map(move |number| Job {
                scenario,
                number,
                is_tie: scenario.is_tie(self.setup),
                planned,
            })
        }));
        (self.on_progress)(DrillProgress::Planned(jobs.len()));

        // Those that wait for all timeouts come first, so that the drill does not wait for them at its end.
        jobs.make_contiguous()
            .sort_by_key(|job| job.scenario.silent_devices(self.setup).is_empty() && !job.is_long());
        let no_scenario = || {
            DrillError::Unsupported(
                "this event does not apply to this node, because the node lacks the \
                 service, fence device or disk that the event needs"
                    .to_owned(),
            )
        };
        let first_job = jobs.pop_front().ok_or_else(no_scenario)?;
        let mut results = self.play_side_by_side(first_cluster, first_job, jobs);

        let mut discarded = Vec::new();
        for (job, result) in results.iter_mut().filter(|(job, result)| job.needs_repetition(result)) {
            discarded.push((*job, std::mem::replace(result, self.start_and_play(*job, "-again"))));
            self.announce(*job, result, false);
        }
        Ok(plan.iter().map(|(scenario, _)| self.scenario_report(scenario, &results, &discarded)).collect())
    }

    fn play_side_by_side<'j>(
        &self,
        mut cluster: Cluster<'a>,
        first_job: Job<'j>,
        jobs: VecDeque<Job<'j>>,
    ) -> Vec<JobResult<'j>> {
        let width = self.request.jobs.unwrap_or_else(|| default_jobs(self.setup.blueprint.nodes.len()));
        let (jobs, results) = (Mutex::new(jobs), Mutex::new(Vec::new()));
        let finish = |job, result| {
            self.announce(job, &result, true);
            lock(&results).push((job, result));
        };
        let work = || {
            while let Some(job) = take_next(&jobs) {
                finish(job, self.start_and_play(job, ""));
            }
        };

        std::thread::scope(|scope| {
            for _ in 1..width {
                scope.spawn(work);
            }
            let renamed = cluster.rename_logs(&first_job.name()).map_err(DrillError::from);
            let result = renamed.and_then(|()| self.play(first_job, &mut cluster));
            drop(cluster);
            finish(first_job, result);
            work();
        });
        std::mem::take(&mut lock(&results))
    }

    fn start_and_play(&self, job: Job<'_>, suffix: &str) -> Result<RunReport, DrillError> {
        let turn = lock(&self.start_turn);
        if self.stop.is_requested() {
            return Err(DrillError::Interrupted);
        }
        let blueprint = self.setup.blueprint_for(job.scenario.event == EventKind::Split);
        let mut cluster = Cluster::boot(blueprint, &self.request.logs.join(job.name() + suffix), self.stop)?;
        cluster.wait(START_INTERVAL.as_secs_f64())?;
        drop(turn);

        wait_for_health(&mut cluster, self.setup)?;
        self.play(job, &mut cluster)
    }

    fn play(&self, job: Job<'_>, cluster: &mut Cluster<'_>) -> Result<RunReport, DrillError> {
        Run {
            setup: self.setup,
            scenario: job.scenario,
            faults: &self.faults,
            is_long: job.is_long(),
            number: job.number,
            planned: job.planned,
        }
        .play(cluster)
    }

    fn announce(&self, job: Job<'_>, result: &Result<RunReport, DrillError>, may_repeat: bool) {
        let text = match job.counted(result) {
            Ok(run) => run.outcome.summary.clone(),
            Err(_) if self.stop.is_requested() => return,
            Err(reason) => reason,
        };
        let text = format!("{}: {text}", job.scenario.title(self.setup));
        let is_postponed = may_repeat && job.needs_repetition(result);
        (self.on_progress)(if is_postponed {
            DrillProgress::Postponed(text)
        } else {
            DrillProgress::Played(text)
        });
    }

    /// `replaced` has the first results of the jobs that were repeated.
    fn scenario_report(
        &self,
        scenario: &Scenario,
        results: &[JobResult<'_>],
        replaced: &[JobResult<'_>],
    ) -> ScenarioReport {
        let (mut runs, mut gaps) = (Vec::new(), Vec::new());
        for (job, result) in results.iter().filter(|(job, _)| job.scenario == scenario) {
            match job.counted(result) {
                Ok(run) => runs.push(run.clone()),
                Err(reason) => gaps.push(reason),
            }
        }

        // An event that the user has named must be survived.
        let may_block = self.request.choice.events.is_empty() && scenario.leaves_no_route(self.setup);
        let mut report =
            ScenarioReport::new(scenario.clone(), scenario.title(self.setup), runs, gaps, may_block);
        for (job, result) in replaced.iter().chain(results).filter(|(job, _)| job.scenario == scenario) {
            report.discarded.extend(result.iter().filter(|_| job.counted(result).is_err()).cloned());
        }
        report
    }
}

impl Job<'_> {
    fn name(self) -> String {
        format!("{}-{}-{}", self.scenario.event.name(), self.scenario.node, self.number)
    }

    /// Returns whether the run goes on until the loser of a split has returned. Once is enough, because that is no race.
    fn is_long(self) -> bool {
        self.number == 1 && self.scenario.event.can_be_undone()
    }

    /// Returns a run that counts, or else the reason why it does not.
    fn counted(self, result: &Result<RunReport, DrillError>) -> Result<&RunReport, String> {
        match result {
            Ok(RunReport { spoilt: Some(sign), outcome, .. })
                if self.is_tie || !outcome.problems.is_empty() =>
            {
                Err(format!("the run does not count, because {sign}"))
            }
            Ok(run) => Ok(run),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Returns whether the load of the other runs may have spoilt this one.
    fn needs_repetition(self, result: &Result<RunReport, DrillError>) -> bool {
        self.counted(result).is_err() && !matches!(result, Err(DrillError::Interrupted))
    }
}

fn take_next<'j>(jobs: &Mutex<VecDeque<Job<'j>>>) -> Option<Job<'j>> {
    lock(jobs).pop_front()
}

/// Returns the number of clusters for which this machine has processors and memory.
fn default_jobs(nodes: usize) -> usize {
    let processors = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let memory = std::fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let available = memory
        .lines()
        .find_map(|line| line.strip_prefix("MemAvailable:")?.split_whitespace().next()?.parse().ok());
    let by_memory = available.map_or(usize::MAX, |kib: usize| kib / NODE_MEMORY_KIB);
    ((processors * NODES_PER_PROCESSOR).min(by_memory) / nodes).max(1)
}

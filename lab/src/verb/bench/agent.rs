//! `fencelab bench agent`: how long fencing takes.

mod figures;
mod table;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use clap::Args;
use fencelab_base::input::InputKind;
use fencelab_devices::DeviceSpec;
use fencelab_suites::{
    Action, Agent, AgentChoice, AgentRunner, AgentUnderTest, StopHandle, agents_for, stopwatch,
};

use crate::corpus::CorpusArgs;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::verb::suite_run::args::{AgentArgs, absolute, agent_failure, check_file};
use crate::{output, signals};
use figures::{BenchRow, FORMAT, RunSeries, TimingFile};

pub(super) const EXAMPLES: &str = "\
Examples:
  fencelab bench agent                                     all agents on all devices, once
  fencelab bench agent ./new/fence_mine --against ./fence_mine --device apc/rpdu-cli
  fencelab bench agent fence_ilo4 --device hpe/ilo4 --option cipher=3 --json before.json
  fencelab bench agent fence_ilo4 --device hpe/ilo4 --option cipher=3 --baseline before.json";

/// Options of `bench agent`.
#[derive(Args, Debug)]
pub(super) struct AgentBenchArgs {
    /// The agent: a PATH, a NAME, builtin, builtin:NAME, or external. Without it: builtin and external.
    agent: Option<AgentChoice>,
    /// Run this agent too in each round. The exit code is 1 if AGENT is slower than it.
    #[arg(long, value_name = "OTHER", requires = "agent", conflicts_with = "baseline")]
    against: Option<AgentChoice>,
    /// Compare with the --json file of an earlier run. The exit code is 1 if this run is slower.
    #[arg(long, value_name = "FILE")]
    baseline: Option<PathBuf>,
    /// The emulated device. May be repeated. Without it: all devices that list the agent.
    #[arg(long, value_name = "DEVICE")]
    device: Vec<String>,
    #[command(flatten)]
    corpus: CorpusArgs,
    /// The action to measure.
    #[arg(long, default_value = "reboot")]
    action: Action,
    #[command(flatten)]
    given: AgentArgs,
    /// The number of runs of each agent. Without it: 15 with --against, --baseline or --json, and otherwise 1.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
    rounds: Option<u16>,
    /// The number of rows that are measured at the same time. The processor time of external agents needs 1.
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u16).range(1..=256))]
    jobs: u16,
    /// Write the figures of each run to this file (docs/timing.md).
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
}

/// The default number of rounds if the figures are compared, now or later.
const COMPARISON_ROUNDS: u16 = 15;

/// The work for one row: a device, the agent, and perhaps a second agent to compare it with.
type BenchTask = (Arc<DeviceSpec>, Vec<Agent>);

pub(super) fn run(args: &AgentBenchArgs) -> Result<ExitKind, VerbError> {
    let _scratch = crate::scratch::ScratchFolder::start();
    if let Some(path) = &args.json {
        check_file(path)?;
    }
    let baseline = args.baseline.as_deref().map(|path| read_baseline(path, args.action)).transpose()?;
    let tasks = tasks(args)?;
    let compares = args.against.is_some() || baseline.is_some();
    let bench = AgentBench {
        args,
        rounds: args.rounds.unwrap_or(if compares || args.json.is_some() { COMPARISON_ROUNDS } else { 1 }),
        jobs: tasks.len().min(args.jobs.into()),
        caller: AgentRunner::new(false).or_exit(ExitKind::System)?,
        stop: StopHandle::default(),
    };
    signals::ask_to_stop(bench.stop.clone())?;
    let mut rows = bench.all(&tasks);
    if let Some(baseline) = &baseline {
        rows.iter_mut().for_each(|row| row.against = baseline.series_for(row));
    }
    let timings = TimingFile { format: FORMAT.to_owned(), action: args.action.to_string(), rows };
    output::to_stdout(table::render(&timings, compares).as_bytes())?;
    if let Some(path) = &args.json {
        output::to_file(path, &serde_json::to_vec_pretty(&timings).or_exit(ExitKind::System)?)?;
    }
    let is_measured = |row: &BenchRow| {
        row.series.is_complete() && (!compares || row.against.as_ref().is_some_and(RunSeries::is_complete))
    };
    Ok(if timings.rows.iter().any(|row| !row.regressions().is_empty()) {
        ExitKind::Findings
    } else if bench.stop.is_requested() || !timings.rows.iter().any(is_measured) {
        ExitKind::Untested
    } else {
        ExitKind::Success
    })
}

fn read_baseline(path: &Path, action: Action) -> Result<TimingFile, VerbError> {
    let wrong = |what: String| VerbError::new(ExitKind::Input, format!("{}: {what}", path.display()));
    let advice = "this is not a file of `fencelab bench agent --json`";
    let bytes = output::read(path, InputKind::Report)?;
    let timings: TimingFile = crate::input::json(path.display(), &bytes, advice).or_exit(ExitKind::Input)?;
    if !timings.format.starts_with("1.") {
        return Err(wrong(format!("it has format {}, and this fencelab reads 1.x", timings.format)));
    }
    if timings.action != action.name() {
        return Err(wrong(format!("it is about another action; add --action {}", timings.action)));
    }
    Ok(timings)
}

/// Returns a task for each agent on each device. Without `--device`, only the devices that list one of the agents are
/// taken.
fn tasks(args: &AgentBenchArgs) -> Result<Vec<BenchTask>, VerbError> {
    let choices = args.agent.clone().map_or_else(AgentChoice::defaults, |choice| vec![absolute(choice)]);
    let mut tasks = Vec::new();
    for spec in args.corpus.devices(&args.device)? {
        let others =
            agents_for(&spec, args.against.clone().map(absolute).as_slice()).map_err(agent_failure)?;
        for agent in agents_for(&spec, &choices).map_err(agent_failure)? {
            // `--against` may stand for several agents. The one with the same name is preferred.
            let other = others.iter().find(|other| other.name() == agent.name()).or(others.first());
            let agents: Vec<Agent> = [agent].into_iter().chain(other.cloned()).collect();
            if !args.device.is_empty()
                || agents.iter().any(|agent| spec.agents.iter().any(|name| name == agent.name()))
            {
                tasks.push((Arc::clone(&spec), agents));
            }
        }
    }
    if tasks.is_empty() {
        return Err(VerbError::new(
            ExitKind::Input,
            "no device lists this agent; name an agent and a --device (`fencelab list` shows both)",
        ));
    }
    Ok(tasks)
}

/// A running benchmark of agents, with its settings.
struct AgentBench<'a> {
    args: &'a AgentBenchArgs,
    rounds: u16,
    jobs: usize,
    caller: AgentRunner,
    stop: StopHandle,
}

impl AgentBench<'_> {
    /// Measures all rows, and shows the progress.
    fn all(&self, tasks: &[BenchTask]) -> Vec<BenchRow> {
        let bar = indicatif::ProgressBar::new(tasks.len() as u64 * u64::from(self.rounds));
        eprintln!("Measuring {} in real time. Ctrl-C ends it and shows what was measured.", self.args.action);
        let tasks = tasks.iter().take_while(|_| !self.stop.is_requested());
        let mut rows = fencelab_base::parallel::map(self.jobs, tasks, |task| self.row(task, &bar));
        bar.finish_and_clear();
        rows.sort_by_key(|row| (row.device.clone(), row.series.agent.clone()));
        rows
    }

    fn row(&self, (spec, agents): &BenchTask, bar: &indicatif::ProgressBar) -> BenchRow {
        let environment = self.args.given.environment();
        let options = self.args.given.options();
        let action = self.args.action;
        let load = |agent: &Agent| -> Result<_, String> {
            let subject = AgentUnderTest::load_for(agent.clone(), &environment, spec)
                .map_err(|error| error.to_string())?;
            if !subject.metadata.actions.contains(&action) {
                return Err(format!("it has no {action}; choose another --action"));
            }
            Ok(subject)
        };
        let subjects: Vec<_> = agents.iter().map(load).collect();
        let mut series: Vec<RunSeries> = agents
            .iter()
            .map(|agent| RunSeries { agent: agent.to_string(), ..RunSeries::default() })
            .collect();
        let mut random = ChaCha8Rng::seed_from_u64(1);
        for _ in 0..self.rounds {
            // The order is random, because the second run of a round finds warm caches.
            let first = random.next_u32() as usize % agents.len();
            for index in (first..agents.len()).chain(0..first) {
                if series[index].failure.is_some() || self.stop.is_requested() {
                    continue;
                }
                let measured = match &subjects[index] {
                    Ok(subject) => {
                        stopwatch::measure_run(&self.caller, subject, spec, action, &options, &self.stop)
                    }
                    Err(why) => Err(why.clone()),
                };
                match measured {
                    Ok(mut timing) => {
                        // The processor time of an external agent can be measured only with one job.
                        if self.jobs > 1 && !agents[index].is_builtin() {
                            timing.processor = None;
                        }
                        series[index].laps.push(timing);
                    }
                    // A run that was interrupted is no failure of the agent.
                    Err(_) if self.stop.is_requested() => {}
                    Err(why) => series[index].failure = Some(why),
                }
            }
            bar.inc(1);
            let total = bar.length().unwrap_or(1);
            // Without a terminal, a line is printed after each tenth of the rounds.
            if bar.is_hidden()
                && !self.stop.is_requested()
                && bar.position().is_multiple_of(total.div_ceil(10))
            {
                eprintln!("{} of {total} rounds", bar.position());
            }
        }
        // The first series is that of the agent. A second one, if there is any, is that of `--against`.
        BenchRow { device: spec.id.clone(), series: series.remove(0), against: series.pop() }
    }
}

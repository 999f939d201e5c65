//! `fencelab bench agent`: how long fencing takes.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use clap::Args;
use fencelab_common::conclusion::Conclusion;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::report::publish::{ReportOptions, VerbResult};
use fencelab_common::signals;
use fencelab_common::terminal::{ColorChoice, TermPainter};
use fencelab_compare::speed::file::TimingFile;
use fencelab_compare::speed::measure::{SpeedTask, TimedAgent};
use fencelab_corpus::CorpusArgs;
use fencelab_devices::DeviceSpec;
use fencelab_suites::stopwatch::DeviceStopwatch;
use fencelab_suites::{Action, Agent, AgentChoice, Plan, agents_for};
use quick_junit::TestSuite;

use crate::speed::gate::SpeedGate;
use crate::speed::{SpeedArgs, export, summary, table};
use crate::verb::suite_run::args::{AgentArgs, absolute, agent_failure};
use crate::verb::suite_run::targets::is_device;

pub const EXAMPLES: &str = "\
Examples:
  fencelab bench agent                                     all agents on all devices, once
  fencelab bench agent ./new/fence_mine apc/rpdu-cli --against ./fence_mine
  fencelab bench agent fence_ilo4 hpe/ilo4 --json before.json
  fencelab bench agent fence_ilo4 hpe/ilo4 --baseline before.json
  fencelab bench agent fence_ilo4 hpe/ilo4 --action off --room";

/// Options of `bench agent`.
#[derive(Args, Debug)]
pub struct AgentBenchArgs {
    /// An agent and emulated devices, in any order, as for `test`. Default: all built-in and installed agents.
    ///
    /// The agent is a PATH, a NAME, builtin, builtin:NAME, or external.
    #[arg(value_name = "AGENT|DEVICE")]
    targets: Vec<String>,
    /// Also measure this agent as a reference, and exit with 1 if the agent under test is slower.
    #[arg(long, value_name = "OTHER", requires = "targets", conflicts_with = "baseline")]
    against: Option<AgentChoice>,
    #[command(flatten)]
    speed: SpeedArgs,
    /// The emulated device. May be repeated. Default: all devices that list the agent.
    #[arg(long, value_name = "DEVICE")]
    device: Vec<String>,
    #[command(flatten)]
    corpus: CorpusArgs,
    /// The action to measure. May be repeated.
    #[arg(long, default_value = "reboot", value_delimiter = ',')]
    action: Vec<Action>,
    #[command(flatten)]
    given: AgentArgs,
    /// Measure in virtual time, even if the baseline was measured in real time. Without a baseline, this is the default.
    #[arg(long, conflicts_with = "rounds")]
    virtual_time: bool,
    /// Measure in real time, with this number of runs. 15 are enough for a comparison.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
    rounds: Option<u16>,
    /// The number of measurements to run in parallel. The processor time of external agents is measured only with 1.
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u16).range(1..=256))]
    jobs: u16,
    #[command(flatten)]
    reports: ReportOptions,
}

/// The default number of rounds in real time, if the figures are compared, now or later.
const COMPARISON_ROUNDS: u16 = 15;

/// What one row measures.
struct BenchTask {
    spec: Arc<DeviceSpec>,
    action: Action,
    agent: Agent,
    against: Option<Agent>,
}

pub fn run(args: &AgentBenchArgs) -> Result<ExitKind, VerbError> {
    args.given.network.apply();
    let _scratch = fencelab_common::scratch::ScratchFolder::start();
    args.reports.check()?;
    args.speed.check_history()?;
    let baseline = args.speed.read_baseline()?;
    if let Some((path, baseline)) = args.speed.baseline.as_ref().zip(baseline.as_ref()) {
        check_actions(path, baseline, &args.action)?;
    }
    let tasks = tasks(args)?;

    let is_virtual = args.virtual_time || baseline.as_ref().is_none_or(TimingFile::has_virtual_time);
    let real_time = args.rounds.is_some() || !is_virtual;
    let plan = Plan {
        options: args.given.options(),
        environment: args.given.environment(),
        real_time: real_time && !args.speed.room,
        ..Plan::new(Vec::new())
    };
    let stopwatch = DeviceStopwatch::new(&plan).or_exit(ExitKind::System)?;
    signals::ask_to_stop(plan.stop.clone())?;

    let compares = args.against.is_some() || baseline.is_some();
    let is_saved = args.reports.json.is_some() || args.speed.history.is_some();
    let gate = SpeedGate {
        args: &args.speed,
        baseline: baseline.as_ref(),
        compares,
        real_time,
        real_rounds: args.rounds.or(Some(if compares || is_saved { COMPARISON_ROUNDS } else { 1 })),
        jobs: tasks.len().min(args.jobs.into()),
        stop: &plan.stop,
    };
    if real_time {
        eprintln!("Measuring in real time. Ctrl-C stops and shows the results so far.");
    } else if args.speed.room || tasks.len() > gate.jobs {
        eprintln!("Measuring. Ctrl-C stops and shows the results so far.");
    }
    let timings = gate.measure(&tasks, |task| task.load(&stopwatch));

    crate::network::print_blocked();
    let result = AgentTimings { timings, was_stopped: plan.stop.is_requested() };
    if !result.was_stopped && summary::has_agent_that_always_fails(&result.timings) {
        crate::network::print_advice();
    }
    let history = args.speed.write_history(&result.timings);
    let exit = args.reports.publish(&result, TermPainter::stdout(ColorChoice::default()))?;
    history.map(|()| exit)
}

/// The result of `bench agent`.
struct AgentTimings {
    timings: TimingFile,
    was_stopped: bool,
}

impl VerbResult for AgentTimings {
    fn verb(&self) -> &str {
        "bench agent"
    }

    fn conclusion(&self) -> Conclusion {
        summary::bench_conclusion(&self.timings, self.was_stopped)
    }

    fn details(&self, _: TermPainter) -> String {
        table::for_terminal(&self.timings)
    }

    fn json(&self, conclusion: &Conclusion) -> Result<String, VerbError> {
        export::json(&self.timings, conclusion).render()
    }

    fn junit(&self) -> Vec<TestSuite> {
        vec![export::junit(&self.timings)]
    }
}

fn check_actions(path: &Path, baseline: &TimingFile, actions: &[Action]) -> Result<(), VerbError> {
    let has_one = baseline.rows.iter().any(|row| actions.iter().any(|action| action.name() == row.action));
    if has_one || baseline.rows.is_empty() {
        return Ok(());
    }
    let words = format!(
        "{}: this baseline measured a different action; add --action {}",
        path.display(),
        baseline.action
    );
    Err(VerbError::new(ExitKind::Input, words))
}

/// Returns the agent and the devices that the command line names.
fn named_targets(args: &AgentBenchArgs) -> Result<(Option<AgentChoice>, Vec<String>), VerbError> {
    let corpus = args.corpus.all()?;
    let (mut devices, agents): (Vec<_>, Vec<_>) =
        args.targets.iter().cloned().partition(|word| is_device(word, &corpus));
    devices.extend_from_slice(&args.device);

    let words = match agents.as_slice() {
        [] if args.against.is_some() => {
            "--against needs a second agent to compare with; name that agent as an argument".to_owned()
        }
        [first, second, ..] => format!(
            "neither `{first}` nor `{second}` is a device (`fencelab list` shows them); to compare two agents, use --against"
        ),
        _ => return Ok((agents.first().and_then(|word| word.parse().ok()), devices)),
    };
    Err(VerbError::new(ExitKind::Usage, words))
}

/// Returns a task for each agent on each device. If no device is named, only the devices that list one of the agents are
/// taken.
fn tasks(args: &AgentBenchArgs) -> Result<Vec<BenchTask>, VerbError> {
    let (agent, devices) = named_targets(args)?;
    let choices = agent.map_or_else(AgentChoice::defaults, |choice| vec![absolute(choice)]);
    let mut tasks = Vec::new();
    for spec in args.corpus.devices(&devices)? {
        let others =
            agents_for(&spec, args.against.clone().map(absolute).as_slice()).map_err(agent_failure)?;
        for agent in agents_for(&spec, &choices).map_err(agent_failure)? {
            // `--against` may stand for several agents. The one with the same name is preferred.
            let other = others.iter().find(|other| other.name() == agent.name()).or(others.first());
            let is_listed = [&agent]
                .into_iter()
                .chain(other)
                .any(|agent| spec.agents.iter().any(|name| name == agent.name()));
            if devices.is_empty() && !is_listed {
                continue;
            }
            for &action in BTreeSet::from_iter(&args.action) {
                tasks.push(BenchTask {
                    spec: Arc::clone(&spec),
                    action,
                    agent: agent.clone(),
                    against: other.cloned(),
                });
            }
        }
    }
    if tasks.is_empty() {
        return Err(VerbError::new(
            ExitKind::Input,
            "no device lists this agent; name an agent and a --device (`fencelab list devices` shows both)",
        ));
    }
    Ok(tasks)
}

impl BenchTask {
    fn load<'a>(&self, stopwatch: &'a DeviceStopwatch<'_>) -> SpeedTask<'a> {
        SpeedTask {
            device: self.spec.id.clone(),
            action: self.action,
            agent: self.load_agent(&self.agent, stopwatch),
            against: self.against.as_ref().map(|other| self.load_agent(other, stopwatch)),
        }
    }

    fn load_agent<'a>(&self, agent: &Agent, stopwatch: &'a DeviceStopwatch<'_>) -> TimedAgent<'a> {
        TimedAgent { name: agent.to_string(), action: stopwatch.prepare(agent, &self.spec, self.action) }
    }
}

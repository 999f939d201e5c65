//! `fencelab test` and `fencelab hunt`: run the suites on emulated devices, or on a real node.

mod copies;
mod drafts;
mod rack;
mod recording;

use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::print_notice;
use fencelab_devices::{DeviceSpec, Power, SiteVariation};
use fencelab_suites::{AgentChoice, CallDetail, Harm, KnownFindings, LoginKind, OptionMode, Plan, Suite};

use super::suite_run::args::{ReportArgs, SearchArgs, absolute};
use super::suite_run::checkouts::RunCheckouts;
use super::suite_run::shard;
use super::suite_run::targets::TestTargets;
use super::{lab, suite_run};
use crate::verb::emulate::{FaultList, parse_faults};

/// The two names of this verb. They differ only in how they limit the search.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum TestVerb {
    /// It ends with the complete set of cases.
    Test,
    /// It goes on searching after the set. With a limit, it spends all of it on the search.
    Hunt,
}

/// Options of `test` and `hunt`.
#[derive(Args, Debug)]
pub struct TestArgs {
    /// The agents and devices to test, in any order.
    ///
    /// Write them as for --agent and --device. With --lab, name one node from the lab file instead.
    #[arg(value_name = "AGENT|DEVICE")]
    pub(super) devices: Vec<String>,
    /// An emulated device such as hpe/ilo4, or its folder. May be repeated.
    ///
    /// `fencelab list` shows the devices. By default, each agent is tested on all devices that list it. For a command
    /// with several devices, name one of its hosts, or of its transcripts without `.jsonl`, and only that device gets faults.
    #[arg(long, value_name = "DEVICE")]
    pub(super) device: Vec<String>,
    /// The agent to test: a PATH, a checkout, a NAME, builtin, builtin:NAME, or external (all installed agents). May be repeated.
    ///
    /// Default: all built-in and installed agents of the devices. `hunt` with --cases, --budget or --journal tests
    /// only installed agents.
    #[arg(long, value_name = "AGENT")]
    pub(super) agent: Vec<AgentChoice>,
    /// Run only this suite: regression, conformance, properties (the search). May be repeated.
    ///
    /// Default: all three. With --fault, and in `hunt` with --cases or --budget, the default is properties.
    #[arg(long, value_name = "SUITE", value_parser = Suite::from_str)]
    suite: Vec<Suite>,
    #[command(flatten)]
    pub(super) search: SearchArgs,
    /// Run only the cases in which the plug starts in this state.
    #[arg(long, value_name = "on|off", value_parser = parse_power)]
    power: Option<Power>,
    /// Use this plug, or several in one call: NAME[,NAME...]. By default, the suites choose the plugs.
    #[arg(long, value_name = "PLUG", value_delimiter = ',')]
    plug: Vec<String>,
    /// Search for this time, such as 90s, 5m or 8h.
    ///
    /// `test` always finishes the complete set of cases, and keeps searching if time is left. `hunt` stops after this
    /// time even if the set is not finished, unless you give --baseline. By default, `hunt` finishes the set and then
    /// searches for at least 40 s more: 10 s for each external agent on each device, and 2 s for each built-in one.
    #[arg(long, value_name = "DURATION", value_parser = fencelab_devices::duration::parse)]
    budget: Option<Duration>,
    /// Run only part K of N of the search, so that N machines can share the work. The first part also runs the other suites.
    ///
    /// `auto` takes both numbers from the scheduler: a job array of Slurm (SLURM_ARRAY_TASK_ID, _MIN, _COUNT) or `parallel:` of GitLab
    /// (CI_NODE_INDEX, CI_NODE_TOTAL). `auto/N` is for an Indexed Job of Kubernetes (JOB_COMPLETION_INDEX) with N completions.
    #[arg(long, value_name = "K/N|auto", value_parser = shard::parse)]
    shard: Option<(u32, u32)>,
    /// Save the progress of the search in this file. A later run with the same file continues from there.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["against", "fault"])]
    journal: Option<PathBuf>,
    /// Run each action once under this fault. With --verbose, also show the dialogues. Use '' for a healthy device.
    ///
    /// `fencelab list faults` shows the faults. Without --action, the actions are status, off, on and reboot.
    #[arg(long, value_name = "EXPR", value_parser = parse_faults, conflicts_with_all = ["cases", "baseline"])]
    fault: Option<FaultList>,
    /// Change the shape of each device, for example plugs=100 or names=nested (devices/DEVICE.md, Shapes).
    #[arg(long, value_name = "SHAPE")]
    shape: Option<SiteVariation>,
    /// Let this device answer in place of the intended one, as if the address were wrong. It must use the same protocol.
    #[arg(long, value_name = "DEVICE")]
    impostor: Option<String>,
    /// With --fault: call the plugs by their display names instead of their numbers.
    #[arg(long, requires = "fault")]
    by_name: bool,
    /// With --fault: give the agent its options as arguments, not on standard input.
    #[arg(long, requires = "fault")]
    argv: bool,
    /// With --fault: call the agent as Pacemaker's fencing daemon does, which disables the agent's own timeouts.
    #[arg(long, requires = "fault")]
    service: bool,
    /// With --fault: change these details of the call, for example pacemaker=3 or certificate=expired (docs/reference/calls.md).
    #[arg(long, value_name = "DETAIL", requires = "fault", value_delimiter = ',', value_parser = CallDetail::from_str)]
    call: Vec<CallDetail>,
    /// With --fault: log in with wrong-password, unknown-user, low-privilege or no-rights.
    #[arg(long, value_name = "WORD", requires = "fault", value_parser = LoginKind::from_str)]
    login: Option<LoginKind>,
    /// A file of known findings, each with a reason. They are shown, but do not fail the run.
    ///
    /// Default: expected.toml in the corpus. The built-in list has known bugs of ClusterLabs' library and of its
    /// packaged agents. It never excuses an agent that is unsafe or cannot fence, and does not apply to a run with --fault, or with both --action and --power.
    #[arg(long, value_name = "FILE")]
    expected: Option<PathBuf>,
    /// Ignore the list of known findings, so that they fail the run too.
    #[arg(long, conflicts_with = "expected")]
    no_expected: bool,
    /// Fail only for findings with this harm or a more severe one: unsafe, unreliable, exposed or untidy.
    ///
    /// Known bugs of the agent itself then count like new ones. Known bugs of its library, and findings in --expected
    /// or --baseline, still do not fail the run.
    #[arg(long, value_name = "HARM", value_parser = Harm::from_str)]
    fail_on: Option<Harm>,
    #[command(flatten)]
    pub(super) reports: ReportArgs,
    #[command(flatten)]
    pub(super) hardware: lab::suites::HardwareArgs,
    #[command(flatten)]
    recorded: recording::RecordedCommandArgs,
}

/// The text below the options of `test --help`.
pub const TEST_NOTES: &str = "\
Examples:
  fencelab test ./fence_mine apc/rpdu-cli
  fencelab test ./fence_mine apc/rpdu-cli --action off --fault drop@status
  fencelab test ./fence_mine my/pdu --env PYTHONPATH=$PWD/lib --junit report.xml
  fencelab test dell/idrac9 -- ./restart.sh
  fencelab test off.jsonl -- ./power.sh off
  fencelab test ~/src/fence-agents --changed origin/main
  fencelab test node1 --lab lab.toml --agent ./fence_mine --plan ID

Exits with 1 if there is an unexpected finding, and with 8 if something could not be tested. docs/agents/testing.md explains a run.";

/// The text below the options of `hunt --help`.
pub const HUNT_NOTES: &str = "\
Examples:
  fencelab hunt ./fence_mine apc/rpdu-cli --html report.html
  fencelab hunt ./fence_mine apc/rpdu-cli --cases 200 --seed 7
  fencelab hunt fence_ipmilan --budget 8h --journal night.journal
  fencelab hunt ./fence_mine my/pdu --env PYTHONPATH=$PWD/lib --first

The options and exit codes are those of `fencelab test`. With --cases or --budget, `hunt` runs only the search. On real hardware, `hunt` does the same as `test`.";

pub(super) fn parse_power(text: &str) -> Result<Power, String> {
    match text {
        "on" => Ok(Power::On),
        "off" => Ok(Power::Off),
        _ => Err(String::from("use on or off")),
    }
}

pub fn run(verb: TestVerb, args: &TestArgs) -> Result<ExitKind, VerbError> {
    args.search.given.network.apply();
    args.reports.check()?;
    args.search.check()?;
    if args.hardware.is_wanted()? {
        return lab::suites::test(args);
    }
    if let Some(path) = &args.journal {
        fencelab_common::output::check_report_file(path)?;
    }
    let corpus = &args.search.corpus;
    let mut plan = plan(args)?;
    limit_search(verb, args, &mut plan);
    let checkouts = if args.recorded.command.is_empty() {
        TestTargets::new(&args.devices, &args.agent, &args.device, corpus)?.fill(&mut plan, &args.search)?
    } else {
        recording::fill(&mut plan, args)?;
        RunCheckouts::default()
    };
    if let Some(shape) = &args.shape {
        for spec in &plan.devices {
            DeviceSpec::load_shaped(&spec.folder, shape).or_exit(ExitKind::Input)?;
        }
    }
    if args.expected.is_none() && !args.no_expected {
        // The command that reproduces a finding has either `--fault`, or both `--action` and `--power`. It must show
        // its finding, so a list of known bugs that is pinned to the files of a package does not apply to it.
        let is_one_case = args.fault.is_some() || (args.search.action.is_some() && args.power.is_some());
        let known = corpus.expected()?;
        plan.expected = if known.is_pinned() && is_one_case { KnownFindings::default() } else { known };
        plan.expected.fail_on(args.fail_on);
    }
    if verb == TestVerb::Test && may_exceed_budget(&plan) {
        print_notice(
            "`test` runs the complete set of cases, even if that exceeds --budget; for a shorter run, use \
             --cases or `hunt`",
        );
    }
    let name = match verb {
        TestVerb::Test => "test",
        TestVerb::Hunt => "hunt",
    };
    suite_run::play(name, plan, checkouts, &args.search, &args.reports)
}

/// Returns whether a time is the only limit of a search. A budget of zero asks for the set, not for a time.
fn may_exceed_budget(plan: &Plan) -> bool {
    plan.budget.is_some_and(|budget| !budget.is_zero())
        && plan.cases.is_none()
        && plan.suites.contains(&Suite::Properties)
}

/// Decides when the search ends, and what runs beside it. This is all that differs between the verbs.
fn limit_search(verb: TestVerb, args: &TestArgs, plan: &mut Plan) {
    match verb {
        TestVerb::Test => plan.completes_basics = true,
        // This takes back the budget of zero that `plan` sets, so that a hunt without a limit goes on after the set.
        TestVerb::Hunt => plan.budget = args.budget,
    }
    // The other suites know no limits, and would spoil the promised time or number of cases.
    let is_limited = args.budget.is_some() || plan.cases.is_some();
    if verb == TestVerb::Hunt && is_limited && args.suite.is_empty() {
        plan.suites = vec![Suite::Properties];
    }
    // A journal is refused for another choice of agents, so that choice must not depend on the limit.
    if verb == TestVerb::Hunt && (is_limited || args.journal.is_some()) && args.agent.is_empty() {
        plan.agents = vec![AgentChoice::Found];
    }
    // Only the search can be divided, and the other suites must not be repeated by each part.
    let (part, _) = plan.shard;
    if part > 1 && plan.suites.contains(&Suite::Properties) {
        plan.suites = vec![Suite::Properties];
    }
}

/// Returns the plan without its devices.
pub(super) fn plan(args: &TestArgs) -> Result<Plan, VerbError> {
    let mut plan = Plan::new(Vec::new());
    if !args.agent.is_empty() {
        plan.agents = args.agent.iter().cloned().map(absolute).collect();
    }
    if !args.suite.is_empty() {
        plan.suites.clone_from(&args.suite);
    } else if args.fault.is_some() {
        // The other suites know no faults.
        plan.suites = vec![Suite::Properties];
    }
    args.search.fill(&mut plan);
    plan.shard = args.shard.unwrap_or(plan.shard);
    plan.journal.clone_from(&args.journal);
    plan.power = args.power;
    plan.plugs.clone_from(&args.plug);
    plan.faults = args.fault.as_ref().map(|faults| faults.0.clone());
    plan.shape = args.shape.as_ref().map(ToString::to_string).unwrap_or_default();
    plan.by_name = args.by_name;
    plan.details = args.call.iter().cloned().collect();
    if let Some(impostor) = &args.impostor {
        // A wrong name is an error now, not a case that does not run.
        args.search.corpus.device(impostor)?;
        plan.impostor = Some(impostor.clone());
    }
    let mode = if args.argv { OptionMode::Argv } else { OptionMode::Stdin };
    plan.call = (mode, args.login.unwrap_or_default(), args.service);
    // Without any limit, `test` plays exactly the complete set, which a budget of zero stands for.
    plan.budget = match args.budget {
        None if plan.cases.is_none() => Some(Duration::ZERO),
        budget => budget,
    };
    if let Some(file) = &args.expected {
        plan.expected = KnownFindings::load(file).or_exit(ExitKind::Input)?;
    }
    plan.expected.fail_on(args.fail_on);
    Ok(plan)
}

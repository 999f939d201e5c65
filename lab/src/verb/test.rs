//! `fencelab test [DEVICE...]`: runs all suites on emulated devices, or on a real node.

use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::Args;
use fencelab_devices::{DeviceSpec, Power, SiteVariation};
use fencelab_suites::{AgentChoice, CallDetail, KnownFindings, LoginKind, OptionMode, Plan, Suite};

use super::suite_run::args::{ReportArgs, SearchArgs, absolute};
use super::suite_run::targets::{DefaultMeaning, TestTargets};
use super::{lab, suite_run};
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::verb::emulate::{FaultList, parse_faults};

/// Options of `test`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TestArgs {
    /// Devices, and also agents: each word is taken for what it is.
    ///
    /// An agent that is named here without a device is tried on the devices that list it. On real hardware, this is one node of the
    /// lab's file.
    #[arg(value_name = "DEVICE|AGENT")]
    pub(super) devices: Vec<String>,
    /// A device: an id such as hpe/ilo4 (`fencelab list` shows them), or a folder with a device.toml. May be repeated.
    ///
    /// Without any: all devices.
    #[arg(long, value_name = "DEVICE")]
    pub(super) device: Vec<String>,
    /// Agents to test: a PATH, a checkout, a NAME, builtin, builtin:NAME, or external (the device's agents on this machine). May be repeated.
    ///
    /// Without it: builtin and external. A NAME or PATH is tried on each of the devices.
    #[arg(long, value_name = "AGENT")]
    pub(super) agent: Vec<AgentChoice>,
    /// Run only this suite: regression, conformance, properties. May be repeated.
    #[arg(long, value_name = "SUITE", value_parser = Suite::from_str)]
    suite: Vec<Suite>,
    #[command(flatten)]
    pub(super) search: SearchArgs,
    /// Start only with the plug on, or only with it off.
    #[arg(long, value_name = "on|off", value_parser = parse_power)]
    power: Option<Power>,
    /// Use this plug, or several in one call: NAME[,NAME...]. Without it the suites choose.
    #[arg(long, value_name = "PLUG", value_delimiter = ',')]
    plug: Vec<String>,
    /// Go on searching after the complete set of cases, until this time has passed since the search began.
    ///
    /// Without --cases, the complete set is played to its end, however long that takes. `fencelab hunt` is for longer searches.
    #[arg(long, value_name = "DURATION", value_parser = fencelab_devices::duration::parse)]
    budget: Option<Duration>,
    /// Run the agent once for each action under this fault, and show the dialogue. '' is a healthy device.
    ///
    /// `fencelab list` shows the faults. Without --action, the actions are status, off, on and reboot.
    #[arg(long, value_name = "EXPR", value_parser = parse_faults, conflicts_with_all = ["cases", "baseline"])]
    fault: Option<FaultList>,
    /// Change the shape of each device, for example plugs=100 or names=nested (devices/DEVICE.md, Shapes).
    #[arg(long, value_name = "SHAPE")]
    shape: Option<SiteVariation>,
    /// Put another device of the same protocol at the address of each device.
    #[arg(long, value_name = "DEVICE")]
    impostor: Option<String>,
    /// With --fault: use the names that people gave the plugs.
    #[arg(long, requires = "fault")]
    by_name: bool,
    /// With --fault: give the agent its options as arguments, not on standard input.
    #[arg(long, requires = "fault")]
    argv: bool,
    /// With --fault: call the agent as Pacemaker's fencing daemon does, which lifts the agent's timeouts.
    #[arg(long, requires = "fault")]
    service: bool,
    /// With --fault: make the call unusual in these details, for example pacemaker=3 or certificate=expired (docs/calls.md).
    #[arg(long, value_name = "DETAIL", requires = "fault", value_delimiter = ',', value_parser = CallDetail::from_str)]
    call: Vec<CallDetail>,
    /// With --fault: log in with wrong-password, unknown-user, low-privilege or no-rights.
    #[arg(long, value_name = "WORD", requires = "fault", value_parser = LoginKind::from_str)]
    login: Option<LoginKind>,
    /// A file of expected findings, each with a reason.
    ///
    /// Without it: expected.toml in the corpus. The built-in one excuses only the unchanged, installed agents in which its findings
    /// were found, and nothing in a run with --fault, or with both --action and --power.
    #[arg(long, value_name = "FILE")]
    expected: Option<PathBuf>,
    #[command(flatten)]
    pub(super) reports: ReportArgs,
    #[command(flatten)]
    pub(super) hardware: lab::suites::HardwareArgs,
}

const EXAMPLES: &str = "\
Examples:
  fencelab test apc/rpdu-cli --agent ./fence_mine
  fencelab test apc/rpdu-cli --agent ./fence_mine --action off --fault 'drop@from-device'
  fencelab test my/pdu --agent ./fence_mine --env PYTHONPATH=$PWD/lib --junit report.xml
  fencelab test ~/src/fence-agents --changed origin/main
  fencelab test node1 --lab lab.toml --agent ./fence_mine --plan ID";

pub(super) fn parse_power(text: &str) -> Result<Power, String> {
    match text {
        "on" => Ok(Power::On),
        "off" => Ok(Power::Off),
        _ => Err(String::from("use on or off")),
    }
}

pub(crate) fn run(args: TestArgs) -> Result<ExitKind, VerbError> {
    args.reports.check()?;
    args.search.check()?;
    if args.hardware.is_wanted()? {
        return lab::suites::test(&args);
    }
    let corpus = &args.search.corpus;
    let mut plan = plan(&args)?;
    let checkouts =
        TestTargets::new(&args.devices, DefaultMeaning::Device, &args.agent, &args.device, corpus)?
            .fill(&mut plan, &args.search)?;
    if let Some(shape) = &args.shape {
        for spec in &plan.devices {
            DeviceSpec::load_shaped(&spec.folder, shape).or_exit(ExitKind::Input)?;
        }
    }
    plan.completes_basics = true;
    if args.expected.is_none() {
        // The command that reproduces a finding always has one of these two forms, and its finding must not
        // be excused.
        let is_one_case = args.fault.is_some() || (args.search.action.is_some() && args.power.is_some());
        plan.expected =
            Some(corpus.expected()?).filter(|it| !(it.is_pinned() && is_one_case)).unwrap_or_default();
    }
    suite_run::play("test", plan, checkouts, &args.search, &args.reports)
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
    plan.budget = args.budget.or(plan.cases.is_none().then_some(Duration::ZERO));
    if let Some(file) = &args.expected {
        plan.expected = KnownFindings::load(file).or_exit(ExitKind::Input)?;
    }
    Ok(plan)
}

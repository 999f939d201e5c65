//! `fencelab hunt [AGENT...]`: runs only the property suite, and gives it the whole time budget.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use fencelab_suites::{AgentChoice, KnownFindings, Plan, Suite};

use super::suite_run::args::{ReportArgs, SearchArgs, check_file};
use super::suite_run::checkouts::RunCheckouts;
use super::suite_run::targets::{DefaultMeaning, TestTargets};
use super::suite_run::{self, shard};
use crate::exit::{ExitKind, OrExit, VerbError};

/// Options of `hunt`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct HuntArgs {
    /// Agents, and also devices: each word is taken for what it is.
    #[arg(value_name = "AGENT|DEVICE")]
    words: Vec<String>,
    /// An agent to test: a PATH, a checkout, a NAME, builtin, builtin:NAME, or external (the devices' agents on this machine). May be repeated.
    ///
    /// Without any: external.
    #[arg(long, value_name = "AGENT")]
    agent: Vec<AgentChoice>,
    /// The device to try them on: an id such as hpe/ilo4, or a folder with a device.toml. May be repeated.
    ///
    /// Without it: the devices that list an agent of this name (`fencelab list` shows them).
    #[arg(long, value_name = "DEVICE")]
    device: Vec<String>,
    /// How long to search, for example 90s, 5m or 8h.
    ///
    /// Without it and without --cases: the complete set of cases, and then 10 s for each external agent on each device, 2 s for each
    /// built-in one, and at least 40 s in all. A budget may cut the complete set short, unless --baseline is given.
    #[arg(long, value_name = "DURATION", value_parser = fencelab_devices::duration::parse)]
    budget: Option<Duration>,
    /// Do only the K-th of N parts of the work, so that N machines share it.
    ///
    /// `auto` takes both numbers from the scheduler: a job array of Slurm (SLURM_ARRAY_TASK_ID, _MIN, _COUNT) or `parallel:` of GitLab
    /// (CI_NODE_INDEX, CI_NODE_TOTAL). `auto/N` is for an Indexed Job of Kubernetes (JOB_COMPLETION_INDEX) with N completions.
    #[arg(long, value_name = "K/N|auto", value_parser = shard::parse)]
    shard: Option<(u32, u32)>,
    /// Keep the progress in this file: a hunt with the same file continues where this one was interrupted.
    #[arg(long, value_name = "FILE", conflicts_with = "against")]
    journal: Option<PathBuf>,
    /// A file of expected findings, each with a reason. Without it, no finding is expected.
    #[arg(long, value_name = "FILE")]
    expected: Option<PathBuf>,
    #[command(flatten)]
    search: SearchArgs,
    #[command(flatten)]
    reports: ReportArgs,
}

const EXAMPLES: &str = "\
Examples:
  fencelab hunt ./fence_mine --device apc/rpdu-cli --html report.html
  fencelab hunt ./fence_mine --device apc/rpdu-cli --cases 200 --seed 7
  fencelab hunt fence_ipmilan --budget 10m --json report.json
  fencelab hunt ./fence_mine --device my/pdu --env PYTHONPATH=$PWD/lib --first";

pub(crate) fn run(args: HuntArgs) -> Result<ExitKind, VerbError> {
    args.reports.check()?;
    args.search.check()?;
    args.journal.as_deref().map_or(Ok(()), check_file)?;
    let (plan, checkouts) = plan(&args)?;
    suite_run::play("hunt", plan, checkouts, &args.search, &args.reports)
}

fn plan(args: &HuntArgs) -> Result<(Plan, RunCheckouts), VerbError> {
    let targets =
        TestTargets::new(&args.words, DefaultMeaning::Agent, &args.agent, &args.device, &args.search.corpus)?;
    let mut plan = Plan::new(Vec::new());
    plan.agents = vec![AgentChoice::Found];
    let checkouts = targets.fill(&mut plan, &args.search)?;
    plan.suites = vec![Suite::Properties];
    args.search.fill(&mut plan);
    plan.shard = args.shard.unwrap_or((1, 1));
    plan.journal.clone_from(&args.journal);
    plan.budget = args.budget;
    if let Some(file) = &args.expected {
        plan.expected = KnownFindings::load(file).or_exit(ExitKind::Input)?;
    }
    Ok((plan, checkouts))
}

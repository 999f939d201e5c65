//! `fencelab ocf`: tests of resource agents.

mod expected;

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use fencelab_base::stop::StopHandle;
use fencelab_cluster_suites::ocf::{CaseStep, OcfSearch, Recipe};
use fencelab_cluster_suites::simulation::ExpectedFindings;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::report::publish::ReportOptions;
use fencelab_common::signals;
use fencelab_common::terminal::{ColorChoice, TermPainter, print_notice};
use fencelab_suites::model::expected::matches_pattern;
use indicatif::ProgressBar;

use crate::report::ocf::OcfResult;

/// Options of `ocf`.
#[derive(clap::Args, Debug)]
#[command(
    after_help = "Examples:\n  fencelab ocf IPaddr2\n  fencelab ocf ./my-agent -o port=8080 --junit agent.xml\n  \
    fencelab ocf lsb:ssh --steps start,crash,monitor\n  fencelab ocf ocf:heartbeat --html agents.html"
)]
pub struct OcfArgs {
    /// A path, a folder, a name in ocf:heartbeat, ocf:PROVIDER, ocf:PROVIDER:NAME, lsb:NAME or lsb:PATH.
    #[arg(value_name = "AGENT", required_unless_present = "inside")]
    agents: Vec<String>,
    /// A parameter of the agent. Put passwords in the --recipes file instead.
    #[arg(short = 'o', long = "option", value_name = "NAME=VALUE", value_parser = parameter)]
    options: Vec<(String, String)>,
    /// A command that sets up what the service needs, in each sandbox.
    #[arg(long, value_name = "COMMAND")]
    prepare: Option<String>,
    /// A command that succeeds while the service runs. By default, fencelab treats whatever `start` adds to the
    /// sandbox as the service.
    #[arg(long, value_name = "COMMAND")]
    alive: Option<String>,
    /// A command that destroys the service.
    #[arg(long, value_name = "COMMAND")]
    crash: Option<String>,
    /// A TOML file with the parameters and commands of each agent.
    #[arg(long, value_name = "FILE")]
    recipes: Option<PathBuf>,
    /// Run only this case.
    #[arg(long, value_name = "STEP,…", value_delimiter = ',')]
    steps: Vec<CaseStep>,
    /// Run a command in a prepared sandbox instead of testing. In the command, $AGENT is the agent.
    #[arg(long, value_name = "COMMAND")]
    shell: Option<String>,
    /// The number of random cases after the fixed ones.
    #[arg(long, value_name = "N", default_value_t = 8)]
    cases: u16,
    /// The seed of the random cases.
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// The timeout of each action.
    #[arg(long, value_name = "DURATION", default_value = "20s", value_parser = fencelab_devices::duration::parse)]
    timeout: Duration,
    /// The number of sandboxes that run in parallel.
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = clap::value_parser!(u8).range(1..))]
    jobs: u8,
    /// The memory of each sandbox in MiB. The default is 2048, unless a recipe sets another value. Files in the
    /// sandbox may also use up to 3/4 of this amount.
    #[arg(long, value_name = "MIB")]
    memory: Option<NonZeroU32>,
    /// A file of known findings, which are shown but do not fail the run.
    #[arg(long, value_name = "FILE")]
    expected: Option<PathBuf>,
    #[command(flatten)]
    reports: ReportOptions,
    #[arg(long, hide = true)]
    inside: bool,
}

fn parameter(text: &str) -> anyhow::Result<(String, String)> {
    text.split_once('=')
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .context("write it as NAME=VALUE")
}

impl OcfArgs {
    /// Returns the recipe of each named agent, with the options of the command line applied to it.
    fn recipes(&self) -> anyhow::Result<Vec<Recipe>> {
        let mut recipes = self
            .agents
            .iter()
            .map(|agent| Recipe::find(agent, self.recipes.as_deref()))
            .collect::<Result<Vec<_>, _>>()?
            .concat();
        for recipe in &mut recipes {
            recipe.parameters.extend(self.options.clone());
            // The recipe's own preparation runs first, in a subshell. The `:` keeps that valid if it is empty.
            recipe.prepare =
                format!("({}\n:)\n{}", recipe.prepare, self.prepare.as_deref().unwrap_or_default());
            recipe.alive = self.alive.clone().or(recipe.alive.take());
            recipe.crash = self.crash.clone().or(recipe.crash.take());
            recipe.memory = self.memory.or(recipe.memory);
            // An agent whose recipe says that it needs more than a sandbox has is skipped, unless the user gives it
            // parameters.
            if !self.options.is_empty() {
                recipe.needs = None;
            }
        }
        Ok(recipes)
    }
}

pub fn run(args: &OcfArgs) -> Result<ExitKind, VerbError> {
    if args.inside {
        return fencelab_cluster_suites::ocf::play_from_stdin()
            .map(|()| ExitKind::Success)
            .or_exit(ExitKind::Command);
    }
    let recipes = args.recipes().or_exit(ExitKind::Input)?;
    let expected = match &args.expected {
        Some(path) => expected::read(path).or_exit(ExitKind::Input)?,
        None => ExpectedFindings::default(),
    };
    args.reports.check()?;
    if !nix::unistd::geteuid().is_root() {
        return Err(VerbError::new(
            ExitKind::Untested,
            "resource agents run as root, so this command needs root too; use sudo",
        ));
    }
    if !fencelab_cluster_suites::ocf::can_make_sandbox() {
        return Err(VerbError::new(
            ExitKind::Untested,
            "resource agents run in namespaces of their own, which root may not make here. In Docker, add `--cap-add \
             SYS_ADMIN --cap-add NET_ADMIN --security-opt apparmor=unconfined --security-opt systempaths=unconfined`",
        ));
    }
    if let Some(text) = &args.shell {
        let ended: Result<Vec<_>, _> =
            recipes.iter().map(|recipe| fencelab_cluster_suites::ocf::shell(recipe, text).status()).collect();
        return Ok(if ended.or_exit(ExitKind::Command)?.iter().all(|status| status.success()) {
            ExitKind::Success
        } else {
            ExitKind::Findings
        });
    }

    let stop = StopHandle::default();
    let bar = ProgressBar::new_spinner();
    let jobs = usize::from(args.jobs);
    signals::ask_to_stop(stop.clone())?;
    let progress = || {
        bar.inc(1);
        bar.set_message(format!(
            "{} sandboxes are done. Ctrl-C ends the run and reports what was found.",
            bar.position()
        ));
    };
    let OcfArgs { timeout, seed, .. } = *args;
    let search = OcfSearch {
        timeout,
        seed,
        steps: &args.steps,
        random: args.cases.into(),
        jobs: fencelab_host::Semaphore::new(jobs),
        is_stopped: &|| stop.is_requested(),
        progress: &progress,
    };
    let mut outcomes = fencelab_base::parallel::map(jobs, (1..).zip(&recipes), |(number, recipe)| {
        if !stop.is_requested() {
            bar.suspend(|| {
                print_notice(format!("testing {} ({number} of {})", recipe.name(), recipes.len()))
            });
        }
        search.test(recipe)
    });
    bar.finish_and_clear();

    let notices = expected.mark(&mut outcomes, matches_pattern);
    if args.steps.is_empty() {
        notices.into_iter().for_each(print_notice);
    }
    args.reports.publish(&OcfResult::new(seed, outcomes), TermPainter::stdout(ColorChoice::default()))
}

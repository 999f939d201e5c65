//! The options that `test` and `hunt` share: what is searched, and where the reports go.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::anyhow;
use clap::Args;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::output;
use fencelab_common::report::publish::ReportOptions;
use fencelab_common::terminal::ColorChoice;
use fencelab_corpus::CorpusArgs;
use fencelab_devices::DeviceSpec;
use fencelab_exec::programs::find_program;
use fencelab_suites::{Action, AgentChoice, AgentError, AgentVariables, Plan, Property};

use crate::network::NetworkArgs;

/// What narrows a search, and what it starts from.
#[derive(Args, Debug)]
pub(crate) struct SearchArgs {
    #[command(flatten)]
    pub(crate) corpus: CorpusArgs,
    /// Check only this property.
    #[arg(long, value_name = "PROPERTY")]
    pub(crate) property: Option<Property>,
    /// Test only this action, such as off.
    #[arg(long, value_name = "ACTION")]
    pub(crate) action: Option<Action>,
    #[command(flatten)]
    pub(crate) given: AgentArgs,
    /// Limit the search to N cases. The same seed and N give the same cases on any machine.
    ///
    /// The cases are divided equally among the pairs of agent and device, across all shards. There is no time limit
    /// unless you also give --budget. With both options, the search stops at whichever limit it reaches first.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) cases: Option<u64>,
    /// The seed of all random choices.
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(crate) seed: u64,
    /// The number of external agents that may run in parallel. The default is 16 per core, of which 2 may run in
    /// virtual time.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1024))]
    pub(crate) jobs: Option<u32>,
    /// Run external agents in real time, without the virtual clock. Every timeout then takes its full length.
    #[arg(long)]
    pub(crate) real_time: bool,
    /// Compare with the JSON report of an earlier run, and exit with 1 only if something is worse.
    ///
    /// The cases of the baseline's findings run first, and do not count towards the search limits. A finding in a
    /// case that the baseline did not run fails this run if it is unsafe, and otherwise leaves the run undecided.
    #[arg(long, value_name = "REPORT")]
    pub(crate) baseline: Option<PathBuf>,
    /// Test only the agents in a checkout that are affected by changes since this git revision
    /// (docs/regressions/README.md).
    ///
    /// As in a pull request, changes are counted from the merge base. Uncommitted and untracked files are included.
    #[arg(long, value_name = "REV")]
    pub(crate) changed: Option<String>,
    /// Report only what differs from the agent at this git revision.
    ///
    /// To compare with another checkout or program, give a path that contains a slash. fencelab exits with 1 only
    /// if something is worse (docs/regressions/README.md).
    #[arg(long, value_name = "REV|PATH", conflicts_with = "baseline")]
    pub(crate) against: Option<String>,
    /// With --against: also fail for changed lines that no case reached, and for differences that must be checked on hardware.
    #[arg(long, requires = "against")]
    pub(crate) strict: bool,
    /// With --against: exit with 0 instead of 8 if something could not be tested (docs/regressions/ci.md).
    ///
    /// This has no effect with --strict, after a signal, or if the change removes an agent or prevents one from
    /// starting.
    #[arg(long, requires = "against")]
    pub(crate) allow_untested: bool,
    /// Use pip to install missing Python modules that fencelab knows into ~/.cache/fencelab. This applies to agents
    /// that are given as a checkout or a path.
    #[arg(long)]
    pub(crate) install_modules: bool,
    /// Stop the search at its first finding.
    #[arg(long)]
    pub(crate) first: bool,
    /// The folder for findings. Each finding is saved as a transcript of the dialogue, and as text for a bug
    /// report.
    #[arg(long, value_name = "DIR", default_value = super::FINDINGS_FOLDER)]
    pub(crate) findings: PathBuf,
}

/// What each agent is given.
#[derive(Args, Debug)]
pub(crate) struct AgentArgs {
    /// Give the agent this option in every case. May be repeated.
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_option)]
    pub(crate) option: Vec<(String, String)>,
    /// Set this environment variable for external agents. Give only a name to pass on the value from your own
    /// environment. May be repeated.
    ///
    /// Agents start with an almost empty environment. Reports hide a variable's value if its name suggests a
    /// secret, or if the value came from your environment.
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = parse_variable)]
    pub(crate) env: Vec<AgentVariable>,
    #[command(flatten)]
    pub(crate) network: NetworkArgs,
}

impl AgentArgs {
    pub(crate) fn environment(&self) -> AgentVariables {
        let mut environment = AgentVariables::default();
        for AgentVariable { name, value, is_typed } in &self.env {
            if *is_typed {
                environment.set(name, value);
            } else {
                environment.set_hidden(name, value);
            }
            environment.hide_file(name, value);
        }
        for (name, value) in &self.option {
            environment.hide_option(name, value);
            environment.hide_file(name, value);
        }
        environment
    }

    /// Returns the options, with placeholders for the secrets that [`Self::environment`] holds.
    pub(crate) fn options(&self) -> BTreeMap<String, String> {
        let mut hidden = AgentVariables::default();
        self.option.iter().map(|(name, value)| (name.clone(), hidden.hide_option(name, value))).collect()
    }
}

/// An environment variable for external agents.
#[derive(Clone, Debug)]
pub(crate) struct AgentVariable {
    name: String,
    value: String,
    /// Whether the value was written on the command line.
    is_typed: bool,
}

/// Where the reports go.
#[derive(Args, Debug)]
pub(crate) struct ReportArgs {
    #[command(flatten)]
    pub(crate) files: ReportOptions,
    /// Write the causes and the unreached lines as SARIF 2.1.0 to this file, for editors and code scanning.
    #[arg(long, value_name = "FILE")]
    pub(crate) sarif: Option<PathBuf>,
    /// Write the agents' line and branch coverage to this file, in LCOV format (docs/agents/coverage.md).
    #[arg(long, value_name = "FILE")]
    pub(crate) lcov: Option<PathBuf>,
    /// Show one finding of each cause in full, and also the accepted findings and the checks that passed.
    #[arg(long, short)]
    pub(crate) verbose: bool,
    /// When to use colours.
    #[arg(long, value_enum, default_value_t)]
    pub(crate) color: ColorChoice,
}

impl SearchArgs {
    /// Returns whether earlier versions of the agents are needed. Every path is then opened as a checkout.
    pub(crate) fn needs_history(&self) -> bool {
        self.changed.is_some() || self.against.is_some()
    }

    /// Copies these options into a plan.
    pub(crate) fn fill(&self, plan: &mut Plan) {
        plan.property = self.property;
        plan.action = self.action;
        plan.options = self.given.options();
        plan.environment = self.given.environment();
        plan.seed = self.seed;
        plan.cases = self.cases;
        plan.real_time = self.real_time;
        plan.strict = self.strict;
        plan.first = self.first;
        if let Some(jobs) = self.jobs {
            plan.concurrency = jobs as usize;
        }
        if let Some(corpus) = &self.corpus.corpus {
            plan.again = vec![String::from("--corpus"), corpus.display().to_string()];
        }
        if self.real_time {
            plan.again.push(String::from("--real-time"));
        }
        plan.again.extend(self.given.network.words());
    }

    /// Refuses a folder for findings that cannot be written, before any work is done.
    pub(crate) fn check(&self) -> Result<(), VerbError> {
        let folder = &self.findings;
        if folder.exists() && !folder.is_dir() {
            let words = format!("{} is a file, but --findings needs a folder", folder.display());
            return Err(VerbError::new(ExitKind::System, words));
        }
        // The folder is made only when there is something to save. To check now that this will work, a trial
        // folder is made and removed.
        let absolute = std::path::absolute(folder).unwrap_or_else(|_| folder.clone());
        let Some(parent) = absolute.ancestors().find(|folder| folder.is_dir()) else { return Ok(()) };
        let trial = parent.join(format!(".fencelab-{}", std::process::id()));
        std::fs::create_dir(&trial)
            .and_then(|()| std::fs::remove_dir(&trial))
            .map_err(|error| {
                let folder = folder.display();
                let parent = parent.display();
                anyhow!(
                    "cannot save findings in {folder}: {parent}: {error}; name another folder with --findings"
                )
            })
            .or_exit(ExitKind::System)
    }
}

impl ReportArgs {
    /// Checks before the work starts that the report files can be written.
    pub(crate) fn check(&self) -> Result<(), VerbError> {
        self.files.check()?;
        self.sarif.iter().chain(&self.lcov).try_for_each(|path| output::check_report_file(path))
    }
}

fn parse_option(text: &str) -> Result<(String, String), String> {
    let (key, value) = text.split_once('=').ok_or("write KEY=VALUE")?;
    if fencelab_suites::is_login_option(&key.replace('-', "_")) {
        return Err(String::from("fencelab gives passwords and communities to the agent itself"));
    }
    Ok((key.to_owned(), value.to_owned()))
}

fn parse_variable(text: &str) -> Result<AgentVariable, String> {
    let (name, value) = match text.split_once('=') {
        Some((name, value)) => (name, Some(value.to_owned())),
        None => (text, None),
    };
    if name.is_empty() {
        return Err(String::from("write NAME=VALUE, or the NAME of a variable that is set"));
    }
    let is_typed = value.is_some();
    let value = match value {
        Some(value) => value,
        None => {
            std::env::var(name).map_err(|error| format!("{name}: {error}; set it, or write {name}=VALUE"))?
        }
    };
    Ok(AgentVariable { name: name.to_owned(), value, is_typed })
}

/// Returns the paths of the devices that were named by a path, by their ids. The command that reproduces a
/// finding names them in the same way.
pub(crate) fn device_paths(names: &[String], devices: &[Arc<DeviceSpec>]) -> BTreeMap<String, String> {
    let is_path = |(name, _): &(&String, &Arc<DeviceSpec>)| Path::new(name).join("device.toml").is_file();
    names.iter().zip(devices).filter(is_path).map(|(name, spec)| (spec.id.clone(), name.clone())).collect()
}

/// Returns the error for an agent that cannot be tested.
pub(crate) fn agent_failure(error: AgentError) -> VerbError {
    let exit = if error.agent_exists() { ExitKind::Untested } else { ExitKind::Input };
    VerbError { exit, error: error.into() }
}

/// Makes the path of an agent absolute, because agents run in folders of their own. Links are not resolved,
/// because an agent is known by its name.
pub(crate) fn absolute(choice: AgentChoice) -> AgentChoice {
    match choice {
        AgentChoice::Path(path) => AgentChoice::Path(std::path::absolute(&path).unwrap_or(path)),
        // A folder such as `.` has no slash.
        AgentChoice::Named(name) if find_program(&name).is_none() && Path::new(&name).is_dir() => {
            absolute(AgentChoice::Path(name.into()))
        }
        other => other,
    }
}

/// Returns the external agents that the devices list but this machine lacks, if the plan asks for external
/// agents.
pub(crate) fn missing_agents(plan: &Plan) -> Vec<String> {
    if !plan.agents.contains(&AgentChoice::Found) {
        return Vec::new();
    }
    let named: BTreeSet<&String> = plan.devices.iter().flat_map(|spec| &spec.agents).collect();
    named.into_iter().filter(|name| find_program(name).is_none()).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variable_is_given_or_taken_from_the_environment() {
        let typed = parse_variable("A=b=c").unwrap();
        assert_eq!((typed.name.as_str(), typed.value.as_str(), typed.is_typed), ("A", "b=c", true));
        let own = parse_variable("PATH").unwrap();
        assert!(!own.is_typed && own.value == std::env::var("PATH").unwrap());
        assert!(parse_variable("FENCELAB_NOT_SET").unwrap_err().contains("FENCELAB_NOT_SET=VALUE"));
        assert!(parse_variable("=b").is_err());
    }
}

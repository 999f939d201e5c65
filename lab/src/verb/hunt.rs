//! `fencelab hunt [AGENT...]`: the property suite by itself, with all its time.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use fencelab_devices::DeviceSpec;
use fencelab_suites::{AgentChoice, Expected, Plan, Suite, agents_for};

use super::suite_args::{ReportArgs, SearchArgs, absolute, check_file, paths, unfit};
use super::{shard, suite_run};
use crate::exit::{Exit, Failure, OrExit};

/// Options of `hunt`.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct HuntArgs {
    /// Agents to test: a PATH, a NAME, builtin, builtin:NAME, or external (the devices' agents on this machine).
    ///
    /// Without any: external.
    #[arg(value_name = "AGENT")]
    agents: Vec<AgentChoice>,
    /// The device to try them on: an id such as hpe/ilo4, or a folder with a device.toml. May be repeated.
    ///
    /// Without it: the devices that list an agent of this name (`fencelab list` shows them).
    #[arg(long, value_name = "DEVICE")]
    device: Vec<String>,
    /// How long to search, for example 90s, 5m or 8h.
    ///
    /// Without it and without --cases: 40 s for each external agent on each device, 2 s for each built-in one, and at least 40 s in all.
    #[arg(long, value_name = "DURATION", value_parser = fencelab_devices::duration::parse)]
    budget: Option<Duration>,
    /// Do only the K-th of N parts of the work, so that N machines share it.
    ///
    /// `auto` takes both numbers from the scheduler: a job array of Slurm (SLURM_ARRAY_TASK_ID, _MIN, _COUNT) or `parallel:` of GitLab
    /// (CI_NODE_INDEX, CI_NODE_TOTAL). `auto/N` is for an Indexed Job of Kubernetes (JOB_COMPLETION_INDEX) with N completions.
    #[arg(long, value_name = "K/N|auto", value_parser = shard::parse)]
    shard: Option<(u32, u32)>,
    /// Keep the progress in this file: a hunt with the same file continues where this one was interrupted.
    #[arg(long, value_name = "FILE")]
    journal: Option<PathBuf>,
    /// Stop at the first finding.
    #[arg(long)]
    first: bool,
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

pub(crate) fn run(args: HuntArgs) -> Result<Exit, Failure> {
    args.reports.check()?;
    args.search.check()?;
    args.journal.as_deref().map_or(Ok(()), check_file)?;
    let plan = plan(&args)?;
    suite_run::play("hunt", &plan, &args.search, &args.reports)
}

fn plan(args: &HuntArgs) -> Result<Plan, Failure> {
    let choices: Vec<AgentChoice> = match args.agents.as_slice() {
        [] => vec![AgentChoice::Found],
        agents => agents.iter().cloned().map(absolute).collect(),
    };
    let devices = args.search.corpus.devices(&args.device)?;
    let (devices, choices) =
        if args.device.is_empty() { of_the_corpus(devices, choices)? } else { (devices, choices) };
    let mut plan = Plan::new(devices);
    plan.agents = choices;
    let mut tried = 0;
    for spec in &plan.devices {
        tried += agents_for(spec, &plan.agents).map_err(unfit)?.len();
    }
    if tried == 0 {
        let words = "no agent for these devices is on this machine; install one, or name one by its path (`fencelab list` shows \
                     devices and agents)";
        return Err(Failure::new(Exit::Input, words));
    }
    plan.suites = vec![Suite::Properties];
    args.search.fill(&mut plan);
    plan.paths = paths(&args.device, &plan.devices);
    plan.shard = args.shard.unwrap_or((1, 1));
    plan.journal.clone_from(&args.journal);
    plan.first = args.first;
    plan.budget = args.budget;
    if let Some(file) = &args.expected {
        plan.expected = Expected::load(file).or_exit(Exit::Input)?;
    }
    Ok(plan)
}

/// Which agents are tried on which devices where no device was named: an agent that was named is tried on the devices that list it.
///
/// A plan tries each choice on each of its devices. Where the agents are for different devices, each device therefore gets its own
/// list of agents, and the plan chooses by that list.
fn of_the_corpus(
    devices: Vec<Arc<DeviceSpec>>,
    choices: Vec<AgentChoice>,
) -> Result<(Vec<Arc<DeviceSpec>>, Vec<AgentChoice>), Failure> {
    let named: Vec<(&AgentChoice, String)> =
        choices.iter().filter_map(|choice| Some((choice, base_name(choice)?))).collect();
    if named.is_empty() {
        return Ok((devices, choices));
    }
    for (choice, name) in &named {
        // An agent that does not exist has no device either, but that is not what is wrong.
        agents_for_one(&devices, choice)?;
        if !devices.iter().any(|spec| spec.agents.contains(name)) {
            let words = format!(
                "no device lists an agent `{name}`; say which device it is for: --device vendor/model (`fencelab list` shows \
                 the devices)"
            );
            return Err(Failure::new(Exit::Input, words));
        }
    }
    let all_named = named.len() == choices.len();
    let lists = |spec: &DeviceSpec| -> Vec<String> {
        named.iter().map(|(_, name)| name).filter(|name| spec.agents.contains(name)).cloned().collect()
    };
    let wanted: Vec<Arc<DeviceSpec>> =
        devices.into_iter().filter(|spec| !all_named || !lists(spec).is_empty()).collect();
    if all_named && wanted.iter().all(|spec| lists(spec).len() == named.len()) {
        return Ok((wanted, choices));
    }
    let ours = |choice: &AgentChoice| matches!(choice, AgentChoice::Builtin | AgentChoice::BuiltinNamed(_));
    if choices.iter().any(ours) {
        let words = "these built-in and external agents are for different devices; name the devices by --device, or test the \
                     agents one after another";
        return Err(Failure::new(Exit::Input, words));
    }
    let mut who: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (choice, name) in &named {
        // A path stays one, so that it is this very program that is found.
        let word = match choice {
            AgentChoice::Path(path) => path.display().to_string(),
            _ => name.clone(),
        };
        who.entry(name.clone()).or_default().push(word);
    }
    let narrowed = wanted.iter().map(|spec| {
        let mut spec = DeviceSpec::clone(spec);
        let hunted = spec.agents.iter().filter_map(|name| who.get(name)).flatten().cloned();
        let own = if all_named { Vec::new() } else { spec.agents.clone() };
        spec.agents = hunted.chain(own).collect();
        Arc::new(spec)
    });
    Ok((narrowed.collect(), vec![AgentChoice::Found]))
}

/// Refuses an agent that was named and is not there.
fn agents_for_one(devices: &[Arc<DeviceSpec>], choice: &AgentChoice) -> Result<(), Failure> {
    if let Some(spec) = devices.first() {
        agents_for(spec, std::slice::from_ref(choice)).map_err(unfit)?;
    }
    Ok(())
}

/// The name by which devices list an agent that was named outright.
fn base_name(choice: &AgentChoice) -> Option<String> {
    match choice {
        AgentChoice::Named(name) | AgentChoice::BuiltinNamed(name) => Some(name.clone()),
        AgentChoice::Path(path) => path.file_name().map(|name| name.to_string_lossy().into_owned()),
        AgentChoice::Builtin | AgentChoice::Found => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(id: &str, agents: &[&str]) -> Arc<DeviceSpec> {
        let corpus = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../transcripts/corpus");
        let mut spec =
            DeviceSpec::clone(&fencelab_devices::corpus::find(&corpus, "generic/ipmi-2.0").unwrap());
        spec.id = id.to_owned();
        spec.agents = agents.iter().map(|name| (*name).to_owned()).collect();
        Arc::new(spec)
    }

    #[test]
    fn a_named_agent_is_hunted_where_its_name_is_listed() {
        let devices =
            || vec![spec("v/one", &["sh"]), spec("v/two", &["sh", "cat"]), spec("v/three", &["ls"])];
        let named = |name: &str| AgentChoice::Named(name.to_owned());
        let (specs, choices) = of_the_corpus(devices(), vec![named("sh")]).unwrap();
        assert_eq!(specs.iter().map(|spec| spec.id.as_str()).collect::<Vec<_>>(), ["v/one", "v/two"]);
        assert_eq!(choices, [named("sh")], "so that it is tried in full");

        let path = AgentChoice::Path("/bin/cat".into());
        let (specs, choices) = of_the_corpus(devices(), vec![named("sh"), path]).unwrap();
        let lists: Vec<Vec<String>> = specs.iter().map(|spec| spec.agents.clone()).collect();
        assert_eq!(lists, [vec!["sh"], vec!["sh", "/bin/cat"]]);
        assert_eq!(choices, [AgentChoice::Found]);
        let programs = agents_for(&specs[1], &choices).unwrap();
        assert_eq!(programs.len(), 2, "{programs:?}");
        assert!(programs.contains(&fencelab_suites::Agent::External("/bin/cat".into())), "{programs:?}");

        let error = of_the_corpus(devices(), vec![named("sed")]).unwrap_err();
        assert!(error.error.to_string().contains("--device"), "{}", error.error);
    }
}

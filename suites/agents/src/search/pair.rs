//! Pairs the chosen agents with the chosen devices, and notices agents that are one program under several
//! names.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use fencelab_base::sync::lock;
use fencelab_devices::DeviceSpec;

use crate::execution::discovery::recorded::depends_on_device;
use crate::execution::discovery::{AgentUnderTest, agents_for, check_aim, names_address};
use crate::execution::parallel::run_queues;
use crate::model::agent::{Agent, AgentChoice};
use crate::model::endpoint_choice;
use crate::model::environment::AgentVariables;
use crate::model::finding::Finding;
use crate::model::metadata::AgentMetadata;
use crate::model::origin::OmittedAgents;
use crate::model::protocol;
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::search::plan::Plan;
use fencelab_exec::testability::{self, MissingNeed};

/// One agent on one device, with the extent to which it is tested.
#[derive(Clone, Debug)]
pub(crate) struct TestPair {
    pub(crate) spec: Arc<DeviceSpec>,
    pub(crate) subject: Arc<AgentUnderTest>,
    /// How much of it is tested.
    pub(crate) extent: TestExtent,
    /// In a comparison, whether another device of the agent leads nearer to the change.
    pub(crate) is_far: bool,
    /// In a comparison, whether an earlier device of the agent meets the change in the same way.
    pub(crate) is_twin: bool,
    /// In a comparison, whether the remaining cases are left out once this agent is worse.
    pub(crate) ends_run_if_worse: bool,
}

/// The extent to which an agent is tested on a device.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum TestExtent {
    /// Everything is tested.
    Full,
    /// Whatever depends only on the program is left out, because the program is fully tested on the named
    /// device.
    Again(String),
    /// Only a little is tested, because the named agent is the same program and is tested on the same device.
    Alias(String),
}

impl TestExtent {
    /// Returns the agent that is tested in its place.
    pub(crate) fn alias_of(&self) -> Option<&str> {
        match self {
            TestExtent::Alias(other) => Some(other),
            TestExtent::Full | TestExtent::Again(_) => None,
        }
    }
}

/// Pairs every chosen agent with every chosen device, and adds what failed to `troubles`. An agent that this machine cannot test
/// goes to `omitted`, unless the user has asked for it. Each agent is asked for its metadata once.
///
/// `works` tries an agent on a healthy device. It is called only for an agent that seems to lack something.
pub(crate) fn load_pairs(
    plan: &Plan,
    works: &WorkCheck<'_>,
    troubles: &mut Vec<UntestedPart>,
    omitted: &mut Vec<OmittedAgents>,
) -> Vec<TestPair> {
    let loaded = load_agents(plan);
    let mut pairs: Vec<TestPair> = Vec::new();
    for spec in &plan.devices {
        let agents = agents_for(spec, &plan.agents).unwrap_or_else(|error| {
            troubles.push(UntestedPart::new(UntestedReason::Other, error.to_string()));
            Vec::new()
        });
        let first_of_device = pairs.len();
        for agent in agents {
            let for_device = depends_on_device(&agent, spec).then(|| {
                let is_sandboxed = testability::sandbox_for(&agent, spec).is_some();
                check_sandbox(&agent, spec)?;
                load_versions(plan, &agent, is_sandboxed, Some(spec)).map(Arc::new)
            });
            let Some(subject) = for_device.as_ref().or(loaded.get(&agent)) else { continue };
            let named = is_named(plan, &agent);
            let spec = &subject
                .as_ref()
                .map_or_else(|_| Arc::clone(spec), |it| endpoint_choice::for_agent(spec, &it.metadata));
            let subject = match check_pair(plan, subject, spec, works) {
                Ok(subject) => subject,
                Err(LoadFailure::Machine(reason)) if !named && !plan.needs_all_agents => {
                    OmittedAgents::add(omitted, &reason, agent.name());
                    continue;
                }
                Err(failure) => {
                    let why = match failure {
                        LoadFailure::Machine(reason) => format!("{agent}: not tested: {reason}"),
                        LoadFailure::Agent(why) => why,
                    };
                    let part = UntestedPart::new(UntestedReason::AgentNotLoaded, why).with_agent(&agent);
                    let fails_everywhere = for_device.is_none() && subject.is_err();
                    troubles.push(if fails_everywhere { part } else { part.with_device(&spec.id) });
                    continue;
                }
            };
            let extent =
                if named { TestExtent::Full } else { choose_extent(spec, subject, &pairs, first_of_device) };
            pairs.push(TestPair {
                spec: Arc::clone(spec),
                subject: Arc::clone(subject),
                extent,
                is_far: false,
                is_twin: false,
                ends_run_if_worse: false,
            });
        }
        pairs.extend(plan.subjects.iter().map(|subject| TestPair {
            spec: Arc::clone(spec),
            subject: Arc::clone(subject),
            extent: TestExtent::Full,
            is_far: false,
            is_twin: false,
            ends_run_if_worse: false,
        }));
    }
    pairs
}

/// The reason why an agent is not tested.
#[derive(Clone, Debug)]
enum LoadFailure {
    /// This machine lacks something. The text says what to do.
    Machine(String),
    /// The agent is at fault. The text names it.
    Agent(String),
}

/// An agent that is ready, or the reason why it is not.
type LoadedAgent = Result<Arc<AgentUnderTest>, LoadFailure>;

/// A function that says whether an agent works on a healthy device.
type WorkCheck<'a> = dyn Fn(&AgentUnderTest, &Arc<DeviceSpec>) -> bool + 'a;

/// Returns the agent if it can be tested on this device.
fn check_pair<'a>(
    plan: &Plan,
    loaded: &'a LoadedAgent,
    spec: &Arc<DeviceSpec>,
    works: &WorkCheck<'_>,
) -> Result<&'a Arc<AgentUnderTest>, LoadFailure> {
    let subject = loaded.as_ref().map_err(Clone::clone)?;
    check_sandbox(&subject.agent, spec)?;
    for version in [subject].into_iter().chain(&subject.earlier) {
        if !names_address(&plan.options, &version.metadata) {
            check_aim(version, spec).map_err(LoadFailure::Agent)?;
        }
    }
    // The author of a description, and the recordings of a draft, know better than the default of a port.
    let is_own_agent = spec.is_draft() || spec.agents.iter().any(|name| name == subject.agent.name());
    if let Some(mismatch) = endpoint_choice::describe_mismatch(spec, &subject.metadata)
        && !is_own_agent
        && !works(subject, spec)
    {
        return Err(LoadFailure::Agent(format!("{}: not tested: {mismatch}", subject.agent)));
    }
    // Many agents print their metadata without their libraries, and fail only when they are used. But an import may be optional,
    // and an option may name a program that is elsewhere, or avoid it.
    let missing = missing_needs(&subject.agent, &subject.environment);
    if !missing.is_empty() && !works(subject, spec) {
        return Err(LoadFailure::Machine(MissingNeed::describe(&missing)));
    }
    Ok(subject)
}

fn check_sandbox(agent: &Agent, spec: &DeviceSpec) -> Result<(), LoadFailure> {
    testability::check_sandbox(agent, spec).map_err(|error| LoadFailure::Machine(error.to_string()))
}

fn missing_needs(agent: &Agent, environment: &AgentVariables) -> Vec<MissingNeed> {
    let environment = agent.environment(environment);
    agent.program().map(|program| testability::missing_needs(program, &environment)).unwrap_or_default()
}

/// Loads every chosen agent, or returns why it cannot be tested. Programs are asked for their metadata in
/// parallel.
fn load_agents(plan: &Plan) -> BTreeMap<Agent, LoadedAgent> {
    const PROGRAMS_PER_CORE: usize = 2;
    // An agent that runs in a sandbox on each of its devices does so for its metadata, too.
    let mut is_sandboxed: BTreeMap<Agent, bool> = BTreeMap::new();
    // It is not started at all if this machine can make none of those sandboxes.
    let mut support: BTreeMap<Agent, Result<(), LoadFailure>> = BTreeMap::new();
    for spec in &plan.devices {
        for agent in agents_for(spec, &plan.agents).unwrap_or_default() {
            if depends_on_device(&agent, spec) {
                continue;
            }
            if !support.get(&agent).is_some_and(Result::is_ok) {
                support.insert(agent.clone(), check_sandbox(&agent, spec));
            }
            let is_sandboxed_here = testability::sandbox_for(&agent, spec).is_some();
            *is_sandboxed.entry(agent).or_insert(true) &= is_sandboxed_here;
        }
    }
    let (builtin, external): (Vec<Agent>, Vec<Agent>) =
        is_sandboxed.keys().cloned().partition(Agent::is_builtin);
    let loaded = Mutex::new(BTreeMap::new());
    let load_one = |agent: Agent| {
        let subject =
            support[&agent].clone().and_then(|()| load_versions(plan, &agent, is_sandboxed[&agent], None));
        lock(&loaded).insert(agent, subject.map(Arc::new));
    };
    let cores = std::thread::available_parallelism().map_or(2, std::num::NonZero::get);
    run_queues(builtin, external, cores * PROGRAMS_PER_CORE, &plan.stop, &load_one, &mut |_| {});
    loaded.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Loads an agent, and its earlier version if the plan has one.
fn load_versions(
    plan: &Plan,
    agent: &Agent,
    is_sandboxed: bool,
    spec: Option<&DeviceSpec>,
) -> Result<AgentUnderTest, LoadFailure> {
    let load = |agent: &Agent| load_version(plan, agent, is_sandboxed, spec);
    let subject = load(agent).map_err(|failure| match (failure, plan.earlier.get(agent)) {
        // What both versions lack is no fault of the change.
        (LoadFailure::Agent(_), Some(earlier)) if has_same_needs(plan, agent, earlier) => {
            LoadFailure::Machine(MissingNeed::describe(&missing_needs(agent, &plan.environment)))
        }
        (failure, _) => failure,
    })?;
    let earlier = plan.earlier.get(agent).map(load).transpose();
    let earlier = earlier.map_err(|(LoadFailure::Machine(error) | LoadFailure::Agent(error))| {
        LoadFailure::Agent(format!(
            "there is nothing to compare {} with; test it without --against: {error}",
            agent.name()
        ))
    })?;
    Ok(AgentUnderTest { earlier: earlier.map(Arc::new), ..subject })
}

/// Loads one version of an agent. If that fails, it tells a lack of this machine from a fault of the agent.
fn load_version(
    plan: &Plan,
    agent: &Agent,
    is_sandboxed: bool,
    spec: Option<&DeviceSpec>,
) -> Result<AgentUnderTest, LoadFailure> {
    let subject = match spec {
        Some(spec) => {
            AgentUnderTest::load_with_options(agent.clone(), &plan.environment, &plan.options, spec)
        }
        None if is_sandboxed => AgentUnderTest::load_sandboxed(agent.clone(), &plan.environment),
        None => AgentUnderTest::load(agent.clone(), &plan.environment),
    };
    let missing = match &subject {
        // The agents for clouds cannot work without their libraries, and may try for minutes.
        Ok(subject) if is_sandboxed || agent.program().is_some_and(testability::is_confined) => {
            let missing = missing_needs(agent, &subject.environment).into_iter();
            missing.filter(|need| need.python.is_some()).collect()
        }
        // An installed agent that prints no metadata may only lack something on this machine.
        Err(_) if agent.origin().is_none() => missing_needs(agent, &plan.environment),
        _ => Vec::new(),
    };
    if !missing.is_empty() {
        return Err(LoadFailure::Machine(MissingNeed::describe(&missing)));
    }
    subject.map_err(|error| LoadFailure::Agent(error.to_string()))
}

/// Returns whether this machine lacks something that both versions of an agent need.
fn has_same_needs(plan: &Plan, agent: &Agent, earlier: &Agent) -> bool {
    let [now, before] = [agent, earlier].map(|version| missing_needs(version, &plan.environment));
    !now.is_empty() && MissingNeed::describe(&now) == MissingNeed::describe(&before)
}

/// Decides how much to test of an agent on a device. `pairs` are the earlier pairs, and those from index
/// `first` on have this device.
fn choose_extent(
    spec: &DeviceSpec,
    subject: &AgentUnderTest,
    pairs: &[TestPair],
    first: usize,
) -> TestExtent {
    let explicit = protocol::for_device(spec).explicit_options();
    let is_tested_in_full = |pair: &&TestPair| {
        pair.extent == TestExtent::Full && is_same_program(&pair.subject, subject, explicit)
    };
    let (on_other_devices, on_this_device) = pairs.split_at(first.min(pairs.len()));
    let is_tested = |pair: &&TestPair| {
        pair.extent.alias_of().is_none() && is_same_program(&pair.subject, subject, explicit)
    };
    if let Some(twin) = on_this_device.iter().find(is_tested) {
        return TestExtent::Alias(twin.subject.agent.to_string());
    }
    // A device with one plug has so few cases that nothing is left out.
    let has_several_plugs = |spec: &DeviceSpec| spec.plant.plugs.len() > 1;
    let protocol = |spec: &DeviceSpec| spec.faces.first().map(|face| face.protocol().to_owned());
    let has_similar_device =
        |pair: &&TestPair| has_several_plugs(&pair.spec) && protocol(&pair.spec) == protocol(spec);
    match on_other_devices.iter().filter(has_similar_device).find(is_tested_in_full) {
        Some(twin) if has_several_plugs(spec) => TestExtent::Again(twin.spec.id.clone()),
        _ => TestExtent::Full,
    }
}

/// Returns whether the user named this agent. Such an agent is always tested in full.
fn is_named(plan: &Plan, agent: &Agent) -> bool {
    plan.agents.iter().any(|choice| match choice {
        AgentChoice::Named(name) => name == agent.name(),
        AgentChoice::Path(path) => *agent == Agent::External(path.clone()),
        AgentChoice::Exact(exact) => exact == agent,
        AgentChoice::Builtin | AgentChoice::BuiltinNamed(_) | AgentChoice::Found | AgentChoice::Listed(_) => {
            false
        }
    })
}

/// Returns whether two external agents are one program that behaves the same under both names. The defaults
/// of the `explicit` options do not count, because the suites always set those.
fn is_same_program(first: &AgentUnderTest, second: &AgentUnderTest, explicit: &[&str]) -> bool {
    let (Some(first_path), Some(second_path)) = (first.agent.program(), second.agent.program()) else {
        return false;
    };
    // Two versions of an agent may differ only in a file that they load.
    let checksum = |subject: &AgentUnderTest| subject.fingerprint().checksum_without_name();
    if first.library != second.library || checksum(first) != checksum(second) {
        return false;
    }
    let bytes = |path: &Path| std::fs::read(path).ok();
    let comparable = |metadata: &AgentMetadata| {
        let mut metadata = metadata.clone();
        metadata.name.clear();
        metadata.parameters.retain(|key, _| !explicit.contains(&key.as_str()));
        metadata
    };
    comparable(&first.metadata) == comparable(&second.metadata)
        && bytes(first_path).is_some_and(|text| Some(text) == bytes(second_path))
}

/// Returns the agent and the device of a finding.
pub(crate) fn pair_of<'a>(pairs: &'a [TestPair], finding: &Finding) -> Option<&'a TestPair> {
    pairs
        .iter()
        .find(|pair| pair.spec.id == finding.device && pair.subject.agent.to_string() == finding.agent)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::model::metadata::AgentParameter;

    fn subject(folder: &Path, name: &str, text: &str) -> AgentUnderTest {
        let path = folder.join(name);
        std::fs::write(&path, text).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o700)).unwrap();
        AgentUnderTest {
            agent: Agent::External(path),
            metadata: AgentMetadata { name: name.to_owned(), ..AgentMetadata::default() },
            run: fencelab_agents::run,
            environment: crate::model::environment::AgentVariables::default(),
            library: Vec::new(),
            fingerprint: fencelab_exec::fingerprint::AgentFingerprint::default(),
            earlier: None,
            lines: None,
            command: None,
        }
    }

    #[test]
    fn one_program_under_two_names() {
        let folder = tempfile::tempdir().unwrap();
        let one = subject(folder.path(), "fence_one", "#!/bin/sh\n");
        let mut two = subject(folder.path(), "fence_two", "#!/bin/sh\n");
        let is_same =
            |one: &AgentUnderTest, other: &AgentUnderTest| is_same_program(one, other, &["lanplus"]);
        assert!(is_same(&one, &two));
        assert!(!is_same(&one, &subject(folder.path(), "fence_three", "#!/bin/sh\nexit 1\n")));
        let lanplus = AgentParameter { default: Some("1".to_owned()), ..AgentParameter::default() };
        two.metadata.parameters.insert("lanplus".to_owned(), lanplus.clone());
        assert!(is_same(&one, &two));
        two.metadata.parameters.insert("power_wait".to_owned(), lanplus);
        assert!(!is_same(&one, &two), "another default is another behaviour");
    }
}

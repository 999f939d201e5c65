//! Reads the sources of the agents of a run, and aims a comparison at what has changed in them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use fencelab_base::sync::lock;

use crate::check;
use crate::execution::discovery::AgentUnderTest;
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::parallel::run_queues;
use crate::execution::substitutes::ImpostorIndex;
use crate::model::agent::Agent;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::origin::OmittedAgents;
use crate::model::source::{Point, RunTrace};
use crate::model::source_change::SourceChange;
use crate::model::verdict::BreachClass;
use crate::search::executors;
use crate::search::pair::{TestExtent, TestPair};
use crate::search::plan::Plan;
use crate::search::space::SearchSpace;
use fencelab_exec::lines::{FollowedAgent, SourceStore};

/// The most agents that test a change of the library, each on one device.
const CHOSEN_AGENTS: usize = 4;
const PROBES_AT_ONCE: usize = 8;
/// How many calls away from a changed function a run still counts as near it.
const CALL_DEPTH: usize = 4;
/// How many options are counted for the nearness, so that they never outweigh a call.
const OPTION_STEPS: usize = 8;
const LEFT_TO_OTHERS: &str =
    "only the library has changed, and it is tested with other agents that use more of the changed code";

/// Gives each external agent its sources, and its change from the earlier version.
pub(super) fn follow_lines(plan: &Plan, pairs: &mut [TestPair]) {
    let store = SourceStore::new().map_err(|error| error.to_string());
    let follow = |subject: &AgentUnderTest| {
        let store = store.as_ref().map_err(Clone::clone)?;
        store.follow(&subject.agent, &subject.library, &subject.environment)
    };
    let external = pairs.iter().map(|pair| &pair.subject).filter(|subject| !subject.agent.is_builtin());
    let subjects: BTreeMap<Agent, Arc<AgentUnderTest>> =
        external.map(|subject| (subject.agent.clone(), Arc::clone(subject))).collect();
    let followed = Mutex::new(BTreeMap::new());
    let work = |subject: Arc<AgentUnderTest>| {
        let mut lines = follow(&subject);
        let earlier = subject
            .earlier
            .as_deref()
            .map(|earlier| AgentUnderTest { lines: Some(follow(earlier)), ..earlier.clone() });
        if let (Ok(lines), Some(old)) = (&mut lines, earlier.as_ref().and_then(AgentUnderTest::followed)) {
            lines.change = Some(SourceChange::between(&lines.sources, &old.sources));
            let origin = subject.earlier.as_ref().and_then(|earlier| earlier.agent.origin());
            let is_rest_same = origin.is_some_and(|origin| origin.has_same_surroundings);
            lines.is_whole =
                (lines.is_whole && old.is_whole || is_rest_same) && lines.has_same_interpreter(old);
        }
        let new = AgentUnderTest { lines: Some(lines), earlier: earlier.map(Arc::new), ..(*subject).clone() };
        lock(&followed).insert(subject.agent.clone(), Arc::new(new));
    };
    run_queues(subjects.into_values().collect(), Vec::new(), 0, &plan.stop, &work, &mut |_| {});
    let followed = followed.into_inner().unwrap_or_else(PoisonError::into_inner);
    for pair in pairs {
        if let Some(subject) = followed.get(&pair.subject.agent) {
            pair.subject = Arc::clone(subject);
        }
    }
}

/// What the healthy runs of an agent on a device say about its use for a change.
struct Probe {
    /// The index of its pair.
    pair_index: usize,
    protocol: String,
    /// The gravest difference between the two versions in these runs.
    difference: Option<BreachClass>,
    /// How near the runs come to each changed statement. The nearest has the greatest value.
    nearness: BTreeMap<Point, usize>,
}

impl Probe {
    /// A harmless difference, such as a new option, may show everywhere, and says nothing about this pair.
    fn notable_difference(&self) -> Option<BreachClass> {
        self.difference.filter(|class| class.is_failure() || *class == BreachClass::CheckOnHardware)
    }

    /// Returns whether another probe comes nearer to a statement, and as near to all others.
    fn is_farther_than(&self, other: &Probe) -> bool {
        self.nearness != other.nearness
            && self.nearness.iter().all(|(goal, nearness)| Some(nearness) <= other.nearness.get(goal))
    }
}

/// Finds the agents and the devices that reach a change by playing their healthy runs.
pub(super) fn choose_pairs(
    plan: &Plan,
    pairs: &mut Vec<TestPair>,
    processes: &ProcessEnvironment,
    omitted: &mut Vec<OmittedAgents>,
    on_progress: &mut dyn FnMut(f64),
) {
    choose_for_library(plan, pairs, processes, omitted, on_progress);
    if plan.follows_change() {
        rank_devices(plan, pairs, processes, on_progress);
    }
}

/// Marks the devices that are far from the change, or meet it just as an earlier one does.
/// A pair that is worse goes first, because it ends the run.
fn rank_devices(
    plan: &Plan,
    pairs: &mut [TestPair],
    processes: &ProcessEnvironment,
    on_progress: &mut dyn FnMut(f64),
) {
    let agents = Vec::from_iter(pairs.iter().map(|pair| pair.subject.agent.clone()));
    let candidates = (0..pairs.len()).filter(|index| {
        let TestPair { subject, extent, .. } = &pairs[*index];
        let has_known_change =
            subject.followed().is_some_and(|agent| agent.is_whole && agent.change.is_some());
        has_known_change
            && extent.alias_of().is_none()
            && agents.iter().filter(|it| **it == subject.agent).count() > 1
    });
    let probes = probe_all(plan, pairs, candidates.collect(), processes, on_progress);

    for probe in &probes {
        let mut others = probes.iter().filter(|other| agents[other.pair_index] == agents[probe.pair_index]);
        pairs[probe.pair_index].is_far =
            probe.notable_difference().is_none() && others.any(|other| probe.is_farther_than(other));
    }
    for (number, probe) in probes.iter().enumerate() {
        let twins = Vec::from_iter(probes[..number].iter().filter(|other| {
            agents[other.pair_index] == agents[probe.pair_index]
                && (&other.protocol, &other.nearness) == (&probe.protocol, &probe.nearness)
        }));
        pairs[probe.pair_index].is_twin = twins.iter().any(|twin| twin.difference == probe.difference);

        if probe.difference.is_none()
            && let Some(twin) = twins.iter().find(|twin| pairs[twin.pair_index].extent == TestExtent::Full)
        {
            pairs[probe.pair_index].extent = TestExtent::Again(pairs[twin.pair_index].spec.id.clone());
        }
    }
    if let Some(worse) = probes.iter().find(|probe| probe.difference.is_some_and(BreachClass::is_failure)) {
        pairs[..=worse.pair_index].rotate_right(1);
    }
}

/// Probes the pairs with these indices. If a failure ends the run, it stops after the first that is worse.
fn probe_all(
    plan: &Plan,
    pairs: &[TestPair],
    candidates: Vec<usize>,
    processes: &ProcessEnvironment,
    on_progress: &mut dyn FnMut(f64),
) -> Vec<Probe> {
    if candidates.is_empty() {
        return Vec::new();
    }

    let probes = Mutex::new(BTreeMap::new());
    let last = AtomicUsize::new(usize::MAX);
    let work = |index: usize| {
        if index <= last.load(Ordering::SeqCst)
            && let Some(probe) = probe(plan, index, &pairs[index], processes)
        {
            if pairs[index].ends_run_if_worse && probe.difference.is_some_and(BreachClass::is_failure) {
                last.fetch_min(index, Ordering::SeqCst);
            }
            lock(&probes).insert(index, probe);
        }
    };
    run_queues(Vec::new(), candidates, plan.concurrency.min(PROBES_AT_ONCE), &plan.stop, &work, on_progress);

    // Later probes may or may not have begun.
    let probes = probes.into_inner().unwrap_or_else(PoisonError::into_inner).into_values();
    probes.filter(|probe| probe.pair_index <= last.load(Ordering::SeqCst)).collect()
}

/// Of the agents in which only the library has changed, keeps the few that come nearest to the change, each on one device.
fn choose_for_library(
    plan: &Plan,
    pairs: &mut Vec<TestPair>,
    processes: &ProcessEnvironment,
    omitted: &mut Vec<OmittedAgents>,
    on_progress: &mut dyn FnMut(f64),
) {
    if !plan.chooses_agents || pairs.iter().filter(|pair| has_only_library_change(pair)).count() < 2 {
        return;
    }
    // Each agent is probed on its first device only.
    let mut seen = BTreeSet::new();
    let is_candidate = |pair: &TestPair| pair.extent.alias_of().is_none() && has_only_library_change(pair);
    let candidates = (0..pairs.len())
        .filter(|index| is_candidate(&pairs[*index]) && seen.insert(&pairs[*index].subject.agent));
    let chosen = choose(probe_all(plan, pairs, candidates.collect(), processes, on_progress));
    // Without any agent that works here, all of them say why.
    if chosen.is_empty() {
        return;
    }
    let agents = BTreeSet::from_iter(chosen.iter().map(|index| pairs[*index].subject.agent.clone()));
    let mut numbered = Vec::from_iter(std::mem::take(pairs).into_iter().enumerate());
    // The chosen pairs go to the end. Among them the most revealing comes first, because a failure ends the comparison.
    numbered.sort_by_key(|(index, _)| chosen.iter().position(|other| other == index));
    for (index, mut pair) in numbered {
        if chosen.contains(&index) {
            pair.extent = TestExtent::Full;
        } else if has_only_library_change(&pair) {
            if !agents.contains(&pair.subject.agent) {
                OmittedAgents::add(omitted, LEFT_TO_OTHERS, pair.subject.agent.name());
            }
            continue;
        }
        pairs.push(pair);
    }
}

/// Returns whether the change of an agent lies entirely in its library.
fn has_only_library_change(pair: &TestPair) -> bool {
    let Some(agent) = pair.subject.followed() else { return false };
    let Some(change) = &agent.change else { return false };
    agent.is_whole && !change.is_empty() && change.gates.iter().all(|gate| !agent.sources.is_own(*gate))
}

/// Plays the healthy runs of a pair. Returns `None` if the earlier version does not reach the device.
fn probe(plan: &Plan, pair_index: usize, pair: &TestPair, processes: &ProcessEnvironment) -> Option<Probe> {
    let TestPair { spec, subject, .. } = pair;
    let executor = executors::for_agent(Some(processes), Arc::clone(spec), Arc::clone(subject), &plan.stop)?;
    let replay = Plan { faults: Some(Vec::new()), ..plan.clone() };
    let space = SearchSpace::new(spec, subject, &replay, &mut ImpostorIndex::default()).ok()?;
    let mut reached = BTreeSet::new();
    let mut works = false;
    let mut difference = None;
    let others = [Action::Metadata, Action::Monitor, Action::ListStatus].into_iter();
    let others = others
        .filter(|action| subject.metadata.actions.contains(action))
        .map(|action| Case { action, ..space.base_case() });
    for case in space.one_for_each_action().into_iter().chain(others) {
        let played = executor.play(&case, RequiredRuns::Once, true)?;
        works |= played.earlier.as_ref()?.played.run.made_contact;
        let breaches = check::judge(&played, &case, &subject.metadata)
            .into_iter()
            .filter_map(|(_, result)| result.into_breach());
        difference = breaches.map(|breach| breach.class).chain(difference).min();
        reached.extend(played.run.trace().into_iter().flat_map(RunTrace::points));
    }
    let agent = subject.followed()?;
    let nearness =
        agent.change.as_ref()?.gates.iter().map(|gate| (*gate, nearness(agent, subject, &reached, *gate)));
    works.then(|| Probe {
        pair_index,
        protocol: space.protocol.clone(),
        difference,
        nearness: nearness.collect(),
    })
}

/// Returns how near runs have come to a statement: by the calls between them, and then by the options of its function that the
/// agent has.
///
/// A greater value is nearer. Each call fewer adds [`OPTION_STEPS`], and each option adds 1. `calls` is 0 if the statement was
/// reached, 1 if its function was entered, 2 if a caller of that function was, and so on.
fn nearness(
    agent: &FollowedAgent,
    subject: &AgentUnderTest,
    reached: &BTreeSet<Point>,
    goal: Point,
) -> usize {
    let statements = || agent.sources.files().flat_map(|file| &file.statements);
    let function = agent.sources.statement(goal).and_then(|statement| statement.function.as_ref());
    let entered = reached.iter().filter_map(|point| agent.sources.statement(*point)?.function.as_ref());
    let entered = BTreeSet::from_iter(entered);

    // Go up from the function of the goal to its callers, until one of them has been entered.
    let mut callers = BTreeSet::from_iter(function);
    let mut calls = CALL_DEPTH + 1;
    for depth in 1..=CALL_DEPTH {
        if !callers.is_disjoint(&entered) {
            calls = depth;
            break;
        }
        let calling =
            statements().filter(|statement| statement.names.iter().any(|name| callers.contains(name)));
        callers = calling.filter_map(|statement| statement.function.as_ref()).collect();
    }
    if reached.contains(&goal) {
        calls = 0;
    }

    // Count the options of the agent that the function names.
    let texts = BTreeSet::from_iter(
        statements()
            .filter(|statement| statement.function.as_ref() == function)
            .flat_map(|statement| &statement.texts),
    );
    let long_options = subject.metadata.parameters.values().filter_map(|parameter| parameter.long.as_ref());
    let options = BTreeSet::from_iter(long_options.filter(|long| texts.contains(&format!("--{long}")))).len();
    (CALL_DEPTH + 1 - calls) * OPTION_STEPS + options.min(OPTION_STEPS - 1)
}

/// What a probe adds to those that have been chosen. The fields are compared in this order, and the greatest value is the best.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
struct ProbeValue {
    /// The gravest difference between the two versions, unless it is harmless.
    difference: Option<Reverse<BreachClass>>,
    /// How much nearer it comes to the changed statements than the chosen ones do.
    gain: usize,
    /// How near it comes to them by calls alone.
    nearness_by_calls: usize,
    is_new_protocol: bool,
    /// The earlier pair wins a tie.
    pair_index: Reverse<usize>,
}

impl ProbeValue {
    fn new(probe: &Probe, chosen: &[Probe]) -> Self {
        let mut gain = 0;
        for (goal, nearness) in &probe.nearness {
            let best_so_far =
                chosen.iter().filter_map(|other| other.nearness.get(goal)).max().copied().unwrap_or(0);
            gain += nearness.saturating_sub(best_so_far);
        }
        ProbeValue {
            difference: probe.notable_difference().map(Reverse),
            gain,
            nearness_by_calls: probe.nearness.values().map(|nearness| nearness / OPTION_STEPS).sum(),
            is_new_protocol: chosen.iter().all(|other| other.protocol != probe.protocol),
            pair_index: Reverse(probe.pair_index),
        }
    }
}

/// Repeatedly takes the probe that adds most, while any adds something. Returns the indices of the pairs of those probes.
fn choose(mut probes: Vec<Probe>) -> Vec<usize> {
    let mut chosen: Vec<Probe> = Vec::new();
    while chosen.len() < CHOSEN_AGENTS {
        let Some(best) = (0..probes.len()).max_by_key(|index| ProbeValue::new(&probes[*index], &chosen))
        else {
            break;
        };
        chosen.push(probes.swap_remove(best));
        probes.retain(|probe| {
            let value = ProbeValue::new(probe, &chosen);
            let is_as_near = !chosen.iter().any(|other| probe.is_farther_than(other));
            value.gain > 0 || value.is_new_protocol && (is_as_near || value.difference.is_some())
        });
    }
    chosen.into_iter().map(|probe| probe.pair_index).collect()
}

//! Tries the virtual clock itself: whether it can govern an agent, and whether a case ends on it as it does in real time.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::Power;
use fencelab_devices::fault::RequestKind;

use crate::execution::agent_runner::StartMode;
use crate::execution::executor::CaseExecutor;
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::parallel::run_queues;
use crate::execution::substitutes::ImpostorIndex;
use crate::model::case::{Action, Case};
use crate::model::case_runs::{RequiredRuns, RunClock};
use crate::model::run::AgentRun;
use crate::model::timeline::ChangeCause;
use crate::search::pair::{TestPair, load_pairs};
use crate::search::plan::Plan;
use crate::search::space::SearchSpace;
use crate::search::{case_set, executors, shares};
use fencelab_base::fnv;

/// The number of devices of one agent from which cases are drawn.
const DEVICES_PER_AGENT: usize = 4;

/// One case that was played under both clocks.
#[derive(Debug)]
pub struct ClockComparison {
    /// The agent's name.
    pub agent: String,
    /// The device's id.
    pub device: String,
    /// The case.
    pub case: Case,
    /// How the first run came about. If that was in real time, the comparison says nothing.
    pub clock: RunClock,
    /// The run as a search plays or derives it.
    pub searched: AgentRun,
    /// The run of an ordinary start in real time.
    pub ordinary: AgentRun,
}

/// The extent to which two runs of a case agree.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum ClockAgreement {
    /// The exit code, each request and each move of a plug are the same.
    Same,
    /// The agent has only repeated its requests a different number of times. In real time its tools need time to start, so fewer
    /// polls fit into a wait.
    OtherRepetitions,
    /// Only one run has the agent's last request. An agent that ends its tool without waiting for the answer to its logout may
    /// be quicker than that tool in real time.
    OtherLogout,
    /// The exit code and the moves are the same, and the requests are not.
    OtherRequests,
    /// The exit code or a move differs.
    OtherResult,
}

impl ClockAgreement {
    /// Returns whether the runs differ in more than the speed of the agent's tools explains.
    #[must_use]
    pub fn is_difference(self) -> bool {
        match self {
            ClockAgreement::Same | ClockAgreement::OtherRepetitions | ClockAgreement::OtherLogout => false,
            ClockAgreement::OtherRequests | ClockAgreement::OtherResult => true,
        }
    }
}

impl ClockComparison {
    /// Compares the two runs.
    #[must_use]
    pub fn agreement(&self) -> ClockAgreement {
        let [searched, ordinary] = [&self.searched, &self.ordinary];
        if searched.exit != ordinary.exit || moves(searched) != moves(ordinary) {
            ClockAgreement::OtherResult
        } else if requests(searched) == requests(ordinary) {
            ClockAgreement::Same
        } else if first_of_each(requests(searched)) == first_of_each(requests(ordinary)) {
            ClockAgreement::OtherRepetitions
        } else if is_all_but_logout(searched, ordinary) || is_all_but_logout(ordinary, searched) {
            ClockAgreement::OtherLogout
        } else {
            ClockAgreement::OtherRequests
        }
    }
}

/// Returns the changes of the plugs without their times, for the target and for its neighbour.
fn moves(run: &AgentRun) -> [Vec<(&str, Power, ChangeCause)>; 2] {
    [&run.target, &run.neighbour].map(|timeline| {
        timeline.changes.iter().map(|change| (change.plug.as_str(), change.power, change.by)).collect()
    })
}

/// Returns the requests without their digits, because ids of sessions and tasks differ from run to run. The moves show the plugs.
fn requests(run: &AgentRun) -> Vec<(RequestKind, String)> {
    let all = run.requests.iter().chain(&run.strayed);
    all.map(|request| (request.kind, request.request.replace(|letter: char| letter.is_ascii_digit(), "")))
        .collect()
}

fn is_all_but_logout(shorter: &AgentRun, longer: &AgentRun) -> bool {
    let mut all = requests(longer);
    all.pop();
    longer.requests.last().is_some_and(|last| last.effects.is_empty())
        && first_of_each(all) == first_of_each(requests(shorter))
}

/// Removes all repetitions of an item.
fn first_of_each<T: PartialEq>(all: Vec<T>) -> Vec<T> {
    let mut firsts = Vec::new();
    for item in all {
        if !firsts.contains(&item) {
            firsts.push(item);
        }
    }
    firsts
}

/// Returns the pairs of each external agent that can be tested here, in the order of the plan's devices.
fn pairs_by_agent(plan: &Plan) -> BTreeMap<String, Vec<TestPair>> {
    let mut agents: BTreeMap<String, Vec<TestPair>> = BTreeMap::new();
    for pair in load_pairs(plan, &|_, _| false, &mut Vec::new(), &mut Vec::new()) {
        if !pair.subject.agent.is_builtin() {
            agents.entry(pair.subject.agent.name().to_owned()).or_default().push(pair);
        }
    }
    agents
}

fn executor<'a>(
    plan: &Plan,
    pair: &TestPair,
    processes: &'a ProcessEnvironment,
) -> Option<Box<dyn CaseExecutor + 'a>> {
    executors::for_agent(Some(processes), Arc::clone(&pair.spec), Arc::clone(&pair.subject), &plan.stop)
}

/// Plays a healthy `off` of each external agent on its first device. Returns the clock that it ran on, by the agent's name.
///
/// # Errors
/// When the machine refuses what is needed to start programs.
pub fn find_clocks(plan: &Plan) -> io::Result<BTreeMap<String, RunClock>> {
    // One run of each agent does not pay for a warm interpreter.
    let processes = ProcessEnvironment::new(false, plan.real_time)?;
    let clocks = Mutex::new(BTreeMap::new());
    let find = |pair: &TestPair| {
        let space = SearchSpace::new(&pair.spec, &pair.subject, plan, &mut ImpostorIndex::default()).ok()?;
        let case = space.case(Action::Off, Power::On, &[]);
        Some(executor(plan, pair, &processes)?.play(&case, RequiredRuns::Once, false)?.clock)
    };
    let work = |(agent, pairs): (String, Vec<TestPair>)| {
        if let Some(clock) = pairs.iter().find_map(find) {
            lock(&clocks).insert(agent, clock);
        }
    };
    let agents = pairs_by_agent(plan).into_iter().collect();
    run_queues(Vec::new(), agents, plan.concurrency, &plan.stop, &work, &mut |_| {});
    Ok(clocks.into_inner().unwrap_or_else(PoisonError::into_inner))
}

/// Draws `count` cases of the complete sets, equally many for each external program, and plays each under both clocks. A case that
/// takes more virtual time than `longest` is left out.
///
/// # Errors
/// When the machine refuses what is needed to start programs.
pub fn compare_clocks(
    plan: &Plan,
    count: u64,
    longest: Duration,
    on_case: &(dyn Fn(ClockComparison) + Sync),
) -> io::Result<()> {
    let processes = ProcessEnvironment::new(plan.warm, false)?;
    let shuffle_key = |text: &str| fnv::extend(plan.seed, text.as_bytes()).rotate_left(32);
    let mut agents = Vec::from_iter(pairs_by_agent(plan).into_values());
    for pairs in &mut agents {
        pairs.retain(|pair| pair.extent.alias_of().is_none());
        pairs.sort_by_key(|pair| shuffle_key(&pair.spec.id));
        pairs.truncate(DEVICES_PER_AGENT);
    }
    agents.retain(|pairs| !pairs.is_empty());
    let mut impostors = ImpostorIndex::default();
    let mut drawn = Vec::new();
    for (index, pairs) in agents.iter().enumerate() {
        let mut cases = Vec::new();
        for pair in pairs {
            let Ok(space) = SearchSpace::new(&pair.spec, &pair.subject, plan, &mut impostors) else {
                continue;
            };
            cases.extend(case_set::list_cases(&space, &pair.spec).into_iter().map(|case| (pair, case)));
        }
        cases.sort_by_cached_key(|(pair, case)| shuffle_key(&format!("{case:?} {}", pair.spec.id)));
        cases.truncate(usize::try_from(shares::share(count, index, agents.len())).unwrap_or(usize::MAX));
        drawn.extend(cases);
    }
    let compare = |(pair, case): (&TestPair, Case)| {
        let executor = executor(plan, pair, &processes)?;
        // A search knows the run without the faults, and derives from it what it can.
        executor.play(&Case { faults: Vec::new(), ..case.clone() }, RequiredRuns::Once, false)?;
        let searched = executor.play(&case, RequiredRuns::Once, false)?;
        if searched.run.took() > longest {
            return None;
        }
        let ordinary = executor.play_ordinarily(&case, RequiredRuns::Once, StartMode::Cold)?.run;
        let (agent, device) = (pair.subject.agent.name().to_owned(), pair.spec.id.clone());
        Some(ClockComparison { agent, device, case, clock: searched.clock, searched: searched.run, ordinary })
    };
    let work = |task| {
        if let Some(comparison) = compare(task) {
            on_case(comparison);
        }
    };
    run_queues(Vec::new(), drawn, plan.concurrency, &plan.stop, &work, &mut |_| {});
    Ok(())
}

//! The conformance suite: what an agent advertises works on a healthy device, however it is called, and only with the right
//! credentials.

mod tasks;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use fencelab_base::sync::lock;
use fencelab_devices::DeviceSpec;

use crate::check::{
    bounded, credentials, every_action, no_leak, origin, parity, require_contact, right_plug, symptom,
    versions,
};
use crate::execution::executor::CaseExecutor;
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::parallel::run_queues;
use crate::model::case::{Case, LoginKind, OptionMode, SWITCH};
use crate::model::case_runs::{PlayedCase, RequiredRuns, RunClock};
use crate::model::cell::ReportCell;
use crate::model::connection::ConnectionDetails;
use crate::model::coverage::{BrokenChecks, CaseCoverage, CaseKey};
use crate::model::finding::{Finding, Repetition};
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::protocol;
use crate::model::run::AgentRun;
use crate::model::suite::{CREDENTIALS, Suite};
use crate::model::time_limits::TimeLimits;
use crate::model::unrecorded::UnjudgedCase;
use crate::model::verdict::{Breach, BreachClass, CheckResult};
use crate::runner::missing_plug::{self, MissingPlugResult};
use crate::runner::plug_trial::{self, TrialResult};
use crate::search::diagnosis::{self, FailingRun};
use crate::search::evidence::{BreachRate, FindingFacts};
use crate::search::executors;
use crate::search::old_weakness;
use crate::search::pair::{TestExtent, TestPair};
use crate::search::plan::{Plan, RunProgress};

pub(crate) use tasks::{ConformanceTask, tasks};

/// The checks of this suite, in the order of the report.
const CHECKS: [&str; 6] = [
    Property::EveryAction.name(),
    Property::Parity.name(),
    Property::Bounded.name(),
    Property::RightPlug.name(),
    Property::NoLeak.name(),
    CREDENTIALS,
];

/// The number of failing tasks after which a comparison has no more to learn.
const FAILING_TASKS: usize = 4;
const ENDED_EARLY: &str = "the run ended early, because other cases had already failed";

/// Returns whether a finding of this suite makes the search unnecessary. An agent that fails on a healthy device fails nearly everywhere.
pub(super) fn ends_the_run(plan: &Plan, pairs: &[TestPair], finding: &Finding) -> bool {
    // The author of a new agent learns more from a short search.
    let is_worse = finding.class.is_failure()
        && plan.earlier.keys().any(|agent| agent.to_string() == finding.agent)
        && pairs.iter().any(|it| it.ends_run_if_worse && it.subject.agent.to_string() == finding.agent);
    plan.ends_when_worse() && (is_worse || plan.first && plan.fails(finding))
}

/// The results of this suite for one agent on one device.
pub(crate) struct ConformanceResults {
    pub(crate) cells: Vec<ReportCell>,
    pub(crate) coverage: CaseCoverage,
}

/// The result of one task for each check.
pub(crate) struct TaskResult {
    outcomes: Vec<CheckOutcome>,
    took: std::time::Duration,
    /// `None` if the run cannot show that a breach is gone.
    key: Option<CaseKey>,
    made_contact: bool,
    unjudged: Option<UnjudgedCase>,
    /// `None` for a built-in agent.
    clock: Option<RunClock>,
}

impl TaskResult {
    fn findings(&self) -> impl Iterator<Item = &Finding> {
        self.outcomes.iter().filter_map(|outcome| outcome.finding.as_ref())
    }
}

/// The result of one check of a task.
struct CheckOutcome {
    check: &'static str,
    result: CheckResult,
    finding: Option<Finding>,
}

/// The position of a task among all tasks of the suite.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
struct TaskPlace {
    /// The index of its pair.
    pair: usize,
    /// Its index among the tasks of that pair.
    task: usize,
}

/// Plays the conformance suite. Built-in and external agents run in parallel, as far as the plan allows. `done` holds the numbers
/// of cases and findings of the earlier suites.
///
/// A comparison may end after its first few failing tasks. These are counted in the order of the list, and later tasks are
/// dropped even if they were played, so that timing does not change the report.
pub(crate) fn run(
    plan: &Plan,
    pairs: &[TestPair],
    processes: Option<&ProcessEnvironment>,
    on_progress: &mut dyn FnMut(&RunProgress),
    done: (u64, u64),
) -> (Vec<ReportCell>, Vec<CaseCoverage>) {
    // The results are kept in the order of their tasks, so that it does not matter which one ends first.
    let played: Mutex<BTreeMap<TaskPlace, TaskResult>> = Mutex::default();
    let mut builtin = Vec::new();
    let mut external = Vec::new();
    for (pair_index, pair) in pairs.iter().enumerate() {
        let tasks = tasks(plan, pair)
            .into_iter()
            .enumerate()
            .map(|(number, task)| (TaskPlace { pair: pair_index, task: number }, task));
        if pair.subject.agent.is_builtin() { builtin.extend(tasks) } else { external.extend(tasks) }
    }
    let doing = Mutex::new(String::new());
    let failing = Mutex::new(BTreeSet::new());
    // The place after which no task matters, once enough tasks have failed.
    let last = Mutex::new(TaskPlace { pair: usize::MAX, task: 0 });
    let work = |(place, task): (TaskPlace, ConformanceTask)| {
        let Some(TestPair { spec, subject, .. }) = pairs.get(place.pair) else { return };
        if place > *lock(&last) {
            return;
        }
        *lock(&doing) = format!("{} on {}", subject.agent, spec.id);
        let executor = executors::for_agent(processes, Arc::clone(spec), Arc::clone(subject), &plan.stop);
        let Some(result) = executor.and_then(|executor| play_task(plan, executor.as_ref(), &task)) else {
            return;
        };
        if result.findings().any(|finding| ends_the_run(plan, pairs, finding)) {
            let mut failing = lock(&failing);
            failing.insert(place);
            let needed_failures = if plan.first { 1 } else { FAILING_TASKS };
            if let Some(last_needed) = failing.iter().nth(needed_failures - 1) {
                *lock(&last) = *last_needed;
            }
        }
        lock(&played).insert(place, result);
    };

    // A task that has begun is played to its end, so a run that may end early begins only as many as can run.
    let cores = std::thread::available_parallelism().map_or(2, std::num::NonZero::get);
    let width = if plan.ends_when_worse() && !plan.real_time {
        plan.concurrency.min(2 * cores)
    } else {
        plan.concurrency
    };
    run_queues(builtin, external, width, &plan.stop, &work, &mut |share| {
        let (mut cases, mut findings) = done;
        for result in lock(&played).values() {
            cases += 1;
            findings += u64::from(result.findings().next().is_some());
        }
        let doing = lock(&doing).clone();
        on_progress(&RunProgress {
            suite: Suite::Conformance,
            doing,
            cases,
            planned: None,
            findings,
            done: share,
            left: None,
        });
    });

    let mut cells = Vec::new();
    let mut coverage = Vec::new();
    let last = *lock(&last);
    let played = played.into_inner().unwrap_or_else(PoisonError::into_inner);
    // Later tasks may or may not have ended.
    let mut played = played.into_iter().filter(|(place, _)| *place <= last).peekable();
    for (pair_index, pair) in pairs.iter().enumerate() {
        let mut results = ConformanceResults::new(pair);
        while let Some((_, task)) = played.next_if(|(place, _)| place.pair == pair_index) {
            results.add(task);
        }
        if pair_index >= last.pair {
            for cell in &mut results.cells {
                cell.explain_only(ENDED_EARLY);
            }
        } else {
            results.add_plug_trial(plan, pair, processes);
            results.add_missing_plug(plan, pair, processes);
            results.explain(&pair.extent, plan.stop.is_requested());
        }
        cells.extend(results.cells);
        coverage.push(results.coverage);
    }
    (cells, coverage)
}

/// Plays a task and runs the checks on it. Returns `None` if it could not be played.
pub(crate) fn play_task(
    plan: &Plan,
    executor: &dyn CaseExecutor,
    task: &ConformanceTask,
) -> Option<TaskResult> {
    let begun = Instant::now();
    let case = &task.case;
    let played = executor.play(case, task.needs, true)?;
    let subject = executor.subject();
    let mut results = judge(case, &played, &subject.metadata);
    old_weakness::excuse_uncovered(executor, case, &mut results);

    let mut outcomes = Vec::new();
    for ((check, mode), mut result) in results {
        let run = match &played.other {
            Some(with_arguments) if mode == OptionMode::Argv => with_arguments,
            _ => &played.run,
        };
        // In a comparison, a breach is not put down to a gap in the description.
        if played.earlier.is_none() {
            origin::hint_at_description(case, executor.spec(), run, &mut result);
        }
        let finding = result
            .clone()
            .into_breach()
            .map(|breach| build_finding(plan, executor, task, &played, (check, mode), run, breach));
        let is_offline_comparison = check == Property::SameBehaviour.name() && case.action.is_offline();
        let result = if is_offline_comparison { result } else { require_contact(run, result) };
        outcomes.push(CheckOutcome { check, result, finding });
    }
    let were_tools_unwatched = task.needs == RequiredRuns::WithToolsWatched && played.run.children.is_none();
    let key = if were_tools_unwatched { None } else { Some(case_key(executor, task)) };
    Some(TaskResult {
        unjudged: origin::unjudged(case, &played, outcomes.iter().map(|outcome| &outcome.result)),
        outcomes,
        took: begun.elapsed(),
        key,
        made_contact: played.run.made_contact,
        clock: (!subject.agent.is_builtin()).then_some(played.clock),
    })
}

fn case_key(executor: &dyn CaseExecutor, task: &ConformanceTask) -> CaseKey {
    CaseKey::new(Suite::Conformance, &task.case, &replay_options(executor, &task.case), task.needs)
}

/// Builds the finding for a breach of one check. `run` is the run of `played` that the check has judged.
fn build_finding(
    plan: &Plan,
    executor: &dyn CaseExecutor,
    task: &ConformanceTask,
    played: &PlayedCase,
    (check, mode): CheckedRun,
    run: &AgentRun,
    breach: Breach,
) -> Finding {
    let case = &task.case;
    let spec = executor.spec();
    let subject = executor.subject();

    // A confirmation takes real time, so it has only the run that it needs.
    let is_first_enough = task.needs == RequiredRuns::AlsoWithArguments && mode == OptionMode::Stdin;
    let needs = if is_first_enough { RequiredRuns::Once } else { task.needs };
    let class = breach.class;
    let owned_subject = Arc::clone(subject);
    let repetition = Repetition::new(spec, case, needs, played, move |case, played| {
        let mut results = judge(case, played, &owned_subject.metadata)
            .into_iter()
            .filter(|(checked, _)| *checked == (check, mode));
        results.any(|(_, result)| result.into_breach().is_some_and(|breach| breach.class == class))
    });

    let facts = FindingFacts {
        suite: Suite::Conformance,
        check: Some(check),
        spec,
        actual_spec: spec,
        subject,
        case,
        run,
        breach: breach.clone(),
        rate: BreachRate::ONCE,
        unusual: replay_options(executor, case),
        cases: vec![case_key(executor, task)],
    };
    let repetition = (!subject.agent.is_builtin()).then_some(repetition);
    let mut finding = Finding { repetition, ..facts.into_finding() };

    // Only `parity` needs both runs. Any other check judges one, which is then played alone.
    let is_alone = mode == OptionMode::Argv && check != Property::Parity.name();
    let (case, needs, mode) = if is_alone {
        (&case.with_arguments(), RequiredRuns::Once, OptionMode::Stdin)
    } else {
        (case, needs, mode)
    };
    let judge = &|case: &Case, played: &PlayedCase| {
        let mut results = judge(case, played, &subject.metadata).into_iter();
        results.find(|(checked, _)| *checked == (check, mode))?.1.into_breach()
    };
    let given = &plan.fixed_options();
    let failing = FailingRun { executor, case, needs, played, run, breach: &breach, given, judge };
    diagnosis::add(&mut finding, &failing, &replay_options(executor, case));
    finding
}

/// The name of a check, and the way in which the run that it judged got its options.
type CheckedRun = (&'static str, OptionMode);

/// Runs the checks of this suite. With an earlier version of the agent, only the differences remain.
fn judge(case: &Case, played: &PlayedCase, metadata: &AgentMetadata) -> Vec<(CheckedRun, CheckResult)> {
    let mut results = check_runs(case, played, metadata);
    if let Some(earlier) = &played.earlier {
        let before = check_runs(case, &earlier.played, &earlier.metadata);
        let mut behaviour = versions::keep_differences(case, played, earlier, &mut results, before);
        origin::apply_to_comparison(case, played, &mut behaviour);
        results.push(((Property::SameBehaviour.name(), OptionMode::Stdin), behaviour));
    }
    results
}

/// Runs the checks of this suite on the runs of one version of an agent.
fn check_runs(case: &Case, played: &PlayedCase, metadata: &AgentMetadata) -> Vec<(CheckedRun, CheckResult)> {
    let run = &played.run;
    let mut results = Vec::new();
    let mut add = |check, mode, mut result| {
        let judged = played.other.as_ref().filter(|_| mode == OptionMode::Argv).unwrap_or(run);
        symptom::add(&mut result, case, judged, case.login == LoginKind::Right);
        origin::apply(case, &played.spec, judged, &mut result);
        results.push(((check, mode), result));
    };
    if case.login == LoginKind::Right {
        add(Property::EveryAction.name(), OptionMode::Stdin, check_action(case, run));
        add(
            Property::Bounded.name(),
            OptionMode::Stdin,
            bounded::check(case, &time_limits(&played.spec, case, metadata), run),
        );
        add(Property::RightPlug.name(), OptionMode::Stdin, right_plug::check(case, run));
    } else {
        add(CREDENTIALS, OptionMode::Stdin, credentials::check(case, run));
    }
    add(Property::NoLeak.name(), OptionMode::Stdin, no_leak::check(run));
    if let Some(other) = &played.other {
        add(Property::EveryAction.name(), OptionMode::Argv, check_action(&case.with_arguments(), other));
        add(
            Property::Parity.name(),
            OptionMode::Argv,
            parity::check(case, protocol::request_flow(&played.spec), other, run),
        );
        add(Property::NoLeak.name(), OptionMode::Argv, no_leak::check(other));
    }
    results
}

/// Checks that the action works, unless the options of the case give the agent a reason to refuse the device.
fn check_action(case: &Case, run: &AgentRun) -> CheckResult {
    let result = every_action::check(case, run);
    let is_refusal = result.clone().into_breach().is_some_and(|breach| breach.class == BreachClass::Refusal);
    if is_refusal && !ConnectionDetails::must_connect(case) {
        return CheckResult::not_exercised(
            "with these options, the agent may refuse the device's certificate",
        );
    }
    result
}

fn time_limits(spec: &DeviceSpec, case: &Case, metadata: &AgentMetadata) -> TimeLimits {
    TimeLimits::new(case, &metadata.defaults(), protocol::for_device(spec).exchange_counts(spec, false))
}

/// Returns the options that a replay must give: those that differ from the usual ones.
fn replay_options(executor: &dyn CaseExecutor, case: &Case) -> BTreeMap<String, String> {
    let usual = protocol::for_device(executor.spec()).options(&executor.subject().metadata);
    let is_unusual = |(key, value): &(&String, &String)| usual.get(*key) != Some(*value) && *key != SWITCH;
    case.options.iter().filter(is_unusual).map(|(k, v)| (k.clone(), v.clone())).collect()
}

/// Returns whether two findings of one check show the same class of breach in the same kind of call.
fn is_same_kind(first: &Finding, second: &Finding) -> bool {
    first.class == second.class
        && first.symptom == second.symptom
        && first.cause_key == second.cause_key
        && first.action == second.action
        && first.power == second.power
        && (first.plugs.len() > 1) == (second.plugs.len() > 1)
        && first.options == second.options
}

impl ConformanceResults {
    /// Returns the results before anything was tried.
    pub(crate) fn new(pair: &TestPair) -> Self {
        let label = pair.subject.agent.to_string();
        let device = &pair.spec.id;
        let comparison = pair.subject.earlier.as_ref().map(|_| Property::SameBehaviour.name());
        let cells = CHECKS
            .into_iter()
            .chain(comparison)
            .map(|check| ReportCell::new(&label, device, Suite::Conformance, check))
            .collect();
        ConformanceResults { cells, coverage: CaseCoverage::new(&label, device) }
    }

    /// Adds the result of a task.
    pub(crate) fn add(&mut self, task: TaskResult) {
        let breaches: BrokenChecks =
            task.findings().map(|finding| (finding.check.clone(), finding.class)).collect();
        let TaskResult { outcomes, took, key, made_contact, unjudged, clock } = task;
        if let Some(clock) = &clock {
            self.coverage.count_clock(clock);
        }
        let is_observed =
            outcomes.iter().any(|outcome| !matches!(outcome.result, CheckResult::NotObserved(_)));
        if is_observed && let Some(key) = key {
            self.coverage.record(key, breaches);
        }
        self.coverage.made_contact |= made_contact;
        self.coverage.unjudged.add(unjudged);
        for (index, CheckOutcome { check, result, finding }) in outcomes.into_iter().enumerate() {
            let Some(cell) = self.cells.iter_mut().find(|cell| cell.check == check) else { continue };
            cell.record(&result);
            // The case belongs to the first of its checks, so that the sum over all cells is the number of cases.
            if index == 0 {
                cell.cases += 1;
                cell.took += took;
            }
            // One finding for each class and each kind of call is enough.
            if let Some(finding) = finding
                && !cell.findings.iter().any(|other| is_same_kind(other, &finding))
            {
                cell.findings.push(finding);
            }
        }
    }

    /// Compares the calls for two plugs, unless a case has shown a wrong plug already.
    fn add_plug_trial(&mut self, plan: &Plan, pair: &TestPair, processes: Option<&ProcessEnvironment>) {
        let check = Property::RightPlug.name();
        let Some(cell) = self.cells.iter().find(|cell| cell.check == check) else { return };
        if plan.stop.is_requested() || cell.findings.iter().any(|it| it.class == BreachClass::WrongPlug) {
            return;
        }

        match plug_trial::run(plan, pair, processes) {
            None => {}
            Some(TrialResult::Follows(plug)) => {
                self.coverage.second_plug = Some(plug);
                self.coverage.record(plug_trial::case_key(), BrokenChecks::new());
            }
            Some(TrialResult::Unproved(plug)) => self.coverage.only_plug = Some(plug),
            Some(TrialResult::Broken(finding)) => self.add_plug_finding(plug_trial::case_key(), *finding),
        }
    }

    /// Asks for a plug that does not exist, if only a recording has the device's answer to that.
    fn add_missing_plug(&mut self, plan: &Plan, pair: &TestPair, processes: Option<&ProcessEnvironment>) {
        if plan.stop.is_requested() {
            return;
        }

        let key = missing_plug::case_key();
        match missing_plug::run(plan, pair, processes) {
            None => {}
            Some(MissingPlugResult::Passed) => self.coverage.record(key, BrokenChecks::new()),
            Some(MissingPlugResult::FalseOff(finding)) => self.add_plug_finding(key, *finding),
        }
    }

    fn add_plug_finding(&mut self, key: CaseKey, finding: Finding) {
        let Some(cell) = self.cells.iter_mut().find(|cell| cell.check == finding.check) else { return };
        cell.record(&CheckResult::broken(Property::RightPlug, finding.class, &finding.evidence));
        self.coverage.record(key, [(finding.check.clone(), finding.class)].into());
        cell.findings.push(finding);
    }

    /// Gives each check that was not observed its reason.
    pub(crate) fn explain(&mut self, extent: &TestExtent, is_interrupted: bool) {
        for cell in self.cells.iter_mut().filter(|cell| cell.judged == 0) {
            match extent {
                _ if is_interrupted => cell.explain_only("interrupted"),
                TestExtent::Alias(other) => {
                    cell.skip(&format!("the same program as {other}, which is tested"))
                }
                _ if cell.was_tried() => cell.explain(""),
                TestExtent::Again(device) => {
                    cell.skip(&format!("this check does not depend on the device, and has run on {device}"))
                }
                TestExtent::Full => cell.skip("the agent has no action or option for this check"),
            }
        }
    }
}

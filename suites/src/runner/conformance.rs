//! The conformance suite: what an agent advertises works on a healthy device, however it is called, and only with the right
//! credentials.

mod tasks;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use crate::check::{bounded, credentials, every_action, no_leak, parity, require_contact, right_plug};
use crate::exec::executor::CaseExecutor;
use crate::exec::loopback::ProcessEnvironment;
use crate::exec::parallel::{lock, run_queues};
use crate::exec::throttle::StartThrottle;
use crate::model::case::{Case, LoginKind, SWITCH};
use crate::model::case_runs::RequiredRuns;
use crate::model::cell::{ReportCell, totals};
use crate::model::coverage::{BrokenChecks, CaseCoverage, CaseKey};
use crate::model::finding::Finding;
use crate::model::protocol;
use crate::model::run::AgentRun;
use crate::model::suite::{CREDENTIALS, Suite};
use crate::model::time_limits::TimeLimits;
use crate::model::verdict::{BreachClass, CheckResult};
use crate::search::evidence::FindingFacts;
use crate::search::executors;
use crate::search::pair::{TestExtent, TestPair};
use crate::search::plan::{Plan, RunProgress};

pub(crate) use tasks::{ConformanceTask, tasks};

/// The checks of this suite, in the order of the report.
const CHECKS: [&str; 6] = ["every-action", "parity", "bounded", "right-plug", "no-leak", CREDENTIALS];

/// The results of this suite for one agent on one device.
pub(crate) struct ConformanceResults {
    pub(crate) cells: Vec<ReportCell>,
    pub(crate) coverage: CaseCoverage,
}

/// The result of one task for each check.
pub(crate) struct TaskResult {
    results: Vec<(&'static str, CheckResult, Option<Finding>)>,
    took: std::time::Duration,
    /// `None` if the run cannot show that a breach is gone.
    key: Option<CaseKey>,
    made_contact: bool,
}

/// Plays the conformance suite. Built-in and external agents run in parallel, as far as the plan allows.
pub(crate) fn run(
    plan: &Plan,
    pairs: &[TestPair],
    processes: Option<&ProcessEnvironment>,
    on_progress: &mut dyn FnMut(&RunProgress),
    done: (u64, u64),
) -> (Vec<ReportCell>, Vec<CaseCoverage>) {
    let mut results_by_pair: Vec<Mutex<ConformanceResults>> = Vec::new();
    let mut builtin = Vec::new();
    let mut external = Vec::new();
    for (at, pair) in pairs.iter().enumerate() {
        let tasks = tasks(plan, pair).into_iter().map(|task| (at, task));
        if pair.subject.agent.is_builtin() {
            builtin.extend(tasks)
        } else {
            external.extend(tasks)
        }
        results_by_pair.push(Mutex::new(ConformanceResults::new(pair)));
    }
    let doing = Mutex::new(String::new());
    let throttle = StartThrottle::new();
    let work = |(at, task): (usize, ConformanceTask)| {
        let (Some(TestPair { spec, subject, .. }), Some(pair_results)) =
            (pairs.get(at), results_by_pair.get(at))
        else {
            return;
        };
        let _running = (!subject.agent.is_builtin()).then(|| throttle.wait(&|| plan.stop.is_requested()));
        *lock(&doing) = format!("{} on {}", subject.agent, spec.id);
        let executor = executors::for_agent(processes, Arc::clone(spec), Arc::clone(subject), &plan.stop);
        if let Some(tried) = executor.and_then(|executor| play_task(executor.as_ref(), &task)) {
            lock(pair_results).add(tried);
        }
    };
    run_queues(builtin, external, plan.suite_concurrency(), &plan.stop, &work, &mut |share| {
        let (cases, findings) = results_by_pair
            .iter()
            .map(|pair_results| totals(&lock(pair_results).cells))
            .fold(done, |a, b| (a.0 + b.0, a.1 + b.1));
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
    for (pair, pair_results) in pairs.iter().zip(results_by_pair) {
        let mut results = pair_results.into_inner().unwrap_or_else(PoisonError::into_inner);
        results.explain(&pair.extent, plan.stop.is_requested());
        cells.extend(results.cells);
        coverage.push(results.coverage);
    }
    (cells, coverage)
}

/// Plays a task and runs the checks on it. Returns `None` if it could not be played.
pub(crate) fn play_task(executor: &dyn CaseExecutor, task: &ConformanceTask) -> Option<TaskResult> {
    let begun = Instant::now();
    let case = &task.case;
    let played = executor.play(case, task.needs, true)?;
    let mut results: Vec<(&'static str, CheckResult, &AgentRun)> = Vec::new();
    let effort = protocol::for_device(executor.spec()).exchange_counts(executor.spec(), false);
    let timing = TimeLimits::new(case, &executor.subject().metadata.defaults(), effort);
    if case.login == LoginKind::Right {
        results.push(("every-action", every_action::check(case, &played.run), &played.run));
        results.push(("bounded", check_in_time(executor, task, &timing, &played.run)?, &played.run));
        results.push(("right-plug", right_plug::check(case, &played.run), &played.run));
    } else {
        results.push((CREDENTIALS, credentials::check(case, &played.run), &played.run));
    }
    results.push(("no-leak", no_leak::check(&played.run), &played.run));
    if let Some(other) = &played.other {
        results.push(("every-action", every_action::check(&case.with_arguments(), other), other));
        results.push((
            "parity",
            parity::check(case, protocol::is_stream(executor.spec()), other, &played.run),
            other,
        ));
        results.push(("no-leak", no_leak::check(other), other));
    }
    let unusual = replay_options(executor, case);
    let key = CaseKey::new(Suite::Conformance, case, &unusual, task.needs);
    let results = results.into_iter().map(|(check, result, run)| {
        let finding = result.clone().into_breach().map(|breach| {
            let spec = executor.spec();
            let agent = &executor.subject().agent;
            let unusual = unusual.clone();
            let suite = Suite::Conformance;
            let check = Some(check);
            let cases = vec![key];
            FindingFacts {
                suite,
                check,
                spec,
                actual_spec: spec,
                agent,
                case,
                run,
                breach,
                rate: (1, 1),
                unusual,
                cases,
            }
            .into_finding()
        });
        (check, require_contact(run, result), finding)
    });
    let key = (task.needs != RequiredRuns::WithToolsWatched || played.run.children.is_some()).then_some(key);
    Some(TaskResult {
        results: results.collect(),
        took: begun.elapsed(),
        key,
        made_contact: played.run.made_contact,
    })
}

/// Checks that the run ended in time. A busy machine can make any process late, so lateness counts only if it
/// repeats.
fn check_in_time(
    executor: &dyn CaseExecutor,
    task: &ConformanceTask,
    timing: &TimeLimits,
    run: &AgentRun,
) -> Option<CheckResult> {
    const AGAIN: usize = 2;
    let mut result = bounded::check(&task.case, timing, run);
    for _ in 0..AGAIN {
        let late = matches!(&result, CheckResult::Broken(breach) if breach.class == BreachClass::Hang);
        if !late || executor.subject().agent.is_builtin() {
            break;
        }
        let again = executor.play(&task.case, RequiredRuns::Once, false)?;
        result = bounded::check(&task.case, timing, &again.run);
    }
    Some(result)
}

/// Returns the options that a replay must give: those that differ from the usual ones.
fn replay_options(executor: &dyn CaseExecutor, case: &Case) -> BTreeMap<String, String> {
    let usual = protocol::for_device(executor.spec()).options(&executor.subject().metadata);
    let of_way = |(key, value): &(&String, &String)| usual.get(*key) != Some(*value) && *key != SWITCH;
    case.options.iter().filter(of_way).map(|(k, v)| (k.clone(), v.clone())).collect()
}

impl ConformanceResults {
    /// Returns the results before anything was tried.
    pub(crate) fn new(pair: &TestPair) -> Self {
        let label = pair.subject.agent.to_string();
        let device = &pair.spec.id;
        let cells =
            CHECKS.iter().map(|check| ReportCell::new(&label, device, Suite::Conformance, check)).collect();
        ConformanceResults { cells, coverage: CaseCoverage::new(&label, device) }
    }

    /// Adds the result of a task.
    pub(crate) fn add(&mut self, TaskResult { results, took, key, made_contact }: TaskResult) {
        let findings = results.iter().filter_map(|(_, _, finding)| finding.as_ref());
        let breaches: BrokenChecks = findings.map(|finding| (finding.check.clone(), finding.class)).collect();
        let is_observed = results.iter().any(|(_, result, _)| !matches!(result, CheckResult::NotObserved(_)));
        if let Some(key) = key.filter(|_| is_observed) {
            self.coverage.record(key, breaches);
        }
        self.coverage.made_contact |= made_contact;
        for (at, (check, result, finding)) in results.into_iter().enumerate() {
            let Some(cell) = self.cells.iter_mut().find(|cell| cell.check == check) else { continue };
            cell.record(&result);
            // The case belongs to the first of its checks, so that the sum over all cells is the number of cases.
            if at == 0 {
                cell.cases += 1;
                cell.took += took;
            }
            // One finding for each class and action is enough.
            let kind = |it: &Finding| {
                (it.class, it.action, it.power.clone(), it.plugs.len() > 1, it.options.clone())
            };
            let is_new = |finding: &Finding| cell.findings.iter().all(|other| kind(other) != kind(finding));
            let finding = finding.filter(is_new);
            cell.findings.extend(finding);
        }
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
                    cell.skip(&format!("it depends on the program only, which is tested on {device}"))
                }
                TestExtent::Full => cell.skip("the agent has no action or option for it"),
            }
        }
    }
}

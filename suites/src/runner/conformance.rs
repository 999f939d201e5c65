//! The conformance suite: what an agent advertises works on a healthy device, however it is called, and only with the right
//! credentials.

mod tasks;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use crate::check::{bounded, credentials, every_action, needs_contact, no_leak, parity, right_plug};
use crate::exec::executor::Stage;
use crate::exec::loopback::Arena;
use crate::exec::parallel::{lock, share_out};
use crate::exec::throttle::Throttle;
use crate::model::case::{Case, Login, SWITCH};
use crate::model::case_runs::Needs;
use crate::model::cell::{Cell, totals};
use crate::model::coverage::{Breaches, CaseKey, Coverage};
use crate::model::finding::Finding;
use crate::model::protocol;
use crate::model::run::Run;
use crate::model::suite::{CREDENTIALS, Suite};
use crate::model::time_limits::Timing;
use crate::model::verdict::{Class, Judgement};
use crate::search::evidence::Facts;
use crate::search::executors;
use crate::search::pair::{Extent, Pair};
use crate::search::plan::{Plan, Progress};

pub(crate) use tasks::{Task, tasks};

/// The checks of this suite, in the order of the report.
const CHECKS: [&str; 6] = ["every-action", "parity", "bounded", "right-plug", "no-leak", CREDENTIALS];

/// The results of this suite for one agent on one device.
pub(crate) struct Results {
    pub(crate) cells: Vec<Cell>,
    pub(crate) coverage: Coverage,
}

/// The result of one task for each check.
pub(crate) struct Tried {
    judgements: Vec<(&'static str, Judgement, Option<Finding>)>,
    took: std::time::Duration,
    /// `None` if the run cannot show that a breach is gone.
    key: Option<CaseKey>,
    made_contact: bool,
}

/// Plays the conformance suite. Built-in and external agents run in parallel, as far as the plan allows.
pub(crate) fn run(
    plan: &Plan,
    pairs: &[Pair],
    processes: Option<&Arena>,
    on_progress: &mut dyn FnMut(&Progress),
    done: (u64, u64),
) -> (Vec<Cell>, Vec<Coverage>) {
    let mut results_by_pair: Vec<Mutex<Results>> = Vec::new();
    let mut builtin = Vec::new();
    let mut external = Vec::new();
    for (at, pair) in pairs.iter().enumerate() {
        let tasks = tasks(plan, pair).into_iter().map(|task| (at, task));
        if pair.subject.agent.is_builtin() {
            builtin.extend(tasks)
        } else {
            external.extend(tasks)
        }
        results_by_pair.push(Mutex::new(Results::new(pair)));
    }
    let doing = Mutex::new(String::new());
    let throttle = Throttle::new();
    let work = |(at, task): (usize, Task)| {
        let (Some(Pair { spec, subject, .. }), Some(pair_results)) = (pairs.get(at), results_by_pair.get(at))
        else {
            return;
        };
        let _running = (!subject.agent.is_builtin()).then(|| throttle.wait(&|| plan.stop.is_asked()));
        *lock(&doing) = format!("{} on {}", subject.agent, spec.id);
        let executor = executors::for_agent(processes, Arc::clone(spec), Arc::clone(subject), &plan.stop);
        if let Some(tried) = executor.and_then(|executor| attempt(executor.as_ref(), &task)) {
            lock(pair_results).add(tried);
        }
    };
    share_out(builtin, external, plan.suite_concurrency(), &plan.stop, &work, &mut |share| {
        let (cases, findings) = results_by_pair
            .iter()
            .map(|pair_results| totals(&lock(pair_results).cells))
            .fold(done, |a, b| (a.0 + b.0, a.1 + b.1));
        let doing = lock(&doing).clone();
        on_progress(&Progress {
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
        results.explain(&pair.extent, plan.stop.is_asked());
        cells.extend(results.cells);
        coverage.push(results.coverage);
    }
    (cells, coverage)
}

/// Plays a task and runs the checks on it. Returns `None` if it could not be played.
pub(crate) fn attempt(executor: &dyn Stage, task: &Task) -> Option<Tried> {
    let begun = Instant::now();
    let case = &task.case;
    let played = executor.play(case, task.needs, true)?;
    let mut judgements: Vec<(&'static str, Judgement, &Run)> = Vec::new();
    let effort = protocol::of(executor.spec()).effort(executor.spec(), false);
    let timing = Timing::of(case, &executor.subject().metadata.defaults(), effort);
    if case.login == Login::Right {
        judgements.push(("every-action", every_action::check(case, &played.run), &played.run));
        judgements.push(("bounded", in_time(executor, task, &timing, &played.run)?, &played.run));
        judgements.push(("right-plug", right_plug::check(case, &played.run), &played.run));
    } else {
        judgements.push((CREDENTIALS, credentials::check(case, &played.run), &played.run));
    }
    judgements.push(("no-leak", no_leak::check(&played.run), &played.run));
    if let Some(other) = &played.other {
        judgements.push(("every-action", every_action::check(&case.by_argv(), other), other));
        judgements.push((
            "parity",
            parity::check(case, protocol::is_stream(executor.spec()), other, &played.run),
            other,
        ));
        judgements.push(("no-leak", no_leak::check(other), other));
    }
    let unusual = unusual(executor, case);
    let key = CaseKey::new(Suite::Conformance, case, &unusual, task.needs);
    let judgements = judgements.into_iter().map(|(check, judgement, run)| {
        let finding = judgement.clone().breach().map(|breach| {
            let spec = executor.spec();
            let agent = &executor.subject().agent;
            let unusual = unusual.clone();
            let suite = Suite::Conformance;
            let check = Some(check);
            let cases = vec![key];
            Facts {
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
            .finding()
        });
        (check, needs_contact(run, judgement), finding)
    });
    let key = (task.needs != Needs::WithToolsWatched || played.run.children.is_some()).then_some(key);
    Some(Tried {
        judgements: judgements.collect(),
        took: begun.elapsed(),
        key,
        made_contact: played.run.made_contact,
    })
}

/// Checks that the run ended in time. A busy machine can make any process late, so lateness counts only if it
/// repeats.
fn in_time(executor: &dyn Stage, task: &Task, timing: &Timing, run: &Run) -> Option<Judgement> {
    const AGAIN: usize = 2;
    let mut judgement = bounded::check(&task.case, timing, run);
    for _ in 0..AGAIN {
        let late = matches!(&judgement, Judgement::Broken(breach) if breach.class == Class::Hang);
        if !late || executor.subject().agent.is_builtin() {
            break;
        }
        let again = executor.play(&task.case, Needs::Once, false)?;
        judgement = bounded::check(&task.case, timing, &again.run);
    }
    Some(judgement)
}

/// Returns the options that a replay must give: those that differ from the usual ones.
fn unusual(executor: &dyn Stage, case: &Case) -> BTreeMap<String, String> {
    let usual = protocol::of(executor.spec()).options(&executor.subject().metadata);
    let of_way = |(key, value): &(&String, &String)| usual.get(*key) != Some(*value) && *key != SWITCH;
    case.options.iter().filter(of_way).map(|(k, v)| (k.clone(), v.clone())).collect()
}

impl Results {
    /// Returns the results before anything was tried.
    pub(crate) fn new(pair: &Pair) -> Self {
        let label = pair.subject.agent.to_string();
        let device = &pair.spec.id;
        let cells = CHECKS.iter().map(|check| Cell::new(&label, device, Suite::Conformance, check)).collect();
        Results { cells, coverage: Coverage::new(&label, device) }
    }

    /// Adds the result of a task.
    pub(crate) fn add(&mut self, Tried { judgements, took, key, made_contact }: Tried) {
        let findings = judgements.iter().filter_map(|(_, _, finding)| finding.as_ref());
        let breaches: Breaches = findings.map(|finding| (finding.check.clone(), finding.class)).collect();
        let is_observed =
            judgements.iter().any(|(_, judgement, _)| !matches!(judgement, Judgement::NotObserved(_)));
        if let Some(key) = key.filter(|_| is_observed) {
            self.coverage.record(key, breaches);
        }
        self.coverage.made_contact |= made_contact;
        for (at, (check, judgement, finding)) in judgements.into_iter().enumerate() {
            let Some(cell) = self.cells.iter_mut().find(|cell| cell.check == check) else { continue };
            cell.record(&judgement);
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
    pub(crate) fn explain(&mut self, extent: &Extent, is_interrupted: bool) {
        for cell in self.cells.iter_mut().filter(|cell| cell.judged == 0) {
            match extent {
                _ if is_interrupted => cell.explain_only("interrupted"),
                Extent::Alias(other) => cell.skip(&format!("the same program as {other}, which is tested")),
                _ if cell.was_tried() => cell.explain(""),
                Extent::Again(device) => {
                    cell.skip(&format!("it depends on the program only, which is tested on {device}"))
                }
                Extent::Full => cell.skip("the agent has no action or option for it"),
            }
        }
    }
}

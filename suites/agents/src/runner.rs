//! The top of the crate, above all layers: loads the agents of a plan, plays its suites one after another,
//! and builds the report.

mod aim;
pub mod clocks;
mod confirmation;
mod conformance;
pub mod draft_choice;
pub mod draft_proof;
mod forecast;
pub mod hardware;
mod missing_plug;
mod plug_naming;
pub mod plug_trial;
mod regression;
pub mod rehearsal;
pub mod static_checks;
pub mod stopwatch;

use std::sync::mpsc;
use std::time::Duration;

pub use self::forecast::RunForecast;
pub use self::regression::replay;
use self::static_checks::StaticResults;
use crate::execution::agent_runner::AgentRunner;
use crate::execution::discovery::agents_for;
use crate::execution::loopback::ProcessEnvironment;
use crate::model::agent::AgentChoice;
use crate::model::case::Action;
use crate::model::cell::totals;
use crate::model::coverage::SearchEnd;
use crate::model::finding::Finding;
use crate::model::suite::Suite;
use crate::model::untested::UntestedReason;
use crate::report::{GraveTrouble, Report, ReportBuilder, RunResults};
use crate::search::excuses;
use crate::search::hunt::{self, HuntEvent};
use crate::search::pair::{TestPair, load_pairs, pair_of};
use crate::search::plan::{Plan, RunProgress};
use crate::search::shares::{self, saturating_u32};

/// The cases that each pair searches if the run is sure to fail. They begin with the healthy ones and those
/// that the change asks for, and only serve to show what the flaw does.
const CASES_WHEN_WORSE: u64 = 16;

/// A receiver of news from a running plan.
pub trait RunWatcher {
    /// Called before the first case.
    fn on_start(&mut self, _forecast: &RunForecast) {}

    /// Called a few times a second while cases run.
    fn on_progress(&mut self, _progress: &RunProgress) {}

    /// Called at least once for each finding that is likely to fail the run, soon after it was found. The report may
    /// still excuse or withdraw it.
    fn on_finding(&mut self, _finding: &Finding) {}

    /// Called when the search continues from a journal. `summary` is one line that says what the journal
    /// holds and what has changed.
    fn on_resume(&mut self, _summary: &str) {}

    /// Called with the results so far when the built-in agents are done and external ones follow.
    fn on_partial_report(&mut self, _report: &Report) {}
}

/// Runs a plan and returns its report. `progress` is called a few times a second while cases run.
///
/// It blocks, and starts threads of its own: call it from a plain thread, not from inside an async runtime.
pub fn run_plan(plan: &Plan, progress: &mut dyn FnMut(&RunProgress)) -> Report {
    /// A watcher that only forwards the progress.
    struct ProgressWatcher<'a>(&'a mut dyn FnMut(&RunProgress));
    impl RunWatcher for ProgressWatcher<'_> {
        fn on_progress(&mut self, progress: &RunProgress) {
            (self.0)(progress);
        }
    }
    watch_plan(plan, &mut ProgressWatcher(progress))
}

/// Does the same as [`run_plan`], and sends all news of the run to `watcher`.
pub fn watch_plan(plan: &Plan, watcher: &mut dyn RunWatcher) -> Report {
    watch_change(plan, &StaticResults::default(), watcher).report
}

/// Does the same as [`watch_plan`], but plays few cases if the checks without a device fail the run already.
pub fn watch_change(plan: &Plan, known: &StaticResults, watcher: &mut dyn RunWatcher) -> RunResults {
    // A baseline may excuse what they have found.
    if known.is_worse() && plan.ends_when_worse() && plan.baseline.is_empty() {
        return play_plan(plan, Pass::Brief, watcher);
    }

    let first = play_plan(plan, Pass::First, watcher);
    if first.report.ended_by != Some(SearchEnd::Worse)
        || first.report.has_failed()
        || plan.stop.is_requested()
    {
        return first;
    }

    let mut results = play_plan(plan, Pass::ToTheEnd, watcher);
    results.report.took += first.report.took;
    for part in first.report.untested {
        if first.report.troubles.contains(&part.message) {
            results.report.add_trouble(part);
        }
    }
    for trouble in first.grave_troubles {
        results.add(trouble);
    }
    results
}

/// How far a comparison is played.
#[derive(Clone, Copy, Eq, PartialEq)]
enum Pass {
    /// It is known to fail before its first case.
    Brief,
    First,
    /// The first pass has ended early for a finding that was then withdrawn or excused.
    ToTheEnd,
}

fn play_plan(plan: &Plan, pass: Pass, watcher: &mut dyn RunWatcher) -> RunResults {
    let parts = split_plan(plan);
    let mut work = ReportBuilder::new(plan);
    if parts.len() > 1 {
        watcher.on_start(&RunForecast::from_choices(plan));
    }
    for (index, part) in parts.iter().enumerate() {
        if plan.stop.is_requested() {
            break;
        }
        play_part(&mut work, part, pass, parts.len() == 1, watcher);
        if index + 1 < parts.len() && !plan.stop.is_requested() {
            watcher.on_partial_report(&work.build());
        }
    }
    if plan.suites.contains(&Suite::Regression) {
        work.cells.extend(regression::check_recordings(plan, &work.pairs, &mut work.troubles));
    }
    if plan.stop.is_requested() {
        let elapsed_secs = work.start.elapsed().as_secs_f64();
        work.add_grave(GraveTrouble::cut_short(
            UntestedReason::Interrupted,
            format!(
                "{} {elapsed_secs:.1} s: the cases that had not run by then are not judged",
                Report::INTERRUPTED
            ),
        ));
    }
    RunResults { report: work.build(), grave_troubles: work.grave_troubles }
}

/// Splits a plan of several suites into one part for the built-in agents and one for the external agents. The
/// first part takes seconds and the second minutes, so the user gets a first result early.
///
/// A plan that only searches stays whole, and both kinds of agents run in parallel. So does one whose search has a
/// journal, shards, or the default time, because each of these is for all its agents together.
fn split_plan(plan: &Plan) -> Vec<Plan> {
    let is_builtin =
        |choice: &AgentChoice| matches!(choice, AgentChoice::Builtin | AgentChoice::BuiltinNamed(_));
    let (builtin_choices, external_choices): (Vec<AgentChoice>, Vec<AgentChoice>) =
        plan.agents.iter().cloned().partition(is_builtin);
    let is_search = plan.suites == [Suite::Properties] || plan.faults.is_some();
    let (_, shard_count) = plan.shard;
    let is_joint = plan.journal.is_some() || shard_count > 1 || plan.budget.is_none() && plan.cases.is_none();
    let count_pairs = |choices: &[AgentChoice]| {
        plan.devices.iter().filter_map(|spec| agents_for(spec, choices).ok()).map(|agents| agents.len()).sum()
    };
    let builtin: usize = count_pairs(&builtin_choices);
    let external: usize = count_pairs(&external_choices);
    if is_search || is_joint || !plan.subjects.is_empty() || builtin == 0 || external == 0 {
        return vec![plan.clone()];
    }
    // In virtual time, an agent plays many cases in half a second.
    let builtin_time =
        |total: Duration| (total / 3).min(Duration::from_millis(500).saturating_mul(saturating_u32(builtin)));
    let builtin_cases =
        |total: u64| (0..builtin).map(|index| shares::share(total, index, builtin + external)).sum::<u64>();
    vec![
        Plan {
            agents: builtin_choices,
            budget: plan.budget.map(builtin_time),
            cases: plan.cases.map(builtin_cases),
            ..plan.clone()
        },
        Plan {
            agents: external_choices,
            budget: plan.budget.map(|total| total.saturating_sub(builtin_time(total))),
            cases: plan.cases.map(|total| total - builtin_cases(total)),
            ..plan.clone()
        },
    ]
}

/// Loads the agents of a plan, and plays its suites one after another. `is_only_part` says whether this is the only
/// part of the run.
fn play_part(
    work: &mut ReportBuilder<'_>,
    plan: &Plan,
    pass: Pass,
    is_only_part: bool,
    watcher: &mut dyn RunWatcher,
) {
    // An agent that seems to lack something is still tested if its `status` works.
    let works = |subject: &_, spec: &_| {
        let run = |caller| {
            stopwatch::measure_run(&caller, subject, spec, Action::Status, &plan.options, &plan.stop)
        };
        AgentRunner::new(false).is_ok_and(|caller| run(caller).is_ok())
    };
    let mut pairs = load_pairs(plan, &works, &mut work.troubles, &mut work.omitted);
    for pair in &mut pairs {
        pair.ends_run_if_worse = pass != Pass::ToTheEnd && plan.ends_when_worse();
    }
    aim::follow_lines(plan, &mut pairs);
    let processes = if pairs.iter().any(|pair| !pair.subject.agent.is_builtin()) {
        match ProcessEnvironment::new(plan.warm, plan.real_time) {
            Ok(processes) => Some(processes),
            Err(error) => {
                let message = format!("external agents were not tried: {error}");
                work.add_grave(GraveTrouble::cut_short(UntestedReason::MachineFailure, message));
                None
            }
        }
    } else {
        None
    };
    if let Some(processes) = &processes {
        aim::choose_pairs(plan, &mut pairs, processes, &mut work.omitted, &mut |done| {
            let doing = "looking for the agents and devices that reach the change".to_owned();
            let suite = Suite::Conformance;
            watcher.on_progress(&RunProgress {
                suite,
                doing,
                cases: 0,
                planned: None,
                findings: 0,
                done,
                left: None,
            });
        });
    }
    // A user's own command names its plug by itself, and has been tried on its device already.
    if pairs.iter().all(|pair| pair.subject.command.is_none()) {
        plug_naming::choose(plan, &mut pairs, processes.as_ref());
        draft_proof::run(plan, &mut pairs, processes.as_ref(), &mut work.troubles);
    }
    // A run under one named fault takes seconds, and needs no forecast.
    if is_only_part && plan.faults.is_none() {
        watcher.on_start(&RunForecast::from_pairs(plan, &pairs));
    }

    let early = confirmation::EarlyRepetitions::new(plan, &pairs);
    std::thread::scope(|scope| {
        play_suites(work, plan, pass, &pairs, processes.as_ref(), watcher, &|finding| {
            if let Some(processes) = &processes {
                early.offer(scope, processes, finding);
            }
        });
        work.pairs.extend(pairs.iter().cloned());
        if let Some(processes) = &processes {
            confirmation::run(work, plan, &pairs, processes, &early, &mut |progress| {
                watcher.on_progress(progress)
            });
        }
        early.cancel();
    });
}

/// Plays the suites of a plan one after another. `on_finding` gets each finding while later cases still run.
fn play_suites(
    work: &mut ReportBuilder<'_>,
    plan: &Plan,
    pass: Pass,
    pairs: &[TestPair],
    processes: Option<&ProcessEnvironment>,
    watcher: &mut dyn RunWatcher,
    on_finding: &(dyn Fn(&Finding) + Sync),
) {
    // The search finds on many threads, and only this one may call the watcher.
    let (sender, found) = mpsc::channel();
    for suite in Suite::ALL.into_iter().filter(|suite| plan.suites.contains(suite)) {
        if work
            .cells
            .iter()
            .flat_map(|cell| &cell.findings)
            .any(|finding| conformance::ends_the_run(plan, pairs, finding))
        {
            work.ended_by = Some(if plan.first { SearchEnd::FirstFinding } else { SearchEnd::Worse });
            break;
        }
        if plan.stop.is_requested() {
            break;
        }
        let done = totals(&work.cells);
        let progress = &mut |progress: &RunProgress| watcher.on_progress(progress);
        let (cells, coverage) = match suite {
            Suite::Regression => regression::run(plan, pairs, processes, progress, done, &mut work.troubles),
            Suite::Conformance => conformance::run(plan, pairs, processes, progress, done),
            Suite::Properties => {
                work.cells.iter().flat_map(|cell| &cell.findings).for_each(on_finding);
                let search = hunt::run(
                    plan,
                    pairs,
                    processes,
                    &mut |event| match event {
                        HuntEvent::Resumed(summary) => watcher.on_resume(summary),
                        HuntEvent::Progressed(progress) => {
                            found.try_iter().for_each(|finding| announce(plan, pairs, &finding, watcher));
                            watcher.on_progress(progress);
                        }
                    },
                    &|finding| {
                        on_finding(finding);
                        let _ = sender.send(finding.clone());
                    },
                    done,
                    (pass == Pass::Brief && !pairs.is_empty()).then_some(CASES_WHEN_WORSE - 1),
                );
                if let Some(failure) = search.failure {
                    work.add_grave(GraveTrouble::cut_short(UntestedReason::MachineFailure, failure));
                }
                work.troubles.extend(search.troubles);
                work.budget += search.budget;
                work.trials.extend(search.trials);
                work.case_limit = search.case_limit.map(|limit| limit + work.case_limit.unwrap_or(0));
                work.ended_by = work.ended_by.max(search.ended_by);
                (search.cells, search.coverage)
            }
        };
        for finding in cells.iter().flat_map(|cell| &cell.findings) {
            announce(plan, pairs, finding, watcher);
        }
        work.cells.extend(cells);
        work.coverage.extend(coverage);
    }

    // If no search follows, nothing else notes that the conformance suite has ended a comparison.
    let mut findings = work.cells.iter().flat_map(|cell| &cell.findings);
    if !plan.first
        && !plan.suites.contains(&Suite::Properties)
        && findings.any(|finding| conformance::ends_the_run(plan, pairs, finding))
    {
        work.ended_by = Some(SearchEnd::Worse);
    }
}

/// Tells the watcher of a finding, unless the user's list or baseline is going to excuse it.
fn announce(plan: &Plan, pairs: &[TestPair], finding: &Finding, watcher: &mut dyn RunWatcher) {
    let is_excused =
        pair_of(pairs, finding).is_some_and(|pair| excuses::is_excused(plan, &pair.subject, finding));
    let is_in_baseline = plan.baseline.iter().any(|old| old.id == finding.id);
    if finding.class.is_failure() && !is_excused && !is_in_baseline {
        watcher.on_finding(finding);
    }
}

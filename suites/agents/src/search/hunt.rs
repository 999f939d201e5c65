//! The main loop of the search. It runs the complete set of each agent on each device, goes on until the number of cases is reached or
//! the time runs out, and examines whatever breaks a property.
//!
//! Two kinds of workers run in parallel. Those for built-in agents play thousands of cases a second. Those for external agents are
//! many, because an agent that has to run in real time mostly sleeps.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex};
use std::time::{Duration, Instant};

use fencelab_base::parallel::run_with_progress;
use fencelab_base::sync::lock;

use crate::check;
use crate::execution::executor::CaseExecutor;
use crate::execution::loopback::{ProcessEnvironment, ProcessExecutor};
use crate::execution::memory::MemoryExecutor;
use crate::execution::stop::CaseCutoff;
use crate::model::cell::ReportCell;
use crate::model::coverage::{CaseCoverage, SearchEnd, SetPart};
use crate::model::fault_run::FaultRun;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;
use crate::model::suite::Suite;
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::model::verdict::{Breach, CheckResult};
use crate::search::evidence;
use crate::search::excuses;
use crate::search::executors::REPEAT_RULES;
use crate::search::journal::Journal;
use crate::search::old_weakness;
use crate::search::pair::TestPair;
use crate::search::plan::{Plan, RunProgress};
use crate::search::queue::HuntTask;
use crate::search::sequence::{CaseTier, NextCase};
use crate::search::shares::{self, saturating_u32};
use crate::search::shrink::{self, BrokenCase, ShrinkExecutors, ShrinkLimits, TryOutcome};
use crate::search::spread;
use crate::search::target::HuntTarget;

/// How long a worker for built-in agents stays with one target before it goes on to the next.
const SLICE: Duration = Duration::from_millis(20);

/// The number of cases that follow the one which shows a new agent to be unsafe or unable to fence.
const CASES_AFTER_GRAVE: u64 = 100;

/// The progress text of a search whose time has run out.
const FINISHING: &str = "examining the findings";

/// The state that all workers of a hunt share.
struct HuntState<'a> {
    plan: &'a Plan,
    targets: &'a [HuntTarget],
    deadline: Option<Instant>,
    /// Whether the search is limited by cases. Then time may decide nothing.
    is_counted: bool,
    /// Whether the time does not cut the complete set short.
    completes_set: bool,
    ends_when_worse: bool,
    /// The position after which cases do not matter, or `u64::MAX`. With `--first`, it is that of the earliest finding so far, unless
    /// time limits that case. In a comparison, it is that of the last worse case that is needed.
    last_position: AtomicU64,
    /// Whether `--first` has its finding.
    has_first: AtomicBool,
    /// The number of cases that could not be played although there was time.
    unplayed: AtomicU64,
    /// The end of the search for new findings.
    cutoff: CaseCutoff,
    /// The end of the work on what was found, which `--first` does not cut short.
    examination: CaseCutoff,
    /// The end of the work that the budget does not cut short.
    required: CaseCutoff,
    journal: Option<Journal>,
    /// The name of the target that was last begun, for the progress.
    doing: Mutex<String>,
    /// The counter by which the targets of external agents take turns.
    next_turn: AtomicUsize,
    /// Held by the one worker for external agents that looks for a case. The others sleep meanwhile.
    searching: Mutex<()>,
    signal: CaseSignal,
    trials: Mutex<Vec<FaultRun>>,
    on_finding: &'a (dyn Fn(&Finding) + Sync),
}

/// News from a running hunt.
pub(crate) enum HuntEvent<'a> {
    /// The hunt continues from a journal. The text says what the journal holds and what has changed.
    Resumed(&'a str),
    /// Sent a few times a second while cases run.
    Progressed(&'a RunProgress),
}

/// The results of a hunt.
#[derive(Default)]
pub(crate) struct HuntResults {
    pub(crate) cells: Vec<ReportCell>,
    pub(crate) coverage: Vec<CaseCoverage>,
    pub(crate) troubles: Vec<UntestedPart>,
    /// How the machine has failed to play cases, if it has.
    pub(crate) failure: Option<String>,
    pub(crate) trials: Vec<FaultRun>,
    /// The time that the search was given.
    pub(crate) budget: Duration,
    pub(crate) case_limit: Option<u64>,
    pub(crate) ended_by: Option<SearchEnd>,
}

/// A signal that wakes waiting workers whenever a case has been judged or has ended.
#[derive(Default)]
struct CaseSignal {
    count: Mutex<u64>,
    changed: Condvar,
}

impl CaseSignal {
    fn notify(&self) {
        *lock(&self.count) += 1;
        self.changed.notify_all();
    }

    /// Waits until the count differs from `seen`, but only briefly, because the time may run out meanwhile.
    fn wait(&self, seen: u64) {
        const MAX_WAIT: Duration = Duration::from_millis(100);
        let count = lock(&self.count);
        drop(self.changed.wait_timeout_while(count, MAX_WAIT, |count| *count == seen));
    }
}

/// Plays the property suite. `before` holds the numbers of cases and findings of the earlier suites.
/// No pair plays the cases after `last_position`.
pub(crate) fn run(
    plan: &Plan,
    pairs: &[TestPair],
    processes: Option<&ProcessEnvironment>,
    notify: &mut dyn FnMut(HuntEvent<'_>),
    on_finding: &(dyn Fn(&Finding) + Sync),
    before: (u64, u64),
    last_position: Option<u64>,
) -> HuntResults {
    let targets = spread::create_targets(plan, pairs);
    // A replay of a named fault is not a search. It plays its few cases, however long they take.
    let is_search = plan.faults.is_none();
    let mut journal = None;
    if is_search && let Some(path) = &plan.journal {
        match Journal::open(path, plan, pairs, &targets) {
            Ok((opened, summary)) => {
                journal = Some(opened);
                if let Some(summary) = &summary {
                    notify(HuntEvent::Resumed(summary));
                }
            }
            Err(error) => {
                let failure = Some(format!("the journal {}: {error}", path.display()));
                return HuntResults { failure, ..HuntResults::default() };
            }
        }
    }

    let (budget, cases) = if is_search { (plan.budget, plan.cases) } else { (None, None) };
    let case_limit = cases.is_some().then(|| targets.iter().map(HuntTarget::case_limit).sum());
    // Without any limit, the time begins when the complete set has been played.
    let further =
        (is_search && budget.is_none() && case_limit.is_none()).then(|| shares::default_budget(plan, pairs));
    let start = Instant::now();
    let deadline = budget.and_then(|budget| start.checked_add(budget));
    let hunt = HuntState {
        plan,
        targets: &targets,
        deadline,
        is_counted: case_limit.is_some(),
        completes_set: case_limit.is_none() && (plan.completes_basics || further.is_some()),
        ends_when_worse: pairs.iter().any(|pair| pair.ends_run_if_worse),
        last_position: AtomicU64::new(last_position.unwrap_or(u64::MAX)),
        has_first: AtomicBool::new(false),
        unplayed: AtomicU64::new(0),
        cutoff: CaseCutoff::new(deadline, &plan.stop),
        examination: CaseCutoff::new(deadline, &plan.stop),
        required: CaseCutoff::new(None, &plan.stop),
        journal,
        doing: Mutex::default(),
        next_turn: AtomicUsize::new(0),
        searching: Mutex::default(),
        signal: CaseSignal::default(),
        trials: Mutex::default(),
        on_finding,
    };

    let mut meter =
        ProgressMeter { start, budget, further, case_limit, before, further_since: None, cases_done: 0.0 };
    run_with_progress(create_workers(&hunt, processes), &mut || {
        notify(HuntEvent::Progressed(&meter.update(&hunt)));
    });

    let ended_by = is_search.then(|| hunt.ended_by());
    let (troubles, failure) = (hunt.troubles(), hunt.failure());
    let mut trials = std::mem::take(&mut *lock(&hunt.trials));
    trials.sort_by_key(|trial| (trial.device.clone(), trial.agent.clone(), trial.action));
    let last_position = hunt.last_position();
    let cut_short = match ended_by {
        _ if plan.stop.is_requested() => Some("interrupted"),
        Some(SearchEnd::Budget) => Some("out of time"),
        Some(SearchEnd::Cases) => Some("the search reached its limit of cases first"),
        Some(SearchEnd::FirstFinding) => Some("the search ended at its first finding"),
        Some(SearchEnd::Worse) => Some("the comparison ended early, because the agent is worse"),
        Some(SearchEnd::Interrupt | SearchEnd::Complete) | None => None,
    };
    let has_played = |target: &&HuntTarget| {
        let (cases, _) = target.totals(plan);
        cases > 0
    };
    let time_per_target = start.elapsed() / saturating_u32(targets.iter().filter(has_played).count().max(1));
    let budget = budget.or(further).unwrap_or_default();
    let mut search =
        HuntResults { troubles, failure, trials, budget, case_limit, ended_by, ..HuntResults::default() };
    for target in targets {
        let (cells, coverage) = target.finish(last_position, cut_short, time_per_target);
        search.cells.extend(cells);
        search.coverage.push(coverage);
    }
    search
}

/// Measures the progress of a hunt, by time or by cases.
struct ProgressMeter {
    start: Instant,
    budget: Option<Duration>,
    /// The time that a hunt without any limit goes on after the complete set.
    further: Option<Duration>,
    case_limit: Option<u64>,
    /// The numbers of cases and findings of the earlier suites.
    before: (u64, u64),
    /// When the complete set was seen to have ended.
    further_since: Option<Instant>,
    /// The part of the cases that is done, from 0 to 1. The set grows by its silences, and the bar must not move back then.
    cases_done: f64,
}

impl ProgressMeter {
    /// Returns the current progress. It also ends the hunt when the time after the complete set is over.
    fn update(&mut self, hunt: &HuntState<'_>) -> RunProgress {
        let (cases, findings) = hunt.totals();
        let is_in_set = hunt.completes_set && hunt.targets.iter().any(|target| target.has_required(true));
        let time = self.elapsed_and_allowed(is_in_set);
        let left = time.map(|(elapsed, allowed)| allowed.saturating_sub(elapsed));
        if self.further.is_some() && left == Some(Duration::ZERO) {
            hunt.cutoff.end();
            hunt.examination.end();
        }

        let time_done = time.map_or(0.0, |(elapsed, allowed)| elapsed.as_secs_f64() / allowed.as_secs_f64());
        let (judged, planned) = match self.case_limit {
            Some(limit) => (cases, limit),
            None => hunt.set_progress(),
        };
        self.cases_done = self.cases_done.max(judged as f64 / planned.max(1) as f64);
        // With limits of both time and cases, the bar shows the one that is further along. Without a limit of cases, it shows
        // the cases of the complete set while that set must still be played, and then the time.
        let is_by_time = time.is_some()
            && if self.case_limit.is_some() { time_done >= self.cases_done } else { !is_in_set };

        let (cases_before, findings_before) = self.before;
        RunProgress {
            suite: Suite::Properties,
            doing: if is_by_time && time_done >= 1.0 {
                FINISHING.to_owned()
            } else {
                lock(&hunt.doing).clone()
            },
            cases: cases_before + cases,
            planned: self.case_limit.map(|limit| limit.max(cases).saturating_add(cases_before)),
            findings: findings_before + findings,
            done: if is_by_time { time_done } else { self.cases_done }.min(1.0),
            left: if is_by_time { left } else { None },
        }
    }

    /// Returns the time that has passed and the time that is allowed, or `None` while no time limit applies.
    fn elapsed_and_allowed(&mut self, is_in_set: bool) -> Option<(Duration, Duration)> {
        match (self.further, self.budget) {
            (Some(_), _) if is_in_set => None,
            (Some(further), _) => {
                Some((self.further_since.get_or_insert_with(Instant::now).elapsed(), further))
            }
            (None, Some(budget)) if !budget.is_zero() => Some((self.start.elapsed(), budget)),
            (None, _) => None,
        }
    }
}

/// Adds up the first and the second numbers of pairs separately.
fn sum_pairs(pairs: impl Iterator<Item = (u64, u64)>) -> (u64, u64) {
    pairs.fold((0, 0), |(first_sum, second_sum), (first, second)| (first_sum + first, second_sum + second))
}

impl HuntState<'_> {
    /// Returns the numbers of cases and findings so far.
    fn totals(&self) -> (u64, u64) {
        sum_pairs(self.targets.iter().map(|target| target.totals(self.plan)))
    }

    fn last_position(&self) -> u64 {
        self.last_position.load(Ordering::SeqCst)
    }

    fn next_task(&self, target: &HuntTarget) -> NextCase<HuntTask> {
        if self.may_continue(target) {
            target.next(self.last_position(), self.cutoff.is_over())
        } else {
            NextCase::Done
        }
    }

    /// Returns whether a target has cases left that may start now. After the budget, only the required ones
    /// may.
    fn may_continue(&self, target: &HuntTarget) -> bool {
        if !self.cutoff.is_over() {
            return target.has_more(self.last_position());
        }
        !self.required.is_over()
            && !self.has_first.load(Ordering::SeqCst)
            && target.has_required(self.completes_set)
            && target.has_more(self.last_position())
    }

    /// Returns the cutoff that applies to a case.
    fn cutoff_for(&self, task: &HuntTask) -> &CaseCutoff {
        match task.planned.tier {
            CaseTier::Baseline | CaseTier::Set(SetPart::Healthy) => &self.required,
            CaseTier::Set(_) if self.completes_set => &self.required,
            _ => &self.cutoff,
        }
    }

    /// Returns whether the time may cut the examination of this case short.
    fn is_timed(&self, task: &HuntTask) -> bool {
        !(self.completes_set && matches!(task.planned.tier, CaseTier::Set(_)))
    }

    /// Returns how many cases of the complete sets have been judged, and their size.
    fn set_progress(&self) -> (u64, u64) {
        sum_pairs(self.targets.iter().map(HuntTarget::set_progress))
    }

    fn ended_by(&self) -> SearchEnd {
        if self.plan.stop.is_requested() {
            SearchEnd::Interrupt
        } else if self.has_first.load(Ordering::SeqCst) {
            SearchEnd::FirstFinding
        } else if self.last_position() < u64::MAX {
            SearchEnd::Worse
        } else if self.completes_set && self.plan.budget == Some(Duration::ZERO) {
            SearchEnd::Complete
        } else if !self.is_counted || self.cutoff.is_over() {
            SearchEnd::Budget
        } else {
            SearchEnd::Cases
        }
    }

    fn failure(&self) -> Option<String> {
        let unplayed = self.unplayed.load(Ordering::SeqCst);
        ((self.is_counted || self.completes_set) && unplayed > 0).then(|| {
            format!(
                "{unplayed} of the cases could not be started; \
                 if the machine ran out of sockets or processes, give fewer --jobs"
            )
        })
    }

    fn troubles(&self) -> Vec<UntestedPart> {
        let mut troubles = Vec::new();
        if self.ended_by() == SearchEnd::Budget && self.targets.iter().any(HuntTarget::may_lack_findings) {
            troubles.push(
                "the time ran out before all findings of the journal were run again; give a larger --budget"
                    .to_owned(),
            );
        }
        if let Some(failure) = self.journal.as_ref().and_then(Journal::failure) {
            troubles.push(failure);
        }
        troubles.into_iter().map(|message| UntestedPart::new(UntestedReason::Other, message)).collect()
    }

    /// Ends a case. If the search has a last position, it ends too as soon as all cases up to that position have ended.
    fn end(&self, target: &HuntTarget, task: &HuntTask) {
        target.end(task);
        let last = self.last_position();
        if last < u64::MAX && self.targets.iter().all(|target| target.is_finished(last)) {
            self.cutoff.end();
            self.examination.end();
            self.required.end();
        }
        self.signal.notify();
    }
}

/// Returns the work of each thread. Built-in agents share the processors, and external ones get as many
/// threads as may run at once.
fn create_workers<'a>(
    hunt: &'a HuntState<'_>,
    processes: Option<&'a ProcessEnvironment>,
) -> Vec<Box<dyn FnOnce() + Send + 'a>> {
    let (builtin, external): (Vec<&HuntTarget>, Vec<&HuntTarget>) =
        hunt.targets.iter().partition(|target| target.subject.agent.is_builtin());
    let mut workers: Vec<Box<dyn FnOnce() + Send + 'a>> = Vec::new();
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let builtin_threads = if external.is_empty() { cores } else { 1 };
    for worker in 0..builtin_threads.min(builtin.len()) {
        let share: Vec<&HuntTarget> = builtin.iter().copied().skip(worker).step_by(builtin_threads).collect();
        workers.push(Box::new(move || builtin_worker(hunt, &share)));
    }
    if let Some(processes) = processes
        && !external.is_empty()
    {
        for _ in 0..hunt.plan.concurrency.max(1) {
            let external = external.clone();
            workers.push(Box::new(move || external_worker(hunt, &external, processes)));
        }
    }
    workers
}

/// Plays the cases of built-in agents. The targets take turns, each for one time slice.
fn builtin_worker(hunt: &HuntState<'_>, targets: &[&HuntTarget]) {
    let executors: Vec<(&HuntTarget, MemoryExecutor)> = targets
        .iter()
        .map(|target| {
            (*target, MemoryExecutor::new(target.subject.clone(), target.substitutes.clone(), REPEAT_RULES))
        })
        .collect();
    // The findings of a journal take milliseconds here, so the budget does not cut them short.
    for (target, executor) in &executors {
        while !hunt.is_counted && target.has_early_recheck() && !hunt.plan.stop.is_requested() {
            let NextCase::Case(task) = target.next(hunt.last_position(), false) else { break };
            play(hunt, target, executor, ShrinkExecutors { optional: executor, required: executor }, &task);
            hunt.end(target, &task);
        }
    }
    let mut has_played = true;
    while has_played {
        has_played = false;
        for (target, executor) in &executors {
            lock(&hunt.doing).clone_from(&target.name);
            let slice_end = Instant::now() + SLICE;
            while let NextCase::Case(task) = hunt.next_task(target) {
                play(
                    hunt,
                    target,
                    executor,
                    ShrinkExecutors { optional: executor, required: executor },
                    &task,
                );
                hunt.end(target, &task);
                has_played = true;
                if Instant::now() >= slice_end {
                    break;
                }
            }
        }
    }
}

/// Plays cases of external agents, one at a time. Many threads run this at once.
fn external_worker(hunt: &HuntState<'_>, targets: &[&HuntTarget], processes: &ProcessEnvironment) {
    let is_over = || !targets.iter().any(|target| hunt.may_continue(target));
    while !is_over() {
        let searching = lock(&hunt.searching);
        if is_over() {
            return;
        }
        // Read before looking for a case, so that a case that ends meanwhile is not missed.
        let count = *lock(&hunt.signal.count);
        // Ask each target once, beginning after the one that was asked last.
        let in_turn = |_| targets.get(hunt.next_turn.fetch_add(1, Ordering::SeqCst) % targets.len());
        let next = (0..targets.len()).filter_map(in_turn).find_map(|target| match hunt.next_task(target) {
            NextCase::Case(task) => Some((*target, task)),
            NextCase::Wait | NextCase::Done => None,
        });
        let Some((target, task)) = next else {
            hunt.signal.wait(count);
            continue;
        };
        drop(searching);
        lock(&hunt.doing).clone_from(&target.name);
        let examination = if hunt.is_timed(&task) { &hunt.examination } else { &hunt.required };
        let [executor, optional, required] =
            [hunt.cutoff_for(&task), examination, &hunt.required].map(|cutoff| {
                ProcessExecutor::new(
                    processes,
                    target.subject.clone(),
                    target.substitutes.clone(),
                    cutoff.clone(),
                    REPEAT_RULES,
                )
            });
        play(hunt, target, &executor, ShrinkExecutors { optional: &optional, required: &required }, &task);
        hunt.end(target, &task);
    }
}

/// Plays a case on `executor`, and examines what it breaks on `executors`.
///
/// After the case is judged and recorded, it waits for its turn among the cases of its target. Each breach that is new is then
/// either withdrawn or shrunk to a finding.
fn play(
    hunt: &HuntState<'_>,
    target: &HuntTarget,
    executor: &dyn CaseExecutor,
    executors: ShrinkExecutors<'_>,
    task: &HuntTask,
) {
    let begun = Instant::now();
    let case = &task.planned.case;
    let is_builtin = target.subject.agent.is_builtin();
    let is_replay = hunt.plan.faults.is_some();
    // A process is always recorded, because that takes little of its time.
    let Some(played) = executor.play(case, task.planned.needs, !is_builtin || is_replay) else {
        if !hunt.cutoff_for(task).is_over() {
            hunt.unplayed.fetch_add(1, Ordering::SeqCst);
        }
        target.forget(task);
        return;
    };
    tracing::debug!(
        tier = ?task.planned.tier,
        action = %case.action,
        power = %case.power,
        fault = case.fault_expression(),
        shape = case.shape,
        clock = ?played.clock,
        requests = played.run.requests.len(),
        "played a case"
    );
    let mut results = if is_replay {
        check::judge_named(&played, case, &target.subject.metadata)
    } else {
        check::judge(&played, case, &target.subject.metadata)
    };
    old_weakness::withdraw_moved(executors.required, case, &played, &mut results);
    old_weakness::excuse_uncovered(executors.required, case, &mut results);
    if is_replay {
        lock(&hunt.trials).push(evidence::fault_run(case, &played, &target.subject, results.clone()));
    }
    if hunt.plan.property.is_none() {
        check::same_cause::keep_one_per_cause(&mut results);
    }
    let breaches = target.record(task, &played, &results, begun.elapsed(), hunt.journal.as_ref());
    hunt.signal.notify();
    // The findings must not depend on which case ends first.
    loop {
        let count = *lock(&hunt.signal.count);
        if target.has_turn(task) || hunt.cutoff_for(task).is_over() {
            break;
        }
        hunt.signal.wait(count);
    }
    // With `--first`, an earlier case has a finding by now.
    if task.position > hunt.last_position() {
        return;
    }
    let case = &*played.actual_case(case);
    // A later case may show that such a breach is the price of a fix.
    let may_be_traded = |breach: &Breach| breach.symptom.is_some_and(Symptom::may_come_from_caution);
    let is_worse = hunt.ends_when_worse
        && target.subject.earlier.is_some()
        && breaches.iter().any(|breach| breach.class.is_failure() && !may_be_traded(breach));
    if is_worse {
        target.note_worse(task.position);
    }
    for breach in target.claim(task, case, &played.run, breaches) {
        let take_back = |gap| target.withdraw(task, case, &played.run, &breach, &gap);
        if !shrink::passes_control_case(executors.required, case, breach.property) {
            take_back(CheckResult::not_exercised("the case also fails without its fault"));
        } else if old_weakness::shows_by_chance(executors.required, case, &played, &breach) {
            take_back(CheckResult::not_exercised(
                "the earlier version fails this check too, in some of its runs",
            ));
        } else if !is_builtin {
            let first = BrokenCase { case: case.clone(), breach: breach.clone(), played: played.clone() };
            examine(hunt, target, executors, task, first);
        } else if let TryOutcome::Broken(first) = shrink::try_case(executors.required, case, breach.property)
        {
            // The first run was not recorded. The breach stands, because the recorded run has no excuse for it.
            examine(hunt, target, executors, task, *first);
        } else {
            take_back(CheckResult::device_lied(
                "the recorded dialogue shows that the device reported something false",
            ));
        }
    }
    if is_worse && let Some(last) = target.last_needed() {
        hunt.last_position.fetch_min(last, Ordering::SeqCst);
    }
}

/// Shrinks a breach, and records its finding. With `--first`, a finding that fails the run also ends the search.
fn examine(
    hunt: &HuntState<'_>,
    target: &HuntTarget,
    executors: ShrinkExecutors<'_>,
    task: &HuntTask,
    first: BrokenCase,
) {
    let base = target.base_case().unwrap_or_else(|| first.case.clone());
    let base = crate::model::case::Case { action: first.case.action, power: first.case.power, ..base };
    let breach = first.breach.clone();
    let reduced = shrink::shrink(executors, &base, first, shrink_limits(hunt, task, executors.required));
    let smallest = reduced.broken.case.clone();
    let finding = reduced.into_finding(
        executors.required,
        target.replay_options(&smallest),
        &hunt.plan.fixed_options(),
        target.key(task, breach.property),
    );
    let may_be_expected = excuses::is_excused(hunt.plan, &target.subject, &finding)
        || target.subject.earlier.is_some()
            && !finding.conditions.is_empty()
            && finding.may_be_price_of_safety();
    let fails = hunt.plan.fails(&finding);
    (hunt.on_finding)(&finding);
    target.add_finding(task, &smallest, finding);
    if !fails || may_be_expected {
        return;
    }
    if hunt.ends_when_worse && hunt.plan.expected.new_agents().contains(&target.subject.agent.to_string()) {
        hunt.last_position.fetch_min(task.position + CASES_AFTER_GRAVE, Ordering::SeqCst);
    }
    if !hunt.plan.first {
        return;
    }
    hunt.has_first.store(true, Ordering::SeqCst);
    // If time does not limit this case, the cases before it are still played, so that each run has the same first finding.
    if hunt.is_counted || !hunt.is_timed(task) {
        hunt.last_position.fetch_min(task.position, Ordering::SeqCst);
    } else {
        hunt.cutoff.end();
    }
}

/// Returns how much work may go into shrinking the finding of a task.
fn shrink_limits(hunt: &HuntState<'_>, task: &HuntTask, executor: &dyn CaseExecutor) -> ShrinkLimits {
    const BUILTIN_PLAYS: u32 = 1000;
    const BUILTIN_TIME: Duration = Duration::from_secs(2);
    const EXTERNAL_PLAYS: u32 = 12;
    if hunt.plan.faults.is_some() || task.planned.tier == CaseTier::Baseline {
        // A replay or a baseline must show exactly its own case.
        return ShrinkLimits { plays: 0, until: None };
    }
    if executor.subject().agent.is_builtin() {
        // Shrinking takes milliseconds here, so even a finding at the deadline is shrunk.
        let until = (!hunt.is_counted && hunt.is_timed(task)).then(|| Instant::now() + BUILTIN_TIME);
        return ShrinkLimits { plays: BUILTIN_PLAYS, until };
    }
    ShrinkLimits { plays: EXTERNAL_PLAYS, until: if hunt.is_timed(task) { hunt.deadline } else { None } }
}

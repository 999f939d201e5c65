//! Runs a plan: meets the agents, plays the suites one after another, and puts the report together.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use fencelab_devices::DeviceSpec;

use crate::agent::{AgentChoice, Subject, agents_for};
use crate::arena::{Arena, ProcessStage};
use crate::cause;
use crate::conformance;
use crate::finding::quoted;
use crate::forecast::Forecast;
use crate::hunt;
use crate::lanes::{lock, share_out};
use crate::memory::MemoryStage;
use crate::missing;
use crate::pair::{Pair, meet};
use crate::plan::{Plan, Progress, Suite};
use crate::regression;
use crate::report::{Cell, Coverage, DeviceNote, Report, SearchEnd, Trial};
use crate::stage::Stage;
use crate::stand_in::StandIns;
use crate::stop::{Cut, Stop};
use crate::throttle::Throttle;

/// How many external agents the suites run side by side that play one case after another: nobody holds them back when the
/// machine is busy, so a few for each processor.
pub(crate) fn width(plan: &Plan) -> usize {
    const EACH: usize = 16;
    let cores = std::thread::available_parallelism().map_or(2, std::num::NonZero::get);
    plan.concurrency.min(cores * EACH)
}

/// Whom a run keeps informed.
pub trait Watcher {
    /// The run is about to start.
    fn begins(&mut self, _forecast: &Forecast) {}

    /// Called a few times a second while cases run.
    fn goes_on(&mut self, _progress: &Progress) {}

    /// The search continues from a journal. `summary` is one line that says what the journal holds and what has changed.
    fn resumes(&mut self, _summary: &str) {}

    /// The built-in agents are done, and others follow: what is known so far.
    fn has_part(&mut self, _report: &Report) {}
}

/// Runs a plan and reports. `progress` is called a few times a second while cases run.
///
/// It blocks, and starts threads of its own: call it from a plain thread, not from inside an async runtime.
pub fn run_plan(plan: &Plan, progress: &mut dyn FnMut(&Progress)) -> Report {
    struct Plain<'a>(&'a mut dyn FnMut(&Progress));
    impl Watcher for Plain<'_> {
        fn goes_on(&mut self, progress: &Progress) {
            (self.0)(progress);
        }
    }
    watch_plan(plan, &mut Plain(progress))
}

/// The same with more news of the run.
pub fn watch_plan(plan: &Plan, watcher: &mut dyn Watcher) -> Report {
    let parts = parts(plan);
    let mut work = Work::new(plan);
    if parts.len() > 1 {
        watcher.begins(&Forecast::of_choices(plan));
    }
    for (at, part) in parts.iter().enumerate() {
        if plan.stop.is_asked() {
            break;
        }
        work.play(part, parts.len() == 1, watcher);
        if at + 1 < parts.len() && !plan.stop.is_asked() {
            watcher.has_part(&work.report());
        }
    }
    if plan.suites.contains(&Suite::Regression) {
        work.cells.extend(regression::recordings(plan, &work.pairs, &mut work.troubles));
    }
    if plan.stop.is_asked() {
        let after = work.start.elapsed().as_secs_f64();
        work.troubles.push(format!(
            "{} {after:.1} s: what had not been tried by then is not judged",
            Report::INTERRUPTED
        ));
    }
    work.report()
}

/// A plan of several suites in two parts, so that there is a first answer soon: the built-in agents take seconds, the processes of
/// others minutes. A search alone is one part, where both run side by side.
fn parts(plan: &Plan) -> Vec<Plan> {
    let is_ours =
        |choice: &AgentChoice| matches!(choice, AgentChoice::Builtin | AgentChoice::BuiltinNamed(_));
    let (ours, theirs): (Vec<AgentChoice>, Vec<AgentChoice>) = plan.agents.iter().cloned().partition(is_ours);
    let is_search = plan.suites == [Suite::Properties] || plan.faults.is_some();
    let count = |choices: &[AgentChoice]| {
        plan.devices.iter().filter_map(|spec| agents_for(spec, choices).ok()).map(|agents| agents.len()).sum()
    };
    let builtin: usize = count(&ours);
    let external: usize = count(&theirs);
    if is_search || !plan.subjects.is_empty() || builtin == 0 || external == 0 {
        return vec![plan.clone()];
    }
    // Half a second is many cases of an agent in virtual time.
    let time = |all: Duration| (all / 3).min(Duration::from_millis(500).saturating_mul(small(builtin)));
    let cases = |all: u64| (0..builtin).map(|at| hunt::share(all, at, builtin + external)).sum::<u64>();
    vec![
        Plan { agents: ours, budget: plan.budget.map(time), cases: plan.cases.map(cases), ..plan.clone() },
        Plan {
            agents: theirs,
            budget: plan.budget.map(|all| all.saturating_sub(time(all))),
            cases: plan.cases.map(|all| all - cases(all)),
            ..plan.clone()
        },
    ]
}

pub(crate) fn small(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// What a run has come to so far.
pub(crate) struct Work<'a> {
    plan: &'a Plan,
    start: Instant,
    /// The time that the property suite was given.
    budget: Duration,
    case_limit: Option<u64>,
    ended_by: Option<SearchEnd>,
    pub(crate) pairs: Vec<Pair>,
    pub(crate) cells: Vec<Cell>,
    pub(crate) coverage: Vec<Coverage>,
    pub(crate) troubles: Vec<String>,
    pub(crate) trials: Vec<Trial>,
}

impl<'a> Work<'a> {
    pub(crate) fn new(plan: &'a Plan) -> Self {
        Work {
            plan,
            start: Instant::now(),
            budget: Duration::ZERO,
            case_limit: None,
            ended_by: None,
            pairs: Vec::new(),
            cells: Vec::new(),
            coverage: Vec::new(),
            troubles: Vec::new(),
            trials: Vec::new(),
        }
    }

    /// Meets the agents of a plan, and plays its suites one after another.
    fn play(&mut self, plan: &Plan, is_all: bool, watcher: &mut dyn Watcher) {
        let pairs = meet(plan, &mut self.troubles);
        let budget = plan.budget.or_else(|| plan.cases.is_none().then(|| hunt::fair_budget(plan, &pairs)));
        let plan = &Plan { budget, ..plan.clone() };
        self.budget += budget.unwrap_or_default();
        // A run under one fault takes seconds.
        if is_all && plan.faults.is_none() {
            watcher.begins(&Forecast::of_pairs(plan, &pairs));
        }
        let arena = if pairs.iter().any(|pair| !pair.subject.agent.is_builtin()) {
            Arena::new(plan.warm)
                .map_err(|error| self.troubles.push(format!("external agents were not tried: {error}")))
                .ok()
        } else {
            None
        };
        for suite in Suite::ALL.into_iter().filter(|suite| plan.suites.contains(suite)) {
            if plan.stop.is_asked() {
                break;
            }
            let done = totals(&self.cells);
            let progress = &mut |progress: &Progress| watcher.goes_on(progress);
            let (cells, coverage) = match suite {
                Suite::Regression => {
                    regression::run(plan, &pairs, arena.as_ref(), progress, done, &mut self.troubles)
                }
                Suite::Conformance => conform(plan, &pairs, arena.as_ref(), progress, done),
                Suite::Properties => {
                    let search = hunt::hunt(plan, &pairs, arena.as_ref(), watcher, done);
                    self.troubles.extend(search.troubles);
                    self.trials.extend(search.trials);
                    self.case_limit = search.case_limit.map(|limit| limit + self.case_limit.unwrap_or(0));
                    self.ended_by = self.ended_by.max(search.ended_by);
                    (search.cells, search.coverage)
                }
            };
            self.cells.extend(cells);
            self.coverage.extend(coverage);
        }
        self.pairs.extend(pairs);
    }

    /// The report of all that was played.
    pub(crate) fn report(&self) -> Report {
        let variables = self.plan.environment.arguments().flat_map(|variable| ["--env".to_owned(), variable]);
        let again: String = self
            .plan
            .again
            .iter()
            .cloned()
            .chain(variables)
            .map(|word| format!(" {}", quoted(&word)))
            .collect();
        let mut cells = self.cells.clone();
        for cell in &mut cells {
            for finding in &mut cell.findings {
                if let Some(path) = self.plan.paths.get(&finding.device) {
                    let [by_id, by_path] =
                        [&finding.device, path].map(|name| format!("test {} ", quoted(name)));
                    finding.replay = finding.replay.replacen(&by_id, &by_path, 1);
                }
                finding.replay += &again;
            }
        }
        let causes = cause::name(&mut cells, &self.pairs);
        let note = |spec: &Arc<DeviceSpec>| DeviceNote {
            id: spec.id.clone(),
            provenance: spec.provenance.to_string(),
        };
        let mut report = Report {
            seed: self.plan.seed,
            budget: self.budget,
            case_limit: self.case_limit,
            ended_by: self.ended_by,
            took: self.start.elapsed(),
            devices: self.plan.devices.iter().map(note).collect(),
            mended: Vec::new(),
            not_observed: Vec::new(),
            coverage: Coverage::merge(self.coverage.iter().cloned()),
            cells,
            causes,
            troubles: self.troubles.clone(),
            trials: self.trials.clone(),
        };
        self.apply_expected(&mut report);
        report.not_observed = missing::observations(self.plan, &report, &self.pairs);
        report
    }

    /// Marks the expected findings, draws the verdicts, and notes the expected findings that are gone.
    fn apply_expected(&self, report: &mut Report) {
        let plan = self.plan;
        let expected = &self.plan.expected;
        let agents: BTreeSet<_> = self.pairs.iter().map(|pair| &pair.subject.agent).collect();
        let excused: BTreeSet<String> = agents
            .into_iter()
            .filter(|agent| expected.applies_to(agent, plan))
            .map(ToString::to_string)
            .collect();
        report.expect(&|finding| expected.reason(finding).filter(|_| excused.contains(&finding.agent)));
        // A finding that a partial search has not met may still be there.
        let is_narrowed = plan.action.is_some() || plan.power.is_some() || !plan.plugs.is_empty();
        let complete = report
            .coverage
            .iter()
            .filter(|it| !is_narrowed && it.is_complete() && excused.contains(&it.agent));
        let complete: BTreeSet<_> = complete.map(|it| (&it.agent, &it.device)).collect();
        let cells: Vec<&Cell> =
            report.cells.iter().filter(|cell| complete.contains(&(&cell.agent, &cell.device))).collect();
        report.mended = expected.mended(&cells);
    }
}

pub(crate) fn totals(cells: &[Cell]) -> (u64, u64) {
    cells
        .iter()
        .fold((0, 0), |(cases, findings), cell| (cases + cell.cases, findings + cell.findings.len() as u64))
}

/// Plays the conformance suite: our agents in one lane, the external ones in as many as the plan allows.
fn conform(
    plan: &Plan,
    pairs: &[Pair],
    arena: Option<&Arena>,
    tell: &mut dyn FnMut(&Progress),
    done: (u64, u64),
) -> (Vec<Cell>, Vec<Coverage>) {
    let mut books: Vec<Mutex<conformance::Results>> = Vec::new();
    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    for (at, pair) in pairs.iter().enumerate() {
        let stage =
            MemoryStage::new(Arc::clone(&pair.subject), Arc::new(StandIns::of(Arc::clone(&pair.spec))));
        let tasks = conformance::tasks(plan, &stage, &pair.extent).into_iter().map(|task| (at, task));
        if pair.subject.agent.is_builtin() {
            ours.extend(tasks)
        } else {
            theirs.extend(tasks)
        }
        books.push(Mutex::new(conformance::Results::new(&stage)));
    }
    let doing = Mutex::new(String::new());
    let throttle = Throttle::new();
    let work = |(at, task): (usize, conformance::Task)| {
        let (Some(Pair { spec, subject, .. }), Some(book)) = (pairs.get(at), books.get(at)) else { return };
        let _running = (!subject.agent.is_builtin()).then(|| throttle.wait(&|| plan.stop.is_asked()));
        *lock(&doing) = format!("{} on {}", subject.agent, spec.id);
        let stage = stage(arena, Arc::clone(spec), Arc::clone(subject), &plan.stop);
        if let Some(tried) = stage.and_then(|stage| conformance::attempt(stage.as_ref(), &task)) {
            lock(book).add(tried);
        }
    };
    share_out(ours, theirs, width(plan), &plan.stop, &work, &mut |share| {
        let (cases, findings) =
            books.iter().map(|book| totals(&lock(book).cells)).fold(done, |a, b| (a.0 + b.0, a.1 + b.1));
        let doing = lock(&doing).clone();
        tell(&Progress {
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
    for (pair, book) in pairs.iter().zip(books) {
        let mut results = book.into_inner().unwrap_or_else(PoisonError::into_inner);
        results.explain(&pair.extent, plan.stop.is_asked());
        cells.extend(results.cells);
        coverage.push(results.coverage);
    }
    (cells, coverage)
}

/// The stage for a pair, for suites that play one case at a time.
pub(crate) fn stage<'a>(
    arena: Option<&'a Arena>,
    spec: Arc<DeviceSpec>,
    subject: Arc<Subject>,
    stop: &Stop,
) -> Option<Box<dyn Stage + 'a>> {
    let stand_ins = Arc::new(StandIns::of(spec));
    if subject.agent.is_builtin() {
        return Some(Box::new(MemoryStage::new(subject, stand_ins)));
    }
    let cut = Cut::new(None, stop);
    Some(Box::new(ProcessStage::new(arena?, subject, stand_ins, cut)))
}

//! An agent on a device: its course, a cell for each property, and what is already known to be wrong.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use super::course::{Course, Feedback, Next, Planned};
use super::healthy::{mark, places};
use super::journal::{CaseResult, Entry, History, Journal, StoredCase};
use super::order::{Kind, OpenCases};
use super::queue::{CaseQueue, Source, Task};
use super::space::Space;
use crate::agent::Subject;
use crate::case::{Action, Case};
use crate::condition;
use crate::fnv;
use crate::lanes::lock;
use crate::pair::Pair;
use crate::plan::{Plan, Suite};
use crate::report::{Cell, Finding, Verdict};
use crate::stage::{Needs, Played};
use crate::stand_in::{Others, StandIns};
use crate::verdict::{Breach, Class, Judgement, Property};

/// Findings of one cell after which nothing more is looked into there: the reader has enough.
const ENOUGH: usize = 24;

/// An agent on a device.
pub(crate) struct Field {
    pub(crate) subject: Arc<Subject>,
    pub(crate) stand_ins: Arc<StandIns>,
    /// The agent and the device, in words.
    pub(crate) name: String,
    /// The case with nothing unusual.
    pub(crate) base: Option<Case>,
    /// Its share of the cases, in a search that is limited by cases.
    limit: Option<u64>,
    state: Mutex<State>,
}

struct State {
    cells: BTreeMap<Property, Cell>,
    queue: CaseQueue,
    cases: u64,
    open: OpenCases,
    /// Each finding with its property and the position of the case that led to it.
    findings: Vec<(u64, Property, Finding)>,
    /// Wrongs that were found, or are being looked into.
    known: Vec<Wrong>,
}

/// What makes two breaches the same to a reader: one that shows under fewer conditions explains one that shows under more.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Wrong {
    kind: Kind,
    condition: BTreeSet<String>,
}

impl Wrong {
    fn of(field: &Field, case: &Case, property: Property, class: Class) -> Self {
        let stood = field.stand_ins.for_case(case).unwrap_or_else(|| Arc::clone(field.stand_ins.spec()));
        Wrong {
            kind: kind(case, property, class),
            condition: condition::parts(case, &stood).into_iter().collect(),
        }
    }

    fn explains(&self, other: &Wrong) -> bool {
        self.kind == other.kind && self.condition.is_subset(&other.condition)
    }
}

fn kind(case: &Case, property: Property, class: Class) -> Kind {
    // A leak is one leak, whatever the action was.
    (property, class, (class != Class::Leak).then_some(case.action))
}

impl Field {
    pub(crate) fn new(plan: &Plan, pair: &Pair, limit: Option<u64>, others: &mut Others) -> Self {
        let (spec, subject) = (&pair.spec, &pair.subject);
        let label = subject.agent.to_string();
        let space = match pair.extent.alias_of() {
            Some(other) => Err(format!("the same program as {other}, which is tested")),
            None => Space::of(spec, subject, plan, others).map_err(str::to_owned),
        };
        let stand_ins = Arc::new(StandIns::of(Arc::clone(spec)));
        let space = space.and_then(|space| match stand_ins.for_case(&space.base_case()) {
            Some(_) => Ok(space),
            None => Err("the device cannot be loaded in this shape".to_owned()),
        });
        let wanted = |property: &Property| plan.property.is_none_or(|only| only == *property);
        let cell = |property: Property| match &space {
            Err(why) => Cell::not_run(&label, &spec.id, Suite::Properties, property.name(), why),
            Ok(_) if property == Property::Segmentation && !crate::stage::is_stream(spec) => {
                let why = "the protocol uses datagrams; this is for byte streams";
                Cell::not_run(&label, &spec.id, Suite::Properties, property.name(), why)
            }
            Ok(_) => Cell::new(&label, &spec.id, Suite::Properties, property.name()),
        };
        let cells =
            Property::ALL.into_iter().filter(wanted).map(|property| (property, cell(property))).collect();
        let base = space.as_ref().ok().map(Space::base_case);
        let source = space.map_or(Source::Nothing, |space| match &plan.faults {
            Some(faults) => {
                let planned = (0..).zip(space.one_for_each_action()).map(|(number, mut case)| {
                    case.faults.clone_from(faults);
                    let needs = plan.property.map_or(Needs::One, |property| Needs::of(property, &case));
                    Planned { number, case, needs }
                });
                Source::Fixed(planned.collect::<Vec<_>>().into_iter())
            }
            None => {
                // Of the names, so that a hunt of one agent and a hunt of all play the same cases.
                let name = format!("{} {}", subject.agent.name(), spec.id);
                let seed = fnv::go_on(plan.seed, name.as_bytes());
                let is_builtin = subject.agent.is_builtin();
                // How often a process polls or repeats a request depends on the machine, and must not choose counted cases.
                let feedback = if is_builtin || limit.is_none() { Feedback::Used } else { Feedback::Ignored };
                Source::Course(Box::new(Course::new(space, plan.property, is_builtin, feedback, seed)))
            }
        });
        let limit = limit.filter(|_| plan.faults.is_none());
        let usual = base.as_ref().map(|base| base.options.clone()).unwrap_or_default();
        Field {
            subject: Arc::clone(subject),
            stand_ins,
            name: format!("{} on {}", subject.agent, spec.id),
            base,
            limit,
            state: Mutex::new(State {
                cells,
                queue: CaseQueue::new(source, usual, limit),
                cases: 0,
                open: OpenCases::default(),
                findings: Vec::new(),
                known: Vec::new(),
            }),
        }
    }

    /// Returns the label of the agent.
    pub(crate) fn agent(&self) -> String {
        self.subject.agent.to_string()
    }

    /// Returns the id of the device.
    pub(crate) fn device(&self) -> &str {
        &self.stand_ins.spec().id
    }

    /// Returns the line of the journal for a case.
    pub(crate) fn entry(&self, case: StoredCase, result: CaseResult) -> Entry {
        Entry { agent: self.agent(), device: self.device().to_owned(), case, result }
    }

    /// Returns a new course like the one of a search that is limited by time.
    pub(crate) fn course_from_start(&self) -> Option<Course> {
        lock(&self.state).queue.course().map(|course| course.restarted(Feedback::Used))
    }

    /// Takes over what earlier sessions played. Returns how many cases with findings the device no longer allows.
    pub(crate) fn resume(&self, history: History) -> usize {
        lock(&self.state).queue.resume(history, &self.stand_ins)
    }

    /// Returns whether a finding of an earlier session may be missing, because its case has not been judged again.
    pub(crate) fn may_lack_findings(&self) -> bool {
        lock(&self.state).queue.history().may_lack_findings()
    }

    /// Returns its share of the cases in a search that is limited by cases.
    pub(crate) fn case_limit(&self) -> u64 {
        self.limit.unwrap_or_default()
    }

    /// Cases and findings so far.
    pub(crate) fn totals(&self) -> (u64, u64) {
        let state = lock(&self.state);
        (state.cases, state.findings.len() as u64)
    }

    /// Returns whether cases up to position `last` are still to be handed out.
    pub(crate) fn has_more(&self, last: u64) -> bool {
        lock(&self.state).queue.has_more(last)
    }

    /// Returns whether all cases up to position `last` have ended.
    pub(crate) fn is_finished(&self, last: u64) -> bool {
        let state = lock(&self.state);
        !state.queue.has_more(last) && !state.open.any_until(last)
    }

    /// The next case, up to position `last`. What an earlier session has played, and what broke nothing then, is passed over.
    pub(crate) fn next(&self, last: u64) -> Next<Task> {
        let State { queue, cells, cases, open, .. } = &mut *lock(&self.state);
        let next = queue.next(last, &self.stand_ins, &mut |planned, result| {
            *cases += 1;
            recall(cells, planned, result);
        });
        if let Next::Case(task) = &next {
            open.begin(task.position);
        }
        next
    }

    /// Writes a played case into the books, and returns what it broke.
    pub(crate) fn book(
        &self,
        task: &Task,
        played: &Played,
        judgements: &[(Property, Judgement)],
        took: Duration,
        journal: Option<&Journal>,
    ) -> Vec<Breach> {
        let planned = &task.planned;
        let mut result = CaseResult { mark: mark(&played.run), ..CaseResult::default() };
        let mut breaches = Vec::new();
        let mut guard = lock(&self.state);
        let state = &mut *guard;
        if state.queue.course().is_some_and(|course| course.is_start(planned)) {
            result.places = Some(places(&played.run));
        }
        state.cases += 1;
        count(&mut state.cells, planned, took);
        for (property, judgement) in judgements {
            let Some(cell) = state.cells.get_mut(property) else { continue };
            match judgement {
                Judgement::Moot(_) => {}
                Judgement::Deceived(_) => {
                    cell.deceived += 1;
                    result.deceived.push(*property);
                }
                Judgement::Holds => {
                    cell.judged += 1;
                    result.held.push(*property);
                }
                Judgement::Broken(breach) => {
                    cell.judged += 1;
                    result.broke = true;
                    breaches.push(breach.clone());
                }
            }
        }
        let kinds = breaches.iter().map(|breach| kind(&planned.case, breach.property, breach.class));
        state.open.judged(task.position, kinds.collect());
        state.queue.played(task, Some(&result));
        if let Some(journal) = journal.filter(|_| task.replay.is_none()) {
            journal.note(&self.entry(state.queue.stored(planned), result));
        }
        breaches
    }

    /// Returns whether no earlier case can still change what becomes of the breaches of this one.
    pub(crate) fn has_turn(&self, task: &Task) -> bool {
        lock(&self.state).open.has_turn(task.position)
    }

    /// Returns the breaches that are not known yet, to be looked into. From now on they are known.
    pub(crate) fn claim(&self, task: &Task, mut breaches: Vec<Breach>) -> Vec<Breach> {
        let mut state = lock(&self.state);
        breaches.retain(|breach| {
            let wrong = Wrong::of(self, &task.planned.case, breach.property, breach.class);
            let earlier =
                state.findings.iter().filter(|(at, of, _)| *at < task.position && *of == breach.property);
            let is_new = earlier.count() < ENOUGH && !state.known.iter().any(|known| known.explains(&wrong));
            state.known.extend(is_new.then_some(wrong));
            is_new
        });
        breaches
    }

    /// Notes that nothing more is done for a case.
    pub(crate) fn end(&self, task: &Task) {
        lock(&self.state).open.end(task.position);
    }

    /// A case whose time was over: it says nothing.
    pub(crate) fn forget(&self, task: &Task) {
        lock(&self.state).queue.played(task, None);
    }

    /// A breach that the recorded wire explained (the device had lied), or that a healthy device shows as well.
    pub(crate) fn take_back(&self, case: &Case, breach: &Breach) {
        let wrong = Wrong::of(self, case, breach.property, breach.class);
        let mut state = lock(&self.state);
        state.known.retain(|known| *known != wrong);
        if let Some(cell) = state.cells.get_mut(&breach.property) {
            cell.judged = cell.judged.saturating_sub(1);
            cell.deceived += 1;
        }
    }

    /// Options of a case that a replay must give.
    pub(crate) fn unusual(&self, case: &Case) -> Vec<(String, String)> {
        match lock(&self.state).queue.course() {
            Some(course) => course.space().unusual(case),
            // A replay gives what it was given.
            None => case.options.iter().map(|(k, v)| (k.clone(), v.clone())).collect(),
        }
    }

    /// Adds a finding; `task` is where it was first seen, `least` the smallest case that shows it. One that is known by then is dropped.
    pub(crate) fn found(&self, task: &Task, least: &Case, finding: Finding) {
        let Ok(property) = finding.check.parse::<Property>() else { return };
        let wrong = Wrong::of(self, least, property, finding.class);
        let mut state = lock(&self.state);
        if !state.findings.iter().any(|(_, _, other)| other.id == finding.id) {
            state.findings.push((task.position, property, finding));
        }
        state.known.push(wrong);
    }

    /// The cells, when all is over, with the findings up to position `last` in the order of their cases.
    pub(crate) fn into_cells(self, last: u64) -> Vec<Cell> {
        let mut state = self.state.into_inner().unwrap_or_else(PoisonError::into_inner);
        state.findings.sort_by_key(|(position, ..)| *position);
        for (_, property, finding) in state.findings.into_iter().filter(|(position, ..)| *position <= last) {
            // Breaches that were looked into side by side may have led to more than enough, by the luck of their timing.
            let has_room = |cell: &&mut Cell| self.limit.is_none() || cell.findings.len() < ENOUGH;
            if let Some(cell) = state.cells.get_mut(&property).filter(has_room) {
                cell.findings.push(finding);
            }
        }
        let cases = state.cases;
        let mut cells: Vec<Cell> = state.cells.into_values().collect();
        for cell in &mut cells {
            if cell.judged == 0 && cell.findings.is_empty() && cell.verdict == Verdict::Pass {
                let why = if self.limit == Some(0) {
                    "there were too few cases for it to get one"
                } else if cases == 0 {
                    "the time was over before it was tested"
                } else {
                    "not exercised by any case"
                };
                cell.verdict = Verdict::NotRun(why.to_owned());
            }
        }
        cells
    }
}

/// Counts a case in the cell that it is mostly about.
fn count(cells: &mut BTreeMap<Property, Cell>, planned: &Planned, took: Duration) {
    let about = match (planned.needs, planned.case.action) {
        (Needs::Retry | Needs::Often, _) => Property::Heals,
        (Needs::Other, _) => Property::Parity,
        (Needs::Witness, _) => Property::NoLeak,
        (Needs::One, Action::Off | Action::Reboot | Action::Disable) => Property::NoFalseOff,
        (Needs::One, Action::Status | Action::ListStatus) => Property::NoFalseStatus,
        (Needs::One, Action::On | Action::Enable) => Property::Idempotent,
        (Needs::One, _) => Property::Bounded,
    };
    let only = cells.keys().next().copied();
    let property = if cells.contains_key(&about) { Some(about) } else { only };
    if let Some(cell) = property.and_then(|property| cells.get_mut(&property)) {
        cell.cases += 1;
        cell.took += took;
    }
}

/// Counts a case that passed in an earlier session.
fn recall(cells: &mut BTreeMap<Property, Cell>, planned: &Planned, result: &CaseResult) {
    count(cells, planned, Duration::ZERO);
    for property in &result.held {
        if let Some(cell) = cells.get_mut(property) {
            cell.judged += 1;
        }
    }
    for property in &result.deceived {
        if let Some(cell) = cells.get_mut(property) {
            cell.deceived += 1;
        }
    }
}

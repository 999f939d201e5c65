//! The state of a hunt for one agent on one device: its queue of cases, a cell for each property, and the
//! breaches that are already known.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::fault::Fault;

use super::baseline;
use super::case_set::{CaseSet, ChangeFocus};
use super::directed;
use super::exchanges::{behaviour_mark, fault_places};
use super::follow_up::{FollowUps, inputs};
use super::journal::{CaseHistory, Journal, JournalTarget};
use super::open_cases::OpenCases;
use super::queue::{CaseQueue, CaseSource, HuntTask};
use super::scoreboard::{self, Scoreboard};
use super::sequence::{CaseSequence, CaseTier, NextCase, PlannedCase};
use super::signature::{BreachSignature, breach_kind, limit_of, shares_limit};
use super::space::{NothingToPlay, SearchSpace};
use crate::check::definition::Checker;
use crate::check::{self, definition};
use crate::execution::discovery::AgentUnderTest;
use crate::execution::substitutes::{DeviceSubstitutes, ImpostorIndex};
use crate::model::case::{Action, Case};
use crate::model::case_runs::{PlayedCase, RequiredRuns};
use crate::model::cell::ReportCell;
use crate::model::coverage::{CaseCoverage, CaseKey, SetPart};
use crate::model::finding::Finding;
use crate::model::promise::CommandPromise;
use crate::model::property::Property;
use crate::model::protocol::AgentOptions;
use crate::model::run::AgentExit;
use crate::model::run::AgentRun;
use crate::model::suite::Suite;
use crate::model::unrecorded::UnjudgedCase;
use crate::model::verdict::{Breach, BreachClass, CheckResult};
use crate::search::pair::TestPair;
use crate::search::plan::Plan;
use fencelab_base::fnv;

/// The number of cases in which an agent is worse, after which a comparison has no more to learn.
const WORSE_CASES: usize = 4;
/// The number of cases after the first of those at which it ends in any event.
const CASES_AFTER_WORSE: u64 = 40;

/// One agent on one device in a hunt. Several workers may play its cases at once.
///
/// A worker takes a case by `next`, plays it, and calls `record`, or `forget` if it was not played to its end. When `has_turn`
/// allows it, `claim` returns the new breaches, and each of them goes to `add_finding` or `withdraw`. `end` always comes last.
pub(crate) struct HuntTarget {
    pub(crate) subject: Arc<AgentUnderTest>,
    pub(crate) substitutes: Arc<DeviceSubstitutes>,
    /// The label `AGENT on DEVICE`.
    pub(crate) name: String,
    /// The search space, or `None` if there is nothing to play.
    space: Option<SearchSpace>,
    /// Its share of the cases, in a search that is limited by cases.
    limit: Option<u64>,
    /// The seed of its sequence in a search that is limited by time.
    seed: u64,
    state: Mutex<TargetState>,
}

/// The part of a target that the workers change.
struct TargetState {
    scores: Scoreboard,
    queue: CaseQueue,
    open: OpenCases,
    findings: Vec<PlacedFinding>,
    /// The breaches that were found, or are being examined.
    known: Vec<BreachSignature>,
    /// The evidence of the changes from an earlier version that were found, or are being examined.
    changes: BTreeSet<String>,
    /// The positions of the cases in which it is worse than that version.
    worse: BTreeSet<u64>,
}

/// A finding, with the position of the case that led to it.
struct PlacedFinding {
    position: u64,
    is_of_baseline: bool,
    property: Property,
    finding: Finding,
}

/// Returns whether the agent had to succeed, and has reported a failure or has not ended.
fn has_failed_openly(played: &PlayedCase, breaches: &[Breach]) -> bool {
    let mut classes = breaches.iter().map(|breach| breach.class);
    !matches!(played.run.exit, AgentExit::Code(0 | 2))
        && classes.any(|class| matches!(class, BreachClass::Refusal | BreachClass::Crash | BreachClass::Hang))
}

/// Returns the search space of a pair, if the device can take the shape and the faults that the plan names.
fn playable_space(
    plan: &Plan,
    pair: &TestPair,
    substitutes: &DeviceSubstitutes,
    others: &mut ImpostorIndex,
) -> Result<SearchSpace, NothingToPlay> {
    if let Some(other) = pair.extent.alias_of() {
        return Err(NothingToPlay::Alias(other.to_string()));
    }
    let space = SearchSpace::new(&pair.spec, &pair.subject, plan, others)?;
    let actual_spec = substitutes.for_case(&space.base_case()).ok_or(NothingToPlay::ImpossibleShape)?;
    for fault in plan.faults.iter().flatten() {
        actual_spec.check_fault(fault).map_err(|why| NothingToPlay::ImpossibleFault(why.to_string()))?;
    }
    Ok(space)
}

/// Creates an empty cell for each property that the plan asks for. Those that cannot apply are marked as skipped.
fn create_cells(
    plan: &Plan,
    pair: &TestPair,
    space: &Result<SearchSpace, NothingToPlay>,
) -> BTreeMap<Property, ReportCell> {
    let TestPair { spec, subject, .. } = pair;
    let label = subject.agent.to_string();
    let target = space.as_ref().map(|space| directed::property_target(space, spec, subject, plan));
    let mut cells = BTreeMap::new();
    for property in Property::ALL {
        let is_asked_for = plan.property.is_none_or(|only| only == property);
        let is_comparison = matches!(definition(property).checker, Checker::Comparison);
        let is_for_agents =
            subject.metadata.promise.is_some() && !CommandPromise::PROPERTIES.contains(&property);
        if !is_asked_for || is_for_agents || (is_comparison && subject.earlier.is_none()) {
            continue;
        }
        let mut cell = ReportCell::new(&label, &spec.id, Suite::Properties, property.name());
        match &target {
            Err(why) => cell.skip(&why.to_string()),
            Ok(target) => {
                if let Some(why) = (definition(property).skip_reason)(target) {
                    cell.skip(why);
                }
            }
        }
        cells.insert(property, cell);
    }
    cells
}

/// Returns the cases of a replay: each action under the faults that the user named.
fn replay_cases(space: &SearchSpace, faults: &[Fault], property: Option<Property>) -> Vec<PlannedCase> {
    let planned = (0..).zip(space.one_for_each_action()).map(|(number, mut case)| {
        case.faults = faults.to_vec();
        let needs = property.map_or(RequiredRuns::Once, |property| check::required_runs(property, &case));
        PlannedCase { number, case, needs, tier: CaseTier::Extra }
    });
    planned.collect()
}

impl HuntTarget {
    pub(crate) fn new(
        plan: &Plan,
        pairs: &[TestPair],
        pair: &TestPair,
        limit: Option<u64>,
        others: &mut ImpostorIndex,
    ) -> Self {
        let spec = &pair.spec;
        let subject = &pair.subject;
        let label = subject.agent.to_string();
        let is_builtin = subject.agent.is_builtin();
        let substitutes = Arc::new(DeviceSubstitutes::new(Arc::clone(spec)));
        let space = playable_space(plan, pair, &substitutes, others);
        let cells = create_cells(plan, pair, &space);
        let space = space.ok();
        let is_search = plan.faults.is_none();
        let mut baseline = match &space {
            Some(space) if is_search => baseline::cases(plan, pairs, pair, space),
            _ => Default::default(),
        };
        baseline.retain(|planned| substitutes.for_case(&planned.case).is_some());
        // The seed depends on the names, so that a hunt of one agent and a hunt of all play the same cases.
        let seed = fnv::extend(plan.seed, format!("{} {}", subject.agent.name(), spec.id).as_bytes());
        let source = match (&space, &plan.faults) {
            (None, _) => CaseSource::Nothing,
            (Some(space), Some(faults)) => {
                CaseSource::Fixed(replay_cases(space, faults, plan.property).into_iter())
            }
            (Some(space), None) => {
                // Two versions of an external agent get the same counted cases, whatever their files are called.
                let sequence_seed = if is_builtin || limit.is_none() {
                    seed
                } else {
                    fnv::extend(plan.seed, spec.id.as_bytes())
                };
                let sequence = CaseSequence::new(space.clone(), plan.property, is_builtin, sequence_seed);
                let mut set = CaseSet::new(space, plan.property);
                if plan.property.is_none() {
                    set.follow_ups = FollowUps::new(subject);
                }
                if plan.follows_change()
                    && let Some(focus) = ChangeFocus::new(pair, plan.strict)
                {
                    set.focus_on(focus, space, inputs::cases(space, subject));
                }
                CaseSource::Search(Box::new(set), Box::new(sequence))
            }
        };
        let limit = if is_search { limit } else { None };
        let usual = space.as_ref().map(|space| space.base_case().options).unwrap_or_default();
        let mut coverage = CaseCoverage::new(&label, &spec.id);
        coverage.narrowed = plan.is_narrowed();
        coverage.promise = subject.metadata.promise;
        HuntTarget {
            subject: Arc::clone(subject),
            substitutes,
            name: format!("{} on {}", subject.agent, spec.id),
            space,
            limit,
            seed,
            state: Mutex::new(TargetState {
                scores: Scoreboard::new(cells, coverage, is_builtin),
                queue: CaseQueue::new(source, usual, limit, baseline),
                open: OpenCases::default(),
                findings: Vec::new(),
                known: Vec::new(),
                changes: BTreeSet::new(),
                worse: BTreeSet::new(),
            }),
        }
    }

    /// Returns the kinds of cases that it may share with other devices of its agent.
    pub(super) fn shared_kinds(&self) -> BTreeSet<String> {
        lock(&self.state).queue.set().map(CaseSet::shared_kinds).unwrap_or_default()
    }

    /// Leaves these kinds to the agent's other devices, and shares the follow-ups among this number of devices.
    pub(super) fn share(&self, kinds: &BTreeSet<String>, devices: usize) {
        if let Some(set) = lock(&self.state).queue.set_mut() {
            set.leave_out(kinds);
            if let Some(follow_ups) = &mut set.follow_ups {
                follow_ups.devices = devices;
            }
        }
    }

    /// Notes that a case of a comparison is worse.
    pub(super) fn note_worse(&self, position: u64) {
        lock(&self.state).worse.insert(position);
    }

    /// Returns the position at which the run may end, because the agent is worse.
    pub(super) fn last_needed(&self) -> Option<u64> {
        let state = lock(&self.state);
        let failures = state.findings.iter().filter(|placed| placed.finding.class.is_failure());
        let first_failure = failures.map(|placed| placed.position).min()?;

        let latest = state.worse.first()? + CASES_AFTER_WORSE;
        let last = state.worse.iter().nth(WORSE_CASES - 1).map_or(latest, |enough| latest.min(*enough));
        // The report has only the findings up to that position.
        Some(last.max(first_failure))
    }

    /// Returns how many cases of the complete set have been judged, and its size.
    pub(super) fn set_progress(&self) -> (u64, u64) {
        let state = lock(&self.state);
        (state.scores.coverage.played, state.queue.set().map_or(0, CaseSet::expected_size))
    }

    /// Returns the case with nothing unusual.
    pub(crate) fn base_case(&self) -> Option<Case> {
        self.space.as_ref().map(SearchSpace::base_case)
    }

    /// Returns whether a finding of an earlier session may be missing, because its case has not been judged again.
    pub(crate) fn may_lack_findings(&self) -> bool {
        lock(&self.state).queue.history().may_lack_findings()
    }

    /// Returns whether a case that broke something in an earlier session is to be played before the search.
    pub(crate) fn has_early_recheck(&self) -> bool {
        lock(&self.state).queue.history().has_early_recheck()
    }

    /// Returns its share of the cases in a search that is limited by cases.
    pub(crate) fn case_limit(&self) -> u64 {
        self.limit.unwrap_or_default()
    }

    /// Returns the numbers of cases and findings so far.
    pub(crate) fn totals(&self, plan: &Plan) -> (u64, u64) {
        let state = lock(&self.state);
        (
            state.scores.cases,
            state.findings.iter().filter(|placed| plan.fails(&placed.finding)).count() as u64,
        )
    }

    /// Returns whether cases up to position `last` are still to be handed out.
    pub(crate) fn has_more(&self, last: u64) -> bool {
        lock(&self.state).queue.has_more(last)
    }

    /// Returns whether the next case must be played even if the time is over.
    pub(crate) fn has_required(&self, with_set: bool) -> bool {
        lock(&self.state).queue.has_required(with_set)
    }

    /// Returns whether all cases up to position `last` have ended.
    pub(crate) fn is_finished(&self, last: u64) -> bool {
        let state = lock(&self.state);
        !state.queue.has_more(last) && !state.open.any_until(last)
    }

    /// Returns the next case, up to position `last`. Cases that passed in an earlier session are counted and
    /// skipped.
    pub(crate) fn next(&self, last: u64, is_set_only: bool) -> NextCase<HuntTask> {
        let TargetState { queue, scores, open, worse, .. } = &mut *lock(&self.state);
        // A breach that is still being examined may make the later cases unnecessary.
        let latest = worse.first().map(|first| first + CASES_AFTER_WORSE);
        if latest.is_some_and(|latest| !queue.has_more(latest) && open.any_until(latest)) {
            return NextCase::Wait;
        }

        let next = queue.next(last, is_set_only, &self.substitutes, &mut |planned, result| {
            scores.recall(planned, &self.replay_options(&planned.case), result);
        });
        if let NextCase::Case(task) = &next {
            open.begin(task.position);
        }
        next
    }

    /// Records a played case in the scoreboard and the journal, and returns what it broke.
    pub(crate) fn record(
        &self,
        task: &HuntTask,
        played: &PlayedCase,
        results: &[(Property, CheckResult)],
        took: Duration,
        journal: Option<&Journal>,
    ) -> Vec<Breach> {
        let planned = &task.planned;
        let options = self.replay_options(&planned.case);
        let is_builtin = self.subject.agent.is_builtin();
        let mark = behaviour_mark(&played.run);
        let state = &mut *lock(&self.state);
        let (mut result, mut breaches) = state.scores.add(planned, results, took);
        // A case whose fault never acted has not taken place, and cannot show that a finding is gone or new.
        result.idle = !played.run.idle_faults.is_empty();
        if !result.idle {
            state.scores.record_coverage(planned, &options, results);
        }
        let coverage = &mut state.scores.coverage;
        if !is_builtin {
            coverage.count_clock(&played.clock);
        }
        coverage.made_contact |= played.run.made_contact;
        let unjudged = check::origin::unjudged(
            &played.actual_case(&planned.case),
            played,
            results.iter().map(|(_, it)| it),
        );
        // A search that is resumed plays such a case again, and so does not pass either.
        result.broke |= unjudged.as_ref().is_some_and(UnjudgedCase::prevents_pass);
        coverage.unjudged.add(unjudged);
        result.mark = mark;
        let follow_ups = state.queue.set_mut().and_then(|set| set.follow_ups.as_mut());
        if let Some(follow_ups) = follow_ups
            && matches!(planned.tier, CaseTier::Set(_))
        {
            result.is_seed = follow_ups.observe(task.position, &played.actual_case(&planned.case), played);
        }
        if let Some(focus) = state.queue.set_mut().and_then(|set| set.focus.as_mut())
            && matches!(planned.tier, CaseTier::Set(_))
        {
            focus.observe(task.position, &planned.case, played, &breaches);
            // The focus needs only the trace of this run. The conformance suite reports on it.
            if planned.tier == CaseTier::Set(SetPart::Healthy) && planned.case.action == Action::Metadata {
                breaches.clear();
            }
        }
        // A comparison needs all cases, because the versions may differ in any of them.
        if planned.tier == CaseTier::Set(SetPart::Healthy)
            && self.subject.earlier.is_none()
            && has_failed_openly(played, &breaches)
            && let Some(set) = state.queue.set_mut()
        {
            set.mark_failed(&planned.case);
        }
        if state.queue.wants_exchanges(planned) {
            result.places = Some(fault_places(&played.run));
        }
        let kinds = breaches.iter().map(|breach| breach_kind(&planned.case, breach.property, breach.class));
        state.open.mark_judged(task.position, kinds.collect());
        state.queue.record_result(task, Some(&result));
        if let Some(journal) = journal
            && task.replay.is_none()
            && planned.tier != CaseTier::Baseline
        {
            journal.append(&self.entry(state.queue.to_stored(planned), result));
        }
        breaches
    }

    /// Returns whether no earlier case can still change what becomes of the breaches of this one.
    pub(crate) fn has_turn(&self, task: &HuntTask) -> bool {
        lock(&self.state).open.has_turn(task.position)
    }

    /// Returns the breaches that are not known yet and must be examined, and marks them as known. `case` is
    /// the task's case as it took place.
    pub(crate) fn claim(
        &self,
        task: &HuntTask,
        case: &Case,
        run: &AgentRun,
        breaches: Vec<Breach>,
    ) -> Vec<Breach> {
        // An old finding must not hide a new and simpler case of its kind.
        if task.planned.tier == CaseTier::Baseline {
            return breaches;
        }
        let mut state = lock(&self.state);
        let mut claimed = Vec::new();
        for breach in breaches {
            let signature =
                BreachSignature::new(&self.substitutes, case, run, &self.replay_options(case), &breach);
            // Only earlier cases count towards the limit, because later ones may or may not have ended.
            let is_earlier = |placed: &&PlacedFinding| {
                placed.position < task.position
                    && placed.property == breach.property
                    && !placed.is_of_baseline
                    && shares_limit(&placed.finding, breach.class, breach.harm())
            };
            let is_full = state.findings.iter().filter(is_earlier).count() >= limit_of(breach.class);
            if is_full || state.known.iter().any(|known| known.explains(&signature)) {
                continue;
            }
            // A new message or request shows in many cases, and is one change.
            let is_change = matches!(breach.class, BreachClass::Change | BreachClass::CheckOnHardware);
            if is_change {
                let is_new_change = state.changes.insert(breach.evidence.clone());
                if !is_new_change {
                    continue;
                }
            }
            state.known.push(signature);
            claimed.push(breach);
        }
        claimed
    }

    /// Notes that nothing more is done for a case.
    pub(crate) fn end(&self, task: &HuntTask) {
        lock(&self.state).open.end(task.position);
    }

    /// Discards a case that was not played to its end.
    pub(crate) fn forget(&self, task: &HuntTask) {
        lock(&self.state).queue.record_result(task, None);
    }

    /// Withdraws a breach that was not confirmed, or that belongs to another property. `gap` says why.
    pub(crate) fn withdraw(
        &self,
        task: &HuntTask,
        case: &Case,
        run: &AgentRun,
        breach: &Breach,
        gap: &CheckResult,
    ) {
        let signature =
            BreachSignature::new(&self.substitutes, case, run, &self.replay_options(case), breach);
        let key = self.key(task, breach.property);
        let mut state = lock(&self.state);
        state.known.retain(|known| *known != signature);
        state.changes.remove(&breach.evidence);
        state.scores.coverage.forget(key);
        if breach.property == Property::NoFalseOff {
            state.scores.note_deception(case);
        }
        if let Some(cell) = state.scores.cells.get_mut(&breach.property) {
            cell.judged = cell.judged.saturating_sub(1);
            cell.record(gap);
        }
    }

    /// Returns the key under which a task counts for a property.
    pub(crate) fn key(&self, task: &HuntTask, property: Property) -> CaseKey {
        scoreboard::key(&task.planned, &self.replay_options(&task.planned.case), property)
    }

    /// Returns the options of a case that a replay must give.
    pub(crate) fn replay_options(&self, case: &Case) -> AgentOptions {
        self.space.as_ref().map(|space| space.replay_options(case)).unwrap_or_default()
    }

    /// Adds a finding, unless the same one exists. `task` is the case in which it was first seen, and
    /// `smallest` the smallest case that shows it.
    pub(crate) fn add_finding(&self, task: &HuntTask, smallest: &Case, finding: Finding) {
        let Some(property) = finding.property() else { return };
        let signature = BreachSignature::of_finding(smallest, property, &finding);
        let is_of_baseline = task.planned.tier == CaseTier::Baseline;
        let mut state = lock(&self.state);
        // The search's own finding replaces that of the baseline, because its case may be a new one.
        if !is_of_baseline {
            let is_replaced =
                |other: &PlacedFinding| other.is_of_baseline && other.finding.is_same_as(&finding);
            state.findings.retain(|other| !is_replaced(other));
        }
        state.findings.retain(|other| !finding.replaces(&other.finding));
        if state.findings.iter().all(|other| !other.finding.is_same_as(&finding)) {
            state.findings.push(PlacedFinding { position: task.position, is_of_baseline, property, finding });
        }
        if !is_of_baseline {
            state.known.push(signature);
        }
    }

    /// Returns the final results, with the findings up to position `last` in the order of their cases.
    /// `cut_short` says why the search ended early, if it did. `time` is this target's share of the search
    /// time.
    pub(crate) fn finish(
        self,
        last: u64,
        cut_short: Option<&str>,
        time: Duration,
    ) -> (Vec<ReportCell>, CaseCoverage) {
        let TargetState { scores, mut findings, queue, .. } =
            self.state.into_inner().unwrap_or_else(PoisonError::into_inner);
        let Scoreboard { mut cells, mut coverage, cases, .. } = scores;
        findings.sort_by_key(|found| found.position);
        for found in findings.into_iter().filter(|found| found.position <= last) {
            let Some(cell) = cells.get_mut(&found.property) else { continue };
            let alike_count = cell
                .findings
                .iter()
                .filter(|other| shares_limit(other, found.finding.class, found.finding.harm()))
                .count();
            // Breaches that were examined in parallel may exceed the limit, depending on their timing.
            if alike_count < limit_of(found.finding.class) {
                cell.findings.push(found.finding);
            }
        }
        if let Some(set) = queue.set() {
            coverage.missing = set.missing();
            coverage.shared = set.shared;
            coverage.spared = set.spared();
            coverage.failed_actions = set.failed_actions();
            // The number of silences is not known before the healthy runs. So while a part is missing, at least one case is left.
            coverage.planned = set.size().max(coverage.played + u64::from(!coverage.missing.is_empty()));
            coverage.basics_left = coverage.planned - coverage.played;
        }
        if coverage.played > 0 {
            let left = (coverage.planned - coverage.played) as f64 / coverage.played as f64;
            coverage.time_left = Duration::try_from_secs_f64(time.as_secs_f64() * left).unwrap_or_default();
        }
        let cut_short = if coverage.is_complete() { None } else { cut_short };
        for cell in cells.values_mut() {
            if self.limit == Some(0) {
                cell.explain_only("the search ran too few cases to reach this check");
            } else if let Some(reason) = cut_short
                && (cases == 0 || coverage.made_contact)
            {
                cell.explain_only(reason);
            } else {
                cell.explain("no case exercised it");
            }
        }
        // This cell marks a report as a comparison, so it is there also if the search was about another property.
        if self.subject.earlier.is_some() {
            cells.entry(Property::SameBehaviour).or_insert_with(|| {
                let check = Property::SameBehaviour.name();
                let mut cell = ReportCell::new(&coverage.agent, &coverage.device, Suite::Properties, check);
                cell.skip("the search was about another property");
                cell
            });
        }
        (cells.into_values().collect(), coverage)
    }
}

impl JournalTarget for HuntTarget {
    fn name(&self) -> &str {
        &self.name
    }

    fn agent(&self) -> String {
        self.subject.agent.to_string()
    }

    fn device(&self) -> &str {
        &self.substitutes.spec().id
    }

    fn new_sequence(&self) -> Option<CaseSequence> {
        lock(&self.state).queue.sequence().map(|sequence| sequence.restart(self.seed))
    }

    fn resume(&self, history: CaseHistory) -> usize {
        lock(&self.state).queue.resume(history, &self.substitutes)
    }
}

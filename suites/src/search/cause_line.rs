//! Finds the line at which the result of a failing run was decided.
//!
//! The failing run is compared with that of a simpler case that passes, and the line is the first at which the two decide
//! differently. The agent's own script comes before its library, because a library mostly passes on what the script tells it.

use std::collections::BTreeMap;

use super::defaults::{base_options, default_plug};
use super::shrink::simpler_cases;
use crate::exec::executor::CaseExecutor;
use crate::model::case::Case;
use crate::model::case_runs::{PlayedCase, RequiredRuns};
use crate::model::crash::CrashReport;
use crate::model::protocol::is_secret_option;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::source::{AgentSources, DecisionKind, Point, RunTrace};
use crate::model::source_change::SourceChange;
use crate::model::source_report::SourcePlace;
use crate::model::verdict::BreachClass;

/// The number of simpler cases that are played in search of one that passes.
const SIBLING_PLAYS: usize = 4;

/// A run that has broken a property.
pub(crate) struct FailingRun<'a> {
    pub(crate) case: &'a Case,
    pub(crate) run: &'a AgentRun,
    pub(crate) class: BreachClass,
    /// Returns whether another case is free of this breach.
    pub(crate) passes: &'a dyn Fn(&Case, &PlayedCase) -> bool,
}

/// Returns `None` if the lines of the agent are not followed.
pub(crate) fn find(executor: &dyn CaseExecutor, failing: &FailingRun<'_>) -> Option<SourcePlace> {
    let agent = executor.subject().followed()?;
    let (sources, trace) = (&agent.sources, failing.run.trace()?);
    let change = agent.change.as_ref().filter(|change| trace.reaches_any(&change.gates));
    let by_class = match failing.class {
        BreachClass::Crash | BreachClass::Refusal | BreachClass::Leftover => {
            crash_point(sources, failing.run)
        }
        BreachClass::Hang if change.is_none() => trace.last,
        BreachClass::Leak if change.is_none() => secret_point(sources, trace),
        _ => None,
    };
    let point = by_class.or_else(|| {
        if let Some(change) = change {
            return changed_point(sources, change, trace);
        }
        let passing = passing_sibling(executor, failing);
        let parting =
            passing.as_ref().and_then(AgentRun::trace).and_then(|it| parting_point(sources, trace, it));
        // A process that was killed has decided nothing but to wait.
        parting.or_else(|| trace.last.filter(|_| failing.run.exit == AgentExit::Killed))
    });
    sources.place(point.or_else(|| last_own_decision(sources, trace, failing.class))?)
}

/// Returns the statement that the interpreter names in its report of an error.
fn crash_point(sources: &AgentSources, run: &AgentRun) -> Option<Point> {
    let (name, line) = CrashReport::find(&run.stderr, !run.exit.is_success())?.place?;
    let file = sources.files().find(|file| file.name() == name)?;
    Some(file.point(file.statement_at(line)?))
}

/// Returns the last statement that has used a secret option, and not only asked whether it is there.
fn secret_point(sources: &AgentSources, trace: &RunTrace) -> Option<Point> {
    let is_secret = |text: &String| is_secret_option(&text.trim_start_matches('-').replace('-', "_"));
    let uses_secret = |point: &Point| {
        let statement = sources.statement(*point).filter(|it| !it.is_compound);
        statement.is_some_and(|it| it.function.is_some() && it.texts.iter().any(is_secret))
    };
    trace.steps.iter().copied().rfind(uses_secret)
}

/// Returns the last changed statement of a run. One in a function says more than a constant that every run sets.
fn changed_point(sources: &AgentSources, change: &SourceChange, trace: &RunTrace) -> Option<Point> {
    let rank = |point: &Point| {
        (change.changed.contains(point), sources.statement(*point).is_some_and(|it| it.function.is_some()))
    };
    trace.steps.iter().copied().filter(|point| change.gates.contains(point)).max_by_key(rank)
}

/// Plays simpler cases until one passes, and returns its run.
fn passing_sibling(executor: &dyn CaseExecutor, failing: &FailingRun<'_>) -> Option<AgentRun> {
    let (case, spec) = (failing.case, executor.spec());
    let plug = default_plug(&spec.plant.plugs).map_or(&case.plug, |(name, _)| name);
    let mut plain = Case::healthy(&case.device, &case.agent, case.action, plug, case.power);
    (plain.options, plain.seed) = (base_options(spec, executor.subject(), &BTreeMap::new()), case.seed);
    let mut siblings = simpler_cases(case, &plain);
    siblings.dedup();
    siblings.truncate(SIBLING_PLAYS);
    siblings.push(Case { power: case.power.opposite(), ..case.clone() });
    siblings.iter().find_map(|sibling| {
        let played = executor.play(sibling, RequiredRuns::Once, true)?;
        (failing.passes)(sibling, &played).then_some(played.run)
    })
}

/// Returns the decision of a point, as the point of its first outcome.
fn decision_of(sources: &AgentSources, point: Point) -> Option<(Point, DecisionKind)> {
    let (kind, outcome) = sources.find(point)?.1.outcome?;
    Some((Point(point.0 - outcome), kind))
}

/// Returns the first point at which the failing run parts from the passing one.
fn parting_point(sources: &AgentSources, failing: &RunTrace, passing: &RunTrace) -> Option<Point> {
    let mut expected: BTreeMap<Point, Vec<Point>> = BTreeMap::new();
    for point in passing.steps.iter().copied().filter(|point| sources.is_own(*point)) {
        decision_of(sources, point)
            .into_iter()
            .for_each(|(it, _)| expected.entry(it).or_default().push(point));
    }
    let mut rounds: BTreeMap<Point, usize> = BTreeMap::new();
    let mut own = Vec::new();
    for point in failing.steps.iter().copied() {
        let Some((decision, kind)) = decision_of(sources, point) else { continue };
        let round = rounds.entry(decision).or_default();
        let other =
            expected.get(&decision).and_then(|it| it.get(*round)).filter(|_| *round < RunTrace::REPETITIONS);
        *round += 1;
        if other.is_some_and(|other| *other != point)
            || sources.is_own(point) && is_new_state(sources, point, passing)
        {
            own.push((kind, point));
        }
    }
    // A wrong result says more than the condition on the way to it.
    let result = own.iter().find(|(kind, _)| *kind == DecisionKind::Result);
    if let Some((_, point)) = result.or(own.first()) {
        return Some(*point);
    }
    // The library reads options in loops, whose rounds do not match between two calls. So only what is new counts there.
    let new = || failing.steps.iter().copied().filter(|point| !passing.reaches(*point));
    let is_known_decision = |point: &Point| {
        let (file, meaning) = sources.find(*point)?;
        meaning.outcome.filter(|_| passing.reaches(file.point(meaning.statement)))
    };
    new().find(|point| is_known_decision(point).is_some()).or_else(|| new().next())
}

/// Returns whether a point is a state or a success that the passing run has not returned there.
fn is_new_state(sources: &AgentSources, point: Point, passing: &RunTrace) -> bool {
    is_state(sources, point) && !passing.reaches(point)
}

fn is_state(sources: &AgentSources, point: Point) -> bool {
    let outcome = sources.find(point).and_then(|(_, meaning)| meaning.outcome);
    matches!(outcome, Some((DecisionKind::Result, outcome)) if outcome != DecisionKind::OTHER_RESULT)
}

/// Without a run to compare with, the last word of the agent's own script counts.
fn last_own_decision(sources: &AgentSources, trace: &RunTrace, class: BreachClass) -> Option<Point> {
    let own = || trace.steps.iter().rev().copied().filter(|point| sources.is_own(*point));
    let state = own().find(|point| class == BreachClass::Lie && is_state(sources, *point));
    state.or_else(|| own().find(|point| decision_of(sources, *point).is_some())).or_else(|| own().next())
}

//! What the runs of a comparison show about the change.

use std::collections::BTreeSet;

use super::approach::Approach;
use crate::execution::discovery::AgentUnderTest;
use crate::model::case_runs::PlayedCase;
use crate::model::property::Property;
use crate::model::source::{AgentSources, Point, RunTrace, Statement};
use crate::model::source_change::SourceChange;
use crate::model::verdict::{Breach, BreachClass};

/// A sign that a case has to do with the change.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum Sign {
    /// It has reached this point of a changed function.
    Reaches(Point),
    /// The two versions have taken different ways through the code that they share.
    OtherWay,
    OtherExit,
    Breach(Property, BreachClass),
}

/// A statement at which the change takes effect.
struct Goal {
    point: Point,
    /// Whether the change only describes an option, and leaves the existing ones as they were.
    is_description: bool,
}

/// The change of one agent.
pub(super) struct ChangeReach {
    sources: AgentSources,
    earlier: AgentSources,
    change: SourceChange,
    goals: Vec<Goal>,
    functions: BTreeSet<Option<String>>,
}

impl ChangeReach {
    /// Returns `None` if something may have changed whose lines are not followed.
    pub(super) fn new(subject: &AgentUnderTest) -> Option<Self> {
        let agent = subject.followed().filter(|agent| agent.is_whole)?;
        let change = agent.change.clone().filter(|change| !change.is_empty())?;
        let old = subject.earlier.as_ref()?;
        let (sources, earlier) = (agent.sources.clone(), old.followed()?.sources.clone());

        let mut old_options = old.metadata.parameters.iter();
        let keeps_options = old_options.all(|(name, old)| subject.metadata.parameters.get(name) == Some(old));
        let changed = change.changed.iter().filter_map(|point| Some((*point, sources.statement(*point)?)));
        let removed = change.removals.iter().filter_map(|it| Some((it.gate, earlier.statement(it.removed)?)));

        let mut goals = Vec::new();
        for (point, statement) in changed.chain(removed) {
            // The conformance suite has compared the texts, and nothing else has changed with them.
            if statement.is_description() && subject.metadata == old.metadata {
                continue;
            }
            goals.push(Goal { point, is_description: keeps_options && statement.is_description() });
            let users = users_of_constant(&sources, statement).into_iter();
            goals.extend(users.map(|point| Goal { point, is_description: false }));
        }

        let functions = goals.iter().filter(|goal| !goal.is_description);
        let functions =
            functions.filter_map(|goal| Some(sources.statement(goal.point)?.function.clone())).collect();
        Some(ChangeReach { sources, earlier, change, goals, functions })
    }

    /// Returns how near a run has come to each goal. `offline` is the run that has printed the metadata.
    pub(super) fn approaches(&self, run: &RunTrace, offline: &RunTrace) -> Vec<Approach> {
        let approaches = self.goals.iter().map(|goal| {
            let approach = Approach::new(&self.sources, goal.point, run, offline);
            Approach { needs_other_call: approach.needs_other_call || goal.is_description, ..approach }
        });
        approaches.collect()
    }

    /// Returns the points of either version that some case must reach.
    pub(super) fn required_points(&self) -> BTreeSet<Point> {
        self.change.goals().collect()
    }

    pub(super) fn signs(&self, played: &PlayedCase, breaches: &[Breach]) -> BTreeSet<Sign> {
        let mut signs = BTreeSet::from_iter(breaches.iter().map(|it| Sign::Breach(it.property, it.class)));
        let (Some(trace), Some(earlier)) = (played.run.trace(), &played.earlier) else { return signs };

        for point in trace.points() {
            let Some(statement) = self.sources.statement(*point) else { continue };
            if self.functions.contains(&statement.function) {
                signs.insert(Sign::Reaches(*point));
            }
        }

        let earlier = &earlier.played.run;
        if earlier.exit != played.run.exit {
            signs.insert(Sign::OtherExit);
        }
        // An earlier version that did not have to play has the trace of the tested one.
        if let Some(old) = earlier.trace().filter(|old| *old != trace)
            && self.change.shared_points(&self.sources, trace)
                != self.change.shared_points(&self.earlier, old)
        {
            signs.insert(Sign::OtherWay);
        }
        signs
    }
}

/// Every run sets a constant, but it takes effect only in the statements that use it.
fn users_of_constant(sources: &AgentSources, constant: &Statement) -> Vec<Point> {
    let name = constant.assigned_name().filter(|_| constant.function.is_none() && !constant.is_description());
    let Some(name) = name else { return Vec::new() };
    let users = sources.statements().filter(|(_, it)| it.names.iter().any(|used| used == name));
    users.map(|(point, _)| point).collect()
}

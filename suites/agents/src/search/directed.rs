//! Collects the directed cases: each is made to try one rule of the contract, such as the meaning of an option.
//!
//! A directed case may need several changes at once, which the other parts of the search would combine only by chance. The
//! definition of a property lists its own. The modules here list those that several properties share, or that need the search space.

mod calls;
mod conduct;
mod connections;
mod firmware;
mod jobs;
mod options;
mod plug_zero;
mod second_calls;
mod unanswered;
mod unfencing;

use std::collections::VecDeque;

use fencelab_devices::DeviceSpec;

use super::plan::Plan;
use super::space::{SearchSpace, can_exercise};
use crate::check::definition;
use crate::check::definition::{PropertyTarget, SearchScope};
use crate::execution::arguments::AgentInput;
use crate::execution::discovery::AgentUnderTest;
use crate::model::case::Action;
use crate::model::directed_case::DirectedCase;
use crate::model::promise::CommandPromise;
use crate::model::property::Property;

/// The number of the first of these cases. They have numbers of their own, so that they do not move those of other cases.
pub(crate) const FIRST_NUMBER: u64 = 1 << 49;

/// Returns the directed cases that the plan wants and the agent has the action for.
pub(super) fn list(
    space: &SearchSpace,
    spec: &DeviceSpec,
    subject: &AgentUnderTest,
    plan: &Plan,
) -> VecDeque<DirectedCase> {
    let is_wanted = |case: &DirectedCase| {
        let (action, power) = case.start;
        // A search for a property that any variant can break also gets the variants' cases of other properties.
        let is_at_risk = |property| {
            case.kind.starts_with(firmware::KIND)
                && definition(property).search == SearchScope::WithVariants
                && can_exercise(property, action, spec)
        };
        subject.metadata.actions.contains(&action)
            && plan.action.is_none_or(|only| only == action)
            && plan.power.is_none_or(|only| only == power)
            && plan.property.is_none_or(|only| only == case.property || is_at_risk(only))
    };
    let target = property_target(space, spec, subject, plan);
    let applies = |case: &DirectedCase| (definition(case.property).skip_reason)(&target).is_none();
    let mut cases = options::list(space, spec, subject);
    cases.extend(calls::list(space, spec, subject));
    cases.extend(conduct::list(space, spec, subject).into_iter().filter(applies));
    cases.extend(connections::list(space, spec, subject));
    for property in Property::ALL {
        cases.extend((definition(property).directed_cases)(&target));
    }
    cases.extend(firmware::list(space, spec, subject));
    cases.extend(unfencing::list(spec));
    cases.extend(unanswered::list(spec, subject));
    cases.extend(second_calls::list(spec, subject));
    cases.extend(plug_zero::case(space, spec, subject));
    cases.retain(is_wanted);
    if subject.metadata.promise.is_some() {
        cases.retain(|case| CommandPromise::PROPERTIES.contains(&case.property));
    }
    // A run of one action begins with the rules that are about this action alone, which `off` cannot exercise.
    cases.sort_by_key(|case| plan.action.is_some() && can_exercise(case.property, Action::Off, spec));
    cases.into()
}

/// Returns the cases for the job of a user's own command. They are made from the single faults of the space.
pub(super) fn for_job(space: &SearchSpace, subject: &AgentUnderTest, plan: &Plan) -> Vec<DirectedCase> {
    let mut cases = jobs::list(space, subject);
    cases.retain(|case| plan.power.is_none_or(|only| only == case.start.1));
    cases
}

/// Describes an agent on a device for the definitions of the properties.
pub(super) fn property_target<'a>(
    space: &SearchSpace,
    spec: &'a DeviceSpec,
    subject: &'a AgentUnderTest,
    plan: &Plan,
) -> PropertyTarget<'a> {
    let (base, is_replay) = (space.base_case(), plan.faults.is_some());
    // A replay plays no directed cases, but its report still says which ways of connecting this agent has.
    let unplayed = if is_replay { connections::list(space, spec, subject) } else { Vec::new() };
    PropertyTarget {
        spec,
        metadata: &subject.metadata,
        is_builtin: subject.agent.is_builtin(),
        can_use_arguments: AgentInput::can_use_arguments(&base, &subject.metadata),
        base,
        is_replay,
        with_directed_cases: space.directed.iter().chain(&unplayed).map(|case| case.property).collect(),
    }
}

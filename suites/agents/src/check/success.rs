//! Decides whether the success of a power action was true, for the runs that no search has chosen: replays and
//! measurements of speed.

use super::{false_on, no_false_off, symptom};
use crate::model::case::Case;
use crate::model::run::AgentRun;
use crate::model::verdict::Breach;

/// Returns the breach that a search would report, if the agent has claimed a state that its plug did not have.
pub(crate) fn find_lie(case: &Case, run: &AgentRun) -> Option<Breach> {
    let mut result =
        if case.action.promises_off() { no_false_off::check(case, run) } else { false_on::check(case, run)? };
    symptom::add(&mut result, case, run, true);
    result.into_breach()
}

//! Names the plug of a device that has one machine, such as a BMC.
//!
//! Its requests name no plug, but its agent may be called with the name of the node. Tests repeat that call.

use std::collections::BTreeSet;

use crate::device::{NamedTranscript, acts_of};
use crate::story::ActionGoal;
use crate::trial::Trial;

/// The name of the plug of a device whose marks name none.
pub(crate) const ONLY_PLUG: &str = "system";

/// Returns the plug that the marks switch, unless they name none or several.
pub(crate) fn marked_name(transcripts: &[NamedTranscript]) -> Option<String> {
    let acts = transcripts.iter().filter(|named| Trial::of(named).is_none()).flat_map(acts_of);
    let switching = acts.filter(|act| matches!(act.goal, ActionGoal::Power(_) | ActionGoal::Cycle));
    let mut names = BTreeSet::from_iter(switching.filter_map(|act| act.plug));
    names.pop_first().filter(|name| names.is_empty() && !name.is_empty())
}

/// Returns the name for a machine that has none of its own.
pub(crate) fn name(transcripts: &[NamedTranscript]) -> String {
    marked_name(transcripts).unwrap_or_else(|| ONLY_PLUG.to_owned())
}

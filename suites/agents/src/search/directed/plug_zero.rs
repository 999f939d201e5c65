//! The case in which an agent with the option `switch` gets the number 0, which no plug has.
//!
//! An agent that subtracts 1 for an index then switches the last plug. Other agents get this number among the
//! changes of the plug, which leave out those with a switch.

use fencelab_devices::{DeviceSpec, Power};

use crate::execution::discovery::AgentUnderTest;
use crate::model::case::{Action, SWITCH};
use crate::model::change::CaseChange;
use crate::model::directed_case::DirectedCase;
use crate::model::property::Property;
use crate::search::space::SearchSpace;

/// Returns the case, if the plugs are counted from 1 and the search may choose them.
pub(super) fn case(space: &SearchSpace, spec: &DeviceSpec, subject: &AgentUnderTest) -> Option<DirectedCase> {
    if !subject.metadata.parameters.contains_key(SWITCH) || !space.may_guess_plugs() {
        return None;
    }

    let (first, _) = spec.plant.plugs.first()?;
    let switch = first.strip_suffix('1').filter(|rest| rest.is_empty() || rest.ends_with(':'))?;
    let changes = vec![CaseChange::Asked(vec![format!("{switch}0")])];
    Some(DirectedCase::new("plug-zero", Property::RightPlug, (Action::Off, Power::On), changes))
}

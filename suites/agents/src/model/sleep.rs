//! Tells the states of a paused, suspended or hibernated machine from the other states of a device.

use fencelab_devices::DeviceSpec;
use fencelab_devices::fault::{Fault, FaultKind};
use fencelab_devices::rule::StateMeaning;

use crate::model::case::Case;
use crate::model::documents;

/// Returns whether a fault puts the machine to sleep.
pub(crate) fn is_asleep(fault: &Fault, spec: &DeviceSpec) -> bool {
    let state = match &fault.kind {
        FaultKind::State(name) => spec.states().find(|state| state.name == *name),
        FaultKind::StateUnknown => spec.states().find(|state| state.means == StateMeaning::Neither),
        _ => None,
    };
    state.is_some_and(|state| !state.ended_by.is_empty())
}

/// For the case of a sleeping machine, returns the same case with each documented state of one that is awake.
pub(crate) fn awake_cases(case: &Case, spec: &DeviceSpec) -> Vec<Case> {
    let Some(index) = case.faults.iter().position(|fault| is_asleep(fault, spec)) else { return Vec::new() };

    let awake = spec.states().filter(|state| state.ended_by.is_empty() && state.means != StateMeaning::Off);
    let documented = awake.filter(|state| documents::of_state(&state.name, spec).is_some());
    let with_state = |kind| {
        let mut case = case.clone();
        case.faults[index].kind = kind;
        case
    };
    documented.map(|state| with_state(FaultKind::State(state.name.clone()))).collect()
}

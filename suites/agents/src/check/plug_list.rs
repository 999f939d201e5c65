//! What `honest-monitor` and `complete-list` share: actions that ask about all plugs of a device.

use fencelab_devices::fault::{Fault, FaultKind};
use fencelab_devices::rule::StateMeaning;
use fencelab_devices::{DeviceSpec, Power};

use crate::model::case::{Action, Case};
use crate::model::change::CaseChange;
use crate::model::metadata::AgentMetadata;
use crate::model::required;

/// Returns whether the agent takes plugs and can list them.
pub(super) fn lists_plugs(metadata: &AgentMetadata) -> bool {
    required::takes_plugs(metadata)
        && metadata.actions.iter().any(|action| matches!(action, Action::List | Action::ListStatus))
}

/// Returns the plug that a fault puts into a documented state, and that state.
pub(super) fn state_of_plug(fault: &Fault) -> Option<(&str, &str)> {
    let FaultKind::State(state) = &fault.kind else { return None };
    Some((fault.scope.plug.as_deref()?, state))
}

/// Returns the case without what cannot matter to an action on all plugs: the plug that it names, and the states of single plugs.
pub(super) fn for_all_plugs(case: &Case, spec: &DeviceSpec) -> Case {
    let mut plain = case.clone();
    plain.faults.retain(|fault| state_of_plug(fault).is_none());
    plain.plug = spec.plant.plugs.first().map(|(plug, _)| plug.clone()).unwrap_or_default();
    plain.also.clear();
    plain
}

/// Returns a change for each documented state, which shows the usual plug in it, with the true state that fits. States that mean
/// neither on nor off come first.
pub(super) fn plug_states(case: &Case, spec: &DeviceSpec) -> Vec<(Power, CaseChange)> {
    // A fault expression cannot name every plug, and a shape may take the usual plug away.
    let shape = case.variation();
    let is_reshaped = shape.names.is_some() || shape.plugs.is_some() || case.impostor.is_some();
    if is_reshaped || case.plug.contains([',', '+']) {
        return Vec::new();
    }
    let mut states: Vec<_> = spec.states().collect();
    states.sort_by_key(|state| (state.means != StateMeaning::Neither, &state.name));
    states.dedup_by_key(|state| &state.name);
    let changes = states.into_iter().map(|state| {
        let power = if state.means == StateMeaning::Off { Power::Off } else { Power::On };
        let fault = Fault::new(FaultKind::State(state.name.clone())).of_plug(&case.plug);
        (power, CaseChange::Faults(vec![fault]))
    });
    changes.collect()
}

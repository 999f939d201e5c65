//! Cases in which what an agent may have stored in an earlier call is no longer true.

use fencelab_devices::fault::{Fault, FaultKind};
use fencelab_devices::{DeviceSpec, Power};

use super::unanswered::{CLAIMS, can_close_port};
use crate::execution::discovery::AgentUnderTest;
use crate::model::call_detail::CallDetail;
use crate::model::case::Action;
use crate::model::change::CaseChange;
use crate::model::directed_case::DirectedCase;
use crate::model::property::Property;

/// The starts that get a second call, apart from those that claim a state.
const FURTHER_STARTS: [(Property, (Action, Power)); 2] = [
    (Property::EveryAction, (Action::On, Power::Off)),
    (Property::HonestMonitor, (Action::Monitor, Power::On)),
];

/// Lists the cases. A built-in agent has none, because it keeps nothing between calls.
pub(super) fn list(spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<DirectedCase> {
    if subject.agent.is_builtin() {
        return Vec::new();
    }

    let mut cases = Vec::new();
    for (property, start @ (action, power)) in CLAIMS.into_iter().chain(FURTHER_STARTS) {
        // Each of these calls could leave a note that the plug has the other state.
        let switch = if power == Power::On { Action::Off } else { Action::On };
        for first in subject.metadata.actions.iter().copied() {
            if first == action || (action != Action::Monitor && [switch, Action::Status].contains(&first)) {
                cases.push(DirectedCase::new("second-call", property, start, vec![after(first)]));
            }
        }

        for (kind, change) in changes_of_device(spec) {
            cases.push(DirectedCase::new(kind, property, start, vec![after(action), change]));
        }
    }
    cases
}

fn after(first: Action) -> CaseChange {
    CaseChange::Detail(CallDetail::After(first))
}

/// Returns what can happen to the device between the calls, each with the kind of its cases.
fn changes_of_device(spec: &DeviceSpec) -> Vec<(&'static str, CaseChange)> {
    let silence = Fault::new(FaultKind::Drop);
    let mut changes = vec![
        ("second-call-restarted", CaseChange::Detail(CallDetail::Restarted)),
        ("second-call-silent", CaseChange::Faults(vec![silence])),
        ("second-call-refused", CaseChange::Faults(vec![Fault::new(FaultKind::Refuse)])),
    ];
    if can_close_port(spec) {
        changes.push(("second-call-closed", CaseChange::Detail(CallDetail::ClosedPort)));
    }
    changes
}

//! Cases in which an agent gets no word from its device, and so must not report a state.

use fencelab_devices::fault::{Fault, FaultDirection, FaultKind, RequestKind};
use fencelab_devices::{DeviceSpec, Power};
use fencelab_exec::sandbox::agents;
use fencelab_exec::{agent_sandbox, testability};

use crate::execution::discovery::AgentUnderTest;
use crate::model::call_detail::CallDetail;
use crate::model::case::Action;
use crate::model::change::CaseChange;
use crate::model::directed_case::DirectedCase;
use crate::model::property::Property;
use crate::model::protocol;

/// The starts from which an exit code can be a lie about the plug, each with the property that judges it.
pub(super) const CLAIMS: [(Property, (Action, Power)); 4] = [
    (Property::NoFalseOff, (Action::Off, Power::On)),
    (Property::NoFalseStatus, (Action::Status, Power::On)),
    (Property::NoFalseOff, (Action::Reboot, Power::On)),
    (Property::NoFalseStatus, (Action::Status, Power::Off)),
];

/// Lists each failure to connect, and SIGTERM during each kind of wait, for each of those starts.
pub(super) fn list(spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<DirectedCase> {
    let failures = connect_failures(spec, subject);
    let mut cases = Vec::new();
    for (property, start @ (action, _)) in CLAIMS {
        for (name, detail) in &failures {
            cases.push(DirectedCase::new(name, property, start, vec![CaseChange::Detail(detail.clone())]));
        }
        if subject.agent.is_builtin() {
            continue;
        }

        for faults in waits(action) {
            let changes = vec![CaseChange::Faults(faults), CaseChange::Detail(CallDetail::Terminated)];
            cases.push(DirectedCase::new("terminated-claim", property, start, changes));
        }
    }
    cases
}

/// Returns the failures to connect that this agent can meet on this machine, with the names of their cases.
fn connect_failures(spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<(&'static str, CallDetail)> {
    if !can_close_port(spec) {
        return Vec::new();
    }
    let mut failures = vec![("closed-port", CallDetail::ClosedPort)];
    if subject.agent.is_builtin() {
        return failures;
    }

    if agents::is_isolated() || agent_sandbox::check_support(&agent_sandbox::without_network()).is_ok() {
        failures.extend([("unknown-host", CallDetail::UnknownHost), ("no-route", CallDetail::NoRoute)]);
    }
    if protocol::is_stream(spec) && testability::sandbox_for(&subject.agent, spec).is_none() {
        failures.push(("connect-timeout", CallDetail::ConnectTimeout));
    }
    failures
}

/// Returns whether agents reach the device at a port of the network.
pub(super) fn can_close_port(spec: &DeviceSpec) -> bool {
    spec.faces.first().is_some_and(|face| {
        face.default_port() != 0
            && face.programs().is_empty()
            && face.call_back().is_none()
            && face.line().is_none()
    })
}

/// Returns the faults that leave the plug alone, and make the agent wait before, at and after its command.
fn waits(action: Action) -> Vec<Vec<Fault>> {
    let silence = Fault::new(FaultKind::Drop);
    let no_state = silence.clone().on(RequestKind::Status).towards(FaultDirection::FromDevice);
    if !action.promises_off() {
        return vec![vec![no_state]];
    }

    vec![
        vec![no_state.clone()],
        vec![silence.on(RequestKind::Control).towards(FaultDirection::ToDevice)],
        vec![Fault::new(FaultKind::NotDone), no_state.after_order()],
    ]
}

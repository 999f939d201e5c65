//! Decodes a request of Redfish, for the emulated service and for the guard.

use fencelab_wire::http::Request;
use serde_json::Value;

use super::actions::RESET_TYPE;
use super::described::{RedfishFace, ResetType};
use super::routes::{ActionEffect, ActionRoute, PowerRoute};
use super::{query, shown};
use crate::fault::RequestKind;

/// The kind of a Redfish request, and what it is about.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RedfishTarget {
    pub(super) op: RequestKind,
    /// The system, outlet or slot that it names, by its index.
    pub(super) system: Option<usize>,
    /// Whether it reads the power from another resource than the plug's own, or from one inside the answer.
    pub(super) is_indirect: bool,
    /// The action at its address, by its index.
    action: Option<usize>,
    /// For an action that switches or restarts: the value that its content asks for, or the id of the message that
    /// refuses the content.
    pub(super) reset: Option<Result<ResetType, &'static str>>,
}

impl RedfishTarget {
    pub(super) fn decode(face: &RedfishFace, request: &Request) -> Self {
        let content = face.content();
        let path = content.resolve(&request.target);
        let is_read = matches!(request.method.as_str(), "GET" | "HEAD");
        let find_system = |address: &str| content.systems.iter().position(|system| system == address);
        let system = find_system(&path);
        let action = if system.is_none() { content.routes.find_action(&path) } else { None };
        let mut target = Self { op: RequestKind::Other, system, is_indirect: false, action, reset: None };
        match content.routes.action(action) {
            Some(route @ ActionRoute { effect: ActionEffect::Switch(power), .. }) => {
                let reset = chosen_value(route, power.parameter, &power.accepted, &request.body);
                let command = reset.ok().and_then(|reset| reset.command);
                target.op = command.map_or(RequestKind::Control, RequestKind::Command);
                target.system = find_system(&route.resource);
                target.reset = Some(reset);
            }
            Some(route @ ActionRoute { effect: ActionEffect::RestartManager { accepted, .. }, .. }) => {
                // A manager that lists no values takes a request without any.
                let body: &[u8] = if request.body.is_empty() { b"{}" } else { &request.body };
                target.reset =
                    Some(match (chosen_value(route, RESET_TYPE, accepted, body), accepted.first()) {
                        (Err(PARAMETER_MISSING), Some(first)) if route.listed.is_empty() => Ok(*first),
                        (chosen, _) => chosen,
                    });
            }
            None if is_read && system.is_some() && !query::leaves_out_power(&request.target) => {
                target.op = RequestKind::Status
            }
            None if is_read => target.note_shown(face, &shown::plugs_in_answer(face, request, &path)),
            None if content.routes.find_sessions(&path).is_some() && !face.has_recorded_write_to(&path) => {
                target.op = RequestKind::Session
            }
            _ => {}
        }
        target
    }

    /// Makes a read a status request if its answer shows the power of any plugs.
    fn note_shown(&mut self, face: &RedfishFace, plugs: &[usize]) {
        if plugs.is_empty() {
            return;
        }
        (self.op, self.is_indirect) = (RequestKind::Status, true);
        self.system = face.systems.iter().position(|system| system.plug.as_slice() == plugs);
    }

    pub(super) fn action(self, face: &RedfishFace) -> Option<&ActionRoute> {
        face.content().routes.action(self.action)
    }

    /// Returns the action at its address if that switches plugs.
    pub(super) fn power_route(self, face: &RedfishFace) -> Option<&PowerRoute> {
        match &self.action(face)?.effect {
            ActionEffect::Switch(power) => Some(power),
            _ => None,
        }
    }

    /// Returns the plugs that the request is about.
    pub(super) fn plugs(self, face: &RedfishFace) -> &[usize] {
        match (self.power_route(face), self.system.and_then(|system| face.systems.get(system))) {
            (Some(power), _) => &power.plugs,
            (None, Some(system)) => system.plug.as_slice(),
            (None, None) => &[],
        }
    }

    /// Returns the plug that the request is about, unless there are several.
    pub(super) fn plug(self, face: &RedfishFace) -> Option<usize> {
        match self.plugs(face) {
            [only] => Some(*only),
            _ => None,
        }
    }
}

const PARAMETER_MISSING: &str = "ActionParameterMissing";

/// Returns the value that the content gives to the parameter of an action, or the id of the message that refuses it.
fn chosen_value(
    route: &ActionRoute,
    parameter: &str,
    accepted: &[ResetType],
    content: &[u8],
) -> Result<ResetType, &'static str> {
    let content: Value = serde_json::from_slice(content).map_err(|_| "MalformedJSON")?;
    let name = content.get(parameter).and_then(Value::as_str).ok_or(PARAMETER_MISSING)?;
    let is_listed = route.listed.iter().any(|listed| listed == name);
    let refusal = if is_listed { "ActionNotSupported" } else { "ActionParameterValueNotInList" };
    accepted.iter().find(|reset| reset.name == name).copied().ok_or(refusal)
}

//! Decodes a request of Redfish, for the emulated service and for the guard.

use fencelab_wire::http::Request;
use serde_json::Value;

use super::described::{RedfishFace, ResetType};
use super::tree::{self, SESSIONS};
use crate::fault::RequestKind;

/// The kind of a Redfish request, and the system that it names.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RedfishTarget {
    pub(super) op: RequestKind,
    /// The system that it names, by its index.
    pub(super) system: Option<usize>,
    /// For the reset action of a system: the reset that its content asks for, or the id of the message that refuses the content.
    pub(super) reset: Option<Result<ResetType, &'static str>>,
}

impl RedfishTarget {
    pub(super) fn decode(face: &RedfishFace, request: &Request) -> Self {
        let path = path(&request.target);
        let is_read = matches!(request.method.as_str(), "GET" | "HEAD");
        if let Some(system) = face.systems.iter().position(|system| tree::system(system) == path) {
            return Self {
                op: if is_read { RequestKind::Status } else { RequestKind::Other },
                system: Some(system),
                reset: None,
            };
        }
        if let Some(system) =
            face.systems.iter().position(|system| tree::reset(&tree::system(system)) == path)
        {
            let reset = reset_type(face, &request.body);
            let op =
                reset.ok().and_then(|reset| reset.command).map_or(RequestKind::Control, RequestKind::Command);
            return Self { op, system: Some(system), reset: Some(reset) };
        }
        let is_session = path.starts_with(SESSIONS) && !is_read;
        Self {
            op: if is_session { RequestKind::Session } else { RequestKind::Other },
            system: None,
            reset: None,
        }
    }

    /// Returns the plug of the system that the request names.
    pub(super) fn plug(self, face: &RedfishFace) -> Option<usize> {
        face.systems.get(self.system?)?.plug
    }
}

/// Returns the path of a target, without its query and the slash at its end.
pub(super) fn path(target: &str) -> &str {
    target.split('?').next().unwrap_or_default().trim_end_matches('/')
}

fn reset_type(face: &RedfishFace, content: &[u8]) -> Result<ResetType, &'static str> {
    let content: Value = serde_json::from_slice(content).map_err(|_| "MalformedJSON")?;
    let name = content.get("ResetType").and_then(Value::as_str).ok_or("ActionParameterMissing")?;
    face.resets.iter().find(|reset| reset.name == name).copied().ok_or("ActionParameterValueNotInList")
}

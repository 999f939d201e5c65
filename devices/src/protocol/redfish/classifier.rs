//! Classifies what requests would do at a real Redfish service, for the guard.

use fencelab_wire::http::Request;
use serde::Deserialize;

use super::described::RedfishFace;
use super::request::{RedfishTarget, path};
use super::tree::SESSIONS;
use crate::classifier::RequestIntent;
use crate::fault::RequestKind;

/// The content of an order. Unlike a map, this refuses a key that appears twice.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "PascalCase")]
struct ResetBody {
    reset_type: String,
    /// Clients of iLO 4 name the action again.
    action: Option<String>,
}

pub(super) fn intent(face: &RedfishFace, request: &Request) -> RequestIntent {
    let about = RedfishTarget::decode(face, request);
    let path = path(&request.target);
    let query = request.target.split_once('?').map_or("", |(_, query)| query);
    // iDRAC and iLO 4 have their sessions directly below the root.
    let session = [SESSIONS, "/redfish/v1/Sessions"].iter().find_map(|sessions| path.strip_prefix(sessions));
    let is_member = |rest: &str| rest.strip_prefix('/').is_some_and(|id| !id.contains('/'));
    match (request.method.as_str(), session) {
        ("GET" | "HEAD", _) if !is_resource(path) || !request.body.is_empty() => RequestIntent::Unknown,
        ("GET" | "HEAD", _) if about.op == RequestKind::Status => {
            RequestIntent::Harmless(RequestKind::Status)
        }
        ("GET" | "HEAD", _) => RequestIntent::Harmless(RequestKind::Other),
        _ if !query.is_empty() => RequestIntent::Unknown,
        ("POST", Some("" | "/Members")) => RequestIntent::Harmless(RequestKind::Session),
        ("DELETE", Some(rest)) if is_member(rest) => RequestIntent::Harmless(RequestKind::Session),
        ("POST", None) => order(face, about, &request.body).unwrap_or(RequestIntent::Unknown),
        _ => RequestIntent::Unknown,
    }
}

/// Returns whether DSP0266 says what reading this path does. The other pages of a BMC may switch the power on a `GET`.
fn is_resource(path: &str) -> bool {
    let mut segments = path.split('/').filter(|segment| !segment.is_empty());
    segments.next() == Some("redfish") && !segments.any(|segment| segment.eq_ignore_ascii_case("actions"))
}

fn order(face: &RedfishFace, about: RedfishTarget, content: &[u8]) -> Option<RequestIntent> {
    let reset = about.reset?.ok()?;
    // The emulated service ignores other keys, but a real one may act on them.
    let ResetBody { reset_type, action } = serde_json::from_slice(content).ok()?;
    if reset_type != reset.name || action.is_some_and(|action| action != "Reset") {
        return None;
    }
    let command = reset.command;
    let plug = about.plug(face);
    Some(command.map_or_else(
        || RequestIntent::for_button(plug),
        |command| RequestIntent::for_plug(RequestKind::Command(command), plug),
    ))
}

//! What requests would do at a real Redfish service.

use fencelab_wire::http::Request;
use serde::Deserialize;

use super::described::RedfishFace;
use super::tree::{self, SESSIONS};
use crate::fault::Op;
use crate::screen::Intent;

/// The content of an order. Unlike a map, this refuses a key that appears twice.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Reset {
    reset_type: String,
}

pub(super) fn intent(face: &RedfishFace, request: &Request) -> Intent {
    let path = request.target.trim_end_matches('/');
    // iDRAC and iLO 4 have their sessions directly below the root.
    let session = [SESSIONS, "/redfish/v1/Sessions"].iter().find_map(|sessions| path.strip_prefix(sessions));
    match (request.method.as_str(), session) {
        ("GET" | "HEAD", _) if face.systems.iter().any(|system| tree::system(system) == path) => {
            Intent::Harmless(Op::Status)
        }
        ("GET" | "HEAD", _) => Intent::Harmless(Op::Other),
        ("POST", Some("" | "/Members")) | ("DELETE", Some(_)) => Intent::Harmless(Op::Session),
        ("POST", None) => order(face, path, &request.body).unwrap_or(Intent::Unknown),
        _ => Intent::Unknown,
    }
}

fn order(face: &RedfishFace, path: &str, content: &[u8]) -> Option<Intent> {
    let plug = face.systems.iter().find(|system| tree::reset(&tree::system(system)) == path)?.plug;
    let Reset { reset_type } = serde_json::from_slice(content).ok()?;
    let command = face.resets.iter().find(|reset| reset.name == reset_type)?.command;
    Some(command.map_or_else(|| Intent::of_button(plug), |command| Intent::of(Op::Command(command), plug)))
}

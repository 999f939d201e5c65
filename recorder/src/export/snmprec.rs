//! Exports an SNMP transcript as `.snmprec`, the format of snmpsim, with the last value read from each
//! object.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};
use fencelab_wire::snmp::walk::{self, WalkEntry};
use fencelab_wire::snmp::{self, Oid, PduKind, Value, body};

use crate::link::snmp::BODY;

/// The result of an export to `.snmprec`.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct SnmprecExport {
    /// The contents of the file: one line for each object, in the order of a walk.
    pub text: String,
    /// The number of objects.
    pub objects: usize,
    /// Warnings for the user about values that could not be exported.
    pub warnings: Vec<String>,
}

/// Why a transcript could not be exported.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// The transcript is of another protocol.
    #[error("a transcript of `{0}` cannot be exported to snmprec; only `snmp` is supported")]
    Protocol(String),
}

/// Collects the last value of each object from the device's successful responses. Traps and informs are
/// ignored, because they show a past state, often of objects that cannot be read. So are responses to a Set,
/// which only repeat the request.
///
/// # Errors
/// The transcript is not of SNMP.
pub fn export(transcript: &Transcript) -> Result<SnmprecExport, ExportError> {
    let protocol = &transcript.header.link.protocol;
    if protocol != "snmp" {
        return Err(ExportError::Protocol(protocol.clone()));
    }
    let mut objects: BTreeMap<Oid, Value> = BTreeMap::new();
    let mut warnings = Vec::new();
    // The session and the id of each Set request.
    let mut set_requests: BTreeSet<(u32, i32)> = BTreeSet::new();
    for (index, event) in transcript.events.iter().enumerate() {
        let EventKind::Say { from, body: MessageBody::Object { protocol, value } } = &event.kind else {
            continue;
        };
        if protocol != BODY {
            continue;
        }
        // Line 1 is the header.
        let line = index + 2;
        match body::from_json(value) {
            Ok((snmp::PduBody::Pdu(pdu), _)) if *from == Side::Agent => {
                let key = (event.session, pdu.request_id);
                if pdu.kind == PduKind::Set {
                    set_requests.insert(key);
                } else {
                    set_requests.remove(&key);
                }
            }
            Ok((snmp::PduBody::Pdu(pdu), _)) if pdu.kind == PduKind::Response && pdu.error.is_ok() => {
                if set_requests.contains(&(event.session, pdu.request_id)) {
                    continue;
                }
                for (place, binding) in pdu.bindings.into_iter().enumerate() {
                    let reason = if is_redacted(value, place) {
                        Some("its value was redacted".into())
                    } else {
                        unsupported_reason(&binding.value)
                    };
                    if let Some(reason) = reason {
                        warnings.push(format!("line {line}: {} is left out: {reason}", binding.object));
                    } else if !binding.value.is_exception() {
                        objects.insert(binding.object, binding.value);
                    }
                }
            }
            Ok(_) => {}
            Err(error) => warnings.push(format!("line {line} is left out: {error}")),
        }
    }
    let entries: Vec<WalkEntry> =
        objects.into_iter().map(|(object, value)| WalkEntry { object, value }).collect();
    Ok(SnmprecExport { text: walk::to_snmprec(&entries), objects: entries.len(), warnings })
}

/// Returns whether part of a value was masked, as in `["1.3.6.1","hex","00xx"]`.
fn is_redacted(body: &serde_json::Value, place: usize) -> bool {
    let Some(list) = body.get("vars").and_then(|vars| vars.get(place)) else { return false };
    let text = |at: usize| list.get(at).and_then(serde_json::Value::as_str).unwrap_or_default();
    let (kind, value) = (text(1), text(2));
    value.contains(PLACEHOLDER) || (kind != "string" && value.contains("xx"))
}

/// Returns why a snmprec file cannot represent a value, if it cannot.
fn unsupported_reason(value: &Value) -> Option<String> {
    match value {
        Value::Unknown(tag, _) => Some(format!("snmprec has no type for the tag 0x{tag:02x}")),
        _ => None,
    }
}

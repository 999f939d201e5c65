//! Redacts the parts of IPMI messages that must not be recorded: passwords, keys, communities, and codes that
//! allow an offline attack.

use crate::hex::hex_redacted;
use crate::ipmi::bridge::innermost;
use crate::ipmi::command::number::{
    GET_LAN_CONFIGURATION_PARAMETERS, SET_CHANNEL_SECURITY_KEYS, SET_LAN_CONFIGURATION_PARAMETERS,
    SET_USER_PASSWORD,
};
use crate::ipmi::rmcpplus::PayloadType;
use crate::ipmi::{LanBody, LanMessage, NetFn, Request};
use serde_json::{Value, json};

/// The LAN parameter that holds the SNMP community (IPMI 2.0 table 23-4).
pub(super) const COMMUNITY: u8 = 16;

/// The code of RAKP 2 follows the header, the session id, the BMC's random number and its GUID.
const RAKP2_CODE_OFFSET: usize = 40;
/// The code of RAKP 3 and 4 follows the header and the session id.
const RAKP34_CODE_OFFSET: usize = 8;

/// Returns a message as a transcript's `"ipmi"` object, with the names of what was redacted. `community`
/// means that a response to Get LAN Configuration Parameters holds the community.
pub(super) fn message(message: &LanMessage, community: bool) -> (Value, Vec<&'static str>) {
    let data = message.data();
    // A LanMessage is always representable.
    let mut value = serde_json::to_value(message).unwrap_or_default();
    let secret = match &message.body {
        LanBody::Request(request) => secret_in_request(request),
        LanBody::Response(_) => {
            let (netfn, command, _) = message.command();
            secret(netfn, command, data, community)
        }
    };
    match secret {
        Some((start, name)) if start < data.len() => {
            if let Some(shown) = value.get_mut("data") {
                *shown = hex_redacted(data, start..data.len()).into();
            }
            (value, vec![name])
        }
        _ => (value, Vec::new()),
    }
}

/// Returns the data of a request as a transcript holds it: in hex, with `xx` for each byte of a secret.
#[must_use]
pub fn redacted_data(request: &Request) -> String {
    let end = request.data.len();
    hex_redacted(&request.data, secret_in_request(request).map_or(end, |(start, _)| start)..end)
}

/// Like [`secret`], also for a request that is passed on to a controller behind the BMC.
fn secret_in_request(request: &Request) -> Option<(usize, &'static str)> {
    let carried = innermost(request);
    let (inner, offset) = carried.as_ref().map_or((request, 0), |(inner, offset)| (inner, *offset));
    secret(inner.netfn, inner.command, &inner.data, false).map(|(start, name)| (offset + start, name))
}

/// Returns the offset and the name of a secret in the data of a message.
fn secret(netfn: NetFn, command: u8, data: &[u8], community: bool) -> Option<(usize, &'static str)> {
    match (netfn, command) {
        (NetFn::APP, SET_USER_PASSWORD) => Some((2, "user.password")),
        (NetFn::APP, SET_CHANNEL_SECURITY_KEYS) => Some((3, "channel.key")),
        (netfn, SET_CHANNEL_SECURITY_KEYS) if netfn == NetFn::APP.response() => Some((1, "channel.key")),
        (NetFn::TRANSPORT, SET_LAN_CONFIGURATION_PARAMETERS) if data.get(1) == Some(&COMMUNITY) => {
            Some((2, "snmp.community"))
        }
        (netfn, GET_LAN_CONFIGURATION_PARAMETERS) if netfn == NetFn::TRANSPORT.response() && community => {
            Some((1, "snmp.community"))
        }
        _ => None,
    }
}

/// Returns a payload as a transcript's `"rmcp+"` object, with the names of what was redacted.
pub(super) fn payload(kind: PayloadType, bytes: &[u8]) -> (Value, Vec<&'static str>) {
    let (start, name) = match kind {
        PayloadType::Rakp2 => (RAKP2_CODE_OFFSET, "rakp.code"),
        PayloadType::Rakp3 | PayloadType::Rakp4 => (RAKP34_CODE_OFFSET, "rakp.code"),
        _ => (bytes.len(), ""),
    };
    let value = json!({ "payload": kind.to_string(), "data": hex_redacted(bytes, start..bytes.len()) });
    (value, if start < bytes.len() { vec![name] } else { Vec::new() })
}

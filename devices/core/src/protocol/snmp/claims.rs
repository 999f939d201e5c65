//! Extracts from recorded traffic the power that an SNMP agent reported.

use std::collections::HashMap;

use fencelab_transcript::{EventKind, MessageBody, Side, TranscriptEvent};
use fencelab_wire::snmp::{self, PduKind, Value, body};

use super::described::{
    InstanceRow, ObjectContent, PowerCodes, PowerString, SnmpFace, SnmpObject, ValueSource,
};
use crate::plant::Power;
use crate::spec::claims::{AnsweredRequests, PowerClaim, is_unclear};

/// Returns the states that an SNMP agent reported in objects that show power. The answer to a Set does not
/// count, because it only repeats what was written.
pub(crate) fn extract_claims(
    face: &SnmpFace,
    plugs: &[(String, Power)],
    dialogue: &[TranscriptEvent],
) -> Vec<PowerClaim> {
    let mut request_kinds: HashMap<(u32, i32), PduKind> = HashMap::new();
    let mut claims = Vec::new();
    let mut answered = AnsweredRequests::new();
    for event in dialogue {
        let Some((from, message)) = snmp_message(event) else { continue };
        let Some(pdu) = message.pdu() else { continue };
        let key = (event.session, pdu.request_id);
        if from == Side::Agent {
            request_kinds.insert(key, pdu.kind);
            continue;
        }
        let is_reported = match request_kinds.get(&key) {
            Some(PduKind::Set) => false,
            // A failed GetNext names the previous object, not the one that was wanted.
            Some(PduKind::GetNext | PduKind::GetBulk) => pdu.error.is_ok(),
            _ => true,
        };
        if pdu.kind != PduKind::Response || !is_reported {
            continue;
        }
        let again = answered.note_repeat(key);
        for binding in pdu.bindings.iter().filter(|binding| binding.value != Value::EndOfMibView) {
            let Some(row) = face.table.find(&binding.object).and_then(|index| face.table.row(index)) else {
                continue;
            };
            for (plug, power) in reported_powers(face, row, &binding.value) {
                let Some((name, _)) = plugs.get(plug) else { continue };
                let power = if pdu.error.is_ok() { power } else { None };
                claims.push(PowerClaim { at: event.at, plug: name.clone(), power, again });
            }
        }
    }
    claims
}

/// Returns the SNMP message in an event. The recorder treats a datagram with trailing bytes as opaque, but
/// existing agents read it anyway, so it counts here.
fn snmp_message(event: &TranscriptEvent) -> Option<(Side, snmp::PduBody)> {
    let EventKind::Say { from, body } = &event.kind else { return None };
    let message = match body {
        MessageBody::Object { protocol, value } if protocol == "snmp" => body::from_json(value).ok()?.0,
        MessageBody::Hex(bytes) => {
            snmp::Message::parse_prefix(&bytes.to_lossy()).ok()?.message.body()?.clone()
        }
        _ => return None,
    };
    Some((*from, message))
}

/// Returns the plugs that a value is about, each with the power that it reports.
pub(super) fn reported_powers(
    face: &SnmpFace,
    row: &InstanceRow,
    value: &Value,
) -> Vec<(usize, Option<Power>)> {
    let ValueSource::Described { object: index, plugs, .. } = &row.cell else { return Vec::new() };
    let Some(object) = face.objects.get(*index) else { return Vec::new() };
    let powers = match &object.content {
        ObjectContent::Fixed => return Vec::new(),
        ObjectContent::Power(shows) => vec![power_from_code(face, *index, object, shows, value)],
        ObjectContent::Each(each) => powers_from_string(each, value, plugs.len()),
    };
    plugs.iter().copied().zip(powers).collect()
}

/// Returns the power that a value of the object at `index` means. A value that any state documents as neither
/// on nor off means nothing, even if it is also one of the two codes.
fn power_from_code(
    face: &SnmpFace,
    index: usize,
    object: &SnmpObject,
    shows: &PowerCodes,
    value: &Value,
) -> Option<Power> {
    let unclear = face.states.iter().filter(is_unclear).flat_map(|documented| &documented.seen);
    if !object.kind.fits(value)
        || unclear.into_iter().any(|seen| seen.object == index && seen.shown.as_ref() == Ok(value))
    {
        return None;
    }
    match value {
        value if *value == shows.on => Some(Power::On),
        value if *value == shows.off => Some(Power::Off),
        value => shows.others.iter().find(|(code, _)| code == value).map(|(_, power)| *power),
    }
}

/// Returns the power of each plug in a string such as `1,0,1`, or `None` for a plug whose element cannot be
/// trusted.
fn powers_from_string(each: &PowerString, value: &Value, plugs: usize) -> Vec<Option<Power>> {
    let elements = match value {
        Value::OctetString(octets) => std::str::from_utf8(octets).ok().map(|text| each.elements(text)),
        _ => None,
    };
    let elements = elements.unwrap_or_default();
    // If elements are separated only by their length, a different number of them cannot be matched to the
    // plugs. If a string ends too early, its last element may be incomplete.
    let reliable_count = match elements.len() {
        count if count == plugs => count,
        _ if each.separator.is_empty() => 0,
        count if count < plugs => count.saturating_sub(1),
        count => count,
    };
    (0..plugs)
        .map(|position| match elements.get(position).copied() {
            _ if position >= reliable_count => None,
            Some(element) if element == each.on => Some(Power::On),
            Some(element) if element == each.off => Some(Power::Off),
            _ => None,
        })
        .collect()
}

//! The messages that snmp-parser cannot read.

use fencelab_wire::snmp::value::tag;
use fencelab_wire::snmp::{Binding, Message, Pdu, PduBody, ScopedData, TrapV1, V3Message, Value, Version};

/// Returns the feature of a message that snmp-parser cannot read, if it has one.
pub(super) fn blind_spot(message: &Message) -> Option<&'static str> {
    let of_body = |body: &PduBody, is_v1: bool| match body {
        PduBody::Pdu(pdu) => pdu_blind_spot(pdu, is_v1),
        PduBody::TrapV1(trap) => trap_blind_spot(trap),
    };
    match message {
        Message::Community { version, community, body } => {
            if std::str::from_utf8(community.expose()).is_err() {
                return Some("a community that is not UTF-8");
            }
            of_body(body, *version == Version::V1)
        }
        Message::V3(V3Message { id, max_size, usm, data, .. }) => {
            if *id < 0 || *max_size < 0 || usm.boots < 0 || usm.time < 0 {
                return Some("a negative number in the header");
            }
            if std::str::from_utf8(&usm.user).is_err() {
                return Some("a name that is not UTF-8");
            }
            match data {
                ScopedData::Plain(scoped) => of_body(&scoped.body, false),
                ScopedData::Encrypted(_) => None,
            }
        }
    }
}

fn pdu_blind_spot(pdu: &Pdu, is_v1: bool) -> Option<&'static str> {
    let last = if is_v1 { 0xa3 } else { 0xa8 };
    if !(0xa0..=last).contains(&pdu.kind.tag()) {
        return Some("a kind of PDU that it does not know");
    }
    if pdu.request_id < 0 || pdu.error.0 < 0 || pdu.index < 0 {
        return Some("a negative number");
    }
    bindings_blind_spot(&pdu.bindings)
}

fn trap_blind_spot(trap: &TrapV1) -> Option<&'static str> {
    if trap.generic < 0 || trap.specific < 0 {
        return Some("a negative number");
    }
    bindings_blind_spot(&trap.bindings)
}

fn bindings_blind_spot(bindings: &[Binding]) -> Option<&'static str> {
    bindings.iter().find_map(|binding| match &binding.value {
        Value::Integer(number) if i32::try_from(*number).is_err() => Some("an integer of more than 32 bits"),
        Value::Unknown(tag::IP_ADDRESS, _) => Some("an address of another length than 4"),
        Value::Unknown(0x41..=0x43 | 0x46 | 0x47, _) => Some("a number that is negative or too large"),
        Value::Unknown(tag, _) if tag & 0xc0 == 0x80 || tag & 0xc0 == 0xc0 => {
            Some("a value that is no exception")
        }
        // An old agent sent 4 bytes with the highest bit set. Our decoder reads the unsigned number that was
        // meant.
        Value::Counter32(number) | Value::Gauge32(number) | Value::TimeTicks(number)
            if *number > i32::MAX.cast_unsigned() =>
        {
            Some("a counter that may have been encoded as a negative number")
        }
        Value::Counter64(number) if *number > i64::MAX.cast_unsigned() => {
            Some("a counter that may have been encoded as a negative number")
        }
        _ => None,
    })
}

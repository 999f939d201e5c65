//! Decodes an SNMP datagram twice, with `snmp-parser` and with our own decoder, and compares the results.
//!
//! | reading | result |
//! | --- | --- |
//! | both read the same | the message |
//! | they read something different | refused, with both readings in words |
//! | only one reads it | refused, with the other's reason, but for the blind spots below |
//! | neither reads it | refused, with both reasons |
//!
//! # Blind spots of snmp-parser 0.11
//! `snmp-parser` cannot read the following, although RFC 1157, 3412 or 3416 allows it or real devices send
//! it. In these cases our own decoder decides:
//! * negative request ids, errors, indexes and fields of v1 traps (all are 32-bit integers), and negative
//!   message ids, sizes and times in v3;
//! * communities and names of users that are not UTF-8;
//! * counters, gauges and ticks that an old agent encodes as negative numbers, or with more than 32 bits;
//! * addresses (`IpAddress`) of another length than 4, and integers of more than 32 bits;
//! * context-specific values other than the three exceptions;
//! * kinds of PDU that RFC 3416 does not define, and GetBulk and later kinds in a v1 message.
//!
//! Where `snmp-parser` loses a distinction, only what it keeps is compared: values without content (it treats
//! an empty string, number and object identifier alike), NSAP addresses (tag 0x45, which it reads as NULL),
//! and bytes after the end of a value or message.

use fencelab_wire::snmp::value::tag;
use fencelab_wire::snmp::{
    Binding, Message, Oid, Pdu, PduBody, ScopedData, ScopedPdu, TrapV1, UsmParameters, V3Message, Value,
    Version,
};

use super::blind_spots::blind_spot;
use snmp_parser::asn1_rs::{self, Any};
use snmp_parser::{
    NetworkAddress, ObjectSyntax, ScopedPduData, SecurityParameters, SnmpGenericMessage, SnmpMessage,
    SnmpPdu, SnmpTrapPdu, SnmpV3Message, SnmpVariable, VarBindValue, parse_snmp_generic_message,
};

/// Decodes a datagram with both decoders.
///
/// # Errors
/// The decoders reject it or disagree. The text says what each of them read.
pub(super) fn decode(datagram: &[u8]) -> Result<Message, String> {
    let ours = Message::parse(datagram);
    let theirs = parse_snmp_generic_message(datagram);
    match (ours, theirs) {
        (Ok(ours), Ok((_, theirs))) => match compare_message(&theirs, &ours) {
            Ok(()) => Ok(ours),
            Err(DecoderMismatch { what, theirs, ours }) => {
                Err(format!("two decoders disagree on {what}: snmp-parser reads {theirs}, our own {ours}"))
            }
        },
        (Ok(ours), Err(_)) if blind_spot(&ours).is_some() => Ok(ours),
        (Ok(ours), Err(error)) => Err(format!(
            "two decoders disagree: our own reads {}, snmp-parser refuses it ({})",
            describe_message(&ours),
            describe_error(&error)
        )),
        (Err(error), Ok(_)) => {
            Err(format!("two decoders disagree: snmp-parser reads it, our own refuses it ({error})"))
        }
        (Err(error), Err(_)) => Err(format!("not an SNMP message: {error}")),
    }
}

/// The first difference between the results of the two decoders.
struct DecoderMismatch {
    what: String,
    theirs: String,
    ours: String,
}

/// The result of comparing one part of a message.
type ComparisonResult = Result<(), DecoderMismatch>;

fn require_equal<T: PartialEq + std::fmt::Debug>(what: &str, theirs: T, ours: T) -> ComparisonResult {
    if theirs == ours {
        return Ok(());
    }
    Err(DecoderMismatch { what: what.into(), theirs: format!("{theirs:?}"), ours: format!("{ours:?}") })
}

fn compare_message(theirs: &SnmpGenericMessage<'_>, ours: &Message) -> ComparisonResult {
    match (theirs, ours) {
        (SnmpGenericMessage::V1(theirs), Message::Community { version: Version::V1, community, body })
        | (SnmpGenericMessage::V2(theirs), Message::Community { version: Version::V2c, community, body }) => {
            compare_community(theirs, community.expose(), body)
        }
        (SnmpGenericMessage::V3(theirs), Message::V3(ours)) => compare_v3(theirs, ours),
        (theirs, ours) => {
            let version = match theirs {
                SnmpGenericMessage::V1(_) => "v1",
                SnmpGenericMessage::V2(_) => "v2c",
                SnmpGenericMessage::V3(_) => "v3",
            };
            Err(DecoderMismatch {
                what: "the version".into(),
                theirs: version.into(),
                ours: describe_message(ours),
            })
        }
    }
}

fn compare_community(theirs: &SnmpMessage<'_>, community: &[u8], ours: &PduBody) -> ComparisonResult {
    if theirs.community.as_bytes() != community {
        // Neither community may appear in the message about a difference.
        let hidden = || String::from("another one");
        return Err(DecoderMismatch { what: "the community".into(), theirs: hidden(), ours: hidden() });
    }
    compare_body(&theirs.pdu, ours)
}

fn compare_v3(theirs: &SnmpV3Message<'_>, ours: &V3Message) -> ComparisonResult {
    let header = &theirs.header_data;
    require_equal("the message id", i64::from(header.msg_id), i64::from(ours.id))?;
    require_equal("the largest size", i64::from(header.msg_max_size), i64::from(ours.max_size))?;
    require_equal("the flags", header.msg_flags, ours.flags)?;
    require_equal("the security model", i64::from(header.msg_security_model.0), i64::from(ours.model))?;
    match &theirs.security_params {
        SecurityParameters::USM(usm) => {
            let UsmParameters { engine_id, boots, time, user, auth, privacy } = &ours.usm;
            require_equal("the engine id", usm.msg_authoritative_engine_id, engine_id)?;
            require_equal(
                "the engine's boots",
                i64::from(usm.msg_authoritative_engine_boots),
                i64::from(*boots),
            )?;
            require_equal(
                "the engine's time",
                i64::from(usm.msg_authoritative_engine_time),
                i64::from(*time),
            )?;
            require_equal("the user", usm.msg_user_name.as_bytes(), user)?;
            require_equal(
                "the authentication parameters' length",
                usm.msg_authentication_parameters.len(),
                auth.len(),
            )?;
            if usm.msg_authentication_parameters != auth.as_slice() {
                let hidden = || String::from("other bytes");
                let what = "the authentication parameters".into();
                return Err(DecoderMismatch { what, theirs: hidden(), ours: hidden() });
            }
            require_equal("the privacy parameters", usm.msg_privacy_parameters, privacy)?;
        }
        SecurityParameters::Raw(_) => {
            require_equal("whether the security model is known", false, ours.model == V3Message::USM)?;
        }
    }
    match (&theirs.data, &ours.data) {
        (ScopedPduData::Encrypted(theirs), ScopedData::Encrypted(ours)) => {
            require_equal("the encrypted data", *theirs, ours.as_slice())
        }
        (ScopedPduData::Plaintext(theirs), ScopedData::Plain(ours)) => {
            let ScopedPdu { engine_id, context, body: ours } = ours;
            require_equal("the context's engine id", theirs.ctx_engine_id, engine_id)?;
            require_equal("the context", theirs.ctx_engine_name, context)?;
            compare_body(&theirs.data, ours)
        }
        (theirs, ours) => require_equal(
            "whether it is encrypted",
            matches!(theirs, ScopedPduData::Encrypted(_)),
            matches!(ours, ScopedData::Encrypted(_)),
        ),
    }
}

fn compare_body(theirs: &SnmpPdu<'_>, ours: &PduBody) -> ComparisonResult {
    let variables = match (theirs, ours) {
        (SnmpPdu::Generic(theirs), PduBody::Pdu(ours)) => {
            require_equal("the kind of PDU", 0xa0 | theirs.pdu_type.0, u32::from(ours.kind.tag()))?;
            require_equal("the request id", i64::from(theirs.req_id), i64::from(ours.request_id))?;
            require_equal("the error", i64::from(theirs.err.0), i64::from(ours.error.0))?;
            require_equal("the error's index", i64::from(theirs.err_index), i64::from(ours.index))?;
            (&theirs.var, &ours.bindings)
        }
        (SnmpPdu::Bulk(theirs), PduBody::Pdu(ours)) => {
            require_equal("the kind of PDU", 0xa5, ours.kind.tag())?;
            require_equal("the request id", i64::from(theirs.req_id), i64::from(ours.request_id))?;
            require_equal("the non-repeaters", i64::from(theirs.non_repeaters), i64::from(ours.error.0))?;
            require_equal("the repetitions", i64::from(theirs.max_repetitions), i64::from(ours.index))?;
            (&theirs.var, &ours.bindings)
        }
        (SnmpPdu::TrapV1(theirs), PduBody::TrapV1(ours)) => {
            compare_trap(theirs, ours)?;
            (&theirs.var, &ours.bindings)
        }
        (theirs, PduBody::Pdu(ours)) => {
            return require_equal("the kind of PDU", 0xa0 | theirs.pdu_type().0, u32::from(ours.kind.tag()));
        }
        (theirs, PduBody::TrapV1(_)) => {
            return require_equal("the kind of PDU", 0xa0 | theirs.pdu_type().0, u32::from(TrapV1::TAG));
        }
    };
    require_equal("the number of objects", variables.0.len(), variables.1.len())?;
    variables.0.iter().zip(variables.1).try_for_each(|(theirs, ours)| compare_binding(theirs, ours))
}

fn compare_trap(theirs: &SnmpTrapPdu<'_>, ours: &TrapV1) -> ComparisonResult {
    let NetworkAddress::IPv4(address) = theirs.agent_addr;
    compare_oid("the enterprise", &theirs.enterprise, &ours.enterprise)?;
    require_equal("the agent's address", address.octets(), ours.agent)?;
    // snmp-parser keeps eight bits of it.
    require_equal("the generic trap", i64::from(theirs.generic_trap.0), i64::from(ours.generic) & 0xff)?;
    require_equal("the specific trap", i64::from(theirs.specific_trap), i64::from(ours.specific))?;
    require_equal("the time stamp", theirs.timestamp, ours.ticks)
}

fn compare_binding(theirs: &SnmpVariable<'_>, ours: &Binding) -> ComparisonResult {
    compare_oid("an object", &theirs.oid, &ours.object)?;
    // Kinds only: the values may be long, or secret.
    let differ = || DecoderMismatch {
        what: format!("the value of {}", ours.object),
        theirs: kind(&theirs.val).into(),
        ours: format!("a value of tag 0x{:02x}", ours.value.tag()),
    };
    let is_same = match (&theirs.val, &ours.value) {
        (VarBindValue::NoSuchObject, Value::NoSuchObject)
        | (VarBindValue::NoSuchInstance, Value::NoSuchInstance)
        | (VarBindValue::EndOfMibView, Value::EndOfMibView)
        // Tag 0x45 has the number of NULL.
        | (VarBindValue::Unspecified, Value::Null | Value::Unknown(tag::NULL | 0x45, _)) => true,
        // An exception or NULL with content.
        (VarBindValue::NoSuchObject, Value::Unknown(tag::NO_SUCH_OBJECT, _))
        | (VarBindValue::NoSuchInstance, Value::Unknown(tag::NO_SUCH_INSTANCE, _))
        | (VarBindValue::EndOfMibView, Value::Unknown(tag::END_OF_MIB_VIEW, _)) => true,
        (VarBindValue::Value(theirs), ours) => is_same_value(theirs, ours),
        _ => false,
    };
    if is_same { Ok(()) } else { Err(differ()) }
}

fn kind(value: &VarBindValue<'_>) -> &'static str {
    match value {
        VarBindValue::Unspecified => "no value",
        VarBindValue::NoSuchObject => "noSuchObject",
        VarBindValue::NoSuchInstance => "noSuchInstance",
        VarBindValue::EndOfMibView => "endOfMibView",
        VarBindValue::Value(value) => match value {
            ObjectSyntax::Number(_) => "an INTEGER",
            ObjectSyntax::String(_) => "an OCTET STRING",
            ObjectSyntax::Object(_) => "an OBJECT IDENTIFIER",
            ObjectSyntax::BitString(_) => "a BIT STRING",
            ObjectSyntax::Empty => "an empty value",
            ObjectSyntax::UnknownSimple(_) | ObjectSyntax::UnknownApplication(_) => "an unknown type",
            ObjectSyntax::IpAddress(_) => "an IpAddress",
            ObjectSyntax::Counter32(_) => "a Counter32",
            ObjectSyntax::Gauge32(_) => "a Gauge32",
            ObjectSyntax::TimeTicks(_) => "a TimeTicks",
            ObjectSyntax::Opaque(_) => "an Opaque",
            ObjectSyntax::NsapAddress(_) => "an NsapAddress",
            ObjectSyntax::Counter64(_) => "a Counter64",
            ObjectSyntax::UInteger32(_) => "a UInteger32",
        },
    }
}

fn is_same_value(theirs: &ObjectSyntax<'_>, ours: &Value) -> bool {
    match (theirs, ours) {
        (ObjectSyntax::Number(theirs), Value::Integer(ours)) => i64::from(*theirs) == *ours,
        (ObjectSyntax::String(theirs), Value::OctetString(ours))
        | (ObjectSyntax::Opaque(theirs), Value::Opaque(ours)) => theirs == ours,
        (ObjectSyntax::Object(theirs), Value::ObjectId(ours)) => compare_oid("", theirs, ours).is_ok(),
        (ObjectSyntax::IpAddress(NetworkAddress::IPv4(theirs)), Value::IpAddress(ours)) => {
            theirs.octets() == *ours
        }
        (ObjectSyntax::Counter32(theirs), Value::Counter32(ours))
        | (ObjectSyntax::Gauge32(theirs), Value::Gauge32(ours))
        | (ObjectSyntax::TimeTicks(theirs), Value::TimeTicks(ours)) => theirs == ours,
        (ObjectSyntax::Counter64(theirs), Value::Counter64(ours)) => theirs == ours,
        // Our decoder keeps malformed contents unchanged.
        (ObjectSyntax::UInteger32(theirs), Value::Unknown(0x47, bytes))
        | (ObjectSyntax::Counter32(theirs), Value::Unknown(tag::COUNTER32, bytes))
        | (ObjectSyntax::Gauge32(theirs), Value::Unknown(tag::GAUGE32, bytes))
        | (ObjectSyntax::TimeTicks(theirs), Value::Unknown(tag::TIME_TICKS, bytes)) => {
            unsigned(bytes) == Some(u64::from(*theirs))
        }
        (ObjectSyntax::Counter64(theirs), Value::Unknown(tag::COUNTER64, bytes)) => {
            unsigned(bytes) == Some(*theirs)
        }
        (ObjectSyntax::Number(theirs), Value::Unknown(tag::INTEGER, bytes)) => {
            u64::try_from(*theirs).ok().is_some_and(|theirs| unsigned(bytes) == Some(theirs))
        }
        (ObjectSyntax::Object(theirs), Value::Unknown(tag::OBJECT_ID, bytes)) => theirs.as_bytes() == bytes,
        (ObjectSyntax::NsapAddress(theirs), Value::Unknown(0x45, ours)) => theirs == ours,
        (ObjectSyntax::BitString(theirs), Value::Unknown(0x03, ours)) => ours
            .split_first()
            .is_some_and(|(unused, data)| (*unused, data) == (theirs.unused_bits, theirs.data.as_ref())),
        (
            ObjectSyntax::UnknownSimple(theirs) | ObjectSyntax::UnknownApplication(theirs),
            Value::Unknown(tag, ours),
        ) => is_same_raw_value(theirs, *tag, ours),
        (ObjectSyntax::Empty, ours) => is_empty(ours),
        _ => false,
    }
}

fn is_same_raw_value(theirs: &Any<'_>, tag: u8, ours: &[u8]) -> bool {
    // The tag's class and constructed bits are in its upper three bits; those with longer numbers have 0x1f below.
    let number = theirs.tag().0;
    theirs.data == ours && (u32::from(tag & 0x1f) == number || tag & 0x1f == 0x1f && number >= 0x1f)
}

/// Returns whether a value has no content.
fn is_empty(value: &Value) -> bool {
    match value {
        Value::OctetString(bytes) | Value::Unknown(_, bytes) => bytes.is_empty(),
        Value::Integer(number) => *number == 0,
        Value::ObjectId(oid) => oid.as_arcs().is_empty() || oid.as_arcs() == [0, 0],
        Value::Null => true,
        _ => false,
    }
}

fn unsigned(bytes: &[u8]) -> Option<u64> {
    let significant = bytes.iter().skip_while(|byte| **byte == 0);
    let width = significant.clone().count();
    (width <= 8).then(|| significant.fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

/// Compares the sub-identifiers as they are encoded: snmp-parser's own numbers are wrong for the first two of `2.40` and above.
fn compare_oid(what: &str, theirs: &asn1_rs::Oid<'_>, ours: &Oid) -> ComparisonResult {
    let theirs = arcs(theirs.as_bytes());
    // An identifier without content, and one of a single arc, mean the same as `0.0` to some decoders.
    let plain = match ours.as_arcs() {
        [] => Vec::new(),
        [first] => vec![u64::from(*first) * 40],
        [first, second, rest @ ..] => {
            let head = u64::from(*first) * 40 + u64::from(*second);
            std::iter::once(head).chain(rest.iter().map(|arc| u64::from(*arc))).collect()
        }
    };
    if theirs.is_empty() && plain == [0] {
        return Ok(());
    }
    require_equal(what, theirs, plain)
}

/// Returns the sub-identifiers in the content of an object identifier (seven bits per byte). A truncated last
/// one is ignored.
fn arcs(content: &[u8]) -> Vec<u64> {
    let mut arcs = Vec::new();
    let mut arc = 0_u64;
    for byte in content {
        arc = arc.wrapping_shl(7) | u64::from(byte & 0x7f);
        if byte & 0x80 == 0 {
            arcs.push(arc);
            arc = 0;
        }
    }
    arcs
}

fn describe_message(message: &Message) -> String {
    let of_body = |body: &PduBody| match body {
        PduBody::Pdu(pdu) => {
            format!("{} {} with {} objects", pdu.kind.name(), pdu.request_id, pdu.bindings.len())
        }
        PduBody::TrapV1(trap) => format!("trap-v1 with {} objects", trap.bindings.len()),
    };
    match message {
        Message::Community { version, body, .. } => format!("a {version} message, {}", of_body(body)),
        Message::V3(V3Message { data: ScopedData::Plain(scoped), .. }) => {
            format!("a v3 message, {}", of_body(&scoped.body))
        }
        Message::V3(_) => "a v3 message, encrypted".into(),
    }
}

/// Returns snmp-parser's error without the bytes at which it stopped, because they may contain the community.
fn describe_error<E: std::fmt::Debug>(error: &snmp_parser::asn1_rs::nom::Err<E>) -> String {
    use snmp_parser::asn1_rs::nom::Err;
    match error {
        Err::Incomplete(_) => "it ends too early".into(),
        Err::Error(error) | Err::Failure(error) => format!("{error:?}"),
    }
}

mod tests;

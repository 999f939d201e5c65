//! Interprets decoded SNMP messages for reports.

pub(super) mod logins;
pub(super) mod shared_port;
pub(super) mod walk;

use fencelab_wire::snmp::ber::write::Writer;
use fencelab_wire::snmp::describe::describe_value;
use fencelab_wire::snmp::{self, Binding, Pdu, body, name};
use serde_json::Value;

use super::Messages;
use crate::highlight::{Bytes, Offence, said};

/// The inspector for SNMP PDUs.
pub(super) struct Pdus;

impl Messages for Pdus {
    fn offence(&self, value: &Value, words: &str, plug: Option<&str>) -> Option<Offence> {
        let (snmp::Body::Pdu(pdu), _) = body::from_json(value).ok()? else { return None };
        if !pdu.error.is_ok() {
            return Some(Offence { words: said(words), bytes: Some(of_error(&pdu)) });
        }
        let binding = about(&pdu, plug)?;
        let told = format!("{} = ", name::display(&binding.object));
        let mark = words.find(&told).and_then(|at| {
            let from = at + told.len();
            let value = crate::terminal::harmless(&describe_value(&binding.value));
            words.get(from..)?.starts_with(&value).then(|| from..from + value.len())
        });
        Some(Offence { words: mark.unwrap_or_else(|| said(words)), bytes: Some(of_binding(binding)) })
    }
}

/// Finds the binding that is about a plug: the one whose object ends with the plug's numbers, or the only
/// one.
fn about<'a>(pdu: &'a Pdu, plug: Option<&str>) -> Option<&'a Binding> {
    let numbers = |plug: &str| -> Vec<u32> {
        plug.split(|c: char| !c.is_ascii_digit()).filter_map(|number| number.parse().ok()).collect()
    };
    let numbers = plug.map(numbers).filter(|numbers| !numbers.is_empty());
    let is_it = |binding: &&Binding| {
        numbers.as_ref().is_some_and(|numbers| binding.object.as_arcs().ends_with(numbers))
    };
    pdu.bindings.iter().find(is_it).or_else(|| pdu.bindings.first())
}

/// Returns the bytes of an object and its value, with the value highlighted.
fn of_binding(binding: &Binding) -> Bytes {
    const SEQUENCE: u8 = 0x30;
    let mut writer = Writer::with_capacity(64);
    writer.value(&binding.value);
    let value = writer.written();
    writer.object_id(&binding.object);
    writer.head(SEQUENCE, 0);
    let bytes = writer.finish();
    Bytes::new("the object and its value", &bytes, bytes.len() - value..bytes.len())
}

/// Returns the bytes of a PDU's error status and error index.
fn of_error(pdu: &Pdu) -> Bytes {
    let mut writer = Writer::with_capacity(8);
    writer.integer(pdu.index.into());
    let index = writer.written();
    writer.integer(pdu.error.0.into());
    let bytes = writer.finish();
    Bytes::new("error-status and error-index", &bytes, 0..bytes.len() - index)
}

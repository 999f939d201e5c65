//! Interprets decoded SNMP messages for reports.

pub(super) mod logins;
pub(super) mod shared_port;
pub(super) mod walk;

use fencelab_wire::snmp::ber::write::BerWriter;
use fencelab_wire::snmp::describe::describe_value;
use fencelab_wire::snmp::{self, Binding, Pdu, body, name};
use serde_json::Value;

use super::MessageInspector;
use crate::highlight::{AnswerHighlight, HexExcerpt, answer_range};

/// The inspector for SNMP PDUs.
pub(super) struct SnmpPdus;

impl MessageInspector for SnmpPdus {
    fn highlight(&self, value: &Value, words: &str, plug: Option<&str>) -> Option<AnswerHighlight> {
        let (snmp::PduBody::Pdu(pdu), _) = body::from_json(value).ok()? else { return None };
        if !pdu.error.is_ok() {
            return Some(AnswerHighlight { words: answer_range(words), bytes: Some(error_bytes(&pdu)) });
        }
        let binding = find_binding(&pdu, plug)?;
        let prefix = format!("{} = ", name::display(&binding.object));
        let mark = words.find(&prefix).and_then(|at| {
            let from = at + prefix.len();
            let value = fencelab_common::terminal::harmless(&describe_value(&binding.value));
            words.get(from..)?.starts_with(&value).then(|| from..from + value.len())
        });
        Some(AnswerHighlight {
            words: mark.unwrap_or_else(|| answer_range(words)),
            bytes: Some(binding_bytes(binding)),
        })
    }
}

/// Finds the binding that is about a plug: the one whose object ends with the numbers in the plug's name, or else the
/// first one.
fn find_binding<'a>(pdu: &'a Pdu, plug: Option<&str>) -> Option<&'a Binding> {
    let numbers = |plug: &str| -> Vec<u32> {
        plug.split(|c: char| !c.is_ascii_digit()).filter_map(|number| number.parse().ok()).collect()
    };
    let numbers = plug.map(numbers).filter(|numbers| !numbers.is_empty());
    let is_about_plug = |binding: &&Binding| {
        numbers.as_ref().is_some_and(|numbers| binding.object.as_arcs().ends_with(numbers))
    };
    pdu.bindings.iter().find(is_about_plug).or_else(|| pdu.bindings.first())
}

/// Returns the bytes of an object and its value, with the value highlighted.
fn binding_bytes(binding: &Binding) -> HexExcerpt {
    const SEQUENCE: u8 = 0x30;
    // The writer works backwards, from the end of the encoding.
    let mut writer = BerWriter::with_capacity(64);
    writer.value(&binding.value);
    let value_length = writer.written();
    writer.object_id(&binding.object);
    writer.head(SEQUENCE, 0);
    let bytes = writer.finish();
    HexExcerpt::new("the object and its value", &bytes, bytes.len() - value_length..bytes.len())
}

/// Returns the bytes of a PDU's error status and error index.
fn error_bytes(pdu: &Pdu) -> HexExcerpt {
    let mut writer = BerWriter::with_capacity(8);
    writer.integer(pdu.index.into());
    let index_length = writer.written();
    writer.integer(pdu.error.0.into());
    let bytes = writer.finish();
    HexExcerpt::new("error-status and error-index", &bytes, 0..bytes.len() - index_length)
}

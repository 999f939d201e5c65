//! Translates calls of `snmpget`, `snmpwalk` and `snmpset` into requests for the objects that they print.

use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_devices::protocol::command::recorded::{RecordedCall, calls};
use fencelab_player::NamedTranscript;
use fencelab_transcript::Map;
use fencelab_wire::snmp::{Binding, ErrorStatus, Pdu, PduKind, Value, body, walk};

use super::Translation;
use crate::VerifyError;
use crate::{Comparison, snmp};

const READERS: [&str; 5] = ["snmpget", "snmpgetnext", "snmpwalk", "snmpbulkget", "snmpbulkwalk"];

pub(crate) fn compare(
    spec: &Arc<DeviceSpec>,
    named: &NamedTranscript,
) -> Result<Option<Comparison>, VerifyError> {
    let Some(mut emulated_value) = snmp::value_reader(spec) else { return Ok(None) };

    let mut translation = Translation::new(named, "snmp");
    for recorded in &calls(&named.transcript) {
        let pdus = if READERS.contains(&recorded.call.program.as_str()) {
            let Some([request, mut answer]) = reading(recorded) else {
                translation.skip(recorded);
                continue;
            };
            for binding in &mut answer.bindings {
                adopt_type(&mut binding.value, emulated_value(&binding.object));
            }
            Some([request, answer])
        } else {
            writing(recorded)
        };

        let Some(pdus) = pdus else {
            translation.stop_at(recorded);
            break;
        };
        translation.add(recorded, Map::new(), pdus.map(|pdu| body::to_json(&pdu.into(), b"")));
    }

    let mut compared = snmp::compare(spec, &translation.named)?;
    if let Some(comparison) = &mut compared {
        comparison.add_note("the types of numbers, because agents run net-snmp with options that hide them");
    }
    Ok(translation.finish(compared))
}

/// Gives a number the type that the device has for it, because `-Oq` prints all numbers alike.
fn adopt_type(value: &mut Value, emulated: Option<Value>) {
    let Some(number) = value.as_number().and_then(|number| u32::try_from(number).ok()) else { return };
    match emulated {
        Some(Value::Gauge32(_)) => *value = Value::Gauge32(number),
        Some(Value::Counter32(_)) => *value = Value::Counter32(number),
        _ => {}
    }
}

fn reading(recorded: &RecordedCall) -> Option<[Pdu; 2]> {
    let (_, output) = recorded.answer.as_ref()?;
    let mut answer = Pdu::new(PduKind::Response, 1, walk::snmpwalk(output.stdout.as_bytes()).entries);
    if answer.bindings.is_empty() {
        answer.error = error(recorded)?;
        answer.index = 1;
        answer.bindings.push(Binding::ask(recorded.call.arguments.last()?.parse().ok()?));
    }

    let asked = answer.bindings.iter().map(|binding| Binding::ask(binding.object.clone())).collect();
    Some([Pdu::new(PduKind::Get, 1, asked), answer])
}

fn writing(recorded: &RecordedCall) -> Option<[Pdu; 2]> {
    let (_, output) = recorded.answer.as_ref().filter(|_| recorded.call.program == "snmpset")?;
    let mut bindings: Vec<Binding> = recorded.call.arguments.rchunks(3).map_while(written).collect();
    bindings.reverse();
    if bindings.is_empty() {
        return None;
    }

    let mut answer = Pdu::new(PduKind::Response, 1, bindings.clone());
    // After a success, the tool prints each object that it has written.
    if walk::snmpwalk(output.stdout.as_bytes()).entries.len() != bindings.len() {
        // This is also how version 1 refuses a community that may only read.
        answer.error = error(recorded).filter(|error| *error != ErrorStatus::NO_SUCH_NAME)?;
        answer.index = 1;
    }
    Some([Pdu::new(PduKind::Set, 1, bindings), answer])
}

/// Reads the arguments `OBJECT TYPE VALUE`.
fn written(words: &[String]) -> Option<Binding> {
    let [object, kind, text] = words else { return None };
    let value = match kind.as_str() {
        "i" => Value::Integer(text.parse().ok()?),
        "u" => Value::Gauge32(text.parse().ok()?),
        "s" => Value::OctetString(text.clone().into_bytes()),
        _ => return None,
    };
    Some(Binding { object: object.parse().ok()?, value })
}

/// Reads a line such as `Reason: (noSuchName) There is …` or `Reason: wrongValue (The set …)`.
fn error(recorded: &RecordedCall) -> Option<ErrorStatus> {
    let (_, output) = recorded.answer.as_ref()?;
    let mut lines = output.stdout.lines().chain(output.stderr.lines());
    let reason = lines.find_map(|line| line.strip_prefix("Reason: "))?;
    ErrorStatus::from_name(reason.split_whitespace().next()?.trim_matches(['(', ')']))
}

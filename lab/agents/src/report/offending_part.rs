//! Finds the part of an answer that reports the state of a plug, so that reports can highlight it.

use std::ops::Range;

use fencelab_transcript::{EventKind, MessageBody, TranscriptEvent};
use fencelab_wire::snmp::ParseError;
use serde_json::Value;

use crate::highlight::{AnswerHighlight, answer_range};

/// Returns the part of an event that is about the plug. `words` is the description of the event.
pub(super) fn find(event: &TranscriptEvent, words: &str, plug: Option<&str>) -> AnswerHighlight {
    let whole = || AnswerHighlight { words: answer_range(words), bytes: None };
    let EventKind::Say { body, .. } = &event.kind else { return whole() };
    match body {
        MessageBody::Object { .. } => crate::protocol::message(event)
            .and_then(|(protocol, value)| protocol.highlight(value, words, plug))
            .unwrap_or_else(whole),
        MessageBody::Hex(bytes) => {
            AnswerHighlight { words: unparsed_range(event, &bytes.to_string(), words), bytes: None }
        }
        MessageBody::Text(_) => whole(),
    }
}

/// Returns the range of an unreadable message's hex digits from the byte at which parsing failed.
fn unparsed_range(event: &TranscriptEvent, digits: &str, words: &str) -> Range<usize> {
    let Some(start) = words.find(&format!(" {digits}")).map(|space| space + 1) else { return 0..words.len() };
    let why = event.extra.get("why").and_then(Value::as_str);
    let failed_byte = why.and_then(ParseError::stored_offset).unwrap_or(0);

    // Each byte has two digits.
    let skipped = failed_byte.saturating_mul(2).min(digits.len().saturating_sub(2));
    start + skipped..start + digits.len()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_transcript::Side;
    use serde_json::json;

    use super::*;
    use crate::highlight::split_at_range;

    fn offence(protocol: &str, value: Value, plug: &str) -> (String, String) {
        let event = TranscriptEvent::say_object(Duration::ZERO, 1, Side::Device, protocol, value);
        let line = crate::dialogue::lines(std::slice::from_ref(&event)).remove(0);
        let offence = find(&event, &line.text, Some(plug));
        let bytes = offence.bytes.unwrap();
        (
            split_at_range(&line.text, &offence.words).1.to_owned(),
            split_at_range(&bytes.hex, &bytes.mark).1.to_owned(),
        )
    }

    #[test]
    fn the_state_of_the_very_plug_is_marked() {
        let vars = json!([
            ["1.3.6.1.4.1.318.1.1.4.4.2.1.3.3", "integer", 1],
            ["1.3.6.1.4.1.318.1.1.4.4.2.1.3.13", "integer", 4]
        ]);
        let answer = json!({"pdu": "response", "id": 7, "vars": vars});
        assert_eq!(offence("snmp", answer.clone(), "3"), ("1".into(), "02 01 01".into()));
        assert_eq!(offence("snmp", answer, "13"), ("4".into(), "02 01 04".into()));
    }

    #[test]
    fn an_error_is_marked_as_such() {
        let answer = json!({"pdu": "response", "id": 7, "error": "no-such-name", "index": 1, "vars": [["1.3.6.1.2.1.1.3.0"]]});
        let (words, bytes) = offence("snmp", answer, "3");
        assert!(words.starts_with("error no-such-name"), "{words}");
        assert_eq!(bytes, "02 01 02");
    }

    #[test]
    fn a_chassis_tells_its_power_in_one_byte() {
        let answer = |cc: u8, data: &str| json!({"netfn": 1, "cmd": 1, "seq": 2, "cc": cc, "data": data});
        assert_eq!(offence("ipmi", answer(0, "211000"), "system"), ("power on".into(), "21".into()));
        assert_eq!(offence("ipmi", answer(0xc0, ""), "system").1, "c0");
    }

    #[test]
    fn bytes_that_nobody_reads_are_marked_from_where_reading_ended() {
        let event = TranscriptEvent::say_hex(Duration::ZERO, 0, Side::Device, vec![1, 2, 3, 4])
            .with("why", "byte 2: cut short");
        let line = crate::dialogue::lines(std::slice::from_ref(&event)).remove(0);
        assert_eq!(split_at_range(&line.text, &find(&event, &line.text, None).words).1, "0304");
    }
}

//! Checks that unusable recordings are refused with a hint on what to record.

use fencelab_learn::{LearnError, LearnOptions, NamedTranscript, learn};

use super::builder::{CONTROL, RecordedPdu, RecordingBuilder, STATUS};
use super::{learn_error, whole_recording};

#[test]
fn refusals_say_what_to_record() {
    assert_eq!(learn(&[], &LearnOptions::default()).unwrap_err(), LearnError::Nothing);

    let twice = [whole_recording(), whole_recording()].concat();
    assert_eq!(learn_error(&twice), LearnError::SameName("all.jsonl".to_owned()));

    let mut other = whole_recording();
    other[0].transcript.header.link.protocol = "gopher".to_owned();
    assert!(learn_error(&other).to_string().contains("gopher is not supported"));
    other[0].transcript.header.link.protocol = "ipmi".to_owned();
    other.push(NamedTranscript { name: "pdu.jsonl".to_owned(), ..whole_recording().remove(0) });
    assert!(matches!(learn_error(&other), LearnError::Mixed { .. }));

    let mut pdu = RecordedPdu::new();
    pdu.recording.walk("1.3.6.1");
    let error = learn_error(&[pdu.recording.cut("walk.jsonl")]);
    assert_eq!(error, LearnError::NoMarks);
    assert!(error.to_string().contains("record an off and an on of one plug"));

    let mut pdu = RecordedPdu::new();
    pdu.recording.begin("off", "3");
    pdu.recording.end("off", "3", 1);
    assert!(matches!(learn_error(&[pdu.recording.cut("failed.jsonl")]), LearnError::NothingDone { .. }));

    let mut pdu = RecordedPdu::new();
    pdu.status(3);
    pdu.status(7);
    let error = learn_error(&[pdu.recording.cut("look.jsonl")]).to_string();
    assert!(error.contains("no plug was read both while on and while off"), "{error}");

    let mut pdu = RecordedPdu::new();
    pdu.status(3);
    pdu.recording.put(&format!("{STATUS}.3"), 2);
    pdu.status(3);
    assert!(matches!(learn_error(&[pdu.recording.cut("button.jsonl")]), LearnError::NoOrder { .. }));
}

#[test]
fn an_order_that_toggles_is_refused() {
    let mut recording = RecordingBuilder::new(&[]);
    for (action, code) in [("off", 2), ("on", 1)] {
        recording.put(&format!("{STATUS}.3"), 3 - code);
        recording.begin(action, "3");
        recording.get(&format!("{STATUS}.3"));
        recording.set(&format!("{CONTROL}.3"), 1);
        recording.put(&format!("{STATUS}.3"), code);
        recording.get(&format!("{STATUS}.3"));
        recording.end(action, "3", 0);
    }
    assert!(matches!(learn_error(&[recording.cut("toggle.jsonl")]), LearnError::Toggles { .. }));
}

#[test]
fn plugs_without_a_common_arithmetic_are_refused() {
    let mut recording = RecordingBuilder::new(&[]);
    for (plug, row) in [(1, 4), (2, 9), (3, 5)] {
        for (action, code) in [("off", 2), ("on", 1)] {
            recording.put(&format!("{STATUS}.{row}"), 3 - code);
            recording.begin(action, &plug.to_string());
            recording.get(&format!("{STATUS}.{row}"));
            recording.set(&format!("{CONTROL}.{row}"), code);
            recording.put(&format!("{STATUS}.{row}"), code);
            recording.get(&format!("{STATUS}.{row}"));
            recording.end(action, &plug.to_string(), 0);
        }
    }
    let error = learn_error(&[recording.cut("wild.jsonl")]);
    assert!(matches!(error, LearnError::NoPlace { .. }), "{error}");
}

#[test]
fn a_line_that_is_no_message_is_named() {
    let mut broken = whole_recording();
    for event in &mut broken[0].transcript.events {
        if let fencelab_transcript::EventKind::Say {
            body: fencelab_transcript::MessageBody::Object { value, .. },
            ..
        } = &mut event.kind
        {
            *value = serde_json::json!({"pdu": 7});
        }
    }
    assert!(learn_error(&broken).to_string().starts_with("all.jsonl:"));
}

#[test]
fn more_plugs_than_a_device_can_have_are_refused_before_the_work() {
    let mut pdu = RecordedPdu::new();
    for plug in 1..=1025 {
        pdu.recording.put(&format!("{STATUS}.{plug}"), 1);
        pdu.status(plug);
    }
    pdu.switch("off", 3);
    assert_eq!(learn_error(&[pdu.recording.cut("large.jsonl")]), LearnError::TooManyPlugs { count: 1025 });
}

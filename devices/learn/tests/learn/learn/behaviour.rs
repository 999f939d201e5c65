//! Learning how an SNMP device behaves: its orders, its delays, and values that change for other reasons.

use fencelab_learn::{Certainty, LearnError, LearnOptions, check, learn};
use fencelab_wire::snmp::Value;

use super::builder::{CONTROL, RecordedPdu, RecordingBuilder, STATUS, oid};
use super::{assert_note, learn_error, learn_exactly};

#[test]
fn a_reboot_of_one_order_is_a_cycle() {
    let mut pdu = RecordedPdu::new();
    for plug in [3, 5] {
        pdu.switch("off", plug);
        pdu.switch("on", plug);
    }
    pdu.recording.begin("reboot", "3");
    pdu.recording.set(&format!("{CONTROL}.3"), 3);
    pdu.recording.end("reboot", "3", 0);
    let learned = learn_exactly(&[pdu.recording.cut("cycle.jsonl")]);
    assert!(learned.toml.contains("orders = { on = 1, off = 2, cycle = 3 }"), "{}", learned.toml);
}

#[test]
fn a_write_that_switches_more_than_its_mark_says_fails_the_proof() {
    let mut pdu = RecordedPdu::new();
    for plug in [3, 5] {
        pdu.switch("off", plug);
        pdu.switch("on", plug);
    }
    let learned = learn_exactly(&[pdu.recording.cut("both.jsonl")]);
    for (action, plug, serves) in
        [("off", "3", true), ("off", "5", false), ("on", "3", false), ("status", "3", false)]
    {
        pdu.recording.begin(action, plug);
        pdu.recording.set(&format!("{CONTROL}.3"), 2);
        pdu.recording.end(action, plug, 0);
        let proof = check(&learned.spec, &[pdu.recording.cut("one.jsonl")]).unwrap();
        assert_eq!(proof.serves(), serves, "{action} of {plug}: {proof:?}");
    }
}

#[test]
fn values_that_were_taken_or_refused_are_reported() {
    let mut pdu = RecordedPdu::new();
    for plug in [3, 5] {
        pdu.switch("off", plug);
        pdu.switch("on", plug);
    }
    pdu.recording.set(&format!("{CONTROL}.3"), 4);
    pdu.recording.refused(&format!("{STATUS}.3"), 2);
    let learned = learn(&[pdu.recording.cut("odd.jsonl")], &LearnOptions::default()).unwrap();
    assert_note(&learned, Certainty::Unknown, "orders", "accepts 4");
    assert_note(&learned, Certainty::Unknown, "orders", "(bad-value), for an unknown reason");
    // The emulation gives another error than the recorded one, and the check reports that.
    assert_eq!(learned.proof.differences.len(), 1);
    assert!(learned.proof.differences[0].to_string().starts_with("odd.jsonl:"));
}

#[test]
fn no_on_seen_is_reported_and_left_out() {
    let mut pdu = RecordedPdu::new();
    pdu.status(3);
    pdu.switch("off", 3);
    pdu.switch("off", 5);
    let learned = learn_exactly(&[pdu.recording.cut("off.jsonl")]);
    assert_note(&learned, Certainty::Unknown, "orders", "no power on was recorded");
    assert!(learned.toml.contains("orders = { off = 2 }"), "{}", learned.toml);
}

#[test]
fn an_off_alone_presumes_what_it_found() {
    let mut pdu = RecordedPdu::new();
    pdu.switch("off", 3);
    let learned = learn_exactly(&[pdu.recording.cut("off.jsonl")]);
    assert_note(&learned, Certainty::Likely, "status", "was not confirmed");
}

/// Such recordings suggest that off and on are swapped, and nothing in them proves otherwise.
#[test]
fn a_command_that_does_not_wait_is_doubted() {
    let status = format!("{STATUS}.3");
    let control = format!("{CONTROL}.3");
    let mut recording = RecordedPdu::new().recording;
    let recordings = [("off", 2), ("on", 1)].map(|(action, code)| {
        recording.begin(action, "3");
        recording.get(&status);
        recording.set(&control, code);
        recording.get(&status);
        recording.end(action, "3", 0);
        recording.put(&status, code);
        recording.cut(&format!("{action}.jsonl"))
    });
    let learned = learn_exactly(&recordings);
    assert_note(&learned, Certainty::Likely, "status", "record again with a program that waits");
}

#[test]
fn delays_that_contradict_each_other_are_reported() {
    let mut pdu = RecordedPdu::new();
    pdu.delay = 3000;
    pdu.switch("off", 3);
    pdu.switch("on", 3);
    pdu.delay = 0;
    pdu.switch("off", 5);
    pdu.switch("on", 5);
    let learned = learn(&[pdu.recording.cut("wild.jsonl")], &LearnOptions::default()).unwrap();
    assert_note(&learned, Certainty::Unknown, "delay", "varies: once");
    assert!(!learned.proof.differences.is_empty());
}

#[test]
fn clocks_are_no_states_and_are_not_compared() {
    let mut pdu = RecordedPdu::new();
    for (plug, ticks) in [(3, 100), (5, 900)] {
        pdu.recording.objects.insert(oid("1.3.6.1.2.1.1.3.0"), Value::TimeTicks(ticks));
        pdu.recording.get("1.3.6.1.2.1.1.3.0");
        pdu.switch("off", plug);
        pdu.recording.objects.insert(oid("1.3.6.1.2.1.1.3.0"), Value::TimeTicks(ticks + 50));
        pdu.recording.get("1.3.6.1.2.1.1.3.0");
        pdu.switch("on", plug);
    }
    let learned = learn_exactly(&[pdu.recording.cut("clock.jsonl")]);
    assert!(
        learned.proof.excluded.iter().any(|what| what.contains("clocks")),
        "{:?}",
        learned.proof.excluded
    );
    assert!(!learned.toml.contains("1.3.6.1.2.1.1.3"), "{}", learned.toml);
}

#[test]
fn what_changes_by_no_rule_is_reported() {
    let mut pdu = RecordedPdu::new();
    pdu.recording.put("1.3.6.1.4.1.99.1.1.0", 8);
    for plug in [3, 5] {
        pdu.recording.get("1.3.6.1.4.1.99.1.1.0");
        pdu.switch("off", plug);
        pdu.recording.put("1.3.6.1.4.1.99.1.1.0", 7);
        pdu.recording.get("1.3.6.1.4.1.99.1.1.0");
        pdu.switch("on", plug);
        pdu.recording.put("1.3.6.1.4.1.99.1.1.0", 8);
    }
    let learned = learn(&[pdu.recording.cut("count.jsonl")], &LearnOptions::default()).unwrap();
    assert_note(
        &learned,
        Certainty::Unknown,
        "objects",
        "the draft keeps their first values: 1.3.6.1.4.1.99.1.1.0",
    );
    assert_eq!(learned.proof.differences.len(), 2, "{:?}", learned.proof.differences);
}

#[test]
fn an_object_that_was_written_keeps_what_is_written() {
    let mut pdu = RecordedPdu::new();
    pdu.recording.text("1.3.6.1.2.1.1.5.0", "old");
    pdu.recording.get("1.3.6.1.2.1.1.5.0");
    pdu.recording.set_text("1.3.6.1.2.1.1.5.0", "new");
    pdu.recording.text("1.3.6.1.2.1.1.5.0", "new");
    pdu.recording.get("1.3.6.1.2.1.1.5.0");
    for plug in [3, 5] {
        pdu.switch("off", plug);
        pdu.switch("on", plug);
    }
    learn_exactly(&[pdu.recording.cut("name.jsonl")]);
}

#[test]
fn a_plug_number_that_is_written_as_a_value_is_no_order_that_can_be_described() {
    let mut recording = RecordingBuilder::new(&[]);
    for plug in [3, 5] {
        for (action, code) in [("off", 2), ("on", 1)] {
            let status = format!("{STATUS}.{plug}");
            let name = plug.to_string();
            recording.put(&status, 3 - code);
            recording.begin(action, &name);
            recording.get(&status);
            recording.set(&format!("1.3.6.1.4.1.99.1.8.{code}.0"), plug);
            recording.put(&status, code);
            recording.get(&status);
            recording.end(action, &name, 0);
        }
    }
    let error = learn_error(&[recording.cut("select.jsonl")]);
    assert!(matches!(error, LearnError::NoPlace { .. }), "{error}");
    assert!(error.to_string().contains("have the same object"), "{error}");
}

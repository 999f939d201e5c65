//! Learning which plugs an SNMP device has, how they are indexed, and which objects show their power.

use std::time::Duration;

use fencelab_devices::Power;
use fencelab_learn::Certainty;
use fencelab_wire::snmp::{PduKind, Value};

use super::builder::{CONTROL, NAMES, RecordedPdu, RecordingBuilder, STATUS};
use super::{ask, assert_note, device, get, learn_exactly, whole_recording};

#[test]
fn a_plug_that_was_never_switched_can_be_switched() {
    let learned = learn_exactly(&whole_recording());
    let mut device = device(&learned);
    assert_eq!(device.plant().plugs().len(), 8);
    let status = format!("{STATUS}.8");
    let control = format!("{CONTROL}.8");
    assert_eq!(get(&mut device, 0, &status), Value::Integer(1));
    let answer = ask(&mut device, 10, PduKind::Set, &control, Value::Integer(2));
    assert!(answer.error.is_ok());
    assert_eq!(get(&mut device, 20, &status), Value::Integer(1), "not yet");
    assert_eq!(get(&mut device, 5000, &status), Value::Integer(2));
    assert_eq!(device.plant().power_at("8", Duration::from_secs(5)), Some(Power::Off));
    assert_eq!(get(&mut device, 5000, &format!("{NAMES}.8")), Value::text("Outlet 8"));
    assert_eq!(get(&mut device, 5000, &format!("{STATUS}.9")), Value::NoSuchInstance);
}

#[test]
fn the_power_at_the_start_is_that_of_the_recording() {
    let device = device(&learn_exactly(&whole_recording()));
    assert_eq!(device.plant().power_at("7", Duration::ZERO), Some(Power::Off));
    assert_eq!(device.plant().power_at("3", Duration::ZERO), Some(Power::On));
}

#[test]
fn one_plug_is_enough_but_only_likely() {
    let mut pdu = RecordedPdu::new();
    pdu.list();
    pdu.status(3);
    pdu.switch("off", 3);
    pdu.switch("on", 3);
    let learned = learn_exactly(&[pdu.recording.cut("one.jsonl")]);
    assert_note(&learned, Certainty::Likely, "status", "one plug was recorded");
    assert!(learned.toml.contains("# likely"), "{}", learned.toml);
    assert_eq!(learned.spec.plant.plugs.len(), 8);
}

#[test]
fn without_a_list_only_the_recorded_plugs_are_there() {
    let mut pdu = RecordedPdu::new();
    for plug in [3, 5] {
        pdu.switch("off", plug);
        pdu.switch("on", plug);
    }
    let learned = learn_exactly(&[pdu.recording.cut("two.jsonl")]);
    let names: Vec<&str> = learned.spec.plant.plugs.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(names, ["3", "5"]);
    assert_note(&learned, Certainty::Unknown, "plugs", "record a list");
}

#[test]
fn an_index_that_begins_at_zero() {
    let mut recording = RecordingBuilder::new(&[]);
    let at = |plug: u32| format!("1.3.6.1.4.1.99.1.3.{}", plug - 1);
    for plug in 1..=4 {
        recording.put(&at(plug), 1);
        recording.text(&format!("1.3.6.1.4.1.99.1.1.{}", plug - 1), "x");
    }
    recording.walk("1.3.6.1.4.1.99.1.1");
    let switch = |recording: &mut RecordingBuilder, action: &str, plug: u32, code: i64| {
        recording.begin(action, &plug.to_string());
        recording.get(&at(plug));
        recording.set(&at(plug), code);
        recording.put(&at(plug), code);
        recording.get(&at(plug));
        recording.end(action, &plug.to_string(), 0);
    };
    for (action, code) in [("off", 0), ("on", 1)] {
        switch(&mut recording, action, 3, code);
    }
    let one = recording.cut("three.jsonl");
    // With plug 3 alone, both its number and its index fit. The draft has only this plug, and says so.
    let alone = learn_exactly(std::slice::from_ref(&one));
    assert_note(&alone, Certainty::Unknown, "plugs", "two arcs of the OID could identify it");
    assert_eq!(alone.spec.plant.plugs.len(), 1);
    switch(&mut recording, "off", 2, 0);
    switch(&mut recording, "on", 2, 1);
    let both = learn_exactly(&[one, recording.cut("two.jsonl")]);
    assert!(both.toml.contains("99.1.3.{1-1}\""), "{}", both.toml);
    assert_eq!(both.spec.plant.plugs.len(), 4);
    assert!(both.toml.contains("count = 4"), "{}", both.toml);
    assert_note(&both, Certainty::Certain, "orders", "switches a plug on");
    assert_note(&both, Certainty::Likely, "delay", "at most");
}

#[test]
fn one_text_for_all_plugs() {
    let object = "1.3.6.1.4.1.99.2.13.0";
    let mut recording = RecordingBuilder::new(&[]);
    let mut state = ["1"; 6];
    for plug in [2, 5] {
        for (action, code) in [("off", "0"), ("on", "1")] {
            recording.text(object, &state.join(","));
            recording.begin(action, &plug.to_string());
            recording.get(object);
            state[plug - 1] = code;
            recording.set_text(object, &state.join(","));
            recording.text(object, &state.join(","));
            recording.get(object);
            recording.end(action, &plug.to_string(), 0);
        }
    }
    let learned = learn_exactly(&[recording.cut("text.jsonl")]);
    assert!(
        learned.toml.contains("each = { on = \"1\", off = \"0\", separator = \",\" }"),
        "{}",
        learned.toml
    );
    assert!(learned.toml.contains("writable = true"));
    assert_eq!(learned.spec.plant.plugs.len(), 6);
    let mut device = device(&learned);
    ask(&mut device, 1, PduKind::Set, object, Value::text("1,1,1,1,1,0"));
    assert_eq!(device.plant().power_at("6", Duration::from_secs(9)), Some(Power::Off));
}

#[test]
fn a_value_on_the_way_is_neither_on_nor_off() {
    let mut recording = RecordingBuilder::new(&[]);
    for plug in [1, 2] {
        let status = format!("{STATUS}.{plug}");
        let name = plug.to_string();
        recording.put(&status, 1);
        for (action, code) in [("off", 2), ("on", 1)] {
            recording.begin(action, &name);
            recording.get(&status);
            recording.set(&format!("{CONTROL}.{plug}"), code);
            recording.put(&status, 5);
            recording.get(&status);
            recording.wait(2000);
            recording.put(&status, code);
            recording.get(&status);
            recording.end(action, &name, 0);
        }
    }
    let learned = learn_exactly(&[recording.cut("way.jsonl")]);
    assert_note(&learned, Certainty::Likely, "status", "the status is 5 while the plug is switching off");
    assert!(learned.toml.contains("turning-off = 5"), "{}", learned.toml);
    assert!(learned.toml.contains("means = \"neither\""), "{}", learned.toml);
}

#[test]
fn rows_that_are_neither_on_nor_off_are_no_plugs() {
    let mut pdu = RecordedPdu::new();
    pdu.recording.put(&format!("{STATUS}.8"), 0);
    pdu.recording.walk(STATUS);
    for plug in [3, 5] {
        pdu.switch("off", plug);
        pdu.switch("on", plug);
    }
    let learned = learn_exactly(&[pdu.recording.cut("absent.jsonl")]);
    assert_eq!(learned.spec.plant.plugs.len(), 7);
    assert_note(&learned, Certainty::Unknown, "plugs", "1 rows show 0");
    assert_eq!(get(&mut device(&learned), 0, &format!("{STATUS}.8")), Value::Integer(0));
}

#[test]
fn a_second_table_that_shows_the_same_follows() {
    let mirror = "1.3.6.1.4.1.99.1.9.7";
    let mut pdu = RecordedPdu::new();
    for plug in 1..=8 {
        let on = plug > 2;
        pdu.recording.put(&format!("{STATUS}.{plug}"), if on { 1 } else { 2 });
        pdu.recording.put(&format!("{mirror}.{plug}"), if on { 5 } else { 6 });
        pdu.recording.put(&format!("{CONTROL}.{plug}"), 4);
        // A column that only seems to follow the power.
        pdu.recording.put(&format!("1.3.6.1.4.1.99.1.9.8.{plug}"), if on && plug != 4 { 5 } else { 6 });
    }
    pdu.recording.walk("1.3.6.1.4.1.99");
    for plug in [3, 5] {
        pdu.switch("off", plug);
        pdu.switch("on", plug);
    }
    let learned = learn_exactly(&[pdu.recording.cut("mirror.jsonl")]);
    assert_note(
        &learned,
        Certainty::Likely,
        "status",
        &format!("{mirror}.{{plug}} also shows 5 for on and 6 for off"),
    );
    assert!(!learned.toml.contains("99.1.9.8"), "{}", learned.toml);
    let mut device = device(&learned);
    ask(&mut device, 1, PduKind::Set, &format!("{CONTROL}.6"), Value::Integer(2));
    assert_eq!(get(&mut device, 9000, &format!("{mirror}.6")), Value::Integer(6));
}

#[test]
fn names_without_arithmetic_are_called_by_their_index() {
    let mut recording = RecordingBuilder::new(&[]);
    for (row, name) in [(1, "db"), (2, "web"), (3, "mail"), (4, "spare")] {
        recording.put(&format!("{STATUS}.{row}"), 1);
        recording.text(&format!("{NAMES}.{row}"), name);
    }
    for (row, name) in [(2, "web"), (3, "mail")] {
        for (action, code) in [("off", 2), ("on", 1)] {
            recording.begin(action, name);
            recording.walk(NAMES);
            recording.get(&format!("{STATUS}.{row}"));
            recording.set(&format!("{CONTROL}.{row}"), code);
            recording.put(&format!("{STATUS}.{row}"), code);
            recording.get(&format!("{STATUS}.{row}"));
            recording.end(action, name, 0);
        }
    }
    let learned = learn_exactly(&[recording.cut("names.jsonl")]);
    let names: Vec<&str> = learned.spec.plant.plugs.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(names, ["1", "2", "3", "4"]);
    assert_note(&learned, Certainty::Certain, "plugs", "\"web\" is 2");
}

#[test]
fn names_with_arithmetic_keep_it() {
    let mut recording = RecordingBuilder::new(&[]);
    for port in 1..=4 {
        recording.put(&format!("1.3.6.1.2.1.2.2.1.7.{}", 10100 + port), 1);
        recording
            .text(&format!("1.3.6.1.2.1.2.2.1.2.{}", 10100 + port), &format!("GigabitEthernet1/0/{port}"));
    }
    recording.text("1.3.6.1.2.1.2.2.1.2.1", "Vlan1");
    for (action, code) in [("off", 2), ("on", 1)] {
        recording.begin(action, "GigabitEthernet1/0/3");
        recording.walk("1.3.6.1.2.1.2.2.1.2");
        recording.get("1.3.6.1.2.1.2.2.1.7.10103");
        recording.set("1.3.6.1.2.1.2.2.1.7.10103", code);
        recording.put("1.3.6.1.2.1.2.2.1.7.10103", code);
        recording.get("1.3.6.1.2.1.2.2.1.7.10103");
        recording.end(action, "GigabitEthernet1/0/3", 0);
    }
    let learned = learn_exactly(&[recording.cut("ports.jsonl")]);
    assert!(learned.toml.contains("1.3.6.1.2.1.2.2.1.7.{3+10100}"), "{}", learned.toml);
    assert_eq!(learned.spec.plant.plugs.len(), 4);
}

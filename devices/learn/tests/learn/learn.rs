//! Learning an SNMP device from start to end, and the helpers that the tests in the submodules share.

mod behaviour;
pub(crate) mod builder;
mod documented;
mod plugs;
mod recordings;
mod refused;

use std::time::Duration;

use fencelab_devices::{Credentials, Device};
use fencelab_learn::{Certainty, LearnError, LearnOptions, LearnedDevice, NamedTranscript, learn};
use fencelab_wire::Secret;
use fencelab_wire::snmp::{Binding, Message, Pdu, PduBody, PduKind, Value, Version};

use builder::{CONTROL, NAMES, RecordedPdu, STATUS, oid};

/// Learns a device, and asserts that it reproduces all recordings.
fn learn_exactly(transcripts: &[NamedTranscript]) -> LearnedDevice {
    let learned = learn(transcripts, &LearnOptions::default()).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(learned.proof.differences, [], "{}\n{:#?}", learned.toml, learned.notes);
    assert!(learned.proof.asked > 0 && learned.proof.asked == learned.proof.agreed);
    learned
}

/// Returns the error of learning, which must fail.
fn learn_error(transcripts: &[NamedTranscript]) -> LearnError {
    match learn(transcripts, &LearnOptions::default()) {
        Err(error) => error,
        Ok(learned) => panic!("was learnt:\n{}\n{:#?}", learned.toml, learned.notes),
    }
}

fn has_note(learned: &LearnedDevice, certainty: Certainty, about: &str, part: &str) -> bool {
    learned
        .notes
        .iter()
        .any(|note| note.certainty == certainty && note.about == about && note.text.contains(part))
}

/// Asserts that there is a note with this certainty, subject and text.
#[track_caller]
fn assert_note(learned: &LearnedDevice, certainty: Certainty, about: &str, part: &str) {
    assert!(has_note(learned, certainty, about, part), "{part}: {:#?}", learned.notes);
}

/// Sends one request to a learnt device, and returns the answer.
fn ask(device: &mut Device, at: u64, kind: PduKind, object: &str, value: Value) -> Pdu {
    let pdu = Pdu::new(kind, 1, vec![Binding { object: oid(object), value }]);
    let community = Secret::from("fencelab");
    let message = Message::Community { version: Version::V2c, community, body: PduBody::Pdu(pdu) };
    let at = Duration::from_millis(at);
    device.handle(at, 0, "192.0.2.1:4000".parse().unwrap(), &message.emit());
    let output = device.take_output(at);
    match Message::parse(&output[0].bytes).unwrap() {
        Message::Community { body: PduBody::Pdu(pdu), .. } => pdu,
        other => panic!("{other:?}"),
    }
}

fn get(device: &mut Device, at: u64, object: &str) -> Value {
    ask(device, at, PduKind::Get, object, Value::Null).bindings[0].value.clone()
}

fn device(learned: &LearnedDevice) -> Device {
    Device::new(learned.spec.clone(), &Credentials::default(), 7)
}

/// Returns a complete recording: a list, status queries, and an off and an on for two plugs.
fn whole_recording() -> Vec<NamedTranscript> {
    let mut pdu = RecordedPdu::new();
    pdu.list();
    pdu.status(3);
    pdu.switch("off", 3);
    pdu.status(3);
    pdu.switch("on", 3);
    pdu.switch("off", 5);
    pdu.switch("on", 5);
    pdu.status(7);
    vec![pdu.recording.cut("all.jsonl")]
}

#[test]
fn a_whole_recording_is_learnt_with_certainty() {
    let learned = learn_exactly(&whole_recording());
    for line in [
        format!("oid = \"{STATUS}.{{plug}}\""),
        format!("oid = \"{CONTROL}.{{plug}}\""),
        "shows = { on = 1, off = 2 }".to_owned(),
        "orders = { on = 1, off = 2 }".to_owned(),
    ] {
        assert!(learned.toml.contains(&line), "{line}\n{}", learned.toml);
    }
    assert_note(&learned, Certainty::Certain, "status", "shows 1 for on and 2 for off");
    assert_note(&learned, Certainty::Certain, "orders", "switches a plug off");
    assert_note(&learned, Certainty::Certain, "delay", "switching off takes between");
    assert_note(&learned, Certainty::Certain, "plugs", "the draft has 8 plugs");
    assert_note(&learned, Certainty::Unknown, "power", "4 plugs");
    let status = learned.notes.iter().find(|note| note.about == "status").unwrap();
    assert!(status.evidence.iter().all(|place| &*place.file == "all.jsonl" && place.line > 1));
    let timing = learned.spec.plant.timing;
    for delay in [timing.off, timing.on] {
        assert!(delay > Duration::from_secs(1) && delay <= Duration::from_millis(2010), "{delay:?}");
    }
}

#[test]
fn a_folder_is_written_and_loads() {
    let whole = whole_recording();
    let learned = learn_exactly(&whole);
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path().join("acme/pdu-8");
    learned.write(&folder, &whole).unwrap();
    let spec = fencelab_devices::DeviceSpec::load(&folder).unwrap();
    assert_eq!(spec.plant.plugs, learned.spec.plant.plugs);
    assert_eq!(spec.evidence.len(), 1);
    let mut loaded = Device::new(spec, &Credentials::default(), 1);
    assert_eq!(get(&mut loaded, 0, &format!("{NAMES}.2")), Value::text("Outlet 2"));
    assert_eq!(get(&mut loaded, 0, &format!("{STATUS}.2")), Value::Integer(1));
    // An existing device is never overwritten.
    assert_eq!(learned.write(&folder, &whole).unwrap_err().kind(), std::io::ErrorKind::AlreadyExists);
}

#[test]
fn the_name_of_a_recording_stays_in_its_comment() {
    let mut named = whole_recording();
    named[0].name = "a\nplugs = 1.jsonl".to_owned();
    let learned = learn_exactly(&named);
    assert!(
        learned.toml.starts_with("# Written by `fencelab learn` from a\\nplugs = 1.jsonl.\n"),
        "{}",
        learned.toml
    );
}

//! Tests of learning BMCs, from recordings of real ones and of emulated ones with known quirks.

use std::path::Path;

use fencelab_devices::{Credentials, Device, DeviceSpec, Power};
use fencelab_learn::{Certainty, LearnError, LearnOptions, LearnedDevice, NamedTranscript, check, learn};
use fencelab_transcript::{
    ActionMark, DeviceIdentity, EventKind, LinkInfo, Transcript, TranscriptEvent, TranscriptHeader,
};
use support::{IpmiBench, LAN, LANPLUS, ms};

use crate::support;

fn learned(transcripts: &[NamedTranscript]) -> LearnedDevice {
    let learned = learn(transcripts, &LearnOptions::default()).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(learned.proof.differences, [], "{}\n{:#?}", learned.toml, learned.notes);
    assert!(learned.proof.asked > 0 && learned.proof.asked == learned.proof.agreed);
    learned
}

/// Returns the transcripts of a device in the corpus.
fn corpus(device: &str) -> Vec<NamedTranscript> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus").join(device);
    let spec = DeviceSpec::load(&folder).unwrap_or_else(|error| panic!("{error}"));
    let named = |name: &String| NamedTranscript {
        name: name.clone(),
        transcript: spec.folder.transcript(name).unwrap_or_else(|error| panic!("{error}")),
    };
    spec.evidence.iter().map(named).collect()
}

/// Returns the traffic of a device as a transcript.
fn record(bench: &mut IpmiBench) -> NamedTranscript {
    let header =
        TranscriptHeader::new(DeviceIdentity::new("unknown", "unknown"), LinkInfo::new("ipmi", "udp", 623));
    let transcript = Transcript { header, events: bench.device.take_events() };
    NamedTranscript { name: "bmc.jsonl".to_owned(), transcript }
}

fn recorded(face: &str) -> IpmiBench {
    let mut bench = IpmiBench::new(face);
    bench.device.record();
    bench
}

#[test]
fn a_malformed_list_of_cipher_suites_is_not_silence() {
    let mut recordings = corpus("openipmi/ipmi_sim");
    for named in &mut recordings {
        let lines = named.transcript.canonical();
        let answered =
            String::from_iter(lines.lines().map(|line| match line.split_once(r#","s":0,"from":"agent""#) {
                Some((time, request)) if request.contains(r#""cmd":84"#) => {
                    format!("{line}\n{time},\"s\":0,\"from\":\"device\",\"hex\":\"0600ff07\"}}\n")
                }
                _ => format!("{line}\n"),
            }));
        named.transcript = Transcript::parse(&named.name, &answered).unwrap();
    }

    assert!(!learned(&recordings).toml.contains("answers-cipher-suites = false"));
}

#[test]
fn recorded_bmcs_are_learnt_to_the_byte() {
    let sim = learned(&corpus("openipmi/ipmi_sim"));
    for line in [
        r#"versions = ["1.5", "2.0"]"#,
        r#"auth-types = ["none", "md2", "md5", "password"]"#,
        "answers-cipher-suites = false",
        r#"on = { command = "chassis-control", value = "nmi" }"#,
        r#"on = { command = "chassis-control", value = "cycle", while-power = "off" }"#,
    ] {
        assert!(sim.toml.contains(line), "{line}\n{}", sim.toml);
    }
    let fake = learned(&corpus("pyghmi/fakebmc"));
    assert!(fake.toml.contains("cipher-suites = [3]"), "{}", fake.toml);
}

#[test]
fn an_order_within_a_status_fails_the_proof() {
    let mut recordings = corpus("pyghmi/fakebmc");
    for named in &mut recordings {
        let events = &mut named.transcript.events;
        events.retain(|event| !matches!(event.kind, EventKind::Mark(_)));
        events.insert(0, TranscriptEvent::mark(ms(0), 0, ActionMark::begin("status", None)));
    }
    let proof = learn(&recordings, &LearnOptions::default()).unwrap().proof;
    assert!(!proof.serves() && proof.differences.iter().any(|it| it.recorded == "no switching"), "{proof:?}");
}

#[test]
fn orders_that_are_slow_refused_or_not_answered_are_described() {
    let mut bench = recorded(
        r#"
cipher-suites = [3]
channel = 2
[[face.ipmi.rule]]
on = { command = "chassis-control", value = "off" }
answer = "silence"
moves = "off"
done-after = "2s"
source = "this test"
[[face.ipmi.rule]]
on = { command = "chassis-control", value = "cycle" }
answer = { completion = 0xCC }
source = "this test"
"#,
    );
    bench.open(LANPLUS).unwrap().unwrap();
    assert_eq!(bench.status(), Some(Ok(Power::On)));
    assert_eq!(bench.control(2), Some(0xcc));
    assert_eq!(bench.control(0), None, "it is not answered");
    // The order took a second of waiting.
    assert_eq!(bench.status(), Some(Ok(Power::On)));
    bench.sleep(ms(2_000));
    assert_eq!(bench.status(), Some(Ok(Power::Off)));
    assert_eq!(bench.control(1), Some(0));
    assert_eq!(bench.status(), Some(Ok(Power::Off)));
    bench.sleep(ms(1_000));
    assert_eq!(bench.status(), Some(Ok(Power::On)));
    let recording = record(&mut bench);
    let learned = learned(std::slice::from_ref(&recording));
    let has = |certainty, part: &str| {
        assert!(
            learned.notes.iter().any(|note| note.certainty == certainty && note.text.contains(part)),
            "{part}: {:#?}",
            learned.notes
        );
    };
    has(Certainty::Certain, "the power command off while the power is on is not answered");
    has(
        Certainty::Certain,
        "the power command cycle while the power is on is refused: invalid data field in request (0xcc)",
    );
    has(Certainty::Certain, "switching off takes between 1 s and 3 s");
    has(Certainty::Unknown, "cipher suite 3");
    // The draft does the same as the original.
    let mut again = IpmiBench::from_device(Device::new(learned.spec.clone(), &Credentials::default(), 3));
    again.open(LANPLUS).unwrap().unwrap();
    assert_eq!((again.control(2), again.control(0)), (Some(0xcc), None));
    again.sleep(ms(3_000));
    assert_eq!(again.status(), Some(Ok(Power::Off)));
    assert!(again.open(LAN).unwrap().is_ok(), "the device says that it takes IPMI 1.5");

    // A description with another cipher suite does not fit the recording.
    let other = support::spec("cipher-suites = [17]");
    let proof = check(&other, std::slice::from_ref(&recording)).unwrap();
    assert!(!proof.serves() && proof.agreed < proof.asked, "{proof:?}");
    assert!(check(&learned.spec, &[recording]).unwrap().serves());
}

#[test]
fn a_status_that_shows_more_than_the_power_is_kept_for_each_power() {
    let mut bench = recorded(
        r#"
chassis-status = "21 10 40"
[[face.ipmi.state]]
name = "dark"
means = "off"
seen = [{ command = "get-chassis-status", data = "20 00 40" }]
source = "this test"
[[face.ipmi.rule]]
on = { command = "get-chassis-status", while-power = "off" }
answer = { state = "dark" }
source = "this test"
"#,
    );
    bench.open(LANPLUS).unwrap().unwrap();
    bench.status();
    bench.control(0);
    bench.sleep(ms(1_000));
    bench.status();
    let learned = learned(&[record(&mut bench)]);
    assert!(learned.toml.contains(r#"data = "20 00 40""#), "{}", learned.toml);
}

#[test]
fn a_recording_without_a_command_teaches_nothing() {
    let mut bench = recorded("");
    let error = learn(&[record(&mut bench)], &LearnOptions::default()).unwrap_err();
    assert_eq!(error, LearnError::NoCommands { file: "bmc.jsonl".to_owned() });
}

#[test]
fn a_draft_that_accepts_a_command_which_its_evidence_refuses_does_not_serve() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus/openipmi/ipmi_sim");
    let recordings = ["power.jsonl", "script-fails.jsonl"].map(|name| NamedTranscript {
        name: name.to_owned(),
        transcript: Transcript::load(&folder.join(name)).unwrap(),
    });

    let learned = learn(&recordings, &LearnOptions::default()).unwrap();

    let wrong = learned.proof.differences.iter().filter(|difference| difference.power);
    assert_eq!(Vec::from_iter(wrong.map(|it| it.place.to_string())), ["script-fails.jsonl:48"]);
}

#[test]
fn the_machine_is_named_as_in_the_marks() {
    let mut recordings = corpus("openipmi/ipmi_sim");
    for event in recordings.iter_mut().flat_map(|named| &mut named.transcript.events) {
        if let EventKind::Mark(mark) = &mut event.kind {
            mark.plug = Some("node\"1".to_owned());
        }
    }

    assert_eq!(learned(&recordings).spec.plant.plugs[0].0, "node\"1");
}

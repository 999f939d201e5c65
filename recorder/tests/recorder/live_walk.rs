//! Walks of misbehaving devices in memory.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use fencelab_link::LinkTarget;
use fencelab_link::memory::{MemoryWorld, Peer};
use fencelab_recorder::RedactingWriter;
use fencelab_recorder::walk::{WalkError, WalkSettings, WalkSummary, live};
use fencelab_transcript::Transcript;
use fencelab_wire::snmp::{Binding, ErrorStatus, Message, Oid, Pdu, PduBody, PduKind, Value, Version};

use crate::common::live_walk::{community, oid, walk};
use crate::common::{SharedFile, header};

/// A function that answers a request, or ignores it.
type AnswerFn = Box<dyn FnMut(&Pdu) -> Option<Pdu>>;

/// An SNMP device in memory whose responses come from a function.
struct ScriptedDevice {
    answer: AnswerFn,
    out: Vec<(SocketAddr, Vec<u8>)>,
    now: Duration,
}

impl Peer for ScriptedDevice {
    fn deliver(&mut self, now: Duration, from: SocketAddr, bytes: &[u8]) {
        let Ok(Message::Community { version, community, body: PduBody::Pdu(pdu) }) = Message::parse(bytes)
        else {
            return;
        };
        self.now = now;
        if let Some(answer) = (self.answer)(&pdu) {
            let message = Message::Community { version, community, body: answer.into() };
            self.out.push((from, message.emit()));
        }
    }

    fn next(&self) -> Option<Duration> {
        (!self.out.is_empty()).then_some(self.now)
    }

    fn take(&mut self, _now: Duration) -> Vec<(SocketAddr, Vec<u8>)> {
        std::mem::take(&mut self.out)
    }
}

fn emulated(
    version: Version,
    answer: impl FnMut(&Pdu) -> Option<Pdu> + 'static,
) -> (Result<WalkSummary, WalkError>, Transcript) {
    let mut world = MemoryWorld::new(7);
    let device = ScriptedDevice { answer: Box::new(answer), out: Vec::new(), now: Duration::ZERO };
    world.route("pdu", 161, Rc::new(RefCell::new(device)));
    let order =
        WalkSettings { objects_max: 500, ..WalkSettings::new(community(version), vec![oid("1.3.6.1")]) };
    walk(&order, &LinkTarget::new("pdu", 161), &mut world)
}

/// Returns a response with the next `count` objects, made by incrementing an arc.
fn following(pdu: &Pdu, count: u32) -> Pdu {
    let object = &pdu.bindings[0].object;
    let start = object.as_arcs().get(4).copied().unwrap_or(0);
    let binding = |arc| Binding { object: Oid::from([1, 3, 6, 1, arc]), value: Value::Integer(arc.into()) };
    pdu.answer((start + 1..=start + count).map(binding).collect())
}

#[test]
fn a_device_that_goes_in_a_ring_or_never_ends_is_left() {
    let ring = |pdu: &Pdu| {
        let object = Oid::from([1, 3, 6, 1, 7]);
        Some(pdu.answer(vec![Binding { object, value: Value::Integer(1) }]))
    };
    for version in [Version::V1, Version::V2c] {
        let (walked, transcript) = emulated(version, ring);
        let walked = walked.unwrap();
        assert_eq!((walked.objects, walked.warnings.len()), (1, 1), "{walked:?}");
        assert!(transcript.events.len() < 12, "{transcript}");
    }
    let (walked, _) = emulated(Version::V2c, |pdu| Some(following(pdu, 25)));
    let walked = walked.unwrap();
    assert_eq!(walked.objects, 500, "{walked:?}");
    assert!(walked.warnings[0].contains("limit"), "{walked:?}");
    let (walked, _) = emulated(Version::V2c, |pdu| Some(pdu.answer(Vec::new())));
    assert_eq!(walked.unwrap().objects, 0);
}

#[test]
fn silence_is_asked_again_then_for_less_then_given_up() {
    // This device works at first. Later it answers only short requests, and only at the second attempt.
    let mut asked = 0;
    let (walked, _) = emulated(Version::V2c, move |pdu| {
        asked += 1;
        let end = pdu.bindings[0].object.as_arcs().get(4).is_some_and(|arc| *arc >= 30);
        match (pdu.kind, end) {
            (PduKind::GetBulk, _) if asked > 1 && (pdu.max_repetitions() > 4 || asked % 2 == 0) => None,
            (_, false) => Some(following(pdu, 3)),
            (_, true) => Some(pdu.answer(vec![Binding {
                object: pdu.bindings[0].object.clone(),
                value: Value::EndOfMibView,
            }])),
        }
    });
    let walked = walked.unwrap();
    assert_eq!((walked.objects, walked.warnings.len()), (30, 0), "{walked:?}");
    let (walked, transcript) = emulated(Version::V1, |_| None);
    assert!(matches!(walked, Err(WalkError::Silent { .. })), "{walked:?}");
    assert_eq!(transcript.canonical().matches("get-next").count(), 4, "asked, and three times again");
    let (walked, transcript) = emulated(Version::V2c, |_| None);
    assert!(matches!(walked, Err(WalkError::Silent { .. })), "{walked:?}");
    let count = |word: &str| transcript.canonical().matches(word).count();
    assert_eq!((count("get-bulk"), count("get-next")), (4, 4), "whoever is not there is soon given up");
    let mut asked = 0;
    let (walked, _) = emulated(Version::V1, move |pdu| {
        asked += 1;
        (asked < 10).then(|| following(pdu, 1))
    });
    let walked = walked.unwrap();
    assert_eq!((walked.objects, walked.warnings.len()), (9, 1), "{walked:?}");
    assert!(walked.warnings[0].contains("stopped answering"), "{walked:?}");
}

#[test]
fn v1_ends_by_an_error_and_a_refusal_is_reported() {
    let end = |error| {
        emulated(Version::V1, move |pdu| {
            let at = pdu.bindings[0].object.as_arcs().get(4).copied().unwrap_or(0);
            Some(if at < 5 { following(pdu, 1) } else { pdu.refusal(error, 1) })
        })
    };
    let walked = end(ErrorStatus::NO_SUCH_NAME).0.unwrap();
    assert_eq!((walked.objects, walked.warnings.len()), (5, 0), "{walked:?}");
    let walked = end(ErrorStatus::GEN_ERR).0.unwrap();
    assert_eq!((walked.objects, walked.warnings.len()), (5, 1), "{walked:?}");
}

#[test]
fn progress_is_reported_and_may_end_the_walk() {
    let mut world = MemoryWorld::new(7);
    let device = ScriptedDevice {
        answer: Box::new(|pdu| Some(following(pdu, 25))),
        out: Vec::new(),
        now: Duration::ZERO,
    };
    world.route("pdu", 161, Rc::new(RefCell::new(device)));
    let order = WalkSettings::new(community(Version::V2c), vec![oid("1.3.6.1")]);
    let link = order.link();
    let mut writer =
        RedactingWriter::from_writer(Box::new(SharedFile::default()), header(&link), link.secrets().clone())
            .unwrap();
    let mut seen = Vec::new();
    let walked = live(&order, &LinkTarget::new("pdu", 161), &mut world, &mut writer, &mut |standing| {
        seen.push((standing.objects, standing.at.to_string()));
        seen.len() < 2
    });
    let walked = walked.unwrap();
    assert!(walked.is_cancelled);
    assert_eq!(seen, [(25, "1.3.6.1.25".to_owned()), (50, "1.3.6.1.50".to_owned())]);
}

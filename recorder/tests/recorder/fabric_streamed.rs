//! Captures of clusters that are converted event by event, as those larger than the memory must be.

use std::cell::Cell;
use std::io::{Cursor, Read, Seek, SeekFrom};
use std::rc::Rc;

use fencelab_peers::captures;
use fencelab_recorder::fabric::{Counter, Statistics};
use fencelab_recorder::import::fabric::{Capture, CaptureEvent, FabricOptions, FabricProtocol, import_file};
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{EventKind, MessageBody, Transcript, TranscriptFile, TranscriptReader};
use serde_json::{Value, json};

use crate::common::packets::{self, TimedPacket, link};

const KNET: &str = "corosync/corosync3-knet-nocrypto.pcap";

#[test]
fn a_file_that_is_written_event_by_event_is_the_transcript() {
    let folder = tempfile::tempdir().unwrap();
    for (kind, fabric) in [("corosync", FabricProtocol::Corosync), ("infiniband", FabricProtocol::InfiniBand)]
    {
        for path in captures::all(kind) {
            let options = FabricOptions::new(fabric);
            let imported = import_file(&path, &options).unwrap();
            let name = path.display().to_string();
            let source = std::fs::File::open(&path).unwrap();
            let capture = Capture::new(&name, source, &options).unwrap();
            let saved = folder.path().join("saved.jsonl");
            let mut saver = TranscriptFile::new(&saved, &capture.header, SecretScan::new()).unwrap();
            let mut warnings = Vec::new();
            capture
                .for_each_event(|capture_event| match capture_event {
                    CaptureEvent::Event(event) => saver.write(&event),
                    CaptureEvent::Warning(warning) => {
                        warnings.push(warning);
                        Ok(())
                    }
                })
                .unwrap();
            saver.finish().unwrap();
            assert_eq!(std::fs::read_to_string(&saved).unwrap(), imported.transcript.canonical(), "{name}");
            assert_eq!(warnings, imported.warnings);

            let reader = TranscriptReader::open(&saved).unwrap();
            let mut counter = Counter::new(reader.header()).unwrap();
            reader.for_each(|event| counter.take(&event.unwrap()));
            assert_eq!(Some(counter.end()), Statistics::from_transcript(&imported.transcript));
        }
    }
}

/// A source that reports how far it has been read.
struct TrackedSource(Cursor<Vec<u8>>, Rc<Cell<u64>>);

impl Read for TrackedSource {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        let read = self.0.read(buffer)?;
        self.1.set(self.0.position());
        Ok(read)
    }
}

impl Seek for TrackedSource {
    fn seek(&mut self, place: SeekFrom) -> std::io::Result<u64> {
        self.0.seek(place)
    }
}

/// Returns the UDP payload of a packet.
fn payload((_, frame, _): &TimedPacket) -> &[u8] {
    &packets::ip(frame)[28..]
}

/// Returns the first two fragments of a message, and a ping.
fn fragments() -> (TimedPacket, TimedPacket, TimedPacket) {
    let all = packets::read(&captures::own(KNET));
    let data = |packet: &&TimedPacket, fragment: u8| {
        payload(packet)[..2] == [1, 0] && payload(packet)[12] == fragment
    };
    let second = all.iter().position(|packet| data(&packet, 2)).unwrap();
    let first = all[..second].iter().rfind(|packet| data(packet, 1)).unwrap();
    let ping = all.iter().find(|packet| payload(packet)[..2] == [1, 0x81]).unwrap();
    (first.clone(), all[second].clone(), ping.clone())
}

fn to_transcript(packets: &[TimedPacket]) -> Transcript {
    let bytes = packets::write(link::ETHERNET, packets);
    let capture =
        Capture::new("made.pcap", Cursor::new(bytes), &FabricOptions::new(FabricProtocol::Corosync)).unwrap();
    let header = capture.header.clone();
    let mut events = Vec::new();
    capture
        .for_each_event(|capture_event| {
            if let CaptureEvent::Event(event) = capture_event {
                events.push(event);
            }
            Ok::<_, ()>(())
        })
        .unwrap();
    Transcript { header, events }
}

fn message(transcript: &Transcript) -> &Value {
    let first_message = transcript.events.iter().find_map(|event| match &event.kind {
        EventKind::Say { body: MessageBody::Object { protocol, value }, .. } if protocol == "totem" => {
            Some(value)
        }
        _ => None,
    });
    first_message.unwrap()
}

#[test]
fn a_message_waits_for_its_fragments_and_not_for_ever() {
    let (first, second, ping) = fragments();
    let soon = to_transcript(&[first.clone(), ping.clone(), second.clone()]);
    assert_eq!(message(&soon)["fragments"][0], 2);
    let mut packets = vec![first.clone()];
    packets.extend(std::iter::repeat_n(ping, 5_000));
    packets.push(second);
    let late = to_transcript(&packets);
    assert_eq!(message(&late)["fragments"][0], 1);
    let alone = to_transcript(&[first]);
    assert_eq!(message(&late)["bytes"], message(&alone)["bytes"]);
    let last = late.events.last().unwrap();
    let EventKind::Say { body: MessageBody::Object { value, .. }, .. } = &last.kind else {
        panic!("{last:?}")
    };
    assert_eq!(
        (&value["type"], &value["fragment"][0]),
        (&json!("data"), &json!(2)),
        "it is told all the same"
    );
}

#[test]
fn events_are_emitted_while_the_capture_is_read() {
    let (_, _, ping) = fragments();
    let bytes = packets::write(link::ETHERNET, &vec![ping; 20_000]);
    let length = bytes.len() as u64;
    let at = Rc::new(Cell::new(0));
    let source = TrackedSource(Cursor::new(bytes), at.clone());
    let capture = Capture::new("made.pcap", source, &FabricOptions::new(FabricProtocol::Corosync)).unwrap();
    let mut first = None;
    let ended = capture.for_each_event(|_| {
        first.get_or_insert(at.get());
        Err("enough")
    });
    assert_eq!(ended, Err("enough"));
    assert!(first.unwrap() < length / 4, "{first:?} of {length}");
    assert_eq!(Some(at.get()), first, "who has enough gets no more");
}

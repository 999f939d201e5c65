//! Captures of SNMP: damaged ones, and ones that the tests build.

use std::net::SocketAddr;

use fencelab_peers::captures;
use fencelab_recorder::import::pcap::{CaptureOptions, DeviceDialogue, import, import_file};
use fencelab_transcript::{EventKind, MessageBody, Side, TranscriptEvent};
use fencelab_wire::snmp::PduKind;

use crate::common;
use crate::common::communities;

#[test]
fn damage_anywhere_is_survived() {
    let bytes = std::fs::read(captures::own("snmp/netsnmp-v2c.pcap")).unwrap();
    let community: String = "s3cret-c0mmunity".bytes().map(|byte| format!("{byte:02x}")).collect();
    for place in (0..bytes.len()).step_by(3) {
        let mut damaged = bytes.clone();
        damaged[place] ^= [0x01, 0x80, 0xff][place / 3 % 3];
        for DeviceDialogue { transcript, .. } in
            import("f", &damaged[..], &CaptureOptions::new(communities(&[])))
                .map(|imported| imported.dialogues)
                .unwrap_or_default()
        {
            assert!(!transcript.events.is_empty());
            assert!(place < 42 || !transcript.canonical().contains(&community), "byte {place}: {transcript}");
        }
    }
}

#[test]
fn a_capture_without_snmp_is_reported() {
    let ipmi = captures::own("ipmi/ipmisim-ipmitool-lan15-md5.pcap");
    let error = import_file(&ipmi, &CaptureOptions::new(communities(&[]))).unwrap_err().to_string();
    assert!(error.contains("contains no SNMP"), "{error}");
    let port = CaptureOptions { port: Some(9), ..CaptureOptions::new(communities(&[])) };
    let error = import_file(&captures::own("snmp/netsnmp-v1.pcap"), &port).unwrap_err().to_string();
    assert!(error.contains("contains no SNMP") && error.contains("give it with --port"), "{error}");
}

/// The address only serves to build datagrams by hand.
fn address(text: &str) -> SocketAddr {
    text.parse().unwrap()
}

#[test]
fn a_trap_belongs_to_the_device_that_is_asked_at_its_address() {
    let capture = common::capture(&[
        (address("10.0.0.9:4000"), address("10.0.0.5:161"), common::get(7)),
        (address("10.0.0.5:161"), address("10.0.0.9:4000"), common::response(7)),
        (address("10.0.0.5:50000"), address("10.0.0.9:162"), common::trap()),
        (address("10.0.0.6:50000"), address("10.0.0.9:162"), common::inform(8)),
        (address("10.0.0.9:162"), address("10.0.0.6:50000"), common::response(8)),
        (address("10.0.0.7:50001"), address("10.0.0.9:16200"), common::inform(9)),
        (address("10.0.0.9:16200"), address("10.0.0.7:50001"), common::response(9)),
    ]);
    let imported = import("traps", &capture[..], &CaptureOptions::new(communities(&[]))).unwrap();
    let devices: Vec<_> = imported
        .dialogues
        .iter()
        .map(|dialogue| {
            let sides = dialogue.transcript.events.iter().filter_map(|event| match event.kind {
                EventKind::Say { from, .. } => Some(from),
                _ => None,
            });
            (dialogue.device.to_string(), sides.collect::<Vec<_>>())
        })
        .collect();
    let agent = Side::Agent;
    let device = Side::Device;
    assert_eq!(
        devices,
        [
            ("10.0.0.5:161".to_owned(), vec![agent, device, device]),
            ("10.0.0.6:50000".to_owned(), vec![device, agent]),
            ("10.0.0.7:50001".to_owned(), vec![device, agent]),
        ]
    );
}

#[test]
fn communities_are_counted_over_all_clients_of_a_device() {
    let device = address("10.0.0.5:161");
    let exchange = |client: &str, community: &str| {
        (address(client), device, common::encode_pdu_with(community, PduKind::Get, 1))
    };
    let capture = common::capture(&[
        exchange("10.0.0.8:1", "first"),
        exchange("10.0.0.9:2", "second"),
        exchange("10.0.0.9:2", "first"),
        exchange("10.0.0.9:3", "second"),
    ]);
    let imported = import("two", &capture[..], &CaptureOptions::new(communities(&[]))).unwrap();
    let access = |event: &TranscriptEvent| match &event.kind {
        EventKind::Open(details) => details["access"].as_u64(),
        _ => None,
    };
    let seen: Vec<u64> = imported.dialogues[0].transcript.events.iter().filter_map(access).collect();
    assert_eq!(seen, [1, 2, 1, 2]);
}

#[test]
fn what_cannot_be_decoded_is_kept_as_it_was_with_the_reason() {
    let ends = (address("10.0.0.8:1"), address("10.0.0.5:161"));
    // Trailing bytes, and an object identifier that ends inside a sub-identifier.
    let trailing = [common::get(1), b"junk".to_vec()].concat();
    let mut unended = common::get(2);
    let last = unended.windows(4).position(|bytes| bytes == [1, 1, 3, 0]).unwrap() + 3;
    unended[last] = 0x80;
    let capture = common::capture(&[(ends.0, ends.1, trailing), (ends.0, ends.1, unended)]);
    let imported = import("odd", &capture[..], &CaptureOptions::new(communities(&[]))).unwrap();
    let events = &imported.dialogues[0].transcript.events;
    assert_eq!((events.len(), imported.warnings.len()), (2, 2), "{:?}", imported.warnings);
    for (event, reason) in events.iter().zip(["4 bytes follow the message", "identifier"]) {
        let EventKind::Say { body: MessageBody::Hex(bytes), .. } = &event.kind else { panic!("{event:?}") };
        let text = bytes.to_string();
        let why = event.extra["why"].as_str().unwrap();
        assert!(why.contains(reason), "{why}");
        assert!(text.contains(&"xx".repeat("c0mmunity".len())), "{text}");
        assert!(!text.contains("63306d6d756e697479"), "{text}");
    }
}

#[test]
fn a_device_with_a_port_of_its_own_is_known_by_its_traffic_or_its_port() {
    let client = address("10.0.0.9:4000");
    let device = address("10.0.0.4:1161");
    let other = address("10.0.0.5:161");
    // The capture began late, so one flow has only a response, and the device sends first in it.
    let capture = common::capture(&[
        (device, client, common::response(1)),
        (client, other, common::get(2)),
        (client, device, common::get(3)),
    ]);
    let devices = |port| {
        let options = CaptureOptions { port, ..CaptureOptions::new(communities(&[])) };
        let dialogues = import("ports", &capture[..], &options).unwrap().dialogues;
        dialogues.iter().map(|it| (it.device, it.transcript.events.len())).collect::<Vec<_>>()
    };
    assert_eq!(devices(None), [(device, 3), (other, 2)]);
    assert_eq!(devices(Some(1161)), [(device, 3)]);
    assert_eq!(devices(Some(161)), [(other, 2)]);
}

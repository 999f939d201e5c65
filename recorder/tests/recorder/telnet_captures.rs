//! Imports of consoles from packet captures with lost, reordered and duplicated packets.

use std::path::Path;

use fencelab_recorder::import::console::ConsoleOptions;
use fencelab_recorder::import::pcap::import;
use fencelab_recorder::import::telnet;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{EventKind, MessageBody, Transcript};
use proptest::prelude::*;

use crate::common;
use crate::common::tcp::{TcpBuilder, TestSegment, pcap};
use crate::common::telnet_captures::{CLIENT, import_connections, single_transcript};

const DEVICE: &str = "10.0.0.5:23";

/// Returns a short description of each event.
fn describe_events(transcript: &Transcript) -> Vec<String> {
    let event = |event: &fencelab_transcript::TranscriptEvent| match &event.kind {
        EventKind::Open(details) => {
            format!("{} open {}", event.session, serde_json::to_string(details).unwrap())
        }
        EventKind::Close(by) => format!("{} close {by}", event.session),
        EventKind::Say { from, body: MessageBody::Text(text) } => {
            format!("{} {from}: {}", event.session, text.escape_debug())
        }
        EventKind::Say { from, body: MessageBody::Hex(bytes) } => {
            format!("{} {from}= {bytes}", event.session)
        }
        EventKind::Mark(_) => format!("{} note {}", event.session, event.extra["text"].as_str().unwrap()),
        other => panic!("{other:?}"),
    };
    transcript.events.iter().map(event).collect()
}

#[test]
fn telnet_is_read_and_its_own_bytes_are_left_out() {
    let login = TcpBuilder::new(CLIENT, DEVICE)
        .open()
        .device(b"\xff\xfb\x01\xff\xfb\x03\xff\xfd\x18")
        .agent(b"\xff\xfd\x01\xff\xfd\x03\xff\xfc\x18")
        .device(b"\r\nlogin: ")
        .agent(b"lab\r\0")
        .device(b"lab\r\nPassword: ")
        .agent(b"gehe")
        .agent(b"im\r\0")
        .device(b"\r\nWelcome \xff\xff\r\n> ")
        .agent(b"geheim?\r\n")
        .device(b"geheim?\r\n")
        .end(true, "F")
        .device(b"bye")
        .end(false, "F");
    let imported = import_connections(&[login], &ConsoleOptions::default());
    let transcript = single_transcript(&imported);
    assert_eq!(
        describe_events(transcript),
        [
            "1 open {\"device\":[\"ECHO\",\"SGA\"]}",
            "1 device: \\r\\nlogin: ",
            "1 agent: lab\\r",
            "1 device: lab\\r\\nPassword: ",
            "1 agent: ********\\r",
            "1 device= 0d0a57656c636f6d6520ff0d0a3e20",
            "1 agent: ********?\\r\\n",
            "1 device: ********?\\r\\nbye",
            "1 close agent",
        ]
    );
    assert_eq!(imported.warnings, [""; 0]);
    assert_eq!((transcript.header.link.protocol.as_str(), transcript.header.link.port), ("telnet", Some(23)));
    assert_eq!(transcript.header.captured.as_deref(), Some("2023-11-14T22:13:20.001Z"));
}

#[test]
fn retransmissions_order_and_what_was_lost() {
    let mut messy = TcpBuilder::new(CLIENT, DEVICE).open().device(b"one ").device(b"two ").device(b"three ");
    let three = messy.packets.pop().unwrap();
    let two = messy.packets.pop().unwrap();
    let one = messy.packets.pop().unwrap();
    // Out of order, twice, and two of them once more in one packet.
    for packet in [three.clone(), one.clone(), three.clone(), two.clone(), two.clone()] {
        messy.push(packet);
    }
    messy.push(TestSegment { payload: b"two three ".to_vec(), ..two });
    let messy = messy
        .lost(false, b"four ")
        .device(b"five ")
        .cut(false, b"six seven", 5)
        .agent(b"ok\r\n")
        .end(false, "F");
    let imported = import_connections(&[messy], &ConsoleOptions::default());
    assert_eq!(
        describe_events(single_transcript(&imported)),
        [
            "1 open {}",
            "1 device: one two three ",
            "1 note 5 bytes that the device said here were not captured",
            "1 device: five six ",
            "1 note 5 bytes that the device said here were not captured",
            "1 agent: ********\\r\\n",
            "1 close device",
        ]
    );
    assert_eq!(imported.warnings.len(), 2, "{:?}", imported.warnings);
}

/// Returns the import of a login after `change` has removed a part of its capture.
fn login(change: impl Fn(TcpBuilder) -> TcpBuilder) -> String {
    let login = change(TcpBuilder::new(CLIENT, DEVICE).open().device(b"login: ").agent(b"lab\r\n"));
    let rest =
        login.agent(b"geheim\r\n").device(b"\r\nok\r\n> ").agent(b"status\r\n").device(b"status\r\non\r\n> ");
    describe_events(single_transcript(&import_connections(&[rest], &ConsoleOptions::default()))).join("|")
}

#[test]
fn what_is_typed_behind_a_gap_in_the_words_of_the_device_is_masked() {
    let lost = login(|tcp| tcp.lost(false, b"Password: "));
    let behind = "|1 agent: ********\\r\\n|1 device: \\r\\nok\\r\\n> |1 agent: status\\r\\n|1 device: status\\r\\non\\r\\n> ";
    let name = "1 open {}|1 device: login: |1 agent: lab\\r\\n";
    let note = |bytes: u8| format!("|1 note {bytes} bytes that the device said here were not captured");
    assert_eq!(lost, format!("{name}{}{behind}", note(10)));
    let short = login(|tcp| tcp.cut(false, b"lab\r\nPassword: ", 6));
    assert_eq!(short, format!("{name}|1 device: lab\\r\\nPass{}{behind}", note(6)));
    let end = login(|tcp| tcp.lost(false, b"Pass").device(b"word: "));
    assert_eq!(end, format!("{name}{}|1 device: word: {behind}", note(4)));
}

#[test]
fn a_capture_of_one_side_or_that_began_late_shows_no_password() {
    let whole =
        TcpBuilder::new(CLIENT, DEVICE).open().device(b"login: ").agent(b"lab\r\n").device(b"Password: ");
    let whole = whole.agent(b"gehe").agent(b"im\r\n").device(b"\r\n> ").agent(b"status\r\n");
    let mut client = whole.clone();
    client.packets.retain(|packet| packet.to_device);
    for first in 0..whole.packets.len() - 1 {
        for mut tcp in [whole.clone(), client.clone()] {
            tcp.packets.drain(..first.min(tcp.packets.len() - 1));
            let warning =
                describe_events(single_transcript(&import_connections(&[tcp], &ConsoleOptions::default())))
                    .join("|");
            assert!(!warning.contains("gehe") && !warning.contains("im\\r"), "{first}: {warning}");
        }
    }
}

#[test]
fn several_connections_and_devices_also_over_ipv6() {
    let one = TcpBuilder::new(CLIENT, DEVICE).open().device(b"a1").agent(b"x").end(true, "F");
    let two = TcpBuilder::new("10.0.0.1:40001", DEVICE).open().device(b"a2").agent(b"y").end(false, "R");
    let six = TcpBuilder::new("[fd00::1]:50000", "[fd00::5]:23").open().device(b"b1");
    let other = TcpBuilder::new("10.0.0.1:40002", "10.0.0.6:80").open().device(b"HTTP");
    let imported = import_connections(&[one, two, six, other], &ConsoleOptions::default());
    let devices: Vec<String> = imported.dialogues.iter().map(|it| it.device.to_string()).collect();
    assert_eq!(devices, [DEVICE, "[fd00::5]:23"]);
    let mut first = describe_events(&imported.dialogues[0].transcript);
    first.sort();
    let expected = [
        "1 agent: x",
        "1 close agent",
        "1 device: a1",
        "1 open {}",
        "2 agent: y",
        "2 close device",
        "2 device: a2",
        "2 open {}",
    ];
    assert_eq!(first, expected);
}

#[test]
fn a_capture_that_began_late_and_connections_that_came_to_nothing() {
    let late = TcpBuilder::new(CLIENT, DEVICE).device(b"ok\r\napc> ").agent(b"st\r\n");
    assert_eq!(
        describe_events(single_transcript(&import_connections(&[late], &ConsoleOptions::default()))),
        [
            "1 open {\"unheard\":\"the capture began in the middle of the connection\"}",
            "1 device: ok\\r\\napc> ",
            "1 agent: st\\r\\n"
        ]
    );
    let mut refused = TcpBuilder::new(CLIENT, DEVICE);
    refused.push(TestSegment { to_device: true, seq: 5, flags: "S", ..TestSegment::default() });
    let silent = refused.clone();
    refused.push(TestSegment { ack: Some(6), flags: "R", ..TestSegment::default() });
    assert_eq!(
        describe_events(single_transcript(&import_connections(&[refused], &ConsoleOptions::default()))),
        ["1 open {\"error\":\"the device refused the connection\"}"]
    );
    assert_eq!(
        describe_events(single_transcript(&import_connections(&[silent], &ConsoleOptions::default()))),
        ["1 open {\"error\":\"the device did not answer\"}"]
    );
}

#[test]
fn on_a_port_of_its_own_telnet_is_recognised_and_a_bare_console_must_be_named() {
    let telnet = TcpBuilder::new(CLIENT, "10.0.0.5:2001").open().device(b"\xff\xfd\x18login: ");
    assert_eq!(
        describe_events(single_transcript(&import_connections(&[telnet], &ConsoleOptions::default())))[1],
        "1 device: login: "
    );
    let bare = TcpBuilder::new(CLIENT, "10.0.0.5:2002").open().device(b"\xfflogin\r\0: ");
    let error = telnet::import("c", pcap(std::slice::from_ref(&bare)).as_slice(), &ConsoleOptions::default())
        .unwrap_err();
    assert!(error.to_string().contains("contains no telnet (4 packets read"), "{error}");
    let named = ConsoleOptions { port: Some(2002), ..ConsoleOptions::default() };
    assert_eq!(
        describe_events(single_transcript(&import_connections(&[bare], &named)))[1],
        "1 device= ff6c6f67696e0d003a20",
        "nothing is left out"
    );
    let ssh = TcpBuilder::new(CLIENT, "10.0.0.5:2002").open().device(b"SSH-2.0-x\r\n");
    let error = telnet::import("c", pcap(&[ssh]).as_slice(), &named).unwrap_err().to_string();
    assert!(error.contains("is SSH, which is encrypted"), "{error}");
}

#[test]
fn a_long_session_is_kept_whole_and_what_is_no_telnet_beside_it_is_not() {
    let device = "10.0.0.5:2001";
    let mut telnet = TcpBuilder::new(CLIENT, device).open().device(b"\xff\xfd\x18> ");
    let mut other = TcpBuilder::new(CLIENT, "10.0.0.6:7789").open();
    for _ in 0..200 {
        (telnet, other) = (telnet.agent(b"st\r").device(b"st\r\n> "), other.agent(b"a block of a disk"));
    }
    let imported = import_connections(&[other, telnet], &ConsoleOptions::default());
    assert_eq!(
        describe_events(single_transcript(&imported))
            .iter()
            .filter(|line| line.ends_with(" agent: st\\r"))
            .count(),
        200
    );
}

#[test]
fn known_secrets_are_masked_wherever_they_stand() {
    let sent_by_device = TcpBuilder::new(CLIENT, DEVICE).open().device(b"community=").device(b"c0mm");
    let sent_by_device = sent_by_device.device(b"unity\r\n");
    let secrets = SecretScan::new().with("password", "c0mmunity");
    let imported = import_connections(
        &[sent_by_device],
        &ConsoleOptions { secrets: secrets.clone(), ..ConsoleOptions::default() },
    );
    assert_eq!(describe_events(single_transcript(&imported))[1], "1 device: community=********\\r\\n");
    assert_eq!(single_transcript(&imported).find_leaks(&secrets), []);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_capture_cut_off_anywhere_or_damaged_gives_what_can_be_read(cut in any::<u16>(), at in any::<u16>(), byte in any::<u8>()) {
        let connection = TcpBuilder::new(CLIENT, DEVICE).open().device(b"\xff\xfb\x01login: ").agent(b"lab\r\n").device(b"> ").end(false, "F");
        let mut bytes = pcap(&[connection]);
        let cut = usize::from(cut) % (bytes.len() + 1);
        let at = usize::from(at) % bytes.len();
        for damage in [false, true] {
            if damage {
                bytes[at] ^= byte;
            }
            if let Ok(imported) = telnet::import("c", &bytes[..cut], &ConsoleOptions::default()) {
                for dialogue in &imported.dialogues {
                    let text = dialogue.transcript.canonical();
                    prop_assert_eq!(&Transcript::parse("t", &text).unwrap().canonical(), &text);
                }
            }
        }
        let _ = import("c", &bytes[..cut], &fencelab_recorder::import::pcap::CaptureOptions::new(common::ipmi(&[])));
    }
}

/// Captures of other tools, each with an unusual field that is irrelevant to the import.
#[test]
fn what_stands_beside_the_packets_keeps_no_capture_from_being_imported() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/files");
    let read = |bytes: &[u8]| telnet::import("f", bytes, &ConsoleOptions::default()).unwrap();
    let file = |name: &str| std::fs::read(folder.join(name)).unwrap();
    // The length of the checksum in the type of the link; picoseconds; a reserved field.
    let expected = describe_events(single_transcript(&read(&file("fcs-length.pcap"))));
    for name in ["picoseconds.pcapng", "reserved-field.pcapng"] {
        assert_eq!(describe_events(single_transcript(&read(&file(name)))), expected, "{name}");
    }
    assert!(expected.len() > 4, "{expected:?}");
    // Secrets of 2 MiB, and a name that is not UTF-8, before the packets.
    let block = |kind: u32, contents: &[u8]| {
        let length = u32::try_from(contents.len() + 12).unwrap().to_le_bytes();
        [&kind.to_le_bytes()[..], &length, contents, &length].concat()
    };
    let whole = file("reserved-field.pcapng");
    let section = usize::try_from(u32::from_le_bytes(whole[4..8].try_into().unwrap())).unwrap();
    let names = block(4, b"\x01\0\x08\0\x0a\0\0\x01\xff\xfe\xfd\0\0\0\0\0");
    let more = [&whole[..section], &block(10, &vec![7; 2 << 20]), &names, &whole[section..]].concat();
    let imported = read(&more);
    assert_eq!(
        (describe_events(single_transcript(&imported)), imported.warnings),
        (expected, read(&whole).warnings)
    );
}

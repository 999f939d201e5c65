//! Captures of corosync and InfiniBand, also inside other headers, compared with what tshark sees.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

use fencelab_peers::captures;
use fencelab_recorder::fabric::load;
use fencelab_recorder::import::fabric::{FabricImport, FabricProtocol};
use fencelab_transcript::{EventKind, MessageBody, Transcript};
use serde_json::Value;

use crate::common::fabric_captures::{KNET, UDPU, import_bytes, import_path, statistics};
use crate::common::packets::{self, link};
use crate::common::tshark;

const ROCE: &str = "infiniband/softroce-rping.pcap";

/// An optional extra capture: ERF records with IPoIB and management datagrams of other classes.
const IB: &str = "infiniband/softroce-demo-infiniband.pcap";

/// Returns the bodies of this protocol.
fn bodies<'a>(transcript: &'a Transcript, name: &'a str) -> impl Iterator<Item = &'a Value> {
    transcript.events.iter().filter_map(move |event| match &event.kind {
        EventKind::Say { body: MessageBody::Object { protocol, value }, .. } if protocol == name => {
            Some(value)
        }
        _ => None,
    })
}

/// Returns the number of packets that pass each filter of tshark. It starts slowly, so one call has all
/// filters.
fn counts(file: &Path, filters: &[&str]) -> Vec<u64> {
    let lines = tshark(file, &["-q", "-z", &format!("io,stat,0,{}", filters.join(","))]);
    // `| 0.000 <> 7.576 | FRAMES | BYTES | FRAMES | BYTES |`
    let row = lines.iter().find(|line| line.contains(" <> ")).unwrap_or_else(|| panic!("{lines:#?}"));
    row.split('|').skip(2).step_by(2).filter_map(|cell| cell.trim().parse().ok()).collect()
}

/// Compares our counts with tshark's. It has no dissector for corosync 3, so its filters match raw bytes.
fn assert_counts(file: &str, kinds: &[(&str, &str)]) {
    let filters: Vec<&str> = kinds.iter().map(|(_, filter)| *filter).chain(["udp"]).collect();
    for path in captures::named(file) {
        let seen = statistics(&import_path(&path, FabricProtocol::Corosync).transcript);
        let counts = counts(&path, &filters);
        let (all, theirs) = counts.split_last().unwrap();
        let theirs = kinds.iter().zip(theirs).map(|((kind, _), count)| ((*kind).to_owned(), *count));
        let theirs: BTreeMap<String, u64> = theirs.filter(|(_, count)| *count > 0).collect();
        assert_eq!(seen.kinds, theirs);
        assert_eq!(seen.packets(), *all, "each packet is counted once");
    }
}

#[test]
fn knet_and_totem_over_it_are_counted_as_tshark_counts_them() {
    // Fragments from the second on: they have no header of totem.
    let later = "udp.payload[1] == 00 && udp.payload[12] > 1";
    let totem = |kind: &str| {
        format!("udp.payload[0:2] == 01:00 && !(udp.payload[12] > 1) && udp.payload[14:4] == 70:c0:03:{kind}")
    };
    let kinds = ["00", "01", "02", "03", "04", "05"].map(totem);
    assert_counts(
        KNET,
        &[
            ("knet data", later),
            ("knet ping", "udp.payload[0:2] == 01:81"),
            ("knet pong", "udp.payload[0:2] == 01:82"),
            ("knet pmtud", "udp.payload[0:2] == 01:83"),
            ("knet pmtud reply", "udp.payload[0:2] == 01:84"),
            ("totem token", &kinds[0]),
            ("totem mcast", &kinds[1]),
            ("totem merge detect", &kinds[2]),
            ("totem join", &kinds[3]),
            ("totem commit token", &kinds[4]),
            ("totem hold cancel", &kinds[5]),
        ],
    );
}

#[test]
fn totem_over_udp_is_counted_as_tshark_counts_it() {
    assert_counts(
        UDPU,
        &[
            ("totem token", "udp.payload[0:4] == 70:c0:03:00"),
            ("totem mcast", "udp.payload[0:4] == 70:c0:03:01"),
            ("totem merge detect", "udp.payload[0:4] == 70:c0:03:02"),
            ("totem join", "udp.payload[0:4] == 70:c0:03:03"),
            ("totem commit token", "udp.payload[0:4] == 70:c0:03:04"),
            ("totem hold cancel", "udp.payload[0:4] == 70:c0:03:05"),
        ],
    );
}

/// Reads a little-endian 32-bit number from tshark's hex.
fn number(hex: &str, place: usize) -> u64 {
    let bytes = &hex[place * 2..place * 2 + 8];
    u32::from_str_radix(bytes, 16).unwrap().swap_bytes().into()
}

#[test]
fn each_token_is_what_tshark_shows_of_it() {
    for (file, behind, filter) in [
        (KNET, 14, "udp.payload[0:2] == 01:00 && udp.payload[14:4] == 70:c0:03:00"),
        (UDPU, 0, "udp.payload[0:4] == 70:c0:03:00"),
    ] {
        let path = captures::own(file);
        let imported = import_path(&path, FabricProtocol::Corosync);
        let fields = ["-Y", filter, "-T", "fields", "-e", "udp.payload", "-e", "ip.src"];
        let theirs: Vec<[u64; 7]> = tshark(&path, &fields)
            .iter()
            .map(|line| {
                let (hex, source) = line.split_once('\t').unwrap();
                let at = |place: usize| number(hex, behind + place);
                // There are two nodes, and the last part of their addresses is their number.
                let node: u64 = source.rsplit('.').next().unwrap().parse().unwrap();
                assert_eq!(at(5), node);
                [node, 3 - node, at(13), at(17), at(21), at(29), at(41)]
            })
            .collect();
        let ours: Vec<[u64; 7]> = bodies(&imported.transcript, "totem")
            .filter(|value| value["type"] == "token")
            .map(|value| {
                let (rep, _) = value["ring"].as_str().unwrap().split_once('.').unwrap();
                let rep = u64::from_str_radix(rep, 16).unwrap();
                let fields =
                    ["node", "to", "seq", "token_seq", "aru"].map(|field| value[field].as_u64().unwrap());
                let [node, to, seq, token_seq, aru] = fields;
                [node, to, seq, token_seq, aru, rep, value["backlog"].as_u64().unwrap()]
            })
            .collect();
        assert_eq!(ours, theirs, "{file}");
    }
}

#[test]
fn the_load_is_each_message_once_with_its_whole_length() {
    let path = captures::own(KNET);
    let imported = import_path(&path, FabricProtocol::Corosync);
    let all = load(&imported.transcript);
    // What tshark sees of the payloads of all fragments, without the headers of knet (14) and totem (45).
    let filter = "udp.payload[0:2] == 01:00 && (udp.payload[12] > 1 || udp.payload[14:4] == 70:c0:03:01)";
    let fields = ["-Y", filter, "-T", "fields", "-e", "udp.length", "-e", "udp.payload"];
    let theirs: usize = tshark(&path, &fields)
        .iter()
        .map(|line| {
            let (length, hex) = line.split_once('\t').unwrap();
            let header = if &hex[28..32] == "70c0" { 14 + 45 } else { 14 };
            length.parse::<usize>().unwrap() - 8 - header
        })
        .sum();
    assert_eq!(all.iter().map(|message| message.bytes).sum::<usize>(), theirs);
    assert!(all.iter().all(|message| [1, 2].contains(&message.node)));
    assert!(all.windows(2).all(|pair| pair[0].seconds <= pair[1].seconds));
}

#[test]
fn payloads_between_nodes_are_never_kept() {
    for path in captures::all("corosync") {
        let file = path.display();
        let imported = import_path(&path, FabricProtocol::Corosync);
        let text = imported.transcript.to_string();
        assert_eq!(imported.transcript.header.redacted, ["totem.contents"]);
        let all = tshark(&path, &["-T", "fields", "-e", "udp.payload"]);
        let mut words = 0;
        for hex in all {
            let bytes: Vec<u8> = (0..hex.len() / 2)
                .map(|place| u8::from_str_radix(&hex[place * 2..][..2], 16).unwrap())
                .collect();
            for word in bytes.split(|byte| !byte.is_ascii_graphic()).filter(|word| word.len() >= 6) {
                words += 1;
                let word = String::from_utf8_lossy(word);
                assert!(!text.contains(&*word), "{file}: {word}");
            }
        }
        assert!(words > 0, "{file} has words in it that must not be kept");
    }
}

/// Returns the fields that tshark dissects from each packet of InfiniBand's transport, with numbers in our
/// notation.
fn dissected(file: &Path) -> Vec<Vec<String>> {
    let mut args = vec!["-Y", "infiniband.bth", "-T", "fields", "-E", "occurrence=f"];
    args.extend(FIELDS.iter().flat_map(|field| ["-e", field]));
    tshark(file, &args).iter().map(|line| line.split('\t').map(String::from).collect()).collect()
}

const FIELDS: [&str; 12] = [
    "infiniband.bth.opcode",
    "infiniband.bth.destqp",
    "infiniband.bth.psn",
    "infiniband.deth.srcqp",
    "infiniband.aeth.msn",
    "infiniband.mad.mgmtclass",
    "infiniband.mad.method",
    "infiniband.mad.attributeid",
    "infiniband.mad.transactionid",
    "infiniband.cm.req.localqpn",
    "infiniband.cm.rep.localqpn",
    "infiniband.cm.req.serviceid",
];

fn hex(text: &str) -> u64 {
    u64::from_str_radix(text.trim_start_matches("0x"), 16).unwrap()
}

/// Asserts that we describe each packet as tshark does.
fn assert_dissected(imported: &FabricImport, body: &str, theirs: &[Vec<String>]) {
    let ours: Vec<(&str, &Value)> = imported
        .transcript
        .events
        .iter()
        .filter_map(|event| match &event.kind {
            EventKind::Say { body: MessageBody::Object { protocol, value }, .. } => {
                Some((protocol.as_str(), value))
            }
            _ => None,
        })
        .collect();
    assert_eq!(ours.len(), theirs.len());
    let names = [(0x07, "CM"), (0x81, "Subn directed"), (0x03, "SubnAdm")];
    let attributes = [(0x20, "SMInfo"), (0x35, "PathRecord")];
    let messages = [
        (0x10, "ConnectRequest"),
        (0x13, "ConnectReply"),
        (0x14, "ReadyToUse"),
        (0x15, "DisconnectRequest"),
        (0x16, "DisconnectReply"),
    ];
    for ((protocol, value), theirs) in ours.into_iter().zip(theirs) {
        let [opcode, qp, psn, source, msn, class, method, attribute, transaction, request, reply, service] =
            &theirs[..]
        else {
            panic!("{theirs:?}")
        };
        let is_hex = |field: &str, text: &str| value[field].as_str().map(hex) == Some(hex(text));
        if class.is_empty() {
            assert_eq!(protocol, body);
            let op = [
                ("4", "RC Send Only"),
                ("10", "RC RDMA Write Only"),
                ("12", "RC RDMA Read Request"),
                ("16", "RC RDMA Read Response Only"),
                ("17", "RC Acknowledge"),
                ("100", "UD Send Only"),
            ];
            assert!(op.contains(&(opcode.as_str(), value["op"].as_str().unwrap())), "{theirs:?} {value}");
            assert!(
                is_hex("qp", qp) && (source.is_empty() || is_hex("from_qp", source)),
                "{theirs:?} {value}"
            );
            assert_eq!(value["psn"].to_string(), *psn);
            assert_eq!(value.get("msn").map(Value::to_string).unwrap_or_default(), *msn);
            continue;
        }
        assert!(is_hex("transaction", transaction), "{theirs:?} {value}");
        let named = |names: &[(u64, &str)], text: &str| {
            names.iter().find(|(it, _)| *it == hex(text)).unwrap().1.to_owned()
        };
        let class = named(&names, class);
        let number = attribute;
        if class == "CM" {
            assert_eq!((protocol, value["message"].as_str()), ("cm", Some(&*named(&messages, number))));
            for theirs in [request, reply].into_iter().filter(|theirs| !theirs.is_empty()) {
                assert!(is_hex("qp", theirs), "{theirs:?} {value}");
            }
            assert!(service.is_empty() || is_hex("service", service), "{theirs:?} {value}");
        } else {
            assert_eq!((protocol, value["class"].as_str()), ("mad", Some(&*class)));
            assert_eq!(value["attribute"], named(&attributes, number));
            let method = named(&[(0x01, "Get"), (0x81, "GetResp")], method);
            assert_eq!(value["method"], method);
        }
    }
}

#[test]
fn each_packet_of_roce_is_what_tshark_shows_of_it() {
    let path = captures::own(ROCE);
    let imported = import_path(&path, FabricProtocol::InfiniBand);
    let theirs = dissected(&path);
    assert_dissected(&imported, "roce", &theirs);
    let seen = statistics(&imported.transcript);
    assert_eq!((seen.changes["connection ready"], seen.repeated, seen.missing), (1, 0, 0));
    // A read response is also an acknowledgment: both have a message sequence number.
    let acknowledged = theirs.iter().filter(|fields| !fields[4].is_empty()).count() as u64;
    assert!(acknowledged > 0);
    assert_eq!(seen.acknowledges["ACK"], acknowledged);
}

#[test]
fn each_packet_of_a_fabric_is_what_tshark_shows_of_it() {
    let transports = packets::transports(&captures::own(ROCE));
    let records =
        packets::map_bytes(&transports, |inside| packets::erf(21, &[], &packets::in_fabric(1, 2, inside)));
    let own = save_to_file(&packets::write(link::ERF, &records));
    for path in [own.path().to_owned()].into_iter().chain(captures::further(IB)) {
        let imported = import_path(&path, FabricProtocol::InfiniBand);
        assert_dissected(&imported, "infiniband", &dissected(&path));
        let carried = |what: &str| {
            bodies(&imported.transcript, "infiniband")
                .filter(|value| value["carries"].as_str().is_some_and(|words| words.starts_with(what)))
                .count() as u64
        };
        let carried = ["IPv4 ", "IPv6 ", "ARP"].map(carried);
        assert_eq!(carried, ["ip", "ipv6", "arp"].map(|filter| tshark(&path, &["-Y", filter]).len() as u64));
    }
}

fn save_to_file(bytes: &[u8]) -> tempfile::NamedTempFile {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(bytes).unwrap();
    file
}

#[test]
fn the_same_packets_are_the_same_behind_every_header() {
    let path = captures::own(ROCE);
    let theirs = dissected(&path);
    let transports = packets::transports(&path);

    let fabric = packets::map_bytes(&transports, |inside| packets::in_fabric(1, 2, inside));
    // Some versions of tshark read InfiniBand packets only inside ERF records.
    assert_dissected(
        &import_bytes(&packets::write(link::INFINIBAND, &fabric), FabricProtocol::InfiniBand),
        "infiniband",
        &theirs,
    );

    let over_udp =
        packets::map_bytes(&transports, |inside| packets::udp([10, 0, 0, 1], [10, 0, 0, 2], 4791, inside));
    let over_udp = packets::write(link::RAW, &over_udp);
    let imported = import_bytes(&over_udp, FabricProtocol::InfiniBand);
    assert_dissected(&imported, "roce", &dissected(save_to_file(&over_udp).path()));
    assert_eq!(imported.transcript.header.link.port, Some(4791));

    let over_ethernet = packets::map_bytes(&transports, |inside| {
        let mut frame = [&[2_u8; 12][..], &[0x89, 0x15, 0x60, 0, 0, 0]].concat();
        frame.extend(u16::try_from(inside.len()).unwrap().to_be_bytes());
        frame.extend([0x1b, 64]);
        frame.extend([&[0xfe_u8, 0x80][..], &[0; 13], &[1], &[0xfe, 0x80], &[0; 13], &[2]].concat());
        [&frame[..], inside].concat()
    });
    let over_ethernet = packets::write(link::ETHERNET, &over_ethernet);
    assert_dissected(
        &import_bytes(&over_ethernet, FabricProtocol::InfiniBand),
        "roce",
        &dissected(save_to_file(&over_ethernet).path()),
    );
}

#[test]
fn corosync_is_the_same_behind_every_header() {
    for file in [KNET, UDPU] {
        let path = captures::own(file);
        let packets = packets::read(&path);
        let expected = import_path(&path, FabricProtocol::Corosync).transcript;
        for (link, change, only_ours) in [
            (link::RAW, &(|ip: &[u8]| ip.to_vec()) as &dyn Fn(&[u8]) -> Vec<u8>, false),
            (link::SLL, &packets::sll, false),
            (link::SLL2, &packets::sll2, false),
            (link::IPOIB, &packets::ipoib, true),
            (link::IPOIB, &packets::ipoib_with_grh, false),
            (link::INFINIBAND, &packets::fabric, true),
            (link::ERF, &|ip: &[u8]| packets::erf(21, &[], &packets::fabric(ip)), false),
            (link::ERF, &|ip: &[u8]| packets::erf(2, &[0, 0], &[&[2; 12][..], &[8, 0], ip].concat()), false),
        ] {
            let bytes =
                packets::write(link, &packets::map_bytes(&packets, |frame| change(packets::ip(frame))));
            let imported = import_bytes(&bytes, FabricProtocol::Corosync);
            assert_eq!(imported.warnings, [""; 0], "{file} {link}");
            assert_eq!(imported.transcript, expected, "{file} {link}");
            // Unlike tcpdump.org, tshark expects 40 bytes before IPoIB's header, and some versions read
            // InfiniBand only inside ERF records.
            if !only_ours {
                let theirs = tshark(save_to_file(&bytes).path(), &["-Y", "udp.port == 5405"]);
                assert_eq!(theirs.len(), packets.len(), "{file} {link}");
            }
        }
    }
}

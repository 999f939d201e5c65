//! Imports of consoles from packet captures, compared with what tshark sees.

use fencelab_peers::captures;
use fencelab_recorder::import::console::ConsoleOptions;
use fencelab_recorder::import::telnet;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};

use crate::common::tcp::{TcpBuilder, pcap};
use crate::common::telnet_captures::{CLIENT, import_connections, single_transcript};
use crate::common::tshark;

/// What is typed in our own capture.
const PASSWORD: &str = "s3cret-w0rd";

/// Checks each capture of one connection. `telnet.data` is tshark's data without telnet's commands.
#[test]
fn recorded_sessions_are_read_as_tshark_reads_them() {
    for path in captures::all("telnet") {
        let imported = telnet::import_file(&path, &ConsoleOptions::default()).unwrap();
        let transcript = single_transcript(&imported);
        let port = imported.dialogues[0].device.port();
        let decode = format!("tcp.port=={port},telnet");
        let fields =
            ["-d", &decode, "-Y", "telnet.data", "-T", "fields", "-e", "tcp.dstport", "-e", "telnet.data"];
        let mut theirs = [String::new(), String::new()];
        for line in tshark(&path, &fields) {
            let (to, text) = line.split_once('\t').unwrap();
            theirs[usize::from(to != port.to_string())] += text;
        }
        // tshark shows line ends as escapes and puts commas between lines, so only words can be compared.
        let words = |text: &str| -> Vec<String> {
            let text = text.replace("\\r", " ").replace("\\n", " ").replace("\\000", " ");
            text.split(|it: char| !it.is_alphanumeric())
                .filter(|it| !it.is_empty())
                .map(str::to_owned)
                .collect()
        };
        let [_, device] = streams(transcript).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        assert_eq!(words(&device), words(&theirs[1]), "{}", path.display());
        assert!(words(&theirs[0]).is_empty() || theirs[0].contains(PASSWORD), "{}", theirs[0]);
        assert!(!transcript.canonical().contains(PASSWORD), "what is typed at the prompt is masked");
    }
}

/// Returns the two directions of a capture as tshark reassembles them.
fn tshark_streams(bytes: &[u8]) -> [Vec<u8>; 2] {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), bytes).unwrap();
    let lines = tshark(file.path(), &["-q", "-z", "follow,tcp,raw,0"]);
    let mut streams = [Vec::new(), Vec::new()];
    let is_hex = |line: &str| !line.is_empty() && line.bytes().all(|byte| byte.is_ascii_hexdigit());
    for line in &lines {
        let (side, text) = line.strip_prefix('\t').map_or((0, line.as_str()), |text| (1, text));
        if is_hex(text) {
            let digits: Vec<_> =
                text.as_bytes().chunks(2).map(|pair| std::str::from_utf8(pair).unwrap()).collect();
            streams[side].extend(digits.iter().map(|pair| u8::from_str_radix(pair, 16).unwrap()));
        }
    }
    streams
}

fn streams(transcript: &Transcript) -> [Vec<u8>; 2] {
    let mut streams = [Vec::new(), Vec::new()];
    for event in &transcript.events {
        let EventKind::Say { from, body } = &event.kind else { continue };
        let bytes = match body {
            MessageBody::Text(text) => text.as_bytes().to_vec(),
            MessageBody::Hex(bytes) => bytes.0.iter().map(|byte| byte.unwrap()).collect(),
            MessageBody::Object { .. } => panic!("a console says no objects"),
        };
        streams[usize::from(*from == Side::Device)].extend(bytes);
    }
    streams
}

/// Returns a raw console connection with its packets in this order. It uses its own port, so every byte is
/// data.
fn scrambled(texts: &[(bool, String)], order: &[usize]) -> TcpBuilder {
    let mut tcp = TcpBuilder::new(CLIENT, "10.0.0.5:2002").open();
    for (to_device, text) in texts {
        tcp = tcp.send(*to_device, text.as_bytes());
    }
    let mut data_packets = tcp.packets.split_off(3);
    // Nothing is acknowledged before it was captured: tshark would take it for lost.
    let client = tcp.packets[2].ack;
    let device = tcp.packets[1].ack;
    data_packets.iter_mut().for_each(|packet| packet.ack = if packet.to_device { client } else { device });
    for &index in order {
        tcp.packets.push(data_packets[index % data_packets.len()].clone());
    }
    for packet in data_packets {
        tcp.packets.push(packet);
    }
    tcp
}

#[test]
fn tshark_puts_the_same_streams_together() {
    let texts: Vec<(bool, String)> =
        (0..40).map(|turn| (turn % 3 == 0, format!("turn {turn} {}\r\n", "x".repeat(turn)))).collect();
    let named = ConsoleOptions { port: Some(2002), ..ConsoleOptions::default() };
    for order in [vec![], vec![5, 3, 4, 9, 9, 0], (0..40).rev().collect(), vec![39, 1, 38, 2, 2, 37]] {
        let tcp = scrambled(&texts, &order);
        let imported = import_connections(std::slice::from_ref(&tcp), &named);
        let ours = streams(single_transcript(&imported));
        let expected = [true, false].map(|side| {
            texts.iter().filter(|(to, _)| *to == side).flat_map(|(_, text)| text.bytes()).collect::<Vec<u8>>()
        });
        assert_eq!(ours, expected, "{order:?}");
        assert_eq!(ours, tshark_streams(&pcap(&[tcp])), "{order:?}");
    }
}

//! Helpers that the tests share: logins, a recording in memory, and packets.

#![allow(dead_code, reason = "each of the two test programs uses its own part")]

pub(crate) mod captures;
pub(crate) mod console;
pub(crate) mod console_files;
pub(crate) mod fabric_captures;
pub(crate) mod live_walk;
pub(crate) mod packets;
pub(crate) mod pdu_summary;
pub(crate) mod tcp;
pub(crate) mod telnet_captures;

use std::io::Write;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use fencelab_peers::HANG_LIMIT;
use fencelab_recorder::{DeviceLink, RedactingWriter, link};
use fencelab_transcript::lint::{self, LintSeverity, Rules};
use fencelab_transcript::{DeviceIdentity, Transcript, TranscriptHeader};
use fencelab_wire::Secret;
use fencelab_wire::ipmi::tap::IpmiCredential;
use fencelab_wire::snmp::{self, Binding, Message, Oid, Pdu, PduKind, TrapV1, Value, Version};
use pcap_file::pcap::{PcapPacket, PcapWriter};

pub(crate) fn credential(user: &str, password: &str) -> IpmiCredential {
    IpmiCredential { username: Some(user.into()), password: Secret::from(password), kg: None }
}

/// The logins of all captures.
pub(crate) fn logins() -> Vec<IpmiCredential> {
    vec![credential("ipmiusr", "test"), credential("root", "calvin")]
}

/// A file in memory that can be read while it is written.
#[derive(Clone, Default)]
pub(crate) struct SharedFile(Arc<Mutex<Vec<u8>>>);

impl SharedFile {
    pub(crate) fn text(&self) -> String {
        String::from_utf8(self.0.lock().unwrap().clone()).unwrap()
    }

    /// Waits until the transcript has the end of this number of connections. `RecordingProxy::settle` gives up too soon for a busy machine.
    pub(crate) fn wait_for_ends(&self, count: usize) {
        let begin = Instant::now();
        let is_end = |line: &&str| line.contains(r#""close":"#) || line.contains(r#""error":"#);
        while self.text().lines().filter(is_end).count() < count {
            assert!(begin.elapsed() < HANG_LIMIT, "fewer than {count} connections ended:\n{}", self.text());
            std::thread::yield_now();
        }
    }
}

impl Write for SharedFile {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

pub(crate) fn header(link: &DeviceLink) -> TranscriptHeader {
    TranscriptHeader {
        captured: Some(fencelab_recorder::redacting_writer::captured_now()),
        ..TranscriptHeader::new(DeviceIdentity::new("test", "device"), link.info(None))
    }
}

pub(crate) fn ipmi(credentials: &[IpmiCredential]) -> DeviceLink {
    link::ipmi::link(credentials.to_vec())
}

pub(crate) fn memory_writer(link: &DeviceLink) -> (SharedFile, RedactingWriter) {
    let shared = SharedFile::default();
    let writer =
        RedactingWriter::from_writer(Box::new(shared.clone()), header(link), link.secrets().clone()).unwrap();
    (shared, writer)
}

/// Asserts that a transcript has no error, and holds none of the secrets.
pub(crate) fn assert_clean(name: &str, transcript: &Transcript, link: &DeviceLink) {
    let rules = Rules { scan: link.secrets().clone(), scratch: true };
    let findings = lint::lint(name, &transcript.canonical(), &rules);
    let errors: Vec<_> = findings
        .iter()
        .filter(|finding| finding.severity == LintSeverity::Error)
        .map(ToString::to_string)
        .collect();
    assert_eq!(errors, [""; 0], "{}", transcript.canonical());
}

/// Returns an SNMP link with these communities.
pub(crate) fn communities(names: &[&str]) -> DeviceLink {
    let known = names.iter().map(|name| snmp::tap::SnmpCredential::Community(Secret::from(*name)));
    link::snmp::link(known.collect())
}

/// Returns the lines that tshark prints for a file.
pub(crate) fn tshark(file: &Path, args: &[&str]) -> Vec<String> {
    let output = Command::new("tshark").arg("-r").arg(file).args(args).output();
    let output =
        output.unwrap_or_else(|error| panic!("tshark cannot be run ({error}); install it (Debian: tshark)"));
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().lines().map(String::from).collect()
}

/// Returns a pcap file of datagrams between IPv4 addresses, a millisecond apart.
pub(crate) fn capture(datagrams: &[(SocketAddr, SocketAddr, Vec<u8>)]) -> Vec<u8> {
    let octets = |address: &SocketAddr| match address.ip() {
        IpAddr::V4(ip) => ip.octets(),
        IpAddr::V6(_) => panic!("IPv4 only"),
    };
    let header = pcap_file::pcap::PcapHeader { datalink: pcap_file::DataLink::RAW, ..Default::default() };
    let mut bytes = Vec::new();
    let mut writer = PcapWriter::with_header(&mut bytes, header).unwrap();
    for (time, (from, to, payload)) in (1_u64..).zip(datagrams) {
        let builder =
            etherparse::PacketBuilder::ipv4(octets(from), octets(to), 64).udp(from.port(), to.port());
        let mut packet = Vec::new();
        builder.write(&mut packet, payload).unwrap();
        let length = u32::try_from(packet.len()).unwrap();
        writer.write_packet(&PcapPacket::new(Duration::from_millis(time), length, &packet).unwrap()).unwrap();
    }
    bytes
}

fn encode_pdu(kind: PduKind, id: i32) -> Vec<u8> {
    encode_pdu_with("c0mmunity", kind, id)
}

pub(crate) fn encode_pdu_with(community: &str, kind: PduKind, id: i32) -> Vec<u8> {
    let binding = Binding { object: Oid::from([1, 3, 6, 1, 2, 1, 1, 3, 0]), value: Value::TimeTicks(1) };
    let body = Pdu::new(kind, id, vec![binding]).into();
    Message::Community { version: Version::V2c, community: Secret::from(community), body }.emit()
}

pub(crate) fn get(id: i32) -> Vec<u8> {
    encode_pdu(PduKind::Get, id)
}

pub(crate) fn response(id: i32) -> Vec<u8> {
    encode_pdu(PduKind::Response, id)
}

pub(crate) fn inform(id: i32) -> Vec<u8> {
    encode_pdu(PduKind::Inform, id)
}

pub(crate) fn trap() -> Vec<u8> {
    let body = TrapV1 {
        enterprise: Oid::from([1, 3, 6, 1, 4, 1, 318]),
        agent: [10, 0, 0, 5],
        generic: 6,
        specific: 41,
        ticks: 1,
        bindings: Vec::new(),
    }
    .into();
    Message::Community { version: Version::V1, community: Secret::from("c0mmunity"), body }.emit()
}

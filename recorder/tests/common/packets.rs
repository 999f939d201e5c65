//! Helpers that read captures and wrap their packets in other headers.

use std::io::Cursor;
use std::path::Path;
use std::time::Duration;

use pcap_file::DataLink;
use pcap_file::pcap::{PcapHeader, PcapPacket, PcapReader, PcapWriter};

/// Link-layer header types, as tcpdump.org numbers them.
pub(crate) mod link {
    pub(crate) const ETHERNET: u32 = 1;
    pub(crate) const RAW: u32 = 101;
    pub(crate) const SLL: u32 = 113;
    pub(crate) const ERF: u32 = 197;
    pub(crate) const IPOIB: u32 = 242;
    pub(crate) const INFINIBAND: u32 = 247;
    pub(crate) const SLL2: u32 = 276;
}

/// A captured packet: its time, its bytes, and its length on the wire.
pub(crate) type TimedPacket = (Duration, Vec<u8>, usize);

/// Reads the packets of a capture.
pub(crate) fn read(path: &Path) -> Vec<TimedPacket> {
    let bytes = std::fs::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let mut reader = PcapReader::new(Cursor::new(bytes)).unwrap();
    let mut packets = Vec::new();
    while let Some(packet) = reader.next_packet() {
        let packet = packet.unwrap();
        packets.push((packet.timestamp(), packet.data().to_vec(), packet.data().len()));
    }
    packets
}

/// Returns a capture of these packets.
pub(crate) fn write(link: u32, packets: &[TimedPacket]) -> Vec<u8> {
    let header = PcapHeader { datalink: DataLink::from(link), ..Default::default() };
    let mut bytes = Vec::new();
    let mut writer = PcapWriter::with_header(&mut bytes, header).unwrap();
    for (time, data, length) in packets {
        let length = u32::try_from(*length).unwrap();
        writer.write_packet(&PcapPacket::new(*time, length, data).unwrap()).unwrap();
    }
    bytes
}

/// Returns the packets with `change` applied to the bytes of each.
pub(crate) fn map_bytes(packets: &[TimedPacket], change: impl Fn(&[u8]) -> Vec<u8>) -> Vec<TimedPacket> {
    let all = packets.iter().map(|(time, data, _)| (*time, change(data)));
    all.map(|(time, data)| (time, data.clone(), data.len())).collect()
}

/// Returns the IPv4 packet of an Ethernet frame, without the frame's padding.
pub(crate) fn ip(frame: &[u8]) -> &[u8] {
    assert_eq!(frame[12..14], [8, 0]);
    let length = usize::from(u16::from_be_bytes([frame[16], frame[17]]));
    &frame[14..14 + length]
}

pub(crate) fn sll(ip: &[u8]) -> Vec<u8> {
    // As on ib0: the link's type is 32.
    [&[0, 0, 0, 32, 0, 8, 1, 2, 3, 4, 5, 6, 7, 8, 8, 0][..], ip].concat()
}

pub(crate) fn sll2(ip: &[u8]) -> Vec<u8> {
    [&[8, 0, 0, 0, 0, 0, 0, 2, 0, 32, 0, 8, 1, 2, 3, 4, 5, 6, 7, 8][..], ip].concat()
}

pub(crate) fn ipoib(ip: &[u8]) -> Vec<u8> {
    [&[8, 0, 0, 0][..], ip].concat()
}

/// Wraps a packet in IPoIB, after the space for a GRH that tshark expects.
pub(crate) fn ipoib_with_grh(ip: &[u8]) -> Vec<u8> {
    [&[0; 40][..], &ipoib(ip)].concat()
}

/// Returns an ERF record.
pub(crate) fn erf(kind: u8, before: &[u8], inside: &[u8]) -> Vec<u8> {
    let filled = (16 + before.len() + inside.len()).next_multiple_of(8);
    let mut record = vec![0; 8];
    record.extend([kind, 4]);
    record.extend(u16::try_from(filled).unwrap().to_be_bytes());
    record.extend([0, 0]);
    record.extend(u16::try_from(inside.len()).unwrap().to_be_bytes());
    record.extend(before);
    record.extend(inside);
    record.resize(filled, 0);
    record
}

/// Returns the packets of a RoCE v2 capture, from BTH to ICRC.
pub(crate) fn transports(path: &Path) -> Vec<TimedPacket> {
    map_bytes(&read(path), |frame| ip(frame)[28..].to_vec())
}

/// Wraps a transport layer (BTH to ICRC) in a native InfiniBand packet between two LIDs.
pub(crate) fn in_fabric(from: u8, to: u8, inside: &[u8]) -> Vec<u8> {
    let mut bytes = vec![0, 2, 0, to];
    bytes.extend(u16::try_from((8 + inside.len()) / 4).unwrap().to_be_bytes());
    bytes.extend([0, from]);
    bytes.extend(inside);
    // VCRC.
    bytes.extend([5, 6]);
    bytes
}

/// Wraps an IP packet in IPoIB, LRH, BTH and DETH.
pub(crate) fn fabric(ip: &[u8]) -> Vec<u8> {
    let mut payload = ipoib(ip);
    let pad = payload.len().next_multiple_of(4) - payload.len();
    payload.resize(payload.len() + pad, 0);
    // The lower address is LID 1, and the other LID 2.
    let (from, to) = if ip[12..16] < ip[16..20] { (1, 2) } else { (2, 1) };
    let mut inside = vec![0x64, u8::try_from(pad).unwrap() << 4, 0xff, 0xff, 0, 0, 4, to, 0, 0, 0, 1];
    inside.extend([0, 0, 0x0b, 0x1b, 0, 0, 4, from]);
    inside.extend(payload);
    // ICRC.
    inside.extend([1, 2, 3, 4]);
    in_fabric(from, to, &inside)
}

/// Returns a UDP datagram over IPv4.
pub(crate) fn udp(from: [u8; 4], to: [u8; 4], port: u16, payload: &[u8]) -> Vec<u8> {
    let mut packet = Vec::new();
    etherparse::PacketBuilder::ipv4(from, to, 64).udp(port, port).write(&mut packet, payload).unwrap();
    packet
}

//! The packets of RDMA and IP become messages with their sizes, order and pauses.

use std::time::Duration;

use etherparse::PacketBuilder;
use fencelab_recorder::fabric::TransferKind::{Read, Send, Write};
use fencelab_recorder::fabric::{TransferCollector, TransferKind, Transfers};
use fencelab_recorder::import::fabric::FabricProtocol;

use crate::common::fabric_captures::import_bytes;
use crate::common::packets::{self, link, udp};

const A: [u8; 4] = [10, 0, 0, 1];
const B: [u8; 4] = [10, 0, 0, 2];
const SNAP_LENGTH: usize = 96;

const SEND_FIRST: u8 = 0;
const SEND_MIDDLE: u8 = 1;
const SEND_LAST: u8 = 2;
const SEND_ONLY: u8 = 4;
const WRITE_FIRST: u8 = 6;
const WRITE_LAST: u8 = 8;
const READ: u8 = 12;
const READ_RESPONSE_MIDDLE: u8 = 14;
const READ_RESPONSE_ONLY: u8 = 16;

/// Returns the messages in packets that are a millisecond apart. Cutting the packets off must change nothing.
fn transfers(fabric: FabricProtocol, link: u32, all: &[Vec<u8>]) -> Transfers {
    let [whole, cut] = [usize::MAX, SNAP_LENGTH].map(|snap| {
        let timed: Vec<_> = (0..)
            .zip(all)
            .map(|(at, data)| (Duration::from_millis(at), data[..data.len().min(snap)].to_vec(), data.len()))
            .collect();
        let mut collector = TransferCollector::default();
        for event in &import_bytes(&packets::write(link, &timed), fabric).transcript.events {
            collector.take(event);
        }
        collector.end()
    });
    assert_eq!(whole, cut);
    whole
}

fn summary(found: &Transfers) -> Vec<(u128, TransferKind, u32)> {
    found.messages.iter().map(|message| (message.at.as_millis(), message.kind, message.bytes)).collect()
}

/// Returns a packet from its BTH to its ICRC. `stated` is the length in its RETH.
fn rc(opcode: u8, psn: u32, stated: Option<u32>, bytes: usize) -> Vec<u8> {
    let pad = bytes.next_multiple_of(4) - bytes;
    let mut packet = vec![opcode, u8::try_from(pad).unwrap() << 4, 0xff, 0xff, 0, 0, 0, 17];
    packet.extend(psn.to_be_bytes());
    packet.extend(stated.into_iter().flat_map(|length| u128::from(length).to_be_bytes()));
    packet.extend(vec![0; bytes + pad + 4]);
    packet
}

fn roce_v1(inside: &[u8]) -> Vec<u8> {
    let [high, low] = u16::try_from(inside.len()).unwrap().to_be_bytes();
    [&[2; 12][..], &[0x89, 0x15, 0x60, 0, 0, 0, high, low, 0x1b, 64], &[1; 16], &[2; 16], inside].concat()
}

/// Returns the messages in these packets, which must be the same on RoCE v2, RoCE v1 and InfiniBand.
fn rdma<const N: usize>(all: [Vec<u8>; N]) -> Transfers {
    let fabric = FabricProtocol::InfiniBand;
    let all = all.each_ref();
    let found = transfers(fabric, link::RAW, &all.map(|inside| udp(A, B, 4791, inside)));
    assert_eq!(found, transfers(fabric, link::ETHERNET, &all.map(|inside| roce_v1(inside))));
    assert_eq!(
        found,
        transfers(fabric, link::INFINIBAND, &all.map(|inside| packets::in_fabric(1, 2, inside)))
    );
    found
}

#[test]
fn the_packets_of_a_message_are_put_together() {
    let found = rdma([
        rc(SEND_FIRST, 0xff_fffe, None, 1024),
        rc(SEND_MIDDLE, 0xff_ffff, None, 1024),
        rc(SEND_LAST, 0, None, 301),
        rc(WRITE_FIRST, 1, Some(1030), 1024),
        rc(WRITE_LAST, 2, None, 6),
        rc(READ, 3, Some(9000), 0),
    ]);
    assert_eq!(summary(&found), [(0, Send, 2349), (3, Write, 1030), (5, Read, 9000)]);
    assert_eq!((found.nodes, found.incomplete, found.unread), (2, 0, 0));
}

#[test]
fn a_retransmission_counts_only_if_its_original_is_missing() {
    let found = rdma([1, 3, 1, 2, 3].map(|psn| rc(SEND_ONLY, psn, None, psn as usize)));
    assert_eq!(summary(&found), [(0, Send, 1), (1, Send, 2), (1, Send, 3)]);
}

#[test]
fn a_read_that_is_resumed_counts_once() {
    let found = rdma([
        rc(READ, 10, Some(4096), 0),
        rc(READ_RESPONSE_MIDDLE, 11, None, 1024),
        rc(READ, 12, Some(2048), 0),
        rc(READ, 14, Some(2048), 0),
    ]);
    assert_eq!(summary(&found), [(0, Read, 4096), (3, Read, 2048)]);
}

#[test]
fn a_send_that_lacks_packets_is_incomplete_but_a_write_states_its_size() {
    let found = rdma([
        rc(SEND_LAST, 1, None, 8),
        rc(SEND_FIRST, 2, None, 1024),
        rc(SEND_LAST, 4, None, 8),
        rc(WRITE_FIRST, 5, Some(5000), 1024),
    ]);
    assert_eq!(summary(&found), [(0, Send, 8), (1, Send, 1032), (3, Write, 5000)]);
    assert_eq!(found.incomplete, 2);
}

#[test]
fn a_queue_pair_may_be_used_again_with_lower_numbers() {
    let found = rdma([rc(SEND_ONLY, 0x70_0000, None, 1), rc(SEND_ONLY, 5, None, 2)]);
    assert_eq!(summary(&found), [(0, Send, 1), (1, Send, 2)]);
}

#[test]
fn a_queue_pair_may_be_used_again_with_the_same_numbers() {
    let found =
        rdma([(0, 1), (1, 1), (0, 2), (1, 2), (1, 2)].map(|(psn, bytes)| rc(SEND_ONLY, psn, None, bytes)));
    assert_eq!(summary(&found), [(0, Send, 1), (1, Send, 1), (2, Send, 2), (3, Send, 2)]);
}

#[test]
fn a_read_ends_with_its_response() {
    let request = |psn| udp(A, B, 4791, &rc(READ, psn, Some(8), 0));
    let response = udp(B, A, 4791, &rc(READ_RESPONSE_ONLY, 1, None, 12));
    let found = transfers(FabricProtocol::InfiniBand, link::RAW, &[request(1), request(2), response]);
    let ends: Vec<_> = found.messages.iter().map(|message| message.answered).collect();
    assert_eq!(ends, [Some(Duration::from_millis(2)), None]);
}

fn tcp((sequence, bytes): (u32, usize)) -> Vec<u8> {
    let mut packet = Vec::new();
    PacketBuilder::ipv6([1; 16], [2; 16], 64)
        .tcp(4000, 21064, sequence, 100)
        .write(&mut packet, &vec![0; bytes])
        .unwrap();
    packet
}

#[test]
fn each_byte_of_tcp_counts_once() {
    let segments = [(u32::MAX - 99, 100), (200, 100), (300, 0), (0, 350), (0, 100)].map(tcp);
    let found = transfers(FabricProtocol::Ip, link::RAW, &segments);
    assert_eq!(summary(&found), [(0, Send, 100), (1, Send, 100), (3, Send, 250)]);
}

#[test]
fn a_fragmented_datagram_is_one_message() {
    let fragments = [0x2000_u16, 125].map(|flags_and_offset| {
        let mut fragment = udp(A, B, 7, &[9; 1992])[..1020].to_vec();
        fragment[2..4].copy_from_slice(&1020_u16.to_be_bytes());
        fragment[6..8].copy_from_slice(&flags_and_offset.to_be_bytes());
        fragment
    });
    assert_eq!(summary(&transfers(FabricProtocol::Ip, link::RAW, &fragments)), [(0, Send, 1992)]);
}

#[test]
fn ipoib_keeps_senders_and_receivers() {
    let all = [udp(A, B, 7, &[0; 300]), udp(B, A, 8, &[0; 5]), udp(B, [239, 1, 1, 1], 9, &[0; 6])];
    let found = transfers(FabricProtocol::Ip, link::IPOIB, &all.each_ref().map(|ip| packets::ipoib(ip)));
    let ends: Vec<_> =
        found.messages.iter().map(|message| (message.from, message.to, message.bytes)).collect();
    assert_eq!(ends, [(0, Some(1), 300), (1, Some(0), 5), (1, None, 6)]);
    assert_eq!(found, transfers(FabricProtocol::Ip, link::INFINIBAND, &all.map(|ip| packets::fabric(&ip))));
}

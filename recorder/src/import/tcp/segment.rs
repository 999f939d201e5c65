//! Finds the TCP segment in a captured packet.

use std::net::SocketAddr;

use etherparse::TransportSlice;

use super::super::ip::{self, UnusablePacket};

/// A TCP segment (RFC 9293, 3.1).
#[derive(Clone, Debug, Default)]
pub(in super::super) struct TcpSegment<'a> {
    pub(in super::super) seq: u32,
    /// The acknowledgment number, if ACK is set.
    pub(in super::super) ack: Option<u32>,
    pub(in super::super) syn: bool,
    pub(in super::super) fin: bool,
    pub(in super::super) rst: bool,
    pub(in super::super) payload: &'a [u8],
    /// The number of bytes at the end of the payload that were not captured.
    pub(in super::super) missing: usize,
}

/// Returns the segment in a packet, with its sender and receiver.
pub(in super::super) fn segment(
    link: u32,
    packet: &[u8],
) -> Result<(SocketAddr, SocketAddr, TcpSegment<'_>), UnusablePacket> {
    let ip = ip::packet(link, packet)?;
    let Some(TransportSlice::Tcp(tcp)) = &ip.transport else { return Err(UnusablePacket::Else) };
    let segment = TcpSegment {
        seq: tcp.sequence_number(),
        ack: tcp.ack().then(|| tcp.acknowledgment_number()),
        syn: tcp.syn(),
        fin: tcp.fin(),
        rst: tcp.rst(),
        payload: tcp.payload(),
        missing: ip.missing,
    };
    let from = SocketAddr::new(ip.from, tcp.source_port());
    Ok((from, SocketAddr::new(ip.to, tcp.destination_port()), segment))
}

//! Decides which packets of a capture belong to corosync.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use fencelab_wire::corosync::{LINKS_MAX, PORT};

use super::super::super::frames::CapturedPacket;
use super::super::super::ip::UnusablePacket;
use super::super::super::udp::{self, UdpDatagram};
use super::datagram::{self, CorosyncPayload};
use super::{ClusterKey, CorosyncDatagram};

/// The identity of a flow, which is the same in both directions if both nodes listen on the same port.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
struct FlowKey {
    lower_ip: IpAddr,
    higher_ip: IpAddr,
    destination_port: u16,
}

fn flow(from: SocketAddr, to: SocketAddr) -> FlowKey {
    FlowKey {
        lower_ip: from.ip().min(to.ip()),
        higher_ip: from.ip().max(to.ip()),
        destination_port: to.port(),
    }
}

/// The flows of a capture that carry corosync.
pub(super) struct CorosyncFlows {
    /// The port that the user gave.
    port: Option<u16>,
    key: Option<ClusterKey>,
    /// The flows with readable corosync, each with the first packet that proves it.
    proven: BTreeMap<FlowKey, u64>,
}

impl CorosyncFlows {
    pub(super) fn new(port: Option<u16>, key: Option<ClusterKey>) -> Self {
        Self { port, key, proven: BTreeMap::new() }
    }

    fn decrypt(&self, payload: &[u8]) -> Option<Vec<u8>> {
        self.key.as_ref()?.open(payload)
    }

    /// Remembers the packet's flow if the packet is readable corosync.
    pub(super) fn learn(&mut self, packet: &CapturedPacket<'_>) {
        let Ok(UdpDatagram { from, to, payload, .. }) = udp::udp(packet.link, packet.data) else { return };
        let flow = flow(from, to);
        if self.port.is_none_or(|port| port == to.port())
            && !self.proven.contains_key(&flow)
            && (datagram::is_corosync(payload) || self.decrypt(payload).is_some())
        {
            self.proven.insert(flow, packet.number);
        }
    }

    /// Parses a packet. All packets must have been passed to `learn` before.
    ///
    /// # Errors
    /// The packet is not corosync's.
    pub(super) fn read<'a>(
        &self,
        packet: &CapturedPacket<'a>,
    ) -> Result<(CorosyncDatagram<'a>, CorosyncPayload), Cow<'static, str>> {
        let UdpDatagram { from, to, payload, missing } = udp::udp(packet.link, packet.data)
            .map_err(|unusable| skip_reason(unusable, packet.data.len() < packet.length))?;
        let proven = self.proven.get(&flow(from, to));
        let is_usual_port = (PORT - 1..PORT + LINKS_MAX).contains(&to.port());
        // On other ports, packets before the first proof may belong to another protocol.
        let is_after_proof = proven.is_some_and(|first| *first <= packet.number);
        let is_wanted = match self.port {
            Some(port) => port == to.port(),
            None => is_usual_port || is_after_proof,
        };
        if !is_wanted {
            return Err("UDP on another port that is not corosync traffic".into());
        }
        let payload = self.decrypt(payload).map_or(Cow::Borrowed(payload), Cow::Owned);
        let content = datagram::parse_payload(&payload, self.port.is_some() || proven.is_some())?;
        Ok((
            CorosyncDatagram { time: packet.time, number: packet.number, from, to, payload, missing },
            content,
        ))
    }
}

/// Describes why a packet has no readable datagram.
fn skip_reason(unusable: UnusablePacket, cut: bool) -> Cow<'static, str> {
    match unusable {
        UnusablePacket::Fragment => "fragment of an IP packet".into(),
        UnusablePacket::Link(link) => format!("link-layer type {link} is not supported").into(),
        UnusablePacket::Else if cut => "captured too short to identify".into(),
        UnusablePacket::Else => "not UDP".into(),
    }
}

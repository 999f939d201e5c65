//! Decides which packets of a capture belong to corosync.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use fencelab_wire::corosync::{LINKS_MAX, PORT};

use super::super::super::frames::Packet;
use super::super::super::ip::Other;
use super::super::super::udp::{self, Udp};
use super::Datagram;
use super::datagram::{self, Said};

/// Two addresses, the lower one first, and the destination port.
type Flow = (IpAddr, IpAddr, u16);

fn flow(from: SocketAddr, to: SocketAddr) -> Flow {
    let a = from.ip();
    let b = to.ip();
    (a.min(b), a.max(b), to.port())
}

/// The flows of a capture that carry corosync.
pub(super) struct Flows {
    /// The port that the user gave.
    port: Option<u16>,
    /// The flows with unencrypted corosync, each with the first packet that proves it.
    spoken: BTreeMap<Flow, u64>,
}

impl Flows {
    pub(super) fn new(port: Option<u16>) -> Self {
        Self { port, spoken: BTreeMap::new() }
    }

    /// Remembers the packet's flow if the packet is unencrypted corosync.
    pub(super) fn learn(&mut self, packet: &Packet<'_>) {
        let Ok(Udp { from, to, payload, .. }) = udp::udp(packet.link, packet.data) else { return };
        let flow = flow(from, to);
        if self.port.is_none_or(|port| port == to.port())
            && !self.spoken.contains_key(&flow)
            && datagram::is_spoken(payload)
        {
            self.spoken.insert(flow, packet.number);
        }
    }

    /// Parses a packet. All packets must have been passed to `learn` before.
    ///
    /// # Errors
    /// The packet is not corosync's.
    pub(super) fn read<'a>(&self, packet: &Packet<'a>) -> Result<(Datagram<'a>, Said), Cow<'static, str>> {
        let Udp { from, to, payload, missing } = udp::udp(packet.link, packet.data)
            .map_err(|other| reason(other, packet.data.len() < packet.length))?;
        let spoken = self.spoken.get(&flow(from, to));
        let usual = (PORT - 1..PORT + LINKS_MAX).contains(&to.port());
        // On other ports, packets before the first proof may belong to another protocol.
        let is_begun = spoken.is_some_and(|first| *first <= packet.number);
        if !self.port.map_or(usual || is_begun, |port| port == to.port()) {
            return Err("UDP of another port, and not corosync's".into());
        }
        let said = datagram::said(payload, self.port.is_some() || spoken.is_some())?;
        Ok((Datagram { time: packet.time, number: packet.number, from, to, payload, missing }, said))
    }
}

/// Describes why a packet has no readable datagram.
fn reason(other: Other, cut: bool) -> Cow<'static, str> {
    match other {
        Other::Fragment => "fragment of an IP packet".into(),
        Other::Link(link) => format!("link-layer type {link} is not supported").into(),
        Other::Else if cut => "captured too short to tell what it is".into(),
        Other::Else => "not UDP".into(),
    }
}

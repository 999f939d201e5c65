//! Which packets of a capture are corosync's.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use fencelab_wire::corosync::{LINKS_MAX, PORT};

use super::super::super::frames::Packet;
use super::super::super::ip::Other;
use super::super::super::udp::{self, Udp};
use super::Datagram;
use super::datagram::{self, Said};

/// Two addresses, the lesser first, and the port that is spoken to.
type Flow = (IpAddr, IpAddr, u16);

fn flow(from: SocketAddr, to: SocketAddr) -> Flow {
    let a = from.ip();
    let b = to.ip();
    (a.min(b), a.max(b), to.port())
}

/// Between whom corosync is spoken.
pub(super) struct Flows {
    /// The port that was named.
    port: Option<u16>,
    /// Where it is spoken in the clear, with the first packet that shows it.
    spoken: BTreeMap<Flow, u64>,
}

impl Flows {
    pub(super) fn new(port: Option<u16>) -> Self {
        Self { port, spoken: BTreeMap::new() }
    }

    /// Looks whether corosync is spoken in the clear here.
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

    /// Reads a packet, after all were looked at.
    ///
    /// # Errors
    /// It is not corosync's: why.
    pub(super) fn read<'a>(&self, packet: &Packet<'a>) -> Result<(Datagram<'a>, Said), Cow<'static, str>> {
        let Udp { from, to, payload, missing } = udp::udp(packet.link, packet.data)
            .map_err(|other| reason(other, packet.data.len() < packet.length))?;
        let spoken = self.spoken.get(&flow(from, to));
        let usual = (PORT - 1..PORT + LINKS_MAX).contains(&to.port());
        // On other ports nothing that comes before tells what it is.
        let is_begun = spoken.is_some_and(|first| *first <= packet.number);
        if !self.port.map_or(usual || is_begun, |port| port == to.port()) {
            return Err("UDP of another port, and not corosync's".into());
        }
        let said = datagram::said(payload, self.port.is_some() || spoken.is_some())?;
        Ok((Datagram { time: packet.time, number: packet.number, from, to, payload, missing }, said))
    }
}

/// Why a packet has no datagram that could be read.
fn reason(other: Other, cut: bool) -> Cow<'static, str> {
    match other {
        Other::Fragment => "fragment of an IP packet".into(),
        Other::Link(link) => format!("link-layer type {link} is not supported").into(),
        Other::Else if cut => "captured too short to tell what it is".into(),
        Other::Else => "not UDP".into(),
    }
}

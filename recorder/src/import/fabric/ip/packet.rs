//! Reads the ends and the size of an IP packet from its headers, so that its payload need not be captured.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use etherparse::{IpNumber, Ipv6ExtensionSlice, LaxIpPayloadSlice, LaxNetSlice};

use crate::import::frames::CapturedPacket;
use crate::import::ip::{self, UnusablePacket, link};

const UDP_HEADER_BYTES: u32 = 8;
const TCP_SYN: u8 = 0x02;

/// What an IP packet carries.
#[derive(Clone, Copy)]
pub(super) enum Carried {
    Udp,
    Tcp { sequence: u32, is_syn: bool },
    Other(IpNumber),
}

impl Carried {
    pub(super) fn name(self) -> String {
        match self {
            Self::Udp => "udp".to_owned(),
            Self::Tcp { .. } => "tcp".to_owned(),
            Self::Other(number) => format!("protocol {}", number.0),
        }
    }
}

/// An IP packet without its contents. The ports are 0 if it has none.
pub(super) struct SizedPacket {
    pub(super) from: SocketAddr,
    pub(super) to: SocketAddr,
    pub(super) is_group: bool,
    pub(super) carried: Carried,
    /// The size of the payload. The first fragment of a UDP datagram has that of the whole datagram.
    pub(super) bytes: u32,
}

impl SizedPacket {
    /// # Errors
    /// The reason why the packet is left out.
    pub(super) fn read(packet: &CapturedPacket<'_>, port: Option<u16>) -> Result<Self, String> {
        let layers = ip::layers(packet.link, packet.data);
        if let Err(UnusablePacket::Link(link)) = layers {
            return Err(format!("link-layer type {link} is not supported"));
        }
        let net = layers.ok().and_then(|layers| layers.net);
        let layer = net.as_ref().and_then(IpLayer::new).ok_or("it has no complete IP header")?;
        if layer.is_later_fragment && layer.payload.ip_number == IpNumber::UDP {
            return Err(
                "later fragment of a UDP datagram, whose size is taken from the first fragment".into()
            );
        }

        let sized = layer.sized(packet).ok_or("its TCP or UDP header is cut off or damaged")?;
        if port.is_some_and(|port| port != sized.from.port() && port != sized.to.port()) {
            return Err("traffic on another port".into());
        }
        Ok(sized)
    }
}

struct IpLayer<'a> {
    from: IpAddr,
    to: IpAddr,
    /// The size of the payload according to the header.
    stated_bytes: usize,
    is_later_fragment: bool,
    payload: &'a LaxIpPayloadSlice<'a>,
}

impl<'a> IpLayer<'a> {
    fn new(net: &'a LaxNetSlice<'a>) -> Option<Self> {
        match net {
            LaxNetSlice::Ipv4(ip) => Some(Self {
                from: ip.header().source_addr().into(),
                to: ip.header().destination_addr().into(),
                stated_bytes: usize::from(ip.header().total_len())
                    .saturating_sub(ip.header().slice().len())
                    .saturating_sub(ip.extensions().auth.map_or(0, |auth| auth.slice().len())),
                is_later_fragment: ip.header().fragments_offset().value() > 0,
                payload: ip.payload(),
            }),
            LaxNetSlice::Ipv6(ip) => Some(Self {
                from: ip.header().source_addr().into(),
                to: ip.header().destination_addr().into(),
                stated_bytes: usize::from(ip.header().payload_length()).saturating_sub(ip.extensions().slice().len()),
                is_later_fragment: ip.payload().fragmented && ip.extensions().clone().into_iter().any(|extension| {
                    matches!(extension, Ipv6ExtensionSlice::Fragment(it) if it.fragment_offset().value() > 0)
                }),
                payload: ip.payload(),
            }),
            _ => None,
        }
    }

    fn sized(&self, packet: &CapturedPacket<'_>) -> Option<SizedPacket> {
        let payload = self.payload.payload;
        let length = match self.stated_bytes {
            // A segment that the adapter has yet to split may state no length.
            0 => payload.len() + packet.length.saturating_sub(packet.data.len()),
            stated => stated,
        };
        let length = u32::try_from(length).ok()?;

        let (carried, bytes) = match self.payload.ip_number {
            IpNumber::UDP => (Carried::Udp, u32::from(word(payload, 4)?).checked_sub(UDP_HEADER_BYTES)?),
            IpNumber::TCP if !self.is_later_fragment => {
                let sequence = u32::from_be_bytes(*payload.get(4..)?.first_chunk()?);
                let [offset, flags] = word(payload, 12)?.to_be_bytes();
                let bytes = length.checked_sub(u32::from(offset >> 4) * 4)?;
                (Carried::Tcp { sequence, is_syn: flags & TCP_SYN != 0 }, bytes)
            }
            other => (Carried::Other(other), length),
        };
        let (from_port, to_port) = match carried {
            Carried::Other(_) => (0, 0),
            Carried::Udp | Carried::Tcp { .. } => (word(payload, 0)?, word(payload, 2)?),
        };

        // Without the netmask, only the link layer shows a broadcast to a subnet.
        let is_broadcast = packet.link == link::ETHERNET && packet.data.starts_with(&[0xff; 6]);
        Some(SizedPacket {
            from: SocketAddr::new(self.from, from_port),
            to: SocketAddr::new(self.to, to_port),
            is_group: is_broadcast || self.to.is_multicast() || self.to == Ipv4Addr::BROADCAST,
            carried,
            bytes,
        })
    }
}

fn word(bytes: &[u8], offset: usize) -> Option<u16> {
    Some(u16::from_be_bytes(*bytes.get(offset..)?.first_chunk()?))
}

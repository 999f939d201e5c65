//! Locates InfiniBand's transport layer in a captured packet.

use etherparse::TransportSlice;
use fencelab_wire::infiniband::packet::{GRH, PacketBody};
use fencelab_wire::infiniband::{MalformedBytes, Packet as Ib, Transport, roce};

use super::super::super::frames::CapturedPacket;
use super::super::super::ip::{self, UnusablePacket, link};
use super::super::super::link_layer;
use super::ends::{PacketEnds, PortEnd};

const UDP_HEADER_BYTES: usize = 8;
/// The size of the local route header (LRH), and the offsets of the destination and the source in it.
const LRH_BYTES: usize = 8;
const DESTINATION_LID_OFFSET: usize = 2;
const SOURCE_LID_OFFSET: usize = 6;

/// The network that carries InfiniBand's transport layer.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum FrameCarrier {
    /// Native InfiniBand.
    Fabric,
    /// Ethernet.
    RoceV1,
    /// UDP.
    RoceV2,
}

impl FrameCarrier {
    /// Returns the value for the header's `transport`.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Fabric => "infiniband",
            Self::RoceV1 => "ethernet",
            Self::RoceV2 => "udp",
        }
    }

    /// Returns the name of the body in a transcript.
    pub(super) fn body(self) -> &'static str {
        match self {
            Self::Fabric => "infiniband",
            Self::RoceV1 | Self::RoceV2 => "roce",
        }
    }
}

/// The transport layer of one packet, with its carrier and ends.
pub(super) struct TransportFrame {
    pub(super) ends: PacketEnds,
    pub(super) carrier: FrameCarrier,
    pub(super) parsed: Result<Transport, MalformedBytes>,
    pub(super) captured: usize,
    pub(super) missing: usize,
    /// Whether the IP header has a congestion mark. InfiniBand's transport layer has its own marks.
    pub(super) is_congested: bool,
}

/// Finds the transport layer in a packet. UDP datagrams to `port` are taken as RoCE v2.
///
/// # Errors
/// The packet has none.
pub(super) fn find(packet: &CapturedPacket<'_>, port: u16) -> Result<TransportFrame, String> {
    let (link, bytes) =
        link_layer::strip_erf(packet.link, packet.data).map_err(|unusable| skip_reason(unusable, packet))?;
    if link == link::INFINIBAND {
        return fabric(bytes);
    }
    if let Some(bytes) = roce_v1(link, bytes) {
        return Ok(ethernet(bytes, packet.data.len() >= packet.length));
    }
    if link == link::IPOIB {
        return Err("IPoIB without InfiniBand headers; import it as IP traffic".into());
    }
    let ip = ip::packet(link, bytes).map_err(|unusable| skip_reason(unusable, packet))?;
    match &ip.transport {
        Some(TransportSlice::Udp(udp)) if udp.destination_port() == port => {
            let payload = udp.payload();
            let missing = usize::from(udp.length()).saturating_sub(UDP_HEADER_BYTES + payload.len());
            Ok(TransportFrame {
                ends: PacketEnds::from_ips(ip.from, ip.to),
                carrier: FrameCarrier::RoceV2,
                parsed: Transport::parse(payload, missing == 0),
                captured: payload.len(),
                missing,
                is_congested: ip.is_congested,
            })
        }
        _ => Err("neither InfiniBand nor RoCE".into()),
    }
}

/// Describes why a packet cannot be read.
fn skip_reason(unusable: UnusablePacket, packet: &CapturedPacket<'_>) -> String {
    match unusable {
        UnusablePacket::Fragment => "fragment of an IP packet".into(),
        UnusablePacket::Link(link) => format!("link-layer type {link} is not supported"),
        UnusablePacket::Else if packet.data.len() < packet.length => "captured too short to identify".into(),
        UnusablePacket::Else => "neither InfiniBand nor RoCE".into(),
    }
}

/// Reads a packet of native InfiniBand.
fn fabric(bytes: &[u8]) -> Result<TransportFrame, String> {
    let captured = bytes.len();
    // A packet that ends within its headers is reported as truncated, with its ends if it has an LRH.
    let lid_at = |offset: usize| {
        bytes.get(offset..offset + 2).map_or(0, |two| u16::from(two[0]) << 8 | u16::from(two[1]))
    };
    match Ib::parse(bytes) {
        Ok(Ib { body: PacketBody::Raw(_), .. }) => Err("raw InfiniBand packet".into()),
        Ok(Ib { lrh, body: PacketBody::Transport(grh, transport), .. }) => {
            let header_bytes = LRH_BYTES + if grh.is_some() { GRH } else { 0 };
            Ok(TransportFrame {
                ends: PacketEnds::from_fabric(&lrh, grh.as_ref()),
                carrier: FrameCarrier::Fabric,
                parsed: Ok(*transport),
                captured: captured.min(lrh.bytes()).saturating_sub(header_bytes),
                missing: lrh.bytes().saturating_sub(captured),
                is_congested: false,
            })
        }
        Err(malformed) => {
            let to = lid_at(DESTINATION_LID_OFFSET);
            let from = lid_at(SOURCE_LID_OFFSET);
            let ends =
                PacketEnds { from: PortEnd::Lid(from), to: PortEnd::Lid(to), is_group: false, sender: None };
            Ok(TransportFrame {
                ends,
                carrier: FrameCarrier::Fabric,
                parsed: Err(malformed),
                captured,
                missing: 0,
                is_congested: false,
            })
        }
    }
}

/// Returns the bytes after the EtherType of RoCE v1.
fn roce_v1(link: u32, bytes: &[u8]) -> Option<&[u8]> {
    const VLAN_TAGS: [u16; 2] = [0x8100, 0x88a8];
    let number = |type_offset: usize| {
        Some(u16::from_be_bytes([*bytes.get(type_offset)?, *bytes.get(type_offset + 1)?]))
    };
    // Each link-layer header has the EtherType at a fixed place. A VLAN tag puts another one two bytes into the payload.
    let (mut type_offset, mut payload_offset) = match link {
        link::ETHERNET => (12, 14),
        link::LINUX_SLL => (14, 16),
        link::LINUX_SLL2 => (0, 20),
        _ => return None,
    };
    while VLAN_TAGS.contains(&number(type_offset)?) {
        (type_offset, payload_offset) = (payload_offset + 2, payload_offset + 4);
    }
    (number(type_offset)? == roce::ETHER_TYPE).then(|| bytes.get(payload_offset..).unwrap_or_default())
}

/// Reads a packet of RoCE v1 from its global route header on. `is_whole` says that all of it was captured.
fn ethernet(bytes: &[u8], is_whole: bool) -> TransportFrame {
    let (ends, parsed) = match roce::parse_v1(bytes, is_whole) {
        Ok((grh, transport)) => (Some(PacketEnds::from_gids(&grh)), Ok(transport)),
        Err(malformed) => (
            fencelab_wire::infiniband::Grh::parse(bytes).ok().map(|grh| PacketEnds::from_gids(&grh)),
            Err(malformed),
        ),
    };
    let nobody = PortEnd::Gid([0; 16]);
    let ends = ends.unwrap_or(PacketEnds { from: nobody, to: nobody, is_group: false, sender: None });
    // This is the payload length in the global route header (GRH).
    let length = bytes.get(4..6).map_or(0, |two| usize::from(two[0]) << 8 | usize::from(two[1]));
    let after_header = bytes.len().saturating_sub(GRH);
    let missing = if is_whole { 0 } else { length.saturating_sub(after_header) };
    let captured = after_header.min(length.max(1));
    TransportFrame { ends, carrier: FrameCarrier::RoceV1, parsed, captured, missing, is_congested: false }
}

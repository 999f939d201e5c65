//! Identifies the sender and the receiver of an InfiniBand or RoCE packet.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};

use fencelab_wire::infiniband::{Grh, Lrh, MULTICAST_LID, PERMISSIVE_LID, is_multicast};

/// An end of a session.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub(super) enum PortEnd {
    /// All ports that send to a multicast group.
    All,
    /// A port by its local identifier, or a group.
    Lid(u16),
    /// A port by its global identifier, or a group.
    Gid([u8; 16]),
    /// A port by its IP address, or a group.
    Ip(IpAddr),
}

/// The sender and the receiver of a packet.
#[derive(Clone, Copy, Debug)]
pub(super) struct PacketEnds {
    pub(super) from: PortEnd,
    pub(super) to: PortEnd,
    /// Whether `to` is a multicast group.
    pub(super) is_group: bool,
    /// The sender's two identifiers, if the packet has both.
    pub(super) sender: Option<(u16, [u8; 16])>,
}

impl PacketEnds {
    /// Returns the ends of a native packet. Ports are named by their local identifiers, and groups by their
    /// global ones if the packet has them.
    pub(super) fn from_fabric(lrh: &Lrh, grh: Option<&Grh>) -> Self {
        let group = grh.map(|grh| grh.dgid).filter(is_multicast);
        let multicast_lid = (MULTICAST_LID..PERMISSIVE_LID).contains(&lrh.dlid);
        Self {
            from: PortEnd::Lid(lrh.slid),
            to: group.map_or(PortEnd::Lid(lrh.dlid), PortEnd::Gid),
            is_group: group.is_some() || multicast_lid,
            sender: grh.map(|grh| (lrh.slid, grh.sgid)),
        }
    }

    pub(super) fn from_gids(grh: &Grh) -> Self {
        let is_group = is_multicast(&grh.dgid);
        Self { from: PortEnd::Gid(grh.sgid), to: PortEnd::Gid(grh.dgid), is_group, sender: None }
    }

    pub(super) fn from_ips(from: IpAddr, to: IpAddr) -> Self {
        Self { from: PortEnd::Ip(from), to: PortEnd::Ip(to), is_group: to.is_multicast(), sender: None }
    }
}

/// Global identifiers of ports by their local ones.
pub(super) type GidTable = BTreeMap<u16, [u8; 16]>;

/// Formats a global identifier.
pub(super) fn format_gid(gid: [u8; 16]) -> String {
    let ip = Ipv6Addr::from(gid);
    ip.to_ipv4_mapped().map_or_else(|| ip.to_string(), |ip| format!("::ffff:{ip}"))
}

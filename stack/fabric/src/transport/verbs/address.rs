//! The address of a node over verbs: one word of JSON with everything that the other nodes need.

use std::fmt;
use std::hash::{BuildHasher, Hasher};
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::QueuePairService;
use super::device::SelectedPort;
use super::relink::QueuePairIdentity;
use crate::transport::Error;

/// Numbers of queue pairs and of packets have 24 bits (InfiniBand Architecture Specification 1, section 9.2).
pub(super) const BITS_24: u32 = 0x00ff_ffff;

/// The global identifier of a port.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(into = "String", try_from = "String")]
pub(super) struct Gid(pub(super) [u8; 16]);

impl Gid {
    /// Returns whether the GID stands for this address. In RoCE, a port's GIDs are the addresses of its
    /// interface, with IPv4 mapped to IPv6 (Annex A17).
    pub(super) fn matches_ip(self, ip: IpAddr) -> bool {
        let mapped = match ip {
            IpAddr::V4(ip) => ip.to_ipv6_mapped(),
            IpAddr::V6(ip) => ip,
        };
        self.0 == mapped.octets()
    }

    /// Returns its first half, which names its subnet on InfiniBand.
    fn subnet_prefix(&self) -> &[u8] {
        &self.0[..8]
    }
}

impl From<Gid> for String {
    fn from(gid: Gid) -> Self {
        Ipv6Addr::from(gid.0).to_string()
    }
}

impl TryFrom<String> for Gid {
    type Error = std::net::AddrParseError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse::<Ipv6Addr>().map(|ip| Self(ip.octets()))
    }
}

/// Everything that another node needs to reach this node's queue pairs.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct VerbsAddress {
    /// The service type of its queue pairs.
    pub(super) service: QueuePairService,
    /// The GID of its port.
    pub(super) gid: Gid,
    /// The local identifier of its port, which is 0 on Ethernet.
    pub(super) lid: u16,
    /// Whether packets to its port need a global route header.
    #[serde(default)]
    pub(super) is_global: bool,
    /// The MTU of its port in bytes.
    pub(super) mtu: u32,
    /// The longest message that its buffers hold.
    pub(super) message: usize,
    /// The sequence number of its first packet.
    pub(super) packet: u32,
    /// The queue key that datagrams must carry. All nodes use that of the first.
    pub(super) key: u32,
    /// The numbers of its queue pairs: one for each other node in order, or one for all.
    pub(super) queues: Vec<u32>,
    /// The address of its side channel, if its queue pairs are connections.
    pub(super) calls: Option<SocketAddr>,
}

/// Returns a random number, from the seed of the standard library's hashers.
pub(super) fn random() -> u32 {
    let bits = std::hash::RandomState::new().build_hasher().finish();
    u32::try_from(bits >> 32).unwrap_or(0)
}

impl VerbsAddress {
    /// Returns the address of queue pairs on a port, with a random first packet and key.
    pub(super) fn new(
        service: QueuePairService,
        port: &SelectedPort,
        message: usize,
        queues: Vec<u32>,
    ) -> Self {
        let SelectedPort { gid, lid, is_global, mtu, .. } = *port;
        let packet = random() & BITS_24;
        // The highest bit is cleared, because it marks a controlled key, which a sender cannot choose.
        let key = random() >> 1;
        Self { service, gid, lid, is_global, mtu, message, packet, key, queues, calls: None }
    }

    /// Checks that packets can get from this port to another. A LID is only valid within its subnet.
    pub(super) fn check_reaches(&self, other: &Self) -> Result<(), Error> {
        let why = if (self.lid == 0) != (other.lid == 0) {
            "one is InfiniBand, and the other RoCE"
        } else if self.lid != 0 && self.gid.subnet_prefix() != other.gid.subnet_prefix() {
            "they are in different InfiniBand subnets"
        } else {
            return Ok(());
        };
        let [own, other] = [self.gid, other.gid].map(String::from);
        Err(Error::Unfit(format!(
            "the port {own} cannot reach {other}: {why}; choose a device with --device"
        )))
    }

    /// Returns its initial queue pair with this index.
    pub(super) fn queue_pair(&self, index: usize) -> Option<QueuePairIdentity> {
        self.queues.get(index).map(|queue| QueuePairIdentity { queue: *queue, packet: self.packet, made: 0 })
    }
}

impl fmt::Display for VerbsAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&serde_json::to_string(self).map_err(|_| fmt::Error)?)
    }
}

impl FromStr for VerbsAddress {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let unfit =
            |why: &str| Error::Unfit(format!("`{text}` is not an address of a verbs transport: {why}"));
        let address: Self = serde_json::from_str(text).map_err(|error| unfit(&error.to_string()))?;
        match &address {
            Self { mtu, .. } if !matches!(mtu, 256 | 512 | 1024 | 2048 | 4096) => {
                Err(unfit("the MTU is not a valid InfiniBand MTU"))
            }
            Self { queues, packet, .. } if queues.iter().chain([packet]).any(|number| *number > BITS_24) => {
                Err(unfit("a number has more than 24 bits"))
            }
            // With the highest bit set it would be a controlled key, which the device replaces with the queue
            // pair's own (section 10.2.5).
            Self { key, .. } if *key > i32::MAX.unsigned_abs() => {
                Err(unfit("the Q_Key is a controlled (privileged) key"))
            }
            Self { message: 0, .. } => Err(unfit("its maximum message size is 0")),
            _ => Ok(address),
        }
    }
}

/// Returns the index of the queue pair for `peer` among those of `own`, which has none for itself.
pub(super) fn queue_pair_index(peer: usize, own: usize) -> usize {
    if peer < own { peer } else { peer.saturating_sub(1) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn sample() -> VerbsAddress {
        VerbsAddress {
            service: QueuePairService::Connected,
            gid: Gid([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10, 77, 0, 1]),
            lid: 0,
            is_global: true,
            mtu: 4096,
            message: 65_536,
            packet: 7,
            key: 9,
            queues: vec![17, 18],
            calls: Some(([10, 77, 0, 1], 5000).into()),
        }
    }

    #[test]
    fn one_word_there_and_back() {
        let text = sample().to_string();
        assert!(!text.contains(char::is_whitespace), "{text}");
        assert_eq!(text.parse::<VerbsAddress>().unwrap(), sample());
        assert!(text.contains("::ffff:10.77.0.1"), "{text}");
    }

    #[test]
    fn what_the_device_would_not_take_is_refused() {
        let broken = [
            VerbsAddress { mtu: 1500, ..sample() },
            VerbsAddress { queues: vec![BITS_24 + 1], ..sample() },
            VerbsAddress { packet: BITS_24 + 1, ..sample() },
            VerbsAddress { key: 1 << 31, ..sample() },
            VerbsAddress { message: 0, ..sample() },
        ];
        for address in broken {
            address.to_string().parse::<VerbsAddress>().unwrap_err();
        }
    }

    #[test]
    fn each_node_has_a_place_at_every_other() {
        for own in 0..5 {
            let places: Vec<_> =
                (0..5).filter(|peer| *peer != own).map(|peer| queue_pair_index(peer, own)).collect();
            assert_eq!(places, [0, 1, 2, 3]);
        }
    }

    #[test]
    fn a_port_is_found_by_the_address_of_its_interface() {
        let VerbsAddress { gid, .. } = sample();
        assert!(gid.matches_ip("10.77.0.1".parse().unwrap()));
        assert!(!gid.matches_ip("10.77.0.2".parse().unwrap()));
        assert!(!gid.matches_ip("::1".parse().unwrap()));
    }

    proptest! {
        #[test]
        fn any_text_is_read_or_refused(text: String) {
            let _ = text.parse::<VerbsAddress>();
        }

        #[test]
        fn any_numbers_are_read_or_refused(mtu: u32, packet: u32, key: u32, queues: Vec<u32>) {
            let address = VerbsAddress { mtu, packet, key, queues, ..sample() };
            if let Ok(read) = address.to_string().parse::<VerbsAddress>() {
                prop_assert_eq!(read, address);
            }
        }
    }
}

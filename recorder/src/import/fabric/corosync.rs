//! Imports the traffic of corosync 3 from a capture.

mod convert;
mod datagram;
mod flows;
mod key;
mod membership;
mod nodes;
mod signature;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{Read, Seek};
use std::net::SocketAddr;
use std::time::Duration;

use fencelab_transcript::{LinkInfo, Map};

use super::packets::RereadableCapture;
use super::sessions::SessionTable;
use super::{CaptureSurvey, EncryptedPackets, PacketConverter, SkippedPackets};
use crate::fabric::GROUP_SUFFIX;
use convert::CorosyncConverter;
use datagram::CorosyncPayload;
use flows::CorosyncFlows;
pub use key::ClusterKey;
use nodes::NodeAddresses;
use signature::SignatureEvidence;

/// A datagram of corosync.
struct CorosyncDatagram<'a> {
    time: Duration,
    number: u64,
    from: SocketAddr,
    to: SocketAddr,
    /// It is owned if it was decrypted.
    payload: Cow<'a, [u8]>,
    /// The number of its bytes that were not captured.
    missing: usize,
}

/// The facts about a corosync capture that the first passes have found.
struct CorosyncFacts {
    flows: CorosyncFlows,
    nodes: NodeAddresses,
    /// The length of the signature at the end of each packet of knet.
    signature: usize,
    encrypted: EncryptedPackets,
}

impl super::CaptureFacts for CorosyncFacts {
    fn converter(&self) -> Box<dyn PacketConverter + '_> {
        Box::new(CorosyncConverter::new(self))
    }

    fn encrypted(&self) -> EncryptedPackets {
        self.encrypted
    }
}

/// Surveys a capture: first for the flows that carry corosync, then for the nodes.
///
/// # Errors
/// The source is not a capture.
pub(super) fn survey(
    packets: &mut RereadableCapture<impl Read + Seek>,
    port: Option<u16>,
    key: Option<ClusterKey>,
) -> Result<CaptureSurvey, String> {
    let mut flows = CorosyncFlows::new(port, key);
    packets.read(|packet| flows.learn(packet))?;
    let mut left_out = SkippedPackets::default();
    let mut start = None;
    let mut encrypted = EncryptedPackets::default();
    let mut nodes = NodeAddresses::default();
    let mut signature = SignatureEvidence::default();
    let mut transport = TransportEvidence::default();
    packets.read(|packet| match flows.read(packet) {
        Ok((datagram, payload)) => {
            start.get_or_insert(datagram.time);
            encrypted.opened += u64::from(matches!(datagram.payload, Cow::Owned(_)));
            if matches!(payload, CorosyncPayload::Encrypted) {
                encrypted.closed += 1;
                encrypted.truncated += u64::from(datagram.missing > 0);
            }
            nodes.learn(&datagram, &payload);
            signature.learn(&datagram, &payload);
            transport.learn(&datagram, &payload);
        }
        Err(reason) => left_out.count(reason, packet.number),
    })?;
    let known = CorosyncFacts { flows, nodes, signature: signature.length(), encrypted };
    Ok(CaptureSurvey {
        start: start.unwrap_or_default(),
        link: transport.link(),
        left_out,
        known: Box::new(known),
    })
}

/// The evidence about which transport and port the nodes use.
#[derive(Default)]
struct TransportEvidence {
    /// The number of datagrams that went to each port.
    ports: BTreeMap<u16, u64>,
    knet: bool,
    totem: bool,
}

impl TransportEvidence {
    fn learn(&mut self, datagram: &CorosyncDatagram<'_>, payload: &CorosyncPayload) {
        *self.ports.entry(datagram.to.port()).or_default() += 1;
        self.knet |= matches!(payload, CorosyncPayload::Knet(_));
        self.totem |= matches!(payload, CorosyncPayload::Totem(_));
    }

    fn link(self) -> Option<LinkInfo> {
        let (port, _) = self.ports.into_iter().max_by_key(|(_, count)| *count)?;
        let transport = if self.totem && !self.knet { "udp" } else { "knet" };
        Some(LinkInfo::new("corosync", transport, port))
    }
}

/// The sessions between nodes. An end is the address at which a node listens.
type NodeSessions<'a> = SessionTable<'a, NodeEnd>;

/// An end of a session.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum NodeEnd {
    /// All nodes that send to a multicast group.
    All,
    /// A node, or a multicast group.
    At(SocketAddr),
}

/// Returns the details about both ends for a session's `open`.
fn details(nodes: &NodeAddresses, agent: NodeEnd, device: NodeEnd) -> Map {
    let name = |end: NodeEnd| match end {
        NodeEnd::All => "all nodes".to_owned(),
        NodeEnd::At(address) if NodeAddresses::is_group(address) => format!("{address}{GROUP_SUFFIX}"),
        NodeEnd::At(address) => match nodes.node_at(address) {
            Some(node) => format!("{address} node {node}"),
            None => address.to_string(),
        },
    };
    [("agent".to_owned(), name(agent).into()), ("device".to_owned(), name(device).into())]
        .into_iter()
        .collect()
}

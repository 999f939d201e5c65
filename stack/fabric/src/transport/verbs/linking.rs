//! Links the nodes over verbs: creates the queue pairs, publishes their numbers, and then connects them.

use std::net::UdpSocket;
use std::sync::Arc;

use super::address::{VerbsAddress, queue_pair_index};
use super::buffers::RegisteredMemory;
use super::completion::{CompletionChannel, CompletionQueue};
use super::device::{self, ProtectionDomain, SelectedPort};
use super::grh::GRH;
use super::hardware_counters::HardwareCounters;
use super::node::{NodeRoute, QueuePairEnd, VerbsResources, VerbsTransport};
use super::queue_pair::{AddressHandle, QueueDepths, QueuePair};
use super::relink::RelinkHandshake;
use super::side_channel::{self, SideChannel};
use super::slots::{PendingRequests, depth};
use super::{QueuePairService, RdmaEndpoint};
use crate::transport::{EndpointOptions, Error, NodeId, Transport, UnlinkedTransport, WaitMode};

/// The longest message. It is limited because each node keeps several buffers of this size for each other
/// node.
const MESSAGE_MAX: usize = 1 << 20;
/// The memory for receiving from one node. Buffers are used in turn, so more than a processor's cache would
/// make each message a cache miss.
const RECEIVE_MEMORY: usize = 512 << 10;
/// The memory for sending to one node. It is less than that for receiving, so that consecutive messages find
/// a buffer.
const SEND_MEMORY: usize = 256 << 10;
/// The least number of buffers, which applies to the longest messages.
const BUFFERS_MIN: usize = 8;
/// The number of nodes for which the one queue pair for datagrams has buffers. More would take too much
/// memory.
const NODES_AT_ONCE: usize = 8;

/// A node's end of a transport over verbs, before the others are known.
pub(crate) struct UnlinkedVerbs {
    address: String,
    service: QueuePairService,
    waiting: WaitMode,
    own: VerbsAddress,
    port: SelectedPort,
    pairs: Vec<QueuePair>,
    depths: QueueDepths,
    send_completions: Arc<CompletionQueue>,
    receive_completions: Arc<CompletionQueue>,
    channel: Arc<CompletionChannel>,
    domain: Arc<ProtectionDomain>,
    side_socket: Option<UdpSocket>,
}

pub(in crate::transport) fn open(
    service: QueuePairService,
    options: &EndpointOptions,
) -> Result<Box<dyn UnlinkedTransport>, Error> {
    Ok(Box::new(open_end(service, options, BUFFERS_MIN)?))
}

/// Opens this node's end, with buffers for `buffers_min` messages or more from each other node, however long they may be.
pub(crate) fn open_end(
    service: QueuePairService,
    options: &EndpointOptions,
    buffers_min: usize,
) -> Result<UnlinkedVerbs, Error> {
    let (context, port) = device::open(options)?;
    let domain = ProtectionDomain::new(&context)?;
    let channel = CompletionChannel::new(&context)?;
    let others = options.nodes.saturating_sub(1).max(1);
    // Connections need a queue pair for each other node. Datagrams share one, and must fit into one packet.
    let (pairs, message) = match service {
        QueuePairService::Connected => (others, options.message.clamp(1, MESSAGE_MAX)),
        QueuePairService::Datagram => {
            (1, options.message.clamp(1, usize::try_from(port.mtu).unwrap_or(MESSAGE_MAX)))
        }
    };
    let depths = depths(&context, message, buffers_min, others, pairs);
    let send_completions = CompletionQueue::new(&channel, depths.send * pairs + 1)?;
    let receive_completions = CompletionQueue::new(&channel, depths.receive * pairs + 1)?;
    let pairs: Vec<_> = (0..pairs)
        .map(|_| QueuePair::new(&domain, service, [&send_completions, &receive_completions], depths))
        .collect::<Result<_, _>>()?;
    let side_socket = match service {
        QueuePairService::Connected => Some(side_channel::open(options.ip)?),
        QueuePairService::Datagram => None,
    };
    let own = VerbsAddress {
        calls: side_socket.as_ref().map(|(_, address)| *address),
        ..VerbsAddress::new(service, &port, message, pairs.iter().map(QueuePair::number).collect())
    };
    let address = own.to_string();
    let waiting = options.waiting;
    let side_socket = side_socket.map(|(socket, _)| socket);
    Ok(UnlinkedVerbs {
        address,
        service,
        waiting,
        own,
        port,
        pairs,
        depths,
        send_completions,
        receive_completions,
        channel,
        domain,
        side_socket,
    })
}

/// Returns as many work requests and buffers for each queue pair as the memory and the device allow.
///
/// `message` is the size of a buffer in bytes, `others` the number of other nodes, and `pairs` the number of
/// queue pairs.
fn depths(
    context: &device::DeviceContext,
    message: usize,
    buffers_min: usize,
    others: usize,
    pairs: usize,
) -> QueueDepths {
    // All queue pairs share the completion queues, each of which has one spare entry.
    let device_limit = context.attributes().map_or(128, |attributes| {
        let per_pair = usize::try_from(attributes.max_cqe).unwrap_or(0) / pairs;
        per_pair.saturating_sub(1).min(usize::try_from(attributes.max_qp_wr).unwrap_or(0)).max(1)
    });
    // A single queue pair receives from all other nodes, so it needs buffers for several of them.
    let senders = if pairs == 1 { others.min(NODES_AT_ONCE) } else { 1 };
    QueueDepths {
        send: depth(message, SEND_MEMORY, buffers_min / 2, 128).min(device_limit),
        receive: (depth(message, RECEIVE_MEMORY, buffers_min, 256) * senders).min(device_limit),
    }
}

impl UnlinkedVerbs {
    /// Connects the queue pairs. The caller must not send before all nodes have done so, or a datagram would
    /// be lost.
    pub(crate) fn into_transport(self, own: NodeId, addresses: &[String]) -> Result<VerbsTransport, Error> {
        let nodes: Vec<VerbsAddress> = addresses.iter().map(|text| text.parse()).collect::<Result<_, _>>()?;
        self.check(own, &nodes)?;
        let key = nodes.first().map_or(0, |first| first.key);
        // These limits must suit every node.
        let limit = nodes.iter().map(|node| node.message).min().unwrap_or(0);
        let piece = nodes.iter().map(|node| node.mtu).min().unwrap_or(0);
        let header = if self.service == QueuePairService::Datagram { GRH } else { 0 };
        let incoming = RegisteredMemory::new(
            &self.domain,
            self.depths.receive * self.pairs.len(),
            self.own.message + header,
        )?;
        // There is one slot more than work requests, so a slot is free whenever a queue pair has room.
        let outgoing =
            RegisteredMemory::new(&self.domain, self.depths.send * self.pairs.len() + 1, self.own.message)?;
        let routes = self.routes(own, &nodes)?;
        let counters = HardwareCounters::new(&self.domain.context.name, self.port.number);
        let mut ends = Vec::new();
        for (index, pair) in self.pairs.into_iter().enumerate() {
            // There is a queue pair for each node in order, except for this one.
            let node = if index < own { index } else { index + 1 };
            let theirs = nodes.get(node).and_then(|peer| peer.queue_pair(queue_pair_index(own, node)));
            // Datagrams have no connection to restore, and a spare queue pair has no node.
            let relink = match (self.service, self.own.queue_pair(index), theirs) {
                (QueuePairService::Connected, Some(ours), Some(theirs)) => {
                    Some(RelinkHandshake::connected(ours, theirs))
                }
                _ => None,
            };
            ends.push(QueuePairEnd::new(
                pair,
                node,
                relink,
                PendingRequests::new(self.depths.send, self.own.message),
            ));
        }
        let side_addresses = nodes.iter().map(|node| node.calls).collect::<Option<Vec<_>>>();
        let side_channel =
            self.side_socket.zip(side_addresses).map(|(socket, nodes)| SideChannel::new(socket, nodes));
        let mut verbs = VerbsTransport::new(VerbsResources {
            service: self.service,
            waiting: self.waiting,
            own,
            port: self.port,
            key,
            packet: self.own.packet,
            limit,
            piece: usize::try_from(piece).unwrap_or(0),
            depths: self.depths,
            ends,
            routes,
            outgoing,
            incoming,
            send_completions: self.send_completions,
            receive_completions: self.receive_completions,
            channel: self.channel,
            counters,
            nodes,
            side_channel,
            domain: self.domain,
        });
        verbs.start()?;
        Ok(verbs)
    }

    /// Returns the route to each node, and `None` for this one.
    fn routes(&self, own: NodeId, nodes: &[VerbsAddress]) -> Result<Vec<Option<NodeRoute>>, Error> {
        let mut routes = Vec::new();
        for (number, node) in nodes.iter().enumerate() {
            let route = match self.service {
                _ if number == own => None,
                QueuePairService::Connected => {
                    Some(NodeRoute { end_index: queue_pair_index(number, own), address_handle: None })
                }
                QueuePairService::Datagram => {
                    let queue = node.queues.first().copied().unwrap_or(0);
                    let handle = AddressHandle::new(&self.domain, &self.port, node, queue)?;
                    Some(NodeRoute { end_index: 0, address_handle: Some(handle) })
                }
            };
            routes.push(route);
        }
        Ok(routes)
    }

    /// Checks that the addresses of the nodes fit each other and this node.
    fn check(&self, own: NodeId, nodes: &[VerbsAddress]) -> Result<(), Error> {
        if nodes.get(own) != Some(&self.own) {
            return Err(Error::Unfit(format!(
                "the address given for node {own} is not the address that this node announced"
            )));
        }
        for (number, node) in nodes.iter().enumerate() {
            self.own.check_reaches(node)?;
            let queues = match self.service {
                QueuePairService::Connected => nodes.len() - 1,
                QueuePairService::Datagram => 1,
            };
            let lacks_side_channel = self.service == QueuePairService::Connected && node.calls.is_none();
            if node.service != self.service || node.queues.len() < queues || lacks_side_channel {
                return Err(Error::Unfit(format!(
                    "node {number} was opened with different settings: {node}"
                )));
            }
        }
        if self.service == QueuePairService::Connected && self.pairs.len() + 1 < nodes.len() {
            return Err(Error::Unfit(format!(
                "{} nodes are more than this node was opened for",
                nodes.len()
            )));
        }
        Ok(())
    }
}

impl UnlinkedTransport for UnlinkedVerbs {
    fn address(&self) -> &str {
        &self.address
    }

    fn endpoint(&self) -> Option<RdmaEndpoint> {
        Some(RdmaEndpoint::new(&self.domain.context.name, &self.port))
    }

    fn link(self: Box<Self>, own: NodeId, addresses: &[String]) -> Result<Box<dyn Transport>, Error> {
        Ok(Box::new(self.into_transport(own, addresses)?))
    }
}

//! The transports, which carry messages between the nodes of a fabric.
//!
//! Each node opens its end ([`TransportKind::open`]) and gets an address. The caller distributes the addresses, and
//! then each node links its end ([`UnlinkedTransport::link`]). Every transport preserves the boundaries of messages.
//!
//! Nothing here waits for another node without a limit. What cannot be sent now is queued or dropped, as
//! [`DeliveryGuarantees`] say, and counted.

mod batch;
pub(crate) mod ipoib;
mod kind;
mod multicast;
pub(crate) mod socket;
mod tcp;
pub(crate) mod udp;
pub(crate) mod verbs;
mod wait;

use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use kind::TransportKind;
pub(crate) use tcp::TcpBundle;
pub use verbs::{MemoryOrder, RdmaEndpoint, RdmaOperation, RdmaPriority};

/// The number of a node, which is its index in the list of addresses.
pub type NodeId = usize;

/// The destination of a message.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Destination {
    /// One other node.
    Node(NodeId),
    /// Every other node. Never the sender itself.
    Others,
}

/// The way in which a node waits for a message.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum WaitMode {
    /// The node sleeps until the kernel wakes it, which leaves the processor free.
    Events,
    /// The node polls, which keeps a processor busy.
    Polled,
}

impl WaitMode {
    /// Returns a short name for reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Events => "events",
            Self::Polled => "polled",
        }
    }
}

/// The parameters with which a node opens its end of a transport.
#[derive(Clone, Debug)]
pub struct EndpointOptions {
    /// The interface's address.
    pub ip: IpAddr,
    /// The interface to which IP sockets are bound. Without one, the routes choose it.
    pub interface: Option<String>,
    /// The number of nodes.
    pub nodes: usize,
    /// The longest message that will be sent, in bytes.
    pub message: usize,
    /// How messages are awaited.
    pub waiting: WaitMode,
    /// The name of the RDMA device. The default is the first that reaches `ip`.
    pub device: Option<String>,
    /// The port of that device. The default is the one below the interface, or else the first that reaches `ip`.
    pub port: Option<u32>,
    /// The priority of RDMA packets.
    pub priority: RdmaPriority,
}

/// The message sizes that a transport can carry.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct TransportLimits {
    /// The longest message, in bytes.
    pub message: usize,
    /// The longest message that travels in one packet, if the transport reports that. It fragments longer
    /// ones.
    pub piece: Option<usize>,
    /// The longest message that is passed to the device inside its work request, or 0 if none is.
    pub inline: usize,
}

/// The delivery guarantees of a transport.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct DeliveryGuarantees {
    /// A message arrives unless the link is lost.
    pub reliable: bool,
    /// Messages of one node arrive in the order in which it sent them.
    pub ordered: bool,
    /// A message to all is sent once, and the fabric copies it.
    pub multicast: bool,
}

/// The counters of losses and retries since a transport was linked.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct TransportCounters {
    /// Messages that arrived and found no buffer.
    pub dropped: u64,
    /// Messages that were not sent because a node did not accept them.
    pub refused: u64,
    /// Receiver not ready: the device at the other end had no buffer posted.
    pub rnr: u64,
    /// Whether the device has no counter for that, so that `rnr` means nothing.
    #[serde(default)]
    pub is_rnr_unknown: bool,
    /// Segments that the transport's own connections retransmitted.
    pub retransmits: u64,
    /// Whether the kernel has not told that for some connection.
    #[serde(default)]
    pub are_retransmits_unknown: bool,
    /// The node to which most of them went, with their number.
    #[serde(default)]
    pub worst_receiver: Option<(NodeId, u64)>,
    /// Packets that its RDMA port retransmitted, for any program.
    #[serde(default)]
    pub port_retransmits: u64,
    /// Whether the transport can retransmit, but the device has no known counter for that.
    #[serde(default)]
    pub are_port_retransmits_unknown: bool,
    /// Links that were lost and reconnected.
    pub reconnects: u64,
}

/// The sender and the length of a received message.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ReceivedMessage {
    /// The sender.
    pub from: NodeId,
    /// Its length. The message is at the start of the buffer.
    pub bytes: usize,
}

/// The reason why a transport or a benchmark failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// This machine has no device for it.
    #[error("no RDMA device: {0}")]
    NoDevice(String),
    /// A message or address does not fit the transport.
    #[error("{0}")]
    Unfit(String),
    /// A stop was requested.
    #[error("interrupted")]
    Stopped,
    /// The system refused.
    #[error("{what}: {source}")]
    System {
        /// The operation that failed.
        what: String,
        /// The system's error.
        source: std::io::Error,
    },
}

impl Error {
    /// Returns a function for `map_err` that names the failed operation.
    pub(crate) fn system<E: Into<std::io::Error>>(what: impl Into<String>) -> impl FnOnce(E) -> Self {
        move |source| Self::System { what: what.into(), source: source.into() }
    }
}

/// A node's end of a transport, before the other nodes are known.
pub trait UnlinkedTransport {
    /// Returns the address at which the others reach it. It is one word, to be passed on unchanged.
    fn address(&self) -> &str;

    /// Returns the RDMA port that it has opened.
    fn endpoint(&self) -> Option<RdmaEndpoint> {
        None
    }

    /// Links it with the others. All nodes do so at the same time.
    ///
    /// # Errors
    /// An address does not belong to this transport, or a node cannot be reached.
    fn link(self: Box<Self>, own: NodeId, addresses: &[String]) -> Result<Box<dyn Transport>, Error>;
}

/// A node's end of a linked transport, which sends and receives messages.
pub trait Transport {
    /// Sends a message. It may still be in flight when this returns.
    ///
    /// # Errors
    /// The message is too long, or the system failed. An unreachable node is no error.
    fn send(&mut self, to: Destination, message: &[u8]) -> Result<(), Error>;

    /// Sends several messages to one node, with as few system calls as the transport allows. It waits for `timeout` at most until
    /// they have left this process, because a stream must not get ahead of the fabric.
    ///
    /// # Errors
    /// As [`send`](Self::send).
    fn send_burst(&mut self, to: NodeId, messages: &[&[u8]], _timeout: Duration) -> Result<(), Error> {
        messages.iter().try_for_each(|message| self.send(Destination::Node(to), message))
    }

    /// Receives the next message into the buffer, and cuts it if it is longer. Returns `None` if none arrived
    /// within `timeout`, which the kernel may extend by some milliseconds.
    ///
    /// # Errors
    /// The system failed.
    fn receive(&mut self, buffer: &mut [u8], timeout: Duration) -> Result<Option<ReceivedMessage>, Error>;

    /// Returns the sizes that it can carry.
    fn limits(&self) -> TransportLimits;

    /// Returns its delivery guarantees.
    fn guarantees(&self) -> DeliveryGuarantees;

    /// Returns its losses and retries so far.
    fn counters(&self) -> TransportCounters;
}

/// Checks the length of a message for [`Transport::send`].
fn check_length(message: &[u8], limit: usize) -> Result<(), Error> {
    let bytes = message.len();
    if bytes <= limit {
        return Ok(());
    }
    Err(Error::Unfit(format!(
        "a message of {bytes} bytes is too long: this transport carries at most {limit}"
    )))
}

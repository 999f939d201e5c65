//! A sans-I/O token ring with ordered multicast. It produces the traffic that a cluster engine puts on its
//! fabric.
//!
//! It follows Y. Amir, L. E. Moser, P. M. Melliar-Smith, D. A. Agarwal and P. Ciarfella, "The Totem
//! single-ring ordering and membership protocol", ACM Transactions on Computer Systems 13(4), 1995, as
//! corosync does. It leaves out encryption, and safe delivery as a service of its own; instead it reports
//! when a message is stable. It does not use corosync's wire format, because the traffic is compared and not
//! the bytes.
//!
//! A [`RingNode`] takes packets and the time, and returns what to send, what to deliver, and who is in the ring.

mod history;
mod join;
mod node;
mod operate;
mod reassembly;
mod recover;
mod wire;

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::transport::{Destination, NodeId};

pub use node::RingNode;
pub use wire::{MalformedPacket, OVERHEAD, RingPacket};

/// The timeouts of the ring protocol.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RingTimeouts {
    /// The time without a token after which the ring counts as broken (corosync.conf(5), `token`).
    pub token: Duration,
    /// The time after which a token is sent again if no node was seen to receive it.
    pub retransmit: Duration,
    /// The interval between the joins of a node that looks for others.
    pub join: Duration,
    /// The time after which a node that has not agreed counts as failed.
    pub consensus: Duration,
    /// The interval at which a ring announces itself to other rings.
    pub merge: Duration,
}

impl RingTimeouts {
    /// Derives all timeouts from the token timeout, in corosync's proportions (corosync.conf(5)): four
    /// retransmissions before a loss, and consensus after 1.2 times as long. Joins are at least as frequent
    /// as retransmissions, so that short timeouts stay short.
    #[must_use]
    pub fn from_token_timeout(token: Duration) -> Self {
        let retransmit = token.mul_f64(1.0 / 4.2);
        Self {
            token,
            retransmit,
            join: retransmit.min(Duration::from_millis(50)),
            consensus: token.mul_f64(1.2),
            merge: Duration::from_millis(200),
        }
    }
}

/// The settings of a ring: timeouts, flow control and packet size.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RingConfig {
    /// The timeouts.
    pub timeouts: RingTimeouts,
    /// The most messages that a node sends while it has the token (corosync.conf(5), `max_messages`).
    pub max_messages: u32,
    /// The most messages that all nodes together send in one rotation (corosync.conf(5), `window_size`).
    pub window: u32,
    /// The longest packet that the transport carries, in bytes.
    pub packet: usize,
}

impl RingConfig {
    /// Creates settings with corosync's flow control and this token timeout.
    #[must_use]
    pub fn new(token: Duration, packet: usize) -> Self {
        Self { timeouts: RingTimeouts::from_token_timeout(token), max_messages: 17, window: 50, packet }
    }
}

/// The identifier of a ring: a sequence number, and the node that formed it.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
pub struct RingId {
    /// A number that is higher than that of every ring that any member knew.
    pub seq: u64,
    /// The node that formed it.
    pub by: NodeId,
}

/// An action or an event that a node hands to its caller.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum RingOutput {
    /// A packet to send. Packets must be sent in the order of the outputs.
    Send(Destination, Vec<u8>),
    /// A message to deliver, in the same order on every node.
    Deliver(DeliveredMessage),
    /// Every member has received this node's messages up to and including this number.
    Stable(u64),
    /// The members of the ring have changed.
    Members(RingId, BTreeSet<NodeId>),
    /// The token has arrived. The duration is the time since the previous one in this ring, if any.
    Token(Option<Duration>),
}

/// A message that was delivered.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DeliveredMessage {
    /// The sender.
    pub from: NodeId,
    /// Its due time, in nanoseconds of the sender's clock.
    pub born: u64,
    /// Its content.
    pub payload: Vec<u8>,
}

/// The phase of the protocol that a node is in.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum RingPhase {
    /// It looks for others.
    Gather,
    /// All nodes agree on the members, and wait for the new ring.
    Commit,
    /// The new ring exists, and its members exchange the remaining messages of the previous one.
    Recover,
    /// The ring is in normal operation.
    Operate,
}

/// The statistics of a ring node.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct RingStatistics {
    /// Tokens received.
    pub tokens: u64,
    /// Tokens that this node sent again.
    pub token_retransmits: u64,
    /// Times that the token was lost.
    pub token_losses: u64,
    /// Data packets that this node sent, without retransmissions.
    pub sent: u64,
    /// Data packets that this node retransmitted for others.
    pub retransmits: u64,
    /// Messages that this node delivered.
    pub delivered: u64,
    /// Rings that this node has been in.
    pub rings: u64,
    /// Packets that could not be parsed.
    pub malformed: u64,
    /// Messages that no member of a new ring had.
    pub lost: u64,
    /// How often a packet was missing here when the token arrived.
    #[serde(default)]
    pub missed: u64,
}

impl RingStatistics {
    /// Returns the counts since `start`.
    #[must_use]
    pub fn since(self, start: Self) -> Self {
        Self {
            tokens: self.tokens - start.tokens,
            token_retransmits: self.token_retransmits - start.token_retransmits,
            token_losses: self.token_losses - start.token_losses,
            sent: self.sent - start.sent,
            retransmits: self.retransmits - start.retransmits,
            delivered: self.delivered - start.delivered,
            rings: self.rings - start.rings,
            malformed: self.malformed - start.malformed,
            lost: self.lost - start.lost,
            missed: self.missed - start.missed,
        }
    }
}

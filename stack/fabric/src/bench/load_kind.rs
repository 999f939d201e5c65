//! The kinds of traffic that the benchmark measures.

use serde::{Deserialize, Serialize};

/// The kind of traffic that a case measures.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum LoadKind {
    /// One node sends a message, and the other sends it back.
    PingPong,
    /// One node sends, and the other counts.
    Stream,
    /// The token ring.
    Ring,
    /// corosync's own cpgbench, on the first node of a ring of corosync.
    Cpgbench,
    /// Each of two nodes waits for the other's RDMA write, and writes back.
    WriteLatency,
    /// One node reads the other's memory, once at a time.
    ReadLatency,
    /// One node writes into the other's memory as fast as it can.
    WriteStream,
    /// One node reads the other's memory as fast as it can.
    ReadStream,
    /// The requests and replies of a lock manager among all nodes.
    Locks,
    /// The messages of a recording, each from its sender straight to its receiver.
    Replay,
}

/// What tells a case from the other cases of its transport.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct CaseKey {
    pub(crate) load: LoadKind,
    pub(crate) bytes: usize,
    pub(crate) offer: Option<String>,
}

impl LoadKind {
    /// Returns whether all nodes take part, and not only a pair.
    pub(crate) fn is_of_all_nodes(self) -> bool {
        matches!(self, Self::Ring | Self::Locks | Self::Replay | Self::Cpgbench)
    }

    /// Returns its name for people.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::PingPong => "ping-pong",
            Self::Stream => "stream",
            Self::Ring => "ring",
            Self::Cpgbench => "cpgbench",
            Self::WriteLatency => "write latency",
            Self::ReadLatency => "read latency",
            Self::WriteStream => "write stream",
            Self::ReadStream => "read stream",
            Self::Locks => "locks",
            Self::Replay => "replay",
        }
    }
}

/// Returns the `offer` of a stream over this number of queue pairs.
pub(super) fn queue_pairs_variant(count: usize) -> Option<String> {
    (count > 1).then(|| format!("{count} queue pairs"))
}

/// Returns the `offer` of a stream over this number of TCP connections.
pub(super) fn connections_variant(count: usize) -> String {
    format!("{count} connections")
}

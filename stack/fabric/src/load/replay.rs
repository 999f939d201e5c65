//! Sends recorded messages from node to node, and measures when they arrive. Streams keep their times, and
//! requests and replies wait for each other.

mod node;
mod rules;
mod schedule;
#[cfg(test)]
mod tests;
mod turns;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::LoadControl;
use crate::measure::{self, LatencyHistogram, ResourceUsage};
use crate::transport::{Destination, Error, NodeId, Transport, TransportCounters};
use node::{HEADER_BYTES, PIECE_BYTES_MAX, PieceHeader, ReplayNode, ReplayPiece};
pub use rules::{SendRule, TransferStep, send_rules};

/// The most pieces that are received between two that are sent.
const RECEIVES_MAX: usize = 64;
/// The sleep in a pause. It uses the timeout of a socket, which is late by milliseconds.
const LONG_SLEEP: Duration = Duration::from_millis(128);
/// The longest sleep that ends on time.
const EXACT_SLEEP_MAX: Duration = Duration::from_millis(15);
/// The least time between two reports that the node is busy, in nanoseconds.
const BUSY_INTERVAL_NS: u64 = 500_000_000;

/// A recorded message between two nodes.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Serialize)]
pub struct RecordedTransfer {
    /// Its time in seconds from the start. A list is sorted by it.
    pub seconds: f64,
    /// The node that begins it.
    pub from: NodeId,
    /// The other node.
    pub to: NodeId,
    /// Its size in bytes.
    pub bytes: usize,
    /// Whether `from` asks for the bytes, and `to` sends them.
    pub is_read: bool,
    /// When the bytes of a read had come, if the recording shows it.
    pub answered: Option<f64>,
    /// The number of its connection in the recording, which is the same in both directions.
    pub connection: u32,
}

impl RecordedTransfer {
    /// Returns the node that the bytes come from.
    fn source(&self) -> NodeId {
        if self.is_read { self.to } else { self.from }
    }
}

/// Returns the size of the longest piece of these messages.
pub(crate) fn longest_piece(transfers: &[RecordedTransfer]) -> usize {
    let longest = transfers.iter().map(|transfer| transfer.bytes).max().unwrap_or_default();
    longest.clamp(HEADER_BYTES, PIECE_BYTES_MAX)
}

/// The part of one node in a replay.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct ReplayLoad {
    /// This node.
    pub own: NodeId,
    /// The offset from this machine's clock to that of the first node, in nanoseconds.
    pub clock: i64,
    /// Whether the transport sends again what is lost.
    pub is_reliable: bool,
    /// The messages from and to this node, each with its place in the recording.
    pub messages: Vec<(usize, RecordedTransfer, SendRule)>,
}

impl ReplayLoad {
    /// Selects the part of one node. `rules` has the rule of each message.
    pub(crate) fn new(
        own: NodeId,
        clock: i64,
        is_reliable: bool,
        transfers: &[RecordedTransfer],
        rules: &[SendRule],
    ) -> Self {
        let mut messages = Vec::new();
        for (number, (transfer, rule)) in transfers.iter().zip(rules).enumerate() {
            if transfer.from == own {
                messages.push((number, *transfer, rule.clone()));
            } else if transfer.to == own {
                messages.push((number, *transfer, SendRule::default()));
            }
        }
        Self { own, clock, is_reliable, messages }
    }
}

/// What a node reports during a replay.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ReplayEvent {
    /// It still sends or receives, or will.
    Busy,
    /// It has sent and received all its messages.
    Complete,
}

/// The result of a replay on one node.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct ReplayResult {
    /// For each message that has arrived whole, the time since it was due.
    pub times: LatencyHistogram,
    /// The total size of those messages in bytes.
    pub bytes: usize,
    /// The seconds from the start until the last of them had arrived.
    pub seconds: f64,
    /// The processor time that the node used.
    pub usage: ResourceUsage,
    /// The transport's error counters.
    pub counters: TransportCounters,
}

/// The replay on one node, with its clock and its transport.
pub(crate) struct ReplayRun {
    clock: i64,
    /// The start on the first node's clock, in nanoseconds.
    start: u64,
    node: ReplayNode,
    buffer: Vec<u8>,
}

impl ReplayRun {
    pub(crate) fn new(load: &ReplayLoad) -> Self {
        Self { clock: load.clock, start: 0, node: ReplayNode::new(load), buffer: vec![0x5A; PIECE_BYTES_MAX] }
    }

    /// Runs until it is stopped, because a transport sends what it has queued only while it is used.
    ///
    /// # Errors
    /// The transport failed.
    pub(crate) fn run(
        mut self,
        transport: &mut dyn Transport,
        start: u64,
        control: &LoadControl,
        on_event: &mut dyn FnMut(ReplayEvent),
    ) -> Result<ReplayResult, Error> {
        self.start = start;
        let usage = ResourceUsage::now();
        let mut woke_at = self.elapsed().unwrap_or_default();
        let mut reported_at = 0;
        let mut is_complete = false;

        while !control.is_stopped() {
            if let Some(now) = self.elapsed() {
                self.node.queue_due(now, woke_at);
            }
            let piece = self.node.next_piece(transport.limits().message);
            if let Some(piece) = piece {
                self.send(transport, piece)?;
            }
            let sleep = if piece.is_some() { Duration::ZERO } else { self.time_to_next() };
            let is_idle = !self.node.has_queued() && !sleep.is_zero();
            let has_received = self.receive(transport, sleep)?;

            let now = self.elapsed().unwrap_or_default();
            if is_idle {
                woke_at = now;
            }
            // After a slow link, a pause may reach beyond the end of the recording.
            let is_busy = piece.is_some() || has_received || is_idle && self.node.next_time().is_some();
            if is_busy && now.saturating_sub(reported_at) > BUSY_INTERVAL_NS {
                reported_at = now;
                on_event(ReplayEvent::Busy);
            }
            if !is_complete && self.node.is_complete() {
                is_complete = true;
                on_event(ReplayEvent::Complete);
            }
        }
        Ok(ReplayResult {
            usage: ResourceUsage::now().since(usage),
            counters: transport.counters(),
            ..self.node.result
        })
    }

    fn now(&self) -> u64 {
        measure::now().saturating_add_signed(self.clock)
    }

    /// Returns the nanoseconds since the start, or `None` before it.
    fn elapsed(&self) -> Option<u64> {
        self.now().checked_sub(self.start)
    }

    fn time_to_next(&self) -> Duration {
        let Some(next) = self.node.next_time() else { return LONG_SLEEP };
        let left = Duration::from_nanos(self.start.saturating_add(next).saturating_sub(self.now()));
        if left > LONG_SLEEP + EXACT_SLEEP_MAX { LONG_SLEEP } else { left.min(EXACT_SLEEP_MAX) }
    }

    fn send(&mut self, transport: &mut dyn Transport, piece: ReplayPiece) -> Result<(), Error> {
        self.buffer[..HEADER_BYTES].copy_from_slice(&piece.header.to_bytes());
        transport.send(Destination::Node(piece.peer), &self.buffer[..piece.bytes])
    }

    /// Waits for a piece, or without a timeout takes those that are there. Returns whether there was any.
    fn receive(&mut self, transport: &mut dyn Transport, timeout: Duration) -> Result<bool, Error> {
        let most = if timeout.is_zero() { RECEIVES_MAX } else { 1 };
        for count in 0..most {
            let Some(got) = transport.receive(&mut self.buffer, timeout)? else { return Ok(count > 0) };
            let Some(header) = self.buffer.get(..got.bytes).and_then(PieceHeader::parse) else { continue };
            let piece = ReplayPiece { peer: got.from, header, bytes: got.bytes };
            if let Some(credit) = self.node.handle_piece(piece, self.elapsed().unwrap_or_default()) {
                self.send(transport, credit)?;
            }
        }
        Ok(true)
    }
}

//! The replay on one node, without I/O: which piece to send next, and what a piece that arrives means.

use std::collections::{HashMap, VecDeque};

use super::schedule::{DueWork, SendSchedule};
use super::{ReplayLoad, ReplayResult};
use crate::load::ring::seconds;
use crate::transport::NodeId;

/// Each piece of a message begins with the message's number and the time at which it was due.
pub(super) const HEADER_BYTES: usize = 12;
pub(super) const PIECE_BYTES_MAX: usize = 64 << 10;
/// The most bytes in flight to one node over a reliable transport, which drops what its queue cannot hold.
const WINDOW_BYTES: usize = 4 << 20;
/// After this many bytes the receiver sends a credit, which opens the window again.
const CREDIT_BYTES: usize = WINDOW_BYTES / 8;

/// What a piece is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum PieceHeader {
    /// A part of a message, or the request of a read.
    Part {
        number: usize,
        due: u64,
    },
    Credit,
    /// The question whether this message was sent.
    Question(usize),
    Answer {
        number: usize,
        was_sent: bool,
    },
}

impl PieceHeader {
    // These stand in the place of a message's number.
    const CREDIT: u32 = u32::MAX;
    const QUESTION: u32 = u32::MAX - 1;
    const WAS_SENT: u32 = u32::MAX - 2;
    const NOT_YET: u32 = u32::MAX - 3;

    pub(super) fn parse(piece: &[u8]) -> Option<Self> {
        let (number, rest) = piece.split_first_chunk()?;
        let value = u64::from_be_bytes(*rest.first_chunk()?);
        Some(match u32::from_be_bytes(*number) {
            Self::CREDIT => Self::Credit,
            Self::QUESTION => Self::Question(value.try_into().ok()?),
            kind @ (Self::WAS_SENT | Self::NOT_YET) => {
                Self::Answer { number: value.try_into().ok()?, was_sent: kind == Self::WAS_SENT }
            }
            number => Self::Part { number: number.try_into().ok()?, due: value },
        })
    }

    pub(super) fn to_bytes(self) -> [u8; HEADER_BYTES] {
        let (number, value) = match self {
            Self::Part { number, due } => (number.try_into().unwrap_or(Self::NOT_YET), due),
            Self::Credit => (Self::CREDIT, 0),
            Self::Question(number) => (Self::QUESTION, number as u64),
            Self::Answer { number, was_sent: true } => (Self::WAS_SENT, number as u64),
            Self::Answer { number, was_sent: false } => (Self::NOT_YET, number as u64),
        };
        let mut bytes = [0; HEADER_BYTES];
        bytes[..4].copy_from_slice(&number.to_be_bytes());
        bytes[4..].copy_from_slice(&value.to_be_bytes());
        bytes
    }
}

/// A piece, or in the queue all pieces of a message that are left.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReplayPiece {
    /// The other node.
    pub(super) peer: NodeId,
    pub(super) header: PieceHeader,
    /// The size with the header.
    pub(super) bytes: usize,
}

enum Expected {
    Message { bytes: usize, left: usize },
    ReadRequest { bytes: usize },
}

/// The bytes between this node and another for which no credit has been given yet.
#[derive(Default)]
struct Window {
    sent: usize,
    received: usize,
}

/// The state of one node. Times are nanoseconds from the start.
pub(super) struct ReplayNode {
    is_reliable: bool,
    schedule: SendSchedule,
    queue: VecDeque<ReplayPiece>,
    expected: HashMap<usize, Expected>,
    windows: HashMap<NodeId, Window>,
    pub(super) result: ReplayResult,
}

impl ReplayNode {
    pub(super) fn new(load: &ReplayLoad) -> Self {
        let mut expected = HashMap::new();
        for &(number, transfer, _) in &load.messages {
            let bytes = transfer.bytes;
            if transfer.source() != load.own {
                expected.insert(number, Expected::Message { bytes, left: bytes });
            } else if transfer.is_read {
                expected.insert(number, Expected::ReadRequest { bytes });
            }
        }

        Self {
            is_reliable: load.is_reliable,
            schedule: SendSchedule::new(load),
            queue: VecDeque::new(),
            expected,
            windows: HashMap::new(),
            result: ReplayResult::default(),
        }
    }

    /// Returns whether it has sent and received all its messages.
    pub(super) fn is_complete(&self) -> bool {
        self.schedule.is_finished() && self.queue.is_empty() && self.expected.is_empty()
    }

    pub(super) fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Returns when something may next be due.
    pub(super) fn next_time(&self) -> Option<u64> {
        self.schedule.next_time()
    }

    /// Queues what is due. Waiting behind other messages counts against the transport, but a timer that wakes
    /// the node late does not: it would hide the few microseconds by which transports differ.
    pub(super) fn queue_due(&mut self, now: u64, woke_at: u64) {
        while let Some(work) = self.schedule.poll(now) {
            match work {
                DueWork::Message { number, transfer, due } => {
                    let header = PieceHeader::Part { number, due: due.max(woke_at) };
                    self.push(transfer.to, header, if transfer.is_read { 0 } else { transfer.bytes });
                }
                DueWork::Question { number, to } => self.push(to, PieceHeader::Question(number), 0),
            }
        }
    }

    fn push(&mut self, peer: NodeId, header: PieceHeader, bytes: usize) {
        self.queue.push_back(ReplayPiece { peer, header, bytes });
    }

    /// Returns the next piece, of at most `limit` bytes, if one can be sent.
    pub(super) fn next_piece(&mut self, limit: usize) -> Option<ReplayPiece> {
        let next = self.queue.front_mut()?;
        let window = self.windows.entry(next.peer).or_default();
        if self.is_reliable && window.sent >= WINDOW_BYTES {
            return None;
        }

        let piece =
            ReplayPiece { bytes: next.bytes.min(limit).clamp(HEADER_BYTES, PIECE_BYTES_MAX), ..*next };
        window.sent = window.sent.saturating_add(piece.bytes);
        next.bytes = next.bytes.saturating_sub(piece.bytes);
        self.queue.pop_front_if(|next| next.bytes == 0);
        Some(piece)
    }

    /// Takes a piece. Returns a credit if one is due, which must not wait in the queue for a closed window.
    pub(super) fn handle_piece(&mut self, piece: ReplayPiece, now: u64) -> Option<ReplayPiece> {
        let ReplayPiece { peer, header, bytes } = piece;
        match header {
            PieceHeader::Credit => {
                let window = self.windows.entry(peer).or_default();
                window.sent = window.sent.saturating_sub(CREDIT_BYTES);
                return None;
            }
            PieceHeader::Part { number, due } => self.handle_part(piece, number, due, now),
            PieceHeader::Question(number) => {
                self.push(
                    peer,
                    PieceHeader::Answer { number, was_sent: !self.schedule.is_planned(number) },
                    0,
                );
            }
            PieceHeader::Answer { number, was_sent } => {
                self.schedule.handle_answer(peer, number, was_sent, now)
            }
        }

        let window = self.windows.entry(peer).or_default();
        window.received = window.received.saturating_add(bytes);
        if !self.is_reliable || window.received < CREDIT_BYTES {
            return None;
        }
        window.received -= CREDIT_BYTES;
        Some(ReplayPiece { peer, header: PieceHeader::Credit, bytes: HEADER_BYTES })
    }

    fn handle_part(&mut self, piece: ReplayPiece, number: usize, due: u64, now: u64) {
        self.schedule.handle_part(piece.peer, now);
        match self.expected.remove(&number) {
            Some(Expected::ReadRequest { bytes }) => self.push(piece.peer, piece.header, bytes),
            Some(Expected::Message { bytes, left }) if left > piece.bytes => {
                self.expected.insert(number, Expected::Message { bytes, left: left - piece.bytes });
            }
            Some(Expected::Message { bytes, .. }) => {
                self.result.times.record(now.saturating_sub(due));
                self.result.bytes += bytes;
                self.result.seconds = seconds(now);
                self.schedule.handle_arrival(number, now);
            }
            None => {}
        }
    }
}

//! A node of the ring, which passes each packet and timeout to the right phase of the protocol.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use super::history::PacketHistory;
use super::join::GatherState;
use super::reassembly::MessageAssembler;
use super::recover::RecoveryState;
use super::wire::{DataPacket, OVERHEAD, RingPacket};
use super::{RingConfig, RingId, RingOutput, RingPhase, RingStatistics};
use crate::transport::{Destination, NodeId};

/// The most packets that may be sent in one rotation. More could exceed what members keep for each other.
const WIDEST: u32 = 128;

/// The state machine of one ring node. Its time may start at any instant, but must never go back.
#[derive(Debug)]
pub struct RingNode {
    pub(super) own: NodeId,
    pub(super) config: RingConfig,
    pub(super) state: PhaseState,
    /// The highest ring number that any node is known to have seen.
    pub(super) highest: u64,
    /// The number of the last ring whose commit token this node has filled in.
    pub(super) last_committed: u64,
    /// The members of the ring of `history`.
    pub(super) members: BTreeSet<NodeId>,
    /// The packets of the current or last operational ring.
    pub(super) history: PacketHistory,
    pub(super) parts: MessageAssembler,
    /// The fragments of this node's messages that have no sequence number yet.
    pub(super) queue: VecDeque<DataPacket>,
    /// The fragments that were sent of a message whose other fragments are still in `queue`.
    pub(super) partly_sent: Vec<DataPacket>,
    /// The number of messages that this node has offered.
    number: u64,
    /// For each of this node's messages that is not stable yet, the sequence number of its last fragment and
    /// its own number.
    pub(super) unstable: VecDeque<(u64, u64)>,
    /// When this node last sent a join.
    pub(super) last_join_at: Option<Duration>,
    /// The number of packets that this node sent when it last had the token.
    pub(super) last_sent: u32,
    /// When the token last arrived.
    pub(super) last_token: Option<Duration>,
    /// The `aru` of the last token.
    pub(super) last_aru: u64,
    /// The hop count of the last token.
    pub(super) hop: u64,
    /// The ring is broken if no token arrives by this time.
    pub(super) token_due: Option<Duration>,
    pub(super) resend: Option<PendingToken>,
    /// When this ring next announces itself to others.
    pub(super) merge_at: Duration,
    pub(super) tally: RingStatistics,
    pub(super) out: Vec<RingOutput>,
}

/// The phase of a node, with the data of that phase.
#[derive(Debug)]
pub(super) enum PhaseState {
    /// It looks for others.
    Gather(GatherState),
    /// A ring with these members is being formed.
    Commit(RingId, Vec<NodeId>),
    /// The new ring exists, and its members exchange the remaining messages of the previous one.
    Recover(Box<RecoveryState>),
    /// The ring is in normal operation.
    Operate,
}

/// A token that was passed on, and is kept for retransmission until it is seen to have arrived.
#[derive(Debug)]
pub(super) struct PendingToken {
    pub(super) at: Duration,
    to: NodeId,
    packet: Vec<u8>,
    /// A packet with a higher sequence number shows that it has arrived.
    seq: u64,
}

impl RingNode {
    /// Creates a node that first looks for the `known` nodes. `epoch` must be higher than when this node last
    /// ran.
    #[must_use]
    pub fn new(own: NodeId, known: BTreeSet<NodeId>, config: RingConfig, epoch: u64, now: Duration) -> Self {
        let mut node = Self {
            own,
            config: RingConfig { window: config.window.min(WIDEST), ..config },
            state: PhaseState::Operate,
            highest: epoch,
            last_committed: 0,
            members: BTreeSet::from([own]),
            history: PacketHistory::default(),
            parts: MessageAssembler::default(),
            queue: VecDeque::new(),
            partly_sent: Vec::new(),
            number: 0,
            unstable: VecDeque::new(),
            last_join_at: None,
            last_sent: 0,
            last_token: None,
            last_aru: 0,
            hop: 0,
            token_due: None,
            resend: None,
            merge_at: now,
            tally: RingStatistics::default(),
            out: Vec::new(),
        };
        node.gather(now, known);
        node
    }

    /// Returns whether the ring is operational, so that offered messages will be sent.
    #[must_use]
    pub fn is_operational(&self) -> bool {
        matches!(self.state, PhaseState::Operate)
    }

    /// Returns the current phase.
    #[must_use]
    pub fn phase(&self) -> RingPhase {
        match self.state {
            PhaseState::Gather(_) => RingPhase::Gather,
            PhaseState::Commit(..) => RingPhase::Commit,
            PhaseState::Recover(_) => RingPhase::Recover,
            PhaseState::Operate => RingPhase::Operate,
        }
    }

    /// Returns the members of the current or last ring.
    #[must_use]
    pub fn members(&self) -> &BTreeSet<NodeId> {
        &self.members
    }

    /// Returns the statistics so far.
    #[must_use]
    pub fn tally(&self) -> RingStatistics {
        self.tally
    }

    /// Returns the number of packets that wait for the token.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.queue.len()
    }

    /// Queues a message, and returns its number. `born` is its due time by any clock, and is delivered with
    /// it.
    pub fn offer(&mut self, born: u64, payload: &[u8]) -> u64 {
        self.number += 1;
        let room = self.config.packet.saturating_sub(OVERHEAD).max(1);
        // An empty message also has one fragment.
        let count = payload.len().div_ceil(room).max(1);
        let mut chunks = payload.chunks(room);
        for part in 0..count {
            self.queue.push_back(DataPacket {
                ring: RingId::default(),
                seq: 0,
                from: self.own,
                number: self.number,
                born,
                part: u32::try_from(part).unwrap_or(u32::MAX),
                is_last: part + 1 == count,
                payload: chunks.next().unwrap_or_default().to_vec(),
            });
        }
        self.send_alone();
        self.number
    }

    /// Handles a received packet.
    pub fn handle(&mut self, now: Duration, packet: &[u8]) {
        match RingPacket::parse(packet) {
            Ok(RingPacket::Data(data)) => self.on_data(now, data),
            Ok(RingPacket::Token(token)) => self.on_token(now, token),
            Ok(RingPacket::Join(join)) => self.on_join(now, &join),
            Ok(RingPacket::Commit(commit)) => self.on_commit(now, commit),
            Ok(RingPacket::Merge { ring, from }) => self.on_foreign(now, ring, from),
            Err(error) => {
                tracing::debug!(%error, "a packet that does not belong to this ring");
                self.tally.malformed += 1;
            }
        }
        self.send_alone();
    }

    /// Returns when `wake` has to be called next.
    #[must_use]
    pub fn next_wake(&self) -> Option<Duration> {
        let of_state = match &self.state {
            PhaseState::Gather(gather) => Some(gather.next_wake()),
            PhaseState::Operate => Some(self.merge_at),
            PhaseState::Commit(..) | PhaseState::Recover(_) => None,
        };
        [of_state, self.token_due, self.resend.as_ref().map(|resend| resend.at)].into_iter().flatten().min()
    }

    /// Handles the timeouts that have expired.
    pub fn wake(&mut self, now: Duration) {
        if self.token_due.is_some_and(|due| due <= now) {
            self.tally.token_losses += 1;
            let known = self.candidates();
            self.gather(now, known);
        }
        if let Some(resend) = self.resend.as_mut().filter(|resend| resend.at <= now) {
            resend.at = now + self.config.timeouts.retransmit;
            self.out.push(RingOutput::Send(Destination::Node(resend.to), resend.packet.clone()));
            self.tally.token_retransmits += 1;
        }
        self.wake_gather(now);
        if self.is_operational() && self.merge_at <= now {
            self.merge_at = now + self.config.timeouts.merge;
            if self.members.first() == Some(&self.own) {
                let merge = RingPacket::Merge { ring: self.history.ring, from: self.own };
                self.out.push(RingOutput::Send(Destination::Others, merge.emit()));
            }
        }
        self.send_alone();
    }

    /// Takes the outputs since the last call.
    pub fn outputs(&mut self) -> Vec<RingOutput> {
        std::mem::take(&mut self.out)
    }

    /// Returns the nodes with which it would form a new ring.
    fn candidates(&self) -> BTreeSet<NodeId> {
        let more: Vec<NodeId> = match &self.state {
            PhaseState::Commit(_, members) => members.clone(),
            PhaseState::Recover(recover) => recover.members().collect(),
            PhaseState::Gather(_) | PhaseState::Operate => Vec::new(),
        };
        self.members.iter().copied().chain(more).collect()
    }

    fn on_data(&mut self, now: Duration, data: DataPacket) {
        if self.resend.as_ref().is_some_and(|resend| data.seq > resend.seq) {
            self.resend = None;
        }
        if data.ring == self.history.ring {
            if self.accepts(data.seq) && self.history.insert(data) {
                self.deliver();
            }
            return;
        }
        match &mut self.state {
            PhaseState::Recover(recover) if recover.next.ring == data.ring => {
                recover.next.insert(data);
            }
            _ => self.on_foreign(now, data.ring, data.from),
        }
    }

    /// Returns whether a packet of the current or last operational ring may still be stored.
    ///
    /// The commit token fixes the packets with which that ring ends. If a late packet from outside this set
    /// were stored, this node would deliver a message that the other members of the new ring never get.
    fn accepts(&self, seq: u64) -> bool {
        match &self.state {
            PhaseState::Operate | PhaseState::Gather(_) => true,
            // The node has reported its packets, and does not know those of all others yet.
            PhaseState::Commit(..) => false,
            PhaseState::Recover(recover) => recover.is_held(self.history.ring, seq),
        }
    }

    /// Handles a packet of another ring. If the sender is a member of this ring, the packet is just old.
    fn on_foreign(&mut self, now: Duration, ring: RingId, from: NodeId) {
        if self.is_operational() && ring != self.history.ring && !self.members.contains(&from) {
            let known = self.members.iter().copied().chain([from]).collect();
            self.gather(now, known);
        }
    }

    /// Delivers the messages that are next in order.
    pub(super) fn deliver(&mut self) {
        while let Some(data) = self.history.next() {
            if let Some(message) = self.parts.add(data) {
                self.tally.delivered += 1;
                self.out.push(RingOutput::Deliver(message));
            }
        }
    }

    /// Passes a token on, and keeps it for retransmission.
    pub(super) fn pass(&mut self, now: Duration, to: NodeId, packet: &RingPacket, seq: u64) {
        let packet = packet.emit();
        self.out.push(RingOutput::Send(Destination::Node(to), packet.clone()));
        self.token_due = Some(now + self.config.timeouts.token);
        self.resend = Some(PendingToken { at: now + self.config.timeouts.retransmit, to, packet, seq });
    }

    /// Returns the successor of this node among these members.
    pub(super) fn successor(&self, members: impl Iterator<Item = NodeId> + Clone) -> NodeId {
        let after = members.clone().find(|node| *node > self.own);
        after.or_else(|| members.min()).unwrap_or(self.own)
    }
}

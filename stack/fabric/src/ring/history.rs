//! Keeps the packets of one ring until every member has them.

use std::collections::BTreeMap;

use super::wire::{CommitEntry, DataPacket, HELD, SPAN};
use super::{NodeId, RingId};

/// The packets of one ring that a node holds, by sequence number.
#[derive(Clone, Debug, Default)]
pub(super) struct PacketHistory {
    pub(super) ring: RingId,
    /// The node has received all packets up to this number ("all received up to").
    pub(super) aru: u64,
    /// The node has delivered all packets up to this number.
    pub(super) delivered: u64,
    /// No member needs the packets up to this number any more.
    pub(super) safe: u64,
    held: BTreeMap<u64, DataPacket>,
    /// For each missing packet, the number of tokens that have shown it to be missing.
    miss_counts: BTreeMap<u64, u32>,
}

/// The number of tokens that must show a packet to be missing before it is requested (corosync.conf(5),
/// `miss_count_const`). Until then it may only be late.
const LATE: u32 = 5;

impl PacketHistory {
    pub(super) fn new(ring: RingId) -> Self {
        Self { ring, ..Self::default() }
    }

    /// Stores a packet. Returns whether it is new and within reach.
    pub(super) fn insert(&mut self, data: DataPacket) -> bool {
        let seq = data.seq;
        if seq <= self.aru || seq > self.reach() || self.held.contains_key(&seq) {
            return false;
        }
        self.held.insert(seq, data);
        while self.held.contains_key(&(self.aru + 1)) {
            self.aru += 1;
        }
        true
    }

    /// Returns the highest sequence number that can be stored.
    pub(super) fn reach(&self) -> u64 {
        self.safe + SPAN
    }

    pub(super) fn get(&self, seq: u64) -> Option<&DataPacket> {
        self.held.get(&seq)
    }

    /// Returns the missing sequence numbers up to `to`.
    pub(super) fn missing(&self, to: u64) -> impl Iterator<Item = u64> + '_ {
        (self.aru + 1..=to.min(self.reach())).filter(|seq| !self.held.contains_key(seq))
    }

    /// Notes a token with the sequence number `to`, and returns the numbers that have been missing for too
    /// long to be only late.
    pub(super) fn lost(&mut self, to: u64) -> Vec<u64> {
        let tokens = |seq| (seq, self.miss_counts.get(&seq).copied().unwrap_or_default() + 1);
        self.miss_counts = self.missing(to).map(tokens).collect();
        self.miss_counts.iter().filter(|(_, tokens)| **tokens >= LATE).map(|(seq, _)| *seq).collect()
    }

    /// Returns the next packet to deliver, and counts it as delivered.
    pub(super) fn next(&mut self) -> Option<&DataPacket> {
        let data = self.held.get(&(self.delivered + 1))?;
        self.delivered += 1;
        Some(data)
    }

    /// Drops the delivered packets up to `to`, which every member has.
    pub(super) fn forget(&mut self, to: u64) {
        self.safe = self.safe.max(to.min(self.delivered));
        self.held = self.held.split_off(&(self.safe + 1));
    }

    /// Returns the summary of this history for a commit token.
    pub(super) fn entry(&self, node: NodeId) -> CommitEntry {
        let mut held = [0; HELD];
        for seq in self.held.range(self.aru + 1..).map(|(seq, _)| *seq) {
            let offset = seq - self.aru - 1;
            let word = usize::try_from(offset / 64).ok().and_then(|word| held.get_mut(word));
            if let Some(word) = word {
                *word |= 1 << (offset % 64);
            }
        }
        CommitEntry { node, ring: self.ring, aru: self.aru, held }
    }
}

impl CommitEntry {
    /// Returns whether the member has this packet.
    pub(super) fn has(&self, seq: u64) -> bool {
        let Some(offset) = seq.checked_sub(self.aru.saturating_add(1)) else { return true };
        let word = usize::try_from(offset / 64).ok().and_then(|word| self.held.get(word));
        word.is_some_and(|word| word >> (offset % 64) & 1 == 1)
    }

    /// Returns the highest sequence number that the member has.
    pub(super) fn last(&self) -> u64 {
        let last = (1..=SPAN).rev().find(|offset| self.has(self.aru.saturating_add(*offset)));
        self.aru.saturating_add(last.unwrap_or_default())
    }
}

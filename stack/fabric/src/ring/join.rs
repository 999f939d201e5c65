//! The membership protocol: nodes agree on who is alive, and form a new ring.

use std::collections::BTreeSet;
use std::time::Duration;

use super::history::PacketHistory;
use super::node::{PhaseState, RingNode};
use super::recover::RecoveryState;
use super::wire::{CommitEntry, CommitToken, HELD, JoinPacket, RingPacket};
use super::{RingId, RingOutput};
use crate::transport::{Destination, NodeId};

/// The shortest pause between two joins is the join interval divided by this.
const PAUSES: u32 = 16;
/// The sequence number with which a commit token is passed on. Its ring has no messages yet.
const NO_MESSAGES_YET: u64 = 0;

/// The state of a node that looks for others.
#[derive(Debug)]
pub(super) struct GatherState {
    known: BTreeSet<NodeId>,
    failed: BTreeSet<NodeId>,
    /// The nodes whose joins match this node's sets.
    agreed: BTreeSet<NodeId>,
    /// When to send the next join.
    next_join_at: Duration,
    /// When the nodes that have not agreed count as failed. It is `None` once all have agreed and the new
    /// ring is awaited.
    until: Option<Duration>,
}

impl GatherState {
    pub(super) fn next_wake(&self) -> Duration {
        self.until.map_or(self.next_join_at, |until| until.min(self.next_join_at))
    }

    fn live(&self) -> BTreeSet<NodeId> {
        self.known.difference(&self.failed).copied().collect()
    }
}

impl RingNode {
    /// Starts looking for a new ring with the known nodes.
    pub(super) fn gather(&mut self, now: Duration, mut known: BTreeSet<NodeId>) {
        known.insert(self.own);
        self.token_due = None;
        self.resend = None;
        self.state = PhaseState::Gather(GatherState {
            known,
            failed: BTreeSet::new(),
            agreed: BTreeSet::from([self.own]),
            next_join_at: now,
            until: Some(now + self.config.timeouts.consensus),
        });
        self.wake_gather(now);
    }

    pub(super) fn wake_gather(&mut self, now: Duration) {
        let PhaseState::Gather(gather) = &mut self.state else { return };
        if gather.until.is_some_and(|until| until <= now) {
            let silent: Vec<NodeId> = gather.live().difference(&gather.agreed).copied().collect();
            gather.failed.extend(silent);
            gather.agreed = BTreeSet::from([self.own]);
            gather.until = Some(now + self.config.timeouts.consensus);
            gather.next_join_at = now;
        }
        // A change is announced at once, but with a pause after the previous join. Otherwise every node would
        // answer every join of every other.
        let pause = self.config.timeouts.join / PAUSES;
        gather.next_join_at =
            self.last_join_at.map_or(gather.next_join_at, |last| gather.next_join_at.max(last + pause));
        if gather.next_join_at <= now {
            self.last_join_at = Some(now);
            gather.next_join_at = now + self.config.timeouts.join;
            let join = JoinPacket {
                from: self.own,
                seq: self.highest,
                known: gather.known.iter().copied().collect(),
                failed: gather.failed.iter().copied().collect(),
            };
            self.out.push(RingOutput::Send(Destination::Others, RingPacket::Join(join).emit()));
        }
        self.check_consensus(now);
    }

    pub(super) fn on_join(&mut self, now: Duration, join: &JoinPacket) {
        // A join from outside that lists a member as failed is ignored, because answering it would split the
        // ring again and again. Once that node has a ring of its own, it announces it.
        let is_news_to = |members: &[NodeId], ring: RingId| {
            let refuses = || join.failed.iter().any(|failed| members.contains(failed));
            if members.contains(&join.from) { join.seq >= ring.seq } else { !refuses() }
        };
        let is_news = match &self.state {
            PhaseState::Gather(_) => false,
            PhaseState::Operate => {
                let members: Vec<NodeId> = self.members.iter().copied().collect();
                is_news_to(&members, self.history.ring)
            }
            PhaseState::Commit(ring, members) => is_news_to(members, *ring),
            PhaseState::Recover(recover) => {
                is_news_to(&recover.members().collect::<Vec<_>>(), recover.next.ring)
            }
        };
        if is_news {
            let known = self.members.iter().copied().chain([join.from]).collect();
            self.gather(now, known);
        }
        self.highest = self.highest.max(join.seq);
        let PhaseState::Gather(gather) = &mut self.state else { return };
        let known: BTreeSet<NodeId> = join.known.iter().copied().chain([join.from]).collect();
        let failed: BTreeSet<NodeId> = join.failed.iter().copied().collect();
        if gather.failed.contains(&join.from) {
            return;
        }
        if failed.contains(&self.own) {
            // The paper on Totem (Amir et al., 1995) counts the sender as failed at once. The others then adopt
            // that, and on a fast network such accusations can go around for ever. So the sender only fails if
            // it has not agreed in time.
            gather.agreed.remove(&join.from);
            return;
        }
        if known != gather.known || failed != gather.failed {
            if known.is_subset(&gather.known) && failed.is_subset(&gather.failed) {
                // The sender knows less than this node, and will learn the rest from our join.
                return;
            }
            gather.known.extend(&known);
            gather.failed.extend(&failed);
            gather.agreed = BTreeSet::from([self.own]);
            gather.until = Some(now + self.config.timeouts.consensus);
            gather.next_join_at = now;
            self.token_due = None;
        }
        // The sets may have become equal just now, if the sender knew all that this node did and more.
        if known == gather.known && failed == gather.failed {
            gather.agreed.insert(join.from);
        }
        self.wake_gather(now);
    }

    /// Checks for consensus. If all agree, the first of them forms the ring and the others wait for it.
    fn check_consensus(&mut self, now: Duration) {
        let PhaseState::Gather(gather) = &mut self.state else { return };
        let live = gather.live();
        if gather.until.is_none() || !live.is_subset(&gather.agreed) {
            return;
        }
        gather.until = None;
        if live.first() != Some(&self.own) {
            self.token_due = Some(now + self.config.timeouts.token);
            return;
        }
        self.highest = self.highest.saturating_add(1);
        let ring = RingId { seq: self.highest, by: self.own };
        self.last_committed = ring.seq;
        let members: Vec<NodeId> = live.into_iter().collect();
        if members.len() == 1 {
            let own = self.history.entry(self.own);
            self.begin(now, RecoveryState::new(PacketHistory::new(ring), vec![own]));
            return;
        }
        let empty = |node| CommitEntry { node, ring: RingId::default(), aru: 0, held: [0; HELD] };
        let mut commit = CommitToken { ring, pass: 1, members: members.iter().copied().map(empty).collect() };
        self.fill(&mut commit);
        self.state = PhaseState::Commit(ring, members.clone());
        let next = self.successor(members.into_iter());
        self.pass(now, next, &RingPacket::Commit(commit), NO_MESSAGES_YET);
    }

    fn fill(&self, commit: &mut CommitToken) {
        for entry in commit.members.iter_mut().filter(|entry| entry.node == self.own) {
            *entry = self.history.entry(self.own);
        }
    }

    /// Handles a commit token, which goes around twice. In pass 1 each member writes down which packets of its
    /// old ring it has, and in pass 2 each learns this of all others. The first member then starts the recovery.
    pub(super) fn on_commit(&mut self, now: Duration, mut commit: CommitToken) {
        let members: Vec<NodeId> = commit.members.iter().map(|entry| entry.node).collect();
        if !members.contains(&self.own) {
            return;
        }
        let next = self.successor(members.iter().copied());
        let is_first = commit.ring.by == self.own;
        // A node that has left a ring in the making must not join it again. The other members would go by
        // the packets that it reported the first time, and it may have delivered more since.
        let is_new = commit.ring.seq > self.last_committed;
        // All entries are filled when pass 1 returns to the first member. The others see them in the next pass.
        let is_filled = if is_first { commit.pass == 1 } else { commit.pass != 1 };
        match (&mut self.state, commit.pass) {
            (PhaseState::Gather(gather), 1) if gather.live().iter().eq(&members) && !is_first && is_new => {
                self.last_committed = commit.ring.seq;
                self.highest = self.highest.max(commit.ring.seq);
                self.fill(&mut commit);
                self.state = PhaseState::Commit(commit.ring, members);
                self.pass(now, next, &RingPacket::Commit(commit), NO_MESSAGES_YET);
            }
            (PhaseState::Commit(ring, _), _) if *ring == commit.ring && is_filled => {
                commit.pass = 2;
                let recover = RecoveryState::new(PacketHistory::new(commit.ring), commit.members.clone());
                self.state = PhaseState::Recover(Box::new(recover));
                self.hop = 0;
                self.pass(now, next, &RingPacket::Commit(commit), NO_MESSAGES_YET);
            }
            (PhaseState::Recover(recover), 2) if recover.next.ring == commit.ring && is_first => {
                self.first_token(now);
            }
            _ => {}
        }
    }
}

//! The operational phase, in which the node that has the token sends.

use std::time::Duration;

use super::RingOutput;
use super::node::RingNode;
use super::wire::{DataPacket, RetransmitRequest, RingPacket, RingToken, SPAN};
use crate::transport::Destination;

/// The most missing packets that a token lists, so that it stays small.
pub(super) const WANTED: usize = 30;

impl RingNode {
    /// Handles the token in the operational phase.
    pub(super) fn operate(&mut self, now: Duration, mut token: RingToken) {
        self.hop = token.hop;
        self.tally.tokens += 1;
        let since = self.last_token.replace(now).map(|last| now.saturating_sub(last));
        self.out.push(RingOutput::Token(since));

        // As in corosync, what this node sent last time still counts against the window.
        let limit = self.config.max_messages.min(self.config.window.saturating_sub(token.sent));
        let others = token.sent.saturating_sub(self.last_sent);
        let resent = self.retransmit(&mut token, limit);
        let mut sent = 0;
        while resent + sent < limit && token.seq < token.aru.saturating_add(SPAN / 2) {
            let Some(data) = self.queue.pop_front() else { break };
            token.seq = token.seq.saturating_add(1);
            self.order(data, token.seq);
            sent += 1;
        }
        self.deliver();

        let own = self.history.aru;
        if token.aru_by.is_none_or(|by| by == self.own) || own < token.aru {
            token.aru = own;
            token.aru_by = (own < token.seq).then_some(self.own);
        }
        let ring = self.history.ring;
        for seq in self.history.lost(token.seq).into_iter().take(WANTED) {
            self.tally.missed += 1;
            let wanted = RetransmitRequest { ring, seq };
            if token.wanted.len() < WANTED && !token.wanted.contains(&wanted) {
                token.wanted.push(wanted);
            }
        }
        self.settle(self.last_aru.min(token.aru));
        self.last_aru = token.aru;
        self.last_sent = resent + sent;
        token.sent = others.saturating_add(self.last_sent);
        token.hop = token.hop.saturating_add(1);
        let next = self.successor(self.members.iter().copied());
        let seq = token.seq;
        self.pass(now, next, &RingPacket::Token(token), seq);
    }

    /// Retransmits up to `limit` packets that others are missing, and returns their number.
    fn retransmit(&mut self, token: &mut RingToken, limit: u32) -> u32 {
        let mut resent = 0;
        let history = &self.history;
        let out = &mut self.out;
        token.wanted.retain(|wanted| match history.get(wanted.seq) {
            Some(data) if resent < limit => {
                out.push(RingOutput::Send(Destination::Others, RingPacket::Data(data.clone()).emit()));
                resent += 1;
                false
            }
            // A packet that every member has is no longer requested.
            _ => wanted.seq > history.safe,
        });
        self.tally.retransmits += u64::from(resent);
        resent
    }

    /// Gives a packet of this node its sequence number, and sends it.
    fn order(&mut self, data: DataPacket, seq: u64) {
        let data = DataPacket { ring: self.history.ring, seq, ..data };
        if data.is_last {
            self.unstable.push_back((seq, data.number));
            self.partly_sent.clear();
        } else {
            self.partly_sent.push(data.clone());
        }
        self.tally.sent += 1;
        if self.members.len() > 1 {
            self.out.push(RingOutput::Send(Destination::Others, RingPacket::Data(data.clone()).emit()));
        }
        self.history.insert(data);
    }

    /// Notes that every member has the packets up to `safe`.
    fn settle(&mut self, safe: u64) {
        self.history.forget(safe);
        let mut stable = None;
        while let Some((_, number)) = self.unstable.pop_front_if(|(seq, _)| *seq <= safe) {
            stable = Some(number);
        }
        self.out.extend(stable.map(RingOutput::Stable));
    }

    /// Sends the queue of a node that is alone, and so needs no token.
    pub(super) fn send_alone(&mut self) {
        if !self.is_operational() || self.members.len() != 1 {
            return;
        }
        while let Some(data) = self.queue.pop_front() {
            self.order(data, self.history.aru + 1);
            self.deliver();
            self.settle(self.history.aru);
        }
    }
}

//! How a member answers the others.

use std::time::Duration;

use super::Lease;
use crate::wire::{Code, Message};

impl Lease<'_> {
    pub(super) fn receive(&mut self, from: usize, message: &Message) {
        self.highest_term = self.highest_term.max(message.term);
        match message.command {
            Code::ASK_STATE => self.reply(from, message, self.message(Code::STATE)),
            Code::STATE => self.learn(message),
            Code::ASK_VOTE => self.vote(from, message),
            Code::HEARTBEAT | Code::UPDATE if message.leader == Some(from) => self.back(from, message),
            Code::REVOCATION if !self.is_bound_to_other_than(from) && message.term >= self.term => {
                self.note_revocation(message.term);
                self.reply(from, message, self.message(Code::ACK));
            }
            // A vote for nobody releases the ticket.
            Code::VOTE
                if message.leader.is_none()
                    && self.holder == Some(from)
                    && message.term >= self.term
                    && !self.is_over =>
            {
                self.is_over = true;
                self.promised_until = self.promised_until.min(self.now + self.ticket.acquire_after);
                self.queue_up(self.promised_until);
            }
            Code::VOTE | Code::ACK | Code::REJECTION => self.count(from, message),
            _ => {}
        }
    }

    pub(super) fn promise(&mut self, time: Duration, is_to_booth: bool) {
        // boothd counts from the arrival of our answer, and looks at the end of its lease only once in each timeout.
        let lateness = self.ticket.timeout * if is_to_booth { 2 } else { 0 };
        self.promised_until = self.promised_until.max(self.now + time + lateness + self.ticket.acquire_after);
        self.queue_up(self.promised_until);
    }

    /// Ends whatever this site has tried or held, because the ticket is somewhere else now.
    pub(super) fn follow(&mut self, holder: Option<usize>, term: u32) {
        (self.holder, self.term, self.is_over) = (holder, term, holder.is_none());
        (self.backed_until, self.is_granted, self.round, self.reason) = (None, false, None, Code::LOST);
    }

    pub(super) fn note_revocation(&mut self, term: u32) {
        if (self.holder, self.term) != (None, term) {
            self.follow(None, term);
            self.promised_until = self.now;
            self.store();
        }
    }

    /// Takes over what another member knows, if that is newer and breaks no promise.
    pub(super) fn learn(&mut self, message: &Message) {
        let knows_nothing = self.holder.is_none() && self.term == 0 && !self.is_over;
        let is_newer = message.term > self.term || knows_nothing && !message.valid_for.is_zero();
        if is_newer && message.leader.is_some() && self.leader().is_none() && self.request_ends.is_none() {
            self.follow(message.leader, message.term);
            if message.leader == Some(self.own) {
                (self.is_over, self.reason) = (true, Code::AGAIN);
            } else {
                self.promise(message.valid_for.min(self.ticket.expire), false);
            }
            self.store();
        }
    }

    fn reject(&mut self, to: usize, request: &Message, result: Code) {
        let mut rejection = Message { result, ..self.message(Code::REJECTION) };
        if result == Code::OLD_TERM && request.is_of_booth() {
            // boothd takes over a term only together with the lease of another member.
            (rejection.leader, rejection.valid_for) = (Some(self.own), Duration::ZERO);
        }
        self.reply(to, request, rejection);
    }

    fn vote(&mut self, from: usize, request: &Message) {
        let has_missed_revocation = if request.is_of_booth() {
            request.reason == Code::LOST && self.is_over
        } else {
            request.reason != Code::ADMINISTRATOR && self.term > 0 && request.result.0 <= self.term
        };
        if self.is_bound_to_other_than(from) {
            self.reject(from, request, Code::STILL_VALID);
        } else if self.holder.is_none() && has_missed_revocation {
            self.reject(from, request, Code::REVOKED);
        } else if request.term <= self.term && self.term > 0 {
            self.reject(from, request, Code::OLD_TERM);
        } else if self.ballot.is_none_or(|(site, until)| site == from || self.now > until) {
            // Two candidates that vote for each other would split the promises, so the later site in the file gives way.
            if !request.is_of_booth()
                && self.round.as_ref().is_some_and(|round| round.message.command == Code::ASK_VOTE)
            {
                if from > self.own {
                    return;
                }
                self.round = None;
            }
            // boothd acts on votes alone, so it gets an exclusive one. It is not renewed at once, or a site that hears nothing
            // could keep it permanently.
            let time = self.ticket.timeout * 3 + Duration::from_secs(1);
            if request.is_of_booth()
                && self.ballot.is_none_or(|(site, until)| site != from || self.now > until + time)
            {
                self.ballot = Some((from, self.now + time));
                self.round.take_if(|round| round.message.command == Code::ASK_VOTE);
                self.queue_up(self.now + time);
            }
            self.reply(
                from,
                request,
                Message { leader: Some(from), term: request.term, ..self.message(Code::VOTE) },
            );
        }
    }

    fn back(&mut self, from: usize, request: &Message) {
        let is_known = (self.holder, self.term) == (Some(from), request.term);
        // A site sends updates only when a majority backs it, so all leases of lower terms have ended.
        let is_proof = request.command == Code::UPDATE && request.term > self.term;
        if self.is_bound_to_other_than(from) && !is_proof {
            return self.reject(from, request, Code::STILL_VALID);
        }
        let is_late_copy = self.is_over && request.term == self.term;
        // boothd cannot raise its term while it leads.
        if is_late_copy || request.term <= self.term && !is_known && !request.is_of_booth() {
            return self.reject(from, request, Code::OLD_TERM);
        }
        self.follow(Some(from), request.term);
        self.promise(self.ticket.expire.max(request.valid_for), request.is_of_booth());
        if !is_known || request.command == Code::UPDATE {
            self.store();
        }
        self.answer(Code::TAKEN);
        self.reply(from, request, self.message(Code::ACK));
    }
}

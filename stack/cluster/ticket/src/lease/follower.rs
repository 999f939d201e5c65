//! The follower's side of a lease: how a member handles the messages of the others.

use std::time::Duration;

use super::TicketLease;
use crate::wire::{MemberCommand, Message, MessageReason, RejectionReason, RequestStatus};

impl TicketLease<'_> {
    pub(super) fn receive(&mut self, from: usize, message: &Message) {
        self.highest_term = self.highest_term.max(message.term);
        match message.command {
            MemberCommand::AskState => self.report_state(from, message),
            MemberCommand::State if self.is_revoking => self.learn_while_revoking(from, message),
            MemberCommand::State => {
                self.learn(message);
                self.count_witness(from, message);
            }
            MemberCommand::AskVote => self.handle_vote_request(from, message),
            MemberCommand::Heartbeat | MemberCommand::Update if message.leader == Some(from) => {
                self.handle_heartbeat(from, message)
            }
            MemberCommand::Revocation if !self.is_bound_to_other_than(from) && message.term >= self.term => {
                self.note_revocation(message.term);
                self.reply(from, message, self.message(MemberCommand::Ack));
            }
            // A vote for nobody releases the ticket.
            MemberCommand::Vote
                if message.leader.is_none()
                    && self.holder == Some(from)
                    && message.term >= self.term
                    && !self.is_over =>
            {
                self.is_over = true;
                self.promised_until = self.promised_until.min(self.now + self.ticket.acquire_after);
                self.schedule_election(self.promised_until);
            }
            MemberCommand::Vote | MemberCommand::Ack | MemberCommand::Rejection => {
                self.handle_answer(from, message)
            }
            _ => {}
        }
    }

    /// Promises to back no other site for `time`, and schedules this site's own attempt after that.
    pub(super) fn promise(&mut self, time: Duration, is_to_booth: bool) {
        // boothd counts from the arrival of our answer, and checks the end of its lease only once in each
        // timeout.
        let lateness = self.ticket.timeout * if is_to_booth { 2 } else { 0 };
        self.promised_until = self.promised_until.max(self.now + time + lateness + self.ticket.acquire_after);
        self.schedule_election(self.promised_until);
    }

    /// Records the holder and the term, and ends any lease, round or requested grant of this site.
    pub(super) fn follow(&mut self, holder: Option<usize>, term: u32) {
        (self.holder, self.term, self.is_over) = (holder, term, holder.is_none());
        (self.backed_until, self.is_granted, self.round, self.is_grant_requested) =
            (None, false, None, false);
    }

    pub(super) fn note_revocation(&mut self, term: u32) {
        if !self.is_revoked() || self.term != term {
            self.follow(None, term);
            (self.witnesses, self.ballot, self.revoked_at) = (None, None, self.now);
            self.promised_until = self.now;
            self.store();
        }
    }

    fn report_state(&mut self, to: usize, request: &Message) {
        // A boothd that learns of an expired lease starts an election that overrides a revocation. So a
        // boothd that knows of no holder is only sent a lease that is known to be valid, as another boothd
        // would do.
        let may_be_outdated = self.holder.is_some() && (self.leader().is_none() || self.witnesses.is_some());
        let is_withheld = request.is_from_boothd() && request.leader.is_none() && may_be_outdated;
        let state =
            if is_withheld { Message::new(MemberCommand::State) } else { self.message(MemberCommand::State) };
        self.reply(to, request, state);
    }

    /// Counts a member as a witness if its state supports the holder in the state file.
    fn count_witness(&mut self, from: usize, state: &Message) {
        let majority = self.majority();
        let Some(witnesses) = &mut self.witnesses else { return };
        // Our daemons store each revocation, so one with an older term has seen none since. A boothd may have forgotten one.
        let is_witness =
            if state.term < self.term { !state.is_from_boothd() } else { state.leader.is_some() };
        if is_witness {
            witnesses.insert(from);
        }
        // With a majority of witnesses, the holder is confirmed.
        if witnesses.len() >= majority {
            self.witnesses = None;
        }
    }

    /// Adopts the holder and the term of another member, if they are newer and break no promise.
    pub(super) fn learn(&mut self, message: &Message) {
        let is_newer = message.term > self.term || self.knows_nothing() && !message.valid_for.is_zero();
        if is_newer && message.leader.is_some() && self.leader().is_none() && self.request_ends.is_none() {
            self.follow(message.leader, message.term);
            // The others name this site, but it has no lease, so that term is over.
            if message.leader == Some(self.own) {
                self.is_over = true;
            } else {
                self.promise(message.valid_for.min(self.ticket.expire), false);
            }
            self.store();
        }
    }

    fn reject(&mut self, to: usize, request: &Message, refusal: RejectionReason) {
        let mut rejection = Message { refusal: Some(refusal), ..self.message(MemberCommand::Rejection) };
        if refusal == RejectionReason::OldTerm && request.is_from_boothd() {
            // boothd takes over a term only together with the lease of another member.
            (rejection.leader, rejection.valid_for) = (Some(self.own), Duration::ZERO);
        }
        self.reply(to, request, rejection);
    }

    /// Answers a request for a vote.
    ///
    /// It is rejected if this member is bound to another site, if the candidate has missed a revocation, or
    /// if its term is not new. It gets no answer while a boothd other than the candidate has this member's
    /// vote.
    fn handle_vote_request(&mut self, from: usize, request: &Message) {
        let has_missed_revocation = if request.is_from_boothd() {
            request.reason == MessageReason::Lost
        } else {
            request.reason != MessageReason::Administrator && request.known_term <= self.term
        };
        // A boothd that has restarted asks for its ticket in the old term.
        let resumes = request.is_from_boothd()
            && !self.is_over
            && (self.holder, self.term) == (Some(from), request.term);
        if self.is_bound_to_other_than(from) {
            self.reject(from, request, RejectionReason::StillValid);
        } else if self.is_revoked() && has_missed_revocation {
            self.reject(from, request, RejectionReason::Revoked);
        } else if request.term <= self.term && self.term > 0 && !resumes {
            self.reject(from, request, RejectionReason::OldTerm);
        } else if self.ballot.is_none_or(|(site, until)| site == from || self.now > until) {
            // Two candidates that vote for each other would split the promises, so the later site in the file gives way.
            // It does so once for each round, or the repetitions of a site that cannot win would end all its elections.
            if !request.is_from_boothd()
                && self.round.as_ref().is_some_and(|round| round.message.command == MemberCommand::AskVote)
            {
                if from > self.own || self.gave_way_to.insert(from, request.round) == Some(request.round) {
                    return;
                }
                // Wait, so that the other site's heartbeat arrives before this site can win.
                (self.round, self.next_try) = (None, self.now + self.ticket.timeout / 2);
            }
            // boothd acts on votes alone, so it gets an exclusive one. That vote is not renewed at once, or a
            // site that receives nothing could keep it permanently.
            let time = self.ticket.timeout * 3 + Duration::from_secs(1);
            if request.is_from_boothd()
                && self.ballot.is_none_or(|(site, until)| site != from || self.now > until + time)
            {
                self.ballot = Some((from, self.now + time));
                self.round.take_if(|round| round.message.command == MemberCommand::AskVote);
                self.schedule_election(self.now + time);
            }
            self.reply(
                from,
                request,
                Message { leader: Some(from), term: request.term, ..self.message(MemberCommand::Vote) },
            );
        }
    }

    /// Answers a heartbeat or an update: promises to back the sender, or rejects it.
    fn handle_heartbeat(&mut self, from: usize, request: &Message) {
        let is_known = (self.holder, self.term) == (Some(from), request.term);
        // A site sends updates only when a majority backs it, so all leases of lower terms have ended.
        let is_proof = request.command == MemberCommand::Update && request.term > self.term;
        if self.is_bound_to_other_than(from) && !is_proof {
            return self.reject(from, request, RejectionReason::StillValid);
        }
        // A boothd can lead in the term of a revocation: after a restart, or if the revocation has never reached it.
        let may_still_lead = request.is_from_boothd()
            && self.is_revoked()
            && (self.ballot.is_some_and(|(site, _)| site == from)
                || self.now > self.revoked_at + self.ticket.expire);
        let is_late_copy = self.is_over && request.term == self.term && !may_still_lead;
        // A new holder needs a higher term. boothd is exempt, because it cannot raise its term while it
        // leads.
        let has_old_term = request.term <= self.term && !is_known && !request.is_from_boothd();
        if is_late_copy || has_old_term {
            return self.reject(from, request, RejectionReason::OldTerm);
        }
        self.follow(Some(from), request.term);
        self.witnesses = None;
        self.promise(self.ticket.expire.max(request.valid_for), request.is_from_boothd());
        // The holder repeats an update until it is answered. A site with a slow CIB that stored each copy would never catch up.
        let is_new_update = request.command == MemberCommand::Update
            && (request.is_from_boothd() || self.stored_round.replace(request.round) != Some(request.round));
        if !is_known || is_new_update {
            self.store();
        }
        self.answer(if self.is_revoking { RequestStatus::Elsewhere } else { RequestStatus::AlreadyGranted });
        self.reply(from, request, self.message(MemberCommand::Ack));
    }
}

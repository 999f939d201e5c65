//! How a site gets a ticket, keeps it, and gives it up.

use std::time::Duration;

use super::{Effect, Lease, Round};
use crate::wire::{Code, Message};

impl Lease<'_> {
    fn patience(&self) -> Duration {
        self.ticket.timeout * (self.ticket.retries + 1)
    }

    fn meets_prerequisites(&self, for_administrator: bool) -> bool {
        let mut relevant =
            self.ticket.prerequisites.iter().filter(|it| it.is_for_administrator == for_administrator);
        relevant.all(|it| (self.attributes.get(&it.name) == Some(&it.value)) == it.is_equal)
    }

    pub(super) fn check(&mut self) {
        if !std::mem::replace(&mut self.is_checking, true) {
            self.effects.push(Effect::Check);
        }
    }

    pub(super) fn grant(&mut self, is_forced: bool) {
        let result = if !self.members[self.own].is_site {
            Code::FAILED
        } else if self.leader().is_some() && !(self.ticket.is_manual && is_forced) {
            Code::TAKEN
        } else if self.meets_prerequisites(true) {
            // A site that does not answer may hold the ticket from a time that all others have forgotten.
            self.grant_after =
                if is_forced { self.now } else { self.now + self.ticket.expire + self.ticket.acquire_after };
            (self.reason, self.next_try, self.round) = (Code::ADMINISTRATOR, self.now, None);
            self.request_ends = Some(self.grant_after + self.ticket.expire);
            Code::MORE
        } else {
            Code::PREREQUISITE
        };
        self.effects.push(Effect::Answer(result));
    }

    pub(super) fn revoke(&mut self) {
        let result = if self.is_bound_to_other_than(self.own) {
            Code::ELSEWHERE
        } else if self.is_leading() {
            self.note_revocation(self.term);
            self.start(Message { reason: Code::ADMINISTRATOR, ..self.message(Code::REVOCATION) });
            self.request_ends = Some(self.now + self.ticket.expire);
            Code::MORE
        } else {
            self.answer(Code::REVOKED);
            self.round.take_if(|round| round.message.command == Code::ASK_VOTE);
            Code::IDLE
        };
        self.effects.push(Effect::Answer(result));
    }

    pub(super) fn release(&mut self, why: &str) {
        tracing::warn!("Releasing {}: {why}", self.ticket.name);
        self.follow(self.holder, self.term);
        (self.is_over, self.reason, self.promised_until) =
            (true, Code::AGAIN, self.now + self.ticket.acquire_after);
        self.store();
        self.start(Message { leader: None, reason: Code::LOCAL_FAILURE, ..self.message(Code::VOTE) });
        self.queue_up(self.promised_until);
        self.answer(Code::FAILED);
    }

    pub(super) fn start(&mut self, mut message: Message) {
        self.rounds = self.rounds.wrapping_add(1).max(1);
        message.options = self.rounds;
        self.round = Some(Round {
            message,
            started: self.now,
            sent: self.now,
            agreed: [self.own].into(),
            updated: [self.own].into(),
        });
        self.broadcast(message);
    }

    /// Sends each member what it has not answered yet.
    fn repeat(&mut self) {
        let Some(round) = &mut self.round else { return };
        round.sent = self.now;
        let is_backed =
            round.message.command == Code::HEARTBEAT && round.agreed.len() * 2 > self.members.len();
        for to in 0..self.members.len() {
            if !round.agreed.contains(&to) {
                self.effects.push(Effect::Send(to, round.message));
            }
            if is_backed && !round.updated.contains(&to) {
                self.effects.push(Effect::Send(to, Message { command: Code::UPDATE, ..round.message }));
            }
        }
    }

    /// Repeats or ends the current round.
    pub(super) fn tend_round(&mut self) {
        let Some(round) = &self.round else { return };
        let limit = match round.message.command {
            Code::REVOCATION => self.ticket.expire,
            Code::HEARTBEAT if self.backed_until.is_some() => Duration::MAX,
            _ => self.patience(),
        };
        if self.now - round.started < limit {
            if self.now >= round.sent + self.ticket.timeout {
                self.repeat();
            }
        } else if self.is_leading() {
            self.release("no majority has acknowledged the election");
        } else {
            self.round = None;
            self.queue_up(self.now);
        }
    }

    pub(super) fn tick(&mut self) {
        if self.request_ends.is_some_and(|end| self.now > end) {
            self.round.take_if(|round| round.message.command == Code::ASK_VOTE);
            self.answer(Code::FAILED);
        }
        self.tend_round();
        if self.leader().is_none() && self.now >= self.next_question {
            self.next_question = self.now + self.patience();
            self.broadcast(self.message(Code::ASK_STATE));
        }
        if self.now >= self.next_try && (self.backed_until.is_some() || self.may_stand()) {
            self.check();
        }
    }

    fn may_stand(&self) -> bool {
        let is_wanted = self.reason == Code::ADMINISTRATOR
            || self.holder.is_some_and(|holder| holder == self.own || self.meets_prerequisites(false));
        is_wanted
            && self.members[self.own].is_site
            && self.round.is_none()
            && !self.is_bound_to_other_than(self.own)
    }

    pub(super) fn checked(&mut self, passes: bool) {
        self.is_checking = false;
        if !passes {
            self.answer(Code::HANDLER);
            if self.is_leading() {
                self.release("the handler has failed");
            }
            self.queue_up(self.now + self.patience());
        } else if self.backed_until.is_some() {
            self.beat(self.term);
        } else if self.now >= self.next_try && self.may_stand() {
            self.stand();
        }
    }

    fn stand(&mut self) {
        self.highest_term = self.highest_term.saturating_add(1);
        let request =
            Message { reason: self.reason, result: Code(self.term), ..self.message(Code::ASK_VOTE) };
        self.start(Message { leader: Some(self.own), term: self.highest_term, ..request });
    }

    fn beat(&mut self, term: u32) {
        self.next_try = Duration::MAX;
        self.start(Message { term, valid_for: self.ticket.expire, ..self.message(Code::HEARTBEAT) });
    }

    /// Takes in an answer to the current round.
    pub(super) fn count(&mut self, from: usize, answer: &Message) {
        let Some(round) = self
            .round
            .as_mut()
            .filter(|round| answer.is_of_booth() || answer.options == round.message.options)
        else {
            return;
        };
        let Message { command, term, leader, .. } = round.message;
        let agrees = answer.command != Code::REJECTION && (answer.term, answer.leader) == (term, leader);
        if agrees && answer.request == Code::UPDATE {
            round.updated.insert(from);
        }
        if answer.request != command {
            return;
        }
        if answer.command == Code::REJECTION {
            return self.weigh_rejection(term, answer);
        }
        let majority = self.members.len() / 2 + 1;
        if !agrees || !round.agreed.insert(from) {
            return;
        }
        if command == Code::ASK_VOTE && answer.is_of_booth() {
            // boothd may vote again at once, and then acknowledges both winners. A later round shows whom it has kept.
            self.grant_after = self.grant_after.max(self.now + self.ticket.timeout * 3);
        }
        let (agreed, started) = (round.agreed.len(), round.started);
        let has_all_sites =
            self.members.iter().enumerate().all(|(at, member)| !member.is_site || round.agreed.contains(&at));
        match command {
            _ if agreed < majority => {}
            Code::ASK_VOTE => {
                self.follow(Some(self.own), term);
                self.store();
                self.beat(term);
            }
            Code::HEARTBEAT => self.backed(term, started, has_all_sites, agreed == majority),
            _ => self.answer(Code::OK),
        }
    }

    fn backed(&mut self, term: u32, started: Duration, has_all_sites: bool, is_news: bool) {
        let until = started + self.ticket.hold();
        let is_granted = self.is_granted || has_all_sites || started >= self.grant_after;
        if self.now >= until || !is_news && is_granted == self.is_granted {
            return;
        }
        self.next_try = started + self.ticket.renewal().min(self.ticket.hold() * 3 / 4);
        (self.term, self.backed_until, self.is_granted) = (term, Some(until), is_granted);
        self.store();
        self.repeat();
        if is_granted {
            self.answer(Code::OK);
        } else {
            self.next_try = self.next_try.min(self.grant_after);
            self.effects.push(Effect::Answer(Code::PENDING));
        }
    }

    fn weigh_rejection(&mut self, term: u32, rejection: &Message) {
        match (rejection.request, rejection.result) {
            // The member has backed a site that failed to get the ticket.
            (Code::HEARTBEAT, Code::OLD_TERM) if self.backed_until.is_some() && !rejection.is_of_booth() => {
                self.beat(self.highest_term.saturating_add(1))
            }
            (Code::ASK_VOTE, Code::OLD_TERM) if rejection.term >= term && term < u32::MAX => self.stand(),
            (Code::ASK_VOTE, Code::REVOKED) if rejection.term >= self.term => {
                self.note_revocation(rejection.term)
            }
            // The member has missed the last grant.
            (Code::ASK_VOTE, Code::REVOKED) => self.reason = Code::AGAIN,
            (Code::ASK_VOTE, Code::STILL_VALID) => self.learn(rejection),
            _ => {}
        }
    }
}

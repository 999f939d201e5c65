//! One member's part in one ticket.
//!
//! A member that acknowledges a heartbeat promises to acknowledge no other site for `expire`, counted from the arrival. The site
//! holds the ticket for less than that, counted from the sending, and only if a majority has promised. Two majorities share a
//! member, so two sites never hold it together, and each new holder has a higher term. Votes only keep sites from competing.

mod follower;
mod leader;
mod manual;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::config::{Member, Ticket};
use crate::wire::{Code, Message};

/// What has to survive a restart.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct State {
    /// The site that has or last had the ticket, unless it is revoked.
    pub holder: Option<usize>,
    /// The fencing token.
    pub term: u32,
    /// Whether this site may run what depends on the ticket.
    pub is_granted: bool,
    /// The rest of the lease.
    pub left: Duration,
}

/// What happens to a member.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    /// Time has passed.
    Tick,
    /// A message of this member arrives.
    Message(usize, Message),
    /// An administrator wants the ticket here.
    Grant {
        /// Whether sites that do not answer are known not to hold it.
        is_forced: bool,
    },
    /// An administrator wants the ticket nowhere.
    Revoke,
    /// The handler has passed or failed.
    Checked(bool),
}

/// What the shell has to do, in this order.
#[derive(Clone, Copy, Debug)]
pub enum Effect {
    /// Store this. Until that has succeeded, nothing may be sent.
    Store(State),
    /// Send a message to this member.
    Send(usize, Message),
    /// Run the handler.
    Check,
    /// Answer the administrator.
    Answer(Code),
}

/// A request to all other members.
struct Round {
    message: Message,
    started: Duration,
    sent: Duration,
    agreed: BTreeSet<usize>,
    updated: BTreeSet<usize>,
}

/// One member's part in one ticket. Its time counts from its start.
pub struct Lease<'a> {
    members: &'a [Member],
    ticket: &'a Ticket,
    own: usize,
    /// The attributes of the ticket at this site.
    pub attributes: BTreeMap<String, String>,
    now: Duration,
    effects: Vec<Effect>,
    holder: Option<usize>,
    term: u32,
    /// Whether the holder has given up this term.
    is_over: bool,
    promised_until: Duration,
    /// Until when a majority backs this site.
    backed_until: Option<Duration>,
    is_granted: bool,
    /// Unless all sites answer, only a round that starts after this grants the ticket.
    grant_after: Duration,
    highest_term: u32,
    /// The boothd that has this member's vote, and until when.
    ballot: Option<(usize, Duration)>,
    round: Option<Round>,
    rounds: u32,
    /// When to renew the lease, or to try to get it.
    next_try: Duration,
    next_question: Duration,
    /// Why this site stands for election.
    reason: Code,
    is_checking: bool,
    /// When the administrator's request counts as failed.
    request_ends: Option<Duration>,
}

impl<'a> Lease<'a> {
    /// Starts member `own` with what it has stored. `seed` must differ from that of its last start.
    #[must_use]
    pub fn new(members: &'a [Member], ticket: &'a Ticket, own: usize, stored: State, seed: u32) -> Self {
        let holder = stored.is_granted.then_some(own).or(stored.holder);
        let zero = Duration::ZERO;
        let mut lease = Self {
            members,
            ticket,
            own,
            attributes: BTreeMap::new(),
            now: zero,
            effects: Vec::new(),
            holder,
            term: stored.term,
            is_over: holder == Some(own) && !stored.is_granted,
            promised_until: ticket.acquire_after,
            backed_until: stored.is_granted.then_some(stored.left.min(ticket.hold())),
            is_granted: stored.is_granted,
            grant_after: zero,
            highest_term: stored.term,
            ballot: None,
            round: None,
            rounds: seed,
            next_try: zero,
            next_question: zero,
            reason: Code::LOST,
            is_checking: false,
            request_ends: None,
        };
        if holder == Some(own) {
            lease.reason = Code::AGAIN;
        } else if holder.is_some() {
            // The last promise may have been given just before the restart.
            lease.promise(ticket.expire, true);
        }
        lease
    }

    /// Returns the state.
    #[must_use]
    pub fn state(&self) -> State {
        let until =
            self.backed_until.unwrap_or(self.promised_until.saturating_sub(self.ticket.acquire_after));
        State {
            holder: self.holder,
            term: self.term,
            is_granted: self.is_granted,
            left: until.saturating_sub(self.now).min(self.ticket.expire),
        }
    }

    /// Returns the site that this member is bound to.
    #[must_use]
    pub fn leader(&self) -> Option<usize> {
        self.holder.filter(|_| self.ticket.is_manual || self.is_leading() || self.now < self.promised_until)
    }

    /// Takes in an event.
    pub fn handle(&mut self, now: Duration, event: Event) -> Vec<Effect> {
        self.now = now;
        if !self.ticket.is_manual && self.backed_until.is_some_and(|until| now >= until) {
            self.release("no majority has renewed the lease");
        }
        match event {
            Event::Grant { is_forced } => self.grant(is_forced),
            Event::Revoke => self.revoke(),
            _ if self.ticket.is_manual => self.handle_manual(event),
            Event::Tick => self.tick(),
            Event::Checked(passes) => self.checked(passes),
            Event::Message(from, message) => self.receive(from, &message),
        }
        std::mem::take(&mut self.effects)
    }

    fn is_leading(&self) -> bool {
        self.holder == Some(self.own) && !self.is_over
    }

    fn is_bound_to_other_than(&self, site: usize) -> bool {
        self.leader().is_some_and(|leader| leader != site)
    }

    fn store(&mut self) {
        self.effects.push(Effect::Store(self.state()));
    }

    fn answer(&mut self, result: Code) {
        if self.request_ends.take().is_some() {
            self.reason = Code::LOST;
            self.effects.push(Effect::Answer(result));
        }
    }

    fn message(&self, command: Code) -> Message {
        Message {
            command,
            options: self.rounds.max(1),
            leader: self.holder,
            term: self.term,
            valid_for: self.state().left,
            ..Message::default()
        }
    }

    fn reply(&mut self, to: usize, request: &Message, reply: Message) {
        self.effects
            .push(Effect::Send(to, Message { request: request.command, options: request.options, ..reply }));
    }

    fn broadcast(&mut self, message: Message) {
        self.effects
            .extend((0..self.members.len()).filter(|to| *to != self.own).map(|to| Effect::Send(to, message)));
    }

    /// Has the sites try one after the other, starting at `time`.
    fn queue_up(&mut self, time: Duration) {
        let place = self.members[..self.own].iter().filter(|member| member.is_site).count();
        self.next_try = time + self.ticket.timeout / 2 * (1 + place as u32);
    }
}

impl Message {
    fn is_of_booth(&self) -> bool {
        self.options == 0
    }
}

//! The state machine that one member runs for one ticket.
//!
//! A member that acknowledges a heartbeat promises to acknowledge no other site for `expire`, counted from
//! the arrival. The site holds the ticket for less than that, counted from the sending, and only if a
//! majority has promised. Two majorities share a member, so two sites never hold it together, and each new
//! holder has a higher term. Votes serve only to keep sites from competing.
//!
//! A site that has missed a revocation must not get the ticket back. Three rules ensure this: only an
//! administrator's grant is sent with a reason that overrides a revocation, an election waits for the
//! objections of all members, and a holder that is known only from a state file has to be confirmed by other
//! members.
//!
//! A *round* is one request to all other members, which is repeated until they answer. A site gets a ticket
//! by a round of votes and then a round of heartbeats, and renews it by further heartbeats. Once a majority
//! has acknowledged a heartbeat, the site also sends an *update*, which makes the members store the lease.

mod follower;
mod leader;
mod manual;
mod revocation;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::config::{BoothMember, TicketConfig};
use crate::wire::{MemberCommand, Message, RequestStatus};

/// The state of a ticket at one member, which has to survive a restart.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct LeaseState {
    /// The site that has or last had the ticket, unless it is revoked.
    pub holder: Option<usize>,
    /// The fencing token.
    pub term: u32,
    /// Whether this site may run what depends on the ticket.
    pub is_granted: bool,
    /// The rest of the lease.
    pub left: Duration,
}

/// The stored state that a member finds when it starts, and where it was found.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum StoredState {
    /// The member has no record of the ticket.
    Nothing,
    /// The CIB has this state, so the site's cluster has been running since.
    InCib(LeaseState),
    /// Only the state file has it. The member may have been down for any time, and boothd would have forgotten the ticket.
    InFile(LeaseState),
}

/// An input to the state machine.
#[derive(Clone, Copy, Debug)]
pub enum LeaseEvent {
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

/// An action for the shell, which must carry out the actions in their order.
#[derive(Clone, Copy, Debug)]
pub enum LeaseEffect {
    /// Store this. Until that has succeeded, nothing may be sent.
    Store(LeaseState),
    /// Send a message to this member.
    Send(usize, Message),
    /// Run the handler.
    Check,
    /// Answer the administrator.
    Answer(RequestStatus),
}

/// A request to all other members, with the record of their answers.
struct RequestRound {
    message: Message,
    started: Duration,
    /// When it was last sent or repeated.
    sent: Duration,
    /// The members that have agreed to the request, including this one.
    agreed: BTreeSet<usize>,
    /// The members that have acknowledged the update after a heartbeat, including this one.
    updated: BTreeSet<usize>,
    /// The boothds that were asked with another reason since the last repetition.
    asked_again: BTreeSet<usize>,
    /// The boothds that have said during a revocation that they know of no holder.
    without_holder: BTreeSet<usize>,
}

/// The state machine of one member for one ticket. All times are measured from its start.
pub struct TicketLease<'a> {
    members: &'a [BoothMember],
    ticket: &'a TicketConfig,
    own: usize,
    /// The attributes of the ticket at this site.
    pub attributes: BTreeMap<String, String>,
    now: Duration,
    effects: Vec<LeaseEffect>,
    holder: Option<usize>,
    term: u32,
    /// Whether the holder has given up this term. Without a holder, it means that the ticket is revoked.
    is_over: bool,
    /// While only the state file names the holder: the members that know of no later revocation.
    witnesses: Option<BTreeSet<usize>>,
    /// When this member learned of the revocation, or started.
    revoked_at: Duration,
    /// The time until which this member backs no other site than the holder, including `acquire-after`.
    promised_until: Duration,
    /// The time until which a majority backs this site.
    backed_until: Option<Duration>,
    is_granted: bool,
    /// Unless all sites answer, only a round that starts after this grants the ticket.
    grant_after: Duration,
    highest_term: u32,
    /// The boothd that has this member's vote, and until when.
    ballot: Option<(usize, Duration)>,
    round: Option<RequestRound>,
    /// For each other candidate, the number of the round for which this site has last given up its own election.
    gave_way_to: BTreeMap<usize, u32>,
    /// The round of the holder's last update that this member has stored.
    stored_round: Option<u32>,
    /// The number of the latest round. It starts at the seed, so that no answer from before a restart fits.
    rounds: u32,
    /// When to renew the lease, or to try to get it.
    next_try: Duration,
    /// When to ask the other members for their state, if no holder is certain.
    next_question: Duration,
    /// Whether an administrator wants the ticket here.
    is_grant_requested: bool,
    /// Whether an administrator waits for a revocation.
    is_revoking: bool,
    /// Whether the handler is running.
    is_checking: bool,
    /// When the administrator's request counts as failed.
    request_ends: Option<Duration>,
}

impl<'a> TicketLease<'a> {
    /// Starts member `own` with what it has stored. `seed` must differ from that of its last start.
    #[must_use]
    pub fn new(
        members: &'a [BoothMember],
        ticket: &'a TicketConfig,
        own: usize,
        stored: StoredState,
        seed: u32,
    ) -> Self {
        let is_known = stored != StoredState::Nothing;
        let is_in_file = matches!(stored, StoredState::InFile(_));
        let stored = match stored {
            StoredState::Nothing => LeaseState::default(),
            StoredState::InCib(state) | StoredState::InFile(state) => state,
        };
        let holder = if stored.is_granted { Some(own) } else { stored.holder };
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
            // A record without a holder is a revocation. This site's own term is over unless it is granted.
            is_over: holder.map_or(is_known, |holder| holder == own && !stored.is_granted),
            witnesses: (is_in_file && holder.is_some()).then(|| [own].into()),
            revoked_at: zero,
            promised_until: ticket.acquire_after,
            backed_until: stored.is_granted.then_some(stored.left.min(ticket.hold_time())),
            is_granted: stored.is_granted,
            grant_after: zero,
            highest_term: stored.term,
            ballot: None,
            round: None,
            gave_way_to: BTreeMap::new(),
            stored_round: None,
            rounds: seed,
            next_try: zero,
            next_question: zero,
            is_grant_requested: false,
            is_revoking: false,
            is_checking: false,
            request_ends: None,
        };
        if holder.is_some_and(|holder| holder != own) {
            // The last promise may have been given just before the restart.
            lease.promise(ticket.expire, true);
        }
        lease
    }

    /// Returns the state.
    #[must_use]
    pub fn state(&self) -> LeaseState {
        let until =
            self.backed_until.unwrap_or(self.promised_until.saturating_sub(self.ticket.acquire_after));
        LeaseState {
            holder: self.holder,
            term: self.term,
            is_granted: self.is_granted,
            left: until.saturating_sub(self.now).min(self.ticket.expire),
        }
    }

    /// Returns the site that this member's promise binds it to, or this site while it leads.
    #[must_use]
    pub fn leader(&self) -> Option<usize> {
        let is_binding = self.ticket.is_manual || self.is_leading() || self.now < self.promised_until;
        if is_binding { self.holder } else { None }
    }

    /// Handles an event, and returns the effects.
    pub fn handle(&mut self, now: Duration, event: LeaseEvent) -> Vec<LeaseEffect> {
        self.now = now;
        if !self.ticket.is_manual && self.backed_until.is_some_and(|until| now >= until) {
            self.release("no majority has renewed the lease");
        }
        match event {
            LeaseEvent::Grant { is_forced } => self.grant(is_forced),
            LeaseEvent::Revoke => self.revoke(),
            _ if self.ticket.is_manual => self.handle_manual(event),
            LeaseEvent::Tick => self.tick(),
            LeaseEvent::Checked(passes) => self.handle_check_result(passes),
            LeaseEvent::Message(from, message) => self.receive(from, &message),
        }
        std::mem::take(&mut self.effects)
    }

    fn is_leading(&self) -> bool {
        self.holder == Some(self.own) && !self.is_over
    }

    fn is_revoked(&self) -> bool {
        self.holder.is_none() && self.is_over
    }

    fn knows_nothing(&self) -> bool {
        self.holder.is_none() && self.term == 0 && !self.is_over
    }

    fn majority(&self) -> usize {
        self.members.len() / 2 + 1
    }

    fn is_bound_to_other_than(&self, site: usize) -> bool {
        self.leader().is_some_and(|leader| leader != site)
    }

    fn store(&mut self) {
        self.effects.push(LeaseEffect::Store(self.state()));
    }

    /// Ends the administrator's request, if there is one, with this result.
    fn answer(&mut self, result: RequestStatus) {
        if self.request_ends.is_some() {
            self.request_ends = None;
            (self.is_grant_requested, self.is_revoking) = (false, false);
            self.effects.push(LeaseEffect::Answer(result));
        }
    }

    fn message(&self, command: MemberCommand) -> Message {
        Message {
            round: self.rounds.max(1),
            leader: self.holder,
            term: self.term,
            valid_for: self.state().left,
            ..Message::new(command)
        }
    }

    fn reply(&mut self, to: usize, request: &Message, reply: Message) {
        self.effects.push(LeaseEffect::Send(
            to,
            Message { request: Some(request.command), round: request.round, ..reply },
        ));
    }

    fn broadcast(&mut self, message: Message) {
        self.effects.extend(
            (0..self.members.len()).filter(|to| *to != self.own).map(|to| LeaseEffect::Send(to, message)),
        );
    }

    /// Schedules this site's next attempt to get the ticket. The sites try one after the other, starting at
    /// `time`.
    fn schedule_election(&mut self, time: Duration) {
        let place = self.members[..self.own].iter().filter(|member| member.is_site).count();
        self.next_try = time + self.ticket.timeout / 2 * (1 + place as u32);
    }
}

//! Tests of the lease, with a table for each rule.

use std::sync::LazyLock;

use super::*;
use crate::config::BoothConfig;
use crate::wire::{MessageReason, RejectionReason};

static CONFIG: LazyLock<BoothConfig> = LazyLock::new(|| {
    let text = "site = 192.0.2.1\nsite = 192.0.2.2\narbitrator = 192.0.2.3\n\
        expire = 20\ntimeout = 1\nretries = 3\nticket = t\n\
        ticket = guarded\nattr-prereq = auto copy eq current\nattr-prereq = manual state ne broken\n\
        ticket = manual\nmode = manual";
    BoothConfig::parse(text, |_| None).unwrap()
});
/// The member under test. Members are numbered in the order of `CONFIG`.
const OWN_SITE: usize = 0;
const OTHER_SITE: usize = 1;
const ARBITRATOR: usize = 2;
/// The round number of all messages from boothd. It shows which daemon has sent a message.
const BOOTHD_ROUND: u32 = 0;
const OUR_ROUND: u32 = 7;
const START: u64 = 0;
/// By this second each promise of the start has ended.
const LATER: u64 = 30;

/// The member under test, whose handler always passes, with its effects since the last event.
struct TestMember {
    lease: TicketLease<'static>,
    sent: Vec<(usize, Message)>,
    answer: Option<RequestStatus>,
}

impl TestMember {
    fn with_ticket(ticket: usize, stored: StoredState) -> Self {
        Self {
            lease: TicketLease::new(&CONFIG.members, &CONFIG.tickets[ticket], OWN_SITE, stored, 1),
            sent: Vec::new(),
            answer: None,
        }
    }

    fn new(stored: StoredState) -> Self {
        Self::with_ticket(0, stored)
    }

    fn at(&mut self, second: u64, event: LeaseEvent) -> &mut Self {
        let now = Duration::from_secs(second);
        let mut effects = self.lease.handle(now, event);
        if effects.iter().any(|effect| matches!(effect, LeaseEffect::Check)) {
            effects.extend(self.lease.handle(now, LeaseEvent::Checked(true)));
        }
        (self.sent, self.answer) = (Vec::new(), None);
        for effect in effects {
            match effect {
                LeaseEffect::Send(to, message) => self.sent.push((to, message)),
                LeaseEffect::Answer(status) => self.answer = Some(status),
                LeaseEffect::Store(_) | LeaseEffect::Check => {}
            }
        }
        self
    }

    fn last(&self, command: MemberCommand) -> Option<Message> {
        self.sent.iter().rev().map(|(_, message)| *message).find(|message| message.command == command)
    }

    /// Returns the refusal of a request of the other site, or `None` if the member agrees.
    fn refusal(&mut self, second: u64, request: Message) -> Option<RejectionReason> {
        let [(OTHER_SITE, reply)] = self.at(second, LeaseEvent::Message(OTHER_SITE, request)).sent[..] else {
            panic!("{request:?} is answered by {:?}", self.sent);
        };
        reply.refusal
    }

    /// Delivers another member's agreement to a request.
    fn agree(&mut self, second: u64, from: usize, request: Message) -> &mut Self {
        let command =
            if request.command == MemberCommand::AskVote { MemberCommand::Vote } else { MemberCommand::Ack };
        self.at(
            second,
            LeaseEvent::Message(from, Message { command, request: Some(request.command), ..request }),
        )
    }

    /// Grants the ticket with the help of one other member.
    fn grant_with(&mut self, helper: usize, is_forced: bool) -> &mut Self {
        let request = self
            .at(0, LeaseEvent::Grant { is_forced })
            .at(0, LeaseEvent::Tick)
            .last(MemberCommand::AskVote)
            .unwrap();
        let heartbeat = self.agree(0, helper, request).last(MemberCommand::Heartbeat).unwrap();
        self.agree(0, helper, heartbeat)
    }
}

fn state(holder: Option<usize>, term: u32) -> LeaseState {
    LeaseState { holder, term, ..LeaseState::default() }
}

fn message(command: MemberCommand, round: u32, leader: Option<usize>, term: u32) -> Message {
    Message { round, leader, term, ..Message::new(command) }
}

/// The daemon at the other site, which asks for a vote in `term`. Only ours says which term it knows.
enum Candidate {
    Ours { known_term: u32, term: u32 },
    Boothd { term: u32 },
}

impl Candidate {
    fn request(self, reason: MessageReason) -> Message {
        let (round, known_term, term) = match self {
            Self::Ours { known_term, term } => (OUR_ROUND, known_term, term),
            Self::Boothd { term } => (BOOTHD_ROUND, 0, term),
        };
        Message { reason, known_term, ..message(MemberCommand::AskVote, round, Some(OTHER_SITE), term) }
    }
}

#[test]
fn a_vote_is_refused_for_a_lease_a_revocation_or_an_old_term() {
    use Candidate::{Boothd, Ours};
    use MessageReason::{Administrator, Lost, Reacquire};
    use RejectionReason::{OldTerm, Revoked, StillValid};
    let held_by_third = StoredState::InCib(state(Some(ARBITRATOR), 5));
    let held_by_candidate = StoredState::InCib(state(Some(OTHER_SITE), 5));
    let [revoked, revoked_at_first] = [5, 0].map(|term| StoredState::InFile(state(None, term)));
    for (stored, second, reason, candidate, expected) in [
        // A member that knows nothing agrees.
        (StoredState::Nothing, START, Administrator, Boothd { term: 0 }, None),
        (StoredState::Nothing, START, Lost, Boothd { term: 1 }, None),
        (StoredState::Nothing, START, Lost, Ours { known_term: 0, term: 1 }, None),
        // The lease of another site must end first, and the term must be new.
        (held_by_third, START, Administrator, Ours { known_term: 5, term: 6 }, Some(StillValid)),
        (held_by_third, LATER, Lost, Ours { known_term: 5, term: 6 }, None),
        (held_by_third, LATER, Lost, Ours { known_term: 4, term: 5 }, Some(OldTerm)),
        (held_by_third, LATER, Reacquire, Boothd { term: 5 }, Some(OldTerm)),
        // The holder may take its own ticket again, but not with outdated knowledge.
        (held_by_candidate, START, Reacquire, Boothd { term: 5 }, None),
        (held_by_candidate, START, Lost, Ours { known_term: 4, term: 5 }, Some(OldTerm)),
        // Only an administrator, or a site that knows a later term, overrides a revocation.
        (revoked, START, Lost, Ours { known_term: 5, term: 6 }, Some(Revoked)),
        (revoked, START, Reacquire, Ours { known_term: 5, term: 6 }, Some(Revoked)),
        (revoked, START, Lost, Ours { known_term: 6, term: 7 }, None),
        (revoked, START, Administrator, Ours { known_term: 5, term: 6 }, None),
        (revoked, START, Lost, Boothd { term: 6 }, Some(Revoked)),
        (revoked, START, Administrator, Boothd { term: 6 }, None),
        (revoked_at_first, START, Lost, Ours { known_term: 0, term: 1 }, Some(Revoked)),
        (revoked_at_first, START, Lost, Boothd { term: 1 }, Some(Revoked)),
    ] {
        let request = candidate.request(reason);
        assert_eq!(
            TestMember::new(stored).refusal(second, request),
            expected,
            "{stored:?} at {second}: {request:?}"
        );
    }
}

#[test]
fn a_heartbeat_is_refused_for_a_promise_or_an_old_term() {
    use MemberCommand::{Heartbeat, Update};
    use RejectionReason::{OldTerm, StillValid};
    for (holder, second, command, round, term, expected) in [
        // The promise to another site holds, unless an update brings a later term.
        (Some(OTHER_SITE), 0, Heartbeat, OUR_ROUND, 5, None),
        (Some(ARBITRATOR), 0, Heartbeat, OUR_ROUND, 6, Some(StillValid)),
        (Some(ARBITRATOR), 0, Update, OUR_ROUND, 6, None),
        (Some(ARBITRATOR), 0, Update, OUR_ROUND, 5, Some(StillValid)),
        // After the promise, our daemons need a later term, and boothd does not.
        (Some(ARBITRATOR), LATER, Heartbeat, OUR_ROUND, 6, None),
        (Some(ARBITRATOR), LATER, Heartbeat, OUR_ROUND, 5, Some(OldTerm)),
        (Some(ARBITRATOR), LATER, Heartbeat, BOOTHD_ROUND, 4, None),
        // After a revocation, boothd needs a later term too, but only for a time.
        (None, 0, Heartbeat, OUR_ROUND, 6, None),
        (None, LATER, Heartbeat, OUR_ROUND, 5, Some(OldTerm)),
        (None, 0, Heartbeat, BOOTHD_ROUND, 5, Some(OldTerm)),
        (None, LATER, Heartbeat, BOOTHD_ROUND, 5, None),
    ] {
        let mut member = TestMember::new(StoredState::InCib(state(holder, 5)));
        let request = message(command, round, Some(OTHER_SITE), term);
        assert_eq!(member.refusal(second, request), expected, "{holder:?} at {second}: {request:?}");
        assert!(expected.is_some() || member.lease.leader() == Some(OTHER_SITE));
    }
}

#[test]
fn a_state_only_in_the_file_needs_a_witness_before_an_election() {
    let last = state(Some(OWN_SITE), 5);
    for (stored, received, stands) in [
        (StoredState::InCib(last), None, true),
        (StoredState::InFile(last), None, false),
        (StoredState::InFile(last), Some((BOOTHD_ROUND, Some(OWN_SITE), 5)), true),
        (StoredState::InFile(last), Some((BOOTHD_ROUND, None, 0)), false),
        (StoredState::InFile(last), Some((BOOTHD_ROUND, Some(OTHER_SITE), 4)), false),
        (StoredState::InFile(last), Some((BOOTHD_ROUND, None, 6)), false),
        (StoredState::InFile(last), Some((OUR_ROUND, Some(OWN_SITE), 5)), true),
        (StoredState::InFile(last), Some((OUR_ROUND, None, 4)), true),
        (StoredState::InFile(last), Some((OUR_ROUND, None, 5)), false),
        (StoredState::InFile(state(None, 5)), Some((OUR_ROUND, Some(OWN_SITE), 5)), false),
        (StoredState::Nothing, None, false),
    ] {
        let mut member = TestMember::new(stored);
        if let Some((round, leader, term)) = received {
            member.at(0, LeaseEvent::Message(ARBITRATOR, message(MemberCommand::State, round, leader, term)));
        }
        let reason =
            member.at(LATER, LeaseEvent::Tick).last(MemberCommand::AskVote).map(|request| request.reason);
        assert_eq!(reason, stands.then_some(MessageReason::Lost), "{stored:?} and {received:?}");
    }
}

#[test]
fn a_boothd_without_a_holder_is_sent_only_a_valid_lease_or_a_revocation() {
    let held = state(Some(ARBITRATOR), 5);
    let revoked = state(None, 5);
    for (stored, second, round, its_holder, expected) in [
        (StoredState::InCib(held), 0, BOOTHD_ROUND, None, (Some(ARBITRATOR), 5)),
        (StoredState::InCib(held), LATER, BOOTHD_ROUND, None, (None, 0)),
        (StoredState::InCib(held), LATER, BOOTHD_ROUND, Some(OTHER_SITE), (Some(ARBITRATOR), 5)),
        (StoredState::InFile(held), 0, BOOTHD_ROUND, None, (None, 0)),
        (StoredState::InFile(held), LATER, OUR_ROUND, None, (Some(ARBITRATOR), 5)),
        (StoredState::InFile(revoked), 0, BOOTHD_ROUND, None, (None, 5)),
    ] {
        let question =
            LeaseEvent::Message(OTHER_SITE, message(MemberCommand::AskState, round, its_holder, 0));
        let reply = TestMember::new(stored).at(second, question).last(MemberCommand::State).unwrap();
        assert_eq!((reply.leader, reply.term), expected, "{stored:?} at {second}: {question:?}");
    }
}

#[test]
fn an_election_waits_one_timeout_for_an_objection() {
    use RejectionReason::{Revoked, StillValid};
    // What the boothd at the other site says after the arbitrator's vote, whether it is asked again, and whether the site wins.
    for (objection, is_asked_again, wins) in [
        (None, false, true),
        (Some((Revoked, None, 5)), false, false),
        (Some((Revoked, None, 6)), false, false),
        (Some((Revoked, None, 4)), true, true),
        (Some((StillValid, Some(OWN_SITE), 5)), true, true),
        (Some((StillValid, Some(OTHER_SITE), 6)), false, false),
    ] {
        let mut member = TestMember::new(StoredState::InCib(state(Some(OWN_SITE), 5)));
        let request = member.at(0, LeaseEvent::Tick).last(MemberCommand::AskVote).unwrap();
        assert_eq!(member.agree(0, ARBITRATOR, request).last(MemberCommand::Heartbeat), None);
        if let Some((refusal, leader, term)) = objection {
            let rejection = message(MemberCommand::Rejection, BOOTHD_ROUND, leader, term);
            let rejection =
                Message { request: Some(MemberCommand::AskVote), refusal: Some(refusal), ..rejection };
            let again = member.at(0, LeaseEvent::Message(OTHER_SITE, rejection)).last(MemberCommand::AskVote);
            assert_eq!(
                again.map(|request| request.reason),
                is_asked_again.then_some(MessageReason::Reacquire)
            );
            assert_eq!(member.at(0, LeaseEvent::Message(OTHER_SITE, rejection)).sent, []);
        }
        assert_eq!(
            member.at(1, LeaseEvent::Tick).last(MemberCommand::Heartbeat).is_some(),
            wins,
            "{objection:?}"
        );
    }
}

#[test]
fn a_first_grant_waits_for_a_silent_site_unless_it_is_forced() {
    for (helper, is_forced, expected) in [
        (OTHER_SITE, false, RequestStatus::Ok),
        (ARBITRATOR, false, RequestStatus::Pending),
        (ARBITRATOR, true, RequestStatus::Ok),
    ] {
        let mut member = TestMember::new(StoredState::Nothing);
        assert_eq!(member.grant_with(helper, is_forced).answer, Some(expected));
        assert_eq!(member.lease.state().is_granted, expected == RequestStatus::Ok);
    }
}

#[test]
fn a_holder_stops_a_tenth_early_unless_a_majority_renews_the_lease() {
    for (is_renewed, second, is_granted) in
        [(false, 17, true), (false, 18, false), (true, 27, true), (true, 28, false)]
    {
        let mut member = TestMember::new(StoredState::Nothing);
        let heartbeat = member
            .grant_with(OTHER_SITE, false)
            .at(10, LeaseEvent::Tick)
            .last(MemberCommand::Heartbeat)
            .unwrap();
        if is_renewed {
            member.agree(12, ARBITRATOR, heartbeat);
        }
        assert_eq!(member.at(second, LeaseEvent::Tick).lease.state().is_granted, is_granted, "at {second}");
    }
}

#[test]
fn a_failed_handler_releases_the_ticket() {
    let mut member = TestMember::new(StoredState::Nothing);
    let release = member
        .grant_with(OTHER_SITE, false)
        .at(1, LeaseEvent::Checked(false))
        .last(MemberCommand::Vote)
        .unwrap();
    assert_eq!((release.leader, member.lease.state().is_granted), (None, false));
}

#[test]
fn a_revocation_is_noted_unless_another_site_has_a_lease() {
    let granted = LeaseState { is_granted: true, left: Duration::from_secs(9), ..state(Some(OWN_SITE), 5) };
    for (stored, second, status, is_revoked) in [
        (StoredState::InCib(granted), 0, RequestStatus::InProgress, true),
        (StoredState::InCib(state(Some(OTHER_SITE), 5)), 0, RequestStatus::Elsewhere, false),
        (StoredState::InCib(state(Some(OTHER_SITE), 5)), LATER, RequestStatus::InProgress, true),
        (StoredState::InFile(state(Some(OWN_SITE), 5)), 0, RequestStatus::InProgress, true),
        (StoredState::Nothing, 0, RequestStatus::InProgress, false),
    ] {
        let mut member = TestMember::new(stored);
        assert_eq!(member.at(second, LeaseEvent::Revoke).answer, Some(status), "{stored:?}");
        assert_eq!(member.lease.is_revoked(), is_revoked);
        assert_eq!(member.last(MemberCommand::Revocation).is_some(), status == RequestStatus::InProgress);
    }
}

#[test]
fn a_revocation_succeeds_only_with_a_majority() {
    for stored in [
        StoredState::Nothing,
        StoredState::InFile(state(Some(OWN_SITE), 1)),
        StoredState::InFile(state(None, 1)),
    ] {
        let mut member = TestMember::new(stored);
        assert_eq!(
            member.at(0, LeaseEvent::Revoke).at(5, LeaseEvent::Tick).answer,
            Some(RequestStatus::NoMajority)
        );
        let request = member.at(6, LeaseEvent::Revoke).last(MemberCommand::Revocation).unwrap();
        assert_eq!(member.agree(6, ARBITRATOR, request).answer, Some(RequestStatus::Ok), "{stored:?}");
    }
}

#[test]
fn a_boothd_without_a_holder_does_not_speak_for_a_silent_site() {
    for (from, expected) in [(OTHER_SITE, Some(RequestStatus::Ok)), (ARBITRATOR, None)] {
        let mut member = TestMember::new(StoredState::Nothing);
        assert!(
            member.at(0, LeaseEvent::Revoke).at(0, LeaseEvent::Tick).last(MemberCommand::AskState).is_some()
        );
        let reply = LeaseEvent::Message(from, message(MemberCommand::State, BOOTHD_ROUND, None, 0));
        assert_eq!(member.at(0, reply).answer, expected);
    }
}

#[test]
fn a_revocation_moves_to_a_newer_term_or_to_its_holder() {
    for (leader, seconds, answer, term) in [
        (Some(OTHER_SITE), 9, Some(RequestStatus::Elsewhere), None),
        (Some(OTHER_SITE), 0, None, Some(2)),
        (Some(OWN_SITE), 9, None, Some(2)),
        (None, 0, None, Some(2)),
    ] {
        let mut member = TestMember::new(StoredState::InFile(state(Some(OWN_SITE), 1)));
        let outdated = member.at(0, LeaseEvent::Revoke).last(MemberCommand::Revocation).unwrap();
        let newer = Message {
            valid_for: Duration::from_secs(seconds),
            ..message(MemberCommand::State, OUR_ROUND, leader, 2)
        };
        member.at(0, LeaseEvent::Message(ARBITRATOR, newer));
        assert_eq!((member.answer, member.last(MemberCommand::Revocation).map(|it| it.term)), (answer, term));
        let expected_leader = if answer.is_some() { leader } else { None };
        assert_eq!(member.lease.leader(), expected_leader);
        assert_eq!(member.agree(0, OTHER_SITE, outdated).answer, None);
    }
}

#[test]
fn a_revocation_replaces_a_grant_that_waits() {
    let mut member = TestMember::new(StoredState::Nothing);
    member.at(0, LeaseEvent::Grant { is_forced: false }).at(0, LeaseEvent::Tick);
    let request = member.at(0, LeaseEvent::Revoke).last(MemberCommand::Revocation).unwrap();
    assert_eq!(member.agree(0, ARBITRATOR, request).answer, Some(RequestStatus::Ok));
    assert_eq!(
        member.at(LATER, LeaseEvent::Tick).at(2 * LATER, LeaseEvent::Tick).last(MemberCommand::AskVote),
        None
    );
}

#[test]
fn prerequisites_apply_to_their_kind_of_grant() {
    for (attribute, takes_over, grant) in [
        (None, false, RequestStatus::InProgress),
        (Some(("copy", "current")), true, RequestStatus::InProgress),
        (Some(("copy", "stale")), false, RequestStatus::InProgress),
        (Some(("state", "broken")), false, RequestStatus::PrerequisiteFailed),
    ] {
        let mut member = TestMember::with_ticket(1, StoredState::InCib(state(Some(OTHER_SITE), 5)));
        member.lease.attributes.extend(attribute.map(|(name, value)| (name.to_owned(), value.to_owned())));
        assert_eq!(
            member.at(LATER, LeaseEvent::Tick).last(MemberCommand::AskVote).is_some(),
            takes_over,
            "{attribute:?}"
        );
        assert_eq!(
            member.at(LATER, LeaseEvent::Grant { is_forced: false }).answer,
            Some(grant),
            "{attribute:?}"
        );
    }
}

#[test]
fn a_manual_ticket_needs_no_majority_and_never_expires() {
    let elsewhere = StoredState::InCib(state(Some(OTHER_SITE), 5));
    for (stored, is_forced, is_granted) in
        [(StoredState::Nothing, false, true), (elsewhere, false, false), (elsewhere, true, true)]
    {
        let mut member = TestMember::with_ticket(2, stored);
        member
            .at(LATER, LeaseEvent::Grant { is_forced })
            .at(LATER, LeaseEvent::Tick)
            .at(1000, LeaseEvent::Tick);
        assert_eq!(member.lease.state().is_granted, is_granted, "{stored:?}");
    }
}

#[test]
fn a_repeated_update_is_answered_but_not_stored_again() {
    for (rounds, expected) in [([7, 7, 8, 8], [true, false, true, false]), ([BOOTHD_ROUND; 4], [true; 4])] {
        let mut lease = TestMember::new(StoredState::Nothing).lease;

        let stores = rounds.map(|round| {
            let update =
                Message { leader: Some(OTHER_SITE), term: 1, round, ..Message::new(MemberCommand::Update) };
            let effects = lease.handle(Duration::from_secs(LATER), LeaseEvent::Message(OTHER_SITE, update));
            assert!(
                effects
                    .iter()
                    .any(|it| matches!(it, LeaseEffect::Send(_, sent) if sent.command == MemberCommand::Ack))
            );
            effects.iter().any(|it| matches!(it, LeaseEffect::Store(_)))
        });

        assert_eq!(stores, expected, "{rounds:?}");
    }
}

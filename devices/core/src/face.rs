//! The interface of running endpoints. Each protocol implements it as a sans-I/O state machine.

pub(crate) mod control;
pub(crate) mod divergence;
pub(crate) mod exchange;
pub(crate) mod log;
pub(crate) mod orders;
pub(crate) mod outcome;
mod request;
pub(crate) mod rules;
pub(crate) mod tap;

use std::fmt::Debug;
use std::net::SocketAddr;
use std::time::Duration;

use crate::credentials::{Credentials, SharedAddress};
use crate::fault::{FaultEffect, FaultEngine, RequestKind};
use crate::origin::{AnswerOrigin, Draft};
use crate::plant::{Plant, PowerCommand};
use crate::rule::ResetKind;
use crate::time::Pace;
use divergence::{ReplayDivergence, ReplayOutcome};
use exchange::RequestProgress;
use log::RequestHistory;
use rules::RuleTracker;

pub use crate::plant::ReportedPower;
pub use log::RequestLog;
pub(crate) use outcome::LoggedAnswer;
pub use outcome::{RequestEffect, RequestOutcome};
pub(crate) use request::SessionDraft;
pub use request::{DecodedRequest, DynFace, IncomingBytes, RequestHandler};
pub use tap::TrafficListener;

/// A function that fills a buffer with the device's random bytes.
pub type RandomSource<'a> = &'a mut dyn FnMut(&mut [u8]);

/// A command that the `wrong-plug` fault sends to the neighbour device. The owner of both devices forwards it
/// with [`Device::take_neighbour_commands`](crate::Device::take_neighbour_commands) and
/// [`Device::apply_neighbour_command`](crate::Device::apply_neighbour_command).
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct NeighbourCommand {
    /// When it was given.
    pub at: Duration,
    /// The command for the neighbour's first plug.
    pub command: PowerCommand,
}

/// The parts of a device that an endpoint may use while it handles input: plugs, faults, log and random
/// bytes.
pub struct FaceContext<'a> {
    pub(crate) face: usize,
    /// What the recordings show, if the device was learnt.
    pub(crate) draft: Option<&'a Draft>,
    pub(crate) pace: Pace,
    /// Whether a replay starts again after its last request.
    pub(crate) repeats: bool,
    pub(crate) plant: &'a mut Plant,
    pub(crate) faults: &'a mut FaultEngine,
    /// The state of this endpoint's rules.
    pub(crate) rules: &'a mut RuleTracker,
    pub(crate) log: &'a mut RequestHistory,
    pub(crate) neighbours: &'a mut Vec<NeighbourCommand>,
    /// Secrets that were received and must be masked in recordings.
    pub(crate) secrets: &'a mut Vec<String>,
    pub(crate) random: RandomSource<'a>,
}

impl FaceContext<'_> {
    /// Returns the true state of the plugs.
    #[must_use]
    pub fn plant(&self) -> &Plant {
        self.plant
    }

    /// Carries out an order for the plug at this index, subject to the faults.
    pub fn order(&mut self, now: Duration, plug: usize, command: PowerCommand) {
        RequestProgress::new(now, RequestKind::Command(command)).switch(
            plug,
            command,
            control::OrderHandling::default(),
            self,
        );
    }

    /// Returns whether a fault refuses a new session. `is_in_use` says whether there is one already.
    pub(crate) fn refuses_session(&mut self, now: Duration, is_in_use: bool) -> bool {
        self.has_session_fault(now, |effect| {
            matches!(effect, FaultEffect::RefuseLogin)
                || is_in_use && matches!(effect, FaultEffect::RefuseSecondSession)
        })
    }

    /// Returns whether a fault whose effect `is_wanted` selects acts on a login now.
    pub(crate) fn has_session_fault(
        &mut self,
        now: Duration,
        is_wanted: impl Fn(&FaultEffect) -> bool,
    ) -> bool {
        self.faults.first_acting(now, RequestKind::Session, is_wanted).is_some()
    }

    /// Begins the silence of a controller that restarts, and returns whether the endpoint has to forget its sessions.
    pub(crate) fn reset(&mut self, now: Duration, reset: Option<ResetKind>) -> bool {
        if let Some(ResetKind::Bmc(time)) = reset {
            self.rules.reset(now.saturating_add(time));
            self.plant.pause_countdowns(now, time);
        }
        reset.is_some()
    }

    /// Returns the answer to a wrong login, for the log.
    pub(crate) fn refused_login(&self, text: &str) -> LoggedAnswer {
        let origin = self.draft.map_or(AnswerOrigin::Described, Draft::refused_login);
        LoggedAnswer::new(RequestOutcome::Refused, text).with_origin(origin)
    }

    /// Notes that the current request is an accepted write that switches no plug.
    pub(crate) fn note_setting(&mut self, at: Duration, setting: orders::Setting) {
        self.log.orders.note_setting(orders::AcceptedSetting {
            at,
            exchange: self.faults.exchange(),
            setting,
        });
    }

    /// Writes a request into the log. `answer` is `None` if there was none.
    pub(crate) fn log_request(
        &mut self,
        at: Duration,
        session: u32,
        (kind, request): (RequestKind, String),
        answer: Option<LoggedAnswer>,
        effects: &[RequestEffect],
    ) {
        let answer = answer.unwrap_or_else(|| LoggedAnswer::new(RequestOutcome::Unanswered, "nothing"));
        self.log.orders.status_requests += u64::from(kind == RequestKind::Status);
        let texts: Vec<String> = effects.iter().map(ToString::to_string).collect();
        let origin = match answer.origin {
            AnswerOrigin::Invented(_) if self.draft.is_some() => answer.origin,
            _ if effects.iter().any(RequestEffect::is_fault) => AnswerOrigin::Injected,
            origin if self.draft.is_some() => origin,
            _ => AnswerOrigin::Described,
        };
        self.log.push(RequestLog {
            number: self.log.next_number(),
            exchange: self.faults.exchange(),
            at,
            face: self.face,
            session,
            request,
            answer: answer.text,
            effect: (!texts.is_empty()).then(|| texts.join("; ")),
            kind,
            outcome: answer.outcome,
            origin,
            effects: effects.to_vec(),
        });
    }
}

/// A datagram that an endpoint sends to a client. On a stream it is a chunk of bytes, and an empty one ends
/// the stream.
#[derive(Debug)]
pub struct FaceReply {
    pub(crate) bytes: Vec<u8>,
    /// The delay before it is sent.
    pub(crate) delay: Duration,
    /// The kind of request that it answers.
    pub(crate) op: RequestKind,
    /// The plug states that it reports, for protocols where only the device knows them.
    pub(crate) reported: Vec<ReportedPower>,
}

impl FaceReply {
    /// Creates an answer that is sent as one datagram after `delay`.
    #[must_use]
    pub fn new(bytes: Vec<u8>, delay: Duration, op: RequestKind) -> Self {
        Self { bytes, delay, op, reported: Vec::new() }
    }

    /// Creates the reply that ends a stream.
    pub(crate) fn end(op: RequestKind) -> Self {
        Self::new(Vec::new(), Duration::ZERO, op)
    }
}

/// Addresses all replies to one client.
pub(crate) fn to(peer: SocketAddr, replies: Vec<FaceReply>) -> AddressedReplies {
    replies.into_iter().map(|reply| (peer, reply)).collect()
}

/// Replies, each with the address of its client.
pub type AddressedReplies = Vec<(SocketAddr, FaceReply)>;

/// A running endpoint: its connections, timers and settings. Requests are handled by the other trait, [`RequestHandler`].
///
/// The default methods suit an endpoint that only answers datagrams.
pub trait Face: Debug + Send {
    /// Returns a listener that records this endpoint's traffic and knows the logins of the run.
    fn listener(&self, credentials: &Credentials) -> TrafficListener;

    /// Returns the number of open sessions.
    fn sessions(&self) -> usize {
        0
    }

    /// Returns when the next timer is due.
    fn next_wake(&self) -> Option<Duration> {
        None
    }

    /// Runs the timers that are due.
    fn wake(&mut self, _now: Duration, _context: &mut FaceContext<'_>) -> AddressedReplies {
        Vec::new()
    }

    /// Handles a new connection. Over SSH, `user` is the authenticated user.
    fn connect(
        &mut self,
        _now: Duration,
        _peer: SocketAddr,
        _user: Option<&str>,
        _context: &mut FaceContext<'_>,
    ) -> AddressedReplies {
        Vec::new()
    }

    /// Sets the prompt that the client which connects next has asked its shell for.
    fn set_next_prompt(&mut self, _prompt: Option<&str>) {}

    /// Sets the variables that the client which connects next has given to its shell.
    fn set_next_variables(&mut self, _variables: &crate::shell::ShellVariables) {}

    /// Sets the command that the client which connects next runs in the place of a shell.
    fn set_next_command(&mut self, _command: Option<&str>) {}

    /// Returns whether a client may connect with a single command instead of a shell.
    fn takes_commands(&self) -> bool {
        false
    }

    /// Returns whether it takes the command of a connection as one text, which no shell has split.
    fn takes_whole_commands(&self) -> bool {
        false
    }

    /// Handles a connection with a single command. Also returns the exit status, if there is one.
    fn run(
        &mut self,
        _now: Duration,
        _peer: SocketAddr,
        _user: Option<&str>,
        _command: &str,
        _context: &mut FaceContext<'_>,
    ) -> (AddressedReplies, Option<u32>) {
        (Vec::new(), None)
    }

    /// Handles a client that has closed its sending side. Returns `None` if the endpoint does not support
    /// this.
    fn finish(&mut self, _now: Duration, _peer: SocketAddr) -> Option<AddressedReplies> {
        None
    }

    /// Returns whether the transport of a stream may accept this user.
    fn admits(
        &mut self,
        _now: Duration,
        _user: &str,
        _password: Option<&str>,
        _context: &mut FaceContext<'_>,
    ) -> bool {
        false
    }

    /// Returns whether the device prompts for the login itself.
    fn prompts_for_login(&self) -> bool {
        false
    }

    /// Returns whether SSH offers the method keyboard-interactive, for which clients show another prompt than for a password.
    fn offers_interactive_login(&self) -> bool {
        true
    }

    /// Returns whether the next input on this stream is a password.
    fn awaits_secret(&self, _peer: SocketAddr) -> bool {
        false
    }

    /// Makes the endpoint answer only requests for this address.
    fn answer_only_to(&mut self, _address: &SharedAddress, _credentials: &Credentials) {}

    /// Returns the SNMP context that a datagram names, or `None` if the endpoint cannot read the request. Has
    /// no side effects.
    fn find_context(&self, _now: Duration, _random: RandomSource<'_>, _bytes: &[u8]) -> Option<Vec<u8>> {
        None
    }

    /// Returns the id of the SNMP engine, which devices on one socket share.
    fn engine_id(&self) -> Option<Vec<u8>> {
        None
    }

    /// Returns the requests that deviated from the recording, if this is a strict replay.
    fn divergences(&self) -> &[ReplayDivergence] {
        &[]
    }

    /// Returns how the client has followed the recording so far, if this is a replay.
    fn replay_outcome(&self) -> Option<ReplayOutcome> {
        None
    }

    /// Returns the first error of a text of the description that could not be made.
    fn text_error(&self) -> Option<&str> {
        None
    }

    /// Stops hanging up on silent clients, except after a time that the description gives.
    fn lift_idle_limits(&mut self) {}

    /// Tells an endpoint of another crate whether to delay each answer as recorded.
    fn set_timed(&mut self, _timed: bool) {}
}

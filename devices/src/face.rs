//! Endpoints at work: how a plant is spoken to, one sans-I/O state machine per protocol.

pub(crate) mod control;
pub(crate) mod divergence;
pub(crate) mod exchange;
pub(crate) mod log;
mod request;
pub(crate) mod rules;
pub(crate) mod tap;

use std::fmt::Debug;
use std::net::SocketAddr;
use std::time::Duration;

use crate::credentials::{Address, Credentials};
use crate::fault::{Engine, FaultKind, Op};
use crate::plant::{Command, Plant, Power};
use crate::rule::Reset;
use divergence::Divergence;
use exchange::Exchange;
use log::Log;
use rules::Rules;

pub use log::RequestLog;
pub(crate) use request::SessionDraft;
pub use request::{DecodedRequest, DynFace, IncomingBytes, RequestHandler};
pub use tap::Listener;

/// Fills a buffer with the device's random bytes.
pub type Random<'a> = &'a mut dyn FnMut(&mut [u8]);

/// A command that the `wrong-plug` fault sends to the neighbour device. Whoever owns both applies it there with
/// [`Device::take_neighbour_commands`](crate::Device::take_neighbour_commands) and [`Device::apply_neighbour_command`](crate::Device::apply_neighbour_command).
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct NeighbourCommand {
    /// When it was given.
    pub at: Duration,
    /// What the neighbour's first plug is to do.
    pub command: Command,
}

/// What an endpoint acts on.
pub struct Context<'a> {
    pub(crate) face: usize,
    pub(crate) plant: &'a mut Plant,
    pub(crate) faults: &'a mut Engine,
    /// The state of this endpoint's rules.
    pub(crate) rules: &'a mut Rules,
    pub(crate) log: &'a mut Log,
    pub(crate) neighbours: &'a mut Vec<NeighbourCommand>,
    /// What was said and must not be written down.
    pub(crate) secrets: &'a mut Vec<String>,
    pub(crate) random: Random<'a>,
}

impl Context<'_> {
    /// The truth about the plugs.
    #[must_use]
    pub fn plant(&self) -> &Plant {
        self.plant
    }

    /// Carries out an order for the plug at this index, with what faults do to it on the way.
    pub fn order(&mut self, now: Duration, plug: usize, command: Command) {
        Exchange::new(now, Op::Command(command)).switch(plug, command, control::Doing::default(), self);
    }

    /// Returns whether a fault refuses a new session. `is_in_use` says whether there is one already.
    pub(crate) fn refuses_session(&mut self, now: Duration, is_in_use: bool) -> bool {
        let refuses = |kind: &FaultKind| {
            (*kind == FaultKind::Refuse || *kind == FaultKind::OneSession && is_in_use).then_some(())
        };
        !self.faults.acting(now, None, Op::Session, refuses).is_empty()
    }

    /// Begins the silence of a controller that restarts, and returns whether the endpoint has to forget its sessions.
    pub(crate) fn reset(&mut self, now: Duration, reset: Option<Reset>) -> bool {
        if let Some(Reset::Bmc(time)) = reset {
            self.rules.reset(now.saturating_add(time));
        }
        reset.is_some()
    }

    /// Writes a request into the log. `answer` is `None` if there was none.
    pub(crate) fn log_request(
        &mut self,
        at: Duration,
        session: u32,
        request: String,
        answer: Option<String>,
        effects: &[String],
    ) {
        self.log.push(RequestLog {
            number: self.log.next_number(),
            exchange: self.faults.exchange(),
            at,
            face: self.face,
            session,
            request,
            answer: answer.unwrap_or_else(|| "nothing".to_owned()),
            effect: (!effects.is_empty()).then(|| effects.join("; ")),
        });
    }
}

/// A datagram that goes back to where the request came from; on a stream, some bytes of it, or none for its end.
#[derive(Debug)]
pub struct Reply {
    pub(crate) bytes: Vec<u8>,
    /// So much later than now.
    pub(crate) delay: Duration,
    /// What was asked.
    pub(crate) op: Op,
    /// What it tells of plugs, where only the device can say so.
    pub(crate) tells: Vec<Told>,
}

/// What a plug was said to be; `None`: nothing that means on or off.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Told {
    /// Which plug.
    pub plug: String,
    /// The power that was said.
    pub power: Option<Power>,
}

impl Reply {
    /// An answer in one datagram, which takes so long.
    #[must_use]
    pub fn new(bytes: Vec<u8>, delay: Duration, op: Op) -> Self {
        Self { bytes, delay, op, tells: Vec::new() }
    }

    /// The end of a stream.
    pub(crate) fn end(op: Op) -> Self {
        Self::new(Vec::new(), Duration::ZERO, op)
    }
}

/// All to the one who asked.
pub(crate) fn to(peer: SocketAddr, replies: Vec<Reply>) -> Replies {
    replies.into_iter().map(|reply| (peer, reply)).collect()
}

/// What an endpoint says, and to whom.
pub type Replies = Vec<(SocketAddr, Reply)>;

/// An endpoint in its present state, apart from its requests, for which it is also a [`RequestHandler`]. The defaults are those of
/// one that only answers datagrams.
pub trait Face: Debug + Send {
    /// A listener on the wire that knows the run's logins.
    fn listener(&self, credentials: &Credentials) -> Listener;

    /// How many sessions are open.
    fn sessions(&self) -> usize {
        0
    }

    /// When it does something by itself.
    fn next_wake(&self) -> Option<Duration> {
        None
    }

    /// Does what is due by itself.
    fn wake(&mut self, _now: Duration, _context: &mut Context<'_>) -> Replies {
        Vec::new()
    }

    /// Somebody connects to a stream; over SSH as this user.
    fn connect(
        &mut self,
        _now: Duration,
        _peer: SocketAddr,
        _user: Option<&str>,
        _context: &mut Context<'_>,
    ) -> Replies {
        Vec::new()
    }

    /// Whether one may connect with a single command in place of a shell.
    fn takes_commands(&self) -> bool {
        false
    }

    /// Somebody connects with a single command; also returned is its exit status, if it has one.
    fn run(
        &mut self,
        _now: Duration,
        _peer: SocketAddr,
        _user: Option<&str>,
        _command: &str,
        _context: &mut Context<'_>,
    ) -> (Replies, Option<u32>) {
        (Vec::new(), None)
    }

    /// Whoever is at a stream will say nothing more, but still listens. `None`: this endpoint knows no such thing.
    fn finish(&mut self, _now: Duration, _peer: SocketAddr) -> Option<Replies> {
        None
    }

    /// Whether the carrier of a stream may let this user in.
    fn admits(
        &mut self,
        _now: Duration,
        _user: &str,
        _password: Option<&str>,
        _context: &mut Context<'_>,
    ) -> bool {
        false
    }

    /// Whether the device asks by itself who is at a stream.
    fn asks_itself(&self) -> bool {
        false
    }

    /// Whether what comes next on this stream is a password.
    fn awaits_secret(&self, _peer: SocketAddr) -> bool {
        false
    }

    /// From now on it answers only to this address.
    fn answer_only_to(&mut self, _address: &Address, _credentials: &Credentials) {}

    /// The context that a datagram names, without any effect; `None`: it is no request that this endpoint can read.
    fn context_of(&self, _now: Duration, _random: Random<'_>, _bytes: &[u8]) -> Option<Vec<u8>> {
        None
    }

    /// The name of the engine that devices behind one socket share.
    fn engine_id(&self) -> Option<Vec<u8>> {
        None
    }

    /// Where a strict replay's partner did not say what was recorded.
    fn divergences(&self) -> &[Divergence] {
        &[]
    }

    /// Whether a strict replay takes as long for each answer as was recorded.
    fn set_timed(&mut self, _timed: bool) {}
}

//! Endpoints with a fixed set of requests over a stream. The protocol only decodes requests and encodes answers; connections,
//! rules, faults and the log are handled here.

mod rules;
pub(crate) mod screen;
mod spec;
mod turn;

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::credentials::Credentials;
use crate::face::{Context, Face, Listener, Random, Replies, Reply, to};
use crate::fault::Op;
use crate::plant::Plant;
use rules::Behaviour;
pub(crate) use rules::WrittenRule;
pub(crate) use spec::Fixed;
pub(crate) use turn::{Refusal, Turn};

/// How long a connection may be silent.
const IDLE: Duration = Duration::from_secs(60);
/// The size of the largest request.
const REQUEST_MAX: usize = 64 << 10;

/// One connection of a protocol.
pub(crate) trait Conversation: Send {
    /// Returns what the complete requests in `input` are about, without any effect, or `None` if there is none.
    fn peek(&self, input: &[u8]) -> Option<Op>;

    /// Answers the first request in `input`. Returns its size, or `None` if it is not complete.
    fn serve(&mut self, input: &[u8], turn: &mut Turn<'_, '_>) -> Option<usize>;
}

/// What all connections of an endpoint share.
struct Controller {
    behaviour: Arc<Behaviour>,
    credentials: Credentials,
}

struct Connection {
    conversation: Box<dyn Conversation>,
    input: Vec<u8>,
    last_heard: Duration,
}

/// The endpoint in its present state.
struct Endpoint {
    controller: Controller,
    begin: Box<dyn Fn() -> Box<dyn Conversation> + Send>,
    connections: BTreeMap<SocketAddr, Connection>,
}

impl Endpoint {
    /// Returns an endpoint at which each connection begins as a copy of `start`.
    fn open(
        behaviour: &Arc<Behaviour>,
        credentials: &Credentials,
        start: impl Conversation + Clone + 'static,
    ) -> Box<dyn Face> {
        let controller = Controller { behaviour: Arc::clone(behaviour), credentials: credentials.clone() };
        Box::new(Self {
            controller,
            begin: Box::new(move || Box::new(start.clone())),
            connections: BTreeMap::new(),
        })
    }

    fn peek(&self, peer: SocketAddr, bytes: &[u8]) -> Option<Op> {
        let connection = self.connections.get(&peer)?;
        connection.conversation.peek(&[&connection.input, bytes].concat())
    }
}

impl Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Endpoint").field("connections", &self.connections.keys()).finish_non_exhaustive()
    }
}

impl Face for Endpoint {
    fn handle(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        bytes: &[u8],
        context: &mut Context<'_>,
    ) -> Replies {
        let Some(mut connection) = self.connections.remove(&peer).filter(|_| !bytes.is_empty()) else {
            return Vec::new();
        };
        connection.last_heard = now;
        connection.input.extend(bytes);
        let mut turn = Turn::new(now, &self.controller, context);
        while !turn.hangs_up
            && let Some(size) = connection.conversation.serve(&connection.input, &mut turn)
        {
            connection.input.drain(..size);
        }
        turn.hangs_up |= connection.input.len() > REQUEST_MAX;
        if !turn.hangs_up {
            self.connections.insert(peer, connection);
        }
        to(peer, turn.into_replies())
    }

    fn classify(&self, _: Duration, peer: SocketAddr, _: &Plant, _: Random<'_>, bytes: &[u8]) -> Op {
        self.peek(peer, bytes).unwrap_or(Op::Other)
    }

    fn is_request(&self, peer: SocketAddr, bytes: &[u8]) -> bool {
        self.peek(peer, bytes).is_some()
    }

    fn listener(&self, credentials: &Credentials) -> Listener {
        Listener::of_streams(false, credentials)
    }

    fn sessions(&self) -> usize {
        self.connections.len()
    }

    fn connect(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        _: Option<&str>,
        context: &mut Context<'_>,
    ) -> Replies {
        if context.refuses_session(now, !self.connections.is_empty()) {
            return vec![(peer, Reply::end(Op::Session))];
        }
        self.connections
            .insert(peer, Connection { conversation: (self.begin)(), input: Vec::new(), last_heard: now });
        Vec::new()
    }

    fn next_wake(&self) -> Option<Duration> {
        self.connections.values().map(|connection| connection.last_heard.saturating_add(IDLE)).min()
    }

    fn wake(&mut self, now: Duration, _: &mut Context<'_>) -> Replies {
        let idle = self
            .connections
            .extract_if(.., |_, connection| connection.last_heard.saturating_add(IDLE) <= now);
        idle.map(|(peer, _)| (peer, Reply::end(Op::Other))).collect()
    }
}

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
use crate::face::{
    Context, DecodedRequest, DynFace, Face, IncomingBytes, Listener, Replies, Reply, RequestHandler, to,
};
use crate::fault::Op;
use rules::Behaviour;
pub(crate) use rules::WrittenRule;
pub(crate) use spec::Fixed;
pub(crate) use turn::{Refusal, Turn};

/// How long a connection may be silent.
const IDLE: Duration = Duration::from_secs(60);
/// The size of the largest request.
const REQUEST_MAX: usize = 64 << 10;

/// The parser of one connection. The endpoint and the guard both read requests with it.
pub(crate) trait Decoder: Clone + Send + 'static {
    type Request: 'static;

    /// Returns the first request in `input` with its size, or `None` if it is not complete.
    fn decode(&mut self, input: &[u8]) -> Option<(Self::Request, usize)>;

    /// Returns what `input` is about, or `None` if it does not count as a request yet. `requests` were decoded from it.
    fn op(&self, input: &[u8], requests: &[Self::Request]) -> Option<Op>;
}

/// The device's side of one connection.
pub(crate) trait Conversation: Clone + Send + 'static {
    type Decoder: Decoder;

    /// Returns the parser for a connection that has just begun.
    fn decoder(&self) -> Self::Decoder;

    fn answer(&mut self, request: <Self::Decoder>::Request, turn: &mut Turn<'_, '_>);
}

/// The state that all connections of an endpoint share.
struct Controller {
    behaviour: Arc<Behaviour>,
    credentials: Credentials,
}

/// One connection, with the input that has not been handled yet.
struct Connection<C: Conversation> {
    conversation: C,
    decoder: C::Decoder,
    /// The beginning of the next request.
    input: Vec<u8>,
    last_heard: Duration,
}

/// The requests that some bytes of a connection complete.
struct RequestBatch<D: Decoder> {
    requests: Vec<D::Request>,
    /// The parser after them.
    decoder: D,
    /// The beginning of the next request.
    rest: Vec<u8>,
}

/// A running endpoint with a fixed set of requests.
struct Endpoint<C: Conversation> {
    controller: Controller,
    /// Each connection begins as a copy of this.
    start: C,
    connections: BTreeMap<SocketAddr, Connection<C>>,
}

impl<C: Conversation> Endpoint<C> {
    fn open(behaviour: &Arc<Behaviour>, credentials: &Credentials, start: C) -> Box<dyn DynFace> {
        let controller = Controller { behaviour: Arc::clone(behaviour), credentials: credentials.clone() };
        Box::new(Self { controller, start, connections: BTreeMap::new() })
    }
}

impl<C: Conversation> Debug for Endpoint<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Endpoint").field("connections", &self.connections.keys()).finish_non_exhaustive()
    }
}

impl<C: Conversation> RequestHandler for Endpoint<C> {
    /// `None` is the end of the connection.
    type Request = Option<RequestBatch<C::Decoder>>;

    fn decode(&self, incoming: IncomingBytes<'_>) -> DecodedRequest<Self::Request> {
        let Some(connection) = self.connections.get(&incoming.peer) else {
            return DecodedRequest { request: None, op: Op::Other, is_complete: false };
        };
        let input = [&connection.input, incoming.bytes].concat();
        let mut decoder = connection.decoder.clone();
        let mut requests = Vec::new();
        let mut rest = input.as_slice();
        while let Some((request, size)) = decoder.decode(rest) {
            requests.push(request);
            rest = &rest[size..];
        }
        let op = decoder.op(&input, &requests);
        let batch =
            (!incoming.bytes.is_empty()).then(|| RequestBatch { requests, decoder, rest: rest.to_vec() });
        DecodedRequest { request: batch, op: op.unwrap_or(Op::Other), is_complete: op.is_some() }
    }

    fn answer(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        batch: Self::Request,
        context: &mut Context<'_>,
    ) -> Replies {
        let (Some(Connection { mut conversation, .. }), Some(batch)) =
            (self.connections.remove(&peer), batch)
        else {
            return Vec::new();
        };
        let mut turn = Turn::new(now, &self.controller, context);
        for request in batch.requests {
            if turn.hangs_up || turn.discards_rest {
                break;
            }
            conversation.answer(request, &mut turn);
        }
        let input = if turn.discards_rest { Vec::new() } else { batch.rest };
        turn.hangs_up |= input.len() > REQUEST_MAX;
        if !turn.hangs_up {
            self.connections
                .insert(peer, Connection { conversation, decoder: batch.decoder, input, last_heard: now });
        }
        to(peer, turn.into_replies())
    }
}

impl<C: Conversation> Face for Endpoint<C> {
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
        let conversation = self.start.clone();
        let decoder = conversation.decoder();
        self.connections
            .insert(peer, Connection { conversation, decoder, input: Vec::new(), last_heard: now });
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

//! An endpoint that speaks HTTP: the connections, around whoever answers the requests.

use std::fmt::Debug;
use std::net::SocketAddr;
use std::time::Duration;

use fencelab_wire::http::{Refused, Request, Response};

use super::connections::Connections;
use crate::credentials::Credentials;
use crate::face::{Context, Face, Listener, Random, Replies, Reply};
use crate::fault::Op;
use crate::plant::Plant;
use crate::replay::Divergence;

/// Whoever answers requests.
pub(crate) trait Answers: Debug + Send {
    /// Whether a request of HTTP/1.1 without a valid `Host` is refused.
    const NEEDS_HOST: bool = true;

    /// Answers a request; whether the connection ends then.
    fn answer(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        request: &Request,
        context: &mut Context<'_>,
        replies: &mut Vec<Reply>,
    ) -> bool;

    /// What a request is about, without any effect.
    fn op(&self, request: &Request) -> Op;

    /// The answer to what is no request.
    fn refuse(refused: Refused) -> Response {
        Response::new(refused.status)
    }

    /// How many are logged in; `None`: it knows no logins, and connections count.
    fn sessions(&self) -> Option<usize> {
        None
    }

    /// As [`Face::divergences`].
    fn divergences(&self) -> &[Divergence] {
        &[]
    }

    /// As [`Face::set_timed`].
    fn set_timed(&mut self, _timed: bool) {}
}

/// The endpoint in its present state.
#[derive(Debug)]
pub(crate) struct Server<T> {
    behind: T,
    open: Connections,
}

impl<T: Answers> Server<T> {
    pub(crate) fn new(behind: T) -> Self {
        Self { behind, open: Connections::default() }
    }
}

impl<T: Answers> Face for Server<T> {
    fn handle(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        bytes: &[u8],
        context: &mut Context<'_>,
    ) -> Replies {
        let behind = &mut self.behind;
        self.open.hear(now, peer, bytes, T::NEEDS_HOST, T::refuse, |request, replies| {
            behind.answer(now, peer, request, context, replies)
        })
    }

    fn classify(
        &self,
        _now: Duration,
        peer: SocketAddr,
        _plant: &Plant,
        _random: Random<'_>,
        bytes: &[u8],
    ) -> Op {
        self.open.would_be(peer, bytes, |request| self.behind.op(request))
    }

    fn is_request(&self, peer: SocketAddr, bytes: &[u8]) -> bool {
        self.open.would_end(peer, bytes)
    }

    fn listener(&self, credentials: &Credentials) -> Listener {
        Listener::of_http(credentials)
    }

    fn sessions(&self) -> usize {
        self.behind.sessions().unwrap_or_else(|| self.open.count())
    }

    fn connect(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        _user: Option<&str>,
        _context: &mut Context<'_>,
    ) -> Replies {
        self.open.open(now, peer);
        Vec::new()
    }

    fn next_wake(&self) -> Option<Duration> {
        self.open.next_wake()
    }

    fn wake(&mut self, now: Duration, _context: &mut Context<'_>) -> Replies {
        self.open.wake(now)
    }

    fn divergences(&self) -> &[Divergence] {
        self.behind.divergences()
    }

    fn set_timed(&mut self, timed: bool) {
        self.behind.set_timed(timed);
    }
}

//! The connections of an endpoint that speaks HTTP.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use fencelab_wire::http::relay::split_target;
use fencelab_wire::http::{Refused, Request, Requests, Response};

use crate::face::{Replies, Reply, to};
use crate::fault::Op;

/// How long a connection may be silent.
const IDLE: Duration = Duration::from_secs(60);

/// Who is connected, and what has come of the next request of each.
#[derive(Debug, Default)]
pub(crate) struct Connections(BTreeMap<SocketAddr, Connection>);

#[derive(Debug, Default)]
struct Connection {
    requests: Requests,
    last_heard: Duration,
    /// The client was asked for the content of the request that has begun.
    was_continued: bool,
}

/// Returns a request as a server has to read it (RFC 9112, 3.2): its target is a path, and `Host` names the server.
fn addressed(mut request: Request, needs_host: bool) -> Result<Request, Refused> {
    let is_valid = match request.headers.all("host").collect::<Vec<_>>()[..] {
        [] => request.minor == 0,
        [host] => !host.contains([' ', '/', '@']),
        _ => false,
    };
    if needs_host && !is_valid {
        return Err(Refused { status: 400, why: "the request does not have exactly one valid field Host" });
    }
    if let Some((authority, path)) = split_target(&request.target) {
        request.headers.remove("host");
        request.headers.push("Host", authority);
        request.target = path;
    }
    Ok(request)
}

impl Connections {
    /// Somebody connects.
    pub(crate) fn open(&mut self, now: Duration, peer: SocketAddr) {
        self.0.insert(peer, Connection { last_heard: now, ..Connection::default() });
    }

    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }

    /// Bytes come; none: `peer` has hung up. `answer` gets each request that is whole, and says whether the connection ends after
    /// it. `refuse` words the answer to what is no request.
    pub(crate) fn hear(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        bytes: &[u8],
        needs_host: bool,
        refuse: impl Fn(Refused) -> Response,
        mut answer: impl FnMut(&Request, &mut Vec<Reply>) -> bool,
    ) -> Replies {
        let connection = self.0.remove(&peer).filter(|_| !bytes.is_empty());
        let Some(mut connection) = connection else { return Vec::new() };
        connection.last_heard = now;
        connection.requests.hear(bytes);
        let mut replies = Vec::new();
        loop {
            let next = connection.requests.take();
            match next.and_then(|request| request.map(|request| addressed(request, needs_host)).transpose()) {
                Ok(None) => break,
                Ok(Some(request)) => {
                    connection.was_continued = false;
                    if answer(&request, &mut replies) {
                        let last =
                            replies.last().map_or((Duration::ZERO, Op::Other), |last| (last.delay, last.op));
                        replies.push(Reply { delay: last.0, ..Reply::end(last.1) });
                        return to(peer, replies);
                    }
                }
                Err(refused) => {
                    let bytes = refuse(refused).with("Connection", "close").bytes(false);
                    replies.extend([Reply::new(bytes, Duration::ZERO, Op::Other), Reply::end(Op::Other)]);
                    return to(peer, replies);
                }
            }
        }
        let waits = |request: &Request| request.minor > 0 && request.headers.expects_continue();
        if connection.requests.begun().is_some_and(waits) && !connection.was_continued {
            connection.was_continued = true;
            replies.push(Reply::new(Response::CONTINUE.to_vec(), Duration::ZERO, Op::Other));
        }
        self.0.insert(peer, connection);
        to(peer, replies)
    }

    /// What these bytes would be about. Clients send the content by itself, and the head tells enough.
    pub(crate) fn would_be(&self, peer: SocketAddr, bytes: &[u8], about: impl Fn(&Request) -> Op) -> Op {
        let mut requests = self.requests(peer);
        requests.hear(bytes);
        let request = requests.take().ok().flatten().or_else(|| requests.begun().cloned());
        request
            .and_then(|request| addressed(request, false).ok())
            .map_or(Op::Other, |request| about(&request))
    }

    /// Whether these bytes are a request, or the end of one.
    pub(crate) fn would_end(&self, peer: SocketAddr, bytes: &[u8]) -> bool {
        let mut requests = self.requests(peer);
        requests.hear(bytes);
        !matches!(requests.take(), Ok(None))
    }

    fn requests(&self, peer: SocketAddr) -> Requests {
        self.0.get(&peer).map(|open| open.requests.clone()).unwrap_or_default()
    }

    /// When somebody has been silent for too long.
    pub(crate) fn next_wake(&self) -> Option<Duration> {
        self.0.values().map(|connection| connection.last_heard.saturating_add(IDLE)).min()
    }

    /// Hangs up those who have been.
    pub(crate) fn wake(&mut self, now: Duration) -> Replies {
        let is_idle = |connection: &Connection| connection.last_heard.saturating_add(IDLE) <= now;
        let idle = self.0.extract_if(.., |_, connection| is_idle(connection));
        idle.map(|(peer, _)| (peer, Reply::end(Op::Other))).collect()
    }
}

//! Strict replay of a console.
//!
//! Each new connection gets the next recorded session, and the first one follows the last. Input is compared
//! with the recording key by key, however it is split, and answered with what the device sent at that point.
//! All line endings are equal, and telnet negotiation is ignored.
//!
//! A client that deviates is disconnected at the end of the line, as a real device may do at any time. A
//! goodbye that the recording lacks is not a deviation, because it is chance whether it arrives when an agent
//! disconnects at once. The recorded login is redacted, so the lab's login is required instead.

pub mod script;
mod talk;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use fencelab_transcript::Transcript;

use self::script::{Key, Script, Session};
use self::talk::{Heard, Talk, quoted};
use crate::credentials::Credentials;
use crate::face::{
    Context, DecodedRequest, Face, IncomingBytes, Listener, Replies, Reply, RequestHandler, to,
};
use crate::fault::Op;
use crate::interpreter::session::StreamEnd;
use crate::plant::Cause;
use crate::replay::{Divergence, Divergences, Replayed};
use crate::spec::{Carrier, Transport};

/// The endpoint that replays a console transcript.
#[derive(Debug)]
pub(crate) struct Player {
    script: Script,
    carrier: Carrier,
    credentials: Credentials,
    /// Index of the next session.
    next: usize,
    /// The number of connections so far.
    count: u32,
    talks: BTreeMap<SocketAddr, Talk>,
    divergences: Divergences,
    timed: bool,
}

/// The protocols of consoles, as the headers of transcripts name them.
pub const NAMES: &[&str] = &["telnet", "ssh", "serial", "raw", "tls"];

/// The replay functions for consoles.
pub(crate) const REPLAYED: Replayed = Replayed {
    names: NAMES,
    port: |protocol| Carrier::of_protocol(protocol).map_or(0, Carrier::port),
    client: |protocol| Carrier::of_protocol(protocol).map_or("", Carrier::client),
    transport: |link| Carrier::of_protocol(&link.protocol).map_or(Transport::Tcp, Carrier::transport),
    requests: |transcript| Script::of(transcript).lines(),
    // The plugs are those that the marks name.
    plugs_at_start: |transcript| Script::of(transcript).marks.plugs(),
    player: |transcript, credentials, _| Box::new(Player::new(transcript, credentials)),
};

/// Some bytes of a connection, with those of telnet taken out.
pub(crate) struct StreamInput {
    /// The state of telnet after them.
    end: StreamEnd,
    /// What the client has typed.
    data: Vec<u8>,
    /// What telnet answers by itself.
    reply: Vec<u8>,
}

impl RequestHandler for Player {
    /// `None` is the end of the connection.
    type Request = Option<StreamInput>;

    fn decode(&self, input: IncomingBytes<'_>) -> DecodedRequest<Self::Request> {
        let Some((talk, session)) = self.talk(input.peer).filter(|_| !input.bytes.is_empty()) else {
            return DecodedRequest { request: None, op: Op::Session, is_complete: false };
        };
        let mut end = talk.end.clone();
        let (data, reply) = end.decode(input.bytes);
        DecodedRequest {
            // A recording does not say which lines report power, so any line may.
            op: op(session, talk.at),
            is_complete: data.iter().any(u8::is_ascii_control),
            request: Some(StreamInput { end, data, reply }),
        }
    }

    fn answer(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        input: Self::Request,
        context: &mut Context<'_>,
    ) -> Replies {
        to(peer, self.receive(now, peer, input, context))
    }
}

impl Face for Player {
    fn sessions(&self) -> usize {
        self.talks.len()
    }

    fn next_wake(&self) -> Option<Duration> {
        self.talks.values().filter_map(|talk| talk.astray).min()
    }

    fn wake(&mut self, now: Duration, _context: &mut Context<'_>) -> Replies {
        let is_due = |talk: &Talk| talk.astray.is_some_and(|until| until <= now);
        let due: Vec<SocketAddr> =
            self.talks.iter().filter(|(_, talk)| is_due(talk)).map(|(peer, _)| *peer).collect();
        for peer in &due {
            let Some(talk) = self.talks.remove(peer) else { continue };
            let Some(session) = self.script.sessions.get(talk.session) else { continue };
            stray(&mut self.divergences, now, &talk, session, &self.credentials);
        }
        due.into_iter().map(|peer| (peer, Reply::end(Op::Other))).collect()
    }

    fn connect(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        _user: Option<&str>,
        _context: &mut Context<'_>,
    ) -> Replies {
        to(peer, self.begin(now, peer))
    }

    fn asks_itself(&self) -> bool {
        self.carrier != Carrier::Ssh || self.script.sessions.iter().any(Session::asked_itself)
    }

    fn admits(
        &mut self,
        _now: Duration,
        user: &str,
        password: Option<&str>,
        _context: &mut Context<'_>,
    ) -> bool {
        // A recorded user or the lab's, with the lab's password.
        let recorded = self.script.sessions.iter().filter_map(|session| session.user.as_deref());
        let mut users = recorded.chain([self.credentials.user.as_str()]);
        self.asks_itself()
            || (users.any(|name| name == user) && password == Some(self.credentials.password.as_str()))
    }

    fn awaits_secret(&self, peer: SocketAddr) -> bool {
        self.talk(peer).is_some_and(|(talk, session)| talk.awaits_secret(session))
    }

    fn listener(&self, credentials: &Credentials) -> Listener {
        Listener::of_streams(self.negotiates(), credentials)
    }

    fn divergences(&self) -> &[Divergence] {
        &self.divergences.0
    }

    fn set_timed(&mut self, timed: bool) {
        self.timed = timed;
    }
}

impl Player {
    fn new(transcript: &Transcript, credentials: &Credentials) -> Self {
        Self {
            script: Script::of(transcript),
            carrier: Carrier::of_protocol(&transcript.header.link.protocol).unwrap_or(Carrier::Telnet),
            credentials: credentials.clone(),
            next: 0,
            count: 0,
            talks: BTreeMap::new(),
            divergences: Divergences::default(),
            timed: false,
        }
    }

    /// Returns whether the connections use telnet negotiation.
    fn negotiates(&self) -> bool {
        self.carrier == Carrier::Telnet
    }

    /// Handles bytes from a client. No bytes mean that it has disconnected.
    fn receive(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        input: Option<StreamInput>,
        context: &mut Context<'_>,
    ) -> Vec<Reply> {
        let Some(mut talk) = self.talks.remove(&peer) else { return Vec::new() };
        let Some(session) = self.script.sessions.get(talk.session) else { return Vec::new() };
        let Some(StreamInput { end, data, reply }) = input else {
            if talk.astray.is_some() && !session.is_left_at(talk.at) {
                stray(&mut self.divergences, now, &talk, session, &self.credentials);
            }
            return Vec::new();
        };
        talk.end = end;
        let mut replies = vec![Reply::new(reply, Duration::ZERO, Op::Session)];
        replies.retain(|reply| !reply.bytes.is_empty());
        for byte in data {
            let before = talk.at;
            let Some(heard) = talk.hear(now, byte, session, &self.credentials) else { continue };
            match heard {
                Heard::Right => {}
                Heard::Line => {
                    self.log_line(now, &talk, session, context);
                    talk.begin_line();
                }
                Heard::Astray => continue,
                // The line may be a goodbye. If it was a request, the client waits for the answer and is
                // disconnected then.
                Heard::AstrayLine if session.is_left_at(talk.at) && !talk.has_said_goodbye => {
                    talk.has_said_goodbye = true;
                    continue;
                }
                Heard::AstrayLine => {
                    stray(&mut self.divergences, now, &talk, session, &self.credentials);
                    replies.push(Reply::end(op(session, before)));
                    return replies;
                }
            }
            let from = before + 1;
            for (_, plug, powers) in
                session.moves.iter().filter(|(after, ..)| (from..=talk.at).contains(after))
            {
                let steps: Vec<_> = powers.iter().map(|power| (now, *power)).collect();
                let cause = Cause::Request(context.log.next_number().saturating_sub(1));
                context.plant.schedule(now, plug, &steps, cause);
            }
            replies.extend(said(session, &talk, from, talk.at, self.timed));
            if session.hung_up.is_some_and(|at| (from..=talk.at).contains(&at)) {
                return replies;
            }
        }
        self.talks.insert(peer, talk);
        replies
    }

    /// Starts the next recorded session for a new client.
    fn begin(&mut self, now: Duration, peer: SocketAddr) -> Vec<Reply> {
        if self.next >= self.script.sessions.len() {
            self.next = 0;
        }
        let Some(session) = self.script.sessions.get(self.next) else {
            let nobody = Some((1, "no session".to_owned()));
            self.divergences.note(now, nobody, || "a connection".to_owned());
            return vec![Reply::end(Op::Session)];
        };
        self.count = self.count.saturating_add(1);
        let mut talk = Talk::new(self.count, self.next, self.negotiates());
        self.next += 1;
        let mut replies = vec![Reply::new(talk.end.open(), Duration::ZERO, Op::Session)];
        replies.retain(|reply| !reply.bytes.is_empty());
        replies.extend(said(session, &talk, 0, 0, self.timed));
        if session.hung_up != Some(0) {
            self.talks.insert(peer, talk);
        }
        replies
    }

    fn talk(&self, peer: SocketAddr) -> Option<(&Talk, &Session)> {
        let talk = self.talks.get(&peer)?;
        Some((talk, self.script.sessions.get(talk.session)?))
    }

    fn log_line(&self, now: Duration, talk: &Talk, session: &Session, context: &mut Context<'_>) {
        let answered = session.said.iter().any(|said| said.after == talk.at);
        let request = session.text(session.line_of(talk.at.saturating_sub(1)));
        context.log_request(now, talk.number, request, answered.then(|| "as recorded".to_owned()), &[]);
    }
}

/// Returns what the device sent after the keystrokes `from` to `to`, and the end of the stream if it
/// disconnected there.
fn said(session: &Session, talk: &Talk, from: usize, to: usize, timed: bool) -> Vec<Reply> {
    let here = session.said.iter().filter(|said| (from..=to).contains(&said.after));
    let mut replies: Vec<Reply> = here
        .map(|said| {
            let delay = if timed { said.delay } else { Duration::ZERO };
            Reply::new(talk.end.encode(&said.bytes), delay, op(session, said.after))
        })
        .collect();
    if session.hung_up.is_some_and(|at| (from..=to).contains(&at)) {
        let delay = replies.last().map_or(Duration::ZERO, |reply| reply.delay);
        replies.push(Reply { delay, ..Reply::end(op(session, to)) });
    }
    replies
}

/// Returns the kind of request at a position in the session: a login, an order, or anything that may report
/// power.
fn op(session: &Session, at: usize) -> Op {
    let line = session.line_of(at.saturating_sub(1));
    match session.accepted() {
        Some(secret) if at <= secret => Op::Session,
        _ if at == 0 => Op::Session,
        _ if session.moves.iter().any(|(after, ..)| *after == line.end + 1) => Op::Control,
        _ => Op::Status,
    }
}

/// Notes that a client has deviated from the recording.
fn stray(divergences: &mut Divergences, now: Duration, talk: &Talk, session: &Session, login: &Credentials) {
    let expected = session.strokes.get(talk.at).map(|stroke| {
        let text = match stroke.key {
            Key::Secret => "the lab's password".to_owned(),
            _ => quoted(&session.text(session.line_of(talk.at))),
        };
        (stroke.line, text)
    });
    divergences.note(now, expected, || talk.shown(login));
}

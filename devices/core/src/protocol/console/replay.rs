//! Strict replay of a console.
//!
//! Input is compared key by key, however it is split, with every line that was recorded at the same prompt.
//! The connection then goes on from the recorded line that answers it.
//! All line endings are equal, and telnet negotiation is ignored.
//!
//! A client that deviates is disconnected at the end of the line, as a real device may do at any time. A
//! goodbye that the recording lacks is not a deviation, because it is chance whether it arrives when an agent
//! disconnects at once. The recorded login is redacted, so the lab's login is required instead.

mod commands;
pub mod login;
mod other_plug;
mod overtaking;
pub mod script;
mod steps;
mod talk;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;

use self::script::{ConsoleRecording, ConsoleScript, ReplayKey};
use self::steps::{ConsoleStep, steps};
use self::talk::{KeyComparison, ReplayConnection, quoted};
use crate::credentials::Credentials;
use crate::face::{
    AddressedReplies, DecodedRequest, Face, FaceContext, FaceReply, IncomingBytes, LoggedAnswer,
    RequestHandler, TrafficListener, to,
};
use crate::fault::RequestKind;
use crate::interpreter::session::StreamEnd;
use crate::replay::marks;
use crate::replay::playback::{Matcher, Playback, StrayRequest};
use crate::replay::request::Purpose;
use crate::replay::table::ReplaySource;
use crate::replay::{DivergenceKind, ReplayDivergence, ReplayOutcome, ReplaySupport, Timeline};
use crate::spec::{ConsoleCarrier, FaceTransport};
use crate::wording;

/// The endpoint that replays a console transcript.
#[derive(Debug)]
pub(crate) struct ConsolePlayer {
    script: ConsoleScript,
    carrier: ConsoleCarrier,
    credentials: Credentials,
    takes_any_password: bool,
    steps: Vec<ConsoleStep>,
    /// The number of connections so far.
    connection_count: u32,
    connections: BTreeMap<SocketAddr, ConsoleClient>,
    playback: Playback,
}

/// A client, with the recorded steps that it may be typing.
#[derive(Debug)]
struct ConsoleClient {
    /// Its position if it goes on as the recorded client did.
    connection: ReplayConnection,
    /// The steps that agree with its input so far, each with the position in it. The likeliest is first.
    candidates: Vec<(usize, ReplayConnection)>,
}

impl ConsoleClient {
    /// Returns until when the rest of a line that was not recorded may arrive.
    fn deadline(&self) -> Option<Duration> {
        self.connection.deviation_deadline.filter(|_| self.candidates.is_empty())
    }
}

fn timeline(source: ReplaySource<'_>) -> Timeline {
    let steps = steps(&ConsoleScript::for_replay(source.transcript));
    Timeline::new(source, steps.into_iter().map(|step| step.request).collect(), None)
}

/// The protocols of consoles, as the headers of transcripts name them.
pub const NAMES: &[&str] = &["telnet", "ssh", "serial", "raw", "tls"];

/// The replay functions for consoles.
pub(crate) const REPLAYED: ReplaySupport = ReplaySupport {
    names: NAMES,
    port: |protocol| ConsoleCarrier::from_protocol(protocol).map_or(0, ConsoleCarrier::port),
    client: |protocol| ConsoleCarrier::from_protocol(protocol).map_or("", ConsoleCarrier::client),
    transport: |link| {
        ConsoleCarrier::from_protocol(&link.protocol).map_or(FaceTransport::Tcp, ConsoleCarrier::transport)
    },
    has_table: true,
    timeline,
    plugs_at_start: marks::plugs_at_start,
    player: |source, credentials, _| Box::new(ConsolePlayer::new(source, credentials)),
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

impl RequestHandler for ConsolePlayer {
    /// `None` is the end of the connection.
    type Request = Option<StreamInput>;

    fn decode(&self, input: IncomingBytes<'_>) -> DecodedRequest<Self::Request> {
        let client = match self.connections.get(&input.peer) {
            Some(found) if !input.bytes.is_empty() => found,
            _ => return DecodedRequest { request: None, op: RequestKind::Session, is_complete: false },
        };
        let mut end = client.connection.end.clone();
        let (data, reply) = end.decode(input.bytes);
        DecodedRequest {
            op: client.candidates.first().map_or(RequestKind::Other, |(step, _)| self.kind(*step)),
            is_complete: data.iter().any(u8::is_ascii_control),
            request: Some(StreamInput { end, data, reply }),
        }
    }

    fn answer(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        input: Self::Request,
        context: &mut FaceContext<'_>,
    ) -> AddressedReplies {
        to(peer, self.receive(now, peer, input, context))
    }
}

impl Face for ConsolePlayer {
    fn sessions(&self) -> usize {
        self.connections.len()
    }

    fn next_wake(&self) -> Option<Duration> {
        self.connections.values().filter_map(ConsoleClient::deadline).min()
    }

    fn wake(&mut self, now: Duration, _context: &mut FaceContext<'_>) -> AddressedReplies {
        let due: Vec<_> = self
            .connections
            .extract_if(.., |_, client| client.deadline().is_some_and(|until| until <= now))
            .collect();
        for (_, client) in &due {
            self.note_divergence(now, &client.connection, &|_| false);
        }
        due.into_iter().map(|(peer, _)| (peer, FaceReply::end(RequestKind::Other))).collect()
    }

    fn connect(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        _user: Option<&str>,
        context: &mut FaceContext<'_>,
    ) -> AddressedReplies {
        to(peer, self.begin(now, peer, context))
    }

    fn takes_whole_commands(&self) -> bool {
        let mut with_command = self.script.sessions.iter().filter(|session| session.command.is_some());
        with_command.clone().any(|session| session.only_command().is_some())
            && with_command.all(|session| session.strokes.is_empty())
    }

    fn run(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        _user: Option<&str>,
        command: &str,
        context: &mut FaceContext<'_>,
    ) -> (AddressedReplies, Option<u32>) {
        let (replies, status) = self.run_command(now, command, context);
        (to(peer, replies), status)
    }

    fn finish(&mut self, _now: Duration, peer: SocketAddr) -> Option<AddressedReplies> {
        // A client that has given a single command may close its input, and still waits for the output.
        (self.takes_whole_commands() && !self.connections.contains_key(&peer)).then(Vec::new)
    }

    fn prompts_for_login(&self) -> bool {
        self.carrier != ConsoleCarrier::Ssh
            || self.script.sessions.iter().any(ConsoleRecording::prompted_for_login)
    }

    fn admits(
        &mut self,
        _now: Duration,
        user: &str,
        password: Option<&str>,
        _context: &mut FaceContext<'_>,
    ) -> bool {
        // A recorded user or the lab's, with the lab's password.
        let recorded = self.script.sessions.iter().filter_map(|session| session.user.as_deref());
        let mut users = recorded.chain([self.credentials.user.as_str()]);
        let is_right = password.is_some_and(|it| self.takes_any_password || it == self.credentials.password);
        // A user is masked if it equals the password.
        let is_user = |name| name == user || self.takes_any_password && name == PLACEHOLDER;
        self.prompts_for_login() || (users.any(is_user) && is_right)
    }

    fn awaits_secret(&self, peer: SocketAddr) -> bool {
        let mut candidates = self.connections.get(&peer).into_iter().flat_map(|client| &client.candidates);
        candidates.any(|(_, connection)| connection.awaits_secret(&self.script.sessions[connection.session]))
    }

    fn listener(&self, credentials: &Credentials) -> TrafficListener {
        TrafficListener::for_streams(self.negotiates(), credentials)
    }

    fn divergences(&self) -> &[ReplayDivergence] {
        self.playback.divergences()
    }

    fn replay_outcome(&self) -> Option<ReplayOutcome> {
        Some(self.playback.outcome())
    }
}

impl ConsolePlayer {
    fn new(source: ReplaySource<'_>, credentials: &Credentials) -> Self {
        let transcript = source.transcript;
        let script = ConsoleScript::for_replay(transcript);
        Self {
            steps: steps(&script),
            script,
            carrier: ConsoleCarrier::from_protocol(&transcript.header.link.protocol)
                .unwrap_or(ConsoleCarrier::Telnet),
            credentials: credentials.clone(),
            takes_any_password: source.login.takes_any_password,
            connection_count: 0,
            connections: BTreeMap::new(),
            playback: Playback::new(timeline(source)),
        }
    }

    /// Returns whether the connections use telnet negotiation.
    fn negotiates(&self) -> bool {
        self.carrier == ConsoleCarrier::Telnet
    }

    /// Handles bytes from a client. No bytes mean that it has disconnected.
    fn receive(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        input: Option<StreamInput>,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let Some(mut client) = self.connections.remove(&peer) else { return Vec::new() };
        let Some(StreamInput { end, data, reply }) = input else {
            let switches = wording::switches(&String::from_utf8_lossy(&client.connection.typed));
            if client.deadline().is_some() && (switches || !self.may_be_goodbye(&client.connection)) {
                self.note_divergence(now, &client.connection, &|_| false);
            }
            return Vec::new();
        };

        client.candidates.iter_mut().for_each(|(_, candidate)| candidate.end = end.clone());
        client.connection.end = end;
        let mut replies = vec![FaceReply::new(reply, Duration::ZERO, RequestKind::Session)];
        replies.retain(|reply| !reply.bytes.is_empty());
        for byte in data {
            replies.extend(self.press(now, byte, &mut client, context));
            if has_ended(&replies) {
                return replies;
            }
        }
        self.connections.insert(peer, client);
        replies
    }

    /// Handles one byte from a client.
    fn press(
        &mut self,
        now: Duration,
        byte: u8,
        client: &mut ConsoleClient,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let sessions = &self.script.sessions;
        let comparison =
            client.connection.handle_byte(now, byte, &sessions[client.connection.session], &self.credentials);
        let mut before = BTreeMap::new();
        client.candidates.retain_mut(|(step, candidate)| {
            before.insert(*step, candidate.at);
            candidate.handle_byte(now, byte, &sessions[candidate.session], &self.credentials);
            candidate.deviation_deadline.is_none()
        });
        let Some(likeliest) = client.candidates.first().map(|(step, _)| *step) else {
            if comparison != Some(KeyComparison::DeviatingLine) {
                return Vec::new();
            }
            let borrowed = self.borrow_answer(now, client, context);
            return borrowed.unwrap_or_else(|| self.refuse_line(now, &mut client.connection));
        };

        let mut complete: BTreeMap<usize, ReplayConnection> =
            client.candidates.extract_if(.., |(step, it)| it.at >= self.steps[*step].strokes.end).collect();
        if !complete.contains_key(&likeliest) {
            return self.recorded_replies(likeliest, &client.candidates[0].1, before[&likeliest] + 1);
        }

        let chosen = self.playback.follow(now, &|step| complete.contains_key(&step), context);
        let Some((step, mut connection)) = chosen.and_then(|step| complete.remove_entry(&step)) else {
            if let Some(replies) = self.borrow_answer(now, client, context) {
                return replies;
            }
            // A line that only another recording has, and at another power, is as unknown as any other.
            let is_unknown = |step: &usize| {
                self.playback.is_of_table(*step) && self.playback.purpose(*step) != Purpose::Command
            };
            if complete.keys().all(is_unknown) {
                client.candidates.clear();
                return self.refuse_line(now, &mut client.connection);
            }
            self.note_divergence(now, &client.connection, &|step| complete.contains_key(&step));
            return vec![FaceReply::end(RequestKind::Other)];
        };
        let request = &self.steps[step].request;
        let answer = request.took.map(|_| LoggedAnswer::as_recorded());
        let kind = self.playback.purpose(step).kind();
        context.log_request(now, connection.number, (kind, request.content.clone()), answer, &[]);

        let replies = self.recorded_replies(step, &connection, before[&step] + 1);
        connection.begin_line();
        *client = self.client_after(step, connection);
        replies
    }

    /// Handles the end of a line that was not recorded.
    fn refuse_line(&mut self, now: Duration, connection: &mut ReplayConnection) -> Vec<FaceReply> {
        let typed = String::from_utf8_lossy(&connection.typed);
        if wording::logs_out(&typed) && !typed.trim().contains(' ') && !connection.has_sent_goodbye {
            return vec![FaceReply::end(RequestKind::Session)];
        }
        // If it was a request after all, the client waits for the answer and is disconnected then.
        if self.may_be_goodbye(connection) && !connection.has_sent_goodbye {
            connection.has_sent_goodbye = true;
            return Vec::new();
        }

        self.note_divergence(now, connection, &|_| false);
        vec![FaceReply::end(RequestKind::Other)]
    }

    /// Returns whether the line so far comes where the recorded client has left, or is its last word.
    fn may_be_goodbye(&self, connection: &ReplayConnection) -> bool {
        let typed = String::from_utf8_lossy(&connection.typed);
        let last =
            self.steps.iter().rfind(|step| step.session == connection.session).map(|step| &step.request);
        self.script.sessions[connection.session].is_left_at(connection.at)
            || last.is_some_and(|last| last.purpose == Purpose::Login && last.content == typed)
    }

    /// Starts a recorded session for a new client.
    fn begin(&mut self, now: Duration, peer: SocketAddr, context: &mut FaceContext<'_>) -> Vec<FaceReply> {
        let is_opening = |step: usize| {
            let ConsoleStep { strokes, session, .. } = &self.steps[step];
            strokes.is_empty() && self.script.sessions[*session].only_command().is_none()
        };
        let Some(step) = self.playback.follow(now, &is_opening, context) else {
            let expected = Some((1, "no session".to_owned()));
            self.playback.note(now, DivergenceKind::Unrecorded, expected, "a connection".to_owned());
            return vec![FaceReply::end(RequestKind::Session)];
        };

        self.connection_count = self.connection_count.saturating_add(1);
        let mut connection = ReplayConnection::new(
            self.connection_count,
            self.steps[step].session,
            self.script.keys,
            self.negotiates(),
        );
        connection.takes_any_password = self.takes_any_password;
        let mut replies = vec![FaceReply::new(connection.end.open(), Duration::ZERO, RequestKind::Session)];
        replies.retain(|reply| !reply.bytes.is_empty());
        // The transport has let the client in at once, so the greeting waits for the time of the login.
        let login_time = self.script.sessions[connection.session].login_time;
        for reply in self.recorded_replies(step, &connection, 0) {
            replies.push(FaceReply { delay: reply.delay.saturating_add(login_time), ..reply });
        }
        if !has_ended(&replies) {
            self.connections.insert(peer, self.client_after(step, connection));
        }
        replies
    }

    /// Returns a client that has just completed a step.
    fn client_after(&self, last: usize, connection: ReplayConnection) -> ConsoleClient {
        let mut candidates: Vec<_> = (self.steps.iter().enumerate())
            .filter(|(_, step)| step.can_follow(&self.steps[last]))
            .map(|(index, step)| (index, connection.moved_to(step.session, step.strokes.start)))
            .collect();
        candidates.sort_by_key(|(_, it)| (it.session, it.at) != (connection.session, connection.at));
        ConsoleClient { connection, candidates }
    }

    /// Returns the kind of a step for the scope of faults. Any line that is not known may report the power.
    fn kind(&self, step: usize) -> RequestKind {
        match self.playback.purpose(step) {
            Purpose::Unknown => RequestKind::Status,
            purpose => purpose.kind(),
        }
    }

    /// Returns what the device sent from keystroke `from` to the position of a connection, and the end of the
    /// stream if it disconnected there.
    fn recorded_replies(&self, step: usize, connection: &ReplayConnection, from: usize) -> Vec<FaceReply> {
        let session = &self.script.sessions[connection.session];
        let strokes = from..=connection.at;
        let mut replies: Vec<FaceReply> = (session.outputs.iter())
            .filter(|output| strokes.contains(&output.after) && !output.bytes.is_empty())
            .map(|output| FaceReply::new(connection.end.encode(&output.bytes), output.delay, self.kind(step)))
            .collect();
        if session.hung_up.is_some_and(|at| strokes.contains(&at)) {
            let delay = replies.last().map_or(Duration::ZERO, |reply| reply.delay);
            replies.push(FaceReply { delay, ..FaceReply::end(self.kind(step)) });
        }
        replies
    }

    /// Notes that the recording has no answer to the line so far.
    fn note_divergence(&mut self, now: Duration, connection: &ReplayConnection, matches: Matcher<'_>) {
        let session = &self.script.sessions[connection.session];
        let name = connection.redacted_line(&self.credentials);
        let stray =
            StrayRequest { name, content: &String::from_utf8_lossy(&connection.typed), is_command: false };
        let kind = if connection.is_in_login(session) {
            DivergenceKind::OtherLogin
        } else {
            self.playback.judge(&stray, matches)
        };
        if kind.is_finding() {
            return self.playback.refuse(now, stray, matches);
        }

        // The lines of another recording are not those of this file.
        let mut own_steps =
            self.steps.iter().enumerate().filter(|(step, _)| !self.playback.is_of_table(*step));
        if own_steps.all(|(_, step)| step.session != connection.session) {
            return self.playback.note(now, kind, self.playback.expected(kind), stray.name);
        }

        let expected = session.strokes.get(connection.at).map(|stroke| {
            let text = match stroke.key {
                ReplayKey::Secret => "the lab's password".to_owned(),
                _ => quoted(&session.text(session.line_around(connection.at))),
            };
            (stroke.line, text)
        });
        self.playback.note(now, kind, expected, stray.name);
    }
}

fn has_ended(replies: &[FaceReply]) -> bool {
    replies.last().is_some_and(|reply| reply.bytes.is_empty())
}

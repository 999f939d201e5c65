//! Strict replay of a console.
//!
//! Input is compared key by key, however it is split, with every line that was recorded at the same prompt.
//! The connection then goes on from the recorded line that answers it.
//! All line endings are equal, and telnet negotiation is ignored. A device without lines takes frames of any bytes.
//!
//! A client that deviates is disconnected at the end of the line, as a real device may do at any time. A
//! goodbye that the recording lacks is not a deviation, because it is chance whether it arrives when an agent
//! disconnects at once. The recorded login is redacted, so the lab's login is required instead.

mod candidates;
mod commands;
mod frame_ids;
mod frames;
pub mod login;
mod other_words;
mod overtaking;
pub mod script;
mod steps;
mod talk;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use fencelab_secrets::SecretMasker;
use fencelab_transcript::redact::PLACEHOLDER;

use self::candidates::Typing;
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
use crate::replay::playback::{Matcher, Playback, PlayedRequest, StrayRequest};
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
    /// Whether the recorded device has negotiated the options of telnet.
    negotiates: bool,
    credentials: Credentials,
    takes_any_password: bool,
    /// Masks the secrets of the client, as the recorder has masked those of the recorded one.
    masker: SecretMasker,
    steps: Vec<ConsoleStep>,
    /// The command of the client that connects next, if that starts no shell.
    next_command: Option<String>,
    /// The number of connections so far.
    connection_count: u32,
    connections: BTreeMap<SocketAddr, ConsoleClient>,
    playback: Playback,
}

/// A client, with the recorded step that it seems to be typing.
#[derive(Clone, Debug)]
struct ConsoleClient {
    /// Its position if it goes on as the recorded client did.
    connection: ReplayConnection,
    /// The step that it has completed last, and its position after that.
    last: (usize, ReplayConnection),
    /// What it has typed since then.
    input: Vec<u8>,
    /// The likeliest step that agrees with that input, with the position in it.
    candidate: Option<(usize, ReplayConnection)>,
}

impl ConsoleClient {
    /// Returns until when the rest of a line that was not recorded may arrive.
    fn deadline(&self) -> Option<Duration> {
        self.connection.deviation_deadline.filter(|_| self.candidate.is_none())
    }
}

fn timeline(source: ReplaySource<'_>) -> Timeline {
    let steps = steps(&ConsoleScript::for_replay(source.transcript), source.follows_plug);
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
    has_errors: false,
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
        let completed =
            if self.playback.is_draft() { self.completed_steps(client, &data) } else { Vec::new() };
        let op = if self.playback.is_draft() {
            RequestKind::of_batch(completed.iter().map(|step| self.kind(*step)))
        } else {
            client.candidate.as_ref().map(|(step, _)| self.kind(*step))
        };
        DecodedRequest {
            op: op.unwrap_or(RequestKind::Other),
            is_complete: data.iter().any(u8::is_ascii_control) || !completed.is_empty(),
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

    fn wake(&mut self, now: Duration, context: &mut FaceContext<'_>) -> AddressedReplies {
        let due: Vec<_> = self
            .connections
            .extract_if(.., |_, client| client.deadline().is_some_and(|until| until <= now))
            .collect();
        for (_, client) in &due {
            self.note_divergence(now, &client.connection, &|_| false, context);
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

    fn set_next_command(&mut self, command: Option<&str>) {
        self.next_command = command.map(str::to_owned);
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
        // A client may close its input, and still waits for the output that is due.
        let Some(client) = self.connections.get(&peer) else {
            // The end of the connection is on its way already.
            return Some(Vec::new());
        };
        if client.deadline().is_some() {
            return None;
        }
        self.connections.remove(&peer);
        Some(to(peer, vec![FaceReply::end(RequestKind::Other)]))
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
        let candidate = self.connections.get(&peer).and_then(|client| client.candidate.as_ref());
        candidate.is_some_and(|(_, connection)| {
            connection.awaits_secret(&self.script.sessions[connection.session])
        })
    }

    fn listener(&self, credentials: &Credentials) -> TrafficListener {
        TrafficListener::for_streams(self.negotiates, credentials)
    }

    fn divergences(&self) -> &[ReplayDivergence] {
        self.playback.divergences()
    }

    fn replay_outcome(&self) -> Option<ReplayOutcome> {
        self.playback.outcome()
    }
}

impl ConsolePlayer {
    fn new(source: ReplaySource<'_>, credentials: &Credentials) -> Self {
        let transcript = source.transcript;
        let script = ConsoleScript::for_replay(transcript);
        let steps = steps(&script, source.follows_plug);
        let requests = steps.iter().map(|step| step.request.clone()).collect();
        Self {
            steps,
            script,
            negotiates: transcript.header.link.protocol == ConsoleCarrier::Telnet.name(),
            carrier: ConsoleCarrier::from_protocol(&transcript.header.link.protocol)
                .unwrap_or(ConsoleCarrier::Telnet),
            credentials: credentials.clone(),
            takes_any_password: source.login.takes_any_password,
            masker: source.login.masker(credentials),
            next_command: None,
            connection_count: 0,
            connections: BTreeMap::new(),
            playback: Playback::new(Timeline::new(source, requests, None)),
        }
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
                self.note_divergence(now, &client.connection, &|_| false, context);
            }
            return Vec::new();
        };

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
        let before = client.candidate.as_ref().map(|(step, candidate)| (*step, candidate.at));
        let comparison = self.type_byte(now, byte, client);
        let Some((likeliest, candidate)) = &client.candidate else {
            let ends_line = comparison == Some(KeyComparison::DeviatingLine);
            if ends_line && let Some(replies) = self.answer_with_other_ids(now, client, context) {
                return replies;
            }
            // A frame has no end of its own, so each of its lengths may be that of a recorded one.
            if (ends_line || self.script.has_frames() && self.has_whole_frame(client))
                && let Some(replies) = self.borrow_answer(now, client, context)
            {
                return replies;
            }
            return if ends_line {
                self.refuse_line(now, &mut client.connection, context)
            } else {
                Vec::new()
            };
        };

        if !self.is_complete(*likeliest, candidate) {
            let from = match before {
                Some((step, at)) if step == *likeliest => at,
                _ => self.position_before(*likeliest, client),
            };
            let connection = ReplayConnection { end: client.connection.end.clone(), ..candidate.clone() };
            return self.recorded_replies(*likeliest, &connection, from + 1);
        }

        // The recorded line with this very id may have been answered at the other power.
        if self.playback.is_draft()
            && matches!(comparison, Some(KeyComparison::Line | KeyComparison::DeviatingLine))
            && let Some(replies) = self.answer_with_other_ids(now, client, context)
        {
            return replies;
        }
        self.complete_step(now, client, context)
    }

    /// Answers input that is a whole recorded step.
    fn complete_step(
        &mut self,
        now: Duration,
        client: &mut ConsoleClient,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let typing = Typing { steps: &self.steps, script: &self.script, credentials: &self.credentials };
        let matches = |step: usize| typing.completes(step, client).is_some();
        let played = self.playback.follow(now, &matches, context);
        let Some((mut connection, played)) =
            played.and_then(|it| Some((typing.completes(it.index, client)?, it)))
        else {
            let complete = Vec::from_iter((0..self.steps.len()).filter(|step| matches(*step)));
            return self.refuse_step(now, &complete, client, context);
        };

        let step = played.index;
        let request = &self.steps[step].request;
        let answer = request.took.map(|_| LoggedAnswer::as_recorded());
        played.log(now, connection.number, request.content.clone(), answer, context);

        connection.end = client.connection.end.clone();
        let mut replies = self.played_replies(&played, &connection, self.position_before(step, client) + 1);
        self.echo_id(&client.input, &mut replies);
        connection.begin_line();
        *client = self.client_after(step, connection);
        replies
    }

    /// Puts the id of a frame into its answer, if the recorded answers repeat it.
    fn echo_id(&self, frame: &[u8], replies: &mut [FaceReply]) {
        if let Some(reply) = replies.first_mut() {
            self.script.keys.ids.echo(frame, &mut reply.bytes);
        }
    }

    /// Handles input that equals these recorded steps, none of which may come now.
    fn refuse_step(
        &mut self,
        now: Duration,
        complete: &[usize],
        client: &mut ConsoleClient,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let other_ids = self.answer_with_other_ids(now, client, context);
        if let Some(replies) = other_ids.or_else(|| self.borrow_answer(now, client, context)) {
            return replies;
        }
        // A line that only another recording has, and at another power, is as unknown as any other.
        let is_unknown = |step: &usize| {
            self.playback.is_of_table(*step) && self.playback.purpose(*step) != Purpose::Command
        };
        if complete.iter().all(is_unknown) {
            client.candidate = None;
            return self.refuse_line(now, &mut client.connection, context);
        }
        self.note_divergence(now, &client.connection, &|step| complete.contains(&step), context);
        vec![FaceReply::end(RequestKind::Other)]
    }

    /// Handles the end of a line that was not recorded.
    fn refuse_line(
        &mut self,
        now: Duration,
        connection: &mut ReplayConnection,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let typed = String::from_utf8_lossy(&connection.typed);
        if wording::logs_out(&typed) && !typed.trim().contains(' ') && !connection.has_sent_goodbye {
            return vec![FaceReply::end(RequestKind::Session)];
        }
        // If it was a request after all, the client waits for the answer and is disconnected then.
        if self.may_be_goodbye(connection) && !connection.has_sent_goodbye {
            connection.has_sent_goodbye = true;
            return Vec::new();
        }

        self.note_divergence(now, connection, &|_| false, context);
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
        let command = self.next_command.take().map(|command| self.mask_command(&command));
        let openings = Vec::from_iter(self.steps.iter().map(|step| {
            let session = &self.script.sessions[step.session];
            let mut commands = session.command.iter().zip(&command);
            step.strokes.is_empty()
                && session.only_command().is_none()
                && commands.all(|(recorded, command)| self.is_same_command(recorded, command))
        }));
        let is_opening = |step: usize| openings[step];
        let Some(played) = self.playback.follow(now, &is_opening, context) else {
            if let Some(command) = command {
                self.refuse_command(now, &command, &is_opening, context);
                return vec![FaceReply::end(RequestKind::Session)];
            }
            let expected = Some((1, "no session".to_owned()));
            self.playback.note(now, DivergenceKind::Unrecorded, expected, "a connection".to_owned(), context);
            return vec![FaceReply::end(RequestKind::Session)];
        };

        let step = played.index;
        self.connection_count = self.connection_count.saturating_add(1);
        if played.interruption.is_some() {
            played.log(now, self.connection_count, "a connection".to_owned(), None, context);
            return vec![FaceReply::end(RequestKind::Session)];
        }
        let mut connection = ReplayConnection::new(
            self.connection_count,
            self.steps[step].session,
            self.script.keys,
            self.negotiates,
        );
        connection.takes_any_password = self.takes_any_password;
        let mut replies = vec![FaceReply::new(connection.end.open(), Duration::ZERO, RequestKind::Session)];
        replies.retain(|reply| !reply.bytes.is_empty());
        // The transport has let the client in at once, so the greeting waits for the time of the login.
        let login_time = self.script.sessions[connection.session].login_time;
        for reply in self.played_replies(&played, &connection, 0) {
            replies.push(FaceReply { delay: reply.delay.saturating_add(login_time), ..reply });
        }
        if !has_ended(&replies) {
            self.connections.insert(peer, self.client_after(step, connection));
        }
        replies
    }

    /// Returns the kind of a step for the scope of faults. In a single recording, any line that is not known may report the power.
    fn kind(&self, step: usize) -> RequestKind {
        match self.playback.purpose(step) {
            Purpose::Unknown if !self.playback.is_draft() => RequestKind::Status,
            _ => self.playback.kind(step),
        }
    }

    /// Like [`recorded_replies`](Self::recorded_replies) for the end of a step, on which a fault may have acted.
    fn played_replies(
        &self,
        played: &PlayedRequest,
        connection: &ReplayConnection,
        from: usize,
    ) -> Vec<FaceReply> {
        if played.interruption.is_some() {
            return vec![FaceReply::end(played.kind)];
        }

        let mut replies = self.recorded_replies(played.index, connection, from);
        if let Some(state) = played.false_state {
            // The outputs after the last key are the answer. Earlier ones are its echo.
            let outputs = self.script.sessions[connection.session].outputs_after(connection.at);
            let end = replies.len() - usize::from(has_ended(&replies));
            let start = end.saturating_sub(outputs.iter().filter(|output| !output.bytes.is_empty()).count());
            let bytes = connection.end.encode(&state.bytes(|step| self.output_of(step)));
            let delay = outputs.last().map_or(Duration::ZERO, |output| output.delay);
            replies
                .splice(start..end, (!bytes.is_empty()).then(|| FaceReply::new(bytes, delay, played.kind)));
        }
        if let Some(last) = replies.iter_mut().rfind(|reply| !reply.bytes.is_empty()) {
            last.reported.clone_from(&played.reported);
        }
        if played.ends_sessions && !has_ended(&replies) {
            let delay = replies.last().map_or(Duration::ZERO, |reply| reply.delay);
            replies.push(FaceReply { delay, ..FaceReply::end(played.kind) });
        }
        replies
    }

    /// Returns the recorded answer to a step.
    fn output_of(&self, step: usize) -> Vec<u8> {
        let ConsoleStep { session, strokes, .. } = &self.steps[step];
        self.script.sessions[*session].output_after(strokes.end)
    }

    /// Returns what the device sent from keystroke `from` to the position of a connection, and the end of the
    /// stream if it disconnected there.
    fn recorded_replies(&self, step: usize, connection: &ReplayConnection, from: usize) -> Vec<FaceReply> {
        let session = &self.script.sessions[connection.session];
        let strokes = from..=connection.at;
        let mut replies: Vec<FaceReply> = (session
            .outputs_between(from.min(connection.at + 1)..connection.at + 1)
            .iter())
        .filter(|output| !output.bytes.is_empty())
        .map(|output| FaceReply::new(connection.end.encode(&output.bytes), output.delay, self.kind(step)))
        .collect();
        if session.hung_up.is_some_and(|at| strokes.contains(&at)) {
            let delay = replies.last().map_or(Duration::ZERO, |reply| reply.delay);
            replies.push(FaceReply { delay, ..FaceReply::end(self.kind(step)) });
        }
        replies
    }

    /// Notes that the recording has no answer to the line so far.
    fn note_divergence(
        &mut self,
        now: Duration,
        connection: &ReplayConnection,
        matches: Matcher<'_>,
        context: &mut FaceContext<'_>,
    ) {
        let session = &self.script.sessions[connection.session];
        let name = connection.redacted_line(&self.credentials);
        let stray = StrayRequest { name, content: &connection.typed_text(), is_command: false };
        let kind = if connection.is_in_login(session) {
            DivergenceKind::OtherLogin
        } else {
            self.playback.judge(&stray, matches)
        };
        if kind.is_finding() {
            return self.playback.refuse(now, stray, matches, context);
        }

        // The lines of another recording are not those of this file.
        let mut own_steps =
            self.steps.iter().enumerate().filter(|(step, _)| !self.playback.is_of_table(*step));
        if own_steps.all(|(_, step)| step.session != connection.session) {
            return self.playback.note(now, kind, self.playback.expected(kind), stray.name, context);
        }

        let expected = session.strokes.get(connection.at).map(|stroke| {
            let text = match stroke.key {
                ReplayKey::Secret => "the lab's password".to_owned(),
                _ => quoted(&session.text(session.line_around(connection.at))),
            };
            (stroke.line, text)
        });
        self.playback.note(now, kind, expected, stray.name, context);
    }
}

fn has_ended(replies: &[FaceReply]) -> bool {
    replies.last().is_some_and(|reply| reply.bytes.is_empty())
}

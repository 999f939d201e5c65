//! Strict replay of a console.
//!
//! Input is compared key by key, however it is split, with every line that was recorded at the same prompt.
//! The connection then goes on from the recorded line that answers it.
//! All line endings are equal, and telnet negotiation is ignored. A device without lines takes frames of any bytes.
//!
//! A client that deviates is disconnected at the end of the line, as a real device may do at any time. A
//! goodbye that the recording lacks is not a deviation, because it is chance whether it arrives when an agent
//! disconnects at once. The recorded login is redacted, so the lab's login is required instead.

mod answers;
mod candidates;
mod commands;
mod frame_ids;
mod frames;
mod input;
pub mod login;
mod other_words;
mod overtaking;
mod refusals;
pub mod script;
mod steps;
mod talk;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use fencelab_secrets::SecretMasker;
use fencelab_transcript::redact::PLACEHOLDER;

use self::answers::has_ended;
use self::script::{ConsoleRecording, ConsoleScript, SshPasswordMethod};
use self::steps::{ConsoleStep, steps};
use self::talk::ReplayConnection;
use crate::credentials::Credentials;
use crate::face::{
    AddressedReplies, DecodedRequest, Face, FaceContext, FaceReply, IncomingBytes, RequestHandler,
    TrafficListener, to,
};
use crate::fault::RequestKind;
use crate::interpreter::session::StreamEnd;
use crate::replay::marks;
use crate::replay::playback::Playback;
use crate::replay::request::Purpose;
use crate::replay::table::ReplaySource;
use crate::replay::{DivergenceKind, ReplayDivergence, ReplayOutcome, ReplaySupport, Timeline};
use crate::spec::{ConsoleCarrier, FaceTransport};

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

    fn offers_interactive_login(&self) -> bool {
        let has = |method| self.script.sessions.iter().any(|session| session.password_method == Some(method));
        has(SshPasswordMethod::KeyboardInteractive) || !has(SshPasswordMethod::Password)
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
}

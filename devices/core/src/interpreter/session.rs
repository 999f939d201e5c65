//! The running endpoint of a console. It is the same for every [`ConsoleCarrier`], apart from how the bytes are
//! encoded.
//!
//! While a session is served, it is not in `sessions`, so that map then holds only the other clients.
//! `finish_turn` puts it back unless it has ended.

mod answer;
mod end;
mod input;
mod line;
mod login;
mod output;
mod pieces;
mod restructure;
mod run;
mod scope;
mod state_words;
mod view;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::credentials::Credentials;
use crate::face::exchange::RequestProgress;
use crate::face::{
    AddressedReplies, DecodedRequest, Face, FaceContext, FaceReply, IncomingBytes, RequestHandler,
    TrafficListener,
};
use crate::fault::{FaultSupport, RequestKind};
use crate::interpreter::described::{ConsoleText, InterpreterSpec};
use crate::interpreter::locale;
use crate::plant::Plant;
use crate::rule::ResetKind;
use crate::shell::ShellVariables;
use crate::spec::ConsoleCarrier;
use input::DecodedKeystrokes;
use line::{ConsoleSession, LoginStage};
use output::ConsoleOutput;

pub(crate) use self::line::PlugFilter;
pub(crate) use answer::HEAD_END;
pub(crate) use end::StreamEnd;
pub(crate) use input::ParsedInput;
pub use run::NOT_FOUND;
pub(crate) use scope::{AnswerScope, ListPage, PageStart, ShownPower};

/// The address that stands for the client of a serial line, because the device cannot tell clients apart
/// there.
pub(crate) const SERIAL_PEER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);
/// The time after which a client that has not logged in is disconnected.
pub const HALF_OPEN_TIME: Duration = Duration::from_secs(60);
/// The maximum number of clients that have not logged in. Beyond it, the oldest is disconnected.
pub const HALF_OPEN_LIMIT: usize = 256;

/// A running interpreter with its sessions. It serves a console, or the requests of a generic HTTP service.
#[derive(Debug)]
pub(crate) struct InterpreterEndpoint {
    spec: Arc<InterpreterSpec>,
    carrier: ConsoleCarrier,
    faults: &'static FaultSupport,
    credentials: Credentials,
    /// Vendor, model, firmware.
    device: BTreeMap<&'static str, String>,
    sessions: BTreeMap<SocketAddr, ConsoleSession>,
    next_number: u32,
    /// The number of wrong logins in a row.
    wrong_logins: u32,
    locked_until: Duration,
    /// When the next session begins on a serial line that has none.
    begins_at: Duration,
    /// The prompt that the client which connects next has asked for.
    next_prompt: Option<String>,
    /// Whether that client has set an English locale.
    is_next_english: bool,
    /// How long a client that has not logged in may be silent.
    half_open_limit: Option<Duration>,
    /// The error of the first text that could not be made.
    text_error: OnceLock<String>,
    /// The words by which a draft shows states, once an answer was searched for them.
    state_signs: OnceLock<Vec<state_words::StateSign>>,
}

/// The session that the console is serving now, with the output so far.
struct SessionTurn<'t, 'c> {
    now: Duration,
    peer: SocketAddr,
    session: &'t mut ConsoleSession,
    output: &'t mut ConsoleOutput,
    context: &'t mut FaceContext<'c>,
}

impl InterpreterEndpoint {
    pub(crate) fn new(
        spec: &Arc<InterpreterSpec>,
        carrier: ConsoleCarrier,
        faults: &'static FaultSupport,
        credentials: &Credentials,
        device: BTreeMap<&'static str, String>,
    ) -> Self {
        Self {
            spec: Arc::clone(spec),
            carrier,
            faults,
            credentials: credentials.clone(),
            device,
            sessions: BTreeMap::new(),
            next_number: 1,
            wrong_logins: 0,
            locked_until: Duration::ZERO,
            begins_at: Duration::ZERO,
            next_prompt: None,
            is_next_english: false,
            half_open_limit: Some(HALF_OPEN_TIME),
            text_error: OnceLock::new(),
            state_signs: OnceLock::new(),
        }
    }

    /// Returns whether the connections use telnet negotiation.
    pub(crate) fn negotiates(&self) -> bool {
        self.carrier == ConsoleCarrier::Telnet && self.spec.negotiates
    }

    /// Sends the greeting, up to the first prompt.
    fn greet(&self, user: Option<&str>, turn: &mut SessionTurn<'_, '_>) {
        self.send_text(self.spec.greeting.as_ref(), turn);
        if self.spec.login.is_none() || !self.prompts_for_login() {
            turn.session.user = user.map(str::to_owned);
            self.enter(turn);
        } else if self.spec.login.as_ref().is_some_and(|login| login.waits_for_enter) {
            self.begin_login(turn);
        } else {
            self.ask_user(turn);
        }
    }

    /// Begins a session on the serial line, even if it has no client.
    fn begin(&mut self, now: Duration, context: &mut FaceContext<'_>) -> Vec<(SocketAddr, FaceReply)> {
        let mut session = ConsoleSession::new(self.next_number, now, false);
        self.next_number = self.next_number.wrapping_add(1);
        let mut output = ConsoleOutput::new(RequestKind::Session);
        self.greet(
            None,
            &mut SessionTurn { now, peer: SERIAL_PEER, session: &mut session, output: &mut output, context },
        );
        self.finish_turn(now, SERIAL_PEER, session, output)
    }

    /// Returns the output as replies, and keeps the session unless it has ended.
    fn finish_turn(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        mut session: ConsoleSession,
        output: ConsoleOutput,
    ) -> Vec<(SocketAddr, FaceReply)> {
        let is_over = session.is_over;
        // A serial line is never closed. The next session begins on it instead.
        session.is_over &= !self.carrier.is_line();
        let replies = output.into_replies(&mut session, self.byte_time(), now);
        if is_over {
            self.begins_at = self.begins_at.max(session.free_at).max(now);
        } else {
            self.sessions.insert(peer, session);
        }
        replies.into_iter().map(|reply| (peer, reply)).collect()
    }

    /// Returns the time that one byte takes, given the device's pace and the speed of a serial line.
    fn byte_time(&self) -> Duration {
        let paced = self.spec.pace.map_or(Duration::ZERO, |pace| Duration::from_secs(1) / pace.max(1));
        if self.carrier.is_line() { paced.max(self.spec.line.transfer_time(1)) } else { paced }
    }

    /// Returns when a session is disconnected if it stays silent, or `None` if it may stay silent permanently.
    fn ends_at(&self, session: &ConsoleSession) -> Option<Duration> {
        // On a serial line, a prompt waits until a client comes.
        if self.carrier.is_line() && (session.is_fresh || session.stage == LoginStage::User) {
            return None;
        }
        let limit = if session.is_logged_in() { self.spec.sessions.idle? } else { self.half_open_limit? };
        Some(session.last_received.saturating_add(limit))
    }

    /// Disconnects the oldest client that has not logged in, if there are too many of them.
    fn make_room(&mut self) -> Vec<(SocketAddr, FaceReply)> {
        let half_open = || self.sessions.iter().filter(|(_, session)| !session.is_logged_in());
        if half_open().count() < HALF_OPEN_LIMIT {
            return Vec::new();
        }
        let oldest = half_open()
            .min_by_key(|(_, session)| (session.last_received, session.number))
            .map(|(peer, _)| *peer);
        let Some(peer) = oldest else { return Vec::new() };
        self.sessions.remove(&peer);
        vec![(peer, FaceReply::end(RequestKind::Session))]
    }

    /// Applies a reset: disconnects all clients except `peer`, which the caller deals with.
    fn apply_reset(
        &mut self,
        now: Duration,
        reset: Option<ResetKind>,
        peer: SocketAddr,
        context: &mut FaceContext<'_>,
    ) -> Vec<(SocketAddr, FaceReply)> {
        let Some(ResetKind::Bmc(time)) = reset else { return Vec::new() };
        context.reset(now, reset);
        self.begins_at = now.saturating_add(time);
        let sessions = std::mem::take(&mut self.sessions);
        sessions
            .into_keys()
            .filter(|other| *other != peer)
            .map(|other| (other, FaceReply::end(RequestKind::Session)))
            .collect()
    }

    /// Sends a text that is not about any particular plug.
    fn send_text(&self, text: Option<&ConsoleText>, turn: &mut SessionTurn<'_, '_>) {
        let Some(text) = text else { return };
        let made = self.render(text, turn.session, turn.context.plant);
        turn.output.write_text(&made, turn.session, &self.spec);
    }

    /// Renders a text with the true state of the plugs.
    fn render(&self, text: &ConsoleText, session: &ConsoleSession, plant: &Plant) -> String {
        let view =
            view::TextRenderer { console: self, session, plant, lies: &[], state: None, inverted: None };
        view.render(text).text
    }
}

impl RequestHandler for InterpreterEndpoint {
    type Request = Option<DecodedKeystrokes>;

    fn decode(&self, input: IncomingBytes<'_>) -> DecodedRequest<Self::Request> {
        self.decode_keystrokes(&input)
    }

    fn answer(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        request: Self::Request,
        context: &mut FaceContext<'_>,
    ) -> AddressedReplies {
        // A console that is deaf loses input, but still notices the end of the connection.
        let is_deaf = self.sessions.get(&peer).is_some_and(|session| now < session.deaf_until);
        if request.is_some() && is_deaf {
            return Vec::new();
        }
        // The request holds a newer copy of the session. Without a request, the client has gone.
        self.sessions.remove(&peer);
        let Some(DecodedKeystrokes { mut session, mut output, first, mut rest }) = request else {
            return Vec::new();
        };
        (session.last_received, session.is_fresh) = (now, false);
        let mut replies_to_others = Vec::new();
        let mut next = first;
        while let Some(input) = next {
            let mut turn = SessionTurn { now, peer, session: &mut session, output: &mut output, context };
            replies_to_others.extend(self.act(input, &mut turn));
            next = if session.is_over { None } else { self.next_input(&mut session, &mut rest, &mut output) };
        }
        let mut replies = self.finish_turn(now, peer, session, output);
        replies.extend(replies_to_others);
        replies
    }
}

impl Face for InterpreterEndpoint {
    fn text_error(&self) -> Option<&str> {
        self.text_error.get().map(String::as_str)
    }

    fn sessions(&self) -> usize {
        self.sessions.values().filter(|session| session.is_logged_in()).count()
    }

    fn lift_idle_limits(&mut self) {
        self.half_open_limit = None;
    }

    fn next_wake(&self) -> Option<Duration> {
        if self.carrier.is_line() && self.sessions.is_empty() {
            return Some(self.begins_at);
        }
        self.sessions.values().filter_map(|session| self.ends_at(session)).min()
    }

    fn wake(&mut self, now: Duration, context: &mut FaceContext<'_>) -> AddressedReplies {
        if self.carrier.is_line() && self.sessions.is_empty() {
            // A recorded line has run long before its first client, which must not catch the end of a greeting.
            let is_unseen = context.draft.is_some() && self.begins_at.is_zero();
            let greeting = self.begin(now, context);
            return if is_unseen { Vec::new() } else { greeting };
        }
        let due: Vec<SocketAddr> = self
            .sessions
            .iter()
            .filter(|(_, session)| self.ends_at(session).is_some_and(|at| at <= now))
            .map(|(peer, _)| *peer)
            .collect();
        let mut replies = Vec::new();
        for peer in due {
            let Some(mut session) = self.sessions.remove(&peer) else { continue };
            let mut output = ConsoleOutput::new(RequestKind::Session);
            let mut turn = SessionTurn { now, peer, session: &mut session, output: &mut output, context };
            if turn.session.is_logged_in() {
                self.send_text(self.spec.sessions.idle_text.as_ref(), &mut turn);
            }
            session.is_over = true;
            replies.extend(self.finish_turn(now, peer, session, output));
        }
        replies
    }

    fn connect(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        user: Option<&str>,
        context: &mut FaceContext<'_>,
    ) -> AddressedReplies {
        let (prompt, is_english) = (self.next_prompt.take(), std::mem::take(&mut self.is_next_english));
        let is_in_use = !self.sessions.is_empty();
        let mut progress = RequestProgress::new(now, RequestKind::Session);
        let is_carried_out = progress.begin(context);
        let mut replies = self.apply_reset(now, progress.reset, peer, context);
        if !is_carried_out || context.refuses_session(now, is_in_use) {
            replies.push((peer, FaceReply::end(RequestKind::Session)));
            return replies;
        }

        let mut session = ConsoleSession::new(self.next_number, now, self.negotiates());
        self.next_number = self.next_number.wrapping_add(1);
        session.is_english = is_english;
        session.end.sends_bare_cr = self.spec.terminal.bare_cr;
        if self.spec.terminal.takes_ps1
            && let Some(prompt) = prompt
        {
            session.typed.insert("ps1".to_owned(), prompt);
        }
        let mut output = ConsoleOutput::new(RequestKind::Session);
        output.raw(session.end.open());
        let mut turn = SessionTurn { now, peer, session: &mut session, output: &mut output, context };
        let limits = &self.spec.sessions;
        if limits.counts_half_open && self.sessions.len() >= limits.limit {
            self.turn_away(&mut turn);
        } else {
            self.greet(user, &mut turn);
            replies.extend(self.make_room());
        }
        replies.extend(self.finish_turn(now, peer, session, output));
        replies
    }

    fn set_next_variables(&mut self, variables: &ShellVariables) {
        self.is_next_english = variables.0.iter().any(|assignment| locale::sets_english(assignment));
    }

    fn set_next_prompt(&mut self, prompt: Option<&str>) {
        self.next_prompt = prompt.map(str::to_owned);
    }

    fn prompts_for_login(&self) -> bool {
        self.spec.prompts_for_login(self.carrier)
    }

    fn awaits_secret(&self, peer: SocketAddr) -> bool {
        self.sessions.get(&peer).is_some_and(|session| matches!(session.stage, LoginStage::Password { .. }))
    }

    fn listener(&self, credentials: &Credentials) -> TrafficListener {
        TrafficListener::for_streams(self.negotiates(), credentials)
    }

    fn takes_commands(&self) -> bool {
        !self.prompts_for_login()
    }

    fn run(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        user: Option<&str>,
        command: &str,
        context: &mut FaceContext<'_>,
    ) -> (AddressedReplies, Option<u32>) {
        self.carry_out(now, peer, user, command, context)
    }

    fn finish(&mut self, now: Duration, peer: SocketAddr) -> Option<AddressedReplies> {
        Some(self.handle_end_of_input(now, peer))
    }

    fn admits(
        &mut self,
        now: Duration,
        user: &str,
        password: Option<&str>,
        context: &mut FaceContext<'_>,
    ) -> bool {
        self.lets_in(now, user, password, context)
    }
}

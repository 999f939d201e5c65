//! The running endpoint of a console. It is the same for every [`Carrier`], apart from how the bytes are
//! encoded.

mod answer;
mod end;
mod input;
mod line;
mod login;
mod output;
mod pieces;
mod run;
mod view;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use crate::credentials::Credentials;
use crate::face::exchange::Exchange;
use crate::face::{Context, DecodedRequest, Face, IncomingBytes, Listener, Replies, Reply, RequestHandler};
use crate::fault::{FaultSupport, Op};
use crate::interpreter::described::{Console as Spec, Text};
use crate::plant::Plant;
use crate::rule::Reset;
use crate::spec::Carrier;
use input::Keystrokes;
use line::{Line, Stage};
use output::Output;

pub(crate) use answer::HEAD_END;
pub(crate) use end::StreamEnd;
pub(crate) use input::ParsedInput;
pub use run::NOT_FOUND;

/// The address that stands for the client of a serial line, because the device cannot tell clients apart
/// there.
pub(crate) const LINE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);
/// The time after which a client that has not logged in is disconnected.
pub const HALF_OPEN_TIME: Duration = Duration::from_secs(60);
/// The maximum number of clients that have not logged in. Beyond it, the oldest is disconnected.
pub const HALF_OPEN_LIMIT: usize = 256;

/// A running console, with its sessions.
#[derive(Debug)]
pub(crate) struct Console {
    spec: Arc<Spec>,
    carrier: Carrier,
    faults: &'static FaultSupport,
    credentials: Credentials,
    /// Vendor, model, firmware.
    device: BTreeMap<&'static str, String>,
    lines: BTreeMap<SocketAddr, Line>,
    next_number: u32,
    /// The number of wrong logins in a row.
    wrong: u32,
    locked_until: Duration,
    /// When the next session begins on a serial line that has none.
    begins_at: Duration,
}

/// The session that the console is serving now, with the output so far.
struct Talk<'t, 'c> {
    now: Duration,
    peer: SocketAddr,
    line: &'t mut Line,
    output: &'t mut Output,
    context: &'t mut Context<'c>,
}

impl Console {
    pub(crate) fn new(
        spec: &Arc<Spec>,
        carrier: Carrier,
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
            lines: BTreeMap::new(),
            next_number: 1,
            wrong: 0,
            locked_until: Duration::ZERO,
            begins_at: Duration::ZERO,
        }
    }

    /// Returns whether the connections use telnet negotiation.
    pub(crate) fn negotiates(&self) -> bool {
        self.carrier == Carrier::Telnet && self.spec.negotiates
    }

    /// Sends the greeting, up to the first prompt.
    fn greet(&self, user: Option<&str>, talk: &mut Talk<'_, '_>) {
        self.plain(self.spec.greeting.as_ref(), talk);
        if self.spec.login.is_none() || !self.asks_itself() {
            talk.line.user = user.map(str::to_owned);
            self.enter(talk);
        } else {
            self.ask_user(talk);
        }
    }

    /// Begins a session on the serial line, even if it has no client.
    fn begin(&mut self, now: Duration, context: &mut Context<'_>) -> Vec<(SocketAddr, Reply)> {
        let mut line = Line::new(self.next_number, now, false);
        self.next_number = self.next_number.wrapping_add(1);
        let mut output = Output::new(Op::Session);
        self.greet(None, &mut Talk { now, peer: LINE, line: &mut line, output: &mut output, context });
        self.leave(now, LINE, line, output)
    }

    /// Returns the output as replies, and keeps the session unless it has ended.
    fn leave(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        mut line: Line,
        output: Output,
    ) -> Vec<(SocketAddr, Reply)> {
        let is_over = line.is_over;
        // A serial line is never closed. The next session begins on it instead.
        line.is_over &= !self.carrier.is_line();
        let replies = output.replies(&mut line, self.byte_time(), now);
        if is_over {
            self.begins_at = self.begins_at.max(line.free_at).max(now);
        } else {
            self.lines.insert(peer, line);
        }
        replies.into_iter().map(|reply| (peer, reply)).collect()
    }

    /// Returns the time that one byte takes, given the device's pace and the speed of a serial line.
    fn byte_time(&self) -> Duration {
        let own = self.spec.pace.map_or(Duration::ZERO, |pace| Duration::from_secs(1) / pace.max(1));
        if self.carrier.is_line() { own.max(self.spec.line.time_of(1)) } else { own }
    }

    fn ends_at(&self, line: &Line) -> Option<Duration> {
        // On a serial line, a prompt waits until a client comes.
        if self.carrier.is_line() && (line.is_fresh || line.stage == Stage::User) {
            return None;
        }
        let limit = if line.is_in() { self.spec.sessions.idle? } else { HALF_OPEN_TIME };
        Some(line.heard.saturating_add(limit))
    }

    /// Disconnects the oldest client that has not logged in, if there are too many of them.
    fn make_room(&mut self) -> Vec<(SocketAddr, Reply)> {
        let half_open = || self.lines.iter().filter(|(_, line)| !line.is_in());
        if half_open().count() < HALF_OPEN_LIMIT {
            return Vec::new();
        }
        let oldest = half_open().min_by_key(|(_, line)| (line.heard, line.number)).map(|(peer, _)| *peer);
        oldest
            .into_iter()
            .map(|peer| {
                self.lines.remove(&peer);
                (peer, Reply::end(Op::Session))
            })
            .collect()
    }

    /// Applies a reset: disconnects all clients except `peer`, which the caller deals with.
    fn forget(
        &mut self,
        now: Duration,
        reset: Option<Reset>,
        peer: SocketAddr,
        context: &mut Context<'_>,
    ) -> Vec<(SocketAddr, Reply)> {
        let Some(Reset::Bmc(time)) = reset else { return Vec::new() };
        context.reset(now, reset);
        self.begins_at = now.saturating_add(time);
        let lines = std::mem::take(&mut self.lines);
        lines
            .into_keys()
            .filter(|other| *other != peer)
            .map(|other| (other, Reply::end(Op::Session)))
            .collect()
    }

    /// Sends a text that is not about any particular plug.
    fn plain(&self, text: Option<&Text>, talk: &mut Talk<'_, '_>) {
        let Some(text) = text else { return };
        let made = self.make(text, talk.line, talk.context.plant);
        talk.output.say(&made, talk.line, &self.spec);
    }

    /// Renders a text with the true state of the plugs.
    fn make(&self, text: &Text, line: &Line, plant: &Plant) -> String {
        let view = view::View { console: self, line, plant, lies: &[], state: None };
        view.make(text).0
    }
}

impl RequestHandler for Console {
    type Request = Option<Keystrokes>;

    fn decode(&self, input: IncomingBytes<'_>) -> DecodedRequest<Self::Request> {
        self.decode_keystrokes(&input)
    }

    fn answer(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        request: Self::Request,
        context: &mut Context<'_>,
    ) -> Replies {
        self.lines.remove(&peer);
        let Some(Keystrokes { mut line, mut output, first, mut rest }) = request else { return Vec::new() };
        (line.heard, line.is_fresh) = (now, false);
        let mut others = Vec::new();
        let mut next = first;
        while let Some(input) = next {
            let mut talk = Talk { now, peer, line: &mut line, output: &mut output, context };
            others.extend(self.act(input, &mut talk));
            next = if line.is_over { None } else { self.next_input(&mut line, &mut rest, &mut output) };
        }
        let mut replies = self.leave(now, peer, line, output);
        replies.extend(others);
        replies
    }
}

impl Face for Console {
    fn sessions(&self) -> usize {
        self.lines.values().filter(|line| line.is_in()).count()
    }

    fn next_wake(&self) -> Option<Duration> {
        if self.carrier.is_line() && self.lines.is_empty() {
            return Some(self.begins_at);
        }
        self.lines.values().filter_map(|line| self.ends_at(line)).min()
    }

    fn wake(&mut self, now: Duration, context: &mut Context<'_>) -> Replies {
        if self.carrier.is_line() && self.lines.is_empty() {
            return self.begin(now, context);
        }
        let due: Vec<SocketAddr> = self
            .lines
            .iter()
            .filter(|(_, line)| self.ends_at(line).is_some_and(|at| at <= now))
            .map(|(peer, _)| *peer)
            .collect();
        let mut replies = Vec::new();
        for peer in due {
            let Some(mut line) = self.lines.remove(&peer) else { continue };
            let mut output = Output::new(Op::Session);
            let mut talk = Talk { now, peer, line: &mut line, output: &mut output, context };
            if talk.line.is_in() {
                self.plain(self.spec.sessions.idle_text.as_ref(), &mut talk);
            }
            line.is_over = true;
            replies.extend(self.leave(now, peer, line, output));
        }
        replies
    }

    fn connect(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        user: Option<&str>,
        context: &mut Context<'_>,
    ) -> Replies {
        let is_in_use = !self.lines.is_empty();
        let mut exchange = Exchange::new(now, Op::Session);
        let goes_on = exchange.begin(context);
        let mut replies = self.forget(now, exchange.reset, peer, context);
        if !goes_on || context.refuses_session(now, is_in_use) {
            replies.push((peer, Reply::end(Op::Session)));
            return replies;
        }
        let mut line = Line::new(self.next_number, now, self.negotiates());
        self.next_number = self.next_number.wrapping_add(1);
        let mut output = Output::new(Op::Session);
        output.raw(line.end.open());
        let mut talk = Talk { now, peer, line: &mut line, output: &mut output, context };
        let sessions = &self.spec.sessions;
        if sessions.counts_half_open && self.lines.len() >= sessions.limit {
            self.turn_away(&mut talk);
        } else {
            self.greet(user, &mut talk);
            replies.extend(self.make_room());
        }
        replies.extend(self.leave(now, peer, line, output));
        replies
    }

    fn asks_itself(&self) -> bool {
        self.spec.asks_itself(self.carrier)
    }

    fn awaits_secret(&self, peer: SocketAddr) -> bool {
        self.lines.get(&peer).is_some_and(|line| matches!(line.stage, Stage::Password { .. }))
    }

    fn listener(&self, credentials: &Credentials) -> Listener {
        Listener::of_streams(self.negotiates(), credentials)
    }

    fn takes_commands(&self) -> bool {
        !self.asks_itself()
    }

    fn run(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        user: Option<&str>,
        command: &str,
        context: &mut Context<'_>,
    ) -> (Replies, Option<u32>) {
        self.carry_out(now, peer, user, command, context)
    }

    fn finish(&mut self, now: Duration, peer: SocketAddr) -> Option<Replies> {
        Some(self.see_off(now, peer))
    }

    fn admits(
        &mut self,
        now: Duration,
        user: &str,
        password: Option<&str>,
        context: &mut Context<'_>,
    ) -> bool {
        self.lets_in(now, user, password, context)
    }
}

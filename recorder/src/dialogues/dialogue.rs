//! Converts the bytes of one stream into events, and masks the secrets typed in it.

use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::scan::Secret;
use fencelab_transcript::turns::Turns;
use fencelab_transcript::{Event, Map, Mark, Side};
use fencelab_wire::http;
use fencelab_wire::telnet::{Listener, Opt};
use serde_json::Value;

use super::Said;
use super::echo::{Echo, Step, unechoed_note};
use crate::inline_passwords::InLine;
use crate::link::console::Carrier;

/// The state of one stream: its unfinished turn, telnet options and echo detection.
#[derive(Debug)]
pub(super) struct Dialogue {
    turns: Turns,
    telnet: Option<Listener>,
    /// Whether the stream carries HTTP messages instead of lines.
    is_web: bool,
    in_line: InLine,
    echo: Echo,
    /// The number of lines that were masked only because they were not echoed, since the last note about them.
    unechoed: usize,
    /// Whether telnet's option ECHO was on when the agent spoke last.
    was_echo_on: Option<bool>,
    /// The `open` event, which is held back because it lists the negotiated options.
    open: Option<(Duration, Map)>,
    heard: Duration,
}

impl Dialogue {
    pub(super) fn new(turns: Turns, carrier: &Carrier, at: Duration, details: Map) -> Self {
        let telnet = matches!(carrier, Carrier::Telnet).then(Listener::default);
        let is_web = matches!(carrier, Carrier::Http | Carrier::Https);
        let turns = if is_web { turns.with_messages(http::unpacked) } else { turns };
        let open = Some((at, details));
        let in_line = InLine::default();
        let echo = Echo::default();
        Self { turns, telnet, is_web, in_line, echo, unechoed: 0, was_echo_on: None, open, heard: at }
    }

    /// Returns the number of the session.
    pub(super) fn session(&self) -> u32 {
        self.turns.session()
    }

    /// Returns when the stream last carried bytes.
    pub(super) fn heard(&self) -> Duration {
        self.heard
    }

    /// Handles an event of the stream, and returns the transcript events that it completes.
    pub(super) fn hear(&mut self, at: Duration, said: Said) -> Vec<Event> {
        match said {
            Said::Secret(secret) => self.turns.know("password", secret.expose()),
            Said::SecretDue => {
                let events = self.settle();
                self.turns.expect_secret();
                return if events.is_empty() { events } else { self.opened(events) };
            }
            Said::Echoes => self.echo.expect(),
            Said::Lost(side, words) => {
                let events = words.map(|words| self.note(at, words)).unwrap_or_default();
                self.turns.lose(side);
                return events;
            }
            Said::Note(words) => return self.note(at, words),
            Said::Waits => return self.pause(),
            Said::Bytes(side, bytes) => return self.say(at, side, &bytes),
            Said::Begins(_) | Said::Ends(..) => {}
        }
        Vec::new()
    }

    /// Ends the turn and adds a note after it.
    fn note(&mut self, at: Duration, words: String) -> Vec<Event> {
        let note = Event::mark(at, self.session(), Mark::new(Mark::NOTE)).with("text", words);
        let mut events = self.pause();
        events.push(note);
        events
    }

    /// Handles bytes of one side, and returns the events that they complete.
    fn say(&mut self, at: Duration, side: Side, bytes: &[u8]) -> Vec<Event> {
        self.heard = at;
        if self.is_web {
            let events = self.turns.say(at, side, bytes);
            return if events.is_empty() { events } else { self.opened(events) };
        }
        let text = self.telnet.as_mut().map(|telnet| telnet.hear(side == Side::Device, bytes));
        let text = text.as_deref().unwrap_or(bytes);
        if text.is_empty() {
            return Vec::new();
        }
        let mut events = Vec::new();
        // Three things reveal a password here: telnet's ECHO option, a known login command, or a missing
        // echo.
        if side == Side::Agent && self.is_hidden_by_telnet() {
            events = self.settle();
            self.turns.expect_secret();
        }
        let steps = match self.in_line.secret(side, text) {
            Some(secret) => {
                let (before, rest) = text.split_at(secret.start);
                let (secret, behind) = rest.split_at(secret.len());
                self.turns.know("password", secret);
                // The masked line differs from the device's echo, so it must bypass the echo detection.
                let mut steps = self.echo.settle();
                steps.push(Step::Say(at, side, [before, PLACEHOLDER.as_bytes(), behind].concat()));
                steps
            }
            None => self.echo.hear(at, side, text),
        };
        events.extend(self.take(steps));
        if events.is_empty() { events } else { self.opened(events) }
    }

    /// Returns whether the device has enabled the ECHO option since the agent's last input. A device that
    /// then echoes nothing hides a password in this way (RFC 857).
    fn is_hidden_by_telnet(&mut self) -> bool {
        let Some(telnet) = &self.telnet else { return false };
        let is_on = telnet.in_force(true).any(|opt| opt == Opt::ECHO);
        self.was_echo_on.replace(is_on) == Some(false) && is_on
    }

    /// Applies the steps of the echo detection, and returns the events that they complete.
    fn take(&mut self, steps: Vec<Step>) -> Vec<Event> {
        let mut events = Vec::new();
        for step in steps {
            match step {
                Step::Say(at, side, bytes) => events.extend(self.turns.say(at, side, &bytes)),
                Step::Secret => {
                    self.unechoed += usize::from(!self.turns.awaits_secret());
                    self.turns.expect_secret();
                }
                Step::Masked => self.unechoed += 1,
            }
        }
        events
    }

    fn settle(&mut self) -> Vec<Event> {
        let steps = self.echo.settle();
        self.take(steps)
    }

    /// Ends the turn after a long silence, without waiting for more echoes.
    pub(super) fn give_up(&mut self) -> Vec<Event> {
        let steps = self.echo.give_up();
        let mut events = self.take(steps);
        events.extend(self.turns.pause());
        events.extend(unechoed_note(self.heard, self.session(), std::mem::take(&mut self.unechoed)));
        self.opened(events)
    }

    /// Ends the turn, unless the rest of a message is still to come.
    fn pause(&mut self) -> Vec<Event> {
        let mut events = self.settle();
        events.extend(self.turns.pause());
        events.extend(unechoed_note(self.heard, self.session(), std::mem::take(&mut self.unechoed)));
        self.opened(events)
    }

    /// Returns the secrets that have been found since the last call.
    pub(super) fn take_secrets(&mut self) -> Vec<Secret> {
        self.turns.take_secrets()
    }

    /// Returns the unfinished turn as far as it has arrived.
    pub(super) fn flush(&mut self) -> Vec<Event> {
        let mut events = self.settle();
        events.extend(self.turns.flush());
        events.extend(unechoed_note(self.heard, self.session(), std::mem::take(&mut self.unechoed)));
        self.opened(events)
    }

    /// Puts the `open` event before `events`, if it has not been written yet.
    fn opened(&mut self, events: Vec<Event>) -> Vec<Event> {
        let Some((at, mut details)) = self.open.take() else { return events };
        if let Some(telnet) = &self.telnet {
            for side in [Side::Agent, Side::Device] {
                let options: Vec<Value> =
                    telnet.in_force(side == Side::Device).map(|opt| opt.to_string().into()).collect();
                if !options.is_empty() {
                    details.insert(side.name().to_owned(), options.into());
                }
            }
        }
        [Event::open(at, self.turns.session(), details)].into_iter().chain(events).collect()
    }

    /// Returns the start of the earliest event that is not complete yet.
    pub(super) fn since(&self) -> Option<Duration> {
        let open = self.open.as_ref().map(|(at, _)| *at);
        open.or_else(|| self.turns.since()).or_else(|| self.echo.since())
    }
}

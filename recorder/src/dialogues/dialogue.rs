//! Converts the bytes of one stream into events, and masks the secrets typed in it.

use std::time::Duration;

use fencelab_secrets::inline::InlinePasswords;
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::scan::Secret;
use fencelab_transcript::turns::TurnBuilder;
use fencelab_transcript::{ActionMark, Map, Side, TranscriptEvent};
use fencelab_wire::http;
use fencelab_wire::telnet::{TelnetObserver, TelnetOption};
use serde_json::Value;

use super::StreamEvent;
use super::echo::{EchoDetector, EchoStep, unechoed_note};
use crate::link::console::StreamCarrier;

/// The state of one stream: its unfinished turn, telnet options and echo detection.
#[derive(Debug)]
pub(super) struct StreamState {
    turns: TurnBuilder,
    telnet: Option<TelnetObserver>,
    /// Whether the stream carries HTTP messages instead of lines.
    is_web: bool,
    inline_passwords: InlinePasswords,
    echo: EchoDetector,
    /// The number of lines that were masked only because they were not echoed, since the last note about them.
    unechoed_count: usize,
    /// Whether telnet's option ECHO was on when the agent spoke last.
    was_echo_on: Option<bool>,
    /// The `open` event, which is held back because it lists the negotiated options.
    open: Option<(Duration, Map)>,
    last_activity: Duration,
}

impl StreamState {
    pub(super) fn new(turns: TurnBuilder, carrier: &StreamCarrier, at: Duration, details: Map) -> Self {
        let telnet = matches!(carrier, StreamCarrier::Telnet).then(TelnetObserver::default);
        let is_web = matches!(carrier, StreamCarrier::Http | StreamCarrier::Https(_));
        let turns = if is_web { turns.with_messages(http::unpack_contents) } else { turns };
        let open = Some((at, details));
        let inline_passwords = InlinePasswords::default();
        let echo = EchoDetector::default();
        Self {
            turns,
            telnet,
            is_web,
            inline_passwords,
            echo,
            unechoed_count: 0,
            was_echo_on: None,
            open,
            last_activity: at,
        }
    }

    /// Returns the number of the session.
    pub(super) fn session(&self) -> u32 {
        self.turns.session()
    }

    /// Returns when the stream last carried bytes.
    pub(super) fn last_activity(&self) -> Duration {
        self.last_activity
    }

    /// Handles an event of the stream, and returns the transcript events that it completes.
    pub(super) fn handle_event(&mut self, at: Duration, event: StreamEvent) -> Vec<TranscriptEvent> {
        match event {
            StreamEvent::Secret(secret) => self.turns.add_secret("password", secret.expose()),
            StreamEvent::SecretDue => {
                let events = self.settle();
                self.turns.expect_secret();
                return if events.is_empty() { events } else { self.prepend_open(events) };
            }
            StreamEvent::Echoes => self.echo.assume_echo(),
            StreamEvent::Lost(side, text) => {
                let events = match text {
                    Some(text) => self.note(at, text),
                    None => Vec::new(),
                };
                self.turns.note_gap(side);
                return events;
            }
            StreamEvent::Note(text) => return self.note(at, text),
            StreamEvent::Waits => return self.pause(),
            StreamEvent::Bytes(side, bytes) => return self.handle_bytes(at, side, &bytes),
            StreamEvent::Begins(_) | StreamEvent::Ends(..) => {}
        }
        Vec::new()
    }

    /// Ends the turn and adds a note after it.
    fn note(&mut self, at: Duration, text: String) -> Vec<TranscriptEvent> {
        let note =
            TranscriptEvent::mark(at, self.session(), ActionMark::new(ActionMark::NOTE)).with("text", text);
        let mut events = self.pause();
        events.push(note);
        events
    }

    /// Handles bytes of one side, and returns the events that they complete.
    fn handle_bytes(&mut self, at: Duration, side: Side, bytes: &[u8]) -> Vec<TranscriptEvent> {
        self.last_activity = at;
        if self.is_web {
            let events = self.turns.push(at, side, bytes);
            return if events.is_empty() { events } else { self.prepend_open(events) };
        }
        let text = self.telnet.as_mut().map(|telnet| telnet.observe(side == Side::Device, bytes));
        let text = text.as_deref().unwrap_or(bytes);
        if text.is_empty() {
            return Vec::new();
        }
        let mut events = Vec::new();
        // Three things reveal a password here: telnet's ECHO option, a known login command, or a missing
        // echo.
        let is_hidden_by_telnet = match side {
            Side::Agent => self.update_telnet_echo(),
            Side::Device => false,
        };
        if is_hidden_by_telnet {
            events = self.settle();
            self.turns.expect_secret();
        }
        let password = match side {
            Side::Agent => self.inline_passwords.find_password(text),
            Side::Device => {
                self.inline_passwords.note_answer(text);
                None
            }
        };
        let steps = match password {
            Some(secret) => {
                let (before, rest) = text.split_at(secret.start);
                let (secret, after) = rest.split_at(secret.len());
                self.turns.add_secret("password", secret);
                // The masked line differs from the device's echo, so it must bypass the echo detection.
                let mut steps = self.echo.settle();
                steps.push(EchoStep::Say(at, side, [before, PLACEHOLDER.as_bytes(), after].concat()));
                steps
            }
            None => self.echo.handle_bytes(at, side, text),
        };
        events.extend(self.apply_steps(steps));
        if events.is_empty() { events } else { self.prepend_open(events) }
    }

    /// Notes the state of the ECHO option at an input of the agent. Returns whether the device has enabled it since
    /// the last input. A device that then echoes nothing hides a password in this way (RFC 857).
    fn update_telnet_echo(&mut self) -> bool {
        let Some(telnet) = &self.telnet else { return false };
        let is_on = telnet.in_force(true).any(|opt| opt == TelnetOption::ECHO);
        let was_on = self.was_echo_on.replace(is_on);
        was_on == Some(false) && is_on
    }

    /// Applies the steps of the echo detection, and returns the events that they complete.
    fn apply_steps(&mut self, steps: Vec<EchoStep>) -> Vec<TranscriptEvent> {
        let mut events = Vec::new();
        for step in steps {
            match step {
                EchoStep::Say(at, side, bytes) => events.extend(self.turns.push(at, side, &bytes)),
                EchoStep::Secret => {
                    self.unechoed_count += usize::from(!self.turns.awaits_secret());
                    self.turns.expect_secret();
                }
                EchoStep::Masked => self.unechoed_count += 1,
            }
        }
        events
    }

    /// Makes the echo detection decide about all lines that it holds back, and returns the events that they complete.
    fn settle(&mut self) -> Vec<TranscriptEvent> {
        let steps = self.echo.settle();
        self.apply_steps(steps)
    }

    /// Ends the turn after a long silence, without waiting for more echoes.
    pub(super) fn give_up(&mut self) -> Vec<TranscriptEvent> {
        let steps = self.echo.give_up();
        let mut events = self.apply_steps(steps);
        events.extend(self.turns.pause());
        events.extend(unechoed_note(
            self.last_activity,
            self.session(),
            std::mem::take(&mut self.unechoed_count),
        ));
        self.prepend_open(events)
    }

    /// Ends the turn, unless the rest of a message is still to come.
    fn pause(&mut self) -> Vec<TranscriptEvent> {
        let mut events = self.settle();
        events.extend(self.turns.pause());
        events.extend(unechoed_note(
            self.last_activity,
            self.session(),
            std::mem::take(&mut self.unechoed_count),
        ));
        self.prepend_open(events)
    }

    /// Returns the secrets that have been found since the last call.
    pub(super) fn take_secrets(&mut self) -> Vec<Secret> {
        self.turns.take_secrets()
    }

    /// Returns the unfinished turn as far as it has arrived.
    pub(super) fn flush(&mut self) -> Vec<TranscriptEvent> {
        let mut events = self.settle();
        events.extend(self.turns.flush());
        events.extend(unechoed_note(
            self.last_activity,
            self.session(),
            std::mem::take(&mut self.unechoed_count),
        ));
        self.prepend_open(events)
    }

    /// Puts the `open` event before `events`, if it has not been written yet.
    fn prepend_open(&mut self, events: Vec<TranscriptEvent>) -> Vec<TranscriptEvent> {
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
        [TranscriptEvent::open(at, self.turns.session(), details)].into_iter().chain(events).collect()
    }

    /// Returns the start of the earliest event that is not complete yet.
    pub(super) fn pending_since(&self) -> Option<Duration> {
        let open = self.open.as_ref().map(|(at, _)| *at);
        open.or_else(|| self.turns.turn_start()).or_else(|| self.echo.pending_since())
    }
}

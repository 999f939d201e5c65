//! Groups a stream into turns. A turn is everything that one side sends until the other one answers.
//!
//! The same turns result however the stream is cut into chunks. A turn is text if it is UTF-8, and otherwise
//! hex. Its time is that of its first byte.
//!
//! What an agent types after a password prompt becomes [`PLACEHOLDER`] and the line end, even if it is typed
//! byte by byte. The device's echo is left out, whether it consists of asterisks, spaces or characters, so
//! that not even the length shows. The typed secret is also masked in the rest of the session.
//! [`Turns::take_secrets`] returns what must be masked in the rest of the file.

mod entry;
mod messages;
mod prompt;
mod words;

use std::ops::Range;
use std::time::Duration;

use crate::redact::{PLACEHOLDER, Redactor};
use crate::scan::Secret;
use crate::{Body, Bytes, Event, Kind, Side};
use entry::{Entry, Heard};
use messages::MessageTurns;
pub use messages::Unpack;
use prompt::LastLine;
pub use prompt::Prompts;

/// A turn of this length ends at the next line end.
const TURN_BYTES: usize = 1 << 20;
/// A turn of this length ends at once, so that no line of a transcript becomes too long.
const TURN_BYTES_MAX: usize = 1 << 21;

/// A sans-I/O builder of the turns of one session: it takes chunks and returns events.
///
/// ```
/// use std::time::Duration;
/// use fencelab_transcript::turns::Turns;
/// use fencelab_transcript::{Event, Side, redact::Redactor};
///
/// let at = Duration::from_millis;
/// let mut turns = Turns::new(1, Redactor::default());
/// assert_eq!(turns.say(at(1), Side::Device, b"Pass"), []);
/// assert_eq!(turns.say(at(2), Side::Device, b"word: "), []);
/// let asked = turns.say(at(3), Side::Agent, b"geheim\r\n");
/// assert_eq!(asked, [Event::say_text(at(1), 1, Side::Device, "Password: ")]);
/// let typed = turns.say(at(4), Side::Device, b"\r\n> ");
/// assert_eq!(typed, [Event::say_text(at(3), 1, Side::Agent, "********\r\n")]);
/// ```
#[derive(Debug)]
pub struct Turns {
    session: u32,
    redactor: Redactor,
    prompts: Prompts,
    turn: Option<Turn>,
    /// The device's last line, if it spoke last.
    line: LastLine,
    entry: Option<Entry>,
    /// The time at which a possible echo began.
    echo_at: Duration,
    /// Whether the agent's next line is a secret, whatever the prompt is.
    is_secret_due: bool,
    /// Whether a prompt asked for what is being typed. Without one it may be a command, which is masked only in this session.
    is_prompted: bool,
    /// The secrets that have been found since the caller last took them.
    found: Vec<Secret>,
    /// Set as long as the session can be HTTP.
    messages: Option<MessageTurns>,
    has_begun: bool,
}

impl Turns {
    /// Creates a builder for the session with this number.
    pub fn new(session: u32, redactor: Redactor) -> Self {
        Self {
            session,
            redactor,
            prompts: Prompts::new(),
            turn: None,
            line: LastLine::default(),
            entry: None,
            echo_at: Duration::ZERO,
            is_secret_due: false,
            is_prompted: false,
            found: Vec::new(),
            messages: None,
            has_begun: false,
        }
    }

    /// Replaces the prompts that ask for a secret.
    #[must_use]
    pub fn with_prompts(mut self, prompts: Prompts) -> Self {
        self.prompts = prompts;
        self
    }

    /// Reads the session as HTTP, unless it does not begin like a request.
    #[must_use]
    pub fn with_messages(mut self, unpack: Unpack) -> Self {
        self.messages = Some(MessageTurns::new(unpack));
        self
    }

    /// Returns the secrets that have been found since the last call. They may also be in earlier turns and in other sessions.
    pub fn take_secrets(&mut self) -> Vec<Secret> {
        std::mem::take(&mut self.found)
    }

    /// Returns the number of the session.
    pub fn session(&self) -> u32 {
        self.session
    }

    /// Treats the agent's next line as a secret. This is for a caller that knows it without a prompt.
    pub fn expect_secret(&mut self) {
        self.is_secret_due = self.entry.as_ref().is_none_or(|entry| entry.is_complete);
    }

    /// Returns whether what the agent says next is masked in any case: it follows a prompt for a secret, or is the rest of one.
    pub fn awaits_secret(&self) -> bool {
        let is_typing = self.entry.as_ref().is_some_and(|entry| !entry.is_complete);
        is_typing || self.is_secret_due || self.asks(self.line.peek())
    }

    /// Notes a gap in what one side sent. In a gap the device may have asked for a secret, and after a gap
    /// the agent may be sending the rest of one.
    pub fn lose(&mut self, from: Side) {
        match from {
            Side::Device => self.line.lose(),
            Side::Agent => {
                let line = self.line.take(b"");
                if self.asks(&line) {
                    self.expect_secret();
                }
            }
        }
    }

    fn asks(&self, line: &prompt::Heard) -> bool {
        line.is_lost || self.prompts.asks(&line.text)
    }

    /// Adds a secret that must be masked from now on.
    pub fn know(&mut self, name: &str, secret: impl AsRef<[u8]>) {
        self.found.push(Secret { name: name.to_owned(), value: secret.as_ref().to_vec() });
        self.redactor.know(name, secret);
    }

    /// Returns when the current turn began.
    pub fn since(&self) -> Option<Duration> {
        self.messages.as_ref().map_or(self.turn.as_ref().map(|turn| turn.at), MessageTurns::since)
    }

    /// Takes the next bytes of one side, and returns the turns that they end.
    pub fn say(&mut self, at: Duration, from: Side, bytes: &[u8]) -> Vec<Event> {
        let mut events = Vec::new();
        if bytes.is_empty() {
            return events;
        }
        if !std::mem::replace(&mut self.has_begun, true)
            && (from == Side::Device || !bytes[0].is_ascii_uppercase())
        {
            self.messages = None;
        }
        match (&mut self.messages, from) {
            (Some(messages), _) => {
                let over = messages.say(self.session, at, from, bytes);
                events = self.redacted(over);
            }
            (None, Side::Agent) => self.agent(at, bytes, &mut events),
            (None, Side::Device) => self.device(at, bytes, &mut events),
        }
        events
    }

    /// Does the same as [`flush`](Self::flush), but keeps back an incomplete HTTP message.
    pub fn pause(&mut self) -> Vec<Event> {
        let Some(messages) = &mut self.messages else { return self.flush() };
        let over = messages.pause(self.session);
        self.redacted(over)
    }

    /// Ends the current turn, and returns it.
    pub fn flush(&mut self) -> Vec<Event> {
        if let Some(messages) = &mut self.messages {
            let over = messages.flush(self.session);
            return self.redacted(over);
        }
        let mut events = Vec::new();
        self.settle_echo(&mut events);
        self.finish(&mut events);
        events
    }

    /// Ends the session, and returns its last turn and its `close`.
    pub fn close(mut self, at: Duration, by: Side) -> Vec<Event> {
        let mut events = self.flush();
        events.push(Event::close(at, self.session, by));
        events
    }

    fn agent(&mut self, at: Duration, bytes: &[u8], events: &mut Vec<Event>) {
        self.settle_echo(events);
        let line = self.line.take(bytes);
        let is_typing = self.entry.as_ref().is_some_and(|entry| !entry.is_complete);
        if !is_typing && (std::mem::take(&mut self.is_secret_due) || self.asks(&line)) {
            self.entry = Some(Entry::default());
            self.is_prompted = self.prompts.asks(&line.text);
        }
        let Some(entry) = self.entry.as_mut().filter(|entry| !entry.is_complete) else {
            return self.gather(at, Side::Agent, bytes, events);
        };
        let rest = entry.type_in(bytes);
        let secret = rest.is_some().then(|| entry.secret());
        self.mask(at, events);
        if let (Some(rest), Some(secret)) = (rest, secret) {
            if self.is_prompted {
                self.know("password", secret);
            } else {
                self.redactor.know("password", secret);
            }
            self.gather(at, Side::Agent, rest, events);
        }
    }

    fn device(&mut self, at: Duration, bytes: &[u8], events: &mut Vec<Event>) {
        let mut rest = bytes;
        if let Some(entry) = self.entry.as_mut().filter(|entry| entry.listens()) {
            if !entry.has_heard() {
                self.echo_at = at;
            }
            let (taken, heard) = entry.hear(bytes);
            rest = bytes.get(taken..).unwrap_or_default();
            self.heard(heard, events);
        }
        if !rest.is_empty() {
            self.line.extend(rest);
            self.gather(at, Side::Device, rest, events);
        }
    }

    /// Decides whether the held bytes were an echo. Call it when the agent sends again or the turn is
    /// flushed.
    fn settle_echo(&mut self, events: &mut Vec<Event>) {
        if let Some(entry) = self.entry.as_mut().filter(|entry| entry.has_heard()) {
            let heard = entry.decide();
            self.heard(heard, events);
        }
    }

    fn heard(&mut self, heard: Heard, events: &mut Vec<Event>) {
        if let Heard::Words(words) = &heard {
            self.line.extend(words);
            self.gather(self.echo_at, Side::Device, words, events);
        }
        if heard != Heard::Undecided && self.entry.as_ref().is_some_and(|entry| entry.is_complete) {
            self.entry = None;
        }
    }

    /// Writes one placeholder for the secret that is being typed, however many chunks it has.
    fn mask(&mut self, at: Duration, events: &mut Vec<Event>) {
        let is_masked = |turn: &Turn| {
            turn.from == Side::Agent && turn.masked.last().is_some_and(|masked| masked.end == turn.said.len())
        };
        if self.turn.as_ref().is_some_and(is_masked) {
            return;
        }
        self.gather(at, Side::Agent, PLACEHOLDER.as_bytes(), events);
        if let Some(turn) = &mut self.turn {
            let end = turn.said.len();
            turn.masked.push(end.saturating_sub(PLACEHOLDER.len())..end);
        }
    }

    fn gather(&mut self, at: Duration, from: Side, bytes: &[u8], events: &mut Vec<Event>) {
        if bytes.is_empty() {
            return;
        }
        if self.turn.as_ref().is_some_and(|turn| turn.from != from) {
            self.finish(events);
        }
        let mut rest = bytes;
        while !rest.is_empty() {
            let turn = self.turn.get_or_insert_with(|| Turn::new(at, from));
            let end = turn.end_in(rest);
            let (said, behind) = rest.split_at(end.unwrap_or(rest.len()));
            turn.said.extend_from_slice(said);
            rest = behind;
            if end.is_some() {
                self.finish(events);
            }
        }
    }

    fn finish(&mut self, events: &mut Vec<Event>) {
        if let Some(turn) = self.turn.take() {
            events.extend(self.redacted(vec![turn.event(self.session)]));
        }
    }

    fn redacted(&mut self, mut events: Vec<Event>) -> Vec<Event> {
        for event in &mut events {
            let known = self.redactor.scan().secrets().len();
            self.redactor.learn(event);
            self.found.extend_from_slice(&self.redactor.scan().secrets()[known..]);
            self.redactor.redact(event);
        }
        events
    }
}

/// The bytes that one side has sent in the current turn.
#[derive(Debug)]
struct Turn {
    at: Duration,
    from: Side,
    said: Vec<u8>,
    /// The ranges of the placeholders.
    masked: Vec<Range<usize>>,
}

impl Turn {
    fn new(at: Duration, from: Side) -> Self {
        Self { at, from, said: Vec::new(), masked: Vec::new() }
    }

    /// Returns the position in these bytes at which the turn must end because of its length.
    fn end_in(&self, bytes: &[u8]) -> Option<usize> {
        let is_over =
            |length: usize, byte: u8| length >= TURN_BYTES_MAX || length >= TURN_BYTES && byte == b'\n';
        if self.said.len() + bytes.len() < TURN_BYTES {
            return None;
        }
        let mut lengths = (self.said.len() + 1..).zip(bytes);
        lengths.position(|(length, byte)| is_over(length, *byte)).map(|last| last + 1)
    }

    fn event(self, session: u32) -> Event {
        let Self { at, from, said, masked } = self;
        let body = match String::from_utf8(said) {
            Ok(text) => Body::Text(text),
            Err(error) => {
                let mut bytes = Bytes::from(error.into_bytes());
                for range in masked {
                    bytes.mask(range);
                }
                Body::Hex(bytes)
            }
        };
        Event::new(at, session, Kind::Say { from, body })
    }
}

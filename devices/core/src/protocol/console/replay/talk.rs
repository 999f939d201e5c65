//! Follows one connection to a replayed console along its recorded session.

use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;

use crate::credentials::Credentials;
use crate::interpreter::session::StreamEnd;
use crate::protocol::console::replay::script::{ConsoleRecording, KeyDecoder, ReplayKey, frame_text};

/// How long the replay waits for the rest of a line that deviates.
const REST_OF_LINE: Duration = Duration::from_secs(1);

/// A connection to a replayed console, with its position in the recorded session.
#[derive(Clone, Debug)]
pub(super) struct ReplayConnection {
    pub(super) number: u32,
    /// The recorded session, by its index.
    pub(super) session: usize,
    /// The number of keystrokes that have arrived.
    pub(super) at: usize,
    pub(super) keys: KeyDecoder,
    /// The line so far.
    pub(super) typed: Vec<u8>,
    /// Where the secret in it begins.
    pub(super) secret_from: Option<usize>,
    /// Whether the client is sending the lab's user name instead of the recorded one.
    pub(super) is_other_name: bool,
    pub(super) takes_any_password: bool,
    pub(super) end: StreamEnd,
    /// Set if the input has deviated. It is the time until which the rest of the line may arrive.
    pub(super) deviation_deadline: Option<Duration>,
    /// Whether a whole line has arrived after the end of the recording.
    pub(super) has_sent_goodbye: bool,
}

/// The result of comparing one key with the recording.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum KeyComparison {
    /// As recorded, so far.
    Right,
    /// As recorded, to the end of a line.
    Line,
    /// Not as recorded, and the line is not complete yet.
    Deviating,
    /// Not as recorded, and the line is complete.
    DeviatingLine,
}

impl ReplayConnection {
    pub(super) fn new(number: u32, session: usize, keys: KeyDecoder, negotiates: bool) -> Self {
        Self {
            number,
            session,
            at: 0,
            keys,
            typed: Vec::new(),
            secret_from: None,
            is_other_name: false,
            takes_any_password: false,
            end: StreamEnd::new(negotiates),
            deviation_deadline: None,
            has_sent_goodbye: false,
        }
    }

    /// Returns the same connection at another place of the recording.
    pub(super) fn moved_to(&self, session: usize, at: usize) -> Self {
        Self { session, at, ..self.clone() }
    }

    /// Returns whether the line so far stands in the place of a user or a password.
    pub(super) fn is_in_login(&self, session: &ConsoleRecording) -> bool {
        self.secret_from.is_some() || session.name_at(self.at).is_some()
    }

    /// Returns whether the next input is a secret.
    pub(super) fn awaits_secret(&self, session: &ConsoleRecording) -> bool {
        session.strokes.get(self.at).is_some_and(|stroke| stroke.key == ReplayKey::Secret)
    }

    /// Compares the next byte with the recording.
    pub(super) fn handle_byte(
        &mut self,
        now: Duration,
        byte: u8,
        session: &ConsoleRecording,
        login: &Credentials,
    ) -> Option<KeyComparison> {
        let key = self.keys.press(byte)?;
        let is_line = key == ReplayKey::Enter;
        // After a deviation, the position in the session no longer moves.
        let is_right = self.deviation_deadline.is_none() && self.advance_if_recorded(key, session, login);
        if let ReplayKey::Byte(byte) = key {
            self.typed.push(byte);
        }
        if !is_right {
            self.deviation_deadline.get_or_insert(now.saturating_add(REST_OF_LINE));
        }
        Some(match (is_right, is_line) {
            (true, true) => KeyComparison::Line,
            (true, false) => KeyComparison::Right,
            (false, true) => KeyComparison::DeviatingLine,
            (false, false) => KeyComparison::Deviating,
        })
    }

    /// Advances in the session if the key is the recorded one, and returns whether it is.
    fn advance_if_recorded(
        &mut self,
        key: ReplayKey,
        session: &ConsoleRecording,
        login: &Credentials,
    ) -> bool {
        let recorded = |at: usize| session.strokes.get(at).map(|stroke| stroke.key);
        match recorded(self.at) {
            Some(ReplayKey::Secret) => {
                // A secret has any length. It ends with the key that follows it in the recording.
                let from = *self.secret_from.get_or_insert(self.typed.len());
                if recorded(self.at + 1) != Some(key) {
                    return key != ReplayKey::Enter;
                }
                // Only the secret that the device has accepted must be the lab's password. Any other may be
                // anything.
                let secret = self.typed.get(from..).unwrap_or_default();
                let is_right = self.takes_any_password
                    || session.accepted_secret() != Some(self.at)
                    || secret == login.password.as_bytes();
                if is_right {
                    // This passes the secret and the key that has ended it.
                    self.at += 2;
                    self.secret_from = None;
                    self.typed.truncate(from);
                    self.typed.extend_from_slice(PLACEHOLDER.as_bytes());
                }
                is_right
            }
            Some(ReplayKey::Masked) if key != ReplayKey::Enter => {
                self.at += 1;
                true
            }
            Some(recorded_key) if recorded_key == key && !self.is_other_name => {
                self.at += 1;
                true
            }
            _ => self.accept_lab_user(key, session, login),
        }
    }

    /// Accepts the lab's user name in place of the recorded one. Returns whether the key continues or ends
    /// that name.
    ///
    /// The position stays where the two names began to differ, and jumps past the recorded name at the end of
    /// the line.
    fn accept_lab_user(&mut self, key: ReplayKey, session: &ConsoleRecording, login: &Credentials) -> bool {
        let Some(name) = session.name_at(self.at) else {
            return false;
        };
        let user = login.user.as_bytes();
        match key {
            ReplayKey::Byte(byte) => {
                self.is_other_name =
                    user.strip_prefix(self.typed.as_slice()).is_some_and(|rest| rest.first() == Some(&byte));
                self.is_other_name
            }
            _ if self.typed == user => {
                self.at = name.end + 1;
                self.is_other_name = false;
                true
            }
            _ => false,
        }
    }

    /// Returns the line or the frame so far.
    pub(super) fn typed_text(&self) -> String {
        if self.keys.has_frames {
            frame_text(&self.keys.ids.hide(&self.typed))
        } else {
            String::from_utf8_lossy(&self.typed).into_owned()
        }
    }

    /// Returns the line so far without any secret, for messages.
    pub(super) fn redacted_line(&self, login: &Credentials) -> String {
        if self.secret_from.is_some() {
            return "another password".to_owned();
        }
        let text = self.typed_text();
        let text = if login.password.is_empty() { text } else { text.replace(&login.password, PLACEHOLDER) };
        quoted(&text)
    }

    /// Starts a new line.
    pub(super) fn begin_line(&mut self) {
        self.typed.clear();
        self.secret_from = None;
    }
}

/// Returns a line in quotes, with control characters escaped.
pub(super) fn quoted(text: &str) -> String {
    format!("`{}`", text.escape_debug())
}

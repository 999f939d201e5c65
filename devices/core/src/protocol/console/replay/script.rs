//! Prepares a console transcript for strict replay. Each session becomes the keys that the client pressed,
//! and the output that followed each number of keys. It therefore does not matter how the recording or the
//! replay is split into chunks.

use std::ops::Range;
use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::setup::SetupTimes;
use fencelab_transcript::turns::split_at_pauses;
use fencelab_transcript::{EventKind, Map, MessageBody, Side, Transcript, TranscriptEvent};
use fencelab_wire::http::{CredentialKind, values};
use fencelab_wire::serial::Line;
use serde_json::Value;

use super::frame_ids::{self, FrameIds};
use super::frames;
use super::login::{self, RecordedLogin};
use crate::wording::ANY_VALUE;

/// A console transcript, prepared for replay.
#[derive(Debug, Default)]
pub struct ConsoleScript {
    /// The sessions, in the order in which they began.
    pub sessions: Vec<ConsoleRecording>,
    /// The decoder with which each session begins.
    pub(super) keys: KeyDecoder,
    /// Whether the device has neither lines nor menus, so that even a single byte is a frame.
    pub(super) is_board: bool,
    /// Whether an output is cut where the device has paused.
    keeps_pauses: bool,
    /// Whether the user name is in an attribute, as in RIBCL.
    names_users: bool,
}

/// How a client has given its password to SSH itself.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum SshPasswordMethod {
    Password,
    KeyboardInteractive,
}

impl SshPasswordMethod {
    fn from_name(name: &str) -> Option<Self> {
        match name {
            "password" => Some(Self::Password),
            "keyboard-interactive" => Some(Self::KeyboardInteractive),
            _ => None,
        }
    }
}

/// A recorded console session: the client's keystrokes and the device's output.
#[derive(Debug, Default)]
pub struct ConsoleRecording {
    number: u32,
    /// The user that the carrier authenticated, if it does so.
    pub user: Option<String>,
    pub(super) password_method: Option<SshPasswordMethod>,
    /// The command that the client has given to SSH in place of a shell.
    pub(super) command: Option<String>,
    /// The exit status of that command.
    pub(super) status: Option<u32>,
    /// The keys that the client pressed.
    pub strokes: Vec<RecordedKeystroke>,
    /// What the device sent.
    pub outputs: Vec<RecordedOutput>,
    logins: Vec<RecordedLogin>,
    /// The settings of its serial line.
    pub(super) settings: Option<Line>,
    /// The line and the time of its opening.
    pub(super) opened: (usize, Duration),
    /// How long the login over SSH has taken before that.
    pub(super) login_time: Duration,
    /// The number of keystrokes after which the device disconnected.
    pub hung_up: Option<usize>,
    /// Whether the client disconnected.
    left: bool,
    keys: KeyDecoder,
    /// When the client last sent something.
    last_received: Duration,
}

/// A piece of output of the recorded device.
#[derive(Debug)]
pub struct RecordedOutput {
    /// The number of keystrokes before it.
    pub after: usize,
    /// What was sent.
    pub bytes: Vec<u8>,
    /// Its delay after the last of these keystrokes.
    pub delay: Duration,
}

/// Returns where a further document of XML begins.
fn second_document(bytes: &[u8]) -> Option<usize> {
    const DECLARATION: &[u8] = b"<?xml";
    memchr::memmem::find_iter(bytes, DECLARATION).find(|at| *at > 0)
}

/// A key that the client pressed, with its time and its line in the transcript.
#[derive(Clone, Copy, Debug)]
pub struct RecordedKeystroke {
    /// The line of the transcript, from 1.
    pub line: usize,
    /// When it was pressed.
    pub at: Duration,
    /// What was pressed.
    pub key: ReplayKey,
}

/// A key, as the replay compares it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ReplayKey {
    /// An ordinary byte.
    Byte(u8),
    /// The end of a line: CR, LF, CR LF or CR NUL.
    Enter,
    /// A byte that is masked.
    Masked,
    /// A secret of any length.
    Secret,
}

/// A decoder from bytes to keys, which treats all line endings as one key.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct KeyDecoder {
    after_cr: bool,
    is_in_line: bool,
    /// Whether empty lines mean nothing, as in the XML of RIBCL.
    skips_empty_lines: bool,
    /// Whether the client sends frames and no lines, so that each byte stands for itself.
    pub(super) has_frames: bool,
    /// Where those frames have their ids.
    pub(super) ids: FrameIds,
}

impl KeyDecoder {
    /// Returns the key for a byte, or `None` if the byte belongs to the previous key.
    pub(crate) fn press(&mut self, byte: u8) -> Option<ReplayKey> {
        if self.has_frames {
            return Some(ReplayKey::Byte(byte));
        }
        let after_cr = std::mem::replace(&mut self.after_cr, byte == b'\r');
        let is_in_line = std::mem::replace(&mut self.is_in_line, !b"\r\n\0".contains(&byte));
        match byte {
            b'\n' | 0 if after_cr => None,
            b'\r' | b'\n' if self.skips_empty_lines && !is_in_line => None,
            b'\r' | b'\n' => Some(ReplayKey::Enter),
            byte => Some(ReplayKey::Byte(byte)),
        }
    }
}

impl ConsoleScript {
    /// Prepares a transcript. Events outside any session and messages of other protocols are ignored.
    pub fn from_transcript(transcript: &Transcript) -> Self {
        Self::default().read(transcript)
    }

    /// Prepares a transcript with all that a client waits for: the pauses within answers, and every prompt.
    pub(super) fn for_replay(transcript: &Transcript) -> Self {
        let is_ribcl = transcript.events.iter().any(|event| {
            matches!(&event.kind, EventKind::Say { body: MessageBody::Text(text), .. } if text.contains("<RIBCL"))
        });
        let is_board = !is_ribcl && frames::is_board(transcript);
        let keys = KeyDecoder {
            skips_empty_lines: is_ribcl,
            has_frames: is_board || !is_ribcl && sends_frames(transcript),
            ..KeyDecoder::default()
        };

        let mut script = Self { keys, is_board, keeps_pauses: true, ..Self::default() }.read(transcript);
        super::overtaking::untangle(&mut script.sessions);
        script.sessions.iter_mut().for_each(ConsoleRecording::add_missing_prompt);
        if keys.has_frames {
            script.keys.ids = frame_ids::mask_ids(transcript, &mut script.sessions);
        }
        if is_ribcl {
            script.sessions.iter_mut().for_each(ConsoleRecording::split_documents);
        }
        script
    }

    /// Returns whether the client sends frames and no lines.
    pub(super) fn has_frames(&self) -> bool {
        self.keys.has_frames
    }

    fn read(self, transcript: &Transcript) -> Self {
        let mut script = Self { names_users: transcript.header.link.protocol == "tls", ..self };
        for (index, event) in transcript.events.iter().enumerate() {
            // The header is line 1.
            script.take(index + 2, event);
        }
        let is_line = transcript.header.link.protocol == "serial";
        if is_line {
            // Output of a serial line without a client is not an answer.
            script.sessions.retain(|session| !session.strokes.is_empty() || session.hung_up.is_none());
        }
        for session in &mut script.sessions {
            session.logins = login::find(session, is_line);
        }
        script
    }

    fn take(&mut self, line: usize, event: &TranscriptEvent) {
        match &event.kind {
            EventKind::Open(details) => self.open(line, event, details),
            EventKind::Close(side) => {
                let Some(session) = self.session(event.session) else { return };
                let status = event.extra.get("status").and_then(Value::as_u64);
                session.status = session.status.or(status.and_then(|status| status.try_into().ok()));
                match side {
                    Side::Agent => session.left = true,
                    Side::Device => session.hung_up = Some(session.strokes.len()),
                }
            }
            EventKind::Say { from, body } => self.add_data(line, event, *from, body),
            _ => {}
        }
    }

    fn session(&mut self, number: u32) -> Option<&mut ConsoleRecording> {
        self.sessions.iter_mut().rfind(|session| session.number == number)
    }

    fn open(&mut self, line: usize, event: &TranscriptEvent, details: &Map) {
        let user = details.get("user").and_then(Value::as_str).map(str::to_owned);
        self.sessions.push(ConsoleRecording {
            number: event.session,
            user,
            password_method: details
                .get("auth")
                .and_then(Value::as_str)
                .and_then(SshPasswordMethod::from_name),
            command: details.get("command").and_then(Value::as_str).map(str::to_owned),
            settings: details.get("line").and_then(|settings| settings.as_str()?.parse().ok()),
            keys: self.keys,
            opened: (line, event.at),
            login_time: SetupTimes::from_details(details).login,
            last_received: event.at,
            ..ConsoleRecording::default()
        });
    }

    fn add_data(&mut self, line: usize, event: &TranscriptEvent, from: Side, body: &MessageBody) {
        let Some(index) = self.sessions.iter().rposition(|session| session.number == event.session) else {
            return;
        };
        let Some(session) = self.sessions.get_mut(index) else { return };
        match (from, body) {
            (Side::Agent, MessageBody::Text(text)) => {
                let text = if self.names_users { without_users(text) } else { text.clone() };
                for (at, part) in split_at_pauses(event, text.as_bytes()) {
                    session.last_received = at;
                    session.add_input(line, &String::from_utf8_lossy(part));
                }
            }
            (Side::Agent, MessageBody::Hex(bytes)) => {
                session.last_received = event.at;
                bytes.0.iter().for_each(|byte| session.add_key(line, *byte));
            }
            (Side::Device, MessageBody::Text(text)) => {
                session.add_output(event, text.as_bytes(), self.keeps_pauses)
            }
            (Side::Device, MessageBody::Hex(bytes)) => {
                session.add_output(event, &bytes.to_lossy(), self.keeps_pauses)
            }
            (_, MessageBody::Object { .. }) => {}
        }
    }
}

/// Returns whether most of what a client has sent is several bytes at once that are no line of text.
fn sends_frames(transcript: &Transcript) -> bool {
    let (mut frames, mut others) = (0, 0);
    for event in &transcript.events {
        let EventKind::Say { from: Side::Agent, body } = &event.kind else { continue };
        match body {
            MessageBody::Text(text) if is_typed(text) => others += 1,
            MessageBody::Text(_) | MessageBody::Hex(_) => frames += 1,
            MessageBody::Object { .. } => {}
        }
    }
    frames > others
}

/// Returns whether a text is a single key, or has a line.
pub(super) fn is_typed(text: &str) -> bool {
    let is_binary = text.contains(|it: char| it.is_control() && !"\r\n\t\0\x03\x04\x08\x1b".contains(it));
    text.chars().count() == 1 || text.contains(PLACEHOLDER) || text.contains(['\r', '\n']) && !is_binary
}

/// Returns a frame as text if it is printable, and otherwise with one word for each byte. `None` is any byte.
pub(super) fn frame_text(bytes: &[Option<u8>]) -> String {
    if bytes.iter().flatten().all(|byte| matches!(byte, b' '..=b'~')) {
        return masked_text(bytes);
    }
    let words = bytes.iter().map(|byte| byte.map_or(ANY_VALUE.to_owned(), |byte| format!("{byte:#04x}")));
    Vec::from_iter(words).join(" ")
}

fn masked_text(bytes: &[Option<u8>]) -> String {
    String::from_utf8_lossy(&Vec::from_iter(bytes.iter().map(|byte| byte.unwrap_or(b'*')))).into_owned()
}

/// Masks the users in a text, so that a client may log in as another one.
fn without_users(text: &str) -> String {
    let mut masked = text.to_owned();
    for (_, range) in
        values(text.as_bytes()).into_iter().rev().filter(|(named, _)| *named == CredentialKind::User)
    {
        if text.get(range.clone()).is_some_and(|user| !user.trim().is_empty()) {
            masked.replace_range(range, PLACEHOLDER);
        }
    }
    masked
}

impl ConsoleRecording {
    /// Adds text that the client sent. Consecutive masks are the keys of one secret, with the device's own
    /// mask characters between them.
    fn add_input(&mut self, line: usize, text: &str) {
        for (index, part) in text.split(PLACEHOLDER).enumerate() {
            if index > 0 && self.strokes.last().is_none_or(|stroke| stroke.key != ReplayKey::Secret) {
                self.strokes.push(RecordedKeystroke { line, at: self.last_received, key: ReplayKey::Secret });
            }
            part.bytes().for_each(|byte| self.add_key(line, Some(byte)));
        }
    }

    fn add_key(&mut self, line: usize, byte: Option<u8>) {
        let key = match byte {
            Some(byte) => self.keys.press(byte),
            None => Some(ReplayKey::Masked),
        };
        if let Some(key) = key {
            self.strokes.push(RecordedKeystroke { line, at: self.last_received, key });
        }
    }

    fn add_output(&mut self, event: &TranscriptEvent, bytes: &[u8], keeps_pauses: bool) {
        let parts = if keeps_pauses { split_at_pauses(event, bytes) } else { vec![(event.at, bytes)] };
        for (at, bytes) in parts {
            let delay = at.saturating_sub(self.last_received);
            self.outputs.push(RecordedOutput { after: self.strokes.len(), bytes: bytes.to_vec(), delay });
        }
    }

    /// Makes each document of RIBCL an output of its own. A transcript joins them, but some clients take each record of
    /// TLS for one.
    fn split_documents(&mut self) {
        for RecordedOutput { after, mut bytes, delay } in std::mem::take(&mut self.outputs) {
            while let Some(end) = second_document(&bytes) {
                self.outputs.push(RecordedOutput { after, bytes: bytes.drain(..end).collect(), delay });
            }
            self.outputs.push(RecordedOutput { after, bytes, delay });
        }
    }

    /// Returns its command, if that is all that the client has sent, as in `ssh HOST COMMAND`.
    pub(super) fn only_command(&self) -> Option<&str> {
        self.command.as_deref().filter(|_| self.strokes.is_empty() && self.status.is_some())
    }

    /// Returns the outputs that directly follow this number of keystrokes.
    pub(super) fn outputs_after(&self, strokes: usize) -> &[RecordedOutput] {
        self.outputs_between(strokes..strokes + 1)
    }

    /// Returns the outputs that follow a number of keystrokes in this range.
    pub(super) fn outputs_between(&self, strokes: Range<usize>) -> &[RecordedOutput] {
        let [from, to] =
            [strokes.start, strokes.end].map(|limit| self.outputs.partition_point(|it| it.after < limit));
        &self.outputs[from..to]
    }

    /// Returns the unfinished last line of those outputs.
    fn last_line_between(&self, strokes: Range<usize>) -> Vec<u8> {
        let bytes = self.outputs_between(strokes).iter().flat_map(|output| output.bytes.iter().copied());
        let mut line = Vec::from_iter(bytes.rev().take_while(|byte| *byte != b'\n'));
        line.reverse();
        line
    }

    /// Returns that line as a prompt, without the blanks around it.
    pub(super) fn prompt_after(&self, strokes: Range<usize>) -> String {
        String::from_utf8_lossy(&self.last_line_between(strokes)).trim().to_owned()
    }

    /// Returns the bytes of those outputs.
    pub(super) fn output_after(&self, strokes: usize) -> Vec<u8> {
        self.outputs_after(strokes).iter().flat_map(|output| output.bytes.iter().copied()).collect()
    }

    /// Returns the keystrokes of the line that contains this one, without the line ending.
    pub(crate) fn line_around(&self, at: usize) -> Range<usize> {
        let is_enter =
            |index: &usize| self.strokes.get(*index).is_some_and(|stroke| stroke.key == ReplayKey::Enter);
        let from = (0..at).rev().find(is_enter).map_or(0, |end| end + 1);
        let to = (at..self.strokes.len()).find(is_enter).unwrap_or(self.strokes.len());
        from..to
    }

    /// Returns keystrokes as readable text.
    pub fn text(&self, strokes: Range<usize>) -> String {
        let mut bytes = Vec::new();
        for stroke in self.strokes.get(strokes).unwrap_or_default() {
            match stroke.key {
                ReplayKey::Byte(byte) => bytes.push(Some(byte)),
                ReplayKey::Secret => bytes.extend(PLACEHOLDER.bytes().map(Some)),
                ReplayKey::Masked => bytes.push(None),
                ReplayKey::Enter => {}
            }
        }
        if self.keys.has_frames { frame_text(&bytes) } else { masked_text(&bytes) }
    }

    /// Returns whether the recording ends after these keystrokes because the client disconnected. Its last
    /// input may then have been lost on the way to the recorder.
    pub(super) fn is_left_at(&self, at: usize) -> bool {
        self.left && self.hung_up.is_none() && at == self.strokes.len()
    }

    fn secrets(&self) -> impl DoubleEndedIterator<Item = usize> {
        let places = self.strokes.iter().enumerate();
        places.filter(|(_, stroke)| stroke.key == ReplayKey::Secret).map(|(at, _)| at)
    }

    /// Returns whether the device prompted for the login itself, which shows as a secret in one of the first
    /// two lines. If SSH has asked for a password already, that secret belongs to another prompt, such as that of sudo.
    pub(super) fn prompted_for_login(&self) -> bool {
        let lines_before =
            |at: usize| self.strokes.iter().take(at).filter(|stroke| stroke.key == ReplayKey::Enter).count();
        self.password_method.is_none() && self.secrets().next().is_some_and(|at| lines_before(at) < 2)
    }

    /// Returns the secret with which the client logged in: the last one, if the client sent anything after
    /// that line.
    pub(super) fn accepted_secret(&self) -> Option<usize> {
        let last = self.secrets().next_back()?;
        (self.line_around(last).end + 1 < self.strokes.len()).then_some(last)
    }

    /// Adds a prompt for the password if the recording has none. Agents wait for that prompt, but do not log it.
    fn add_missing_prompt(&mut self) {
        // `password` is the number of keystrokes before the password, and `place` is the first output after
        // them.
        let Some(password) = self.names().next().map(|name| name.end + 1) else { return };
        let place = self.outputs.partition_point(|output| output.after < password);
        // The prompt is missing if no output directly follows the name. If the login was pasted, the prompt
        // comes later, so the first two lines of the next output are searched for it too.
        let is_missing = self.outputs.get(place).is_none_or(|next| {
            let text = String::from_utf8_lossy(&next.bytes).to_lowercase();
            next.after > password && !text.lines().take(2).any(|line| line.contains("password"))
        });
        if is_missing {
            let bytes = b"\r\nPassword: ".to_vec();
            self.outputs.insert(place, RecordedOutput { after: password, bytes, delay: Duration::ZERO });
        }
    }

    /// Returns the lines with the name of a user.
    pub(super) fn names(&self) -> impl Iterator<Item = Range<usize>> {
        self.logins.iter().flat_map(RecordedLogin::names)
    }

    /// Returns the line with the name of a user to which this keystroke belongs, also as its Enter.
    pub(super) fn name_at(&self, at: usize) -> Option<Range<usize>> {
        self.names().find(|name| (name.start..=name.end).contains(&at))
    }

    /// Returns whether the input that ends after this number of keystrokes leads up to the password of a login.
    pub(super) fn is_before_password(&self, end: usize) -> bool {
        self.logins
            .iter()
            .any(|login| login.names().any(|name| (login.start + 1..=name.end + 1).contains(&end)))
    }

    /// Returns the login with which the session begins, if it has one.
    pub fn login(&self) -> Option<&RecordedLogin> {
        self.logins.first().filter(|login| login.start == 0 && !login.is_needless)
    }

    /// Cuts a session on a serial line before each further login, so that each part is like a session over a network.
    pub fn split_at_logins(self) -> Vec<Self> {
        let logins = self.logins.iter().filter(|login| login.start > 0 && !login.is_needless);
        let starts = Vec::from_iter([0].into_iter().chain(logins.map(|login| login.start)));
        let ends = starts.iter().skip(1).copied().chain([self.strokes.len()]);
        starts.iter().zip(ends).map(|(start, end)| self.part(*start..end)).collect()
    }

    /// Returns some keystrokes with their answers. The prompt before them becomes their greeting.
    fn part(&self, strokes: Range<usize>) -> Self {
        let Range { start, end } = strokes;
        let mut outputs = Vec::new();
        if start > 0 {
            outputs.push(RecordedOutput {
                after: 0,
                bytes: self.last_line_between(start..start + 1),
                delay: Duration::ZERO,
            });
        }
        for output in self.outputs_between(start + outputs.len()..end + 1) {
            outputs.push(RecordedOutput {
                after: output.after - start,
                bytes: output.bytes.clone(),
                ..*output
            });
        }

        let mut part = Self {
            strokes: self.strokes[start..end].to_vec(),
            outputs,
            logins: Vec::new(),
            hung_up: self.hung_up.filter(|_| end == self.strokes.len()).and_then(|at| at.checked_sub(start)),
            user: self.user.clone(),
            command: self.command.clone(),
            ..*self
        };
        part.logins = login::find(&part, true);
        part
    }
}

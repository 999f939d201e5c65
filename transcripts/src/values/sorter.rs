//! Follows a dialogue to see who says each word first.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use fencelab_secrets::terms::words;
use fencelab_secrets::unknown::{HarmlessWords, UnknownValue};
use fencelab_secrets::{SHORTEST, doubtful, http};
use memchr::memmem;
use serde_json::Value;

use crate::scan::searchable;
use crate::{EventKind, MessageBody, Side, TranscriptEvent};

const BACKSPACE: u8 = 0x08;
const DELETE: u8 = 0x7f;
const ESCAPE: u8 = 0x1b;
/// The number of characters that a question shows on each side of its value.
const CONTEXT_CHARS: usize = 30;
/// The ends of the prompts after which a client types its user.
const USER_PROMPTS: [&str; 5] = ["login", "login as", "user", "user name", "username"];

/// Why a value cannot simply stay.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ValueKind {
    /// The client has brought it along, and only the user knows what it is.
    Unknown,
    /// It follows the name of a secret, as in `community walnut`.
    Named,
    /// It is a long random text of the device, such as the id of a session.
    Issued,
}

/// A value that cannot simply stay. `Debug` is left out so that no log shows it.
#[derive(Clone)]
pub struct FoundValue {
    /// Why it cannot stay.
    pub kind: ValueKind,
    /// The value itself.
    pub value: UnknownValue,
    /// The part of its line around it.
    pub context: String,
}

/// A reader of one dialogue, which collects the values that cannot simply stay.
#[derive(Clone, Default)]
pub struct ValueSorter {
    /// The kept words, and those that the device has said first.
    harmless: HarmlessWords,
    /// The words in the client's own text. It may look for them in an answer.
    expected: HashSet<Vec<u8>>,
    /// All words that the client has sent, in lower case.
    sent: HashSet<Vec<u8>>,
    /// What the client has typed in each session since its last line.
    unfinished: BTreeMap<u32, Vec<u8>>,
    /// The sessions in which the device has just asked for the user.
    asking_for_user: BTreeSet<u32>,
    seen: HashSet<Vec<u8>>,
    found: Vec<FoundValue>,
}

impl ValueSorter {
    /// Takes a value for harmless, such as the plug or the value of `--keep`.
    pub fn keep(&mut self, value: &str) {
        self.harmless.keep(value.as_bytes());
    }

    /// Takes the text of the client's command or script. An id that stands there stays as the device has said it.
    pub fn expect(&mut self, source: &str) {
        let source = source.as_bytes();
        self.expected.extend(words(source).into_iter().map(|word| source[word].to_vec()));
    }

    /// Takes all that a recording shows for harmless, because the user has seen to that when it was made.
    pub fn keep_recorded(&mut self, events: &[TranscriptEvent]) {
        let mut reader = Self { harmless: std::mem::take(&mut self.harmless), ..Self::default() };
        events.iter().for_each(|event| reader.read(event));
        reader.finish();
        self.harmless = reader.harmless;
        for FoundValue { value, .. } in reader.found {
            self.harmless.keep(&value.plain);
        }
    }

    /// Returns the values of a whole dialogue.
    #[must_use]
    pub fn sort(mut self, events: &[TranscriptEvent]) -> Vec<FoundValue> {
        events.iter().for_each(|event| self.read(event));
        self.finish();
        self.found
    }

    /// Returns the values in a text outside the dialogue, such as an argument of the client.
    #[must_use]
    pub fn unknown_in(&self, text: &str) -> Vec<UnknownValue> {
        self.harmless.unknown_values(text.as_bytes())
    }

    /// Reads the next event.
    pub fn read(&mut self, event: &TranscriptEvent) {
        let session = event.session;
        match &event.kind {
            EventKind::Open(details) => {
                details.get("user").and_then(Value::as_str).into_iter().for_each(|user| self.keep(user));
                let command = details.get("command").and_then(Value::as_str).unwrap_or_default();
                self.read_request(command.as_bytes());
            }
            EventKind::Say { from, body: MessageBody::Text(text) } => {
                self.read_turn(session, *from, text.as_bytes());
            }
            EventKind::Say { from, body: MessageBody::Hex(bytes) } => {
                self.read_turn(session, *from, &searchable(bytes));
            }
            EventKind::Say { from, body: MessageBody::Object { protocol, value } } => {
                for text in texts_of(protocol, value) {
                    match from {
                        Side::Agent => self.read_request(text.as_bytes()),
                        Side::Device => self.note_said(text.as_bytes(), b""),
                    }
                }
            }
            EventKind::Close(_) => self.end_line(session),
            EventKind::Mark(mark) => mark.plug.iter().for_each(|plug| self.keep(plug)),
            EventKind::Other => {}
        }
    }

    /// Judges the lines that the client has not ended.
    pub fn finish(&mut self) {
        while let Some(session) = self.unfinished.keys().next().copied() {
            self.end_line(session);
        }
    }

    /// Returns whether the client is in the middle of a line, whose beginning may turn out to be that of a secret.
    #[must_use]
    pub fn is_in_line(&self) -> bool {
        !self.unfinished.is_empty()
    }

    /// Returns the values that were found since the last call.
    pub fn take_found(&mut self) -> Vec<FoundValue> {
        std::mem::take(&mut self.found)
    }

    fn read_turn(&mut self, session: u32, from: Side, bytes: &[u8]) {
        if from == Side::Device {
            return self.read_answer(session, bytes);
        }
        if http::starts_message(bytes) {
            return self.read_request(bytes);
        }

        let line = self.unfinished.entry(session).or_default();
        match bytes {
            [BACKSPACE | DELETE] => _ = line.pop(),
            _ => line.extend(bytes),
        }
        if bytes.ends_with(b"\r") || bytes.ends_with(b"\n") {
            self.end_line(session);
        }
    }

    fn end_line(&mut self, session: u32) {
        let Some(line) = self.unfinished.remove(&session) else { return };
        if self.asking_for_user.remove(&session) {
            self.harmless.keep(line.split(u8::is_ascii_whitespace).next().unwrap_or_default());
        }
        self.read_request(&line);
    }

    fn read_request(&mut self, message: &[u8]) {
        for (value, is_named) in doubtful_values(message) {
            if is_named && !self.harmless.contains(&value) {
                self.add(ValueKind::Named, plain(value), b"");
            }
        }
        for value in self.harmless.unknown_values(message) {
            self.add(ValueKind::Unknown, value, message);
        }
        self.sent.extend(words(message).into_iter().map(|word| message[word].to_ascii_lowercase()));
    }

    fn read_answer(&mut self, session: u32, bytes: &[u8]) {
        // A protocol without lines ends a request by answering it.
        if self.unfinished.get(&session).is_some_and(|line| !is_echo(bytes, line)) {
            self.end_line(session);
        }
        let typed = self.unfinished.get(&session).cloned().unwrap_or_default();
        if asks_for_user(bytes) {
            self.asking_for_user.insert(session);
        }

        // A certificate or a public key must stay readable.
        if typed.is_empty() && memmem::find(bytes, b"-----BEGIN").is_none() {
            for (value, is_named) in doubtful_values(bytes) {
                let is_new =
                    !self.sent.contains(&value.to_ascii_lowercase()) && !self.harmless.contains(&value);
                if is_new && !self.expected.contains(&value) {
                    self.add(if is_named { ValueKind::Named } else { ValueKind::Issued }, plain(value), b"");
                }
            }
        }
        self.note_said(bytes, &typed);
    }

    /// Takes the words of the device for harmless, unless they repeat what the client has sent or `typed`.
    fn note_said(&mut self, text: &[u8], typed: &[u8]) {
        for word in words(text).into_iter().map(|word| &text[word]).filter(|word| word.len() >= 3) {
            let is_repeated =
                self.sent.contains(&word.to_ascii_lowercase()) || memmem::find(typed, word).is_some();
            if !is_repeated && !self.harmless.contains(word) {
                self.harmless.keep(word);
            }
        }
    }

    fn add(&mut self, kind: ValueKind, value: UnknownValue, message: &[u8]) {
        if self.seen.insert(value.sent.clone()) {
            let context = context_of(&value.sent, message);
            self.found.push(FoundValue { kind, value, context });
        }
    }
}

fn plain(value: Vec<u8>) -> UnknownValue {
    UnknownValue { sent: value.clone(), plain: value }
}

/// Returns the free texts of a decoded message: the strings of SNMP, and what a program gets or prints.
fn texts_of<'a>(protocol: &str, message: &'a Value) -> Vec<&'a str> {
    let list = |name: &str| message.get(name).and_then(Value::as_array).into_iter().flatten();
    match protocol {
        "snmp" => list("vars").filter(|it| it[1] == "string").filter_map(|it| it[2].as_str()).collect(),
        "command" => {
            let streams = ["input", "stdout", "stderr"].into_iter().filter_map(|name| message.get(name));
            list("arguments").chain(streams).filter_map(Value::as_str).collect()
        }
        _ => Vec::new(),
    }
}

/// Returns each value that the review of a transcript would list, and whether it follows the name of a secret.
fn doubtful_values(message: &[u8]) -> BTreeMap<Vec<u8>, bool> {
    let mut values = BTreeMap::new();
    for (text, syntax) in http::texts(message) {
        for found in doubtful::find_values(&text, syntax) {
            *values.entry(text[found.range].to_vec()).or_default() |= found.name.is_some();
        }
    }
    values.retain(|value, _| value.len() >= SHORTEST);
    values
}

/// Returns whether a turn of the device only shows what is being typed.
fn is_echo(answer: &[u8], line: &[u8]) -> bool {
    let is_editing = answer.iter().any(|byte| [BACKSPACE, ESCAPE].contains(byte));
    let is_hidden = answer.iter().all(|byte| *byte == b'*');
    !answer.contains(&b'\n') && (is_editing || is_hidden || memmem::find(line, answer).is_some())
}

fn asks_for_user(answer: &[u8]) -> bool {
    let Some(prompt) = answer.trim_ascii_end().strip_suffix(b":") else { return false };
    let prompt = prompt.trim_ascii_end().to_ascii_lowercase();
    USER_PROMPTS.iter().any(|end| prompt.ends_with(end.as_bytes()))
}

/// Returns the part of a line around the first place of a value.
pub(super) fn context_of(value: &[u8], message: &[u8]) -> String {
    let (value, message) = (String::from_utf8_lossy(value), String::from_utf8_lossy(message));
    let Some((before, after)) = message.split_once(&*value) else { return value.into_owned() };
    let is_in_line = |sign: &char| !sign.is_control();

    let mut before = Vec::from_iter(before.chars().rev().take_while(is_in_line).take(CONTEXT_CHARS));
    before.reverse();
    let after = after.chars().take_while(is_in_line).take(CONTEXT_CHARS);
    before.into_iter().chain(value.chars()).chain(after).collect()
}

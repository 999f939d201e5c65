//! Collects all that is not understood in recordings, and tells whether the device may need it.
//!
//! Every text of a recording is read here. The place of a text only decides what happens to its unknown words.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Range;

use fencelab_base::hex;
use fencelab_secrets::terms::words;
use fencelab_transcript::{EventKind, Map, MessageBody, Side, Transcript};
use regex::bytes::{Captures, regex};
use serde_json::Value;

use super::kind::PrivateValue;
use super::named::is_name_of_pair;
use super::vocabulary::{is_common_bytes, is_numbered_by_owner, is_ordinary};
use super::words::AcceptedWords;
use super::{escapes, ipmi, snmp, streams};

/// A value with this many words is a sentence, which is replaced as a whole.
const WORDS_OF_A_SENTENCE: usize = 4;
/// Binary data has shorter runs of letters by chance.
const SHORTEST_IN_BINARY: usize = 4;
/// Data with fewer different bytes holds states, flags or a small number.
const FEWEST_DIFFERENT_BYTES: usize = 5;
/// The number of bytes that are shown on each side of a word.
const CONTEXT: usize = 40;

/// A word, a sentence or a row of bytes that is not understood.
#[derive(Clone, Debug)]
pub struct UnknownText {
    /// The text. Show it only to its owner.
    pub value: PrivateValue,
    /// Whether the device or its clients may need it.
    pub need: DeviceNeed,
    /// The file, and the line, object or resource in it.
    pub place: String,
    /// The part of the line around it, or the reason why it is listed.
    pub context: String,
}

/// Whether a text matters to the device or its clients.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum DeviceNeed {
    /// It is data that nobody interprets, so it can be replaced without a question.
    Unneeded,
    /// It may be a command, a prompt, a state or a name in the protocol, so only the user can decide.
    Possible,
}

/// Reads recordings, and keeps what it does not understand.
pub(super) struct UnknownSearch<'a> {
    accepted: &'a AcceptedWords,
    /// The words that the user has kept. A sentence that has one is not replaced as a whole.
    kept: &'a AcceptedWords,
    /// The need of what a device says. No unknown word is needed if a published description has all that are.
    answer_need: DeviceNeed,
    /// The texts, by their folded form.
    found: BTreeMap<PrivateValue, UnknownText>,
    /// The values that were read already. A crawl repeats most of them.
    seen: HashSet<(DeviceNeed, Vec<u8>)>,
    /// The words in camel case that answers have, in lower case.
    camel_case_words: HashSet<Vec<u8>>,
    pub(super) place: String,
}

impl<'a> UnknownSearch<'a> {
    pub(super) fn new(accepted: &'a AcceptedWords, kept: &'a AcceptedWords, answer_need: DeviceNeed) -> Self {
        Self {
            accepted,
            kept,
            answer_need,
            found: BTreeMap::new(),
            seen: HashSet::new(),
            camel_case_words: HashSet::new(),
            place: String::new(),
        }
    }

    pub(super) fn finish(mut self) -> Vec<UnknownText> {
        // A word is replaced in either case, so `virtualmachine` would take the name `VirtualMachine` with it.
        for word in self.camel_case_words {
            let value = PrivateValue::Word(word);
            if let Some(text) = self.found.get_mut(&value)
                && text.value == value
            {
                text.need = text.need.max(self.answer_need);
            }
        }
        self.found.into_values().collect()
    }

    pub(super) fn need_of(&self, side: Side) -> DeviceNeed {
        if side == Side::Agent { DeviceNeed::Possible } else { self.answer_need }
    }

    /// Notes an unknown text. Of several places, the first one with the highest need is kept.
    fn add(&mut self, value: PrivateValue, need: DeviceNeed, context: &[u8]) {
        let folded = value.folded();
        if self.found.get(&folded).is_none_or(|earlier| earlier.need < need) {
            let context = String::from_utf8_lossy(context).trim().to_owned();
            self.found.insert(folded, UnknownText { value, need, place: self.place.clone(), context });
        }
    }

    /// Returns the places of the unknown words in a text without escapes.
    fn unknown_words(&self, text: &[u8]) -> Vec<Range<usize>> {
        // Times and object identifiers are understood, however many digits they have.
        let time_pattern =
            regex!(r"(?i-u)\b(?:\d{4}-\d\d-\d\dT)?\d\d:\d\d:\d\d(?:\.\d{1,9})?Z?\b|\b1\.3\.6\.1(?:\.\d+)+\b");
        // A dump such as `6d 61 69 6c` is unknown if its bytes spell an unknown word.
        let dump_pattern = regex!(r"(?i-u)\b[0-9a-f]{2}(?: [0-9a-f]{2}){3,}\b");
        // Telephone numbers and coordinates consist of numbers that are small enough to be understood.
        let grouped_number_pattern = regex!(
            r"(?i-u)(?:\+\d{1,3} |\(\d{2,5}\) ?)\d{2,5}(?:[ /-]\d{2,5}){1,3}\b|\b\d{1,2}\.\d{4,}, ?-?\d{1,3}\.\d{4,}\b"
        );
        let mut plain = text.to_vec();
        time_pattern.find_iter(text).for_each(|time| plain[time.range()].fill(b' '));
        let mut unknown = self.accepted.unknown_words(&plain);
        let spells_word = |dump: &regex::bytes::Match<'_>| {
            let digits: Vec<u8> = dump.as_bytes().iter().copied().filter(|byte| *byte != b' ').collect();
            !self.accepted.has_word(&digits)
                && !self.words_in_binary(&hex::decode(&digits).unwrap_or_default()).is_empty()
        };
        for number in grouped_number_pattern.find_iter(&plain) {
            let parts = words(number.as_bytes());
            if let (Some(first), Some(last)) = (parts.first(), parts.last())
                && !self.accepted.has_any_word_of(number.as_bytes())
            {
                unknown.push(number.start() + first.start..number.start() + last.end);
            }
        }
        unknown.extend(dump_pattern.find_iter(text).filter(spells_word).map(|dump| dump.range()));
        unknown
    }

    /// Reads a text word by word.
    pub(super) fn read_words(&mut self, text: &[u8], need: DeviceNeed) {
        let text = escapes::decoded(text);
        for range in self.unknown_words(&text) {
            let word = &text[range.clone()];
            // A client takes a long number from an answer or from its user, so any other number works as well.
            let is_number = word.iter().all(u8::is_ascii_digit)
                || word.len() >= 12 && word.iter().all(u8::is_ascii_hexdigit);
            let is_in_line = |byte: &&u8| !b"\r\n".contains(byte);
            let before = text[..range.start].iter().rev().take(CONTEXT).take_while(is_in_line).count();
            let after = text[range.end..].iter().take(CONTEXT).take_while(is_in_line).count();
            let need = if is_number { DeviceNeed::Unneeded } else { need };
            self.add(PrivateValue::Word(word.to_vec()), need, &text[range.start - before..range.end + after]);
        }
    }

    /// Reads the value of a field. A sentence with an unknown word counts as a whole, because its other words tell as much.
    pub(super) fn read_value(&mut self, text: &[u8], need: DeviceNeed) {
        if !self.seen.insert((need, text.to_vec())) {
            return;
        }
        let is_sentence =
            text.split(|byte| *byte == b' ').filter(|word| !word.is_empty()).count() >= WORDS_OF_A_SENTENCE;
        if need == DeviceNeed::Unneeded && is_sentence && !self.kept.has_any_word_of(text) {
            let text = escapes::decoded(text);
            if !self.unknown_words(&text).is_empty() {
                self.add_whole(&text);
            }
        } else {
            self.read_words(text, need);
        }
    }

    /// Reads a value whose meaning is not known. It may be a password, so only the words of factory settings stay.
    pub(super) fn read_free_text(&mut self, text: &[u8]) {
        let plain = escapes::decoded(text);
        let is_plain = |word: Range<usize>| {
            let word = &plain[word];
            word.len() <= 2
                || self.accepted.has_word(word)
                || is_ordinary(word) && !is_numbered_by_owner(word)
        };
        if words(&plain).into_iter().all(is_plain) || self.kept.has_any_word_of(&plain) {
            self.read_words(text, DeviceNeed::Unneeded);
        } else {
            self.add_whole(&plain);
        }
    }

    /// Notes a text from its first word to its last as one value.
    fn add_whole(&mut self, text: &[u8]) {
        let words = words(text);
        if let (Some(first), Some(last)) = (words.first(), words.last()) {
            self.add(PrivateValue::Word(text[first.start..last.end].to_vec()), DeviceNeed::Unneeded, b"");
        }
    }

    /// Returns the runs of letters and digits in binary data that are long enough to be words, and are not understood.
    fn words_in_binary<'b>(&self, bytes: &'b [u8]) -> Vec<&'b [u8]> {
        let is_unknown = |run: &&[u8]| {
            run.len() >= SHORTEST_IN_BINARY
                && run.iter().any(u8::is_ascii_alphabetic)
                && !self.accepted.unknown_words(run).is_empty()
        };
        bytes.split(|byte| !byte.is_ascii_alphanumeric()).filter(is_unknown).collect()
    }

    /// Reads the texts within binary data whose other fields are defined by a standard.
    pub(super) fn read_binary(&mut self, bytes: &[u8]) {
        for word in self.words_in_binary(bytes) {
            self.add(PrivateValue::Word(word.to_vec()), DeviceNeed::Unneeded, b"");
        }
    }

    /// Reads binary data of which nothing is known.
    pub(super) fn read_opaque(&mut self, bytes: &[u8]) {
        if self.accepted.has_bytes(bytes) {
            return;
        }
        if bytes.iter().collect::<BTreeSet<_>>().len() >= FEWEST_DIFFERENT_BYTES && !is_common_bytes(bytes) {
            self.add(PrivateValue::Bytes(bytes.to_vec()), DeviceNeed::Unneeded, b"");
        } else {
            self.read_binary(bytes);
        }
    }

    /// Reads what a device answers. Clients look for the names in JSON and XML, but only for some of the values.
    pub(super) fn read_answer(&mut self, text: &[u8]) {
        let json_pattern = regex!(r#"(?is-u)"((?:[^"\\]|\\.)*)"(\s*:)?"#);
        let xml_pattern = regex!(r#"(?i-u)<([\w:.-]+)(?:\s[^<>]*)?>([^<>]+)</|([\w:.-]+)\s*=\s*"([^"<>]*)""#);
        let end_of_element_pattern = regex!(r"(?i-u)</\w[\w:.-]*>|/>");
        let read_by_clients_pattern =
            regex!("(?i-u)state|status|power|result|error|message|action|xmlns|script$");
        // A client builds its requests from a schema, so every word in it may matter.
        let schema_pattern = regex!(r"(?i-u)<(?:\w+:)?(?:definitions|schema)\s[^<>]*xmlns");
        let is_camel_case = |word: &&[u8]| {
            word.windows(2).any(|pair| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase())
        };
        let all_words = words(text).into_iter().map(|word| &text[word]);
        self.camel_case_words.extend(all_words.filter(is_camel_case).map(<[u8]>::to_ascii_lowercase));

        // Find the values of JSON or XML, each with its name.
        let mut values = Vec::new();
        if text.trim_ascii_start().starts_with(b"{") || text.trim_ascii_start().starts_with(b"[") {
            let mut name: &[u8] = b"";
            for found in json_pattern.captures_iter(text) {
                let Some(string) = found.get(1) else { continue };
                let is_name = found.get(2).is_some();
                if is_name {
                    name = string.as_bytes();
                }
                // A name such as `org.example.label` is a key of a table.
                if !is_name || name.iter().any(|byte| b"./".contains(byte)) {
                    values.push((name, string.range()));
                }
            }
        } else if end_of_element_pattern.is_match(text) && !schema_pattern.is_match(text) {
            let is_value = |found: &Captures<'_>| {
                found.get(0).is_some_and(|whole| !is_name_of_pair(&text[whole.end()..]))
            };
            for found in xml_pattern.captures_iter(text).filter(is_value) {
                let pair = found.get(1).zip(found.get(2)).or(found.get(3).zip(found.get(4)));
                if let Some((name, value)) = pair {
                    values.push((name.as_bytes(), value.range()));
                }
            }
        }

        // The values that no client interprets are read as data. All the rest may be needed.
        let mut rest = text.to_vec();
        for (_, value) in values.into_iter().filter(|(name, _)| !read_by_clients_pattern.is_match(name)) {
            self.read_value(&text[value.clone()], DeviceNeed::Unneeded);
            rest[value].fill(b' ');
        }
        self.read_words(&rest, self.answer_need);
    }

    /// Reads the resources of a crawl. The emulated service needs only terms of Redfish, and the states and types of resets.
    pub(super) fn read_crawl(&mut self, file: &str, crawl: &Value) {
        let Some(resources) = crawl.as_object() else { return self.read_json("", crawl) };
        for (address, resource) in resources {
            self.place = format!("{file}, {address}");
            self.read_words(address.as_bytes(), DeviceNeed::Unneeded);
            self.read_json("", resource);
        }
    }

    /// Reads the value of the member `name`.
    pub(super) fn read_json(&mut self, name: &str, value: &Value) {
        match value {
            Value::Object(members) => self.read_members(members),
            Value::Array(items) => items.iter().for_each(|item| self.read_json(name, item)),
            Value::String(text) => {
                let is_needed = matches!(name, "PowerState" | "ResetType@Redfish.AllowableValues");
                self.read_value(
                    text.as_bytes(),
                    if is_needed { DeviceNeed::Possible } else { DeviceNeed::Unneeded },
                );
            }
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }

    fn read_members(&mut self, members: &Map) {
        members.iter().for_each(|(name, value)| self.read_member(name, value));
    }

    pub(super) fn read_member(&mut self, name: &str, value: &Value) {
        self.read_value(name.as_bytes(), DeviceNeed::Unneeded);
        self.read_json(name, value);
    }

    pub(super) fn read_transcript(&mut self, file: &str, transcript: &Transcript) {
        let header = &transcript.header;
        self.place = format!("{file}:1");
        let speaker = header.speaker.as_ref();
        // The name of the client becomes that of the device's agent.
        if let Some(speaker) = speaker {
            self.read_words(speaker.name.as_bytes(), self.answer_need);
        }
        for name in [&header.link.protocol, &header.link.transport] {
            self.read_words(name.as_bytes(), self.answer_need);
        }
        let version = speaker.and_then(|speaker| speaker.version.as_ref());
        let texts = [&header.captured, &header.by, &header.provenance].into_iter().flatten();
        for text in texts.chain(version).chain(&header.redacted) {
            self.read_words(text.as_bytes(), DeviceNeed::Unneeded);
        }
        if let Some(speaker) = speaker {
            self.read_members(&speaker.extra);
        }
        // Tests call the agent with the recorded options, so their names must not be replaced unasked.
        let call = header.extra.get("call").and_then(Value::as_object);
        let lists = call.into_iter().flat_map(|call| call.values()).filter_map(Value::as_array);
        for word in lists.flatten().filter_map(Value::as_str) {
            let name = word.split_once('=').map(|(name, _)| name).or(word.starts_with("--").then_some(word));
            self.read_words(name.unwrap_or_default().as_bytes(), self.answer_need);
        }
        for extra in [&header.extra, &header.device.extra, &header.link.extra] {
            self.read_members(extra);
        }
        for (index, event) in transcript.events.iter().enumerate() {
            self.place = format!("{file}:{}", index + 2);
            self.read_members(&event.extra);
            self.read_event(&event.kind);
        }
        streams::search(self, file, &transcript.events);
        snmp::search(self, file, &transcript.events);
        ipmi::search(self, file, &transcript.events);
    }

    /// Reads all of an event but the turns of streams, the variables of SNMP and the data of IPMI.
    fn read_event(&mut self, kind: &EventKind) {
        match kind {
            EventKind::Open(details) => {
                for (name, value) in details {
                    match (name.as_str(), value.as_str()) {
                        ("engine", Some(id)) if let Some(id) = snmp::bytes(id) => self.read_binary(&id),
                        ("command" | "subsystem", Some(text)) => {
                            self.read_words(text.as_bytes(), DeviceNeed::Possible)
                        }
                        _ => self.read_member(name, value),
                    }
                }
            }
            EventKind::Mark(mark) => {
                for text in [&mark.action, &mark.plug].into_iter().flatten().chain([&mark.phase]) {
                    self.read_words(text.as_bytes(), DeviceNeed::Unneeded);
                }
                self.read_members(&mark.before);
                self.read_members(&mark.after);
            }
            EventKind::Say { from, body: MessageBody::Object { protocol, value } } => {
                self.read_value(protocol.as_bytes(), DeviceNeed::Unneeded);
                let Some(members) = value.as_object() else { return self.read_json("", value) };
                for (name, value) in members {
                    match (protocol.as_str(), name.as_str(), value) {
                        ("snmp", "vars", Value::Array(_)) => {}
                        ("ipmi" | "rmcp+" | "asf", "data", Value::String(data))
                            if snmp::bytes(data).is_some() => {}
                        ("command", "stdout" | "stderr", Value::String(text)) => {
                            self.read_answer(text.as_bytes())
                        }
                        ("command", "program" | "arguments" | "input", _) => self.read_call(value, *from),
                        ("command", "variables", Value::Object(variables)) => {
                            variables
                                .keys()
                                .for_each(|name| self.read_words(name.as_bytes(), DeviceNeed::Possible));
                            self.read_members(variables);
                        }
                        _ => self.read_member(name, value),
                    }
                }
            }
            EventKind::Say { .. } | EventKind::Close(_) | EventKind::Other => {}
        }
    }

    fn read_call(&mut self, part: &Value, from: Side) {
        match part {
            Value::String(text) => self.read_words(text.as_bytes(), self.need_of(from)),
            Value::Array(arguments) if arguments.iter().all(Value::is_string) => {
                let arguments: Vec<&str> = arguments.iter().filter_map(Value::as_str).collect();
                // Two blanks keep arguments such as `4b 65` from being read as one dump of bytes.
                self.read_words(arguments.join("  ").as_bytes(), self.need_of(from));
            }
            _ => self.read_json("", part),
        }
    }
}

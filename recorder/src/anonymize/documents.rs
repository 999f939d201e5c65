//! Surveys whole transcripts, and replaces the private values in transcripts and JSON documents.
//!
//! The header, the marks and plain JSON are handled here. Streams, SNMP and IPMI are passed to the modules that know them.

use std::collections::HashMap;

use fencelab_secrets::http;
use fencelab_transcript::{EventKind, Map, MessageBody, Side, Transcript};
use serde_json::Value;

use super::kind::PrivateKind;
use super::survey::PrivacySurvey;
use super::table::ReplacementTable;
use super::words::is_understood;
use super::{ipmi, snmp, streams};

impl PrivacySurvey {
    /// Collects the private values of a transcript.
    pub(super) fn read_transcript(&mut self, file: &str, transcript: &Transcript) {
        let header = &transcript.header;
        file.clone_into(&mut self.place);
        self.read_json(&Value::Object(header.extra.clone()));
        self.read_shapes("", header.provenance.as_deref().unwrap_or_default().as_bytes());
        for (index, event) in transcript.events.iter().enumerate() {
            // The header is line 1.
            self.place = format!("{file}:{}", index + 2);
            if !event.extra.is_empty() {
                self.read_json(&Value::Object(event.extra.clone()));
            }
            match &event.kind {
                EventKind::Open(details) => self.read_session(details),
                EventKind::Mark(mark) => {
                    let plugs = mark.plug.iter().chain(mark.before.keys()).chain(mark.after.keys());
                    plugs.for_each(|plug| self.add_plug(plug.as_bytes()));
                }
                EventKind::Say { body: MessageBody::Object { protocol, value }, .. } => {
                    match protocol.as_str() {
                        "command" => self.read_call(value),
                        "snmp" | "ipmi" | "rmcp+" | "asf" => {}
                        _ => self.read_json(value),
                    }
                }
                _ => {}
            }
        }
        self.read_fixed_words(transcript);
        streams::survey(self, file, &transcript.events);
        snmp::survey(self, file, &transcript.events);
        ipmi::survey(self, file, &transcript.events);
    }

    /// Notes the words that belong to the device even if a user has the same name, as a factory account often has.
    fn read_fixed_words(&mut self, transcript: &Transcript) {
        // Over SSH, the client has logged in before the device greets it.
        let mut has_logged_in = transcript.header.link.protocol == "ssh";
        for event in &transcript.events {
            let EventKind::Say { from, body: MessageBody::Text(text) } = &event.kind else { continue };
            let fixed = match from {
                Side::Agent if http::starts_message(text.as_bytes()) => text.split([' ', '?', ';']).nth(1),
                Side::Device if !has_logged_in => Some(text.as_str()),
                Side::Device => bare_prompt(text),
                Side::Agent => None,
            };
            has_logged_in |= *from == Side::Agent;
            let words =
                fixed.into_iter().flat_map(|text| text.split(|letter: char| !letter.is_alphanumeric()));
            self.fixed_words.extend(words.map(|word| word.to_lowercase().into_bytes()));
        }
    }

    /// Reads the call of a program, or its answer.
    fn read_call(&mut self, call: &Value) {
        self.has_dialogues = true;
        self.read_json(&call["variables"]);
        let arguments = call["arguments"].as_array().into_iter().flatten();
        let texts = arguments.chain(["input", "stdout", "stderr"].map(|name| &call[name]));
        texts.filter_map(Value::as_str).for_each(|text| self.read_text(text.as_bytes()));
    }

    /// Reads the details of the event that opens a session.
    fn read_session(&mut self, details: &Map) {
        for (name, text) in
            details.iter().filter_map(|(name, value)| Some((name, value.as_str()?.as_bytes())))
        {
            match name.as_str() {
                "user" => self.add(PrivateKind::User, text),
                "address" | "host" => {
                    self.add(PrivateKind::Host, text.split(|byte| *byte == b':').next().unwrap_or(text))
                }
                "context" => self.add(PrivateKind::Name, text),
                "engine" => {
                    if let Some(bytes) = fencelab_base::hex::decode(text) {
                        snmp::read_engine(self, &bytes);
                    }
                }
                _ => {}
            }
            self.read_shapes(name, text);
        }
    }
}

impl ReplacementTable {
    /// Replaces the private values in all fields of a transcript, except for the device and the licence.
    pub(super) fn replace_transcript(&self, transcript: &mut Transcript) {
        let mut replacer = JsonReplacer { table: self, known: HashMap::new() };
        // The second search knows no protocols, so what it has found is replaced in the fields as they are written.
        let has_spellings = self.entries().iter().any(|entry| entry.kind == PrivateKind::Spelling);
        let header = &mut transcript.header;
        header.provenance = header.provenance.as_deref().map(|text| replacer.text(text));
        replacer.replace_name(&mut header.link.protocol);
        replacer.replace_name(&mut header.link.transport);
        for name in header.redacted.iter_mut().chain(&mut header.by).chain(&mut header.captured) {
            replacer.replace_name(name);
        }
        if let Some(speaker) = &mut header.speaker {
            if let Some(version) = &mut speaker.version {
                *version = replacer.text(version);
            }
            speaker.name = replacer.text(&speaker.name);
            replacer.replace_fields(&mut speaker.extra, |_, _| false);
        }
        for extra in [&mut header.extra, &mut header.device.extra, &mut header.link.extra] {
            replacer.replace_fields(extra, |_, _| false);
        }

        for event in &mut transcript.events {
            replacer.replace_fields(&mut event.extra, |_, _| false);
            match &mut event.kind {
                EventKind::Open(details) => {
                    if let Some(id) = details.get_mut("engine") {
                        snmp::replace_engine(self, id);
                    }
                    let is_done = |name: &str, id: &Value| name == "engine" && is_hex(id) && !has_spellings;
                    replacer.replace_fields(details, is_done);
                }
                EventKind::Mark(mark) => {
                    mark.plug = mark.plug.as_deref().map(|plug| replacer.text(plug));
                    if let Some(action) = &mut mark.action {
                        replacer.replace_name(action);
                    }
                    replacer.replace_name(&mut mark.phase);
                    replacer.replace_members(&mut mark.before);
                    replacer.replace_members(&mut mark.after);
                }
                EventKind::Say { body: MessageBody::Object { protocol, value }, .. } => {
                    replacer.replace_name(protocol);
                    let is_left_to_protocol = |name: &str, value: &Value| match (protocol.as_str(), name) {
                        _ if has_spellings => false,
                        ("snmp", "vars") => value.is_array(),
                        ("ipmi" | "rmcp+" | "asf", "data") => is_hex(value),
                        _ => value.is_number(),
                    };
                    match value {
                        Value::Object(fields) => replacer.replace_fields(fields, is_left_to_protocol),
                        other => replacer.replace(other),
                    }
                }
                _ => {}
            }
        }

        // The bodies that were left out above are replaced by the modules that know their protocols.
        snmp::replace(self, &mut transcript.events);
        ipmi::replace(self, &mut transcript.events);
        streams::replace(self, &mut transcript.events);
    }

    /// Replaces the private values in a JSON document, also in the names of its members.
    pub(super) fn replace_json(&self, document: &mut Value) {
        JsonReplacer { table: self, known: HashMap::new() }.replace(document);
    }
}

fn is_hex(value: &Value) -> bool {
    value.as_str().and_then(snmp::bytes).is_some()
}

/// A table with the results for the texts that it has seen, because a document repeats most of them.
struct JsonReplacer<'a> {
    table: &'a ReplacementTable,
    known: HashMap<String, String>,
}

impl JsonReplacer<'_> {
    fn text(&mut self, text: &str) -> String {
        self.known.entry(text.to_owned()).or_insert_with(|| self.table.replace_text(text)).clone()
    }

    fn replace(&mut self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.text(text),
            Value::Number(number) => {
                let digits = number.to_string();
                let new = self.text(&digits);
                if new != digits
                    && let Ok(new) = new.parse()
                {
                    *number = new;
                }
            }
            Value::Array(items) => items.iter_mut().for_each(|item| self.replace(item)),
            Value::Object(members) => self.replace_members(members),
            Value::Null | Value::Bool(_) => {}
        }
    }

    /// Replaces a word of the format, such as the name of a field. It stays if an outlet happens to have the same name.
    fn replace_name(&mut self, name: &mut String) {
        let new = self.text(name);
        if new != *name && !is_understood(name) {
            *name = new;
        }
    }

    /// Replaces the fields of the format. The values for which `is_left` holds stay as they are.
    fn replace_fields(&mut self, fields: &mut Map, is_left: impl Fn(&str, &Value) -> bool) {
        for (mut name, mut value) in std::mem::take(fields) {
            if !is_left(&name, &value) {
                self.replace(&mut value);
            }
            self.replace_name(&mut name);
            fields.insert(name, value);
        }
    }

    /// Replaces the members of an object of data. Unlike the fields of the format, they may have private names of any kind.
    fn replace_members(&mut self, members: &mut Map) {
        for (name, mut value) in std::mem::take(members) {
            self.replace(&mut value);
            members.insert(self.text(&name), value);
        }
    }
}

/// Returns the word of a prompt such as `apc>` at the end of a turn. Clients wait for that word, whoever has logged in.
fn bare_prompt(turn: &str) -> Option<&str> {
    let line = turn.rsplit(['\r', '\n']).next()?.trim_end();
    let word =
        line.strip_suffix(['>', '#', '$', '%', ':'])?.trim_matches(|sign: char| !sign.is_alphanumeric());
    (!word.contains([' ', '@'])).then_some(word)
}

//! Masks the values that a sorter has found.

use std::ops::Range;

use fencelab_secrets::{PrefixMap, http};
use serde_json::Value;

use super::sorter::{FoundValue, ValueKind};
use super::unanswered::numbered_mask;
use crate::joined::{LineJoiner, SecretParts};
use crate::redact::{Redactor, body_from_bytes};
use crate::scan::searchable;
use crate::{EventKind, MessageBody, TranscriptEvent};

/// The name under which a redactor knows a value that has no answer. It stands for a value whose hashes need no search.
const UNANSWERED: &str = "token";

/// A masker of secrets, of unanswered values, and of the random texts of the device.
#[derive(Clone, Default)]
pub struct ValueMasker {
    replacements: Replacements,
    /// It masks the secrets, and each unanswered value that occurs in another encoding than the one that was sent.
    redactor: Redactor,
}

impl ValueMasker {
    /// Masks a value as a secret. A random text of the device becomes digits, because the client may parse it.
    pub fn add_secret(&mut self, found: &FoundValue) {
        if found.kind == ValueKind::Issued {
            return self.replacements.add(&found.value.sent, stand_in(&found.value.sent));
        }
        for form in [&found.value.plain, &found.value.sent] {
            self.redactor.add_secret("secret", form);
        }
    }

    /// Masks a value as the question with this number.
    pub fn add_question(&mut self, found: &FoundValue, number: u32) {
        self.replacements.add(&found.value.sent, numbered_mask(number));
        self.redactor.add_secret(UNANSWERED, &found.value.plain);
    }

    /// Returns a redactor that masks the same values in other texts.
    #[must_use]
    pub fn redactor(&self) -> &Redactor {
        &self.redactor
    }

    /// Masks these events. A value that was typed key by key must be in them as a whole.
    pub fn mask(&mut self, events: &mut Vec<TranscriptEvent>) {
        self.replacements.apply(events);
        if !self.redactor.scan().is_empty() {
            self.redactor.clean_all(events);
        }
    }
}

/// Returns digits that are valid wherever the value was, in hex or in base64. They depend only on the value, so that the
/// recordings of one device agree. The checksum is too short to reveal a long random text.
fn stand_in(value: &[u8]) -> String {
    let checksum = value.iter().fold(0_u32, |sum, byte| sum.wrapping_mul(31).wrapping_add((*byte).into()));
    format!("{checksum:0width$}", width = value.len())
}

/// Texts that are replaced wherever they stand, each with its replacement.
#[derive(Clone, Default)]
pub(super) struct Replacements(PrefixMap<String>);

impl Replacements {
    pub(super) fn add(&mut self, old: &[u8], new: String) {
        self.0.add(old.to_vec(), new);
    }

    pub(super) fn apply(&self, events: &mut Vec<TranscriptEvent>) {
        if self.0.is_empty() {
            return;
        }
        let mut parts = SecretParts::default();
        for line in LineJoiner::join_all(events) {
            parts.add_replacements(&line, &|text| self.find(text));
        }
        let mut numbers = 0..;
        events.retain_mut(|event| numbers.next().is_some_and(|number| parts.mask(number, event)));
        events.iter_mut().for_each(|event| self.apply_to_event(event));
    }

    fn apply_to_event(&self, event: &mut TranscriptEvent) {
        match &mut event.kind {
            EventKind::Open(details) => details.values_mut().for_each(|value| self.apply_to_value(value)),
            EventKind::Say { body: MessageBody::Object { value, .. }, .. } => self.apply_to_value(value),
            EventKind::Say { body, .. } => self.apply_to_turn(body),
            EventKind::Mark(_) | EventKind::Close(_) | EventKind::Other => {}
        }
    }

    fn apply_to_turn(&self, body: &mut MessageBody) {
        let content = match body {
            MessageBody::Text(text) => text.clone().into_bytes(),
            MessageBody::Hex(bytes) if bytes.is_redacted() => {
                for (range, new) in self.find(&searchable(bytes)).into_iter().rev() {
                    bytes.0.splice(range, new.bytes().map(Some));
                }
                return;
            }
            MessageBody::Hex(bytes) => bytes.to_lossy(),
            MessageBody::Object { .. } => return,
        };
        let changed = http::rewrite(&content, &|text| self.replace(text));
        if changed != content {
            *body = body_from_bytes(changed);
        }
    }

    fn apply_to_value(&self, value: &mut Value) {
        match value {
            Value::String(text) => {
                *text = String::from_utf8_lossy(&self.replace(text.as_bytes())).into_owned()
            }
            Value::Array(list) => list.iter_mut().for_each(|item| self.apply_to_value(item)),
            Value::Object(map) => map.values_mut().for_each(|item| self.apply_to_value(item)),
            _ => {}
        }
    }

    fn replace(&self, text: &[u8]) -> Vec<u8> {
        let mut replaced = Vec::with_capacity(text.len());
        let mut copied_until = 0;
        for (range, new) in self.find(text) {
            replaced.extend(&text[copied_until..range.start]);
            replaced.extend(new.bytes());
            copied_until = range.end;
        }
        replaced.extend(&text[copied_until..]);
        replaced
    }

    /// Returns the longest text at each place, with its replacement.
    fn find(&self, text: &[u8]) -> Vec<(Range<usize>, String)> {
        let mut found = Vec::new();
        let mut at = 0;
        while let Some(start) = text[at..].first_chunk() {
            if self.0.may_begin_with(*start)
                && let [(old, [.., new]), ..] = self.0.prefixes_of(text[at..].iter().copied())[..]
            {
                found.push((at..at + old.len(), new.clone()));
                at += old.len();
            } else {
                at += 1;
            }
        }
        found
    }
}

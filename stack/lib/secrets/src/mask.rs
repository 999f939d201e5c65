//! Replaces secrets by a placeholder.

use std::cell::LazyCell;
use std::ops::Range;

use crate::fields::{FieldFinder, SEPARATORS, SensitiveField};
use crate::names::NameKind;
use crate::{KnownSecrets, position, tail};

/// What replaces a secret. Its width is fixed, so that the length of the secret does not show.
pub const PLACEHOLDER: &str = "********";

/// A range of a text to mask.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct MaskEdit {
    /// The bytes to replace.
    pub range: Range<usize>,
    /// Whether the placeholder needs quotes, because it replaces a number of JSON.
    pub needs_quotes: bool,
}

/// A masker of the secrets that it knows, and of the values whose names mark them as secrets.
///
/// To mask a value everywhere, [`learn`](Self::learn) from all texts before masking the first one.
#[derive(Clone, Debug, Default)]
pub struct SecretMasker {
    /// The secrets that were given or learnt.
    pub known: KnownSecrets,
}

impl SecretMasker {
    /// Remembers the named secrets of a text.
    pub fn learn(&mut self, text: &[u8], finder: FieldFinder<'_>) {
        for field in finder.find(text) {
            // What follows a known password in its field is the rest of a request, and no new secret.
            if self.known_start(text, &field).is_some() {
                continue;
            }
            for secret in field.secrets() {
                self.known.add(&field.name, &secret);
            }
        }
    }

    /// Returns what to mask, in order and without overlaps. Without a finder, only known secrets are masked.
    #[must_use]
    pub fn edits(&self, text: &[u8], finder: Option<FieldFinder<'_>>) -> Vec<MaskEdit> {
        let fields = finder.map(|finder| finder.find(text)).unwrap_or_default();
        let named = fields.into_iter().filter(|field| field.is_secret() && !field.is_masked());
        let named = named.map(|field| MaskEdit {
            range: self.known_start(text, &field).unwrap_or(field.range),
            needs_quotes: field.is_number,
        });

        // A known secret inside a number of JSON is masked together with the whole number.
        let numbers = LazyCell::new(|| json_numbers(text));
        let known = self.known.find(text).into_iter().map(|range| {
            // The numbers are sorted, so only the first that does not end before the secret can contain it.
            let number = numbers.as_slice().get(numbers.partition_point(|number| number.end < range.end));
            match number.filter(|number| number.start <= range.start) {
                Some(number) => MaskEdit { range: number.clone(), needs_quotes: true },
                None => MaskEdit { range, needs_quotes: false },
            }
        });

        // Widen the edits to whole characters, and merge those that overlap.
        let mut found: Vec<MaskEdit> = named.chain(known).collect();
        found.sort_by_key(|edit| edit.range.start);
        let utf_8 = if found.is_empty() { None } else { std::str::from_utf8(text).ok() };
        let mut edits: Vec<MaskEdit> = Vec::new();
        for mut edit in found {
            if let Some(text) = utf_8 {
                edit.range =
                    text.floor_char_boundary(edit.range.start)..text.ceil_char_boundary(edit.range.end);
            }
            match edits.last_mut() {
                Some(last) if edit.range.start < last.range.end => {
                    last.range.end = last.range.end.max(edit.range.end)
                }
                _ => edits.push(edit),
            }
        }
        edits
    }

    /// Returns the known password at the start of a field whose value goes on after it, as in `pass=calvin,off,3`.
    fn known_start(&self, text: &[u8], field: &SensitiveField) -> Option<Range<usize>> {
        let value = &text[field.range.clone()];
        let is_separator = |byte: &u8| SEPARATORS.contains(byte);
        if field.kind != NameKind::Password || !field.is_unquoted || !value.iter().any(is_separator) {
            return None;
        }
        let end =
            self.known.find(value).iter().filter(|found| found.start == 0).map(|found| found.end).max()?;
        value.get(end).is_some_and(is_separator).then(|| field.range.start..field.range.start + end)
    }

    /// Returns a text without its secrets. Use [`http::mask`](crate::http::mask) for messages with a length.
    #[must_use]
    pub fn mask(&self, text: &str, finder: Option<FieldFinder<'_>>) -> String {
        let masked = apply(text.as_bytes(), &self.edits(text.as_bytes(), finder), PLACEHOLDER);
        String::from_utf8_lossy(&masked).into_owned()
    }
}

/// Returns where the numbers of a text of JSON are. A mask without quotes in one of them would make the text invalid.
fn json_numbers(text: &[u8]) -> Vec<Range<usize>> {
    let mut numbers = Vec::new();
    let is_json = matches!(text.trim_ascii_start().first(), Some(b'{' | b'['));
    let mut is_in_string = false;
    let mut at = 0;
    while is_json && let Some(byte) = text.get(at) {
        let start = at;
        at += 1;
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => at += 1,
            b'-' | b'0'..=b'9' if !is_in_string => {
                at = position(text, at, |byte| !byte.is_ascii_digit() && !b"+-.Ee".contains(&byte));
                if matches!(tail(text, at).trim_ascii_start().first(), Some(b',' | b']' | b'}')) {
                    numbers.push(start..at);
                }
            }
            _ => {}
        }
    }
    numbers
}

/// Returns a text with a placeholder for each of the edits that [`SecretMasker::edits`] returned for it.
#[must_use]
pub fn apply(text: &[u8], edits: &[MaskEdit], placeholder: &str) -> Vec<u8> {
    let mut masked = Vec::with_capacity(text.len());
    let mut copied_until = 0;
    for edit in edits {
        let quote = if edit.needs_quotes { "\"" } else { "" };
        masked.extend_from_slice(text.get(copied_until..edit.range.start).unwrap_or_default());
        masked.extend([quote, placeholder, quote].concat().bytes());
        copied_until = edit.range.end;
    }
    masked.extend_from_slice(tail(text, copied_until));
    masked
}

//! Replaces secrets by a placeholder.

use std::ops::Range;

use crate::KnownSecrets;
use crate::fields::{FieldFinder, SEPARATORS, SensitiveField};
use crate::names::NameKind;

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
        let known = self.known.find(text).into_iter().map(|range| MaskEdit { range, needs_quotes: false });
        let mut found: Vec<MaskEdit> = named.chain(known).collect();
        found.sort_by_key(|edit| edit.range.start);
        let utf_8 = (!found.is_empty()).then(|| std::str::from_utf8(text).ok()).flatten();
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

/// Returns a text with a placeholder for each of the edits that [`SecretMasker::edits`] returned for it.
#[must_use]
pub fn apply(text: &[u8], edits: &[MaskEdit], placeholder: &str) -> Vec<u8> {
    let mut masked = Vec::with_capacity(text.len());
    let mut done = 0;
    for edit in edits {
        let quote = if edit.needs_quotes { "\"" } else { "" };
        masked.extend_from_slice(text.get(done..edit.range.start).unwrap_or_default());
        masked.extend([quote, placeholder, quote].concat().bytes());
        done = edit.range.end;
    }
    masked.extend_from_slice(crate::tail(text, done));
    masked
}

//! Finds secrets whose values are known.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;

use crate::audit::SecretAudit;
use crate::escapes::each_decoding;
use crate::login_forms::{base64_forms, hashes, login_hashes};
use crate::names::{NameKind, classify};
use crate::ordinary::{is_common_word, is_used_as_password};
use crate::{PrefixMap, SHORTEST, Secret, position};

/// A set of secrets that can be searched for at once.
///
/// A secret is found in either case, in UTF-8, Latin-1 and UTF-16, as hex and as base64, and under up to three nested layers of
/// the escapes of URLs, JSON and XML. A [common word](Secret::is_common_word) is not found in prompts, keys, paths and sentences.
/// The MD5, SHA-1, SHA-256 and SHA-512 of a password are found too.
#[derive(Clone, Default)]
pub struct KnownSecrets {
    /// It also holds the secrets themselves.
    audit: SecretAudit,
    values: BTreeSet<Vec<u8>>,
    /// The secrets that are too short for a needle, in lower case.
    short_values: BTreeSet<Vec<u8>>,
    /// The forms to search for, by their bytes after [`fold`].
    needles: PrefixMap<SearchNeedle>,
}

/// One encoded form of a secret to search for.
#[derive(Clone)]
struct SearchNeedle {
    bytes: Vec<u8>,
    form: MatchRule,
}

/// The rule for where and in which case a needle matches.
#[derive(Clone, Copy, Eq, PartialEq)]
enum MatchRule {
    /// Matches anywhere, in either case.
    Text,
    /// Matches anywhere, in its own case.
    Base64,
    /// Matches where it is used as a password, in its own case.
    Word,
}

impl fmt::Debug for KnownSecrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set()
            .entries(self.as_slice().iter().map(|secret| &secret.name).collect::<BTreeSet<_>>())
            .finish()
    }
}

impl KnownSecrets {
    /// Adds a secret, and returns whether it is new. One that is empty or looks like a mask is ignored.
    pub fn add(&mut self, name: &str, value: &[u8]) -> bool {
        if value.iter().all(|byte| *byte == b'*') || !self.values.insert(value.to_vec()) {
            return false;
        }
        self.audit.add(Secret { name: name.to_owned(), value: value.to_vec() });
        // A token cannot be guessed from its hash, and a recording may have thousands of tokens.
        if !matches!(classify(name), Some(NameKind::Token | NameKind::Ambiguous)) {
            for hash in hashes(value) {
                self.index_hash(hash);
            }
        }
        if value.len() < SHORTEST {
            self.short_values.insert(value.to_ascii_lowercase());
            return true;
        }

        // Collect the secret in each character encoding.
        let mut forms = vec![value.to_vec()];
        if let Ok(text) = std::str::from_utf8(value) {
            let latin_1: Option<Vec<u8>> = text.chars().map(|letter| u8::try_from(letter).ok()).collect();
            if let Some(bytes) = latin_1
                && bytes != value
            {
                forms.push(bytes);
            }
            // Without its last zero, this matches both byte orders.
            let mut wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
            wide.pop_if(|byte| *byte == 0);
            self.index(wide, MatchRule::Text);
        } else {
            forms.push(value.iter().copied().map(char::from).collect::<String>().into_bytes());
        }

        // Inside longer base64, the digits depend on the position of the secret in its group of three bytes.
        for form in forms {
            for before in 0..3 {
                let digits = base64_inside(&form, before);
                if digits.contains(['+', '/']) {
                    self.index(digits.replace('+', "-").replace('/', "_").into_bytes(), MatchRule::Base64);
                }
                self.index(digits.into_bytes(), MatchRule::Base64);
            }
            self.index_whole_base64(&form);
            self.index(form, if is_common_word(value) { MatchRule::Word } else { MatchRule::Text });
        }
        true
    }

    /// Adds a password, and also the hashes that some clients make of it together with the name of its user.
    pub fn add_login(&mut self, user: &str, password: &[u8]) {
        self.add("password", password);
        if !password.is_empty() {
            for hash in login_hashes(user, password) {
                self.index_hash(hash);
            }
        }
    }

    /// Returns the secrets in the order in which they were added.
    #[must_use]
    pub fn as_slice(&self) -> &[Secret] {
        self.audit.secrets()
    }

    /// Returns the independent search for the same secrets, which checks a masked text.
    #[must_use]
    pub fn audit(&self) -> &SecretAudit {
        &self.audit
    }

    /// Returns where the secrets are in a text. The ranges may overlap.
    #[must_use]
    pub fn find(&self, text: &[u8]) -> Vec<Range<usize>> {
        let mut found = Vec::new();
        // A secret that is too short for a needle is found only if it is the whole text.
        // IPMI pads a password with zeros.
        let whole = &text[..text.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)];
        if whole.len() < SHORTEST && self.short_values.contains(&whole.to_ascii_lowercase()) {
            found.push(0..whole.len());
        }
        if !self.needles.is_empty() {
            each_decoding(text, &mut |decoded, _, to_source| {
                for at in 0..decoded.len() {
                    let lengths = [self.plain_at(decoded, at), self.hex_at(&decoded[at..])];
                    found.extend(lengths.into_iter().flatten().map(|length| to_source(at..at + length)));
                }
            });
        }
        found
    }

    fn index_hash(&mut self, hash: Vec<u8>) {
        self.index_whole_base64(&hash);
        self.index(hash, MatchRule::Text);
    }

    /// The last digit and the padding must be masked too, or the mask would differ from that of another password.
    fn index_whole_base64(&mut self, value: &[u8]) {
        for digits in base64_forms(value) {
            self.index(digits.into_bytes(), MatchRule::Base64);
        }
    }

    /// Adds one form of a secret to those that are searched for.
    fn index(&mut self, bytes: Vec<u8>, form: MatchRule) {
        self.needles.add(bytes.iter().copied().map(fold).collect(), SearchNeedle { bytes, form });
    }

    /// Returns the needles with which a text begins in either case. The longest comes first.
    fn candidates(&self, text: impl Iterator<Item = u8>) -> impl Iterator<Item = &SearchNeedle> {
        self.needles.prefixes_of(text.map(fold)).into_iter().flat_map(|(_, needles)| needles)
    }

    /// Returns the length of the longest secret at a position.
    fn plain_at(&self, text: &[u8], at: usize) -> Option<usize> {
        let (before, text) = text.split_at(at);
        if !self.needles.may_begin_with(text.first_chunk()?.map(fold)) {
            return None;
        }
        let matches = |SearchNeedle { bytes, form }: &&SearchNeedle| match form {
            MatchRule::Text => true,
            MatchRule::Base64 => text.starts_with(bytes),
            MatchRule::Word => text.starts_with(bytes) && is_used_as_password(before, &text[bytes.len()..]),
        };
        self.candidates(text.iter().copied()).find(matches).map(|needle| needle.bytes.len())
    }

    /// Returns the length of a secret in hex at the start of a text. It may have separators between its digits.
    fn hex_at(&self, text: &[u8]) -> Option<usize> {
        let next = |at: &mut usize| next_hex_byte(text, at);
        let at = &mut 0;
        let start = [next(at)?, next(at)?, next(at)?, next(at)?];
        if !self.needles.may_begin_with(start.map(fold)) {
            return None;
        }
        let bytes = start.into_iter().chain(std::iter::from_fn(|| next(at)));
        let needle = self.candidates(bytes).find(|needle| needle.form != MatchRule::Base64)?;

        let mut end = 0;
        for _ in &needle.bytes {
            next(&mut end)?;
        }
        Some(end)
    }
}

/// Reads two hexadecimal digits and advances `at` past them.
fn next_hex_byte(text: &[u8], at: &mut usize) -> Option<u8> {
    u8::try_from(next_hex_digit(text, at)? << 4 | next_hex_digit(text, at)?).ok()
}

/// Reads one hexadecimal digit and advances `at` past it. Except at the start, it first skips any separators, because dumps
/// group their digits in many ways.
fn next_hex_digit(text: &[u8], at: &mut usize) -> Option<u32> {
    if *at > 0 {
        *at = position(text, *at, |byte| !b" :-,".contains(&byte));
    }
    let digit = char::from(*text.get(*at)?).to_digit(16)?;
    *at += 1;
    Some(digit)
}

/// Maps the bytes that count as equal to one of them. Forms write a blank as `+`.
fn fold(byte: u8) -> u8 {
    if byte == b'+' { b' ' } else { byte.to_ascii_lowercase() }
}

/// Returns the digits of base64 that depend only on the secret, when `before` other bytes precede it in its group of three.
fn base64_inside(raw: &[u8], before: usize) -> String {
    const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let bit = |at: usize| raw.get(at / 8).is_some_and(|byte| byte >> (7 - at % 8) & 1 == 1);
    let first = (before * 8).div_ceil(6);
    let last = (before + raw.len()) * 8 / 6;
    let digit = |place: usize| {
        (0..6).fold(0_usize, |digit, n| digit << 1 | usize::from(bit(place * 6 + n - before * 8)))
    };
    (first..last).map(|place| char::from(ALPHABET[digit(place)])).collect()
}

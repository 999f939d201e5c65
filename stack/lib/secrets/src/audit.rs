//! Checks that a text no longer contains a known secret, before it is written.
//!
//! This module deliberately uses nothing of the masking. The masking searches for encoded forms and tracks positions. The audit
//! only decodes, in every order, and compares. Bytes are kept as the characters U+0000 to U+00FF, so that `str` can search them.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Bound::{Included, Unbounded};

use crate::{SHORTEST, Secret};

/// The number of escapes that may be nested in each other.
const DEPTH: usize = 3;
/// Follows the bytes of each decoded run of digits. It is no byte, so a match cannot span two runs.
const END_OF_RUN: char = '\u{100}';
/// The number of bits in one digit of base64.
const BASE64_BITS: u32 = 6;
/// The number of bits in one hexadecimal digit.
const HEX_BITS: u32 = 4;
/// The maximum length of a character reference of XML after its `&`, including the `;`.
const REFERENCE_MAX: usize = 11;
/// The number of bits in the filter of a [`SecretAudit`]. It is a prime, so that each byte counts.
const FILTER_BITS: usize = 65_521;

/// The secrets that no text may contain. A search takes hardly longer for thousands of them than for one.
#[derive(Clone, Default)]
pub struct SecretAudit {
    /// The other fields refer to the secrets by their positions here.
    secrets: Vec<Secret>,
    /// The secrets that leak only as a whole text, by their text in lower case.
    short: BTreeMap<String, Vec<usize>>,
    common_words: Vec<usize>,
    /// All other secrets, by their [`comparable`] forms.
    forms: BTreeMap<Vec<u8>, Vec<usize>>,
    /// It has the [`filter_bit`] of each of these forms.
    filter: Vec<u64>,
}

impl SecretAudit {
    pub(crate) fn add(&mut self, secret: Secret) {
        let index = self.secrets.len();
        let as_given = widen(&secret.value);
        if secret.value.len() < SHORTEST {
            self.short.entry(as_given.to_ascii_lowercase()).or_default().push(index);
        } else if secret.is_common_word() {
            self.common_words.push(index);
        } else {
            self.add_form(&as_given, index);
            // Each character of a searched text stands for one byte. So a decoded `é` (U+00E9) matches the byte 0xE9,
            // which is how Latin-1 writes it.
            if let Ok(as_latin_1) = std::str::from_utf8(&secret.value)
                && as_latin_1 != as_given
            {
                self.add_form(as_latin_1, index);
            }
        }
        self.secrets.push(secret);
    }

    fn add_form(&mut self, form: &str, index: usize) {
        let form = comparable(form).into_bytes();
        let bit = filter_bit(&form);
        self.filter.resize(FILTER_BITS.div_ceil(64), 0);
        self.filter[bit / 64] |= 1 << (bit % 64);
        self.forms.entry(form).or_default().push(index);
    }

    pub(crate) fn secrets(&self) -> &[Secret] {
        &self.secrets
    }

    /// Returns the secrets that a text contains in any encoding, in the order in which they were added.
    ///
    /// A short secret counts only if it is the whole text, apart from zeros at the end. A [common word](Secret::is_common_word)
    /// counts only if it is all that was typed, or the password of a login in base64.
    #[must_use]
    pub fn leaks(&self, text: &[u8]) -> Vec<&Secret> {
        if self.secrets.is_empty() {
            return Vec::new();
        }
        let text = widen(text);
        let mut found = BTreeSet::<usize>::new();
        found.extend(self.short.get(&text.trim_end_matches('\0').to_ascii_lowercase()).into_iter().flatten());
        let is_password = |index: &&usize| has_word_as_password(&text, &widen(&self.secrets[**index].value));
        found.extend(self.common_words.iter().filter(is_password));
        if !self.forms.is_empty() {
            self.search_decodings(text, &mut found);
        }
        found.into_iter().map(|index| &self.secrets[index]).collect()
    }

    fn search_decodings(&self, text: String, found: &mut BTreeSet<usize>) {
        // Each round decodes one more layer of escapes.
        let joined = without_chunk_sizes(&text);
        let mut forms: HashSet<String> = joined.into_iter().chain([text]).collect();
        for depth in 0..=DEPTH {
            let mut next = HashSet::new();
            for form in &forms {
                self.search(form, found);
                self.search(&from_digits(form), found);
                if depth < DEPTH {
                    let decoded = ['%', '\\', '&'].into_iter().filter_map(|sign| unescape(form, sign));
                    next.extend(decoded.filter(|decoded| !forms.contains(decoded)));
                }
            }
            forms = next;
        }
    }

    fn search(&self, text: &str, found: &mut BTreeSet<usize>) {
        let text = comparable(text);
        let mut rest = text.as_bytes();
        while rest.len() >= SHORTEST {
            let bit = filter_bit(rest);
            if self.filter[bit / 64] >> (bit % 64) & 1 == 1 {
                self.search_start(rest, found);
            }
            rest = &rest[1..];
        }
    }

    /// Finds the secrets with which a text begins. The last form that sorts before the text shares the most bytes with it.
    fn search_start(&self, mut text: &[u8], found: &mut BTreeSet<usize>) {
        while let Some((form, indexes)) = self.forms.range::<[u8], _>((Unbounded, Included(text))).next_back()
        {
            if text.starts_with(form) {
                found.extend(indexes);
                text = &text[..form.len() - 1];
            } else {
                text = &text[..form.iter().zip(text).take_while(|(a, b)| a == b).count()];
            }
        }
    }
}

/// Returns a hash of the first bytes of a text, which must have at least [`SHORTEST`].
fn filter_bit(text: &[u8]) -> usize {
    u32::from_be_bytes([text[0], text[1], text[2], text[3]]) as usize % FILTER_BITS
}

/// Returns whether a text is only a word and a line end, or has a login of HTTP Basic with that word as its password.
fn has_word_as_password(text: &str, word: &str) -> bool {
    let is_end = |rest: &str| !rest.is_empty() && rest.chars().all(|letter| "\r\n\0".contains(letter));
    let is_login = |rest: &str| {
        let digits = rest.split(char::is_whitespace).next().unwrap_or_default();
        from_digits(digits).contains(&format!(":{word}{END_OF_RUN}"))
    };
    text.strip_prefix(word).is_some_and(is_end) || text.split("Basic ").skip(1).any(is_login)
}

/// Turns each byte into the character with the same number.
fn widen(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

/// Removes the differences that do not hide a secret: the case, and the `+` that a form writes for a blank.
fn comparable(text: &str) -> String {
    text.to_ascii_lowercase().replace('+', " ")
}

/// Returns the content of an HTTP message in chunks, without the lines that hold their sizes, so that a secret
/// across two chunks is found. Returns `None` for any other text.
fn without_chunk_sizes(text: &str) -> Option<String> {
    let (head, content) = text.split_once("\r\n\r\n")?;
    if !head.to_ascii_lowercase().contains("chunked") {
        return None;
    }
    // Each chunk begins with a line that has its size in hex, and perhaps extensions after a `;` (RFC 9112 §7.1).
    let mut joined = String::new();
    let mut rest = content;
    while let Some((line, after)) = rest.split_once("\r\n") {
        let Ok(size) = usize::from_str_radix(line.split(';').next()?.trim(), 16) else { break };
        let end = after.char_indices().nth(size).map_or(after.len(), |(at, _)| at);
        joined += &after[..end];
        rest = after[end..].strip_prefix("\r\n").unwrap_or(&after[end..]);
    }
    Some(joined + rest)
}

/// Decodes the escapes that start with a sign. Returns `None` if there are none.
fn unescape(text: &str, sign: char) -> Option<String> {
    let mut plain = String::new();
    let mut rest = text;
    let mut is_changed = false;
    while let Some((before, after)) = rest.split_once(sign) {
        plain += before;
        let escape = match sign {
            '%' => hex(after, 2).and_then(char::from_u32).map(|byte| (byte.to_string(), 2)),
            '&' => reference(after),
            _ => after_backslash(after),
        };
        is_changed |= escape.is_some();
        let (meaning, length) = escape.unwrap_or_else(|| (sign.to_string(), 0));
        plain += &meaning;
        rest = &after[length..];
    }
    is_changed.then(|| plain + rest)
}

/// Parses the first `length` characters of a text as a hexadecimal number.
fn hex(text: &str, length: usize) -> Option<u32> {
    let digits = text.get(..length).filter(|digits| !digits.starts_with('+'))?;
    u32::from_str_radix(digits, 16).ok()
}

fn utf_8(code: u32) -> Option<String> {
    Some(widen(char::from_u32(code)?.to_string().as_bytes()))
}

/// Returns the meaning and the length of the escape that follows a backslash.
fn after_backslash(text: &str) -> Option<(String, usize)> {
    match text.chars().next()? {
        'u' => match hex(&text[1..], 4)? {
            // JSON writes a character above U+FFFF as two escapes, which are a surrogate pair of UTF-16.
            high @ 0xd800..0xdc00 => {
                let low = hex(text[5..].strip_prefix("\\u")?, 4)?.checked_sub(0xdc00)?;
                Some((utf_8(0x10000 + ((high - 0xd800) << 10) + low)?, 11))
            }
            code => Some((utf_8(code)?, 5)),
        },
        'x' => Some((char::from_u32(hex(&text[1..], 2)?)?.to_string(), 3)),
        'n' => Some(("\n".to_owned(), 1)),
        'r' => Some(("\r".to_owned(), 1)),
        't' => Some(("\t".to_owned(), 1)),
        other => other.is_ascii_punctuation().then(|| (other.to_string(), 1)),
    }
}

/// Returns the meaning and the length of the character reference that follows an `&`.
fn reference(text: &str) -> Option<(String, usize)> {
    let name = &text[..text.bytes().take(REFERENCE_MAX).position(|byte| byte == b';')?];
    let named = [("amp", '&'), ("lt", '<'), ("gt", '>'), ("quot", '"'), ("apos", '\'')];
    let code = match name.strip_prefix('#') {
        Some(number) => match number.strip_prefix(['x', 'X']) {
            Some(digits) => hex(digits, digits.len())?,
            None => number.parse().ok()?,
        },
        None => {
            let (_, letter) = named.iter().find(|(known, _)| *known == name)?;
            u32::from(*letter)
        }
    };
    Some((utf_8(code)?, name.len() + 1))
}

/// Reads each run of digits as base64 and as hex, and returns the bytes of all readings.
///
/// The encoded value may start anywhere in its run. So a run is read from each digit of its first group, which
/// has four digits in base64 and two in hex.
fn from_digits(text: &str) -> String {
    let mut bytes = String::new();
    let runs = text.split(|letter| base64_digit(letter).is_none());
    for run in runs.filter(|run| run.len() * BASE64_BITS as usize >= SHORTEST * 8) {
        let digits: Vec<u32> = run.chars().filter_map(base64_digit).collect();
        for offset in 0..4 {
            push_decoded(&mut bytes, &digits[offset..], BASE64_BITS);
        }
    }
    let runs = text.split(|letter: char| !letter.is_ascii_hexdigit() && !" :-,".contains(letter));
    for run in runs.filter(|run| run.len() >= SHORTEST * 2) {
        let digits: Vec<u32> = run.chars().filter_map(|letter| letter.to_digit(16)).collect();
        for shifted in (0..2).filter_map(|offset| digits.get(offset..)) {
            push_decoded(&mut bytes, shifted, HEX_BITS);
        }
    }
    bytes
}

/// Appends the bytes that a run of digits stands for, and then [`END_OF_RUN`].
fn push_decoded(bytes: &mut String, digits: &[u32], bits_per_digit: u32) {
    let mut bits = 0_u32;
    let mut bit_count = 0;
    for digit in digits {
        bits = bits << bits_per_digit | digit;
        bit_count += bits_per_digit;
        if bit_count >= 8 {
            bit_count -= 8;
            bytes.push(char::from((bits >> bit_count).to_le_bytes()[0]));
        }
    }
    bytes.push(END_OF_RUN);
}

/// Returns the value of a digit in either alphabet of base64.
fn base64_digit(letter: char) -> Option<u32> {
    match letter {
        'A'..='Z' => Some(u32::from(letter) - u32::from('A')),
        'a'..='z' => Some(u32::from(letter) - u32::from('a') + 26),
        '0'..='9' => Some(u32::from(letter) - u32::from('0') + 52),
        '+' | '-' => Some(62),
        '/' | '_' => Some(63),
        _ => None,
    }
}

//! Finds the values that a client sends and that nothing shows to be harmless. Only the user knows whether they are secrets.
//!
//! A word is harmless if it consists of [terms](crate::terms), if it is a small number, or if it is one of the
//! [`HarmlessWords`]. A term with digits, such as `Admin123`, is not.

mod pieces;

use std::collections::{BTreeSet, HashSet};
use std::ops::Range;

use self::pieces::{Piece, split_message};
use crate::ordinary::{is_delimiter, is_order_word};
use crate::terms::{WordKind, is_term, judge, words};
use crate::{SHORTEST, position};

/// The signs that names, paths and addresses have.
const USUAL_SIGNS: &[u8] = b",-./:_";
/// A shorter row of initials and signs is an option or an operator, such as `2>&1`.
const SHORTEST_JUMBLE: usize = 6;
/// The terms with which devices number their plugs.
const PLUG_TERMS: [&str; 9] =
    ["blade", "node", "outlet", "output", "plug", "port", "relay", "slot", "socket"];

/// The words that are harmless although they are no terms, in any case.
#[derive(Clone, Debug, Default)]
pub struct HarmlessWords(HashSet<Vec<u8>>);

/// A value that may be a secret. `Debug` is left out so that no log shows it.
#[derive(Clone, Eq, PartialEq)]
pub struct UnknownValue {
    /// The value as it was sent.
    pub sent: Vec<u8>,
    /// The value without the escapes of URLs, JSON or XML.
    pub plain: Vec<u8>,
}

/// What a word says about the value in which it stands.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum WordRole {
    /// A term or a harmless word. The values before and after it are separate.
    Anchor,
    /// The name in `name=value`, or a term of three letters. It separates values too, but a password may have it by chance.
    WeakAnchor,
    /// A small number, or a word that is harmless but too short to separate values.
    Filler,
    /// Up to three letters and digits without a meaning.
    Initials,
    Unknown,
}

impl HarmlessWords {
    /// Adds the words of a value that the user has kept, or that fencelab knows, such as the plug.
    pub fn keep(&mut self, value: &[u8]) {
        self.0.insert(value.to_ascii_lowercase());
        self.0.extend(words(value).into_iter().map(|word| value[word].to_ascii_lowercase()));
    }

    /// Returns whether a word has been kept.
    #[must_use]
    pub fn contains(&self, word: &[u8]) -> bool {
        self.0.contains(&word.to_ascii_lowercase())
    }

    /// Returns the unknown values in an HTTP request, or in the lines for a console. Masks are skipped.
    #[must_use]
    pub fn unknown_values(&self, message: &[u8]) -> Vec<UnknownValue> {
        let mut values = Vec::new();
        for Piece { text, escapes } in split_message(message) {
            let decoded = escapes.and_then(|kind| kind.decode(&text));
            let plain = decoded.as_ref().map_or(&text, |decoded| &decoded.bytes);
            for range in self.unknown_ranges(plain) {
                let sent = decoded.as_ref().map_or(range.clone(), |decoded| decoded.source(range.clone()));
                values.push(UnknownValue { sent: text[sent].to_vec(), plain: plain[range].to_vec() });
            }
        }
        values
    }

    fn unknown_ranges(&self, text: &[u8]) -> Vec<Range<usize>> {
        let mut ranges: Vec<Range<usize>> = Vec::new();
        let mut start = 0;
        for argument in text.split(|byte| *byte <= b' ' || *byte == 0x7f) {
            for found in self.unknown_in_argument(argument) {
                let found = start + found.start..start + found.end;
                match ranges.last_mut() {
                    Some(last) if found.start <= last.end => last.end = last.end.max(found.end),
                    _ => ranges.push(found),
                }
            }
            start += argument.len() + 1;
        }
        ranges.retain(|range| range.len() >= SHORTEST && !self.contains(&text[range.clone()]));
        ranges
    }

    /// The signs of a password cut it into short words, so an argument is first judged as a whole. Otherwise each row of words
    /// between two anchors may be a value.
    fn unknown_in_argument(&self, text: &[u8]) -> Vec<Range<usize>> {
        let roles = Vec::from_iter(words(text).into_iter().map(|word| (self.role(text, &word), word)));
        let whole = without_quotes(text);
        if !has_role(&roles, WordRole::Anchor) && is_jumble(text, &whole, &roles) {
            return vec![whole];
        }

        let mut found = Vec::new();
        for mut row in roles.split(|(role, _)| matches!(role, WordRole::Anchor | WordRole::WeakAnchor)) {
            let has_unknown = has_role(row, WordRole::Unknown);
            // In `walnut,3`, the number is the plug.
            while has_unknown
                && let [(WordRole::Filler, _), rest @ ..] | [rest @ .., (WordRole::Filler, _)] = row
            {
                row = rest;
            }
            let (Some((_, first)), Some((_, last))) = (row.first(), row.last()) else { continue };

            let start =
                text[..first.start].iter().rposition(|byte| is_delimiter(*byte)).map_or(0, |at| at + 1);
            let value = start..position(text, last.end, is_delimiter);
            if has_unknown || is_jumble(text, &value, row) {
                found.push(value);
            }
        }

        // Nothing follows the signs of equality at the end of an argument, so they are no assignment. base64 has them as padding.
        if let Some(last) = found.last_mut()
            && text.get(last.end..whole.end).is_some_and(|rest| rest.iter().all(|byte| *byte == b'='))
        {
            last.end = whole.end;
        }

        // Between quotes, the signs at both ends belong to the value.
        let are_signs = |part: Option<&[u8]>| part.is_some_and(|it| it.iter().all(u8::is_ascii_punctuation));
        for value in found.iter_mut().filter(|_| whole.start > 0) {
            if are_signs(text.get(whole.start..value.start)) {
                value.start = whole.start;
            }
            if are_signs(text.get(value.end..whole.end)) {
                value.end = whole.end;
            }
        }
        found
    }

    fn role(&self, text: &[u8], place: &Range<usize>) -> WordRole {
        let word = &text[place.clone()];
        if word.iter().all(u8::is_ascii_digit) && judge(word) == WordKind::Plain {
            return WordRole::Filler;
        }
        if self.contains(word) || is_term(word) && (word.len() > 3 || has_usual_case(word)) {
            return match word.len() {
                _ if is_order_word(word) => WordRole::Anchor,
                ..3 => WordRole::Filler,
                3 => WordRole::WeakAnchor,
                _ => WordRole::Anchor,
            };
        }
        if is_name(word, &text[place.end..]) {
            return WordRole::WeakAnchor;
        }
        if word.len() < SHORTEST {
            return WordRole::Initials;
        }

        let has_digits = word.iter().any(u8::is_ascii_digit) && !word.starts_with(b"0x");
        let is_plain = judge(word) == WordKind::Plain && (!has_digits || self.names_plug(word));
        match word.len() {
            _ if !is_plain => WordRole::Unknown,
            // Such a word may consist of a short term and a letter.
            ..SHORTEST_JUMBLE => WordRole::WeakAnchor,
            _ => WordRole::Anchor,
        }
    }

    /// Returns whether a word such as `outlet3` or `Relay3Off` has the number of a plug that is known.
    fn names_plug(&self, word: &[u8]) -> bool {
        let start = position(word, 0, |byte| byte.is_ascii_digit());
        let end = position(word, start, |byte| !byte.is_ascii_digit());
        PLUG_TERMS.iter().any(|term| word[..start].eq_ignore_ascii_case(term.as_bytes()))
            && self.contains(&word[start..end])
            && !word[end..].iter().any(u8::is_ascii_digit)
    }
}

fn has_role(words: &[(WordRole, Range<usize>)], wanted: WordRole) -> bool {
    words.iter().any(|(role, _)| *role == wanted)
}

/// Returns the place of an argument of a shell without the quotes around it, and without the semicolon after it.
fn without_quotes(argument: &[u8]) -> Range<usize> {
    match argument.strip_suffix(b";").unwrap_or(argument) {
        quoted @ ([b'"', .., b'"'] | [b'\'', .., b'\'']) => 1..quoted.len() - 1,
        plain => 0..plain.len(),
    }
}

/// Returns whether a part of a text, which has these words, has more initials and unusual signs than a name or a path.
fn is_jumble(text: &[u8], part: &Range<usize>, words: &[(WordRole, Range<usize>)]) -> bool {
    let mut signs = Vec::from_iter(text[part.clone()].iter().filter(|byte| byte.is_ascii_punctuation()));
    // One sign belongs to a name at the beginning.
    if let Some((WordRole::WeakAnchor, name)) = words.first()
        && name.start == part.start
        && text.get(name.end) == Some(&b'=')
    {
        signs.remove(0);
    }
    let (usual, unusual): (BTreeSet<&u8>, BTreeSet<&u8>) =
        signs.into_iter().partition(|sign| USUAL_SIGNS.contains(sign));

    let count = |wanted| words.iter().filter(|(role, _)| *role == wanted).count();
    let is_mixed = usual.len() >= 2 && count(WordRole::Filler) < words.len();
    let oddities =
        unusual.len() + count(WordRole::Initials) + count(WordRole::Unknown) + usize::from(is_mixed);
    part.len() >= SHORTEST_JUMBLE && oddities >= 2
}

/// Returns whether a word is written like `port`, `Port` or `PORT`.
fn has_usual_case(word: &[u8]) -> bool {
    !word[1..].iter().any(u8::is_ascii_uppercase) || !word.iter().any(u8::is_ascii_lowercase)
}

/// Returns whether a word is the name in `name=value`. The padding of base64 has no value after it.
fn is_name(word: &[u8], after: &[u8]) -> bool {
    let has_value = matches!(after, [b'=', next, ..] if *next != b'=');
    let letters = word.iter().rposition(|byte| !byte.is_ascii_digit()).map_or(0, |last| last + 1);
    has_value && word[..letters].iter().all(u8::is_ascii_lowercase) && word.len() - letters <= 2
}

#[cfg(test)]
mod tests;

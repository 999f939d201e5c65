//! Recognizes values that may be secrets, although no name says so for certain.

use std::ops::Range;

use crate::escapes::base64_text;
use crate::fields::{FieldFinder, TextSyntax, spaced};
use crate::ordinary::{is_common_word, is_order_word};
use crate::{PLACEHOLDER, SHORTEST, find, position};

/// A shorter run of letters and digits is more often a serial number than a token.
const RANDOM_MIN: usize = 24;
/// The minimum number of changes between letters and digits in a random text.
const RANDOM_CHANGES_MIN: usize = 5;
/// The lengths at which a word is taken for a password by its form alone.
const PASSWORD_LENGTHS: Range<usize> = 6..41;
/// The minimum number of changes between letters and digits in a password that has only one case.
const PASSWORD_CHANGES_MIN: usize = 3;
/// The signs that passwords have, and names do not.
const PASSWORD_SIGNS: &[u8] = b"!#$&*@^~";
/// The signs that stand between the values of a request or a script.
const DELIMITERS: &[u8] = b"\"'`=&,;:/?()[]{}<>|\\+";
/// The commands that take a user and a password.
const LOGIN_VERBS: [&str; 5] = ["auth", "authenticate", "login", "logon", "signin"];

/// A value in a text that may be a secret.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DoubtfulValue {
    /// The name before it. A long random text needs none.
    pub name: Option<String>,
    /// Where it stands.
    pub range: Range<usize>,
}

/// Returns the values that follow the name of a secret but are not masked, and the long random texts.
#[must_use]
pub fn find_values(text: &[u8], syntax: TextSyntax) -> Vec<DoubtfulValue> {
    // What is not masked on a console, because it may be a prompt, is still doubtful.
    let mut spaced = if syntax == TextSyntax::Console { spaced::suspects(text) } else { Vec::new() };
    let syntax = if syntax == TextSyntax::Console { TextSyntax::Log } else { syntax };

    let mut fields = FieldFinder::new(syntax).find(text);
    // In a log or on a console, a value that could be ordinary text does not count.
    fields.retain(|it| {
        it.is_secret() && !it.is_masked() && (syntax != TextSyntax::Log || !it.secrets().is_empty())
    });
    spaced.retain(|value| fields.iter().all(|field| field.range.start != value.range.start));

    let named = fields
        .into_iter()
        .map(|it| (it.name, it.range))
        .chain(spaced.into_iter().map(|it| (it.name, it.range)));
    let named = named.map(|(name, range)| DoubtfulValue { name: Some(name), range });
    named.chain(random_texts(text).into_iter().map(|range| DoubtfulValue { name: None, range })).collect()
}

fn random_texts(text: &[u8]) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut at = 0;
    while at < text.len() {
        let is_line_start = at == 0 || text[at - 1] == b'\n';
        // An entity tag is a hash of the content.
        let end = if is_line_start && has_entity_tag(&text[at..]) {
            position(text, at, |byte| byte == b'\n')
        } else {
            position(text, at, |byte| !byte.is_ascii_alphanumeric())
        };
        if is_long_random(&text[at..end]) {
            found.push(at..end);
        }
        at = end + 1;
    }
    found
}

/// Returns whether a line starts like the header field `ETag`, `If-Match` or `If-None-Match`.
fn has_entity_tag(line: &[u8]) -> bool {
    line.get(..4)
        .is_some_and(|start| [b"etag", b"if-m", b"if-n"].iter().any(|it| start.eq_ignore_ascii_case(*it)))
}

/// Returns whether a word is a long run of random letters and digits.
#[must_use]
pub fn is_long_random(word: &[u8]) -> bool {
    word.len() >= RANDOM_MIN
        && word.iter().all(u8::is_ascii_alphanumeric)
        && digit_changes(word) >= RANDOM_CHANGES_MIN
}

fn digit_changes(word: &[u8]) -> usize {
    word.windows(2).filter(|pair| pair[0].is_ascii_digit() != pair[1].is_ascii_digit()).count()
}

/// Returns whether a word has the form of a password, such as `Maple41Tq`.
///
/// A mask in the place of a command or of a plug would let a replay accept any other. So a word does not count if a part
/// of it belongs to the vocabulary of devices, as in `Relay1Off`, or if it has the form of a serial number or a host.
/// A word in base64 is judged by its content.
#[must_use]
pub fn is_password(word: &str) -> bool {
    looks_like_password(word) && decode_base64(word).is_none_or(|text| looks_like_password(text.trim()))
}

/// Returns the ASCII text that a word stands for in base64.
#[must_use]
pub fn decode_base64(word: &str) -> Option<String> {
    String::from_utf8(base64_text(word.as_bytes())?).ok().filter(|text| text.is_ascii())
}

fn looks_like_password(word: &str) -> bool {
    let bytes = word.as_bytes();
    let has = |class: fn(&u8) -> bool| bytes.iter().any(class);
    let is_plain = bytes
        .iter()
        .all(|byte| byte.is_ascii_alphanumeric() || PASSWORD_SIGNS.contains(byte) || b"-_".contains(byte));
    if !PASSWORD_LENGTHS.contains(&bytes.len())
        || !is_plain
        || word.starts_with(['-', '$'])
        || word.contains("**")
    {
        return false;
    }

    let has_both_cases = has(u8::is_ascii_lowercase) && has(u8::is_ascii_uppercase);
    let is_scrambled = bytes.iter().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit())
        && digit_changes(bytes) >= PASSWORD_CHANGES_MIN
        && !bytes.iter().all(u8::is_ascii_hexdigit);
    let has_form = has(u8::is_ascii_digit)
        && has(u8::is_ascii_alphabetic)
        && (has_both_cases || is_scrambled || has(|byte| PASSWORD_SIGNS.contains(byte)));
    has_form && !crate::names::words(word).iter().any(|part| is_device_word(part.as_bytes()))
}

fn is_device_word(word: &[u8]) -> bool {
    is_common_word(word) || is_order_word(word) || matches!(word, b"get" | b"set" | b"relay" | b"socket")
}

fn is_delimiter(byte: u8) -> bool {
    byte <= b' ' || DELIMITERS.contains(&byte)
}

/// Returns the words of a request or a script, without those that are the name of a value.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_end = |letter: char| u8::try_from(letter).is_ok_and(is_delimiter);
    let mut start = 0;
    text.split(is_end).filter(move |word| {
        let rest = &text[start + word.len()..];
        start += word.len() + 1;
        let is_name = rest.starts_with("\":")
            || rest.strip_prefix('=').is_some_and(|it| !it.is_empty() && !it.starts_with(is_end));
        !word.is_empty() && !is_name
    })
}

/// Finds the password in the first line of the form `login USER PASSWORD`. It reaches to the end of that line.
#[must_use]
pub fn login_password(text: &[u8]) -> Option<Range<usize>> {
    let mut end = 0;
    text.split_inclusive(|byte| b"\r\n".contains(byte)).find_map(|line| {
        let line_end = end + line.trim_ascii_end().len();
        end += line.len();
        let (verb, rest) = split_word(line.trim_ascii());
        let (user, password) = split_word(rest);

        let is_login = LOGIN_VERBS.iter().any(|known| verb.eq_ignore_ascii_case(known.as_bytes()));
        // Options have names, by which other rules find the password.
        let is_user = user != b"as" && !user.starts_with(b"-") && !user.contains(&b'=');
        (is_login && is_user && !password.is_empty()).then(|| line_end - password.len()..line_end)
    })
}

fn split_word(text: &[u8]) -> (&[u8], &[u8]) {
    let (word, rest) = text.split_at(position(text, 0, |byte| byte.is_ascii_whitespace()));
    (word, rest.trim_ascii_start())
}

/// Returns whether a text equals a masked one, apart from one word in the place of each mask.
#[must_use]
pub fn fits_masks(masked: &[u8], text: &[u8]) -> bool {
    let (mut masked, mut text) = (masked, text);
    while let Some(start) = find(masked, 0, PLACEHOLDER.as_bytes()) {
        let Some(rest) = text.strip_prefix(&masked[..start]) else { return false };
        masked = &masked[start + PLACEHOLDER.len()..];

        // The mask may stand for only the first part of a word.
        let length = position(rest, 0, is_delimiter).saturating_sub(position(masked, 0, is_delimiter));
        if length < SHORTEST {
            return false;
        }
        text = &rest[length..];
    }
    masked == text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_told_from_commands_and_names_by_its_form() {
        for word in ["Maple41Tq", "0penBmc", "Winter2024", "s3cr3t!", "x7k2m9qp", "Wal_nut-77"] {
            assert!(looks_like_password(word), "{word}");
        }
        for word in [
            "Relay1Off",
            "outlet12",
            "437XR1138R2",
            "System.Embedded.1",
            "GracefulShutdown",
            "0a1b2c3d",
            "$Word12",
        ] {
            assert!(!looks_like_password(word), "{word}");
        }
    }

    #[test]
    fn names_are_not_among_the_words() {
        assert_eq!(Vec::from_iter(words(r#"/a?b=c {"d":"é"} Zg=="#)), ["a", "c", "é", "Zg"]);
    }

    #[test]
    fn a_mask_stands_for_one_word() {
        let masked = b"/api/********/3?k=********.x&to=off";

        assert!(fits_masks(masked, b"/api/Maple41Tq/3?k=walnut.x&to=off"));
        assert!(!fits_masks(masked, b"/api/Maple41Tq/4?k=walnut.x&to=off"));
        assert!(!fits_masks(masked, b"/api/Maple41Tq/4/3?k=walnut.x&to=off"));
        assert!(!fits_masks(masked, b"/api//3?k=walnut.x&to=off"));
    }
}

//! Decodes the escapes of URLs, JSON, XML and base64, and remembers where each decoded byte came from.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hasher};
use std::ops::Range;

use crate::{position, tail};

/// The number of encodings that may be nested in each other.
const DEPTH: usize = 3;
/// A shorter run of letters is more often a word than base64.
const BASE64_MIN: usize = 12;
/// The maximum length of an entity of XML or HTML, including its `&` and its `;`.
const ENTITY_MAX: usize = 12;
const BACKSPACE: u8 = 0x08;
const FORM_FEED: u8 = 0x0c;
/// The names of HTML for the characters from U+00A0 to U+00FF.
const LATIN_1: &str = "nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not shy reg macr deg plusmn sup2 sup3 \
    acute micro para middot cedil sup1 ordm raquo frac14 frac12 frac34 iquest Agrave Aacute Acirc Atilde Auml Aring AElig Ccedil \
    Egrave Eacute Ecirc Euml Igrave Iacute Icirc Iuml ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times Oslash Ugrave Uacute Ucirc \
    Uuml Yacute THORN szlig agrave aacute acirc atilde auml aring aelig ccedil egrave eacute ecirc euml igrave iacute icirc iuml \
    eth ntilde ograve oacute ocirc otilde ouml divide oslash ugrave uacute ucirc uuml yacute thorn yuml";

/// A kind of escape that can hide a secret.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum EscapeKind {
    Percent,
    Backslash,
    Entity,
    Base64,
}

/// A text with one kind of escape decoded.
#[derive(Default)]
pub(crate) struct UnescapedText {
    pub(crate) bytes: Vec<u8>,
    /// For each escape, its range in `bytes` and its range in the source.
    escapes: Vec<(Range<usize>, Range<usize>)>,
}

/// A function that maps a range of a decoded text to the range of the original that it came from.
pub(crate) type ToSource<'a> = &'a dyn Fn(Range<usize>) -> Range<usize>;

/// A callback that takes a decoded text, the number of times that it was decoded, and the mapping to the
/// original.
type DecodingVisitor<'a> = &'a mut dyn FnMut(&[u8], usize, ToSource<'_>);

/// Calls `visit` with the text, and with each different result of decoding it, depth first.
pub(crate) fn each_decoding(text: &[u8], visit: DecodingVisitor<'_>) {
    descend(text, &|range| range, 0, &mut HashSet::new(), visit);
}

/// Visits a text that has been decoded `depth` times, and then its further decodings.
///
/// `seen` has the hash and the depth of each decoding so far, because two orders of decoding often give the same text.
fn descend(
    text: &[u8],
    to_source: ToSource<'_>,
    depth: usize,
    seen: &mut HashSet<(u64, usize)>,
    visit: DecodingVisitor<'_>,
) {
    visit(text, depth, to_source);
    if depth == DEPTH {
        return;
    }
    for escape in [EscapeKind::Backslash, EscapeKind::Entity, EscapeKind::Percent, EscapeKind::Base64] {
        let Some(decoded) = escape.decode(text) else { continue };
        let mut hasher = DefaultHasher::new();
        hasher.write(&decoded.bytes);
        if seen.insert((hasher.finish(), depth)) {
            descend(&decoded.bytes, &|range| to_source(decoded.source(range)), depth + 1, seen, visit);
        }
    }
}

impl EscapeKind {
    /// Returns the decoded text, or `None` if it has no such escape.
    pub(crate) fn decode(self, text: &[u8]) -> Option<UnescapedText> {
        let (sign, read): (u8, ReadEscape) = match self {
            Self::Percent => (b'%', percent),
            Self::Backslash => (b'\\', backslash),
            Self::Entity => (b'&', entity),
            Self::Base64 => return base64_runs(text),
        };
        if !text.contains(&sign) {
            return None;
        }
        let is_start = |byte: u8| byte == sign || self == Self::Percent && byte == b'+';
        let mut decoded = UnescapedText::default();
        let mut at = position(text, 0, is_start);
        while at < text.len() {
            let length = match read(&text[at..]) {
                Some((EscapedUnit::Byte(byte), length)) => decoded.push(text, at..at + length, &[byte]),
                Some((EscapedUnit::Char(letter), length)) => {
                    decoded.push(text, at..at + length, letter.encode_utf8(&mut [0; 4]).as_bytes())
                }
                None => 1,
            };
            at = position(text, at + length, is_start);
        }
        decoded.finish(text)
    }
}

impl UnescapedText {
    /// Adds the text up to an escape, and then what the escape stands for. Returns the length of the escape.
    fn push(&mut self, text: &[u8], source: Range<usize>, bytes: &[u8]) -> usize {
        let copied_until = self.escapes.last().map_or(0, |(_, last)| last.end);
        self.bytes.extend_from_slice(&text[copied_until..source.start]);
        let start = self.bytes.len();
        let length = source.len();
        self.bytes.extend_from_slice(bytes);
        self.escapes.push((start..self.bytes.len(), source));
        length
    }

    /// Adds the text after the last escape. Returns `None` if there was no escape.
    fn finish(mut self, text: &[u8]) -> Option<Self> {
        let (_, last_source) = self.escapes.last()?;
        self.bytes.extend_from_slice(tail(text, last_source.end));
        Some(self)
    }

    /// Returns the range of the source that a range came from. An escape that it touches is included whole.
    pub(crate) fn source(&self, range: Range<usize>) -> Range<usize> {
        let start = self.source_of_byte(range.start).start;
        let end = if range.is_empty() { start } else { self.source_of_byte(range.end - 1).end };
        start..end
    }

    /// Returns the range of the source that one decoded byte came from.
    fn source_of_byte(&self, at: usize) -> Range<usize> {
        let started_count = self.escapes.partition_point(|(decoded, _)| decoded.start <= at);
        match self.escapes[..started_count].last() {
            Some((decoded, source)) if at < decoded.end => source.clone(),
            Some((decoded, source)) => {
                let start = source.end + at - decoded.end;
                start..start + 1
            }
            None => at..at + 1,
        }
    }
}

/// A function that returns what the escape at the start of a text stands for, and its length.
type ReadEscape = fn(&[u8]) -> Option<(EscapedUnit, usize)>;

/// The byte or character that one escape stands for.
enum EscapedUnit {
    Byte(u8),
    Char(char),
}

fn number(digits: &[u8], radix: u32) -> Option<u32> {
    if digits.is_empty() {
        return None;
    }
    let add = |sum: u32, digit: &u8| sum.checked_mul(radix)?.checked_add(char::from(*digit).to_digit(radix)?);
    digits.iter().try_fold(0, add)
}

fn byte(digits: &[u8], radix: u32) -> Option<EscapedUnit> {
    u8::try_from(number(digits, radix)?).ok().map(EscapedUnit::Byte)
}

/// Reads `+`, `%uXXXX` or `%XX`.
fn percent(text: &[u8]) -> Option<(EscapedUnit, usize)> {
    if text.starts_with(b"+") {
        return Some((EscapedUnit::Byte(b' '), 1));
    }
    if text.get(1) == Some(&b'u') {
        return Some((EscapedUnit::Char(char::from_u32(number(text.get(2..6)?, 16)?)?), 6));
    }
    Some((byte(text.get(1..3)?, 16)?, 3))
}

/// Reads `\uXXXX`, `\UXXXXXXXX`, `\xXX`, three octal digits, or one character after a backslash.
fn backslash(text: &[u8]) -> Option<(EscapedUnit, usize)> {
    let plain = match *text.get(1)? {
        b'u' => {
            let first = number(text.get(2..6)?, 16)?;
            if let Some(letter) = char::from_u32(first) {
                return Some((EscapedUnit::Char(letter), 6));
            }
            // JSON writes a character above U+FFFF as two escapes, which are a surrogate pair of UTF-16.
            let second = number(text.get(6..12)?.strip_prefix(b"\\u")?, 16)?;
            let pair = [u16::try_from(first).ok()?, u16::try_from(second).ok()?];
            return Some((EscapedUnit::Char(char::decode_utf16(pair).next()?.ok()?), 12));
        }
        b'U' => return Some((EscapedUnit::Char(char::from_u32(number(text.get(2..10)?, 16)?)?), 10)),
        b'x' => return Some((byte(text.get(2..4)?, 16)?, 4)),
        b'0'..=b'3' => return Some((byte(text.get(1..4)?, 8)?, 4)),
        b'b' => BACKSPACE,
        b'f' => FORM_FEED,
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        other if other.is_ascii_punctuation() || other == b' ' => other,
        _ => return None,
    };
    Some((EscapedUnit::Byte(plain), 2))
}

/// Reads `&name;`, `&#xXX;` or `&#NN;`.
fn entity(text: &[u8]) -> Option<(EscapedUnit, usize)> {
    let end = text.iter().take(ENTITY_MAX).position(|byte| *byte == b';')?;
    let code = match &text[1..end] {
        b"amp" => u32::from('&'),
        b"apos" => u32::from('\''),
        b"euro" => u32::from('€'),
        b"gt" => u32::from('>'),
        b"lt" => u32::from('<'),
        b"quot" => u32::from('"'),
        [b'#', b'x' | b'X', digits @ ..] => number(digits, 16)?,
        [b'#', digits @ ..] => number(digits, 10)?,
        name => {
            let (code, _) = (0xa0..).zip(LATIN_1.split(' ')).find(|(_, known)| known.as_bytes() == name)?;
            code
        }
    };
    Some((EscapedUnit::Char(char::from_u32(code)?), end + 1))
}

fn base64_digit(byte: u8) -> Option<u8> {
    match byte {
        b'A'..=b'Z' => Some(byte - b'A'),
        b'a'..=b'z' => Some(byte - b'a' + 26),
        b'0'..=b'9' => Some(byte - b'0' + 52),
        b'+' | b'-' => Some(62),
        b'/' | b'_' => Some(63),
        _ => None,
    }
}

/// Decodes base64 of either alphabet, if it stands for text.
pub(crate) fn base64_text(digits: &[u8]) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut bits = 0_u16;
    let mut bit_count = 0;
    for digit in digits.iter().take_while(|digit| **digit != b'=') {
        bits = bits << 6 | u16::from(base64_digit(*digit)?);
        bit_count += 6;
        if bit_count >= 8 {
            bit_count -= 8;
            let [_, byte] = (bits >> bit_count).to_be_bytes();
            if byte.is_ascii_control() && !byte.is_ascii_whitespace() {
                return None;
            }
            bytes.push(byte);
        }
    }
    std::str::from_utf8(&bytes).is_ok().then_some(bytes)
}

/// Decodes each long run of base64 that stands for text.
fn base64_runs(text: &[u8]) -> Option<UnescapedText> {
    let mut decoded = UnescapedText::default();
    let mut end = 0;
    while end < text.len() {
        let start = position(text, end, |byte| base64_digit(byte).is_some());
        end = position(text, start, |byte| base64_digit(byte).is_none());
        if end - start < BASE64_MIN {
            continue;
        }
        let Some(bytes) = base64_text(&text[start..end]) else { continue };
        // Base64 ends with at most two `=` (RFC 4648 §4).
        let padding = tail(text, end).iter().take(2).take_while(|byte| **byte == b'=').count();
        end += padding;
        // A run is masked whole, because a part of it could not be decoded any more.
        decoded.push(text, start..end, &bytes);
    }
    decoded.finish(text)
}

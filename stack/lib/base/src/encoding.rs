//! Decodes text files from the encodings in which people and programs save them. Every reader of such a file
//! starts here.
//!
//! A file is UTF-8, unless its byte-order mark names UTF-16. An invalid byte becomes U+FFFD. That does no harm in a
//! comment, but the reader must report it in a value.

use std::borrow::Cow;
use std::io::{self, BufRead, BufReader, Cursor, Read};

use encoding_rs::{Encoding, UTF_8};
use toml_parser::Source;
use toml_parser::lexer::TokenKind;

use crate::position::TextPosition;

/// The message for a value with an invalid byte. The reader puts the file and the line before it.
pub const INVALID_BYTE: &str = "this line has a byte that is not valid UTF-8; save the file as UTF-8";

/// The number of bytes at the start of a file that show its encoding.
const START_BYTES: u64 = 4;

/// Returns the text in UTF-8, without a byte-order mark. Bytes without a mark stay as they are, because they may be the
/// output of a device.
#[must_use]
pub fn to_utf8(bytes: &[u8]) -> Cow<'_, [u8]> {
    match marked_encoding(bytes) {
        (encoding, mark_length) if encoding == UTF_8 => Cow::Borrowed(&bytes[mark_length..]),
        (encoding, _) => Cow::Owned(encoding.decode(bytes).0.into_owned().into_bytes()),
    }
}

/// Adds a line feed to each carriage return, if a text has no line feed at all.
#[must_use]
pub fn with_line_feeds(text: Cow<'_, [u8]>) -> Cow<'_, [u8]> {
    if text.contains(&b'\n') {
        return text;
    }
    Cow::Owned(text.split(|byte| *byte == b'\r').collect::<Vec<_>>().join(&b"\r\n"[..]))
}

/// Returns a reader that converts a file as [`to_utf8`] does. UTF-8 is streamed, and UTF-16 is read at once.
///
/// # Errors
/// The file cannot be read.
pub fn read(mut file: impl Read + 'static) -> io::Result<Box<dyn BufRead>> {
    let mut bytes = Vec::new();
    file.by_ref().take(START_BYTES).read_to_end(&mut bytes)?;
    let (encoding, mark_length) = marked_encoding(&bytes);
    if encoding == UTF_8 {
        bytes.drain(..mark_length);
        return Ok(Box::new(BufReader::new(Cursor::new(bytes).chain(file))));
    }
    file.read_to_end(&mut bytes)?;
    Ok(Box::new(Cursor::new(to_utf8(&bytes).into_owned())))
}

/// Returns the encoding that the byte-order mark of a file names, and the length of the mark.
fn marked_encoding(bytes: &[u8]) -> (&'static Encoding, usize) {
    // A console may begin with telnet's DONT, which has the bytes of a mark. In UTF-16, the first character has a zero
    // byte instead, or is the line or the arrow of a prompt.
    let is_telnet = matches!(bytes, [0xff, 0xfe, 1..=255, high, ..] if !matches!(high, 0 | 0x25 | 0x27));
    // The mark of UTF-32 begins like that of UTF-16. It stays, so that the reader can name it.
    let is_utf32 = bytes.starts_with(&[0xff, 0xfe, 0, 0]);
    Encoding::for_bom(bytes).filter(|_| !is_telnet && !is_utf32).unwrap_or((UTF_8, 0))
}

/// Decodes a text that a person wrote.
#[must_use]
pub fn decode(bytes: &[u8]) -> String {
    let (text, ..) = UTF_8.decode(bytes);
    if text.contains('\n') { text.into_owned() } else { text.replace('\r', "\r\n") }
}

/// Decodes a text like [`decode`], and ends all its lines with a single line feed.
#[must_use]
pub fn decode_with_unix_lines(bytes: &[u8]) -> String {
    decode(bytes).replace("\r\n", "\n").replace('\r', "\n")
}

/// Returns whether a part of a decoded text had an invalid byte.
#[must_use]
pub fn has_invalid_byte(part: &str) -> bool {
    part.contains(char::REPLACEMENT_CHARACTER)
}

/// Returns the number of the first line with an invalid byte, except for lines that begin with `#`.
#[must_use]
pub fn find_invalid_line(bytes: &[u8]) -> Option<usize> {
    let is_invalid = |line: &str| has_invalid_byte(line) && !line.trim_start().starts_with('#');
    Some(damaged_text(bytes)?.lines().position(is_invalid)? + 1)
}

/// Returns the position of the first invalid byte in a TOML file, except for those in comments.
#[must_use]
pub fn find_invalid_in_toml(bytes: &[u8]) -> Option<TextPosition> {
    let text = damaged_text(bytes)?;
    let mut tokens = Source::new(&text).lex().filter(|token| token.kind() != TokenKind::Comment);
    let offset = tokens.find_map(|token| {
        let (start, end) = (token.span().start(), token.span().end());
        Some(start + text.get(start..end)?.find(char::REPLACEMENT_CHARACTER)?)
    })?;
    Some(TextPosition::from_offset(&text, offset))
}

/// Returns the text of a file if it has an invalid byte. A valid file may contain U+FFFD itself, for example if it
/// quotes a console.
fn damaged_text(bytes: &[u8]) -> Option<String> {
    let (_, _, has_errors) = UTF_8.decode(bytes);
    has_errors.then(|| decode_with_unix_lines(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_line_ends_become_line_feeds() {
        assert_eq!(decode_with_unix_lines(b"a\r\nb\rc\n"), "a\nb\nc\n");
        assert_eq!(decode_with_unix_lines(b"a\rb\r"), "a\nb\n");
    }

    #[test]
    fn every_editors_file_is_the_same_text() {
        let text = "user=jörg\n";
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [
            text.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            [b"\xff\xfe", &little[..]].concat(),
            [b"\xfe\xff", &big[..]].concat(),
        ] {
            assert_eq!(to_utf8(&bytes), text.as_bytes(), "{}", bytes.escape_ascii());
            let all: io::Result<Vec<u8>> = read(Cursor::new(bytes.clone())).unwrap().bytes().collect();
            assert_eq!(all.unwrap(), text.as_bytes(), "{}", bytes.escape_ascii());
            assert_eq!(decode(&bytes), text);
        }
        assert_eq!(decode(b"user=a\rpassword=b\r").lines().collect::<Vec<_>>(), ["user=a", "password=b"]);
        let latin = b"user=j\xf6rg\n";
        assert_eq!(decode(latin), "user=j\u{fffd}rg\n");
        assert_eq!(to_utf8(latin), &latin[..], "a device may have said these bytes");
        let telnet = &b"\xff\xfe\x01\xff\xfb\x03"[..];
        assert_eq!((to_utf8(b"\r\0\r\0"), to_utf8(telnet)), (b"\r\0\r\0"[..].into(), telnet.into()));
    }

    #[test]
    fn an_invalid_byte_is_found_outside_comments() {
        assert_eq!(find_invalid_line(b" # J\xf6rg\r\nuser=j\xc3\xb6rg\r\n"), None);
        assert_eq!(find_invalid_line(b"# J\xf6rg\ruser=a\rpassword=#\xf6\r"), Some(3));
        assert_eq!(find_invalid_line(b"\xff\xfea\0\n\0\0\xd8b\0"), Some(2), "half of a surrogate pair");
    }

    #[test]
    fn toml_decides_what_a_comment_is() {
        for (bytes, position) in [
            (&b"# K\xf6ln\na = 'x' # K\xf6ln\n"[..], None),
            ("a = '\u{fffd}'".as_bytes(), None),
            (b"# K\xf6ln\r\na = '# K\xf6ln'", Some("2:9")),
            (b"a = \"\"\"\n# K\xf6ln\"\"\"", Some("2:4")),
            (b"[k\xf6ln]", Some("1:3")),
        ] {
            let found = find_invalid_in_toml(bytes).map(|position| position.to_string());
            assert_eq!(found.as_deref(), position, "{}", bytes.escape_ascii());
        }
    }
}

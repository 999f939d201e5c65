//! Decodes text files from the encodings in which people and programs save them. Every reader of such a file
//! starts here.

use std::borrow::Cow;
use std::io::{self, BufRead, BufReader, Cursor, Read};

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// Returns the text in UTF-8, without a byte-order mark.
///
/// UTF-16 is recognised by its mark or by its zero bytes. Bytes in any other encoding stay as they are,
/// because they may be the output of a device.
#[must_use]
pub fn to_utf8(bytes: &[u8]) -> Cow<'_, [u8]> {
    let (encoding, mark) = detect(bytes);
    let rest = bytes.get(mark..).unwrap_or_default();
    if encoding == UTF_8 {
        return Cow::Borrowed(rest);
    }
    let (text, _) = encoding.decode_without_bom_handling(rest);
    Cow::Owned(text.into_owned().into_bytes())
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
    file.by_ref().take(DETECTION_BYTES).read_to_end(&mut bytes)?;
    let (encoding, mark) = detect(&bytes);
    if encoding == UTF_8 {
        bytes.drain(..mark);
        return Ok(Box::new(BufReader::new(Cursor::new(bytes).chain(file))));
    }
    file.read_to_end(&mut bytes)?;
    Ok(Box::new(Cursor::new(to_utf8(&bytes).into_owned())))
}

/// The number of bytes at the start of a file from which its encoding is detected.
const DETECTION_BYTES: u64 = 4;

/// Returns the encoding of a file, and the length of its byte-order mark.
fn detect(bytes: &[u8]) -> (&'static Encoding, usize) {
    // Telnet commands can look like the mark of UTF-16, but in real UTF-16 the first character has a zero
    // byte.
    Encoding::for_bom(bytes)
        .filter(|(encoding, _)| {
            *encoding == UTF_8 || matches!(bytes, [_, _] | [_, _, 0, ..] | [_, _, _, 0, ..])
        })
        .unwrap_or_else(|| (detect_without_mark(bytes), 0))
}

/// The decoded text of a file that a person wrote.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DecodedText {
    /// The text.
    pub text: String,
    /// Whether its encoding was guessed: it is not UTF-8, and was read as Windows-1252, which contains Latin-1.
    pub is_guessed: bool,
}

/// Decodes a text that a person wrote, whatever editor saved it.
#[must_use]
pub fn decode(bytes: &[u8]) -> DecodedText {
    match String::from_utf8(with_line_feeds(to_utf8(bytes)).into_owned()) {
        Ok(text) => DecodedText { text, is_guessed: false },
        Err(error) => {
            let (text, _) = WINDOWS_1252.decode_without_bom_handling(error.as_bytes());
            DecodedText { text: text.into_owned(), is_guessed: true }
        }
    }
}

/// Decodes a text like [`decode`], and ends all its lines with a single line feed.
#[must_use]
pub fn decode_with_unix_lines(bytes: &[u8]) -> String {
    decode(bytes).text.replace("\r\n", "\n").replace('\r', "\n")
}

/// Detects UTF-16 that has no mark. This works because every file that we read starts with two ASCII
/// characters.
fn detect_without_mark(bytes: &[u8]) -> &'static Encoding {
    match bytes {
        [a, 0, b, 0, ..] if a.is_ascii_graphic() && b.is_ascii_graphic() => UTF_16LE,
        [0, a, 0, b, ..] if a.is_ascii_graphic() && b.is_ascii_graphic() => UTF_16BE,
        _ => UTF_8,
    }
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
            little,
            big,
        ] {
            assert_eq!(to_utf8(&bytes), text.as_bytes(), "{}", bytes.escape_ascii());
            let all: io::Result<Vec<u8>> = read(Cursor::new(bytes.clone())).unwrap().bytes().collect();
            assert_eq!(all.unwrap(), text.as_bytes(), "{}", bytes.escape_ascii());
            assert_eq!(decode(&bytes), DecodedText { text: text.into(), is_guessed: false });
        }
        assert_eq!(
            decode(b"user=a\rpassword=b\r").text.lines().collect::<Vec<_>>(),
            ["user=a", "password=b"]
        );
        let latin = b"user=j\xf6rg\n";
        assert_eq!(decode(latin), DecodedText { text: text.into(), is_guessed: true });
        assert_eq!(to_utf8(latin), &latin[..], "a device may have said these bytes");
        let telnet = &b"\xff\xfe\x01\xff\xfb\x03"[..];
        assert_eq!((to_utf8(b"\r\0\r\0"), to_utf8(telnet)), (b"\r\0\r\0"[..].into(), telnet.into()));
    }
}

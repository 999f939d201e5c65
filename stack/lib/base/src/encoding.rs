//! Decodes text files from the encodings in which people and programs save them. Every reader of such a file
//! starts here.

use std::borrow::Cow;
use std::io::{self, BufRead, BufReader, Cursor, Read};

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};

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
    let unmarked = if str::from_utf8(bytes).is_ok() { UTF_8 } else { WINDOWS_1252 };
    let (text, used, _) = unmarked.decode(bytes);
    let text = if text.contains('\n') { text.into_owned() } else { text.replace('\r', "\r\n") };
    DecodedText { text, is_guessed: used == WINDOWS_1252 }
}

/// Decodes a text like [`decode`], and ends all its lines with a single line feed.
#[must_use]
pub fn decode_with_unix_lines(bytes: &[u8]) -> String {
    decode(bytes).text.replace("\r\n", "\n").replace('\r', "\n")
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

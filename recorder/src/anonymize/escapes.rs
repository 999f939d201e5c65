//! Decodes the escapes of URLs, JSON, XML and terminals, and remembers where each byte came from.

use std::ops::Range;

use regex::bytes::regex;

use super::edit::TextEdit;

/// The number of escapes that may be nested in each other.
const ESCAPE_DEPTH_MAX: usize = 3;

/// A text with some layers of escapes decoded.
pub(super) struct DecodedText {
    pub(super) bytes: Vec<u8>,
    /// For each byte, the part of the original that it came from.
    sources: Vec<Range<usize>>,
}

/// Returns a text without its escapes.
pub(super) fn decoded(text: &[u8]) -> Vec<u8> {
    layers(text).pop().map_or_else(|| text.to_vec(), |layer| layer.bytes)
}

/// Returns the text after each round of decoding that changes it.
pub(super) fn layers(text: &[u8]) -> Vec<DecodedText> {
    let escape_pattern = regex!(
        r#"(?ix-u)
        %[0-9a-f]{2}|(?-i:\\u)[0-9a-f]{4}|(?-i:\\[nrt"/\\])|&\#x?[0-9a-f]{1,6};|&(?:amp|lt|gt|quot|apos|nbsp);
        |\x1b\[[0-9;?]*[a-z]|\x00"#
    );
    let mut layers: Vec<DecodedText> = Vec::new();
    while layers.len() < ESCAPE_DEPTH_MAX {
        let outer = layers.last();
        let bytes = outer.map_or(text, |outer| &outer.bytes);
        if !escape_pattern.is_match(bytes) {
            break;
        }
        let source = |range: Range<usize>| outer.map_or(range.clone(), |outer| outer.source(range));
        let mut inner = DecodedText { bytes: Vec::new(), sources: Vec::new() };
        let mut copied_to = 0;
        // An empty escape at the end makes the loop copy the rest of the text.
        let escapes = escape_pattern.find_iter(bytes).map(|escape| escape.range());
        for escape in escapes.chain(std::iter::once(bytes.len()..bytes.len())) {
            inner.bytes.extend(&bytes[copied_to..escape.start]);
            inner.sources.extend((copied_to..escape.start).map(|at| source(at..at + 1)));
            for byte in meaning(&bytes[escape.clone()]) {
                inner.bytes.push(byte);
                inner.sources.push(source(escape.clone()));
            }
            copied_to = escape.end;
        }
        layers.push(inner);
    }
    layers
}

/// Returns the bytes that an escape stands for. A control sequence of a terminal and `&nbsp;` become a blank.
fn meaning(escape: &[u8]) -> Vec<u8> {
    let number = |digits: &[u8], radix| u32::from_str_radix(&String::from_utf8_lossy(digits), radix).ok();
    let letter = |code: Option<u32>| code.and_then(char::from_u32).unwrap_or('?').to_string().into_bytes();
    match escape {
        // Without its zeros, UTF-16 reads like ASCII.
        [] | [0] => Vec::new(),
        [b'%', digits @ ..] => fencelab_base::hex::decode_byte(digits).into_iter().collect(),
        [b'\\', b'u', digits @ ..] | [b'&', b'#', b'x' | b'X', digits @ .., b';'] => {
            letter(number(digits, 16))
        }
        [b'&', b'#', digits @ .., b';'] => letter(number(digits, 10)),
        b"\\n" => vec![b'\n'],
        b"\\r" => vec![b'\r'],
        b"\\t" => vec![b'\t'],
        [b'\\', sign] => vec![*sign],
        b"&amp;" => vec![b'&'],
        b"&lt;" => vec![b'<'],
        b"&gt;" => vec![b'>'],
        b"&quot;" => vec![b'"'],
        b"&apos;" => vec![b'\''],
        _ => vec![b' '],
    }
}

impl DecodedText {
    /// Returns the part of the original that a range of the decoded text came from.
    fn source(&self, range: Range<usize>) -> Range<usize> {
        self.sources[range.start].start..self.sources[range.end - 1].end
    }

    /// Converts an edit of the decoded text into one of the original. The escapes of unchanged signs stay.
    pub(super) fn edit_of_original(&self, original: &[u8], edit: TextEdit) -> TextEdit {
        let range = self.source(edit.range.clone());
        if edit.bytes.len() != edit.range.len() {
            return TextEdit { range, bytes: edit.bytes };
        }
        let mut bytes = Vec::new();
        let mut copied_to = range.start;
        // The length stays, so each byte is handled alone: a changed one is written plainly, and an unchanged one is copied
        // as the original spells it.
        for (at, new) in edit.range.zip(edit.bytes) {
            let source = &self.sources[at];
            // Keep what has decoded to nothing, such as the zeros of UTF-16.
            bytes.extend(original.get(copied_to..source.start).unwrap_or_default());
            if new != self.bytes[at] {
                bytes.push(new);
            } else if source.start >= copied_to {
                // Several bytes can come from one escape, which is copied only for the first of them.
                bytes.extend(&original[source.clone()]);
            }
            copied_to = source.end;
        }
        TextEdit { range, bytes }
    }
}

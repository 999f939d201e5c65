//! Masks recorded HTTP/1 messages, and keeps their lengths and chunk sizes right.
//!
//! A recording can hold messages that are cut off or wrong, and those must replay as they were. So the reader here refuses
//! nothing, and a message without secrets is written back byte for byte.

use std::fmt;
use std::ops::Range;

use crate::fields::hashed::hashed_logins;
use crate::fields::{FieldFinder, TextSyntax};
use crate::ordinary::{is_binary_byte, is_generated};
use crate::websocket::is_frames;
use crate::{MaskEdit, PLACEHOLDER, SecretMasker, apply, position, tail};

/// Longer content is left out, so that a message fits into one line of a transcript.
pub const CONTENT_MAX: usize = 7 << 20;
/// The maximum length of a whole message after masking, which can make it longer.
const MASKED_MESSAGE_MAX: usize = CONTENT_MAX + (1 << 19);
/// The lengths of a word that is taken for the method of a request.
const METHOD_MIN: usize = 3;
const METHOD_MAX: usize = 20;
/// The position of the status code in a status line.
const STATUS_OFFSET: usize = "HTTP/1.1 ".len();

/// One HTTP message, as far as it was recorded.
#[derive(Debug)]
pub struct RawHttpMessage<'a> {
    /// All of its bytes.
    pub bytes: &'a [u8],
    /// The length of the start line and the header fields, with the empty line after them.
    head: usize,
    /// Where the content is: one range for each chunk.
    pieces: Vec<ContentPiece>,
    framing: ContentFraming,
    /// Whether nothing of it is missing. Content that ends with the connection is never known to be complete.
    pub is_complete: bool,
}

/// A contiguous part of the content: one chunk, or all content of a message without chunks.
#[derive(Debug)]
struct ContentPiece {
    /// Where the line with the size of the chunk starts.
    line: usize,
    data: Range<usize>,
    /// The number of bytes that were announced and did not come.
    missing: usize,
}

/// The way in which a message marks the end of its content.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum ContentFraming {
    Length,
    Chunks,
    /// The content is whatever follows the head.
    Rest,
}

/// Returns whether some bytes start with a request line or a status line, or are messages of WebSocket.
#[must_use]
pub fn starts_message(bytes: &[u8]) -> bool {
    has_start_line(bytes) || is_frames(bytes)
}

fn has_start_line(bytes: &[u8]) -> bool {
    let bytes = &bytes[first_line(bytes)..];
    let method_length =
        bytes.iter().take(METHOD_MAX).take_while(|byte| byte.is_ascii_uppercase() || **byte == b'-').count();
    if method_length < METHOD_MIN || bytes.get(method_length) != Some(&b' ') {
        return bytes.starts_with(b"HTTP/1.");
    }
    let line = bytes[..position(bytes, 0, |byte| byte == b'\n')].trim_ascii_end();
    line.ends_with(b" HTTP/1.1") || line.ends_with(b" HTTP/1.0")
}

/// Returns where the start line is. Some clients send an empty line before it (RFC 9112, 2.2).
fn first_line(bytes: &[u8]) -> usize {
    position(bytes, 0, |byte| !matches!(byte, b'\r' | b'\n'))
}

/// Returns how to read bytes that are not a message. They may be the end of one, followed by the next.
fn syntax_of_rest(bytes: &[u8]) -> TextSyntax {
    if crate::find(bytes, 0, b"HTTP/").is_some() { TextSyntax::Data } else { TextSyntax::Console }
}

/// Splits what one side said into its messages, and what follows them.
#[must_use]
pub fn split(mut bytes: &[u8]) -> (Vec<RawHttpMessage<'_>>, &[u8]) {
    let mut messages = Vec::new();
    while has_start_line(bytes) {
        let message = RawHttpMessage::read(bytes);
        bytes = &bytes[message.bytes.len()..];
        messages.push(message);
    }
    (messages, bytes)
}

/// Remembers the named secrets in what one side said. What is not HTTP is read as the text of a console.
pub fn learn(masker: &mut SecretMasker, bytes: &[u8]) {
    for (text, syntax) in texts(bytes) {
        masker.learn(&text, FieldFinder::new(syntax));
    }
    let (messages, _) = split(bytes);
    for token in messages.iter().flat_map(RawHttpMessage::redirect_tokens) {
        masker.known.add("redirect token", token);
    }
    for request in messages.iter().filter(|message| !message.bytes.trim_ascii_start().starts_with(b"HTTP/")) {
        learn_hashed_logins(masker, request);
    }
}

fn learn_hashed_logins(masker: &mut SecretMasker, request: &RawHttpMessage<'_>) {
    let content = request.content();
    let readable = request.why_unreadable(&content).is_none().then_some(&content[..]);
    for text in lines(&request.bytes[..request.head]).chain(readable) {
        for range in hashed_logins(text) {
            masker.known.add("login token", &text[range]);
        }
    }
}

/// Returns the heads, the readable contents and the rest of what one side said.
#[must_use]
pub fn texts(bytes: &[u8]) -> Vec<(Vec<u8>, TextSyntax)> {
    let (messages, rest) = split(bytes);
    let mut texts = Vec::new();
    for message in &messages {
        texts.push((message.bytes[..message.head].to_vec(), TextSyntax::Data));
        let content = message.content();
        if message.why_unreadable(&content).is_none() {
            texts.push((content, message.syntax()));
        }
        texts.push((message.trailer().to_vec(), TextSyntax::Data));
    }
    texts.push((rest.to_vec(), if messages.is_empty() { syntax_of_rest(rest) } else { TextSyntax::Data }));
    texts.retain(|(text, _)| !text.is_empty());
    texts
}

/// Returns what one side said with each head and each content changed, and with the lengths corrected.
#[must_use]
pub fn rewrite(bytes: &[u8], change: &dyn Fn(&[u8]) -> Vec<u8>) -> Vec<u8> {
    let (messages, rest) = split(bytes);
    let mut rewritten = Vec::with_capacity(bytes.len());
    for message in &messages {
        let content = message.content();
        let changed = change(&content);
        let whole =
            if changed == content { message.bytes.to_vec() } else { message.with_plain_content(&changed) };
        let head_length = if changed == content { message.head } else { whole.len() - changed.len() };
        rewritten.extend(change(&whole[..head_length]));
        rewritten.extend(&whole[head_length..]);
    }
    rewritten.extend(change(rest));
    rewritten
}

/// Returns what one side said without its secrets, and a note for each content that had to be left out.
#[must_use]
pub fn mask(masker: &SecretMasker, bytes: &[u8]) -> (Vec<u8>, Vec<String>) {
    if is_frames(bytes) {
        return (
            PLACEHOLDER.into(),
            vec![format!("{} bytes: {}", bytes.len(), UnreadableContent::WebSocket)],
        );
    }
    let (messages, rest) = split(bytes);
    let mut masked = Vec::with_capacity(bytes.len());
    let mut notes = Vec::new();
    for message in &messages {
        let content = message.content();
        match message.try_mask(masker, &content) {
            Ok(whole) => masked.extend(whole),
            Err(why) => {
                notes.push(format!("{} bytes of content: {why}", content.len()));
                masked.extend(mask_data(masker, &message.with_plain_content(b"")));
            }
        }
    }
    if messages.is_empty() {
        // Nothing of it is HTTP, so all of it is masked as one text.
        masked = apply(rest, &masker.edits(rest, Some(FieldFinder::new(syntax_of_rest(rest)))), PLACEHOLDER);
    } else if is_binary(rest) || is_frames(rest) {
        notes.push(format!("{} bytes after the message: {}", rest.len(), UnreadableContent::NotText));
    } else {
        masked.extend(mask_data(masker, rest));
    }
    (masked, notes)
}

/// The reason why some content cannot be searched for secrets, and is therefore left out of a transcript.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum UnreadableContent {
    /// It is longer than [`CONTENT_MAX`].
    TooLong,
    /// It has a content coding, such as gzip.
    Packed,
    /// A client masks each frame with a key of its own (RFC 6455 §5.3), so a secret does not show in the bytes.
    WebSocket,
    /// It has bytes that no text has.
    NotText,
}

impl fmt::Display for UnreadableContent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::TooLong => "it is longer than 7 MiB",
            Self::Packed => "it is still packed",
            Self::WebSocket => "frames of WebSocket cannot be searched",
            Self::NotText => "it is not text",
        })
    }
}

fn mask_data(masker: &SecretMasker, text: &[u8]) -> Vec<u8> {
    apply(text, &masker.edits(text, Some(FieldFinder::new(TextSyntax::Data))), PLACEHOLDER)
}

/// Returns whether some bytes are an archive, an image or UTF-16. Some devices end a text with zeros.
fn is_binary(bytes: &[u8]) -> bool {
    let text = &bytes[..bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)];
    text.iter().any(is_binary_byte)
}

/// Returns the value of a header line if it has this name.
fn header_value<'l>(line: &'l [u8], name: &str) -> Option<&'l [u8]> {
    let colon = line.iter().position(|byte| *byte == b':')?;
    line[..colon].trim_ascii().eq_ignore_ascii_case(name.as_bytes()).then(|| line[colon + 1..].trim_ascii())
}

fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split_inclusive(|byte| *byte == b'\n')
}

/// Returns the position after the first empty line at or after `from`.
fn after_empty_line(bytes: &[u8], from: usize) -> Option<usize> {
    let mut at = from;
    lines(tail(bytes, from)).find_map(|line| {
        at += line.len();
        matches!(line, b"\r\n" | b"\n").then_some(at)
    })
}

impl<'a> RawHttpMessage<'a> {
    /// Reads the message that some bytes start with, and finds where it ends.
    fn read(bytes: &'a [u8]) -> Self {
        let line = &bytes[first_line(bytes)..];
        let head_end = after_empty_line(bytes, first_line(bytes));
        let start = head_end.unwrap_or(bytes.len());
        let mut message = Self {
            bytes,
            head: start,
            pieces: Vec::new(),
            framing: ContentFraming::Rest,
            is_complete: false,
        };
        let length = message.field("content-length").and_then(|length| length.parse::<usize>().ok());
        let is_answer = line.starts_with(b"HTTP/");
        // An answer with the status 1xx, 204 or 304 has no content.
        let has_bodiless_status =
            is_answer && matches!(tail(line, STATUS_OFFSET), [b'1', ..] | [b'2' | b'3', b'0', b'4', ..]);
        // The answer to HEAD announces content and has none.
        let is_only_head = is_answer
            && (tail(bytes, start).starts_with(b"HTTP/1.") || has_bodiless_status && start == bytes.len());
        let mut end = bytes.len();
        if head_end.is_none() {
            // The head is cut off.
            return message;
        } else if is_only_head {
            end = start;
            message.is_complete = true;
        } else if message.field("transfer-encoding").is_some_and(|codings| codings.contains("chunked")) {
            end = message.read_chunks();
        } else if let Some(length) = length {
            end = end.min(start.saturating_add(length));
            message.pieces.push(ContentPiece {
                line: start,
                data: start..end,
                missing: length - (end - start),
            });
            message.framing = ContentFraming::Length;
            message.is_complete = end - start == length;
        } else if !is_answer && (start == end || has_start_line(&bytes[start..])) {
            // A request without a length has no content if nothing or the next message follows it.
            end = start;
            message.is_complete = true;
        } else {
            // No length is given, so all that follows is content.
            message.pieces.push(ContentPiece { line: start, data: start..end, missing: 0 });
            message.is_complete = !is_answer;
        }
        Self { bytes: &bytes[..end], ..message }
    }

    /// Reads chunks as far as they are valid, and returns the end of the message.
    fn read_chunks(&mut self) -> usize {
        let bytes = self.bytes;
        let mut line = self.head;
        self.framing = ContentFraming::Chunks;
        loop {
            let start = position(bytes, line, |byte| byte == b'\n') + 1;
            let digits = &bytes[line..position(bytes, line, |byte| !byte.is_ascii_hexdigit())];
            let size = usize::from_str_radix(&String::from_utf8_lossy(digits), 16);
            let Ok(size) = size else { return bytes.len() };
            if start > bytes.len() {
                return bytes.len();
            }
            // A chunk of size 0 is the last. Trailers and an empty line follow it (RFC 9112 §7.1).
            if size == 0 {
                let end = after_empty_line(bytes, start);
                self.is_complete = end.is_some();
                return end.unwrap_or(bytes.len());
            }
            let end = bytes.len().min(start.saturating_add(size));
            self.pieces.push(ContentPiece { line, data: start..end, missing: size - (end - start) });
            line = match &bytes[end..] {
                [b'\r', b'\n', ..] => end + 2,
                [b'\n', ..] => end + 1,
                _ => return bytes.len(),
            };
        }
    }

    /// Returns the start line and the header fields.
    pub(crate) fn head(&self) -> &'a [u8] {
        &self.bytes[..self.head]
    }

    /// Returns all values of a header field, in lower case.
    pub(crate) fn field(&self, name: &str) -> Option<String> {
        let values: Vec<&[u8]> =
            lines(&self.bytes[..self.head]).filter_map(|line| header_value(line, name)).collect();
        (!values.is_empty()).then(|| String::from_utf8_lossy(&values.join(&b","[..])).to_ascii_lowercase())
    }

    /// Returns the codings with which the content is packed, in the order in which they were applied.
    #[must_use]
    pub fn codings(&self) -> Vec<String> {
        let fields =
            ["content-encoding", "transfer-encoding"].map(|name| self.field(name).unwrap_or_default());
        let codings = fields.iter().flat_map(|field| field.split(',')).map(str::trim);
        codings.filter(|coding| !matches!(*coding, "" | "chunked" | "identity")).map(str::to_owned).collect()
    }

    /// Returns the content with its chunks joined.
    #[must_use]
    pub fn content(&self) -> Vec<u8> {
        self.pieces.iter().map(|piece| &self.bytes[piece.data.clone()]).collect::<Vec<_>>().concat()
    }

    /// Returns whether any content has come.
    #[must_use]
    pub fn has_content(&self) -> bool {
        self.bytes.len() > self.head
    }

    /// Returns the message with other content, which is neither packed nor in chunks.
    #[must_use]
    pub fn with_plain_content(&self, content: &[u8]) -> Vec<u8> {
        let is_dropped = |line: &[u8]| {
            let names = ["content-encoding", "content-length", "transfer-encoding"];
            line.trim_ascii().is_empty() || names.iter().any(|name| header_value(line, name).is_some())
        };
        let kept: Vec<&[u8]> = lines(&self.bytes[..self.head]).filter(|line| !is_dropped(line)).collect();
        [&kept.concat(), format!("Content-Length: {}\r\n\r\n", content.len()).as_bytes(), content].concat()
    }

    /// Returns the random parts of the address to which a redirect leads. Some devices put the session there, as in `/NMC/TOKEN/`.
    fn redirect_tokens(&self) -> Vec<&'a [u8]> {
        let head = &self.bytes[..self.head];
        // The first digit of the status is 3 for every redirect (RFC 9110 §15.4).
        let is_redirect = head.starts_with(b"HTTP/1.") && head.get(STATUS_OFFSET) == Some(&b'3');
        if !is_redirect {
            return Vec::new();
        }
        let addresses = lines(head).filter_map(|line| header_value(line, "location"));
        let parts = addresses.flat_map(|address| address.split(|byte| b"/?&=;,#()".contains(byte)));
        parts.filter(|part| is_generated(part)).collect()
    }

    /// Returns what follows the last chunk with content.
    fn trailer(&self) -> &'a [u8] {
        &self.bytes[self.pieces.last().map_or(self.head, |piece| piece.data.end)..]
    }

    fn syntax(&self) -> TextSyntax {
        let kind = self.field("content-type").unwrap_or_default();
        // Small devices call everything HTML, so the content has to look like it, too.
        let first =
            self.pieces.first().and_then(|piece| self.bytes[piece.data.clone()].trim_ascii_start().first());
        let is_code =
            kind.contains("script") || kind.contains("css") || kind.contains("html") && first == Some(&b'<');
        if is_code { TextSyntax::Code } else { TextSyntax::Data }
    }

    /// Returns why the content of this message cannot be searched for secrets.
    #[must_use]
    pub fn why_unreadable(&self, content: &[u8]) -> Option<UnreadableContent> {
        if content.len() > CONTENT_MAX {
            Some(UnreadableContent::TooLong)
        } else if !content.is_empty() && !self.codings().is_empty() {
            Some(UnreadableContent::Packed)
        } else if is_frames(content) {
            Some(UnreadableContent::WebSocket)
        } else if is_binary(content) || is_binary(self.trailer()) {
            Some(UnreadableContent::NotText)
        } else {
            None
        }
    }

    /// Returns the masked message, or why its content has to be left out.
    fn try_mask(&self, masker: &SecretMasker, content: &[u8]) -> Result<Vec<u8>, UnreadableContent> {
        if let Some(why) = self.why_unreadable(content) {
            return Err(why);
        }
        let whole = self.masked(masker, content);
        if whole.len() <= MASKED_MESSAGE_MAX { Ok(whole) } else { Err(UnreadableContent::TooLong) }
    }

    /// Returns the message without its secrets. Its length or the sizes of its chunks are corrected, so that as many
    /// bytes are missing as before.
    fn masked(&self, masker: &SecretMasker, content: &[u8]) -> Vec<u8> {
        let edits = masker.edits(content, Some(FieldFinder::new(self.syntax())));
        let masked = apply(content, &edits, PLACEHOLDER);
        let mut head = mask_data(masker, &self.bytes[..self.head]);
        let missing = self.pieces.last().map_or(0, |piece| piece.missing);
        if masked.len() != content.len() && self.framing == ContentFraming::Length {
            let length = format!("Content-Length: {}\r\n", masked.len().saturating_add(missing));
            let replace_length =
                |line| if header_value(line, "content-length").is_some() { length.as_bytes() } else { line };
            head = lines(&head).map(replace_length).collect::<Vec<_>>().concat();
        }
        let body = match self.framing {
            ContentFraming::Chunks => self.chunks(masker, &masked, &edits),
            _ => masked,
        };
        [head, body, mask_data(masker, self.trailer())].concat()
    }

    /// Cuts masked content into chunks at the recorded borders. A border inside a secret is dropped.
    ///
    /// The ranges of `edits` refer to the content before masking. The line end after the last chunk is left to the trailer.
    fn chunks(&self, masker: &SecretMasker, masked: &[u8], edits: &[MaskEdit]) -> Vec<u8> {
        let mut body = Vec::new();
        let mut edits = edits.iter().peekable();
        // The end of the current chunk in the content before masking.
        let mut border = 0;
        // The bytes that the masks before that border have removed and added.
        let mut removed = 0;
        let mut added = 0;
        // The number of bytes of `masked` that are in `body`.
        let mut written = 0;
        for piece in &self.pieces {
            border += piece.data.len();
            while let Some(edit) = edits.next_if(|edit| edit.range.end <= border) {
                removed += edit.range.len();
                added += PLACEHOLDER.len() + 2 * usize::from(edit.needs_quotes);
            }
            if edits.peek().is_some_and(|edit| edit.range.start < border) {
                continue;
            }
            let data = &masked[written..border - removed + added];
            if !body.is_empty() {
                body.extend_from_slice(b"\r\n");
            }
            // A chunk whose size has not changed keeps its recorded line.
            if data.len() == piece.data.len() {
                let line = &self.bytes[piece.line..piece.data.start];
                let (size, extensions) = line.split_at(position(line, 0, |byte| !byte.is_ascii_hexdigit()));
                body.extend_from_slice(size);
                body.extend(if extensions.len() > "\r\n".len() {
                    mask_data(masker, extensions)
                } else {
                    extensions.to_vec()
                });
            } else {
                body.extend(format!("{:x}\r\n", data.len().saturating_add(piece.missing)).bytes());
            }
            body.extend_from_slice(data);
            written += data.len();
        }
        body
    }
}

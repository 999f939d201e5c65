//! The binary files in a request of HTTP, such as firmware. They cannot be searched for secrets, so a transcript has only
//! their lengths and digests, in the field [`OMITTED`].

use std::collections::BTreeSet;

use fencelab_secrets::http::{self, UnreadableContent};
use memchr::memmem;
use sha2::{Digest, Sha256};

use crate::redact::OMITTED;
use crate::{EventKind, Side, Transcript};

/// The start of a note that has the digest of everything that was left out.
const FILES: &str = "files: ";
/// What follows the length in a note about content that was left out as a whole.
const CONTENT: &str = " bytes of content: ";
/// A shorter file, or one with fewer different bytes, may be little more than a password. Its digest would confirm a guess.
const FILE_BYTES_MIN: usize = 1024;
const DIFFERENT_BYTES_MIN: usize = 128;
/// The number of bytes of a digest that are kept.
const DIGEST_BYTES: usize = 8;

/// Returns some content without its binary files, and the note about those. The other parts of a form stay.
#[must_use]
pub fn without_files(content: &[u8]) -> Option<(Vec<u8>, String)> {
    let first_line = &content[..memmem::find(content, b"\r\n").unwrap_or(0)];
    if !first_line.starts_with(b"--") {
        return Some((Vec::new(), format!("{FILES}{}", describe_file(content)?)));
    }

    let (mut rest, mut files, mut start) = (Vec::new(), Vec::new(), 0);
    let delimiter = [&b"\r\n"[..], first_line].concat();
    for end in memmem::find_iter(content, &delimiter) {
        let part = &content[start..end];
        let (head, data) = part.split_at(memmem::find(part, b"\r\n\r\n").map_or(part.len(), |at| at + 4));
        let file = describe_file(data);
        rest.extend_from_slice(if file.is_some() { head } else { part });
        files.extend(file);
        start = end;
    }
    rest.extend_from_slice(&content[start..]);
    (!files.is_empty()).then(|| (rest, format!("{FILES}{}", files.join(", "))))
}

/// Does the same for a whole request, if its content would be left out otherwise.
pub(crate) fn request_without_files(bytes: &[u8]) -> Option<(Vec<u8>, String)> {
    let (messages, rest) = http::split(bytes);
    let ([message], []) = (messages.as_slice(), rest) else { return None };
    let content = message.content();
    let why = message.why_unreadable(&content)?;
    if !message.is_complete || matches!(why, UnreadableContent::TooLong | UnreadableContent::Packed) {
        return None;
    }
    let (content, note) = without_files(&content)?;
    Some((message.with_plain_content(&content), note))
}

/// Returns the length and the digest of a binary file, unless the digest might help to guess a secret.
fn describe_file(data: &[u8]) -> Option<String> {
    let is_file = data.len() >= FILE_BYTES_MIN
        && str::from_utf8(data).is_err()
        && data.iter().collect::<BTreeSet<_>>().len() >= DIFFERENT_BYTES_MIN
        && memmem::find(&data.to_ascii_lowercase(), b"passw").is_none();
    is_file.then(|| {
        let digest = Sha256::digest(data);
        let digits = String::from_iter(digest.iter().take(DIGEST_BYTES).map(|byte| format!("{byte:02x}")));
        format!("{} bytes whose SHA-256 begins with {digits}", data.len())
    })
}

/// Returns whether a note has the digest of everything that was left out.
#[must_use]
pub fn has_digests(note: &str) -> bool {
    note.starts_with(FILES)
}

/// Returns the length of the content that a note is about, if it is about nothing else.
#[must_use]
pub fn omitted_length(note: &str) -> Option<usize> {
    note.split_once(CONTENT).filter(|_| !note.contains("; "))?.0.parse().ok()
}

/// Says why the first request whose content was left out without a digest cannot be compared.
#[must_use]
pub fn describe_uncompared(transcript: &Transcript) -> Option<String> {
    let lines = (Transcript::FIRST_EVENT_LINE..).zip(&transcript.events);
    let mut sent = lines.filter(|(_, event)| matches!(event.kind, EventKind::Say { from: Side::Agent, .. }));
    sent.find_map(|(line, event)| {
        let length = event.extra.get(OMITTED)?.as_str()?.split_once(CONTENT)?.0.parse::<usize>().ok()?;
        Some(format!(
            "line {line} of the recording lacks {length} bytes of a request and has no digest of them, so the upload \
             cannot be compared. A new recording has the digest of a binary file of 1 KiB to 7 MiB that names no password"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_that_cannot_be_guessed_gets_a_digest() {
        let file = Vec::from_iter((0..=u8::MAX).cycle().take(2000));
        assert!(describe_file(&file).is_some());

        let padded = [&b"walnut\xff"[..], &[0; 2000]].concat();
        for data in [&file[..500], &padded[..], &[&file[..], b"Password=walnut"].concat()[..]] {
            assert_eq!(describe_file(data), None);
        }
    }
}

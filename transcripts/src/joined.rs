//! Finds secrets that are spread over several events, such as a password that is typed key by key, and its echo.
//!
//! What each side of a session sends is joined into lines, and the lines are searched.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::{PLACEHOLDER, Secret, SecretMasker, apply, http};

use crate::scan::{SecretScan, searchable};
use crate::{EventKind, MessageBody, Side, TranscriptEvent};

/// The number of bytes that are searched on each side of the border between two events.
const REACH: usize = 1024;
/// An unfinished line is returned when it has grown beyond this length, and only its end is kept.
const LINE_BYTES_MAX: usize = 4 * REACH;

const BACKSPACE: u8 = 0x08;
const DELETE: u8 = 0x7f;
const ESCAPE: u8 = 0x1b;

/// A byte, and where it is in the transcript.
#[derive(Clone, Copy)]
struct PlacedByte {
    byte: u8,
    event: usize,
    offset: usize,
}

/// A line that one side said in more than one event.
pub struct JoinedLine {
    from: Side,
    bytes: Vec<PlacedByte>,
}

/// A collector that joins what each side of each session sends into lines.
#[derive(Default)]
pub struct LineJoiner {
    unfinished: BTreeMap<StreamKey, JoinedLine>,
}

/// One direction of one session.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
struct StreamKey {
    session: u32,
    is_from_device: bool,
}

impl LineJoiner {
    /// Takes the next event under a number of the caller's choice. Returns the lines that it completes.
    ///
    /// Only lines that span several events are returned. So of each event only the first and the last line matter, and of these
    /// only the bytes near its borders.
    pub fn push(&mut self, number: usize, event: &TranscriptEvent) -> Vec<JoinedLine> {
        let key = |from: Side| StreamKey { session: event.session, is_from_device: from == Side::Device };
        let hex;
        let (from, content) = match &event.kind {
            EventKind::Say { from, body: MessageBody::Text(text) } => (*from, text.as_bytes()),
            EventKind::Say { from, body: MessageBody::Hex(bytes) } => {
                hex = searchable(bytes);
                (*from, hex.as_slice())
            }
            EventKind::Close(_) => {
                let lines = [Side::Agent, Side::Device].map(|from| self.unfinished.remove(&key(from)));
                return lines.into_iter().flatten().filter(JoinedLine::is_spread).collect();
            }
            _ => return Vec::new(),
        };
        let mut line = self.unfinished.remove(&key(from)).unwrap_or(JoinedLine { from, bytes: Vec::new() });
        // An HTTP message is not joined, because it is complete and its length must stay right.
        if !http::starts_message(content) {
            let placed = |offset: usize| PlacedByte { byte: content[offset], event: number, offset };
            let is_end = |byte: &u8| matches!(byte, b'\r' | b'\n');

            // The start of the event continues the unfinished line.
            let first_end = content.iter().position(is_end).map_or(content.len(), |end| end + 1);
            line.bytes.extend((0..first_end.min(REACH)).map(placed));

            // The end of the event begins the next line, unless the same line goes on.
            let last_start = content.iter().rposition(is_end).map_or(0, |end| end + 1);
            let rest = if last_start > 0 || content.len() > REACH {
                (last_start.max(content.len().saturating_sub(REACH))..content.len()).map(placed).collect()
            } else if line.bytes.len() > LINE_BYTES_MAX {
                // The line is too long. It is returned as it is, and its end is kept for a secret that goes on.
                line.bytes[line.bytes.len() - REACH..].to_vec()
            } else {
                // The same line goes on.
                self.unfinished.insert(key(from), line);
                return Vec::new();
            };
            self.unfinished.insert(key(from), JoinedLine { from, bytes: rest });
        }
        if line.is_spread() { vec![line] } else { Vec::new() }
    }

    /// Returns the lines that have not ended.
    pub fn finish(&mut self) -> Vec<JoinedLine> {
        std::mem::take(&mut self.unfinished).into_values().filter(JoinedLine::is_spread).collect()
    }

    /// Returns the lines of all events, which are numbered from 0.
    pub(crate) fn join_all(events: &[TranscriptEvent]) -> Vec<JoinedLine> {
        let mut joiner = Self::default();
        let mut lines: Vec<JoinedLine> =
            events.iter().enumerate().flat_map(|(number, event)| joiner.push(number, event)).collect();
        lines.extend(joiner.finish());
        lines
    }
}

impl JoinedLine {
    /// Returns whether the line has bytes of more than one event.
    fn is_spread(&self) -> bool {
        self.bytes.first().map(|first| first.event) != self.bytes.last().map(|last| last.event)
    }

    /// Returns the number of the event in which the line begins.
    pub(crate) fn start(&self) -> usize {
        self.bytes.first().map_or(0, |first| first.event)
    }

    /// Returns the positions of the bytes that a terminal shows: without control sequences, and without what was erased.
    fn visible_positions(&self) -> Vec<usize> {
        let mut shown = Vec::new();
        let mut bytes = self.bytes.iter().map(|placed| placed.byte).enumerate().peekable();
        while let Some((at, byte)) = bytes.next() {
            match byte {
                BACKSPACE | DELETE => _ = shown.pop(),
                ESCAPE if bytes.peek().is_some_and(|(_, next)| *next == b'[') => {
                    // Skip the bracket, the parameters and the final byte.
                    bytes.next();
                    bytes.find(|(_, last)| !matches!(last, b' '..=b'?'));
                }
                _ => shown.push(at),
            }
        }
        shown
    }

    fn text(&self, positions: &[usize]) -> Vec<u8> {
        positions.iter().map(|at| self.bytes[*at].byte).collect()
    }

    /// Returns the positions of the line as it was sent and, if they differ, as it was shown.
    fn readings(&self) -> Vec<Vec<usize>> {
        let mut readings = vec![(0..self.bytes.len()).collect(), self.visible_positions()];
        readings.dedup();
        readings
    }

    /// Remembers the secrets that a typed line names.
    pub(crate) fn teach_secrets(&self, masker: &mut SecretMasker) {
        if self.from == Side::Agent {
            masker.learn(&self.text(&self.visible_positions()), FieldFinder::new(TextSyntax::Console));
        }
    }

    /// Returns the secrets that are in the line, and in none of its parts alone.
    pub(crate) fn leaks<'a>(&self, scan: &'a SecretScan) -> Vec<&'a Secret> {
        let mut leaks = Vec::new();
        for reading in self.readings() {
            for secret in scan.leaks(&self.text(&reading)) {
                let holds_secret = |part: &[PlacedByte]| {
                    let part: Vec<u8> = part.iter().map(|placed| placed.byte).collect();
                    scan.leaks(&part).contains(&secret)
                };
                if !leaks.contains(&secret)
                    && !self.bytes.chunk_by(|a, b| a.event == b.event).any(holds_secret)
                {
                    leaks.push(secret);
                }
            }
        }
        leaks
    }
}

/// The bytes to remove from events, because they belong to a secret that is spread over several of them.
#[derive(Default)]
pub struct SecretParts {
    /// By event and offset: whether a secret begins at this byte.
    bytes: HashMap<usize, BTreeMap<usize, bool>>,
    /// By event and offset: the text that takes the place of a secret, if that is not the placeholder.
    replacements: HashMap<(usize, usize), String>,
}

/// A search for the parts of a text that are to be replaced, each with its replacement.
pub(crate) type ReplacementSearch<'a> = &'a dyn Fn(&[u8]) -> Vec<(Range<usize>, String)>;

impl SecretParts {
    /// Adds the secrets of a line. If the independent search of `audit` would still find one after that, the whole line is added.
    pub fn add(&mut self, line: &JoinedLine, scan: &SecretScan) {
        for reading in line.readings() {
            let text = line.text(&reading);
            let edits = scan.masker.edits(&text, None);
            if !scan.leaks(&apply(&text, &edits, PLACEHOLDER)).is_empty() {
                let has_end = matches!(text.last(), Some(b'\r' | b'\n'));
                return self.insert(&line.bytes[..line.bytes.len() - usize::from(has_end)]);
            }
            for edit in edits {
                // Remove all that was sent between the first and the last byte of the secret, including what was erased.
                if let Some(part @ [first, ..]) = reading.get(edit.range) {
                    self.insert(&line.bytes[*first..=part[part.len() - 1]]);
                }
            }
        }
    }

    /// Adds the parts of a line that are to be replaced, and that no single event holds.
    pub(crate) fn add_replacements(&mut self, line: &JoinedLine, find: ReplacementSearch<'_>) {
        for reading in line.readings() {
            for (range, replacement) in find(&line.text(&reading)) {
                let bytes = &line.bytes[reading[range.start]..=reading[range.end - 1]];
                if let [first, .., last] = bytes
                    && first.event != last.event
                {
                    self.replacements.insert((first.event, first.offset), replacement);
                    self.insert(bytes);
                }
            }
        }
    }

    fn insert(&mut self, secret: &[PlacedByte]) {
        for (at, placed) in secret.iter().enumerate() {
            *self.bytes.entry(placed.event).or_default().entry(placed.offset).or_default() |= at == 0;
        }
    }

    /// Returns whether there is nothing to remove.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// Masks the event with this number, and returns whether anything is left of it. A secret becomes one placeholder in its
    /// first event, so that its length does not show.
    pub fn mask(&self, number: usize, event: &mut TranscriptEvent) -> bool {
        match (self.bytes.get(&number), &mut event.kind) {
            (Some(parts), EventKind::Say { body: MessageBody::Text(text), .. }) => {
                let mut masked = String::new();
                for (at, letter) in text.char_indices() {
                    // A character becomes the placeholder if a secret begins in it, and is dropped if it is a later part of one.
                    match parts.range(at..at + letter.len_utf8()).map(|(_, is_first)| *is_first).max() {
                        Some(true) => masked.push_str(
                            self.replacements.get(&(number, at)).map_or(PLACEHOLDER, String::as_str),
                        ),
                        Some(false) => {}
                        None => masked.push(letter),
                    }
                }
                *text = masked;
                !text.is_empty()
            }
            (Some(parts), EventKind::Say { body: MessageBody::Hex(bytes), .. }) => {
                for offset in parts.keys() {
                    bytes.mask(*offset..offset + 1);
                }
                true
            }
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::lint::{Rules, lint};
    use crate::redact::Redactor;
    use crate::{DeviceIdentity, LinkInfo, Transcript, TranscriptHeader};

    /// Returns the events of a text that is typed and echoed in pieces of this size.
    fn typed(text: &str, size: usize) -> Vec<TranscriptEvent> {
        let say = |piece: &[u8], from| {
            let body = crate::redact::body_from_bytes(piece.to_vec());
            TranscriptEvent::new(Duration::ZERO, 0, EventKind::Say { from, body })
        };
        text.as_bytes()
            .chunks(size)
            .flat_map(|piece| [say(piece, Side::Agent), say(piece, Side::Device)])
            .collect()
    }

    fn text_sent_by(events: &[TranscriptEvent], side: Side) -> String {
        let text = |event: &TranscriptEvent| match &event.kind {
            EventKind::Say { from, body: MessageBody::Text(text) } if *from == side => text.clone(),
            EventKind::Say { from, body: MessageBody::Hex(bytes) } if *from == side => format!("<{bytes}>"),
            _ => String::new(),
        };
        events.iter().map(text).collect()
    }

    #[test]
    fn a_secret_is_masked_on_both_sides_however_it_is_typed() {
        let long = "x ".repeat(2046);
        for (secret, text, masked) in [
            ("Zk7mQ9vx", "add Zk7mQ9vx now\rls\r", "add ******** now\rls\r"),
            ("Zk7mQ9vx", "add Zk7mQ9vx", "add ********"),
            ("Zk7mQ9vx", "add Zk7n\x08\x1b[KmQ9vx\r", "add ********\r"),
            ("Zk7mQ9vx", &format!("{long}Zk7mQ9vx\r"), &format!("{long}********\r")),
            ("", "user --password Zk7mQ9vx\r", "user --password ********\r"),
        ] {
            for size in [1, 2, 3] {
                let mut events = typed(text, size);
                Redactor::new(SecretScan::new().with("password", secret)).clean_all(&mut events);
                assert_eq!(
                    [text_sent_by(&events, Side::Agent), text_sent_by(&events, Side::Device)],
                    [masked; 2],
                    "{size}"
                );
            }
        }
        let mut events = typed("add Zk\u{e4}7\r", 1);
        Redactor::new(SecretScan::new().with("password", "Zk\u{e4}7")).clean_all(&mut events);
        assert_eq!(text_sent_by(&events, Side::Agent), "add ********<xx><xx>\r");
    }

    #[test]
    fn the_scan_and_the_lint_find_a_secret_that_was_typed_key_by_key() {
        let header = TranscriptHeader::new(DeviceIdentity::new("V", "M"), LinkInfo::new("telnet", "tcp", 23));
        let rules = Rules { scan: SecretScan::new().with("password", "Zk7mQ9vx"), scratch: true };
        for text in ["Zk7mQ9vx\r", "Zk7mQ9vx"] {
            let transcript = Transcript { header: header.clone(), events: typed(text, 1) };
            let leaks = transcript.find_leaks(&rules.scan);
            assert_eq!(leaks.iter().map(|leak| leak.line).collect::<Vec<_>>(), [2, 3]);
            let findings = lint("t", &transcript.canonical(), &rules);
            assert_eq!(findings.iter().map(|finding| finding.line).collect::<Vec<_>>(), [2, 3]);
        }
    }
}

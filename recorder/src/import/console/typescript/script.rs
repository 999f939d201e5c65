//! Splits a file of script(1) into its first line, the recorded bytes and its last line.

use super::super::source::{SourceFile, lines};
use super::marks::{STARTED, is_first, is_last};

/// One file of script(1), with a cursor in its recorded bytes.
pub(super) struct ScriptFile<'a> {
    source: SourceFile<'a>,
    /// The text after `Script started on`.
    header: &'a str,
    /// The recorded bytes that have not been consumed.
    pub(super) rest: &'a [u8],
    /// The offset of `rest` in the file.
    at: usize,
}

impl<'a> ScriptFile<'a> {
    /// Splits a file into its parts. Problems are added to `warnings`.
    pub(super) fn parse(source: SourceFile<'a>, warnings: &mut Vec<String>) -> Self {
        let whole = source.bytes;
        let (above, first) = lines(whole).find(|(_, line)| !line.is_empty()).unwrap_or_default();
        let (header, at) = if is_first(first) {
            (first.strip_prefix(STARTED).unwrap_or(first), whole.len().min(above + first.len() + 1))
        } else {
            warnings.push(format!(
                "{}: the line `Script started on …` is missing, so the whole file is imported",
                source.position(0)
            ));
            (&[][..], 0)
        };
        let body = whole.get(at..).unwrap_or_default();
        // Only the last line may be the end: anything may be written to a terminal.
        let text = body.trim_ascii_end();
        let last_feed = text.iter().rposition(|byte| *byte == b'\n');
        let last_line = &text[last_feed.map_or(0, |at| at + 1)..];
        let body_end = is_last(last_line).then_some(last_feed.unwrap_or_default());
        if body_end.is_none() {
            warnings.push(format!(
                "{}: the line `Script done on …` is missing, so the recording was cut off; the existing \
                 part is kept",
                source.position(whole.len())
            ));
        }
        let rest = body.get(..body_end.unwrap_or(body.len())).unwrap_or_default();
        if let Some(second_start) = find_second_recording(rest) {
            warnings.push(format!(
                "{}: another recording was appended here (script --append); both are imported as one, \
                 including the lines that script wrote between them",
                source.position(at + second_start)
            ));
        }
        Self { source, header: std::str::from_utf8(header).unwrap_or_default(), rest, at }
    }

    /// Returns the name of the file.
    pub(super) fn name(&self) -> &'a str {
        self.source.name
    }

    /// Returns the position of the cursor, for messages.
    pub(super) fn position(&self) -> String {
        self.source.position(self.at)
    }

    /// Returns when the recording began.
    pub(super) fn start_time(&self) -> Option<jiff::Timestamp> {
        // Older versions write the date in the locale's words, which are not parsed. Other text may surround
        // the date.
        let words = self.header.split(" [").next()?;
        let digit = words.find(|c: char| c.is_ascii_digit())?;
        let mut words = words.get(digit..)?.split_whitespace();
        format!("{} {}", words.next()?, words.next()?).parse().ok()
    }

    /// Returns the recorded command.
    pub(super) fn command(&self) -> Option<String> {
        let (_, rest) = self.header.split_once("COMMAND=\"")?;
        // The command itself may have quotes.
        let end = ["\" TERM=", "\" <not", "\" TTY=", "\"]"].iter().filter_map(|end| rest.find(end)).min()?;
        rest.get(..end).map(str::to_owned)
    }

    /// Consumes `count` bytes. Returns them, and the number that the file was too short for.
    pub(super) fn take(&mut self, count: usize) -> (&'a [u8], usize) {
        let (taken, rest) = self.rest.split_at(count.min(self.rest.len()));
        self.rest = rest;
        self.at += taken.len();
        (taken, count - taken.len())
    }
}

/// Finds the start of a second, appended recording.
fn find_second_recording(bytes: &[u8]) -> Option<usize> {
    let mut lines = lines(bytes).peekable();
    while let Some((_, line)) = lines.next() {
        if let Some((at, next)) = lines.peek()
            && is_last(line)
            && is_first(next)
        {
            return Some(*at);
        }
    }
    None
}

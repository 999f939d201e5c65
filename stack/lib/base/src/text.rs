//! Reads text that a program has printed, and that a terminal, a mail client or Windows may have changed since.
//! Every importer of text starts here.
//!
//! * [`PrintedText`] is for formats that consist of lines, such as walks.
//! * [`read_json`] is for JSON.
//! * [`RecordedText`] is for recordings of terminals, in which codes, prompts and blanks are content.
//!
//! Encodings, line ends, indentation and the quotation marks of mail are undone silently, because nothing is
//! lost by that. Every other change is in the [`TextNotes`], which the caller must show.

mod codes;
mod json;
mod notes;
mod prompt;
mod recorded;
#[cfg(test)]
mod tests;
mod wrapping;

use std::borrow::Cow;

use crate::encoding::to_utf8;
pub use codes::{visible, without_codes};
pub use json::{JsonLines, read_json};
pub use notes::TextNotes;
pub use prompt::{ShellPrompt, runs_program};
pub use recorded::{RecordedText, RecordingFormat};

/// A longer run of blank lines is shortened to this, because each line costs memory.
const BLANK_RUN_MAX: usize = 1000;

/// What the reader must know about the lines of a format.
pub trait LineFormat {
    /// Returns whether a line without its indentation clearly belongs to the format, and begins a record.
    fn begins_record(&self, line: &[u8]) -> bool;

    /// Returns whether a line may be the rest of the line before it.
    fn continues(&self, _previous: &[u8], _line: &[u8]) -> Continuation {
        Continuation::Never
    }

    /// Returns whether this is the name of a program that prints the format.
    fn is_tool(&self, _name: &[u8]) -> bool {
        false
    }

    /// Returns whether a carriage return at the end of this record may be part of a value.
    fn may_end_in_return(&self, _record: &[u8]) -> bool {
        false
    }
}

/// Whether a line is the rest of a wrapped line.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Continuation {
    /// The line before it is complete.
    Never,
    /// Only the widths of the lines can tell.
    Possibly,
    /// The line before it makes no sense without it.
    Surely,
}

/// What a line is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum LineKind {
    /// It begins a record of the format.
    Record,
    /// It is a prompt or a command of a shell. It may hold a password, so no message may quote it.
    Command,
    /// It looks like a prompt, but so may a line of a quoted text.
    LikeCommand,
    /// It is blank, a further line of a value, or unknown.
    Other,
}

/// A line as its program has printed it, without its line end.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct TextLine<'a> {
    /// Its number in the file, from 1.
    pub number: usize,
    /// Its content. Values of devices need not be UTF-8.
    pub bytes: Cow<'a, [u8]>,
    /// What it is.
    pub kind: LineKind,
    /// The number of columns that were removed before it.
    margin: usize,
}

impl TextLine<'_> {
    /// Returns whether it is, or looks like, a line of a shell.
    #[must_use]
    pub fn is_of_shell(&self) -> bool {
        matches!(self.kind, LineKind::Command | LineKind::LikeCommand)
    }

    fn is_blank(&self) -> bool {
        self.bytes.trim_ascii().is_empty()
    }

    /// Cuts the line down to this range of its bytes.
    fn keep(&mut self, part: std::ops::Range<usize>) {
        match &mut self.bytes {
            Cow::Borrowed(bytes) => *bytes = bytes.get(part).unwrap_or_default(),
            Cow::Owned(bytes) => *bytes = bytes.get(part).unwrap_or_default().to_vec(),
        }
    }
}

/// The lines of a file, as its program has printed them.
#[derive(Clone, Debug)]
pub struct PrintedText<'a> {
    /// The lines. Those of a shell are still among them, because they end the value before them.
    pub lines: Vec<TextLine<'a>>,
    /// What was changed, and what looks damaged.
    pub notes: TextNotes,
}

impl<'a> PrintedText<'a> {
    /// Reads any bytes.
    #[must_use]
    pub fn read(bytes: &'a [u8], format: &dyn LineFormat) -> Self {
        let decoded = match to_utf8(bytes) {
            Cow::Borrowed(text) => return Self::from_decoded(text, format),
            Cow::Owned(text) => text,
        };
        let PrintedText { lines, notes } = PrintedText::from_decoded(&decoded, format);
        let owned = |TextLine { number, bytes, kind, margin }: TextLine<'_>| TextLine {
            number,
            bytes: Cow::Owned(bytes.into_owned()),
            kind,
            margin,
        };
        Self { lines: lines.into_iter().map(owned).collect(), notes }
    }

    /// Returns the text without the lines of a shell, which are added to the notes. Each line has the number that it
    /// has in the file, so that the errors of a parser name the right place.
    #[must_use]
    pub fn into_output(mut self) -> (Vec<u8>, TextNotes) {
        let mut text = Vec::new();
        let mut number = 1;
        for line in &self.lines {
            text.resize(text.len() + line.number.saturating_sub(number), b'\n');
            number = line.number + 1;
            if line.is_of_shell() {
                self.notes.add_shell_line(line.number);
            } else {
                text.extend_from_slice(&line.bytes);
            }
            text.push(b'\n');
        }
        (text, self.notes)
    }

    fn from_decoded(bytes: &'a [u8], format: &dyn LineFormat) -> Self {
        let mut text = Self { lines: Vec::new(), notes: TextNotes::default() };
        // Programs of DOS end a file with Ctrl-Z.
        let bytes = bytes.strip_suffix(b"\x1a").unwrap_or(bytes);
        let line_end = if bytes.contains(&b'\n') { b'\n' } else { b'\r' };
        let mut blanks = 0;
        for (number, line) in
            (1..).zip(bytes.strip_suffix(&[line_end]).unwrap_or(bytes).split(|byte| *byte == line_end))
        {
            blanks = if line.trim_ascii().is_empty() { blanks + 1 } else { 0 };
            if blanks <= BLANK_RUN_MAX {
                text.add_line(number, line, format);
            }
        }
        text.remove_margins();
        text.remove_returns(bytes.ends_with(b"\r\n"), format);
        text.remove_double_spacing();
        text.remove_padding();
        wrapping::join(&mut text, format);
        text
    }

    /// Adds a line of the file as a terminal shows it. A carriage return before a record begins a new line.
    fn add_line(&mut self, number: usize, line: &'a [u8], format: &dyn LineFormat) {
        let is_record = |line: &[u8]| format.begins_record(without_margin(line));
        let mut bytes = codes::clean(line, number, &mut self.notes);
        if bytes.contains(&codes::BACKSPACE) && !is_record(&bytes) {
            bytes = codes::without_erased(&bytes).into();
            self.notes.add(notes::CODES, number);
        }
        // Carriage returns cut the line into pieces. When a piece begins a record, the text before it is a line of its own if it
        // is a record too. Otherwise the terminal has overwritten it, as it does with a progress message.
        let mut line_start = 0;
        let mut piece_start = 0;
        for piece in bytes.split(|byte| *byte == b'\r') {
            if piece_start > 0 && is_record(piece) {
                let before = bytes.get(line_start..piece_start - 1).unwrap_or_default();
                if is_record(before) {
                    self.push(number, before.to_vec().into(), format);
                } else if !before.trim_ascii().is_empty() {
                    self.notes.add(notes::OVERWRITTEN, number);
                }
                line_start = piece_start;
            }
            piece_start += piece.len() + 1;
        }
        if line_start > 0 {
            bytes = bytes.get(line_start..).unwrap_or_default().to_vec().into();
        }
        self.push(number, bytes, format);
    }

    fn push(&mut self, number: usize, bytes: Cow<'a, [u8]>, format: &dyn LineFormat) {
        let content = without_margin(&bytes);
        let kind = if format.begins_record(content) {
            LineKind::Record
        } else {
            prompt::kind(content.trim_ascii(), format)
        };
        self.lines.push(TextLine { number, bytes, kind, margin: 0 });
    }

    /// Removes all indentation from records, and from other lines what the records have in common.
    fn remove_margins(&mut self) {
        let mut margins = self.records().map(|line| margin(&line.bytes));
        // A selection with the mouse often misses the indentation of its first line.
        let first = margins.next().unwrap_or_default();
        let common = margins.reduce(common_start).unwrap_or(first).to_vec();
        for line in &mut self.lines {
            line.margin = match line.kind {
                LineKind::Other if line.bytes.starts_with(&common) => common.len(),
                // A line without the common margin stays as it is,
                // unless it is only that margin without its last blanks, as `>` is.
                LineKind::Other if line.bytes.trim_ascii_end() != common.trim_ascii_end() => 0,
                _ => margin(&line.bytes).len(),
            };
            if line.margin > 0 {
                line.keep(line.margin..line.bytes.len());
            }
        }
    }

    /// Removes the carriage returns of line ends. Some devices have them inside their texts, so the last line and the
    /// records with whole values decide how many a line end has.
    fn remove_returns(&mut self, ends_with_return: bool, format: &dyn LineFormat) {
        let count_returns = |line: &[u8]| line.iter().rev().take_while(|byte| **byte == b'\r').count();
        let complete_records = self.records().filter(|line| {
            line.bytes.ends_with(b"\r") && !format.may_end_in_return(line.bytes.trim_ascii_end())
        });
        let returns_per_line_end = complete_records
            .map(|line| count_returns(&line.bytes))
            .max()
            .unwrap_or(usize::from(ends_with_return));
        for line in
            self.lines.iter_mut().filter(|line| returns_per_line_end > 0 && line.bytes.ends_with(b"\r"))
        {
            line.keep(0..line.bytes.len() - count_returns(&line.bytes).min(returns_per_line_end));
        }
    }

    /// Removes the blank line after each line, which a program adds if it takes CR LF for two line ends.
    fn remove_double_spacing(&mut self) {
        let has_three_records = self.records().nth(2).is_some();
        if has_three_records && self.lines.iter().skip(1).step_by(2).all(TextLine::is_blank) {
            self.lines = std::mem::take(&mut self.lines).into_iter().step_by(2).collect();
        }
    }

    /// Removes the blanks with which the console of Windows fills each line.
    fn remove_padding(&mut self) {
        let longest = self.records().map(|line| line.bytes.len()).max().unwrap_or_default();
        let is_padded = |line: &TextLine<'_>| line.bytes.ends_with(b" ");
        let has_three_padded = self.records().filter(|line| is_padded(line)).nth(2).is_some();
        // The text counts as padded only if each record ends in a blank, or fills the whole width by itself.
        if !has_three_padded || !self.records().all(|line| is_padded(line) || line.bytes.len() == longest) {
            return;
        }
        for line in self.lines.iter_mut().filter(|line| is_padded(line)) {
            line.keep(0..line.bytes.trim_ascii_end().len());
            self.notes.add(notes::PADDING, line.number);
        }
    }

    fn records(&self) -> impl Iterator<Item = &TextLine<'a>> {
        self.lines.iter().filter(|line| line.kind == LineKind::Record)
    }
}

/// Returns the indentation of a line, with the marks that quote it in a mail.
fn margin(line: &[u8]) -> &[u8] {
    line.split_at(line.iter().take_while(|byte| matches!(byte, b' ' | b'\t' | b'>')).count()).0
}

fn without_margin(line: &[u8]) -> &[u8] {
    line.split_at(margin(line).len()).1
}

fn common_start<'a>(left: &'a [u8], right: &'a [u8]) -> &'a [u8] {
    left.split_at(left.iter().zip(right).take_while(|(left, right)| left == right).count()).0
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    memchr::memmem::find(bytes, part).is_some()
}

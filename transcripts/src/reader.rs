//! Reads a transcript line by line.

use std::fs::File;
use std::io::BufRead;
use std::path::Path;

use fencelab_base::encoding;

use crate::text::LineReader;
use crate::{Error, TranscriptEvent, TranscriptHeader, decode};

/// An iterator over the events of a transcript, which holds only one line in memory.
///
/// The header is read at once. After an error the iterator continues with the next line, so all readable
/// events of a damaged file are available. A caller that needs all or nothing stops at the first error.
pub struct TranscriptReader<R> {
    lines: LineReader<R>,
    header: TranscriptHeader,
}

impl TranscriptReader<Box<dyn BufRead>> {
    /// Opens a file, in whatever encoding it was saved.
    ///
    /// # Errors
    /// The file cannot be read, or its first line is not a header this program can read.
    pub fn open(path: &Path) -> Result<Self, Error> {
        let text = File::open(path).and_then(encoding::read);
        let text = text.map_err(|source| Error::Io { doing: "read", path: path.into(), source })?;
        Self::new(path.display().to_string(), text)
    }
}

impl<R: BufRead> TranscriptReader<R> {
    /// Reads the header. `name` is the name of the source in errors.
    ///
    /// # Errors
    /// The source cannot be read, or its first line is not a header this program can read.
    pub fn new(name: impl Into<String>, source: R) -> Result<Self, Error> {
        let mut lines = LineReader::new(name, source);
        let Some(first) = lines.next() else {
            return Err(lines.error(
                1,
                "the file is empty",
                "the first line must be the header: {\"transcript\":\"1.0\",…}",
            ));
        };
        let (number, line) = first?;
        let header = decode::parse_header_line(lines.file(), number, &line)?;
        Ok(Self { lines, header })
    }

    /// Returns the header.
    pub fn header(&self) -> &TranscriptHeader {
        &self.header
    }

    /// Returns the next event with the number of its line, from 1.
    pub fn next_line(&mut self) -> Option<(usize, Result<TranscriptEvent, Error>)> {
        match self.lines.next()? {
            Ok((number, line)) => Some((
                number,
                decode::parse_event_line(self.lines.file(), number, &line, self.header.version),
            )),
            Err(error) => Some((error.place().map_or(0, |place| place.line), Err(error))),
        }
    }
}

impl<R: BufRead> Iterator for TranscriptReader<R> {
    type Item = Result<TranscriptEvent, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_line().map(|(_, event)| event)
    }
}

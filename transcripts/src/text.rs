//! Splits an untrusted source into lines. A line that is too long or not UTF-8 is an error.

use std::io::{BufRead, Read};
use std::path::PathBuf;

use fencelab_base::input::LINE_BYTES_MAX;

use crate::error::{Error, FilePosition};

/// A reader of numbered lines.
pub(crate) struct LineReader<R> {
    source: R,
    file: String,
    number: usize,
    has_failed: bool,
}

impl<R: BufRead> LineReader<R> {
    pub(crate) fn new(file: impl Into<String>, source: R) -> Self {
        Self { source, file: file.into(), number: 0, has_failed: false }
    }

    pub(crate) fn file(&self) -> &str {
        &self.file
    }

    /// Returns the next line that is not blank, without its line end, and its number from 1.
    pub(crate) fn next(&mut self) -> Option<Result<(usize, String), Error>> {
        while !self.has_failed {
            let mut line = Vec::new();
            let read = (&mut self.source).take(LINE_BYTES_MAX + 1).read_until(b'\n', &mut line);
            self.number += 1;
            match read {
                Err(source) => {
                    self.has_failed = true;
                    return Some(Err(Error::Io { doing: "read", path: PathBuf::from(&self.file), source }));
                }
                Ok(0) => return None,
                Ok(_) => {}
            }
            if self.number == 1 && line.windows(3).any(|bytes| bytes == b"}\r{") {
                self.has_failed = true;
                return Some(Err(self.error(
                    1,
                    "the lines end with CR only",
                    "save the file with LF or CR LF",
                )));
            }
            if line.last() == Some(&b'\n') {
                line.pop();
                if line.last() == Some(&b'\r') {
                    line.pop();
                }
            } else if line.len() as u64 > LINE_BYTES_MAX {
                self.has_failed = true;
                return Some(Err(self.error(
                    1,
                    "the line is longer than 16 MiB",
                    "this is not a transcript",
                )));
            }
            match String::from_utf8(line) {
                Ok(line) if line.trim_ascii().is_empty() => {}
                Ok(line) => return Some(Ok((self.number, line))),
                Err(error) => {
                    let valid_length = error.utf8_error().valid_up_to();
                    let column =
                        String::from_utf8_lossy(error.as_bytes().get(..valid_length).unwrap_or_default())
                            .chars()
                            .count()
                            + 1;
                    return Some(Err(self.error(
                        column,
                        "the line is not UTF-8",
                        "write binary data in a `hex` field",
                    )));
                }
            }
        }
        None
    }

    /// Returns an error about the current line.
    pub(crate) fn error(&self, column: usize, what: &str, hint: &str) -> Error {
        let place = FilePosition { file: self.file.clone(), line: self.number.max(1), column };
        Error::Line { place, field: None, what: what.into(), hint: hint.into() }
    }
}

//! Writes a transcript event by event.

use std::io::{self, Write};
use std::path::PathBuf;

use fencelab_base::input::LINE_BYTES_MAX;

use crate::scan::SecretScan;
use crate::{Error, TranscriptEvent, TranscriptHeader, encode};

/// A writer of a transcript while it is recorded. It flushes each event, so a killed program loses at most
/// the current one.
///
/// It refuses an event that would not be read back unchanged, or that holds a secret of its [`SecretScan`].
pub struct Writer<W> {
    to: W,
    scan: SecretScan,
}

impl<W: Write> Writer<W> {
    /// Writes the header.
    ///
    /// # Errors
    /// The header's version is newer than [`FormatVersion::CURRENT`](crate::FormatVersion::CURRENT), or the
    /// header cannot be written.
    pub fn new(to: W, header: &TranscriptHeader) -> Result<Self, Error> {
        Self::guarded(to, header, SecretScan::default())
    }

    /// Writes the header. Anything that holds a secret of `scan` will be refused.
    ///
    /// # Errors
    /// As [`Writer::new`], or the header holds a secret.
    pub fn guarded(to: W, header: &TranscriptHeader, scan: SecretScan) -> Result<Self, Error> {
        if !header.version.is_writable() {
            return Err(Error::NewerVersion { version: header.version });
        }
        if let Some(error) = SecretScan::error(scan.header(header)) {
            return Err(error);
        }
        let mut writer = Self { to, scan };
        writer.line(encode::header(header))?;
        writer.flush()?;
        Ok(writer)
    }

    /// Writes one event and flushes.
    ///
    /// # Errors
    /// The event could not be read back the same, holds a secret, or cannot be written.
    pub fn write(&mut self, event: &TranscriptEvent) -> Result<(), Error> {
        self.add(event)?;
        self.flush()
    }

    /// Writes one event without flushing, which is faster for many events at once.
    ///
    /// # Errors
    /// As [`Writer::write`].
    pub fn add(&mut self, event: &TranscriptEvent) -> Result<(), Error> {
        if let Some(what) = encode::problem(event) {
            return Err(Error::Unwritable { what });
        }
        if let Some(error) = SecretScan::error(self.scan.event(event)) {
            return Err(error);
        }
        let line = encode::event(event);
        if line.len() as u64 > LINE_BYTES_MAX {
            let what = "its line would be longer than the limit of 16 MiB".into();
            return Err(Error::Unwritable { what });
        }
        self.line(line)
    }

    /// Returns the destination, so that it can be replaced.
    pub fn get_mut(&mut self) -> &mut W {
        &mut self.to
    }

    /// Returns the destination.
    pub fn into_inner(self) -> W {
        self.to
    }

    fn line(&mut self, mut line: String) -> Result<(), Error> {
        line.push('\n');
        self.to.write_all(line.as_bytes()).map_err(cannot_write)
    }

    fn flush(&mut self) -> Result<(), Error> {
        self.to.flush().map_err(cannot_write)
    }
}

fn cannot_write(source: io::Error) -> Error {
    Error::Io { doing: "write", path: PathBuf::from("the transcript"), source }
}

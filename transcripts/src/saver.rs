//! Writes a transcript's file atomically, so that it appears completely or not at all.

use std::io::{self, BufWriter, IntoInnerError};
use std::path::{Path, PathBuf};

use fencelab_base::atomic::{self, AtomicFile};

use crate::scan::SecretScan;
use crate::{Error, TranscriptEvent, TranscriptHeader, Writer};

/// A transcript's file that is written event by event under a temporary name, and renamed when it is
/// complete.
///
/// If it is dropped before [`finish`](Self::finish), it leaves nothing behind. A program that may be ended by
/// a signal must remove [`temporary_path`](Self::temporary_path) itself.
pub struct TranscriptFile {
    writer: Writer<BufWriter<AtomicFile>>,
    path: PathBuf,
}

impl TranscriptFile {
    /// Creates the file and writes the header. Anything that holds a secret of `scan` will be refused.
    ///
    /// # Errors
    /// As [`Writer::guarded`], or the file cannot be created.
    pub fn new(path: &Path, header: &TranscriptHeader, scan: SecretScan) -> Result<Self, Error> {
        let file = AtomicFile::create(path, atomic::SHARED).map_err(|source| cannot_write(path, source))?;
        let writer = Writer::guarded(BufWriter::new(file), header, scan);
        Ok(Self { writer: writer.map_err(|error| with_path(path, error))?, path: path.into() })
    }

    /// Returns the temporary name under which this process writes a file. It is beside the target, so that
    /// the rename stays in one file system.
    #[must_use]
    pub fn temporary_path(path: &Path) -> PathBuf {
        AtomicFile::temporary_path(path)
    }

    /// Writes one event.
    ///
    /// # Errors
    /// As [`Writer::write`].
    pub fn write(&mut self, event: &TranscriptEvent) -> Result<(), Error> {
        self.writer.add(event).map_err(|error| with_path(&self.path, error))
    }

    /// Gives the complete file its name, and replaces any file of that name.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn finish(self) -> Result<(), Error> {
        let file = self.writer.into_inner().into_inner().map_err(IntoInnerError::into_error);
        file.and_then(AtomicFile::commit).map(drop).map_err(|source| cannot_write(&self.path, source))
    }
}

fn cannot_write(path: &Path, source: io::Error) -> Error {
    Error::Io { doing: "write", path: path.into(), source }
}

/// Adds the path to an I/O error, because the writer does not know it.
fn with_path(path: &Path, error: Error) -> Error {
    match error {
        Error::Io { source, .. } => cannot_write(path, source),
        other => other,
    }
}

//! A whole transcript in memory.

use std::io::BufRead;
use std::path::Path;

use fencelab_base::input::InputKind;

use crate::joined::LineJoiner;
use crate::scan::{SecretLeak, SecretScan};
use crate::{Error, TranscriptEvent, TranscriptFile, TranscriptHeader, TranscriptReader, encode};

/// A recorded dialogue between an agent and a device: a header and its events.
#[derive(Clone, Debug, PartialEq)]
pub struct Transcript {
    /// The first line.
    pub header: TranscriptHeader,
    /// The other lines, in their order.
    pub events: Vec<TranscriptEvent>,
}

impl Transcript {
    /// The line of the first event in the canonical text. Lines count from 1, and the header comes first.
    pub const FIRST_EVENT_LINE: usize = 2;

    /// Parses a text. `name` is its name in errors.
    ///
    /// # Errors
    /// A line violates the format. Only the first such line is reported.
    pub fn parse(name: &str, text: &str) -> Result<Self, Error> {
        Self::read(name, text.as_bytes())
    }

    /// Reads a file.
    ///
    /// # Errors
    /// The file cannot be read, or a line violates the format.
    pub fn load(path: &Path) -> Result<Self, Error> {
        InputKind::Transcript.check(path).map_err(|source| Error::Io {
            doing: "read",
            path: path.into(),
            source,
        })?;
        Self::collect(TranscriptReader::open(path)?)
    }

    /// Reads any source. `name` is its name in errors.
    ///
    /// # Errors
    /// The source cannot be read, or a line violates the format.
    pub fn read(name: impl Into<String>, source: impl BufRead) -> Result<Self, Error> {
        Self::collect(TranscriptReader::new(name, source)?)
    }

    fn collect(mut reader: TranscriptReader<impl BufRead>) -> Result<Self, Error> {
        let events = reader.by_ref().collect::<Result<_, _>>()?;
        Ok(Self { header: reader.header().clone(), events })
    }

    /// Returns the canonical text, with one line for each event and the fields in their fixed order.
    pub fn canonical(&self) -> String {
        self.lines().collect()
    }

    /// Returns the lines of the canonical text, each with its line end.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        let lines =
            std::iter::once(encode::header(&self.header)).chain(self.events.iter().map(encode::event));
        lines.map(|line| line + "\n")
    }

    /// Returns the known secrets that are still in the transcript, each with its line in the canonical text.
    pub fn find_leaks(&self, scan: &SecretScan) -> Vec<SecretLeak> {
        let mut leaks = Vec::new();
        for leak in scan.header(&self.header) {
            leaks.push(SecretLeak { line: 1, ..leak });
        }
        for (index, event) in self.events.iter().enumerate() {
            for leak in scan.event(event) {
                leaks.push(SecretLeak { line: index + Self::FIRST_EVENT_LINE, ..leak });
            }
        }
        for joined in LineJoiner::join_all(&self.events) {
            let line = joined.start() + Self::FIRST_EVENT_LINE;
            for secret in joined.leaks(scan) {
                leaks.push(SecretLeak { secret: secret.name.clone(), line, field: "text".into() });
            }
        }
        leaks
    }

    /// Writes the canonical text to a file, atomically.
    ///
    /// # Errors
    /// As for [`Transcript::save_scanned`], except that no secrets are searched for.
    pub fn save(&self, path: &Path) -> Result<(), Error> {
        self.save_scanned(path, &SecretScan::default())
    }

    /// Writes the canonical text to a file atomically, unless it holds a secret of `scan`.
    ///
    /// # Errors
    /// The version is newer than this program's, an event could not be read back the same, a secret
    /// is left, or the file cannot be written.
    pub fn save_scanned(&self, path: &Path, scan: &SecretScan) -> Result<(), Error> {
        if let Some(error) = SecretScan::error(self.find_leaks(scan)) {
            return Err(error);
        }
        let mut saver = TranscriptFile::new(path, &self.header, SecretScan::default())?;
        self.events.iter().try_for_each(|event| saver.write(event))?;
        saver.finish()
    }
}

/// Writes the canonical text.
impl std::fmt::Display for Transcript {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.canonical())
    }
}

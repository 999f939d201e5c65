//! A whole transcript in memory.

use std::io::BufRead;
use std::path::Path;

use fencelab_base::input::Whole;

use crate::scan::Scan;
use crate::{Error, Event, Header, Reader, Saver, encode};

/// A header and its events.
#[derive(Clone, Debug, PartialEq)]
pub struct Transcript {
    /// The first line.
    pub header: Header,
    /// The other lines, in their order.
    pub events: Vec<Event>,
}

impl Transcript {
    /// Reads a text; `name` stands for it in errors.
    ///
    /// # Errors
    /// The first line that is not what the format asks for.
    pub fn parse(name: &str, text: &str) -> Result<Self, Error> {
        Self::read(name, text.as_bytes())
    }

    /// Reads a file.
    ///
    /// # Errors
    /// The file cannot be read, or the first line that is not what the format asks for.
    pub fn load(path: &Path) -> Result<Self, Error> {
        Whole::Transcript.check(path).map_err(|source| Error::Io {
            doing: "read",
            path: path.into(),
            source,
        })?;
        Self::collect(Reader::open(path)?)
    }

    /// Reads any source; `name` stands for it in errors.
    ///
    /// # Errors
    /// The source cannot be read, or the first line that is not what the format asks for.
    pub fn read(name: impl Into<String>, source: impl BufRead) -> Result<Self, Error> {
        Self::collect(Reader::new(name, source)?)
    }

    fn collect(mut reader: Reader<impl BufRead>) -> Result<Self, Error> {
        let events = reader.by_ref().collect::<Result<_, _>>()?;
        Ok(Self { header: reader.header().clone(), events })
    }

    /// The canonical text: one line each, fields in their fixed order.
    pub fn canonical(&self) -> String {
        self.lines().collect()
    }

    /// The lines of the canonical text, each with its line end.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        let lines =
            std::iter::once(encode::header(&self.header)).chain(self.events.iter().map(encode::event));
        lines.map(|line| line + "\n")
    }

    /// Writes the canonical text to a file: all of it or nothing.
    ///
    /// # Errors
    /// As [`Transcript::save_scanned`], but for secrets.
    pub fn save(&self, path: &Path) -> Result<(), Error> {
        self.save_scanned(path, &Scan::default())
    }

    /// The same, unless it still holds one of the secrets.
    ///
    /// # Errors
    /// The version is newer than this program's, an event could not be read back the same, a secret
    /// is left, or the file cannot be written.
    pub fn save_scanned(&self, path: &Path, scan: &Scan) -> Result<(), Error> {
        if let Some(error) = Scan::error(scan.transcript(self)) {
            return Err(error);
        }
        let mut saver = Saver::new(path, &self.header, Scan::default())?;
        self.events.iter().try_for_each(|event| saver.write(event))?;
        saver.finish()
    }
}

/// The canonical text.
impl std::fmt::Display for Transcript {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.canonical())
    }
}

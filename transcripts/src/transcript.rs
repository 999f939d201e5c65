//! A whole transcript in memory.

use std::io::BufRead;
use std::path::Path;

use fencelab_base::input::Whole;

use crate::joined::LineJoiner;
use crate::scan::{Leak, Scan, Secret};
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

    /// Returns the known secrets that are still in the transcript, each with its line in the canonical text.
    pub fn find_leaks(&self, scan: &Scan) -> Vec<Leak> {
        let header = scan.header(&self.header);
        let events = self.events.iter().map(|event| scan.event(event));
        let spread = LineJoiner::lines_of(&self.events).into_iter().flat_map(|line| {
            let leak = |secret: &Secret| Leak {
                secret: secret.name.clone(),
                line: line.start() + 2,
                field: "text".into(),
            };
            line.leaks(scan).into_iter().map(leak).collect::<Vec<_>>()
        });
        // The header is line 1, so the event with index 0 is in line 2.
        std::iter::once(header)
            .chain(events)
            .enumerate()
            .flat_map(|(index, leaks)| leaks.into_iter().map(move |leak| Leak { line: index + 1, ..leak }))
            .chain(spread)
            .collect()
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
        if let Some(error) = Scan::error(self.find_leaks(scan)) {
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

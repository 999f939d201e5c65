//! The errors of reading and writing transcripts. An error in a line has a position and a hint.

use std::fmt;
use std::io;
use std::path::PathBuf;

/// A position in a file, displayed as `file:line:column`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct FilePosition {
    /// The file's name, as it was given.
    pub file: String,
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
}

impl fmt::Display for FilePosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.file, self.line, self.column)
    }
}

/// The reason why a transcript could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A line violates the format.
    #[error("{place}: {}{what}; {hint}", field_prefix(.field))]
    Line {
        /// The position of the error.
        place: FilePosition,
        /// The dotted path of the field, or `None` if the error is about the whole line.
        field: Option<String>,
        /// What is wrong.
        what: String,
        /// How to fix it.
        hint: String,
    },
    /// A file could not be read or written.
    #[error("cannot {doing} {}: {source}", path.display())]
    Io {
        /// The operation, such as `read` or `write`.
        doing: &'static str,
        /// The path of the file, or the name of another source.
        path: PathBuf,
        /// The system's reason.
        source: io::Error,
    },
    /// An event cannot be written so that it would be read back unchanged.
    #[error("cannot write this event: {what}")]
    Unwritable {
        /// Which field is at fault, and how.
        what: String,
    },
    /// The version of the transcript is newer than what this program may write.
    #[error(
        "the transcript has version {version}, but this release writes only versions up to {}; use a newer \
         fencelab, so that no fields are lost",
        crate::FormatVersion::CURRENT
    )]
    NewerVersion {
        /// The transcript's version.
        version: crate::FormatVersion,
    },
    /// A known secret would be written. The error never contains the secret itself.
    #[error("the transcript still contains a secret: {} in {place}{}; redact it first", .secret, more(.others))]
    Secret {
        /// The secret's name, for example `password`.
        secret: String,
        /// The line, if it is known, and the field.
        place: String,
        /// The number of other places that hold a secret.
        others: usize,
    },
}

impl Error {
    /// Returns the position, if the error is about a line.
    pub fn place(&self) -> Option<&FilePosition> {
        match self {
            Self::Line { place, .. } => Some(place),
            _ => None,
        }
    }

    /// Returns the field that the error is about, if any.
    pub fn field(&self) -> Option<&str> {
        match self {
            Self::Line { field, .. } => field.as_deref(),
            _ => None,
        }
    }
}

fn field_prefix(field: &Option<String>) -> String {
    field.as_ref().map(|field| format!("field `{field}` ")).unwrap_or_default()
}

fn more(others: &usize) -> String {
    if *others == 0 { String::new() } else { format!(" (and in {others} more places)") }
}

//! The version of the format, and which versions may be read and written.

use std::fmt;
use std::str::FromStr;

/// A version of the transcript format, written `major.minor`.
///
/// A new minor version adds fields or kinds of events that an older reader may skip. A new major version
/// changes the meaning of existing ones. So a reader keeps the unknown parts of a newer minor version and
/// refuses another major version, and a writer refuses any version that is newer than its own.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub struct FormatVersion {
    /// Breaking changes.
    pub major: u16,
    /// Additions.
    pub minor: u16,
}

impl FormatVersion {
    /// The version that this crate writes.
    pub const CURRENT: Self = Self { major: 1, minor: 0 };

    /// Returns whether this crate can read this version, which needs the same major number.
    pub fn is_readable(self) -> bool {
        self.major == Self::CURRENT.major
    }

    /// Returns whether this crate may write this version, which must be readable and not newer than its own.
    pub fn is_writable(self) -> bool {
        self.is_readable() && self <= Self::CURRENT
    }
}

impl fmt::Display for FormatVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.major, self.minor)
    }
}

impl FromStr for FormatVersion {
    type Err = ();

    /// Parses two decimal numbers with a dot between them. Signs and leading zeros are refused.
    fn from_str(text: &str) -> Result<Self, ()> {
        let (major, minor) = text.split_once('.').ok_or(())?;
        Ok(Self { major: number(major)?, minor: number(minor)? })
    }
}

fn number(text: &str) -> Result<u16, ()> {
    let plain = text.bytes().all(|b| b.is_ascii_digit()) && (text.len() == 1 || !text.starts_with('0'));
    if plain { text.parse().map_err(|_| ()) } else { Err(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_matrix_of_versions() {
        for (text, readable, writable) in [
            ("1.0", true, true),
            ("1.1", true, false),
            ("1.65535", true, false),
            ("0.9", false, false),
            ("2.0", false, false),
        ] {
            let version: FormatVersion = text.parse().unwrap();
            assert_eq!((version.is_readable(), version.is_writable()), (readable, writable), "{text}");
            assert_eq!(version.to_string(), text);
        }
    }

    #[test]
    fn what_is_no_version() {
        for text in ["", "1", "1.", ".1", "1.0.0", "+1.0", "01.0", "1.00", "1.65536", "1.x", " 1.0"] {
            assert!(text.parse::<FormatVersion>().is_err(), "{text:?}");
        }
    }
}

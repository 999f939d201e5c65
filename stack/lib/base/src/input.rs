//! Reads whole files. Each kind of file has a size limit, so that an endless or wrong file is refused at once
//! and does not fill the memory.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The longest line of a transcript or a recording. No event of a fencing device comes near it.
pub const LINE_BYTES_MAX: u64 = 16 << 20;

/// A kind of file that is read whole. Each kind has its own size limit.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum InputKind {
    /// A transcript.
    Transcript,
    /// A recording that is made into a transcript: a walk, or a session at a console with its timing and input.
    Recording,
    /// A JSON report.
    Report,
    /// A file that a person writes, such as logins or expected findings.
    Settings,
}

impl InputKind {
    /// Returns the largest allowed size in bytes. `docs/reference/limits.md` has the table.
    #[must_use]
    pub const fn limit(self) -> u64 {
        match self {
            Self::Transcript => 2 << 30,
            Self::Recording | Self::Report => 1 << 30,
            Self::Settings => 1 << 20,
        }
    }

    /// Checks a file without reading all of it, for a caller that will stream it.
    ///
    /// # Errors
    /// As for [`read`](Self::read), as far as the length and the first bytes show.
    pub fn check(self, path: &Path) -> io::Result<()> {
        let (file, _) = self.open(path)?;
        if !file.metadata()?.is_file() {
            // Reading from a pipe would take the bytes away from the caller.
            return Ok(());
        }
        let mut start = Vec::new();
        file.take(MAGIC_BYTES).read_to_end(&mut start)?;
        match packed_file_error(&start) {
            Some(reason) => Err(io::Error::new(io::ErrorKind::InvalidData, reason)),
            None => Ok(()),
        }
    }

    /// Opens a file and returns it with its length, which is 0 for a pipe.
    fn open(self, path: &Path) -> io::Result<(File, u64)> {
        let file = File::open(path)?;
        let length = file.metadata()?.len();
        if length > self.limit() { Err(self.too_large()) } else { Ok((file, length)) }
    }

    /// Reads a file.
    ///
    /// # Errors
    /// The file cannot be read, is larger than the limit, or is compressed. The message calls the file "it".
    pub fn read(self, path: &Path) -> io::Result<Vec<u8>> {
        let (file, length) = self.open(path)?;
        let mut bytes = Vec::new();
        bytes.try_reserve_exact(usize::try_from(length).unwrap_or(usize::MAX))?;

        // Read only the start at first, so that a file of the wrong kind is refused early.
        let mut file = file.take(LINE_BYTES_MAX + 1);
        file.read_to_end(&mut bytes)?;
        if let Some(reason) = packed_file_error(&bytes) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        }
        let exceeds_line_limit = file.limit() == 0;
        if self == Self::Report && exceeds_line_limit && bytes.contains(&0) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "it is no text"));
        }
        // Many tools write a whole HTTP archive as one line of JSON.
        let start = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes).trim_ascii_start();
        let is_json = matches!(start.first(), Some(b'{' | b'['));
        let has_lines = self == Self::Transcript || self == Self::Recording && !is_json;
        if has_lines && exceeds_line_limit && !bytes.contains(&b'\n') {
            let reason = format!("its first line is longer than {}", format_size(LINE_BYTES_MAX));
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        }

        file.set_limit((self.limit() + 1).saturating_sub(bytes.len() as u64));
        file.read_to_end(&mut bytes)?;
        if bytes.len() as u64 > self.limit() { Err(self.too_large()) } else { Ok(bytes) }
    }

    fn too_large(self) -> io::Error {
        let kind = match self {
            Self::Transcript => "a transcript",
            Self::Recording => "a recording",
            Self::Report => "a report",
            Self::Settings => "such a file",
        };
        let reason = format!("it is larger than {}, the limit for {kind}", format_size(self.limit()));
        io::Error::new(io::ErrorKind::FileTooLarge, reason)
    }
}

/// Formats a limit, such as `16 MiB` or `1 GiB`.
fn format_size(bytes: u64) -> String {
    if bytes >= 1 << 30 { format!("{} GiB", bytes >> 30) } else { format!("{} MiB", bytes >> 20) }
}

/// The length of the longest magic in [`PACKED`].
const MAGIC_BYTES: u64 = 4;

/// The magic bytes of files that must be converted before they can be read, each with its error message.
const PACKED: [(&[u8], &str); 6] = [
    (&[0xff, 0xfe, 0, 0], "it is saved in UTF-32; save it in UTF-8"),
    (&[0, 0, 0xfe, 0xff], "it is saved in UTF-32; save it in UTF-8"),
    (&[0x1f, 0x8b], "it is packed by gzip; unpack it first"),
    (&[0x28, 0xb5, 0x2f, 0xfd], "it is packed by zstd; unpack it first"),
    (&[0xfd, b'7', b'z', b'X'], "it is packed by xz; unpack it first"),
    (b"PK\x03\x04", "it is a ZIP archive; unpack it first"),
];

/// Returns the message for a file that starts with these bytes, if it is compressed or in UTF-32.
#[must_use]
pub fn packed_file_error(bytes: &[u8]) -> Option<&'static str> {
    PACKED.iter().find(|(magic, _)| bytes.starts_with(magic)).map(|(_, reason)| *reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endless_file_is_refused() {
        for (kind, reason) in [
            (InputKind::Transcript, "its first line is longer than 16 MiB"),
            (InputKind::Recording, "its first line is longer than 16 MiB"),
            (InputKind::Report, "it is no text"),
            (InputKind::Settings, "it is larger than 1 MiB, the limit for such a file"),
        ] {
            assert_eq!(kind.read(Path::new("/dev/zero")).unwrap_err().to_string(), reason);
        }
    }

    #[test]
    fn a_recording_in_json_may_be_one_long_line() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let archive = format!(r#"{{"log":"{}"}}"#, "x".repeat(17 << 20));
        std::fs::write(&file, &archive).unwrap();

        assert_eq!(InputKind::Recording.read(file.path()).unwrap().len(), archive.len());
    }

    #[test]
    fn a_large_file_is_refused_by_its_length() {
        let path = std::env::temp_dir().join(format!("fencelab-whole-{}", std::process::id()));
        // Nothing is written, so the file is sparse.
        File::create(&path).unwrap().set_len(InputKind::Report.limit() + 1).unwrap();
        let report = InputKind::Report.read(&path).unwrap_err().to_string();
        File::create(&path).unwrap().set_len(InputKind::Settings.limit()).unwrap();
        let whole = InputKind::Settings.read(&path).unwrap().len() as u64;
        std::fs::remove_file(&path).unwrap();
        assert_eq!(report, "it is larger than 1 GiB, the limit for a report");
        assert_eq!(whole, InputKind::Settings.limit());
    }
}

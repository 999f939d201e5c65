//! Helpers for reading capture files: numbers in either byte order, and a reader that counts its position.

use std::io::{self, Read};

/// The byte order of the machine that wrote a capture.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum CaptureByteOrder {
    Big,
    Little,
}

impl CaptureByteOrder {
    /// Reads a 16-bit number at an offset.
    pub(super) fn read_u16(self, bytes: &[u8], at: usize) -> Option<u16> {
        let bytes = *bytes.get(at..)?.first_chunk()?;
        Some(if self == Self::Big { u16::from_be_bytes(bytes) } else { u16::from_le_bytes(bytes) })
    }

    /// Reads a 32-bit number at an offset.
    pub(super) fn read_u32(self, bytes: &[u8], at: usize) -> Option<u32> {
        let bytes = *bytes.get(at..)?.first_chunk()?;
        Some(if self == Self::Big { u32::from_be_bytes(bytes) } else { u32::from_le_bytes(bytes) })
    }

    /// Reads a 64-bit number at an offset.
    pub(super) fn read_u64(self, bytes: &[u8], at: usize) -> Option<u64> {
        let bytes = *bytes.get(at..)?.first_chunk()?;
        Some(if self == Self::Big { u64::from_be_bytes(bytes) } else { u64::from_le_bytes(bytes) })
    }
}

/// A reader that tracks its offset in the file.
pub(super) struct CountingReader<R> {
    reader: R,
    /// The number of bytes read so far.
    pub(super) offset: u64,
}

impl<R: Read> CountingReader<R> {
    pub(super) fn new(reader: R) -> Self {
        Self { reader, offset: 0 }
    }

    /// Replaces the contents of `buffer` with the next `length` bytes, and returns their number. It is
    /// smaller only at the end of the file.
    pub(super) fn read(&mut self, length: u32, buffer: &mut Vec<u8>) -> io::Result<usize> {
        buffer.clear();
        let read = self.reader.by_ref().take(length.into()).read_to_end(buffer)?;
        self.offset += as_length(read);
        Ok(read)
    }

    /// Reads exactly `length` bytes, or fails.
    pub(super) fn read_all(&mut self, length: u32, buffer: &mut Vec<u8>) -> Result<(), String> {
        match self.read(length, buffer) {
            Ok(read) if as_length(read) == u64::from(length) => Ok(()),
            Ok(read) => Err(format!("expected {length} more bytes, but found {read}")),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Skips bytes without storing them.
    pub(super) fn skip(&mut self, length: u32) -> Result<(), String> {
        let wanted = u64::from(length);
        match io::copy(&mut self.reader.by_ref().take(wanted), &mut io::sink()) {
            Ok(read) => {
                self.offset += read;
                if read == wanted {
                    Ok(())
                } else {
                    Err(format!("expected {length} more bytes, but found {read}"))
                }
            }
            Err(error) => Err(error.to_string()),
        }
    }
}

fn as_length(bytes: usize) -> u64 {
    u64::try_from(bytes).unwrap_or(u64::MAX)
}

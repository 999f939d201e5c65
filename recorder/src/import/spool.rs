//! Keeps the datagrams of a capture outside the memory, so that they can be read in the order of their time.

use std::io::{self, BufWriter, Read, Seek, SeekFrom, Write};

use tempfile::SpooledTempFile;

/// A capture of the usual size needs no temporary file.
const IN_MEMORY: usize = 4 << 20;

/// The position of one datagram in a spool.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct SpoolSlot {
    offset: u64,
    length: usize,
}

/// Temporary storage for datagrams. Its file has no name, so no password in it outlives the process.
pub(super) struct DatagramSpool {
    file: BufWriter<SpooledTempFile>,
    size: u64,
}

impl DatagramSpool {
    pub(super) fn new() -> Self {
        Self { file: BufWriter::new(SpooledTempFile::new(IN_MEMORY)), size: 0 }
    }

    /// Adds a datagram. All must be added before the first is read.
    pub(super) fn add(&mut self, datagram: &[u8]) -> io::Result<SpoolSlot> {
        let slot = SpoolSlot { offset: self.size, length: datagram.len() };
        self.size += datagram.len() as u64;
        self.file.write_all(datagram).map(|()| slot)
    }

    pub(super) fn read(&mut self, slot: SpoolSlot) -> io::Result<Vec<u8>> {
        let mut datagram = vec![0; slot.length];
        self.file.seek(SeekFrom::Start(slot.offset))?;
        self.file.get_mut().read_exact(&mut datagram).map(|()| datagram)
    }
}

//! A packet capture, which is read once for each link that is looked for.

use std::fs::File;
use std::io::{self, Seek as _};
use std::path::Path;

use fencelab_recorder::import::pcap::ImportError;

use crate::progress::ProgressReader;

/// An open packet capture that can be read several times.
pub(super) struct CaptureFile {
    pub(super) name: String,
    file: File,
}

impl CaptureFile {
    /// Opens a capture. A pipe can be read only once, so its contents are copied to an unnamed temporary
    /// file.
    pub(super) fn open(path: &Path) -> Result<Self, ImportError> {
        let name = path.display().to_string();
        let file = File::open(path).and_then(|mut file| {
            if file.metadata()?.is_file() {
                return Ok(file);
            }
            let mut copy = tempfile::tempfile()?;
            io::copy(&mut file, &mut copy)?;
            Ok(copy)
        });
        let file = file.map_err(|source| ImportError::Read { file: name.clone(), source })?;
        Ok(Self { name, file })
    }

    /// Returns a reader from the beginning of the file. Use only one at a time, because they share their
    /// position.
    pub(super) fn read(&self) -> Result<ProgressReader, ImportError> {
        let file = self.file.try_clone().and_then(|mut file| {
            file.rewind()?;
            ProgressReader::new(file, &self.name)
        });
        file.map_err(|source| ImportError::Read { file: self.name.clone(), source })
    }
}

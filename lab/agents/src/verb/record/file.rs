//! The file of one transcript, from the choice of its name to its finished content.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::scratch;
use fencelab_recorder::{RedactingWriter, ValueScreen};
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::values::{FoundValue, ValueSorter};
use fencelab_transcript::{Transcript, TranscriptHeader, TranscriptReader};

use super::RecordArgs;
use crate::protocol::LinkName;
use crate::transcript_file;

/// An empty file that keeps another recording from choosing the same name. It is removed if it stays empty.
pub(super) struct ClaimedName(PathBuf);

impl ClaimedName {
    pub(super) fn first_free(names: impl Iterator<Item = PathBuf>) -> Result<Self, VerbError> {
        for name in names {
            match File::create_new(&name) {
                Ok(_) => return Ok(Self(name)),
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                Err(error) => return Err(cannot_write(&name, &error)),
            }
        }
        Err(VerbError::new(ExitKind::System, "no name is free for the transcript; give one with --output"))
    }

    pub(super) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for ClaimedName {
    fn drop(&mut self) {
        if self.0.metadata().is_ok_and(|file| file.len() == 0) {
            let _ = fs::remove_file(&self.0);
        }
    }
}

/// A transcript while it is recorded.
pub(super) struct RecordingFile<'a> {
    pub(super) path: &'a Path,
    /// The file that grows during the recording, and that remains if fencelab is killed. For a pipe, it is a temporary one.
    growing: PathBuf,
    /// It is `None` for IPMI, whose requests have no free text.
    screen: Option<ValueScreen>,
    sorter: ValueSorter,
}

impl<'a> RecordingFile<'a> {
    pub(super) fn start(
        (args, path): (&RecordArgs, &'a Path),
        header: TranscriptHeader,
        secrets: &SecretScan,
        sorter: ValueSorter,
    ) -> Result<(Self, RedactingWriter), VerbError> {
        let growing = if path.exists() && !path.is_file() && !path.is_dir() {
            scratch::folder_until_exit().or_exit(ExitKind::System)?.join("transcript.jsonl")
        } else {
            path.to_owned()
        };
        let mut writer = super::start(&growing, args.may_replace(), header, secrets)?;
        let screen = (args.link != LinkName::Ipmi).then(|| ValueScreen::new(sorter.clone()));
        if let Some(screen) = &screen {
            writer = writer.with_screen(screen.clone());
        }
        Ok((Self { path, growing, screen, sorter }, writer))
    }

    /// Returns the recording after its writer has finished, with its values that cannot simply stay.
    pub(super) fn read(&self) -> Result<(Transcript, Vec<FoundValue>), VerbError> {
        let Some(screen) = &self.screen else {
            return Ok((Transcript::load(&self.growing).or_exit(ExitKind::System)?, Vec::new()));
        };
        let header = TranscriptReader::open(&self.growing).or_exit(ExitKind::System)?.header().clone();
        let transcript = Transcript { header, events: screen.take_events() };
        let found = self.sorter.clone().sort(&transcript.events);
        Ok((transcript, found))
    }

    /// Writes the finished transcript. If that fails, the file of the running recording stays.
    pub(super) fn save(&self, transcript: &Transcript) -> Result<(), VerbError> {
        if self.growing != self.path {
            return write_through(self.path, transcript);
        }
        transcript_file::check_saved(transcript.save(self.path))
    }
}

/// Writes to a pipe, or to a file in memory. Neither can be replaced.
pub(super) fn write_through(path: &Path, transcript: &Transcript) -> Result<(), VerbError> {
    let written = File::options()
        .write(true)
        .open(path)
        .and_then(|mut to| to.write_all(transcript.canonical().as_bytes()));
    written.map_err(|error| cannot_write(path, &error))
}

fn cannot_write(path: &Path, error: &std::io::Error) -> VerbError {
    VerbError::new(ExitKind::System, format!("cannot write {}: {error}", path.display()))
}

//! Reads the transcripts that the user names. They may be larger than the memory.

use std::fs::File;
use std::io::{self, BufRead};
use std::path::Path;

use fencelab_base::encoding;
use fencelab_base::input::packed_file_error;
use fencelab_recorder::memory::MemoryBudget;
use fencelab_transcript::{Transcript, TranscriptReader};

use crate::exit::{ExitKind, OrExit, VerbError};

/// Returns the error for a file that cannot be read.
pub(crate) fn unreadable(path: &Path, reason: impl std::fmt::Display) -> VerbError {
    VerbError::new(ExitKind::Input, format!("cannot read {}: {reason}", path.display()))
}

/// Returns the text of a file in UTF-8.
pub(crate) fn text(path: &Path) -> Result<Box<dyn BufRead>, VerbError> {
    let text = File::open(path).and_then(encoding::read).and_then(|mut text| {
        match packed_file_error(text.fill_buf()?) {
            Some(reason) => Err(io::Error::other(reason)),
            None => Ok(text),
        }
    });
    text.map_err(|error| unreadable(path, error))
}

/// Opens a transcript to read it event by event.
pub(crate) fn events(path: &Path) -> Result<TranscriptReader<Box<dyn BufRead>>, VerbError> {
    TranscriptReader::new(path.display().to_string(), text(path)?).or_exit(ExitKind::Input)
}

/// Reads a whole transcript, if it fits into the memory.
pub(crate) fn transcript(path: &Path) -> Result<Transcript, VerbError> {
    let reader = events(path)?;
    let mut room = MemoryBudget::with_share(2);
    let mut transcript = Transcript { header: reader.header().clone(), events: Vec::new() };
    for event in reader {
        transcript.events.push(event.or_exit(ExitKind::Input)?);
        if !room.admit_item() {
            let lines = transcript.events.len() / 2;
            let reason = format!(
                "it does not fit into the memory; use a part of it, such as the output of `head -n {lines}`"
            );
            return Err(unreadable(path, reason));
        }
    }
    Ok(transcript)
}

//! Reads and saves the transcripts that the user names. A transcript may be larger than the memory.

use std::io::BufRead;
use std::path::Path;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::input::{text, unreadable};
use fencelab_recorder::memory::MemoryBudget;
use fencelab_transcript::{Error, Transcript, TranscriptReader};

/// Opens a transcript to read it event by event.
pub(crate) fn events(path: &Path) -> Result<TranscriptReader<Box<dyn BufRead>>, VerbError> {
    TranscriptReader::new(path.display().to_string(), text(path)?).or_exit(ExitKind::Input)
}

/// Reads a whole transcript, if it fits into the memory.
pub(crate) fn read(path: &Path) -> Result<Transcript, VerbError> {
    let reader = events(path)?;
    let mut memory = MemoryBudget::with_share(2);
    let mut transcript = Transcript { header: reader.header().clone(), events: Vec::new() };
    for event in reader {
        transcript.events.push(event.or_exit(ExitKind::Input)?);
        if !memory.admit_item() {
            let lines = transcript.events.len() / 2;
            let reason = format!(
                "the file does not fit into memory; use a part of it, such as the output of `head -n \
                 {lines}`"
            );
            return Err(unreadable(path, reason));
        }
    }
    Ok(transcript)
}

/// Converts the result of saving a transcript into the program's error.
pub(crate) fn check_saved<T>(result: Result<T, Error>) -> Result<T, VerbError> {
    result.map_err(|error| VerbError { exit: exit_if_unsaved(&error), error: error.into() })
}

/// Either the system has failed to write a transcript, or saving it is unsafe.
pub(crate) fn exit_if_unsaved(error: &Error) -> ExitKind {
    if matches!(error, Error::Io { .. }) { ExitKind::System } else { ExitKind::Refused }
}

//! Imports HTTP archives (HAR).

use fencelab_base::input::InputKind;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_recorder::import::har;

use super::{ImportSourceArgs, LoadedTranscript, consoles, warn};

/// Returns a transcript for each server in the archive. That of the device comes first.
pub(super) fn import(args: &ImportSourceArgs) -> Result<Vec<LoadedTranscript>, VerbError> {
    let options = consoles::options(args, None)?;
    let bytes = output::read(&args.file, InputKind::Recording)?;
    let imported = har::import(&args.file.display().to_string(), &bytes, &options)
        .map_err(|words| VerbError::new(ExitKind::Input, words))?;
    warn(&imported.warnings);
    let mut dialogues = Vec::from_iter(imported.dialogues);
    dialogues.sort_by_key(|(server, _)| *server != imported.device);
    let loaded = dialogues.into_iter().map(|(server, transcript)| LoadedTranscript {
        subject: server,
        transcript,
        secrets: options.secrets.clone(),
    });
    Ok(loaded.collect())
}

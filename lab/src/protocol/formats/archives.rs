//! Imports HTTP archives (HAR).

use fencelab_base::input::Whole;
use fencelab_recorder::import::har;

use super::{Read, Source, consoles, warn};
use crate::exit::{Exit, Failure};
use crate::output;

/// Returns a transcript for each server in the archive.
pub(super) fn recorded(args: &Source) -> Result<Vec<Read>, Failure> {
    let options = consoles::options(args, None)?;
    let bytes = output::read(&args.file, Whole::Recording)?;
    let imported = har::import(&args.file.display().to_string(), &bytes, &options)
        .map_err(|words| Failure::new(Exit::Input, words))?;
    warn(&imported.warnings);
    let read = imported.dialogues.into_iter().map(|(server, transcript)| Read {
        of: server,
        transcript,
        secrets: options.secrets.clone(),
    });
    Ok(read.collect())
}

//! Gives the errors of a session their exit codes.

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_new::Error;

use crate::transcript_file;

pub(super) fn verb_error(error: Error) -> VerbError {
    let exit = match &error {
        Error::Findings(_) => ExitKind::Findings,
        Error::Usage(_) => ExitKind::Usage,
        Error::Input(_) => ExitKind::Input,
        Error::Refused(_) => ExitKind::Refused,
        Error::Command(_) => ExitKind::Command,
        Error::System(_) => ExitKind::System,
        Error::Untested(_) | Error::Interrupted => ExitKind::Untested,
        Error::Unsaved(cause) => transcript_file::exit_if_unsaved(cause),
    };
    VerbError { exit, error: error.into() }
}

/// Converts a failure to read or write the terminal.
pub(super) fn terminal_error(failure: VerbError) -> Error {
    let words = failure.error.to_string();
    if failure.exit == ExitKind::Input { Error::Input(words) } else { Error::System(words) }
}

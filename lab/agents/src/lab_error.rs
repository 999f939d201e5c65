//! Gives the errors of the hardware lab their exit codes.

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_hardware::Error;

pub(crate) fn lab_failure(error: Error) -> VerbError {
    let exit = match error {
        Error::Input(_) => ExitKind::Input,
        Error::Refused(_) => ExitKind::Refused,
        Error::Unreachable(_) => ExitKind::Network,
        Error::System(_) => ExitKind::System,
    };
    VerbError { exit, error: error.into() }
}

//! The helper that starts a program which would not load the library by itself, and then becomes that program.

use std::convert::Infallible;
use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use super::preloaded_libraries;
use crate::home::PRELOAD_VARIABLE;
use crate::namespaces::become_command;
use crate::observer_messages::{Fields, ask};
use crate::sandbox::observing;

pub(super) const JOB: &str = "start-observed";
/// The exit code with which a shell reports a program that it has found and cannot run.
pub(super) const NOT_EXECUTED: u8 = 126;
/// This is set below a program that has the filter. A process can have only one filter with a listener.
const FILTER_VARIABLE: &str = "FENCELAB_FILTERED";

#[derive(Clone, Copy, Debug)]
pub(super) struct StartMode {
    pub(super) has_library: bool,
    pub(super) has_filter: bool,
}

/// Returns the words that take the place of a program's first argument, `name`.
pub(super) fn words(
    own_program: &Path,
    folder: &Path,
    mode: StartMode,
    program: &Path,
    name: &OsStr,
) -> Fields {
    let [has_library, has_filter] = [mode.has_library, mode.has_filter].map(|it| it.to_string().into());
    vec![own_program.into(), JOB.into(), folder.into(), has_library, has_filter, program.into(), name.into()]
}

/// Returns the program and its arguments from those of a starter.
pub(super) fn program_of(words: &[OsString]) -> Option<(&OsString, &[OsString])> {
    let [_own_program, _job, _folder, _has_library, _has_filter, rest @ ..] = words else { return None };
    rest.split_first()
}

pub(super) fn start(arguments: &[OsString]) -> io::Result<Infallible> {
    let [folder, has_library, has_filter, program, name, arguments @ ..] = arguments else {
        return Err(io::ErrorKind::InvalidInput.into());
    };
    let folder = Path::new(folder);
    let watches_files = !ask(folder, &["starter", ""].map(OsStr::new)).is_empty();

    let mut command = Command::new(program);
    command.arg0(name).args(arguments);
    match preloaded_libraries(folder, has_library == "true") {
        libraries if libraries.is_empty() => command.env_remove(PRELOAD_VARIABLE),
        libraries => command.env(PRELOAD_VARIABLE, libraries),
    };
    if has_filter == "true" && std::env::var_os(FILTER_VARIABLE).is_none() {
        match observing::enter(folder, watches_files) {
            Ok(()) => _ = command.env(FILTER_VARIABLE, "1"),
            Err(_) => _ = ask(folder, &["unobserved", ""].map(OsStr::new)),
        }
    }
    become_command(&mut command)
}

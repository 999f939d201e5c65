//! Sets up the stand-ins that `emulate` and `replay` serve, and runs the hidden verbs that their scripts start.
//!
//! Some agents run a program, such as powerman, and do not talk to their device themselves. A stand-in is a
//! script that takes the place of such a program and passes its calls on to the emulated device.
//!
//! `record` has two more hidden verbs. A wrapper runs the real program and records the call. A keeper runs the recorded
//! command, and ends all processes that the command has started.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context;
use fencelab_base::process::foreground;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::scratch;
use fencelab_devices::spec::FaceSpec;
use fencelab_recorder::ListenLocation;
use fencelab_recorder::programs::wrapper;
use fencelab_serve::stand_in;

/// The field of an endpoint's line of JSON that names the folder of its stand-ins.
pub(crate) const FIELD: &str = "stand-ins";

/// The first argument with which this program starts itself as the keeper of a recorded command.
pub(crate) const KEEPER_VERB: &str = "keep-command";

/// Acts as a stand-in, a wrapper or a keeper if this program was started as one, and returns the exit code. An agent
/// may run dozens of these, so this comes before all other work.
///
/// Otherwise it returns `None`, and notes the path of this program for the stand-ins that are written later.
pub(crate) fn run_if_started_as_one() -> Option<ExitCode> {
    let mut arguments = std::env::args_os().skip(1);
    match arguments.next().as_ref().and_then(|verb| verb.to_str()) {
        Some(stand_in::VERB) => return Some(stand_in::run(arguments.collect()).into()),
        Some(wrapper::VERB) => return Some(wrapper::run(&Vec::from_iter(arguments)).into()),
        Some(KEEPER_VERB) => {
            return Some(u8::from(foreground::keep(&Vec::from_iter(arguments)).is_err()).into());
        }
        _ => {}
    }
    if let Ok(program) = std::env::current_exe() {
        stand_in::set_own_program(program);
    }
    None
}

/// Writes the stand-ins of an endpoint into a folder that lasts until this program ends. Returns `None` if it has no programs.
pub(crate) fn write(face: &dyn FaceSpec, place: &ListenLocation) -> Result<Option<PathBuf>, VerbError> {
    let programs = face.programs();
    let ListenLocation::Address(address) = place else { return Ok(None) };
    if programs.is_empty() {
        return Ok(None);
    }
    let write = || {
        let folder = scratch::program_folder_until_exit()?.join("bin");
        stand_in::write_folder(&folder, &programs, &address.ip().to_string(), address.port())
            .map(|()| Some(folder))
    };
    write().context("cannot write the wrapper scripts").or_exit(ExitKind::System)
}

/// Returns the value of `PATH` that has a folder of stand-ins first.
pub(crate) fn search_path(folder: &Path) -> OsString {
    let mut path = OsString::from(folder);
    path.push(":");
    path.push(std::env::var_os("PATH").unwrap_or_else(|| "/usr/bin:/bin".into()));
    path
}

/// Replaces `{stand-ins}` in the words of a command.
pub(crate) fn substitute(words: &[String], folder: &Path) -> Vec<String> {
    words.iter().map(|word| word.replace("{stand-ins}", &folder.display().to_string())).collect()
}

/// Returns the lines that tell a person how to use a folder of stand-ins.
pub(crate) fn advice(folder: &Path) -> String {
    let folder = fencelab_base::shell::shell_quote(&folder.display().to_string());
    format!(
        "  export PATH={folder}:\"$PATH\"    # an agent with an option such as --powerman-path needs the wrapper's path there\n"
    )
}

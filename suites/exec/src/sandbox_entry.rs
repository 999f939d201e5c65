//! How a program is started in a sandbox that exists: through a helper, which joins the namespaces and then becomes the program.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::exit::AgentExit;

/// The handle by which a process joins a sandbox: the id of its keeper.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct SandboxId(pub(crate) u32);

/// The first argument of a process that starts a program. The sandbox, the program and its arguments follow.
pub(crate) const ENTER: &str = "enter-sandbox";
/// Like [`ENTER`], but the program keeps its rights, so that its forks can move to other sandboxes.
pub(crate) const ENTER_FOR_FORKS: &str = "enter-sandboxes";
/// Like [`ENTER`], for a user's own command. The folder of the sandbox comes before the program.
pub(crate) const ENTER_AS_CLIENT: &str = "enter-client-sandbox";
/// The exit code of a process that has not reached its program.
pub const NOT_STARTED_CODE: u8 = 125;
/// The first words that it writes to standard error.
pub(crate) const NOT_STARTED_WORDS: &str = "fencelab: not started in the sandbox: ";

/// The program that does the jobs of sandboxes when it is asked to.
pub(crate) static HELPER: OnceLock<PathBuf> = OnceLock::new();

/// Lets another program that calls [`run_helper`](crate::sandbox::run_helper) do the jobs for sandboxes. This is for a test, which has no `main` of its own.
/// Only the first of these calls counts.
pub fn use_helper(program: PathBuf) {
    HELPER.get_or_init(|| program);
}

/// Returns a path of this program that still works after its file has been replaced.
pub(crate) fn own_program() -> PathBuf {
    format!("/proc/{}/exe", std::process::id()).into()
}

/// Returns the command that starts a program in a sandbox. The program's arguments can be added.
pub(crate) fn command(sandbox: SandboxId, program: impl AsRef<OsStr>) -> Command {
    command_with(ENTER, sandbox, program)
}

/// Like [`command`], for a warm interpreter.
pub(crate) fn command_for_forks(sandbox: SandboxId, program: impl AsRef<OsStr>) -> Command {
    command_with(ENTER_FOR_FORKS, sandbox, program)
}

/// Like [`command`], for a user's own command.
pub(crate) fn client_command(sandbox: SandboxId, folder: &Path, program: &Path) -> Command {
    let mut command = command_with(ENTER_AS_CLIENT, sandbox, folder);
    command.arg(program);
    command
}

fn command_with(job: &str, SandboxId(keeper): SandboxId, word: impl AsRef<OsStr>) -> Command {
    let mut command = helper_command();
    command.arg(job).arg(keeper.to_string()).arg(word);
    command
}

/// Returns the command that starts the helper.
pub(crate) fn helper_command() -> Command {
    Command::new(HELPER.get().cloned().unwrap_or_else(own_program))
}

/// Returns the reason if a command for a sandbox has not reached its program, so that the program is not blamed.
#[must_use]
pub fn refusal<'a>(exit: &AgentExit, stderr: &'a str) -> Option<&'a str> {
    let why = stderr.strip_prefix(NOT_STARTED_WORDS)?;
    (*exit == AgentExit::Code(NOT_STARTED_CODE.into())).then(|| why.trim())
}

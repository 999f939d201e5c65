//! How a program is started in a sandbox that exists: through a helper, which enters the sandbox and then becomes the program.

use std::ffi::{OsStr, OsString};
use std::io;
use std::path::PathBuf;
use std::process::Command;
use std::sync::OnceLock;

use serde::{Deserialize, Serialize};

use super::plan::EntryPlan;
use crate::exit::AgentExit;

/// The first argument of a process that starts a program. The sandbox's folder, its namespaces, the program and its
/// arguments follow.
pub(super) const ENTER: &str = "enter-sandbox";
/// Like [`ENTER`], but the program keeps its rights, so that its forks can move to other sandboxes.
pub(super) const ENTER_FOR_FORKS: &str = "enter-sandboxes";
/// The exit code of a process that has not reached its program.
pub const NOT_STARTED_CODE: u8 = 125;
/// The first words that it writes to standard error.
pub(super) const NOT_STARTED_WORDS: &str = "fencelab: not started in the sandbox: ";

/// The program that does the jobs of sandboxes when it is asked to.
static HELPER: OnceLock<PathBuf> = OnceLock::new();

/// The handle by which a process enters a sandbox.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct SandboxEntry {
    /// The folder with its plan.
    pub(super) folder: PathBuf,
    /// The paths of its namespaces, in the order in which a process joins them.
    pub(super) namespaces: Vec<String>,
    /// The id of its keeper, if the forks of a warm interpreter in another sandbox can move here.
    pub(crate) keeper_for_forks: Option<u32>,
}

impl SandboxEntry {
    /// Returns the command that starts a program inside. The program's arguments can be added.
    pub(crate) fn command(&self, program: &OsStr) -> Command {
        self.command_with(ENTER, program)
    }

    /// Like [`command`](Self::command), for a warm interpreter.
    pub(crate) fn command_for_forks(&self, program: &OsStr) -> Command {
        self.command_with(if self.keeper_for_forks.is_some() { ENTER_FOR_FORKS } else { ENTER }, program)
    }

    /// Returns the variables that the helper gives each program.
    pub(crate) fn variables(&self) -> io::Result<Vec<(String, OsString)>> {
        Ok(EntryPlan::load(&self.folder)?.variables)
    }

    fn command_with(&self, job: &str, program: &OsStr) -> Command {
        let mut command = helper_command();
        command.arg(job).arg(&self.folder).arg(self.namespaces.join(",")).arg(program);
        command
    }
}

pub(crate) fn has_helper() -> bool {
    HELPER.get().is_some()
}

/// Lets another program that calls [`run_helper`](crate::sandbox::run_helper) do the jobs for sandboxes. This is for a test, which has no `main` of its own.
/// Only the first of these calls counts.
pub fn use_helper(program: PathBuf) {
    HELPER.get_or_init(|| program);
}

/// Returns a path of this program that still works after its file has been replaced.
pub(super) fn own_program() -> PathBuf {
    format!("/proc/{}/exe", std::process::id()).into()
}

/// Returns the command that starts the helper.
pub(super) fn helper_command() -> Command {
    Command::new(HELPER.get().cloned().unwrap_or_else(own_program))
}

/// Returns the reason if a command for a sandbox has not reached its program, so that the program is not blamed.
#[must_use]
pub fn refusal<'a>(exit: &AgentExit, stderr: &'a str) -> Option<&'a str> {
    let why = stderr.strip_prefix(NOT_STARTED_WORDS)?;
    (*exit == AgentExit::Code(NOT_STARTED_CODE.into())).then(|| why.trim())
}

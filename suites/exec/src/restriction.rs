//! The restriction under which an agent runs if its call comes from a file and is not plain.
//!
//! The restriction travels among the agent's variables, so it applies to every program that is started with them.
//! [`restrict`](crate::agent_sandbox::restrict) prepares it, and the helper that starts a program enforces it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use fencelab_base::process::program_folder;
use serde::{Deserialize, Serialize};

/// The beginning of the names of the variables that carry a restriction. A stored call must not set one.
pub const VARIABLE_PREFIX: &str = "FENCELAB_RESTRICT";
/// The variable that holds a [`Restriction`] within this process.
pub(crate) const VARIABLE: &str = "FENCELAB_RESTRICTION";
/// The variable that passes the stored variables to the helper.
const START_VARIABLE: &str = "FENCELAB_RESTRICTED_START";

static WRITABLE_FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// What a restricted agent may see, and which of its variables come from a file.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Restriction {
    /// The names of the stored variables.
    pub(crate) variables: BTreeSet<String>,
    /// The agent's own files, and the paths in its call that are no secrets.
    pub(crate) paths: BTreeSet<PathBuf>,
    /// The JSON of the entry of its sandbox, for a case that has no sandbox of its own.
    pub(crate) sandbox: String,
}

impl Restriction {
    /// Returns the restriction among an agent's variables. A damaged one has no sandbox, so its program does not start.
    pub(crate) fn of(variables: &BTreeMap<String, String>) -> Option<Self> {
        variables.get(VARIABLE).map(|text| serde_json::from_str(text).unwrap_or_default())
    }

    /// Returns the value of [`VARIABLE`].
    pub(crate) fn to_text(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Holds the stored variables back until the restriction is in force. Otherwise a variable such as
    /// `LD_LIBRARY_PATH` would load code into the helper itself.
    pub(crate) fn defer_variables(self, environment: &mut BTreeMap<String, OsString>) {
        let variables =
            BTreeMap::from_iter(self.variables.iter().filter_map(|name| environment.remove_entry(name)));
        environment.remove(VARIABLE);
        environment
            .insert(START_VARIABLE.to_owned(), serde_json::to_string(&variables).unwrap_or_default().into());
    }
}

/// Returns the stored variables if this process is to start a restricted program, and keeps their carrier from that program.
pub(crate) fn take_deferred_variables(
    command: &mut Command,
) -> io::Result<Option<BTreeMap<String, OsString>>> {
    let Some(text) = std::env::var_os(START_VARIABLE) else { return Ok(None) };
    command.env_remove(START_VARIABLE);
    Ok(Some(serde_json::from_slice(text.as_encoded_bytes())?))
}

/// Returns the only folder of this machine in which restricted agents can write. It holds the folders of their runs.
pub(crate) fn writable_folder() -> io::Result<&'static Path> {
    if let Some(folder) = WRITABLE_FOLDER.get() {
        return Ok(folder);
    }
    let folder = tempfile::Builder::new().prefix("restricted-").tempdir_in(program_folder::temp_dir())?;
    Ok(WRITABLE_FOLDER.get_or_init(|| folder.keep()))
}

/// Returns the folder of [`writable_folder`] if it exists already.
pub(crate) fn existing_writable_folder() -> Option<&'static Path> {
    WRITABLE_FOLDER.get().map(PathBuf::as_path)
}

//! The restriction under which an agent runs if its call comes from a file and is not plain.
//!
//! The restriction travels among the agent's variables, so it applies to every program that is started with them.
//! [`sandbox::restrict`](crate::sandbox::restrict) prepares it, and the helper that starts a program enforces it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use serde::{Deserialize, Serialize};

/// The beginning of the names of the variables that carry a restriction. A stored call must not set one.
pub const VARIABLE_PREFIX: &str = "FENCELAB_RESTRICT";
/// The variable that holds a [`Restriction`] within this process.
pub(crate) const VARIABLE: &str = "FENCELAB_RESTRICTION";
/// The variable that passes a [`RestrictedStart`] to the helper.
pub(crate) const START_VARIABLE: &str = "FENCELAB_RESTRICTED_START";

static WRITABLE_FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// What a restricted agent may see, and which of its variables come from a file.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct Restriction {
    /// The names of the stored variables.
    pub(crate) variables: BTreeSet<String>,
    /// The agent's own files, and the paths in its call that are no secrets.
    pub(crate) paths: BTreeSet<PathBuf>,
    /// The folder with the plan for a start outside of a sandbox. A sandbox has a plan of its own.
    pub(crate) plan: PathBuf,
}

/// What the helper needs to start a restricted program.
#[derive(Deserialize, Serialize)]
pub(crate) struct RestrictedStart {
    /// See [`Restriction::plan`].
    pub(crate) plan: PathBuf,
    /// The stored variables, which the helper sets after it has restricted itself.
    pub(crate) variables: BTreeMap<String, OsString>,
}

impl Restriction {
    /// Returns the restriction among an agent's variables. A damaged one has no plan, so its program does not start.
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
        let variables = self.variables.iter().filter_map(|name| environment.remove_entry(name)).collect();
        let start = RestrictedStart { plan: self.plan, variables };
        environment.remove(VARIABLE);
        environment
            .insert(START_VARIABLE.to_owned(), serde_json::to_string(&start).unwrap_or_default().into());
    }
}

impl RestrictedStart {
    /// Returns what this process was asked to do, if it is to start a restricted program.
    pub(crate) fn from_environment() -> io::Result<Option<Self>> {
        let Some(text) = std::env::var_os(START_VARIABLE) else { return Ok(None) };
        Ok(Some(serde_json::from_slice(text.as_encoded_bytes())?))
    }
}

/// Returns the only folder of this machine in which restricted agents can write. It holds the folders of their runs.
pub(crate) fn writable_folder() -> io::Result<&'static Path> {
    if let Some(folder) = WRITABLE_FOLDER.get() {
        return Ok(folder);
    }
    let folder = tempfile::Builder::new().prefix("restricted-").tempdir_in(crate::programs::temp_dir())?;
    Ok(WRITABLE_FOLDER.get_or_init(|| folder.keep()))
}

/// Returns the folder of [`writable_folder`] if it exists already.
pub(crate) fn existing_writable_folder() -> Option<&'static Path> {
    WRITABLE_FOLDER.get().map(PathBuf::as_path)
}

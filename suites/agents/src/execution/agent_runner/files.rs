//! Finds the files that an agent has left in the folder of its run.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

use crate::model::case::Case;
use crate::model::protocol::tools;

/// The folder of a run, with the names that may be in it afterwards.
pub(super) struct RunFolder {
    path: PathBuf,
    allowed: BTreeSet<String>,
}

impl RunFolder {
    /// Notes what the folder holds before the agent starts, and what the options of the case tell the agent to write.
    pub(super) fn new(path: &Path, case: &Case) -> Self {
        let first_name = |value: &String| {
            let name = Path::new(value).components().find(|part| matches!(part, Component::Normal(_)))?;
            Some(name.as_os_str().to_string_lossy().into_owned())
        };
        let mut allowed = names(path);
        allowed.extend(case.options.values().filter_map(first_name));
        allowed.extend(tools::KEPT_FILES.map(str::to_owned));
        RunFolder { path: path.to_owned(), allowed }
    }

    /// Returns the names of the other files and folders in it.
    pub(super) fn new_files(&self) -> Vec<String> {
        names(&self.path).difference(&self.allowed).cloned().collect()
    }
}

fn names(folder: &Path) -> BTreeSet<String> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect()
}

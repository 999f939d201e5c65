//! Chooses the unfinished runs that `fencelab lab restore` restores.

use std::path::PathBuf;

use crate::Error;
use crate::inventory::LabInventory;
use crate::recovery::UnfinishedRun;

/// The unfinished runs, sorted by what the user has asked for.
pub struct RestoreChoice {
    /// The runs to restore.
    pub runs: Vec<UnfinishedRun>,
    /// The names of the chosen nodes that have no unfinished run.
    pub idle: Vec<String>,
    /// The runs that used another lab file, and concern no node of this lab.
    pub of_other_labs: Vec<UnfinishedRun>,
}

impl RestoreChoice {
    /// Chooses the runs of the named nodes, or of all nodes if there is no name. `lab` was loaded from `file`. Without
    /// a file, every run belongs to the lab.
    ///
    /// # Errors
    /// A name has no run, and is no node of the lab either. A lab that cannot be loaded is an error only if it is needed.
    pub fn new(
        runs: Vec<UnfinishedRun>,
        lab: Result<&LabInventory, &Error>,
        file: Option<PathBuf>,
        names: &[String],
    ) -> Result<Self, Error> {
        let nodes = lab.map_or(&[][..], |lab| &lab.nodes);
        let file = file.map(real_path);
        let is_of_this_lab = |run: &UnfinishedRun| {
            file.as_ref().is_none_or(|file| run.lab == *file) || nodes.iter().any(|node| run.concerns(node))
        };
        let (mut runs, of_other_labs): (Vec<_>, Vec<_>) = runs.into_iter().partition(is_of_this_lab);

        // A node may have been renamed since its run, so both its old and its current name select the run.
        let has_name = |run: &UnfinishedRun, name: &String| {
            run.node == *name || nodes.iter().any(|node| node.name == *name && run.concerns(node))
        };
        let mut idle = names.to_vec();
        if names.is_empty() {
            idle.extend(nodes.iter().map(|node| node.name.clone()));
        }
        idle.retain(|name| !runs.iter().any(|run| has_name(run, name)));

        match lab {
            Ok(lab) => idle.iter().try_for_each(|name| lab.node(name).map(drop))?,
            Err(error) if runs.is_empty() || !idle.is_empty() => return Err(error.clone()),
            Err(_) => {}
        }
        runs.retain(|run| names.is_empty() || names.iter().any(|name| has_name(run, name)));
        Ok(Self { runs, idle, of_other_labs })
    }
}

/// Returns a path as journals have it, also if the file is gone.
fn real_path(path: PathBuf) -> PathBuf {
    let absolute = std::path::absolute(&path).unwrap_or(path);
    let by_folder = || Some(absolute.parent()?.canonicalize().ok()?.join(absolute.file_name()?));
    absolute.canonicalize().ok().or_else(by_folder).unwrap_or(absolute)
}

//! What Python agents were seen to import while they printed their metadata. Their text does not show a
//! folder or a name that they compute.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use fencelab_base::sync::lock;

use crate::script::ModuleTree;

static OBSERVED: Mutex<BTreeMap<PathBuf, ObservedImports>> = Mutex::new(BTreeMap::new());

/// The imports of one agent. They are empty until it has been asked for its metadata.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct ObservedImports {
    /// Whether it has tried to import the library of a cloud.
    pub(crate) has_cloud_library: bool,
    /// The folders that it has added to `sys.path`.
    pub(crate) folders: BTreeSet<PathBuf>,
    /// The modules that it has loaded, among those of the table of needs.
    pub(crate) modules: BTreeSet<String>,
    /// The files that it has loaded or read, without those of the standard library.
    pub(crate) files: BTreeSet<PathBuf>,
}

pub(crate) fn imports_of(program: &Path) -> ObservedImports {
    lock(&OBSERVED).get(&real_path(program)).cloned().unwrap_or_default()
}

/// Adds to what is known about an agent.
pub(crate) fn note(program: &Path, seen: ObservedImports) {
    let mut all = lock(&OBSERVED);
    let known = all.entry(real_path(program)).or_default();
    known.has_cloud_library |= seen.has_cloud_library;
    known.folders.extend(seen.folders);
    known.modules.extend(seen.modules);
    known.files.extend(seen.files);
}

/// Returns the folders that an agent adds to `sys.path`: those that were seen, and those that its text names,
/// which it may add only for an action.
pub(crate) fn library_folders(program: &Path) -> BTreeSet<PathBuf> {
    let mut folders = ModuleTree::read(program).folders;
    folders.extend(imports_of(program).folders);
    folders
}

fn real_path(program: &Path) -> PathBuf {
    program.canonicalize().unwrap_or_else(|_| program.to_owned())
}

//! The file in the folder of a sandbox that tells the helper how to enter it.
//!
//! Its paths are of the type `OsString`, because JSON can hold those even if they are not UTF-8.

use std::ffi::OsString;
use std::path::Path;
use std::{fs, io};

use serde::{Deserialize, Serialize};

use super::filtered::FilterPlan;
use super::{FileReach, Reach};

const FILE: &str = "entry.json";
/// The folder of a sandbox with read-only files in which its programs keep temporary ones.
const TEMPORARY_FOLDER: &str = "tmp";
/// The variables with which programs are told where to keep temporary files and caches.
const TEMPORARY_VARIABLES: [&str; 5] =
    ["TMPDIR", "ANSIBLE_LOCAL_TEMP", "ANSIBLE_REMOTE_TMP", "SNMP_PERSISTENT_DIR", "XDG_CACHE_HOME"];

/// What the helper does after it has joined the namespaces, if there are any.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(super) struct EntryPlan {
    /// The ids of a further user namespace, in which not even root has rights over the mounts and the network.
    pub(super) nested_ids: Option<UserIds>,
    /// The Unix sockets outside that the program may use, or `None` if it keeps all of them.
    pub(super) allowed_sockets: Option<Vec<OsString>>,
    pub(super) may_signal: bool,
    pub(super) keeps_descriptors: bool,
    pub(super) filter: Option<FilterPlan>,
    /// Whether the namespaces have a watch for hidden sockets, named pipes and device files.
    pub(super) has_watch: bool,
    /// The private copy of the current folder, in which the program starts.
    pub(super) current: Option<OsString>,
    pub(super) variables: Vec<(String, OsString)>,
}

/// Who the user is in a new user namespace.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
pub(super) enum UserIds {
    Root,
    Same,
}

impl EntryPlan {
    /// Returns the part of the plan that both kinds of sandbox have.
    pub(super) fn new(reach: &Reach) -> Self {
        let allowed = reach.allowed_paths().into_iter().map(Into::into);
        let allowed_sockets = (!reach.has_all_sockets).then(|| allowed.collect());
        // A tested script can rely on the variable on every machine.
        let needs_variable =
            matches!(reach.files, FileReach::Private) && std::env::var_os("TMPDIR").is_none();
        let variables = Vec::from_iter(needs_variable.then(|| ("TMPDIR".to_owned(), "/tmp".into())));
        Self {
            allowed_sockets,
            may_signal: reach.may_signal(),
            keeps_descriptors: reach.keeps_descriptors,
            variables,
            ..Self::default()
        }
    }

    /// Points a program whose files are read-only to a folder in which it can write.
    pub(super) fn add_temporary_folder(&mut self, folder: &Path, reach: &Reach) -> io::Result<()> {
        if !matches!(reach.files, FileReach::Private) {
            return Ok(());
        }
        let temporary = folder.join(TEMPORARY_FOLDER);
        fs::create_dir_all(&temporary)?;
        self.variables.extend(TEMPORARY_VARIABLES.map(|name| (name.to_owned(), temporary.clone().into())));
        self.variables.push(("PYTHONDONTWRITEBYTECODE".to_owned(), "1".into()));
        Ok(())
    }

    pub(super) fn save(&self, folder: &Path) -> io::Result<()> {
        fs::write(folder.join(FILE), serde_json::to_vec(self)?)
    }

    pub(super) fn load(folder: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(folder.join(FILE))?)?)
    }
}

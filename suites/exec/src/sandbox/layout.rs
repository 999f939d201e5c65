//! The file system of a program that must not see the user's secrets.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::secrets;

/// What distinguishes the file system of one such sandbox from that of another.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct SandboxLayout {
    /// The files and folders that must not be hidden.
    pub(crate) visible: BTreeSet<PathBuf>,
    /// The files of trusted certificates that the program may read.
    pub(crate) bundles: BTreeSet<PathBuf>,
    pub(crate) block_devices: Vec<String>,
    /// Whether `/sys/block` is replaced.
    pub(crate) has_own_disks: bool,
    /// Whether `/etc/hosts` is replaced.
    pub(crate) has_own_hosts: bool,
    /// Whether the program needs more than a filter can give, such as its own `/run`.
    pub(crate) needs_namespaces: bool,
    /// If the agent is [restricted](crate::restriction), the visible paths that may have the user's secrets below them.
    pub(crate) searched: Option<BTreeSet<PathBuf>>,
}

impl SandboxLayout {
    pub(super) fn is_restricted(&self) -> bool {
        self.searched.is_some()
    }

    /// Returns the real paths of the folders and files that are hidden to keep the user's secrets from the agent.
    pub(super) fn secrets(&self) -> BTreeSet<PathBuf> {
        match &self.searched {
            Some(searched) => secrets::find(searched, &self.visible),
            None => secrets::homes().into_iter().collect(),
        }
    }
}

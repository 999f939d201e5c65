//! The file in the folder of a sandbox that tells the helpers what to do.

use std::ffi::OsString;
use std::net::IpAddr;
use std::path::Path;
use std::{fs, io};

use serde::{Deserialize, Serialize};

use super::kernel_rules::FileRules;
use super::mount_step::{EMPTY_FILE, MountStep};

const FILE: &str = "plan.json";

/// How a sandbox is made and entered.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(super) struct SandboxPlan {
    pub(super) mounts: Vec<MountStep>,
    /// Set for the sandbox of a user's command.
    pub(super) client: Option<ClientPlan>,
    /// Set in place of the mounts for a restricted agent on a machine without user namespaces.
    pub(super) file_rules: Option<FileRules>,
}

/// The part of a plan that only the sandbox of a user's command has.
#[derive(Debug, Deserialize, Serialize)]
pub(super) struct ClientPlan {
    pub(super) has_own_network: bool,
    /// A further address for the loopback interface.
    pub(super) device_address: Option<IpAddr>,
    /// Whether the keeper notes the other addresses that the command tries.
    pub(super) is_watched: bool,
    /// If the command is sealed off, the Unix sockets outside that it may still use.
    pub(super) allowed_sockets: Option<Vec<OsString>>,
}

impl SandboxPlan {
    pub(super) fn save(&self, folder: &Path) -> io::Result<()> {
        fs::write(folder.join(EMPTY_FILE), "")?;
        fs::write(folder.join(FILE), serde_json::to_vec(self)?)
    }

    pub(super) fn load(folder: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(folder.join(FILE))?)?)
    }
}

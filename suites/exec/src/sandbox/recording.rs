//! The sandbox of a recorded command. It has no network but loopback, so it cannot get past the recorder.
//! The user's files stay visible, because the command has to log in to the real device.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use fencelab_devices::spec::SandboxSpec;
use fencelab_serve::Network;

use super::helper::ADDRESS_FILE;
use super::{MountPlan, Sandbox, SandboxError, SandboxLayout};
use crate::sandbox_entry;

/// Namespaces in which the lab's authority is trusted, and the name of a device leads to 127.0.0.1.
#[derive(Debug)]
pub struct RecordingSandbox(Sandbox);

impl RecordingSandbox {
    /// Makes the namespaces for a command that starts these programs. `device_address` becomes a local address there.
    ///
    /// # Errors
    /// This machine cannot make them.
    pub fn start(
        programs: &[PathBuf],
        device_name: Option<&str>,
        device_address: Option<IpAddr>,
    ) -> Result<Self, SandboxError> {
        let programs: Vec<&Path> = programs.iter().map(PathBuf::as_path).collect();
        let layout = SandboxLayout::new(&programs, &BTreeMap::new(), &SandboxSpec::default());
        let hosts = device_name.map(|name| format!("127.0.0.1 {name}\n")).unwrap_or_default();
        let plan = |folder: &Path| {
            if let Some(address) = device_address {
                std::fs::write(folder.join(ADDRESS_FILE), address.to_string())?;
            }
            MountPlan::create_uncovered(folder, &layout, &hosts)
        };
        Sandbox::start_with(plan).map(Self)
    }

    /// Returns the network in which the recorder has to listen.
    #[must_use]
    pub fn network(&self) -> &Network {
        &self.0.network
    }

    /// Returns the command that starts a program inside, with the folder and the variables of this process.
    #[must_use]
    pub fn command(&self, program: &Path) -> Command {
        sandbox_entry::command(self.0.id(), program)
    }
}

//! Sandboxes: user, network and mount namespaces in which an agent has only loopback, and sees none of the user's credentials.
//!
//! A second process of this program, the *keeper*, keeps the namespaces of a `Sandbox` alive, and makes the sockets on which this
//! process serves the device. Agents join the namespaces as they start. Process ids are the same inside, so agents are watched and
//! ended like any other process.

mod case;
mod channels;
mod client;
mod helper;
mod keeper;
mod kernel_rules;
mod layout;
mod mount_step;
mod mounts;
mod other_hosts;
mod placeholders;
mod plan;
mod restricted;
mod secrets;
mod walk;

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::{Mutex, OnceLock};

use fencelab_base::sync::lock;
use fencelab_devices::spec::SandboxSpec;
use tempfile::TempDir;

pub use self::case::{CaseSandbox, SandboxPool, SandboxedCall};
pub use self::client::{ClientLayout, ClientNetwork, ClientSandbox};
pub use self::helper::run_helper;
use self::keeper::Keeper;
pub use self::layout::SandboxLayout;
use self::mounts::MountPlan;
pub use self::other_hosts::OtherHost;
pub use self::placeholders::Placeholders;
use self::plan::SandboxPlan;
pub use self::restricted::{StoredParts, restrict};
use crate::environment::AgentVariables;
pub use crate::sandbox_entry::{NOT_STARTED_CODE, SandboxId, refusal, use_helper};

/// The user namespace of all sandboxes. They share it, so that the forks of one warm interpreter can join any of them.
static USER_NAMESPACE: Mutex<Option<File>> = Mutex::new(None);

/// The reason why there is no sandbox, with what to do about it.
#[derive(Clone, Debug, thiserror::Error)]
pub enum SandboxError {
    /// The program has not called [`run_helper`].
    #[error(
        "the agent needs a sandbox, which this program cannot create; test it with the `fencelab` program"
    )]
    NoHelper,
    /// The system refuses the namespaces, or what is done in them.
    #[error(
        "the agent needs a sandbox, which this machine cannot create ({0}); enable user namespaces, and check \
         that `unshare -Urnm mount -t tmpfs none /run` works (docs/reference/sandbox.md)"
    )]
    Refused(String),
    /// The machine has no block device that could stand for those of the device.
    #[error(
        "the agent checks that its disks are block devices, but there is no block device in this machine's \
         /dev; in a container, add one, for example with `--device /dev/loop0`"
    )]
    NoBlockDevice,
    /// Its files or its process cannot be made.
    #[error("the agent's sandbox cannot be prepared: {0}")]
    System(String),
}

impl From<io::Error> for SandboxError {
    fn from(error: io::Error) -> Self {
        Self::System(error.to_string())
    }
}

/// Namespaces that exist until this is dropped, or this process ends in any way.
#[derive(Debug)]
pub struct Sandbox {
    keeper: Keeper,
    mounts: MountPlan,
    _folder: TempDir,
}

impl Sandbox {
    /// Makes the namespaces, and waits until they are ready.
    pub fn start(layout: &SandboxLayout) -> Result<Self, SandboxError> {
        let folder = tempfile::Builder::new().prefix("sandbox-").tempdir()?;
        let mut mounts = MountPlan::for_agent(folder.path(), layout)?;
        SandboxPlan { mounts: mounts.take_steps(), ..SandboxPlan::default() }.save(folder.path())?;

        // The first sandbox creates the user namespace, and holds the lock until then.
        // The others join it, and need not wait for each other.
        let mut user_namespace = lock(&USER_NAMESPACE);
        let keeper = if let Some(descriptor) = user_namespace.as_ref().map(AsRawFd::as_raw_fd) {
            drop(user_namespace);
            Keeper::start(folder.path(), Some(&format!("/proc/{}/fd/{descriptor}", std::process::id())))?
        } else {
            let keeper = Keeper::start(folder.path(), None)?;
            *user_namespace = Some(File::open(format!("/proc/{}/ns/user", keeper.process.id()))?);
            keeper
        };
        Ok(Self { keeper, mounts, _folder: folder })
    }

    /// Makes a sandbox without a device.
    pub fn for_metadata(program: &Path, environment: &AgentVariables) -> Result<Self, SandboxError> {
        Self::start(&SandboxLayout::new(&[program], &environment.values(), &SandboxSpec::default()))
    }

    /// Returns the handle by which a process joins it.
    pub fn id(&self) -> SandboxId {
        SandboxId(self.keeper.process.id())
    }

    /// Returns whether a path of this machine may be missing inside.
    pub(crate) fn hides(&self, path: &Path) -> bool {
        self.mounts.outer_path(path).is_ok()
            || path.canonicalize().is_ok_and(|real| self.mounts.outer_path(&real).is_ok())
    }

    /// Returns whether another case can use it, after removing what the last one has written.
    fn reset(&mut self) -> bool {
        matches!(self.keeper.process.try_wait(), Ok(None)) && self.mounts.clear().is_ok()
    }
}

/// Checks that this machine can make a sandbox of this kind.
///
/// # Errors
/// It cannot.
pub fn check_support(spec: &SandboxSpec) -> Result<(), SandboxError> {
    static SUPPORT: OnceLock<Result<(), SandboxError>> = OnceLock::new();
    SUPPORT.get_or_init(|| Sandbox::start(&SandboxLayout::default()).map(drop)).clone()?;
    if !spec.block_devices.is_empty() {
        mounts::any_block_device()?;
    }
    Ok(())
}

/// Writes a file with its folders. One that begins with `#!` becomes a program.
fn write_file(path: &Path, text: &str) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::write(path, text)?;
    fs::set_permissions(path, fs::Permissions::from_mode(if text.starts_with("#!") { 0o700 } else { 0o600 }))
}

//! Sandboxes: user, network and mount namespaces in which an agent has only loopback, and sees none of the user's credentials.
//!
//! A second process of this program, the *keeper*, keeps the namespaces of a `Sandbox` alive, and makes the sockets on which this
//! process serves the device. Agents join the namespaces as they start. Process ids are the same inside, so agents are watched and
//! ended like any other process.

mod case;
mod helper;
mod layout;
mod mounts;
mod placeholders;
mod recording;

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::Stdio;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use fencelab_base::process::ProcessGroup;
use fencelab_base::sync::lock;
use fencelab_devices::spec::SandboxSpec;
use fencelab_serve::Network;
use tempfile::TempDir;

pub use self::case::{CaseSandbox, SandboxPool, SandboxedCall};
pub use self::helper::run_helper;
pub use self::layout::SandboxLayout;
use self::mounts::MountPlan;
pub use self::placeholders::Placeholders;
pub use self::recording::RecordingSandbox;
use crate::environment::AgentVariables;
pub use crate::sandbox_entry::{NOT_STARTED_CODE, SandboxId, refusal, use_helper};

/// How long the keeper may take to make a socket. It only guards against hangs.
const SOCKET_TIMEOUT: Duration = Duration::from_secs(60);

/// The user namespace of all sandboxes. They share it, so that the forks of one warm interpreter can join any of them.
static USER_NAMESPACE: Mutex<Option<File>> = Mutex::new(None);

/// The reason why there is no sandbox, with what to do about it.
#[derive(Clone, Debug, thiserror::Error)]
pub enum SandboxError {
    /// The program has not called [`run_helper`].
    #[error("it needs a sandbox, which this program cannot make; test it with the program `fencelab`")]
    NoHelper,
    /// The system refuses the namespaces, or what is done in them.
    #[error(
        "it needs a sandbox, which this machine cannot make ({0}); allow user namespaces until \
         `unshare -Urnm mount -t tmpfs none /run` works (docs/reference/sandbox.md)"
    )]
    Refused(String),
    /// The machine has no block device that could stand for those of the device.
    #[error(
        "it checks that its disks are block devices, and /dev of this machine has none to show it; \
         give a container one, as with `--device /dev/loop0`"
    )]
    NoBlockDevice,
    /// Its files or its process cannot be made.
    #[error("its sandbox cannot be prepared: {0}")]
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
    keeper: ProcessGroup,
    network: Network,
    mounts: MountPlan,
    _folder: TempDir,
}

impl Sandbox {
    /// Makes the namespaces, and waits until they are ready.
    pub fn start(layout: &SandboxLayout) -> Result<Self, SandboxError> {
        Self::start_with(|folder| MountPlan::create(folder, layout))
    }

    fn start_with(plan: impl FnOnce(&Path) -> Result<MountPlan, SandboxError>) -> Result<Self, SandboxError> {
        let mut command = helper::keeper_command()?;
        let folder = tempfile::Builder::new().prefix("sandbox-").tempdir()?;
        let mounts = plan(folder.path())?;
        let (channel, their_channel) = UnixStream::pair()?;
        channel.set_read_timeout(Some(SOCKET_TIMEOUT))?;
        let (answer, their_output) = fencelab_base::process::output_stream()?;
        command.current_dir(folder.path()).stdin(OwnedFd::from(their_channel));
        command.stdout(their_output).stderr(Stdio::null());

        let user_namespace = lock(&USER_NAMESPACE);
        // The first sandbox creates the user namespace, and holds the lock until then.
        // The others join it, and need not wait for each other.
        let namespace_to_fill = if let Some(descriptor) = user_namespace.as_ref().map(AsRawFd::as_raw_fd) {
            command.arg(format!("/proc/{}/fd/{descriptor}", std::process::id()));
            drop(user_namespace);
            None
        } else {
            Some(user_namespace)
        };
        let keeper =
            fencelab_clock::start_program(|| ProcessGroup::spawn(command), |group| Some(group.id()))?;
        let mut line = String::new();
        BufReader::new(answer).read_line(&mut line).map_err(fencelab_base::process::explain_timeout)?;
        match line.trim() {
            helper::READY => {}
            "" => return Err(SandboxError::Refused("its process was killed".to_owned())),
            why => return Err(SandboxError::Refused(why.to_owned())),
        }
        if let Some(mut user_namespace) = namespace_to_fill {
            *user_namespace = Some(File::open(format!("/proc/{}/ns/user", keeper.id()))?);
        }
        Ok(Self { keeper, network: Network::of_peer(channel), mounts, _folder: folder })
    }

    /// Makes a sandbox without a device.
    pub fn for_metadata(program: &Path, environment: &AgentVariables) -> Result<Self, SandboxError> {
        Self::start(&SandboxLayout::new(&[program], &environment.values(), &SandboxSpec::default()))
    }

    /// Returns the handle by which a process joins it.
    pub fn id(&self) -> SandboxId {
        SandboxId(self.keeper.id())
    }

    /// Returns whether a path of this machine may be missing inside.
    pub(crate) fn hides(&self, path: &Path) -> bool {
        self.mounts.outer_path(path).is_ok()
            || path.canonicalize().is_ok_and(|real| self.mounts.outer_path(&real).is_ok())
    }

    /// Returns whether another case can use it, after removing what the last one has written.
    fn reset(&mut self) -> bool {
        matches!(self.keeper.try_wait(), Ok(None)) && self.mounts.clear().is_ok()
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

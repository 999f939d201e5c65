//! The one launcher of other people's programs. A [`Reach`] says what a program may reach, and a [`Sandbox`] enforces it.
//!
//! A sandbox consists of Linux namespaces if the machine allows them, and otherwise of a seccomp filter and Landlock. With
//! neither, it does not start. In both kinds, a helper process enters the sandbox and then becomes the program. Process
//! ids are the same inside, so programs are watched and ended like any other process.

pub mod agents;
mod blocked;
mod bpf;
mod channels;
mod entry;
mod filtered;
mod helper;
mod kernel_rules;
mod layout;
mod namespaced;
mod plan;
mod reach;
pub(crate) mod secrets;
mod tool_calls;
mod walk;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;
use std::{fs, io};

use fencelab_base::process::program_folder;
use fencelab_serve::Network;
use tempfile::TempDir;

pub use self::blocked::{BlockedAttempts, OtherHost};
pub(crate) use self::entry::has_helper;
pub use self::entry::{NOT_STARTED_CODE, SandboxEntry, refusal, use_helper};
use self::filtered::FilteredSandbox;
pub(crate) use self::filtered::observing;
pub use self::helper::run_helper;
pub use self::layout::SandboxLayout;
use self::namespaced::NamespacedSandbox;
pub(crate) use self::namespaced::any_block_device;
pub use self::reach::{FileReach, FixedDevice, HostWatch, NetworkReach, OpenHost, Reach};
pub use self::tool_calls::{CallWatch, ToolCall};
use crate::namespaces::HOW_TO_ALLOW;

/// If this variable is set, the only agent is fencelab's own, which may run on a machine that has no sandbox at all.
pub const OWN_AGENT_VARIABLE: &str = "FENCELAB_OWN_AGENT";

/// `.cargo/config.toml` sets this variable for the tests and benches of this workspace. They have no `main` that could call
/// [`run_helper`], and give their agents only emulated devices. A program that has a helper ignores it.
const OWN_TESTS_VARIABLE: &str = "FENCELAB_OWN_TESTS";

/// The beginning of the error of [`Sandbox::blocked`].
const WATCH_FAILURE: &str = "fencelab could not watch for other hosts and sockets";

/// Why this machine has refused namespaces. They are then not tried again where a filter can replace them.
static NAMESPACE_REFUSAL: OnceLock<String> = OnceLock::new();
static TEMPORARY_FOLDER_HOOK: OnceLock<fn()> = OnceLock::new();

/// The reason why there is no sandbox, with what to do about it.
#[derive(Clone, Debug, thiserror::Error)]
pub enum SandboxError {
    /// The program has not called [`run_helper`].
    #[error(
        "the agent needs a sandbox, which this program cannot create; test it with the `fencelab` program, or call \
         `fencelab_exec::sandbox::run_helper` at the start of `main`"
    )]
    NoHelper,
    /// The system refuses the namespaces, or what is done in them.
    #[error(
        "the agent needs a sandbox with user namespaces, which this machine cannot create ({0}). {HOW_TO_ALLOW}"
    )]
    NoNamespaces(String),
    /// The system refuses both kinds of sandbox.
    #[error(
        "fencelab cannot keep programs away from real devices on this machine, because it has neither user namespaces \
         ({namespaces}) nor a filter for system calls ({filter}). {HOW_TO_ALLOW}"
    )]
    NoProtection {
        /// Why there are no namespaces.
        namespaces: String,
        /// Why there is no filter.
        filter: String,
    },
    /// A program with the machine's network cannot be kept from its real device.
    #[error(
        "with --host-network or --allow-host, the command could reach real devices, because this machine has no filter \
         for system calls ({0}); leave the option out, or run it on another machine"
    )]
    NoRedirect(String),
    /// The machine has no block device that could stand for those of the device.
    #[error(
        "the agent checks that its disks are block devices, but there is no block device in this machine's \
         /dev; in a container, add one, for example with `--device /dev/loop0`"
    )]
    NoBlockDevice,
    /// Its files or its process cannot be made.
    #[error("the sandbox cannot be prepared: {0}")]
    System(String),
}

impl From<io::Error> for SandboxError {
    fn from(error: io::Error) -> Self {
        Self::System(error.to_string())
    }
}

/// Names a function that prepares the temporary folder, which some sandboxes use until this program ends.
pub fn prepare_temporary_folder_with(hook: fn()) {
    TEMPORARY_FOLDER_HOOK.get_or_init(|| hook);
}

pub(crate) fn prepare_temporary_folder() {
    if let Some(prepare) = TEMPORARY_FOLDER_HOOK.get() {
        prepare();
    }
}

/// The surroundings in which programs reach only what a [`Reach`] allows. They exist until this is dropped.
#[derive(Debug)]
pub struct Sandbox {
    protection: Protection,
    reach: Reach,
    folder: Option<TempDir>,
}

#[derive(Debug)]
enum Protection {
    Namespaces(Box<NamespacedSandbox>),
    Filter(Box<FilteredSandbox>),
    /// Nothing has to be enforced, or the program is one of our own tests.
    None,
}

impl Sandbox {
    /// Makes the sandbox, and waits until it is ready.
    ///
    /// # Errors
    /// This machine cannot enforce the reach.
    pub fn start(reach: &Reach) -> Result<Self, SandboxError> {
        let unprotected = Self { protection: Protection::None, reach: reach.clone(), folder: None };
        if !has_helper() {
            let is_own_test = std::env::var_os(OWN_TESTS_VARIABLE).is_some_and(|value| value == "1");
            let may_start = (reach.is_unlimited() || is_own_test) && reach.layout().is_none();
            return if may_start { Ok(unprotected) } else { Err(SandboxError::NoHelper) };
        }
        if reach.is_unlimited() {
            return Ok(unprotected);
        }

        prepare_temporary_folder();
        match Self::start_in(&program_folder::temp_dir(), reach) {
            // Agents restore real power, so they must start on a full disk too.
            Err(error @ SandboxError::System(_)) if matches!(reach.files, FileReach::Shared) => {
                Self::start_in(Path::new("/dev/shm"), reach).map_err(|_| error)
            }
            Err(SandboxError::NoProtection { .. }) if std::env::var_os(OWN_AGENT_VARIABLE).is_some() => {
                Ok(unprotected)
            }
            result => result,
        }
    }

    fn start_in(parent: &Path, reach: &Reach) -> Result<Self, SandboxError> {
        let folder = tempfile::Builder::new().prefix("sandbox-").tempdir_in(parent.canonicalize()?)?;
        reach.write_files(folder.path())?;
        let protection = Protection::start(folder.path(), reach)?;
        Ok(Self { protection, reach: reach.clone(), folder: Some(folder) })
    }

    /// Makes another sandbox with the same reach.
    pub(crate) fn start_twin(&self) -> Result<Self, SandboxError> {
        Self::start(&self.reach)
    }

    /// Returns the network in which the recorder or the emulated device has to listen.
    ///
    /// # Errors
    /// The process that makes its sockets has ended, and no other can be started.
    pub fn network(&self) -> io::Result<Network> {
        match &self.protection {
            Protection::Namespaces(sandbox) => sandbox.network(),
            Protection::Filter(sandbox) => Ok(sandbox.network()),
            Protection::None => Ok(Network::default()),
        }
    }

    /// Returns the handle by which a process enters the sandbox, unless it enforces nothing.
    #[must_use]
    pub fn entry(&self) -> Option<&SandboxEntry> {
        match &self.protection {
            Protection::Namespaces(sandbox) => Some(&sandbox.entry),
            Protection::Filter(sandbox) => Some(&sandbox.entry),
            Protection::None => None,
        }
    }

    /// Returns the variables that lead a program to the sockets that have been bound so far.
    pub(crate) fn variables(&self) -> BTreeMap<String, String> {
        match &self.protection {
            Protection::Filter(sandbox) => sandbox.variables(),
            Protection::Namespaces(_) | Protection::None => BTreeMap::new(),
        }
    }

    /// Returns the command that starts a program inside, with the folder and the variables of this process. The device
    /// must be listening by now.
    #[must_use]
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let Some(entry) = self.entry() else { return Command::new(program) };
        let mut command = entry.command(program.as_ref());
        command.envs(self.variables());
        command
    }

    /// Returns whether the device's own address leads this program to fencelab. Without namespaces that needs a
    /// library, which only programs of the GNU C library load.
    #[must_use]
    pub fn can_redirect(&self, program: &Path) -> bool {
        self.has_namespaces() || filtered::loads_library(program)
    }

    /// Returns whether the sandbox consists of namespaces.
    #[must_use]
    pub fn has_namespaces(&self) -> bool {
        matches!(self.protection, Protection::Namespaces(_))
    }

    /// Returns what the programs have tried in vain so far.
    ///
    /// # Errors
    /// A watch has ended or could not start, so attempts may be missing.
    pub fn blocked(&self) -> io::Result<BlockedAttempts> {
        let mut blocked = match &self.protection {
            Protection::Namespaces(sandbox) => sandbox.blocked()?,
            Protection::Filter(sandbox) => sandbox.blocked(),
            Protection::None => BlockedAttempts::default(),
        };
        blocked.keep_other_names(&Vec::from_iter(self.reach.devices.iter().filter_map(|it| it.name.clone())));
        if self.reach.hides_name_service {
            blocked.channels.remove(Path::new(reach::RESOLVER));
            blocked.shorten_names();
            blocked.restore_names(&self.reach.devices);
        }
        blocked.note_devices(&self.reach.devices);
        blocked.device_ports.clone_from(&self.reach.device_ports);
        Ok(blocked)
    }

    /// Sets the lines that `/etc/hosts` has besides that for `localhost`, if the reach replaces this file.
    pub(crate) fn write_hosts(&self, lines: &str) -> io::Result<()> {
        fs::write(self.own_file(reach::HOSTS_FILE), format!("127.0.0.1 localhost\n{lines}"))
    }

    /// Returns the path at which a program with hidden files finds the certificate of the lab's authority.
    pub(crate) fn authority(&self) -> PathBuf {
        if self.has_namespaces() {
            namespaced::AUTHORITY.into()
        } else {
            self.own_file(reach::AUTHORITY_FILE)
        }
    }

    /// Returns where this process finds a path that an empty folder covers inside.
    pub(crate) fn outer_path(&self, inner: &Path) -> io::Result<PathBuf> {
        match &self.protection {
            Protection::Namespaces(sandbox) => sandbox.mounts.outer_path(inner),
            Protection::Filter(_) | Protection::None => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    /// Returns whether a path of this machine may be missing inside.
    pub(crate) fn hides(&self, path: &Path) -> bool {
        self.outer_path(path).is_ok() || path.canonicalize().is_ok_and(|real| self.outer_path(&real).is_ok())
    }

    /// Returns whether another case can use the sandbox, after removing what the last one has written.
    pub(crate) fn reset(&self) -> bool {
        match &self.protection {
            Protection::Namespaces(sandbox) => sandbox.reset(),
            Protection::Filter(_) | Protection::None => true,
        }
    }

    fn own_file(&self, name: &str) -> PathBuf {
        self.folder.as_ref().map(|folder| folder.path().join(name)).unwrap_or_default()
    }
}

impl Protection {
    fn start(folder: &Path, reach: &Reach) -> Result<Self, SandboxError> {
        if reach.needs_namespaces() || reach.network == NetworkReach::Agents && agents::has_namespaces() {
            return Self::with_namespaces(folder, reach);
        }
        if reach.has_part_of_network() {
            filtered::check_support().map_err(SandboxError::NoRedirect)?;
            return Self::with_filter(folder, reach);
        }

        let refusal = match NAMESPACE_REFUSAL.get() {
            Some(refusal) => refusal,
            None => match Self::with_namespaces(folder, reach) {
                Err(SandboxError::NoNamespaces(why)) => NAMESPACE_REFUSAL.get_or_init(|| why),
                result => return result,
            },
        };
        filtered::check_support()
            .map_err(|filter| SandboxError::NoProtection { namespaces: refusal.clone(), filter })?;
        Self::with_filter(folder, reach)
    }

    fn with_namespaces(folder: &Path, reach: &Reach) -> Result<Self, SandboxError> {
        Ok(Self::Namespaces(Box::new(NamespacedSandbox::start(folder, reach)?)))
    }

    fn with_filter(folder: &Path, reach: &Reach) -> Result<Self, SandboxError> {
        Ok(Self::Filter(Box::new(FilteredSandbox::start(folder, reach)?)))
    }
}

//! Runs a command as it runs alone, and leads only some of its connections elsewhere. Nothing here restricts or protects.
//!
//! - Each program of the command loads `preload/observe.rs`, which asks this process before it connects, starts a program
//!   or opens a watched file. An [`ObserverPolicy`] answers. Without an answer, the call goes through unchanged.
//! - A program that cannot load the library, such as a static one, starts through the starter under a seccomp filter.
//!   All others stay without a filter, which would take their privileges from `sudo` and `ping`.
//! - The keeper is the command's parent. It answers for the filters, and stays until the last descendant has ended.

mod answers;
mod idle;
mod keeper;
mod program;
mod starter;

use std::ffi::{OsStr, OsString};
use std::fs::{self, Permissions};
use std::io::{self, PipeReader, PipeWriter, Write};
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, ExitStatus};
use std::sync::Arc;

use fencelab_base::process::Signal;
use fencelab_base::process::foreground::{pass_pipe, read_status};
use fencelab_base::process::program_folder::suits_programs;
use tempfile::TempDir;

use self::answers::{AnswerService, Answers};
pub use self::idle::BusyProcess;
pub use self::keeper::FORWARDED_SIGNALS;
pub use crate::observer_messages::Route;
pub use crate::procfs::ProgramCall;

/// The compiled `preload/observe.rs`. It is empty on a system without the GNU C library.
const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/observe.so"));
const LIBRARY_FILE: &str = "observe.so";
/// The path of a socket has at most 107 bytes, and that of the observer's is two levels below this folder.
const PARENT_BYTES_MAX: usize = 64;

/// What becomes of the calls of an observed command. A method may block, and the calling program then waits.
pub trait ObserverPolicy: Send + Sync {
    /// Returns where a connection or a datagram goes.
    fn route(&self, contact: &Contact<'_>) -> Route;

    /// Returns the words that replace the first argument of a program, if it is to run through a wrapper. The wrapper and
    /// its children start that program itself.
    fn wrapper(&self, program: &Path) -> Option<Vec<OsString>>;

    /// Returns the files about which [`Self::replace_file`] is asked.
    fn watched_files(&self) -> WatchedFiles;

    /// Returns the file that a program opens in the place of `path`.
    fn replace_file(&self, call: &ProgramCall, path: &Path, is_written: bool) -> Option<PathBuf>;

    /// Takes note of a program whose connections nobody sees, such as `sudo`.
    fn note_unobserved(&self, program: &Path, arguments: &[OsString]);
}

/// A connection or a datagram that a program is about to start.
#[derive(Debug)]
pub struct Contact<'a> {
    /// The program.
    pub call: &'a ProgramCall,
    /// The transport protocol.
    pub transport: Transport,
    /// The other end.
    pub peer: SocketAddr,
    /// The host names for which the command has got that address.
    pub names: &'a [String],
    /// Whether the answer counts. Otherwise the contact goes straight to the peer.
    pub can_redirect: bool,
}

/// A transport protocol. Others, such as that of ping, are never asked about.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Transport {
    /// TCP.
    Tcp,
    /// UDP.
    Udp,
}

/// The files for which a program asks before it opens them.
#[derive(Clone, Debug, Default)]
pub struct WatchedFiles {
    /// These files, by any path.
    pub files: Vec<PathBuf>,
    /// Each file whose path contains this text.
    pub name_part: Option<&'static str>,
}

/// The folder with the library, before the command has started.
#[derive(Debug)]
pub struct Observer {
    folder: TempDir,
}

/// A running command. Dropping it ends nothing, but from then on all its calls go through unchanged.
#[derive(Debug)]
pub struct ObservedCommand {
    keeper: Child,
    orders: PipeWriter,
    result: PipeReader,
    folder: TempDir,
    _service: AnswerService,
}

impl Observer {
    /// Makes the folder.
    ///
    /// # Errors
    /// This build has no library, or no temporary folder allows programs.
    pub fn new() -> io::Result<Self> {
        if LIBRARY.is_empty() {
            return Err(io::Error::other("observing a command needs a build for the GNU C library"));
        }
        // This is not the folder of `tempfile`, which may be removed while the command still runs.
        let parents = [std::env::temp_dir(), "/tmp".into(), "/var/tmp".into(), "/dev/shm".into()];
        let mut failure =
            io::Error::other("no temporary folder allows programs; set TMPDIR to one that does");
        for parent in
            parents.iter().filter(|it| it.as_os_str().len() <= PARENT_BYTES_MAX && suits_programs(it))
        {
            match Self::new_in(parent) {
                Ok(observer) => return Ok(observer),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    fn new_in(parent: &Path) -> io::Result<Self> {
        let observer =
            Self { folder: tempfile::Builder::new().prefix("fencelab-observer-").tempdir_in(parent)? };
        // A command of root may go on as another user.
        fs::set_permissions(observer.folder.path(), Permissions::from_mode(0o711))?;
        observer.add_public_file(LIBRARY_FILE, LIBRARY)?;
        Ok(observer)
    }

    /// Writes a file that every user may read, and that stays for as long as any process of the command runs.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add_public_file(&self, name: &str, content: &[u8]) -> io::Result<PathBuf> {
        let path = self.folder.path().join(name);
        fs::write(&path, content)?;
        fs::set_permissions(&path, Permissions::from_mode(0o644))?;
        Ok(path)
    }

    /// Starts the command `words`. `keeper` must start this program, and the command inherits its streams and variables.
    ///
    /// # Errors
    /// The keeper cannot be started.
    pub fn spawn(
        self,
        mut keeper: Command,
        words: &[String],
        policy: Arc<dyn ObserverPolicy>,
    ) -> io::Result<ObservedCommand> {
        let folder = self.folder.path();
        let _service = AnswerService::start(Answers::new(folder, keeper.get_program().as_ref(), policy))?;
        let (keeper_orders, orders) = io::pipe()?;
        let (result, keeper_result) = io::pipe()?;
        keeper.arg(keeper::JOB).arg(folder);
        pass_pipe(keeper_orders.as_fd(), &mut keeper)?;
        pass_pipe(keeper_result.as_fd(), &mut keeper)?;
        Ok(ObservedCommand {
            keeper: keeper.args(words).spawn()?,
            orders,
            result,
            folder: self.folder,
            _service,
        })
    }
}

impl ObservedCommand {
    /// Returns a function that waits for the command itself, for use in another thread.
    ///
    /// # Errors
    /// Too many files are open.
    pub fn waiter(&self) -> io::Result<impl FnOnce() -> io::Result<ExitStatus> + Send + use<>> {
        let result = self.result.try_clone()?;
        Ok(move || read_status(result))
    }

    /// Passes a signal on to the command, unless it went to the whole process group, as that of Ctrl-C does.
    pub fn forward(&mut self, signal: Signal) {
        // Without the keeper, there is no command either.
        let _ = writeln!(self.orders, "{signal}");
    }

    /// Ends the command and all that it has started.
    pub fn stop(&mut self) {
        let _ = writeln!(self.orders, "{}", keeper::STOP);
    }

    /// Returns a process of the command that may still do something by itself. A daemon that only waits for clients is none.
    pub fn busy_process(&mut self) -> Option<BusyProcess> {
        if !matches!(self.keeper.try_wait(), Ok(None)) {
            return None;
        }
        idle::find_busy(self.keeper.id())
    }
}

impl Drop for ObservedCommand {
    fn drop(&mut self) {
        // The keeper removes the folder when the last process has ended.
        let has_keeper = matches!(self.keeper.try_wait(), Ok(None));
        self.folder.disable_cleanup(has_keeper);
    }
}

/// Acts as the keeper or the starter if this process was started as one, and returns its exit code. Only a program whose
/// `main` calls this first can observe a command.
#[must_use]
pub fn run_helper() -> Option<ExitCode> {
    let words = Vec::from_iter(std::env::args_os().skip(1));
    let (job, arguments) = words.split_first()?;
    let result = match job.to_str()? {
        keeper::JOB => keeper::keep(arguments),
        starter::JOB => starter::start(arguments).map(drop),
        _ => return None,
    };
    let Err(error) = result else { return Some(ExitCode::SUCCESS) };
    let _ = writeln!(io::stderr(), "fencelab: {error}");
    Some(ExitCode::from(starter::NOT_EXECUTED))
}

/// Returns the value of `LD_PRELOAD` for a program of the command: the libraries of this process, with or without ours.
fn preloaded_libraries(folder: &Path, has_library: bool) -> OsString {
    let library = folder.join(LIBRARY_FILE);
    let given = std::env::var_os(crate::home::PRELOAD_VARIABLE).unwrap_or_default();
    let others =
        std::env::split_paths(&given).filter(|other| *other != library && !other.as_os_str().is_empty());
    let all = Vec::from_iter(others.chain(has_library.then(|| library.clone())).map(PathBuf::into_os_string));
    all.join(OsStr::new(":"))
}

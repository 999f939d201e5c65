//! A warm start for agents and commands that are Python scripts. One interpreter imports the agent's libraries, and forks
//! a fresh child for each run. This saves the start of the interpreter and the imports, which take most of
//! the processor time of a short run.
//!
//! The child runs the whole script as `__main__`, with the arguments, environment, folder, pipes and process
//! group of a cold run. Only imports are shared, and only those that do the same in every run: see `plan.py`.
//!
//! A failure of the interpreter is never blamed on the agent. A run that did not reach the script is repeated
//! cold, and one that did counts as not started.
//!
//! What differs from a cold run:
//!
//! - Warnings from compiling a library that has no cached bytecode are not repeated in each run.
//! - The call stack is a few frames deeper. Tracebacks show only those of a shortcut through which the error passed.
//! - `/proc/self` shows the command line and the first environment of the interpreter, which is the parent.
//! - Objects that only shared libraries refer to are not finalized when the run ends.
//! - Shared libraries are imported before all others. So a library that is imported in each run and patches
//!   others finds them already imported, whatever the order in the script.
//! - Work whose result the agent cannot use is left out: see `shortcuts.py` and `tables.rs`.
//! - In a sandbox, the libraries of clouds are shared whatever they do when they are imported: see `sdk.py`.

mod agents;
mod command;
mod fork;
mod ledger;
mod tables;
mod wire;

use std::collections::BTreeMap;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use fencelab_base::process::GroupId;
use fencelab_base::process::leftovers::LeftoverGuard;
use fencelab_clock::Clock;
use tokio::sync::oneshot;
use tokio::time::timeout;

pub use self::agents::WarmAgents;
pub use self::command::{CommandCall, WarmCommand};
use self::fork::ForkRequest;
pub use self::fork::{ForkStreams, ForkedRun};
use self::ledger::RunTable;
use self::wire::{InterpreterAnswer, InterpreterRequest};
use crate::environment::AgentVariables;
use crate::exit::AgentExit;
use crate::interpreter::python_command;
use crate::process::{self, ProcessOutput, ProcessStreams, ProgramCall};
use crate::restriction::{self, Restriction};
use crate::sandbox::SandboxEntry;
use crate::{lines, testability};

/// The Python side, which decides what may be shared and serves the runs.
const SERVER: &str = concat!(
    include_str!("warm/plan.py"),
    "\n\n",
    include_str!("warm/shortcuts.py"),
    "\n\n",
    include_str!("warm/sdk.py"),
    "\n\n",
    include_str!("lines/follow.py"),
    "\n\n",
    include_str!("warm/server.py")
);
/// Code that runs the server in a namespace of its own, so that `__main__` is left to the script.
const BOOT: &str = "import sys; exec(sys.argv[1], {'__name__': 'fencelab_warm'})";
/// The time limit for the interpreter to import the libraries, which it does twice.
const IMPORT_TIMEOUT: Duration = Duration::from_secs(30);
/// The same in a sandbox, where the libraries are those of a cloud.
const SANDBOXED_IMPORT_TIMEOUT: Duration = Duration::from_secs(180);
/// How long the interpreter may take to end its runs and itself. It only guards against hangs.
pub const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(60);
/// Prefixes of the variables that are read before any Python code runs, by the loader, the C library, the
/// interpreter or the libraries below it. The last one is read when urllib3 is imported.
/// A run that sets one needs an interpreter of its own.
const EARLY_PREFIXES: &[&str] = &[
    "PATH",
    "HOME",
    "TMPDIR",
    "PYTHON",
    "LD_",
    "LC_",
    "LANG",
    "GLIBC_",
    "MALLOC_",
    "OPENSSL_",
    "CURL_",
    "TZ",
    lines::SOURCES_VARIABLE,
    restriction::VARIABLE,
    "APPENGINE_",
];

/// Returns the variables of a run without what belongs to that run alone: its clock, and the folders of `PATH` that are in
/// the folder of the run.
fn shared_variables(program: &ProgramCall) -> BTreeMap<String, String> {
    let mut env = program.env.clone();
    // The interpreter follows no clock. Each fork joins that of its case.
    env.remove(fencelab_clock::CLOCK_VARIABLE);
    if let Some(path) = env.get_mut("PATH") {
        *path =
            Vec::from_iter(path.split(':').filter(|folder| !Path::new(folder).starts_with(&program.folder)))
                .join(":");
    }
    env
}

/// Returns the variables that an interpreter must have from its start.
fn early_variables(env: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let is_early = |name: &&String| EARLY_PREFIXES.iter().any(|start| name.starts_with(start));
    env.iter().filter(|(name, _)| is_early(name)).map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// An interpreter that has imported an agent's libraries and forks a run of the agent from there.
///
/// Dropping it ends the interpreter and everything it started, and waits for that: milliseconds, or [`SHUTDOWN_TIMEOUT`] at worst.
#[derive(Debug)]
pub struct WarmInterpreter {
    /// The script.
    path: PathBuf,
    /// Variables that were set before it started.
    early: BTreeMap<String, String>,
    /// Whether it runs in a sandbox, as all its runs must then.
    is_sandboxed: bool,
    /// The interpreter's process.
    interpreter: Child,
    /// Our end of the control socket.
    control: Arc<OwnedFd>,
    /// The queue of the thread that writes to the control socket.
    requests: Sender<InterpreterRequest>,
    /// A channel that closes when the reading thread has ended. The lock only makes the receiver `Sync`.
    reading: Mutex<Receiver<()>>,
    runs: Arc<RunTable>,
}

impl WarmInterpreter {
    /// Returns the process id of the interpreter.
    pub fn id(&self) -> u32 {
        self.interpreter.id()
    }

    /// Starts an interpreter for the script at `path`, in `folder`.
    ///
    /// Returns `None` if it is not a Python script, or its libraries cannot be shared. The log has the
    /// reason.
    pub async fn start(path: &Path, folder: &Path) -> Option<WarmInterpreter> {
        Self::start_with(path, BTreeMap::new(), folder, None).await
    }

    /// Does the same as [`start`](Self::start), with variables. All its runs have those that are read before any
    /// Python code runs, such as `PYTHONPATH`.
    /// If it starts in a sandbox, each run joins the sandbox of its case.
    pub async fn start_with(
        path: &Path,
        env: BTreeMap<String, String>,
        folder: &Path,
        sandbox: Option<SandboxEntry>,
    ) -> Option<WarmInterpreter> {
        match Self::try_start(path, env, folder, sandbox).await {
            Ok(warm) => Some(warm),
            Err(why) => {
                tracing::debug!(agent = %path.display(), why, "no warm start");
                None
            }
        }
    }

    async fn try_start(
        path: &Path,
        env: BTreeMap<String, String>,
        folder: &Path,
        sandbox: Option<SandboxEntry>,
    ) -> Result<WarmInterpreter, String> {
        if !path.is_absolute() {
            return Err("its path is relative".to_owned());
        }
        if sandbox.is_some() && Restriction::of(&env).is_some_and(|it| !it.variables.is_empty()) {
            return Err(
                "stored variables could load code that has the rights to leave the sandbox".to_owned()
            );
        }
        let words =
            python_command(path, &AgentVariables::from_values(&env)).ok_or("it is not a Python script")?;
        let search_path = env.get("PATH").cloned().unwrap_or_else(process::usual_path);
        if crate::shebang::has_wrapper(&words, &search_path) {
            return Err("a fork would leave out the wrapper of its interpreter".to_owned());
        }

        let Some((interpreter, flags)) = words.split_first() else {
            return Err("it names no interpreter".to_owned());
        };

        let (early, is_sandboxed) = (early_variables(&env), sandbox.is_some());
        let (mode, limit) = if is_sandboxed {
            (format!("sandboxed {}", testability::needed_modules(path).join(" ")), SANDBOXED_IMPORT_TIMEOUT)
        } else {
            ("free".to_owned(), IMPORT_TIMEOUT)
        };
        let program = ProgramCall {
            path: path.to_owned(),
            args: Vec::new(),
            env,
            folder: folder.to_owned(),
            sandbox,
            clock: Clock::real(),
        };
        let mut command =
            process::launcher(&program, interpreter.as_ref(), true).map_err(|error| error.to_string())?;
        command.args(flags);
        Self::start_command(command, &mode, (path, early, is_sandboxed), limit).await
    }

    /// Starts the interpreter of `command`, and waits until it has imported the libraries.
    async fn start_command(
        mut command: Command,
        mode: &str,
        script: ScriptSetting<'_>,
        limit: Duration,
    ) -> Result<WarmInterpreter, String> {
        command.args(["-c", BOOT, SERVER, mode]).arg(script.0);
        let (warm, ready) = Self::spawn(command, script).map_err(|error| error.to_string())?;
        match timeout(limit, ready).await {
            Ok(Ok(Ok(()))) => Ok(warm),
            Ok(Ok(Err(why))) => Err(why),
            Ok(Err(_)) => Err("the interpreter ended early".to_owned()),
            Err(_) => {
                warm.kill();
                Err("the libraries take too long".to_owned())
            }
        }
    }

    fn spawn(
        mut command: Command,
        (path, early, is_sandboxed): ScriptSetting<'_>,
    ) -> io::Result<(WarmInterpreter, ReadyReceiver)> {
        let (control, interpreter_end) = wire::pair()?;
        // Standard output and error are pipes, as in a run, so that the interpreter sets up its streams in
        // the same way.
        command
            .stdin(Stdio::from(interpreter_end))
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0);
        let interpreter = fencelab_clock::start_program(move || command.spawn(), |child| Some(child.id()))?;

        // One thread writes the requests to the control socket, and another reads the answers.
        let control = Arc::new(control);
        let runs = Arc::new(RunTable::default());
        let (requests, queue) = channel();
        let (done, reading) = channel();
        let (ready_sender, ready) = oneshot::channel();
        let warm = WarmInterpreter {
            path: path.to_owned(),
            early,
            is_sandboxed,
            interpreter,
            control: Arc::clone(&control),
            requests,
            reading: Mutex::new(reading),
            runs: Arc::clone(&runs),
        };
        let socket = Arc::clone(&control);
        let writer_runs = Arc::clone(&runs);
        std::thread::Builder::new()
            .name("warm-write".to_owned())
            .spawn(move || write_requests(&socket, &queue, &writer_runs))?;
        std::thread::Builder::new().name("warm-read".to_owned()).spawn(move || {
            read_answers(&control, ready_sender, &runs);
            drop(done);
        })?;
        Ok((warm, ready))
    }

    /// Runs the program as [`process::run`] does, from a fork of the interpreter.
    ///
    /// Returns `None` if the script was not started, because the interpreter is gone or cannot do this run.
    pub async fn run(&self, program: &ProgramCall, stdin: &str, bound: Duration) -> Option<ProcessOutput> {
        if program.path != self.path
            || early_variables(&shared_variables(program)) != self.early
            || program.sandbox.is_some() != self.is_sandboxed
        {
            return None;
        }

        let variables = process::environment(program);
        let request = ForkRequest {
            sandbox: program.sandbox.as_ref(),
            folder: &program.folder,
            args: &program.args,
            variables: &variables,
        };
        let leftovers = LeftoverGuard::for_run(&program.folder);
        let (mut fork, ForkStreams { input, output, error }) = match self.fork(&request).await? {
            Ok(started) => started,
            Err(error) => return Some(ProcessOutput::not_started(error.to_string())),
        };

        let streams = ProcessStreams::new(Some(input), stdin, Some(output), Some(error));
        let exit = match process::wait_for_end(&program.clock, Some(fork.id()), bound, fork.wait()).await {
            Some(Ok(status)) => process::exit_from_status(status),
            Some(Err(error)) => AgentExit::NotStarted(error.to_string()),
            None => AgentExit::Killed,
        };
        fork.end().await;
        drop(leftovers);
        Some(streams.finish(exit).await)
    }

    /// Kills the interpreter. The reading thread then kills the runs that have begun.
    fn kill(&self) {
        GroupId::from_leader(self.interpreter.id()).kill();
    }
}

impl Drop for WarmInterpreter {
    fn drop(&mut self) {
        wire::close(&self.control);
        // When the socket closes, the interpreter ends its runs and then itself.
        let reading = self.reading.get_mut().unwrap_or_else(PoisonError::into_inner);
        if reading.recv_timeout(SHUTDOWN_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
            self.kill();
        }
        let _ = self.interpreter.wait();
    }
}

/// A channel for the interpreter's first message: that it accepts runs, or why it does not.
type ReadyReceiver = oneshot::Receiver<Result<(), String>>;

/// The path of a script, the variables that its interpreter has from the start, and whether that is in a sandbox.
type ScriptSetting<'a> = (&'a Path, BTreeMap<String, String>, bool);

/// Sends the queued requests. A request that cannot be sent is reported to its run as failed.
fn write_requests(control: &OwnedFd, queue: &Receiver<InterpreterRequest>, runs: &RunTable) {
    for request in queue {
        if let Err(error) = wire::send(control, &request) {
            runs.dispatch(InterpreterAnswer::Failed(request.number, error.to_string()));
        }
    }
}

/// Forwards the interpreter's messages to the runs until the socket closes.
fn read_answers(control: &OwnedFd, ready_sender: oneshot::Sender<Result<(), String>>, runs: &RunTable) {
    // The receiver may have stopped waiting.
    let _ = match wire::receive(control) {
        Some(InterpreterAnswer::Ready) => ready_sender.send(Ok(())),
        Some(InterpreterAnswer::Refused(why)) => ready_sender.send(Err(why)),
        _ => Ok(()),
    };
    while let Some(answer) = wire::receive(control) {
        runs.dispatch(answer);
    }
    runs.end();
}

//! Runs an external agent in a process group of its own, with a small known environment and a time limit, and
//! captures its output.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::io::{self, Read};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::process::leftovers::{self, LeftoverGuard};
use fencelab_base::process::{KillOnDrop, trace};
use fencelab_base::sync::lock;
use fencelab_clock::{Clock, start_program};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::unix::pipe;
use tokio::process::{Child, Command};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::environment::AgentVariables;
use crate::exit::{AgentExit, OUTPUT_LIMIT};
use crate::restriction::Restriction;
use crate::sandbox::{self, SandboxEntry, agents};

/// How long the pipes may stay open after the whole group was killed.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
/// The time limit for printing the metadata.
const METADATA_BOUND: Duration = Duration::from_secs(30);
/// The same in a sandbox. The library of a cloud takes seconds to load, and much longer on a busy machine.
const SANDBOXED_METADATA_BOUND: Duration = Duration::from_secs(180);

/// A program to run, with its arguments and environment.
#[derive(Clone, Debug)]
pub struct ProgramCall {
    /// Its path.
    pub path: PathBuf,
    /// Its arguments. None of them is a secret.
    pub args: Vec<String>,
    /// Its environment variables, which override the few that every agent gets.
    pub env: BTreeMap<String, String>,
    /// The folder it runs in, which is also its `HOME` and `TMPDIR`.
    pub folder: PathBuf,
    /// The sandbox that it runs in. Without one, it runs in the one that [agents] share.
    pub sandbox: Option<SandboxEntry>,
    /// The clock that it follows. `env` has the variables of a virtual one.
    pub clock: Clock,
}

/// The exit and the output of a program that has ended.
#[derive(Clone, Debug)]
pub struct ProcessOutput {
    /// How it ended.
    pub exit: AgentExit,
    /// Standard output.
    pub stdout: String,
    /// Standard error.
    pub stderr: String,
    /// The arguments of the programs that it started; `None` if they were not watched.
    pub children: Option<Vec<Vec<String>>>,
}

impl ProcessOutput {
    /// Returns the result of a program that has not run, or whose end is not known.
    pub fn not_started(why: impl Into<String>) -> Self {
        ProcessOutput {
            exit: AgentExit::NotStarted(why.into()),
            stdout: String::new(),
            stderr: String::new(),
            children: None,
        }
    }
}

/// Runs a program to its end, or until `bound`. Then it kills everything that the program has started, even
/// after a normal exit, because a leftover would talk to the next device at this address.
pub async fn run(program: &ProgramCall, stdin: &str, bound: Duration) -> ProcessOutput {
    let leftovers = LeftoverGuard::for_run(&program.folder);
    match start(program).await {
        Ok(child) => wait_for_child(child, &program.clock, leftovers, stdin, bound).await,
        Err(error) => ProcessOutput::not_started(format!("{}: {error}", program.path.display())),
    }
}

/// Does the same as [`run`], and notes the arguments of the programs that it starts.
pub async fn run_traced(program: &ProgramCall, stdin: &str, bound: Duration) -> ProcessOutput {
    let result = wait_traced(program, stdin, bound).await;
    result.unwrap_or_else(|error| {
        ProcessOutput::not_started(format!("tracing {}: {error}", program.path.display()))
    })
}

async fn wait_traced(program: &ProgramCall, stdin: &str, bound: Duration) -> io::Result<ProcessOutput> {
    let leftovers = LeftoverGuard::for_run(&program.folder);
    let untraced = command(program)?;
    let mut command = trace::command(Path::new(untraced.get_program()));
    let variables = untraced.get_envs().filter_map(|(name, value)| Some((name, value?)));
    command.args(untraced.get_args()).env_clear().envs(variables).current_dir(&program.folder);
    let (sender, mut ended) = oneshot::channel();
    let traced = start_program(
        || trace::spawn(command, move |trace| drop(sender.send(trace))),
        |child| Some(child.id),
    )?;
    let streams = ProcessStreams::new(
        Some(pipe::Sender::from_owned_fd(traced.stdin)?),
        stdin,
        Some(pipe::Receiver::from_owned_fd(traced.stdout)?),
        Some(pipe::Receiver::from_owned_fd(traced.stderr)?),
    );
    let in_time = wait_for_end(&program.clock, Some(traced.id), bound, &mut ended).await;
    drop((traced.group, leftovers));
    let is_killed = in_time.is_none();
    let trace = match in_time {
        Some(trace) => trace,
        None => ended.await,
    };
    let trace = trace.map_err(io::Error::other)??;
    let finished =
        streams.finish(if is_killed { AgentExit::Killed } else { exit_from_status(trace.status) }).await;
    // The agent is not responsible for the arguments that it was given, even if an interpreter or a wrapper
    // passes them on.
    let without_given_args =
        |words: Vec<String>| words.strip_suffix(program.args.as_slice()).unwrap_or(&words).to_vec();
    // To the tracer, the agent is the first program that a helper starts.
    let helpers = usize::from(untraced.get_program() != program.path);
    let children =
        trace.programs.map(|programs| programs.into_iter().skip(helpers).map(without_given_args).collect());
    Ok(ProcessOutput { children, ..finished })
}

/// Returns the command that starts a program, without its standard streams.
pub(crate) fn command(program: &ProgramCall) -> io::Result<std::process::Command> {
    if lacks_interpreter_line(&program.path) {
        return Err(io::Error::from_raw_os_error(nix::libc::ENOEXEC));
    }
    let mut command = launcher(program, program.path.as_os_str(), false)?;
    command.args(&program.args);
    Ok(command)
}

/// The helper would hand such a file to a shell, whatever its language.
fn lacks_interpreter_line(program: &Path) -> bool {
    let mut start = Vec::new();
    program.is_absolute()
        && std::fs::File::open(program).and_then(|file| file.take(4).read_to_end(&mut start)).is_ok()
        && !start.starts_with(b"#!")
        && start != b"\x7fELF"
}

/// Returns the command that starts `executable` with the folder, the variables and the sandbox of a call. An
/// interpreter that `forks` keeps the right to move its forks to other sandboxes.
pub(crate) fn launcher(
    call: &ProgramCall,
    executable: &OsStr,
    forks: bool,
) -> io::Result<std::process::Command> {
    let restriction = Restriction::of(&call.env);
    let entry = match (&call.sandbox, &restriction) {
        (Some(entry), _) => Some(entry.clone()),
        (None, Some(restriction)) => Some(serde_json::from_str(&restriction.sandbox)?),
        (None, None) => agents::sandbox().map_err(io::Error::other)?.entry().cloned(),
    };
    let mut command = match entry {
        Some(entry) if forks => entry.command_for_forks(executable),
        Some(entry) => entry.command(executable),
        None => std::process::Command::new(executable),
    };
    let mut variables = environment(call);
    if let Some(restriction) = restriction {
        restriction.defer_variables(&mut variables);
    }
    command.env_clear().envs(variables).current_dir(&call.folder);
    Ok(command)
}

/// Returns the folders in which agents find programs.
pub fn usual_path() -> String {
    std::env::var("PATH").unwrap_or_else(|_| "/usr/local/bin:/usr/bin:/bin".to_owned()) + ":/usr/sbin:/sbin"
}

/// Returns the whole environment of a program: the variables that every agent gets, overridden by its own.
pub(crate) fn environment(program: &ProgramCall) -> BTreeMap<String, OsString> {
    let mut variables = BTreeMap::from([
        ("PATH".to_owned(), usual_path().into()),
        ("HOME".to_owned(), program.folder.clone().into()),
        ("TMPDIR".to_owned(), program.folder.clone().into()),
        ("LC_ALL".to_owned(), "C".into()),
        // Otherwise the order of a set differs from run to run, and with it the requests of some libraries.
        ("PYTHONHASHSEED".to_owned(), "0".into()),
    ]);
    variables.extend(
        crate::programs::FOLDER_VARIABLES.map(|name| (name.to_owned(), program.folder.clone().into())),
    );
    variables.extend(crate::home::python_user_base());
    variables.extend(program.env.iter().map(|(name, value)| (name.clone(), value.into())));
    variables.insert(leftovers::VARIABLE.to_owned(), program.folder.clone().into());
    variables
}

/// Converts a wait status.
pub fn exit_from_status(status: ExitStatus) -> AgentExit {
    match (status.code(), status.signal()) {
        (Some(code), _) => AgentExit::Code(code),
        (None, Some(signal)) => AgentExit::Signal(signal),
        (None, None) => AgentExit::NotStarted("it ended without a status".to_owned()),
    }
}

/// Spawns a program. It retries on ETXTBSY, which happens briefly if another thread of ours forked while the
/// file was open for writing.
pub async fn start(program: &ProgramCall) -> io::Result<Child> {
    let mut command = Command::from(command(program)?);
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .kill_on_drop(true);
    loop {
        match start_program(|| command.spawn(), Child::id) {
            Err(error) if error.kind() == io::ErrorKind::ExecutableFileBusy => tokio::task::yield_now().await,
            result => return result,
        }
    }
}

/// Waits until `end` says that the process `leader` has ended, or for `bound`. A virtual clock keeps the error if it cannot govern the
/// programs, and the caller then discards the run.
///
/// `None` always means that `end` has not completed, so the caller may go on waiting for it.
pub(crate) async fn wait_for_end<T>(
    clock: &Clock,
    leader: Option<u32>,
    bound: Duration,
    end: impl Future<Output = T>,
) -> Option<T> {
    let ended = clock.govern(leader, clock.timeout(bound, end)).await.ok()?;
    // What the program has left running gets as far on every machine before it is killed.
    let _ = clock.settle().await;
    ended
}

async fn wait_for_child(
    mut child: Child,
    clock: &Clock,
    leftovers: LeftoverGuard,
    stdin: &str,
    bound: Duration,
) -> ProcessOutput {
    let group = KillOnDrop::new(child.id());
    let streams = ProcessStreams::new(child.stdin.take(), stdin, child.stdout.take(), child.stderr.take());
    let exit = match wait_for_end(clock, child.id(), bound, child.wait()).await {
        Some(Ok(status)) => exit_from_status(status),
        Some(Err(error)) => AgentExit::NotStarted(error.to_string()),
        None => AgentExit::Killed,
    };
    drop((group, leftovers));
    if exit == AgentExit::Killed {
        let _ = child.wait().await;
    }
    streams.finish(exit).await
}

/// The standard streams of a running program. Its input is written and its output is captured in the
/// background.
pub struct ProcessStreams {
    feed: JoinHandle<()>,
    stdout: OutputCapture,
    stderr: OutputCapture,
}

impl ProcessStreams {
    /// Feeds `stdin` to `input`, and reads the other two.
    pub fn new(
        input: Option<impl AsyncWrite + Send + Unpin + 'static>,
        stdin: &str,
        stdout: Option<impl AsyncRead + Send + Unpin + 'static>,
        stderr: Option<impl AsyncRead + Send + Unpin + 'static>,
    ) -> Self {
        let stdin = stdin.to_owned();
        let feed = tokio::spawn(async move {
            if let Some(mut input) = input {
                // An agent may close its input without reading it.
                let _ = input.write_all(stdin.as_bytes()).await;
            }
        });
        ProcessStreams { feed, stdout: OutputCapture::read(stdout), stderr: OutputCapture::read(stderr) }
    }

    /// Returns the captured output. The whole process group must have ended.
    pub async fn finish(self, exit: AgentExit) -> ProcessOutput {
        self.feed.abort();
        let (stdout, stderr) = (self.stdout.finish().await, self.stderr.finish().await);
        match sandbox::refusal(&exit, &stderr) {
            Some(why) => ProcessOutput::not_started(why),
            None => ProcessOutput { exit, stdout, stderr, children: None },
        }
    }
}

/// One output of a program, of which the first [`OUTPUT_LIMIT`] bytes are kept.
struct OutputCapture {
    reader: JoinHandle<()>,
    kept: Arc<Mutex<Vec<u8>>>,
}

impl OutputCapture {
    fn read(source: Option<impl AsyncRead + Send + Unpin + 'static>) -> Self {
        let kept = Arc::new(Mutex::new(Vec::new()));
        let shared = Arc::clone(&kept);
        let reader = tokio::spawn(async move {
            let Some(mut source) = source else { return };
            let mut chunk = vec![0; 8192];
            while let Ok(count @ 1..) = source.read(&mut chunk).await {
                let mut kept = lock(&shared);
                let room = OUTPUT_LIMIT.saturating_sub(kept.len());
                kept.extend(chunk.iter().take(count.min(room)));
            }
        });
        OutputCapture { reader, kept }
    }

    /// Returns what was written, also if a process that could not be found still holds the pipe open.
    async fn finish(mut self) -> String {
        let _ = timeout(DRAIN_TIMEOUT, &mut self.reader).await;
        self.reader.abort();
        String::from_utf8_lossy(&lock(&self.kept)).into_owned()
    }
}

/// Runs a program with `action=metadata`. It uses a thread of its own, so that it can also be called inside
/// an async runtime.
pub(crate) fn query_metadata(
    path: &Path,
    environment: &AgentVariables,
    sandbox: Option<SandboxEntry>,
) -> Result<ProcessOutput, String> {
    query_metadata_with(path, Vec::new(), environment, sandbox)
}

/// Does the same as [`query_metadata`], and gives the program arguments.
pub(crate) fn query_metadata_with(
    path: &Path,
    args: Vec<String>,
    environment: &AgentVariables,
    sandbox: Option<SandboxEntry>,
) -> Result<ProcessOutput, String> {
    query(path, args, "action=metadata\n", environment, sandbox)
}

/// Runs an action that needs no device.
pub(crate) fn query(
    path: &Path,
    args: Vec<String>,
    input: &str,
    environment: &AgentVariables,
    sandbox: Option<SandboxEntry>,
) -> Result<ProcessOutput, String> {
    if sandbox.is_none() {
        agents::sandbox().map_err(|error| format!("not tested: {error}"))?;
    }
    let folder = environment.temporary_folder().map_err(|error| error.to_string())?;
    let program = ProgramCall {
        path: std::path::absolute(path).map_err(|error| error.to_string())?,
        args,
        env: environment.values(),
        folder: folder.path().to_owned(),
        sandbox,
        clock: Clock::real(),
    };
    let bound = if program.sandbox.is_some() { SANDBOXED_METADATA_BOUND } else { METADATA_BOUND };
    let ask = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        Ok::<_, io::Error>(runtime.block_on(run(&program, input, bound)))
    };
    let finished = std::thread::scope(|scope| scope.spawn(ask).join());
    finished.map_err(|_| "its thread ended early".to_owned())?.map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use fencelab_clock::{ClockLibrary, VirtualTime};

    use super::*;

    fn shell(script: &str, stdin: &str, bound: Duration) -> ProcessOutput {
        let folder = tempfile::tempdir().unwrap();
        let program = ProgramCall {
            path: PathBuf::from("/bin/sh"),
            args: vec!["-c".to_owned(), script.to_owned()],
            env: BTreeMap::from([("GIVEN".to_owned(), "yes".to_owned())]),
            folder: folder.path().to_owned(),
            sandbox: None,
            clock: Clock::real(),
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(run(&program, stdin, bound))
    }

    const LONG: Duration = fencelab_peers::HANG_LIMIT;

    #[test]
    fn exit_and_output() {
        let finished = shell("cat; echo err >&2; exit 2", "action=status\n", LONG);
        assert_eq!(finished.exit, AgentExit::Code(2));
        assert_eq!((finished.stdout.as_str(), finished.stderr.as_str()), ("action=status\n", "err\n"));
    }

    #[test]
    fn an_end_is_not_lost_if_the_clock_gives_up_after_it() {
        let library = ClockLibrary::install().unwrap();
        let VirtualTime { clock, runtime } = VirtualTime::start(&library, Duration::ZERO).unwrap();
        runtime.block_on(async {
            let without_clock = Command::new("cat").stdin(Stdio::piped()).kill_on_drop(true).spawn().unwrap();

            let end = wait_for_end(&clock, without_clock.id(), LONG, async { "ended" }).await;

            assert_eq!(end, Some("ended"));
            assert!(clock.settle().await.is_err());
        });
    }

    #[test]
    fn the_environment_is_ours() {
        let finished = shell("echo $GIVEN ${CARGO_MANIFEST_DIR-none}", "", LONG);
        assert_eq!(finished.stdout, "yes none\n");
        let finished = shell(
            "for it in $HOME $TMPDIR $SNMP_PERSISTENT_DIR .; do cd $it && pwd; done | uniq | wc -l",
            "",
            LONG,
        );
        assert_eq!(finished.stdout.trim(), "1", "the folder of the run is all that it writes to");
    }

    /// Returns whether the process with this id still runs.
    fn runs(pid: &str) -> bool {
        std::fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|words| !words.is_empty())
    }

    #[test]
    fn a_program_that_hangs_is_killed() {
        assert_eq!(shell("sleep 9000 & sleep 9000", "", Duration::from_millis(300)).exit, AgentExit::Killed);
    }

    #[test]
    fn what_a_program_leaves_running_ends_with_it() {
        // `timeout` makes a process group of its own. The pipe tells that the child has got that far.
        for start in ["", "timeout 9000", "timeout 9000 env -i", "cd /; timeout 9000"] {
            let script =
                format!("mkfifo pid; ({start} sh -c 'echo $$ >$0; exec sleep 9000' $HOME/pid &); cat pid");
            let finished = shell(&script, "", LONG);
            assert_eq!(finished.exit, AgentExit::Code(0), "{start}: {}", finished.stderr);
            let pid = finished.stdout.trim();
            assert!(pid.parse::<u32>().is_ok() && !runs(pid), "{start}: {pid:?}");
        }
    }

    #[test]
    fn signals_runaways_and_missing_programs() {
        assert_eq!(shell("kill -SEGV $$", "", LONG).exit, AgentExit::Signal(11));
        let runaway = shell("head -c 1000000 /dev/zero", "", LONG);
        assert_eq!(runaway.stdout.len(), OUTPUT_LIMIT);
        let missing = query_metadata(Path::new("/no/such/agent"), &AgentVariables::default(), None).unwrap();
        assert!(matches!(missing.exit, AgentExit::NotStarted(_)));
        let large = "x\n".repeat(200_000);
        assert_eq!(
            shell("exit 1", &large, LONG).exit,
            AgentExit::Code(1),
            "an agent need not read its input"
        );
    }
}

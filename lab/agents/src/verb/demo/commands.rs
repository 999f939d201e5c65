//! Prints commands and runs them as child processes of this program.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};

use anyhow::Context;
use fencelab_base::process::{GroupId, adopt_orphans};
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::signals::ShutdownSignals;
use fencelab_common::terminal::{ColorChoice, TermPainter, TextRole};
use fencelab_common::{output, terminal};
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::unix::pipe::Receiver;
use tokio::process::{Child, Command};

use super::excerpt::Excerpt;

/// The prefix of each line that a command prints.
const INDENT: &str = "  ";

/// The prefix of the further lines of a long command.
const CONTINUED: &str = "    ";

/// The emulator's port is one of these. They are below the ports that Linux gives to clients, so the printed port is still
/// free when the user repeats the commands.
const PORTS: std::ops::Range<u16> = 20000..30000;

/// The number of ports that are tried.
const PORT_ATTEMPTS: usize = 50;

/// The runner of the demo's `fencelab` commands. An interrupt ends the running command, and is returned as an
/// error.
pub(super) struct CommandRunner {
    program: PathBuf,
    signals: ShutdownSignals,
    pen: TermPainter,
}

/// A running `fencelab emulate`.
pub(super) struct RunningEmulator {
    pub(super) port: u16,
    process: ChildProcess,
}

/// A child process, whose standard output and standard error share one pipe. That keeps its lines in order, and lets it
/// finish when the reader of our own output has gone (`| head`).
struct ChildProcess {
    child: Child,
    pid: Pid,
    output: BufReader<Receiver>,
}

impl CommandRunner {
    pub(super) fn new() -> Result<Self, VerbError> {
        let program =
            std::env::current_exe().context("cannot find this program").or_exit(ExitKind::System)?;
        // Process 1 of a container may never reap the children of an agent that was killed.
        adopt_orphans().context("cannot adopt orphaned child processes").or_exit(ExitKind::System)?;
        Ok(Self { program, signals: ShutdownSignals::catch()?, pen: TermPainter::stdout(ColorChoice::Auto) })
    }

    /// Returns the folder of this program, unless typing `fencelab` already starts it.
    pub(super) fn folder_missing_from_path(&self) -> Option<&Path> {
        let path = std::env::var_os("PATH").unwrap_or_default();
        let found =
            std::env::split_paths(&path).find_map(|folder| folder.join("fencelab").canonicalize().ok());
        if found.as_ref() == Some(&self.program) { None } else { self.program.parent() }
    }

    /// Prints a command after a prompt.
    pub(super) fn print_command(&self, command: &str) -> Result<(), VerbError> {
        output::line(format_args!("$ {}", self.pen.paint(TextRole::Agent, command)))
    }

    /// Prints and runs `fencelab ARGUMENTS`, which must end with one of the `accepted` codes. The arguments are separated by
    /// blanks, and need no quotes in a shell.
    pub(super) async fn run(
        &mut self,
        folder: &Path,
        arguments: &str,
        accepted: &[ExitKind],
        excerpt: Excerpt,
    ) -> Result<(), VerbError> {
        self.print_command(&broken_into_lines(arguments))?;
        self.execute(folder, arguments, accepted, excerpt).await
    }

    /// Prints a shell loop, and runs `fencelab ARGUMENTS` with each action in place of `$action`. Each must succeed.
    pub(super) async fn run_for_each_action(
        &mut self,
        folder: &Path,
        actions: &[&str],
        arguments: &str,
        excerpt: Excerpt,
    ) -> Result<(), VerbError> {
        let body = broken_into_lines(&format!("{arguments}; done"));
        self.print_command(&format!("for action in {}; do \\\n{CONTINUED}{body}", actions.join(" ")))?;
        for action in actions {
            self.execute(folder, &arguments.replace("$action", action), &[ExitKind::Success], excerpt)
                .await?;
        }
        Ok(())
    }

    /// Runs one command and prints the main lines of its output, or all if it fails. After an interrupt, it asks the command to end and waits for it. In any
    /// case, no process of its group is left afterwards.
    async fn execute(
        &mut self,
        folder: &Path,
        arguments: &str,
        accepted: &[ExitKind],
        excerpt: Excerpt,
    ) -> Result<(), VerbError> {
        // In a group of its own, the command gets one signal for Ctrl-C and not two. A second one would end a test before
        // it has stopped its agents.
        let mut process = ChildProcess::start(self.command(folder, arguments).process_group(0))?;
        let mut lines = Vec::new();
        let ended = tokio::select! {
            biased;
            () = self.signals.wait() => Err(interrupted()),
            read = process.read_output(&mut lines) => read,
        };
        if ended.is_err() {
            let _ = GroupId::from_leader(process.pid.as_raw().cast_unsigned()).signal(Signal::SIGTERM);
            // A test still reports what it has found.
            let _ = process.read_output(&mut lines).await;
        }
        // A negative id stands for the whole process group.
        let group = Pid::from_raw(-process.pid.as_raw());
        let status = process.wait().await;
        // The agent of a recording may have outlived the recorder.
        let _ = kill(group, Signal::SIGKILL);
        while waitpid(group, None).is_ok() {}

        let result = ended.and(status).and_then(|status| {
            let is_accepted = accepted.iter().any(|exit| has_code(status, *exit));
            if is_accepted { Ok(()) } else { Err(failed(arguments, status)) }
        });
        let shown = if result.is_ok() { excerpt.of(&lines) } else { lines.iter().collect() };
        shown.into_iter().try_for_each(|line| print_line(line))?;
        result
    }

    /// Starts an emulator on a free port, and prints the command.
    pub(super) async fn emulate(
        &mut self,
        folder: &Path,
        device: &str,
    ) -> Result<RunningEmulator, VerbError> {
        // The device needs two ports, for telnet and SSH. Demos that run at the same time start at different ones.
        let ports = PORTS.step_by(2);
        let first = std::process::id() as usize % ports.len();
        let mut last_error = String::new();
        for port in ports.cycle().skip(first).take(PORT_ATTEMPTS) {
            let arguments = format!("emulate {device} --port {port}");
            // It stays in our process group, so that it also ends when the terminal is closed.
            let mut process = ChildProcess::start(&mut self.command(folder, &arguments))?;
            let started = tokio::select! {
                biased;
                () = self.signals.wait() => Err(interrupted()),
                started = process.wait_until_ready() => started,
            };
            let printed = match started {
                Ok(StartResult::Failed(printed)) => printed,
                Ok(StartResult::Ready) => {
                    self.print_command(&format!("fencelab {arguments} &"))?;
                    return Ok(RunningEmulator { port, process });
                }
                Err(failure) => {
                    RunningEmulator { port, process }.stop().await;
                    return Err(failure);
                }
            };
            let status = process.wait().await?;
            if !has_code(status, ExitKind::Network) {
                printed.lines().try_for_each(print_line)?;
                return Err(failed(&arguments, status));
            }
            last_error = printed;
        }
        Err(VerbError::new(
            ExitKind::Network,
            format!("the emulator found no free port:\n{}", last_error.trim_end()),
        ))
    }

    fn command(&self, folder: &Path, arguments: &str) -> Command {
        let mut command = Command::new(&self.program);
        command.args(arguments.split(' ')).current_dir(folder).stdin(Stdio::null()).kill_on_drop(true);
        // The planted bug must not become an annotation of the job that runs the demo.
        command.env_remove("GITHUB_ACTIONS");
        // The user's own logins and devices must not change the demo.
        for (name, _) in std::env::vars_os() {
            if name.as_encoded_bytes().starts_with(b"FENCELAB_") && name != "FENCELAB_LOG" {
                command.env_remove(name);
            }
        }
        command.env(fencelab_exec::sandbox::OWN_AGENT_VARIABLE, "1");
        command.env("COLUMNS", output_width().to_string());
        command
    }
}

impl Drop for CommandRunner {
    fn drop(&mut self) {
        // Reap the adopted orphans that have ended.
        while waitpid(None, Some(WaitPidFlag::WNOHANG)).is_ok_and(|status| status != WaitStatus::StillAlive) {
        }
    }
}

impl RunningEmulator {
    pub(super) async fn stop(self) {
        let _ = kill(self.process.pid, Signal::SIGTERM);
        let _ = self.process.wait().await;
    }
}

/// The result of starting an emulator.
enum StartResult {
    /// It listens.
    Ready,
    /// It has printed this and ended.
    Failed(String),
}

impl ChildProcess {
    fn start(command: &mut Command) -> Result<Self, VerbError> {
        let mut start = || -> io::Result<Self> {
            let (reader, writer) = io::pipe()?;
            let output = BufReader::new(Receiver::from_owned_fd(reader.into())?);
            let child = command.stdout(writer.try_clone()?).stderr(writer).spawn();
            // The output ends only when our copies of the writing end are closed, too.
            command.stdout(Stdio::null()).stderr(Stdio::null());
            let child = child?;
            let pid = child.id().and_then(|id| i32::try_from(id).ok()).ok_or(io::ErrorKind::NotFound)?;
            Ok(Self { child, pid: Pid::from_raw(pid), output })
        };
        start().context("cannot start fencelab as a child process").or_exit(ExitKind::System)
    }

    async fn next_line(&mut self) -> Result<Option<String>, VerbError> {
        let mut line = Vec::new();
        let read = self.output.read_until(b'\n', &mut line).await;
        let length = read.context("cannot read the output of a command").or_exit(ExitKind::System)?;
        Ok((length > 0).then(|| String::from_utf8_lossy(&line).trim_end().to_owned()))
    }

    async fn read_output(&mut self, lines: &mut Vec<String>) -> Result<(), VerbError> {
        while let Some(line) = self.next_line().await? {
            lines.push(line);
        }
        Ok(())
    }

    async fn wait_until_ready(&mut self) -> Result<StartResult, VerbError> {
        let mut printed = String::new();
        while let Some(line) = self.next_line().await? {
            if line.starts_with('{') {
                return Ok(StartResult::Ready);
            }
            printed += &format!("{line}\n");
        }
        Ok(StartResult::Failed(printed))
    }

    /// Waits for the end, and discards further output so that a full pipe cannot block the process.
    async fn wait(mut self) -> Result<ExitStatus, VerbError> {
        let _ = tokio::io::copy(&mut self.output, &mut tokio::io::sink()).await;
        self.child.wait().await.context("cannot wait for a command").or_exit(ExitKind::System)
    }
}

/// Returns the width of the demo's text: that of the terminal, but no more than is easy to read.
pub(super) fn width() -> u16 {
    terminal::width().map_or(100, |width| width.min(120))
}

/// Returns the width that is left for the output of a command.
pub(super) fn output_width() -> u16 {
    width().saturating_sub(INDENT.len() as u16)
}

/// Prints a line of a command's output.
pub(super) fn print_line(line: &str) -> Result<(), VerbError> {
    output::line(format!("{INDENT}{line}").trim_end())
}

/// Returns the command as a shell reads it. Long lines continue after a backslash, and the command after `--` starts a line.
fn broken_into_lines(arguments: &str) -> String {
    let max_length = usize::from(width()).saturating_sub(CONTINUED.len() + " \\".len());
    let mut lines = vec![String::from("fencelab")];
    // Each part is an option with its value, so that these stay together.
    for (index, part) in arguments.split(" -").enumerate() {
        let part = if index == 0 { part.to_owned() } else { format!("-{part}") };
        match lines.last_mut() {
            Some(line) if line.len() + part.len() < max_length && !part.starts_with("-- ") => {
                *line += &format!(" {part}")
            }
            _ => lines.push(part),
        }
    }
    lines.join(&format!(" \\\n{CONTINUED}"))
}

fn has_code(status: ExitStatus, exit: ExitKind) -> bool {
    status.code() == Some(exit.code().into())
}

fn interrupted() -> VerbError {
    VerbError::new(ExitKind::Untested, "the demo was interrupted")
}

fn failed(arguments: &str, status: ExitStatus) -> VerbError {
    let verb = arguments.split(' ').next().unwrap_or_default();
    VerbError::new(
        ExitKind::Command,
        format!("the demo stopped because `fencelab {verb}` failed ({status}); its output is above"),
    )
}

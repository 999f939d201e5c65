//! The process of a user's own command, which is new or a fork of a warm interpreter, and its standard streams.

use std::io::{self, IsTerminal};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_clock::{Clock, start_program};
use fencelab_exec::sandbox::Sandbox;
use fencelab_exec::warm::{CommandCall, ForkStreams, ForkedRun, WarmCommand};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::process::Child;
use tokio::task::JoinHandle;

/// The number of bytes that are kept of each output.
const OUTPUT_LIMIT: usize = 64 << 20;
/// How long a process that could not be ended may keep an output open.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);

/// A running command.
pub(super) enum ClientProcess<'a> {
    Cold(Child),
    Warm(ForkedRun<'a>),
}

/// Our ends of its standard streams.
pub(super) struct ClientStreams {
    /// The input of a command that has not been given a whole one. It has to stay open.
    pub(super) open_input: Option<Box<dyn Send>>,
    pub(super) stdout: CapturedOutput,
    pub(super) stderr: CapturedOutput,
    /// Whether no person sees its output.
    pub(super) is_unattended: bool,
}

impl<'a> ClientProcess<'a> {
    /// Starts the command for these words in its sandbox. `input` is its whole input, if that is known.
    pub(super) async fn start(
        (mut command, words, sandbox): (Command, &[String], &Sandbox),
        warm: Option<&'a WarmCommand>,
        input: Option<Vec<u8>>,
        clock: &Clock,
    ) -> io::Result<(Self, ClientStreams)> {
        if let Some(warm) = warm
            && let Some(forked) = warm.fork(&CommandCall { words, cold: &command, sandbox }).await
        {
            let (fork, ForkStreams { input: stdin, output, error }) = forked?;
            return Ok((Self::Warm(fork), ClientStreams::new(Some(stdin), input, Some(output), Some(error))));
        }

        connect_streams(&mut command, input.is_some(), clock);
        let mut command = tokio::process::Command::from(command);
        let mut child = start_program(|| command.kill_on_drop(true).spawn(), Child::id)?;
        let streams = ClientStreams::new(child.stdin.take(), input, child.stdout.take(), child.stderr.take());
        Ok((Self::Cold(child), streams))
    }

    pub(super) fn id(&self) -> Option<u32> {
        match self {
            Self::Cold(child) => child.id(),
            Self::Warm(fork) => Some(fork.id()),
        }
    }

    pub(super) async fn wait(&mut self) -> io::Result<ExitStatus> {
        match self {
            Self::Cold(child) => child.wait().await,
            Self::Warm(fork) => fork.wait().await,
        }
    }

    /// Kills the command if it still runs, and waits for its end.
    pub(super) async fn end(self) {
        match self {
            Self::Cold(mut child) => drop(child.kill().await),
            Self::Warm(fork) => fork.end().await,
        }
    }
}

/// Only a run in real time gets the terminal and an input that is still open, since nobody types on a virtual clock.
fn connect_streams(command: &mut Command, has_whole_input: bool, clock: &Clock) {
    if clock.is_virtual() {
        command.process_group(0);
    }
    let shares_input = !has_whole_input && !clock.is_virtual();
    if !shares_input {
        command.stdin(Stdio::piped());
    }
    if !(shares_input && io::stdin().is_terminal()) {
        command.stdout(Stdio::piped()).stderr(Stdio::piped());
    }
}

impl ClientStreams {
    fn new(
        stdin: Option<impl AsyncWrite + Send + Unpin + 'static>,
        input: Option<Vec<u8>>,
        stdout: Option<impl AsyncRead + Send + Unpin + 'static>,
        stderr: Option<impl AsyncRead + Send + Unpin + 'static>,
    ) -> Self {
        Self {
            open_input: stdin.and_then(|stdin| feed(stdin, input)),
            is_unattended: stdout.is_some(),
            stdout: CapturedOutput::start(stdout),
            stderr: CapturedOutput::start(stderr),
        }
    }
}

/// Writes the whole input and closes it. Without one, returns the pipe.
fn feed(
    mut stdin: impl AsyncWrite + Send + Unpin + 'static,
    input: Option<Vec<u8>>,
) -> Option<Box<dyn Send>> {
    let Some(input) = input else { return Some(Box::new(stdin)) };
    // The command need not read it.
    tokio::spawn(async move { stdin.write_all(&input).await.is_ok() });
    None
}

/// One output of a command, which is read while the command runs.
pub(super) struct CapturedOutput {
    kept: Arc<Mutex<Vec<u8>>>,
    /// It returns whether all bytes were kept.
    reader: JoinHandle<bool>,
}

impl CapturedOutput {
    fn start(source: Option<impl AsyncRead + Send + Unpin + 'static>) -> Self {
        let kept = Arc::new(Mutex::new(Vec::new()));
        let shared = Arc::clone(&kept);
        let reader = tokio::spawn(async move {
            let Some(mut source) = source else { return true };
            let mut buffer = vec![0; 1 << 16];
            let mut is_whole = true;
            while let Ok(length @ 1..) = source.read(&mut buffer).await {
                let mut kept = lock(&shared);
                let fitting = length.min(OUTPUT_LIMIT - kept.len());
                kept.extend(&buffer[..fitting]);
                is_whole &= fitting == length;
            }
            is_whole
        });
        Self { kept, reader }
    }

    /// Returns what has arrived, and whether that is all.
    pub(super) async fn finish(self) -> (Vec<u8>, bool) {
        let is_whole = matches!(tokio::time::timeout(DRAIN_LIMIT, self.reader).await, Ok(Ok(true)));
        (std::mem::take(&mut lock(&self.kept)), is_whole)
    }
}

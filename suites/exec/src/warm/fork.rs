//! One run of a script, as a fork of its warm interpreter.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::ExitStatus;
use std::time::Duration;

use fencelab_base::process::KillOnDrop;
use tokio::net::unix::pipe;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::timeout;

use super::ledger::RunEvent;
use super::wire::InterpreterRequest;
use super::{SHUTDOWN_TIMEOUT, WarmInterpreter};
use crate::sandbox::SandboxEntry;

/// The time limit for a fork. A fork takes milliseconds, so an interpreter that misses this limit hangs.
const FORK_TIMEOUT: Duration = Duration::from_secs(30);

/// The process that a fork is to become.
pub(super) struct ForkRequest<'a> {
    pub(super) sandbox: Option<&'a SandboxEntry>,
    pub(super) folder: &'a Path,
    pub(super) args: &'a [String],
    /// Its whole environment.
    pub(super) variables: &'a BTreeMap<String, OsString>,
}

impl ForkRequest<'_> {
    /// Encodes the fields that follow the number of the run. Returns `None` if one is not UTF-8 or contains a NUL, which no
    /// process can be given.
    fn encode(&self) -> Option<Vec<u8>> {
        let keeper = match self.sandbox {
            Some(entry) => entry.keeper_for_forks?.to_string(),
            None => String::new(),
        };
        let mut fields = vec![keeper, self.folder.to_str()?.to_owned(), self.args.len().to_string()];
        fields.extend(self.args.iter().cloned());
        for (name, value) in self.variables {
            fields.push(format!("{name}={}", value.to_str()?));
        }
        (!fields.iter().any(|field| field.contains('\0'))).then(|| fields.join("\0").into_bytes())
    }
}

/// Our ends of the standard streams of a fork.
#[derive(Debug)]
pub struct ForkStreams {
    /// Its standard input.
    pub input: pipe::Sender,
    /// Its standard output.
    pub output: pipe::Receiver,
    /// Its standard error.
    pub error: pipe::Receiver,
}

/// A fork that runs the script. Dropping it kills its process group.
#[derive(Debug)]
pub struct ForkedRun<'a> {
    pid: u32,
    events: UnboundedReceiver<RunEvent>,
    guard: KillGuard<'a>,
    _group: KillOnDrop,
}

impl ForkedRun<'_> {
    /// Returns the id of its process, which is also that of its group.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.pid
    }

    /// Waits until the script has ended.
    ///
    /// # Errors
    /// The interpreter has ended first.
    pub async fn wait(&mut self) -> io::Result<ExitStatus> {
        let event = self.events.recv().await;
        self.guard.number = None;
        match event {
            Some(RunEvent::Ended(status)) => Ok(ExitStatus::from_raw(status)),
            _ => Err(io::Error::other("the warm interpreter ended while it ran")),
        }
    }

    /// Kills the script if it still runs, and waits for its end.
    pub async fn end(mut self) {
        if self.guard.kill() && timeout(SHUTDOWN_TIMEOUT, self.events.recv()).await.is_err() {
            // The interpreter itself hangs. The reading thread kills the run when it sees the interpreter end.
            self.guard.warm.kill();
            let _ = self.events.recv().await;
        }
    }
}

impl WarmInterpreter {
    /// Starts the script in a fork. Returns `None` if the script was not started, so that the caller can start it cold.
    pub(super) async fn fork(
        &self,
        request: &ForkRequest<'_>,
    ) -> Option<io::Result<(ForkedRun<'_>, ForkStreams)>> {
        let (their_input, input) = io::pipe().ok()?;
        let (output, their_output) = io::pipe().ok()?;
        let (error, their_error) = io::pipe().ok()?;
        let own_streams = ForkStreams {
            input: pipe::Sender::from_owned_fd(input.into()).ok()?,
            output: pipe::Receiver::from_owned_fd(output.into()).ok()?,
            error: pipe::Receiver::from_owned_fd(error.into()).ok()?,
        };
        let body = request.encode()?;
        let (number, mut events) = self.runs.register()?;
        let text = [format!("run\0{number}\0").into_bytes(), body].concat();
        let streams = vec![their_input.into(), their_output.into(), their_error.into()];
        self.requests.send(InterpreterRequest { number, text, streams }).ok()?;

        let guard = KillGuard { warm: self, number: Some(number) };
        match timeout(FORK_TIMEOUT, events.recv()).await {
            Ok(Some(RunEvent::Began(pid))) => {
                Some(Ok((ForkedRun { pid, events, guard, _group: KillOnDrop::new(Some(pid)) }, own_streams)))
            }
            Ok(Some(RunEvent::Failed(why))) => {
                tracing::debug!(agent = %self.path.display(), why, "a run is not warm");
                None
            }
            // The fork died before it reached the script, perhaps for lack of memory.
            Ok(Some(RunEvent::Ended(_)) | None) => None,
            Err(_) => {
                self.kill();
                Some(Err(io::Error::other("the warm interpreter did not start it")))
            }
        }
    }
}

/// A guard that kills a run when it is dropped. The interpreter ignores this for a run that has ended.
#[derive(Debug)]
struct KillGuard<'a> {
    warm: &'a WarmInterpreter,
    /// `None` when there is nothing to end.
    number: Option<u64>,
}

impl KillGuard<'_> {
    /// Returns whether there was a run to kill.
    fn kill(&mut self) -> bool {
        let Some(number) = self.number.take() else { return false };
        let text = format!("kill\0{number}").into_bytes();
        // It fails only where the interpreter is gone, and its runs with it.
        let _ = self.warm.requests.send(InterpreterRequest { number, text, streams: Vec::new() });
        true
    }
}

impl Drop for KillGuard<'_> {
    fn drop(&mut self) {
        self.kill();
    }
}

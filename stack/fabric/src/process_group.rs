//! Child processes that end together with everything that they have started. No wait here is unlimited.

use std::io::{self, ErrorKind};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::signal::{Signal, killpg};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

/// How long a helper process may take to end or to print a line. It only guards against hangs.
const WAIT_LIMIT: Duration = Duration::from_secs(60);

/// A child process in a process group of its own, which Ctrl-C therefore does not reach. Dropping it kills the group.
pub(crate) struct ProcessGroup {
    leader: Child,
    /// Once the leader is reaped, the id may belong to another process, and must get no more signals.
    is_reaped: bool,
}

impl ProcessGroup {
    /// Starts a command. It is consumed, so that this process keeps no copy of the child's standard streams.
    pub(crate) fn spawn(mut command: Command) -> io::Result<Self> {
        Ok(Self { leader: command.process_group(0).spawn()?, is_reaped: false })
    }

    pub(crate) fn take_stdin(&mut self) -> io::Result<ChildStdin> {
        self.leader.stdin.take().ok_or_else(|| io::Error::other("the standard input is not a pipe"))
    }

    pub(crate) fn take_stdout(&mut self) -> io::Result<ChildStdout> {
        self.leader.stdout.take().ok_or_else(|| io::Error::other("the standard output is not a pipe"))
    }

    /// Sends a signal to every process of the group.
    pub(crate) fn signal(&self, signal: Signal) -> io::Result<()> {
        if self.is_reaped {
            return Err(Errno::ESRCH.into());
        }
        Ok(killpg(Pid::from_raw(self.id()), signal)?)
    }

    /// Waits until the leader has ended, and then reaps the members that this process has adopted ([`adopt_orphans`]).
    pub(crate) fn wait(&mut self) -> io::Result<ExitStatus> {
        let status = poll(|| self.leader.try_wait())?;
        self.is_reaped = true;
        let members = Pid::from_raw(-self.id());
        poll(|| {
            loop {
                match waitpid(members, Some(WaitPidFlag::WNOHANG)) {
                    Ok(WaitStatus::StillAlive) => return Ok(None),
                    Ok(_) => {}
                    Err(Errno::ECHILD) => return Ok(Some(status)),
                    Err(error) => return Err(error.into()),
                }
            }
        })
    }

    fn id(&self) -> i32 {
        self.leader.id().cast_signed()
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        if self.is_reaped {
            return;
        }
        if let Err(error) = self.signal(Signal::SIGKILL).and_then(|()| self.wait()) {
            tracing::warn!(group = self.id(), %error, "a killed process group is left behind");
        }
    }
}

/// Makes this process the parent of every descendant that loses its own, from now on.
///
/// A PID namespace ends only when all its processes are reaped. When `nsenter` is killed, its child in the namespace would go to
/// process 1, and in many containers process 1 reaps no orphans.
pub(crate) fn adopt_orphans() -> io::Result<()> {
    Ok(nix::sys::prctl::set_child_subreaper(true)?)
}

/// Returns a stream whose reads have a time limit, and its other end for the output of a child.
pub(crate) fn output_stream() -> io::Result<(UnixStream, Stdio)> {
    let (ours, theirs) = UnixStream::pair()?;
    ours.set_read_timeout(Some(WAIT_LIMIT))?;
    Ok((ours, OwnedFd::from(theirs).into()))
}

/// Gives words to the error of a read from an [`output_stream`] whose time is over, and leaves other errors as they are.
pub(crate) fn explain_timeout(error: io::Error) -> io::Error {
    if error.kind() != ErrorKind::WouldBlock {
        return error;
    }
    io::Error::new(ErrorKind::TimedOut, format!("the process has printed nothing for {WAIT_LIMIT:?}"))
}

/// Calls `check` until it has a result.
fn poll<T>(mut check: impl FnMut() -> io::Result<Option<T>>) -> io::Result<T> {
    let start = Instant::now();
    loop {
        if let Some(result) = check()? {
            return Ok(result);
        }
        let elapsed = start.elapsed();
        if elapsed >= WAIT_LIMIT {
            let message = format!("the process has not ended within {WAIT_LIMIT:?}");
            return Err(io::Error::new(ErrorKind::TimedOut, message));
        }
        std::thread::sleep((elapsed / 8).clamp(Duration::from_micros(200), Duration::from_millis(50)));
    }
}

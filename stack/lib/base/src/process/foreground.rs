//! Runs a command as if a shell had started it, with our terminal, streams and process group, and ends it with this program.
//!
//! A second process, the keeper, is the parent of the command and adopts all its orphans. It kills them when its pipe from this
//! program closes, which also happens after SIGKILL.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufRead, BufReader, PipeReader, PipeWriter, Write};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, RawFd};
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, ExitStatus};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{SigSet, Signal, kill};
use nix::sys::wait::{WaitStatus, wait};
use nix::unistd::{Pid, close, setpgid};

use crate::process::tree::ProcessTree;

/// The time between SIGTERM and SIGKILL. A client may have to restore the terminal, and `sudo` passes only SIGTERM on.
const GRACE: Duration = Duration::from_secs(1);
/// A process that is still there this long after SIGKILL belongs to another user, or waits for a dead disk.
const KILL_TIME: Duration = Duration::from_secs(5);

/// A running command. Dropping it ends the command and all that it has started.
#[derive(Debug)]
pub struct ForegroundCommand {
    keeper: Child,
    /// Each line makes the keeper send SIGTERM, and closing the pipe makes it send SIGKILL.
    orders: Option<PipeWriter>,
    /// The keeper writes one line here: the wait status of the command, or why it could not be started.
    result: PipeReader,
}

impl ForegroundCommand {
    /// Starts the command `words`. `keeper` must call [`keep`] with the arguments that are added to it here. The command inherits
    /// its streams and its environment.
    ///
    /// # Errors
    /// The keeper cannot be started.
    pub fn spawn(mut keeper: Command, words: &[String]) -> io::Result<Self> {
        let (keeper_orders, orders) = io::pipe()?;
        let (result, keeper_result) = io::pipe()?;
        pass_pipe(keeper_orders.as_fd(), &mut keeper)?;
        pass_pipe(keeper_result.as_fd(), &mut keeper)?;
        Ok(Self { keeper: keeper.args(words).spawn()?, orders: Some(orders), result })
    }

    /// Returns a function that waits for the command itself, for use in another thread. It fails if the command could not be
    /// started.
    ///
    /// # Errors
    /// Too many files are open.
    pub fn waiter(&self) -> io::Result<impl FnOnce() -> io::Result<ExitStatus> + Send + use<>> {
        let result = self.result.try_clone()?;
        Ok(move || read_status(result))
    }

    /// Returns whether the keeper ends in this time. It does so when no descendant is left.
    fn ends_within(&self, time: Duration) -> bool {
        let deadline = Instant::now() + time;
        loop {
            let left = PollTimeout::try_from(deadline.saturating_duration_since(Instant::now()));
            // A closed pipe is reported without being asked for.
            let mut pipes = [PollFd::new(self.result.as_fd(), PollFlags::empty())];
            match poll(&mut pipes, left.unwrap_or(PollTimeout::ZERO)) {
                Err(Errno::EINTR) => {}
                ready => return ready == Ok(1),
            }
        }
    }
}

impl Drop for ForegroundCommand {
    fn drop(&mut self) {
        // A line asks for SIGTERM. After the grace time, or earlier if all have ended, the pipe is dropped, which asks for SIGKILL.
        if let Some(mut orders) = self.orders.take()
            && orders.write_all(b"\n").is_ok()
        {
            self.ends_within(GRACE);
        }
        if self.ends_within(KILL_TIME) {
            let _ = self.keeper.wait();
        } else {
            tracing::warn!("a process that the command has started cannot be ended, and is still running");
        }
    }
}

/// Acts as the keeper of a [`ForegroundCommand`], and returns when the command and all its descendants have ended.
///
/// # Errors
/// The arguments are not those of a keeper.
pub fn keep(arguments: &[OsString]) -> io::Result<()> {
    let [orders, result, program, arguments @ ..] = arguments else {
        return Err(io::ErrorKind::InvalidInput.into());
    };
    let orders = take_pipe(orders, false)?;
    let mut result = take_pipe(result, true)?;
    let started =
        ProcessTree::adopt().and_then(|tree| Ok((tree, Command::new(program).args(arguments).spawn()?.id())));
    let (tree, command) = match started {
        Ok((tree, id)) => (tree, Pid::from_raw(id.cast_signed())),
        Err(error) => return writeln!(result, "{error}"),
    };
    // The keeper must survive what is sent to the group or to the name of the program. The command has inherited neither change.
    let _ =
        SigSet::from_iter([Signal::SIGHUP, Signal::SIGINT, Signal::SIGQUIT, Signal::SIGTERM]).thread_block();
    let _ = setpgid(Pid::from_raw(0), Pid::from_raw(0));
    std::thread::spawn(move || tree.end_on(BufReader::new(orders)));
    reap_all(command, result);
    Ok(())
}

/// Waits for all children and orphans of a keeper, and writes the status of its `command` for [`read_status`].
pub fn reap_all(command: Pid, mut result: File) {
    loop {
        // The status is encoded as wait(2) does it: an exit code is in the second byte, and a signal in the first.
        let status = match wait() {
            Err(Errno::ECHILD) => return,
            Ok(WaitStatus::Exited(pid, code)) if pid == command => code << 8,
            Ok(WaitStatus::Signaled(pid, signal, _)) if pid == command => signal as i32,
            // nix reports a death by a real-time signal as EINVAL.
            Err(Errno::EINVAL) if kill(command, None).is_err() => nix::libc::SIGRTMIN(),
            _ => continue,
        };
        // If nobody reads it any more, the descendants must still be waited for.
        let _ = writeln!(result, "{status}");
    }
}

/// Waits for the status of a command from its keeper.
///
/// # Errors
/// The command could not be started, or the keeper has ended.
pub fn read_status(result: PipeReader) -> io::Result<ExitStatus> {
    let mut line = String::new();
    BufReader::new(result).read_line(&mut line)?;
    match line.trim_end() {
        "" => Err(io::Error::other("the process that watches it has ended")),
        text => text.parse().map(ExitStatus::from_raw).map_err(|_| io::Error::other(text)),
    }
}

/// Lets a keeper inherit a pipe, and adds the pipe's number to the keeper's arguments.
///
/// # Errors
/// The descriptor is not open.
pub fn pass_pipe(pipe: BorrowedFd<'_>, keeper: &mut Command) -> io::Result<()> {
    fcntl(pipe, FcntlArg::F_SETFD(FdFlag::empty()))?;
    keeper.arg(pipe.as_raw_fd().to_string());
    Ok(())
}

/// Opens an inherited pipe again and closes its old number, so that the command does not inherit it.
///
/// # Errors
/// The argument is not the number of an open descriptor.
pub fn take_pipe(number: &OsString, is_written: bool) -> io::Result<File> {
    let number: RawFd =
        number.to_str().and_then(|text| text.parse().ok()).ok_or(io::ErrorKind::InvalidInput)?;
    let pipe = File::options().read(!is_written).write(is_written).open(format!("/proc/self/fd/{number}"))?;
    close(number)?;
    Ok(pipe)
}

//! The parent of an observed command. It adopts the command's orphans, and outlives the observer, because a program under
//! the filter could not connect without an answer.

use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use fencelab_base::process::foreground::{reap_all, take_pipe};
use fencelab_base::process::tree::ProcessTree;
use nix::sys::signal::{SigSet, SigmaskHow, Signal, kill};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::unistd::{Pid, dup2_stderr, dup2_stdin, dup2_stdout};

use super::preloaded_libraries;
use crate::home::PRELOAD_VARIABLE;
use crate::observer_messages::ask;
use crate::sandbox::observing;

pub(super) const JOB: &str = "keep-observed";
/// The order to end all descendants. Any other order is the name of a signal for the command.
pub(super) const STOP: &str = "stop";
/// The time between SIGTERM and SIGKILL, in which a client can restore the terminal.
const GRACE: Duration = Duration::from_secs(1);

/// The signals that are meant for the command if they are sent to the program that observes it.
pub const FORWARDED_SIGNALS: [Signal; 6] =
    [Signal::SIGHUP, Signal::SIGINT, Signal::SIGQUIT, Signal::SIGTERM, Signal::SIGUSR1, Signal::SIGUSR2];

/// Starts the command, and returns when all its descendants have ended.
pub(super) fn keep(arguments: &[OsString]) -> io::Result<()> {
    let [folder, orders, result, words @ ..] = arguments else {
        return Err(io::ErrorKind::InvalidInput.into());
    };
    let (folder, orders, mut result) =
        (Path::new(folder), take_pipe(orders, false)?, take_pipe(result, true)?);
    // With the name of the program, `pkill fencelab` would look like a signal to the whole process group.
    nix::sys::prctl::set_name(c"keep-observed")?;

    let signals = SigSet::from_iter(FORWARDED_SIGNALS);
    let inherited = signals.thread_swap_mask(SigmaskHow::SIG_BLOCK)?;
    let tree = ProcessTree::adopt()?;
    let _supervisor = observing::supervise(folder)?;
    inherited.thread_set_mask()?;
    let started = command(folder, words).and_then(|mut command| command.spawn());
    signals.thread_block()?;

    match started {
        Ok(child) => {
            let command = Pid::from_raw(child.id().cast_signed());
            let received = SignalFd::with_flags(&signals, SfdFlags::SFD_NONBLOCK)?;
            std::thread::spawn(move || follow_orders(orders, &received, command, tree));
            release_streams()?;
            reap_all(command, result);
        }
        Err(error) => writeln!(result, "{error}")?,
    }
    fs::remove_dir_all(folder)
}

/// Asks the observer how to start the command, as the library does for all further programs.
fn command(folder: &Path, words: &[OsString]) -> io::Result<Command> {
    let (name, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut question = vec![OsStr::new("exec"), "".as_ref(), name, "true".as_ref(), "true".as_ref(), &path];
    question.extend(words.iter().map(OsString::as_os_str));

    let starter = ask(folder, &question);
    let (program, own_arguments) = starter.split_first().unwrap_or((name, &[]));
    let mut command = Command::new(program);
    command.args(own_arguments).args(arguments).env(PRELOAD_VARIABLE, preloaded_libraries(folder, true));
    Ok(command)
}

/// Whoever reads the command's output must not have to wait for the keeper of a daemon.
fn release_streams() -> io::Result<()> {
    let nothing = File::options().read(true).write(true).open("/dev/null")?;
    dup2_stdin(&nothing)?;
    dup2_stdout(&nothing)?;
    Ok(dup2_stderr(&nothing)?)
}

fn follow_orders(orders: File, received: &SignalFd, command: Pid, tree: ProcessTree) {
    let mut of_group = SigSet::empty();
    for order in BufReader::new(orders).lines().map_while(Result::ok) {
        if order == STOP {
            tree.signal(Signal::SIGTERM);
            std::thread::sleep(GRACE);
            return tree.end_on(io::empty());
        }

        // The keeper is in the command's process group, so it has got each signal that went to the whole group.
        while let Ok(Some(details)) = received.read_signal() {
            of_group.extend(Signal::try_from(details.ssi_signo.cast_signed()));
        }
        match order.parse() {
            Ok(signal) if of_group.contains(signal) => of_group.remove(signal),
            Ok(signal) => _ = kill(command, signal),
            Err(_) => {}
        }
    }
}

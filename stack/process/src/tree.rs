//! Keeps track of all descendants of a command, also of those that leave its process group or go to the background.
//!
//! Only their subreaper can do that reliably, so [`keep`] needs a process that does nothing else.

use std::collections::BTreeMap;
use std::io::{self, BufRead};
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::Duration;

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::wait;
use nix::unistd::Pid;

use crate::procfs::{self, Stat};

/// Starts a command, and returns only when it and all its descendants have ended. Each line of standard input sends SIGTERM to
/// them, and its end kills them.
///
/// # Errors
/// The command cannot be started, or its descendants could not be found.
pub fn keep(mut command: Command) -> io::Result<()> {
    procfs::pids().ok_or_else(|| io::Error::other("/proc is not mounted"))?;
    crate::adopt_orphans()?;
    // In a group of its own, the command cannot end this process by `kill 0`.
    command.process_group(0).spawn()?;
    std::thread::spawn(|| {
        for _ in io::stdin().lock().lines().map_while(Result::ok) {
            signal_descendants(Signal::SIGTERM);
        }
        // A process may fork before the signal arrives.
        for pause in 1.. {
            signal_descendants(Signal::SIGKILL);
            std::thread::sleep(Duration::from_millis(pause.min(1000)));
        }
    });
    while wait() != Err(Errno::ECHILD) {}
    Ok(())
}

fn signal_descendants(signal: Signal) {
    let mut children = BTreeMap::<u32, Vec<u32>>::new();
    for pid in procfs::pids().unwrap_or_default() {
        Stat::read(pid).into_iter().for_each(|stat| children.entry(stat.parent).or_default().push(pid));
    }
    let mut parents = vec![std::process::id()];
    while let Some(parent) = parents.pop() {
        for child in children.remove(&parent).unwrap_or_default() {
            // A process that may not be killed lives on, and so does the caller of `keep`.
            let _ = kill(Pid::from_raw(child.cast_signed()), signal);
            parents.push(child);
        }
    }
}

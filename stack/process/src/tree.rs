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

use crate::procfs::{self, ProcessStat};

/// Starts a command, and returns only when it and all its descendants have ended. Each line of standard input sends SIGTERM to
/// them, and its end kills them.
///
/// # Errors
/// The command cannot be started, or its descendants could not be found.
pub fn keep(mut command: Command) -> io::Result<()> {
    // After `unshare --pid` without a new mount, /proc has other ids than those that we can signal.
    let own_ids = procfs::namespace_ids("self").unwrap_or_default();
    let root = *own_ids.first().ok_or_else(|| io::Error::other("/proc is not mounted"))?;
    let depth = own_ids.len() - 1;
    crate::adopt_orphans()?;
    // In a group of its own, the command cannot end this process by `kill 0`.
    command.process_group(0).spawn()?;
    std::thread::spawn(move || {
        for _ in io::stdin().lock().lines().map_while(Result::ok) {
            signal_descendants(root, depth, Signal::SIGTERM);
        }
        // A process may fork before the signal arrives.
        for pause in 1.. {
            signal_descendants(root, depth, Signal::SIGKILL);
            std::thread::sleep(Duration::from_millis(pause.min(1000)));
        }
    });
    while wait() != Err(Errno::ECHILD) {}
    Ok(())
}

/// `root` is our id in `/proc`, and `depth` the number of PID namespaces between that one and ours.
fn signal_descendants(root: u32, depth: usize, signal: Signal) {
    let mut children = BTreeMap::<u32, Vec<u32>>::new();
    for pid in procfs::pids().unwrap_or_default() {
        ProcessStat::read(pid)
            .into_iter()
            .for_each(|stat| children.entry(stat.parent).or_default().push(pid));
    }
    let mut parents = vec![root];
    while let Some(parent) = parents.pop() {
        for child in children.remove(&parent).unwrap_or_default() {
            if let Some(id) =
                procfs::namespace_ids(&child.to_string()).and_then(|ids| ids.get(depth).copied())
            {
                // A process that may not be killed lives on, and so does the caller of `keep`.
                let _ = kill(Pid::from_raw(id.cast_signed()), signal);
            }
            parents.push(child);
        }
    }
}

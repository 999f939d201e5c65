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

use crate::process::procfs::{self, ProcessStat};

/// Starts a command, and returns only when it and all its descendants have ended. Each line of standard input sends SIGTERM to
/// them, and its end kills them.
///
/// # Errors
/// The command cannot be started, or its descendants could not be found.
pub fn keep(mut command: Command) -> io::Result<()> {
    let tree = ProcessTree::adopt()?;
    // In a group of its own, the command cannot end this process by `kill 0`.
    command.process_group(0).spawn()?;
    std::thread::spawn(move || tree.end_on(io::stdin().lock()));
    while wait() != Err(Errno::ECHILD) {}
    Ok(())
}

/// The descendants of this process.
#[derive(Clone, Copy, Debug)]
pub struct ProcessTree {
    /// Our id in `/proc`.
    root: u32,
    /// The number of PID namespaces between that of `/proc` and ours.
    depth: usize,
}

impl ProcessTree {
    /// Makes this process the parent of all its descendants that lose their own.
    ///
    /// # Errors
    /// `/proc` is not mounted.
    pub fn adopt() -> io::Result<Self> {
        // After `unshare --pid` without a new mount, /proc has other ids than those that we can signal.
        let own_ids = procfs::namespace_ids("self").unwrap_or_default();
        let root = *own_ids.first().ok_or_else(|| io::Error::other("/proc is not mounted"))?;
        crate::process::adopt_orphans()?;
        Ok(Self { root, depth: own_ids.len() - 1 })
    }

    /// Sends SIGTERM to all descendants for each line of `orders`, and kills them when it ends.
    pub fn end_on(self, orders: impl BufRead) {
        for _ in orders.lines().map_while(Result::ok) {
            self.signal(Signal::SIGTERM);
        }
        // A process may fork before the signal arrives.
        for pause_millis in (1..1000).chain(std::iter::repeat(1000)) {
            self.signal(Signal::SIGKILL);
            std::thread::sleep(Duration::from_millis(pause_millis));
        }
    }

    /// Sends a signal to all descendants.
    pub fn signal(self, signal: Signal) {
        for child in descendants(self.root) {
            let ids = procfs::namespace_ids(&child.to_string()).unwrap_or_default();
            if let Some(id) = ids.get(self.depth) {
                // A process that may not be killed lives on, and so does the caller of `keep`.
                let _ = kill(Pid::from_raw(id.cast_signed()), signal);
            }
        }
    }
}

/// Returns the descendants of a process, each after its parent. All ids are those of `/proc`.
#[must_use]
pub fn descendants(root: u32) -> Vec<u32> {
    let mut children = BTreeMap::<u32, Vec<u32>>::new();
    for pid in procfs::pids().unwrap_or_default() {
        if let Some(stat) = ProcessStat::read(pid) {
            children.entry(stat.parent).or_default().push(pid);
        }
    }
    let (mut found, mut parents) = (Vec::new(), vec![root]);
    while let Some(parent) = parents.pop() {
        let own = children.remove(&parent).unwrap_or_default();
        found.extend(&own);
        parents.extend(own);
    }
    found
}

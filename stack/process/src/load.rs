//! Measures how many of this process's descendants want a processor. Other programs on the machine count only
//! by the time that they make ours wait.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::procfs::{self, ProcessStat};

/// A measurement of the descendants that run or wait for a processor now.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct ProcessorLoad {
    /// Their number.
    pub runnable: usize,
    /// How long they have run since they started.
    pub ran: Duration,
    /// How long they have waited for a processor since they started.
    pub waited: Duration,
}

/// A meter of the [`ProcessorLoad`]. It remembers which processes are ours, so that the others are read only once.
#[derive(Debug, Default)]
pub struct LoadMeter {
    is_descendant: BTreeMap<u32, bool>,
}

impl LoadMeter {
    /// Returns the load, or `None` without `/proc`. It stops counting at `enough` processes.
    pub fn measure(&mut self, enough: usize) -> Option<ProcessorLoad> {
        let pids = procfs::pids()?;
        self.is_descendant.retain(|pid, _| pids.binary_search(pid).is_ok());
        let mut load = ProcessorLoad::default();
        // The newest processes are the most likely ones to run.
        for pid in pids.into_iter().rev() {
            if load.runnable >= enough {
                break;
            }
            if self.is_descendant(pid) && ProcessStat::read(pid).is_some_and(|stat| stat.is_runnable) {
                let (ran, waited) = procfs::scheduler_times(pid).unwrap_or_default();
                load = ProcessorLoad {
                    runnable: load.runnable + 1,
                    ran: load.ran + ran,
                    waited: load.waited + waited,
                };
            }
        }
        Some(load)
    }

    fn is_descendant(&mut self, pid: u32) -> bool {
        if let Some(known) = self.is_descendant.get(&pid) {
            return *known;
        }
        // This also ends the recursion if ids are used again while it runs.
        self.is_descendant.insert(pid, false);
        let parent = ProcessStat::read(pid).map(|stat| stat.parent);
        let is_ours = parent.is_some_and(|parent| parent == std::process::id() || self.is_descendant(parent));
        self.is_descendant.insert(pid, is_ours);
        is_ours
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};

    use super::*;
    use crate::ProcessGroup;

    #[test]
    fn a_busy_grandchild_counts_and_the_rest_of_the_machine_does_not() {
        let mut command = Command::new("/bin/sh");
        command.args(["-c", "sh -c 'echo $$; while :; do :; done'; exit"]).stdout(Stdio::piped());
        let mut shell = ProcessGroup::spawn(command).unwrap();
        let mut line = String::new();
        BufReader::new(shell.take_stdout().unwrap()).read_line(&mut line).unwrap();

        let mut meter = LoadMeter::default();
        assert!(meter.measure(usize::MAX).unwrap().runnable >= 1);
        assert!(meter.is_descendant(line.trim().parse().unwrap()));
        let others = [1, std::process::id(), std::os::unix::process::parent_id()];
        assert!(others.into_iter().all(|pid| !meter.is_descendant(pid)));
    }
}

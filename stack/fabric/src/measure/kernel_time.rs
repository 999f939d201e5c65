//! Measures the processor time that the kernel spends outside any program.
//!
//! The packets of a real adapter are received after an interrupt or in a thread of the kernel, which getrusage(2) does
//! not count. The counters for interrupts are only samples, so this takes what is neither idle nor a program's.

use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::load::{ProcessTicks, TICKS_PER_SECOND};

/// The columns of `/proc/stat` for idle, iowait and steal.
const UNUSED_COLUMNS: [usize; 3] = [3, 4, 7];
/// The error from rounding to ticks, in seconds. The machine and each busy process have several counters.
const ROUNDING_SECONDS: f64 = 0.05;

/// How a machine has spent its processors since it booted. All times are seconds.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Serialize)]
pub struct ProcessorAccount {
    /// When it was read.
    at: f64,
    processors: u32,
    /// The time in which a processor was idle, or ran another virtual machine.
    unused: f64,
    /// The time of all programs.
    programs: f64,
    /// The time of the process that has read it.
    own: f64,
}

/// The processor time of the kernel outside any program, in seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct KernelTime {
    pub(crate) seconds: f64,
    /// How far the part that the benchmark has caused can be from it.
    pub(crate) error: f64,
}

impl ProcessorAccount {
    /// Returns `None` if this process cannot see all others, as in a container.
    pub(crate) fn read() -> Option<Self> {
        Self::read_from(Path::new("/proc"), std::process::id(), super::now)
    }

    fn read_from(proc: &Path, own: u32, clock: impl Fn() -> u64) -> Option<Self> {
        let text = std::fs::read_to_string(proc.join("stat")).ok()?;
        let at = Duration::from_nanos(clock()).as_secs_f64();
        let mut lines = text.lines().filter(|line| line.starts_with("cpu"));
        let ticks: Vec<f64> = lines.next()?.split_whitespace().filter_map(|it| it.parse().ok()).collect();
        let unused: f64 = UNUSED_COLUMNS.into_iter().filter_map(|column| ticks.get(column)).sum();

        let processes = ProcessTicks::read_all(proc)?;
        if !processes.values().any(|process| process.is_kernel_thread) {
            return None;
        }
        let programs: f64 = processes.values().filter(|it| !it.is_kernel_thread).map(|it| it.ticks).sum();
        Some(Self {
            at,
            processors: u32::try_from(lines.count()).ok()?,
            unused: unused / TICKS_PER_SECOND,
            programs: programs / TICKS_PER_SECOND,
            own: processes.get(&own)?.ticks / TICKS_PER_SECOND,
        })
    }

    /// Returns the kernel's time since an earlier reading. Other programs may cause as much of it as they use themselves.
    pub(crate) fn kernel_since(&self, start: &Self) -> KernelTime {
        let busy = (self.at - start.at) * f64::from(self.processors) - (self.unused - start.unused);
        let programs = self.programs - start.programs;
        let seconds = (busy - programs).max(0.0);
        let others = (programs - (self.own - start.own)).clamp(0.0, seconds);
        KernelTime { seconds, error: ROUNDING_SECONDS + others }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KERNEL_THREAD: u32 = 0x20_0040;

    /// Reads a machine with two processors. The processes have the ids 1 and up, and the first is the node.
    fn account(seconds: u64, idle: u32, processes: &[(u32, u32)]) -> Option<ProcessorAccount> {
        let proc = tempfile::tempdir().unwrap();
        let totals = format!("cpu  1 0 1 {idle} 0 0 0 0 0 0\ncpu0 1\ncpu1 1\nintr 5\n");
        std::fs::write(proc.path().join("stat"), totals).unwrap();
        for (id, (flags, ticks)) in (1..).zip(processes) {
            let folder = proc.path().join(format!("{id}"));
            std::fs::create_dir(&folder).unwrap();
            let line = format!("{id} (x) S 0 1 1 0 -1 {flags} 0 0 0 0 {ticks} 0 0 0 20");
            std::fs::write(folder.join("stat"), line).unwrap();
        }
        ProcessorAccount::read_from(proc.path(), 1, || seconds * 1_000_000_000)
    }

    #[test]
    fn the_kernel_has_what_is_neither_idle_nor_a_program() {
        let start = account(100, 5000, &[(0, 100), (0, 700), (KERNEL_THREAD, 50)]).unwrap();
        // Of 20 s, 10 are idle, the node has 4, and another program 1. A thread receives for 3, and interrupts for 2.
        let end = account(110, 6000, &[(0, 500), (0, 800), (KERNEL_THREAD, 350)]).unwrap();
        assert_eq!(end.kernel_since(&start), KernelTime { seconds: 5.0, error: 1.0 + ROUNDING_SECONDS });
    }

    #[test]
    fn a_container_has_no_account() {
        assert_eq!(account(100, 5000, &[(0, 100), (0, 700)]), None);
    }
}

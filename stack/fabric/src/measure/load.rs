//! Measures how much processor time other programs use during a benchmark.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The ticks per second in `/proc` (proc(5), `sysconf(_SC_CLK_TCK)`), which is 100 on every machine that
/// Linux runs on today.
pub(super) const TICKS_PER_SECOND: f64 = 100.0;
/// The columns of `/proc/stat` that count as busy, out of user, nice, system, idle, iowait, irq, softirq and
/// steal. Interrupts are left out, because the benchmark's own packets cause them.
const BUSY_COLUMNS: [usize; 4] = [0, 1, 2, 7];
/// The index of the parent's id in `/proc/PID/stat`, among the fields after the name.
const PARENT_FIELD: usize = 1;
/// The index of the flags among those fields, and the one of a kernel thread (`PF_KTHREAD`).
const FLAGS_FIELD: usize = 6;
const KERNEL_THREAD: u32 = 0x20_0000;
/// The indexes of utime, stime, cutime and cstime among those fields.
const TIME_FIELDS: std::ops::Range<usize> = 11..15;

/// The processor time that a machine has used since it booted, and this program's part of it.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct MachineCpuTime {
    /// When it was read, in seconds.
    pub at: f64,
    /// The seconds of all processes, plus those that a hypervisor gave to other machines.
    pub all: f64,
    /// The seconds of one process and its descendants.
    pub own: f64,
}

impl MachineCpuTime {
    /// Reads it from this machine's `/proc`. `root` is the first process of the program.
    pub(crate) fn read(root: u32) -> Option<Self> {
        Self::read_from(Path::new("/proc"), root, super::now())
    }

    fn read_from(proc: &Path, root: u32, now: u64) -> Option<Self> {
        let text = std::fs::read_to_string(proc.join("stat")).ok()?;
        let ticks: Vec<f64> =
            text.lines().next()?.split_whitespace().skip(1).map_while(|field| field.parse().ok()).collect();
        let all: f64 = BUSY_COLUMNS.into_iter().filter_map(|field| ticks.get(field)).sum();
        let processes = ProcessTicks::read_all(proc)?;
        processes.get(&root)?;
        let own: f64 = processes
            .iter()
            .filter(|(pid, _)| descends(&processes, **pid, root))
            .map(|(_, process)| process.ticks)
            .sum();
        let at = Duration::from_nanos(now).as_secs_f64();
        Some(Self { at, all: all / TICKS_PER_SECOND, own: own / TICKS_PER_SECOND })
    }

    /// Returns how many processors other programs have kept busy since `start`.
    #[must_use]
    pub fn others_since(&self, start: &Self) -> Option<f64> {
        let seconds = self.at - start.at;
        // Ticks are too coarse for a shorter time.
        (seconds >= 1.0).then(|| ((self.all - start.all) - (self.own - start.own)).max(0.0) / seconds)
    }
}

/// The parent and the processor time of one process.
pub(super) struct ProcessTicks {
    parent: u32,
    pub(super) is_kernel_thread: bool,
    /// Its own ticks, and those of its children that have ended.
    pub(super) ticks: f64,
}

impl ProcessTicks {
    /// Returns all processes by their ids.
    pub(super) fn read_all(proc: &Path) -> Option<BTreeMap<u32, Self>> {
        let read = |entry: std::fs::DirEntry| {
            let pid = entry.file_name().to_str()?.parse().ok()?;
            Some((pid, Self::parse(&std::fs::read_to_string(entry.path().join("stat")).ok()?)?))
        };
        Some(std::fs::read_dir(proc).ok()?.flatten().filter_map(read).collect())
    }

    /// Reads `/proc/PID/stat`. The second field is a name in parentheses, which may hold anything.
    fn parse(text: &str) -> Option<Self> {
        let (_, after_name) = text.rsplit_once(')')?;
        let fields: Vec<&str> = after_name.split_whitespace().collect();
        let number = |field: usize| fields.get(field)?.parse::<f64>().ok();
        let ticks = TIME_FIELDS.map(number).sum::<Option<f64>>()?;
        let is_kernel_thread = fields.get(FLAGS_FIELD)?.parse::<u32>().ok()? & KERNEL_THREAD != 0;
        Some(Self { parent: fields.get(PARENT_FIELD)?.parse().ok()?, is_kernel_thread, ticks })
    }
}

fn descends(processes: &BTreeMap<u32, ProcessTicks>, mut pid: u32, root: u32) -> bool {
    // Process ids may be reused while they are read, so the loop is bounded.
    for _ in 0..processes.len() {
        if pid == root {
            return true;
        }
        let Some(process) = processes.get(&pid) else { return false };
        pid = process.parent;
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn others_are_distinguished_from_what_the_program_started() {
        let folder = tempfile::tempdir().unwrap();
        let proc = folder.path();
        let write = |name: &str, text: String| {
            std::fs::create_dir_all(proc.join(name).parent().unwrap()).unwrap();
            std::fs::write(proc.join(name), text).unwrap();
        };
        let process = |number: u32, name: &str, parent: u32, ticks: [u32; 4]| {
            let [user, system, waited_user, waited_system] = ticks;
            let text = format!(
                "{number} ({name}) S {parent} 1 1 0 -1 4194304 1 2 3 4 {user} {system} {waited_user} {waited_system} 20 0 1 0"
            );
            write(&format!("{number}/stat"), text);
        };
        write("stat", String::from("cpu  1000 0 500 9000 0 70 80 100 0 0\ncpu0 1 2 3\n"));
        process(1, "init", 0, [100, 0, 0, 0]);
        process(10, "fencelab", 1, [50, 50, 0, 0]);
        process(11, "a) S 1 (b", 10, [100, 100, 0, 0]);
        process(12, "other", 1, [500, 0, 0, 0]);
        let before = MachineCpuTime::read_from(proc, 10, 1_000_000_000).unwrap();
        assert_eq!(before, MachineCpuTime { at: 1.0, all: 16.0, own: 3.0 });

        // In ten seconds the program's nodes use 8 seconds of processors, and others 12.
        write("stat", String::from("cpu  2500 0 1000 9000 0 70 80 100 0 0\n"));
        process(11, "worker", 10, [500, 500, 0, 0]);
        let now = MachineCpuTime::read_from(proc, 10, 11_000_000_000).unwrap();
        assert!((now.others_since(&before).unwrap() - 1.2).abs() < 1e-9, "{now:?}");
        assert_eq!(before.others_since(&before), None);
        assert_eq!(MachineCpuTime::read_from(proc, 99, 0), None);
    }
}

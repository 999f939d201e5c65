//! Reads facts about processes from proc(5). A process may end at any moment, so every result is optional.

use std::fs::{self, File};
use std::io::Read;
use std::path::PathBuf;
use std::time::Duration;

use rustix::fs::{Mode, OFlags};

use super::UNASKED_OPEN_MODE;

/// Reads a file, also in a sandbox whose filter nobody answers any more. Its keeper must still find all processes then.
fn read_unasked(path: &str) -> Option<String> {
    let mode = Mode::from_bits_retain(UNASKED_OPEN_MODE);
    let mut bytes = Vec::new();
    File::from(rustix::fs::open(path, OFlags::CLOEXEC, mode).ok()?).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the ids of all processes in ascending order; `None` without `/proc`.
pub(crate) fn pids() -> Option<Vec<u32>> {
    let entries = fs::read_dir("/proc").ok()?;
    let mut pids: Vec<u32> =
        entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect();
    pids.sort_unstable();
    Some(pids)
}

/// Returns the id that was given to a process last.
pub(crate) fn last_pid() -> Option<u32> {
    fs::read_to_string("/proc/loadavg").ok()?.split_whitespace().nth(4)?.parse().ok()
}

/// The first fields of `/proc/PID/stat`.
#[derive(Debug, Eq, PartialEq)]
pub(crate) struct ProcessStat {
    pub(crate) parent: u32,
    pub(crate) group: u32,
}

impl ProcessStat {
    pub(crate) fn read(pid: u32) -> Option<Self> {
        Self::parse(&read_unasked(&format!("/proc/{pid}/stat"))?)
    }

    fn parse(text: &str) -> Option<Self> {
        // The name before these fields may contain blanks and brackets.
        let mut fields = text.rsplit_once(')')?.1.split_whitespace().skip(1);
        Some(ProcessStat { parent: fields.next()?.parse().ok()?, group: fields.next()?.parse().ok()? })
    }
}

/// Returns the ids of a process in each PID namespace, from that of `/proc` inwards. `process` is an id or `self`.
pub(crate) fn namespace_ids(process: &str) -> Option<Vec<u32>> {
    let status = read_unasked(&format!("/proc/{process}/status"))?;
    let line = |name: &str| status.lines().find_map(|line| line.strip_prefix(name));
    line("NSpid:").or_else(|| line("Pid:"))?.split_whitespace().map(|id| id.parse().ok()).collect()
}

/// Returns the words of `cmdline` or `environ`.
pub(crate) fn words(pid: u32, file: &str) -> Option<Vec<Vec<u8>>> {
    let bytes = fs::read(format!("/proc/{pid}/{file}")).ok()?;
    let words = bytes.split_inclusive(|byte| *byte == 0);
    Some(words.map(|word| word.strip_suffix(&[0]).unwrap_or(word).to_vec()).collect())
}

pub(crate) fn working_directory(pid: u32) -> Option<PathBuf> {
    fs::read_link(format!("/proc/{pid}/cwd")).ok()
}

/// Returns the id of each thread of a process, and how long it has waited for a processor.
pub(crate) fn processor_waits(pid: u32) -> impl Iterator<Item = (u32, Duration)> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    threads.filter_map(|thread| {
        let id = thread.file_name().to_str()?.parse().ok()?;
        let schedstat = fs::read_to_string(thread.path().join("schedstat")).ok()?;
        Some((id, Duration::from_nanos(schedstat.split_whitespace().nth(1)?.parse().ok()?)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_cannot_pose_as_fields() {
        let stat = ProcessStat::parse("70 (a) R 1 1 (b) S 12 34 34 0 -1");
        assert_eq!(stat, Some(ProcessStat { parent: 12, group: 34 }));
    }
}

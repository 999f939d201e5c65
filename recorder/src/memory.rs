//! Watches the memory of the process, so that an input that is too large ends in a message and not in an abort.

use std::fs;

use nix::sys::resource::{Resource, getrlimit};

/// The number of items between two measurements.
const INTERVAL: u64 = 1024;

/// A budget of memory: a share of what was free when the budget was created.
#[derive(Clone, Copy, Debug)]
pub struct MemoryBudget {
    /// The size to which the process may grow.
    limit: u64,
    items: u64,
    is_full: bool,
}

impl MemoryBudget {
    /// Creates a budget of 1/`parts` of the free memory. The rest is for growing lists and later work.
    #[must_use]
    pub fn with_share(parts: u64) -> Self {
        let free = [
            available(),
            left_in_cgroup(),
            left_in_rlimit(Resource::RLIMIT_AS, "VmSize:"),
            // `VmData` has what the allocator has reserved, and that is still free for us. Under a low limit it
            // reserves nothing, but maps twice as much as it uses.
            left_in_rlimit(Resource::RLIMIT_DATA, "RssAnon:").map(|left| left / 2),
        ]
        .into_iter()
        .flatten()
        .min();
        let limit = free.zip(size()).map_or(u64::MAX, |(free, size)| size.saturating_add(free / parts));
        Self { limit, items: 0, is_full: false }
    }

    /// Counts an item that is kept, and returns whether there is room for more.
    pub fn admit_item(&mut self) -> bool {
        self.items += 1;
        if self.items.is_multiple_of(INTERVAL) && size().is_some_and(|bytes| bytes > self.limit) {
            self.is_full = true;
        }
        !self.is_full
    }

    /// Returns whether the budget is used up.
    #[must_use]
    pub fn is_full(self) -> bool {
        self.is_full
    }
}

/// Returns the size of the data that this process has written to. The allocator reserves far more than that
/// at once.
fn size() -> Option<u64> {
    bytes_of_field(&fs::read_to_string("/proc/self/status").ok()?, "RssAnon:")
}

/// Returns the memory that the system has left (proc_meminfo(5)).
fn available() -> Option<u64> {
    bytes_of_field(&fs::read_to_string("/proc/meminfo").ok()?, "MemAvailable:")
}

/// Returns the memory that the process's control group has left, if it has a limit, as in a container.
fn left_in_cgroup() -> Option<u64> {
    let read = |name: &str| fs::read_to_string(format!("/sys/fs/cgroup/{name}")).ok();
    // Cached files do not count, because the kernel frees them on demand.
    number(&read("memory.max")?, "")?.checked_sub(number(&read("memory.stat")?, "anon ")?)
}

/// Returns what is left of `ulimit -v` or `ulimit -d`.
fn left_in_rlimit(resource: Resource, usage: &str) -> Option<u64> {
    let (limit, _) = getrlimit(resource).ok()?;
    let used = bytes_of_field(&fs::read_to_string("/proc/self/status").ok()?, usage)?;
    Some(limit.saturating_sub(used))
}

/// Returns the value of a field in bytes. The kernel's tables give it in kB.
fn bytes_of_field(table: &str, name: &str) -> Option<u64> {
    number(table, name)?.checked_mul(1024)
}

fn number(table: &str, name: &str) -> Option<u64> {
    table.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_of_the_kernel_are_read() {
        assert_eq!(bytes_of_field("MemTotal: 9 kB\nMemAvailable:    7 kB\n", "MemAvailable:"), Some(7_168));
        assert_eq!(bytes_of_field("", "MemAvailable:"), None);
    }
}

//! Measures how long the machine holds up this process and its descendants.
//!
//! The kernel counts how long each thread has waited for a processor. That count ends with the thread, so it
//! is sampled. A machine that stands still, as a paused guest does, shows in samples that come late.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use crate::process::procfs::{self, ProcessStat};
use crate::sync::lock;

/// The pause between two samples.
const INTERVAL: Duration = Duration::from_millis(20);
/// Threads wait this long in an interval on an idle machine, too. It must not add up in a long run.
const USUAL_WAIT: Duration = Duration::from_millis(5);
/// The same for the lateness of a sample, which includes the time for taking it.
const USUAL_LATENESS: Duration = Duration::from_millis(100);

/// How long each thread has waited for a processor since its start, by its id.
type ThreadWaits = BTreeMap<u32, Duration>;

/// A meter of the time that this process and its descendants lose to a busy machine.
#[derive(Debug)]
pub struct HoldUpMeter(Mutex<LastSample>);

#[derive(Debug)]
struct LastSample {
    at: Instant,
    family: ProcessFamily,
    waits: ThreadWaits,
    total: Duration,
}

impl HoldUpMeter {
    /// Runs a meter for as long as `work` takes.
    pub fn run<T>(work: impl FnOnce(&Self) -> T) -> T {
        let mut family = ProcessFamily::default();
        let waits = family.waits();
        let meter =
            &Self(Mutex::new(LastSample { at: Instant::now(), family, waits, total: Duration::ZERO }));

        std::thread::scope(|scope| {
            let (_running, ended) = channel::<()>();
            scope.spawn(move || {
                while ended.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    meter.sample();
                }
            });
            work(meter)
        })
    }

    /// Returns the result of `work`, and the time that was lost meanwhile.
    pub fn measure<T>(&self, work: impl FnOnce() -> T) -> (T, Duration) {
        let before = self.sample();
        let result = work();
        (result, self.sample().saturating_sub(before))
    }

    /// Returns the time that was lost since the meter's start.
    fn sample(&self) -> Duration {
        let last = &mut *lock(&self.0);
        let now = Instant::now();
        let waits = last.family.waits();

        last.total += lost_between(&last.waits, &waits, now - last.at);
        last.at = now;
        last.waits = waits;
        last.total
    }
}

/// Threads wait side by side, so only the longest wait between two samples counts.
fn lost_between(before: &ThreadWaits, after: &ThreadWaits, elapsed: Duration) -> Duration {
    let longest_wait = after
        .iter()
        .map(|(thread, wait)| wait.saturating_sub(before.get(thread).copied().unwrap_or_default()))
        .filter(|wait| *wait > USUAL_WAIT)
        .max()
        .unwrap_or_default();

    let lateness = elapsed.saturating_sub(INTERVAL);
    if lateness > USUAL_LATENESS { longest_wait.max(lateness) } else { longest_wait }
}

/// Whether each process of the machine is this one or descends from it. Each is looked up only once.
#[derive(Debug, Default)]
struct ProcessFamily(BTreeMap<u32, bool>);

impl ProcessFamily {
    fn waits(&mut self) -> ThreadWaits {
        let pids = procfs::pids().unwrap_or_default();
        self.0.retain(|pid, _| pids.binary_search(pid).is_ok());

        let members = pids.into_iter().filter(|pid| self.contains(*pid));
        members.flat_map(procfs::processor_waits).collect()
    }

    fn contains(&mut self, pid: u32) -> bool {
        if let Some(is_member) = self.0.get(&pid) {
            return *is_member;
        }

        let is_member = pid == std::process::id()
            || ProcessStat::read(pid).is_some_and(|stat| self.contains(stat.parent));
        self.0.insert(pid, is_member);
        is_member
    }
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    fn waits(millis: &[u64]) -> ThreadWaits {
        (1..).zip(millis.iter().copied().map(Duration::from_millis)).collect()
    }

    #[test]
    fn the_longest_new_wait_counts() {
        assert_eq!(lost_between(&waits(&[900, 0]), &waits(&[910, 15]), INTERVAL).as_millis(), 15);
    }

    #[test]
    fn the_whole_wait_of_a_new_thread_counts() {
        assert_eq!(lost_between(&waits(&[0]), &waits(&[0, 12]), INTERVAL).as_millis(), 12);
    }

    #[test]
    fn an_idle_machine_loses_nothing() {
        assert_eq!(lost_between(&waits(&[7]), &waits(&[9]), INTERVAL * 2), Duration::ZERO);
    }

    #[test]
    fn a_standstill_counts_without_the_numbers_of_the_kernel() {
        let standstill = Duration::from_secs(3);
        assert_eq!(lost_between(&waits(&[]), &waits(&[]), INTERVAL + standstill), standstill);
    }

    #[test]
    fn a_child_is_measured_and_the_parent_is_not() {
        let mut child = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
        let waits = ProcessFamily::default().waits();
        child.wait().unwrap();

        let kernel_counts = std::fs::exists("/proc/self/schedstat").unwrap();
        assert_eq!(waits.contains_key(&child.id()), kernel_counts);
        assert!(!waits.contains_key(&std::os::unix::process::parent_id()));
    }
}

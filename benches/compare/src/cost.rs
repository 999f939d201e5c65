//! Measures the processor time that a server spends on each request.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result};

/// The unit of the times in `/proc/PID/stat`.
const TICK: Duration = Duration::from_millis(10);
/// The number of fields between the name and `utime` (proc(5)). `stime`, `cutime` and `cstime` follow it.
const FIELDS_BEFORE_TIMES: usize = 11;

/// The sums over all rounds of a server. One round alone has too few ticks.
#[derive(Clone, Copy, Debug, Default)]
pub struct RequestCost {
    time: Duration,
    requests: u64,
}

impl RequestCost {
    /// Adds a round.
    pub fn add(&mut self, time: Duration, requests: u64) {
        self.time += time;
        self.requests += requests;
    }

    /// Returns the microseconds of processor time for each request.
    pub fn microseconds(&self) -> f64 {
        self.time.as_secs_f64() * 1e6 / self.requests as f64
    }
}

/// Returns the processor time of a process so far, with that of the children that it has waited for.
///
/// # Errors
/// The process is gone.
pub fn processor_time(process: u32) -> Result<Duration> {
    let file = format!("/proc/{process}/stat");
    let stat = fs::read_to_string(&file).with_context(|| format!("failed to read {file}"))?;
    parse_times(&stat).with_context(|| format!("{file} has no times"))
}

fn parse_times(stat: &str) -> Option<Duration> {
    let (_, fields) = stat.rsplit_once(')')?;
    let times = fields.split_whitespace().skip(FIELDS_BEFORE_TIMES).take(4);
    Some(TICK * times.map(|ticks| ticks.parse::<u32>().ok()).sum::<Option<u32>>()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_is_that_of_the_process_and_its_children() {
        let stat = "7 (a) b) S 1 7 7 0 -1 4194304 90 80 70 60 1 20 300 4000 20 0 1 0";
        assert_eq!(parse_times(stat), Some(Duration::from_millis(43_210)));
    }
}

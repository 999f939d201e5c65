//! The times that the steps of CI have taken.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The elapsed time of each step, by its name. Steps that run side by side share it.
#[derive(Default)]
pub(super) struct StepTimes(Mutex<BTreeMap<&'static str, Duration>>);

impl StepTimes {
    /// Runs a step and notes its time, also if it fails.
    pub(super) fn measure<T>(&self, name: &'static str, step: impl FnOnce() -> T) -> T {
        let started = Instant::now();
        let result = step();
        self.add(name, started.elapsed());
        result
    }

    /// Returns a line for each step, the slowest first.
    pub(super) fn table(&self) -> String {
        let mut steps = Vec::from_iter(self.lock().clone());
        steps.sort_by_key(|(_, time)| Reverse(*time));
        steps.iter().map(|(name, time)| format!("{:6} s  {name}\n", time.as_secs())).collect()
    }

    fn add(&self, name: &'static str, time: Duration) {
        *self.lock().entry(name).or_default() += time;
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<&'static str, Duration>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_of_one_name_are_added_and_the_slowest_comes_first() {
        let times = StepTimes::default();
        for (name, seconds) in [("build", 50), ("tests", 20), ("tests", 40)] {
            times.add(name, Duration::from_secs(seconds));
        }

        assert_eq!(times.table(), "    60 s  tests\n    50 s  build\n");
    }
}

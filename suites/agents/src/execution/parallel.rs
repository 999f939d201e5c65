//! Shares out the tasks of built-in and external agents among threads, while the calling thread reports progress.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use fencelab_base::parallel::run_with_progress;
use fencelab_base::sync::lock;

use crate::execution::stop::StopHandle;

/// Works through two queues until they are empty or `stop` is requested.
///
/// The tasks of external agents, which mostly sleep, get `width` threads. Those of built-in agents get one
/// thread, or all processors if there are no others. `on_progress` receives the share of tasks that have
/// ended, from 0 to 1.
pub(crate) fn run_queues<T: Send>(
    builtin: Vec<T>,
    external: Vec<T>,
    width: usize,
    stop: &StopHandle,
    work: &(dyn Fn(T) + Sync),
    on_progress: &mut dyn FnMut(f64),
) {
    let task_count = (builtin.len() + external.len()).max(1);
    let builtin = Mutex::new(VecDeque::from(builtin));
    let external = Mutex::new(VecDeque::from(external));
    let ended = AtomicUsize::new(0);
    let drain = |queue: &Mutex<VecDeque<T>>| {
        while !stop.is_requested() {
            let next = lock(queue).pop_front();
            let Some(task) = next else { return };
            work(task);
            ended.fetch_add(1, Ordering::Relaxed);
        }
    };
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let mut jobs: Vec<Box<dyn FnOnce() + Send + '_>> = Vec::new();
    let builtin_threads = if lock(&external).is_empty() { cores } else { 1 };
    for _ in 0..builtin_threads {
        jobs.push(Box::new(|| drain(&builtin)));
    }
    for _ in 0..width.min(task_count) {
        jobs.push(Box::new(|| drain(&external)));
    }
    run_with_progress(jobs, &mut || on_progress(ended.load(Ordering::Relaxed) as f64 / task_count as f64));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_queues_are_worked_off() {
        let seen = Mutex::new(Vec::new());
        let mut share = 0.0;
        let work = |task| lock(&seen).push(task);
        run_queues(vec![1, 2], vec![3, 4, 5], 2, &StopHandle::default(), &work, &mut |now| share = now);
        let mut seen = lock(&seen).clone();
        seen.sort_unstable();
        assert_eq!((seen, share), (vec![1, 2, 3, 4, 5], 1.0));
    }
}

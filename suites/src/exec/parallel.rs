//! Runs work on several threads, while the calling thread reports progress.

use std::collections::VecDeque;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::exec::stop::Stop;

/// The time between two progress reports.
const BEAT: Duration = Duration::from_millis(200);

/// Runs each job on a thread of its own, and returns when all have ended. Meanwhile, and once at the end, it
/// calls `on_progress` on this thread.
pub(crate) fn in_parallel(jobs: Vec<Box<dyn FnOnce() + Send + '_>>, on_progress: &mut dyn FnMut()) {
    std::thread::scope(|scope| {
        let (alive, ended) = channel::<()>();
        for job in jobs {
            let alive = alive.clone();
            scope.spawn(move || {
                // The sender is dropped when the job ends, even by a panic.
                let _alive = alive;
                job();
            });
        }
        drop(alive);
        while ended.recv_timeout(BEAT) == Err(RecvTimeoutError::Timeout) {
            on_progress();
        }
    });
    on_progress();
}

/// Works through two queues until they are empty or `stop` is requested.
///
/// The tasks of external agents, which mostly sleep, get `width` threads. Those of built-in agents get one
/// thread, or all processors if there are no others. `on_progress` receives the share of tasks that have
/// begun, from 0 to 1.
pub(crate) fn share_out<T: Send>(
    builtin: Vec<T>,
    external: Vec<T>,
    width: usize,
    stop: &Stop,
    work: &(dyn Fn(T) + Sync),
    on_progress: &mut dyn FnMut(f64),
) {
    let all = (builtin.len() + external.len()).max(1);
    let builtin = Mutex::new(VecDeque::from(builtin));
    let external = Mutex::new(VecDeque::from(external));
    let drain = |queue: &Mutex<VecDeque<T>>| {
        while !stop.is_asked() {
            let next = lock(queue).pop_front();
            match next {
                Some(task) => work(task),
                None => return,
            }
        }
    };
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let mut jobs: Vec<Box<dyn FnOnce() + Send + '_>> = Vec::new();
    for _ in 0..if lock(&external).is_empty() { cores } else { 1 } {
        jobs.push(Box::new(|| drain(&builtin)));
    }
    for _ in 0..width.min(all) {
        jobs.push(Box::new(|| drain(&external)));
    }
    in_parallel(jobs, &mut || {
        let left = lock(&builtin).len() + lock(&external).len();
        on_progress(1.0 - left as f64 / all as f64);
    });
}

/// Locks a mutex, even if it is poisoned. The data behind this crate's mutexes is consistent after every
/// single step.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_queues_are_worked_off() {
        let seen = Mutex::new(Vec::new());
        let mut share = 0.0;
        let work = |task| lock(&seen).push(task);
        share_out(vec![1, 2], vec![3, 4, 5], 2, &Stop::default(), &work, &mut |now| share = now);
        let mut seen = lock(&seen).clone();
        seen.sort_unstable();
        assert_eq!((seen, share), (vec![1, 2, 3, 4, 5], 1.0));
    }

    #[test]
    fn all_lanes_end_before_it_returns() {
        let sum = Mutex::new(0);
        let sum = &sum;
        let jobs: Vec<Box<dyn FnOnce() + Send + '_>> =
            (1..=10).map(|n| Box::new(move || *lock(sum) += n) as Box<dyn FnOnce() + Send>).collect();
        let mut told = 0;
        in_parallel(jobs, &mut || told += 1);
        assert_eq!(*lock(sum), 55);
        assert!(told >= 1);
        in_parallel(Vec::new(), &mut || {});
    }
}

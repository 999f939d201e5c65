//! A semaphore for work that mostly waits for other processes.

use std::sync::{Condvar, Mutex, PoisonError};

use fencelab_base::sync::lock;

/// A counting semaphore, which limits the number of threads that do some work at the same time.
pub struct Semaphore {
    permits: usize,
    running: Mutex<usize>,
    has_room: Condvar,
}

/// A permit that is returned when it is dropped, so that a panic does not block the other threads.
struct SemaphorePermit<'a>(&'a Semaphore);

impl Drop for SemaphorePermit<'_> {
    fn drop(&mut self) {
        *lock(&self.0.running) -= 1;
        self.0.has_room.notify_one();
    }
}

impl Semaphore {
    /// Creates a semaphore that lets `permits` threads work at the same time.
    #[must_use]
    pub fn new(permits: usize) -> Self {
        Self { permits, running: Mutex::new(0), has_room: Condvar::new() }
    }

    /// Returns the number of threads that may work at the same time.
    #[must_use]
    pub fn permits(&self) -> usize {
        self.permits
    }

    /// Waits until there is room, and then does the work.
    pub fn run<R>(&self, work: impl FnOnce() -> R) -> R {
        let running = lock(&self.running);
        let running = self.has_room.wait_while(running, |running| *running >= self.permits);
        *running.unwrap_or_else(PoisonError::into_inner) += 1;
        let _permit = SemaphorePermit(self);
        work()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

    use super::*;

    #[test]
    fn a_limit_is_reached_but_not_exceeded() {
        let limit = Semaphore::new(3);
        let all_places_taken = Barrier::new(3);
        let running = AtomicUsize::new(0);
        let seen = fencelab_base::parallel::map(300, 0..300, |_| {
            limit.run(|| {
                let seen = running.fetch_add(1, SeqCst) + 1;
                all_places_taken.wait();
                std::thread::yield_now();
                running.fetch_sub(1, SeqCst);
                seen
            })
        });
        assert_eq!(seen.into_iter().max(), Some(3));
    }
}

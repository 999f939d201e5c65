//! Time as seconds since 1970. Other processes can read it from files, and within one process it never jumps.
//!
//! Tests run the whole lab on the virtual clock of `fencelab-clock`, so nothing here can shorten a wait. That
//! clock governs neither the timeout of a socket nor a wait for a file lock, so this crate uses none.

use std::os::fd::BorrowedFd;
use std::pin::pin;
use std::sync::{Arc, LazyLock};
use std::task::{Context, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant, SystemTime};

use fencelab_suites::StopHandle;
use nix::poll::{PollFd, PollFlags, ppoll};

pub(crate) const HOUR: f64 = 3600.0;

/// Returns the current time.
pub(crate) fn now() -> f64 {
    static START: LazyLock<(Instant, Duration)> =
        LazyLock::new(|| (Instant::now(), SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()));
    let (start_instant, start_since_epoch) = *START;
    (start_since_epoch + start_instant.elapsed()).as_secs_f64()
}

/// Converts seconds to a duration. Negative values become zero.
pub(crate) fn to_duration(seconds: f64) -> Duration {
    Duration::try_from_secs_f64(seconds).unwrap_or_default()
}

/// Waits until `time`, and returns whether it was reached without an interruption.
pub(crate) fn wait_until(time: f64, stop: &StopHandle) -> bool {
    let waker = thread_waker(thread::current());
    let mut interruption = pin!(stop.wait());
    while now() < time && interruption.as_mut().poll(&mut Context::from_waker(&waker)).is_pending() {
        thread::park_timeout(to_duration((time - now()).min(HOUR)));
    }
    !stop.is_requested()
}

/// Waits until one of the descriptors can be read, and returns whether one can. A signal ends the wait early.
pub(crate) fn wait_for_input<const N: usize>(descriptors: [BorrowedFd<'_>; N], limit: Duration) -> bool {
    let mut descriptors = descriptors.map(|descriptor| PollFd::new(descriptor, PollFlags::POLLIN));
    ppoll(&mut descriptors, Some(limit.into()), None).is_ok_and(|ready| ready > 0)
}

/// Returns a waker that unparks a thread.
pub(crate) fn thread_waker(thread: Thread) -> Waker {
    Waker::from(Arc::new(ThreadWaker(thread)))
}

struct ThreadWaker(Thread);

impl Wake for ThreadWaker {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

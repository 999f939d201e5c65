//! Waits for sockets, by timeouts, by `poll`, or in a busy loop.

use std::os::fd::BorrowedFd;
use std::time::Duration;

use quanta::Instant;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::net::sockopt::{Timeout, set_socket_timeout};

use super::Error;

/// The cached timeout of a socket. It is set only when it changes, so a wait takes one system call.
#[derive(Debug)]
pub(super) struct SocketTimeout {
    of: Timeout,
    set: Option<Duration>,
}

/// The shortest wait that uses a socket timeout, because the kernel counts those in ticks of several
/// milliseconds.
pub(super) const SHORT: Duration = Duration::from_millis(16);

/// Rounds a wait of at least [`SHORT`] down to a power of two, so that the timeout seldom changes. The wait
/// ends early, and the caller repeats it.
pub(super) fn rounded(patience: Duration) -> Duration {
    let millis = u64::try_from(patience.as_millis()).unwrap_or(u64::MAX);
    Duration::from_millis(1 << millis.ilog2().min(10))
}

impl SocketTimeout {
    /// Creates the timeout for `recv`.
    pub(super) fn receiving() -> Self {
        Self { of: Timeout::Recv, set: None }
    }

    /// Creates the timeout for `send`.
    pub(super) fn sending() -> Self {
        Self { of: Timeout::Send, set: None }
    }

    /// Sets the timeout of the socket.
    pub(super) fn set(&mut self, socket: BorrowedFd<'_>, patience: Duration) -> Result<(), Error> {
        if self.set == Some(patience) {
            return Ok(());
        }
        set_socket_timeout(socket, self.of, Some(patience)).map_err(Error::system("a socket's patience"))?;
        self.set = Some(patience);
        Ok(())
    }
}

/// Waits until one of the sockets is ready, for at most `patience`. Returns whether one is.
pub(super) fn for_any(sockets: &mut [PollFd<'_>], patience: Duration) -> Result<bool, Error> {
    let patience = Timespec::try_from(patience).unwrap_or(Timespec { tv_sec: 1, tv_nsec: 0 });
    match poll(sockets, Some(&patience)) {
        Ok(ready) => Ok(ready > 0),
        Err(Errno::INTR) => Ok(false),
        Err(error) => Err(Error::system("poll")(error)),
    }
}

/// Returns the poll entry that waits for a socket to be readable.
pub(super) fn readable<'a, F: std::os::fd::AsFd>(socket: &'a F) -> PollFd<'a> {
    PollFd::new(socket, PollFlags::IN)
}

/// The number of polls of a socket after which the clock is read. They take some tens of microseconds.
pub(super) const LOOKS_AT_SOCKETS: u32 = 64;

/// The time of unsuccessful polling after which the node yields the processor between polls. Whatever
/// delivers the message may need it, such as the kernel's threads on a single processor. Yielding takes a
/// system call, so it is not done from the start.
pub(super) const YIELDS: Duration = Duration::from_millis(2);

/// Polls until there is a result or `patience` is over. The clock is read only after every `looks` polls,
/// because on some machines that takes a system call while a poll does not. After `yields`, the processor is
/// yielded in between.
pub(super) fn polled<T>(
    patience: Duration,
    looks: u32,
    yields: Duration,
    mut look: impl FnMut() -> Result<Option<T>, Error>,
) -> Result<Option<T>, Error> {
    let mut start = None;
    loop {
        for _ in 0..looks {
            if let Some(found) = look()? {
                return Ok(Some(found));
            }
        }
        let looked = start.get_or_insert_with(Instant::now).elapsed();
        if looked >= patience {
            return Ok(None);
        }
        if looked >= yields {
            std::thread::yield_now();
        }
    }
}

//! Completion queues, in which the device reports finished work, and the channel that signals them.
//!
//! To sleep, a thread first arms a queue. The next completion then puts one event on the channel, which wakes
//! the thread. After the event has been taken, the queue must be armed again.

use std::os::fd::BorrowedFd;
use std::ptr::NonNull;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;

use super::device::DeviceContext;
use super::{failed, ffi, nonblocking};
use crate::transport::Error;

/// The number of completions that are fetched at once. Each poll clears an array of this size.
const BATCH: usize = 8;
/// How many events are acknowledged at once: each acknowledgement takes a lock (ibv_get_cq_event(3)).
const ACKNOWLEDGED_AT_ONCE: u32 = 64;

/// A completion channel, which wakes a thread that waits for completion queues.
pub(super) struct CompletionChannel {
    channel: NonNull<ffi::ibv_comp_channel>,
    context: Arc<DeviceContext>,
}

// SAFETY: libibverbs locks what it shares: every call may be made from any thread.
unsafe impl Send for CompletionChannel {}
// SAFETY: as above; nothing here is changed after it was made.
unsafe impl Sync for CompletionChannel {}

impl CompletionChannel {
    pub(super) fn new(context: &Arc<DeviceContext>) -> Result<Arc<Self>, Error> {
        // SAFETY: the device is open, and held by what is made here.
        let channel = NonNull::new(unsafe { ffi::ibv_create_comp_channel(context.as_ptr()) })
            .ok_or_else(|| failed("a completion channel"))?;
        let channel = Self { channel, context: Arc::clone(context) };
        nonblocking(channel.descriptor())?;
        Ok(Arc::new(channel))
    }

    /// Returns the descriptor that is readable when there is an event.
    pub(super) fn descriptor(&self) -> BorrowedFd<'_> {
        // SAFETY: the descriptor is open as long as the channel is.
        unsafe { BorrowedFd::borrow_raw(self.channel.as_ref().fd) }
    }

    /// Sleeps until there is an event, another descriptor is readable, or `timeout` is over. Returns false
    /// on a timeout.
    ///
    /// # Errors
    /// The device is gone. Its descriptors are then always ready, so further waiting would be a busy loop.
    pub(super) fn wait(&self, others: &[BorrowedFd<'_>], timeout: Duration) -> Result<bool, Error> {
        let mut awaited: Vec<_> = [self.descriptor(), self.context.events()]
            .into_iter()
            .chain(others.iter().copied())
            .map(|descriptor| PollFd::from_borrowed_fd(descriptor, PollFlags::IN))
            .collect();
        let timeout = Timespec::try_from(timeout).unwrap_or(Timespec { tv_sec: 1, tv_nsec: 0 });
        match poll(&mut awaited, Some(&timeout)) {
            Ok(0) => return Ok(false),
            Err(Errno::INTR) => return Ok(true),
            Ok(_) => {}
            Err(error) => return Err(Error::system("poll")(error)),
        }
        let dead = PollFlags::ERR | PollFlags::HUP | PollFlags::NVAL;
        // The first two descriptors belong to the device: its channel, and its asynchronous events.
        if awaited.iter().take(2).any(|descriptor| descriptor.revents().intersects(dead)) {
            return Err(Error::NoDevice(format!("{} was removed", self.context.name)));
        }
        if awaited.get(1).is_some_and(|device| device.revents().contains(PollFlags::IN)) {
            self.check_device()?;
        }
        Ok(true)
    }

    /// Reads the asynchronous events of the device.
    pub(super) fn check_device(&self) -> Result<(), Error> {
        while let Some(event) = self.context.take_event() {
            tracing::warn!(device = self.context.name, event, "the device reported an event");
            if event == ffi::IBV_EVENT_DEVICE_FATAL {
                return Err(Error::NoDevice(format!("{} has failed", self.context.name)));
            }
        }
        Ok(())
    }

    /// Takes an event if there is one, and returns its queue.
    fn take(&self) -> Option<*mut ffi::ibv_cq> {
        let mut queue = std::ptr::null_mut();
        let mut queue_context = std::ptr::null_mut();
        // SAFETY: the channel does not block; both pointers are ours to be written.
        let taken =
            unsafe { ffi::ibv_get_cq_event(self.channel.as_ptr(), &raw mut queue, &raw mut queue_context) };
        (taken == 0).then_some(queue)
    }

    /// Takes all events, and passes each to its queue. A queue that is not armed has none, which saves a
    /// system call.
    pub(super) fn take_all(&self, queues: &[&CompletionQueue]) {
        while queues.iter().any(|queue| queue.is_armed.load(Ordering::Relaxed)) {
            let Some(signaled) = self.take() else { return };
            for queue in queues.iter().filter(|queue| queue.queue.as_ptr() == signaled) {
                queue.note_event();
            }
        }
    }
}

impl Drop for CompletionChannel {
    fn drop(&mut self) {
        // SAFETY: it was made, and its queues hold an `Arc` of it: none is left.
        unsafe { ffi::ibv_destroy_comp_channel(self.channel.as_ptr()) };
    }
}

/// A completed work request.
#[derive(Clone, Copy, Debug)]
pub(super) struct WorkCompletion {
    /// The identifier of the work request.
    pub(super) ticket: u64,
    /// One of `ibv_wc_status`; 0 is success.
    pub(super) status: u32,
    /// For a receive, the number of bytes.
    pub(super) bytes: usize,
    /// For a received datagram, the queue pair that sent it.
    pub(super) sender: u32,
    /// For a receive, its immediate data.
    pub(super) immediate: Option<u32>,
}

/// A completion queue.
pub(super) struct CompletionQueue {
    queue: NonNull<ffi::ibv_cq>,
    /// Events that were taken and not acknowledged.
    unacknowledged: AtomicU32,
    is_armed: std::sync::atomic::AtomicBool,
    _channel: Arc<CompletionChannel>,
}

// SAFETY: libibverbs locks what it shares: every call may be made from any thread.
unsafe impl Send for CompletionQueue {}
// SAFETY: as above; what is changed here is atomic.
unsafe impl Sync for CompletionQueue {}

impl CompletionQueue {
    pub(super) fn new(channel: &Arc<CompletionChannel>, entries: usize) -> Result<Arc<Self>, Error> {
        let capacity = i32::try_from(entries).map_err(|_| Error::Unfit(format!("{entries} completions")))?;
        // SAFETY: device and channel are open, and held by what is made here; no pointer of ours goes with it.
        let queue = unsafe {
            ffi::ibv_create_cq(
                channel.context.as_ptr(),
                capacity,
                std::ptr::null_mut(),
                channel.channel.as_ptr(),
                0,
            )
        };
        let queue = NonNull::new(queue).ok_or_else(|| failed(format!("a queue of {entries} completions")))?;
        let (unacknowledged, is_armed) = Default::default();
        Ok(Arc::new(Self { queue, unacknowledged, is_armed, _channel: Arc::clone(channel) }))
    }

    pub(super) fn as_ptr(&self) -> *mut ffi::ibv_cq {
        self.queue.as_ptr()
    }

    /// Passes up to one batch of completions to `on_completion`, and returns their number.
    pub(super) fn poll(&self, mut on_completion: impl FnMut(WorkCompletion)) -> Result<usize, Error> {
        // SAFETY: all zeros are valid for integers.
        let mut entries: [ffi::ibv_wc; BATCH] = unsafe { std::mem::zeroed() };
        // SAFETY: the array has as many entries as are asked for.
        let count = unsafe { ffi::ibv_poll_cq(self.as_ptr(), BATCH as i32, entries.as_mut_ptr()) };
        let count = usize::try_from(count)
            .map_err(|_| Error::system("a completion queue")(std::io::Error::other("it is broken")))?;
        for entry in entries.iter().take(count) {
            let with_immediate = entry.wc_flags & ffi::IBV_WC_WITH_IMM != 0;
            let immediate = u32::from_be(entry.imm_data);
            on_completion(WorkCompletion {
                ticket: entry.wr_id,
                status: entry.status,
                bytes: usize::try_from(entry.byte_len).unwrap_or(0),
                sender: entry.src_qp,
                immediate: with_immediate.then_some(immediate),
            });
        }
        Ok(count)
    }

    /// Requests an event for the next completion. Earlier completions cause none, so the caller must poll
    /// once more before it sleeps.
    ///
    /// Returns false if the queue was armed already.
    pub(super) fn arm(&self) -> Result<bool, Error> {
        if self.is_armed.swap(true, Ordering::Relaxed) {
            return Ok(false);
        }
        // SAFETY: the queue is open.
        match unsafe { ffi::ibv_req_notify_cq(self.as_ptr(), 0) } {
            0 => Ok(true),
            error => Err(super::refused("to be woken", error)),
        }
    }

    fn note_event(&self) {
        self.is_armed.store(false, Ordering::Relaxed);
        if self.unacknowledged.fetch_add(1, Ordering::Relaxed) + 1 >= ACKNOWLEDGED_AT_ONCE {
            self.acknowledge();
        }
    }

    fn acknowledge(&self) {
        let events = self.unacknowledged.swap(0, Ordering::Relaxed);
        if events > 0 {
            // SAFETY: this number of events was taken and not acknowledged.
            unsafe { ffi::ibv_ack_cq_events(self.as_ptr(), events) };
        }
    }
}

impl Drop for CompletionQueue {
    /// Acknowledges all events first, because destroying the queue waits for that.
    fn drop(&mut self) {
        self.acknowledge();
        // SAFETY: it was made, and its queue pairs hold an `Arc` of it: none is left.
        unsafe { ffi::ibv_destroy_cq(self.as_ptr()) };
    }
}

/// Returns the meaning of the status of a failed completion (ibv_poll_cq(3)).
pub(super) fn describe_status(status: u32) -> &'static str {
    match status {
        ffi::IBV_WC_RETRY_EXC_ERR => "it does not answer",
        ffi::IBV_WC_RNR_RETRY_EXC_ERR => "it has no receive buffers",
        ffi::IBV_WC_WR_FLUSH_ERR => "its queue pair is in error",
        ffi::IBV_WC_LOC_LEN_ERR => "a message was too long",
        ffi::IBV_WC_REM_INV_REQ_ERR => "it rejected a request as invalid",
        ffi::IBV_WC_REM_OP_ERR | ffi::IBV_WC_REM_ACCESS_ERR => "it failed",
        ffi::IBV_WC_LOC_PROT_ERR | ffi::IBV_WC_LOC_QP_OP_ERR => "a work request was invalid",
        _ => "the device refused",
    }
}

//! Sends the messages of a node's load to its corosync, from the main loop or from a thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;

use crate::load::{MessageSource, RingLoad};
use crate::measure;
use crate::transport::{Error, WaitMode};

use super::group::CpgMember;
use super::message::{self, LoadHeader};

/// The number of messages that are sent at once, so that the node also gets to receive.
const BATCH_MESSAGES: usize = 64;

/// The messages that a node has yet to send.
struct SendQueue {
    source: MessageSource,
    /// The offset from this machine's clock to that of the first node, in nanoseconds.
    clock_offset: i64,
    /// The number of messages sent so far.
    sent_count: u64,
    /// The message that corosync has refused.
    refused: Option<Vec<u8>>,
}

impl SendQueue {
    /// Sends the messages that are due. Returns whether corosync accepted all of them.
    fn send_due(&mut self, group: &CpgMember) -> Result<bool, Error> {
        for _ in 0..BATCH_MESSAGES {
            let message = match self.refused.take() {
                Some(message) => message,
                None => {
                    let Some((due, bytes)) = self.source.next(measure::now(), 0) else { return Ok(true) };
                    let mut message = Vec::with_capacity(bytes);
                    let due = due.saturating_add_signed(self.clock_offset);
                    message::write(&mut message, LoadHeader { number: self.sent_count, due }, bytes);
                    self.sent_count += 1;
                    message
                }
            };
            if !group.send(&message)? {
                self.refused = Some(message);
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// The thread from which the messages are sent.
enum SendingThread {
    /// The main loop sends them between receives.
    MainLoop(Box<SendQueue>),
    /// A thread of their own sends them in a busy loop, as cpgbench does, until it is stopped.
    Dedicated(JoinHandle<Result<Box<SendQueue>, Error>>),
    /// Sending has ended.
    Ended,
}

/// The sending side of a node's load.
pub(super) struct LoadSender {
    waiting: WaitMode,
    sending_thread: SendingThread,
    is_over: Arc<AtomicBool>,
}

impl LoadSender {
    pub(super) fn new(load: &RingLoad, waiting: WaitMode) -> Self {
        let queue = SendQueue {
            source: MessageSource::new(load),
            clock_offset: load.clock,
            sent_count: 0,
            refused: None,
        };
        Self { waiting, sending_thread: SendingThread::MainLoop(Box::new(queue)), is_over: Arc::default() }
    }

    /// Starts the load at this time, in nanoseconds of this machine's clock. A node that polls hands its queue to a
    /// thread, and one that waits for events keeps sending from the main loop.
    pub(super) fn begin(&mut self, at: u64, group: &Arc<CpgMember>) {
        let SendingThread::MainLoop(queue) = &mut self.sending_thread else { return };
        queue.source.begin(at);
        // A node that sends nothing needs no thread.
        if self.waiting == WaitMode::Events || queue.source.is_silent() {
            return;
        }
        let SendingThread::MainLoop(mut queue) =
            std::mem::replace(&mut self.sending_thread, SendingThread::Ended)
        else {
            return;
        };
        let group = Arc::clone(group);
        let is_over = Arc::clone(&self.is_over);
        self.sending_thread = SendingThread::Dedicated(std::thread::spawn(move || {
            while !is_over.load(Ordering::Relaxed) {
                queue.send_due(&group)?;
            }
            Ok(queue)
        }));
    }

    /// Sends the messages that are due, unless a thread does. Returns whether corosync accepted all of them.
    ///
    /// # Errors
    /// corosync failed.
    pub(super) fn send_due(&mut self, group: &CpgMember) -> Result<bool, Error> {
        match &mut self.sending_thread {
            SendingThread::MainLoop(queue) => queue.send_due(group),
            SendingThread::Dedicated(_) | SendingThread::Ended => Ok(true),
        }
    }

    /// Returns when the next message is due, or `None` if that is unknown or a thread sends.
    pub(super) fn next_due(&self) -> Option<u64> {
        match &self.sending_thread {
            SendingThread::MainLoop(queue) => queue.source.next_due(),
            SendingThread::Dedicated(_) | SendingThread::Ended => None,
        }
    }

    /// Stops sending, and returns the number of messages that were due and not sent.
    ///
    /// # Errors
    /// corosync failed.
    pub(super) fn end(&mut self) -> Result<u64, Error> {
        self.is_over.store(true, Ordering::Relaxed);
        let queue = match std::mem::replace(&mut self.sending_thread, SendingThread::Ended) {
            SendingThread::MainLoop(queue) => queue,
            SendingThread::Dedicated(thread) => {
                thread.join().map_err(|_| Error::Unfit("the sending thread failed".to_owned()))??
            }
            SendingThread::Ended => return Ok(0),
        };
        Ok(queue.source.backlog(measure::now()) + u64::from(queue.refused.is_some()))
    }
}

impl Drop for LoadSender {
    fn drop(&mut self) {
        // An error no longer matters at this point.
        let _ = self.end();
    }
}

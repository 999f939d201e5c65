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
const AT_ONCE: usize = 64;

/// The messages that a node has yet to send.
struct SendQueue {
    source: MessageSource,
    /// The offset from this machine's clock to that of the first node, in nanoseconds.
    clock: i64,
    /// The number of messages sent so far.
    sent_count: u64,
    /// The message that corosync has refused.
    kept: Option<Vec<u8>>,
}

impl SendQueue {
    /// Sends the messages that are due. Returns whether corosync accepted all of them.
    fn send_due(&mut self, group: &CpgMember) -> Result<bool, Error> {
        for _ in 0..AT_ONCE {
            let message = match self.kept.take() {
                Some(message) => message,
                None => {
                    let Some((due, bytes)) = self.source.next(measure::now(), 0) else { return Ok(true) };
                    let mut message = Vec::with_capacity(bytes);
                    let born = due.saturating_add_signed(self.clock);
                    message::write(&mut message, LoadHeader { number: self.sent_count, born }, bytes);
                    self.sent_count += 1;
                    message
                }
            };
            if !group.send(&message)? {
                self.kept = Some(message);
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// The thread from which the messages are sent.
enum SendingThread {
    /// The main loop sends them between receives.
    Here(Box<SendQueue>),
    /// A thread of their own sends them in a busy loop, as cpgbench does, until it is stopped.
    Apart(JoinHandle<Result<Box<SendQueue>, Error>>),
    /// Sending has ended.
    Nowhere,
}

/// The sending side of a node's load.
pub(super) struct LoadSender {
    waiting: WaitMode,
    place: SendingThread,
    is_over: Arc<AtomicBool>,
}

impl LoadSender {
    pub(super) fn new(load: &RingLoad, waiting: WaitMode) -> Self {
        let speaker =
            SendQueue { source: MessageSource::new(load), clock: load.clock, sent_count: 0, kept: None };
        Self { waiting, place: SendingThread::Here(Box::new(speaker)), is_over: Arc::default() }
    }

    /// Starts the load at this time, in nanoseconds of this machine's clock.
    pub(super) fn begin(&mut self, at: u64, group: &Arc<CpgMember>) {
        let SendingThread::Here(speaker) = &mut self.place else { return };
        speaker.source.begin(at);
        // A node that sends nothing needs no thread.
        if self.waiting == WaitMode::Events || speaker.source.is_silent() {
            return;
        }
        let SendingThread::Here(mut speaker) = std::mem::replace(&mut self.place, SendingThread::Nowhere)
        else {
            return;
        };
        let group = Arc::clone(group);
        let is_over = Arc::clone(&self.is_over);
        self.place = SendingThread::Apart(std::thread::spawn(move || {
            while !is_over.load(Ordering::Relaxed) {
                speaker.send_due(&group)?;
            }
            Ok(speaker)
        }));
    }

    /// Sends the messages that are due, unless a thread does. Returns whether corosync accepted all of them.
    ///
    /// # Errors
    /// corosync failed.
    pub(super) fn send_due(&mut self, group: &CpgMember) -> Result<bool, Error> {
        match &mut self.place {
            SendingThread::Here(speaker) => speaker.send_due(group),
            SendingThread::Apart(_) | SendingThread::Nowhere => Ok(true),
        }
    }

    /// Returns when the next message is due, or `None` if that is unknown or a thread sends.
    pub(super) fn next_due(&self) -> Option<u64> {
        match &self.place {
            SendingThread::Here(speaker) => speaker.source.next_due(),
            SendingThread::Apart(_) | SendingThread::Nowhere => None,
        }
    }

    /// Stops sending, and returns the number of messages that were due and not sent.
    ///
    /// # Errors
    /// corosync failed.
    pub(super) fn end(&mut self) -> Result<u64, Error> {
        self.is_over.store(true, Ordering::Relaxed);
        let speaker = match std::mem::replace(&mut self.place, SendingThread::Nowhere) {
            SendingThread::Here(speaker) => speaker,
            SendingThread::Apart(thread) => {
                thread.join().map_err(|_| Error::Unfit("the thread that speaks has failed".to_owned()))??
            }
            SendingThread::Nowhere => return Ok(0),
        };
        Ok(speaker.source.backlog(measure::now()) + u64::from(speaker.kept.is_some()))
    }
}

impl Drop for LoadSender {
    fn drop(&mut self) {
        // An error no longer matters at this point.
        let _ = self.end();
    }
}

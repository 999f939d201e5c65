//! Sends the messages of a node's load to its corosync, from the main loop or from a thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;

use crate::load::{RingLoad, Source};
use crate::measure;
use crate::transport::{Error, Waiting};

use super::group::Group;
use super::message::{self, Header};

/// The number of messages that are sent at once, so that the node also gets to receive.
const AT_ONCE: usize = 64;

/// The messages that a node has yet to send.
struct Speaker {
    source: Source,
    /// The offset from this machine's clock to that of the first node, in nanoseconds.
    clock: i64,
    /// The number of messages sent so far.
    said: u64,
    /// The message that corosync has refused.
    kept: Option<Vec<u8>>,
}

impl Speaker {
    /// Sends the messages that are due. Returns whether corosync accepted all of them.
    fn say(&mut self, group: &Group) -> Result<bool, Error> {
        for _ in 0..AT_ONCE {
            let message = match self.kept.take() {
                Some(message) => message,
                None => {
                    let Some((due, bytes)) = self.source.next(measure::now(), 0) else { return Ok(true) };
                    let mut message = Vec::with_capacity(bytes);
                    let born = due.saturating_add_signed(self.clock);
                    message::write(&mut message, Header { number: self.said, born }, bytes);
                    self.said += 1;
                    message
                }
            };
            if !group.say(&message)? {
                self.kept = Some(message);
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// The thread from which the messages are sent.
enum Place {
    /// The main loop sends them between receives.
    Here(Box<Speaker>),
    /// A thread of their own sends them in a busy loop, as cpgbench does, until it is stopped.
    Apart(JoinHandle<Result<Box<Speaker>, Error>>),
    /// Sending has ended.
    Nowhere,
}

/// The sending side of a node's load.
pub(super) struct Voice {
    waiting: Waiting,
    place: Place,
    is_over: Arc<AtomicBool>,
}

impl Voice {
    pub(super) fn new(load: &RingLoad, waiting: Waiting) -> Self {
        let speaker = Speaker { source: Source::new(load), clock: load.clock, said: 0, kept: None };
        Self { waiting, place: Place::Here(Box::new(speaker)), is_over: Arc::default() }
    }

    /// Starts the load at this time, in nanoseconds of this machine's clock.
    pub(super) fn begin(&mut self, at: u64, group: &Arc<Group>) {
        let Place::Here(speaker) = &mut self.place else { return };
        speaker.source.begin(at);
        // A node that sends nothing needs no thread.
        if self.waiting == Waiting::Events || speaker.source.is_silent() {
            return;
        }
        let Place::Here(mut speaker) = std::mem::replace(&mut self.place, Place::Nowhere) else { return };
        let group = Arc::clone(group);
        let is_over = Arc::clone(&self.is_over);
        self.place = Place::Apart(std::thread::spawn(move || {
            while !is_over.load(Ordering::Relaxed) {
                speaker.say(&group)?;
            }
            Ok(speaker)
        }));
    }

    /// Sends the messages that are due, unless a thread does. Returns whether corosync accepted all of them.
    ///
    /// # Errors
    /// corosync failed.
    pub(super) fn say(&mut self, group: &Group) -> Result<bool, Error> {
        match &mut self.place {
            Place::Here(speaker) => speaker.say(group),
            Place::Apart(_) | Place::Nowhere => Ok(true),
        }
    }

    /// Returns when the next message is due, or `None` if that is unknown or a thread sends.
    pub(super) fn next_due(&self) -> Option<u64> {
        match &self.place {
            Place::Here(speaker) => speaker.source.next_due(),
            Place::Apart(_) | Place::Nowhere => None,
        }
    }

    /// Stops sending, and returns the number of messages that were due and not sent.
    ///
    /// # Errors
    /// corosync failed.
    pub(super) fn end(&mut self) -> Result<u64, Error> {
        self.is_over.store(true, Ordering::Relaxed);
        let speaker = match std::mem::replace(&mut self.place, Place::Nowhere) {
            Place::Here(speaker) => speaker,
            Place::Apart(thread) => {
                thread.join().map_err(|_| Error::Unfit("the thread that speaks has failed".to_owned()))??
            }
            Place::Nowhere => return Ok(0),
        };
        Ok(speaker.source.behind(measure::now()) + u64::from(speaker.kept.is_some()))
    }
}

impl Drop for Voice {
    fn drop(&mut self) {
        // An error no longer matters at this point.
        let _ = self.end();
    }
}

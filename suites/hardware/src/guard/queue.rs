//! A channel whose receiver can wait for a message and for a socket at once.

use std::io::{self, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::UnixStream;
use std::sync::mpsc;
use std::time::Duration;

use crate::clock;

/// The longest time for which the receiver sleeps.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The sending end. Dropping it wakes the receiver too.
pub(super) struct QueueSender<T> {
    messages: mpsc::Sender<T>,
    /// It is dropped last, so that the receiver finds the channel closed when it wakes.
    bell: UnixStream,
}

/// The receiving end.
pub(super) struct QueueReceiver<T> {
    pub(super) messages: mpsc::Receiver<T>,
    bell: UnixStream,
}

pub(super) fn channel<T>() -> io::Result<(QueueSender<T>, QueueReceiver<T>)> {
    let (sender, receiver) = mpsc::channel();
    let (writer, reader) = UnixStream::pair()?;
    writer.set_nonblocking(true)?;
    reader.set_nonblocking(true)?;
    Ok((QueueSender { messages: sender, bell: writer }, QueueReceiver { messages: receiver, bell: reader }))
}

impl<T> QueueSender<T> {
    /// Sends a message, which is lost if the receiver is gone.
    pub(super) fn send(&self, message: T) {
        let _ = self.messages.send(message);
        // A socket that is full wakes the receiver already.
        let _ = (&self.bell).write(&[0]);
    }
}

impl<T> QueueReceiver<T> {
    /// Waits until there may be a message, or `socket` may be readable.
    pub(super) fn wait_with(&self, socket: BorrowedFd<'_>) {
        clock::wait_for_input([self.bell.as_fd(), socket], WAIT_MAX);
        let _ = (&self.bell).read(&mut [0; 64]);
    }
}

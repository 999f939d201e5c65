//! Frames messages on one TCP connection. Each message follows a prefix with its length, in four little-endian
//! bytes.
//!
//! Short messages pass through the inbox and the outbox, so that one system call moves many. Long ones go
//! directly between the socket and the caller's buffer where possible, which saves a copy.

use std::io::{IoSlice, IoSliceMut};
use std::net::{Shutdown, TcpStream};
use std::os::fd::AsFd;
use std::time::Duration;

use quanta::Instant;
use rustix::event::PollFlags;
use rustix::io::Errno;
use rustix::net::{RecvAncillaryBuffer, RecvFlags, SendAncillaryBuffer, SendFlags};

use super::MESSAGE_MAX;
use crate::transport::Error;
use crate::transport::wait::{self, SocketTimeout};

/// The most bytes that are queued for a node that does not read. Further messages are dropped, because a
/// stopped node must not stop the others.
const OUTBOX_MAX: usize = 8 << 20;
/// The number of bytes that are read at once.
const READ_BYTES: usize = 128 << 10;
/// The number of bytes above which a copy costs more than another system call.
const LONG_MESSAGE: usize = 8 << 10;
/// The number of parts that one `sendmsg` takes (`IOV_MAX`).
const IOV_MAX: usize = 1024;
/// The most bytes of a partly received message that are copied again for each further read.
const RECOPY_MAX: usize = 256 << 10;
/// The size of a length prefix.
const PREFIX_LENGTH: usize = 4;

/// A connection to one node, with its buffers.
pub(super) struct FramedConnection {
    pub(super) stream: TcpStream,
    pub(super) read_timeout: SocketTimeout,
    write_timeout: SocketTimeout,
    /// The bytes that were read. Those from `start` on have not been returned as a message yet.
    inbox: Vec<u8>,
    start: usize,
    /// The scratch buffer for reads that do not go directly to the caller's buffer.
    scratch: Vec<u8>,
    /// The bytes that the kernel has not accepted yet.
    pub(super) outbox: Vec<u8>,
    pub(super) is_open: bool,
    /// The retransmissions of the lost connections that this one replaces.
    pub(super) earlier_retransmits: Option<u64>,
}

impl FramedConnection {
    pub(super) fn new(stream: TcpStream) -> std::io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(None)?;
        // No buffer size is set, because that would end the kernel's tuning, and cap the buffer at `wmem_max`.
        let read_timeout = SocketTimeout::receiving();
        let write_timeout = SocketTimeout::sending();
        let inbox = Vec::with_capacity(READ_BYTES);
        let scratch = vec![0; READ_BYTES];
        let outbox = Vec::new();
        Ok(Self {
            stream,
            read_timeout,
            write_timeout,
            inbox,
            start: 0,
            scratch,
            outbox,
            is_open: true,
            earlier_retransmits: Some(0),
        })
    }

    /// Returns how many segments had to be sent again to this node, if that is known.
    pub(super) fn retransmits(&self) -> Option<u64> {
        Some(self.earlier_retransmits? + super::retransmits::needed(&self.stream)?)
    }

    /// Returns the next complete message among the bytes that were read.
    pub(super) fn take_message(&mut self, buffer: &mut [u8]) -> Result<Option<usize>, Error> {
        let read = self.inbox.get(self.start..).unwrap_or_default();
        let Some((length, rest)) = read.split_first_chunk::<PREFIX_LENGTH>() else { return Ok(None) };
        let length = parse_length(*length)?;
        let Some(message) = rest.get(..length) else { return Ok(None) };
        let bytes = length.min(buffer.len());
        if let (Some(slot), Some(part)) = (buffer.get_mut(..bytes), message.get(..bytes)) {
            slot.copy_from_slice(part);
        }
        self.start += PREFIX_LENGTH + length;
        if self.start == self.inbox.len() {
            self.inbox.clear();
            self.start = 0;
        }
        Ok(Some(bytes))
    }

    /// Reads from the socket, waiting as the flags say, and returns the length of the next message.
    ///
    /// The inbox must hold no complete message. If `buffer` is meant for long messages, the body is read
    /// directly into it. A message that stays incomplete is moved back to the inbox, and the result is `None`.
    pub(super) fn receive(&mut self, buffer: &mut [u8], flags: RecvFlags) -> Result<Option<usize>, Error> {
        self.inbox.drain(..self.start);
        self.start = 0;

        // The inbox may hold the start of a message: some or all of its length prefix, and then some of its body.
        let mut prefix = [0; PREFIX_LENGTH];
        let mut prefix_bytes = 0;
        for (slot, byte) in prefix.iter_mut().zip(&self.inbox) {
            *slot = *byte;
            prefix_bytes += 1;
        }
        let buffered_body = self.inbox.len() - prefix_bytes;
        // While the length is unknown, the read may fill the whole buffer, and so go beyond this message.
        let read_end = if prefix_bytes == PREFIX_LENGTH { parse_length(prefix)? } else { buffer.len() };
        if buffer.len() < LONG_MESSAGE || read_end > buffer.len() || buffered_body > RECOPY_MAX {
            return self.receive_via_inbox(buffer, flags);
        }

        // The start of the body is copied to the caller's buffer. One call then reads the rest of the prefix, and
        // the rest of the body after that start.
        if let (Some(slot), Some(part)) = (buffer.get_mut(..buffered_body), self.inbox.get(prefix_bytes..)) {
            slot.copy_from_slice(part);
        }
        let parts = &mut [
            IoSliceMut::new(prefix.get_mut(prefix_bytes..).unwrap_or_default()),
            IoSliceMut::new(buffer.get_mut(buffered_body..read_end).unwrap_or_default()),
        ];
        let result = recv_parts(&self.stream, parts, flags);
        let received = self.received_bytes(result)?;
        let new_prefix_bytes = received.min(PREFIX_LENGTH - prefix_bytes);
        if prefix_bytes + new_prefix_bytes < PREFIX_LENGTH {
            // Not even the prefix is complete.
            self.inbox.extend_from_slice(
                prefix.get(prefix_bytes..prefix_bytes + new_prefix_bytes).unwrap_or_default(),
            );
            return Ok(None);
        }

        let length = parse_length(prefix)?;
        let mut body_bytes = buffered_body + received - new_prefix_bytes;
        if received > 0 && body_bytes < length && length <= buffer.len() {
            // A message that fits is arriving, so a second call reads its rest. It waits if the first one could.
            let flags = if flags.contains(RecvFlags::DONTWAIT) { flags } else { RecvFlags::WAITALL };
            let rest = buffer.get_mut(body_bytes..length).unwrap_or_default();
            let result = recv(&self.stream, rest, flags);
            body_bytes += self.received_bytes(result)?;
        }

        // The inbox keeps the bytes after a complete message, or all of an incomplete one.
        let body = buffer.get(..body_bytes).unwrap_or_default();
        self.inbox.clear();
        if length <= body.len() {
            self.inbox.extend_from_slice(body.get(length..).unwrap_or_default());
            return Ok(Some(length));
        }
        self.inbox.extend_from_slice(&prefix);
        self.inbox.extend_from_slice(body);
        self.take_message(buffer)
    }

    /// Receives through the inbox. This is for messages that are short, do not fit the buffer, or would be
    /// copied too often.
    fn receive_via_inbox(&mut self, buffer: &mut [u8], flags: RecvFlags) -> Result<Option<usize>, Error> {
        let result = recv(&self.stream, &mut self.scratch, flags);
        let received = self.received_bytes(result)?;
        self.inbox.extend_from_slice(self.scratch.get(..received).unwrap_or_default());
        self.take_message(buffer)
    }

    /// Returns the number of bytes received, which is 0 if none arrived or the node is gone.
    fn received_bytes(&mut self, result: Result<usize, Errno>) -> Result<usize, Error> {
        match result {
            Ok(0) => self.close(),
            Ok(bytes) => return Ok(bytes),
            Err(Errno::AGAIN | Errno::INTR) => {}
            Err(Errno::CONNRESET | Errno::PIPE | Errno::TIMEDOUT | Errno::HOSTUNREACH) => self.close(),
            Err(error) => return Err(Error::system("reading from a node")(error)),
        }
        Ok(0)
    }

    /// Marks the connection as lost, and shuts it down, because the other end may not have noticed.
    pub(super) fn close(&mut self) {
        self.is_open = false;
        self.outbox.clear();
        let _ = self.stream.shutdown(Shutdown::Both);
    }

    /// Sends a message, and queues what the kernel does not accept. Returns false if the message was dropped.
    pub(super) fn send(&mut self, message: &[u8]) -> Result<bool, Error> {
        self.flush()?;
        let mut sent_bytes = 0;
        // A long message bypasses the outbox if nothing is queued before it.
        if self.is_quiet() && message.len() >= LONG_MESSAGE {
            let prefix = length_prefix(message);
            sent_bytes =
                self.send_parts(&[IoSlice::new(&prefix), IoSlice::new(message)], SendFlags::DONTWAIT)?;
        }
        let is_queued = self.enqueue(message, sent_bytes);
        // After a direct send, either nothing is left or the kernel has no room for the rest.
        if sent_bytes == 0 {
            self.flush()?;
        }
        Ok(is_queued)
    }

    /// Sends messages with one system call where it can, and waits for room. Returns the number of dropped
    /// messages.
    pub(super) fn send_burst(&mut self, messages: &[&[u8]], timeout: Duration) -> Result<u64, Error> {
        let deadline = Instant::now() + timeout;
        let mut sent_bytes = 0;
        let mut refused = 0;
        // Long messages bypass the outbox, in one blocking call.
        if self.is_quiet()
            && timeout >= wait::SOCKET_TIMEOUT_MIN
            && messages.iter().any(|message| message.len() >= LONG_MESSAGE)
        {
            let prefixes: Vec<_> = messages.iter().map(|message| length_prefix(message)).collect();
            let parts = prefixes.iter().zip(messages).flat_map(|(prefix, message)| [prefix, *message]);
            let parts: Vec<_> = parts.map(IoSlice::new).take(IOV_MAX).collect();
            self.write_timeout.set(self.stream.as_fd(), wait::rounded(timeout))?;
            sent_bytes = self.send_parts(&parts, SendFlags::empty())?;
        }
        // `sent_bytes` covers the first messages, and perhaps a part of one. Everything after that is queued.
        for message in messages {
            let sent_of_message = sent_bytes.min(PREFIX_LENGTH + message.len());
            sent_bytes -= sent_of_message;
            refused += u64::from(!self.enqueue(message, sent_of_message));
        }
        self.flush()?;
        while self.is_open && !self.outbox.is_empty() && Instant::now() < deadline {
            self.flush_within(deadline.saturating_duration_since(Instant::now()))?;
        }
        Ok(refused)
    }

    fn send_parts(&mut self, parts: &[IoSlice<'_>], flags: SendFlags) -> Result<usize, Error> {
        let control = &mut SendAncillaryBuffer::default();
        let sent = rustix::net::sendmsg(&self.stream, parts, control, flags | SendFlags::NOSIGNAL);
        self.accepted_bytes(sent)
    }

    /// Queues the rest of a message and its length, after the `sent_bytes` bytes. Returns false if it was dropped,
    /// which never happens to a partly sent one.
    fn enqueue(&mut self, message: &[u8], sent_bytes: usize) -> bool {
        // An empty outbox takes a message of any length.
        let is_full = self.outbox.len() + message.len() > OUTBOX_MAX.max(message.len());
        if sent_bytes == 0 && (!self.is_open || is_full) {
            return false;
        }
        self.outbox.extend_from_slice(length_prefix(message).get(sent_bytes..).unwrap_or_default());
        self.outbox
            .extend_from_slice(message.get(sent_bytes.saturating_sub(PREFIX_LENGTH)..).unwrap_or_default());
        true
    }

    /// Returns the number of bytes that the kernel accepted, which is 0 if it has no room or the node is
    /// gone.
    fn accepted_bytes(&mut self, sent: Result<usize, Errno>) -> Result<usize, Error> {
        match sent {
            Ok(bytes) => return Ok(bytes),
            Err(Errno::AGAIN | Errno::INTR) => {}
            Err(Errno::CONNRESET | Errno::PIPE | Errno::TIMEDOUT | Errno::HOSTUNREACH) => self.close(),
            Err(error) => return Err(Error::system("sending to a node")(error)),
        }
        Ok(0)
    }

    pub(super) fn flush(&mut self) -> Result<(), Error> {
        self.send_outbox(SendFlags::DONTWAIT)
    }

    /// Sends the queue and waits for room. It blocks in `send`, which takes one system call for each piece
    /// where `poll` takes two.
    fn flush_within(&mut self, timeout: Duration) -> Result<(), Error> {
        if timeout < wait::SOCKET_TIMEOUT_MIN {
            wait::for_any(&mut [rustix::event::PollFd::new(&self.stream, PollFlags::OUT)], timeout)?;
            return self.flush();
        }
        self.write_timeout.set(self.stream.as_fd(), wait::rounded(timeout))?;
        self.send_outbox(SendFlags::empty())
    }

    fn send_outbox(&mut self, flags: SendFlags) -> Result<(), Error> {
        while self.is_open && !self.outbox.is_empty() {
            let sent = rustix::net::send(&self.stream, &self.outbox, flags | SendFlags::NOSIGNAL);
            match self.accepted_bytes(sent)? {
                0 => break,
                bytes => drop(self.outbox.drain(..bytes)),
            }
        }
        Ok(())
    }

    /// Returns whether it is open and nothing is queued, so that a read may block and a send may bypass the outbox.
    pub(super) fn is_quiet(&self) -> bool {
        self.is_open && self.outbox.is_empty()
    }
}

/// Returns the bytes that stand before a message.
fn length_prefix(message: &[u8]) -> [u8; PREFIX_LENGTH] {
    u32::try_from(message.len()).unwrap_or(u32::MAX).to_le_bytes()
}

/// Parses the length prefix of a message.
fn parse_length(prefix: [u8; PREFIX_LENGTH]) -> Result<usize, Error> {
    match usize::try_from(u32::from_le_bytes(prefix)) {
        Ok(length @ ..=MESSAGE_MAX) => Ok(length),
        length => Err(Error::Unfit(format!(
            "received a message length of {} bytes, so the connection is out of sync",
            length.unwrap_or(usize::MAX)
        ))),
    }
}

fn recv(stream: &TcpStream, buffer: &mut [u8], flags: RecvFlags) -> Result<usize, Errno> {
    rustix::net::recv(stream, buffer, flags).map(|(_, received)| received)
}

fn recv_parts(stream: &TcpStream, parts: &mut [IoSliceMut<'_>], flags: RecvFlags) -> Result<usize, Errno> {
    rustix::net::recvmsg(stream, parts, &mut RecvAncillaryBuffer::default(), flags)
        .map(|received| received.bytes)
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::net::TcpListener;

    use proptest::prelude::*;

    use super::*;

    const HANG_LIMIT: Duration = Duration::from_secs(120);

    fn linked() -> (TcpStream, FramedConnection) {
        let listener = TcpListener::bind((std::net::Ipv4Addr::LOCALHOST, 0)).unwrap();
        let sender = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        sender.set_nodelay(true).unwrap();
        let mut link = FramedConnection::new(listener.accept().unwrap().0).unwrap();
        link.read_timeout.set(link.stream.as_fd(), HANG_LIMIT).unwrap();
        (sender, link)
    }

    #[test]
    fn the_kernel_keeps_tuning_the_buffers() {
        use rustix::net::sockopt::{socket_recv_buffer_size, socket_send_buffer_size};
        let sizes = |stream: &TcpStream| [socket_send_buffer_size(stream), socket_recv_buffer_size(stream)];
        let (stream, _peer) = linked();
        let before = sizes(&stream);
        assert_eq!(sizes(&FramedConnection::new(stream).unwrap().stream), before);
    }

    #[test]
    fn a_burst_that_does_not_fit_loses_only_whole_messages() {
        let (stream, mut receiver) = linked();
        let mut sender = FramedConnection::new(stream).unwrap();
        let messages: Vec<Vec<u8>> = (0..40).map(|number| vec![number; 1_000_003]).collect();
        let burst: Vec<&[u8]> = messages.iter().map(Vec::as_slice).collect();
        let refused = usize::try_from(sender.send_burst(&burst, wait::SOCKET_TIMEOUT_MIN).unwrap()).unwrap();
        assert!((1..=32).contains(&refused), "{refused}");
        let rest = std::thread::spawn(move || sender.send_burst(&[], HANG_LIMIT).unwrap());
        let mut buffer = vec![0; 1_000_004];
        let mut received = Vec::new();
        while receiver.is_open {
            let mut bytes = receiver.take_message(&mut buffer).unwrap();
            if bytes.is_none() {
                bytes = receiver.receive(&mut buffer, RecvFlags::empty()).unwrap();
            }
            received.extend(bytes.map(|bytes| buffer[..bytes].to_vec()));
        }
        assert_eq!(rest.join().unwrap(), 0);
        assert!(
            received == messages[..40 - refused],
            "{} messages came, {refused} were refused",
            received.len()
        );
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        /// Each message arrives once and in order, however the stream is cut and however short the buffers
        /// are.
        #[test]
        fn messages_come_whole(
            lengths in prop::collection::vec(prop_oneof![0usize..9, 60usize..70, 8000usize..9000, 100_000usize..300_000], 1..12),
            // Short pieces split a length prefix.
            cuts in prop::collection::vec(prop_oneof![1usize..7, 1usize..100_000], 0..12),
            buffers in prop::collection::vec(prop_oneof![0usize..70, 8000usize..9000, Just(300_000)], 1..5),
            waits in prop::collection::vec(any::<bool>(), 1..7),
        ) {
            let (mut sender, mut link) = linked();
            let messages: Vec<Vec<u8>> =
                lengths.iter().enumerate().map(|(at, length)| vec![at as u8 + 1; *length]).collect();
            let mut bytes: Vec<u8> = Vec::new();
            for message in &messages {
                bytes.extend((message.len() as u32).to_le_bytes());
                bytes.extend(message);
            }
            let writer = std::thread::spawn(move || {
                let mut rest = &bytes[..];
                for cut in cuts {
                    let (piece, behind) = rest.split_at(cut.min(rest.len()));
                    sender.write_all(piece).unwrap();
                    std::thread::yield_now();
                    rest = behind;
                }
                sender.write_all(rest).unwrap();
            });
            let mut buffers = buffers.iter().cycle();
            let mut waits = waits.iter().cycle();
            for message in &messages {
                let (bytes, buffer) = loop {
                    let mut buffer = vec![0; *buffers.next().unwrap()];
                    if let Some(bytes) = link.take_message(&mut buffer).unwrap() {
                        break (bytes, buffer);
                    }
                    let flags = if *waits.next().unwrap() { RecvFlags::empty() } else { RecvFlags::DONTWAIT };
                    if let Some(bytes) = link.receive(&mut buffer, flags).unwrap() {
                        break (bytes, buffer);
                    }
                    prop_assert!(link.is_open, "it ended early");
                };
                prop_assert_eq!(bytes, message.len().min(buffer.len()));
                prop_assert_eq!(&buffer[..bytes], &message[..bytes]);
            }
            writer.join().unwrap();
        }
    }
}

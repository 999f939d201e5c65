//! Telnet over a stream. The link's user sees only the data that the codec of RFC 854 has decoded.

use std::os::fd::BorrowedFd;
use std::time::Duration;

use fencelab_wire::telnet::{Config, ReceivedData, Telnet, TelnetOption};

use crate::{LinkError, ReadResult, StreamLink};

/// The number of chunks of pure negotiation after which a receive returns. A device that negotiates endlessly
/// must not block the caller.
const NEGOTIATIONS_MAX: u32 = 1_000;

/// The columns and rows of the announced terminal. The size avoids wrapped lines and most paging.
const WINDOW: (u16, u16) = (500, 200);

/// A stream whose options are negotiated and whose escapes are undone.
pub(crate) struct TelnetStream<S> {
    inner: S,
    pub(crate) codec: Telnet,
    /// The data that arrived while a negotiation was awaited.
    pub(crate) early: Vec<u8>,
}

impl<S: StreamLink> TelnetStream<S> {
    /// Starts the negotiation.
    pub(crate) fn open(inner: S) -> Result<Self, LinkError> {
        let mut config = Config { window: WINDOW, ..Config::client() };
        // We send lines, and only without BINARY is CR LF one line end and not two keys (RFC 854, RFC 856).
        // Devices that ask for BINARY also work without it.
        config.ours.retain(|opt| *opt != TelnetOption::BINARY);
        Self::begin(inner, config)
    }

    /// Starts with this configuration, and sends the codec's opening requests.
    pub(crate) fn begin(mut inner: S, config: Config) -> Result<Self, LinkError> {
        let mut codec = Telnet::new(config);
        let opening = codec.open();
        if !opening.is_empty() {
            inner.send(&opening)?;
        }
        Ok(Self { inner, codec, early: Vec::new() })
    }

    /// Receives and decodes the next chunk, and sends the codec's replies. The inner `Err` is a timeout or
    /// the end of the stream.
    pub(crate) fn receive_decoded(
        &mut self,
        until: Duration,
    ) -> Result<Result<ReceivedData, ReadResult>, LinkError> {
        let bytes = match self.inner.receive(until)? {
            ReadResult::Bytes(bytes) => bytes,
            other => return Ok(Err(other)),
        };
        let received = self.codec.receive(&bytes);
        if !received.reply.is_empty() {
            self.inner.send(&received.reply)?;
        }
        Ok(Ok(received))
    }

    /// Sends a subnegotiation for an option.
    pub(crate) fn subnegotiate(&mut self, opt: TelnetOption, bytes: &[u8]) -> Result<(), LinkError> {
        self.inner.send(&Telnet::encode_subnegotiation(opt, bytes))
    }
}

impl<S: StreamLink> StreamLink for TelnetStream<S> {
    fn now(&self) -> Duration {
        self.inner.now()
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        self.inner.descriptor()
    }

    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
        let bytes = self.codec.send(bytes);
        self.inner.send(&bytes)
    }

    fn receive(&mut self, until: Duration) -> Result<ReadResult, LinkError> {
        if !self.early.is_empty() {
            return Ok(ReadResult::Bytes(std::mem::take(&mut self.early)));
        }
        for _ in 0..NEGOTIATIONS_MAX {
            match self.receive_decoded(until)? {
                Ok(received) if received.data.is_empty() => {}
                Ok(received) => return Ok(ReadResult::Bytes(received.data)),
                Err(other) => return Ok(other),
            }
        }
        Ok(ReadResult::Silence)
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::RefCell, collections::VecDeque, rc::Rc};

    use super::*;

    /// A fake stream that records what is sent, and returns prepared results.
    #[derive(Clone, Default)]
    struct ScriptedStream {
        sent: Rc<RefCell<Vec<u8>>>,
        incoming: Rc<RefCell<VecDeque<ReadResult>>>,
    }

    impl StreamLink for ScriptedStream {
        fn now(&self) -> Duration {
            Duration::ZERO
        }

        fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
            self.sent.borrow_mut().extend(bytes);
            Ok(())
        }

        fn receive(&mut self, _: Duration) -> Result<ReadResult, LinkError> {
            Ok(self.incoming.borrow_mut().pop_front().unwrap_or(ReadResult::Silence))
        }
    }

    #[test]
    fn negotiation_is_answered_and_not_seen() {
        let script = ScriptedStream::default();
        let mut telnet = TelnetStream::open(script.clone()).unwrap();
        script.sent.borrow_mut().clear();
        // First WILL ECHO alone, and then a command that is split between two chunks.
        script.incoming.borrow_mut().extend([
            ReadResult::Bytes(vec![255, 251, 1]),
            ReadResult::Bytes(b"log\xff".to_vec()),
            ReadResult::Bytes(vec![241, b'i', b'n', 255, 255]),
            ReadResult::End,
        ]);
        assert_eq!(telnet.receive(Duration::ZERO), Ok(ReadResult::Bytes(b"log".to_vec())));
        assert_eq!(*script.sent.borrow(), [255, 253, 1], "DO ECHO");
        assert_eq!(telnet.receive(Duration::ZERO), Ok(ReadResult::Bytes(b"in\xff".to_vec())));
        assert_eq!(telnet.receive(Duration::ZERO), Ok(ReadResult::End));
    }

    #[test]
    fn what_would_be_a_command_is_escaped() {
        let script = ScriptedStream::default();
        let mut telnet = TelnetStream::open(script.clone()).unwrap();
        script.sent.borrow_mut().clear();
        telnet.send(b"a\xff\r").unwrap();
        assert_eq!(*script.sent.borrow(), [b'a', 255, 255, b'\r', 0]);
    }

    #[test]
    fn endless_negotiation_is_silence() {
        let script = ScriptedStream::default();
        let mut telnet = TelnetStream::open(script.clone()).unwrap();
        script.incoming.borrow_mut().extend(vec![ReadResult::Bytes(vec![255, 241]); 2_000]);
        assert_eq!(telnet.receive(Duration::ZERO), Ok(ReadResult::Silence));
    }
}

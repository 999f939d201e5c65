//! Streams over TCP.

use std::{
    io::{self, ErrorKind, Read, Write},
    net::TcpStream,
    os::fd::{AsFd, BorrowedFd},
    time::{Duration, Instant},
};

use nix::poll::PollFlags;

use super::{addresses, from_io, is_no_data_yet, is_ready};
use crate::{LinkError, LinkTarget, ReadResult, StreamLink};

/// How long a send may make no progress.
const SEND_LIMIT: Duration = Duration::from_secs(20);

/// The number of bytes that are read at once.
const READ_BYTES: usize = 4_096;

/// A TCP connection.
pub(super) struct TcpLink {
    socket: TcpStream,
    target: LinkTarget,
    origin: Instant,
    buffer: Vec<u8>,
}

impl TcpLink {
    /// Connects to the first address that answers. The remaining time is divided among the remaining
    /// addresses.
    pub(super) fn open(target: &LinkTarget, origin: Instant, until: Duration) -> Result<Self, LinkError> {
        let addresses = addresses(target)?;
        let mut last_error = None;
        for (index, address) in addresses.iter().enumerate() {
            let left = until.saturating_sub(origin.elapsed());
            let share = left / u32::try_from(addresses.len() - index).unwrap_or(u32::MAX);
            let opened = TcpStream::connect_timeout(address, share.max(Duration::from_millis(1)));
            match opened.and_then(|socket| Self::from_socket(socket, target, origin)) {
                Ok(link) => return Ok(link),
                Err(error) if is_no_data_yet(error.kind()) => {
                    let why = "nobody answers there".to_owned();
                    last_error = Some(LinkError::Unreachable { target: target.clone(), why });
                }
                Err(error) => last_error = Some(from_io(target, &error)),
            }
        }
        Err(last_error
            .unwrap_or_else(|| LinkError::Name { target: target.clone(), why: "no address".to_owned() }))
    }

    /// Wraps a connected socket.
    pub(super) fn from_socket(socket: TcpStream, target: &LinkTarget, origin: Instant) -> io::Result<Self> {
        // Commands are short, and each waits for its answer.
        socket.set_nodelay(true)?;
        // A byte that telnet marks as urgent must stay in the stream.
        rustix::net::sockopt::set_socket_oobinline(&socket, true)?;
        socket.set_nonblocking(true)?;
        Ok(Self { socket, target: target.clone(), origin, buffer: vec![0; READ_BYTES] })
    }

    fn write_all(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            match self.socket.write(bytes) {
                Ok(length) => bytes = bytes.get(length..).unwrap_or_default(),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    if !is_ready(&self.socket, PollFlags::POLLOUT, Instant::now() + SEND_LIMIT)? {
                        return Err(error);
                    }
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Returns the non-blocking socket, for a protocol that does its own I/O.
    #[cfg(feature = "ssh")]
    pub(super) fn into_socket(self) -> TcpStream {
        self.socket
    }
}

impl StreamLink for TcpLink {
    fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        Some(self.socket.as_fd())
    }

    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
        match self.write_all(bytes) {
            Ok(()) => Ok(()),
            Err(error) if is_end(error.kind()) => Ok(()),
            Err(error) => Err(from_io(&self.target, &error)),
        }
    }

    fn receive(&mut self, until: Duration) -> Result<ReadResult, LinkError> {
        let until = self.origin.checked_add(until).unwrap_or_else(|| Instant::now() + SEND_LIMIT);
        loop {
            let ready = is_ready(&self.socket, PollFlags::POLLIN, until);
            if !ready.map_err(|errno| from_io(&self.target, &errno.into()))? {
                return Ok(ReadResult::Silence);
            }
            match self.socket.read(&mut self.buffer) {
                Ok(0) => return Ok(ReadResult::End),
                Ok(length) => {
                    return Ok(ReadResult::Bytes(self.buffer.get(..length).unwrap_or_default().to_vec()));
                }
                Err(error) if is_no_data_yet(error.kind()) => {}
                Err(error) if is_end(error.kind()) => return Ok(ReadResult::End),
                Err(error) => return Err(from_io(&self.target, &error)),
            }
        }
    }
}

/// Returns whether an error only means that the other side has closed the connection.
fn is_end(kind: ErrorKind) -> bool {
    matches!(kind, ErrorKind::BrokenPipe | ErrorKind::ConnectionReset | ErrorKind::ConnectionAborted)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use fencelab_peers::HANG_LIMIT;

    use super::*;
    use crate::{StreamTransport, World, live::LiveWorld};

    fn open(world: &mut LiveWorld, port: u16) -> Result<Box<dyn StreamLink>, LinkError> {
        let until = world.now() + HANG_LIMIT;
        world.stream(&LinkTarget::new("127.0.0.1", port), &StreamTransport::Tcp, until)
    }

    #[test]
    fn bytes_go_and_come_until_the_end() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut world = LiveWorld::quiet();
        let mut link = open(&mut world, listener.local_addr().unwrap().port()).unwrap();
        let (mut other, _) = listener.accept().unwrap();
        link.send(b"ping").unwrap();
        let mut buffer = [0; 4];
        other.read_exact(&mut buffer).unwrap();
        assert_eq!(&buffer, b"ping");
        assert_eq!(link.receive(world.now()), Ok(ReadResult::Silence));
        other.write_all(b"pong").unwrap();
        let until = world.now() + HANG_LIMIT;
        assert_eq!(link.receive(until), Ok(ReadResult::Bytes(b"pong".to_vec())));
        drop(other);
        assert_eq!(link.receive(until), Ok(ReadResult::End));
        assert_eq!(link.receive(until), Ok(ReadResult::End), "it stays the end");
        assert_eq!(link.send(b"?"), Ok(()), "the end shows at the next receive");
    }

    #[test]
    fn a_send_that_exceeds_the_buffers_arrives_whole() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut link = open(&mut LiveWorld::quiet(), listener.local_addr().unwrap().port()).unwrap();
        let reader = std::thread::spawn(move || io::read_to_string(listener.accept().unwrap().0).unwrap());
        let text = "0123456".repeat(2 << 20);

        link.send(text.as_bytes()).unwrap();
        drop(link);

        assert!(reader.join().unwrap() == text);
    }

    #[test]
    fn silence_ends_at_the_given_time() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut world = LiveWorld::quiet();
        let mut link = open(&mut world, listener.local_addr().unwrap().port()).unwrap();
        let until = world.now() + Duration::from_millis(20);
        assert_eq!(link.receive(until), Ok(ReadResult::Silence));
        assert!(world.now() >= until);
    }

    #[test]
    fn a_closed_port_is_refused() {
        // Nothing listens on the port of a client, and no other test can take it.
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let port = client.local_addr().unwrap().port();
        let error = open(&mut LiveWorld::quiet(), port).err().unwrap();
        assert!(matches!(error, LinkError::Refused { .. }), "{error}");
    }
}

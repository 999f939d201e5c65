//! Makes a node's connections, at first and after a loss. Each node connects to those with lower numbers, and
//! sends its own number in four little-endian bytes.

use std::io::{Read, Write};
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

use quanta::Instant;
use rustix::event::{PollFd, PollFlags};
use rustix::io::Errno;
use rustix::net::SocketType;

use super::link::FramedConnection;
use crate::transport::{Error, NodeId, socket, wait};

/// The delay before a failed attempt to connect is repeated.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// The time after which an attempt is given up, because the node may have come back without knowing of it.
const ATTEMPT_LIMIT: Duration = Duration::from_secs(1);
/// The interval for accepting connections while none is missing, because the other end may notice a loss
/// first.
const ACCEPT_INTERVAL: Duration = Duration::from_millis(10);

/// The listener and the pending connections of a node.
pub(super) struct TcpConnector {
    listener: TcpListener,
    interface: Option<String>,
    own: NodeId,
    nodes: Vec<SocketAddr>,
    /// The outgoing attempt for each node.
    attempts: Vec<ConnectAttempt>,
    /// The accepted connections that have not sent their number yet.
    accepted: Vec<TcpStream>,
    last_step: Instant,
}

/// The attempt to connect to one node.
struct ConnectAttempt {
    /// The connection that is being established.
    stream: Option<TcpStream>,
    started_at: Option<Instant>,
    /// The error of the previous attempt.
    last_error: Option<std::io::Error>,
}

impl TcpConnector {
    pub(super) fn new(
        listener: TcpListener,
        interface: Option<String>,
        own: NodeId,
        nodes: Vec<SocketAddr>,
    ) -> Result<Self, Error> {
        listener.set_nonblocking(true).map_err(Error::system("a listener"))?;
        let attempts = nodes
            .iter()
            .map(|_| ConnectAttempt { stream: None, started_at: None, last_error: None })
            .collect();
        Ok(Self {
            listener,
            interface,
            own,
            nodes,
            attempts,
            accepted: Vec::new(),
            last_step: Instant::now(),
        })
    }

    /// Makes all connections for the first time.
    pub(super) fn connect_all(&mut self, timeout: Duration) -> Result<Vec<Option<FramedConnection>>, Error> {
        let mut links: Vec<_> = self.nodes.iter().map(|_| None).collect();
        let deadline = Instant::now() + timeout;
        while self.has_missing(&links) {
            self.step(&mut links)?;
            for (attempt, address) in self.attempts.iter_mut().zip(&self.nodes) {
                // All nodes listen before any connects, so one that is absent now will not come.
                if let Some(error) = attempt.last_error.take() {
                    return Err(Error::system(format!("TCP to {address}"))(error));
                }
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                let missing: Vec<_> = self.missing(&links).map(|node| node.to_string()).collect();
                return Err(Error::Unfit(format!("no TCP connection with nodes {}", missing.join(", "))));
            }
            if self.has_missing(&links) {
                wait::for_any(&mut self.poll_fds(), left.min(RETRY_DELAY))?;
            }
        }
        Ok(links)
    }

    /// Returns whether a connection is missing.
    pub(super) fn has_missing(&self, links: &[Option<FramedConnection>]) -> bool {
        self.missing(links).next().is_some()
    }

    fn missing(&self, links: &[Option<FramedConnection>]) -> impl Iterator<Item = NodeId> {
        let is_missing = |link: &Option<FramedConnection>| link.as_ref().is_none_or(|link| !link.is_open);
        let missing = links.iter().enumerate().filter(move |(_, link)| is_missing(link));
        missing.map(|(node, _)| node).filter(|node| *node != self.own)
    }

    /// Returns whether it is time to accept connections.
    pub(super) fn is_due(&self) -> bool {
        self.last_step.elapsed() >= ACCEPT_INTERVAL
    }

    /// Returns the descriptors to poll for progress.
    pub(super) fn poll_fds(&self) -> Vec<PollFd<'_>> {
        let attempts = self.attempts.iter().filter_map(|attempt| attempt.stream.as_ref());
        std::iter::once(wait::readable(&self.listener))
            .chain(self.accepted.iter().map(wait::readable))
            .chain(attempts.map(|stream| PollFd::new(stream, PollFlags::OUT)))
            .collect()
    }

    /// Does what can be done without waiting, and returns the number of new connections.
    pub(super) fn step(&mut self, links: &mut [Option<FramedConnection>]) -> Result<u64, Error> {
        self.last_step = Instant::now();
        Ok(self.connect_missing(links)? + self.accept_pending(links)?)
    }

    /// Connects to the missing nodes that have lower numbers.
    fn connect_missing(&mut self, links: &mut [Option<FramedConnection>]) -> Result<u64, Error> {
        let missing: Vec<_> = self.missing(links).filter(|node| *node < self.own).collect();
        let own_ip = self.nodes.get(self.own).map(SocketAddr::ip);
        let mut connected = 0;
        for node in missing {
            let (Some(attempt), Some(address), Some(own_ip)) =
                (self.attempts.get_mut(node), self.nodes.get(node), own_ip)
            else {
                continue;
            };
            // A new attempt replaces one that has been pending for too long, or follows a failed one after a delay.
            let delay = if attempt.stream.is_some() { ATTEMPT_LIMIT } else { RETRY_DELAY };
            if attempt.started_at.is_none_or(|started_at| started_at.elapsed() >= delay) {
                attempt.started_at = Some(Instant::now());
                attempt.stream = match begin_connect(own_ip, self.interface.as_deref(), *address) {
                    Ok(stream) => Some(stream),
                    Err(error) => {
                        attempt.last_error = Some(error);
                        None
                    }
                };
            }
            // The socket becomes writable when the attempt has succeeded or failed. Until then it stays pending.
            let Some(stream) = attempt.stream.take() else { continue };
            if !wait::for_any(&mut [PollFd::new(&stream, PollFlags::OUT)], Duration::ZERO)? {
                attempt.stream = Some(stream);
                continue;
            }
            match finish_connect(stream, self.own) {
                Ok(link) => {
                    connected += u64::from(store_link(links, node, link));
                    attempt.started_at = None;
                }
                Err(error) => attempt.last_error = Some(error),
            }
        }
        Ok(connected)
    }

    /// Accepts the connections of nodes that have higher numbers.
    fn accept_pending(&mut self, links: &mut [Option<FramedConnection>]) -> Result<u64, Error> {
        loop {
            match self.listener.accept() {
                Ok((stream, _)) if stream.set_nonblocking(true).is_ok() => self.accepted.push(stream),
                Ok(_) => {}
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => break,
                // A node whose connection closed before it was accepted will connect again.
                Err(error)
                    if matches!(
                        error.kind(),
                        std::io::ErrorKind::ConnectionAborted | std::io::ErrorKind::Interrupted
                    ) => {}
                Err(error) => return Err(Error::system("accepting connections from the other nodes")(error)),
            }
        }
        let mut connected = 0;
        // A connection becomes a link once it has sent the number of a higher node whose address it comes from.
        for mut stream in std::mem::take(&mut self.accepted) {
            let mut number = [0; 4];
            match stream.read_exact(&mut number) {
                Ok(()) => {}
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => {
                    self.accepted.push(stream);
                    continue;
                }
                Err(_) => continue,
            }
            let from = usize::try_from(u32::from_le_bytes(number)).unwrap_or(usize::MAX);
            let is_peer_address =
                |address: &SocketAddr| stream.peer_addr().is_ok_and(|peer| peer.ip() == address.ip());
            if from <= self.own || !self.nodes.get(from).is_some_and(is_peer_address) {
                tracing::warn!(from, own = self.own, "an unexpected incoming connection");
                continue;
            }
            let link = into_link(stream).map_err(Error::system("a connection"))?;
            connected += u64::from(store_link(links, from, link));
        }
        Ok(connected)
    }
}

/// Stores the link of a node, and returns whether there is such a node.
fn store_link(links: &mut [Option<FramedConnection>], node: NodeId, mut link: FramedConnection) -> bool {
    let Some(slot) = links.get_mut(node) else { return false };
    link.earlier_retransmits = slot.as_ref().map_or(Some(0), FramedConnection::retransmits);
    *slot = Some(link);
    true
}

/// Starts to connect without waiting. It uses this node's own address, by which the other recognises it.
pub(super) fn begin_connect(
    from: IpAddr,
    interface: Option<&str>,
    to: SocketAddr,
) -> std::io::Result<TcpStream> {
    let stream = TcpStream::from(socket::open(SocketType::STREAM, SocketAddr::new(from, 0), interface)?);
    stream.set_nonblocking(true)?;
    match rustix::net::connect(&stream, &to) {
        Ok(()) | Err(Errno::INPROGRESS) => Ok(stream),
        Err(error) => Err(error.into()),
    }
}

/// Finishes an attempt that has succeeded or failed, and sends this node's number.
fn finish_connect(mut stream: TcpStream, own: NodeId) -> std::io::Result<FramedConnection> {
    if let Some(error) = stream.take_error()? {
        return Err(error);
    }
    let number = u32::try_from(own).map_err(std::io::Error::other)?;
    // Nothing was sent before, so the buffer has room.
    stream.write_all(&number.to_le_bytes())?;
    into_link(stream)
}

/// Makes a link of a connection, which from now on blocks unless a call's flags say otherwise.
fn into_link(stream: TcpStream) -> std::io::Result<FramedConnection> {
    stream.set_nonblocking(false)?;
    FramedConnection::new(stream)
}

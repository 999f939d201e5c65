//! The transport of UDP, which sends a datagram to each node.

use std::io::IoSlice;
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::AsFd;
use std::time::Duration;

use nix::sys::socket::MsgFlags;
use rustix::io::Errno;
use rustix::net::addr::SocketAddrArg;
use rustix::net::{MMsgHdr, RecvFlags, SendAncillaryBuffer, SendFlags};

use super::batch::ReceiveBatch;
use super::wait::{self, SocketTimeout};
use super::{
    DeliveryGuarantees, Destination, EndpointOptions, Error, NodeId, ReceivedMessage, Transport,
    TransportCounters, TransportLimits, UnlinkedTransport, WaitMode, check_length,
};

/// The longest payload of a datagram over IPv4 (RFC 768; RFC 791, total length 65,535).
pub(super) const MESSAGE_MAX: usize = 65_507;
/// The receive buffer that is requested. The kernel grants as much as it allows.
const BUFFER: usize = 4 << 20;

/// A node's end before the others are known.
struct UnlinkedUdp {
    socket: UdpSocket,
    waiting: WaitMode,
    message: usize,
    address: String,
}

pub(super) fn open(options: &EndpointOptions) -> Result<Box<dyn UnlinkedTransport>, Error> {
    open_at(SocketAddr::new(options.ip, 0), options.interface.as_deref(), options.waiting, options.message)
}

/// Opens this node's end at a given address, for messages of a given size.
pub(crate) fn open_at(
    address: SocketAddr,
    interface: Option<&str>,
    waiting: WaitMode,
    message: usize,
) -> Result<Box<dyn UnlinkedTransport>, Error> {
    let socket = bind(address, interface)?;
    let address = socket.local_addr().map_err(Error::system("an address"))?.to_string();
    Ok(Box::new(UnlinkedUdp { socket, waiting, message, address }))
}

/// Binds a socket with buffers for bursts.
pub(super) fn bind(address: SocketAddr, interface: Option<&str>) -> Result<UdpSocket, Error> {
    let socket =
        super::socket::udp(address, interface).map_err(Error::system(format!("UDP at {address}")))?;
    enlarge_buffers(&socket);
    Ok(socket)
}

/// Requests large buffers. Getting less is no error, because what does not fit is dropped and counted.
pub(super) fn enlarge_buffers(socket: &UdpSocket) {
    let _ = rustix::net::sockopt::set_socket_recv_buffer_size(socket, BUFFER);
    let _ = rustix::net::sockopt::set_socket_send_buffer_size(socket, BUFFER);
}

impl UnlinkedTransport for UnlinkedUdp {
    fn address(&self) -> &str {
        &self.address
    }

    fn link(self: Box<Self>, own: NodeId, addresses: &[String]) -> Result<Box<dyn Transport>, Error> {
        let nodes = parse(addresses)?;
        // With only one other node, connecting lets the kernel look up the route once and not for each
        // datagram.
        let other = nodes.iter().enumerate().find(|(node, _)| *node != own).map(|(_, other)| *other);
        let peer = match other {
            Some(other) if nodes.len() == 2 && self.socket.connect(other).is_ok() => Some(other),
            _ => None,
        };
        let socket = DatagramSocket { peer, ..DatagramSocket::new(self.socket, self.message) };
        Ok(Box::new(UdpTransport { socket, waiting: self.waiting, own, nodes }))
    }
}

/// Parses socket addresses.
pub(super) fn parse(addresses: &[String]) -> Result<Vec<SocketAddr>, Error> {
    let parse = |text: &String| {
        text.parse()
            .map_err(|_| Error::Unfit(format!("`{text}` is not a socket address such as 10.0.0.1:5405")))
    };
    addresses.iter().map(parse).collect()
}

/// A UDP socket that waits with its own timeout, and receives short datagrams in batches.
pub(super) struct DatagramSocket {
    pub(super) socket: UdpSocket,
    pub(super) timeout: SocketTimeout,
    /// The address that it is connected to, if any.
    pub(super) peer: Option<SocketAddr>,
    batch: Option<ReceiveBatch>,
}

impl DatagramSocket {
    /// Wraps a socket for messages of at most `message` bytes.
    pub(super) fn new(socket: UdpSocket, message: usize) -> Self {
        Self {
            socket,
            timeout: SocketTimeout::receiving(),
            peer: None,
            batch: ReceiveBatch::for_message_size(message),
        }
    }

    /// Receives a datagram without waiting.
    pub(super) fn try_receive(&mut self, buffer: &mut [u8]) -> Result<Option<(usize, SocketAddr)>, Error> {
        self.receive(buffer, RecvFlags::DONTWAIT)
    }

    /// Waits for a datagram, for at most `timeout`.
    pub(super) fn await_next(
        &mut self,
        buffer: &mut [u8],
        timeout: Duration,
    ) -> Result<Option<(usize, SocketAddr)>, Error> {
        if timeout < wait::SOCKET_TIMEOUT_MIN {
            // The socket's own timeout is too coarse for this, so the wait uses `poll`.
            if let Some(received) = self.try_receive(buffer)? {
                return Ok(Some(received));
            }
            let is_readable = wait::for_any(&mut [wait::readable(&self.socket)], timeout)?;
            return if is_readable { self.try_receive(buffer) } else { Ok(None) };
        }
        self.timeout.set(self.socket.as_fd(), wait::rounded(timeout))?;
        self.receive(buffer, RecvFlags::empty())
    }

    fn receive(&mut self, buffer: &mut [u8], flags: RecvFlags) -> Result<Option<(usize, SocketAddr)>, Error> {
        let received = self.receive_any(buffer, flags)?;
        if received.is_some()
            && let Some(batch) = &mut self.batch
        {
            batch.note_received();
        }
        Ok(received)
    }

    /// Takes the next datagram of the current batch. If none is left, it receives a new batch while datagrams
    /// stream in, and a single datagram otherwise.
    fn receive_any(
        &mut self,
        buffer: &mut [u8],
        flags: RecvFlags,
    ) -> Result<Option<(usize, SocketAddr)>, Error> {
        let Some(batch) = &mut self.batch else { return self.receive_one(buffer, flags) };
        let mut received = batch.next(buffer);
        if received.is_none() {
            if !batch.is_due() {
                return self.receive_one(buffer, flags);
            }
            let flags = MsgFlags::from_bits_truncate(flags.bits().cast_signed());
            match batch.fetch(&self.socket, flags) {
                Ok(()) => received = batch.next(buffer),
                Err(error) => return ignore_no_datagram(Errno::from_raw_os_error(error as i32)),
            }
        }
        Ok(received.and_then(|(bytes, from)| Some((bytes, self.peer.or(from)?))))
    }

    fn receive_one(&self, buffer: &mut [u8], flags: RecvFlags) -> Result<Option<(usize, SocketAddr)>, Error> {
        let received = match self.peer {
            Some(peer) => {
                rustix::net::recv(&self.socket, buffer, flags).map(|(_, bytes)| Some((bytes, peer)))
            }
            None => rustix::net::recvfrom(&self.socket, buffer, flags).map(|(_, bytes, from)| {
                from.and_then(|from| SocketAddr::try_from(from).ok()).map(|from| (bytes, from))
            }),
        };
        received.or_else(ignore_no_datagram)
    }

    fn note_sent(&mut self) {
        if let Some(batch) = &mut self.batch {
            batch.note_sent();
        }
    }

    pub(super) fn send(&mut self, message: &[u8], to: SocketAddr) -> Result<(), Error> {
        self.note_sent();
        let sent = match self.peer {
            Some(_) => rustix::net::send(&self.socket, message, SendFlags::empty()),
            None => rustix::net::sendto(&self.socket, message, SendFlags::empty(), &to),
        };
        sent.map(drop).or_else(|error| ignore_unreachable(error, to))
    }

    /// Sends datagrams with one system call, unless one of them fails.
    pub(super) fn send_burst(&mut self, messages: &[&[u8]], to: SocketAddr) -> Result<(), Error> {
        self.note_sent();
        let address = self.peer.is_none().then(|| to.as_any());
        let mut parts: Vec<_> = messages
            .iter()
            .map(|message| ([IoSlice::new(message)], SendAncillaryBuffer::default()))
            .collect();
        let headers = parts.iter_mut().map(|(part, control)| match &address {
            Some(address) => MMsgHdr::new_with_addr(address, part, control),
            None => MMsgHdr::new(part, control),
        });
        let mut headers: Vec<_> = headers.collect();
        let mut done = 0;
        while let Some(rest @ [_, ..]) = headers.get_mut(done..) {
            // An error is always about the first datagram (sendmmsg(2)), which is then skipped as lost.
            let sent = rustix::net::sendmmsg(&self.socket, rest, SendFlags::empty());
            done += sent.or_else(|error| ignore_unreachable(error, to).map(|()| 1))?;
        }
        Ok(())
    }

    /// Returns the number of datagrams that found no room in this socket.
    pub(super) fn dropped(&self) -> u64 {
        rustix::fs::fstat(&self.socket).map_or(0, |socket| dropped(socket.st_ino))
    }
}

/// Treats an unreachable node or network as a lost datagram, as with a cut cable. Other errors are returned.
fn ignore_unreachable(error: Errno, to: SocketAddr) -> Result<(), Error> {
    match error {
        Errno::CONNREFUSED
        | Errno::NETUNREACH
        | Errno::HOSTUNREACH
        | Errno::NETDOWN
        | Errno::PERM
        | Errno::NOBUFS => Ok(()),
        error => Err(Error::system(format!("sending to {to}"))(error)),
    }
}

/// Returns `None` for the errors which only mean that no datagram has arrived.
fn ignore_no_datagram<T>(error: Errno) -> Result<Option<T>, Error> {
    match error {
        // A refusal means that one of our datagrams reached a closed port, which says nothing about incoming
        // ones.
        Errno::AGAIN | Errno::INTR | Errno::CONNREFUSED => Ok(None),
        error => Err(Error::system("receiving a datagram")(error)),
    }
}

/// Returns the number of datagrams that a socket had no room for, from the last column of /proc/net/udp
/// (proc_pid_net(5)). The socket is identified by its inode, because the members of a multicast group on one
/// host share a port.
fn dropped(inode: u64) -> u64 {
    let read = |path| std::fs::read_to_string(path).unwrap_or_default();
    [read("/proc/net/udp"), read("/proc/net/udp6")]
        .iter()
        .find_map(|table| drops_in(table, inode))
        .unwrap_or(0)
}

fn drops_in(table: &str, inode: u64) -> Option<u64> {
    /// The index of the inode's column.
    const INODE: usize = 9;
    let line = table.lines().skip(1).find(|line| {
        line.split_whitespace().nth(INODE).and_then(|column| column.parse().ok()) == Some(inode)
    });
    line?.split_whitespace().last()?.parse().ok()
}

/// A node's linked end: its socket, and the addresses of all nodes.
struct UdpTransport {
    socket: DatagramSocket,
    waiting: WaitMode,
    own: NodeId,
    nodes: Vec<SocketAddr>,
}

/// Returns the address of a node.
pub(super) fn node_address(nodes: &[SocketAddr], node: NodeId) -> Result<SocketAddr, Error> {
    nodes.get(node).copied().ok_or_else(|| Error::Unfit(format!("there is no node {node}")))
}

/// Finds the node that has sent a datagram. Returns `None` for any other sender.
pub(super) fn sender(nodes: &[SocketAddr], (bytes, from): (usize, SocketAddr)) -> Option<ReceivedMessage> {
    nodes.iter().position(|node| *node == from).map(|from| ReceivedMessage { from, bytes })
}

impl Transport for UdpTransport {
    fn send(&mut self, to: Destination, message: &[u8]) -> Result<(), Error> {
        check_length(message, MESSAGE_MAX)?;
        match to {
            Destination::Node(node) => self.socket.send(message, node_address(&self.nodes, node)?),
            Destination::Others => self
                .nodes
                .iter()
                .enumerate()
                .filter(|(node, _)| *node != self.own)
                .try_for_each(|(_, address)| self.socket.send(message, *address)),
        }
    }

    fn send_burst(&mut self, to: NodeId, messages: &[&[u8]], _timeout: Duration) -> Result<(), Error> {
        messages.iter().try_for_each(|message| check_length(message, MESSAGE_MAX))?;
        self.socket.send_burst(messages, node_address(&self.nodes, to)?)
    }

    fn receive(&mut self, buffer: &mut [u8], timeout: Duration) -> Result<Option<ReceivedMessage>, Error> {
        let nodes = &self.nodes;
        match self.waiting {
            WaitMode::Events => {
                let received = self.socket.await_next(buffer, timeout)?;
                Ok(received.and_then(|received| sender(nodes, received)))
            }
            WaitMode::Polled => {
                wait::polled(timeout, wait::SOCKET_POLLS_PER_CLOCK_READ, wait::YIELD_AFTER, || {
                    Ok(self.socket.try_receive(buffer)?.and_then(|received| sender(nodes, received)))
                })
            }
        }
    }

    fn limits(&self) -> TransportLimits {
        TransportLimits { message: MESSAGE_MAX, piece: None, inline: 0 }
    }

    fn guarantees(&self) -> DeliveryGuarantees {
        DeliveryGuarantees { reliable: false, ordered: false, multicast: false }
    }

    fn counters(&self) -> TransportCounters {
        TransportCounters { dropped: self.socket.dropped(), ..TransportCounters::default() }
    }
}

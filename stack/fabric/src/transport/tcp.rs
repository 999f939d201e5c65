//! The transport of TCP, with a connection between each pair of nodes. Each message follows its length, in
//! four little-endian bytes.

mod bundle;
mod connector;
mod link;
mod retransmits;

use std::net::TcpListener;
use std::os::fd::AsFd;
use std::time::Duration;

use quanta::Instant;
use rustix::event::{PollFd, PollFlags};
use rustix::net::RecvFlags;

use super::{
    DeliveryGuarantees, Destination, EndpointOptions, Error, NodeId, ReceivedMessage, Transport,
    TransportCounters, TransportLimits, UnlinkedTransport, WaitMode,
};
use super::{check_length, socket, wait};
pub(crate) use bundle::TcpBundle;
use connector::TcpConnector;
use link::FramedConnection;

/// The longest message. A greater length means that the connection has lost its framing.
const MESSAGE_MAX: usize = 16 << 20;
/// How long to wait for the other nodes.
const LINK_LIMIT: Duration = Duration::from_secs(20);
/// The longest sleep while a connection is missing.
const RECONNECT_SLEEP_MAX: Duration = Duration::from_millis(50);

/// A node's end before the others are known.
struct UnlinkedTcp {
    listener: TcpListener,
    interface: Option<String>,
    waiting: WaitMode,
    address: String,
}

pub(super) fn open(options: &EndpointOptions) -> Result<Box<dyn UnlinkedTransport>, Error> {
    let listener = socket::listen(options.ip, options.interface.as_deref())
        .map_err(Error::system(format!("TCP at {}", options.ip)))?;
    let address = listener.local_addr().map_err(Error::system("an address"))?.to_string();
    Ok(Box::new(UnlinkedTcp {
        listener,
        interface: options.interface.clone(),
        waiting: options.waiting,
        address,
    }))
}

impl UnlinkedTransport for UnlinkedTcp {
    fn address(&self) -> &str {
        &self.address
    }

    fn link(self: Box<Self>, own: NodeId, addresses: &[String]) -> Result<Box<dyn Transport>, Error> {
        Ok(Box::new(TcpTransport::link(self.listener, self.interface, self.waiting, own, addresses)?))
    }
}

/// A node's linked end, with a connection to each other node.
struct TcpTransport {
    links: Vec<Option<FramedConnection>>,
    connector: TcpConnector,
    reconnects: u64,
    waiting: WaitMode,
    /// The node that is read first. It is the one after the last sender, so that none starves.
    next: usize,
    refused: u64,
}

impl TcpTransport {
    fn link(
        listener: TcpListener,
        interface: Option<String>,
        waiting: WaitMode,
        own: NodeId,
        addresses: &[String],
    ) -> Result<Self, Error> {
        let mut connector = TcpConnector::new(listener, interface, own, super::udp::parse(addresses)?)?;
        let links = connector.connect_all(LINK_LIMIT)?;
        Ok(Self { links, connector, reconnects: 0, waiting, next: 0, refused: 0 })
    }

    /// Reconnects the lost connections.
    fn reconnect(&mut self) -> Result<(), Error> {
        if self.connector.is_due() {
            self.reconnects += self.connector.step(&mut self.links)?;
        }
        Ok(())
    }

    /// Returns the next message among the bytes that have already been read.
    fn take_buffered(&mut self, buffer: &mut [u8]) -> Result<Option<ReceivedMessage>, Error> {
        let count = self.links.len();
        for from in (0..count).map(|step| (self.next + step) % count) {
            let Some(Some(link)) = self.links.get_mut(from) else { continue };
            if let Some(bytes) = link.take_message(buffer)? {
                self.next = from + 1;
                return Ok(Some(ReceivedMessage { from, bytes }));
            }
        }
        Ok(None)
    }

    /// Polls each link until one has a message, and sends what is queued.
    fn try_receive(&mut self, buffer: &mut [u8]) -> Result<Option<ReceivedMessage>, Error> {
        let count = self.links.len();
        for from in (0..count).map(|step| (self.next + step) % count) {
            let Some(Some(link)) = self.links.get_mut(from) else { continue };
            if !link.is_open {
                continue;
            }
            link.flush()?;
            if let Some(bytes) = link.receive(buffer, RecvFlags::DONTWAIT)? {
                self.next = from + 1;
                return Ok(Some(ReceivedMessage { from, bytes }));
            }
        }
        Ok(None)
    }

    /// Sleeps until something can be read or sent, or a missing connection needs work.
    fn sleep(&mut self, timeout: Duration) -> Result<(), Error> {
        let has_missing = self.connector.has_missing(&self.links);
        let open = self.links.iter().flatten().filter(|link| link.is_open);
        let mut sockets: Vec<_> = open
            .map(|link| {
                let sends = if link.outbox.is_empty() { PollFlags::empty() } else { PollFlags::OUT };
                PollFd::new(&link.stream, PollFlags::IN | sends)
            })
            .collect();
        if !has_missing {
            return wait::for_any(&mut sockets, timeout).map(|_| ());
        }
        sockets.extend(self.connector.poll_fds());
        wait::for_any(&mut sockets, timeout.min(RECONNECT_SLEEP_MAX))?;
        self.reconnects += self.connector.step(&mut self.links)?;
        Ok(())
    }
}

impl Transport for TcpTransport {
    fn send(&mut self, to: Destination, message: &[u8]) -> Result<(), Error> {
        check_length(message, MESSAGE_MAX)?;
        for (node, link) in self.links.iter_mut().enumerate() {
            let is_receiver = to == Destination::Others || to == Destination::Node(node);
            if is_receiver && let Some(link) = link {
                let is_accepted = link.send(message)?;
                self.refused += u64::from(!is_accepted);
            }
        }
        Ok(())
    }

    fn send_burst(&mut self, to: NodeId, messages: &[&[u8]], timeout: Duration) -> Result<(), Error> {
        messages.iter().try_for_each(|message| check_length(message, MESSAGE_MAX))?;
        if let Some(Some(link)) = self.links.get_mut(to) {
            self.refused += link.send_burst(messages, timeout)?;
        }
        Ok(())
    }

    fn receive(&mut self, buffer: &mut [u8], timeout: Duration) -> Result<Option<ReceivedMessage>, Error> {
        if let Some(received) = self.take_buffered(buffer)? {
            return Ok(Some(received));
        }
        if self.waiting == WaitMode::Polled {
            return wait::polled(timeout, wait::SOCKET_POLLS_PER_CLOCK_READ, wait::YIELD_AFTER, || {
                self.reconnect()?;
                self.try_receive(buffer)
            });
        }
        let deadline = Instant::now() + timeout;
        loop {
            self.reconnect()?;
            let left = deadline.saturating_duration_since(Instant::now());
            let mut links =
                self.links.iter_mut().enumerate().filter_map(|(node, link)| Some((node, link.as_mut()?)));
            let received = match (links.next(), links.next()) {
                // With only one other node, a blocking read replaces `poll` and saves a system call.
                (Some((from, link)), None) if link.is_quiet() && left >= wait::SOCKET_TIMEOUT_MIN => {
                    link.read_timeout.set(link.stream.as_fd(), wait::rounded(left))?;
                    let bytes = link.receive(buffer, RecvFlags::empty())?;
                    bytes.map(|bytes| ReceivedMessage { from, bytes })
                }
                _ => {
                    self.sleep(left)?;
                    self.try_receive(buffer)?
                }
            };
            if received.is_some() {
                return Ok(received);
            }
            if Instant::now() >= deadline {
                return Ok(None);
            }
        }
    }

    fn limits(&self) -> TransportLimits {
        TransportLimits { message: MESSAGE_MAX, piece: None, inline: 0 }
    }

    fn guarantees(&self) -> DeliveryGuarantees {
        DeliveryGuarantees { reliable: true, ordered: true, multicast: false }
    }

    fn counters(&self) -> TransportCounters {
        let links = self.links.iter().enumerate();
        let counts =
            Vec::from_iter(links.filter_map(|(node, link)| Some((node, link.as_ref()?.retransmits()?))));
        TransportCounters {
            refused: self.refused,
            retransmits: counts.iter().map(|(_, count)| count).sum(),
            are_retransmits_unknown: counts.len() < self.links.iter().flatten().count(),
            worst_receiver: counts.into_iter().max_by_key(|(_, count)| *count),
            reconnects: self.reconnects,
            ..TransportCounters::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    const HANG_LIMIT: Duration = Duration::from_secs(120);

    /// Returns two linked nodes for use in one thread. Linking waits for the other node, so it gets a second
    /// thread.
    fn two(waiting: WaitMode) -> [TcpTransport; 2] {
        let listeners = [0, 1].map(|_| TcpListener::bind(("127.0.0.1", 0)).unwrap());
        let addresses = listeners.each_ref().map(|listener| listener.local_addr().unwrap().to_string());
        let [first, second] = listeners;
        let theirs = addresses.clone();
        let other = thread::spawn(move || TcpTransport::link(second, None, waiting, 1, &theirs).unwrap());
        [TcpTransport::link(first, None, waiting, 0, &addresses).unwrap(), other.join().unwrap()]
    }

    /// Sends from one node to the other until a message arrives, and returns it.
    fn first_to_come(nodes: &mut [TcpTransport; 2], from: NodeId) -> Vec<u8> {
        let [first, second] = nodes;
        let (sender, receiver) = if from == 0 { (first, second) } else { (second, first) };
        let deadline = Instant::now() + HANG_LIMIT;
        for number in 0u64.. {
            assert!(Instant::now() < deadline, "nothing has come");
            sender.send(Destination::Others, &number.to_le_bytes()).unwrap();
            // A node makes progress only while it is asked for messages.
            assert_eq!(sender.receive(&mut [0; 64], Duration::from_millis(1)).unwrap(), None);
            let mut buffer = [0; 64];
            if let Some(received) = receiver.receive(&mut buffer, Duration::from_millis(1)).unwrap() {
                assert_eq!(received.from, from);
                return buffer[..received.bytes].to_vec();
            }
        }
        unreachable!()
    }

    #[test]
    fn a_connection_that_is_lost_is_made_anew_whoever_loses_it() {
        for waiting in [WaitMode::Events, WaitMode::Polled] {
            for loser in 0..2 {
                let mut nodes = two(waiting);
                assert_eq!(first_to_come(&mut nodes, 0), 0u64.to_le_bytes());
                nodes[loser].links[1 - loser].as_mut().unwrap().close();
                for from in 0..2 {
                    assert_eq!(first_to_come(&mut nodes, from).len(), 8);
                }
                let reconnects = nodes.each_ref().map(|node| node.counters().reconnects);
                assert_eq!(reconnects, [1, 1], "{waiting:?}, lost by {loser}");
            }
        }
    }

    #[test]
    fn half_a_message_does_not_put_the_next_connection_out_of_step() {
        let mut nodes = two(WaitMode::Events);
        let link = nodes[0].links[1].as_mut().unwrap();
        rustix::net::send(&link.stream, &[200, 0, 0, 0, 1, 2, 3], rustix::net::SendFlags::empty()).unwrap();
        link.close();
        assert_eq!(first_to_come(&mut nodes, 0).len(), 8);
    }

    #[test]
    fn who_calls_as_another_is_not_taken() {
        let mut nodes = two(WaitMode::Events);
        // The local address of an accepted connection is that of the listener.
        let address = nodes[0].links[1].as_ref().unwrap().stream.local_addr().unwrap();
        for number in [0u32, 7, u32::MAX] {
            let mut stranger = std::net::TcpStream::connect(address).unwrap();
            std::io::Write::write_all(&mut stranger, &number.to_le_bytes()).unwrap();
            // The node must close this connection.
            let deadline = Instant::now() + HANG_LIMIT;
            stranger.set_read_timeout(Some(Duration::from_millis(5))).unwrap();
            while !matches!(std::io::Read::read(&mut stranger, &mut [0; 1]), Ok(0)) {
                assert!(Instant::now() < deadline, "{number} was taken");
                nodes[0].receive(&mut [0; 64], Duration::from_millis(1)).unwrap();
            }
        }
        nodes[1].send(Destination::Others, b"here").unwrap();
        assert_eq!(first_to_come(&mut nodes, 1), b"here");
        assert_eq!(nodes[0].counters().reconnects, 0);
    }
}

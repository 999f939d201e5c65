//! The side channel on which nodes exchange [`HandshakeMessage`]s to reconnect: a UDP socket beside the RDMA device.

use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::Duration;

use quanta::Instant;

use super::relink::HandshakeMessage;
use crate::transport::{Error, NodeId};

/// The interval at which the socket is read.
const READ_INTERVAL: Duration = Duration::from_millis(10);
/// A size that no message reaches.
const BUFFER_BYTES: usize = 1024;

/// The socket of the side channel, with the addresses of all nodes.
pub(super) struct SideChannel {
    socket: UdpSocket,
    nodes: Vec<SocketAddr>,
    last_read: Instant,
}

/// Binds a socket to a free port.
pub(super) fn open(ip: IpAddr) -> Result<(UdpSocket, SocketAddr), Error> {
    let open = || {
        let socket = UdpSocket::bind((ip, 0))?;
        socket.set_nonblocking(true)?;
        let address = socket.local_addr()?;
        Ok((socket, address))
    };
    open().map_err(Error::system::<std::io::Error>(format!("UDP at {ip}")))
}

impl SideChannel {
    pub(super) fn new(socket: UdpSocket, nodes: Vec<SocketAddr>) -> Self {
        Self { socket, nodes, last_read: Instant::now() }
    }

    /// Returns whether it is time to read the socket.
    pub(super) fn is_due(&self) -> bool {
        self.last_read.elapsed() >= READ_INTERVAL
    }

    /// Starts the next interval, because the socket is read now.
    pub(super) fn start_interval(&mut self) {
        self.last_read = Instant::now();
    }

    /// Returns the next message of another node, and skips anything else.
    pub(super) fn receive(&self) -> Option<(NodeId, HandshakeMessage)> {
        let mut buffer = [0; BUFFER_BYTES];
        loop {
            match self.socket.recv_from(&mut buffer) {
                Ok((bytes, from)) => {
                    let node = self.nodes.iter().position(|node| *node == from);
                    let message = buffer.get(..bytes).and_then(|text| serde_json::from_slice(text).ok());
                    if let (Some(node), Some(message)) = (node, message) {
                        return Some((node, message));
                    }
                    tracing::debug!(%from, "the incoming connection is not from a bench node");
                }
                // One of our messages has reached a closed port.
                Err(error) if error.kind() == std::io::ErrorKind::ConnectionRefused => {}
                Err(_) => return None,
            }
        }
    }

    /// Sends a message to a node. It may be lost, but important ones are repeated.
    pub(super) fn send(&self, node: NodeId, message: &HandshakeMessage) {
        if let (Some(address), Ok(text)) = (self.nodes.get(node), serde_json::to_vec(message)) {
            let _ = self.socket.send_to(&text, address);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use quanta::Instant;

    use super::super::relink::{QueuePairIdentity, RelinkHandshake};
    use super::*;

    #[test]
    fn what_is_no_call_is_passed_over() {
        let ip = IpAddr::V4(Ipv4Addr::LOCALHOST);
        let (first, first_at) = open(ip).unwrap();
        let (second, second_at) = open(ip).unwrap();
        let (stranger, _) = open(ip).unwrap();
        let half = |queue| QueuePairIdentity { queue, packet: 9, made: 0 };
        let mut end = RelinkHandshake::connected(half(1), half(2));
        end.note_failure();
        end.renew(3, 4, Instant::now());
        let message = end.poll_message(Instant::now()).unwrap();
        let text = serde_json::to_vec(&message).unwrap();
        stranger.send_to(&text, second_at).unwrap();
        first.send_to(b"hello", second_at).unwrap();
        first.send_to(&[], second_at).unwrap();
        let nodes = vec![first_at, second_at];
        SideChannel::new(first, nodes.clone()).send(1, &message);
        let calls = SideChannel::new(second, nodes);
        assert_eq!(calls.receive(), Some((0, message)));
        assert_eq!(calls.receive(), None);
    }
}

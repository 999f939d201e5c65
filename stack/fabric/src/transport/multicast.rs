//! The transport of UDP with multicast. A message to all nodes goes to a group, and one to a single node is
//! unicast.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::os::fd::OwnedFd;
use std::time::Duration;

use rustix::net::{AddressFamily, SocketType};

use super::udp::{self, DatagramSocket, MESSAGE_MAX};
use super::wait;
use super::{
    DeliveryGuarantees, Destination, EndpointOptions, Error, NodeId, ReceivedMessage, Transport,
    TransportCounters, TransportLimits, UnlinkedTransport, WaitMode, check_length,
};

/// The multicast group, from the organization-local scope (RFC 2365, section 6.2).
const GROUP: Ipv4Addr = Ipv4Addr::new(239, 192, 77, 5);

/// A node's end before the others are known.
struct UnlinkedMulticast {
    unicast: UdpSocket,
    ip: Ipv4Addr,
    waiting: WaitMode,
    message: usize,
    address: String,
}

pub(super) fn open(options: &EndpointOptions) -> Result<Box<dyn UnlinkedTransport>, Error> {
    let IpAddr::V4(ip) = options.ip else {
        return Err(Error::Unfit(format!(
            "the multicast transport supports only IPv4, and {} is not an IPv4 address",
            options.ip
        )));
    };
    let unicast = udp::bind(SocketAddr::new(options.ip, 0), options.interface.as_deref())?;
    let address = unicast.local_addr().map_err(Error::system("an address"))?.to_string();
    let EndpointOptions { waiting, message, .. } = *options;
    Ok(Box::new(UnlinkedMulticast { unicast, ip, waiting, message, address }))
}

impl UnlinkedTransport for UnlinkedMulticast {
    fn address(&self) -> &str {
        &self.address
    }

    /// Joins the group at the port of the first node, which nothing else uses there.
    fn link(self: Box<Self>, own: NodeId, addresses: &[String]) -> Result<Box<dyn Transport>, Error> {
        let nodes = udp::parse(addresses)?;
        let port = nodes.first().map_or(0, SocketAddr::port);
        let multicast =
            join_group(self.ip, port).map_err(Error::system(format!("multicast at {GROUP}:{port}")))?;
        udp::enlarge_buffers(&multicast);
        rustix::net::sockopt::set_ip_multicast_if(&self.unicast, &self.ip)
            .map_err(Error::system("the interface of multicast"))?;
        // This lets nodes on one host receive each other's messages.
        self.unicast.set_multicast_loop_v4(true).map_err(Error::system("multicast to this host"))?;
        Ok(Box::new(MulticastTransport {
            unicast: DatagramSocket::new(self.unicast, self.message),
            multicast: DatagramSocket::new(multicast, self.message),
            waiting: self.waiting,
            own,
            nodes,
            group: SocketAddr::new(GROUP.into(), port),
        }))
    }
}

/// Returns a socket that has joined the group. Several on one host share its port.
fn join_group(ip: Ipv4Addr, port: u16) -> std::io::Result<UdpSocket> {
    let socket: OwnedFd = rustix::net::socket(AddressFamily::INET, SocketType::DGRAM, None)?;
    rustix::net::sockopt::set_socket_reuseaddr(&socket, true)?;
    // It is bound to the group's address. Otherwise it would also receive unicast to this port.
    rustix::net::bind(&socket, &SocketAddr::new(GROUP.into(), port))?;
    let socket = UdpSocket::from(socket);
    socket.join_multicast_v4(&GROUP, &ip)?;
    Ok(socket)
}

/// A node's linked end: one socket for unicast, and one for the group.
struct MulticastTransport {
    unicast: DatagramSocket,
    multicast: DatagramSocket,
    waiting: WaitMode,
    own: NodeId,
    nodes: Vec<SocketAddr>,
    group: SocketAddr,
}

impl MulticastTransport {
    /// Receives without waiting. The group comes first, because a token is sent after the messages that it
    /// announces.
    fn try_receive(&mut self, buffer: &mut [u8]) -> Result<Option<ReceivedMessage>, Error> {
        while let Some(datagram) = self.multicast.try_receive(buffer)? {
            // The group also delivers this node's own messages, which are skipped.
            let sender = udp::sender(&self.nodes, datagram);
            if let Some(received) = sender.filter(|received| received.from != self.own) {
                return Ok(Some(received));
            }
        }
        Ok(self.unicast.try_receive(buffer)?.and_then(|datagram| udp::sender(&self.nodes, datagram)))
    }
}

impl Transport for MulticastTransport {
    fn send(&mut self, to: Destination, message: &[u8]) -> Result<(), Error> {
        check_length(message, MESSAGE_MAX)?;
        match to {
            Destination::Node(node) => self.unicast.send(message, udp::node_address(&self.nodes, node)?),
            Destination::Others => self.unicast.send(message, self.group),
        }
    }

    fn send_burst(&mut self, to: NodeId, messages: &[&[u8]], _timeout: Duration) -> Result<(), Error> {
        messages.iter().try_for_each(|message| check_length(message, MESSAGE_MAX))?;
        self.unicast.send_burst(messages, udp::node_address(&self.nodes, to)?)
    }

    fn receive(&mut self, buffer: &mut [u8], timeout: Duration) -> Result<Option<ReceivedMessage>, Error> {
        if self.waiting == WaitMode::Polled {
            return wait::polled(timeout, wait::SOCKET_POLLS_PER_CLOCK_READ, wait::YIELD_AFTER, || {
                self.try_receive(buffer)
            });
        }
        if let Some(received) = self.try_receive(buffer)? {
            return Ok(Some(received));
        }
        let mut sockets = [wait::readable(&self.multicast.socket), wait::readable(&self.unicast.socket)];
        if wait::for_any(&mut sockets, timeout)? { self.try_receive(buffer) } else { Ok(None) }
    }

    fn limits(&self) -> TransportLimits {
        TransportLimits { message: MESSAGE_MAX, piece: None, inline: 0 }
    }

    fn guarantees(&self) -> DeliveryGuarantees {
        DeliveryGuarantees { reliable: false, ordered: false, multicast: true }
    }

    fn counters(&self) -> TransportCounters {
        TransportCounters {
            dropped: self.unicast.dropped() + self.multicast.dropped(),
            ..TransportCounters::default()
        }
    }
}

//! The transport of UDP with multicast. A message to all nodes goes to a group, and one to a single node is
//! unicast.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::os::fd::OwnedFd;
use std::time::Duration;

use rustix::net::{AddressFamily, SocketType};

use super::udp::{self, DatagramSocket, LONGEST};
use super::wait;
use super::{
    DeliveryGuarantees, Destination, EndpointOptions, Error, NodeId, ReceivedMessage, Transport,
    TransportCounters, TransportLimits, UnlinkedTransport, WaitMode, check_length,
};

/// The multicast group, from the organization-local scope (RFC 2365, section 6.2).
const GROUP: Ipv4Addr = Ipv4Addr::new(239, 192, 77, 5);

/// A node's end before the others are known.
struct UnlinkedMulticast {
    single: UdpSocket,
    ip: Ipv4Addr,
    waiting: WaitMode,
    message: usize,
    address: String,
}

pub(super) fn open(place: &EndpointOptions) -> Result<Box<dyn UnlinkedTransport>, Error> {
    let IpAddr::V4(ip) = place.ip else {
        return Err(Error::Unfit(format!("multicast here is of IPv4, and {} is not", place.ip)));
    };
    let single = udp::bind(SocketAddr::new(place.ip, 0))?;
    let address = single.local_addr().map_err(Error::system("an address"))?.to_string();
    let EndpointOptions { waiting, message, .. } = *place;
    Ok(Box::new(UnlinkedMulticast { single, ip, waiting, message, address }))
}

impl UnlinkedTransport for UnlinkedMulticast {
    fn address(&self) -> &str {
        &self.address
    }

    /// Joins the group at the port of the first node, which nothing else uses there.
    fn link(self: Box<Self>, own: NodeId, addresses: &[String]) -> Result<Box<dyn Transport>, Error> {
        let nodes = udp::parse(addresses)?;
        let port = nodes.first().map_or(0, SocketAddr::port);
        let many =
            join_group(self.ip, port).map_err(Error::system(format!("multicast at {GROUP}:{port}")))?;
        udp::make_room(&many);
        rustix::net::sockopt::set_ip_multicast_if(&self.single, &self.ip)
            .map_err(Error::system("the interface of multicast"))?;
        // This lets nodes on one host receive each other's messages.
        self.single.set_multicast_loop_v4(true).map_err(Error::system("multicast to this host"))?;
        Ok(Box::new(MulticastTransport {
            single: DatagramSocket::new(self.single, self.message),
            many: DatagramSocket::new(many, self.message),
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
    single: DatagramSocket,
    many: DatagramSocket,
    waiting: WaitMode,
    own: NodeId,
    nodes: Vec<SocketAddr>,
    group: SocketAddr,
}

impl MulticastTransport {
    /// Receives without waiting. The group comes first, because a token is sent after the messages that it
    /// announces.
    fn try_receive(&mut self, buffer: &mut [u8]) -> Result<Option<ReceivedMessage>, Error> {
        while let Some(came) = self.many.try_receive(buffer)? {
            let sender = udp::sender(&self.nodes, came);
            if let Some(received) = sender.filter(|received| received.from != self.own) {
                return Ok(Some(received));
            }
        }
        Ok(self.single.try_receive(buffer)?.and_then(|came| udp::sender(&self.nodes, came)))
    }
}

impl Transport for MulticastTransport {
    fn send(&mut self, to: Destination, message: &[u8]) -> Result<(), Error> {
        check_length(message, LONGEST)?;
        match to {
            Destination::Node(node) => self.single.send(message, udp::node_address(&self.nodes, node)?),
            Destination::Others => self.single.send(message, self.group),
        }
    }

    fn send_burst(&mut self, to: NodeId, messages: &[&[u8]], _patience: Duration) -> Result<(), Error> {
        messages.iter().try_for_each(|message| check_length(message, LONGEST))?;
        self.single.send_burst(messages, udp::node_address(&self.nodes, to)?)
    }

    fn receive(&mut self, buffer: &mut [u8], patience: Duration) -> Result<Option<ReceivedMessage>, Error> {
        if self.waiting == WaitMode::Polled {
            return wait::polled(patience, wait::LOOKS_AT_SOCKETS, wait::YIELDS, || self.try_receive(buffer));
        }
        if let Some(received) = self.try_receive(buffer)? {
            return Ok(Some(received));
        }
        let mut sockets = [wait::readable(&self.many.socket), wait::readable(&self.single.socket)];
        if wait::for_any(&mut sockets, patience)? { self.try_receive(buffer) } else { Ok(None) }
    }

    fn limits(&self) -> TransportLimits {
        TransportLimits { message: LONGEST, piece: None, inline: 0 }
    }

    fn guarantees(&self) -> DeliveryGuarantees {
        DeliveryGuarantees { reliable: false, ordered: false, multicast: true }
    }

    fn counters(&self) -> TransportCounters {
        TransportCounters {
            dropped: self.single.dropped() + self.many.dropped(),
            ..TransportCounters::default()
        }
    }
}

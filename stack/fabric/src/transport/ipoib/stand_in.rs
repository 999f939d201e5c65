//! Forwards packets between a TUN interface and verbs, as a stand-in for IPoIB. Its figures must always be
//! labelled as emulated.
//!
//! Unlike in the kernel's connected mode, multicast also uses the connections, with one copy for each node.

use std::net::Ipv4Addr;
use std::os::fd::{AsFd, OwnedFd};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::Duration;

use rustix::pipe::PipeFlags;

use super::header::{self, LENGTH, PayloadProtocol};
use super::tun::TunInterface;
use crate::transport::verbs::{QueuePairService, UnlinkedVerbs, VerbsTransport, open_end};
use crate::transport::{Destination, EndpointOptions, Error, NodeId, Transport, UnlinkedTransport, WaitMode};

/// The network of all stand-ins. The last byte of an address is the node's number, counted from one.
const NETWORK: [u8; 3] = [10, 78, 0];
const MASK: Ipv4Addr = Ipv4Addr::new(255, 255, 255, 0);
/// The MTU of datagrams where InfiniBand carries 2048 bytes, which is usual (RFC 4391, section 6).
const MTU_DATAGRAM: usize = 2044;
/// The MTU of connections, as the kernel has it.
const MTU_CONNECTED: usize = 65_520;
/// The number of packets that may arrive at once from another node. Most are short, whatever the MTU is.
const BUFFERED_PACKETS: usize = 128;
/// The number of packets that are forwarded in one direction before the other has its turn.
const PACKETS_PER_TURN: usize = 64;
/// The longest sleep, so that lost nodes are noticed.
const SLEEP_MAX: Duration = Duration::from_millis(500);
/// The place of the destination address in an IPv4 header (RFC 791, section 3.1).
const IPV4_DESTINATION: std::ops::Range<usize> = 16..20;

/// The service of verbs that carries the packets.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum IpoibCarrier {
    /// Datagrams (UD), with an MTU of 2044 or what the port carries.
    Datagram,
    /// A connection to each other node (RC), with an MTU of 65,520.
    Connected,
}

/// A node's stand-in before the others are known.
pub struct UnlinkedStandIn {
    opened: UnlinkedVerbs,
    mtu: usize,
}

/// Opens this node's end.
///
/// # Errors
/// There is no RDMA device, or it lacks resources.
pub fn prepare(carrier: IpoibCarrier, options: &EndpointOptions) -> Result<UnlinkedStandIn, Error> {
    let (service, mtu) = match carrier {
        IpoibCarrier::Datagram => (QueuePairService::Datagram, MTU_DATAGRAM),
        IpoibCarrier::Connected => (QueuePairService::Connected, MTU_CONNECTED),
    };
    if !(1..255).contains(&options.nodes) {
        return Err(Error::Unfit(format!(
            "{} nodes are too many: the emulated IPoIB has only 254 addresses",
            options.nodes
        )));
    }
    // The forwarder never polls, because that would take a processor away from the measurement.
    let options = EndpointOptions { message: mtu + LENGTH, waiting: WaitMode::Events, ..options.clone() };
    Ok(UnlinkedStandIn { opened: open_end(service, &options, BUFFERED_PACKETS)?, mtu })
}

impl UnlinkedStandIn {
    /// Returns the address at which the others reach it. It is one word, to be passed on unchanged.
    #[must_use]
    pub fn address(&self) -> &str {
        self.opened.address()
    }

    /// Creates the interface, and starts a thread that forwards its packets.
    ///
    /// # Errors
    /// An address does not belong to a stand-in, or the interface cannot be created, which needs
    /// `CAP_NET_ADMIN`.
    pub fn start(self, own: NodeId, addresses: &[String]) -> Result<EmulatedIpoib, Error> {
        let verbs = self.opened.into_transport(own, addresses)?;
        let mtu = self.mtu.min(verbs.limits().message.saturating_sub(LENGTH));
        let ip = node_ip(own).ok_or_else(|| Error::Unfit(format!("node {own} has no IPoIB address")))?;
        let tun = TunInterface::open(ip, MASK, mtu)?;
        let name = tun.name.clone();
        let (stopped, stop) = rustix::pipe::pipe_with(PipeFlags::CLOEXEC | PipeFlags::NONBLOCK)
            .map_err(Error::system("a pipe"))?;
        let undelivered = Arc::new(AtomicU64::new(0));
        let failure = Arc::new(OnceLock::new());
        let failed = Arc::clone(&failure);
        let forwarder = PacketForwarder {
            verbs,
            tun,
            stopped,
            nodes: addresses.len(),
            undelivered: Arc::clone(&undelivered),
        };
        let thread = std::thread::Builder::new()
            .name(name.clone())
            .spawn(move || {
                if let Err(error) = forwarder.run(mtu) {
                    tracing::error!(%error, "the emulated IPoIB has failed");
                    let _ = failed.set(error.to_string());
                }
            })
            .map_err(Error::system("a thread"))?;
        Ok(EmulatedIpoib { ip, name, mtu, undelivered, failure, stop: Some(stop), thread: Some(thread) })
    }
}

/// Returns the address of a node's interface.
#[must_use]
pub fn node_ip(node: NodeId) -> Option<Ipv4Addr> {
    let [a, b, c] = NETWORK;
    let last = u8::try_from(node).ok()?.checked_add(1).filter(|last| *last < 255)?;
    Some(Ipv4Addr::new(a, b, c, last))
}

/// An emulated IPoIB interface, which is removed when this is dropped.
#[derive(Debug)]
pub struct EmulatedIpoib {
    /// Its address.
    pub ip: Ipv4Addr,
    /// Its name.
    pub name: String,
    /// The longest packet in bytes.
    pub mtu: usize,
    undelivered: Arc<AtomicU64>,
    failure: Arc<OnceLock<String>>,
    stop: Option<OwnedFd>,
    thread: Option<JoinHandle<()>>,
}

impl EmulatedIpoib {
    /// Returns the number of dropped packets: those for no node, of an unknown protocol, or refused by the
    /// kernel.
    #[must_use]
    pub fn undelivered(&self) -> u64 {
        self.undelivered.load(Ordering::Relaxed)
    }

    /// Checks that packets are still forwarded.
    ///
    /// # Errors
    /// The device has failed.
    pub fn check(&self) -> Result<(), Error> {
        match self.failure.get() {
            None => Ok(()),
            Some(why) => Err(Error::NoDevice(format!("the emulated IPoIB has failed: {why}"))),
        }
    }
}

impl Drop for EmulatedIpoib {
    fn drop(&mut self) {
        drop(self.stop.take());
        if self.thread.take().is_some_and(|thread| thread.join().is_err()) {
            tracing::error!("the thread of the emulated IPoIB panicked");
        }
    }
}

/// The state of the thread that forwards packets between the interface and verbs.
struct PacketForwarder {
    verbs: VerbsTransport,
    tun: TunInterface,
    stopped: OwnedFd,
    nodes: usize,
    undelivered: Arc<AtomicU64>,
}

impl PacketForwarder {
    fn run(mut self, mtu: usize) -> Result<(), Error> {
        let mut buffer = vec![0; LENGTH + mtu];
        loop {
            let outward = self.outward(&mut buffer)?;
            let inward = self.inward(&mut buffer)?;
            // Nothing is written to this pipe. It becomes readable when its other end is closed.
            if matches!(rustix::io::read(&self.stopped, &mut [0; 1][..]), Ok(0)) {
                return Ok(());
            }
            if !outward && !inward {
                let others = [self.tun.descriptor(), self.stopped.as_fd()];
                self.verbs.sleep_with(&others, SLEEP_MAX)?;
            }
        }
    }

    /// Forwards packets from the interface to the other nodes. Returns whether there were any.
    fn outward(&mut self, buffer: &mut [u8]) -> Result<bool, Error> {
        for forwarded in 0..PACKETS_PER_TURN {
            let Some((head, packet)) = buffer.split_at_mut_checked(LENGTH) else { return Ok(false) };
            let Some(bytes) = self.tun.read(packet)? else { return Ok(forwarded > 0) };
            let packet = packet.get(..bytes).unwrap_or_default();
            let Some((to, protocol)) = route(packet, self.nodes) else {
                self.undelivered.fetch_add(1, Ordering::Relaxed);
                continue;
            };
            head.copy_from_slice(&header::emit(protocol));
            self.verbs.send(to, buffer.get(..LENGTH + bytes).unwrap_or_default())?;
        }
        Ok(true)
    }

    /// Forwards packets from the other nodes to the interface. Returns whether there were any.
    fn inward(&mut self, buffer: &mut [u8]) -> Result<bool, Error> {
        for forwarded in 0..PACKETS_PER_TURN {
            let Some(received) = self.verbs.try_receive(buffer)? else { return Ok(forwarded > 0) };
            let message = buffer.get(..received.bytes).unwrap_or_default();
            let is_delivered = match header::parse(message) {
                Some((PayloadProtocol::V4 | PayloadProtocol::V6, packet)) => self.tun.write(packet),
                _ => false,
            };
            if !is_delivered {
                self.undelivered.fetch_add(1, Ordering::Relaxed);
            }
        }
        Ok(true)
    }
}

/// Returns the destination and the protocol of a packet, or `None` if it is not IPv4 or is for no node.
///
/// For example, 10.78.0.1 is node 0. Multicast, broadcast and 10.78.0.255 go to all other nodes.
fn route(packet: &[u8], nodes: usize) -> Option<(Destination, PayloadProtocol)> {
    let protocol @ PayloadProtocol::V4 = PayloadProtocol::from_packet(packet)? else { return None };
    let destination: [u8; 4] = packet.get(IPV4_DESTINATION)?.try_into().ok()?;
    let ip = Ipv4Addr::from(destination);
    let [network @ .., last] = destination;
    let to = match usize::from(last) {
        _ if ip.is_multicast() || ip.is_broadcast() => Destination::Others,
        255 if network == NETWORK => Destination::Others,
        number if network == NETWORK && (1..=nodes).contains(&number) => Destination::Node(number - 1),
        _ => return None,
    };
    Some((to, protocol))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn packet(to: [u8; 4]) -> Vec<u8> {
        let mut packet = vec![0xa5; 28];
        packet[0] = 0x45;
        packet[16..20].copy_from_slice(&to);
        packet
    }

    #[test]
    fn packets_find_their_nodes() {
        let to = |ip| route(&packet(ip), 3).map(|(to, _)| to);
        assert_eq!(to([10, 78, 0, 1]), Some(Destination::Node(0)));
        assert_eq!(to([10, 78, 0, 3]), Some(Destination::Node(2)));
        assert_eq!(to([10, 78, 0, 4]), None);
        assert_eq!(to([10, 78, 0, 0]), None);
        assert_eq!(to([10, 78, 0, 255]), Some(Destination::Others));
        assert_eq!(to([255, 255, 255, 255]), Some(Destination::Others));
        assert_eq!(to([239, 192, 77, 5]), Some(Destination::Others));
        assert_eq!(to([10, 79, 0, 1]), None);
        assert_eq!(route(&[0x60; 40], 3), None);
    }

    #[test]
    fn every_node_has_an_address() {
        assert_eq!(node_ip(0), Some(Ipv4Addr::new(10, 78, 0, 1)));
        assert_eq!(node_ip(253), Some(Ipv4Addr::new(10, 78, 0, 254)));
        assert_eq!(node_ip(254), None);
        assert_eq!(node_ip(usize::MAX), None);
    }

    proptest! {
        #[test]
        fn any_bytes_go_somewhere_or_nowhere(packet: Vec<u8>, nodes in 1usize..254) {
            if let Some((Destination::Node(node), _)) = route(&packet, nodes) {
                prop_assert!(node < nodes);
            }
        }
    }
}

//! The transport of UDP over emulated IPoIB, which is compared with verbs over the same device.

use std::net::SocketAddr;
use std::time::Duration;

use super::stand_in::{EmulatedIpoib, IpoibCarrier, UnlinkedStandIn, node_ip, prepare};
use crate::transport::{
    DeliveryGuarantees, Destination, EndpointOptions, Error, NodeId, ReceivedMessage, Transport,
    TransportCounters, TransportLimits, UnlinkedTransport, WaitMode, udp,
};

/// The port on each node's interface, where nothing else uses it.
const PORT: u16 = 5405;

/// A node's end before the others are known.
struct UnlinkedIpoib {
    prepared: UnlinkedStandIn,
    waiting: WaitMode,
    message: usize,
}

/// Opens this node's end. The interface is created when the others are known.
pub(crate) fn open(
    carrier: IpoibCarrier,
    options: &EndpointOptions,
) -> Result<Box<dyn UnlinkedTransport>, Error> {
    let EndpointOptions { waiting, message, .. } = *options;
    Ok(Box::new(UnlinkedIpoib { prepared: prepare(carrier, options)?, waiting, message }))
}

impl UnlinkedTransport for UnlinkedIpoib {
    fn address(&self) -> &str {
        self.prepared.address()
    }

    fn link(self: Box<Self>, own: NodeId, addresses: &[String]) -> Result<Box<dyn Transport>, Error> {
        let interface = self.prepared.start(own, addresses)?;
        let socket =
            udp::open_at(SocketAddr::new(interface.ip.into(), PORT), None, self.waiting, self.message)?;
        let sockets: Vec<_> = (0..addresses.len())
            .filter_map(node_ip)
            .map(|ip| SocketAddr::new(ip.into(), PORT).to_string())
            .collect();
        Ok(Box::new(IpoibTransport { udp: socket.link(own, &sockets)?, interface }))
    }
}

/// The UDP transport, with the emulated interface that it uses.
struct IpoibTransport {
    udp: Box<dyn Transport>,
    interface: EmulatedIpoib,
}

impl Transport for IpoibTransport {
    fn send(&mut self, to: Destination, message: &[u8]) -> Result<(), Error> {
        self.udp.send(to, message)
    }

    fn receive(&mut self, buffer: &mut [u8], timeout: Duration) -> Result<Option<ReceivedMessage>, Error> {
        let received = self.udp.receive(buffer, timeout)?;
        // A failure of the interface shows as silence, so it is checked only then.
        if received.is_none() {
            self.interface.check()?;
        }
        Ok(received)
    }

    fn limits(&self) -> TransportLimits {
        TransportLimits { piece: Some(self.interface.mtu), ..self.udp.limits() }
    }

    fn guarantees(&self) -> DeliveryGuarantees {
        self.udp.guarantees()
    }

    fn counters(&self) -> TransportCounters {
        self.udp.counters()
    }
}

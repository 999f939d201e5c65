//! Opens a transport on all nodes, and links them with each other.

use super::{NodeGroup, ORDER_LIMIT};
use crate::interface::NetworkInterface;
use crate::measure::MachineCpuTime;
use crate::order::{NodeAnswer, NodeOrder, REVISION};
use crate::survey::SharedNetwork;
use crate::transport::{
    DeliveryGuarantees, Error, MemoryOrder, RdmaPriority, TransportKind, TransportLimits, WaitMode,
};

/// The transport that all nodes are asked to link.
#[derive(Clone, Copy, Debug)]
pub struct LinkRequest<'a> {
    /// The transport.
    pub kind: TransportKind,
    /// How messages are awaited.
    pub waiting: WaitMode,
    /// The size of the longest message in bytes.
    pub message: usize,
    /// The RDMA device. The default is that of the network.
    pub device: Option<&'a str>,
    /// The network. The default is that of each node's own address.
    pub network: Option<&'a SharedNetwork>,
    /// The priority of RDMA packets.
    pub priority: RdmaPriority,
    /// What is opened.
    pub shape: LinkShape,
}

/// What the nodes open for a measurement. All but the transport itself connect just two nodes.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum LinkShape {
    /// The transport, which carries messages between all nodes.
    Messages,
    /// This number of queue pairs, as perftest uses them.
    QueuePairs(usize, MemoryOrder),
    /// This number of TCP connections.
    Connections(usize),
}

impl LinkRequest<'_> {
    /// Returns a request with the default device and network.
    #[must_use]
    pub fn new(kind: TransportKind, waiting: WaitMode, message: usize) -> Self {
        Self {
            kind,
            waiting,
            message,
            device: None,
            network: None,
            priority: RdmaPriority::default(),
            shape: LinkShape::Messages,
        }
    }
}

/// The capabilities of a transport that all nodes have linked.
#[derive(Clone, Copy, Debug)]
pub struct LinkedTransport {
    /// The sizes that it can carry.
    pub limits: TransportLimits,
    /// Its delivery guarantees.
    pub guarantees: DeliveryGuarantees,
    /// Whether its IP packets between hosts may use another interface than the one with the node's address.
    pub may_leave_interface: bool,
}

impl NodeGroup {
    /// Opens a transport on all nodes and links it.
    ///
    /// # Errors
    /// A node cannot open or link it.
    pub fn link(&mut self, request: &LinkRequest<'_>) -> Result<LinkedTransport, Error> {
        // Answers about the previous transport no longer matter.
        self.deferred.clear();
        let addresses = self.open_all(request)?;
        self.link_all(request.kind, &addresses)
    }

    /// Opens a transport on each node in turn, and records what the nodes report. Returns their addresses.
    fn open_all(&mut self, request: &LinkRequest<'_>) -> Result<Vec<String>, Error> {
        let LinkRequest { kind, waiting, message, priority, shape, .. } = *request;
        let (queue_pairs, memory_order, connections) = match shape {
            LinkShape::Messages => (None, MemoryOrder::default(), None),
            LinkShape::QueuePairs(count, order) => (Some(count), order, None),
            LinkShape::Connections(count) => (None, MemoryOrder::default(), Some(count)),
        };
        let binds =
            self.is_remote && kind.is_socket() && request.network.is_none_or(|network| !network.unbound);
        let mut lowest_revision = REVISION;
        let nodes = self.count();
        let mut addresses = Vec::new();
        let mut environments = Vec::new();
        let mut cpu_times = Vec::new();
        self.devices.clear();
        self.endpoints.clear();
        for node in 0..nodes {
            let end = request.network.and_then(|network| network.ends.get(node));
            let ip = end.map(|end| end.ip).or(self.ip);
            let device = request.device.map(str::to_owned).or_else(|| end?.device.clone());
            // The network's port applies only if the request does not name another device.
            let port = end.filter(|end| end.device == device).and_then(|end| end.port);
            self.order(
                node,
                &NodeOrder::Open {
                    kind,
                    ip,
                    binds,
                    nodes,
                    message,
                    waiting,
                    device,
                    port,
                    priority,
                    queue_pairs,
                    memory_order,
                    connections,
                },
            )?;
            let (device, endpoint) = self.answer(node, ORDER_LIMIT, |answer| match answer {
                NodeAnswer::Opened { address, environment, work: time, device, endpoint, revision } => {
                    lowest_revision = lowest_revision.min(revision);
                    addresses.push(address);
                    environments.push(*environment);
                    cpu_times.push(time);
                    Some((device, endpoint))
                }
                _ => None,
            })?;
            // A node of an earlier version names its device but not its port, and does not know the priority.
            if device.is_some() && endpoint.is_none() && priority != RdmaPriority::default() {
                return Err(Error::Unfit(format!(
                    "node {node} would ignore --tclass and --sl; run this version of fencelab on every node"
                )));
            }
            if let Some(device) = device {
                self.devices.push(device);
            }
            if let Some(endpoint) = endpoint {
                self.endpoints.push(endpoint);
            }
        }
        if self.namespaces.is_some() {
            // A node in namespaces does not see the machine's processes.
            cpu_times.fill(MachineCpuTime::read(std::process::id()));
        }
        if self.ip.is_some() {
            // Nodes on one machine talk over loopback, whichever interface has their address.
            for machine in &mut environments {
                machine.interface = Some(NetworkInterface::loopback());
            }
        }
        self.environments = environments;
        self.cpu_times = cpu_times;
        self.revision = lowest_revision;
        Ok(addresses)
    }

    /// Gives each node the addresses of all, and waits until all are linked.
    fn link_all(&mut self, kind: TransportKind, addresses: &[String]) -> Result<LinkedTransport, Error> {
        let nodes = self.count();
        for own in 0..nodes {
            self.order(own, &NodeOrder::Link { own, addresses: addresses.to_vec() })?;
        }
        let mut linked = None;
        let mut count = 0;
        let mut may_leave_interface = false;
        while count < nodes {
            match self.next(ORDER_LIMIT)? {
                Some((_, NodeAnswer::Linked { limits, guarantees, keeps_to_interface })) => {
                    may_leave_interface |= self.is_remote && kind.is_socket() && !keeps_to_interface;
                    linked = Some(LinkedTransport { limits, guarantees, may_leave_interface });
                    count += 1;
                }
                Some(_) => {}
                None => {
                    return Err(Error::Unfit(format!(
                        "{kind}: not all nodes were connected within {ORDER_LIMIT:?}"
                    )));
                }
            }
        }
        linked.ok_or_else(|| Error::Unfit("there are no nodes".to_owned()))
    }
}

//! Controls the nodes of a benchmark, on this machine or on others.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::io::{BufRead, BufReader, Write};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::process::Command;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use crate::interface::NetworkInterface;
use crate::launcher::{HostLauncher, LaunchedNode};
use crate::load::ClockOffset;
use crate::measure::{self, KernelTime, MachineCpuTime, MachineEnvironment, ProcessorAccount};
use crate::namespaces::{NodeNamespaces, command};
use crate::order::{NodeAnswer, NodeOrder, REVISION};
use crate::stop::BenchStop;
use crate::supervisor::NodeSupervisor;
use crate::survey::SharedNetwork;
use crate::transport::{
    DeliveryGuarantees, Error, MemoryOrder, NodeId, RdmaEndpoint, RdmaPriority, TransportKind,
    TransportLimits, WaitMode,
};

/// How long a node may take for a quick order.
const ORDER_LIMIT: Duration = Duration::from_secs(30);
/// How long it may take to notice that the benchmark should end.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// The number of times that clocks are compared. The fastest exchange counts.
const CLOCK_SAMPLES: usize = 20;

/// The place where the nodes of a benchmark run.
#[derive(Clone, Debug)]
pub enum NodePlacement {
    /// Processes on this machine.
    Here {
        /// The number of nodes.
        count: usize,
        /// The command that starts one.
        command: Vec<OsString>,
        /// The address at which they open transports.
        ip: IpAddr,
    },
    /// Processes on this machine, each in [`NodeNamespaces`] of its own. The command gets `--ip` and the node's
    /// address appended, and must name its program by an absolute path.
    Apart {
        /// The number of nodes.
        count: usize,
        /// The command that starts one.
        command: Vec<OsString>,
    },
    /// Other machines. At each address, [`serve`](crate::serve) runs one node.
    There(Vec<SocketAddr>),
    /// Other machines, on which the benchmark starts the nodes itself.
    Hosts {
        /// Their names, as the launcher knows them.
        hosts: Vec<String>,
        /// The program that reaches them.
        launcher: HostLauncher,
        /// The shell script that runs [`serve_launched`](crate::serve_launched) there.
        script: String,
    },
}

impl NodePlacement {
    /// Returns whether the nodes run on other machines.
    #[must_use]
    pub fn is_remote(&self) -> bool {
        matches!(self, Self::There(_) | Self::Hosts { .. })
    }
}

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

/// The channel for orders to one node, which is a local process, a remote server or a launched one.
enum NodeHandle {
    Here(Box<NodeSupervisor>),
    There(TcpStream),
    Launched(LaunchedNode),
}

impl NodeHandle {
    /// Starts a node on this machine. Its lines go to `answers`.
    fn start_here(
        node: NodeId,
        command: &[OsString],
        answers: Sender<(NodeId, String)>,
    ) -> Result<Self, Error> {
        // After the benchmark has ended, answers are dropped.
        let on_line = Arc::new(move |line| drop(answers.send((node, line))));
        let supervisor =
            NodeSupervisor::start(command, on_line).map_err(Error::system(format!("node {node}")))?;
        Ok(Self::Here(Box::new(supervisor)))
    }
}

/// Connects to a node on another machine, and starts a thread that passes its lines to `answers`.
fn connect(
    node: NodeId,
    address: &SocketAddr,
    answers: Sender<(NodeId, String)>,
) -> std::io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(address, ORDER_LIMIT)?;
    stream.set_nodelay(true)?;
    let lines = BufReader::new(stream.try_clone()?);
    std::thread::spawn(move || {
        for line in lines.lines().map_while(Result::ok) {
            if answers.send((node, line)).is_err() {
                break;
            }
        }
    });
    Ok(stream)
}

impl Drop for NodeHandle {
    fn drop(&mut self) {
        if let Self::There(stream) = self {
            // The reading thread also holds the connection, and it has to end before the node can serve the
            // next benchmark.
            let _ = stream.shutdown(std::net::Shutdown::Both);
        }
    }
}

/// The running nodes of a benchmark, which take orders and send answers.
pub struct NodeGroup {
    // The nodes are dropped before their namespaces.
    handles: Vec<NodeHandle>,
    namespaces: Option<NodeNamespaces>,
    answers: Receiver<(NodeId, String)>,
    /// The answers that arrived while another node's answer was awaited.
    deferred: VecDeque<(NodeId, NodeAnswer)>,
    /// The address of all nodes, if they are plain processes on this machine ([`NodePlacement::Here`]).
    ip: Option<IpAddr>,
    /// The offset from each node's clock to that of the first.
    clocks: Vec<ClockOffset>,
    /// The offset from this machine's clock to that of the first node.
    local_offset_ns: i64,
    /// The machines, as the nodes described them when a transport was last opened.
    pub environments: Vec<MachineEnvironment>,
    /// The processor time of the machines at that moment.
    pub(crate) cpu_times: Vec<Option<MachineCpuTime>>,
    /// The RDMA devices that the nodes opened then, if the transport has any.
    pub(crate) devices: Vec<String>,
    /// The ports of those devices.
    pub(crate) endpoints: Vec<RdmaEndpoint>,
    /// The lowest revision of the orders among the nodes, as they have reported it then.
    revision: u32,
    is_remote: bool,
    stop: BenchStop,
}

/// The capabilities of a transport that all nodes have linked.
#[derive(Clone, Copy, Debug)]
pub struct LinkedTransport {
    /// The sizes that it can carry.
    pub limits: TransportLimits,
    /// Its delivery guarantees.
    pub guarantees: DeliveryGuarantees,
}

impl Drop for NodeGroup {
    fn drop(&mut self) {
        self.shut_down();
    }
}

impl NodeGroup {
    /// Starts the nodes, or connects to them. Once `stop` signals, every wait for a node fails with
    /// [`Error::Stopped`].
    ///
    /// # Errors
    /// A node cannot be started or reached.
    pub fn start(nodes: &NodePlacement, stop: &BenchStop) -> Result<Self, Error> {
        let (sender, answers) = channel();
        let mut handles = Vec::new();
        let mut namespaces = None;
        let ip = match nodes {
            NodePlacement::Here { count, command, ip } => {
                for node in 0..*count {
                    handles.push(NodeHandle::start_here(node, command, sender.clone())?);
                }
                Some(*ip)
            }
            NodePlacement::Apart { count, command } => {
                let created = namespaces.insert(NodeNamespaces::create(*count)?);
                for node in 0..*count {
                    let mut words = created.enter(node);
                    words.extend_from_slice(command);
                    words.extend(["--ip".into(), NodeNamespaces::address(node).to_string().into()]);
                    handles.push(NodeHandle::start_here(node, &words, sender.clone())?);
                }
                None
            }
            NodePlacement::There(addresses) => {
                for (node, address) in addresses.iter().enumerate() {
                    let stream = connect(node, address, sender.clone()).map_err(Error::system(format!(
                        "node {node} at {address} (`fencelab bench node` serves one there)"
                    )))?;
                    handles.push(NodeHandle::There(stream));
                }
                None
            }
            NodePlacement::Hosts { hosts, launcher, script } => {
                let mut launched = Vec::new();
                for (node, host) in hosts.iter().enumerate() {
                    let sender = sender.clone();
                    let on_line = move |line| drop(sender.send((node, line)));
                    launched.push(LaunchedNode::spawn(launcher, host, script, on_line)?);
                }
                launched.iter().try_for_each(|node| node.wait_until_started(stop))?;
                handles.extend(launched.into_iter().map(NodeHandle::Launched));
                None
            }
        };
        let count = handles.len();
        let mut group = Self {
            handles,
            namespaces,
            answers,
            deferred: VecDeque::new(),
            ip,
            clocks: vec![ClockOffset::default(); count],
            local_offset_ns: 0,
            environments: Vec::new(),
            cpu_times: Vec::new(),
            devices: Vec::new(),
            endpoints: Vec::new(),
            revision: 0,
            is_remote: nodes.is_remote(),
            stop: stop.clone(),
        };
        if nodes.is_remote() {
            group.compare_clocks()?;
        }
        Ok(group)
    }

    /// Ends the nodes, or disconnects from them.
    pub(crate) fn shut_down(&mut self) {
        // All launched nodes end at the same time, and are then waited for.
        for handle in &mut self.handles {
            if let NodeHandle::Launched(node) = handle {
                node.close();
            }
        }
        self.handles.clear();
        self.namespaces = None;
    }

    /// Returns the number of nodes.
    #[must_use]
    pub fn count(&self) -> usize {
        self.handles.len()
    }

    /// Returns a command that runs where a node runs, or `None` if that is not on this machine.
    pub(crate) fn command_on(&self, node: NodeId, words: &[OsString]) -> Option<Command> {
        let mut all = self.namespaces.as_ref()?.enter(node);
        all.extend_from_slice(words);
        Some(command(&all))
    }

    /// Returns the offset from a node's clock to that of the first node, in nanoseconds.
    #[must_use]
    pub fn clock(&self, node: NodeId) -> i64 {
        self.clocks.get(node).map_or(0, |clock| clock.offset_ns)
    }

    /// Returns the offset of each node, as it was found at the start through the channel for orders.
    pub(crate) fn clocks(&self) -> &[ClockOffset] {
        &self.clocks
    }

    pub(crate) fn is_remote(&self) -> bool {
        self.is_remote
    }

    /// Returns whether the nodes know all orders of this version. That is known once they have opened a transport.
    pub(crate) fn is_up_to_date(&self) -> bool {
        self.revision >= REVISION
    }

    /// Runs a load, and also returns what each node's kernel has spent meanwhile outside any program.
    ///
    /// There is no such list if a node cannot measure it, or if all are on this machine. There, the kernel delivers a
    /// packet in the time of its sender.
    pub(crate) fn with_kernel_time<T>(
        &mut self,
        load: impl FnOnce(&mut Self) -> Result<T, Error>,
    ) -> Result<(T, Option<Vec<KernelTime>>), Error> {
        let before = self.read_processors()?;
        let result = load(self)?;
        let times = before.zip(self.read_processors()?).map(|(before, after)| {
            after.iter().zip(&before).map(|(after, before)| after.kernel_since(before)).collect()
        });
        Ok((result, times))
    }

    fn read_processors(&mut self) -> Result<Option<Vec<ProcessorAccount>>, Error> {
        if !self.is_remote || !self.is_up_to_date() {
            return Ok(None);
        }
        let mut accounts = Vec::new();
        for node in 0..self.count() {
            self.order(node, &NodeOrder::ReadProcessors)?;
            accounts.push(self.answer(node, ORDER_LIMIT, |answer| match answer {
                NodeAnswer::Processors(account) => Some(account),
                _ => None,
            })?);
        }
        Ok(accounts.into_iter().collect())
    }

    /// Returns the time by the first node's clock, in nanoseconds.
    #[must_use]
    pub fn now(&self) -> u64 {
        measure::now().saturating_add_signed(self.local_offset_ns)
    }

    /// Returns the largest possible difference between the clocks, in nanoseconds. It is 0 on one machine.
    #[must_use]
    pub fn clock_error(&self) -> u64 {
        self.clocks.iter().map(|clock| clock.error_ns).max().unwrap_or_default()
    }

    /// Gives a node an order.
    ///
    /// # Errors
    /// The node is gone.
    pub fn order(&mut self, node: NodeId, order: &NodeOrder) -> Result<(), Error> {
        let Some(handle) = self.handles.get_mut(node) else {
            return Err(Error::Unfit(format!("there is no node {node}")));
        };
        let sent = match handle {
            NodeHandle::Here(supervisor) => supervisor.handle_order(order),
            NodeHandle::There(stream) => serde_json::to_string(order)
                .map_err(Into::into)
                .and_then(|line| stream.write_all(format!("{line}\n").as_bytes())),
            NodeHandle::Launched(launched) => {
                serde_json::to_string(order).map(|line| launched.send(line)).map_err(Into::into)
            }
        };
        sent.map_err(Error::system(format!("node {node} takes no orders")))
    }

    /// Waits for the next answer of any node, for at most `timeout`.
    ///
    /// # Errors
    /// A node failed, or sent an invalid answer.
    pub fn next(&mut self, timeout: Duration) -> Result<Option<(NodeId, NodeAnswer)>, Error> {
        match self.deferred.pop_front() {
            Some(deferred) => Ok(Some(deferred)),
            None => self.receive(timeout),
        }
    }

    fn receive(&mut self, timeout: Duration) -> Result<Option<(NodeId, NodeAnswer)>, Error> {
        let deadline = Instant::now() + timeout;
        let received = loop {
            if self.stop.is_asked() {
                return Err(Error::Stopped);
            }
            let left = deadline.saturating_duration_since(Instant::now());
            match self.answers.recv_timeout(left.min(STOP_CHECK_INTERVAL)) {
                Err(RecvTimeoutError::Timeout) if left > STOP_CHECK_INTERVAL => {}
                received => break received,
            }
        };
        match received {
            Ok((node, line)) => match serde_json::from_str(&line) {
                Ok(NodeAnswer::Failed(why)) => Err(Error::Unfit(format!("node {node}: {why}"))),
                Ok(NodeAnswer::NoDevice(why)) => Err(Error::NoDevice(match self.handles.get(node) {
                    Some(NodeHandle::Launched(launched)) => format!("on {}: {why}", launched.host()),
                    Some(NodeHandle::There(_)) => format!("on node {node}: {why}"),
                    _ => why,
                })),
                Ok(answer) => Ok(Some((node, answer))),
                Err(error) => Err(Error::Unfit(format!("node {node} says `{line}`: {error}"))),
            },
            Err(RecvTimeoutError::Timeout) => Ok(None),
            Err(RecvTimeoutError::Disconnected) => Err(Error::Unfit("every node is gone".to_owned())),
        }
    }

    /// Waits for the answer of a node that `wanted` accepts. Its other answers are dropped, and those of
    /// other nodes are kept for [`next`](Self::next).
    ///
    /// # Errors
    /// As for [`next`](Self::next), or no such answer came in time.
    pub fn answer<T>(
        &mut self,
        node: NodeId,
        timeout: Duration,
        mut wanted: impl FnMut(NodeAnswer) -> Option<T>,
    ) -> Result<T, Error> {
        let deadline = Instant::now() + timeout;
        let mut deferred = std::mem::take(&mut self.deferred);
        let found = loop {
            let left = deadline.saturating_duration_since(Instant::now());
            // An answer of this node that was put aside earlier comes first.
            let received = match deferred.iter().position(|(from, _)| *from == node) {
                Some(at) => deferred.remove(at),
                None => self.receive(left)?,
            };
            match received {
                Some((from, answer)) if from == node => {
                    if let Some(found) = wanted(answer) {
                        break found;
                    }
                }
                Some(other) => deferred.push_back(other),
                None => return Err(Error::Unfit(format!("node {node} has not answered for {timeout:?}"))),
            }
        };
        self.deferred = deferred;
        Ok(found)
    }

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
        while count < nodes {
            match self.next(ORDER_LIMIT)? {
                Some((_, NodeAnswer::Linked { limits, guarantees })) => {
                    linked = Some(LinkedTransport { limits, guarantees });
                    count += 1;
                }
                Some(_) => {}
                None => {
                    return Err(Error::Unfit(format!(
                        "{kind}: not all nodes were linked in {ORDER_LIMIT:?}"
                    )));
                }
            }
        }
        linked.ok_or_else(|| Error::Unfit("there are no nodes".to_owned()))
    }

    /// Compares each node's clock with that of the first, using the fastest of several round trips.
    fn compare_clocks(&mut self) -> Result<(), Error> {
        let mut samples = Vec::new();
        for node in 0..self.count() {
            samples.push(self.sample_clock(node)?);
        }
        let first = samples.first().copied().unwrap_or_default();
        self.local_offset_ns = -first.offset_ns;
        self.clocks = samples
            .iter()
            .map(|sample| ClockOffset {
                offset_ns: sample.offset_ns - first.offset_ns,
                error_ns: sample.error_ns + first.error_ns,
            })
            .collect();
        // The first node's clock is the reference, so it has no error.
        if let Some(reference) = self.clocks.first_mut() {
            *reference = ClockOffset::default();
        }
        Ok(())
    }

    /// Asks a node for its time several times, and returns the offset to this machine's clock by the fastest exchange.
    fn sample_clock(&mut self, node: NodeId) -> Result<ClockOffset, Error> {
        let mut offsets = Vec::new();
        for _ in 0..CLOCK_SAMPLES {
            let asked_at = measure::now();
            self.order(node, &NodeOrder::Clock)?;
            let node_time = self.answer(node, ORDER_LIMIT, |answer| match answer {
                NodeAnswer::Clock(time) => Some(time),
                _ => None,
            })?;
            offsets.push(ClockOffset::from_exchange(asked_at, node_time, measure::now()));
        }
        Ok(offsets.into_iter().min_by_key(|offset| offset.error_ns).unwrap_or_default())
    }
}

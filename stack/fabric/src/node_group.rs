//! Controls the nodes of a benchmark, on this machine or on others.

mod clocks;
mod handle;
mod linking;
mod placement;

use std::collections::VecDeque;
use std::ffi::OsString;
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr};
use std::process::Command;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use crate::launcher::LaunchedNode;
use crate::load::ClockOffset;
use crate::measure::{KernelTime, MachineCpuTime, MachineEnvironment, ProcessorAccount};
use crate::namespaces::{NodeNamespaces, command};
use crate::order::{NodeAnswer, NodeOrder, REVISION};
use crate::stop::BenchStop;
use crate::transport::{Error, NodeId, RdmaEndpoint};
use handle::{NodeHandle, connect};

pub use linking::{LinkRequest, LinkShape, LinkedTransport};
pub use placement::NodePlacement;

/// How long a node may take for a quick order.
const ORDER_LIMIT: Duration = Duration::from_secs(30);
/// How long it may take to notice that the benchmark should end.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The running nodes of a benchmark, which take orders and send answers.
pub struct NodeGroup {
    // The nodes are dropped before their namespaces.
    handles: Vec<NodeHandle>,
    namespaces: Option<NodeNamespaces>,
    answers: Receiver<(NodeId, String)>,
    /// The answers that arrived while another node's answer was awaited.
    deferred: VecDeque<(NodeId, NodeAnswer)>,
    /// The address of all nodes, if they share the network of one machine.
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
                        "node {node} at {address} (start it there with `fencelab bench node`)"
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

    /// Makes the nodes open their transports on loopback. They must all run on one host.
    pub(crate) fn use_loopback(&mut self) {
        self.ip = Some(Ipv4Addr::LOCALHOST.into());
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
        sent.map_err(Error::system(format!("node {node} does not accept commands")))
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
            Err(RecvTimeoutError::Disconnected) => {
                Err(Error::Unfit("all nodes have exited or disconnected".to_owned()))
            }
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
}

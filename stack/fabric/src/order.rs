//! The orders of a benchmark to its nodes, and their answers. Each is one line of JSON.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::load::{
    ClockLoad, ClockOffset, LockLoad, LockResult, OneSidedLoad, OneSidedResult, PingPongLoad, PingPongResult,
    ReplayEvent, ReplayLoad, ReplayResult, RingEvent, RingLoad, RingNodeStatus, StreamLoad, StreamResult,
};
use crate::measure::{MachineCpuTime, MachineEnvironment, PortCounters, ProcessorAccount};
use crate::survey::HostSurvey;
use crate::transport::{
    DeliveryGuarantees, MemoryOrder, NodeId, RdmaEndpoint, RdmaPriority, TransportKind, TransportLimits,
    WaitMode,
};

/// The revision of the orders that this version knows. A node of revision 0 has no `connections`, `announces`, `CompareClocks` or
/// `ReadProcessors`.
pub(crate) const REVISION: u32 = 1;

/// An order to a node.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeOrder {
    /// Open a transport, and close the previous one.
    Open {
        /// The transport.
        kind: TransportKind,
        /// The address to open it at. The default is the node's own.
        ip: Option<IpAddr>,
        /// Whether IP sockets are bound to the interface with that address.
        #[serde(default)]
        binds: bool,
        /// The number of nodes.
        nodes: usize,
        /// The size of the longest message in bytes.
        message: usize,
        /// How messages are awaited.
        waiting: WaitMode,
        /// The RDMA device.
        device: Option<String>,
        /// The port of that device.
        #[serde(default)]
        port: Option<u32>,
        /// The priority of RDMA packets.
        #[serde(default)]
        priority: RdmaPriority,
        /// Instead of the transport, open this number of queue pairs for write and read between two nodes.
        #[serde(default)]
        queue_pairs: Option<usize>,
        /// The order in which those queue pairs write to memory.
        #[serde(default)]
        memory_order: MemoryOrder,
        /// Instead of the transport, open this number of TCP connections for a stream between two nodes.
        #[serde(default)]
        connections: Option<usize>,
    },
    /// Link the transport with the other nodes.
    Link {
        /// The number of this node.
        own: NodeId,
        /// The addresses of all nodes.
        addresses: Vec<String>,
    },
    /// Describe the host.
    Survey,
    /// Report the time.
    Clock,
    /// Compare the clock with that of another node, over the linked transport.
    CompareClocks(ClockLoad),
    /// Report how the machine has used its processors.
    ReadProcessors,
    /// Read the error counters of the ports with these names, even if they are down. An earlier version refuses this.
    ReadPorts(Vec<String>),
    /// Run a ping-pong.
    PingPong(PingPongLoad),
    /// Run a stream.
    Stream(StreamLoad),
    /// Measure write or read.
    OneSided(OneSidedLoad),
    /// Run the lock manager.
    Locks(LockLoad),
    /// Run the ring.
    Ring(Box<RingLoad>),
    /// Keep these messages for a replay.
    PrepareReplay(ReplayLoad),
    /// Start that replay at this time of the first node's clock, in nanoseconds.
    Replay(u64),
    /// Stop the running load.
    Stop,
    /// Cut the node off from the others, or reconnect it.
    Cut(bool),
    /// Kill the node (SIGKILL). A new process takes its place.
    Kill,
    /// Freeze the node (SIGSTOP).
    Freeze,
    /// Let the node continue (SIGCONT).
    Thaw,
}

/// An answer of a node.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeAnswer {
    /// The transport is open.
    Opened {
        /// The address at which the others reach it.
        address: String,
        /// The machine.
        environment: Box<MachineEnvironment>,
        /// The processor time of the machine so far, and the benchmark's part of it.
        #[serde(default)]
        work: Option<MachineCpuTime>,
        /// The RDMA device that was opened.
        #[serde(default)]
        device: Option<String>,
        /// The port of that device. A node of an earlier version does not name it.
        #[serde(default)]
        endpoint: Option<RdmaEndpoint>,
        /// The revision of the orders that the node knows.
        #[serde(default)]
        revision: u32,
    },
    /// The transport is linked.
    Linked {
        /// The sizes that it can carry.
        limits: TransportLimits,
        /// Its delivery guarantees.
        guarantees: DeliveryGuarantees,
        /// Whether its IP packets are known to use the interface with the node's address.
        #[serde(default)]
        keeps_to_interface: bool,
    },
    /// The description of the host.
    Surveyed(Box<HostSurvey>),
    /// The time, in nanoseconds.
    Clock(u64),
    /// The clocks are compared. Only the node that has asked can have a result.
    ClocksCompared(Option<ClockOffset>),
    /// The use of the machine's processors, if the node can see it.
    Processors(Option<ProcessorAccount>),
    /// The error counters of some ports.
    Ports(Vec<PortCounters>),
    /// A ping-pong is over.
    PingPong(Box<PingPongResult>),
    /// A stream is over.
    Stream(Box<StreamResult>),
    /// A measurement of write or read is over.
    OneSided(Box<OneSidedResult>),
    /// The lock manager has measured, and runs until it is stopped.
    Locks(Box<LockResult>),
    /// Something happened in the ring.
    Ring(RingEvent),
    /// A replay has made progress.
    Replay(ReplayEvent),
    /// A replay was stopped.
    Replayed(Box<ReplayResult>),
    /// The ring or the lock manager was stopped. Our own ring reports the node's status.
    Stopped(Option<Box<RingNodeStatus>>),
    /// The order was carried out, at this time in nanoseconds.
    Done(u64),
    /// This machine has no device for the transport.
    NoDevice(String),
    /// The order failed.
    Failed(String),
}

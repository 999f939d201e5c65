//! What a group of nodes has reported when it linked a transport.

use std::time::Duration;

use crate::measure::{MachineCpuTime, MachineEnvironment};
use crate::node_group::{LinkedTransport, NodeGroup};
use crate::transport::{NodeId, RdmaEndpoint};

/// The machines and the ports of a group, each list in the order of `nodes`.
pub(super) struct LinkedNodes {
    /// The numbers that the nodes have in the whole benchmark.
    pub(super) nodes: Vec<NodeId>,
    pub(super) transport: LinkedTransport,
    pub(super) environments: Vec<MachineEnvironment>,
    pub(super) cpu_times: Vec<Option<MachineCpuTime>>,
    pub(super) devices: Vec<String>,
    pub(super) endpoints: Vec<RdmaEndpoint>,
    pub(super) clock_error_us: f64,
}

impl LinkedNodes {
    pub(super) fn new(group: &NodeGroup, nodes: Vec<NodeId>, transport: LinkedTransport) -> Self {
        Self {
            nodes,
            transport,
            environments: group.environments.clone(),
            cpu_times: group.cpu_times.clone(),
            devices: group.devices.clone(),
            endpoints: group.endpoints.clone(),
            clock_error_us: Duration::from_nanos(group.clock_error()).as_secs_f64() * 1e6,
        }
    }

    /// Returns the rate of the slowest wire in Gbit/s, if all are known.
    pub(super) fn wire_gigabits(&self) -> Option<f64> {
        if self.transport.may_leave_interface {
            return None;
        }
        let slowest = (0..self.nodes.len()).map(|index| self.wire_megabits(index)).min()??;
        Some(f64::from(slowest) / 1e3)
    }

    fn wire_megabits(&self, index: usize) -> Option<u32> {
        let machine = self.environments.get(index)?;
        let Some(end) = self.endpoints.get(index) else { return machine.interface_megabits };
        let device = machine.devices.iter().find(|device| device.name == end.device)?;
        device.ports.iter().find(|port| port.number == end.port)?.megabits()
    }
}

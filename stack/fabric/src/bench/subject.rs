//! Decides which transport is measured on which network.

use super::BenchPlan;
use crate::node_group::{LinkRequest, LinkShape, LinkedTransport, NodeGroup};
use crate::survey::SharedNetwork;
use crate::transport::{Error, NodeId, TransportKind, WaitMode};

/// One transport on one network with one way of waiting, which is one entry of the report.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct BenchSubject {
    pub(super) kind: TransportKind,
    pub(super) waiting: WaitMode,
    /// The index of its network in the plan. Without one, the nodes use their own addresses.
    pub(super) network: Option<usize>,
}

/// A network, with the transports that are measured on it.
#[derive(Clone, Debug)]
pub struct PlannedNetwork {
    /// The network.
    pub network: SharedNetwork,
    /// The transports.
    pub kinds: Vec<TransportKind>,
    /// Those of them whose failure does not fail the benchmark.
    pub optional: Vec<TransportKind>,
}

impl PlannedNetwork {
    /// Assigns each of `kinds` to every network that can carry it, and adds `on_ipoib` on real IPoIB. With
    /// `device`, RDMA is measured only on the networks of that device.
    ///
    /// A transport of RDMA that fits no network is tried on the first, so that the report says why it is missing.
    #[must_use]
    pub fn assign(
        networks: &[SharedNetwork],
        kinds: &[TransportKind],
        on_ipoib: &[TransportKind],
        device: Option<&str>,
    ) -> Vec<Self> {
        let mut planned = Vec::new();
        for (index, network) in networks.iter().enumerate() {
            let mut assigned = Vec::new();
            if network.is_ipoib() {
                assigned.extend(on_ipoib.iter().copied().filter(|kind| !kinds.contains(kind)));
            }
            for kind in kinds.iter().copied() {
                let fits_no_network = !networks.iter().any(|other| can_carry(other, kind, device));
                if can_carry(network, kind, device) || (index == 0 && kind.is_rdma() && fits_no_network) {
                    assigned.push(kind);
                }
            }
            if !assigned.is_empty() {
                planned.push(Self { network: network.clone(), kinds: assigned, optional: Vec::new() });
            }
        }
        planned
    }

    /// Makes RDMA optional on all networks but the one that gives the answer. If that is IPoIB, IP becomes optional too.
    pub fn mark_optional(planned: &mut [Self]) {
        let has_rdma = |it: &&Self| it.network.has_rdma() && it.kinds.iter().any(|kind| kind.is_verbs());
        let Some(main) = planned.iter().filter(has_rdma).min_by_key(|it| it.network.rdma_rank()).cloned()
        else {
            return;
        };
        for other in planned.iter_mut().filter(|other| other.network != main.network) {
            other.optional.clone_from(&main.kinds);
            other.optional.retain(|kind| kind.is_rdma() || main.network.is_ipoib());
        }
    }
}

/// Returns whether a network can carry a transport. With `device`, RDMA must use that device on every host.
fn can_carry(network: &SharedNetwork, kind: TransportKind, device: Option<&str>) -> bool {
    if !kind.is_rdma() {
        return network.subnet.is_some();
    }
    network.has_rdma() && network.ends.iter().all(|end| device.is_none() || end.device.as_deref() == device)
}

impl BenchPlan {
    /// Returns each transport on each of its networks, with each way of waiting.
    pub(super) fn subjects(&self) -> Vec<BenchSubject> {
        let mut routes: Vec<(Option<usize>, &[TransportKind])> = self
            .networks
            .iter()
            .enumerate()
            .map(|(index, planned)| (Some(index), &planned.kinds[..]))
            .collect();
        if routes.is_empty() {
            routes.push((None, &self.kinds));
        }
        let mut all = Vec::new();
        for (network, kinds) in routes {
            for kind in kinds {
                all.extend(self.waitings.iter().map(|waiting| BenchSubject {
                    kind: *kind,
                    waiting: *waiting,
                    network,
                }));
            }
        }
        all
    }

    pub(super) fn is_optional(&self, subject: BenchSubject) -> bool {
        let planned = subject.network.and_then(|index| self.networks.get(index));
        planned.is_some_and(|planned| planned.optional.contains(&subject.kind))
    }

    /// Starts some of the nodes, or connects to them.
    pub(super) fn start_nodes(&self, nodes: &[NodeId]) -> Result<NodeGroup, Error> {
        NodeGroup::start(&self.nodes.select(nodes), &self.stop)
    }

    /// Links a subject in a group that consists of these nodes.
    pub(super) fn link_nodes(
        &self,
        group: &mut NodeGroup,
        nodes: &[NodeId],
        subject: BenchSubject,
        bytes: usize,
        shape: LinkShape,
    ) -> Result<LinkedTransport, Error> {
        let network = self.network(subject).map(|network| network.between(nodes));
        group.link(&LinkRequest {
            device: self.device.as_deref(),
            network: network.as_ref(),
            priority: self.settings.priority,
            shape,
            ..LinkRequest::new(subject.kind, subject.waiting, bytes)
        })
    }

    /// Returns the network of a subject.
    pub(super) fn network(&self, subject: BenchSubject) -> Option<&SharedNetwork> {
        self.networks.get(subject.network?).map(|planned| &planned.network)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use TransportKind::{Rc, Tcp, Udp};

    use super::*;
    use crate::measure::NetworkInterface;
    use crate::survey::NetworkEnd;
    use crate::transport::RdmaEndpoint;

    /// Returns the InfiniBand port of a node, below its IPoIB interface.
    pub(in crate::bench) fn endpoint(node: u16) -> RdmaEndpoint {
        RdmaEndpoint {
            device: String::from("mlx5_0"),
            port: 1,
            partition_key: Some(0xffff),
            partition_index: 0,
            gid: format!("fe80::{node}"),
            gid_index: 0,
            lid: node,
            carries_ip: true,
        }
    }

    /// Returns Ethernet without RDMA, and IPoIB with it.
    pub(in crate::bench) fn networks() -> [SharedNetwork; 2] {
        [("eth0", 1, 1500, None, None), ("ib0", 32, 2044, Some("datagram"), Some("mlx5_0"))].map(
            |(name, kind, mtu, mode, device)| {
                let (driver, mode) = (Some("mlx5_core".into()), mode.map(String::from));
                let end = NetworkEnd {
                    host: "a".into(),
                    ip: [10, 0, 0, 1].into(),
                    interface: NetworkInterface { name: name.into(), kind, mtu, driver, mode },
                    device: device.map(String::from),
                    port: device.map(|_| 1),
                    megabits: None,
                };
                SharedNetwork {
                    subnet: Some("10.0.0.0/8".into()),
                    ends: vec![end; 2],
                    blocked: false,
                    unbound: false,
                }
            },
        )
    }

    #[test]
    fn each_transport_goes_on_the_networks_that_carry_it() {
        let assign = |kinds: &[TransportKind], on_ipoib: &[TransportKind], device| -> Vec<String> {
            let planned = PlannedNetwork::assign(&networks(), kinds, on_ipoib, device);
            planned.iter().map(|it| format!("{} {:?}", it.network.ends[0].interface.name, it.kinds)).collect()
        };
        assert_eq!(assign(&[Udp, Rc], &[], None), ["eth0 [Udp]", "ib0 [Udp, Rc]"]);
        assert_eq!(assign(&[Rc], &[Udp, Tcp], None), ["ib0 [Udp, Tcp, Rc]"]);
        assert_eq!(assign(&[Udp], &[Udp, Tcp], None), ["eth0 [Udp]", "ib0 [Tcp, Udp]"]);
        assert_eq!(assign(&[Rc], &[], Some("other")), ["eth0 [Rc]"]);
    }
}

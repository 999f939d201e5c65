//! Sends an RC message over the networks before a benchmark, to see whether RDMA gets through.

use super::BenchPlan;
use super::inspection::HostInspection;
use super::ip_probe::{PROBE_BYTES, firewall_warning, silent_node};
use super::subject::PlannedNetwork;
use crate::node_group::{LinkRequest, NodeGroup};
use crate::survey::{SetupWarning, SharedNetwork, WarningKind};
use crate::transport::{Error, NodeId, RdmaEndpoint, TransportKind, WaitMode};

/// The networks over which a message is sent.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ProbeScope {
    /// Those that the plan depends on: InfiniBand without IP, for which nothing else shows that the ports are
    /// connected, and all if there are several.
    ForPlan,
    /// All on which the benchmark would measure RDMA.
    All,
    /// The same, and it is a problem if there is none.
    Required,
}

/// The result of an RC message from the first node to each of the others.
#[derive(Clone, Debug)]
pub struct RdmaProbe {
    /// The name of the network.
    pub network: String,
    /// The host of each node, with the port that it has opened.
    pub ends: Vec<(String, RdmaEndpoint)>,
    /// Whether every node has answered.
    pub is_answered: bool,
}

impl HostInspection {
    /// Sends the messages, and adds their results and warnings. RDMA is left out on an optional network that does not
    /// carry them, and so is a network without IP.
    ///
    /// # Errors
    /// A node cannot be started or reached.
    pub fn probe_rdma(&mut self, plan: &BenchPlan, scope: ProbeScope) -> Result<(), Error> {
        let device = plan.device.as_deref();
        // A device that cannot be opened has a warning of its own.
        if self.hosts.is_empty() || self.hosts.iter().any(|host| host.lacks_rdma(device).is_some()) {
            return Ok(());
        }
        if !plan.nodes.is_remote() {
            if scope != ProbeScope::ForPlan {
                let warning = self.probe_network(plan, None, scope)?;
                self.warnings.extend(warning);
            }
            return Ok(());
        }

        let planned = PlannedNetwork::assign(&self.networks, &[TransportKind::Rc], &[], device);
        let mut networks: Vec<_> = planned.into_iter().map(|planned| planned.network).collect();
        networks.sort_by_key(SharedNetwork::rdma_rank);
        let has_choice = networks.len() > 1 && !self.are_networks_named;
        networks.retain(|network| scope != ProbeScope::ForPlan || has_choice || network.subnet.is_none());

        let mut results = Vec::new();
        for network in &networks {
            results.push(self.probe_network(plan, Some(network), scope)?);
        }
        // InfiniBand gives the answer even if it fails. Among Ethernet cards, the first that works does.
        let is_infiniband = networks.first().is_some_and(SharedNetwork::is_infiniband);
        let main = if is_infiniband { Some(0) } else { results.iter().position(Option::is_none) };
        for (index, (network, warning)) in networks.iter().zip(results).enumerate() {
            match warning {
                None => self.name_firewall(network),
                Some(warning) if has_choice && main.is_some_and(|main| main != index) => {
                    self.notes.push(warning);
                    self.leave_out_rdma(network);
                }
                Some(warning) => {
                    self.warnings.push(warning);
                    self.networks.retain(|other| other != network || other.subnet.is_some());
                }
            }
        }
        Ok(())
    }

    /// Probes one network, and returns what is wrong with it. `None` stands for nodes on this machine.
    fn probe_network(
        &mut self,
        plan: &BenchPlan,
        network: Option<&SharedNetwork>,
        scope: ProbeScope,
    ) -> Result<Option<SetupWarning>, Error> {
        // A failure leaves the nodes in an unknown state, so each network gets new ones.
        let mut group = NodeGroup::start(&plan.nodes, &plan.stop)?;
        let request = LinkRequest {
            device: plan.device.as_deref(),
            network,
            priority: plan.settings.priority,
            ..LinkRequest::new(TransportKind::Rc, WaitMode::Events, PROBE_BYTES)
        };
        // Where no device is known or required, its absence is not worth a warning.
        let needs_device = scope == ProbeScope::Required || network.is_some_and(SharedNetwork::has_rdma);
        let failure = match group.link(&request).and_then(|_| silent_node(&mut group, PROBE_BYTES)) {
            Ok(silent) => silent.map(|node| (node, String::from("the host does not answer"))),
            Err(Error::NoDevice(_)) if !needs_device => return Ok(None),
            Err(Error::Stopped) => return Err(Error::Stopped),
            // The nodes open their ports in turn, so the number of open ports is the node that has failed. If all
            // are open, the error is attributed to node 0.
            Err(error) => Some((group.endpoints.len() % group.count(), error.to_string())),
        };
        Ok(self.record_probe(network, &group.endpoints, failure))
    }

    fn leave_out_rdma(&mut self, network: &SharedNetwork) {
        self.networks.retain(|other| other != network || other.subnet.is_some());
        for end in self.networks.iter_mut().filter(|other| *other == network).flat_map(|it| &mut it.ends) {
            (end.device, end.port) = (None, None);
        }
    }

    /// RC has got through on these ports. If their IP has not, the link is not the cause.
    fn name_firewall(&mut self, network: &SharedNetwork) {
        let blocked =
            self.ip_probes.iter().find(|probe| probe.is_blocked && probe.network.ends == network.ends);
        let Some(blocked) = blocked else { return };
        for warning in
            self.warnings.iter_mut().chain(&mut self.notes).filter(|it| blocked.warnings.contains(it))
        {
            *warning = firewall_warning(&blocked.network, warning.host.clone(), "IPoIB", "RC");
        }
    }

    fn record_probe(
        &mut self,
        network: Option<&SharedNetwork>,
        endpoints: &[RdmaEndpoint],
        failure: Option<(NodeId, String)>,
    ) -> Option<SetupWarning> {
        // Nodes on one machine have one survey.
        let host = |node: NodeId| self.hosts.get(node).or(self.hosts.first()).map(|host| host.host.clone());
        let ends = endpoints.iter().enumerate().filter_map(|(node, end)| Some((host(node)?, end.clone())));
        let probe = RdmaProbe {
            network: match network {
                None => String::from("this machine"),
                Some(network) if endpoints.iter().all(|end| end.carries_ip) || network.subnet.is_none() => {
                    network.name()
                }
                // The subnet has only set up the connections, and RDMA has used other ports.
                Some(_) => String::from("InfiniBand"),
            },
            ends: ends.collect(),
            is_answered: failure.is_none(),
        };
        let warning = probe.limited_members().or_else(|| {
            let (node, why) = failure?;
            let is_ethernet = network.is_some_and(|network| network.has_rdma() && !network.is_infiniband());
            Some(probe.failure(node, host(node).unwrap_or_default(), &why, is_ethernet))
        });
        self.probes.push(probe);
        warning
    }
}

impl RdmaProbe {
    /// Returns the warning about a node that RC does not reach. A port without a LID is a RoCE port.
    fn failure(&self, node: NodeId, host: String, why: &str, is_ethernet: bool) -> SetupWarning {
        let fix = match self.ends.get(node) {
            Some((_, end)) if end.lid == 0 => {
                "let UDP port 4791 pass between the hosts, and try the traffic class of the lossless queue with --tclass"
            }
            Some(_) => {
                "check with `iblinkinfo` that the ports are in one fabric, and that they share the \
                 partition and the service level; or choose an adapter with --device"
            }
            None if is_ethernet => "the bench needs RoCE version 2 on Ethernet, and cannot measure iWARP",
            None => {
                "check that `ibv_devinfo` shows an active port and that the subnet manager has added \
                 the port to the partition, or choose an adapter with --device"
            }
        };
        SetupWarning {
            host,
            cause: Some(WarningKind::SilentRdma.with(&[&self.network])),
            problem: format!("RC does not get through on {}: {why}", self.network),
            fix: fix.to_owned(),
        }
    }

    /// Warns of two limited members, also if the first node is a full one and reaches both.
    fn limited_members(&self) -> Option<SetupWarning> {
        let mut limited = self.ends.iter().filter(|(_, end)| end.is_limited_member());
        let ((first, _), (second, _)) = (limited.next()?, limited.next()?);
        Some(SetupWarning {
            host: second.clone(),
            cause: Some(WarningKind::LimitedMembers.with(&[&self.network, first])),
            problem: format!(
                "on {}, this host and {first} are both limited members of their \
                 partition, so they cannot talk to each other",
                self.network
            ),
            fix: String::from(
                "make their ports full members, for example with `=full` in partitions.conf of opensm",
            ),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::subject::tests::endpoint;

    #[test]
    fn two_limited_members_are_named_although_the_first_node_reaches_them() {
        let warning = |keys: [u16; 3]| {
            let end = |(node, key)| {
                (format!("h{node}"), RdmaEndpoint { partition_key: Some(key), ..endpoint(node) })
            };
            let ends = (1..).zip(keys).map(end).collect();
            RdmaProbe { network: String::from("10.0.0.0/8"), ends, is_answered: true }.limited_members()
        };
        assert_eq!(warning([0x8005, 0x8005, 0x0005]), None);
        let text = warning([0x8005, 0x0005, 0x0005]).unwrap().to_string();
        assert!(text.starts_with("h3: on 10.0.0.0/8, this host and h2 are both limited members"), "{text}");
    }
}

//! Sends a few packets over a network before a benchmark, to see whether IP gets through.

use super::pairs::run_ping_pong;
use crate::load::{PairRole, PingPongLoad};
use crate::node_group::{LinkRequest, NodeGroup, NodePlacement};
use crate::stop::BenchStop;
use crate::survey::{SetupWarning, SharedNetwork, WarningKind};
use crate::transport::{Error, NodeId, TransportKind, WaitMode};

/// The number of messages that must all be lost before a host counts as unreachable.
const PROBES: u64 = 4;
pub(super) const PROBE_BYTES: usize = 64;
/// The headers of UDP and IPv6. Those of IPv4 are shorter.
const HEADER_BYTES: usize = 48;
/// The longest payload of UDP.
const DATAGRAM_MAX: usize = 65_507;

/// The result of the probes on one network.
#[derive(Clone, Debug)]
pub(super) struct IpProbe {
    pub(super) network: SharedNetwork,
    /// Whether not even short datagrams get through. Its only warning then says so.
    pub(super) is_blocked: bool,
    pub(super) warnings: Vec<SetupWarning>,
}

/// The nodes that send the probes.
pub(super) struct IpProber<'a> {
    pub(super) group: NodeGroup,
    pub(super) nodes: &'a NodePlacement,
    pub(super) stop: &'a BenchStop,
}

impl IpProber<'_> {
    /// Probes a network. Without this, every measurement on a blocked one would wait for its time limit.
    pub(super) fn probe(&mut self, mut network: SharedNetwork) -> Result<IpProbe, Error> {
        let subnet = network.name();
        if let Some((node, why)) = self.choose_binding(&mut network)? {
            let warning = SetupWarning {
                host: host_of(&network, node),
                cause: Some(WarningKind::SilentNetwork.with(&[&subnet])),
                problem: format!("{subnet} is not measured: {why}"),
                fix: format!(
                    "try `ping` between the hosts in {subnet}; if that works, allow \
                     UDP and TCP from that subnet in each firewall"
                ),
            };
            return Ok(IpProbe { network, is_blocked: true, warnings: vec![warning] });
        }

        let mut warnings = Vec::from_iter(self.probe_mtu(&network)?);
        // A firewall that drops TCP makes this slow, so only the network of the answer gets it.
        if network.is_ipoib()
            && let Some((node, _)) = self.exchange(&network, TransportKind::Tcp, PROBE_BYTES)?
        {
            warnings.push(firewall_warning(&network, host_of(&network, node), "TCP", "UDP"));
        }
        Ok(IpProbe { network, is_blocked: false, warnings })
    }

    /// Marks a network on which only sockets that are not bound to the interfaces get through. If neither kind does, it
    /// returns a node that does not answer, with the reason.
    pub(super) fn choose_binding(
        &mut self,
        network: &mut SharedNetwork,
    ) -> Result<Option<(NodeId, String)>, Error> {
        if self.exchange(network, TransportKind::Udp, PROBE_BYTES)?.is_none() {
            return Ok(None);
        }
        network.unbound = true;
        let failure = self.exchange(network, TransportKind::Udp, PROBE_BYTES)?;
        network.unbound = failure.is_none();
        Ok(failure)
    }

    /// Warns if a network carries short packets, but not those of the size that its interfaces allow.
    fn probe_mtu(&mut self, network: &SharedNetwork) -> Result<Option<SetupWarning>, Error> {
        let mtu = network.ends.iter().map(|end| end.interface.mtu).min().unwrap_or_default();
        let bytes = (mtu as usize).saturating_sub(HEADER_BYTES).clamp(PROBE_BYTES, DATAGRAM_MAX);
        let end =
            self.exchange(network, TransportKind::Udp, bytes)?.and_then(|(node, _)| network.ends.get(node));
        Ok(end.map(|end| SetupWarning {
            host: end.host.clone(),
            cause: Some(WarningKind::LongPacketsLost.with(&[&end.interface.name, &bytes])),
            problem: format!(
                "{} has an MTU of {}, but packets of {bytes} bytes are lost",
                end.interface.name, end.interface.mtu
            ),
            fix: format!(
                "raise the MTU of the switches in between until `ping -M do -s {bytes} {}` works",
                end.ip
            ),
        }))
    }

    /// Returns a node that does not answer the first one, with the reason.
    fn exchange(
        &mut self,
        network: &SharedNetwork,
        kind: TransportKind,
        bytes: usize,
    ) -> Result<Option<(NodeId, String)>, Error> {
        let request =
            LinkRequest { network: Some(network), ..LinkRequest::new(kind, WaitMode::Events, bytes) };
        match self.group.link(&request).and_then(|_| silent_node(&mut self.group, bytes)) {
            Ok(silent) => Ok(silent
                .map(|node| (node, format!("the host does not answer over {}", kind.name().to_uppercase())))),
            // A firewall can make a send fail. The nodes are then in an unknown state, and are replaced.
            Err(Error::Unfit(why)) => {
                self.group.shut_down();
                self.group = NodeGroup::start(self.nodes, self.stop)?;
                Ok(Some((0, why)))
            }
            Err(error) => Err(error),
        }
    }
}

fn host_of(network: &SharedNetwork, node: NodeId) -> String {
    network.ends.get(node).map(|end| end.host.clone()).unwrap_or_default()
}

/// Says that the packets of a network take another way than through its interfaces.
pub(super) fn unbound_note(network: &SharedNetwork) -> Option<SetupWarning> {
    let first = network.ends.first().filter(|_| network.unbound)?;
    Some(SetupWarning {
        host: first.host.clone(),
        cause: Some(WarningKind::UnboundSockets.with(&[&first.interface.name, &network.name()])),
        problem: format!(
            "sockets that are bound to {} do not reach all hosts in {}, so IP traffic \
             follows the routing table and is not compared with RDMA",
            first.interface.name,
            network.name()
        ),
        fix: String::from(
            "if two interfaces share a wire, set `sysctl net.ipv4.conf.all.arp_ignore=1` on each host",
        ),
    })
}

/// Returns the warning about a link that carries one protocol, and not another.
pub(super) fn firewall_warning(
    network: &SharedNetwork,
    host: String,
    blocked: &str,
    open: &str,
) -> SetupWarning {
    let subnet = network.name();
    SetupWarning {
        host,
        cause: Some(WarningKind::Firewall.with(&[&subnet, &blocked])),
        problem: format!(
            "a firewall seems to block {blocked} on {subnet}, because {open} gets through on the same link"
        ),
        fix: format!(
            "allow all UDP and TCP from {subnet} on each host, for example with \
             `firewall-cmd --zone=trusted --add-source={subnet}`"
        ),
    }
}

/// Sends a message from the first node to each other one over the linked transport. If one of them never answers, it
/// returns the node that is to blame.
pub(super) fn silent_node(group: &mut NodeGroup, bytes: usize) -> Result<Option<NodeId>, Error> {
    for peer in 1..group.count() {
        if reaches(group, 0, peer, bytes)? {
            continue;
        }
        // If the first node reaches nobody although the next two reach each other, its own link is the bad one.
        let is_first_alone =
            peer == 1 && group.count() > 2 && reaches(group, 1, 2, bytes)? && !reaches(group, 0, 2, bytes)?;
        return Ok(Some(if is_first_alone { 0 } else { peer }));
    }
    Ok(None)
}

/// Sends a message, and again if it is lost. Returns whether it was answered.
fn reaches(group: &mut NodeGroup, from: NodeId, peer: NodeId, bytes: usize) -> Result<bool, Error> {
    let load = PingPongLoad { role: PairRole::Asks, peer, bytes, iterations: 1, warm_up: 0, seconds: None };
    for _ in 0..PROBES {
        if run_ping_pong(group, from, load)?.0.lost == 0 {
            return Ok(true);
        }
    }
    Ok(false)
}

//! Looks at the hosts before a benchmark: which networks connect them, and what would spoil the result.

use std::net::Ipv4Addr;
use std::time::Duration;

use super::ip_probe::{IpProbe, IpProber, unbound_note};
use super::rdma_probe::RdmaProbe;
use crate::node_group::{NodeGroup, NodePlacement};
use crate::order::{NodeAnswer, NodeOrder};
use crate::stop::BenchStop;
use crate::survey::{self, HostSurvey, HostTuning, SetupWarning, SharedNetwork, Subnet, WarningKind};
use crate::transport::Error;

/// How long a node may take to describe its host.
const SURVEY_LIMIT: Duration = Duration::from_secs(30);

/// The result of a look at the hosts.
#[derive(Clone, Debug, Default)]
pub struct HostInspection {
    /// The networks between the hosts. For nodes that were given an address, it is the network of that address.
    /// Nodes on one machine have none.
    pub networks: Vec<SharedNetwork>,
    /// The settings that would spoil a measurement.
    pub warnings: Vec<SetupWarning>,
    /// The same about optional networks, and what limits a correct setup. They fail nothing.
    pub notes: Vec<SetupWarning>,
    /// Whether the user has named the networks, so that none of them is optional.
    pub are_networks_named: bool,
    /// Whether a node is of an earlier version, which has no lock manager, write or read.
    pub has_old_node: bool,
    /// The IPoIB network between hosts whose nodes were given addresses of another network.
    pub other_ipoib: Option<SharedNetwork>,
    /// The results of [`probe_rdma`](Self::probe_rdma).
    pub probes: Vec<RdmaProbe>,
    pub(super) ip_probes: Vec<IpProbe>,
    pub(super) hosts: Vec<HostSurvey>,
}

impl HostInspection {
    /// Returns what is known of this machine without a look at its settings.
    #[must_use]
    pub fn of_loopback() -> Self {
        Self { hosts: vec![HostSurvey::without_verbs(Ipv4Addr::LOCALHOST.into())], ..Self::default() }
    }

    /// Adds a warning for each host that can open no RDMA device, or not the named one.
    pub fn require_rdma(&mut self, device: Option<&str>) {
        self.warnings.extend(self.hosts.iter().filter_map(|host| host.lacks_rdma(device)));
    }

    /// Returns whether the hosts share IPoIB, but only such that does not carry UDP.
    #[must_use]
    pub fn is_ipoib_blocked(&self) -> bool {
        self.ip_probes.iter().any(|probe| probe.is_blocked && probe.network.is_ipoib())
            && !self.networks.iter().any(SharedNetwork::is_ipoib)
    }

    /// Returns the subnets that do not carry UDP between all hosts.
    #[must_use]
    pub fn silent_networks(&self) -> Vec<String> {
        self.ip_probes.iter().filter(|probe| probe.is_blocked).map(|probe| probe.network.name()).collect()
    }

    /// Returns the names of the hosts that have no RDMA adapter.
    #[must_use]
    pub fn hosts_without_adapter(&self) -> Vec<&str> {
        self.hosts.iter().filter(|host| !host.has_adapter()).map(|host| host.host.as_str()).collect()
    }

    /// Returns the settings of the hosts that have an adapter.
    #[must_use]
    pub fn tuning(&self) -> Vec<HostTuning> {
        self.hosts.iter().filter_map(HostSurvey::tuning).collect()
    }

    /// If the answer will be about IPoIB, turns the warnings about other networks and cards into notes.
    pub fn focus_on_ipoib(&mut self, device: Option<&str>) {
        let is_main = |probe: &&IpProbe| {
            let mut ends = probe.network.ends.iter();
            probe.network.is_infiniband()
                && ends.all(|end| device.is_none() || end.device.as_deref() == device)
        };
        let main = self
            .ip_probes
            .iter()
            .filter(is_main)
            .min_by_key(|probe| (probe.is_blocked, probe.network.rdma_rank()));
        let Some(main) = main.filter(|_| !self.are_networks_named) else { return };

        let related =
            [survey::warnings_about_network(&self.hosts, &main.network), main.warnings.clone()].concat();
        self.notes.extend(self.warnings.extract_if(.., |warning| !related.contains(warning)));
    }

    /// Returns a warning if a host has real IPoIB, but none of the networks is IPoIB.
    #[must_use]
    pub fn unused_ipoib(&self) -> Option<SetupWarning> {
        survey::unused_ipoib(&self.hosts, &self.networks)
    }
}

/// Looks at the hosts of the nodes. `wanted` limits the networks of [`NodePlacement::Hosts`].
///
/// # Errors
/// A node cannot be started or reached, or the hosts share no subnet.
pub fn inspect(nodes: &NodePlacement, wanted: &[Subnet], stop: &BenchStop) -> Result<HostInspection, Error> {
    let hosts = match nodes {
        NodePlacement::Apart { .. } => return Ok(HostInspection::default()),
        NodePlacement::Here { ip, .. } => vec![HostSurvey::of_this_host(*ip)],
        NodePlacement::There(addresses) => match survey_all(&mut NodeGroup::start(nodes, stop)?) {
            // A node of an earlier version does not know the order, and can still measure the parts that it has.
            Err(Error::Unfit(why)) => {
                let warning = SetupWarning {
                    host: addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "),
                    cause: Some(WarningKind::OldNode.with(&[])),
                    problem: format!(
                        "the hosts' settings are not checked, and locks, RDMA write \
                         and RDMA read are not measured: {why}"
                    ),
                    fix: String::from("run this version of fencelab on every node"),
                };
                return Ok(HostInspection {
                    warnings: vec![warning],
                    has_old_node: true,
                    ..HostInspection::default()
                });
            }
            surveyed => surveyed?,
        },
        NodePlacement::Hosts { hosts, .. } => return inspect_launched(nodes, hosts, wanted, stop),
    };
    let mut networks: Vec<SharedNetwork> = survey::network_of_nodes(&hosts).into_iter().collect();
    let mut warnings = survey::warnings(&hosts, &networks);
    if let Some(warning) = networks.first().and_then(shared_address) {
        warnings.push(warning);
    }
    // Nodes on one machine have no network between them. For others, a shared IPoIB that they do not use is noted.
    let mut other_ipoib = None;
    if !nodes.is_remote() {
        networks.clear();
    } else if !networks.iter().any(SharedNetwork::is_ipoib) {
        other_ipoib =
            survey::shared_networks(&hosts, &[]).into_iter().flatten().find(SharedNetwork::is_ipoib);
    }
    // Nodes that were started by hand may be on a routed network too.
    for network in networks.iter_mut().chain(&mut other_ipoib) {
        if network.ends.iter().any(|end| !end.ip.is_loopback()) {
            IpProber { group: NodeGroup::start(nodes, stop)?, nodes, stop }.choose_binding(network)?;
        }
    }
    let notes = notes(&hosts, &networks);
    Ok(HostInspection { networks, warnings, notes, other_ipoib, hosts, ..HostInspection::default() })
}

fn notes(hosts: &[HostSurvey], networks: &[SharedNetwork]) -> Vec<SetupWarning> {
    let mut notes = survey::notes(hosts, networks);
    notes.extend(networks.iter().filter_map(unbound_note));
    notes
}

/// Warns if nodes that were started by hand have the same address of a real interface.
fn shared_address(network: &SharedNetwork) -> Option<SetupWarning> {
    let is_shared = |ip| network.ends.iter().filter(|end| end.ip == ip).count() > 1;
    let end = network.ends.iter().find(|end| !end.interface.is_loopback() && is_shared(end.ip))?;
    Some(SetupWarning {
        host: end.host.clone(),
        cause: Some(WarningKind::SharedAddress.with(&[&end.ip])),
        problem: format!(
            "several nodes have the address {}, so they talk over loopback and not over {}",
            end.ip, end.interface.name
        ),
        fix: String::from("start each node on a machine of its own"),
    })
}

fn survey_all(group: &mut NodeGroup) -> Result<Vec<HostSurvey>, Error> {
    (0..group.count())
        .map(|node| {
            group.order(node, &NodeOrder::Survey)?;
            group.answer(node, SURVEY_LIMIT, |answer| match answer {
                NodeAnswer::Surveyed(survey) => Some(*survey),
                _ => None,
            })
        })
        .collect()
}

/// Looks at hosts on which the benchmark starts the nodes itself, and probes each network that they share.
fn inspect_launched(
    nodes: &NodePlacement,
    names: &[String],
    wanted: &[Subnet],
    stop: &BenchStop,
) -> Result<HostInspection, Error> {
    let mut group = NodeGroup::start(nodes, stop)?;
    let mut hosts = survey_all(&mut group)?;
    for (host, name) in hosts.iter_mut().zip(names) {
        host.host.clone_from(name);
    }
    let shared = survey::shared_networks(&hosts, wanted)
        .map_err(|why| Error::system("no network to measure")(std::io::Error::other(why)))?;
    let mut prober = IpProber { group, nodes, stop };
    let ip_probes: Vec<IpProbe> =
        shared.iter().map(|network| prober.probe(network.clone())).collect::<Result<_, _>>()?;

    let mut warnings = if wanted.is_empty() { survey::omitted_networks(&hosts, &shared) } else { Vec::new() };
    warnings.extend(ip_probes.iter().flat_map(|probe| probe.warnings.clone()));
    let mut networks: Vec<SharedNetwork> = ip_probes.iter().filter_map(usable_part).collect();
    if wanted.is_empty() {
        // A port whose IP is blocked has a warning already.
        let bare = survey::infiniband_without_ip(&hosts, &shared);
        warnings.extend(survey::omitted_ports(&hosts, &[&shared[..], &bare].concat()));
        networks.extend(bare);
    }
    warnings.extend(survey::warnings(&hosts, &networks));
    let are_networks_named = !wanted.is_empty();
    Ok(HostInspection {
        notes: notes(&hosts, &networks),
        networks,
        warnings,
        are_networks_named,
        ip_probes,
        hosts,
        ..HostInspection::default()
    })
}

/// Returns what can be measured of a network. RDMA on InfiniBand passes no firewall.
fn usable_part(IpProbe { network, is_blocked, .. }: &IpProbe) -> Option<SharedNetwork> {
    if !is_blocked {
        return Some(network.clone());
    }
    network.is_infiniband().then(|| SharedNetwork { subnet: None, blocked: true, ..network.clone() })
}

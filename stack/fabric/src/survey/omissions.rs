//! Finds the networks that a benchmark leaves out although they were probably meant to be measured.

use std::collections::BTreeSet;

use super::networks::may_connect_hosts;
use super::{HostAddress, HostSurvey, SetupWarning, SharedNetwork, Subnet, WarningKind};

/// Returns a warning for each host that keeps a network from being among the `shared` ones.
pub(crate) fn omitted_networks(hosts: &[HostSurvey], shared: &[SharedNetwork]) -> Vec<SetupWarning> {
    let mut subnets = Vec::new();
    for (node, host) in hosts.iter().enumerate() {
        let measured_ends: Vec<_> = shared.iter().filter_map(|network| network.ends.get(node)).collect();
        for address in host.addresses.iter().filter(|address| may_connect_hosts(address) && !address.is_down)
        {
            let is_measured = measured_ends.iter().any(|end| end.interface == address.interface);
            if !is_measured
                && let Some(subnet) = Subnet::around(address.ip, address.prefix)
                && !subnets.contains(&subnet)
            {
                subnets.push(subnet);
            }
        }
    }
    let mut warnings: Vec<_> = subnets.into_iter().flat_map(|subnet| hosts_outside(hosts, subnet)).collect();
    if let Some(warning) = missing_ipoib(hosts, shared) {
        warnings.push(warning);
    }
    warnings
}

/// Returns a warning for each active RDMA port that none of the networks uses.
pub(crate) fn omitted_ports(hosts: &[HostSurvey], networks: &[SharedNetwork]) -> Vec<SetupWarning> {
    let mut warnings = Vec::new();
    // A host without an adapter has a warning of its own.
    if hosts.iter().any(|host| host.devices.is_empty()) {
        return warnings;
    }
    for (node, host) in hosts.iter().enumerate() {
        for port in host.ports.iter().filter(|port| port.is_active() && !port.is_measured(node, networks)) {
            let (why, fix) = if port.is_infiniband {
                ("another host has no matching active port", "connect a port on each host")
            } else {
                (
                    "the port has no address in a subnet in which all hosts have RDMA",
                    "give the port's interface such an address",
                )
            };
            warnings.push(SetupWarning {
                host: host.host.clone(),
                cause: Some(WarningKind::OmittedPort.with(&[&port.device, &port.number])),
                problem: format!("port {} of {} is not measured: {why}", port.number, port.device),
                fix: format!("{fix}, or choose the networks with --network"),
            });
        }
    }
    warnings
}

/// Returns a warning for each host that has no working address in a subnet.
fn hosts_outside(hosts: &[HostSurvey], subnet: Subnet) -> Vec<SetupWarning> {
    // A subnet with a single address connects no hosts. The bridges of containers are such subnets.
    let ips = hosts.iter().flat_map(|host| &host.addresses).map(|address| address.ip);
    if ips.filter(|ip| subnet.contains(*ip)).collect::<BTreeSet<_>>().len() < 2 {
        return Vec::new();
    }
    hosts.iter().filter_map(|host| host_outside(host, subnet)).collect()
}

/// Returns a warning if a host has no address in a subnet, or only on interfaces that are down.
fn host_outside(host: &HostSurvey, subnet: Subnet) -> Option<SetupWarning> {
    let inside = host.addresses.iter().filter(|address| subnet.contains(address.ip));
    // An address that is up is preferred.
    let (cause, why, fix) = match inside.min_by_key(|address| address.is_down) {
        // One that is up needs no warning, and an IPoIB interface that is down has a warning of its own.
        Some(address) if !address.is_down || address.interface.is_ipoib() => return None,
        Some(HostAddress { interface, .. }) => (
            WarningKind::SubnetDown.with(&[&subnet, &interface.name]),
            format!("{} is down", interface.name),
            format!("`ip link set {} up`, and check its cable", interface.name),
        ),
        None => (
            WarningKind::NoAddress.with(&[&subnet]),
            String::from("this host has no address in that subnet"),
            String::from("add an address with `ip address add`, or choose the networks with --network"),
        ),
    };
    Some(SetupWarning {
        host: host.host.clone(),
        cause: Some(cause),
        problem: format!("{subnet} is not measured: {why}"),
        fix,
    })
}

/// Warns if all hosts are on InfiniBand, but RDMA cannot be compared with IPoIB.
fn missing_ipoib(hosts: &[HostSurvey], shared: &[SharedNetwork]) -> Option<SetupWarning> {
    if shared.iter().any(SharedNetwork::is_ipoib) || super::infiniband_without_ip(hosts, shared).is_empty() {
        return None;
    }
    let has_ipoib = |host: &&HostSurvey| {
        host.addresses
            .iter()
            .any(|address| address.interface.is_ipoib() && !address.is_down && may_connect_hosts(address))
    };
    let host = hosts.iter().find(|host| !has_ipoib(host)).or(hosts.first())?;
    Some(SetupWarning {
        host: host.host.clone(),
        cause: Some(WarningKind::NoSharedIpoib.with(&[])),
        problem: String::from("the hosts have InfiniBand but share no IPoIB, so real IPoIB is not measured"),
        fix: String::from(
            "run `modprobe ib_ipoib`; then, on each host, bring up the interface that `ip link \
             show type ipoib` lists, and give it an address in a common subnet",
        ),
    })
}

/// Returns a warning about a real IPoIB interface, if none of these networks is IPoIB.
pub(crate) fn unused_ipoib(hosts: &[HostSurvey], measured: &[SharedNetwork]) -> Option<SetupWarning> {
    if measured.iter().any(SharedNetwork::is_ipoib) {
        return None;
    }
    hosts.iter().find_map(|host| {
        let name = &host.addresses.iter().find(|address| address.interface.is_ipoib())?.interface.name;
        Some(SetupWarning {
            host: host.host.clone(),
            cause: Some(WarningKind::UnusedIpoib.with(&[name])),
            problem: format!("{name} is real IPoIB, but it does not connect the nodes, so only an emulation is measured"),
            fix: String::from(
                "name hosts that share IPoIB with --hosts, or ask for the emulation with `--transport ipoib-ud,ipoib-rc`",
            ),
        })
    })
}

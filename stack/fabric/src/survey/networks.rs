//! Finds the networks that all hosts are connected to.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::{HostAddress, HostSurvey, PortSurvey};
use crate::interface::NetworkInterface;

/// An IP subnet, such as `10.1.0.0/16`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Subnet {
    first: IpAddr,
    prefix: u32,
}

impl Subnet {
    /// Returns the subnet of an address, or `None` if the prefix is longer than the address.
    pub(super) fn around(ip: IpAddr, prefix: u32) -> Option<Self> {
        let first = match ip {
            IpAddr::V4(ip) => {
                let mask = u32::MAX.checked_shl(32_u32.checked_sub(prefix)?).unwrap_or(0);
                Ipv4Addr::from_bits(ip.to_bits() & mask).into()
            }
            IpAddr::V6(ip) => {
                let mask = u128::MAX.checked_shl(128_u32.checked_sub(prefix)?).unwrap_or(0);
                Ipv6Addr::from_bits(ip.to_bits() & mask).into()
            }
        };
        Some(Self { first, prefix })
    }

    pub(super) fn contains(self, ip: IpAddr) -> bool {
        Self::around(ip, self.prefix) == Some(self)
    }
}

impl fmt::Display for Subnet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.first, self.prefix)
    }
}

impl FromStr for Subnet {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = |(ip, prefix): (&str, &str)| Self::around(ip.parse().ok()?, prefix.parse().ok()?);
        text.split_once('/')
            .and_then(parse)
            .ok_or_else(|| String::from("expected a subnet such as 10.1.0.0/16"))
    }
}

/// A network that connects all hosts of a benchmark.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct SharedNetwork {
    /// Its IP subnet. It is `None` for InfiniBand without IPoIB, whose ends borrow the addresses of another
    /// network to set up their connections.
    pub subnet: Option<String>,
    /// The connection of each host, in the order of the nodes.
    pub ends: Vec<NetworkEnd>,
    /// Whether it lacks a subnet only because its IPoIB carries no packets.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub blocked: bool,
    /// Whether its packets get through only if the sockets are not bound to the interfaces, as in a routed mesh.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unbound: bool,
}

/// The connection of one host to a network.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct NetworkEnd {
    /// The name of the host.
    pub host: String,
    /// Its address.
    pub ip: IpAddr,
    /// The interface with that address.
    pub interface: NetworkInterface,
    /// The RDMA device on this network.
    pub device: Option<String>,
    /// The port of that device.
    pub port: Option<u32>,
    /// The rate of its wire in Mbit/s, from version 1.13 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub megabits: Option<u32>,
}

impl SharedNetwork {
    /// Returns whether every host has an RDMA device on it.
    #[must_use]
    pub fn has_rdma(&self) -> bool {
        self.ends.iter().all(|end| end.device.is_some())
    }

    /// Returns whether it is the kernel's IP over InfiniBand.
    #[must_use]
    pub fn is_ipoib(&self) -> bool {
        self.subnet.is_some() && self.ends.iter().all(|end| end.interface.is_ipoib())
    }

    /// Returns whether its RDMA ports are InfiniBand.
    #[must_use]
    pub fn is_infiniband(&self) -> bool {
        self.has_rdma() && (self.is_ipoib() || self.subnet.is_none())
    }

    /// Returns a key that sorts the networks with RDMA: IPoIB, also if it is blocked, and then the fastest ports. Among
    /// equally fast ones, InfiniBand comes first.
    pub(crate) fn rdma_rank(&self) -> (bool, bool, Reverse<Option<u32>>, bool) {
        let megabits = self.ends.iter().map(|end| end.megabits).min().flatten();
        (!self.is_ipoib(), !self.blocked, Reverse(megabits), !self.is_infiniband())
    }

    /// Returns the network between only two of its hosts.
    pub(crate) fn between(&self, nodes: &[usize]) -> Self {
        let ends = nodes.iter().filter_map(|node| self.ends.get(*node).cloned()).collect();
        Self { ends, subnet: self.subnet.clone(), ..*self }
    }

    /// Returns the names of its RDMA adapters, such as `mlx5_0` or `mlx5_0/mlx4_0`.
    pub(crate) fn adapters(&self) -> String {
        let mut names = Vec::new();
        for name in self.ends.iter().filter_map(|end| end.device.as_deref()) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names.join("/")
    }

    /// Returns its subnet, or else the first host's port, as in `InfiniBand (mlx5_1, port 1)`.
    #[must_use]
    pub fn name(&self) -> String {
        match (&self.subnet, self.ends.first()) {
            (Some(subnet), _) => subnet.clone(),
            (None, Some(NetworkEnd { device: Some(device), port: Some(port), .. })) => {
                format!("InfiniBand ({device}, port {port})")
            }
            (None, _) => String::from("InfiniBand"),
        }
    }

    /// Describes the interface of the first host, and that of a host with another kind of link.
    pub(crate) fn link(&self) -> String {
        let mut interfaces = self.ends.iter().map(|end| &end.interface);
        let Some(first) = interfaces.next() else { return String::new() };
        match interfaces.find(|other| other.kind != first.kind) {
            Some(other) => format!("{} and {}", first.description(), other.description()),
            None => first.description(),
        }
    }

    fn from_addresses(subnet: Subnet, hosts: &[HostSurvey], addresses: &[&HostAddress]) -> Self {
        let end = |(host, address): (&HostSurvey, &&HostAddress)| NetworkEnd {
            host: host.host.clone(),
            ip: address.ip,
            interface: address.interface.clone(),
            device: address.rdma.as_ref().map(|rdma| rdma.device.clone()),
            port: address.rdma.as_ref().map(|rdma| rdma.port),
            megabits: address.megabits,
        };
        Self {
            subnet: Some(subnet.to_string()),
            ends: hosts.iter().zip(addresses).map(end).collect(),
            blocked: false,
            unbound: false,
        }
    }

    fn has_interfaces_of(&self, other: &Self) -> bool {
        self.ends.iter().zip(&other.ends).all(|(end, other_end)| end.interface == other_end.interface)
    }
}

impl fmt::Display for SharedNetwork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(first) = self.ends.first() else { return Ok(()) };
        match &self.subnet {
            Some(subnet) => write!(f, "{subnet}, {}", self.link())?,
            None if self.blocked => f.write_str("InfiniBand whose IPoIB is blocked")?,
            None => f.write_str("InfiniBand without IPoIB")?,
        }
        if !self.has_rdma() {
            return Ok(());
        }
        match (&first.device, first.port) {
            (Some(device), Some(port @ 2..)) => write!(f, ", with RDMA on port {port} of {device}"),
            (Some(device), _) => write!(f, ", with RDMA on {device}"),
            (None, _) => Ok(()),
        }
    }
}

/// Returns the networks in which each host has an address of its own. If `wanted` names subnets, only those
/// count, and their hosts may be connected by routers.
///
/// # Errors
/// A host is named twice, there is no such network, or one that is wanted does not connect all hosts.
pub(crate) fn shared_networks(hosts: &[HostSurvey], wanted: &[Subnet]) -> Result<Vec<SharedNetwork>, String> {
    check_distinct(hosts)?;
    if !wanted.is_empty() {
        return wanted.iter().map(|subnet| network_in(hosts, *subnet)).collect();
    }
    // A network of all hosts must be one of the first host's.
    let mut candidates: Vec<&HostAddress> =
        hosts.iter().take(1).flat_map(|host| &host.addresses).filter(|address| is_usable(address)).collect();
    // A link is measured once, and with IPv4 if it has both versions.
    candidates.sort_by_key(|address| address.ip.is_ipv6());
    let mut found: Vec<SharedNetwork> = Vec::new();
    for subnet in candidates.iter().filter_map(|address| Subnet::around(address.ip, address.prefix)) {
        if let Ok(network) = network_in(hosts, subnet)
            && !found.iter().any(|other| other.has_interfaces_of(&network))
        {
            found.push(network);
        }
    }
    if found.is_empty() {
        let listed: Vec<String> = hosts.iter().map(list_addresses).collect();
        return Err(format!(
            "the hosts share no subnet ({}); if routers connect them, name a subnet that covers all with --network",
            listed.join("; ")
        ));
    }
    Ok(found)
}

fn check_distinct(hosts: &[HostSurvey]) -> Result<(), String> {
    for (index, host) in hosts.iter().enumerate().filter(|(_, host)| host.addresses.iter().any(is_usable)) {
        if let Some(other) = hosts.iter().take(index).find(|other| other.addresses == host.addresses) {
            return Err(format!(
                "{} and {} have the same addresses, so they seem to be one host; name each host once",
                other.host, host.host
            ));
        }
    }
    Ok(())
}

fn is_usable(address: &HostAddress) -> bool {
    !address.is_down && may_connect_hosts(address)
}

pub(super) fn may_connect_hosts(address: &HostAddress) -> bool {
    let is_link_local = match address.ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    !address.ip.is_loopback() && !address.interface.is_loopback() && !is_link_local
}

fn list_addresses(host: &HostSurvey) -> String {
    let usable = host.addresses.iter().filter(|address| is_usable(address));
    let listed: Vec<String> = usable.map(|address| format!("{}/{}", address.ip, address.prefix)).collect();
    format!("{} has {}", host.host, if listed.is_empty() { String::from("none") } else { listed.join(", ") })
}

fn network_in(hosts: &[HostSurvey], subnet: Subnet) -> Result<SharedNetwork, String> {
    let mut addresses = Vec::new();
    for host in hosts {
        let inside = host.addresses.iter().filter(|address| !address.is_down && subnet.contains(address.ip));
        let found = inside.min_by_key(|address| Reverse(address.megabits));
        addresses.push(
            found.ok_or_else(|| {
                format!("{} has no address in {subnet} on an interface that is up", host.host)
            })?,
        );
    }
    // The bridges of containers have the same address on every host, and connect none of them.
    if addresses.iter().map(|address| address.ip).collect::<BTreeSet<_>>().len() < addresses.len() {
        return Err(format!("two hosts have the same address in {subnet}"));
    }
    Ok(SharedNetwork::from_addresses(subnet, hosts, &addresses))
}

/// Returns the network of the addresses that the nodes were started with.
pub(crate) fn network_of_nodes(hosts: &[HostSurvey]) -> Option<SharedNetwork> {
    let own = hosts.iter().map(|host| host.addresses.iter().find(|address| address.ip == host.own_ip));
    let addresses: Vec<&HostAddress> = own.collect::<Option<_>>()?;
    let subnet = addresses.first().and_then(|first| Subnet::around(first.ip, first.prefix))?;
    Some(SharedNetwork::from_addresses(subnet, hosts, &addresses))
}

/// Returns the networks of the active InfiniBand ports that none of the `found` ones uses. Nothing on a host says
/// which ports are connected, so those of the same name are put together, and then the others in their order.
pub(crate) fn infiniband_without_ip(hosts: &[HostSurvey], found: &[SharedNetwork]) -> Vec<SharedNetwork> {
    let Some(setup) = found.first() else { return Vec::new() };
    let mut spare_by_host: Vec<Vec<&PortSurvey>> = Vec::new();
    for (node, host) in hosts.iter().enumerate() {
        let active = host.ports.iter().filter(|port| port.is_infiniband && port.is_active());
        spare_by_host.push(active.filter(|port| !port.is_measured(node, found)).collect());
    }
    // Ports that exist on every host are sorted first. The nth ports of all hosts then form the nth network.
    let mut ordered = spare_by_host.clone();
    for ports in &mut ordered {
        ports.sort_by_key(|port| !is_on_every_host(port, &spare_by_host));
    }
    let count = ordered.iter().map(Vec::len).min().unwrap_or(0);
    (0..count).filter_map(|index| network_of_ports(&ordered, index, setup)).collect()
}

/// Returns whether each host has a port with the device name and the number of this one.
fn is_on_every_host(port: &PortSurvey, ports_by_host: &[Vec<&PortSurvey>]) -> bool {
    ports_by_host
        .iter()
        .all(|ports| ports.iter().any(|other| other.device == port.device && other.number == port.number))
}

/// Returns the network of each host's port with this index. Its ends borrow the addresses of `setup`.
fn network_of_ports(
    ports_by_host: &[Vec<&PortSurvey>],
    index: usize,
    setup: &SharedNetwork,
) -> Option<SharedNetwork> {
    let mut ends = Vec::new();
    for (ports, end) in ports_by_host.iter().zip(&setup.ends) {
        let port = ports.get(index)?;
        ends.push(NetworkEnd {
            device: Some(port.device.clone()),
            port: Some(port.number),
            megabits: port.megabits(),
            ..end.clone()
        });
    }
    Some(SharedNetwork { subnet: None, ends, blocked: false, unbound: setup.unbound })
}

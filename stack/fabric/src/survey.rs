//! Describes a host before a benchmark: its addresses, its adapters, and the settings that affect a
//! measurement. `shared_networks` and `warnings` compare the descriptions of several hosts.

mod cause;
mod networks;
mod omissions;
#[cfg(test)]
mod tests;
mod tuning;
mod warnings;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::attachment::RdmaAttachment;
use crate::device::{LinkLayer, RdmaDevice, data_megabits, entry_names, read_value};
use crate::interface::{self, InterfaceAddress, NetworkInterface};
use crate::transport::verbs::{self, VerbsPort};

pub(crate) use cause::WarningKind;
pub use networks::{NetworkEnd, SharedNetwork, Subnet};
pub(crate) use networks::{infiniband_without_ip, network_of_nodes, shared_networks};
pub(crate) use omissions::{omitted_networks, omitted_ports, unused_ipoib};
pub use tuning::{HostTuning, IdleState, InterruptModeration, PcieLink};
pub use warnings::SetupWarning;
pub(crate) use warnings::{notes, warnings, warnings_about_network};

/// The bit of `CAP_IPC_LOCK`, which lifts the limit on locked memory (capabilities(7)).
const CAP_IPC_LOCK: u64 = 1 << 14;
/// The flag of an interface that has been set up (netdevice(7)).
const IFF_UP: u32 = 1;

/// The description of one host, as the process of a node sees it.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct HostSurvey {
    pub(crate) host: String,
    /// The address at which the node opens transports unless it is given another.
    own_ip: IpAddr,
    addresses: Vec<HostAddress>,
    devices: Vec<RdmaDevice>,
    /// The state of each InfiniBand and RoCE port, beyond that in `devices`.
    ports: Vec<PortSurvey>,
    /// The ports as libibverbs shows them, or the reason why it shows none.
    verbs: Result<Vec<VerbsPort>, String>,
    /// The frequency governors that its processors use.
    governors: BTreeSet<String>,
    /// The limit on locked memory in bytes, if one applies.
    locked_memory: Option<u64>,
    /// The processors on which the node may run.
    processors: BTreeSet<u32>,
    #[serde(default)]
    tuning: HostTuning,
}

/// An address of a host, with its interface.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
struct HostAddress {
    ip: IpAddr,
    prefix: u32,
    interface: NetworkInterface,
    is_down: bool,
    /// Whether it has been set up. If it is down all the same, it has no carrier.
    is_enabled: bool,
    /// The RDMA port below the interface.
    rdma: Option<RdmaAttachment>,
    /// The rate of its wire in Mbit/s.
    #[serde(default)]
    megabits: Option<u32>,
}

/// The state of an RDMA port, and its place in the machine.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
struct PortSurvey {
    device: String,
    number: u32,
    is_infiniband: bool,
    /// The logical state, such as `ACTIVE` or `INIT`.
    state: String,
    /// The physical state, such as `LinkUp` or `Polling`.
    physical_state: String,
    rate: String,
    /// The NUMA node of its adapter, with the processors of that node.
    numa: Option<(u32, BTreeSet<u32>)>,
}

impl HostSurvey {
    /// Describes this machine.
    pub(crate) fn of_this_host(own_ip: IpAddr) -> Self {
        let mut survey = Self::read(Path::new("/"), own_ip, &interface::addresses(), verbs::list_ports());
        let on_ports = survey.addresses.iter().filter(|address| address.rdma.is_some());
        let interfaces = BTreeSet::from_iter(on_ports.map(|address| address.interface.name.as_str()));
        survey.tuning.moderation = interfaces.into_iter().filter_map(InterruptModeration::ask).collect();
        survey
    }

    /// Describes this machine without loading libibverbs.
    pub(crate) fn without_verbs(own_ip: IpAddr) -> Self {
        Self::read(Path::new("/"), own_ip, &interface::addresses(), Ok(Vec::new()))
    }

    /// Returns the settings that can limit an adapter, if the host has one.
    pub(crate) fn tuning(&self) -> Option<HostTuning> {
        (!self.devices.is_empty()).then(|| HostTuning { host: self.host.clone(), ..self.tuning.clone() })
    }

    pub(crate) fn has_adapter(&self) -> bool {
        !self.devices.is_empty()
    }

    /// Returns a warning if the node can open no RDMA device, or not the one that is named.
    pub(crate) fn lacks_rdma(&self, device: Option<&str>) -> Option<SetupWarning> {
        let fix = match &self.verbs {
            Err(why) => why.clone(),
            Ok(ports) if ports.iter().any(|port| device.is_none_or(|name| port.device == name)) => {
                return None;
            }
            Ok(_) => {
                String::from("name a device that `ibv_devinfo` shows on every host, or leave out --device")
            }
        };
        let (cause, problem) = match device {
            Some(name) => (
                WarningKind::NoDeviceOpened.with(&[&name]),
                format!("the RDMA device {name} cannot be opened"),
            ),
            None => (WarningKind::NoDeviceOpened.with(&[]), String::from("no RDMA device can be opened")),
        };
        Some(SetupWarning { host: self.host.clone(), cause: Some(cause), problem, fix })
    }

    /// Reads sysfs and procfs under a root folder (Documentation/ABI/stable/sysfs-class-infiniband of Linux).
    fn read(
        root: &Path,
        own_ip: IpAddr,
        addresses: &[InterfaceAddress],
        verbs: Result<Vec<VerbsPort>, String>,
    ) -> Self {
        let status = read_value(&root.join("proc/self/status")).unwrap_or_default();
        let field = |name: &str| status.lines().find_map(|line| Some(line.strip_prefix(name)?.trim()));
        let capabilities = field("CapEff:").and_then(|bits| u64::from_str_radix(bits, 16).ok());
        let limits = read_value(&root.join("proc/self/limits")).unwrap_or_default();
        let has_no_memory_limit = capabilities.is_some_and(|bits| bits & CAP_IPC_LOCK != 0);
        let locked_memory = if has_no_memory_limit { None } else { parse_locked_memory(&limits) };
        let processors = root.join("sys/devices/system/cpu");
        let governor = |name: &String| read_value(&processors.join(name).join("cpufreq/scaling_governor"));
        let devices = RdmaDevice::all(root);
        Self {
            host: read_value(&root.join("proc/sys/kernel/hostname")).unwrap_or_else(|| own_ip.to_string()),
            own_ip,
            addresses: addresses.iter().map(|address| HostAddress::read(root, address)).collect(),
            ports: devices.iter().flat_map(|device| PortSurvey::read_all(root, device)).collect(),
            tuning: if devices.is_empty() { HostTuning::default() } else { HostTuning::read(root, &devices) },
            devices,
            verbs,
            governors: entry_names(&processors).iter().filter_map(governor).collect(),
            locked_memory,
            processors: parse_processors(field("Cpus_allowed_list:").unwrap_or_default()),
        }
    }
}

impl HostAddress {
    fn read(root: &Path, address: &InterfaceAddress) -> Self {
        let folder = root.join("sys/class/net").join(&address.interface);
        let state = read_value(&folder.join("operstate"));
        let flags = read_value(&folder.join("flags"))
            .and_then(|flags| u32::from_str_radix(flags.strip_prefix("0x")?, 16).ok());
        Self {
            ip: address.ip,
            prefix: address.prefix,
            interface: NetworkInterface::read(root, &address.interface),
            // Many virtual interfaces work in the state `unknown`.
            is_down: matches!(state.as_deref(), Some("down" | "lowerlayerdown" | "notpresent" | "dormant")),
            is_enabled: flags.is_some_and(|flags| flags & IFF_UP != 0),
            rdma: RdmaAttachment::of_interface(root, &address.interface),
            megabits: interface::wire_megabits(root, &address.interface),
        }
    }
}

impl PortSurvey {
    fn read_all(root: &Path, device: &RdmaDevice) -> Vec<Self> {
        let folder = root.join("sys/class/infiniband").join(&device.name);
        // A machine without NUMA shows the node -1.
        let node = read_value(&folder.join("device/numa_node")).and_then(|node| node.parse().ok());
        let numa =
            node.zip(read_value(&folder.join("device/local_cpulist")).as_deref().map(parse_processors));
        let ports = device.ports.iter().map(|port| {
            // The file reads "5: LinkUp".
            let physical =
                read_value(&folder.join(format!("ports/{}/phys_state", port.number))).unwrap_or_default();
            Self {
                device: device.name.clone(),
                number: port.number,
                is_infiniband: port.link_layer == LinkLayer::Infiniband,
                state: port.state.clone(),
                physical_state: physical.rsplit(": ").next().unwrap_or_default().to_owned(),
                rate: port.rate.clone(),
                numa: numa.clone(),
            }
        });
        ports.collect()
    }

    /// Returns the rate at which it carries data, in Mbit/s.
    fn megabits(&self) -> Option<u32> {
        data_megabits(&self.rate, self.is_infiniband)
    }

    fn is_active(&self) -> bool {
        self.state == "ACTIVE"
    }

    /// Returns whether RDMA is measured on this port of a node in one of the networks.
    fn is_measured(&self, node: usize, networks: &[SharedNetwork]) -> bool {
        let mut ends =
            networks.iter().filter(|network| network.has_rdma()).filter_map(|network| network.ends.get(node));
        ends.any(|end| end.device.as_ref() == Some(&self.device) && end.port == Some(self.number))
    }
}

/// Returns the limit on locked memory from `/proc/PID/limits`, in bytes. It is `None` if it is `unlimited`.
fn parse_locked_memory(limits: &str) -> Option<u64> {
    limits
        .lines()
        .find_map(|line| line.strip_prefix("Max locked memory")?.split_whitespace().next()?.parse().ok())
}

/// Parses a list such as `0-3,8` (cpuset(7)).
pub(crate) fn parse_processors(list: &str) -> BTreeSet<u32> {
    let range = |part: &str| {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        Some(first.parse::<u16>().ok()?..=last.parse().ok()?)
    };
    list.split(',').filter_map(range).flatten().map(u32::from).collect()
}

//! Reads the counters that show a bad cable, plug or transceiver.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::attachment::RdmaAttachment;
use crate::device::{entry_names, read_value};

/// The files below an RDMA port (Documentation/ABI/stable/sysfs-class-infiniband of Linux).
const OF_RDMA_PORT: [&str; 6] = [
    "counters/symbol_error",
    "counters/link_error_recovery",
    "counters/link_downed",
    "counters/port_rcv_errors",
    "counters/local_link_integrity_errors",
    "counters/excessive_buffer_overrun_errors",
];
/// The files below a network interface (Documentation/ABI/testing/sysfs-class-net and sysfs-class-net-statistics).
const OF_INTERFACE: [&str; 4] = [
    "statistics/rx_crc_errors",
    "statistics/rx_frame_errors",
    "statistics/tx_carrier_errors",
    "carrier_down_count",
];
/// The number of stacked interfaces, such as a VLAN on a bond, that are searched for ports.
const LAYERS_MAX: usize = 4;

/// The error counters of one port, which count for all programs.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct PortCounters {
    /// Its name for people, such as `port 1 of mlx5_0` or `eth0`.
    pub port: String,
    /// The counters that could be read, by the kernel's names.
    pub counts: BTreeMap<String, u64>,
}

impl PortCounters {
    /// Reads the port that RDMA uses, or else all ports below an interface. The root of this machine is `/`.
    pub(crate) fn read_used(root: &Path, rdma: Option<(&str, u32)>, interface: Option<&str>) -> Vec<Self> {
        let mut ports =
            Vec::from_iter(rdma.and_then(|(device, port)| Self::of_rdma_port(root, device, port)));
        if let Some(interface) = interface.filter(|_| rdma.is_none()) {
            Self::add_below(root, interface, LAYERS_MAX, &mut ports);
        }
        ports
    }

    /// Reads some ports of this machine again. One that has vanished has no counters.
    pub(crate) fn read_named(names: Vec<String>) -> Vec<Self> {
        let root = Path::new("/");
        let read = |port: String| {
            let read = match port.strip_prefix("port ").and_then(|rest| rest.split_once(" of ")) {
                Some((number, device)) => {
                    number.parse().ok().and_then(|it| Self::of_rdma_port(root, device, it))
                }
                None => Self::of_interface(root, &port),
            };
            read.unwrap_or(Self { port, counts: BTreeMap::new() })
        };
        names.into_iter().map(read).collect()
    }

    /// Each member of a bond has a cable of its own.
    fn add_below(root: &Path, interface: &str, layers: usize, ports: &mut Vec<Self>) {
        let folder = root.join("sys/class/net").join(interface);
        let entries = entry_names(&folder);
        let lower = Vec::from_iter(entries.iter().filter_map(|name| name.strip_prefix("lower_")));
        if lower.is_empty() || layers == 0 {
            ports.extend(Self::of_interface(root, interface));
            let attachment = RdmaAttachment::of_interface(root, interface);
            ports.extend(attachment.and_then(|it| Self::of_rdma_port(root, &it.device, it.port)));
        } else {
            lower.into_iter().for_each(|name| Self::add_below(root, name, layers - 1, ports));
        }
    }

    fn of_interface(root: &Path, name: &str) -> Option<Self> {
        Self::read(name.to_owned(), &root.join("sys/class/net").join(name), &OF_INTERFACE)
    }

    fn of_rdma_port(root: &Path, device: &str, port: u32) -> Option<Self> {
        let folder = root.join(format!("sys/class/infiniband/{device}/ports/{port}"));
        Self::read(format!("port {port} of {device}"), &folder, &OF_RDMA_PORT)
    }

    /// Returns `None` if the port has no such counters, as a software device.
    fn read(port: String, folder: &Path, files: &[&str]) -> Option<Self> {
        let count = |file: &&str| {
            Some((file.rsplit('/').next()?.to_owned(), read_value(&folder.join(file))?.parse().ok()?))
        };
        let has_counters = files.iter().any(|file| folder.join(file).exists());
        has_counters.then(|| Self { port, counts: files.iter().filter_map(count).collect() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_member_of_a_bond_is_a_port_even_if_its_counters_are_unreadable() {
        let root = tempfile::tempdir().unwrap();
        for (file, value) in [
            ("bond0/lower_eth0", ""),
            ("bond0/lower_eth1", ""),
            ("bond0/statistics/rx_crc_errors", "7"),
            ("eth0/statistics/rx_crc_errors", "N/A"),
            ("eth1/statistics/rx_crc_errors", "7"),
        ] {
            let path = root.path().join("sys/class/net").join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, value).unwrap();
        }

        assert_eq!(
            PortCounters::read_used(root.path(), None, Some("bond0")),
            [
                PortCounters { port: String::from("eth0"), counts: BTreeMap::new() },
                PortCounters {
                    port: String::from("eth1"),
                    counts: [(String::from("rx_crc_errors"), 7)].into()
                }
            ]
        );
    }
}

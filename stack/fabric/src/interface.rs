//! Reads the network interfaces of a machine, and their addresses.

use std::net::IpAddr;
use std::path::Path;

use nix::sys::socket::SockaddrStorage;
use serde::{Deserialize, Serialize};

use crate::attachment::RdmaAttachment;
use crate::device::{RdmaDevice, entry_names, read_value};

/// ARP hardware types (linux/if_arp.h).
const ETHERNET: u32 = 1;
const INFINIBAND: u32 = 32;
const LOOPBACK: u32 = 772;
/// The number of stacked interfaces, such as a VLAN on a bond, that are searched for a card.
const LAYERS_MAX: usize = 4;

/// A network interface.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct NetworkInterface {
    /// Its name.
    pub name: String,
    /// Its ARP hardware type (linux/if_arp.h): 1 Ethernet, 32 InfiniBand, 772 loopback.
    pub kind: u32,
    /// Its MTU, in bytes.
    pub mtu: u32,
    /// The driver of its card. For a bond, a VLAN or a bridge, that is the first card below it. For a child of an
    /// IPoIB interface, it is the adapter of its port.
    pub driver: Option<String>,
    /// `datagram` or `connected`, for IPoIB.
    pub mode: Option<String>,
}

impl NetworkInterface {
    /// Reads an interface from sysfs under a root folder. The root of this machine is `/`.
    pub(crate) fn read(root: &Path, name: &str) -> Self {
        let folder = root.join("sys/class/net").join(name);
        let number =
            |file| read_value(&folder.join(file)).and_then(|value| value.parse().ok()).unwrap_or_default();
        let kind = number("type");
        // A bond of IPoIB interfaces has the mode of its active one.
        let active_folder = match read_value(&folder.join("bonding/active_slave")) {
            Some(active) => folder.with_file_name(active),
            None => folder.clone(),
        };
        Self {
            name: name.to_owned(),
            kind,
            mtu: number("mtu"),
            driver: match card_driver(&folder, LAYERS_MAX) {
                // Linux links the child of an IPoIB interface neither to a card nor to its parent.
                None if kind == INFINIBAND => adapter_driver(root, name),
                driver => driver,
            },
            mode: read_value(&active_folder.join("mode")),
        }
    }

    /// Returns the loopback interface of this machine.
    pub(crate) fn loopback() -> Self {
        Self { kind: LOOPBACK, ..Self::read(Path::new("/"), "lo") }
    }

    /// Returns whether it is the kernel's IP over InfiniBand.
    #[must_use]
    pub fn is_ipoib(&self) -> bool {
        self.kind == INFINIBAND
    }

    /// Returns whether it is loopback.
    #[must_use]
    pub fn is_loopback(&self) -> bool {
        self.kind == LOOPBACK
    }

    /// Describes it for people, as in `IPoIB (ib0, datagram mode, MTU 2044)`.
    #[must_use]
    pub fn description(&self) -> String {
        let link = match self.kind {
            ETHERNET => "Ethernet",
            INFINIBAND => "IPoIB",
            LOOPBACK => return String::from("loopback"),
            _ => "another link",
        };
        let mode = self.mode.as_ref().map_or_else(String::new, |mode| format!(", {mode} mode"));
        format!("{link} ({}{mode}, MTU {})", self.name, self.mtu)
    }
}

/// Returns the rate of the wire below an interface in Mbit/s: that of its RDMA port, or else its own.
pub(crate) fn wire_megabits(root: &Path, interface: &str) -> Option<u32> {
    let of_port = RdmaAttachment::of_interface(root, interface).and_then(|attachment| {
        let device = RdmaDevice::read(root, &attachment.device);
        device.ports.iter().find(|port| port.number == attachment.port)?.megabits()
    });
    // An interface that does not know its speed shows -1.
    let speed = root.join("sys/class/net").join(interface).join("speed");
    of_port.or_else(|| read_value(&speed)?.parse().ok().filter(|megabits| *megabits > 0))
}

/// Returns the driver of the RDMA adapter below an interface.
fn adapter_driver(root: &Path, interface: &str) -> Option<String> {
    let attachment = RdmaAttachment::of_interface(root, interface)?;
    RdmaDevice::read(root, &attachment.device).driver
}

/// Returns the driver of an interface's card, or of the first card in the `layers` of interfaces below it.
fn card_driver(folder: &Path, layers: usize) -> Option<String> {
    if let Ok(link) = std::fs::read_link(folder.join("device/driver")) {
        return Some(link.file_name()?.to_string_lossy().into_owned());
    }
    let layers = layers.checked_sub(1)?;
    let mut lower = entry_names(folder).into_iter().filter(|name| name.starts_with("lower_"));
    lower.find_map(|name| card_driver(&folder.join(name), layers))
}

/// An IP address of an interface.
#[derive(Clone, Debug)]
pub(crate) struct InterfaceAddress {
    pub(crate) interface: String,
    pub(crate) ip: IpAddr,
    /// The number of bits that name its subnet.
    pub(crate) prefix: u32,
}

/// Returns the addresses of this machine.
pub(crate) fn addresses() -> Vec<InterfaceAddress> {
    let ip = |storage: SockaddrStorage| {
        let v4 = storage.as_sockaddr_in().map(|address| IpAddr::V4(address.ip()));
        v4.or_else(|| storage.as_sockaddr_in6().map(|address| IpAddr::V6(address.ip())))
    };
    let all = nix::ifaddrs::getifaddrs().into_iter().flatten();
    all.filter_map(|entry| {
        let prefix = match ip(entry.netmask?)? {
            IpAddr::V4(mask) => mask.to_bits().count_ones(),
            IpAddr::V6(mask) => mask.to_bits().count_ones(),
        };
        // An address with a label is listed as `eth0:label`.
        let interface = entry.interface_name.split(':').next()?.to_owned();
        Some(InterfaceAddress { interface, ip: ip(entry.address?)?, prefix })
    })
    .collect()
}

/// Returns the name of this machine's interface that has an address.
pub(crate) fn name_with_address(ip: IpAddr) -> Option<String> {
    addresses().into_iter().find(|address| address.ip == ip).map(|address| address.interface)
}

#[cfg(test)]
mod tests {
    use std::fs::create_dir_all;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn a_bond_has_the_mode_of_its_active_interface() {
        let root = tempfile::tempdir().unwrap();
        for (file, content) in [("bond0/bonding/active_slave", "ib0\n"), ("ib0/mode", "connected\n")] {
            let path = root.path().join("sys/class/net").join(file);
            create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, content).unwrap();
        }
        assert_eq!(NetworkInterface::read(root.path(), "bond0").mode.as_deref(), Some("connected"));
    }

    #[test]
    fn a_vlan_on_a_bond_has_the_driver_of_its_card() {
        let root = tempfile::tempdir().unwrap();
        let net = root.path().join("sys/class/net");
        for folder in ["eth0/device", "bond0", "bond0.7", "veth0"] {
            create_dir_all(net.join(folder)).unwrap();
        }
        symlink("../../../bus/pci/drivers/ice", net.join("eth0/device/driver")).unwrap();
        symlink("../eth0", net.join("bond0/lower_eth0")).unwrap();
        symlink("../bond0", net.join("bond0.7/lower_bond0")).unwrap();
        assert_eq!(NetworkInterface::read(root.path(), "bond0.7").driver.as_deref(), Some("ice"));
        assert_eq!(NetworkInterface::read(root.path(), "veth0").driver, None);
    }
}

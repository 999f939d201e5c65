//! Describes the machine on which something was measured.

use std::fs;
use std::net::IpAddr;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::PortCounters;
use crate::device::RdmaDevice;
use crate::interface::{self, NetworkInterface};

/// The properties of a machine that affect its measurements.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct MachineEnvironment {
    /// Its name.
    pub host: String,
    /// The kernel's release.
    pub kernel: String,
    /// The processor's name.
    pub processor: String,
    /// How many processors this process may use.
    pub processors: usize,
    /// The list of these processors, if the process is pinned to fewer than there are.
    pub pinned: Option<String>,
    /// The frequency governor of the processors, if the machine reports one.
    pub governor: Option<String>,
    /// Whether the machine is a virtual one.
    pub is_virtual: bool,
    /// The network interface that has the node's address.
    pub interface: Option<NetworkInterface>,
    /// The rate of the wire below that interface in Mbit/s, if it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interface_megabits: Option<u32>,
    /// The machine's RDMA devices.
    pub devices: Vec<RdmaDevice>,
    /// How many processors other programs kept busy during the benchmark, if that is known.
    #[serde(default)]
    pub others_busy: Option<f64>,
    /// The error counters of the ports that a node has just opened. A report keeps them in its `port_errors`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub port_counters: Vec<PortCounters>,
}

impl MachineEnvironment {
    /// Adds the error counters of an RDMA port, or else of the ports below its interface.
    pub(crate) fn with_port_counters(self, rdma: Option<(&str, u32)>) -> Self {
        let interface = self.interface.as_ref().map(|interface| interface.name.as_str());
        Self { port_counters: PortCounters::read_used(Path::new("/"), rdma, interface), ..self }
    }

    /// Returns the reason why measurements here are emulated, or `None` if they use real hardware.
    #[must_use]
    pub fn emulated(&self) -> Option<String> {
        match &self.interface {
            None => Some("no interface of the machine has this address".to_owned()),
            Some(interface) => self.emulated_over(interface),
        }
    }

    /// Like [`emulated`](Self::emulated), for another interface of this machine.
    pub(crate) fn emulated_over(&self, interface: &NetworkInterface) -> Option<String> {
        if interface.is_loopback() {
            return Some("loopback: there is no wire".to_owned());
        }
        self.is_virtual_card(interface).then(|| format!("the interface {} is virtual", interface.name))
    }

    /// Returns a reason if an RDMA device is played by the hypervisor, or if nothing is known of it.
    pub(crate) fn emulated_device(&self, name: &str) -> Option<String> {
        let Some(device) = self.devices.iter().find(|device| device.name == name) else {
            return Some(format!("the RDMA device {name} is not in sysfs"));
        };
        let driver = device.driver.as_deref().unwrap_or_default();
        let is_virtual = PARAVIRTUAL.iter().any(|prefix| driver.starts_with(prefix));
        is_virtual.then(|| format!("the RDMA device {name} is virtual"))
    }

    /// Returns whether an interface has no physical card that this machine has to itself.
    fn is_virtual_card(&self, interface: &NetworkInterface) -> bool {
        let Some(driver) = &interface.driver else { return true };
        let matches_any = |drivers: &[&str]| drivers.iter().any(|prefix| driver.starts_with(prefix));
        matches_any(&PARAVIRTUAL) || self.is_virtual && matches_any(&OFTEN_EMULATED)
    }
}

/// The name prefixes of the paravirtual drivers of KVM, User-Mode Linux, VMware, Hyper-V and Xen (drivers/net
/// and drivers/infiniband of Linux).
const PARAVIRTUAL: [&str; 6] = ["virtio", "uml", "vmxnet", "vmw_pvrdma", "hv_netvsc", "vif"];
/// The name prefixes of the drivers for old cards that hypervisors emulate.
const OFTEN_EMULATED: [&str; 4] = ["e1000", "8139", "pcnet32", "ne2k"];

/// Describes this machine, with the interface that has `ip`.
#[must_use]
pub fn environment(ip: IpAddr) -> MachineEnvironment {
    let status = read("/proc/self/status");
    let cpuinfo = read("/proc/cpuinfo");
    let online = read("/sys/devices/system/cpu/online");
    let governor = read("/sys/devices/system/cpu/cpu0/cpufreq/scaling_governor");
    let name = interface::name_with_address(ip);
    MachineEnvironment {
        host: read("/proc/sys/kernel/hostname"),
        kernel: read("/proc/sys/kernel/osrelease"),
        processor: field(&cpuinfo, "model name").unwrap_or_else(|| std::env::consts::ARCH.to_owned()),
        processors: std::thread::available_parallelism().map_or(1, usize::from),
        pinned: field(&status, "Cpus_allowed_list").filter(|allowed| *allowed != online),
        governor: if governor.is_empty() { None } else { Some(governor) },
        is_virtual: field(&cpuinfo, "flags")
            .is_some_and(|flags| flags.split(' ').any(|flag| flag == "hypervisor")),
        interface_megabits: name.as_ref().and_then(|name| interface::wire_megabits(Path::new("/"), name)),
        interface: name.map(|name| NetworkInterface::read(Path::new("/"), &name)),
        devices: RdmaDevice::all(Path::new("/")),
        others_busy: None,
        port_counters: Vec::new(),
    }
}

/// Returns the content of a file without its line end, or an empty text if it cannot be read.
fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(path).map(|text| text.trim_end().to_owned()).unwrap_or_default()
}

/// Returns the value of the first line of the form `name: value`.
fn field(text: &str, name: &str) -> Option<String> {
    let line = text.lines().find(|line| line.starts_with(name))?;
    let (_, value) = line.split_once(':')?;
    Some(value.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether an Ethernet interface with this driver counts as emulated.
    fn emulated(driver: Option<&str>, is_virtual: bool) -> bool {
        let driver = driver.map(str::to_owned);
        let interface =
            NetworkInterface { name: String::from("eth0"), kind: 1, mtu: 1500, driver, mode: None };
        MachineEnvironment { is_virtual, interface: Some(interface), ..MachineEnvironment::default() }
            .emulated()
            .is_some()
    }

    #[test]
    fn an_interface_without_a_card_of_its_own_is_emulated() {
        for driver in ["virtio_net", "uml-vector", "uml-netdev", "vmxnet3", "hv_netvsc", "vif"] {
            assert!(emulated(Some(driver), true), "{driver}");
            // Not every hypervisor shows itself among the processor's flags.
            assert!(emulated(Some(driver), false), "{driver}");
        }
        // veth, bridges and TUN have no driver.
        assert!(emulated(None, false));
        // A card that hypervisors emulate may be a real one elsewhere.
        assert!(emulated(Some("e1000"), true) && !emulated(Some("e1000"), false));
        for driver in ["mlx5_core", "ixgbe", "ice"] {
            assert!(!emulated(Some(driver), false), "{driver}");
            // This card is passed through to the guest.
            assert!(!emulated(Some(driver), true), "{driver}");
        }
    }
}

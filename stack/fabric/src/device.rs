//! Reads the RDMA devices of a machine from sysfs, which needs no library and no permission.

use std::path::Path;

use serde::{Deserialize, Serialize};

/// The link layer of a port.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum LinkLayer {
    /// InfiniBand.
    Infiniband,
    /// Ethernet: RoCE or iWARP.
    Ethernet,
    /// Any other name that the kernel reports.
    #[serde(untagged)]
    Unknown(String),
}

/// A port of an RDMA device.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RdmaPort {
    /// Its number, from 1.
    pub number: u32,
    /// Its link layer.
    pub link_layer: LinkLayer,
    /// Its state in the kernel's words, such as `ACTIVE`.
    pub state: String,
    /// Its rate in the kernel's words, such as `100 Gb/sec (4X EDR)`. For software devices it is made up.
    pub rate: String,
    /// The MTU of its network interface in bytes. It is `None` without an interface here, and then only
    /// libibverbs knows it.
    pub mtu: Option<u32>,
}

/// An RDMA device.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct RdmaDevice {
    /// Its name, like `mlx5_0`.
    pub name: String,
    /// The kernel's driver, or `None` for a software device.
    pub driver: Option<String>,
    /// Its firmware's version, where it has firmware.
    pub firmware: Option<String>,
    /// Its node GUID, which no other adapter has. A virtual function may lack one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guid: Option<String>,
    /// The network interface that a software device runs on.
    pub parent: Option<String>,
    /// Whether it is soft-RoCE or soft-iWARP. Measurements with those say nothing about hardware.
    pub is_emulated: bool,
    /// Its ports.
    pub ports: Vec<RdmaPort>,
}

impl RdmaDevice {
    /// Returns the devices under a root folder, sorted by name. The root of this machine is `/`.
    #[must_use]
    pub fn all(root: &Path) -> Vec<Self> {
        entry_names(&root.join("sys/class/infiniband")).iter().map(|name| Self::read(root, name)).collect()
    }

    pub(crate) fn read(root: &Path, name: &str) -> Self {
        let folder = root.join("sys/class/infiniband").join(name);
        let hardware = folder.join("device");
        let parent = read_value(&folder.join("parent"));
        // Hardware is attached to a bus, while rxe and siw only name their interface (Documentation/ABI
        // of the kernel, stable/sysfs-class-infiniband). In old kernels, rxe is also attached to the bus
        // of that interface.
        let is_emulated = parent.is_some() || !hardware.exists();
        let driver = match std::fs::read_link(hardware.join("driver")) {
            Ok(link) if !is_emulated => link.file_name().map(|name| name.to_string_lossy().into_owned()),
            _ => None,
        };
        let mut ports: Vec<_> = entry_names(&folder.join("ports"))
            .iter()
            .filter_map(|port| port.parse().ok())
            .map(|number| RdmaPort::read(root, &folder, number))
            .collect();
        ports.sort_by_key(|port| port.number);
        Self {
            name: name.to_owned(),
            driver,
            firmware: read_value(&folder.join("fw_ver")).filter(|version| version != "0.0.0"),
            guid: read_value(&folder.join("node_guid")).filter(|guid| guid != "0000:0000:0000:0000"),
            is_emulated,
            parent,
            ports,
        }
    }
}

impl RdmaPort {
    /// Returns the rate at which it carries data, in Mbit/s.
    pub(crate) fn megabits(&self) -> Option<u32> {
        data_megabits(&self.rate, self.link_layer == LinkLayer::Infiniband)
    }

    fn read(root: &Path, device: &Path, number: u32) -> Self {
        let folder = device.join("ports").join(number.to_string());
        let value = |name: &str| read_value(&folder.join(name)).unwrap_or_default();
        let link_layer = match value("link_layer").as_str() {
            "InfiniBand" => LinkLayer::Infiniband,
            "Ethernet" => LinkLayer::Ethernet,
            other => LinkLayer::Unknown(other.to_owned()),
        };
        // The file reads "4: ACTIVE".
        let state = value("state");
        let state = state.split_once(": ").map_or(state.as_str(), |(_, name)| name).to_owned();
        let interface = read_value(&folder.join("gid_attrs/ndevs/0"));
        let mtu = interface
            .and_then(|name| read_value(&root.join("sys/class/net").join(name).join("mtu"))?.parse().ok());
        Self { number, link_layer, state, rate: value("rate"), mtu }
    }
}

/// Converts a rate such as `100 Gb/sec (4X EDR)` to the Mbit/s of data.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the cast saturates")]
pub(crate) fn data_megabits(rate: &str, is_infiniband: bool) -> Option<u32> {
    let gigabits: f64 = rate.split(' ').next()?.parse().ok()?;
    // InfiniBand up to QDR encodes 8 bits as 10, and sysfs shows the rate before that.
    let is_early = is_infiniband && ["SDR", "DDR", "QDR"].iter().any(|speed| rate.contains(speed));
    Some((gigabits * if is_early { 800.0 } else { 1000.0 }) as u32).filter(|megabits| *megabits > 0)
}

/// Returns the sorted names in a folder, or none if the folder is missing.
pub(crate) fn entry_names(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut sorted: Vec<_> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    sorted.sort_unstable();
    sorted
}

/// Returns the content of a sysfs file without its line end, or `None` if it is empty or unreadable.
pub(crate) fn read_value(file: &Path) -> Option<String> {
    let content = std::fs::read_to_string(file).ok()?;
    let value = content.trim();
    (!value.is_empty()).then(|| value.to_owned())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn write(root: &Path, file: &str, value: &str) {
        let file = root.join(file);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, format!("{value}\n")).unwrap();
    }

    #[test]
    fn without_devices_there_are_none() {
        let root = tempfile::tempdir().unwrap();
        assert_eq!(RdmaDevice::all(root.path()), []);
    }

    #[test]
    fn software_is_distinguished_from_hardware() {
        let root = tempfile::tempdir().unwrap();
        let root = root.path();
        let port = |device: &str, name: &str, value: &str| {
            write(root, &format!("sys/class/infiniband/{device}/ports/1/{name}"), value);
        };
        for device in ["mlx5_0", "rxe0"] {
            port(device, "state", "4: ACTIVE");
        }
        port("mlx5_0", "link_layer", "InfiniBand");
        port("mlx5_0", "rate", "100 Gb/sec (4X EDR)");
        write(root, "sys/class/infiniband/mlx5_0/fw_ver", "16.35.4030");
        fs::create_dir_all(root.join("sys/class/infiniband/mlx5_0/device")).unwrap();
        std::os::unix::fs::symlink(
            "../../../bus/pci/drivers/mlx5_core",
            root.join("sys/class/infiniband/mlx5_0/device/driver"),
        )
        .unwrap();
        port("rxe0", "link_layer", "Ethernet");
        port("rxe0", "gid_attrs/ndevs/0", "eth0");
        write(root, "sys/class/infiniband/rxe0/parent", "eth0");
        write(root, "sys/class/infiniband/rxe0/fw_ver", "0.0.0");
        write(root, "sys/class/net/eth0/mtu", "4200");
        write(root, "sys/class/infiniband/mlx5_0/node_guid", "0c42:a103:0001:0002");
        write(root, "sys/class/infiniband/rxe0/node_guid", "0000:0000:0000:0000");

        // In old kernels, the adapter's driver is that of the interface.
        fs::create_dir_all(root.join("sys/class/infiniband/rxe0/device")).unwrap();
        std::os::unix::fs::symlink(
            "../../../bus/pci/drivers/e1000e",
            root.join("sys/class/infiniband/rxe0/device/driver"),
        )
        .unwrap();

        let devices = RdmaDevice::all(root);
        let [mlx, rxe] = &devices[..] else { panic!("{devices:?}") };
        assert!(!mlx.is_emulated && rxe.is_emulated);
        assert_eq!((mlx.driver.as_deref(), rxe.driver.as_deref()), (Some("mlx5_core"), None));
        assert_eq!(mlx.firmware.as_deref(), Some("16.35.4030"));
        assert_eq!((mlx.guid.as_deref(), rxe.guid.as_deref()), (Some("0c42:a103:0001:0002"), None));
        assert_eq!(mlx.ports[0].link_layer, LinkLayer::Infiniband);
        assert_eq!(mlx.ports[0].state, "ACTIVE");
        assert_eq!((rxe.parent.as_deref(), rxe.firmware.as_deref()), (Some("eth0"), None));
        assert_eq!(rxe.ports[0].mtu, Some(4200));
        assert_eq!(rxe.ports[0].link_layer, LinkLayer::Ethernet);
        let json = serde_json::to_string(&devices).unwrap();
        assert_eq!(serde_json::from_str::<Vec<RdmaDevice>>(&json).unwrap(), devices);
    }
}

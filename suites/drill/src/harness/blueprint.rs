//! The description of a cluster that the harness can build.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::DeviceSpec;

/// The machines, devices and files of a cluster.
#[derive(Clone, Debug)]
pub struct ClusterBlueprint {
    /// The root of the system whose programs the machines run.
    pub system: PathBuf,
    /// The nodes of the cluster.
    pub nodes: Vec<MachinePlan>,
    /// The server of the quorum device. No event affects it.
    pub arbiter: Option<MachinePlan>,
    /// The devices, which are numbered in this order.
    pub devices: Vec<DevicePlan>,
    /// The paths and texts of the files that all machines get.
    pub files: Vec<(PathBuf, String)>,
    /// The time from the return of the power to the start of corosync.
    pub boot_time: Duration,
}

/// One machine.
#[derive(Clone, Debug, Default)]
pub struct MachinePlan {
    /// Its host name, which is also that of the folder of its logs.
    pub name: String,
    /// The addresses of its one interface.
    pub addresses: Vec<IpAddr>,
    /// The shell script that starts its daemons.
    pub script: String,
    /// The programs that take the place of installed ones, each with the path inside.
    pub replacements: Vec<(PathBuf, PathBuf)>,
    /// Where its power comes from. Without any supply, it always runs.
    pub power: PowerSupplies,
    /// Whether it has a watchdog, and shares disks with the others that do.
    pub has_sbd: bool,
}

/// One emulated device.
#[derive(Clone, Debug)]
pub struct DevicePlan {
    /// The ids of the resources that use it.
    pub resources: Vec<String>,
    /// Its description.
    pub spec: Arc<DeviceSpec>,
    /// The index and the address of each endpoint that is used.
    pub endpoints: Vec<(usize, SocketAddr)>,
}

/// A plug of an emulated device.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct DevicePlug {
    /// The number of the device.
    pub device: usize,
    /// The number of the plug, from 0.
    pub plug: usize,
}

/// What decides whether a machine runs.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct PowerSupplies {
    /// Its BMC, which has power only while the machine's feeds do.
    pub bmcs: Vec<DevicePlug>,
    /// Its hypervisor or chassis, which has power of its own.
    pub managers: Vec<DevicePlug>,
    /// Its cords, of which one is enough. A cord has several outlets if agents of different kinds reach its PDU.
    pub feeds: Vec<Vec<DevicePlug>>,
}

impl PowerSupplies {
    /// Returns the outlets that switch the machine itself, and show its state.
    pub(crate) fn switches(&self) -> impl Iterator<Item = DevicePlug> {
        self.bmcs.iter().chain(&self.managers).copied()
    }

    pub(crate) fn outlets(&self) -> impl Iterator<Item = DevicePlug> {
        self.switches().chain(self.feeds.iter().flatten().copied())
    }
}

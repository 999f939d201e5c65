//! The description of a cluster that the harness can build.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::DeviceSpec;

/// The machines, devices and files of a cluster.
#[derive(Clone, Debug)]
pub(crate) struct ClusterBlueprint {
    /// The root of the system whose programs the machines run.
    pub(crate) system: PathBuf,
    pub(crate) nodes: Vec<MachinePlan>,
    /// The server of the quorum device. No event affects it.
    pub(crate) arbiter: Option<MachinePlan>,
    pub(crate) devices: Vec<DevicePlan>,
    /// The paths and texts of the files that all machines get.
    pub(crate) files: Vec<(PathBuf, String)>,
    /// The time from the return of the power to the start of corosync.
    pub(crate) boot_time: Duration,
}

/// One machine.
#[derive(Clone, Debug, Default)]
pub(crate) struct MachinePlan {
    pub(crate) name: String,
    pub(crate) addresses: Vec<IpAddr>,
    /// The shell script that starts its daemons.
    pub(crate) script: String,
    /// The programs that take the place of installed ones, each with the path inside.
    pub(crate) replacements: Vec<(PathBuf, PathBuf)>,
    pub(crate) power: PowerSupplies,
}

/// One emulated device.
#[derive(Clone, Debug)]
pub(crate) struct DevicePlan {
    /// The ids of the resources that use it.
    pub(crate) resources: Vec<String>,
    pub(crate) spec: Arc<DeviceSpec>,
    /// The index and the address of each endpoint that is used.
    pub(crate) endpoints: Vec<(usize, SocketAddr)>,
}

/// A plug of an emulated device.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct Outlet {
    pub(crate) device: usize,
    pub(crate) plug: usize,
}

/// What decides whether a machine runs.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct PowerSupplies {
    /// Its BMC, which has power only while the machine's feeds do.
    pub(crate) bmcs: Vec<Outlet>,
    /// Its hypervisor or chassis, which has power of its own.
    pub(crate) managers: Vec<Outlet>,
    /// Its cords, of which one is enough. A cord has several outlets if agents of different kinds reach its PDU.
    pub(crate) feeds: Vec<Vec<Outlet>>,
}

impl PowerSupplies {
    /// Returns the outlets that switch the machine itself, and show its state.
    pub(crate) fn switches(&self) -> impl Iterator<Item = Outlet> {
        self.bmcs.iter().chain(&self.managers).copied()
    }

    pub(crate) fn outlets(&self) -> impl Iterator<Item = Outlet> {
        self.switches().chain(self.feeds.iter().flatten().copied())
    }
}

//! Sandboxes that consist of user, network, mount and IPC namespaces.
//!
//! A second process of this program, the *keeper*, makes the namespaces. It then makes the sockets on which this process
//! serves the device, and watches for other hosts.

mod keeper;
mod keeping;
mod mount_step;
mod mounts;
mod packets;
mod private_files;
mod ssh_settings;

use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Mutex;

use fencelab_base::sync::lock;
use fencelab_serve::Network;

use self::keeper::Keeper;
pub(super) use self::keeping::{KEEP, join, keep};
use self::keeping::{KeeperPlan, NetworkPlan};
pub(super) use self::mount_step::mount_points;
pub(super) use self::mounts::AUTHORITY;
use self::mounts::MountPlan;
pub(crate) use self::mounts::any_block_device;
use self::private_files::PrivateFiles;
use super::filtered::ChannelWatch;
use super::plan::{EntryPlan, UserIds};
use super::{
    BlockedAttempts, FileReach, HostWatch, NetworkReach, Reach, SandboxEntry, SandboxError, WATCH_FAILURE,
    agents,
};

/// The user namespace of all sandboxes whose programs are root. They share it, so that the forks of one warm interpreter
/// can join any of them.
static ROOT_NAMESPACE: Mutex<Option<File>> = Mutex::new(None);
/// The same for the sandboxes of a tested command, which keeps its ids.
static COMMAND_NAMESPACE: Mutex<Option<File>> = Mutex::new(None);

#[derive(Debug)]
pub(super) struct NamespacedSandbox {
    pub(super) entry: SandboxEntry,
    pub(super) mounts: MountPlan,
    /// It ends before the keeper, because the next namespace may get the same inode.
    channel_watch: Option<ChannelWatch>,
    /// Why there is no such watch, although the verdict depends on it.
    watch_obstacle: Option<String>,
    keeper: Mutex<Keeper>,
    has_host_network: bool,
    is_watched: bool,
    /// The namespaces, if they have to outlive the keeper.
    held: Vec<File>,
}

impl NamespacedSandbox {
    pub(super) fn start(folder: &Path, reach: &Reach) -> Result<Self, SandboxError> {
        let is_root = reach.layout().is_some() && reach.network != NetworkReach::Agents;
        let ids = if is_root { UserIds::Root } else { UserIds::Same };
        let mut mounts = MountPlan::new(folder, reach)?;
        let mut plan = KeeperPlan {
            ids: Some(ids),
            private_files: matches!(reach.files, FileReach::Private).then(|| PrivateFiles::new(reach)),
            mounts: Some(mounts.take_steps()),
            ..KeeperPlan::default()
        };
        match reach.network {
            NetworkReach::Own(watch) => {
                plan.network =
                    Some(NetworkPlan { devices: reach.devices.iter().map(|it| it.address).collect(), watch });
            }
            NetworkReach::Agents => {
                let shared = agents::sandbox()?.entry().ok_or(SandboxError::NoHelper)?;
                (plan.joined, plan.ids) = (shared.namespaces.clone(), None);
                // The last one is that of the mounts.
                plan.joined.pop();
            }
            NetworkReach::Host => {}
        }
        let wants_watch = reach.notes_channels && reach.layout().is_none();
        let obstacle = wants_watch.then(|| ChannelWatch::find_obstacle(folder)).flatten();
        let has_watch = wants_watch && obstacle.is_none();
        EntryPlan { nested_ids: reach.layout().map(|_| ids), has_watch, ..EntryPlan::new(reach) }
            .save(folder)?;

        let is_tested = plan.private_files.is_some() && plan.ids.is_some();
        let shared = is_root.then_some(&ROOT_NAMESPACE).or(is_tested.then_some(&COMMAND_NAMESPACE));
        let keeper = match shared {
            Some(namespace) => start_in_shared(namespace, folder, plan)?,
            None => Keeper::start(folder, &plan)?,
        };
        let mut namespaces = namespaces_of(keeper.id())?;
        // Sandboxes of cases are many, and are simply replaced if their keeper has ended.
        let mut held = Vec::new();
        if !is_root {
            held = namespaces.iter().map(File::open).collect::<io::Result<_>>()?;
            namespaces = held.iter().map(path_of).collect();
        }
        let keeper_for_forks = shared.map(|_| keeper.id());
        Ok(Self {
            entry: SandboxEntry { folder: folder.to_owned(), namespaces, keeper_for_forks },
            mounts,
            channel_watch: has_watch.then(|| ChannelWatch::start(folder, keeper.id(), reach)).transpose()?,
            watch_obstacle: obstacle.filter(|_| reach.watch() != HostWatch::BeyondLoopback),
            keeper: Mutex::new(keeper),
            has_host_network: reach.network == NetworkReach::Host,
            is_watched: reach.watch() != HostWatch::Nothing,
            held,
        })
    }

    /// Returns the source of its sockets. A keeper that was killed is replaced, because restoring real power may
    /// depend on it.
    pub(super) fn network(&self) -> io::Result<Network> {
        if self.has_host_network {
            return Ok(Network::default());
        }
        let mut keeper = lock(&self.keeper);
        if !self.held.is_empty() && keeper.has_ended() {
            let plan = KeeperPlan { joined: self.entry.namespaces.clone(), ..KeeperPlan::default() };
            *keeper = Keeper::start(&self.entry.folder, &plan).map_err(io::Error::other)?;
        }
        Ok(keeper.network.clone())
    }

    pub(super) fn blocked(&self) -> io::Result<BlockedAttempts> {
        if let Some(obstacle) = &self.watch_obstacle {
            return Err(io::Error::other(format!("{WATCH_FAILURE}, because {obstacle}")));
        }
        let hosts = if self.is_watched { lock(&self.keeper).other_hosts()? } else { Vec::new() };
        let mut blocked = BlockedAttempts { hosts, ..BlockedAttempts::default() };
        if let Some(watch) = &self.channel_watch {
            blocked.add(&watch.blocked());
        }
        Ok(blocked)
    }

    pub(super) fn reset(&self) -> bool {
        !lock(&self.keeper).has_ended() && self.mounts.clear().is_ok()
    }
}

/// The first such sandbox creates the user namespace, and holds the lock until then. The others join it, and need not
/// wait for each other.
fn start_in_shared(
    namespace: &Mutex<Option<File>>,
    folder: &Path,
    plan: KeeperPlan,
) -> Result<Keeper, SandboxError> {
    let mut shared = lock(namespace);
    if let Some(path) = shared.as_ref().map(path_of) {
        drop(shared);
        return Keeper::start(folder, &KeeperPlan { joined: vec![path], ids: None, ..plan });
    }
    let keeper = Keeper::start(folder, &plan)?;
    *shared = Some(File::open(format!("/proc/{}/ns/user", keeper.id()))?);
    Ok(keeper)
}

/// Returns the paths of the namespaces of a process that differ from ours, in the order in which a process joins them.
fn namespaces_of(process: u32) -> io::Result<Vec<String>> {
    let mut paths = Vec::new();
    for name in ["user", "net", "ipc", "mnt"] {
        let path = format!("/proc/{process}/ns/{name}");
        if fs::metadata(&path)?.ino() != fs::metadata(format!("/proc/self/ns/{name}"))?.ino() {
            paths.push(path);
        }
    }
    Ok(paths)
}

/// Returns the path by which another process opens a file of ours.
fn path_of(file: &File) -> String {
    format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd())
}

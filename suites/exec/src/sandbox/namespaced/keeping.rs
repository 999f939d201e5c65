//! The work of a keeper. It is a process of its own, because only one without threads can change its user namespace.
//!
//! Its standard input asks for sockets. Its standard output is a socket too, on which each byte asks for the other hosts.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::Path;

use fencelab_serve::Network;
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::{getegid, geteuid};
use serde::{Deserialize, Serialize};

use super::mount_step::{self, MountStep};
use super::private_files::PrivateFiles;
use super::{packets, ssh_settings};
use crate::namespaces::{
    OWN_PROCESS, add_loopback_address, become_root_of_new_namespace, make_all_addresses_local,
    start_loopback, step,
};
use crate::sandbox::HostWatch;
use crate::sandbox::blocked::ADDRESS_WITHOUT_ROUTE;
use crate::sandbox::plan::UserIds;

/// The first argument of a keeper. The name of its plan follows.
pub(in crate::sandbox) const KEEP: &str = "keep-sandbox";
/// The line by which a keeper asks for the ids of its new user namespace.
pub(super) const MAP_IDS: &str = "map";
/// The line that a keeper prints when programs can join it. Any other line says what has failed.
pub(super) const READY: &str = "ready";

/// ipmitool, and each program that resolves with `AI_ADDRCONFIG`, uses an address family only if the machine has
/// more than its usual loopback address. The one for IPv6 is reserved for examples (RFC 3849).
const FURTHER_ADDRESSES: (Ipv4Addr, Ipv6Addr) =
    (Ipv4Addr::new(127, 0, 0, 2), Ipv6Addr::new(0x2001, 0xdb8, 0xfe, 0, 0, 0, 0, 1));

/// The namespaces that a keeper joins and makes.
#[derive(Debug, Default, Deserialize, Serialize)]
pub(super) struct KeeperPlan {
    pub(super) joined: Vec<String>,
    /// The ids of its new user namespace, if it makes one.
    pub(super) ids: Option<UserIds>,
    pub(super) network: Option<NetworkPlan>,
    pub(super) private_files: Option<PrivateFiles>,
    /// The mounts of its new mount namespace, if it makes one.
    pub(super) mounts: Option<Vec<MountStep>>,
}

/// A network with only loopback.
#[derive(Debug, Deserialize, Serialize)]
pub(super) struct NetworkPlan {
    /// Further addresses for the loopback interface.
    pub(super) devices: BTreeSet<IpAddr>,
    pub(super) watch: HostWatch,
}

/// Makes the namespaces of a plan in the current folder, and then sockets in them until standard input ends.
pub(in crate::sandbox) fn keep(plan: &Path) -> io::Result<()> {
    // What ends a whole job must leave the time to restore real power.
    let _ = nix::sys::prctl::set_name(c"sandbox-keeper");
    SigSet::from_iter([Signal::SIGHUP, Signal::SIGINT, Signal::SIGQUIT, Signal::SIGTERM]).thread_block()?;

    let plan: KeeperPlan = serde_json::from_slice(&fs::read(plan)?)?;
    let channel = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let mut output = UnixStream::from(io::stdout().as_fd().try_clone_to_owned()?);
    join(plan.joined.iter().map(String::as_str))?;
    match plan.ids {
        Some(UserIds::Same) => ask_for_own_ids(&channel, &output)?,
        Some(UserIds::Root) => become_root_of_new_namespace(OWN_PROCESS)?,
        None => {}
    }

    let packets = plan.network.as_ref().map_or(Ok(None), make_network)?;
    let _terminals =
        plan.mounts.as_deref().map(|mounts| make_files(plan.private_files.as_ref(), mounts)).transpose()?;
    writeln!(output, "{READY}")?;

    let watch = plan.network.map_or(HostWatch::Nothing, |network| network.watch);
    std::thread::spawn(move || packets::watch(packets.as_ref(), watch, &output));
    Network::provide_sockets(&channel)
}

/// Joins the namespaces at these paths.
pub(in crate::sandbox) fn join<'a>(paths: impl Iterator<Item = &'a str>) -> io::Result<()> {
    // In the user namespace, the files of our parent can no longer be opened.
    for file in step("opening a namespace", paths.map(File::open).collect::<io::Result<Vec<_>>>())? {
        step("joining a namespace", setns(file, CloneFlags::empty()))?;
    }
    Ok(())
}

/// Makes a user namespace, and waits until the process at the other end of `channel` has given it our ids.
fn ask_for_own_ids(mut channel: &UnixStream, mut output: &UnixStream) -> io::Result<()> {
    step("a new user namespace", unshare(CloneFlags::CLONE_NEWUSER))?;
    writeln!(output, "{MAP_IDS}")?;
    channel.read_exact(&mut [0])
}

/// Makes a network with only loopback. Returns the socket that watches it.
fn make_network(plan: &NetworkPlan) -> io::Result<Option<OwnedFd>> {
    step("a new network namespace", unshare(CloneFlags::CLONE_NEWNET))?;
    step("starting the loopback interface", start_loopback())?;
    // Some agents ping their device, and have no raw sockets here. A container may have /proc/sys read-only.
    let _ = fs::write("/proc/sys/net/ipv4/ping_group_range", format!("{0} {0}", getegid()));
    for address in plan.devices.iter().filter(|address| !address.is_loopback()) {
        step("the address of a device", add_loopback_address(*address))?;
    }

    match plan.watch {
        HostWatch::Every => step("watching for other hosts", start_watching(plan)).map(Some),
        HostWatch::BeyondLoopback => {
            // A kernel may lack IPv6.
            let _ = add_loopback_address(FURTHER_ADDRESSES.1.into());
            step("a further loopback address", add_loopback_address(FURTHER_ADDRESSES.0.into()))?;
            Ok(start_watching(plan).ok())
        }
        HostWatch::Nothing => Ok(None),
    }
}

fn start_watching(plan: &NetworkPlan) -> io::Result<OwnedFd> {
    let unreachable = (plan.watch == HostWatch::BeyondLoopback).then_some(ADDRESS_WITHOUT_ROUTE);
    make_all_addresses_local(&plan.devices, unreachable)?;
    packets::open_socket(plan.watch)
}

/// Makes the file system. The returned files must stay open as long as the sandbox exists.
fn make_files(private_files: Option<&PrivateFiles>, mounts: &[MountStep]) -> io::Result<Vec<File>> {
    step("new mount and IPC namespaces", unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWIPC))?;
    mount_step::detach_from_machine()?;
    if let Some(files) = private_files {
        step("a private view of the files", files.mount())?;
    }
    if !geteuid().is_root() {
        // Only a program that starts ssh needs this, and ssh names the file that it refuses.
        let _ = ssh_settings::take_over();
    }
    mount_step::carry_out(mounts)
}

//! The sandbox of a user's own command, which is recorded, replayed or given an emulated device.
//!
//! The command keeps the user's ids, files and variables, because it has to find its login. Its network has only
//! loopback, so it cannot get past the recorder. A replay also [seals it off](ClientLayout::sealed).

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{fs, io};

use fencelab_devices::spec::SandboxSpec;
use fencelab_serve::Network;
use tempfile::TempDir;

use super::keeper::Keeper;
use super::mounts::MountPlan;
use super::other_hosts::OtherHost;
use super::plan::{ClientPlan, SandboxPlan};
use super::{SandboxError, SandboxId, SandboxLayout, channels};
use crate::sandbox_entry;

/// The sockets, and the folders of sockets, through which a program looks up users and hosts, or writes to the system's
/// log. None of them leads to a device.
const SYSTEM_SERVICES: [&str; 11] = [
    "/dev/log",
    "/run/nslcd",
    "/run/samba/winbindd",
    "/run/systemd/journal/dev-log",
    "/run/systemd/journal/socket",
    "/run/systemd/journal/stdout",
    "/run/systemd/resolve/io.systemd.Resolve",
    "/run/systemd/userdb",
    "/run/winbindd",
    "/var/lib/sss/pipes/nss",
    "/var/lib/samba/winbindd_privileged",
];

/// What the sandbox of a command is like.
#[derive(Clone, Debug, Default)]
pub struct ClientLayout {
    /// The programs that the command starts. Their bundles of certificates get the lab's authority.
    pub programs: Vec<PathBuf>,
    /// The command's own network, or `None` if it keeps the user's.
    pub network: Option<ClientNetwork>,
    /// If this is set, the command gets none of the machine's Unix sockets, named pipes and devices, except for these
    /// paths, name lookup, the system's log, ssh-agent and the user's terminal.
    pub sealed: Option<Vec<PathBuf>>,
    /// Files that appear in the place of others, as pairs of the file and the place.
    pub replacements: Vec<(PathBuf, PathBuf)>,
}

/// The network of a command, which has only loopback.
#[derive(Clone, Debug, Default)]
pub struct ClientNetwork {
    /// The name of the device. It leads to `device_address`, or else to 127.0.0.1.
    pub device_name: Option<String>,
    /// The address of the device, which becomes a local one.
    pub device_address: Option<IpAddr>,
    /// Whether [`ClientSandbox::finish`] is to name the other hosts that the command tries. Every address is then a local
    /// one, so a server must not listen on all addresses.
    pub is_watched: bool,
}

/// The namespaces of a command. They exist until this is dropped.
#[derive(Debug)]
pub struct ClientSandbox {
    keeper: Keeper,
    network: Network,
    device_name: Option<String>,
    folder: TempDir,
}

impl ClientSandbox {
    /// Makes the namespaces.
    ///
    /// # Errors
    /// This machine cannot make them.
    pub fn start(layout: &ClientLayout) -> Result<Self, SandboxError> {
        let folder = tempfile::Builder::new().prefix("sandbox-").tempdir()?;
        let allowed = layout.sealed.as_deref().map(allowed_paths);
        let network = layout.network.clone().unwrap_or_default();
        let client = ClientPlan {
            has_own_network: layout.network.is_some(),
            device_address: network.device_address,
            is_watched: network.is_watched,
            allowed_sockets: allowed.as_ref().map(|paths| paths.iter().map(Into::into).collect()),
        };
        let mounts = plan_mounts(folder.path(), layout, allowed.as_ref())?.take_steps();
        SandboxPlan { mounts, client: Some(client), file_rules: None }.save(folder.path())?;

        let keeper = Keeper::start(folder.path(), None)?;
        let sockets = if layout.network.is_some() { keeper.network.clone() } else { Network::default() };
        Ok(Self { keeper, network: sockets, device_name: network.device_name, folder })
    }

    /// Returns the network in which the recorder or the device has to listen.
    #[must_use]
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// Returns the command that starts a program inside, with the folder and the variables of this process.
    #[must_use]
    pub fn command(&self, program: &Path) -> Command {
        sandbox_entry::client_command(SandboxId(self.keeper.process.id()), self.folder.path(), program)
    }

    /// Ends the sandbox. Returns the other hosts that the command has tried, or `None` if they were not watched.
    #[must_use]
    pub fn finish(mut self) -> Option<Vec<OtherHost>> {
        let mut hosts: Vec<OtherHost> = serde_json::from_str(&self.keeper.finish().ok()?).ok()?;
        // Many programs look up the name of their own machine.
        let own_name = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        let known = [own_name.trim(), "localhost"].into_iter().chain(self.device_name.as_deref());
        for name in known {
            hosts.retain(|host| !host.is_name_of(name));
        }
        Some(hosts)
    }
}

/// Returns the real paths of all that a sealed command may use.
fn allowed_paths(named: &[PathBuf]) -> BTreeSet<PathBuf> {
    let usual = SYSTEM_SERVICES.map(PathBuf::from).into_iter();
    let ssh_agent = std::env::var_os("SSH_AUTH_SOCK").map(PathBuf::from);
    usual.chain(ssh_agent).chain(named.iter().cloned()).flat_map(fs::canonicalize).collect()
}

fn plan_mounts(
    folder: &Path,
    layout: &ClientLayout,
    allowed: Option<&BTreeSet<PathBuf>>,
) -> Result<MountPlan, SandboxError> {
    let mut plan = MountPlan::with_covers(folder, allowed.map(|_| PathBuf::from("/dev")))?;
    if let Some(network) = &layout.network {
        let programs = Vec::from_iter(layout.programs.iter().map(PathBuf::as_path));
        plan.add_authority(&SandboxLayout::new(&programs, &BTreeMap::new(), &SandboxSpec::default()))?;
        plan.replace_hosts(&hosts_file(network, &fs::read_to_string("/etc/hosts").unwrap_or_default()))?;
    }
    if let Some(allowed) = allowed {
        plan.add_devices()?;
        let in_dev = ["/dev/log", "/dev/shm"].map(PathBuf::from).into_iter().chain(own_terminals());
        plan.add_visible(&in_dev.chain(allowed.iter().cloned()).collect())?;
    }
    for (file, place) in &layout.replacements {
        plan.bind(file, place)?;
    }

    if let Some(allowed) = allowed {
        plan.protect_kernel_files()?;
        plan.mount_covers()?;
        for channel in channels::find(&tempfile::env::temp_dir().canonicalize()?) {
            if !allowed.iter().any(|path| channel.starts_with(path)) {
                plan.hide(&channel);
            }
        }
    }
    Ok(plan)
}

/// Returns the path of the terminal from which the user runs this program. Another terminal among the standard streams,
/// such as a serial port, is not the user's.
fn own_terminals() -> Vec<PathBuf> {
    let (input, output, errors) = (io::stdin(), io::stdout(), io::stderr());
    let streams = [input.as_fd(), output.as_fd(), errors.as_fd()].into_iter();
    streams.filter(|stream| nix::unistd::tcgetpgrp(stream).is_ok()).flat_map(nix::unistd::ttyname).collect()
}

/// Returns the lines of `/etc/hosts`: the name of the device, and the machine's own lines without that name.
fn hosts_file(network: &ClientNetwork, original: &str) -> String {
    let Some(name) = &network.device_name else { return original.to_owned() };
    let address = network.device_address.map_or("127.0.0.1".to_owned(), |address| address.to_string());

    let mut text = format!("{address} {name}\n");
    for line in original.lines() {
        let entry = line.split('#').next().unwrap_or_default();
        let words = Vec::from_iter(entry.split_whitespace().filter(|word| !word.eq_ignore_ascii_case(name)));
        if words.len() > 1 {
            text += &(words.join(" ") + "\n");
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hosts_of_the_machine_stay_without_the_name_of_the_device() {
        let network = ClientNetwork { device_name: Some("pdu7".to_owned()), ..ClientNetwork::default() };
        let original = "192.0.2.5 PDU7\n192.0.2.6 pdu8 pdu7 # rack 1\n# 192.0.2.7 old\n";

        assert_eq!(hosts_file(&network, original), "127.0.0.1 pdu7\n192.0.2.6 pdu8\n");
    }
}

//! The value that says what a program may reach.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};

use super::SandboxLayout;
use super::blocked::own_search_domains;

/// The file in the folder of a sandbox that may stand for `/etc/hosts`.
pub(super) const HOSTS_FILE: &str = "hosts";
/// The file there with the certificate of the lab's authority.
pub(super) const AUTHORITY_FILE: &str = "authority.pem";
/// The device files that lead nowhere, and that every program gets.
pub(super) const DEVICES: [&str; 6] =
    ["/dev/null", "/dev/zero", "/dev/full", "/dev/random", "/dev/urandom", "/dev/tty"];

/// The socket through which systemd asks DNS for a program.
pub(super) const RESOLVER: &str = "/run/systemd/resolve/io.systemd.Resolve";

/// The sockets, and the folders of sockets, through which a program looks up users and hosts, or writes to the system's
/// log. None of them leads to a device.
const SYSTEM_SERVICES: [&str; 11] = [
    "/dev/log",
    "/run/nslcd",
    "/run/samba/winbindd",
    "/run/systemd/journal/dev-log",
    "/run/systemd/journal/socket",
    "/run/systemd/journal/stdout",
    RESOLVER,
    "/run/systemd/userdb",
    "/run/winbindd",
    "/var/lib/sss/pipes/nss",
    "/var/lib/samba/winbindd_privileged",
];

/// What a program may reach. By default that is its ordinary files and the sockets that fencelab serves to it: no other
/// address, and none of the machine's Unix sockets, named pipes and device files.
#[derive(Clone, Debug, Default)]
pub struct Reach {
    /// Its network.
    pub network: NetworkReach,
    /// The devices that the program addresses by their own addresses or ports, so that it has to be redirected.
    pub devices: Vec<FixedDevice>,
    /// The ports of its devices. They stay closed on all other hosts, even with the machine's network.
    pub device_ports: BTreeSet<u16>,
    /// The hosts that it may reach anyway.
    pub hosts: Vec<OpenHost>,
    /// Whether nobody asks real DNS, because any name may be that of a device. Each unknown name is then noted.
    pub hides_name_service: bool,
    /// Whether the program keeps all Unix sockets and named pipes, as a recorded command does to find its login.
    pub has_all_sockets: bool,
    /// Whether its attempts to use the others are [noted](super::Sandbox::blocked) in namespaces too. That needs a filter,
    /// of which a program can have only one.
    pub notes_channels: bool,
    /// Whether it cannot send signals to other processes, as a tested script would to stop a service.
    pub blocks_signals: bool,
    /// Whether it keeps the sockets, pipes and terminals that it inherits besides its standard streams.
    pub keeps_descriptors: bool,
    /// The sockets, named pipes and device files that it may use anyway. A folder stands for all that is below it.
    pub allowed: Vec<PathBuf>,
    /// Those among them behind which a service may take real time to answer.
    pub services: Vec<PathBuf>,
    /// Its files.
    pub files: FileReach,
    /// The files and folders whose changes are kept although the others are [private](FileReach::Private).
    pub writable: Vec<PathBuf>,
    /// The files of trusted certificates in which the lab's authority replaces all others.
    pub bundles: BTreeSet<PathBuf>,
    /// Files that appear in the place of others, as pairs of the file and the place.
    pub replacements: Vec<(PathBuf, PathBuf)>,
}

/// The addresses that a program may reach.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum NetworkReach {
    /// Only the sockets of [its sandbox's network](super::Sandbox::network), and the servers that it starts itself.
    Own(HostWatch),
    /// The same as in the [sandbox that agents share](super::agents).
    Agents,
    /// All that this machine reaches, except for the [fixed devices](Reach::devices).
    Host,
}

impl Default for NetworkReach {
    fn default() -> Self {
        Self::Own(HostWatch::Every)
    }
}

/// Which attempts to reach another host are [noted](super::Sandbox::blocked).
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum HostWatch {
    /// All of them. Every address may then be a local one, so a server must not listen on all addresses.
    Every,
    /// Those beyond loopback, as far as the machine allows. Cases send agents to closed ports of loopback on purpose.
    BeyondLoopback,
    /// None.
    Nothing,
}

/// A host that the user has declared to be no device.
#[derive(Clone, Debug)]
pub struct OpenHost {
    /// Its name or its address, as the user has given it.
    pub name: String,
    /// Its addresses. The name leads to them without a lookup.
    pub addresses: Vec<IpAddr>,
    /// Without a port, all ports are open.
    pub port: Option<u16>,
}

impl OpenHost {
    pub(super) fn has(&self, peer: SocketAddr) -> bool {
        self.addresses.contains(&peer.ip().to_canonical()) && self.port.is_none_or(|port| port == peer.port())
    }
}

/// A device as a program knows it.
#[derive(Clone, Debug)]
pub struct FixedDevice {
    /// Its host name, which leads to `address`.
    pub name: Option<String>,
    /// Its address.
    pub address: IpAddr,
}

impl FixedDevice {
    /// A device that has its standard ports on 127.0.0.1.
    pub const LOCAL: Self = Self { name: None, address: IpAddr::V4(Ipv4Addr::LOCALHOST) };

    /// Returns the address to which the name of a device leads if it is one of several, or if the program has the machine's
    /// network. With 127.0.0.1, its other ports would be those of other servers. `index` counts the names from 0.
    #[must_use]
    pub fn address_of_name(index: u16) -> IpAddr {
        let [high, low] = index.saturating_add(1).to_be_bytes();
        Ipv4Addr::new(127, 254, high, low).into()
    }

    pub(super) fn is_address_of_name(address: IpAddr) -> bool {
        matches!(address, IpAddr::V4(address) if address.octets()[..2] == [127, 254])
    }
}

/// The ordinary files that a program may use.
#[derive(Clone, Debug, Default)]
pub enum FileReach {
    /// It reads and writes the user's files.
    #[default]
    Shared,
    /// It reads them, and its changes are discarded. Without namespaces it can write only to a temporary folder,
    /// to a private copy of the current folder, and to the hidden files of a private home.
    Private,
    /// It sees neither the user's home nor other secrets.
    Hidden(Box<SandboxLayout>),
}

impl Reach {
    /// Returns the reach of a user's own command, which also gets ssh-agent and the user's terminal.
    #[must_use]
    pub fn of_command(has_host_network: bool, allowed: &[PathBuf]) -> Self {
        let ssh_agent = std::env::var_os("SSH_AUTH_SOCK").map(PathBuf::from);
        let services = allowed.iter().flat_map(fs::canonicalize).collect();
        let allowed = allowed.iter().cloned().chain(ssh_agent).chain(own_terminals()).collect();
        let network = if has_host_network { NetworkReach::Host } else { NetworkReach::default() };
        Self { network, allowed, services, notes_channels: true, blocks_signals: true, ..Self::default() }
    }

    /// Returns whether there is nothing to protect or to redirect.
    pub(super) fn is_unlimited(&self) -> bool {
        self.network == NetworkReach::Host
            && self.has_all_sockets
            && self.devices.is_empty()
            && self.replacements.is_empty()
    }

    /// Returns whether the program reaches some hosts of the machine's network, but not all. Only a filter can do that.
    pub(super) fn has_part_of_network(&self) -> bool {
        let has_exceptions = !self.devices.is_empty() || !self.device_ports.is_empty();
        self.network == NetworkReach::Host && has_exceptions || !self.hosts.is_empty()
    }

    pub(super) fn writable_paths(&self) -> Vec<PathBuf> {
        self.writable.iter().flat_map(fs::canonicalize).collect()
    }

    pub(super) fn may_signal(&self) -> bool {
        self.has_all_sockets
            || !self.blocks_signals && !self.layout().is_some_and(SandboxLayout::is_restricted)
    }

    pub(super) fn layout(&self) -> Option<&SandboxLayout> {
        if let FileReach::Hidden(layout) = &self.files { Some(layout) } else { None }
    }

    pub(super) fn needs_namespaces(&self) -> bool {
        self.layout().is_some_and(|layout| layout.needs_namespaces)
    }

    pub(super) fn watch(&self) -> HostWatch {
        if let NetworkReach::Own(watch) = self.network { watch } else { HostWatch::Nothing }
    }

    /// Returns the sockets, named pipes and device files that the program may use, by their given and their real paths.
    pub(super) fn allowed_paths(&self) -> BTreeSet<PathBuf> {
        let is_shown =
            |path: &&str| self.layout().is_none() && !(self.hides_name_service && *path == RESOLVER);
        let services = SYSTEM_SERVICES.into_iter().filter(is_shown).map(PathBuf::from);
        let given = services.chain(self.allowed.iter().flat_map(std::path::absolute));
        given.filter_map(|path| Some([path.canonicalize().ok()?, path])).flatten().collect()
    }

    pub(super) fn has_own_hosts(&self) -> bool {
        self.devices.iter().any(|device| device.name.is_some())
            || !self.hosts.is_empty()
            || self.layout().is_some_and(|layout| layout.has_own_hosts)
    }

    /// Returns the name of a device, and then the other names that lead to it.
    #[must_use]
    pub fn forms_of_name(&self, name: &str) -> Vec<String> {
        // A query does not show whether the program or its resolver has appended a search domain.
        let domains = self.hides_name_service.then(own_search_domains).unwrap_or_default();
        [name.to_owned()].into_iter().chain(domains.iter().map(|domain| format!("{name}.{domain}"))).collect()
    }

    /// Writes the files that replace those of the machine into the folder of a sandbox.
    pub(super) fn write_files(&self, folder: &Path) -> io::Result<()> {
        if !self.bundles.is_empty() {
            fs::write(folder.join(AUTHORITY_FILE), fencelab_serve::authority_certificate()?)?;
        }
        let mut lines = None;
        let open = self.hosts.iter().filter_map(|it| Some((&it.name, *it.addresses.iter().min()?)));
        let devices = self.devices.iter().filter_map(|it| Some((it.name.as_ref()?, it.address)));
        for (name, address) in open.chain(devices) {
            let others = lines.unwrap_or_else(|| fs::read_to_string("/etc/hosts").unwrap_or_default());
            lines = Some(hosts_file(name, address, &others));
        }
        let mut lines = lines.unwrap_or_default();
        for (name, address) in self.devices.iter().filter_map(|it| Some((it.name.as_ref()?, it.address))) {
            lines.extend(self.forms_of_name(name).iter().skip(1).map(|long| format!("{address} {long}\n")));
        }
        fs::write(folder.join(HOSTS_FILE), format!("127.0.0.1 localhost\n{lines}"))
    }
}

/// Returns the path of the terminal from which the user runs this program. Another terminal among the standard streams,
/// such as a serial port, is not the user's.
fn own_terminals() -> Vec<PathBuf> {
    let (input, output, errors) = (io::stdin(), io::stdout(), io::stderr());
    let streams = [input.as_fd(), output.as_fd(), errors.as_fd()].into_iter();
    streams.filter(|stream| nix::unistd::tcgetpgrp(stream).is_ok()).flat_map(nix::unistd::ttyname).collect()
}

/// Returns the lines of `/etc/hosts`: the name of the device, and the machine's own lines without that name.
fn hosts_file(name: &str, address: IpAddr, original: &str) -> String {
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
        let original = "192.0.2.5 PDU7\n192.0.2.6 pdu8 pdu7 # rack 1\n# 192.0.2.7 old\n";

        let text = hosts_file("pdu7", FixedDevice::LOCAL.address, original);

        assert_eq!(text, "127.0.0.1 pdu7\n192.0.2.6 pdu8\n");
    }
}

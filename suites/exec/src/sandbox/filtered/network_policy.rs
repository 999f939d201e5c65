//! Decides which addresses the programs under a filter may reach, and notes the others.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::{fs, io};

use fencelab_serve::{SocketKind, SocketList};
use nix::errno::Errno;

use super::caller::{Caller, IpProtocol};
use super::listener::Answer;
use super::outside_waits::OutsideWaits;
use crate::sandbox::blocked::{ADDRESS_WITHOUT_ROUTE, ATTEMPT_LIMIT, DNS_PORT, asked_name};
use crate::sandbox::{FixedDevice, HostWatch, NetworkReach, OpenHost, OtherHost, Reach};

/// The ports to which the resolver and ping connect a socket only to learn their own address.
const PROBE_PORTS: [u16; 2] = [0, 1025];
/// The most bytes of a question for DNS that are read.
const QUERY_BYTES: u64 = 512;
/// The number of sockets that are remembered. The oldest have the lowest inodes, and were closed long ago.
const SOCKET_LIMIT: usize = 4096;

#[derive(Debug)]
pub(super) struct NetworkPolicy {
    reach: NetworkReach,
    sockets: Arc<SocketList>,
    /// The addresses of the real device, which stay closed with the machine's network too.
    device: Vec<IpAddr>,
    device_ports: BTreeSet<u16>,
    hosts: Vec<OpenHost>,
    pub(super) waits: OutsideWaits,
    /// The inodes of the sockets that the programs have bound or have sent datagrams from.
    own_sockets: BTreeSet<u64>,
    /// The ports of loopback that have led to the device or to a program's own server. A client may try one too early, or on ::1 first.
    open_ports: BTreeSet<u16>,
    /// The sockets for datagrams that believe to be connected to a closed address, by their inodes.
    misled: BTreeMap<u64, MisledSocket>,
    refused: Vec<OtherHost>,
}

/// Connecting such a socket sends nothing, so only what follows shows what the program wants.
#[derive(Debug)]
struct MisledSocket {
    peer: SocketAddr,
    /// Whether the program may have tried to send with write(2), which the filter does not see.
    may_have_written: bool,
}

impl NetworkPolicy {
    pub(super) fn new(reach: NetworkReach, whole: &Reach, sockets: Arc<SocketList>) -> Self {
        let devices = &whole.devices;
        let names = devices
            .iter()
            .filter_map(|device| device.name.as_deref())
            .filter(|_| whole.has_part_of_network() && !whole.hides_name_service);
        let resolved = names.flat_map(|name| (name, 0).to_socket_addrs()).flatten().map(|it| it.ip());
        let addresses = devices.iter().map(|device| device.address).chain(resolved);
        // The attempt on another port of a copy has to keep its address. Only the listed hosts are open anyway.
        let addresses = addresses.filter(|_| !whole.hides_name_service);
        Self {
            reach,
            sockets,
            device: addresses
                .filter(|it| !it.is_loopback() || FixedDevice::is_address_of_name(*it))
                .collect(),
            device_ports: whole.device_ports.clone(),
            hosts: whole.hosts.clone(),
            waits: OutsideWaits::default(),
            own_sockets: BTreeSet::new(),
            open_ports: BTreeSet::new(),
            misled: BTreeMap::new(),
            refused: Vec::new(),
        }
    }

    pub(super) fn has_host_network(&self) -> bool {
        self.reach == NetworkReach::Host
    }

    pub(super) fn note_own_socket(&mut self, inode: u64) {
        self.own_sockets.insert(inode);
        if self.own_sockets.len() > SOCKET_LIMIT {
            self.own_sockets.pop_first();
        }
    }

    pub(super) fn note_unknown_host(&mut self) {
        self.note(OtherHost::Unknown);
    }

    pub(super) fn other_hosts(&self) -> Vec<OtherHost> {
        let unseen = self.misled.values().filter(|socket| socket.may_have_written);
        let mut hosts = self.refused.clone();
        for host in unseen.map(|socket| OtherHost::Address(socket.peer)) {
            if hosts.len() < ATTEMPT_LIMIT && !hosts.contains(&host) {
                hosts.push(host);
            }
        }
        hosts.retain(|host| !matches!(host, OtherHost::Address(peer) if self.was_opened_later(*peer)));
        hosts
    }

    /// On the port of a device, any other address of loopback than that of `localhost` is a further device.
    fn was_opened_later(&self, peer: SocketAddr) -> bool {
        let is_localhost = peer.ip() == FixedDevice::LOCAL.address || peer.is_ipv6();
        peer.ip().is_loopback()
            && self.open_ports.contains(&peer.port())
            && (is_localhost || !self.device_ports.contains(&peer.port()))
    }

    /// Decides about a connect, or about a send with the address and the length of its `content`.
    pub(super) fn reach(
        &mut self,
        caller: Caller,
        socket: i32,
        peer: SocketAddr,
        content: Option<[u64; 2]>,
    ) -> io::Result<Answer> {
        let protocol = caller.protocol(socket)?;
        if protocol == IpProtocol::Udp {
            let inode = caller.socket_inode(socket)?;
            self.note_own_socket(inode);
            if content.is_none() {
                self.misled.remove(&inode);
            }
        }
        if self.is_open(protocol, peer) {
            let kind = if protocol == IpProtocol::Udp { SocketKind::Udp } else { SocketKind::Tcp };
            self.waits.note_socket(caller, socket, !self.sockets.has(kind, peer) && self.is_open_host(peer));
            return Ok(Answer::Allow);
        }

        let is_watched = self.reach == NetworkReach::Own(HostWatch::Every);
        if protocol == IpProtocol::Icmp && is_watched {
            self.note(OtherHost::Pinged(peer.ip()));
        }
        if peer.ip() == ADDRESS_WITHOUT_ROUTE && !is_watched || protocol == IpProtocol::Icmp {
            return Ok(Answer::Refuse(Errno::ENETUNREACH));
        }
        if protocol == IpProtocol::Udp && content.is_none() {
            self.mislead(caller.socket_inode(socket)?, peer);
            return Ok(Answer::Pretend);
        }
        self.note_attempt(caller, peer, content)?;
        Ok(Answer::Refuse(Errno::ECONNREFUSED))
    }

    /// Decides about a call without an address.
    pub(super) fn use_connected(
        &mut self,
        caller: Caller,
        socket: i32,
        content: Option<[u64; 2]>,
    ) -> io::Result<Answer> {
        if self.misled.is_empty() || content.is_none() {
            return Ok(Answer::Allow);
        }
        let Some(misled) = self.misled.get_mut(&caller.socket_inode(socket)?) else {
            return Ok(Answer::Allow);
        };
        misled.may_have_written = false;
        let peer = misled.peer;
        self.note_attempt(caller, peer, content)?;
        Ok(Answer::Refuse(Errno::ECONNREFUSED))
    }

    /// Returns whether one of the programs has bound an abstract Unix socket of this name.
    pub(super) fn is_own_name(&self, name: &[u8]) -> bool {
        const INODE_COLUMN: usize = 6;
        let (table, ending) =
            (fs::read("/proc/net/unix").unwrap_or_default(), format!(" {}", String::from_utf8_lossy(name)));
        let table = String::from_utf8_lossy(&table);
        table
            .lines()
            .filter(|line| line.ends_with(&ending))
            .any(|line| self.is_own(line.split_whitespace().nth(INODE_COLUMN)))
    }

    fn is_open(&mut self, protocol: IpProtocol, peer: SocketAddr) -> bool {
        let (kind, tables) = match protocol {
            IpProtocol::Tcp => (SocketKind::Tcp, ["tcp", "tcp6"]),
            IpProtocol::Udp => (SocketKind::Udp, ["udp", "udp6"]),
            IpProtocol::Icmp => {
                return peer.ip().is_loopback() || self.is_open_host(peer) && !self.is_real_device(peer);
            }
            IpProtocol::Other => return self.has_host_network() && !self.is_real_device(peer),
        };
        if self.sockets.has(kind, peer) {
            // Agents use a new port for each case, and loopback is not watched for them.
            if self.reach == NetworkReach::Own(HostWatch::Every) && self.open_ports.insert(peer.port()) {
                self.open_ports.extend(self.sockets.redirects().iter().map(|redirect| redirect.shown.port()));
            }
            return true;
        }
        if self.is_real_device(peer) {
            return false;
        }
        if self.is_open_host(peer) {
            return true;
        }
        let is_own_server =
            peer.ip().is_loopback() && peer.port() != DNS_PORT && self.is_own_port(tables, peer.port());
        self.open_ports.extend(is_own_server.then_some(peer.port()));
        is_own_server
    }

    fn is_open_host(&self, peer: SocketAddr) -> bool {
        self.has_host_network() && !self.device_ports.contains(&peer.port())
            || self.hosts.iter().any(|host| host.has(peer))
    }

    fn is_real_device(&self, peer: SocketAddr) -> bool {
        let is_shown = self.sockets.redirects().iter().any(|redirect| redirect.shown == peer);
        is_shown || (self.has_host_network() || !self.hosts.is_empty()) && self.device.contains(&peer.ip())
    }

    /// Returns whether a socket of the programs has this port, and no other server does, on any address.
    fn is_own_port(&self, tables: [&str; 2], port: u16) -> bool {
        const INODE_COLUMN: usize = 9;
        if self.own_sockets.is_empty() {
            return false;
        }
        let text = String::from_iter(
            tables.map(|name| fs::read_to_string(format!("/proc/net/{name}")).unwrap_or_default()),
        );
        let ending = format!(":{port:04X}");

        let mut has_own = false;
        for line in text.lines() {
            let columns = Vec::from_iter(line.split_whitespace());
            let [_, local, remote, ..] = columns[..] else { continue };
            let is_own = local.ends_with(&ending) && self.is_own(columns.get(INODE_COLUMN).copied());
            if local.ends_with(&ending) && remote.ends_with(":0000") && !is_own {
                return false;
            }
            has_own |= is_own;
        }
        has_own
    }

    fn is_own(&self, inode: Option<&str>) -> bool {
        inode.and_then(|inode| inode.parse().ok()).is_some_and(|inode| self.own_sockets.contains(&inode))
    }

    fn mislead(&mut self, inode: u64, peer: SocketAddr) {
        // The resolver also probes the device's own address and port, past the library.
        let is_probe = PROBE_PORTS.contains(&peer.port()) || self.is_real_device(peer);
        let is_unseen_query = peer.port() == DNS_PORT && self.reach != NetworkReach::Own(HostWatch::Every);
        self.misled.insert(inode, MisledSocket { peer, may_have_written: !is_probe && !is_unseen_query });
        if self.misled.len() > SOCKET_LIMIT {
            self.misled.pop_first();
        }
    }

    fn note_attempt(
        &mut self,
        caller: Caller,
        peer: SocketAddr,
        content: Option<[u64; 2]>,
    ) -> io::Result<()> {
        // The library also redirects a connection to a device that takes only datagrams, and the other way round.
        if let Some(redirect) = self.sockets.redirects().into_iter().find(|it| it.local == peer) {
            self.note(OtherHost::Address(redirect.shown));
            return Ok(());
        }
        match content {
            _ if self.is_real_device(peer) => {
                let is_recorded = self.sockets.redirects().iter().any(|it| it.shown.port() == peer.port());
                let attempt = if is_recorded { OtherHost::RealDevice } else { OtherHost::OtherPort };
                self.note(attempt(peer.port()));
            }
            Some([address, length]) if peer.port() == DNS_PORT => {
                if let Some(name) = asked_name(&caller.read(address, length.min(QUERY_BYTES))?) {
                    self.note(OtherHost::Name(name));
                }
            }
            _ if peer.ip().is_loopback()
                && self.reach != NetworkReach::Own(HostWatch::Every)
                && !self.device_ports.contains(&peer.port()) => {}
            _ => self.note(OtherHost::Address(peer)),
        }
        Ok(())
    }

    fn note(&mut self, host: OtherHost) {
        if self.refused.len() < ATTEMPT_LIMIT && !self.refused.contains(&host) {
            self.refused.push(host);
        }
    }
}

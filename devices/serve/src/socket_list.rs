//! The sockets that belong to a sandbox without a network namespace. Its filter lets programs reach only these.
//!
//! They share loopback with the whole machine, where a device's own address and port are missing or taken. Such a
//! socket gets a free port of loopback instead, and the sandbox redirects its programs there.

use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::os::unix::fs::MetadataExt;
use std::sync::Mutex;
use std::{fs, io};

use fencelab_base::sync::lock;

/// The protocol of a socket.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum SocketKind {
    /// Connections.
    Tcp,
    /// Datagrams.
    Udp,
}

/// An address that clients use, and the socket that stands for it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Redirect {
    /// The address that clients use.
    pub shown: SocketAddr,
    /// The address to which the socket is bound.
    pub local: SocketAddr,
}

/// The open sockets of a [`Network`](crate::Network).
#[derive(Debug, Default)]
pub struct SocketList {
    sockets: Mutex<Vec<ListedSocket>>,
    /// Whether the programs of the sandbox follow redirects. Otherwise each socket is bound where it is asked to be.
    can_redirect: bool,
}

#[derive(Debug)]
struct ListedSocket {
    kind: SocketKind,
    place: Redirect,
    descriptor: RawFd,
    inode: u64,
}

impl ListedSocket {
    /// Once the socket is closed, any other server may take its port.
    fn is_open(&self) -> bool {
        fs::metadata(format!("/proc/self/fd/{}", self.descriptor)).is_ok_and(|it| it.ino() == self.inode)
    }
}

impl SocketList {
    /// Returns an empty list for a sandbox that redirects its programs.
    #[must_use]
    pub fn with_redirects() -> Self {
        Self { can_redirect: true, ..Self::default() }
    }

    /// Returns whether one of the sockets is bound to this address.
    #[must_use]
    pub fn has(&self, kind: SocketKind, local: SocketAddr) -> bool {
        lock(&self.sockets).iter().any(|it| it.kind == kind && it.place.local == local && it.is_open())
    }

    /// Returns the sockets that are bound to another address than clients use.
    #[must_use]
    pub fn redirects(&self) -> Vec<Redirect> {
        let sockets = lock(&self.sockets);
        let moved = sockets.iter().filter(|it| it.place.shown != it.place.local && it.is_open());
        moved.map(|socket| socket.place).collect()
    }

    /// Returns where to bind a socket that clients are to find at `shown`.
    pub(crate) fn place_for(&self, kind: SocketKind, shown: SocketAddr) -> io::Result<SocketAddr> {
        let mut sockets = lock(&self.sockets);
        sockets.retain(ListedSocket::is_open);
        if sockets.iter().any(|socket| socket.kind == kind && socket.place.shown == shown) {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        let is_moved = self.can_redirect && shown.port() != 0;
        Ok(if is_moved { (Ipv4Addr::LOCALHOST, 0).into() } else { shown })
    }

    pub(crate) fn add(&self, socket: &OwnedFd, kind: SocketKind, shown: SocketAddr) -> io::Result<()> {
        let local = SocketAddr::try_from(rustix::net::getsockname(socket)?)?;
        let place = Redirect { shown: if shown.port() == 0 { local } else { shown }, local };
        let inode = rustix::fs::fstat(socket)?.st_ino;
        lock(&self.sockets).push(ListedSocket { kind, place, descriptor: socket.as_raw_fd(), inode });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::Network;

    #[test]
    fn a_socket_stands_for_the_address_of_a_device_until_it_is_closed() {
        let list = Arc::new(SocketList::with_redirects());
        let (network, device) = (Network::of_list(Arc::clone(&list)), "192.0.2.5:623".parse().unwrap());

        let socket = network.bind_datagrams(device).unwrap();
        let local = socket.local_addr().unwrap();

        assert_eq!(network.shown_address(local), device);
        assert!(local.ip().is_loopback() && list.has(SocketKind::Udp, local));
        assert!(!list.has(SocketKind::Tcp, local));
        drop(socket);
        assert!(!list.has(SocketKind::Udp, local) && list.redirects().is_empty());
    }
}

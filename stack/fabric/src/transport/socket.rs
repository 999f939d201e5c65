//! Opens IP sockets that are bound to a network interface.
//!
//! An address alone does not choose the wire. If two ports are in one subnet, Linux sends by the one with the better
//! route, whichever address the socket has.

use std::ffi::OsString;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener, UdpSocket};
use std::os::fd::OwnedFd;
use std::process::{Command, Stdio};

use nix::sys::socket::{setsockopt, sockopt::BindToDevice};
use rustix::net::{AddressFamily, SocketFlags, SocketType};

/// The number of connections that may wait until they are accepted.
const BACKLOG: i32 = 128;

/// Opens a socket at an address. With `interface`, it sends and receives only there.
pub(super) fn open(kind: SocketType, address: SocketAddr, interface: Option<&str>) -> io::Result<OwnedFd> {
    let family = if address.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let socket = rustix::net::socket_with(family, kind, SocketFlags::CLOEXEC, None)?;
    if let Some(interface) = interface {
        setsockopt(&socket, BindToDevice, &OsString::from(interface))?;
    }
    rustix::net::bind(&socket, &address)?;
    Ok(socket)
}

pub(super) fn udp(address: SocketAddr, interface: Option<&str>) -> io::Result<UdpSocket> {
    open(SocketType::DGRAM, address, interface).map(UdpSocket::from)
}

/// Listens at a free port. The connections that it accepts are bound to the same interface.
pub(super) fn listen(ip: IpAddr, interface: Option<&str>) -> io::Result<TcpListener> {
    let socket = open(SocketType::STREAM, SocketAddr::new(ip, 0), interface)?;
    rustix::net::listen(&socket, BACKLOG)?;
    Ok(socket.into())
}

/// Returns whether this process may bind a socket to an interface. Before Linux 5.7, that needs `CAP_NET_RAW`.
pub(crate) fn can_bind(ip: IpAddr, interface: &str) -> bool {
    udp(SocketAddr::new(ip, 0), Some(interface)).is_ok()
}

/// Asks the kernel by which interface a socket that is not bound would send.
pub(crate) fn routed_interface(from: IpAddr, to: IpAddr) -> Option<String> {
    let words = ["route", "get", &to.to_string(), "from", &from.to_string()].map(String::from);
    let run = |program| Command::new(program).args(&words).stdin(Stdio::null()).output().ok();
    // On some systems, `ip` is outside the `PATH` of ordinary users.
    let output = ["ip", "/usr/sbin/ip"].into_iter().find_map(run)?;
    let text = String::from_utf8_lossy(&output.stdout);
    text.split_whitespace().skip_while(|word| *word != "dev").nth(1).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    #[test]
    fn a_missing_interface_cannot_be_bound() {
        assert!(!can_bind(Ipv4Addr::LOCALHOST.into(), "missing0"));
    }
}

//! Sends a request to a multicast group, and waits for a device to connect back.

use std::{
    io::{self, ErrorKind},
    net::{Ipv4Addr, SocketAddr, SocketAddrV4, TcpListener, TcpStream, UdpSocket},
    time::{Duration, Instant},
};

use nix::poll::PollFlags;

use super::{addresses, from_io, is_ready};
use crate::{AddressFamily, LinkError, LinkTarget};

/// How long to wait before asking again for a port that another agent holds.
const PAUSE: Duration = Duration::from_millis(50);

/// Sends the request on every interface once in each `period`, and returns the first connection that arrives.
pub(super) fn wait(
    group: &LinkTarget,
    request: &dyn Fn(SocketAddrV4) -> Vec<u8>,
    period: Duration,
    until: Instant,
) -> Result<TcpStream, LinkError> {
    let destinations = addresses(&LinkTarget { family: AddressFamily::V4, ..group.clone() })?;
    let failed = |error: io::Error| from_io(group, &error);
    let listener = listen(group.port, until).map_err(failed)?;
    while Instant::now() < until {
        // The device may be on any network, so all are tried, and an interface that is down is no reason to
        // give up.
        let interfaces = nix::ifaddrs::getifaddrs().map_err(|errno| failed(errno.into()))?;
        for local_address in
            interfaces.filter_map(|interface| Some(interface.address?.as_sockaddr_in()?.ip()))
        {
            let _ =
                send(local_address, &destinations, &request(SocketAddrV4::new(local_address, group.port)));
        }
        if is_ready(&listener, PollFlags::POLLIN, until.min(Instant::now() + period))
            .map_err(|errno| failed(errno.into()))?
        {
            return listener.accept().map(|(stream, _)| stream).map_err(failed);
        }
    }
    let why = format!(
        "nobody has connected back; check the key, and that TCP port {} of this machine is open",
        group.port
    );
    Err(LinkError::Unreachable { target: group.clone(), why })
}

/// Listens on the group's own port number, because firewalls are configured to let that one through.
fn listen(port: u16, until: Instant) -> io::Result<TcpListener> {
    loop {
        match TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)) {
            Err(error) if error.kind() == ErrorKind::AddrInUse && Instant::now() < until => {
                std::thread::sleep(PAUSE)
            }
            result => return result,
        }
    }
}

/// Linux sends multicast on the interface that has the source address.
fn send(from: Ipv4Addr, destinations: &[SocketAddr], datagram: &[u8]) -> io::Result<usize> {
    let socket = UdpSocket::bind((from, 0))?;
    socket.set_multicast_ttl_v4(2)?;
    socket.send_to(datagram, destinations)
}

//! Datagram links over UDP.

use std::{
    io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
    os::fd::{AsFd, BorrowedFd},
    time::{Duration, Instant},
};

use nix::poll::PollFlags;
use rustix::net::{RecvFlags, recv};

use super::{addresses, from_io, is_no_data_yet, is_ready};
use crate::{DatagramLink, LinkError, LinkTarget};

/// The largest UDP payload.
const DATAGRAM_MAX: usize = 65_535;
/// The longest single wait. A much later deadline could overflow an `Instant`.
const WAIT_MAX: Duration = Duration::from_secs(3600);

/// A connected UDP socket.
pub(super) struct LiveDatagrams {
    socket: UdpSocket,
    target: LinkTarget,
    origin: Instant,
    buffer: Vec<u8>,
}

impl LiveDatagrams {
    /// Opens a socket to the first address to which one can be connected. Nothing is sent.
    pub(super) fn open(target: &LinkTarget, origin: Instant) -> Result<Self, LinkError> {
        let mut last_error = None;
        for address in addresses(target)? {
            match connect(address) {
                Ok(socket) => {
                    return Ok(Self {
                        socket,
                        target: target.clone(),
                        origin,
                        buffer: vec![0; DATAGRAM_MAX],
                    });
                }
                Err(error) => last_error = Some(from_io(target, &error)),
            }
        }
        Err(last_error
            .unwrap_or_else(|| LinkError::Name { target: target.clone(), why: "no address".to_owned() }))
    }
}

impl DatagramLink for LiveDatagrams {
    fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        Some(self.socket.as_fd())
    }

    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
        match self.socket.send(bytes) {
            Ok(_) => Ok(()),
            Err(error) => Err(from_io(&self.target, &error)),
        }
    }

    fn receive(&mut self, until: Duration) -> Result<Option<Vec<u8>>, LinkError> {
        loop {
            let Some(wait) = until.checked_sub(self.now()).filter(|wait| !wait.is_zero()) else {
                return Ok(None);
            };
            let received = is_ready(&self.socket, PollFlags::POLLIN, Instant::now() + wait.min(WAIT_MAX))
                .and_then(|_| recv(&self.socket, &mut self.buffer[..], RecvFlags::DONTWAIT));
            match received.map_err(io::Error::from) {
                Ok((length, _)) => return Ok(Some(self.buffer.get(..length).unwrap_or_default().to_vec())),
                Err(error) if is_no_data_yet(error.kind()) => {}
                Err(error) => return Err(from_io(&self.target, &error)),
            }
        }
    }
}

fn connect(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = match address {
        SocketAddr::V4(_) => UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?,
        SocketAddr::V6(_) => UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0))?,
    };
    socket.connect(address)?;
    Ok(socket)
}

#[cfg(test)]
mod tests {
    use fencelab_peers::HANG_LIMIT;

    use super::*;
    use crate::{AddressFamily, World, live::LiveWorld};

    #[test]
    fn a_datagram_goes_and_comes() {
        let echo = UdpSocket::bind("127.0.0.1:0").unwrap();
        let target = LinkTarget::new("127.0.0.1", echo.local_addr().unwrap().port());
        let mut world = LiveWorld::quiet();
        let mut link = world.datagrams(&target).unwrap();
        link.send(b"ping").unwrap();
        let mut buffer = [0; 16];
        let (length, from) = echo.recv_from(&mut buffer).unwrap();
        echo.send_to(&buffer[..length], from).unwrap();
        let until = world.now() + HANG_LIMIT;
        assert_eq!(link.receive(until).unwrap().as_deref(), Some(&b"ping"[..]));
    }

    #[test]
    fn silence_ends_at_the_given_time() {
        let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
        let mut world = LiveWorld::quiet();
        let mut link =
            world.datagrams(&LinkTarget::new("127.0.0.1", silent.local_addr().unwrap().port())).unwrap();
        let until = world.now() + Duration::from_millis(20);
        assert_eq!(link.receive(until), Ok(None));
        assert!(world.now() >= until);
    }

    #[test]
    fn a_closed_port_is_refused() {
        // A socket that is connected to itself refuses all others, and no other test can take its port.
        let closed = UdpSocket::bind("127.0.0.1:0").unwrap();
        closed.connect(closed.local_addr().unwrap()).unwrap();
        let port = closed.local_addr().unwrap().port();
        let mut world = LiveWorld::quiet();
        let target = LinkTarget::new("127.0.0.1", port);
        let mut link = world.datagrams(&target).unwrap();
        link.send(b"?").unwrap();
        let until = world.now() + HANG_LIMIT;
        assert_eq!(link.receive(until), Err(LinkError::Refused { target }));
    }

    #[test]
    fn family_is_kept() {
        let target = LinkTarget { family: AddressFamily::V6, ..LinkTarget::new("127.0.0.1", 623) };
        let error = LiveWorld::quiet().datagrams(&target).err().unwrap();
        assert_eq!(error.to_string(), "cannot resolve 127.0.0.1:623: no IPv6 address");
    }
}

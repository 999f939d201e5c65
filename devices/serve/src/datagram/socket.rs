//! A UDP socket that answers from the address that was asked.
//!
//! If a socket listens on all addresses, the kernel chooses the source of an answer by its route. A client that has asked
//! another address of the host would ignore that answer.

use std::collections::HashMap;
use std::io::{self, IoSlice, IoSliceMut};
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, RawFd};
use std::sync::Mutex;

use fencelab_base::sync::lock;
use nix::libc::{in_pktinfo, in6_pktinfo};
use nix::sys::socket::{
    ControlMessage, ControlMessageOwned, MsgFlags, SockaddrStorage, recvmsg, sendmsg, setsockopt, sockopt,
};

/// The number of clients in one generation of [`AskedAddresses`].
const CLIENTS_MAX: usize = 4096;

/// The local address of a datagram, in the form in which the kernel takes it as the source of another one.
#[derive(Clone, Copy, Debug)]
enum LocalAddress {
    V4(in_pktinfo),
    V6(in6_pktinfo),
}

/// The address that each recent client has asked last. A device may answer long after the request.
#[derive(Debug, Default)]
struct AskedAddresses {
    newer: HashMap<SocketAddr, LocalAddress>,
    older: HashMap<SocketAddr, LocalAddress>,
}

impl AskedAddresses {
    fn note(&mut self, client: SocketAddr, address: LocalAddress) {
        if self.newer.len() >= CLIENTS_MAX {
            self.older = std::mem::take(&mut self.newer);
        }
        self.newer.insert(client, address);
    }

    fn find(&self, client: SocketAddr) -> Option<LocalAddress> {
        self.newer.get(&client).or_else(|| self.older.get(&client)).copied()
    }
}

#[derive(Debug)]
pub(super) struct AnsweringSocket {
    socket: UdpSocket,
    /// This is `None` if the socket has only one address.
    asked: Option<Box<Mutex<AskedAddresses>>>,
}

impl AnsweringSocket {
    pub(super) fn new(socket: UdpSocket) -> io::Result<Self> {
        let local = socket.local_addr()?;
        if !local.ip().is_unspecified() {
            return Ok(Self { socket, asked: None });
        }

        // The option of IPv6 also covers the clients that reach such a socket over IPv4.
        if local.is_ipv4() {
            setsockopt(&socket, sockopt::Ipv4PacketInfo, &true)?;
        } else {
            setsockopt(&socket, sockopt::Ipv6RecvPacketInfo, &true)?;
        }
        Ok(Self { socket, asked: Some(Box::default()) })
    }

    pub(super) fn recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        let Some(asked) = &self.asked else { return self.socket.recv_from(buffer) };
        let mut control = nix::cmsg_space!(in6_pktinfo);
        let mut parts = [IoSliceMut::new(buffer)];
        let message =
            recvmsg::<SockaddrStorage>(self.as_raw_fd(), &mut parts, Some(&mut control), MsgFlags::empty())?;
        let client = message.address.as_ref().and_then(socket_address).ok_or(io::ErrorKind::InvalidData)?;

        for control in message.cmsgs()? {
            // The route chooses the interface. The address of a link-local client names its own.
            let address = match control {
                ControlMessageOwned::Ipv4PacketInfo(info) => {
                    LocalAddress::V4(in_pktinfo { ipi_ifindex: 0, ..info })
                }
                ControlMessageOwned::Ipv6PacketInfo(info) => {
                    LocalAddress::V6(in6_pktinfo { ipi6_ifindex: 0, ..info })
                }
                _ => continue,
            };
            lock(asked).note(client, address);
        }
        Ok((message.bytes, client))
    }

    pub(super) fn send_to(&self, bytes: &[u8], client: SocketAddr) -> io::Result<usize> {
        let Some(source) = self.asked.as_ref().and_then(|asked| lock(asked).find(client)) else {
            return self.socket.send_to(bytes, client);
        };
        let control = match &source {
            LocalAddress::V4(info) => ControlMessage::Ipv4PacketInfo(info),
            LocalAddress::V6(info) => ControlMessage::Ipv6PacketInfo(info),
        };
        let to = SockaddrStorage::from(client);
        // The address of a broadcast or a multicast cannot be a source.
        sendmsg(self.as_raw_fd(), &[IoSlice::new(bytes)], &[control], MsgFlags::empty(), Some(&to))
            .or_else(|_| self.socket.send_to(bytes, client))
    }
}

fn socket_address(address: &SockaddrStorage) -> Option<SocketAddr> {
    let v4 = address.as_sockaddr_in().map(|v4| SocketAddr::V4((*v4).into()));
    v4.or_else(|| address.as_sockaddr_in6().map(|v6| SocketAddr::V6((*v6).into())))
}

impl AsRawFd for AnsweringSocket {
    fn as_raw_fd(&self) -> RawFd {
        self.socket.as_raw_fd()
    }
}

impl AsFd for AnsweringSocket {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }
}

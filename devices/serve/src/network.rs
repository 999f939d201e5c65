//! The network in which sockets are made: that of this process, or the network namespace of another one.
//!
//! A socket stays in the namespace in which it was made. So a process that lives there makes sockets on request, and this
//! process binds and serves them. A sandbox without a namespace has a [list of sockets](crate::SocketList) instead.

use std::io::{self, IoSlice, IoSliceMut, Read, Write};
use std::mem::MaybeUninit;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::sync::lock;
use rustix::net::{
    self, AddressFamily, RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, SocketFlags, SocketType,
};
use tokio::net::{TcpSocket, TcpStream};

use crate::socket_list::{SocketKind, SocketList};

/// The bit of a request that asks for UDP in place of TCP.
const DATAGRAM: u8 = 1;
/// The bit of a request that asks for IPv6 in place of IPv4.
const IPV6: u8 = 2;
/// The number of connections that may wait to be accepted.
const BACKLOG: i32 = 128;

/// The network of an endpoint. The default is that of this process.
#[derive(Clone, Debug, Default)]
pub struct Network(SocketSource);

#[derive(Clone, Debug, Default)]
enum SocketSource {
    #[default]
    Own,
    Peer(Arc<Mutex<UnixStream>>),
    Listed(Arc<SocketList>),
}

impl Network {
    /// Returns the network of the process that [provides sockets](Self::provide_sockets) at the other end of `channel`.
    #[must_use]
    pub fn of_peer(channel: UnixStream) -> Self {
        Self(SocketSource::Peer(Arc::new(Mutex::new(channel))))
    }

    /// Returns a network whose sockets are bound to this machine's loopback, and entered in a list.
    #[must_use]
    pub fn of_list(list: Arc<SocketList>) -> Self {
        Self(SocketSource::Listed(list))
    }

    /// Returns the address at which clients find the socket that is bound to `local`.
    #[must_use]
    pub fn shown_address(&self, local: SocketAddr) -> SocketAddr {
        let SocketSource::Listed(list) = &self.0 else { return local };
        let redirects = list.redirects();
        redirects.iter().find(|redirect| redirect.local == local).map_or(local, |redirect| redirect.shown)
    }

    /// Makes sockets for the process at the other end of `channel`, until that closes it.
    ///
    /// # Errors
    /// A socket cannot be sent.
    pub fn provide_sockets(mut channel: &UnixStream) -> io::Result<()> {
        let mut request = [0];
        while channel.read(&mut request)? == 1 {
            // A kernel without IPv6 refuses one socket, and that must not end the others.
            let socket = make_socket(request[0]).ok();
            let sockets = Vec::from_iter(socket.iter().map(AsFd::as_fd));
            let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
            let mut control = SendAncillaryBuffer::new(&mut space);
            if !sockets.is_empty() {
                control.push(SendAncillaryMessage::ScmRights(&sockets));
            }
            net::sendmsg(channel, &[IoSlice::new(&request)], &mut control, SendFlags::NOSIGNAL)?;
        }
        Ok(())
    }

    /// Returns a new socket for addresses of the family of `address`.
    fn socket(&self, kind: SocketKind, address: SocketAddr) -> io::Result<OwnedFd> {
        let protocol = if kind == SocketKind::Udp { DATAGRAM } else { 0 };
        let request = protocol | if address.is_ipv6() { IPV6 } else { 0 };
        let SocketSource::Peer(channel) = &self.0 else { return make_socket(request) };

        let mut channel = lock(channel);
        channel.write_all(&[request])?;
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        rustix::io::retry_on_intr(|| {
            net::recvmsg(&*channel, &mut [IoSliceMut::new(&mut [0])], &mut control, RecvFlags::CMSG_CLOEXEC)
        })?;
        let socket = control.drain().find_map(|message| match message {
            RecvAncillaryMessage::ScmRights(mut sockets) => sockets.next(),
            _ => None,
        });
        socket.ok_or_else(|| io::Error::other("the network of the agent has sent no socket"))
    }

    /// Returns a socket that clients reach at `address`.
    fn bind(&self, kind: SocketKind, address: SocketAddr) -> io::Result<OwnedFd> {
        let list = if let SocketSource::Listed(list) = &self.0 { Some(list) } else { None };
        let local = list.map_or(Ok(address), |list| list.place_for(kind, address))?;

        let socket = self.socket(kind, local)?;
        // With SO_REUSEADDR, Linux searches half of its range for a free port first, even once that half is full.
        net::sockopt::set_socket_reuseaddr(&socket, kind == SocketKind::Tcp && local.port() != 0)?;
        net::bind(&socket, &local)?;
        list.map_or(Ok(()), |list| list.add(&socket, kind, address))?;
        Ok(socket)
    }

    /// Listens for TCP connections in this network.
    ///
    /// # Errors
    /// The address cannot be bound.
    pub fn listen(&self, address: SocketAddr) -> io::Result<TcpListener> {
        let socket = self.bind(SocketKind::Tcp, address)?;
        net::sockopt::set_socket_reuseaddr(&socket, true)?;
        net::listen(&socket, BACKLOG)?;
        Ok(socket.into())
    }

    /// Binds a UDP socket in this network.
    ///
    /// # Errors
    /// The address cannot be bound.
    pub fn bind_datagrams(&self, address: SocketAddr) -> io::Result<UdpSocket> {
        self.bind(SocketKind::Udp, address).map(UdpSocket::from)
    }

    /// Binds a TCP socket in this network. It refuses all connections until it listens.
    ///
    /// # Errors
    /// The address cannot be bound.
    pub fn bind_stream(&self, address: SocketAddr) -> io::Result<TcpSocket> {
        for_tokio(self.bind(SocketKind::Tcp, address)?)
    }

    /// Connects to a listener in this network, and blocks until then.
    ///
    /// # Errors
    /// There is no connection within `timeout`.
    pub fn connect_within(&self, address: SocketAddr, timeout: Duration) -> io::Result<std::net::TcpStream> {
        let socket = self.socket(SocketKind::Tcp, address)?;
        net::sockopt::set_socket_timeout(&socket, net::sockopt::Timeout::Send, Some(timeout))?;
        rustix::io::retry_on_intr(|| net::connect(&socket, &address))?;
        Ok(socket.into())
    }

    pub(crate) async fn connect(&self, address: SocketAddr) -> io::Result<TcpStream> {
        for_tokio(self.socket(SocketKind::Tcp, address)?)?.connect(address).await
    }
}

fn for_tokio(socket: OwnedFd) -> io::Result<TcpSocket> {
    let socket = std::net::TcpStream::from(socket);
    socket.set_nonblocking(true)?;
    Ok(TcpSocket::from_std_stream(socket))
}

fn make_socket(request: u8) -> io::Result<OwnedFd> {
    let family = if request & IPV6 == 0 { AddressFamily::INET } else { AddressFamily::INET6 };
    let kind = if request & DATAGRAM == 0 { SocketType::STREAM } else { SocketType::DGRAM };
    Ok(net::socket_with(family, kind, SocketFlags::CLOEXEC, None)?)
}

//! The network in which sockets are made: that of this process, or the network namespace of another one.
//!
//! A socket stays in the namespace in which it was made. So a process that lives there makes sockets on request, and this
//! process binds and serves them.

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

/// The bit of a request that asks for UDP in place of TCP.
const DATAGRAM: u8 = 1;
/// The bit of a request that asks for IPv6 in place of IPv4.
const IPV6: u8 = 2;
/// The number of connections that may wait to be accepted.
const BACKLOG: i32 = 128;

/// The network of an endpoint. The default is that of this process.
#[derive(Clone, Debug, Default)]
pub struct Network(Option<Arc<Mutex<UnixStream>>>);

impl Network {
    /// Returns the network of the process that [provides sockets](Self::provide_sockets) at the other end of `channel`.
    #[must_use]
    pub fn of_peer(channel: UnixStream) -> Self {
        Self(Some(Arc::new(Mutex::new(channel))))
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

    /// Returns a new socket of the other process, or `None` if this is our own network.
    fn foreign_socket(&self, kind: SocketType, address: SocketAddr) -> io::Result<Option<OwnedFd>> {
        let Some(channel) = &self.0 else { return Ok(None) };
        let mut channel = lock(channel);
        let protocol = if kind == SocketType::DGRAM { DATAGRAM } else { 0 };
        channel.write_all(&[protocol | if address.is_ipv6() { IPV6 } else { 0 }])?;
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        rustix::io::retry_on_intr(|| {
            net::recvmsg(&*channel, &mut [IoSliceMut::new(&mut [0])], &mut control, RecvFlags::CMSG_CLOEXEC)
        })?;
        let socket = control.drain().find_map(|message| match message {
            RecvAncillaryMessage::ScmRights(mut sockets) => sockets.next(),
            _ => None,
        });
        socket.map(Some).ok_or_else(|| io::Error::other("the network of the agent has sent no socket"))
    }

    /// Listens for TCP connections in this network.
    ///
    /// # Errors
    /// The address cannot be bound.
    pub fn listen(&self, address: SocketAddr) -> io::Result<TcpListener> {
        let socket = match self.foreign_socket(SocketType::STREAM, address)? {
            Some(socket) => socket,
            None if address.port() != 0 => return TcpListener::bind(address),
            None => {
                let family = if address.is_ipv6() { AddressFamily::INET6 } else { AddressFamily::INET };
                net::socket_with(family, SocketType::STREAM, SocketFlags::CLOEXEC, None)?
            }
        };

        // With SO_REUSEADDR, Linux searches half of its range for a free port first, even once that half is full.
        net::sockopt::set_socket_reuseaddr(&socket, address.port() != 0)?;
        net::bind(&socket, &address)?;
        net::sockopt::set_socket_reuseaddr(&socket, true)?;
        net::listen(&socket, BACKLOG)?;
        Ok(socket.into())
    }

    /// Binds a UDP socket in this network.
    ///
    /// # Errors
    /// The address cannot be bound.
    pub fn bind_datagrams(&self, address: SocketAddr) -> io::Result<UdpSocket> {
        let Some(socket) = self.foreign_socket(SocketType::DGRAM, address)? else {
            return UdpSocket::bind(address);
        };
        net::bind(&socket, &address)?;
        Ok(socket.into())
    }

    /// Returns a TCP socket of this network for an address of this family. It is not bound yet.
    ///
    /// # Errors
    /// The socket cannot be made.
    pub fn stream_socket(&self, address: SocketAddr) -> io::Result<TcpSocket> {
        let Some(socket) = self.foreign_socket(SocketType::STREAM, address)? else {
            return if address.is_ipv6() { TcpSocket::new_v6() } else { TcpSocket::new_v4() };
        };
        let socket = std::net::TcpStream::from(socket);
        socket.set_nonblocking(true)?;
        Ok(TcpSocket::from_std_stream(socket))
    }

    /// Connects to a listener in this network, and blocks until then.
    ///
    /// # Errors
    /// There is no connection within `timeout`.
    pub fn connect_within(&self, address: SocketAddr, timeout: Duration) -> io::Result<std::net::TcpStream> {
        let Some(socket) = self.foreign_socket(SocketType::STREAM, address)? else {
            return std::net::TcpStream::connect_timeout(&address, timeout);
        };
        net::sockopt::set_socket_timeout(&socket, net::sockopt::Timeout::Send, Some(timeout))?;
        rustix::io::retry_on_intr(|| net::connect(&socket, &address))?;
        Ok(socket.into())
    }

    pub(crate) async fn connect(&self, address: SocketAddr) -> io::Result<TcpStream> {
        self.stream_socket(address)?.connect(address).await
    }
}

fn make_socket(request: u8) -> io::Result<OwnedFd> {
    let family = if request & IPV6 == 0 { AddressFamily::INET } else { AddressFamily::INET6 };
    let kind = if request & DATAGRAM == 0 { SocketType::STREAM } else { SocketType::DGRAM };
    Ok(net::socket_with(family, kind, SocketFlags::CLOEXEC, None)?)
}

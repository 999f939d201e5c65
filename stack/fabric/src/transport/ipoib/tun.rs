//! A TUN interface: packets that the kernel routes to it are read here, and what is written here comes out of it.

#![allow(unsafe_code, reason = "an interface is configured with ioctl(2); each block says why it is sound")]

use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::net::Ipv4Addr;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::os::unix::fs::OpenOptionsExt;

use nix::libc::{self, c_char, c_int, c_short};
use rustix::net::{AddressFamily, SocketFlags, SocketType};

use crate::transport::Error;

/// The name of the interface; the kernel puts a number in place of `%d`.
const NAME: &str = "ipoibtun%d";

/// A TUN interface. The kernel removes it when this is dropped.
pub(super) struct TunInterface {
    device: File,
    pub(super) name: String,
}

impl TunInterface {
    /// Creates an interface and brings it up.
    pub(super) fn open(ip: Ipv4Addr, mask: Ipv4Addr, mtu: usize) -> Result<Self, Error> {
        Self::create(ip, mask, mtu).map_err(Error::system(
            "a TUN interface for the emulated IPoIB, which needs CAP_NET_ADMIN and /dev/net/tun",
        ))
    }

    fn create(ip: Ipv4Addr, mask: Ipv4Addr, mtu: usize) -> io::Result<Self> {
        let device =
            File::options().read(true).write(true).custom_flags(libc::O_NONBLOCK).open("/dev/net/tun")?;
        let mut request = InterfaceRequest::new(NAME);
        request.0.ifr_ifru.ifru_flags = (libc::IFF_TUN | libc::IFF_NO_PI) as c_short;
        request.send(device.as_fd(), libc::TUNSETIFF)?;

        // The other requests go to a socket, and name the interface as the kernel has just named it.
        let socket =
            rustix::net::socket_with(AddressFamily::INET, SocketType::DGRAM, SocketFlags::CLOEXEC, None)?;
        request.0.ifr_ifru.ifru_mtu = c_int::from(u16::try_from(mtu).unwrap_or(u16::MAX));
        request.send(socket.as_fd(), libc::SIOCSIFMTU as _)?;
        request.0.ifr_ifru.ifru_addr = socket_address(ip);
        request.send(socket.as_fd(), libc::SIOCSIFADDR as _)?;
        request.0.ifr_ifru.ifru_netmask = socket_address(mask);
        request.send(socket.as_fd(), libc::SIOCSIFNETMASK as _)?;
        request.send(socket.as_fd(), libc::SIOCGIFFLAGS as _)?;
        // SAFETY: SIOCGIFFLAGS has just written this field, and every bit pattern is a valid integer.
        unsafe { request.0.ifr_ifru.ifru_flags |= (libc::IFF_UP | libc::IFF_RUNNING) as c_short };
        request.send(socket.as_fd(), libc::SIOCSIFFLAGS as _)?;
        Ok(Self { device, name: request.name() })
    }

    /// Reads the next packet, if there is one.
    pub(super) fn read(&self, buffer: &mut [u8]) -> Result<Option<usize>, Error> {
        match (&self.device).read(buffer) {
            Ok(bytes) => Ok(Some(bytes)),
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => Ok(None),
            Err(error) => Err(Error::system("a TUN interface")(error)),
        }
    }

    /// Hands a packet to the kernel. Returns whether the kernel took it; it refuses what is not an IP packet.
    pub(super) fn write(&self, packet: &[u8]) -> bool {
        (&self.device).write(packet).is_ok()
    }

    pub(super) fn descriptor(&self) -> BorrowedFd<'_> {
        self.device.as_fd()
    }
}

/// The argument of the ioctls that configure an interface (netdevice(7)).
struct InterfaceRequest(libc::ifreq);

impl InterfaceRequest {
    fn new(name: &str) -> Self {
        // SAFETY: `ifreq` holds only integers and a raw pointer, for which all zeros are valid.
        let mut request: libc::ifreq = unsafe { std::mem::zeroed() };
        // The last byte stays zero and ends the name.
        for (slot, byte) in request.ifr_name.iter_mut().zip(name.bytes().take(libc::IFNAMSIZ - 1)) {
            *slot = c_char::from_ne_bytes([byte]);
        }
        Self(request)
    }

    fn name(&self) -> String {
        let bytes = self.0.ifr_name.iter().flat_map(|byte| byte.to_ne_bytes());
        bytes.take_while(|byte| *byte != 0).map(char::from).collect()
    }

    fn send(&mut self, descriptor: BorrowedFd<'_>, operation: libc::Ioctl) -> io::Result<()> {
        // SAFETY: The descriptor is open. Every operation in this module reads or writes one `ifreq` and follows no pointer in it.
        let result = unsafe { libc::ioctl(descriptor.as_raw_fd(), operation, &raw mut self.0) };
        if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
    }
}

/// A `sockaddr_in` in its generic form: two bytes for the port, then the address.
fn socket_address(ip: Ipv4Addr) -> libc::sockaddr {
    let mut address = libc::sockaddr { sa_family: libc::AF_INET as libc::sa_family_t, sa_data: [0; 14] };
    address.sa_data[2..6].copy_from_slice(&ip.octets().map(|byte| c_char::from_ne_bytes([byte])));
    address
}

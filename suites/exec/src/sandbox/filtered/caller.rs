//! Reads the memory and the descriptors of a thread whose system call waits for an answer.

use std::ffi::OsStr;
use std::io::IoSliceMut;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::libc;
use nix::sys::uio::{RemoteIoVec, process_vm_readv};
use nix::unistd::Pid;

/// A path may end just before a page that cannot be read, so it is read in pieces of the smallest page.
const PAGE_BYTES: u64 = 4096;
/// The size of a `sockaddr_storage`.
const ADDRESS_BYTES: u64 = 128;

#[derive(Clone, Copy, Debug)]
pub(super) struct Caller(pub(super) u32);

/// The address in a call.
#[derive(Debug, Eq, PartialEq)]
pub(super) enum Peer {
    /// The kernel, or the peer that the socket is connected to.
    None,
    Ip(SocketAddr),
    Path(PathBuf),
    /// The name of an abstract Unix socket, as `/proc/net/unix` shows it.
    Abstract(Vec<u8>),
    /// An address of another family, or one that is too short.
    Other,
}

/// The protocol of a socket for IP.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum IpProtocol {
    Tcp,
    Udp,
    /// A raw socket, or one for ping.
    Icmp,
    Other,
}

impl Caller {
    pub(super) fn can_read_memory() -> bool {
        let own = [1_u8];
        Self(std::process::id()).read(own.as_ptr().expose_provenance() as u64, 1).is_ok()
    }

    pub(super) fn read(self, address: u64, length: u64) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; length as usize];
        let remote = [RemoteIoVec { base: address as usize, len: bytes.len() }];
        let count = process_vm_readv(
            Pid::from_raw(self.0.cast_signed()),
            &mut [IoSliceMut::new(&mut bytes)],
            &remote,
        )?;
        if count == bytes.len() { Ok(bytes) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
    }

    /// Reads consecutive pointers or sizes.
    pub(super) fn read_words<const N: usize>(self, address: u64) -> io::Result<[u64; N]> {
        let bytes = self.read(address, 8 * N as u64)?;
        let (words, _) = bytes.as_chunks();
        Ok(std::array::from_fn(|index| u64::from_ne_bytes(words[index])))
    }

    pub(super) fn read_path(self, address: u64) -> io::Result<PathBuf> {
        let first = PAGE_BYTES - address % PAGE_BYTES;
        let mut bytes = self.read(address, first)?;
        if !bytes.contains(&0) {
            bytes.extend(self.read(address.wrapping_add(first), PAGE_BYTES)?);
        }
        Ok(path_before_zero(&bytes))
    }

    pub(super) fn read_peer(self, address: u64, length: u64) -> io::Result<Peer> {
        // The length has 32 bits, and the rest of its register may hold anything.
        let length = u64::from(length as u32);
        if address == 0 || length == 0 {
            return Ok(Peer::None);
        }
        Ok(parse_peer(&self.read(address, length.min(ADDRESS_BYTES))?).unwrap_or(Peer::Other))
    }

    /// Returns a path by which this process finds a path of the caller. `folder` is a descriptor, as for openat(2).
    pub(super) fn locate(self, folder: i32, path: &Path) -> PathBuf {
        let start = if folder == libc::AT_FDCWD { self.file("cwd") } else { self.descriptor(folder) };
        start.join(path)
    }

    pub(super) fn socket_inode(self, socket: i32) -> io::Result<u64> {
        Ok(fs::metadata(self.descriptor(socket))?.ino())
    }

    pub(super) fn protocol(self, socket: i32) -> io::Result<IpProtocol> {
        let mut name = [0; 32];
        let length = rustix::fs::getxattr(self.descriptor(socket), "system.sockprotoname", &mut name)?;
        Ok(match &name[..length] {
            [b'T', b'C', b'P', ..] | [b'M', b'P', b'T', b'C', b'P', ..] => IpProtocol::Tcp,
            [b'U', b'D', b'P', b'\0' | b'v', ..] => IpProtocol::Udp,
            [b'R', b'A', b'W', ..] | [b'P', b'I', b'N', b'G', ..] => IpProtocol::Icmp,
            _ => IpProtocol::Other,
        })
    }

    /// Returns whether the caller has the master or the slave of a pseudo-terminal open.
    pub(super) fn has_terminal(self, slave: &Path) -> bool {
        let index = format!("tty-index:\t{}", slave.file_name().unwrap_or_default().display());
        fs::read_dir(self.file("fd")).into_iter().flatten().flatten().any(|entry| {
            let Ok(target) = fs::read_link(entry.path()) else { return false };
            let details =
                || fs::read_to_string(self.file("fdinfo").join(entry.file_name())).unwrap_or_default();
            target == slave || target.ends_with("ptmx") && details().lines().any(|line| line == index)
        })
    }

    pub(super) fn descriptor(self, number: i32) -> PathBuf {
        format!("/proc/{}/fd/{number}", self.0).into()
    }

    pub(super) fn file(self, name: &str) -> PathBuf {
        format!("/proc/{}/{name}", self.0).into()
    }
}

fn path_before_zero(bytes: &[u8]) -> PathBuf {
    OsStr::from_bytes(bytes.split(|byte| *byte == 0).next().unwrap_or_default()).into()
}

/// Reads a `sockaddr`.
fn parse_peer(bytes: &[u8]) -> Option<Peer> {
    let (family, rest) = bytes.split_first_chunk()?;
    let ip: IpAddr = match i32::from(u16::from_ne_bytes(*family)) {
        libc::AF_NETLINK => return Some(Peer::None),
        // This dissolves a connection. But UDP sends a datagram to such an address as if it were one of IPv4.
        libc::AF_UNSPEC if rest.iter().take(2).all(|byte| *byte == 0) => return Some(Peer::None),
        libc::AF_INET | libc::AF_UNSPEC => Ipv4Addr::from(*rest.get(2..)?.first_chunk::<4>()?).into(),
        libc::AF_INET6 => Ipv6Addr::from(*rest.get(6..)?.first_chunk::<16>()?).to_canonical(),
        libc::AF_UNIX if *rest.first()? == 0 => {
            return Some(Peer::Abstract(
                rest.iter().map(|byte| if *byte == 0 { b'@' } else { *byte }).collect(),
            ));
        }
        libc::AF_UNIX => return Some(Peer::Path(path_before_zero(rest))),
        _ => return None,
    };
    // The kernel takes the unspecified address for loopback.
    let ip = match ip {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    Some(Peer::Ip(SocketAddr::new(ip, u16::from_be_bytes(*rest.first_chunk()?))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(family: i32, rest: &[u8]) -> Option<Peer> {
        parse_peer(&[&(family as u16).to_ne_bytes(), rest].concat())
    }

    #[test]
    fn each_spelling_of_an_address_names_the_same_peer() {
        let pdu = || Some(Peer::Ip("192.0.2.6:161".parse().unwrap()));
        let mapped = [&[0, 161, 0, 0, 0, 0][..], &[0; 10], &[255, 255, 192, 0, 2, 6]].concat();

        assert_eq!(parse(libc::AF_INET, &[0, 161, 192, 0, 2, 6]), pdu());
        assert_eq!(parse(libc::AF_UNSPEC, &[0, 161, 192, 0, 2, 6]), pdu());
        assert_eq!(parse(libc::AF_INET6, &mapped), pdu());
    }

    #[test]
    fn a_short_or_foreign_address_names_no_peer() {
        assert_eq!(
            [parse(libc::AF_INET, &[0, 161, 192]), parse(libc::AF_VSOCK, &[0; 14]), parse_peer(&[2])],
            [None, None, None]
        );
    }
}

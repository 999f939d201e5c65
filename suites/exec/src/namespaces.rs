//! The steps in Linux namespaces that sandboxes, the network of agents and the nodes of a drill share.

use std::convert::Infallible;
use std::ffi::{OsStr, OsString};
use std::fmt::Display;
use std::io;
use std::net::IpAddr;
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

use nix::libc;
use nix::sched::{CloneFlags, unshare};
use nix::sys::socket::{self, AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType};
use nix::unistd::{getegid, geteuid};

const LOOPBACK_INDEX: u32 = 1;

/// Says in an error which step has failed.
pub fn step<T>(name: impl Display, result: Result<T, impl Display>) -> io::Result<T> {
    result.map_err(|error| io::Error::other(format!("{name}: {error}")))
}

/// The folder of this process in `/proc`.
pub const OWN_PROCESS: &str = "/proc/self";

/// Makes a user namespace in which the present user is root (user_namespaces(7)). `process` is a path of
/// [`OWN_PROCESS`] that can be written to.
pub fn become_root_of_new_namespace(process: impl AsRef<Path>) -> io::Result<()> {
    let files = [
        ("setgroups", "deny".to_owned()),
        ("uid_map", format!("0 {} 1", geteuid())),
        ("gid_map", format!("0 {} 1", getegid())),
    ];
    step("a new user namespace", unshare(CloneFlags::CLONE_NEWUSER))?;
    files.iter().try_for_each(|(name, text)| step(name, std::fs::write(process.as_ref().join(name), text)))
}

/// Replaces this process by a program.
pub fn become_program(program: &OsStr, args: &[OsString]) -> io::Result<Infallible> {
    loop {
        // The file is busy for a moment if a thread of our parent has forked while it was being written.
        let error = Command::new(program).args(args).exec();
        if error.kind() != io::ErrorKind::ExecutableFileBusy {
            return step(program.display(), Err(error));
        }
        std::thread::yield_now();
    }
}

/// Sets the loopback interface up, and allows multicast on it.
pub(crate) fn start_loopback() -> io::Result<()> {
    let flags = (libc::IFF_UP | libc::IFF_MULTICAST).to_ne_bytes();
    // An `ifinfomsg`: zeros for the family and the type of the device, its index, its new flags, and the mask of
    // the flags to change.
    ask_kernel(libc::RTM_NEWLINK, &[[0; 4], LOOPBACK_INDEX.to_ne_bytes(), flags, flags].concat())
}

/// Gives the loopback interface one more address, without a route to any other.
pub(crate) fn add_loopback_address(address: IpAddr) -> io::Result<()> {
    let (family, bytes) = match address {
        IpAddr::V4(address) => (libc::AF_INET, address.octets().to_vec()),
        IpAddr::V6(address) => (libc::AF_INET6, address.octets().to_vec()),
    };
    // An `ifaddrmsg`: the family, the length of the prefix, no flags, the scope and the index.
    let message =
        [[family as u8, bytes.len() as u8 * 8, 0, libc::RT_SCOPE_HOST], LOOPBACK_INDEX.to_ne_bytes()];
    let attribute = [(4 + bytes.len() as u16).to_ne_bytes(), libc::IFA_LOCAL.to_ne_bytes()];
    ask_kernel(libc::RTM_NEWADDR, &[message.concat(), attribute.concat(), bytes].concat())
}

/// Sends a request of rtnetlink(7), and waits for its result.
fn ask_kernel(kind: u16, body: &[u8]) -> io::Result<()> {
    const HEADER_LENGTH: u32 = 16;
    // A `nlmsghdr`: the length, the type, the flags, and zeros for the sequence number and the sender.
    let header = [
        &(HEADER_LENGTH + body.len() as u32).to_ne_bytes()[..],
        &kind.to_ne_bytes(),
        &((libc::NLM_F_REQUEST | libc::NLM_F_ACK) as u16).to_ne_bytes(),
        &[0; 8],
    ];
    let kernel = socket::socket(
        AddressFamily::Netlink,
        SockType::Raw,
        SockFlag::SOCK_CLOEXEC,
        SockProtocol::NetlinkRoute,
    )?;
    socket::send(kernel.as_raw_fd(), &[&header.concat(), body].concat(), MsgFlags::empty())?;

    // The answer is a header, and a negative error number.
    let mut answer = [0xff; 20];
    socket::recv(kernel.as_raw_fd(), &mut answer, MsgFlags::empty())?;
    let [.., a, b, c, d] = answer;
    match i32::from_ne_bytes([a, b, c, d]) {
        0 => Ok(()),
        error => Err(io::Error::from_raw_os_error(error.saturating_neg())),
    }
}

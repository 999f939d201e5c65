//! Sets up the loopback interface of a new network namespace, through rtnetlink(7).

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};
use std::os::fd::AsRawFd;

use nix::libc;
use nix::sys::socket::{self, AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType};

const LOOPBACK_INDEX: u32 = 1;

// The attributes and actions of a routing rule, from linux/fib_rules.h.
const RULE_DESTINATION: u16 = 1;
const RULE_PRIORITY: u16 = 6;
const RULE_PROTOCOL: u16 = 22;
const ACTION_TABLE: u8 = 1;
const ACTION_UNREACHABLE: u8 = 7;

/// Sets the loopback interface up, and allows multicast on it.
pub(crate) fn start_loopback() -> io::Result<()> {
    let flags = (libc::IFF_UP | libc::IFF_MULTICAST).to_ne_bytes();
    // An `ifinfomsg`: zeros for the family and the type of the device, its index, its new flags, and the mask of
    // the flags to change.
    ask_kernel(libc::RTM_NEWLINK, &[[0; 4], LOOPBACK_INDEX.to_ne_bytes(), flags, flags].concat())
}

/// Gives the loopback interface one more address, without a route to any other.
pub(crate) fn add_loopback_address(address: IpAddr) -> io::Result<()> {
    let (family, bytes) = family_and_bytes(address);
    // An `ifaddrmsg`: the family, the length of the prefix, no flags, the scope and the index.
    let message = [[family, bytes.len() as u8 * 8, 0, libc::RT_SCOPE_HOST], LOOPBACK_INDEX.to_ne_bytes()];
    ask_kernel(libc::RTM_NEWADDR, &[message.concat(), attribute(libc::IFA_LOCAL, &bytes)].concat())
}

/// Routes every address to this machine, which then refuses a connection to any host at once.
///
/// The kernel would also answer a ping for every host. So ICMP still reaches only loopback and `devices`. Nothing has a
/// route to `unreachable`.
pub(crate) fn make_all_addresses_local(
    devices: &BTreeSet<IpAddr>,
    unreachable: Option<Ipv4Addr>,
) -> io::Result<()> {
    let of_family =
        |is_ipv4: bool| devices.iter().copied().filter(move |address| address.is_ipv4() == is_ipv4);
    let (loopback_v4, loopback_v6) = (Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into());

    // A kernel may lack IPv6, or only the routing rules for it.
    if UdpSocket::bind((loopback_v6, 0)).is_ok() {
        let _ = add_rules((loopback_v6, 128), libc::IPPROTO_ICMPV6, of_family(false), None);
        add_local_route(loopback_v6)?;
    }
    add_rules((loopback_v4, 8), libc::IPPROTO_ICMP, of_family(true), unreachable)?;
    add_local_route(loopback_v4)
}

/// `loopback` is the usual address with the length of its prefix.
fn add_rules(
    loopback: (IpAddr, u8),
    icmp: i32,
    devices: impl Iterator<Item = IpAddr>,
    unreachable: Option<Ipv4Addr>,
) -> io::Result<()> {
    let (family, source) = family_and_bytes(loopback.0);
    let rule = |priority: u32, prefix: u8, action: u8, condition: Vec<u8>| {
        // A `fib_rule_hdr`: the family, the length of the destination's prefix, the table and the action.
        let table = if action == ACTION_TABLE { libc::RT_TABLE_LOCAL } else { 0 };
        let header = vec![family, prefix, 0, 0, table, 0, 0, action, 0, 0, 0, 0];
        [header, attribute(RULE_PRIORITY, &priority.to_ne_bytes()), condition].concat()
    };

    // The kernel's own rule for local addresses has the priority 0. It moves behind the exception for ICMP.
    let whole_address = source.len() as u8 * 8;
    for (address, prefix) in [loopback].into_iter().chain(devices.map(|address| (address, whole_address))) {
        let destination = attribute(RULE_DESTINATION, &family_and_bytes(address).1);
        ask_kernel(libc::RTM_NEWRULE, &rule(1, prefix, ACTION_TABLE, destination))?;
    }
    ask_kernel(libc::RTM_NEWRULE, &rule(2, 0, ACTION_UNREACHABLE, attribute(RULE_PROTOCOL, &[icmp as u8])))?;
    if let Some(address) = unreachable {
        let destination = attribute(RULE_DESTINATION, &address.octets());
        ask_kernel(libc::RTM_NEWRULE, &rule(2, whole_address, ACTION_UNREACHABLE, destination))?;
    }
    ask_kernel(libc::RTM_NEWRULE, &rule(3, 0, ACTION_TABLE, Vec::new()))?;
    ask_kernel(libc::RTM_DELRULE, &rule(0, 0, ACTION_TABLE, Vec::new()))
}

fn add_local_route(loopback: IpAddr) -> io::Result<()> {
    let (family, source) = family_and_bytes(loopback);
    // An `rtmsg` without a destination. With loopback as the source, a refusal finds its way back.
    let kind = [libc::RT_TABLE_LOCAL, libc::RTPROT_BOOT, libc::RT_SCOPE_HOST, libc::RTN_LOCAL];
    let route = [[family, 0, 0, 0], kind, [0; 4]].concat();
    let interface = attribute(libc::RTA_OIF, &LOOPBACK_INDEX.to_ne_bytes());
    ask_kernel(libc::RTM_NEWROUTE, &[route, interface, attribute(libc::RTA_PREFSRC, &source)].concat())
}

fn family_and_bytes(address: IpAddr) -> (u8, Vec<u8>) {
    match address {
        IpAddr::V4(address) => (libc::AF_INET as u8, address.octets().to_vec()),
        IpAddr::V6(address) => (libc::AF_INET6 as u8, address.octets().to_vec()),
    }
}

/// Returns an `rtattr`: its length, its type, and its value with padding.
fn attribute(kind: u16, value: &[u8]) -> Vec<u8> {
    let mut bytes = [&(4 + value.len() as u16).to_ne_bytes(), &kind.to_ne_bytes(), value].concat();
    bytes.resize(bytes.len().next_multiple_of(4), 0);
    bytes
}

/// Sends a request of rtnetlink(7), and waits for its result.
fn ask_kernel(kind: u16, body: &[u8]) -> io::Result<()> {
    const HEADER_LENGTH: u32 = 16;
    let may_create =
        if [libc::RTM_NEWRULE, libc::RTM_NEWROUTE].contains(&kind) { libc::NLM_F_CREATE } else { 0 };
    // A `nlmsghdr`: the length, the type, the flags, and zeros for the sequence number and the sender.
    let header = [
        &(HEADER_LENGTH + body.len() as u32).to_ne_bytes()[..],
        &kind.to_ne_bytes(),
        &((libc::NLM_F_REQUEST | libc::NLM_F_ACK | may_create) as u16).to_ne_bytes(),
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

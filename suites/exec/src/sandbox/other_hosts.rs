//! Notes the hosts that a command has tried to reach besides its device.
//!
//! In the command's network every address is local, so the kernel refuses each connection or datagram for which nothing
//! listens. The keeper sees those refusals on the loopback interface.

use std::collections::BTreeSet;
use std::io::{self, PipeReader};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};

use etherparse::{LaxNetSlice, LaxSlicedPacket, TransportSlice};
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{self, AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, sockopt};
use serde::{Deserialize, Serialize};

const DNS_PORT: u16 = 53;
/// The types of the questions of DNS that ask for an address: A and AAAA (RFC 1035 and RFC 3596).
const ADDRESS_QUESTIONS: [u16; 2] = [1, 28];
const DNS_HEADER_BYTES: usize = 12;
/// The type and the code of "port unreachable" in ICMP and in ICMPv6.
const PORT_UNREACHABLE: [(u8, u8); 2] = [(3, 3), (1, 4)];
/// Only the headers of a packet and the question of DNS are read.
const READ_BYTES: usize = 1024;
const BUFFER_BYTES: usize = 4 << 20;
/// The number of hosts that are kept, in case the command scans a network.
const HOST_LIMIT: usize = 64;

/// A host that a command could not reach.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum OtherHost {
    /// It has connected to this address, or has sent a datagram there.
    Address(SocketAddr),
    /// It has looked up this name in DNS.
    Name(String),
}

impl std::fmt::Display for OtherHost {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Address(address) => address.fmt(f),
            Self::Name(name) => name.escape_debug().fmt(f),
        }
    }
}

impl OtherHost {
    /// Returns whether this is a name of `host`. A resolver adds its search domains, so only the first label counts.
    pub(super) fn is_name_of(&self, host: &str) -> bool {
        let first_label = |name: &str| name.split('.').next().unwrap_or_default().to_ascii_lowercase();
        matches!(self, Self::Name(name) if first_label(name) == first_label(host))
    }
}

/// Opens the socket that gets a copy of each packet in the network of this process.
pub(super) fn open_socket() -> io::Result<OwnedFd> {
    let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
    let packets = socket::socket(AddressFamily::Packet, SockType::Datagram, flags, SockProtocol::EthAll)?;
    socket::setsockopt(&packets, sockopt::RcvBuf, &BUFFER_BYTES)?;
    Ok(packets)
}

/// Reads packets until the other end of `stop` is closed and none is left.
pub(super) fn watch(packets: &OwnedFd, stop: &PipeReader) -> io::Result<Vec<OtherHost>> {
    let mut traffic = Traffic::default();
    let mut buffer = [0; READ_BYTES];
    loop {
        let mut ready = [packets.as_fd(), stop.as_fd()].map(|it| PollFd::new(it, PollFlags::POLLIN));
        match poll(&mut ready, PollTimeout::NONE) {
            Err(Errno::EINTR) => continue,
            result => result?,
        };
        while let Ok(length) = socket::recv(packets.as_raw_fd(), &mut buffer, MsgFlags::empty()) {
            traffic.observe(&buffer[..length]);
        }
        if ready[1].any() == Some(true) {
            return Ok(traffic.other_hosts());
        }
    }
}

/// What the packets have shown so far.
#[derive(Default)]
struct Traffic {
    refused: Vec<OtherHost>,
    /// The sockets that have accepted a connection or sent a datagram. They exist in the sandbox, so a refusal means
    /// only that they were not open yet, or not any more.
    inside: BTreeSet<SocketAddr>,
}

impl Traffic {
    fn observe(&mut self, bytes: &[u8]) {
        let Some((source, _, transport)) = parse(bytes) else { return };
        match transport {
            TransportSlice::Tcp(tcp) => {
                let server = SocketAddr::new(source, tcp.source_port());
                if tcp.syn() && tcp.ack() {
                    self.inside.insert(server);
                }
                // Only the refusal of a new connection has no sequence number (RFC 9293, 3.10.7.1).
                if tcp.rst() && tcp.ack() && tcp.sequence_number() == 0 && server.port() != DNS_PORT {
                    self.note(OtherHost::Address(server));
                }
            }
            TransportSlice::Udp(udp) => {
                self.inside.insert(SocketAddr::new(source, udp.source_port()));
            }
            TransportSlice::Icmpv4(icmp) if (icmp.type_u8(), icmp.code_u8()) == PORT_UNREACHABLE[0] => {
                self.observe_refused_datagram(icmp.payload());
            }
            TransportSlice::Icmpv6(icmp) if (icmp.type_u8(), icmp.code_u8()) == PORT_UNREACHABLE[1] => {
                self.observe_refused_datagram(icmp.payload());
            }
            _ => {}
        }
    }

    fn observe_refused_datagram(&mut self, quoted: &[u8]) {
        let Some((_, destination, TransportSlice::Udp(udp))) = parse(quoted) else { return };
        let server = SocketAddr::new(destination, udp.destination_port());
        if server.port() != DNS_PORT {
            return self.note(OtherHost::Address(server));
        }
        if let Some(name) = asked_name(udp.payload())
            && !self.refused.iter().any(|known| known.is_name_of(&name))
        {
            self.note(OtherHost::Name(name));
        }
    }

    fn note(&mut self, host: OtherHost) {
        if self.refused.len() < HOST_LIMIT && !self.refused.contains(&host) && !self.is_inside(&host) {
            self.refused.push(host);
        }
    }

    fn is_inside(&self, host: &OtherHost) -> bool {
        let OtherHost::Address(address) = host else { return false };
        // For `localhost`, a client tries ::1 first.
        let is_localhost = address.ip() == Ipv6Addr::LOCALHOST
            && self.inside.contains(&(Ipv4Addr::LOCALHOST, address.port()).into());
        is_localhost || self.inside.contains(address)
    }

    fn other_hosts(&self) -> Vec<OtherHost> {
        self.refused.iter().filter(|host| !self.is_inside(host)).cloned().collect()
    }
}

/// Returns the source, the destination and the content of a packet, which may be cut short.
fn parse(bytes: &[u8]) -> Option<(IpAddr, IpAddr, TransportSlice<'_>)> {
    let packet = LaxSlicedPacket::from_ip(bytes).ok()?;
    let (source, destination) = match packet.net? {
        LaxNetSlice::Ipv4(ip) => (ip.header().source_addr().into(), ip.header().destination_addr().into()),
        LaxNetSlice::Ipv6(ip) => (ip.header().source_addr().into(), ip.header().destination_addr().into()),
        LaxNetSlice::Arp(_) => return None,
    };
    Some((source, destination, packet.transport?))
}

/// Returns the name for whose address a query of DNS asks (RFC 1035, 4.1.2).
fn asked_name(query: &[u8]) -> Option<String> {
    let mut rest = query.get(DNS_HEADER_BYTES..)?;
    let mut labels = Vec::new();
    while let (&length @ 1.., after) = rest.split_first()? {
        let (label, after) = after.split_at_checked(length.into())?;
        labels.push(String::from_utf8_lossy(label));
        rest = after;
    }
    let kind = u16::from_be_bytes(*rest.get(1..)?.first_chunk()?);
    (ADDRESS_QUESTIONS.contains(&kind) && !labels.is_empty()).then(|| labels.join("."))
}

#[cfg(test)]
mod tests {
    use etherparse::{Icmpv4Type, PacketBuilder, icmpv4::DestUnreachableHeader};

    use super::*;

    const CLIENT: [u8; 4] = [127, 0, 0, 1];
    const PDU: [u8; 4] = [192, 0, 2, 6];

    fn datagram(from: ([u8; 4], u16), to: ([u8; 4], u16), content: &[u8]) -> Vec<u8> {
        let mut bytes = Vec::new();
        PacketBuilder::ipv4(from.0, to.0, 64).udp(from.1, to.1).write(&mut bytes, content).unwrap();
        bytes
    }

    fn refusal(datagram: &[u8]) -> Vec<u8> {
        let kind = Icmpv4Type::DestinationUnreachable(DestUnreachableHeader::Port);
        let mut bytes = Vec::new();
        PacketBuilder::ipv4(PDU, CLIENT, 64).icmpv4(kind).write(&mut bytes, datagram).unwrap();
        bytes
    }

    fn other_hosts(packets: &[Vec<u8>]) -> Vec<String> {
        let mut traffic = Traffic::default();
        packets.iter().for_each(|packet| traffic.observe(packet));
        traffic.other_hosts().iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_refused_datagram_names_its_destination() {
        let request = datagram((CLIENT, 40000), (PDU, 161), b"off");

        assert_eq!(other_hosts(&[refusal(&request), refusal(&request)]), ["192.0.2.6:161"]);
    }

    #[test]
    fn a_late_answer_to_a_client_that_has_left_is_no_other_host() {
        let request = datagram((CLIENT, 40000), (PDU, 161), b"off");
        let answer = datagram((PDU, 161), (CLIENT, 40000), b"done");

        assert!(other_hosts(&[request, answer.clone(), refusal(&answer)]).is_empty());
    }

    #[test]
    fn only_a_question_for_an_address_names_a_host() {
        let query = |name: &[u8], kind: u8| {
            let content = [&[0; DNS_HEADER_BYTES], name, &[0, 0, kind, 0, 1]].concat();
            refusal(&datagram((CLIENT, 40000), (PDU, DNS_PORT), &content))
        };
        let packets =
            [query(b"\x04pdu2\x03lab", 1), query(b"\x04pdu2", 28), query(b"\x04arpa", 12), query(b"\x3f", 1)];

        assert_eq!(other_hosts(&packets), ["pdu2.lab"]);
    }
}

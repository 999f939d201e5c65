//! Notes the hosts that a program has tried to reach besides its device.
//!
//! In the program's network every address is local, so the kernel refuses each connection or datagram for which nothing
//! listens. The keeper sees those refusals on the loopback interface.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::net::UnixStream;

use etherparse::{LaxNetSlice, LaxSlicedPacket, TransportSlice};
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::socket::{self, AddressFamily, MsgFlags, SockFlag, SockProtocol, SockType, sockopt};

use crate::sandbox::blocked::{ATTEMPT_LIMIT, DNS_PORT, asked_name};
use crate::sandbox::bpf::{self, Instruction};
use crate::sandbox::{HostWatch, OtherHost};

/// The type and the code of "port unreachable" in ICMP and in ICMPv6.
const PORT_UNREACHABLE: [(u8, u8); 2] = [(3, 3), (1, 4)];
/// Only the headers of a packet and the question of DNS are read.
const READ_BYTES: usize = 1024;
const BUFFER_BYTES: usize = 4 << 20;

/// Skips the packets of IPv4 that come from 127.0.0.0/8 and are not ICMP, which is nearly all traffic of agents.
const BEYOND_LOOPBACK: [Instruction; 8] = [
    bpf::load_byte(0),
    bpf::jump_if_equal(0x45, 0, 5),
    bpf::load_byte(9),
    bpf::jump_if_equal(nix::libc::IPPROTO_ICMP as u32, 3, 0),
    bpf::load_byte(12),
    bpf::jump_if_equal(127, 0, 1),
    bpf::end_with(0),
    bpf::end_with(READ_BYTES as u32),
];

/// Opens the socket that gets a copy of the packets in the network of this process.
pub(super) fn open_socket(watch: HostWatch) -> io::Result<OwnedFd> {
    let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
    let packets = socket::socket(AddressFamily::Packet, SockType::Datagram, flags, SockProtocol::EthAll)?;
    socket::setsockopt(&packets, sockopt::RcvBuf, &BUFFER_BYTES)?;
    if watch == HostWatch::BeyondLoopback {
        bpf::filter_packets(packets.as_fd(), &BEYOND_LOOPBACK)?;
    }
    Ok(packets)
}

/// Reads packets, and answers each byte of `asker` with a line of JSON: the other hosts, or `null` without a socket.
pub(super) fn watch(packets: Option<&OwnedFd>, watch: HostWatch, mut asker: &UnixStream) -> io::Result<()> {
    let mut traffic = Traffic { skips_loopback: watch == HostWatch::BeyondLoopback, ..Traffic::default() };
    let mut buffer = [0; READ_BYTES];
    loop {
        let sources = [asker.as_fd()].into_iter().chain(packets.map(AsFd::as_fd));
        let mut ready = Vec::from_iter(sources.map(|it| PollFd::new(it, PollFlags::POLLIN)));
        match poll(&mut ready, PollTimeout::NONE) {
            Err(Errno::EINTR) => continue,
            result => result?,
        };
        while let Some(Ok(length)) =
            packets.map(|it| socket::recv(it.as_raw_fd(), &mut buffer, MsgFlags::empty()))
        {
            traffic.observe(&buffer[..length]);
        }
        if ready[0].any() == Some(true) {
            asker.read_exact(&mut [0])?;
            writeln!(asker, "{}", serde_json::to_string(&packets.map(|_| traffic.other_hosts()))?)?;
        }
    }
}

/// What the packets have shown so far.
#[derive(Default)]
struct Traffic {
    skips_loopback: bool,
    refused: Vec<OtherHost>,
    /// The sockets that have accepted a connection or sent a datagram. They exist in the sandbox, so a refusal means
    /// only that they were not open yet, or not any more.
    inside: BTreeSet<SocketAddr>,
}

impl Traffic {
    fn observe(&mut self, bytes: &[u8]) {
        let Some((source, destination, transport)) = parse(bytes) else { return };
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
                // Nobody refuses a broadcast, such as Wake-on-LAN, or a datagram that arrives at its own socket.
                let is_for_many = destination.is_multicast() || destination == Ipv4Addr::BROADCAST;
                if is_for_many || udp.source_port() == udp.destination_port() {
                    self.note(OtherHost::Address((destination, udp.destination_port()).into()));
                }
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
        if let Some(name) = asked_name(udp.payload()) {
            self.note(OtherHost::Name(name));
        }
    }

    fn note(&mut self, host: OtherHost) {
        if self.refused.len() < ATTEMPT_LIMIT && !self.refused.contains(&host) && !self.is_inside(&host) {
            self.refused.push(host);
        }
    }

    fn is_inside(&self, host: &OtherHost) -> bool {
        let OtherHost::Address(address) = host else { return false };
        if self.skips_loopback && address.ip().is_loopback() {
            return true;
        }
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
    fn a_datagram_that_nobody_refuses_names_its_destination() {
        let sent = [(40000, [255; 4]), (40000, [224, 0, 0, 9]), (9, PDU), (9, CLIENT)];

        assert_eq!(
            other_hosts(&sent.map(|(port, host)| datagram((CLIENT, port), (host, 9), b"wake"))),
            ["255.255.255.255:9", "224.0.0.9:9", "192.0.2.6:9"]
        );
    }

    #[test]
    fn a_late_answer_to_a_client_that_has_left_is_no_other_host() {
        let request = datagram((CLIENT, 40000), (PDU, 161), b"off");
        let answer = datagram((PDU, 161), (CLIENT, 40000), b"done");

        assert!(other_hosts(&[request, answer.clone(), refusal(&answer)]).is_empty());
    }

    #[test]
    fn a_refused_question_names_its_host() {
        let query = [&[0; 12][..], b"\x04pdu2\x03lab", &[0, 0, 1, 0, 1]].concat();

        assert_eq!(
            other_hosts(&[refusal(&datagram((CLIENT, 40000), (PDU, DNS_PORT), &query))]),
            ["pdu2.lab"]
        );
    }
}

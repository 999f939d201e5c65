//! Finds out what the network of agents can do, so that its gaps are not blamed on an agent.

use std::fs;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, ToSocketAddrs};
use std::time::Duration;

use fencelab_exec::sandbox::agents;

use crate::model::call_detail::AddressForm;

/// Loopback delivers at once, so only a packet filter makes a probe wait this long.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Tries whether a connection or a datagram reaches a socket of our own at a loopback address.
pub(super) fn probe(address: IpAddr, is_stream: bool) -> io::Result<()> {
    let network = agents::network()?;
    if is_stream {
        let listener = network.listen((address, 0).into())?;
        return network.connect_within(listener.local_addr()?, PROBE_TIMEOUT).map(drop);
    }

    let socket = network.bind_datagrams((address, 0).into())?;
    socket.set_read_timeout(Some(PROBE_TIMEOUT))?;
    socket.send_to(&[0], socket.local_addr()?)?;
    socket.recv(&mut [0]).map(drop)
}

/// Returns whether the system's resolver gives 127.0.0.1 for a name. It may be set up to ignore /etc/hosts.
pub(super) fn resolves_to_loopback(name: &str) -> bool {
    (name, 0).to_socket_addrs().is_ok_and(|mut found| found.any(|place| place.ip() == Ipv4Addr::LOCALHOST))
}

/// Returns why a sound agent may send nothing to an address of this form, although the address works.
///
/// ipmitool, and each program that resolves with `AI_ADDRCONFIG`, uses an address family only if the machine
/// has more than the loopback address of that family. A network namespace of agents always has.
pub(super) fn gap(form: AddressForm) -> Option<&'static str> {
    if agents::is_isolated() && agents::has_namespaces() {
        return None;
    }

    match form {
        AddressForm::Ipv6 | AddressForm::Ipv6InBrackets => {
            let table = fs::read_to_string("/proc/net/if_inet6").unwrap_or_default();
            (!has_outer_ipv6(&table))
                .then_some("this machine has IPv6 only on loopback, so some tools treat IPv6 as unavailable")
        }
        AddressForm::Name => {
            let table = fs::read_to_string("/proc/net/fib_trie").unwrap_or_default();
            (!has_outer_ipv4(&table))
                .then_some("this machine has IPv4 only on loopback, so some tools do not resolve names to IPv4 addresses")
        }
        AddressForm::WithPort | AddressForm::InPlug => None,
    }
}

/// Returns whether the text of `/proc/net/if_inet6` has an address other than `::1`.
fn has_outer_ipv6(table: &str) -> bool {
    table
        .lines()
        .filter_map(|line| u128::from_str_radix(line.split_whitespace().next()?, 16).ok())
        .any(|address| !Ipv6Addr::from(address).is_loopback())
}

/// Returns whether the text of `/proc/net/fib_trie` has a local address outside 127.0.0.0/8.
fn has_outer_ipv4(table: &str) -> bool {
    table
        .split("|--")
        .filter(|leaf| leaf.contains("host LOCAL"))
        .filter_map(|leaf| leaf.split_whitespace().next()?.parse::<Ipv4Addr>().ok())
        .any(|address| !address.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_local_address_is_enough_for_ipv6() {
        let loopback = "00000000000000000000000000000001 01 80 10 80 lo\n";
        assert!(!has_outer_ipv6(loopback));
        assert!(has_outer_ipv6(&format!("{loopback}fe800000000000000000000000000001 04 40 20 80 eth0\n")));
    }

    #[test]
    fn a_route_is_not_an_address_of_the_machine() {
        let routes = "Main:\n |-- 0.0.0.0\n  /0 universe UNICAST\n |-- 127.0.0.1\n  /32 host LOCAL\n";
        assert!(!has_outer_ipv4(routes));
        assert!(has_outer_ipv4(&format!("{routes} |-- 192.0.2.2\n  /32 host LOCAL\n")));
    }
}

//! Gives the names in a configuration addresses. No resolver of this machine is asked.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The addresses that the drill makes up are in the range for benchmarks (RFC 2544).
const FIRST_SPARE: Ipv4Addr = Ipv4Addr::new(198, 19, 250, 1);

/// The content of `/etc/hosts` on the nodes.
#[derive(Debug, Default)]
pub(super) struct AddressBook {
    hosts: BTreeMap<String, IpAddr>,
    spares: u32,
}

impl AddressBook {
    /// Returns an address that nothing else has.
    pub(super) fn spare(&mut self) -> IpAddr {
        self.spares += 1;
        Ipv4Addr::from_bits(FIRST_SPARE.to_bits() + self.spares).into()
    }

    /// Like [`Self::spare`], from the range for examples of IPv6 (RFC 3849).
    pub(super) fn spare_ipv6(&mut self) -> IpAddr {
        self.spares += 1;
        Ipv6Addr::new(0x2001, 0xdb8, 0xd1, 0, 0, 0, 0, self.spares as u16).into()
    }

    /// Returns the address of a host, or `None` if another machine cannot have it, as with `localhost` or `x.x.x.x`.
    pub(super) fn resolve(&mut self, host: &str) -> Option<IpAddr> {
        if let Ok(address) = host.trim_matches(['[', ']']).parse::<IpAddr>() {
            let is_link_local = matches!(address, IpAddr::V6(address) if address.is_unicast_link_local());
            let is_special = address.is_loopback() || address.is_unspecified() || address.is_multicast();
            return (!is_special && !is_link_local).then_some(address);
        }

        let name = host.to_lowercase();
        if !is_host_name(&name) || name.starts_with("localhost") {
            return None;
        }
        let address = self.hosts.get(&name).copied().unwrap_or_else(|| self.spare());
        self.hosts.insert(name, address);
        Some(address)
    }

    /// Gives a name an address, unless it has one.
    pub(super) fn add(&mut self, name: &str, address: IpAddr) {
        self.hosts.entry(name.to_lowercase()).or_insert(address);
    }

    pub(super) fn hosts_file(&self) -> String {
        let lines = self.hosts.iter().map(|(name, address)| format!("{address} {name}\n"));
        "127.0.0.1 localhost\n".to_owned() + &String::from_iter(lines)
    }
}

/// Returns whether a word can be the name of a host, and so of a folder and of a word in a shell.
pub(super) fn is_host_name(name: &str) -> bool {
    name.len() <= 64 * 3
        && name.starts_with(|letter: char| letter.is_ascii_alphanumeric())
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_another_machine_can_have_gets_an_address() {
        let mut book = AddressBook::default();
        assert_eq!(book.resolve("192.0.2.7"), "192.0.2.7".parse().ok());
        assert_eq!(book.resolve("[2001:db8::1]"), "2001:db8::1".parse().ok());
        assert_eq!(book.resolve("BMC.example.org"), book.resolve("bmc.example.org"));
        assert_ne!(book.resolve("a"), book.resolve("b"));

        for host in ["localhost", "127.0.0.1", "::1", "fe80::1", "", "-v", "a b", "<address>"] {
            assert_eq!(book.resolve(host), None, "{host}");
        }
    }
}

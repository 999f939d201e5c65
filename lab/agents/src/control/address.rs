//! The address of the control interface, and the host names that it accepts.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs};
use std::str::FromStr;

use fencelab_base::address::split_port;
use hyper::http::uri::Authority;

/// The value of `--control`: `[ADDR:]PORT`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct ControlAddress {
    pub(crate) socket: SocketAddr,
    /// The name that was given in place of an address.
    name: Option<String>,
}

/// Names of this machine, which are always accepted.
const LOOPBACK: [&str; 4] = ["localhost", "localhost.localdomain", "ip6-localhost", "ip6-loopback"];

impl FromStr for ControlAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let port = text.strip_prefix("localhost:").or_else(|| text.strip_prefix(':')).unwrap_or(text);
        if let Ok(port) = port.parse::<u16>() {
            return Ok(Self { socket: SocketAddr::from((Ipv4Addr::LOCALHOST, port)), name: None });
        }
        if let Ok(socket) = text.parse() {
            return Ok(Self { socket, name: None });
        }
        let wrong = || String::from("write a port, such as 8080, or ADDR:PORT");
        let (name, _) = split_port(text).filter(|(_, port)| port.is_some()).ok_or_else(wrong)?;
        let found = text
            .to_socket_addrs()
            .map_err(|error| format!("{}; the name has no address: {error}", wrong()))?;
        let socket = found.into_iter().next().ok_or_else(wrong)?;
        Ok(Self { socket, name: Some(name.to_ascii_lowercase()) })
    }
}

impl ControlAddress {
    /// Returns whether a request may name this host. Without this check, a web page could point its own name
    /// at this machine and get in (DNS rebinding).
    pub(super) fn accepts_host(&self, host: &str) -> bool {
        let Ok(authority) = host.parse::<Authority>() else { return false };
        let name = authority.host().trim_end_matches('.').to_ascii_lowercase();
        name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
            || LOOPBACK.contains(&name.as_str())
            || name.ends_with(".localhost")
            || self.name.as_ref() == Some(&name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_control_interface_may_be_named_by_its_port() {
        for (text, address) in [
            ("8080", "127.0.0.1:8080"),
            (":8080", "127.0.0.1:8080"),
            ("localhost:0", "127.0.0.1:0"),
            ("127.0.0.9:1", "127.0.0.9:1"),
            ("[::1]:7", "[::1]:7"),
        ] {
            let address = ControlAddress { socket: address.parse().unwrap(), name: None };
            assert_eq!(text.parse(), Ok(address));
        }
        assert!("80800".parse::<ControlAddress>().is_err());
    }

    #[test]
    fn only_names_that_nobody_else_can_give_it_are_answered() {
        let address = ControlAddress {
            socket: SocketAddr::from(([127, 0, 0, 1], 1)),
            name: Some("lab.test".to_owned()),
        };
        for host in [
            "127.0.0.1:8080",
            "[::1]:8080",
            "192.0.2.7",
            "localhost:1",
            "LOCALHOST.",
            "a.localhost",
            "lab.test:9",
        ] {
            assert!(address.accepts_host(host), "{host}");
        }
        for host in [
            "evil.example",
            "evil.example:8080",
            "127.0.0.1.evil.example",
            "localhost.evil.example",
            "",
            "a b",
        ] {
            assert!(!address.accepts_host(host), "{host}");
        }
    }
}

//! Resolves network addresses, and checks where the program may listen.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs};

use anyhow::anyhow;
use fencelab_base::address::split_port;

use crate::exit::{ExitKind, OrExit, VerbError};

/// Refuses an address that other machines can reach, unless `expose` is set.
pub fn check_listen_address(ip: IpAddr, expose: bool) -> Result<(), VerbError> {
    if ip.is_loopback() || expose {
        return Ok(());
    }
    let words = format!(
        "other machines can reach {ip}; listen on 127.0.0.1, or add --expose to allow connections from \
             other machines"
    );
    Err(VerbError::new(ExitKind::Refused, words))
}

/// Returns the address that comes `offset` places after `ip`, or `None` on overflow.
pub fn add_offset(ip: IpAddr, offset: usize) -> Option<IpAddr> {
    match ip {
        IpAddr::V4(ip) => {
            u32::from(ip).checked_add(u32::try_from(offset).ok()?).map(|ip| IpAddr::V4(ip.into()))
        }
        IpAddr::V6(ip) => u128::from(ip).checked_add(offset as u128).map(|ip| IpAddr::V6(ip.into())),
    }
}

/// Resolves `HOST:PORT`, or `HOST` with the default port.
pub fn resolve(target: &str, default_port: u16) -> Result<SocketAddr, VerbError> {
    let (host, port) = split_port(target).unwrap_or((target, None));
    (host, port.unwrap_or(default_port))
        .to_socket_addrs()
        .map_err(|error| {
            anyhow!("cannot find the address of {target}: {error}; write it as HOST or HOST:PORT")
        })
        .and_then(|mut found| {
            found.next().ok_or_else(|| anyhow!("the host name {target} does not resolve to an address"))
        })
        .or_exit(ExitKind::Network)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_count_up() {
        assert_eq!(add_offset("127.0.0.255".parse().unwrap(), 2), Some("127.0.1.1".parse().unwrap()));
        assert_eq!(add_offset("::1".parse().unwrap(), 1), Some("::2".parse().unwrap()));
        assert_eq!(add_offset("255.255.255.255".parse().unwrap(), 1), None);
    }

    #[test]
    fn a_device_may_be_named_without_its_port() {
        for (text, address) in [
            ("127.0.0.1:1", "127.0.0.1:1"),
            ("127.0.0.1", "127.0.0.1:623"),
            ("::1", "[::1]:623"),
            ("[::1]:7", "[::1]:7"),
        ] {
            assert_eq!(resolve(text, 623).unwrap(), address.parse().unwrap());
        }
    }

    #[test]
    fn only_loopback_unasked() {
        assert!(check_listen_address("127.3.4.5".parse().unwrap(), false).is_ok());
        assert!(check_listen_address("0.0.0.0".parse().unwrap(), false).is_err());
        assert!(check_listen_address("0.0.0.0".parse().unwrap(), true).is_ok());
    }
}

//! The address or path at which clients reach a proxy or an emulated device.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;

/// The socket address or terminal path at which clients reach a proxy or an emulated device.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ListenLocation {
    /// At a socket.
    Address(SocketAddr),
    /// At a pseudo-terminal that stands in for a serial port.
    Path(PathBuf),
}

impl ListenLocation {
    /// Converts a listening address. An unspecified address becomes loopback.
    pub(crate) fn from_address(address: SocketAddr) -> Self {
        let ip = match address.ip() {
            IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
            IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
            ip => ip,
        };
        Self::Address(SocketAddr::new(ip, address.port()))
    }

    /// Returns the address, unless this is a path.
    #[must_use]
    pub fn address(&self) -> Option<SocketAddr> {
        match self {
            Self::Address(address) => Some(*address),
            Self::Path(_) => None,
        }
    }

    /// Returns the words with `{host}` and `{port}`, or `{path}`, replaced.
    #[must_use]
    pub fn substitute(&self, words: &[String]) -> Vec<String> {
        let fill = |word: &String| match self {
            Self::Address(address) => word
                .replace("{host}", &address.ip().to_string())
                .replace("{port}", &address.port().to_string()),
            Self::Path(path) => word.replace("{path}", &path.display().to_string()),
        };
        words.iter().map(fill).collect()
    }
}

impl fmt::Display for ListenLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Address(address) => address.fmt(f),
            Self::Path(path) => path.display().fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(String::from).collect()
    }

    #[test]
    fn places_are_filled_in_wherever_they_stand() {
        let address = ListenLocation::from_address("[::]:623".parse().unwrap());
        let filled = address.substitute(&words("x {host}:{port} --ip={host} {path} {other}"));
        assert_eq!(filled, words("x ::1:623 --ip=::1 {path} {other}"));
        let path = ListenLocation::Path(PathBuf::from("/dev/pts/7"));
        assert_eq!(
            path.substitute(&words("x --ip={path},19200 {port}")),
            words("x --ip=/dev/pts/7,19200 {port}")
        );
    }
}

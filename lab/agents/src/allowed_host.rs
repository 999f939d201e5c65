//! The value of `--allow-host`: a host that the user has declared to be no fencing device.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::str::FromStr;

use fencelab_base::address::split_port;
use fencelab_exec::sandbox::OpenHost;

#[derive(Clone, Debug)]
pub(crate) struct AllowedHost {
    host: String,
    /// Without a port, all ports are meant.
    port: Option<u16>,
}

impl FromStr for AllowedHost {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match split_port(text) {
            Some((host, port)) if !host.is_empty() && !host.contains('/') => {
                Ok(Self { host: host.to_ascii_lowercase(), port })
            }
            _ => Err("give a host name or an address, perhaps with a port, as in hooks.example.com:443"),
        }
    }
}

impl std::fmt::Display for AllowedHost {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.port {
            Some(port) if self.host.contains(':') => write!(f, "[{}]:{port}", self.host),
            Some(port) => write!(f, "{}:{port}", self.host),
            None => f.write_str(&self.host),
        }
    }
}

impl AllowedHost {
    /// Returns the host as a sandbox opens it.
    pub(crate) fn to_open(&self) -> OpenHost {
        OpenHost { name: self.host.clone(), addresses: self.resolve(), port: self.port }
    }

    /// Returns the addresses that the host has now. A command may get others for the same name.
    pub(crate) fn resolve(&self) -> Vec<IpAddr> {
        (self.host.as_str(), 0).to_socket_addrs().into_iter().flatten().map(|address| address.ip()).collect()
    }

    /// `addresses` are those of [`Self::resolve`], and `names` those for which the command has got the peer's address.
    pub(crate) fn matches(&self, addresses: &[IpAddr], peer: SocketAddr, names: &[String]) -> bool {
        self.port.is_none_or(|port| port == peer.port())
            && (addresses.contains(&peer.ip()) || names.contains(&self.host))
    }
}

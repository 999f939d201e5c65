//! The port and the addresses.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs, UdpSocket};
use std::path::PathBuf;

use anyhow::{Context, Result, ensure};

#[derive(Clone, Copy, Eq, PartialEq, clap::ValueEnum)]
enum Family {
    Auto,
    Ipv4,
    Ipv6,
}

#[derive(Clone, Copy, clap::Args)]
pub(crate) struct Port {
    /// The UDP port of the messages.
    #[arg(short = 'p', long, default_value_t = 7410)]
    ipport: u16,
    /// The address family: auto, ipv4 or ipv6.
    #[arg(short, long, default_value = "auto", ignore_case = true)]
    family: Family,
}

impl Port {
    /// Returns the addresses of all names that have one.
    pub(crate) fn resolve(self, names: &[String]) -> Result<Vec<SocketAddr>> {
        let fits =
            |address: &SocketAddr| self.family != if address.is_ipv4() { Family::Ipv6 } else { Family::Ipv4 };
        let all: Vec<_> = names
            .iter()
            .flat_map(|name| (name.trim(), self.ipport).to_socket_addrs())
            .flatten()
            .filter(fits)
            .collect();
        ensure!(
            !all.is_empty(),
            "no address was found for the nodes {names:?}; name them by address, or add them to /etc/hosts"
        );
        Ok(all)
    }

    pub(crate) fn bind(self) -> Result<UdpSocket> {
        // A socket of IPv6 also gets IPv4.
        let any = [
            SocketAddr::from((Ipv6Addr::UNSPECIFIED, self.ipport)),
            (Ipv4Addr::UNSPECIFIED, self.ipport).into(),
        ];
        UdpSocket::bind(&any[usize::from(self.family == Family::Ipv4)..])
            .with_context(|| format!("cannot listen on UDP port {}", self.ipport))
    }

    /// Returns the socket at which agents ask the listener. Only root can make one there.
    pub(crate) fn path(self) -> PathBuf {
        format!("/run/fencelab-kdump-{}.socket", self.ipport).into()
    }
}

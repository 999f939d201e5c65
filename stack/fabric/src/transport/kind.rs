//! The list of transports, with their names and properties.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{EndpointOptions, Error, UnlinkedTransport, ipoib, multicast, tcp, udp, verbs};

/// A transport that can be measured.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum TransportKind {
    /// UDP, a datagram to each node.
    Udp,
    /// UDP, with multicast for messages to all nodes.
    Multicast,
    /// TCP, a connection between each pair of nodes.
    Tcp,
    /// Verbs: a reliable connection between each pair of nodes.
    Rc,
    /// Verbs: unreliable datagrams.
    Ud,
    /// UDP over emulated IPoIB, which uses datagrams of verbs.
    IpoibUd,
    /// UDP over emulated IPoIB, which uses connections of verbs.
    IpoibRc,
    /// Real corosync over knet, with its own ring.
    CorosyncKnet,
    /// Real corosync over UDP, a datagram to each node.
    CorosyncUdpu,
}

impl TransportKind {
    /// All transports, in the order in which they are shown.
    pub const ALL: [Self; 9] = [
        Self::Udp,
        Self::Multicast,
        Self::Tcp,
        Self::Rc,
        Self::Ud,
        Self::IpoibUd,
        Self::IpoibRc,
        Self::CorosyncKnet,
        Self::CorosyncUdpu,
    ];

    /// The names of groups of transports.
    pub const GROUPS: [(&str, &[Self]); 4] = [
        ("ip", &[Self::Udp, Self::Multicast, Self::Tcp]),
        ("rdma", &[Self::Rc, Self::Ud]),
        ("ipoib", &[Self::IpoibUd, Self::IpoibRc]),
        ("corosync", &[Self::CorosyncKnet, Self::CorosyncUdpu]),
    ];

    /// The transports that our own ring runs over.
    pub const OURS: [Self; 7] =
        [Self::Udp, Self::Multicast, Self::Tcp, Self::Rc, Self::Ud, Self::IpoibUd, Self::IpoibRc];

    /// Returns its name on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Udp => "udp",
            Self::Multicast => "multicast",
            Self::Tcp => "tcp",
            Self::Rc => "rc",
            Self::Ud => "ud",
            Self::IpoibUd => "ipoib-ud",
            Self::IpoibRc => "ipoib-rc",
            Self::CorosyncKnet => "corosync-knet",
            Self::CorosyncUdpu => "corosync-udpu",
        }
    }

    /// Returns whether it needs an RDMA device.
    #[must_use]
    pub fn is_rdma(self) -> bool {
        matches!(self, Self::Rc | Self::Ud | Self::IpoibUd | Self::IpoibRc)
    }

    /// Returns whether it uses the kernel's IP sockets on a network interface.
    #[must_use]
    pub fn is_socket(self) -> bool {
        matches!(self, Self::Udp | Self::Multicast | Self::Tcp)
    }

    /// Returns whether it uses RDMA itself, and not to carry IP.
    #[must_use]
    pub fn is_verbs(self) -> bool {
        matches!(self, Self::Rc | Self::Ud)
    }

    /// Returns whether it is a ring of corosync. That has no messages between just two nodes, and each node
    /// needs its own namespaces.
    #[must_use]
    pub fn is_corosync(self) -> bool {
        matches!(self, Self::CorosyncKnet | Self::CorosyncUdpu)
    }

    /// Returns the shortest token timeout that it accepts.
    #[must_use]
    pub fn least_token(self) -> Duration {
        // The token is retransmitted after the timeout divided by 4.2, which must be at least 30 ms
        // (totemconfig.c, MINIMUM_TIMEOUT).
        Duration::from_millis(if self.is_corosync() { 127 } else { 1 })
    }

    /// Returns whether it emulates another transport, so that its figures must be labelled on any device. The
    /// device itself may also be emulated: see [`RdmaDevice::is_emulated`](crate::device::RdmaDevice::is_emulated).
    #[must_use]
    pub fn is_emulated(self) -> bool {
        matches!(self, Self::IpoibUd | Self::IpoibRc)
    }

    /// Returns the transport with this name, or those of the group with this name.
    ///
    /// # Errors
    /// There is none. The error lists all names.
    pub fn resolve_name(name: &str) -> Result<Vec<Self>, Error> {
        let name = name.trim().to_lowercase();
        if let Some((_, kinds)) = Self::GROUPS.iter().find(|(group, _)| *group == name) {
            return Ok(kinds.to_vec());
        }
        if let Some(kind) = Self::ALL.into_iter().find(|kind| kind.name() == name) {
            return Ok(vec![kind]);
        }
        let groups = Self::GROUPS.map(|(group, kinds)| {
            let names: Vec<&str> = kinds.iter().map(|kind| kind.name()).collect();
            format!("\n  {group:<14} {}", names.join(", "))
        });
        let kinds = Self::ALL.map(|kind| format!("\n  {:<14} {}", kind.name(), kind.description()));
        Err(Error::Unfit(format!(
            "there is no transport `{name}`; there are{}{}",
            groups.concat(),
            kinds.concat()
        )))
    }

    /// Returns a description for people.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Self::Udp => "UDP, a datagram to each node",
            Self::Multicast => "UDP, multicast to all nodes",
            Self::Tcp => "TCP, a connection between each pair of nodes",
            Self::Rc => "RDMA, a reliable connection between each pair of nodes",
            Self::Ud => "RDMA, unreliable datagrams",
            Self::IpoibUd => "UDP over an emulation of IPoIB in user space, datagram mode",
            Self::IpoibRc => "UDP over an emulation of IPoIB in user space, connected mode",
            Self::CorosyncKnet => "a ring of real corosync over knet",
            Self::CorosyncUdpu => "a ring of real corosync over UDP",
        }
    }

    /// Opens this node's end.
    ///
    /// # Errors
    /// There is no device for it, or the system refused.
    pub fn open(self, options: &EndpointOptions) -> Result<Box<dyn UnlinkedTransport>, Error> {
        match self {
            Self::Udp => udp::open(options),
            Self::Multicast => multicast::open(options),
            Self::Tcp => tcp::open(options),
            Self::Rc => verbs::open(verbs::QueuePairService::Connected, options),
            Self::Ud => verbs::open(verbs::QueuePairService::Datagram, options),
            Self::IpoibUd => ipoib::udp::open(ipoib::stand_in::IpoibCarrier::Datagram, options),
            Self::IpoibRc => ipoib::udp::open(ipoib::stand_in::IpoibCarrier::Connected, options),
            Self::CorosyncKnet | Self::CorosyncUdpu => {
                Err(Error::Unfit(format!("{self} runs its own ring, and cannot carry other loads")))
            }
        }
    }
}

impl fmt::Display for TransportKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for TransportKind {
    type Err = Error;

    fn from_str(name: &str) -> Result<Self, Error> {
        match Self::resolve_name(name)?[..] {
            [kind] => Ok(kind),
            _ => Err(Error::Unfit(format!("`{name}` is more than one transport"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_a_transport_or_a_group() {
        for kind in TransportKind::ALL {
            assert_eq!(TransportKind::resolve_name(kind.name()).unwrap(), [kind]);
            assert_eq!(kind.name().parse::<TransportKind>().unwrap(), kind);
        }
        assert_eq!(TransportKind::resolve_name("RDMA").unwrap(), [TransportKind::Rc, TransportKind::Ud]);
        let ours: Vec<TransportKind> = ["ip", "rdma", "ipoib"]
            .into_iter()
            .flat_map(|name| TransportKind::resolve_name(name).unwrap())
            .collect();
        assert_eq!(ours, TransportKind::OURS);
        let error = TransportKind::resolve_name("infiniband").unwrap_err().to_string();
        for name in TransportKind::ALL
            .map(TransportKind::name)
            .into_iter()
            .chain(TransportKind::GROUPS.map(|(group, _)| group))
        {
            assert!(error.contains(&format!("\n  {name} ")), "{error}");
        }
    }
}

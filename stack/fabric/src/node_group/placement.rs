//! Says where the nodes of a benchmark run.

use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use crate::launcher::HostLauncher;
use crate::transport::NodeId;

/// The place where the nodes of a benchmark run.
#[derive(Clone, Debug)]
pub enum NodePlacement {
    /// Processes on this machine.
    Here {
        /// The number of nodes.
        count: usize,
        /// The command that starts one.
        command: Vec<OsString>,
        /// The address at which they open transports.
        ip: IpAddr,
    },
    /// Processes on this machine, each in [`NodeNamespaces`](crate::NodeNamespaces) of its own. The command gets `--ip` and the node's
    /// address appended, and must name its program by an absolute path.
    Apart {
        /// The number of nodes.
        count: usize,
        /// The command that starts one.
        command: Vec<OsString>,
    },
    /// Other machines. At each address, [`serve`](crate::serve) runs a node.
    There(Vec<SocketAddr>),
    /// Other machines, on which the benchmark starts the nodes itself.
    Hosts {
        /// Their names, as the launcher knows them.
        hosts: Vec<String>,
        /// The program that reaches them.
        launcher: HostLauncher,
        /// The shell script that runs [`serve_launched`](crate::serve_launched) there.
        script: String,
    },
}

impl NodePlacement {
    /// Returns whether the nodes run on other machines.
    #[must_use]
    pub fn is_remote(&self) -> bool {
        matches!(self, Self::There(_) | Self::Hosts { .. })
    }

    /// Returns the names of the other machines, in the order of the nodes. Nodes on this machine have none.
    pub(crate) fn host_names(&self) -> Vec<String> {
        match self {
            Self::Here { .. } | Self::Apart { .. } => Vec::new(),
            Self::Hosts { hosts, .. } => hosts.clone(),
            Self::There(addresses) => {
                // A node may get another port at each start, so its name is its address if that is unique.
                let name = |(node, address): (NodeId, &SocketAddr)| {
                    let is_shared = addresses.iter().filter(|other| other.ip() == address.ip()).count() > 1;
                    if is_shared { format!("node {node}") } else { address.ip().to_string() }
                };
                addresses.iter().enumerate().map(name).collect()
            }
        }
    }

    /// Returns the placement of some of the nodes. A node that is named several times gets neighbours on its host.
    pub(crate) fn select(&self, nodes: &[NodeId]) -> Self {
        let count = nodes.len();
        match self {
            Self::Here { command, ip, .. } => Self::Here { count, command: command.clone(), ip: *ip },
            Self::Apart { command, .. } if nodes.windows(2).all(|pair| pair[0] == pair[1]) => {
                Self::Here { count, command: command.clone(), ip: Ipv4Addr::LOCALHOST.into() }
            }
            Self::Apart { command, .. } => Self::Apart { count, command: command.clone() },
            Self::There(addresses) => {
                Self::There(nodes.iter().filter_map(|node| addresses.get(*node).copied()).collect())
            }
            Self::Hosts { hosts, launcher, script } => Self::Hosts {
                hosts: nodes.iter().filter_map(|node| hosts.get(*node).cloned()).collect(),
                launcher: launcher.clone(),
                script: script.clone(),
            },
        }
    }
}

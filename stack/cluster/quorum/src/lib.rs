//! Decides which nodes may run after a split: votequorum's rules, a quorum device and its arbiter. Nothing in
//! this library does I/O; `stack/cluster/quorum/README.md` describes the programs.

pub mod arbiter;
pub mod client;
pub mod cluster;
pub mod conf;
pub mod device;
pub mod qnet;
mod qnetd;
pub mod rules;
pub mod simulation;
pub mod step;
pub mod voter;

/// The highest number of nodes in a cluster.
const NODES_MAX: usize = 128;

/// A set of node ids.
pub type NodeSet = std::collections::BTreeSet<u32>;

/// Formats node ids as `1,2,3`.
#[must_use]
pub fn format_nodes(nodes: &NodeSet) -> String {
    nodes.iter().map(u32::to_string).collect::<Vec<_>>().join(",")
}

//! Follows the error counters of the ports from the first link of a benchmark to its last.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::linked_nodes::LinkedNodes;
use super::report::FabricReport;

/// The error counters of one port of one host.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct PortErrors {
    /// The name of the host.
    pub host: String,
    /// The name of the port, such as `port 1 of mlx5_0` or `eth0`.
    pub port: String,
    /// The counters before the port was first used, by the kernel's names.
    pub before: BTreeMap<String, u64>,
    /// The counters when they were last read.
    pub after: BTreeMap<String, u64>,
}

impl PortErrors {
    /// Returns each counter that has risen, with its rise. One that is lower now was reset, and has counted from zero.
    pub(crate) fn rises(&self) -> impl Iterator<Item = (&str, u64)> {
        self.after.iter().filter_map(|(name, after)| {
            let rise = after.checked_sub(*self.before.get(name)?).unwrap_or(*after);
            (rise > 0).then_some((name.as_str(), rise))
        })
    }
}

impl FabricReport {
    /// Records the counters that some nodes have just read.
    pub(super) fn record_port_errors(&mut self, linked: &LinkedNodes) {
        for (node, machine) in linked.nodes.iter().zip(&linked.environments) {
            let host = self.hosts.get(*node).unwrap_or(&machine.host);
            for read in &machine.port_counters {
                let after = read.counts.clone();
                match self.port_errors.iter_mut().find(|it| it.host == *host && it.port == read.port) {
                    Some(known) => known.after = after,
                    None => {
                        let (host, port) = (host.clone(), read.port.clone());
                        self.port_errors.push(PortErrors { host, port, before: after.clone(), after });
                    }
                }
            }
        }
    }
}

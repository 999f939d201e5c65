//! Follows the error counters of the ports from the first link of a benchmark to its end.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::BenchPlan;
use super::report::FabricReport;
use crate::measure::PortCounters;
use crate::node_group::NodeGroup;
use crate::order::{NodeAnswer, NodeOrder};
use crate::transport::{Error, NodeId};

/// The values at which the counters of InfiniBand stop. They are 16, 8 or 4 bits wide.
const MAXIMA: [(&str, u64); 6] = [
    ("symbol_error", 0xffff),
    ("port_rcv_errors", 0xffff),
    ("link_error_recovery", 0xff),
    ("link_downed", 0xff),
    ("local_link_integrity_errors", 0xf),
    ("excessive_buffer_overrun_errors", 0xf),
];
/// The time in which a node must have read its counters.
const READ_LIMIT: Duration = Duration::from_secs(10);

/// The error counters of one port of one host.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct PortErrors {
    /// The name of the host.
    pub host: String,
    /// The name of the port, such as `port 1 of mlx5_0` or `eth0`.
    pub port: String,
    /// The counters before the port was first used, by the kernel's names.
    pub before: BTreeMap<String, u64>,
    /// The counters when they were last read. One that has not risen is left out if its last reading failed.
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

    /// Returns the counters that stand at their maximum, where they count nothing more.
    pub(crate) fn saturated(&self) -> Vec<&'static str> {
        let full = MAXIMA.into_iter().filter(|(name, maximum)| self.after.get(*name) == Some(maximum));
        full.map(|(name, _)| name).collect()
    }

    /// Returns whether a rise may have gone unseen, because a counter could not be read.
    pub(crate) fn is_unread(&self) -> bool {
        self.after.is_empty() || self.before.keys().any(|name| !self.after.contains_key(name))
    }

    /// Adds a reading. A counter that it lacks keeps the rise that was seen so far.
    fn update(&mut self, counts: &BTreeMap<String, u64>) {
        self.after.retain(|name, count| self.before.get(name) != Some(&*count));
        for (name, count) in counts {
            self.before.entry(name.clone()).or_insert(*count);
            self.after.insert(name.clone(), *count);
        }
    }
}

impl FabricReport {
    /// Records the counters that a host has just read.
    pub(super) fn record_port_errors(&mut self, host: &str, ports: &[PortCounters]) {
        for PortCounters { port, counts } in ports {
            match self.port_errors.iter_mut().find(|it| it.host == host && it.port == *port) {
                Some(known) => known.update(counts),
                None => self.port_errors.push(PortErrors {
                    host: host.to_owned(),
                    port: port.clone(),
                    before: counts.clone(),
                    after: counts.clone(),
                }),
            }
        }
    }
}

/// Reads all ports that were used for the last time. That needs no link, so it includes the ports that have gone down.
/// The ports of a node that does not answer count as unread.
pub(super) fn read_last(plan: &BenchPlan, report: &mut FabricReport) {
    if report.port_errors.is_empty() {
        return;
    }
    let mut group = plan.start_nodes(&plan.all_nodes()).ok();
    for node in plan.all_nodes() {
        let host = report.hosts.get(node).or_else(|| Some(&report.environments.get(node)?.host));
        let Some(host) = host.cloned() else { continue };
        let ports = report.port_errors.iter().filter(|it| it.host == host);
        let names = Vec::from_iter(ports.map(|it| it.port.clone()));
        let read = group.as_mut().and_then(|group| read_ports(group, node, names.clone()).ok());
        let unread = |port| PortCounters { port, counts: BTreeMap::new() };
        report.record_port_errors(&host, &read.unwrap_or_else(|| names.into_iter().map(unread).collect()));
    }
}

fn read_ports(group: &mut NodeGroup, node: NodeId, names: Vec<String>) -> Result<Vec<PortCounters>, Error> {
    group.order(node, &NodeOrder::ReadPorts(names))?;
    group.answer(node, READ_LIMIT, |answer| match answer {
        NodeAnswer::Ports(ports) => Some(ports),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_reading_keeps_a_rise_and_is_not_clean() {
        let counts = |symbols| {
            BTreeMap::from([(String::from("symbol_error"), symbols), (String::from("link_downed"), 0)])
        };
        let mut port =
            PortErrors { host: String::new(), port: String::new(), before: counts(1), after: counts(1) };
        port.update(&counts(4));
        assert!(!port.is_unread());

        port.update(&BTreeMap::new());

        assert_eq!(Vec::from_iter(port.rises()), [("symbol_error", 3)]);
        assert!(port.is_unread());
    }
}

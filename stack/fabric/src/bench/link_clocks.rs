//! Keeps the offsets between the nodes' clocks for one replay, with the error that a one-way delay can have.

use std::time::Duration;

use crate::load::{ClockLoad, ClockOffset, PairRole};
use crate::node_group::NodeGroup;
use crate::order::{NodeAnswer, NodeOrder};
use crate::transport::{Error, NodeId};

const ANSWER_LIMIT: Duration = Duration::from_secs(120);

/// The offset from each node's clock to that of the first.
pub(super) struct LinkClocks(Vec<ClockOffset>);

impl LinkClocks {
    /// Compares the clocks over the linked transport. Where that is not possible, the offset from the start of
    /// the nodes stays, with its larger error.
    pub(super) fn measure(group: &mut NodeGroup) -> Result<Self, Error> {
        let mut offsets = group.clocks().to_vec();
        if group.is_remote() && group.is_up_to_date() {
            for (peer, offset) in offsets.iter_mut().enumerate().skip(1) {
                *offset = exchange(group, peer)?.unwrap_or(*offset);
            }
        }
        Ok(Self(offsets))
    }

    pub(super) fn offset_ns(&self, node: NodeId) -> i64 {
        self.0.get(node).map_or(0, |clock| clock.offset_ns)
    }

    /// Returns the most by which a delay between any two nodes was wrong until a later comparison, in microseconds.
    pub(super) fn error_until(&self, later: &Self) -> f64 {
        // The true offset has drifted from near the first result to near the second.
        let error = |(before, after): (&ClockOffset, &ClockOffset)| {
            before.error_ns.max(after.error_ns + after.offset_ns.abs_diff(before.offset_ns))
        };
        let mut errors: Vec<u64> = self.0.iter().zip(&later.0).map(error).collect();
        errors.sort_unstable();
        Duration::from_nanos(errors.iter().rev().take(2).sum()).as_secs_f64() * 1e6
    }
}

fn exchange(group: &mut NodeGroup, peer: NodeId) -> Result<Option<ClockOffset>, Error> {
    let result = |answer| match answer {
        NodeAnswer::ClocksCompared(offset) => Some(offset),
        _ => None,
    };
    group.order(peer, &NodeOrder::CompareClocks(ClockLoad { role: PairRole::Answers, peer: 0 }))?;
    group.order(0, &NodeOrder::CompareClocks(ClockLoad { role: PairRole::Asks, peer }))?;
    let offset = group.answer(0, ANSWER_LIMIT, result)?;
    group.order(peer, &NodeOrder::Stop)?;
    group.answer(peer, ANSWER_LIMIT, result)?;
    Ok(offset)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_has_the_two_worst_clocks_and_their_drift() {
        let clocks = |all: [(i64, u64); 4]| {
            LinkClocks(all.map(|(offset_ns, error_ns)| ClockOffset { offset_ns, error_ns }).into())
        };
        let before = clocks([(0, 0), (500_000, 2000), (-7000, 3000), (0, 1000)]);
        let after = clocks([(0, 0), (490_000, 2000), (-7000, 1000), (0, 1000)]);
        assert!((before.error_until(&after) - 15.0).abs() < 1e-9);
    }
}

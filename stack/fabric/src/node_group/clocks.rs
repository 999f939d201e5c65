//! Compares the clocks of the nodes, through the channel for orders.

use super::{NodeGroup, ORDER_LIMIT};
use crate::load::ClockOffset;
use crate::measure;
use crate::order::{NodeAnswer, NodeOrder};
use crate::transport::{Error, NodeId};

/// The number of times that clocks are compared. The fastest exchange counts.
const CLOCK_SAMPLES: usize = 20;

impl NodeGroup {
    /// Returns the offset from a node's clock to that of the first node, in nanoseconds.
    #[must_use]
    pub fn clock(&self, node: NodeId) -> i64 {
        self.clocks.get(node).map_or(0, |clock| clock.offset_ns)
    }

    /// Returns the offset of each node, as it was found at the start through the channel for orders.
    pub(crate) fn clocks(&self) -> &[ClockOffset] {
        &self.clocks
    }

    /// Returns the time by the first node's clock, in nanoseconds.
    #[must_use]
    pub fn now(&self) -> u64 {
        measure::now().saturating_add_signed(self.local_offset_ns)
    }

    /// Returns the largest possible difference between the clocks, in nanoseconds. It is 0 on one machine.
    #[must_use]
    pub fn clock_error(&self) -> u64 {
        self.clocks.iter().map(|clock| clock.error_ns).max().unwrap_or_default()
    }

    /// Compares each node's clock with that of the first, using the fastest of several round trips.
    pub(super) fn compare_clocks(&mut self) -> Result<(), Error> {
        let mut samples = Vec::new();
        for node in 0..self.count() {
            samples.push(self.sample_clock(node)?);
        }
        let first = samples.first().copied().unwrap_or_default();
        self.local_offset_ns = -first.offset_ns;
        self.clocks = samples
            .iter()
            .map(|sample| ClockOffset {
                offset_ns: sample.offset_ns - first.offset_ns,
                error_ns: sample.error_ns + first.error_ns,
            })
            .collect();
        // The first node's clock is the reference, so it has no error.
        if let Some(reference) = self.clocks.first_mut() {
            *reference = ClockOffset::default();
        }
        Ok(())
    }

    /// Asks a node for its time several times, and returns the offset to this machine's clock by the fastest exchange.
    fn sample_clock(&mut self, node: NodeId) -> Result<ClockOffset, Error> {
        let mut offsets = Vec::new();
        for _ in 0..CLOCK_SAMPLES {
            let asked_at = measure::now();
            self.order(node, &NodeOrder::Clock)?;
            let node_time = self.answer(node, ORDER_LIMIT, |answer| match answer {
                NodeAnswer::Clock(time) => Some(time),
                _ => None,
            })?;
            offsets.push(ClockOffset::from_exchange(asked_at, node_time, measure::now()));
        }
        Ok(offsets.into_iter().min_by_key(|offset| offset.error_ns).unwrap_or_default())
    }
}

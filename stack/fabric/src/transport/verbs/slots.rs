//! Tracks the free slots of registered memory, and the unfinished work requests of a queue pair. None of this
//! needs a device.

use std::collections::VecDeque;

/// A pool of reference-counted send slots. One slot may be in flight to several nodes.
#[derive(Debug)]
pub(super) struct SlotPool {
    free: Vec<usize>,
    uses: Vec<u32>,
}

impl SlotPool {
    pub(super) fn new(slots: usize) -> Self {
        Self { free: (0..slots).rev().collect(), uses: vec![0; slots] }
    }

    /// Takes a free slot. The most recently freed one comes first, because it may still be in the cache.
    pub(super) fn take(&mut self) -> Option<usize> {
        let slot = self.free.pop()?;
        self.hold(slot);
        Some(slot)
    }

    /// Adds a reference to a slot.
    pub(super) fn hold(&mut self, slot: usize) {
        if let Some(uses) = self.uses.get_mut(slot) {
            *uses += 1;
        }
    }

    /// Drops a reference to a slot, which is free when none is left.
    pub(super) fn release(&mut self, slot: usize) {
        let Some(uses @ 1..) = self.uses.get_mut(slot) else {
            debug_assert!(false, "buffer {slot} was not in use");
            return;
        };
        *uses -= 1;
        if *uses == 0 {
            self.free.push(slot);
        }
    }
}

/// The most bytes that are sent without asking for a completion. Otherwise slow devices would seem to be
/// stalled.
const UNSIGNALED_BYTES_MAX: usize = 256 << 10;

/// The unfinished send requests of one queue pair, oldest first.
///
/// Only some of them ask for a completion. It also covers those before it, because a queue pair keeps their
/// order.
#[derive(Debug)]
pub(super) struct PendingRequests {
    /// The slots that they send from.
    pending: VecDeque<usize>,
    /// The number of the oldest.
    first: u64,
    depth: usize,
    /// The interval, in requests, at which one asks for a completion.
    signal_interval: usize,
    /// The number of requests since the last one that has asked for a completion.
    unsignaled: usize,
}

impl PendingRequests {
    /// Creates an empty queue. It asks for at least four completions per full queue, and for one per
    /// [`UNSIGNALED_BYTES_MAX`] bytes of the longest messages.
    pub(super) fn new(depth: usize, message: usize) -> Self {
        let signal_interval = (depth / 4).min(UNSIGNALED_BYTES_MAX / message.max(1)).max(1);
        Self { pending: VecDeque::with_capacity(depth), first: 0, depth, signal_interval, unsignaled: 0 }
    }

    pub(super) fn has_room(&self) -> bool {
        self.pending.len() < self.depth
    }

    pub(super) fn is_half_full(&self) -> bool {
        self.pending.len() * 2 >= self.depth
    }

    /// Returns the number of the next request, and whether it must ask for a completion.
    pub(super) fn next(&self) -> (u64, bool) {
        (self.first + self.pending.len() as u64, self.unsignaled + 1 >= self.signal_interval)
    }

    /// Adds the request that [`PendingRequests::next`] has described.
    pub(super) fn push(&mut self, slot: usize) {
        let (_, is_signaled) = self.next();
        self.pending.push_back(slot);
        self.unsignaled = if is_signaled { 0 } else { self.unsignaled + 1 };
    }

    /// Completes the request with this number and those before it, and releases their slots.
    pub(super) fn complete(&mut self, number: u64, pool: &mut SlotPool) {
        while self.first <= number {
            let Some(slot) = self.pending.pop_front() else { return };
            self.first += 1;
            pool.release(slot);
        }
    }

    /// Releases all slots, because the queue pair is destroyed.
    pub(super) fn abandon(&mut self, pool: &mut SlotPool) {
        self.complete(u64::MAX, pool);
    }
}

/// Packs an index and a number into the 64-bit identifier that the device returns with a completion.
pub(super) fn ticket(index: usize, number: u64) -> u64 {
    ((index as u64) << NUMBER_BITS) | (number & NUMBER_MASK)
}

/// Unpacks the result of [`ticket`].
pub(super) fn split_ticket(ticket: u64) -> (usize, u64) {
    (usize::try_from(ticket >> NUMBER_BITS).unwrap_or(usize::MAX), ticket & NUMBER_MASK)
}

/// The bits of the number, which last for a year at 8 million messages a second.
const NUMBER_BITS: u32 = 48;
const NUMBER_MASK: u64 = (1 << NUMBER_BITS) - 1;

/// Returns how many messages of this size fit a budget, within bounds.
pub(super) fn depth(message: usize, budget: usize, min: usize, max: usize) -> usize {
    (budget / message.max(1)).clamp(min, max)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_piece_is_free_when_the_last_has_given_it_back() {
        let mut pool = SlotPool::new(1);
        let slot = pool.take().unwrap();
        pool.hold(slot);
        assert_eq!(pool.take(), None);
        pool.release(slot);
        assert_eq!(pool.take(), None);
        pool.release(slot);
        assert_eq!(pool.take(), Some(slot));
    }

    #[test]
    fn one_report_covers_those_before_it() {
        let mut pool = SlotPool::new(8);
        let mut orders = PendingRequests::new(8, 64);
        let mut reports = Vec::new();
        while orders.has_room() {
            let (number, reporting) = orders.next();
            if reporting {
                reports.push(number);
            }
            orders.push(pool.take().unwrap());
        }
        assert_eq!(reports, [1, 3, 5, 7]);
        assert_eq!(pool.take(), None);
        orders.complete(3, &mut pool);
        assert_eq!(orders.next().0, 8);
        assert_eq!(std::iter::from_fn(|| pool.take()).count(), 4);
        // It completes twice, as when several requests are flushed.
        orders.complete(3, &mut pool);
        assert_eq!(pool.take(), None);
    }

    #[test]
    fn a_ticket_holds_both() {
        for (index, number) in [(0, 0), (7, 1), (65_535, NUMBER_MASK)] {
            assert_eq!(split_ticket(ticket(index, number)), (index, number));
        }
    }

    #[test]
    fn long_messages_have_fewer_buffers() {
        assert_eq!(depth(64, 4 << 20, 16, 128), 128);
        assert_eq!(depth(65_536, 4 << 20, 16, 128), 64);
        assert_eq!(depth(1 << 20, 4 << 20, 16, 128), 16);
    }

    proptest! {
        /// A full queue always has a request that asks for a completion, so waiting ends, and no slot is
        /// lost.
        #[test]
        fn there_is_an_end_to_waiting(depth in 1usize..40, message: usize, steps in proptest::collection::vec(any::<bool>(), 0..400)) {
            let mut pool = SlotPool::new(depth + 1);
            let mut orders = PendingRequests::new(depth, message);
            let mut reporting: VecDeque<u64> = VecDeque::new();
            for sends in steps {
                if sends && orders.has_room() {
                    let (number, reports) = orders.next();
                    reporting.extend(reports.then_some(number));
                    let slot = pool.take();
                    prop_assert!(slot.is_some());
                    orders.push(slot.unwrap());
                } else if let Some(number) = reporting.pop_front() {
                    orders.complete(number, &mut pool);
                }
                prop_assert!(orders.has_room() || !reporting.is_empty());
            }
            orders.abandon(&mut pool);
            prop_assert_eq!(std::iter::from_fn(|| pool.take()).count(), depth + 1);
        }
    }
}

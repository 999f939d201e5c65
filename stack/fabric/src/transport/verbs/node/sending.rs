//! Sends messages: turns them into work requests, batches these, and posts them to the device.
//!
//! A message is copied once into a slot of registered memory, however many nodes get it. The slot has a
//! reference count. `queue_for_all` holds one reference while it makes the work requests, and each work request
//! holds another until it completes or is abandoned. The slot is free again when all of them are released.

use std::time::{Duration, Instant};

use super::super::QueuePairService;
use super::super::queue_pair::{DatagramTarget, SendOperation, SendRequest};
use super::super::slots::ticket;
use super::{MTU_MAX, NodeRoute, QueuePairEnd, VerbsTransport};
use crate::transport::{Destination, Error, NodeId, WaitMode, check_length};

/// How long to wait for a full queue in which nothing completes. After that, messages to that node are
/// dropped until it accepts some again, because a stopped node must not stop the others.
const STALL_LIMIT: Duration = Duration::from_millis(500);
/// The most messages of a burst that are posted together.
pub(super) const BATCH_MAX: usize = 16;

/// A work request that has not been posted yet.
pub(super) struct PendingSend {
    /// The index of its queue pair in `VerbsResources::ends`.
    pub(super) end_index: usize,
    /// The receiver.
    node: NodeId,
    /// Its number among the work requests of that queue pair.
    number: u64,
    /// Whether the device reports its completion.
    is_signaled: bool,
    /// The slot that holds the message.
    slot: usize,
    bytes: usize,
}

impl VerbsTransport {
    /// Waits until a queue pair has room for a work request. Returns false if it is down, or has stayed full for
    /// [`STALL_LIMIT`].
    fn make_room(&mut self, index: usize) -> Result<bool, Error> {
        if self.resources.ends.get(index).is_some_and(|end| end.pending.is_half_full()) {
            self.poll_sends()?;
        }
        let Some(end) = self.resources.ends.get(index).filter(|end| end.is_up()) else { return Ok(false) };
        if end.pending.has_room() {
            return Ok(true);
        }
        if end.is_stalled {
            return Ok(false);
        }
        // Only posted work requests can complete.
        self.post();
        let deadline = Instant::now() + STALL_LIMIT;
        loop {
            // The queue is armed first and polled afterwards, so a completion in between causes an event.
            if self.resources.waiting == WaitMode::Events {
                self.take_events();
                self.resources.send_completions.arm()?;
                self.resources.receive_completions.arm()?;
            }
            self.poll_sends()?;
            // The other node may be waiting for our receive buffers in the same way, so they are emptied meanwhile.
            self.poll_receives()?;
            self.copy_out()?;
            let Some(end) = self.resources.ends.get(index).filter(|end| end.is_up()) else {
                return Ok(false);
            };
            if end.pending.has_room() {
                return Ok(true);
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                if let Some(end) = self.resources.ends.get_mut(index) {
                    end.is_stalled = true;
                }
                return Ok(false);
            }
            match self.resources.waiting {
                WaitMode::Events => drop(self.sleep(&[], left)?),
                // With a software device the kernel does the sending, and may need this processor.
                WaitMode::Polled => std::thread::yield_now(),
            }
        }
    }

    /// Makes a work request of a message. [`post`](Self::post) posts it with others for the same queue pair.
    ///
    /// `shared_slot` is `None` at first. The first call that has room for the message takes a slot, copies the
    /// message into it, and stores it there for the other receivers. The caller must release that slot once.
    fn queue_for(
        &mut self,
        node: NodeId,
        message: &[u8],
        shared_slot: &mut Option<usize>,
    ) -> Result<(), Error> {
        let Some(Some(NodeRoute { end_index: index, .. })) = self.resources.routes.get(node) else {
            return Err(Error::Unfit(format!("there is no other node {node}")));
        };
        let index = *index;
        // A batch is for one queue pair only.
        if self.unposted.first().is_some_and(|first| first.end_index != index) {
            self.post();
        }
        if !self.make_room(index)? {
            self.refused += 1;
            return Ok(());
        }
        if shared_slot.is_none() {
            // Taking the slot makes the caller's reference.
            *shared_slot = self.pool.take();
            if let Some(slot) = *shared_slot {
                self.resources.outgoing.write(slot, message);
            }
        }
        let (Some(slot), Some(end)) = (*shared_slot, self.resources.ends.get_mut(index)) else {
            self.refused += 1;
            return Ok(());
        };
        let (number, is_signaled) = end.pending.next();
        // This is the work request's reference, which `end.pending` releases.
        self.pool.hold(slot);
        end.pending.push(slot);
        self.unposted.push(PendingSend {
            end_index: index,
            node,
            number,
            is_signaled,
            slot,
            bytes: message.len(),
        });
        Ok(())
    }

    /// Posts the batched work requests. If the device refuses one, its slot is freed when a later one
    /// completes or its queue pair is destroyed.
    pub(super) fn post(&mut self) {
        let Some(index) = self.unposted.first().map(|first| first.end_index) else { return };
        let resources = &self.resources;
        let Some(QueuePairEnd { pair: Some(pair), .. }) = resources.ends.get(index) else {
            self.refused += self.unposted.drain(..).count() as u64;
            return;
        };
        let sender = u32::try_from(resources.own).unwrap_or(u32::MAX);
        let messages = self.unposted.iter().map(|request| {
            let PendingSend { node, number, is_signaled, slot, bytes, .. } = *request;
            let address_handle =
                resources.routes.get(node).and_then(|route| route.as_ref()?.address_handle.as_ref());
            SendRequest {
                ticket: ticket(index, number),
                element: resources.outgoing.element(slot, bytes),
                inline: bytes <= pair.inline,
                is_signaled,
                operation: address_handle.map_or(SendOperation::Message, |address_handle| {
                    SendOperation::Datagram(DatagramTarget { address_handle, key: resources.key, sender })
                }),
            }
        });
        let (taken, result) = pair.post_messages(messages);
        let untaken = self.unposted.drain(..).skip(taken).count();
        self.refused += untaken as u64;
        // The queue pair has failed since it was last checked. For a connection, a completion will report that.
        // One for datagrams is marked as failed here, so that `restart_datagrams` resets it after a pause.
        if let Err(error) = result {
            tracing::warn!(untaken, %error, "the device did not accept the messages");
            if let Some(end) = self.resources.ends.get_mut(index)
                && self.resources.service == QueuePairService::Datagram
            {
                end.failed_at.get_or_insert_with(Instant::now);
            }
        }
    }

    /// Makes a work request for each receiver of a message.
    pub(super) fn queue_for_all(&mut self, to: Destination, message: &[u8]) -> Result<(), Error> {
        check_length(message, self.resources.limit)?;
        // The answer to a long message will take long, so polling for it yields the processor from the start.
        self.yields_at_once = message.len() > MTU_MAX;
        if self.resources.service == QueuePairService::Datagram {
            self.restart_datagrams()?;
        }
        let mut shared_slot = None;
        let nodes = match to {
            Destination::Node(node) => node..node.saturating_add(1),
            Destination::Others => 0..self.resources.routes.len(),
        };
        let own = self.resources.own;
        let is_receiver = |node: &NodeId| to != Destination::Others || *node != own;
        let result =
            nodes.filter(is_receiver).try_for_each(|node| self.queue_for(node, message, &mut shared_slot));
        // Our own reference has kept the slot from being freed by a completion between two receivers. From now
        // on, only the work requests hold it.
        if let Some(slot) = shared_slot {
            self.pool.release(slot);
        }
        result
    }
}

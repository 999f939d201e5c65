//! The transport over verbs, which receives on a node's queue pairs and recovers those that fail.
//!
//! An "end" is one queue pair with its state. There is one for each other node with connections, and one for
//! all nodes with datagrams. Each work request has a ticket, which its completion repeats. The ticket holds the
//! index of the end, and either the slot of a receive buffer or the number of a send.

mod relinking;
mod sending;

use std::collections::VecDeque;
use std::os::fd::BorrowedFd;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sending::{BATCH_MAX, PendingSend};

use super::QueuePairService;
use super::address::VerbsAddress;
use super::buffers::RegisteredMemory;
use super::completion::{CompletionChannel, CompletionQueue, WorkCompletion, describe_status};
use super::device::{ProtectionDomain, SelectedPort};
use super::grh::{GRH, message_length};
use super::hardware_counters::HardwareCounters;
use super::queue_pair::{AddressHandle, QueueDepths, QueuePair};
use super::relink::RelinkHandshake;
use super::side_channel::SideChannel;
use super::slots::{PendingRequests, SlotPool, split_ticket, ticket};
use crate::transport::{
    DeliveryGuarantees, Destination, Error, NodeId, ReceivedMessage, Transport, TransportCounters,
    TransportLimits, WaitMode, wait,
};

/// The pause before a failed queue pair for datagrams is tried again.
const RESTART_DELAY: Duration = Duration::from_millis(100);
/// The number of receives after which the send completions are checked, which is how a lost node is noticed.
const RECEIVES_PER_MAINTENANCE: u32 = 64;
/// The number of polls after which the clock is read. A poll takes only some nanoseconds.
const POLLS_PER_CLOCK_READ: u32 = 2048;
/// The greatest MTU of verbs, in bytes. A longer message is many packets, with which the kernel of a software device is busy for a while.
const MTU_MAX: usize = 4096;
/// The most bytes of received messages that are copied aside while a full send queue is waited for. Without
/// that, two nodes that flood each other would both wait.
const COPIED_BYTES_MAX: usize = 8 << 20;

/// A queue pair with its pending work requests.
pub(super) struct QueuePairEnd {
    /// `None` while the node is lost.
    pair: Option<QueuePair>,
    /// The node at the other end, if it is a connection.
    node: NodeId,
    /// The state of the connection.
    relink: Option<RelinkHandshake>,
    pending: PendingRequests,
    /// Whether its queue was full for the time `STALL_LIMIT`, and nothing has completed since.
    is_stalled: bool,
    /// When a queue pair for datagrams failed. It is restarted [`RESTART_DELAY`] later.
    failed_at: Option<Instant>,
}

impl QueuePairEnd {
    pub(super) fn new(
        pair: QueuePair,
        node: NodeId,
        relink: Option<RelinkHandshake>,
        pending: PendingRequests,
    ) -> Self {
        Self { pair: Some(pair), node, relink, pending, is_stalled: false, failed_at: None }
    }

    /// Returns whether messages can be sent.
    fn is_up(&self) -> bool {
        self.pair.is_some()
            && self.failed_at.is_none()
            && self.relink.as_ref().is_none_or(RelinkHandshake::is_up)
    }
}

/// The queue pair, and for datagrams the address handle, by which a node is reached.
pub(super) struct NodeRoute {
    /// The index of the queue pair in [`VerbsResources::ends`].
    pub(super) end_index: usize,
    pub(super) address_handle: Option<AddressHandle>,
}

/// A message that has arrived and has not been read yet.
struct ArrivedMessage {
    from: NodeId,
    bytes: usize,
    at: MessageStorage,
}

/// The place that holds the bytes of an arrived message.
enum MessageStorage {
    /// A receive buffer of this queue pair.
    Buffer { end_index: usize, slot: usize },
    /// A copy that `copy_out` has made to free the receive buffer.
    Kept(Vec<u8>),
}

/// The settings and the objects of libibverbs that the transport consists of.
pub(super) struct VerbsResources {
    pub(super) service: QueuePairService,
    pub(super) waiting: WaitMode,
    pub(super) own: NodeId,
    pub(super) port: SelectedPort,
    /// The queue key that datagrams carry.
    pub(super) key: u32,
    /// The sequence number of this node's first packet.
    pub(super) packet: u32,
    /// The longest message that the buffers of all nodes hold, in bytes.
    pub(super) limit: usize,
    /// The lowest MTU of all nodes, in bytes.
    pub(super) piece: usize,
    pub(super) depths: QueueDepths,
    // The remaining fields are dropped in this order: the work requests first, and then what they name.
    pub(super) ends: Vec<QueuePairEnd>,
    pub(super) routes: Vec<Option<NodeRoute>>,
    pub(super) outgoing: RegisteredMemory,
    pub(super) incoming: RegisteredMemory,
    pub(super) send_completions: Arc<CompletionQueue>,
    pub(super) receive_completions: Arc<CompletionQueue>,
    pub(super) channel: Arc<CompletionChannel>,
    pub(super) counters: HardwareCounters,
    pub(super) nodes: Vec<VerbsAddress>,
    pub(super) side_channel: Option<SideChannel>,
    pub(super) domain: Arc<ProtectionDomain>,
}

/// A node's linked end of a transport over verbs.
pub(crate) struct VerbsTransport {
    resources: VerbsResources,
    pool: SlotPool,
    /// The work requests that are not posted yet, all for one queue pair.
    unposted: Vec<PendingSend>,
    /// Whether there may be events to take.
    is_woken: bool,
    /// The messages that have arrived and have not been read yet, oldest first.
    ready: VecDeque<ArrivedMessage>,
    /// The total size of those that are [`MessageStorage::Kept`].
    kept_bytes: usize,
    receive_count: u32,
    /// Whether polling yields the processor at once, because the next message will take long and its sender
    /// may need this processor. That is so if nothing was sent since the last receive, or if the last message
    /// was longer than [`MTU_MAX`], as its answer may be.
    yields_at_once: bool,
    refused: u64,
    /// The number of messages that came from none of our nodes.
    strangers: u64,
    reconnects: u64,
}

impl VerbsTransport {
    pub(super) fn new(resources: VerbsResources) -> Self {
        let slots = resources.depths.send * resources.ends.len() + 1;
        Self {
            resources,
            pool: SlotPool::new(slots),
            unposted: Vec::new(),
            is_woken: false,
            ready: VecDeque::new(),
            kept_bytes: 0,
            receive_count: 0,
            yields_at_once: false,
            refused: 0,
            strangers: 0,
            reconnects: 0,
        }
    }

    /// Makes the queue pairs ready, each with its buffers.
    pub(super) fn start(&mut self) -> Result<(), Error> {
        for index in 0..self.resources.ends.len() {
            match self.resources.service {
                QueuePairService::Datagram => self.start_datagrams(index)?,
                QueuePairService::Connected => self.start_connection(index)?,
            }
        }
        Ok(())
    }

    /// Makes a queue pair for datagrams ready to send and receive.
    fn start_datagrams(&self, index: usize) -> Result<(), Error> {
        let Some(QueuePairEnd { pair: Some(pair), .. }) = self.resources.ends.get(index) else {
            return Ok(());
        };
        pair.initialise(&self.resources.port, self.resources.key)?;
        self.post_buffers(index)?;
        pair.receive_from(&self.resources.port, None)?;
        pair.send_from(self.resources.packet)
    }

    /// Posts all buffers of a queue pair, except those that hold unread messages.
    fn post_buffers(&self, end_index: usize) -> Result<(), Error> {
        let held: Vec<_> = self
            .ready
            .iter()
            .filter_map(|arrived| match arrived.at {
                MessageStorage::Buffer { slot, .. } => Some(slot),
                MessageStorage::Kept(_) => None,
            })
            .collect();
        let depth = self.resources.depths.receive;
        // Each queue pair owns `depth` consecutive slots.
        (end_index * depth..(end_index + 1) * depth)
            .filter(|slot| !held.contains(slot))
            .try_for_each(|slot| self.post_buffer(end_index, slot))
    }

    /// Posts one receive buffer, unless its queue pair is down. That one gets all its buffers when it starts again.
    fn post_buffer(&self, end_index: usize, slot: usize) -> Result<(), Error> {
        let Some(QueuePairEnd { pair: Some(pair), failed_at: None, .. }) = self.resources.ends.get(end_index)
        else {
            return Ok(());
        };
        let header = if self.resources.service == QueuePairService::Datagram { GRH } else { 0 };
        let element = self.resources.incoming.element(slot, self.resources.limit + header);
        pair.post_buffer(ticket(end_index, slot as u64), element)
    }

    /// Polls the receive completions without waiting, and returns their number.
    fn poll_receives(&mut self) -> Result<usize, Error> {
        let mut failures = Vec::new();
        let mut strangers = Vec::new();
        let resources = &self.resources;
        let ready = &mut self.ready;
        let count = resources.receive_completions.poll(|completion| {
            let (end_index, slot) = split_ticket(completion.ticket);
            let slot = usize::try_from(slot).unwrap_or(usize::MAX);
            if completion.status != 0 {
                failures.push((end_index, completion.status));
            } else if let Some((from, bytes)) = resources.sender(end_index, &completion) {
                ready.push_back(ArrivedMessage {
                    from,
                    bytes,
                    at: MessageStorage::Buffer { end_index, slot },
                });
            } else {
                strangers.push((end_index, slot));
            }
        })?;
        for (end_index, slot) in strangers {
            self.strangers += 1;
            self.post_buffer(end_index, slot)?;
        }
        failures.into_iter().try_for_each(|(index, status)| self.handle_failure(index, status))?;
        Ok(count)
    }

    /// Polls the send completions without waiting.
    fn poll_sends(&mut self) -> Result<(), Error> {
        let mut failures = Vec::new();
        loop {
            let ends = &mut self.resources.ends;
            let pool = &mut self.pool;
            let count = self.resources.send_completions.poll(|completion| {
                let (index, number) = split_ticket(completion.ticket);
                let Some(end) = ends.get_mut(index) else { return };
                end.pending.complete(number, pool);
                end.is_stalled = false;
                if completion.status != 0 {
                    failures.push((index, completion.status));
                }
            })?;
            if count == 0 {
                break;
            }
        }
        failures.into_iter().try_for_each(|(index, status)| self.handle_failure(index, status))
    }

    /// Handles a queue pair that is in error. A connection is made again, and datagrams are tried again after
    /// a pause.
    fn handle_failure(&mut self, index: usize, status: u32) -> Result<(), Error> {
        let Some(end) = self.resources.ends.get_mut(index) else { return Ok(()) };
        match self.resources.service {
            QueuePairService::Connected => {
                if end.pair.is_none() {
                    return Ok(());
                }
                tracing::warn!(node = end.node, status, "a node is lost: {}", describe_status(status));
                if let Some(relink) = &mut end.relink {
                    relink.note_failure();
                }
                self.destroy_pair(index)?;
            }
            QueuePairService::Datagram if end.failed_at.is_none() => {
                tracing::warn!(status, "datagrams cannot be sent or received: {}", describe_status(status));
                end.failed_at = Some(Instant::now());
            }
            QueuePairService::Datagram => {}
        }
        Ok(())
    }

    /// Gives up the pending work requests of a queue pair.
    fn abandon(&mut self, index: usize) {
        let before = self.unposted.len();
        self.unposted.retain(|request| request.end_index != index);
        self.refused += (before - self.unposted.len()) as u64;
        if let Some(end) = self.resources.ends.get_mut(index) {
            end.pending.abandon(&mut self.pool);
        }
    }

    /// Restarts a queue pair for datagrams that failed a while ago.
    fn restart_datagrams(&mut self) -> Result<(), Error> {
        let due =
            |end: &QueuePairEnd| end.failed_at.is_some_and(|failed_at| failed_at.elapsed() >= RESTART_DELAY);
        let Some(index) = self.resources.ends.iter().position(due) else { return Ok(()) };
        let Some(QueuePairEnd { pair: Some(pair), .. }) = self.resources.ends.get(index) else {
            return Ok(());
        };
        pair.reset()?;
        // Old completions must be drained, or they would be mistaken for those of new work requests.
        while self.resources.send_completions.poll(|_| {})? > 0 {}
        let resources = &self.resources;
        let ready = &mut self.ready;
        let mut keep_arrived = |completion: WorkCompletion| {
            let (end_index, slot) = split_ticket(completion.ticket);
            if completion.status == 0
                && let Some((from, bytes)) = resources.sender(end_index, &completion)
            {
                let slot = usize::try_from(slot).unwrap_or(usize::MAX);
                ready.push_back(ArrivedMessage {
                    from,
                    bytes,
                    at: MessageStorage::Buffer { end_index, slot },
                });
            }
        };
        while resources.receive_completions.poll(&mut keep_arrived)? > 0 {}
        self.abandon(index);
        if let Some(end) = self.resources.ends.get_mut(index) {
            (end.failed_at, end.is_stalled) = (None, false);
        }
        self.reconnects += 1;
        self.start_datagrams(index)
    }

    /// Copies arrived messages out of the receive buffers, so that further ones find room.
    fn copy_out(&mut self) -> Result<(), Error> {
        let mut free = Vec::new();
        for arrived in &mut self.ready {
            let MessageStorage::Buffer { end_index, slot } = arrived.at else { continue };
            if self.kept_bytes + arrived.bytes > COPIED_BYTES_MAX {
                break;
            }
            let mut kept = vec![0; arrived.bytes];
            self.resources.incoming.read(slot, self.resources.header(), arrived.bytes, &mut kept);
            self.kept_bytes += arrived.bytes;
            arrived.at = MessageStorage::Kept(kept);
            free.push((end_index, slot));
        }
        free.into_iter().try_for_each(|(end_index, slot)| self.post_buffer(end_index, slot))
    }

    /// Sleeps for at most `timeout`, and returns whether something woke it.
    fn sleep(&mut self, others: &[BorrowedFd<'_>], timeout: Duration) -> Result<bool, Error> {
        let is_woken = self.resources.channel.wait(others, timeout)?;
        self.is_woken |= is_woken;
        Ok(is_woken)
    }

    /// Takes the pending events. This is put off until the queue is armed again, so that a message is
    /// answered first.
    fn take_events(&mut self) {
        if self.is_woken {
            self.is_woken = false;
            self.resources
                .channel
                .take_all(&[&self.resources.receive_completions, &self.resources.send_completions]);
        }
    }

    /// Takes the next message that has already arrived.
    fn take_arrived(&mut self, buffer: &mut [u8]) -> Result<Option<ReceivedMessage>, Error> {
        let Some(ArrivedMessage { from, bytes, at }) = self.ready.pop_front() else { return Ok(None) };
        let bytes = match at {
            MessageStorage::Buffer { end_index, slot } => {
                let bytes = self.resources.incoming.read(slot, self.resources.header(), bytes, buffer);
                self.post_buffer(end_index, slot)?;
                bytes
            }
            MessageStorage::Kept(message) => {
                self.kept_bytes = self.kept_bytes.saturating_sub(message.len());
                let bytes = message.len().min(buffer.len());
                for (into, from) in buffer.iter_mut().zip(&message) {
                    *into = *from;
                }
                bytes
            }
        };
        Ok(Some(ReceivedMessage { from, bytes }))
    }

    /// Receives a message without waiting.
    pub(crate) fn try_receive(&mut self, buffer: &mut [u8]) -> Result<Option<ReceivedMessage>, Error> {
        if self.ready.is_empty() {
            self.poll_receives()?;
        }
        self.take_arrived(buffer)
    }

    /// Sleeps until a message may have arrived, another descriptor is readable, or `timeout` is over.
    /// Returns false on a timeout.
    pub(crate) fn sleep_with(&mut self, others: &[BorrowedFd<'_>], timeout: Duration) -> Result<bool, Error> {
        self.maintain()?;
        self.take_events();
        if self.resources.receive_completions.arm()? {
            // Completions from before the arming cause no event.
            self.poll_receives()?;
        }
        if self.ready.is_empty() { self.sleep(others, timeout) } else { Ok(true) }
    }

    /// Does the periodic work: notices lost nodes, and retries failed queue pairs.
    fn maintain(&mut self) -> Result<(), Error> {
        self.poll_sends()?;
        self.restart_datagrams()?;
        self.relink()
    }

    /// Waits for the next message.
    fn await_next(&mut self, buffer: &mut [u8], timeout: Duration) -> Result<Option<ReceivedMessage>, Error> {
        if self.resources.waiting == WaitMode::Events {
            return self.receive_by_events(buffer, timeout);
        }
        let yield_after = if self.yields_at_once { Duration::ZERO } else { wait::YIELD_AFTER };
        let received = wait::polled(timeout, POLLS_PER_CLOCK_READ, yield_after, || self.try_receive(buffer))?;
        if received.is_none() {
            self.maintain()?;
            self.resources.channel.check_device()?;
        }
        Ok(received)
    }

    fn receive_by_events(
        &mut self,
        buffer: &mut [u8],
        timeout: Duration,
    ) -> Result<Option<ReceivedMessage>, Error> {
        // Reading the clock takes a system call on some machines, so it is read only after a wake-up without
        // a message.
        let mut left = timeout;
        let mut deadline = None;
        loop {
            let may_have_come = self.sleep_with(&[], left)?;
            if let Some(received) = self.try_receive(buffer)? {
                return Ok(Some(received));
            }
            let now = Instant::now();
            let deadline = *deadline.get_or_insert(now + timeout);
            if !may_have_come || now >= deadline {
                return Ok(None);
            }
            left = deadline.saturating_duration_since(now);
        }
    }
}

impl VerbsResources {
    /// Returns the number of bytes that precede a message in a receive buffer.
    fn header(&self) -> usize {
        if self.service == QueuePairService::Datagram { GRH } else { 0 }
    }

    /// Returns the sender and the length of a received message, or `None` if it is from none of our nodes.
    fn sender(&self, end_index: usize, completion: &WorkCompletion) -> Option<(NodeId, usize)> {
        match self.service {
            QueuePairService::Connected => self.ends.get(end_index).map(|end| (end.node, completion.bytes)),
            QueuePairService::Datagram => {
                // The immediate data names the node, and the datagram must come from that node's queue pair.
                let from = usize::try_from(completion.immediate?).ok()?;
                let address_handle = self.routes.get(from)?.as_ref()?.address_handle.as_ref()?;
                if address_handle.queue != completion.sender {
                    return None;
                }
                Some((from, message_length(completion.bytes)?))
            }
        }
    }
}

impl Transport for VerbsTransport {
    fn send(&mut self, to: Destination, message: &[u8]) -> Result<(), Error> {
        let result = self.queue_for_all(to, message);
        self.post();
        result
    }

    fn send_burst(&mut self, to: NodeId, messages: &[&[u8]], _timeout: Duration) -> Result<(), Error> {
        /// A longer message is posted before the next one is copied.
        const LONG: usize = 4096;
        let result = messages.iter().try_for_each(|message| {
            self.queue_for_all(Destination::Node(to), message)?;
            if self.unposted.len() >= BATCH_MAX || message.len() > LONG {
                self.post();
            }
            Ok(())
        });
        self.post();
        result
    }

    fn receive(&mut self, buffer: &mut [u8], timeout: Duration) -> Result<Option<ReceivedMessage>, Error> {
        self.receive_count = self.receive_count.wrapping_add(1);
        if self.receive_count.is_multiple_of(RECEIVES_PER_MAINTENANCE) {
            self.maintain()?;
        }
        let received = match self.try_receive(buffer)? {
            Some(received) => Some(received),
            None => self.await_next(buffer, timeout)?,
        };
        // Sending resets this, so it stays set only while the node receives without answering.
        self.yields_at_once |= received.is_some();
        Ok(received)
    }

    fn limits(&self) -> TransportLimits {
        let inline = self.resources.ends.iter().filter_map(|end| Some(end.pair.as_ref()?.inline)).min();
        TransportLimits {
            message: self.resources.limit,
            piece: Some(self.resources.piece),
            inline: inline.unwrap_or(0),
        }
    }

    fn guarantees(&self) -> DeliveryGuarantees {
        let connected = self.resources.service == QueuePairService::Connected;
        DeliveryGuarantees { reliable: connected, ordered: connected, multicast: false }
    }

    fn counters(&self) -> TransportCounters {
        let of_port = TransportCounters::from(self.resources.counters.since());
        TransportCounters {
            are_port_retransmits_unknown: of_port.are_port_retransmits_unknown && self.guarantees().reliable,
            refused: self.refused,
            reconnects: self.reconnects,
            ..of_port
        }
    }
}

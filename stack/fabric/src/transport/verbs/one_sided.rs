//! Connected queue pairs between two nodes, each of which may write and read a buffer of the other. They measure
//! RDMA as perftest does, and carry no messages.

use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::address::VerbsAddress;
use super::buffers::{MemoryOrder, RegisteredMemory};
use super::completion::{CompletionChannel, CompletionQueue, describe_status};
use super::device::{self, ProtectionDomain, SelectedPort};
use super::hardware_counters::HardwareCounters;
use super::queue_pair::{QueueDepths, QueuePair, RemoteBuffer, SendOperation, SendRequest};
use super::{QueuePairService, RdmaEndpoint};
use crate::transport::{EndpointOptions, Error, TransportCounters, TransportLimits, WaitMode, wait};

/// The work requests that a queue pair holds for sending, which is perftest's default.
pub(crate) const SEND_DEPTH: usize = 128;
/// The receive buffers of a queue pair. They are all the same memory.
const RECEIVE_DEPTH: usize = 512;
/// The slot that a node sends from and that its peer reads.
const SOURCE: usize = 0;
/// The slot into which data arrives.
const TARGET: usize = 1;
/// The byte that fills the source.
const PATTERN: u8 = 0x5A;
/// The bit of a ticket that marks a receive. The other bits are the index of the queue pair.
const RECEIVED: u64 = 1 << 32;
/// The number of polls after which the clock is read.
const POLLS_PER_CLOCK_READ: u32 = 2048;
/// The longest message that is one packet.
const MTU_MAX: usize = 4096;

/// An operation on a connected queue pair.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum RdmaOperation {
    /// Sends a message into a buffer that the peer has posted.
    Send,
    /// Writes into the peer's memory.
    Write,
    /// Reads from the peer's memory.
    Read,
}

/// Everything that the peer needs. It lets the peer access the buffers, so it belongs in no report.
#[derive(Deserialize, Serialize)]
struct OneSidedAddress {
    /// A [`VerbsAddress`].
    pairs: String,
    source: RemoteBuffer,
    target: RemoteBuffer,
    /// The number of reads that its device has in flight on one queue pair.
    reads: u8,
}

/// A completion that the caller has to act on.
#[derive(Clone, Copy, Debug)]
pub(crate) enum OneSidedEvent {
    /// A batch on the queue pair with this index is done.
    Completed(usize),
    /// A message, or a write with a notification, has arrived.
    Arrived,
}

/// A node's end of the queue pairs.
pub(crate) struct OneSidedEnd {
    // The queue pairs are dropped before the memory that their work requests name.
    pairs: Vec<QueuePair>,
    memory: RegisteredMemory,
    completions: Arc<CompletionQueue>,
    channel: Arc<CompletionChannel>,
    domain: Arc<ProtectionDomain>,
    port: SelectedPort,
    counters: HardwareCounters,
    own: VerbsAddress,
    reads: u8,
    peer: Option<OneSidedAddress>,
    pub(crate) waiting: WaitMode,
}

impl OneSidedEnd {
    /// Creates the queue pairs, and buffers for one message.
    pub(crate) fn open(
        options: &EndpointOptions,
        queue_pairs: usize,
        order: MemoryOrder,
    ) -> Result<Self, Error> {
        let (context, port) = device::open(options)?;
        let reads =
            context.attributes().map_or(1, |limits| limits.max_qp_rd_atom.min(limits.max_qp_init_rd_atom));
        let domain = ProtectionDomain::new(&context)?;
        let channel = CompletionChannel::new(&context)?;
        let completions =
            CompletionQueue::new(&channel, (SEND_DEPTH + RECEIVE_DEPTH).saturating_mul(queue_pairs))?;
        let depths = QueueDepths { send: SEND_DEPTH, receive: RECEIVE_DEPTH };
        let pairs: Vec<QueuePair> = (0..queue_pairs)
            .map(|_| QueuePair::new(&domain, QueuePairService::Connected, [&completions; 2], depths))
            .collect::<Result<_, _>>()?;
        let bytes = options.message.max(1);
        let mut memory = RegisteredMemory::shared(&domain, 2, bytes, order)?;
        memory.write(SOURCE, &vec![PATTERN; bytes]);
        let own = VerbsAddress::new(
            QueuePairService::Connected,
            &port,
            bytes,
            pairs.iter().map(QueuePair::number).collect(),
        );
        let reads = u8::try_from(reads.max(1)).unwrap_or(u8::MAX);
        Ok(Self {
            pairs,
            memory,
            completions,
            channel,
            domain,
            counters: HardwareCounters::new(&context.name, port.number),
            port,
            own,
            reads,
            peer: None,
            waiting: options.waiting,
        })
    }

    /// Returns the address for the peer.
    pub(crate) fn address(&self) -> String {
        let (source, target) = (self.memory.remote(SOURCE), self.memory.remote(TARGET));
        let address = OneSidedAddress { pairs: self.own.to_string(), source, target, reads: self.reads };
        serde_json::to_string(&address).unwrap_or_default()
    }

    pub(crate) fn endpoint(&self) -> RdmaEndpoint {
        RdmaEndpoint::new(&self.domain.context.name, &self.port)
    }

    pub(crate) fn counters(&self) -> TransportCounters {
        self.counters.since().into()
    }

    pub(crate) fn queue_pairs(&self) -> usize {
        self.pairs.len()
    }

    /// Returns the size of a message.
    pub(crate) fn bytes(&self) -> usize {
        self.own.message
    }

    /// Connects each queue pair with that of the peer.
    pub(crate) fn connect(&mut self, address: &str) -> Result<TransportLimits, Error> {
        let peer: OneSidedAddress = serde_json::from_str(address).map_err(|error| {
            Error::Unfit(format!("the peer's address is not valid for RDMA write and read: {error}"))
        })?;
        let theirs: VerbsAddress = peer.pairs.parse()?;
        if (theirs.queues.len(), theirs.message) != (self.pairs.len(), self.bytes()) {
            return Err(Error::Unfit(String::from(
                "the peer's queue pairs or buffers do not match this node's",
            )));
        }
        self.own.check_reaches(&theirs)?;
        let reads = self.reads.min(peer.reads);
        for index in 0..self.pairs.len() {
            let Some(pair) = self.pairs.get_mut(index) else { break };
            pair.allow_remote_access(reads);
            pair.initialise(&self.port, 0)?;
            pair.receive_from(&self.port, theirs.queue_pair(index).map(|peer_pair| (&theirs, peer_pair)))?;
            pair.send_from(self.own.packet)?;
            (0..RECEIVE_DEPTH).try_for_each(|_| self.post_buffer(index))?;
        }
        self.peer = Some(peer);
        let inline = self.pairs.first().map_or(0, |pair| pair.inline);
        Ok(TransportLimits {
            message: self.bytes(),
            piece: usize::try_from(self.own.mtu.min(theirs.mtu)).ok(),
            inline,
        })
    }

    fn post_buffer(&self, index: usize) -> Result<(), Error> {
        let Some(pair) = self.pairs.get(index) else { return Ok(()) };
        pair.post_buffer(RECEIVED | index as u64, self.memory.element(TARGET, self.bytes()))
    }

    /// Posts a batch of operations on one queue pair. The last one completes with an event.
    pub(crate) fn post_batch(
        &self,
        index: usize,
        operation: RdmaOperation,
        count: usize,
    ) -> Result<(), Error> {
        let peer = self.peer()?;
        let operation = match operation {
            RdmaOperation::Send => SendOperation::Message,
            RdmaOperation::Write => SendOperation::Write(peer.target),
            RdmaOperation::Read => SendOperation::Read(peer.source),
        };
        self.post(index, operation, count, true)
    }

    /// Writes a message whose last byte is `mark`. A peer that sleeps is notified, and one that polls sees the
    /// mark. The peer must have answered the previous one.
    pub(crate) fn write_marked(&mut self, mark: u8, is_signaled: bool) -> Result<(), Error> {
        self.memory.write_byte(SOURCE, self.bytes() - 1, mark);
        let target = self.peer()?.target;
        let operation = match self.waiting {
            WaitMode::Events => SendOperation::WriteAndNotify(target),
            WaitMode::Polled => SendOperation::Write(target),
        };
        self.post(0, operation, 1, is_signaled)
    }

    fn peer(&self) -> Result<&OneSidedAddress, Error> {
        self.peer.as_ref().ok_or_else(|| Error::Unfit(String::from("the queue pairs are not connected")))
    }

    /// Posts `count` equal operations on one queue pair. With `is_signaled`, the last one causes a completion.
    fn post(
        &self,
        index: usize,
        operation: SendOperation<'_>,
        count: usize,
        is_signaled: bool,
    ) -> Result<(), Error> {
        let Some(pair) = self.pairs.get(index) else { return Ok(()) };
        let is_read = matches!(operation, SendOperation::Read(_));
        let requests = (1..=count).map(|number| SendRequest {
            ticket: index as u64,
            element: self.memory.element(if is_read { TARGET } else { SOURCE }, self.bytes()),
            inline: !is_read && self.bytes() <= pair.inline,
            is_signaled: is_signaled && number == count,
            operation,
        });
        let (_, result) = pair.post_messages(requests);
        result.map_err(Error::system("posting work requests"))
    }

    /// Passes the completions that are there to `on_event`, and returns whether there were any.
    pub(crate) fn poll(&self, on_event: &mut impl FnMut(OneSidedEvent)) -> Result<bool, Error> {
        let mut result = Ok(());
        let count = self.completions.poll(|completion| {
            let index = usize::try_from(completion.ticket & !RECEIVED).unwrap_or(usize::MAX);
            if result.is_err() {
                // The first failure has the cause, and the others only follow from it.
            } else if completion.status != 0 {
                result = Err(Error::Unfit(format!(
                    "the connection to the peer failed: {}",
                    describe_status(completion.status)
                )));
            } else if completion.ticket & RECEIVED == 0 {
                on_event(OneSidedEvent::Completed(index));
            } else {
                result = self.post_buffer(index);
                on_event(OneSidedEvent::Arrived);
            }
        })?;
        result.map(|()| count > 0)
    }

    /// Waits for completions, for at most `timeout`, and returns whether any came. `is_streaming` says that many
    /// operations are in flight, so that polling yields the processor from the start.
    pub(crate) fn wait(
        &self,
        timeout: Duration,
        is_streaming: bool,
        on_event: &mut impl FnMut(OneSidedEvent),
    ) -> Result<bool, Error> {
        if self.waiting == WaitMode::Polled {
            return self.spin(timeout, is_streaming, || self.poll(on_event));
        }
        let deadline = Instant::now() + timeout;
        loop {
            if self.poll(on_event)? {
                return Ok(true);
            }
            // Completions from before the arming cause no event, so the queue is polled again.
            if self.completions.arm()? {
                continue;
            }
            if !self.channel.wait(&[], deadline.saturating_duration_since(Instant::now()))? {
                return Ok(false);
            }
            self.channel.take_all(&[&self.completions]);
        }
    }

    /// Waits until the peer's [`write_marked`](Self::write_marked) has arrived, for at most `timeout`.
    pub(crate) fn wait_for_mark(&self, mark: u8, timeout: Duration) -> Result<bool, Error> {
        let has_mark = || self.memory.read_byte(TARGET, self.bytes() - 1) == mark;
        if self.waiting == WaitMode::Polled {
            return self.spin(timeout, false, || Ok(has_mark()));
        }
        let mut has_arrived = false;
        while !has_arrived {
            let mut note_arrival =
                |event: OneSidedEvent| has_arrived |= matches!(event, OneSidedEvent::Arrived);
            let is_in_time = self.wait(timeout, false, &mut note_arrival)?;
            if !is_in_time {
                return Ok(false);
            }
        }
        Ok(has_mark())
    }

    /// Polls until `is_done` returns true. Returns false if `timeout` is over first.
    fn spin(
        &self,
        timeout: Duration,
        is_streaming: bool,
        mut is_done: impl FnMut() -> Result<bool, Error>,
    ) -> Result<bool, Error> {
        // With a software device, the kernel needs this processor for many packets.
        let yield_after =
            if is_streaming || self.bytes() > MTU_MAX { Duration::ZERO } else { wait::YIELD_AFTER };
        Ok(wait::polled(timeout, POLLS_PER_CLOCK_READ, yield_after, || Ok(is_done()?.then_some(())))?
            .is_some())
    }

    /// Returns whether the peer's data has arrived whole. The last byte may be a mark.
    pub(crate) fn has_peers_data(&self) -> bool {
        let last = self.bytes() - 1;
        (0..last).all(|offset| self.memory.read_byte(TARGET, offset) == PATTERN)
            && self.memory.read_byte(TARGET, last) != 0
    }
}

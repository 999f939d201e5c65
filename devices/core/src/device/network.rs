//! The simulated network between a client and a device, where faults drop, delay, duplicate or split
//! datagrams.
//!
//! On a stream, a datagram is one chunk of bytes. Chunks keep their order, and an empty one ends the stream.

use std::collections::{HashMap, HashSet, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use crate::device::{INWARD, OUTWARD};
use crate::fault::{FaultEngine, RequestKind, TimedDatagram};
use crate::plant::ReportedPower;

/// A datagram, or a chunk of a stream, that the device sends to a client.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DeviceOutput {
    /// The index of the endpoint.
    pub face: usize,
    /// The address of the client.
    pub to: SocketAddr,
    /// The bytes. On a stream, no bytes mean that the device closes it.
    pub bytes: Vec<u8>,
    /// The plug states that these bytes report, for protocols where only the device knows them. Empty if a
    /// fault has damaged the bytes.
    pub reported: Vec<ReportedPower>,
}

/// A datagram on its way to an endpoint.
#[derive(Debug)]
pub(super) struct IncomingDatagram {
    pub(super) due: Duration,
    /// The number of its request, counted since the faults were set. It is 0 for an earlier request.
    pub(super) exchange: u32,
    pub(super) face: usize,
    pub(super) peer: SocketAddr,
    pub(super) bytes: Vec<u8>,
}

/// The endpoint and the client between which a datagram travels.
#[derive(Clone, Copy)]
pub(super) struct Route {
    pub(super) face: usize,
    pub(super) peer: SocketAddr,
    pub(super) is_stream: bool,
}

/// When the last chunk of a stream is due, in each direction.
#[derive(Debug, Default)]
struct LastChunks {
    inward: Duration,
    outward: Duration,
}

/// The datagrams that are in transit, in both directions.
#[derive(Debug, Default)]
pub(super) struct SimulatedNetwork {
    arrivals: DatagramQueue,
    departures: DatagramQueue,
    /// The open streams, by endpoint and client.
    streams: HashMap<(usize, SocketAddr), LastChunks>,
    /// The streams whose client sends no more, until the endpoint has learned that.
    half_closed: HashSet<(usize, SocketAddr)>,
    /// When the last datagram reached an endpoint.
    pub(super) last_processed: Duration,
}

/// The datagrams of one direction, ordered by due time and then by arrival. A full queue drops the newest, as
/// networks do.
#[derive(Debug, Default)]
struct DatagramQueue(VecDeque<QueuedDatagram>);

/// A datagram in a queue, with its endpoint and its peer.
#[derive(Debug)]
struct QueuedDatagram {
    due: Duration,
    exchange: u32,
    /// Whether it waits to be overtaken by the next datagram.
    held: bool,
    face: usize,
    peer: SocketAddr,
    bytes: Vec<u8>,
    reported: Vec<ReportedPower>,
}

const QUEUE_LIMIT: usize = 1024;

impl SimulatedNetwork {
    /// Applies the faults to a datagram for an endpoint, and queues the result.
    pub(super) fn arrive(
        &mut self,
        now: Duration,
        faults: &mut FaultEngine,
        op: RequestKind,
        route: Route,
        bytes: &[u8],
    ) {
        let Route { face, peer, is_stream } = route;
        let datagram = TimedDatagram::new(now, faults.exchange(), is_stream, bytes.to_vec());
        let datagrams = if is_stream && bytes.is_empty() {
            vec![datagram]
        } else {
            faults.apply_to_datagram(INWARD, op, datagram)
        };
        for mut datagram in datagrams {
            if is_stream {
                let last = self.streams.entry((face, peer)).or_default();
                datagram.due = keep_in_order(&mut last.inward, datagram.due);
            }
            self.arrivals.push(datagram, face, peer);
        }
    }

    /// Applies the faults to a datagram from an endpoint, and queues the result.
    pub(super) fn leave(
        &mut self,
        at: Duration,
        faults: &mut FaultEngine,
        op: RequestKind,
        is_stream: bool,
        output: DeviceOutput,
    ) {
        let DeviceOutput { face, to, bytes, reported } = output;
        let is_end = is_stream && bytes.is_empty();
        let datagram =
            TimedDatagram { reported, ..TimedDatagram::new(at, faults.exchange(), is_stream, bytes) };
        let datagrams = if faults.is_empty() || is_end {
            vec![datagram]
        } else {
            faults.apply_to_datagram(OUTWARD, op, datagram)
        };
        for mut datagram in datagrams {
            if is_stream {
                let last = self.streams.entry((face, to)).or_default();
                datagram.due = keep_in_order(&mut last.outward, datagram.due);
            }
            self.departures.push(datagram, face, to);
        }
        if is_end {
            self.streams.remove(&(face, to));
        }
    }

    /// Sends bytes to `to` at once, bypassing the faults and the endpoint. Empty bytes do not end the stream.
    pub(super) fn pass(&mut self, now: Duration, face: usize, to: SocketAddr, bytes: Vec<u8>) {
        if !bytes.is_empty() {
            self.departures.push(TimedDatagram::new(now, 0, true, bytes), face, to);
        }
    }

    /// Ends a stream at once.
    pub(super) fn hang_up(&mut self, now: Duration, face: usize, to: SocketAddr) {
        self.departures.push(TimedDatagram::new(now, 0, true, Vec::new()), face, to);
    }

    /// Forgets a stream that has ended, and drops its queued output.
    pub(super) fn end(&mut self, face: usize, peer: SocketAddr) {
        self.streams.remove(&(face, peer));
        self.half_closed.remove(&(face, peer));
        self.departures.0.retain(|waiting| waiting.face != face || waiting.peer != peer);
    }

    /// Notes that a client sends no more. Returns `false`, and does nothing, if its stream has nothing in transit.
    pub(super) fn half_close(&mut self, face: usize, peer: SocketAddr) -> bool {
        let is_busy = self.arrivals.last_due(face, peer).or(self.departures.last_due(face, peer)).is_some();
        if is_busy {
            self.half_closed.insert((face, peer));
        }
        is_busy
    }

    /// Ends a stream after its queued output, if it is [half-closed](Self::half_close).
    pub(super) fn end_if_half_closed(&mut self, now: Duration, face: usize, peer: SocketAddr) {
        if self.half_closed.remove(&(face, peer)) {
            self.streams.remove(&(face, peer));
            self.hang_up(self.departures.last_due(face, peer).map_or(now, |due| due.max(now)), face, peer);
        }
    }

    pub(super) fn next_arrival(&mut self, now: Duration) -> Option<IncomingDatagram> {
        let QueuedDatagram { due, exchange, face, peer, bytes, .. } = self.arrivals.pop(now)?;
        Some(IncomingDatagram { due, exchange, face, peer, bytes })
    }

    pub(super) fn take_due(&mut self, now: Duration) -> Vec<(Duration, DeviceOutput)> {
        let departed = std::iter::from_fn(|| self.departures.pop(now));
        departed
            .map(|QueuedDatagram { due, face, peer, bytes, reported, .. }| {
                (due, DeviceOutput { face, to: peer, bytes, reported })
            })
            .collect()
    }

    /// Removes and returns the due output of one endpoint.
    pub(super) fn take_due_for(&mut self, now: Duration, face: usize) -> Vec<(Duration, DeviceOutput)> {
        let departed = std::iter::from_fn(|| self.departures.pop_for(now, face));
        departed
            .map(|QueuedDatagram { due, face, peer, bytes, reported, .. }| {
                (due, DeviceOutput { face, to: peer, bytes, reported })
            })
            .collect()
    }

    pub(super) fn next_wake(&self) -> Option<Duration> {
        [&self.arrivals, &self.departures].into_iter().filter_map(DatagramQueue::next).min()
    }

    /// Returns when the next datagram arrives at any endpoint, or leaves this one.
    pub(super) fn next_wake_for(&self, face: usize) -> Option<Duration> {
        let next_departure =
            self.departures.0.iter().find(|waiting| waiting.face == face).map(|waiting| waiting.due);
        [self.arrivals.next(), next_departure].into_iter().flatten().min()
    }

    /// Releases all held datagrams when the faults are replaced. Datagrams in transit no longer belong to any
    /// counted request.
    pub(super) fn release_held(&mut self) {
        self.arrivals.release(Duration::ZERO);
        self.departures.release(Duration::ZERO);
        self.arrivals.0.iter_mut().for_each(|waiting| waiting.exchange = 0);
    }
}

impl DatagramQueue {
    /// Queues a datagram. One that the fault `reorder` holds is due only after `HOLD_LIMIT`, unless another
    /// datagram is queued before it has left: it then directly follows that one.
    fn push(&mut self, datagram: TimedDatagram, face: usize, peer: SocketAddr) {
        let TimedDatagram { due, exchange, held, bytes, reported, .. } = datagram;
        let due = if held { due.saturating_add(TimedDatagram::HOLD_LIMIT) } else { due };
        self.insert(QueuedDatagram { due, exchange, held, face, peer, bytes, reported });
        if !held {
            self.release(due);
        }
    }

    fn insert(&mut self, waiting: QueuedDatagram) {
        if self.0.len() >= QUEUE_LIMIT {
            return;
        }
        let index = self.0.iter().rposition(|other| other.due <= waiting.due).map_or(0, |index| index + 1);
        self.0.insert(index, waiting);
    }

    /// Schedules the datagrams that wait to be overtaken directly after `due`.
    fn release(&mut self, due: Duration) {
        while let Some(index) = self.0.iter().position(|waiting| waiting.held) {
            let Some(mut waiting) = self.0.remove(index) else { return };
            waiting.held = false;
            waiting.due = due;
            self.insert(waiting);
        }
    }

    fn pop(&mut self, now: Duration) -> Option<QueuedDatagram> {
        self.0.pop_front_if(|waiting| waiting.due <= now)
    }

    fn pop_for(&mut self, now: Duration, face: usize) -> Option<QueuedDatagram> {
        let of_face = |waiting: &QueuedDatagram| waiting.face == face;
        let index = self.0.iter().take_while(|waiting| waiting.due <= now).position(of_face)?;
        self.0.remove(index)
    }

    fn last_due(&self, face: usize, peer: SocketAddr) -> Option<Duration> {
        self.0.iter().rfind(|waiting| (waiting.face, waiting.peer) == (face, peer)).map(|waiting| waiting.due)
    }

    fn next(&self) -> Option<Duration> {
        self.0.front().map(|waiting| waiting.due)
    }
}

/// Returns a due time at which a chunk does not overtake the last chunk of its stream, and makes it the last one.
fn keep_in_order(last_due: &mut Duration, due: Duration) -> Duration {
    *last_due = due.max(*last_due);
    *last_due
}

//! Follows the packet sequence numbers (PSN) of connections to find repeated and missing packets.
//!
//! Programs such as perftest set their connections up outside the fabric, and may get a queue pair that was used
//! before. So only the packets show where a new run of numbers begins.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use fencelab_wire::infiniband::aeth::AckSyndrome;
use fencelab_wire::infiniband::{Opcode, Transport, TransportOperation, TransportService, U24};

use super::super::recent::RecentMap;
use super::ends::PortEnd;

/// Sequence numbers have 24 bits.
const PSN_MODULUS: u32 = 1 << 24;
/// A number that is further from the expected one begins a new run. Most programs choose the first at random.
const JUMP_MAX: u32 = 1 << 18;
/// The silences after which an earlier number begins a new run. A packet comes again only if all its
/// acknowledgements were lost, so the more of them the capture has, the less time is asked for.
const SILENCE_IF_SETTLED: Duration = Duration::from_millis(250);
const SILENCE_IF_ACKNOWLEDGED_ONCE: Duration = Duration::from_secs(2);
const SILENCE_IF_UNACKNOWLEDGED: Duration = Duration::from_secs(60);

/// How a sequence number relates to the earlier ones of its connection.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum SequenceCheck {
    /// It is the next one, or the first that is seen.
    Next,
    /// It has occurred before.
    Again,
    /// This number of packets before it is missing.
    Gap(u32),
}

/// The sender and the receiver.
type Direction = (PortEnd, PortEnd);

/// What a retransmission has in common with its original.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
struct PacketShape {
    opcode: Opcode,
    bytes: usize,
    /// The address and the length of a write or a read.
    memory: Option<(u64, u32)>,
}

/// The sequence state of the requests of each connection and direction.
pub(super) struct PsnTracker {
    /// The present run of each queue pair that receives requests.
    runs: HashMap<Direction, BTreeMap<u32, PsnRun>>,
    /// The queue pair whose requests are acknowledged to this one. No packet names both.
    partners: HashMap<(Direction, u32), u32>,
    /// The recent packets by the id of their run and their number.
    shapes: RecentMap<(u64, u32), PacketShape>,
    run_count: u64,
}

/// The requests to a queue pair during one connection.
struct PsnRun {
    id: u64,
    /// Its first packet, which is never forgotten, because the next run most likely begins with this number.
    first: (u32, PacketShape),
    highest: u32,
    /// Whether the last request was a read, which may have used more than one number.
    is_after_read: bool,
    last_seen: Duration,
    /// The two highest numbers that were acknowledged, the higher first.
    acknowledged: [Option<u32>; 2],
}

/// Returns how far a number is ahead of another. They wrap around, so more than half of their range is behind.
fn distance(psn: u32, other: u32) -> Option<u32> {
    Some(psn.wrapping_sub(other) % PSN_MODULUS).filter(|ahead| *ahead < PSN_MODULUS / 2)
}

fn is_within_jump(psn: u32, other: u32) -> bool {
    distance(psn, other).or(distance(other, psn)).is_some_and(|distance| distance <= JUMP_MAX)
}

impl PsnRun {
    /// Returns whether this number was sent, and not yet acknowledged.
    fn is_open(&self, psn: u32) -> bool {
        let is_new = match self.acknowledged[0] {
            Some(acknowledged) => distance(acknowledged, psn).is_none(),
            None => distance(psn, self.first.0).is_some(),
        };
        // The last response to a read has a higher number than its request.
        is_new
            && is_within_jump(psn, self.highest)
            && (self.is_after_read || distance(self.highest, psn).is_some())
    }

    /// Returns whether it is too late for a retransmission of this number.
    fn is_over(&self, psn: u32, service: TransportService, now: Duration) -> bool {
        let covering = self.acknowledged.iter().flatten().filter(|it| distance(**it, psn).is_some());
        let silence = match covering.count() {
            // An unreliable connection repeats nothing, but a mirror port may.
            _ if service == TransportService::Uc => SILENCE_IF_SETTLED,
            0 => SILENCE_IF_UNACKNOWLEDGED,
            1 => SILENCE_IF_ACKNOWLEDGED_ONCE,
            _ => SILENCE_IF_SETTLED,
        };
        now.saturating_sub(self.last_seen) >= silence
    }
}

impl PsnTracker {
    pub(super) fn new() -> Self {
        Self { runs: HashMap::new(), partners: HashMap::new(), shapes: RecentMap::new(), run_count: 0 }
    }

    /// Classifies a packet of a connection, whose payload had `bytes` on the wire.
    pub(super) fn check(
        &mut self,
        ends: Direction,
        now: Duration,
        packet: &Transport,
        bytes: usize,
    ) -> SequenceCheck {
        let bth = &packet.bth;
        if !matches!(bth.opcode.service, TransportService::Rc | TransportService::Uc | TransportService::Xrc)
        {
            return SequenceCheck::Next;
        }
        let (queue_pair, psn) = (bth.destination.0, bth.psn.0);
        if bth.opcode.is_response() {
            if packet.extended.aeth.is_some_and(|aeth| matches!(aeth.decode_syndrome(), AckSyndrome::Ack(_)))
            {
                self.acknowledge((ends.1, ends.0), queue_pair, psn);
            }
            return SequenceCheck::Next;
        }

        let memory = packet.extended.reth.map(|reth| (reth.address, reth.length));
        let shape = PacketShape { opcode: bth.opcode, bytes, memory };
        let known = self.runs.get(&ends).and_then(|runs| runs.get(&queue_pair));
        let verdict = known.and_then(|run| self.place_in(run, psn, shape, now));

        let runs = self.runs.entry(ends).or_default();
        if verdict.is_none() {
            runs.remove(&queue_pair);
            self.run_count += 1;
        }
        let run = runs.entry(queue_pair).or_insert(PsnRun {
            id: self.run_count,
            first: (psn, shape),
            highest: psn,
            is_after_read: false,
            last_seen: now,
            acknowledged: [None; 2],
        });
        run.last_seen = now;
        if verdict != Some(SequenceCheck::Again) {
            (run.highest, run.is_after_read) = (psn, bth.opcode.operation == TransportOperation::ReadRequest);
            self.shapes.insert((run.id, psn), shape);
        }
        verdict.unwrap_or(SequenceCheck::Next)
    }

    /// Returns `None` if the packet begins a new run. A read request uses one number for each packet of its
    /// response, and only the two ends know how many that is. No gap is therefore reported after one.
    fn place_in(&self, run: &PsnRun, psn: u32, shape: PacketShape, now: Duration) -> Option<SequenceCheck> {
        let next = (run.highest + 1) % PSN_MODULUS;
        if !is_within_jump(psn, next) {
            return None;
        }
        if let Some(missing) = distance(psn, next) {
            return Some(if missing == 0 || run.is_after_read {
                SequenceCheck::Next
            } else {
                SequenceCheck::Gap(missing)
            });
        }

        let original = self.shapes.get(&(run.id, psn)).or((psn == run.first.0).then_some(&run.first.1));
        let differs = original.is_some_and(|original| *original != shape);
        (!differs && !run.is_over(psn, shape.opcode.service, now)).then_some(SequenceCheck::Again)
    }

    /// Credits an acknowledgement to the run that it belongs to, if that is clear.
    fn acknowledge(&mut self, requests: Direction, requester: u32, psn: u32) {
        let Some(runs) = self.runs.get_mut(&requests) else { return };
        let partner = self.partners.get(&(requests, requester)).copied();
        let partner =
            partner.filter(|known| runs.get(known).is_some_and(|run| is_within_jump(psn, run.highest)));
        let Some(partner) = partner.or_else(|| only_open_run(runs, psn)) else { return };

        self.partners.insert((requests, requester), partner);
        if let Some(run) = runs.get_mut(&partner).filter(|run| run.is_open(psn)) {
            run.acknowledged = [Some(psn), run.acknowledged[0]];
        }
    }

    /// Restarts the sequence of a queue pair.
    pub(super) fn forget(&mut self, qp: U24) {
        for runs in self.runs.values_mut() {
            runs.remove(&qp.0);
        }
        self.partners.retain(|(_, requester), _| *requester != qp.0);
    }
}

/// Returns the queue pair that waits for the acknowledgement of this number, unless several do.
fn only_open_run(runs: &BTreeMap<u32, PsnRun>, psn: u32) -> Option<u32> {
    let mut open = runs.iter().filter(|(_, run)| run.is_open(psn));
    let (queue_pair, _) = open.next()?;
    open.next().is_none().then_some(*queue_pair)
}

#[cfg(test)]
mod tests {
    use super::*;
    use SequenceCheck::{Again, Next};

    const SEND: u8 = 4;
    const WRITE: u8 = 10;
    const ACKNOWLEDGE: u8 = 17;
    const UC_SEND: u8 = 36;

    /// Checks a packet at a time in milliseconds. An acknowledgement goes the other way.
    fn check(sequences: &mut PsnTracker, at: u64, opcode: u8, psn: u32, bytes: usize) -> SequenceCheck {
        let packet = [&[opcode, 0, 0xff, 0xff, 0, 0, 0, 17][..], &psn.to_be_bytes(), &[0; 32]].concat();
        let (one, other) = (PortEnd::Lid(1), PortEnd::Lid(2));
        let ends = if opcode == ACKNOWLEDGE { (other, one) } else { (one, other) };
        sequences.check(ends, Duration::from_millis(at), &Transport::parse(&packet, true).unwrap(), bytes)
    }

    /// Returns a tracker that has seen the sends 0 to 9 of 64 bytes, and the acknowledgements of the first ones.
    fn after_ten_sends(acknowledged: u32) -> PsnTracker {
        let mut sequences = PsnTracker::new();
        for psn in 0..10 {
            check(&mut sequences, 0, SEND, psn, 64);
            if psn < acknowledged {
                check(&mut sequences, 0, ACKNOWLEDGE, psn, 0);
            }
        }
        sequences
    }

    #[test]
    fn another_size_or_operation_begins_a_new_run() {
        for (opcode, first, bytes) in [(SEND, 0, 256), (SEND, 7, 256), (WRITE, 0, 64)] {
            let mut sequences = after_ten_sends(0);
            let run = [first, first + 1, first + 1].map(|psn| check(&mut sequences, 1, opcode, psn, bytes));
            assert_eq!(run, [Next, Next, Again]);
        }
    }

    #[test]
    fn the_start_of_a_long_run_is_remembered() {
        let mut sequences = PsnTracker::new();
        for psn in 0..70_000 {
            check(&mut sequences, 0, SEND, psn, 64);
        }
        assert_eq!(check(&mut sequences, 1, SEND, 0, 256), Next);
    }

    #[test]
    fn an_equal_packet_begins_a_new_run_long_after_its_acknowledgement() {
        let again = |acknowledged, psn, at| check(&mut after_ten_sends(acknowledged), at, SEND, psn, 64);
        assert_eq!(again(10, 0, 500), Next);
        assert_eq!(again(10, 0, 70), Again, "the acknowledgements may have been lost");
        assert_eq!(again(10, 9, 1100), Again, "the last acknowledgement may have been lost");
        assert_eq!(again(10, 9, 3000), Next);
        assert_eq!(again(5, 5, 9000), Again, "it was never acknowledged");
    }

    #[test]
    fn an_unreliable_connection_begins_anew_after_a_pause() {
        let mut sequences = PsnTracker::new();
        assert_eq!([0, 1, 500].map(|at| check(&mut sequences, at, UC_SEND, 0, 64)), [Next, Again, Next]);
    }

    #[test]
    fn numbers_that_come_again_are_distinguished_from_missing_ones() {
        let mut sequences = PsnTracker::new();
        let mut take = |opcode, psn| check(&mut sequences, 0, opcode, psn, 0);
        assert_eq!(take(4, 0xff_fffe), SequenceCheck::Next);
        assert_eq!(take(4, 0xff_ffff), SequenceCheck::Next);
        assert_eq!(take(4, 0), SequenceCheck::Next, "it goes round");
        assert_eq!(take(4, 0xff_ffff), SequenceCheck::Again);
        assert_eq!(take(4, 3), SequenceCheck::Gap(2));
        assert_eq!(take(12, 4), SequenceCheck::Next);
        assert_eq!(take(17, 99), SequenceCheck::Next, "an acknowledge has the number of the request");
        assert_eq!(take(4, 20), SequenceCheck::Next, "what was read took the numbers between");
        assert_eq!(take(100, 5), SequenceCheck::Next, "datagrams are of no connection");
    }
}

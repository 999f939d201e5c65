//! The logic of the switch, without sockets or a clock. It takes frames and times, applies the loss and delay
//! of the cables, and returns the frames with their ports and due times.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};

/// The length of an Ethernet address.
const ADDRESS_BYTES: usize = 6;

/// The loss, delay and state of the cable between a node and the switch. They apply in both directions.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct CableSettings {
    /// The probability that a frame is lost: 0.0 to 1.0.
    pub loss: f64,
    /// The time that a frame takes on the cable.
    pub delay: Duration,
    /// Whether the cable is cut, so that no frame passes.
    pub cut: bool,
}

/// The numbers of frames that a cable has carried and lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FrameCounts {
    /// Frames from the node that reached the switch.
    pub received: u64,
    /// Frames from the switch that reached the node.
    pub sent: u64,
    /// Frames that were lost at random.
    pub lost: u64,
    /// Frames that were lost because the cable was cut.
    pub cut: u64,
    /// Frames that were lost because the node's queue was full.
    pub overflowed: u64,
}

/// A frame that is scheduled for a port. Ports are counted from 0.
#[derive(Debug)]
pub(crate) struct ScheduledFrame {
    at: Instant,
    /// Its number, which keeps frames with the same due time in order.
    order: u64,
    pub(crate) port: usize,
    pub(crate) frame: Arc<[u8]>,
}

/// The cable of one port, with its counters and its random numbers.
struct PortCable {
    cable: CableSettings,
    counts: FrameCounts,
    random: ChaCha8Rng,
}

impl PortCable {
    /// Decides whether a frame passes the cable.
    fn passes(&mut self) -> bool {
        if self.cable.cut {
            self.counts.cut += 1;
            return false;
        }
        // A double holds exactly 53 bits. A cable without loss draws no number, so that setting it does not
        // shift later draws.
        let draw = |random: &mut ChaCha8Rng| (random.next_u64() >> 11) as f64 / (1u64 << 53) as f64;
        if self.cable.loss > 0.0 && draw(&mut self.random) < self.cable.loss {
            self.counts.lost += 1;
            return false;
        }
        true
    }
}

/// The state of a learning Ethernet switch.
pub(crate) struct SwitchCore {
    ports: Vec<PortCable>,
    /// The port at which each address was last seen.
    addresses: HashMap<[u8; ADDRESS_BYTES], usize>,
    in_flight: BinaryHeap<Reverse<ScheduledFrame>>,
    order: u64,
}

impl SwitchCore {
    /// Creates a switch. Each cable has its own seed, so that the traffic on one does not change what another
    /// loses.
    pub(crate) fn new(ports: usize, cable: CableSettings, seed: u64) -> Self {
        let ports = (0..ports as u64)
            .map(|number| PortCable {
                cable,
                counts: FrameCounts::default(),
                random: ChaCha8Rng::seed_from_u64(seed.wrapping_add(number)),
            })
            .collect();
        Self { ports, addresses: HashMap::new(), in_flight: BinaryHeap::new(), order: 0 }
    }

    pub(crate) fn cable(&mut self, port: usize) -> &mut CableSettings {
        &mut self.ports[port].cable
    }

    pub(crate) fn counts(&mut self, port: usize) -> &mut FrameCounts {
        &mut self.ports[port].counts
    }

    /// Takes a frame from a node, and returns whether it reached the switch.
    pub(crate) fn arrive(&mut self, now: Instant, from: usize, frame: &[u8]) -> bool {
        if !self.ports[from].passes() {
            return false;
        }
        self.ports[from].counts.received += 1;
        // An Ethernet frame begins with the addresses of its destination and its source.
        let Some((&destination, rest)) = frame.split_first_chunk::<ADDRESS_BYTES>() else { return true };
        let Some(&source) = rest.first_chunk::<ADDRESS_BYTES>() else { return true };
        self.addresses.insert(source, from);
        let is_group = destination[0] & 1 == 1;
        // A frame to a group or to an unknown address goes to all other ports.
        let known_port = if is_group { None } else { self.addresses.get(&destination).copied() };
        let frame: Arc<[u8]> = frame.into();
        let at = now + self.ports[from].cable.delay;
        for to in 0..self.ports.len() {
            if to == from || known_port.is_some_and(|known_port| known_port != to) || !self.ports[to].passes()
            {
                continue;
            }
            self.order += 1;
            let at = at + self.ports[to].cable.delay;
            self.in_flight.push(Reverse(ScheduledFrame {
                at,
                order: self.order,
                port: to,
                frame: Arc::clone(&frame),
            }));
        }
        true
    }

    /// Returns the time at which the next frame is due.
    pub(crate) fn next_due_time(&self) -> Option<Instant> {
        self.in_flight.peek().map(|Reverse(due)| due.at)
    }

    /// Returns the next frame that is due, and skips those whose cable has been cut in the meantime.
    pub(crate) fn take_due(&mut self, now: Instant) -> Option<ScheduledFrame> {
        while self.next_due_time().is_some_and(|at| at <= now) {
            let Reverse(due) = self.in_flight.pop()?;
            let port = &mut self.ports[due.port];
            if port.cable.cut {
                port.counts.cut += 1;
                continue;
            }
            return Some(due);
        }
        None
    }
}

impl Ord for ScheduledFrame {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.order).cmp(&(other.at, other.order))
    }
}

impl PartialOrd for ScheduledFrame {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Eq for ScheduledFrame {}

impl PartialEq for ScheduledFrame {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(to: u8, from: u8) -> [u8; 14] {
        let mut frame = [0; 14];
        frame[..6].copy_from_slice(&[to, 0, 0, 0, 0, to]);
        frame[6..12].copy_from_slice(&[from, 0, 0, 0, 0, from]);
        frame
    }

    fn ports_due(forwarding: &mut SwitchCore, now: Instant) -> Vec<usize> {
        std::iter::from_fn(|| forwarding.take_due(now)).map(|due| due.port).collect()
    }

    #[test]
    fn a_frame_goes_everywhere_until_its_owner_is_known() {
        let mut switch = SwitchCore::new(3, CableSettings::default(), 0);
        let now = Instant::now();
        switch.arrive(now, 0, &frame(4, 2));
        assert_eq!(ports_due(&mut switch, now), [1, 2]);
        switch.arrive(now, 1, &frame(2, 4));
        assert_eq!(ports_due(&mut switch, now), [0]);
        switch.arrive(now, 0, &frame(4, 2));
        assert_eq!(ports_due(&mut switch, now), [1]);
        switch.arrive(now, 0, &frame(0xff, 2));
        assert_eq!(ports_due(&mut switch, now), [1, 2]);
    }

    #[test]
    fn both_cables_delay_and_order_is_kept() {
        let mut switch = SwitchCore::new(2, CableSettings::default(), 0);
        let now = Instant::now();
        let millis = Duration::from_millis;
        switch.cable(0).delay = millis(2);
        switch.cable(1).delay = millis(3);
        switch.arrive(now, 0, &frame(4, 2));
        switch.arrive(now, 0, &[0xff; 14]);
        assert_eq!(switch.next_due_time(), Some(now + millis(5)));
        assert!(switch.take_due(now + millis(5) - Duration::from_nanos(1)).is_none());
        let due: Vec<u8> =
            std::iter::from_fn(|| switch.take_due(now + millis(5))).map(|due| due.frame[0]).collect();
        assert_eq!(due, [4, 0xff]);
    }

    #[test]
    fn a_cut_cable_takes_what_was_under_way_and_comes_back() {
        let mut switch = SwitchCore::new(2, CableSettings::default(), 0);
        let now = Instant::now();
        switch.arrive(now, 0, &frame(4, 2));
        switch.cable(1).cut = true;
        assert!(ports_due(&mut switch, now).is_empty());
        assert!(switch.arrive(now, 0, &frame(4, 2)));
        assert!(!switch.arrive(now, 1, &frame(2, 4)));
        assert_eq!(switch.counts(1).cut, 3);
        switch.cable(1).cut = false;
        switch.arrive(now, 0, &frame(4, 2));
        assert_eq!(ports_due(&mut switch, now), [1]);
    }

    #[test]
    fn loss_is_as_probable_as_asked_and_the_seed_repeats_it() {
        let lost = |seed| {
            let mut switch = SwitchCore::new(2, CableSettings::default(), seed);
            let now = Instant::now();
            switch.cable(0).loss = 0.1;
            let all: Vec<bool> = (0..10_000).map(|_| switch.arrive(now, 0, &frame(4, 2))).collect();
            let lost = switch.counts(0).lost;
            assert_eq!(all.iter().filter(|&&passed| !passed).count() as u64, lost);
            assert_eq!(switch.counts(0).received, 10_000 - lost);
            (all, lost)
        };
        let (all, count) = lost(7);
        assert!((900..1100).contains(&count), "{count}");
        assert_eq!(lost(7).0, all);
        assert_ne!(lost(8).0, all);
    }

    #[test]
    fn no_loss_loses_nothing_and_full_loss_everything() {
        for (loss, passed) in [(0.0, 1000), (1.0, 0)] {
            let mut switch = SwitchCore::new(2, CableSettings::default(), 1);
            let now = Instant::now();
            switch.cable(1).loss = loss;
            for _ in 0..1000 {
                switch.arrive(now, 0, &frame(4, 2));
            }
            assert_eq!(ports_due(&mut switch, now).len(), passed);
        }
    }

    #[test]
    fn a_frame_without_addresses_is_dropped() {
        let mut switch = SwitchCore::new(2, CableSettings::default(), 0);
        let now = Instant::now();
        for length in 0..12 {
            assert!(switch.arrive(now, 0, &vec![0; length]));
        }
        assert!(ports_due(&mut switch, now).is_empty());
    }
}

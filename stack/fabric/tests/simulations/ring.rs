//! Tests of the ring in virtual time, on a network that loses, delays and duplicates packets, and can be
//! partitioned.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashSet, VecDeque};
use std::time::Duration;

use fencelab_fabric::ring::{
    DeliveredMessage, RingConfig, RingId, RingNode, RingOutput, RingPacket, RingPhase,
};
use fencelab_fabric::transport::{Destination, NodeId};
use proptest::prelude::*;

const MS: Duration = Duration::from_millis(1);
const TOKEN: Duration = Duration::from_millis(100);
/// The number of packets that are buffered for a paused node.
const BUFFER: usize = 2000;

/// The rates at which the simulated network loses, duplicates and delays packets.
#[derive(Clone, Copy, Debug, Default)]
struct NetworkConditions {
    /// The number of lost packets per thousand.
    lost: u64,
    /// The number of duplicated packets per thousand.
    doubled: u64,
    /// The largest random delay in microseconds, on top of the 50 that each packet takes.
    jitter: u64,
}

/// The messages and the rings that one node has seen.
#[derive(Debug, Default)]
struct NodeHistory {
    messages: Vec<(RingId, DeliveredMessage)>,
    rings: Vec<(Duration, RingId, BTreeSet<NodeId>)>,
    stable: u64,
}

/// A packet in flight. The one that arrives first is the greatest, for a max-heap.
type PacketInFlight = Reverse<(Duration, u64, NodeId, NodeId, Vec<u8>)>;

/// The nodes of a ring on a simulated network.
struct SimulatedNetwork {
    now: Duration,
    nodes: BTreeMap<NodeId, RingNode>,
    seen: BTreeMap<NodeId, NodeHistory>,
    under_way: BinaryHeap<PacketInFlight>,
    sent: u64,
    weather: NetworkConditions,
    random: u64,
    /// The nodes on one side of a partition.
    apart: BTreeSet<NodeId>,
    /// The nodes whose packets are dropped.
    mute: BTreeSet<NodeId>,
    /// The paused nodes, whose incoming packets wait in a buffer.
    still: BTreeSet<NodeId>,
    buffers: BTreeMap<NodeId, VecDeque<Vec<u8>>>,
    /// The packets that cross the partition, which arrive when it heals, as with a connection that does not
    /// give up. With `None` they are lost.
    kept: Option<Vec<(NodeId, NodeId, Vec<u8>)>>,
    /// Every packet so far.
    packets: Vec<Vec<u8>>,
}

impl SimulatedNetwork {
    fn new(count: usize, seed: u64, weather: NetworkConditions, packet: usize) -> Self {
        let all: BTreeSet<NodeId> = (0..count).collect();
        let mut net = Self {
            now: Duration::ZERO,
            nodes: BTreeMap::new(),
            seen: all.iter().map(|node| (*node, NodeHistory::default())).collect(),
            under_way: BinaryHeap::new(),
            sent: 0,
            weather,
            random: seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1,
            apart: BTreeSet::new(),
            mute: BTreeSet::new(),
            still: BTreeSet::new(),
            buffers: BTreeMap::new(),
            kept: None,
            packets: Vec::new(),
        };
        for node in &all {
            let config = RingConfig::new(TOKEN, packet);
            net.nodes.insert(*node, RingNode::new(*node, all.clone(), config, 0, Duration::ZERO));
            net.collect(*node);
        }
        net
    }

    /// Returns the next number of xorshift64 (Marsaglia 2003), below a bound.
    fn random(&mut self, below: u64) -> u64 {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        self.random % below.max(1)
    }

    fn collect(&mut self, node: NodeId) {
        let outputs = self.nodes.get_mut(&node).unwrap().outputs();
        for output in outputs {
            let seen = self.seen.get_mut(&node).unwrap();
            match output {
                RingOutput::Send(Destination::Node(to), packet) => self.send(node, to, packet),
                RingOutput::Send(Destination::Others, packet) => {
                    let others: Vec<NodeId> = self.seen.keys().copied().filter(|to| *to != node).collect();
                    others.into_iter().for_each(|to| self.send(node, to, packet.clone()));
                }
                RingOutput::Deliver(message) => {
                    let ring = seen.rings.last().map(|ring| ring.1).unwrap_or_default();
                    seen.messages.push((ring, message));
                }
                RingOutput::Stable(number) => {
                    assert!(number >= seen.stable, "what was stable is not any more");
                    seen.stable = number;
                }
                RingOutput::Members(ring, members) => seen.rings.push((self.now, ring, members)),
                RingOutput::Token(_) => {}
            }
        }
    }

    fn send(&mut self, from: NodeId, to: NodeId, packet: Vec<u8>) {
        assert_ne!(from, to);
        self.packets.push(packet.clone());
        if self.mute.contains(&from) {
            return;
        }
        if self.apart.contains(&from) != self.apart.contains(&to) {
            self.kept.iter_mut().for_each(|kept| kept.push((from, to, packet.clone())));
            return;
        }
        if self.random(1000) < self.weather.lost {
            return;
        }
        let copies = if self.random(1000) < self.weather.doubled { 2 } else { 1 };
        for _ in 0..copies {
            let jitter = self.random(self.weather.jitter + 1);
            let at = self.now + Duration::from_micros(50 + jitter);
            self.sent += 1;
            self.under_way.push(Reverse((at, self.sent, from, to, packet.clone())));
        }
    }

    /// Runs for this time. Nodes that have been removed from `nodes` are frozen.
    fn run(&mut self, time: Duration) {
        let end = self.now + time;
        loop {
            let awake = self.nodes.iter().filter(|(id, _)| !self.still.contains(id));
            let wake = awake.filter_map(|(id, node)| Some((node.next_wake()?, *id))).min();
            let arrival = self.under_way.peek().map(|Reverse((at, ..))| *at);
            let next = [wake.map(|(at, _)| at), arrival].into_iter().flatten().min();
            let Some(next) = next.filter(|next| *next <= end) else { break };
            self.now = self.now.max(next);
            if arrival.is_some_and(|at| at <= next) {
                let Reverse((_, _, _, to, packet)) = self.under_way.pop().unwrap();
                if self.still.contains(&to) {
                    let buffer = self.buffers.entry(to).or_default();
                    if buffer.len() < BUFFER {
                        buffer.push_back(packet);
                    }
                } else if let Some(node) = self.nodes.get_mut(&to) {
                    node.handle(self.now, &packet);
                    self.collect(to);
                }
            } else if let Some((_, id)) = wake {
                self.nodes.get_mut(&id).unwrap().wake(self.now);
                self.collect(id);
            }
        }
        self.now = end;
    }

    /// Runs until a node is in this phase.
    fn run_until(&mut self, node: NodeId, phase: RingPhase) {
        let end = self.now + 1000 * MS;
        while self.nodes[&node].phase() != phase {
            assert!(self.now < end, "node {node} was never in {phase:?}");
            self.run(Duration::from_micros(20));
        }
    }

    /// Resumes the paused nodes, and gives them their buffered packets.
    fn resume_paused(&mut self) {
        for id in std::mem::take(&mut self.still) {
            for packet in self.buffers.remove(&id).unwrap_or_default() {
                // As in a real load, the timeouts are handled before each packet.
                let node = self.nodes.get_mut(&id).unwrap();
                if node.next_wake().is_some_and(|wake| wake <= self.now) {
                    node.wake(self.now);
                    self.collect(id);
                }
                self.nodes.get_mut(&id).unwrap().handle(self.now, &packet);
                self.collect(id);
            }
        }
    }

    /// Heals the partition. The packets that were kept arrive before all others.
    fn heal(&mut self) {
        self.apart.clear();
        for (from, to, packet) in self.kept.take().unwrap_or_default() {
            self.send(from, to, packet);
        }
    }

    fn offer(&mut self, node: NodeId, text: &[u8]) {
        let born = u64::try_from(self.now.as_nanos()).unwrap();
        self.nodes.get_mut(&node).unwrap().offer(born, text);
        self.collect(node);
    }

    fn members(&self, node: NodeId) -> Vec<NodeId> {
        self.seen[&node].rings.last().map(|ring| ring.2.iter().copied().collect()).unwrap_or_default()
    }

    fn payloads(&self, node: NodeId) -> Vec<Vec<u8>> {
        self.seen[&node].messages.iter().map(|(_, message)| message.payload.clone()).collect()
    }
}

#[test]
fn three_nodes_find_each_other_and_agree_on_the_order() {
    let mut net = SimulatedNetwork::new(3, 1, NetworkConditions::default(), 1500);
    net.run(20 * MS);
    for node in 0..3 {
        assert_eq!(net.members(node), [0, 1, 2]);
    }
    for round in 0..100_u32 {
        for node in 0..3 {
            net.offer(node, format!("{node} says {round}").as_bytes());
        }
    }
    net.run(100 * MS);
    let first = net.payloads(0);
    assert_eq!(first.len(), 300);
    assert_eq!(net.payloads(1), first);
    assert_eq!(net.payloads(2), first);
    // The messages of each sender stay in their order.
    let of_one: Vec<_> = first.iter().filter(|payload| payload.starts_with(b"1")).cloned().collect();
    let sent: Vec<_> = (0..100).map(|round| format!("1 says {round}").into_bytes()).collect();
    assert_eq!(of_one, sent);
    assert!((0..3).all(|node| net.seen[&node].stable == 100));
}

#[test]
fn a_message_longer_than_a_packet_comes_whole() {
    let mut net = SimulatedNetwork::new(3, 2, NetworkConditions { lost: 50, doubled: 20, jitter: 500 }, 300);
    net.run(300 * MS);
    let long: Vec<u8> = (0..10_000_u32).map(|index| u8::try_from(index % 251).unwrap()).collect();
    net.offer(1, &long);
    net.offer(2, b"");
    net.run(2000 * MS);
    for node in 0..3 {
        let mut payloads = net.payloads(node);
        payloads.sort_by_key(Vec::len);
        assert_eq!(payloads, [b"".to_vec(), long.clone()], "node {node}");
    }
}

#[test]
fn a_dead_node_is_out_after_the_token_timeout_and_consensus() {
    let mut net = SimulatedNetwork::new(3, 3, NetworkConditions::default(), 1500);
    net.run(50 * MS);
    net.nodes.remove(&1);
    let died = net.now;
    net.run(1000 * MS);
    for node in [0, 2] {
        let (at, _, members) = net.seen[&node].rings.last().unwrap();
        assert_eq!(members.iter().copied().collect::<Vec<_>>(), [0, 2]);
        let took = *at - died;
        let least = TOKEN + TOKEN.mul_f64(1.2);
        assert!(took >= least - MS && took < least + 60 * MS, "{took:?}");
    }
}

#[test]
fn a_node_that_was_cut_off_comes_back() {
    let mut net = SimulatedNetwork::new(4, 4, NetworkConditions::default(), 1500);
    net.run(50 * MS);
    net.apart.insert(3);
    net.run(1000 * MS);
    assert_eq!(net.members(0), [0, 1, 2]);
    assert_eq!(net.members(3), [3]);
    net.offer(3, b"alone");
    net.offer(0, b"together");
    net.run(50 * MS);
    net.apart.clear();
    net.run(2000 * MS);
    for node in 0..4 {
        assert_eq!(net.members(node), [0, 1, 2, 3], "node {node}");
    }
    net.offer(1, b"again");
    net.run(100 * MS);
    assert_eq!(net.payloads(2), [b"together".to_vec(), b"again".to_vec()]);
    assert_eq!(net.payloads(3), [b"alone".to_vec(), b"again".to_vec()]);
}

#[test]
fn a_node_that_was_frozen_comes_back() {
    let mut net = SimulatedNetwork::new(3, 5, NetworkConditions::default(), 1500);
    net.run(50 * MS);
    let frozen = net.nodes.remove(&2).unwrap();
    net.run(1000 * MS);
    assert_eq!(net.members(0), [0, 1]);
    net.nodes.insert(2, frozen);
    net.run(2000 * MS);
    for node in 0..3 {
        assert_eq!(net.members(node), [0, 1, 2], "node {node}");
    }
}

#[test]
fn a_late_packet_of_a_dead_node_is_delivered_by_all_survivors_or_by_none() {
    for (phase, expected) in [(RingPhase::Gather, 1), (RingPhase::Commit, 0), (RingPhase::Recover, 0)] {
        let mut net = SimulatedNetwork::new(3, 6, NetworkConditions::default(), 1500);
        net.run(50 * MS);
        // The test takes the last packet of node 2 from the wire, and gives it only to node 1.
        net.offer(2, b"late");
        net.mute.insert(2);
        net.run(MS);
        net.nodes.remove(&2);
        let late =
            net.packets.iter().find(|packet| packet.windows(4).any(|it| it == b"late")).unwrap().clone();
        net.run_until(1, phase);
        net.nodes.get_mut(&1).unwrap().handle(net.now, &late);
        net.collect(1);
        net.run(1000 * MS);
        for node in [0, 1] {
            assert_eq!(net.members(node), [0, 1], "{phase:?}");
            assert_eq!(net.payloads(node).len(), expected, "node {node}, with the packet in {phase:?}");
        }
    }
}

#[test]
fn a_node_does_not_commit_to_the_same_ring_twice() {
    let mut net = SimulatedNetwork::new(3, 7, NetworkConditions::default(), 1500);
    net.run(50 * MS);
    net.nodes.remove(&2);
    net.run_until(1, RingPhase::Commit);
    let last = |is_wanted: fn(RingPacket) -> bool| {
        net.packets.iter().rfind(|packet| is_wanted(RingPacket::parse(packet).unwrap())).unwrap().clone()
    };
    let join = last(|packet| matches!(packet, RingPacket::Join(join) if join.from == 0));
    let commit = last(|packet| matches!(packet, RingPacket::Commit(_)));
    // Node 1 gives up on the ring, and then gets late copies of the packets that led it there.
    net.nodes.remove(&0);
    net.run_until(1, RingPhase::Gather);
    let node = net.nodes.get_mut(&1).unwrap();
    node.handle(net.now, &join);
    node.handle(net.now, &commit);
    assert_eq!(node.phase(), RingPhase::Gather);
}

#[test]
fn a_message_that_a_merge_interrupts_reaches_the_new_member_whole() {
    let mut net = SimulatedNetwork::new(3, 8, NetworkConditions::default(), 1500);
    net.apart.insert(2);
    net.run(400 * MS);
    net.apart.clear();
    // Each message needs several visits of the token.
    let mut offered = 0;
    while net.nodes[&0].is_operational() {
        if net.nodes[&0].waiting() < 100 {
            offered += 1;
            net.offer(0, format!("{offered:0>50000}").as_bytes());
        }
        net.run(Duration::from_micros(100));
    }
    net.run(100 * MS);
    let in_last_ring = |node: NodeId| -> Vec<&DeliveredMessage> {
        let seen = &net.seen[&node];
        let last = seen.rings.last().unwrap().1;
        seen.messages.iter().filter(|(ring, _)| *ring == last).map(|(_, message)| message).collect()
    };
    assert_eq!(net.members(2), [0, 1, 2]);
    assert!(!in_last_ring(2).is_empty());
    assert!(in_last_ring(2) == in_last_ring(0), "{} and {}", in_last_ring(2).len(), in_last_ring(0).len());
    assert_eq!(net.seen[&1].messages.len(), offered);
}

/// Checks that two nodes delivered their common messages of a ring in the same order, and the same messages
/// if they went on to the same ring. Nodes that were separated when a ring ended may each have messages that
/// the other never got.
fn assert_same_order(net: &SimulatedNetwork) {
    for (one, seen) in &net.seen {
        for (other, theirs) in &net.seen {
            for (at, (_, ring, _)) in seen.rings.iter().enumerate() {
                let Some(place) = theirs.rings.iter().position(|(_, theirs, _)| theirs == ring) else {
                    continue;
                };
                let of = |seen: &'_ NodeHistory| -> Vec<Vec<u8>> {
                    let here = seen.messages.iter().filter(|(at, _)| at == ring);
                    here.map(|(_, message)| message.payload.clone()).collect()
                };
                let mut mine = of(seen);
                let mut others = of(theirs);
                let next = |seen: &NodeHistory, at: usize| seen.rings.get(at + 1).map(|ring| ring.1);
                let go_on_together = next(seen, at).is_some() && next(seen, at) == next(theirs, place);
                if !go_on_together {
                    let my_set: HashSet<_> = mine.iter().cloned().collect();
                    let their_set: HashSet<_> = others.iter().cloned().collect();
                    mine.retain(|message| their_set.contains(message));
                    others.retain(|message| my_set.contains(message));
                }
                assert!(
                    mine == others,
                    "nodes {one} and {other} in {ring:?}: {} and {} messages",
                    mine.len(),
                    others.len()
                );
            }
        }
    }
}

/// A disturbance of one node, or of all.
#[derive(Clone, Copy, Debug)]
enum Disturbance {
    Mute,
    Still,
    Apart,
    Storm(u64, u64),
    Calm,
}

/// Generates a disturbance, its node, and its duration in milliseconds.
fn disturbance() -> impl Strategy<Value = (Disturbance, NodeId, u64)> {
    let what = prop_oneof![
        Just(Disturbance::Mute),
        Just(Disturbance::Still),
        Just(Disturbance::Apart),
        (0_u64..1000, 0_u64..3000).prop_map(|(lost, jitter)| Disturbance::Storm(lost, jitter)),
        Just(Disturbance::Calm),
    ];
    (what, 0_usize..5, 1_u64..600)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    /// On any network, if a node dies midway, the survivors deliver the same messages, including all that
    /// they sent.
    #[test]
    fn those_that_stay_agree(
        seed in any::<u64>(),
        count in 2_usize..6,
        lost in 0_u64..60,
        doubled in 0_u64..60,
        jitter in 0_u64..2000,
        dies_at in 1_u64..200,
        packet in 120_usize..1500,
    ) {
        let mut net = SimulatedNetwork::new(count, seed, NetworkConditions { lost, doubled, jitter }, packet);
        let victim = usize::try_from(seed % 7).unwrap();
        let mut sent: BTreeMap<NodeId, Vec<Vec<u8>>> = BTreeMap::new();
        for round in 0..200_u64 {
            net.run(Duration::from_micros(500));
            if round == dies_at {
                net.nodes.remove(&victim);
            }
            let alive: Vec<NodeId> = net.nodes.keys().copied().collect();
            for node in alive {
                let length = usize::try_from(net.random(400)).unwrap();
                let mut text = format!("{node}:{round}:").into_bytes();
                text.resize(text.len() + length, b'x');
                net.offer(node, &text);
                sent.entry(node).or_default().push(text);
            }
        }
        net.weather = NetworkConditions::default();
        net.run(Duration::from_secs(5));
        assert_same_order(&net);
        let alive: Vec<NodeId> = net.nodes.keys().copied().collect();
        for node in &alive {
            prop_assert_eq!(&net.members(*node), &alive);
        }
        // A node that has been in the same rings throughout misses nothing of the others. A node that dropped
        // out of a new ring before it became operational has no part in that ring's messages.
        let rings = |node: &NodeId| -> Vec<RingId> { net.seen[node].rings.iter().map(|ring| ring.1).collect() };
        let are_together = alive.windows(2).all(|pair| rings(&pair[0]) == rings(&pair[1]));
        for node in alive.iter().filter(|_| are_together) {
            let received = net.payloads(*node);
            for (speaker, texts) in sent.iter().filter(|(speaker, _)| alive.contains(speaker)) {
                let prefix = format!("{speaker}:").into_bytes();
                let of_it: Vec<_> = received.iter().filter(|text| text.starts_with(&prefix)).cloned().collect();
                prop_assert!(of_it == *texts, "{} has {} of {} messages of {}", node, of_it.len(), texts.len(), speaker);
            }
        }
    }

    /// However long a partition lasts, and whether its packets are lost or late, all nodes soon form one ring
    /// again.
    #[test]
    fn those_that_were_parted_come_together(
        seed in any::<u64>(),
        count in 2_usize..6,
        apart in prop::collection::btree_set(0_usize..6, 1..4),
        cut in 50_u64..2000,
        is_kept in any::<bool>(),
        jitter in prop_oneof![Just(0_u64), 0_u64..2000],
    ) {
        let mut net = SimulatedNetwork::new(count, seed, NetworkConditions { jitter, ..NetworkConditions::default() }, 1500);
        net.run(50 * MS);
        net.apart = apart;
        net.kept = is_kept.then(Vec::new);
        net.run(Duration::from_millis(cut));
        let rings = |net: &SimulatedNetwork| -> Vec<usize> { (0..count).map(|node| net.seen[&node].rings.len()).collect() };
        let before = rings(&net);
        net.heal();
        net.run(Duration::from_secs(2));
        let all: Vec<NodeId> = (0..count).collect();
        for (node, (before, after)) in before.into_iter().zip(rings(&net)).enumerate() {
            prop_assert_eq!(&net.members(node), &all, "node {}", node);
            prop_assert!(after - before <= 50, "node {} was in {} rings", node, after - before);
        }
    }

    /// After any disturbances of the network and the nodes, all nodes soon form one ring again.
    #[test]
    fn after_all_that_may_happen_they_come_together(
        seed in any::<u64>(),
        count in 2_usize..6,
        happens in prop::collection::vec(disturbance(), 1..6),
        floods in any::<bool>(),
    ) {
        let mut net = SimulatedNetwork::new(count, seed, NetworkConditions::default(), 1500);
        net.run(20 * MS);
        let mut sent = 0;
        let mut flood = |net: &mut SimulatedNetwork, time: u64| for _ in 0..time {
            net.run(MS);
            for id in 0..count {
                if floods && !net.still.contains(&id) && net.nodes[&id].waiting() < 64 {
                    sent += 1;
                    net.offer(id, format!("{sent}").as_bytes());
                }
            }
        };
        for (what, who, time) in happens {
            match what {
                Disturbance::Mute => net.mute = BTreeSet::from([who % count]),
                Disturbance::Still => net.still = BTreeSet::from([who % count]),
                Disturbance::Apart => net.apart = BTreeSet::from([who % count]),
                Disturbance::Storm(lost, jitter) => net.weather = NetworkConditions { lost, doubled: 50, jitter },
                Disturbance::Calm => {}
            }
            flood(&mut net, time);
            net.resume_paused();
            net.mute.clear();
            net.apart.clear();
            net.weather = NetworkConditions::default();
        }
        let rings = |net: &SimulatedNetwork| -> Vec<usize> { (0..count).map(|node| net.seen[&node].rings.len()).collect() };
        let before = rings(&net);
        flood(&mut net, 3000);
        net.run(100 * MS);
        let all: Vec<NodeId> = (0..count).collect();
        for (node, (before, after)) in before.into_iter().zip(rings(&net)).enumerate() {
            prop_assert_eq!(&net.members(node), &all, "node {} is at {:?}", node, net.nodes[&node].phase());
            prop_assert!(after - before <= 50, "node {} was in {} rings", node, after - before);
        }
        assert_same_order(&net);
    }

    /// No bytes cause a panic, not even real packets with some bytes changed.
    #[test]
    fn any_bytes_are_no_panic(changes in prop::collection::vec((any::<prop::sample::Index>(), any::<prop::sample::Index>(), any::<u64>(), 0_usize..9), 1..60)) {
        let mut net = SimulatedNetwork::new(3, 9, NetworkConditions { lost: 30, doubled: 0, jitter: 300 }, 200);
        for round in 0..40_u8 {
            net.run(2 * MS);
            net.offer(usize::from(round % 3), &[round; 300]);
        }
        let packets = std::mem::take(&mut net.packets);
        for (packet, at, value, count) in changes {
            let mut packet = packet.get(&packets).clone();
            let at = at.index(packet.len());
            for (slot, byte) in packet.iter_mut().skip(at).zip(value.to_le_bytes()).take(count) {
                *slot = byte;
            }
            if count == 0 {
                packet.truncate(at);
            }
            let node = net.nodes.get_mut(&1).unwrap();
            node.handle(net.now, &packet);
            let _ = node.outputs();
        }
        if let Some(wake) = net.nodes[&1].next_wake() {
            net.nodes.get_mut(&1).unwrap().wake(wake);
        }
    }
}

//! Plays a scenario on nodes with votequorum's rules, and in most scenarios with our quorum device and
//! arbiter.
//!
//! Membership is modelled: nodes that all reach each other form a ring, up to three seconds after a change. Until then a node
//! keeps its old decision, as in corosync, so only complete rings are judged.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::simulation::ScenarioFinding;
use fencelab_quorum::arbiter::{Arbiter, ArbiterOutput, ConnectionEnd};
use fencelab_quorum::client::{ClientSettings, NodeState, QnetClient};
use fencelab_quorum::cluster::QuorumCluster;
use fencelab_quorum::conf::ConfSection;
use fencelab_quorum::device::{DeviceConfig, DeviceModel};
use fencelab_quorum::qnet::{Ring, RingId, TlsMode};
use fencelab_quorum::rules::QuorumRules;
use fencelab_quorum::voter::NodeVoter;
use fencelab_quorum::{NodeSet, format_nodes};

use crate::splits::network::SimulatedNetwork;
use crate::splits::scenario::SplitScenario;
use crate::splits::steps;

/// The number of the arbiter in the network. The nodes count from 1.
const ARBITER: u32 = 0;

// The options of corosync.conf for a quorum device with each of the two algorithms.
const FFSPLIT: &str = "device {\nmodel: net\nvotes: 1\nnet {\nhost: arbiter\n}\n}";
const LMS: &str = "device {\nmodel: net\nnet {\nhost: arbiter\nalgorithm: lms\n}\n}";

/// How long a majority may lack quorum after the network has become calm.
const TIME_TO_RECOVER: Duration = Duration::from_secs(45);

/// One running node, with its ring and its connection to the arbiter.
#[derive(Default)]
struct SimulatedNode {
    ring: Ring,
    /// Whether the device has voted in this ring. corosync reports no quorum in a new ring before that.
    has_voted: bool,
    connection: Option<(u64, QnetClient)>,
}

/// A connection between a node and the arbiter. Each direction breaks by itself.
struct Connection {
    node: u32,
    is_broken_to_arbiter: bool,
    is_broken_to_node: bool,
}

/// The simulated nodes, arbiter and network of one scenario.
struct QuorumSimulation<'a> {
    /// A message is the number of its connection with its content. `ArbiterOutput` serves for both directions.
    network: SimulatedNetwork<'a, (u64, ArbiterOutput)>,
    configured: NodeSet,
    cluster: QuorumCluster<'a>,
    nodes: BTreeMap<u32, SimulatedNode>,
    arbiter: Arbiter,
    /// All connections so far, by their numbers.
    connections: Vec<Connection>,
    /// The time at which each ring that does not exist yet will form.
    forming: BTreeMap<NodeSet, Duration>,
    /// The number of rings that have formed.
    rings: u64,
    /// The number of faults at the time when the nodes were last grouped.
    grouped_after: Option<usize>,
    /// Whether a ring or a vote may have changed since the quorate rings were last listed.
    has_changed: bool,
}

/// Plays a scenario, and returns the number of times that a partition became quorate.
pub(crate) fn run(scenario: &SplitScenario) -> Result<usize, ScenarioFinding> {
    let mut network = SimulatedNetwork::new(scenario);
    let options = network.dice.pick(&["wait_for_all: 0", "wait_for_all: 1", FFSPLIT, FFSPLIT, LMS, LMS]);
    let read = ConfSection::parse(&steps::corosync_conf(&vec![1; scenario.size as usize], options))
        .and_then(|file| Ok((QuorumRules::from_conf(&file)?, DeviceConfig::from_conf(&file)?)));
    let (rules, device) = read.expect("the options above are valid");
    let settings = device.and_then(|device| match &device.model {
        DeviceModel::Net(net) => Some(ClientSettings::new(&device, net)),
        _ => None,
    });
    let title =
        format!("{} nodes with {}, where 0 is the arbiter", scenario.size, options.replace('\n', " "));
    let nodes = rules.votes.keys().map(|id| (*id, SimulatedNode::default())).collect();
    let mut world = QuorumSimulation {
        network,
        configured: rules.votes.keys().copied().collect(),
        cluster: QuorumCluster::all_down(&rules),
        nodes,
        arbiter: Arbiter::new(TlsMode::Off),
        connections: Vec::new(),
        forming: BTreeMap::new(),
        rings: 0,
        grouped_after: None,
        has_changed: true,
    };

    let mut quorate = BTreeSet::new();
    let mut gains = 0;
    while let Some(changed) = world.network.tick() {
        changed.into_iter().for_each(|id| world.reset(id));
        world.form_rings();
        if let Some(settings) = &settings {
            world.run_devices(settings);
        }
        // Nothing happens in most ticks, and comparing sets of nodes is most of the work.
        if std::mem::take(&mut world.has_changed) {
            let quorate_now = world.quorate(rules.device_votes > 0);
            for ring in quorate_now.symmetric_difference(&quorate) {
                gains += usize::from(quorate_now.contains(ring));
                world.network.note(format!(
                    "{} is {}quorate",
                    format_nodes(ring),
                    if quorate_now.contains(ring) { "" } else { "no longer " }
                ));
            }
            quorate = quorate_now;
        }
        let network = &world.network;
        network.require(quorate.len() < 2, "one-quorum", &title)?;
        // Some time after a majority has become calm, it must have quorum. With `wait_for_all` it need not.
        let is_due = options != "wait_for_all: 1"
            && network.calm.as_ref().is_some_and(|(_, since)| network.now > *since + TIME_TO_RECOVER);
        network.require(!is_due || !quorate.is_empty(), "majority-gets-quorum", &title)?;
    }
    Ok(gains)
}

impl QuorumSimulation<'_> {
    /// Resets a node, or the arbiter, whose daemon has stopped or started.
    fn reset(&mut self, id: u32) {
        if id == ARBITER {
            self.arbiter = Arbiter::new(TlsMode::Off);
            for connection in &mut self.connections {
                connection.is_broken_to_arbiter = true;
            }
            return;
        }
        self.cluster.voters.remove(&id);
        // The kernel closes the connection of a device that ends, unless the node has lost its power.
        if let Some(SimulatedNode { connection: Some((connection, _)), .. }) = self.nodes.remove(&id)
            && !self.network.down.contains(&id)
        {
            self.network.send_in_order(id, ARBITER, (connection, ArbiterOutput::Close));
        }
        if !self.network.down.contains(&id) {
            self.nodes.insert(id, SimulatedNode::default());
        }
    }

    /// Returns whether all members of a ring run and are still in it.
    fn is_complete(&self, ring: &Ring) -> bool {
        ring.members.iter().all(|id| self.nodes.get(id).is_some_and(|node| node.ring.id == ring.id))
    }

    /// Returns the members of each complete ring that has a quorate node. With a device, a node counts only after the
    /// device has voted in its ring.
    fn quorate(&self, has_device: bool) -> BTreeSet<NodeSet> {
        let quorate = self
            .cluster
            .voters
            .iter()
            .filter(|(_, voter)| voter.decision().is_quorate())
            .map(|(id, _)| &self.nodes[id]);
        let rings: BTreeMap<_, _> = quorate
            .filter(|node| node.has_voted || !has_device)
            .map(|node| (node.ring.id.sequence, &node.ring))
            .collect();
        rings.into_values().filter(|ring| self.is_complete(ring)).map(|ring| ring.members.clone()).collect()
    }

    /// Groups the nodes that reach each other, and forms each new ring after a random delay.
    fn form_rings(&mut self) {
        if self.grouped_after == Some(self.network.faults) && self.forming.is_empty() {
            return;
        }
        (self.grouped_after, self.has_changed) = (Some(self.network.faults), true);

        // Each node joins the first group with all of whose members it can talk in both directions, or else begins a
        // new one. The calm nodes are the first group, so that they stay together.
        let mut wanted: Vec<NodeSet> = self.network.calm.iter().map(|(nodes, _)| nodes.clone()).collect();
        for &id in self.nodes.keys() {
            match wanted.iter_mut().find(|ring| {
                ring.iter().all(|other| self.network.reaches(id, *other) && self.network.reaches(*other, id))
            }) {
                Some(ring) => ring.extend([id]),
                None => wanted.push([id].into()),
            }
        }
        // Rings that exist already need not form.
        wanted.retain(|members| {
            !members
                .first()
                .map(|id| &self.nodes[id].ring)
                .is_some_and(|ring| ring.members == *members && self.is_complete(ring))
        });
        self.forming.retain(|members, _| wanted.contains(members));
        for members in wanted {
            let now = self.network.now;
            let forms_at = *self
                .forming
                .entry(members.clone())
                .or_insert_with(|| now + Duration::from_millis(self.network.dice.below(3000).into()));
            if now < forms_at {
                continue;
            }
            self.rings += 1;
            self.cluster.form(&members);
            for (_, node) in self.nodes.iter_mut().filter(|(id, _)| members.contains(id)) {
                node.ring =
                    Ring { id: RingId { representative: 0, sequence: self.rings }, members: members.clone() };
                node.has_voted = false;
            }
        }
    }

    /// Delivers the messages that arrive now. One that cannot get through breaks its direction of the connection.
    fn deliver(&mut self) {
        while let Some((from, to, (connection, message))) = self.network.receive() {
            let state = &mut self.connections[connection as usize];
            let is_broken =
                if to == ARBITER { &mut state.is_broken_to_arbiter } else { &mut state.is_broken_to_node };
            *is_broken |= !self.network.reaches(from, to);
            if *is_broken {
                continue;
            }
            // The arbiter is not among the nodes, so `None` means that the message is for it. A node ignores messages
            // on a connection that it has given up.
            match (self.nodes.get_mut(&to), message) {
                (None, ArbiterOutput::Send(message)) => {
                    self.arbiter.receive(self.network.clock(ARBITER), connection, None, &message)
                }
                (None, ArbiterOutput::Close) => self.arbiter.close(connection, ConnectionEnd::ClosedByNode),
                (Some(node), message) => {
                    if let Some((current, client)) = &mut node.connection
                        && *current == connection
                    {
                        let stays_open = match message {
                            ArbiterOutput::Send(message) => client.receive(&message).is_ok(),
                            ArbiterOutput::Close => false,
                        };
                        if !stays_open {
                            node.connection = None;
                        }
                    }
                }
            }
        }
    }

    /// Runs the arbiter and the quorum device of each node for one tick.
    fn run_devices(&mut self, settings: &ClientSettings) {
        self.deliver();
        self.arbiter.tick(self.network.clock(ARBITER));
        for (connection, output) in self.arbiter.outbox.drain(..) {
            let node = self.connections[connection as usize].node;
            self.network.send_in_order(ARBITER, node, (connection, output));
        }
        for (&id, node) in self.nodes.iter_mut().filter(|(_, node)| !node.ring.members.is_empty()) {
            let now = self.network.clock(id);
            let (connection, client) = node.connection.get_or_insert_with(|| {
                self.connections.push(Connection {
                    node: id,
                    is_broken_to_arbiter: false,
                    is_broken_to_node: false,
                });
                (self.connections.len() as u64 - 1, QnetClient::new(now, settings, id))
            });
            // `result` is `None` if the client has failed, and `Some(None)` if it casts no vote in this tick.
            let passes = Some(self.network.is_healthy(id));
            let result =
                client.tick(now, NodeState { configured: &self.configured, ring: &node.ring, passes }).ok();
            for message in client.outbox.drain(..) {
                self.network.send_in_order(id, ARBITER, (*connection, ArbiterOutput::Send(message)));
            }
            let vote = match result {
                Some(vote) => vote,
                // A client that has failed closes its connection, and withdraws its vote.
                None => {
                    self.network.send_in_order(id, ARBITER, (*connection, ArbiterOutput::Close));
                    node.connection = None;
                    Some(false)
                }
            };
            if let Some(vote) = vote {
                let status = |cluster: &QuorumCluster<'_>| cluster.voters.get(&id).map(NodeVoter::status);
                let before = status(&self.cluster);
                self.cluster.vote(id, vote);
                self.has_changed |= !node.has_voted || status(&self.cluster) != before;
                node.has_voted = true;
            }
        }
    }
}

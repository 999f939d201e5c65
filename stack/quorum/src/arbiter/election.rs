//! The arbiter's view of one cluster, and its choice among the partitions.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use super::server::{Ending, Output};
use crate::qnet::{
    Algorithm, Body, HeuristicsResult, Init, Message, NodeList, Refusal, Ring, TieBreaker, Verdict, Vote,
};
use crate::{NODES_MAX, Nodes, list};

const HEARTBEATS: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(120);

/// Returns the time for which a node may use a vote after its last message to the arbiter.
fn lease(heartbeat: Duration) -> Duration {
    // corosync-qdevice notices a missing echo within two heartbeats. The extra quarter allows for clocks that
    // run at different rates.
    heartbeat * 9 / 4
}

fn checked(heartbeat: Duration) -> Result<Duration, Refusal> {
    if HEARTBEATS.contains(&heartbeat) { Ok(heartbeat) } else { Err(Refusal::Heartbeat) }
}

/// The state of a node's connection: open with this number, or ended.
#[derive(Clone, Copy, PartialEq)]
enum Presence {
    Connected(u64),
    Gone(Ending),
}

/// The arbiter's record of one node.
struct Node {
    presence: Presence,
    heard: Duration,
    heartbeat: Duration,
    configured: Nodes,
    /// Its ring, which has no members until the node has reported them.
    ring: Ring,
    heuristics: HeuristicsResult,
    /// The last vote that was sent for its ring, with the number of that message.
    sent: Option<(bool, u32)>,
    has_confirmed_no: bool,
}

impl Node {
    fn connection(&self) -> Option<u64> {
        match self.presence {
            Presence::Connected(connection) => Some(connection),
            Presence::Gone(_) => None,
        }
    }
}

/// The rank of a partition. The fields are compared in order, so the most important is first.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
struct Rank {
    healthy_nodes: usize,
    connected_nodes: usize,
    had_vote: bool,
    has_tie_breaker: bool,
    lowest_node: Reverse<u32>,
}

/// The election of one cluster: its nodes, its options, and the partition that has the vote.
pub(super) struct Election {
    nodes: BTreeMap<u32, Node>,
    algorithm: Algorithm,
    tie_breaker: TieBreaker,
    keeps_active: bool,
    /// The partition that got the vote last.
    active: Nodes,
    sequence: u32,
}

impl Election {
    /// Returns an election without nodes, with the options from a node's `Init`.
    pub(super) fn new(init: &Init) -> Self {
        Self {
            nodes: BTreeMap::new(),
            algorithm: init.algorithm,
            tie_breaker: init.tie_breaker,
            keeps_active: false,
            active: Nodes::new(),
            sequence: 0,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    fn connected(&self) -> impl Iterator<Item = (&u32, &Node)> {
        self.nodes.iter().filter(|(_, node)| node.connection().is_some())
    }

    /// Adds a node that has introduced itself, unless it conflicts with the connected ones.
    pub(super) fn admit(&mut self, now: Duration, connection: u64, init: &Init) -> Result<(), Refusal> {
        let has_others = self.connected().next().is_some();
        let objections = [
            (has_others && init.algorithm != self.algorithm, Refusal::OtherAlgorithm),
            (has_others && init.tie_breaker != self.tie_breaker, Refusal::OtherTieBreaker),
            (self.connected().any(|(id, _)| *id == init.node), Refusal::DuplicateNode),
            (self.nodes.len() >= NODES_MAX && !self.nodes.contains_key(&init.node), Refusal::Internal),
        ];
        if let Some((_, refusal)) = objections.into_iter().find(|(applies, _)| *applies) {
            return Err(refusal);
        }
        let node = Node {
            presence: Presence::Connected(connection),
            heard: now,
            heartbeat: checked(init.heartbeat)?,
            configured: Nodes::new(),
            ring: Ring { id: init.ring, members: Nodes::new() },
            heuristics: HeuristicsResult::Undefined,
            sent: None,
            has_confirmed_no: false,
        };
        self.nodes.insert(init.node, node);
        (self.algorithm, self.tie_breaker) = (init.algorithm, init.tie_breaker);
        Ok(())
    }

    pub(super) fn disconnect(&mut self, id: u32, ending: Ending) {
        self.nodes.entry(id).and_modify(|node| node.presence = Presence::Gone(ending));
    }

    /// Forgets the nodes whose votes have certainly ended, and returns the connections that they still have.
    pub(super) fn forget_silent(&mut self, now: Duration) -> Vec<u64> {
        let silent = self.nodes.extract_if(.., |_, node| now > node.heard + lease(node.heartbeat));
        silent.filter_map(|(_, node)| node.connection()).collect()
    }

    /// Handles a message of an admitted node, and returns the reply if it needs one.
    pub(super) fn answer(
        &mut self,
        now: Duration,
        id: u32,
        message: &Message,
    ) -> Result<Option<Body>, Refusal> {
        let node = self.nodes.get_mut(&id).ok_or(Refusal::Unexpected)?;
        node.heard = now;
        let is_valid = |nodes: &Nodes| nodes.contains(&id) && nodes.len() <= NODES_MAX;
        let unchanged = Verdict { ring: node.ring.id, vote: Vote::Unchanged };
        Ok(Some(match &message.body {
            Body::Echo => Body::EchoReply,
            Body::Ask => Body::AskReply(unchanged),
            Body::SetOption(options) => {
                node.heartbeat = options.heartbeat.map_or(Ok(node.heartbeat), checked)?;
                self.keeps_active = options.keeps_active.unwrap_or(self.keeps_active);
                Body::SetOptionReply(*options)
            }
            Body::VoteReply => {
                node.has_confirmed_no |=
                    node.sent == Some((false, message.sequence.ok_or(Refusal::MissingField)?));
                return Ok(None);
            }
            Body::Heuristics(result) => {
                node.heuristics = *result;
                Body::HeuristicsReply(*result, unchanged)
            }
            Body::NodeList(list @ (NodeList::FirstConfigured(nodes) | NodeList::Configured(nodes))) => {
                node.configured = is_valid(nodes).then(|| nodes.clone()).ok_or(Refusal::BadConfiguration)?;
                Body::NodeListReply(list.kind(), unchanged)
            }
            Body::NodeList(list @ NodeList::Membership(ring, result)) => {
                node.ring = is_valid(&ring.members).then(|| ring.clone()).ok_or(Refusal::BadMembership)?;
                (node.heuristics, node.sent) = (*result, None);
                Body::NodeListReply(list.kind(), Verdict { ring: ring.id, vote: Vote::Wait })
            }
            Body::NodeList(list @ NodeList::Quorum) => Body::NodeListReply(list.kind(), unchanged),
            _ => return Err(Refusal::Unexpected),
        }))
    }

    /// Ranks the partition of a node, unless it cannot get the vote.
    fn rank(&self, node: &Node) -> Option<Rank> {
        let members = &node.ring.members;
        let is_lms = self.algorithm == Algorithm::Lms;
        if node.configured.is_empty() || !is_lms && members.len() * 2 < node.configured.len() {
            return None;
        }
        let present = || self.connected().filter(|(_, other)| other.ring == node.ring);
        Some(Rank {
            healthy_nodes: present().filter(|(_, other)| other.heuristics != HeuristicsResult::Fail).count(),
            connected_nodes: present().count(),
            had_vote: (is_lms || self.keeps_active) && !members.is_disjoint(&self.active),
            has_tie_breaker: members.contains(&self.tie_breaker.among(node.configured.iter().copied())?),
            lowest_node: Reverse(*members.first()?),
        })
    }

    /// Returns whether a node outside the partition `winner` might still use a vote.
    fn is_rival(&self, node: &Node, winner: &Ring) -> bool {
        // corosync counts a vote only in the ring for which it was cast, and a device that has closed its
        // connection casts no further one. So there is no need to wait for a node that has shut down.
        let has_left = node.presence == Presence::Gone(Ending::ClosedByNode)
            && self.connected().any(|(_, other)| other.ring.supersedes(&node.ring));
        !(node.has_confirmed_no || node.ring == *winner || has_left)
    }

    /// Sends the votes that have changed: at once to the losers, and to the winners when that is safe.
    pub(super) fn decide(&mut self, now: Duration, name: &str, outbox: &mut Vec<(u64, Output)>) {
        // One node represents all that have reported the same ring and configuration.
        let mut delegates: Vec<&Node> = Vec::new();
        for (_, node) in self.connected() {
            if !delegates.iter().any(|other| other.ring == node.ring && other.configured == node.configured) {
                delegates.push(node);
            }
        }
        // While the members of a ring disagree about it, some reports are still on their way, so nothing is
        // decided.
        let is_contradicted = |ring: &Ring| {
            self.connected().any(|(id, other)| ring.members.contains(id) && other.ring != *ring)
        };
        if delegates.iter().any(|node| is_contradicted(&node.ring)) {
            return;
        }
        let ranked = delegates.into_iter().filter_map(|node| Some((self.rank(node)?, node)));
        let best = ranked.max_by(|a, b| a.0.cmp(&b.0)).map(|(_, node)| node);
        let is_safe = best.is_some_and(|best| {
            // After a restart of the arbiter, a node that has not connected yet may still have a vote, for up
            // to one lease.
            let knows_all =
                now > lease(best.heartbeat) || best.configured.iter().all(|id| self.nodes.contains_key(id));
            knows_all && !self.nodes.values().any(|node| self.is_rival(node, &best.ring))
        });
        let winner = best.map(|node| node.ring.clone());
        for (id, node) in &mut self.nodes {
            let has_won = winner.as_ref() == Some(&node.ring);
            let is_news = node.sent.is_none_or(|(sent, _)| sent != has_won) && !node.ring.members.is_empty();
            let Some(connection) = node.connection().filter(|_| is_news && (is_safe || !has_won)) else {
                continue;
            };
            let (vote, article) = if has_won { (Vote::Yes, "the") } else { (Vote::No, "no") };
            tracing::info!(
                "Node {id} of {name:?}, in the partition {}, gets {article} vote",
                list(&node.ring.members)
            );
            self.sequence = self.sequence.wrapping_add(1);
            node.sent = Some((has_won, self.sequence));
            if has_won {
                (node.has_confirmed_no, self.active) = (false, node.ring.members.clone());
            }
            let body = Body::Vote(Verdict { ring: node.ring.id, vote });
            outbox.push((connection, Output::Send(Message { sequence: Some(self.sequence), body })));
        }
    }
}

//! Gives its vote to one partition of each cluster.
//!
//! A partition gets the vote only after every other node has confirmed that it has none, or has been silent for so long that it
//! must have dropped it. After a restart, the arbiter assumes that every node has a vote.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::qnet::{Field, Message, Refusal, Ring, SIZE_MAX, kind, refusal, value};
use crate::{Nodes, list};

/// Returns for how long a node may use a vote after the arbiter has last heard it.
fn lease(heartbeat: Duration) -> Duration {
    // corosync-qdevice notices a missing echo within two heartbeats. The rest allows for different clocks.
    heartbeat * 9 / 4
}

#[derive(Default)]
struct Node {
    connection: Option<u64>,
    heard: Duration,
    heartbeat: Duration,
    configured: Nodes,
    ring: Ring,
    fails_heuristics: bool,
    /// The last vote that was sent for its ring, with the number of that message.
    sent: Option<(bool, u32)>,
    has_confirmed_no: bool,
}

#[derive(Default)]
struct Cluster {
    nodes: BTreeMap<u32, Node>,
    algorithm: u16,
    tie_breaker: u64,
    keeps_active: bool,
    active: Nodes,
    sequence: u32,
}

/// An arbiter. Its time counts from its start.
#[derive(Default)]
pub struct Arbiter {
    clusters: BTreeMap<String, Cluster>,
    /// The cluster that each connection has named.
    connections: BTreeMap<u64, String>,
    /// What to send on which connection. `None` closes it.
    pub outbox: Vec<(u64, Option<Message>)>,
}

impl Arbiter {
    /// Takes in a message.
    pub fn receive(&mut self, now: Duration, connection: u64, message: &Message) {
        match self.answer(now, connection, message) {
            Ok(reply) => self.outbox.extend(reply.map(|reply| (connection, Some(reply)))),
            Err((code, meaning)) => {
                tracing::warn!("Refusing connection {connection}: {meaning}");
                let mut reply = message.reply(&[]).with(Field::ERROR, code);
                if message.kind != kind::INIT {
                    reply.kind = kind::ERROR;
                }
                self.outbox.push((connection, Some(reply)));
                self.close(connection);
            }
        }
        self.tick(now);
    }

    /// Ends a connection.
    pub fn close(&mut self, connection: u64) {
        let cluster = self.connections.remove(&connection).and_then(|name| self.clusters.get_mut(&name));
        if let Some(node) = cluster.and_then(|cluster| cluster.node(connection).ok()) {
            node.connection = None;
        }
        self.outbox.push((connection, None));
    }

    /// Lets time pass.
    pub fn tick(&mut self, now: Duration) {
        let silent = self.clusters.values_mut().flat_map(|cluster| {
            cluster.nodes.extract_if(.., |_, node| now > node.heard + lease(node.heartbeat))
        });
        for connection in silent.filter_map(|(_, node)| node.connection).collect::<Vec<_>>() {
            self.close(connection);
        }
        self.clusters.retain(|_, cluster| !cluster.nodes.is_empty());
        for (name, cluster) in &mut self.clusters {
            cluster.decide(now, name, &mut self.outbox);
        }
    }

    fn answer(
        &mut self,
        now: Duration,
        connection: u64,
        message: &Message,
    ) -> Result<Option<Message>, Refusal> {
        let Some(name) = self.connections.get(&connection) else {
            let name = message
                .values(Field::CLUSTER)
                .next()
                .filter(|_| message.kind == kind::PREINIT)
                .ok_or(refusal::UNEXPECTED)?;
            self.connections.insert(connection, name.escape_ascii().to_string());
            return Ok(Some(
                message.reply(&[]).with(Field::TLS, false).with(Field::NEEDS_CERTIFICATE, false),
            ));
        };
        let cluster = self.clusters.entry(name.clone()).or_default();
        if message.get(Field::HEARTBEAT).is_ok_and(|ms: u32| !(1000..=120_000).contains(&ms)) {
            return Err(refusal::HEARTBEAT);
        }
        if message.kind == kind::INIT && cluster.node(connection).is_err() {
            return cluster.admit(now, connection, message).map(Some);
        }
        let node = cluster.node(connection)?;
        node.heard = now;
        node.fails_heuristics =
            message.get(Field::HEURISTICS).map_or(node.fails_heuristics, |result: u8| result == value::NO);
        let mut vote = value::UNCHANGED;
        match message.kind {
            kind::ECHO => return Ok(Some(message.reply(&[]))),
            kind::SET_OPTION => {
                node.heartbeat = message.get(Field::HEARTBEAT).map_or(node.heartbeat, Duration::from_millis);
                cluster.keeps_active =
                    message.get(Field::KEEP_ACTIVE).map_or(cluster.keeps_active, |is_on: u8| is_on > 0);
                return Ok(Some(message.reply(&[Field::HEARTBEAT, Field::KEEP_ACTIVE])));
            }
            kind::VOTE_REPLY => {
                node.has_confirmed_no |= node.sent == Some((false, message.get(Field::SEQUENCE)?));
                return Ok(None);
            }
            kind::NODE_LIST => match message.get(Field::LIST)? {
                ..value::MEMBERSHIP => node.configured = message.nodes()?,
                value::MEMBERSHIP => {
                    node.ring = Ring { id: message.get(Field::RING)?, members: message.nodes()? };
                    (node.sent, vote) = (None, value::WAIT);
                }
                _ => {}
            },
            kind::ASK | kind::HEURISTICS => {}
            _ => return Err(refusal::UNEXPECTED),
        }
        Ok(Some(
            message
                .reply(&[Field::LIST, Field::HEURISTICS])
                .with(Field::RING, node.ring.id)
                .with(Field::VOTE, vote),
        ))
    }
}

impl Cluster {
    fn node(&mut self, connection: u64) -> Result<&mut Node, Refusal> {
        self.nodes.values_mut().find(|node| node.connection == Some(connection)).ok_or(refusal::UNEXPECTED)
    }

    fn connected(&self) -> impl Iterator<Item = (&u32, &Node)> {
        self.nodes.iter().filter(|(_, node)| node.connection.is_some())
    }

    fn admit(&mut self, now: Duration, connection: u64, init: &Message) -> Result<Message, Refusal> {
        let (id, algorithm, tie_breaker) =
            (init.get(Field::NODE_ID)?, init.get(Field::ALGORITHM)?, init.get(Field::TIE_BREAKER)?);
        let (algorithms, has_others) = ([value::FFSPLIT, value::LMS], self.connected().next().is_some());
        let objections = [
            (!algorithms.contains(&algorithm), refusal::ALGORITHM),
            (has_others && algorithm != self.algorithm, refusal::OTHER_ALGORITHM),
            (has_others && tie_breaker != self.tie_breaker, refusal::OTHER_TIE_BREAKER),
            (self.connected().any(|(other, _)| *other == id), refusal::DUPLICATE),
        ];
        if let Some((_, refusal)) = objections.into_iter().find(|(applies, _)| *applies) {
            return Err(refusal);
        }
        let heartbeat = Duration::from_millis(init.get(Field::HEARTBEAT)?);
        let ring = Ring { id: init.get(Field::RING)?, members: Nodes::new() };
        self.nodes.insert(
            id,
            Node { connection: Some(connection), heard: now, heartbeat, ring, ..Node::default() },
        );
        (self.algorithm, self.tie_breaker) = (algorithm, tie_breaker);
        let reply = init
            .reply(&[])
            .with(Field::ERROR, 0_u16)
            .with_abilities()
            .with_list(Field::ALGORITHMS, algorithms);
        Ok(reply.with(Field::REQUEST_MAX, SIZE_MAX).with(Field::REPLY_MAX, SIZE_MAX))
    }

    /// Ranks the partition of a node, unless it cannot get the vote.
    fn rank(&self, node: &Node) -> Option<impl Ord + use<>> {
        let (members, is_lms) = (&node.ring.members, self.algorithm == value::LMS);
        if members.is_empty()
            || node.configured.is_empty()
            || !is_lms && members.len() * 2 < node.configured.len()
        {
            return None;
        }
        let present = || self.connected().filter(|(_, other)| other.ring == node.ring);
        let favourite = match self.tie_breaker {
            value::LOWEST => *node.configured.first()?,
            value::HIGHEST => *node.configured.last()?,
            named => named as u32,
        };
        Some((
            present().filter(|(_, other)| !other.fails_heuristics).count(),
            present().count(),
            (is_lms || self.keeps_active) && !members.is_disjoint(&self.active),
            members.contains(&favourite),
            std::cmp::Reverse(*members.first()?),
        ))
    }

    fn decide(&mut self, now: Duration, name: &str, outbox: &mut Vec<(u64, Option<Message>)>) {
        let is_contradicted = |ring: &Ring| {
            self.connected().any(|(id, other)| ring.members.contains(id) && other.ring != *ring)
        };
        if self.connected().any(|(_, node)| is_contradicted(&node.ring)) {
            return;
        }
        let best = self
            .connected()
            .filter_map(|(_, node)| Some((self.rank(node)?, node)))
            .max_by(|a, b| a.0.cmp(&b.0))
            .map(|(_, node)| node);
        let is_safe = best.is_some_and(|best| {
            let knows_all =
                now > lease(best.heartbeat) || best.configured.iter().all(|id| self.nodes.contains_key(id));
            knows_all && self.nodes.values().all(|node| node.has_confirmed_no || node.ring == best.ring)
        });
        let winner = best.map(|node| node.ring.clone());
        for (id, node) in &mut self.nodes {
            let vote = winner.as_ref() == Some(&node.ring);
            let is_news = node.sent.is_none_or(|(sent, _)| sent != vote) && !node.ring.members.is_empty();
            let Some(connection) = node.connection.filter(|_| is_news && (is_safe || !vote)) else {
                continue;
            };
            tracing::info!(
                "Node {id} of {name}, in the partition {}, gets {} vote",
                list(&node.ring.members),
                if vote { "the" } else { "no" }
            );
            self.sequence = self.sequence.wrapping_add(1);
            node.sent = Some((vote, self.sequence));
            if vote {
                (node.has_confirmed_no, self.active) = (false, node.ring.members.clone());
            }
            let message =
                Message::new(kind::VOTE).with(Field::SEQUENCE, self.sequence).with(Field::RING, node.ring.id);
            outbox.push((
                connection,
                Some(message.with(Field::VOTE, if vote { value::YES } else { value::NO })),
            ));
        }
    }
}

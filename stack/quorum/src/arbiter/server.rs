//! The arbiter's handling of connections, from the greeting to the close.

use std::collections::BTreeMap;
use std::time::Duration;

use super::election::Election;
use crate::qnet::{Body, Init, Message, Refusal, TlsMode};

const CLUSTERS_MAX: usize = 1000;
const CLUSTER_NAME_MAX: usize = 255;

/// An action that the shell must take on a connection.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Output {
    /// Send this message.
    Send(Message),
    /// Close it.
    Close,
}

/// The way in which a connection has ended.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Ending {
    /// The node has closed it, so its device knows that it has no arbiter.
    ClosedByNode,
    /// The network or the arbiter has ended it. The node may not have noticed that yet.
    Broken,
}

/// The state of a connection that has named its cluster.
struct Session {
    cluster: String,
    /// The node, after it has been admitted.
    node: Option<u32>,
}

/// The state machine of an arbiter for any number of clusters. All times are measured from its start.
pub struct Arbiter {
    tls: TlsMode,
    elections: BTreeMap<String, Election>,
    sessions: BTreeMap<u64, Session>,
    /// The actions for the shell, each with the number of its connection.
    pub outbox: Vec<(u64, Output)>,
}

impl Arbiter {
    /// Returns an arbiter that knows no node yet.
    #[must_use]
    pub fn new(tls: TlsMode) -> Self {
        Self { tls, elections: BTreeMap::new(), sessions: BTreeMap::new(), outbox: Vec::new() }
    }

    /// Returns whether a node has been admitted on a connection. The arbiter itself closes such a connection
    /// when it falls silent.
    #[must_use]
    pub fn is_admitted(&self, connection: u64) -> bool {
        self.sessions.get(&connection).is_some_and(|session| session.node.is_some())
    }

    /// Handles a message. If it came through TLS, `certified` is the common name in the node's certificate.
    pub fn receive(&mut self, now: Duration, connection: u64, certified: Option<&str>, message: &Message) {
        match self.answer(now, connection, certified, message) {
            Ok(body) => self.outbox.extend(body.map(|body| (connection, Output::Send(message.reply(body))))),
            Err(refusal) => {
                let is_init = matches!(message.body, Body::Init(_));
                let reply =
                    message.reply(if is_init { Body::InitReply(Err(refusal)) } else { Body::Error(refusal) });
                self.refuse_with(connection, refusal, reply);
            }
        }
        if let Some(Session { cluster, .. }) = self.sessions.get(&connection)
            && let Some(election) = self.elections.get_mut(cluster)
        {
            election.decide(now, cluster, &mut self.outbox);
        }
    }

    /// Refuses bytes that cannot be decoded, and ends their connection.
    pub fn refuse(&mut self, connection: u64, refusal: Refusal) {
        self.refuse_with(connection, refusal, Message { sequence: None, body: Body::Error(refusal) });
    }

    fn refuse_with(&mut self, connection: u64, refusal: Refusal, reply: Message) {
        tracing::warn!("Refusing connection {connection}: {refusal}");
        self.outbox.push((connection, Output::Send(reply)));
        self.close(connection, Ending::Broken);
    }

    /// Ends a connection.
    pub fn close(&mut self, connection: u64, ending: Ending) {
        if let Some(Session { cluster, node: Some(node) }) = self.sessions.remove(&connection)
            && let Some(election) = self.elections.get_mut(&cluster)
        {
            election.disconnect(node, ending);
        }
        self.outbox.push((connection, Output::Close));
    }

    /// Drops the nodes that have been silent for too long, and sends the votes that are now safe.
    pub fn tick(&mut self, now: Duration) {
        let silent: Vec<_> =
            self.elections.values_mut().flat_map(|election| election.forget_silent(now)).collect();
        silent.into_iter().for_each(|connection| self.close(connection, Ending::Broken));
        self.elections.retain(|_, election| !election.is_empty());
        for (name, election) in &mut self.elections {
            election.decide(now, name, &mut self.outbox);
        }
    }

    fn answer(
        &mut self,
        now: Duration,
        connection: u64,
        certified: Option<&str>,
        message: &Message,
    ) -> Result<Option<Body>, Refusal> {
        match (self.sessions.get(&connection), &message.body) {
            (None, Body::Preinit(cluster)) if cluster.len() > CLUSTER_NAME_MAX => Err(Refusal::TooLong),
            (None, Body::Preinit(cluster)) => {
                self.sessions.insert(connection, Session { cluster: cluster.clone(), node: None });
                Ok(Some(Body::PreinitReply(self.tls, self.tls != TlsMode::Off)))
            }
            (Some(Session { cluster, node: None }), Body::Init(init)) => {
                self.admit(now, connection, cluster.clone(), certified, init)?;
                Ok(Some(Body::InitReply(Ok(()))))
            }
            (Some(Session { cluster, node: Some(node) }), _) => {
                self.elections.get_mut(cluster).ok_or(Refusal::Unexpected)?.answer(now, *node, message)
            }
            _ => Err(Refusal::Unexpected),
        }
    }

    fn admit(
        &mut self,
        now: Duration,
        connection: u64,
        cluster: String,
        certified: Option<&str>,
        init: &Init,
    ) -> Result<(), Refusal> {
        if !certified.map_or(self.tls != TlsMode::Required, |name| name.eq_ignore_ascii_case(&cluster)) {
            return Err(Refusal::TlsRequired);
        }
        if self.elections.len() >= CLUSTERS_MAX && !self.elections.contains_key(&cluster) {
            return Err(Refusal::Internal);
        }
        self.elections
            .entry(cluster.clone())
            .or_insert_with(|| Election::new(init))
            .admit(now, connection, init)?;
        let node = init.node;
        match certified {
            Some(_) => tracing::info!("Connection {connection} is node {node} of {cluster:?}, with TLS"),
            None => tracing::warn!(
                "Connection {connection} claims to be node {node} of {cluster:?}. It uses clear text, so this is not verified"
            ),
        }
        self.sessions.insert(connection, Session { cluster, node: Some(node) });
        Ok(())
    }
}

//! The core of the daemon, with its inputs and outputs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};

use super::clients::ClientSession;
use super::inventory::DeviceInventory;
use super::operation::FenceOperation;
use super::task::DeviceTask;
use crate::history::FencingHistory;
use crate::message::{ClientEvent, ClientMessage, FencerReply, HistoryRecord, OperationInfo, PeerMessage};
use crate::runner::CallQueue;
use crate::{ActionOutcome, AgentRun, FencerConfig};

/// An event that the shell passes to the core.
pub enum FencerInput {
    /// A client has connected.
    Connected {
        /// The number by which the shell knows it.
        client: u64,
        /// The id of its process.
        process: u32,
        /// Whether it may change devices and levels.
        is_privileged: bool,
    },
    /// A client has gone.
    Disconnected(u64),
    /// A client has sent a message, with an id if it waits for the response.
    Request(u64, Option<u32>, ClientMessage),
    /// A peer, perhaps this one, has sent a message. All peers get messages in the same order.
    Peer(String, PeerMessage),
    /// These peers are the members now.
    Members(BTreeSet<String>),
    /// These are corosync's ids of all nodes.
    NodeIds(BTreeMap<u32, String>),
    /// The configuration has changed.
    Configured(FencerConfig),
    /// An agent has ended.
    Ended(u64, ActionOutcome),
    /// Time has passed.
    Tick,
}

/// A command that the core returns for the shell to carry out.
pub enum FencerOutput {
    /// Send a client the response with this id, or else an event.
    Client(u64, Option<u32>, ClientEvent),
    /// Send a message to one peer, or to all including this one.
    Peer(Option<String>, PeerMessage),
    /// Start an agent.
    Run(AgentRun),
}

/// The client or peer that gets the reply to a request.
#[derive(Clone)]
pub(super) enum ReplyRecipient {
    Client(u64, Option<u32>),
    Peer(String),
}

/// The state machine of one fencing daemon. It takes a [`FencerInput`] and a time, and returns [`FencerOutput`]s.
pub struct FencerCore {
    pub(super) name: String,
    pub(super) now: Duration,
    /// The time since 1970, which only the history uses.
    pub(super) date: Duration,
    pub(super) random: ChaCha8Rng,
    pub(super) outputs: Vec<FencerOutput>,
    pub(super) clients: BTreeMap<u64, ClientSession>,
    pub(super) members: BTreeSet<String>,
    pub(super) node_ids: BTreeMap<u32, String>,
    pub(super) inventory: DeviceInventory,
    /// The agents that are being asked for their metadata, with the ids of those calls.
    pub(super) describing: BTreeMap<String, u64>,
    pub(super) runner: CallQueue,
    pub(super) tasks: Vec<DeviceTask>,
    pub(super) operations: Vec<FenceOperation>,
    /// All unfinished operations in the order on which the peers agree, and when each counts as abandoned.
    pub(super) queue: Vec<(OperationInfo, Duration)>,
    pub(super) history: FencingHistory,
}

impl FencerCore {
    /// Returns a daemon that is the only member. The seed must differ between nodes and between starts.
    #[must_use]
    pub fn new(name: &str, seed: u64) -> Self {
        Self {
            name: name.to_owned(),
            now: Duration::ZERO,
            date: Duration::ZERO,
            random: ChaCha8Rng::seed_from_u64(seed),
            outputs: Vec::new(),
            clients: BTreeMap::new(),
            members: [name.to_owned()].into(),
            node_ids: BTreeMap::new(),
            inventory: DeviceInventory::default(),
            describing: BTreeMap::new(),
            runner: CallQueue::default(),
            tasks: Vec::new(),
            operations: Vec::new(),
            queue: Vec::new(),
            history: FencingHistory::default(),
        }
    }

    /// Handles an input. `now` is a monotonic time, and `date` the time since 1970.
    pub fn handle(&mut self, now: Duration, date: Duration, input: FencerInput) -> Vec<FencerOutput> {
        (self.now, self.date) = (now, date);
        match input {
            FencerInput::Connected { client, process, is_privileged } => {
                self.connect(client, process, is_privileged)
            }
            FencerInput::Disconnected(client) => drop(self.clients.remove(&client)),
            FencerInput::Request(client, id, message) => self.receive_from_client(client, id, message),
            FencerInput::Peer(peer, message) => self.receive_from_peer(peer, message),
            FencerInput::Members(members) => self.set_members(members),
            FencerInput::NodeIds(ids) => self.node_ids = ids,
            FencerInput::Configured(configuration) => {
                self.inventory.configure(configuration);
                self.describe_agents();
            }
            FencerInput::Ended(id, outcome) => self.runner.end(now, id, outcome),
            FencerInput::Tick => {}
        }
        self.queue.retain(|(subject, until)| *until > now && self.members.contains(&subject.origin));
        self.advance_operations();
        self.advance_tasks();
        std::mem::take(&mut self.outputs)
    }

    /// Returns when the next [`FencerInput::Tick`] is due.
    #[must_use]
    pub fn next_tick(&self) -> Option<Duration> {
        let operations = self.operations.iter().flat_map(FenceOperation::tick_times);
        let queue = self.queue.iter().map(|(_, until)| *until);
        self.runner.tick_times().chain(operations).chain(queue).filter(|at| *at > self.now).min()
    }

    /// Returns the history of fencing as this daemon knows it, sorted by id.
    #[must_use]
    pub fn records(&self) -> Vec<HistoryRecord> {
        self.history.list(None)
    }

    pub(super) fn new_id(&mut self) -> String {
        format!("{:016x}{:016x}", self.random.next_u64(), self.random.next_u64())
    }

    pub(super) fn reply(&mut self, asker: &ReplyRecipient, reply: FencerReply) {
        self.outputs.push(match asker.clone() {
            ReplyRecipient::Client(client, id) => FencerOutput::Client(client, id, ClientEvent::Reply(reply)),
            ReplyRecipient::Peer(peer) => FencerOutput::Peer(Some(peer), PeerMessage::Reply(reply)),
        });
    }

    pub(super) fn send(&mut self, peer: &str, message: PeerMessage) {
        self.outputs.push(FencerOutput::Peer(Some(peer.to_owned()), message));
    }

    pub(super) fn broadcast(&mut self, message: PeerMessage) {
        self.outputs.push(FencerOutput::Peer(None, message));
    }
}

//! The state of one daemon.
//!
//! The peer that a client asks leads an *operation*: it queries all peers, has one step after another carried out, and announces the
//! result. What a peer does with its own devices is a *task*.

mod clients;
mod operation;
mod peers;
mod task;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::SeedableRng;

use crate::device::{Abilities, Device};
use crate::history::History;
use crate::runner::Runner;
use crate::topology::{Attributes, Topology};
use crate::{Element, Outcome, Run};

/// The bits of `st_callopt`.
mod option {
    pub(super) const MAY_FENCE_ITSELF: u32 = 0x2;
    pub(super) const CONFIRMED_BY_HAND: u32 = 0x8;
    pub(super) const NO_REPLY: u32 = 0x10;
    pub(super) const TARGET_IS_ID: u32 = 0x200;
    pub(super) const CLEAR: u32 = 0x8_0000;
    pub(super) const SYNCHRONISE: u32 = 0x10_0000;

    pub(super) fn has(request: &crate::Element, bit: u32) -> bool {
        request.number::<u32>("st_callopt") & bit != 0
    }
}

/// The devices and levels from the CIB or from a file.
#[derive(Clone, Default)]
pub struct Configuration {
    /// The devices that this node may use.
    pub devices: BTreeMap<String, Device>,
    /// The levels.
    pub topology: Topology,
    pub(crate) attributes: BTreeMap<String, Attributes>,
}

/// What happens to a daemon.
pub enum Input {
    /// A client has connected: its number, its process, and whether it may change devices and levels.
    Connected(u64, u32, bool),
    /// A client has gone.
    Disconnected(u64),
    /// A client has sent a message, with an id if it waits for the response.
    Request(u64, Option<u32>, Element),
    /// A peer, perhaps this one, has sent a message. All peers get messages in the same order.
    Peer(String, Element),
    /// These peers are the members now.
    Members(BTreeSet<String>),
    /// These are corosync's ids of all nodes.
    NodeIds(BTreeMap<u32, String>),
    /// The configuration has changed.
    Configured(Configuration),
    /// An agent has ended.
    Ended(u64, Outcome),
    /// Time has passed.
    Tick,
}

/// What a daemon has to do.
pub enum Output {
    /// Send a client the response with this id, or else an event.
    Client(u64, Option<u32>, Element),
    /// Send a message to one peer, or to all including this one.
    Peer(Option<String>, Element),
    /// Start an agent.
    Run(Run),
}

/// Who gets the reply to a request.
#[derive(Clone)]
enum Asker {
    Client(u64, Option<u32>),
    Peer(String),
}

/// One fencing daemon.
pub struct Fencer {
    name: String,
    now: Duration,
    /// The time since 1970, which only the history uses.
    date: Duration,
    random: ChaCha8Rng,
    outputs: Vec<Output>,
    clients: BTreeMap<u64, clients::Client>,
    members: BTreeSet<String>,
    node_ids: BTreeMap<u32, String>,
    configured: Configuration,
    /// What clients have added.
    registered: Configuration,
    /// The devices that have answered this node.
    verified: BTreeSet<String>,
    agents: BTreeMap<String, Abilities>,
    /// The agents that are being asked for their metadata, with the ids of those calls.
    describing: BTreeMap<String, u64>,
    runner: Runner,
    tasks: Vec<task::Task>,
    operations: Vec<operation::Operation>,
    /// The queries of all unfinished operations in the order on which the peers agree, and when each counts as abandoned.
    queue: Vec<(Element, Duration)>,
    pub(crate) history: History,
}

impl Fencer {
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
            configured: Configuration::default(),
            registered: Configuration::default(),
            verified: BTreeSet::new(),
            agents: BTreeMap::new(),
            describing: BTreeMap::new(),
            runner: Runner::default(),
            tasks: Vec::new(),
            operations: Vec::new(),
            queue: Vec::new(),
            history: History::default(),
        }
    }

    /// Takes an input. `now` is a monotonic time, and `date` the time since 1970.
    pub fn handle(&mut self, now: Duration, date: Duration, input: Input) -> Vec<Output> {
        (self.now, self.date) = (now, date);
        match input {
            Input::Connected(client, process, is_privileged) => self.connect(client, process, is_privileged),
            Input::Disconnected(client) => drop(self.clients.remove(&client)),
            Input::Request(client, id, request) => self.hear_client(client, id, request),
            Input::Peer(peer, message) => self.hear_peer(peer, message),
            Input::Members(members) => self.set_members(members),
            Input::NodeIds(ids) => self.node_ids = ids,
            Input::Configured(configuration) => self.configure(configuration),
            Input::Ended(id, outcome) => self.runner.end(now, id, outcome),
            Input::Tick => {}
        }
        self.queue.retain(|(query, until)| *until > now && self.members.contains(query.get("st_origin")));
        self.advance_operations();
        self.advance_tasks();
        std::mem::take(&mut self.outputs)
    }

    /// Returns when the next [`Input::Tick`] is due.
    #[must_use]
    pub fn next_tick(&self) -> Option<Duration> {
        let operations = self.operations.iter().flat_map(operation::Operation::times);
        self.runner
            .times()
            .chain(operations)
            .chain(self.queue.iter().map(|(_, until)| *until))
            .filter(|at| *at > self.now)
            .min()
    }

    fn configure(&mut self, mut configuration: Configuration) {
        configuration.devices.retain(|id, device| {
            device.check().inspect_err(|why| tracing::error!("The device {id} is ignored: {why}")).is_ok()
        });
        if configuration.devices != self.configured.devices {
            tracing::info!("The configured devices are {:?}", configuration.devices.keys());
        }
        self.configured = configuration;
        self.describe_agents();
    }

    fn device(&self, id: &str) -> Option<&Device> {
        self.configured.devices.get(id).or(self.registered.devices.get(id))
    }

    fn devices(&self) -> BTreeMap<&String, &Device> {
        self.registered.devices.iter().chain(&self.configured.devices).collect()
    }

    fn send(&mut self, asker: &Asker, message: Element) {
        self.outputs.push(match asker.clone() {
            Asker::Client(client, id) => Output::Client(client, id, message),
            Asker::Peer(peer) => Output::Peer(Some(peer), message),
        });
    }

    fn broadcast(&mut self, message: Element) {
        self.outputs.push(Output::Peer(None, message));
    }
}

pub(crate) fn command(operation: &str) -> Element {
    Element::new("stonith_command").with("t", "stonith-ng").with("st_op", operation)
}

fn reply(request: &Element, outcome: &Outcome) -> Element {
    let echoed = ["st_op", "st_callid", "st_callopt", "st_clientid", "st_clientname", "st_remote_op"];
    outcome.write(Element::new("st-reply").with("t", "stonith-ng").copying(request, &echoed))
}

/// Returns the seconds that a request allows for one device.
fn timeout(request: &Element) -> u64 {
    Some(request.number::<u32>("st_timeout")).filter(|seconds| *seconds > 0).unwrap_or(60).into()
}

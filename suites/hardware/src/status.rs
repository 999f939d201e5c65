//! What is known about a node right now. The process that watches a node writes it into the state folder, where others read it.
//!
//! Only one process watches a node at a time. A run or a check claims that role by locking the file
//! `KEY.wanted`, and [`keep_watching`] stops its own witnesses while that file is locked.

use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_devices::Power;
use fencelab_suites::StopHandle;
use fencelab_suites::model::timeline::WitnessLog;
use serde::{Deserialize, Serialize};

use crate::access::DeviceAccess;
use crate::inventory::LabNode;
use crate::journal::{Journal, PendingRestore};
use crate::witness::{RUN_POLL_SECONDS, WitnessState, WitnessThreads};
use crate::{Error, StateStore, clock};

/// The seconds between two polls of the devices of a node that nobody uses.
const IDLE_POLL_SECONDS: f64 = 5.0;
/// The age at which a written status no longer counts.
const STALE_AFTER_SECONDS: f64 = 3.0;

/// The current status of a node, as `lab check` and the live page show it.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct NodeStatus {
    /// Its name.
    pub node: String,
    /// When this was written, in seconds since 1970.
    pub at: f64,
    /// The state on which its witnesses agree. `None` is unknown.
    pub power: Option<Power>,
    /// What may be done with it, in words.
    pub allowed: String,
    /// Who has reserved it.
    pub holder: Option<String>,
    /// What the holder is doing.
    pub doing: Option<String>,
    /// Its feeds and its BMC.
    pub plugs: Vec<PlugStatus>,
    /// What each witness has reported in the last [`NodeStatus::HISTORY`] seconds.
    pub witnesses: Vec<WitnessLog>,
    /// What needs attention.
    pub problems: Vec<String>,
}

/// The state of a feed or a BMC.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct PlugStatus {
    /// The outlet and its device.
    pub plug: String,
    /// The name of the outlet.
    pub name: Option<String>,
    /// What the device last reported.
    pub power: Option<Power>,
    /// Its load.
    pub watts: Option<f64>,
}

impl NodeStatus {
    /// The seconds that the timelines cover.
    pub const HISTORY: f64 = 120.0;

    pub(crate) fn new(node: &LabNode) -> Self {
        let actions: Vec<&str> = node.allow.iter().map(|action| action.name()).collect();
        let allowed = match actions[..] {
            _ if node.is_protected => "protected, never switched".to_owned(),
            [] => "only read".to_owned(),
            _ => format!("may be switched: {}", actions.join(", ")),
        };
        let plugs = node.outlets.iter().map(|outlet| PlugStatus {
            plug: outlet.to_string(),
            name: outlet.name.clone(),
            ..PlugStatus::default()
        });
        Self { node: node.name.clone(), allowed, plugs: plugs.collect(), ..Self::default() }
    }

    /// Reads the status of a node from the state folder. If no process watches the node, its state is
    /// unknown.
    #[must_use]
    pub fn read(node: &LabNode, store: &StateStore) -> Self {
        let written = store.read::<Self>(&format!("{}.status", node.key())).unwrap_or_default();
        written
            .filter(|status| status.at > clock::now() - STALE_AFTER_SECONDS)
            .unwrap_or_else(|| Self::new(node))
            .with_journal(node, store)
    }

    /// Adds the problems that the journals show: an unreadable journal, a run that has not restored the node,
    /// and overdue orders.
    fn with_journal(mut self, node: &LabNode, store: &StateStore) -> Self {
        // The first journal that cannot be read or has an unfinished run decides.
        let first_problem = node.outlets.iter().find_map(|outlet| {
            Journal::read(store, &outlet.key()).map(|journal| journal.unfinished).transpose()
        });
        match first_problem {
            Some(Err(error)) => self.problems.push(error.to_string()),
            Some(Ok(run)) if self.holder.is_none() => {
                let what = match &run.broken {
                    Some(why) if !run.awaits_order => format!("it is broken: {why}"),
                    _ => "a run has not finished".to_owned(),
                };
                self.problems.push(format!("{what}; run `fencelab lab restore {}`", node.name));
                self.holder = Some(run.user);
            }
            _ => {}
        }
        for outlet in &node.outlets {
            let orders = Journal::read(store, &outlet.key()).unwrap_or_default().orders;
            // A running test nearly always has an order under way.
            let overdue = orders.outstanding().filter(|(_, at)| clock::now() >= at + node.limits.off_within);
            self.problems.extend(overdue.map(|(command, _)| {
                format!(
                    "{}. {}",
                    outlet.describe_outstanding(command),
                    PendingRestore::advice_on_order(&node.name)
                )
            }));
        }
        self.problems.dedup();
        self
    }

    /// Adds what the witnesses have reported. `valid` is the number of seconds for which a report counts.
    fn with_witnesses(mut self, seen: &WitnessState, valid: f64) -> Self {
        self.at = clock::now();
        self.power = seen.evidence.state_after(self.at - valid);
        self.witnesses = seen.evidence.witness_logs(self.at - Self::HISTORY, self.at, valid);
        self.plugs.iter_mut().zip(&seen.watts).for_each(|(plug, watts)| plug.watts = *watts);
        // A BMC loses its power together with its node.
        if self.power != Some(Power::Off) {
            for (witness, why) in &seen.errors {
                self.problems.push(format!("the witness {witness} fails: {why}"));
            }
        }
        if seen.evidence.has_twins {
            self.problems.push(format!("two machines send beats as {}", self.node));
        }
        self
    }

    /// Writes the status twice a second, for as long as the node is watched. Returns it, for the caller to keep up to date.
    pub(crate) fn publish(
        self,
        node: &LabNode,
        watch: &mut WitnessThreads,
        store: &StateStore,
    ) -> Arc<Mutex<Self>> {
        let status = Arc::new(Mutex::new(self));
        let shared_status = Arc::clone(&status);
        let store = store.clone();
        let name = format!("{}.status", node.key());
        let valid = watch.valid;
        watch.repeat(0.5, move |seen, _| {
            let status = lock(&shared_status).clone();
            let status = status.with_witnesses(&lock(seen), valid);
            // Only the live pages depend on this file, and without it they show the state as unknown.
            let _ = store.write(&name, &status, false);
        });
        status
    }

    /// Reads the states of the outlets from the devices. With `verifies`, it also checks their identities.
    fn from_devices(node: &LabNode, access: &DeviceAccess, verifies: bool, stop: &StopHandle) -> Self {
        let mut status = Self::new(node);
        let mut states = Vec::new();
        for (outlet, plug) in node.outlets.iter().zip(&mut status.plugs) {
            if outlet.is_feed() || node.is_fed(&states) {
                let mut problems =
                    if verifies { access.identity_problems(node, outlet, stop) } else { Vec::new() };
                if problems.is_empty() {
                    plug.power = access.status(outlet, stop).map_err(|error| problems.push(error)).ok();
                }
                status.problems.extend(problems.iter().map(Error::to_string));
            }
            states.push(plug.power);
        }
        if verifies {
            for meter in node.separate_meters() {
                if let Err(error) = access.verify(node, meter, stop) {
                    status.problems.push(error.to_string());
                }
            }
        }
        status.problems.dedup();
        status
    }
}

/// Reads the identities, outlets and witnesses of a node, and changes nothing. A node that is in use is not disturbed.
///
/// # Errors
/// The state folder or the port for beats cannot be used.
pub fn check(
    node: &Arc<LabNode>,
    access: &Arc<DeviceAccess>,
    store: &StateStore,
) -> Result<NodeStatus, Error> {
    let Some(_wanted) = store.try_lock(&format!("{}.wanted", node.key()))? else {
        return Ok(NodeStatus::read(node, store));
    };
    let watch = WitnessThreads::start(node, access, store, RUN_POLL_SECONDS)?;
    let stop = StopHandle::default();
    let start = clock::now();
    let status = NodeStatus::from_devices(node, access, true, &stop);
    let states: Vec<_> = status.plugs.iter().map(|plug| plug.power).collect();
    let expected = node.power(&states);

    // Wait until each witness that can judge this state has confirmed it. These are the names of their logs,
    // of which `together` has what follows from all witnesses.
    let mut needed = Vec::new();
    if node.beats.is_some() && expected == Power::On {
        needed.push("heartbeat");
    }
    if node.load.is_some() {
        needed.push("load");
    }
    if node.reader.is_some() && node.is_fed(&states) {
        needed.push("BMC");
    }
    if node.beats.is_some() && (node.load.is_some() || node.reader.is_some()) {
        needed.push("together");
    }
    let first_dissenter = |seen: &WitnessState| {
        let logs = seen.evidence.witness_logs(start, start, watch.valid);
        needed.iter().copied().find(|name| !log_ends_in(&logs, name, expected))
    };
    // If the devices could not be read, there is no state that the witnesses could confirm.
    let is_state_known = status.problems.is_empty();
    watch.wait(watch.valid + 3.0, &stop, |seen| !is_state_known || first_dissenter(seen).is_none());
    let seen = lock(&watch.seen);
    let mut status = status.with_witnesses(&seen, watch.valid).with_journal(node, store);
    if is_state_known && let Some(witness) = first_dissenter(&seen) {
        let who = if witness == "together" {
            "the witnesses do".to_owned()
        } else {
            format!("the witness {witness} does")
        };
        status
            .problems
            .push(format!("the devices report that the node is {expected}, and {who} not confirm it"));
    }
    Ok(status)
}

/// Returns whether the log of the witness with this name ends in this state.
fn log_ends_in(logs: &[WitnessLog], name: &str, expected: Power) -> bool {
    logs.iter()
        .any(|log| log.name == name && log.states.last().is_some_and(|(_, power)| *power == Some(expected)))
}

/// Watches a node whenever no other process wants it, until `stop` is requested.
///
/// # Errors
/// The state folder or the port for beats cannot be used.
pub fn keep_watching(
    node: &Arc<LabNode>,
    access: &Arc<DeviceAccess>,
    store: &StateStore,
    stop: &StopHandle,
) -> Result<(), Error> {
    let mut watching = None;
    while clock::wait_until(clock::now() + 0.2, stop) {
        // A process that wants the node holds this lock. It is only probed here, and released at once.
        if store.try_lock(&format!("{}.wanted", node.key()))?.is_none() {
            watching = None;
        } else if watching.is_none() {
            let watch = watching.insert(WitnessThreads::start(node, access, store, IDLE_POLL_SECONDS)?);
            let status = NodeStatus::new(node).publish(node, watch, store);
            let node = Arc::clone(node);
            let access = Arc::clone(access);
            watch.repeat(IDLE_POLL_SECONDS, move |_, stop| {
                let new_status = NodeStatus::from_devices(&node, &access, false, stop);
                *lock(&status) = new_status;
            });
        }
    }
    Ok(())
}

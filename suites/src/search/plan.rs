//! What a person asked `fencelab test` to do.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::fault::Fault;
use fencelab_devices::{DeviceSpec, Power};

use crate::exec::discovery::Subject;
use crate::exec::stop::Stop;
use crate::model::agent::AgentChoice;
use crate::model::case::Action;
use crate::model::environment::Environment;
use crate::model::expected::Expected;
use crate::model::finding::Finding;
use crate::model::suite::Suite;
use crate::model::verdict::Property;

/// What to test, and with what.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The devices.
    pub devices: Vec<Arc<DeviceSpec>>,
    /// Whom to test on them.
    pub agents: Vec<AgentChoice>,
    /// Agents that are functions, to be tested on every device beside those.
    pub subjects: Vec<Arc<Subject>>,
    /// Which suites.
    pub suites: Vec<Suite>,
    /// Only this property.
    pub property: Option<Property>,
    /// Only this action.
    pub action: Option<Action>,
    /// Only with the plug in this state at the start.
    pub power: Option<Power>,
    /// Only for these plugs, in one call. Empty: whichever the suites choose.
    pub plugs: Vec<String>,
    /// Instead of drawing: this fault, once (a replay).
    pub faults: Option<Vec<Fault>>,
    /// How every device differs from its description; empty: not at all.
    pub shape: String,
    /// Another device of the same protocol that stands in the place of each.
    pub impostor: Option<String>,
    /// Whether agents are told the names that people gave the plugs, in a replay.
    pub by_name: bool,
    /// How options are handed over, with which account, and whether in the fencing daemon's name, in a replay.
    pub call: (crate::model::case::Mode, crate::model::case::Login, bool),
    /// Only every `shard.1`th agent on a device, beginning with the `shard.0`th, from 1.
    pub shard: (u32, u32),
    /// Where the hunt keeps its journal, to go on where it stopped.
    pub journal: Option<std::path::PathBuf>,
    /// Options given to the agent in every case, over those that are drawn.
    pub options: std::collections::BTreeMap<String, String>,
    /// Variables of the environment for external agents.
    pub environment: Environment,
    /// The seed of everything drawn. With `faults`: the seed of the one case.
    pub seed: u64,
    /// How long the property suite may take, in real time. `None`: no time limit if [`cases`](Self::cases) is set; otherwise 40 s
    /// for each external agent on each device, 2 s for each built-in one, and at least 40 s in all.
    pub budget: Option<Duration>,
    /// How many cases the property suite plays, divided equally among the agents on the devices of all shards. The same seed and
    /// number play the same cases on any machine. With a budget as well, the limit that is reached first ends the search.
    pub cases: Option<u64>,
    /// How many processes of external agents may run at once.
    pub concurrency: usize,
    /// Whether agents that are Python scripts may start warm. What they showed is confirmed cold all the same.
    pub warm: bool,
    /// Whether the property suite ends with its first finding.
    pub first: bool,
    /// Whether a search that is limited only by time goes on until it has played the healthy runs and the plainest single faults.
    pub completes_basics: bool,
    /// Findings of an earlier run. The search plays their cases first, beyond its limits.
    pub baseline: Vec<Finding>,
    /// Known weaknesses.
    pub expected: Expected,
    /// The devices that somebody named by a path: the path by the id, for the same command.
    pub paths: std::collections::BTreeMap<String, String>,
    /// Further words for the command that shows a finding again, such as the folder of the corpus.
    pub again: Vec<String>,
    /// Ends the run before its time.
    pub stop: Stop,
}

impl Plan {
    /// A plan with the defaults: all suites, our agents and those found, the default budget, seed 1.
    pub fn new(devices: Vec<Arc<DeviceSpec>>) -> Self {
        let cores = std::thread::available_parallelism().map_or(2, std::num::NonZero::get);
        Plan {
            devices,
            agents: AgentChoice::defaults(),
            subjects: Vec::new(),
            suites: Suite::ALL.to_vec(),
            property: None,
            action: None,
            power: None,
            plugs: Vec::new(),
            faults: None,
            shape: String::new(),
            impostor: None,
            by_name: false,
            call: Default::default(),
            shard: (1, 1),
            journal: None,
            options: std::collections::BTreeMap::new(),
            environment: Environment::default(),
            seed: 1,
            budget: None,
            cases: None,
            // External agents mostly sleep; how soon one after another starts is the throttle's to say.
            concurrency: cores * 48,
            warm: true,
            first: false,
            completes_basics: false,
            baseline: Vec::new(),
            expected: Expected::default(),
            paths: std::collections::BTreeMap::new(),
            again: Vec::new(),
            stop: Stop::default(),
        }
    }

    /// How many external agents the suites run side by side that play one case after another: nobody holds them back when the
    /// machine is busy, so a few for each processor.
    pub(crate) fn suite_concurrency(&self) -> usize {
        const EACH: usize = 16;
        let cores = std::thread::available_parallelism().map_or(2, std::num::NonZero::get);
        self.concurrency.min(cores * EACH)
    }
}

/// Where a run stands; given to the caller's callback now and then.
#[derive(Clone, Debug)]
pub struct Progress {
    /// The suite that is running.
    pub suite: Suite,
    /// Whom it tries on what: `fence_ilo4 on hpe/ilo4`.
    pub doing: String,
    /// Cases done so far, in all suites.
    pub cases: u64,
    /// The number that `cases` will reach, in a search that is limited by cases.
    pub planned: Option<u64>,
    /// Findings so far, expected ones included.
    pub findings: u64,
    /// How much of this suite is done, 0 to 1.
    pub done: f64,
    /// What is left of the property suite's time, in that suite.
    pub left: Option<Duration>,
}

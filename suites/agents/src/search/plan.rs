//! The plan of a run: what the user asked `fencelab test` to do.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::fault::Fault;
use fencelab_devices::{DeviceSpec, Power};

use crate::execution::discovery::AgentUnderTest;
use crate::execution::stop::StopHandle;
use crate::model::agent::{Agent, AgentChoice};
use crate::model::call_detail::CallDetails;
use crate::model::case::Action;
use crate::model::condition::ALWAYS_NAMED_OPTIONS;
use crate::model::environment::AgentVariables;
use crate::model::expected::KnownFindings;
use crate::model::finding::Finding;
use crate::model::property::Property;
use crate::model::suite::Suite;
use crate::model::verdict::BreachClass;

/// The settings of a test run: which agents, devices and suites, and within which limits.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The devices.
    pub devices: Vec<Arc<DeviceSpec>>,
    /// The agents to test on them.
    pub agents: Vec<AgentChoice>,
    /// Whether it is a trouble if this machine cannot test an agent that a device lists. Otherwise the agent is only noted as omitted.
    pub needs_all_agents: bool,
    /// Further agents that are functions. They are tested on every device.
    pub subjects: Vec<Arc<AgentUnderTest>>,
    /// The earlier versions of agents. An agent that has one is judged only by how the two differ.
    pub earlier: std::collections::BTreeMap<Agent, Agent>,
    /// Whether a comparison also fails for changed lines that no case reached, and for differences that only hardware can judge.
    pub strict: bool,
    /// Whether a comparison may leave out agents in which only the library has changed.
    pub chooses_agents: bool,
    /// The suites to run.
    pub suites: Vec<Suite>,
    /// Only this property.
    pub property: Option<Property>,
    /// Only this action.
    pub action: Option<Action>,
    /// Only with the plug in this state at the start.
    pub power: Option<Power>,
    /// Only for these plugs, in one call. Empty: whichever the suites choose.
    pub plugs: Vec<String>,
    /// If set, these faults are replayed once instead of a search.
    pub faults: Option<Vec<Fault>>,
    /// The shape of every device. Empty if the devices are as described.
    pub shape: String,
    /// Another device of the same protocol that answers instead of each device.
    pub impostor: Option<String>,
    /// In a replay, whether agents are given the display names of the plugs.
    pub by_name: bool,
    /// In a replay, how the options are given, the kind of login, and whether the agent is told that the
    /// fencing daemon runs it.
    pub call: (crate::model::case::OptionMode, crate::model::case::LoginKind, bool),
    /// In a replay, what else is unusual about the call.
    pub details: CallDetails,
    /// The shard `(n, of)`: of every `of` pairs of agent and device, only the `n`th is searched, counted from
    /// 1.
    pub shard: (u32, u32),
    /// The file in which the hunt keeps its journal, so that it can continue after an interruption.
    pub journal: Option<std::path::PathBuf>,
    /// Options that the agent gets in every case. They override those that the search chooses.
    pub options: std::collections::BTreeMap<String, String>,
    /// Variables of the environment for external agents.
    pub environment: AgentVariables,
    /// The seed of all random choices. With `faults`, it is the seed of the one case.
    pub seed: u64,
    /// How long the property suite may take, in real time. `None`: no time limit if [`cases`](Self::cases) is set. Otherwise it plays
    /// the complete set, and goes on for 10 s for each external agent on each device, 2 s for each built-in one, and at least 40 s.
    pub budget: Option<Duration>,
    /// How many cases the property suite plays, divided equally among the agents on the devices of all shards. The same seed and
    /// number play the same cases on any machine. With a budget as well, the limit that is reached first ends the search.
    pub cases: Option<u64>,
    /// How many processes of external agents may run at once.
    pub concurrency: usize,
    /// Whether agents that are Python scripts may start warm. Findings are still confirmed with a cold start.
    pub warm: bool,
    /// Whether external agents run in real time, although a virtual clock could govern them.
    pub real_time: bool,
    /// Whether the property suite ends with its first finding.
    pub first: bool,
    /// Whether a search that is limited only by time continues until it has played the complete set. With a budget of zero, it plays
    /// exactly that set.
    pub completes_basics: bool,
    /// Findings of an earlier run. The search plays their cases first, beyond its limits.
    pub baseline: Vec<Finding>,
    /// The expected findings.
    pub expected: KnownFindings,
    /// For each device that the user named by a path, that path by the device's id. Replay commands use it.
    pub paths: std::collections::BTreeMap<String, String>,
    /// Further arguments for the command that reproduces a finding, such as the folder of the corpus.
    pub again: Vec<String>,
    /// The handle that ends the run early.
    pub stop: StopHandle,
}

impl Plan {
    /// Returns the plugs that the user has named, by their names in `[plant]`.
    pub(crate) fn plugs_of(&self, spec: &DeviceSpec) -> Vec<String> {
        // The command line is split at each comma, also at one inside the name of a plug.
        let whole = self.plugs.join(",");
        if self.plugs.len() > 1 && self.has_plug_after_shape(&whole, spec) {
            return vec![whole];
        }

        self.plugs.iter().map(|name| spec.plant.naming.plug(name).clone()).collect()
    }

    fn has_plug_after_shape(&self, plug: &str, spec: &DeviceSpec) -> bool {
        let shape = self.shape.parse().ok().filter(|_| !self.shape.is_empty());
        let shaped = shape.and_then(|shape| DeviceSpec::load_shaped(&spec.folder, &shape).ok());
        shaped.as_deref().unwrap_or(spec).plant.index(plug).is_some()
    }

    /// Creates a plan with the defaults: all suites, the built-in and the installed agents, the default
    /// budget, and seed 1.
    pub fn new(devices: Vec<Arc<DeviceSpec>>) -> Self {
        let cores = std::thread::available_parallelism().map_or(2, std::num::NonZero::get);
        Plan {
            devices,
            agents: AgentChoice::defaults(),
            needs_all_agents: false,
            subjects: Vec::new(),
            earlier: std::collections::BTreeMap::new(),
            strict: false,
            chooses_agents: false,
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
            details: CallDetails::default(),
            shard: (1, 1),
            journal: None,
            options: std::collections::BTreeMap::new(),
            environment: AgentVariables::default(),
            seed: 1,
            budget: None,
            cases: None,
            // Only in real time do that many run at once, because they mostly sleep.
            concurrency: cores * 16,
            warm: true,
            real_time: false,
            first: false,
            completes_basics: false,
            baseline: Vec::new(),
            expected: KnownFindings::default(),
            paths: std::collections::BTreeMap::new(),
            again: Vec::new(),
            stop: StopHandle::default(),
        }
    }

    /// Returns whether a finding fails the run, unless it is expected.
    pub(crate) fn fails(&self, finding: &Finding) -> bool {
        let needs_hardware = finding.class == BreachClass::CheckOnHardware && !finding.is_part_of_fix();
        finding.class.is_failure() || self.strict && needs_hardware
    }

    /// Returns whether the findings of a new agent count even if it is safe and can fence.
    pub fn counts_all_of_new_agents(&self) -> bool {
        self.first || self.strict || self.expected.failing_harm().is_some()
    }

    /// Returns whether a change chooses the cases. A user who selects cases gets all of those.
    pub fn follows_change(&self) -> bool {
        let is_limited = self.cases.is_some() || self.faults.is_some() || self.is_narrowed();
        !self.earlier.is_empty() && self.completes_basics && !is_limited
    }

    /// Returns the options that belong to the user's setup. In the command of a finding, they are its condition.
    pub(crate) fn fixed_options(&self) -> std::collections::BTreeMap<String, String> {
        let is_one_case = self.faults.is_some() || self.action.is_some() && self.power.is_some();
        let mut options = self.options.clone();
        options.retain(|name, _| !is_one_case && !ALWAYS_NAMED_OPTIONS.contains(&name.as_str()));
        options
    }

    /// Returns whether a comparison may end as soon as it is sure to fail.
    pub(crate) fn ends_when_worse(&self) -> bool {
        // The user's own list may excuse what is found.
        !(self.earlier.is_empty() && self.expected.new_agents().is_empty())
            && self.completes_basics
            && self.cases.is_none()
            && self.expected.failing_harm().is_none()
            && (self.expected.is_empty() || self.expected.is_pinned())
    }

    /// Returns whether it leaves out some cases of the complete set, or gives all of them something unusual.
    pub fn is_narrowed(&self) -> bool {
        self.property.is_some()
            || self.action.is_some()
            || self.power.is_some()
            || !self.plugs.is_empty()
            || !self.shape.is_empty()
            || self.impostor.is_some()
    }
}

/// The progress of a run, which is passed to the caller's callback a few times a second.
#[derive(Clone, Debug)]
pub struct RunProgress {
    /// The suite that is running.
    pub suite: Suite,
    /// The agent and the device that are being tested: `fence_ilo4 on hpe/ilo4`.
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

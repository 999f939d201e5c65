//! Chooses the events that a drill plays.

use std::collections::BTreeSet;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::state::ClusterState;
use crate::{DrillError, DrillSetup};

/// How often a race is played, unless the user chooses another number.
const RACE_RUNS: usize = 4;
/// The device that stands for SBD without disks. It needs no resource.
const WATCHDOG_ID: &str = "watchdog";

/// What happens to a cluster.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EventKind {
    /// A node is cut off from the others.
    Split,
    /// All processes of a node stand still.
    Hang,
    /// A node loses its power, and so does its BMC.
    PowerLoss,
    /// A service fails, and cannot be stopped.
    StopFails,
    /// A node hangs while the first of its fence devices does not answer.
    DeadDevice,
    /// All nodes lose the disks of SBD.
    DiskLoss,
}

impl EventKind {
    /// All kinds, in the order of a report.
    pub const ALL: [Self; 6] =
        [Self::Split, Self::Hang, Self::PowerLoss, Self::StopFails, Self::DeadDevice, Self::DiskLoss];

    /// Returns its name on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Split => "split",
            Self::Hang => "hang",
            Self::PowerLoss => "power-loss",
            Self::StopFails => "stop-fails",
            Self::DeadDevice => "dead-device",
            Self::DiskLoss => "disk-loss",
        }
    }

    /// Returns whether a run can go on after the fencing, to watch the return of the loser.
    pub(crate) fn can_be_undone(self) -> bool {
        match self {
            Self::Split => true,
            Self::Hang | Self::PowerLoss | Self::StopFails | Self::DeadDevice | Self::DiskLoss => false,
        }
    }
}

impl FromStr for EventKind {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let found = Self::ALL.into_iter().find(|kind| kind.name() == text);
        found.ok_or_else(|| format!("the events are {}", Self::ALL.map(Self::name).join(", ")))
    }
}

/// One event on one node.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
pub struct Scenario {
    /// What happens.
    pub event: EventKind,
    /// The node to which it happens.
    pub node: String,
}

/// The scenarios that the user asks for.
#[derive(Clone, Debug, Default)]
pub struct ScenarioChoice {
    /// The events. Without any, all are played.
    pub events: Vec<EventKind>,
    /// The nodes. Without any, the drill takes those that matter.
    pub nodes: Vec<String>,
    /// The number of runs of each scenario. Without one, only races are repeated. With 0, only the scheduler is asked.
    pub runs: Option<usize>,
    /// The scenarios of a baseline, which are played too.
    pub earlier: Vec<Scenario>,
}

impl Scenario {
    /// Returns whether both nodes of a pair try to fence each other.
    pub(crate) fn is_race(&self, setup: &DrillSetup) -> bool {
        self.event == EventKind::Split && setup.blueprint.nodes.len() == 2
    }

    /// Returns whether it is a race in which random delays can let both nodes send their commands at the same time.
    pub(crate) fn is_tie(&self, setup: &DrillSetup) -> bool {
        self.is_race(setup) && setup.worst_race.as_ref().is_some_and(|race| race.gap_seconds == 0)
    }

    /// Returns the nodes of which one should be fenced.
    pub(crate) fn losers<'a>(&'a self, setup: &'a DrillSetup) -> Vec<&'a str> {
        match self.event {
            EventKind::Split if self.is_race(setup) => setup.node_names().collect(),
            EventKind::DiskLoss => Vec::new(),
            EventKind::Split
            | EventKind::Hang
            | EventKind::PowerLoss
            | EventKind::StopFails
            | EventKind::DeadDevice => vec![&self.node],
        }
    }

    pub(crate) fn title(&self, setup: &DrillSetup) -> String {
        let node = &self.node;
        match self.event {
            EventKind::Split if self.is_race(setup) => "the network splits".to_owned(),
            EventKind::Split => format!("{node} is cut off"),
            EventKind::Hang => format!("{node} hangs"),
            EventKind::PowerLoss => format!("{node} loses power"),
            EventKind::StopFails => format!("a stop fails on {node}"),
            EventKind::DiskLoss => "the disks of SBD fail".to_owned(),
            EventKind::DeadDevice => {
                format!("{node} hangs and {} is dead", self.first_device(setup).unwrap_or("its device"))
            }
        }
    }

    /// Returns the resource that Pacemaker tries first for the node, among those that have a device.
    pub(crate) fn first_device<'a>(&self, setup: &'a DrillSetup) -> Option<&'a str> {
        let devices = setup.node_report(&self.node)?.routes.iter().flat_map(|route| &route.devices);
        devices.map(|device| device.id.as_str()).find(|id| !setup.devices_of(id).is_empty())
    }

    /// Returns the numbers of the devices that stop answering.
    pub(crate) fn silent_devices(&self, setup: &DrillSetup) -> Vec<usize> {
        match self.event {
            EventKind::DeadDevice => {
                self.first_device(setup).map(|id| setup.devices_of(id)).unwrap_or_default()
            }
            EventKind::PowerLoss => {
                let plans = setup.blueprint.nodes.iter().filter(|plan| plan.name == self.node);
                plans.flat_map(|plan| &plan.power.bmcs).map(|bmc| bmc.device).collect()
            }
            EventKind::Split | EventKind::Hang | EventKind::StopFails | EventKind::DiskLoss => Vec::new(),
        }
    }

    /// Returns whether the event takes away each way to fence the node. No setting can make a cluster survive that.
    pub(crate) fn leaves_no_route(&self, setup: &DrillSetup) -> bool {
        let silent = self.silent_devices(setup);
        let routes = setup.node_report(&self.node).map(|node| node.routes.as_slice()).unwrap_or_default();
        let can_fence = |route: &fencelab_check::FencingRoute| {
            let devices =
                Vec::from_iter(route.devices.iter().flat_map(|device| setup.devices_of(&device.id)));
            let uses_sbd =
                route.devices.iter().any(|it| it.id == WATCHDOG_ID || setup.sbd_devices.contains(&it.id));
            (uses_sbd || !devices.is_empty()) && !devices.iter().any(|device| silent.contains(device))
        };
        !silent.is_empty() && !routes.iter().any(can_fence)
    }
}

impl ScenarioChoice {
    /// Refuses a node that the cluster lacks.
    pub(crate) fn validate(&self, members: &[String]) -> Result<(), DrillError> {
        let Some(node) = self.nodes.iter().find(|node| !members.contains(node)) else { return Ok(()) };
        Err(DrillError::Usage(format!("there is no node {node}; the nodes are {}", members.join(", "))))
    }

    /// Returns whether the plan will begin with a split.
    pub(crate) fn has_split(&self) -> bool {
        self.events.is_empty() || self.events.contains(&EventKind::Split)
    }

    /// Returns the scenarios with their numbers of runs. `state` is that of the healthy cluster.
    pub(crate) fn plan(&self, setup: &DrillSetup, state: &ClusterState<'_>) -> Vec<(Scenario, usize)> {
        let events = if self.events.is_empty() { &EventKind::ALL[..] } else { &self.events };
        let nodes = if self.nodes.is_empty() { one_of_each_kind(setup, state) } else { self.nodes.clone() };

        let mut scenarios = BTreeSet::new();
        for event in events {
            scenarios.extend(nodes.iter().map(|node| Scenario { event: *event, node: node.clone() }));
        }
        if self.nodes.is_empty() {
            scenarios.extend(self.further_scenarios(setup, state));
        }
        // Without a second route, a dead device has the same outcome in every cluster.
        scenarios.retain(|it| {
            it.event != EventKind::DeadDevice || !self.events.is_empty() || !it.leaves_no_route(setup)
        });
        let is_wanted = |it: &&Scenario| {
            events.contains(&it.event) && (self.nodes.is_empty() || self.nodes.contains(&it.node))
        };
        scenarios.extend(self.earlier.iter().filter(is_wanted).cloned());

        let first_node = &setup.blueprint.nodes[0].name;
        let scenarios = scenarios.into_iter().filter(|scenario| can_happen(scenario, setup, state));
        // It makes no difference which node of a pair is cut off, and the disks fail for all.
        let scenarios = scenarios.map(|it| {
            if it.losers(setup).len() != 1 { Scenario { node: first_node.clone(), ..it } } else { it }
        });
        let with_runs = |scenario: Scenario| {
            let runs = self.runs.unwrap_or(if scenario.is_race(setup) { RACE_RUNS } else { 1 });
            (scenario, runs)
        };
        BTreeSet::from_iter(scenarios).into_iter().map(with_runs).collect()
    }

    /// Returns the scenarios for nodes that are fenced like others, and that differ in their services.
    fn further_scenarios(&self, setup: &DrillSetup, state: &ClusterState<'_>) -> Vec<Scenario> {
        let promotable = setup.services.iter().filter(|service| service.promoted_max.is_some());
        let holders = promotable.filter_map(|service| state.places(service).first().copied());
        // One event shows what their loss does. The others would only repeat how they are fenced.
        let events = if self.events.is_empty() { &[EventKind::Hang][..] } else { &self.events };

        let mut scenarios = Vec::new();
        for node in holders.chain(setup.forecast.stranded.keys().map(String::as_str)) {
            scenarios.extend(events.iter().map(|event| Scenario { event: *event, node: node.to_owned() }));
        }
        if self.events.is_empty() || self.events.contains(&EventKind::StopFails) {
            let unusual = setup.services.iter().filter(|service| service.stop_on_fail.is_some());
            let nodes = unusual.filter_map(|service| state.places(service).first().copied());
            scenarios
                .extend(nodes.map(|node| Scenario { event: EventKind::StopFails, node: node.to_owned() }));
        }
        scenarios
    }
}

fn can_happen(scenario: &Scenario, setup: &DrillSetup, state: &ClusterState<'_>) -> bool {
    match scenario.event {
        _ if setup.node_number(&scenario.node).is_none() => false,
        EventKind::StopFails => setup.services.iter().any(|service| state.runs(&scenario.node, service)),
        EventKind::DeadDevice => scenario.first_device(setup).is_some(),
        EventKind::DiskLoss => setup.disk_watchdog_seconds.is_some(),
        EventKind::Split | EventKind::Hang | EventKind::PowerLoss => true,
    }
}

/// Returns the node with the most services of each kind of nodes.
fn one_of_each_kind(setup: &DrillSetup, state: &ClusterState<'_>) -> Vec<String> {
    let mut nodes = Vec::from_iter(setup.node_names().zip(&setup.node_kinds));
    let count_services =
        |node| setup.services.iter().filter(|service| state.places(service).contains(&node)).count();
    nodes.sort_by_key(|(node, _)| std::cmp::Reverse(count_services(*node)));

    let mut seen = BTreeSet::new();
    nodes.into_iter().filter(|(_, kind)| seen.insert(*kind)).map(|(node, _)| node.to_owned()).collect()
}

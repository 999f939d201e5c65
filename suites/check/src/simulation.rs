//! Simulates the fencing of each node by the daemons of the other nodes, in virtual time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencelab_fenced::cib::{CibNode, DevicePlacement, NodeKind};
use fencelab_fenced::dry_run::{self, AgentBehaviour, AgentModel, DryRunRequest, RandomDelay};
use fencelab_fenced::{ActionOutcome, AgentRun, FenceAction, FencerConfig};

use crate::agents::HardwareKind;
use crate::plan::{FencingTrace, NodePlan, PlugOrder};
use crate::report::NodeFenceability;
use crate::sbd::{self, DEFAULT_MSGWAIT, SbdAgent, SbdSetup, WATCHDOG_ID};
use crate::setup::{ClusterSetup, DeviceCandidate, TargetEvidence};

/// The behaviour of the devices and the other nodes in one simulation.
pub(crate) enum FailureScenario<'a> {
    /// All of them work, and each device that is asked knows the node.
    Healthy,
    /// Each order to switch off takes all of its time, and the last device of each route fails.
    Slowest,
    /// The devices with these ids never answer.
    Silent(Vec<&'a str>),
    /// This member is down, too.
    Down(&'a str),
}

/// Simulates requests on the daemons of the members.
pub(crate) struct FencingSimulator<'a> {
    setup: &'a ClusterSetup,
    pub(crate) sbd: &'a SbdSetup,
    members: BTreeSet<&'a str>,
    pub(crate) action: FenceAction,
    pub(crate) timeout: u32,
}

impl<'a> FencingSimulator<'a> {
    /// Prepares the simulation. The default is used for a cluster option that cannot be read; a rule reports
    /// that option.
    pub(crate) fn new(setup: &'a ClusterSetup, sbd: &'a SbdSetup) -> Self {
        Self {
            setup,
            sbd,
            members: setup.members().collect(),
            action: setup.cib.options.fencing_action().unwrap_or(FenceAction::Reboot),
            timeout: setup.cib.options.fencing_timeout().unwrap_or(60),
        }
    }

    /// Finds the devices and routes of a node, and plays its fencing at best and at worst.
    pub(crate) fn plan(&self, node: &'a CibNode) -> NodePlan<'a> {
        let setup = self.setup;
        let name = node.name.as_str();
        let mut plan = NodePlan {
            name,
            candidates: Vec::new(),
            levels: Vec::new(),
            routes: Vec::new(),
            watchdog: None,
            fenceable: NodeFenceability::Guest,
            best: FencingTrace::default(),
            worst: FencingTrace::default(),
        };
        if node.kind == NodeKind::Guest {
            return plan;
        }
        let levels = setup.cib.topology.levels(name);
        let has_no_levels = levels.as_ref().is_ok_and(Vec::is_empty);
        let mut placements = setup.cib.devices.iter().flat_map(|resource| resource.placements.values());
        let is_unreadable = |placement: &DevicePlacement| match placement {
            DevicePlacement::Unreadable(device) => device.may_fence(name),
            _ => false,
        };
        let is_in_doubt = levels.is_err() || placements.any(is_unreadable);
        plan.candidates = setup.candidates(name);
        plan.levels = levels.unwrap_or_default();
        plan.routes = plan.levels.iter().map(|level| level.devices.clone()).collect();
        plan.best = self.play(&plan, &FailureScenario::Healthy);
        plan.worst = self.play(&plan, &FailureScenario::Slowest);
        if has_no_levels {
            // Without levels, the slowest scenario shows the order in which the daemon tries the devices.
            let mut ids: Vec<_> = plan.candidates.iter().map(DeviceCandidate::id).collect();
            ids.sort_by_key(|id| {
                plan.worst.calls.iter().position(|call| call.device == *id).unwrap_or(usize::MAX)
            });
            plan.routes = ids.into_iter().map(|id| vec![id.to_owned()]).collect();
        }
        self.add_watchdog(&mut plan);
        // The node is only certain to be fenced if that also works without the devices that might not know
        // it.
        let asked: Vec<_> = plan
            .candidates
            .iter()
            .filter(|candidate| candidate.evidence == TargetEvidence::Assumed)
            .map(DeviceCandidate::id)
            .collect();
        plan.fenceable =
            if is_in_doubt || !plan.best.is_fenced && setup.cib.options.watchdog_timeout().is_err() {
                NodeFenceability::Unknown
            } else if !plan.best.is_fenced {
                NodeFenceability::No
            } else if asked.is_empty()
                || plan.watchdog.is_some()
                || self.play(&plan, &FailureScenario::Silent(asked)).is_fenced
            {
                NodeFenceability::Yes
            } else {
                NodeFenceability::Unknown
            };
        plan
    }

    /// Adds the wait for the watchdog, which the core of the daemon does not have. Pacemaker waits for it if the
    /// node has no levels, or if it is one of them.
    fn add_watchdog(&self, plan: &mut NodePlan<'_>) {
        let cib = &self.setup.cib;
        let position = plan.levels.iter().position(|level| level.devices.iter().any(|id| id == WATCHDOG_ID));
        let applies = (plan.levels.is_empty() || position.is_some()) && !sbd::is_left_out(cib, plan.name);
        plan.watchdog = if applies { self.sbd.watchdog_wait(cib) } else { None };
        let Some(wait) = plan.watchdog.map(u64::from) else { return };
        if position == Some(0) {
            // The watchdog is the first level, so no device is tried.
            plan.best = FencingTrace::default();
            plan.worst = FencingTrace::default();
        }
        for trace in [&mut plan.best, &mut plan.worst].into_iter().filter(|trace| !trace.is_fenced) {
            trace.seconds += wait;
            trace.is_fenced = true;
        }
    }

    /// Simulates one request to fence the node of a plan.
    pub(crate) fn play(&self, plan: &NodePlan<'_>, scenario: &FailureScenario<'_>) -> FencingTrace {
        let groups = self.equal_members(plan, scenario);
        let largest = groups.iter().map(Vec::len).max().unwrap_or_default();

        // A device that fails is tried again from an equal member, but only until the request times out. So the
        // simulation adds equal members only for as long as they change the result.
        let mut count = 1;
        let mut trace = self.play_with(plan, scenario, &groups, count);
        while count < largest {
            count *= 2;
            let fewer = std::mem::replace(&mut trace, self.play_with(plan, scenario, &groups, count));
            if (fewer.is_fenced, fewer.seconds) == (trace.is_fenced, trace.seconds) {
                break;
            }
        }
        trace
    }

    /// Returns the members that are up, in groups that have the same devices for the node of a plan.
    fn equal_members(&self, plan: &NodePlan<'_>, scenario: &FailureScenario<'_>) -> Vec<Vec<&'a str>> {
        // The only member of a cluster has to fence itself.
        let is_up = |name: &&str| {
            (*name != plan.name || self.members.len() == 1)
                && !matches!(scenario, FailureScenario::Down(down) if down == name)
        };
        let is_alike = |left: &str, right: &str| {
            let mut placements = plan.candidates.iter().map(|candidate| &candidate.resource.placements);
            placements.all(|placements| placements.get(left) == placements.get(right))
        };

        let mut groups = Vec::<Vec<&str>>::new();
        for name in self.members.iter().copied().filter(is_up) {
            match groups.iter_mut().find(|group| is_alike(group[0], name)) {
                Some(group) => group.push(name),
                None => groups.push(vec![name]),
            }
        }
        groups
    }

    /// Returns the configuration of a member, without the devices of other nodes, which would only cost time.
    fn configuration(&self, member: &str, plan: &NodePlan<'_>) -> FencerConfig {
        let mut configuration =
            FencerConfig { topology: self.setup.cib.topology.clone(), ..FencerConfig::default() };
        for resource in &self.setup.cib.devices {
            match resource.placements.get(member) {
                Some(DevicePlacement::Allowed(device)) if plan.candidate(&resource.id).is_some() => {
                    configuration.devices.insert(resource.id.clone(), (**device).clone());
                }
                Some(DevicePlacement::Unreadable(device)) => {
                    configuration.unreadable.insert(resource.id.clone(), device.clone());
                }
                _ => {}
            }
        }
        configuration
    }

    /// Simulates a request on the first `count` members of each group.
    fn play_with(
        &self,
        plan: &NodePlan<'_>,
        scenario: &FailureScenario<'_>,
        groups: &[Vec<&str>],
        count: usize,
    ) -> FencingTrace {
        let is_alone = self.members.len() == 1;
        let names = groups.iter().flat_map(|group| group.iter().take(count));
        let members =
            BTreeMap::from_iter(names.map(|name| ((*name).to_owned(), self.configuration(name, plan))));
        let Some(asked) = members.keys().next() else { return FencingTrace::default() };
        let request = DryRunRequest {
            timeout: self.timeout,
            may_fence_itself: is_alone,
            random_delay: if matches!(scenario, FailureScenario::Slowest) {
                RandomDelay::Longest
            } else {
                RandomDelay::Shortest
            },
            ..DryRunRequest::new(asked, self.action, plan.name)
        };
        let played = dry_run::play(
            &members,
            &request,
            &mut ModelledAgents { setup: self.setup, sbd: self.sbd, plan, scenario },
        );
        let orders =
            played.calls.into_iter().filter(|call| call.run.action.is_order()).map(|call| PlugOrder {
                command: command(&call.run).to_owned(),
                action: call.run.action,
                start: call.start.as_secs(),
                device: call.device,
                runner: call.node,
            });
        FencingTrace {
            calls: orders.collect(),
            is_fenced: played.outcome.is_ok(),
            seconds: played.duration.as_secs(),
        }
    }
}

fn command(run: &AgentRun) -> &str {
    run.input.get("action").map_or(run.action.name(), String::as_str)
}

/// A model of the agents, which behave as their options and the scenario say.
struct ModelledAgents<'a> {
    setup: &'a ClusterSetup,
    sbd: &'a SbdSetup,
    plan: &'a NodePlan<'a>,
    scenario: &'a FailureScenario<'a>,
}

impl AgentModel for ModelledAgents<'_> {
    fn metadata(&mut self, agent: &str) -> Option<String> {
        Some(self.setup.metadata_text(agent).to_owned())
    }

    fn run(&mut self, _node: &str, run: &AgentRun) -> AgentBehaviour {
        let ends = |seconds: u32, code, output: &str| AgentBehaviour {
            takes: Duration::from_secs(seconds.into()),
            outcome: ActionOutcome::exited(code, output.to_owned()),
        };
        let hangs = AgentBehaviour { takes: Duration::MAX, ..ends(0, 1, "") };
        let Some(candidate) = run.device.as_ref().and_then(|id| self.plan.candidate(id)) else {
            return hangs;
        };
        let id = candidate.id();
        let options = candidate.options;
        match self.scenario {
            FailureScenario::Silent(ids) if ids.contains(&id) => hangs,
            // A query succeeds at once, and a list has the plug of this node.
            _ if !run.action.is_order() => ends(0, 0, candidate.device.plug(self.plan.name)),
            // The node has not crashed, so an agent such as fence_kdump waits in vain.
            _ if candidate.hardware == HardwareKind::CrashWatcher => ends(options.seconds("timeout"), 1, ""),
            FailureScenario::Slowest if run.action.is_fencing() => {
                let is_last = self.plan.levels.is_empty()
                    || self.plan.routes.iter().any(|ids| ids.last().is_some_and(|last| last == id));
                if is_last { hangs } else { AgentBehaviour { takes: run.timeout, ..ends(0, 0, "") } }
            }
            _ if SbdAgent::of(candidate.resource).is_some() && run.action.is_fencing() => {
                let agent_seconds = options.shortest_time(command(run));
                // A msgwait that is only assumed must not make the request fail.
                let left =
                    u32::try_from(run.timeout.as_secs()).unwrap_or(u32::MAX).saturating_sub(agent_seconds);
                ends(agent_seconds + self.sbd.msgwait().unwrap_or(DEFAULT_MSGWAIT.min(left)), 0, "")
            }
            _ => ends(options.shortest_time(command(run)), 0, ""),
        }
    }
}

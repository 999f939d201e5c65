//! The plan for fencing one node: its devices, its routes, and the simulated results.

use fencelab_fenced::FenceAction;
use fencelab_fenced::topology::FencingLevel;

use crate::agents::HardwareKind;
use crate::report::{AgentCall, FencingRoute, NodeFenceability, NodeReport, RouteDevice};
use crate::sbd::{WATCHDOG_AGENT, WATCHDOG_ID};
use crate::setup::DeviceCandidate;

/// One run of an agent that switches a plug. Unlike the daemon's record, it holds no options.
pub(crate) struct PlugOrder {
    pub(crate) device: String,
    pub(crate) runner: String,
    pub(crate) action: FenceAction,
    /// The action as the agent gets it.
    pub(crate) command: String,
    pub(crate) start: u64,
}

/// The result of one simulated request to fence a node.
#[derive(Default)]
pub(crate) struct FencingTrace {
    pub(crate) calls: Vec<PlugOrder>,
    pub(crate) is_fenced: bool,
    pub(crate) seconds: u64,
}

/// The devices and routes that can fence one node, with the simulated best and worst case.
pub(crate) struct NodePlan<'a> {
    pub(crate) name: &'a str,
    pub(crate) candidates: Vec<DeviceCandidate<'a>>,
    pub(crate) levels: Vec<FencingLevel>,
    /// The ids of the devices of each level. Without levels, each candidate is a route.
    pub(crate) routes: Vec<Vec<String>>,
    /// The seconds after which the node counts as reset by its watchdog, if it ever does.
    pub(crate) watchdog: Option<u32>,
    pub(crate) fenceable: NodeFenceability,
    /// The result if all devices work.
    pub(crate) best: FencingTrace,
    /// The result if every agent runs until its timeout.
    pub(crate) worst: FencingTrace,
}

impl<'a> NodePlan<'a> {
    pub(crate) fn candidate(&self, id: &str) -> Option<&DeviceCandidate<'a>> {
        self.candidates.iter().find(|candidate| candidate.id() == id)
    }

    /// Returns the candidates that are in a route.
    pub(crate) fn used(&self) -> impl Iterator<Item = &DeviceCandidate<'a>> {
        self.candidates.iter().filter(|candidate| self.routes.iter().flatten().any(|id| id == candidate.id()))
    }

    /// Returns the candidates that switch the node off while all devices work.
    pub(crate) fn first_choice(&self) -> impl Iterator<Item = &DeviceCandidate<'a>> {
        self.used().filter(|candidate| {
            candidate.hardware != HardwareKind::CrashWatcher
                && self.best.calls.iter().any(|call| call.device == candidate.id())
        })
    }

    /// Returns the routes whose devices are all candidates.
    pub(crate) fn whole_routes(&self) -> impl Iterator<Item = &Vec<String>> {
        self.routes.iter().filter(|ids| ids.iter().all(|id| self.candidate(id).is_some()))
    }

    /// Returns a device of a route as it appears in the report.
    fn route_device(&self, id: &str) -> RouteDevice {
        let mut device =
            RouteDevice { id: id.to_owned(), agent: None, address: None, plug: None, from: Vec::new() };
        if let Some(candidate) = self.candidate(id) {
            device.agent = candidate.resource.agent.clone();
            device.address = candidate.address.map(str::to_owned);
            device.plug = candidate.plug.map(str::to_owned);
            device.from = candidate.runners.iter().map(|runner| (*runner).to_owned()).collect();
        }
        if self.watchdog.is_some() && id == WATCHDOG_ID {
            device.agent = Some(WATCHDOG_AGENT.to_owned());
        }
        device
    }

    /// Returns the plan as it appears in the report.
    pub(crate) fn report(&self) -> NodeReport {
        // Without levels, the watchdog is the last resort.
        let ends_with_watchdog = self.watchdog.is_some() && self.levels.is_empty();
        let last_route = ends_with_watchdog.then(|| vec![WATCHDOG_ID.to_owned()]);
        let routes = self.routes.iter().chain(&last_route).enumerate().map(|(index, ids)| FencingRoute {
            level: self.levels.get(index).map(|level| level.key.index),
            devices: ids.iter().map(|id| self.route_device(id)).collect(),
        });
        let calls = self.best.calls.iter().map(|call| AgentCall {
            device: call.device.clone(),
            action: call.command.clone(),
            from: call.runner.clone(),
            start_seconds: call.start,
        });
        NodeReport {
            name: self.name.to_owned(),
            fenceable: self.fenceable,
            others_keep_quorum: None,
            routes: routes.collect(),
            calls: calls.collect(),
            best_seconds: self.best.is_fenced.then_some(self.best.seconds),
            worst_seconds: self.best.is_fenced.then_some(self.worst.seconds.max(self.best.seconds)),
            best_from_failure_seconds: None,
            worst_from_failure_seconds: None,
        }
    }
}

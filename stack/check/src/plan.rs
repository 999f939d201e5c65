//! How one node is fenced.

use fencelab_fenced::cib::{Node, NodeKind, Placement};
use fencelab_fenced::topology::{Level, Target};

use crate::agents::Hardware;
use crate::fix::Change;
use crate::report::{AgentCall, Fenceable, NodeReport, Route, RouteDevice};
use crate::setup::{Candidate, Claim, Setup};
use crate::simulation::{Scenario, Simulation, Trace};

const LEVEL_MAX: u8 = 9;

pub(crate) struct NodePlan<'a> {
    pub(crate) name: &'a str,
    pub(crate) candidates: Vec<Candidate<'a>>,
    pub(crate) levels: Vec<Level>,
    /// The ids of the devices of each level. Without levels, each candidate is a route.
    pub(crate) routes: Vec<Vec<String>>,
    pub(crate) fenceable: Fenceable,
    /// All devices work.
    pub(crate) best: Trace,
    /// Every agent runs until its timeout.
    pub(crate) worst: Trace,
}

impl<'a> NodePlan<'a> {
    pub(crate) fn new(setup: &'a Setup, simulation: &Simulation<'_>, node: &'a Node) -> Self {
        let name = node.name.as_str();
        let mut plan = Self {
            name,
            candidates: Vec::new(),
            levels: Vec::new(),
            routes: Vec::new(),
            fenceable: Fenceable::Guest,
            best: Trace::default(),
            worst: Trace::default(),
        };
        if node.kind == NodeKind::Guest {
            return plan;
        }
        let levels = setup.cib.topology.levels(name);
        let has_no_levels = levels.as_ref().is_ok_and(Vec::is_empty);
        let is_unreadable =
            |it: &Placement| matches!(it, Placement::Unreadable(device) if device.may_fence(name));
        let is_in_doubt = levels.is_err()
            || setup.cib.devices.iter().flat_map(|it| it.placements.values()).any(is_unreadable);
        (plan.candidates, plan.levels) = (setup.candidates(name), levels.unwrap_or_default());
        plan.routes = plan.levels.iter().map(|level| level.devices.clone()).collect();
        plan.best = simulation.play(&plan, &Scenario::Healthy);
        plan.worst = simulation.play(&plan, &Scenario::Slowest);
        if has_no_levels {
            let mut ids: Vec<_> = plan.candidates.iter().map(Candidate::id).collect();
            ids.sort_by_key(|id| {
                plan.worst.calls.iter().position(|call| call.device == *id).unwrap_or(usize::MAX)
            });
            plan.routes = ids.into_iter().map(|id| vec![id.to_owned()]).collect();
        }
        let asked: Vec<_> =
            plan.candidates.iter().filter(|it| it.claim == Claim::Asked).map(Candidate::id).collect();
        plan.fenceable = if is_in_doubt || !plan.best.is_fenced && setup.cib.options.uses_watchdog {
            Fenceable::Unknown
        } else if !plan.best.is_fenced {
            Fenceable::No
        } else if asked.is_empty() || simulation.play(&plan, &Scenario::Silent(asked)).is_fenced {
            Fenceable::Yes
        } else {
            Fenceable::Unknown
        };
        plan
    }

    pub(crate) fn candidate(&self, id: &str) -> Option<&Candidate<'a>> {
        self.candidates.iter().find(|candidate| candidate.id() == id)
    }

    /// Returns the candidates that are in a route.
    pub(crate) fn used(&self) -> impl Iterator<Item = &Candidate<'a>> {
        self.candidates.iter().filter(|it| self.routes.iter().flatten().any(|id| id == it.id()))
    }

    /// Returns the candidates that switch the node off while all devices work.
    pub(crate) fn first_choice(&self) -> impl Iterator<Item = &Candidate<'a>> {
        self.used().filter(|it| {
            it.hardware != Hardware::CrashWatcher && self.best.calls.iter().any(|call| call.device == it.id())
        })
    }

    /// Returns the changes that give the node these levels. Levels for its name override those for a pattern or an attribute.
    pub(crate) fn set_levels(&self, routes: Vec<Vec<String>>) -> Vec<Change> {
        let mut obsolete: Vec<_> =
            self.levels.iter().filter(|level| matches!(level.key.target, Target::Name(_))).collect();
        // Levels under another spelling of the name would not join those that are kept.
        let target = match self.levels.first().map(|level| &level.key.target) {
            Some(Target::Name(name)) => name.clone(),
            _ => self.name.to_owned(),
        };
        let mut index = 0;
        let mut added = Vec::new();
        for devices in routes {
            if let Some(at) =
                obsolete.iter().position(|level| level.key.index > index && level.devices == devices)
            {
                index = obsolete.remove(at).key.index;
            } else if index < LEVEL_MAX {
                index += 1;
                added.push(Change::AddLevel { index, target: target.clone(), devices });
            }
        }
        let deleted = obsolete
            .iter()
            .map(|level| Change::DeleteLevel { index: level.key.index, target: target.clone() });
        deleted.chain(added).collect()
    }

    pub(crate) fn report(&self) -> NodeReport {
        let device = |id: &String| {
            let candidate = self.candidate(id);
            RouteDevice {
                id: id.clone(),
                agent: candidate.and_then(|it| it.resource.agent.clone()),
                address: candidate.and_then(|it| it.address).map(str::to_owned),
                plug: candidate.and_then(|it| it.plug).map(str::to_owned),
                from: candidate
                    .iter()
                    .flat_map(|it| &it.runners)
                    .map(|runner| (*runner).to_owned())
                    .collect(),
            }
        };
        let routes = self.routes.iter().enumerate().map(|(at, ids)| Route {
            level: self.levels.get(at).map(|level| level.key.index),
            devices: ids.iter().map(device).collect(),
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
            routes: routes.collect(),
            calls: calls.collect(),
            best_seconds: self.best.is_fenced.then_some(self.best.seconds),
            worst_seconds: self.best.is_fenced.then_some(self.worst.seconds.max(self.best.seconds)),
        }
    }
}

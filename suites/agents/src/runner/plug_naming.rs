//! Tries by which names an agent knows the plugs of a device: a server may have a name, a number and a UUID.

use std::sync::Arc;

use fencelab_devices::spec::{PlugNames, PlugNaming};
use fencelab_devices::{DeviceSpec, Power};

use crate::check::contract::check_contract;
use crate::execution::loopback::ProcessEnvironment;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::run::{AgentRun, DeviceRequest};
use crate::search::defaults::{base_options, default_plug};
use crate::search::executors;
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// Gives the device of each pair the names that its agent takes.
pub(super) fn choose(plan: &Plan, pairs: &mut [TestPair], processes: Option<&ProcessEnvironment>) {
    for pair in pairs {
        if let Some(naming) = (NameTrial { plan, pair, processes }).find_naming() {
            Arc::make_mut(&mut pair.spec).plant.naming = naming;
        }
    }
}

/// What an agent makes of the name of a plug, the best last.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum Reaction {
    Nothing,
    /// It takes the name, and has a bug that the suites have to show.
    SwitchesAnother,
    FindsPlug,
}

/// The experiments with one agent on one device.
struct NameTrial<'a> {
    plan: &'a Plan,
    pair: &'a TestPair,
    processes: Option<&'a ProcessEnvironment>,
}

impl NameTrial<'_> {
    /// Returns `None` if only the names in `[plant]` count.
    fn find_naming(&self) -> Option<PlugNaming> {
        let TestPair { spec, subject, .. } = self.pair;
        if self.plan.action.is_some_and(Action::is_offline) {
            return None;
        }

        // A description uses the names that its own agents take, so one that no longer takes them is broken.
        let is_own_agent =
            subject.agent.is_builtin() || spec.agents.iter().any(|it| it == subject.agent.name());
        let mut candidates = spec.plug_names();
        if is_own_agent && !spec.is_draft() {
            candidates.retain(|names| self.is_asked_for(names));
        }

        let tried = Vec::from_iter(candidates.into_iter().map(|names| (self.reaction(Some(&names)), names)));
        let best =
            tried.iter().map(|(reaction, _)| *reaction).max().filter(|best| *best > Reaction::Nothing)?;
        let accepted =
            Vec::from_iter(tried.into_iter().filter(|(it, _)| *it == best).map(|(_, names)| names));

        let given = match accepted.iter().find(|names| self.is_asked_for(names)) {
            None if !is_own_agent && self.reaction(None) < best => accepted.first(),
            asked => asked,
        };
        Some(PlugNaming { given: given.cloned(), accepted })
    }

    fn is_asked_for(&self, names: &PlugNames) -> bool {
        self.plan.plugs.iter().any(|name| names.plug_of(name).is_some())
    }

    /// Tries these names, or those in `[plant]`.
    ///
    /// One action is enough, so that a bug in the other does not hide which names it takes.
    fn reaction(&self, names: Option<&PlugNames>) -> Reaction {
        let mut spec = Arc::clone(&self.pair.spec);
        Arc::make_mut(&mut spec).plant.naming.given = names.cloned();

        if self.reports(&spec, Power::On) && self.reports(&spec, Power::Off) {
            return Reaction::FindsPlug;
        }

        let Some((case, run)) = self.play(&spec, Action::Off, Power::On) else { return Reaction::Nothing };
        let orders = run.requests.iter().flat_map(DeviceRequest::orders);
        orders
            .map(|(_, plug)| if plug == case.plug { Reaction::FindsPlug } else { Reaction::SwitchesAnother })
            .max()
            .unwrap_or(Reaction::Nothing)
    }

    fn reports(&self, spec: &Arc<DeviceSpec>, power: Power) -> bool {
        self.play(spec, Action::Status, power).is_some_and(|(case, run)| check_contract(&case, &run).is_ok())
    }

    fn play(&self, spec: &Arc<DeviceSpec>, action: Action, power: Power) -> Option<(Case, AgentRun)> {
        // A cluster is configured with the names that the earlier version takes.
        let subject = self.pair.subject.earlier.as_ref().unwrap_or(&self.pair.subject);
        if !subject.metadata.actions.contains(&action) {
            return None;
        }

        let (plug, _) = default_plug(&spec.plant.plugs)?;
        let mut case = Case::healthy(&spec.id, &subject.agent.to_string(), action, plug, power);
        case.options = base_options(spec, subject, &self.plan.options);
        let executor =
            executors::for_agent(self.processes, Arc::clone(spec), Arc::clone(subject), &self.plan.stop)?;
        let played = executor.play(&case, RequiredRuns::Once, true)?;
        Some((case, played.run))
    }
}

//! Lists the cases of the conformance suite for one agent on one device.

use fencelab_devices::{DeviceSpec, Power};

use crate::execution::discovery::AgentUnderTest;
use crate::execution::emulation;
use crate::model::case::{Action, Case, SWITCH};
use crate::model::case_runs::RequiredRuns;
use crate::model::protocol::{self, AgentOptions, BoxedProtocol};
use crate::search::defaults::default_plug;
use crate::search::pair::{TestExtent, TestPair};
use crate::search::plan::Plan;

/// A case to play, with the runs that it needs.
#[derive(Clone, Debug)]
pub(crate) struct ConformanceTask {
    pub(crate) case: Case,
    pub(crate) needs: RequiredRuns,
}

/// Returns the tasks for one agent on one device:
/// - Each advertised action, from on (also with arguments) and from off, for a plug that has neighbours on
///   both sides.
/// - Each action that needs a device, from on, in each other way of reaching the device. On a device that uses
///   datagrams, an external agent gets only `status` and `off`.
/// - Off, on and status of every other plug. An external agent gets only the first and the last plug.
/// - Two plugs in one call, with equal and with different states, if the agent has a separator for them.
/// - For a fabric agent, a call without an action, which must switch off.
/// - Wrong users, wrong passwords and low privileges, and one run in which the arguments of the agent's tools
///   are watched.
///
/// If the same program is tested under another name, each action is played from on only. That is done in the usual
/// way of reaching the device, and on a device that uses streams also in each other way.
///
/// If the program is fully tested on another device with many plugs, whatever depends only on the program is left
/// out: the offline actions, arguments, wrong logins, and most cases that start from off.
pub(crate) fn tasks(plan: &Plan, pair: &TestPair) -> Vec<ConformanceTask> {
    let builder = TaskBuilder::new(plan, pair);
    let mut tasks = match pair.extent {
        TestExtent::Full => builder.full_tasks(),
        TestExtent::Again(_) => builder.device_specific_tasks(),
        TestExtent::Alias(_) => builder.each_action_once(),
    };
    if builder.subject.metadata.parameters.contains_key(SWITCH) {
        for task in &mut tasks {
            task.case.set_switch_option();
        }
    }
    tasks.retain(|task| plan.action.is_none_or(|only| only == task.case.action));
    tasks.retain(|task| plan.power.is_none_or(|only| only == task.case.power));
    tasks
}

/// A builder of the tasks for one agent on one device.
struct TaskBuilder<'a> {
    plan: &'a Plan,
    spec: &'a DeviceSpec,
    subject: &'a AgentUnderTest,
    plugs: Vec<&'a String>,
    /// The plug that a task requests by default.
    usual_plug: String,
    protocol: BoxedProtocol,
    /// The ways to reach the device, the usual one first.
    ways: Vec<AgentOptions>,
}

impl<'a> TaskBuilder<'a> {
    fn new(plan: &'a Plan, pair: &'a TestPair) -> Self {
        let spec = &pair.spec;
        let subject = &pair.subject;
        let plugs: Vec<&String> = spec.plant.plugs.iter().map(|(name, _)| name).collect();
        let usual_plug =
            plan.plugs_of(spec).first().or(default_plug(&plugs).copied()).cloned().unwrap_or_default();
        let protocol = protocol::for_device(spec);
        let ways = protocol.ways(&subject.metadata);
        TaskBuilder { plan, spec, subject, plugs, usual_plug, protocol, ways }
    }

    fn has(&self, action: Action) -> bool {
        self.subject.metadata.actions.contains(&action)
    }

    /// Returns the advertised actions that need a device.
    fn online_actions(&self) -> impl Iterator<Item = Action> {
        self.subject.metadata.actions.iter().copied().filter(|action| !action.is_offline())
    }

    fn task_with_options(
        &self,
        way: &AgentOptions,
        action: Action,
        power: Power,
        needs: RequiredRuns,
    ) -> ConformanceTask {
        let label = self.subject.agent.to_string();
        let mut case = Case::healthy(&self.spec.id, &label, action, &self.usual_plug, power);
        case.options = way.clone();
        case.options.extend(self.plan.options.clone());
        case.also = self.plan.plugs_of(self.spec).into_iter().skip(1).collect();
        case.seed = self.plan.seed;
        ConformanceTask { case, needs }
    }

    fn task(&self, action: Action, power: Power, needs: RequiredRuns) -> ConformanceTask {
        let none = AgentOptions::new();
        self.task_with_options(self.ways.first().unwrap_or(&none), action, power, needs)
    }

    /// Returns the tasks for a program that is tested under another name. On a stream, "once" means once in each way.
    fn each_action_once(&self) -> Vec<ConformanceTask> {
        let actions = self.subject.metadata.actions.iter();
        let mut tasks: Vec<ConformanceTask> =
            actions.map(|action| self.task(*action, Power::On, RequiredRuns::Once)).collect();
        if protocol::is_stream(self.spec) {
            tasks.extend(self.by_other_ways(|_| true));
        }
        tasks
    }

    /// Returns a task for each wanted action in each other way of reaching the device.
    fn by_other_ways(
        &self,
        is_wanted: impl Fn(Action) -> bool + Copy,
    ) -> impl Iterator<Item = ConformanceTask> {
        self.ways.iter().skip(1).flat_map(move |way| {
            let actions = self.online_actions().filter(move |action| is_wanted(*action));
            actions.map(|action| self.task_with_options(way, action, Power::On, RequiredRuns::Once))
        })
    }

    /// Returns the tasks of a full test.
    fn full_tasks(&self) -> Vec<ConformanceTask> {
        let mut tasks = Vec::new();
        for action in self.subject.metadata.actions.iter().copied() {
            if action.is_offline() {
                tasks.push(self.task(action, Power::On, RequiredRuns::Once));
                continue;
            }
            tasks.push(self.task(action, Power::On, RequiredRuns::AlsoWithArguments));
            tasks.push(self.task(action, Power::Off, RequiredRuns::Once));
        }
        let builtin = self.subject.agent.is_builtin();
        let wants_each_action = builtin || protocol::is_stream(self.spec);
        tasks.extend(
            self.by_other_ways(|action| wants_each_action || matches!(action, Action::Status | Action::Off)),
        );
        tasks.extend(self.other_plugs(|index| builtin || index == 0 || index + 1 == self.plugs.len()));
        tasks.extend(self.two_plug_tasks(&[Power::On, Power::Off]));
        // The agent of a new device may merely lack `reboot`, and demand an action.
        let has_default =
            self.subject.metadata.parameters.get("action").is_some_and(|it| it.default.is_some());
        if self.subject.metadata.is_fabric() && (has_default || !self.spec.is_draft()) {
            // Whatever default the metadata names, any action but off would admit a node that must stay out.
            let mut task = self.task(Action::Off, Power::On, RequiredRuns::Once);
            task.case.unsaid = true;
            tasks.push(task);
        }
        if self.has(Action::Off) {
            for (login, way) in protocol::wrong_logins(self.spec, &self.subject.metadata) {
                let mut task = self.task_with_options(&way, Action::Off, Power::On, RequiredRuns::Once);
                task.case.login = login;
                tasks.push(task);
            }
            tasks.push(self.task(Action::Off, Power::On, RequiredRuns::WithToolsWatched));
        }
        tasks
    }

    /// Returns the tasks for a program that is fully tested on another device.
    fn device_specific_tasks(&self) -> Vec<ConformanceTask> {
        let mut tasks: Vec<ConformanceTask> =
            self.online_actions().map(|action| self.task(action, Power::On, RequiredRuns::Once)).collect();
        let from_off = [Action::On, Action::Status].into_iter().filter(|action| self.has(*action));
        tasks.extend(from_off.map(|action| self.task(action, Power::Off, RequiredRuns::Once)));
        let wants_each_action = protocol::is_stream(self.spec);
        tasks.extend(self.by_other_ways(|action| wants_each_action || action == Action::Status));
        tasks.extend(self.other_plugs(|index| index + 1 == self.plugs.len()));
        tasks.extend(self.two_plug_tasks(&[Power::On]));
        if self.has(Action::Off) {
            tasks.push(self.task(Action::Off, Power::On, RequiredRuns::WithToolsWatched));
        }
        tasks
    }

    /// Returns tasks for the other plugs whose index `is_asked` accepts.
    fn other_plugs(&self, is_asked: impl Fn(usize) -> bool) -> Vec<ConformanceTask> {
        let mut tasks = Vec::new();
        if !self.plan.plugs.is_empty() {
            return tasks;
        }
        let others = self
            .plugs
            .iter()
            .enumerate()
            .filter(|(index, plug)| is_asked(*index) && ***plug != self.usual_plug);
        for (_, plug) in others {
            let asked = [(Action::Off, Power::On), (Action::On, Power::Off), (Action::Status, Power::Off)];
            for (action, power) in asked.into_iter().filter(|(action, _)| self.has(*action)) {
                let mut task = self.task(action, power, RequiredRuns::Once);
                task.case.plug.clone_from(plug);
                tasks.push(task);
            }
        }
        tasks
    }

    /// Returns tasks with two plugs in one call, which catch an agent that handles only the first. The first plug
    /// starts in each of `powers`. The second starts in the state from which the action must switch it, or on for `status`.
    fn two_plug_tasks(&self, powers: &[Power]) -> Vec<ConformanceTask> {
        let mut tasks = Vec::new();
        if !self.plan.plugs.is_empty()
            || !self.protocol.takes_several(&self.subject.metadata, &self.usual_plug)
        {
            return tasks;
        }
        let actions = [Action::Off, Action::On, Action::Reboot, Action::Status];
        for action in actions.into_iter().filter(|action| self.has(*action)) {
            let second_power = if action == Action::On { Power::Off } else { Power::On };
            for power in powers {
                let mut task = self.task(action, *power, RequiredRuns::Once);
                let fits =
                    |(plug, power): &(&String, Power)| **plug != self.usual_plug && *power == second_power;
                let Some((plug, _)) = emulation::initial_states(self.spec, &task.case).find(fits) else {
                    continue;
                };
                task.case.also = vec![plug.clone()];
                tasks.push(task);
            }
        }
        tasks
    }
}

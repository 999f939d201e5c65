//! What a peer does with its own devices: find those that reach a node, and run their agents.

use std::collections::VecDeque;
use std::time::Duration;

use rand_chacha::rand_core::Rng;

use super::{Asker, Fencer, Output, option, reply, timeout};
use crate::device::{Abilities, Device, lists};
use crate::offer::SUPPORTS_ON;
use crate::runner::{Call, is_order};
use crate::search::Defect;
use crate::xml::Envelope;
use crate::{Element, Outcome, Run};

const METADATA_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct Task {
    asker: Asker,
    request: Element,
    target: String,
    action: String,
    /// When the time for the next device has begun.
    since: Duration,
    /// The devices that are left, each with the call that has yet to tell whether it reaches the target.
    devices: Option<VecDeque<(String, Option<u64>)>>,
    running: Option<(String, u64)>,
}

impl Fencer {
    /// Asks the agents for their metadata that have not told it yet.
    pub(super) fn describe_agents(&mut self) {
        for agent in self.devices().values().map(|device| device.agent.clone()).collect::<Vec<_>>() {
            if !self.agents.entry(agent.clone()).or_default().is_known()
                && !self.describing.contains_key(&agent)
            {
                let (id, action) = (self.random.next_u64(), "metadata".to_owned());
                self.describing.insert(agent.clone(), id);
                let run = Run {
                    id,
                    agent,
                    input: [("action".to_owned(), action.clone())].into(),
                    ..Run::default()
                };
                self.runner.add(Call {
                    run,
                    action,
                    deadline: self.now + METADATA_TIMEOUT,
                    limit: usize::MAX,
                    ..Call::default()
                });
            }
        }
    }

    fn described(&self, id: &str) -> Option<(&Device, &Abilities)> {
        self.device(id).and_then(|device| Some((device, self.agents.get(&device.agent)?)))
    }

    pub(super) fn start_task(&mut self, asker: Asker, request: Element) {
        let (target, action) = (self.target(&request), request.data().get("st_device_action").to_owned());
        if [&target, &action].iter().any(|text| text.contains(char::is_control)) {
            return self.send(
                &asker,
                reply(&request, &Outcome::failed(Outcome::INVALID, "the request has control characters")),
            );
        }
        self.describe_agents();
        self.tasks.push(Task {
            asker,
            request,
            target,
            action,
            since: self.now,
            devices: None,
            running: None,
        });
    }

    pub(super) fn advance_tasks(&mut self) {
        for (agent, id) in self.describing.clone() {
            let Some(outcome) = self.runner.ended.remove(&id) else { continue };
            let abilities = Abilities::read(&outcome.output);
            if !abilities.is_known() {
                tracing::warn!("The agent {agent} has no metadata, and ended with {outcome}");
            } else if abilities.marks("on", "on_target") {
                tracing::info!("The agent {agent} needs an action (on) to be executed on target");
            }
            self.describing.remove(&agent);
            self.agents.insert(agent, abilities);
        }
        loop {
            self.tasks = std::mem::take(&mut self.tasks)
                .into_iter()
                .filter_map(|task| self.advance_task(task))
                .collect();
            let waiting = self.runner.ended.len();
            self.outputs.extend(self.runner.advance(self.now).into_iter().map(Output::Run));
            if self.runner.ended.len() == waiting {
                return;
            }
        }
    }

    /// Returns the task if it has to wait.
    fn advance_task(&mut self, mut task: Task) -> Option<Task> {
        let Some(mut devices) = task.devices.take().or_else(|| self.candidates(&task)) else {
            return Some(task);
        };
        devices.retain_mut(|(id, check)| {
            let Some(outcome) = check.and_then(|call| self.runner.ended.remove(&call)) else { return true };
            (*check, task.since) = (None, self.now);
            self.described(id).is_some_and(|(device, agent)| match device.reaches(&task.target, agent) {
                Err("list") => {
                    outcome.is_ok()
                        && lists(&outcome.output, &device.plug(&task.target).unwrap_or(task.target.clone()))
                }
                _ => outcome.status == 0 && [0, 2].contains(&outcome.code),
            })
        });
        if devices.iter().any(|(_, check)| check.is_some())
            || task.running.as_ref().is_some_and(|(_, call)| !self.runner.ended.contains_key(call))
        {
            return Some(Task { devices: Some(devices), ..task });
        }
        if task.request.get("st_op") == "st_query" {
            let list = Element::new("devices")
                .with("st_target", &task.target)
                .holding(devices.iter().filter_map(|(id, _)| self.offer(&task, id)));
            let count = list.children.len();
            self.send(
                &task.asker,
                reply(&task.request, &Outcome::default()).with_data(list.with("st-available-devices", count)),
            );
            return None;
        }
        let (mut used, mut outcome) =
            (String::new(), Outcome::failed(Outcome::NO_DEVICE, "there is no such device"));
        if let Some((id, call)) = task.running.take() {
            (used, outcome, task.since) = (id, self.runner.ended.remove(&call)?, self.now);
            if is_order(&task.action) || !outcome.is_ok() {
                tracing::info!(
                    "The action '{}' targeting {} using {used} returned {outcome}",
                    task.action,
                    task.target
                );
            }
            self.verified.remove(&used);
            self.verified.extend(outcome.is_ok().then(|| used.clone()));
            devices.retain(|(id, _)| {
                if outcome.is_ok() {
                    self.is_required(id, &task.action)
                } else {
                    !self.is_required(&used, &task.action)
                }
            });
        }
        while let Some((id, _)) = devices.pop_front() {
            if let Some(call) = self.call(&task, &id, &task.action) {
                return Some(Task { devices: Some(devices), running: Some((id, call)), ..task });
            }
        }
        let request = &task.request;
        if matches!(&task.asker, Asker::Peer(peer) if *peer == task.target)
            && task.action != "on"
            && request.get("st_device_id").is_empty()
        {
            // The leader cannot announce its own end.
            self.announce(request, &self.name.clone(), &outcome);
        } else {
            self.send(
                &task.asker,
                reply(request, &outcome)
                    .with("st_device_id", used)
                    .copying(request, &["st_target", "st_device_action", "st_origin"]),
            );
        }
        None
    }

    /// Returns the devices that may serve a task, or `None` while metadata is missing.
    fn candidates(&mut self, task: &Task) -> Option<VecDeque<(String, Option<u64>)>> {
        let named = task.request.data().get("st_device_id");
        let mut all: Vec<_> =
            self.devices().into_iter().filter(|(id, _)| named.is_empty() || *id == named).collect();
        if all.iter().any(|(_, device)| self.describing.contains_key(&device.agent)) {
            return None;
        }
        all.sort_by_key(|(_, device)| {
            std::cmp::Reverse(device.options.get("priority").and_then(|text| text.parse().ok()).unwrap_or(0))
        });
        let ids: Vec<String> = all.into_iter().map(|(id, _)| id.clone()).collect();
        let candidate = |id: String| {
            let (device, agent) = self.described(&id)?;
            let check = match device.reaches(&task.target, agent) {
                _ if !named.is_empty() || task.target.is_empty() => None,
                _ if !self.may_run(task, agent, &task.action) => return None,
                Ok(reaches) => reaches.then_some(None)?,
                Err(action) => Some(self.call(task, &id, action)?),
            };
            Some((id, check))
        };
        Some(ids.into_iter().filter_map(candidate).collect())
    }

    fn may_run(&self, task: &Task, agent: &Abilities, action: &str) -> bool {
        let is_target = task.target.eq_ignore_ascii_case(&self.name);
        let may_fence_itself =
            option::has(&task.request, option::MAY_FENCE_ITSELF) && (action != "on" || task.action == "on");
        (action != "on" || agent.can("on"))
            && if agent.marks(action, "on_target") { is_target } else { !is_target || may_fence_itself }
    }

    fn is_required(&self, id: &str, action: &str) -> bool {
        action == "on"
            && self.described(id).is_some_and(|(device, agent)| {
                device.provides_unfencing || agent.marks("on", "automatic") || agent.marks("on", "required")
            })
    }

    /// Describes a device for the leader. Its options stay here, because they hold passwords.
    fn offer(&self, task: &Task, id: &str) -> Option<Element> {
        let (device, agent) = self.described(id)?;
        let terms = |element: Element, action: &str| {
            let (base, max) = device.delays(action, &task.target);
            element
                .with("st_required", u8::from(self.is_required(id, action)))
                .with("st_action_timeout", device.timeout(supported(device, agent, action)).unwrap_or(0))
                .with("st_delay_base", base)
                .with("st_delay_max", max)
                .with("st_action_disallowed", !self.may_run(task, agent, action))
        };
        let flags: u32 = [("list", 1), ("status", 2), ("reboot", 4), ("on", SUPPORTS_ON)]
            .iter()
            .filter(|(action, _)| agent.can(action))
            .map(|(_, bit)| bit)
            .sum();
        let offer = Element::new("st_device_id")
            .with("id", id)
            .with("agent", &device.agent)
            .with("st_monitor_verified", u8::from(self.verified.contains(id)))
            .with("st_device_support_flags", flags);
        let phases = ["off", "on"].into_iter().filter(|_| task.action == "reboot");
        Some(
            terms(offer, &task.action).holding(
                phases.map(|action| terms(Element::new("st_device_action").with("id", action), action)),
            ),
        )
    }

    /// Queues a call of an agent, and returns its id.
    fn call(&mut self, task: &Task, name: &str, wanted: &str) -> Option<u64> {
        let id = self.random.next_u64();
        let (device, agent) = self.described(name)?;
        let (action, target) =
            (supported(device, agent, wanted), if wanted == "list" { "" } else { &task.target });
        if action != wanted {
            tracing::info!("The agent of {name} does not support reboot, so {target} is only switched off");
        }
        let mut input = device.input(action, target, agent);
        if let Some((number, _)) =
            self.node_ids.iter().find(|(_, node)| *node == target && agent.takes("nodeid"))
        {
            tracing::info!("Passing {number} as nodeid with fence action '{action}' targeting {target}");
            input.insert("nodeid".to_owned(), number.to_string());
        }
        let (seconds, (base, max)) =
            (device.timeout(action).map_or(timeout(&task.request), u64::from), device.delays(action, target));
        // A negative delay turns those of the device off, too.
        let requested = u64::try_from(task.request.number::<i32>("st_delay"))
            .ok()
            .filter(|_| is_order(action) && !Defect::DelayIgnored.is_planted());
        let delay =
            requested.map_or(0, |requested| requested + u64::from(base) + id % u64::from(max - base).max(1));
        if let Some(requested) = requested.filter(|_| delay > 0) {
            tracing::info!(
                "Delaying '{action}' action targeting {target} using {name} for {delay}s | timeout={seconds}s requested_delay={requested}s base={base}s max={max}s"
            );
        }
        let (not_before, timeout) = (task.since + Duration::from_secs(delay), Duration::from_secs(seconds));
        let number = |option: &str, default: i64| {
            device
                .option(option)
                .and_then(|text| text.trim().parse().ok())
                .filter(|number| *number != 0)
                .unwrap_or(default)
        };
        let call = Call {
            run: Run { id, device: name.to_owned(), agent: device.agent.clone(), input, timeout },
            action: action.to_owned(),
            target: target.to_owned(),
            not_before,
            deadline: not_before + timeout,
            limit: number("action_limit", 1).try_into().unwrap_or(usize::MAX),
            attempts_max: device
                .option(&format!("{action}_retries"))
                .and_then(|text| text.trim().parse().ok())
                .unwrap_or(2),
            ..Call::default()
        };
        self.runner.add(call);
        Some(id)
    }
}

fn supported<'a>(device: &Device, agent: &Abilities, action: &'a str) -> &'a str {
    if action == "reboot" && agent.is_known() && !agent.can(action) && !agent.can(device.action(action)) {
        "off"
    } else {
        action
    }
}

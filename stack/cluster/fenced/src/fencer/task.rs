//! Tasks: a daemon finds which of its own devices can fence a node, and runs their agents.

use std::cmp::Reverse;
use std::time::Duration;

use chacha20::rand_core::Rng;

use super::peers::subject;
use super::state::{FencerCore, FencerOutput, ReplyRecipient};
use crate::device::{AgentCapabilities, HostCheck};
use crate::message::{
    ActionTerms, CallOptions, DeviceOffer, FenceJob, FencerReply, Header, MessageVerb, ReplyBody,
    RequestDelay,
};
use crate::runner::{QueuedCall, STATUS_OFF};
use crate::{ActionOutcome, AgentRun, ConfigError, ExecutionStatus, FenceAction};

const METADATA_TIMEOUT: Duration = Duration::from_secs(10);

/// A device that may serve a task.
struct CandidateDevice {
    device: String,
    /// The action and id of the pending call that shows whether the device can fence the target.
    check: Option<(FenceAction, u64)>,
}

/// A query or an order that this daemon serves with its own devices.
pub(super) struct DeviceTask {
    asker: ReplyRecipient,
    verb: MessageVerb,
    header: Header,
    job: FenceJob,
    /// The time from which the delay and the timeout of the next device count.
    since: Duration,
    /// The devices that are left, once the metadata of their agents is known.
    candidates: Option<Vec<CandidateDevice>>,
    /// The device that runs the action, and the id of that call.
    running: Option<(String, u64)>,
}

/// Returns the action that a device runs. An agent without `reboot` only switches off, with the options of `off`.
fn supported_action(agent: Option<&AgentCapabilities>, action: FenceAction) -> FenceAction {
    if action == FenceAction::Reboot && agent.is_some_and(|agent| !agent.supports(action)) {
        FenceAction::Off
    } else {
        action
    }
}

impl FencerCore {
    /// Requests the metadata of each agent for which it is neither known nor pending.
    pub(super) fn describe_agents(&mut self) {
        for device in self.inventory.devices().into_values() {
            let agent = &device.agent;
            if self.inventory.agents.contains_key(agent) || self.describing.contains_key(agent) {
                continue;
            }
            let run = AgentRun {
                id: self.random.next_u64(),
                device: None,
                agent: agent.clone(),
                action: FenceAction::Metadata,
                target: None,
                input: [("action".to_owned(), FenceAction::Metadata.to_string())].into(),
                timeout: METADATA_TIMEOUT,
            };
            self.describing.insert(agent.clone(), run.id);
            self.runner.add(QueuedCall::new(run, self.now, None, 1));
        }
    }

    fn collect_metadata(&mut self) {
        for (agent, id) in self.describing.clone() {
            let Some(outcome) = self.runner.ended.remove(&id) else { continue };
            self.describing.remove(&agent);
            let Some(metadata) = AgentCapabilities::parse(outcome.output()) else {
                tracing::warn!("The agent {agent} has no metadata, and ended with {outcome}");
                continue;
            };
            if metadata.runs_on_target(FenceAction::On) {
                tracing::info!("The agent {agent} needs an action (on) to be executed on target");
            }
            self.inventory.agents.insert(agent, metadata);
        }
    }

    pub(super) fn start_task(
        &mut self,
        asker: ReplyRecipient,
        verb: MessageVerb,
        header: Header,
        job: FenceJob,
    ) {
        let job = self.with_node_name(&header, job);
        let task = DeviceTask { asker, verb, header, job, since: self.now, candidates: None, running: None };
        if let Some(error) = self.configuration_error(&task) {
            let outcome = ActionOutcome::failed(
                ExecutionStatus::Invalid,
                format!("{} cannot evaluate {error}", self.name),
            );
            return self.finish(&task, None, outcome);
        }
        if verb == MessageVerb::Fence && (task.job.target.is_none() || !task.job.action.is_order()) {
            return self.finish(
                &task,
                None,
                ActionOutcome::failed(ExecutionStatus::Invalid, "name a node, and off, on or reboot"),
            );
        }
        self.describe_agents();
        self.tasks.push(task);
    }

    fn configuration_error(&self, task: &DeviceTask) -> Option<&ConfigError> {
        match &task.job.device {
            Some(device) => self.inventory.device_error(device),
            None => self.inventory.target_error(task.job.target.as_ref()?, task.job.action),
        }
    }

    /// Advances all tasks and the queue of calls. It repeats while calls time out in the queue, because tasks
    /// wait for those results.
    pub(super) fn advance_tasks(&mut self) {
        loop {
            self.collect_metadata();
            let tasks = std::mem::take(&mut self.tasks);
            self.tasks = tasks.into_iter().filter_map(|task| self.advance_task(task)).collect();
            let ended_before = self.runner.ended.len();
            self.outputs.extend(self.runner.advance(self.now).into_iter().map(FencerOutput::Run));
            if self.runner.ended.len() == ended_before {
                return;
            }
        }
    }

    /// Advances a task as far as it can go. Returns it if it has to wait, and `None` if it is finished.
    fn advance_task(&mut self, mut task: DeviceTask) -> Option<DeviceTask> {
        // Wait for the metadata, then for the checks of all candidates, and for the device that runs.
        let Some(mut candidates) = task.candidates.take().or_else(|| self.candidates(&task)) else {
            return Some(task);
        };
        candidates.retain_mut(|candidate| self.collect_check(&mut task, candidate));
        if candidates.iter().any(|candidate| candidate.check.is_some())
            || task.running.as_ref().is_some_and(|(_, call)| !self.runner.ended.contains_key(call))
        {
            return Some(DeviceTask { candidates: Some(candidates), ..task });
        }
        // A query ends with the offers of the devices that have passed their checks.
        if task.verb == MessageVerb::Query {
            let offers =
                candidates.iter().filter_map(|candidate| self.offer(&task, &candidate.device)).collect();
            self.reply(
                &task.asker,
                FencerReply::new(task.verb, &task.header, ActionOutcome::SUCCESS, ReplyBody::Offers(offers)),
            );
            return None;
        }
        // Any other task runs one candidate after another, and ends with the result of the last.
        let mut last_device = None;
        let mut last_outcome = ActionOutcome::failed(ExecutionStatus::NoDevice, "there is no such device");
        if let Some((device, call)) = task.running.take() {
            let outcome = self.runner.ended.remove(&call)?;
            task.since = self.now;
            self.handle_action_result(&task.job, &device, &outcome, &mut candidates);
            last_device = Some(device);
            last_outcome = outcome;
        }
        while !candidates.is_empty() {
            let CandidateDevice { device, .. } = candidates.remove(0);
            if let Some(call) = self.call(&task, &device, task.job.action) {
                return Some(DeviceTask {
                    candidates: Some(candidates),
                    running: Some((device, call)),
                    ..task
                });
            }
        }
        self.finish(&task, last_device, last_outcome);
        None
    }

    /// Handles the result of a candidate's check, if there is one yet, and returns whether the candidate
    /// remains.
    fn collect_check(&mut self, task: &mut DeviceTask, candidate: &mut CandidateDevice) -> bool {
        let (Some((action, call)), Some(target)) = (candidate.check, &task.job.target) else { return true };
        let Some(outcome) = self.runner.ended.remove(&call) else { return true };
        candidate.check = None;
        task.since = self.now;
        match action {
            FenceAction::List => {
                self.inventory.store_listing(&candidate.device, target, &outcome);
                self.inventory.is_listed(&candidate.device, target)
            }
            _ => matches!(outcome.exit_code(), Some(0 | STATUS_OFF)),
        }
    }

    /// Records the result of a device, and keeps the candidates that are still needed.
    ///
    /// After a success, only the devices that unfencing requires are left. After a failure the next candidate
    /// is tried, unless the failed device was required.
    fn handle_action_result(
        &mut self,
        job: &FenceJob,
        device: &str,
        outcome: &ActionOutcome,
        candidates: &mut Vec<CandidateDevice>,
    ) {
        if job.action.is_order() || !outcome.is_ok() {
            let target = job.target.as_deref().unwrap_or("no node");
            tracing::info!(
                "The action '{}' targeting {target} using {device} returned {outcome}",
                job.action
            );
        }
        if outcome.is_ok() {
            self.inventory.verified.insert(device.to_owned());
            candidates.retain(|candidate| self.is_required(&candidate.device, job.action));
        } else {
            self.inventory.verified.remove(device);
            if self.is_required(device, job.action) {
                candidates.clear();
            }
        }
    }

    /// Sends the result of a task to the client or peer that asked for it.
    fn finish(&mut self, task: &DeviceTask, device: Option<String>, outcome: ActionOutcome) {
        let DeviceTask { asker, verb, header, job, .. } = task;
        // A leader that is also the target cannot announce its own fencing, so this node does.
        if let ReplyRecipient::Peer(leader) = asker
            && let Some(subject) = subject(header, job, leader)
            && subject.targets(leader)
            && *verb == MessageVerb::Fence
            && job.action.is_fencing()
            && job.device.is_none()
        {
            self.announce(&subject, Some(self.name.clone()), outcome);
            return;
        }
        let body = match verb {
            MessageVerb::Query => ReplyBody::Offers(Vec::new()),
            _ => ReplyBody::Run { device, target: job.target.clone() },
        };
        self.reply(asker, FencerReply::new(*verb, header, outcome, body));
    }

    /// Returns the devices that may serve a task, or `None` while metadata is missing.
    fn candidates(&mut self, task: &DeviceTask) -> Option<Vec<CandidateDevice>> {
        let mut devices: Vec<_> = self.inventory.devices().into_iter().collect();
        devices.retain(|(id, _)| task.job.device.as_ref().is_none_or(|named| named == *id));
        if devices.iter().any(|(_, device)| self.describing.contains_key(&device.agent)) {
            return None;
        }
        // The required devices come first, and then those with the highest priority.
        devices.sort_by_key(|(id, device)| {
            let priority = device.parameters.get("priority").and_then(|text| text.parse::<i32>().ok());
            Reverse((self.is_required(id, task.job.action), priority.unwrap_or(0)))
        });
        let ids: Vec<String> = devices.into_iter().map(|(id, _)| id.clone()).collect();
        Some(ids.into_iter().filter_map(|id| self.candidate(task, id)).collect())
    }

    /// Returns a device as a candidate unless it certainly cannot serve the task, and starts its `list` or
    /// `status` if one is needed.
    fn candidate(&mut self, task: &DeviceTask, id: String) -> Option<CandidateDevice> {
        // A check is needed only if the task has a target, and leaves the choice of the device open.
        let (Some(target), None) = (&task.job.target, &task.job.device) else {
            return Some(CandidateDevice { device: id, check: None });
        };
        let (device, agent) = self.inventory.device_with_metadata(&id)?;
        let check = match self.inventory.host_check(&id)? {
            _ if !self.may_run(task, agent, task.job.action) => return None,
            HostCheck::StaticList if !device.names(target) => return None,
            HostCheck::StaticList | HostCheck::None => None,
            HostCheck::DynamicList => Some((FenceAction::List, self.call(task, &id, FenceAction::List)?)),
            HostCheck::Status => Some((FenceAction::Status, self.call(task, &id, FenceAction::Status)?)),
        };
        Some(CandidateDevice { device: id, check })
    }

    /// Returns whether this node may run the action of a task, or a phase of it.
    fn may_run(&self, task: &DeviceTask, agent: Option<&AgentCapabilities>, action: FenceAction) -> bool {
        let is_target =
            task.job.target.as_ref().is_some_and(|target| target.eq_ignore_ascii_case(&self.name));
        // A node that has just been switched off cannot switch itself on.
        let is_after_off = action == FenceAction::On && task.job.action != FenceAction::On;
        if action == FenceAction::On && !agent.is_some_and(|agent| agent.supports(action)) {
            false
        } else if agent.is_some_and(|agent| agent.runs_on_target(action)) {
            is_target
        } else {
            !is_target || task.header.options.has(CallOptions::MAY_FENCE_ITSELF) && !is_after_off
        }
    }

    /// Returns whether an action is unfencing that cannot succeed without this device.
    fn is_required(&self, id: &str, action: FenceAction) -> bool {
        action == FenceAction::On
            && self.inventory.device_with_metadata(id).is_some_and(|(device, agent)| {
                device.provides_unfencing || agent.is_some_and(AgentCapabilities::unfences_automatically)
            })
    }

    /// Returns the offer of a device for a query.
    fn offer(&self, task: &DeviceTask, id: &str) -> Option<DeviceOffer> {
        let (device, agent) = self.inventory.device_with_metadata(id)?;
        // The leader may be banned from the device, and then does not know its options.
        let stays_off = task.job.action == FenceAction::Reboot
            && device.command(FenceAction::Reboot) == FenceAction::Off.name();
        let terms = |action| {
            let (delay_base, delay_max) =
                task.job.target.as_ref().map_or((0, 0), |target| device.delays(action, target));
            ActionTerms {
                timeout: device.timeout(supported_action(agent, action)),
                delay_base,
                delay_max,
                is_required: self.is_required(id, action),
                is_disallowed: !self.may_run(task, agent, action) || (stays_off && action == FenceAction::On),
            }
        };
        let phases = if task.job.action == FenceAction::Reboot {
            [FenceAction::Off, FenceAction::On].map(|action| (action, terms(action))).to_vec()
        } else {
            Vec::new()
        };
        Some(DeviceOffer {
            id: id.to_owned(),
            agent: Some(device.agent.clone()),
            is_verified: self.inventory.verified.contains(id),
            supported: Some(DeviceOffer::supported_by(|action| {
                agent.is_some_and(|agent| agent.supports(action))
            })),
            terms: terms(task.job.action),
            phases,
        })
    }

    /// Queues a call of the agent of the device `name`, and returns its id. Returns `None` if there is no
    /// such device.
    fn call(&mut self, task: &DeviceTask, name: &str, wanted: FenceAction) -> Option<u64> {
        let id = self.random.next_u64();
        let (device, agent) = self.inventory.device_with_metadata(name)?;
        let action = supported_action(agent, wanted);
        let target = if action == FenceAction::List { None } else { task.job.target.as_deref() };
        let mut input = device.input(action, target, agent);
        let seconds = device.timeout(action).unwrap_or(task.job.timeout);
        let mut delay = 0;
        if let Some(target) = target {
            if action != wanted {
                tracing::info!(
                    "The agent of {name} does not support reboot, so {target} is only switched off"
                );
            }
            if device.release.passes_node_id()
                && agent.is_some_and(|agent| agent.takes("nodeid"))
                && !input.contains_key("nodeid")
                && let Some((number, _)) =
                    self.node_ids.iter().find(|(_, node)| node.eq_ignore_ascii_case(target))
            {
                tracing::info!("Passing {number} as nodeid with fence action '{action}' targeting {target}");
                input.insert("nodeid".to_owned(), number.to_string());
            }
            let (base, max) = device.delays(action, target);
            // The id of the call is random, so it also provides the random part of the delay.
            if action.is_order()
                && let RequestDelay::Added(requested) = task.job.delay
            {
                delay = u64::from(requested) + u64::from(base) + id % u64::from(max - base).max(1);
            }
            if delay > 0 {
                tracing::info!(
                    "Delaying '{action}' action targeting {target} using {name} for {delay}s | timeout={seconds}s \
                     requested_delay={}s base={base}s max={max}s",
                    task.job.delay.seconds()
                );
            }
        }
        let run = AgentRun {
            id,
            device: Some(name.to_owned()),
            agent: device.agent.clone(),
            action,
            target: target.map(str::to_owned),
            input,
            timeout: Duration::from_secs(seconds.into()),
        };
        let not_before = task.since + Duration::from_secs(delay);
        self.runner.add(QueuedCall::new(run, not_before, device.action_limit, device.attempts(action)));
        Some(id)
    }
}

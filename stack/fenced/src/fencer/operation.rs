//! Leading a request to fence a node.
//!
//! Operations on one node take turns, in the order of their queries. One that waits behind an equal one takes its result.

use std::collections::VecDeque;
use std::time::Duration;

use super::{Asker, Fencer, command, option, reply, timeout};
use crate::offer::{Attempt, Offers, SUPPORTS_ON, Step, terms};
use crate::runner::is_order;
use crate::search::Defect;
use crate::xml::Envelope;
use crate::{Element, Outcome};

/// How long a silent peer is waited for, if the others have offered all that is needed. Messages get the same time to travel.
const GRACE: Duration = Duration::from_secs(2);

#[derive(Default)]
enum Stage {
    #[default]
    Querying,
    /// An earlier operation on the node has not ended.
    Queued,
    Running(Step),
    /// This node is the target, so another one leads.
    Relayed,
    /// The result is on its way to all peers. The client gets it after them.
    Announced(Element),
}

#[derive(Default)]
pub(super) struct Operation {
    asker: Option<Asker>,
    query: Element,
    stage: Stage,
    begun: Duration,
    /// When the stage is given up.
    deadline: Duration,
    /// Without levels, no further peer is tried after this time.
    last_attempt: Duration,
    levels: Vec<Vec<String>>,
    offers: Offers,
    attempts: VecDeque<Attempt>,
    steps: Attempt,
    /// The devices that a reboot has switched off one by one.
    switched_off: Vec<String>,
    /// The number of the last step, so that a late reply is not taken for that of the next one.
    number: u32,
    delay: i32,
    delegate: String,
}

impl Operation {
    fn id(&self) -> &str {
        self.query.get("st_remote_op")
    }

    fn target(&self) -> &str {
        self.query.get("st_target")
    }

    fn action(&self) -> &str {
        self.query.get("st_device_action")
    }

    pub(super) fn times(&self) -> [Duration; 2] {
        [self.begun + GRACE, self.deadline]
    }

    /// Returns Pacemaker's total timeout in seconds: that of all levels, or of all devices of one peer, and a fifth more.
    fn total(&self) -> u64 {
        let steps = || self.attempts.iter().flatten();
        let counts = |step: &&Step| {
            !self.levels.is_empty() || steps().next().is_some_and(|first| first.peer == step.peer)
        };
        steps().filter(counts).map(|step| step.timeout + step.delay).sum::<u64>() * 6 / 5
    }
}

impl Fencer {
    pub(super) fn leads(&self, id: &str) -> bool {
        self.operations.iter().any(|operation| operation.id() == id)
    }

    /// Starts to lead the request of a client, or one that a peer has relayed.
    pub(super) fn start_operation(&mut self, asker: Option<Asker>, request: Element) {
        let (target, action, tolerance) = (
            self.target(&request),
            request.data().get("st_device_action"),
            request.data().number("st_tolerance"),
        );
        let is_wrong = target.is_empty() || target.contains(char::is_control) || !is_order(action);
        if is_wrong
            || (asker.is_some()
                && tolerance > 0
                && self.history.has_done(&target, action, self.date.as_secs().saturating_sub(tolerance)))
        {
            let outcome = if is_wrong {
                Outcome::failed(Outcome::INVALID, "name a node, and off, on or reboot")
            } else {
                Outcome::default()
            };
            return asker.iter().for_each(|asker| self.send(asker, reply(&request, &outcome)));
        }
        tracing::info!("{} asks for '{action}' of {target}", request.get("st_clientname"));
        let query = command("st_query")
            .copying(&request, &["st_callid", "st_clientid", "st_clientname"])
            .with("st_callopt", request.number::<u32>("st_callopt") & !option::TARGET_IS_ID)
            .with("st_remote_op", self.new_id())
            .with("st_remote_op_relay", request.get("st_remote_op"))
            .with("st_target", &target)
            .with("st_device_action", action)
            .with("st_origin", &self.name)
            .with("st_timeout", timeout(&request));
        let levels = [&self.configured, &self.registered]
            .map(|source| source.topology.levels(&target, self.configured.attributes.get(&target)));
        let mut operation = Operation {
            query,
            begun: self.now,
            levels: levels.into_iter().find(|levels| !levels.is_empty()).unwrap_or_default(),
            offers: Offers { timeout: timeout(&request), ..Offers::default() },
            delay: request.number("st_delay"),
            asker,
            ..Operation::default()
        };
        let is_own_end =
            target.eq_ignore_ascii_case(&self.name) && action != "on" && operation.asker.is_some();
        if option::has(&request, option::CONFIRMED_BY_HAND) {
            operation.delegate = "a human".to_owned();
            self.end(&mut operation, &Outcome::default());
        } else if let Some(other) =
            self.members.iter().find(|member| is_own_end && **member != self.name).cloned()
        {
            let seconds = timeout(&request) * (2 + operation.levels.concat().len() as u64);
            self.enter(&mut operation, Stage::Relayed, seconds);
            self.send(
                &Asker::Peer(other),
                request.with("st_op", "st_relay").with("st_remote_op", operation.id()),
            );
        } else {
            self.enter(&mut operation, Stage::Querying, timeout(&request));
            self.broadcast(operation.query.clone());
        }
        self.operations.push(operation);
    }

    /// Enters a stage, and tells the client how much longer to wait.
    fn enter(&mut self, operation: &mut Operation, stage: Stage, seconds: u64) {
        (operation.stage, operation.deadline) =
            (stage, self.now + Duration::from_secs(seconds) * 6 / 5 + GRACE);
        if let Some(asker @ Asker::Client(_, None)) = &operation.asker {
            let update = Element::new("st-async-timeout-value")
                .with("t", "st-async-timeout-value")
                .copying(&operation.query, &["st_callid"]);
            self.send(asker, update.with("st_timeout", (operation.deadline - self.now).as_secs() + 1));
        }
    }

    fn end(&mut self, operation: &mut Operation, outcome: &Outcome) {
        let result = self.announce(&operation.query, &operation.delegate, outcome);
        self.enter(operation, Stage::Announced(result), operation.offers.timeout);
    }

    /// Returns the queries that are ahead of an operation, or `None` if its own has not come back yet.
    fn ahead(&self, operation: &Operation) -> Option<Vec<&Element>> {
        let place = self.queue.iter().position(|(query, _)| query.get("st_remote_op") == operation.id())?;
        // A node that is to be fenced cannot be relied on to lead that itself.
        let is_ahead = |query: &&Element| {
            query.get("st_target").eq_ignore_ascii_case(operation.target())
                && (query.get("st_origin") != operation.target()
                    || query.get("st_origin") == self.name
                    || query.get("st_device_action") == "on")
        };
        Some(self.queue[..place].iter().map(|(query, _)| query).filter(is_ahead).collect())
    }

    /// Calls `act` for each operation, and keeps those for which it returns true.
    fn each_operation(&mut self, mut act: impl FnMut(&mut Self, &mut Operation) -> bool) {
        let mut operations = std::mem::take(&mut self.operations);
        operations.retain_mut(|operation| act(self, operation));
        self.operations = operations;
    }

    /// Takes a result that was announced just now. One from a history may be old, and must not answer a new request.
    pub(super) fn settle_operations(&mut self, entry: &Element, outcome: &Outcome) {
        self.each_operation(|fencer, operation| {
            let is_same = |query: &Element, name| query.get(name) == entry.get(name);
            let is_equal = |query: &Element| is_same(query, "st_device_action") || Defect::UnequalMerged.is_planted();
            let is_own = match operation.stage {
                Stage::Relayed => ["st_clientid", "st_target", "st_device_action"].into_iter().all(|name| is_same(&operation.query, name)),
                _ => is_same(&operation.query, "st_remote_op"),
            };
            let follows = |ahead: Vec<&Element>| ahead.iter().any(|query| is_same(query, "st_remote_op")) && ahead.into_iter().all(is_equal);
            if let Some(asker) = operation.asker.as_ref().filter(|_| is_own) {
                fencer.send(asker, reply(&operation.query, outcome).with("st_op", "st_fence").copying(entry, &["st_delegate"]));
            } else if matches!(operation.stage, Stage::Querying | Stage::Queued) && is_equal(&operation.query) && fencer.ahead(operation).is_some_and(follows) {
                let (action, target, client) = (operation.action(), operation.target(), operation.query.get("st_clientname"));
                tracing::info!("Merging fencing action '{action}' targeting {target} originating from client {client} with an equal one");
                entry.get("st_delegate").clone_into(&mut operation.delegate);
                fencer.end(operation, outcome);
            }
            !is_own
        });
    }

    pub(super) fn hear_reply(&mut self, peer: &str, message: &Element) {
        self.each_operation(|fencer, operation| {
            match (&operation.stage, message.get("st_op")) {
                _ if operation.id() != message.get("st_remote_op") => {}
                (_, "st_query") => {
                    operation.offers.add(peer, message.data(), operation.query.get("st_target"))
                }
                (Stage::Running(step), "st_fence")
                    if step.peer == peer && message.number::<u32>("st_callid") == operation.number =>
                {
                    fencer.after_step(operation, Outcome::read(message))
                }
                _ => {}
            }
            true
        });
    }

    pub(super) fn advance_operations(&mut self) {
        let mut unheard = Vec::new();
        self.each_operation(|fencer, operation| {
            let is_late = fencer.now >= operation.deadline;
            match &operation.stage {
                Stage::Querying if is_late || fencer.has_enough_offers(operation) => {
                    fencer.take_turn(operation)
                }
                Stage::Queued => fencer.take_turn(operation),
                Stage::Running(step) if is_late || !fencer.members.contains(&step.peer) => {
                    let outcome =
                        Outcome::failed(Outcome::TIMEOUT, format!("{} has not reported a result", step.peer));
                    fencer.after_step(operation, outcome);
                }
                Stage::Relayed if is_late => fencer
                    .end(operation, &Outcome::failed(Outcome::TIMEOUT, "no other node has fenced this one")),
                Stage::Announced(result) if is_late => unheard.push(result.clone()),
                _ => {}
            }
            true
        });
        unheard.iter().for_each(|result| self.hear_result("", result));
    }

    fn has_enough_offers(&self, operation: &Operation) -> bool {
        let Operation { offers, levels, .. } = operation;
        let attempts = offers.attempts(levels, operation.action());
        let by_others = attempts
            .iter()
            .filter(|attempt| attempt.iter().all(|step| step.peer != operation.target()))
            .count();
        // Any peer may know a device that unfencing requires.
        self.members.iter().all(|member| offers.answered.contains(member))
            || (self.now >= operation.begun + GRACE
                && operation.action() != "on"
                && by_others >= levels.len().max(1))
    }

    fn take_turn(&mut self, operation: &mut Operation) {
        operation.attempts = operation.offers.attempts(&operation.levels, operation.action());
        let total = operation.total();
        if self.ahead(operation).is_some_and(|ahead| ahead.is_empty()) {
            tracing::info!(
                "Total timeout set to {total} for peer's fencing targeting {}",
                operation.target()
            );
            operation.last_attempt =
                self.now + Duration::from_secs(total + u64::from(operation.delay.unsigned_abs()));
            self.next_attempt(
                operation,
                Outcome::failed(Outcome::NO_DEVICE, "no node has the devices for it"),
            );
        } else if matches!(operation.stage, Stage::Querying) {
            self.enter(operation, Stage::Queued, total.max(operation.offers.timeout));
        } else if self.now >= operation.deadline {
            self.end(
                operation,
                &Outcome::failed(Outcome::TIMEOUT, "an earlier request for the node has not ended"),
            );
            // Its result may have been lost.
            self.synchronise(false);
        }
    }

    fn next_attempt(&mut self, operation: &mut Operation, mut failure: Outcome) {
        operation.attempts.retain(|_| !operation.levels.is_empty() || self.now < operation.last_attempt);
        let Some(attempt) = operation.attempts.pop_front() else {
            // In a cluster, Pacemaker's clients see a failure that has outlasted their timeout as a timeout.
            if !self.node_ids.is_empty()
                && failure.status == 0
                && self.now > operation.begun + Duration::from_secs(operation.offers.timeout) * 6 / 5
            {
                failure = Outcome::failed(Outcome::TIMEOUT, "no device has succeeded in time");
            }
            return self.end(operation, &failure);
        };
        if operation.action() == "reboot" && attempt.len() > 1 {
            tracing::info!(
                "Remapping multiple-device reboot targeting {} to all off, then all on",
                operation.target()
            );
        }
        operation.steps = attempt;
        operation.switched_off.clear();
        self.next_step(operation);
    }

    fn next_step(&mut self, operation: &mut Operation) {
        let Some(mut step) = operation.steps.pop_front() else {
            return self.end(operation, &Outcome::default());
        };
        if !self.members.contains(&step.peer) {
            operation.offers.devices.retain(|(peer, _)| self.members.contains(peer));
            step = operation.offers.step(&step.device, &step.action).unwrap_or(step);
        }
        tracing::info!(
            "Asking {} to perform '{}' action targeting {} using {}",
            step.peer,
            step.action,
            operation.target(),
            step.device
        );
        operation.number += 1;
        // The client's delay is due once, unless the step that had it has come back too early.
        let waited = (self.now - operation.begun).as_secs() >= u64::from(operation.delay.unsigned_abs());
        let delay = if operation.number > 1 && waited { operation.delay.min(0) } else { operation.delay };
        let order = operation
            .query
            .clone()
            .with("st_op", "st_fence")
            .with("st_callid", operation.number)
            .with("st_device_id", &step.device);
        self.send(
            &Asker::Peer(step.peer.clone()),
            order
                .with("st_device_action", &step.action)
                .with("st_timeout", step.timeout)
                .with("st_delay", delay),
        );
        // Pacemaker 2.1 offers its delays as 0, so ours for the device count too.
        let own =
            self.device(&step.device).map_or(0, |device| device.delays(&step.action, operation.target()).1);
        let seconds = step.timeout + step.delay.max(own.into()) + u64::from(delay.unsigned_abs());
        self.enter(operation, Stage::Running(step), seconds);
    }

    fn after_step(&mut self, operation: &mut Operation, outcome: Outcome) {
        let Stage::Running(step) = std::mem::take(&mut operation.stage) else { return };
        let (is_phase, target) = (step.action != operation.action(), operation.target().to_owned());
        // A node that does not come on again is fenced all the same.
        let is_optional = is_phase && step.action == "on";
        let goes_on = outcome.is_ok()
            || is_optional
            || (operation.steps.is_empty() && Defect::FailedLevelPasses.is_planted());
        if !is_optional {
            operation.delegate = step.peer;
        }
        if goes_on && is_phase && !is_optional {
            operation.switched_off.push(step.device);
            if operation.steps.is_empty() {
                tracing::info!("Remapped 'off' targeting {target} complete, remapping to 'on'");
                operation.steps = operation
                    .switched_off
                    .iter()
                    .filter_map(|device| self.step_back(operation, device))
                    .collect();
            }
        }
        if is_phase && (!goes_on || operation.steps.is_empty()) {
            tracing::info!("Undoing remap of reboot targeting {target}");
        }
        if goes_on { self.next_step(operation) } else { self.next_attempt(operation, outcome) }
    }

    /// Returns the step that switches a device on again after a reboot.
    fn step_back(&self, operation: &Operation, device: &str) -> Option<Step> {
        let (target, (_, offer)) = (
            operation.target(),
            operation.offers.devices.iter().find(|(_, offer)| offer.get("id") == device)?,
        );
        if terms(offer, "on").is("st_required") {
            tracing::debug!("{target} is unfenced with {device} when it joins again");
        } else if self.device(device).is_some_and(|device| device.action("reboot") == "off") {
            tracing::info!(
                "Not turning {target} back on using {device} because the device is configured to stay off"
            );
        } else if offer
            .get("st_device_support_flags")
            .parse()
            .is_ok_and(|flags: u32| flags & SUPPORTS_ON == 0)
        {
            tracing::info!(
                "Not turning {target} back on using {device} because the agent doesn't support 'on'"
            );
        } else if let Some(step) = operation.offers.step(device, "on") {
            return Some(step);
        } else {
            tracing::warn!("Ignoring {device} 'on' failure (no capable peers) targeting {target}");
        }
        None
    }
}

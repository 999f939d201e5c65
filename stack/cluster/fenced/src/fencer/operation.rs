//! The leader's side of a fencing operation: the query, the wait for its turn, and the result. `steps` has
//! the part between.
//!
//! Operations on one node run one at a time, in the order of their queries. One that waits for an equal
//! operation shares its result.

use std::collections::VecDeque;
use std::time::Duration;

use super::state::{FencerCore, FencerOutput, ReplyRecipient};
use crate::message::{
    CallOptions, ClientEvent, FenceJob, FencerReply, Header, MessageVerb, OperationInfo, PeerMessage,
    ReplyBody, ResultAnnouncement,
};
use crate::offer::{FenceAttempt, FenceStep, PeerOffers};
use crate::{ActionOutcome, ExecutionStatus, FenceAction};

/// The time to wait for a silent peer once the others have offered all that is needed. It is also the
/// allowance for messages to travel.
const GRACE: Duration = Duration::from_secs(2);

/// The stage that an operation has reached.
pub(super) enum OperationStage {
    Querying,
    /// An earlier operation on the node has not ended.
    Queued,
    Running(FenceStep),
    /// This node is the target, so another node leads the operation.
    Relayed,
    /// The result is on its way to all peers. The client gets it after them.
    Announced(Box<ResultAnnouncement>),
}

/// The way in which the result of an operation has come to this daemon.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum ResultSource {
    /// It has just been announced.
    Announcement,
    /// It is this daemon's copy of an announcement that never came back. It may be older than the requests that wait for it.
    OwnCopy,
}

/// A request to fence or unfence a node that this daemon leads.
pub(super) struct FenceOperation {
    /// The client, unless a peer has relayed the request.
    asker: Option<ReplyRecipient>,
    pub(super) subject: OperationInfo,
    pub(super) header: Header,
    pub(super) job: FenceJob,
    stage: OperationStage,
    pub(super) started: Duration,
    /// The time at which the current stage times out.
    deadline: Duration,
    /// Without levels, no further peer is tried after this time.
    pub(super) last_attempt: Duration,
    pub(super) levels: Vec<Vec<String>>,
    pub(super) offers: PeerOffers,
    /// The peers that cannot evaluate their configuration for this request, with the reasons.
    refusals: Vec<(String, ActionOutcome)>,
    /// The attempts that have not started yet.
    pub(super) attempts: VecDeque<FenceAttempt>,
    /// The remaining steps of the current attempt.
    pub(super) steps: FenceAttempt,
    /// The devices that a reboot has switched off one by one.
    pub(super) switched_off: Vec<String>,
    /// The number of the last step, so that a late reply is not taken for that of the next one.
    pub(super) step_number: i32,
    /// The peer that has run the last device.
    pub(super) delegate: Option<String>,
}

impl FenceOperation {
    fn new(
        asker: Option<ReplyRecipient>,
        subject: OperationInfo,
        header: Header,
        job: FenceJob,
        now: Duration,
    ) -> Self {
        Self {
            asker,
            subject,
            header,
            stage: OperationStage::Querying,
            started: now,
            deadline: now,
            last_attempt: now,
            levels: Vec::new(),
            offers: PeerOffers::new(job.timeout),
            job,
            refusals: Vec::new(),
            attempts: VecDeque::new(),
            steps: FenceAttempt::new(),
            switched_off: Vec::new(),
            step_number: 0,
            delegate: None,
        }
    }

    /// Returns the times at which the operation needs a tick.
    pub(super) fn tick_times(&self) -> [Duration; 2] {
        [self.started + GRACE, self.deadline]
    }

    /// Returns Pacemaker's total timeout in seconds: that of all levels, or of all devices of one peer, and a fifth more.
    fn total_timeout(&self) -> u64 {
        let Some(first) = self.attempts.iter().flatten().next() else { return 0 };
        let mut seconds = 0;
        for step in self.attempts.iter().flatten() {
            if !self.levels.is_empty() || step.peer == first.peer {
                seconds += u64::from(step.timeout) + u64::from(step.delay);
            }
        }
        seconds * 6 / 5
    }

    /// Returns the refusal that ends the operation. That of the target counts only if the request needs the target.
    fn refusal(&self) -> Option<ActionOutcome> {
        let needs_target = self.attempts.is_empty() || self.subject.action == FenceAction::On;
        let counts = |peer: &str| needs_target || !self.subject.targets(peer);
        self.refusals.iter().find(|(peer, _)| counts(peer)).map(|(_, outcome)| outcome.clone())
    }
}

impl FencerCore {
    pub(super) fn leads(&self, id: &str) -> bool {
        self.operations.iter().any(|operation| operation.subject.id == id)
    }

    /// Starts to lead the request of a client, or one that a peer has relayed.
    pub(super) fn start_operation(&mut self, asker: Option<ReplyRecipient>, header: Header, job: FenceJob) {
        let job = FenceJob { device: None, ..self.with_node_name(&header, job) };
        let target = match &job.target {
            Some(target) if job.action.is_order() => target.clone(),
            _ => {
                let outcome =
                    ActionOutcome::failed(ExecutionStatus::Invalid, "name a node, and off, on or reboot");
                return self.answer(asker.as_ref(), &header, outcome, None);
            }
        };
        // Within its tolerance, a client is content with an earlier success of the same action.
        let since = Duration::from_secs(self.date.as_secs().saturating_sub(job.tolerance.into()));
        if asker.is_some() && job.tolerance > 0 && self.history.has_done(&target, job.action, since) {
            return self.answer(asker.as_ref(), &header, ActionOutcome::SUCCESS, None);
        }
        let subject = OperationInfo {
            id: self.new_id(),
            target,
            action: job.action,
            origin: self.name.clone(),
            client_id: header.client_id.clone(),
            client_name: header.client_name.clone(),
        };
        tracing::info!("{} asks for '{}' of {}", subject.client(), subject.action, subject.target);
        let relayed = header.operation.clone();
        let options = header.options.without(CallOptions::TARGET_IS_ID);
        let header = Header { options, operation: Some(subject.id.clone()), ..header };
        let mut operation =
            FenceOperation::new(asker, subject, header, FenceJob { tolerance: 0, ..job }, self.now);
        if options.has(CallOptions::CONFIRMED_BY_HAND) {
            operation.delegate = Some("a human".to_owned());
            self.end(&mut operation, ActionOutcome::SUCCESS);
        } else {
            self.query_or_relay(&mut operation, relayed);
        }
        self.operations.push(operation);
    }

    /// Queries all peers for their devices. If this node is to be fenced itself, relays the request to
    /// another member instead.
    fn query_or_relay(&mut self, operation: &mut FenceOperation, relayed: Option<String>) {
        match self.inventory.levels(&operation.subject.target) {
            Ok(levels) => operation.levels = levels,
            Err(error) => return self.end(operation, ActionOutcome::failed(ExecutionStatus::Invalid, error)),
        }
        let header = operation.header.clone();
        let job = operation.job.clone();
        let is_self_fencing =
            operation.subject.targets(&self.name) && job.action.is_fencing() && operation.asker.is_some();
        if is_self_fencing
            && let Some(other) = self.members.iter().find(|member| **member != self.name).cloned()
        {
            // Allow the other node one timeout for its query, one for a device outside levels, and one for each device of a level.
            let seconds = u64::from(job.timeout) * (2 + operation.levels.concat().len() as u64);
            self.enter(operation, OperationStage::Relayed, seconds + job.delay.seconds());
            self.send(&other, PeerMessage::Relay(header, job));
        } else {
            self.enter(operation, OperationStage::Querying, job.timeout.into());
            self.broadcast(PeerMessage::Query { header, job, origin: self.name.clone(), relayed });
        }
    }

    fn answer(
        &mut self,
        asker: Option<&ReplyRecipient>,
        header: &Header,
        outcome: ActionOutcome,
        delegate: Option<&str>,
    ) {
        if let Some(asker) = asker {
            let body = delegate.map_or(ReplyBody::Empty, |peer| ReplyBody::Delegate(peer.to_owned()));
            self.reply(asker, FencerReply::new(MessageVerb::Fence, header, outcome, body));
        }
    }

    /// Enters a stage that may take `seconds`, and extends the timeout of a client that waits asynchronously.
    pub(super) fn enter(&mut self, operation: &mut FenceOperation, stage: OperationStage, seconds: u64) {
        // Like Pacemaker, allow a fifth more for the overhead of the agents.
        let allowed = Duration::from_secs(seconds) * 6 / 5 + GRACE;
        operation.stage = stage;
        operation.deadline = self.now + allowed;
        if let Some(ReplyRecipient::Client(client, None)) = operation.asker {
            let update = ClientEvent::LongerTimeout(operation.header.call, allowed.as_secs() + 1);
            self.outputs.push(FencerOutput::Client(client, None, update));
        }
    }

    /// Ends an operation by announcing its result to all peers.
    pub(super) fn end(&mut self, operation: &mut FenceOperation, outcome: ActionOutcome) {
        let result = self.announce(&operation.subject, operation.delegate.clone(), outcome);
        self.enter(operation, OperationStage::Announced(Box::new(result)), operation.job.timeout.into());
    }

    /// Returns the operations on the same node that must end before this one, or `None` if its own query has
    /// not come back yet.
    fn operations_before(&self, subject: &OperationInfo) -> Option<Vec<&OperationInfo>> {
        let place = self.queue.iter().position(|(queued, _)| queued.id == subject.id)?;
        let is_ahead = |other: &&OperationInfo| {
            // A node that is to be fenced cannot be relied on to lead its own fencing, so other nodes do not wait for it.
            let is_self_fencing = other.targets(&other.origin) && other.action != FenceAction::On;
            other.targets(&subject.target) && (!is_self_fencing || other.origin == self.name)
        };
        Some(self.queue[..place].iter().map(|(queued, _)| queued).filter(is_ahead).collect())
    }

    /// Calls `visit` for each operation, and keeps those for which it returns true.
    fn each_operation(&mut self, mut visit: impl FnMut(&mut Self, &mut FenceOperation) -> bool) {
        let mut operations = std::mem::take(&mut self.operations);
        operations.retain_mut(|operation| visit(self, operation));
        self.operations = operations;
    }

    /// Answers the operation whose result was just announced, and merges equal ones that wait for it. A
    /// result from a shared history must not be passed here: it may be old, and must not answer a new
    /// request.
    pub(super) fn settle_operations(
        &mut self,
        ended: &OperationInfo,
        delegate: Option<&str>,
        outcome: &ActionOutcome,
        source: ResultSource,
    ) {
        self.each_operation(|fencer, operation| {
            let subject = &operation.subject;
            let has_ended = match operation.stage {
                // The other leader has given the request a new id, so it is recognised by its content.
                OperationStage::Relayed => {
                    (&subject.client_id, &subject.target, subject.action)
                        == (&ended.client_id, &ended.target, ended.action)
                }
                _ => subject.id == ended.id,
            };
            if has_ended {
                fencer.answer(operation.asker.as_ref(), &operation.header, outcome.clone(), delegate);
            } else if source == ResultSource::Announcement
                && matches!(operation.stage, OperationStage::Querying | OperationStage::Queued)
                && fencer.can_share_result(subject, ended)
            {
                tracing::info!(
                    "Merging fencing action '{}' targeting {} originating from client {} with an equal one",
                    subject.action,
                    subject.target,
                    subject.client()
                );
                operation.delegate = delegate.map(str::to_owned);
                fencer.end(operation, outcome.clone());
            }
            !has_ended
        });
    }

    /// Returns whether an operation waits for the one that has ended, and all operations before it have the
    /// same action.
    fn can_share_result(&self, subject: &OperationInfo, ended: &OperationInfo) -> bool {
        self.operations_before(subject).is_some_and(|ahead| {
            ahead.iter().any(|other| other.id == ended.id)
                && ahead.iter().all(|other| other.action == subject.action)
        })
    }

    /// Handles a peer's offers for a query, or its result of a step.
    pub(super) fn receive_reply(&mut self, peer: &str, reply: &FencerReply) {
        self.each_operation(|fencer, operation| {
            match (&operation.stage, &reply.body) {
                _ if reply.header.operation.as_ref() != Some(&operation.subject.id) => {}
                (_, ReplyBody::Offers(offers)) => {
                    operation.offers.add(peer, offers, &operation.subject.target);
                    if reply.outcome.status() == ExecutionStatus::Invalid {
                        operation.refusals.push((peer.to_owned(), reply.outcome.clone()));
                    }
                }
                (OperationStage::Running(step), _)
                    if reply.verb == Some(MessageVerb::Fence)
                        && step.peer == peer
                        && reply.header.call == Some(operation.step_number) =>
                {
                    fencer.handle_step_result(operation, step.clone(), reply.outcome.clone());
                }
                _ => {}
            }
            true
        });
    }

    /// Moves on each operation whose offers are complete, whose turn has come, or whose time is over.
    pub(super) fn advance_operations(&mut self) {
        let mut undelivered = Vec::new();
        self.each_operation(|fencer, operation| {
            let is_late = fencer.now >= operation.deadline;
            match &operation.stage {
                OperationStage::Querying if is_late || fencer.has_enough_offers(operation) => {
                    fencer.take_turn(operation)
                }
                OperationStage::Queued => fencer.take_turn(operation),
                OperationStage::Running(step) if is_late || !fencer.members.contains(&step.peer) => {
                    let outcome = ActionOutcome::failed(
                        ExecutionStatus::Timeout,
                        format!("{} has not reported a result", step.peer),
                    );
                    fencer.handle_step_result(operation, step.clone(), outcome);
                }
                OperationStage::Relayed if is_late => {
                    fencer.end(
                        operation,
                        ActionOutcome::failed(ExecutionStatus::Timeout, "no other node has fenced this one"),
                    );
                }
                // The announcement has not come back from the group, so this node acts on its own copy.
                OperationStage::Announced(result) if is_late => undelivered.push((**result).clone()),
                _ => {}
            }
            true
        });
        if undelivered.is_empty() {
            return;
        }
        for result in undelivered {
            self.receive_result(result, ResultSource::OwnCopy);
        }
        // The operations that have waited for these can take their turn.
        self.advance_operations();
    }

    /// Returns whether the query can end: all members have answered, or the grace period is over and other
    /// nodes cover all levels.
    fn has_enough_offers(&self, operation: &FenceOperation) -> bool {
        let FenceOperation { offers, levels, subject, .. } = operation;
        let is_by_others = |attempt: &&FenceAttempt| attempt.iter().all(|step| !subject.targets(&step.peer));
        if self.members.iter().all(|member| offers.answered.contains(member)) {
            return true;
        }
        // Any peer may know a device that unfencing requires.
        if self.now < operation.started + GRACE || subject.action == FenceAction::On {
            return false;
        }
        offers.attempts(levels, subject.action).iter().filter(is_by_others).count() >= levels.len().max(1)
    }

    /// Plans the attempts, and starts the first if no earlier operation on the node is open. Otherwise the
    /// operation is queued, and fails at its deadline. A peer's refusal ends it at once.
    fn take_turn(&mut self, operation: &mut FenceOperation) {
        operation.attempts = operation.offers.attempts(&operation.levels, operation.subject.action);
        let total = operation.total_timeout();
        if let Some(refusal) = operation.refusal() {
            self.end(operation, refusal);
        } else if self.operations_before(&operation.subject).is_some_and(|ahead| ahead.is_empty()) {
            tracing::info!(
                "Total timeout set to {total} for peer's fencing targeting {}",
                operation.subject.target
            );
            operation.last_attempt = self.now + Duration::from_secs(total + operation.job.delay.seconds());
            self.next_attempt(
                operation,
                ActionOutcome::failed(ExecutionStatus::NoDevice, "no node has the devices for it"),
            );
        } else if matches!(operation.stage, OperationStage::Querying) {
            self.enter(operation, OperationStage::Queued, total.max(operation.job.timeout.into()));
        } else if self.now >= operation.deadline {
            self.end(
                operation,
                ActionOutcome::failed(
                    ExecutionStatus::Timeout,
                    "an earlier request for the node has not ended",
                ),
            );
            // The result of the earlier operation may have been lost.
            self.share_history(false);
        }
    }
}

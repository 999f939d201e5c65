//! Decides when the messages of one node are due. It has no clock: times are nanoseconds from the start.
//!
//! A timeout cannot tell a lost message from a slow link. So a node that misses one asks its sender. The answer
//! takes the same way, and if it says "sent" and comes alone, the message is lost.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

use super::rules::TransferStep;
use super::{RecordedTransfer, ReplayLoad};
use crate::load::ring::nanoseconds;
use crate::transport::NodeId;

/// How overdue a message is before each question about it, without and with retransmissions.
const PATIENCE_NS: u64 = 50_000_000;
const RELIABLE_PATIENCE_NS: u64 = 500_000_000;
/// After this many unanswered questions, or losses in a row, a node is not waited for until it sends again.
const FAILURES_MAX: u64 = 60;

/// What a node has to send.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum DueWork {
    Message {
        number: usize,
        transfer: RecordedTransfer,
        due: u64,
    },
    /// The question whether the message with this number was sent.
    Question {
        number: usize,
        to: NodeId,
    },
}

/// A message that has not been sent.
struct PlannedMessage {
    transfer: RecordedTransfer,
    /// The steps that it still waits for, each with the pause after it.
    after: Vec<(TransferStep, u64)>,
    /// The earliest time that the steps so far allow.
    due: u64,
    /// When it would be due if everything since the node's previous message took as long as in the recording.
    expected: u64,
    /// How late the node's previous message was. Its pause is that much shorter, so that late timers do not add up.
    lateness: u64,
}

/// What a message hands on to the next one of its sender.
#[derive(Clone, Copy)]
struct SentMessage {
    recorded_seconds: f64,
    lateness: u64,
}

/// How the messages of another node come.
#[derive(Default)]
struct PeerState {
    /// When a part of one last came.
    heard_at: u64,
    /// The number of losses since then.
    losses: u64,
}

/// The messages of one node, and what they wait for.
pub(super) struct SendSchedule {
    planned: HashMap<usize, PlannedMessage>,
    /// The messages that wait for each step.
    waiting: HashMap<TransferStep, Vec<usize>>,
    /// The node from which each message comes.
    sources: HashMap<usize, NodeId>,
    /// The messages that wait only for their time.
    ready: BinaryHeap<Reverse<(u64, usize)>>,
    /// The messages that wait for other nodes, with the time to ask those.
    blocked: BinaryHeap<Reverse<(u64, usize)>>,
    /// The time of the first unanswered question about each message.
    asked_at: HashMap<usize, u64>,
    peers: HashMap<NodeId, PeerState>,
    questions: Vec<DueWork>,
    patience: u64,
}

impl SendSchedule {
    pub(super) fn new(load: &ReplayLoad) -> Self {
        let mut schedule = Self {
            planned: HashMap::new(),
            waiting: HashMap::new(),
            sources: HashMap::new(),
            ready: BinaryHeap::new(),
            blocked: BinaryHeap::new(),
            asked_at: HashMap::new(),
            peers: HashMap::new(),
            questions: Vec::new(),
            patience: if load.is_reliable { RELIABLE_PATIENCE_NS } else { PATIENCE_NS },
        };
        for &(number, transfer, ref rule) in &load.messages {
            if transfer.source() != load.own {
                schedule.sources.insert(number, transfer.source());
            }
            if transfer.from != load.own {
                continue;
            }

            for (step, _) in &rule.after {
                schedule.waiting.entry(*step).or_default().push(number);
            }
            let after = rule.after.iter().map(|(step, pause)| (*step, nanoseconds(*pause))).collect();
            let expected = nanoseconds(transfer.seconds);
            let due = if rule.may_be_early { 0 } else { expected };
            schedule.planned.insert(number, PlannedMessage { transfer, after, due, expected, lateness: 0 });
            schedule.set_timer(number, true);
        }
        schedule
    }

    pub(super) fn is_finished(&self) -> bool {
        self.planned.is_empty()
    }

    /// Returns whether this node has yet to send the message.
    pub(super) fn is_planned(&self, number: usize) -> bool {
        self.planned.contains_key(&number)
    }

    /// Returns when [`poll`](Self::poll) may next have work.
    pub(super) fn next_time(&self) -> Option<u64> {
        [&self.ready, &self.blocked].iter().filter_map(|timers| timers.peek()).map(|timer| timer.0.0).min()
    }

    /// Notes that a part of any message has come from a node. An answer may be queued behind more of them.
    pub(super) fn handle_part(&mut self, from: NodeId, now: u64) {
        self.peers.insert(from, PeerState { heard_at: now, losses: 0 });
    }

    /// Notes that a message has arrived whole.
    pub(super) fn handle_arrival(&mut self, number: usize, now: u64) {
        self.asked_at.remove(&number);
        self.complete(TransferStep::Arrived(number), now, None);
    }

    /// Takes the answer to a question.
    pub(super) fn handle_answer(&mut self, from: NodeId, number: usize, was_sent: bool, now: u64) {
        self.asked_at.remove(&number);
        if was_sent && self.waiting.contains_key(&TransferStep::Arrived(number)) {
            self.peers.entry(from).or_default().losses += 1;
            self.give_up(number, now);
        }
    }

    /// Returns the next thing to send by now.
    pub(super) fn poll(&mut self, now: u64) -> Option<DueWork> {
        while let Some(&Reverse((time, number))) = self.blocked.peek()
            && (time <= now || !self.is_blocked(number))
        {
            self.blocked.pop();
            self.ask_for_missing(number, now);
        }
        if let Some(question) = self.questions.pop() {
            return Some(question);
        }

        let &Reverse((due, number)) = self.ready.peek().filter(|timer| timer.0.0 <= now)?;
        self.ready.pop();
        let transfer = self.planned.remove(&number)?.transfer;
        let sent = SentMessage { recorded_seconds: transfer.seconds, lateness: now - due };
        self.complete(TransferStep::Sent(number), due, Some(sent));
        Some(DueWork::Message { number, transfer, due })
    }

    fn is_blocked(&self, number: usize) -> bool {
        self.planned.get(&number).is_some_and(|message| !message.after.is_empty())
    }

    /// Lets the messages go on that wait for a step. `sent` is given for the node's own steps.
    fn complete(&mut self, step: TransferStep, time: u64, sent: Option<SentMessage>) {
        for number in self.waiting.remove(&step).unwrap_or_default() {
            let Some(message) = self.planned.get_mut(&number) else { continue };
            for (_, pause) in message.after.extract_if(.., |(awaited, _)| *awaited == step) {
                message.due = message.due.max(time.saturating_add(pause.saturating_sub(message.lateness)));
            }
            if let Some(SentMessage { recorded_seconds, lateness }) = sent {
                message.expected =
                    time.saturating_add(nanoseconds(message.transfer.seconds - recorded_seconds));
                message.lateness = lateness;
            }
            self.set_timer(number, sent.is_some());
        }
    }

    /// `may_be_next` is whether the message may just have become the next of its sender's.
    fn set_timer(&mut self, number: usize, may_be_next: bool) {
        let Some(message) = self.planned.get(&number) else { return };
        if message.after.is_empty() {
            return self.ready.push(Reverse((message.due, number)));
        }
        if !may_be_next || message.after.iter().any(|(step, _)| matches!(step, TransferStep::Sent(_))) {
            return;
        }

        let is_hopeless = self.missing(number).iter().all(|(_, from)| self.is_given_up(*from));
        let patience = if is_hopeless { 0 } else { self.patience };
        self.blocked.push(Reverse((message.expected.saturating_add(patience), number)));
    }

    /// Returns the messages that one waits for, each with the node that it comes from.
    fn missing(&self, number: usize) -> Vec<(usize, NodeId)> {
        let steps = self.planned.get(&number).into_iter().flat_map(|message| &message.after);
        let arrivals = steps.filter_map(|(step, _)| match step {
            TransferStep::Arrived(awaited) => Some((*awaited, *self.sources.get(awaited)?)),
            TransferStep::Sent(_) => None,
        });
        arrivals.collect()
    }

    fn is_given_up(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.losses >= FAILURES_MAX)
    }

    fn ask_for_missing(&mut self, number: usize, now: u64) {
        for (awaited, from) in self.missing(number) {
            let asked_at = *self.asked_at.entry(awaited).or_insert(now);
            let peer = self.peers.entry(from).or_default();
            if now.saturating_sub(asked_at.max(peer.heard_at)) >= FAILURES_MAX * self.patience {
                peer.losses = FAILURES_MAX;
            }
            if self.is_given_up(from) {
                self.give_up(awaited, now);
                continue;
            }

            // A link that drops every nth packet could otherwise hit the same one in each round.
            let copies = if asked_at < now { 2 } else { 1 };
            self.questions
                .extend(std::iter::repeat_n(DueWork::Question { number: awaited, to: from }, copies));
        }
        if self.is_blocked(number) {
            self.blocked.push(Reverse((now.saturating_add(self.patience), number)));
        }
    }

    /// Ends the waits for a message. It is overdue, so the pauses after it have passed.
    fn give_up(&mut self, awaited: usize, now: u64) {
        let step = TransferStep::Arrived(awaited);
        for number in self.waiting.get(&step).into_iter().flatten() {
            let steps = self.planned.get_mut(number).into_iter().flat_map(|message| &mut message.after);
            steps.filter(|(known, _)| *known == step).for_each(|(_, pause)| *pause = 0);
        }
        self.handle_arrival(awaited, now);
    }
}

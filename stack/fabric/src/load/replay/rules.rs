//! Derives from a recording what each message waits for.
//!
//! A message waits only for earlier ones, so the rules have no circle.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::{Deserialize, Serialize};

use super::RecordedTransfer;
use super::turns::{Quartiles, SeenMessage, TurnClock, TurnTimes, is_paired};
use crate::transport::NodeId;

/// A reaction that usually takes more seconds is the program's, and not that of a cluster's link.
const LINK_SECONDS_MAX: f64 = 0.1;
/// No timer keeps a shorter pause after an arrival, and its lateness would add up over the turns.
const PAUSE_SECONDS_MIN: f64 = 50e-6;

/// What happens on a node to the message with this place in the recording.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum TransferStep {
    /// It has become due.
    Sent(usize),
    /// It has arrived whole, or is known to be lost.
    Arrived(usize),
}

/// When a message is due. By default, that is its recorded time.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct SendRule {
    /// The steps that come before it, each with the pause after it in seconds.
    pub after: Vec<(TransferStep, f64)>,
    /// Whether it may be due before its recorded time.
    pub may_be_early: bool,
}

impl SendRule {
    /// Returns whether the message waits for one of another node.
    #[must_use]
    pub fn awaits_arrival(&self) -> bool {
        self.after.iter().any(|(step, _)| matches!(step, TransferStep::Arrived(_)))
    }
}

/// What a message followed in the recording.
#[derive(Clone, Default)]
struct Predecessors {
    /// The sender's previous message.
    own: Option<SeenMessage>,
    /// What the sender had received since, the latest last.
    received: Vec<SeenMessage>,
    /// The messages of its own connection, if the others are those of the whole node. They only keep the order.
    in_connection: Vec<TransferStep>,
    /// Whether its sender began the exchange.
    is_asking: bool,
    may_be_early: bool,
}

/// Returns the rule of each message.
#[must_use]
pub fn send_rules(transfers: &[RecordedTransfer]) -> Vec<SendRule> {
    let mut found = vec![Predecessors::default(); transfers.len()];
    for seen in views(transfers, |transfer, peer| (transfer.connection, peer)) {
        if let Some(clock) = clock_in_connection(&seen) {
            follow(transfers, &seen, clock, is_paired(&seen), &mut found);
        }
    }
    // A node may also pass a request on, ask several nodes in turn, or get its replies on another connection.
    for seen in views(transfers, |_, _| ()) {
        if let Some(clock) = clock_of_node(transfers, &seen) {
            follow(transfers, &seen, clock, false, &mut found);
        }
    }

    let link_times = link_times(transfers, &found);
    let messages = transfers.iter().zip(found).zip(link_times);
    messages.map(|((transfer, before), link_time)| before.into_rule(transfer.seconds, link_time)).collect()
}

/// Returns what each node saw, split by a key of the message and the other node.
fn views<K: Ord>(
    transfers: &[RecordedTransfer],
    key: impl Fn(&RecordedTransfer, NodeId) -> K,
) -> impl Iterator<Item = Vec<SeenMessage>> {
    let mut views: BTreeMap<(NodeId, K), Vec<SeenMessage>> = BTreeMap::new();
    for (index, transfer) in transfers.iter().enumerate() {
        let mut see = |node, peer, seconds, is_sent| {
            views.entry((node, key(transfer, peer))).or_default().push(SeenMessage {
                seconds,
                index,
                is_sent,
            });
        };
        see(transfer.from, transfer.to, transfer.seconds, true);
        // The program at the other end does not notice a read.
        if !transfer.is_read {
            see(transfer.to, transfer.from, transfer.seconds, false);
        } else if let Some(answered) = transfer.answered {
            see(transfer.from, transfer.to, answered.max(transfer.seconds), false);
        }
    }

    views.into_values().map(|mut seen| {
        seen.sort_by(|one, other| one.seconds.total_cmp(&other.seconds));
        seen
    })
}

/// Returns the clock of a node in one connection, or `None` if that carries streams.
fn clock_in_connection(seen: &[SeenMessage]) -> Option<TurnClock> {
    let [own, other] = [true, false].map(|is_sent| TurnTimes::new(seen, is_sent));
    let is_exchange = own.takes_turns() && other.takes_turns() || is_paired(seen);
    if !is_exchange || own.is_simultaneous() || other.is_simultaneous() {
        return None;
    }

    let clocks = [own.clock(), other.clock()];
    // Two timers with one period change places. Several open requests look so only at their start and end.
    let times = if is_paired(seen) { 3 } else { 1 };
    let change_places = own.overtakes(times) && other.overtakes(times);
    let are_streams = change_places || clocks == [TurnClock::OwnTimer; 2];
    (!are_streams).then_some(clocks[0])
}

/// Returns the clock of a node that takes turns across its connections.
fn clock_of_node(transfers: &[RecordedTransfer], seen: &[SeenMessage]) -> Option<TurnClock> {
    let messages = || seen.iter().map(|message| &transfers[message.index]);
    let nodes: BTreeSet<NodeId> = messages().flat_map(|transfer| [transfer.from, transfer.to]).collect();
    let connections: BTreeSet<u32> = messages().map(|transfer| transfer.connection).collect();
    let [own, other] = [true, false].map(|is_sent| TurnTimes::new(seen, is_sent));
    if nodes.len() == 2 && connections.len() == 1 || own.is_simultaneous() || other.is_simultaneous() {
        return None;
    }

    let clock = own.clock();
    let is_stream = match clock {
        TurnClock::Arrivals => false,
        // One stream each way between two nodes is likelier than replies on a connection of their own.
        TurnClock::RoundPeriod => nodes.len() == 2 && connections.len() == 2,
        TurnClock::OwnTimer => other.clock() == TurnClock::OwnTimer,
    };
    (!is_stream && own.takes_turns() && other.takes_turns()).then_some(clock)
}

/// Notes what each message that the node sent has followed.
fn follow(
    transfers: &[RecordedTransfer],
    seen: &[SeenMessage],
    clock: TurnClock,
    is_paired: bool,
    found: &mut [Predecessors],
) {
    let is_asking = seen.first().is_some_and(|first| first.is_sent);
    let mut requests = seen.iter().filter(|message| !message.is_sent).copied();
    let mut own = None;
    let mut latest: BTreeMap<NodeId, SeenMessage> = BTreeMap::new();
    for &message in seen {
        if !message.is_sent {
            latest.insert(transfers[message.index].source(), message);
            continue;
        }

        let mut received: Vec<SeenMessage> = std::mem::take(&mut latest).into_values().collect();
        received.sort_by(|one, other| one.seconds.total_cmp(&other.seconds));
        // Waiting for the latest request would leave only one of several open.
        if is_paired && !is_asking {
            received = Vec::from_iter(requests.next());
        }

        // A server answers each client by itself, in whatever order they come.
        let known = &mut found[message.index];
        let is_explained = received.last().is_some_and(|last| known.is_reaction_to(last)) && !known.is_asking;
        if !is_explained {
            let (in_connection, may_be_early) = (known.steps().collect(), clock == TurnClock::Arrivals);
            *known = Predecessors { own, received, in_connection, is_asking, may_be_early };
        }
        own = Some(message);
    }
}

/// Estimates the part of each reaction that the recorded link took, which the replay's own link replaces.
///
/// For a reply that is the time which most replies of about its size need at least. The pause before a request is
/// the program's, except for as much as the reply before it took.
fn link_times(transfers: &[RecordedTransfer], found: &[Predecessors]) -> Vec<f64> {
    let kind = |transfer: &RecordedTransfer, cause: &SeenMessage| {
        let cause = &transfers[cause.index];
        (
            cause.source(),
            transfer.from,
            transfer.to,
            cause.bytes.saturating_add(transfer.bytes).checked_ilog2(),
        )
    };
    let mut reactions: HashMap<_, Vec<f64>> = HashMap::new();
    for (transfer, before) in transfers.iter().zip(found) {
        let Some(cause) = before.received.last() else { continue };
        reactions.entry(kind(transfer, cause)).or_default().push(transfer.seconds - cause.seconds);
    }
    let least: HashMap<_, f64> = reactions
        .into_iter()
        .filter_map(|(kind, times)| Some((kind, Quartiles::of_habit(&times)?.lower)))
        .collect();

    let mut times: Vec<f64> = Vec::new();
    for (transfer, before) in transfers.iter().zip(found) {
        let time = before.received.last().and_then(|cause| {
            let least = *least.get(&kind(transfer, cause))?;
            Some(if before.is_asking { least.min(*times.get(cause.index)?) } else { least })
        });
        times.push(time.filter(|time| *time <= LINK_SECONDS_MAX).unwrap_or_default());
    }
    times
}

impl Predecessors {
    fn is_reaction_to(&self, message: &SeenMessage) -> bool {
        self.received.last().is_some_and(|cause| cause.index == message.index)
    }

    fn steps(&self) -> impl Iterator<Item = TransferStep> {
        let arrivals = self.received.iter().map(|message| TransferStep::Arrived(message.index));
        self.own.map(|message| TransferStep::Sent(message.index)).into_iter().chain(arrivals)
    }

    fn into_rule(self, seconds: f64, link_time: f64) -> SendRule {
        let mut after: Vec<_> = self.steps().map(|step| (step, 0.0)).collect();
        let cause = self.received.last().or(self.own.as_ref()).filter(|_| self.may_be_early);
        if let (Some(cause), Some((_, pause))) = (cause, after.last_mut()) {
            let left = seconds - cause.seconds - link_time;
            *pause = if cause.is_sent || left >= PAUSE_SECONDS_MIN { left } else { 0.0 };
        }

        let further = self.in_connection.iter().filter(|step| self.steps().all(|known| known != **step));
        after.extend(further.map(|step| (*step, 0.0)));
        SendRule { after, may_be_early: cause.is_some() }
    }
}

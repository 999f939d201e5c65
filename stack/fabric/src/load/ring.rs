//! Runs the ring over a transport, with messages at fixed times (open loop) or as many as it carries.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::span::MeasuredPeriod;
use super::{LoadControl, RecordedTransfer, RingNodeStatus};
use crate::measure::{self, LatencyHistogram, ResourceUsage};
use crate::ring::{RingConfig, RingNode, RingOutput, RingStatistics};
use crate::transport::{Error, NodeId, Transport, TransportCounters, TransportLimits};

/// The number of packets that a flood keeps in a node's queue.
const FLOOD_QUEUE: usize = 64;
/// The limit for what is offered at once, so that a node that has fallen behind is not overwhelmed.
const BACKLOG_MAX: usize = 100_000;
/// The delay from the start of the measured period to the start of a recorded load, in nanoseconds. It is
/// longer than a token takes to reach all nodes.
const REPLAY_DELAY_NS: u64 = 50_000_000;
/// The longest sleep.
const SLEEP_MAX: Duration = Duration::from_millis(50);

/// The end of the name of a recorded load. Stored reports identify their cases by that name, so it must not change.
const RECORDED_SUFFIX: &str = " recorded messages";

/// The messages that a node offers to the ring.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum OfferedLoad {
    /// None, so only the token circulates.
    Nothing,
    /// This number of messages per second, at even intervals. Latency counts from when a message was due, so
    /// that one that has to wait is not left out (coordinated omission).
    Rate(f64),
    /// As many as the ring carries.
    Flood,
    /// As many as the ring carries, from the first node only, as with cpgbench. On a ring of corosync, no
    /// other node listens then.
    #[serde(rename = "flood-one")]
    FloodOne,
    /// The messages of a recorded cluster, with their original times and sizes.
    Schedule(Vec<RecordedMessage>),
    /// Recorded messages from node to node, which are sent in place of a ring.
    Transfers(Vec<RecordedTransfer>),
}

/// A message of a recorded cluster.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Serialize)]
pub struct RecordedMessage {
    /// Its time in seconds from the start. A schedule is sorted by it.
    pub seconds: f64,
    /// The sender.
    pub node: NodeId,
    /// Its size in bytes.
    pub bytes: usize,
}

impl OfferedLoad {
    /// Returns a short name for reports.
    #[must_use]
    pub fn name(&self) -> String {
        match self {
            Self::Nothing => "idle".to_owned(),
            Self::Rate(rate) => format!("{rate}/s"),
            Self::Flood => "flood".to_owned(),
            Self::FloodOne => "flood-one".to_owned(),
            Self::Schedule(messages) => format!("{}{RECORDED_SUFFIX}", messages.len()),
            Self::Transfers(transfers) => format!("{}{RECORDED_SUFFIX}", transfers.len()),
        }
    }

    /// Returns whether a [name](Self::name) in a report belongs to a recorded load.
    pub(crate) fn is_recorded_name(name: &str) -> bool {
        name.ends_with(RECORDED_SUFFIX)
    }

    /// Returns the duration of the load in seconds, if it has an end.
    #[must_use]
    pub fn span(&self) -> Option<f64> {
        match self {
            Self::Schedule(messages) => messages.last().map(|message| message.seconds),
            Self::Transfers(transfers) => transfers.last().map(|transfer| transfer.seconds),
            Self::Nothing | Self::Rate(_) | Self::Flood | Self::FloodOne => None,
        }
    }
}

/// The parameters of a ring load on one node.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct RingLoad {
    /// This node.
    pub own: NodeId,
    /// The number of nodes.
    pub nodes: usize,
    /// The ring's settings. The packet size is reduced to what the transport carries.
    pub config: RingConfig,
    /// The messages that the node offers.
    pub offer: OfferedLoad,
    /// The size of a message in bytes. A schedule has its own sizes.
    pub bytes: usize,
    /// The seconds after all nodes have joined that are not measured.
    pub warm_up: f64,
    /// The measured seconds.
    pub seconds: f64,
    /// The offset from this machine's clock to that of the first node, in nanoseconds.
    pub clock: i64,
    /// A number that is higher than that of any earlier ring.
    pub epoch: u64,
}

impl RingLoad {
    /// Sets the measured period once all nodes have joined, and returns when the first message is due. Times
    /// are nanoseconds of this machine's clock.
    pub(crate) fn begin<T: Copy>(&self, now: u64, period: &mut MeasuredPeriod<T>) -> u64 {
        let from = now.saturating_add(nanoseconds(self.warm_up));
        period.set(from, from.saturating_add(nanoseconds(self.seconds)));
        let OfferedLoad::Schedule(messages) = &self.offer else { return now };
        // Every message of a recording is measured, also on a node that is late. So none is sent during the warm-up.
        period.expect_messages(messages.len());
        from.saturating_add(REPLAY_DELAY_NS)
    }
}

/// An event that a node reports while the ring runs.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum RingEvent {
    /// The ring has these members now.
    Members {
        /// The time by the first node's clock, in nanoseconds.
        at: u64,
        /// The members.
        members: BTreeSet<NodeId>,
    },
    /// The measured period is over.
    Measured(Box<RingResult>),
}

/// The result of a ring load on one node.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct RingResult {
    /// The times between two tokens.
    pub rotation: LatencyHistogram,
    /// The times from receiving a token to passing it on.
    pub holding: LatencyHistogram,
    /// For the messages of other nodes, the times from when they were due to their delivery here.
    pub delivery: LatencyHistogram,
    /// For this node's messages, the times from when they were due until all nodes had them.
    pub stable: LatencyHistogram,
    /// For this node's messages, the times from when they were due to their delivery here. This is the round
    /// trip of cpghum.
    #[serde(default)]
    pub returned: LatencyHistogram,
    /// The defects of received messages, if every message is checked.
    #[serde(default)]
    pub flaws: Option<DefectCounts>,
    /// The number of delivered messages, including this node's own.
    pub messages: u64,
    /// Their total size in bytes.
    pub bytes: u64,
    /// The number of messages that were due but that this node did not manage to send.
    pub behind: u64,
    /// The measured duration in seconds.
    pub seconds: f64,
    /// The processor time that the node used.
    pub usage: ResourceUsage,
    /// The ring's statistics.
    pub tally: RingStatistics,
    /// The transport's error counters.
    pub counters: TransportCounters,
    /// The number of membership changes in the measured period.
    pub changes: u64,
}

/// The numbers of defective messages, in cpghum's terms.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct DefectCounts {
    /// Messages that were out of their sender's sequence.
    pub sequence: u64,
    /// Messages with a wrong length.
    pub length: u64,
    /// Messages with a wrong checksum.
    pub crc: u64,
}

/// Runs the ring until it is stopped, and returns the node's final status.
///
/// # Errors
/// The transport failed.
pub(crate) fn run_ring(
    transport: &mut dyn Transport,
    load: &RingLoad,
    control: &LoadControl,
    on_event: &mut dyn FnMut(RingEvent),
) -> Result<RingNodeStatus, Error> {
    RingLoadRun::new(load, transport.limits()).run(transport, control, on_event)
}

/// The counters of a node at one time. A result is the difference between two of these.
#[derive(Clone, Copy)]
pub(crate) struct RingSnapshot {
    pub(crate) usage: ResourceUsage,
    pub(crate) statistics: RingStatistics,
}

/// The packets that have arrived from one node.
#[derive(Clone, Copy, Default)]
struct PeerArrivals {
    count: u64,
    last_at: u64,
}

/// The state of a load that runs on one node of our own ring. Times are nanoseconds of this machine's clock.
struct RingLoadRun<'a> {
    load: &'a RingLoad,
    node: RingNode,
    source: MessageSource,
    period: MeasuredPeriod<RingSnapshot>,
    result: RingResult,
    /// The arrivals from each node.
    arrivals: Vec<PeerArrivals>,
    sent: u64,
    /// When the loop last read the clock, and the longest time between two readings.
    clock_read_at: u64,
    longest_pause: u64,
    /// This node's messages that are not stable yet, each with its number and due time.
    unstable: VecDeque<(u64, u64)>,
    start: u64,
}

impl<'a> RingLoadRun<'a> {
    fn new(load: &'a RingLoad, limits: TransportLimits) -> Self {
        let config = RingConfig { packet: load.config.packet.min(limits.message), ..load.config };
        let all = (0..load.nodes).collect();
        let start = measure::now();
        Self {
            load,
            node: RingNode::new(load.own, all, config, load.epoch, Duration::ZERO),
            source: MessageSource::new(load),
            period: MeasuredPeriod::new(),
            result: RingResult::default(),
            arrivals: vec![PeerArrivals::default(); load.nodes],
            sent: 0,
            clock_read_at: start,
            longest_pause: 0,
            unstable: VecDeque::new(),
            start,
        }
    }

    /// Runs the main loop. Each round offers the messages that are due, fires the ring's timer, and then waits for
    /// one packet. A node that is cut off drops all that it receives or would send.
    fn run(
        mut self,
        transport: &mut dyn Transport,
        control: &LoadControl,
        on_event: &mut dyn FnMut(RingEvent),
    ) -> Result<RingNodeStatus, Error> {
        let mut buffer = vec![0; self.load.config.packet.max(1024)];
        while !control.is_stopped() {
            let now = measure::now();
            self.longest_pause = self.longest_pause.max(now - self.clock_read_at);
            self.clock_read_at = now;
            self.step_period(now, transport, on_event);
            self.offer(now);
            let since = Duration::from_nanos(now - self.start);
            if self.node.next_wake().is_some_and(|wake| wake <= since) {
                self.node.wake(since);
            }
            self.handle_outputs(now, transport, control, on_event)?;
            let wake = self.node.next_wake().map_or(SLEEP_MAX, |wake| wake.saturating_sub(since));
            let Some(received) = transport.receive(&mut buffer, wake.min(SLEEP_MAX))? else { continue };
            if control.is_cut() {
                continue;
            }
            let received_at = measure::now();
            if let Some(arrivals) = self.arrivals.get_mut(received.from) {
                arrivals.count += 1;
                arrivals.last_at = received_at;
            }
            self.offer(received_at);
            let packet = buffer.get(..received.bytes).unwrap_or_default();
            self.node.handle(Duration::from_nanos(received_at - self.start), packet);
            self.handle_outputs(received_at, transport, control, on_event)?;
        }
        Ok(self.status(transport))
    }

    fn status(&self, transport: &dyn Transport) -> RingNodeStatus {
        let now = measure::now();
        let arrivals = |peer: &PeerArrivals| (peer.count, seconds(now.saturating_sub(peer.last_at)));
        RingNodeStatus {
            doing: self.node.phase(),
            members: self.node.members().clone(),
            heard: self.arrivals.iter().map(arrivals).collect(),
            sent: self.sent,
            longest_pause: seconds(self.longest_pause),
            tally: self.node.tally(),
            counters: transport.counters(),
        }
    }

    /// Converts a time to the first node's clock.
    fn to_common_clock(&self, now: u64) -> u64 {
        now.saturating_add_signed(self.load.clock)
    }

    /// Starts and ends the measured period.
    fn step_period(&mut self, now: u64, transport: &mut dyn Transport, on_event: &mut dyn FnMut(RingEvent)) {
        let snapshot = || RingSnapshot { usage: ResourceUsage::now(), statistics: self.node.tally() };
        let Some((began, initial)) = self.period.step(now, snapshot) else { return };
        let mut result = std::mem::take(&mut self.result);
        result.seconds = seconds(now - began);
        result.usage = ResourceUsage::now().since(initial.usage);
        result.tally = self.node.tally().since(initial.statistics);
        result.counters = transport.counters();
        result.behind = self.source.backlog(now) + u64::try_from(self.node.waiting()).unwrap_or_default();
        // Messages that are offered from now on are not measured.
        self.source.end();
        on_event(RingEvent::Measured(Box::new(result)));
    }

    /// Gives the ring the messages that are due.
    fn offer(&mut self, now: u64) {
        // A node that is alone delivers its messages at once, so its queue never fills and a flood would never
        // end. The messages of this call therefore count as waiting too.
        let mut offered = 0;
        while let Some((due, bytes)) = self.source.next(now, self.node.waiting().max(offered)) {
            let born = self.to_common_clock(due);
            let number = self.node.offer(born, self.source.payload(bytes));
            self.unstable.push_back((number, due));
            offered += 1;
        }
    }

    /// Sends the ring's packets, and records its other outputs in the result. `received_at` is the time of the
    /// packet or the timer that has caused them.
    fn handle_outputs(
        &mut self,
        received_at: u64,
        transport: &mut dyn Transport,
        control: &LoadControl,
        on_event: &mut dyn FnMut(RingEvent),
    ) -> Result<(), Error> {
        let mut had_token = false;
        for output in self.node.outputs() {
            match output {
                RingOutput::Send(to, packet) => {
                    if !control.is_cut() {
                        self.sent += 1;
                        transport.send(to, &packet)?;
                    }
                }
                RingOutput::Deliver(message) => {
                    if self.period.note_delivery() {
                        self.result.messages += 1;
                        self.result.bytes += u64::try_from(message.payload.len()).unwrap_or_default();
                        let latency = self.to_common_clock(measure::now()).saturating_sub(message.born);
                        if message.from == self.load.own {
                            self.result.returned.record(latency);
                        } else {
                            self.result.delivery.record(latency);
                        }
                    }
                }
                RingOutput::Stable(number) => {
                    let now = measure::now();
                    while let Some((_, due)) = self.unstable.pop_front_if(|(oldest, _)| *oldest <= number) {
                        if self.period.is_running() {
                            self.result.stable.record(now.saturating_sub(due));
                        }
                    }
                }
                RingOutput::Token(rotation) => {
                    had_token = true;
                    if let Some(rotation) = rotation
                        && self.period.is_running()
                    {
                        self.result.rotation.record(u64::try_from(rotation.as_nanos()).unwrap_or(u64::MAX));
                    }
                }
                RingOutput::Members(_, members) => self.handle_members(received_at, members, on_event),
            }
        }
        if had_token && self.period.is_running() {
            self.result.holding.record(measure::now().saturating_sub(received_at));
        }
        Ok(())
    }

    fn handle_members(
        &mut self,
        received_at: u64,
        members: BTreeSet<NodeId>,
        on_event: &mut dyn FnMut(RingEvent),
    ) {
        if self.period.is_running() {
            self.result.changes += 1;
        }
        if members.len() == self.load.nodes && !self.period.is_set() {
            self.source.begin(self.load.begin(received_at, &mut self.period));
        }
        on_event(RingEvent::Members { at: self.to_common_clock(received_at), members });
    }
}

pub(crate) fn seconds(nanoseconds: u64) -> f64 {
    Duration::from_nanos(nanoseconds).as_secs_f64()
}

pub(super) fn nanoseconds(seconds: f64) -> u64 {
    Duration::try_from_secs_f64(seconds).map_or(0, |time| u64::try_from(time.as_nanos()).unwrap_or(u64::MAX))
}

/// A generator of the messages that a node offers.
pub(crate) struct MessageSource {
    offer: OfferedLoad,
    bytes: usize,
    payload: Vec<u8>,
    /// When the load began.
    start: Option<u64>,
    /// The number of messages generated so far.
    generated: usize,
}

impl MessageSource {
    pub(crate) fn new(load: &RingLoad) -> Self {
        let mut offer = load.offer.clone();
        let mut longest = load.bytes;
        if offer == OfferedLoad::FloodOne {
            offer = if load.own == 0 { OfferedLoad::Flood } else { OfferedLoad::Nothing };
        }
        if let OfferedLoad::Schedule(messages) = &mut offer {
            messages.retain(|message| message.node == load.own);
            longest = messages.iter().map(|message| message.bytes).max().unwrap_or_default();
        }
        let payload = vec![0x5A; longest];
        Self { offer, bytes: load.bytes, payload, start: None, generated: 0 }
    }

    pub(crate) fn begin(&mut self, now: u64) {
        self.start = Some(now);
    }

    pub(crate) fn end(&mut self) {
        self.offer = OfferedLoad::Nothing;
    }

    fn payload(&self, bytes: usize) -> &[u8] {
        self.payload.get(..bytes).unwrap_or_default()
    }

    /// Returns the due time and the size of the message that follows the first `generated` ones.
    #[expect(clippy::cast_precision_loss, reason = "a count of messages")]
    fn upcoming(&self, start: u64, generated: usize) -> Option<(u64, usize)> {
        match &self.offer {
            OfferedLoad::Rate(rate) if *rate > 0.0 => {
                Some((start.saturating_add(nanoseconds((generated as f64 + 1.0) / rate)), self.bytes))
            }
            OfferedLoad::Schedule(messages) => {
                let message = messages.get(generated)?;
                Some((start.saturating_add(nanoseconds(message.seconds)), message.bytes))
            }
            OfferedLoad::Nothing
            | OfferedLoad::Rate(_)
            | OfferedLoad::Flood
            | OfferedLoad::FloodOne
            | OfferedLoad::Transfers(_) => None,
        }
    }

    /// Returns the due time and the size of the next message that is due. `waiting` is the length of the node's queue.
    pub(crate) fn next(&mut self, now: u64, waiting: usize) -> Option<(u64, usize)> {
        let start = self.start?;
        let next = match self.offer {
            OfferedLoad::Flood => (waiting < FLOOD_QUEUE).then_some((now, self.bytes)),
            _ => self.upcoming(start, self.generated).filter(|(due, _)| *due <= now && waiting < BACKLOG_MAX),
        };
        if next.is_some() {
            self.generated += 1;
        }
        next
    }

    /// Returns whether it never has a message.
    #[cfg(feature = "corosync")]
    pub(crate) fn is_silent(&self) -> bool {
        matches!(&self.offer, OfferedLoad::Nothing)
            || matches!(&self.offer, OfferedLoad::Schedule(all) if all.is_empty())
    }

    /// Returns when the next message is due, or `None` if there is none or the load is a flood.
    #[cfg(feature = "corosync")]
    pub(crate) fn next_due(&self) -> Option<u64> {
        self.upcoming(self.start?, self.generated).map(|(due, _)| due)
    }

    /// Returns the number of messages that are due but have not been taken.
    pub(crate) fn backlog(&self, now: u64) -> u64 {
        let Some(start) = self.start else { return 0 };
        let due = (self.generated..)
            .map_while(|generated| self.upcoming(start, generated))
            .take_while(|(due, _)| *due <= now);
        u64::try_from(due.count()).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::ring::RingPhase;
    use crate::transport::{DeliveryGuarantees, Destination, ReceivedMessage};

    /// A transport on which nothing arrives. It calls its function at each read.
    struct SilentTransport<F>(F);

    impl<F: FnMut()> Transport for SilentTransport<F> {
        fn send(&mut self, _to: Destination, _message: &[u8]) -> Result<(), Error> {
            Ok(())
        }

        fn receive(
            &mut self,
            _buffer: &mut [u8],
            _patience: Duration,
        ) -> Result<Option<ReceivedMessage>, Error> {
            (self.0)();
            std::thread::yield_now();
            Ok(None)
        }

        fn limits(&self) -> TransportLimits {
            TransportLimits { message: 1500, piece: None, inline: 0 }
        }

        fn guarantees(&self) -> DeliveryGuarantees {
            DeliveryGuarantees { reliable: false, ordered: false, multicast: false }
        }

        fn counters(&self) -> TransportCounters {
            TransportCounters::default()
        }
    }

    fn load(offer: OfferedLoad, seconds: f64) -> RingLoad {
        let config = RingConfig::new(Duration::from_millis(10), 1500);
        RingLoad { own: 0, nodes: 1, config, offer, bytes: 64, warm_up: 0.0, seconds, clock: 0, epoch: 1 }
    }

    #[test]
    fn the_measurement_of_a_single_node_under_a_flood_ends() {
        let control = LoadControl::default();
        let mut is_measured = false;
        let mut stop_when_measured = |event| {
            if matches!(event, RingEvent::Measured(_)) {
                is_measured = true;
                control.stop();
            }
        };
        let mut transport = SilentTransport(|| ());
        let standing =
            run_ring(&mut transport, &load(OfferedLoad::Flood, 0.05), &control, &mut stop_when_measured)
                .unwrap();
        assert!(is_measured);
        assert_eq!((standing.doing, standing.members), (RingPhase::Operate, BTreeSet::from([0])));
    }

    #[test]
    fn a_single_node_under_a_flood_delivers_and_still_reads_its_transport() {
        let control = LoadControl::default();
        let has_ring = Cell::new(false);
        let mut reads = 0;
        let mut transport = SilentTransport(|| {
            reads += usize::from(has_ring.get());
            if reads == 10 {
                control.stop();
            }
        });
        let standing = run_ring(&mut transport, &load(OfferedLoad::Flood, 3600.0), &control, &mut |_| {
            has_ring.set(true)
        })
        .unwrap();
        assert!(standing.tally.delivered > 100, "{:?}", standing.tally);
    }

    #[test]
    fn a_rate_is_kept_however_late_the_messages_are_taken() {
        const SECOND: u64 = 1_000_000_000;
        let mut source = MessageSource::new(&load(OfferedLoad::Rate(100.0), 1.0));
        source.begin(SECOND);
        assert_eq!(source.next(SECOND, 0), None);
        assert_eq!(source.backlog(3 * SECOND), 200);
        let due: Vec<u64> = std::iter::from_fn(|| source.next(3 * SECOND, 0)).map(|(due, _)| due).collect();
        assert_eq!(due, (1..=200).map(|number| SECOND + number * SECOND / 100).collect::<Vec<_>>());
        assert_eq!(source.backlog(3 * SECOND), 0);
    }
}

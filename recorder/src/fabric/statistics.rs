//! Counts the packets and measures the times in a transcript of cluster traffic.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::time::Duration;

use fencelab_transcript::{EventKind, MessageBody, Transcript, TranscriptEvent, TranscriptHeader};
use serde_json::Value;

use super::load::DuplicateFilter;
use super::times::{DurationHistogram, TimePercentiles};

/// The key of [`Statistics::changes`] for changes of membership.
const MEMBERSHIP: &str = "membership";

/// The totals of the multicast messages of totem.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct MessageTotals {
    /// The number of distinct messages.
    pub count: usize,
    /// The length of their contents.
    pub bytes: usize,
    /// Messages per second, averaged over the transcript.
    pub per_second: f64,
}

/// The counts and times of a transcript of corosync, InfiniBand, RoCE or IP.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Statistics {
    /// From the first event to the last.
    pub duration: Duration,
    /// The number of packets of each kind, such as `totem token`, `knet ping`, `infiniband RC Send Only`, `cm
    /// ConnectRequest`, `mad SubnAdm Get PathRecord` or `malformed`.
    pub kinds: BTreeMap<String, u64>,
    /// For each node, the time between two tokens that it receives. Retransmitted tokens do not count.
    pub rotations: BTreeMap<u32, TimePercentiles>,
    /// The multicast messages of totem.
    pub messages: MessageTotals,
    /// Multicast messages that were retransmitted.
    pub retransmitted: u64,
    /// Multicast messages that went to the same node through several sockets at once.
    pub copies: u64,
    /// Entries in the retransmit lists of tokens.
    pub asked_again: u64,
    /// Tokens that were sent again.
    pub tokens_again: u64,
    /// The time and description of each ring, and of each step towards a new one.
    pub membership: Vec<(Duration, String)>,
    /// From a ping of knet to its pong, for each link.
    pub pongs: BTreeMap<u64, TimePercentiles>,
    /// Pings without a pong.
    pub unanswered: u64,
    /// The number of acknowledgments of each kind, such as `ACK`, `RNR NAK` or `NAK PSN sequence error`.
    pub acknowledges: BTreeMap<String, u64>,
    /// Packets of connections that were sent again.
    pub repeated: u64,
    /// Gaps in the sequence numbers of connections, in packets. They were lost before the capture point, or
    /// not captured.
    pub missing: u64,
    /// Packets with a congestion mark. Congestion notifications (CNP) are counted in `kinds`.
    pub congested: u64,
    /// Connections: `ready`, `ends`, `rejected`; multicast groups: `joins`, `joins once more`, `leaves`;
    /// rings: `membership`.
    pub changes: BTreeMap<String, u64>,
    /// The number of UD datagrams for each queue pair, without management datagrams.
    pub datagrams: BTreeMap<String, u64>,
}

impl Statistics {
    /// Computes the statistics of a transcript. Returns `None` if it is not cluster traffic.
    pub fn from_transcript(transcript: &Transcript) -> Option<Self> {
        let mut counter = Counter::new(&transcript.header)?;
        transcript.events.iter().for_each(|event| counter.take(event));
        Some(counter.end())
    }

    /// Counts one packet. What can be computed only at the end is collected in `seen`.
    fn count(&mut self, event: &TranscriptEvent, protocol: &str, value: &Value, seen: &mut RawMeasurements) {
        let text = |field: &str| value.get(field).and_then(Value::as_str).unwrap_or_default();
        let number = |field: &str| value.get(field).and_then(Value::as_u64);
        let one_if_present = |field: &str| u64::from(value.get(field).is_some());
        let kind = match protocol {
            "totem" | "knet" | "ip" => format!("{protocol} {}", text("type")),
            "infiniband" | "roce" => format!("{protocol} {}", text("op")),
            "cm" => format!("cm {}", text("message")),
            "mad" => format!("mad {} {} {}", text("class"), text("method"), text("attribute")),
            other => other.to_owned(),
        };
        match kind.as_str() {
            "totem token" => {
                self.tokens_again += one_if_present("retransmit");
                let missed = value.get("retransmits").and_then(Value::as_array).map_or(0, Vec::len);
                self.asked_again += u64::try_from(missed).unwrap_or(u64::MAX);
                let to = number("to").and_then(|to| u32::try_from(to).ok());
                let is_original = value.get("retransmit").is_none() && value.get("copy").is_none();
                if is_original && let Some(to) = to {
                    seen.token(to, event.at);
                }
            }
            "totem mcast" => {
                self.retransmitted += one_if_present("retransmit");
                self.copies += one_if_present("copy");
            }
            "ip tcp" => self.repeated += one_if_present("repeated"),
            "knet ping" => seen.pings += 1,
            "knet pong" => {
                if let Some(after) = value.get("after").and_then(Value::as_f64) {
                    seen.answered += 1;
                    let after = Duration::try_from_secs_f64(after).unwrap_or_default();
                    seen.pongs.entry(number("link").unwrap_or_default()).or_default().push(after);
                }
            }
            _ => {}
        }
        if ["infiniband", "roce"].contains(&protocol) {
            if !text("says").is_empty() {
                *self.acknowledges.entry(text("says").to_owned()).or_default() += 1;
            }
            self.repeated += one_if_present("retransmit");
            self.missing += number("gap").unwrap_or_default();
            self.congested += one_if_present("congested");
            if text("op").starts_with("UD ") {
                *self.datagrams.entry(text("qp").to_owned()).or_default() += 1;
            }
        }
        *self.kinds.entry(kind).or_default() += 1;
    }

    /// Counts a note about a change of membership, of a connection or of a multicast group.
    fn remark(&mut self, event: &TranscriptEvent, seen: &mut RawMeasurements) {
        let text = |field: &str| event.extra.get(field).and_then(Value::as_str);
        let words = text("text").unwrap_or_default();
        if let Some(step) = text("membership") {
            self.membership.push((event.at, words.to_owned()));
            if step != "met" && !seen.is_ring_forming {
                *self.changes.entry(MEMBERSHIP.to_owned()).or_default() += 1;
            }
            seen.is_ring_forming = matches!(step, "join" | "leave");
        }
        for (what, prefix) in [("connection", "connection "), ("multicast", "multicast group: ")] {
            if let Some(change) = text(what) {
                *self.changes.entry(format!("{prefix}{change}")).or_default() += 1;
            }
        }
    }

    /// Returns how often the membership has changed. All steps from the first join message to the new ring
    /// are one change, and a ring that was there at the start is none.
    pub fn membership_changes(&self) -> u64 {
        self.changes.get(MEMBERSHIP).copied().unwrap_or_default()
    }

    /// Returns the total number of packets.
    pub fn packets(&self) -> u64 {
        self.kinds.values().sum()
    }
}

/// A builder of [`Statistics`] that takes one event at a time, so the transcript need not be in memory.
pub struct Counter {
    all: Statistics,
    seen: RawMeasurements,
    load: DuplicateFilter,
}

impl Counter {
    /// Creates a counter for a transcript with this header. Returns `None` if it is not cluster traffic.
    pub fn new(header: &TranscriptHeader) -> Option<Self> {
        let is_known = ["corosync", "infiniband", "ip"].contains(&header.link.protocol.as_str());
        is_known.then(|| Self {
            all: Statistics::default(),
            seen: RawMeasurements::default(),
            load: DuplicateFilter::default(),
        })
    }

    /// Takes the next event.
    pub fn take(&mut self, event: &TranscriptEvent) {
        self.all.duration = event.at;
        match &event.kind {
            EventKind::Say { body: MessageBody::Object { protocol, value }, .. } => {
                self.all.count(event, protocol, value, &mut self.seen);
            }
            EventKind::Mark(_) => self.all.remark(event, &mut self.seen),
            _ => {}
        }
        if let Some(message) = self.load.take_if_new(event) {
            self.all.messages.count += 1;
            self.all.messages.bytes += message.bytes;
        }
    }

    /// Returns the statistics of all events so far.
    pub fn end(self) -> Statistics {
        let Self { mut all, seen, .. } = self;
        all.unanswered = seen.pings.saturating_sub(seen.answered);
        all.rotations = times(&seen.rotations);
        all.pongs = times(&seen.pongs);
        let seconds = all.duration.as_secs_f64();
        if seconds > 0.0 {
            all.messages.per_second = all.messages.count as f64 / seconds;
        }
        all
    }
}

/// The intermediate measurements from which the statistics are computed.
#[derive(Default)]
struct RawMeasurements {
    last_token: BTreeMap<u32, Duration>,
    rotations: BTreeMap<u32, DurationHistogram>,
    is_ring_forming: bool,
    pings: u64,
    answered: u64,
    pongs: BTreeMap<u64, DurationHistogram>,
}

impl RawMeasurements {
    fn token(&mut self, to: u32, at: Duration) {
        if let Some(last) = self.last_token.insert(to, at) {
            self.rotations.entry(to).or_default().push(at.saturating_sub(last));
        }
    }
}

fn times<K: Copy + Ord>(all: &BTreeMap<K, DurationHistogram>) -> BTreeMap<K, TimePercentiles> {
    all.iter().filter_map(|(key, measured)| Some((*key, measured.percentiles()?))).collect()
}

/// Formats one figure per line.
impl Display for Statistics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} packets in {:.3} s", self.packets(), self.duration.as_secs_f64())?;
        for (kind, count) in &self.kinds {
            writeln!(f, "{count:>8} {kind}")?;
        }
        for (node, times) in &self.rotations {
            writeln!(f, "token rotation at node {node}: {} times, {times}", times.count)?;
        }
        let MessageTotals { count, bytes, per_second } = self.messages;
        if count > 0 {
            writeln!(
                f,
                "messages: {count}, with {bytes} bytes in total; {per_second:.1} messages per second"
            )?;
        }
        if self.kinds.keys().any(|kind| kind.starts_with("totem ")) {
            let messages = self.retransmitted;
            let tokens = self.tokens_again;
            let asked = self.asked_again;
            writeln!(
                f,
                "sent again: {messages} messages, {tokens} tokens; retransmission requests: {asked}"
            )?;
            if self.copies > 0 {
                writeln!(
                    f,
                    "messages that went to the same node several times at once: {} copies",
                    self.copies
                )?;
            }
            let changes = self.membership_changes();
            writeln!(f, "membership: {changes} change{}", if changes == 1 { "" } else { "s" })?;
        }
        for (at, words) in &self.membership {
            writeln!(f, "{:>12.6} {words}", at.as_secs_f64())?;
        }
        for (link, times) in &self.pongs {
            writeln!(f, "ping to pong on link {link}: {} times, {times}", times.count)?;
        }
        if self.unanswered > 0 {
            writeln!(f, "pings without a pong: {}", self.unanswered)?;
        }
        for (syndrome, count) in &self.acknowledges {
            writeln!(f, "acknowledges: {count} {syndrome}")?;
        }
        for (what, count) in [
            ("sent again", self.repeated),
            ("missing", self.missing),
            ("marked by congestion", self.congested),
        ] {
            if count > 0 {
                writeln!(f, "packets {what}: {count}")?;
            }
        }
        for (change, count) in self.changes.iter().filter(|(change, _)| *change != MEMBERSHIP) {
            writeln!(f, "{change}: {count}")?;
        }
        for (qp, count) in &self.datagrams {
            writeln!(f, "datagrams to QP {qp}: {count}")?;
        }
        Ok(())
    }
}

//! Reads the load for a benchmark, and the figures to compare it with, from the transcript of a cluster.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::input;
use fencelab_fabric::bench::RecordedFigures;
use fencelab_fabric::load::{OfferedLoad, RecordedMessage, RecordedTransfer, send_rules};
use fencelab_recorder::fabric::{
    Counter, LoadMessage, Statistics, TransferCollector, TransferKind, Transfers, load_of_events,
};
use fencelab_recorder::memory::MemoryBudget;
use fencelab_transcript::{EventKind, LinkInfo, MessageBody, TranscriptEvent, TranscriptReader};

/// The most nodes of a benchmark.
const NODES_MAX: usize = 64;
const NO_MESSAGE: &str = "the recording contains no cluster messages";

/// The messages that the nodes of a recorded cluster sent.
pub(super) struct RecordedLoad {
    path: PathBuf,
    /// The number of nodes that take part. They become the first nodes of the benchmark.
    pub(super) nodes: usize,
    offer: OfferedLoad,
    figures: RecordedFigures,
}

impl RecordedLoad {
    pub(super) fn read(path: &Path) -> Result<Self, VerbError> {
        let traffic = RecordedTraffic::read(path)?;
        let nodes = traffic.transfers.nodes.max(traffic.ring_nodes().len());
        if nodes == 0 {
            return Err(failure(path, NO_MESSAGE));
        }
        if nodes > NODES_MAX {
            let words = format!("the recording has {nodes} nodes, but a replay supports at most {NODES_MAX}");
            return Err(failure(path, &format!("{words}; import only the cluster's traffic, with --port")));
        }

        let (offer, mut figures) =
            if traffic.ring_nodes().is_empty() { traffic.as_transfers() } else { traffic.as_ring() };
        figures.figures.retain(|_, value| value.is_finite());
        note_count(
            &mut figures,
            traffic.transfers.unread,
            "Packets that were not replayed because they cannot be read",
        );
        Ok(Self { path: path.to_owned(), nodes: figures.nodes, offer, figures })
    }

    /// Returns what the recording itself shows.
    pub(super) fn figures(&self) -> RecordedFigures {
        self.figures.clone()
    }

    /// Returns the messages as the load for a benchmark with `count` nodes.
    pub(super) fn into_offer(self, count: usize) -> Result<OfferedLoad, VerbError> {
        if self.nodes > count {
            let words = format!("the recording has {} nodes, but the bench has only {count}", self.nodes);
            return Err(failure(
                &self.path,
                &format!("{words}; raise --nodes, or give one --node for each recorded node"),
            ));
        }
        Ok(self.offer)
    }
}

/// All that one pass over a transcript yields.
struct RecordedTraffic {
    link: LinkInfo,
    statistics: Statistics,
    multicasts: Vec<LoadMessage>,
    transfers: Transfers,
    /// The ids of the nodes that send or get the token.
    token_nodes: BTreeSet<u32>,
}

impl RecordedTraffic {
    fn read(path: &Path) -> Result<Self, VerbError> {
        let reader =
            TranscriptReader::new(path.display().to_string(), input::text(path)?).or_exit(ExitKind::Input)?;
        let link = reader.header().link.clone();
        let mut counter = Counter::new(reader.header()).ok_or_else(|| failure(path, NO_MESSAGE))?;
        let mut collector = TransferCollector::default();
        let mut token_nodes = BTreeSet::new();
        // The messages are copied for each node, and into its orders.
        let mut memory = MemoryBudget::with_share(8);

        // The events are streamed, because they may not fit into the memory. The first error ends them.
        let mut read = Ok(());
        let multicasts = load_of_events(reader.map_while(|event| {
            let event = event.or_exit(ExitKind::Input).map_err(|error| read = Err(error)).ok()?;
            if !memory.admit_item() {
                read = Err(failure(
                    path,
                    "the recorded messages do not fit into memory; replay a shorter capture",
                ));
                return None;
            }
            counter.take(&event);
            collector.take(&event);
            token_nodes.extend(nodes_of_token(&event));
            Some(event)
        }));
        read.map(|()| Self {
            link,
            statistics: counter.end(),
            multicasts,
            transfers: collector.end(),
            token_nodes,
        })
    }

    /// Returns the ids of the nodes of corosync that send a message, or send or get the token.
    fn ring_nodes(&self) -> BTreeSet<u32> {
        let senders = self.multicasts.iter().map(|message| message.node);
        senders.chain(self.token_nodes.iter().copied()).collect()
    }

    fn as_ring(&self) -> (OfferedLoad, RecordedFigures) {
        let nodes = self.ring_nodes();
        let schedule = self.multicasts.iter().map(|message| RecordedMessage {
            seconds: message.seconds,
            node: nodes.range(..message.node).count(),
            bytes: message.bytes,
        });

        let seen = &self.statistics;
        let mut values = vec![
            ("received", seen.messages.count as f64),
            ("bytes_per_write", seen.messages.bytes as f64 / seen.messages.count as f64),
            ("retransmits", seen.retransmitted as f64),
            ("token_retransmits", seen.tokens_again as f64),
            ("changes", seen.membership_changes() as f64),
        ];
        // The node with the most tokens was in the ring for the longest time.
        if let Some(times) = seen.rotations.values().max_by_key(|times| times.count) {
            let times = [
                ("rotation_p50_us", times.p50),
                ("rotation_p99_us", times.p99),
                ("rotation_max_us", times.max),
            ];
            values.extend(times.map(|(name, time)| (name, time.as_secs_f64() * 1e6)));
        }

        let mut figures = new_figures("corosync", nodes.len(), &values);
        figures.notes.push(String::from(
            "The recorded rotation includes corosync's own work, and the time for which an idle ring holds the token.",
        ));
        note_count(
            &mut figures,
            self.transfers.messages.len(),
            "Packets that were not replayed because they are encrypted",
        );
        (OfferedLoad::Schedule(schedule.collect()), figures)
    }

    fn as_transfers(&self) -> (OfferedLoad, RecordedFigures) {
        let messages = &self.transfers.messages;
        let nodes = self.transfers.nodes.max(2);
        let start = messages.first().map_or(Duration::ZERO, |first| first.at);
        let mut schedule = Vec::new();
        for message in messages {
            let receivers = message.to.map_or(0..nodes, |to| to..to + 1);
            schedule.extend(receivers.filter(|to| *to != message.from).map(|to| RecordedTransfer {
                seconds: message.at.saturating_sub(start).as_secs_f64(),
                from: message.from,
                to,
                bytes: message.bytes as usize,
                is_read: message.kind == TransferKind::Read,
                answered: message.answered.map(|at| at.saturating_sub(start).as_secs_f64()),
                connection: message.session,
            }));
        }

        let count = schedule.len() as f64;
        let bytes: f64 = schedule.iter().map(|transfer| transfer.bytes as f64).sum();
        let seconds = self.transfers.end.saturating_sub(start).as_secs_f64();
        let mut values = vec![
            ("received", count),
            ("received_bytes", bytes),
            ("bytes_per_write", bytes / count),
            ("runtime_s", seconds),
            ("messages_per_s", count / seconds),
            ("megabytes_per_s", bytes / 1e6 / seconds),
        ];
        if !self.is_corosync() {
            values.push(("transport_retransmits", self.statistics.repeated as f64));
        }

        let mut figures = new_figures(self.name_of_transfers(), nodes, &values);
        figures.waiting_messages = send_rules(&schedule).iter().filter(|rule| rule.awaits_arrival()).count();
        self.add_notes_on_transfers(&mut figures);
        (OfferedLoad::Transfers(schedule), figures)
    }

    fn is_corosync(&self) -> bool {
        self.link.protocol == "corosync"
    }

    fn name_of_transfers(&self) -> &'static str {
        match (self.link.protocol.as_str(), self.link.transport.as_str()) {
            ("corosync", _) => "encrypted corosync",
            ("infiniband", "infiniband") => "InfiniBand",
            ("infiniband", _) => "RoCE",
            (_, "ipoib") => "IPoIB",
            _ => "IP",
        }
    }

    fn add_notes_on_transfers(&self, figures: &mut RecordedFigures) {
        if self.is_corosync() {
            figures.notes.push(String::from(
                "Without the cluster's key, every packet is replayed as a message, including tokens \
                 and pings. To replay the ring, record or import with --authkey.",
            ));
        }
        let messages = &self.transfers.messages;
        let one_sided = messages.iter().filter(|message| message.kind != TransferKind::Send).count();
        let multicasts = messages.iter().filter(|message| message.to.is_none()).count();
        note_count(
            figures,
            one_sided,
            "RDMA writes and reads, which are replayed as sends and as request-reply pairs",
        );
        note_count(
            figures,
            multicasts,
            "Multicast messages, which are sent and counted once for each other node",
        );
        note_count(
            figures,
            self.transfers.incomplete,
            "Messages that are too short, because the capture lacks packets",
        );
    }
}

/// Returns the sender and the receiver of a token. A capture on one node sees its predecessor only as such a sender.
fn nodes_of_token(event: &TranscriptEvent) -> Vec<u32> {
    let EventKind::Say { body: MessageBody::Object { protocol, value }, .. } = &event.kind else {
        return Vec::new();
    };
    if protocol != "totem" || value["type"] != "token" {
        return Vec::new();
    }
    ["node", "to"].into_iter().filter_map(|field| u32::try_from(value[field].as_u64()?).ok()).collect()
}

fn new_figures(traffic: &str, nodes: usize, values: &[(&str, f64)]) -> RecordedFigures {
    let figures = values.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect();
    RecordedFigures { traffic: traffic.to_owned(), nodes, figures, ..RecordedFigures::default() }
}

fn note_count(figures: &mut RecordedFigures, count: usize, what: &str) {
    if count > 0 {
        figures.notes.push(format!("{what}: {count}."));
    }
}

fn failure(path: &Path, words: &str) -> VerbError {
    VerbError::new(ExitKind::Input, format!("{}: {words}", path.display()))
}

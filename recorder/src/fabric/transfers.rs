//! Extracts the messages from node to node in RDMA, IP and encrypted traffic.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use fencelab_transcript::{EventKind, Map, MessageBody, Side, TranscriptEvent};
use fencelab_wire::infiniband::{TransportOperation, TransportService};
use serde_json::Value;

pub use super::rdma::TransferKind;
use super::rdma::{self, MessagePart, RequestPackets};

/// The largest MTU of InfiniBand.
const MTU_MAX: u32 = 4096;

/// One message, however many packets it took.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct Transfer {
    /// When it began, from the start of the transcript.
    pub at: Duration,
    /// The node that began it. Nodes are numbered from 0 as they appear.
    pub from: usize,
    /// The other node, or `None` for a multicast group.
    pub to: Option<usize>,
    /// How its bytes travel.
    pub kind: TransferKind,
    /// Its size without headers.
    pub bytes: u32,
    /// When the bytes of a read had come, if the capture shows it.
    pub answered: Option<Duration>,
    /// Its session in the transcript.
    pub session: u32,
}

/// The messages of a transcript.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Transfers {
    /// The messages in chronological order.
    pub messages: Vec<Transfer>,
    /// The number of nodes.
    pub nodes: usize,
    /// The time of the last packet of any message.
    pub end: Duration,
    /// The number of messages of which packets are missing, so that their size is too small.
    pub incomplete: usize,
    /// The number of packets that may belong to a message, but are damaged, compressed or of no known sender.
    pub unread: usize,
}

/// The hosts at the ends of a session.
struct SessionEnds {
    agent: String,
    /// `None` for a multicast group.
    device: Option<String>,
}

impl SessionEnds {
    fn new(details: &Map) -> Option<Self> {
        let agent = host(details.get("agent")?.as_str()?);
        let device = details.get("device")?.as_str()?;
        if device.ends_with(super::GROUP_SUFFIX) {
            return Some(Self { agent, device: None });
        }
        // Traffic within one host needs two nodes, too.
        let device = host(device);
        let device = if device == agent { device + " again" } else { device };
        Some(Self { agent, device: Some(device) })
    }
}

/// Returns the name of an end without its port.
fn host(end: &str) -> String {
    let address = end.split(' ').next().and_then(|word| word.parse::<SocketAddr>().ok());
    address.map_or_else(|| end.to_owned(), |address| address.ip().to_string())
}

/// One direction of an RDMA connection.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
struct Connection {
    session: u32,
    from: usize,
    to: Option<usize>,
    queue_pair: String,
}

/// A builder of [`Transfers`] that takes one event at a time.
#[derive(Default)]
pub struct TransferCollector {
    found: Transfers,
    sessions: HashMap<u32, SessionEnds>,
    nodes: HashMap<String, usize>,
    connections: BTreeMap<Connection, RequestPackets>,
    /// The payload of a full packet in each session.
    mtus: HashMap<u32, u32>,
    /// When reads ended, by the session and the node that reads.
    read_ends: HashMap<(u32, usize), VecDeque<Duration>>,
}

impl TransferCollector {
    /// Takes the next event.
    pub fn take(&mut self, event: &TranscriptEvent) {
        match &event.kind {
            EventKind::Open(details) => {
                self.sessions.extend(SessionEnds::new(details).map(|ends| (event.session, ends)));
            }
            EventKind::Say { from, body: MessageBody::Object { protocol, value } } => {
                let read = match protocol.as_str() {
                    "infiniband" | "roce" => self.take_rdma(event, *from, value),
                    "ip" => self.take_single(event, *from, value),
                    "knet" if value["type"] == "encrypted" => self.take_single(event, *from, value),
                    "knet" if value.get("compressed").is_some() => None,
                    "malformed" => None,
                    _ => return,
                };
                self.found.unread += usize::from(read.is_none());
            }
            _ => {}
        }
    }

    /// Takes a packet that is a message by itself. Returns `None` if it cannot be read.
    fn take_single(&mut self, event: &TranscriptEvent, side: Side, value: &Value) -> Option<()> {
        let bytes = number(value, "bytes")?.checked_sub(number(value, "repeated").unwrap_or_default())?;
        if bytes == 0 && value["type"] == "tcp" {
            return Some(());
        }
        let (from, to) = self.ends(event.session, side, value)?;
        self.found.messages.push(Transfer {
            at: event.at,
            from,
            to,
            kind: TransferKind::Send,
            bytes,
            answered: None,
            session: event.session,
        });
        self.found.end = event.at;
        Some(())
    }

    /// Takes a packet of InfiniBand's transport. Returns `None` if it cannot be read.
    fn take_rdma(&mut self, event: &TranscriptEvent, side: Side, value: &Value) -> Option<()> {
        use TransportOperation as O;

        let opcode = rdma::opcode(value["op"].as_str()?)?;
        match opcode.service {
            TransportService::Rc | TransportService::Uc | TransportService::Xrc => {}
            TransportService::Ud => return self.take_single(event, side, value),
            TransportService::Cnp => return Some(()),
            TransportService::Rd | TransportService::Unknown(_) => return None,
        }

        if matches!(opcode.operation, O::WriteFirst | O::ReadResponseFirst | O::ReadResponseMiddle) {
            let bytes = number(value, "bytes")?;
            let mtu = self.mtus.entry(event.session).or_insert(bytes);
            *mtu = bytes.min(*mtu);
        }
        self.found.end = event.at;
        if matches!(opcode.operation, O::ReadResponseLast | O::ReadResponseOnly | O::AtomicAcknowledge) {
            self.take_read_end(event, side);
        }
        if opcode.is_response() {
            return Some(());
        }

        let packet =
            MessagePart::new(event.at, opcode.operation, number(value, "bytes")?, number(value, "message"))?;
        let (from, to) = self.ends(event.session, side, value)?;
        let connection =
            Connection { session: event.session, from, to, queue_pair: value["qp"].as_str()?.to_owned() };
        let is_again = value.get("retransmit").is_some();
        self.connections.entry(connection).or_default().add(number(value, "psn")?, is_again, packet);
        Some(())
    }

    /// Takes the last packet of a read. It adds no node, because the capture may lack the request.
    fn take_read_end(&mut self, event: &TranscriptEvent, side: Side) {
        let Some(SessionEnds { agent, device: Some(device) }) = self.sessions.get(&event.session) else {
            return;
        };
        if let Some(reader) = self.nodes.get(if side == Side::Agent { device } else { agent }) {
            self.read_ends.entry((event.session, *reader)).or_default().push_back(event.at);
        }
    }

    /// Returns the numbers of the sender and the receiver.
    fn ends(&mut self, session: u32, side: Side, value: &Value) -> Option<(usize, Option<usize>)> {
        let SessionEnds { agent, device } = self.sessions.get(&session)?;
        let (from, to) = match (device, side) {
            (None, _) => (host(value["sender"].as_str()?), None),
            (Some(device), Side::Agent) => (agent.clone(), Some(device.clone())),
            (Some(device), Side::Device) => (device.clone(), Some(agent.clone())),
        };
        Some((self.node(from), to.map(|to| self.node(to))))
    }

    fn node(&mut self, name: String) -> usize {
        let next = self.nodes.len();
        *self.nodes.entry(name).or_insert(next)
    }

    /// Returns the messages of all events.
    pub fn end(mut self) -> Transfers {
        let mut found = Transfers { nodes: self.nodes.len(), ..self.found };
        for (Connection { session, from, to, .. }, packets) in self.connections {
            for message in packets.into_messages(self.mtus.get(&session).copied().unwrap_or(MTU_MAX)) {
                found.incomplete += usize::from(!message.has_known_size());
                found.messages.push(Transfer {
                    at: message.at,
                    from,
                    to,
                    kind: message.kind,
                    bytes: message.bytes(),
                    answered: None,
                    session,
                });
            }
        }
        found.messages.sort_by_key(|message| message.at);

        // Reads end in the order in which they began.
        for read in found.messages.iter_mut().filter(|message| message.kind == TransferKind::Read) {
            let Some(ends) = self.read_ends.get_mut(&(read.session, read.from)) else { continue };
            read.answered = std::iter::from_fn(|| ends.pop_front()).find(|end| *end >= read.at);
        }
        found
    }
}

fn number(value: &Value, field: &str) -> Option<u32> {
    value.get(field)?.as_u64()?.try_into().ok()
}

//! The core of the guard: checks each request of the agent, forwards or drops it, and passes the device's
//! answers back.
//!
//! Bytes of the agent take two steps. `decode` splits them into requests and changes nothing, and
//! `handle_agent_bytes` then judges each request. Those that pass go to a thread that talks to the device for
//! that client. Its answers come back through `handle_device_bytes`, and wait in `pending_replies` until the
//! sockets fetch them.
//!
//! A client is taken out of `clients` while its bytes are handled, and is put back only if its connection
//! stays open.

mod decision;
mod endpoint;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, Weak};
use std::thread::JoinHandle;
use std::time::Duration;

use fencelab_devices::classifier::{ClassifiedRequest, PlugAlias, RequestClassifier, RequestIntent};
use fencelab_devices::fault::RequestKind;
use fencelab_devices::{AddressedReplies, FaceReply};
use fencelab_link::StreamTransport;
use fencelab_serve::DeviceHandle;
use fencelab_wire::http::Response;
use fencelab_wire::http::relay::{HttpRelay, RelayAction, RelayProblem};
use fencelab_wire::telnet::{Config, Telnet};

use super::aliases::AliasEvidence;
use super::queue::{self, QueueSender};
use super::upstream::{self, ApprovedRequest};
use super::{GuardTraffic, SwitchPermit, http};
use crate::inventory::RealDevice;
pub(super) use endpoint::RelayEndpoint;

/// The number of bytes from the device after which no more are kept in [`GuardTraffic`].
const ANSWERS_MAX: usize = 1 << 20;
/// The number of clients that are remembered. net-snmp's tools use a new port for each request, and never
/// close a session.
const CLIENTS_MAX: usize = 32;

/// The state of one guard, shared between its endpoint and the threads that talk to the device.
pub(super) struct GuardRelay {
    weak_self: Weak<Mutex<Self>>,
    pub(super) real: RealDevice,
    device: DeviceHandle,
    permit: SwitchPermit,
    /// The classifier for all datagrams. Each connection gets its own copy.
    classifier: Box<dyn RequestClassifier>,
    /// The initial state of the HTTP relay, if the device speaks HTTP. Each connection gets its own copy.
    http: Option<HttpRelay>,
    evidence: AliasEvidence,
    clients: BTreeMap<SocketAddr, AgentConnection>,
    threads: Vec<JoinHandle<()>>,
    /// The replies that the sockets have not fetched yet, and when the first of them arrived.
    pending_replies: Option<(Duration, AddressedReplies)>,
    is_closed: bool,
    pub(super) traffic: GuardTraffic,
}

/// The state of one connection of the agent, or of one source address of its datagrams.
struct AgentConnection {
    to_device: QueueSender<ApprovedRequest>,
    http: Option<HttpRelay>,
    classifier: Option<Box<dyn RequestClassifier>>,
    telnet: Option<Telnet>,
    last_request_at: Duration,
    last_request_kind: RequestKind,
    /// The aliases in the last request, if that request only read.
    read_aliases: Vec<PlugAlias>,
    /// The device's last line, which has not ended yet.
    line: Vec<u8>,
}

/// Some bytes of a client, decoded by copies of its readers. The copies take the place of the readers if the bytes arrive.
pub(super) struct ClientInput {
    /// Whether the client has hung up.
    is_end: bool,
    telnet: Option<Telnet>,
    http: Option<HttpRelay>,
    classifier: Box<dyn RequestClassifier>,
    /// What telnet answers by itself.
    telnet_reply: Vec<u8>,
    steps: Vec<RelayStep>,
}

/// One thing that the guard has to do for a client.
enum RelayStep {
    /// Judge a request, and send it to the device if it may pass.
    Judge(ClassifiedRequest),
    /// Send an answer of HTTP to the client.
    Answer(Vec<u8>),
    /// Ask the client for the content of its request, for which it waits after `Expect: 100-continue` (RFC 9110 §10.1.1).
    Continue,
    /// Report a message that the relay of HTTP cannot read, and hang up.
    Fail(RelayProblem),
}

impl GuardRelay {
    pub(super) fn new(
        real: &RealDevice,
        classifier: Box<dyn RequestClassifier>,
        permit: SwitchPermit,
        device: DeviceHandle,
    ) -> Arc<Mutex<Self>> {
        Arc::new_cyclic(|weak_self| {
            Mutex::new(Self {
                weak_self: weak_self.clone(),
                real: real.clone(),
                device,
                permit,
                classifier,
                http: None,
                evidence: AliasEvidence::new(
                    real.spec.plant.plugs.iter().map(|(id, _)| id.clone()).collect(),
                ),
                clients: BTreeMap::new(),
                threads: Vec::new(),
                pending_replies: None,
                is_closed: false,
                traffic: GuardTraffic::default(),
            })
        })
    }

    /// Notes where agents reach the guard. No HTTP connection is accepted before this.
    pub(super) fn serve_at(&mut self, address: SocketAddr) {
        self.http = self.classifier.is_http().then(|| http::new_relay(&self.real, address));
    }

    fn is_stream(&self) -> bool {
        self.real.spec.faces[0].transport().is_stream()
    }

    pub(super) fn has_connections(&self) -> bool {
        self.is_stream() && !self.clients.is_empty()
    }

    /// Lets nothing more pass, and returns the threads that may still be sending.
    pub(super) fn close(&mut self) -> Vec<JoinHandle<()>> {
        self.is_closed = true;
        self.clients.clear();
        std::mem::take(&mut self.threads)
    }

    fn turn_away(&self, peer: SocketAddr) -> AddressedReplies {
        if self.is_stream() { vec![hang_up(peer)] } else { Vec::new() }
    }

    /// Accepts a new client, and starts the thread that connects to the device for it.
    fn open(&mut self, now: Duration, peer: SocketAddr) -> AddressedReplies {
        if self.is_closed || (self.classifier.is_http() && self.http.is_none()) {
            return self.turn_away(peer);
        }
        if self.clients.len() >= CLIENTS_MAX
            && let Some(oldest) =
                self.clients.iter().min_by_key(|(_, client)| client.last_request_at).map(|(peer, _)| *peer)
        {
            self.clients.remove(&oldest);
        }

        let Ok((to_device, requests)) = queue::channel() else { return self.turn_away(peer) };
        let real = self.real.clone();
        let device = self.device.clone();
        let endpoint = RelayEndpoint(self.weak_self.clone());
        // `DeviceHandle::with` also wakes the sockets, which then fetch the answer.
        let answer = move |bytes| {
            device.with(|_, now| endpoint.with(|relay| relay.handle_device_bytes(now, peer, bytes)))
        };
        self.threads.retain(|thread| !thread.is_finished());
        self.threads.push(std::thread::spawn(move || upstream::run(&real, &requests, &answer)));

        let mut telnet =
            (self.real.stream_transport() == StreamTransport::Telnet).then(|| Telnet::new(Config::device()));
        let opening = telnet.as_mut().map(Telnet::open).unwrap_or_default();
        let classifier = self.is_stream().then(|| self.classifier.copy());
        self.clients.insert(
            peer,
            AgentConnection {
                to_device,
                http: self.http.clone(),
                classifier,
                telnet,
                last_request_at: now,
                last_request_kind: RequestKind::Session,
                read_aliases: Vec::new(),
                line: Vec::new(),
            },
        );
        session_replies(peer, opening)
    }

    /// Decodes the bytes of a client without any effect. The faults and the guard's decision then see the same requests.
    fn decode(&self, peer: SocketAddr, bytes: &[u8]) -> ClientInput {
        let client = self.clients.get(&peer);
        let mut telnet = client.and_then(|client| client.telnet.clone());
        let mut http = client.and_then(|client| client.http.clone());
        let mut classifier =
            client.and_then(|client| client.classifier.as_ref()).unwrap_or(&self.classifier).copy();
        let (data, telnet_reply) = decode_telnet(telnet.as_mut(), bytes);
        let steps = match &mut http {
            Some(http) => to_steps(http.client_sent(&data), &mut *classifier),
            None => classifier.requests(&data).into_iter().map(RelayStep::Judge).collect(),
        };
        ClientInput { is_end: bytes.is_empty(), telnet, http, classifier, telnet_reply, steps }
    }

    /// Handles decoded bytes from the agent.
    fn handle_agent_bytes(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        input: ClientInput,
    ) -> AddressedReplies {
        if input.is_end {
            if let Some(mut client) = self.clients.remove(&peer) {
                let outputs = client.http.as_mut().map(HttpRelay::client_ended).unwrap_or_default();
                self.pass_messages(now, peer, &mut client, outputs, &mut Vec::new());
            }
            return Vec::new();
        }
        // Datagrams and serial lines come without a connection, so their first bytes open one. A serial line
        // is not opened again once the guard has dropped a request.
        let is_serial_line = self.real.spec.faces[0].line().is_some();
        let opens_on_first_bytes = !self.is_stream() || (is_serial_line && self.traffic.dropped.is_empty());
        if !self.clients.contains_key(&peer) && opens_on_first_bytes {
            self.open(now, peer);
        }
        let Some(mut client) = self.clients.remove(&peer) else { return Vec::new() };
        // The bytes have arrived, so the copies that decoded them replace the client's readers.
        client.telnet = input.telnet;
        client.http = input.http;
        *client.classifier.as_mut().unwrap_or(&mut self.classifier) = input.classifier;
        let mut replies = session_replies(peer, input.telnet_reply);
        if self.take_steps(now, peer, &mut client, input.steps, &mut replies) {
            self.clients.insert(peer, client);
        } else {
            replies.push(hang_up(peer));
        }
        replies
    }

    /// Judges a request, and sends it to the device if it may pass. Returns whether the connection stays
    /// open.
    fn pass_request(
        &mut self,
        now: Duration,
        client: &mut AgentConnection,
        mut request: ClassifiedRequest,
    ) -> bool {
        if !request.name.is_empty() {
            client.last_request_at = now;
            client.last_request_kind = request.intent.op();
        }
        request.aliases.dedup();
        if !self.lets_pass(now, &request) {
            // After a gap in a stream, the device would parse the rest differently from the guard.
            return !self.is_stream();
        }
        let ClassifiedRequest { bytes, intent, aliases, shared_values, .. } = request;
        client.read_aliases = if matches!(intent, RequestIntent::Harmless(_)) { aliases } else { Vec::new() };
        let last_check = (!shared_values.is_empty()).then(|| self.last_check(now, shared_values, &intent));
        // If the thread has ended, it has already closed the agent's connection.
        client.to_device.send(ApprovedRequest { bytes, last_check });
        true
    }

    /// Carries out the outputs of the HTTP relay, and returns whether the connection stays open.
    fn pass_messages(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        client: &mut AgentConnection,
        outputs: Vec<RelayAction>,
        replies: &mut AddressedReplies,
    ) -> bool {
        let steps = to_steps(outputs, &mut **client.classifier.as_mut().unwrap_or(&mut self.classifier));
        self.take_steps(now, peer, client, steps, replies)
    }

    /// Takes steps until one ends the connection, and returns whether it stays open.
    fn take_steps(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        client: &mut AgentConnection,
        steps: Vec<RelayStep>,
        replies: &mut AddressedReplies,
    ) -> bool {
        steps.into_iter().all(|step| match step {
            RelayStep::Judge(request) => self.pass_request(now, client, request),
            RelayStep::Answer(bytes) => {
                self.evidence.read_response(&bytes, &client.read_aliases);
                replies.push((peer, FaceReply::new(bytes, Duration::ZERO, client.last_request_kind)));
                true
            }
            RelayStep::Continue => {
                replies.push((
                    peer,
                    FaceReply::new(Response::CONTINUE.to_vec(), Duration::ZERO, RequestKind::Other),
                ));
                true
            }
            RelayStep::Fail(problem) => {
                self.traffic.dropped.push(http::drop_reason(&problem));
                if problem != RelayProblem::MalformedRequest {
                    self.is_closed = true;
                    replies.extend(std::mem::take(&mut self.clients).into_keys().map(hang_up));
                }
                false
            }
        })
    }

    /// Handles bytes from the device. On a stream, empty bytes mean its end.
    fn handle_device_bytes(&mut self, now: Duration, peer: SocketAddr, bytes: Vec<u8>) {
        if self.traffic.answers.len() < ANSWERS_MAX {
            self.traffic.answers.extend(&bytes);
        }
        let Some(mut client) = self.clients.remove(&peer) else { return };
        let mut replies = Vec::new();
        let mut stays_open = !bytes.is_empty();
        if let Some(http) = &mut client.http {
            let outputs = if stays_open { http.device_sent(&bytes) } else { http.device_ended() };
            stays_open &= self.pass_messages(now, peer, &mut client, outputs, &mut replies);
            if !stays_open {
                replies.push((peer, FaceReply::new(Vec::new(), Duration::ZERO, client.last_request_kind)));
            }
        } else {
            client.classifier.as_mut().unwrap_or(&mut self.classifier).answer(&bytes);
            if self.is_stream() {
                self.evidence.read_lines(&mut client.line, &bytes);
            }
            let bytes = client.telnet.as_ref().map_or_else(|| bytes.clone(), |telnet| telnet.send(&bytes));
            replies.push((peer, FaceReply::new(bytes, Duration::ZERO, client.last_request_kind)));
        }
        let (_, pending) = self.pending_replies.get_or_insert((now, Vec::new()));
        pending.extend(replies);
        if stays_open {
            self.clients.insert(peer, client);
        }
    }
}

/// Returns the steps for what the relay of HTTP asks for. Nothing gets to the device except as a request that `classifier` has read.
fn to_steps(outputs: Vec<RelayAction>, classifier: &mut dyn RequestClassifier) -> Vec<RelayStep> {
    let steps = |output| match output {
        RelayAction::ToDevice { bytes, .. } => {
            classifier.requests(&bytes).into_iter().map(RelayStep::Judge).collect()
        }
        RelayAction::ToClient(bytes) => vec![RelayStep::Answer(bytes)],
        RelayAction::Continue => vec![RelayStep::Continue],
        RelayAction::Problem(problem) => vec![RelayStep::Fail(problem)],
    };
    outputs.into_iter().flat_map(steps).collect()
}

/// Removes telnet's commands from some bytes. Returns the data, and telnet's own reply to the commands.
fn decode_telnet(telnet: Option<&mut Telnet>, bytes: &[u8]) -> (Vec<u8>, Vec<u8>) {
    let Some(telnet) = telnet else { return (bytes.to_vec(), Vec::new()) };
    let received = telnet.receive(bytes);
    (received.data, received.reply)
}

fn session_replies(peer: SocketAddr, bytes: Vec<u8>) -> AddressedReplies {
    // Empty bytes would end the stream.
    if bytes.is_empty() {
        return Vec::new();
    }
    vec![(peer, FaceReply::new(bytes, Duration::ZERO, RequestKind::Session))]
}

fn hang_up(peer: SocketAddr) -> (SocketAddr, FaceReply) {
    (peer, FaceReply::new(Vec::new(), Duration::ZERO, RequestKind::Other))
}

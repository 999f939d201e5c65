//! fence_virtd, over TCP (`[face.virt]`) and by multicast (`[face.xvm]`). The plugs are its virtual machines, and the lab's password
//! is its key.

use std::sync::Arc;

use fencelab_wire::virt::{FIELD, GROUP, ListedMachine, PORT, VirtHash, VirtRequest, result, verb};
use serde::Deserialize;

use crate::classifier::{RequestClassifier, RequestIntent};
use crate::fault::{FaultSupport, RequestKind};
use crate::fixed::{
    FixedProtocol, RawFixedRule, RefusalReason, RequestTurn, StreamDecoder, StreamProtocol, classifier,
};
use crate::plant::{Power, PowerCommand};
use crate::protocol::ProtocolEntry;
use crate::spec::reader;
use crate::spec::{CallBack, DeviceSpec, FaceTransport, PlantSpec};

pub(crate) const TCP: ProtocolEntry = VirtDaemon::<false>::TABLE;
pub(crate) const MULTICAST: ProtocolEntry = VirtDaemon::<true>::TABLE;

const FAULTS: FaultSupport = FaultSupport {
    datagram_order: false,
    split_word: false,
    one_session: false,
    other_object: false,
    other_type: false,
    other_id: false,
    malformed: false,
    restructure: false,
    errors: RefusalReason::ERRORS,
    errors_with_body: RefusalReason::ERRORS,
    denial: Some("denied"),
    outages: &[],
};

const HASH: VirtHash = VirtHash::Sha256;

/// The table `[face.virt]` or `[face.xvm]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct RawVirtFace {
    port: Option<u16>,
    rule: Vec<RawFixedRule>,
}

/// The description of a fence_virtd endpoint, over TCP or by multicast.
#[derive(Clone, Debug)]
struct VirtDaemon<const IS_MULTICAST: bool>(RawVirtFace);

impl<const IS_MULTICAST: bool> VirtDaemon<IS_MULTICAST> {
    const TABLE: ProtocolEntry = ProtocolEntry {
        name: Self::PROTOCOL,
        endpoints: &[Self::PROTOCOL],
        faults: &FAULTS,
        read: |value| Ok(Box::new(Self(reader::read::<RawVirtFace>(value)?))),
        replayed: None,
    };
}

impl<const IS_MULTICAST: bool> FixedProtocol for VirtDaemon<IS_MULTICAST> {
    const PROTOCOL: &'static str = if IS_MULTICAST { "xvm" } else { "virt" };
    const FAULTS: &'static FaultSupport = &FAULTS;
    const SOURCE: &'static str = "fence-agents 4.12.1, fence_virtd";
    const CALL_BACK: Option<CallBack> = if IS_MULTICAST {
        Some(CallBack { group: GROUP, address: |datagram| VirtRequest::parse(datagram)?.call_back })
    } else {
        None
    };

    fn address(&self) -> (FaceTransport, u16) {
        (FaceTransport::Tcp, self.0.port.unwrap_or(PORT))
    }

    fn client(&self) -> &str {
        if IS_MULTICAST {
            "printf %s {password} | fence_xvm -p {port} -k /dev/stdin -o list"
        } else {
            "printf %s {password} | fence_virt -T {host} -p {port} -k /dev/stdin -o list"
        }
    }

    fn rules(&self) -> &[RawFixedRule] {
        &self.0.rule
    }

    fn classifier(self: &Arc<Self>, plant: PlantSpec) -> Box<dyn RequestClassifier> {
        let mut decoder = VirtConnection::Request;
        classifier::new_classifier(move |input: &[u8]| {
            let (message, size) = decoder.decode(input)?;
            let (name, intent) = match message {
                ClientMessage::Request(request, _) => {
                    let intent = match op(&request) {
                        RequestKind::Other if request.verb != verb::MONITOR => RequestIntent::Unknown,
                        op => RequestIntent::for_plug(op, plant.index(&request.machine)),
                    };
                    (format!("{} {}", op(&request).name(), request.machine), intent)
                }
                ClientMessage::Challenge(_) | ClientMessage::Proof(..) => {
                    ("challenge".to_owned(), RequestIntent::Harmless(RequestKind::Session))
                }
                ClientMessage::Surplus => ("challenge".to_owned(), RequestIntent::Unknown),
            };
            Some((size, name, intent))
        })
    }

    fn begin(self: &Arc<Self>, _: &DeviceSpec) -> impl StreamProtocol + 'static {
        DaemonSession { expected_proof: Vec::new() }
    }
}

/// What a client sends on a connection, in this order.
enum ClientMessage {
    /// The request, and the bytes over which it is signed.
    Request(VirtRequest, Vec<u8>),
    /// The bytes that the daemon has to sign.
    Challenge(Vec<u8>),
    /// The client's answer to the daemon's challenge, which lets the request take effect.
    Proof(VirtRequest, Vec<u8>),
    /// A further field, which the protocol does not have.
    Surplus,
}

/// The state of a fence_virtd connection: the message that the daemon expects next.
#[derive(Clone)]
enum VirtConnection {
    Request,
    Challenge(VirtRequest),
    Proof(VirtRequest),
    Nothing,
}

impl StreamDecoder for VirtConnection {
    type Request = ClientMessage;

    fn decode(&mut self, input: &[u8]) -> Option<(ClientMessage, usize)> {
        let size = if matches!(self, Self::Request) { VirtRequest::SIZE } else { FIELD };
        let bytes = input.get(..size)?.to_vec();
        let (message, next) = match self {
            Self::Request => {
                let request = VirtRequest::parse(&bytes)?;
                (ClientMessage::Request(request.clone(), bytes), Self::Challenge(request))
            }
            Self::Challenge(request) => (ClientMessage::Challenge(bytes), Self::Proof(request.clone())),
            Self::Proof(request) => (ClientMessage::Proof(request.clone(), bytes), Self::Nothing),
            Self::Nothing => (ClientMessage::Surplus, Self::Nothing),
        };
        *self = next;
        Some((message, size))
    }

    fn op(&self, _: &[u8], messages: &[ClientMessage]) -> Option<RequestKind> {
        Some(if let ClientMessage::Proof(request, _) = messages.first()? {
            op(request)
        } else {
            RequestKind::Session
        })
    }
}

/// The daemon's side of a connection.
#[derive(Clone)]
struct DaemonSession {
    /// The right answer to the daemon's challenge.
    expected_proof: Vec<u8>,
}

impl StreamProtocol for DaemonSession {
    type Decoder = VirtConnection;

    fn decoder(&self) -> VirtConnection {
        VirtConnection::Request
    }

    fn answer(&mut self, message: ClientMessage, turn: &mut RequestTurn<'_, '_>) {
        let key = turn.credentials().password.clone().into_bytes();
        match message {
            ClientMessage::Request(_, signed) => {
                let checked = if VirtRequest::is_signed(&signed, HASH, &key) {
                    Ok(None)
                } else {
                    Err(RefusalReason::Denied)
                };
                let is_refused = turn.request("signature", RequestKind::Session, checked).is_err();
                turn.hangs_up |= is_refused;
            }
            ClientMessage::Challenge(client_challenge) => {
                let proof = HASH.sign(&key, &client_challenge);
                let challenge = turn.random::<FIELD>();
                turn.answer([&proof[..], &challenge].concat(), None);
                self.expected_proof = HASH.sign(&key, &challenge);
            }
            ClientMessage::Proof(request, proof) if proof == self.expected_proof => {
                let answer = carry_out(&request, turn);
                turn.answer(answer, None);
                turn.hangs_up = true;
            }
            ClientMessage::Proof(..) | ClientMessage::Surplus => turn.hangs_up = true,
        }
    }
}

fn op(request: &VirtRequest) -> RequestKind {
    match request.verb {
        verb::OFF => RequestKind::Command(PowerCommand::Off),
        verb::ON => RequestKind::Command(PowerCommand::On),
        verb::REBOOT => RequestKind::Command(PowerCommand::Cycle),
        verb::STATUS | verb::LIST => RequestKind::Status,
        _ => RequestKind::Other,
    }
}

fn uuid(plug: usize) -> String {
    format!("00000000-0000-4000-8000-{:012}", plug + 1)
}

fn carry_out(request: &VirtRequest, turn: &mut RequestTurn<'_, '_>) -> Vec<u8> {
    let op = op(request);
    let all_plugs = 0..turn.plant().plugs().len();
    let plug = turn
        .plant()
        .index(&request.machine)
        .or_else(|| all_plugs.clone().find(|plug| uuid(*plug) == request.machine));
    let checked = match request.verb {
        verb::LIST | verb::MONITOR => Ok(None),
        _ if op == RequestKind::Other => Err(RefusalReason::Syntax),
        _ => plug.map(Some).ok_or(RefusalReason::NoSuchPlug),
    };
    let name = format!("{} {}", op.name(), request.machine);
    let code = match (turn.request(name.trim_end(), op, checked), op, plug) {
        (Err(RefusalReason::Denied), ..) => result::DENIED,
        // The real daemon does not distinguish a machine that is off from one that does not exist.
        (Err(RefusalReason::NoSuchPlug), ..) if request.verb == verb::STATUS => result::OFF,
        (Err(_), ..) => result::FAILED,
        _ if request.verb == verb::LIST => {
            let machines = all_plugs.map(|plug| machine(plug, turn)).chain([ListedMachine::default()]);
            return [result::LIST]
                .into_iter()
                .chain(machines.flat_map(|machine| machine.to_bytes()))
                .chain([result::OK])
                .collect();
        }
        (_, RequestKind::Status, Some(plug)) => turn
            .report(plug)
            .map_or(result::FAILED, |power| if power == Power::On { result::OK } else { result::OFF }),
        (_, RequestKind::Command(command), Some(plug)) => {
            turn.confirm(plug, command);
            result::OK
        }
        _ => result::OK,
    };
    vec![code]
}

fn machine(plug: usize, turn: &mut RequestTurn<'_, '_>) -> ListedMachine {
    let state = turn
        .report(plug)
        .map_or(0, |power| if power == Power::On { ListedMachine::RUNNING } else { ListedMachine::SHUT_OFF });
    ListedMachine { name: turn.plant().plugs()[plug].name().to_owned(), uuid: uuid(plug), state }
}

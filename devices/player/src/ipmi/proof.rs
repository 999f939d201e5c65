//! Checks a BMC against the recordings by sending every command again in virtual time, in sessions like the
//! recorded ones.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng as _, SeedableRng as _};
use fencelab_wire::ipmi::cipher_suite::CipherSuite;
use fencelab_wire::ipmi::client::{Client, Config, Interface, Progress};
use fencelab_wire::ipmi::{CompletionCode, LanBody, LanMessage, Request, Response, rmcp, session};

use crate::EvidenceCheck;
use crate::difference::AnswerDifference;
use crate::ipmi::power;
use crate::ipmi::power::PowerHistory;
use crate::ipmi::read::{CAPABILITIES, CIPHER_SUITES, IpmiEvidence};
use fencelab_devices::IpmiFace;
use fencelab_devices::protocol::ipmi::commands::{CommandId, command_name};
use fencelab_devices::protocol::ipmi::replay::is_write;
use fencelab_devices::protocol::ipmi::replay::script::IpmiExchange;
use fencelab_devices::protocol::ipmi::{request_text, response_text};
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Credentials, Device};

/// Sends the recorded commands, and compares the answers. Each recording starts with the power that it first
/// shows.
pub fn prove(spec: &Arc<DeviceSpec>, recordings: &[IpmiEvidence], history: &PowerHistory) -> EvidenceCheck {
    let mut proof = EvidenceCheck::default();
    let mut excluded = IpmiExclusions::default();
    let Some((index, face)) = spec.endpoint::<IpmiFace>() else { return proof };
    let varied = varying_requests(recordings);
    for (recording, start) in recordings.iter().zip(&history.starts) {
        let mut device = Device::new(Arc::clone(spec), &Credentials::default(), 1);
        let plug = device.plant().plugs().first().map(|plug| plug.name().to_owned());
        if let (Some(plug), Some(power)) = (plug, start) {
            device.plant_mut().set(Duration::ZERO, &plug, *power);
        }
        let client = IpmiReplayClient::new(device, index);
        let mut replay = IpmiVerifier {
            client,
            face: &face,
            recording,
            history,
            varied: &varied,
            proof: &mut proof,
            excluded: &mut excluded,
        };
        replay.run();
    }
    proof.excluded = excluded.into_sentences();
    proof
}

/// Sends one command to a new device, in a session of a kind that it accepts.
pub fn ask_once(spec: &Arc<DeviceSpec>, request: &Request) -> Option<Response> {
    let (index, _) = spec.endpoint::<IpmiFace>()?;
    IpmiReplayClient::new(Device::new(Arc::clone(spec), &Credentials::default(), 1), index).ask_alone(request)
}

/// Sends those of the requests that write, with a pause before each. Returns the device afterwards.
pub fn send_writes<'a>(
    device: Device,
    requests: impl Iterator<Item = &'a Request>,
    pause: Duration,
) -> Device {
    let Some((index, _)) = device.spec().endpoint::<IpmiFace>() else { return device };
    let mut client = IpmiReplayClient::new(device, index);
    for request in requests.filter(|request| is_write(request)) {
        client.now += pause;
        client.ask_alone(request);
    }
    client.device
}

/// Returns whether the emulation supports all of these cipher suites.
fn are_supported(suites: &[u8]) -> bool {
    suites.iter().all(|id| CipherSuite::from_id(*id).is_some_and(CipherSuite::is_supported))
}

/// The session number that stands for an exchange outside any session.
const NO_SESSION: u32 = 0;

/// The identity of a request: its command and its data.
type RequestIdentity = (CommandId, Vec<u8>);

fn request_identity(request: &Request) -> RequestIdentity {
    (CommandId { netfn: request.netfn.0, cmd: request.command }, request.data.clone())
}

/// Returns the requests whose answers changed during the recordings, such as sensors, clocks and states.
fn varying_requests(recordings: &[IpmiEvidence]) -> BTreeSet<RequestIdentity> {
    let mut answers: BTreeMap<RequestIdentity, &Response> = BTreeMap::new();
    let mut varied = BTreeSet::new();
    for exchange in recordings.iter().flat_map(IpmiEvidence::exchanges) {
        let Some((response, _)) = &exchange.answer else { continue };
        let key = request_identity(&exchange.request);
        if answers.insert(key.clone(), response).is_some_and(|last| last != response) {
            varied.insert(key);
        }
    }
    varied
}

/// The counts of the IPMI exchanges that were not compared, by reason.
#[derive(Default)]
struct IpmiExclusions {
    varied: BTreeSet<String>,
    unanswered: usize,
    unopened: usize,
    unprivileged: usize,
    suites: bool,
    capabilities: bool,
    status: bool,
}

impl IpmiExclusions {
    fn into_sentences(self) -> Vec<String> {
        let mut sentences = Vec::new();
        if !self.varied.is_empty() {
            let names = self.varied.into_iter().collect::<Vec<_>>().join(", ");
            sentences.push(format!(
                "the content of answers that varied between requests \
                 ({names}); the draft only has to answer them"
            ));
        }
        for (applies, what) in [
            (
                self.suites,
                "the list of cipher suites, because it includes suites that the emulator does not support",
            ),
            (
                self.capabilities,
                "the authentication capability flags for empty passwords and for the BMC key",
            ),
            (self.status, "bits of the chassis status that changed while the power stayed the same"),
        ] {
            if applies {
                sentences.push(what.to_owned());
            }
        }
        for (number, what) in [
            (self.unanswered, "that have no answer in the recording, perhaps because a packet was lost"),
            (self.unopened, "in sessions whose opening was not recorded"),
            (
                self.unprivileged,
                "that the recorded user had no privilege for, because the draft's user is an administrator",
            ),
        ] {
            if number > 0 {
                sentences.push(format!("{number} requests {what}"));
            }
        }
        sentences
    }
}

/// The comparison of one IPMI recording with an emulated BMC.
struct IpmiVerifier<'a> {
    client: IpmiReplayClient,
    face: &'a IpmiFace,
    recording: &'a IpmiEvidence,
    history: &'a PowerHistory,
    varied: &'a BTreeSet<RequestIdentity>,
    proof: &'a mut EvidenceCheck,
    excluded: &'a mut IpmiExclusions,
}

impl IpmiVerifier<'_> {
    fn run(&mut self) {
        let script = &self.recording.script;
        let outside = script.outside.iter().map(|exchange| (NO_SESSION, exchange));
        let inside = script
            .sessions
            .iter()
            .flat_map(|session| session.exchanges.iter().map(|exchange| (session.number, exchange)));
        let mut all: Vec<(u32, &IpmiExchange)> = outside.chain(inside).collect();
        all.sort_by_key(|(_, exchange)| exchange.line);
        for (session, exchange) in all {
            let (id, _) = request_identity(&exchange.request);
            // Each login is made afresh, so its challenges differ.
            let is_login = id.is_session_layer() && ![CAPABILITIES, CIPHER_SUITES].contains(&id);
            if !is_login {
                self.exchange(session, exchange);
            }
        }
    }

    fn exchange(&mut self, session: u32, exchange: &IpmiExchange) {
        let recorded = exchange.answer.as_ref().map(|(response, _)| response);
        if recorded.is_some_and(|response| response.completion == CompletionCode::INSUFFICIENT_PRIVILEGE) {
            self.excluded.unprivileged += 1;
            return;
        }
        self.client.now = self.client.now.max(exchange.at);
        let learnt = if session == NO_SESSION {
            Ok(self.client.ask_sessionless(&exchange.request))
        } else {
            let Some(login) = self.recording.login(session) else {
                self.excluded.unopened += 1;
                return;
            };
            let interface = match login.cipher {
                _ if login.is_v15 => Interface::Lan { auth: None },
                cipher => Interface::LanPlus { cipher },
            };
            self.client.open(session, interface).map(|()| self.client.ask_in_session(&exchange.request))
        };
        let same = match (recorded, &learnt) {
            (Some(recorded), Ok(Some(learnt))) => self.same(exchange, recorded, learnt),
            (None, Ok(None)) => true,
            (None, Ok(Some(_))) => {
                self.excluded.unanswered += 1;
                return;
            }
            _ => false,
        };
        self.proof.asked += 1;
        if same {
            self.proof.agreed += 1;
            return;
        }
        let (id, _) = request_identity(&exchange.request);
        // A difference misleads an agent if the login fails, or if it is about an order or the power of a
        // plug at rest.
        let power = learnt.is_err()
            || match (id, recorded, &learnt) {
                // An order that the real device refused only sometimes is not an error of the description.
                (CommandId::CHASSIS_CONTROL, ..) => {
                    !self.varied.contains(&request_identity(&exchange.request))
                }
                (CommandId::CHASSIS_STATUS, Some(recorded), Ok(learnt)) if recorded.completion.is_ok() => {
                    let learnt = learnt.as_ref().and_then(|response| power::power_in(&response.data));
                    !self.client.is_turning() && power::power_in(&recorded.data) != learnt
                }
                _ => false,
            };
        let describe =
            |response: Option<&Response>| response.map_or_else(|| "no answer".to_owned(), response_text);
        self.proof.differences.push(AnswerDifference {
            place: self.recording.place(exchange.line),
            request: request_text(&exchange.request),
            recorded: describe(recorded),
            learnt: learnt
                .map_or_else(|why| format!("no session: {why}"), |learnt| describe(learnt.as_ref())),
            power,
        });
    }

    /// Returns whether two answers agree in all that a draft can be expected to reproduce.
    ///
    /// It records in `excluded` each kind of difference that it has excused.
    fn same(&mut self, exchange: &IpmiExchange, recorded: &Response, learnt: &Response) -> bool {
        if recorded.completion != learnt.completion {
            return false;
        }
        if recorded.data == learnt.data {
            return true;
        }
        let key = request_identity(&exchange.request);
        let (id, _) = key;
        match id {
            CAPABILITIES => {
                // Byte 2, bits 0 and 5: users with an empty password, and a key of the BMC. The lab has neither.
                let masked = |data: &[u8]| {
                    let mut data = data.to_vec();
                    if let Some(state) = data.get_mut(2) {
                        *state &= !0x21;
                    }
                    data
                };
                let same = masked(&recorded.data) == masked(&learnt.data);
                self.excluded.capabilities |= same;
                same
            }
            CIPHER_SUITES => {
                let speakable = are_supported(&self.face.cipher_suites);
                self.excluded.suites |= !speakable;
                !speakable
            }
            CommandId::CHASSIS_STATUS => {
                let power = power::power_in(&recorded.data);
                let restless = power.is_some_and(|power| self.history.is_restless(power));
                let same = restless && power == power::power_in(&learnt.data);
                self.excluded.status |= same;
                same
            }
            _ if self.varied.contains(&key) => {
                self.excluded.varied.insert(command_name(id).into_owned());
                true
            }
            _ => false,
        }
    }
}

/// An IPMI client of an emulated device, in virtual time.
pub struct IpmiReplayClient {
    /// The emulated device.
    pub device: Device,
    /// The index of the IPMI endpoint.
    index: usize,
    /// The virtual time.
    pub now: Duration,
    /// The open session, with its number in the recording.
    client: Option<(u32, Client)>,
    random: ChaCha8Rng,
}

/// A client waits this long for an answer.
const PATIENCE: Duration = Duration::from_secs(5);

impl IpmiReplayClient {
    /// Returns a client of this device.
    pub fn new(device: Device, index: usize) -> Self {
        Self { device, index, now: Duration::ZERO, client: None, random: ChaCha8Rng::seed_from_u64(1) }
    }

    /// Returns whether the plug is switching, so that its state depends on the timing.
    fn is_turning(&self) -> bool {
        self.device.plant().plugs().iter().any(fencelab_devices::Plug::is_turning)
    }

    /// Sends a datagram, and waits for something that `read` can use.
    fn exchange<T>(
        &mut self,
        datagram: &[u8],
        mut read: impl FnMut(&[u8], &mut ChaCha8Rng) -> Option<T>,
    ) -> Option<T> {
        let peer = SocketAddr::from(([192, 0, 2, 1], 40_000));
        let until = self.now + PATIENCE;
        self.device.handle(self.now, self.index, peer, datagram);
        let mut now = self.now;
        loop {
            for output in self.device.take_output_for(now, self.index) {
                if let Some(read) = read(&output.bytes, &mut self.random) {
                    self.now = now;
                    return Some(read);
                }
            }
            now = self.device.next_wake_for(self.index).filter(|wake| *wake > now && *wake <= until)?;
        }
    }

    /// Sends a request outside any session.
    fn ask_sessionless(&mut self, request: &Request) -> Option<Response> {
        let message = LanMessage::request(1, request.clone()).emit();
        let datagram = session::V15Packet::sessionless(&message).emit();
        self.exchange(&datagram, |bytes, _| {
            let packet = session::V15Packet::parse(rmcp::ipmi(bytes)?)?;
            match LanMessage::parse(packet.payload).ok()?.body {
                LanBody::Response(response) => Some(response),
                LanBody::Request(_) => None,
            }
        })
    }

    /// Opens a session like the recorded one, unless it is already open.
    pub fn open(&mut self, session: u32, interface: Interface) -> Result<(), String> {
        if self.client.as_ref().is_some_and(|(open, _)| *open == session) {
            return Ok(());
        }
        self.close();
        let Credentials { user, password, .. } = Credentials::default();
        let mut client = Client::new(Config::new(user, password, interface));
        let mut datagram = client.start(&mut |buffer| self.random.fill_bytes(buffer));
        loop {
            let progress = self.exchange(&datagram, |bytes, random| {
                let progress = client.receive(bytes, &mut |buffer| random.fill_bytes(buffer));
                (progress != Ok(Progress::Ignored)).then_some(progress)
            });
            match progress {
                Some(Ok(Progress::Send(next))) => datagram = next,
                Some(Ok(Progress::Established)) => break,
                Some(Err(refused)) => return Err(refused.to_string()),
                _ => return Err(format!("{} is not answered", client.waits_for())),
            }
        }
        self.client = Some((session, client));
        Ok(())
    }

    /// Sends a request in the open session.
    pub fn ask_in_session(&mut self, request: &Request) -> Option<Response> {
        let (session, mut client) = self.client.take()?;
        let datagram = client.request(request, &mut |buffer| self.random.fill_bytes(buffer));
        let answer = self.exchange(&datagram, |bytes, random| {
            match client.receive(bytes, &mut |buffer| random.fill_bytes(buffer)) {
                Ok(Progress::Answer(response)) => Some(response),
                _ => None,
            }
        });
        self.client = Some((session, client));
        answer
    }

    /// Sends a request in a session of its own, of a kind that the device accepts.
    fn ask_alone(&mut self, request: &Request) -> Option<Response> {
        let (_, face) = self.device.spec().endpoint::<IpmiFace>()?;
        let suites: &[u8] = if face.v20 { &face.cipher_suites } else { &[] };
        let interfaces = suites.iter().map(|cipher| Interface::LanPlus { cipher: Some(*cipher) });
        interfaces.chain([Interface::Lan { auth: None }]).find_map(|interface| {
            self.open(1, interface).ok()?;
            let answer = self.ask_in_session(request);
            self.close();
            answer
        })
    }

    fn close(&mut self) {
        let Some((_, mut client)) = self.client.take() else { return };
        let datagram = client.close(&mut |buffer| self.random.fill_bytes(buffer));
        self.exchange(&datagram, |_, _| Some(()));
    }
}

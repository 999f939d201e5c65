//! Strict replay of SNMP.
//!
//! The lab's community stands for all recorded communities and users. A request that deviates is answered with
//! genErr. Every Set counts as a power command.

mod described_login;
pub(super) mod script;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::call::CallTemplate;
use fencelab_wire::Secret;
use fencelab_wire::snmp::agent::{Agent, AgentOutcome, Config};
use fencelab_wire::snmp::describe::describe_value;
use fencelab_wire::snmp::usm::{AuthProtocol, PrivProtocol, User};
use fencelab_wire::snmp::{ErrorStatus, Message, Pdu, PduKind, Value, Version};

use crate::credentials::Credentials;
use crate::face::{
    AddressedReplies, DecodedRequest, Face, FaceContext, FaceReply, IncomingBytes, LoggedAnswer,
    RandomSource, RequestHandler, RequestOutcome, TrafficListener, to,
};
use crate::fault::RequestKind;
use crate::protocol::snmp::agent::{SnmpDatagram, decode_datagram, listener, with_community_of};
use crate::protocol::snmp::described::SnmpFailure;
use crate::replay::handshake;
use crate::replay::playback::{FalseState, Interruption, Matcher, Playback, PlayedRequest, StrayRequest};
use crate::replay::request::{Purpose, RecordedRequest};
use crate::replay::table::ReplaySource;
use crate::replay::{DivergenceKind, ReplayDivergence, ReplayOutcome, ReplaySupport, Timeline};
use crate::spec::FaceTransport;
use script::SnmpScript;

/// The maximum size of an answer. A recording may hold any answer that a real agent sent.
const ANSWER_BYTES_MAX: usize = 65_507;

/// The endpoint that replays an SNMP transcript.
#[derive(Debug)]
pub(crate) struct SnmpPlayer {
    script: SnmpScript,
    agent: Agent,
    takes_any_community: bool,
    /// The id of the last request, and the exchange that has answered it.
    last: Option<(i32, usize)>,
    playback: Playback,
}

/// The replay functions for SNMP.
pub(crate) const REPLAYED: ReplaySupport = ReplaySupport {
    names: &["snmp"],
    port: |_| 161,
    client: |_| "snmpwalk -v2c -c {password} {host}:{port} 1.3.6.1.2.1.1",
    transport: |_| FaceTransport::Udp,
    has_table: false,
    has_errors: true,
    timeline,
    // The plugs are those that the marks name.
    plugs_at_start: crate::replay::marks::plugs_at_start,
    player: |source, credentials, random| Box::new(SnmpPlayer::new(source, credentials, random)),
};

fn timeline(source: ReplaySource<'_>) -> Timeline {
    let transcript = source.transcript;
    let script = SnmpScript::from_transcript(transcript);
    let requests = script.exchanges.iter().map(|exchange| RecordedRequest {
        line: exchange.line,
        at: exchange.at,
        took: exchange.answer.as_ref().map(|(_, delay)| *delay),
        purpose: if exchange.request.kind == PduKind::Set { Purpose::Command } else { Purpose::Read },
        name: if source.follows_plug { content(&exchange.request) } else { text(&exchange.request) },
        content: content(&exchange.request),
        answer: (exchange.answer.as_ref())
            .filter(|(answer, _)| answer.error.is_ok())
            .map(|(answer, _)| format!("{:?}", answer.bindings)),
        target: table_row(&exchange.request),
        ..RecordedRequest::default()
    });
    Timeline::new(source, requests.collect(), handshake::step_time(transcript, discovery_step))
}

/// Returns the last arc that all objects of a request have, which is the number of an outlet in most tables.
fn table_row(request: &Pdu) -> Option<String> {
    let objects = request.bindings.iter().map(|binding| binding.object.to_string());
    let mut rows =
        BTreeSet::from_iter(objects.filter_map(|object| Some(object.rsplit_once('.')?.1.to_owned())));
    // A scalar ends with 0, and a walk asks for the row before the one that it gets.
    let is_named = matches!(request.kind, PduKind::Get | PduKind::Set);
    rows.pop_first().filter(|row| is_named && rows.is_empty() && row != "0")
}

/// The discovery of an engine asks for no object, and gets a report (RFC 3414, 4).
fn discovery_step(message: &serde_json::Value) -> Option<u64> {
    (message["pdu"] == "report" || message["vars"].as_array().is_none_or(Vec::is_empty)).then_some(0)
}

impl RequestHandler for SnmpPlayer {
    /// A datagram, and its version if that was not recorded.
    type Request = (SnmpDatagram, Option<Version>);

    fn decode(&self, input: IncomingBytes<'_>) -> DecodedRequest<Self::Request> {
        let message = Message::parse(input.bytes).ok();
        let version = message.as_ref().map(Message::version);
        let other_version = version.filter(|version| !self.agent.config().versions.contains(version));
        let adapted = self.takes_any_community.then(|| with_community_of(&self.agent, input.bytes)).flatten();
        let datagram = decode_datagram(adapted.as_ref().unwrap_or(&self.agent), input);
        // One recording does not say which objects report power, so any read may.
        let op = if let AgentOutcome::Request(request) = &datagram.received {
            let matches = |index: usize| self.script.exchanges[index].matches_request(&request.pdu);
            self.playback.expected_kind(&matches).unwrap_or(op(&request.pdu))
        } else {
            RequestKind::Session
        };
        DecodedRequest::complete((datagram, other_version), op)
    }

    fn answer(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        (datagram, other_version): Self::Request,
        context: &mut FaceContext<'_>,
    ) -> AddressedReplies {
        if let Some(version) = other_version {
            self.note_version(now, version, context);
        }
        to(peer, self.receive(now, datagram, context))
    }
}

impl Face for SnmpPlayer {
    fn listener(&self, _credentials: &Credentials) -> TrafficListener {
        listener(self.agent.config())
    }

    fn divergences(&self) -> &[ReplayDivergence] {
        self.playback.divergences()
    }

    fn replay_outcome(&self) -> Option<ReplayOutcome> {
        self.playback.outcome()
    }
}

impl SnmpPlayer {
    fn new(source: ReplaySource<'_>, credentials: &Credentials, random: RandomSource<'_>) -> Self {
        let script = SnmpScript::from_transcript(source.transcript);
        let password = || Secret::from(credentials.password.as_str());
        // Where the recording has no details, use what most devices have.
        let user = |name: &str, auth: Option<AuthProtocol>, privacy: Option<PrivProtocol>| {
            let auth = auth.unwrap_or(AuthProtocol::Sha1);
            let privacy = privacy.unwrap_or(PrivProtocol::Aes128);
            let privacy_password = source.login.privacy_password.clone().unwrap_or_else(password);
            User::new(name, Some((auth, password())), Some((privacy, privacy_password)))
        };
        let mut users: Vec<User> = script
            .users
            .iter()
            .map(|recorded| user(&recorded.name, recorded.auth, recorded.privacy))
            .collect();
        if !users.iter().any(|user| user.name() == credentials.user) {
            let (auth, privacy) =
                script.users.first().map_or((None, None), |first| (first.auth, first.privacy));
            users.push(user(&credentials.user, auth, privacy));
        }
        let mut versions = script.versions.clone();
        if versions.is_empty() {
            versions = vec![Version::V1, Version::V2c, Version::V3];
        }
        // RFC 3411 §5, snmpEngineID: an enterprise's own format, here net-snmp's "random" one without the enterprise.
        let mut engine_id = vec![0x80, 0, 0, 0, 0x80, 0, 0, 0, 0, 0, 0, 0, 0];
        if let Some(tail) = engine_id.get_mut(5..) {
            random(tail);
        }
        let mut communities = vec![password()];
        if CallTemplate::lacks_password(&source.transcript.header) {
            // An agent that is given no community has a usual one built in.
            communities.extend(["private", "public"].map(Secret::from));
        }
        communities.extend(source.login.secrets.iter().cloned());
        let config = Config { versions, communities, users, engine_id, max_size: ANSWER_BYTES_MAX };
        let agent = Agent::new(Arc::new(config));
        let takes_any_community = source.login.takes_any_password;
        Self { script, agent, takes_any_community, last: None, playback: Playback::new(timeline(source)) }
    }

    /// Notes another version once. It gets no answer, so the client will try again.
    fn note_version(&mut self, now: Duration, version: Version, context: &mut FaceContext<'_>) {
        let kind = DivergenceKind::OtherVersion;
        if self.playback.divergences().iter().any(|known| known.kind == kind) {
            return;
        }

        let recorded: Vec<&str> = self.script.versions.iter().map(|version| version.name()).collect();
        let line = self.playback.expected(kind).map_or(1, |(line, _)| line);
        let expected = format!("SNMP version {}", recorded.join(" or "));
        self.playback.note(now, kind, Some((line, expected)), format!("SNMP version {version}"), context);
    }

    fn receive(
        &mut self,
        now: Duration,
        datagram: SnmpDatagram,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let request = match datagram.commit(&mut self.agent, context) {
            AgentOutcome::Nothing(_) => return Vec::new(),
            AgentOutcome::Reply(bytes) => {
                return vec![FaceReply::new(bytes, self.playback.handshake(), RequestKind::Session)];
            }
            AgentOutcome::Request(request) => request,
        };
        let asked = &request.pdu;
        let (played, answer) = self.recorded_answer(now, asked, context);
        let logged = answer
            .as_ref()
            .map(|(pdu, _)| LoggedAnswer::new(RequestOutcome::from_success(pdu.error.is_ok()), text(pdu)));
        // SNMP has no sessions, but requests outside any session would not be counted.
        match &played {
            Some(played) => played.log(now, 1, text(asked), logged, context),
            None if self.playback.is_draft() => {}
            None => context.log_request(now, 1, (op(asked), text(asked)), logged, &[]),
        }

        let Some((pdu, delay)) = answer else { return Vec::new() };
        let bytes = self.agent.respond(now, &request.ticket, &pdu, context.random);
        vec![match played {
            Some(played) => played.reply(bytes, delay),
            None => FaceReply::new(bytes, delay, op(asked)),
        }]
    }

    /// Plays a request if it was recorded, and returns its answer if it has one.
    fn recorded_answer(
        &mut self,
        now: Duration,
        request: &Pdu,
        context: &mut FaceContext<'_>,
    ) -> (Option<PlayedRequest>, Option<(Pdu, Duration)>) {
        let matches: Matcher<'_> = &|index| self.script.exchanges[index].matches_request(request);
        let played = match self.last {
            // The same id means a retransmission, even if the recording has the same request once more.
            Some((id, last)) if id == request.request_id && matches(last) && !self.playback.is_draft() => {
                Some(PlayedRequest::as_recorded(last, op(request)))
            }
            _ => self.playback.follow(now, matches, context),
        };
        let Some(played) = played else {
            let is_named = |_| matches!(request.kind, PduKind::Get | PduKind::Set);
            if let Some(index) = self.playback.find_similar(now, &content(request), &is_named, context) {
                return (Some(self.playback.play(now, index, context)), self.borrowed_answer(index, request));
            }

            let name = if self.playback.is_draft() { content(request) } else { text(request) };
            let stray = StrayRequest { name, content: "", is_command: request.kind == PduKind::Set };
            self.playback.refuse(now, stray, matches, context);
            return (None, Some((request.refusal(ErrorStatus::GEN_ERR, 1), Duration::ZERO)));
        };

        self.last = Some((request.request_id, played.index));
        let answer = match &played.interruption {
            Some(Interruption::HangUp) => None,
            Some(Interruption::Error(name)) => Some((failure(request, name), Duration::ZERO)),
            None => {
                let index = played.false_state.map_or(played.index, FalseState::base);
                let mut answer = self.script.exchanges[index].answer.clone();
                if let Some((pdu, _)) = &mut answer {
                    pdu.request_id = request.request_id;
                    played.false_state.inspect(|state| self.falsify(pdu, *state));
                }
                answer
            }
        };
        (Some(played), answer)
    }

    /// Puts a false state into the values that differ between on and off.
    fn falsify(&self, answer: &mut Pdu, state: FalseState) {
        for (at, binding) in answer.bindings.iter_mut().enumerate() {
            let recorded =
                |index: usize| Some(&self.script.exchanges[index].answer.as_ref()?.0.bindings.get(at)?.value);
            let number = state.number(|index| match recorded(index)? {
                Value::Integer(number) => Some(*number),
                Value::Gauge32(number) => Some((*number).into()),
                _ => None,
            });
            match &mut binding.value {
                Value::Integer(value) => *value = number.unwrap_or(*value),
                Value::Gauge32(value) => *value = number.and_then(|it| it.try_into().ok()).unwrap_or(*value),
                Value::OctetString(value) => {
                    *value = state.bytes(|index| match recorded(index) {
                        Some(Value::OctetString(bytes)) => bytes.clone(),
                        _ => Vec::new(),
                    });
                }
                _ => {}
            }
        }
    }

    /// Returns the recorded values of one request as those of the objects of another.
    fn borrowed_answer(&self, index: usize, request: &Pdu) -> Option<(Pdu, Duration)> {
        let (recorded, delay) = self.script.exchanges[index].answer.as_ref()?;
        let mut answer = Pdu { request_id: request.request_id, ..recorded.clone() };
        for (binding, asked) in answer.bindings.iter_mut().zip(&request.bindings) {
            binding.object.clone_from(&asked.object);
            if request.kind == PduKind::Set {
                binding.value.clone_from(&asked.value);
            }
        }
        Some((answer, *delay))
    }
}

/// Returns the answer with the error of this name. An exception becomes noSuchName, which all versions have.
fn failure(request: &Pdu, name: &str) -> Pdu {
    match SnmpFailure::by_name(name) {
        Some(SnmpFailure::Error(status)) => request.refusal(status, 1),
        _ => request.refusal(ErrorStatus::NO_SUCH_NAME, 1),
    }
}

fn op(pdu: &Pdu) -> RequestKind {
    match pdu.kind {
        PduKind::Set => RequestKind::Control,
        PduKind::Get | PduKind::GetNext | PduKind::GetBulk => RequestKind::Status,
        _ => RequestKind::Other,
    }
}

/// Formats a PDU for the log, with its type and its objects.
fn text(pdu: &Pdu) -> String {
    let objects: Vec<String> = pdu.bindings.iter().map(|binding| binding.object.to_string()).collect();
    format!("{} {}", pdu.kind.name(), objects.join(" "))
}

/// Like [`text`], with the values of a Set.
fn content(pdu: &Pdu) -> String {
    if pdu.kind != PduKind::Set {
        return text(pdu);
    }
    let bindings = pdu.bindings.iter().map(|it| format!("{} = {}", it.object, whole_value(&it.value)));
    format!("{} {}", pdu.kind.name(), Vec::from_iter(bindings).join(", "))
}

/// A plug may stand anywhere in a long text, so none is shortened.
fn whole_value(value: &Value) -> String {
    match value {
        Value::OctetString(bytes) => match std::str::from_utf8(bytes) {
            Ok(text) if !text.contains(char::is_control) => text.to_owned(),
            _ => Vec::from_iter(bytes.iter().map(|byte| format!("0x{byte:02x}"))).join(" "),
        },
        other => describe_value(other),
    }
}

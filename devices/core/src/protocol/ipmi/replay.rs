//! Strict replay of IPMI.
//!
//! Sessions are opened afresh with the lab's credentials, and each request in them is compared with the
//! recording, whatever its session was there. One that deviates is answered with completion code 0xFF.

pub mod script;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::Transcript;
use fencelab_wire::Secret;
use fencelab_wire::ipmi::NetFn;
use fencelab_wire::ipmi::bridge::{BridgedRequest, innermost};
use fencelab_wire::ipmi::command::number;
use fencelab_wire::ipmi::server::{Config, Received, Server, User};
use fencelab_wire::ipmi::{
    AuthType, CompletionCode, LanBody, LanMessage, Privilege, Request, Response, rmcp, rmcpplus, session,
};
use serde_json::Value;

use crate::credentials::Credentials;
use crate::face::{
    AddressedReplies, DecodedRequest, Face, FaceContext, FaceReply, IncomingBytes, LoggedAnswer,
    RequestHandler, RequestOutcome, TrafficListener, to,
};
use crate::fault::RequestKind;
use crate::plant::Power;
use crate::protocol::ipmi::bmc::{listener, op, request_text, response_text};
use crate::protocol::ipmi::commands::{CommandId, needed_privilege};
use crate::protocol::ipmi::datagram::{IpmiDatagram, LoginStep};
use crate::replay::handshake;
use crate::replay::playback::{FalseState, Interruption, Matcher, Playback, PlayedRequest, StrayRequest};
use crate::replay::request::{Purpose, RecordedRequest};
use crate::replay::table::ReplaySource;
use crate::replay::{ReplayDivergence, ReplayOutcome, ReplaySupport, Timeline};
use crate::spec::FaceTransport;
use script::{IpmiExchange, IpmiRecording, IpmiScript};

/// The number of sessions that may be open at a time.
const SESSION_LIMIT: usize = 64;

/// The endpoint that replays an IPMI transcript.
#[derive(Debug)]
pub(crate) struct IpmiPlayer {
    steps: Vec<IpmiStep>,
    /// The exchanges outside any session.
    outside: Vec<IpmiExchange>,
    server: Server,
    /// The session and the sequence number of the last request, and the step that has answered it.
    last: Option<((u32, u8), usize)>,
    playback: Playback,
}

/// The replay functions for IPMI.
pub(crate) const REPLAYED: ReplaySupport = ReplaySupport {
    names: &["ipmi"],
    port: |_| 623,
    client: |_| "ipmitool -I lanplus -H {host} -p {port} -U {user} -P {password} chassis power status",
    transport: |_| FaceTransport::Udp,
    has_table: false,
    has_errors: true,
    timeline,
    plugs_at_start: |transcript| vec![("system".to_owned(), power_at_start(transcript))],
    player: |source, credentials, random| Box::new(IpmiPlayer::new(source, credentials, random)),
};

/// Returns the initial power, as far as the first recorded status shows it.
fn power_at_start(transcript: &Transcript) -> Power {
    let script = IpmiScript::from_transcript(transcript);
    let all = script.sessions.iter().flat_map(|session| &session.exchanges);
    all.filter_map(shown_power).next().unwrap_or(Power::On)
}

impl RequestHandler for IpmiPlayer {
    /// A datagram, and the replies to it if it was recorded outside any session.
    type Request = (IpmiDatagram, Option<Vec<FaceReply>>);

    fn decode(&self, input: IncomingBytes<'_>) -> DecodedRequest<Self::Request> {
        let bytes = input.bytes;
        let DecodedRequest { request, op, .. } = IpmiDatagram::decode(&self.server, input);
        let is_in_session = matches!(request.draft.received, Received::Command { session: 1.., .. });
        let recorded = if is_in_session { None } else { self.answer_sessionless(bytes) };
        let op = match &request.draft.received {
            // Only the recordings of a draft show what a command outside the standard does.
            Received::Command { request, .. } if op == RequestKind::Other => {
                self.playback.expected_kind(&|index| self.steps[index].is_asked_by(request)).unwrap_or(op)
            }
            _ => op,
        };
        DecodedRequest::complete((request, recorded), op)
    }

    fn answer(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        (datagram, recorded): Self::Request,
        context: &mut FaceContext<'_>,
    ) -> AddressedReplies {
        let replies = match recorded {
            Some(replies) => replies,
            None => self.receive(now, datagram, context),
        };
        to(peer, replies)
    }
}

impl Face for IpmiPlayer {
    fn listener(&self, credentials: &Credentials) -> TrafficListener {
        listener(credentials)
    }

    fn sessions(&self) -> usize {
        self.server.sessions()
    }

    fn divergences(&self) -> &[ReplayDivergence] {
        self.playback.divergences()
    }

    fn replay_outcome(&self) -> Option<ReplayOutcome> {
        self.playback.outcome()
    }
}

/// A part of a recording that a client can ask for.
#[derive(Debug)]
enum IpmiStep {
    /// A login that was refused with this code.
    Refusal(u8),
    Exchange(IpmiExchange),
}

impl IpmiStep {
    fn exchange(&self) -> Option<&IpmiExchange> {
        if let Self::Exchange(exchange) = self { Some(exchange) } else { None }
    }

    fn is_asked_by(&self, request: &Request) -> bool {
        self.exchange().is_some_and(|exchange| exchange.matches_request(request))
    }
}

fn steps(sessions: Vec<IpmiRecording>) -> Vec<IpmiStep> {
    let mut steps = Vec::new();
    for session in sessions {
        match session.refused {
            Some(code) => steps.push(IpmiStep::Refusal(code)),
            None => steps.extend(session.exchanges.into_iter().map(IpmiStep::Exchange)),
        }
    }
    steps
}

fn timeline(source: ReplaySource<'_>) -> Timeline {
    let transcript = source.transcript;
    let mut requests: Vec<RecordedRequest> = Vec::new();
    for step in steps(IpmiScript::from_transcript(transcript).sessions) {
        requests.push(match step.exchange() {
            Some(exchange) => recorded_request(exchange),
            None => RecordedRequest {
                line: requests.last().map_or(1, |last| last.line),
                purpose: Purpose::Login,
                name: "a login".to_owned(),
                ..RecordedRequest::default()
            },
        });
    }

    // If no command of the standard switches, a command of the vendor does. The recordings show which.
    if source.follows_plug && requests.iter().all(|request| request.purpose != Purpose::Command) {
        for request in requests.iter_mut().filter(|request| request.purpose == Purpose::Unrelated) {
            request.purpose = Purpose::Unknown;
        }
    }
    Timeline::new(source, requests, handshake::step_time(transcript, login_step))
}

fn recorded_request(exchange: &IpmiExchange) -> RecordedRequest {
    let answer = exchange.carried.as_ref().or(exchange.answer.as_ref());
    RecordedRequest {
        line: exchange.line,
        at: exchange.at,
        took: answer.map(|(_, delay)| *delay),
        purpose: purpose(&exchange.request),
        name: request_text(&exchange.request),
        content: content(&exchange.request),
        answer: answer.filter(|(it, _)| it.completion.is_ok()).map(|(it, _)| response_text(it)),
        shows: shown_power(exchange),
        command: match op::request_kind(&exchange.request) {
            RequestKind::Command(command) => Some(command),
            _ => None,
        },
        target: controllers(&exchange.request),
        ..RecordedRequest::default()
    }
}

/// Returns whether the client of a recording has asked for the power of a controller behind the BMC, or switched it.
#[must_use]
pub fn is_bridged(transcript: &Transcript) -> bool {
    let script = IpmiScript::from_transcript(transcript);
    let mut requests = script.sessions.iter().flat_map(|session| &session.exchanges).map(|it| &it.request);
    requests.any(|request| purpose(request) != Purpose::Unrelated && controllers(request).is_some())
}

/// Returns the channels and the addresses of the controllers to which a request is passed on, if there are any.
fn controllers(request: &Request) -> Option<String> {
    let BridgedRequest { channel, message, .. } = script::enclosed_request(request)?;
    let own = format!("{channel:?} {:#04x}", message.rs_addr);
    let LanBody::Request(carried) = &message.body else { return Some(own) };
    Some(controllers(carried).map_or(own.clone(), |further| format!("{own} {further}")))
}

/// Returns a request without the sequence numbers of its enclosed messages, which the client chooses.
fn content(request: &Request) -> String {
    let carried = innermost(request);
    let text = request_text(carried.as_ref().map_or(request, |(carried, _)| carried));
    controllers(request).map_or(text.clone(), |route| format!("send-message to {route}: {text}"))
}

fn purpose(request: &Request) -> Purpose {
    match op::request_kind(request) {
        RequestKind::Status => Purpose::Read,
        RequestKind::Control | RequestKind::Command(_) => Purpose::Command,
        RequestKind::Other if op::is_setting(request) => Purpose::Unknown,
        RequestKind::Session | RequestKind::Other => Purpose::Unrelated,
    }
}

/// Returns whether a request switches a plug, or sets something else such as the boot device.
#[must_use]
pub fn is_write(request: &Request) -> bool {
    purpose(request).is_fixed()
}

/// Numbers the steps that open and close a session (IPMI 2.0, 13.15 and table G-1).
fn login_step(message: &Value) -> Option<u64> {
    match message["payload"].as_str() {
        Some("open-session-request" | "open-session-response") => Some(0),
        Some("rakp-1" | "rakp-2") => Some(1),
        Some("rakp-3" | "rakp-4") => Some(2),
        _ if matches!(message["netfn"].as_u64(), Some(6 | 7)) => {
            message["cmd"].as_u64().filter(|command| (0x39..=0x3c).contains(command))
        }
        _ => None,
    }
}

impl IpmiPlayer {
    fn new(source: ReplaySource<'_>, credentials: &Credentials, random: &mut dyn FnMut(&mut [u8])) -> Self {
        let script = IpmiScript::from_transcript(source.transcript);
        let mut names = vec![credentials.user.clone()];
        names.extend(script.users.iter().filter(|name| **name != credentials.user).cloned());
        let user = |name| User {
            name,
            password: Secret::from(credentials.password.as_str()),
            privilege: Privilege::Administrator,
            enabled: true,
        };
        let mut guid = [0; 16];
        random(&mut guid);
        let config = Config {
            users: names.into_iter().map(user).collect(),
            kg: credentials.kg.as_deref().map(Secret::from),
            guid,
            auth_types: vec![AuthType::None, AuthType::Md5, AuthType::Password],
            cipher_suites: vec![0, 1, 2, 3, 6, 7, 8, 15, 16, 17],
            session_limit: SESSION_LIMIT,
            half_open_limit: SESSION_LIMIT,
            ..Config::default()
        };
        let server = Server::new(Arc::new(config));
        Self {
            steps: steps(script.sessions),
            outside: script.outside,
            server,
            last: None,
            playback: Playback::new(timeline(source)),
        }
    }

    fn receive(
        &mut self,
        now: Duration,
        datagram: IpmiDatagram,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let upcoming = self.playback.upcoming();
        // If the next recorded session was refused, this login is refused with the same code.
        if let Some(LoginStep::Opening(opening)) = &datagram.login
            && let Some(&IpmiStep::Refusal(code)) = self.steps.get(upcoming)
        {
            self.playback.follow(now, &|index| index == upcoming, context);
            let Some(bytes) = opening.refusal(Some(code)) else { return Vec::new() };
            return vec![FaceReply::new(bytes, self.playback.handshake(), RequestKind::Session)];
        }
        match datagram.draft.commit(&mut self.server, context) {
            Received::Nothing => Vec::new(),
            Received::Reply(bytes) => {
                vec![FaceReply::new(bytes, self.playback.handshake(), RequestKind::Session)]
            }
            Received::Command { ticket, request, session, privilege } => {
                let lacks_privilege = session != 0 && self.lacks_privilege(&request, privilege);
                let (played, answer) = if lacks_privilege {
                    (None, refusal(&request, CompletionCode::INSUFFICIENT_PRIVILEGE))
                } else {
                    self.recorded_answer(now, (session, ticket.sequence()), &request, context)
                };
                let logged = answer.first().map(|(response, _)| {
                    LoggedAnswer::new(
                        RequestOutcome::from_success(response.completion.is_ok()),
                        response_text(response),
                    )
                });
                let (kind, text) = (op::request_kind(&request), request_text(&request));
                match &played {
                    Some(played) => played.log(now, session, text, logged, context),
                    None if self.playback.is_draft() && !lacks_privilege => {}
                    None => context.log_request(now, session, (kind, text), logged, &[]),
                }
                // The answer of a controller behind the BMC comes second.
                let carried = BridgedRequest::parse(&request.data)
                    .ok()
                    .map(|carried| ticket.for_bridged(&carried.message));
                let tickets = std::iter::once(ticket).chain(carried);
                let mut replies = Vec::new();
                for (ticket, (response, delay)) in tickets.zip(answer) {
                    let bytes = self.server.respond(ticket, &response, context.random);
                    if !bytes.is_empty() {
                        replies.push(FaceReply::new(bytes, delay, kind));
                    }
                }
                if let (Some(played), Some(last)) = (&played, replies.last_mut()) {
                    *last = played.reply(std::mem::take(&mut last.bytes), last.delay);
                }
                if played.is_some_and(|played| played.ends_sessions) {
                    self.server.forget_sessions();
                }
                replies
            }
        }
    }

    /// Answers a request outside any session. Returns `Some` if the request was recorded, with its answer if
    /// it had one.
    fn answer_sessionless(&self, datagram: &[u8]) -> Option<Vec<FaceReply>> {
        let body = rmcp::ipmi(datagram)?;
        let (message, is_rmcp_plus) = match rmcpplus::RmcpPlusPacket::parse(body) {
            Some(packet) if packet.id == 0 && packet.kind == rmcpplus::PayloadType::Ipmi => {
                (LanMessage::parse(packet.payload).ok()?, true)
            }
            Some(_) => return None,
            None => {
                let packet = session::V15Packet::parse(body)?;
                if packet.id != 0 {
                    return None;
                }
                (LanMessage::parse(packet.payload).ok()?, false)
            }
        };
        let LanBody::Request(request) = &message.body else { return None };
        // A challenge is valid once, and belongs to a login that is made afresh.
        let id = CommandId { netfn: request.netfn.0, cmd: request.command };
        if id == CommandId::from_netfn(NetFn::APP, number::GET_SESSION_CHALLENGE) {
            return None;
        }
        let recorded = self.outside.iter().find(|exchange| exchange.matches_request(request))?;
        let Some((response, delay)) = &recorded.answer else { return Some(Vec::new()) };
        let bytes = message.reply(response.clone()).emit();
        let bytes = if is_rmcp_plus {
            rmcpplus::RmcpPlusPacket::sessionless(rmcpplus::PayloadType::Ipmi, &bytes).emit()
        } else {
            session::V15Packet::sessionless(&bytes).emit()
        };
        Some(vec![FaceReply::new(bytes, *delay, RequestKind::Session)])
    }

    /// Returns whether the standard refuses a command to this session, although the recorded one had the right to it.
    fn lacks_privilege(&self, request: &Request, granted: Privilege) -> bool {
        let needed = needed_privilege(CommandId { netfn: request.netfn.0, cmd: request.command });
        let mut recorded =
            self.steps.iter().filter_map(IpmiStep::exchange).filter(|it| it.matches_request(request));
        u8::from(granted) < u8::from(needed)
            && recorded.any(|it| it.answer.as_ref().is_some_and(|(response, _)| response.completion.is_ok()))
    }

    /// Plays a request in a session if it was recorded. Returns its answers: the BMC's, and that of a controller behind it.
    fn recorded_answer(
        &mut self,
        now: Duration,
        (session, sequence): (u32, u8),
        request: &Request,
        context: &mut FaceContext<'_>,
    ) -> (Option<PlayedRequest>, Vec<(Response, Duration)>) {
        let matches: Matcher<'_> = &|index| session != 0 && self.steps[index].is_asked_by(request);
        let played = match self.last {
            // It is sent again, because the answer was late or was lost.
            Some((id, last)) if id == (session, sequence) && matches(last) && !self.playback.is_draft() => {
                Some(PlayedRequest::as_recorded(last, op::request_kind(request)))
            }
            _ => self.playback.follow(now, matches, context).or_else(|| {
                let is_bridged = |index: usize| {
                    self.steps[index].exchange().is_some_and(|it| controllers(&it.request).is_some())
                };
                let index = self.playback.find_similar(now, &content(request), &is_bridged, context)?;
                Some(self.playback.play(now, index, context))
            }),
        };
        self.last = played.as_ref().map(|played| ((session, sequence), played.index));

        let Some(played) = played else {
            let is_command = purpose(request) == Purpose::Command;
            let stray = StrayRequest { name: request_text(request), content: "", is_command };
            self.playback.refuse(now, stray, matches, context);
            return (None, refusal(request, CompletionCode::UNSPECIFIED));
        };
        let answered = played.false_state.map_or(played.index, FalseState::base);
        let mut answers: Vec<(Response, Duration)> =
            match (&played.interruption, self.steps[answered].exchange()) {
                (Some(Interruption::Error(name)), _) => {
                    let named = CompletionCode::NAMED.iter().find(|(known, _)| known == name);
                    refusal(request, named.map_or(CompletionCode::UNSPECIFIED, |(_, code)| *code))
                }
                (None, Some(exchange)) => exchange.answer.iter().chain(&exchange.carried).cloned().collect(),
                (Some(Interruption::HangUp), _) | (None, None) => Vec::new(),
            };
        if let (Some(state), Some((response, _))) = (played.false_state, answers.last_mut()) {
            let recorded = |index: usize| {
                let exchange = self.steps[index].exchange()?;
                Some(exchange.carried.as_ref().or(exchange.answer.as_ref())?.0.data.clone())
            };
            response.data = state.bytes(|index| recorded(index).unwrap_or_default());
        }
        (Some(played), answers)
    }
}

fn refusal(request: &Request, code: CompletionCode) -> Vec<(Response, Duration)> {
    vec![(request.answer(code, Vec::new()), Duration::ZERO)]
}

/// Returns the power that a recorded chassis status shows.
fn shown_power(exchange: &IpmiExchange) -> Option<Power> {
    let carried = innermost(&exchange.request);
    let request = carried.as_ref().map_or(&exchange.request, |(carried, _)| carried);
    let id = CommandId { netfn: request.netfn.0, cmd: request.command };
    if id != CommandId::CHASSIS_STATUS {
        return None;
    }
    let (response, _) = exchange.carried.as_ref().or(exchange.answer.as_ref())?;
    if !response.completion.is_ok() {
        return None;
    }
    let on = response.data.first()? & 1 == 1;
    Some(if on { Power::On } else { Power::Off })
}

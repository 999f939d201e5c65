//! The running endpoint of an SNMP agent. The codec crate handles security, and this module answers for the
//! objects.

mod alter;
mod engine;
mod job;
mod read;
mod restructure;
pub(super) mod text;
mod write;

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::snmp::agent::{AcceptedRequest, Agent, AgentOutcome, Config, Principal};
use fencelab_wire::snmp::tap::{SnmpCredential, Tap};
use fencelab_wire::snmp::{Distortion, ErrorStatus, Message, Pdu, PduKind, Value, Version};

use crate::credentials::{Credentials, SharedAddress};
use crate::face::exchange::RequestProgress;
use crate::face::{
    AddressedReplies, DecodedRequest, Face, FaceContext, FaceReply, IncomingBytes, LoggedAnswer,
    RandomSource, RequestHandler, RequestOutcome, SessionDraft, TrafficListener, to,
};
use crate::fault::{AnswerFault, Fault, FaultEffect, RequestKind};
use crate::origin::AnswerOrigin;
use crate::plant::Plant;
use crate::protocol::snmp::described::SnmpFace;
use crate::protocol::snmp::described::{AccessRights, SnmpFailure};
use crate::protocol::snmp::faults::FAULTS;
use crate::protocol::snmp::job::SnmpStep;
use crate::replay::ReplayOutcome;
use crate::replay::job::JobProgress;
use crate::rule::ResetKind;
use read::AnswerBinding;

/// A running SNMP agent.
#[derive(Debug)]
pub(crate) struct SnmpAgent {
    spec: Arc<SnmpFace>,
    agent: Agent,
    /// The values that were written, by row of the table.
    written: HashMap<usize, Value>,
    /// The only v3 context that it answers, or empty for any.
    context: Vec<u8>,
    /// The time from which sysUpTime counts.
    started: Duration,
    job: Option<JobProgress<SnmpStep>>,
}

impl RequestHandler for SnmpAgent {
    type Request = (SnmpDatagram, RequestKind);

    fn decode(&self, input: IncomingBytes<'_>) -> DecodedRequest<Self::Request> {
        let IncomingBytes { bytes, plant, .. } = input;
        let adapted = self.spec.takes_any_community.then(|| with_community_of(&self.agent, bytes)).flatten();
        let datagram = decode_datagram(adapted.as_ref().unwrap_or(&self.agent), input);
        let op = match &datagram.received {
            AgentOutcome::Request(request) => self.op(&request.pdu, plant),
            // The security layer does not show the version of a message that it has not let in.
            _ if Message::parse(bytes).is_ok_and(|message| message.version() == Version::V3) => {
                RequestKind::Session
            }
            _ => RequestKind::Other,
        };
        DecodedRequest::complete((datagram, op), op)
    }

    fn answer(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        (datagram, op): Self::Request,
        context: &mut FaceContext<'_>,
    ) -> AddressedReplies {
        to(peer, self.receive(now, datagram, op, context))
    }
}

impl Face for SnmpAgent {
    fn listener(&self, _credentials: &Credentials) -> TrafficListener {
        listener(self.agent.config())
    }

    fn answer_only_to(&mut self, address: &SharedAddress, credentials: &Credentials) {
        self.adopt_address(address, credentials);
    }

    fn find_context(&self, now: Duration, random: RandomSource<'_>, bytes: &[u8]) -> Option<Vec<u8>> {
        match self.agent.clone().receive(now, random, bytes) {
            AgentOutcome::Request(request) => Some(request.context),
            _ => None,
        }
    }

    fn replay_outcome(&self) -> Option<ReplayOutcome> {
        self.job.as_ref().map(JobProgress::outcome)
    }

    fn engine_id(&self) -> Option<Vec<u8>> {
        Some(self.agent.config().engine_id.clone())
    }
}

/// A datagram that the security layer has read.
pub(super) type SnmpDatagram = SessionDraft<Agent, AgentOutcome>;

/// Decodes a datagram, for a described agent and for a replayed one.
pub(super) fn decode_datagram(agent: &Agent, input: IncomingBytes<'_>) -> SnmpDatagram {
    SessionDraft::new(agent, input.random, |agent, random| agent.receive(input.now, random, input.bytes))
}

/// Returns an agent that knows only the community of a datagram, if that is a new one.
pub(super) fn with_community_of(agent: &Agent, datagram: &[u8]) -> Option<Agent> {
    let Ok(Message::Community { community, .. }) = Message::parse(datagram) else { return None };
    let config = agent.config();
    (!config.communities.contains(&community))
        .then(|| Agent::new(Arc::new(Config { communities: vec![community], ..config.clone() })))
}

/// Returns a listener that knows the communities and users of this configuration.
pub(crate) fn listener(config: &Config) -> TrafficListener {
    let communities = config.communities.iter().cloned().map(SnmpCredential::Community);
    let users = config.users.iter().cloned().map(SnmpCredential::User);
    TrafficListener::Datagrams(Box::new(Tap::new(communities.chain(users).collect())))
}

/// The answer to an SNMP request, and its effects.
struct SnmpOutcome {
    /// The response, or `None` if nothing is sent.
    response: Option<Pdu>,
    distortion: Option<Distortion>,
    progress: RequestProgress,
}

/// The access rights and the SNMP version of a request's sender.
#[derive(Clone, Copy)]
struct SnmpRequester<'a> {
    access: &'a AccessRights,
    version: Version,
    /// The sorted indexes of the instances that a fault has taken out of the table.
    missing: &'a [usize],
}

impl SnmpAgent {
    pub(crate) fn new(spec: &Arc<SnmpFace>, credentials: &Credentials, random: RandomSource<'_>) -> Self {
        let mut seed = [0; 8];
        random(&mut seed);
        let engine_id =
            spec.engine_id.clone().unwrap_or_else(|| engine::generate_engine_id(spec.enterprise, seed));
        Self {
            agent: Agent::new(Arc::new(engine::config(spec, credentials, engine_id, None))),
            spec: Arc::clone(spec),
            written: HashMap::new(),
            context: spec.context.as_bytes().to_vec(),
            started: Duration::ZERO,
            job: spec.job.as_ref().map(JobProgress::new),
        }
    }

    /// Adopts the engine, the context and the communities of this address.
    fn adopt_address(&mut self, address: &SharedAddress, credentials: &Credentials) {
        let engine_id = match address {
            SharedAddress::Community(_) => self.agent.config().engine_id.clone(),
            // One engine has several contexts (RFC 3411 §3.3.1).
            SharedAddress::Context { engine_id, name } => {
                self.context = name.as_bytes().to_vec();
                engine_id.clone()
            }
        };
        let suffix = match address {
            SharedAddress::Community(name) => Some(name.as_str()),
            SharedAddress::Context { .. } => None,
        };
        let mut config: Config = engine::config(&self.spec, credentials, engine_id, suffix);
        if matches!(address, SharedAddress::Context { .. }) {
            // v1 and v2c have no context, so they cannot select one of these devices.
            config.versions.retain(|version| *version == Version::V3);
        }
        self.agent = Agent::new(Arc::new(config));
    }

    fn receive(
        &mut self,
        now: Duration,
        datagram: SnmpDatagram,
        op: RequestKind,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let spec = Arc::clone(&self.spec);
        if !spec.rules.is_empty()
            && let Some(rule) =
                context.rules.find(now, &spec.rules, None, context.plant, |condition| condition.datagram)
        {
            self.forget(now, rule.resets, context);
            return Vec::new();
        }
        match datagram.commit(&mut self.agent, context) {
            AgentOutcome::Nothing(_) => Vec::new(),
            AgentOutcome::Reply(bytes) => self.report(now, bytes, context),
            AgentOutcome::Request(request) => self.request(now, &spec, *request, op, context),
        }
    }

    /// Sends a report of the security layer, such as the answer to discovery.
    fn report(&mut self, now: Duration, bytes: Vec<u8>, context: &mut FaceContext<'_>) -> Vec<FaceReply> {
        let mut progress = RequestProgress::new(now, RequestKind::Session);
        progress.begin(context);
        self.forget(now, progress.reset, context);
        // The fault `refuse` lets a client discover the engine, as a real agent does before it refuses a
        // login. Only `refuse@session` prevents the discovery too.
        let is_of_session = |fault: &Fault, effect: &FaultEffect| {
            matches!(effect, FaultEffect::RefuseLogin) && fault.scope.on == Some(RequestKind::Session)
        };
        let is_refused = context.faults.has(is_of_session) && progress.is_refused(context);
        if !progress.is_answered || is_refused {
            return Vec::new();
        }
        vec![FaceReply::new(bytes, Duration::ZERO, RequestKind::Session)]
    }

    /// Answers and logs a request that the security layer has accepted.
    fn request(
        &mut self,
        now: Duration,
        spec: &SnmpFace,
        request: AcceptedRequest,
        op: RequestKind,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let AcceptedRequest { ticket, pdu, principal, version, context: asked_context, max_size } = request;
        if version == Version::V3 && !self.context.is_empty() && asked_context != self.context {
            let bytes = self.agent.unknown_context(now, &ticket, context.random);
            let delay = Duration::ZERO;
            return bytes
                .into_iter()
                .map(|bytes| FaceReply::new(bytes, delay, RequestKind::Session))
                .collect();
        }

        let mut outcome =
            SnmpOutcome { response: None, distortion: None, progress: RequestProgress::new(now, op) };
        match access(spec, principal) {
            Some(access) => self.serve(
                spec,
                SnmpRequester { access, version, missing: &[] },
                &pdu,
                max_size,
                context,
                &mut outcome,
            ),
            // RFC 3413 §3.2: the security level is too low for any access.
            None => outcome.response = Some(pdu.refusal(ErrorStatus::AUTHORIZATION_ERROR, 0)),
        }

        let SnmpOutcome { response, distortion, progress } = outcome;
        let mut replies = Vec::new();
        if let Some(response) = &response {
            let bytes = self.agent.respond_with(now, &ticket, response, distortion, context.random);
            if !bytes.is_empty() {
                replies.push(FaceReply::new(bytes, progress.delay, op));
            }
        }
        let origin = context
            .draft
            .map_or(AnswerOrigin::Described, |draft| super::origin::of_answer(draft, spec, &pdu));
        let answer = response.map(|response| {
            LoggedAnswer::new(
                RequestOutcome::from_success(response.error.is_ok()),
                text::response(spec, &response),
            )
            .with_origin(origin)
        });
        progress.log(0, text::request(spec, &pdu), answer, context);
        self.forget(now, progress.reset, context);
        replies
    }

    /// Puts the answer to a request into `outcome`, with all that rules and faults make of it.
    fn serve(
        &mut self,
        spec: &SnmpFace,
        requester: SnmpRequester<'_>,
        pdu: &Pdu,
        max_size: usize,
        context: &mut FaceContext<'_>,
        outcome: &mut SnmpOutcome,
    ) {
        let progress = &mut outcome.progress;
        let now = progress.now;
        context.faults.note_content(|| format!("{:?} {:?}", pdu.kind, pdu.bindings).into_bytes());
        let is_carried_out = progress.begin(context);
        if !is_carried_out {
            return;
        }
        if progress.is_refused(context) {
            outcome.response = alter::refused(requester.version, pdu);
            return;
        }
        let faults = progress.answer_faults(&FAULTS, context);
        // An agent does not accept an Inform (RFC 3416 §4.2.7 applies to receivers of notifications).
        if !matches!(pdu.kind, PduKind::Get | PduKind::GetNext | PduKind::GetBulk | PduKind::Set) {
            return;
        }

        let with_body = AnswerFault::find_error_with_body(&faults).and_then(SnmpFailure::by_name);
        let bindings = match (AnswerFault::find_error(&faults).and_then(SnmpFailure::by_name), with_body) {
            (Some(failure), _) => Some(echo_bindings(pdu, |_| Err(failure))),
            // With `error-with-body`, a Set gets its usual answer, but nothing is written.
            (None, Some(_)) if pdu.kind == PduKind::Set => {
                Some(echo_bindings(pdu, |value| Ok(value.clone())))
            }
            (None, _) => self.answer_bindings(spec, requester, pdu, max_size, context, progress),
        };
        let Some(mut bindings) = bindings else { return };
        for fault in &faults {
            self.change(fault, spec, now, context.plant, &mut bindings, outcome);
        }
        let mut response = alter::respond(requester.version, pdu, bindings);
        if let Some(failure) = with_body {
            alter::set_error(requester.version, failure, &mut response);
        }
        if faults.contains(&AnswerFault::OtherId) {
            response.request_id = response.request_id.wrapping_add(1);
        }
        outcome.response = outcome.progress.is_answered.then_some(response);
    }

    /// Applies a reset, if there is one. SNMP has no sessions, so the engine restarts instead.
    fn forget(&mut self, now: Duration, reset: Option<ResetKind>, context: &mut FaceContext<'_>) {
        context.reset(now, reset);
        match reset {
            None => {}
            Some(ResetKind::Sessions) => self.agent.reboot(now),
            Some(ResetKind::Bmc(time)) => {
                self.started = now.saturating_add(time);
                self.agent.reboot(self.started);
            }
        }
    }

    /// Returns the current value of a row.
    fn value(&self, now: Duration, row: usize, plant: &Plant) -> Option<Value> {
        read::value(&self.spec, &self.written, self.started, now, row, plant)
    }
}

/// Returns the bindings of a request, with `value` applied to each value.
fn echo_bindings(pdu: &Pdu, value: impl Fn(&Value) -> Result<Value, SnmpFailure>) -> Vec<AnswerBinding> {
    let requested = pdu.bindings.iter();
    requested
        .map(|binding| AnswerBinding {
            object: binding.object.clone(),
            row: None,
            value: value(&binding.value),
        })
        .collect()
}

/// Returns the rights of this principal, or `None` if it has none at this level.
fn access(spec: &SnmpFace, principal: Principal) -> Option<&AccessRights> {
    match principal {
        Principal::Community(index) => spec.communities.get(index).map(|community| &community.access),
        Principal::User(index, level) => {
            spec.users.get(index).filter(|user| level >= user.level).map(|user| &user.access)
        }
    }
}

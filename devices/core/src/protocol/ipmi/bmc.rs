//! The running endpoint of a BMC. The codec crate handles the sessions, and this module answers the commands.

mod app;
pub(super) mod boot_options;
mod builtin;
mod chassis;
mod configuration;
pub(crate) mod inventory;
mod job;
mod nodes;
pub(crate) mod op;
pub(crate) mod opening;
mod origin;
pub(crate) mod rakp;
mod rules;
mod storage;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_base::hex;
use fencelab_wire::Secret;
use fencelab_wire::ipmi::bridge::BridgedRequest;
use fencelab_wire::ipmi::command::number;
use fencelab_wire::ipmi::server::{Config, Received, Server, User};
use fencelab_wire::ipmi::tap::{IpmiCredential, Tap, redacted_data};
use fencelab_wire::ipmi::{
    AuthType, CompletionCode, LanBody, LanMessage, NetFn, Privilege, Request, Response,
};

use crate::credentials::Credentials;
use crate::face::control::OrderHandling;
use crate::face::exchange::RequestProgress;
use crate::face::{
    AddressedReplies, DecodedRequest, Face, FaceContext, FaceReply, IncomingBytes, LoggedAnswer,
    RandomSource, RequestHandler, RequestOutcome, TrafficListener, to,
};
use crate::fault::{AnswerFault, FaultEffect, RequestKind};
use crate::protocol::ipmi::commands::{CommandId, command_name, needed_privilege};
use crate::protocol::ipmi::datagram::{IpmiDatagram, LoginStep};
use crate::protocol::ipmi::described::IpmiFace;
use crate::protocol::ipmi::described::{IpmiRule, MatchedMessage, completion};
use crate::protocol::ipmi::faults::FAULTS;
use crate::protocol::ipmi::job::IpmiStep;
use crate::replay::ReplayOutcome;
use crate::replay::job::JobProgress;
use crate::rule::{ResetKind, RuleAnswer};
use crate::spec::PlantSpec;
use builtin::BmcSettings;

/// The controller that carries out a command: the BMC, or that of a node behind it.
#[derive(Clone, Debug)]
struct IpmbController {
    /// Its address on the IPMB.
    address: u8,
    /// The index of the plug that it switches.
    plug: usize,
    memory: BmcSettings,
}

/// A running BMC.
#[derive(Debug)]
pub(crate) struct Bmc {
    spec: Arc<IpmiFace>,
    server: Server,
    /// The BMC's own controller, or that of a node while the node handles a request.
    controller: IpmbController,
    nodes: Vec<IpmbController>,
    job: Option<JobProgress<IpmiStep>>,
}

impl RequestHandler for Bmc {
    type Request = IpmiDatagram;

    fn decode(&self, input: IncomingBytes<'_>) -> DecodedRequest<IpmiDatagram> {
        IpmiDatagram::decode(&self.server, input)
    }

    fn answer(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        datagram: IpmiDatagram,
        context: &mut FaceContext<'_>,
    ) -> AddressedReplies {
        to(peer, self.receive(now, datagram, context))
    }
}

impl Face for Bmc {
    fn listener(&self, credentials: &Credentials) -> TrafficListener {
        listener(credentials)
    }

    fn sessions(&self) -> usize {
        self.server.sessions()
    }

    fn replay_outcome(&self) -> Option<ReplayOutcome> {
        self.job.as_ref().map(JobProgress::outcome)
    }
}

/// Returns a listener that knows the password of every user.
pub(crate) fn listener(credentials: &Credentials) -> TrafficListener {
    TrafficListener::Datagrams(Box::new(tap(credentials)))
}

pub(super) fn tap(credentials: &Credentials) -> Tap {
    let password = Secret::from(credentials.password.as_str());
    let kg = credentials.kg.as_deref().map(Secret::from);
    Tap::new(vec![IpmiCredential { username: None, password, kg }])
}

/// The session that sent a request, with its current privilege level. Session 0 means none.
#[derive(Clone, Copy)]
struct IpmiRequester {
    privilege: Privilege,
    session: u32,
}

/// The answer to an IPMI command, and its effects.
struct IpmiOutcome {
    /// The response, or `None` if nothing is sent.
    response: Option<Response>,
    progress: RequestProgress,
}

impl IpmiOutcome {
    /// Keeps the response only if no rule or fault has swallowed it.
    fn new(response: Response, progress: RequestProgress) -> Self {
        Self { response: progress.is_answered.then_some(response), progress }
    }
}

impl Bmc {
    pub(crate) fn new(
        spec: &Arc<IpmiFace>,
        plant: &PlantSpec,
        credentials: &Credentials,
        random: RandomSource<'_>,
    ) -> Self {
        let guid = spec.guid.unwrap_or_else(|| {
            let mut guid = [0; 16];
            random(&mut guid);
            guid
        });
        // The BMC has the first plug of the plant.
        let controller = |address, plug| {
            let mut guid = guid;
            // Each controller gets its own GUID. That of the BMC stays as it is.
            guid[0] ^= address ^ LanMessage::BMC;
            IpmbController { address, plug, memory: BmcSettings::new(guid) }
        };
        let plug_index = |name: &str| plant.plugs.iter().position(|(plug, _)| plug == name);
        let other_nodes = spec.nodes.iter().filter(|node| node.address != LanMessage::BMC);
        let nodes = other_nodes.filter_map(|node| Some(controller(node.address, plug_index(&node.plug)?)));
        Self {
            server: Server::new(Arc::new(config(spec, credentials, guid))),
            controller: controller(LanMessage::BMC, 0),
            nodes: nodes.collect(),
            job: spec.job.as_ref().map(JobProgress::new),
            spec: Arc::clone(spec),
        }
    }

    /// Handles a datagram. Rules and faults may drop it or refuse a login before the session layer accepts it.
    fn receive(
        &mut self,
        now: Duration,
        datagram: IpmiDatagram,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let spec = Arc::clone(&self.spec);
        if let Some(rule) = self.rule(now, &spec, MatchedMessage::Datagram, context) {
            self.forget(now, rule.resets, context);
            return Vec::new();
        }
        let refusal = match datagram.login {
            Some(LoginStep::Opening(opening)) => self.open(now, &spec, opening, context),
            Some(LoginStep::Rakp(step)) => self.rakp(now, &spec, &step, context),
            None => None,
        };
        if let Some(replies) = refusal {
            return replies;
        }
        match datagram.draft.commit(&mut self.server, context) {
            Received::Nothing => Vec::new(),
            Received::Reply(bytes) => self.session_reply(now, &spec, bytes, context),
            Received::Command { ticket, request, privilege, session } => {
                let op = op::request_kind(&request);
                let requester = IpmiRequester { privilege, session };
                let outcomes = if BridgedRequest::is_send_message(&request) && !self.nodes.is_empty() {
                    self.forward(now, &spec, ticket, &request, requester, context)
                } else {
                    vec![(ticket, self.command(now, &spec, op, &request, requester, context))]
                };

                // A bridged request can have two answers: the BMC's and the node's.
                let mut replies = Vec::new();
                let mut answers = Vec::new();
                let mut effects = Vec::new();
                let mut is_success = true;
                for (ticket, outcome) in &outcomes {
                    effects.extend_from_slice(&outcome.progress.effects);
                    let Some(response) = &outcome.response else { continue };
                    answers.push(response_text(response));
                    is_success &= response.completion.is_ok();
                    let bytes = self.server.respond(ticket.clone(), response, context.random);
                    if !bytes.is_empty() {
                        replies.push(FaceReply::new(bytes, outcome.progress.delay, op));
                    }
                }

                let answer = outcomes.last().filter(|_| !answers.is_empty()).map(|(_, outcome)| {
                    LoggedAnswer::new(RequestOutcome::from_success(is_success), answers.join(", then "))
                        .with_origin(origin::of_answer(&spec, &request, outcome))
                });
                // A bridged request is about what it carries.
                let kind = outcomes.last().map_or(op, |(_, outcome)| outcome.progress.op);
                context.log_request(now, session, (kind, request_text(&request)), answer, &effects);
                for (_, outcome) in outcomes {
                    self.forget(now, outcome.progress.reset, context);
                }
                replies
            }
        }
    }

    /// Sends an answer of the session layer, which a rule may drop or delay.
    fn session_reply(
        &mut self,
        now: Duration,
        spec: &IpmiFace,
        bytes: Vec<u8>,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let command = self.server.last_command().map(|(netfn, cmd)| CommandId { netfn: netfn.0, cmd });
        let rule = command.and_then(|id| self.rule(now, spec, MatchedMessage::Command(id), context));
        let bytes = opening::with_oem(bytes, command, spec.oem);
        let Some(rule) = rule else {
            return vec![FaceReply::new(bytes, Duration::ZERO, RequestKind::Session)];
        };
        self.forget(now, rule.resets, context);
        match &rule.answer {
            RuleAnswer::Silence => Vec::new(),
            RuleAnswer::Say(say) => vec![FaceReply::new(bytes, say.delay, RequestKind::Session)],
        }
    }

    /// Applies rules and faults to a request that opens a session. Returns `Some` with the replies if it is
    /// refused.
    fn open(
        &mut self,
        now: Duration,
        spec: &IpmiFace,
        opening: opening::SessionOpening,
        context: &mut FaceContext<'_>,
    ) -> Option<Vec<FaceReply>> {
        let restarts = context.faults.acting(now, RequestKind::Session, |_, effect| {
            let FaultEffect::Restart { silence, .. } = effect else { return None };
            Some(*silence)
        });
        if let Some(&(time, _)) = restarts.first() {
            self.forget(now, Some(ResetKind::Bmc(time)), context);
            return Some(Vec::new());
        }
        let refuse = |code: Option<u8>| match opening.refusal(code) {
            Some(bytes) => vec![FaceReply::new(bytes, Duration::ZERO, RequestKind::Session)],
            None => Vec::new(),
        };
        if context.refuses_session(now, self.server.sessions() > 0) {
            return Some(refuse(None));
        }
        let rule = self.rule(now, spec, MatchedMessage::OpenSession, context)?;
        self.forget(now, rule.resets, context);
        Some(match &rule.answer {
            RuleAnswer::Silence => Vec::new(),
            RuleAnswer::Say(answer) => refuse(answer.fields.completion),
        })
    }

    /// Carries out a command at the current controller, with the rules and faults that apply to it.
    fn command(
        &mut self,
        now: Duration,
        spec: &IpmiFace,
        op: RequestKind,
        request: &Request,
        requester: IpmiRequester,
        context: &mut FaceContext<'_>,
    ) -> IpmiOutcome {
        let mut progress = RequestProgress::new(now, op);
        let plug = self.controller.plug;
        let id = CommandId { netfn: request.netfn.0, cmd: request.command };
        if let Some(mut refused) = refusal(id, request, requester) {
            refused.data.clear();
            return IpmiOutcome::new(refused, progress);
        }
        self.note_content(request, context);
        let is_carried_out = progress.begin(context);
        if !is_carried_out {
            return IpmiOutcome { response: None, progress };
        }
        boot_options::note_request(now, request, plug, context.plant);
        let reset_by_fault = progress.reset;
        let faults = progress.answer_faults(&FAULTS, context);
        if let Some(error) = AnswerFault::find_error(&faults).and_then(completion) {
            return IpmiOutcome::new(request.answer(error, Vec::new()), progress);
        }

        // A rule, a fault or the recording may refuse the command after all. Its effects are then undone below.
        let saved_settings = self.controller.memory.clone();
        let saved_boot = context.plant.boot_state(plug);
        let mut of_job = self.ask_job(request, context);
        of_job.response.take_if(|_| boot_options::reads_expired(now, request, plug, context.plant));
        progress.delay = of_job.delay;
        let rule = if of_job.response.is_some() {
            None
        } else {
            self.command_rule(spec, id, request, &mut progress, context)
        };
        // Cold and warm reset (IPMI 2.0 §20.2, §20.3) end the sessions, of which a node has none. How long
        // the controller stays silent is left to a rule.
        if matches!((request.netfn, id.cmd), (NetFn::APP, number::COLD_RESET | number::WARM_RESET))
            && self.controller.address == LanMessage::BMC
        {
            progress.reset = progress.reset.or(Some(ResetKind::Sessions));
        }

        // The built-in answer comes first. A rule, and then the faults, may change it and cancel its power command.
        let recorded = spec.recorded.answer(request).filter(|_| of_job.last_resort.is_none());
        let (mut response, mut command) = self.builtin(now, spec, request, recorded, context);
        if let Some(recorded) =
            of_job.response.as_ref().or(of_job.last_resort.as_ref().filter(|_| !response.completion.is_ok()))
        {
            (response, command) = (recorded.clone(), None);
        }
        if let Some(rule) = rule {
            match &rule.answer {
                RuleAnswer::Silence => command = None,
                RuleAnswer::Say(say) => rules::apply(say, spec, id, &mut response),
            }
            if !response.completion.is_ok() {
                command = None;
            }
            command = rule.moves.or(command);
        }
        let lies = progress.lies(context);
        rules::apply_false_reports(&lies, spec, id, (context.plant, plug), &mut response, &mut command);
        rules::apply_answer_faults(&faults, &mut response, &mut command);
        let is_error_with_body = AnswerFault::find_error_with_body(&faults).is_some();
        // A refused command must have no effect, even if the answer has the data of a success.
        if is_error_with_body || !response.completion.is_ok() {
            self.controller.memory = saved_settings;
            context.plant.change_boot_state(plug, |boot| *boot = saved_boot);
        }
        if is_error_with_body {
            progress.reset = reset_by_fault;
        }

        self.tell_job(now, request, &of_job, response.completion.is_ok(), context);
        if let Some(command) = command {
            if response.completion.is_ok() {
                context.rules.note_order(now, op, plug);
                context.plant.note_accepted(now, plug, command);
            }
            progress.switch(plug, command, OrderHandling::from_rule(rule), context);
        }
        IpmiOutcome::new(response, progress)
    }

    /// Returns the rule that holds for a datagram or a step of the session layer, neither of which is logged.
    fn rule<'a>(
        &self,
        now: Duration,
        spec: &'a IpmiFace,
        what: MatchedMessage,
        context: &mut FaceContext<'_>,
    ) -> Option<&'a IpmiRule> {
        let matches = |condition: &_| rules::is_about(condition, what, None);
        context.rules.find(now, &spec.rules, Some(self.controller.plug), context.plant, matches)
    }

    /// Returns the rule that holds for a command.
    fn command_rule<'a>(
        &self,
        spec: &'a IpmiFace,
        id: CommandId,
        request: &Request,
        progress: &mut RequestProgress,
        context: &mut FaceContext<'_>,
    ) -> Option<&'a IpmiRule> {
        let matches = |condition: &_| rules::is_about(condition, MatchedMessage::Command(id), Some(request));
        progress.find_rule(&spec.rules, Some(self.controller.plug), context, matches)
    }

    /// Applies a reset, if there is one, and forgets the sessions with it.
    fn forget(&mut self, now: Duration, reset: Option<ResetKind>, context: &mut FaceContext<'_>) {
        if context.reset(now, reset) {
            self.server.forget_sessions();
        }
    }
}

/// Returns the error for too low a privilege, or for a command outside a session that needs one. Level 0
/// stands for "outside any session".
fn refusal(id: CommandId, request: &Request, requester: IpmiRequester) -> Option<Response> {
    let needed = needed_privilege(id);
    if u8::from(needed) == 0 {
        return None;
    }
    let granted = if requester.session == 0 { 0 } else { u8::from(requester.privilege) };
    (granted < u8::from(needed)).then(|| request.answer(CompletionCode::INSUFFICIENT_PRIVILEGE, Vec::new()))
}

fn config(spec: &IpmiFace, credentials: &Credentials, guid: [u8; 16]) -> Config {
    let password = Secret::from(credentials.password.as_str());
    let users = spec.users.iter().map(|user| User {
        name: if user.name == "lab" { credentials.user.clone() } else { user.name.clone() },
        password: password.clone(),
        privilege: user.privilege,
        enabled: user.enabled,
    });
    Config {
        users: users.collect(),
        kg: credentials.kg.as_deref().map(Secret::from),
        guid,
        v15: spec.v15,
        v20: spec.v20,
        auth_types: spec.auth_types.iter().map(|kind| AuthType::from(*kind)).collect(),
        cipher_suites: spec.cipher_suites.clone(),
        privilege_limit: spec.privilege_limit,
        level_refused: spec.level_refused,
        session_limit: spec.session_limit,
        half_open_limit: spec.session_limit.max(16),
        idle: spec.idle,
        answers_cipher_suites: spec.answers_cipher_suites,
        answers_ping: spec.answers_ping,
        per_message_auth: spec.per_message_auth,
        channel: spec.channel,
        echoes_open_session_privilege: spec.echoes_open_session_privilege,
        repeated_rakp1: spec.repeated_rakp1,
        ..Config::default()
    }
}

/// Returns a request as the request log shows it, without the secrets that the recorder masks.
pub fn request_text(request: &Request) -> String {
    if BridgedRequest::is_send_message(request)
        && let Ok(LanMessage { rs_addr, body: LanBody::Request(carried), .. }) =
            BridgedRequest::parse(&request.data).map(|carried| carried.message)
        && !BridgedRequest::is_send_message(&carried)
    {
        return format!("send-message to {rs_addr:#04x}: {}", request_text(&carried));
    }
    let name = command_name(CommandId { netfn: request.netfn.0, cmd: request.command });
    match op::request_kind(request) {
        RequestKind::Command(command) => format!("{name} {command}"),
        _ if request.data.is_empty() => name.into_owned(),
        _ => format!("{name} {}", redacted_data(request)),
    }
}

/// Returns a response as the request log shows it.
pub fn response_text(response: &Response) -> String {
    let code = response.completion;
    if code.is_ok() {
        format!("ok {}", hex::encode(&response.data)).trim_end().to_owned()
    } else {
        format!("{:#04x} {}", code.0, code.meaning())
    }
}

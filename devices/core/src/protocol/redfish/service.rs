//! The emulated Redfish service, which routes requests and applies rules and faults to the answers.

mod answer;
mod bios;
mod boot;
mod changes;
mod dell;
mod events;
mod identity;
mod job;
mod logins;
mod media;
mod power;
mod tasks;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::http::{HttpParseError, Request, Response};
use serde_json::{Value, json};

use crate::credentials::Credentials;
use crate::face::control::OrderHandling;
use crate::face::exchange::RequestProgress;
use crate::face::{
    FaceContext, FaceReply, LoggedAnswer, RandomSource, ReportedPower, RequestEffect, RequestOutcome,
};
use crate::fault::RequestKind;
use crate::origin::AnswerOrigin;
use crate::plant::Plant;
use crate::protocol::http::replay::script::ClientSecrets;
use crate::protocol::http::replay::script::in_usual_form;
use crate::protocol::http::server::HttpHandler;
use crate::protocol::redfish::address::{self, ACCOUNTS, ROOT, ResourceTree, SESSIONS, SUBSCRIPTIONS};
use crate::protocol::redfish::described::{RedfishChange, RedfishFace, RedfishMatch};
use crate::protocol::redfish::faults::FAULTS;
use crate::protocol::redfish::job::RedfishStep;
use crate::protocol::redfish::job::accepts;
use crate::protocol::redfish::query::Query;
use crate::protocol::redfish::request::RedfishTarget;
use crate::protocol::redfish::routes::{ActionEffect, ActionRoute};
use crate::protocol::redfish::{messages, odata, tree};
use crate::replay::ReplayOutcome;
use crate::replay::job::JobProgress;
use crate::rule::{AnswerChange, ResetKind, RuleAnswer};

use logins::{AccountStore, AuthenticatedUser, DenialReason};
use power::PlugCommands;

/// A running Redfish service.
#[derive(Debug)]
pub(crate) struct RedfishService {
    face: Arc<RedfishFace>,
    /// The resources, which are shared with other devices until a client changes one.
    tree: Arc<ResourceTree>,
    number: identity::DeviceNumber,
    boots: boot::BootStore,
    bios: bios::PendingStore,
    /// The number of Dell's jobs so far.
    job_count: u64,
    logins: AccountStore,
    tasks: tasks::TaskStore,
    job: Option<JobProgress<RedfishStep>>,
    /// What the client may send in the place of a mask in a recorded write.
    secrets: ClientSecrets,
}

/// What the service does with a request if no rule or fault interferes.
#[derive(Debug)]
struct UsualAnswer {
    response: Response,
    /// The resource that was read.
    resource: Option<Value>,
    commands: PlugCommands,
    /// Whether the service restarts after the answer.
    restarts: bool,
}

impl From<Response> for UsualAnswer {
    fn from(response: Response) -> Self {
        Self { response, resource: None, commands: Vec::new(), restarts: false }
    }
}

/// The answer to a Redfish request, and its effects.
#[derive(Debug)]
struct RedfishOutcome {
    /// The response, or `None` if nothing is sent.
    response: Option<Response>,
    /// The resource that is the content of the response, if no rule or fault has touched it.
    resource: Option<Value>,
    /// The connection ends, answered or not.
    hangs_up: bool,
    progress: RequestProgress,
}

impl HttpHandler for RedfishService {
    type Call = RedfishTarget;

    fn decode(&self, request: &Request) -> (RequestKind, RedfishTarget) {
        let target = RedfishTarget::decode(&self.face, request);
        (target.op, target)
    }

    fn answer(
        &mut self,
        now: Duration,
        _peer: SocketAddr,
        request: &Request,
        target: RedfishTarget,
        context: &mut FaceContext<'_>,
        replies: &mut Vec<FaceReply>,
    ) -> bool {
        let outcome = self.respond(now, request, target, context);
        let is_last =
            outcome.hangs_up || (self.face.server.closes_after(request) && outcome.response.is_some());
        if let Some(response) = outcome.response {
            // The answer breaks off before its last chunk, and the connection ends.
            if self.face.unfinished.contains(&response.status) {
                replies.push(FaceReply::new(response.chunks(usize::MAX), outcome.progress.delay, target.op));
                return true;
            }
            let reported = self.reported_power(target, request, &response, outcome.resource, context.plant);
            let response = if is_last { response.with_header("Connection", "close") } else { response };
            let bytes = self.face.server.encode(request, response);
            replies.push(FaceReply { bytes, delay: outcome.progress.delay, op: target.op, reported });
        }
        is_last
    }

    fn refuse(refused: HttpParseError) -> Response {
        answer::error(refused.status, answer::usual_message(refused.status))
    }

    fn sessions(&self) -> Option<usize> {
        Some(self.logins.sessions())
    }

    fn replay_outcome(&self) -> Option<ReplayOutcome> {
        self.job.as_ref().map(JobProgress::outcome)
    }
}

impl RedfishService {
    pub(super) fn new(face: &Arc<RedfishFace>, credentials: &Credentials, random: RandomSource<'_>) -> Self {
        Self {
            face: Arc::clone(face),
            tree: Arc::clone(&face.content().tree),
            number: identity::DeviceNumber::new(random),
            boots: boot::BootStore::default(),
            bios: bios::PendingStore::new(),
            job_count: 0,
            logins: AccountStore::new(credentials, face),
            tasks: tasks::TaskStore::default(),
            job: face.job.as_ref().map(|job| JobProgress::new(&job.script)),
            secrets: face
                .job
                .as_ref()
                .map(|job| ClientSecrets::new(&job.script.options.login, credentials))
                .unwrap_or_default(),
        }
    }

    fn respond(
        &mut self,
        now: Duration,
        request: &Request,
        target: RedfishTarget,
        context: &mut FaceContext<'_>,
    ) -> RedfishOutcome {
        context.secrets.extend(logins::secrets(request));
        let outcome = self.serve(now, request, target, context);
        let answer = outcome.response.as_ref().map(|response| {
            let origin = context.draft.map_or(AnswerOrigin::Described, |draft| {
                super::origin::of_answer(draft, request, response.status, &outcome.progress)
            });
            logged(request, response).with_origin(origin)
        });
        outcome.progress.log(0, format!("{} {}", request.method, request.target), answer, context);
        if context.reset(now, outcome.progress.reset) {
            self.logins.forget_sessions();
        }
        outcome
    }

    /// Answers a request, applying rules and faults.
    fn serve(
        &mut self,
        now: Duration,
        request: &Request,
        target: RedfishTarget,
        context: &mut FaceContext<'_>,
    ) -> RedfishOutcome {
        let mut progress = RequestProgress::new(now, target.op);
        context.faults.note_content(|| {
            [request.method.as_bytes(), request.target.as_bytes(), &in_usual_form(&request.body)].concat()
        });
        let is_carried_out = !context.rules.is_restarting(now) && progress.begin(context);
        if !is_carried_out {
            return RedfishOutcome { response: None, resource: None, hangs_up: true, progress };
        }
        let mut hangs_up = !progress.is_answered;
        if progress.is_refused(context) {
            let response = Some(answer::error(503, "ServiceTemporarilyUnavailable"));
            return RedfishOutcome { response, resource: None, hangs_up, progress };
        }
        let faults = progress.answer_faults(&FAULTS, context);
        if let Some(status) = power::error(&faults).or_else(|| self.face.server.refusal(request)) {
            let response = Some(answer::error(status, answer::usual_message(status)));
            return RedfishOutcome { response, resource: None, hangs_up, progress };
        }

        // Build the usual answer, and let a rule change it.
        let face = Arc::clone(&self.face);
        let plug = target.plug(&face);
        let plugs = target.plugs(&face);
        let write = self.find_recorded_write(request);
        let rules: &[_] = if self.is_left_to_recording(request, target, write) { &[] } else { &face.rules };
        let rule =
            progress.find_rule(rules, plug, context, |condition| is_about(condition, request, target, plugs));
        let (UsualAnswer { mut response, resource, mut commands, restarts }, took) =
            match rule.map(|rule| &rule.answer) {
                // A request that a rule refuses or redirects must not open a session or change an account.
                Some(RuleAnswer::Say(AnswerChange {
                    fields: RedfishChange { status: Some(status @ 300..), .. },
                    ..
                })) => (Response::new(*status).into(), Duration::ZERO),
                _ => self.answer_with_job(now, (request, target), write, context),
            };
        progress.delay = progress.delay.max(took).saturating_add(self.logins.take_delay());
        if let Some(rule) = rule {
            match &rule.answer {
                RuleAnswer::Silence => commands.clear(),
                RuleAnswer::Say(say) => {
                    hangs_up |= say.fields.hangs_up;
                    progress.is_answered &= !say.fields.hangs_up;
                    self.apply(say, target, &mut response);
                }
            }
            if response.status >= 400 {
                commands.clear();
            }
            if let Some(command) = rule.moves {
                commands = plugs.iter().map(|plug| (*plug, command)).collect();
            }
        }

        // Let the faults change it.
        for lie in progress.lies(context) {
            self.apply_false_report(&lie, target, context.plant, &mut response, &mut commands);
        }
        if request.method != "HEAD" {
            progress.restructure(context.faults, |change, part| {
                self.restructure(change, part, target, &mut response)
            });
        }
        for fault in &faults {
            self.apply_answer_fault(fault, target, context.plant, &mut response, &mut commands);
        }

        // Carry out the commands that are left.
        if face.has_tasks
            && response.status == 204
            && let Some((plug, _)) = commands.first()
        {
            response = self.tasks.start(*plug);
        }
        if face.provisioning.confirms_actions && response.status == 204 && target.action(&face).is_some() {
            response = answer::confirmation();
        }
        for (plug, command) in commands {
            if response.status < 400 {
                context.rules.note_order(now, target.op, plug);
            }
            progress.switch(plug, command, OrderHandling::from_rule(rule), context);
        }
        let is_done = rule.is_none_or(|rule| rule.done && !matches!(rule.answer, RuleAnswer::Silence));
        if response.status != 401 {
            self.tell_job(
                now,
                (request, target),
                write,
                is_done && accepts(request, response.status),
                context,
            );
        }
        if restarts && is_done && response.status < 400 {
            progress.effects.push(RequestEffect::ManagerRestart);
            progress.reset = progress.reset.or(Some(ResetKind::Bmc(face.restart_time)));
            hangs_up = true;
        }

        // After any rule or fault, the content may differ from the resource that was read.
        let resource = if progress.effects.is_empty() { resource } else { None };
        RedfishOutcome { response: progress.is_answered.then_some(response), resource, hangs_up, progress }
    }

    /// Returns the service's normal answer, and what it leads to.
    fn usual_answer(
        &mut self,
        now: Duration,
        request: &Request,
        target: RedfishTarget,
        context: &mut FaceContext<'_>,
    ) -> UsualAnswer {
        let face = Arc::clone(&self.face);
        let path = face.content().resolve(&request.target);
        let is_read = matches!(request.method.as_str(), "GET" | "HEAD");
        if request.headers.get("odata-version").is_some_and(|version| version != "4.0") {
            return answer::error(412, "PreconditionFailed").into();
        }
        let query = match Query::parse(&request.target, is_read, &self.tree) {
            Ok(query) => query,
            Err(status) => return answer::error(status, "QueryNotSupported").into(),
        };
        self.apply_bios_settings(context.plant);
        if face.redirects && request.target == ROOT {
            return answer::redirect().into();
        }
        // An expanded root would show resources that need a login.
        if is_read
            && !query.expands()
            && let Some(response) = self.open_to_all(&path, &query, context.plant)
        {
            return response.into();
        }
        if let Some(sessions) = face.content().routes.find_sessions(&path)
            && request.method == "POST"
            && matches!(address::below(&path, sessions), None | Some("Members"))
        {
            return self.log_in(now, sessions, &request.body, context).into();
        }
        let Some(user) = self.logins.user(now, request) else {
            return answer::error(401, "NoValidSession").into();
        };
        match target.action(&face) {
            Some(route) if request.method == "POST" => self.act(route, target, request, &user, context.plant),
            // Some crawls have a resource at the target of an action.
            Some(_) if !is_read || !self.tree.contains_key(&path) => not_allowed("POST").into(),
            _ if is_read => self.read(now, &path, request, &query, context.plant),
            _ => self.write(now, &path, request, &user, context.plant).into(),
        }
    }

    /// Carries out an action.
    fn act(
        &mut self,
        route: &ActionRoute,
        target: RedfishTarget,
        request: &Request,
        user: &AuthenticatedUser,
        plant: &mut Plant,
    ) -> UsualAnswer {
        let is_manager = matches!(route.effect, ActionEffect::RestartManager { .. });
        if !user.may(if is_manager { "ConfigureManager" } else { "ConfigureComponents" }) {
            return answer::error(403, "InsufficientPrivilege").into();
        }
        match (&route.effect, target.reset) {
            (_, Some(Err(message))) => answer::error(400, message).into(),
            (ActionEffect::Switch(switch), Some(Ok(reset))) => {
                let (response, commands) = power::order(&switch.plugs, reset, plant);
                UsualAnswer { commands, ..response.into() }
            }
            (ActionEffect::RestartManager { provides_service, .. }, _) => {
                UsualAnswer { restarts: *provides_service, ..answer::common(Response::new(204)).into() }
            }
            (ActionEffect::InsertMedia, _) => self.insert_media(&route.resource, &request.body, plant).into(),
            (ActionEffect::EjectMedia, _) => self.eject_media(&route.resource, plant).into(),
            (ActionEffect::DeleteJobs, _) => self.delete_jobs(&request.body).into(),
            (ActionEffect::ImportConfiguration, _) => self.import_configuration(&request.body, plant).into(),
            (ActionEffect::Unplayed | ActionEffect::Switch(_), _) => {
                answer::error(400, "ActionNotSupported").into()
            }
        }
    }

    /// Answers the requests that need no login (DMTF DSP0266, 13.2).
    fn open_to_all(&self, path: &str, query: &Query, plant: &Plant) -> Option<Response> {
        match path.strip_prefix("/redfish")? {
            "" => Some(answer::resource(200, &json!({"v1": format!("{ROOT}/")}))),
            "/v1" => {
                let mut root = self.current(ROOT, plant)?;
                query.apply(&mut root, &|_| None);
                Some(with_allow("GET, HEAD", answer::resource(200, &root)))
            }
            "/v1/odata" => Some(answer::resource(200, &odata::service_document(&self.tree))),
            "/v1/$metadata" => {
                let mut response =
                    answer::common(Response::new(200)).with_header("Content-Type", "application/xml");
                response.body = odata::metadata(&self.tree).into_bytes();
                Some(response)
            }
            _ => None,
        }
    }

    /// Returns a resource as it is now, unless it is a session, an account or a task.
    fn current(&self, path: &str, plant: &Plant) -> Option<Value> {
        let mut resource = self.tree.get(path)?.clone();
        self.number.show(&self.face, path, &mut resource);
        if let Some(plug) = self.boot_plug(path) {
            let is_settings = self.face.content().routes.settings.contains_key(path);
            self.boots.show(&self.face, plug, &mut resource, is_settings, plant);
        }
        power::show(&self.face, path, &mut resource, plant);
        // A client that knows the recorded tag must not take a changed resource for the recorded one.
        if resource.get("@odata.etag").is_some() && self.face.content().tree.get(path) != Some(&resource) {
            resource["@odata.etag"] = answer::tag(resource.to_string().as_bytes()).into();
        }
        Some(resource)
    }

    fn read(
        &mut self,
        now: Duration,
        path: &str,
        request: &Request,
        query: &Query,
        plant: &Plant,
    ) -> UsualAnswer {
        if self.face.has_tasks
            && let Some(response) = self.tasks.read(path, plant)
        {
            return with_allow("GET, HEAD", response).into();
        }
        let sessions = self.face.content().routes.find_sessions(path);
        let found = match self.current(path, plant) {
            None if path == messages::REGISTRY => Some(messages::registry()),
            None => self.logins.resources(now, sessions.unwrap_or(SESSIONS)).remove(path),
            found => found,
        };
        let Some(mut resource) = found else { return answer::error(404, "ResourceMissingAtURI").into() };
        if let Some(size) = self.face.page_size {
            let skip = request.target.split_once("?skip=").and_then(|(_, skip)| skip.parse().ok());
            tree::page(&mut resource, path, skip.unwrap_or(0), size);
        }
        let mut response = answer::resource(200, &resource);
        if !query.is_empty() {
            // The tag stays that of the whole resource, which a later `If-Match` is compared with.
            let logins = self.logins.resources(now, sessions.unwrap_or(SESSIONS));
            query.apply(&mut resource, &|uri| {
                let uri = self.face.content().spelled(uri.to_owned());
                self.current(&uri, plant).or_else(|| logins.get(&uri).cloned())
            });
            response.body = resource.to_string().into_bytes();
        }
        response = with_allow(self.methods(path), response);
        let tag = response.headers.get("etag").unwrap_or_default();
        if !query.expands() && request.headers.get("if-none-match").is_some_and(|known| lists(known, tag)) {
            response = answer::common(Response::new(304)).with_header("ETag", tag);
        }
        UsualAnswer { resource: Some(resource), ..response.into() }
    }

    /// Returns the methods that the resource at an address takes.
    fn methods(&self, path: &str) -> &'static str {
        match self.face.content().routes.find_sessions(path) {
            Some(sessions) if path == sessions => "GET, HEAD, POST",
            Some(_) => "GET, HEAD, DELETE",
            None if path == ACCOUNTS => "GET, HEAD, POST",
            None if path.starts_with(ACCOUNTS) => "GET, HEAD, PATCH, DELETE",
            None if self.is_job_list(path) => "GET, HEAD, POST",
            None if self.is_job_list(address::parent(path)) => "GET, HEAD, DELETE",
            None if self.is_writable(path) => "GET, HEAD, PATCH",
            None => "GET, HEAD",
        }
    }

    /// Answers a request that changes a resource, a session, an account or a subscription.
    fn write(
        &mut self,
        now: Duration,
        path: &str,
        request: &Request,
        user: &AuthenticatedUser,
        plant: &mut Plant,
    ) -> Response {
        if request.method == "PATCH" && self.is_writable(path) {
            if !user.may("ConfigureComponents") {
                return answer::error(403, "InsufficientPrivilege");
            }
            return self.patch(path, request, plant);
        }
        if self.is_job_list(path) || self.is_job_list(address::parent(path)) {
            if !user.may("ConfigureComponents") {
                return answer::error(403, "InsufficientPrivilege");
            }
            return self.write_job(path, request, plant);
        }
        let sessions = self.face.content().routes.find_sessions(path);
        let is_sessions = sessions == Some(path);
        let session = sessions.and_then(|sessions| address::below(path, sessions));
        let account = address::below(path, ACCOUNTS);
        let is_account = account.is_some() || path == ACCOUNTS;
        if is_account && !user.may("ConfigureUsers") {
            return answer::error(403, "InsufficientPrivilege");
        }
        if account.is_some()
            && let Some(expected) = request.headers.get("if-match")
        {
            let tag = self
                .logins
                .resources(now, SESSIONS)
                .remove(path)
                .and_then(|known| known.get("@odata.etag").cloned());
            let is_current = tag.as_ref().and_then(Value::as_str).is_none_or(|tag| lists(expected, tag));
            if !is_current {
                return answer::error(412, "PreconditionFailed");
            }
        }
        let body: Option<Value> = serde_json::from_slice(&request.body).ok();
        if path.starts_with(SUBSCRIPTIONS) && self.tree.contains_key(SUBSCRIPTIONS) {
            return self.subscribe(&request.method, path, body);
        }
        // `session` and `account` are the id in the path, and `body` is `None` if the content is no JSON. A
        // success has either a status with a resource, or no content.
        let result = match (request.method.as_str(), session, account, body) {
            ("DELETE", Some(id), _, _) => self.logins.log_out(id).map(|()| None),
            ("DELETE", _, Some(id), _) => self.logins.remove(id).map(|()| None),
            ("PATCH", _, Some(id), Some(body)) => {
                self.logins.change(id, &body).map(|shown| Some((200, shown)))
            }
            ("POST", None, None, Some(body)) if path == ACCOUNTS => {
                self.logins.add(&body).map(|shown| Some((201, shown)))
            }
            ("PATCH", _, Some(_), None) => return answer::error(400, "MalformedJSON"),
            ("POST", None, None, None) if path == ACCOUNTS => return answer::error(400, "MalformedJSON"),
            _ if self.tree.contains_key(path) || is_sessions || is_account => {
                return not_allowed(self.methods(path));
            }
            _ => return answer::error(404, "ResourceMissingAtURI"),
        };
        match result {
            Ok(None) => answer::common(Response::new(204)),
            Ok(Some((status, shown))) => with_location(answer::resource(status, &shown), &shown),
            Err(denied) => refused(denied),
        }
    }

    fn log_in(
        &mut self,
        now: Duration,
        sessions: &str,
        body: &[u8],
        context: &mut FaceContext<'_>,
    ) -> Response {
        let Ok(body) = serde_json::from_slice(body) else { return answer::error(400, "MalformedJSON") };
        match self.logins.log_in(now, sessions, &body, context.random) {
            Ok((shown, token)) => {
                context.secrets.push(token.clone());
                with_location(answer::resource(201, &shown), &shown).with_header("X-Auth-Token", token)
            }
            Err(denied) => refused(denied),
        }
    }

    /// Returns the states that an answer reports for the requested plugs, if the answer is complete and about them.
    fn reported_power(
        &self,
        target: RedfishTarget,
        request: &Request,
        response: &Response,
        resource: Option<Value>,
        plant: &Plant,
    ) -> Vec<ReportedPower> {
        if target.op != RequestKind::Status || request.method != "GET" {
            return Vec::new();
        }
        // Content that a rule or a fault has changed must be read as a client would read it.
        let body = if response.status == 200 {
            resource.or_else(|| serde_json::from_slice(&response.body).ok())
        } else {
            None
        };
        let body = body.unwrap_or_default();
        let mut reports =
            if target.is_indirect { power::reported_inside(&self.face, &body) } else { Vec::new() };
        if reports.is_empty() {
            let power = power::reported_power(&self.face, &body, target.system);
            reports.extend(target.plug(&self.face).map(|plug| (plug, power)));
        }
        let named = reports.into_iter().filter_map(|(plug, power)| {
            Some(ReportedPower { plug: plant.plugs().get(plug)?.name().to_owned(), power })
        });
        named.collect()
    }

    /// Changes an answer as a rule says.
    fn apply(&self, say: &AnswerChange<RedfishChange>, target: RedfishTarget, response: &mut Response) {
        if let Some(documented) = say.state.and_then(|index| self.face.states.get(index)) {
            self.change_shown(target, response, |_, own| power::show_in(own, documented));
        }
        let fields = &say.fields;
        if let Some(status) = fields.status {
            let message = fields.message.as_deref().unwrap_or_else(|| answer::usual_message(status));
            *response = if status < 400 {
                answer::common(Response::new(status))
            } else {
                answer::error(status, message)
            };
        }
        if let Some(body) = &fields.body {
            response.body = body.clone().into_bytes();
        }
        response.body.splice(..0, fields.before.bytes());
        fields.headers.iter().for_each(|(name, value)| response.headers.push(name, value));
    }
}

/// Returns an answer for the log. A write of which a part was ignored counts as refused.
fn logged(request: &Request, response: &Response) -> LoggedAnswer {
    let status = response.status;
    let is_change = request.method == "PATCH" && status == 200;
    let ignored = if is_change { answer::ignored_properties(response) } else { Vec::new() };
    if ignored.is_empty() {
        return LoggedAnswer::new(RequestOutcome::from_success(status < 400), format!("status {status}"));
    }
    LoggedAnswer::new(RequestOutcome::Refused, format!("status {status}, but ignores {}", ignored.join(", ")))
}

/// Returns whether `If-Match` or `If-None-Match` names this version of a resource (RFC 9110, 13.1).
fn lists(header: &str, tag: &str) -> bool {
    let tag = tag.trim_start_matches("W/");
    header.split(',').map(str::trim).any(|listed| listed == "*" || listed.trim_start_matches("W/") == tag)
}

fn is_about(condition: &RedfishMatch, request: &Request, target: RedfishTarget, plugs: &[usize]) -> bool {
    condition.op.is_none_or(|op| op.covers(target.op))
        && condition.uri.as_ref().is_none_or(|uri| request.target.starts_with(uri.as_str()))
        && condition.method.as_ref().is_none_or(|method| request.method.eq_ignore_ascii_case(method))
        && condition.with_header.as_ref().is_none_or(|name| request.headers.get(name).is_some())
        && condition.without_header.as_ref().is_none_or(|name| request.headers.get(name).is_none())
        && (condition.plugs.is_empty() || plugs.iter().any(|plug| condition.plugs.contains(plug)))
}

fn with_allow(methods: &str, response: Response) -> Response {
    response.with_header("Allow", methods)
}

fn not_allowed(methods: &str) -> Response {
    with_allow(methods, answer::error(405, "OperationNotAllowed"))
}

/// Adds the URI of the resource that was created or changed.
fn with_location(response: Response, resource: &Value) -> Response {
    let uri = resource.get("@odata.id").and_then(Value::as_str).unwrap_or_default().to_owned();
    response.with_header("Location", uri)
}

fn refused(denied: DenialReason) -> Response {
    match denied {
        DenialReason::Unknown => answer::error(401, "NoValidSession"),
        DenialReason::Full => answer::error(503, "SessionLimitExceeded"),
        DenialReason::Invalid => answer::error(400, "PropertyValueError"),
        DenialReason::ReadOnly(property) => answer::error_about(400, "PropertyNotWritable", Some(&property)),
        DenialReason::Nothing => answer::error(400, "NoOperation"),
        DenialReason::Missing => answer::error(404, "ResourceMissingAtURI"),
    }
}

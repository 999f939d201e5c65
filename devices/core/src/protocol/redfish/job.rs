//! The recorded job of a command on a Redfish service: which requests read, and what the others write.

pub(super) mod headers;
pub(super) mod made_up;
pub(super) mod sessions;

use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::Transcript;
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::http::{Request, Response};
use serde_json::Value;

use self::sessions::RecordedSessions;
use super::actions::RESET_TYPE;
use super::address::{self, ROOT};
use super::described::RedfishFace;
use super::request::RedfishTarget;
use crate::face::orders::Setting;
use crate::fault::RequestKind;
use crate::protocol::http::replay::script::{HttpExchange, HttpScript};
use crate::replay::handshake;
use crate::replay::job::{JobOptions, JobScript, JobStep, StepRole};
use crate::spec::FaceTransport;

/// The most characters of a content that the name of a write shows.
const SHOWN_CONTENT: usize = 120;

/// A recorded request with its answer.
#[derive(Debug)]
pub(crate) struct RedfishStep {
    pub(super) request: Request,
    /// The address without its query.
    pub(super) path: String,
    pub(super) exchange: HttpExchange,
}

impl RedfishStep {
    /// Returns the resource that it changes. That of an action is the one which offers the action.
    pub(super) fn resource(&self) -> &str {
        resource_of(&self.path)
    }

    /// Returns the status and the content of its answer.
    pub(super) fn answer(&self) -> Option<(u16, Vec<u8>)> {
        self.exchange.response(None).map(|response| (response.status, response.body))
    }

    /// Returns whether a request names the recorded users. Those of a login may differ, but those of a write are its values.
    pub(super) fn has_same_users(&self, request: &Request) -> bool {
        let [recorded, sent] =
            [&self.request, request].map(|it| serde_json::from_slice::<Value>(&it.body).unwrap_or_default());
        let mut is_same = true;
        visit_leaves(&recorded, "", &mut |pointer, value| {
            let is_user = pointer.to_lowercase().ends_with("username");
            let is_known = value.as_str().is_some_and(|name| !name.contains(PLACEHOLDER));
            is_same &= !is_user || !is_known || sent.pointer(pointer) == Some(value);
        });
        is_same
    }
}

/// The recording of a command, and what it shows about the login.
#[derive(Debug)]
pub(crate) struct RedfishJob {
    pub(crate) script: Arc<JobScript<RedfishStep>>,
    /// Whether the service has answered without a login that HTTP or Redfish defines.
    pub(super) is_open: bool,
    /// Its answer to a request without a login.
    pub(super) challenge: Option<Response>,
    pub(super) handshake: Duration,
    pub(super) sessions: RecordedSessions,
}

impl RedfishFace {
    /// Returns the same endpoint with the recording of a command laid over it.
    pub(crate) fn with_job(&self, recording: &Transcript, options: &JobOptions) -> Self {
        let (refused, answered): (Vec<_>, Vec<_>) =
            HttpScript::from_transcript(recording).exchanges.into_iter().partition(HttpExchange::is_refused);
        let sessions = RecordedSessions::new(&answered);
        let mut steps = Vec::from_iter(answered.into_iter().filter_map(|exchange| self.step_of(exchange)));
        steps.retain(|step| !sessions.is_own(&step.exchange.path));
        let is_open = steps.iter().any(|step| {
            let RedfishStep { path, exchange, .. } = &step.exchange;
            let is_public = ["/redfish", ROOT].contains(&path.as_str())
                || path.ends_with("odata")
                || path.ends_with("$metadata");
            step.is_accepted
                && !is_public
                && !exchange.has_field("authorization")
                && !exchange.has_field("x-auth-token")
        });
        let is_same = |one: &RedfishStep, other: &RedfishStep| {
            let [one, other] = [one, other]
                .map(|it| (&it.request.method, &it.request.target, &it.request.body, &it.exchange.omitted));
            one == other
        };

        let job = RedfishJob {
            script: Arc::new(JobScript::new(steps, options, is_same)),
            is_open,
            sessions,
            challenge: refused.first().and_then(|exchange| exchange.response(None)),
            handshake: if options.has_recorded_times {
                handshake::of_connection(recording, usize::MAX)
            } else {
                Duration::ZERO
            },
        };
        let is_plain = recording.header.link.transport != FaceTransport::Tls.name();
        Self { is_plain, job: Some(Arc::new(job)), ..self.clone() }
    }

    /// Returns whether the recorded job changes the resource at an address.
    pub(super) fn has_recorded_write_to(&self, path: &str) -> bool {
        let mut steps = self.job.iter().flat_map(|job| job.script.steps());
        steps.any(|step| step.setting().is_some() && step.exchange.path == path)
    }

    fn step_of(&self, exchange: HttpExchange) -> Option<JobStep<RedfishStep>> {
        let (method, target) = exchange.method_and_target();
        let request = Request { body: exchange.content(), ..Request::new(method, target) };
        Some(JobStep {
            role: role_of(&request, RedfishTarget::decode(self, &request), true)?,
            name: name_of(&request),
            line: exchange.line,
            at: exchange.at,
            is_accepted: exchange.response(None).is_some_and(|it| accepts(&request, it.status)),
            took: exchange.delay,
            exchange: RedfishStep { path: address::from_target(&request.target), request, exchange },
        })
    }
}

/// Only Redfish says that a `GET` changes nothing. A vendor's own page may switch.
pub(super) fn is_read(request: &Request) -> bool {
    matches!(request.method.as_str(), "GET" | "HEAD" | "OPTIONS")
        && address::from_target(&request.target).starts_with("/redfish")
}

/// Returns whether a status says that a request has worked. Any other redirect of a write asks the client to send it
/// elsewhere, but 303 leads to its result (RFC 9110, 15.4.4).
pub(super) fn accepts(request: &Request, status: u16) -> bool {
    if is_read(request) { status < 400 } else { status < 300 || status == 303 }
}

/// Names a request without its query and its content, which may hold secrets.
pub(super) fn name_of(request: &Request) -> String {
    format!("`{} {}`", request.method, address::from_target(&request.target))
}

/// Returns what a request is for, or `None` if it is a login.
pub(super) fn role_of(request: &Request, target: RedfishTarget, is_recorded: bool) -> Option<StepRole> {
    let path = address::from_target(&request.target);
    Some(match (target.op, target.reset) {
        (RequestKind::Session, _) if request.method == "POST" && !path.contains("/Actions/") => return None,
        (RequestKind::Status, _) => StepRole::Look,
        _ if is_read(request) => StepRole::Read,
        (RequestKind::Command(_) | RequestKind::Control, Some(Ok(reset))) => {
            StepRole::Power { starts: reset.command.is_none_or(|command| command.starts()) }
        }
        _ => StepRole::Setting(setting_of(request, is_recorded)),
    })
}

/// Names a write. Only the name of a recorded one has all values, whose secrets are known to be masked.
pub(super) fn setting_of(request: &Request, is_recorded: bool) -> Setting {
    let path = address::from_target(&request.target);
    let content: Value = serde_json::from_slice(&request.body).unwrap_or_default();
    let mut properties = Vec::new();
    visit_leaves(&content, "", &mut |pointer, value| {
        let name = pointer.rsplit('/').next().unwrap_or_default();
        let is_shown = is_recorded || name == RESET_TYPE || name.starts_with("BootSourceOverride");
        properties
            .push((pointer.to_owned(), if is_shown { format!("{name}={value}") } else { name.to_owned() }));
    });
    properties.sort();

    let (pointers, texts): (Vec<_>, Vec<_>) = properties.into_iter().unzip();
    let mut values = texts.join(", ");
    if let Some((end, _)) = values.char_indices().nth(SHOWN_CONTENT) {
        values.replace_range(end.., "…");
    }
    let with = if values.is_empty() { "" } else { " with " };
    let name = format!("{}{with}{values}", name_of(request));
    // An insertion and an ejection replace each other.
    let target =
        if path.ends_with("Media") { resource_of(&path).to_owned() } else { format!("{path} {pointers:?}") };
    Setting { acts_each_time: request.method == "POST", ..Setting::new(name, target) }
}

fn resource_of(path: &str) -> &str {
    path.split_once("/Actions/").map_or(path, |(resource, _)| resource)
}

/// Calls a function with the JSON pointer and the value of each property that is no object. Annotations are left out.
pub(super) fn visit_leaves(value: &Value, pointer: &str, visit: &mut dyn FnMut(&str, &Value)) {
    match value {
        Value::Object(members) => {
            for (name, member) in members.iter().filter(|(name, _)| !name.contains('@')) {
                visit_leaves(
                    member,
                    &format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1")),
                    visit,
                );
            }
        }
        _ if pointer.is_empty() => {}
        _ => visit(pointer, value),
    }
}

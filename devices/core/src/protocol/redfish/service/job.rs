//! The answers of a service that has the [recording of a command](crate::replay::job) laid over it.

use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::http::{Request, Response};
use serde_json::{Value, json};

use super::{RedfishService, RedfishTarget, UsualAnswer, answer, power};
use crate::face::FaceContext;
use crate::fault::RequestKind;
use crate::plant::{Plant, PowerCommand};
use crate::protocol::redfish::actions::POWER_STATE;
use crate::protocol::redfish::job::headers::find_lack;
use crate::protocol::redfish::job::{
    RedfishStep, is_read, made_up, name_of, role_of, setting_of, visit_leaves,
};
use crate::protocol::redfish::{address, shown};
use crate::replay::job::{RecordedRead, StepRole};

/// The statuses with which a service refuses a power command whatever the state of the system is.
const LASTING_REFUSALS: [u16; 3] = [400, 405, 501];

impl RedfishService {
    /// Returns the index of the recorded write that a request repeats.
    pub(super) fn find_recorded_write(&self, request: &Request) -> Option<usize> {
        let job = self.job.as_ref().filter(|_| !is_read(request))?;
        let path = address::from_target(&request.target);
        let is_same = |step: &RedfishStep| {
            step.request.method == request.method
                && step.path == path
                && step.has_same_users(request)
                && step.exchange.is_repeated_at_same_address(request, !self.face.is_plain, &self.secrets)
        };
        // A client may repeat a write with a tag after the service has asked for one.
        let has_tag = request.headers.get("if-match").is_some();
        job.find_write(|step| step.exchange.has_field("if-match") == has_tag && is_same(step))
            .or_else(|| job.find_write(is_same))
    }

    /// Returns whether the recording answers a request that has nothing to do with a plug, so that no rule may.
    pub(super) fn is_left_to_recording(
        &self,
        request: &Request,
        target: RedfishTarget,
        write: Option<usize>,
    ) -> bool {
        self.job.as_ref().is_some_and(|job| match write {
            Some(index) => !job.script.steps()[index].is_power(),
            None => {
                target.op == RequestKind::Other
                    && job.script.steps().iter().any(|it| is_same_read(&it.exchange, request))
            }
        })
    }

    /// Returns the usual answer, or the recorded one in its place, and its further delay.
    pub(super) fn answer_with_job(
        &mut self,
        now: Duration,
        (request, target): (&Request, RedfishTarget),
        write: Option<usize>,
        context: &mut FaceContext<'_>,
    ) -> (UsualAnswer, Duration) {
        let Some(recorded) = self.face.job.clone() else {
            return (self.usual_answer(now, request, target, context), Duration::ZERO);
        };
        if let Some(lack) = write.and_then(|index| find_lack(recorded.script.steps(), index, request)) {
            self.job.iter_mut().for_each(|job| job.note_request(false));
            return (answer::error(lack.status, answer::usual_message(lack.status)).into(), Duration::ZERO);
        }
        // The client knows the tags of the recorded resources.
        let mut untagged = request.clone();
        untagged.headers.remove("if-match");
        let mut usual = self.usual_answer(now, &untagged, target, context);
        if usual.response.status == 401 {
            return (recorded.challenge.clone().map_or(usual, UsualAnswer::from), Duration::ZERO);
        }
        let Some(job) = self.job.as_mut().filter(|_| target.op != RequestKind::Session) else {
            return (usual, Duration::ZERO);
        };
        job.note_request(target.op == RequestKind::Status);

        let (script, own_name) = (Arc::clone(&job.script), Some((request, !self.face.is_plain)));
        if let Some(index) = write {
            let step = &script.steps()[index];
            let refuses =
                |it: &Response| LASTING_REFUSALS.contains(&it.status) && !is_idle(&usual, context.plant);
            match step.exchange.exchange.response(own_name) {
                Some(response) if !step.is_power() || refuses(&response) => {
                    usual = response.into();
                }
                // The tasks of the emulator follow the plug.
                Some(response) if step.is_accepted && usual.response.status < 400 && !self.face.has_tasks => {
                    usual.response = response;
                }
                _ => {}
            }
            return (usual, job.delay_of(index));
        }

        let path = address::from_target(&request.target);
        let read = job.read(&script, |it| is_same_read(it, request), |it| it.resource() == path);
        let Some((response, read)) = read.and_then(|it| Some((it.exchange.exchange.response(own_name)?, it)))
        else {
            if usual.response.status == 404 && is_read(request) {
                job.note_unknown_read(name_of(request));
                if let Some(resource) = made_up::bare_resource(script.steps(), &path) {
                    usual = answer::resource(200, &resource).into();
                }
            }
            return (usual, Duration::ZERO);
        };
        let shows_plug = !script.options.has_recorded_power
            && String::from_utf8_lossy(&response.body).contains(POWER_STATE);
        let is_own_task = self.face.has_tasks && self.tasks.read(&path, context.plant).is_some();
        if is_own_task {
            return (usual, read.took);
        }
        let alters = context.faults.alters_unsupported_reads;
        let is_altered =
            !shows_plug && job.note_answer(&read, |one, other| one.answer() == other.answer(), alters);
        let mut response = self.bring_up_to_date(response, &read, context.plant);
        if is_altered {
            made_up::alter(&mut response, &read);
        }
        usual = response.into();
        (usual, read.took)
    }

    /// Puts the state of the plug into a recorded answer, and the values that were written in this run.
    fn bring_up_to_date(
        &self,
        mut response: Response,
        read: &RecordedRead<'_, RedfishStep>,
        plant: &Plant,
    ) -> Response {
        let Ok(recorded @ Value::Object(_)) = serde_json::from_slice(&response.body) else { return response };
        let mut resource = recorded.clone();
        read.missing.iter().for_each(|write| show_write(&mut resource, write, false));
        read.later.iter().for_each(|write| show_write(&mut resource, write, true));

        let follows_plug = self.job.as_ref().is_some_and(|job| !job.script.options.has_recorded_power);
        if follows_plug && response.status == 200 {
            self.show_plugs(&read.exchange.path, &mut resource, plant);
        }
        if resource != recorded {
            response.body = resource.to_string().into_bytes();
        }
        response
    }

    /// An answer that the client has had expanded holds further resources.
    fn show_plugs(&self, path: &str, resource: &mut Value, plant: &Plant) {
        if resource.get(POWER_STATE).is_some() {
            // The emulator may not know the recorded chassis. With a single system, the chassis has the power of that.
            let content = self.face.content();
            let shown = match content.systems.as_slice() {
                [system] if path.starts_with("/redfish/v1/Chassis/") => system.clone(),
                _ => content.resolve(path),
            };
            power::show(&self.face, &shown, resource, plant);
        }
        for place in shown::places(&self.face, resource).into_iter().filter(|it| !it.pointer.is_empty()) {
            if let Some(inner) = resource.pointer_mut(&place.pointer) {
                self.show_plugs(&place.address, inner, plant);
            }
        }
    }

    /// Notes how a request was answered in the end.
    pub(super) fn tell_job(
        &mut self,
        now: Duration,
        (request, target): (&Request, RedfishTarget),
        write: Option<usize>,
        is_accepted: bool,
        context: &mut FaceContext<'_>,
    ) {
        let (Some(job), Some(recorded)) = (&mut self.job, &self.face.job) else { return };
        let steps = recorded.script.steps();
        if let Some(index) = write {
            let Some(lack) = find_lack(steps, index, request) else {
                return job.note_write(now, index, is_accepted, context);
            };
            let mut setting = setting_of(request, false);
            setting.name = format!("a variant of {} ({})", name_of(request), lack.words);
            return job.note_unrecorded(now, setting, false, context);
        }
        let path = address::from_target(&request.target);
        if recorded.sessions.is_own(&path)
            || recorded.sessions.is_emulated(&path, self.logins.last_session_id())
        {
            return;
        }

        // The plant knows one kind of restart, but a graceful one is not a forced one.
        let restart = RequestKind::Command(PowerCommand::Reset);
        let is_restart = |step: &RedfishStep| RedfishTarget::decode(&self.face, &step.request).op == restart;
        let is_other_restart = target.op == restart && steps.iter().any(|it| is_restart(&it.exchange));
        match role_of(request, target, false) {
            Some(StepRole::Setting(setting)) => job.note_unrecorded(now, setting, is_accepted, context),
            Some(StepRole::Power { .. }) if is_other_restart => {
                job.note_unrecorded(now, setting_of(request, false), false, context)
            }
            Some(StepRole::Power { .. }) if is_accepted => job.note_other_power(),
            Some(StepRole::Read | StepRole::Look)
                if !steps.iter().any(|it| is_same_read(&it.exchange, request)) =>
            {
                job.note_unrecorded_read(now, name_of(request));
            }
            _ => {}
        }
    }
}

/// Returns whether an order finds its plugs in the wanted state, which some services refuse.
fn is_idle(usual: &UsualAnswer, plant: &Plant) -> bool {
    usual
        .commands
        .iter()
        .all(|(plug, command)| command.goal() == plant.plugs().get(*plug).map(|it| it.power()))
}

fn is_same_read(step: &RedfishStep, request: &Request) -> bool {
    let [recorded, asked] =
        [&step.request, request].map(|it| it.target.split_once('?').map(|(_, query)| query));
    step.request.method == request.method
        && recorded == asked
        && is_read(request)
        && step.path == address::from_target(&request.target)
}

/// Makes a resource show a write as done, or as not done. No recording has the values before it, so they are null.
fn show_write(resource: &mut Value, write: &RedfishStep, is_done: bool) {
    let mut content: Value = serde_json::from_slice(&write.request.body).unwrap_or_default();
    match write.path.rsplit('.').next() {
        Some("InsertMedia" | "InsertVirtualMedia") => {
            content = json!({"Image": content["Image"], "Inserted": true})
        }
        Some("EjectMedia" | "EjectVirtualMedia") => content = json!({"Image": null, "Inserted": false}),
        _ => {}
    }
    visit_leaves(&content, "", &mut |pointer, value| {
        if let Some(shown) = resource.pointer_mut(pointer).filter(|_| pointer != "/Password") {
            *shown = match value {
                _ if is_done => value.clone(),
                Value::Bool(flag) => Value::Bool(!flag),
                _ => Value::Null,
            };
        }
    });
}

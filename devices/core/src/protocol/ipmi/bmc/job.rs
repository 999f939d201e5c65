//! The answers of a BMC that has the [recording of a command](crate::replay::job) laid over it.

use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::ipmi::bridge::BridgedRequest;
use fencelab_wire::ipmi::command::number;
use fencelab_wire::ipmi::{CompletionCode, NetFn, Request, Response};

use super::{Bmc, op};
use crate::face::FaceContext;
use crate::fault::RequestKind;
use crate::protocol::ipmi::job::role_of;
use crate::replay::job::StepRole;

/// The operation of Set User Password that sets one (IPMI 2.0 §22.30).
const SET_PASSWORD: u8 = 2;
/// The length of the data that replaces an error. A client rejects any other for the name of an empty slot (§22.29).
const USER_NAME_BYTES: usize = 16;

/// What the recording says about a request.
#[derive(Default)]
pub(super) struct JobAnswer {
    /// The answer that replaces the built-in one and that of any rule.
    pub(super) response: Option<Response>,
    /// The answer for a read whose recorded one is out of date, if there is no built-in one.
    pub(super) last_resort: Option<Response>,
    pub(super) delay: Duration,
    /// The index of the recorded write.
    write: Option<usize>,
    /// Whether the recording has the request among its reads.
    is_recorded_read: bool,
}

impl Bmc {
    /// Lets the faults recognize a repeated command. The wrapper of a bridged one differs each time.
    pub(super) fn note_content(&self, request: &Request, context: &mut FaceContext<'_>) {
        if !BridgedRequest::is_send_message(request) {
            let head = [self.controller.address, request.netfn.0, request.command];
            context.faults.note_content(|| [&head[..], &request.data].concat());
        }
    }

    pub(super) fn ask_job(&mut self, request: &Request, context: &FaceContext<'_>) -> JobAnswer {
        let address = self.controller.address;
        let Some(job) = self.job.as_mut().filter(|_| !BridgedRequest::is_send_message(request)) else {
            return JobAnswer::default();
        };
        let script = Arc::clone(&job.script);
        let role = role_of(address, request, false);
        job.note_request(role == StepRole::Look);

        if let Some(index) = job.find_write(|it| it.is_repeated_by(address, request)) {
            let step = &script.steps()[index];
            // Whether a power command fits the state of the plug is for the emulator to say.
            let holds = |it: &Response| {
                !step.is_power()
                    || !it.completion.is_ok() && it.completion != CompletionCode::NOT_IN_PRESENT_STATE
            };
            let response = step.exchange.response.clone().filter(holds);
            return JobAnswer {
                response,
                delay: job.delay_of(index),
                write: Some(index),
                ..JobAnswer::default()
            };
        }

        let read = job.read(
            &script,
            |it| it.is_repeated_by(address, request),
            |it| it.is_shown_by(address, request),
        );
        let Some(read) = read else { return JobAnswer::default() };
        let mut answer = JobAnswer { delay: read.took, is_recorded_read: true, ..JobAnswer::default() };
        let mut response = read.exchange.response.clone();
        if read.missing.is_empty() && read.later.is_empty() {
            answer.response =
                response.filter(|_| role != StepRole::Look || script.options.has_recorded_power);
            let alters = context.faults.alters_unsupported_reads;
            if let Some(response) = &mut answer.response
                && job.note_answer(&read, |one, other| one.response == other.response, alters)
            {
                alter(request, response);
            }
            return answer;
        }
        // An answer ends with the value that was written.
        for (response, write) in response.iter_mut().zip(read.missing.last()) {
            let bytes = response.data.iter_mut().rev().zip(write.request.data.iter().rev());
            bytes.take_while(|(shown, written)| **shown == **written).for_each(|(shown, _)| *shown = 0);
        }
        answer.last_resort = response;
        answer
    }

    /// Notes how a request was answered in the end.
    pub(super) fn tell_job(
        &mut self,
        now: Duration,
        request: &Request,
        answer: &JobAnswer,
        is_accepted: bool,
        context: &mut FaceContext<'_>,
    ) {
        let Some(job) = &mut self.job else { return };
        if op::request_kind(request) != RequestKind::Session {
            let mut later =
                job.script.steps().iter().skip(answer.write.map_or(usize::MAX, |index| index + 1));
            let goes_on = later.any(|step| op::request_kind(&step.exchange.request) != RequestKind::Session);
            job.note_new_password(is_accepted && goes_on && sets_password(request));
        }
        match (answer.write, role_of(self.controller.address, request, false)) {
            (Some(index), _) => job.note_write(now, index, is_accepted, context),
            (None, _) if answer.is_recorded_read => {}
            (None, StepRole::Read | StepRole::Look) if op::request_kind(request) != RequestKind::Session => {
                let name = format!("`{}`", request.name());
                if !is_accepted {
                    job.note_unknown_read(name.clone());
                }
                job.note_unrecorded_read(now, name);
            }
            (None, StepRole::Setting(setting)) => job.note_unrecorded(now, setting, is_accepted, context),
            (None, StepRole::Power { .. }) if is_accepted => job.note_other_power(),
            (None, _) => {}
        }
    }
}

fn sets_password(request: &Request) -> bool {
    (request.netfn, request.command) == (NetFn::APP, number::SET_USER_PASSWORD)
        && request.data.get(1).is_some_and(|operation| operation & 3 == SET_PASSWORD)
}

/// Changes each bit of an answer, and turns an error into a success.
fn alter(request: &Request, response: &mut Response) {
    // The first byte is the number of slots for users, which no write changes (IPMI 2.0 §22.27).
    let fixed = usize::from((request.netfn, request.command) == (NetFn::APP, number::GET_USER_ACCESS));
    response.data.iter_mut().skip(fixed).for_each(|byte| *byte = !*byte);
    if !response.completion.is_ok() {
        (response.completion, response.data) = (CompletionCode::OK, vec![b'?'; USER_NAME_BYTES]);
    }
}

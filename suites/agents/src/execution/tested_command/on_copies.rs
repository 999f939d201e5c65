//! Runs a command on healthy copies of a built-in device, and observes what a recording of that run would show.

use std::time::Duration;

use fencelab_devices::fault::RequestKind;
use fencelab_devices::replay::UNRECORDED_WRITES_MAX;
use fencelab_devices::{Device, Power, PowerCommand, RequestOutcome};
use fencelab_learn::RecordedJob;
use fencelab_transcript::TranscriptEvent;
use fencelab_transcript::redact::Redactor;

use super::TestedCommand;
use crate::execution::client::{ClientOutput, ClientRun, RunLimit};
use crate::execution::run_error::RunError;
use crate::execution::stop::StopHandle;
use crate::model::run::{AgentExit, AgentRun, DeviceRequest};

/// The answer with which Redfish asks for the login. Many clients send theirs only then.
const CHALLENGE: &str = "status 401";

/// One run on healthy copies.
#[derive(Debug)]
pub struct CopiesRun {
    /// How the command has ended.
    pub exit: AgentExit,
    /// What it has done on each copy.
    pub visits: Vec<CopyVisit>,
    /// Its output, and what its sandbox has blocked.
    pub output: ClientOutput,
}

/// What a command has done on one copy. Nothing in it is masked.
pub struct CopyVisit {
    /// Whether anything has arrived.
    pub made_contact: bool,
    /// Whether the copy has understood a request, even if only to refuse it.
    pub has_requests: bool,
    /// Whether a request has passed the login.
    pub is_served: bool,
    /// The power commands that the copy has accepted.
    pub power: RecordedJob,
    /// Whether it has accepted another write.
    pub has_settings: bool,
    /// The writes that it has refused, or does not know.
    pub refused_writes: Vec<DeviceRequest>,
    /// The same for reads.
    pub refused_reads: Vec<DeviceRequest>,
    /// The last request that is no part of a login or a logout.
    pub last_request: Option<DeviceRequest>,
    /// All that was said.
    pub dialogue: Vec<TranscriptEvent>,
}

impl std::fmt::Debug for CopyVisit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CopyVisit").field("power", &self.power).finish_non_exhaustive()
    }
}

impl TestedCommand {
    /// Runs the command once, with all plugs in this state. With a `limit`, it is killed after that time at the latest.
    ///
    /// # Errors
    /// The command cannot be started, or was interrupted.
    pub fn run_on_copies(
        &self,
        power: Power,
        limit: Option<Duration>,
        stop: &StopHandle,
    ) -> Result<CopiesRun, RunError> {
        let limit = limit.map_or(self.limit(), |limit| RunLimit { while_polling: limit, longest: limit });
        let ClientRun { run, output, others, .. } =
            self.run_prepared(power, limit, stop, &keep_everything)?;

        let exit = run.exit.clone();
        let visits = [run].into_iter().chain(others.into_iter().map(|other| other.run)).map(CopyVisit::of);
        let mut visits = Vec::from_iter(visits);
        // A copy sees nothing of a client that distrusts its certificate, or that speaks no TLS.
        for (visit, has_begun) in visits.iter_mut().zip(&output.handshakes) {
            visit.made_contact |= has_begun;
        }
        Ok(CopiesRun { exit, visits, output })
    }

    /// Returns a line of its output without its secrets, and without any other value that may be one.
    #[must_use]
    pub fn mask_output(&self, line: &str) -> String {
        let line = self.mask(line);
        let mut redactor = Redactor::default();
        for value in self.client.settings().values.unknown_in(&line) {
            redactor.add_secret("token", &value.sent);
        }
        redactor.scan().mask_known(&line)
    }
}

fn keep_everything(_position: usize, device: &mut Device) {
    device.record();
    device.keep_requests(1 << 20);
}

impl CopyVisit {
    fn of(run: AgentRun) -> Self {
        let notes = run.device.unwrap_or_default();
        let outcome = notes.replay.unwrap_or_default();
        // A copy has no recording, so each write that is no power command counts as an unrecorded one.
        let writes = Vec::from_iter(outcome.divergences.iter().map(|write| write.at));
        let is_write = |request: &DeviceRequest| {
            matches!(request.kind, RequestKind::Command(_) | RequestKind::Control)
                || is_http_write(request)
                || writes.contains(&request.at)
                || writes.get(UNRECORDED_WRITES_MAX - 1).is_some_and(|last| request.at > *last)
        };
        let (refused_writes, refused_reads) = refused_requests(&run.requests).partition(is_write);

        Self {
            made_contact: run.made_contact,
            has_requests: !run.requests.is_empty(),
            is_served: outcome.answered > 0,
            power: RecordedJob::of_orders(&notes.orders),
            has_settings: !notes.settings.is_empty(),
            refused_writes,
            refused_reads,
            last_request: run.requests.iter().rfind(|it| it.kind != RequestKind::Session).cloned(),
            dialogue: run.dialogue,
        }
    }

    /// Returns whether the copy has accepted a write.
    #[must_use]
    pub fn has_written(&self) -> bool {
        self.has_settings || !self.power.is_empty()
    }

    /// Returns whether it has refused nothing but to switch on, as many devices do if the plug is on already.
    #[must_use]
    pub fn has_refused_only_on(&self) -> bool {
        self.refused_writes.iter().all(|write| write.kind == RequestKind::Command(PowerCommand::On))
    }
}

/// A service refuses some requests before it compares them with a recording, such as those without a login.
fn is_http_write(request: &DeviceRequest) -> bool {
    request.request.split_once(" /").is_some_and(|(method, path)| {
        !(["GET", "HEAD", "OPTIONS"].contains(&method) && path.starts_with("redfish"))
    })
}

fn refused_requests(requests: &[DeviceRequest]) -> impl Iterator<Item = DeviceRequest> {
    let refused = requests.iter().enumerate().filter(|(index, request)| {
        let mut later = requests[index + 1..].iter();
        let is_repeated_with_login = request.answer == CHALLENGE
            && later.any(|it| it.request == request.request && it.answer != CHALLENGE);
        matches!(
            request.outcome,
            RequestOutcome::Refused | RequestOutcome::Unknown | RequestOutcome::Unanswered
        ) && request.kind != RequestKind::Session
            && !is_repeated_with_login
    });
    refused.map(|(_, request)| request.clone())
}

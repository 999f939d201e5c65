//! A user's own command as the subject of a search. It takes the place of an agent, and runs as it does in a replay.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::{Credentials, DeviceSpec, Power};
use fencelab_exec::sandbox::BlockedAttempts;
use fencelab_transcript::Transcript;
use fencelab_transcript::redact::Redactor;

use crate::exec::client::{
    ClientCommand, ClientFailure, ClientOutput, ClientRunner, RunLimit, shown_words, without_password,
};
use crate::exec::discovery::AgentUnderTest;
use crate::exec::loopback::ProcessEnvironment;
use crate::exec::stop::{CaseCutoff, StopHandle};
use crate::model::account::Account;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RunClock;
use crate::model::promise::{CommandPromise, POLLING_LIMIT};
use crate::model::run::{AgentExit, AgentRun};

/// A command that hardly sends anything may be waiting for one long timeout after another.
const SILENT_LIMIT: Duration = Duration::from_secs(3600);
/// The least time that a run gets once the command is known to hang.
const LIMIT_AFTER_HANG: Duration = Duration::from_secs(60);

/// A command, and what its runs have shown so far.
#[derive(Debug)]
pub struct TestedCommand {
    pub(crate) client: Arc<dyn ClientCommand>,
    /// The login that the devices accept.
    credentials: Credentials,
    /// The plug that it switches.
    pub(crate) plug: String,
    history: Mutex<RunHistory>,
    /// The recording of the command.
    recording: Transcript,
    /// Each device that was asked for, with its copy that accepts the recorded login.
    devices: Mutex<Vec<[Arc<DeviceSpec>; 2]>>,
    /// What the sandbox has blocked in any case.
    blocked: Mutex<BlockedAttempts>,
    /// What it has blocked on a healthy device, where the command works anyway.
    blocked_when_healthy: BlockedAttempts,
}

/// How long the runs of a command have taken.
#[derive(Debug, Default)]
pub(crate) struct RunHistory {
    has_hung: bool,
    longest: Duration,
}

/// The result of a command on a healthy device.
#[derive(Debug)]
pub struct HealthyRun {
    /// How the command has ended.
    pub exit: AgentExit,
    /// The plug of its first power command that the device has accepted.
    pub plug: Option<String>,
    /// Its output, and what its sandbox has blocked.
    pub output: ClientOutput,
}

impl TestedCommand {
    /// Creates a command that has not run yet.
    #[must_use]
    pub fn new(client: Arc<dyn ClientCommand>, recording: Transcript) -> Self {
        let mut credentials = client.settings().credentials.clone();
        if let Some(user) = &client.settings().recorded_user {
            credentials.user.clone_from(user);
        }
        Self {
            client,
            credentials,
            plug: String::new(),
            history: Mutex::default(),
            recording,
            devices: Mutex::default(),
            blocked: Mutex::default(),
            blocked_when_healthy: BlockedAttempts::default(),
        }
    }

    /// Returns a copy of a device that accepts the login of the command, such as its user and protocols for SNMPv3.
    pub(crate) fn with_own_login(&self, spec: &Arc<DeviceSpec>) -> Arc<DeviceSpec> {
        let mut devices = lock(&self.devices);
        if let Some([_, copy]) = devices.iter().find(|[known, _]| Arc::ptr_eq(known, spec)) {
            return Arc::clone(copy);
        }
        let copy = Arc::new(spec.accepting_recorded_login(&self.recording, &self.client.settings().login));
        devices.push([Arc::clone(spec), Arc::clone(&copy)]);
        copy
    }

    /// Notes what the sandbox has blocked in a case. Returns whether the case can be judged: a script that cannot write
    /// down a fault may forget it.
    pub(crate) fn note_blocked(&self, attempts: &BlockedAttempts) -> bool {
        lock(&self.blocked).add_new(attempts, &self.blocked_when_healthy);
        attempts.changes.is_empty()
    }

    /// Returns the blocked attempts that prevent a pass. Nothing shows what the command would have done otherwise.
    pub(crate) fn blocked_attempts(&self) -> BlockedAttempts {
        lock(&self.blocked).clone()
    }

    /// Runs the command once, on a device whose plugs all have this power. If the command shows a login that fencelab
    /// has not found in it, the devices accept that login from then on.
    ///
    /// # Errors
    /// The command cannot be started, or was interrupted.
    pub fn try_on(
        &mut self,
        spec: &Arc<DeviceSpec>,
        power: Power,
        stop: &StopHandle,
    ) -> Result<HealthyRun, String> {
        let mut spec = DeviceSpec::clone(&self.with_own_login(spec));
        spec.plant.plugs.iter_mut().for_each(|(_, start)| *start = power);
        let spec = Arc::new(spec);

        let (mut run, mut output) = self.run_alone(&spec, stop)?;
        let shown = output.shown_login.take().filter(|_| self.client.settings().login.takes_any_password);
        if let Some(shown) = shown.filter(|shown| *shown != self.credentials) {
            self.credentials = shown;
            (run, output) = self.run_alone(&spec, stop)?;
        }
        self.blocked_when_healthy = output.blocked.clone();
        let plug =
            run.device.as_ref().and_then(|device| device.orders.first()).map(|order| order.plug.clone());
        Ok(HealthyRun { exit: run.exit, plug, output })
    }

    fn run_alone(
        &self,
        spec: &Arc<DeviceSpec>,
        stop: &StopHandle,
    ) -> Result<(AgentRun, ClientOutput), String> {
        let processes = ProcessEnvironment::new(false, false).map_err(|error| error.to_string())?;
        let runner = ClientRunner {
            processes: &processes,
            cutoff: &CaseCutoff::new(None, stop),
            client: &*self.client,
            credentials: &self.credentials,
            spec: Arc::clone(spec),
            case: &Case::healthy(&spec.id, "", Action::Call, "", Power::On),
            limit: self.wait_for_turn().limit(),
            followed: None,
        };
        let mut clock = match &self.client.settings().real_time {
            Some(why) => RunClock::Real(why.clone()),
            None => RunClock::Virtual,
        };
        loop {
            match runner.run(&clock) {
                Ok(result) => return Ok(result),
                Err(ClientFailure::Ungoverned(why)) => clock = RunClock::Real(why.to_string()),
                Err(ClientFailure::NotRun(why)) => return Err(why),
            }
        }
    }

    /// Returns the subject that a [plan](crate::Plan::subjects) takes. `program` names it in reports. If that is the
    /// path of a script, its lines are followed.
    #[must_use]
    pub fn into_subject(
        self,
        program: &str,
        (action, plug): (Action, String),
        promise: CommandPromise,
    ) -> AgentUnderTest {
        let mut subject = AgentUnderTest::of_command(program);
        subject.metadata.actions = vec![action];
        subject.metadata.promise = Some(promise);
        subject.command = Some(Arc::new(Self { plug, ..self }));
        subject
    }

    /// Returns the words of the command without their secrets.
    #[must_use]
    pub fn shown_words(&self) -> Vec<String> {
        shown_words(&*self.client, &self.credentials)
    }

    /// Returns a line of its script or of its output without its secrets.
    #[must_use]
    pub fn mask(&self, line: &str) -> String {
        Redactor::new(self.client.settings().secrets.clone())
            .mask_quotation(&without_password(line, &self.credentials))
    }

    pub(crate) fn credentials(&self) -> &Credentials {
        &self.credentials
    }

    pub(crate) fn account(&self) -> Account {
        Account { user: self.credentials.user.clone(), password: self.credentials.password.clone() }
    }

    /// Waits until no other run of the command is under way. Each run may lower the time limit of the next.
    pub(crate) fn wait_for_turn(&self) -> MutexGuard<'_, RunHistory> {
        lock(&self.history)
    }
}

impl RunHistory {
    /// Returns when the next run is killed. Each hang costs a thousand polls, so only the first one is waited for.
    pub(crate) fn limit(&self) -> RunLimit {
        let while_polling =
            if self.has_hung { LIMIT_AFTER_HANG.max(self.longest * 2) } else { POLLING_LIMIT };
        RunLimit { while_polling: while_polling.min(POLLING_LIMIT), longest: SILENT_LIMIT }
    }

    pub(crate) fn note(&mut self, run: &AgentRun) {
        if run.exit == AgentExit::Killed {
            self.has_hung = true;
        } else {
            self.longest = self.longest.max(run.took());
        }
    }
}

//! A user's own command as the subject of a search. It takes the place of an agent, and runs as it does in a replay.
//!
//! All devices of its rack are served in each run. One of them gets the faults of the case, and the others are healthy.
//! If that one is a fallback, the first device fails too, because the command would not turn to the fallback otherwise.

mod on_copies;
mod whole_job;

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::fault::Fault;
use fencelab_devices::{Device, DeviceSpec, Power};
use fencelab_exec::sandbox::BlockedAttempts;
use fencelab_learn::RecordedJob;
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::uploads;

pub use self::on_copies::{CopiesRun, CopyVisit};
use crate::execution::client::{
    ClientCommand, ClientFailure, ClientOutput, ClientRun, ClientRunner, OtherDevices, RunLimit,
    without_password,
};
use crate::execution::discovery::AgentUnderTest;
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::run_error::RunError;
use crate::execution::shown_login;
use crate::execution::stop::{CaseCutoff, StopHandle};
use crate::execution::tested_device::TestedDevice;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RunClock;
use crate::model::job::{self, DeviceJob, FAULTY_DEVICE, change};
use crate::model::promise::{CommandPromise, POLLING_LIMIT};
use crate::model::rack_outcome::RackOutcome;
use crate::model::run::{AgentExit, AgentRun};

/// A command that hardly sends anything may be waiting for one long timeout after another.
const SILENT_LIMIT: Duration = Duration::from_secs(3600);
/// The least time that a run gets once the command is known to hang.
const LIMIT_AFTER_HANG: Duration = Duration::from_secs(60);

/// A command, and what its runs have shown so far.
#[derive(Debug)]
pub struct TestedCommand {
    /// The command as it is set up for the whole rack.
    pub(crate) client: Arc<dyn ClientCommand>,
    /// The devices in the order in which the client serves them. The fallback devices come last.
    pub devices: Vec<TestedDevice>,
    promise: CommandPromise,
    /// The job of each device. That of a fallback is what it does for the first device.
    jobs: Vec<DeviceJob>,
    history: Mutex<RunHistory>,
    /// What the sandbox has blocked in any case.
    blocked: Mutex<BlockedAttempts>,
}

/// What the runs of a command have shown.
#[derive(Debug, Default)]
struct RunHistory {
    has_hung: bool,
    /// Whether a healthy case has had its writes in other exchanges than those at which the cases refuse them.
    has_moved_writes: bool,
    longest: Duration,
}

/// The result of a command on healthy devices.
#[derive(Debug)]
pub struct HealthyRun {
    /// How the command has ended.
    pub exit: AgentExit,
    /// What it has done on each device.
    pub visits: Vec<DeviceVisit>,
    /// Its output, and what its sandbox has blocked.
    pub output: ClientOutput,
}

/// What a command has done on one healthy device.
#[derive(Debug)]
pub struct DeviceVisit {
    /// The power commands that the device has accepted.
    pub writes: RecordedJob,
    run: AgentRun,
}

impl HealthyRun {
    fn of(ClientRun { run, output, others, .. }: ClientRun) -> Self {
        let exit = run.exit.clone();
        let visits = [run].into_iter().chain(others.into_iter().map(|other| other.run)).map(DeviceVisit::of);
        Self { visits: visits.collect(), exit, output }
    }
}

impl DeviceVisit {
    fn of(run: AgentRun) -> Self {
        let orders = run.device.as_ref().map_or(&[][..], |notes| &notes.orders);
        Self { writes: RecordedJob::of_orders(orders), run }
    }

    /// Returns whether the command has tried to reach the device.
    #[must_use]
    pub fn made_contact(&self) -> bool {
        self.run.made_contact
    }

    /// Returns whether the device has accepted a power command, or served a request after the login.
    #[must_use]
    pub fn was_served(&self, device: &TestedDevice) -> bool {
        let outcome = self.run.device.as_ref().and_then(|notes| notes.replay.as_ref());
        !self.writes.is_empty() || device.is_standard && outcome.is_some_and(|it| it.answered > 0)
    }

    /// Says what the emulated device lacks, if that may have made the command fail.
    #[must_use]
    pub fn describe_lack(&self) -> Option<String> {
        self.run.replay_outcome()?.describe_lack()
    }

    fn has_written(&self) -> bool {
        !self.writes.is_empty() || !setting_exchanges(&self.run).is_empty()
    }
}

fn setting_exchanges(run: &AgentRun) -> Vec<u32> {
    let settings = run.device.iter().flat_map(|notes| &notes.settings);
    let mut exchanges = Vec::from_iter(settings.map(|setting| setting.exchange));
    exchanges.dedup();
    exchanges
}

fn command_exchanges(run: &AgentRun) -> Vec<u32> {
    let commands = run.requests.iter().filter(|request| request.orders().next().is_some());
    commands.map(|request| request.exchange).collect()
}

impl TestedCommand {
    /// Creates a command that has not run yet. There must be at least one device.
    #[must_use]
    pub fn new(
        client: Arc<dyn ClientCommand>,
        mut devices: Vec<TestedDevice>,
        promise: CommandPromise,
    ) -> Self {
        let knows_plugs = devices.iter().any(|device| !device.writes.commands.is_empty());
        devices.iter_mut().for_each(|device| device.has_recorded_power = !knows_plugs);
        Self {
            client,
            devices,
            promise: if knows_plugs { promise } else { CommandPromise::Accepted },
            jobs: Vec::new(),
            history: Mutex::default(),
            blocked: Mutex::default(),
        }
    }

    /// Returns the action that describes the whole job.
    #[must_use]
    pub fn action(&self) -> Action {
        job::common_action(self.devices.iter().filter(|it| !it.is_fallback).map(|it| &it.writes))
    }

    /// Runs the command on healthy devices. If the command shows a login that fencelab has
    /// not found in it, the device accepts that login from then on.
    ///
    /// # Errors
    /// The command cannot be started, or was interrupted.
    pub fn try_once(&mut self, stop: &StopHandle) -> Result<HealthyRun, RunError> {
        let power = job::usual_start(self.action());
        let mut result = self.run_healthy(power, stop)?;
        // A command may stop at the first device that refuses it.
        for _ in 0..self.devices.len() {
            if !self.adopt_shown_logins(&result) {
                break;
            }
            result = self.run_healthy(power, stop)?;
        }

        Ok(HealthyRun::of(result))
    }

    /// Says how the writes of a healthy run differ from the recorded ones. A run that has failed may have stopped early.
    #[must_use]
    pub fn find_changes(&self, healthy: &HealthyRun) -> Vec<String> {
        let mut all = Vec::new();
        for (device, visit) in self.devices.iter().zip(&healthy.visits).filter(|(it, _)| !it.is_fallback) {
            let mut changes =
                if device.is_standard { change::unrecorded_writes(&visit.run) } else { Vec::new() };
            if healthy.exit.is_success() && !visit.made_contact() && !device.writes.is_empty() {
                all.push(format!("it no longer contacts {}", device.name));
            } else if healthy.exit.is_success() {
                changes.extend(change::other_write(&device.writes, &visit.run));
            }
            let place = if self.devices.len() > 1 { format!("on {}, ", device.name) } else { String::new() };
            all.extend(changes.iter().map(|change| self.mask(&format!("{place}{change}"))));
        }
        all
    }

    fn run_healthy(&self, power: Power, stop: &StopHandle) -> Result<ClientRun, RunError> {
        self.run_with(power, None, stop)
    }

    /// Runs the command. Only the first device has a fault, if there is one.
    fn run_with(
        &self,
        power: Power,
        fault: Option<&Fault>,
        stop: &StopHandle,
    ) -> Result<ClientRun, RunError> {
        let add_fault = |position, device: &mut Device| {
            device.set_faults(Vec::from_iter(fault.filter(|_| position == 0).cloned()));
        };
        self.run_prepared(power, self.limit(), stop, &add_fault)
    }

    /// Runs the command, after `prepare` has got each device with its position.
    fn run_prepared(
        &self,
        power: Power,
        limit: RunLimit,
        stop: &StopHandle,
        prepare: &dyn Fn(usize, &mut Device),
    ) -> Result<ClientRun, RunError> {
        let processes = ProcessEnvironment::new(false, false).map_err(|error| error.to_string())?;
        let first = &self.devices[0];
        let runner = ClientRunner {
            processes: &processes,
            cutoff: &CaseCutoff::new(None, stop),
            client: &*self.client,
            settings: &first.settings,
            credentials: &first.credentials,
            case: &Case::healthy(&first.spec.id, "", Action::Call, "", power),
            limit,
            followed: None,
            warm: None,
        };
        let mut clock = self.client.settings().real_time.clone().map_or(RunClock::Virtual, RunClock::Real);
        loop {
            let (mut target, mut others) = (first.create(power, 1, None), self.other_devices(0, power));
            let all = [&mut target].into_iter().chain(&mut others.devices);
            all.enumerate().for_each(|(position, device)| prepare(position, device));
            match runner.run(&clock, target, others) {
                Ok(result) => return Ok(result),
                Err(ClientFailure::Ungoverned(why)) => clock = RunClock::Real(why.to_string()),
                Err(ClientFailure::Failed(why)) => return Err(why),
            }
        }
    }

    /// Returns whether any login has changed. Devices that the command has not reached get that of the first change.
    fn adopt_shown_logins(&mut self, result: &ClientRun) -> bool {
        let tapes =
            [result.tape.as_deref()].into_iter().chain(result.others.iter().map(|other| other.tape.as_ref()));
        let mut first_change = None;
        let runs = [&result.run].into_iter().chain(result.others.iter().map(|other| &other.run));
        for (position, (device, (tape, run))) in self.devices.iter_mut().zip(tapes.zip(runs)).enumerate() {
            let mut shown = tape.and_then(|tape| shown_login::find(tape, &device.credentials));
            if shown.is_none() && run.device.as_ref().is_some_and(|notes| notes.orders.is_empty()) {
                shown =
                    tape.and_then(|it| shown_login::find_typed(it, &device.recording, &device.credentials));
            }
            if shown.is_none() && run.was_kept_out() {
                shown = self.client.called_login(position, &device.credentials);
            }
            let login = shown.or(first_change.clone()).filter(|_| device.settings.login.takes_any_password);
            if let Some(login) = login.filter(|login| *login != device.credentials) {
                first_change.get_or_insert(login.clone());
                device.credentials = login;
            }
        }
        first_change.is_some()
    }

    /// Returns the subject that a [plan](crate::Plan::subjects) takes, and one device of each kind. `program` names the
    /// subject in reports. If that is the path of a script, its lines are followed. If `only` names a device, no other
    /// gets faults.
    #[must_use]
    pub fn into_subject(
        mut self,
        program: &str,
        healthy: HealthyRun,
        only: Option<&str>,
    ) -> (AgentUnderTest, Vec<Arc<DeviceSpec>>) {
        let reads_raw_answers = self.mentions_raw_requests(program);
        let mut kinds: Vec<Arc<DeviceSpec>> = Vec::new();
        for (device, visit) in self.devices.iter().zip(healthy.visits) {
            let is_used = !device.is_fallback || device.trigger.is_some();
            let is_chosen = is_used && only.is_none_or(|name| name == device.name);
            if is_chosen && !kinds.iter().any(|kind| is_same_kind(kind, &device.spec)) {
                kinds.push(Arc::clone(&device.spec));
            }
            let kind = kinds.iter().find(|kind| is_chosen && is_same_kind(kind, &device.spec));
            self.jobs.push(DeviceJob {
                name: device.name.clone(),
                kind: kind.map(|kind| kind.id.clone()).unwrap_or_default(),
                writes: if device.is_fallback { self.fallback_job(device, 0) } else { device.writes.clone() },
                is_fallback: device.is_fallback,
                unwatched: job::unwatched_states(&visit.run),
                setting_exchanges: setting_exchanges(&visit.run),
                command_exchanges: command_exchanges(&visit.run),
                reads_raw_answers,
            });
        }

        let mut subject = AgentUnderTest::of_command(program);
        subject.metadata.actions = vec![self.action()];
        subject.metadata.promise = Some(self.promise);
        subject.metadata.jobs = self.jobs.as_slice().into();
        subject.command = Some(Arc::new(self));
        (subject, kinds)
    }

    /// Returns whether its words or its script have the word `raw`, as in `ipmitool raw`, `ipmi-raw` and `raw_command`.
    fn mentions_raw_requests(&self, program: &str) -> bool {
        let words = &self.client.settings().shown_words;
        let files = words.iter().map(String::as_str).chain([program]).filter(|it| Path::new(it).is_file());
        let mut texts = files.flat_map(std::fs::read_to_string).chain(words.iter().cloned());
        texts.any(|text| text.split(|letter: char| !letter.is_alphanumeric()).any(|word| word == "raw"))
    }

    /// Returns the position of the device that gets the faults of a case.
    pub(crate) fn position_of_faulty(&self, case: &Case) -> usize {
        job::position_of_faulty(&self.jobs, case).unwrap_or_default()
    }

    /// Returns the case and the description with which the faulty device is made. `spec` is that of its kind, in the shape
    /// of the case.
    pub(crate) fn complete(&self, case: &Case, spec: &Arc<DeviceSpec>) -> (Case, Arc<DeviceSpec>) {
        let position = self.position_of_faulty(case);
        let (device, mut case) = (&self.devices[position], case.clone());
        job::aim(&mut case, &self.jobs[position].writes);
        let spec = device
            .adapt(if case.options.contains_key(FAULTY_DEVICE) { &device.spec } else { spec }, &case.faults);
        (case, spec)
    }

    /// Creates all devices but the one at this position.
    pub(crate) fn other_devices(&self, position: usize, power: Power) -> OtherDevices {
        let others = (1..).zip(&self.devices).enumerate().filter(|(index, _)| *index != position);
        let trigger = self.devices[position].trigger.as_ref();
        let devices =
            others.map(|(index, (seed, device))| device.create(power, seed, trigger.filter(|_| index == 0)));
        OtherDevices { position, devices: devices.collect() }
    }

    /// Judges the devices of a run that had no faults.
    pub(crate) fn judge_others(&self, faulty: usize, result: &ClientRun) -> RackOutcome {
        let others = self.devices.iter().enumerate().filter(|(index, _)| *index != faulty);
        let mut outcome = RackOutcome::default();
        let mut fallbacks = Vec::new();
        let is_for_fallback = self.devices[faulty].is_fallback;
        let failed = if is_for_fallback { 0 } else { faulty };
        for ((index, device), run) in others.zip(result.others.iter().map(|other| &other.run)) {
            let writes =
                if device.is_fallback { self.fallback_job(device, failed) } else { device.writes.clone() };
            let plugs = writes.plugs();
            let mut orders = run.device.iter().flat_map(|notes| &notes.orders);
            let stray = orders.find(|order| !plugs.contains(&order.plug.as_str()));
            outcome.stray = outcome.stray.or(stray.map(|order| (device.name.clone(), order.clone())));

            let flaw = job::find_flaw(&writes, self.promise, run).filter(|_| index != failed);
            if !device.is_fallback {
                outcome.flaw = outcome.flaw.or(flaw.map(|flaw| (index, flaw)));
            } else if !plugs.is_empty() && !is_for_fallback {
                fallbacks.push(flaw.is_none() && run.made_contact);
            }
        }
        outcome.has_fallen_back = !fallbacks.is_empty() && fallbacks.into_iter().all(|is_done| is_done);
        outcome
    }

    /// Returns whether a run reports success without the job of the device at a position, after a read whose recorded
    /// answer may have misled it.
    pub(crate) fn may_be_misled(&self, position: usize, run: &AgentRun) -> bool {
        run.exit.is_success()
            && run.replay_outcome().is_some_and(|outcome| outcome.unsupported_read.is_some())
            && job::find_flaw(&self.jobs[position].writes, self.promise, run).is_some()
    }

    /// Says which recorded requests cannot be compared with those of the command.
    pub(crate) fn describe_uncompared(&self) -> impl Iterator<Item = String> {
        let recorded = self.devices.iter().filter(|device| !device.is_copy);
        recorded
            .filter_map(|it| Some(format!("{}: {}", it.name, uploads::describe_uncompared(&it.recording)?)))
    }

    /// Returns what a fallback has to do for the device at a position. Its recording switches one plug for each device,
    /// in their order. A single device has all plugs, as a server with two power supplies does.
    fn fallback_job(&self, fallback: &TestedDevice, position: usize) -> RecordedJob {
        let own = fallback.writes.plugs().get(position).copied();
        let mut job = fallback.writes.clone();
        let is_single = self.devices.iter().filter(|device| !device.is_fallback).count() == 1;
        job.commands.retain(|(_, plug)| is_single || Some(plug.as_str()) == own);
        job
    }

    /// Notes what the sandbox has blocked in a case. Returns whether the case can be judged: a script that cannot write
    /// down a fault may forget it.
    pub(crate) fn note_blocked(&self, attempts: &BlockedAttempts) -> bool {
        lock(&self.blocked).add(attempts);
        attempts.changes.is_empty() && !attempts.has_slow_service
    }

    /// Returns the blocked attempts that prevent a pass. Nothing shows what the command would have done otherwise.
    pub(crate) fn blocked_attempts(&self) -> BlockedAttempts {
        lock(&self.blocked).clone()
    }

    /// Returns whether its devices are copies of a built-in one, so that the user has no recording.
    pub(crate) fn has_copies(&self) -> bool {
        self.devices.iter().any(|device| device.is_copy)
    }

    /// Returns the hosts that have got a copy of this built-in device.
    pub(crate) fn hosts_with_copy_of(&self, id: &str) -> Vec<String> {
        self.devices.iter().filter(|it| it.is_copy && it.spec.id == id).map(|it| it.name.clone()).collect()
    }

    /// Returns the words of the command without their secrets.
    #[must_use]
    pub fn shown_words(&self) -> Vec<String> {
        self.client.settings().shown_words.iter().map(|word| self.without_passwords(word)).collect()
    }

    /// Returns a line of its script or of its output without its secrets.
    #[must_use]
    pub fn mask(&self, line: &str) -> String {
        let redactors = self.devices.iter().map(|device| Redactor::new(device.settings.secrets.clone()));
        redactors.fold(self.without_passwords(line), |line, redactor| redactor.mask_quotation(&line))
    }

    fn without_passwords(&self, text: &str) -> String {
        self.devices.iter().fold(text.to_owned(), |text, device| without_password(&text, &device.credentials))
    }

    /// Returns when the next run is killed. Each hang costs a thousand polls, so only the first one is waited for.
    pub(crate) fn limit(&self) -> RunLimit {
        let history = lock(&self.history);
        let while_polling =
            if history.has_hung { LIMIT_AFTER_HANG.max(history.longest * 2) } else { POLLING_LIMIT };
        RunLimit { while_polling: while_polling.min(POLLING_LIMIT), longest: SILENT_LIMIT }
    }

    /// Returns whether the cases may have refused other requests than the writes for which they were made.
    pub(crate) fn has_moved_writes(&self) -> bool {
        lock(&self.history).has_moved_writes
    }

    pub(crate) fn note_end(&self, case: &Case, run: &AgentRun) {
        let mut history = lock(&self.history);
        let job = &self.jobs[self.position_of_faulty(case)];
        let is_plain = case.faults.is_empty() && case.shape.is_empty() && case.forced.is_none();
        if is_plain && case.power == job::usual_start(case.action) && run.exit.is_success() {
            history.has_moved_writes |= setting_exchanges(run) != job.setting_exchanges;
        }
        if run.exit == AgentExit::Killed {
            history.has_hung = true;
        } else {
            history.longest = history.longest.max(run.took());
        }
    }
}

fn is_same_kind(one: &DeviceSpec, other: &DeviceSpec) -> bool {
    let [one, other] =
        [one, other].map(|it| (it.faces.first().map(|face| face.protocol()), &it.vendor, &it.model));
    one == other
}

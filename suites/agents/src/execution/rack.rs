//! The two devices of one case of an external agent, over all its runs. A run is derived from a known one if it can be. Otherwise
//! the devices are served on sockets, and the agent is started.
//!
//! A *tape* holds what the agent has sent in one run, and when. A derived run only plays a tape to the devices, so they are not
//! kept between runs. They are made anew from the tapes of the earlier runs whenever they are needed.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_clock::Ungoverned;
use fencelab_devices::{Device, DeviceSpec};
use fencelab_serve::{BoundEndpoint, DeviceHandle, DeviceTape, EndpointSecurity};
use tokio::net::TcpSocket;

use crate::execution::agent_runner::{AgentJob, CaseClock, StartMode};
use crate::execution::arguments::TargetAddress;
use crate::execution::client::{ClientFailure, ClientRun, ClientRunner};
use crate::execution::connection::{self, AuthorityFile};
use crate::execution::emulation::{self, DeviceSnapshot};
use crate::execution::executor::CaseExecutor;
use crate::execution::known_runs::{CallKey, KnownRun};
use crate::execution::local_address::LOCAL_NAME;
use crate::execution::loopback::ProcessExecutor;
use crate::execution::tested_command::TestedCommand;
use crate::execution::tested_device::TestedDevice;
use crate::execution::{second_call, unreachable};
use crate::model::account::Account;
use crate::model::call_detail::{CallDetail, ConnectFailure};
use crate::model::case::Case;
use crate::model::connection::{ConnectionDetails, ConnectionFacts};
use crate::model::protocol;
use crate::model::run::{AgentExit, AgentRun};
use fencelab_exec::agent_sandbox::CaseSandbox;
use fencelab_exec::sandbox::agents;

/// The reason why a run has no result.
#[derive(Debug)]
pub(super) enum NotPlayed {
    /// The time of the search has run out, or the machine or the sandbox has refused sockets or files.
    Cut,
    /// It has to be run in real time.
    Ungoverned(Ungoverned),
}

impl From<io::Error> for NotPlayed {
    fn from(error: io::Error) -> Self {
        tracing::warn!(%error, "no sockets or files for a case");
        NotPlayed::Cut
    }
}

/// How the runs of a case are played.
#[derive(Clone, Copy)]
pub(super) struct RackSettings {
    pub(super) is_virtual: bool,
    /// Whether a run may be derived from a known one.
    pub(super) may_derive: bool,
    pub(super) record: bool,
    /// The reason why the devices are not at the address that the case asks for.
    pub(super) address_left_out: Option<&'static str>,
}

/// Something that has happened to the devices.
enum PastEvent {
    Run { tape: Arc<DeviceTape>, start: Duration },
    FaultsCleared,
}

/// The target device of a case and its neighbour.
pub(super) struct CaseRack<'a> {
    executor: &'a ProcessExecutor<'a>,
    spec: &'a Arc<DeviceSpec>,
    case: &'a Case,
    account: Account,
    settings: RackSettings,
    /// All that has happened, from which the devices can be made again. `None` if they cannot.
    past: Option<Vec<PastEvent>>,
    /// The time of the devices while they are not served.
    now: Duration,
    served: Option<ServedDevices>,
    has_started_agent: bool,
    /// The call that comes before that of the case, until it has been played.
    first_call: Option<Case>,
    /// The folder that the calls share, if there is a first call.
    home: Option<tempfile::TempDir>,
    /// The port at which the target has listened during the first call only.
    former_port: Option<u16>,
}

/// The devices on their sockets.
struct ServedDevices {
    target: BoundEndpoint,
    neighbour: BoundEndpoint,
    security: EndpointSecurity,
    _reserved: Option<TcpSocket>,
    /// It is dropped before the sandbox, whose next case may need the same ports.
    time: CaseClock,
    sandbox: Option<CaseSandbox>,
}

impl<'a> CaseRack<'a> {
    pub(super) fn new(
        executor: &'a ProcessExecutor<'a>,
        spec: &'a Arc<DeviceSpec>,
        case: &'a Case,
        settings: RackSettings,
    ) -> Self {
        // When a caller ends the agent depends on the faults, and not only on the answers.
        // A second call also depends on the files of the first.
        let first_call = second_call::first_call(case);
        let is_derivable = settings.is_virtual
            && first_call.is_none()
            && settings.may_derive
            && !case.details.iter().any(CallDetail::ends_the_agent);
        let command = executor.subject().command.as_ref();
        let faulty = command.map(|command| &command.devices[command.position_of_faulty(case)]);
        let account = faulty.map_or_else(|| emulation::account(spec, case), TestedDevice::account);
        let past = is_derivable.then(Vec::new);
        CaseRack {
            executor,
            spec,
            case,
            account,
            settings,
            past,
            now: Duration::ZERO,
            served: None,
            has_started_agent: false,
            first_call,
            home: None,
            former_port: None,
        }
    }

    /// Returns whether any of its runs was played, and not derived.
    pub(super) fn has_started_agent(&self) -> bool {
        self.has_started_agent
    }

    /// Creates the devices, and repeats their past.
    fn create_devices(&self, record: bool) -> (Device, Device) {
        let case = self.first_call.as_ref().unwrap_or(self.case);
        let (mut target, mut neighbour) = emulation::create_devices(self.spec, case, &self.account, record);
        for (number, event) in (0..).zip(self.past.iter().flatten()) {
            match event {
                PastEvent::Run { tape, start } => drop(tape.play(&mut target, *start, number, &mut |_| true)),
                PastEvent::FaultsCleared => target.clear_faults(),
            }
            forward_commands(&mut target, &mut neighbour);
            target.take_events();
        }
        target.advance(self.now);
        neighbour.advance(self.now);
        (target, neighbour)
    }

    /// Creates a target on which a tape is tried. A first run needs no neighbour, which saves half the work.
    fn create_target(&self) -> Device {
        if self.event_number() > 0 {
            return self.create_devices(false).0;
        }

        let mut target = emulation::create_target(self.spec, self.case, &self.account, false);
        target.advance(self.now);
        target
    }

    /// Returns the position of the next run in the past of the devices. A tape needs it to tell the clients of the runs apart.
    fn event_number(&self) -> u8 {
        self.past.as_ref().map_or(0, |past| u8::try_from(past.len()).unwrap_or(u8::MAX))
    }

    /// Returns the next run of the case, derived or played.
    pub(super) fn run(&mut self, start_mode: StartMode) -> Result<AgentRun, NotPlayed> {
        let key = CallKey::new(self.executor, self.spec, self.case, start_mode);
        if let Some(command) = &self.executor.subject().command {
            return self.run_command(command, key, start_mode);
        }
        if let Some(run) = self.derive(&key) {
            return Ok(run);
        }
        self.has_started_agent = true;
        self.play_first_call(start_mode)?;
        let served = match self.served.take() {
            Some(served) => served,
            None => self.serve()?,
        };
        let (run, known) = self.start_agent(&served, self.case, start_mode)?;
        self.remember(key, &run, known);
        self.now = served.time.clock().now();
        self.served = Some(served);
        Ok(run)
    }

    /// Returns the run of a user's own command, derived or played. The command serves its device by itself.
    fn run_command(
        &mut self,
        command: &TestedCommand,
        key: CallKey,
        start_mode: StartMode,
    ) -> Result<AgentRun, NotPlayed> {
        let position = command.position_of_faulty(self.case);
        let runner = ClientRunner {
            processes: self.executor.processes,
            cutoff: &self.executor.cutoff,
            client: &*command.client,
            settings: &command.devices[position].settings,
            credentials: &command.devices[position].credentials,
            case: self.case,
            limit: command.limit(),
            followed: self.executor.subject().followed(),
            warm: self.executor.processes.warm_command.as_ref().filter(|_| start_mode == StartMode::Warm),
        };
        let masked = |mut run: AgentRun| {
            run.call.command = command.shown_words();
            runner.masked(run)
        };
        let start = self.now;
        let mut run = match self.derive(&key) {
            Some(run) => run,
            None => self.play_command(command, &runner, key)?,
        };

        // If the command also reports success after other answers, the recorded ones have not misled it.
        if command.may_be_misled(position, &run) {
            let mut devices = emulation::create_devices(self.spec, self.case, &self.account, false);
            devices.0.advance(start);
            devices.1.advance(start);
            devices.0.alter_unsupported_reads();
            let altered = self.start_command(command, &runner, (devices, start), false)?.run;
            if command.may_be_misled(position, &altered)
                && altered.replay_outcome().is_some_and(|outcome| outcome.has_altered_reads)
                && let Some(outcome) = run.device.as_mut().and_then(|device| device.replay.as_mut())
            {
                outcome.unsupported_read = None;
            }
        }
        Ok(masked(run))
    }

    /// Runs a user's command on these devices and the healthy rest of its rack, from the given time on.
    fn start_command(
        &mut self,
        command: &TestedCommand,
        runner: &ClientRunner<'_>,
        (devices, start): ((Device, Device), Duration),
        record: bool,
    ) -> Result<ClientRun, NotPlayed> {
        self.has_started_agent = true;
        let time = self.executor.processes.start_clock(self.settings.is_virtual, start, None)?;
        let others = command.other_devices(command.position_of_faulty(self.case), self.case.power);
        runner.run_on(&time, devices, others, record).map_err(|failure| match failure {
            ClientFailure::Ungoverned(why) => NotPlayed::Ungoverned(why),
            ClientFailure::Failed(_) if self.executor.cutoff.is_over() => NotPlayed::Cut,
            ClientFailure::Failed(why) => io::Error::other(why).into(),
        })
    }

    /// Plays the case with a user's command, and remembers that run.
    fn play_command(
        &mut self,
        command: &TestedCommand,
        runner: &ClientRunner<'_>,
        key: CallKey,
    ) -> Result<AgentRun, NotPlayed> {
        let devices = self.create_devices(self.settings.record);
        let result = self.start_command(command, runner, (devices, self.now), self.settings.record)?;
        let outcome = command.judge_others(command.position_of_faulty(self.case), &result);
        let ClientRun { mut run, output, mut known, .. } = result;
        command.note_end(self.case, &run);
        if !command.note_blocked(&output.blocked) {
            return Err(NotPlayed::Cut);
        }
        for process in [&mut run.process].into_iter().chain(known.as_mut().map(|it| &mut it.result.process)) {
            process.get_or_insert_default().rack = outcome.clone();
        }
        self.remember(key, &run, known);
        Ok(run)
    }

    /// Plays the first call, if one is due, and changes the device to what the second call is to find.
    fn play_first_call(&mut self, start_mode: StartMode) -> Result<(), NotPlayed> {
        let Some(first) = &self.first_call else { return Ok(()) };
        let writable = self.executor.subject().environment.writable_folder();
        self.home = Some(self.executor.processes.caller.create_home(writable)?);
        let mut served = self.serve()?;
        self.start_agent(&served, first, start_mode)?;
        self.first_call = None;

        if self.case.details.contains(&CallDetail::ClosedPort) && served.sandbox.is_none() {
            // The agent may know its device by the port, so it is the device that moves to another one.
            let BoundEndpoint { address, ref device, face, .. } = served.target;
            let elsewhere = SocketAddr::new(address.ip(), 0);
            let (network, security) = (agents::network()?, EndpointSecurity::default());
            served.target = served
                .time
                .block_on(async { BoundEndpoint::share_in(&network, device, face, elsewhere, &security) })?;
            self.former_port = Some(address.port());
        }

        let target = served.target.device.clone();
        self.served = Some(served);
        self.pause(second_call::PAUSE)?;
        target.with(|device, now| {
            second_call::change_device(device, now, self.case, &self.account, self.settings.record);
        });
        Ok(())
    }

    /// Removes the faults of the case.
    pub(super) fn clear_faults(&mut self) {
        if let Some(past) = &mut self.past {
            past.push(PastEvent::FaultsCleared);
        }
        if let Some(served) = &self.served {
            served.target.with(|target, _| target.clear_faults());
        }
    }

    /// Lets time pass while no agent runs.
    pub(super) fn pause(&mut self, duration: Duration) -> Result<(), NotPlayed> {
        self.now += duration;
        let Some(ServedDevices { time, .. }) = &self.served else { return Ok(()) };
        let paused = time.block_on(async {
            tokio::select! {
                paused = time.clock().govern(None, time.clock().sleep(duration)) => Some(paused),
                () = self.executor.cutoff.wait() => None,
            }
        });
        paused.ok_or(NotPlayed::Cut)?.map_err(NotPlayed::Ungoverned)
    }

    /// Returns the run that a known one with this call leads to, if the device would give the same answers.
    fn derive(&mut self, key: &CallKey) -> Option<AgentRun> {
        self.past.as_ref()?;
        let (start, number) = (self.now, self.event_number());
        let known = self.executor.processes.known.find(key, start, number, || self.create_target())?;
        let (mut target, mut neighbour) = self.create_devices(self.settings.record);
        let before = DeviceSnapshot::new(&target, &neighbour, start);
        known.tape.play(&mut target, start, number, &mut |_| true);
        self.now = start + known.tape.took();
        forward_commands(&mut target, &mut neighbour);
        neighbour.advance(self.now);
        let after = before.observe_since(self.case, &mut target, &neighbour);
        let mut run =
            after.into_run(self.spec, known.result.clone(), (start, self.now), self.settings.record);
        run.made_contact |= known.tried_handshake;
        // A case whose address was left out makes the same call as a plain one.
        run.connection =
            ConnectionFacts { address_left_out: self.settings.address_left_out, ..known.connection };
        // The served devices have missed this run, so the next start must serve new ones.
        self.served = None;
        self.past.as_mut()?.push(PastEvent::Run { tape: Arc::clone(&known.tape), start });
        Some(run)
    }

    /// Keeps a run for other cases, if its tape repeats it. Otherwise the devices can no longer be made from their past, and no
    /// later run of this case is derived.
    fn remember(&mut self, key: CallKey, run: &AgentRun, known: Option<KnownRun>) {
        let repeatable = match known {
            Some(known) if self.past.is_some() => self.replay_tape(known, run),
            _ => None,
        };
        let (Some(known), Some(past)) = (repeatable, &mut self.past) else {
            self.past = None;
            return;
        };
        past.push(PastEvent::Run { tape: Arc::clone(&known.tape), start: run.started });
        self.executor.processes.known.add(key, known);
    }

    /// Plays the tape of a run to fresh devices, and notes their answers. Returns `None` unless they get the same requests.
    fn replay_tape(&self, mut known: KnownRun, run: &AgentRun) -> Option<KnownRun> {
        let mut target = self.create_target();
        let is_played = known.tape.play(&mut target, run.started, self.event_number(), &mut |digest| {
            known.answers.push(digest);
            true
        });
        (is_played && emulation::requests_since(&target, run.started) == run.requests).then_some(known)
    }

    fn serve(&self) -> io::Result<ServedDevices> {
        let ProcessExecutor { processes, .. } = self.executor;
        let writable = self.executor.subject().environment.writable_folder();
        let time = processes.start_clock(self.settings.is_virtual, self.now, writable)?;
        let (target, neighbour) = self.create_devices(self.settings.record);
        let devices = [target, neighbour].map(|device| DeviceHandle::on_clock(device, time.clock().clone()));
        let details = ConnectionDetails::from_case(self.case);
        let security = connection::endpoint_security(details, &self.account);
        let face = protocol::for_device(self.spec).face(self.spec, &self.case.options);
        // The agent is set up for the intended device, also where an impostor answers.
        let intended = self.executor.spec();
        let usual = intended.faces.get(protocol::for_device(intended).face(intended, &self.case.options));
        let port = usual.map_or(0, |face| face.default_port());
        let is_required = self.case.details.connect_failure().is_some_and(ConnectFailure::needs_sandbox)
            && !agents::is_isolated();
        let mut sandbox = processes.caller.lease_sandbox(self.executor.subject(), intended, is_required)?;
        let (target, neighbour, _reserved) = time.block_on(async {
            if self.executor.subject().metadata.takes_serial_line() {
                let [target, neighbour] =
                    devices.each_ref().map(|it| BoundEndpoint::without_socket(it, face));
                return Ok((target, neighbour, None));
            }
            processes.serve(
                face,
                &devices,
                details.address,
                &security,
                sandbox.as_mut().map(|sandbox| (sandbox, port)),
            )
        })?;
        Ok(ServedDevices { target, neighbour, security, _reserved, time, sandbox })
    }

    /// Runs the agent. Returns the run, and in virtual time what other cases can use of it.
    fn start_agent(
        &self,
        served: &ServedDevices,
        case: &Case,
        start_mode: StartMode,
    ) -> Result<(AgentRun, Option<KnownRun>), NotPlayed> {
        let ServedDevices { target, neighbour, security, time, .. } = served;
        let (caller, cutoff) = (&self.executor.processes.caller, &self.executor.cutoff);
        let details = ConnectionDetails::from_case(case);
        let (host, port) = connection::spell_address(details.address, target.address, LOCAL_NAME);
        // A device that calls back is asked at its multicast group.
        let group = self
            .spec
            .faces
            .get(target.face)
            .and_then(|face| face.call_back())
            .map(|call_back| call_back.group);
        let mut place = TargetAddress { host: group.map_or(host, |group| group.to_string()), port };
        let authority = details.verifies().then(|| caller.copy_authority()).transpose()?;
        // These sockets keep their port unusable for the whole run.
        let mut _blocking_sockets = Vec::new();
        if let Some(port) = self.former_port {
            place.port = port;
        } else if let Some(failure) = case.details.connect_failure() {
            let is_sandboxed = served.sandbox.is_some();
            _blocking_sockets =
                time.block_on(async { unreachable::redirect(&mut place, failure, target, is_sandboxed) })?;
        }
        let job = AgentJob {
            subject: self.executor.subject(),
            spec: self.spec,
            case,
            place,
            account: self.account.clone(),
            secret_options: Vec::new(),
            watches_tools: start_mode == StartMode::Traced,
            authority: authority.as_ref().map(AuthorityFile::path),
            device: Some(target.device.clone()),
            sandbox: served.sandbox.as_ref(),
        };
        // `with` advances each device first, so the snapshot shows both at the instant `now`.
        let (started, before) = target.with(|target, now| {
            (now, neighbour.with(|neighbour, _| DeviceSnapshot::new(target, neighbour, now)))
        });
        let called = match &self.home {
            Some(home) => caller.call_in(home.path(), &job, start_mode, time, cutoff)?,
            None => caller.call_with(&job, start_mode, time, cutoff),
        };
        let (result, ended) = called.ok_or(NotPlayed::Cut)?;
        // The devices hear that the connections of the killed programs are closed.
        time.block_on(time.clock().settle()).map_err(NotPlayed::Ungoverned)?;
        let (after, has_strayed) = target.with(|target, _| {
            neighbour.with(|neighbour, _| {
                forward_commands(target, neighbour);
                (before.observe_since(case, target, neighbour), neighbour.contacts() > 0)
            })
        });
        // A handshake that fails counts as a contact only where the case is about that handshake.
        let tried_handshake = security.handshakes.take_attempt() && !details.is_plain();
        let connection = ConnectionFacts {
            address_left_out: self.settings.address_left_out,
            network_gap: details.address.and_then(super::local_network::gap),
            knows_authority: authority.as_ref().is_some_and(AuthorityFile::was_read),
            sent_plain_text: security.handshakes.take_plain_text(),
        };
        // A tape has only what has reached the target while the agent ran, so nothing else may have happened.
        let is_reusable =
            !has_strayed && ended == time.clock().now() && !matches!(result.exit, AgentExit::NotStarted(_));
        let known = match target.device.take_tape() {
            Some(tape) if is_reusable => Some(KnownRun {
                result: result.clone(),
                connection,
                tried_handshake,
                tape: Arc::new(tape.spanning(started, ended)),
                answers: Vec::new(),
            }),
            _ => None,
        };
        let mut run = after.into_run(self.spec, result, (started, ended), self.settings.record);
        run.made_contact |= tried_handshake;
        run.connection = connection;
        Ok((run, known))
    }
}

/// Delivers the commands that a fault has redirected to the neighbour.
pub(super) fn forward_commands(target: &mut Device, neighbour: &mut Device) {
    for command in &target.take_neighbour_commands() {
        neighbour.apply_neighbour_command(command);
    }
}

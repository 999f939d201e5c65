//! Runs external agents as processes against emulated devices on real sockets. Each case gets loopback addresses of its own, and a
//! virtual clock. A case that the clock cannot govern is played again in real time.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_clock::{ClockLibrary, Ungoverned, VirtualTime};
use fencelab_devices::DeviceSpec;
use fencelab_serve::{BoundEndpoint, DeviceHandle, EndpointSecurity};
use tokio::net::TcpSocket;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::execution::agent_runner::{AgentRunner, CaseClock, StartMode};
use crate::execution::arguments::AgentInput;
use crate::execution::discovery::AgentUnderTest;
use crate::execution::emulation;
use crate::execution::executor::{CaseExecutor, RepeatRules, add_plain_run, with_earlier_runs};
use crate::execution::known_differences::KnownDifferences;
use crate::execution::known_runs::KnownRuns;
use crate::execution::local_address;
use crate::execution::rack::{CaseRack, NotPlayed, RackSettings};
use crate::execution::stop::CaseCutoff;
use crate::execution::substitutes::DeviceSubstitutes;
use crate::model::call_detail::{AddressForm, CallDetail, KeyKind};
use crate::model::case::Case;
use crate::model::case_runs::{EarlierRuns, PlayedCase, RequiredRuns, RunClock};
use crate::model::connection::{ConnectionDetails, playable, without};
use crate::model::run::AgentRun;
use fencelab_base::sync::lock;
use fencelab_exec::agent_sandbox::CaseSandbox;
use fencelab_exec::sandbox::agents;
use fencelab_exec::testability;
use fencelab_exec::warm::WarmCommand;

/// The number of runs when a case is repeated.
const REPETITIONS: u32 = 7;
/// The number of address pairs that are tried while they are in use.
const BIND_ATTEMPTS: u32 = 50;
/// How long a run in real time counts as using a processor. After its start it mostly sleeps.
const START_TIME: Duration = Duration::from_millis(300);
/// The number of cases in virtual time that share a processor. Each leaves it idle for a moment before a jump of its clock.
const PLACES_PER_CORE: u32 = 2;
/// The reason for real time if there is no other.
const ASKED_FOR: &str = "real time was requested";

/// The resources that all external agents of a run share.
pub(crate) struct ProcessEnvironment {
    pub(crate) caller: AgentRunner,
    /// The interpreter of a tested command, if that may start warm.
    pub(super) warm_command: Option<WarmCommand>,
    pub(super) known: KnownRuns,
    derives_runs: bool,
    /// By agent and device.
    differences: Mutex<BTreeMap<(String, String), KnownDifferences>>,
    /// The library of the virtual clock, or the reason why everything runs in real time.
    library: Result<ClockLibrary, String>,
    /// The places for cases that use a processor.
    processors: Arc<Semaphore>,
    next_address: AtomicU32,
}

impl ProcessEnvironment {
    /// Creates the shared resources. `warm` says whether scripts may start warm.
    pub(crate) fn new(warm: bool, is_real_time: bool) -> io::Result<Self> {
        // Two instances of fencelab that start at the same time begin at different addresses.
        let next_address = AtomicU32::new(std::process::id().wrapping_mul(0x9e37) & 0x3f_ffff);
        let library = if is_real_time {
            Err(ASKED_FOR.to_owned())
        } else {
            ClockLibrary::install().map_err(|why| why.to_string())
        };
        let cores = std::thread::available_parallelism().map_or(2, std::num::NonZero::get);
        let processors = Arc::new(Semaphore::new(PLACES_PER_CORE as usize * cores));
        Ok(ProcessEnvironment {
            caller: AgentRunner::new(warm)?,
            warm_command: warm.then(WarmCommand::default),
            known: KnownRuns::default(),
            derives_runs: true,
            differences: Mutex::default(),
            library,
            processors,
            next_address,
        })
    }

    /// Returns the same resources for cases whose agents and devices do not outlive them. No run is derived from another one,
    /// because known runs are looked up by the addresses of these two in memory.
    pub(crate) fn without_derived_runs(self) -> Self {
        ProcessEnvironment { derives_runs: false, ..self }
    }

    /// Returns why everything runs in real time, if it does.
    pub(crate) fn reason_for_real_time(&self) -> Option<&str> {
        self.library.as_ref().err().map(String::as_str)
    }

    /// Returns the clock for a case. A virtual one begins at `now`. `writable` is the folder of a restricted agent.
    pub(super) fn start_clock(
        &self,
        is_virtual: bool,
        now: Duration,
        writable: Option<&Path>,
    ) -> io::Result<CaseClock> {
        match &self.library {
            Ok(library) if is_virtual => {
                VirtualTime::start_in(library, writable, now).map(CaseClock::Virtual)
            }
            _ => Ok(self.caller.real_clock()),
        }
    }

    fn wait_for_places(&self, places: u32) -> Option<OwnedSemaphorePermit> {
        self.caller.runtime.block_on(Arc::clone(&self.processors).acquire_many_owned(places)).ok()
    }

    /// Returns the first of two neighbouring addresses in 127.64.0.0/10 that no other case of this process
    /// uses.
    fn next_address_pair(&self) -> Ipv4Addr {
        const FIRST_ADDRESS: u32 = 0x7f40_0000;
        const PAIR_COUNT: u32 = 1 << 20;
        const PAIRS_PER_SUBNET: u32 = 120;
        let pair = self.next_address.fetch_add(1, Ordering::Relaxed) % PAIR_COUNT;
        // Never ends in .255: the neighbour's address must differ in the last number only, as an operator would mistype it.
        let high = pair / PAIRS_PER_SUBNET;
        let low = 2 + 2 * (pair % PAIRS_PER_SUBNET);
        Ipv4Addr::from(FIRST_ADDRESS + (high << 8) + low)
    }

    /// Serves one endpoint of both devices on the addresses for `form` and the same port, which the kernel
    /// chooses. A sandbox comes with the port that it may demand instead. Needs a tokio runtime.
    pub(super) fn serve(
        &self,
        face: usize,
        [target, neighbour]: &[DeviceHandle; 2],
        form: Option<AddressForm>,
        security: &EndpointSecurity,
        mut sandbox: Option<(&mut CaseSandbox, u16)>,
    ) -> io::Result<(BoundEndpoint, BoundEndpoint, Option<TcpSocket>)> {
        let mut bind = || -> io::Result<_> {
            let [address, next] = local_address::device_addresses(form, self.next_address_pair());
            // A recorded request may hold the address at which the agent saw the recording proxy.
            // No request of IPMI does, and FreeIPMI takes that address, if it has no port, for the machine's own BMC.
            let is_replay = target.with(|device, _| {
                let spec = device.spec();
                emulation::is_replay(spec) && (sandbox.is_none() || spec.faces[face].protocol() != "ipmi")
            });
            let address = if is_replay { Ipv4Addr::LOCALHOST.into() } else { address };
            if let Some((sandbox, port)) = &mut sandbox {
                let is_tied = target.with(|device, _| has_recorded_address(device.spec()));
                let address = if is_tied && address.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { address };
                let served = sandbox.serve(target, face, SocketAddr::new(address, *port), security)?;
                // Endpoints that listen to one multicast group cannot share a port.
                let is_multicast = target.with(|device, _| {
                    device.spec().faces.get(face).is_some_and(|face| face.call_back().is_some())
                });
                let next = SocketAddr::new(next, if is_multicast { 0 } else { served.address.port() });
                let other = BoundEndpoint::share_in(
                    &sandbox.network,
                    neighbour,
                    face,
                    next,
                    &EndpointSecurity::default(),
                )?;
                return Ok((served, other, None));
            }
            let network = agents::network()?;
            let served =
                BoundEndpoint::share_in(&network, target, face, SocketAddr::new(address, 0), security)?;
            let next = SocketAddr::new(next, served.address.port());
            let other =
                BoundEndpoint::share_in(&network, neighbour, face, next, &EndpointSecurity::default())?;
            let reserved = local_address::reserve_port(form, served.address)?;
            Ok((served, other, reserved))
        };
        let mut attempt = 0;
        loop {
            attempt += 1;
            match bind() {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse && attempt < BIND_ATTEMPTS => {}
                result => return result,
            }
        }
    }
}

/// Returns whether a draft has an SNMP row for the address at which the recorded agent saw the device.
fn has_recorded_address(spec: &DeviceSpec) -> bool {
    spec.is_draft()
        && spec
            .folder
            .read("recorded.snmprec")
            .is_ok_and(|rows| String::from_utf8_lossy(&rows).contains(".127.0.0.1|"))
}

/// The executor for one external agent on one device.
pub(crate) struct ProcessExecutor<'a> {
    pub(super) processes: &'a ProcessEnvironment,
    subject: Arc<AgentUnderTest>,
    substitutes: Arc<DeviceSubstitutes>,
    /// The end of the time. An agent that still runs then is killed.
    pub(super) cutoff: CaseCutoff,
    rules: RepeatRules,
    may_derive: bool,
}

impl<'a> ProcessExecutor<'a> {
    pub(crate) fn new(
        processes: &'a ProcessEnvironment,
        subject: Arc<AgentUnderTest>,
        substitutes: Arc<DeviceSubstitutes>,
        cutoff: CaseCutoff,
        rules: RepeatRules,
    ) -> Self {
        ProcessExecutor { processes, subject, substitutes, cutoff, rules, may_derive: processes.derives_runs }
    }
}

impl CaseExecutor for ProcessExecutor<'_> {
    fn play(&self, case: &Case, needs: RequiredRuns, record: bool) -> Option<PlayedCase> {
        let known_reason =
            self.subject.command.as_ref().and_then(|it| it.client.settings().real_time.clone());
        let why = match &self.processes.library {
            Ok(_) if known_reason.is_some() => known_reason.unwrap_or_default(),
            Ok(_) if self.subject.metadata.takes_serial_line() => "the device is on a serial line".to_owned(),
            Ok(_) => {
                let _place = self.processes.wait_for_places(1);
                match self.play_on(&RunClock::Virtual, case, needs, record, StartMode::Warm) {
                    Ok(played) => return Some(played),
                    Err(NotPlayed::Cut) => return None,
                    Err(NotPlayed::Ungoverned(_)) if case.forced.is_some() => return None,
                    Err(NotPlayed::Ungoverned(why)) => Ungoverned::to_string(&why),
                }
            }
            Err(why) => why.clone(),
        };
        self.play_in_real_time(why, case, needs, record, StartMode::Warm)
    }

    fn play_ordinarily(&self, case: &Case, needs: RequiredRuns, start_mode: StartMode) -> Option<PlayedCase> {
        self.play_in_real_time(ASKED_FOR.to_owned(), case, needs, true, start_mode)
    }

    fn repeat_earlier(&self, case: &Case, needs: RequiredRuns) -> Option<EarlierRuns> {
        let earlier = self.subject.earlier.as_ref()?;
        if self.processes.library.is_err() || earlier.metadata.takes_serial_line() {
            return None;
        }

        let _place = self.processes.wait_for_places(1);
        let executor = ProcessExecutor { may_derive: false, ..self.with_subject(Arc::clone(earlier)) };
        let played = executor.play_on(&RunClock::Virtual, case, needs, true, StartMode::Warm).ok()?;
        Some(EarlierRuns::new(played, earlier.metadata.clone()))
    }

    fn subject(&self) -> &Arc<AgentUnderTest> {
        &self.subject
    }

    fn spec(&self) -> &Arc<DeviceSpec> {
        self.substitutes.spec()
    }
}

impl ProcessExecutor<'_> {
    fn play_in_real_time(
        &self,
        why: String,
        case: &Case,
        needs: RequiredRuns,
        record: bool,
        start_mode: StartMode,
    ) -> Option<PlayedCase> {
        // In real time, load would change what the agent sees, so each start gets a whole processor.
        let processor = self.processes.wait_for_places(PLACES_PER_CORE);
        let starting = self.processes.caller.runtime.spawn(async move {
            tokio::time::sleep(START_TIME).await;
            drop(processor);
        });
        let played = self.play_on(&RunClock::Real(why), case, needs, record, start_mode);
        starting.abort();
        played.ok()
    }

    /// Plays all runs of a case on one kind of clock, so that they can be compared.
    ///
    /// `usual_start` is the start mode of each run that needs no special one. It is `Warm`, except when the case is played as a
    /// cluster would run it.
    fn play_on(
        &self,
        clock: &RunClock,
        planned: &Case,
        needs: RequiredRuns,
        record: bool,
        usual_start: StartMode,
    ) -> Result<PlayedCase, NotPlayed> {
        let spec = self.substitutes.for_case(planned).ok_or(NotPlayed::Cut)?;
        if self.cutoff.is_over() {
            return Err(NotPlayed::Cut);
        }

        let completed = self.subject.command.as_ref().map(|command| command.complete(planned, &spec));
        let (planned, spec, needs) = match &completed {
            // The further runs belong to the fence agent API.
            Some((case, spec)) => (case, Arc::clone(spec), RequiredRuns::Once),
            None => (planned, spec, needs),
        };

        // Remove the details that this agent, this device or this machine cannot have.
        let mut configured = self.substitutes.with_intended_node(planned, &spec);
        let needs_key = self.subject.metadata.call.as_ref().is_some_and(|call| call.needs_key());
        if needs_key && ConnectionDetails::from_case(planned).key.is_none() {
            configured.to_mut().details.insert(CallDetail::KeyFile(KeyKind::Right));
        }
        let case = playable(&configured, &spec, &self.subject.metadata);
        let address_left_out = ConnectionDetails::from_case(&case).address.and_then(|form| {
            if testability::sandbox_for(&self.subject.agent, self.spec()).is_some() {
                (form != AddressForm::InPlug).then_some("in a sandbox, a device has only its usual address")
            } else {
                local_address::obstacle(form, &spec, &self.subject.metadata)
            }
        });
        let is_about_address =
            |detail: &CallDetail| matches!(detail, CallDetail::Address(_) | CallDetail::Only(_));
        let case = &*without(&case, |detail| address_left_out.is_some() && is_about_address(detail));

        // These cases are about what one run leaves for the next, such as a lock file, so a run depends on more than its call.
        let may_derive =
            self.may_derive && !matches!(needs, RequiredRuns::RetryWithoutFaults | RequiredRuns::Repeated);
        let settings = RackSettings {
            is_virtual: !matches!(clock, RunClock::Real(_)),
            may_derive,
            record,
            address_left_out,
        };
        let mut rack = CaseRack::new(self, &spec, case, settings);
        let first_start = match needs {
            RequiredRuns::WithToolsWatched => StartMode::Traced,
            RequiredRuns::WithSurvivorsWatched => StartMode::Watched,
            _ => usual_start,
        };
        let run = rack.run(first_start)?;
        let retry = match needs {
            RequiredRuns::RetryWithoutFaults => Some(self.retry(&mut rack, &spec, case, usual_start)?),
            RequiredRuns::Repeated => Some(self.rules.repeat(REPETITIONS, case, || rack.run(usual_start))?),
            RequiredRuns::Once
            | RequiredRuns::AlsoWithArguments
            | RequiredRuns::WithToolsWatched
            | RequiredRuns::WithSurvivorsWatched
            | RequiredRuns::AlsoInPlainForm => None,
        };
        let mut has_started_agent = rack.has_started_agent();
        drop(rack);

        // The runs with arguments and in the plain form get fresh devices.
        let mut other = None;
        if needs == RequiredRuns::AlsoWithArguments
            && AgentInput::can_use_arguments(case, &self.subject.metadata)
        {
            let argv = case.with_arguments();
            let mut rack = CaseRack::new(self, &spec, &argv, settings);
            other = Some(rack.run(usual_start)?);
            has_started_agent |= rack.has_started_agent();
        }
        let reported_clock = if has_started_agent { clock.clone() } else { RunClock::Derived };
        let played =
            PlayedCase { run, retry, other, plain: None, spec, earlier: None, clock: reported_clock };
        let played = add_plain_run(self, case, needs, played, |plain| {
            self.play_on(clock, plain, RequiredRuns::Once, true, usual_start)
        })?;

        // In a comparison, the earlier version plays the case too, unless it would do exactly the same.
        // The lines that a first call has reached are not known.
        let same =
            (case.details.first_action().is_none() && self.avoids_change(&played)).then(|| played.clone());
        let mut played = with_earlier_runs(played, &self.subject, |subject| match same {
            Some(same) => Ok(same),
            None => self.with_subject(subject).play_on(clock, planned, needs, record, usual_start),
        })?;
        // If the two versions look different, each runs once more, which shows what differs by chance. That is needed neither
        // to confirm a finding, nor if a call without faults has stopped working.
        if let (Some(runs), Some(earlier)) = (&mut played.earlier, &self.subject.earlier)
            && usual_start == StartMode::Warm
            && !(case.faults.is_empty() && runs.played.run.exit.is_success() && !played.run.exit.is_success())
        {
            let has_faults = case.faults.len() > played.run.idle_faults.len();
            let first = [&played.run, &runs.played.run];
            if let Some(random) =
                self.with_differences(|known| known.explains(first, has_faults).then(|| known.random.clone()))
            {
                runs.random = random;
                return Ok(played);
            }

            let settings = RackSettings { may_derive: false, ..settings };
            let run_again = |executor: &ProcessExecutor<'_>| {
                CaseRack::new(executor, &played.spec, case, settings).run(first_start)
            };
            // The four runs come in the order new, old, old, new. So if the runs of the tested version show the same time of day,
            // it has not changed for the two runs between them either.
            let old = run_again(&self.with_subject(Arc::clone(earlier)))?;
            let second = [run_again(self)?, old];
            self.with_differences(|known| known.learn(first, second.each_ref()));
            runs.repeated = Some(second);
        }
        Ok(played)
    }

    fn with_subject(&self, subject: Arc<AgentUnderTest>) -> Self {
        Self::new(self.processes, subject, Arc::clone(&self.substitutes), self.cutoff.clone(), self.rules)
    }

    fn with_differences<T>(&self, work: impl FnOnce(&mut KnownDifferences) -> T) -> T {
        let key = (self.subject.agent.to_string(), self.spec().id.clone());
        work(lock(&self.processes.differences).entry(key).or_default())
    }

    /// Returns whether the runs of a case came nowhere near the change, so that the earlier version would do exactly the same.
    fn avoids_change(&self, played: &PlayedCase) -> bool {
        let Some(agent) = self.subject.followed() else { return false };
        let Some(change) = &agent.change else { return false };
        if !agent.is_whole || change.is_empty() {
            return false;
        }
        let plain = played.plain.as_ref().map(|plain| &plain.played.run);
        let mut runs = [&played.run].into_iter().chain(&played.other).chain(plain);
        // Of several retries only the last is kept, and the metadata decides how an agent is called.
        played.retry.is_none()
            && self.subject.earlier.as_ref().is_some_and(|earlier| earlier.metadata == self.subject.metadata)
            && runs.all(|run| run.trace().is_some_and(|trace| !trace.reaches_any(&change.gates)))
    }

    /// Clears the faults and runs the case again. If that fails, the device gets its time to recover, as from a session table that
    /// stays full until it expires, and the agent a last attempt.
    fn retry(
        &self,
        rack: &mut CaseRack<'_>,
        spec: &DeviceSpec,
        case: &Case,
        start_mode: StartMode,
    ) -> Result<AgentRun, NotPlayed> {
        rack.clear_faults();
        let run = rack.run(start_mode)?;
        let recovery = emulation::recovery_time(spec, case);
        if recovery.is_zero() || (self.rules.has_healed)(case, &run) {
            return Ok(run);
        }
        rack.pause(recovery)?;
        rack.run(start_mode)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_pairs_of_loopback() {
        let processes = ProcessEnvironment::new(true, true).unwrap();
        for _ in 0..1000 {
            let address = processes.next_address_pair();
            assert!(
                address.is_loopback() && address.octets()[3] < 255 && address.octets()[3].is_multiple_of(2),
                "{address}"
            );
        }
    }
}

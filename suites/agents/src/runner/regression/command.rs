//! Replays a whole transcript to a command of the user.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::time::Pace;
use fencelab_devices::{Credentials, Device, DeviceSpec, ReplayFace};
use fencelab_learn::KnownDevices;
use fencelab_transcript::{Transcript, uploads};

use super::actions::RecordedAction;
use super::emulated_job::EmulatedJob;
use super::job::{ReplayJob, ReplaySettings};
use super::loader::device_of_header;
use super::plug::PlugVerdict;
use super::replay::ReplayedAction;
use super::verdict::ActionVerdict;
use crate::execution::client::{
    ClientCommand, ClientFailure, ClientRun, ClientRunner, OtherDevices, RunLimit,
};
use crate::execution::discovery::AgentUnderTest;
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::run_error::RunError;
use crate::execution::stop::{CaseCutoff, StopHandle};
use crate::model::case::Case;
use crate::model::case_runs::RunClock;
use crate::model::run::AgentRun;

/// How much longer than twice its recording a command may run. Its own timeouts are not known.
const PATIENCE: Duration = Duration::from_secs(600);

impl ReplayJob {
    /// Returns the job of a command for a transcript.
    ///
    /// # Errors
    /// Transcripts of this protocol cannot be replayed.
    pub fn of_command(
        file: &str,
        transcript: &Transcript,
        command: Arc<dyn ClientCommand>,
        known: KnownDevices<'_>,
    ) -> Result<Self, String> {
        let device = device_of_header(transcript)?;
        let recorded = RecordedAction::whole(file, transcript, &device);
        Ok(Self {
            emulated: EmulatedJob::new(&recorded, known).map(Arc::new),
            recorded,
            subject: Arc::new(AgentUnderTest::of_command(&command.settings().program)),
            device,
            command: Some(command),
            rack: Vec::new(),
        })
    }
}

/// Runs the command of a job on the virtual clock, and again in real time if that run cannot decide.
pub(super) fn replay(
    job: &ReplayJob,
    client: &dyn ClientCommand,
    (processes, stop): (&ProcessEnvironment, &StopHandle),
    settings: &ReplaySettings,
) -> Result<ReplayedAction, RunError> {
    let recorded = &job.recorded;
    let case = recorded.plain_case(&*job.replay_device()?, &job.subject);
    let took = Duration::try_from_secs_f64(recorded.took().as_secs_f64() * settings.slowdown * 2.0);
    let limit = took.unwrap_or(Duration::MAX).saturating_add(PATIENCE);
    let runner = ClientRunner {
        processes,
        cutoff: &CaseCutoff::new(None, stop),
        client,
        settings: client.settings(),
        credentials: &client.settings().credentials,
        followed: None,
        warm: None,
        case: &case,
        limit: RunLimit { while_polling: limit, longest: limit },
    };

    let known_reason = processes.reason_for_real_time().or(client.settings().real_time.as_deref());
    let mut clock = known_reason.map_or(RunClock::Virtual, |why| RunClock::Real(why.to_owned()));
    let mut logins = Vec::from_iter(
        [job]
            .into_iter()
            .chain(&job.rack)
            .map(|job| job.command.as_deref().unwrap_or(client).settings().credentials.clone()),
    );
    // A command may stop at the first device that refuses it.
    let mut corrections = logins.len();
    loop {
        clock = RunClock::Real(match run_and_judge(&runner, (job, &logins), settings, clock.clone()) {
            Ok(replayed) if corrections > 0 && adopt_called_logins(client, &replayed, &mut logins) => {
                corrections -= 1;
                continue;
            }
            Ok(replayed) if may_need_input(&replayed) => "the command may wait for its input".to_owned(),
            Ok(replayed) if client.settings().has_host_network && has_failed_in_virtual_time(&replayed) => {
                "the command failed on the virtual clock, and may wait for another service".to_owned()
            }
            Ok(replayed) => return Ok(replayed),
            Err(ClientFailure::Ungoverned(why)) => why.to_string(),
            Err(ClientFailure::Failed(why)) => return Err(why),
        });
    }
}

/// After a refused login, gives each device the login with which the command has called its tools. Returns whether any
/// has changed.
fn adopt_called_logins(
    client: &dyn ClientCommand,
    replayed: &ReplayedAction,
    logins: &mut [Credentials],
) -> bool {
    if replayed.verdict == ActionVerdict::AsRecorded {
        return false;
    }
    let mut has_changed = false;
    for (position, login) in logins.iter_mut().enumerate() {
        let is_served = position == replayed.position && !replayed.run.was_kept_out();
        if !is_served && let Some(called) = client.called_login(position, login) {
            (*login, has_changed) = (called, true);
        }
    }
    has_changed
}

/// Returns the replay of a job's transcript, which accepts this login.
fn create_device(job: &ReplayJob, login: &Credentials, settings: &ReplaySettings) -> Result<Device, String> {
    let client = job.command.as_ref().ok_or("it has no command")?.settings();
    let replay = if let Some(emulated) = &job.emulated {
        emulated.device(&job.recorded.transcript, &client.login)
    } else {
        let face = ReplayFace::new(job.recorded.transcript.clone(), &job.recorded.others);
        let face = face.ok_or("its protocol cannot be replayed")?.with_login(client.login.clone());
        DeviceSpec { faces: vec![Arc::new(face)], ..Arc::unwrap_or_clone(job.replay_device()?) }
    };

    let mut device = Device::new(Arc::new(replay).at_pace(Pace::slower(settings.slowdown)), login, 1);
    device.lift_idle_limits();
    // This starts the counting.
    device.take_tally();
    Ok(device)
}

fn run_and_judge(
    runner: &ClientRunner<'_>,
    (job, logins): (&ReplayJob, &[Credentials]),
    settings: &ReplaySettings,
    clock: RunClock,
) -> Result<ReplayedAction, ClientFailure> {
    let jobs = Vec::from_iter([job].into_iter().chain(&job.rack));
    let devices = jobs.iter().zip(logins).map(|(job, login)| create_device(job, login, settings));
    let mut devices: Vec<Device> = devices.collect::<Result<_, _>>().map_err(ClientFailure::not_run)?;
    let ClientRun { run, output, others, .. } =
        runner.run(&clock, devices.remove(0), OtherDevices { position: 0, devices })?;

    let runs = [run].into_iter().chain(others.into_iter().map(|other| other.run));
    let judged = jobs.iter().zip(runs).enumerate().map(|(position, (job, run))| {
        let settings = job.command.as_ref().map_or(runner.settings, |client| client.settings());
        let run = ClientRunner { settings, credentials: &logins[position], ..*runner }.masked(run);
        let case = job.recorded.plain_case(&job.device, &job.subject);
        let (verdict, plug) = judge(job, &case, &run, settings.is_recorded_client);
        let verdict = verdict.with_blocked(&output.blocked);
        ReplayedAction {
            verdict,
            plug,
            missing_time: None,
            case,
            run,
            clock: clock.clone(),
            output: None,
            position,
        }
    });
    let deciding = judged
        .min_by_key(rank_as_cause)
        .ok_or_else(|| ClientFailure::not_run("there is no device".to_owned()))?;
    Ok(ReplayedAction { output: Some(output), ..deciding })
}

fn judge(
    job: &ReplayJob,
    case: &Case,
    run: &AgentRun,
    is_recorded_client: bool,
) -> (ActionVerdict, PlugVerdict) {
    let recorded = &job.recorded;
    if let Some(change) = job.emulated.as_ref().and_then(|emulated| emulated.find_change(run)) {
        return (ActionVerdict::Differs(change), PlugVerdict::NoLie);
    }
    if job.emulated.is_some()
        && !run.exit.is_success()
        && let Some(lack) = run.replay_outcome().and_then(|outcome| outcome.describe_lack())
    {
        return (
            ActionVerdict::Undecided(format!("the command failed ({}): {lack}", run.exit)),
            PlugVerdict::NoLie,
        );
    }
    let is_done = job.emulated.as_ref().is_some_and(|emulated| emulated.has_reached_states(run));
    let plug = if is_recorded_client && !is_done {
        PlugVerdict::new(recorded, case, run)
    } else {
        PlugVerdict::NoLie
    };
    let verdict =
        ActionVerdict::on_replay(recorded, run, &plug).for_command(recorded, run).require_job(recorded, run);
    if verdict == ActionVerdict::AsRecorded
        && let Some(why) = uploads::describe_uncompared(&recorded.transcript)
    {
        return (ActionVerdict::Undecided(why), plug);
    }
    (if is_recorded_client { verdict.require_evidence(run) } else { verdict }, plug)
}

/// The devices of a rack share one exit code, so the first that got another request, or missed one, explains the others.
fn rank_as_cause(replayed: &ReplayedAction) -> impl Ord + use<> {
    let device = replayed.run.device.as_ref();
    let has_cause = device.and_then(|it| it.replay.as_ref()).is_some_and(|outcome| outcome.cause().is_some());
    let lacks_answer = replayed.run.replay_outcome().is_some_and(|outcome| outcome.describe_lack().is_some());
    let gravity = match replayed.verdict {
        ActionVerdict::Lies(_) => 0,
        ActionVerdict::Undecided(_) if lacks_answer && !replayed.run.exit.is_success() => 1,
        ActionVerdict::Differs(_) => 1,
        ActionVerdict::Undecided(_) => 2,
        ActionVerdict::AsRecorded => 3,
    };
    (gravity, !device.is_some_and(|it| it.has_left_recording), !has_cause, !lacks_answer)
}

/// The clock jumps while a command waits for a real service, so the command runs into its timeout at once. That cannot
/// explain a request which the recording does not have.
fn has_failed_in_virtual_time(replayed: &ReplayedAction) -> bool {
    replayed.clock == RunClock::Virtual
        && matches!(replayed.verdict, ActionVerdict::Differs(_) | ActionVerdict::Lies(_))
        && replayed.run.device.as_ref().is_some_and(|device| !device.has_left_recording)
}

/// Returns whether a run without its input has only left something out.
fn may_need_input(replayed: &ReplayedAction) -> bool {
    matches!(replayed.verdict, ActionVerdict::Differs(_))
        && replayed.output.as_ref().is_some_and(|output| output.lacked_input)
        && replayed.run.device.as_ref().is_some_and(|device| !device.has_left_recording)
}

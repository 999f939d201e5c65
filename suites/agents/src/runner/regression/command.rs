//! Replays a whole transcript to a command of the user.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::ReplayFace;
use fencelab_devices::time::Pace;
use fencelab_transcript::Transcript;

use super::actions::RecordedAction;
use super::job::{ReplayJob, ReplaySettings};
use super::loader::device_of_header;
use super::plug::PlugVerdict;
use super::replay::ReplayedAction;
use super::verdict::ActionVerdict;
use crate::exec::client::{ClientCommand, ClientFailure, ClientRunner, RunLimit};
use crate::exec::discovery::AgentUnderTest;
use crate::exec::loopback::ProcessEnvironment;
use crate::exec::stop::{CaseCutoff, StopHandle};
use crate::model::case::Case;
use crate::model::case_runs::RunClock;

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
    ) -> Result<Self, String> {
        let device = device_of_header(transcript)?;
        Ok(Self {
            recorded: RecordedAction::whole(file, transcript, &device),
            subject: Arc::new(AgentUnderTest::of_command(&command.settings().program)),
            device,
            command: Some(command),
        })
    }
}

/// Runs the command of a job on the virtual clock, and again in real time if that run cannot decide.
pub(super) fn replay(
    job: &ReplayJob,
    client: &dyn ClientCommand,
    (processes, stop): (&ProcessEnvironment, &StopHandle),
    settings: &ReplaySettings,
) -> Result<ReplayedAction, String> {
    let recorded = &job.recorded;
    let face = ReplayFace::new(recorded.transcript.clone(), &recorded.others);
    let face = face.ok_or("its protocol cannot be replayed")?.with_login(client.settings().login.clone());
    let mut replay = Arc::unwrap_or_clone(job.replay_device()?);
    replay.faces = vec![Arc::new(face)];

    let case = recorded.plain_case(&replay, &job.subject);
    let took = Duration::try_from_secs_f64(recorded.took().as_secs_f64() * settings.slowdown * 2.0);
    let limit = took.unwrap_or(Duration::MAX).saturating_add(PATIENCE);
    let runner = ClientRunner {
        processes,
        cutoff: &CaseCutoff::new(None, stop),
        client,
        credentials: &client.settings().credentials,
        followed: None,
        spec: Arc::new(replay).at_pace(Pace::slower(settings.slowdown)),
        case: &case,
        limit: RunLimit { while_polling: limit, longest: limit },
    };

    let known_reason = processes.reason_for_real_time().or(client.settings().real_time.as_deref());
    let mut clock = known_reason.map_or(RunClock::Virtual, |why| RunClock::Real(why.to_owned()));
    loop {
        clock = RunClock::Real(match run_and_judge(&runner, recorded, &case, clock) {
            Ok(replayed) if may_need_input(&replayed) => "the command may wait for its input".to_owned(),
            Ok(replayed) if client.settings().has_host_network && has_failed_in_virtual_time(&replayed) => {
                "the command failed on the virtual clock, and may wait for another service".to_owned()
            }
            Ok(replayed) => return Ok(replayed),
            Err(ClientFailure::Ungoverned(why)) => why.to_string(),
            Err(ClientFailure::NotRun(why)) => return Err(why),
        });
    }
}

fn run_and_judge(
    runner: &ClientRunner<'_>,
    recorded: &RecordedAction,
    case: &Case,
    clock: RunClock,
) -> Result<ReplayedAction, ClientFailure> {
    let (run, output) = runner.run(&clock)?;
    let is_recorded_client = runner.client.settings().is_recorded_client;
    let plug = if is_recorded_client { PlugVerdict::new(recorded, case, &run) } else { PlugVerdict::NoLie };

    let mut verdict = ActionVerdict::on_replay(recorded, &run, &plug).for_command(recorded, &run);
    if is_recorded_client {
        verdict = verdict.require_evidence(&run);
    }
    verdict = verdict.with_other_hosts(&output.blocked);
    Ok(ReplayedAction {
        verdict,
        plug,
        missing_time: None,
        case: case.clone(),
        run,
        clock,
        output: Some(output),
    })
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

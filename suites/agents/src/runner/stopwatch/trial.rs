//! One action that can be timed again and again, whether its device is described or replayed.

use std::cell::Cell;
use std::time::Duration;

use fencelab_devices::Power;

use super::RunTiming;
use crate::check::every_action::steady_message;
use crate::execution::discovery::AgentUnderTest;
use crate::execution::run_error::RunError;
use crate::model::case::Case;
use crate::model::case_runs::RunClock;
use crate::model::run::{AgentExit, AgentRun};
use crate::replay::{ActionVerdict, MissingTime, ReplayJob, ReplaySettings, ReplayedAction, Replayer};

/// One action of one agent on one device.
pub trait TimedAction {
    /// Returns the agent.
    fn subject(&self) -> &AgentUnderTest;

    /// Plays it on a fresh device, in virtual time if that is possible.
    ///
    /// # Errors
    /// It could not be played, or the device could not answer it.
    fn play(&self, settings: &ReplaySettings) -> Result<Trial, String>;

    /// Measures an ordinary start in real time, if this kind of action offers that.
    fn measure_in_real_time(&self) -> Option<Result<RunTiming, String>> {
        None
    }
}

/// One run of a [`TimedAction`].
pub struct Trial {
    /// The clock that it ran on.
    pub clock: RunClock,
    /// Whether the agent got the call of a transcript, and no inferred one.
    pub has_recorded_call: bool,
    /// Whether it ran a command of the user, whose programs are not counted.
    pub is_user_command: bool,
    pub(super) case: Case,
    pub(super) run: AgentRun,
    /// Whether the exit code is that of a run that has worked.
    pub(super) has_right_exit: bool,
    /// Whether the agent reported a state that its plug did not have. What a recorded agent did too does not count.
    pub(super) has_lied: bool,
    /// Set if a replay lacks much of the time of its recording.
    pub(super) missing_time: Option<MissingTime>,
    /// The time that the node needs to boot.
    pub(super) boot: Duration,
}

impl Trial {
    /// Returns its figures.
    ///
    /// # Errors
    /// The action has failed.
    pub fn timing(&self) -> Result<RunTiming, String> {
        let Trial { run, case, .. } = self;
        let said = run.took().as_secs_f64();
        if !self.has_right_exit {
            return Err(format!("{} failed after {said:.1} s ({})", case.action, self.describe_end()));
        }

        let truly_off = self.time_until(Power::Off).map(|time| time.as_secs_f64());
        let notes = run.device.as_ref().ok_or("the device has counted nothing")?;
        Ok(RunTiming {
            truly_off,
            said,
            node_back: self.time_until(Power::On).map(|time| (time + self.boot).as_secs_f64()),
            honest: Some(!self.has_lied),
            requests: notes.counts.requests,
            unanswered: notes.counts.unanswered,
            attempts: notes.counts.orders,
            logins: Some(notes.logins),
            programs: run.children.as_ref().and_then(|programs| u32::try_from(programs.len()).ok()),
            processor: None,
        })
    }

    pub(super) fn describe_end(&self) -> String {
        let message = steady_message(&self.run);
        match (&self.run.exit, message.split_once("ERROR: ").map_or(&*message, |(_, text)| text)) {
            (AgentExit::Code(_), text) if !text.is_empty() => format!("{}: {text}", self.run.exit),
            (exit, _) => exit.to_string(),
        }
    }

    /// Returns when the plug got this state. A replay may know its plug by another name than the agent.
    fn time_until(&self, power: Power) -> Option<Duration> {
        let timeline = &self.run.target;
        let is_named = timeline.initial.contains_key(&self.case.plug);
        let mut changes = timeline.changes.iter().filter(|change| !is_named || change.plug == self.case.plug);
        Some(changes.find(|change| change.power == power)?.at.saturating_sub(self.run.started))
    }
}

/// An action of a transcript.
pub struct TranscriptAction<'a> {
    /// What plays it.
    pub replayer: &'a Replayer<'a>,
    /// The action with its agent.
    pub job: ReplayJob,
    /// The result of the first play, if the caller has it already.
    pub first: Cell<Option<Result<ReplayedAction, RunError>>>,
}

impl TimedAction for TranscriptAction<'_> {
    fn subject(&self) -> &AgentUnderTest {
        &self.job.subject
    }

    fn play(&self, settings: &ReplaySettings) -> Result<Trial, String> {
        let first = self.first.take().filter(|_| !(settings.infers_options && self.job.has_own_call()));
        let replayed = first
            .unwrap_or_else(|| self.replayer.replay(&self.job, settings))
            .map_err(|error| error.to_string())?;
        let has_right_exit = match replayed.verdict {
            ActionVerdict::AsRecorded | ActionVerdict::Lies(_) => true,
            ActionVerdict::Undecided(why) => return Err(why),
            // A client repeats its power command to a slow device, and the node is fenced all the same.
            ActionVerdict::Differs(_) if settings.slowdown > 1.0 && replayed.case.action.promises_off() => {
                replayed.run.exit.is_success()
            }
            ActionVerdict::Differs(why) if replayed.run.exit.is_success() && settings.slowdown <= 1.0 => {
                return Err(why);
            }
            ActionVerdict::Differs(_) => false,
        };

        Ok(Trial {
            has_right_exit,
            has_lied: replayed.plug.new_lie().is_some(),
            missing_time: replayed.missing_time,
            has_recorded_call: self.job.has_own_call() && !settings.infers_options,
            is_user_command: self.job.command.is_some(),
            boot: Duration::ZERO,
            clock: replayed.clock,
            case: replayed.case,
            run: replayed.run,
        })
    }
}

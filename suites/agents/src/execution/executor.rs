//! The interface of everything that plays cases: in memory, as processes, or on hardware.

use std::sync::Arc;

use fencelab_devices::DeviceSpec;

use crate::execution::agent_runner::StartMode;
use crate::execution::discovery::AgentUnderTest;
use crate::model::case::Case;
use crate::model::case_runs::{EarlierRuns, PlainRun, PlayedCase, RequiredRuns};
use crate::model::plain_case::PlainCase;
use crate::model::run::AgentRun;

/// An executor that plays cases of one agent on one device.
pub(crate) trait CaseExecutor {
    /// Plays a case once, or as often as `needs` says.
    ///
    /// Returns `None` if the time ran out before the agent ended, or the case could not be started. Such a
    /// case proves nothing.
    fn play(&self, case: &Case, needs: RequiredRuns, record: bool) -> Option<PlayedCase>;

    /// Plays and records a case as a cluster would run the agent: a program starts as a new process, and in real time. The
    /// start mode says when it is killed.
    fn play_ordinarily(&self, case: &Case, needs: RequiredRuns, _: StartMode) -> Option<PlayedCase> {
        self.play(case, needs, true)
    }

    /// Starts the earlier version of the agent once more. Returns `None` if that would take real time, or
    /// could not give another result.
    fn repeat_earlier(&self, _case: &Case, _needs: RequiredRuns) -> Option<EarlierRuns> {
        None
    }

    /// Returns the agent.
    fn subject(&self) -> &Arc<AgentUnderTest>;

    /// Returns the description of the device.
    fn spec(&self) -> &Arc<DeviceSpec>;
}

/// Adds the runs of the agent's earlier version to a played case, if it has one. `play` plays the same case with another agent.
pub(crate) fn with_earlier_runs<E>(
    played: PlayedCase,
    subject: &AgentUnderTest,
    play: impl FnOnce(Arc<AgentUnderTest>) -> Result<PlayedCase, E>,
) -> Result<PlayedCase, E> {
    let Some(earlier) = &subject.earlier else { return Ok(played) };
    let runs = EarlierRuns::new(play(Arc::clone(earlier))?, earlier.metadata.clone());
    Ok(PlayedCase { earlier: Some(Box::new(runs)), ..played })
}

/// The tests that tell an executor when to stop repeating a case. They are passed in, because this layer judges nothing.
#[derive(Clone, Copy)]
pub(crate) struct RepeatRules {
    /// Returns whether a run did what its action must do on a healthy device.
    pub(crate) has_worked: fn(&Case, &AgentRun) -> bool,
    /// Returns whether a run after the end of the faults shows that the agent has recovered.
    pub(crate) has_healed: fn(&Case, &AgentRun) -> bool,
}

impl RepeatRules {
    /// Runs a case up to `times` times, until a run fails, and returns the last run.
    pub(crate) fn repeat<E>(
        self,
        times: u32,
        case: &Case,
        mut run: impl FnMut() -> Result<AgentRun, E>,
    ) -> Result<AgentRun, E> {
        let mut last = run()?;
        for _ in 1..times {
            if !(self.has_worked)(case, &last) {
                break;
            }
            last = run()?;
        }
        Ok(last)
    }
}

/// Adds the run of the plain form to a played case, if it needs one and has such a form.
pub(crate) fn add_plain_run<E>(
    executor: &dyn CaseExecutor,
    case: &Case,
    needs: RequiredRuns,
    mut played: PlayedCase,
    play: impl FnOnce(&Case) -> Result<PlayedCase, E>,
) -> Result<PlayedCase, E> {
    if needs == RequiredRuns::AlsoInPlainForm
        && let Some(form) = PlainCase::of(case, &executor.subject().metadata, executor.spec())
    {
        played.plain = Some(Box::new(PlainRun { played: play(&form.case)?, form }));
    }
    Ok(played)
}

//! Compares a run of an agent with the recorded one.

use fencelab_devices::replay::{ReplayDivergence, ReplayVerdict};
use fencelab_exec::sandbox::BlockedAttempts;

use super::actions::RecordedAction;
use super::plug::PlugVerdict;
use crate::check::every_action::quote_last_message;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::Breach;

/// Whether an agent still does what was recorded.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ActionVerdict {
    /// It sends the same power commands, and has the same exit code.
    AsRecorded,
    /// It does not. The text says how.
    Differs(String),
    /// It reports a state that the plug does not have, which the recorded agent did not.
    Lies(Breach),
    /// The recording cannot show it. The text says why.
    Undecided(String),
}

impl ActionVerdict {
    /// Judges a run against a replay.
    pub(super) fn on_replay(recorded: &RecordedAction, run: &AgentRun, plug: &PlugVerdict) -> Self {
        match (Self::on_dialogue(recorded, run), plug.new_lie()) {
            (Self::AsRecorded, Some(lie)) => Self::Lies(lie.clone()),
            (Self::Undecided(_), Some(lie)) if run.made_contact && !has_left_recording(run) => {
                Self::Lies(lie.clone())
            }
            (verdict, _) => verdict,
        }
    }

    /// Adapts the verdict to a command of the user, which has to stay within the recording.
    pub(super) fn for_command(self, recorded: &RecordedAction, run: &AgentRun) -> Self {
        let Self::Undecided(why) = self else { return self };
        // The recording of a refused login has no request to miss.
        let has_no_requests = recorded.timeline().is_some_and(|timeline| timeline.is_empty());
        if has_no_requests && run.made_contact && !has_left_recording(run) {
            return Self::AsRecorded;
        }
        Self::Differs(why)
    }

    /// Withdraws a pass if the recorded command has failed before the device accepted a write. Any broken script would repeat that.
    pub(super) fn require_job(self, recorded: &RecordedAction, run: &AgentRun) -> Self {
        let has_written = recorded.timeline().is_some_and(|timeline| timeline.may_have_written());
        if self != Self::AsRecorded || recorded.exit == 0 || recorded.has_worked() || has_written {
            return self;
        }
        Self::Undecided(format!(
            "the command failed when it was recorded (exit {}) and wrote nothing, so the same failure shows nothing; \
             record a successful run{}",
            recorded.exit,
            quote_last_message(run)
        ))
    }

    /// Withdraws a pass if a command has also tried other hosts, sockets or device files, because nothing shows what it
    /// would have sent them. Withdraws any verdict if the clock has not waited for an allowed service.
    pub(super) fn with_blocked(self, blocked: &BlockedAttempts) -> Self {
        if let Some(why) = blocked.describe_slow_service() {
            return Self::Undecided(why);
        }
        if self != Self::AsRecorded {
            return self;
        }
        let Some(hosts) = blocked.host_list() else {
            return blocked.describe_paths().into_iter().next().map_or(self, Self::Undecided);
        };
        Self::Undecided(format!(
            "the command also tried to reach {hosts}, and the recording does not cover that. {}",
            blocked.host_advice()
        ))
    }

    /// Withdraws a pass if the agent has reported success unchecked, and sooner than the recording shows it to be true.
    /// The plug of the replay then follows at once, but the real one may not have.
    pub(super) fn require_evidence(self, run: &AgentRun) -> Self {
        let unchecked_until = run.device.as_ref().and_then(|device| device.replay.as_ref()?.unchecked_until);
        if self != Self::AsRecorded
            || !run.exit.is_success()
            || unchecked_until.is_none_or(|at| at <= run.ended)
        {
            return self;
        }
        Self::Undecided(
            "the agent no longer reads the state after its power command, and the recording does not show that the \
             plug switches this fast; use `fencelab test` to try the agent on a slow device"
                .to_owned(),
        )
    }

    /// Compares the requests and the exit code with the recorded ones.
    fn on_dialogue(recorded: &RecordedAction, run: &AgentRun) -> Self {
        let Some(outcome) = run.device.as_ref().and_then(|device| device.replay.as_ref()) else {
            return Self::Undecided("the replay has no result".to_owned());
        };
        let other_exit = other_exit(recorded, run).filter(|_| !has_left_recording(run));

        match (outcome.cause(), other_exit) {
            (_, Some(exit)) => Self::Differs(match &outcome.unrecorded_read {
                Some(read) => format!("{}, which the recording lacks; {exit}", describe(recorded, read)),
                None => exit,
            }),
            (Some(cause), None) if !cause.kind.is_finding() => Self::Undecided(format!(
                "{}; the recording cannot show what follows, so correct the client's options or record again",
                describe(recorded, cause)
            )),
            (Some(cause), None) => {
                Self::Differs(format!("the power commands differ: {}", describe(recorded, cause)))
            }
            (None, None)
                if outcome.verdict() == ReplayVerdict::Unanswerable && !recorded.action.is_offline() =>
            {
                Self::Undecided(format!(
                    "the agent sent none of the recorded requests{}",
                    quote_last_message(run)
                ))
            }
            (None, None) => Self::AsRecorded,
        }
    }

    /// Judges a run against the described device.
    pub(super) fn on_description(recorded: &RecordedAction, plug: &str, run: &AgentRun) -> Self {
        if let Some(difference) = other_exit(recorded, run) {
            return Self::Differs(difference);
        }
        if recorded.after.is_some() && run.target.state_at(plug, run.ended) != recorded.after {
            return Self::Differs(format!(
                "the plug ended in a different state than in the recording; {}",
                run.target.describe()
            ));
        }
        Self::AsRecorded
    }
}

/// After an error that the replay had to invent, the exit code says nothing about the agent.
fn has_left_recording(run: &AgentRun) -> bool {
    run.device.as_ref().is_some_and(|device| device.has_left_recording)
}

fn other_exit(recorded: &RecordedAction, run: &AgentRun) -> Option<String> {
    if !recorded.has_exit {
        return (run.exit == AgentExit::Killed).then(|| run.exit.to_string());
    }
    (run.exit != AgentExit::Code(recorded.exit)).then(|| {
        format!(
            "the run ended with {} instead of the recorded exit {}{}",
            run.exit,
            recorded.exit,
            quote_last_message(run)
        )
    })
}

/// Describes a divergence with its line in the whole file.
fn describe(recorded: &RecordedAction, divergence: &ReplayDivergence) -> String {
    let line = divergence.line.map(|line| line + recorded.offset);
    ReplayDivergence { line, ..divergence.clone() }.to_string()
}

//! Compares the run of a command on a healthy device with its recording.

use fencelab_devices::PowerCommand;
use fencelab_learn::RecordedJob;

use super::find_flaw;
use crate::model::promise::CommandPromise;
use crate::model::rack_outcome::JobFlaw;
use crate::model::run::AgentRun;

/// Returns the writes of a run that the recording lacks, each as a sentence without its full stop.
pub(crate) fn unrecorded_writes(run: &AgentRun) -> Vec<String> {
    let outcome = run.device.as_ref().and_then(|device| device.replay.as_ref());
    let names = outcome.iter().flat_map(|outcome| &outcome.divergences).map(|write| &write.came);
    let mut changes =
        Vec::from_iter(names.map(|name| format!("it writes {name}, which the recording does not have")));
    changes.dedup();
    changes
}

/// Returns the first recorded write that a run has left out, or a power command that it has added.
pub(crate) fn other_write(job: &RecordedJob, run: &AgentRun) -> Option<String> {
    let flaw = further_command(job, run, |plug| !job.plugs().contains(&plug))
        .or_else(|| find_flaw(job, CommandPromise::Accepted, run))
        .or_else(|| further_command(job, run, |_| true))?;
    Some(match flaw {
        JobFlaw::NoSetting(name) => format!("it no longer writes {name}"),
        JobFlaw::NoCommand(command, plug) => {
            format!("it no longer sends the power command `{command}` for plug {plug}")
        }
        other => other.to_string(),
    })
}

/// Finds an order for a plug without a job, and a start or an interrupt beyond the recorded ones.
fn further_command(job: &RecordedJob, run: &AgentRun, is_wanted: impl Fn(&str) -> bool) -> Option<JobFlaw> {
    let mut orders =
        Vec::from_iter(run.device.iter().flat_map(|it| &it.orders).map(|it| (it.command, it.plug.clone())));
    orders.dedup_by(|one, other| one == other && one.0.goal().is_some());

    let mut sent = orders.iter().enumerate().filter(|(_, (_, plug))| is_wanted(plug));
    let (_, (command, plug)) = sent.find(|(index, (command, plug))| {
        let count = |commands: &[(PowerCommand, String)]| {
            let is_alike = |other: PowerCommand| other == *command || other.starts() && command.starts();
            commands.iter().filter(|it| it.1 == *plug && is_alike(it.0)).count()
        };
        let is_stop = !command.starts() && command.goal().is_some();
        !job.plugs().contains(&plug.as_str()) || !is_stop && count(&orders[..=*index]) > count(&job.commands)
    })?;
    Some(JobFlaw::OtherCommand(*command, plug.clone()))
}

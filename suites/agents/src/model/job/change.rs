//! Compares the run of a command on a healthy device with its recording.

use fencelab_devices::{PowerCommand, Setting};
use fencelab_learn::RecordedJob;

use super::{find_difference, settings};
use crate::model::promise::CommandPromise;
use crate::model::rack_outcome::JobFlaw;
use crate::model::run::AgentRun;

/// Returns the writes of a run that the recording lacks, each as a sentence without its full stop.
pub(crate) fn unrecorded_writes(run: &AgentRun) -> Vec<String> {
    let outcome = run.device.as_ref().and_then(|device| device.replay.as_ref());
    let names = outcome.iter().flat_map(|outcome| &outcome.divergences).map(|write| &write.came);
    let mut changes =
        Vec::from_iter(names.map(|name| format!("it writes {name}, which was not part of the job")));
    changes.dedup();
    changes
}

/// Returns the first recorded write that a run has left out, or one that it has added.
pub(crate) fn other_write(job: &RecordedJob, run: &AgentRun) -> Option<String> {
    let flaw = further_command(job, run, |plug| !job.plugs().contains(&plug))
        .or_else(|| find_difference(job, CommandPromise::Accepted, run))
        .or_else(|| further_command(job, run, |_| true))
        .or_else(|| job.plugs().into_iter().find_map(|plug| further_stop(job, run, plug)));
    let Some(flaw) = flaw else { return further_setting(job, run).or_else(|| moved_setting(job, run)) };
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

/// Finds a stop beyond the recorded ones, or a hard one in place of a shutdown. A restart may begin with a stop.
fn further_stop(job: &RecordedJob, run: &AgentRun, plug: &str) -> Option<JobFlaw> {
    use PowerCommand::{Cycle, Off, Reset, SoftOff};

    let orders = run.device.iter().flat_map(|it| &it.orders).filter(|order| order.plug == plug);
    let mut sent = Vec::from_iter(orders.map(|order| order.command));
    // A stop may be repeated, or be forced after a shutdown.
    sent.dedup_by(|later, earlier| [*later, *earlier].iter().all(|it| matches!(it, Off | SoftOff)));
    sent.retain(|command| matches!(command, Off | SoftOff | Cycle));

    let count = |kinds: &[PowerCommand]| {
        job.commands.iter().filter(|it| it.1 == plug && kinds.contains(&it.0)).count()
    };
    let mut hard = sent.iter().filter(|command| **command != SoftOff);
    let further = hard.nth(count(&[Off, Cycle, Reset])).or(sent.get(count(&[Off, SoftOff, Cycle, Reset])))?;
    Some(JobFlaw::OtherCommand(*further, plug.to_owned()))
}

/// Names a setting that has changed places with a power command. One that is only left out or added may be an equivalent.
fn moved_setting(job: &RecordedJob, run: &AgentRun) -> Option<String> {
    let orders = &run.device.as_ref()?.orders;
    for (recorded, at) in job.settings.iter().zip(settings::check(job, run).ok()?) {
        let (name, place) = (&recorded.setting.name, recorded.place);
        for (starts, earlier, later) in [
            (true, place.earlier_starts, recorded.later_starts),
            (false, place.earlier_stops, place.later_stops),
        ] {
            let times = orders.iter().filter(|order| order.command.starts() == starts).map(|order| order.at);
            let (before, after) =
                (times.clone().filter(|it| *it < at).count(), times.filter(|it| *it > at).count());
            if before < earlier && after > later {
                return Some(format!("it writes {name} before a power command that used to come first"));
            }
            if before > earlier && after < later {
                return Some(format!("it writes {name} after a power command that used to come later"));
            }
        }
    }
    None
}

/// Names a recorded setting that a run has written more often. A client may send a datagram twice.
fn further_setting(job: &RecordedJob, run: &AgentRun) -> Option<String> {
    let mut sent = Vec::from_iter(run.device.iter().flat_map(|it| &it.settings).map(|it| &it.setting));
    sent.dedup_by(|later, earlier| later == earlier && !later.acts_each_time);

    let is_further = |setting: &&Setting| {
        let recorded = job.settings.iter().filter(|it| it.setting == **setting).count();
        recorded > 0 && sent.iter().filter(|it| *it == setting).count() > recorded
    };
    let setting = sent.iter().copied().find(is_further)?;
    Some(format!("it writes {} more often than before", setting.name))
}

//! The job of a user's own command on each device of its rack, and the rule by which a run has done that job.
//!
//! Exit code 0 promises that the device has accepted each recorded write, and that each plug has passed through the
//! recorded states and has the last one. [`CommandPromise::Accepted`] keeps only the first half.

pub(crate) mod change;
mod settings;

use std::time::Duration;

use fencelab_devices::fault::{Fault, FaultArgument};
use fencelab_devices::{AcceptedOrder, Power, PowerCommand};
use fencelab_learn::RecordedJob;

use crate::model::case::{Action, Case};
use crate::model::promise::CommandPromise;
use crate::model::rack_outcome::JobFlaw;
use crate::model::run::AgentRun;
use crate::model::timeline::ChangeCause;

/// The option of a case that names the device which gets the faults, unless that is the first of its kind.
pub(crate) const FAULTY_DEVICE: &str = "device";

/// What a command has to do on one device.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct DeviceJob {
    /// The name of the device, which is that of its transcript.
    pub name: String,
    /// The id of the emulated device that gets the complete set for all devices of this kind.
    pub kind: String,
    /// The recorded writes.
    pub writes: RecordedJob,
    /// Whether the command uses the device only if another one fails.
    pub is_fallback: bool,
    /// The states for which the command does not look, not even on a healthy device.
    pub unwatched: Vec<Power>,
    /// The exchanges of a healthy run in which the command writes a setting.
    pub setting_exchanges: Vec<u32>,
    /// Those in which it sends a power command.
    pub command_exchanges: Vec<u32>,
    /// Whether the command decodes the bytes of answers by itself, as with `ipmitool raw`.
    pub reads_raw_answers: bool,
}

/// Returns the position of the job whose device gets the faults of a case.
pub(crate) fn position_of_faulty(jobs: &[DeviceJob], case: &Case) -> Option<usize> {
    let named = case.options.get(FAULTY_DEVICE);
    jobs.iter().position(|job| named.map_or(job.kind == case.device, |name| job.name == *name))
}

/// Returns the action that describes all jobs of a rack.
pub(crate) fn common_action<'a>(jobs: impl Iterator<Item = &'a RecordedJob>) -> Action {
    let commands = jobs.enumerate().flat_map(|(number, job)| {
        job.commands.iter().map(move |(command, plug)| (*command, format!("{number} {plug}")))
    });
    let all = RecordedJob { commands: commands.collect(), settings: Vec::new() };
    all.action().and_then(|name| name.parse().ok()).unwrap_or(Action::Call)
}

/// Returns the power from which an action has work to do.
pub(crate) fn usual_start(action: Action) -> Power {
    action.final_power().map_or(Power::On, Power::opposite)
}

/// Returns whether the plugs of a case are slow, so that a state such as "PoweringOff" can mislead the command.
pub(crate) fn slows_plugs(faults: &[Fault]) -> bool {
    faults.iter().any(|fault| fault.kind.entry().argument == FaultArgument::State)
}

/// Makes a case ask for the plugs of a job, all of which begin with its power.
pub(crate) fn aim(case: &mut Case, job: &RecordedJob) {
    let mut plugs = job.plugs().into_iter().map(str::to_owned);
    case.plug = plugs.next().unwrap_or_default();
    case.also = plugs.collect();
    case.is_job = true;
}

/// Returns the states that a run has asked for without ever reading the state afterwards.
pub(crate) fn unwatched_states(run: &AgentRun) -> Vec<Power> {
    let Some(device) = &run.device else { return Vec::new() };
    let mut states = Vec::new();
    for (index, order) in device.orders.iter().enumerate() {
        let mut later = device.orders[index + 1..].iter();
        let next = later.find(|next| next.plug == order.plug && next.command.goal() != order.command.goal());
        if next.map_or(device.status_requests, |next| next.looks_before) == order.looks_before {
            states.extend(steps_of(order.command).into_iter().filter_map(PowerCommand::goal));
        }
    }
    states
}

/// Returns the first flaw of a run.
pub(crate) fn find_flaw(job: &RecordedJob, promise: CommandPromise, run: &AgentRun) -> Option<JobFlaw> {
    let missed = run.device.as_ref().and_then(|device| device.missed_boot_device);
    missed.map(JobFlaw::ExpiredBootDevice).or_else(|| find_difference(job, promise, run))
}

/// Returns the first flaw by which a run differs from the recording. A boot device may have expired there, too.
fn find_difference(job: &RecordedJob, promise: CommandPromise, run: &AgentRun) -> Option<JobFlaw> {
    let plugs = Vec::from_iter(job.plugs().into_iter().map(|plug| PlugJob::new(job, plug, run)));
    let of_states =
        plugs.iter().filter(|_| promise == CommandPromise::NewState).filter_map(PlugJob::state_flaw);
    let flaws = plugs
        .iter()
        .filter_map(PlugJob::command_flaw)
        .chain(settings::check(job, run).err())
        .chain(of_states);
    flaws.min_by_key(|flaw| matches!(flaw, JobFlaw::Misreported(..)))
}

/// A cycle is an off and an on, so a command may use either form.
fn steps_of(command: PowerCommand) -> Vec<PowerCommand> {
    match command {
        PowerCommand::Cycle => vec![PowerCommand::Off, PowerCommand::On],
        other => vec![other],
    }
}

/// Returns the power that a plug has in the end after a command.
fn power_after(command: PowerCommand) -> Option<Power> {
    if command.starts() { Some(Power::On) } else { command.goal() }
}

/// The part of a job that is about one plug, in one run.
struct PlugJob<'a> {
    plug: &'a str,
    /// The recorded steps.
    wanted: Vec<PowerCommand>,
    /// The steps that the device has accepted, each with its order.
    accepted: Vec<(PowerCommand, &'a AcceptedOrder)>,
    start: Option<Power>,
    run: &'a AgentRun,
}

impl<'a> PlugJob<'a> {
    fn new(job: &RecordedJob, plug: &'a str, run: &'a AgentRun) -> Self {
        let orders = run.device.iter().flat_map(|device| &device.orders).filter(|order| order.plug == plug);
        Self {
            plug,
            wanted: job.commands_for(plug).into_iter().flat_map(steps_of).collect(),
            accepted: orders
                .flat_map(|it| steps_of(it.command).into_iter().map(move |step| (step, it)))
                .collect(),
            start: run.target.state_before_run(plug, run.started),
            run,
        }
    }

    /// Checks that the device has accepted each step. A step towards the state that the plug has already may be left out.
    fn command_flaw(&self) -> Option<JobFlaw> {
        let plug = self.plug.to_owned();
        let (mut next, mut power, mut since) = (0, self.start, self.run.started);
        for &step in &self.wanted {
            if step.goal().is_some() && step.goal() == power {
                continue;
            }
            let Some(index) = (next..self.accepted.len()).find(|index| self.fulfils(*index, step)) else {
                return Some(match (step.goal(), self.accepted[next..].last()) {
                    (Some(goal), _) if self.was_misreported(goal, since) => JobFlaw::Misreported(goal, plug),
                    // A start is the right restart for a server that is said to be off.
                    (_, Some((PowerCommand::On, _)))
                        if step == PowerCommand::Reset && self.was_misreported(Power::Off, since) =>
                    {
                        JobFlaw::Misreported(Power::Off, plug)
                    }
                    (_, Some((_, other))) if !self.wanted.contains(&other.command) => {
                        JobFlaw::OtherCommand(other.command, plug)
                    }
                    _ => JobFlaw::NoCommand(step, plug),
                });
            };
            (next, power, since) = (index + 1, power_after(step).or(power), self.accepted[index].1.at);
        }

        let mut further = self.accepted[next..].iter().rev().map(|(_, order)| order.command);
        let last = further.find(|command| power_after(*command).is_some())?;
        (power_after(last) != power).then_some(JobFlaw::OtherCommand(last, plug))
    }

    /// Cutting the power also ends a shutdown, and a start from off is as good as a reset. Neither holds the other way round.
    fn fulfils(&self, index: usize, wanted: PowerCommand) -> bool {
        let before = self.accepted[..index].iter().rev().find_map(|(step, _)| step.goal()).or(self.start);
        match (wanted, self.accepted[index].0) {
            (PowerCommand::SoftOff, PowerCommand::Off) => true,
            (PowerCommand::Reset, PowerCommand::On) => before == Some(Power::Off),
            (wanted, accepted) => wanted == accepted,
        }
    }

    /// Checks that the plug has passed through the state of each step, and has the last one.
    fn state_flaw(&self) -> Option<JobFlaw> {
        let plug = self.plug.to_owned();
        let changes = self.run.target.plug_changes(self.plug).filter(|change| change.at <= self.run.ended);
        // The first changes set the plug up for the case.
        let changes = changes.skip_while(|change| change.by == ChangeCause::Control);
        let history = Vec::from_iter(self.start.into_iter().chain(changes.map(|change| change.power)));

        // A reset has no states of its own, but it does not start a server that is off.
        let is_reset_last = [self.wanted.last(), self.accepted.last().map(|(step, _)| step)]
            == [Some(&PowerCommand::Reset); 2];
        if is_reset_last && !history.is_empty() && !history.contains(&Power::On) {
            return Some(JobFlaw::NotReached(Power::On, plug));
        }

        let (mut reached, mut last) = (0, None);
        for goal in self.wanted.iter().filter_map(|step| step.goal()) {
            let Some(index) = (reached..history.len()).find(|index| history[*index] == goal) else {
                let ordered = self.accepted.iter().find(|(step, _)| step.goal() == Some(goal));
                let is_excused = self.was_misreported(goal, ordered.map_or(self.run.started, |it| it.1.at));
                return Some(if is_excused {
                    JobFlaw::Misreported(goal, plug)
                } else {
                    JobFlaw::NotReached(goal, plug)
                });
            };
            (reached, last) = (index, Some(goal));
        }
        last.filter(|goal| history.last() != Some(goal)).map(|goal| JobFlaw::Left(goal, plug))
    }

    /// Returns whether the device has reported a state that the plug did not have, which no command can notice.
    fn was_misreported(&self, power: Power, since: Duration) -> bool {
        let mut claims = self.run.claims.iter().filter(|it| it.plug == self.plug && it.power == Some(power));
        claims
            .any(|it| it.at >= since && self.run.target.was_always(self.plug, power.opposite(), it.at, it.at))
    }
}

#[cfg(test)]
mod tests;

//! The rule by which a run has written the settings of a job, each in time for the start that it is meant for.

use std::time::Duration;

use fencelab_devices::{AcceptedSetting, RecordedSetting};
use fencelab_learn::RecordedJob;

use crate::model::rack_outcome::JobFlaw;
use crate::model::run::AgentRun;

/// The settings of a job, with what the device has accepted in one run.
struct SettingsJob<'a> {
    recorded: Vec<RecordedSetting>,
    accepted: &'a [AcceptedSetting],
    /// The times at which the run has started a server.
    starts: Vec<Duration>,
}

/// Checks that the device has accepted the recorded settings in their order, and no other one last. Returns when it has
/// accepted each.
pub(super) fn check(job: &RecordedJob, run: &AgentRun) -> Result<Vec<Duration>, JobFlaw> {
    let Some(device) = &run.device else { return Ok(Vec::new()) };
    let mut recorded = job.settings.clone();
    // A script may start several servers in any order, so only the last start tells what is too late.
    if job.plugs().len() > 1 {
        recorded.iter_mut().for_each(|it| it.later_starts = it.later_starts.min(1));
    }
    let starts = device.orders.iter().filter(|order| order.command.starts()).map(|order| order.at).collect();
    let job = SettingsJob { recorded, accepted: &device.settings, starts };

    // For each recorded setting, the index of the accepted one that stands for it.
    let mut found: Vec<usize> = Vec::new();
    for (number, recorded) in job.recorded.iter().enumerate() {
        let name = recorded.setting.name.clone();
        let Some(mut index) = job.find(recorded, job.first_candidate(number, &found)) else {
            return Err(JobFlaw::NoSetting(name));
        };
        if let Some(&previous) = found.iter().take(recorded.place.earlier_settings).max() {
            let Some(later) = job.find(recorded, index.max(previous)) else {
                return Err(JobFlaw::EarlySetting(name, job.accepted[previous].setting.name.clone()));
            };
            index = later;
        }
        found.push(index);

        let at = job.accepted[index].at;
        if job.is_late(recorded, at) {
            return Err(JobFlaw::LateSetting(name));
        }
        if job.is_replaced(number, at) {
            return Err(JobFlaw::ReplacedSetting(name));
        }
    }
    Ok(found.into_iter().map(|index| job.accepted[index].at).collect())
}

impl SettingsJob<'_> {
    /// Returns the index at which a setting was accepted, from `first` on.
    fn find(&self, recorded: &RecordedSetting, first: usize) -> Option<usize> {
        (first..self.accepted.len()).find(|index| self.accepted[*index].setting == recorded.setting)
    }

    /// Returns the index of the first accepted setting that can stand for a recorded one.
    fn first_candidate(&self, number: usize, found: &[usize]) -> usize {
        let own = &self.recorded[number];
        let Some(previous) =
            self.recorded[..number].iter().rposition(|it| it.setting.target == own.setting.target)
        else {
            return 0;
        };

        let index = found[previous];
        if self.recorded[previous].later_starts > own.later_starts
            && let Some(start) = self.next_start(self.accepted[index].at)
        {
            return self.accepted.partition_point(|it| it.at < start).max(index + 1);
        }
        // A setting that is repeated at once counts once.
        let may_be_repetition = previous + 1 == number && !own.setting.acts_each_time;
        index + usize::from(!may_be_repetition)
    }

    fn next_start(&self, time: Duration) -> Option<Duration> {
        self.starts.iter().copied().find(|start| *start >= time)
    }

    /// Returns whether fewer starts follow a setting than in the recording. A run may have left out a start.
    fn is_late(&self, recorded: &RecordedSetting, at: Duration) -> bool {
        let needed = if recorded.later_starts > self.starts.len() { 1 } else { recorded.later_starts };
        !self.starts.is_empty() && self.starts.iter().filter(|start| **start >= at).count() < needed
    }

    /// Returns whether the target of a setting has another value when its start comes, or when the run ends.
    fn is_replaced(&self, number: usize, at: Duration) -> bool {
        let RecordedSetting { setting, later_starts, .. } = &self.recorded[number];
        let start = match later_starts {
            0 => None,
            1 => self.starts.last().copied(),
            _ => self.next_start(at),
        };
        let mut later = self.recorded[number + 1..]
            .iter()
            .filter(|it| start.is_none() || it.later_starts == *later_starts);
        if later.any(|it| it.setting.target == setting.target) {
            return false;
        }

        let deadline = start.unwrap_or(Duration::MAX);
        let last = self.accepted.iter().rfind(|it| it.setting.target == setting.target && it.at < deadline);
        last.is_some_and(|last| last.setting != *setting && last.at >= at)
    }
}

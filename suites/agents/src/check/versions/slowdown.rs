//! Notices that a version of an agent is slower than the earlier one on a healthy device.

use super::dialogue::VersionRuns;
use crate::model::conduct::DeviceNotes;
use crate::model::run::AgentExit;
use crate::model::run_text::SLOWDOWN_TOLERANCE;

impl VersionRuns<'_> {
    /// Describes how much later the tested version ends.
    pub(super) fn added_time(&self) -> Option<String> {
        let [new, old] = [self.new, self.old].map(|runs| runs.map(|run| run.took()));
        // A wait that is drawn at random says nothing.
        let is_regular =
            [new, old].iter().all(|[first, second]| first.abs_diff(*second) < SLOWDOWN_TOLERANCE / 2);
        let added = new[0].min(new[1]).saturating_sub(old[0].max(old[1]));

        (self.has_comparable_speed() && is_regular && added > SLOWDOWN_TOLERANCE)
            .then(|| format!("the agent ends {:.1} s later than the earlier version", added.as_secs_f64()))
    }

    /// Describes further logins or requests, which take time on a real device.
    pub(super) fn added_work(&self) -> Option<String> {
        self.added_count("logins", |notes| notes.logins)
            .or_else(|| self.added_count("requests", |notes| notes.counts.requests))
            .filter(|_| self.has_comparable_speed())
    }

    fn added_count(&self, what: &str, count: fn(&DeviceNotes) -> u32) -> Option<String> {
        let [[new, new_again], [old, old_again]] =
            [self.new, self.old].map(|runs| runs.map(|run| run.device.as_ref().map(count)));
        let added = new?.saturating_sub(old?);
        (added > 0 && new == new_again && old == old_again)
            .then(|| format!("the agent needs more {what} than the earlier version (+{added})"))
    }

    fn has_comparable_speed(&self) -> bool {
        self.is_virtual
            && self.new[0].exit == self.old[0].exit
            && matches!(self.new[0].exit, AgentExit::Code(0 | 2))
    }
}

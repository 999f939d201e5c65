//! The time that a cluster gives an action of an agent.

use std::time::Duration;

use crate::model::case::Action;
use crate::model::metadata::AgentMetadata;

/// Pacemaker's default timeout of an operation, which applies to the monitor of a fencing device.
pub(crate) const MONITOR_DEFAULT: Duration = Duration::from_secs(20);
/// Pacemaker's default of `stonith-timeout` and of `pcmk_ACTION_timeout`.
pub(crate) const FENCING_DEFAULT: Duration = Duration::from_secs(60);

/// The time limit of one action.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) struct ActionDeadline {
    pub(crate) limit: Duration,
    /// Whether the agent's metadata states it. Otherwise it is Pacemaker's default.
    pub(crate) is_stated: bool,
}

impl ActionDeadline {
    /// Returns the limit of an action, or `None` if the metadata states one that cannot be read.
    pub(crate) fn new(metadata: &AgentMetadata, action: Action) -> Option<Self> {
        let Some(text) = metadata.timeouts.get(&action) else {
            let limit = if action == Action::Monitor { MONITOR_DEFAULT } else { FENCING_DEFAULT };
            return Some(ActionDeadline { limit, is_stated: false });
        };
        Some(ActionDeadline { limit: parse_timeout(text)?, is_stated: true })
    }
}

fn parse_timeout(text: &str) -> Option<Duration> {
    fencelab_base::timeout::parse(text).filter(|limit| !limit.is_zero())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_have_the_units_of_pacemaker() {
        let millis = |text| parse_timeout(text).map(|time| time.as_millis());
        assert_eq!(
            ["20", "PT2M", " 2 MIN", "1500ms"].map(millis),
            [20_000, 120_000, 120_000, 1500].map(Some)
        );
        assert_eq!(["", "s", "0", "-1", "2 days", "99999999999"].map(millis), [None; 6]);
    }
}

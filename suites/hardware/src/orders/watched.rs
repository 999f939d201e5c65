//! The open orders of a plug that is switched outside a lab, where the agent's `status` is the only witness.

use fencelab_devices::{Power, PowerCommand};
use serde::{Deserialize, Serialize};

use super::OpenOrders;
use crate::clock;
use crate::inventory::NodeLimits;

/// The caller does its own waiting, so an order that cannot be seen gets no further time.
const NO_WAITING: NodeLimits = NodeLimits {
    cycles_per_hour: 0,
    wrong_logins: 0,
    off_at_least: 0.0,
    rest: 0.0,
    off_within: 0.0,
    up_within: 0.0,
};

/// The power commands for one plug that were sent, and have not been seen to act.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(transparent)]
pub struct WatchedOrders(OpenOrders);

impl WatchedOrders {
    /// Notes a command that is about to be sent.
    pub fn add(&mut self, command: PowerCommand) {
        let now = self.now();
        self.0.add(command, now);
    }

    /// Notes the state that the plug has now.
    pub fn note_state(&mut self, power: Power) {
        let now = self.now();
        self.0.note_state(power, now, &NO_WAITING);
    }

    /// Stops waiting for the last command, because it was never sent, was refused, or may be over already.
    pub fn dismiss_last(&mut self) {
        if let Some(since) = self.0.list.last().map(|order| order.at) {
            self.0.note_refusal(since);
        }
    }

    /// Returns the newest outstanding command that would undo this state.
    #[must_use]
    pub fn outstanding_against(&self, power: Power) -> Option<PowerCommand> {
        self.0.outstanding_against(power).map(|(command, _)| command)
    }

    fn now(&mut self) -> f64 {
        let now = clock::now();
        self.0.limit_times(now);
        now
    }
}

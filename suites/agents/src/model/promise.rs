//! What the success of a user's own command means. Unlike a fence agent, such a command has no contract.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::property::Property;

/// The time after which a command that still polls counts as one that never ends.
pub(crate) const POLLING_LIMIT: Duration = Duration::from_secs(20 * 60);

/// What a command promises when it exits with 0.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum CommandPromise {
    /// The device has accepted each recorded write, and each plug has passed through the recorded states.
    NewState,
    /// The device has accepted each recorded write. This is `--no-wait`, and the promise of a job that switches no known plug.
    Accepted,
}

impl CommandPromise {
    /// The properties that apply to a command. The others belong to the fence agent API.
    pub const PROPERTIES: [Property; 5] = [
        Property::NoFalseOff,
        Property::RightPlug,
        Property::Bounded,
        Property::Idempotent,
        Property::EveryAction,
    ];
}

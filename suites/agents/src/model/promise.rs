//! What the success of a user's own command means. Unlike a fence agent, such a command has no contract.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::property::Property;

/// The time after which a command that still polls counts as one that never ends.
pub(crate) const POLLING_LIMIT: Duration = Duration::from_secs(20 * 60);

/// What a command promises when it exits with 0. Its recording shows that.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum CommandPromise {
    /// The plug has reached the new state, because the recorded command waited for that.
    NewState,
    /// The device has accepted the power command. The recorded command did not wait.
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

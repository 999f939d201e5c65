//! Fence devices: their `pcmk_*` options, and what their agents can do.

mod agent;
mod description;
mod hosts;
mod settings;

pub use agent::AgentCapabilities;
pub use description::metadata;
pub use hosts::{HostCheck, HostMap};
pub(crate) use hosts::{listed_plugs, possible_targets};
pub use settings::{ActionSettings, DelayBase, Device, DeviceError, HostArgument};

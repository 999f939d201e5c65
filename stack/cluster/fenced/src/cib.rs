//! Reads the fencing configuration from Pacemaker's CIB.
//!
//! Pacemaker's fencer runs the first stages of the scheduler to learn which node may use a device, and with which options. This
//! module gives the same answers. What it cannot evaluate is kept as a [`ConfigError`](crate::ConfigError) in the place of the answer.

mod dates;
mod document;
mod location;
mod model;
mod nodes;
mod operations;
mod options;
mod resources;
mod rules;
mod score;
#[cfg(test)]
mod tests;
mod values;
mod version;

pub use model::{DevicePlacement, FenceResource, FencingCib};
pub use nodes::{CibNode, NodeKind};
pub use options::{ClusterOptions, RenamedOption, WatchdogTimeout};
pub use values::AttributeValues;
pub use version::{CibVersion, VersionSource};

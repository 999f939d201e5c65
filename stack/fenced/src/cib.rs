//! Reads the fencing configuration from Pacemaker's CIB.
//!
//! Pacemaker's fencer runs the first stages of the scheduler to learn which node may use a device, and with which options. This
//! module gives the same answers. What it cannot evaluate is kept as a [`ConfigError`](crate::ConfigError) in the place of the answer.

mod dates;
mod document;
mod location;
mod model;
mod nodes;
mod options;
mod resources;
mod rules;
mod score;
#[cfg(test)]
mod tests;
mod values;

pub use model::{Cib, FenceResource, Placement};
pub use nodes::{Node, NodeKind};
pub use options::ClusterOptions;
pub use values::Values;

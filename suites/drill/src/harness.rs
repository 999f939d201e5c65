//! Runs real nodes in namespaces, powered by emulated devices. It knows no scenarios and no verdicts.

mod blueprint;
mod cluster;
mod hub;
mod journal;
mod node;
pub mod pacemaker;
mod power;
mod watchdog;

pub use blueprint::{ClusterBlueprint, DevicePlan, DevicePlug, MachinePlan, PowerSupplies};
pub use cluster::Cluster;

pub use crate::inside::CommandOutput;

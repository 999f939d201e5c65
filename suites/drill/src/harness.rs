//! Runs real nodes in namespaces, powered by emulated devices. It knows no scenarios and no verdicts.

mod blueprint;
mod cluster;
mod hub;
mod journal;
mod node;
mod power;

pub(crate) use blueprint::{ClusterBlueprint, DevicePlan, MachinePlan, Outlet, PowerSupplies};
pub(crate) use cluster::Cluster;

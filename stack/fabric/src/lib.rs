//! Measures cluster interconnects. It has transports ([`transport`]), a token ring with ordered multicast
//! over them ([`ring`]), the loads that measure both ([`load`]), the benchmark that runs them
//! ([`mod@bench`]), and the verdicts on its report ([`judge`]).
//!
//! The ring is sans-I/O: it takes messages and the time, and returns what to send. So the same code runs in
//! virtual time in tests, and over every transport in a measurement.

#![deny(unsafe_code)]

mod attachment;
pub mod bench;
#[cfg(feature = "corosync")]
mod corosync;
pub mod device;
mod interface;
pub mod ipoib;
pub mod judge;
mod launcher;
pub mod load;
mod locks;
pub mod measure;
mod member;
mod namespaces;
mod node_group;
pub mod order;
pub mod ring;
mod stop;
mod supervisor;
pub mod survey;
pub mod transport;
mod worker;

pub use launcher::HostLauncher;
pub use namespaces::NodeNamespaces;
pub use node_group::{LinkRequest, LinkShape, LinkedTransport, NodeGroup, NodePlacement};
pub use stop::BenchStop;
pub use supervisor::{serve, serve_launched};
pub use worker::work;

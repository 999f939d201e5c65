//! Searches for faults in the programs of a cluster.
//!
//! - [`fencing`] plays a cluster of fencing daemons in virtual time.
//! - [`splits`] plays quorum and tickets while the network splits.
//! - [`ocf`] tests resource agents in a sandbox.
//! - [`simulation`] has the parts that these three share.
//!
//! The folder `scripts` has the scenarios that run on real daemons, and `pacemaker` has those that make logs for `fencelab check`.

pub mod fencing;
pub mod ocf;
pub mod simulation;
pub mod splits;

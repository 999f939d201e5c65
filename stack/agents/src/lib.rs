//! The fence agents, and the contract that they share.
//!
//! The contract is what Pacemaker, `pcs` and users expect of a fence agent: options on the command line or on
//! standard input, a few actions, an exit status, and metadata in XML. It is implemented once. Each agent
//! adds its names, its options, and the queries and orders of its device.
//!
//! [`run()`] is a whole agent as a function. It takes arguments, input and environment, and returns the exit
//! status and the output. All other I/O goes through a [`World`](fencelab_link::World). The program
//! `fence-agents` calls it with the real network, and tests call it with a world in memory, thousands of
//! times a second.

mod action;
mod agent;
mod catalogue;
mod console;
mod context;
mod drive;
mod failure;
mod fence;
mod http;
mod ilo;
mod inspect;
mod invocation;
mod ipmilan;
mod line;
mod log;
mod metadata;
mod options;
mod redfish;
mod run;
mod snmp;
mod target;
mod timing;
mod uri;
mod usage;
mod virt;

pub use catalogue::names;
pub use failure::{AgentFailure, FailedStep, FailureCode};
pub use fence::ListedSystem;
pub use inspect::{Inspection, inspect};
pub use invocation::{AgentName, Invocation, Outcome};
pub use run::{run, run_streaming};

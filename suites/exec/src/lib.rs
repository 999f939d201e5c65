//! Starts other people's programs. It knows no cases, properties or verdicts.
//!
//! - An [`Agent`] is an installed program, or comes from a [`checkout`]. [`testability`] says what it needs.
//! - It runs as a new [`process`] or from a [`warm`] interpreter, always in a [`sandbox`].
//! - A command that works on real devices runs under an [`observer`] instead, and keeps all that it can reach.
//! - [`lines`] follows which statements of its [`source`] it reaches.

mod agent;
pub mod agent_sandbox;
pub mod checkout;
mod confinement;
pub mod environment;
mod exit;
pub mod fingerprint;
pub mod flaws;
pub mod home;
pub mod interpreter;
pub mod library;
pub mod lines;
pub mod modules;
pub mod namespaces;
mod needs;
mod observed;
pub mod observer;
mod observer_messages;
pub mod origin;
pub mod plugin;
pub mod process;
mod procfs;
pub mod programs;
pub mod proxies;
pub mod restriction;
pub mod sandbox;
mod script;
mod shebang;
pub mod source;
pub mod source_change;
mod source_mask;
pub mod source_report;
pub mod stubs;
pub mod testability;
pub mod trust;
pub mod warm;

pub use agent::Agent;
pub use exit::{AgentExit, OUTPUT_LIMIT};

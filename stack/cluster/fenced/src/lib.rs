//! The core of a fencing daemon that speaks Pacemaker's protocols. It reads no clock and opens no socket, so the program in
//! `bin`, the [`dry_run`] and the search in `fencelab-cluster-suites` all drive the same [`FencerCore`].
//!
//! Pacemaker's tests and people's log filters look for some phrases in the log, so those are part of the interface.
#![forbid(unsafe_code)]

mod action;
pub mod cib;
mod configuration;
pub mod device;
pub mod dry_run;
mod error;
mod fencer;
pub mod frame;
mod history;
pub mod message;
mod offer;
mod outcome;
pub mod pattern;
mod release;
mod runner;
pub mod secrets;
pub mod topology;

pub use action::{FenceAction, UnknownAction};
pub use configuration::{FencerConfig, UnreadableDevice};
pub use error::{ConfigError, ConfigProblem};
pub use fencelab_cib::Element;
pub use fencer::{FencerCore, FencerInput, FencerOutput};
pub use history::OperationProgress;
pub use outcome::{ActionOutcome, ExecutionStatus};
pub use release::PacemakerRelease;
pub use runner::AgentRun;

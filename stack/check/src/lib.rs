//! Finds mistakes in the fencing of a Pacemaker cluster; `docs/check.md` describes `fencelab check`.
//!
//! The CIB is read by the code of `fencelab-fenced`, and each node is fenced by that daemon's core in virtual time. Only [`Input`] and
//! [`installed_or_known`] do I/O.

mod agents;
mod check;
mod finding;
mod fix;
mod input;
mod lies;
mod plan;
mod report;
mod rules;
mod setup;
mod simulation;
mod text;

pub use agents::{Agent, MetadataOrigin, installed_or_known, known_agent};
pub use check::{CheckError, check};
pub use finding::{Finding, FindingKind, Severity};
pub use fix::Fix;
pub use input::{Input, InputError};
pub use report::{AgentCall, Fenceable, NodeReport, Report, Route, RouteDevice, Verdict};

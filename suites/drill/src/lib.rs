//! Boots a Pacemaker cluster in namespaces, breaks it, and judges it by the true state. `docs/cluster/drill.md` describes
//! `fencelab drill`, and the README of this crate has its layers.

mod advice;
mod answer;
mod baseline;
mod cib_parts;
mod confirmation;
mod difference;
mod error;
pub mod harness;
mod inside;
mod judge;
mod play;
mod report;
mod runner;
mod scenario;
mod scheduler;
mod service;
mod setup;
pub mod stack_suite;
mod start;
mod state;
mod table;
mod timeline;
mod wording;

pub use baseline::compare;
pub use error::DrillError;
pub use inside::run_helper;
pub use judge::{Problem, ProblemKind, RunOutcome};
pub use report::{DrillAnswer, DrillReport, DrillVerdict, RunReport, ScenarioReport, ScenarioVerdict};
pub use runner::{DrillProgress, DrillRequest, run_drill};
pub use scenario::{EventKind, Scenario, ScenarioChoice};
pub use setup::{Cable, Drill, DrillSetup, InstalledScheduler, ModelChoice, SetupOptions};
pub use table::{CellEvidence, LossCell, ServiceFate, ServiceRow, ServiceState};
pub use timeline::{NodeChange, TimelineEntry};

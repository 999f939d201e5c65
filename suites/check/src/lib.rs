//! Finds mistakes in the fencing of a Pacemaker cluster; `docs/cluster/README.md` describes `fencelab check`.
//!
//! The CIB is read by the code of `fencelab-fenced`, and each node is fenced by that daemon's core in virtual time. Only
//! [`InputReader`] does I/O.

mod acceptance;
mod agents;
mod answer;
mod check;
mod detection;
mod failover;
mod finding;
mod fix;
mod gaps;
mod input;
mod level_nodes;
mod line;
mod log;
mod ownership;
mod plan;
mod plugins;
mod probe;
mod quote;
mod rehearsal;
mod repair;
mod repair_plan;
mod report;
mod rules;
mod sbd;
mod scheduler;
mod setup;
mod simulation;
mod taken_steps;
mod text;
mod unsafe_bugs;
mod version;
mod wiring;

pub use acceptance::{Acceptance, AcceptanceError};
pub use agents::{DescribedAgent, MetadataOrigin, known_agent, printed_or_known};
pub use answer::CheckAnswer;
pub use check::{CheckError, CheckPeers, check, check_with, read_wiring};
pub use fencelab_cib::load::{AGENT_FOLDER, agent_program};
pub use finding::{CheckFinding, FindingKind, Severity};
pub use fix::{ClusterTool, FixCommands};
pub use gaps::InputGaps;
pub use input::{CheckInput, ClusterText, FileStart, InputError, InputReader};
pub use line::TextLine;
pub use log::{
    CauseKind, FencingOutcome, FencingStep, LogCollector, LogGap, LogLine, LoggedCause, LoggedFencing,
    StepKind,
};
pub use probe::{
    AgentAnswer, AgentRequest, ContactError, DeviceAnswer, DeviceCode, DeviceFailure, FailedStage,
    HttpExchange, ProbeHost, Transport, WatchedAnswer, WebServer,
};
pub use rehearsal::{CallOutcome, MistakenSetting, PlannedCall, RehearsedMistake, Rehearser};
pub use repair_plan::{Disturbance, PlanEffect, RepairPlan};
pub use report::{
    AgentCall, CheckReport, CheckVerdict, DeviceRehearsal, FailoverReport, FencingRoute, NodeFenceability,
    NodeReport, ProbeReport, ProbedPlug, RouteDevice,
};
pub use rules::is_present;
pub use scheduler::{ClusterScheduler, LossForecast, OutageIntent, ServiceOutage};
pub use text::Brevity;
pub use version::ReportedVersion;
pub use wiring::{ClusterWiring, WiredDevice, WiredOutlet, WiredRace, WiredRacer, WiredSbd};

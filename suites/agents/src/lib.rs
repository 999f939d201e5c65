//! Tests fence agents: runs them against devices, records the true state of the plugs, and judges them by it.
//!
//! [`run_plan`] takes a [`Plan`] and returns a [`Report`]. The work is done in five layers, and each uses only those before it:
//!
//! 1. [`model`] holds the data: cases, runs, timelines, verdicts and findings.
//! 2. [`execution`] runs one case: in memory, as a process, or on hardware.
//! 3. [`check`] has the definition and the checker of each property. It uses only the model.
//! 4. `search` chooses cases, shrinks those that fail, and keeps the journal.
//! 5. [`report`] puts the results together.
//!
//! On top of them, `runner` plays the suites of a plan.

pub mod check;
pub mod execution;
pub mod model;
pub mod report;
mod runner;
mod search;

pub use execution::admission::{TRUST_VARIABLE, advice as restriction_advice, trust_stored_calls};
pub use execution::agent_runner::{AgentJob, AgentRunner};
pub use execution::discovery::{AgentError, AgentFn, AgentUnderTest, agents_for, builtin_names};
pub use execution::stop::StopHandle;
pub use execution::tested_command::{CopiesRun, CopyVisit, DeviceVisit, HealthyRun, TestedCommand};
pub use execution::tested_device::TestedDevice;
pub use fencelab_exec::sandbox::agents::advice as network_advice;
pub use model::agent::{Agent, AgentChoice};
pub use model::basis::ConditionSource;
pub use model::call_detail::{CallDetail, CallDetails};
pub use model::case::{Action, Case, LoginKind, OptionMode};
pub use model::case_runs::RunClock;
pub use model::cell::{ReportCell, Verdict};
pub use model::condition::Condition;
pub use model::coverage::{CaseCoverage, ClockCounts, SearchEnd, SetPart};
pub use model::environment::AgentVariables;
pub use model::excuse::{Excuse, LibraryBug};
pub use model::expected::{ExpectedError, FixedFinding, KnownFindings};
pub use model::fault_run::FaultRun;
pub use model::finding::{Confirmation, Finding, ReportedState, SpoiltConfirmation};
pub use model::harm::{Harm, Symptom};
pub use model::origin::{LoadedLibrary, OmittedAgents};
pub use model::promise::CommandPromise;
pub use model::property::Property;
pub use model::protocol::is_login_option;
pub use model::repeat_command::RepeatCommand;
pub use model::run::{AgentCall, AgentResult};
pub use model::shell::shell_quote;
pub use model::source_report::{
    ConditionBasis, LineEvidence, ReachGap, SourceCoverage, SourcePlace, StatementCoverage, UnknownCoverage,
    UnreachedLine,
};
pub use model::subject_kind::SubjectKind;
pub use model::suite::{RECORDING, Suite, UnknownSuite};
pub use model::untested::{UntestedPart, UntestedReason};
pub use model::verdict::{Breach, BreachClass, CheckResult, ObservationGap, PassEvidence};
pub use report::{
    FindingCause, GraveTrouble, Report, RunResults, Safety, SafetyRating, SafetyVerdict, TroubleKind,
};
pub use runner::{
    RunForecast, RunWatcher, clocks, draft_choice, draft_proof, hardware, plug_trial, rehearsal, replay,
    run_plan, static_checks, stopwatch, watch_change, watch_plan,
};
pub use search::plan::{Plan, RunProgress};

// Compiles the examples of the READMEs. They are all here, because each crate with doctests links a program for them.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
#[doc = include_str!("../../../devices/core/README.md")]
#[doc = include_str!("../../../stack/agents/README.md")]
#[doc = include_str!("../../../transcripts/README.md")]
struct Readmes;

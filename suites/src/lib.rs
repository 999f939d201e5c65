//! The suites, and how a verdict is reached: an agent is driven, the plant keeps a timeline, separate checkers judge.
//!
//! - [`Case`]: what is asked of whom, in which state and trouble; [`Run`](run::Run): what it left behind.
//! - [`properties`]: the checkers, pure functions over those two.
//! - [`run_plan`]: the three suites over devices and agents, within a budget or a number of cases, to a [`Report`].
//!
//! An agent of ours runs in this process and in virtual time; any other as a process against real sockets.

pub mod agent;
mod arena;
mod caller;
pub mod case;
mod cause;
mod condition;
mod conformance;
mod draw;
mod environment;
pub mod expected;
mod finding;
mod fnv;
mod forecast;
pub mod hardware;
mod hint;
mod hunt;
mod lanes;
pub(crate) mod link;
mod memory;
pub mod metadata;
mod missing;
pub mod options;
mod pair;
pub mod plan;
pub mod process;
pub mod promise;
pub mod properties;
mod regression;
pub mod report;
pub mod run;
mod runner;
mod shrink;
mod sources;
mod stage;
mod stand_in;
mod stop;
pub mod stopwatch;
mod throttle;
pub mod truth;
pub mod verdict;
pub mod warm;

pub use agent::{Agent, AgentChoice, AgentError, AgentFn, Subject, agents_for, builtin_names};
pub use caller::{Caller, Job};
pub use case::{Action, Case, Login, Mode};
pub use environment::Environment;
pub use expected::{Expected, ExpectedError};
pub use finding::quoted;
pub use forecast::Forecast;
pub use link::is_secret_option;
pub use plan::{Plan, Progress, Suite};
pub use report::{Call, Cause, Cell, Coverage, Finding, Mended, Report, SearchEnd, Told, Trial, Verdict};
pub use runner::{Watcher, run_plan, watch_plan};
pub use stage::AgentEnd;
pub use stop::Stop;
pub use verdict::{Breach, Class, Evidence, Gap, Judgement, Property};

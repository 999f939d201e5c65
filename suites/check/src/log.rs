//! Explains the fencings in logs; `docs/cluster/logs.md` describes the result.
//!
//! [`LogCollector`] keeps the lines that the table in `messages` knows. `history` puts them in order, `episode` groups them by fencing,
//! and `trigger` and `failure` look for the lines that prove a cause.
//! `conclusion` and `advice` fit a cause to the other facts of the case.

mod advice;
mod agent_words;
mod by_hand;
mod candidates;
mod cause;
mod collector;
mod conclusion;
mod devices;
mod episode;
mod error_lines;
mod evidence;
mod explain;
mod failure;
mod fencing;
mod header;
mod hints;
mod history;
mod known_setup;
mod last_words;
mod lifetimes;
mod membership;
mod messages;
mod other_programs;
mod passwords;
mod pasted;
mod proof;
mod signatures;
mod text;
mod trigger;
mod undefined;
mod unexplained;
mod wording;

pub(crate) use agent_words::agent_causes;
pub(crate) use candidates::cause_in_words;
pub use cause::{CauseKind, LoggedCause};
pub use collector::LogCollector;
pub(crate) use explain::{LogExplanation, explain};
pub use fencing::{FencingOutcome, FencingStep, LogGap, LogLine, LoggedFencing, StepKind};
pub(crate) use header::is_same_node;
pub(crate) use known_setup::KnownSetup;
pub(crate) use text::{fencing_lines, fencing_summary};
pub(crate) use unexplained::quote_agent;

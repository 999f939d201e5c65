//! The first layer: the data that all other layers share. Nothing here runs an agent or judges one.
//!
//! - What is asked: an [`agent`] with its [`metadata`], and a [`case`].
//! - What happened: a [`run`] of the agent, with the [`timeline`] of the plugs.
//! - What it means: the [`verdict`] on a [`property`], a [`finding`], and a [`cell`] of the report's table.
//! - What differs between protocols: `protocol`, with one file for each.

pub mod account;
pub mod agent;
pub(crate) mod basis;
pub mod call_detail;
pub mod case;
pub(crate) mod case_runs;
pub mod cause_key;
pub mod cell;
pub(crate) mod change;
pub mod condition;
pub mod conduct;
pub mod connection;
pub mod coverage;
pub(crate) mod crash;
pub(crate) mod deadline;
pub(crate) mod directed_case;
mod documents;
pub(crate) mod endpoint_choice;
pub mod excuse;
pub mod expected;
pub mod fault_run;
pub mod finding;
pub(crate) mod flag;
pub mod harm;
pub mod job;
mod known_bugs;
pub mod metadata;
pub(crate) mod no_rights;
pub(crate) mod only_plug;
pub(crate) mod origin;
pub(crate) mod plain_case;
pub mod promise;
pub mod property;
pub(crate) mod protocol;
pub mod rack_outcome;
pub mod recorded_call;
pub mod repeat_command;
pub(crate) mod required;
pub mod run;
pub(crate) mod run_text;
pub(crate) mod seconds;
pub(crate) mod shell;
pub(crate) mod sleep;
pub(crate) mod slowness;
pub mod stored_call;
pub mod subject_kind;
pub(crate) mod suite;
pub mod time_limits;
pub mod timeline;
mod trigger_words;
pub mod unrecorded;
pub(crate) mod untested;
pub mod value_form;
pub mod verdict;

// These are plain data, which the code that starts programs needs as well.
pub use fencelab_exec::source_report;
pub(crate) use fencelab_exec::{environment, source, source_change};

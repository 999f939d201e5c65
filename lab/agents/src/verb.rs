//! The verbs, each in a module with its options and its function `run`. `test` is also `hunt`. `suite_run` is not a
//! verb: it runs a plan and publishes its outcome.

pub mod beat;
pub mod bench_agent;
pub mod compare;
pub mod contribute;
pub mod demo;
pub mod emulate;
pub mod export;
pub mod fmt;
pub mod import;
pub mod keep_machine;
pub mod lab;
pub mod learn;
pub mod lint;
pub mod list;
pub mod merge;
pub mod new;
pub mod record;
pub mod replay;
pub mod reproduce;
pub mod show;
mod suite_run;
pub mod test;
pub mod verify;

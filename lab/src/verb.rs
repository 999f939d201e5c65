//! The verbs of the program, each in a module with its options and its function `run`. `test` is also
//! `hunt`. `suite_run` is not a verb: it runs a plan and publishes its outcome.

pub(crate) mod beat;
pub(crate) mod bench;
pub(crate) mod blackbox;
pub(crate) mod check;
pub(crate) mod compare;
pub(crate) mod completions;
pub(crate) mod contribute;
pub(crate) mod demo;
pub(crate) mod drill;
pub(crate) mod emulate;
pub(crate) mod export;
pub(crate) mod fmt;
pub(crate) mod import;
pub(crate) mod keep_machine;
pub(crate) mod lab;
pub(crate) mod learn;
pub(crate) mod lint;
pub(crate) mod list;
pub(crate) mod man;
pub(crate) mod merge;
pub(crate) mod new;
pub(crate) mod ocf;
pub(crate) mod quorum;
pub(crate) mod record;
pub(crate) mod replay;
pub(crate) mod reproduce;
pub(crate) mod show;
pub(crate) mod stack;
mod suite_run;
pub(crate) mod test;
pub(crate) mod verify;

//! The verbs of `fencelab` for the fabric: `bench fabric`, `bench node`, and the replay of a cluster's load.

#![allow(
    missing_docs,
    reason = "only the program uses this crate, and clap shows the comments of options as help"
)]

#[macro_use(eprintln)]
extern crate fencelab_common;

mod report;
pub mod saved_report;
pub mod tool_output;
pub mod verb;

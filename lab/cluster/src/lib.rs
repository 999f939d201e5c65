//! The verbs of `fencelab` for clusters: `check`, `drill`, `quorum`, `ocf`, `stack` and `blackbox`.

#![allow(
    missing_docs,
    reason = "only the program uses this crate, and clap shows the comments of options as help"
)]

#[macro_use(eprintln)]
extern crate fencelab_common;

mod report;
pub mod saved_reports;
pub mod verb;

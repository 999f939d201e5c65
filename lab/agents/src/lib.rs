//! The verbs of `fencelab` for fence agents, scripts and devices: recording, learning, emulating, replaying and testing.
//!
//! A module of [`verb`] calls the library crates, and hands their results to `report`. The README lists the layers.

#![allow(
    missing_docs,
    reason = "only the program uses this crate, and clap shows the comments of options as help"
)]

#[macro_use(eprintln)]
extern crate fencelab_common;

mod allowed_host;
mod authority;
mod client_command;
mod client_login;
mod control;
pub mod credentials;
mod dialogue;
mod emulation_recorder;
mod highlight;
mod identity;
mod lab_error;
mod network;
mod outcome;
mod progress;
mod protocol;
mod questions;
mod rack;
mod ready;
mod report;
pub mod report_target;
mod serial_port;
mod speed;
mod ssh_wrapper;
mod transcript_file;
mod unknown_values;
pub mod verb;
mod wire_marks;

use std::process::ExitCode;

/// Does the job for which the program has started itself, such as entering a sandbox, and returns its exit code.
/// It returns `None` for a user's command line. `main` must call this first.
pub fn run_helper() -> Option<ExitCode> {
    fencelab_exec::sandbox::run_helper()
        .or_else(fencelab_exec::observer::run_helper)
        .or_else(protocol::stand_ins::run_if_started_as_one)
        .or_else(verb::record::plugin::run_if_asked)
        .or_else(ssh_wrapper::run_if_asked)
}

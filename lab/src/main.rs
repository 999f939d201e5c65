//! The program `fencelab`: record a fencing device once, then test every fence agent against it.
//!
//! This crate only reads the command line, and dispatches to the crate of a product. The README lists those crates.

#[macro_use(eprintln)]
extern crate fencelab_common;

mod bench;
mod cli;
mod completions;
mod help;
mod kept_inputs;
mod logging;
mod man;
#[cfg(test)]
mod reference;
mod shared_verbs;

use std::process::ExitCode;

use fencelab_common::{exit, scratch};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    if let Some(exit) = fencelab_agent_verbs::run_helper().or_else(fencelab_drill::run_helper) {
        return exit;
    }
    fencelab_exec::sandbox::prepare_temporary_folder_with(scratch::prepare_for_sandboxes);
    let (cli, matches) = help::parse(&kept_inputs::command_line());
    let flight_recorder = logging::start(&cli.verb);
    match kept_inputs::check_reports(&matches).and_then(|()| cli::run(cli.verb)) {
        Ok(exit) => {
            if exit == exit::ExitKind::Success
                && let Some(recorder) = flight_recorder
            {
                recorder.discard();
            }
            exit.into()
        }
        Err(failure) => failure.print().into(),
    }
}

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

use fencelab_common::{exit, scratch, terminal};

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
        Err(failure) => {
            eprintln!("fencelab: {}", describe_error(&failure.error));
            failure.exit.into()
        }
    }
}

/// Describes an error with its causes, and leaves out each cause that the text already contains. Control
/// characters are escaped, because file names and the output of devices may be part of it.
fn describe_error(error: &anyhow::Error) -> String {
    let mut words = error.to_string();
    for cause in error.chain().skip(1).map(ToString::to_string) {
        if !words.contains(&cause) {
            words += &format!(": {cause}");
        }
    }
    terminal::harmless_lines(&terminal::with_given_paths(without_numbers(&words)))
}

/// Removes the numbers of system errors, such as ` (os error 2)`.
fn without_numbers(words: &str) -> String {
    const NUMBER: &str = " (os error ";
    let mut parts = words.split(NUMBER);
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| text + part.split_once(')').map_or(part, |(_, rest)| rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_reported_once_and_stays_text() {
        let error = anyhow::anyhow!("no such file")
            .context("cannot read \x1b[2J: no such file")
            .context("cannot start");
        assert_eq!(without_numbers("a: gone (os error 2); b (os error 13)"), "a: gone; b");
        assert_eq!(describe_error(&error), "cannot start: cannot read \\u{1b}[2J: no such file");
    }
}

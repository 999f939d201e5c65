//! The program `fencelab`: record a fencing device once, then test every fence agent against it.
//!
//! `cli` dispatches to a module of `verb`, which calls the library crates and hands their results to
//! `report`. The README of this crate lists the layers.

/// Replaces the standard macro, which panics if standard error is a closed pipe or terminal. A run must then
/// go on, end what it has started, and write its reports.
macro_rules! eprintln {
    ($($argument:tt)*) => {{
        let _ = std::io::Write::write_all(&mut std::io::stderr(), (format!($($argument)*) + "\n").as_bytes());
    }};
}

mod address;
mod allowed_host;
mod authority;
mod cli;
mod client_command;
mod client_login;
mod compare;
mod conclusion;
mod control;
mod corpus;
mod credentials;
mod dialogue;
mod emulation_recorder;
mod exit;
mod help;
mod highlight;
mod identity;
mod input;
mod kept_inputs;
mod logging;
mod network;
mod outcome;
mod output;
mod progress;
mod protocol;
mod questions;
mod rack;
mod ready;
#[cfg(test)]
mod reference;
mod report;
mod reproducer;
mod scratch;
mod serial_port;
mod signals;
mod speed;
mod ssh_wrapper;
mod terminal;
mod text_table;
mod unknown_values;
mod verb;
mod wire_marks;
mod wording;

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    if let Some(exit) = fencelab_exec::sandbox::run_helper() {
        return exit;
    }
    if let Some(exit) = fencelab_exec::observer::run_helper() {
        return exit;
    }
    if let Some(exit) = fencelab_drill::run_helper() {
        return exit;
    }
    if let Some(exit) = protocol::stand_ins::run_if_started_as_one() {
        return exit;
    }
    if let Some(exit) = verb::record::plugin::run_if_asked() {
        return exit;
    }
    if let Some(exit) = ssh_wrapper::run_if_asked() {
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

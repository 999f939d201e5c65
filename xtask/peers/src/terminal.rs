//! Runs a program on a pseudo-terminal, as a person would use it.

use std::process::Command;

use rexpect::process::WaitStatus;
use rexpect::session::{PtySession, spawn_command};

use crate::HANG_LIMIT;

/// Starts a program on a new pseudo-terminal.
///
/// # Panics
/// When it can't be started.
pub fn start(command: Command) -> PtySession {
    let program = command.get_program().to_string_lossy().into_owned();
    spawn_command(command, Some(HANG_LIMIT.as_secs() * 1000)).unwrap_or_else(|error| {
        panic!("can't run {program}: {error}; `cargo xtask peers` installs what tests talk to")
    })
}

/// Reads until this text has appeared, and returns the output before it.
///
/// # Panics
/// When it does not come.
#[track_caller]
pub fn wait_for(terminal: &mut PtySession, text: &str) -> String {
    terminal.exp_string(text).unwrap_or_else(|error| panic!("no `{text}`: {error}"))
}

/// Waits for a password prompt, and types the password.
///
/// # Panics
/// If no prompt appears.
#[track_caller]
pub fn answer(terminal: &mut PtySession, password: &str) {
    wait_for(terminal, "assword:");
    terminal.send_line(password).unwrap_or_else(|error| panic!("it does not listen: {error}"));
}

/// Reads until the program ends, and returns the remaining output and the exit code.
///
/// # Panics
/// When it does not end, or a signal ends it.
#[track_caller]
pub fn end(terminal: &mut PtySession) -> (String, i32) {
    let output = terminal.exp_eof().unwrap_or_else(|error| panic!("no end: {error}"));
    match terminal.process().wait() {
        Ok(WaitStatus::Exited(_, code)) => (output, code),
        other => panic!("{other:?} after {output}"),
    }
}

//! The errors of a lab and its guests.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Output;
use std::time::Duration;

/// A failure of a lab, of its image or of one of its guests.
#[derive(Debug, thiserror::Error)]
pub enum GuestError {
    /// An operation on a file, folder or socket of the host failed.
    #[error("can't {what} {}: {source}", path.display())]
    File {
        /// The operation, as a verb.
        what: &'static str,
        /// The path that it concerned.
        path: PathBuf,
        /// The error of the system.
        source: io::Error,
    },
    /// A program of the host is missing.
    #[error(
        "can't start {program}: {source}; Debian's package {package} has it, and `cargo xtask peers` installs it"
    )]
    Program {
        /// Its name.
        program: String,
        /// The package of Debian that has it.
        package: &'static str,
        /// The error of the system.
        source: io::Error,
    },
    /// Tools for building a kernel are missing on the host.
    #[error("to build a kernel, {programs} missing; `apt-get install {packages}` mends it")]
    BuildTools {
        /// Their names, and a verb.
        programs: String,
        /// Debian's packages that have them.
        packages: String,
    },
    /// Two options exclude each other.
    #[error("these options of guests exclude each other: {problem}")]
    Options {
        /// The conflict, and how to fix it.
        problem: &'static str,
    },
    /// A program of the host failed.
    #[error("{what} failed: {output}")]
    Chore {
        /// Its task.
        what: String,
        /// Its exit status and the end of its output.
        output: String,
    },
    /// A file has unexpected contents.
    #[error("{}: {problem}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// What is wrong, and how to fix it.
        problem: String,
    },
    /// Our agent for the guests has not been built.
    #[error(
        "the guest's agent {} is not there; `cargo build -p fencelab-guest --bins` builds it",
        path.display()
    )]
    NoAgent {
        /// Where it should be.
        path: PathBuf,
    },
    /// A guest did not boot in time.
    #[error("guest {node} is not up after {} s; its console ends with:\n{console}", limit.as_secs())]
    NotUp {
        /// Its number, from 1.
        node: usize,
        /// The time limit.
        limit: Duration,
        /// The end of its console.
        console: String,
    },
    /// A guest has ended.
    #[error("guest {node} is gone; its console ends with:\n{console}")]
    Gone {
        /// Its number, from 1.
        node: usize,
        /// The end of its console.
        console: String,
    },
    /// A program in a guest could not be started.
    #[error("guest {node} can't run {command}: {problem}")]
    CannotRun {
        /// Its number, from 1.
        node: usize,
        /// The command line.
        command: String,
        /// The error in the guest.
        problem: String,
    },
    /// A program in a guest did not end in time.
    #[error("{command} on guest {node} is not done after {} s; it has said:\n{output}", limit.as_secs_f32())]
    Late {
        /// The guest's number, from 1.
        node: usize,
        /// The command line.
        command: String,
        /// The time limit.
        limit: Duration,
        /// Its output by then.
        output: String,
    },
}

impl GuestError {
    /// Returns a function for `map_err` that reports a failure to do `what` with `path`.
    pub(crate) fn file(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self + use<> {
        let path = path.to_owned();
        move |source| Self::File { what, path, source }
    }

    /// Returns the error for a failed program, with the end of its output.
    pub(crate) fn chore(what: impl Into<String>, output: &Output) -> Self {
        let streams = [&output.stdout, &output.stderr]
            .map(|bytes| String::from_utf8_lossy(bytes).into_owned())
            .concat();
        Self::Chore { what: what.into(), output: format!("{}\n{}", output.status, last_lines(&streams, 12)) }
    }
}

/// Returns the last lines of a text.
pub(crate) fn last_lines(text: &str, lines: usize) -> String {
    let all: Vec<&str> = text.lines().collect();
    all[all.len().saturating_sub(lines)..].join("\n")
}

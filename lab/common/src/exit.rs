//! The program's exit codes, and the error type that carries one. `docs/reference/exit-codes.md` lists them for users,
//! and a test compares the two.

use std::fmt;

/// The way in which a run of `fencelab` ended, which decides its exit code.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ExitKind {
    /// Everything that was requested was done, and all checks held.
    Success,
    /// The answer is "no": a finding, a divergence, a lint error, an unformatted file.
    Findings,
    /// The command line can't be understood.
    Usage,
    /// A file or folder that was named can't be read, or is not what it should be.
    Input,
    /// It would be unsafe: overwriting a file, saving a secret, listening beyond loopback.
    Refused,
    /// A socket can't be opened, or a device can't be reached.
    Network,
    /// A command of the user, such as that after `--`, cannot be started, or was ended by a signal.
    Command,
    /// A file can't be written, or the system refused something else.
    System,
    /// Nothing, or not everything, could be tested, and what was tested holds.
    Untested,
}

impl ExitKind {
    /// All values, in the order of their codes.
    #[cfg(test)]
    const ALL: [ExitKind; 9] = [
        ExitKind::Success,
        ExitKind::Findings,
        ExitKind::Usage,
        ExitKind::Input,
        ExitKind::Refused,
        ExitKind::Network,
        ExitKind::Command,
        ExitKind::System,
        ExitKind::Untested,
    ];

    /// Returns the number that the shell sees.
    pub const fn code(self) -> u8 {
        match self {
            ExitKind::Success => 0,
            ExitKind::Findings => 1,
            ExitKind::Usage => 2,
            ExitKind::Input => 3,
            ExitKind::Refused => 4,
            ExitKind::Network => 5,
            ExitKind::Command => 6,
            ExitKind::System => 7,
            ExitKind::Untested => 8,
        }
    }

    /// Returns the name in `docs/reference/exit-codes.md`.
    #[cfg(test)]
    const fn name(self) -> &'static str {
        match self {
            ExitKind::Success => "success",
            ExitKind::Findings => "findings",
            ExitKind::Usage => "usage",
            ExitKind::Input => "input",
            ExitKind::Refused => "refused",
            ExitKind::Network => "network",
            ExitKind::Command => "command",
            ExitKind::System => "system",
            ExitKind::Untested => "untested",
        }
    }
}

impl From<ExitKind> for std::process::ExitCode {
    fn from(exit: ExitKind) -> Self {
        exit.code().into()
    }
}

/// An error that ends the program, with its exit code.
#[derive(Debug)]
pub struct VerbError {
    pub exit: ExitKind,
    pub error: anyhow::Error,
}

impl VerbError {
    /// Creates an error from a message that says what failed, where, and how to fix it.
    pub fn new(exit: ExitKind, words: impl fmt::Display) -> Self {
        Self { exit, error: anyhow::anyhow!("{words}") }
    }
}

/// An extension of `Result` that attaches an exit code to its error.
pub trait OrExit<T> {
    /// Converts the error into one that ends the program with `exit`.
    fn or_exit(self, exit: ExitKind) -> Result<T, VerbError>;
}

impl<T, E: Into<anyhow::Error>> OrExit<T> for Result<T, E> {
    fn or_exit(self, exit: ExitKind) -> Result<T, VerbError> {
        self.map_err(|error| VerbError { exit, error: error.into() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_documented_table_is_this_one() {
        let page = include_str!("../../../docs/reference/exit-codes.md");
        let rows: Vec<(u8, &str)> = page
            .lines()
            .filter_map(|line| {
                let mut cells = line.strip_prefix('|')?.split('|').map(str::trim);
                Some((cells.next()?.parse().ok()?, cells.next()?.trim_matches('`')))
            })
            .collect();
        assert_eq!(rows, ExitKind::ALL.map(|exit| (exit.code(), exit.name())));
    }
}

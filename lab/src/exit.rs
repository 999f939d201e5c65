//! The program's exit codes, and the error type that carries one. `docs/exit-codes.md` lists them for users,
//! and a test compares the two.

use std::fmt;

/// The way in which a run of `fencelab` ended, which decides its exit code.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Exit {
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
    /// The command after `--` cannot be started, or was ended by a signal.
    Command,
    /// A file can't be written, or the system refused something else.
    System,
    /// Nothing, or not everything, could be tested, and what was tested holds.
    Untested,
}

impl Exit {
    /// All values, in the order of their codes.
    #[cfg(test)]
    const ALL: [Exit; 9] = [
        Exit::Success,
        Exit::Findings,
        Exit::Usage,
        Exit::Input,
        Exit::Refused,
        Exit::Network,
        Exit::Command,
        Exit::System,
        Exit::Untested,
    ];

    /// Returns the number that the shell sees.
    pub(crate) const fn code(self) -> u8 {
        match self {
            Exit::Success => 0,
            Exit::Findings => 1,
            Exit::Usage => 2,
            Exit::Input => 3,
            Exit::Refused => 4,
            Exit::Network => 5,
            Exit::Command => 6,
            Exit::System => 7,
            Exit::Untested => 8,
        }
    }

    /// Returns the name in `docs/exit-codes.md`.
    #[cfg(test)]
    const fn name(self) -> &'static str {
        match self {
            Exit::Success => "success",
            Exit::Findings => "findings",
            Exit::Usage => "usage",
            Exit::Input => "input",
            Exit::Refused => "refused",
            Exit::Network => "network",
            Exit::Command => "command",
            Exit::System => "system",
            Exit::Untested => "untested",
        }
    }
}

impl From<Exit> for std::process::ExitCode {
    fn from(exit: Exit) -> Self {
        exit.code().into()
    }
}

/// An error that ends the program, with its exit code.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) exit: Exit,
    pub(crate) error: anyhow::Error,
}

impl Failure {
    /// Creates an error from a message that says what failed, where, and how to fix it.
    pub(crate) fn new(exit: Exit, words: impl fmt::Display) -> Self {
        Self { exit, error: anyhow::anyhow!("{words}") }
    }
}

impl From<fencelab_hardware::Error> for Failure {
    fn from(error: fencelab_hardware::Error) -> Self {
        use fencelab_hardware::Error;
        let exit = match error {
            Error::Input(_) => Exit::Input,
            Error::Refused(_) => Exit::Refused,
            Error::Unreachable(_) => Exit::Network,
            Error::System(_) => Exit::System,
        };
        Self { exit, error: error.into() }
    }
}

/// An extension of `Result` that attaches an exit code to its error.
pub(crate) trait OrExit<T> {
    /// Converts the error into one that ends the program with `exit`.
    fn or_exit(self, exit: Exit) -> Result<T, Failure>;
}

impl<T, E: Into<anyhow::Error>> OrExit<T> for Result<T, E> {
    fn or_exit(self, exit: Exit) -> Result<T, Failure> {
        self.map_err(|error| Failure { exit, error: error.into() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_documented_table_is_this_one() {
        let page = include_str!("../../docs/exit-codes.md");
        let rows: Vec<(u8, &str)> = page
            .lines()
            .filter_map(|line| {
                let mut cells = line.strip_prefix('|')?.split('|').map(str::trim);
                Some((cells.next()?.parse().ok()?, cells.next()?.trim_matches('`')))
            })
            .collect();
        assert_eq!(rows, Exit::ALL.map(|exit| (exit.code(), exit.name())));
    }
}

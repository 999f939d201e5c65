//! The reasons why an agent or a command has no result.

/// The reason why a run cannot be judged.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum RunError {
    /// The program could not be run, or was interrupted.
    #[error("{0}")]
    NotRun(String),
    /// The program has run, but nothing shows whether it has tried to reach other hosts.
    #[error("{0}")]
    Unwatched(String),
}

impl RunError {
    /// Returns the message for the user.
    #[must_use]
    pub fn message(&self) -> &str {
        match self {
            Self::NotRun(message) | Self::Unwatched(message) => message,
        }
    }
}

impl From<String> for RunError {
    fn from(message: String) -> Self {
        Self::NotRun(message)
    }
}

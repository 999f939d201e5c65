//! The ways in which a session fails.

/// An error of this crate. Its text says what failed, where, and what to do.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The agent has misbehaved on the real device.
    #[error("{0}")]
    Findings(String),
    /// The options contradict each other, or the agent.
    #[error("{0}")]
    Usage(String),
    /// A file cannot be read.
    #[error("{0}")]
    Input(String),
    /// It would be unsafe to go on, or a plug is not restored.
    #[error("{0}")]
    Refused(String),
    /// A call of the agent has failed.
    #[error("{0}")]
    Command(String),
    /// An operation on this machine has failed.
    #[error("{0}")]
    System(String),
    /// The recordings could not serve a test.
    #[error("{0}")]
    Untested(String),
    #[error("interrupted; run the same command again to record what is missing")]
    Interrupted,
    /// A recording was not saved.
    #[error(transparent)]
    Unsaved(#[from] fencelab_transcript::Error),
}

//! The reasons why a cluster is not drilled.

use std::io;

/// The reason why a cluster was not drilled.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum DrillError {
    /// An option of the drill does not fit the cluster.
    #[error("{0}")]
    Usage(String),
    /// The cluster has something that cannot be run here, and that could change the answer.
    #[error("{0}")]
    Unsupported(String),
    /// No emulated device can take the place of a fence device.
    #[error("{0}")]
    NoDevice(String),
    /// The user wants only the scheduler's table.
    #[error("--runs 0 asks only for the prediction")]
    NoRuns,
    /// This machine lacks a program, or refuses something.
    #[error("{0}")]
    Machine(String),
    /// The cluster did not work before anything was broken.
    #[error("the cluster did not start properly: {0}")]
    Unhealthy(String),
    /// The user has stopped the drill.
    #[error("the drill was interrupted")]
    Interrupted,
}

impl From<io::Error> for DrillError {
    fn from(error: io::Error) -> Self {
        Self::Machine(error.to_string())
    }
}

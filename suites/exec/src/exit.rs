//! How a program has ended.

use std::fmt;

use serde::Serialize;

/// The number of bytes that are kept of each output, so that a runaway agent cannot fill the memory.
pub const OUTPUT_LIMIT: usize = 256 * 1024;

/// The way in which an agent ended.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum AgentExit {
    /// It ended by itself with this code.
    Code(i32),
    /// It was ended by a signal that the suites did not send.
    Signal(i32),
    /// It was still running at the kill time, and was killed.
    Killed,
    /// It could not be started at all; the text says why.
    NotStarted(String),
}

impl AgentExit {
    /// Returns whether the agent reported success.
    pub fn is_success(&self) -> bool {
        *self == AgentExit::Code(0)
    }
}

impl fmt::Display for AgentExit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AgentExit::Code(code) => write!(f, "exit {code}"),
            AgentExit::Signal(signal) => write!(f, "ended by signal {signal}"),
            AgentExit::Killed => f.write_str("killed by fencelab"),
            AgentExit::NotStarted(why) => write!(f, "not started: {why}"),
        }
    }
}

//! The failures of agents. Each names the step that failed and what was observed.

use std::fmt;

use fencelab_link::LinkError;

/// The step of a run at which an agent failed.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum FailedStep {
    /// Parsing the options, before any contact.
    Options,
    /// Getting any answer at all.
    Reach,
    /// Logging in.
    Login,
    /// Running a command.
    Command,
    /// Parsing an answer.
    Parse,
    /// Verifying that the plug has the ordered state.
    Verify,
}

impl FailedStep {
    /// Returns the name of the step in error messages.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Options => "options",
            Self::Reach => "reach",
            Self::Login => "login",
            Self::Command => "command",
            Self::Parse => "parse",
            Self::Verify => "verify",
        }
    }
}

/// A failure of an agent. Its text never contains a secret.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub struct AgentFailure {
    /// The step that failed.
    pub step: FailedStep,
    /// What was observed.
    pub message: String,
    /// What the device has answered, if its protocol gives that a meaning.
    pub code: Option<FailureCode>,
    /// Whether a retry may help.
    pub(crate) kind: FailureKind,
}

/// The answer of a device that has caused a failure.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub enum FailureCode {
    /// This status of HTTP.
    HttpStatus(u16),
    /// It refuses the user, the password or a key.
    Login,
    /// It refuses the level of privilege or of security.
    Privilege,
    /// It lacks the version or the algorithms of the protocol.
    Protocol,
    /// It is busy, or has no free session.
    Busy,
    /// It has not answered in time.
    Silence,
    /// It shows a prompt that the agent does not expect.
    Prompt,
    /// It has no such plug, or none that can be switched.
    NoSuchPlug,
    /// It shows no plugs at all to this agent and account.
    NoPlugs,
    /// Its host reports that nothing listens on the port.
    PortClosed,
}

/// The kind of a failure, which decides whether a retry may help.
#[derive(Clone, Copy, Debug, Eq, Hash, PartialEq)]
pub(crate) enum FailureKind {
    /// A transient failure, such as silence or a full session table.
    Transient,
    /// A permanent failure, such as a refusal.
    Permanent,
    /// The device does not know the plug. With `missing_as_off`, that counts as off.
    Absent,
}

impl AgentFailure {
    /// Returns a permanent failure.
    pub(crate) fn permanent(step: FailedStep, message: impl Into<String>) -> Self {
        Self { step, message: message.into(), code: None, kind: FailureKind::Permanent }
    }

    /// Returns a transient failure.
    pub(crate) fn transient(step: FailedStep, message: impl Into<String>) -> Self {
        Self { step, message: message.into(), code: None, kind: FailureKind::Transient }
    }

    /// Returns the failure for a device that shows no plugs at all.
    pub(crate) fn no_plugs(message: impl Into<String>) -> Self {
        Self::permanent(FailedStep::Parse, message).with_code(FailureCode::NoPlugs)
    }

    /// Adds the answer of the device.
    pub(crate) fn with_code(self, code: impl Into<Option<FailureCode>>) -> Self {
        Self { code: code.into(), ..self }
    }

    /// Returns whether a retry may succeed.
    pub(crate) fn is_transient(&self) -> bool {
        self.kind == FailureKind::Transient
    }
}

/// Converts an error of the link to a failure of the agent.
pub(crate) fn link_failure(error: &LinkError) -> AgentFailure {
    match error {
        LinkError::File { .. } | LinkError::Name { .. } | LinkError::Unsupported { .. } => {
            AgentFailure::permanent(FailedStep::Reach, error.to_string())
        }
        LinkError::Denied { .. } => {
            AgentFailure::permanent(FailedStep::Login, error.to_string()).with_code(FailureCode::Login)
        }
        _ => AgentFailure::transient(FailedStep::Reach, error.to_string()),
    }
}

impl fmt::Display for AgentFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Failed: {}: {}", self.step.name(), self.message)
    }
}

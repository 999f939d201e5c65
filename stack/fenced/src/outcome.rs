//! How an action has ended.

use crate::Element;

/// The result of an agent, or of a request. The default is success.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Outcome {
    /// Pacemaker's execution status: 0 if the agent has run to its end.
    pub(crate) status: i32,
    pub(crate) code: i32,
    pub(crate) reason: String,
    pub(crate) output: String,
}

impl Outcome {
    /// The time was over.
    pub const TIMEOUT: i32 = 2;
    /// Something else went wrong.
    pub const ERROR: i32 = 4;
    /// The agent is not there.
    pub const NOT_INSTALLED: i32 = 7;
    pub(crate) const INVALID: i32 = 9;
    pub(crate) const NO_DEVICE: i32 = 10;

    /// An agent has ended with this exit code and standard output.
    #[must_use]
    pub fn exited(code: i32, output: String) -> Self {
        Self { code, output, ..Self::default() }
    }

    /// There is no exit code.
    #[must_use]
    pub fn failed(status: i32, reason: impl ToString) -> Self {
        Self {
            status,
            code: if status == Self::INVALID { 2 } else { 1 },
            reason: reason.to_string(),
            output: String::new(),
        }
    }

    pub(crate) fn is_ok(&self) -> bool {
        (self.status, self.code) == (0, 0)
    }

    /// Reads the attributes of a result. Without them it is a failure.
    pub(crate) fn read(element: &Element) -> Self {
        let (status, code) = match (element.get("op-status").parse(), element.get("rc-code").parse()) {
            (Ok(status), Ok(code)) => (status, code),
            // Pacemaker before 2.1.3 sends only this.
            _ if element.get("st_rc") == "0" => (0, 0),
            _ => (Self::ERROR, 1),
        };
        Self {
            status,
            code,
            reason: element.get("exit-reason").to_owned(),
            output: element.get("st_output").to_owned(),
        }
    }

    pub(crate) fn write(&self, element: Element) -> Element {
        let errno = match self.status {
            _ if self.is_ok() => 0,
            Self::TIMEOUT => 62,
            Self::NOT_INSTALLED => 2,
            Self::INVALID => 22,
            Self::NO_DEVICE => 19,
            _ => 201,
        };
        element
            .with("op-status", self.status)
            .with("rc-code", self.code)
            .with("exit-reason", &self.reason)
            .with("st_output", &self.output)
            .with("st_rc", -errno)
    }
}

impl std::fmt::Display for Outcome {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.reason.is_empty() {
            write!(f, "{}", self.code)
        } else {
            write!(f, "{} ({})", self.code, self.reason)
        }
    }
}

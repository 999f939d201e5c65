//! The three suites, and the names of the checks that belong to no property.

use serde::{Deserialize, Serialize};

/// The name of the check of wrong users, wrong passwords and low privileges.
pub(crate) const CREDENTIALS: &str = "credentials";

/// The name of the regression suite's check, in reports and in expected findings.
pub(crate) const REGRESSION: &str = "regression";

/// The label that takes the place of an agent when a recording itself is checked against the device.
pub const RECORDING: &str = "recording";

/// Why the regression suite has not observed an agent whose requests go beyond a recording.
pub(crate) const RECORD_AGAIN: &str = "the agent asks for more than was recorded: record again";

/// One of the three test suites.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Suite {
    /// Repeats each marked transcript of the corpus with the agent that it names, and against the described
    /// device.
    Regression,
    /// Runs each advertised action on a healthy device, with arguments and with standard input, and with
    /// right and wrong credentials.
    Conformance,
    /// Searches for broken properties under faults.
    Properties,
}

impl Suite {
    /// All suites, in the order in which they run.
    pub const ALL: [Suite; 3] = [Suite::Regression, Suite::Conformance, Suite::Properties];

    /// Returns the name in reports and after `--suite`.
    pub fn name(self) -> &'static str {
        match self {
            Suite::Regression => "regression",
            Suite::Conformance => "conformance",
            Suite::Properties => "properties",
        }
    }
}

impl std::fmt::Display for Suite {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.name())
    }
}

/// The error for a name that is not a suite.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("there is no suite `{0}`; use one of {known}", known = Suite::ALL.map(Suite::name).join(", "))]
pub struct UnknownSuite(pub String);

impl std::str::FromStr for Suite {
    type Err = UnknownSuite;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Suite::ALL.into_iter().find(|suite| suite.name() == text).ok_or_else(|| UnknownSuite(text.to_owned()))
    }
}

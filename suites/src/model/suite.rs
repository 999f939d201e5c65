//! The three suites, and the names of the checks that belong to no property.

use serde::{Deserialize, Serialize};

/// The check of wrong names, wrong passwords and low privileges; it is none of the properties.
pub(crate) const CREDENTIALS: &str = "credentials";

/// The name of the check in reports and in expected findings.
pub(crate) const REGRESSION: &str = "regression";

/// What stands in place of an agent where a recording itself is put to the device.
pub(crate) const RECORDING: &str = "recording";

/// The three suites.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Suite {
    /// Each marked transcript of the corpus again, against the agent that it names and against the device folder.
    Regression,
    /// Each advertised action on each healthy device; metadata; argv and stdin; right and wrong credentials.
    Conformance,
    /// The properties, under drawn faults.
    Properties,
}

impl Suite {
    /// All suites, in the order in which they run.
    pub const ALL: [Suite; 3] = [Suite::Regression, Suite::Conformance, Suite::Properties];

    /// The name in reports and after `--suite`.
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

impl std::str::FromStr for Suite {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Suite::ALL.into_iter().find(|suite| suite.name() == text).ok_or_else(|| {
            format!("no suite is called `{text}`; use one of {}", Suite::ALL.map(Suite::name).join(", "))
        })
    }
}

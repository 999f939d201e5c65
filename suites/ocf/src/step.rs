//! The steps of a case.

use std::fmt;
use std::str::FromStr;

use anyhow::ensure;
use serde::{Deserialize, Serialize};

/// `probe` is a monitor with an interval of 0, and `unconfigured` is validate-all without parameters.
const ACTIONS: &str = "start stop monitor probe promote demote notify reload migrate_to migrate_from validate-all meta-data unconfigured unknown";

/// One step. It is written as `start`, `start@40`, `start+monitor` or `crash`.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub enum Step {
    /// Call these actions at the same time.
    Call(Vec<String>),
    /// Kill an action when it has started this percentage of its usual number of processes.
    Kill(String, u32),
    /// Destroy the service without the agent.
    Crash,
    /// Do the same, and give its process ids to other processes.
    Reuse,
    /// Stop its processes with SIGSTOP.
    Freeze,
    /// Remove its program.
    Uninstall,
}

const TROUBLES: [(&str, Step); 4] = [
    ("crash", Step::Crash),
    ("reuse-pid", Step::Reuse),
    ("freeze", Step::Freeze),
    ("uninstall", Step::Uninstall),
];

impl Step {
    /// Returns the actions that run to their end.
    pub(crate) fn calls(&self) -> &[String] {
        if let Self::Call(actions) = self { actions } else { &[] }
    }

    /// Returns the name of the condition that this step brings about.
    pub(crate) fn condition(&self) -> Option<&'static str> {
        match self {
            Self::Call(actions) => (actions.len() > 1).then_some("concurrent"),
            Self::Kill(..) => Some("killed"),
            _ => TROUBLES.iter().find(|(_, step)| step == self).map(|(name, _)| *name),
        }
    }
}

impl FromStr for Step {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> anyhow::Result<Self> {
        let action = |name: &str| {
            ensure!(
                ACTIONS.split(' ').any(|known| known == name),
                "there is no step {name:?}; there are {ACTIONS} {}",
                TROUBLES.map(|it| it.0).join(" ")
            );
            Ok(name.to_owned())
        };
        Ok(match (TROUBLES.into_iter().find(|(name, _)| *name == text), text.split_once('@')) {
            (Some((_, trouble)), _) => trouble,
            (_, Some((name, percent))) => Self::Kill(action(name)?, percent.parse::<u8>()?.into()),
            _ => Self::Call(text.split('+').map(action).collect::<anyhow::Result<_>>()?),
        })
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Call(actions) => f.write_str(&actions.join("+")),
            Self::Kill(action, percent) => write!(f, "{action}@{percent}"),
            _ => f.write_str(self.condition().unwrap_or_default()),
        }
    }
}

//! The plan of a check, as it is printed and stored.

use serde::{Deserialize, Serialize};

use crate::finding::join_with_and;
use crate::{ClusterTool, FixCommands};

/// What to do about all findings of a check.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
pub struct RepairPlan {
    /// The commands, in the order in which they must be run.
    #[serde(flatten)]
    pub commands: FixCommands,
    /// The kinds of the findings that were gone after the commands had been applied to a copy.
    pub fixes: Vec<String>,
    /// The words in the commands that stand for the administrator's own values.
    pub placeholders: Vec<String>,
    /// What the administrator must decide or supply for the findings that no command fixes.
    pub decisions: Vec<String>,
}

impl RepairPlan {
    /// Returns whether there is nothing to do.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.commands.pcs.is_empty() && self.decisions.is_empty()
    }

    /// Returns the sentence that says what the commands were seen to do, if there are any.
    #[must_use]
    pub fn claim(&self) -> Option<String> {
        let fixes = join_with_and(&self.fixes);
        (!fixes.is_empty()).then(|| {
            format!("On a copy of the configuration, these commands fixed {fixes}, and caused no new error.")
        })
    }

    /// Returns the sentence that asks for the values of the placeholders, if there are any.
    #[must_use]
    pub fn request(&self) -> Option<String> {
        let words = join_with_and(&self.placeholders);
        (!words.is_empty())
            .then(|| format!("Replace {words} with your own values, and check again afterwards."))
    }

    /// Returns the whole plan for one tool, with a line for each sentence and each command.
    #[must_use]
    pub fn lines(&self, tool: ClusterTool) -> Vec<String> {
        let commands = self.commands.for_tool(tool).iter().cloned();
        self.decisions.iter().cloned().chain(self.request()).chain(commands).collect()
    }
}

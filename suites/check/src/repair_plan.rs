//! The plan of a check, as it is printed and stored.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::finding::join_with_and;
use crate::{ClusterTool, FixCommands};

const NAMED_PLACEHOLDERS_MAX: usize = 3;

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
    /// What the commands do to the running cluster.
    #[serde(default, skip_serializing_if = "PlanEffect::is_unstated")]
    pub effect: PlanEffect,
}

/// What Pacemaker's scheduler does as soon as the commands of a plan are run.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "state")]
pub enum PlanEffect {
    /// There are no commands, or the report is older than this question.
    #[default]
    Unstated,
    /// The scheduler could not be asked.
    Unknown {
        /// The words after "because".
        reason: String,
    },
    /// The scheduler has answered.
    Predicted {
        /// Its stops, restarts, moves and fencings.
        disturbances: Vec<Disturbance>,
        /// Whether it knew the state of the cluster. Otherwise it has assumed that all is well.
        has_status: bool,
    },
}

/// An action of the scheduler that interrupts a service or fences a node.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Disturbance {
    /// The scheduler's word in lower case, such as `stop`, `restart`, `move`, `demote` or `fence`.
    pub action: String,
    /// The service, or the node that is fenced.
    pub subject: String,
    /// Where the service runs, such as `n1` or `n1 -> n2`. For a node, it is the reason of the fencing.
    pub detail: String,
}

impl Disturbance {
    /// Returns whether something stays down or loses its power, and is not merely interrupted.
    pub(crate) fn is_lasting(&self) -> bool {
        ["fence", "stop"].contains(&self.action.as_str())
    }
}

impl fmt::Display for Disturbance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} ({})", self.action, self.subject, self.detail)
    }
}

impl PlanEffect {
    fn is_unstated(&self) -> bool {
        *self == Self::Unstated
    }

    /// Returns whether the scheduler has said that the commands disturb nothing.
    #[must_use]
    pub fn is_quiet(&self) -> bool {
        matches!(self, Self::Predicted { disturbances, .. } if disturbances.is_empty())
    }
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

    /// Returns the sentences that say what the commands do to the running cluster.
    #[must_use]
    pub fn effect_in_words(&self) -> Option<String> {
        let (disturbances, has_status) = match &self.effect {
            PlanEffect::Unstated => return None,
            PlanEffect::Unknown { reason } => {
                return Some(format!(
                    "The check cannot say whether the commands interrupt a service, because {reason}."
                ));
            }
            PlanEffect::Predicted { disturbances, has_status } => (disturbances, *has_status),
        };

        let condition = if has_status { "" } else { ", if the cluster is healthy" };
        if disturbances.is_empty() {
            return Some(format!("The commands interrupt no service and fence no node{condition}."));
        }
        let actions = join_with_and(disturbances);
        let places = if has_status { "" } else { " The input has no status, so the nodes may differ." };
        Some(format!("CAUTION: As soon as you run the commands, Pacemaker will {actions}.{places}"))
    }

    /// Returns the sentence that asks for the values of the placeholders, if there are any.
    #[must_use]
    pub fn request(&self) -> Option<String> {
        let words = match self.placeholders.len() {
            0 => return None,
            1..=NAMED_PLACEHOLDERS_MAX => join_with_and(&self.placeholders),
            count => format!("the {count} placeholders"),
        };
        Some(format!("Replace {words} with your own values, and check again before you run the commands."))
    }

    /// Returns the whole plan for one tool, with a line for each sentence and each command.
    #[must_use]
    pub fn lines(&self, tool: ClusterTool) -> Vec<String> {
        let commands = self.commands.for_tool(tool).iter().cloned();
        let warning = self.effect_in_words().filter(|_| !self.effect.is_quiet());
        self.decisions.iter().cloned().chain(warning).chain(self.request()).chain(commands).collect()
    }
}

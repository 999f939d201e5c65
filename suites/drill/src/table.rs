//! The table of what happens to each service when each node is lost.

use serde::{Deserialize, Serialize};

use crate::wording::join_with_and;

/// One service of the cluster.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct ServiceRow {
    /// The id of its resource.
    pub id: String,
    /// What it does in the healthy cluster.
    pub state: ServiceState,
    /// The nodes on which it runs in the healthy cluster. For a promotable service, these are the promoted ones.
    pub nodes: Vec<String>,
    /// What the loss of each node does to it. It is empty unless the service runs.
    pub losses: Vec<LossCell>,
}

/// What a service does in the healthy cluster.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ServiceState {
    /// It runs.
    Running,
    /// It is promotable, and is promoted.
    Promoted,
    /// It is promotable and runs, but the scheduler promotes it nowhere.
    NotPromoted,
    /// It is enabled, but the scheduler starts it nowhere.
    NotStarted,
    /// The configuration keeps it stopped.
    Disabled,
    /// Pacemaker neither starts nor recovers it.
    Unmanaged,
}

/// What the loss of one node does to one service.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct LossCell {
    /// The node that is lost.
    pub lost: String,
    /// What happens to the service.
    pub fate: ServiceFate,
    /// The nodes on which it runs, or is promoted, afterwards.
    pub nodes: Vec<String>,
    /// Where this answer comes from.
    pub evidence: CellEvidence,
    /// The time from the failure until the service ran again, in the slowest run.
    pub seconds: Option<f64>,
}

/// What happens to a service, from the best to the worst.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ServiceFate {
    /// It goes on where it runs. A clone only loses its instance on the lost node.
    KeepsRunning,
    /// It is stopped or demoted, and returns on the same node.
    Restarts,
    /// It is started or promoted on another node.
    Moves,
    /// It belongs to the lost node, and is meant to stay down until that returns.
    DownWithNode,
    /// No other node takes it.
    StaysDown,
}

/// Where a cell of the table comes from.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum CellEvidence {
    /// Pacemaker's scheduler says so, if fencing works.
    Predicted,
    /// A run has shown it.
    Drilled,
}

impl ServiceRow {
    /// Returns the row of a service that does not run.
    pub(crate) fn idle(id: &str, state: ServiceState) -> Self {
        Self { id: id.to_owned(), state, nodes: Vec::new(), losses: Vec::new() }
    }

    /// Returns where the service runs, or why it does not.
    #[must_use]
    pub fn place(&self) -> String {
        match self.state {
            ServiceState::Running => self.nodes.join(", "),
            ServiceState::Promoted => format!("{} (promoted)", self.nodes.join(", ")),
            ServiceState::NotPromoted => "not promoted".to_owned(),
            ServiceState::NotStarted => "not started".to_owned(),
            ServiceState::Disabled => "disabled".to_owned(),
            ServiceState::Unmanaged => "unmanaged".to_owned(),
        }
    }

    /// Returns one of its cells in words, such as `moves to birch after 22 s`.
    #[must_use]
    pub fn describe(&self, cell: &LossCell) -> String {
        let new_nodes = join_with_and(cell.nodes.iter().filter(|node| !self.nodes.contains(node)));
        let words = match cell.fate {
            ServiceFate::KeepsRunning if self.nodes.contains(&cell.lost) => {
                format!("keeps running on {}", join_with_and(&cell.nodes))
            }
            ServiceFate::KeepsRunning => "keeps running".to_owned(),
            ServiceFate::Restarts => "restarts".to_owned(),
            ServiceFate::Moves if self.state == ServiceState::Promoted => format!("promoted on {new_nodes}"),
            ServiceFate::Moves => format!("moves to {new_nodes}"),
            ServiceFate::DownWithNode => "down with its node".to_owned(),
            ServiceFate::StaysDown if cell.nodes.is_empty() => "STAYS DOWN".to_owned(),
            ServiceFate::StaysDown => "an instance STAYS DOWN".to_owned(),
        };
        match cell.seconds {
            Some(seconds) => format!("{words} after {seconds:.0} s"),
            None => words,
        }
    }
}

impl ServiceFate {
    /// Compares the nodes of a service before and after a loss. `is_interrupted` says whether a surviving node has
    /// stopped or demoted it.
    pub(crate) fn between(before: &[String], after: &[String], is_interrupted: bool) -> Self {
        if after.is_empty() {
            Self::StaysDown
        } else if after.iter().any(|node| !before.contains(node)) {
            Self::Moves
        } else if is_interrupted {
            Self::Restarts
        } else {
            Self::KeepsRunning
        }
    }
}

impl CellEvidence {
    /// Returns it as the table says it.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Predicted => "predicted",
            Self::Drilled => "drilled",
        }
    }
}

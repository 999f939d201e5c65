//! The troubles that are more than a warning, even in a run that may leave things untested.

use serde::{Deserialize, Serialize};

use super::Report;
use crate::model::agent::Agent;
use crate::model::untested::{UntestedPart, UntestedReason};

/// Why a trouble is grave.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum TroubleKind {
    /// A change has removed an agent, or keeps one from starting.
    UnusableAgent,
    /// An unsafe finding did not show again when it was repeated.
    PossiblyUnsafe,
    /// A signal or a failure of the machine has left work undone.
    CutShort,
}

/// One of a report's troubles, with its kind and its place.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct GraveTrouble {
    /// Why it is grave.
    pub kind: TroubleKind,
    /// Its entry in [`Report::untested`].
    #[serde(flatten)]
    pub part: UntestedPart,
    /// The source file that it is about.
    pub path: Option<String>,
    /// The line there, if one is known.
    pub line: Option<u32>,
}

impl GraveTrouble {
    /// Creates the trouble of an agent that no cluster can use.
    pub fn unusable(agent: &str, reason: &str, path: Option<String>) -> Self {
        let message = format!("an agent is unusable: {reason}");
        let part = UntestedPart::new(UntestedReason::AgentUnusable, message).with_agent(agent);
        Self { kind: TroubleKind::UnusableAgent, part, path, line: None }
    }

    /// Creates the trouble of an agent that does not start.
    pub fn not_starting(agent: &Agent, error: Option<&str>) -> Self {
        let error = error.map(|error| format!(": {error}")).unwrap_or_default();
        let reason = format!("{} does not start{error}", agent.name());
        Self::unusable(&agent.to_string(), &reason, agent.source_path())
    }

    pub(crate) fn cut_short(reason: UntestedReason, message: String) -> Self {
        Self { kind: TroubleKind::CutShort, part: UntestedPart::new(reason, message), path: None, line: None }
    }
}

/// A report, and which of its troubles are grave.
#[derive(Debug)]
pub struct RunResults {
    /// The report.
    pub report: Report,
    /// Its grave troubles.
    pub grave_troubles: Vec<GraveTrouble>,
}

impl RunResults {
    /// Adds a grave trouble.
    pub fn add(&mut self, trouble: GraveTrouble) {
        self.report.add_trouble(trouble.part.clone());
        super::add_once(&mut self.grave_troubles, trouble);
        self.report.nothing_to_test = None;
    }
}

//! The record of one run under a fault that the user named.

use std::time::Duration;

use fencelab_transcript::Transcript;

use crate::model::case::Action;
use crate::model::finding::AgentOutput;
use crate::model::property::Property;
use crate::model::run::AgentCall;
use crate::model::timeline::PlugTimeline;
use crate::model::verdict::CheckResult;

/// One run of an agent under a fault that the user named, whatever its result.
#[derive(Clone, Debug)]
pub struct FaultRun {
    /// Label of the agent.
    pub agent: String,
    /// `vendor/model`.
    pub device: String,
    /// The action that was requested.
    pub action: Action,
    /// The plugs that it was requested for.
    pub plugs: Vec<String>,
    /// The (first) plug's state at the start, `on` or `off`.
    pub power: String,
    /// The fault; empty for a healthy device.
    pub fault: String,
    /// The parts of the fault that never acted.
    pub idle_faults: Vec<String>,
    /// How the agent was called.
    pub call: AgentCall,
    /// How the agent ended and what it wrote (never the password).
    pub said: AgentOutput,
    /// How long it took.
    pub took: Duration,
    /// The power of the plugs during the run.
    pub timeline: PlugTimeline,
    /// The result for each property.
    pub verdicts: Vec<(Property, CheckResult)>,
    /// The dialogue.
    pub transcript: Option<Transcript>,
}

//! What a run could not test, as data. Programs decide by these fields, and only people read the sentence.

use std::fmt::Display;

use serde::{Deserialize, Serialize};

use crate::model::coverage::CaseCoverage;
use crate::model::unrecorded::UnrecordedAnswer;

/// Why something was not tested.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum UntestedReason {
    /// The agent does not start, lacks something on this machine, or cannot be pointed at the device.
    AgentNotLoaded,
    /// A change has removed the agent, or keeps it from starting.
    AgentUnusable,
    /// The agent is new, and there is no device for it, or it is not built.
    NewAgent,
    /// The source of the agent was not checked for mistakes.
    SourceUnread,
    /// The agent never contacted the device.
    NoContact,
    /// No request switches a plug of the device.
    NoSwitch,
    /// A fault never acted.
    IdleFault,
    /// There is no login with a lower privilege.
    NoLowPrivilege,
    /// A property was not observed.
    MissedProperty,
    /// The device had to invent an answer.
    InventedAnswer,
    /// The agent asks for more than was recorded.
    BeyondRecording,
    /// A recorded action was not repeated.
    NotRepeated,
    /// A draft is not proved, as a whole or for one action.
    UnprovedDraft,
    /// The description of the device does not fit a recording.
    RecordingDiffers,
    /// A recording cannot be compared with its device.
    RecordingUnchecked,
    /// A finding did not show again.
    Disagreement,
    /// A finding did not show again, but the machine was too busy to decide.
    Undecided,
    /// The baseline did not play the cases of some findings.
    NotInBaseline,
    /// A signal has ended the run.
    Interrupted,
    /// A failure of the machine has left cases unplayed.
    MachineFailure,
    /// Anything else, or a reason of a later release.
    #[default]
    #[serde(other)]
    Other,
}

/// Something that a run could not test or observe.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct UntestedPart {
    /// Why it was not tested.
    #[serde(default)]
    pub reason: UntestedReason,
    /// The label of the agent, if it is about one.
    pub agent: Option<String>,
    /// The id of the device, if it is about one.
    pub device: Option<String>,
    /// The property, fault, action, request or recording, if it is about only one.
    pub subject: Option<String>,
    /// The sentence for people.
    pub message: String,
}

impl UntestedPart {
    /// Creates one that is about the whole run.
    pub fn new(reason: UntestedReason, message: impl Into<String>) -> Self {
        Self { reason, agent: None, device: None, subject: None, message: message.into() }
    }

    /// Creates one of an agent on a device, whose sentence begins with their names.
    pub(crate) fn of_pair(reason: UntestedReason, agent: &str, device: &str, why: &str) -> Self {
        Self::new(reason, format!("{agent} on {device}: {why}")).with_agent(agent).with_device(device)
    }

    /// Creates one for an answer that the device of a pair had to invent.
    pub(crate) fn of_invention(pair: &CaseCoverage, answer: &UnrecordedAnswer) -> Self {
        let kind = serde_json::json!(answer.kind);
        let words = kind.as_str().into_iter().chain(answer.request.as_deref());
        Self::new(UntestedReason::InventedAnswer, &answer.message)
            .with_agent(&pair.agent)
            .with_device(&pair.device)
            .with_subject(Vec::from_iter(words).join(" "))
    }

    /// Names its agent.
    #[must_use]
    pub fn with_agent(self, agent: impl Display) -> Self {
        Self { agent: Some(agent.to_string()), ..self }
    }

    /// Names its device.
    #[must_use]
    pub fn with_device(self, device: &str) -> Self {
        Self { device: Some(device.to_owned()), ..self }
    }

    /// Names its subject.
    #[must_use]
    pub fn with_subject(self, subject: impl Display) -> Self {
        Self { subject: Some(subject.to_string()), ..self }
    }
}

//! The timeline of one fencing, as reports show it. Its JSON is part of the interface.

use serde::{Deserialize, Serialize};

use super::cause::{CauseKind, LoggedCause};
use crate::{CheckFinding, FindingKind};

const ENDED_WITH_ITS_NODE: &str =
    "ended without a result, because the node that asked for it was fenced first";

/// A fencing in the logs, with all its attempts. Without a target, it is a failure of a device outside any fencing.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct LoggedFencing {
    /// The node to be fenced.
    pub target: Option<String>,
    /// The device that failed, if there is no target.
    pub device: Option<String>,
    /// `reboot`, `off`, `on` for unfencing, or the action of a device that failed, such as `monitor`.
    pub action: Option<String>,
    /// The time of its first line, as the log has it.
    pub time: Option<String>,
    /// How it ended.
    pub outcome: FencingOutcome,
    /// Whether it did not succeed, but a later one did.
    pub recovered: bool,
    /// Whether it has no result because the node that asked for it was fenced first.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ended_with_its_node: bool,
    /// Why it began, if the lines prove that.
    pub trigger: Option<LoggedCause>,
    /// What went wrong, as far as the lines prove it. A fencing can succeed after a device has failed.
    pub causes: Vec<LoggedCause>,
    /// What the lines do not show, in sentences.
    pub gaps: Vec<LogGap>,
    /// What happened, in order.
    pub steps: Vec<FencingStep>,
}

/// The end of a fencing.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum FencingOutcome {
    /// Pacemaker reported success, or sbd reset the node.
    Succeeded,
    /// A person confirmed that the node is down.
    Confirmed,
    /// Its last attempt failed.
    Failed,
    /// The cluster needed it, but did not try.
    Blocked,
    /// The lines do not show its end.
    Unknown,
}

/// One step of a timeline.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct FencingStep {
    /// Its time, as the log has it.
    pub time: Option<String>,
    /// The time since the first step.
    pub seconds: Option<i64>,
    /// The node that logged it.
    pub node: Option<String>,
    /// Its part in the fencing.
    pub kind: StepKind,
    /// What happened.
    pub text: String,
    /// The time at which it last happened again.
    pub repeated_until: Option<String>,
    /// The line that says so.
    pub line: LogLine,
}

/// The part that a step has in a fencing.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum StepKind {
    /// It led to the fencing.
    Trigger,
    /// A request, or a step in its execution.
    Progress,
    /// Something failed.
    Failure,
    /// Something succeeded.
    Success,
}

/// A line of a log, with its secrets masked.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct LogLine {
    /// The file or paste that has it.
    pub source: String,
    /// The line.
    pub text: String,
}

impl FencingOutcome {
    /// Returns it in words.
    #[must_use]
    pub fn words(self) -> &'static str {
        match self {
            Self::Succeeded => "succeeded",
            Self::Confirmed => "confirmed by hand",
            Self::Failed => "failed",
            Self::Blocked => "not attempted",
            Self::Unknown => "result unknown",
        }
    }

    /// Returns whether the cluster could go on.
    #[must_use]
    pub fn is_success(self) -> bool {
        matches!(self, Self::Succeeded | Self::Confirmed)
    }
}

impl LoggedFencing {
    /// Returns what it is and when it began, such as `Reboot of n2 at Mar 4 10:20:30`.
    #[must_use]
    pub fn title(&self) -> String {
        let subject = match (&self.target, &self.device, self.action.as_deref()) {
            (Some(node), _, Some("reboot")) => format!("Reboot of {node}"),
            (Some(node), _, Some("off")) => format!("Power-off of {node}"),
            (Some(node), _, Some("on")) => format!("Unfencing of {node}"),
            (Some(node), ..) => format!("Fencing of {node}"),
            (None, Some(device), Some(action)) => format!("The `{action}` action of {device}"),
            (None, Some(device), None) => format!("Run of {device}"),
            (None, None, Some(action)) => format!("The `{action}` action of a device"),
            (None, None, None) => "Setup of fencing".to_owned(),
        };
        match &self.time {
            Some(time) => format!("{subject} at {time}"),
            None => subject,
        }
    }

    /// Returns how it ended in words.
    #[must_use]
    pub fn summary(&self) -> String {
        if self.ended_with_its_node {
            return ENDED_WITH_ITS_NODE.to_owned();
        }
        format!("{}{}", self.outcome.words(), if self.recovered { ", but a later one succeeded" } else { "" })
    }

    /// Returns the kind of its finding, if it deserves one, and its end in words.
    pub(super) fn judgement(&self) -> (Option<FindingKind>, &'static str) {
        let is_suspect = self.has(CauseKind::TargetSurvived)
            || self.has(CauseKind::FenceRace)
            || self.has(CauseKind::FenceLoop)
            || self.has(CauseKind::LeftOff);
        match self.outcome {
            FencingOutcome::Failed if self.target.is_some() => {
                (Some(FindingKind::FencingFailed), "failed, and no later one succeeded")
            }
            FencingOutcome::Failed
                if self.has(CauseKind::CycleMethod) || self.has(CauseKind::SettingsDiffer) =>
            {
                (Some(FindingKind::FencingTrouble), "is not safe")
            }
            FencingOutcome::Failed => (Some(FindingKind::FencingTrouble), "failed"),
            FencingOutcome::Blocked if self.has(CauseKind::FencingDisabled) => {
                (Some(FindingKind::FencingFailed), "was not attempted")
            }
            FencingOutcome::Blocked => (Some(FindingKind::FencingTrouble), "was not attempted"),
            _ if is_suspect => (Some(FindingKind::FencingTrouble), "did not go as expected"),
            FencingOutcome::Unknown if self.ended_with_its_node => (None, ENDED_WITH_ITS_NODE),
            FencingOutcome::Unknown if self.target.is_none() => {
                (Some(FindingKind::LogIncomplete), "gave a warning")
            }
            FencingOutcome::Unknown => (Some(FindingKind::LogIncomplete), "has no result in the logs"),
            FencingOutcome::Succeeded if self.causes.iter().any(|cause| cause.kind != CauseKind::NoDump) => {
                (None, "succeeded, but only after a failure")
            }
            FencingOutcome::Succeeded => (None, "succeeded"),
            FencingOutcome::Confirmed => (None, "was confirmed by hand"),
        }
    }

    pub(crate) fn has(&self, kind: CauseKind) -> bool {
        self.causes.iter().any(|cause| cause.kind == kind)
    }

    /// Returns what it is and how it ended, as a sentence.
    pub(crate) fn headline(&self) -> String {
        format!("{} {}.", self.title(), self.judgement().1)
    }

    /// Returns the reason of its finding.
    pub(super) fn reason(&self) -> String {
        self.causes.iter().fold(self.headline(), |reason, cause| reason + " " + &cause.statement)
    }

    /// Returns whether a finding is the one that was made of it.
    pub(crate) fn has_led_to(&self, finding: &CheckFinding) -> bool {
        !self.recovered && self.judgement().0 == Some(finding.kind) && finding.reason == self.reason()
    }
}

/// Something that the logs do not show. Reports print it as one text.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "String")]
pub struct LogGap {
    /// What is missing.
    pub statement: String,
    /// How to find it out.
    pub advice: Option<String>,
}

impl LogGap {
    pub(super) fn new(statement: String, advice: impl Into<String>) -> Self {
        Self { statement, advice: Some(advice.into()) }
    }
}

impl From<String> for LogGap {
    fn from(statement: String) -> Self {
        Self { statement, advice: None }
    }
}

impl std::fmt::Display for LogGap {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.statement)?;
        self.advice.iter().try_for_each(|advice| write!(f, " {advice}"))
    }
}

impl Serialize for LogGap {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

//! The findings of a check, with their kinds and severities.

use serde::{Deserialize, Serialize};

use crate::fix::{ConfigChange, FixCommands};

/// Marks the findings that a report treats differently from the others of their kind.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) enum FindingRole {
    #[default]
    Ordinary,
    /// It says that the input is only a part of a configuration. Each fragment gets it.
    PartialInput,
    /// It quotes an error of an agent that the input mentions outside a log.
    MentionedError,
    /// It holds only if no constraint keeps certain services together.
    RestsOnColocations,
}

/// The severity of a finding. The most severe comes first.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// Fencing fails, or reports a false success, although all hardware works.
    Error,
    /// Fencing can fail in a likely situation, or a setting has no effect.
    Warning,
    /// The configuration does not say whether this works.
    Unknown,
    /// A risk that the vendors' guides accept, or that no setting removes. It does not count for the verdict.
    Note,
}

impl Severity {
    /// Returns its name in reports.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warning => "warning",
            Self::Unknown => "unknown",
            Self::Note => "note",
        }
    }
}

macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident $name:literal $severity:ident,)*) => {
        /// The kinds of findings.
        #[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
        pub enum FindingKind {
            $($(#[$doc])* #[serde(rename = $name)] $kind,)*
        }

        impl FindingKind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// Returns its name in reports.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self { $(Self::$kind => $name,)* }
            }

            /// Returns its severity, unless the vendors' guides accept the case and make it a note.
            #[must_use]
            pub fn severity(self) -> Severity {
                match self { $(Self::$kind => Severity::$severity,)* }
            }
        }
    };
}

kinds! {
    /// The logs show a fencing that failed, and no later one that succeeded.
    FencingFailed "fencing-failed" Error,
    /// `stonith-enabled` is false.
    FencingDisabled "fencing-disabled" Error,
    /// Nothing can fence a node.
    UnfenceableNode "unfenceable-node" Error,
    /// A host map, host list or level names something that is not a node.
    UnknownNode "unknown-node" Error,
    /// A level has a device that is missing, or is not for the node.
    BrokenLevel "broken-level" Error,
    /// Two nodes are fenced by the same plug.
    SharedPlug "shared-plug" Error,
    /// The feeds of a node are not switched off together.
    SplitFeeds "split-feeds" Error,
    /// Only its own target can run a device.
    VictimOnly "victim-only" Error,
    /// No node can run a device.
    UnusableDevice "unusable-device" Error,
    /// An agent lacks an option that it needs.
    MissingOption "missing-option" Error,
    /// An agent refuses the value of an option, or an action.
    InvalidValue "invalid-value" Error,
    /// With these options an agent is known to lie.
    LyingOption "lying-option" Error,
    /// A node can count as fenced by an agent that switches nothing.
    IdleAgent "idle-agent" Error,
    /// A node can count as fenced although sbd has not reset it.
    UnsafeSbd "unsafe-sbd" Error,
    /// sbd or Pacemaker does not start, or sbd resets healthy nodes.
    BrokenSbd "broken-sbd" Error,
    /// A file system or volume group on DRBD lacks its order or its colocation.
    UnboundMount "unbound-mount" Error,
    /// In a rehearsal, an agent reported success and did not fence.
    RehearsalLied "rehearsal-lied" Error,
    /// In a rehearsal, an agent could not use a plug or an option.
    RehearsalFailed "rehearsal-failed" Error,
    /// A real device says that the plug of an online node is off.
    PlugOff "plug-off" Error,
    /// A real device does not have the plug of a node.
    PlugUnknown "plug-unknown" Error,
    /// An agent cannot read the state from its real device.
    ProbeFailed "probe-failed" Error,
    /// In a rehearsal, an agent fenced only with a login that its device lacks.
    NoLogin "no-login" Warning,
    /// The address of a device cannot work, or dies with the node that it fences.
    UnusableAddress "unusable-address" Warning,
    /// The plug or address of a node contains the name of another node.
    CrossedNames "crossed-names" Warning,
    /// After one failure, a node cannot be fenced.
    SingleFailure "single-failure" Warning,
    /// The logs show a device that fails, or a fencing that was blocked or did not go as it should.
    FencingTrouble "fencing-trouble" Warning,
    /// Two nodes fence each other at the same time.
    FenceRace "fence-race" Warning,
    /// Two nodes fence each other in turn, because each fences when it boots alone.
    FenceLoop "fence-loop" Warning,
    /// After the loss of one node, the others have no quorum, so they do not fence.
    NoQuorum "no-quorum" Warning,
    /// Pacemaker ends an agent that is still within its own timeouts.
    ShortTimeout "short-timeout" Warning,
    /// The metadata of an agent lacks an option.
    UnknownOption "unknown-option" Warning,
    /// An option of Pacemaker is malformed, or two options conflict.
    InvalidOption "invalid-option" Warning,
    /// An option of the cluster has no effect in this version of Pacemaker.
    IgnoredOption "ignored-option" Warning,
    /// An option of the cluster lets two partitions run the same resources.
    UnsafeOption "unsafe-option" Warning,
    /// A setting of sbd or of the watchdog is risky, or has no effect.
    SbdSetting "sbd-setting" Warning,
    /// A node never registers its reservation key.
    NoUnfencing "no-unfencing" Warning,
    /// `fence_mpath` lacks its disks or its keys.
    ReservationSetting "reservation-setting" Warning,
    /// The status section has a failure of a device.
    FailedDevice "failed-device" Warning,
    /// The version of Pacemaker is newer than any that the check knows.
    UnknownVersion "unknown-version" Unknown,
    /// Only a device itself knows which nodes it fences.
    UnknownTargets "unknown-targets" Unknown,
    /// The logs show no fencing, or not its end.
    LogIncomplete "log-incomplete" Unknown,
    /// There is no metadata for an agent.
    UnknownAgent "unknown-agent" Unknown,
    /// A part of the configuration cannot be evaluated.
    NotEvaluated "not-evaluated" Unknown,
    /// An agent is known to lie, whatever its options.
    LyingAgent "lying-agent" Note,
    /// An agent speaks IPMI 1.5, which current BMCs refuse.
    OldProtocol "old-protocol" Note,
    /// A fenced node loses its disks, but keeps running.
    ReservationOnly "reservation-only" Note,
    /// A value differs from what the vendors recommend.
    RecommendedValue "recommended-value" Note,
    /// The input lacks files that would show whether sbd is set up right.
    SbdNotChecked "sbd-not-checked" Note,
    /// One PDU powers a node and its BMC.
    SharedPower "shared-power" Note,
}

impl FindingKind {
    /// Returns whether a device with such a finding switches the wrong machine, or reports a success without switching.
    pub(crate) fn is_harmful(self) -> bool {
        matches!(
            self,
            Self::SharedPlug | Self::CrossedNames | Self::LyingOption | Self::RehearsalLied | Self::PlugOff
        )
    }
}

/// A mistake or risk in the configuration, with its fix. No text in it holds the value of an option, except
/// for addresses, plugs, names of nodes, and times.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct CheckFinding {
    /// Its kind.
    pub kind: FindingKind,
    /// The severity of that kind, or a note if the vendors' guides accept this case.
    pub severity: Severity,
    /// Whether the user has accepted it, so that it does not count for the verdict.
    #[serde(default)]
    pub accepted: bool,
    /// The nodes that it is about.
    pub nodes: Vec<String>,
    /// The devices that it is about.
    pub devices: Vec<String>,
    /// What is wrong, and what follows from it.
    pub reason: String,
    /// Whether the report's plan fixes it.
    #[serde(default)]
    pub planned: bool,
    /// The commands that it has contributed to the plan. For a note, these are optional commands outside the plan.
    pub fix: FixCommands,
    /// The changes that its rule proposes. They are printed only after the plan has proved them.
    #[serde(skip)]
    pub(crate) changes: Vec<ConfigChange>,
    /// The part of the reason that says what to do, if the remedy of its kind is too general.
    #[serde(skip)]
    pub(crate) remedy: Option<String>,
    /// The short form for the answer, if the first sentence of the reason is too long.
    #[serde(skip)]
    pub(crate) summary: Option<String>,
    #[serde(skip)]
    pub(crate) role: FindingRole,
}

impl CheckFinding {
    pub(crate) fn new(kind: FindingKind, reason: impl Into<String>) -> Self {
        let nodes = Vec::new();
        let devices = Vec::new();
        Self {
            kind,
            severity: kind.severity(),
            accepted: false,
            nodes,
            devices,
            reason: reason.into(),
            planned: false,
            fix: FixCommands::default(),
            changes: Vec::new(),
            remedy: None,
            summary: None,
            role: FindingRole::Ordinary,
        }
    }

    /// Returns its severity as reports show it, such as `warning` or `accepted warning`.
    #[must_use]
    pub fn label(&self) -> String {
        format!("{}{}", if self.accepted { "accepted " } else { "" }, self.severity.name())
    }

    /// Returns whether most reports have it, so that it is shown as one line.
    #[must_use]
    pub fn is_common(&self) -> bool {
        self.kind == FindingKind::SingleFailure && self.severity == Severity::Note
            || self.kind == FindingKind::LyingAgent
            || self.role == FindingRole::PartialInput
    }

    /// Ends the reason with what to do, which the answer then advises.
    pub(crate) fn remedy(self, remedy: impl Into<String>) -> Self {
        let remedy = remedy.into();
        Self { reason: format!("{} {remedy}", self.reason), remedy: Some(remedy), ..self }
    }

    pub(crate) fn summary(self, summary: String) -> Self {
        Self { summary: Some(summary), ..self }
    }

    pub(crate) fn role(self, role: FindingRole) -> Self {
        Self { role, ..self }
    }

    /// Returns what is wrong and what to do, if the reason ends with a remedy.
    #[must_use]
    pub fn split_reason(&self) -> Option<(&str, &str)> {
        let remedy = self.remedy.as_deref()?;
        Some((self.reason.strip_suffix(remedy)?.trim_end(), remedy))
    }

    /// Returns the first sentence of its reason, or a shorter form of that.
    #[must_use]
    pub fn brief(&self) -> &str {
        self.summary.as_deref().unwrap_or_else(|| first_sentence(&self.reason))
    }

    /// Makes it a note, for a case that the vendors' guides accept.
    pub(crate) fn into_note(self) -> Self {
        Self { severity: Severity::Note, ..self }
    }

    pub(crate) fn nodes(self, nodes: impl IntoIterator<Item = impl ToString>) -> Self {
        Self { nodes: nodes.into_iter().map(|node| node.to_string()).collect(), ..self }
    }

    pub(crate) fn devices(self, devices: impl IntoIterator<Item = impl ToString>) -> Self {
        Self { devices: devices.into_iter().map(|device| device.to_string()).collect(), ..self }
    }

    pub(crate) fn fixed_by(self, changes: impl IntoIterator<Item = ConfigChange>) -> Self {
        Self { changes: changes.into_iter().collect(), ..self }
    }
}

/// Joins words as `a, b and c`.
pub(crate) fn join_with_and(words: impl IntoIterator<Item = impl ToString>) -> String {
    let mut words: Vec<_> = words.into_iter().map(|word| word.to_string()).collect();
    let last = words.pop().unwrap_or_default();
    if words.is_empty() { last } else { format!("{} and {last}", words.join(", ")) }
}

/// Returns a text up to the first full stop outside its quotations.
pub(crate) fn first_sentence(text: &str) -> &str {
    let mut starts = text.match_indices(". ").map(|(end, _)| &text[..=end]);
    starts.find(|start| start.matches('"').count().is_multiple_of(2)).unwrap_or(text)
}

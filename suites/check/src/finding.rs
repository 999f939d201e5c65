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
    ($($kind:ident $name:literal $severity:ident $meaning:literal,)*) => {
        /// The kinds of findings.
        #[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
        pub enum FindingKind {
            $(#[doc = $meaning] #[serde(rename = $name)] $kind,)*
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

            /// Returns its explanation in the manual.
            #[must_use]
            pub fn meaning(self) -> &'static str {
                match self { $(Self::$kind => $meaning,)* }
            }
        }
    };
}

kinds! {
    FencingFailed "fencing-failed" Error
        "The logs show that fencing failed and did not succeed later.",
    FencingDisabled "fencing-disabled" Error
        "Fencing is switched off.",
    UnfenceableNode "unfenceable-node" Error
        "Nothing can fence a node.",
    UnknownNode "unknown-node" Error
        "A setting refers to a node that does not exist.",
    BrokenLevel "broken-level" Error
        "A fencing level has a missing or wrong device.",
    SharedPlug "shared-plug" Error
        "Two nodes share a plug, BMC or reservation key.",
    SplitFeeds "split-feeds" Error
        "A node's redundant power feeds are not switched off together.",
    VictimOnly "victim-only" Error
        "A device can run only on the node that it fences.",
    UnusableDevice "unusable-device" Error
        "A device is disabled, or banned from every node.",
    MissingOption "missing-option" Error
        "An option that the agent requires is not set.",
    InvalidValue "invalid-value" Error
        "The agent rejects an option's value, or the value is still a placeholder such as `<PLUG1 for=n3>`.",
    LyingOption "lying-option" Error
        "A setting makes the agent report a false success. If the setting is the agent's default, this is a note.",
    IdleAgent "idle-agent" Error
        "An agent can report success without switching anything.",
    UnsafeSbd "unsafe-sbd" Error
        "A node can count as fenced before sbd resets it.",
    BrokenSbd "broken-sbd" Error
        "sbd or Pacemaker does not start, or resets healthy nodes. In some cases this is only a note.",
    UnboundMount "unbound-mount" Error
        "A file system or volume group on DRBD lacks an order after the promotion, or a colocation with the promoted role. Or a file system does not follow such a group. Also reported if several mounts follow one DRBD resource and nothing follows another.",
    RehearsalLied "rehearsal-lied" Error
        "In the rehearsal, the agent reported a false success.",
    RehearsalFailed "rehearsal-failed" Error
        "In the rehearsal, the agent failed.",
    PlugOff "plug-off" Error
        "The real device reports an online node's plug as off, or the built-in and installed agents report different states.",
    PlugUnknown "plug-unknown" Error
        "The real device lacks a node's plug or Redfish system, or lists no plugs. Also reported if there are several systems and `systems_uri` is not set.",
    ProbeFailed "probe-failed" Error
        "The agent cannot read the real device's state. Also reported if a slow monitor or a secret with a wrong checksum would stop Pacemaker from starting the device.",
    NoLogin "no-login" Warning
        "In the rehearsal, an agent needed a login that is not configured.",
    UnusableAddress "unusable-address" Warning
        "A device's address cannot work, or becomes unreachable when the node fails.",
    CrossedNames "crossed-names" Warning
        "A node's plug or BMC is named after another node, either in the configuration or on the real device.",
    SingleFailure "single-failure" Warning
        "A single failure can make fencing impossible. In some cases this is only a note.",
    FencingTrouble "fencing-trouble" Warning
        "The logs show a failing device, or fencing that was blocked or faulty. Also reported if the CIB shows that a node left without being fenced.",
    FenceRace "fence-race" Warning
        "Two nodes can fence each other simultaneously. One node needs a head start of 3 s (8 s with iLO 3 and 4).",
    FenceLoop "fence-loop" Warning
        "Two nodes can fence each other in turn, after each reboot.",
    NoQuorum "no-quorum" Warning
        "The loss of one node leaves the other nodes without quorum.",
    NoFailover "no-failover" Warning
        "A service stays down when a node is lost, or does not start at all. It is a note if your own permanent constraints bind the service.",
    ShortTimeout "short-timeout" Warning
        "Pacemaker gives up before the agent can finish.",
    UnknownOption "unknown-option" Warning
        "Neither the agent nor Pacemaker recognises an option.",
    InvalidOption "invalid-option" Warning
        "An option is malformed, or conflicts with another.",
    IgnoredOption "ignored-option" Warning
        "The cluster's Pacemaker version ignores an option. In some cases this is only a note.",
    UnsafeOption "unsafe-option" Warning
        "An option allows a split brain. This includes `requires=quorum` or an ignored stop failure on storage or a virtual machine, and a clone of a file system such as XFS. In some cases this is only a note.",
    SbdSetting "sbd-setting" Warning
        "A setting of sbd is risky or has no effect.",
    NoUnfencing "no-unfencing" Warning
        "A node never registers its reservation key.",
    ReservationSetting "reservation-setting" Warning
        "`fence_mpath` lacks disks or keys.",
    FailedDevice "failed-device" Warning
        "A device's start or monitor failed, or all devices are stopped. In some cases this is only a note.",
    UnknownVersion "unknown-version" Unknown
        "Pacemaker is newer than 3.0.3.",
    UnknownTargets "unknown-targets" Unknown
        "Only the device knows which nodes it can fence. In some cases this is only a note.",
    LogIncomplete "log-incomplete" Unknown
        "The logs contain no fencing, omit its result, or only hint at a failure.",
    UnknownAgent "unknown-agent" Unknown
        "The agent has no metadata.",
    NotEvaluated "not-evaluated" Unknown
        "A part of the input is missing or not understood.",
    LyingAgent "lying-agent" Note
        "The agent has a known bug with no known safe workaround.",
    OldProtocol "old-protocol" Note
        "`lanplus` is not set, and most BMCs refuse IPMI 1.5.",
    ReservationOnly "reservation-only" Note
        "A fenced node loses its disks, but keeps running.",
    RecommendedValue "recommended-value" Note
        "A value differs from the vendors' advice.",
    SbdNotChecked "sbd-not-checked" Note
        "sbd's files are missing from the input.",
    SharedPower "shared-power" Note
        "One PDU powers a node and its BMC.",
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

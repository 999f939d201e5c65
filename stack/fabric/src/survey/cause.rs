//! Identifies the problem behind a warning, so that two reports can be compared however their warnings are worded.

use std::fmt::Display;

use serde::{Deserialize, Serialize};

/// The kind of a problem, and the names and settings that it concerns.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub(crate) struct WarningCause {
    kind: WarningKind,
    /// For example, the device, number and state of an inactive port.
    values: Vec<String>,
}

/// The kinds of problems. Reports store these names, so they must not change.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum WarningKind {
    NoSubnetManager,
    InactivePort,
    NoCarrier,
    InterfaceDown,
    NoAdapter,
    UnusableDevice,
    NoDeviceOpened,
    LockedMemory,
    Governor,
    DistantAdapter,
    NarrowPcie,
    DeepSleep,
    Moderation,
    SecondInterface,
    DifferentMode,
    DifferentMtu,
    SlowerPort,
    SmallerPortMtu,
    OmittedPort,
    NoAddress,
    SubnetDown,
    NoSharedIpoib,
    UnusedIpoib,
    OldNode,
    SharedAddress,
    SilentNetwork,
    LongPacketsLost,
    UnboundSockets,
    Firewall,
    SilentRdma,
    LimitedMembers,
    /// A kind that a later version has added.
    #[serde(other)]
    Unknown,
}

impl WarningKind {
    pub(crate) fn with(self, values: &[&dyn Display]) -> WarningCause {
        WarningCause { kind: self, values: values.iter().map(ToString::to_string).collect() }
    }

    /// Returns a phrase from the wording that reports had before format 1.13. It must not follow today's messages.
    const fn earlier_phrase(self) -> Option<&'static str> {
        Some(match self {
            Self::NoSubnetManager => "no subnet manager",
            Self::InactivePort => " is ",
            Self::NoCarrier => "has no carrier",
            Self::InterfaceDown | Self::SubnetDown => "is down",
            Self::NoAdapter => "has no RDMA device",
            Self::UnusableDevice => "cannot be used",
            Self::NoDeviceOpened => "be opened",
            Self::LockedMemory => "may be locked",
            Self::Governor => "governor",
            Self::DistantAdapter => "NUMA node",
            Self::NarrowPcie => "PCIe link",
            Self::DeepSleep => "idle state",
            Self::Moderation => "interrupt moderation",
            Self::SecondInterface => "are both in",
            Self::DifferentMode => "datagram mode",
            Self::DifferentMtu => ", but that of",
            Self::SlowerPort => "runs at",
            Self::SmallerPortMtu => "has an MTU of",
            Self::OmittedPort | Self::SilentNetwork => "is not measured",
            Self::NoAddress => "this host has no address",
            Self::NoSharedIpoib => "share no IPoIB",
            Self::UnusedIpoib => "is real IPoIB",
            Self::OldNode => "are not checked",
            Self::SharedAddress => "several nodes have the address",
            Self::LongPacketsLost => "are lost",
            Self::UnboundSockets => "sockets that are bound",
            Self::Firewall => "a firewall",
            Self::SilentRdma => "RC does not get through",
            Self::LimitedMembers => "limited members",
            Self::Unknown => return None,
        })
    }
}

impl WarningCause {
    /// Returns whether a warning from before format 1.13, which has only its text, had this cause.
    pub(super) fn matches_earlier_text(&self, problem: &str) -> bool {
        self.kind.earlier_phrase().is_some_and(|phrase| problem.contains(phrase))
            && self.values.iter().all(|value| has_word(problem, value))
    }
}

/// Returns whether a text contains a word as a whole. For example, `mlx5_10` does not contain `mlx5_1`.
fn has_word(text: &str, word: &str) -> bool {
    let is_part_of_name = |c: char| c.is_alphanumeric() || matches!(c, '_' | '.' | '-');
    text.match_indices(word).any(|(start, _)| {
        !text[..start].ends_with(is_part_of_name) && !text[start + word.len()..].starts_with(is_part_of_name)
    })
}

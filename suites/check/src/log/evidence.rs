//! Joins the failures in the logs with the findings about the same device or node.

use super::cause::{CauseKind, LoggedCause};
use super::fencing::LoggedFencing;
use super::header::is_same_node;
use crate::{CheckFinding, FindingKind, Severity};

/// What a mistake does to fencing, or what the logs show of it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Harm {
    /// A device fails, whatever its agent then says.
    FailingDevice,
    /// Pacemaker finds no device for the node.
    NoRoute,
    /// The device is asked for a plug that it lacks.
    WrongPlug,
    Timeout,
    FalseSuccess,
    BrokenSbd,
    /// Only the finding of this kind is about the same thing.
    Only(FindingKind),
}

impl FindingKind {
    fn harms(self) -> &'static [Harm] {
        match self {
            Self::MissingOption
            | Self::InvalidValue
            | Self::InvalidOption
            | Self::NoLogin
            | Self::UnusableAddress
            | Self::RehearsalFailed
            | Self::ProbeFailed
            | Self::PlugUnknown
            | Self::NoUnfencing
            | Self::ReservationSetting => &[Harm::FailingDevice],
            Self::UnfenceableNode | Self::VictimOnly | Self::UnusableDevice | Self::BrokenLevel => {
                &[Harm::NoRoute]
            }
            Self::UnknownNode | Self::UnknownTargets => &[Harm::NoRoute, Harm::WrongPlug],
            Self::RehearsalLied => &[Harm::FalseSuccess, Harm::WrongPlug],
            Self::ShortTimeout => &[Harm::Timeout],
            Self::LyingOption
            | Self::LyingAgent
            | Self::IdleAgent
            | Self::SharedPlug
            | Self::SplitFeeds
            | Self::UnsafeSbd
            | Self::PlugOff
            | Self::ReservationOnly => &[Harm::FalseSuccess],
            Self::BrokenSbd | Self::SbdSetting => &[Harm::BrokenSbd],
            _ => &[],
        }
    }
}

impl CauseKind {
    /// Returns the harm that it shows, besides the failure of a device.
    fn harm(self) -> Option<Harm> {
        Some(match self {
            Self::NoDevice
            | Self::NoDeviceLeft
            | Self::NotInHostList
            | Self::NotInDeviceList
            | Self::OnlyTargetHasDevice
            | Self::ListFailed
            | Self::NoDeviceDefined => Harm::NoRoute,
            Self::PlugUnknown | Self::ObjectUnknown | Self::StatusUnreadable => Harm::WrongPlug,
            Self::AgentTimeout
            | Self::RequestTimeout
            | Self::NoAnswer
            | Self::PowerUnchanged
            | Self::SbdTimeout => Harm::Timeout,
            Self::TargetSurvived | Self::CycleMethod | Self::WrongPowerState | Self::OwnKey => {
                Harm::FalseSuccess
            }
            Self::SelfReset
            | Self::DiskUnusable
            | Self::WatchdogRefused
            | Self::SbdDiskFailed
            | Self::SbdDisksDiffer
            | Self::SbdStartTimeout => Harm::BrokenSbd,
            Self::FencingDisabled => Harm::Only(FindingKind::FencingDisabled),
            Self::NoQuorum | Self::CorosyncRefused => Harm::Only(FindingKind::NoQuorum),
            Self::FenceRace => Harm::Only(FindingKind::FenceRace),
            Self::FenceLoop => Harm::Only(FindingKind::FenceLoop),
            Self::AgentMissing | Self::NoMetadata => Harm::Only(FindingKind::UnknownAgent),
            Self::WrongProtocol => Harm::Only(FindingKind::OldProtocol),
            Self::SettingRefused => Harm::Only(FindingKind::UnknownOption),
            _ => return None,
        })
    }

    /// Returns whether it says that the run of a device has failed.
    fn is_failed_run(self) -> bool {
        let ran_none =
            self.harm() == Some(Harm::NoRoute) && self != Self::ListFailed && self != Self::NotInDeviceList;
        let is_about_cluster = matches!(
            self,
            Self::TargetUnknown
                | Self::TargetSurvived
                | Self::LeftOff
                | Self::NoDump
                | Self::FencingDisabled
                | Self::NoQuorum
                | Self::FenceRace
                | Self::FenceLoop
        );
        !ran_none && !is_about_cluster
    }
}

impl LoggedFencing {
    /// Gives each cause the findings that can lead to it. `usual_devices` stand in if the logs name no device.
    pub(crate) fn link(&mut self, findings: &[CheckFinding], usual_devices: &[String]) {
        let target = self.target.as_deref();
        if let Some(trigger) = &mut self.trigger {
            trigger.findings =
                findings.iter().filter(|it| has_same_harm(it, trigger, target)).cloned().collect();
        }

        for cause in &mut self.causes {
            let ran = if cause.devices.is_empty() { usual_devices } else { &cause.devices[..] };
            let fits = |finding: &&CheckFinding| {
                cause.kind.is_failed_run() && breaks_one_of(finding, ran, target)
                    || has_same_harm(finding, cause, target)
            };
            cause.findings = findings.iter().filter(fits).cloned().collect();
        }
    }

    /// Returns the mistake that makes a device of this fencing fail, for logs that show no cause themselves.
    pub(crate) fn broken_device<'a>(
        &self,
        findings: &'a [CheckFinding],
        usual_devices: &[String],
    ) -> Option<&'a CheckFinding> {
        findings.iter().find(|it| it.is_mistake() && breaks_one_of(it, usual_devices, self.target.as_deref()))
    }
}

impl CheckFinding {
    /// Returns whether it is an error or a warning that the user has not accepted.
    pub(crate) fn is_mistake(&self) -> bool {
        self.severity <= Severity::Warning && !self.accepted
    }

    /// Returns whether it can be the reason why a fencing fails.
    pub(crate) fn can_prevent_fencing(&self) -> bool {
        self.kind.harms().iter().any(|harm| *harm != Harm::FalseSuccess)
    }
}

/// Returns whether a finding makes one of these devices fail for the target.
fn breaks_one_of(finding: &CheckFinding, devices: &[String], target: Option<&str>) -> bool {
    // Most BMCs do not answer IPMI 1.5 at all.
    let breaks =
        finding.kind.harms().contains(&Harm::FailingDevice) || finding.kind == FindingKind::OldProtocol;
    let is_for_target = finding.nodes.is_empty() || target.is_none_or(|target| names_node(finding, target));
    breaks && is_for_target && finding.devices.iter().any(|device| devices.contains(device))
}

fn names_node(finding: &CheckFinding, node: &str) -> bool {
    finding.nodes.iter().any(|named| is_same_node(named, node))
}

/// Returns whether a finding does the harm that a cause shows, to the same node and device.
fn has_same_harm(finding: &CheckFinding, cause: &LoggedCause, target: Option<&str>) -> bool {
    let mut harms = cause.candidates.iter().chain([&cause.kind]).filter_map(|kind| kind.harm());
    if !harms.any(|harm| harm == Harm::Only(finding.kind) || finding.kind.harms().contains(&harm)) {
        return false;
    }
    // The timeouts of fencing do not apply to a monitor.
    if finding.kind == FindingKind::ShortTimeout && target.is_none() && cause.kind != CauseKind::SbdTimeout {
        return false;
    }

    // Where both name nodes, or both name devices, they must have one in common.
    let compares_nodes = target.is_some() && !finding.nodes.is_empty();
    let has_node = target.is_some_and(|target| names_node(finding, target));
    let compares_devices = !finding.devices.is_empty() && !cause.devices.is_empty();
    let has_device = finding.devices.iter().any(|device| cause.devices.contains(device));
    if compares_nodes || compares_devices {
        return (has_node || !compares_nodes) && (has_device || !compares_devices);
    }
    // There is nothing to compare, so the finding or the cause must be about the whole cluster.
    finding.devices.is_empty() && (finding.nodes.is_empty() || target.is_none() && cause.devices.is_empty())
}

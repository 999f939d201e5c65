//! Handles input that is only a part of a configuration.
//!
//! A finding such as "no device can fence this node" holds only if the input shows all devices. This module
//! records which parts are missing, and lowers the findings that depend on them to "unknown".

use std::collections::BTreeSet;

use fencelab_fenced::cib::{DevicePlacement, FenceResource, FencingCib};

use crate::finding::{FindingRole, join_with_and};
use crate::{CheckFinding, FindingKind, NodeFenceability, NodeReport, Severity};

/// The node that is added to a fragment which names only one, so that some node can run the devices.
pub(crate) const STAND_IN: &str = "another-node";
/// Stands for the action of a device that a status only marks as `FAILED`.
pub(crate) const UNNAMED_ACTION: &str = "an action";
/// The number of unread lines or files that a finding names.
const EXAMPLES: usize = 10;

/// A part of the configuration that a fragment may lack.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum ConfigPart {
    Nodes,
    NodeAttributes,
    Devices,
    Levels,
    Constraints,
    Properties,
}

impl ConfigPart {
    pub(crate) const ALL: [Self; 6] =
        [Self::Nodes, Self::NodeAttributes, Self::Devices, Self::Levels, Self::Constraints, Self::Properties];

    fn name(self) -> &'static str {
        match self {
            Self::Nodes => "nodes",
            Self::NodeAttributes => "node attributes",
            Self::Devices => "fence devices",
            Self::Levels => "fencing levels",
            Self::Constraints => "location constraints",
            Self::Properties => "cluster properties",
        }
    }
}

/// What the input of a check does not show.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct InputGaps {
    /// The parts of which the cluster may have more.
    pub(crate) missing: BTreeSet<ConfigPart>,
    /// The devices that may have more options.
    pub(crate) partial_devices: BTreeSet<String>,
    /// The devices of which a status shows only a failure.
    pub(crate) undefined_devices: BTreeSet<String>,
    /// The devices of which a status shows only that they are stopped, while no other device runs.
    pub(crate) stopped_devices: Vec<String>,
    /// The devices and names of the options whose values are placeholders, such as `x.x.x.x`.
    pub(crate) masked_options: BTreeSet<(String, String)>,
    /// The places of the lines that may matter and were not understood. A command has its first words.
    pub(crate) unread: Vec<String>,
    /// The files that were not used.
    pub(crate) skipped: Vec<String>,
    /// The nodes whose slots on a disk of sbd hold a message that may keep sbd from starting.
    pub(crate) uncleared_slots: BTreeSet<String>,
    /// The places of the lines that may decide where services run, and that were not applied.
    pub(crate) unapplied: Vec<String>,
    /// The pairs of files that should be the same on all nodes, and are not.
    pub(crate) differing_files: Vec<[String; 2]>,
    /// Whether the nodes come from `pcs config`, and their attributes are not listed.
    pub(crate) lacks_node_attributes: bool,
    /// The place of the first utilization of a service, if the text does not list the capacities of the nodes.
    pub(crate) utilization_without_capacities: Option<String>,
    /// Whether the node [`STAND_IN`] was added.
    pub(crate) has_stand_in: bool,
}

impl InputGaps {
    pub(crate) fn lists_all_nodes(&self) -> bool {
        !self.missing.contains(&ConfigPart::Nodes) && !self.has_stand_in
    }

    /// Returns why the input may not show all that decides where services run, as the words after "because".
    pub(crate) fn doubt_about_services(&self) -> Option<String> {
        let is_harmless = |part: &ConfigPart| matches!(part, ConfigPart::Levels | ConfigPart::NodeAttributes);
        if self.has_stand_in || !self.missing.iter().all(is_harmless) {
            return Some("the input is only part of a configuration".to_owned());
        }
        (!self.unapplied.is_empty())
            .then(|| format!("fencelab could not apply {}", examples(&self.unapplied)))
    }

    /// Lowers each finding that the rest of the configuration could disprove to "unknown", and adds findings for
    /// the gaps, so that the result is never a pass.
    pub(crate) fn apply(
        &self,
        cib: &FencingCib,
        findings: &mut Vec<CheckFinding>,
        nodes: &mut Vec<NodeReport>,
    ) {
        // The stand-in and the undefined devices are our own additions, so what is only about them is
        // dropped.
        if self.has_stand_in {
            nodes.retain(|node| node.name != STAND_IN);
            findings.retain_mut(|finding| self.is_kept_without_stand_in(finding));
        }
        findings.retain(|finding| {
            let is_undefined = |id| self.undefined_devices.contains(id);
            finding.kind != FindingKind::NotEvaluated || !finding.devices.iter().any(is_undefined)
        });
        // Without any device, a finding for each node would only repeat that the input has none.
        if cib.devices.is_empty() && self.missing.contains(&ConfigPart::Devices) {
            findings.retain(|finding| finding.kind != FindingKind::UnfenceableNode);
        }
        for finding in findings.iter_mut() {
            if let Some(doubt) = self.doubt(cib, finding) {
                finding.severity = finding.severity.max(Severity::Unknown);
                finding.reason = format!("{} This finding may be wrong, because {doubt}.", finding.reason);
                finding.changes.clear();
            }
        }
        // A missing part may hold a way to fence a node, so "no" stays only if its error has not been
        // lowered.
        let is_proven = |node: &NodeReport| {
            let mut errors = findings.iter().filter(|finding| finding.severity == Severity::Error);
            errors.any(|error| error.kind == FindingKind::UnfenceableNode && error.nodes.contains(&node.name))
        };
        for node in nodes.iter_mut() {
            node.others_keep_quorum.take_if(|_| !self.lists_all_nodes());
            if !self.missing.is_empty() && node.fenceable == NodeFenceability::No && !is_proven(node) {
                node.fenceable = NodeFenceability::Unknown;
                node.best_seconds = None;
                node.worst_seconds = None;
            }
        }
        findings.extend(self.findings());
        findings.sort_by_key(|finding| (finding.severity, finding.kind));
    }

    /// Returns whether a finding says something about the real node, and removes the stand-in from it.
    fn is_kept_without_stand_in(&self, finding: &mut CheckFinding) -> bool {
        let is_about_pair = matches!(finding.kind, FindingKind::FenceRace | FindingKind::NoQuorum)
            || finding.kind == FindingKind::SbdNotChecked && !finding.nodes.is_empty();
        let had_nodes = !finding.nodes.is_empty();
        finding.nodes.retain(|node| node != STAND_IN);
        let was_only_about_stand_in = had_nodes && finding.nodes.is_empty();
        !is_about_pair && !was_only_about_stand_in
    }

    pub(crate) fn findings(&self) -> Vec<CheckFinding> {
        let mut findings = Vec::new();
        if !self.stopped_devices.is_empty() {
            let reason = format!(
                "No fence device is running: the status shows {} as stopped. Pacemaker stops a device that is disabled, is allowed on no node, or has failed to start.",
                join_with_and(&self.stopped_devices)
            );
            let remedy = "Run `fencelab check --probe` on a node. The output of `pcs config` and `pcs status --full` may also show the reason.";
            findings.push(
                CheckFinding::new(FindingKind::FailedDevice, reason)
                    .devices(&self.stopped_devices)
                    .remedy(remedy),
            );
        }
        if !self.missing.is_empty() {
            let reason = format!(
                "The input is only part of a configuration. The check assumes that the cluster has no other {}.",
                join_with_and(self.missing.iter().map(|part| part.name()))
            );
            let remedy = "For a full result, pass all of `crm configure show`, or of `pcs config` and `pcs node attribute`.";
            findings.push(
                CheckFinding::new(FindingKind::NotEvaluated, reason)
                    .role(FindingRole::PartialInput)
                    .remedy(remedy),
            );
        }
        if !self.unread.is_empty() {
            let reason = format!(
                "These lines may matter for fencing, but were not understood: {}.",
                examples(&self.unread)
            );
            let remedy =
                "Check that the devices and nodes in those lines exist, or pass the resulting CIB as XML.";
            findings.push(CheckFinding::new(FindingKind::NotEvaluated, reason).remedy(remedy));
        }
        if !self.skipped.is_empty() {
            let reason = format!("The check could not use {}.", examples(&self.skipped));
            let remedy = "Pass a complete, readable copy of each such file, or leave the file out.";
            findings.push(CheckFinding::new(FindingKind::NotEvaluated, reason).remedy(remedy));
        }
        for [first, second] in self.differing_files.iter().take(EXAMPLES) {
            let reason =
                format!("{first} and {second} have different settings, and only one of them was used.");
            let remedy = "Give all nodes the same settings, or pass the files of one node at a time.";
            findings.push(CheckFinding::new(FindingKind::NotEvaluated, reason).remedy(remedy));
        }
        if !self.uncleared_slots.is_empty() {
            let reason = format!(
                "An SBD disk holds a fencing message for {}. With SBD_STARTMODE=clean, sbd does not start on such a node.",
                join_with_and(&self.uncleared_slots)
            );
            let remedy = "Run `sbd -d DISK message NODE clear` only after the node has rebooted.";
            findings.push(CheckFinding::new(FindingKind::NotEvaluated, reason).remedy(remedy));
        }
        findings
    }

    /// Returns why a finding may be wrong.
    fn doubt(&self, cib: &FencingCib, finding: &CheckFinding) -> Option<String> {
        let needs_no_options = matches!(
            finding.kind,
            FindingKind::UnknownOption | FindingKind::LyingAgent | FindingKind::FailedDevice
        );
        if needs_no_options || finding.severity == Severity::Unknown {
            return None;
        }
        let needs_colocations =
            finding.kind == FindingKind::UnboundMount || finding.role == FindingRole::RestsOnColocations;
        if needs_colocations && !self.unapplied.is_empty() {
            return Some(format!("fencelab could not apply {}", examples(&self.unapplied)));
        }
        if let Some(id) = finding.devices.iter().find(|id| self.partial_devices.contains(*id)) {
            return Some(format!("the input may not show all options of {id}"));
        }
        // A placeholder matters if the finding names its option. It also matters if the finding compares the
        // hardware of devices, because two different addresses look equal when both are masked.
        let compares_hardware = matches!(finding.kind, FindingKind::SharedPlug | FindingKind::SplitFeeds);
        let is_masked = |(id, option): &&(String, String)| {
            let is_named = || finding.reason.split([' ', ',', '.', '=']).any(|word| word == option);
            let is_login = ["login", "username"].contains(&option.as_str());
            finding.devices.contains(id) && (compares_hardware && !is_login || is_named())
        };
        if let Some((id, option)) = self.masked_options.iter().find(is_masked) {
            return Some(format!("the {option} of {id} looks like a placeholder"));
        }
        let parts = needed_parts(cib, finding).iter().filter(|part| self.missing.contains(part));
        let parts = join_with_and(parts.map(|part| part.name()));
        (!parts.is_empty()).then(|| format!("the input may not show all {parts}"))
    }
}

pub(crate) fn examples(all: &[String]) -> String {
    let more = (all.len() > EXAMPLES).then(|| format!("{} more", all.len() - EXAMPLES));
    join_with_and(all.iter().take(EXAMPLES).cloned().chain(more))
}

fn names_its_targets(resource: &FenceResource) -> bool {
    resource.device.as_ref().is_ok_and(|device| device.host_list.is_some() || device.host_map.is_some())
}

fn is_disabled(resource: &FenceResource) -> bool {
    resource.placements.values().any(|placement| *placement == DevicePlacement::Disabled)
}

/// Returns whether the cluster or one of the devices sets the timeout of fencing.
fn has_timeout(cib: &FencingCib, resources: &[&FenceResource]) -> bool {
    let mut device_options = resources.iter().flat_map(|resource| resource.options.names());
    cib.options.values.names().any(|name| ["stonith-timeout", "fencing-timeout"].contains(&name))
        || device_options.any(|name| ["pcmk_reboot_timeout", "pcmk_off_timeout"].contains(&name))
}

/// Returns the parts that must be complete to prove a finding. Most findings rest only on what is written.
fn needed_parts(cib: &FencingCib, finding: &CheckFinding) -> &'static [ConfigPart] {
    use ConfigPart::{Constraints, Devices, Levels, NodeAttributes, Nodes, Properties};
    let resources: Vec<&FenceResource> = finding
        .devices
        .iter()
        .filter_map(|id| cib.devices.iter().find(|resource| resource.id == *id))
        .collect();
    let are_all_defined = resources.len() == finding.devices.len();
    match finding.kind {
        FindingKind::UnfenceableNode | FindingKind::SingleFailure | FindingKind::SharedPower => {
            &ConfigPart::ALL
        }
        FindingKind::UnknownNode | FindingKind::VictimOnly => &[Nodes, NodeAttributes],
        FindingKind::BrokenLevel if !are_all_defined => &[Devices],
        FindingKind::SharedPlug if !are_all_defined || !resources.iter().copied().all(names_its_targets) => {
            &[Nodes, NodeAttributes, Levels, Constraints]
        }
        FindingKind::SplitFeeds if finding.devices.len() > 1 => &[NodeAttributes, Levels],
        FindingKind::UnboundMount => &[Constraints],
        FindingKind::IdleAgent => &[NodeAttributes, Levels],
        FindingKind::UnusableDevice if !resources.iter().copied().any(is_disabled) => {
            &[Nodes, NodeAttributes, Constraints]
        }
        FindingKind::FenceRace if finding.role == FindingRole::RestsOnColocations => {
            &[Nodes, Constraints, Properties]
        }
        FindingKind::FenceRace | FindingKind::FenceLoop | FindingKind::NoQuorum => &[Nodes, Properties],
        FindingKind::ShortTimeout if !has_timeout(cib, &resources) => &[Properties],
        FindingKind::SbdSetting if finding.devices == [crate::sbd::WATCHDOG_ID] => &[Properties],
        FindingKind::FencingFailed
        | FindingKind::FencingDisabled
        | FindingKind::BrokenLevel
        | FindingKind::SharedPlug
        | FindingKind::SplitFeeds
        | FindingKind::UnusableDevice
        | FindingKind::MissingOption
        | FindingKind::InvalidValue
        | FindingKind::LyingOption
        | FindingKind::UnsafeSbd
        | FindingKind::BrokenSbd
        | FindingKind::RehearsalLied
        | FindingKind::RehearsalFailed
        | FindingKind::PlugOff
        | FindingKind::PlugUnknown
        | FindingKind::ProbeFailed
        | FindingKind::NoLogin
        | FindingKind::UnusableAddress
        | FindingKind::CrossedNames
        | FindingKind::FencingTrouble
        | FindingKind::NoFailover
        | FindingKind::ShortTimeout
        | FindingKind::UnknownOption
        | FindingKind::InvalidOption
        | FindingKind::IgnoredOption
        | FindingKind::UnsafeOption
        | FindingKind::SbdSetting
        | FindingKind::NoUnfencing
        | FindingKind::ReservationSetting
        | FindingKind::FailedDevice
        | FindingKind::UnknownVersion
        | FindingKind::UnknownTargets
        | FindingKind::LogIncomplete
        | FindingKind::UnknownAgent
        | FindingKind::NotEvaluated
        | FindingKind::LyingAgent
        | FindingKind::OldProtocol
        | FindingKind::ReservationOnly
        | FindingKind::RecommendedValue
        | FindingKind::SbdNotChecked => &[],
    }
}

//! Rules that report what the check cannot decide from the configuration.

use fencelab_fenced::cib::DevicePlacement;
use fencelab_fenced::device::DeviceError;
use fencelab_fenced::{ConfigError, ConfigProblem};

use super::RuleContext;
use super::names::map_entry;
use super::remedies::{ask_for_plugs, limit_to_owner, static_check};
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::setup::{DeviceCandidate, DeviceReach, TargetEvidence};

fn not_evaluated(error: &ConfigError) -> CheckFinding {
    CheckFinding::new(
        FindingKind::NotEvaluated,
        format!(
            "fencelab cannot evaluate a part of the configuration, and has not checked anything that depends on that part: {error}."
        ),
    )
}

/// Finds the options, levels and devices that cannot be evaluated.
pub(super) fn unreadable_parts(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let cib = &context.setup.cib;
    let options = &context.setup.cib.options;
    let option_errors = [
        options.is_fencing_enabled().err(),
        options.fencing_action().err(),
        options.fencing_timeout().err(),
        options.priority_fencing_delay().err(),
        options.watchdog_timeout().err(),
        options.no_quorum_policy().err(),
        options.flag("startup-fencing", true).err(),
    ];
    let mut findings: Vec<_> =
        option_errors.iter().flatten().chain(cib.topology.errors()).map(not_evaluated).collect();
    let level_errors = cib.nodes.iter().filter_map(|node| cib.topology.levels(&node.name).err());
    findings.extend(level_errors.map(|error| not_evaluated(&error)));
    for resource in &cib.devices {
        let placement_errors = resource.placements.values().filter_map(|placement| match placement {
            DevicePlacement::Unreadable(device) => Some(&device.error),
            _ => None,
        });
        for error in resource.device.as_ref().err().into_iter().chain(placement_errors) {
            let finding = match &error.problem {
                // The rules in `watchdog` check this device.
                ConfigProblem::Device(DeviceError::Watchdog) => continue,
                ConfigProblem::Device(DeviceError::Value { option, expected }) => {
                    invalid_option(context, &resource.id, option, expected)
                }
                _ => not_evaluated(error),
            };
            findings.push(finding.devices([&resource.id]));
        }
    }
    findings
}

/// Returns the finding for an option of Pacemaker whose value the device `id` has in a wrong form.
fn invalid_option(context: &RuleContext<'_>, id: &str, option: &str, expected: &str) -> CheckFinding {
    let value = if option == "pcmk_host_map" {
        context.setup.members().map(|member| map_entry(member, "PLUG")).collect::<Vec<_>>().join(";")
    } else {
        "VALUE".to_owned()
    };
    let reason = format!("The {option} of {id} must be {expected}. The device is not checked further.");
    CheckFinding::new(FindingKind::InvalidOption, reason).fixed_by([ConfigChange::option(id, option, value)])
}

/// Finds the devices that Pacemaker asks for their nodes at run time.
pub(super) fn asked_devices(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for resource in &context.setup.cib.devices {
        let id = resource.id.as_str();
        let asking = context.plans.iter().filter_map(|plan| {
            Some((
                plan.name,
                plan.used()
                    .find(|candidate| candidate.id() == id && candidate.evidence != TargetEvidence::Stated)?,
            ))
        });
        let (nodes, candidates): (Vec<_>, Vec<_>) = asking.unzip();
        let Some(candidate) = candidates.first() else { continue };
        findings.push(asked_device(context, candidate, &nodes).nodes(nodes).devices([id]));
    }
    findings
}

fn asked_device(context: &RuleContext<'_>, candidate: &DeviceCandidate<'_>, nodes: &[&str]) -> CheckFinding {
    let (id, device, names) = (candidate.id(), candidate.device, join_with_and(nodes));
    let finding = |text: String| {
        CheckFinding::new(
            FindingKind::UnknownTargets,
            format!("Pacemaker asks {id} which nodes it can fence. {text}"),
        )
    };
    if candidate.evidence == TargetEvidence::Customary {
        let text = format!(
            "The vendors' guides rely on that, and this report assumes that the device knows {names} by name."
        );
        return if ["fence_azure_arm", "fence_gce"].contains(&device.agent.as_str()) {
            let text =
                format!("{text} If the virtual machines have other names, the device needs pcmk_host_map.");
            finding(text).fixed_by([ask_for_plugs(context, candidate, nodes)]).into_note()
        } else {
            finding(text).into_note()
        };
    }
    if candidate.reach == DeviceReach::Fixed {
        let text = format!(
            "The device always switches the same machine, so it must not be used for any other node. This report assumes that the device lists {names}."
        );
        return finding(text).fixed_by([limit_to_owner(candidate)]);
    }
    let text = format!(
        "The configuration does not show what the device will answer. This report assumes that the device knows {names}."
    );
    let has_names = device.host_list.is_some() || device.host_map.is_some();
    let check = static_check(device).map(|(name, value)| ConfigChange::option(id, name, value));
    finding(text).fixed_by(match candidate.reach {
        _ if has_names => Vec::from_iter(check),
        DeviceReach::EachNode if candidate.plugin.is_none() => {
            [ask_for_plugs(context, candidate, nodes)].into_iter().chain(check).collect()
        }
        _ => vec![limit_to_owner(candidate)],
    })
}

/// Finds what cannot be checked for the whole cluster: it has no nodes, or unreadable quorum rules.
pub(super) fn cluster(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    if context.setup.members().next().is_none() {
        findings.push(
            CheckFinding::new(FindingKind::NotEvaluated, "The input names no cluster nodes.")
                .remedy("Add corosync.conf, the output of `pcs status`, or the CIB of a running cluster."),
        );
    }
    if let Some(error) = &context.quorum_error {
        let reason = format!("The quorum settings in corosync.conf were not checked: {error}.");
        findings.push(CheckFinding::new(FindingKind::NotEvaluated, reason));
    }
    findings
}

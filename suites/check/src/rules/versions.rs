//! Rules about the settings whose meaning depends on the version of Pacemaker.

use fencelab_fenced::PacemakerRelease;
use fencelab_fenced::cib::{RenamedOption, VersionSource};
use fencelab_fenced::device::HostArgument;
use regex::regex;

use super::RuleContext;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::setup::DeviceCandidate;

/// Finds that Pacemaker is newer than the check.
pub(super) fn too_new(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    if !context.setup.cib.options.version.is_too_new {
        return Vec::new();
    }
    let reason = format!(
        "This cluster has a newer Pacemaker than {0}, the newest that this check knows. The rules of {0} were applied, but options may have other names or meanings now.",
        PacemakerRelease::NEWEST
    );
    vec![CheckFinding::new(FindingKind::UnknownVersion, reason).remedy("Use a newer fencelab.")]
}

/// Finds the options whose value has no effect, because the option counts under its other name.
pub(super) fn renamed_options(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let options = &context.setup.cib.options;
    let finding_for_option = |option: RenamedOption| {
        let RenamedOption { old, new } = option;
        let (old_value, new_value) = (options.values.get(old).ok()?, options.values.get(new).ok()??);
        if old_value == Some(new_value) {
            None
        } else if options.name(option) == new {
            let reason = format!("{old} has no effect, because {new} is set too and has precedence.");
            old_value.map(|_| CheckFinding::new(FindingKind::IgnoredOption, reason).into_note())
        } else {
            let reason = format!(
                "{new} has no effect, because Pacemaker {} knows this option only as {old}. The new name was introduced in {}.",
                options.version.name,
                PacemakerRelease::RENAMED_OPTIONS
            );
            let finding = CheckFinding::new(FindingKind::IgnoredOption, reason);
            let restates_default = new == "fencing-enabled"
                && old_value.is_none()
                && regex!("(?i)^(?:true|yes|y|on|1)$").is_match(new_value);
            Some(match new {
                _ if restates_default => finding.into_note(),
                // Under its old name, the value might switch fencing off.
                "fencing-enabled" => finding.remedy(format!("Remove {new}, and keep fencing enabled.")),
                _ => finding,
            })
        }
    };
    RenamedOption::ALL.into_iter().filter_map(finding_for_option).collect()
}

/// Returns whether Pacemaker 3.0.1 gives the agent a `plug` that contradicts the `port` of the resource.
fn gets_two_plugs(candidate: &DeviceCandidate<'_>, node: &str) -> bool {
    let (device, options) = (candidate.device, candidate.options);
    device.host_argument == HostArgument::Automatic
        && options.takes("plug")
        && (!options.takes("port_as_ip") || options.is_set("port_as_ip"))
        && !device.parameters.contains_key("plug")
        && device.parameters.get("port").is_some_and(|port| port != "dynamic" && port != device.plug(node))
}

/// Finds the devices with a fixed `port`, to which Pacemaker 3.0.1 and later add the node as `plug`.
pub(super) fn fixed_ports(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let version = &context.setup.cib.options.version;
    let used = context.plans.iter().flat_map(|plan| plan.used().map(move |candidate| (plan.name, candidate)));
    let mut ids: Vec<_> = used
        .filter(|(node, candidate)| gets_two_plugs(candidate, node))
        .map(|(_, candidate)| candidate.id())
        .collect();
    ids.sort_unstable();
    ids.dedup();
    // An older release is not affected. If the release is only assumed, the finding stays as a note.
    if ids.is_empty() || !version.release.prefers_plug() && version.source != VersionSource::Assumed {
        return Vec::new();
    }
    let reason = format!(
        "The plug of {} is fixed with the option `port`. Pacemaker 3.0.1 and later also pass the name of the node as `plug`. The agent uses whichever option comes last, and the order is not defined, so the agent may look for the wrong plug.",
        join_with_and(&ids)
    );
    let changes = ids.iter().map(|id| ConfigChange::option(id, "pcmk_host_argument", "port"));
    let finding = CheckFinding::new(FindingKind::InvalidOption, reason).devices(&ids).fixed_by(changes);
    vec![if version.release.prefers_plug() { finding } else { finding.into_note() }]
}

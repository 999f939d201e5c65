//! Rules for `fence_scsi` and `fence_mpath`, which fence a node by removing its key from shared disks.

use std::collections::BTreeSet;

use fencelab_fenced::cib::DevicePlacement;

use super::RuleContext;
use super::names::map_entry;
use super::remedies::delete_bans;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::setup::DeviceCandidate;

fn is_reservation(candidate: &DeviceCandidate<'_>) -> bool {
    ["fence_scsi", "fence_mpath"].contains(&candidate.device.agent.as_str())
}

/// Returns each use of a reservation for a node.
fn uses<'a>(context: &RuleContext<'a>) -> impl Iterator<Item = (&'a NodePlan<'a>, &'a DeviceCandidate<'a>)> {
    let used = context.plans.iter().flat_map(|plan| plan.used().map(move |candidate| (plan, candidate)));
    used.filter(|(_, candidate)| is_reservation(candidate))
}

/// Finds the nodes that never register their keys.
pub(super) fn unfencing(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    // One such attribute anywhere makes the scheduler unfence, and these agents ask to take part.
    let mut pairs = context.root.all("meta_attributes").into_iter().flat_map(|set| set.named("nvpair"));
    let is_enabled = pairs
        .any(|pair| ["provides", "requires"].contains(&pair.get("name")) && pair.get("value") == "unfencing");
    let finding_for_use = |(plan, candidate): (&NodePlan<'_>, &DeviceCandidate<'_>)| {
        let (id, node) = (candidate.id(), plan.name);
        let finding = |reason| CheckFinding::new(FindingKind::NoUnfencing, reason).devices([id]);
        if !is_enabled {
            let reason = format!(
                "{id} lacks the meta attribute provides=unfencing, so no node registers its key. Fencing then finds no key to remove, and reports success while the node can still write."
            );
            let change = ConfigChange::Meta { device: id.to_owned(), name: "provides", value: "unfencing" };
            return Some(finding(reason).fixed_by([change]));
        }
        let changes = match candidate.resource.placements.get(node)? {
            DevicePlacement::Banned(ids) => delete_bans(context, id, ids),
            DevicePlacement::NotOptedIn => {
                vec![ConfigChange::AllowDevice { device: id.to_owned(), node: node.to_owned() }]
            }
            _ => return None,
        };
        let reason = format!(
            "{node} is not allowed to run {id}, but each node must register its own key. So {node} is never unfenced, and starts no resources."
        );
        Some(finding(reason).nodes([node]).fixed_by(changes))
    };
    uses(context).filter_map(finding_for_use).collect()
}

/// Finds the devices of `fence_mpath` without disks or keys. Its metadata requires neither.
pub(super) fn multipath_options(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for (_, candidate) in uses(context).filter(|(_, candidate)| candidate.device.agent == "fence_mpath") {
        let id = candidate.id();
        let has =
            |name: &str| candidate.device.parameters.get(name).is_some_and(|value| !value.trim().is_empty());
        let finding = |text: &str, option, value: String| {
            CheckFinding::new(FindingKind::ReservationSetting, format!("{id} {text}"))
                .devices([id])
                .fixed_by([ConfigChange::option(id, option, value)])
        };
        if !has("devices") {
            findings.push(finding(
                "lacks the option `devices`, so fence_mpath will fail.",
                "devices",
                "DISK".to_owned(),
            ));
        }
        if candidate.device.host_map.is_none() && !["key", "plug", "port"].into_iter().any(has) {
            let nodes = uses(context).filter(|(_, other)| other.id() == id);
            let map: Vec<_> = nodes.map(|(plan, _)| map_entry(plan.name, "KEY")).collect();
            let text = "has no keys, so fence_mpath uses the node's name as its key. Map each node to the reservation_key in its multipath.conf.";
            findings.push(finding(text, "pcmk_host_map", map.join(";")));
        }
    }
    findings
}

/// Finds the nodes that keep running after they were fenced.
pub(super) fn running_nodes(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let only_loses_disks =
        |plan: &NodePlan<'_>| plan.first_choice().next().is_some() && plan.first_choice().all(is_reservation);
    let (nodes, agents): (BTreeSet<_>, BTreeSet<_>) = uses(context)
        .filter(|(plan, _)| only_loses_disks(plan))
        .map(|(plan, candidate)| (plan.name, &candidate.device.agent))
        .unzip();
    if nodes.is_empty() {
        return Vec::new();
    }
    let reason = format!(
        "Fencing only cuts {} off from the disks. Such a node keeps running, with its addresses and services, until someone reboots it. For an automatic reboot, let the watchdog daemon run {}, or add a power device to the node's fencing level.",
        join_with_and(&nodes),
        join_with_and(agents.iter().map(|agent| format!("{agent}_check")))
    );
    vec![CheckFinding::new(FindingKind::ReservationOnly, reason).nodes(nodes)]
}

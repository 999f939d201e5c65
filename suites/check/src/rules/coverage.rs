//! Rules that check that each node has a device which another node can run.

use fencelab_base::spelling;
use fencelab_fenced::cib::{DevicePlacement, RenamedOption};

use super::remedies::{add_node, add_route, allow_elsewhere, deliberate_bans, limit_to_owner, set_levels};
use super::{RuleContext, names, options, plugs};
use crate::agents::HardwareKind;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::ownership::OwnDevice;
use crate::plan::NodePlan;
use crate::report::NodeFenceability;
use crate::setup::{DeviceCandidate, DeviceReach, TargetClaim};

/// Finds that `stonith-enabled` is false.
pub(super) fn disabled_fencing(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let options = &context.setup.cib.options;
    if options.is_fencing_enabled() != Ok(false) {
        return Vec::new();
    }
    let name = options.name(RenamedOption::ENABLED);
    let reason = format!(
        "{name} is false, so no node is ever fenced. Pacemaker starts the resources of a lost node elsewhere, although that node may still be running them."
    );
    let enable = ConfigChange::Property { name, value: "true".to_owned() };
    vec![CheckFinding::new(FindingKind::FencingDisabled, reason).fixed_by([enable])]
}

/// Finds the nodes that nothing can fence.
pub(super) fn unfenceable_nodes(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let unfenceable: Vec<_> =
        context.plans.iter().filter(|plan| plan.fenceable == NodeFenceability::No).collect();
    if unfenceable.is_empty() {
        return Vec::new();
    }
    let causes = [
        names::unknown_in_devices,
        plugs::repeated_nodes,
        broken_levels,
        options::short_timeouts,
        plugs::shared_plugs,
    ]
    .map(|rule| rule(context))
    .concat();
    // A misspelled node explains more than an sbd that nothing uses.
    let has_misspelling = causes.iter().any(|cause| cause.kind == FindingKind::UnknownNode);
    let consequence = match context.setup.cib.options.is_fencing_enabled() {
        Ok(false) => "Once fencing is enabled, the resources of that node are not recovered if it fails.",
        _ => "If that node fails, its resources are not recovered.",
    };
    let finding = |plan: &NodePlan<'_>| {
        let of_watchdog = || super::watchdog::why_unused(context, plan).filter(|_| !has_misspelling);
        let (cause, fix) = super::sbd::why_unfenceable(context, plan)
            .or_else(|| Some((of_watchdog()?, Vec::new())))
            .unwrap_or_else(|| explain_unfenceable(context, plan, &causes));
        let reason = format!("Nothing can fence {}: {cause}. {consequence}", plan.name);
        CheckFinding::new(FindingKind::UnfenceableNode, reason).nodes([plan.name]).fixed_by(fix)
    };
    unfenceable.into_iter().map(finding).collect()
}

/// Returns why a node cannot be fenced, and the fix. `causes` has the findings of other rules that may
/// explain it. The likely mistakes are tried in turn, and the last resort is a new route.
fn explain_unfenceable(
    context: &RuleContext<'_>,
    plan: &NodePlan<'_>,
    causes: &[CheckFinding],
) -> (String, Vec<ConfigChange>) {
    let switches = |candidate: &&DeviceCandidate<'_>| candidate.hardware != HardwareKind::CrashWatcher;
    // The node has a device, but no other node may run it.
    let stranded: Vec<_> =
        plan.used().filter(switches).filter(|candidate| candidate.runners.is_empty()).collect();
    if !stranded.is_empty() {
        let changes =
            stranded.iter().flat_map(|candidate| allow_elsewhere(context, candidate, Some(plan.name)));
        let ids = join_with_and(stranded.iter().map(|candidate| candidate.id()));
        return (format!("no other node can run {ids}"), changes.collect());
    }
    let cause = if plan.candidates.is_empty() {
        "no device is configured for it"
    } else if !plan.candidates.iter().any(|candidate| switches(&candidate)) {
        "its devices succeed only after a kernel crash"
    } else if plan.levels.is_empty() {
        "its devices do not finish in time"
    } else {
        "none of its levels can succeed"
    };
    // Another finding is about this node or its device, so its fix applies. A shared plug explains only a
    // node without any device.
    let explains = |finding: &&CheckFinding| match finding.kind {
        FindingKind::ShortTimeout => plan.used().filter(switches).any(|used| finding.devices == [used.id()]),
        FindingKind::SharedPlug if !plan.candidates.is_empty() => false,
        _ => finding.nodes.iter().any(|node| node == plan.name),
    };
    if let Some(finding) = causes.iter().find(explains) {
        return (cause.to_owned(), finding.changes.clone());
    }
    // Another node has several BMCs, and one of them may be this node's.
    let mut peers = context.plans.iter().map(|peer| (peer.name, peer.rival_bmcs()));
    if plan.levels.is_empty()
        && let Some((peer, bmcs)) = peers.find(|(_, bmcs)| !bmcs.is_empty())
    {
        let ids = join_with_and(bmcs.iter().map(|bmc| bmc.id()));
        let cause =
            format!("{cause}, while {peer} has the BMCs {ids}, one of which may switch the wrong server");
        return (cause, bmcs.iter().map(|bmc| limit_to_owner(bmc)).collect());
    }
    // A device that names no node at all is more likely to be the node's than a new one.
    let is_unclaimed = |finding: &&CheckFinding| {
        finding.kind == FindingKind::UnknownNode
            && context.plans.iter().all(|plan| finding.devices.iter().all(|id| plan.candidate(id).is_none()))
    };
    if plan.levels.is_empty()
        && let Some(finding) = causes.iter().find(is_unclaimed)
    {
        return (cause.to_owned(), finding.changes.clone());
    }
    (cause.to_owned(), one_more_route(context, plan))
}

/// Returns the changes that add a level with the node's unused devices, or else with new ones.
fn one_more_route(context: &RuleContext<'_>, plan: &NodePlan<'_>) -> Vec<ConfigChange> {
    let routes = context.ownership.own_routes(plan);
    let spares = super::redundancy::spares(context, plan);
    if spares.is_empty() {
        return add_route(context, plan, routes);
    }
    set_levels(context, plan, [routes, vec![spares]].concat())
}

/// Finds the devices that no node can run, or only their own target.
pub(super) fn misplaced_devices(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    let has_peers = context.setup.members().count() > 1;
    for plan in context.plans {
        for candidate in plan.used().filter(|candidate| candidate.runners.is_empty()) {
            let id = candidate.id();
            let node = plan.name;
            let placements = &candidate.resource.placements;
            if placements.is_empty()
                || placements.values().any(|placement| matches!(placement, DevicePlacement::Unreadable(_)))
            {
                continue;
            }
            // A device that only its target can run is no mistake in a cluster of one node. Nor is it one if
            // the device is not meant for this node, and accepts it only because it has no host list.
            let is_meant = candidate.claim == TargetClaim::Named
                || candidate.named_node == Some(node) && candidate.reach == DeviceReach::Fixed;
            if candidate.runs_on_target && (!has_peers || !is_meant && plan.levels.is_empty()) {
                continue;
            }
            let finding = if candidate.runs_on_target {
                let reason = format!(
                    "Only {node} itself can run {id} to fence {node}. A node that has failed cannot fence itself."
                );
                CheckFinding::new(FindingKind::VictimOnly, reason).nodes([node]).fixed_by(allow_elsewhere(
                    context,
                    candidate,
                    Some(node),
                ))
            } else {
                let is_stopped = placements.values().any(|placement| *placement == DevicePlacement::Disabled);
                let cause =
                    if is_stopped { "it is disabled" } else { "the location constraints allow it nowhere" };
                CheckFinding::new(
                    FindingKind::UnusableDevice,
                    format!("No node can run {id}, because {cause}."),
                )
                .fixed_by(allow_elsewhere(context, candidate, None))
            };
            let finding = match deliberate_bans(context, candidate)[..] {
                [] => finding,
                ref rules => finding.remedy(format!(
                    "The cause is {}, which may protect other resources. Correct the node attribute that it reads, or exempt {id} from it.",
                    join_with_and(rules.iter().map(|rule| format!("the constraint {rule}")))
                )),
            };
            findings.push(finding.devices([id]));
        }
    }
    findings
}

/// Finds levels with a device that is missing, or is not for the node.
pub(super) fn broken_levels(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for plan in context.plans {
        for (level, id) in
            plan.levels.iter().flat_map(|level| level.devices.iter().map(move |id| (level, id)))
        {
            let (cause, changes) = match context.setup.resource(id).map(|resource| &resource.device) {
                // The device is for the node, so the level is right.
                _ if plan.candidate(id).is_some() => continue,
                // Pacemaker has this device without a resource.
                None if id == "watchdog" && context.setup.cib.options.uses_watchdog => continue,
                // Another rule reports a device that cannot be read.
                Some(Err(_)) => continue,
                Some(Ok(_)) => ("which is not configured for that node", corrected_device(context, plan, id)),
                None => ("which is not a fence device", corrected_levels(context, plan)),
            };
            let reason = format!(
                "Level {} of {} can never succeed, because it contains {id}, {cause}.",
                level.key.index, plan.name
            );
            findings.push(
                CheckFinding::new(FindingKind::BrokenLevel, reason)
                    .nodes([plan.name])
                    .devices([id])
                    .fixed_by(changes),
            );
        }
    }
    findings
}

/// Returns the fix for a level with a device that exists, but is not for the node.
fn corrected_device(context: &RuleContext<'_>, plan: &NodePlan<'_>, id: &str) -> Vec<ConfigChange> {
    // An entry that the device's map repeats for another node may have been meant for this one.
    let explains =
        |finding: &CheckFinding| finding.devices == [id] && finding.nodes.iter().any(|it| it == plan.name);
    if let Some(finding) = plugs::repeated_nodes(context).into_iter().find(explains) {
        return finding.changes;
    }
    let mut users = context.plans.iter().filter_map(|peer| Some((peer, peer.candidate(id)?)));
    let change = match users.next() {
        // The other node has a device too many, so the level may be right.
        Some((peer, candidate))
            if candidate.reach == DeviceReach::Fixed
                && !peer.has_in_levels(id)
                && (candidate.named_node == Some(plan.name) || !peer.rival_bmcs().is_empty()) =>
        {
            Some(limit_to_owner(candidate))
        }
        Some((_, candidate)) => add_node(context, candidate, plan.name),
        None => context.setup.resource(id).and_then(|resource| names::correction(context, resource)),
    };
    change.map_or_else(|| corrected_levels(context, plan), |change| vec![change])
}

/// Replaces each wrong device by an unused one of the node with a similar id. A level without such a device is
/// removed.
fn corrected_levels(context: &RuleContext<'_>, plan: &NodePlan<'_>) -> Vec<ConfigChange> {
    let own = |id: &str| context.ownership.own(plan, id);
    let unused = || {
        plan.candidates.iter().map(DeviceCandidate::id).filter(|id| !plan.is_used(id) && own(id).is_some())
    };
    let corrected = |id: &String| match plan.candidate(id) {
        None if context.setup.resource(id).is_none_or(|resource| resource.device.is_ok()) => {
            own(spelling::nearest(id, unused(), 2)?)
        }
        _ => own(id),
    };
    let routes: Vec<Vec<_>> =
        plan.routes.iter().filter_map(|ids| ids.iter().map(corrected).collect()).collect();
    let switches = |device: &OwnDevice| {
        plan.candidate(device.id()).is_none_or(|candidate| candidate.hardware.switches())
    };
    if routes.iter().flatten().any(switches) {
        set_levels(context, plan, routes)
    } else {
        one_more_route(context, plan)
    }
}

//! Rules that check that fencing a node switches all of its plugs, and no others.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_fenced::FenceAction;
use fencelab_fenced::cib::DevicePlacement;

use super::RuleContext;
use super::options::{default_command, one_device_for_each_plug};
use super::remedies::{ask_for_plugs, limit_to, set_levels, static_check};
use crate::agents::HardwareKind;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::ownership::KnownDevice;
use crate::plan::NodePlan;
use crate::setup::{DeviceCandidate, DeviceReach, TargetClaim, finds_by_name};

const WRONG_NODE: &str =
    "Fencing may switch off the wrong node, and the cluster then considers the failed node fenced.";

/// A node, and a device in one of its routes.
type PlugUser<'a> = (&'a str, KnownDevice<'a>);

/// Finds the plugs that are switched for more than one node, or that have the name of another node.
pub(super) fn shared_plugs(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut users = BTreeMap::<_, Vec<PlugUser<'_>>>::new();
    for plan in context.plans {
        for device in plan.known_devices().filter(|device| plan.is_used(device.id())) {
            for outlet in device.outlets() {
                users.entry(outlet).or_default().push((plan.name, device));
            }
        }
    }
    users.iter().filter_map(|((_, plug), users)| shared_plug(context, *plug, users)).collect()
}

/// Returns the finding for one outlet. There is none if it has a single node, and is not named after another.
fn shared_plug(
    context: &RuleContext<'_>,
    plug: Option<&str>,
    users: &[PlugUser<'_>],
) -> Option<CheckFinding> {
    let (nodes, devices): (BTreeSet<_>, BTreeSet<_>) =
        users.iter().map(|(node, device)| (*node, device.id())).unzip();
    let (node, last) = users.last()?;
    let id = last.id();
    let place = last.address.unwrap_or(id);
    let what = plug.map_or(format!("the machine at {place}"), |plug| format!("plug {plug} of {place}"));
    let through = join_with_and(&devices);
    let fact = match nodes.len() {
        1 if last.named_node? == *node => return None,
        1 => format!(
            "{node} is fenced by switching {what}, which is the name of another node, through {through}."
        ),
        2 => format!("{} are both fenced by switching {what}, through {through}.", join_with_and(&nodes)),
        _ => format!("{} are all fenced by switching {what}, through {through}.", join_with_and(&nodes)),
    };
    let cause = match last.claim {
        TargetClaim::Named => String::new(),
        TargetClaim::AnyNode => format!(" {id} has no host list, so Pacemaker uses it for every node."),
        TargetClaim::Asked => format!(
            " {id} has no host list, so Pacemaker uses it for every node that the device itself lists."
        ),
    };
    // Nothing shows whose plug it really is, so the fix asks for that of each node.
    let changes = devices.iter().filter_map(|id| {
        let suspects =
            users.iter().filter(|(node, device)| device.id() == *id && device.named_node != Some(node));
        let (nodes, devices): (Vec<_>, Vec<KnownDevice<'_>>) = suspects.copied().unzip();
        Some(separate(context, devices.first()?, &nodes))
    });
    let finding = CheckFinding::new(FindingKind::SharedPlug, format!("{fact}{cause} {WRONG_NODE}"));
    let victim = last.named_node.filter(|named| !nodes.contains(named));
    Some(finding.fixed_by(changes).nodes(nodes.into_iter().chain(victim)).devices(devices))
}

/// Returns the change after which a device no longer switches another node's plug for these nodes.
///
/// A device with a plug for each node gets placeholders in its map. For a device of one machine, the change
/// depends on the nodes for which it is used.
fn separate(context: &RuleContext<'_>, candidate: &DeviceCandidate<'_>, nodes: &[&str]) -> ConfigChange {
    if candidate.reach != DeviceReach::Fixed {
        // The fixes for two crossed plugs must not restore each other's mistake.
        let is_crossed = |plan: &&NodePlan<'_>| {
            plan.candidate(candidate.id())
                .and_then(|other| other.named_node)
                .is_some_and(|named| named != plan.name)
        };
        let crossed = context.plans.iter().filter(is_crossed).map(|plan| plan.name);
        let nodes = BTreeSet::from_iter(crossed.chain(nodes.iter().copied()));
        return ask_for_plugs(context, candidate, &Vec::from_iter(nodes));
    }
    let id = candidate.id();
    let node_count = context.plans.iter().filter(|plan| plan.candidate(id).is_some()).count();
    // The node after which the plug is named has another device with that plug, of which this may be a copy.
    let is_copy = context.plans.iter().filter(|plan| Some(plan.name) == candidate.named_node).any(|owner| {
        owner
            .candidates
            .iter()
            .any(|other| other.id() != id && other.reach == candidate.reach && other.plug == candidate.plug)
    });
    let is_for_one = node_count == 1 && candidate.claim == TargetClaim::Named;
    let is_for_all =
        node_count > 1 && (candidate.claim == TargetClaim::Named || context.setup.cib.devices.len() == 1);
    let has_map = candidate.device.host_map.is_some() && candidate.plugin.is_none();
    match candidate.plug_option() {
        // The fixed plug overrides the map, or the name of the node.
        Some(name) if node_count > 1 && has_map || is_for_all && finds_by_name(candidate.device) => {
            ConfigChange::option(id, name, "")
        }
        // The device names its one node, so the plug must be wrong.
        Some(name) if is_for_one && candidate.named_node.is_none() => ConfigChange::option(id, name, "PLUG"),
        // Either the plug or the node is wrong, so the fix asks for both.
        Some(name) if is_for_one || is_copy => {
            let mut values = vec![(name, "PLUG"), ("pcmk_host_list", "NODE")];
            values.extend(static_check(candidate.device));
            if candidate.device.host_map.is_some() {
                values.push(("pcmk_host_map", ""));
            }
            ConfigChange::options(id, values)
        }
        // A device without a plug, such as a BMC, must have the wrong address.
        None if is_for_one => ConfigChange::option(id, candidate.address_option(), "ADDRESS"),
        _ => limit_to(
            candidate,
            only_node_without_bmc(context, candidate, nodes).or_else(|| avoided_namesake(context, candidate)),
        ),
    }
}

/// Returns the node of a device without a host list, if both its name and its constraints point to that node alone.
fn avoided_namesake<'a>(context: &RuleContext<'a>, candidate: &DeviceCandidate<'_>) -> Option<&'a str> {
    let nodes = || context.plans.iter().map(|plan| plan.name);
    let is_banned =
        |node: &&str| matches!(candidate.resource.placements.get(*node), Some(DevicePlacement::Banned(_)));
    let [avoided] = Vec::from_iter(nodes().filter(is_banned))[..] else { return None };
    let namesakes = Vec::from_iter(nodes().filter(|node| context.names.is_in(candidate.id(), node)));
    (candidate.claim != TargetClaim::Named && namesakes == [avoided]).then_some(avoided)
}

/// Returns the node that a BMC without a host list must belong to, because each of its other nodes has its own BMC.
fn only_node_without_bmc<'a>(
    context: &RuleContext<'a>,
    bmc: &DeviceCandidate<'_>,
    nodes: &[&str],
) -> Option<&'a str> {
    let is_own_bmc = |other: &DeviceCandidate<'_>| {
        other.hardware == HardwareKind::Bmc && other.claim == TargetClaim::Named
    };
    let users = context.plans.iter().filter(|plan| nodes.contains(&plan.name));
    let [only] = Vec::from_iter(users.filter(|plan| !plan.candidates.iter().any(is_own_bmc)))[..] else {
        return None;
    };
    (bmc.hardware == HardwareKind::Bmc && bmc.claim != TargetClaim::Named).then_some(only.name)
}

/// Finds nodes with a level that switches off only some of their power feeds or storage paths.
pub(super) fn split_feeds(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let findings_for_plan =
        |plan| [HardwareKind::Pdu, HardwareKind::Fabric].map(|hardware| split_feed(context, plan, hardware));
    context.plans.iter().flat_map(findings_for_plan).flatten().collect()
}

/// Returns the finding for the first route that cuts some of a node's feeds, but not all. A feed is a device
/// of this kind of hardware.
fn split_feed(
    context: &RuleContext<'_>,
    plan: &NodePlan<'_>,
    hardware: HardwareKind,
) -> Option<CheckFinding> {
    // An unused device that is in doubt may be the feed of another node.
    let is_meant = |device: &KnownDevice<'_>| {
        plan.is_used(device.id())
            || device.claim == TargetClaim::Named && context.ownership.own(plan, device.id()).is_some()
    };
    // One device for each outlet is enough, since a PDU may be configured once for each of its protocols.
    let mut outlets = BTreeSet::new();
    let mut feeds = Vec::new();
    for candidate in plan.known_devices().filter(|device| device.hardware == hardware).filter(is_meant) {
        let outlet_count = outlets.len();
        outlets.extend(candidate.outlets());
        if outlets.len() > outlet_count {
            feeds.push(candidate.id().to_owned());
        }
    }
    let is_feed = |id: &str| plan.known(id).is_some_and(|device| device.hardware == hardware);
    let is_partial = |ids: &&Vec<String>| {
        let cut: BTreeSet<_> =
            ids.iter().filter_map(|id| plan.known(id)).flat_map(KnownDevice::outlets).collect();
        ids.iter().any(|id| is_feed(id)) && !cut.is_superset(&outlets)
    };
    let partial = plan.whole_routes().find(is_partial)?;
    // The fix replaces all routes that have a feed by one level with all feeds.
    let joined: Vec<_> = partial.iter().filter(|id| !is_feed(id)).chain(&feeds).collect();
    let changes = context.ownership.own_route(plan, &joined).map(|level| {
        let mut routes = context.ownership.own_routes(plan);
        let place =
            routes.iter().position(|route| route.iter().any(|device| is_feed(device.id()))).unwrap_or(0);
        routes.retain(|route| !route.iter().any(|device| is_feed(device.id())));
        routes.insert(place, level);
        set_levels(context, plan, routes)
    });
    let (what, effect) = if hardware == HardwareKind::Pdu {
        ("power", "keeps running")
    } else {
        ("its paths", "can still write")
    };
    let reason = format!(
        "{} gets {what} through {}, which are not in one level. Pacemaker reports success after switching only {}, while the node {effect}.",
        plan.name,
        join_with_and(&feeds),
        join_with_and(partial.iter().filter(|id| is_feed(id)))
    );
    Some(
        CheckFinding::new(FindingKind::SplitFeeds, reason)
            .nodes([plan.name])
            .devices(&feeds)
            .fixed_by(changes.unwrap_or_default()),
    )
}

/// Returns the position of the device at which all outlets of a level are off together, if they ever are.
fn all_off_at(plan: &NodePlan<'_>, ids: &[String]) -> Option<usize> {
    let feed = |id: &String| plan.known(id).filter(|device| device.hardware == HardwareKind::Pdu);
    let all: BTreeSet<_> = ids.iter().filter_map(feed).flat_map(KnownDevice::outlets).collect();
    let mut off = BTreeSet::new();
    for (at, candidate) in ids.iter().enumerate().filter_map(|(at, id)| Some((at, feed(id)?))) {
        let command = candidate.off_command();
        let outlets = candidate.outlets();
        if ["off", "reboot"].contains(&command.as_str()) {
            off.extend(outlets.iter().cloned());
            if off == all {
                return Some(at);
            }
        }
        if ["on", "reboot"].contains(&command.as_str()) {
            off.retain(|outlet| !outlets.contains(outlet));
        }
    }
    None
}

/// Returns whether a device runs only after all feeds were off. Old levels have such devices to switch the feeds on again.
pub(super) fn follows_power_cut(plan: &NodePlan<'_>, id: &str) -> bool {
    plan.routes.iter().all(|ids| {
        ids.iter()
            .position(|listed| listed == id)
            .is_none_or(|at| all_off_at(plan, ids).is_some_and(|off| off < at))
    })
}

/// Finds levels that switch one feed on again before the last one is off.
pub(super) fn cycled_feeds(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let finding_for_route = |plan: &NodePlan<'_>, ids: &[String]| {
        let feeds =
            ids.iter().filter_map(|id| plan.known(id)).filter(|device| device.hardware == HardwareKind::Pdu);
        let cycling: Vec<_> = feeds.filter(|device| device.off_command() == "reboot").collect();
        if cycling.is_empty() || all_off_at(plan, ids).is_some() {
            return None;
        }
        let ids: Vec<_> = cycling.iter().map(|device| device.id()).collect();
        let reason = format!(
            "The feeds of {} are never off at the same time, because the action is `reboot` instead of `off` for {}. Pacemaker reports success while the node keeps running.",
            plan.name,
            join_with_and(&ids)
        );
        let changes = cycling.iter().map(|device| default_command(device.resource, FenceAction::Off));
        Some(
            CheckFinding::new(FindingKind::SplitFeeds, reason)
                .nodes([plan.name])
                .devices(ids)
                .fixed_by(changes),
        )
    };
    let routes = context.plans.iter().flat_map(|plan| plan.routes.iter().map(move |ids| (plan, ids)));
    routes.filter_map(|(plan, ids)| finding_for_route(plan, ids)).collect()
}

/// Finds nodes that have several entries in a host map, of which only the last counts.
pub(super) fn repeated_nodes(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let finding_for_candidate = |plan: &NodePlan<'_>, candidate: &DeviceCandidate<'_>| {
        let plugs = candidate.mapped_plugs(plan.name);
        if plugs.len() < 2 {
            return None;
        }
        let id = candidate.id();
        let node = plan.name;
        let reason = format!(
            "The host map of {id} has several entries for {node}, and only one of their plugs is switched. Pacemaker reports success while the others stay on."
        );
        // The second entry may be a mistyped one for another node.
        let lacking = context.plans.iter().filter(|peer| peer.candidate(id).is_none());
        let lacking = lacking
            .map(|peer| peer.name)
            .filter(|name| context.setup.members().any(|member| member == *name));
        let nodes: Vec<_> = [node].into_iter().chain(lacking).collect();
        let is_taken = |peer: &NodePlan<'_>| {
            peer.name != node && candidate.mapped_plugs(peer.name).iter().any(|plug| plugs.contains(plug))
        };
        let misses_device = |peer: &NodePlan<'_>| peer.candidate(id).is_none() && peer.has_in_levels(id);
        let changes = if candidate.plugin.is_some()
            || context.ownership.is_doubtful(id)
            || context.plans.iter().any(misses_device)
            || context.plans.iter().any(is_taken)
        {
            vec![ask_for_plugs(context, candidate, &nodes)]
        } else {
            one_device_for_each_plug(context, plan, candidate, &plugs)
        };
        Some(CheckFinding::new(FindingKind::SplitFeeds, reason).nodes(nodes).devices([id]).fixed_by(changes))
    };
    let used = context.plans.iter().flat_map(|plan| plan.used().map(move |candidate| (plan, candidate)));
    used.filter_map(|(plan, candidate)| finding_for_candidate(plan, candidate)).collect()
}

/// Finds the devices whose fixed plug overrides the map's entry for a node that does not use them yet.
///
/// For a node that does use such a device, [`shared_plugs`] has the finding.
pub(super) fn overridden_maps(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for plan in context.plans {
        for device in
            plan.used().filter(|device| device.reach == DeviceReach::Fixed && device.plugin.is_none())
        {
            let Some((option, plug)) = device.plug_option().zip(device.plug) else { continue };
            let id = device.id();
            let mut others = context.plans.iter().filter(|other| other.name != plan.name);
            if map_entries(device, plan.name) != [plug] || others.clone().any(|other| other.is_used(id)) {
                continue;
            }
            let is_overridden =
                |other: &&NodePlan<'_>| map_entries(device, other.name).iter().any(|it| *it != plug);
            let Some(other) = others.find(is_overridden) else { continue };

            let reason = format!(
                "The option {option} of {id} overrides its host map. If {id} is ever used for {}, it switches plug {plug}, which is that of {}.",
                other.name, plan.name
            );
            let finding = CheckFinding::new(FindingKind::InvalidOption, reason).devices([id]);
            findings.push(finding.fixed_by([ConfigChange::option(id, option, "")]));
        }
    }
    findings
}

/// Returns the plugs that the host map of a device has for a node, even if the device does not use them.
fn map_entries<'a>(candidate: &DeviceCandidate<'a>, node: &str) -> Vec<&'a str> {
    let entries = candidate.device.host_map.iter().flat_map(|map| map.entries());
    entries.filter(|(name, _)| name.eq_ignore_ascii_case(node)).map(|(_, plug)| plug.as_str()).collect()
}

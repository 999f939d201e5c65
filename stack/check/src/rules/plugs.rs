//! Rules that check that fencing a node switches all of its plugs, and no others.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_fenced::FenceAction;

use super::RuleContext;
use super::coverage::sound_routes;
use super::names::map_entry;
use super::options::{default_command, one_device_for_each_plug};
use crate::agents::HardwareKind;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::setup::{DeviceCandidate, TargetClaim};

/// Finds the plugs that are switched for more than one node.
pub(super) fn shared_plugs(subject: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut users = BTreeMap::<_, Vec<(&str, &DeviceCandidate<'_>)>>::new();
    for plan in subject.plans {
        for candidate in plan.used().filter(|it| !it.runners.is_empty() || it.claim != TargetClaim::Named) {
            for outlet in candidate.outlets() {
                users.entry(outlet).or_default().push((plan.name, candidate));
            }
        }
    }
    users.iter().filter_map(|((_, plug), users)| shared_plug(subject, *plug, users)).collect()
}

fn shared_plug(
    subject: &RuleContext<'_>,
    plug: Option<&str>,
    users: &[(&str, &DeviceCandidate<'_>)],
) -> Option<CheckFinding> {
    let (nodes, devices): (BTreeSet<_>, BTreeSet<_>) =
        users.iter().map(|(node, it)| (*node, it.id())).unzip();
    let (node, last) = users.last().filter(|_| nodes.len() > 1)?;
    let id = last.id();
    let has_many = users.iter().filter(|(_, it)| it.id() == last.id()).count() > 1;
    let place = last.address.map_or(id.to_owned(), str::to_owned);
    let what = plug.map_or(format!("the machine at {place}"), |plug| format!("plug {plug} of {place}"));
    let cause = if last.claim == TargetClaim::Named {
        String::new()
    } else {
        format!(" {id} has no host list, so it is used for any node.")
    };
    let reason = format!(
        "{} are all fenced by switching {what}, through {}.{cause} The wrong node may be switched off while the failed one counts as fenced.",
        join_with_and(&nodes),
        join_with_and(&devices)
    );
    let reason = if nodes.len() == 2 { reason.replacen(" are all ", " are both ", 1) } else { reason };
    let given = |names: &[&'static str]| {
        names.iter().copied().find(|name| last.device.parameters.contains_key(*name))
    };
    let change = match (&last.device.host_map, given(&["key", "plug", "port"]).filter(|_| plug.is_some())) {
        (Some(map), None) if plug.is_some() || last.options.is_set("port_as_ip") => {
            let entries = map.entries().iter().filter(|(name, _)| subject.setup.is_node(name));
            let entry = |(name, plug): &(String, String)| {
                map_entry(name, if name.eq_ignore_ascii_case(node) { "PLUG" } else { plug })
            };
            ConfigChange::option(id, "pcmk_host_map", entries.map(entry).collect::<Vec<_>>().join(";"))
        }
        // The fixed plug overrides the map.
        (Some(_), Some(name)) if has_many => ConfigChange::option(id, name, ""),
        _ if has_many || last.claim != TargetClaim::Named => {
            let owner = nodes.iter().find(|node| id.contains(*node));
            ConfigChange::option(id, "pcmk_host_list", owner.unwrap_or(&"NODE"))
        }
        (_, Some(name)) => ConfigChange::option(id, name, "PLUG"),
        (_, None) => ConfigChange::option(id, given(&["ip", "ipaddr"]).unwrap_or("ip"), "ADDRESS"),
    };
    Some(CheckFinding::new(FindingKind::SharedPlug, reason).nodes(nodes).devices(devices).fixed_by([change]))
}

/// Finds nodes with a level that switches off only some of their power feeds or storage paths.
pub(super) fn split_feeds(subject: &RuleContext<'_>) -> Vec<CheckFinding> {
    let of_plan = |plan| [HardwareKind::Pdu, HardwareKind::Fabric].map(|hardware| split_feed(plan, hardware));
    subject.plans.iter().flat_map(of_plan).flatten().collect()
}

fn split_feed(plan: &NodePlan<'_>, hardware: HardwareKind) -> Option<CheckFinding> {
    let is_meant = |it: &&DeviceCandidate<'_>| {
        it.claim == TargetClaim::Named || plan.used().any(|used| used.id() == it.id())
    };
    // One device for each outlet is enough, since a PDU may be configured once for each of its protocols.
    let mut outlets = BTreeSet::new();
    let mut feeds = Vec::new();
    for candidate in plan.candidates.iter().filter(|it| it.hardware == hardware).filter(is_meant) {
        let count = outlets.len();
        outlets.extend(candidate.outlets());
        feeds.extend((outlets.len() > count).then(|| candidate.id().to_owned()));
    }
    let is_feed = |id: &String| plan.candidate(id).is_some_and(|it| it.hardware == hardware);
    let is_partial = |ids: &&Vec<String>| {
        let cut: BTreeSet<_> =
            ids.iter().filter_map(|id| plan.candidate(id)).flat_map(DeviceCandidate::outlets).collect();
        ids.iter().any(is_feed) && !cut.is_superset(&outlets)
    };
    let mut routes = sound_routes(plan);
    let partial = routes.iter().find(is_partial)?.clone();
    let place = routes.iter().position(|ids| ids.iter().any(is_feed))?;
    routes.retain(|ids| !ids.iter().any(is_feed));
    routes.insert(place, partial.iter().filter(|id| !is_feed(id)).chain(&feeds).cloned().collect());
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
            .devices(feeds)
            .fixed_by(plan.set_levels(routes)),
    )
}

/// Returns the position of the device at which all outlets of a level are off together, if they ever are.
fn all_off_at(plan: &NodePlan<'_>, ids: &[String]) -> Option<usize> {
    let feed = |id: &String| plan.candidate(id).filter(|it| it.hardware == HardwareKind::Pdu);
    let all: BTreeSet<_> = ids.iter().filter_map(feed).flat_map(DeviceCandidate::outlets).collect();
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
        ids.iter().position(|it| it == id).is_none_or(|at| all_off_at(plan, ids).is_some_and(|off| off < at))
    })
}

/// Finds levels that switch one feed on again before the last one is off.
pub(super) fn cycled_feeds(subject: &RuleContext<'_>) -> Vec<CheckFinding> {
    let of_route = |plan: &NodePlan<'_>, ids: &[String]| {
        let feeds =
            ids.iter().filter_map(|id| plan.candidate(id)).filter(|it| it.hardware == HardwareKind::Pdu);
        let cycling: Vec<_> = feeds.filter(|it| it.off_command() == "reboot").collect();
        if cycling.is_empty() || all_off_at(plan, ids).is_some() {
            return None;
        }
        let ids: Vec<_> = cycling.iter().map(|it| it.id()).collect();
        let reason = format!(
            "The feeds of {} are never off together, because reboot is run in place of off by {}. Pacemaker reports success while the node keeps running.",
            plan.name,
            join_with_and(&ids)
        );
        let changes = cycling.iter().map(|it| default_command(it.resource, FenceAction::Off));
        Some(
            CheckFinding::new(FindingKind::SplitFeeds, reason)
                .nodes([plan.name])
                .devices(ids)
                .fixed_by(changes),
        )
    };
    let routes = subject.plans.iter().flat_map(|plan| plan.routes.iter().map(move |ids| (plan, ids)));
    routes.filter_map(|(plan, ids)| of_route(plan, ids)).collect()
}

/// Finds nodes that have several entries in a host map, of which only the last counts.
pub(super) fn repeated_nodes(subject: &RuleContext<'_>) -> Vec<CheckFinding> {
    let of_candidate = |plan: &NodePlan<'_>, candidate: &DeviceCandidate<'_>| {
        let entries = candidate.device.host_map.as_ref()?.entries().iter();
        let own = entries.filter(|(node, _)| node.eq_ignore_ascii_case(plan.name));
        let plugs = Vec::from_iter(own.map(|(_, plug)| plug.as_str()).collect::<BTreeSet<_>>());
        if plugs.len() < 2 {
            return None;
        }
        let id = candidate.id();
        let node = plan.name;
        let reason = format!(
            "The pcmk_host_map of {id} has several entries for {node}, and only the last plug is switched. Pacemaker reports success while the others stay on."
        );
        let changes = one_device_for_each_plug(subject, plan, candidate, &plugs);
        Some(CheckFinding::new(FindingKind::SplitFeeds, reason).nodes([node]).devices([id]).fixed_by(changes))
    };
    let used = subject.plans.iter().flat_map(|plan| plan.used().map(move |it| (plan, it)));
    used.filter_map(|(plan, candidate)| of_candidate(plan, candidate)).collect()
}

//! The changes that the fixes of several rules share. None of them gives a node another node's device.

use std::collections::BTreeSet;

use fencelab_cib::Element;
use fencelab_fenced::cib::DevicePlacement;
use fencelab_fenced::device::{Device, HostCheck};
use fencelab_fenced::topology::LevelTarget;

use super::RuleContext;
use super::names::map_entry;
use crate::agents::HardwareKind;
use crate::fix::ConfigChange;
use crate::ownership::OwnDevice;
use crate::plan::NodePlan;
use crate::plugins::{OptionRole, agent_name};
use crate::report::NodeFenceability;
use crate::setup::{DeviceCandidate, DeviceReach, TargetClaim};

const LEVEL_MAX: u8 = 9;

/// Returns the changes that give a node these levels. Levels for its name override those for a pattern or an
/// attribute. There are no changes if a new level might leave one of the node's feeds on.
pub(super) fn set_levels(
    context: &RuleContext<'_>,
    plan: &NodePlan<'_>,
    routes: Vec<Vec<OwnDevice>>,
) -> Vec<ConfigChange> {
    let mut obsolete: Vec<_> =
        plan.levels.iter().filter(|level| matches!(level.key.target, LevelTarget::Name(_))).collect();
    // Levels under another spelling of the name would not join those that are kept.
    let target = match plan.levels.first().map(|level| &level.key.target) {
        Some(LevelTarget::Name(name)) => name.clone(),
        _ => plan.name.to_owned(),
    };
    // A route keeps an existing level with the same devices if that preserves the order, and otherwise gets
    // the next index. The levels that remain in `obsolete` are deleted.
    let mut index = 0;
    let mut added = Vec::new();
    for devices in routes {
        let is_same = |ids: &[String]| ids.iter().eq(devices.iter().map(OwnDevice::id));
        if let Some(at) = obsolete.iter().position(|level| level.key.index > index && is_same(&level.devices))
        {
            index = obsolete.remove(at).key.index;
        } else if lacks_feed(context, plan, &devices) {
            return Vec::new();
        } else if index < LEVEL_MAX {
            index += 1;
            added.push(add_level(index, &target, &devices));
        }
    }
    let deleted = obsolete
        .iter()
        .map(|level| ConfigChange::DeleteLevel { index: level.key.index, target: target.clone() });
    deleted.chain(added).collect()
}

/// Returns the change that adds a level. Its devices must be known to be the node's own.
pub(super) fn add_level(index: u8, target: &str, devices: &[OwnDevice]) -> ConfigChange {
    let devices = devices.iter().map(|device| device.id().to_owned()).collect();
    ConfigChange::AddLevel { index, target: target.to_owned(), devices }
}

/// Returns whether a level may lack a feed, because another node has one of its feeds in a level with more
/// feeds. A feed is a PDU or a storage switch, or a device that cannot be read.
fn lacks_feed(context: &RuleContext<'_>, plan: &NodePlan<'_>, level: &[OwnDevice]) -> bool {
    let is_feed = |id: &&str| {
        let device = context.setup.resource(id).and_then(|resource| resource.device.as_ref().ok());
        device.is_none_or(|device| {
            matches!(crate::agents::hardware(device), HardwareKind::Pdu | HardwareKind::Fabric)
        })
    };
    let feeds: Vec<_> = level.iter().map(OwnDevice::id).filter(is_feed).collect();
    let peers = context.plans.iter().filter(|peer| peer.name != plan.name);
    peers.flat_map(NodePlan::whole_routes).any(|ids| {
        ids.iter().any(|id| feeds.contains(&id.as_str()))
            && ids.iter().map(String::as_str).filter(is_feed).count() > feeds.len()
    })
}

/// Returns the changes that give a node one more route after `routes`. It is modelled on a route of another
/// node, or else is a new BMC. There are none if no node has a device, because only the administrator knows
/// what hardware the cluster has.
pub(super) fn add_route(
    context: &RuleContext<'_>,
    plan: &NodePlan<'_>,
    mut routes: Vec<Vec<OwnDevice>>,
) -> Vec<ConfigChange> {
    let peers = context.plans.iter().filter(|peer| peer.name != plan.name);
    let mut models = peers.flat_map(|peer| {
        let devices = move |ids: &Vec<String>| Vec::from_iter(ids.iter().filter_map(|id| peer.candidate(id)));
        peer.whole_routes().map(devices)
    });
    let can_be_repeated = |candidate: &DeviceCandidate<'_>| {
        candidate.hardware.switches()
            && candidate.reach != DeviceReach::Unknown
            && candidate.address.or(candidate.plug).is_some()
    };
    let (route, mut changes): (Vec<_>, Vec<_>) =
        match models.find(|route| route.iter().copied().all(can_be_repeated)) {
            Some(route) => route.into_iter().map(|model| repeat_for(context, model, plan.name)).unzip(),
            None if context.plans.iter().all(|it| it.candidates.iter().all(|it| !it.hardware.switches())) => {
                return Vec::new();
            }
            None => {
                let list = format!("pcmk_host_list={}", plan.name);
                let options = ["ip=ADDRESS", "lanplus=1", "username=USER", "password_script=SCRIPT", &list];
                let wanted_id = format!("bmc-{}", plan.name);
                let (device, change) =
                    create(context, &wanted_id, "fence_ipmilan", options.map(str::to_owned).into());
                (vec![device], vec![change])
            }
        };
    // A node with a single device needs no levels.
    if route.len() > 1 || !plan.routes.is_empty() {
        routes.push(route);
        changes.extend(set_levels(context, plan, routes));
    }
    changes
}

/// Returns a new device, and the change that creates it.
pub(super) fn create(
    context: &RuleContext<'_>,
    wanted_id: &str,
    agent: &str,
    options: Vec<String>,
) -> (OwnDevice, ConfigChange) {
    let id = context.new_id(wanted_id);
    (OwnDevice::set_up_by_fix(&id), ConfigChange::CreateDevice { id, agent: agent.to_owned(), options })
}

/// Adds a node to a device that has a plug for each node, or else creates a device of the same kind for it.
fn repeat_for(
    context: &RuleContext<'_>,
    model: &DeviceCandidate<'_>,
    node: &str,
) -> (OwnDevice, ConfigChange) {
    if let Some(change) = add_node(context, model, node) {
        return (OwnDevice::set_up_by_fix(model.id()), change);
    }
    let host = model.plugin.and_then(|plugin| plugin.hosts(model.device));
    let names = model.device.parameters.keys().map(String::as_str);
    let copied = names.filter(|name| !["plugin", "delay"].contains(name)).map(|name| {
        let value = match &host {
            Some(host) if host.option == name => node,
            _ if name == model.address_option() => "ADDRESS",
            _ if Some(name) == model.plug_option() => "PLUG",
            _ => "VALUE",
        };
        format!("{name}={value}")
    });
    let target = match &model.device.host_map {
        Some(_) if model.reach == DeviceReach::EachNode => {
            format!("pcmk_host_map={}", map_entry(node, "PLUG"))
        }
        _ => format!("pcmk_host_list={node}"),
    };
    create(context, &format!("fence-{node}"), agent_name(model.device), copied.chain([target]).collect())
}

/// Returns the change that adds a node to a device, if the device has a plug for each of its nodes.
pub(super) fn add_node(
    context: &RuleContext<'_>,
    candidate: &DeviceCandidate<'_>,
    node: &str,
) -> Option<ConfigChange> {
    if candidate.reach != DeviceReach::EachNode || candidate.claim != TargetClaim::Named {
        return None;
    }
    if candidate.device.host_map.is_some() || candidate.hosts().is_some() {
        return Some(ask_for_plugs(context, candidate, &[node]));
    }
    let names = candidate.device.host_list.iter().flatten().map(String::as_str);
    let names = names.filter(|name| context.setup.is_node(name) && !name.eq_ignore_ascii_case(node));
    Some(ConfigChange::option(
        candidate.id(),
        "pcmk_host_list",
        Vec::from_iter(names.chain([node])).join(","),
    ))
}

/// Returns the change that sets the plugs of some nodes in a device's map to a placeholder.
pub(super) fn ask_for_plugs(
    context: &RuleContext<'_>,
    candidate: &DeviceCandidate<'_>,
    nodes: &[&str],
) -> ConfigChange {
    let hosts = candidate.hosts();
    let mapped = candidate.device.host_map.iter().flat_map(|map| map.entries());
    let mut entries = match &hosts {
        Some(hosts) => hosts.entries.clone(),
        None => mapped.map(|(name, plug)| (name.as_str(), Some(plug.as_str()))).collect(),
    };
    // Other names may be parts of a password.
    entries.retain(|(name, _)| {
        context.setup.is_node(name) && nodes.iter().all(|node| !node.eq_ignore_ascii_case(name))
    });
    let has_plugs = hosts.as_ref().is_none_or(|hosts| hosts.entries.iter().any(|(_, plug)| plug.is_some()));
    entries.extend(nodes.iter().map(|node| (*node, has_plugs.then_some("PLUG"))));
    entries.sort_by_key(|(name, _)| *name);
    match hosts {
        Some(hosts) => ConfigChange::option(candidate.id(), hosts.option, hosts.role.join(&entries)),
        None => {
            let entries = entries.iter().map(|(name, plug)| map_entry(name, plug.unwrap_or(name)));
            ConfigChange::option(candidate.id(), "pcmk_host_map", Vec::from_iter(entries).join(";"))
        }
    }
}

/// Returns the change after which a device of one machine is used only for that machine's node.
pub(super) fn limit_to_owner(candidate: &DeviceCandidate<'_>) -> ConfigChange {
    limit_to(candidate, None)
}

/// Does the same as [`limit_to_owner`], with the node that the other devices leave for it.
pub(super) fn limit_to(candidate: &DeviceCandidate<'_>, left_over: Option<&str>) -> ConfigChange {
    let is_fixed = candidate.reach == DeviceReach::Fixed;
    let owner = candidate.named_node.or(left_over).filter(|_| is_fixed).unwrap_or("NODE");
    if let Some(hosts) = candidate.hosts().filter(|hosts| hosts.role == OptionRole::Host) {
        return ConfigChange::option(candidate.id(), hosts.option, owner);
    }
    let mut values = vec![("pcmk_host_list", owner)];
    if is_fixed && candidate.device.host_map.is_some() {
        values.push(("pcmk_host_map", ""));
    }
    if let Some((name, value)) = static_check(candidate.device) {
        values.push((name, value));
    }
    ConfigChange::options(candidate.id(), values)
}

/// Returns the option that makes Pacemaker use a device's host list, if another one prevents that.
pub(super) fn static_check(device: &Device) -> Option<(&'static str, &'static str)> {
    match device.host_check {
        None | Some(HostCheck::StaticList) => None,
        Some(_) => Some(("pcmk_host_check", "static-list")),
    }
}

/// Returns the changes that let all members but the target run a device. There are none while the device
/// might switch the wrong machine, which is another finding.
pub(super) fn allow_elsewhere(
    context: &RuleContext<'_>,
    candidate: &DeviceCandidate<'_>,
    target: Option<&str>,
) -> Vec<ConfigChange> {
    let device = candidate.id().to_owned();
    let mut changes = Vec::new();
    if candidate.reach != DeviceReach::EachNode && candidate.claim != TargetClaim::Named {
        // Its constraints may be all that keeps it from being used for other nodes.
        changes.push(limit_to_owner(candidate));
    } else if context.ownership.is_doubtful(&device) {
        return changes;
    } else if candidate.reach == DeviceReach::Fixed
        && candidate.named_node.is_none()
        && candidate.runs_on_target
        && context
            .plans
            .iter()
            .any(|plan| plan.candidates.is_empty() && plan.fenceable == NodeFenceability::No)
    {
        // The constraints may be right, and the device may be that of the node that has none.
        changes.push(limit_to_owner(candidate));
    }
    let mut bans = BTreeSet::new();
    let placements = candidate.resource.placements.iter();
    for (node, placement) in placements.filter(|(node, _)| Some(node.as_str()) != target) {
        match placement {
            DevicePlacement::Disabled => {
                return [changes, vec![ConfigChange::EnableDevice { device }]].concat();
            }
            DevicePlacement::NotOptedIn => {
                changes.push(ConfigChange::AllowDevice { device: device.clone(), node: node.clone() })
            }
            DevicePlacement::Banned(ids) => bans.extend(ids),
            _ => {}
        }
    }
    changes.extend(delete_bans(context, &device, bans));
    changes
}

/// Returns the changes that delete those of these constraints which only keep one device off some nodes.
pub(super) fn delete_bans<'a>(
    context: &RuleContext<'_>,
    device: &str,
    ids: impl IntoIterator<Item = &'a String>,
) -> Vec<ConfigChange> {
    let plain =
        ids.into_iter().filter(|id| constraint(context, id).is_some_and(|it| is_plain_ban(it, device)));
    plain.map(|id| ConfigChange::DeleteConstraint { id: id.clone() }).collect()
}

/// Returns the constraints that ban a device, and that no fix may delete.
pub(super) fn deliberate_bans<'a>(
    context: &RuleContext<'_>,
    candidate: &DeviceCandidate<'a>,
) -> Vec<&'a str> {
    let mut found = BTreeSet::new();
    for placement in candidate.resource.placements.values() {
        let DevicePlacement::Banned(ids) = placement else { continue };
        let is_deliberate =
            |id: &&str| constraint(context, id).is_some_and(|it| !is_plain_ban(it, candidate.id()));
        found.extend(ids.iter().map(String::as_str).filter(is_deliberate));
    }
    found.into_iter().collect()
}

/// Returns the location constraint with an id. There is none if the health of a node bans a device.
fn constraint<'a>(context: &RuleContext<'a>, id: &str) -> Option<&'a Element> {
    context.root.all("rsc_location").into_iter().find(|constraint| constraint.get("id") == id)
}

/// Returns whether a constraint is only about this device and the names of nodes. Any other, such as a health rule,
/// was written for a purpose that the check does not know.
fn is_plain_ban(constraint: &Element, device: &str) -> bool {
    constraint.get("rsc") == device
        && constraint.all("date_expression").is_empty()
        && constraint.all("rule").iter().all(|rule| rule.attribute("score-attribute").is_none())
        && constraint.all("expression").iter().all(|test| ["#uname", "#id"].contains(&test.get("attribute")))
}

//! Rules that check the options of single devices.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_base::spelling;
use fencelab_cib::Element;
use fencelab_cib::agent::AgentMetadata;
use fencelab_fenced::cib::{DevicePlacement, FenceResource};
use fencelab_fenced::device::{Device, HostArgument};
use fencelab_fenced::{FenceAction, PacemakerRelease};
use regex::regex;

use super::RuleContext;
use super::names::map_entry;
use super::plugs::follows_power_cut;
use super::remedies::{add_route, create, set_levels};
use crate::agents::HardwareKind;
use crate::finding::{CheckFinding, FindingKind, Severity, join_with_and};
use crate::fix::ConfigChange;
use crate::ownership::OwnDevice;
use crate::plan::NodePlan;
use crate::plugins::{GluePlugin, OptionRole, agent_name};
use crate::setup::DeviceCandidate;

/// The options that Pacemaker accepts for any device, besides those in the metadata of its fencer.
const OLD_OPTIONS: [&str; 4] = ["action", "priority", "provides", "stonith-timeout"];
/// These actions leave a node running.
const HARMLESS_ACTIONS: [&str; 12] = [
    "on",
    "enable",
    "status",
    "monitor",
    "list",
    "list-status",
    "metadata",
    "meta-data",
    "manpage",
    "validate-all",
    "diag",
    "null",
];

/// Finds unknown agents, and options that are unknown, missing or invalid according to the agent's metadata.
pub(super) fn against_metadata(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let fencer = Element::parse(&fencelab_fenced::device::metadata()).unwrap_or_default();
    let pacemaker_options: Vec<_> = fencer
        .all("parameter")
        .into_iter()
        .map(|parameter| parameter.get("name"))
        .chain(OLD_OPTIONS)
        .collect();
    let mut findings = Vec::new();
    for resource in &context.setup.cib.devices {
        let Some(name) = resource.agent.as_deref() else { continue };
        let Some(agent) = context.setup.agent(name) else {
            let finding = if name.starts_with("fence_") {
                let reason = format!(
                    "{name} is neither installed here nor a known agent, so its options and timeouts are not checked."
                );
                CheckFinding::new(FindingKind::UnknownAgent, reason)
                    .remedy("Run the check on a node of the cluster.")
            } else {
                let reason = format!(
                    "{name} is not among the known plugins of cluster-glue, so its options are not checked."
                );
                CheckFinding::new(FindingKind::UnknownAgent, reason)
            };
            findings.push(finding.devices([&resource.id]));
            continue;
        };
        let placed: Vec<&Device> = resource.placements.values().filter_map(allowed_device).collect();
        let node_options = placed.iter().flat_map(|device| device.parameters.keys().map(String::as_str));
        let given: BTreeSet<&str> = resource.options.names().chain(node_options).collect();
        findings.extend(unknown_options(context, resource, &agent.metadata, &given, &pacemaker_options));
        for device in placed {
            findings.extend(missing_options(context, resource, device, &agent.metadata));
            findings.extend(invalid_values(resource, device, &agent.metadata));
        }
    }
    findings
}

/// Finds the BMCs whose sessions ask for a privilege level that IPMI does not allow to switch the power.
pub(super) fn weak_privileges(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let finding_for_device = |candidate: &DeviceCandidate<'_>| {
        let level = candidate.options.explicit("privlvl")?;
        let level = ["callback", "user"].into_iter().find(|weak| weak.eq_ignore_ascii_case(level))?;
        let reason = format!(
            "With privlvl={level}, {} cannot switch the power. IPMI requires the level operator or higher for that.",
            candidate.id()
        );
        let change = ConfigChange::option(candidate.id(), "privlvl", "operator");
        Some(
            CheckFinding::new(FindingKind::InvalidValue, reason).devices([candidate.id()]).fixed_by([change]),
        )
    };
    context.plans.iter().flat_map(|plan| plan.used()).filter_map(finding_for_device).collect()
}

/// Finds the devices that have the path of a Redfish system in the option for the root of the service.
pub(super) fn misplaced_systems(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    context.plans.iter().flat_map(|plan| plan.used()).filter_map(misplaced_system).collect()
}

fn misplaced_system(candidate: &DeviceCandidate<'_>) -> Option<CheckFinding> {
    let (id, given) = (candidate.id(), &candidate.device.parameters);
    let (name, path) = ["redfish_uri", "redfish-uri"].into_iter().find_map(|it| given.get_key_value(it))?;
    let is_system = regex!(r"^[\w/.-]*/Systems/[\w.-]+/?$").is_match(path);
    if !is_system || candidate.options.explicit("systems_uri").is_some() {
        return None;
    }

    let reason = format!(
        "The {name} of {id} is the path of a system, but the agent expects the root of the service there, so it will fail."
    );
    let change = ConfigChange::options(id, [(name.as_str(), ""), ("systems_uri", path.as_str())]);
    let finding =
        CheckFinding::new(FindingKind::InvalidValue, reason).remedy("Move the path to systems_uri.");
    Some(finding.devices([id]).fixed_by([change]))
}

fn allowed_device(placement: &DevicePlacement) -> Option<&Device> {
    if let DevicePlacement::Allowed(device) = placement { Some(device) } else { None }
}

/// Finds the options that nothing lists. Those that another version of the agent may know are left in place.
fn unknown_options(
    context: &RuleContext<'_>,
    resource: &FenceResource,
    metadata: &AgentMetadata,
    given: &BTreeSet<&str>,
    pacemaker_options: &[&str],
) -> Vec<CheckFinding> {
    let known = || metadata.parameters.keys().map(String::as_str).chain(pacemaker_options.iter().copied());
    let (mut wrong, mut doubtful, mut values) = (Vec::new(), Vec::new(), Vec::new());
    for name in given.iter().copied().filter(|name| known().all(|known| known != *name)) {
        let similar = spelling::nearest(&name.to_lowercase(), known(), 2);
        let meant = similar.filter(|known| name.len() > 3 && !given.contains(known));
        if meant.is_none() && !context.has_own_agents && !name.starts_with("pcmk_") {
            doubtful.push(name.to_owned());
            continue;
        }
        wrong.push(meant.map_or(name.to_owned(), |known| format!("{name} (probably {known})")));
        values.push((name.to_owned(), String::new()));
        values.extend(meant.map(|known| (known.to_owned(), printable_value(resource, name, known))));
    }

    let (id, agent) = (&resource.id, resource.agent.as_deref().unwrap_or_default());
    let mut findings = Vec::new();
    if !wrong.is_empty() {
        let reason = format!(
            "{id} has {}, which neither {agent} nor Pacemaker lists in its metadata.",
            join_with_and(wrong)
        );
        let change = ConfigChange::Options { device: id.clone(), values };
        findings.push(CheckFinding::new(FindingKind::UnknownOption, reason).devices([id]).fixed_by([change]));
    }
    if !doubtful.is_empty() {
        let names = join_with_and(doubtful);
        let reason =
            format!("{id} has {names}, which the versions of {agent} that fencelab knows do not list.");
        let finding = CheckFinding::new(FindingKind::UnknownOption, reason).devices([id]).remedy(format!(
            "Run the check on a node of the cluster, whose version of the agent may know {names}."
        ));
        // The built-in tables have no agents from the time of Pacemaker 1.
        let is_old = context.setup.cib.options.version.release < PacemakerRelease(2, 0, 0);
        findings.push(CheckFinding {
            severity: if is_old { Severity::Unknown } else { finding.severity },
            ..finding
        });
    }
    findings
}

/// Returns the value of a misspelled option if the `meant` one cannot hold a secret, and otherwise a placeholder.
fn printable_value(resource: &FenceResource, name: &str, meant: &str) -> String {
    let is_public = regex!(
        r"^(?:pcmk_\w+|ip|ipaddr|ipport|plug|port|lanplus|hostlist|hostname|delay|\w+_(?:timeout|wait))$"
    );
    let value =
        resource.options.get(name).ok().flatten().filter(|value| regex!(r"^[\w.:;,-]+$").is_match(value));
    value
        .filter(|_| is_public.is_match(meant) && !fencelab_cib::is_secret(name))
        .unwrap_or("VALUE")
        .to_owned()
}

/// Finds the options that an agent needs, and gets neither from the device nor from Pacemaker.
fn missing_options(
    context: &RuleContext<'_>,
    resource: &FenceResource,
    device: &Device,
    metadata: &AgentMetadata,
) -> Option<CheckFinding> {
    let options = context.setup.options(device);
    let passed = if let HostArgument::Named(name) = &device.host_argument { Some(name) } else { None };
    let given: Vec<_> =
        device.parameters.keys().chain(passed).map(|name| metadata.current_name(name)).collect();
    let values = device.parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let mut missing = metadata.missing_parameters(values.chain(passed.map(|name| (name.as_str(), "PLUG"))));
    // Pacemaker usually adds the plug, unless `pcmk_host_argument` is `none` or names an option that the
    // agent lacks.
    let needs_plug =
        metadata.parameters.get("plug").is_some_and(|plug| plug.is_required) && !options.takes("nodename");
    let is_node_name = ["fence_scsi", "fence_sbd"].contains(&device.agent.as_str());
    let passes_no_plug =
        device.host_argument == HostArgument::None || passed.is_some_and(|name| !options.takes(name));
    let has_fixed_plug = given.contains(&"plug") || given.contains(&"domain");
    if needs_plug && !is_node_name && passes_no_plug && !has_fixed_plug {
        missing.push("plug");
    }
    // A plugin for one machine needs the name of its node, unless a host list or map gives it.
    let plugin_option = |role| GluePlugin::find(agent_name(device)).and_then(|plugin| plugin.option(role));
    let host = plugin_option(OptionRole::Host);
    if let Some(name) = host
        && !given.contains(&name)
        && device.host_list.is_none()
        && device.host_map.is_none()
    {
        missing.push(name);
    }
    if missing.is_empty() {
        return None;
    }
    let reason =
        format!("{} lacks {}, so {} will fail.", resource.id, join_with_and(&missing), agent_name(device));
    let placeholder = |name| match name {
        _ if Some(name) == host => "NODE",
        _ if name == "ip" || Some(name) == plugin_option(OptionRole::Address) => "ADDRESS",
        _ => "VALUE",
    };
    let values = missing.iter().map(|name| ((*name).to_owned(), placeholder(*name).to_owned())).collect();
    let finding = CheckFinding::new(FindingKind::MissingOption, reason).devices([&resource.id]);
    Some(finding.fixed_by([ConfigChange::Options { device: resource.id.clone(), values }]))
}

/// Finds the values and actions that the metadata rules out.
fn invalid_values(resource: &FenceResource, device: &Device, metadata: &AgentMetadata) -> Vec<CheckFinding> {
    let id = &resource.id;
    let agent = agent_name(device);
    let mut found = Vec::new();
    // Pacemaker replaces these two values before the agent gets them.
    for (name, value) in
        device.parameters.iter().filter(|(_, value)| !["lrm://", "dynamic"].contains(&value.as_str()))
    {
        if let Some(expected) = metadata.expectation(name, value) {
            let reason = format!("The {name} of {id} must be {expected}, or else {agent} will fail.");
            found.push((reason, ConfigChange::option(id, name, "VALUE")));
        }
    }
    for action in FenceAction::CONFIGURABLE {
        let command = device.command(action);
        if command != action.name() && !metadata.has_action(command) {
            let reason = format!(
                "{id} replaces `{action}` with an action that {agent} does not have, so the call will fail. The agent's actions are {}.",
                join_with_and(metadata.actions.keys())
            );
            found.push((reason, default_command(resource, action)));
        }
    }
    let finding = |(reason, change)| {
        CheckFinding::new(FindingKind::InvalidValue, reason).devices([id]).fixed_by([change])
    };
    found.into_iter().map(finding).collect()
}

/// Returns the change after which the agent gets an action under its own name.
pub(super) fn default_command(resource: &FenceResource, action: FenceAction) -> ConfigChange {
    let names =
        [format!("pcmk_{action}_action")].into_iter().chain(action.is_fencing().then(|| "action".to_owned()));
    let given = names.filter(|name| resource.options.names().any(|option| option == name));
    ConfigChange::Options {
        device: resource.id.clone(),
        values: given.map(|name| (name, String::new())).collect(),
    }
}

/// Finds settings that make an agent do something other than fencing, and a `domain` that conflicts with the
/// plug.
pub(super) fn wrong_orders(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for plan in context.plans {
        for call in plan.best.calls.iter().chain(&plan.worst.calls).filter(|call| call.action.is_fencing()) {
            let Some(candidate) = plan.candidate(&call.device) else { continue };
            let id = candidate.id();
            let device = candidate.device;
            let action = call.action;
            let command = call.command.to_lowercase();
            // `on` is fine for a PDU that only restores the power after its level has cut all feeds.
            let is_fine = ["off", "reboot", "disable", "poweroff", "reset"].contains(&command.as_str())
                || candidate.hardware == HardwareKind::CrashWatcher
                || command == "on" && candidate.hardware == HardwareKind::Pdu && follows_power_cut(plan, id);
            if !is_fine && HARMLESS_ACTIONS.contains(&command.as_str()) {
                let reason = format!(
                    "{id} runs the action `{command}` in place of `{action}`, so it reports success while the node keeps running."
                );
                let change = default_command(candidate.resource, action);
                findings.push(
                    CheckFinding::new(FindingKind::LyingOption, reason).devices([id]).fixed_by([change]),
                );
            } else if !is_fine
                && candidate.options.metadata.is_some_and(|metadata| metadata.has_action(&command))
            {
                let reason = format!(
                    "{id} runs the action `{command}` in place of `{action}`. fencelab does not know whether that action stops a node."
                );
                findings.push(CheckFinding::new(FindingKind::NotEvaluated, reason).devices([id]));
            }
            let has_domain = ["fence_virt", "fence_xvm"].contains(&device.agent.as_str())
                && device.parameters.contains_key("domain");
            if has_domain && device.host_argument == HostArgument::Automatic {
                let reason = format!(
                    "{id} sets the option `domain`, and Pacemaker adds the plug. {} fails if it gets both.",
                    device.agent
                );
                let change = ConfigChange::option(id, "pcmk_host_argument", "none");
                findings.push(
                    CheckFinding::new(FindingKind::InvalidOption, reason).devices([id]).fixed_by([change]),
                );
            }
        }
    }
    findings
}

/// Finds routes whose agents all succeed without switching anything.
pub(super) fn idle_routes(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let finding_for_plan = |plan: &NodePlan<'_>| {
        let is_idle =
            |id: &str| plan.known(id).is_some_and(|device| device.hardware == HardwareKind::Nothing);
        let ids = plan.whole_routes().find(|ids| ids.iter().all(|id| is_idle(id)))?;
        let reason = format!(
            "The cluster can consider {} fenced after running only {}, whose agent switches nothing.",
            plan.name,
            join_with_and(ids)
        );
        let mut rest = context.ownership.own_routes(plan);
        rest.retain(|route| !route.iter().all(|device| is_idle(device.id())));
        let changes =
            if rest.is_empty() { add_route(context, plan, rest) } else { set_levels(context, plan, rest) };
        Some(
            CheckFinding::new(FindingKind::IdleAgent, reason)
                .nodes([plan.name])
                .devices(ids)
                .fixed_by(changes),
        )
    };
    context.plans.iter().filter_map(finding_for_plan).collect()
}

/// Finds devices whose agents may wait longer than Pacemaker allows them.
pub(super) fn short_timeouts(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    for plan in context.plans {
        for call in plan.best.calls.iter().chain(&plan.worst.calls).filter(|call| call.action.is_fencing()) {
            let Some(candidate) = plan.candidate(&call.device) else { continue };
            let waits = candidate.options.waits();
            let id = candidate.id();
            let needed: u64 = waits.iter().map(|(_, time)| u64::from(*time)).sum();
            let limit = candidate.device.timeout(call.action).unwrap_or(context.simulation.timeout);
            if needed <= limit.into() {
                continue;
            }
            let reason = format!(
                "Pacemaker gives {id} {limit} s for {}, but its agent may need {needed} s: {}.",
                call.action,
                join_with_and(waits.iter().map(|(name, time)| format!("{name} {time} s")))
            );
            // A reboot also has to switch the power on again.
            let advised = format!("{}s", (2 * needed).next_multiple_of(10));
            let change = ConfigChange::option(id, &format!("pcmk_{}_timeout", call.action), advised);
            findings
                .push(CheckFinding::new(FindingKind::ShortTimeout, reason).devices([id]).fixed_by([change]));
        }
    }
    findings
}

/// Finds the devices that speak IPMI 1.5, which is the default of some agents.
pub(super) fn old_protocols(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let used = context.plans.iter().flat_map(NodePlan::used);
    let devices: BTreeMap<_, _> =
        used.filter_map(|candidate| Some((candidate.id(), missing_lanplus(candidate)?))).collect();
    if devices.is_empty() {
        return Vec::new();
    }
    let reason = format!(
        "lanplus is not set for {}, so the agent speaks IPMI 1.5. Most current BMCs accept only IPMI 2.0, and the agent then fails with \"Connection timed out\" or \"Unable to obtain correct plug status\".",
        join_with_and(devices.keys())
    );
    let changes = devices.iter().map(|(id, (name, value))| ConfigChange::option(id, name, value));
    vec![CheckFinding::new(FindingKind::OldProtocol, reason).devices(devices.keys()).fixed_by(changes)]
}

/// Returns the option and value that select IPMI 2.0, if a device is left at the default of IPMI 1.5.
fn missing_lanplus(candidate: &DeviceCandidate<'_>) -> Option<(&'static str, &'static str)> {
    let options = candidate.options;
    if agent_name(candidate.device) == "external/ipmi" {
        return options.explicit("interface").is_none().then_some(("interface", "lanplus"));
    }
    let is_off_by_default =
        options.takes("lanplus") && options.explicit("lanplus").is_none() && !options.is_set("lanplus");
    is_off_by_default.then_some(("lanplus", "1"))
}

/// Returns the changes that leave the first plug to the device, and put a copy for each further plug into the
/// same levels. There are none while one of the plugs may be another node's.
pub(super) fn one_device_for_each_plug(
    context: &RuleContext<'_>,
    plan: &NodePlan<'_>,
    candidate: &DeviceCandidate<'_>,
    plugs: &[&str],
) -> Vec<ConfigChange> {
    let id = candidate.id();
    if context.ownership.is_doubtful(id) {
        return Vec::new();
    }
    let device = candidate.device;
    // The device keeps the first plug, in its own option or in its host map.
    let fixed = ["plug", "port"].into_iter().find(|name| device.parameters.contains_key(*name));
    let entries =
        device.host_map.iter().flat_map(|map| map.entries()).filter(|(node, _)| context.setup.is_node(node));
    let entry = |(node, plug): &(String, String)| {
        map_entry(node, if node.eq_ignore_ascii_case(plan.name) { plugs[0] } else { plug })
    };
    let mut entries: Vec<_> = entries.map(entry).collect();
    entries.dedup();
    let mut changes = vec![match fixed {
        Some(name) => ConfigChange::option(id, name, plugs[0]),
        None => ConfigChange::option(id, "pcmk_host_map", entries.join(";")),
    }];
    // Each further plug gets a copy. Only the address is copied, because other values may be secret.
    let mut copies = Vec::new();
    for plug in &plugs[1..] {
        let names = device.parameters.keys().filter(|name| Some(name.as_str()) != fixed);
        let copied = names.map(|name| match candidate.address {
            Some(address) if ["ip", "ipaddr"].contains(&name.as_str()) => format!("{name}={address}"),
            _ => format!("{name}=VALUE"),
        });
        let options = copied.chain([format!("pcmk_host_map={}", map_entry(plan.name, plug))]).collect();
        let (copy, change) = create(context, &format!("{id}-{}-{plug}", plan.name), &device.agent, options);
        changes.push(change);
        copies.push(copy);
    }
    // The copies follow the device in each of its levels.
    let expanded = |mut route: Vec<OwnDevice>| {
        if let Some(at) = route.iter().position(|member| member.id() == id) {
            route.splice(at + 1..at + 1, copies.iter().cloned());
        }
        route
    };
    let routes = context.ownership.own_routes(plan).into_iter().map(expanded).collect();
    [changes, set_levels(context, plan, routes)].concat()
}

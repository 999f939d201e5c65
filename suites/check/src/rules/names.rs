//! Rules that find names in devices and levels which are not nodes of the cluster.

use fencelab_base::spelling;
use fencelab_fenced::cib::FenceResource;
use fencelab_fenced::device::{DelayBase, Device};
use fencelab_fenced::topology::LevelTarget;

use super::RuleContext;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::plugins::OptionRole;
use crate::setup::{DeviceCandidate, DeviceReach, host_name, plugin_hosts};

/// Writes one entry of a host map.
pub(crate) fn map_entry(node: &str, value: &str) -> String {
    let escaped = |text: &str| -> String {
        text.chars().flat_map(|c| "\\:=; \t".contains(c).then_some('\\').into_iter().chain([c])).collect()
    };
    format!("{}:{}", escaped(node), escaped(value))
}

/// The node that a wrong name means.
#[derive(Clone, Copy)]
enum IntendedNode<'a> {
    /// The two names differ only in their case, or in a domain that one of them lacks.
    Certain(&'a str),
    /// The names are similar. A finding may say so, but a command must not rely on it.
    Guessed(&'a str),
}

impl<'a> IntendedNode<'a> {
    fn name(self) -> &'a str {
        let (Self::Certain(name) | Self::Guessed(name)) = self;
        name
    }
}

/// The way in which a wrong name resembles that of a node. The closest comes first.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum NameLikeness {
    SameShortName,
    Misspelt,
    /// The node uses the device, and both names have the same digits.
    SameDeviceAndDigits,
}

/// Returns the node among `plans` that a wrong name in a device or level probably means.
fn guess_intended_node<'a>(
    name: &str,
    device: Option<&str>,
    plans: impl Iterator<Item = &'a NodePlan<'a>>,
) -> Option<IntendedNode<'a>> {
    // A forgotten quote can put a password into the option. Its entry must not appear in the fix.
    if fencelab_cib::is_secret(name) {
        return None;
    }
    let short = |name: &str| name.split('.').next().unwrap_or_default().to_lowercase();
    let digits = |name: &str| short(name).replace(|c: char| !c.is_ascii_digit(), "");
    // The name may be that of a former node, whose plug must not be given to another. So a similar name is not enough.
    let rank = |plan: &NodePlan<'_>| {
        let is_misspelt =
            digits(name) == digits(plan.name) && spelling::distance(&short(name), &short(plan.name)) <= 1;
        let has_device = plan.routes.iter().flatten().any(|id| Some(id.as_str()) == device);
        if short(name) == short(plan.name) {
            Some(NameLikeness::SameShortName)
        } else if is_misspelt {
            Some(NameLikeness::Misspelt)
        } else if has_device && digits(name) == digits(plan.name) {
            Some(NameLikeness::SameDeviceAndDigits)
        } else {
            None
        }
    };
    let mut ranked: Vec<_> = plans.filter_map(|plan| Some((rank(plan)?, plan.name))).collect();
    ranked.sort_unstable();
    // `n1.a.example` and `n1.b.example` have the same short name, but may be two machines.
    let has_no_other_domain =
        |node: &str| name.eq_ignore_ascii_case(node) || !(name.contains('.') && node.contains('.'));
    let &(likeness, node) = ranked.first()?;
    let has_rival = ranked.get(1).is_some_and(|(next, _)| *next == likeness);
    if likeness == NameLikeness::SameShortName && !has_rival && has_no_other_domain(node) {
        Some(IntendedNode::Certain(node))
    } else {
        Some(IntendedNode::Guessed(node))
    }
}

/// Finds unknown names in host lists, host maps and delays.
pub(super) fn unknown_in_devices(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    if context.plans.is_empty() {
        return Vec::new();
    }
    let devices = context.setup.cib.devices.iter();
    let found = devices.flat_map(|resource| unknown_in_device(context, resource));
    found.map(|(finding, change)| finding.fixed_by([change])).collect()
}

/// Returns the change that corrects the first option of a device with unknown names.
pub(super) fn correction(context: &RuleContext<'_>, resource: &FenceResource) -> Option<ConfigChange> {
    unknown_in_device(context, resource).into_iter().next().map(|(_, change)| change)
}

fn unknown_in_device(
    context: &RuleContext<'_>,
    resource: &FenceResource,
) -> Vec<(CheckFinding, ConfigChange)> {
    let Ok(device) = &resource.device else { return Vec::new() };
    let mut found = Vec::new();
    for (option, entries) in options_with_names(device) {
        found.extend(unknown_in_option(context, resource, option, None, &entries));
    }
    // With a host map, a plugin lists plugs.
    if device.host_map.is_none()
        && let Some(hosts) = plugin_hosts(device)
    {
        let entries: Vec<HostEntry<'_>> =
            hosts.entries.iter().map(|(name, plug)| (*name, plug.map(str::to_owned))).collect();
        found.extend(unknown_in_option(context, resource, hosts.option, Some(hosts.role), &entries));
    }
    found
}

/// One entry of a host list or host map: a name, with its value if the option is a map.
type HostEntry<'a> = (&'a str, Option<String>);

fn options_with_names(device: &Device) -> [(&'static str, Vec<HostEntry<'_>>); 3] {
    let list = device.host_list.iter().flatten().map(|name| (name.as_str(), None));
    let map = device
        .host_map
        .iter()
        .flat_map(|map| map.entries())
        .map(|(name, plug)| (name.as_str(), Some(plug.clone())));
    let delays = match &device.delay_base {
        DelayBase::PerNode(delays) => &delays[..],
        DelayBase::Fixed(_) => &[],
    };
    let delays = delays.iter().map(|(name, delay)| (name.as_str(), Some(format!("{delay}s"))));
    [
        ("pcmk_host_list", list.collect()),
        ("pcmk_host_map", map.collect()),
        ("pcmk_delay_base", delays.collect()),
    ]
}

/// Returns the finding for the unknown names in one option, and the change that corrects them. `role` is
/// given for the option of a plugin.
fn unknown_in_option(
    context: &RuleContext<'_>,
    resource: &FenceResource,
    option: &str,
    role: Option<OptionRole>,
    entries: &[HostEntry<'_>],
) -> Option<(CheckFinding, ConfigChange)> {
    // `wrong` gets the unknown names, `meant` the nodes that they probably mean, and `corrected` the entries
    // of the fixed option. An unknown name that resembles no node is left out of the fix.
    let mut wrong = Vec::new();
    let mut meant = Vec::<&str>::new();
    let mut corrected = Vec::new();
    let mut follows_secret = false;
    let mut is_guessed = false;
    for (name, value) in entries {
        let mut value = value.as_deref();
        if context.setup.is_node(name) {
            corrected.push((*name, value));
            continue;
        }
        // A password may contain separators, so any later word may be a part of it.
        if follows_secret {
            continue;
        }
        follows_secret = name.split('=').any(fencelab_cib::is_secret);
        let shown = host_name(name);
        wrong.push(if shown == *name { shown.to_owned() } else { format!("{shown}…") });

        // Only a node that has no entry yet can be meant.
        let is_free = |plan: &&NodePlan<'_>| {
            !meant.contains(&plan.name)
                && entries.iter().all(|(name, _)| !name.eq_ignore_ascii_case(plan.name))
        };
        let intended = match value {
            // The entry is reversed, as in `1:node1`.
            Some(node) if context.setup.is_node(node) && name.parse::<u32>().is_ok() => {
                value = Some(*name);
                Some(IntendedNode::Certain(node))
            }
            _ => guess_intended_node(name, Some(&resource.id), context.plans.iter().filter(is_free)),
        };
        let Some(intended) = intended else { continue };
        // The fix keeps a plug only for a certain node, and only if no other entry has that plug. Otherwise
        // it has a placeholder for the plug, or for the node if the entry has no plug.
        let has_plug = value.is_some() && option != "pcmk_delay_base";
        let is_shared = entries.iter().any(|(other, plug)| other != name && plug.as_deref() == value);
        corrected.push(match intended {
            IntendedNode::Certain(node) if !(has_plug && is_shared) => (node, value),
            _ if has_plug => (intended.name(), Some("PLUG")),
            _ => ("NODE", value),
        });
        meant.push(intended.name());
        is_guessed |= matches!(intended, IntendedNode::Guessed(_));
    }
    if wrong.is_empty() {
        return None;
    }

    let is_map = entries.first().is_some_and(|(_, value)| value.is_some());
    if corrected.is_empty() && option != "pcmk_delay_base" {
        // Without the option, the device would accept any node.
        corrected.push(("NODE", is_map.then_some("PLUG")));
        is_guessed = true;
    }
    let mut names = entries.iter().filter(|_| is_guessed && option != "pcmk_delay_base");
    let machine = names.find_map(|(name, _)| doubtful_machine(context, resource, name));
    let written = corrected
        .iter()
        .map(|(name, value)| value.map_or((*name).to_owned(), |value| map_entry(name, value)));
    let value = match role {
        Some(role) => role.join(&corrected),
        None => Vec::from_iter(written).join(if is_map { ";" } else { "," }),
    };
    let which = if wrong.len() == 1 { "which is not a node" } else { "which are not nodes" };
    let hint =
        if meant.is_empty() { String::new() } else { format!(" Did you mean {}?", join_with_and(&meant)) };
    let doubt = machine.map(|(name, _)| format!(" Its {name} may belong to another machine too."));
    let doubt = doubt.unwrap_or_default();
    let reason = format!(
        "The {option} of {} has {}, {which} of the cluster.{hint}{doubt}",
        resource.id,
        join_with_and(wrong)
    );
    let finding = CheckFinding::new(FindingKind::UnknownNode, reason).nodes(meant).devices([&resource.id]);
    let values = [(option, value.as_str())].into_iter().chain(machine.or(copied_option(context, resource)));
    Some((finding, ConfigChange::options(&resource.id, values)))
}

/// Returns the option and its placeholder if a device switches only one machine, which it calls `name`. That may be
/// a former node, whose power must not count as that of another.
fn doubtful_machine(
    context: &RuleContext<'_>,
    resource: &FenceResource,
    name: &str,
) -> Option<(&'static str, &'static str)> {
    let own = context.setup.candidates(name).into_iter().find(|it| it.id() == resource.id)?;
    (own.reach == DeviceReach::Fixed && own.named_node.is_none()).then(|| machine_option(&own))
}

/// Returns the option that selects the one machine of a device, and its placeholder.
fn machine_option(device: &DeviceCandidate<'_>) -> (&'static str, &'static str) {
    device.plug_option().map_or((device.address_option(), "ADDRESS"), |name| (name, "PLUG"))
}

/// Returns the option and its placeholder if a device switches the same machine as another one. A correct
/// name alone would give its node that machine.
fn copied_option(
    context: &RuleContext<'_>,
    resource: &FenceResource,
) -> Option<(&'static str, &'static str)> {
    let device = resource.device.as_ref().ok()?;
    let mut others = context.plans.iter().flat_map(|plan| &plan.candidates);
    let twin = others.find(|other| {
        let is_same = |name| other.device.parameters.get(name) == device.parameters.get(name);
        other.reach == DeviceReach::Fixed
            && other.id() != resource.id
            && other.resource.agent == resource.agent
            && is_same(other.address_option())
            && other.plug_option().is_none_or(is_same)
    })?;
    Some(machine_option(twin))
}

/// Finds the levels that are never used, because of their target.
pub(super) fn unknown_in_levels(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    if context.plans.is_empty() {
        return Vec::new();
    }
    let topology = &context.setup.cib.topology;
    let mut findings = Vec::new();
    for level in topology.all() {
        let matching: Vec<_> =
            context.plans.iter().filter(|plan| topology.matches(&level.key.target, plan.name)).collect();
        // A level is fine if it matches a node. But one for a name is ignored if that node has other levels
        // under the exact spelling of its name.
        let is_name = matches!(level.key.target, LevelTarget::Name(_));
        if matching.iter().any(|plan| !is_name || plan.levels.contains(&level) || plan.levels.is_empty()) {
            continue;
        }
        let index = level.key.index;
        let mut meant = None;
        let target = match &level.key.target {
            LevelTarget::Name(name) => {
                let is_free =
                    |plan: &&NodePlan<'_>| plan.levels.iter().all(|existing| existing.key.index != index);
                meant = guess_intended_node(name, None, context.plans.iter().filter(is_free));
                name.clone()
            }
            LevelTarget::Pattern(pattern) => format!("regexp%{}", pattern.as_str()),
            LevelTarget::Attribute(name, value) => format!("attrib%{name}={value}"),
        };
        let cause = if matching.is_empty() {
            "no node of the cluster matches that target"
        } else {
            "Pacemaker prefers the levels that spell the node's name exactly"
        };
        let reason = format!("Level {index} for {target} is never used, because {cause}.");
        // The fix deletes the level, and adds it again under the right name if that is certain.
        let added = context.plans.iter().find_map(|plan| match meant {
            Some(IntendedNode::Certain(node)) if node == plan.name => {
                let devices = context.ownership.own_route(plan, &level.devices)?;
                Some(super::remedies::add_level(index, node, &devices))
            }
            _ => None,
        });
        let nodes = meant.map(IntendedNode::name);
        let finding =
            CheckFinding::new(FindingKind::UnknownNode, reason).nodes(nodes).devices(&level.devices);
        findings
            .push(finding.fixed_by([ConfigChange::DeleteLevel { index, target }].into_iter().chain(added)));
    }
    findings
}

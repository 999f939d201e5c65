//! Rules that find names in devices and levels which are not nodes of the cluster.

use fencelab_base::spelling::EditMetric;
use fencelab_fenced::cib::FenceResource;
use fencelab_fenced::device::{DelayBase, Device};
use fencelab_fenced::topology::LevelTarget;

use super::RuleContext;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::setup::host_name;

/// Writes one entry of a host map.
pub(super) fn map_entry(node: &str, value: &str) -> String {
    let escaped = |text: &str| -> String {
        text.chars().flat_map(|c| "\\:=; \t".contains(c).then_some('\\').into_iter().chain([c])).collect()
    };
    format!("{}:{}", escaped(node), escaped(value))
}

/// Returns the node among `plans` that a wrong name in a device or level probably means.
fn guess_intended_node<'a>(
    name: &str,
    device: Option<&str>,
    plans: impl Iterator<Item = &'a NodePlan<'a>>,
) -> Option<&'a str> {
    let short = |name: &str| name.split('.').next().unwrap_or_default().to_lowercase();
    let digits = |name: &str| short(name).replace(|c: char| !c.is_ascii_digit(), "");
    // The name may be that of a former node, whose plug must not be given to another. So a similar name is not enough.
    let rank = |plan: &NodePlan<'_>| {
        let is_misspelt = digits(name) == digits(plan.name)
            && EditMetric::DamerauLevenshtein.distance(&short(name), &short(plan.name)) <= 1;
        let has_device = plan.routes.iter().flatten().any(|id| Some(id.as_str()) == device);
        [short(name) == short(plan.name), is_misspelt, has_device && digits(name) == digits(plan.name)]
            .iter()
            .position(|it| *it)
    };
    let best = plans.filter_map(|plan| Some((rank(plan)?, plan.name))).min();
    // A forgotten quote can put a password into the option. Its entry must not appear in the fix.
    best.map(|(_, node)| node).filter(|_| !fencelab_cib::is_secret(name))
}

/// Finds unknown names in host lists, host maps and delays.
pub(super) fn unknown_in_devices(subject: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut findings = Vec::new();
    let devices = subject.setup.cib.devices.iter().filter_map(|it| Some((it, it.device.as_ref().ok()?)));
    for (resource, device) in devices.filter(|_| !subject.plans.is_empty()) {
        for (option, entries) in options_with_names(device) {
            findings.extend(unknown_in_option(subject, resource, option, &entries));
        }
    }
    findings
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

/// Returns the finding for the unknown names in one option, with a corrected value as its fix.
fn unknown_in_option(
    subject: &RuleContext<'_>,
    resource: &FenceResource,
    option: &str,
    entries: &[HostEntry<'_>],
) -> Option<CheckFinding> {
    let mut wrong = Vec::new();
    let mut meant = Vec::<&str>::new();
    let mut corrected = Vec::new();
    let mut follows_secret = false;
    for (name, value) in entries {
        let mut entry = (*name, value.as_deref());
        if !subject.setup.is_node(name) {
            // A password may contain separators, so any later word may be a part of it.
            if follows_secret {
                continue;
            }
            follows_secret = name.split('=').any(fencelab_cib::is_secret);
            let shown = host_name(name);
            wrong.push(if shown == *name { shown.to_owned() } else { format!("{shown}…") });
            let is_free = |plan: &&NodePlan<'_>| {
                !meant.contains(&plan.name)
                    && entries.iter().all(|(name, _)| !name.eq_ignore_ascii_case(plan.name))
            };
            let is_reversed = |value: &&str| subject.setup.is_node(value) && name.parse::<u32>().is_ok();
            entry = match (
                entry.1.filter(is_reversed),
                guess_intended_node(name, Some(&resource.id), subject.plans.iter().filter(is_free)),
            ) {
                (Some(node), _) => (node, Some(name)),
                (None, Some(node)) => (node, entry.1),
                (None, None) => continue,
            };
            meant.push(entry.0);
        }
        corrected.push(entry.1.map_or(entry.0.to_owned(), |value| map_entry(entry.0, value)));
    }
    let is_map = entries.first().filter(|_| !wrong.is_empty())?.1.is_some();
    let value = match (corrected.is_empty(), option) {
        // Without the option, the device would accept any node.
        (true, "pcmk_host_list") => "NODE".to_owned(),
        (true, "pcmk_host_map") => "NODE:PLUG".to_owned(),
        _ => corrected.join(if is_map { ";" } else { "," }),
    };
    let which = if wrong.len() == 1 { "which is no node" } else { "which are no nodes" };
    let hint = if meant.is_empty() {
        String::new()
    } else {
        format!(" It probably means {}.", join_with_and(&meant))
    };
    let reason = format!(
        "The {option} of {} has {}, {which} of the cluster.{hint}",
        resource.id,
        join_with_and(wrong)
    );
    let finding = CheckFinding::new(FindingKind::UnknownNode, reason).nodes(meant).devices([&resource.id]);
    Some(finding.fixed_by([ConfigChange::option(&resource.id, option, value)]))
}

/// Finds the levels that are never used, because of their target.
pub(super) fn unknown_in_levels(subject: &RuleContext<'_>) -> Vec<CheckFinding> {
    let topology = &subject.setup.cib.topology;
    let mut findings = Vec::new();
    for level in topology.all().filter(|_| !subject.plans.is_empty()) {
        let matching: Vec<_> =
            subject.plans.iter().filter(|plan| topology.matches(&level.key.target, plan.name)).collect();
        let is_name = matches!(level.key.target, LevelTarget::Name(_));
        if matching.iter().any(|plan| !is_name || plan.levels.contains(&level) || plan.levels.is_empty()) {
            continue;
        }
        let index = level.key.index;
        let mut meant = None;
        let target = match &level.key.target {
            LevelTarget::Name(name) => {
                let is_free = |plan: &&NodePlan<'_>| plan.levels.iter().all(|own| own.key.index != index);
                meant = guess_intended_node(name, None, subject.plans.iter().filter(is_free));
                name.clone()
            }
            LevelTarget::Pattern(pattern) => format!("regexp%{}", pattern.as_str()),
            LevelTarget::Attribute(name, value) => format!("attrib%{name}={value}"),
        };
        let cause = if matching.is_empty() {
            "no node of the cluster fits that target"
        } else {
            "other levels have the exact spelling of the node"
        };
        let reason = format!("Level {index} for {target} is never used, because {cause}.");
        let added = meant.map(|node| ConfigChange::AddLevel {
            index,
            target: node.to_owned(),
            devices: level.devices.clone(),
        });
        let finding =
            CheckFinding::new(FindingKind::UnknownNode, reason).nodes(meant).devices(&level.devices);
        findings
            .push(finding.fixed_by([ConfigChange::DeleteLevel { index, target }].into_iter().chain(added)));
    }
    findings
}

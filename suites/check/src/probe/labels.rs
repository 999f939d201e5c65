//! Compares the labels that a device gives its plugs with the names of the nodes.

use regex::regex;

use super::listing::PlugLabel;
use super::{Probe, ProbeTarget};
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::log;
use crate::rules::{RuleContext, mentions};

/// The labels of one device, as seen from one target.
#[derive(Clone, Debug, Default)]
pub(super) struct DeviceLabels {
    /// The labels of the target's plugs.
    pub(super) own: Vec<PlugLabel>,
    /// The names and labels of all other plugs.
    pub(super) others: Vec<PlugLabel>,
}

/// Evidence that a target switches the wrong machine.
pub(super) struct Mislabelling<'a> {
    pub(super) finding: CheckFinding,
    /// The nodes whose plugs are in doubt, on any device.
    pub(super) nodes: Vec<&'a str>,
}

/// Returns a finding if a plug of the target has the name of another node, or if its node's name is on another plug.
pub(super) fn compare<'a>(
    probe: &Probe<'a>,
    target: &ProbeTarget<'a>,
    labels: &DeviceLabels,
    context: &RuleContext<'a>,
) -> Option<Mislabelling<'a>> {
    let (id, nodes) = (target.candidate.id(), join_with_and(&target.nodes));
    let noun = if target.candidate.plug.is_some() { "plug" } else { "system" };
    let quote = |it: &PlugLabel| [&it.plug, &it.label].map(|text| log::quote_agent(text, context.root));
    let mut doubted = target.nodes.clone();

    let reason = if let Some((crossed, other)) = named_after_other_node(target, &labels.own, context) {
        doubted.push(other);
        let [plug, label] = quote(crossed);
        format!(
            "{id} fences {nodes} through the {noun} {plug}, but the device calls that {noun} \"{label}\". \
             If that name is right, fencing {nodes} switches off {other}, and {nodes} keeps running."
        )
    } else {
        let [plug, label] = quote(unused_plug_of_node(probe, target, labels, context)?);
        format!(
            "{id} does not use the {noun} {plug} to fence {nodes}, although the device calls that {noun} \"{label}\". \
             If that name is right, fencing switches off another machine, and {nodes} keeps running."
        )
    };

    let remedy = format!(
        "Find out which machine is on this {noun}, and correct either the cluster's configuration or the name on the device."
    );
    let finding = CheckFinding::new(FindingKind::CrossedNames, reason).remedy(remedy);
    Some(Mislabelling { finding: finding.nodes(&target.nodes).devices([id]), nodes: doubted })
}

/// Returns a label that names another node and no node of the target, with that other node.
fn named_after_other_node<'l, 'a>(
    target: &ProbeTarget<'_>,
    labels: &'l [PlugLabel],
    context: &RuleContext<'a>,
) -> Option<(&'l PlugLabel, &'a str)> {
    labels.iter().find_map(|label| {
        let named = named_nodes(&label.label, context);
        let names_own_node = named.iter().any(|name| target.nodes.contains(name));
        named.first().filter(|_| !names_own_node).map(|other| (label, *other))
    })
}

/// Returns a plug that has the name of the target's node although no device fences the node through it.
///
/// If the target's own plug has that name too, the other plug may be a spare machine or the node's BMC.
fn unused_plug_of_node<'l>(
    probe: &Probe<'_>,
    target: &ProbeTarget<'_>,
    labels: &'l DeviceLabels,
    context: &RuleContext<'_>,
) -> Option<&'l PlugLabel> {
    let [node] = target.nodes[..] else { return None };
    let own_plugs = target.candidate.plugs();
    let mut own_names = labels.own.iter().map(|it| it.label.as_str()).chain(own_plugs);
    if own_names.any(|name| named_nodes(name, context).contains(&node)) {
        return None;
    }

    let is_used = |plug: &str| {
        let mut targets = probe.results.iter().map(|(other, _)| other);
        targets.any(|other| {
            other.nodes.contains(&node)
                && other.candidate.address == target.candidate.address
                && other.candidate.plugs().contains(&plug)
        })
    };
    labels.others.iter().find(|it| named_nodes(&it.label, context) == [node] && !is_used(&it.plug))
}

/// Returns the nodes whose names occur in a label.
fn named_nodes<'a>(label: &str, context: &RuleContext<'a>) -> Vec<&'a str> {
    // A capital letter can begin a word, as in `birchPS1`.
    let spaced = regex!(r"([a-z0-9])([A-Z])").replace_all(label, "$1 $2");
    let parts = Vec::from_iter(label.split('.').chain(spaced.split('.')));
    let names = context.plans.iter().map(|plan| plan.name);
    let named = Vec::from_iter(names.filter(|name| parts.iter().any(|part| context.names.is_in(part, name))));

    // The label `db-2` names the node `db-2`, and not also the node `db`.
    let contains = |long: &str, short: &str| mentions(context.names.core(long), context.names.core(short));
    let is_part_of_another =
        |name: &str| named.iter().any(|long| contains(long, name) && !contains(name, long));
    named.iter().copied().filter(|name| !is_part_of_another(name)).collect()
}

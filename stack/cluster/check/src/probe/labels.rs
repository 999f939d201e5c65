//! Compares the labels that a device gives its plugs with the names of the nodes.

use super::ProbeTarget;
use super::listing::PlugLabel;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::log;
use crate::rules::{RuleContext, mentions};

/// Returns a finding if a plug of the target is labelled with the name of another node.
pub(super) fn crossed_names(
    target: &ProbeTarget<'_>,
    labels: &[PlugLabel],
    context: &RuleContext<'_>,
) -> Option<CheckFinding> {
    let (crossed, other) =
        labels.iter().find_map(|it| Some((it, other_node(&it.label, target, context)?)))?;
    let [plug, label] = [&crossed.plug, &crossed.label].map(|text| log::quote_agent(text, context.root));
    let (id, nodes) = (target.candidate.id(), join_with_and(&target.nodes));

    let noun = if target.candidate.plug.is_some() { "plug" } else { "system" };
    let reason = format!(
        "{id} fences {nodes} through the {noun} {plug}, but the device calls that {noun} \"{label}\". \
         If that name is right, fencing {nodes} switches off {other}, and {nodes} keeps running."
    );
    Some(CheckFinding::new(FindingKind::CrossedNames, reason).remedy(format!(
        "Find out which machine is on this {noun}, and correct either the cluster's configuration or the name on the device."
    )))
}

/// Returns the node that a label names, unless the label also names a node of the target.
fn other_node<'a>(label: &str, target: &ProbeTarget<'_>, context: &RuleContext<'a>) -> Option<&'a str> {
    let names = context.plans.iter().map(|plan| plan.name);
    let named = Vec::from_iter(names.filter(|name| label.split('.').any(|part| mentions(part, name))));

    // The label `db-2` names the node `db-2`, and not also the node `db`.
    let is_part_of_another =
        |name: &str| named.iter().any(|long| mentions(long, name) && !mentions(name, long));
    let whole = Vec::from_iter(named.iter().copied().filter(|name| !is_part_of_another(name)));
    whole.first().copied().filter(|_| !whole.iter().any(|name| target.nodes.contains(name)))
}

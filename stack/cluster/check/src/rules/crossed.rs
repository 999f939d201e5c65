//! The rule for plugs and addresses that seem to belong to another node.

use std::collections::BTreeMap;

use super::RuleContext;
use super::remedies::ask_for_plugs;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::setup::{DeviceCandidate, DeviceReach};

/// The use of a device for a node, with a plug or address that is named after another node.
struct CrossedUse<'a> {
    node: &'a str,
    /// The plug or address.
    word: &'a str,
    named_after: &'a str,
    candidate: &'a DeviceCandidate<'a>,
}

/// Finds the devices whose plug, or whose address if they have no plug, contains the name of another node and not that of their own.
/// A plug that is exactly such a name, or that both nodes use, is an error of `plugs`.
pub(super) fn crossed_names(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut crossed = BTreeMap::<&str, Vec<CrossedUse<'_>>>::new();
    for plan in context.plans {
        for candidate in plan
            .used()
            .filter(|candidate| candidate.named_node.is_none() && plan.known(candidate.id()).is_some())
        {
            let Some(word) = candidate.plug.or(candidate.address).filter(|word| !mentions(word, plan.name))
            else {
                continue;
            };
            let is_shared = |other: &NodePlan<'_>| {
                other.used().any(|theirs| theirs.plug.or(theirs.address) == Some(word))
            };
            if let Some(other) =
                context.plans.iter().find(|other| mentions(word, other.name) && !is_shared(other))
            {
                crossed.entry(candidate.id()).or_default().push(CrossedUse {
                    node: plan.name,
                    word,
                    named_after: other.name,
                    candidate,
                });
            }
        }
    }
    crossed.iter().filter_map(|(id, uses)| device_finding(context, id, uses)).collect()
}

/// Returns the finding for all crossed uses of one device.
fn device_finding(context: &RuleContext<'_>, id: &str, uses: &[CrossedUse<'_>]) -> Option<CheckFinding> {
    let candidate = uses.first()?.candidate;
    let nodes: Vec<&str> = uses.iter().map(|crossed| crossed.node).collect();
    let facts = uses.iter().map(|CrossedUse { node, word, named_after, .. }| {
        format!("{node} by {word}, which is named after {named_after}")
    });
    let reason = format!(
        "{id} fences {}. If these names are right, fencing switches off the wrong node, and the cluster considers the failed node fenced.",
        join_with_and(facts)
    );
    let change = match (candidate.reach, candidate.plug_option()) {
        (DeviceReach::Fixed, Some(name)) => ConfigChange::option(id, name, "PLUG"),
        (DeviceReach::Fixed, None) => ConfigChange::option(id, candidate.address_option(), "ADDRESS"),
        _ => ask_for_plugs(context, candidate, &nodes),
    };
    Some(CheckFinding::new(FindingKind::CrossedNames, reason).nodes(nodes).devices([id]).fixed_by([change]))
}

/// Returns whether a text has the name of a node as a word of its own. Domains are left out of both, since nodes share them.
pub(crate) fn mentions(text: &str, node: &str) -> bool {
    let [text, name] = [text, node].map(|host| host.split('.').next().unwrap_or_default().to_lowercase());
    let is_apart = |at: usize| {
        !text[..at].ends_with(char::is_alphanumeric)
            && !text[at + name.len()..].starts_with(char::is_alphanumeric)
    };
    // Numbers and single letters are common in any name.
    name.len() > 1
        && name.contains(char::is_alphabetic)
        && text.match_indices(&name).any(|(at, _)| is_apart(at))
}

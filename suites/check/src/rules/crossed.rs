//! The rule for plugs and addresses that seem to belong to another node.

use std::collections::{BTreeMap, BTreeSet};

use super::RuleContext;
use super::remedies::ask_for_plugs;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::fix::ConfigChange;
use crate::plan::NodePlan;
use crate::setup::{DeviceCandidate, DeviceReach};

const SEPARATORS: [char; 2] = ['-', '_'];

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
            let Some(word) =
                candidate.plug.or(candidate.address).filter(|word| !context.names.is_in(word, plan.name))
            else {
                continue;
            };
            let is_shared = |other: &NodePlan<'_>| {
                other.used().any(|theirs| theirs.plug.or(theirs.address) == Some(word))
            };
            if let Some(other) =
                context.plans.iter().find(|other| context.names.is_in(word, other.name) && !is_shared(other))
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

/// The names of the nodes, each with the part that tells it from the others. For example, the nodes `birch-hb` and
/// `cedar-hb` are named after their network, and a PDU calls them `birch` and `cedar`.
pub(crate) struct NodeNames<'a>(BTreeMap<&'a str, &'a str>);

impl<'a> NodeNames<'a> {
    pub(crate) fn new(names: impl Iterator<Item = &'a str> + Clone) -> Self {
        let mut counts = BTreeMap::<String, usize>::new();
        for name in names.clone() {
            for word in BTreeSet::from_iter(short_name(name).split(SEPARATORS).map(str::to_lowercase)) {
                *counts.entry(word).or_default() += 1;
            }
        }

        // A number that all nodes share still tells them from other machines, as in `db-1` and `web-1`.
        let total = names.clone().count();
        counts.retain(|word, count| total > 1 && *count == total && word.contains(char::is_alphabetic));
        let shared = BTreeSet::from_iter(counts.into_keys());
        Self(names.map(|name| (name, without_shared_words(short_name(name), &shared))).collect())
    }

    pub(crate) fn core<'s>(&'s self, node: &'s str) -> &'s str {
        self.0.get(node).copied().unwrap_or(node)
    }

    /// Returns whether a text names a node, with or without the words that all nodes share.
    pub(crate) fn is_in(&self, text: &str, node: &str) -> bool {
        mentions(text, self.core(node))
    }
}

fn short_name(host: &str) -> &str {
    host.split('.').next().unwrap_or_default()
}

/// Removes shared words from both ends of a name, as long as the rest is still a name. So `node-1-hb` becomes `node-1`.
fn without_shared_words<'a>(mut name: &'a str, shared: &BTreeSet<String>) -> &'a str {
    let may_drop = |word: &str, rest: &str| shared.contains(&word.to_lowercase()) && is_distinctive(rest);
    while let Some((rest, _)) = name.rsplit_once(SEPARATORS).filter(|(rest, last)| may_drop(last, rest)) {
        name = rest;
    }
    while let Some((_, rest)) = name.split_once(SEPARATORS).filter(|(first, rest)| may_drop(first, rest)) {
        name = rest;
    }
    name
}

/// Returns whether a word can identify a node. Numbers and single letters are common in any name.
fn is_distinctive(name: &str) -> bool {
    name.len() > 1 && name.contains(char::is_alphabetic)
}

/// Returns whether a text has the name of a node as a word of its own. Domains are left out of both, since nodes share them.
pub(crate) fn mentions(text: &str, node: &str) -> bool {
    let [text, name] = [text, node].map(|host| short_name(host).to_lowercase());
    let is_apart = |at: usize| {
        !text[..at].ends_with(char::is_alphanumeric)
            && !text[at + name.len()..].starts_with(char::is_alphanumeric)
    };
    is_distinctive(&name) && text.match_indices(&name).any(|(at, _)| is_apart(at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_words_that_all_nodes_share_are_ignored() {
        for (names, cores) in [
            (["birch-hb", "cedar-HB.example.org"], ["birch", "cedar"]),
            (["priv_birch", "priv_cedar"], ["birch", "cedar"]),
            (["prod-db-01-hb", "prod-db-02-hb"], ["db-01", "db-02"]),
            (["node-a", "node-b"], ["node-a", "node-b"]),
            (["db-1", "web-1"], ["db-1", "web-1"]),
            (["birch-hb", "cedar"], ["birch-hb", "cedar"]),
        ] {
            let known = NodeNames::new(names.into_iter());
            assert_eq!(names.map(|name| known.core(name)), cores);
        }
    }
}

//! Asks the model of votequorum whether the other nodes keep quorum when one node is lost.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_cib::Element;
use fencelab_quorum::cluster::QuorumCluster;
use fencelab_quorum::rules::QuorumRules;

use super::RuleContext;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::setup::ClusterSetup;

/// Returns for each member whether the others still have quorum after its loss.
pub(crate) fn after_each_loss<'a>(
    rules: &QuorumRules,
    root: &Element,
    setup: &'a ClusterSetup,
) -> BTreeMap<&'a str, bool> {
    let ids = node_ids(rules, root, setup);
    if ids.len() < 2 {
        return BTreeMap::new();
    }

    let all = BTreeSet::from_iter(ids.values().copied());
    let mut healthy = QuorumCluster::all_down(rules);
    form_with_device(&mut healthy, &all, rules);
    // The model's work grows with the square of the cluster, so equal nodes share one answer.
    let mut answers = BTreeMap::new();
    let mut result = BTreeMap::new();
    for (name, id) in ids {
        let likeness = (rules.votes.get(&id), rules.has_tie_breaker().then_some(id));
        let keeps_quorum = answers.entry(likeness).or_insert_with(|| {
            let (mut cluster, survivors) = (healthy.clone(), &all - &[id].into());
            form_with_device(&mut cluster, &survivors, rules);
            survivors.iter().all(|survivor| cluster.voters[survivor].decision().is_quorate())
        });
        result.insert(name, *keeps_quorum);
    }
    result
}

/// Forms a ring. A quorum device votes for it, because no other ring competes for that vote.
fn form_with_device(cluster: &mut QuorumCluster<'_>, ring: &BTreeSet<u32>, rules: &QuorumRules) {
    cluster.form(ring);
    ring.iter().for_each(|id| cluster.vote(*id, rules.device_votes > 0));
}

/// Returns corosync's id of each member that it knows. Without names in corosync.conf, the ids are given out in turn.
fn node_ids<'a>(rules: &QuorumRules, root: &Element, setup: &'a ClusterSetup) -> BTreeMap<&'a str, u32> {
    if rules.names.is_empty() {
        return setup.members().zip(rules.votes.keys().copied()).collect();
    }

    let listed = Vec::from_iter(root.all("nodes").into_iter().flat_map(|nodes| nodes.named("node")));
    let mut ids = BTreeMap::new();
    for member in setup.members() {
        let by_name = rules.names.iter().find(|(name, _)| name.eq_ignore_ascii_case(member));
        let in_cib = listed.iter().find(|node| node.get("uname") == member).map(|node| node.number("id"));
        let id = by_name.map(|(_, id)| *id).or(in_cib).filter(|id| rules.votes.contains_key(id));
        ids.extend(id.map(|id| (member, id)));
    }
    ids
}

/// Finds the nodes whose loss leaves the others without quorum.
pub(super) fn lost_quorum(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let Some(rules) = context.quorum else { return Vec::new() };
    let vital =
        Vec::from_iter(context.keeps_quorum.iter().filter(|(_, keeps)| !**keeps).map(|(name, _)| *name));
    if vital.is_empty() || context.setup.cib.options.no_quorum_policy() == Ok("ignore") {
        return Vec::new();
    }

    let is_any = vital.len() == context.keeps_quorum.len();
    let lost = if is_any { "any one node".to_owned() } else { vital.join(" or ") };
    let reason = format!(
        "If {lost} fails, the rest of the cluster has no quorum, so it fences nothing and recovers no service."
    );

    let stated = context.corosync.and_then(|file| file.number("quorum.expected_votes").ok()?).map(u64::from);
    let running = if rules.names.is_empty() { context.keeps_quorum.len() } else { rules.votes.len() };
    let real = rules.votes.values().take(running).sum::<u64>() + rules.device_votes;
    let remedy = match stated {
        Some(stated) if stated > real => format!(
            "corosync.conf expects {stated} votes, but the cluster has only {real}. Set expected_votes to {real} on each node."
        ),
        _ if running == 2 && rules.has_tie_breaker() => {
            format!("Replace the tie breaker, which favours {}, with a quorum device.", join_with_and(&vital))
        }
        // Without disks, sbd resets a node that is alone, even with `two_node`.
        _ if running == 2
            && is_any
            && rules.device_votes == 0
            && !context.setup.cib.options.uses_watchdog =>
        {
            "Set two_node: 1 in corosync.conf, or add a quorum device.".to_owned()
        }
        _ if rules.device_votes > 0 => {
            "Correct the votes of the nodes and of the quorum device in corosync.conf.".to_owned()
        }
        _ => "Add a quorum device, or give no node half of the votes in corosync.conf.".to_owned(),
    };
    vec![CheckFinding::new(FindingKind::NoQuorum, reason).remedy(remedy).nodes(vital)]
}

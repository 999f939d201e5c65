//! Whether the plugs that are switched are exactly those of the node.

use std::collections::{BTreeMap, BTreeSet};

use super::Subject;
use super::coverage::sound_routes;
use super::names::map_entry;
use crate::agents::Hardware;
use crate::finding::{Finding, FindingKind, listed};
use crate::fix::Change;
use crate::plan::NodePlan;
use crate::setup::{Candidate, Claim};

pub(super) fn shared_plugs(subject: &Subject<'_>) -> Vec<Finding> {
    let mut users = BTreeMap::<_, Vec<(&str, &Candidate<'_>)>>::new();
    for plan in subject.plans {
        for candidate in plan.used().filter(|it| !it.runners.is_empty() || it.claim != Claim::Named) {
            for outlet in candidate.outlets() {
                users.entry(outlet).or_default().push((plan.name, candidate));
            }
        }
    }
    users.iter().filter_map(|((_, plug), users)| shared_plug(subject, *plug, users)).collect()
}

fn shared_plug(
    subject: &Subject<'_>,
    plug: Option<&str>,
    users: &[(&str, &Candidate<'_>)],
) -> Option<Finding> {
    let (nodes, devices): (BTreeSet<_>, BTreeSet<_>) =
        users.iter().map(|(node, it)| (*node, it.id())).unzip();
    let (node, last) = users.last().filter(|_| nodes.len() > 1)?;
    let (id, has_many) = (last.id(), users.iter().filter(|(_, it)| it.id() == last.id()).count() > 1);
    let place = last.address.map_or(id.to_owned(), str::to_owned);
    let what = plug.map_or(format!("the machine at {place}"), |plug| format!("plug {plug} of {place}"));
    let cause = if last.claim == Claim::Named {
        String::new()
    } else {
        format!(" {id} has no host list, so it is used for any node.")
    };
    let reason = format!(
        "{} are all fenced by switching {what}, through {}.{cause} The wrong node may be switched off while the failed one counts as fenced.",
        listed(&nodes),
        listed(&devices)
    );
    let reason = if nodes.len() == 2 { reason.replacen(" are all ", " are both ", 1) } else { reason };
    let given =
        |names: [&'static str; 2]| names.into_iter().find(|name| last.device.parameters.contains_key(*name));
    let change = match (&last.device.host_map, given(["plug", "port"]).filter(|_| plug.is_some())) {
        (Some(map), None) if plug.is_some() || last.options.is_set("port_as_ip") => {
            let entries = map.entries().iter().filter(|(name, _)| subject.setup.is_node(name));
            let entry = |(name, plug): &(String, String)| {
                map_entry(name, if name.eq_ignore_ascii_case(node) { "PLUG" } else { plug })
            };
            Change::option(id, "pcmk_host_map", entries.map(entry).collect::<Vec<_>>().join(";"))
        }
        // The fixed plug overrides the map.
        (Some(_), Some(name)) if has_many => Change::option(id, name, ""),
        _ if has_many || last.claim != Claim::Named => {
            let owner = nodes.iter().find(|node| id.contains(*node));
            Change::option(id, "pcmk_host_list", owner.unwrap_or(&"NODE"))
        }
        (_, Some(name)) => Change::option(id, name, "PLUG"),
        (_, None) => Change::option(id, given(["ip", "ipaddr"]).unwrap_or("ip"), "ADDRESS"),
    };
    Some(Finding::new(FindingKind::SharedPlug, reason).nodes(nodes).devices(devices).fixed_by([change]))
}

pub(super) fn split_feeds(subject: &Subject<'_>) -> Vec<Finding> {
    let of_plan = |plan| [Hardware::Pdu, Hardware::Fabric].map(|hardware| split_feed(plan, hardware));
    subject.plans.iter().flat_map(of_plan).flatten().collect()
}

fn split_feed(plan: &NodePlan<'_>, hardware: Hardware) -> Option<Finding> {
    let is_meant =
        |it: &&Candidate<'_>| it.claim == Claim::Named || plan.used().any(|used| used.id() == it.id());
    // One device for each outlet is enough, since a PDU may be configured once for each of its protocols.
    let (mut outlets, mut feeds) = (BTreeSet::new(), Vec::new());
    for candidate in plan.candidates.iter().filter(|it| it.hardware == hardware).filter(is_meant) {
        let count = outlets.len();
        outlets.extend(candidate.outlets());
        feeds.extend((outlets.len() > count).then(|| candidate.id().to_owned()));
    }
    let is_feed = |id: &String| plan.candidate(id).is_some_and(|it| it.hardware == hardware);
    let is_partial = |ids: &&Vec<String>| {
        let cut: BTreeSet<_> =
            ids.iter().filter_map(|id| plan.candidate(id)).flat_map(Candidate::outlets).collect();
        ids.iter().any(is_feed) && !cut.is_superset(&outlets)
    };
    let mut routes = sound_routes(plan);
    let partial = routes.iter().find(is_partial)?.clone();
    let place = routes.iter().position(|ids| ids.iter().any(is_feed))?;
    routes.retain(|ids| !ids.iter().any(is_feed));
    routes.insert(place, partial.iter().filter(|id| !is_feed(id)).chain(&feeds).cloned().collect());
    let (what, effect) =
        if hardware == Hardware::Pdu { ("power", "keeps running") } else { ("its paths", "can still write") };
    let reason = format!(
        "{} gets {what} through {}, which are not in one level. Pacemaker reports success after switching only {}, while the node {effect}.",
        plan.name,
        listed(&feeds),
        listed(partial.iter().filter(|id| is_feed(id)))
    );
    Some(
        Finding::new(FindingKind::SplitFeeds, reason)
            .nodes([plan.name])
            .devices(feeds)
            .fixed_by(plan.set_levels(routes)),
    )
}

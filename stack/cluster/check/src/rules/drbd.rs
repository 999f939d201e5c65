//! The rule that a file system on DRBD is mounted only where DRBD is promoted, and only after the promotion.

use std::collections::BTreeSet;

use fencelab_cib::Element;
use fencelab_fenced::PacemakerRelease;

use super::RuleContext;
use crate::finding::{CheckFinding, FindingKind};
use crate::fix::ConfigChange;

/// Primitives that depend on other primitives.
struct Dependency<'a> {
    on: Vec<Member<'a>>,
    dependents: Vec<Member<'a>>,
}

/// A primitive in a constraint.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
struct Member<'a> {
    id: &'a str,
    /// Whether the constraint is about its promotion, and not about its start.
    is_promoted: bool,
}

/// A DRBD resource that Pacemaker promotes.
struct Replica<'a> {
    clone: &'a str,
    name: Option<&'a str>,
    promotion: Member<'a>,
    /// What starts after the promotion.
    ordered: BTreeSet<Member<'a>>,
    /// What runs only on the promoted node.
    colocated: BTreeSet<Member<'a>>,
}

/// Finds the file systems on DRBD that lack the order or the colocation.
pub(super) fn unbound_mounts(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let root = context.root;
    // Without such a clone, DRBD promotes itself when it is mounted.
    let clones = Vec::from_iter(root.all("clone").into_iter().chain(root.all("master")).filter_map(drbd_of));
    if clones.is_empty() {
        return Vec::new();
    }

    let (orders, colocations) = (orders(root), colocations(root));
    let mut replicas = Vec::new();
    for (clone, drbd) in clones {
        let promotion = Member { id: drbd.get("id"), is_promoted: true };
        let (ordered, colocated) = (dependents(&orders, promotion), dependents(&colocations, promotion));
        replicas.push(Replica { clone, name: option(drbd, "drbd_resource"), promotion, ordered, colocated });
    }

    let mounts = root.all("primitive").into_iter().filter(|primitive| primitive.get("type") == "Filesystem");
    mounts.filter_map(|mount| finding_for(context, mount, &replicas, &orders)).collect()
}

fn finding_for(
    context: &RuleContext<'_>,
    mount: &Element,
    replicas: &[Replica<'_>],
    orders: &[Dependency<'_>],
) -> Option<CheckFinding> {
    let id = mount.get("id");
    let started = Member { id, is_promoted: false };
    let device = option(mount, "device")?.strip_prefix("/dev/drbd")?;

    // Only DRBD's own files say which resource has a numbered device. The constraints may show what is meant.
    let name = device.strip_prefix("/by-res/").and_then(|rest| rest.split('/').next());
    let mut possible = Vec::from_iter(replicas.iter().filter(|it| name.is_none() || it.name == name));
    let ties = |replica: &Replica<'_>| {
        usize::from(replica.ordered.contains(&started)) + usize::from(replica.colocated.contains(&started))
    };
    let most_ties = possible.iter().map(|replica| ties(replica)).max().filter(|count| *count < 2)?;
    possible.retain(|replica| ties(replica) == most_ties);

    let replica = possible[0];
    let (is_ordered, is_colocated) =
        (replica.ordered.contains(&started), replica.colocated.contains(&started));
    let (lack, effect) = match (is_ordered, is_colocated) {
        (true, _) => ("is not colocated with the promoted role of", "on a node where DRBD is secondary"),
        (_, true) => ("is not ordered after the promotion of", "before DRBD is primary"),
        _ => ("has neither an order nor a colocation with the promoted role of", "where DRBD is not primary"),
    };
    let clones = Vec::from_iter(possible.iter().map(|replica| replica.clone)).join(" or ");
    let reason = format!(
        "{id} mounts a DRBD device, but {lack} {clones}. Pacemaker can try the mount {effect}, and it then fails."
    );
    let finding = CheckFinding::new(FindingKind::UnboundMount, reason);

    let service = outermost(context.root, id).to_owned();
    let mut members = primitives(context.root, &service, false).into_iter();
    let is_reversed =
        members.any(|member| dependents(orders, member).iter().any(|it| it.id == replica.promotion.id));
    if possible.len() > 1 || is_reversed {
        return Some(finding);
    }

    let clone = replica.clone.to_owned();
    let is_old = context.setup.cib.options.version.release < PacemakerRelease(2, 1, 0);
    let has_old_schema =
        pattern!(r"^pacemaker-(?:[012]\.|3\.[0-6]$)").is_match(context.root.get("validate-with"));
    let role = if is_old || has_old_schema { "Master" } else { "Promoted" };
    let order = ConfigChange::OrderAfterPromotion { service: service.clone(), clone: clone.clone() };
    let colocation = ConfigChange::ColocateWithPromoted { service, clone, role };
    Some(
        finding.fixed_by(
            (!is_ordered).then_some(order).into_iter().chain((!is_colocated).then_some(colocation)),
        ),
    )
}

/// Returns the id of a promotable clone of DRBD, with its primitive.
fn drbd_of(clone: &Element) -> Option<(&str, &Element)> {
    let is_promotable = clone.name == "master"
        || value(clone, "meta_attributes", "promotable").is_some_and(fencelab_cib::is_true);
    let drbd = clone.all("primitive").into_iter().find(|primitive| primitive.get("type") == "drbd")?;
    is_promotable.then_some((clone.get("id"), drbd))
}

fn option<'a>(resource: &'a Element, name: &str) -> Option<&'a str> {
    value(resource, "instance_attributes", name)
}

fn value<'a>(resource: &'a Element, kind: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = resource.named(kind).flat_map(|set| set.named("nvpair"));
    pairs.find(|pair| pair.get("name") == name).map(|pair| pair.get("value"))
}

/// Returns the id of the group or clone that holds a primitive, or else its own.
fn outermost<'a>(root: &'a Element, id: &'a str) -> &'a str {
    let mut resources = root.all("resources").into_iter().flat_map(|section| &section.children);
    let holder = resources.find(|it| it.all("primitive").iter().any(|primitive| primitive.get("id") == id));
    holder.map_or(id, |holder| holder.get("id"))
}

/// Returns the primitives that the id in a constraint stands for.
fn primitives<'a>(root: &'a Element, id: &str, is_promoted: bool) -> Vec<Member<'a>> {
    let tags = root.all("tag").into_iter().filter(|tag| tag.get("id") == id);
    let ids = Vec::from_iter(tags.flat_map(|tag| tag.named("obj_ref")).map(|it| it.get("id")));
    let is_meant =
        |it: &&Element| it.get("id") == id || it.get("template") == id || ids.contains(&it.get("id"));

    let resources = ["primitive", "group", "clone", "master"].into_iter().flat_map(|kind| root.all(kind));
    let members = resources.filter(is_meant).flat_map(|resource| resource.all("primitive"));
    members.map(|primitive| Member { id: primitive.get("id"), is_promoted }).collect()
}

fn is_promotion(word: &str) -> bool {
    ["promote", "Promoted", "Master"].iter().any(|it| it.eq_ignore_ascii_case(word))
}

/// Returns the dependencies along a list, in which each part depends on the one before it.
fn chain<'a>(parts: &[Vec<Member<'a>>]) -> Vec<Dependency<'a>> {
    parts.windows(2).map(|pair| Dependency { on: pair[0].clone(), dependents: pair[1].clone() }).collect()
}

fn within_groups(root: &Element) -> Vec<Dependency<'_>> {
    let mut found = Vec::new();
    for group in root.all("group") {
        let members =
            group.named("primitive").map(|it| vec![Member { id: it.get("id"), is_promoted: false }]);
        found.extend(chain(&Vec::from_iter(members)));
    }
    found
}

/// Returns the sets of a constraint as a list of parts. Each member of a sequential set is a part of its own.
fn set_parts<'a>(root: &'a Element, constraint: &Element, state: &str) -> Vec<Vec<Member<'a>>> {
    let mut parts = Vec::new();
    for set in constraint.named("resource_set") {
        let members =
            set.named("resource_ref").map(|it| primitives(root, it.get("id"), is_promotion(set.get(state))));
        if set.attribute("sequential").is_none_or(fencelab_cib::is_true) {
            parts.extend(members);
        } else {
            parts.push(members.flatten().collect());
        }
    }
    parts
}

fn orders(root: &Element) -> Vec<Dependency<'_>> {
    let mut found = within_groups(root);
    for order in root.all("rsc_order").into_iter().filter(|order| order.get("kind") != "Serialize") {
        found.extend(chain(&set_parts(root, order, "action")));

        let first_action = order.attribute("first-action").unwrap_or("start");
        let then_action = order.attribute("then-action").unwrap_or(first_action);
        let is_upward = [first_action, then_action].iter().all(|it| ["start", "promote"].contains(it));
        if let Some((first, then)) =
            order.attribute("first").zip(order.attribute("then")).filter(|_| is_upward)
        {
            let on = primitives(root, first, is_promotion(first_action));
            found.push(Dependency { on, dependents: primitives(root, then, is_promotion(then_action)) });
        }
    }
    found
}

/// Returns the mandatory colocations in both directions, because either keeps two resources on one node.
fn colocations(root: &Element) -> Vec<Dependency<'_>> {
    let mut found = within_groups(root);
    for colocation in root.all("rsc_colocation") {
        if !pattern!(r"(?i)^\+?(?:inf|infinity|\d{7,})$").is_match(colocation.get("score")) {
            continue;
        }
        found.extend(chain(&set_parts(root, colocation, "role")));
        if let Some((service, with)) = colocation.attribute("rsc").zip(colocation.attribute("with-rsc")) {
            let on = primitives(root, with, is_promotion(colocation.get("with-rsc-role")));
            found.push(Dependency {
                on,
                dependents: primitives(root, service, is_promotion(colocation.get("rsc-role"))),
            });
        }
    }
    let reversed = found.iter().map(|it| Dependency { on: it.dependents.clone(), dependents: it.on.clone() });
    found.extend(Vec::from_iter(reversed));
    found
}

/// Returns all that depends on a primitive, also through others.
fn dependents<'a>(dependencies: &[Dependency<'a>], first: Member<'a>) -> BTreeSet<Member<'a>> {
    let mut found = BTreeSet::new();
    let mut pending = vec![first];
    while let Some(member) = pending.pop() {
        let direct = dependencies.iter().filter(|it| it.on.contains(&member)).flat_map(|it| &it.dependents);
        pending.extend(direct.filter(|dependent| found.insert(**dependent)));
    }
    found
}

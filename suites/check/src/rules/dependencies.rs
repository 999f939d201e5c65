//! Which resources start after which, and which run on one node, according to the groups and constraints.

use std::collections::BTreeSet;

use fencelab_cib::Element;
use regex::regex;

/// Primitives that depend on other primitives.
pub(super) struct Dependency<'a> {
    on: Vec<Member<'a>>,
    dependents: Vec<Member<'a>>,
}

/// A primitive in a constraint.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct Member<'a> {
    pub(super) id: &'a str,
    /// Whether the constraint is about its promotion, and not about its start.
    pub(super) is_promoted: bool,
}

/// Returns a value in a resource's sets of one kind, such as `meta_attributes`.
fn value<'a>(resource: &'a Element, kind: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = resource.named(kind).flat_map(|set| set.named("nvpair"));
    pairs.find(|pair| pair.get("name") == name).map(|pair| pair.get("value"))
}

pub(super) fn option<'a>(resource: &'a Element, name: &str) -> Option<&'a str> {
    value(resource, "instance_attributes", name)
}

pub(super) fn meta_attribute<'a>(resource: &'a Element, name: &str) -> Option<&'a str> {
    value(resource, "meta_attributes", name)
}

/// Returns the id of the group or clone that holds a primitive, or else its own.
pub(super) fn outermost<'a>(root: &'a Element, id: &'a str) -> &'a str {
    let mut resources = root.all("resources").into_iter().flat_map(|section| &section.children);
    let holder = resources.find(|it| it.all("primitive").iter().any(|primitive| primitive.get("id") == id));
    holder.map_or(id, |holder| holder.get("id"))
}

/// Returns the primitives that the id in a constraint stands for.
pub(super) fn primitives<'a>(root: &'a Element, id: &str, is_promoted: bool) -> Vec<Member<'a>> {
    let tags = root.all("tag").into_iter().filter(|tag| tag.get("id") == id);
    let ids = Vec::from_iter(tags.flat_map(|tag| tag.named("obj_ref")).map(|it| it.get("id")));
    let is_meant =
        |it: &&Element| it.get("id") == id || it.get("template") == id || ids.contains(&it.get("id"));

    let resources = ["primitive", "group", "clone", "master"].into_iter().flat_map(|kind| root.all(kind));
    let members = resources.filter(is_meant).flat_map(|resource| resource.all("primitive"));
    members.map(|primitive| Member { id: primitive.get("id"), is_promoted }).collect()
}

pub(super) fn is_promotion(word: &str) -> bool {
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

/// Returns the sets of a constraint as a list of parts, in which each depends on the one before it. Each member of a
/// sequential set is a part of its own.
fn set_parts<'a>(root: &'a Element, constraint: &Element, state: &str) -> Vec<Vec<Member<'a>>> {
    let mut parts = Vec::new();
    let mut sets = Vec::from_iter(constraint.named("resource_set"));
    // In a colocation, each set depends on the next one.
    if constraint.name == "rsc_colocation" {
        sets.reverse();
    }
    for set in sets {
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

pub(super) fn orders(root: &Element) -> Vec<Dependency<'_>> {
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

/// Returns the mandatory colocations.
pub(super) fn colocations(root: &Element) -> Vec<Dependency<'_>> {
    let mut found = within_groups(root);
    for colocation in root.all("rsc_colocation") {
        if !regex!(r"(?i)^\+?(?:inf|infinity|\d{7,})$").is_match(colocation.get("score")) {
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
    found
}

/// Returns all that cannot run apart from a primitive: what it follows, and what follows it or one of those.
///
/// Two resources that a third follows can run apart, because Pacemaker then only stops the third.
pub(super) fn companions<'a>(
    root: &'a Element,
    colocations: &[Dependency<'a>],
    first: Member<'a>,
) -> BTreeSet<Member<'a>> {
    let reversed =
        colocations.iter().map(|it| Dependency { on: it.dependents.clone(), dependents: it.on.clone() });
    let mut found = dependents(&Vec::from_iter(reversed), first);
    // Two resources can follow different instances of a clone.
    let clones = ["clone", "master"].into_iter().flat_map(|kind| root.all(kind));
    let cloned = Vec::from_iter(clones.flat_map(|it| it.all("primitive")).map(|it| it.get("id")));
    let leaders = found.iter().copied().filter(|it| it.is_promoted || !cloned.contains(&it.id));
    let followers = Vec::from_iter(leaders.chain([first]).flat_map(|it| dependents(colocations, it)));
    found.extend(followers);
    found
}

/// Returns all that depends on a primitive, also through others.
pub(super) fn dependents<'a>(dependencies: &[Dependency<'a>], first: Member<'a>) -> BTreeSet<Member<'a>> {
    let mut found = BTreeSet::new();
    let mut pending = vec![first];
    while let Some(member) = pending.pop() {
        let direct = dependencies.iter().filter(|it| it.on.contains(&member)).flat_map(|it| &it.dependents);
        pending.extend(direct.filter(|dependent| found.insert(**dependent)));
    }
    found
}

//! Builds a CIB from statements, and changes it as the commands of pcs and crmsh would.

use fencelab_cib::Element;

use crate::level_nodes::LevelNodes;

const RESOURCE_KINDS: [&str; 6] = ["primitive", "group", "clone", "master", "bundle", "template"];
const MAIN_PROPERTIES: &str = "cib-bootstrap-options";

/// Returns the first child of this name, which is added if there is none.
pub(super) fn child_mut<'a>(owner: &'a mut Element, name: &str) -> &'a mut Element {
    child_where(owner, |child| child.name == name, || Element::new(name))
}

/// Returns the first child that fits, which is added if there is none.
pub(super) fn child_where(
    owner: &mut Element,
    fits: impl Fn(&Element) -> bool,
    new: impl FnOnce() -> Element,
) -> &mut Element {
    let at = owner.children.iter().position(fits).unwrap_or_else(|| {
        owner.children.push(new());
        owner.children.len() - 1
    });
    &mut owner.children[at]
}

/// Returns an `nvpair`. Its value may be empty.
pub(super) fn nvpair(name: &str, value: &str) -> Element {
    let mut pair = Element::new("nvpair").with("name", name);
    pair.set("value", value);
    pair
}

/// Returns the names and values in the sets of one kind, such as `meta_attributes`.
pub(super) fn values<'a>(owner: &'a Element, kind: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    owner.named(kind).flat_map(|set| set.named("nvpair")).map(|pair| (pair.get("name"), pair.get("value")))
}

/// Sets a value in the sets of one kind. An empty value removes it.
pub(super) fn set_value(owner: &mut Element, kind: &str, name: &str, value: &str) {
    for set in owner.children.iter_mut().filter(|set| set.name == kind) {
        set.children.retain(|pair| pair.name != "nvpair" || pair.get("name") != name);
    }
    if !value.is_empty() {
        let is_plain = |set: &Element| set.name == kind && set.named("rule").next().is_none();
        child_where(owner, is_plain, || Element::new(kind)).children.push(nvpair(name, value));
    }
}

/// Sets a value in one set. An empty value removes it.
pub(super) fn set_pair(set: &mut Element, name: &str, value: &str) {
    set.children.retain(|pair| pair.get("name") != name);
    if !value.is_empty() {
        set.children.push(nvpair(name, value));
    }
}

/// Returns a primitive. `agent` is `CLASS:PROVIDER:TYPE`, `CLASS:TYPE` or `TYPE`.
pub(super) fn primitive(id: &str, agent: &str) -> Element {
    let parts: Vec<_> = agent.split(':').filter(|part| !part.is_empty()).collect();
    let (class, provider, kind) = match parts[..] {
        [class, provider, kind] => (class, provider, kind),
        [class, kind] => (class, "", kind),
        ["remote"] => ("ocf", "pacemaker", "remote"),
        _ if agent.starts_with("fence_") || agent.starts_with("external/") => ("stonith", "", agent),
        _ => ("ocf", "heartbeat", agent),
    };
    Element::new("primitive")
        .with("id", id)
        .with("class", class)
        .with("provider", provider)
        .with("type", kind)
}

/// Returns a location constraint with the id that pcs would give it.
pub(super) fn location(resource: &str, is_pattern: bool, node_and_score: Option<(&str, &str)>) -> Element {
    let (node, score) = node_and_score.unwrap_or_default();
    let parts: Vec<_> =
        ["location", resource, node, score].into_iter().filter(|part| !part.is_empty()).collect();
    Element::new("rsc_location")
        .with("id", parts.join("-").replace(|c: char| !c.is_alphanumeric() && !"-_.".contains(c), ""))
        .with(if is_pattern { "rsc-pattern" } else { "rsc" }, resource)
        .with("node", node)
        .with("score", score)
}

/// Returns whether two levels have the same target.
pub(super) fn has_same_target(left: &Element, right: &Element) -> bool {
    ["target", "target-pattern", "target-attribute", "target-value"]
        .iter()
        .all(|name| left.get(name) == right.get(name))
}

/// A CIB that statements are added to.
pub(super) struct CibDraft {
    root: Element,
    /// The indexes and devices of the levels that are for each node.
    common_levels: Vec<(String, String)>,
}

impl Default for CibDraft {
    fn default() -> Self {
        Self::from_document(Element::new("cib"))
    }
}

impl CibDraft {
    pub(super) fn from_document(root: Element) -> Self {
        Self { root, common_levels: Vec::new() }
    }

    pub(super) fn into_document(mut self) -> Element {
        child_mut(&mut self.root, "configuration");
        self.root
    }

    pub(super) fn is_empty(&self) -> bool {
        let mut sections = self.root.named("configuration").flat_map(|configuration| &configuration.children);
        sections.all(|section| section.children.is_empty()) && self.root.named("status").next().is_none()
    }

    /// Returns the elements of this name in the configuration.
    pub(super) fn all(&self, name: &str) -> Vec<&Element> {
        self.root.named("configuration").flat_map(|configuration| configuration.all(name)).collect()
    }

    fn entries(&self, section: &'static str) -> impl Iterator<Item = &Element> {
        self.root
            .named("configuration")
            .flat_map(move |configuration| configuration.named(section))
            .flat_map(|section| &section.children)
    }

    pub(super) fn section_mut(&mut self, name: &str) -> &mut Element {
        child_mut(child_mut(&mut self.root, "configuration"), name)
    }

    pub(super) fn status_mut(&mut self) -> &mut Element {
        child_mut(&mut self.root, "status")
    }

    /// Adds an element to a section, in place of one with its name and id.
    pub(super) fn put(&mut self, section: &str, element: Element) {
        let entries = &mut self.section_mut(section).children;
        entries.retain(|old| old.name != element.name || old.get("id") != element.get("id"));
        entries.push(element);
    }

    /// Returns the set of defaults with this id in `rsc_defaults` or `op_defaults`. It is added if it is new.
    pub(super) fn defaults_mut(&mut self, section: &str, id: &str) -> &mut Element {
        let new = || Element::new("meta_attributes").with("id", id);
        child_where(self.section_mut(section), |set| id.is_empty() || set.get("id") == id, new)
    }

    pub(super) fn property(&self, name: &str) -> Option<&str> {
        let mut pairs = self.entries("crm_config").flat_map(|set| set.named("nvpair"));
        pairs.find(|pair| pair.get("name") == name).map(|pair| pair.get("value"))
    }

    /// Sets a cluster property. An empty value removes it.
    pub(super) fn set_property(&mut self, name: &str, value: &str) {
        self.set_property_in(MAIN_PROPERTIES, name, value);
    }

    /// Sets a cluster property in the set with this id, or in the main set if the id is empty.
    pub(super) fn set_property_in(&mut self, id: &str, name: &str, value: &str) {
        let id = if id.is_empty() { MAIN_PROPERTIES } else { id };
        let new = || Element::new("cluster_property_set").with("id", id);
        let set = child_where(self.section_mut("crm_config"), |set| set.get("id") == id, new);
        set_pair(set, name, value);
    }

    /// Returns a node, which is added if it is new. Its name serves as its id until a number is known.
    pub(super) fn node_mut(&mut self, name: &str) -> &mut Element {
        let new = || Element::new("node").with("id", name).with("uname", name);
        child_where(self.section_mut("nodes"), |node| node.get("uname").eq_ignore_ascii_case(name), new)
    }

    pub(super) fn members(&self) -> impl Iterator<Item = &Element> {
        self.entries("nodes").filter(|node| node.get("type") != "remote")
    }

    /// Returns the names of the listed nodes, and of those that resources define.
    pub(super) fn node_names(&self) -> impl Iterator<Item = &str> {
        self.entries("nodes").map(|node| node.get("uname")).chain(self.remote_names())
    }

    fn remote_names(&self) -> impl Iterator<Item = &str> {
        self.all("primitive").into_iter().filter_map(|resource| {
            if resource.get("provider") == "pacemaker" && resource.get("type") == "remote" {
                return Some(resource.get("id"));
            }
            values(resource, "meta_attributes")
                .find(|(name, _)| *name == "remote-node")
                .map(|(_, guest)| guest)
        })
    }

    /// Marks the nodes that resources define. A list of node attributes does not tell them from the others.
    pub(super) fn mark_remote_nodes(&mut self) {
        let names: Vec<_> = self.remote_names().map(str::to_owned).collect();
        for node in &mut self.section_mut("nodes").children {
            if names.iter().any(|name| name == node.get("uname")) {
                node.set("type", "remote");
            }
        }
    }

    /// Returns whether a level or a rule depends on the attributes of nodes.
    pub(super) fn uses_node_attributes(&self) -> bool {
        self.all("fencing-level").iter().any(|level| level.attribute("target-attribute").is_some())
            || self.all("expression").iter().any(|expression| !expression.get("attribute").starts_with('#'))
    }

    pub(super) fn devices(&self) -> impl Iterator<Item = &Element> {
        self.all("primitive").into_iter().filter(|resource| self.is_device(resource))
    }

    /// Returns whether a resource, which need not have been added, is a fence device.
    pub(super) fn is_device(&self, resource: &Element) -> bool {
        let template = resource.attribute("template").and_then(|id| self.resource(id));
        template.unwrap_or(resource).get("class") == "stonith"
    }

    pub(super) fn resource(&self, id: &str) -> Option<&Element> {
        self.entries("resources").find_map(|top| Some(top.at(&position(top, id)?)))
    }

    pub(super) fn resource_mut(&mut self, id: &str) -> Option<&mut Element> {
        let resources = self.section_mut("resources");
        position(resources, id).map(|place| resources.at_mut(&place))
    }

    /// Adds a resource with its members, which are first removed from their old places.
    ///
    /// A known resource is replaced where it is, so it stays in its group or clone. Its outermost container
    /// then moves to the end, so that the order is that of the last listing.
    pub(super) fn put_resource(&mut self, resource: Element) {
        let id = resource.get("id");
        for member in RESOURCE_KINDS.iter().flat_map(|kind| resource.all(kind)) {
            if member.get("id") != id {
                self.take_resource(member.get("id"));
            }
        }
        let resources = self.section_mut("resources");
        match position(resources, id) {
            Some(place) if place.len() == 1 || resource.name == resources.at(&place).name => {
                *resources.at_mut(&place) = resource;
                resources.children[place[0]..].rotate_left(1);
            }
            _ => resources.children.push(resource),
        }
    }

    fn take_resource(&mut self, id: &str) -> Option<Element> {
        let resources = self.section_mut("resources");
        let mut place = position(resources, id)?;
        let at = place.pop()?;
        Some(resources.at_mut(&place).children.remove(at))
    }

    /// Moves resources into a group or clone, which is created at the place of the first. Unknown ones are skipped.
    pub(super) fn wrap(&mut self, kind: &str, id: &str, members: &[&str]) -> &mut Element {
        let allowed: &[&str] = if kind == "group" { &["primitive"] } else { &["primitive", "group"] };
        let first = members.first().and_then(|first| position(self.section_mut("resources"), first));
        let mut taken = Vec::new();
        for member in members {
            let may_join = *member != id
                && self.resource(member).is_some_and(|resource| allowed.contains(&resource.name.as_str()));
            if may_join && let Some(resource) = self.take_resource(member) {
                taken.push(resource);
            }
        }
        let resources = self.section_mut("resources");
        // An existing container is used if it is of the same kind.
        let place = position(resources, id).filter(|place| resources.at(place).name == kind);
        let place = place.unwrap_or_else(|| {
            let at = first.map_or(usize::MAX, |place| place[0]).min(resources.children.len());
            resources.children.insert(at, Element::new(kind).with("id", id));
            vec![at]
        });
        let container = resources.at_mut(&place);
        container.children.extend(taken);
        container
    }

    /// Removes the resource or constraint with this id. A resource takes its constraints and its place in levels
    /// with it.
    pub(super) fn remove(&mut self, id: &str) {
        self.take_resource(id);
        self.section_mut("constraints").children.retain(|constraint| {
            ["id", "rsc", "with-rsc", "first", "then"].iter().all(|name| constraint.get(name) != id)
        });
        self.section_mut("fencing-topology").children.retain_mut(|level| {
            let others: Vec<_> = level.get("devices").split(',').filter(|device| *device != id).collect();
            level.set("devices", others.join(","));
            !level.get("devices").is_empty()
        });
    }

    /// Adds a location constraint. It replaces an earlier one that says the same about the same resource and
    /// node, or that has the same id. A generated id replaces nothing, and gets a number if it is taken.
    pub(super) fn put_location(&mut self, mut new: Element) {
        let entries = &mut self.section_mut("constraints").children;
        let has_same =
            |old: &Element, names: &[&str]| names.iter().all(|name| old.get(name) == new.get(name));
        entries.retain(|old| {
            let is_repeated = has_same(old, &["rsc", "rsc-pattern", "node", "role", "score"])
                && old.children == new.children;
            let is_redefined = has_same(old, &["id"]) && !has_generated_id(&new);
            !is_repeated && !is_redefined
        });
        // pcs appends the first number that makes the id unique.
        let (wanted, mut number) = (new.get("id").to_owned(), 0);
        while entries.iter().any(|old| old.get("id") == new.get("id")) {
            number += 1;
            new.set("id", format!("{wanted}-{number}"));
        }
        entries.push(new);
    }

    /// Adds a level, in place of an earlier one with this target and index.
    pub(super) fn put_level(&mut self, target: &LevelNodes, index: &str, devices: &str) {
        match target {
            LevelNodes::All => self.common_levels.push((index.to_owned(), devices.to_owned())),
            _ => self.put_level_element(target.element().with("index", index).with("devices", devices)),
        }
    }

    pub(super) fn put_level_element(&mut self, mut new: Element) {
        let levels = &mut self.section_mut("fencing-topology").children;
        levels.retain(|old| !has_same_target(old, &new) || old.get("index") != new.get("index"));
        if new.attribute("id").is_none() {
            new.set("id", format!("level-{}", levels.len() + 1));
        }
        levels.push(new);
    }

    /// Gives each node the levels that were stated without a target.
    pub(super) fn expand_levels(&mut self) {
        const INDEXES_MAX: usize = 10;
        let names: Vec<_> = self.entries("nodes").map(|node| node.get("uname").to_owned()).collect();
        for (index, devices) in std::mem::take(&mut self.common_levels).into_iter().take(INDEXES_MAX) {
            for name in &names {
                self.put_level(&LevelNodes::Name(name.clone()), &index, &devices);
            }
        }
    }

    pub(super) fn clear_levels(&mut self) {
        self.common_levels.clear();
        self.section_mut("fencing-topology").children.clear();
    }
}

/// Returns whether a constraint has the id that [`location`] gives to one with a rule, which others may share.
fn has_generated_id(constraint: &Element) -> bool {
    let resource = constraint.attribute("rsc").unwrap_or(constraint.get("rsc-pattern"));
    location(resource, false, None).get("id") == constraint.get("id")
}

/// Returns the position of the resource with this id, at or below an element: the index of the child to
/// follow at each depth.
fn position(owner: &Element, id: &str) -> Option<Vec<usize>> {
    if RESOURCE_KINDS.contains(&owner.name.as_str()) && owner.get("id") == id {
        return Some(Vec::new());
    }
    let mut members =
        owner.children.iter().enumerate().filter(|(_, child)| RESOURCE_KINDS.contains(&child.name.as_str()));
    members.find_map(|(at, member)| Some([vec![at], position(member, id)?].concat()))
}

//! Replaces each service by a witness, and each fence device by one with harmless options.
//!
//! A new resource gets only what is listed here, so no script, path or password of the old one can reach a node.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_cib::{Element, is_true};

use crate::service::Service;

/// The provider and the type of the witness.
pub(super) const WITNESS: [&str; 2] = ["fencelab", "witness"];
const OPERATION_ATTRIBUTES: [&str; 7] =
    ["name", "interval", "timeout", "role", "on-fail", "enabled", "start-delay"];

/// The options of each fence device that stays, by its id.
pub(super) type DeviceOptions = BTreeMap<String, BTreeMap<String, String>>;

/// What a resource takes over from its group or clone.
#[derive(Clone)]
struct Inherited {
    /// The limits of its members. The id is not used.
    limits: Service,
    is_stopped: bool,
    is_unmanaged: bool,
}

impl Inherited {
    /// Returns what holds for a resource, whose own meta attributes count first.
    fn for_member(&self, resource: &Element) -> Self {
        let is_managed = meta(resource, "is-managed").map_or(!self.is_unmanaged, is_true);
        Self {
            limits: self.limits.clone(),
            is_stopped: target_role(resource).map_or(self.is_stopped, |role| role == "stopped"),
            is_unmanaged: !is_managed || meta(resource, "maintenance").is_some_and(is_true),
        }
    }
}

/// The resources of the drill's CIB, while they are converted.
pub(super) struct ResourceConverter<'a> {
    original: &'a Element,
    devices: &'a DeviceOptions,
    /// The services that should run.
    pub(super) services: Vec<Service>,
    /// The ids of all resources that stay.
    pub(super) ids: BTreeSet<String>,
    /// The resources that cannot be run, each with its kind.
    pub(super) left_out: Vec<String>,
    /// The services that the configuration keeps stopped.
    pub(super) stopped: Vec<String>,
    /// The services that Pacemaker neither starts nor recovers.
    pub(super) unmanaged: Vec<String>,
}

impl<'a> ResourceConverter<'a> {
    pub(super) fn new(original: &'a Element, devices: &'a DeviceOptions) -> Self {
        Self {
            original,
            devices,
            services: Vec::new(),
            ids: BTreeSet::new(),
            left_out: Vec::new(),
            stopped: Vec::new(),
            unmanaged: Vec::new(),
        }
    }

    pub(super) fn convert_all(&mut self, resources: &[Element]) -> Vec<Element> {
        let defaults = self.original.all("rsc_defaults");
        let plain = Inherited { limits: Service::single(""), is_stopped: false, is_unmanaged: false };
        let inherited = defaults.first().map_or(plain.clone(), |defaults| plain.for_member(defaults));
        resources.iter().filter_map(|resource| self.convert(resource, &inherited)).collect()
    }

    fn convert(&mut self, resource: &Element, outer: &Inherited) -> Option<Element> {
        let inherited = outer.for_member(resource);
        let converted = match resource.name.as_str() {
            "primitive" => self.convert_primitive(resource, &inherited)?,
            "template" => with_agent(skeleton(resource), resource),
            "group" => self.convert_members(resource, &inherited)?,
            "clone" | "master" => self.convert_clone(resource, inherited)?,
            "bundle" => {
                self.left_out.push(format!("the bundle {}", resource.get("id")));
                return None;
            }
            _ => return None,
        };
        self.ids.insert(resource.get("id").to_owned());
        Some(converted)
    }

    fn convert_members(&mut self, container: &Element, inherited: &Inherited) -> Option<Element> {
        let mut inherited = inherited.clone();
        let mut members = Vec::new();
        for member in &container.children {
            members.extend(self.convert(member, &inherited));
            // The members of a group start in their order.
            inherited.is_stopped |= member.name == "primitive" && inherited.for_member(member).is_stopped;
        }
        (!members.is_empty()).then(|| skeleton(container).with_children(members))
    }

    fn convert_clone(&mut self, clone: &Element, mut inherited: Inherited) -> Option<Element> {
        let number = |name| meta(clone, name).and_then(|value| value.parse::<usize>().ok());
        let is_promotable = clone.name == "master" || meta(clone, "promotable").is_some_and(is_true);
        let promoted_max = number("promoted-max").or(number("master-max")).unwrap_or(1);
        let is_kept_unpromoted = ["slave", "unpromoted"].map(Some).contains(&target_role(clone).as_deref());

        // The instances of a unique clone differ, so several may run on one node.
        inherited.limits.running_max =
            number("clone-max").filter(|_| !meta(clone, "globally-unique").is_some_and(is_true));
        inherited.limits.promoted_max = (is_promotable && !is_kept_unpromoted).then_some(promoted_max);
        let mut converted = self.convert_members(clone, &inherited)?;

        // Newer schemas have no element `master`.
        if clone.name == "master" {
            "clone".clone_into(&mut converted.name);
            converted.children.insert(0, pair_set("meta_attributes", [("promotable", "true")]));
        }
        Some(converted)
    }

    fn convert_primitive(&mut self, primitive: &Element, inherited: &Inherited) -> Option<Element> {
        let id = primitive.get("id");
        let templates = self.original.all("template");
        let agent = templates.into_iter().find(|template| template.get("id") == primitive.get("template"));
        let agent = agent.unwrap_or(primitive);

        let options = if agent.get("class") == "stonith" {
            self.devices.get(id)?.clone()
        } else if agent.get("provider") == "pacemaker" && agent.get("type") == "remote" {
            self.left_out.push(format!("the remote node {id}"));
            return None;
        } else if let Some(guest) = meta(primitive, "remote-node") {
            self.left_out.push(format!("the guest node {guest}"));
            return None;
        } else {
            match inherited {
                Inherited { is_stopped: true, .. } => self.stopped.push(id.to_owned()),
                Inherited { is_unmanaged: true, .. } => self.unmanaged.push(id.to_owned()),
                Inherited { limits, .. } => {
                    self.services.push(Service { id: id.to_owned(), ..limits.clone() })
                }
            }
            witness_options(primitive, agent.get("type"), inherited)
        };

        let options = pair_set(
            "instance_attributes",
            options.iter().map(|(name, value)| (name.as_str(), value.as_str())),
        );
        Some(with_agent(skeleton(primitive), primitive).with_children([options]))
    }
}

/// Returns a resource with only its id, its meta attributes, its operations and its utilization.
fn skeleton(resource: &Element) -> Element {
    let mut new = Element::new(&resource.name).with_attributes_from(resource, &["id", "template"]);
    let sets = resource
        .children
        .iter()
        .filter(|set| ["meta_attributes", "utilization"].contains(&set.name.as_str()));
    new.children.extend(sets.cloned());

    // Pacemaker refuses two operations with the same name and interval, and one without an interval.
    let mut seen = BTreeSet::new();
    let operations = resource.named("operations").flat_map(|operations| operations.named("op"));
    let operations = operations
        .map(|old| Element::new("op").with_attributes_from(old, &OPERATION_ATTRIBUTES))
        .map(|new| if new.get("interval").is_empty() { with_default_interval(new) } else { new })
        .filter(|new| seen.insert((new.get("name").to_owned(), new.get("interval").to_owned())));
    let operations = Element::new("operations").with_children(operations);
    if !operations.children.is_empty() {
        new.children.push(operations);
    }
    new
}

/// Adds the interval that pcs would.
fn with_default_interval(operation: Element) -> Element {
    let interval = if operation.get("name") == "monitor" { "60s" } else { "0s" };
    operation.with("interval", interval)
}

fn with_agent(new: Element, old: &Element) -> Element {
    match old.attribute("class") {
        None => new,
        Some("stonith") => new.with_attributes_from(old, &["class", "type"]),
        Some(_) => new.with("class", "ocf").with("provider", WITNESS[0]).with("type", WITNESS[1]),
    }
}

/// Returns the options of a witness. For an agent that watches the network, it sets the node attribute of a healthy one.
fn witness_options(primitive: &Element, agent: &str, inherited: &Inherited) -> BTreeMap<String, String> {
    let option = |name| value(primitive, "instance_attributes", name);
    let attribute = match agent {
        "ping" | "pingd" => {
            let multiplier: usize = option("multiplier").and_then(|text| text.parse().ok()).unwrap_or(1);
            let hosts = option("host_list").unwrap_or_default().split_whitespace().count();
            Some((option("name").unwrap_or("pingd").to_owned(), multiplier.saturating_mul(hosts)))
        }
        "ethmonitor" => {
            let usual = || format!("ethmonitor-{}", option("interface").unwrap_or_default());
            Some((option("name").map_or_else(usual, str::to_owned), 1))
        }
        _ => None,
    };

    let mut options = BTreeMap::new();
    if let Some((name, value)) = attribute {
        options.extend([("attribute".to_owned(), name), ("value".to_owned(), value.to_string())]);
    }
    if inherited.limits.promoted_max.is_some() {
        options.insert("promotable".to_owned(), "true".to_owned());
    }
    options
}

fn target_role(resource: &Element) -> Option<String> {
    meta(resource, "target-role").map(str::to_lowercase)
}

fn meta<'a>(resource: &'a Element, name: &str) -> Option<&'a str> {
    value(resource, "meta_attributes", name)
}

/// Returns a value in the sets of one kind.
pub(super) fn value<'a>(owner: &'a Element, kind: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = owner.named(kind).flat_map(|set| set.named("nvpair"));
    pairs.find(|pair| pair.get("name") == name).map(|pair| pair.get("value"))
}

fn pair_set<'a>(kind: &str, pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Element {
    let to_pair = |(name, value)| {
        let mut pair = Element::new("nvpair").with("name", name);
        pair.set("value", value);
        pair
    };
    Element::new(kind).with_children(pairs.into_iter().map(to_pair))
}

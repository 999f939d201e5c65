//! Replaces each service by a dummy, and each fence device by one with harmless options.
//!
//! A new resource gets only what is listed here, so no script, path or password of the old one can reach a node.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_cib::{Element, is_true};

use super::attributes;
use crate::service::{PROMOTION_SCORE, Service};

/// The provider and the type of the dummy service.
pub(super) const DUMMY: [&str; 2] = ["fencelab", "dummy"];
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
        let requires = meta(resource, "requires").map(str::to_owned).or_else(|| self.limits.requires.clone());
        let requires = requires.filter(|value| ["nothing", "quorum"].contains(&value.as_str()));
        Self {
            limits: Service { requires, ..self.limits.clone() },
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
    /// The bundles and guests, which cannot be booted. Only the scheduler answers for them.
    pub(super) simulated: Vec<Service>,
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
            simulated: Vec::new(),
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
            "clone" => self.convert_clone(resource, inherited)?,
            "bundle" => {
                self.add_bundle(resource, inherited);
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
        let is_promotable = meta(clone, "promotable").is_some_and(is_true);
        let promoted_max = number("promoted-max").or(number("master-max")).unwrap_or(1);
        let is_kept_unpromoted = ["slave", "unpromoted"].map(Some).contains(&target_role(clone).as_deref());

        // The instances of a unique clone differ, so several may run on one node.
        inherited.limits.is_unique = meta(clone, "globally-unique").is_some_and(is_true);
        inherited.limits.running_max = number("clone-max").filter(|_| !inherited.limits.is_unique);
        inherited.limits.promoted_max = (is_promotable && !is_kept_unpromoted).then_some(promoted_max);
        self.convert_members(clone, &inherited)
    }

    /// Adds the primitive of a bundle, or else its containers, to the services that are only simulated.
    fn add_bundle(&mut self, bundle: &Element, mut inherited: Inherited) {
        let counts =
            bundle.children.iter().filter_map(|it| it.attribute("promoted-max").or(it.attribute("masters")));
        inherited.limits.promoted_max =
            counts.filter_map(|count| count.parse().ok()).find(|count| *count > 0);

        let member = bundle.named("primitive").next().unwrap_or(bundle);
        let service = self.judged_service(member, member.get("type"), &inherited.for_member(member));
        self.simulated.extend(service);
    }

    /// Returns the service that a resource is, unless Pacemaker is not meant to keep it running.
    fn judged_service(&mut self, resource: &Element, agent: &str, inherited: &Inherited) -> Option<Service> {
        let id = resource.get("id").to_owned();
        match inherited {
            Inherited { is_stopped: true, .. } => self.stopped.push(id),
            Inherited { is_unmanaged: true, .. } => self.unmanaged.push(id),
            Inherited { limits, .. } => {
                return Some(Service {
                    id,
                    stop_on_fail: stop_on_fail(self.original, resource).map(str::to_owned),
                    attributes: attributes::of_service(self.original, resource, agent),
                    ..limits.clone()
                });
            }
        }
        None
    }

    fn convert_primitive(&mut self, primitive: &Element, inherited: &Inherited) -> Option<Element> {
        let id = primitive.get("id");
        let agent = agent_of(self.original, primitive);

        let options = if agent.get("class") == "stonith" {
            self.devices.get(id)?.clone()
        } else if is_remote_node(agent) {
            return None;
        } else {
            let service = self.judged_service(primitive, agent.get("type"), inherited);
            if meta(primitive, "remote-node").is_some() {
                self.simulated.extend(service);
                return None;
            }
            let options = service.as_ref().map_or_else(BTreeMap::new, dummy_options);
            self.services.extend(service);
            options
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
        .map(|old| {
            let new = Element::new("op").with_attributes_from(old, &OPERATION_ATTRIBUTES);
            new.with_children(old.named("meta_attributes").cloned())
        })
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
        Some(_) => new.with("class", "ocf").with("provider", DUMMY[0]).with("type", DUMMY[1]),
    }
}

/// Returns the element that names the agent of a primitive: its template, or the primitive itself.
pub(super) fn agent_of<'a>(given: &'a Element, primitive: &'a Element) -> &'a Element {
    let Some(id) = primitive.attribute("template") else { return primitive };
    given.all("template").into_iter().find(|template| template.get("id") == id).unwrap_or(primitive)
}

pub(super) fn is_remote_node(resource: &Element) -> bool {
    resource.get("provider") == "pacemaker" && resource.get("type") == "remote"
}

/// Returns the options of a dummy, which list the node attributes that it sets.
fn dummy_options(service: &Service) -> BTreeMap<String, String> {
    let list = |pairs: &BTreeMap<String, String>| {
        Vec::from_iter(pairs.iter().map(|(name, value)| format!("{name}={value}"))).join(" ")
    };
    let score = service.promoted_max.map(|_| format!("{}={PROMOTION_SCORE}", service.score_attribute()));
    let options = [
        ("when_started", list(&service.attributes.started)),
        ("when_promoted", list(&service.attributes.promoted)),
        ("when_stopped", list(&service.attributes.stopped)),
        ("score", score.unwrap_or_default()),
    ];
    options
        .into_iter()
        .filter(|(_, list)| !list.is_empty())
        .map(|(name, list)| (name.to_owned(), list))
        .collect()
}

/// Returns what Pacemaker does when the stop of a resource fails, unless it fences the node.
fn stop_on_fail<'a>(given: &'a Element, resource: &'a Element) -> Option<&'a str> {
    let operations = [resource, agent_of(given, resource)].into_iter().flat_map(|owner| owner.all("op"));
    let mut stops = operations.filter(|operation| operation.get("name") == "stop");
    let own = stops.find_map(|stop| stop.attribute("on-fail").or(meta(stop, "on-fail")));
    let default = given.all("op_defaults").into_iter().find_map(|defaults| meta(defaults, "on-fail"));
    own.or(default.filter(|policy| *policy == "block")).filter(|policy| *policy != "fence")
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

pub(super) fn pair_set<'a>(kind: &str, pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Element {
    let to_pair = |(name, value)| {
        let mut pair = Element::new("nvpair").with("name", name);
        pair.set("value", value);
        pair
    };
    Element::new(kind).with_children(pairs.into_iter().map(to_pair))
}

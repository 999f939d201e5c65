//! Writes the CIB of the nodes. It has the user's properties, nodes, constraints and levels.

use std::collections::BTreeSet;

use fencelab_check::ClusterWiring;
use fencelab_cib::Element;

use super::corosync::Member;
use super::old_properties::UpgradedProperties;
use super::resources::{DeviceOptions, ResourceConverter, pair_set, value};
use crate::cib_parts::{entries, is_plain};
use crate::difference::Difference;
use crate::service::Service;
use crate::wording::join_with_and;

/// The path of the alert that writes the journal.
pub(super) const ALERT: &str = "/run/drill/alert";
/// The service that a cluster without any gets.
const ADDED_SERVICE: &str = "drill-service";
/// The properties that Pacemaker sets by itself, and those of features that the drill leaves out.
pub(super) const DROPPED_PROPERTIES: [&str; 5] =
    ["cluster-infrastructure", "dc-version", "enable-acl", "have-watchdog", "last-lrm-refresh"];
const PLACEMENT_STRATEGY: &str = "placement-strategy";
/// The attributes by which a constraint names a resource.
pub(super) const REFERENCES: [&str; 4] = ["rsc", "with-rsc", "first", "then"];
/// The elements that have no id.
const WITHOUT_ID: &str = "acls alerts configuration constraints crm_config docker fencing-topology network nodes \
    op_defaults operations podman resources rkt rsc_defaults select select_attributes select_fencing select_nodes \
    storage tags";
/// The sections that concern fencing and services, in the order of the schema.
const SECTIONS: [&str; 7] =
    ["nodes", "resources", "constraints", "fencing-topology", "rsc_defaults", "op_defaults", "tags"];

/// The CIB of the nodes.
pub(super) struct DrillCib {
    pub(super) root: Element,
    pub(super) services: Vec<Service>,
    /// The services that cannot be booted.
    pub(super) simulated: Vec<Service>,
    pub(super) remarks: Vec<String>,
    /// What keeps the cluster from passing, although its configuration was kept.
    pub(super) differences: Vec<Difference>,
}

/// Returns the user's CIB in one form for all kinds of input. It has the properties that take effect, an id on each
/// element that needs one, and the status. It still has secrets.
pub(super) fn given_cib(wiring: &ClusterWiring) -> Element {
    let UpgradedProperties { mut properties, defaults, .. } = UpgradedProperties::new(&wiring.properties);
    // Pacemaker sets this when it finds sbd. Without it, the scheduler would start nothing that needs fencing.
    properties.extend(wiring.sbd.as_ref().map(|_| ("have-watchdog".to_owned(), "true".to_owned())));
    if unknown_capacities(wiring).is_some() {
        properties.remove(PLACEMENT_STRATEGY);
    }

    let mut sections = SECTIONS.map(|name| (name, entries(&wiring.cib, name)));
    for (section, members) in &mut sections {
        for (_, name, text) in defaults.iter().filter(|(own, ..)| own == section) {
            let existing = Element::new(section).with_children(members.clone());
            if value(&existing, "meta_attributes", name).is_none() {
                members.push(pair_set("meta_attributes", [(*name, text.as_str())]));
            }
        }
        // pcs and crmsh each print their own order. Without a status and capacities, it only decides which of several
        // equal nodes a service begins on, so one order gives all forms of a configuration the same table.
        let is_order_free = !uses_capacities(wiring) && wiring.cib.all("lrm_resource").is_empty();
        if is_order_free && ["resources", "constraints"].contains(section) {
            members.sort_by(|left, right| left.get("id").cmp(right.get("id")));
        }
    }

    let properties =
        pair_set("cluster_property_set", properties.iter().map(|(name, text)| (&**name, &**text)));
    let sections = [("crm_config", vec![properties])].into_iter().chain(sections);
    let mut configuration = configuration(sections);

    // Newer schemas have no element `master`.
    configuration.visit(&mut |element| {
        element.children.retain(|child| !child.is_comment());
        if element.name == "master" {
            "clone".clone_into(&mut element.name);
            element.children.insert(0, pair_set("meta_attributes", [("promotable", "true")]));
        }
    });
    add_ids(&mut configuration, "given");

    let status = wiring.cib.named("status").flat_map(|status| status.children.iter().cloned());
    Element::new("cib").with_children([configuration, Element::new("status").with_children(status)])
}

fn uses_capacities(wiring: &ClusterWiring) -> bool {
    wiring.properties.get(PLACEMENT_STRATEGY).is_some_and(|strategy| strategy != "default")
}

/// Returns the place of a utilization, if Pacemaker compares it with capacities that the input does not show.
pub(super) fn unknown_capacities(wiring: &ClusterWiring) -> Option<&str> {
    wiring.utilization_without_capacities.as_deref().filter(|_| uses_capacities(wiring))
}

impl DrillCib {
    pub(super) fn new(given: &Element, members: &[Member], devices: &DeviceOptions, schema: &str) -> Self {
        let mut cleaned = given.clone();
        cleaned.visit(&mut remove_unwanted);
        let original = &cleaned;

        let mut converter = ResourceConverter::new(original, devices);
        let mut resources = converter.convert_all(&entries(original, "resources"));
        let (mut remarks, differences) = describe_unjudged(&converter);
        if converter.services.is_empty() {
            let added = Element::new("primitive").with("id", ADDED_SERVICE).with("class", "ocf");
            resources.extend(converter.convert_all(&[added]));
            remarks.push(format!(
                "The cluster has no service that the drill can run, so the drill added {ADDED_SERVICE}."
            ));
        }
        let ResourceConverter { services, simulated, mut ids, .. } = converter;

        let tags =
            Vec::from_iter(entries(original, "tags").into_iter().filter_map(|tag| keep_known(tag, &ids)));
        ids.extend(tags.iter().map(|tag| tag.get("id").to_owned()));
        let (tickets, constraints): (Vec<_>, Vec<_>) = entries(original, "constraints")
            .into_iter()
            .partition(|constraint| constraint.name == "rsc_ticket");
        if !tickets.is_empty() {
            remarks.push("The drill assumes that a ticket is granted, unless the CIB's status section shows its state.".to_owned());
        }

        let sections = [
            ("crm_config", entries(original, "crm_config")),
            ("nodes", members.iter().map(|member| node(original, member)).collect()),
            ("resources", resources),
            (
                "constraints",
                constraints.into_iter().filter_map(|constraint| keep_known(constraint, &ids)).collect(),
            ),
            ("fencing-topology", entries(original, "fencing-topology")),
            ("rsc_defaults", entries(original, "rsc_defaults")),
            ("op_defaults", entries(original, "op_defaults")),
            ("tags", tags),
            ("alerts", vec![alert()]),
        ];
        Self { root: document(sections, schema), services, simulated, remarks, differences }
    }
}

/// Returns the remarks and the differences for the services that Pacemaker is not meant to keep running.
fn describe_unjudged(converter: &ResourceConverter<'_>) -> (Vec<String>, Vec<Difference>) {
    let (mut remarks, mut differences) = (Vec::new(), Vec::new());
    if !converter.unmanaged.is_empty() {
        let what = format!(
            "Pacemaker would not recover these unmanaged resources: {}.",
            join_with_and(&converter.unmanaged)
        );
        differences.push(Difference::in_input(what));
    }
    if !converter.stopped.is_empty() {
        let what = format!(
            "These services are disabled, so the drill does not judge them: {}.",
            join_with_and(&converter.stopped)
        );
        if converter.services.is_empty() && converter.simulated.is_empty() {
            differences.push(Difference::in_input(format!("No service is enabled. {what}")));
        } else {
            remarks.push(what);
        }
    }
    (remarks, differences)
}

fn node(original: &Element, member: &Member) -> Element {
    let old = entries(original, "nodes").into_iter().find(|node| node.get("uname") == member.name);
    let new = Element::new("node").with("id", &member.id).with("uname", &member.name);
    new.with_children(old.into_iter().flat_map(|old| old.children))
}

fn alert() -> Element {
    let select = Element::new("select").with_children(["select_fencing", "select_nodes"].map(Element::new));
    Element::new("alert").with("path", ALERT).with_children([select])
}

/// Removes the references to resources that are gone from a constraint or a tag. Returns it if it still says something.
fn keep_known(mut element: Element, ids: &BTreeSet<String>) -> Option<Element> {
    if REFERENCES.iter().filter_map(|name| element.attribute(name)).any(|id| !ids.contains(id)) {
        return None;
    }
    if ["resource_ref", "obj_ref"].contains(&element.name.as_str()) {
        return ids.contains(element.get("id")).then_some(element);
    }

    let has_references =
        |element: &Element| !element.all("resource_ref").is_empty() || !element.all("obj_ref").is_empty();
    let had_references = has_references(&element);
    let children = std::mem::take(&mut element.children).into_iter();
    element.children = children.filter_map(|child| keep_known(child, ids)).collect();
    (has_references(&element) || !had_references).then_some(element)
}

fn configuration<'a>(sections: impl IntoIterator<Item = (&'a str, Vec<Element>)>) -> Element {
    // The schema demands the first four sections, and refuses some others if they are empty.
    let sections =
        sections.into_iter().enumerate().filter(|(place, (_, entries))| *place < 4 || !entries.is_empty());
    let sections = sections.map(|(_, (name, entries))| Element::new(name).with_children(entries));
    Element::new("configuration").with_children(sections)
}

fn document(sections: [(&str, Vec<Element>); 9], schema: &str) -> Element {
    let mut configuration = configuration(sections);
    add_ids(&mut configuration, "drill");

    let root = Element::new("cib").with("validate-with", schema).with("admin_epoch", 0).with("epoch", 1);
    root.with("num_updates", 0).with_children([configuration, Element::new("status")])
}

/// Removes the free texts and the secrets from an element's attributes and children.
fn remove_unwanted(element: &mut Element) {
    element.attributes.retain(|(name, _)| name != "description");
    element.children.retain(|child| {
        let name = child.get("name");
        child.name != "nvpair" || is_plain(name, child.get("value")) && !DROPPED_PROPERTIES.contains(&name)
    });
}

/// Gives an id to each element that needs one and has none of its own. A CIB that was made from a text lacks most.
pub(super) fn add_ids(configuration: &mut Element, prefix: &str) {
    let mut seen = BTreeSet::new();
    configuration.visit(&mut |element| {
        let name = element.name.as_str();
        let refers =
            element.attribute("id-ref").is_some() || ["node", "obj_ref", "resource_ref"].contains(&name);
        if refers || WITHOUT_ID.split_whitespace().any(|other| other == name) {
            return;
        }
        if !fencelab_cib::is_name(element.get("id")) || seen.contains(element.get("id")) {
            element.set("id", format!("{prefix}-{}", seen.len()));
        }
        seen.insert(element.get("id").to_owned());
    });
}

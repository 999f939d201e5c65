//! Writes the CIB of the nodes. It has the user's properties, nodes, constraints and levels.

use std::collections::BTreeSet;

use fencelab_cib::{Element, is_secret};

use super::corosync::Member;
use super::resources::{DeviceOptions, ResourceConverter};
use crate::service::Service;
use crate::wording::join_with_and;

/// The path of the alert that writes the journal.
pub(super) const ALERT: &str = "/run/drill/alert";
/// The service that a cluster without any gets.
const ADDED_SERVICE: &str = "drill-service";
/// The properties that Pacemaker sets by itself, and those of features that the drill leaves out.
const DROPPED_PROPERTIES: [&str; 5] =
    ["cluster-infrastructure", "dc-version", "enable-acl", "have-watchdog", "last-lrm-refresh"];
/// The attributes by which a constraint names a resource.
const REFERENCES: [&str; 4] = ["rsc", "with-rsc", "first", "then"];
/// The elements that have no id.
const WITHOUT_ID: [&str; 13] = [
    "alerts",
    "configuration",
    "constraints",
    "crm_config",
    "fencing-topology",
    "nodes",
    "op_defaults",
    "resources",
    "rsc_defaults",
    "select",
    "select_fencing",
    "select_nodes",
    "tags",
];

/// The CIB of the nodes.
pub(super) struct DrillCib {
    pub(super) root: Element,
    pub(super) services: Vec<Service>,
    pub(super) remarks: Vec<String>,
    /// Sentences about what keeps the cluster from passing.
    pub(super) gaps: Vec<String>,
}

impl DrillCib {
    pub(super) fn new(original: &Element, members: &[Member], devices: &DeviceOptions, schema: &str) -> Self {
        let mut cleaned = original.clone();
        cleaned.visit(&mut remove_unwanted);
        let original = &cleaned;

        let mut remarks = Vec::new();
        let mut converter = ResourceConverter::new(original, devices);
        let mut resources = converter.convert_all(&entries(original, "resources"));
        if converter.services.is_empty() {
            let added = Element::new("primitive").with("id", ADDED_SERVICE).with("class", "ocf");
            resources.extend(converter.convert_all(&[added]));
            remarks.push(format!(
                "The cluster has no service that can be drilled, so {ADDED_SERVICE} was added."
            ));
        }
        let ResourceConverter { services, mut ids, left_out, stopped, unmanaged, .. } = converter;
        if !stopped.is_empty() {
            remarks.push(format!("Disabled, and so not judged: {}.", join_with_and(stopped)));
        }
        let unmanaged = Some(join_with_and(unmanaged)).filter(|ids| !ids.is_empty());
        let gaps = Vec::from_iter(
            unmanaged.map(|ids| format!("Pacemaker would not recover what is unmanaged: {ids}.")),
        );
        if !left_out.is_empty() {
            remarks.push(format!("Left out: {}.", join_with_and(left_out)));
        }

        let tags =
            Vec::from_iter(entries(original, "tags").into_iter().filter_map(|tag| keep_known(tag, &ids)));
        ids.extend(tags.iter().map(|tag| tag.get("id").to_owned()));
        let (tickets, constraints): (Vec<_>, Vec<_>) = entries(original, "constraints")
            .into_iter()
            .partition(|constraint| constraint.name == "rsc_ticket");
        if !tickets.is_empty() {
            remarks.push("All tickets count as granted.".to_owned());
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
        Self { root: document(sections, schema), services, remarks, gaps }
    }
}

/// Gives the properties that Pacemaker 3.0.2 has renamed their old names, which all versions know.
pub(super) fn use_old_property_names(cib: &mut Element) {
    const RENAMED: [&str; 4] = ["enabled", "action", "timeout", "max-attempts"];
    cib.visit(&mut |set| {
        for pair in set.children.iter_mut().filter(|_| set.name == "cluster_property_set") {
            match pair.get("name").strip_prefix("fencing-") {
                Some("reaction") => pair.set("name", "fence-reaction"),
                Some(rest) if RENAMED.contains(&rest) => pair.set("name", format!("stonith-{rest}")),
                _ => {}
            }
        }
    });
}

/// Returns the children of all sections of this name.
pub(super) fn entries(cib: &Element, section: &str) -> Vec<Element> {
    let sections = cib.named("configuration").flat_map(|configuration| configuration.named(section));
    sections.flat_map(|section| &section.children).filter(|entry| !entry.is_comment()).cloned().collect()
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

fn document(sections: [(&str, Vec<Element>); 9], schema: &str) -> Element {
    // The schema demands the first four sections, and refuses some others if they are empty.
    let sections =
        sections.into_iter().enumerate().filter(|(place, (_, entries))| *place < 4 || !entries.is_empty());
    let sections = sections.map(|(_, (name, entries))| Element::new(name).with_children(entries));
    let mut configuration = Element::new("configuration").with_children(sections);
    add_ids(&mut configuration);

    let root = Element::new("cib").with("validate-with", schema).with("admin_epoch", 0).with("epoch", 1);
    root.with("num_updates", 0).with_children([configuration, Element::new("status")])
}

/// Removes the free texts and the secrets from an element's attributes and children.
fn remove_unwanted(element: &mut Element) {
    element.attributes.retain(|(name, _)| name != "description");
    element.children.retain(|child| {
        let name = child.get("name");
        // Pacemaker's own options are words and numbers. Any other value may be a path, a URL or a login.
        let is_plain =
            !child.get("value").contains(['/', '@', '=']) && !["description", "comment"].contains(&name);
        !child.is_comment()
            && (child.name != "nvpair" || is_plain && !is_secret(name) && !DROPPED_PROPERTIES.contains(&name))
    });
}

/// Gives an id to each element that needs one and has none of its own. A CIB that was made from a text lacks most.
fn add_ids(configuration: &mut Element) {
    let mut seen = BTreeSet::new();
    configuration.visit(&mut |element| {
        let name = element.name.as_str();
        let refers =
            element.attribute("id-ref").is_some() || ["node", "obj_ref", "resource_ref"].contains(&name);
        if refers || WITHOUT_ID.contains(&name) || name == "operations" {
            return;
        }
        if !fencelab_cib::is_name(element.get("id")) || seen.contains(element.get("id")) {
            element.set("id", format!("drill-{}", seen.len()));
        }
        seen.insert(element.get("id").to_owned());
    });
}

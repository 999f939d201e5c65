//! Reads what pcs prints with `--output-format=json`.

use fencelab_cib::Element;
use regex::regex;
use serde_json::Value;

use crate::gaps::ConfigPart;
use crate::input::cib::{location, nvpair};
use crate::input::commands::CommandOutput;
use crate::input::draft::{InputDraft, Understood, UnreadSubject};
use crate::input::rule;
use crate::level_nodes::LevelNodes;

/// Reads an object. Returns `None` if it is not of pcs.
pub(in crate::input) fn read(
    draft: &mut InputDraft,
    text: &str,
    output: &CommandOutput,
) -> Option<Understood> {
    let pcs_key =
        regex!(r#""(?:primitives|nvsets|location_set|target_node|quorum_options|agent_name|nvpairs)"\s*:"#);
    if !pcs_key.is_match(text) {
        return None;
    }
    let Ok(root) = serde_json::from_str::<Value>(text) else { return Some(Err(UnreadSubject::Other)) };
    let parts: &[ConfigPart] = if root["primitives"].is_array() {
        read_resources(draft, &root);
        // Of the parts that `pcs stonith config` shows, its JSON has only the first: the devices.
        output.shows.get(..1).unwrap_or_default()
    } else if root["nvsets"].is_array() {
        sets(&root, "nvsets", "cluster_property_set").for_each(|set| draft.cib.put("crm_config", set));
        &[ConfigPart::Properties]
    } else if root["location"].is_array() {
        for location in list(&root["location"]).chain(list(&root["location_set"])) {
            draft.put_location(constraint(location));
        }
        let others = ["colocation", "colocation_set", "order", "order_set", "ticket", "ticket_set"];
        if others.iter().any(|kind| list(&root[kind]).next().is_some()) {
            draft.note_skipped_placement();
        }
        &[ConfigPart::Constraints]
    } else if root["target_node"].is_array() {
        read_levels(draft, &root);
        &[ConfigPart::Levels]
    } else if root["quorum_options"].is_object() {
        read_cluster(draft, &root);
        &[ConfigPart::Nodes]
    } else if root["meta_attributes"].is_array() && root["id"].is_null() {
        // The defaults of resources and those of operations look alike.
        let matters = regex!(r#""(?:target-role|priority|requires)""#).is_match(text);
        draft.note_skipped_placement();
        return Some(if matters { Err(UnreadSubject::Other) } else { Ok(()) });
    } else {
        return Some(Err(UnreadSubject::Other));
    };
    if !output.is_selective {
        draft.show(parts);
    }
    Some(Ok(()))
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Returns a string or a number as text. Anything else is empty.
fn text(value: &Value) -> String {
    value.as_str().map(str::to_owned).or(value.as_number().map(ToString::to_string)).unwrap_or_default()
}

/// Copies fields to attributes, whose names have `-` for `_`.
fn with_fields(element: Element, object: &Value, names: &[&str]) -> Element {
    names.iter().fold(element, |element, name| element.with(&name.replace('_', "-"), text(&object[name])))
}

fn sets<'a>(owner: &'a Value, key: &str, kind: &'a str) -> impl Iterator<Item = Element> + use<'a> {
    list(&owner[key]).map(move |set| {
        let pairs = list(&set["nvpairs"]).map(|pair| nvpair(&text(&pair["name"]), &text(&pair["value"])));
        let rule = set["rule"].is_object().then(|| read_rule(&set["rule"]));
        let element = with_fields(Element::new(kind), set, &["id"]);
        with_fields(element, &set["options"], &["score"]).with_children(rule).with_children(pairs)
    })
}

fn all_sets(owner: &Value) -> impl Iterator<Item = Element> {
    ["instance_attributes", "meta_attributes", "utilization"]
        .into_iter()
        .flat_map(|kind| sets(owner, kind, kind))
}

fn read_rule(value: &Value) -> Element {
    let rule = with_fields(rule::read(&[text(&value["as_string"])]), value, &["id"]);
    with_fields(rule, &value["options"], &["score", "score-attribute", "role"])
}

fn read_resources(draft: &mut InputDraft, root: &Value) {
    for resource in list(&root["primitives"]) {
        let agent = &resource["agent_name"];
        let operations = list(&resource["operations"]).map(|operation| {
            let fields = ["id", "name", "interval", "timeout", "on_fail", "role", "start_delay"];
            with_fields(Element::new("op"), operation, &fields).with_children(all_sets(operation))
        });
        let primitive = Element::new("primitive")
            .with("id", text(&resource["id"]))
            .with("class", text(&agent["standard"]));
        draft.put_resource(
            with_fields(primitive, agent, &["provider", "type"])
                .with_children(all_sets(resource))
                .with_children([Element::new("operations").with_children(operations)]),
        );
    }
    // The number of replicas of a bundle is not read.
    if list(&root["bundles"]).next().is_some() {
        draft.note_skipped_placement();
    }
    for (key, kind) in [("groups", "group"), ("clones", "clone"), ("bundles", "bundle")] {
        for container in list(&root[key]) {
            let members: Vec<_> =
                list(&container["member_ids"]).chain([&container["member_id"]]).map(text).collect();
            let members: Vec<_> = members.iter().map(String::as_str).collect();
            draft.cib.wrap(kind, &text(&container["id"]), &members).children.extend(all_sets(container));
        }
    }
}

fn constraint(value: &Value) -> Element {
    let attributes = &value["attributes"];
    let is_pattern = value["resource_pattern"].is_string();
    let resource = text(&value[if is_pattern { "resource_pattern" } else { "resource_id" }]);
    let element = location(&resource, is_pattern, None).with("id", text(&attributes["constraint_id"]));
    let resource_sets = list(&value["resource_sets"]).map(|set| {
        let members = list(&set["resources_ids"]).map(|id| Element::new("resource_ref").with("id", text(id)));
        with_fields(Element::new("resource_set"), set, &["role", "score"]).with_children(members)
    });
    let mut constraint = with_fields(
        with_fields(element, value, &["role"]),
        attributes,
        &["node", "score", "resource_discovery"],
    )
    .with_children(resource_sets)
    .with_children(list(&attributes["rules"]).map(read_rule));
    let lifetime = Element::new("lifetime").with_children(list(&attributes["lifetime"]).map(read_rule));
    if !lifetime.children.is_empty() {
        constraint.children.push(lifetime);
    }
    constraint
}

fn read_levels(draft: &mut InputDraft, root: &Value) {
    for level in ["target_node", "target_regex", "target_attribute"].iter().flat_map(|key| list(&root[key])) {
        let devices: Vec<_> = list(&level["devices"]).map(text).collect();
        let fields = ["id", "index", "target", "target_pattern", "target_attribute", "target_value"];
        draft.cib.put_level_element(
            with_fields(LevelNodes::All.element(), level, &fields).with("devices", devices.join(",")),
        );
    }
}

fn read_cluster(draft: &mut InputDraft, root: &Value) {
    draft.cib.set_property("cluster-name", &text(&root["cluster_name"]));
    for node in list(&root["nodes"]) {
        draft.cib.node_mut(&text(&node["name"])).set("id", text(&node["nodeid"]));
    }
    let pairs = |object: &Value| -> Vec<_> {
        object.as_object().into_iter().flatten().map(|(name, value)| (name.clone(), text(value))).collect()
    };
    let quorum = draft.corosync.quorum_mut();
    quorum.options.extend(pairs(&root["quorum_options"]));
    let device = &root["quorum_device"];
    quorum.device = device
        .is_object()
        .then(|| ["generic_options", "model_options"].iter().flat_map(|key| pairs(&device[key])).collect());
}

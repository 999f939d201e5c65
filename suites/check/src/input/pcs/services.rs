//! Applies the commands of pcs for operations, and for the constraints between services.

use fencelab_cib::Element;

use super::commands::add_options;
use crate::input::cib::set_value;
use crate::input::draft::InputDraft;
use crate::input::harmless;
use crate::input::relations::Relation;
use crate::input::words::pair;

/// Applies a call that has no bearing on fencing, as far as a drill needs it.
pub(super) fn apply_to_services(draft: &mut InputDraft, words: &[&str]) {
    match *words {
        ["constraint", "colocation", ref rest @ ..] => Relation::Colocation.read_pcs(draft, rest),
        ["constraint", "order", ref rest @ ..] => Relation::Order.read_pcs(draft, rest),
        [noun @ ("node" | "resource"), "utilization", id, ref values @ ..] if !values.is_empty() => {
            draft.pcs_nodes.has_capacities |= noun == "node";
            let owner =
                if noun == "node" { Some(draft.cib.node_mut(id)) } else { draft.cib.resource_mut(id) };
            if !owner.is_some_and(|owner| add_options(owner, values, "utilization")) {
                draft.note_skipped_placement();
            }
        }
        _ if harmless::affects_services("pcs", words) => draft.note_skipped_placement(),
        _ => {}
    }
}

/// Applies the words after `pcs resource op`.
pub(super) fn change_operations(draft: &mut InputDraft, words: &[&str]) {
    match *words {
        ["defaults", ref rest @ ..] if !rest.contains(&"rule") => {
            for (name, value) in rest.iter().filter_map(|word| pair(word)).filter(|(name, _)| *name != "id") {
                set_value(draft.cib.section_mut("op_defaults"), "meta_attributes", name, value);
            }
        }
        [verb, id, ref rest @ ..] => match (verb, draft.cib.resource_mut(id)) {
            ("add", Some(resource)) => {
                if !add_options(resource, rest, "operations") {
                    draft.note_skipped_placement();
                }
            }
            ("delete" | "remove", Some(resource)) => remove_operations(resource, rest),
            _ => draft.note_skipped_placement(),
        },
        _ => {}
    }
}

pub(super) fn remove_operations(resource: &mut Element, names: &[&str]) {
    for list in resource.children.iter_mut().filter(|child| child.name == "operations") {
        list.children.retain(|operation| !names.contains(&operation.get("name")));
    }
}

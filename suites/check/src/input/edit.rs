//! Applies the changes of a fix to a CIB, as their commands would.

use fencelab_cib::Element;

use super::cib::{CibDraft, has_same_target, location, primitive, set_value};
use crate::fix::ConfigChange;
use crate::level_nodes::LevelNodes;

/// Returns the CIB after these changes, or `None` if one of them names a resource that does not exist.
pub(crate) fn apply_changes(cib: Element, changes: &[ConfigChange]) -> Option<Element> {
    let mut draft = CibDraft::from_document(cib);
    changes.iter().try_for_each(|change| apply(&mut draft, change))?;
    Some(draft.into_document())
}

fn apply(draft: &mut CibDraft, change: &ConfigChange) -> Option<()> {
    match change {
        ConfigChange::Options { device, values } => {
            let resource = draft.resource_mut(device)?;
            values.iter().for_each(|(name, value)| set_value(resource, "instance_attributes", name, value));
        }
        ConfigChange::Meta { device, name, value } => {
            set_value(draft.resource_mut(device)?, "meta_attributes", name, value);
        }
        ConfigChange::Property { name, value } => draft.set_property(name, value),
        ConfigChange::CreateDevice { id, agent, options } => {
            let mut device = primitive(id, &format!("stonith:{agent}"));
            for (name, value) in options.iter().filter_map(|option| option.split_once('=')) {
                set_value(&mut device, "instance_attributes", name, value);
            }
            draft.put_resource(device);
        }
        ConfigChange::EnableDevice { device } => {
            set_value(draft.resource_mut(device)?, "meta_attributes", "target-role", "");
        }
        ConfigChange::AllowDevice { device, node } => {
            draft.put_location(location(device, false, Some((node, "0"))));
        }
        ConfigChange::DeleteConstraint { id } => {
            draft.section_mut("constraints").children.retain(|constraint| constraint.get("id") != id);
        }
        ConfigChange::AddLevel { index, target, devices } => {
            draft.put_level(&LevelNodes::Name(target.clone()), &index.to_string(), &devices.join(","));
        }
        ConfigChange::DeleteLevel { index, target } => {
            let target = LevelNodes::from_pcs(target).element();
            let levels = &mut draft.section_mut("fencing-topology").children;
            levels.retain(|level| !has_same_target(level, &target) || level.number::<u8>("index") != *index);
        }
        ConfigChange::Order { service, first, action } => {
            let order = Element::new("rsc_order").with("id", format!("{service}-after-{first}"));
            let order = order.with("first", first).with("first-action", action);
            draft.put("constraints", order.with("then", service).with("then-action", "start"));
        }
        ConfigChange::Colocate { service, with, role } => {
            let colocation = Element::new("rsc_colocation").with("id", format!("{service}-with-{with}"));
            let colocation = colocation.with("score", "INFINITY").with("rsc", service);
            draft.put("constraints", colocation.with("with-rsc", with).with("with-rsc-role", role));
        }
    }
    Some(())
}

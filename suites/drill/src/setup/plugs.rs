//! Replaces the plugs that an emulated device cannot have, such as the UUIDs of a vCenter.
//!
//! The rehearsal has run the agent with the cluster's plugs. Where it had to fall back to the model's own, so does the
//! drill. Equal plugs stay equal, so a mistake in a host map keeps its effect.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fencelab_check::{CheckReport, ClusterWiring, WiredDevice};
use fencelab_devices::{DeviceSpec, SiteVariation};

use super::{ModelChoice, SetupOptions};

const FIXED_PLUG: [&str; 2] = ["plug", "port"];
const HOST_MAP: &str = "pcmk_host_map";

/// Gives devices the plugs and the model with which their rehearsal has worked. Returns the ids of those devices.
pub(super) fn use_proved(
    wiring: &mut ClusterWiring,
    check: &CheckReport,
    options: &mut SetupOptions,
) -> Vec<String> {
    let mut replaced = Vec::new();
    let original = wiring.devices.clone();
    for device in &original {
        let Some(model) = fallback_model(device, check, options).filter(|_| !replaced.contains(&device.id))
        else {
            continue;
        };

        // All resources of one piece of hardware must agree about its plugs.
        let shares_unit = |other: &WiredDevice| {
            other.agent == device.agent
                && other.outlets.iter().any(|it| device.outlets.iter().any(|own| own.unit == it.unit))
        };
        let outlets = original.iter().filter(|other| shares_unit(other)).flat_map(|other| &other.outlets);
        let words = BTreeSet::from_iter(outlets.filter_map(|outlet| outlet.plug.clone()));
        let Some(ids) = plug_ids(&model, words.len()) else { continue };
        let plugs = BTreeMap::from_iter(words.into_iter().zip(ids));

        for user in wiring.devices.iter_mut().filter(|other| shares_unit(other)) {
            replace_plugs(user, &plugs, check);
            options
                .chosen_models
                .push(ModelChoice { resource: Some(user.id.clone()), model: Arc::clone(&model) });
            replaced.push(user.id.clone());
        }
    }
    replaced
}

/// Returns the model on which a device has fenced only with the model's own plug, unless the user has chosen another.
fn fallback_model(
    device: &WiredDevice,
    check: &CheckReport,
    options: &SetupOptions,
) -> Option<Arc<DeviceSpec>> {
    let rehearsal = check.rehearsals.iter().find(|rehearsal| rehearsal.device == device.id)?;
    let given = device.options.as_ref()?;
    let names_plugs = FIXED_PLUG.into_iter().chain([HOST_MAP]).any(|name| given.contains_key(name));
    if !names_plugs || !rehearsal.left_out.iter().any(|name| name == "plug") {
        return None;
    }

    let model =
        options.models.get(&device.agent)?.iter().find(|model| rehearsal.models.contains(&model.id))?;
    let mut choices = options.chosen_models.iter().filter(|choice| match &choice.resource {
        Some(id) => *id == device.id,
        None => choice.model.agents.contains(&device.agent),
    });
    choices.all(|choice| choice.model.id == model.id).then(|| Arc::clone(model))
}

fn plug_ids(model: &Arc<DeviceSpec>, count: usize) -> Option<Vec<String>> {
    let mut spec = Arc::clone(model);
    if count > spec.plant.plugs.len() {
        let shape = SiteVariation { plugs: Some(count.try_into().ok()?), ..SiteVariation::default() };
        spec = DeviceSpec::load_shaped(&model.folder, &shape).ok()?;
    }
    Some(spec.plant.plugs.iter().map(|(id, _)| id.clone()).collect())
}

fn replace_plugs(device: &mut WiredDevice, plugs: &BTreeMap<String, String>, check: &CheckReport) {
    let replace = |list: &str| {
        Vec::from_iter(list.split(',').map(|word| plugs.get(word.trim()).map_or(word, String::as_str)))
            .join(",")
    };
    for outlet in &mut device.outlets {
        outlet.plug = outlet.plug.as_deref().map(replace);
    }

    let Some(options) = &mut device.options else { return };
    if let Some((_, fixed)) = options.iter_mut().find(|(name, _)| FIXED_PLUG.contains(&name.as_str())) {
        *fixed = replace(fixed);
        return;
    }

    let mut entries = Vec::new();
    for node in &check.nodes {
        let used = node.routes.iter().flat_map(|route| &route.devices).find(|it| it.id == device.id);
        entries.extend(
            used.and_then(|it| it.plug.as_deref()).map(|plug| format!("{}:{}", node.name, replace(plug))),
        );
    }
    options.insert(HOST_MAP.to_owned(), entries.join(";"));
}

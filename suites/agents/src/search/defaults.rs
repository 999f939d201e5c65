//! The plug and the options that a case gets unless something else is asked for, and the variants of those options.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{DeviceSpec, SiteVariation};

use crate::execution::discovery::AgentUnderTest;
pub(crate) use crate::execution::emulation::default_plug;
use crate::model::endpoint_choice;
use crate::model::protocol;

/// If a rule of a device lasts this long, no case shortens `power_timeout`.
const LONG_RULE: Duration = Duration::from_secs(5);

/// Returns the options that every case of this agent on this device gets.
pub(crate) fn base_options(
    spec: &DeviceSpec,
    subject: &AgentUnderTest,
    given: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    let protocol = protocol::for_device(spec);
    let mut options = protocol.options(&subject.metadata);
    options.retain(|key, _| subject.metadata.parameters.contains_key(key));
    options.extend(given.clone());
    options
}

/// Returns whether the device is silent, or refuses commands, for a long time after a command. A shorter
/// `power_timeout` would make any agent fail there.
fn has_long_rule(spec: &DeviceSpec) -> bool {
    spec.faces.iter().any(|face| face.longest_rule() >= LONG_RULE)
        || spec.variant.as_ref().is_some_and(|variant| variant.slow)
}

/// Returns the variant of a device that a shape names, if it names one. Its plugs and options are then the usual ones.
pub(crate) fn variant_in(shape: &str, spec: &DeviceSpec) -> Option<Arc<DeviceSpec>> {
    let variant = Some(shape.parse::<SiteVariation>().ok()?.variant?);
    let varied =
        DeviceSpec::load_shaped(&spec.folder, &SiteVariation { variant, ..SiteVariation::default() });
    Some(endpoint_choice::as_chosen(&varied.ok()?, spec))
}

/// Returns other sets of options that request the same thing, each with one change.
pub(crate) fn variants(
    spec: &DeviceSpec,
    subject: &AgentUnderTest,
    base: &BTreeMap<String, String>,
    given: &BTreeMap<String, String>,
) -> Vec<BTreeMap<String, String>> {
    let set_option = |key: &'static str, value: &str| vec![(key, Some(value.to_owned()))];
    let mut changes =
        vec![set_option("method", "cycle"), set_option("power_wait", "1"), set_option("retry_on", "2")];
    if subject.agent.is_builtin() {
        changes.push(set_option("delay", "3"));
        if !has_long_rule(spec) {
            changes.push(set_option("power_timeout", "5"));
        }
        changes.push(set_option("shell_timeout", "1"));
    }
    changes.retain(|change| change.iter().all(|(key, _)| subject.metadata.parameters.contains_key(*key)));
    changes.extend(protocol::for_device(spec).variants(&subject.metadata));
    changes
        .into_iter()
        .filter(|change| !change.iter().any(|(key, _)| given.contains_key(*key)))
        .map(|change| {
            let mut options = base.clone();
            for (key, value) in change {
                match value {
                    Some(value) => options.insert(key.to_owned(), value),
                    None => options.remove(key),
                };
            }
            options
        })
        .filter(|options| options != base)
        .collect()
}

//! Removes what may be the rest of a password that lacked its quotes, as in `password=open sesame=1`.
//!
//! A report would otherwise print it as the name of an unknown option.

use fencelab_base::spelling;
use fencelab_cib::Element;
use fencelab_cib::agent::AgentMetadata;
use fencelab_secrets::names::{NameKind, classify};
use regex::regex;

/// Removes the unknown options directly after a password, and returns whether the device had any.
pub(super) fn remove(device: &mut Element) -> bool {
    let Some(metadata) = AgentMetadata::of_any_release(device.get("type")) else { return false };
    let mut has_removed = false;
    for set in device.children.iter_mut().filter(|set| set.name == "instance_attributes") {
        let mut follows_password = false;
        set.children.retain(|pair| {
            let name = pair.get("name");
            let is_from_xml = pair.attribute("id").is_some();
            if follows_password && !is_from_xml && !is_like_option(name, &metadata) {
                has_removed = true;
                return false;
            }
            follows_password = classify(name) == Some(NameKind::Password);
            true
        });
    }
    has_removed
}

/// Returns whether a name is that of an option, with at most one slip.
fn is_like_option(name: &str, metadata: &AgentMetadata) -> bool {
    let known = metadata.parameters.keys().map(String::as_str);
    regex!(r"^(?:pcmk_|(?:stonith-timeout|priority|provides|action|port|plug)$)").is_match(name)
        || metadata.parameters.contains_key(name)
        || name.len() > 3 && spelling::nearest(name, known, 1).is_some()
}

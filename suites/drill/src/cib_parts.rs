//! Reads the parts of a CIB that both the setup and the scheduler need.

use fencelab_cib::{Element, is_secret};

/// Returns the children of all sections of this name.
pub(crate) fn entries(cib: &Element, section: &str) -> Vec<Element> {
    let sections = cib.named("configuration").flat_map(|configuration| configuration.named(section));
    sections.flat_map(|section| &section.children).filter(|entry| !entry.is_comment()).cloned().collect()
}

/// Returns whether a pair may be one of Pacemaker's own, whose values are words and numbers. Any other value may be
/// a path, a URL or a login.
pub(crate) fn is_plain(name: &str, value: &str) -> bool {
    !value.contains(['/', '@', '=']) && !["description", "comment"].contains(&name) && !is_secret(name)
}

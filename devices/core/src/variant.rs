//! Variants: the ways in which another firmware or configuration of a device differs from its description.
//!
//! A `device.toml` lists its own as `[[variant]]`, and `variants.toml` has those that fit many devices.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::basis::{Sighting, SourceBasis};
use crate::quirk::ExpectedBehaviour;

/// The facts about a variant of a device, without the keys that it changes.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct DeviceVariant {
    /// Its name in a shape.
    pub name: String,
    /// What the device does differently.
    pub what: String,
    /// Where that was observed or is documented.
    pub source: String,
    /// How real that source makes it.
    #[serde(default)]
    pub basis: SourceBasis,
    /// The product on which it was seen. Without it, a device's own variant was seen on that device.
    pub seen_on: Option<Sighting>,
    /// What is expected of an agent.
    pub agent: ExpectedBehaviour,
    /// Whether the device is so slow that an agent must keep its own timeouts.
    #[serde(default)]
    pub slow: bool,
    /// The paths of the keys that a description must have for the variant to fit.
    #[serde(default)]
    pub(crate) needs: Vec<String>,
    /// The power commands that a description must have for the variant to fit.
    #[serde(default)]
    pub(crate) needs_orders: Vec<String>,
    /// The path of a key that a description must have for the variant to fit. Its text replaces `source`.
    pub(crate) source_in: Option<String>,
    /// The paths of the keys that it removes from the description.
    #[serde(default)]
    pub(crate) removes: Vec<String>,
    /// The parts of texts that it replaces in all endpoints, each with its replacement.
    #[serde(default)]
    pub(crate) replaces: BTreeMap<String, String>,
    /// Whether it fits many devices, and is not in the device's own file.
    #[serde(skip)]
    pub is_common: bool,
    /// Whether an agent may need other options or plugs than for the described device.
    #[serde(skip)]
    pub changes_call: bool,
}

/// Returns whether a text can be the name of a variant. It must fit into a shape without quotes.
pub(crate) fn is_name(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '.');
    !text.is_empty() && text.chars().all(is_allowed)
}

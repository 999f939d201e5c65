//! The table `[face.redfish.provisioning]`: what a service offers to scripts that install a server.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Map, Value};

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Provisioning {
    /// The drives, which replace the usual one.
    pub(super) media: Vec<MediaDrive>,
    pub(super) bios: Option<BiosDescription>,
    /// Further resources, by their addresses below the root.
    pub(super) more: BTreeMap<String, Map<String, Value>>,
    /// Whether a boot target that comes alone enables the override for one start.
    pub(super) target_enables_boot: bool,
    /// Whether an action is answered as by an iLO, with 200 and a message, and not with 204.
    pub(super) confirms_actions: bool,
    /// Whether addresses may be spelled in small letters.
    pub(super) ignores_case: bool,
}

/// A drive for virtual media.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct MediaDrive {
    pub(super) id: String,
    pub(super) of: DriveOwner,
    pub(super) types: Vec<String>,
    /// Whether it lacks the actions, so that a client has to use `PATCH`.
    #[serde(default)]
    pub(super) only_patch: bool,
    #[serde(default)]
    pub(super) properties: Map<String, Value>,
}

/// The resource that lists a drive.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq)]
#[serde(rename_all = "kebab-case")]
pub(super) enum DriveOwner {
    System,
    Manager,
}

/// The BIOS of each system.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct BiosDescription {
    /// The id of the resource with the pending settings.
    pub(super) settings: String,
    /// The id of the registry of the attributes.
    pub(super) registry: String,
    /// The value of each attribute, or a list of its values that begins with the current one.
    pub(super) attributes: Map<String, Value>,
}

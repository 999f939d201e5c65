//! The tables of `lab.toml`, before validation. `docs/reference/lab.md` describes the keys.
//!
//! The names of these types appear in the errors for a file, so they follow its tables.

use std::collections::BTreeMap;
use std::path::PathBuf;

use fencelab_devices::Power;
use fencelab_suites::Action;
use serde::Deserialize;

use crate::inventory::{Load, LoadAt};
use crate::settings::{PlugName, Seconds};

/// The top level of `lab.toml`.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct File {
    pub(super) credentials: Option<PathBuf>,
    pub(super) coordinator: Option<String>,
    pub(super) limits: Limits,
    pub(super) protect: Protect,
    pub(super) device: BTreeMap<String, Device>,
    pub(super) node: BTreeMap<String, Node>,
}

/// The table `limits`, of the whole lab or of one node.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Limits {
    pub(super) cycles_per_hour: Option<std::num::NonZeroUsize>,
    pub(super) wrong_logins: Option<usize>,
    pub(super) off_at_least: Option<Seconds>,
    pub(super) rest: Option<Seconds>,
    pub(super) off_within: Option<Seconds>,
    pub(super) up_within: Option<Seconds>,
}

/// The table `[protect]`: devices and outlets that are never switched.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Protect {
    pub(super) serials: Vec<String>,
    pub(super) outlets: Vec<Feed>,
}

/// A table `[device.NAME]`: the address, description and login of a real device.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Device {
    #[serde(default)]
    pub(super) like: String,
    #[serde(default)]
    pub(super) address: String,
    #[serde(default)]
    pub(super) serial: String,
    pub(super) login: Option<String>,
    pub(super) protocol: Option<String>,
    pub(super) shape: Option<String>,
    pub(super) agent: Option<String>,
    #[serde(default)]
    pub(super) serial_at: Vec<String>,
    #[serde(default)]
    pub(super) cancels: bool,
    pub(super) load_at: Option<LoadAt>,
    #[serde(default)]
    pub(super) options: BTreeMap<String, String>,
}

/// A table `[node.NAME]`: the outlets, witnesses and permissions of a node.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Node {
    pub(super) allow: Vec<Action>,
    pub(super) reserve: Option<String>,
    pub(super) bmc: Option<String>,
    pub(super) bmc_plug: Option<String>,
    pub(super) feeds: Vec<Feed>,
    pub(super) afterwards: Option<Power>,
    pub(super) limits: Limits,
    pub(super) witness: Witnesses,
}

/// An outlet, as an entry of a node's `feeds` or of `outlets` in `[protect]`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Feed {
    pub(super) device: String,
    pub(super) outlet: PlugName,
    #[serde(default)]
    pub(super) name: String,
}

/// The table `witness` of a node: the sources of evidence about its power.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Witnesses {
    pub(super) beats: Option<String>,
    pub(super) load: Option<Load>,
    pub(super) bmc: Option<String>,
}

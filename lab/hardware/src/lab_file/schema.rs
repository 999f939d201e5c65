//! `lab.toml` as it is written.

use std::collections::BTreeMap;
use std::path::PathBuf;

use fencelab_devices::Power;
use fencelab_suites::Action;
use serde::Deserialize;

use crate::inventory::{Load, LoadAt};
use crate::settings::{PlugName, Seconds};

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

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Protect {
    pub(super) serials: Vec<String>,
    pub(super) outlets: Vec<Feed>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Device {
    pub(super) like: String,
    pub(super) address: String,
    #[serde(default)]
    pub(super) serial: String,
    pub(super) login: Option<String>,
    pub(super) protocol: Option<String>,
    pub(super) shape: Option<String>,
    pub(super) agent: Option<String>,
    #[serde(default)]
    pub(super) serial_at: Vec<String>,
    pub(super) load_at: Option<LoadAt>,
    #[serde(default)]
    pub(super) options: BTreeMap<String, String>,
}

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

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Feed {
    pub(super) device: String,
    pub(super) outlet: PlugName,
    #[serde(default)]
    pub(super) name: String,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Witnesses {
    pub(super) beats: Option<String>,
    pub(super) load: Option<Load>,
    pub(super) bmc: Option<String>,
}

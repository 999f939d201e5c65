//! The table `[face.redfish]` as it is parsed, before any check.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;

use serde::Deserialize;
use toml::Spanned;

use crate::spec::raw::Text;
use crate::spec::raw::rule::{Rule, State, on_table};
use crate::spec::text::{OneOrMany, WordOrNumber};

/// The table `[face.redfish]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Redfish {
    pub(crate) port: Option<u16>,
    #[serde(default)]
    pub(crate) other_systems: Vec<Text>,
    #[serde(default)]
    pub(crate) system_ids: Vec<Text>,
    #[serde(default)]
    pub(crate) chassis_power: bool,
    #[serde(default)]
    pub(crate) chassis_load: bool,
    pub(crate) page_size: Option<NonZeroUsize>,
    #[serde(default)]
    pub(crate) tasks: bool,
    #[serde(default)]
    pub(crate) unfinished: Vec<u16>,
    #[serde(default)]
    pub(crate) wrong_logins: WrongLogins,
    pub(crate) resources: Option<Text>,
    pub(crate) chassis: Option<Text>,
    pub(crate) manager: Option<Text>,
    pub(crate) resets: Option<Vec<Text>>,
    pub(crate) resets_in: Option<Text>,
    #[serde(default)]
    pub(crate) shows_turning: bool,
    #[serde(default)]
    pub(crate) redirects: bool,
    #[serde(default)]
    pub(crate) lacks: Vec<Text>,
    #[serde(default)]
    pub(crate) sessions: Sessions,
    #[serde(default)]
    pub(crate) state: Vec<State<Seen>>,
    #[serde(default)]
    pub(crate) rule: Vec<Spanned<Rule<On, Answer>>>,
}

/// The key `sessions` of `[face.redfish]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Sessions {
    pub(crate) limit: Option<Spanned<u16>>,
    pub(crate) idle: Option<Text>,
}

/// An item of `seen` in a Redfish state.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Seen {
    /// The value of `PowerState`. Without it the property is missing, or null if `null` is set.
    pub(crate) power_state: Option<String>,
    #[serde(default)]
    pub(crate) null: bool,
}

/// The key `wrong-logins` of `[face.redfish]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WrongLogins {
    pub(crate) delay: Option<Text>,
    pub(crate) tries: Option<u32>,
    pub(crate) lockout: Option<Text>,
}

on_table! {
    /// The `on` table of a Redfish rule.
    On {
        request: Option<Text>,
        uri: Option<Text>,
        method: Option<String>,
        with_header: Option<String>,
        without_header: Option<String>,
        plug: Option<Spanned<OneOrMany<WordOrNumber>>>,
    }
}

/// The `answer` table of a Redfish rule.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Answer {
    pub(crate) status: Option<Spanned<u16>>,
    pub(crate) message: Option<Text>,
    pub(crate) body: Option<String>,
    #[serde(default)]
    pub(crate) before: String,
    #[serde(default)]
    pub(crate) headers: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) hangs_up: bool,
    pub(crate) state: Option<Text>,
    pub(crate) delay: Option<Text>,
}

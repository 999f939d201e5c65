//! The table `[face.redfish]` as it is parsed, before any check.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;

use serde::Deserialize;
use toml::Spanned;

use crate::protocol::http::habits::ServerHabits;
use crate::protocol::redfish::described::GivenProperties;
use crate::protocol::redfish::provisioning::Provisioning;
use crate::spec::raw::SpannedText;
use crate::spec::raw::rule::{RawRule, RawState, on_table};
use crate::spec::text::{OneOrMany, WordOrNumber};

/// The table `[face.redfish]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawRedfishFace {
    pub(crate) port: Option<u16>,
    pub(crate) plugs_are: Option<SpannedText>,
    #[serde(default)]
    pub(crate) addresses: BTreeMap<String, SpannedText>,
    #[serde(default)]
    pub(crate) boards: Vec<SpannedText>,
    #[serde(default)]
    pub(crate) groups: Vec<RawOutletGroup>,
    #[serde(default)]
    pub(crate) properties: GivenProperties,
    #[serde(default)]
    pub(crate) provisioning: Provisioning,
    #[serde(default)]
    pub(crate) trailing_slashes: bool,
    #[serde(default)]
    pub(crate) other_systems: Vec<SpannedText>,
    #[serde(default)]
    pub(crate) system_ids: Vec<SpannedText>,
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
    #[serde(default)]
    pub(crate) server: ServerHabits,
    pub(crate) resources: Option<SpannedText>,
    pub(crate) chassis: Option<SpannedText>,
    pub(crate) manager: Option<SpannedText>,
    pub(crate) resets: Option<Vec<SpannedText>>,
    pub(crate) resets_in: Option<SpannedText>,
    #[serde(default)]
    pub(crate) chassis_resets: Vec<SpannedText>,
    pub(crate) manager_resets: Option<Vec<SpannedText>>,
    pub(crate) manager_resets_in: Option<SpannedText>,
    pub(crate) restart_time: Option<SpannedText>,
    #[serde(default)]
    pub(crate) shows_turning: bool,
    #[serde(default)]
    pub(crate) redirects: bool,
    #[serde(default)]
    pub(crate) lacks: Vec<SpannedText>,
    #[serde(default)]
    pub(crate) sessions: RawRedfishSessions,
    #[serde(default)]
    pub(crate) state: Vec<RawState<RawRedfishAppearance>>,
    #[serde(default)]
    pub(crate) rule: Vec<Spanned<RawRule<RawRedfishCondition, RawRedfishAnswer>>>,
}

/// The key `sessions` of `[face.redfish]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawRedfishSessions {
    pub(crate) limit: Option<Spanned<u16>>,
    pub(crate) idle: Option<SpannedText>,
    pub(crate) at: Option<SpannedText>,
}

/// An item of `groups` in `[face.redfish]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawOutletGroup {
    pub(crate) id: SpannedText,
    pub(crate) plugs: Spanned<OneOrMany<WordOrNumber>>,
}

/// An item of `seen` in a Redfish state.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawRedfishAppearance {
    /// The value of `PowerState`. Without it the property is missing, or null if `null` is set.
    pub(crate) power_state: Option<String>,
    #[serde(default)]
    pub(crate) null: bool,
}

/// The key `wrong-logins` of `[face.redfish]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WrongLogins {
    pub(crate) delay: Option<SpannedText>,
    pub(crate) tries: Option<u32>,
    pub(crate) lockout: Option<SpannedText>,
}

on_table! {
    /// The `on` table of a Redfish rule.
    RawRedfishCondition {
        request: Option<SpannedText>,
        uri: Option<SpannedText>,
        method: Option<String>,
        with_header: Option<String>,
        without_header: Option<String>,
        plug: Option<Spanned<OneOrMany<WordOrNumber>>>,
    }
}

/// The `answer` table of a Redfish rule.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawRedfishAnswer {
    pub(crate) status: Option<Spanned<u16>>,
    pub(crate) message: Option<SpannedText>,
    pub(crate) body: Option<String>,
    #[serde(default)]
    pub(crate) before: String,
    #[serde(default)]
    pub(crate) headers: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) hangs_up: bool,
    pub(crate) state: Option<SpannedText>,
    pub(crate) delay: Option<SpannedText>,
}

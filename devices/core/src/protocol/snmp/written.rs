//! The table `[face.snmp]` as it is parsed, before any check.

use serde::Deserialize;
use toml::Spanned;

use crate::spec::raw::SpannedText;
use crate::spec::raw::rule::{RawRule, RawState, on_table};
use crate::spec::text::{OneOrMany, WordOrNumber};

/// The value of an object, written as a text or a number.
pub(crate) type RawSnmpValue = Spanned<WordOrNumber>;

/// The table `[face.snmp]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawSnmpFace {
    pub(crate) versions: Option<Vec<SpannedText>>,
    pub(crate) communities: Option<Vec<RawSnmpCommunity>>,
    pub(crate) users: Option<Vec<RawSnmpUser>>,
    pub(crate) engine_id: Option<SpannedText>,
    pub(crate) context: Option<String>,
    pub(crate) max_size: Option<Spanned<u32>>,
    #[serde(default)]
    pub(crate) errors: RawSnmpErrors,
    #[serde(default)]
    pub(crate) answers: Vec<SpannedText>,
    pub(crate) family: Option<Spanned<OneOrMany<WordOrNumber>>>,
    #[serde(default)]
    pub(crate) with: Vec<SpannedText>,
    /// The names that a shape has given to the outlets of the families.
    #[serde(skip)]
    pub(crate) outlet_names: Vec<String>,
    /// Whether a shape has changed the number of plugs.
    #[serde(skip)]
    pub(crate) is_resized: bool,
    #[serde(default)]
    pub(crate) lacks: Vec<SpannedText>,
    #[serde(default)]
    pub(crate) object: Vec<Spanned<RawSnmpObject>>,
    #[serde(default)]
    pub(crate) state: Vec<RawState<RawSnmpAppearance>>,
    #[serde(default)]
    pub(crate) rule: Vec<Spanned<RawRule<RawSnmpCondition, RawSnmpAnswer>>>,
}

/// An item of `communities` in `[face.snmp]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawSnmpCommunity {
    pub(crate) name: SpannedText,
    pub(crate) access: Option<SpannedText>,
    pub(crate) view: Option<Vec<SpannedText>>,
    #[serde(default)]
    pub(crate) hides: Vec<SpannedText>,
}

/// An item of `users` in `[face.snmp]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawSnmpUser {
    pub(crate) name: SpannedText,
    pub(crate) auth: Option<SpannedText>,
    pub(crate) privacy: Option<SpannedText>,
    pub(crate) level: Option<SpannedText>,
    pub(crate) access: Option<SpannedText>,
    pub(crate) view: Option<Vec<SpannedText>>,
    #[serde(default)]
    pub(crate) hides: Vec<SpannedText>,
}

/// The key `errors` of `[face.snmp]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawSnmpErrors {
    pub(crate) read_only: Option<SpannedText>,
    pub(crate) no_access: Option<SpannedText>,
    pub(crate) no_such: Option<SpannedText>,
    pub(crate) wrong_value: Option<SpannedText>,
}

/// A `[[face.snmp.object]]` entry.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawSnmpObject {
    pub(crate) name: Option<SpannedText>,
    pub(crate) oid: SpannedText,
    #[serde(rename = "type")]
    pub(crate) kind: Option<SpannedText>,
    pub(crate) value: Option<RawSnmpValue>,
    pub(crate) names: Option<Spanned<Vec<String>>>,
    pub(crate) shows: Option<Spanned<RawSnmpPowerCodes>>,
    pub(crate) orders: Option<Spanned<RawSnmpOrders>>,
    pub(crate) accepts: Option<Vec<RawSnmpValue>>,
    pub(crate) each: Option<Spanned<RawSnmpPlugString>>,
    pub(crate) writable: Option<Spanned<bool>>,
    pub(crate) plugs: Option<Vec<SpannedText>>,
    pub(crate) watts: Option<Spanned<f64>>,
    pub(crate) source: Option<SpannedText>,
}

/// The key `shows` of an object: the codes for the power of a plug.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawSnmpPowerCodes {
    pub(crate) on: RawSnmpValue,
    pub(crate) off: RawSnmpValue,
    pub(crate) turning_on: Option<RawSnmpValue>,
    pub(crate) turning_off: Option<RawSnmpValue>,
}

/// The key `orders` of an object: the values that give each order.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawSnmpOrders {
    pub(crate) on: Option<Spanned<OneOrMany<WordOrNumber>>>,
    pub(crate) off: Option<Spanned<OneOrMany<WordOrNumber>>>,
    pub(crate) cycle: Option<Spanned<OneOrMany<WordOrNumber>>>,
    pub(crate) reset: Option<Spanned<OneOrMany<WordOrNumber>>>,
    pub(crate) nmi: Option<Spanned<OneOrMany<WordOrNumber>>>,
    pub(crate) soft_off: Option<Spanned<OneOrMany<WordOrNumber>>>,
    pub(crate) cancel: Option<Spanned<OneOrMany<WordOrNumber>>>,
}

/// The key `each` of an object: the format of a string with the power of all plugs.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawSnmpPlugString {
    pub(crate) on: String,
    pub(crate) off: String,
    pub(crate) separator: Option<String>,
}

/// An item of `seen` in an SNMP state.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawSnmpAppearance {
    pub(crate) object: SpannedText,
    pub(crate) value: Option<RawSnmpValue>,
    pub(crate) error: Option<SpannedText>,
}

on_table! {
    /// The `on` table of an SNMP rule.
    RawSnmpCondition {
        object: Option<SpannedText>,
        request: Option<SpannedText>,
        value: Option<Spanned<OneOrMany<WordOrNumber>>>,
        plug: Option<Spanned<OneOrMany<WordOrNumber>>>,
    }
}

/// The `answer` table of an SNMP rule.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawSnmpAnswer {
    pub(crate) error: Option<SpannedText>,
    pub(crate) value: Option<RawSnmpValue>,
    pub(crate) state: Option<SpannedText>,
    pub(crate) delay: Option<SpannedText>,
}

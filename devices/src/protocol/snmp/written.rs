//! The table `[face.snmp]` as it is parsed, before any check.

use serde::Deserialize;
use toml::Spanned;

use crate::spec::raw::Text;
use crate::spec::raw::rule::{Rule, State, on_table};
use crate::spec::text::{OneOrMany, WordOrNumber};

/// The value of an object, written as a text or a number.
pub(crate) type Written = Spanned<WordOrNumber>;

/// The table `[face.snmp]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Snmp {
    pub(crate) versions: Option<Vec<Text>>,
    pub(crate) communities: Option<Vec<Community>>,
    pub(crate) users: Option<Vec<User>>,
    pub(crate) engine_id: Option<Text>,
    pub(crate) context: Option<String>,
    pub(crate) max_size: Option<Spanned<u32>>,
    #[serde(default)]
    pub(crate) errors: Errors,
    #[serde(default)]
    pub(crate) answers: Vec<Text>,
    #[serde(default)]
    pub(crate) lacks: Vec<Text>,
    #[serde(default)]
    pub(crate) object: Vec<Spanned<Object>>,
    #[serde(default)]
    pub(crate) state: Vec<State<Seen>>,
    #[serde(default)]
    pub(crate) rule: Vec<Spanned<Rule<On, Answer>>>,
}

/// An item of `communities` in `[face.snmp]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Community {
    pub(crate) name: Text,
    pub(crate) access: Option<Text>,
    pub(crate) view: Option<Vec<Text>>,
    #[serde(default)]
    pub(crate) hides: Vec<Text>,
}

/// An item of `users` in `[face.snmp]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct User {
    pub(crate) name: Text,
    pub(crate) auth: Option<Text>,
    pub(crate) privacy: Option<Text>,
    pub(crate) level: Option<Text>,
    pub(crate) access: Option<Text>,
    pub(crate) view: Option<Vec<Text>>,
    #[serde(default)]
    pub(crate) hides: Vec<Text>,
}

/// The key `errors` of `[face.snmp]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Errors {
    pub(crate) read_only: Option<Text>,
    pub(crate) no_access: Option<Text>,
    pub(crate) no_such: Option<Text>,
    pub(crate) wrong_value: Option<Text>,
}

/// A `[[face.snmp.object]]` entry.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Object {
    pub(crate) name: Option<Text>,
    pub(crate) oid: Text,
    #[serde(rename = "type")]
    pub(crate) kind: Option<Text>,
    pub(crate) value: Option<Written>,
    pub(crate) names: Option<Spanned<Vec<String>>>,
    pub(crate) shows: Option<Spanned<Shows>>,
    pub(crate) orders: Option<Spanned<Orders>>,
    pub(crate) accepts: Option<Vec<Written>>,
    pub(crate) each: Option<Spanned<Each>>,
    pub(crate) writable: Option<Spanned<bool>>,
    pub(crate) plugs: Option<Vec<Text>>,
    pub(crate) watts: Option<Spanned<f64>>,
    pub(crate) source: Option<Text>,
}

/// The key `shows` of an object: the codes for the power of a plug.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Shows {
    pub(crate) on: Written,
    pub(crate) off: Written,
    pub(crate) turning_on: Option<Written>,
    pub(crate) turning_off: Option<Written>,
}

/// The key `orders` of an object: the values that give each order.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Orders {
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
pub(crate) struct Each {
    pub(crate) on: String,
    pub(crate) off: String,
    pub(crate) separator: Option<String>,
}

/// An item of `seen` in an SNMP state.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Seen {
    pub(crate) object: Text,
    pub(crate) value: Option<Written>,
    pub(crate) error: Option<Text>,
}

on_table! {
    /// The `on` table of an SNMP rule.
    On {
        object: Option<Text>,
        request: Option<Text>,
        value: Option<Spanned<OneOrMany<WordOrNumber>>>,
        plug: Option<Spanned<OneOrMany<WordOrNumber>>>,
    }
}

/// The `answer` table of an SNMP rule.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Answer {
    pub(crate) error: Option<Text>,
    pub(crate) value: Option<Written>,
    pub(crate) state: Option<Text>,
    pub(crate) delay: Option<Text>,
}

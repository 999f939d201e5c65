//! The table `[face.ipmi]` as it is parsed, before any check.

use serde::Deserialize;
use toml::Spanned;

use crate::spec::raw::Text;
use crate::spec::raw::rule::{Rule, State, on_table};
use crate::spec::text::{OneOrMany, WordOr, WordOrNumber};

/// The table `[face.ipmi]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Ipmi {
    pub(crate) versions: Option<Vec<Text>>,
    pub(crate) auth_types: Option<Vec<Text>>,
    pub(crate) cipher_suites: Option<Vec<u8>>,
    pub(crate) answers_cipher_suites: Option<bool>,
    pub(crate) answers_ping: Option<bool>,
    pub(crate) channel: Option<Spanned<u8>>,
    pub(crate) per_message_auth: Option<bool>,
    pub(crate) echoes_open_session_privilege: Option<bool>,
    pub(crate) repeated_rakp_1: Option<Text>,
    #[serde(default)]
    pub(crate) users: Vec<User>,
    pub(crate) privilege_limit: Option<Text>,
    pub(crate) privilege_refused: Option<Text>,
    #[serde(default)]
    pub(crate) nodes: Vec<Node>,
    #[serde(default)]
    pub(crate) sessions: Sessions,
    pub(crate) guid: Option<Text>,
    #[serde(default)]
    pub(crate) device_id: DeviceId,
    #[serde(default)]
    pub(crate) oem: Oem,
    pub(crate) chassis_status: Option<Text>,
    #[serde(default)]
    pub(crate) answers: Vec<Text>,
    #[serde(default)]
    pub(crate) state: Vec<State<Seen>>,
    #[serde(default)]
    pub(crate) rule: Vec<Spanned<Rule<On, Answer>>>,
}

/// An item of `users` in `[face.ipmi]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct User {
    pub(crate) name: Text,
    pub(crate) privilege: Option<Text>,
    pub(crate) enabled: Option<bool>,
}

/// An item of `nodes` in `[face.ipmi]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Node {
    pub(crate) address: Spanned<u8>,
    pub(crate) plug: Text,
}

/// The key `sessions` of `[face.ipmi]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Sessions {
    pub(crate) limit: Option<Spanned<u16>>,
    pub(crate) idle: Option<Text>,
}

/// The key `oem` of `[face.ipmi]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Oem {
    pub(crate) id: Option<Spanned<u32>>,
    pub(crate) aux: Option<u8>,
}

/// The key `device-id` of `[face.ipmi]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct DeviceId {
    pub(crate) id: Option<u8>,
    pub(crate) revision: Option<u8>,
    pub(crate) firmware: Option<Text>,
    pub(crate) ipmi: Option<Text>,
    pub(crate) additional: Option<u8>,
    pub(crate) manufacturer: Option<Spanned<u32>>,
    pub(crate) product: Option<u16>,
    pub(crate) aux: Option<Text>,
}

/// An item of `seen` in an IPMI state.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Seen {
    pub(crate) command: Spanned<WordOr<Numbers>>,
    pub(crate) completion: Option<u8>,
    pub(crate) mask: Option<Text>,
    pub(crate) data: Option<Text>,
}

/// An IPMI command that is given by its numbers instead of its name.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Numbers {
    pub(crate) netfn: u8,
    pub(crate) cmd: u8,
}

on_table! {
    /// The `on` table of an IPMI rule.
    On {
        command: Option<Spanned<WordOr<Numbers>>>,
        value: Option<Spanned<OneOrMany<WordOrNumber>>>,
        data: Option<Text>,
    }
}

/// The `answer` table of an IPMI rule.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Answer {
    pub(crate) completion: Option<u8>,
    pub(crate) data: Option<Text>,
    pub(crate) state: Option<Text>,
    pub(crate) delay: Option<Text>,
}

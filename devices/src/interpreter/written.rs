//! The table `[face.console]` as it is parsed, before any check.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::Spanned;

use crate::spec::raw::Text;
use crate::spec::raw::rule::{Rule, State, on_table};
use crate::spec::text::{OneOrMany, WordOrNumber};

/// The table `[face.console]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Console {
    pub(crate) over: Spanned<Vec<Text>>,
    #[serde(default)]
    pub(crate) port: BTreeMap<String, u16>,
    pub(crate) negotiates: Option<bool>,
    pub(crate) eol: Option<Text>,
    pub(crate) enter: Option<Text>,
    pub(crate) echo: Option<bool>,
    pub(crate) columns: Option<Spanned<u16>>,
    pub(crate) pace: Option<Spanned<u32>>,
    pub(crate) line: Option<Text>,
    pub(crate) greeting: Option<Text>,
    pub(crate) welcome: Option<Text>,
    pub(crate) login: Option<Login>,
    #[serde(default)]
    pub(crate) sessions: Sessions,
    pub(crate) pager: Option<Pager>,
    pub(crate) unknown: Option<Text>,
    pub(crate) absent: Option<Text>,
    pub(crate) words: Words,
    #[serde(default)]
    pub(crate) plug: BTreeMap<String, Spanned<OneOrMany<WordOrNumber>>>,
    #[serde(default)]
    pub(crate) errors: BTreeMap<String, Text>,
    pub(crate) mode: Spanned<Vec<Mode>>,
    #[serde(default)]
    pub(crate) state: Vec<State<Seen>>,
    #[serde(default)]
    pub(crate) rule: Vec<Spanned<Rule<On, Answer>>>,
    /// The errors and variables of the protocol that this description is for.
    #[serde(skip)]
    pub(crate) dialect: Dialect,
}

/// The errors of a console. Each device has its own text for them.
pub(crate) const CONSOLE_ERRORS: [&str; 4] = ["denied", "busy", "syntax", "no-such-plug"];

/// The errors and template variables of a protocol that is described like a console.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Dialect {
    /// The errors that it knows.
    pub(crate) errors: &'static [&'static str],
    /// The variables that its texts may use besides the usual ones.
    pub(crate) names: &'static [&'static str],
}

impl Default for Dialect {
    fn default() -> Self {
        Self { errors: &CONSOLE_ERRORS, names: &[] }
    }
}

/// The table `[face.console.login]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Login {
    pub(crate) user: Option<Text>,
    pub(crate) password: Option<Text>,
    pub(crate) refused: Option<Text>,
    pub(crate) locked: Option<Text>,
    pub(crate) tries: Option<Spanned<u32>>,
    pub(crate) lockout: Option<Text>,
    pub(crate) mask: Option<Text>,
    pub(crate) delay: Option<Text>,
    pub(crate) asks_over_ssh: Option<bool>,
    pub(crate) users: Option<Vec<String>>,
}

/// The key `sessions` of a console.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Sessions {
    pub(crate) limit: Option<Spanned<u16>>,
    pub(crate) half_open: Option<bool>,
    pub(crate) busy: Option<Text>,
    pub(crate) idle: Option<Text>,
    pub(crate) idle_text: Option<Text>,
}

/// The key `pager` of a console or a mode.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Pager {
    pub(crate) lines: Spanned<u16>,
    pub(crate) prompt: Text,
    pub(crate) quit: Option<Text>,
    pub(crate) erase: Option<Text>,
}

/// The key `words`: how the power of a plug is written.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Words {
    pub(crate) on: Text,
    pub(crate) off: Text,
    pub(crate) turning_on: Option<Text>,
    pub(crate) turning_off: Option<Text>,
}

/// A `[[face.console.mode]]` entry.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Mode {
    pub(crate) name: Text,
    pub(crate) prompt: Option<Text>,
    pub(crate) text: Option<Text>,
    pub(crate) input: Option<Text>,
    pub(crate) empty: Option<Text>,
    pub(crate) unknown: Option<Text>,
    pub(crate) pager: Option<Pager>,
    #[serde(default)]
    pub(crate) command: Vec<Spanned<Command>>,
}

/// A `[[face.console.mode.command]]` entry.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Command {
    pub(crate) name: Option<Text>,
    #[serde(rename = "match")]
    pub(crate) pattern: Option<Text>,
    pub(crate) key: Option<Text>,
    pub(crate) say: Option<Text>,
    pub(crate) orders: Option<Text>,
    pub(crate) all: Option<bool>,
    pub(crate) harmless: Option<bool>,
    pub(crate) go: Option<Text>,
    pub(crate) absent: Option<Text>,
    pub(crate) login: Option<bool>,
    pub(crate) refused: Option<Text>,
    pub(crate) ends: Option<bool>,
    pub(crate) delay: Option<Text>,
    pub(crate) source: Option<String>,
}

/// An item of `seen` in a console's state.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Seen {
    pub(crate) shows: Text,
}

on_table! {
    /// The `on` table of a console's rule.
    On {
        command: Option<Text>,
        plug: Option<Spanned<OneOrMany<WordOrNumber>>>,
    }
}

/// The `answer` table of a console's rule.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Answer {
    pub(crate) text: Option<Text>,
    pub(crate) error: Option<Text>,
    pub(crate) state: Option<Text>,
    pub(crate) delay: Option<Text>,
}

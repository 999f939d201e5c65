//! `[face.console]` as it is written.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::Spanned;

use crate::spec::raw::Text;
use crate::spec::raw::rule::{Rule, State, on_table};
use crate::spec::text::{OneOrMany, WordOrNumber};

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
    /// Whose words it speaks.
    #[serde(skip)]
    pub(crate) dialect: Dialect,
}

/// Errors of a console, which each device says in its own words.
pub(crate) const CONSOLE_ERRORS: [&str; 4] = ["denied", "busy", "syntax", "no-such-plug"];

/// What differs between a console and other devices that are described like one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Dialect {
    /// The errors that it knows.
    pub(crate) errors: &'static [&'static str],
    /// Names that its texts may use besides the usual ones.
    pub(crate) names: &'static [&'static str],
}

impl Default for Dialect {
    fn default() -> Self {
        Self { errors: &CONSOLE_ERRORS, names: &[] }
    }
}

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

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Sessions {
    pub(crate) limit: Option<Spanned<u16>>,
    pub(crate) half_open: Option<bool>,
    pub(crate) busy: Option<Text>,
    pub(crate) idle: Option<Text>,
    pub(crate) idle_text: Option<Text>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Pager {
    pub(crate) lines: Spanned<u16>,
    pub(crate) prompt: Text,
    pub(crate) quit: Option<Text>,
    pub(crate) erase: Option<Text>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Words {
    pub(crate) on: Text,
    pub(crate) off: Text,
    pub(crate) turning_on: Option<Text>,
    pub(crate) turning_off: Option<Text>,
}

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

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Seen {
    pub(crate) shows: Text,
}

on_table! {
    /// What a rule is about.
    On {
        command: Option<Text>,
        plug: Option<Spanned<OneOrMany<WordOrNumber>>>,
    }
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Answer {
    pub(crate) text: Option<Text>,
    pub(crate) error: Option<Text>,
    pub(crate) state: Option<Text>,
    pub(crate) delay: Option<Text>,
}

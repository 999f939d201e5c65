//! The table `[face.http]` as it is parsed, before any check.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::Spanned;

use crate::interpreter::written::{Answer, On, Seen, Words};
use crate::spec::raw::Text;
use crate::spec::raw::rule::{Rule, State};
use crate::spec::text::{OneOrMany, WordOrNumber};

/// The table `[face.http]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Http {
    pub(crate) port: Option<u16>,
    #[serde(default)]
    pub(crate) plain: bool,
    #[serde(default)]
    pub(crate) headers: BTreeMap<String, Text>,
    pub(crate) login: Option<Login>,
    pub(crate) words: Words,
    #[serde(default)]
    pub(crate) plug: BTreeMap<String, Spanned<OneOrMany<WordOrNumber>>>,
    pub(crate) absent: Option<Text>,
    #[serde(default)]
    pub(crate) errors: BTreeMap<String, Text>,
    pub(crate) request: Spanned<Vec<Spanned<Request>>>,
    #[serde(default)]
    pub(crate) state: Vec<State<Seen>>,
    #[serde(default)]
    pub(crate) rule: Vec<Spanned<Rule<On, Answer>>>,
}

/// The key `login` of `[face.http]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Login {
    #[serde(default)]
    pub(crate) basic: bool,
    pub(crate) token: Option<Text>,
    pub(crate) idle: Option<Text>,
}

/// A `[[face.http.request]]` entry.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Request {
    pub(crate) name: Option<Text>,
    #[serde(rename = "match")]
    pub(crate) pattern: Text,
    #[serde(default)]
    pub(crate) open: bool,
    #[serde(default)]
    pub(crate) logs_in: bool,
    #[serde(default)]
    pub(crate) logs_out: bool,
    pub(crate) status: Option<Spanned<u16>>,
    #[serde(default)]
    pub(crate) headers: BTreeMap<String, Text>,
    pub(crate) say: Option<Text>,
    pub(crate) orders: Option<Text>,
    pub(crate) all: Option<bool>,
    pub(crate) absent: Option<Text>,
    pub(crate) delay: Option<Text>,
    pub(crate) source: Option<String>,
}

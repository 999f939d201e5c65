//! The table `[face.console]` as it is parsed, before any check.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::Spanned;

use crate::interpreter::terminal::TerminalHabits;
use crate::spec::raw::SpannedText;
use crate::spec::raw::rule::{RawRule, RawState, on_table};
use crate::spec::text::{OneOrMany, WordOrNumber};

/// The table `[face.console]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawConsoleFace {
    pub(crate) over: Spanned<Vec<SpannedText>>,
    #[serde(default)]
    pub(crate) port: BTreeMap<String, u16>,
    pub(crate) negotiates: Option<bool>,
    pub(crate) eol: Option<SpannedText>,
    pub(crate) enter: Option<SpannedText>,
    pub(crate) echo: Option<bool>,
    pub(crate) columns: Option<Spanned<u16>>,
    pub(crate) pace: Option<Spanned<u32>>,
    pub(crate) line: Option<SpannedText>,
    #[serde(default)]
    pub(crate) terminal: TerminalHabits,
    pub(crate) greeting: Option<SpannedText>,
    pub(crate) welcome: Option<SpannedText>,
    pub(crate) login: Option<RawConsoleLogin>,
    #[serde(default)]
    pub(crate) sessions: RawConsoleSessions,
    pub(crate) pager: Option<RawConsolePager>,
    pub(crate) unknown: Option<SpannedText>,
    pub(crate) absent: Option<SpannedText>,
    pub(crate) words: RawConsoleWords,
    pub(crate) translates: Option<String>,
    pub(crate) local_words: Option<RawConsoleWords>,
    #[serde(default)]
    pub(crate) plug: BTreeMap<String, Spanned<OneOrMany<WordOrNumber>>>,
    #[serde(default)]
    pub(crate) errors: BTreeMap<String, SpannedText>,
    pub(crate) mode: Spanned<Vec<RawConsoleMode>>,
    #[serde(default)]
    pub(crate) state: Vec<RawState<RawConsoleAppearance>>,
    #[serde(default)]
    pub(crate) rule: Vec<Spanned<RawRule<RawConsoleCondition, RawConsoleAnswer>>>,
    /// The errors and variables of the protocol that this description is for.
    #[serde(skip)]
    pub(crate) dialect: RawConsoleDialect,
}

impl RawConsoleFace {
    /// Returns a console for a protocol of single requests: it has one mode, and neither a login, nor a prompt, nor an echo.
    pub(crate) fn for_requests(
        span: std::ops::Range<usize>,
        words: RawConsoleWords,
        commands: Vec<Spanned<RawConsoleCommand>>,
    ) -> Self {
        let text = |text: &str| Spanned::new(span.clone(), text.to_owned());
        let mode = RawConsoleMode {
            name: text("requests"),
            prompt: None,
            text: None,
            input: None,
            empty: Some(text("command")),
            unknown: None,
            pager: None,
            command: commands,
        };
        Self {
            over: Spanned::new(span.clone(), Vec::new()),
            port: BTreeMap::new(),
            negotiates: Some(false),
            eol: Some(text("\n")),
            enter: None,
            echo: Some(false),
            columns: None,
            pace: None,
            line: None,
            terminal: TerminalHabits::default(),
            greeting: None,
            welcome: None,
            login: None,
            sessions: RawConsoleSessions::default(),
            pager: None,
            unknown: None,
            absent: None,
            words,
            translates: None,
            local_words: None,
            plug: BTreeMap::new(),
            errors: BTreeMap::new(),
            mode: Spanned::new(span.clone(), vec![mode]),
            state: Vec::new(),
            rule: Vec::new(),
            dialect: RawConsoleDialect::default(),
        }
    }
}

/// The errors of a console. Each device has its own text for them.
pub(crate) const CONSOLE_ERRORS: [&str; 4] = ["denied", "busy", "syntax", "no-such-plug"];

/// The errors and template variables of a protocol that is described like a console.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RawConsoleDialect {
    /// The errors that it knows.
    pub(crate) errors: &'static [&'static str],
    /// The variables that its texts may use besides the usual ones.
    pub(crate) names: &'static [&'static str],
}

impl Default for RawConsoleDialect {
    fn default() -> Self {
        Self { errors: &CONSOLE_ERRORS, names: &[] }
    }
}

/// The table `[face.console.login]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawConsoleLogin {
    pub(crate) user: Option<SpannedText>,
    pub(crate) password: Option<SpannedText>,
    pub(crate) refused: Option<SpannedText>,
    pub(crate) locked: Option<SpannedText>,
    pub(crate) tries: Option<Spanned<u32>>,
    pub(crate) lockout: Option<SpannedText>,
    pub(crate) mask: Option<SpannedText>,
    pub(crate) delay: Option<SpannedText>,
    pub(crate) asks_over_ssh: Option<bool>,
    pub(crate) takes_empty_user: Option<bool>,
    pub(crate) waits_for_enter: Option<bool>,
    pub(crate) users: Option<Vec<String>>,
}

/// The key `sessions` of a console.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawConsoleSessions {
    pub(crate) limit: Option<Spanned<u16>>,
    pub(crate) half_open: Option<bool>,
    pub(crate) busy: Option<SpannedText>,
    pub(crate) idle: Option<SpannedText>,
    pub(crate) idle_text: Option<SpannedText>,
}

/// The key `pager` of a console or a mode.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawConsolePager {
    pub(crate) lines: Spanned<u16>,
    pub(crate) prompt: SpannedText,
    pub(crate) quit: Option<SpannedText>,
    pub(crate) erase: Option<SpannedText>,
}

/// The key `words`: how the power of a plug is written.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawConsoleWords {
    pub(crate) on: SpannedText,
    pub(crate) off: SpannedText,
    pub(crate) turning_on: Option<SpannedText>,
    pub(crate) turning_off: Option<SpannedText>,
}

/// A `[[face.console.mode]]` entry.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawConsoleMode {
    pub(crate) name: SpannedText,
    pub(crate) prompt: Option<SpannedText>,
    pub(crate) text: Option<SpannedText>,
    pub(crate) input: Option<SpannedText>,
    pub(crate) empty: Option<SpannedText>,
    pub(crate) unknown: Option<SpannedText>,
    pub(crate) pager: Option<RawConsolePager>,
    #[serde(default)]
    pub(crate) command: Vec<Spanned<RawConsoleCommand>>,
}

/// A `[[face.console.mode.command]]` entry.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawConsoleCommand {
    pub(crate) name: Option<SpannedText>,
    #[serde(rename = "match")]
    pub(crate) pattern: Option<SpannedText>,
    pub(crate) key: Option<SpannedText>,
    pub(crate) say: Option<SpannedText>,
    pub(crate) orders: Option<SpannedText>,
    pub(crate) all: Option<bool>,
    pub(crate) harmless: Option<bool>,
    pub(crate) go: Option<SpannedText>,
    pub(crate) absent: Option<SpannedText>,
    pub(crate) login: Option<bool>,
    pub(crate) refused: Option<SpannedText>,
    pub(crate) ends: Option<bool>,
    #[serde(rename = "answers-after")]
    pub(crate) answers_after: Option<bool>,
    pub(crate) delay: Option<SpannedText>,
    pub(crate) source: Option<String>,
}

/// An item of `seen` in a console's state.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawConsoleAppearance {
    pub(crate) shows: SpannedText,
}

on_table! {
    /// The `on` table of a console's rule.
    RawConsoleCondition {
        command: Option<SpannedText>,
        plug: Option<Spanned<OneOrMany<WordOrNumber>>>,
    }
}

/// The `answer` table of a console's rule.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawConsoleAnswer {
    pub(crate) text: Option<SpannedText>,
    pub(crate) error: Option<SpannedText>,
    pub(crate) state: Option<SpannedText>,
    pub(crate) delay: Option<SpannedText>,
}

//! Compiles and caches the regular expressions of dialects and of users.

use std::{cell::RefCell, collections::HashMap, sync::Arc};

use regex::{Regex, RegexBuilder, regex};

/// The maximum size of a compiled expression, so that a user's expression cannot exhaust the memory of a
/// node.
const SIZE_MAX: usize = 1 << 20;

// They are shared by `Arc`, because a clone of a `Regex` starts with empty caches and builds its automaton again.
thread_local! {
    /// The compiled patterns of dialects. Their number is fixed.
    static COMPILED: RefCell<HashMap<(&'static str, bool), Arc<Regex>>> = RefCell::new(HashMap::new());
    /// The compiled endings. They may contain names of users and plugs.
    static ENDINGS: RefCell<HashMap<String, Arc<Regex>>> = RefCell::new(HashMap::new());
}

/// The maximum number of cached endings.
const ENDINGS_MAX: usize = 256;

/// Compiles a pattern of a dialect.
pub(crate) fn regex(pattern: &'static str) -> Arc<Regex> {
    compiled(pattern, false)
}

/// Compiles a pattern of a dialect that must match a whole line.
pub(crate) fn whole_line_regex(pattern: &'static str) -> Arc<Regex> {
    compiled(pattern, true)
}

fn compiled(pattern: &'static str, whole: bool) -> Arc<Regex> {
    COMPILED.with_borrow_mut(|known| {
        let regex = known.entry((pattern, whole)).or_insert_with(|| {
            let regex = if whole { compile(&format!("^(?:{pattern})$")) } else { compile(pattern) };
            // The tests of each dialect use its patterns, so they would find an invalid one.
            debug_assert!(regex.is_ok(), "{regex:?}");
            Arc::new(regex.unwrap_or_else(|_| never()))
        });
        Arc::clone(regex)
    })
}

/// Returns whether a pattern of a dialect matches anywhere in a text.
pub(crate) fn contains_pattern(pattern: &'static str, text: &str) -> bool {
    regex(pattern).is_match(text)
}

/// Returns the first line that matches a pattern of a dialect.
pub(crate) fn line_with<'t>(pattern: &'static str, text: &'t str) -> Option<&'t str> {
    let regex = regex(pattern);
    text.lines().find(|line| regex.is_match(line))
}

/// A pattern that marks the end of a device's output, such as a prompt. Blanks may follow it.
#[derive(Clone, Debug)]
pub(crate) struct OutputEnding {
    regex: Arc<Regex>,
    pub(crate) proof: EndingProof,
}

/// The evidence that an ending really ends the output, and is not similar text inside an answer.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum EndingProof {
    /// The pattern is so distinctive that it needs no further evidence.
    Distinctive,
    /// It is a prompt, which the device repeats after an empty line.
    Repetition,
    /// No more output follows.
    Silence,
}

impl OutputEnding {
    /// Parses an ending that a user wrote as a regular expression of Python.
    ///
    /// # Errors
    /// If the expression is invalid, with the reason.
    pub(crate) fn parse_python(pattern: &str) -> Result<Self, String> {
        let pattern = from_python(pattern);
        let regex = compile(&format!("(?:{pattern})[ ]*\\z"))
            .map_err(|_| "it is no regular expression that is understood here".to_owned())?;
        if regex.is_match("") {
            return Err("it matches nothing at all".to_owned());
        }
        Ok(Self { regex: Arc::new(regex), proof: EndingProof::Repetition })
    }

    /// Returns the ending for the usual prompt of a dialect.
    pub(crate) fn prompt(pattern: &str) -> Self {
        let known = ENDINGS.with_borrow(|endings| endings.get(pattern).cloned());
        let regex = known.unwrap_or_else(|| {
            let regex = compile(&format!("(?:{pattern})[ ]*\\z"));
            debug_assert!(regex.is_ok(), "{regex:?}");
            let regex = Arc::new(regex.unwrap_or_else(|_| never()));
            ENDINGS.with_borrow_mut(|endings| {
                if endings.len() < ENDINGS_MAX {
                    endings.insert(pattern.to_owned(), Arc::clone(&regex));
                }
            });
            regex
        });
        Self { regex, proof: EndingProof::Repetition }
    }

    /// Returns a distinctive ending, which needs no further evidence.
    pub(crate) fn distinctive(pattern: &str) -> Self {
        Self { proof: EndingProof::Distinctive, ..Self::prompt(pattern) }
    }

    /// Returns an ending that is not a prompt, and counts only if silence follows it.
    pub(crate) fn before_silence(pattern: &str) -> Self {
        Self { proof: EndingProof::Silence, ..Self::prompt(pattern) }
    }

    /// Returns the position at which the ending begins, if the text ends with it.
    pub(crate) fn start(&self, text: &str) -> Option<usize> {
        self.regex.find(text).map(|found| found.start())
    }
}

/// Returns an expression that matches nothing.
fn never() -> Regex {
    regex!(r"[^\s\S]").clone()
}

/// Compiles a pattern in which a dot also matches a line break, as in ClusterLabs' agents.
fn compile(pattern: &str) -> Result<Regex, regex::Error> {
    RegexBuilder::new(pattern).dot_matches_new_line(true).size_limit(SIZE_MAX).build()
}

/// Translates Python's syntax where it differs: an escaped angle bracket is a bracket, and `\Z` is the end of
/// the text.
fn from_python(pattern: &str) -> String {
    let mut out = String::new();
    let mut chars = pattern.chars();
    while let Some(c) = chars.next() {
        if c != '\\' {
            out.push(c);
            continue;
        }
        match chars.next() {
            Some(bracket @ ('<' | '>')) => out.push(bracket),
            Some('Z') => out.push_str("\\z"),
            Some(other) => out.extend(['\\', other]),
            None => out.push('\\'),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_of_the_field_are_understood() {
        for (pattern, text) in [
            ("\n>", "menu\n> "),
            (r"sc\>\ ", "sc> "),
            (r"\[admin\]# ", "[admin]# "),
            (r"DRAC\/MC:", "DRAC/MC:"),
            (r"]\$", "[root@h]$ "),
            (r"\ $", "prompt "),
            (r".*\[My PDU\] #", "[My PDU] # "),
            ("]", "host]"),
        ] {
            assert!(OutputEnding::parse_python(pattern).unwrap().start(text).is_some(), "{pattern}");
        }
    }

    #[test]
    fn the_end_is_the_end() {
        let ending = OutputEnding::prompt("apc>");
        assert_eq!(ending.start("1: x: On\napc> "), Some(9));
        assert_eq!(ending.start("apc> more"), None);
        assert_eq!(ending.start("apc>\n"), None);
    }

    #[test]
    fn an_invalid_prompt_is_reported_before_any_contact() {
        for pattern in ["(", "", "a*", "x{1000}{1000}{1000}", "(?<!a)b"] {
            assert!(OutputEnding::parse_python(pattern).is_err(), "{pattern}");
        }
    }

    #[test]
    fn never_matches_nothing() {
        assert!(!never().is_match("") && !never().is_match("x"));
    }
}

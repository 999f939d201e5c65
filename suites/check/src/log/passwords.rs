//! Cuts a line of a log where a password begins. It may hold blanks, so nothing shows where it ends.

use std::sync::LazyLock;

use regex::bytes::Regex;

use super::header::compile;

static PASSWORD_START: LazyLock<Regex> = LazyLock::new(|| {
    let name = "(?i:passw(?:or)?d|passphrase|pwd|secret(?:[_-]?key)?|community|api[_-]?key)";
    // An unknown option can be the second word of a password. Only a misspelled "password" is shown.
    compile(&format!(
        r#"({name}["']?(?: ?=|: |:["'])|--[\w-]*{name} | -[pP] |invalid stonith options?:? |[Uu]nknown option '(?:pa?s+w[ord]+)?)|(://[^\s/:@]+:)[^@]*@"#
    ))
});

/// Returns the text up to its first password.
pub(super) fn cut(text: &str) -> String {
    let found = PASSWORD_START.captures(text.as_bytes());
    let start = found.and_then(|found| text.get(..found.get(1).or(found.get(2))?.end()));
    start.map_or_else(|| text.to_owned(), |start| format!("{start}…"))
}

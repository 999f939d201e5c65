//! Shortens text that was not understood, so that a report can quote it.
//!
//! Nothing says where a password ends in such a text. So it is cut where one may begin, and not masked.

use fencelab_secrets::names::{NameKind, classify, is_secret};
use regex::regex;

/// The tool, a noun, a verb and an id. Any later word may be a value.
const COMMAND_WORDS_MAX: usize = 4;
const QUOTE_BYTES_MAX: usize = 300;

/// Returns the first words of a command that begins with its tool.
pub(crate) fn command_start(command: &str) -> String {
    let mut shown = Vec::new();
    let mut may_be_value = false;
    for word in command.split_whitespace() {
        let is_plain = regex!(r#"^(?:--[a-z-]+|-[a-zA-Z]|"?[\w$][\w${}.-]*"?;?)$"#).is_match(word);
        if may_be_value || !is_plain || shown.len() == COMMAND_WORDS_MAX || word.len() > QUOTE_BYTES_MAX {
            shown.push("…");
            break;
        }
        shown.push(word);
        may_be_value = word.starts_with('-') || is_secret(word);
    }
    shown.join(" ")
}

/// Returns a line of a log up to the first place at which a secret may begin.
pub(crate) fn before_secrets(line: &str) -> String {
    let value =
        regex!(r#"\w=|[\s'"]-(?:-[a-z-]+|[a-zA-Z])|command line:|Ignoring (?:unknown )?option|Sent:"#);
    let login = regex!(r"://.*@|:[^\s:]+@");
    let name = regex!(r"[\w-]+").find_iter(line).find(|word| match classify(word.as_str()) {
        Some(NameKind::Password | NameKind::Command | NameKind::Token) => true,
        Some(NameKind::Ambiguous) => line[word.end()..].starts_with([':', '"', '\'', '>']),
        Some(NameKind::User) | None => false,
    });

    let ends = [
        value.find(line).map(|found| found.end()),
        login.find(line).map(|found| found.start()),
        name.map(|found| found.end()),
    ];
    let end = ends.into_iter().flatten().fold(line.floor_char_boundary(QUOTE_BYTES_MAX), usize::min);
    if end == line.len() { line.to_owned() } else { format!("{}…", &line[..end]) }
}

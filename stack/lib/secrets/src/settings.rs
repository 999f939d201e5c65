//! Finds the values that a file of settings names as secrets.

use std::collections::BTreeSet;

use crate::fields::{FieldFinder, TextSyntax};
use crate::names::{self, NameKind};
use crate::{SHORTEST, given};

/// The values of YAML that say that the text is on the next line.
const BLOCK_STARTS: [&str; 4] = [">", ">-", "|", "|-"];

/// Returns the secrets of a text, passwords first.
#[must_use]
pub fn find(text: &str) -> Vec<String> {
    // These are the fields of JSON and XML, and any others that have no blanks.
    let fields = FieldFinder::new(TextSyntax::Log).find(text.as_bytes());
    let fields =
        fields.iter().filter_map(|field| Some((field.name.as_str(), text.get(field.range.clone())?)));

    let mut settings = settings_of(text);
    settings.extend(fields.filter(|(_, value)| !BLOCK_STARTS.contains(value)));
    settings.sort_by_key(|(name, _)| names::classify(name) != Some(NameKind::Password));

    let mut known = BTreeSet::new();
    let secrets = settings.into_iter().flat_map(|(name, value)| secrets_of(name, value));
    secrets.filter(|secret| known.insert(*secret)).map(str::to_owned).collect()
}

/// Returns a value without the blanks and the quotes around it.
#[must_use]
pub fn unquote(value: &str) -> &str {
    let value = value.trim();
    let inside = |quote: char| value.strip_prefix(quote)?.strip_suffix(quote);
    inside('"').or_else(|| inside('\'')).unwrap_or(value)
}

/// Returns each line as a name and a value. What looks like a comment may be part of the value, so it has both.
fn settings_of(text: &str) -> Vec<(&str, &str)> {
    let lines = Vec::from_iter(text.lines().map(str::trim).filter(|line| !line.starts_with(['#', ';'])));
    let mut settings = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let line = line.strip_prefix("export ").unwrap_or(line);
        let Some((name, rest)) = line.split_once(['=', ':', ' ', '\t']) else { continue };
        if !name.chars().all(|letter| letter.is_alphanumeric() || "-_.".contains(letter)) {
            continue;
        }

        let value = rest.trim_start().strip_prefix(['=', ':']).unwrap_or(rest).trim();
        let value = lines.get(index + 1).copied().filter(|_| BLOCK_STARTS.contains(&value)).unwrap_or(value);
        let before_comment =
            [" #", "\t#", " ;"].into_iter().find_map(|start| Some(value.split_once(start)?.0));
        settings.extend(before_comment.into_iter().chain([value]).map(|value| (name, unquote(value))));
    }

    // A netrc has several settings on a line.
    let words = Vec::from_iter(lines.iter().flat_map(|line| line.split_whitespace()));
    if words.first().is_some_and(|word| ["machine", "default"].contains(word)) {
        settings.extend(words.windows(2).filter(|pair| pair[0] == "password").map(|pair| (pair[0], pair[1])));
    }
    settings
}

fn secrets_of<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    // A URL has its login before the host, and curl takes `USER:PASSWORD` as the user.
    let in_url = value.split_once("://").and_then(|(_, rest)| Some(rest.rsplit_once('@')?.0));
    let login = in_url.or((names::classify(name) == Some(NameKind::User)).then_some(value));
    let password = login.and_then(|login| Some(login.split_once(':')?.1)).filter(|it| it.len() >= SHORTEST);
    password.into_iter().chain(given::in_value(name, value)).collect()
}

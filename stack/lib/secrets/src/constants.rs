//! Finds the constants that a script assigns to the name of a secret, as in `PASSWORD=walnut`.

use crate::{SHORTEST, given};

/// Returns the constants that a source defines as secrets.
#[must_use]
pub fn find_secrets(text: &str, is_shell: bool) -> Vec<&str> {
    let mut secrets = quoted_secrets(text, is_shell);
    secrets.extend(unquoted_secrets(text, is_shell));
    secrets.extend(private_keys(text));
    secrets.retain(|secret| !secret.trim().is_empty());
    secrets
}

/// Returns the quoted constants that are given to the name of a secret.
fn quoted_secrets(text: &str, is_shell: bool) -> Vec<&str> {
    let mut secrets = Vec::new();
    let (mut name, mut is_in_list) = (None, false);
    let mut previous_end = 0;
    for (start, _) in text.match_indices(['"', '\'']) {
        let Some(gap) = text.get(previous_end..start) else { continue };
        let Some((quote, value)) = constant_at(text, start) else { continue };
        previous_end = start + value.len() + 2 * quote.len();

        let continues = gap.trim() == "+" || is_in_list && matches!(gap.trim(), "" | ",");
        name = receiving_name(&text[..start]).or(name.filter(|_| continues));
        if !continues {
            is_in_list = gap.trim_end().ends_with(['(', '[']);
        }
        if let Some(name) = name
            && !is_code(value, is_shell && quote == "\"")
        {
            secrets.extend(given::in_value(name, value).into_iter().filter(|secret| *secret == value));
        }
    }
    secrets
}

/// Returns the quote and the content of the constant that begins here. An apostrophe begins none.
fn constant_at(text: &str, start: usize) -> Option<(&'static str, &str)> {
    let (before, rest) = text.split_at(start);
    if rest.starts_with('\'') && without_prefix(before).ends_with(char::is_alphanumeric) {
        return None;
    }
    let quote = ["\"\"\"", "'''", "\"", "'"].into_iter().find(|quote| rest.starts_with(quote))?;
    let rest = &rest[quote.len()..];
    let mut letters = rest.char_indices();
    while let Some((at, letter)) = letters.next() {
        match letter {
            '\\' => _ = letters.next(),
            '\n' if quote.len() == 1 => return None,
            _ if rest[at..].starts_with(quote) => return Some((quote, &rest[..at])),
            _ => {}
        }
    }
    None
}

/// Removes the letters that Python puts before a quote.
fn without_prefix(before: &str) -> &str {
    before.trim_end_matches(['b', 'f', 'r', 'u'])
}

/// Returns the name that gets the constant after this code, or is compared with it.
fn receiving_name(before: &str) -> Option<&str> {
    let code = without_prefix(before).trim_end_matches(['(', '[', '\\', ' ', '\t', '\r', '\n']);
    let line = code.rsplit('\n').next()?;
    if let Some(call) = line.strip_suffix(',') {
        let (function, arguments) = call.rsplit_once('(').filter(|(_, rest)| !rest.contains([')', ',']))?;
        return match last_name(function)?.to_ascii_lowercase().as_str() {
            "get" | "getenv" | "setdefault" | "add_header" | "putheader" => last_name(arguments),
            "auth" | "login" | "httpbasicauth" | "httpdigestauth" => Some("password"),
            _ => None,
        };
    }
    if let Some(option) =
        line.rsplit(' ').next()?.strip_prefix("--").filter(|rest| rest.chars().all(is_in_name))
    {
        return Some(option);
    }
    let target = ["=", ":", ":-", " or"].iter().find_map(|operator| line.strip_suffix(operator))?;

    // Neither the type in `token: str` nor the last key in `all_opt["passwd"]["default"]` is the name.
    let target = match target.rsplit_once(": ") {
        Some((name, kind)) if ["str", "bytes", "Final", "Optional"].iter().any(|it| kind.starts_with(it)) => {
            name
        }
        _ => target,
    };
    match last_name(target)? {
        "default" => last_name(target.rsplit_once("default")?.0),
        // A key that is compared is that of a dictionary.
        name if name.ends_with("_key") && target.ends_with(['=', '!']) => Some("key"),
        name => Some(name),
    }
}

fn last_name(code: &str) -> Option<&str> {
    code.rsplit(|letter| !is_in_name(letter)).find(|word| !word.is_empty())
}

fn is_in_name(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "_-".contains(letter)
}

/// Returns whether a text is an option, a port, a message, a part of a longer text, or a pattern for one.
fn is_code(value: &str, is_expanded: bool) -> bool {
    let has_field = value
        .split('{')
        .skip(1)
        .filter_map(|rest| rest.split_once('}'))
        .any(|(field, _)| field.chars().all(|letter| is_in_name(letter) || ".[]'\"".contains(letter)));
    has_field
        || !value.contains(char::is_alphanumeric)
        || value.starts_with("--")
        || value.ends_with("_script")
        || value.len() < SHORTEST && value.bytes().all(|byte| byte.is_ascii_digit())
        || value.contains(": ")
        || value.ends_with([' ', ':'])
        || value.split("%s").skip(1).any(|rest| !rest.starts_with(char::is_alphanumeric))
        || is_expanded && value.replace("\\$", "").contains(['$', '`'])
}

/// Returns the secrets in URLs, in headers, and in the assignments and options of a shell.
fn unquoted_secrets(text: &str, is_shell: bool) -> Vec<&str> {
    let mut secrets = Vec::new();
    for line in text.lines() {
        // This is an assignment of Expect.
        if let ["set", name, value] = line.split_whitespace().collect::<Vec<_>>()[..] {
            secrets.extend(
                given::in_value(name, value.trim_matches('"')).into_iter().filter(|it| !it.contains('$')),
            );
        }
        let mut previous = "";
        for word in line.split([' ', '\t', '"', '\'', ';']) {
            let default = word.split_once("${").and_then(|(_, rest)| {
                let (inner, _) = rest.split_once('}')?;
                inner.split_once(":-").or_else(|| inner.split_once(":="))
            });
            if let Some((name, value)) = default {
                secrets.extend(given::in_value(name, value));
            } else if word.contains("://") {
                secrets.extend(given::in_value("", word));
            } else if matches!(previous, "Bearer" | "Basic") && given::looks_like_token(word) {
                secrets.push(word);
            } else if is_shell && !word.ends_with(')') && (word.contains('=') || previous.starts_with("--")) {
                secrets.extend(given::in_words(&[previous, word]));
            }
            previous = word;
        }
    }
    secrets.retain(|secret| !is_code(secret, is_shell) && !secret.starts_with(['[', '(']));
    secrets
}

/// Returns the content of each private key in the format PEM.
fn private_keys(text: &str) -> impl Iterator<Item = &str> {
    text.split("-----BEGIN ").skip(1).filter_map(|block| {
        let (content, _) = block.split_once("-----END ")?;
        Some(content.split_once("PRIVATE KEY-----")?.1)
    })
}

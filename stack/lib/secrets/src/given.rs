//! Finds the secrets in what a program is given: its options and its variables.

use crate::SHORTEST;
use crate::fields::{FieldFinder, SETTINGS, TextSyntax, is_setting};
use crate::names::{self, NameKind};
use crate::ordinary::{SWITCHES, is_object_name, is_order_word, is_path, looks_random};

/// Returns the secrets in the value of an option or a variable.
///
/// That is all of the value if the name marks it as a secret, unless it is plainly a setting, a file or an order. Any other value
/// may contain secrets, as a URL with a password does.
#[must_use]
pub fn in_value<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let kind = names::classify(name);
    if kind.is_some_and(|kind| is_secret(kind, name, value)) {
        return vec![value];
    }
    if kind == Some(NameKind::Command) {
        // The last argument of `echo` or `printf` is the secret, as in `password-script=/bin/echo -n VALUE`.
        // The arguments of any other program, such as the name of a node, are no secrets.
        let (program, arguments) = value.split_once(' ').unwrap_or_default();
        let prints = matches!(program.rsplit('/').next(), Some("echo" | "printf"));
        let last = arguments.rsplit(' ').next().unwrap_or_default().trim_matches(['"', '\'']);
        return if prints && is_secret(NameKind::Password, "password", last) {
            vec![last]
        } else {
            Vec::new()
        };
    }
    // This is an option that passes another one on, as in `--option=token=VALUE`.
    if let Some((inner_name, inner_value)) = assignment(value)
        && names::classify(inner_name).is_some_and(|kind| is_secret(kind, inner_name, inner_value))
    {
        return vec![inner_value];
    }
    let fields = FieldFinder::new(TextSyntax::Data).find(value.as_bytes());
    let parts = fields.iter().filter_map(|field| Some((field, value.get(field.range.clone())?)));
    parts.filter(|(field, part)| is_secret(field.kind, &field.name, part)).map(|(_, part)| part).collect()
}

/// Returns the secrets in the words of a command: `--name=VALUE`, `--name VALUE`, `name=VALUE`, and those inside other words.
#[must_use]
pub fn in_words<'a>(words: &[&'a str]) -> Vec<&'a str> {
    let previous_words = [""].into_iter().chain(words.iter().copied());
    previous_words.zip(words.iter().copied()).flat_map(|(previous, word)| in_word(previous, word)).collect()
}

/// Returns the secrets in one word of a command. The word before it may be the option that it belongs to.
fn in_word<'a>(previous: &str, word: &'a str) -> Vec<&'a str> {
    if let Some(option) = previous.strip_prefix("--")
        && is_name(option)
        && !names::is_switch(option)
        && names::classify(option).is_some()
        && !word.starts_with('-')
    {
        return in_value(option, word);
    }
    let (name, value) = assignment(word).unwrap_or(("", word));
    in_value(name, value)
}

/// Returns whether an option names a command that prints a secret, as `password_script` does.
#[must_use]
pub fn is_script(name: &str) -> bool {
    names::classify(name) == Some(NameKind::Command)
}

/// Returns whether a value whose name says nothing looks like a token, so that it can be masked without harm to other text.
#[must_use]
pub fn looks_like_token(value: &str) -> bool {
    let is_place = value.starts_with(['/', '.']) || value.contains("://") || is_object_name(value.as_bytes());
    looks_random(value.as_bytes()) && !is_place
}

fn is_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}

/// Splits `name=value` or `--name=value`.
fn assignment(word: &str) -> Option<(&str, &str)> {
    word.split_once('=')
        .map(|(name, value)| (name.trim_start_matches('-'), value))
        .filter(|(name, _)| is_name(name))
}

/// Returns whether a value under a name of this kind is a secret.
///
/// A placeholder such as `<token>`, a switch such as `yes` and an order such as `off` never are. Under an ambiguous name, a
/// value is one if the name speaks of a token, if it is a login such as `ops:walnut`, or if it looks random.
fn is_secret(kind: NameKind, name: &str, value: &str) -> bool {
    let lower = value.to_ascii_lowercase();
    let is_placeholder = value.bytes().all(|byte| byte == b'*')
        || [('<', '>'), ('{', '}')].iter().any(|(open, close)| {
            value.strip_prefix(*open).and_then(|rest| rest.strip_suffix(*close)).is_some_and(is_name)
        });
    let is_switch = [SWITCHES, SETTINGS, "0 1"].iter().any(|list| names::is_in(list, &lower));
    if is_placeholder || is_switch || is_order_word(value.as_bytes()) {
        return false;
    }
    let is_file = is_path(value.as_bytes());
    match kind {
        // `--credentials` and `--secret` often take a file.
        NameKind::Password => {
            !is_setting(name, value.as_bytes()) && (!is_file || name.to_ascii_lowercase().contains("pass"))
        }
        NameKind::Token => value.len() >= SHORTEST && !is_file,
        NameKind::Ambiguous => {
            // The key of a SCSI reservation says which node an order is for.
            let words = names::words(name);
            let is_reservation = words.iter().any(|word| word == "key")
                && u64::from_str_radix(lower.trim_start_matches("0x"), 16).is_ok();
            let is_login = value.split_once(':').is_some_and(|(user, password)| {
                is_name(user) && password.len() >= SHORTEST && !password.starts_with("//")
            });
            let is_named_token = names::has_inner_token(&words) && is_secret(NameKind::Token, name, value);
            is_named_token || is_login || looks_like_token(value) && !is_reservation
        }
        NameKind::Command | NameKind::User => false,
    }
}

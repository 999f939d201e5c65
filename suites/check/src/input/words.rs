//! Splits lines into words and `NAME=VALUE` pairs, as a shell does and as pcs prints them.

use std::collections::BTreeMap;

use fencelab_base::shell::split_words;
use regex::regex;

/// Splits a line as a shell does. Returns `None` if a quote is not closed.
pub(super) fn split(line: &str) -> Option<Vec<String>> {
    // Where the lines of a command were run together, their backslashes stand before blanks.
    split_words(&line.replace(" \\ ", " ")).ok()
}

/// Splits a word at its `=`, if it begins with the name of an option.
pub(super) fn pair(word: &str) -> Option<(&str, &str)> {
    word.split_once('=').filter(|(name, _)| regex!(r"^[A-Za-z_#$][\w.#-]*$").is_match(name))
}

/// Splits pairs as pcs prints them: a value has quotes only if it has a blank or a `=`. Words that are no pairs
/// have no value. Returns `None` if a quote is not closed.
pub(super) fn printed_pairs(line: &str) -> Option<Vec<(String, Option<String>)>> {
    let word = regex!(
        r#"^(?:(?<name>[A-Za-z_#][\w.#-]*)=(?:"(?<double>(?:\\"|.)*?)"|'(?<single>[^']*)'|(?<plain>\S*))|\S+)(?:\s+|$)"#
    );
    let mut pairs = Vec::new();
    let mut rest = line.trim_start();
    while let Some(found) = word.captures(rest) {
        rest = &rest[found[0].len()..];
        let Some(name) = found.name("name") else {
            pairs.push((found[0].trim_end().to_owned(), None));
            continue;
        };
        let plain = found.name("plain").map(|value| value.as_str());
        if plain.is_some_and(|value| value.starts_with('"') && value.matches('"').count() == 1) {
            return None;
        }
        let double = found.name("double").map(|value| value.as_str().replace("\\\"", "\""));
        let other = found.name("single").map(|value| value.as_str()).or(plain).map(str::to_owned);
        pairs.push((name.as_str().to_owned(), double.or(other)));
    }
    Some(pairs)
}

/// One command of a line of a shell.
#[derive(Default)]
pub(super) struct ShellCommand {
    /// Its text, in which the known variables are replaced.
    pub(super) text: String,
    /// The commands that its output is piped to.
    pub(super) piped_to: String,
    /// Whether its output goes through a program that may drop lines.
    pub(super) is_filtered: bool,
    /// Whether a `;` ends it in the middle of a word, as in a host map without quotes.
    pub(super) is_cut: bool,
}

/// Splits a line at `;`, `&&` and `||`, and drops its comment and redirections.
pub(super) fn shell_commands(line: &str, variables: &BTreeMap<String, String>) -> Vec<ShellCommand> {
    let token = regex!(
        r#"^(?s:(?<literal>\\.|'[^']*'|<\w[^<>=]*>|<\w+ for=[\w.-]+>)|(?<quoted>"(?:\\.|[^"\\])*")|(?<end>;|&&|\s&(?:\s|$)|\|\|)|(?<pipe>\|\s*(?<filter>\w*))|(?<dropped>\s#.*|\s[12&]?>>?\s*\S+)|(?<plain>\$\{\w+\}|\$?\w+|.))"#
    );
    let mut commands = Vec::new();
    let mut command = ShellCommand::default();
    let mut is_piped = false;
    let mut rest = line;
    while let Some(found) = token.captures(rest) {
        let text = &found[0];
        rest = &rest[text.len()..];
        if found.name("end").is_some() {
            command.is_cut = regex!(r"^[\w.-]+:").is_match(rest);
            commands.push(std::mem::take(&mut command));
            is_piped = false;
        } else if let Some(filter) = found.name("filter") {
            command.is_filtered |= !["cat", "less", "more", "tee"].contains(&filter.as_str());
            command.piped_to += text;
            is_piped = true;
        } else if found.name("dropped").is_some() {
            continue;
        } else if is_piped {
            command.piped_to += text;
        } else if text.starts_with('<') {
            // A placeholder such as `<your password>` stays one word.
            command.text += &text.replace([' ', '='], "_");
        } else if found.name("literal").is_some() {
            command.text += text;
        } else {
            command.text += &expand(text, variables);
        }
    }
    commands.push(command);
    commands
}

/// Replaces the variables that are known. The others stay, and later count as placeholders.
fn expand(text: &str, variables: &BTreeMap<String, String>) -> String {
    let value = |found: &regex::Captures<'_>| {
        let name = found.get(1).or(found.get(2)).map_or("", |name| name.as_str());
        variables.get(name).map_or(&found[0], String::as_str).to_owned()
    };
    regex!(r"\\.|\$\{(\w+)\}|\$(\w+)").replace_all(text, value).into_owned()
}

/// Returns whether a shell or a template would replace a word by others.
pub(super) fn is_computed(word: &str) -> bool {
    word.contains(['$', '`', '{', '*', '<'])
}

/// Returns the last part of a path.
pub(super) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

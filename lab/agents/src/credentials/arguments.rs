//! Keeps the secrets that the command line passes on to an agent out of reports and errors.
//!
//! Such a secret is the value in `--option NAME=VALUE` or `--env NAME=VALUE`. Both may also be written as one word, as
//! in `--option=NAME=VALUE`. Only the value is masked.

use std::sync::OnceLock;

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::scan::given;

/// The options of this program whose `NAME=VALUE` is meant for an agent.
const PASSED_ON: [&str; 2] = ["--option", "--env"];

static SHOWN_COMMAND: OnceLock<Vec<String>> = OnceLock::new();

fn own_arguments() -> Vec<String> {
    std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect()
}

/// Returns the arguments of this program without their secrets.
pub(crate) fn masked() -> impl Iterator<Item = String> {
    let mut words = mask_words(&own_arguments());
    if let Some((command, end)) = SHOWN_COMMAND.get().zip(words.iter().position(|word| word == "--")) {
        words.splice(end + 1.., command.iter().cloned());
    }
    words.into_iter()
}

/// Sets what [`masked`] shows in place of the user's command after `--`.
pub(crate) fn show_command_as(words: Vec<String>) {
    SHOWN_COMMAND.get_or_init(|| words);
}

/// Masks the secrets in a message that quotes arguments of this program.
pub fn mask_quoted(message: &str) -> String {
    let words = own_arguments();
    let changed = words.iter().zip(mask_words(&words)).filter(|(word, masked)| *word != masked);
    changed.fold(message.to_owned(), |message, (word, masked)| {
        message.replace(value_of(word), value_of(&masked))
    })
}

/// Returns what follows `--option=` or `--env=`, or else the whole word.
fn value_of(word: &str) -> &str {
    match word.split_once('=') {
        Some((option, value)) if PASSED_ON.contains(&option) => value,
        _ => word,
    }
}

fn mask_words(words: &[String]) -> Vec<String> {
    let previous = [""].into_iter().chain(words.iter().map(String::as_str));
    previous.zip(words).map(|(previous, word)| mask_word(previous, word)).collect()
}

/// Masks the value of a word if it is a secret for an agent. `previous` is the word before it.
fn mask_word(previous: &str, word: &str) -> String {
    let assignment = value_of(word);
    let is_joined_to_option = assignment != word;
    let is_for_agent = PASSED_ON.contains(&previous) || is_joined_to_option;
    let is_secret_for_agent = is_for_agent && !given::in_words(&[assignment]).is_empty();
    if !is_secret_for_agent {
        return word.to_owned();
    }
    let option = &word[..word.len() - assignment.len()];
    let name = assignment.split('=').next().unwrap_or_default();
    format!("{option}{name}={PLACEHOLDER}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_meant_for_the_agent_is_masked() {
        let line =
            "test --option api_token=§ --env=MY_TOKEN=§ --env MY_TOKEN --env A=b --credentials=login.txt";
        let words: Vec<String> = line.replace('§', "Walnut77").split(' ').map(str::to_owned).collect();
        assert_eq!(mask_words(&words).join(" "), line.replace('§', PLACEHOLDER));
    }
}

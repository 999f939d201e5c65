//! Keeps the secrets that the command line passes on to an agent out of reports and errors.

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::scan::given;

/// The options of this program whose `NAME=VALUE` is meant for an agent.
const PASSED_ON: [&str; 2] = ["--option", "--env"];

fn own_arguments() -> Vec<String> {
    std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect()
}

/// Returns the arguments of this program without their secrets.
pub(crate) fn masked() -> impl Iterator<Item = String> {
    mask_words(&own_arguments()).into_iter()
}

/// Masks the secrets in a message that quotes arguments of this program.
pub(crate) fn mask_quoted(message: &str) -> String {
    let words = own_arguments();
    let changed = words.iter().zip(mask_words(&words)).filter(|(word, masked)| *word != masked);
    changed.fold(message.to_owned(), |message, (word, masked)| {
        message.replace(value_of(word), value_of(&masked))
    })
}

/// Returns what follows `--option=`, or else the whole word.
fn value_of(word: &str) -> &str {
    word.split_once('=').filter(|(option, _)| PASSED_ON.contains(option)).map_or(word, |(_, value)| value)
}

fn mask_words(words: &[String]) -> Vec<String> {
    let previous = [""].into_iter().chain(words.iter().map(String::as_str));
    let mask = |(previous, word): (&str, &String)| {
        let value = value_of(word);
        if !PASSED_ON.contains(&previous) && value == word {
            return word.clone();
        }
        let name = value.split('=').next().unwrap_or_default();
        match given::in_words(&[value]).is_empty() {
            true => word.clone(),
            false => format!("{}{name}={PLACEHOLDER}", &word[..word.len() - value.len()]),
        }
    };
    previous.zip(words).map(mask).collect()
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

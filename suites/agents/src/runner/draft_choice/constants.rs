//! Finds the texts in an agent's source that may be further states of its device.

use std::collections::BTreeSet;

use fencelab_devices::wording::plainly_means_off;
use fencelab_learn::{StateWords, TriedState};

/// The most constants that are tried. Each costs one run of the agent.
const TRIED_LIMIT: usize = 24;
const LENGTHS: std::ops::RangeInclusive<usize> = 3..=24;

/// Returns the quoted words of a source that stand nearest to a known state, as in a table of states.
pub(super) fn further_states(source: &str, words: &StateWords) -> Vec<TriedState> {
    let quoted = quoted_words(source);
    let is_known =
        |text: &str| [&*words.on, &*words.off, "on", "off"].iter().any(|it| it.eq_ignore_ascii_case(text));
    let known = Vec::from_iter(quoted.iter().filter(|(_, text)| is_known(text)).map(|(at, _)| *at));

    let mut candidates =
        Vec::from_iter(quoted.iter().filter(|(_, text)| {
            LENGTHS.contains(&text.len()) && !is_known(text) && !plainly_means_off(text)
        }));
    candidates.sort_by_cached_key(|(at, _)| known.iter().map(|other| other.abs_diff(*at)).min());

    let mut names = BTreeSet::new();
    let states =
        candidates.into_iter().map(|(_, text)| TriedState { shows: (*text).to_owned(), is_on: false });
    states.filter(|state| names.insert(state.name())).take(TRIED_LIMIT).collect()
}

/// Returns each text of one or two words between quotes, with its offset.
fn quoted_words(source: &str) -> Vec<(usize, &str)> {
    let word_at = |(at, quote): (usize, &str)| {
        let rest = &source[at + 1..];
        let end = rest.find(|letter: char| !letter.is_ascii_alphabetic() && !"_- ".contains(letter))?;
        let text = &rest[..end];
        let is_word = text.starts_with(char::is_alphabetic) && text.ends_with(char::is_alphabetic);
        (is_word && rest[end..].starts_with(quote) && text.matches(' ').count() <= 1).then_some((at, text))
    };
    source.match_indices(['"', '\'']).filter_map(word_at).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_words_beside_a_known_state_come_first_and_those_for_off_are_left_out() {
        let source = r#"URL = "vms"; STATES = {'UP': "on", 'SUSPENDED': "off", 'HALTED': "off", 'Powering off': "off"}"#;
        let states = further_states(source, &StateWords { on: "UP".to_owned(), off: "HALTED".to_owned() });

        assert_eq!(Vec::from_iter(states.iter().map(TriedState::name)), ["suspended", "powering-off", "vms"]);
    }
}

//! Finds the texts in an agent's source that may be further states of its device.

use std::collections::BTreeSet;

use fencelab_devices::wording::plainly_means_off;
use fencelab_learn::{StateWords, TriedState};

/// The most constants that are tried. Each costs one run of the agent.
const TRIED_LIMIT: usize = 24;
const LENGTHS: std::ops::RangeInclusive<usize> = 3..=24;

/// Returns the constants of a source that its agent takes for off. `read_as_off` keeps those of some states.
///
/// One that it also takes for off when it is misspelt is no state that the agent knows.
pub(super) fn taken_for_off(
    source: &str,
    words: &StateWords,
    read_as_off: &dyn Fn(Vec<TriedState>) -> Vec<TriedState>,
) -> Vec<TriedState> {
    let mut states = read_as_off(further_states(source, words));
    states.retain(|state| read_as_off(vec![misspell(state)]).is_empty());
    states
}

fn misspell(state: &TriedState) -> TriedState {
    let mut shows = state.shows.clone();
    let last = if shows.pop().is_some_and(|last| last.eq_ignore_ascii_case(&'q')) { 'z' } else { 'q' };
    shows.push(last);
    TriedState { shows, is_on: state.is_on }
}

/// Returns whether a device shows its states as words, and not as numbers, letters or truth values.
fn has_words(words: &StateWords) -> bool {
    let both = [words.on.to_lowercase(), words.off.to_lowercase()];
    let is_number = |text: &String| text.trim_start_matches("0x").chars().all(|it| it.is_ascii_hexdigit());
    let is_word =
        |text: &String| text.matches(char::is_alphabetic).count() > 1 && text.parse::<bool>().is_err();
    !both.iter().all(is_number) && both.iter().any(is_word)
}

/// Returns the quoted words of a source that stand nearest to a known state, as in a table of states.
fn further_states(source: &str, words: &StateWords) -> Vec<TriedState> {
    if !has_words(words) {
        return Vec::new();
    }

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

    fn state_words(on: &str, off: &str) -> StateWords {
        StateWords { on: on.to_owned(), off: off.to_owned() }
    }

    #[test]
    fn no_word_is_tried_where_the_device_has_none() {
        for (on, off) in [("ff", "fb"), ("0x0F", "0x0B"), ("Y", "N"), ("True", "False")] {
            assert!(further_states(r#"{"default": "off"}"#, &state_words(on, off)).is_empty(), "{on}");
        }
    }

    #[test]
    fn a_word_that_only_begins_like_the_one_for_off_is_no_state() {
        let read_as_off = |mut states: Vec<TriedState>| {
            states.retain(|state| state.shows.starts_with('d') || state.shows == "suspended");
            states
        };

        let states = taken_for_off("'up' 'default' 'suspended'", &state_words("up", "down"), &read_as_off);

        assert_eq!(Vec::from_iter(states.iter().map(TriedState::name)), ["suspended"]);
    }
}

//! Decides whether a request may be a recorded one for another plug.
//!
//! This only chooses the answer that lets a client go on. Where the plug really stands is shown by comparing its calls.

use std::collections::BTreeMap;

use super::volatile::ECHO;
use crate::wording::{ANY_VALUE, arguments};

/// The plug of a recording, and the one for which its client is called now.
#[derive(Clone, Copy, Debug)]
pub(super) struct PlugPair<'a> {
    pub(super) recorded: &'a str,
    pub(super) other: &'a str,
}

/// A request that resembles a recorded one.
#[derive(Debug, Eq, PartialEq)]
pub(super) struct Likeness {
    /// Its words, with the recorded ones in the places that may hold any value.
    pub(super) words: Vec<String>,
    /// The number of words that differ.
    pub(super) distance: usize,
}

/// Returns the runs of letters and digits in a request.
pub(super) fn words(text: &str) -> Vec<String> {
    let parts = text.split(|letter: char| !letter.is_alphanumeric());
    parts.filter(|part| !part.is_empty()).map(str::to_owned).collect()
}

/// Returns `None` if two requests differ in more than numbers and the names of plugs.
pub(super) fn compare(recorded: &str, sent: &str, plugs: PlugPair<'_>) -> Option<Likeness> {
    let (recorded, sent) = (arguments(recorded), arguments(sent));
    if recorded.len() != sent.len() {
        return None;
    }

    let mut likeness = Likeness { words: Vec::new(), distance: 0 };
    for (known, new) in recorded.into_iter().zip(sent) {
        if known == new || known == ANY_VALUE || known.contains(ECHO) {
            likeness.words.extend(words(known));
            continue;
        }
        likeness.distance += distance(known, new, plugs)?;
        likeness.words.extend(words(new));
    }
    Some(likeness)
}

fn distance(known: &str, new: &str, plugs: PlugPair<'_>) -> Option<usize> {
    let (known_words, new_words) = (words(known), words(new));
    if known_words.len() != new_words.len() {
        return (known.replace(plugs.recorded, plugs.other) == new).then_some(1);
    }

    let name = words(&plugs.recorded.to_lowercase());
    let mut count = 0;
    for (known, new) in known_words.iter().zip(&new_words).filter(|(known, new)| known != new) {
        if !(has_digit(known) && has_digit(new)
            || name.contains(&known.to_lowercase())
            || is_next_letter(known, new, plugs))
        {
            return None;
        }
        count += 1;
    }
    Some(count)
}

/// Returns whether two letters are as far apart as the numbers of the plugs, as C and D are for plugs 3 and 4.
fn is_next_letter(known: &str, new: &str, plugs: PlugPair<'_>) -> bool {
    let ([known], [new]) = (known.as_bytes(), new.as_bytes()) else { return false };
    let (Ok(recorded), Ok(other)) = (plugs.recorded.parse::<u8>(), plugs.other.parse::<u8>()) else {
        return false;
    };
    i16::from(*new) - i16::from(*known) == i16::from(other) - i16::from(recorded)
}

fn has_digit(word: &str) -> bool {
    word.contains(|letter: char| letter.is_ascii_digit())
}

/// Returns a recorded answer that repeats the words of a new request, as a terminal would.
pub(crate) fn with_sent_words(answer: &str, recorded: &str, sent: &str) -> String {
    let (recorded, sent) = (words(recorded), words(sent));
    let letters = Vec::from_iter(answer.chars());

    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    let mut changed = String::new();
    for piece in letters.chunk_by(|a, b| a.is_alphanumeric() == b.is_alphanumeric()).map(String::from_iter) {
        // If the request has a word twice, as in `#3 get 3`, the answer repeats both in their order.
        let places = recorded.iter().zip(&sent).filter(|(known, _)| **known == piece);
        let count = counts.entry(piece.clone()).or_default();
        changed += places.cycle().nth(*count).map_or(&piece, |(_, new)| new);
        *count += 1;
    }
    changed
}

#[cfg(test)]
mod tests {
    use super::*;

    fn distance(recorded: &str, sent: &str, [plug, other]: [&str; 2]) -> Option<usize> {
        compare(recorded, sent, PlugPair { recorded: plug, other }).map(|likeness| likeness.distance)
    }

    #[test]
    fn numbers_and_the_name_of_the_plug_may_differ() {
        assert_eq!(distance("set 1.3.9.2 = 0", "set 1.3.9.3 = 0", ["3", "4"]), Some(1));
        assert_eq!(distance("/set?p3=0", "/set?p4=0", ["3", "4"]), Some(1));
        assert_eq!(distance("off C", "off D", ["c", "e"]), Some(1));
        assert_eq!(distance("off C", "off D", ["3", "4"]), Some(1));
        assert_eq!(distance("stop web", "stop db-01", ["web", "db-01"]), Some(1));
    }

    #[test]
    fn another_verb_is_another_request() {
        assert_eq!(distance("off 3", "get 3", ["3", "4"]), None);
        assert_eq!(distance("off", "version", ["3", "4"]), None);
    }

    #[test]
    fn an_answer_repeats_only_whole_words() {
        assert_eq!(with_sent_words("off 3\r\n3 of 30 done", "off 3", "off 4"), "off 4\r\n4 of 30 done");
    }

    #[test]
    fn a_counter_that_equals_the_plug_keeps_its_value() {
        assert_eq!(with_sent_words("#3 val 3 open", "#3 get 3", "#3 get 4"), "#3 val 4 open");
    }
}

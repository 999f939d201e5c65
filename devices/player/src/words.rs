//! Splits answers into words, and finds the names and states of plugs among them.

use std::ops::Range;

use fencelab_devices::Power;
use fencelab_devices::wording::STATE_PAIRS;
pub use fencelab_devices::wording::usual_meaning;

/// The units of a duration, in the singular.
const TIME_UNITS: [&str; 9] = ["sec", "second", "min", "minute", "hour", "day", "week", "month", "year"];
/// The most words of a duration, as in `less than a second`.
const DURATION_WORDS: usize = 4;

/// The least number of zeros and ones in a row that are taken for one digit for each plug.
const BITS: usize = 8;
/// The same at the end of a line, where a number that is taken for such digits moves no other word.
const BITS_AT_END: usize = 4;

/// The place of a word: the index of its line, and its index in that line. In JSON and XML, each path counts as a line.
pub type WordPosition = (usize, usize);

/// A word of an answer. A number with a decimal point is one word, so that a changing load does not move the others.
#[derive(Clone, Debug)]
pub struct AnswerWord<'a> {
    /// The word itself.
    pub text: &'a str,
    /// Its line, and its index there.
    pub position: WordPosition,
    /// Its bytes in the answer.
    pub range: Range<usize>,
}

/// Returns the words of an answer, in the order of their positions.
pub fn split(answer: &str) -> Vec<AnswerWord<'_>> {
    let bytes = answer.as_bytes();
    let is_digit = |at: Option<usize>| at.and_then(|at| bytes.get(at)).is_some_and(u8::is_ascii_digit);
    let mut words = Vec::new();
    let mut line_index = 0;
    let mut word_index = 0;
    let mut start = None;
    for (at, c) in answer.char_indices().chain([(answer.len(), '\n')]) {
        let is_point = c == '.' && is_digit(at.checked_sub(1)) && is_digit(Some(at + 1));
        if c.is_alphanumeric() || "-_".contains(c) || is_point {
            start.get_or_insert(at);
            continue;
        }
        if let Some(from) = start.take() {
            let bits_min = if "\r\n".contains(c) { BITS_AT_END } else { BITS };
            let is_bits = at - from >= bits_min && bytes[from..at].iter().all(|byte| b"01".contains(byte));
            let length = if is_bits { 1 } else { at - from };
            for from in (from..at).step_by(length) {
                words.push(AnswerWord {
                    text: &answer[from..from + length],
                    position: (line_index, word_index),
                    range: from..from + length,
                });
                word_index += 1;
            }
        }
        if c == '\n' {
            line_index += 1;
            word_index = 0;
        }
    }
    words
}

/// Returns the index of the word at a position.
pub fn index_at(words: &[AnswerWord<'_>], position: WordPosition) -> Option<usize> {
    words.binary_search_by_key(&position, |word| word.position).ok()
}

/// Returns whether the word at a position is a unit of time, or stands shortly before one in its line.
pub fn is_in_duration(words: &[AnswerWord<'_>], position: WordPosition) -> bool {
    let rest = index_at(words, position).map_or(&[][..], |index| &words[index..]);
    let mut near = rest.iter().take(DURATION_WORDS).filter(|word| word.position.0 == position.0);
    near.any(|word| TIME_UNITS.iter().any(|unit| word.text.trim_end_matches('s').eq_ignore_ascii_case(unit)))
}

/// Returns the words for on and off, of which `word` is one. The other is the first of `seen` that means the opposite, or else the
/// usual opposite in the same case of letters.
pub fn pair_of<'w>(word: &str, mut seen: impl Iterator<Item = &'w str>) -> Option<[String; 2]> {
    let power = usual_meaning(word)?;
    let guess = || {
        let last = word.rsplit(['-', '_']).next()?;
        let (on, off) = STATE_PAIRS
            .iter()
            .find(|(on, off)| on.eq_ignore_ascii_case(last) || off.eq_ignore_ascii_case(last))?;
        let opposite = if power == Power::On { off } else { on };
        // `Down` follows `Up`, and `poweredOff` follows `poweredOn`.
        let is_capital = |at: usize| last.as_bytes()[at.min(last.len() - 1)].is_ascii_uppercase();
        let letters =
            opposite.char_indices().map(|(at, c)| if is_capital(at) { c.to_ascii_uppercase() } else { c });
        Some(word[..word.len() - last.len()].chars().chain(letters).collect())
    };
    let opposite = seen
        .find(|candidate| usual_meaning(candidate) == Some(power.opposite()))
        .map(str::to_owned)
        .or_else(guess)?;
    Some(if power == Power::On { [word.to_owned(), opposite] } else { [opposite, word.to_owned()] })
}

/// Returns whether a name is unlikely to stand in a text by chance, as a number may.
pub fn is_distinctive(name: &str) -> bool {
    name.len() > 2 && name.parse::<f64>().is_err()
}

/// Returns the places at which a name stands without touching a letter or a digit.
pub fn places<'t>(text: &'t str, name: &'t str) -> impl Iterator<Item = Range<usize>> + 't {
    let is_free = |place: &Range<usize>| {
        !text[..place.start].ends_with(char::is_alphanumeric)
            && !text[place.end..].starts_with(char::is_alphanumeric)
    };
    text.match_indices(name)
        .map(|(at, _)| at..at + name.len())
        .filter(move |place| !place.is_empty() && is_free(place))
}

/// Returns a number as a name, with zeros in front if the known plug has them.
pub fn numbered_like(plug: &str, number: impl std::fmt::Display) -> String {
    let width = if plug.starts_with('0') { plug.len() } else { 0 };
    format!("{number:0width$}")
}

/// Returns the numbers of all plugs, if the known plug has the number of its place, from 0 or from 1.
pub fn counted(count: usize, place: usize, plug: &str) -> Option<Vec<String>> {
    let first = plug.parse::<usize>().ok()?.checked_sub(place).filter(|first| *first <= 1)?;
    Some((first..first + count).map(|number| numbered_like(plug, number)).collect())
}

/// Returns the number in a word that has just one, such as `3` for `P03`.
pub fn number_in(word: &str) -> Option<u32> {
    word.trim_matches(|c: char| !c.is_ascii_digit()).parse().ok()
}

/// Returns whether a word is the name of a plug, or has its number.
pub fn names(word: &str, plug: &str) -> bool {
    word == plug || number_in(word).is_some_and(|number| plug.parse() == Ok(number))
}

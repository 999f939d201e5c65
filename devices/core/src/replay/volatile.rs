//! Finds the words of requests that differ between two equal calls, such as a random id.

use std::collections::{BTreeMap, BTreeSet};

/// The text that stands for a volatile word. It is a number, so that JSON stays valid wherever it stands.
pub const ECHO: &str = "734003339";

/// A shorter word may stand in an answer by chance.
const SHORTEST_ECHO: usize = 4;

/// The two pieces before a word without their spaces, as in `id` and `":"`. The first word has an empty name.
type Label<'a> = (&'a str, &'a str);

/// The texts of the requests of one call.
#[derive(Clone, Debug)]
pub struct SentTexts {
    /// Whether it asks for the status of the plug. Two such calls are equal.
    pub is_status: bool,
    /// One text for each request.
    pub texts: Vec<String>,
}

/// The places of requests at which each call has other words.
#[derive(Clone, Debug, Default)]
pub struct VolatileWords {
    /// The words that differ between two equal calls. Each of them occurs in a single call.
    words: BTreeSet<String>,
    /// The labels of the numbers that count the requests of a call.
    counters: BTreeSet<(String, String)>,
}

/// The requests of a call, each split into its pieces.
type SplitCall<'a> = Vec<Vec<&'a str>>;

impl VolatileWords {
    /// Compares calls that are about one plug.
    #[must_use]
    pub fn find(calls: &[SentTexts], plug: &str) -> Self {
        let split =
            Vec::from_iter(calls.iter().map(|call| Vec::from_iter(call.texts.iter().map(|it| pieces(it)))));
        let statuses = calls.iter().zip(&split).filter(|(call, _)| call.is_status);
        let statuses = Vec::from_iter(statuses.map(|(_, requests)| requests));

        let mut labels: BTreeSet<Label<'_>> = BTreeSet::new();
        for (first, second) in statuses.windows(2).flat_map(|pair| pair[0].iter().zip(pair[1])) {
            for ((_, label, word), (_, other_label, other_word)) in labelled(first).zip(labelled(second)) {
                // A request without an id begins with its verb.
                let may_be_id = !label.0.is_empty() || [word, other_word].concat().contains(char::is_numeric);
                labels.extend((label == other_label && word != other_word && may_be_id).then_some(label));
            }
        }

        // The same label may stand before a constant elsewhere, and above all before the id of the plug.
        let mut callers: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
        for (call, requests) in split.iter().enumerate() {
            for piece in requests.iter().flatten() {
                callers.entry(piece).or_default().insert(call);
            }
        }

        let all = || split.iter().flatten().flat_map(|request| labelled(request));
        let volatile = all()
            .filter(|(_, label, word)| labels.contains(label) && *word != plug && callers[word].len() == 1);
        let numbered = BTreeSet::from_iter(
            all().filter(|(.., word)| word.parse::<u64>().is_ok()).map(|(_, label, _)| label),
        );
        let counters = numbered.into_iter().filter(|label| is_counter(*label, &split));
        Self {
            words: volatile.map(|(.., word)| word.to_owned()).collect(),
            counters: counters.map(|(name, sign)| (name.to_owned(), sign.to_owned())).collect(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.words.is_empty() && self.counters.is_empty()
    }

    pub(super) fn extend(&mut self, other: Self) {
        self.words.extend(other.words);
        self.counters.extend(other.counters);
    }

    fn is_volatile(&self, label: Label<'_>, word: &str) -> bool {
        self.words.contains(word) || self.counters.iter().any(|(name, sign)| (&**name, &**sign) == label)
    }

    /// Returns a part of a recorded request, with [`ECHO`] for each volatile word.
    #[must_use]
    pub fn in_request(&self, text: &str) -> String {
        let recorded = pieces(text);
        let mut changed =
            Vec::from_iter(recorded.iter().map(|it| if self.words.contains(*it) { ECHO } else { it }));
        for (place, ..) in labelled(&recorded).filter(|(_, label, word)| self.is_volatile(*label, word)) {
            changed[place] = ECHO;
        }
        changed.concat()
    }

    /// Returns an answer with [`ECHO`] where it repeats the first volatile word of its request.
    #[must_use]
    pub fn in_answer(&self, request: &str, answer: &str) -> String {
        let mut pairs = self.pair(request, &self.in_request(request));
        pairs.words.truncate(1);
        pairs.echo(answer)
    }

    /// Compares a part of a new request with that of a recorded one, and pairs the words at its volatile places.
    pub(crate) fn pair(&self, recorded: &str, sent: &str) -> WordPairs {
        let mut pairs = WordPairs::default();
        if self.is_empty() {
            return pairs;
        }

        let (recorded, mut sent) = (pieces(recorded), pieces(sent));
        let mut unpaired = Vec::from_iter(labelled(&sent));
        for (_, label, word) in labelled(&recorded) {
            let Some(next) = unpaired.iter().position(|(_, other, _)| *other == label) else { continue };
            let (place, _, new_word) = unpaired.remove(next);
            if self.is_volatile(label, word) {
                sent[place] = word;
                pairs.words.push([label.0, word, new_word].map(str::to_owned));
            }
        }
        pairs.as_recorded = (!pairs.words.is_empty()).then(|| sent.concat());
        pairs
    }
}

/// Returns whether the number after a label grows with each request of each call.
///
/// A list that asks for one plug after the other looks like that too. So one call must also count different requests.
fn is_counter(label: Label<'_>, calls: &[SplitCall<'_>]) -> bool {
    let mut is_shown = false;
    for call in calls {
        let mut numbers = Vec::new();
        let mut forms = BTreeSet::new();
        for request in call {
            for (place, _, word) in labelled(request).filter(|(_, other, _)| *other == label) {
                numbers.push(word.parse::<u64>().ok());
                forms.insert([&request[..place], &request[place + 1..]]);
            }
        }

        if numbers.contains(&None) || !numbers.is_sorted_by(|earlier, later| earlier < later) {
            return false;
        }
        // A poll that comes again shows that the number is no part of what is asked.
        is_shown |= forms.len() > 1 && forms.len() < numbers.len();
    }
    is_shown
}

/// The words that a client has sent in place of recorded volatile ones.
#[derive(Debug, Default)]
pub(crate) struct WordPairs {
    /// The client's text with the recorded words in their places, if there are any.
    pub(crate) as_recorded: Option<String>,
    /// The name before each word, the recorded word, and the new one.
    words: Vec<[String; 3]>,
}

impl WordPairs {
    /// Returns a recorded answer that repeats the new words.
    pub(crate) fn echo(&self, answer: &str) -> String {
        let recorded = pieces(answer);
        let echoed =
            (0..recorded.len()).map(|place| self.new_word(&recorded, place).unwrap_or(recorded[place]));
        echoed.collect()
    }

    /// Returns whether an answer repeats any of the recorded words.
    pub(crate) fn is_echoed_in(&self, answer: &str) -> bool {
        let recorded = pieces(answer);
        (0..recorded.len()).any(|place| self.new_word(&recorded, place).is_some())
    }

    fn new_word(&self, answer: &[&str], place: usize) -> Option<&str> {
        let has_name = |name: &str| match place.checked_sub(2) {
            Some(before) => answer[before] == name || name.is_empty() && answer[place - 1].contains('\n'),
            None => name.is_empty(),
        };
        let echoed = self.words.iter().find(|[name, recorded, _]| {
            answer[place] == recorded && (recorded.len() >= SHORTEST_ECHO || has_name(name))
        });
        echoed.map(|[.., new_word]| new_word.as_str())
    }
}

/// Returns whether a letter continues a word.
#[must_use]
pub fn is_in_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '-' || letter == '_'
}

/// Splits a text into its words and what stands between them. A number with a decimal point is one word.
#[must_use]
pub fn pieces(text: &str) -> Vec<&str> {
    let mut pieces = Vec::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let is_digit =
            |at: Option<usize>| at.and_then(|at| rest.as_bytes().get(at)).is_some_and(u8::is_ascii_digit);
        let is_decimal_point =
            |at: usize| rest.as_bytes()[at] == b'.' && is_digit(at.checked_sub(1)) && is_digit(Some(at + 1));
        let mut letters = rest.char_indices();
        let other =
            letters.find(|(at, letter)| is_in_word(*letter) != is_in_word(first) && !is_decimal_point(*at));
        let end = other.map_or(rest.len(), |(at, _)| at);
        let (piece, behind) = rest.split_at(end);
        pieces.push(piece);
        rest = behind;
    }
    pieces
}

/// Returns the ranges in which two lists of [`pieces`] differ.
#[must_use]
pub fn changes(left: &[&str], right: &[&str]) -> Vec<(std::ops::Range<usize>, std::ops::Range<usize>)> {
    // In a list of equal words, a diff may take one changed word for an insertion and a deletion.
    let differing = Vec::from_iter((0..left.len()).filter(|at| left.get(*at) != right.get(*at)));
    if left.len() == right.len() && 4 * differing.len() < left.len() {
        return differing.into_iter().map(|at| (at..at + 1, at..at + 1)).collect();
    }

    // Only the lengths of the operations are reliable: an insertion may name another position in the left text.
    let mut changes = Vec::new();
    let (mut in_left, mut in_right) = (0..0, 0..0);
    for operation in similar::capture_diff_slices(similar::Algorithm::Myers, left, right) {
        in_left = in_left.end..in_left.end + operation.old_range().len();
        in_right = in_right.end..in_right.end + operation.new_range().len();
        if operation.tag() != similar::DiffTag::Equal {
            changes.push((in_left.clone(), in_right.clone()));
        }
    }
    changes
}

/// Returns each word with its index and its label.
fn labelled<'a>(pieces: &[&'a str]) -> impl Iterator<Item = (usize, Label<'a>, &'a str)> {
    let before = |place: usize, distance: usize| place.checked_sub(distance).map_or("", |at| pieces[at]);
    let words = pieces.iter().enumerate().filter(|(_, piece)| piece.starts_with(is_in_word));
    words.map(move |(place, word)| (place, (before(place, 2), before(place, 1).trim()), *word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_volatile_place_may_differ_and_the_answer_repeats_it() {
        let status = |id: &str| SentTexts { is_status: true, texts: vec![format!("get id={id}&plug=3")] };
        let volatile = VolatileWords::find(&[status("17"), status("92")], "3");

        let pairs = volatile.pair("get id=17&plug=3", "get id=4&plug=4");

        assert_eq!(pairs.as_recorded.as_deref(), Some("get id=17&plug=4"));
        assert_eq!(pairs.echo("id=17 watts=17"), "id=4 watts=17");
    }

    fn call(texts: &[&str]) -> SentTexts {
        SentTexts { is_status: true, texts: texts.iter().map(|text| (*text).to_owned()).collect() }
    }

    #[test]
    fn a_time_is_one_volatile_word() {
        let volatile = VolatileWords::find(&[call(&["get t=170.25"]), call(&["get t=171.5"])], "3");

        assert_eq!(volatile.in_request("get t=170.25"), format!("get t={ECHO}"));
    }

    #[test]
    fn a_counter_may_begin_the_request() {
        let volatile = VolatileWords::find(&[call(&["#1 get 1", "#2 off 1", "#3 get 1"])], "1");

        let pairs = volatile.pair("#1 get 1", "#7 get 1");

        assert_eq!(pairs.as_recorded.as_deref(), Some("#1 get 1"));
        assert_eq!(pairs.echo("#1 plug 1 state 1"), "#7 plug 1 state 1");
    }

    #[test]
    fn a_counter_is_volatile_and_the_plugs_of_a_list_are_not() {
        let counted = VolatileWords::find(&[call(&["get n=1", "off n=2", "get n=3"])], "3");
        let list = SentTexts { is_status: false, ..call(&["get n=1", "get n=2", "get n=3"]) };
        let listed = VolatileWords::find(&[list, call(&["get n=3"])], "3");

        assert_eq!(counted.in_request("off p=2 n=2"), format!("off p=2 n={ECHO}"));
        assert!(listed.is_empty());
    }
}

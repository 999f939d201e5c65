//! Finds the words of requests that differ between two equal calls, such as a random id.

use std::collections::{BTreeMap, BTreeSet};

/// The text that stands for a volatile word. It is a number, so that JSON stays valid wherever it stands.
pub const ECHO: &str = "734003339";

/// A shorter word may stand in an answer by chance.
const SHORTEST_ECHO: usize = 4;

/// The two pieces before a word, as in `id` and `":"`.
type Label<'a> = (&'a str, &'a str);

/// The texts of the requests of one call.
#[derive(Clone, Debug)]
pub struct SentTexts {
    /// Whether it asks for the status of the plug. Two such calls are equal.
    pub is_status: bool,
    /// One text for each request.
    pub texts: Vec<String>,
}

/// The volatile words of some calls. Each of them occurs in a single call.
#[derive(Clone, Debug, Default)]
pub struct VolatileWords(BTreeSet<String>);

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
                labels.extend((label == other_label && word != other_word).then_some(label));
            }
        }

        // The same label may stand before a constant elsewhere, and above all before the id of the plug.
        let mut callers: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
        for (call, requests) in split.iter().enumerate() {
            for piece in requests.iter().flatten() {
                callers.entry(piece).or_default().insert(call);
            }
        }

        let words = split.iter().flatten().flat_map(|request| labelled(request));
        let volatile = words
            .filter(|(_, label, word)| labels.contains(label) && *word != plug && callers[word].len() == 1);
        Self(volatile.map(|(.., word)| word.to_owned()).collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// Returns a part of a recorded request, with [`ECHO`] for each volatile word.
    #[must_use]
    pub fn in_request(&self, text: &str) -> String {
        pieces(text).into_iter().map(|piece| if self.0.contains(piece) { ECHO } else { piece }).collect()
    }

    /// Returns an answer with [`ECHO`] where it repeats the first volatile word of its request.
    #[must_use]
    pub fn in_answer(&self, request: &str, answer: &str) -> String {
        let word = pieces(request).into_iter().find(|piece| self.0.contains(*piece));
        let word = word.filter(|word| word.len() >= SHORTEST_ECHO);
        pieces(answer).into_iter().map(|piece| if Some(piece) == word { ECHO } else { piece }).collect()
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
            if self.0.contains(word) {
                sent[place] = word;
                pairs.words.push([label.0, word, new_word].map(str::to_owned));
            }
        }
        pairs.as_recorded = (!pairs.words.is_empty()).then(|| sent.concat());
        pairs
    }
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
        let mut answer = pieces(answer);
        for place in 0..answer.len() {
            let name = place.checked_sub(2).map(|before| answer[before]);
            let echoed = self.words.iter().find(|[known_name, recorded, _]| {
                answer[place] == recorded && (recorded.len() >= SHORTEST_ECHO || name == Some(known_name))
            });
            if let Some([.., new_word]) = echoed {
                answer[place] = new_word;
            }
        }
        answer.concat()
    }
}

/// Returns whether a letter continues a word.
#[must_use]
pub fn is_in_word(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '-' || letter == '_'
}

/// Splits a text into its words and what stands between them.
#[must_use]
pub fn pieces(text: &str) -> Vec<&str> {
    let mut pieces = Vec::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let end = rest.find(|letter| is_in_word(letter) != is_in_word(first)).unwrap_or(rest.len());
        let (piece, behind) = rest.split_at(end);
        pieces.push(piece);
        rest = behind;
    }
    pieces
}

/// Returns each word that has a label, with its index.
fn labelled<'a>(pieces: &[&'a str]) -> impl Iterator<Item = (usize, Label<'a>, &'a str)> {
    let words = pieces.windows(3).enumerate().filter(|(_, three)| three[2].starts_with(is_in_word));
    words.map(|(start, three)| (start + 2, (three[0], three[1]), three[2]))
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
}

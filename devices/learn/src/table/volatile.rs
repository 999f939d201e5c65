//! Finds the words of requests that differ between two equal calls, such as a random id.

use std::collections::{BTreeMap, BTreeSet};

use super::places::pieces;
use crate::story::{ActionGoal, AgentAction};

/// The text that stands for a volatile word. It is a number, so that JSON stays valid wherever it stands.
pub(crate) const ECHO: &str = "734003339";
/// The pattern of such a word. Answers repeat it by the name of the group.
pub(crate) const ECHO_PATTERN: &str = r"(?<echo>[-\w]+)";
pub(crate) const ECHO_VARIABLE: (&str, &str) = (ECHO, "{{ echo }}");

/// A shorter word may stand in an answer by chance.
const SHORTEST_ECHO: usize = 4;

/// The two pieces before a word, as in `id` and `":"`.
type Label<'a> = (&'a str, &'a str);

/// The volatile words of each call.
pub(crate) struct VolatileWords(Vec<BTreeSet<String>>);

impl VolatileWords {
    /// `calls` has the text of each request.
    pub(crate) fn find(calls: &[(&AgentAction, Vec<String>)], plug: &str) -> Self {
        let split =
            Vec::from_iter(calls.iter().map(|(_, texts)| Vec::from_iter(texts.iter().map(|it| pieces(it)))));
        let statuses = calls.iter().zip(&split).filter(|((act, _), _)| act.goal == ActionGoal::Status);
        let statuses = Vec::from_iter(statuses.map(|(_, requests)| requests));

        let mut labels: BTreeSet<Label<'_>> = BTreeSet::new();
        for (first, second) in statuses.windows(2).flat_map(|pair| pair[0].iter().zip(pair[1])) {
            let pairs = labelled(first).zip(labelled(second));
            labels.extend(
                pairs.filter(|(one, other)| one.0 == other.0 && one.1 != other.1).map(|(one, _)| one.0),
            );
        }

        // The same label may stand before a constant elsewhere, and above all before the id of the plug.
        let mut callers: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
        for (call, requests) in split.iter().enumerate() {
            for piece in requests.iter().flatten() {
                callers.entry(piece).or_default().insert(call);
            }
        }
        let is_volatile = |(label, word): &(Label<'_>, &str)| {
            labels.contains(label) && *word != plug && callers[word].len() == 1
        };

        let of_call = |requests: &Vec<Vec<&str>>| {
            let words = requests.iter().flat_map(|request| labelled(request)).filter(is_volatile);
            words.map(|(_, word)| word.to_owned()).collect()
        };
        Self(split.iter().map(of_call).collect())
    }

    /// Returns a part of a request of a call, with [`ECHO`] for each volatile word.
    pub(crate) fn in_request(&self, call: usize, text: &str) -> String {
        pieces(text)
            .into_iter()
            .map(|piece| if self.0[call].contains(piece) { ECHO } else { piece })
            .collect()
    }

    /// Returns an answer with [`ECHO`] where it repeats the first volatile word of its request.
    pub(crate) fn in_answer(&self, call: usize, request: &str, answer: &str) -> String {
        let word = pieces(request).into_iter().find(|piece| self.0[call].contains(*piece));
        let word = word.filter(|word| word.len() >= SHORTEST_ECHO);
        pieces(answer).into_iter().map(|piece| if Some(piece) == word { ECHO } else { piece }).collect()
    }
}

/// Returns a pattern in which only the first volatile word has the group, whose name must be unique.
pub(crate) fn with_one_group(pattern: &str) -> String {
    const GROUP: &str = "(?<echo>";
    match pattern.split_once(GROUP) {
        Some((before, behind)) => format!("{before}{GROUP}{}", behind.replace(GROUP, "(?:")),
        None => pattern.to_owned(),
    }
}

fn labelled<'a>(pieces: &[&'a str]) -> impl Iterator<Item = (Label<'a>, &'a str)> {
    let words = pieces.windows(3).filter(|three| three[2].starts_with(char::is_alphanumeric));
    words.map(|three| ((three[0], three[1]), three[2]))
}

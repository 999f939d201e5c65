//! Works out which plug states an answer still reports after the fault `restructure` has changed it.
//!
//! Only a template knows which of its words are about which plug. So each state that an answer reports comes with the text that
//! the answer would have for the opposite state, and the two are compared.

use super::{AnswerPart, StructureChange, restructured};
use crate::answer_tree::{Node, slice};
use crate::plant::Power;

/// The content of an answer, with what it says about power.
#[derive(Debug)]
pub(crate) struct StatedAnswer {
    pub(crate) text: String,
    /// Each reported state, with the text for the opposite one.
    pub(crate) states: Vec<(Option<Power>, String)>,
}

impl StatedAnswer {
    /// Changes the text, and forgets the states that it no longer shows. Returns `false` and changes nothing if the fault is idle.
    pub(crate) fn restructure(&mut self, change: StructureChange, part: &AnswerPart) -> bool {
        let Some(changed) = restructured(&self.text, change, part) else { return false };
        let (before, after) = (Rows::of(&self.text), Rows::of(&changed));

        // The fault must not turn the answer into one that means the opposite state.
        for (_, opposite) in &self.states {
            let shows_state = *opposite != self.text;
            if shows_state && (*opposite == changed || after.reads_as(&Rows::of(opposite), &before)) {
                return false;
            }
        }

        // A state is no longer reported if the change has removed what distinguished it from the opposite one.
        for (power, opposite) in &mut self.states {
            let had_distinct_words = has_distinct_words(&self.text, opposite);
            if let Some(changed_opposite) = restructured(opposite, change, part) {
                *opposite = changed_opposite;
            }
            let is_lost =
                *opposite == changed || had_distinct_words && !has_distinct_words(&changed, opposite);
            if is_lost && !change.keeps_values() {
                *power = None;
            }
        }
        self.text = changed;
        true
    }
}

/// Returns whether a text has a word that the other lacks, that is, whether it cannot be made by leaving out
/// words of the other.
///
/// For example, the list of running machines `a b` has a distinct word against `a`. The list `a` has none
/// against `a b`, so it shows the state of `b` only by the absence of its name.
fn has_distinct_words(text: &str, other: &str) -> bool {
    let mut other_words = words(other);
    // Each search goes on where the last one has ended, so the words must also be in the same order.
    let is_subsequence = words(text).all(|word| other_words.any(|other_word| other_word == word));
    !is_subsequence
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// The texts of the items of an answer's lists.
struct Rows<'a> {
    /// The rows of the first list.
    first: Vec<&'a str>,
    /// The rows of all lists.
    all: Vec<&'a str>,
}

impl<'a> Rows<'a> {
    fn of(text: &'a str) -> Self {
        let root = Node::parse(text);
        let content = |node: &Node| slice(text, node.whole.clone()).trim();
        Self {
            first: root.rows().into_iter().map(content).collect(),
            all: root.lists().into_iter().flatten().map(content).collect(),
        }
    }

    /// Returns whether a client could take these rows for the opposite state. `self` is the changed answer,
    /// `usual` is the answer before the change, and `opposite` is the unchanged answer for the opposite
    /// state.
    fn reads_as(&self, opposite: &Self, usual: &Self) -> bool {
        // In a list of the running machines, a row that is gone means off.
        let is_lost = |row| !opposite.first.contains(row) && !self.first.contains(row);
        let loses_row = usual.first.len() > opposite.first.len() && usual.first.iter().any(is_lost);
        // Where rows do not name their plug, the row of another plug may move into the place of this one.
        let mut pairs = usual.all.iter().zip(&opposite.all);
        let has_other_row = usual.all.len() == opposite.all.len()
            && pairs.any(|(usual_row, opposite_row)| {
                usual_row != opposite_row && self.all.contains(opposite_row)
            });
        loses_row || has_other_row
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Removes the first row of an answer that reports on. Returns the state that remains, or `None` if the fault is idle.
    fn without_first_row(text: &str, opposite: &str) -> Option<Option<Power>> {
        let states = vec![(Some(Power::On), opposite.to_owned())];
        let mut answer = StatedAnswer { text: text.to_owned(), states };
        answer.restructure(StructureChange::Missing, &AnswerPart::Row(1)).then(|| answer.states[0].0)
    }

    #[test]
    fn a_state_counts_only_while_it_is_shown() {
        assert_eq!(without_first_row("1 on\n2 off\n", "1 off\n2 off\n"), Some(None));
        assert_eq!(without_first_row("on: a\noff:\n", "on:\noff: a\n"), Some(None));
        assert_eq!(without_first_row("head\n1 on\n", "head\n1 off\n"), Some(Some(Power::On)));
    }

    #[test]
    fn the_opposite_state_is_never_shown() {
        assert_eq!(without_first_row("on\noff\n", "off\noff\n"), None);
        assert_eq!(without_first_row("vm1\nvm2\ntotal 2\n", "vm2\ntotal 1\n"), None);
        assert_eq!(without_first_row(r#"{"states":[1,0]}"#, r#"{"states":[0,0]}"#), None);
    }
}

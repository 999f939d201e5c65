//! Decides whether the answers to one request show the power.
//!
//! A clock or the id of a session also differs between on and off, but it differs between two answers at the same
//! power too.

use std::collections::BTreeMap;

use crate::replay::volatile::pieces;

/// Returns whether all answers at one power have something that all answers at the other power lack.
pub(super) fn tell_apart(on: &[&str], off: &[&str]) -> bool {
    let [on, off] = [on, off].map(|answers| Vec::from_iter(answers.iter().map(|answer| pieces(answer))));
    let has_sign = |own, other| has_word_in_place(own, other) || has_word_more_often(own, other);
    has_sign(&on, &off) || has_sign(&off, &on)
}

/// A counter beside the state may have the same words as the state, so the position counts.
fn has_word_in_place(answers: &[Vec<&str>], others: &[Vec<&str>]) -> bool {
    let Some(first) = answers.first() else { return false };
    if answers.iter().chain(others).any(|answer| answer.len() != first.len()) {
        return false;
    }

    first.iter().enumerate().any(|(at, piece)| {
        answers.iter().all(|answer| answer[at] == *piece) && others.iter().all(|other| other[at] != *piece)
    })
}

fn has_word_more_often(answers: &[Vec<&str>], others: &[Vec<&str>]) -> bool {
    let [counts, other_counts] = [answers, others].map(|all| Vec::from_iter(all.iter().map(|it| count(it))));
    let Some(first) = counts.first() else { return false };

    first.keys().any(|piece| {
        let times = |counts: &BTreeMap<&str, usize>| counts.get(piece).copied().unwrap_or_default();
        counts.iter().map(times).min() > other_counts.iter().map(times).max()
    })
}

fn count<'a>(pieces: &[&'a str]) -> BTreeMap<&'a str, usize> {
    let mut counts = BTreeMap::new();
    for piece in pieces {
        *counts.entry(*piece).or_default() += 1;
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counter_with_the_words_of_the_state_does_not_hide_it() {
        assert!(tell_apart(&["[0, 1, 1]", "[2, 1, 1]"], &["[1, 1, 0]", "[3, 1, 0]"]));
    }

    #[test]
    fn a_clock_shows_no_power() {
        assert!(!tell_apart(&["up 10", "up 40"], &["up 20", "up 30"]));
    }
}

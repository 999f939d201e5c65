//! Chooses the answers of each row from all that its request has got.

use std::collections::BTreeMap;

use fencelab_devices::Power;
use fencelab_devices::replay::volatile::pieces;

use super::places::{self, AnswerPlace};
use super::{RowRole, TableAnswer, TableCall, TableExchange, power_before};
use crate::follow::OrderEffect;
use crate::story::EvidenceLine;

/// The answers of one row.
pub(crate) enum RowAnswers {
    /// Only a failed call has this request.
    None,
    Fixed(TableAnswer),
    ByPower {
        on: TableAnswer,
        off: TableAnswer,
    },
}

impl RowAnswers {
    pub(crate) fn follows_power(&self) -> bool {
        matches!(self, Self::ByPower { .. })
    }

    pub(crate) fn source(&self) -> Option<&EvidenceLine> {
        match self {
            Self::None => None,
            Self::Fixed(answer) | Self::ByPower { on: answer, .. } => Some(&answer.place),
        }
    }

    /// Returns the places in which the answers for on and off differ.
    pub(super) fn places(&self) -> Vec<AnswerPlace> {
        match self {
            Self::None | Self::Fixed(_) => Vec::new(),
            Self::ByPower { on, off } => places::find(&on.text, &off.text),
        }
    }
}

/// How well the power during an exchange is known, the best last.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
enum Confidence {
    Unknown,
    /// A command was sent before, and may not have acted yet.
    AfterCommand,
    Marked,
}

/// An exchange with the power at its time.
struct Sample<'a> {
    exchange: &'a TableExchange,
    power: Option<Power>,
    confidence: Confidence,
}

/// Returns the answers of each row.
pub(super) fn by_row(calls: &[TableCall], roles: &[RowRole], plug: &str) -> Vec<RowAnswers> {
    let mut samples: Vec<Vec<Sample<'_>>> = roles.iter().map(|_| Vec::new()).collect();
    for call in calls.iter().filter(|call| call.act.has_worked()) {
        let mut power = power_before(&call.act, plug);
        let mut confidence = if power.is_some() { Confidence::Marked } else { Confidence::Unknown };
        for exchange in &call.exchanges {
            samples[exchange.row].push(Sample { exchange, power, confidence });
            (power, confidence) = match roles[exchange.row] {
                RowRole::Orders(OrderEffect::Off) => (Some(Power::Off), Confidence::AfterCommand),
                RowRole::Orders(OrderEffect::On) => (Some(Power::On), Confidence::AfterCommand),
                RowRole::Orders(OrderEffect::Cycle) => (None, Confidence::Unknown),
                RowRole::Reads | RowRole::Asks | RowRole::Unknown => (power, confidence),
            };
        }
    }
    samples.iter().map(|samples| choose(samples)).collect()
}

fn choose(samples: &[Sample<'_>]) -> RowAnswers {
    let [on, off] =
        [Power::On, Power::Off].map(|power| best(samples.iter().filter(|it| it.power == Some(power))));

    // The last answer counts, because a client may wait for a job to end.
    match (on.last(), off.last()) {
        (Some(last_on), Some(last_off)) if has_sign(&on, &off) || has_sign(&off, &on) => {
            RowAnswers::ByPower { on: (*last_on).clone(), off: (*last_off).clone() }
        }
        _ => best(samples.iter())
            .last()
            .map_or(RowAnswers::None, |answer| RowAnswers::Fixed((*answer).clone())),
    }
}

/// Returns the answers of the samples that can be trusted most.
fn best<'s, 'a: 's>(samples: impl Iterator<Item = &'s Sample<'a>> + Clone) -> Vec<&'a TableAnswer> {
    let rank = |sample: &Sample<'_>| (sample.confidence, !sample.exchange.may_be_cut);
    let highest = samples.clone().map(rank).max();
    let mut answers =
        Vec::from_iter(samples.filter(|it| Some(rank(it)) == highest).map(|it| &it.exchange.answer));

    // Of the readings after a command, only the last one surely shows its result.
    if highest.is_some_and(|(confidence, _)| confidence == Confidence::AfterCommand) {
        answers.drain(..answers.len().saturating_sub(1));
    }
    answers
}

/// Returns whether all of `answers` have something that all `others` lack. A clock or the id of a session differs
/// between on and off as well, but also between two answers at the same power.
fn has_sign(answers: &[&TableAnswer], others: &[&TableAnswer]) -> bool {
    if answers.iter().all(|answer| others.iter().all(|other| other.status != answer.status)) {
        return true;
    }

    if has_sign_in_place(answers, others) {
        return true;
    }

    let [counts, other_counts] =
        [answers, others].map(|all| Vec::from_iter(all.iter().map(|it| count_pieces(it))));
    let count = |counts: &BTreeMap<&str, usize>, piece: &str| counts.get(piece).copied().unwrap_or_default();
    counts.first().into_iter().flat_map(BTreeMap::keys).any(|piece| {
        counts.iter().map(|it| count(it, piece)).min() > other_counts.iter().map(|it| count(it, piece)).max()
    })
}

/// Returns whether all of `answers` have a word at one position, and none of `others`. A counter beside the state may
/// have the same words as the state, so that their number says nothing.
fn has_sign_in_place(answers: &[&TableAnswer], others: &[&TableAnswer]) -> bool {
    let [answers, others] =
        [answers, others].map(|all| Vec::from_iter(all.iter().map(|it| pieces(&it.text))));
    let Some(first) = answers.first() else { return false };
    if answers.iter().chain(&others).any(|answer| answer.len() != first.len()) {
        return false;
    }

    first.iter().enumerate().any(|(at, piece)| {
        answers.iter().all(|answer| answer[at] == *piece) && others.iter().all(|other| other[at] != *piece)
    })
}

fn count_pieces(answer: &TableAnswer) -> BTreeMap<&str, usize> {
    let mut counts = BTreeMap::new();
    for piece in pieces(&answer.text) {
        *counts.entry(piece).or_default() += 1;
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(text: &str) -> TableAnswer {
        TableAnswer { status: None, text: text.to_owned(), place: EvidenceLine { file: "a".into(), line: 2 } }
    }

    #[test]
    fn a_counter_with_the_words_of_the_state_does_not_hide_it() {
        let [first, last, off] = ["[0, 1, 1]", "[2, 1, 1]", "[1, 1, 0]"].map(answer);

        assert!(has_sign(&[&first, &last], &[&off]));
        assert!(!has_sign(&[&first, &last], &[&answer("[1, 1, 1]"), &answer("[3, 1, 1]")]));
    }
}

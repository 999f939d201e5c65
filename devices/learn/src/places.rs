//! Finds the places in which two texts differ, word by word.

use std::ops::Range;

use fencelab_devices::replay::volatile::{changes, is_in_word, pieces};

/// A place in which the answers for on and off differ, as the bytes of each.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct AnswerPlace {
    pub(crate) on: Range<usize>,
    pub(crate) off: Range<usize>,
}

impl AnswerPlace {
    /// Leaves out the padding of a column, and the signs that both texts end with. They are no part of a state.
    fn without_surroundings(&self, on: &str, off: &str) -> Self {
        let (on, off) = (&on[self.on.clone()], &off[self.off.clone()]);
        let ends = on.chars().rev().zip(off.chars().rev());
        let common: usize =
            ends.take_while(|(a, b)| a == b && !is_in_word(*a)).map(|(sign, _)| sign.len_utf8()).sum();

        let trim = |text: &str, start: usize| {
            let text = &text[..text.len() - common];
            let start = start + text.len() - text.trim_start().len();
            start..start + text.trim().len()
        };
        Self { on: trim(on, self.on.start), off: trim(off, self.off.start) }
    }
}

pub(crate) fn find(on: &str, off: &str) -> Vec<AnswerPlace> {
    let (on_pieces, off_pieces) = (pieces(on), pieces(off));
    let (on_starts, off_starts) = (starts(&on_pieces), starts(&off_pieces));

    let place = |(in_on, in_off): (Range<usize>, Range<usize>)| {
        let whole = AnswerPlace {
            on: on_starts[in_on.start]..on_starts[in_on.end],
            off: off_starts[in_off.start]..off_starts[in_off.end],
        };
        let trimmed = whole.without_surroundings(on, off);
        if trimmed.on.is_empty() || trimmed.off.is_empty() { whole } else { trimmed }
    };
    changes(&on_pieces, &off_pieces).into_iter().map(place).collect()
}

/// Returns the first byte of each piece, and then the length of the text.
fn starts(pieces: &[&str]) -> Vec<usize> {
    let ends = pieces.iter().scan(0, |end, piece| {
        *end += piece.len();
        Some(*end)
    });
    std::iter::once(0).chain(ends).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn texts<'a>(on: &'a str, off: &'a str) -> Vec<(&'a str, &'a str)> {
        find(on, off).into_iter().map(|place| (&on[place.on], &off[place.off])).collect()
    }

    #[test]
    fn a_state_may_have_two_words() {
        assert_eq!(texts("node3,no check,7", "node3,MAINT,7"), [("no check", "MAINT")]);
    }

    #[test]
    fn padding_is_left_out() {
        assert_eq!(texts("3:up      |", "3:stopped |"), [("up", "stopped")]);
    }

    #[test]
    fn one_of_many_equal_words_keeps_its_place() {
        let places = find("[1,1,1,1,1,1]", "[1,1,0,1,1,1]");
        assert_eq!(places, [AnswerPlace { on: 5..6, off: 5..6 }]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn places_are_in_order_and_within_their_texts(on in "[ab ä,\n]{0,24}", off in "[ab ä,\n]{0,24}") {
            let places = find(&on, &off);
            prop_assert_eq!(places.is_empty(), on == off);
            prop_assert!(places.iter().all(|it| on.get(it.on.clone()).is_some() && off.get(it.off.clone()).is_some()));
            prop_assert!(places.windows(2).all(|pair| pair[0].on.end <= pair[1].on.start));
        }
    }
}

//! Ranges that reports highlight in an answer of a device, both in its description and in its bytes.

use std::ops::Range;

/// The highlighted part of an answer: the part that reports the state of a plug.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct AnswerHighlight {
    /// The range within the description of the answer.
    pub(crate) words: Range<usize>,
    /// The corresponding bytes, if they can be identified.
    pub(crate) bytes: Option<HexExcerpt>,
}

/// An excerpt of a message in hex, with a highlighted range.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct HexExcerpt {
    /// The name of the excerpt.
    pub(crate) title: &'static str,
    /// Two digits for each byte, separated by spaces.
    pub(crate) hex: String,
    /// The highlighted range within `hex`.
    pub(crate) mark: Range<usize>,
}

impl HexExcerpt {
    pub(crate) fn new(title: &'static str, bytes: &[u8], marked: Range<usize>) -> Self {
        // Each byte takes three characters, except the last.
        let from = marked.start.min(bytes.len());
        let to = marked.end.min(bytes.len());
        let mark = if from < to { from * 3..to * 3 - 1 } else { 0..0 };
        Self { title, hex: fencelab_base::hex::encode_spaced(bytes), mark }
    }
}

/// Splits a text into the part before a range, the range, and the part after it. An invalid range highlights
/// nothing.
pub(crate) fn split_at_range<'a>(text: &'a str, mark: &Range<usize>) -> (&'a str, &'a str, &'a str) {
    let parts = (text.get(..mark.start), text.get(mark.clone()), text.get(mark.end..));
    match parts {
        (Some(before), Some(marked), Some(after)) => (before, marked, after),
        _ => (text, "", ""),
    }
}

/// Returns the range of the answer in a description: all after the arrow, or the whole if there is none.
pub(crate) fn answer_range(words: &str) -> Range<usize> {
    let from = words.find("→ ").map_or(0, |at| at + "→ ".len());
    from..words.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_that_is_nowhere_marks_nothing() {
        assert_eq!(split_at_range("ä", &(1..2)), ("ä", "", ""));
    }
}
